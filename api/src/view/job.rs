//! A job as its submitter sees it.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::TaskCounts;
use super::queue::PauseView;
use super::terms::JobTerms;
use crate::cost::{BudgetMet, Cost};
use crate::definition::{Origin, RunStepView};
use crate::failure::JobFailure;
use crate::files::Saved;
use crate::ids::JobId;
use crate::job::Function;
use crate::payload::Payload;
use crate::question::QuestionView;
use crate::request::Progress;
use crate::secret::MaskedPart;

/// The state of a job. The last four states are final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum JobState {
    /// Waits for its start time.
    Delayed,
    /// Waits for a node.
    Queued,
    /// An attempt is assigned to a node.
    Running,
    /// Its attempt is being stopped and still holds its node.
    Stopping,
    /// Waits before its next attempt.
    BackingOff,
    /// Its command ended with exit code 0.
    Succeeded,
    /// No attempt succeeded and none is left.
    Failed,
    /// It was cancelled.
    Cancelled,
    /// A timeout of the queue or of the whole job passed.
    DeadlineExceeded,
}

impl JobState {
    /// Every state, in the order of a job's life.
    pub const ALL: [Self; 9] = [
        Self::Delayed,
        Self::Queued,
        Self::Running,
        Self::Stopping,
        Self::BackingOff,
        Self::Succeeded,
        Self::Failed,
        Self::Cancelled,
        Self::DeadlineExceeded,
    ];

    /// Whether the state is final.
    #[must_use]
    pub const fn is_ended(self) -> bool {
        matches!(self, Self::Succeeded | Self::Failed | Self::Cancelled | Self::DeadlineExceeded)
    }

    /// The stable text, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Delayed => "delayed",
            Self::Queued => "queued",
            Self::Running => "running",
            Self::Stopping => "stopping",
            Self::BackingOff => "backing_off",
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Cancelled => "cancelled",
            Self::DeadlineExceeded => "deadline_exceeded",
        }
    }
}

impl fmt::Display for JobState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// Refines the state of a job, which has only nine values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum JobPhase {
    /// It waits for its steps or for an event, and uses no slot. Its state is `queued`.
    Waiting,
    /// It has ended its work, and waits for its last steps to end. Its state is `stopping`.
    Closing,
    /// A question that has no answer yet.
    Asked,
    /// Waits for a time.
    Sleeping,
    /// It waits for other jobs to end before it starts. Its state is `queued`.
    Blocked,
    /// It did not run, because a job in its `after` did not end in the required way. Its state is `cancelled`.
    Skipped,
}

/// The state or outcome of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AttemptOutcome {
    /// Assigned, not ended.
    Running,
    /// Being stopped, not ended.
    Stopping,
    /// Ended with exit code 0.
    Succeeded,
    /// Ended with another exit code.
    Failed,
    /// Ended by a signal that Quorla did not send.
    Signalled,
    /// Its command could not be started; the exit code is 126 or 127 as a shell would say.
    NotStarted,
    /// Stopped because its timeout passed.
    TimedOut,
    /// Stopped because the job was cancelled.
    Cancelled,
    /// Its node's lease lapsed or its node process ended; whether it had an effect is not known.
    Lost,
    /// Its node could not write its output, and ended it.
    OutputFailed,
    /// It needed more memory than `limits.memory_bytes`, and the kernel killed it or a part of it.
    Oom,
    /// Stopped so that the job runs again: the deadline of its node's drain passed, or the job waits for its steps. The job has
    /// lost no attempt.
    Moved,
    /// Its fresh working directory took more room than its node has for it, and the node killed it.
    DirectoryFull,
}

impl AttemptOutcome {
    /// The stable text, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Stopping => "stopping",
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Signalled => "signalled",
            Self::NotStarted => "not_started",
            Self::TimedOut => "timed_out",
            Self::Cancelled => "cancelled",
            Self::Lost => "lost",
            Self::OutputFailed => "output_failed",
            Self::Oom => "oom",
            Self::Moved => "moved",
            Self::DirectoryFull => "directory_full",
        }
    }
}

