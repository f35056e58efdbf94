//! Submits several jobs of which later ones wait for earlier ones, over QUIC and HTTP.

use quorla_api::{
    AfterEarlier, ErrorBody, ErrorCode, GraphJob, GraphSubmitted, Reply, Request, SubmitGraph,
    limits::{GRAPH_EDGES_MAX, GRAPH_JOBS_MAX},
    text,
};
use quorla_ledger::{
    command::{self, Command, GraphSpec},
    reply,
    spec::When,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    input::{Json, Key},
    output::Created,
    route::{Answer, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    convert, refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    submit::{JobChanges, check_new_job, seed},
};

impl JobChanges {
    pub(crate) async fn submit_graph(&self, scope: Scope, graph: SubmitGraph) -> IndexedResult {
        let attempt = "submit jobs";
        let edges = graph.jobs.iter().map(|one| one.after.len() + one.job.after.len()).sum();
        let sizes =
            [("number of jobs", graph.jobs.len(), GRAPH_JOBS_MAX), ("number of dependencies", edges, GRAPH_EDGES_MAX)];
        refuse::bounded(attempt, &sizes)
            .map_err(|error| error.hint("Submit them in parts; later parts can wait for jobs by id."))?;
        let parent = graph.jobs.iter().find_map(|one| one.job.traceparent);
        if graph.jobs.iter().any(|one| one.job.traceparent.is_some_and(|own| Some(own) != parent)) {
            let error = ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: they differ in `traceparent`"));
            return Err(error.hint("Give all jobs of a request the same one."));
        }
        let version = self.ledger.inspect(quorla_ledger::Ledger::command_version);
        let mut jobs = Vec::new();
        for (number, job) in (1..).zip(graph.jobs) {
            let numbered = |error: ErrorBody| ErrorBody {
                message: format!("{attempt}: job {number}: {}", error.message),
                ..error
            };
            jobs.push(converted(job, &jobs, version).map_err(numbered)?);
        }
        let request = scope.traced_request(graph.request_id, graph.idempotency_key, parent);
        let command = Command::SubmitGraph(command::SubmitGraph { request, jobs, seed: seed() });
        let (applied_index, reply::Reply::GraphSubmitted { jobs: job_ids }) =
            self.ledger.write(attempt, &command).await?
        else {
            return Err(refuse::unexpected(attempt));
        };
        Ok((applied_index, Reply::GraphSubmitted(GraphSubmitted { job_ids })))
    }
}

fn converted(GraphJob { job, after }: GraphJob, earlier: &[GraphSpec], version: u8) -> ApiResult<GraphSpec> {
    check_new_job(&job)?;
    if job.idempotency_key.is_some() {
        let error = ErrorBody::new(ErrorCode::InvalidRequest, "it has an idempotency key of its own");
        return Err(error.hint("Give one key for the whole request."));
    }
    let after = after.iter().map(|after| position(after, earlier)).collect::<Result<_, _>>()?;
    Ok(GraphSpec { spec: convert::new_spec(job, version), after })
}

fn position(AfterEarlier { name, when }: &AfterEarlier, earlier: &[GraphSpec]) -> ApiResult<(u8, When)> {
    let mut named = (0..).zip(earlier).filter(|(_, job)| job.spec.name == text::name(name));
    let (how_many, hint) = match (named.next(), named.next()) {
        (Some((position, _)), None) => return Ok((position, *when)),
        (None, _) => ("no", "Write each job after those that it waits for."),
        _ => ("more than one", "Give them different names."),
    };
    Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{how_many} earlier job is named {name:?}")).hint(hint))
}

pub(crate) fn routes() -> Vec<Route> {
    let example = r#"{"jobs": [{"job": {"name": "a", "command": ["true"]}}, {"job": {"command": ["date"]}, "after": [{"name": "a"}]}]}"#;
    vec![
        Route::new(POST, "/v1/graphs", "submit_graph", "Submit jobs that wait for each other", submit)
            .tried_with(example),
    ]
}

/// Jobs that are accepted together: all of them, or none.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Graph {
    /// At most 100, with 400 dependencies in all.
    jobs: Vec<GraphJob>,
}

async fn submit(
    asked: RequestContext,
    (Key(idempotency_key), Json(Graph { jobs })): (Key, Json<Graph>),
) -> Answer<Created<GraphSubmitted>> {
    let graph = SubmitGraph { request_id: asked.front().draw_request(), jobs, idempotency_key };
    Ok(Created(ask!(asked, Request::SubmitGraph(graph), Reply::GraphSubmitted)))
}
