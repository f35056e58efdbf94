//! Checks that a majority accepted a heartbeat which was sent after a quorum round began (R13, R16).
//!
//! openraft's own check is not enough: it takes the answer to an entry for an answer to later requests without entries.
//! A leader that was frozen could then confirm a round with answers that were sent before it was replaced.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::watch;

use crate::types::LeaderId;

/// Numbers the rounds of this node, and collects their confirmations.
#[derive(Default)]
pub(crate) struct Confirmed {
    begun: AtomicU64,
    accepted: watch::Sender<Accepted>,
}

/// The newest round that each member has confirmed, for the newest leadership of this node.
#[derive(Default)]
struct Accepted {
    leader: Option<LeaderId>,
    rounds: BTreeMap<u64, u64>,
}

impl Confirmed {
    /// Begins a round, and returns its number.
    pub(crate) fn begin(&self) -> u64 {
        self.begun.fetch_add(1, Ordering::SeqCst) + 1
    }

    /// The newest round. A heartbeat that is sent after this call can confirm it.
    pub(super) fn newest(&self) -> u64 {
        self.begun.load(Ordering::SeqCst)
    }

    /// Notes that a member accepted a heartbeat of `leader` that was sent in this round.
    pub(super) fn note(&self, leader: LeaderId, member: u64, round: u64) {
        self.accepted.send_modify(|accepted| {
            if accepted.leader < Some(leader) {
                *accepted = Accepted { leader: Some(leader), rounds: BTreeMap::new() };
            }
            if accepted.leader == Some(leader) {
                let known = accepted.rounds.entry(member).or_default();
                *known = round.max(*known);
            }
        });
    }

    /// Waits until a majority of each set of voters has confirmed the round. The leader counts without a heartbeat.
    pub(crate) async fn wait(&self, leader: LeaderId, round: u64, configurations: &[BTreeSet<u64>]) {
        let has_majority = |accepted: &Accepted, voters: &BTreeSet<u64>| {
            let has_confirmed = |voter| accepted.leader == Some(leader) && accepted.rounds.get(voter) >= Some(&round);
            voters.iter().filter(|voter| **voter == leader.node_id || has_confirmed(*voter)).count() > voters.len() / 2
        };
        let mut accepted = self.accepted.subscribe();
        let waited = accepted.wait_for(|accepted| configurations.iter().all(|voters| has_majority(accepted, voters)));
        drop(waited.await.expect("`self` has the sender"));
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn only_later_heartbeats_of_the_same_leadership_confirm_a_round() {
        let (confirmed, leader) = (Confirmed::default(), LeaderId { term: 2, node_id: 1 });
        let before = confirmed.newest();
        let round = confirmed.begin();
        let holds = |sets: &[BTreeSet<u64>]| confirmed.wait(leader, round, sets).now_or_never().is_some();
        assert!(holds(&[[1].into()]));
        confirmed.note(leader, 2, before);
        confirmed.note(LeaderId { term: 1, ..leader }, 3, confirmed.newest());
        assert!(!holds(&[[1, 2, 3].into()]));
        confirmed.note(leader, 2, confirmed.newest());
        assert!(holds(&[[1, 2, 3].into()]) && !holds(&[[1, 2, 3].into(), [1, 4, 5].into()]));
        confirmed.note(LeaderId { term: 3, ..leader }, 2, confirmed.newest());
        assert!(!holds(&[[1, 2, 3].into()]));
    }
}
