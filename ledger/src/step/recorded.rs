//! Compares an attempt with the steps that earlier ones have recorded: which it has passed over (R148), which failures the program
//! has acted on (R149), and what a person has answered to a stop (R147). It only reads, in a transaction or in a view.

use quorla_api::{
    CHECK_AGAIN, CONTINUE, NextEffect, STOP_PREFIX, is_stop, limits::STEPS_LEFT_OUT_SHOWN, split_fingerprint,
};

use super::{KnownStep, StepList, StepRecord, number_key};
use crate::{
    cost::{Read, record},
    ids::{Fence, JobId},
    question::Question,
    record::{JobRecord, JobState},
    tables,
    units::Millis,
};

/// Later steps of the same name that are searched for another try of a failed one.
const TRIES_READ_MAX: u32 = 64;
/// A replay may take this much longer to reach a step than the attempt that has recorded it.
const LATE_BY: Millis = Millis(5_000);
/// In addition it may take twice as long, up to this much more. This is also the time of an attempt that is no longer known.
const SLOWER_BY_MAX: Millis = Millis(60_000);

/// The steps of one job.
pub struct RecordedSteps<'r> {
    read: Read<'r>,
    id: JobId,
    list: StepList,
}

/// Recorded effects that an attempt has not requested, although it is about to start a new one.
#[derive(Clone, Debug)]
pub struct PassedOver {
    /// The first of them, as people name them.
    pub steps: Vec<String>,
    /// The question about them.
    pub stop: Stop,
    /// Until then, another task of the program may still be on its way to the first one.
    pub expected_by: Millis,
}

/// The question that a stop asks. It is a step, with a new count after each answer that has decided nothing.
#[derive(Clone, Debug)]
pub struct Stop {
    /// The name of that step.
    pub name: String,
    /// The count that the next such step gets.
    pub count: u32,
    /// The last one that was asked.
    last: Option<KnownStep>,
}

impl<'r> RecordedSteps<'r> {
    /// `None` if the job has none.
    #[must_use]
    pub fn of(read: Read<'r>, job: &JobRecord) -> Option<Self> {
        let id = job.extras.as_ref()?.list?;
        Some(Self { read, id, list: record(read, &tables::step_list(id))? })
    }

    /// The step with this name and count.
    #[must_use]
    pub fn find(&self, name: &str, count: u32) -> Option<KnownStep> {
        self.known(record(self.read, &number_key(self.id, name, count))?)
    }

    /// R147: the stop for a request that differs from the step with this job.
    #[must_use]
    pub fn stop_for_change(&self, step: JobId) -> Stop {
        self.stop(format!("{STOP_PREFIX}changed step {}", step.short()))
    }

    /// R148: what the running attempt of the job has passed over. `None` if it may start the effect.
    #[must_use]
    pub fn passed_over(&self, requester: &JobRecord, next: &NextEffect) -> Option<PassedOver> {
        let attempt = requester.state.placed()?;
        if self.list.is_all_used(attempt.fence) {
            return None;
        }
        let steps: Vec<StepRecord> = (0..self.list.steps).map_while(|number| self.step(number)).collect();
        let mut passed = self.unrequested(&steps, attempt.fence, next);
        if !passed.is_empty() {
            let open_from = self.depend_on_reruns_from();
            passed.retain(|known| known.number < open_from);
        }
        while let Some(first) = passed.first() {
            let stop = self.stop(format!("{STOP_PREFIX}passed over step {}", first.job.id.short()));
            let Some(asked) = stop.last.as_ref().filter(|_| stop.answer() == Some(CONTINUE)) else {
                let names = passed.iter().map(|known| step_label(&known.step));
                let expected_by = self.expected_by(&first.job, attempt.at);
                return Some(PassedOver { steps: names.take(STEPS_LEFT_OUT_SHOWN).collect(), stop, expected_by });
            };
            // The answer is about the steps that were recorded when the question was asked.
            let decided = asked.number.max(first.number);
            passed.retain(|known| known.number > decided);
        }
        None
    }

