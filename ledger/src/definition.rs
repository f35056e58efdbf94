//! Definitions, as they are stored: a small record for what changes, and one for each version, note and run.
//!
//! Knows no calendar: the proposer of a command computes due times (R56).

pub use quorla_api::{Cause, ClusterEvent, Definition, EventPublished, Noted, Origin, Schedule, SkipReason, Trigger};
use serde::{Deserialize, Serialize};

use crate::{
    ids::{JobId, Principal, TeamId},
    ledger::Ledger,
    record::{JobRecord, JobState, Pause},
    reply::Refusal,
    run::PlannedStep,
    spec::{JobSpec, check::SpecFault},
    units::{Bytes, Millis},
};

/// The current state of a definition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DefinitionRecord {
    /// Its name.
    pub name: String,
    /// Its current version, counted from 1.
    pub version: u32,
    /// What starts that version.
    pub on: Option<Trigger>,
    /// Set while its trigger starts no runs.
    pub paused: Option<Pause>,
    /// The next due time of its schedule. `None` while it is paused.
    pub next_due: Option<Millis>,
    /// The last due time that got a run or was skipped.
    pub last_due: Option<Millis>,
    /// The newest run that its schedule, or the event `quorla.capacity.low`, has started.
    pub last_scheduled: Option<JobId>,
    /// The number of its newest note, counted from 1.
    pub notes: u64,
    /// Bytes of the versions that are kept.
    pub bytes: Bytes,
    /// The newest runs whose jobs retention has removed, the newest first; at most `RUN_OUTCOMES_KEPT`.
    #[serde(default)]
    pub outcomes: Vec<RunOutcome>,
    /// When the last of all removed runs that succeeded has ended.
    #[serde(default)]
    pub succeeded_at: Option<Millis>,
    /// Its team.
    #[serde(default)]
    pub team: TeamId,
    /// For how long its ended jobs are kept, as its current version says.
    #[serde(default)]
    pub retention: Option<Millis>,
    /// The services and functions that its current version needs.
    #[serde(default)]
    pub needs: Vec<String>,
    /// The service whose workers declare it, if it is the schedule of a function (R174).
    #[serde(default)]
    pub declared_by: Option<String>,
}

/// What is left of a run after retention has removed its job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunOutcome {
    /// Its job, and the run that repeats it.
    pub run: RunRecord,
    /// The run that it repeats.
    pub retry_of: Option<JobId>,
    /// The version of the definition.
    pub version: u32,
    /// What started it.
    pub cause: Cause,
    /// Its queue.
    pub queue: String,
    /// Its priority.
    pub priority: u8,
    /// When it was accepted.
    pub submitted_at: Millis,
    /// How many attempts it had.
    pub attempts: u32,
    /// How and when it ended.
    pub end: JobState,
}

/// One version of a definition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionRecord {
    /// When it was applied.
    pub at: Millis,
    /// Who applied it. Runs that its trigger starts count as submitted by them.
    pub by: Principal,
    /// Its content.
    pub template: Template,
}

/// A definition, and the jobs that it stands for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Template {
    /// As the user wrote it.
    pub definition: Definition,
    /// The job of a run. If there are steps, its command never runs.
    pub spec: JobSpec,
    /// The steps of a run.
    pub plan: Vec<PlannedStep>,
}

/// Something in the history of a definition, other than a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoteRecord {
    /// When it happened last.
    pub at: Millis,
    /// Who did it, if a user did.
    pub by: Option<Principal>,
    /// How often it happened in a row.
    pub count: u64,
    /// What happened.
    pub what: Noted,
}

/// A run in the history of its definition. It is removed with its job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunRecord {
    /// Its job.
    pub job: JobId,
    /// The newest run that repeats it.
    pub retried_by: Option<JobId>,
}

/// Events of the cluster that one command has caused, and that have not started their runs yet (R58).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterEventPage {
    /// Pages are delivered in the order of their numbers.
    pub number: u64,
    /// Each event with the input of its runs, which is JSON.
    pub events: Vec<(ClusterEvent, String)>,
    /// The team whose definitions read each event. Empty if that is `default` for all.
    #[serde(default)]
    pub teams: Vec<TeamId>,
}

