//! Steps: requested by a running job, waited for, and listed.
//!
//! The ledger decides whether a step is new. This file completes what a program leaves out: a command runs in the directory of
//! the job that requests it, as its user, with its variables, secrets and constraints.

use std::path::Path;

use quorla_client::{
    AwaitSteps, ErrorBody, ErrorCode, JobId, JobRequest, JobState, JobView, Question, ReadLevel, Reply, Request,
    RunStep, StepPage, StepReply, StepRequest, StepRun, StepView, StepsAwaited, StepsQuery, Tail, Wait,
    limits::{STEP_WAIT_MS_MAX, STEPS_LISTED_MAX},
};
use quorla_ledger::{
    command::{self, Command},
    ids::{Fence, NodeId, Principal},
    limits::RESERVED_LABEL_PREFIX,
    record::JobRecord,
    reply::{self, Refusal},
    spec::JobSpec,
    step::{Requester, StepRecord, input_digest},
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::{
    answer::{
        Dispatch,
        job::{
            convert,
            http::job_at::JobAt,
            question,
            submit::{check_job, seed, submitted},
            view,
        },
        reading::Reading,
        refuse,
    },
    front::Caller,
    http::{
        asked::{Asked, ask},
        input::{Json, Query},
        output::Found,
        route::{Answer, GET, POST, Route},
    },
};

/// A step that has no slot after so long has to wait for one, and so does the job that requested it.
const PLACED_WITHIN_MS: u64 = 200;

type Told<T> = Result<(u64, T), ErrorBody>;

impl Dispatch {
    pub(super) async fn answer_step(&self, caller: &Caller, request: StepRequest) -> Told<Reply> {
        let attempt = request.operation().attempt;
        let (applied_index, reply) = match request {
            StepRequest::Run(step) => {
                let (applied_index, run) = self.run_step(attempt, caller.principal, *step).await?;
                (applied_index, StepReply::Run(Box::new(run)))
            }
            StepRequest::Await(awaited) => {
                let (applied_index, awaited) = self.await_steps(attempt, caller.principal, awaited).await?;
                (applied_index, StepReply::Await(awaited))
            }
            StepRequest::List(query) => {
                let (applied_index, page) = self.list_steps(attempt, query).await?;
                (applied_index, StepReply::List(page))
            }
            StepRequest::Answer(given) => {
                let (applied_index, answered) = self.answer_question(attempt, caller, given).await?;
                (applied_index, StepReply::Answer(answered))
            }
        };
        Ok((applied_index, Reply::Step(reply)))
    }

    async fn run_step(&self, attempt: &str, principal: Principal, step: RunStep) -> Told<StepRun> {
        let RunStep { step_id, requester, fence, count, inherits, mut job, timeout_ms, question } = step;
        check_job(&job)?;
        job.idempotency_key = None;
        let node = match job.function {
            _ if question.is_some() => {
                let text = job.command.concat();
                job.name.get_or_insert_with(|| convert::question_name(&text));
                None
            }
            Some(_) => None,
            None => self.inherit(attempt, requester, inherits, &mut job).await?,
        };
        let mut spec = convert::spec(job);
        spec.demand.node = node;
        let input = digest(&spec);
        let requested = command::RequestStep {
            request: command::Request { principal, id: step_id, key: None },
            requester: Requester { job: requester, fence: Fence(fence) },
            name: spec.name.clone(),
            count,
            input,
            spec,
            seed: seed(),
            question: question.map(question::kept),
        };
        let led = self.term_led();
        let reply = self.change(attempt, &Command::RequestStep(Box::new(requested))).await?;
        let job = submitted(attempt, step_id, reply)?.job_id;
        let applied_index = self.seen_since(attempt, led).await?;
        self.follow_step(attempt, job, applied_index, timeout_ms.min(STEP_WAIT_MS_MAX)).await
    }

    /// Waits while the step has a slot (R37), and tells how it stands then.
    async fn follow_step(&self, attempt: &str, job: JobId, applied_index: u64, timeout_ms: u64) -> Told<StepRun> {
        let read = ReadLevel::AtLeast(applied_index);
        let soon = timeout_ms.min(PLACED_WITHIN_MS);
        let (mut applied_index, mut shown) = self.waited(attempt, Wait { job, timeout_ms: soon, read }).await?;
        if (is_under_way(&shown) || self.ends_within(&shown, timeout_ms)) && timeout_ms > soon {
            let wait = Wait { job, timeout_ms: timeout_ms - soon, read };
            (applied_index, shown) = self.waited(attempt, wait).await?;
        }
        let output = match shown.state {
            JobState::Succeeded => self.output_of(job).await?,
            _ => None,
        };
        let must_wait = !shown.state.is_ended();
        Ok((applied_index, StepRun { job: shown, output, must_wait }))
    }

    async fn waited(&self, attempt: &str, wait: Wait) -> Told<JobView> {
        match self.wait_with(wait, None).await? {
            (applied_index, Reply::Waited(shown)) => Ok((applied_index, *shown)),
            _ => Err(refuse::unexpected(attempt)),
        }
    }

    /// Whether it is a question that ends by itself soon.
    fn ends_within(&self, shown: &JobView, timeout_ms: u64) -> bool {
        let until_ms = shown.question.as_ref().and_then(|question| question.until_ms);
        until_ms.is_some_and(|until_ms| until_ms <= self.consensus.ledger_time().0 + timeout_ms)
    }

    /// Standard output of the last attempt, as the ledger has it.
    async fn output_of(&self, job: JobId) -> Result<Option<Tail>, ErrorBody> {
        let reading = self.read("read a step's output", ReadLevel::Stale).await?;
        let record = reading.job(job)?;
        if let Some(answer) = record.as_ref().and_then(|record| record.question()?.answer.clone()) {
            return Ok(Some(Tail { bytes: answer.text.into_bytes().into(), bytes_omitted: 0 }));
        }
        let last = record.and_then(|record| record.attempts.last().cloned());
        let tails = match last {
            Some(last) => reading.tails(job, last.placed.fence)?.unwrap_or_default(),
            None => return Ok(None),
        };
        Ok(Some(view::tail(tails.stdout)))
    }

    /// Fills in what a command leaves out from the job that requests it, or from the job that runs the requester's worker.
    /// Returns the node that the step must run on, if it needs files that only that one has.
    async fn inherit(
        &self,
        attempt: &str,
        requester: JobId,
        from: Option<JobId>,
        job: &mut JobRequest,
    ) -> Result<Option<NodeId>, ErrorBody> {
        let reading = self.read(attempt, ReadLevel::Linearizable).await?;
        let record = |id: JobId| reading.job(id)?.ok_or_else(|| refuse::unknown_job(attempt, id));
        let own: JobRecord = record(requester)?;
        let giver = match (from, own.demand.calls_function()) {
            (Some(from), _) => record(from)?,
            (None, false) => own,
            (None, true) => return alone(attempt, job).map(|()| None),
        };
        let Some(mut spec) = reading.spec(giver.id)? else { return Ok(None) };
        let is_relative = job.command.first().is_some_and(|program| program.contains('/') && !program.starts_with('/'));
        job.working_directory = job.working_directory.take().or(spec.program.working_directory);
        spec.program.options.pass_to_step(job);
        // A variable of the step replaces an inherited one, whether either is a secret or not.
        spec.program.env.retain(|variable, _| !job.secrets.contains_key(variable));
        spec.secrets.retain(|variable, _| !job.env.contains_key(variable));
        job.secrets = spec.secrets.into_iter().chain(std::mem::take(&mut job.secrets)).collect();
        job.env = spec.program.env.into_iter().chain(std::mem::take(&mut job.env)).collect();
        let own = |label: &str| !label.starts_with(RESERVED_LABEL_PREFIX);
        job.constraints.extend(spec.demand.constraints.into_iter().filter(|constraint| own(&constraint.label)));
        if is_relative && job.working_directory.is_none() {
            let message = format!("{attempt}: the program is relative, and the job has a directory of its own");
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message)
                .hint("Name the program by its absolute path, or give the job a directory: -C DIR"));
        }
        let placed = giver.state.placed().map(|placed| placed.node).filter(|_| is_relative);
        Ok(placed.or(spec.demand.node))
    }

    async fn await_steps(&self, attempt: &str, principal: Principal, awaited: AwaitSteps) -> Told<StepsAwaited> {
        let AwaitSteps { requester, fence, steps } = awaited;
        self.check_may_suspend(attempt, principal, requester).await?;
        let requester = Requester { job: requester, fence: Fence(fence) };
        let (led, command) = (self.term_led(), Command::AwaitSteps(command::AwaitSteps { requester, steps }));
        let waits = match self.propose(attempt, &command).await? {
            reply::Reply::StepsAwaited => true,
            reply::Reply::Refused(Refusal::StepsHaveEnded) => false,
            reply::Reply::Refused(refusal) => return Err(refusal.to_error(attempt)),
            _ => return Err(refuse::unexpected(attempt)),
        };
        Ok((self.applied_since(led).await, StepsAwaited { waits }))
    }

    async fn check_may_suspend(&self, attempt: &str, principal: Principal, job: JobId) -> Result<(), ErrorBody> {
        if self.consensus.inspect(|ledger| ledger.may_suspend(principal, job)) {
            return Ok(());
        }
        // This replica may not know yet that the job runs.
        self.reach(attempt, ReadLevel::Linearizable).await?;
        self.consensus.inspect(|ledger| match ledger.running(job) {
            None => Err(Refusal::AttemptIsStale.to_error(attempt)),
            Some(_) if ledger.may_suspend(principal, job) => Ok(()),
            Some(_) => {
                let message = format!("{attempt}: a token with limits can only suspend jobs that it has submitted");
                Err(ErrorBody::new(ErrorCode::Denied, message))
            }
        })
    }

    async fn list_steps(&self, attempt: &'static str, query: StepsQuery) -> Told<StepPage> {
        let reading = self.read(attempt, query.read).await?;
        let applied_index = reading.applied_index();
        let page = self.look(move |_| {
            let record = reading.job(query.job)?.ok_or_else(|| refuse::unknown_job(attempt, query.job))?;
            let mut steps = reading.steps_from(record.step_list(), query.from, STEPS_LISTED_MAX + 1)?;
            let more = steps.len() > STEPS_LISTED_MAX;
            steps.truncate(STEPS_LISTED_MAX);
            let shown: Result<Vec<_>, ErrorBody> =
                (query.from..).zip(steps).map(|(number, step)| shown(&reading, number, step)).collect();
            let steps = shown?;
            let next = steps.last().filter(|_| more).map(|last| last.number + 1);
            Ok(StepPage { steps, next })
        });
        Ok((applied_index, page.await?))
    }
}

