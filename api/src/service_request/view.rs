//! Services and their instances, as users see them. Times are milliseconds since 1970.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::JobId;
use crate::view::JobState;

/// A page of services.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServicePage {
    /// At most 500.
    pub services: Vec<ServiceSummary>,
    /// Where the next page begins, if there are more.
    pub next: Option<String>,
}

/// A service in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceSummary {
    /// Its name.
    pub name: String,
    /// The version that its instances should run.
    pub version: u32,
    /// How it is doing.
    pub state: ServiceState,
    /// How many instances it should have.
    pub wanted: u32,
    /// How many are ready, of any version.
    pub ready: u32,
    /// The host and path of its route, if it has one.
    pub route: Option<String>,
    /// Its newest update, which may have ended.
    pub update: Option<UpdateView>,
}

/// How a service is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ServiceState {
    /// All wanted instances are ready.
    Ready,
    /// Fewer instances are ready than are wanted.
    Starting,
    /// An update or a rollback is running.
    Updating,
    /// No instance is wanted.
    Idle,
    /// Its instances keep failing.
    Stuck,
}

/// An update of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpdateView {
    /// Its job.
    pub job: JobId,
    /// The state of that job.
    pub state: JobState,
    /// The version that it deploys.
    pub version: u32,
    /// Whether it returns to the last good version.
    pub is_rollback: bool,
    /// How many instances of that version are ready.
    pub ready: u32,
    /// What it is waiting for, or how it ended, in a sentence.
    pub progress: String,
    /// The question that it waits for, if a person must promote it. The answer `yes` does that.
    pub question: Option<JobId>,
}

/// A service in full.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceView {
    /// Its state.
    pub summary: ServiceSummary,
    /// The last version whose update succeeded. A rollback goes there.
    pub good_version: Option<u32>,
    /// Why that many instances are wanted, in a sentence.
    pub why: String,
    /// Its instances, by number.
    pub instances: Vec<InstanceView>,
    /// The addresses of the ready instances.
    pub endpoints: Vec<InstanceAddress>,
    /// The newest failure of an instance, while the service is stuck or after an update has failed.
    pub failure: Option<InstanceFailure>,
    /// The gateways that serve routes, by the name of their node. Nodes that did not answer are left out.
    pub gateways: Vec<GatewayView>,
    /// The responses that those gateways gave for it in the last hour, the oldest first. Minutes without any are left out.
    pub traffic: Vec<TrafficMinute>,
    /// The versions on which jobs have begun and not ended, the newest first.
    #[serde(default)]
    pub versions: Vec<ServiceVersion>,
    /// The version that a rollback would restore, if there is one.
    #[serde(default)]
    pub rollback_version: Option<u32>,
    /// The gateways whose responses of the last hour are missing in `traffic`, wholly or in part. At most 10.
    #[serde(default)]
    pub traffic_gaps: Vec<TrafficGap>,
}

/// A gateway keeps its counts in memory, so they are lost when its node stops.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrafficGap {
    /// The node.
    pub node: String,
    /// When it started: earlier responses are missing. Null if it did not answer, so that all are missing.
    pub until_ms: Option<u64>,
}

/// A version of a service, with the jobs that depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceVersion {
    /// The version of the definition.
    pub version: u32,
    /// Jobs that have requested a step on it, and have not ended. Steps are not among them.
    pub jobs: u64,
    /// Steps that need it, and have not ended.
    pub steps: u64,
    /// Its instances, in any state.
    pub instances: u32,
    /// When they move to the newest version. None for the newest one, and with `keep = "until-done"`.
    pub kept_until_ms: Option<u64>,
}

/// The gateway of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GatewayView {
    /// The node.
    pub node: String,
    /// Its address, such as `https://10.0.0.1:443`.
    pub url: String,
}

