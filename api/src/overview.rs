//! Operations that sum up a whole cluster for people: what is stuck, which questions are open, and the last hour.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::JobId;
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::request::ReadLevel;
use crate::view::PauseView;

/// A request about the cluster as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OverviewRequest {
    /// Lists the jobs that can't continue until a person acts, grouped by reason.
    Stuck(ReadLevel),
    /// Lists the questions without an answer.
    Questions(ReadLevel),
    /// Counts the jobs of each minute of the last hour, as the answering node knows them.
    Activity {
        /// Whether each queue is also counted by itself.
        by_queue: bool,
    },
    /// Lists the jobs of a [`StuckGroup`] of paused jobs, of jobs that no node or worker can take, or of failed undos.
    StuckLike {
        /// One of them.
        job: JobId,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
}

/// The reply to the [`OverviewRequest`] with the same name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OverviewReply {
    /// To `Stuck`.
    Stuck(Stuck),
    /// To `Questions`.
    Questions(OpenQuestions),
    /// To `Activity`.
    Activity(Activity),
    /// To `StuckLike`: at most `limits::STUCK_JOBS_LISTED_MAX`, and none if that job is not stuck.
    StuckLike(Vec<JobId>),
}

/// The jobs that can't continue until a person acts. Jobs that wait for their turn, a slot or a limit are not stuck.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Stuck {
    /// One for each reason and queue, the oldest first; at most 50.
    pub groups: Vec<StuckGroup>,
    /// Whether there may be further groups.
    pub more: bool,
    /// The cluster's time of this answer, in milliseconds since 1970.
    pub now_ms: u64,
}

/// Jobs of one queue that are stuck for the same reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StuckGroup {
    /// The kind of reason.
    pub reason: StuckReason,
    /// The reason in a sentence.
    pub why: String,
    /// How many jobs; each task of an array counts as one.
    pub jobs: u64,
    /// One of the oldest of them.
    pub job: Option<JobId>,
    /// The name of that job; for `no_worker` and `does_not_stop`, of the function.
    pub name: Option<String>,
    /// Their queue.
    pub queue: String,
    /// Since when that job has waited, or when it failed, in milliseconds since 1970.
    pub since_ms: u64,
    /// For `queue_is_paused` and `job_is_paused`: who paused the queue or that job.
    pub paused: Option<PauseView>,
    /// For `run_failed`: the step that failed, if the run has steps. For `undo_failed`: the step that was not undone.
    pub step: Option<String>,
    /// Their team. None: `default`.
    #[serde(default)]
    pub team: Option<String>,
    /// For `run_failed` and `runs_are_skipped`: the command line that makes up for the run, if there is one.
    #[serde(default)]
    pub command: Option<String>,
}

/// Why jobs are stuck.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StuckReason {
    /// Their queue is paused.
    QueueIsPaused,
    /// They are paused.
    JobIsPaused,
    /// No node could take them, even if it were idle.
    NoNode,
    /// No worker could take them, even if it were idle.
    NoWorker,
    /// A definition that is not paused has a failed run: its newest one, or that of an earlier due time.
    RunFailed,
    /// A due time or the last event of a definition got no run, because of an outage, a quota, a limit, or a run that has not started.
    RunsAreSkipped,
    /// Jobs with `restart = always` keep ending soon after their start.
    KeepsRestarting,
    /// They run, but thrash: they keep reading the same pages from disk, because their memory limit is too low.
    StallsAtMemoryLimit,
    /// The instances of a service keep failing.
    InstancesKeepFailing,
    /// The undo of a step has failed, or has not run because it is unknown whether the step has taken effect.
    UndoFailed,
    /// Calls were asked to stop, and still run after their grace period.
    DoesNotStop,
    /// The breaker of their queue has tripped.
    BreakerHasTripped,
}

/// The questions without an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenQuestions {
    /// The oldest ones, at most `limits::QUESTIONS_LISTED_MAX`.
    pub oldest: Vec<JobId>,
    /// How many there are.
    pub count: u64,
}

/// The last `limits::ACTIVITY_MINUTES` minutes. The last of them is the current one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Activity {
    /// When the first minute began, in milliseconds since 1970.
    pub from_ms: u64,
    /// Set if jobs before this time are missing, because they are no longer kept, or were too many to count.
    pub complete_since_ms: Option<u64>,
    /// All queues together.
    pub all: Vec<Minute>,
    /// Each queue that had jobs, if that was asked for; at most `limits::QUEUES_LISTED_MAX`.
    pub queues: BTreeMap<String, Vec<Minute>>,
}

/// What happened in a minute. Each task of an array counts as a job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Minute {
    /// Jobs that were accepted.
    pub submitted: u64,
    /// Attempts that were assigned.
    pub started: u64,
    /// Jobs that succeeded.
    pub succeeded: u64,
    /// Jobs that failed, or exceeded their deadline.
    pub failed: u64,
    /// The most jobs that were seen waiting for a node; 0 before the answering node started.
    pub waiting: u64,
}

impl OverviewRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        let (name, attempt) = match self {
            Self::Stuck(_) | Self::StuckLike { .. } => ("list_stuck", "list the jobs that are stuck"),
            Self::Questions(_) => ("list_questions", "list the open questions"),
            Self::Activity { .. } => ("activity", "count the jobs of the last hour"),
        };
        Operation {
            name,
            attempt,
            effect: Effect::Repeatable,
            access: Access::Clients,
            answered: Answered::AtOnce,
            reach: Reach::Team,
        }
    }
}

impl StuckGroup {
    /// What is stuck, in a few words: `nightly`, `102 jobs in reports`, `17 calls of resize`.
    #[must_use]
    pub fn what(&self) -> String {
        match (&self.name, self.jobs, self.reason) {
            (Some(name), 1, _) => name.clone(),
            (Some(function), calls, StuckReason::NoWorker | StuckReason::DoesNotStop) => {
                format!("{calls} calls of {function}")
            }
            (Some(step), undos, StuckReason::UndoFailed) => format!("{undos} undos of {step}"),
            (None, 1, _) => format!("1 job in {}", self.queue),
            (_, jobs, _) => format!("{jobs} jobs in {}", self.queue),
        }
    }
}

impl std::ops::AddAssign for Minute {
    fn add_assign(&mut self, other: Self) {
        self.submitted += other.submitted;
        self.started += other.started;
        self.succeeded += other.succeeded;
        self.failed += other.failed;
        self.waiting += other.waiting;
    }
}
