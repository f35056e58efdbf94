//! Definitions, runs and published events over HTTP.

use quorla_api::{
    ApplyDefinition, ChangeDefinition, Definition, DefinitionApplied, DefinitionChange, DefinitionHistory,
    DefinitionPage, DefinitionReply, DefinitionRequest, DefinitionSummary, DefinitionView, DueTimes, ErrorBody,
    ErrorCode, EventPublished, EventRange, EventsReplayed, JobId, JobRequest, JsonText, KeptEventPage, KeptEventsQuery,
    Payload, PublishEvent, ReadLevel, ReplayEvents, Reply, Request, RetryOptions, RetryRun, StartRun, Submitted,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    document::Operation,
    input::{Json, Key, OptionalJson, PathName, Query, Reason, Received, json_body, read_json, repeated},
    live::ResponseFormat,
    output::{Done, Found},
    problem::Problem,
    route::{Answer, DELETE, GET, Input, POST, Route},
};
use schemars::JsonSchema;
use serde::{Deserialize, de::IgnoredAny};
use serde_json::{Value, json};

use crate::{
    job_at::JobAt,
    submit::http::{Accepted, JobResponse, submit_one},
};

const READ: ReadLevel = ReadLevel::Linearizable;
const DUE_TIMES_DEFAULT: u32 = 10;

/// Sends a request about definitions, and unwraps the expected variant of the reply.
macro_rules! ask_for {
    ($asked:expr, $request:expr, $reply:ident) => {
        match ask!($asked, Request::Definition($request), Reply::Definition) {
            DefinitionReply::$reply(told) => Ok(told),
            _ => Err(Problem::unexpected()),
        }
    };
}

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(POST, "/v1/definitions", "apply_definition", "Create a definition, or a new version of it", apply)
            .tried_with(r#"{"name": "hello", "on": {"event": "orders"}, "job": {"command": ["cat"]}}"#),
        Route::new(GET, "/v1/definitions", "list_definitions", "List definitions, a page at a time", list),
        Route::new(GET, "/v1/definitions/{name}", "get_definition", "Read a definition", show),
        Route::new(DELETE, "/v1/definitions/{name}", "remove_definition", "Remove it; its runs continue", remove),
        Route::new(GET, "/v1/definitions/{name}/history", "get_definition_history", "List its runs", history),
        Route::new(GET, "/v1/definitions/{name}/next", "list_due_times", "List its next due times", next),
        Route::new(POST, "/v1/definitions/{name}/pause", "pause_definition", "Turn its trigger off", pause),
        Route::new(POST, "/v1/definitions/{name}/resume", "resume_definition", "Turn its trigger on again", resume),
        Route::new(POST, "/v1/definitions/{name}/rollback", "roll_back_definition", "Restore a version", rollback),
        Route::new(POST, "/v1/runs/{name}", "start_run", "Start a definition, or else a function", start)
            .tried_with(r#"{"goal": "clean up"}"#),
        Route::new(POST, "/v1/jobs/{id}/rerun", "rerun_job", "Retry from a step, or with another input", rerun)
            .tried_with(r#"{"from": "report"}"#),
        Route::new(
            POST,
            "/v1/events/{name}",
            "publish_event",
            "Publish an event, for definitions and waiting steps",
            publish,
        )
        .tried_with(r#"{"order": 17}"#),
        Route::new(GET, "/v1/kept-events", "list_kept_events", "List published events, the newest first", kept_events),
        Route::new(POST, "/v1/definitions/{name}/replay", "replay_events", "Give kept events to a definition", replay)
            .tried_with(r#"{"first": 1}"#),
    ]
}

/// Options for applying a definition.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ApplyQuery {
    /// Only check the definition, and report what would change.
    dry_run: Option<bool>,
    /// Refuse with `definition_changed` unless this is the current version. With 0, the definition must be new.
    if_version: Option<u32>,
    /// Accept it although it lacks some `applied_overlays` of the current version.
    drop_overlays: Option<bool>,
}

/// A definition with the default of `update.keep`, which depends on its other keys.
struct NewDefinition(Definition);

impl Input for NewDefinition {
    fn describe(operation: &mut Operation<'_>) {
        Json::<Definition>::describe(operation);
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        let body = json_body(asked, received).await?;
        let mut definition: Definition = read_json(&body)?;
        let update = &read_json::<Value>(&body)?["update"];
        if update["keep_ms"].is_null() && update["keep_until_done"].is_null() {
            definition.keep_code_by_default();
        }
        Ok(Self(definition))
    }
}

async fn apply(
    asked: RequestContext,
    (Query(how), Key(idempotency_key), NewDefinition(definition)): (Query<ApplyQuery>, Key, NewDefinition),
) -> Answer<Found<Box<DefinitionApplied>>> {
    let apply = ApplyDefinition {
        request_id: asked.front().draw_request(),
        definition,
        dry_run: how.dry_run.unwrap_or(false),
        idempotency_key,
        if_version: how.if_version,
        drop_overlays: how.drop_overlays.unwrap_or(false),
        pins: Vec::new(),
    };
    ask_for!(asked, DefinitionRequest::Apply(Box::new(apply)), Applied).map(Found)
}

/// Paging for the list of definitions.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PageQuery {
    /// `next` of the previous page.
    after: Option<String>,
}

async fn list(asked: RequestContext, Query(page): Query<PageQuery>) -> Answer<Found<DefinitionPage>> {
    ask_for!(asked, DefinitionRequest::List { after: page.after, read: READ }, List).map(Found)
}

/// The version to show.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct VersionQuery {
    /// Its number. Default: the current one.
    version: Option<u32>,
}

