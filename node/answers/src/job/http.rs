//! HTTP routes that find, wait for, cancel, pause and retry jobs.

use quorla_api::{
    Cancel, Cancelled, ChangeJobs, ChangedJobs, JobChange, JobExplanation, JobHistory, JobPage, JobQuery, JobState,
    JobValue, JobView, ListOrder, ListQuery, PauseJob, Paused, ReadLevel, Reply, Request, Retry, ValuePart, ValueQuery,
    Wait, limits::WAIT_MS_MAX,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    input::{Key, OptionalJson, Query, Reason, listed, repeated},
    output::Found,
    problem::Problem,
    route::{Answer, GET, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    job_at::{JobAt, job_named},
    output::http::read as read_logs,
    submit::http::{Accepted, submit},
};

const READ: ReadLevel = ReadLevel::Linearizable;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(POST, "/v1/jobs", "submit_job", "Submit a job, or many as lines", submit)
            .tried_with(r#"{"command": ["echo", "hi"]}"#),
        Route::new(GET, "/v1/jobs", "list_jobs", "List jobs, a page at a time", list)
            .tried_with("?state=queued,running&limit=10"),
        Route::new(GET, "/v1/jobs/{id}", "get_job", "Read one job in full", info),
        Route::new(GET, "/v1/jobs/{id}/wait", "wait_for_job", "Wait until a job has ended or the timeout passes", wait)
            .tried_with("?timeout_ms=10000"),
        Route::new(GET, "/v1/jobs/{id}/logs", "read_logs", "Read what a job prints, as it comes", read_logs)
            .tried_with("?follow=true"),
        Route::new(
            GET,
            "/v1/jobs/{id}/explain",
            "explain_job",
            "Explain why a job is waiting, or where it runs",
            explain,
        ),
        Route::new(
            GET,
            "/v1/jobs/{id}/input",
            "get_job_input",
            "Read a job's input; needs the permission for it",
            input,
        ),
        Route::new(
            GET,
            "/v1/jobs/{id}/result",
            "get_job_result",
            "Read the result of a job that has succeeded",
            result,
        ),
        Route::new(GET, "/v1/jobs/{id}/history", "get_job_history", "Read a job's attempts and events", history),
        Route::new(POST, "/v1/jobs/{id}/cancel", "cancel_job", "Stop a job, or keep it from starting", cancel),
        Route::new(POST, "/v1/jobs/{id}/retry", "retry_job", "Resubmit a job that has ended", retry),
        Route::new(POST, "/v1/jobs/{id}/pause", "pause_job", "Pause a job; a running attempt continues", pause),
        Route::new(POST, "/v1/jobs/{id}/resume", "resume_job", "Resume a paused job", resume),
        Route::new(POST, "/v1/bulk/cancel", "cancel_jobs", "Cancel the jobs that match, a page at a time", cancel_many)
            .tried_with("?queue=imports"),
        Route::new(POST, "/v1/bulk/retry", "retry_jobs", "Retry the jobs that match, a page at a time", retry_many)
            .tried_with("?queue=imports"),
        super::url::route(),
    ]
}

/// Filters for the list of jobs. A job must match all of them.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct JobsQuery {
    /// Only jobs in any of these states.
    #[serde(default, deserialize_with = "listed")]
    state: Vec<JobState>,
    /// Only jobs in this queue.
    queue: Option<String>,
    /// Only jobs whose name begins with this text.
    name: Option<String>,
    /// Only jobs with this label: `NAME=VALUE`.
    #[serde(default, deserialize_with = "repeated")]
    label: Vec<String>,
    /// Only jobs whose latest attempt runs or ran on this node.
    node: Option<String>,
    /// Only calls of this function.
    function: Option<String>,
    /// Leave out the steps of jobs and runs.
    without_steps: Option<bool>,
    /// Submitted at this time or later.
    since_ms: Option<u64>,
    /// Submitted before this time.
    until_ms: Option<u64>,
    /// The sort order.
    order: Option<ListOrder>,
    /// The maximum number of rows, up to 1,000. Default: 100 for a list, else 1,000.
    limit: Option<u32>,
    /// `next` of the previous page.
    cursor: Option<String>,
    /// List the tasks of this array instead of jobs.
    array: Option<String>,
}

async fn list(asked: RequestContext, Query(wanted): Query<JobsQuery>) -> Answer<Found<JobPage>> {
    let query = query_of(&asked, wanted, ListOrder::default()).await?;
    Ok(Found(ask!(asked, Request::List(query), Reply::Jobs)))
}

/// How the jobs that match are cancelled.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct BulkCancel {
    /// The reason, for the history of each job.
    reason: Option<String>,
    /// Only says which jobs would be cancelled.
    dry_run: bool,
}

/// How the jobs that match are retried.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct BulkRetry {
    /// Only says which jobs would be retried.
    dry_run: bool,
    /// Whether steps run again whose failures their jobs have acted on.
    rerun_failures: bool,
}

async fn cancel_many(
    asked: RequestContext,
    (Query(wanted), key, OptionalJson(how)): (Query<JobsQuery>, Key, OptionalJson<BulkCancel>),
) -> Answer<Found<ChangedJobs>> {
    change_many(asked, wanted, key, JobChange::Cancel { reason: how.reason }, how.dry_run, false).await
}