/// The responses for a service in one minute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrafficMinute {
    /// When the minute began.
    pub start_ms: u64,
    /// Those with a status below 400.
    pub succeeded: u64,
    /// Those with a status from 400 to 499.
    pub refused: u64,
    /// Those with a higher status.
    pub failed: u64,
    /// Microseconds within which at least half of the responses began. It is at most 50 % above the median.
    #[serde(default)]
    pub p50_us: Option<u64>,
    /// The same for 99 % of them.
    #[serde(default)]
    pub p99_us: Option<u64>,
}

/// One request to a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoggedRequest {
    /// When it arrived.
    pub at_ms: u64,
    /// Its method.
    pub method: String,
    /// Its path, without the query and without tokens. A long one ends with `…`.
    pub path: String,
    /// The status of its response; 499 if the client left before that.
    pub status: u16,
    /// Microseconds until the response began.
    pub response_us: u64,
    /// The user, token or job that sent it, if the route checks that.
    pub caller: Option<String>,
    /// The address of the client.
    pub address: String,
    /// The job of the last instance that was tried.
    pub instance: Option<JobId>,
    /// The node whose gateway it reached.
    pub node: String,
    /// Its `X-Request-Id`.
    pub request_id: String,
    /// The error code, if the gateway has answered itself.
    pub code: Option<String>,
}

/// One instance of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InstanceView {
    /// Its number: 2 for `web/2`.
    pub number: u32,
    /// Its job.
    pub job: JobId,
    /// The version that it runs.
    pub version: u32,
    /// Whether it gets work.
    pub state: InstanceState,
    /// While it is not ready: why its health check fails.
    pub why: Option<String>,
    /// Its node, once it has one.
    pub node: Option<String>,
    /// Its `PORT`, once its node has reported it.
    pub port: Option<u16>,
    /// When it was placed on its node.
    pub started_ms: Option<u64>,
    /// The CPU that it uses, in thousandths of a core. None if its node did not answer.
    pub cpu_milli: Option<u64>,
    /// The requests of gateways that it has not finished answering. None if its node did not answer.
    pub requests: Option<u32>,
    /// The calls that its workers are running. None if it has no worker.
    pub calls: Option<u32>,
}

/// Whether an instance gets work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum InstanceState {
    /// It waits for a node, or for the end of a delay.
    Pending,
    /// It runs, and is not ready yet.
    Starting,
    /// It gets requests or calls.
    Ready,
    /// It was ready, and now fails its health check.
    Unhealthy,
    /// Its node has lost its lease. It may still answer requests.
    CutOff,
    /// It belongs to an old version, and only continues the calls that began there.
    Kept,
    /// It finishes its requests and calls, and then ends.
    Stopping,
}

/// How an instance failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InstanceFailure {
    /// Its job. None if the cluster could not accept one.
    pub job: Option<JobId>,
    /// What happened, in a sentence.
    pub why: String,
    /// The last lines of its output.
    pub last_lines: Vec<String>,
}

/// The ready instances of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceEndpoints {
    /// The service.
    pub service: String,
    /// One for each ready instance.
    pub endpoints: Vec<InstanceAddress>,
}

/// Where a ready instance listens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InstanceAddress {
    /// `HOST:PORT`: the host that its node advertises, and its `PORT`.
    pub address: String,
    /// Its number.
    pub instance: u32,
    /// Its job.
    pub job: JobId,
    /// The version that it runs.
    pub version: u32,
    /// Its node.
    pub node: String,
}

/// A service after `scale`, `restart` or `move`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceChanged {
    /// Its state.
    pub service: ServiceSummary,
    /// The job that restarts its instances.
    pub update: Option<JobId>,
}

impl ServiceState {
    /// The word that JSON has for it.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Starting => "starting",
            Self::Updating => "updating",
            Self::Idle => "idle",
            Self::Stuck => "stuck",
        }
    }
}

impl InstanceState {
    /// The word that JSON has for it.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Starting => "starting",
            Self::Ready => "ready",
            Self::Unhealthy => "unhealthy",
            Self::CutOff => "cut_off",
            Self::Kept => "kept",
            Self::Stopping => "stopping",
        }
    }
}
