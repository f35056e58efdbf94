//! Decides what happens to a step that is requested again (R33, R36, R62, R63, R147, R149). Reads and writes no records.

use quorla_api::{CONTINUE, USE_RECORDED};

use super::{StepList, StepRecord, effect::Effect};
use crate::{
    command::{RequestStep, StepKind},
    defect::Defect,
    ids::{Fence, JobId},
    record::{JobRecord, JobState},
    spec::Restart,
};

/// A step that was requested before, with its jobs.
#[derive(Clone, Debug)]
pub struct KnownStep {
    /// Its number in its list.
    pub number: u32,
    /// Its entry there.
    pub step: StepRecord,
    /// Its job.
    pub job: JobRecord,
    /// The job of its undo.
    pub undo: Option<JobRecord>,
}

/// What the other steps of its list say about a step, from version 5 on.
pub(crate) struct Sequel {
    /// Whether it has failed, and the program has then started another effect.
    pub(crate) is_acted_on: bool,
    /// Whether it has failed, and a further try of the same call has not.
    pub(crate) has_later_try: bool,
    /// What a person has answered to a change of it.
    pub(crate) answer: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepVerdict {
    /// Its existing job is reused.
    Stands,
    /// A new job continues its work, with the steps that it has requested.
    RunsAgain,
    /// Its work is void, so a new job starts from nothing.
    RunsAfresh,
    /// It is a clean-up step for something else. It stays, and the request adds another one.
    StaysBeside,
    /// This job must end before anything is decided.
    WaitsFor(JobId),
    /// It is live, and must be stopped before it is replaced.
    StopsFirst,
    /// It must be undone before it is replaced.
    IsUndoneFirst,
    /// The program has changed what the step does.
    Differs,
}

impl KnownStep {
    /// Whether the same request again would return this job and change nothing, so that a program needn't send it.
    #[must_use]
    pub fn is_settled(&self, requester: &JobRecord, list: &StepList) -> bool {
        // A held step that needs the files of one node follows its requester when it is requested again.
        let stays = |job: &JobRecord| job.is_held_for_end() && job.demand.node.is_none();
        let is_ready = (self.job.state.is_ended() || stays(&self.job)) && !self.job.is_announced();
        let is_kept = self.is_marked_as_kept() && !self.is_released(requester);
        let runs_again = (self.is_due_again(requester) && !is_kept) || self.asks_again(requester) || self.is_void(list);
        is_ready && !runs_again && self.undo.as_ref().is_none_or(stays)
    }

    /// Whether it counts as not having happened: it was undone, or a person has asked to repeat it.
    #[must_use]
    pub fn is_void(&self, list: &StepList) -> bool {
        self.is_undone() || list.is_void(self.number, &self.step)
    }

    /// What version 4 makes of a verdict.
    pub(crate) fn with_effects(&self, verdict: StepVerdict, requester: &JobRecord, asked: &RequestStep) -> StepVerdict {
        let asks_again = self.asks_again(requester) && !matches!(verdict, StepVerdict::WaitsFor(_));
        let verdict = if asks_again { StepVerdict::RunsAgain } else { verdict };
        let is_replaced = matches!(verdict, StepVerdict::RunsAgain | StepVerdict::RunsAfresh);
        // R62: the undo of the new job covers an interrupted one with the same input.
        let needs_undo = match self.job.effect() {
            Effect::Taken => !self.job.has_succeeded() && !self.is_undone(),
            Effect::Unknown => self.step.input != asked.input && !self.is_undone(),
            Effect::None => false,
        };
        if is_replaced && needs_undo && self.has_held_undo() { StepVerdict::IsUndoneFirst } else { verdict }
    }

