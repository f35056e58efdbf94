//! Why a job does not run yet, where it runs, or how it ended.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::job::JobView;
use super::queue::PauseView;
use crate::ids::JobId;

/// A job with everything that decides when it runs. Times are milliseconds since 1970 of the cluster's clock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobExplanation {
    /// The job, its attempts included.
    pub job: JobView,
    /// The reason for its state, in a sentence.
    pub why: String,
    /// The cluster's time of this answer: the remaining time of a timeout counts from here.
    pub now_ms: u64,
    /// When it entered its state, if known.
    pub since_ms: Option<u64>,
    /// For a queued job: the jobs that are ahead of it.
    pub ahead: Option<JobsAhead>,
    /// How often a later job was placed first, while this one would have fitted on some node.
    pub overtaken: u32,
    /// The node that is kept free for it.
    pub reserved_node: Option<String>,
    /// For a queued job that fits nowhere now: every node by name, with the reason.
    pub nodes: Vec<NodeRejection>,
    /// Its timeouts that are running.
    pub deadlines: Vec<JobDeadline>,
    /// Who paused its queue, while it has not ended.
    pub queue_paused: Option<PauseView>,
    /// For a job that has failed or exceeded its deadline: where and why, and how to repeat it.
    #[serde(default)]
    pub diagnosis: Option<Box<Diagnosis>>,
}

/// What a person needs to act on a failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Diagnosis {
    /// The due time of its run, in the time zone of the schedule, as in RFC 3339.
    pub due: Option<String>,
    /// Where the failure began: the job itself, or the first of its steps or tasks that has failed.
    pub job: JobId,
    /// If that is a task: its item, or its index.
    pub item: Option<String>,
    /// The last line of its standard error, the error of its function, or else the reason for its end.
    pub error: Option<String>,
    /// The command line that repeats the work, if it can be repeated.
    pub command: Option<String>,
}

/// Queued jobs that are ahead of this one: they have a higher priority, or are older. They are counted over all queues
/// that are not paused, because nodes serve all queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobsAhead {
    /// How many were counted.
    pub jobs: u32,
    /// Whether there are more than were counted.
    pub more: bool,
}

impl fmt::Display for JobsAhead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let more = if self.more { "more than " } else { "" };
        write!(f, "{more}{}", self.jobs)
    }
}

/// Why one node can't take a job now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeRejection {
    /// The node's name.
    pub node: String,
    /// The reason.
    pub reason: RejectionReason,
    /// The shortage, if the node has too few resources.
    pub shortage: Option<Shortage>,
    /// The constraint that its labels don't meet, as a submitter writes it.
    pub constraint: Option<String>,
    /// The job that the node is reserved for.
    pub reserved_for: Option<JobId>,
    /// All this in words.
    pub detail: String,
}

/// Why a node can't take a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RejectionReason {
    /// Its lease has lapsed.
    Down,
    /// It is draining.
    Draining,
    /// It is about to stop.
    Stopping,
    /// A constraint on its labels does not hold.
    LabelDiffers,
    /// It is too small for the job, even when idle.
    TooSmall,
    /// It has too few free resources.
    TooBusy,
    /// It is reserved for a job that has waited longer.
    Reserved,
    /// Its disk is nearly full.
    DiskLow,
}

impl RejectionReason {
    /// The stable text, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Down => "down",
            Self::Draining => "draining",
            Self::Stopping => "stopping",
            Self::LabelDiffers => "label_differs",
            Self::TooSmall => "too_small",
            Self::TooBusy => "too_busy",
            Self::Reserved => "reserved",
            Self::DiskLow => "disk_low",
        }
    }
}

impl fmt::Display for RejectionReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The first resource that a node lacks, in the order CPU, memory, slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Shortage {
    /// The resource.
    pub resource: ScarceResource,
    /// What the job needs.
    pub needs: u64,
    /// What the node has left.
    pub free: u64,
    /// What the node has in all.
    pub total: u64,
}

/// A resource that a node can lack, with its unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ScarceResource {
    /// CPU, in thousandths.
    CpuMilli,
    /// Memory, in bytes.
    MemoryBytes,
    /// Slots.
    Slots,
}

/// A running timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobDeadline {
    /// Which timeout it is.
    pub timeout: JobTimeout,
    /// When it passes.
    pub at_ms: u64,
}

/// A job's timeouts, as a submitter names them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum JobTimeout {
    /// The limit on its time in the queue.
    Queue,
    /// The limit on its attempt.
    Attempt,
    /// The limit on the whole job.
    Job,
}

impl fmt::Display for JobTimeout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Queue => "queue timeout",
            Self::Attempt => "attempt timeout",
            Self::Job => "job timeout",
        })
    }
}
