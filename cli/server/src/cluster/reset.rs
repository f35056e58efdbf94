//! `quorla cluster reset-admin-token`: a new token for the administrator, with the keys of the node on this machine.

use clap::Args;
use quorla_client::{Client, Entry, Error, Options, TokenRole, TokenTerms};
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use quorla_commands::token::{TokenToPrint, print, terms_of};
use quorla_node::config::Config;

use crate::configured::Configured;
use crate::local::{Ready, credentials};

pub(super) const EXAMPLES: &str = "Example:\n  quorla cluster reset-admin-token --config cluster.toml\n\n\
    Run it on the machine of a running node that holds the ledger, as a user who may read the node's keys. The old \
    token stops working at once.";

/// The name of the administrator's token.
const ADMIN: &str = "admin";

#[derive(Debug, Args)]
pub(crate) struct ResetAdminToken {
    #[command(flatten)]
    configured: Configured,
}

pub(super) async fn run(asked: ResetAdminToken, output: &Output) -> Result<Exit, Fault> {
    let config = asked.configured.load()?;
    let client = Client::connect(as_member(&config)).await.map_err(|error| not_reached(&config, error))?;
    let terms = TokenTerms { name: Some(ADMIN.to_owned()), replaces: true, ..terms_of(TokenRole::Admin, None) };
    let cluster = client.welcome().await?.cluster_id;
    let (token, view) = client.create_token(terms).await?;
    let made = TokenToPrint { token, view, cluster, profile: None };
    print(&made, "the old token is not valid any more. Log in with this one: quorla login TOKEN", output)
}

/// Connects to the node on this machine with the node's own keys.
fn as_member(config: &Config) -> Options {
    let bind = config.node.bind;
    let address = match Ready::read(&config.node.data_dir) {
        Some(ready) if bind.port() == 0 => ready.quic,
        _ if bind.ip().is_unspecified() => format!("localhost:{}", bind.port()),
        _ => bind.to_string(),
    };
    Options::new(Vec::new(), Entry::Member(credentials(&config.transport.files))).pinned_to(address)
}

fn not_reached(config: &Config, error: Error) -> Fault {
    let fault = Fault::from(error);
    let name = &config.node.name;
    match fault.exit {
        Exit::UNAVAILABLE => {
            fault.hint(format!("Check that the node {name} runs on this machine, with this configuration."))
        }
        // Only nodes with the ledger accept their own keys from their machine.
        Exit::DENIED => {
            fault.hint(format!("Run it on the machine of a voter; {name} does not seem to store the cluster's data."))
        }
        _ => fault,
    }
}