    pub(crate) fn verdict(
        &self,
        requester: &JobRecord,
        list: &StepList,
        asked: &RequestStep,
        sequel: Option<&Sequel>,
        defect: Defect,
    ) -> StepVerdict {
        if let Some(undo) = self.undo.as_ref().filter(|undo| !undo.state.is_ended() && !undo.is_held_for_end()) {
            return StepVerdict::WaitsFor(undo.id);
        }
        // R62
        if self.is_undone() && !defect.is(Defect::UndoneStepStands) {
            return StepVerdict::RunsAfresh;
        }
        if list.is_void(self.number, &self.step) && !defect.is(Defect::VoidStepStands) {
            return StepVerdict::RunsAfresh;
        }
        let is_kept = match sequel {
            Some(sequel) => sequel.has_later_try || (sequel.is_acted_on && !self.is_released(requester)),
            None => self.keeps_failure(list, asked),
        };
        if self.is_due_again(requester) && (!is_kept || defect.is(Defect::KeptFailureRunsAgain)) {
            // Each end of a job has a clean-up of its own.
            let has_cleaned = self.job.clean_up().is_some() && self.job.has_succeeded();
            return if has_cleaned { StepVerdict::RunsAfresh } else { StepVerdict::RunsAgain };
        }
        let terms = asked.terms.as_deref();
        let marks = self.step.marks.as_ref().filter(|_| terms.is_some());
        let has_input = self.step.input == asked.input;
        // R150: the terms of a request to a model are what may change in it.
        let has_terms = self.job.demand.is_model_request()
            || marks.zip(terms).is_none_or(|(marks, terms)| marks.terms == terms.digest);
        let has_key = terms.is_none() || self.job.key().map(|key| &key.name) == asked.spec.key_or_workspace();
        let answer = sequel.and_then(|sequel| sequel.answer.as_deref());
        if (has_input && has_terms && has_key) || answer == Some(USE_RECORDED) {
            return StepVerdict::Stands;
        }
        let last = marks.map_or(Fence(0), |marks| marks.fence);
        if answer == Some(CONTINUE) && last != asked.requester.fence {
            let verdict = self.replacement(true, false);
            return if verdict == StepVerdict::RunsAgain { StepVerdict::RunsAfresh } else { verdict };
        }
        let is_retry = self.step.requester != requester.id && (has_key || !has_input);
        let is_reopened = terms.is_some() && has_key && list.reopens(self.number, last);
        // No program has used an announced step. It stays beside the new one, so that a person hears of it.
        let is_unused = self.job.is_announced() && self.job.is_held_for_end();
        let is_reopened = is_reopened || is_unused || defect.is(Defect::AnyStepMayDiffer);
        let is_final = sequel.is_some() && self.is_final(asked) && !defect.is(Defect::ChangedStepRunsAgain);
        if last == asked.requester.fence || !(is_retry || is_reopened) || is_final {
            return StepVerdict::Differs;
        }
        self.replacement(is_retry, is_reopened)
    }

    /// Whether it has ended without success. A clean-up step has no result that a program could act on.
    pub(crate) fn has_failed(&self) -> bool {
        self.job.state.is_ended() && !self.job.has_succeeded() && self.job.clean_up().is_none()
    }

    /// The same, unless it was cancelled, as all steps are that still run when their job ends.
    pub(super) fn has_failed_itself(&self) -> bool {
        self.has_failed() && !matches!(self.job.state, JobState::Cancelled { .. })
    }

    /// R149: whether it has failed, and its entry says that the program has acted on that.
    pub(super) fn is_marked_as_kept(&self) -> bool {
        let kept = self.step.marks.as_ref().and_then(|marks| marks.kept_failure);
        self.has_failed() && kept.is_some_and(|job| job == self.job.id || self.has_failed_itself())
    }

    /// R149: whether a person has asked for its failure to run again.
    fn is_released(&self, requester: &JobRecord) -> bool {
        let last = self.step.marks.as_ref().map_or(Fence(0), |marks| marks.fence);
        requester.reruns_before().is_some_and(|fence| last < fence)
    }