impl fmt::Display for AttemptOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The resources that an attempt used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Usage {
    /// From the start of its process to the end, milliseconds of the node's clock.
    pub wall_ms: u64,
    /// CPU time in user mode, milliseconds.
    pub cpu_user_ms: u64,
    /// CPU time in the kernel, milliseconds.
    pub cpu_system_ms: u64,
    /// Peak resident memory of its largest process, in bytes. With a memory limit, of all its processes together.
    pub memory_bytes_max: u64,
}

/// One attempt of a job. Times are milliseconds since 1970 of the cluster's clock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AttemptView {
    /// 1 for the first.
    pub number: u32,
    /// The fence, which strictly increases over the attempts of a job (I4).
    pub fence: u64,
    /// The node's name.
    pub node: String,
    /// Its state or outcome.
    pub outcome: AttemptOutcome,
    /// The command's exit code.
    pub exit_code: Option<i32>,
    /// The signal that ended it.
    pub signal: Option<i32>,
    /// Further details about the outcome.
    pub reason: Option<String>,
    /// When it was assigned.
    pub assigned_ms: u64,
    /// When it ended.
    pub ended_ms: Option<u64>,
    /// The resources that it used, if the node could measure them.
    pub usage: Option<Usage>,
    /// For a call of a function: the progress that it last reported.
    pub progress: Option<Progress>,
    /// Whether it continues a call that waited for a step. The output of the attempt before still counts.
    #[serde(default)]
    pub resumes: bool,
    /// The file sets that it has left behind.
    #[serde(default)]
    pub saved: Option<Box<Saved>>,
    /// What it has spent, with the steps that spent while it was the latest attempt.
    #[serde(default)]
    pub cost: Option<Box<Cost>>,
    /// The last budget that had no room for one of its requests.
    #[serde(default)]
    pub budget_met: Option<Box<BudgetMet>>,
    /// With a list of hosts: its traffic, and the connections that were refused. While it runs, only a request for this one job has it.
    #[serde(default)]
    pub network: Option<Box<crate::NetworkUse>>,
}

/// A job in full.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobView {
    /// Its id.
    pub id: JobId,
    /// Its name.
    pub name: String,
    /// The program and its arguments.
    pub command: Vec<String>,
    /// Its state.
    pub state: JobState,
    /// If it is delayed or backing off: until when.
    pub until_ms: Option<u64>,
    /// The reason for that state, if there is one.
    pub reason: Option<String>,
    /// Its queue.
    pub queue: String,
    /// Its priority.
    pub priority: u8,
    /// The user's labels.
    pub labels: BTreeMap<String, String>,
    /// Its other settings. `None` if they are no longer kept.
    pub terms: Option<Box<JobTerms>>,
    /// The ended job that this one repeats.
    pub retry_of: Option<JobId>,
    /// When it was accepted.
    pub submitted_ms: u64,
    /// When its latest attempt was assigned.
    pub started_ms: Option<u64>,
    /// When it ended.
    pub ended_ms: Option<u64>,
    /// The node of its latest attempt.
    pub node: Option<String>,
    /// How many attempts it had.
    pub attempts_total: u32,
    /// The latest attempts, oldest first.
    pub attempts: Vec<AttemptView>,
    /// For an array: its tasks by state.
    pub tasks: Option<TaskCounts>,
    /// Who paused it, while it has not ended.
    pub paused: Option<PauseView>,
    /// The function that it calls. `command` then has the function's name.
    pub function: Option<Function>,
    /// The function's result, once it has succeeded. The libraries write it as JSON.
    pub result: Option<Payload>,
    /// Its phase, if there is one that refines its state.
    #[serde(default)]
    pub phase: Option<JobPhase>,
    /// If it is a step: the job that requested it.
    #[serde(default)]
    pub step_of: Option<JobId>,
    /// How many steps it has requested.
    #[serde(default)]
    pub steps: u32,
    /// Set if it is a question.
    #[serde(default)]
    pub question: Option<Box<QuestionView>>,
    /// The definition that created it.
    #[serde(default)]
    pub origin: Option<Box<Origin>>,
    /// If it is a run of a definition with steps: all of them, in order.
    #[serde(default)]
    pub run_steps: Vec<RunStepView>,
    /// Who submitted it: a name, or the fingerprint of a key. Set where a job is looked up or explained, and in its history.
    #[serde(default)]
    pub submitted_by: Option<String>,
    /// The file sets that its latest attempt has left behind.
    #[serde(default)]
    pub saved: Option<Box<Saved>>,
    /// The later job with the same key that took its place, by debounce or `replace`.
    #[serde(default)]
    pub replaced_by: Option<JobId>,
    /// The parts of its latest attempt that contained a secret, and were changed by masking.
    #[serde(default)]
    pub masked: Vec<MaskedPart>,
    /// Why it has ended without success, or why it backs off.
    #[serde(default)]
    pub failure: Option<Box<JobFailure>>,
    /// Recorded steps that its last attempt has not requested. Set where a job is looked up.
    #[serde(default)]
    pub left_out_steps: Vec<String>,
    /// The job that this one continues.
    #[serde(default)]
    pub continues: Option<JobId>,
    /// The job that continues this one.
    #[serde(default)]
    pub continued_as: Option<JobId>,
    /// The job whose result and files it has taken from the cache, in place of running. That job may have expired.
    #[serde(default)]
    pub cached_from: Option<JobId>,
    /// For an array with a cache time: how many of its tasks the cache has answered.
    #[serde(default)]
    pub cached_tasks: Option<u32>,
    /// Why its result was not put into the cache, although it has a cache time.
    #[serde(default)]
    pub not_cached: Option<String>,
    /// Its team. None: `default`.
    #[serde(default)]
    pub team: Option<String>,
    /// What all its attempts, steps and tasks have spent.
    #[serde(default)]
    pub cost: Option<Box<Cost>>,
    /// Its trace, if the cluster sends spans or its caller has named a parent.
    #[serde(default)]
    pub trace: Option<Box<crate::TraceView>>,
    /// The versions of its workspace, if it has one.
    #[serde(default)]
    pub workspace: Option<Box<crate::JobWorkspace>>,
    /// For a call: the progress that it has reported last, in any of its listed attempts. It stays after the end.
    #[serde(default)]
    pub progress: Option<Progress>,
    /// Failed steps that it has acted on, and that a retry does not run again. Set where a job without success is looked up.
    #[serde(default)]
    pub kept_failures: Vec<String>,
    /// Whether its agent got a recorded answer of a model, although the instructions or the tools had changed.
    #[serde(default)]
    pub has_reused_turns: bool,
    /// Its newest retry, if it has ended without success, and was retried.
    #[serde(default)]
    pub retried_by: Option<JobId>,
}