/// The reply to a command about definitions, unless it starts one job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DefinitionOutcome {
    /// The definition is stored.
    Applied {
        /// Its version.
        version: u32,
        /// Whether that version is new.
        changed: bool,
    },
    /// The event has started these runs.
    Published(Box<EventPublished>),
    /// The command is done.
    Done,
    /// A replay has started these runs.
    Replayed(Box<quorla_api::EventsReplayed>),
}

/// Why a command about definitions changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DefinitionRefusal {
    /// There is no definition with this name.
    IsUnknown,
    /// It is paused.
    IsPaused,
    /// The command breaks a rule that its proposer should have checked.
    IsInvalid,
    /// The definition or run has changed since the proposer read it.
    HasChanged,
    /// There is no such version, or it is no longer kept.
    VersionIsUnknown,
    /// Too many definitions ([`crate::limits::DEFINITIONS_MAX`], [`crate::limits::DEFINITIONS_BYTES_MAX`]).
    AreExhausted,
    /// Too many definitions read this event ([`crate::limits::EVENT_READERS_MAX`]).
    ReadersAreExhausted,
    /// The job has no step with this name.
    StepIsUnknown {
        /// The steps that it has.
        steps: Vec<String>,
    },
    /// A retry would repeat a step with `restart = never`, and does not say so (R42).
    StepHasRun {
        /// That step.
        step: String,
    },
    /// The job has a retry already. For a run, only that retry knows which steps have run since.
    RunWasRetried {
        /// The retry.
        by: JobId,
    },
    /// The definition is not at the version that the command replaces.
    VersionDiffers {
        /// That version; 0 if the definition had to be new.
        expected: u32,
        /// Its version; 0 if it does not exist.
        current: u32,
    },
}

impl DefinitionRecord {
    /// Checks the condition of a request that replaces only a certain version.
    ///
    /// # Errors
    /// [`DefinitionRefusal::VersionDiffers`].
    pub fn check_version(&self, expected: Option<u32>) -> Result<(), DefinitionRefusal> {
        let other = expected.filter(|expected| *expected != self.version);
        other.map_or(Ok(()), |expected| Err(DefinitionRefusal::VersionDiffers { expected, current: self.version }))
    }

    /// R174: checks that a client may apply, roll back or remove it.
    ///
    /// # Errors
    /// If it is the schedule of a function. The leader would undo the change.
    pub fn check_not_declared(&self) -> Result<(), Refusal> {
        let Some(service) = &self.declared_by else { return Ok(()) };
        let name = &self.name;
        Err(Refusal::SpecIsInvalid(SpecFault::Invalid(format!(
            "{name} is the schedule of a function; change it in the code of the service {service}, or pause it"
        ))))
    }

    /// Its schedule, if it has one.
    #[must_use]
    pub fn schedule(&self) -> Option<&Schedule> {
        self.on.as_ref()?.schedule()
    }

    /// The event that it reads, if any.
    #[must_use]
    pub fn event(&self) -> Option<&str> {
        self.on.as_ref()?.event()
    }
}

impl JobRecord {
    /// The definition that created it.
    #[must_use]
    pub fn origin(&self) -> Option<&Origin> {
        self.extras.as_ref()?.origin.as_deref()
    }

    /// The definition of which it is a whole run or an update, and not a step or an instance.
    #[must_use]
    pub fn definition(&self) -> Option<&str> {
        self.origin()
            .filter(|origin| origin.run.is_none() && self.instance().is_none())
            .map(|origin| origin.definition.as_str())
    }

    /// The job or run of which it is a step.
    #[must_use]
    pub fn parent(&self) -> Option<JobId> {
        self.step_of().map(|of| of.job).or_else(|| self.origin()?.run)
    }
}

impl Ledger {
    /// The next due time, the team and the name of each definition that has one, the earliest first.
    pub fn due_schedules(&self) -> impl Iterator<Item = (Millis, TeamId, &str)> {
        self.hot.definitions.dues()
    }

    /// How many definitions there are.
    #[must_use]
    pub const fn definitions(&self) -> usize {
        self.hot.definitions.count
    }

    /// How many pages of the cluster's events have not started their runs yet.
    #[must_use]
    pub fn cluster_event_pages(&self) -> usize {
        self.hot.definitions.event_pages.len()
    }
}
