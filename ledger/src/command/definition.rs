//! Commands about definitions and their runs, and about jobs that are accepted together.

use std::collections::BTreeMap;

use quorla_api::{DefinitionChange, EventTopic, RetryOptions};
use serde::{Deserialize, Serialize};

use super::Request;
use crate::{
    definition::{Schedule, SkipReason, Template},
    ids::{JobId, TeamId},
    kept_event::{ReplayKept, Topic},
    spec::{JobSpec, When},
    units::Millis,
};

/// See [`super::Command::Definition`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DefinitionCommand {
    /// Stores a definition as its newest version, unless it equals the current one.
    Apply {
        /// Who asks.
        request: Request,
        /// The definition.
        template: Box<Template>,
        /// Set if it has a schedule.
        first_due: Option<FirstDue>,
        /// The version that it must have now; 0 if it must be new.
        #[serde(default)]
        if_version: Option<u32>,
    },
    /// Pauses, resumes, rolls back or removes a definition.
    Change {
        /// Who asks.
        request: Request,
        /// The definition.
        name: String,
        /// The change.
        change: DefinitionChange,
        /// Set if it has a schedule afterwards.
        first_due: Option<FirstDue>,
        /// The version that it must have now.
        #[serde(default)]
        if_version: Option<u32>,
    },
    /// Starts a run by hand.
    Start {
        /// Who asks. Its id is the run's.
        request: Request,
        /// The definition.
        name: String,
        /// The input. `None`: that of the definition.
        #[serde(with = "serde_bytes")]
        input: Option<Vec<u8>>,
        /// Random bits of the proposer.
        seed: u64,
        /// Set if one of them differs from its default.
        #[serde(default)]
        options: Option<Box<StartOptions>>,
    },
    /// Retries a job from one of its steps, or with another input.
    Retry(RetryFrom),
    /// Starts a run of each definition that reads an event (R58), and keeps the event (R102).
    Publish(Publish),
    /// Starts a run for a request to a webhook, unless the same delivery has started one before (R32).
    Deliver(Delivery),
    /// Records that a delivery was refused.
    NoteDropped {
        /// The definition.
        name: String,
        /// Why.
        reason: SkipReason,
        /// How many further deliveries were refused for the same reason.
        #[serde(default)]
        more: u64,
        /// The team of the definition.
        #[serde(default)]
        team: TeamId,
    },
    /// Starts the runs of schedules that are due (R56).
    FireSchedules {
        /// At most [`crate::limits::RUNS_STARTED_MAX`]. Those that don't match their records are ignored.
        dues: Vec<Due>,
        /// Random bits of the proposer.
        seed: u64,
    },
    /// Starts, stops or skips the next steps of a run, or ends it.
    AdvanceRun {
        /// The run.
        run: JobId,
    },
    /// Starts the runs for the oldest events of the cluster that have none yet.
    DeliverClusterEvents,
    /// Forgets the ids of old deliveries (R24).
    ExpireDeliveries {
        /// Time and digest of each, at most [`crate::limits::EXPIRED_RECORDS_MAX`].
        deliveries: Vec<(Millis, [u8; 16])>,
    },
    /// Starts a run of one definition for each of some kept events.
    ReplayEvents(Box<ReplayKept>),
    /// Continues the pass over the steps that wait for a topic (R102).
    WakeReceivers(Topic),
    /// Removes the oldest published events of a team, and the cursors that have no use without them (R24).
    ExpireKeptEvents {
        /// The team.
        team: TeamId,
        /// Number and reader of each entry, in their order; at most [`crate::limits::EXPIRED_KEPT_MAX`].
        entries: Vec<(u64, Option<JobId>)>,
    },
}

/// The first due time of a schedule from now on, as the proposer has computed it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstDue {
    /// The schedule.
    pub schedule: Schedule,
    /// The time. `None`: all its times have passed.
    pub at: Option<Millis>,
}

