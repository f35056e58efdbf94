//! Which voter should lead next, when the leader hands over and no operator has named one.
//!
//! This is only a preference: consensus skips voters that are silent or far behind, and elections ignore it.

use quorla_consensus::{Consensus, Peer};
use quorla_ledger::{disk::DiskLevel, ids::NodeKey};

/// The reasons against a voter as leader, the most serious one first. The voter with the smallest value is asked first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Drawbacks {
    /// As the leader, it would refuse all submits (R22).
    pub(crate) is_disk_critical: bool,
    /// Its lease has expired, or it has not registered yet.
    pub(crate) is_down: bool,
    /// It is drained or shutting down, so another change of leader would follow.
    will_stop: bool,
    is_disk_low: bool,
}

impl Drawbacks {
    /// Reads them from the voter's record in the ledger.
    pub(crate) fn of(consensus: &Consensus, voter: &Peer) -> Self {
        let key = NodeKey(voter.node_key);
        consensus.inspect(|ledger| {
            let record = ledger.node_by_key(&key).map(|node| node.record());
            let disk = ledger.disk_of(&key);
            Self {
                is_disk_critical: disk == DiskLevel::Critical,
                is_down: !record.is_some_and(|record| record.up),
                will_stop: record.is_some_and(|record| record.drain.is_some() || record.retiring),
                is_disk_low: disk == DiskLevel::Low,
            }
        })
    }
}
