//! Operations on definitions and their runs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{
    Definition, DefinitionApplied, DefinitionHistory, DefinitionPage, DefinitionSummary, DefinitionView, DueTimes,
    EventPublished,
};
use crate::ids::{JobId, RequestId};
use crate::kept_event::{EventsReplayed, KeptEventPage, KeptEventsQuery, ReplayEvents};
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::payload::Payload;
use crate::reply::Submitted;
use crate::request::ReadLevel;

/// A request about definitions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DefinitionRequest {
    /// Creates a definition, or a new version of it.
    Apply(Box<ApplyDefinition>),
    /// Pauses, resumes, rolls back or removes a definition.
    Change(ChangeDefinition),
    /// Lists definitions by name.
    List {
        /// `next` of the previous page.
        after: Option<String>,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Shows a definition.
    Info {
        /// Its name.
        name: String,
        /// The version; none: the current one.
        version: Option<u32>,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Lists the runs of a definition, and what else happened to it.
    History {
        /// Its name.
        name: String,
        /// `next` of the previous page.
        before: Option<JobId>,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Lists the next due times of a definition with a schedule.
    Next {
        /// Its name.
        name: String,
        /// How many, at most `limits::DUE_TIMES_MAX`.
        count: u32,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Starts a definition.
    Run(StartRun),
    /// Retries an ended job from one of its steps, or with another input.
    Retry(RetryRun),
    /// Starts all definitions that read an event, and keeps it for the steps that wait for it.
    Publish(PublishEvent),
    /// Lists the due times of a period, at most `limits::DUE_TIMES_MAX`. The reply is `Next`.
    Between {
        /// The definition.
        name: String,
        /// The first day or time, in the schedule's time zone unless it has an offset.
        from: String,
        /// The last day or time.
        to: String,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Lists the published events that are kept.
    KeptEvents(KeptEventsQuery),
    /// Gives kept events to a definition.
    ReplayEvents(Box<ReplayEvents>),
}

/// A reply to a [`DefinitionRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DefinitionReply {
    /// To `Apply`.
    Applied(Box<DefinitionApplied>),
    /// To `Change`: the definition afterwards; none if it is removed.
    Changed(Option<Box<DefinitionSummary>>),
    /// To `List`.
    List(DefinitionPage),
    /// To `Info`.
    Info(Box<DefinitionView>),
    /// To `History`.
    History(DefinitionHistory),
    /// To `Next`.
    Next(DueTimes),
    /// To `Run` and `Retry`.
    Started(Submitted),
    /// To `Publish`.
    Published(EventPublished),
    /// To `KeptEvents`.
    KeptEvents(KeptEventPage),
    /// To `ReplayEvents`.
    Replayed(Box<EventsReplayed>),
}

/// A definition to store. If it equals the current version, nothing changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApplyDefinition {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The definition.
    pub definition: Definition,
    /// Only checks it, and says what would change.
    pub dry_run: bool,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
    /// Refuses with `definition_changed` unless this is the current version. 0: unless the definition is new.
    #[serde(default)]
    pub if_version: Option<u32>,
    /// Accepts it although it lacks some `applied_overlays` of the current version.
    #[serde(default)]
    pub drop_overlays: bool,
    /// Names that get this content in place of their newest, such as `pins` or `previous_pins` of a dry run.
    #[serde(default)]
    pub pins: Vec<crate::SetPin>,
}

/// A change of a stored definition. Runs that exist are not affected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeDefinition {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The definition.
    pub name: String,
    /// The change.
    pub change: DefinitionChange,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
    /// Refuses with `definition_changed` unless this is the current version.
    #[serde(default)]
    pub if_version: Option<u32>,
}

/// See [`ChangeDefinition`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DefinitionChange {
    /// Its schedule, webhook or event starts no more runs. People can still start it.
    Pause {
        /// The reason.
        reason: Option<String>,
    },
    /// Ends a pause. Due times that have passed get no runs.
    Resume,
    /// Stores an earlier version again, as the newest one.
    Rollback {
        /// That version; none: the one before the current one.
        to: Option<u32>,
    },
    /// Removes it with all its versions.
    Remove,
}

