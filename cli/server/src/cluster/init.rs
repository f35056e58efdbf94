//! `quorla cluster init`: creates the keys of a new cluster and of its first node.

use std::io::IsTerminal as _;

use clap::Args;
use quorla_commands::confirm::confirm;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::{Document, Output, Table, printed};
use quorla_node::birth::{BirthError, make_cluster};
use quorla_node::config::Config;
use serde_json::json;

use crate::configured::Configured;

pub(super) const EXAMPLES: &str = "Example:\n  quorla cluster init --config cluster.toml\n  \
    quorla node start --config cluster.toml\n  quorla login TOKEN\n\n\
    Run it once, on the first machine. It creates the CA of the cluster, and the keys of this node in `keys/` beside \
    node.data_dir. It prints the administrator's token, which can't be shown again. The cluster is running once you \
    start the node. Then let other machines join:\n\
    quorla cluster join-token";

#[derive(Debug, Args)]
pub(crate) struct Init {
    #[command(flatten)]
    configured: Configured,
}

pub(super) fn run(init: Init, output: &Output) -> Result<Exit, Fault> {
    let flags = init.configured.flags();
    let is_usual = init.configured.is_usual();
    if let Some(file) = init.configured.overlooked() {
        let message = format!("create a cluster: {file} is in this directory, but --config does not name it");
        return Err(Fault::usage(message).hint(format!("quorla cluster init --config {file}")));
    }
    let config = init.configured.load()?;
    if is_usual && std::io::stdin().is_terminal() && !is_meant(&config, output)? {
        output.say("quorla: nothing was created");
        return Ok(Exit::OK);
    }
    let made = make_cluster(&config).map_err(birth_fault)?;
    let name = &config.node.name;
    let token = made.admin.to_string();
    if output.is_structured() {
        let json = json!({"cluster_id": made.cluster.to_string(), "node": name, "token": token});
        return printed(output, &Document { json, table: Table::pairs(), ids: vec![token] }, Exit::OK);
    }
    let keys = config.transport.files.key.parent().unwrap_or(&config.transport.files.key);
    output.say(format!("quorla: created the cluster {}; the keys of {name} are in {}", made.cluster, keys.display()));
    output.say(match output.on_screen() {
        true => "quorla: the administrator's token, which is not shown again:",
        false => "quorla: the administrator's token goes to standard output; keep it, because it is not shown again",
    });
    output.line(token)?;
    output.say(format!("quorla: next: quorla node start{flags}\n        then:  quorla login TOKEN"));
    Ok(Exit::OK)
}

/// Asks for confirmation if no configuration was named: keys that were created by mistake in the default place would be
/// in the way of the intended cluster.
fn is_meant(config: &Config, output: &Output) -> Result<bool, Fault> {
    let place = config.node.data_dir.display();
    output
        .say(format!("quorla: --config is missing: this creates a cluster on this machine, with its data in {place}"));
    confirm(output, "        to try out Quorla, use `quorla dev` instead. Create the cluster?")
}

/// Why the keys of a node can't be created, and what to do.
pub fn birth_fault(error: BirthError) -> Fault {
    let exit = match &error {
        BirthError::HasKeys { .. }
        | BirthError::DirectoryInUse { .. }
        | BirthError::Directory(_)
        | BirthError::IsToFound { .. }
        | BirthError::IsOfAnother { .. } => Exit::CONFLICT,
        BirthError::NoPort | BirthError::TokenIsForClients => Exit::USAGE,
        BirthError::TokenHasExpired(_) => Exit::DENIED,
        BirthError::NotLetIn(error) => Exit::of_error(error),
        BirthError::Identity(_) => Exit::OTHER,
    };
    Fault { hint: error.hint(), ..Fault::new(exit, error.code(), error.to_string()) }
}
