//! Records when gossip lost a member, and when the current leader took over. These times show how long the lease of a
//! dead node may still last.
//!
//! It is shown to users and decides nothing (R19), and a restart forgets it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, PoisonError},
    time::Duration,
};

use quorla_consensus::Status;
use quorla_node_base::identity::KeyId;
use quorla_node_network::gossip::Members;
use tokio::{sync::watch, time::Instant};

/// How many lost members are remembered. Those of pools never come back.
const LOST_MAX: usize = 2 * quorla_ledger::limits::NODES_MAX;

/// The members that gossip lost, and the current leader.
#[derive(Default)]
pub(crate) struct Sightings {
    lost: Mutex<BTreeMap<KeyId, Instant>>,
    led: Mutex<Option<ObservedLeadership>>,
}

/// A leadership, and when this node noticed it.
#[derive(Clone, Copy)]
struct ObservedLeadership {
    term: u64,
    leader: u64,
    since: Instant,
}

impl Sightings {
    /// Follows the changes of leadership, until the group ends.
    pub(crate) async fn follow_leaders(&self, mut status: watch::Receiver<Status>) {
        loop {
            self.note_leader(&status.borrow_and_update(), Instant::now());
            if status.changed().await.is_err() {
                return;
            }
        }
    }

    fn note_leader(&self, status: &Status, at: Instant) {
        let mut led = self.led.lock().unwrap_or_else(PoisonError::into_inner);
        let leader = status.leader.as_ref().map(|leader| leader.raft_id);
        let is_known = |led: &ObservedLeadership| (led.term, Some(led.leader)) == (status.term, leader);
        if !led.as_ref().is_some_and(is_known) {
            *led = leader.map(|leader| ObservedLeadership { term: status.term, leader, since: at });
        }
    }

    /// The longest time that the lease of a lost member may still last, if a whole lease lasts `lease`. It counts from
    /// the last change of leadership, because a new leader grants every node a whole lease (R16). `None` if the member
    /// is not lost, and while there is no leader, because no lease ends then.
    pub(crate) fn lease_left(&self, key: &KeyId, lease: Duration, now: Instant) -> Option<Duration> {
        let led = *self.led.lock().unwrap_or_else(PoisonError::into_inner);
        let lost_at = self.lost.lock().unwrap_or_else(PoisonError::into_inner).get(key).copied()?;
        Some(lease.saturating_sub(now.saturating_duration_since(lost_at.max(led?.since))))
    }

    /// Records which members disappear and return, until gossip ends.
    pub(crate) async fn follow(&self, mut members: watch::Receiver<Members>) {
        let mut before = members.borrow_and_update().clone();
        while members.changed().await.is_ok() {
            let now = members.borrow_and_update().clone();
            self.note(&before, &now, Instant::now());
            before = now;
        }
    }

    /// How long ago gossip lost this member.
    pub(crate) fn lost_for(&self, key: &KeyId) -> Option<Duration> {
        self.lost.lock().unwrap_or_else(PoisonError::into_inner).get(key).map(Instant::elapsed)
    }

    fn note(&self, before: &Members, now: &Members, at: Instant) {
        let live: BTreeSet<KeyId> = now.iter().map(|member| member.key).collect();
        let is_live = |key: &KeyId| live.contains(key);
        let mut lost = self.lost.lock().unwrap_or_else(PoisonError::into_inner);
        lost.retain(|key, _| !is_live(key));
        for member in before.iter().filter(|member| !is_live(&member.key)) {
            lost.insert(member.key, at);
        }
        if lost.len() > LOST_MAX {
            let mut newest: Vec<(KeyId, Instant)> = std::mem::take(&mut *lost).into_iter().collect();
            newest.sort_by_key(|(_, at)| std::cmp::Reverse(*at));
            lost.extend(newest.into_iter().take(LOST_MAX));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use quorla_platform::transport::Peer;

    use super::{Duration, Instant, KeyId, Members, Sightings, Status};
    use quorla_node_network::gossip::Member;

    fn members(keys: &[u8]) -> Members {
        Arc::new(keys.iter().map(|key| Member::of(KeyId([*key; 32]))).collect())
    }

    #[tokio::test]
    async fn who_goes_is_noted_until_it_comes_back() {
        let sightings = Sightings::default();
        let is_lost = |key| sightings.lost_for(&KeyId([key; 32])).is_some();
        let note = |before: &[u8], now: &[u8]| sightings.note(&members(before), &members(now), Instant::now());
        note(&[1, 2, 3], &[1, 3]);
        note(&[1, 3], &[1]);
        assert_eq!([1, 2, 3, 4].map(is_lost), [false, true, true, false]);
        note(&[1], &[1, 2]);
        assert_eq!([1, 2, 3, 4].map(is_lost), [false, false, true, false]);
    }

    #[tokio::test]
    async fn a_lease_that_nobody_renews_ends_a_whole_one_after_the_last_change_of_leader() {
        let sightings = Sightings::default();
        let began = Instant::now();
        let at = |seconds| began + Duration::from_secs(seconds);
        let led = |seconds, term, leader: Option<u64>| {
            let peer = |raft_id| Peer { raft_id, node_key: [9; 32], address: String::new() };
            sightings.note_leader(&Status { term, leader: leader.map(peer), ..Status::default() }, at(seconds));
        };
        let left = |seconds| {
            let left = sightings.lease_left(&KeyId([2; 32]), Duration::from_secs(11), at(seconds));
            left.map(|left| left.as_secs())
        };
        led(0, 1, Some(1));
        assert_eq!(left(1), None, "it is there");
        sightings.note(&members(&[1, 2]), &members(&[1]), at(2));
        led(4, 1, Some(1));
        assert_eq!(left(5), Some(8));
        led(6, 1, None);
        assert_eq!(left(6), None, "nobody leads");
        led(7, 2, Some(3));
        assert_eq!([left(7), left(10), left(30)], [Some(11), Some(8), Some(0)]);
    }
}
