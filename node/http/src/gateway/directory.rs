//! Keeps the gateway's routes and instances current: from this node's ledger, or from the member that it listens to.
//!
//! R85: nothing here expires. Without a leader or a member, the last directory stays. R115: the first one follows a
//! confirmed read.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::pending,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use quorla_actors::instances::{Instances, Serving};
use quorla_api::TeamId;
use quorla_gateway::{Gateway, Instance, InstanceId, Listing, NodeKey};
use quorla_ledger::{
    Ledger,
    service::{Directory, Endpoint, ListedService},
};
use quorla_node_base::identity::KeyId;
use quorla_node_network::{
    gossip::{self, Member, MemberList, Members},
    remote::RemoteLedger,
    source::Source,
    trust::Trust,
};
use quorla_platform::codec::encode;
use serde::{Deserialize, Serialize};
use tokio::{sync::watch, time::sleep};

use super::peers::GatewayPeers;

/// The pause between reads of a ledger that keeps changing. An instance stops getting requests a second before it is
/// stopped.
const LOOK_PAUSE: Duration = Duration::from_millis(20);
/// The pause between two directories for nodes without a ledger. There may be a thousand of them, and each gets all of
/// it.
const PUBLISH_PAUSE_MIN: Duration = Duration::from_millis(200);
/// The rate at which a member sends to all of them together. With an instance on each of many nodes, directories would
/// otherwise starve the log.
const PUBLISHED_BYTES_PER_MS_MAX: usize = 25_000;
/// The pause before a member is asked again.
const ASK_PAUSE: Duration = Duration::from_secs(1);
/// The pause between two looks at the leader, and at this node's instances while there is none.
const SPARES_PAUSE: Duration = Duration::from_millis(200);

/// The directory, with the names of its teams.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct NamedDirectory {
    directory: Directory,
    teams: BTreeMap<TeamId, String>,
    /// For a node without a ledger, which knows only the members: the announcements of the other live nodes with instances.
    hosts: BTreeMap<NodeKey, String>,
}

/// The newest directory that this node has. Clones share it.
#[derive(Clone, Default)]
pub(super) struct Directories {
    newest: watch::Sender<Option<Arc<NamedDirectory>>>,
    published: watch::Sender<Option<Bytes>>,
}

/// The node of this gateway.
pub(super) struct OwnNode {
    pub(super) key: NodeKey,
    pub(super) instances: Instances,
    pub(super) source: Source,
}

impl Directories {
    pub(super) fn subscribe(&self) -> watch::Receiver<Option<Arc<NamedDirectory>>> {
        self.newest.subscribe()
    }

    /// The directory for nodes without a ledger, encoded.
    pub(super) fn published(&self) -> watch::Receiver<Option<Bytes>> {
        self.published.subscribe()
    }

    /// Keeps [`Self::published`] current. Never returns.
    pub(super) async fn publish(self, mut members: watch::Receiver<Members>) {
        let mut newest = self.subscribe();
        loop {
            let named = newest.borrow_and_update().clone();
            let live = members.borrow_and_update().clone();
            let encoded = named.and_then(|named| encode(&named.with_hosts(&live)).ok()).map(Bytes::from);
            if self.published.send_if_modified(|known| std::mem::replace(known, encoded.clone()) != encoded) {
                let bytes = encoded.map_or(0, |encoded| encoded.len());
                sleep(publish_pause(bytes, self.published.receiver_count())).await;
            }
            tokio::select! {
                changed = newest.changed() => changed.expect("this task has a sender"),
                Ok(()) = members.changed() => {}
            }
        }
    }

    /// Resolves when a service has a route.
    pub(super) fn first_route(&self) -> impl Future<Output = ()> + use<> {
        let directories = self.clone();
        let has_route = |named: &Option<Arc<NamedDirectory>>| {
            named.iter().flat_map(|named| &named.directory.services).any(|service| service.route.is_some())
        };
        async move { drop(directories.subscribe().wait_for(has_route).await) }
    }

    /// Never returns.
    pub(super) async fn follow(self, source: Source, trust: Trust, peers: GatewayPeers, member_list: MemberList) {
        trust.caught_up().await;
        if let Source::There(remote) = &source {
            tokio::select! {
                () = self.listen(remote, &peers, &member_list) => {}
                () = remote.taken_up() => {}
            }
        }
        let mut applied = source.applied();
        let mut version = None;
        loop {
            let if_new =
                |ledger: &Ledger| (Some(ledger.directory_version()) != version).then(|| NamedDirectory::of(ledger));
            if let Some(named) = source.inspect(if_new) {
                version = Some(named.directory.version);
                self.newest.send_replace(Some(Arc::new(named)));
            }
            sleep(LOOK_PAUSE).await;
            if applied.changed().await.is_err() {
                pending::<()>().await;
            }
        }
    }