const fn is_under_way(shown: &JobView) -> bool {
    matches!(shown.state, JobState::Running | JobState::Stopping)
}

fn shown(reading: &Reading, number: u32, step: StepRecord) -> Result<StepView, ErrorBody> {
    let record = reading.job(step.job)?.ok_or_else(|| refuse::unknown_job("list steps", step.job))?;
    let names = reading.names_of(record.attempts.last().map(|attempt| attempt.placed.node).into_iter())?;
    let (job, steps) = (view::summary(&record, &names), reading.steps_of(&record)?);
    Ok(StepView { number, name: step.name, count: step.count, job, steps })
}

/// What a command needs that has no job to inherit from.
fn alone(attempt: &str, job: &JobRequest) -> Result<(), ErrorBody> {
    let is_whole = job.command.first().is_some_and(|program| Path::new(program).is_absolute());
    if is_whole && job.working_directory.is_some() {
        return Ok(());
    }
    let message =
        format!("{attempt}: the worker is no job of this cluster, so there is no directory to run the command in");
    Err(ErrorBody::new(ErrorCode::InvalidRequest, message)
        .hint("Name an absolute program and a working_directory, or start the worker as a job."))
}

/// Tells whether a program still asks for the same. The order of keys in a function's input doesn't matter.
fn digest(spec: &JobSpec) -> [u8; 16] {
    let input = spec.program.stdin.as_bytes();
    let canonical = serde_json::from_slice::<Value>(input).ok().filter(|_| spec.demand.calls_function());
    let stdin = canonical.map_or_else(|| input.to_vec(), |value| sorted(value).to_string().into_bytes());
    input_digest(&spec.program.command, &stdin)
}

