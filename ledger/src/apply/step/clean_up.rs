//! Clean-up steps and undos: recorded at once, and started one at a time when their job ends (R61, R62).
//!
//! The end of a job touches none of them. `StopSteps` skips some or starts one, as often as the leader proposes it (R29).

use quorla_api::undo_input;

use super::request::step_extras;
use crate::{
    apply::{
        job::{AssignTiming, NewJob},
        transaction::Transaction,
    },
    codec,
    command::Undo,
    defect::Defect,
    ids::JobId,
    ledger::Records,
    limits::{Limit, STEPS_MAX, STEPS_STOPPED_MAX},
    outcome::{Exit, Failure, StartFailure, StopCause, Tails},
    record::{JobExtras, JobRecord, JobState, Stored},
    reply::Refusal,
    run::{RunProgress, StepProgress},
    spec::JobSpec,
    step::{CleanUp, CleanUpStage, Flow, Occasion, STOPS_ALL, StepMarks, StepRecord, effect::Effect},
    tables,
    units::{Bytes, Millis, to_u64},
    version::{CLEAN_UP, EFFECTS_UNDONE, MASKED_RESULTS_REFUSED},
};

/// Why a step failed or was stopped, for its history.
const DEADLOCKED: &str = "the job that has its key waits for the job that it cleans up for";
const RUN_CANCELLED_TWICE: &str = "its run was cancelled a second time";

