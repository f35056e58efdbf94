//! Requests a step, or records one that has run in its requester's process, and returns its state.

use quorla_api::{
    CallEnd, CallOutcome, ErrorBody, ErrorCode, JobId, JobRequest, JobState, JobView, LocalStep, LocalStepRun,
    NextEffect, ReadLevel, Reply, RunStep, StepRun, Tail, Wait, When, limits::STEP_WAIT_MS_MAX,
};
use quorla_ledger::{
    command::{Command, LocalEnd, RequestStep, StepKind, StepTerms},
    ids::Fence,
    outcome::Exit,
    record::JobRecord,
    reply::{self, Refusal},
    spec::JobSpec,
    step::{Requester, StepOutcome},
};

use super::{
    calls::{self, Replayed},
    identity::{input, terms},
    spec::InheritanceSource,
    stop::Comparison,
};
use crate::{
    convert,
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    step::{StepAnswers, question},
    submit::seed,
    view, worker,
};

/// If a step has no slot after this long, it has to wait for one, and so does the job that requested it.
const PLACED_WITHIN_MS: u64 = 200;

/// The ledger's decision on a request for a step.
enum StepDecision {
    /// The job of the step.
    Job(JobId),
    /// The job of a step in a trial, which has the outcome of the recorded one.
    Copied(JobId),
    /// It must be requested again when this job has ended.
    After(JobId),
    /// The program must run it.
    Unknown,
}

impl StepAnswers {
    pub(super) async fn run_step(&self, attempt: &str, scope: Scope, step: RunStep) -> IndexedResult<StepRun> {
        let RunStep {
            step_id,
            requester,
            fence,
            count,
            inherits,
            mut job,
            timeout_ms,
            question,
            when,
            undo,
            fingerprint,
            keeps_failure,
        } = step;
        let kind = match when {
            None => StepKind::Job,
            Some(When::End) => StepKind::AtEnd,
            Some(When::Failure) => StepKind::AtFailure,
            Some(When::Success) => return Err(no_occasion(attempt)),
        };
        if question.is_some() && job.function.is_none() {
            let text = job.command.concat();
            job.name.get_or_insert_with(|| convert::question_name(&text));
        }
        let digest = terms(&job, &kind, question.as_ref());
        let giver = InheritanceSource { scope, requester, inherits };
        let parent = job.traceparent;
        let spec = self.step_spec(attempt, question.is_none().then_some(giver), job).await?;
        let undo = self.undo_of(attempt, giver, undo, &spec, spec.demand.calls_function()).await?;
        let terms = Some(Box::new(StepTerms { digest, fingerprint, kind, undo, keeps_failure }));
        let attempt_of = Requester { job: requester, fence: Fence(fence) };
        let asked = RequestStep {
            request: scope.traced_request(step_id, None, parent),
            question: question.map(question::kept),
            terms,
            ..request(scope, step_id, attempt_of, count, spec)
        };
        let (applied_index, requested) = self.request_step(scope, attempt, asked).await?;
        let timeout_ms = timeout_ms.min(STEP_WAIT_MS_MAX);
        let job = match requested {
            StepDecision::Job(job) | StepDecision::Copied(job) => job,
            StepDecision::After(job) => return self.wait_first(scope, attempt, job, applied_index, timeout_ms).await,
            StepDecision::Unknown => return Err(refuse::unexpected(attempt)),
        };
        // R61: a clean-up step is only recorded now.
        let timeout_ms = if when.is_some() { 0 } else { timeout_ms };
        let (applied_index, run) = self.follow_step(scope, attempt, job, applied_index, timeout_ms).await?;
        Ok((applied_index, StepRun { must_wait: run.must_wait && when.is_none(), replayed: job != step_id, ..run }))
    }

