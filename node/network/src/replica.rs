//! Implements the actors' [`Replica`] and [`Group`] with the consensus handle.
//!
//! The actors see this node as the leader only after a linearizable read in its own term has succeeded. By then its
//! first entry, and everything before it, is applied in this process (R16).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{FutureExt, future::BoxFuture};
use quorla_actors::{
    membership::{Change, Drawbacks, Group, Members, wants_storage},
    planning::retention::{History, Visit},
    replica::{Leader, Leadership, Replica, Unanswered, View},
};
use quorla_consensus::{Consensus, Former, Lane, MemberProgress, ProposeError, ReadLevel, Status};
use quorla_ledger::{
    codec::encode_command,
    command::Command,
    ids::{NodeKey, RaftId},
    ledger::{Ledger, Records},
    reply::Reply,
    tables::Table,
    units::Millis,
};
use quorla_node_base::tasks::Tasks;
use quorla_platform::{
    Clock,
    transport::{Channel, Duplex, Peer, Transport, TransportError},
};
use tokio::sync::watch;

/// Pause before a new leader repeats its first read, if that got no answer.
const LEADS_AGAIN: Duration = Duration::from_millis(250);

/// The actors' access to the ledger on a node that is a member of the Raft group. Needs a running tokio runtime; its watch
/// of the leadership ends with it.
pub struct ConsensusReplica {
    consensus: Consensus,
    transport: Arc<dyn Transport>,
    clock: Arc<dyn Clock>,
    leadership: watch::Receiver<Leadership>,
    tasks: Tasks,
    spread: Option<String>,
}

/// The settings that a node uses when it leads.
#[derive(Clone)]
pub struct LeaderTerms {
    /// The label over whose values the voters are spread (R97).
    pub spread: Option<String>,
    /// While this is false, an elected leader does not begin its work, because its cluster may have been taken over (R98).
    pub may_begin: watch::Receiver<bool>,
}

impl ConsensusReplica {
    /// Creates the replica of a node without zones and backups.
    pub fn new(consensus: Consensus, transport: Arc<dyn Transport>, clock: Arc<dyn Clock>) -> Self {
        Self::on_terms(consensus, transport, clock, LeaderTerms { spread: None, may_begin: watch::channel(true).1 })
    }

    /// Creates the replica, with these settings for leading.
    pub fn on_terms(
        consensus: Consensus,
        transport: Arc<dyn Transport>,
        clock: Arc<dyn Clock>,
        LeaderTerms { spread, may_begin }: LeaderTerms,
    ) -> Self {
        let (sender, leadership) = watch::channel(Leadership::default());
        let tasks = Tasks::default();
        // It returns when consensus stops, and consensus reports its own failures.
        tasks.supervise_finite("leadership watch", follow(consensus.clone(), sender, may_begin));
        Self { consensus, transport, clock, leadership, tasks, spread }
    }

    fn with_zones(&self, members: Members) -> Members {
        with_zones(members, &self.consensus, self.spread.as_deref(), None)
    }
}

impl Drop for ConsensusReplica {
    fn drop(&mut self) {
        self.tasks.stop();
    }
}

/// From now on, while this node leads, it admits only the storages that the group needs.
pub fn admit_wanted(consensus: &Consensus, spread: Option<String>) {
    consensus.admit_only(move |consensus, node| {
        let members = members_seen(consensus).map(|it| with_zones(it, consensus, spread.as_deref(), Some(node)));
        members.map(|members| wants_storage(&members, &node))
    });
}