async fn retry_many(
    asked: RequestContext,
    (Query(wanted), key, OptionalJson(how)): (Query<JobsQuery>, Key, OptionalJson<BulkRetry>),
) -> Answer<Found<ChangedJobs>> {
    change_many(asked, wanted, key, JobChange::Retry, how.dry_run, how.rerun_failures).await
}

async fn change_many(
    asked: RequestContext,
    wanted: JobsQuery,
    Key(idempotency_key): Key,
    change: JobChange,
    dry_run: bool,
    rerun_failures: bool,
) -> Answer<Found<ChangedJobs>> {
    let filter = query_of(&asked, wanted, change.order()).await?;
    let request = ChangeJobs {
        request_id: asked.front().draw_request(),
        change,
        filter,
        dry_run,
        idempotency_key,
        rerun_failures,
    };
    Ok(Found(ask!(asked, Request::ChangeJobs(Box::new(request)), Reply::ChangedJobs)))
}

/// `order` applies unless the parameters name one.
pub(crate) async fn query_of(asked: &RequestContext, wanted: JobsQuery, order: ListOrder) -> Answer<ListQuery> {
    let labels = labels(wanted.label)?;
    let array = match &wanted.array {
        Some(array) => Some(job_named(asked, array, false).await?),
        None => None,
    };
    Ok(ListQuery {
        states: wanted.state,
        queue: wanted.queue,
        name_prefix: wanted.name,
        limit: wanted.limit,
        cursor: wanted.cursor,
        array,
        read: READ,
        labels,
        since_ms: wanted.since_ms,
        until_ms: wanted.until_ms,
        node: wanted.node,
        order: wanted.order.unwrap_or(order),
        function: wanted.function,
        without_steps: wanted.without_steps.unwrap_or(false),
    })
}

/// Reads labels of the form `NAME=VALUE`.
pub(crate) fn labels(given: Vec<String>) -> Answer<std::collections::BTreeMap<String, String>> {
    let label = |label: String| match label.split_once('=') {
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
        None => Err(Problem::invalid(format!("list jobs: the label {label:?} is not of the form NAME=VALUE"))),
    };
    given.into_iter().map(label).collect()
}

async fn input(asked: RequestContext, JobAt(job): JobAt) -> Answer<Found<Box<JobValue>>> {
    Ok(Found(ask!(asked, Request::Value(ValueQuery { job, part: ValuePart::Input, read: READ }), Reply::Value)))
}

async fn result(asked: RequestContext, JobAt(job): JobAt) -> Answer<Found<Box<JobValue>>> {
    Ok(Found(ask!(asked, Request::Value(ValueQuery { job, part: ValuePart::Result, read: READ }), Reply::Value)))
}

async fn info(asked: RequestContext, JobAt(job): JobAt) -> Answer<Found<Box<JobView>>> {
    Ok(Found(ask!(asked, Request::Info(JobQuery { job, read: READ }), Reply::Job)))
}

/// How long to wait.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct WaitQuery {
    /// The timeout in milliseconds. Default and maximum: 30,000.
    timeout_ms: Option<u64>,
}

async fn wait(
    asked: RequestContext,
    (JobAt(job), Query(wait)): (JobAt, Query<WaitQuery>),
) -> Answer<Found<Box<JobView>>> {
    let wait = Wait { job, timeout_ms: wait.timeout_ms.unwrap_or(WAIT_MS_MAX), read: READ };
    Ok(Found(ask!(asked, Request::Wait(wait), Reply::Waited)))
}

async fn explain(asked: RequestContext, JobAt(job): JobAt) -> Answer<Found<Box<JobExplanation>>> {
    Ok(Found(ask!(asked, Request::Explain(JobQuery { job, read: READ }), Reply::Explained)))
}

async fn history(asked: RequestContext, JobAt(job): JobAt) -> Answer<Found<Box<JobHistory>>> {
    Ok(Found(ask!(asked, Request::History(JobQuery { job, read: READ }), Reply::History)))
}

async fn cancel(
    asked: RequestContext,
    (JobAt(job), Key(idempotency_key), OptionalJson(Reason { reason })): (JobAt, Key, OptionalJson<Reason>),
) -> Answer<Found<Cancelled>> {
    let cancel = Cancel { request_id: asked.front().draw_request(), job, reason, idempotency_key };
    Ok(Found(ask!(asked, Request::Cancel(cancel), Reply::Cancelled)))
}

async fn retry(asked: RequestContext, (JobAt(of), Key(idempotency_key)): (JobAt, Key)) -> Answer<Accepted> {
    let job_id = if of.is_array() { asked.front().draw_array() } else { asked.front().draw_job() };
    Ok(Accepted(ask!(asked, Request::Retry(Retry { job_id, of, idempotency_key }), Reply::Submitted)))
}

async fn pause(asked: RequestContext, how: (JobAt, Key, OptionalJson<Reason>)) -> Answer<Found<Paused>> {
    hold(asked, how, true).await
}

async fn resume(asked: RequestContext, how: (JobAt, Key, OptionalJson<Reason>)) -> Answer<Found<Paused>> {
    hold(asked, how, false).await
}

async fn hold(
    asked: RequestContext,
    (JobAt(job), Key(idempotency_key), OptionalJson(Reason { reason })): (JobAt, Key, OptionalJson<Reason>),
    paused: bool,
) -> Answer<Found<Paused>> {
    let pause = PauseJob { request_id: asked.front().draw_request(), job, paused, reason, idempotency_key };
    Ok(Found(ask!(asked, Request::PauseJob(pause), Reply::Paused)))
}
