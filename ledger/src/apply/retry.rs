//! Repeats an ended job, task, array or run as a new one, because ended jobs never change (I6).

mod conditions;
mod latest;

use quorla_api::RetryOptions;

use crate::{
    apply::{
        Outcome,
        cost::RetriedSpending,
        job::{AssignTiming, NewJob, check_kind},
        request::{self, DedupResult, Digest},
        run::NewRun,
        transaction::Transaction,
    },
    codec,
    command::{Request, RetryFrom},
    definition::{DefinitionRefusal, RunRecord},
    ids::{Fence, JobId},
    ledger::Records,
    record::{JobExtras, JobRecord},
    reply::Refusal,
    run::{PlannedStep, RunStepState, StepProgress},
    spec::{JobSpec, When, check::SpecFault},
    step::{Flow, RecordedSteps, Reopening},
    tables,
    version::{EFFECTS_UNDONE, RETRIED_ONCE, RETRIES_CONTINUE},
};

/// A new job or array that continues an ended one.
pub(super) struct Repetition<'a> {
    pub(super) request: &'a Request,
    pub(super) digest: Digest,
    pub(super) of: JobId,
    pub(super) spec: JobSpec,
    pub(super) seed: u64,
    /// The number of the first step that runs afresh.
    pub(super) from_step: Option<u32>,
    /// See [`Flow::reruns_before`].
    pub(super) reruns_before: Option<Fence>,
}