async fn show(
    asked: RequestContext,
    (PathName(name), Query(which)): (PathName, Query<VersionQuery>),
) -> Answer<Found<Box<DefinitionView>>> {
    ask_for!(asked, DefinitionRequest::Info { name, version: which.version, read: READ }, Info).map(Found)
}

/// Paging for the list of runs.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct HistoryQuery {
    /// `next` of the previous page.
    before: Option<JobId>,
}

async fn history(
    asked: RequestContext,
    (PathName(name), Query(page)): (PathName, Query<HistoryQuery>),
) -> Answer<Found<DefinitionHistory>> {
    ask_for!(asked, DefinitionRequest::History { name, before: page.before, read: READ }, History).map(Found)
}

/// The due times to list.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CountQuery {
    /// The number of due times, at most 1,000. Default: 10.
    count: Option<u32>,
    /// With `to`, and instead of `count`: the first day or time of a period, which may be in the past.
    from: Option<String>,
    /// The last day or time of that period.
    to: Option<String>,
}

async fn next(
    asked: RequestContext,
    (PathName(name), Query(query)): (PathName, Query<CountQuery>),
) -> Answer<Found<DueTimes>> {
    let request = match (query.count, query.from, query.to) {
        (count, None, None) => DefinitionRequest::Next { name, count: count.unwrap_or(DUE_TIMES_DEFAULT), read: READ },
        (None, Some(from), Some(to)) => DefinitionRequest::Between { name, from, to, read: READ },
        _ => return Err(Problem::invalid("list due times: give either count, or both from and to")),
    };
    ask_for!(asked, request, Next).map(Found)
}

/// The definition after a change; none if it has been removed.
type Changed = Answer<Found<Option<Box<DefinitionSummary>>>>;

async fn change(
    asked: &RequestContext,
    PathName(name): PathName,
    Key(idempotency_key): Key,
    change: DefinitionChange,
    if_version: Option<u32>,
) -> Changed {
    let change =
        ChangeDefinition { request_id: asked.front().draw_request(), name, change, idempotency_key, if_version };
    ask_for!(asked, DefinitionRequest::Change(change), Changed).map(Found)
}

async fn pause(
    asked: RequestContext,
    (name, key, OptionalJson(Reason { reason })): (PathName, Key, OptionalJson<Reason>),
) -> Changed {
    change(&asked, name, key, DefinitionChange::Pause { reason }, None).await
}

