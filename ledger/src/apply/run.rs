//! Accepts runs of definitions, and takes those with steps to their end.
//!
//! A run waits for its steps as a job waits for those in its `after`, so the end of a step touches at most the run's record.
//! `AdvanceRun` then starts, stops or skips a bounded number of steps (R29).

use quorla_api::ResultTest;

use crate::{
    apply::{
        Outcome,
        definition::DONE,
        job::{AssignTiming, NewJob},
        promise::NewWork,
        request::Digest,
        retry::Repetition,
        transaction::Transaction,
    },
    codec,
    command::Request,
    definition::{DefinitionRefusal, RunRecord},
    ids::{JobId, Principal},
    ledger::Records,
    limits::{RUN_ACTIONS_MAX, RUN_FULL_PAUSE, RUN_FULL_PAUSE_MAX, RUN_RECORDS_ENOUGH, STEP_BYTES_ENOUGH},
    outcome::{StopCause, Tail, Tails},
    record::{JobExtras, JobRecord, Stored},
    reply::Refusal,
    run::{Condition, Flaw, Hindrance, PlannedStep, RunProgress, RunStepState, StepAction, StepFault, StepProgress},
    spec::{JobSpec, When},
    step::{EarlierSteps, Flow},
    tables,
    units::Bytes,
    version::{EFFECTS_UNDONE, MASKED_RESULTS_REFUSED, ORIGIN_DETAILS, RESULTS_CHECKED},
};

/// Why a step was cancelled, for its history.
const RUN_STOPPED: &str = "its run was cancelled, or took too long";

/// A run that is about to be accepted. Without a plan, it is an ordinary job.
pub(super) struct NewRun {
    pub(super) submitter: Principal,
    pub(super) spec: JobSpec,
    pub(super) plan: Vec<PlannedStep>,
    pub(super) progress: RunProgress,
    pub(super) retry_of: Option<JobId>,
}

impl NewRun {
    /// An upper bound of the bytes that it adds to those of live jobs.
    pub(super) fn bytes(&self) -> u64 {
        Bytes::of(&codec::encode(&Stored::V1(&self.spec))).0 + Bytes::of(&codec::encode(&Stored::V1(&self.plan))).0
    }
}