fn sorted(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let mut fields: Vec<(String, Value)> = fields.into_iter().map(|(name, it)| (name, sorted(it))).collect();
            fields.sort_by(|(one, _), (other, _)| one.cmp(other));
            Value::Object(fields.into_iter().collect())
        }
        Value::Array(items) => Value::Array(items.into_iter().map(sorted).collect()),
        other => other,
    }
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new(POST, "/v1/jobs/{id}/steps", "run_step", "Run a step of a running job, or find its result", run)
            .tried_with(r#"{"fence": 12, "job": {"name": "plan", "command": ["echo", "hi"]}}"#),
        Route::new(GET, "/v1/jobs/{id}/steps", "list_steps", "List the steps of a job", list),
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
    /// What the step does. Its name is that of the step.
    job: JobRequest,
    /// Milliseconds to wait for the end of the step, up to 10,000, which is the default.
    timeout_ms: Option<u64>,
    /// Set if the step is a question. Then its text is the command, and nothing runs.
    question: Option<Question>,
}

async fn run(asked: Asked, (JobAt(requester), Json(step)): (JobAt, Json<NewStep>)) -> Answer<Found<StepRun>> {
    let NewStep { fence, count, inherits, job, timeout_ms, question } = step;
    let (step_id, timeout_ms) = (asked.front().draw_job(), timeout_ms.unwrap_or(STEP_WAIT_MS_MAX));
    let step = RunStep { step_id, requester, fence, count, inherits, job, timeout_ms, question };
    match ask!(asked, Request::Step(StepRequest::Run(Box::new(step))), Reply::Step) {
        StepReply::Run(run) => Ok(Found(*run)),
        _ => Err(crate::http::problem::Problem::unexpected()),
    }
}