    /// R147: whether only the answer to a stop can replace it. A step that has not started needs none, and one with
    /// `restart = never` has a question of its own.
    fn is_final(&self, asked: &RequestStep) -> bool {
        let Some(terms) = &asked.terms else { return false };
        let has_run = self.job.attempts_made > 0 || self.job.has_succeeded() || self.has_failed_itself();
        let can_ask = terms.kind == StepKind::Job && asked.question.is_none() && !self.has_held_undo();
        let asks_itself = can_ask && self.job.must_not_run_twice();
        has_run && !asks_itself
    }

    pub(crate) fn is_undone(&self) -> bool {
        self.undo.as_ref().is_some_and(JobRecord::has_succeeded)
            || self.step.marks.as_ref().is_some_and(|marks| marks.is_undone)
    }

    pub(crate) fn has_held_undo(&self) -> bool {
        self.undo.as_ref().is_some_and(JobRecord::is_held_for_end)
    }

    /// Whether a person must agree before it runs afresh. Version 4 asks in more cases.
    pub(crate) fn must_not_run_twice(&self) -> bool {
        self.has_used_its_only_run() && self.job.clean_up().is_none()
    }

    fn replacement(&self, is_retry: bool, is_reopened: bool) -> StepVerdict {
        let undo = self.undo.as_ref().filter(|_| self.job.has_succeeded());
        match undo {
            _ if self.job.is_held_for_end() => StepVerdict::StaysBeside,
            _ if !self.job.state.is_ended() && self.has_used_its_only_run() => StepVerdict::WaitsFor(self.job.id),
            _ if !self.job.state.is_ended() => StepVerdict::StopsFirst,
            Some(undo) if undo.is_held_for_end() => StepVerdict::IsUndoneFirst,
            // R63: another step has changed its input, and not the person who retried the job.
            _ if is_retry && is_reopened && self.must_not_run_twice() => StepVerdict::RunsAfresh,
            _ if is_retry => StepVerdict::RunsAgain,
            // Its undo has failed, so its effect is still there.
            Some(_) => StepVerdict::Differs,
            None => StepVerdict::RunsAfresh,
        }
    }

    /// R36, R61: whether it ended before the last failure of its requester, as a failure or as a clean-up.
    fn is_due_again(&self, requester: &JobRecord) -> bool {
        let has_failed = !self.job.has_succeeded() && !self.has_used_its_only_run();
        self.has_ended_earlier(requester) && (has_failed || self.job.clean_up().is_some())
    }

    /// Whether the program has acted on its failure, as it was judged before version 5.
    fn keeps_failure(&self, list: &StepList, asked: &RequestStep) -> bool {
        let steps_then = self.job.flow().and_then(|flow| flow.steps_at_failure);
        let has_failed = matches!(self.job.state, JobState::Failed { .. } | JobState::DeadlineExceeded { .. });
        let is_used = has_failed && steps_then.is_some_and(|steps| steps < list.steps);
        is_used && self.job.clean_up().is_none() && asked.terms.as_ref().is_some_and(|terms| terms.keeps_failure)
    }

    /// Whether it has asked for consent before the last failure of its requester, and has got no run.
    fn asks_again(&self, requester: &JobRecord) -> bool {
        let is_open = self.job.needs_consent() && self.job.attempts_made == 0 && !self.job.has_succeeded();
        is_open && self.has_ended_earlier(requester)
    }

    fn has_ended_earlier(&self, requester: &JobRecord) -> bool {
        let failed_attempts = requester.extras.as_ref().map_or(0, |extras| extras.failed_attempts);
        let is_earlier = self.step.requester != requester.id || self.step.failed_attempts != failed_attempts;
        is_earlier && self.job.state.is_ended()
    }

    fn has_used_its_only_run(&self) -> bool {
        self.job.restart() == Restart::Never && (self.job.attempts_made > 0 || self.job.needs_consent())
    }
}
