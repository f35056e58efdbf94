//! Tells the leader what has begun here: it keeps count for queues with a rate.

use quorla_ledger::{ids::Fence, version::QUEUE_RATES};

use super::AgentState;
use crate::{
    messages::{Start, ToLeader},
    replica::inspect,
};

/// Whether the start of an attempt is reported at once. A worker's session does it itself, when the worker has the call.
pub(super) fn is_reported(start: &Start, is_worker: bool) -> bool {
    start.work.is_rated && !is_worker
}

impl AgentState {
    /// The leader may be new, and know of no start. One of an older version does not understand this, but there is none once a
    /// command of the version was applied that brought rates.
    pub(super) fn report_all_begun(&mut self) {
        if inspect(&*self.arguments.replica, |ledger| ledger.command_version() < QUEUE_RATES) {
            return;
        }
        let begun = self.holdings.running().filter(|fence| self.arguments.kind.has_begun(*fence));
        let fences: Vec<Fence> = begun.collect();
        self.report_begun(fences);
    }

    /// Tells the leader of attempts that have begun. What finds no room is sent again with the next renewal.
    pub(super) fn report_begun(&mut self, fences: impl IntoIterator<Item = Fence>) {
        self.begun.extend(fences);
        if !self.begun.is_empty() && self.has_sent(ToLeader::Started { fences: self.begun.clone() }) {
            self.begun.clear();
        }
    }
}
