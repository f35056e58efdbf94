//! Definitions and their runs, as users see them. Times are milliseconds since 1970.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Definition, Trigger};
use crate::cost::Cost;
use crate::files::{FilesDigest, FilesRef};
use crate::ids::JobId;
use crate::view::{JobSummary, PauseView};

/// The definition that created a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Origin {
    /// Its name.
    pub definition: String,
    /// Its version.
    pub version: u32,
    /// What started the run.
    pub cause: Cause,
    /// The run, if the job is one of its steps.
    pub run: Option<JobId>,
    /// The parameters of the run.
    #[serde(default)]
    pub params: BTreeMap<String, String>,
    /// For a step that runs after a failure, or at every end: the steps before it that have failed.
    #[serde(default)]
    pub failed_steps: Vec<String>,
    /// For a run with a due time: the time zone of its schedule.
    #[serde(default)]
    pub timezone: Option<String>,
    /// For a run that an event has started: the key of that event.
    #[serde(default)]
    pub event_key: Option<String>,
    /// For a run that a published event has started: the number of that event.
    #[serde(default)]
    pub event_number: Option<u64>,
    /// For a run that may read a due time, and was started without one: the time of that start, which takes its place.
    #[serde(default)]
    pub default_due_ms: Option<u64>,
}

impl Origin {
    /// The origin of a run without parameters.
    #[must_use]
    pub fn new(definition: impl Into<String>, version: u32, cause: Cause) -> Self {
        Self {
            definition: definition.into(),
            version,
            cause,
            run: None,
            params: BTreeMap::new(),
            failed_steps: Vec::new(),
            timezone: None,
            event_key: None,
            event_number: None,
            default_due_ms: None,
        }
    }

    /// Takes out the due time and the event, for a job with `ignore_trigger`.
    #[doc(hidden)]
    pub fn forget_trigger(&mut self) {
        self.cause = Cause::Manual;
        self.timezone = None;
        self.event_key = None;
        self.event_number = None;
        self.default_due_ms = None;
    }

    /// The due time that the run stands for.
    #[must_use]
    pub const fn due_ms(&self) -> Option<u64> {
        if let Cause::Schedule { due_ms } = self.cause { Some(due_ms) } else { self.default_due_ms }
    }
}

/// What started a run. A retry keeps the cause of the run that it repeats.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// A person or a program.
    Manual,
    /// Its schedule, or a manual start with a due time.
    Schedule {
        /// The due time.
        due_ms: u64,
    },
    /// Its webhook.
    Hook {
        /// The sender's id of the delivery.
        delivery: Option<String>,
        /// The sender's name for what has happened, such as `push`.
        event: Option<String>,
    },
    /// An event with this name.
    Event(String),
}

/// What applying a definition did, or would do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DefinitionApplied {
    /// Its name.
    pub name: String,
    /// Its version afterwards; 1 for a new definition.
    pub version: u32,
    /// Whether that version is new.
    pub changed: bool,
    /// The version that it replaces, if any.
    pub previous: Option<Definition>,
    /// When its schedule is due next.
    pub next_due_ms: Option<u64>,
    /// Problems that will keep it from working, such as a missing secret.
    pub warnings: Vec<String>,
    /// For a service: the job that deploys that version, if this request has begun it, or it is still running.
    #[serde(default)]
    pub update: Option<JobId>,
    /// For a service: the versions on which jobs have begun, the newest first, with the times that hold afterwards.
    #[serde(default)]
    pub versions: Vec<crate::ServiceVersion>,
    /// The content that this version gets for the names of its images, and of the file sets of a service.
    #[serde(default)]
    pub pins: Vec<SetPin>,
    /// The same for the version that was current before.
    #[serde(default)]
    pub previous_pins: Vec<SetPin>,
}

/// The content that a name stands for in one version of a definition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SetPin {
    /// The name of a file set. That of an image begins with `image/`.
    pub set: FilesRef,
    /// Its content.
    pub digest: FilesDigest,
}

impl SetPin {
    /// The content that these pins give to a name.
    #[must_use]
    pub fn find(pins: &[Self], set: &FilesRef) -> Option<FilesDigest> {
        pins.iter().find(|pin| pin.set == *set).map(|pin| pin.digest)
    }
}

/// A definition in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DefinitionSummary {
    /// Its name.
    pub name: String,
    /// Its current version.
    pub version: u32,
    /// What starts it.
    pub on: Option<Trigger>,
    /// Set while it is paused.
    pub paused: Option<PauseView>,
    /// When its schedule is due next.
    pub next_due_ms: Option<u64>,
    /// Its newest run.
    pub last_run: Option<JobSummary>,
    /// Whether retention has removed the job of that run, so that only its outcome is known.
    #[serde(default)]
    pub last_run_is_expired: bool,
    /// What its current version defines.
    #[serde(default)]
    pub kind: DefinitionKind,
}

/// What a definition defines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DefinitionKind {
    /// A job or a pipeline.
    #[default]
    Job,
    /// A service. Its runs are its updates.
    Service,
    /// The models of the cluster. It has no runs.
    Models,
}

/// A page of definitions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DefinitionPage {
    /// At most 500.
    pub definitions: Vec<DefinitionSummary>,
    /// Where the next page begins, if there are more.
    pub next: Option<String>,
}

