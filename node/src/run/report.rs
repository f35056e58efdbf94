//! What operators see: metrics and readiness, from the status of the group and the ledger.

use std::collections::BTreeMap;

use quorla_consensus::{Role, Status};
use quorla_ledger::{
    Ledger,
    ids::NodeKey,
    limits::{REQUEST_AHEAD_MAX, STORAGES_MAX},
};
use quorla_node_base::{
    metrics::{self, FollowerLags, RaftState},
    readiness::{Gate, Readiness},
};
use quorla_node_data::guard::SubmitGate;
use quorla_node_network::{
    gossip::{Member, Members},
    source::Source,
};
use tokio::sync::watch;

use super::raise;

/// A larger skew of a voter's clock causes a warning (R7).
const CLOCK_SKEW_MS_MAX: u64 = REQUEST_AHEAD_MAX.0;

/// This many storages cause a warning: the ledger never forgets one, and admits at most `STORAGES_MAX`.
const STORAGES_MANY: u64 = STORAGES_MAX / 8 * 7;

/// Updates metrics and readiness from these parts.
pub(super) struct StatusReporter {
    pub(super) source: Source,
    pub(super) members: watch::Receiver<Members>,
    pub(super) gate: Gate,
    pub(super) room: SubmitGate,
    pub(super) readiness: Readiness,
    pub(super) key: NodeKey,
}

impl StatusReporter {
    /// Updates everything whenever the Raft status or the member list changes, until either channel closes.
    pub(super) async fn run(mut self) {
        let mut status = self.source.status();
        let mut lags = FollowerLags::default();
        loop {
            let current = status.borrow_and_update().clone();
            let members = self.members.borrow_and_update().clone();
            self.show(&current, &members);
            lags.show(known_lags(&current, &members));
            let changed = tokio::select! {
                changed = status.changed() => changed,
                changed = self.members.changed() => changed,
            };
            if changed.is_err() {
                return;
            }
        }
    }

    fn show(&self, status: &Status, members: &[Member]) {
        metrics::set_raft_term(status.term);
        metrics::set_raft_state(self.source.held().map_or(RaftState::Worker, |_| state(status.role)));
        metrics::set_applied_index(status.applied_index);
        let known = status.committed_index.unwrap_or(0);
        metrics::set_apply_lag_entries(known.saturating_sub(status.applied_index));
        metrics::set_proposals_queued(status.queued_commands);
        if let Some(consensus) = self.source.held() {
            self.room.observe(consensus, status);
        }
        self.show_ledger();
        metrics::set_has_leader(status.leader.is_some());
        metrics::set_voters(status.voters.len(), silent_voters(status));
        metrics::set_clock_skew_ms(furthest_clock(status).map_or(0, |(_, ahead_ms)| ahead_ms));
        self.readiness.warn("clock", clock_warning(status, members));
        // R98: load balancers and DNS must not send clients back to a cluster that was taken over.
        let successor = self.source.inspect(|ledger| ledger.takeover().map(|takeover| takeover.node.clone()));
        metrics::set_taken_over(successor.is_some());
        match successor
            .map(|node| format!("{node} has taken over from this cluster"))
            .or_else(|| self.not_ready(status, members))
        {
            Some(reason) => self.gate.close(reason),
            None => self.gate.open(),
        }
    }

    fn not_ready(&self, status: &Status, members: &[Member]) -> Option<String> {
        let reason = match (status.recovered, &status.leader) {
            (true, Some(_)) => return raise::why_not_ready(self.source.held()?.inspect(Ledger::needs_raise), members),
            (true, None) => "knows no leader",
            (false, _) => "replays the log",
        };
        // After a restart, the log is replayed only as far as a majority confirms it.
        Some(self.missing_majority(status, members).unwrap_or_else(|| reason.to_owned()))
    }

    /// Names the voters that gossip does not see, if the others are no majority.
    fn missing_majority(&self, status: &Status, members: &[Member]) -> Option<String> {
        let is_seen = |key: NodeKey| key == self.key || members.iter().any(|member| member.key.0 == key.0);
        let name = |key: NodeKey| self.source.inspect(|ledger| Some(ledger.node_by_key(&key)?.record().name.clone()));
        let unseen = status.voters.iter().filter(|voter| !is_seen(NodeKey(voter.node_key)));
        let mut missing: Vec<String> =
            unseen.map(|voter| name(NodeKey(voter.node_key)).unwrap_or_else(|| voter.address.clone())).collect();
        missing.sort();
        let voters = status.voters.len();
        let seen = voters - missing.len();
        (!missing.is_empty() && seen <= voters / 2).then(|| {
            let missing = missing.join(" and ");
            format!("knows no leader, because the majority is missing: it reaches {seen} of {voters} voters; start {missing}")
        })
    }