/// A run to start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartRun {
    /// The id of the run, which is also the request's.
    pub job_id: JobId,
    /// The definition.
    pub name: String,
    /// The input of the run; none: that of the definition.
    pub input: Option<Payload>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
    /// Values that replace the defaults of the definition's parameters.
    #[serde(default)]
    pub params: BTreeMap<String, String>,
    /// The due time that the run stands for: a day or a time, in the schedule's time zone unless it has an offset.
    #[serde(default)]
    pub due: Option<String>,
    /// Whether its jobs run even if the cache has their results.
    #[serde(default)]
    pub no_cache: bool,
    /// In place of `input`: a set whose file `input` is too large for the ledger.
    #[serde(default)]
    pub large_input: Option<crate::FilesDigest>,
    /// The parent span of the run.
    #[serde(default)]
    pub traceparent: Option<crate::Traceparent>,
}

impl StartRun {
    /// A run with the default parameters, and without a due time.
    #[must_use]
    pub const fn new(job_id: JobId, name: String, input: Option<Payload>, idempotency_key: Option<String>) -> Self {
        Self {
            job_id,
            name,
            input,
            idempotency_key,
            params: BTreeMap::new(),
            due: None,
            no_cache: false,
            large_input: None,
            traceparent: None,
        }
    }
}

/// An ended job or run to repeat as a new one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetryRun {
    /// The id of the new job, which is also the request's.
    pub job_id: JobId,
    /// The ended job.
    pub of: JobId,
    /// A step that runs again even if it has succeeded, as do all steps that wait for it.
    pub from: Option<String>,
    /// Another input for everything that runs again.
    pub input: Option<Payload>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
    /// Further ways in which it differs from the ended job.
    #[serde(default)]
    pub options: RetryOptions,
}

/// See [`RetryRun`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RetryOptions {
    /// For a run: it gets the current version of its definition, and keeps its due time, parameters and input.
    pub latest: bool,
    /// It starts even if the jobs in its `after` have not ended in the required way.
    pub ignore_after: bool,
    /// Steps whose failures the job has acted on run again.
    pub rerun_failures: bool,
    /// Another budget. What the job has spent counts toward it.
    pub budget: Option<crate::Budget>,
}

/// An event to publish.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishEvent {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// Its name.
    pub event: String,
    /// The input of each run, at most `limits::EVENT_BYTES_MAX`.
    pub input: Payload,
    /// The job that publishes it. The event does not start the definition of that job. None: the job whose token is used, if any.
    pub from: Option<JobId>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
    /// The parent span of the runs.
    #[serde(default)]
    pub traceparent: Option<crate::Traceparent>,
    /// What the event is about. Steps get it if they wait for its name with this key.
    #[serde(default)]
    pub key: Option<String>,
}

impl DefinitionRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        use Effect::{Changes, Repeatable};
        let (name, attempt, effect) = match self {
            Self::Apply(apply) if apply.dry_run => ("check_definition", "check a definition", Repeatable),
            Self::Apply(_) => ("apply_definition", "apply a definition", Changes),
            Self::Change(asked) => match asked.change {
                DefinitionChange::Pause { .. } => ("change_definition", "pause a definition", Changes),
                DefinitionChange::Resume => ("change_definition", "resume a definition", Changes),
                DefinitionChange::Rollback { .. } => ("change_definition", "roll a definition back", Changes),
                DefinitionChange::Remove => ("change_definition", "remove a definition", Changes),
            },
            Self::List { .. } => ("list_definitions", "list definitions", Repeatable),
            Self::Info { .. } => ("definition_info", "look up a definition", Repeatable),
            Self::History { .. } => ("definition_history", "read the history of a definition", Repeatable),
            Self::Next { .. } | Self::Between { .. } => ("due_times", "list due times", Repeatable),
            Self::Run(_) => ("start_run", "start a run", Changes),
            Self::Retry(_) => ("retry_job", "retry a job", Changes),
            Self::Publish(_) => ("publish_event", "publish an event", Changes),
            Self::KeptEvents(_) => ("list_kept_events", "list published events", Repeatable),
            Self::ReplayEvents(_) => ("replay_events", "replay events", Changes),
        };
        // A dry run is refused where the real request would be.
        let access = if matches!(self, Self::Apply(_)) { Access::Submitters } else { Access::Clients };
        Operation { name, attempt, effect, access, answered: Answered::AtOnce, reach: Reach::Team }
    }
}