/// One version of a definition in full.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DefinitionView {
    /// The current state of the definition.
    pub summary: DefinitionSummary,
    /// The version that is shown.
    pub version: u32,
    /// When it was applied.
    pub applied_ms: u64,
    /// Who applied it: the name of a token, or the fingerprint of a key.
    pub applied_by: String,
    /// Its content.
    pub definition: Definition,
    /// Problems that will keep it from working, such as a missing secret.
    pub warnings: Vec<String>,
    /// For a service: the first 100 definitions whose `needs` name it, or a function that nothing else offers.
    #[serde(default)]
    pub needed_by: Vec<String>,
    /// The service whose workers declare it, if it is the schedule of a function.
    #[serde(default)]
    pub declared_by: Option<String>,
    /// Whether it has a sandbox that keeps the weaker defaults of version 0.4.
    #[serde(default)]
    pub has_old_sandbox: bool,
}

/// A page of the history of a definition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DefinitionHistory {
    /// Its runs, the newest first; at most 500.
    pub runs: Vec<RunSummary>,
    /// The last 100 other things that happened to it, the newest first. Only the first page has them.
    pub notes: Vec<DefinitionNote>,
    /// Where the next page begins, if there are more runs.
    pub next: Option<JobId>,
    /// The outcomes of the last 10 runs whose jobs retention has removed, the newest first. Only the last page has them.
    #[serde(default)]
    pub expired_runs: Vec<RunSummary>,
}

/// A run in the history of its definition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RunSummary {
    /// Its job.
    pub job: JobSummary,
    /// The version of the definition.
    pub version: u32,
    /// What started it.
    pub cause: Cause,
    /// The run that it repeats.
    pub retry_of: Option<JobId>,
    /// The newest run that repeats it.
    pub retried_by: Option<JobId>,
}

/// Something that happened to a definition, other than a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DefinitionNote {
    /// When it happened last.
    pub at_ms: u64,
    /// Who did it: the name of a token, or the fingerprint of a key.
    pub by: Option<String>,
    /// How often it happened in a row.
    pub count: u64,
    /// What happened.
    pub what: Noted,
}

/// What a note in the history of a definition says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Noted {
    /// It got a new version.
    Applied {
        /// That version.
        version: u32,
        /// The earlier version that it repeats.
        rollback_to: Option<u32>,
    },
    /// It was paused.
    Paused,
    /// It was resumed.
    Resumed,
    /// No due time in this period has a run.
    Skipped {
        /// The first due time.
        first_due_ms: u64,
        /// The last due time.
        last_due_ms: u64,
        /// The reason.
        reason: SkipReason,
    },
    /// An event or a delivery of its webhook started no run.
    Dropped(SkipReason),
}

/// Why a trigger started no run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SkipReason {
    /// The due time passed during an outage.
    Missed,
    /// The run of an earlier due time had not started yet.
    RunIsWaiting,
    /// The cluster had reached one of its limits on jobs or queues.
    ClusterIsFull,
    /// The definition was paused.
    Paused,
    /// The body of the delivery was above the limit.
    BodyIsTooLarge,
    /// The schedule was paused or changed before the run was started.
    Changed,
    /// The token that applied the definition had used up its quota.
    QuotaIsUsed,
    /// The signature, token or timestamp of the delivery was wrong or missing.
    SignatureIsWrong,
    /// The definition is outside of the limits of the token that published the event.
    PublisherIsLimited,
    /// The delivery was to become an event, but its body was no JSON, or had no usable key.
    BodyIsUnfit,
    /// The job is unique, and an equal one had not ended.
    EqualJobIsLive,
}

/// The next due times of a schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DueTimes {
    /// The time zone of the schedule.
    pub timezone: String,
    /// The earliest first. For a paused definition: as if it were resumed now.
    pub times: Vec<DueTime>,
}

/// A due time of a schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DueTime {
    /// The time.
    pub due_ms: u64,
    /// The same in the schedule's time zone, as in RFC 3339.
    pub local: String,
    /// What is unusual about it, if the clocks change then.
    pub remark: Option<String>,
}

/// What an event has started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventPublished {
    /// One run for each definition that reads the event.
    pub runs: Vec<EventRun>,
    /// Definitions that read the event, and got no run because they are paused.
    pub paused: Vec<String>,
    /// Definitions that read the event, and got no run because they are outside of the limits of the publisher's token.
    #[serde(default)]
    pub left_out: Vec<String>,
    /// Definitions that read the event, and got no run because their owner has used up a quota.
    #[serde(default)]
    pub over_quota: Vec<String>,
    /// Its number among the kept events of its team. None if it is not kept.
    #[serde(default)]
    pub number: Option<u64>,
    /// How many steps were waiting for its name and key.
    #[serde(default)]
    pub waiting: u64,
    /// Whether one of the first of these steps does not get it, because its job is outside of the limits of the publisher's token.
    #[serde(default)]
    pub leaves_steps_out: bool,
}

/// A run that an event has started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventRun {
    /// The definition.
    pub definition: String,
    /// The run.
    pub job_id: JobId,
}

/// A step of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RunStepView {
    /// Its name.
    pub name: String,
    /// Its state.
    pub state: RunStepState,
    /// Why it is pending or skipped, or that its result is from an earlier run.
    pub reason: Option<String>,
    /// Its job or array, if it has one that is still kept.
    pub job: Option<JobSummary>,
    /// What that job or array has spent.
    #[serde(default)]
    pub cost: Option<Box<Cost>>,
}

/// The state of a step of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RunStepState {
    /// It has no job yet.
    Pending,
    /// Its job has not ended.
    Started,
    /// Its job has succeeded.
    Succeeded,
    /// Its job has failed, or exceeded its deadline.
    Failed,
    /// Its job was cancelled.
    Cancelled,
    /// It did not run.
    Skipped,
}