impl<R: Records> Transaction<'_, R> {
    /// Records the undo of the step with this number, unless it has the same one. Returns the undo's number.
    pub(super) fn arm_undo(
        &mut self,
        requester: &JobRecord,
        step: u32,
        known: Option<u32>,
        undo: Undo,
        seed: u64,
    ) -> Result<u32, Refusal> {
        let Undo { mut spec, digest } = undo;
        let id = requester.step_list();
        let mut list = self.list_of(requester);
        let known = known.map(|number| (number, self.job_of_step(id, number)));
        if let Some((number, job)) = known.as_ref().filter(|(_, job)| job.is_held_for_end())
            && self.step(id, *number).input == digest
        {
            self.follow_requester(job.id, spec.demand.node);
            return Ok(*number);
        }
        // One that is still held keeps its place in the list. It will be skipped, because its step names another.
        let former = known.filter(|(_, job)| job.state.is_ended());
        let number = former.as_ref().map_or(list.steps, |(number, _)| *number);
        if number >= STEPS_MAX {
            return Err(Refusal::StepsAreExhausted);
        }
        self.check_key_above(requester, &spec)?;
        let fence = requester.place().fence;
        self.inherit_labels(requester, fence, &mut spec);
        let clean_up = Some(CleanUp { occasion: Occasion::Undo { step }, stage: CleanUpStage::Held });
        let flow = Some(Box::new(Flow { clean_up, ..Flow::default() }));
        let extras =
            Some(Box::new(JobExtras { flow, trace: self.lineage_below(requester), ..step_extras(requester, number) }));
        let own = self.own_request(requester.principal, requester.team(), seed, JobId::from_parts);
        let name = spec.name.clone();
        self.accept(
            NewJob { extras, ..NewJob::new(&own.request, own.digest, spec, own.seed) },
            AssignTiming::ByPlanner,
        )?;
        list.steps = list.steps.max(number + 1);
        if let Some((_, former)) = former {
            self.replace_step(&mut list, former, None);
        }
        self.put(tables::step_list(id), list);
        let marks = Some(StepMarks { fence, is_clean_up: true, ..StepMarks::default() });
        let job = own.request.id;
        let requester = requester.id;
        let record = StepRecord { name, count: 0, input: digest, job, requester, failed_attempts: 0, marks };
        self.put(tables::step(id, number), record);
        Ok(number)
    }

    /// Skips clean-up steps of a closing job, the last first, until it finds one that applies to this end, and starts
    /// that. Returns how many it changed.
    pub(super) fn advance_clean_up(&mut self, requester: JobId) -> usize {
        let Some(JobState::Closing { end }) = self.live_job(requester).map(|record| record.state) else {
            unreachable!("R5: only a closing job has a clean-up step to start");
        };
        let mut held: Vec<JobId> = self.hot().steps.held(requester).rev().take(STEPS_STOPPED_MAX).collect();
        if self.hot().defect.is(Defect::CleanUpInOrder) {
            held.reverse();
        }
        let mut changed = 0;
        for job in held {
            let mut record = self.live_job(job).expect("R5: a held step is live");
            // R62: the next command finds that its effect is unknown.
            if self.interrupt_announced(&record) {
                changed += 1;
                break;
            }
            let occasion = record.clean_up().expect("R5: a held step is one").occasion;
            let undone = self.step_to_undo(&record, &end);
            let is_due = match (occasion, &*end) {
                (_, JobState::Cancelled { .. }) if self.hot().defect.is(Defect::CancelSkipsCleanUp) => false,
                (Occasion::End, _) => true,
                (Occasion::Failure, end) => matches!(end, JobState::Failed { .. } | JobState::DeadlineExceeded { .. }),
                (Occasion::Undo { .. }, _) => undone.is_some(),
                (Occasion::Announced, _) => false,
            };
            // R8: a start can touch many records too, so the next command makes it.
            if is_due && changed > STEPS_STOPPED_MAX / 2 {
                break;
            }
            changed += 1;
            if is_due {
                self.release(record, undone.as_ref());
                self.fail_if_deadlocked(requester, job);
                break;
            }
            record.flow_mut().clean_up = Some(CleanUp { occasion, stage: CleanUpStage::Skipped });
            record.state = JobState::Cancelled { at: self.now() };
            self.save_job(record);
        }
        self.wake(requester);
        changed
    }

    /// R48: no program waits for a clean-up step, so nothing else would find that it can never get its key.
    fn fail_if_deadlocked(&mut self, requester: JobId, step: JobId) {
        let deadlocked = self.hot().find_deadlock(requester, &[step], true, |job| self.holder_later(job));
        if let Some(record) = deadlocked.and_then(|step| self.live_job(step)) {
            self.fail_unstarted(record, DEADLOCKED);
        }
    }

    fn fail_unstarted(&mut self, record: JobRecord, why: &str) {
        let exit = Exit::NotStarted { cause: StartFailure::Limit, message: why.to_owned() };
        let state = JobState::Failed { at: self.now(), failure: Failure::Attempt(exit) };
        self.save_job(JobRecord { state, ..record });
    }

    /// Lets a clean-up step start. An undo gets the result of its step first.
    pub(super) fn release(&mut self, mut record: JobRecord, undone: Option<&JobRecord>) {
        let now = self.now();
        let occasion = record.clean_up().expect("only clean-up steps are held").occasion;
        record.flow_mut().clean_up = Some(CleanUp { occasion, stage: CleanUpStage::Released(now) });
        let mut spec = self.spec(record.id);
        if let Some(step) = undone {
            match self.input_of_undo(&record, spec.program.stdin.as_bytes(), step) {
                Ok(input) => self.replace_input(&mut record, &mut spec, input),
                Err(why) => {
                    // A person may retry it, and the function then gets `null` as the result.
                    if record.demand.calls_function() && !self.replays_before(EFFECTS_UNDONE) {
                        let input = undo_input(spec.program.stdin.as_bytes(), b"", true);
                        self.replace_input(&mut record, &mut spec, input);
                    }
                    return self.fail_unstarted(record, why);
                }
            }
        }
        record.state = match spec.not_before_ms.map(Millis) {
            Some(until) if until > now => JobState::Delayed { until },
            _ => JobState::Queued { since: now },
        };
        self.start_or_queue(record, AssignTiming::AtOnce);
    }

    fn replace_input(&mut self, record: &mut JobRecord, spec: &mut JobSpec, input: Vec<u8>) {
        let before = Bytes::of(&codec::encode(&Stored::V1(&*spec)));
        spec.program.stdin = input.into();
        let after = self.put(tables::spec(record.id), &*spec);
        record.kept_bytes.0 = record.kept_bytes.0 + after.0 - before.0;
        let meta = self.meta();
        meta.live_bytes.0 = meta.live_bytes.0 + after.0 - before.0;
    }

    /// What an undo gets, or why it can't run. `input` is what it was recorded with: for a function, the step's input as JSON.
    fn input_of_undo(&self, undo: &JobRecord, input: &[u8], step: &JobRecord) -> Result<Vec<u8>, &'static str> {
        if step.effect() == Effect::Unknown {
            return Err("its step was interrupted, so it is unknown whether that has taken effect");
        }
        if step.saved().is_some_and(|saved| saved.large_result.is_some()) {
            return Err("the result of its step is a file, which an undo can't get");
        }
        if step.has_masked_result() && !self.replays_before(MASKED_RESULTS_REFUSED) {
            return Err("the output of its step has *** in place of a secret");
        }
        let tails = step.result_fence().and_then(|fence| self.read::<Tails>(&tables::tails(step.id, fence)));
        let result = match step.question().and_then(|question| question.answer.as_ref()) {
            Some(answer) if !step.needs_consent() => answer.text.clone().into_bytes(),
            _ => match tails.unwrap_or_default().stdout {
                tail if tail.dropped.0 > 0 => return Err("only the end of the output of its step was kept"),
                tail => tail.bytes,
            },
        };
        if !undo.demand.calls_function() {
            return Ok(result);
        }
        let input = undo_input(input, &result, step.demand.calls_function() || step.is_local());
        let fits = to_u64(input.len()) <= Limit::StdinBytes.max();
        if fits { Ok(input) } else { Err("the input and the result of its step are too large for one input") }
    }

    /// Counts a cancel or a timeout of a job that has live steps. Returns whether that has changed the record.
    pub(crate) fn count_stop(&mut self, record: &mut JobRecord, cause: StopCause) -> bool {
        let is_final = matches!(cause, StopCause::Cancel | StopCause::JobTimeout);
        let counts =
            is_final && self.hot().steps.live(record.id) > 0 && !record.stops_all() && !self.replays_before(CLEAN_UP);
        if counts {
            record.flow_mut().stops += 1;
        }
        counts
    }

    /// R61: the second cancel of a run stops the clean-up of its programs, too. None of them ends in this command.
    pub(crate) fn stop_clean_up_of_run(&mut self, run: &RunProgress) {
        if !run.stops_all || self.replays_before(CLEAN_UP) {
            return;
        }
        for job in run.steps.iter().filter_map(StepProgress::started) {
            if let Some(record) = self.live_job(job).filter(|_| self.hot().steps.live(job) > 0) {
                self.stop_wholly(record, RUN_CANCELLED_TWICE);
            }
        }
    }

    /// Stops a step and all its descendants, clean-up steps included.
    pub(super) fn stop_wholly(&mut self, mut record: JobRecord, reason: &str) {
        record.flow_mut().stops = STOPS_ALL;
        match record.needs_no_steps() {
            true => self.save_job(record),
            false => self.stop_step_for(record, reason),
        }
    }
}
