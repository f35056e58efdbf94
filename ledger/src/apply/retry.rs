//! Repeats an ended job, task, array or run as a new one, because ended jobs never change (I6).

mod conditions;
mod latest;

use quorla_api::RetryOptions;

use crate::{
    apply::{
        Outcome,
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
    record::{JobExtras, JobRecord, JobState},
    reply::Refusal,
    spec::{JobSpec, check::SpecFault},
    step::{Flow, Reopening},
    tables,
    version::EFFECTS_UNDONE,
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
        check_kind(if job.is_array() { request.id.is_array() } else { request.id.is_plain() })?;
        if let DedupResult::Repeated(reply) = self.admit(&request, &digest)? {
            return Ok(reply);
        }
        if self.hot().is_live(job) {
            return Err(Refusal::JobIsLive);
        }
        let mut ended = job.is_plain().then(|| self.ended_job(job)).flatten();
        ended.iter().try_for_each(JobRecord::check_unmanaged)?;
        if ended.as_ref().is_some_and(|record| record.question().is_some() && record.attempts_made == 0) {
            return Err(Refusal::QuestionIsNotRetried);
        }
        if ended.as_ref().is_some_and(JobRecord::is_local) {
            let why = "this step ran in the process of the job that requested it; retry that job";
            return Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why.to_owned())));
        }
        let mut spec = match job.of_task() {
            Some((array, index)) => self.spec_of_task(array, index)?,
            // A specification is kept exactly as long as its job, which is not live.
            None => self.read(&tables::spec(job)).ok_or(Refusal::JobIsUnknown)?,
        };
        spec.not_before_ms = None;
        spec.after = if options.ignore_after { Vec::new() } else { self.conditions_of_retry(job, &spec)? };
        let latest = options.latest.then(|| self.move_to_latest(&request, ended.as_mut(), &mut spec, from.as_deref()));
        let latest = latest.transpose()?;
        let has_new_input = input.is_some() || options.latest;
        if let Some(input) = input {
            spec.set_input(input);
        }
        let run = ended.as_ref().and_then(|record| record.run());
        let mut plan = latest.unwrap_or_else(|| run.map_or_default(|_| self.plan_of(job)));
        let unknown =
            || DefinitionRefusal::StepIsUnknown { steps: plan.iter().map(|step| step.name.clone()).collect() };
        let from = from.filter(|_| from_step.is_none() || run.is_some());
        let from = from.map(|from| plan.iter().position(|step| step.name == from).ok_or_else(unknown)).transpose()?;
        let Some(run) = run else {
            let sets = if has_new_input { self.name_sets_in_input(&mut spec) } else { Vec::new() };
            let again = Repetition { request: &request, digest, of: job, spec, seed, from_step };
            return self.repeat(again, AssignTiming::AtOnce).inspect(|_| self.stamp_sets(sets));
        };
        let listed: Option<RunRecord> =
            spec.origin.as_ref().and_then(|origin| self.read(&tables::run(request.team, &origin.definition, job)));
        if let Some(by) = listed.and_then(|listed| listed.retried_by) {
            return Err(DefinitionRefusal::RunWasRetried { by }.into());
        }
        // A run that has succeeded is repeated as a whole, like any other job.
        let is_whole = ended.as_ref().is_some_and(|record| matches!(record.state, JobState::Succeeded { .. }));
        let progress = run.retried(&plan, from, is_whole && from.is_none())?;
        // Only steps that are reused or continued keep their data.
        for (planned, _) in plan.iter_mut().zip(&progress.steps).filter(|(_, step)| step.job.is_none()) {
            planned.output = None;
        }
        // A step that is repeated must not be answered with its own earlier result.
        for (planned, _) in plan.iter_mut().zip(&run.steps).filter(|(_, former)| former.job.is_some()) {
            self.bypass_cache(&mut planned.spec);
        }
        let new = NewRun { submitter: request.principal, spec, plan, progress, retry_of: Some(job) };
        self.accept_run(&request, digest, new, seed)
    }

    /// A new job takes over the steps that the ended one has requested. A new array has the tasks that did not succeed.
    pub(super) fn repeat(&mut self, again: Repetition<'_>, placement: AssignTiming) -> Outcome {
        if again.of.is_array() {
            return self.retry_array(again);
        }
        let Repetition { request, digest, of, spec, seed, from_step } = again;
        let list = if of.is_plain() { self.list_to_take_over(of)? } else { None };
        if from_step.is_some() && list.is_none() {
            return Err(DefinitionRefusal::StepIsUnknown { steps: Vec::new() }.into());
        }
        let former = (of.is_plain() && !self.replays_before(EFFECTS_UNDONE)).then(|| self.ended_job(of)).flatten();
        let mut flow = former.as_ref().and_then(|former| self.flow_of_retry(former, list.is_some()));
        // R102
        if let Some(reader) = self.ended_job(of).and_then(|ended| ended.flow()?.reader) {
            flow.get_or_insert_default().reader = Some(reader);
        }
        let extras = Some(JobExtras { list, flow, ..JobExtras::default() });
        let extras = extras.filter(|extras| *extras != JobExtras::default()).map(Box::new);
        // Its first attempt may start in this command.
        let fence = Fence::new(self.meta().generation, self.meta().fence_sequence + 1);
        let new = NewJob { retry_of: Some(of), extras, ..NewJob::new(request, digest, spec, seed) };
        let reply = self.accept(new, placement)?;
        if let Some(list) = list {
            self.take_over(list, request.id, from_step.map(|from| Reopening { from, fence }));
        }
        if let Some(former) = former {
            self.unlist_undo(&former);
        }
        Ok(reply)
    }

    /// R62, R63: a retry knows the steps that it does not take over, and whether it is to make up for a failed undo.
    fn flow_of_retry(&self, former: &JobRecord, takes_over: bool) -> Option<Box<Flow>> {
        let earlier_steps = if takes_over { former.earlier_steps() } else { former.steps_left_behind() };
        let retried_undo = self.read(&tables::failed_undo(former.id)).map(Box::new);
        Some(Flow { retried_undo, earlier_steps, ..Flow::default() })
            .filter(|flow| *flow != Flow::default())
            .map(Box::new)
    }
}