impl Replica for ConsensusReplica {
    fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.clone()
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.consensus.applied()
    }

    fn inspect(&self, look: &mut dyn FnMut(&Ledger)) {
        self.consensus.inspect(look);
    }

    fn view(&self, at_least: u64) -> BoxFuture<'_, Option<View>> {
        async move {
            let view = self.consensus.read(ReadLevel::AtLeast(at_least)).await;
            let view = view.inspect_err(|error| tracing::debug!(%error, "read the records behind the ledger"));
            view.ok().map(|view| Box::new(StoredHistory(view)) as View)
        }
        .boxed()
    }

    fn propose(&self, command: Vec<u8>) -> BoxFuture<'_, Result<Reply, Unanswered>> {
        async move { self.consensus.propose(Lane::Owner, command).await.map_err(|error| unanswered(&error)) }.boxed()
    }

    fn propose_in_term(&self, term: u64, command: Vec<u8>) -> BoxFuture<'_, Result<Reply, Unanswered>> {
        async move { self.consensus.propose_in_term(term, &command).await.map_err(|error| unanswered(&error)) }.boxed()
    }

    fn quorum_round(&self) -> BoxFuture<'_, bool> {
        async move { self.consensus.quorum_round().await.is_ok() }.boxed()
    }

    fn open_link(&self, leader: NodeKey) -> BoxFuture<'_, Result<Duplex, TransportError>> {
        let peer = self.consensus.status().borrow().leader.clone().filter(|peer| peer.node_key == leader.0);
        async move {
            let unknown = || TransportError::Unreachable { reason: "somebody else leads by now".to_owned() };
            let peer = peer.ok_or_else(unknown)?;
            self.transport.open(&peer, self.consensus.group().0, Channel::AGENT).await
        }
        .boxed()
    }

    fn ledger_time(&self) -> Millis {
        self.consensus.ledger_time()
    }

    fn boot_time(&self) -> Millis {
        Millis(self.clock.boot_ms())
    }
}

impl Group for ConsensusReplica {
    fn members(&self) -> Option<Members> {
        members_seen(&self.consensus).map(|members| self.with_zones(members))
    }

    fn probed_members(&self) -> BoxFuture<'_, Option<Members>> {
        async {
            let status = self.consensus.probed_status().await;
            members_in(&self.consensus, &status).map(|members| self.with_zones(members))
        }
        .boxed()
    }

    fn change(&self, change: Change) -> BoxFuture<'_, ()> {
        async move {
            let plain = |ids: BTreeSet<RaftId>| ids.into_iter().map(|id| id.0).collect::<BTreeSet<u64>>();
            let changed = match change {
                Change::Promote(ids) => self.consensus.promote(plain(ids)).await,
                Change::Replace { old, new } => self.consensus.replace(old.0, new.0, Former::Goes).await,
                Change::Relieve { old, new } => self.consensus.replace(old.0, new.0, Former::Learns).await,
                Change::Demote(ids) => self.consensus.demote(plain(ids)).await,
                Change::Settle => self.consensus.settle().await,
                Change::Forget(id) => self.consensus.remove(id.0).await,
                Change::HandOver(ids) => {
                    let ids = plain(ids);
                    let rank = |voter: &Peer| ids.contains(&voter.raft_id).then(|| drawbacks(&self.consensus, voter));
                    if let Err(error) = self.consensus.hand_over(rank).await {
                        tracing::info!(%error, "this node goes on leading");
                    }
                    return;
                }
                Change::Dismiss(node) => {
                    let command = encode_command(&Command::RemoveNode { node });
                    if self.propose(command).await.is_err() {
                        tracing::info!(node = node.0, "a node that left is not forgotten yet");
                    }
                    return;
                }
            };
            if let Err(error) = changed {
                tracing::info!(%error, "the membership did not change, it is looked at again");
            }
        }
        .boxed()
    }
}

/// Adds what the ledger knows about the members' nodes.
fn with_nodes(mut members: Members, ledger: &Ledger) -> Members {
    for record in ledger.nodes().map(|node| node.record()) {
        members.nodes += usize::from(record.up);
        let Some(drain) = record.drain.as_ref().filter(|drain| drain.leaves) else { continue };
        members.leaving.insert(record.key, drain.shrinks);
        members.left.extend(record.has_left().then_some((record.key, record.id)));
    }
    members.voters_wanted = usize::try_from(ledger.voters()).expect("a few voters");
    members
}

/// Adds the zones of the members, and of a node that asks to become one. No vote is moved to a node that drains or lacks disk space.
fn with_zones(mut members: Members, consensus: &Consensus, label: Option<&str>, asking: Option<NodeKey>) -> Members {
    let Some(label) = label else { return members };
    let zones = consensus.inspect(|ledger| {
        let others = members.learners.values().chain(&asking).filter(|key| Drawbacks::of(ledger, key).are_none());
        let zone = |key: &NodeKey| Some((*key, ledger.node_by_key(key)?.labels().get(label)?.clone()));
        members.voters.values().chain(others).filter_map(zone).collect()
    });
    members.zones = zones;
    members
}

/// The stored records of consensus, as the actors read them.
struct StoredHistory(quorla_consensus::View);

impl Records for StoredHistory {
    fn read(&self, key: &[u8]) -> Option<Vec<u8>> {
        Records::read(&self.0, key)
    }
}

