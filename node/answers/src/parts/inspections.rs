//! Asks the other nodes for their status over the cluster link, when a client lists all nodes.
//!
//! Only one round of questions runs at a time, and requests that arrive meanwhile share it. So many clients cost the
//! other nodes no more than one does (R21). The answers are hints, and are awaited for at most `INSPECT_MAX` (R20).
//!
//! In a large cluster only the members are asked. They also answer for the nodes that listen to them.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use futures::{
    FutureExt as _,
    future::{BoxFuture, Shared, join_all},
};
use quorla_actors::kind::process::Stall;
use quorla_api::TeamId;
use quorla_node_base::identity::KeyId;
use quorla_node_network::{
    endpoint::PeerAddress,
    gossip::{Member, Members},
    inspection::{GatewayReport, Inspection, ReportPart},
    link::{ClusterLink, ClusterLoad},
};
use tokio::{sync::watch, time::Instant};

/// How long a request waits for the answers of the other nodes.
const INSPECT_MAX: Duration = Duration::from_millis(500);

/// With more nodes without a ledger than this, the members answer for them.
const FEW: usize = 8;
/// Nodes without a ledger that are asked directly, because no member has answered for them.
const ASKED_MAX: usize = 64;

/// A stall takes longer than this to begin or to end.
const STALLS_FRESH: Duration = Duration::from_secs(3);

/// Nodes by key, as they describe themselves.
pub(crate) type InspectionsByNode = Arc<BTreeMap<KeyId, Inspection>>;

/// Asks the other nodes for their status.
pub(crate) struct Inspections {
    own: KeyId,
    link: ClusterLink,
    members: watch::Receiver<Members>,
    round: Mutex<Option<Shared<BoxFuture<'static, InspectionsByNode>>>>,
    /// The stalls of the other nodes, and when they were asked.
    stalls: Mutex<Option<(Instant, Vec<Stall>)>>,
}

impl Inspections {
    pub(crate) fn new(own: KeyId, link: ClusterLink, members: watch::Receiver<Members>) -> Self {
        Self { own, link, members, round: Mutex::default(), stalls: Mutex::default() }
    }

    /// The status of every other live member. Leaves out those that are silent, or too far away for a new link.
    pub(crate) async fn all(&self) -> InspectionsByNode {
        let round = {
            let mut current = self.round.lock().unwrap_or_else(PoisonError::into_inner);
            let under_way = current.take().filter(|round| round.peek().is_none());
            current.insert(under_way.unwrap_or_else(|| self.begin())).clone()
        };
        round.await
    }

    /// The attempts that stall at their memory limit, on all nodes. Open pages ask every second, so a recent answer is given again.
    pub(crate) async fn stalls(&self) -> Vec<Stall> {
        let recent = self.stalls.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut stalls = match recent.filter(|(at, _)| at.elapsed() < STALLS_FRESH) {
            Some((_, stalls)) => stalls,
            None => {
                let stalls: Vec<Stall> = self.all().await.values().flat_map(|node| node.stalls.clone()).collect();
                *self.stalls.lock().unwrap_or_else(PoisonError::into_inner) = Some((Instant::now(), stalls.clone()));
                stalls
            }
        };
        stalls.extend(self.link.stalls().list());
        stalls
    }

    /// Asks nodes for the load of their instances.
    pub(crate) fn load(&self) -> ClusterLoad {
        ClusterLoad::new(self.link.clone(), self.members.clone())
    }

    /// What the gateways say about a service, by the name of their node.
    pub(crate) async fn gateways(
        &self,
        team: TeamId,
        service: &str,
        part: ReportPart,
    ) -> BTreeMap<String, GatewayReport> {
        let members = self.members.borrow().clone();
        let described = described_by_members(self.own, &self.link, &members).await;
        self.load().of_gateways(team, service, part, &described, to_ask(&members, &described)).await
    }

    /// The links over which nodes are asked.
    pub(crate) const fn link(&self) -> &ClusterLink {
        &self.link
    }

    fn begin(&self) -> Shared<BoxFuture<'static, InspectionsByNode>> {
        let own = self.own;
        let link = self.link.clone();
        let members = self.members.borrow().clone();
        let ask = async move {
            let mut described = described_by_members(own, &link, &members).await;
            let others = to_ask(&members, &described).into_iter().filter(|member| member.key != own);
            let asked: Vec<_> = others.map(|member| inspect(&link, address(&member))).collect();
            described.extend(join_all(asked).await.into_iter().flatten());
            Arc::new(described)
        };
        ask.boxed().shared()
    }
}

async fn inspect(link: &ClusterLink, peer: PeerAddress) -> Option<(KeyId, Inspection)> {
    Some((peer.key, link.inspect(&peer, INSPECT_MAX).await.ok()?))
}

/// Empty in a small cluster, where each node gives a newer description itself.
async fn described_by_members(own: KeyId, link: &ClusterLink, live: &[Member]) -> BTreeMap<KeyId, Inspection> {
    if live.iter().filter(|member| member.is_proxied).count() <= FEW {
        return BTreeMap::new();
    }
    let members: Vec<PeerAddress> = live.iter().filter(|it| !it.is_proxied && it.key != own).map(address).collect();
    let asked: Vec<_> = members.iter().map(|member| link.followers_of(member, INSPECT_MAX)).collect();
    let answers = join_all(asked).await;
    let mut described = link.followers().all();
    described.extend(answers.into_iter().flatten().flatten());
    described
}

/// The members, and a bounded number of the other nodes that are not described yet.
fn to_ask(live: &[Member], described: &BTreeMap<KeyId, Inspection>) -> Vec<Member> {
    let missing = live.iter().filter(|member| member.is_proxied && !described.contains_key(&member.key));
    live.iter().filter(|member| !member.is_proxied).chain(missing.take(ASKED_MAX)).cloned().collect()
}

fn address(member: &Member) -> PeerAddress {
    PeerAddress { key: member.key, address: member.address.clone() }
}
