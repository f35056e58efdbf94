//! Queues as a server sees them: how many jobs wait and run in each, and whether it is paused.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer, ser::SerializeStruct as _};

use crate::queue::QueueLimits;

/// Who paused something, and since when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PauseView {
    /// The fingerprint of the caller's key or token.
    pub by: String,
    /// When, in milliseconds since 1970 of the cluster's clock.
    pub since_ms: u64,
    /// The reason that was given.
    pub reason: Option<String>,
    /// The name of that key or token, if the cluster knows it.
    #[serde(default)]
    pub by_name: Option<String>,
}

/// A queue that has jobs that have not ended, or is paused. Tasks of arrays count as jobs.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct QueueView {
    /// Its name.
    pub name: String,
    /// Who paused it, if it is paused.
    pub paused: Option<PauseView>,
    /// Jobs that wait for a node. In a paused queue, they also wait for it to be resumed.
    pub waiting: u64,
    /// Jobs that are paused themselves, or by their array.
    pub held: u64,
    /// A copy of `delayed` that only the binary protocol has, because a field can't leave its bytes.
    #[doc(hidden)]
    #[schemars(skip)]
    #[serde(default)]
    pub pausing: u64,
    /// Jobs that run.
    pub running: u64,
    /// Jobs that are being stopped.
    pub stopping: u64,
    /// When the oldest job that waits for a node was accepted. `None` if no job waits.
    pub oldest_waiting_ms: Option<u64>,
    /// True if `oldest_waiting_ms` was not looked up, because the jobs of all queues have too many different
    /// requirements.
    pub oldest_unsought: bool,
    /// Its recent throughput. `None` if the answering node is not the leader.
    pub flow: Option<QueueFlow>,
    /// Jobs that wait for a time, for their steps or for other jobs.
    #[serde(default)]
    pub delayed: u64,
    /// Its rate and concurrency limits.
    #[serde(default)]
    pub limits: QueueLimits,
    /// The label by which it is shared fairly.
    #[serde(default)]
    pub fair_by: Option<String>,
    /// For how many milliseconds its ended jobs are kept, if that is not `retention.hot`.
    #[serde(default)]
    pub retention_ms: Option<u64>,
    /// Set while its breaker has tripped.
    #[serde(default)]
    pub tripped: Option<Tripped>,
}

/// The state of a breaker that has tripped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Tripped {
    /// The failed attempts in a row.
    pub failures: u32,
    /// From when the next job is tried, in milliseconds since 1970 of the cluster's clock.
    pub until_ms: u64,
}

impl QueueView {
    /// An empty queue with default settings.
    #[must_use]
    pub fn idle(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            paused: None,
            waiting: 0,
            held: 0,
            pausing: 0,
            running: 0,
            stopping: 0,
            oldest_waiting_ms: None,
            oldest_unsought: false,
            flow: None,
            delayed: 0,
            limits: QueueLimits::default(),
            fair_by: None,
            retention_ms: None,
            tripped: None,
        }
    }
}

/// Written by hand, because a derive can't leave a field out of JSON alone.
impl Serialize for QueueView {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Every field is named, so that a new one does not compile until it is written.
        let Self {
            name,
            paused,
            waiting,
            held,
            pausing,
            running,
            stopping,
            oldest_waiting_ms,
            oldest_unsought,
            flow,
            delayed,
            limits,
            fair_by,
            retention_ms,
            tripped,
        } = self;
        let is_binary = !serializer.is_human_readable();
        let mut fields = serializer.serialize_struct("QueueView", 14 + usize::from(is_binary))?;
        fields.serialize_field("name", name)?;
        fields.serialize_field("paused", paused)?;
        fields.serialize_field("waiting", waiting)?;
        fields.serialize_field("held", held)?;
        if is_binary {
            fields.serialize_field("pausing", pausing)?;
        }
        fields.serialize_field("running", running)?;
        fields.serialize_field("stopping", stopping)?;
        fields.serialize_field("oldest_waiting_ms", oldest_waiting_ms)?;
        fields.serialize_field("oldest_unsought", oldest_unsought)?;
        fields.serialize_field("flow", flow)?;
        fields.serialize_field("delayed", delayed)?;
        fields.serialize_field("limits", limits)?;
        fields.serialize_field("fair_by", fair_by)?;
        fields.serialize_field("retention_ms", retention_ms)?;
        fields.serialize_field("tripped", tripped)?;
        fields.end()
    }
}

/// The throughput of a queue over the last `limits::QUEUE_FLOW_MS`, or since the leader took over if that is shorter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QueueFlow {
    /// The length of the measured period, in milliseconds.
    pub span_ms: u64,
    /// True if the period is shorter than the window, because the leader took over recently.
    pub since_leading: bool,
    /// Jobs that were accepted. Each task of an array counts as one.
    pub submitted: u64,
    /// Attempts assigned.
    pub started: u64,
    /// Jobs that ended, including tasks that ended with their array.
    pub ended: u64,
}

/// One page of queues, by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QueuePage {
    /// The queues.
    pub queues: Vec<QueueView>,
    /// `after` of the next page. `None` if this is the last page.
    pub next: Option<String>,
    /// The cluster's time of this answer, in milliseconds since 1970.
    pub now_ms: u64,
}