async fn resume(asked: RequestContext, (name, key): (PathName, Key)) -> Changed {
    change(&asked, name, key, DefinitionChange::Resume, None).await
}

/// The version to restore.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Rollback {
    /// Its number. Default: the one before the current one.
    to: Option<u32>,
    /// Refuse with `definition_changed` unless this is the current version.
    if_version: Option<u32>,
}

async fn rollback(
    asked: RequestContext,
    (name, key, OptionalJson(Rollback { to, if_version })): (PathName, Key, OptionalJson<Rollback>),
) -> Changed {
    change(&asked, name, key, DefinitionChange::Rollback { to }, if_version).await
}

async fn remove(asked: RequestContext, (name, key): (PathName, Key)) -> Answer<Done> {
    change(&asked, name, key, DefinitionChange::Remove, None).await.map(|_| Done)
}

/// Any JSON as it was written, or no body.
struct RunInput(Option<Payload>);

impl Input for RunInput {
    fn describe(operation: &mut Operation<'_>) {
        operation.takes(ResponseFormat::Json.media_type(), json!({ "description": "The input of the run." }), false);
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        let body = json_body(asked, received).await?;
        if body.is_empty() {
            return Ok(Self(None));
        }
        read_json::<IgnoredAny>(&body)?;
        Ok(Self(Some(quorla_api::text::decode_lossy(&body).as_bytes().into())))
    }
}

/// Options for the run, and how long to wait for it.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StartQuery {
    /// Reply with the job when it ends, or after this many milliseconds (at most 30,000).
    wait_ms: Option<u64>,
    /// `NAME=VALUE` replaces the default of a parameter. It can be repeated.
    #[serde(default, deserialize_with = "repeated")]
    param: Vec<String>,
    /// The day or time that the run stands for, in the schedule's time zone unless it has an offset.
    due: Option<String>,
    /// Whether its jobs run even if the cache has their results.
    no_cache: Option<bool>,
    /// For an input above 1 MiB, instead of the body: the digest of a file set whose file `input` is the input.
    large_input: Option<quorla_api::FilesDigest>,
}

async fn start(
    asked: RequestContext,
    (PathName(name), Query(how), Key(idempotency_key), RunInput(input)): (PathName, Query<StartQuery>, Key, RunInput),
) -> Answer<JobResponse> {
    let mut run = StartRun { due: how.due, ..StartRun::new(asked.front().draw_job(), name, input, idempotency_key) };
    run.no_cache = how.no_cache.unwrap_or(false);
    run.large_input = how.large_input;
    for param in &how.param {
        let pair = param.split_once('=').filter(|(name, _)| !run.params.contains_key(*name));
        let (name, value) =
            pair.ok_or_else(|| Problem::invalid("start a run: write param=NAME=VALUE, once for each name"))?;
        run.params.insert(name.to_owned(), value.to_owned());
    }
    // These options are for definitions only.
    let may_call = run.params.is_empty() && run.due.is_none() && !run.no_cache;
    let submitted = match asked.ask(Request::Definition(DefinitionRequest::Run(run.clone()))).await {
        Ok(Reply::Definition(DefinitionReply::Started(submitted))) => submitted,
        Ok(_) => return Err(Problem::unexpected()),
        Err(problem) if may_call && problem.is(ErrorCode::NotFound) => call_offered(&asked, run).await?,
        Err(problem) => return Err(problem),
    };
    Ok(JobResponse::after(&asked, submitted, how.wait_ms).await)
}

