//! Checks with a new heartbeat whether other voters answer this leader right now.
//!
//! The status calls a member stalled only after seconds of silence, so that a short pause has no consequences. That is too late
//! for an operation that relies on the member, such as a transfer of leadership. A probe does not change the status.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use openraft::Instant as _;
use openraft::alias::InstantOf;
use openraft::async_runtime::WatchReceiver as _;

use crate::consensus::Consensus;
use crate::types::{RaftMetrics, TypeConfig};

/// How long a leader waits for a voter's answer.
pub(crate) const ANSWERED_MAX: Duration = Duration::from_secs(1);

impl Consensus {
    /// Probes the voters that are not known to be stalled, for up to a second. Returns those that did not answer, by Raft id,
    /// with the time since their last answer. The result is empty if this node does not lead.
    pub async fn unresponsive_voters(&self) -> BTreeMap<u64, Duration> {
        let status = self.status().borrow().clone();
        let not_stalled = status.progress.iter().filter(|member| member.stalled_since_ms.is_none());
        let votes = |raft_id: &u64| status.voters.iter().any(|voter| voter.raft_id == *raft_id);
        let probe = |raft_id| async move { Some((raft_id, self.probe(raft_id).await.err()?)) };
        let probes = join_all(not_stalled.map(|member| member.raft_id).filter(votes).map(probe));
        probes.await.into_iter().flatten().collect()
    }

    /// Waits until this member answers a message that is sent after the call, or until this node no longer leads. After
    /// [`ANSWERED_MAX`], it fails with the time since the member's last answer.
    pub(crate) async fn probe(&self, raft_id: u64) -> Result<(), Duration> {
        let asked = InstantOf::<TypeConfig>::now();
        let mut metrics = self.raft().metrics();
        let is_awaited = |metrics: &RaftMetrics| metrics.state.is_leader() && answered(metrics, raft_id) < Some(asked);
        let waiting = async {
            let mut is_running = self.raft().trigger().heartbeat().await.is_ok();
            while is_running && is_awaited(&metrics.borrow_watched()) {
                is_running = metrics.changed().await.is_ok();
            }
        };
        let waited = tokio::time::timeout(ANSWERED_MAX, waiting).await;
        waited.map_err(|_| answered(&metrics.borrow_watched(), raft_id).unwrap_or(asked).elapsed())
    }
}

/// When this leader sent the newest message that the member has answered.
pub(crate) fn answered(metrics: &RaftMetrics, raft_id: u64) -> Option<InstantOf<TypeConfig>> {
    metrics.heartbeat.as_ref()?.get(&raft_id)?.map(|sent| *sent)
}
