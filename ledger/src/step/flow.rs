//! What a job's record says about clean-up, local steps, fallbacks and continuations (R61 to R64).
//!
//! It came with version 3 or later. Steps of older commands have none of it, and behave as they did.

use serde::{Deserialize, Serialize};

use super::{CalledOff, FailedUndo};
use crate::{
    files::Saved,
    ids::{Fence, JobId},
    record::{JobRecord, JobState},
    spec::Restart,
    units::Millis,
};

/// A job's settings for clean-up, local steps, fallbacks and continuations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flow {
    /// Set if it is a step that runs when its requester ends.
    pub clean_up: Option<CleanUp>,
    /// Set if it is a step that ran in its requester's process: how long it took. Its output has the fence [`LOCAL`].
    pub local: Option<Millis>,
    /// If it is a step that ended without success: how many steps its list had then.
    pub steps_at_failure: Option<u32>,
    /// If it repeats such a step, or an undone one: the steps that may differ once it has succeeded (R63).
    pub reopens: Option<Reopening>,
    /// Whether it would repeat a step with `restart = never`, and so asks a person first (R63).
    pub needs_consent: bool,
    /// How often it was cancelled or timed out while it had live steps, up to [`STOPS_ALL`].
    pub stops: u8,
    /// Whether it continues when one of the steps that it waits for has ended, and not only when all have.
    pub awaits_any: bool,
    /// The job of which this one is the continuation.
    pub continues: Option<JobId>,
    /// The continuation of this job.
    pub continued_as: Option<JobId>,
    /// The file sets of a result that no attempt names: that of a local step, or an earlier result.
    pub saved: Option<Box<Saved>>,
    /// Set if it may finish its attempt, and is then cancelled (R62).
    #[serde(default)]
    pub called_off: Option<CalledOff>,
    /// Whether it repeats a step that was interrupted, and whose undo it has taken over.
    #[serde(default)]
    pub repeats_unknown: bool,
    /// Set if it is the retry of an undo that has failed.
    #[serde(default)]
    pub retried_undo: Option<Box<FailedUndo>>,
    /// Set if it repeats a program without taking over that one's steps.
    #[serde(default)]
    pub earlier_steps: Option<EarlierSteps>,
    /// Whether it needs consent, and has a copy of the result of the step that it would repeat, under the fence [`LOCAL`].
    #[serde(default)]
    pub has_earlier_result: bool,
    /// If it is a continuation, or the retry of one: the job whose cursors in events it keeps (R102). Since version 4.
    #[serde(default)]
    pub reader: Option<JobId>,
    /// Set if a person wants its kept failures to run again (R149): those that attempts before this fence have requested.
    #[serde(default)]
    pub reruns_before: Option<Fence>,
}

/// The steps of the earlier runs of a program that starts from nothing. They tell which of its steps need consent (R63).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierSteps {
    /// The list of the last run that had steps.
    pub list: Option<JobId>,
    /// Whether there were no others. If not, any step may have run before.
    pub is_complete: bool,
}

/// Replaces an attempt's fence for the output of a local step. No attempt has this fence.
pub const LOCAL: Fence = Fence(0);
/// R61: the second stop of a job stops its clean-up, too.
pub const STOPS_ALL: u8 = 2;

/// A step that runs when its requester ends (R61).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CleanUp {
    /// After which ends it runs.
    pub occasion: Occasion,
    /// Its stage.
    pub stage: CleanUpStage,
}

/// After which ends of its requester a clean-up step runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Occasion {
    /// After all of them.
    End,
    /// After a failure or a timeout.
    Failure,
    /// If the step that it undoes has taken effect, and its job has not succeeded or has called that step off (R62).
    Undo {
        /// The number of that step.
        step: u32,
    },
    /// Never. It is a local step with an undo that is held until its program reports its end (R62). Since version 4.
    Announced,
}

/// The stage of a clean-up step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CleanUpStage {
    /// It has not been allowed to start. While it is live, its state is `Blocked`.
    Held,
    /// It was allowed to start at this time, from which its timeout counts.
    Released(Millis),
    /// Its requester did not end in a way for which it runs.
    Skipped,
}

/// R63: steps that may get another input, because a step before them that had failed or was undone has succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reopening {
    /// The number of the first one.
    pub from: u32,
    /// The attempt that ran the failed step again. Steps that it or a later one has requested are settled.
    pub fence: Fence,
}

