//! What is stored, one struct per table. On disk each is wrapped in [`Stored`], whose variants are its versions.

use serde::{Deserialize, Serialize};

use crate::{
    ids::{ChainHash, ClusterId, Epoch, Fence, JobId, NodeId, NodeKey, Principal, RaftId, StorageId, TeamId},
    outcome::{AttemptEnd, Deadline, Failure, Progress, StopCause},
    reply::Reply,
    spec::{Demand, RetryPolicy, Timeouts},
    trust::Root,
    units::{Bytes, Millis},
};

mod extras;
mod node;
mod queue;

pub use extras::JobExtras;
pub use node::{DepartedRecord, Drain, NodeRecord};
pub use queue::{BreakerState, Ends, Pause, QueueLimitsRecord, QueueRecord, StartLog, StartRecord};

/// The version envelope of every stored record: a new shape is a new variant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stored<T> {
    /// The first version of each record.
    V1(T),
}

/// A job without its specification: the fields that change, and those that planning needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobRecord {
    /// The job.
    pub id: JobId,
    /// Who submitted it.
    pub principal: Principal,
    /// Its display name.
    pub name: String,
    /// The queue it belongs to.
    pub queue: String,
    /// 0 to 100; higher goes first.
    pub priority: u8,
    /// Rank among jobs of one priority: lower is older.
    pub order: u64,
    /// What it needs of a node.
    pub demand: Demand,
    /// When it is retried after a failure.
    pub retry: RetryPolicy,
    /// How long it may take.
    pub timeouts: Timeouts,
    /// Random bits of the submission, for jitter.
    pub seed: u64,
    /// When it was accepted.
    pub submitted_at: Millis,
    /// Sequence of its submission event. All its other events come later.
    pub first_event: u64,
    /// The ended job whose specification it repeats.
    pub retry_of: Option<JobId>,
    /// Its state.
    pub state: JobState,
    /// Its last attempts ([`crate::limits::ATTEMPTS_KEPT_MAX`]), the current one included.
    pub attempts: Vec<AttemptRecord>,
    /// Attempts ever made.
    pub attempts_made: u32,
    /// Attempts that count as failed.
    pub failures: u32,
    /// Attempts lost with their node.
    pub losses: u32,
    /// How often a later job started while this one would have fitted on some node.
    pub overtaken: u32,
    /// The node that is kept free for it.
    pub reserved: Option<NodeId>,
    /// The reason given when it was cancelled.
    pub cancel_reason: Option<String>,
    /// Bytes of its specification and tails, for retention. This record does not count.
    pub kept_bytes: Bytes,
    /// Set while it may not start; a running attempt continues. A task is held by the pause of its array.
    pub paused: Option<Pause>,
    /// Fields that only some jobs have.
    #[serde(default)]
    pub extras: Option<Box<JobExtras>>,
}

/// The state of a job. Each variant has exactly the fields that are valid in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "RecordedJobState")]
pub enum JobState {
    /// Must not be queued before a given time.
    Delayed {
        /// That time.
        until: Millis,
    },
    /// Waits to be assigned.
    Queued {
        /// Since then.
        since: Millis,
    },
    /// Assigned to a node.
    Running(Placed),
    /// Assigned, and being stopped. It holds its slot until the attempt has ended (R18).
    Stopping {
        /// The attempt.
        placed: Placed,
        /// Why.
        cause: StopCause,
        /// Since then.
        since: Millis,
    },
    /// Backs off after a failure.
    BackingOff {
        /// Until then.
        until: Millis,
    },
    /// An attempt ended with exit code 0.
    Succeeded {
        /// When.
        at: Millis,
    },
    /// No attempt is left.
    Failed {
        /// When.
        at: Millis,
        /// Why.
        failure: Failure,
    },
    /// It was cancelled.
    Cancelled {
        /// When.
        at: Millis,
    },
    /// It took too long.
    DeadlineExceeded {
        /// When.
        at: Millis,
        /// Which deadline.
        deadline: Deadline,
    },
    /// Has no attempt, and continues when the steps that it waits for have ended (R37).
    Waiting {
        /// Since then.
        since: Millis,
    },
    /// Has its outcome, and waits for its steps to end (R35).
    Closing {
        /// That end.
        end: Box<JobState>,
    },
    /// Is a question, and waits for its answer.
    Asked {
        /// Since then.
        since: Millis,
    },
    /// Has not started, and waits for other jobs to end (R55).
    Blocked {
        /// Since then.
        since: Millis,
    },
    /// Is a run of a definition, which has begun and ends with its last step. It has no attempts (R55).
    RunningSteps {
        /// Since then.
        since: Millis,
    },
}

