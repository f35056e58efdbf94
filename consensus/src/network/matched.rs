//! Detects members that lost entries which they had acknowledged to this leader (R2).
//!
//! With `allow_log_reversion` off, openraft silently stops replicating to such a member, or panics in a build with
//! debug assertions. So the conflict is hidden from openraft: the member looks unreachable until it has rejoined under
//! another Raft id, which it does by itself (see `serve`).

use std::sync::OnceLock;

use openraft::async_runtime::WatchReceiver;
use openraft::errors::{RPCError, Unreachable};
use openraft::metrics::RaftDataMetrics;
use openraft::raft::{AppendError, AppendResult};
use openraft::type_config::alias::WatchReceiverOf;

use super::RpcError;
use super::serve::Raft;
use crate::types::TypeConfig;

/// While this node leads: the last entry that each member is known to have, and the commit index. Both are unknown
/// until raft has started.
#[derive(Default)]
pub(crate) struct Matched(OnceLock<WatchReceiverOf<TypeConfig, RaftDataMetrics<TypeConfig>>>);

impl Matched {
    /// Reads the replication progress from this raft from now on.
    pub(crate) fn follow(&self, raft: &Raft) {
        let is_first = self.0.set(raft.data_metrics()).is_ok();
        assert!(is_first, "a group has one raft");
    }

    #[cfg(test)]
    pub(super) fn with_committed(cluster_committed: Option<crate::types::LogId>) -> Self {
        use openraft::type_config::TypeConfigExt as _;

        let (_, metrics) = TypeConfig::watch_channel(RaftDataMetrics { cluster_committed, ..Default::default() });
        Self(metrics.into())
    }

    /// The commit index; 0 if none is known.
    pub(super) fn committed(&self) -> u64 {
        let committed = self.0.get().and_then(|metrics| metrics.borrow_watched().cluster_committed);
        committed.map_or(0, |committed| committed.index)
    }

    /// Fails if a member answers that it lacks an entry which it had acknowledged.
    pub(super) fn check(&self, member: u64, answer: &AppendResult<TypeConfig>) -> Result<(), RpcError> {
        let Err(AppendError::Conflict { log_id: lacking, .. }) = answer else { return Ok(()) };
        let Some(metrics) = self.0.get() else { return Ok(()) };
        let matched = metrics.borrow_watched().replication.as_ref().and_then(|progress| *progress.get(&member)?);
        match matched {
            Some(matched) if *lacking <= matched => {
                let reason = format!("storage {member} lost entry {}, which it had acknowledged", lacking.index);
                Err(RPCError::Unreachable(Unreachable::from_string(reason)))
            }
            _ => Ok(()),
        }
    }
}