/// Calls a function only if a worker offers it: the misspelt name of a definition must not become a job that waits for ever.
async fn call_offered(asked: &RequestContext, run: StartRun) -> Answer<Submitted> {
    let StartRun { name, input, idempotency_key, large_input, .. } = run;
    let workers = ask!(asked, Request::Workers(READ), Reply::Workers);
    if !workers.iter().flat_map(|worker| &worker.functions).any(|function| function.name == name) {
        let message = format!("start a run: {name:?} is neither a definition, nor a function that a worker offers");
        let hint = "To queue a call before its worker is connected, use POST /v1/functions/NAME/calls.";
        return Err(ErrorBody::new(ErrorCode::NotFound, message).hint(hint).into());
    }
    let mut job = JobRequest::call(name, &()).expect("null is JSON");
    job.stdin = if large_input.is_some() { Payload::default() } else { input.unwrap_or(job.stdin) };
    job.large_input = large_input;
    submit_one(asked, idempotency_key, job).await
}

/// How a retry differs from the job that it repeats.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Rerun {
    /// A step that runs again even if it has succeeded, as do all steps that wait for it.
    from: Option<String>,
    /// Another input. It is refused if a step that has had an effect with the old one would be kept.
    input: Option<JsonText>,
    /// For a run: use the current version of its definition, with the run's due time, parameters and input.
    latest: Option<bool>,
    /// Start it even if the jobs in its `after` have not ended in the required way.
    ignore_after: Option<bool>,
    /// Run steps again whose failures the job has acted on.
    rerun_failures: Option<bool>,
    /// Another budget. What the job has spent counts toward it.
    budget: Option<quorla_api::Budget>,
}

async fn rerun(
    asked: RequestContext,
    (JobAt(of), Key(idempotency_key), OptionalJson(how)): (JobAt, Key, OptionalJson<Rerun>),
) -> Answer<Accepted> {
    let Rerun { from, input, latest, ignore_after, rerun_failures, budget } = how;
    let options = RetryOptions {
        latest: latest.unwrap_or(false),
        ignore_after: ignore_after.unwrap_or(false),
        rerun_failures: rerun_failures.unwrap_or(false),
        budget,
    };
    let input = input.map(|input| Payload::from(input.as_str()));
    let job_id = if of.is_array() { asked.front().draw_array() } else { asked.front().draw_job() };
    let retry = RetryRun { job_id, of, from, input, idempotency_key, options };
    ask_for!(asked, DefinitionRequest::Retry(retry), Started).map(Accepted)
}

/// The key and the publisher of an event.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PublishQuery {
    /// The job that publishes it. The event does not start that job's own definition.
    from: Option<JobId>,
    /// What the event is about. Steps get it if they wait for its name with this key.
    key: Option<String>,
}

async fn publish(
    asked: RequestContext,
    (PathName(event), Query(query), Key(idempotency_key), RunInput(input)): (
        PathName,
        Query<PublishQuery>,
        Key,
        RunInput,
    ),
) -> Answer<Found<EventPublished>> {
    let request_id = asked.front().draw_request();
    let input = input.unwrap_or_default();
    let publish =
        PublishEvent { request_id, event, input, from: query.from, idempotency_key, traceparent: None, key: query.key };
    ask_for!(asked, DefinitionRequest::Publish(publish), Published).map(Found)
}

async fn kept_events(asked: RequestContext, Query(range): Query<EventRange>) -> Answer<Found<KeptEventPage>> {
    ask_for!(asked, DefinitionRequest::KeptEvents(KeptEventsQuery { range, read: READ }), KeptEvents).map(Found)
}

/// Options of a replay.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ReplayQuery {
    /// Only report which events would get a run.
    dry_run: Option<bool>,
    /// Also start a run for events that have one of this definition which is live or has succeeded.
    again: Option<bool>,
}

async fn replay(
    asked: RequestContext,
    (PathName(definition), Query(how), Key(idempotency_key), Json(range)): (
        PathName,
        Query<ReplayQuery>,
        Key,
        Json<EventRange>,
    ),
) -> Answer<Found<Box<EventsReplayed>>> {
    let request_id = asked.front().draw_request();
    let replay = ReplayEvents {
        request_id,
        definition,
        range,
        dry_run: how.dry_run.unwrap_or(false),
        idempotency_key,
        again: how.again.unwrap_or(false),
    };
    ask_for!(asked, DefinitionRequest::ReplayEvents(Box::new(replay)), Replayed).map(Found)
}