impl<R: Records> Transaction<'_, R> {
    pub(super) fn accept_run(&mut self, request: &Request, digest: Digest, run: NewRun, seed: u64) -> Outcome {
        let NewRun { submitter, mut spec, mut plan, progress, retry_of } = run;
        for step in &mut plan {
            self.pin_files(&mut step.spec);
        }
        self.check_plan_for_team(&plan)?;
        for step in &plan {
            let of_run = NewWork::job(request.team, &spec);
            self.check_promise(NewWork { spec: &step.spec, is_array: step.tasks.is_some(), ..of_run })?;
        }
        let input_sets = self.name_sets_in_input(&mut spec);
        self.check_plan_fits_quota(submitter, &plan)?;
        // A retry continues or reuses the jobs of earlier steps.
        let former = progress.steps.iter().filter_map(|step| step.job);
        let named: Vec<JobId> = plan.iter().flat_map(|step| step.spec.named_jobs()).chain(former).collect();
        let run = (!plan.is_empty()).then(|| Box::new(progress));
        let extras = Some(Box::new(JobExtras { run, ..JobExtras::default() }));
        let new = NewJob { submitter, retry_of, extras, ..NewJob::new(request, digest, spec, seed) };
        let reply = self.accept(new, AssignTiming::ByPlanner)?;
        self.stamp_sets(input_sets);
        if !plan.is_empty() {
            let mut record = self.live_job(request.id).expect("a run ends by a later command");
            self.keep_named_jobs(record.id, record.team(), named.into_iter());
            let bytes = self.put(tables::run_plan(record.id), plan);
            record.kept_bytes.0 += bytes.0;
            self.meta().live_bytes.0 += bytes.0;
            self.save_job(record);
        }
        Ok(reply)
    }

    /// Adds a new job to the history of its definition, if it is a run.
    pub(super) fn list_run(&mut self, record: &JobRecord) {
        let Some(name) = record.definition() else { return };
        self.put(tables::run(record.team(), name, record.id), RunRecord { job: record.id, retried_by: None });
        self.count_run_of_event(record, |runs| runs.saturating_add(1));
        if let Some(job) = record.retry_of {
            self.put(tables::run(record.team(), name, job), RunRecord { job, retried_by: Some(record.id) });
        }
    }

    /// Deletes the records that only runs have, when a job is removed.
    pub(super) fn forget_run(&mut self, record: &JobRecord) {
        self.keep_outcome(record);
        if let Some(name) = record.definition() {
            self.delete(tables::run(record.team(), name, record.id));
        }
        if record.run().is_some() {
            self.delete(tables::run_plan(record.id));
        }
    }

    pub(super) fn plan_of(&self, run: JobId) -> Vec<PlannedStep> {
        self.read(&tables::run_plan(run)).expect("a plan is kept with its run")
    }

    /// Whether this live job, or one of its steps, has had an attempt.
    pub(super) fn is_under_way(&self, record: &JobRecord) -> bool {
        let has_run = |step: &StepProgress| step.has_run || step.started().is_some_and(|job| self.had_attempt(job));
        record.attempts_made > 0 || record.run().is_some_and(|run| run.steps.iter().any(has_run))
    }

    /// Records how steps have ended, and what their results mean for conditions. From then on, retention may remove their jobs.
    /// Returns the plan.
    pub(super) fn note_ended_steps(&mut self, record: &mut JobRecord) -> Vec<PlannedStep> {
        let mut plan = self.plan_of(record.id);
        let mut ended = Vec::new();
        let run = record.run_mut().expect("only runs have a plan");
        for (position, planned) in plan.iter().enumerate() {
            let step = &mut run.steps[position];
            let Some(job) = step.started().filter(|job| !self.hot().is_live(*job)) else { continue };
            step.has_run = self.had_attempt(job);
            step.state = match self.ended_with(job) {
                Some(When::Success) => RunStepState::Succeeded,
                Some(_) => RunStepState::Failed,
                None => RunStepState::Cancelled,
            };
            let has_succeeded = step.state == RunStepState::Succeeded;
            for (later, progress) in plan.iter().zip(&mut run.steps) {
                if let Some(condition) = later.condition.as_ref().filter(|condition| condition.step == planned.name) {
                    let verdict = if has_succeeded { self.test(condition, job) } else { Ok(false) };
                    let source = u32::try_from(position).expect("a plan is short");
                    progress.condition_holds = verdict == Ok(true);
                    progress.fault = verdict.err().map(|flaw| StepFault { source, flaw });
                }
            }
            run.advance_at = Some(self.now());
            ended.push((position, job));
        }
        let mut has_changed = false;
        for (position, job) in ended {
            has_changed |= self.keep_output(&mut plan, position, job);
        }
        if has_changed {
            self.replace_plan(record, &plan);
        }
        plan
    }

    pub(super) fn advance_run(&mut self, id: JobId) -> Outcome {
        let is_due = |record: &JobRecord| record.run().is_some_and(|run| run.advance_at.is_some());
        let mut record = self.live_job(id).filter(is_due).ok_or(DefinitionRefusal::HasChanged)?;
        let plan = self.note_ended_steps(&mut record);
        let run = self.advanced(&record, &plan);
        if let Some(end) = run.end(&plan, self.now()) {
            record.state = end;
        }
        *record.run_mut().expect("checked above") = run;
        self.save_job(record);
        Ok(DONE)
    }

    /// Starts, stops or skips as many steps of a run as one command may, and returns the run's new progress.
    fn advanced(&mut self, record: &JobRecord, plan: &[PlannedStep]) -> RunProgress {
        let mut run = RunProgress { advance_at: None, ..record.run().expect("only runs have a plan").clone() };
        let is_paused = record.paused.is_some() && run.stop.is_none();
        let records_enough = self.records_touched() + RUN_RECORDS_ENOUGH;
        let mut actions = 0;
        for (position, planned) in plan.iter().enumerate() {
            let Some(next) = run.next(position, planned) else { continue };
            let step = &mut run.steps[position];
            match next {
                StepAction::Skip(why) => (step.state, step.skipped) = (RunStepState::Skipped, Some(why)),
                StepAction::Fail => step.state = RunStepState::Failed,
                StepAction::Start if is_paused => {}
                _ if actions == RUN_ACTIONS_MAX
                    || self.records_touched() >= records_enough
                    || self.step_bytes >= STEP_BYTES_ENOUGH =>
                {
                    run.advance_at = Some(self.now());
                }
                StepAction::Start => match self.started(record, plan, position, &run) {
                    Ok(step) => {
                        run.steps[position] = step;
                        actions += 1;
                    }
                    Err(_) => {
                        let pause = self.now().since(record.submitted_at).clamp(RUN_FULL_PAUSE, RUN_FULL_PAUSE_MAX);
                        run.advance_at = Some(self.now().after(pause));
                    }
                },
                StepAction::Stop(job) => {
                    self.stop_step(job);
                    step.is_stopped = true;
                    actions += 1;
                }
            }
        }
        run
    }

    /// Starts a step whose turn has come, and returns its progress. Fails if there is no room for its job.
    fn started(
        &mut self,
        record: &JobRecord,
        plan: &[PlannedStep],
        position: usize,
        run: &RunProgress,
    ) -> Result<StepProgress, Refusal> {
        let step = run.steps[position];
        let filled = match self.filled_step(record, plan, position, run) {
            Ok(filled) => filled,
            Err(Hindrance::Skip(why)) => {
                return Ok(StepProgress { state: RunStepState::Skipped, skipped: Some(why), ..step });
            }
            Err(Hindrance::Fault(fault)) => {
                return Ok(StepProgress { state: RunStepState::Failed, fault: Some(fault), job: None, ..step });
            }
        };
        let has_failed = |other: &usize| filled.awaits(*other) && run.steps[*other].state == RunStepState::Failed;
        let failed = (0..position).filter(has_failed).filter(|_| !self.replays_before(ORIGIN_DETAILS));
        let failed_steps = failed.map(|other| plan[other].name.clone()).collect();
        let earlier = self.steps_before_retry(record, position).filter(|_| filled.when == When::Success);
        let job = self.start_step(record, filled, failed_steps, step.job, earlier)?;
        Ok(StepProgress { state: RunStepState::Started, job: Some(job), ..step })
    }

    /// R63: what the program at this position has requested in the run that this one repeats.
    fn steps_before_retry(&self, run: &JobRecord, position: usize) -> Option<EarlierSteps> {
        let before = self.ended_job(run.retry_of.filter(|_| !self.replays_before(EFFECTS_UNDONE))?)?;
        let steps = &before.run()?.steps;
        // R170: on another version, the step may have had another position.
        let position = if before.origin().map(|origin| origin.version) == run.origin().map(|origin| origin.version) {
            position
        } else {
            let name = self.plan_of(run.id).swap_remove(position).name;
            self.plan_of(before.id).iter().position(|step| step.name == name)?
        };
        let job = steps.get(position)?.job.filter(|job| job.is_plain())?;
        self.ended_job(job).map_or_else(|| Some(EarlierSteps::default()), |record| record.steps_left_behind())
    }

    /// Accepts the job or array of a step, if there is room. It continues that of an earlier run, if that is still kept.
    fn start_step(
        &mut self,
        run: &JobRecord,
        planned: PlannedStep,
        failed_steps: Vec<String>,
        former: Option<JobId>,
        earlier_steps: Option<EarlierSteps>,
    ) -> Result<JobId, Refusal> {
        let JobSpec { program, mut origin, .. } = self.spec(run.id);
        if let Some(origin) = &mut origin {
            (origin.run, origin.failed_steps) = (Some(run.id), failed_steps);
        }
        let takes_input = planned.takes_input_of_run();
        let mut spec = JobSpec { origin, ..planned.spec };
        let sources = planned.sources.unwrap_or_default();
        if takes_input {
            match program.options.large_input {
                Some(digest) => spec.set_large_input(digest),
                None => spec.set_input(program.stdin.into_bytes()),
            }
            if !program.options.input_sets.is_empty() {
                spec.need_files();
            }
            self.convert_form(&mut spec);
        }
        let input_bytes = spec.program.stdin.len();
        let kind = if planned.tasks.is_some() { JobId::array_from_parts } else { JobId::from_parts };
        let own = self.own_request(run.principal, run.team(), run.seed, kind).traced(self.lineage_below(run));
        let repeated = former.map(|of| {
            let again = Repetition {
                request: &own.request,
                digest: own.digest,
                of,
                spec: spec.clone(),
                seed: own.seed,
                from_step: None,
                reruns_before: run.reruns_before(),
            };
            self.repeat(again, AssignTiming::ByPlanner)
        });
        let accepted = match (repeated, planned.tasks) {
            (Some(outcome), _) if outcome != Err(Refusal::JobIsUnknown) => outcome,
            (_, Some(tasks)) => self.accept_tasks(&own, spec, tasks, &sources.items),
            (_, None) => {
                let flow = earlier_steps.map(|_| Box::new(Flow { earlier_steps, ..Flow::default() }));
                let extras = flow.is_some().then(|| Box::new(JobExtras { flow, ..JobExtras::default() }));
                let new = NewJob { extras, ..NewJob::new(&own.request, own.digest, spec, own.seed) };
                self.accept(new, AssignTiming::ByPlanner)
            }
        };
        accepted?;
        self.step_bytes += input_bytes;
        Ok(own.request.id)
    }

    fn stop_step(&mut self, job: JobId) {
        let reason = Some(RUN_STOPPED.to_owned());
        match self.live_job(job) {
            Some(record) => self.stop_job(JobRecord { cancel_reason: reason, ..record }, StopCause::Cancel),
            None => self.cancel_array(job, reason).expect("the ends of steps were noted before"),
        }
    }

    fn had_attempt(&self, job: JobId) -> bool {
        match job.is_array() {
            true => self.stored_array(job).is_some_and(|array| array.progress.next > array.record.first),
            false => self.live_job(job).or_else(|| self.ended_job(job)).is_some_and(|record| record.attempts_made > 0),
        }
    }

    /// Whether a condition is true of the result of a job that has succeeded.
    fn test(&self, condition: &Condition, job: JobId) -> Result<bool, Flaw> {
        let record = self.ended_job(job);
        let result = record.as_ref().map(|record| self.result_of(record)).unwrap_or_default();
        let saved = record.as_ref().and_then(|record| record.attempts.last()?.saved());
        let holds = condition.holds(&result.bytes);
        let is_cut = result.dropped.0 > 0 || saved.is_some_and(|saved| saved.large_result.is_some());
        let is_masked = record.as_ref().is_some_and(JobRecord::has_masked_result);
        match (&condition.field, &condition.test) {
            _ if self.replays_before(RESULTS_CHECKED) => Ok(holds),
            _ if is_masked && !self.replays_before(MASKED_RESULTS_REFUSED) => Err(Flaw::IsMasked),
            // If the tail of a result contains the text, so does the whole result.
            (None, ResultTest::Contains(_)) if holds => Ok(true),
            _ if is_cut => Err(Flaw::IsCut),
            _ if !condition.can_read(&result.bytes) => Err(Flaw::IsNoJson),
            _ => Ok(condition.holds_as_written(&result.bytes)),
        }
    }

    /// The recorded standard output of the last attempt of an ended job.
    pub(super) fn result_of(&self, record: &JobRecord) -> Tail {
        let fence = record.attempts.last().map(|attempt| attempt.placed.fence);
        fence.and_then(|fence| self.read::<Tails>(&tables::tails(record.id, fence))).unwrap_or_default().stdout
    }
}
