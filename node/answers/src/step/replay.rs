//! The recorded steps of a job in bulk, and those that an attempt has left out.

use quorla_api::{
    ErrorBody, ErrorCode, JobId, JobState, JobView, LeaveOutSteps, Payload, ReadLevel, RecordedStep, ReplayPage,
    ReplaySteps, StepsLeftOut,
    codec::encode_body,
    is_stop,
    limits::{STEPS_LEFT_OUT_SHOWN, STEPS_MAX, STEPS_REPLAYED_MAX},
};
use quorla_ledger::{
    command::{self, Command},
    ids::Fence,
    outcome::Exit,
    record::{AttemptRecord, Course, JobRecord},
    step::{KnownStep, Occasion, Requester, StepRecord},
    tables,
};

use super::{order::order_of, run::output_of, stop::Comparison};
use crate::{
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    step::StepAnswers,
};

/// A page ends with the step that takes it beyond this many bytes.
const PAGE_BYTES_ENOUGH: usize = 1024 * 1024;
const ATTEMPT: &str = "fetch recorded steps";

impl StepAnswers {
    pub(super) async fn replay_steps(
        &self,
        attempt: &str,
        scope: Scope,
        asked: ReplaySteps,
    ) -> IndexedResult<ReplayPage> {
        let requester = Requester { job: asked.requester, fence: Fence(asked.fence) };
        if asked.from == 0 {
            self.note_replay(attempt, scope, requester, None).await?;
        }
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        let applied_index = reading.applied_index();
        Ok((applied_index, self.ledger.look_with(self, move |answers| answers.page(&reading, asked, false)).await?))
    }

    /// R105: a library compares a recorded input with a new one, in which a type may have gained fields.
    pub(super) async fn replay_inputs(
        &self,
        attempt: &str,
        scope: Scope,
        asked: ReplaySteps,
    ) -> IndexedResult<ReplayPage> {
        let requester = Requester { job: asked.requester, fence: Fence(asked.fence) };
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        // R76: a job of another team is refused like one that does not exist.
        if !self.ledger.inspect(|ledger| ledger.running(requester.job).is_some_and(|job| job.team() == scope.team)) {
            return Err(quorla_ledger::Refusal::AttemptIsStale.to_error(attempt));
        }
        if !self.ledger.inspect(|ledger| ledger.runs_attempt(&scope.principal, requester)) {
            let message = format!("{attempt}: only the worker that runs this attempt gets the inputs of its steps");
            return Err(ErrorBody::new(ErrorCode::Denied, message));
        }
        let applied_index = reading.applied_index();
        Ok((applied_index, self.ledger.look_with(self, move |answers| answers.page(&reading, asked, true)).await?))
    }

    pub(super) async fn leave_out_steps(
        &self,
        attempt: &str,
        scope: Scope,
        told: LeaveOutSteps,
    ) -> IndexedResult<StepsLeftOut> {
        let LeaveOutSteps { requester: job, fence, mut unused, before } = told;
        if let Some(number) = unused.iter().find(|number| **number >= STEPS_MAX) {
            return Err(ErrorBody::new(
                ErrorCode::InvalidRequest,
                format!("{attempt}: no step has the number {number}"),
            ));
        }
        unused.sort_unstable();
        unused.dedup();
        let requester = Requester { job, fence: Fence(fence) };
        self.note_replay(attempt, scope, requester, Some(unused)).await?;
        let stop = match &before {
            Some(next) => {
                Comparison { ledger: &self.ledger, scope, attempt, requester }.stop_after_report(next).await?
            }
            None => None,
        };
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        let applied_index = reading.applied_index();
        let left_out = self
            .ledger
            .look(move || reading.job(job)?.map_or(Ok(Vec::new()), |record| left_out(&reading, &record, Fence(fence))));
        Ok((applied_index, StepsLeftOut { left_out: left_out.await?, stop }))
    }

    async fn note_replay(
        &self,
        attempt: &str,
        scope: Scope,
        requester: Requester,
        unused: Option<Vec<u32>>,
    ) -> ApiResult<()> {
        self.check_may_suspend(attempt, scope, requester.job).await?;
        self.ledger.change(attempt, &Command::ReplaySteps(command::ReplaySteps { requester, unused })).await.map(drop)
    }

    fn page(&self, reading: &Reading, asked: ReplaySteps, with_inputs: bool) -> ApiResult<ReplayPage> {
        let requester = job(reading, asked.requester)?;
        let steps = reading.steps_from(requester.step_list(), asked.from, STEPS_REPLAYED_MAX + 1)?;
        let order = if asked.from == 0 { order_of(reading, &requester)? } else { None };
        let mut page = ReplayPage { order, first_job: Some(requester.step_list()), ..ReplayPage::default() };
        let Some(list) = reading.list_of(&requester)? else { return Ok(page) };
        let mut bytes = page.order.as_ref().map_or(0, String::len);
        for (place, (step, number)) in steps.into_iter().zip(asked.from..).enumerate() {
            if place == STEPS_REPLAYED_MAX || (place > 0 && bytes >= PAGE_BYTES_ENOUGH) {
                page.next = Some(number);
                break;
            }
            if is_stop(&step.name) {
                continue;
            }
            let known = known(reading, &requester, number, step)?;
            if known.job.clean_up().is_some_and(|clean_up| matches!(clean_up.occasion, Occasion::Undo { .. })) {
                continue;
            }
            let is_settled = known.is_settled(&requester, &list);
            let is_void = known.is_void(&list);
            let mut recorded =
                RecordedStep { is_void, ..self.recorded_step(reading, known, is_settled, asked.with_views)? };
            if with_inputs {
                let spec = reading.spec(recorded.job)?.filter(|spec| spec.program.options.large_input.is_none());
                recorded.input = spec.map(|mut spec| reading.take_input(&mut spec)).transpose()?;
                bytes += recorded.input.as_ref().map_or(0, Payload::len);
            }
            let views = recorded.view.iter().chain(&recorded.failed);
            bytes += views.map(|view| encode_body(view).map_or(PAGE_BYTES_ENOUGH, |body| body.len())).sum::<usize>();
            bytes += recorded.name.len() + recorded.output.as_ref().map_or(0, Payload::len);
            page.steps.push(recorded);
        }
        Ok(page)
    }

