//! What makes a definition a service: how many instances it has, when they are ready, and how they are replaced.
//!
//! Each instance is a job, and so is each update. These types say what is wanted; they know nothing of what runs.

mod check;

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::definition::Definition;

/// How many instances a service has. With `queue`, `cpu` or `requests`, it has as many as the highest of them asks for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Instances {
    /// At least this many. Default: 1.
    pub min: u32,
    /// At most this many. Default: 1.
    pub max: u32,
    /// One on every node that fits, in place of `min` and `max`. Default: false.
    pub every_node: bool,
    /// A label of nodes over whose values the instances are spread, before they are spread over nodes. Default: `zone`.
    pub spread: Option<String>,
    /// Scales with the waiting and running jobs of this queue. Default: none.
    pub queue: Option<String>,
    /// With `queue`: jobs for each instance. Default: 1.
    pub jobs: Option<u32>,
    /// Scales so that each instance uses this percentage of the CPU that it claims, or of one core. Default: none.
    pub cpu: Option<u32>,
    /// Scales so that each instance has this many open requests. Default: none.
    pub requests: Option<u32>,
    /// Milliseconds for which the load must be lower before instances are stopped. Default: 60,000.
    pub cooldown_ms: u64,
}

/// When an instance is ready. At most one of `path`, `tcp`, `command` and `worker` is set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HealthCheck {
    /// A GET request for this path at `PORT` gets a status below 400.
    pub path: Option<String>,
    /// `PORT` accepts a connection. This is the default for a service with a route.
    pub tcp: bool,
    /// This command exits with 0.
    pub command: Vec<String>,
    /// True: it has registered a worker. False: its process is running. Default: true for a service that scales with a
    /// queue, or whose last good version had workers.
    pub worker: Option<bool>,
    /// Milliseconds between two checks. Default: 2,000.
    pub every_ms: u64,
    /// Milliseconds that one check may take. Default: 2,000.
    pub timeout_ms: u64,
    /// Milliseconds within which a new process must be ready. Default: 300,000.
    pub start_ms: u64,
    /// Failed checks in a row after which it is no longer ready. Default: 3.
    pub failures: u32,
    /// With `path`: the header `Host` of the request, for a server that checks it. Default: `127.0.0.1:PORT`.
    pub host: Option<String>,
}

/// How a new version replaces the instances. Some start first and are watched; then the rest follows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UpdatePolicy {
    /// Instances that start first. Default: as `batch`.
    pub canary: Option<u32>,
    /// Instances that are replaced at a time. Default: 1.
    pub batch: u32,
    /// Starts all new instances at once, beside the old ones. Default: false.
    pub all_at_once: bool,
    /// Stops an old instance before its replacement starts, for nodes that have no room for both. Default: false.
    pub stop_first: bool,
    /// Milliseconds for which the first instances must stay ready. Default: 10,000.
    pub watch_ms: u64,
    /// Whether a person then decides if the rest follows. Default: false.
    pub ask: bool,
    /// Milliseconds within which the next instance must be ready, or else the update is rolled back. Default: 600,000.
    pub deadline_ms: u64,
    /// Milliseconds for which calls that have begun can continue on the old code. Default: until they end.
    pub keep_ms: u64,
    /// Milliseconds for which an instance that is stopped can finish its requests, before it gets the signal. Default: 300,000.
    pub drain_ms: u64,
    /// Whether a job that has begun stays with its version until it ends, in place of `keep_ms`. Files say
    /// `keep = "until-done"`. Files and HTTP requests get it unless they have `keep_ms`, `stop_first` or `exclusive`.
    pub keep_until_done: bool,
    /// Milliseconds for which such an instance keeps its WebSockets and its responses without a length, once nothing else is
    /// open. Default: 3,000 with `stop_first` or `exclusive`, where its replacement waits for it; otherwise as `drain_ms`.
    pub drain_streams_ms: Option<u64>,
    /// Whether the service is updated when one of its named file sets, its image or one of its secrets changes. Default: false.
    pub on_change: bool,
}

/// What shows that an instance is ready.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Probe {
    /// A GET request for this path gets a status below 400.
    Http(String),
    /// Its port accepts a connection.
    Tcp,
    /// This command exits with 0.
    Command(Vec<String>),
    /// It has registered a worker.
    Worker,
    /// Its process is running.
    Running,
}