/// A job as a row of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobSummary {
    /// Its id.
    pub id: JobId,
    /// Its name.
    pub name: String,
    /// Its state.
    pub state: JobState,
    /// Its queue.
    pub queue: String,
    /// Its priority.
    pub priority: u8,
    /// When it was accepted.
    pub submitted_ms: u64,
    /// When its latest attempt was assigned.
    pub started_ms: Option<u64>,
    /// When its latest attempt ended.
    pub attempt_ended_ms: Option<u64>,
    /// When it ended.
    pub ended_ms: Option<u64>,
    /// The node of its latest attempt.
    pub node: Option<String>,
    /// How many attempts it had.
    pub attempts: u32,
    /// The exit code of its latest attempt.
    pub exit_code: Option<i32>,
    /// For an array: its tasks by state.
    pub tasks: Option<TaskCounts>,
    /// Whether it is paused. False once it has ended.
    pub paused: bool,
    /// The state or outcome of its latest attempt.
    pub outcome: Option<AttemptOutcome>,
    /// Its phase, if there is one that refines its state.
    #[serde(default)]
    pub phase: Option<JobPhase>,
    /// If it is a step: the job that requested it.
    #[serde(default)]
    pub step_of: Option<JobId>,
    /// For a run with a due time: that time in the zone of its schedule, as in RFC 3339.
    #[serde(default)]
    pub due: Option<String>,
    /// Its team. None: `default`.
    #[serde(default)]
    pub team: Option<String>,
    /// Its newest retry, if it has ended without success, and was retried.
    #[serde(default)]
    pub retried_by: Option<JobId>,
}

/// One page of a list, in the order asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobPage {
    /// The rows.
    pub jobs: Vec<JobSummary>,
    /// Where the next page begins; none when this was the last.
    pub next: Option<String>,
    /// How many records were scanned for this page.
    pub examined: u64,
    /// For the first page of a list from the archive: why jobs may be missing in it.
    #[serde(default)]
    pub incomplete: Option<String>,
}
