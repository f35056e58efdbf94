//! `quorla agent`: functions with keys, and their state.

mod state;

use clap::{Args, Subcommand};
use quorla_client::amount::size;
use quorla_client::{FunctionKey, KeySummary, KeyView, KeysQuery, StateVersion};

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, ago, date, json, printed};
use crate::session::Session;

const LIST_EXAMPLES: &str = "Examples:\n  quorla agent list\n  quorla agent list --function chat\n\n\
    An agent is a function with a key, such as a customer: `quorla call chat --key ann '\"hello\"'`. Calls with the same key \
    run one at a time, in their order, and can keep state for the next call.";
const INFO_EXAMPLES: &str = "Example:\n  quorla agent info chat/ann\n\n\
    Both waiting and finished calls are listed. `quorla job retry` runs a failed call again.";

#[derive(Debug, Subcommand)]
pub(crate) enum AgentCommand {
    /// List agents: functions with their keys
    #[command(after_help = LIST_EXAMPLES)]
    List(List),
    /// Show an agent with its last calls, and the versions of its state
    #[command(after_help = INFO_EXAMPLES)]
    Info(AgentSelector),
    /// Print the state of an agent
    #[command(after_help = state::EXAMPLES)]
    State(state::State),
    /// Clear the state of an agent, so that its next call starts with none
    #[command(after_help = state::RESET_EXAMPLES)]
    Reset(state::Reset),
    /// Restore an earlier version of an agent's state for its next call
    #[command(after_help = state::ROLLBACK_EXAMPLES)]
    Rollback(state::Rollback),
}

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Only agents of this function
    #[arg(long, value_name = "FUNCTION")]
    function: Option<String>,
    /// Only agents of this queue
    #[arg(short, long, value_name = "QUEUE")]
    queue: Option<String>,
}

/// Names an agent.
#[derive(Debug, Args)]
pub(crate) struct AgentSelector {
    /// Function and key: chat/ann
    #[arg(value_name = "AGENT", value_parser = function_and_key)]
    agent: (String, String),
    /// Queue of the calls [default: the one that has the agent]
    #[arg(short, long)]
    queue: Option<String>,
}

impl AgentSelector {
    fn key(self) -> FunctionKey {
        let (function, key) = self.agent;
        FunctionKey { queue: self.queue.unwrap_or_default(), function, key }
    }
}

fn function_and_key(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('/').filter(|(function, key)| !function.is_empty() && !key.is_empty());
    let named = parts.map(|(function, key)| (function.to_owned(), key.to_owned()));
    named.ok_or_else(|| "write the function and the key: chat/ann".to_owned())
}

pub(crate) async fn run(command: AgentCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    match command {
        AgentCommand::List(list) => self::list(list, session, output).await,
        AgentCommand::Info(named) => {
            let client = session.connect().await?.client;
            let view = client.agent(named.key()).await?;
            printed(output, &document(&view, client.server_ms()), Exit::OK)
        }
        AgentCommand::State(state) => state::show(state, session, output).await,
        AgentCommand::Reset(which) => state::change(which, None, session, output).await,
        AgentCommand::Rollback(rollback) => state::rollback(rollback, session, output).await,
    }
}

async fn list(arguments: List, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let client = session.connect().await?.client;
    let List { function, queue } = arguments;
    let mut query = KeysQuery { queue, function, ..KeysQuery::default() };
    let mut agents = Vec::new();
    loop {
        let page = client.agents(query.clone()).await?;
        agents.extend(page.agents);
        query.after = page.next;
        if query.after.is_none() {
            break;
        }
    }
    let now_ms = client.server_ms();
    let mut table = Table::new(["AGENT", "QUEUE", "CALLS", "RUNNING", "STATE", "CHANGED"]);
    for agent in &agents {
        table.row([
            name(agent),
            agent.queue.clone(),
            agent.calls.to_string(),
            agent.running.map_or_else(|| "-".to_owned(), |job| job.short()),
            agent.state_bytes.map_or_else(|| "-".to_owned(), size),
            agent.changed_ms.map_or_else(|| "-".to_owned(), |ms| ago(ms, now_ms)),
        ]);
    }
    let ids = agents.iter().map(name).collect();
    printed(output, &Document { json: json(&agents), table, ids }, Exit::OK)
}

fn name(agent: &KeySummary) -> String {
    format!("{}/{}", agent.function, agent.key)
}

fn document(view: &KeyView, now_ms: u64) -> Document {
    let KeyView { agent, newest, versions } = view;
    let mut table = Table::pairs();
    table.pair("agent", name(agent));
    table.pair("queue", &agent.queue);
    table.maybe("running", agent.running);
    table.pair("state", agent.state_bytes.map_or_else(|| "none".to_owned(), size));
    for version in versions {
        table.pair("version", of_version(version));
    }
    table.pair("calls", agent.calls);
    for call in newest {
        let when = ago(call.submitted_ms, now_ms);
        table.pair("call", format!("{} {}, submitted {when}", call.id.short(), call.state));
    }
    Document { json: json(view), table, ids: newest.iter().map(|call| call.id.to_string()).collect() }
}

fn of_version(version: &StateVersion) -> String {
    let what = version.bytes.map_or_else(|| "no state".to_owned(), size);
    let from = match (version.job, version.rollback_to) {
        (Some(job), _) => format!("from call {}", job.short()),
        (None, Some(to)) => format!("by rollback to {to}"),
        (None, None) => "by reset".to_owned(),
    };
    let by = version.by_name.as_ref().or(version.by.as_ref()).map(|by| format!(" ({})", quorla_client::words::who(by)));
    let by = by.unwrap_or_default();
    format!("{} of {}, {what}, {from}{by}", version.version, date(version.at_ms))
}

#[cfg(test)]
mod tests {
    use super::function_and_key;

    #[test]
    fn an_agent_is_named_by_function_and_key() {
        assert_eq!(function_and_key("chat/ann/7"), Ok(("chat".to_owned(), "ann/7".to_owned())));
        for text in ["chat", "chat/", "/ann"] {
            assert!(function_and_key(text).is_err(), "{text}");
        }
    }
}