    /// R64: one command, and no read unless the outcome that counts differs from the one that the program sent.
    pub(super) async fn record_step(
        &self,
        attempt: &str,
        scope: Scope,
        step: LocalStep,
    ) -> IndexedResult<LocalStepRun> {
        let LocalStep { step_id, requester, fence, name, count, input: stdin, fingerprint, undo, inherits, .. } = step;
        let is_done = matches!(step.outcome, Some(CallOutcome::Done(_)));
        let end = step.outcome.map(|outcome| {
            let end = CallEnd::new(step_id, fence, outcome);
            let end = CallEnd { wall_ms: step.wall_ms, failure: step.failure, saved: step.saved, ..end };
            local_end(attempt, end)
        });
        let end = end.transpose()?;
        let has_end = end.is_some();
        let is_changed = is_done && end.as_ref().is_some_and(|end| end.code != 0);
        let job = JobRequest::new([&name]).name(&name).stdin(stdin);
        let kind = StepKind::Local(end);
        let digest = terms(&job, &kind, None);
        let spec = convert::spec(job);
        let undo = self.undo_of(attempt, InheritanceSource { scope, requester, inherits }, undo, &spec, true).await?;
        let terms = Some(Box::new(StepTerms { digest, fingerprint, kind, undo, keeps_failure: false }));
        let attempt_of = Requester { job: requester, fence: Fence(fence) };
        let asked =
            RequestStep { input: input(&spec, true), terms, ..request(scope, step_id, attempt_of, count, spec) };
        let (applied_index, requested) = self.request_step(scope, attempt, asked).await?;
        let (step, run) = match requested {
            StepDecision::Unknown => (None, None),
            StepDecision::Job(job) if job == step_id && !is_changed => (Some(job), None),
            StepDecision::Job(job) | StepDecision::Copied(job) => {
                let (_, run) = self.follow_step(scope, attempt, job, applied_index, 0).await?;
                // R62: only an announced step has not ended.
                (Some(job), Some(StepRun { replayed: job != step_id, ..run }).filter(|run| !run.must_wait))
            }
            StepDecision::After(job) => {
                (Some(job), Some(self.wait_first(scope, attempt, job, applied_index, PLACED_WITHIN_MS).await?.1))
            }
        };
        Ok((applied_index, LocalStepRun { step, must_run: !has_end && run.is_none(), run }))
    }

    async fn request_step(&self, scope: Scope, attempt: &str, asked: RequestStep) -> IndexedResult<StepDecision> {
        if calls::is_trial_run(&self.ledger, attempt, asked.requester.job).await? && !calls::is_of_library(&asked.name)
        {
            return Box::pin(self.copy_step(scope, attempt, asked)).await;
        }
        self.propose_step(scope, attempt, asked).await
    }

    /// R235: for a run of a trial.
    async fn copy_step(&self, scope: Scope, attempt: &str, asked: RequestStep) -> IndexedResult<StepDecision> {
        let run = asked.requester.job;
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        let Replayed { step, is_new } = self.ledger.look(move || calls::replay(&reading, "run a step", asked)).await?;
        let (applied_index, decision) = self.propose_step(scope, attempt, step).await?;
        if is_new {
            calls::end_run(&self.ledger, scope, attempt, run).await?;
        }
        Ok((applied_index, if let StepDecision::Job(job) = decision { StepDecision::Copied(job) } else { decision }))
    }

    async fn propose_step(&self, scope: Scope, attempt: &str, asked: RequestStep) -> IndexedResult<StepDecision> {
        let comparison = Comparison { ledger: &self.ledger, scope, attempt, requester: asked.requester };
        if let Some(next) = effect_of(&asked)
            && let Some(stop) = Box::pin(comparison.stop_before_step(&next, asked.count)).await?
        {
            return Ok((self.ledger.applied_index(), StepDecision::After(stop)));
        }
        let workspace = asked.spec.program.options.workspace.clone();
        let command = Command::RequestStep(Box::new(asked));
        let request = async {
            match (self.ledger.propose(attempt, &command).await?, &command) {
                (reply::Reply::Submitted { job }, _) => Ok(StepDecision::Job(job)),
                (reply::Reply::Step(StepOutcome::MustWait { job }), _) => Ok(StepDecision::After(job)),
                (reply::Reply::Step(StepOutcome::MustRun), _) => Ok(StepDecision::Unknown),
                (reply::Reply::Refused(Refusal::StepDiffers { step }), Command::RequestStep(asked)) => {
                    Box::pin(comparison.stop_for_change(step, asked)).await.map(StepDecision::After)
                }
                (reply::Reply::Refused(refusal), _) => Err(refused(attempt, &refusal, workspace.as_deref())),
                _ => Err(refuse::unexpected(attempt)),
            }
        };
        self.ledger.visible_after(attempt, request).await
    }

    /// Waits for a job that must end before a step can begin. Even if it ends, the program must ask again.
    async fn wait_first(
        &self,
        scope: Scope,
        attempt: &str,
        job: JobId,
        applied_index: u64,
        timeout_ms: u64,
    ) -> IndexedResult<StepRun> {
        let (applied_index, run) = self.follow_step(scope, attempt, job, applied_index, timeout_ms).await?;
        Ok((applied_index, StepRun { output: None, must_wait: true, ..run }))
    }

