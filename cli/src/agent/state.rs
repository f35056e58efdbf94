//! `quorla agent state`, `reset` and `rollback`.

use clap::Args;

use super::{AgentSelector, document};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::job::outcome::print_result;
use crate::number::whole;
use crate::output::{Document, Output, Table, printed};
use crate::session::Session;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla agent state chat/ann\n  quorla agent state chat/ann 7 > ann.json\n\n\
    `quorla agent info` lists the versions that are kept.";
pub(super) const RESET_EXAMPLES: &str = "Example:\n  quorla agent reset chat/ann\n\n\
    The earlier versions stay, and `quorla agent rollback` brings one back. Reset an agent again to remove them, too. \
    The state can't be reset while a call runs or waits for a step: cancel the call, or wait until it ends.";
pub(super) const ROLLBACK_EXAMPLES: &str = "Example:\n  quorla agent rollback chat/ann 7";

#[derive(Debug, Args)]
pub(crate) struct State {
    #[command(flatten)]
    named: AgentSelector,
    /// Number of the version [default: the newest]
    #[arg(value_name = "VERSION", value_parser = whole::<u64>)]
    number: Option<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct Reset {
    #[command(flatten)]
    named: AgentSelector,
    /// Refuse unless this is the newest version of the state
    #[arg(long, value_name = "VERSION", value_parser = whole::<u64>)]
    if_version: Option<u64>,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Rollback {
    #[command(flatten)]
    which: Reset,
    /// Number of the version
    #[arg(value_name = "VERSION", value_parser = whole::<u64>)]
    number: u64,
}

pub(super) async fn show(state: State, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let client = session.connect().await?.client;
    let view = client.agent_state(state.named.key(), state.number).await?;
    match view.state {
        // The state is JSON already, and is printed as it was written.
        Some(state) if output.is_structured() && !output.is_json() => {
            let json = serde_json::from_slice(state.as_bytes()).unwrap_or_else(|_| crate::output::json(&state));
            output.document(&Document { json, table: Table::pairs(), ids: Vec::new() })?;
        }
        Some(state) => print_result(&state, output)?,
        None => output.say("quorla: this agent has no state"),
    }
    Ok(Exit::OK)
}

pub(super) async fn rollback(rollback: Rollback, session: &Session, output: &Output) -> Result<Exit, Fault> {
    change(rollback.which, Some(rollback.number), session, output).await
}

pub(super) async fn change(which: Reset, to: Option<u64>, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let client = session.connect().await?.client;
    let view = client.change_agent_state_at(which.named.key(), to, which.if_version, which.idempotency_key).await?;
    printed(output, &document(&view, client.server_ms()), Exit::OK)
}
