//! Checks with a new heartbeat whether other members answer this leader right now.
//!
//! The status calls a member stalled only after seconds of silence, so that a short pause has no consequences. That is too late
//! for an operation that relies on the member, such as a transfer of leadership. A probe does not change the published status.

use std::time::Duration;

use openraft::Instant as _;
use openraft::alias::InstantOf;
use openraft::async_runtime::WatchReceiver as _;
use tokio::time::{Instant, timeout_at};

use crate::consensus::Consensus;
use crate::status::Status;
use crate::types::{RaftMetrics, TypeConfig};

/// A leader waits at least this long for a member's answer.
const ANSWER_TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// One heartbeat to all members. The waits for their answers share one deadline.
pub(crate) struct Probe<'c> {
    consensus: &'c Consensus,
    sent: InstantOf<TypeConfig>,
    deadline: Instant,
}

impl Consensus {
    /// The status, in which members that miss a new heartbeat count as stalled, too. If there is such a member, the call takes a
    /// second, or two heartbeat intervals if that is longer. It does not wait for members that were stalled before.
    pub async fn probed_status(&self) -> Status {
        let before = self.status().borrow().progress.clone();
        let probe = Probe::send(self).await;
        let mut silent = Vec::new();
        for member in before {
            if member.stalled_since_ms.is_none() && probe.is_missed_by(member.raft_id).await {
                silent.push(member.raft_id);
            }
        }
        let mut status = self.status().borrow().clone();
        let now_ms = self.time().boot_ms();
        for member in status.progress.iter_mut().filter(|member| silent.contains(&member.raft_id)) {
            let answered_ms = answered_ms(&self.raft().metrics().borrow_watched(), member.raft_id, now_ms);
            member.stalled_since_ms.get_or_insert(answered_ms.unwrap_or(now_ms));
        }
        status
    }

    /// How long a leader waits for a member's answer. openraft allows one interval for each heartbeat, and sends a new one only
    /// after the previous one has ended.
    pub(crate) fn answer_timeout(&self) -> Duration {
        ANSWER_TIMEOUT_MIN.max(2 * Duration::from_millis(self.raft().config().heartbeat_interval))
    }
}

impl<'c> Probe<'c> {
    pub(crate) async fn send(consensus: &'c Consensus) -> Self {
        let sent = InstantOf::<TypeConfig>::now();
        let deadline = Instant::now() + consensus.answer_timeout();
        // If the heartbeat can't be sent, all members miss it.
        let _ = timeout_at(deadline, consensus.raft().trigger().heartbeat()).await;
        Self { consensus, sent, deadline }
    }

    /// Waits for this member's answer. Returns `true` if the deadline passes first, or if this node stops leading.
    pub(crate) async fn is_missed_by(&self, raft_id: u64) -> bool {
        let mut metrics = self.consensus.raft().metrics();
        while answered(&metrics.borrow_watched(), raft_id) < Some(self.sent) {
            let may_answer = metrics.borrow_watched().state.is_leader() && Instant::now() < self.deadline;
            if !may_answer || !matches!(timeout_at(self.deadline, metrics.changed()).await, Ok(Ok(()))) {
                return true;
            }
        }
        false
    }
}

/// The time of [`answered`] on the boot clock, which shows `now_ms` now.
pub(crate) fn answered_ms(metrics: &RaftMetrics, raft_id: u64, now_ms: u64) -> Option<u64> {
    let ago_ms = u64::try_from(answered(metrics, raft_id)?.elapsed().as_millis()).ok()?;
    Some(now_ms.saturating_sub(ago_ms))
}

/// When this leader sent the newest message that the member has answered.
fn answered(metrics: &RaftMetrics, raft_id: u64) -> Option<InstantOf<TypeConfig>> {
    metrics.heartbeat.as_ref()?.get(&raft_id)?.map(|sent| *sent)
}