    /// Gives the gateway its services, and the instances their settings, whenever the directory or the live nodes change.
    /// Never returns.
    pub(super) async fn apply_to(self, gateway: Gateway, mut members: watch::Receiver<Members>, own: OwnNode) {
        let mut newest = self.subscribe();
        loop {
            let named = newest.borrow_and_update().clone();
            let mut live: BTreeSet<NodeKey> = members.borrow_and_update().iter().map(|member| member.key.0).collect();
            live.extend(named.iter().flat_map(|named| named.hosts.keys()));
            // R85: the ledger can't say that a node is gone while it has no leader, so gossip is asked too.
            let is_near = |endpoint: &Endpoint| {
                endpoint.node_key.0 == own.key || (!endpoint.is_cut_off && live.contains(&endpoint.node_key.0))
            };
            let spares = own.spares();
            if let Some(named) = named {
                own.instances.follow(&named.directory);
                let listing = |service| named.listing(service, own.unlisted(service, &spares), is_near);
                gateway.set_services(named.directory.services.iter().map(listing).collect());
            }
            tokio::select! {
                () = own.spares_differ_from(&spares) => {}
                changed = newest.changed() => changed.expect("this task has a sender"),
                Ok(()) = members.changed() => {}
            }
        }
    }

    /// Never returns.
    async fn listen(&self, remote: &RemoteLedger, peers: &GatewayPeers, member_list: &MemberList) {
        let mut teller = remote.teller();
        loop {
            let member = teller.borrow_and_update().clone();
            let listening = async {
                let Some(member) = member else { return pending().await };
                peers.follow_directory(&member, |named| self.take_in(named, member_list)).await;
                sleep(ASK_PAUSE).await;
            };
            tokio::select! {
                () = listening => {}
                Ok(()) = teller.changed() => {}
            }
        }
    }

    /// Notes the addresses of new hosts before any request is sent to them. Each signature is verified once.
    fn take_in(&self, named: NamedDirectory, member_list: &MemberList) {
        let before = self.newest.borrow().clone();
        for (key, announcement) in &named.hosts {
            if before.as_ref().is_none_or(|before| before.hosts.get(key) != Some(announcement))
                && let Some(host) = Member::read(announcement)
            {
                member_list.record_address(&host);
            }
        }
        self.newest.send_replace(Some(Arc::new(named)));
    }
}

impl OwnNode {
    /// R85: without a leader, the ledger can't record that an instance has become ready. Its own node knows it.
    fn spares(&self) -> Vec<Serving> {
        if self.has_leader() { Vec::new() } else { self.instances.serving() }
    }

    async fn spares_differ_from(&self, known: &[Serving]) {
        let mut status = self.source.status();
        while self.spares() == known {
            if self.has_leader() && status.changed().await.is_err() {
                pending::<()>().await;
            }
            sleep(SPARES_PAUSE).await;
        }
    }

    /// Those of the spares that belong to this service, and that the directory does not have.
    fn unlisted(&self, service: &ListedService, spares: &[Serving]) -> Vec<Instance> {
        let own = spares.iter().filter(|spare| spare.team == service.team && spare.service == service.name);
        let unlisted =
            own.filter(|spare| !service.is_stopped && service.endpoints.iter().all(|it| it.job != spare.job));
        unlisted
            .map(|spare| Instance { id: InstanceId { job: spare.job, fence: spare.fence.0 }, node: self.key })
            .collect()
    }

    fn has_leader(&self) -> bool {
        self.source.status().borrow().leader.is_some()
    }
}

impl NamedDirectory {
    fn of(ledger: &Ledger) -> Self {
        let directory = ledger.directory();
        let name = |service: &ListedService| Some((service.team, ledger.team_name(service.team)?.to_owned()));
        Self { teams: directory.services.iter().filter_map(name).collect(), directory, hosts: BTreeMap::new() }
    }

    fn with_hosts(&self, live: &[Member]) -> Self {
        let endpoints = self.directory.services.iter().flat_map(|service| &service.endpoints);
        let hosts = endpoints.filter_map(|endpoint| gossip::find(live, KeyId(endpoint.node_key.0)));
        let hosts = hosts.filter(|host| host.is_proxied).map(|host| (host.key.0, host.announcement.to_string()));
        Self { hosts: hosts.collect(), ..self.clone() }
    }

    /// An instance on a silent node may still run. It is tried only if there is no other.
    fn listing(&self, service: &ListedService, spares: Vec<Instance>, is_near: impl Fn(&Endpoint) -> bool) -> Listing {
        let has_near = !spares.is_empty() || service.endpoints.iter().any(&is_near);
        let instances = service.endpoints.iter().filter(|endpoint| is_near(endpoint) || !has_near).map(|endpoint| {
            Instance { id: InstanceId { job: endpoint.job, fence: endpoint.fence.0 }, node: endpoint.node_key.0 }
        });
        Listing {
            team: service.team,
            team_name: self.teams.get(&service.team).cloned().unwrap_or_default(),
            name: service.name.clone(),
            route: service.route.clone(),
            is_paused: service.is_stopped,
            instances: instances.collect(),
            spares,
        }
    }
}

fn publish_pause(bytes: usize, nodes: usize) -> Duration {
    let ms = bytes.saturating_mul(nodes) / PUBLISHED_BYTES_PER_MS_MAX;
    PUBLISH_PAUSE_MIN.max(Duration::from_millis(u64::try_from(ms).unwrap_or(u64::MAX)))
}

#[cfg(test)]
mod tests {
    use super::{PUBLISH_PAUSE_MIN, publish_pause};

    #[test]
    fn a_large_directory_for_many_nodes_is_sent_less_often() {
        assert_eq!(publish_pause(370_000, 10), PUBLISH_PAUSE_MIN);
        assert_eq!(publish_pause(1_000, 1_000), PUBLISH_PAUSE_MIN);
        assert_eq!(publish_pause(370_000, 500).as_millis(), 7_400);
    }
}
