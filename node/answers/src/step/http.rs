//! The HTTP routes of steps.

use quorla_api::{
    AwaitSteps, CallOutcome, JobFailure, JobId, JobRequest, LeaveOutSteps, LocalStep, LocalStepRun, NextEffect,
    OrderRecorded, Payload, Question, ReadLevel, RecordOrder, ReplayPage, ReplaySteps, Reply, Request, RunStep,
    StepPage, StepReply, StepRequest, StepRun, StepsAwaited, StepsLeftOut, StepsQuery, When, limits::STEP_WAIT_MS_MAX,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    input::{Json, Query},
    output::Found,
    problem::Problem,
    route::{Answer, GET, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::job_at::JobAt;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(POST, "/v1/jobs/{id}/steps", "run_step", "Run a step of a running job, or find its result", run)
            .tried_with(r#"{"fence": 12, "job": {"name": "plan", "command": ["echo", "hi"]}}"#),
        Route::new(GET, "/v1/jobs/{id}/steps", "list_steps", "List the steps of a job", list),
        Route::new(POST, "/v1/jobs/{id}/steps/local", "record_step", "Record a step that the program has run", record)
            .tried_with(r#"{"fence": 12, "name": "now", "outcome": {"done": "1700000000"}}"#),
        Route::new(POST, "/v1/jobs/{id}/steps/replay", "replay_steps", "Fetch the recorded steps of a job", replay)
            .tried_with(r#"{"fence": 12}"#),
        Route::new(POST, "/v1/jobs/{id}/steps/left-out", "leave_out_steps", "Report unused recorded steps", leave_out)
            .tried_with(r#"{"fence": 12, "unused": [3]}"#),
        Route::new(POST, "/v1/jobs/{id}/steps/order", "record_order", "Record the order in which steps ended", order)
            .tried_with(r#"{"fence": 12, "offset": 0, "text": "=a "}"#),
        Route::new(POST, "/v1/jobs/{id}/await", "await_steps", "Let a job wait for steps without a slot", await_steps)
            .tried_with(r#"{"fence": 12, "steps": ["7k3v9x2m4p8q1r5t-01jd2x4k7m"]}"#),
    ]
}

/// A step that the current attempt of a job requests.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewStep {
    /// The fence of the attempt.
    fence: u64,
    /// How many steps of this name the attempt has requested before.
    #[serde(default)]
    count: u32,
    /// The job whose directory, user, variables and constraints a command has, unless it names its own. Default: the job that
    /// requests the step.
    inherits: Option<JobId>,
    /// The job that the step runs. Its name is the step's name.
    job: JobRequest,
    /// How long to wait for the step to end, in milliseconds. Default and maximum: 10,000.
    timeout_ms: Option<u64>,
    /// Set if the step is a question. Then its text is the command, and nothing runs.
    question: Option<Question>,
    /// `end` or `failure`: the step is only recorded now, and runs when its job ends in that way.
    when: Option<When>,
    /// A job that undoes the step if the step succeeds and its job does not. The cluster sets its input.
    undo: Option<Box<JobRequest>>,
    /// Any text of up to 64 bytes by which the program recognises this request among the recorded steps. What follows an `@`
    /// stands for the program's code.
    fingerprint: Option<String>,
    /// Whether a failure of the step is kept once any task of the program has started another effect.
    #[serde(default)]
    keeps_failure: bool,
}

async fn run(asked: RequestContext, (JobAt(requester), Json(step)): (JobAt, Json<NewStep>)) -> Answer<Found<StepRun>> {
    let NewStep { fence, count, inherits, job, timeout_ms, question, when, undo, fingerprint, keeps_failure } = step;
    let step_id = asked.front().draw_job();
    let timeout_ms = timeout_ms.unwrap_or(STEP_WAIT_MS_MAX);
    let step = RunStep {
        step_id,
        requester,
        fence,
        count,
        inherits,
        job,
        timeout_ms,
        question,
        when,
        undo,
        fingerprint,
        keeps_failure,
    };
    match ask!(asked, Request::Step(StepRequest::Run(Box::new(step))), Reply::Step) {
        StepReply::Run(run) => Ok(Found(*run)),
        _ => Err(Problem::unexpected()),
    }
}

/// Paging for the list of steps.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PageQuery {
    /// `next` of the previous page.
    from: Option<u32>,
}

async fn list(asked: RequestContext, (JobAt(job), Query(page)): (JobAt, Query<PageQuery>)) -> Answer<Found<StepPage>> {
    let query = StepsQuery { job, from: page.from.unwrap_or(0), read: ReadLevel::Linearizable };
    match ask!(asked, Request::Step(StepRequest::List(query)), Reply::Step) {
        StepReply::List(page) => Ok(Found(page)),
        _ => Err(Problem::unexpected()),
    }
}

/// The steps that the current attempt of a job waits for.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Awaited {
    /// The fence of the attempt.
    fence: u64,
    /// The jobs of the steps, up to 256.
    steps: Vec<JobId>,
    /// Whether the job continues when one of them has ended, and not only when all have.
    #[serde(default)]
    any: bool,
}

async fn await_steps(
    asked: RequestContext,
    (JobAt(requester), Json(awaited)): (JobAt, Json<Awaited>),
) -> Answer<Found<StepsAwaited>> {
    let awaited = AwaitSteps { requester, fence: awaited.fence, steps: awaited.steps, any: awaited.any };
    match ask!(asked, Request::Step(StepRequest::Await(awaited)), Reply::Step) {
        StepReply::Await(awaited) => Ok(Found(awaited)),
        _ => Err(Problem::unexpected()),
    }
}

/// A step that the current attempt of a job has run in its own process.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewLocalStep {
    /// The fence of the attempt.
    fence: u64,
    /// The name of the step.
    name: String,
    /// How many steps of this name the attempt has requested before.
    #[serde(default)]
    count: u32,
    /// JSON that the step depends on. It is compared like the input of a call.
    #[serde(default)]
    input: Payload,
    /// Any text of up to 64 bytes by which the program recognises this request among the recorded steps.
    fingerprint: Option<String>,
    /// A job that undoes the step if the step has succeeded and its job does not.
    undo: Option<Box<JobRequest>>,
    /// The job whose directory, user, variables and constraints `undo` has, if that is a command.
    inherits: Option<JobId>,
    /// Its result or failure. Without one, the request only asks whether the step has to run.
    outcome: Option<CallOutcome>,
    /// More about its failure.
    failure: Option<Box<JobFailure>>,
    /// How long it took, in milliseconds.
    #[serde(default)]
    wall_ms: u64,
    /// The file sets of its result, as for a call.
    saved: Option<Box<quorla_api::Saved>>,
}

async fn record(
    asked: RequestContext,
    (JobAt(requester), Json(step)): (JobAt, Json<NewLocalStep>),
) -> Answer<Found<LocalStepRun>> {
    let NewLocalStep { fence, name, count, input, fingerprint, undo, inherits, outcome, failure, wall_ms, saved } =
        step;
    let step_id = asked.front().draw_job();
    let step = LocalStep {
        step_id,
        requester,
        fence,
        name,
        count,
        input,
        fingerprint,
        undo,
        inherits,
        outcome,
        failure,
        wall_ms,
        saved,
    };
    match ask!(asked, Request::Step(StepRequest::Local(Box::new(step))), Reply::Step) {
        StepReply::Local(run) => Ok(Found(*run)),
        _ => Err(Problem::unexpected()),
    }
}

/// Which recorded steps the current attempt of a job fetches.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Replayed {
    /// The fence of the attempt.
    fence: u64,
    /// `next` of the previous page.
    #[serde(default)]
    from: u32,
    /// Whether to include the jobs of steps that have not failed, too.
    #[serde(default)]
    with_views: bool,
    /// Whether to include the inputs of the steps. Only the worker that runs the attempt gets them.
    #[serde(default)]
    with_inputs: bool,
}

async fn replay(
    asked: RequestContext,
    (JobAt(requester), Json(page)): (JobAt, Json<Replayed>),
) -> Answer<Found<ReplayPage>> {
    let Replayed { fence, from, with_views, with_inputs } = page;
    let page = ReplaySteps { requester, fence, from, with_views };
    let request = if with_inputs { StepRequest::ReplayInputs(page) } else { StepRequest::Replay(page) };
    match ask!(asked, Request::Step(request), Reply::Step) {
        StepReply::Replay(page) => Ok(Found(page)),
        _ => Err(Problem::unexpected()),
    }
}

/// The fetched steps that the current attempt of a job has not used.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Unused {
    /// The fence of the attempt.
    fence: u64,
    /// Their numbers.
    unused: Vec<u32>,
    /// Set if all tasks have replayed as far as they can, and one is about to start this effect.
    before: Option<NextEffect>,
}

