//! What a node tells other nodes about its own process. These are hints: no decision of the ledger depends on them.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use quorla_actors::kind::process::Stall;
use quorla_api::{LoggedRequest, NodeEncryption, TeamId};
use quorla_gateway::Minute;
use quorla_models::ProviderReport;
use quorla_node_base::identity::KeyId;
use serde::{Deserialize, Serialize};

/// What a node says about itself.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Inspection {
    /// Its name.
    pub name: String,
    /// The program's version.
    pub version: String,
    /// How long its process has run; `0` in what `ClusterLink::start` is given.
    pub uptime_ms: u64,
    /// Local actors that run in it; `0` in what `ClusterLink::start` is given.
    pub actors: u64,
    /// The address of its HTTP server; `None` from a version that does not report it.
    #[serde(default)]
    pub http_address: Option<String>,
    /// Its resident memory, measured when it is asked.
    #[serde(default)]
    pub rss_bytes: Option<u64>,
    /// Its attempts that stall at their memory limit.
    #[serde(default)]
    pub stalls: Vec<Stall>,
    /// Whether jobs that name no user run as the user of the node.
    #[serde(default)]
    pub lends_its_user: bool,
    /// The state of the model providers, as that node sees it.
    #[serde(default)]
    pub providers: Vec<ProviderReport>,
    /// Its gateway; `None` from a version without one.
    #[serde(default)]
    pub gateway: Option<GatewayState>,
    /// How far it is with encryption at rest; `None` if it has no key.
    #[serde(default)]
    pub encryption: Option<NodeEncryption>,
}

/// What a node says about its gateway.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GatewayState {
    /// `None` while its port for routes is closed.
    pub url: Option<String>,
    /// Whether it has answered a request in the last hour.
    pub has_traffic: bool,
}

/// What a gateway tells other nodes about itself and one service.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct GatewayReport {
    /// `None` while its port for routes is closed.
    pub url: Option<String>,
    /// Its counts of requests for each minute.
    pub minutes: Vec<Minute>,
    /// Its latest requests, if it was asked for them.
    #[serde(default)]
    pub requests: Vec<LoggedRequest>,
    /// When its node started, and so its counts. `None` from a version that does not report it.
    #[serde(default)]
    pub started_ms: Option<u64>,
}

/// What a gateway is asked about one service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReportPart {
    /// Its counts of requests.
    #[default]
    Counts,
    /// Its latest requests.
    Requests,
    /// Those of them with a status of 400 or more.
    Errors,
}

/// The gateway of this node, as far as other nodes ask about it.
pub trait InspectedGateway: Send + Sync {
    /// Its address, and whether it is used.
    fn state(&self) -> GatewayState;

    /// Its address, and what it knows of one service.
    fn report(&self, team: TeamId, service: &str, part: ReportPart) -> GatewayReport;
}

/// A longer description is not kept, so that those of all nodes fit into one frame of a link. Its node is asked directly.
const DESCRIPTION_BYTES_MAX: usize = 3 << 10;

/// The newest description of each node without a ledger that listens to this member. Clones share them.
///
/// Each sends its description whenever it confirms a message, so every two seconds. A list of a thousand nodes then takes one
/// question for each member, and no link to any other node.
#[derive(Clone, Default)]
pub struct Followers(Arc<Mutex<BTreeMap<KeyId, Inspection>>>);

impl Followers {
    /// Stores a description, which is given as JSON.
    pub(crate) fn note(&self, node: KeyId, description: &[u8]) {
        let fitting = Some(description).filter(|description| description.len() <= DESCRIPTION_BYTES_MAX);
        match fitting.and_then(|description| serde_json::from_slice(description).ok()) {
            Some(description) => drop(self.lock().insert(node, description)),
            None => self.forget(node),
        }
    }

    pub(crate) fn forget(&self, node: KeyId) {
        self.lock().remove(&node);
    }

    /// The descriptions, by node.
    pub fn all(&self) -> BTreeMap<KeyId, Inspection> {
        self.lock().clone()
    }

    /// All descriptions by key, as JSON.
    pub(crate) fn answer(&self) -> serde_json::Result<Vec<u8>> {
        let by_key: BTreeMap<String, Inspection> =
            self.all().into_iter().map(|(key, description)| (key.to_string(), description)).collect();
        serde_json::to_vec(&by_key)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<KeyId, Inspection>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
