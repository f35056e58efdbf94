//! HTTP routes for workers, the programs that run functions. A worker registers, polls for calls, and reports how they
//! ended.

use axum::http::StatusCode;
use quorla_api::{
    CallEnd, CallOutput, CallProgress, CallWrite, OpenWorker, ParseRequestIdError, ReadLevel, Reply, ReportOutput,
    ReportWork, Request, RequestId, TakeWork, WorkPage, WorkerRequest, WorkerView, WriteOutput,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    document::Operation,
    input::{Json, Received},
    output::{Created, Done, Found},
    problem::Problem,
    route::{Answer, DELETE, GET, Input, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;

/// The worker that the path names.
struct WorkerAt(RequestId);

impl Input for WorkerAt {
    fn describe(operation: &mut Operation<'_>) {
        operation.segment("The id that the worker has chosen.");
        operation.refuses(&[StatusCode::GONE]);
    }

    async fn read(_: &RequestContext, received: &mut Received) -> Answer<Self> {
        let text = received.segment();
        text.parse().map(Self).map_err(|error: ParseRequestIdError| Problem::invalid(error.to_string()))
    }
}

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(GET, "/v1/workers", "list_workers", "List every worker by name", list),
        Route::new(POST, "/v1/workers", "open_worker", "Register a worker", open).tried_with(
            r#"{"worker": "7k3v9x2m4p8q1r5t-01jd2x4k7m", "name": "w1", "functions": [{"name": "resize"}], "slots": 4}"#,
        ),
        Route::new(POST, "/v1/workers/{id}/work", "take_work", "Wait for calls to run or stop", take)
            .tried_with(r#"{"after": 0, "timeout_ms": 10000}"#),
        Route::new(POST, "/v1/workers/{id}/reports", "report_work", "Report the results and progress of calls", report)
            .tried_with(r#"{"ends": [{"job": "7k3v9x2m4p8q1r5t-01jd2x4k7m", "fence": 12, "outcome": {"done": "5"}}]}"#),
        Route::new(
            POST,
            "/v1/workers/{id}/output",
            "report_output",
            "Report what calls printed, before their results",
            print,
        )
        .tried_with(r#"{"output": [{"job": "7k3v9x2m4p8q1r5t-01jd2x4k7m", "fence": 12, "text": "half of it\n"}]}"#),
        Route::new(POST, "/v1/workers/{id}/writes", "write_output", "Write the output of calls while they run", write)
            .tried_with(
                r#"{"writes": [{"job": "7k3v9x2m4p8q1r5t-01jd2x4k7m", "fence": 12, "from": 0, "bytes": "Hel"}]}"#,
            ),
        Route::new(POST, "/v1/workers/{id}/renew", "renew_lease", "Extend the lease, and take no orders", renew),
        Route::new(DELETE, "/v1/workers/{id}", "close_worker", "Take no more work, and wait for calls", close),
    ]
}

async fn list(asked: RequestContext, (): ()) -> Answer<Found<Vec<WorkerView>>> {
    Ok(Found(ask!(asked, Request::Workers(ReadLevel::Linearizable), Reply::Workers)))
}

async fn open(asked: RequestContext, Json(worker): Json<OpenWorker>) -> Answer<Created<WorkPage>> {
    Ok(Created(ask!(asked, Request::OpenWorker(Box::new(worker)), Reply::Work)))
}

/// A poll for work.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Take {
    /// `next` of the previous reply, which acknowledges that reply. 0 in the first poll.
    #[serde(default)]
    after: u64,
    /// How long to wait for work, in milliseconds (at most 30,000). Default: no wait.
    #[serde(default)]
    timeout_ms: u64,
}

async fn take(
    asked: RequestContext,
    (WorkerAt(worker), Json(take)): (WorkerAt, Json<Take>),
) -> Answer<Found<WorkPage>> {
    let take = TakeWork { worker, after: take.after, timeout_ms: take.timeout_ms };
    Ok(Found(ask!(asked, Request::TakeWork(take), Reply::Work)))
}

/// A renewed lease.
#[derive(serde::Serialize, JsonSchema)]
struct Lease {
    /// The worker may continue its calls for this many milliseconds, counted from when it sent the request.
    lease_ms: u64,
    /// Whether the worker gets no new calls here.
    closing: bool,
}

async fn renew(asked: RequestContext, WorkerAt(worker): WorkerAt) -> Answer<Found<Lease>> {
    let WorkPage { lease_ms, closing, .. } = ask!(asked, Request::Worker(WorkerRequest::Renew(worker)), Reply::Work);
    Ok(Found(Lease { lease_ms, closing }))
}

/// The ends and progress of a worker's calls.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Report {
    /// Calls that have ended.
    #[serde(default)]
    ends: Vec<CallEnd>,
    /// The progress of calls that are still running.
    #[serde(default)]
    progress: Vec<CallProgress>,
    /// Set by a worker that has lost its node and reports to another one: the fences of all calls that it still has
    /// from the lost node, including those in this report; at most 1,600. Its other calls restart elsewhere at once.
    #[serde(default)]
    keeps: Option<Vec<u64>>,
}

async fn report(asked: RequestContext, (WorkerAt(worker), Json(report)): (WorkerAt, Json<Report>)) -> Answer<Done> {
    let report = ReportWork { worker, ends: report.ends, progress: report.progress, keeps: report.keeps };
    match asked.ask(Request::ReportWork(report)).await? {
        Reply::WorkReported => Ok(Done),
        _ => Err(Problem::unexpected()),
    }
}

/// What calls have printed.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Printed {
    /// One entry for each call. It is shown once the end of the call is also reported.
    output: Vec<CallOutput>,
}

async fn print(asked: RequestContext, (WorkerAt(worker), Json(printed)): (WorkerAt, Json<Printed>)) -> Answer<Done> {
    match asked.ask(Request::ReportOutput(ReportOutput { worker, output: printed.output })).await? {
        Reply::OutputReported => Ok(Done),
        _ => Err(Problem::unexpected()),
    }
}

/// What calls write to their standard output.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Written {
    /// The writes, in order.
    writes: Vec<CallWrite>,
}

async fn write(asked: RequestContext, (WorkerAt(worker), Json(written)): (WorkerAt, Json<Written>)) -> Answer<Done> {
    let request = WorkerRequest::Write(WriteOutput { worker, writes: written.writes });
    match asked.ask(Request::Worker(request)).await? {
        Reply::OutputReported => Ok(Done),
        _ => Err(Problem::unexpected()),
    }
}

async fn close(asked: RequestContext, WorkerAt(worker): WorkerAt) -> Answer<Done> {
    match asked.ask(Request::CloseWorker(worker)).await? {
        Reply::WorkerClosed => Ok(Done),
        _ => Err(Problem::unexpected()),
    }
}