async fn leave_out(
    asked: RequestContext,
    (JobAt(requester), Json(told)): (JobAt, Json<Unused>),
) -> Answer<Found<StepsLeftOut>> {
    let told = LeaveOutSteps { requester, fence: told.fence, unused: told.unused, before: told.before };
    match ask!(asked, Request::Step(StepRequest::LeaveOut(told)), Reply::Step) {
        StepReply::LeaveOut(left_out) => Ok(Found(left_out)),
        _ => Err(Problem::unexpected()),
    }
}

/// More of the order in which the current attempt of a job has seen its steps end.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewOrder {
    /// The fence of the attempt.
    fence: u64,
    /// The length of the order before this text. What is there already is not appended again.
    offset: u32,
    /// Up to 64 KiB of ASCII. Only the program reads it.
    text: String,
    /// The jobs of up to 32 steps that have lost a race, and are cancelled.
    #[serde(default)]
    cancel: Vec<JobId>,
    /// Has no effect: the order is always recorded.
    #[serde(default)]
    required: bool,
    /// The jobs of up to 32 steps whose failures the program has acted on, so that they don't run again.
    #[serde(default)]
    keep: Vec<JobId>,
}

async fn order(
    asked: RequestContext,
    (JobAt(requester), Json(told)): (JobAt, Json<NewOrder>),
) -> Answer<Found<OrderRecorded>> {
    let NewOrder { fence, offset, text, cancel, required, keep } = told;
    let order = RecordOrder { requester, fence, offset, text, cancel, required, keep };
    match ask!(asked, Request::Step(StepRequest::Order(order)), Reply::Step) {
        StepReply::Order(recorded) => Ok(Found(recorded)),
        _ => Err(Problem::unexpected()),
    }
}