impl History for StoredHistory {
    fn scan_oldest(&self, table: Table, visit: Visit<'_>) {
        // Retention will scan again; a read that needs the damaged record reports the error.
        if let Err(error) = self.0.scan_table(table, visit) {
            tracing::warn!(%error, "read the oldest records");
        }
    }

    fn scan_from(&self, table: Table, from: &[u8], visit: Visit<'_>) {
        if let Err(error) = self.0.scan_between(table, Some(from), None, false, visit) {
            tracing::warn!(%error, "read ended jobs for their retention");
        }
    }

    fn scan_prefix(&self, prefix: &[u8], visit: Visit<'_>) {
        if let Err(error) = self.0.scan(prefix, visit) {
            tracing::warn!(%error, "read the records of a removed team");
        }
    }
}

/// The rank of a voter as the next leader, for [`Consensus::hand_over`].
pub fn drawbacks(consensus: &Consensus, voter: &Peer) -> Drawbacks {
    consensus.inspect(|ledger| Drawbacks::of(ledger, &NodeKey(voter.node_key)))
}

/// The members according to the current status; see [`members_in`].
pub fn members_seen(consensus: &Consensus) -> Option<Members> {
    let status = consensus.status().borrow().clone();
    members_in(consensus, &status)
}

/// The members according to `status`. `None` unless this node leads a cluster that was founded.
pub fn members_in(consensus: &Consensus, status: &Status) -> Option<Members> {
    if !status.is_leader() {
        return None;
    }
    let named = |peers: &[Peer]| -> BTreeMap<RaftId, NodeKey> {
        peers.iter().map(|peer| (RaftId(peer.raft_id), NodeKey(peer.node_key))).collect()
    };
    let those = |is_so: fn(&MemberProgress) -> bool| -> BTreeSet<RaftId> {
        status.progress.iter().filter(|member| is_so(member)).map(|member| RaftId(member.raft_id)).collect()
    };
    let learners = named(&status.learners);
    let members = Members {
        leader: RaftId(status.raft_id),
        voters: named(&status.voters),
        caught_up: learners.keys().filter(|id| consensus.is_caught_up(id.0)).copied().collect(),
        learners,
        silent: those(|member| member.stalled_since_ms.is_some()),
        dead: those(|member| member.is_dead),
        is_joint: status.is_joint,
        ..Members::default()
    };
    Some(consensus.inspect(|ledger| with_nodes(members, ledger))).filter(|members| members.voters_wanted > 0)
}

/// Publishes the leader. Names this node only once its own first entry is applied here.
async fn follow(consensus: Consensus, leadership: watch::Sender<Leadership>, may_begin: watch::Receiver<bool>) {
    let mut status = consensus.status();
    loop {
        let (seen, leads) = as_seen(&status.borrow_and_update());
        let known = *leadership.borrow();
        let leads_already = known.term == seen.term && known.leader == Leader::Here;
        let may_begin = *may_begin.borrow();
        // R59: no work is planned under a version that is not supported.
        let is_raised = || !consensus.inspect(Ledger::needs_raise);
        let now = if !leads {
            seen
        } else if leads_already || may_begin && leads_in(&consensus, seen.term).await && is_raised() {
            Leadership { leader: Leader::Here, ..seen }
        } else {
            seen
        };
        leadership.send_if_modified(|known| std::mem::replace(known, now) != now);
        // The status does not change while nothing happens.
        let looks_again = leads && now.leader != Leader::Here;
        tokio::select! {
            changed = status.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(LEADS_AGAIN), if looks_again => {}
        }
    }
}

async fn leads_in(consensus: &Consensus, term: u64) -> bool {
    if consensus.read(ReadLevel::Linearizable).await.is_err() {
        return false;
    }
    let status = consensus.status();
    let status = status.borrow();
    status.is_leader() && status.term == term
}

/// What the status says, and whether this node is its leader.
fn as_seen(status: &Status) -> (Leadership, bool) {
    let leads = status.is_leader();
    let other = status.leader.as_ref().filter(|peer| !leads && peer.raft_id != status.raft_id);
    let leader = other.map_or(Leader::Nobody, |peer| Leader::There(NodeKey(peer.node_key)));
    (Leadership { term: status.term, leader }, leads)
}

fn unanswered(error: &ProposeError) -> Unanswered {
    tracing::debug!(%error, "a proposal got no answer");
    match error {
        ProposeError::Overloaded { retry_after_ms } => Unanswered { retry_after: Some(Millis(*retry_after_ms)) },
        _ => Unanswered { retry_after: None },
    }
}