    /// Waits while the step has a slot (R37), and then returns its state.
    async fn follow_step(
        &self,
        scope: Scope,
        attempt: &str,
        job: JobId,
        applied_index: u64,
        timeout_ms: u64,
    ) -> IndexedResult<StepRun> {
        let read = ReadLevel::AtLeast(applied_index);
        let soon = timeout_ms.min(PLACED_WITHIN_MS);
        let (mut applied_index, mut shown) = self.waited(scope, attempt, Wait { job, timeout_ms: soon, read }).await?;
        let is_under_way = matches!(shown.state, JobState::Running | JobState::Stopping);
        if (is_under_way || self.ends_within(&shown, timeout_ms)) && timeout_ms > soon {
            let wait = Wait { job, timeout_ms: timeout_ms - soon, read };
            (applied_index, shown) = self.waited(scope, attempt, wait).await?;
        }
        let output = match (shown.state, &shown.result) {
            (JobState::Succeeded, Some(result)) => Some(Tail { bytes: result.clone(), bytes_omitted: 0 }),
            (JobState::Succeeded, None) => {
                let reading = self.ledger.read(scope, "read a step's output", ReadLevel::Stale).await?;
                reading.job(job)?.map_or(Ok(None), |record| output_of(&reading, &record))?
            }
            _ => None,
        };
        let must_wait = !shown.state.is_ended();
        Ok((applied_index, StepRun { job: shown, output, must_wait, replayed: false }))
    }

    async fn waited(&self, scope: Scope, attempt: &str, wait: Wait) -> IndexedResult<JobView> {
        match self.waits.wait_with(scope, wait, None).await? {
            (applied_index, Reply::Waited(shown)) => Ok((applied_index, *shown)),
            _ => Err(refuse::unexpected(attempt)),
        }
    }

    /// Whether it is a question that ends by itself soon.
    fn ends_within(&self, shown: &JobView, timeout_ms: u64) -> bool {
        let until_ms = shown.question.as_ref().and_then(|question| question.until_ms);
        until_ms.is_some_and(|until_ms| until_ms <= self.ledger.time().0 + timeout_ms)
    }
}

/// The answer or the standard output of a step that has succeeded, as the ledger has it.
pub(crate) fn output_of(reading: &Reading, record: &JobRecord) -> ApiResult<Option<Tail>> {
    if let Some(answer) = record.question().and_then(|question| question.answer.as_ref()) {
        return Ok(Some(Tail { bytes: answer.text.as_str().into(), bytes_omitted: 0 }));
    }
    let Some(fence) = record.result_fence() else { return Ok(None) };
    Ok(Some(view::tail(reading.tails(record.id, fence)?.unwrap_or_default().stdout)))
}

fn request(scope: Scope, id: JobId, requester: Requester, count: u32, spec: JobSpec) -> RequestStep {
    RequestStep {
        request: scope.request(id, None),
        requester,
        name: spec.name.clone(),
        count,
        input: input(&spec, spec.demand.calls_function()),
        spec,
        seed: seed(),
        question: None,
        terms: None,
    }
}

/// What a request would start. Sleeps and clean-up steps start nothing, nor does a step that has run already.
fn effect_of(asked: &RequestStep) -> Option<NextEffect> {
    let terms = asked.terms.as_ref().filter(|terms| matches!(terms.kind, StepKind::Job | StepKind::Local(None)))?;
    let is_sleep = asked.question.as_ref().is_some_and(|question| question.is_sleep());
    (!is_sleep).then(|| NextEffect {
        name: asked.name.clone(),
        fingerprint: terms.fingerprint.clone(),
        asks_model: false,
    })
}

fn local_end(attempt: &str, end: CallEnd) -> ApiResult<Box<LocalEnd>> {
    let ended = worker::ended(end, quorla_api::limits::VALUE_BYTES_MAX);
    let Exit::Code(code) = ended.end.exit else {
        let message = format!("{attempt}: its outcome must be `done` or `failed`");
        return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint("Record nothing, and it runs again."));
    };
    let saved = ended.end.saved.filter(|_| code == 0);
    let referred = saved.as_ref().map_or(0, |saved| saved.result_sets.len());
    let referred = ("number of file sets in its result", referred, quorla_api::limits::SETS_REFERRED_MAX);
    refuse::bounded(attempt, &[referred])?;
    Ok(Box::new(LocalEnd { code, tails: ended.tails, wall: ended.end.usage.wall, saved }))
}

fn no_occasion(attempt: &str) -> ErrorBody {
    ErrorBody::new(
        ErrorCode::InvalidRequest,
        format!("{attempt}: `when` is `end` or `failure` for a step of a program"),
    )
    .hint("For a step that follows a success, request it last, without `when`.")
}

/// The ledger treats a workspace as a key, so its refusal does not say which of the two the step has named.
fn refused(attempt: &str, refusal: &Refusal, workspace: Option<&str>) -> ErrorBody {
    let (Refusal::KeyIsHeldAbove { job }, Some(workspace)) = (refusal, workspace) else {
        return refusal.to_error(attempt);
    };
    let message = format!("{attempt}: job {job}, which waits for this step, uses the workspace {workspace} itself");
    ErrorBody::new(ErrorCode::InvalidRequest, message)
        .hint("Name another workspace, or none: the step then gets a copy of the version in which its job has started.")
}