    /// R149: the failed steps that the program has acted on, also inside steps that would run again.
    #[must_use]
    pub fn kept_failures(&self) -> Vec<String> {
        let mut kept = Vec::new();
        let failed = self.all().filter(|known| known.has_failed() && !self.is_void(known));
        let may_keep = |known: &KnownStep| {
            known.has_steps()
                || known.step.marks.as_ref().is_some_and(|it| it.keeps_failure || it.kept_failure.is_some())
        };
        for known in failed.filter(may_keep).take(STEPS_LEFT_OUT_SHOWN) {
            let name = step_label(&known.step);
            let is_inferred = known.step.marks.as_ref().is_some_and(|marks| marks.keeps_failure);
            if self.has_later_try(&known) {
                continue;
            }
            if self.is_acted_on(&known, is_inferred) {
                kept.push(name);
            } else if let Some(below) = Self::of(self.read, &known.job) {
                kept.extend(below.kept_failures().into_iter().map(|inner| format!("{name} > {inner}")));
            }
            if kept.len() >= STEPS_LEFT_OUT_SHOWN {
                break;
            }
        }
        kept
    }

    /// R149: whether the program has started another effect after this failure. Its library says so; or, if that is
    /// `is_inferred`, any effect counts that the program has requested before it failed itself.
    pub(crate) fn is_acted_on(&self, known: &KnownStep, is_inferred: bool) -> bool {
        let follows = |later: &KnownStep| {
            let (failed, step) = (&known.step, &later.step);
            let is_same_run = (step.requester, step.failed_attempts) == (failed.requester, failed.failed_attempts);
            is_same_run && later.is_effect() && !later.is_same_call(known)
        };
        let later = || (known.steps_at_failure()..self.list.steps).map_while(|number| self.known(number));
        known.is_marked_as_kept() || (is_inferred && known.has_failed_itself() && later().any(|later| follows(&later)))
    }

    /// R149: whether the program has tried the failed call again, and that try has not failed. Both must not succeed.
    pub(crate) fn has_later_try(&self, known: &KnownStep) -> bool {
        let counts = (1..=TRIES_READ_MAX).map_while(|further| known.step.count.checked_add(further));
        let mut later = counts.map_while(|count| self.find(&known.step.name, count));
        known.has_failed()
            && later.any(|later| {
                let stands = !later.has_failed() && !self.is_void(&later);
                stands && later.is_same_call(known) && later.number >= known.steps_at_failure()
            })
    }

    /// R152: the first effect that a retry keeps, if it runs the steps from this number on afresh.
    pub(crate) fn first_kept_effect(&self, from: Option<u32>) -> Option<String> {
        let mut kept = self.all().take_while(|known| from.is_none_or(|from| known.number < from));
        let first = kept.find(|known| known.is_effect() && known.may_have_acted() && !self.is_void(known))?;
        Some(step_label(&first.step))
    }

    /// The effects that count as passed over, unless a person has decided otherwise.
    fn unrequested(&self, steps: &[StepRecord], fence: Fence, next: &NextEffect) -> Vec<KnownStep> {
        let code = next.fingerprint.as_deref().and_then(|fingerprint| split_fingerprint(fingerprint).1);
        // A request to a model that no library has seen says nothing about the code.
        let knows_code = !next.asks_model || next.fingerprint.is_some();
        let is_left_out = |number: u32, step: &StepRecord| self.list.is_left_out(number, step, fence);
        let mut passed = Vec::new();
        let mut follows_unused_answer = false;
        for (at, (step, number)) in steps.iter().zip(0..).enumerate() {
            if !is_left_out(number, step) && !follows_unused_answer {
                continue;
            }
            let Some(known) = self.known(number).filter(|known| self.counts_as_done(known)) else { continue };
            if known.job.demand.is_model_request() {
                follows_unused_answer |= next.asks_model && is_left_out(number, step);
            } else if !is_left_out(number, step) {
                // The program has got here without that answer, so the request was inside a step that has ended.
                follows_unused_answer = false;
            } else {
                // Other code may add a step before this one. It has skipped this one if it has reached a later one.
                let is_reached = |(later, number): (&StepRecord, u32)| {
                    let is_requested =
                        later.marks.as_ref().is_some_and(|marks| !marks.is_clean_up) && !is_stop(&later.name);
                    is_requested && !is_left_out(number, later) && code_of(later) == code_of(step)
                };
                let is_same_code = knows_code && code_of(step) == code;
                if is_same_code || follows_unused_answer || steps[at..].iter().zip(number..).any(is_reached) {
                    passed.push(known);
                }
            }
        }
        passed
    }

