//! `quorla mcp`: connects the MCP server to a cluster.

use std::sync::Arc;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use quorla_client::Approval;
use quorla_mcp::Settings;

use crate::{console::Forwarded, exit::Exit, fault::Fault, session::Session, stop::Stop};

pub(crate) const EXAMPLES: &str = "Examples:\n  quorla mcp\n  quorla mcp --read-only\n  \
    quorla --profile prod mcp --approval destructive\n\n\
    Register this command as an MCP server in your assistant, which starts it. The assistant may do what your profile \
    may; QUORLA_TOKEN gives it a token of its own. Each node also serves MCP at /mcp of its HTTP port. See docs/reference/mcp.md.";

#[derive(Debug, Args)]
pub(crate) struct Mcp {
    /// Refuse all changes, even if the profile allows them
    #[arg(long)]
    read_only: bool,
    /// Which tools need a person's approval: answers means the tool answer; destructive adds cancel, pause and apply;
    /// changes adds run and retry
    #[arg(long, value_parser = approval(), default_value = "answers", value_name = "TOOLS")]
    approval: Approval,
}

fn approval() -> impl TypedValueParser<Value = Approval> {
    let names = PossibleValuesParser::new(Approval::ALL.map(Approval::as_str));
    names.map(|name| Approval::named(&name).expect("only these names are possible"))
}

pub(crate) async fn run(arguments: &Mcp, session: &Session) -> Result<Exit, Fault> {
    let settings = Settings { is_read_only: arguments.read_only, approval: arguments.approval };
    let cluster = Arc::new(Forwarded(session.connect().await?.client));
    let mut stop = Stop::or_hangup()?;
    tokio::select! {
        served = quorla_mcp::serve(cluster, settings, tokio::io::stdin(), tokio::io::stdout()) => {
            served.map_err(|error| Fault::other("talk to the assistant", error))?;
        }
        () = stop.asked() => {}
    }
    Ok(Exit::OK)
}
