//! Agents over HTTP.

use quorla_api::{
    ChangeState, FunctionKey, JobId, KeyPage, KeyReply, KeyRequest, KeyView, KeysQuery, ReadLevel, Reply, Request,
    StateView,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    document::Operation,
    input::{Json, Key, Query, Received},
    output::Found,
    problem::Problem,
    route::{Answer, GET, Input, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;

/// The agent that the path names.
struct AgentAt {
    function: String,
    key: String,
}

impl Input for AgentAt {
    fn describe(operation: &mut Operation<'_>) {
        operation.segment("The function and its key: FUNCTION%2FKEY.");
    }

    async fn read(_: &RequestContext, received: &mut Received) -> Answer<Self> {
        let text = received.segment();
        let (function, key) = text.split_once('/').ok_or_else(|| {
            Problem::invalid(format!("{text:?} is not a function with a key"))
                .hint("Write FUNCTION%2FKEY, such as chat%2Fann.")
        })?;
        Ok(Self { function: function.to_owned(), key: key.to_owned() })
    }
}

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(GET, "/v1/agents", "list_agent_keys", "List functions with their keys, a page at a time", list),
        Route::new(GET, "/v1/agents/{agent}", "get_agent", "Read one with its last calls", show),
        Route::new(GET, "/v1/agents/{agent}/state", "get_agent_state", "Read its state", state),
        Route::new(POST, "/v1/agents/{agent}/state", "change_agent_state", "Change its state", change)
            .tried_with(r#"{"to": null}"#),
    ]
}

/// Filters and paging for the list of agents.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PageQuery {
    /// Only agents of this queue.
    queue: Option<String>,
    /// Only agents of this function.
    function: Option<String>,
    /// `next` of the previous page.
    after: Option<String>,
}

async fn list(asked: RequestContext, Query(page): Query<PageQuery>) -> Answer<Found<KeyPage>> {
    let PageQuery { queue, function, after } = page;
    let query = KeysQuery { queue, function, after, read: ReadLevel::Linearizable };
    match ask!(asked, Request::Key(KeyRequest::List(query)), Reply::Key) {
        KeyReply::List(page) => Ok(Found(page)),
        _ => Err(Problem::unexpected()),
    }
}

/// The agent's queue.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct QueueQuery {
    /// The queue of its calls. Default: `default` if that has the agent, or else the only one that has it.
    queue: Option<String>,
}

impl AgentAt {
    fn within(self, queue: Option<String>) -> FunctionKey {
        FunctionKey { queue: queue.unwrap_or_default(), function: self.function, key: self.key }
    }
}

/// The agent's queue, and paging for its calls.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CallsQuery {
    /// The queue of its calls. Default: `default` if that has the agent, or else the only one that has it.
    queue: Option<String>,
    /// Only calls before this one: the last of the previous page.
    before: Option<JobId>,
}

async fn show(
    asked: RequestContext,
    (agent, Query(query)): (AgentAt, Query<CallsQuery>),
) -> Answer<Found<Box<KeyView>>> {
    let request =
        KeyRequest::Info { of: agent.within(query.queue), read: ReadLevel::Linearizable, before: query.before };
    match ask!(asked, Request::Key(request), Reply::Key) {
        KeyReply::Info(view) => Ok(Found(view)),
        _ => Err(Problem::unexpected()),
    }
}

/// The version of the state to read.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StateQuery {
    /// The queue of its calls. Default: `default` if that has the agent, or else the only one that has it.
    queue: Option<String>,
    /// The number of the version. Default: the newest.
    version: Option<u64>,
}

async fn state(asked: RequestContext, (agent, Query(query)): (AgentAt, Query<StateQuery>)) -> Answer<Found<StateView>> {
    let StateQuery { queue, version } = query;
    let request = KeyRequest::State { of: agent.within(queue), version, read: ReadLevel::Linearizable };
    match ask!(asked, Request::Key(request), Reply::Key) {
        KeyReply::State(view) => Ok(Found(view)),
        _ => Err(Problem::unexpected()),
    }
}

/// The state that the agent continues with.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Change {
    /// The version that the next call begins with. With null, it begins without a state; if it already has none, its
    /// earlier versions are removed.
    to: Option<u64>,
    /// Refuse unless this is the newest version of the state.
    if_version: Option<u64>,
}

async fn change(
    asked: RequestContext,
    (agent, Query(query), Json(change), Key(idempotency_key)): (AgentAt, Query<QueueQuery>, Json<Change>, Key),
) -> Answer<Found<Box<KeyView>>> {
    let request_id = asked.front().draw_request();
    let Change { to, if_version } = change;
    let change = ChangeState { request_id, of: agent.within(query.queue), to, idempotency_key, if_version };
    match ask!(asked, Request::Key(KeyRequest::Change(change)), Reply::Key) {
        KeyReply::Info(view) => Ok(Found(view)),
        _ => Err(Problem::unexpected()),
    }
}