    /// Losers of races and void steps don't count, nor do steps that followed from a failure which has since been repaired.
    fn counts_as_done(&self, known: &KnownStep) -> bool {
        let is_given_up = matches!(known.job.state, JobState::Cancelled { .. }) || known.job.called_off().is_some();
        let is_reopened = known.step.marks.as_ref().is_some_and(|marks| self.list.reopens(known.number, marks.fence));
        known.is_effect() && known.may_have_acted() && !is_given_up && !is_reopened && !self.is_void(known)
    }

    /// The number of the first step that may depend on one which is running again. Its task can't have reached it yet.
    fn depend_on_reruns_from(&self) -> u32 {
        let running = self.all().filter(|known| !known.job.state.is_ended());
        running.filter_map(|known| Some(known.job.flow()?.reopens?.from)).min().unwrap_or(u32::MAX)
    }

    /// When an attempt that began at this time has had enough time to reach a step.
    fn expected_by(&self, step: &JobRecord, began: Millis) -> Millis {
        let attempts = step.step_of().and_then(|of| self.job(of.job)).map(|job| job.attempts).unwrap_or_default();
        let first_began = attempts.iter().map(|attempt| attempt.placed.at).rfind(|at| *at <= step.submitted_at);
        let took = first_began.map_or(SLOWER_BY_MAX, |at| step.submitted_at.since(at));
        began.after(took).after(took.min(SLOWER_BY_MAX)).after(LATE_BY)
    }

    fn stop(&self, name: String) -> Stop {
        let last = (0..=u32::MAX).map_while(|count| self.find(&name, count)).last();
        Stop { count: last.as_ref().map_or(0, |last| last.step.count + 1), name, last }
    }

    fn is_void(&self, known: &KnownStep) -> bool {
        known.is_void(&self.list)
    }

    fn all(&self) -> impl Iterator<Item = KnownStep> {
        (0..self.list.steps).map_while(|number| self.known(number))
    }

    fn known(&self, number: u32) -> Option<KnownStep> {
        let step = self.step(number)?;
        let undo = step.marks.as_ref().and_then(|marks| self.job(self.step(marks.undo?)?.job));
        Some(KnownStep { number, job: self.job(step.job)?, step, undo })
    }

    fn step(&self, number: u32) -> Option<StepRecord> {
        record(self.read, &tables::step(self.id, number))
    }

    fn job(&self, job: JobId) -> Option<JobRecord> {
        record(self.read, &tables::ended(job)).or_else(|| record(self.read, &tables::live(job)))
    }
}

impl Stop {
    /// The job of the question, if that waits for an answer, or has one that decides.
    #[must_use]
    pub fn standing(&self) -> Option<JobId> {
        let is_decided = self.answer().is_some_and(|answer| answer != CHECK_AGAIN);
        self.last.as_ref().filter(|last| is_decided || !last.job.state.is_ended()).map(|last| last.job.id)
    }

    /// The last answer.
    #[must_use]
    pub fn answer(&self) -> Option<&str> {
        Some(self.last.as_ref()?.job.question()?.answer.as_ref()?.text.as_str())
    }
}

impl KnownStep {
    /// Sleeps, clean-up steps and stops are no effects.
    fn is_effect(&self) -> bool {
        let cleans_up = self.job.clean_up().is_some() && !self.job.is_announced();
        !cleans_up && !is_stop(&self.step.name) && !self.job.question().is_some_and(Question::is_sleep)
    }

    /// A step that has failed has had no effect, except through its own steps.
    fn may_have_acted(&self) -> bool {
        !self.has_failed() || self.has_steps()
    }

    fn has_steps(&self) -> bool {
        self.job.extras.as_ref().is_some_and(|extras| extras.list.is_some())
    }

    fn is_same_call(&self, other: &Self) -> bool {
        self.step.name == other.step.name && self.step.input == other.step.input
    }

    /// The number of the first step that was requested after its failure.
    fn steps_at_failure(&self) -> u32 {
        self.job.flow().and_then(|flow| flow.steps_at_failure).unwrap_or(u32::MAX)
    }
}

/// A step as `quorla job info` shows it, and as a retry names it: `pay`, or `pay 2` for the second one of that name.
#[must_use]
pub fn step_label(step: &StepRecord) -> String {
    match step.count {
        0 => step.name.clone(),
        count => format!("{} {}", step.name, u64::from(count) + 1),
    }
}

/// The code that has first requested a step, as far as its library says.
fn code_of(step: &StepRecord) -> Option<&str> {
    split_fingerprint(step.marks.as_ref()?.fingerprint.as_deref()?).1
}