/// A schedule that is due, and what becomes of its due times up to now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Due {
    /// The definition.
    pub name: String,
    /// The version in its record.
    pub version: u32,
    /// The next due time in its record.
    pub due: Millis,
    /// Due times from `due` up to this one were missed.
    pub last_missed: Option<Millis>,
    /// The due time that gets a run.
    pub run: Option<Millis>,
    /// The due time after those.
    pub next: Option<Millis>,
    /// The team of the definition.
    #[serde(default)]
    pub team: TeamId,
}

/// See [`DefinitionCommand::Retry`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetryFrom {
    /// Who asks. Its id is the new job's.
    pub request: Request,
    /// The ended job.
    pub job: JobId,
    /// A step that starts over in any case, with all that wait for it.
    pub from: Option<String>,
    /// Another input.
    #[serde(with = "serde_bytes")]
    pub input: Option<Vec<u8>>,
    /// Random bits of the proposer.
    pub seed: u64,
    /// For a program: the number of the step that `from` names. It runs afresh, and so do all steps after it.
    #[serde(default)]
    pub from_step: Option<u32>,
    /// Further ways in which it differs from the ended job.
    #[serde(default)]
    pub options: RetryOptions,
}

impl RetryFrom {
    /// A retry that changes nothing about the job.
    #[must_use]
    pub fn new(request: Request, job: JobId, seed: u64) -> Self {
        Self { request, job, from: None, input: None, seed, from_step: None, options: RetryOptions::default() }
    }
}

/// See [`DefinitionCommand::Publish`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publish {
    /// Who asks.
    pub request: Request,
    /// The name of the event.
    pub event: String,
    /// The input of each run.
    #[serde(with = "serde_bytes")]
    pub input: Vec<u8>,
    /// The job that publishes it.
    pub from: Option<JobId>,
    /// Random bits of the proposer.
    pub seed: u64,
    /// The key of the event.
    #[serde(default)]
    pub key: Option<String>,
}

/// See [`DefinitionCommand::Deliver`]. The proposer has checked its signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    /// The definition.
    pub name: String,
    /// The sender's id of the delivery. Without one, each request starts a run.
    pub id: Option<String>,
    /// The sender's name for what has happened.
    pub event: Option<String>,
    /// The body of the request.
    #[serde(with = "serde_bytes")]
    pub input: Vec<u8>,
    /// Random bits of the proposer.
    pub seed: u64,
    /// For a body that is too large for `input`: the set whose file `input` it is.
    #[serde(default)]
    pub large_input: Option<quorla_api::FilesDigest>,
    /// The team of the definition.
    #[serde(default)]
    pub team: TeamId,
    /// The trace of its run, if the sender has named its span.
    #[serde(default)]
    pub trace: Option<quorla_api::Lineage>,
    /// The event that it becomes, if its definition publishes one. The proposer has read the key from the body.
    #[serde(default)]
    pub publishes: Option<EventTopic>,
}

/// See [`super::Command::SubmitGraph`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubmitGraph {
    /// Who asks.
    pub request: Request,
    /// At most [`crate::limits::GRAPH_JOBS_MAX`].
    pub jobs: Vec<GraphSpec>,
    /// Random bits of the proposer.
    pub seed: u64,
}

/// One of several jobs that are accepted together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GraphSpec {
    /// The job.
    pub spec: JobSpec,
    /// The positions of earlier jobs that it waits for, and how each must end.
    pub after: Vec<(u8, When)>,
}

impl From<DefinitionCommand> for super::Command {
    fn from(command: DefinitionCommand) -> Self {
        Self::Definition(Box::new(command))
    }
}

/// See [`DefinitionCommand::Start`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartOptions {
    /// Values that replace the defaults of the definition's parameters.
    pub params: BTreeMap<String, String>,
    /// The due time that the run stands for. It changes nothing about the schedule.
    pub due: Option<Millis>,
    /// Whether its jobs run even if the cache has their results.
    pub no_cache: bool,
    /// The set with the input of the run, if that is too large for the ledger.
    pub large_input: Option<quorla_api::FilesDigest>,
}