/// Why a service wants as many instances as it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CountReason {
    /// The definition names the number.
    Fixed,
    /// It has one on every node that fits.
    EveryNode,
    /// The number was set with `service scale`.
    ByHand,
    /// The definition is paused.
    Paused,
    /// An update needs one, to check the new version.
    Update,
    /// The load needs no more than `min`.
    Minimum,
    /// Jobs are waiting or running.
    Jobs {
        /// How many.
        jobs: u64,
        /// Jobs for each instance.
        each: u32,
    },
    /// Its instances use CPU.
    Cpu {
        /// The sum over all instances, in percent of what one claims.
        percent: u64,
        /// The percentage that each should use.
        each: u32,
    },
    /// Requests are open, or are waiting for an instance.
    Requests {
        /// How many.
        open: u64,
        /// Requests for each instance. None: any request needs one instance.
        each: Option<u32>,
    },
}

impl Default for Instances {
    fn default() -> Self {
        Self::exactly(1)
    }
}

impl Instances {
    /// Always this many.
    #[must_use]
    pub const fn exactly(count: u32) -> Self {
        Self {
            min: count,
            max: count,
            every_node: false,
            spread: None,
            queue: None,
            jobs: None,
            cpu: None,
            requests: None,
            cooldown_ms: 60_000,
        }
    }
}

impl Default for HealthCheck {
    fn default() -> Self {
        Self {
            path: None,
            tcp: false,
            command: Vec::new(),
            worker: None,
            every_ms: 2_000,
            timeout_ms: 2_000,
            start_ms: 300_000,
            failures: 3,
            host: None,
        }
    }
}

impl Default for UpdatePolicy {
    fn default() -> Self {
        Self {
            canary: None,
            batch: 1,
            all_at_once: false,
            stop_first: false,
            watch_ms: 10_000,
            ask: false,
            deadline_ms: 600_000,
            keep_ms: 3_600_000,
            drain_ms: 300_000,
            keep_until_done: false,
            drain_streams_ms: None,
            on_change: false,
        }
    }
}

impl Definition {
    /// Makes it a service.
    #[must_use]
    pub fn instances(mut self, instances: Instances) -> Self {
        self.instances = Some(instances);
        self
    }

    /// R105: for a definition that does not say how long old code is kept. A service keeps it until its jobs are done, unless
    /// old code can't run beside the new.
    pub fn keep_code_by_default(&mut self) {
        let stops_first = self.exclusive || self.update.as_ref().is_some_and(|update| update.stop_first);
        if self.instances.is_some() && !stops_first {
            self.update.get_or_insert_default().keep_until_done = true;
        }
    }

    /// What shows that one of its instances is ready. `None` if it does not say, and nothing else in it decides that.
    #[must_use]
    pub fn probe(&self) -> Option<Probe> {
        let health = self.health.clone().unwrap_or_default();
        let has_queue = self.instances.as_ref().is_some_and(|instances| instances.queue.is_some());
        Some(match health {
            HealthCheck { path: Some(path), .. } => Probe::Http(path),
            HealthCheck { tcp: true, .. } => Probe::Tcp,
            HealthCheck { command, .. } if !command.is_empty() => Probe::Command(command),
            HealthCheck { worker: Some(true), .. } => Probe::Worker,
            HealthCheck { worker: Some(false), .. } => Probe::Running,
            _ if self.route.is_some() => Probe::Tcp,
            _ if has_queue => Probe::Worker,
            _ => return None,
        })
    }

    /// R85: whether its instances keep running when their node loses its lease.
    #[must_use]
    pub fn outlives_lease(&self) -> bool {
        self.route.is_some() && !self.exclusive && self.job.counted_resources.is_empty()
    }
}

/// The reason as a part of a sentence, such as `45 jobs, and 20 for each instance`.
impl fmt::Display for CountReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = |count: &u64| if *count == 1 { "" } else { "s" };
        match self {
            Self::Fixed => f.write_str("the definition says so"),
            Self::EveryNode => f.write_str("one on every node that fits"),
            Self::ByHand => f.write_str("set with `quorla service scale`"),
            Self::Paused => f.write_str("the definition is paused"),
            Self::Update => f.write_str("an update starts one instance to check the new version"),
            Self::Minimum => f.write_str("the load needs no more than the minimum"),
            Self::Jobs { jobs, each } => write!(f, "{jobs} job{}, and {each} for each instance", plural(jobs)),
            Self::Cpu { percent, each } => write!(f, "{percent} % CPU in all, and {each} % for each instance"),
            Self::Requests { open, each: None } => write!(f, "{open} open request{}", plural(open)),
            Self::Requests { open, each: Some(each) } => {
                write!(f, "{open} open request{}, and {each} for each instance", plural(open))
            }
        }
    }
}