    fn show_ledger(&self) {
        let look = |ledger: &Ledger| {
            let node = ledger.node_by_key(&self.key);
            let slots = node.map(|node| (node.record().capacity.slots, node.free().slots));
            (ledger.live_jobs(), slots.unwrap_or_default(), ledger.meta().storages)
        };
        let (live, (slots, free), storages) = self.source.inspect(look);
        self.readiness.warn("storages", storages_warning(storages));
        metrics::set_jobs_live(u64::try_from(live).unwrap_or(u64::MAX));
        metrics::set_slots(slots, slots - free);
    }
}

/// Voters that make no progress; only the leader knows them.
fn silent_voters(status: &Status) -> usize {
    let votes = |raft_id: u64| status.voters.iter().any(|voter| voter.raft_id == raft_id);
    let silent = status.progress.iter().filter(|member| member.stalled_since_ms.is_some());
    silent.filter(|member| votes(member.raft_id)).count()
}

/// The replication lag of members by name. Members that gossip does not know yet are left out, because their names
/// would change later.
fn known_lags(status: &Status, members: &[Member]) -> BTreeMap<String, u64> {
    let lags = status.progress.iter().map(|member| Some((known_name(member.raft_id, status, members)?, member.lag)));
    lags.flatten().collect()
}

/// The voter whose clock is furthest from the cluster's, and by how much; only the leader knows.
fn furthest_clock(status: &Status) -> Option<(u64, i64)> {
    let clocks = status.clock_skews.iter().map(|clock| (clock.raft_id, clock.ahead_ms));
    clocks.max_by_key(|(_, ahead_ms)| ahead_ms.unsigned_abs())
}

fn clock_warning(status: &Status, members: &[Member]) -> Option<String> {
    let (raft_id, ahead_ms) = furthest_clock(status).filter(|(_, ms)| ms.unsigned_abs() > CLOCK_SKEW_MS_MAX)?;
    let name = name_of(raft_id, status, members);
    let seconds = ahead_ms.unsigned_abs() / 1_000;
    let side = if ahead_ms < 0 { "behind" } else { "ahead of" };
    Some(format!("the clock of {name} is {seconds} s {side} the cluster's; set it"))
}

fn storages_warning(storages: u64) -> Option<String> {
    (storages >= STORAGES_MANY).then(|| {
        format!("{storages} data directories were admitted, and {STORAGES_MAX} ever can be: empty none without need")
    })
}

/// The name of a Raft member's node, as far as gossip knows it.
fn name_of(raft_id: u64, status: &Status, members: &[Member]) -> String {
    known_name(raft_id, status, members).unwrap_or_else(|| format!("member {raft_id}"))
}

fn known_name(raft_id: u64, status: &Status, members: &[Member]) -> Option<String> {
    let peer = status.members().find(|peer| peer.raft_id == raft_id);
    let member = peer.and_then(|peer| members.iter().find(|member| member.key.0 == peer.node_key));
    member.map(|member| member.name.clone())
}

const fn state(role: Role) -> RaftState {
    match role {
        Role::Learner => RaftState::Learner,
        Role::Follower => RaftState::Follower,
        Role::Candidate => RaftState::Candidate,
        Role::Leader => RaftState::Leader,
    }
}

#[cfg(test)]
mod tests {
    use quorla_consensus::ClockSkew;

    use super::{STORAGES_MAX, Status, clock_warning, furthest_clock, storages_warning};

    fn status(skews: &[i64]) -> Status {
        let clock_skews = (1..).zip(skews).map(|(raft_id, ahead_ms)| ClockSkew { raft_id, ahead_ms: *ahead_ms });
        Status { clock_skews: clock_skews.collect(), ..Status::default() }
    }

    #[test]
    fn a_clock_is_warned_of_beyond_what_requests_are_allowed() {
        for (skews, expected) in [
            (&[][..], None),
            (&[0, 5_000, -4_999], None),
            (&[0, 5_001], Some("the clock of member 2 is 5 s ahead of the cluster's; set it")),
            (&[-3_600_000, 9_000], Some("the clock of member 1 is 3600 s behind the cluster's; set it")),
        ] {
            assert_eq!(clock_warning(&status(skews), &[]).as_deref(), expected, "{skews:?}");
        }
    }

    #[test]
    fn storages_are_warned_of_before_none_is_admitted_any_more() {
        let warned = [0, 3_583, 3_584, STORAGES_MAX].map(|storages| storages_warning(storages).is_some());
        assert_eq!(warned, [false, false, true, true]);
    }

    #[test]
    fn the_furthest_clock_keeps_its_sign() {
        assert_eq!(furthest_clock(&status(&[1, -7, 3])), Some((2, -7)));
    }
}