/// Where an attempt was assigned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placed {
    /// The attempt's fencing token.
    pub fence: Fence,
    /// The node.
    pub node: NodeId,
    /// The node's epoch.
    pub epoch: Epoch,
    /// When it was assigned.
    pub at: Millis,
}

/// One attempt, for the history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttemptRecord {
    /// 1 for the first.
    pub number: u32,
    /// Its node and fence.
    pub placed: Placed,
    /// How it went.
    pub course: Course,
    /// The progress that it last reported.
    pub progress: Option<Progress>,
    /// Whether it continues after the job has waited for steps, so that what the attempt before has written still counts.
    #[serde(default)]
    pub resumes: bool,
    /// The last budget that had no room for one of its requests (R90).
    #[serde(default)]
    pub budget_met: Option<Box<quorla_api::BudgetMet>>,
}

/// How an attempt went.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Course {
    /// It has not ended.
    Open,
    /// Its agent reported this.
    Ended {
        /// When it was recorded.
        at: Millis,
        /// What was reported.
        end: AttemptEnd,
        /// Why it was stopped, if it was.
        stopped: Option<StopCause>,
    },
    /// Its node's epoch ended first; nothing that it reports later is accepted (I3).
    Lost {
        /// When.
        at: Millis,
    },
}

/// A storage incarnation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorageRecord {
    /// The data directory.
    pub storage: StorageId,
    /// Its node.
    pub node: NodeKey,
    /// Its id as a Raft member.
    pub raft: RaftId,
}

/// The cluster's own record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterRecord {
    /// Its id.
    pub cluster: ClusterId,
    /// The roots of its certificates, oldest first; at most [`crate::limits::ROOTS_MAX`].
    pub roots: Vec<Root>,
    /// When it was founded.
    pub founded_at: Millis,
    /// The target number of voters; odd.
    pub voters: u32,
    /// Set while another cluster has taken over from it (R98).
    #[serde(default)]
    pub takeover: Option<crate::takeover::Takeover>,
    /// The newest scheduled backup that a leader has seen.
    #[serde(default)]
    pub last_backup: Option<crate::files::BackupNote>,
    /// Set once the cluster is encrypted. So that it can be read, this record is never sealed, and must hold no data of users.
    #[serde(default)]
    pub data_key: Option<crate::encryption::WrappedKey>,
}

/// A remembered request (R10).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestRecord {
    /// Who asked.
    pub principal: Principal,
    /// Digest of the request.
    #[serde(with = "serde_bytes")]
    pub digest: [u8; 16],
    /// Its idempotency key, as stored in the key table.
    #[serde(with = "serde_bytes")]
    pub key: Option<[u8; 16]>,
    /// The reply that it got.
    pub reply: Reply,
    /// The job that repeats it whenever it begins again. It is remembered while that job or its retry may do so. Since version 4.
    #[serde(default)]
    pub kept_for: Option<JobId>,
}