/// Which steps.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PageQuery {
    /// `next` of the page before.
    from: Option<u32>,
}

async fn list(asked: Asked, (JobAt(job), Query(page)): (JobAt, Query<PageQuery>)) -> Answer<Found<StepPage>> {
    let query = StepsQuery { job, from: page.from.unwrap_or(0), read: ReadLevel::Linearizable };
    match ask!(asked, Request::Step(StepRequest::List(query)), Reply::Step) {
        StepReply::List(page) => Ok(Found(page)),
        _ => Err(crate::http::problem::Problem::unexpected()),
    }
}

/// What the current attempt of a job waits for.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Awaited {
    /// The fence of the attempt.
    fence: u64,
    /// The jobs of the steps, up to 256.
    steps: Vec<JobId>,
}

async fn await_steps(
    asked: Asked,
    (JobAt(requester), Json(awaited)): (JobAt, Json<Awaited>),
) -> Answer<Found<StepsAwaited>> {
    let awaited = AwaitSteps { requester, fence: awaited.fence, steps: awaited.steps };
    match ask!(asked, Request::Step(StepRequest::Await(awaited)), Reply::Step) {
        StepReply::Await(awaited) => Ok(Found(awaited)),
        _ => Err(crate::http::problem::Problem::unexpected()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_keys_does_not_change_a_step() {
        let call = |input: &str| {
            let job = JobRequest::call("plan", &serde_json::from_str::<Value>(input).unwrap()).unwrap();
            digest(&convert::spec(job.stdin(input)))
        };
        assert_eq!(call(r#"{"a": [{"x": 1, "y": 2}], "b": 3}"#), call(r#"{"b":3,"a":[{"y":2,"x":1}]}"#));
        assert_ne!(call(r#"{"a": [1, 2]}"#), call(r#"{"a": [2, 1]}"#));
    }
}