impl RetryFrom {
    fn digest(&self) -> Digest {
        match (&self.from, self.input.as_deref().map(serde_bytes::Bytes::new)) {
            changes if self.options != RetryOptions::default() => {
                request::digest("retry with options", &codec::encode(&(self.job, changes, self.options)))
            }
            (None, None) => request::digest("retry", &self.job.0.to_be_bytes()),
            changes => request::digest("retry from", &codec::encode(&(self.job, changes))),
        }
    }
}

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn retry_from(&mut self, retry: RetryFrom) -> Outcome {
        let digest = retry.digest();
        let RetryFrom { request, job, from, input, seed, from_step, options } = retry;
        let RetryOptions { latest, ignore_after, rerun_failures, budget } = options;
        check_kind(if job.is_array() { request.id.is_array() } else { request.id.is_plain() })?;
        if let DedupResult::Repeated(reply) = self.admit(&request, &digest)? {
            return Ok(reply);
        }
        let mut ended = self.job_to_retry(job)?;
        let mut spec = match job.of_task() {
            Some((array, index)) => self.spec_of_task(array, index)?,
            // A specification is kept exactly as long as its job, which is not live.
            None => self.read(&tables::spec(job)).ok_or(Refusal::JobIsUnknown)?,
        };
        self.check_not_retried(job, ended.as_ref())?;
        spec.not_before_ms = None;
        spec.after = if ignore_after { Vec::new() } else { self.conditions_of_retry(job, &spec)? };
        let plan = latest.then(|| self.move_to_latest(&request, ended.as_mut(), &mut spec, from.as_deref()));
        let plan = plan.transpose()?;
        let has_new_input = input.is_some() || latest;
        let is_other_input = input.as_deref().is_some_and(|input| input != spec.program.stdin.as_bytes())
            && !self.replays_before(RETRIES_CONTINUE);
        if let Some(input) = input {
            spec.set_input(input);
        }
        if budget.is_some() {
            spec.budget = budget.map(Box::new);
            spec.check().map_err(Refusal::SpecIsInvalid)?;
        }
        let spending = RetriedSpending { of: job, has_budget: spec.budget.is_some(), is_new_budget: budget.is_some() };
        let reruns_before = rerun_failures.then(|| self.next_fence());
        let again = Repetition { request: &request, digest, of: job, spec, seed, from_step, reruns_before };
        let reply = match ended.as_ref().filter(|record| record.run().is_some()) {
            Some(run) => {
                let plan = plan.unwrap_or_else(|| self.plan_of(job));
                self.retry_run(again, run, plan, from.as_deref(), is_other_input)?
            }
            None if from.is_some() && from_step.is_none() => {
                return Err(DefinitionRefusal::StepIsUnknown { steps: Vec::new() }.into());
            }
            None => {
                if let Some(program) = ended.as_ref().filter(|record| is_other_input && record.step_of().is_none()) {
                    let read = |key: &[u8]| self.read_bytes(key);
                    check_none_is_kept(
                        RecordedSteps::of(&read, program).and_then(|it| it.first_kept_effect(from_step)),
                    )?;
                }
                self.retry_job(again, has_new_input)?
            }
        };
        // A retry with options may be the first command of its version.
        if !self.replays_before(RETRIES_CONTINUE) || options != RetryOptions::default() {
            self.pass_spending_to_retry(&request, spending);
        }
        Ok(reply)
    }

    /// The record of a job that may be retried. An array or a task has none.
    fn job_to_retry(&self, job: JobId) -> Result<Option<JobRecord>, Refusal> {
        if self.hot().is_live(job) {
            return Err(Refusal::JobIsLive);
        }
        let ended = job.is_plain().then(|| self.ended_job(job)).flatten();
        ended.iter().try_for_each(JobRecord::check_unmanaged)?;
        if ended.as_ref().is_some_and(|record| record.question().is_some() && record.attempts_made == 0) {
            return Err(Refusal::QuestionIsNotRetried);
        }
        if ended.as_ref().is_some_and(JobRecord::is_local) {
            let why = "this step ran in the process of the job that requested it; retry that job";
            return Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why.to_owned())));
        }
        Ok(ended)
    }

    /// R224: the work of a job that has not succeeded passes to its retry, and that of a task also to the retry of its array.
    fn check_not_retried(&self, job: JobId, ended: Option<&JobRecord>) -> Result<(), Refusal> {
        if self.replays_before(RETRIED_ONCE) || self.ended_with(job) == Some(When::Success) {
            return Ok(());
        }
        let Some(by) = self.newest_retry(job).or_else(|| self.newest_retry(job.of_task()?.0)) else { return Ok(()) };
        // R153: the refusal of an undo also says whether its step is undone by now.
        if let Some(former) = ended {
            self.undo_to_retry(former)?;
        }
        Err(DefinitionRefusal::RunWasRetried { by }.into())
    }

    fn retry_job(&mut self, mut again: Repetition<'_>, has_new_input: bool) -> Outcome {
        let sets = if has_new_input { self.name_sets_in_input(&mut again.spec) } else { Vec::new() };
        self.repeat(again, AssignTiming::AtOnce).inspect(|_| self.stamp_sets(sets))
    }

    fn retry_run(
        &mut self,
        again: Repetition<'_>,
        ended: &JobRecord,
        mut plan: Vec<PlannedStep>,
        from: Option<&str>,
        is_other_input: bool,
    ) -> Outcome {
        let Repetition { request, digest, of: job, spec, seed, reruns_before, .. } = again;
        let run = ended.run().expect("the caller looked");
        let unknown =
            || DefinitionRefusal::StepIsUnknown { steps: plan.iter().map(|step| step.name.clone()).collect() };
        let from = from.map(|from| plan.iter().position(|step| step.name == from).ok_or_else(unknown)).transpose()?;
        let listed: Option<RunRecord> =
            spec.origin.as_ref().and_then(|origin| self.read(&tables::run(request.team, &origin.definition, job)));
        if let Some(by) = listed.and_then(|listed| listed.retried_by) {
            return Err(DefinitionRefusal::RunWasRetried { by }.into());
        }
        // A run that has succeeded is repeated as a whole, like any other job.
        let progress = run.retried(&plan, from, ended.has_succeeded() && from.is_none())?;
        if is_other_input {
            let mut steps = plan.iter().zip(&progress.steps);
            let kept = steps.find(|(planned, step)| planned.takes_input_of_run() && self.keeps_work(step));
            check_none_is_kept(kept.map(|(planned, _)| planned.name.clone()))?;
        }
        // Only steps that are reused or continued keep their data.
        for (planned, _) in plan.iter_mut().zip(&progress.steps).filter(|(_, step)| step.job.is_none()) {
            planned.output = None;
        }
        // A step that is repeated must not be answered with its own earlier result.
        for (planned, _) in plan.iter_mut().zip(&run.steps).filter(|(_, former)| former.job.is_some()) {
            self.bypass_cache(&mut planned.spec);
        }
        let new = NewRun { submitter: request.principal, spec, plan, progress, retry_of: Some(job) };
        let reply = self.accept_run(request, digest, new, seed)?;
        if let Some(mut record) = reruns_before.and_then(|_| self.live_job(request.id)) {
            record.flow_mut().reruns_before = reruns_before;
            self.save_job(record);
        }
        Ok(reply)
    }

    /// Whether a step of a retried run has succeeded, or continues a job or an array of which a part has.
    fn keeps_work(&self, step: &StepProgress) -> bool {
        let read = |key: &[u8]| self.read_bytes(key);
        let has_kept_part = |job: JobId| match job.is_array() {
            true => self.stored_array(job).is_some_and(|array| array.progress.counts.succeeded > 0),
            false => {
                self.ended_job(job).and_then(|job| RecordedSteps::of(&read, &job)?.first_kept_effect(None)).is_some()
            }
        };
        step.state == RunStepState::Succeeded || step.job.is_some_and(has_kept_part)
    }

    /// A new job takes over the steps that the ended one has requested. A new array has the tasks that did not succeed.
    pub(super) fn repeat(&mut self, again: Repetition<'_>, placement: AssignTiming) -> Outcome {
        if again.of.is_array() {
            return self.retry_array(again);
        }
        let Repetition { request, digest, of, spec, seed, from_step, reruns_before } = again;
        let list = if of.is_plain() { self.list_to_take_over(of)? } else { None };
        if from_step.is_some() && list.is_none() {
            return Err(DefinitionRefusal::StepIsUnknown { steps: Vec::new() }.into());
        }
        let former = (of.is_plain() && !self.replays_before(EFFECTS_UNDONE)).then(|| self.ended_job(of)).flatten();
        let undo = former.as_ref().map_or(Ok(None), |former| self.undo_to_retry(former))?;
        // R62, R63: a retry knows the steps that it does not take over, and whether it is to make up for a failed undo.
        let earlier_steps =
            former.as_ref().and_then(|it| if list.is_some() { it.earlier_steps() } else { it.steps_left_behind() });
        let flow = Flow {
            retried_undo: undo.clone().map(Box::new),
            earlier_steps,
            // R102
            reader: self.ended_job(of).and_then(|ended| ended.flow()?.reader),
            reruns_before,
            ..Flow::default()
        };
        let flow = Some(flow).filter(|flow| *flow != Flow::default()).map(Box::new);
        let extras = Some(JobExtras { list, flow, ..JobExtras::default() });
        let extras = extras.filter(|extras| *extras != JobExtras::default()).map(Box::new);
        // Its first attempt may start in this command.
        let fence = self.next_fence();
        let new = NewJob { retry_of: Some(of), extras, ..NewJob::new(request, digest, spec, seed) };
        let reply = self.accept(new, placement)?;
        if let Some(list) = list {
            self.take_over(list, request.id, from_step.map(|from| Reopening { from, fence }));
        }
        if let Some(former) = former {
            self.unlist_undo(&former);
        }
        if let Some(undo) = undo {
            self.note_undo_retry(&undo, request.id);
        }
        Ok(reply)
    }

    fn next_fence(&mut self) -> Fence {
        Fence::new(self.meta().generation, self.meta().fence_sequence + 1)
    }
}

/// R152: one job never has effects of two inputs.
fn check_none_is_kept(kept: Option<String>) -> Result<(), Refusal> {
    let Some(step) = kept else { return Ok(()) };
    let why = format!(
        "the step {step} has run with the old input, and the retry would keep that; run it again with --from '{step}', \
         or submit a new job"
    );
    Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why)))
}