impl JobRecord {
    /// See [`Flow`].
    #[must_use]
    pub fn flow(&self) -> Option<&Flow> {
        self.extras.as_ref()?.flow.as_deref()
    }

    pub(crate) fn flow_mut(&mut self) -> &mut Flow {
        self.extras.get_or_insert_default().flow.get_or_insert_default()
    }

    /// The file sets that its last attempt has left, or its work as a local step.
    #[must_use]
    pub fn saved(&self) -> Option<&Saved> {
        self.attempts.last().map_or_else(|| self.flow()?.saved.as_deref(), |attempt| attempt.saved())
    }

    /// Set if it is a step that runs when its requester ends.
    #[must_use]
    pub fn clean_up(&self) -> Option<CleanUp> {
        self.flow()?.clean_up
    }

    /// Whether it is a live clean-up step that may not start yet.
    #[must_use]
    pub fn is_held_for_end(&self) -> bool {
        !self.state.is_ended() && self.clean_up().is_some_and(|clean_up| clean_up.stage == CleanUpStage::Held)
    }

    /// Whether it is a step that ran in its requester's process.
    #[must_use]
    pub fn is_local(&self) -> bool {
        self.flow().is_some_and(|flow| flow.local.is_some())
    }

    /// Whether it is a local step whose code has begun, and whose end was not reported.
    #[must_use]
    pub fn is_announced(&self) -> bool {
        self.clean_up().is_some_and(|clean_up| clean_up.occasion == Occasion::Announced)
    }

    /// Whether it asks a person before it repeats a step with `restart = never`.
    #[must_use]
    pub fn needs_consent(&self) -> bool {
        self.flow().is_some_and(|flow| flow.needs_consent)
    }

    /// The fence under which its result is recorded.
    #[must_use]
    pub fn result_fence(&self) -> Option<Fence> {
        self.attempts.last().map(|attempt| attempt.placed.fence).or(self.has_result_of_its_own().then_some(LOCAL))
    }

    /// Whether it has a result under the fence [`LOCAL`].
    pub(crate) fn has_result_of_its_own(&self) -> bool {
        self.is_local() || self.flow().is_some_and(|flow| flow.has_earlier_result)
    }

    /// Whether it is a step that no job may repeat unless a person agrees. A step that has asked stands for the one before it.
    pub(crate) fn must_not_run_twice(&self) -> bool {
        let has_run = self.restart() == Restart::Never && self.attempts_made > 0;
        (has_run || (self.needs_consent() && self.attempts_made == 0)) && self.clean_up().is_none()
    }

    /// What a job that takes over its steps must know of earlier runs.
    pub(crate) fn earlier_steps(&self) -> Option<EarlierSteps> {
        self.flow()?.earlier_steps
    }

    /// The same for a job that repeats it, and starts from nothing.
    pub(crate) fn steps_left_behind(&self) -> Option<EarlierSteps> {
        let earlier = self.earlier_steps();
        let own = self.extras.as_ref()?.list;
        own.map(|list| EarlierSteps { list: Some(list), is_complete: earlier.is_none() }).or(earlier)
    }

    /// Whether it has ended with success.
    #[must_use]
    pub const fn has_succeeded(&self) -> bool {
        matches!(self.state, JobState::Succeeded { .. })
    }

    /// Whether its clean-up steps are to be stopped, too.
    pub(crate) fn stops_all(&self) -> bool {
        self.flow().is_some_and(|flow| flow.stops >= STOPS_ALL)
    }

    /// See [`Flow::reruns_before`].
    pub(crate) fn reruns_before(&self) -> Option<Fence> {
        self.flow()?.reruns_before
    }

    pub(crate) fn awaits_any(&self) -> bool {
        self.flow().is_some_and(|flow| flow.awaits_any)
    }

    /// When its job timeout begins to count. `None` while it is held for its requester's end.
    pub(crate) fn timed_since(&self) -> Option<Millis> {
        match self.clean_up().map(|clean_up| clean_up.stage) {
            None => Some(self.submitted_at),
            Some(CleanUpStage::Released(at)) => Some(at),
            Some(CleanUpStage::Held | CleanUpStage::Skipped) => None,
        }
    }
}