    fn recorded_step(
        &self,
        reading: &Reading,
        known: KnownStep,
        is_settled: bool,
        with_view: bool,
    ) -> ApiResult<RecordedStep> {
        let KnownStep { number, step: StepRecord { name, count, marks, .. }, job, .. } = known;
        let mut step = RecordedStep {
            number,
            name,
            count,
            job: job.id,
            fingerprint: None,
            output: None,
            failed: None,
            view: None,
            input: None,
            requested: marks.and_then(|marks| marks.fingerprint),
            ended_ms: job.state.ended_at().map(|at| at.0),
            is_void: false,
            received: job.received_event(),
        };
        let Some(fingerprint) = step.requested.clone().filter(|_| is_settled) else { return Ok(step) };
        if job.has_succeeded() {
            let output = output_of(reading, &job)?.unwrap_or_default();
            // The answer to a request says more about these than the bytes of their output do.
            let says_more = job.saved().is_some() || job.has_masked_result();
            if output.bytes_omitted > 0 || (says_more && !with_view) {
                return Ok(step);
            }
            step.output = Some(output.bytes);
        }
        if job.state.is_ended() && !job.has_succeeded() && job.clean_up().is_none() {
            step.failed = Some(Box::new(self.views.show_record(reading, &job)?));
        } else if with_view {
            step.view = Some(Box::new(self.views.show_record(reading, &job)?));
        }
        Ok(RecordedStep { fingerprint: Some(fingerprint), ..step })
    }
}

/// Adds what only a walk over all steps can tell: which were left out, and which failures a retry keeps.
pub(crate) fn complete(reading: &Reading, shown: &mut JobView) -> ApiResult<()> {
    if has_replayed(shown) {
        shown.left_out_steps = left_out_by_last_attempt(reading, shown.id)?;
    }
    if may_keep_failures(shown) {
        let kept = |id: JobId| -> ApiResult<Vec<String>> {
            let Some(record) = reading.ended(id)?.filter(|record| !record.has_succeeded()) else {
                return Ok(Vec::new());
            };
            Ok(reading.recorded_steps(&record, |all| all.kept_failures())?.unwrap_or_default())
        };
        shown.kept_failures = kept(shown.id)?;
        for (name, job) in shown.run_steps.iter().filter_map(|step| Some((&step.name, step.job.as_ref()?.id))) {
            shown.kept_failures.extend(kept(job)?.into_iter().map(|inner| format!("{name} > {inner}")));
        }
        shown.kept_failures.truncate(STEPS_LEFT_OUT_SHOWN);
    }
    Ok(())
}

/// Whether [`complete`] may add anything.
pub(crate) fn is_incomplete(shown: &JobView) -> bool {
    has_replayed(shown) || may_keep_failures(shown)
}

const fn has_replayed(shown: &JobView) -> bool {
    shown.steps > 0 && (shown.attempts_total > 1 || shown.retry_of.is_some())
}

fn may_keep_failures(shown: &JobView) -> bool {
    let has_steps = shown.steps > 0 || !shown.run_steps.is_empty();
    has_steps && shown.state.is_ended() && shown.state != JobState::Succeeded
}

/// The recorded steps that a job's last attempt has left out, if its program has run to its end.
fn left_out_by_last_attempt(reading: &Reading, id: JobId) -> ApiResult<Vec<String>> {
    let record = job(reading, id)?;
    match record.attempts.last() {
        Some(AttemptRecord { placed, course: Course::Ended { end, stopped: None, .. }, .. })
            if matches!(end.exit, Exit::Code(_)) =>
        {
            left_out(reading, &record, placed.fence)
        }
        _ => Ok(Vec::new()),
    }
}

fn left_out(reading: &Reading, record: &JobRecord, fence: Fence) -> ApiResult<Vec<String>> {
    let Some(list) = reading.list_of(record)?.filter(|list| list.holder == record.id) else { return Ok(Vec::new()) };
    let steps = reading.steps_from(record.step_list(), 0, usize::MAX)?.into_iter().zip(0..);
    let left_out = steps.filter(|(step, number)| list.is_left_out(*number, step, fence) && !is_stop(&step.name));
    let name = |(step, _): (StepRecord, u32)| match step.count {
        0 => step.name,
        count => format!("{} #{}", step.name, u64::from(count) + 1),
    };
    Ok(left_out.take(STEPS_LEFT_OUT_SHOWN).map(name).collect())
}

fn known(reading: &Reading, requester: &JobRecord, number: u32, step: StepRecord) -> ApiResult<KnownStep> {
    let undo: Option<StepRecord> = match step.marks.as_ref().and_then(|marks| marks.undo) {
        Some(undo) => reading.record(&tables::step(requester.step_list(), undo))?,
        None => None,
    };
    let undo = undo.map(|undo| job(reading, undo.job)).transpose()?;
    let job = reading.ended(step.job)?.map_or_else(|| job(reading, step.job), Ok)?;
    Ok(KnownStep { number, step, job, undo })
}

fn job(reading: &Reading, id: JobId) -> ApiResult<JobRecord> {
    reading.job(id)?.ok_or_else(|| refuse::unknown_job(ATTEMPT, id))
}