/// The ledger's own counters and clock; written with every entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetaRecord {
    /// Ledger time (R7).
    pub clock: Millis,
    /// Index of the last entry with commands.
    pub index: u64,
    /// Generation of fences; raised by restore and recover.
    pub generation: u16,
    /// Last assignment sequence.
    pub fence_sequence: u64,
    /// Last rank given to a job.
    pub order: u64,
    /// Last epoch.
    pub epoch: u64,
    /// Last node id.
    pub node: u32,
    /// Storages ever admitted.
    pub storages: u64,
    /// Sequence of the next event.
    pub event_next: u64,
    /// Sequence of the first event still stored.
    pub event_first: u64,
    /// Bytes of stored event pages.
    pub event_bytes: Bytes,
    /// Requests are forgotten up to and including this one; none, before the first expiry.
    pub request_horizon: Option<JobId>,
    /// Requests remembered.
    pub requests: u64,
    /// Bytes of the specifications and tails of jobs that have not ended.
    pub live_bytes: Bytes,
    /// Ended jobs stored.
    pub ended_jobs: u64,
    /// Bytes of their records, specifications and tails.
    pub ended_bytes: Bytes,
    /// Ended arrays stored whose items no other array reads.
    pub ended_arrays: u64,
    /// Their tasks.
    pub ended_tasks: u64,
    /// Bytes of all that is stored of them.
    pub ended_array_bytes: Bytes,
    /// The last link of the chain that is kept for `AssertHash`, with its index.
    pub kept_link: (u64, ChainHash),
    /// The chain, up to and including this entry.
    pub chain: ChainHash,
    /// The newest version of commands that was ever applied. A build that does not know it can't read the tables (R8).
    pub command_version: u8,
    /// Bytes of the states of functions, with all versions that are kept.
    #[serde(default)]
    pub state_bytes: Bytes,
    /// Bytes of cached results.
    #[serde(default)]
    pub cache_bytes: Bytes,
    /// The number of the newest team, also after its removal.
    #[serde(default)]
    pub last_team: TeamId,
    /// Rises with every change of a service or an instance.
    #[serde(default)]
    pub directory_version: u64,
    /// Jobs, arrays and tasks that wait for the archive. `None` until that is first turned on.
    #[serde(default)]
    pub unarchived: Option<u64>,
    /// The counters of erasures.
    #[serde(default)]
    pub erasures: crate::erasure::Erasures,
    /// The last restore from a backup.
    #[serde(default)]
    pub restore: Option<LastRestore>,
}

/// A restore from a backup. Work that the backup has as waiting may have run before it (R154).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastRestore {
    /// When it was made.
    pub at: Millis,
    /// The last rank that the backup has given to a job.
    pub order: u64,
    /// The generation that it has begun.
    pub generation: u16,
}

impl AttemptRecord {
    /// The file sets that it has left behind.
    #[must_use]
    pub fn saved(&self) -> Option<&quorla_api::Saved> {
        match &self.course {
            Course::Ended { end, .. } => end.saved.as_deref(),
            Course::Open | Course::Lost { .. } => None,
        }
    }
}

impl JobRecord {
    /// Whether masking has changed the result of its last attempt (R166).
    #[must_use]
    pub fn has_masked_result(&self) -> bool {
        self.attempts.last().is_some_and(|last| matches!(&last.course, Course::Ended { end, .. } if end.masked.result))
    }
}

impl JobState {
    /// Whether it is a final state.
    pub const fn is_ended(&self) -> bool {
        self.ended_at().is_some()
    }

    /// When it ended.
    pub const fn ended_at(&self) -> Option<Millis> {
        match self {
            Self::Succeeded { at }
            | Self::Failed { at, .. }
            | Self::Cancelled { at }
            | Self::DeadlineExceeded { at, .. } => Some(*at),
            _ => None,
        }
    }

    /// Where its attempt is assigned, if it is running or stopping.
    pub const fn placed(&self) -> Option<&Placed> {
        match self {
            Self::Running(placed) | Self::Stopping { placed, .. } => Some(placed),
            _ => None,
        }
    }
}
