//! What gateways need of the ledger: all services, with their routes and ready instances.

use serde::{Deserialize, Serialize};

use super::{Duty, Route, Service, UpdatePolicy};
use crate::{
    ids::{Fence, JobId, NodeId, NodeKey, TeamId},
    ledger::Ledger,
    limits::STREAMS_DRAIN_SHORT,
    units::Millis,
};

/// All services, as of one entry. It can be sent to nodes that hold no ledger.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directory {
    /// See [`Ledger::directory_version`].
    pub version: u64,
    /// By team and name.
    pub services: Vec<ListedService>,
}

/// A service in the [`Directory`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedService {
    /// Its team.
    pub team: TeamId,
    /// Its name.
    pub name: String,
    /// The route that is in effect.
    pub route: Option<Route>,
    /// Whether it is paused, or scaled to 0 by hand. No instance starts then, so a request need not wait for one.
    pub is_stopped: bool,
    /// Its instances that take requests.
    pub endpoints: Vec<Endpoint>,
    /// How its instances drain, whichever version they were started for (R116). `None` only from a node whose ledger is not raised yet.
    #[serde(default)]
    pub draining: Option<Draining>,
}

/// How long an instance that is stopped can finish what is open, before the signal (R83).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draining {
    /// The time for everything.
    pub requests: Millis,
    /// The time for streams, once nothing else is open.
    pub streams: Millis,
}

/// An instance that takes requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "ServiceEndpoint")]
pub struct Endpoint {
    /// Its job.
    pub job: JobId,
    /// Its attempt.
    pub fence: Fence,
    /// Its number.
    pub number: u32,
    /// The version that it was started for.
    pub version: u32,
    /// Its node.
    pub node: NodeId,
    /// The key of that node.
    pub node_key: NodeKey,
    /// Its `PORT`.
    pub port: u16,
    /// Whether the lease of its node has lapsed. It may still run (R85), and is the last choice.
    pub is_cut_off: bool,
}

impl Ledger {
    /// A number that changes whenever [`Self::directory`] does. It is 0 until the first service is applied.
    #[must_use]
    pub const fn directory_version(&self) -> u64 {
        self.meta.directory_version
    }

    /// Takes time in proportion to the number of services and instances, and reads no record.
    #[must_use]
    pub fn directory(&self) -> Directory {
        let listed = self.all_services().map(|service| {
            let record = service.record();
            let is_fixed = record.reason == super::CountReason::ByHand || record.target.instances.max == 0;
            ListedService {
                team: record.team,
                name: record.name.clone(),
                route: record.route().cloned(),
                is_stopped: record.is_paused || (is_fixed && record.count == 0),
                endpoints: service.endpoints(),
                draining: Some(Draining::of(&record.target.policy)),
            }
        });
        Directory { version: self.directory_version(), services: listed.collect() }
    }
}

impl Draining {
    /// A stream may never end. That is an outage if the replacement waits for it.
    fn of(policy: &UpdatePolicy) -> Self {
        let requests = Millis(policy.drain_ms);
        let usual = if policy.stop_first { STREAMS_DRAIN_SHORT } else { requests };
        Self { requests, streams: policy.drain_streams_ms.map_or(usual, Millis) }
    }
}

impl Service<'_> {
    /// Its instances that take requests.
    #[must_use]
    pub fn endpoints(&self) -> Vec<Endpoint> {
        let serving = self.instances().filter(|live| live.duty() == Duty::Serving && live.instance.is_ready);
        let endpoints = serving.filter_map(|live| {
            let node = live.node?;
            Some(Endpoint {
                job: live.job.id,
                fence: live.job.state.placed()?.fence,
                number: live.instance.terms.number,
                version: live.instance.terms.version,
                node: node.id,
                node_key: node.key,
                port: live.instance.port?,
                is_cut_off: !node.up,
            })
        });
        endpoints.collect()
    }
}
