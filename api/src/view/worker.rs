//! The orders that a worker gets, and workers as others see them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::files::{FilesDigest, FilesFrom, JobFiles};
use crate::ids::JobId;
use crate::job::Function;
use crate::limits::RESULT_BYTES_MAX;
use crate::payload::Payload;

/// A worker's next orders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WorkPage {
    /// The orders, in sequence.
    pub orders: Vec<WorkOrder>,
    /// `after` of the next request.
    pub next: u64,
    /// The worker's lease: it may keep running its calls for this many milliseconds, counted from when it *sent* the
    /// request (R16). After that they all run elsewhere, or soon will.
    pub lease_ms: u64,
    /// Whether the node is withdrawing. The worker may finish its current calls here, but must get new ones from
    /// another node.
    pub closing: bool,
}

/// An order for a worker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WorkOrder {
    /// Run this call.
    Run(Box<Call>),
    /// Stop this call: it was cancelled, timed out, or must run elsewhere.
    Stop {
        /// The attempt.
        fence: u64,
        /// Milliseconds until the worker ends it by force, if it can.
        grace_ms: u64,
    },
}

/// A call of a function: one attempt of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Call {
    /// The job.
    pub job: JobId,
    /// The attempt's fencing token, higher than that of any earlier attempt. Pass it to the systems that the call
    /// changes (I4).
    pub fence: u64,
    /// 1 for the job's first attempt.
    pub attempt: u32,
    /// The function.
    pub function: String,
    /// Its input. The libraries write it as JSON.
    pub input: Payload,
    /// When its time is up, in milliseconds since 1970.
    pub deadline_ms: Option<u64>,
    /// For a task of an array: its index.
    pub array_index: Option<u32>,
    /// Its key, if it has one.
    #[serde(default)]
    pub key: Option<String>,
    /// What the function remembers for this key, from the last call that has succeeded.
    #[serde(default)]
    pub state: Option<Payload>,
    /// Set if the job has waited for these steps, and continues: its earlier output still counts, and must not be
    /// written again.
    #[serde(default)]
    pub awaited: Vec<JobId>,
    /// The file sets that the job was given.
    #[serde(default)]
    pub files: Vec<JobFiles>,
    /// If set, `input` is empty, and the input is the file `input` of this set.
    #[serde(default)]
    pub large_input: Option<FilesDigest>,
    /// Whether the job has recorded steps, which it can fetch in bulk.
    #[serde(default)]
    pub has_steps: bool,
    /// For a job of a definition: the parameters and the due time of its run, and the steps that have failed.
    #[serde(default)]
    pub origin: Option<Box<crate::definition::Origin>>,
    /// The parent for the spans of the function, if the job has a trace.
    #[serde(default)]
    pub traceparent: Option<crate::Traceparent>,
    /// Which of its `files` earlier steps of its run have saved, and what they have removed.
    #[serde(default)]
    pub files_from: Vec<FilesFrom>,
    /// If the worker offers several versions of the function: the one to run. Null then means the one without a version.
    #[serde(default)]
    pub version: Option<String>,
    /// How large its result and state may be. Without this, both limits are `limits::RESULT_BYTES_MAX`.
    #[serde(default)]
    pub value_limits: Option<ValueLimits>,
    /// The context that the job was submitted with, or has inherited as a step.
    #[serde(default)]
    pub context: BTreeMap<String, String>,
    /// Whether it is a run of a trial. The worker then runs no local step, and fails the call unless the function allows trials.
    #[serde(default)]
    pub is_trial: bool,
}

/// How many bytes a call may send to the ledger. A larger result must become a file set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ValueLimits {
    /// Of its result and its state together, and of the result of each local step.
    pub total_bytes_max: u32,
    /// Of its own result.
    pub result_bytes_max: u32,
}

impl ValueLimits {
    /// Limits of these sizes.
    ///
    /// # Panics
    /// If one has 4 GiB or more.
    #[must_use]
    pub fn new(total_bytes_max: usize, result_bytes_max: usize) -> Self {
        let narrow = |bytes| u32::try_from(bytes).expect("a value fits a frame");
        Self { total_bytes_max: narrow(total_bytes_max), result_bytes_max: narrow(result_bytes_max) }
    }

    /// `total_bytes_max`, as a length.
    #[must_use]
    pub fn total(self) -> usize {
        usize::try_from(self.total_bytes_max).unwrap_or(usize::MAX)
    }

    /// The bytes that are left for the call's result beside a state of this size.
    #[must_use]
    pub fn result_beside(self, state_bytes: usize) -> usize {
        self.total().saturating_sub(state_bytes).min(usize::try_from(self.result_bytes_max).unwrap_or(usize::MAX))
    }
}

impl Default for ValueLimits {
    fn default() -> Self {
        Self::new(RESULT_BYTES_MAX, RESULT_BYTES_MAX)
    }
}

/// A worker as others see it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WorkerView {
    /// Its name.
    pub name: String,
    /// The node that it is connected to.
    pub node: String,
    /// The functions that it offers.
    pub functions: Vec<Function>,
    /// Calls that it takes at once.
    pub slots: u32,
    /// Calls that it is running.
    pub running: u32,
    /// When it registered, in milliseconds since 1970.
    pub since_ms: u64,
    /// Whether it is closing, and takes no new calls.
    pub closing: bool,
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// Its team. None: `default`.
    #[serde(default)]
    pub team: Option<String>,
}
