//! Checks periodically that the cluster still accepts this node's storage and key.
//!
//! Members are asked only while the local replica makes no progress. If the storage was removed from the group, the
//! node exits, and its next start sets the storage aside. A refused key is only reported, because a peer that is
//! partitioned for a drill refuses all keys.

use std::time::Duration;

use quorla_consensus::{Consensus, ReadLevel};
use quorla_node_base::readiness::Readiness;
use quorla_node_network::{endpoint::Endpoint, gossip::Members, source::Source};
use quorla_platform::transport::Peer;
use tokio::sync::watch;

use super::{base::NodeCore, join};

/// The message for a node whose key the others refuse.
pub(super) const REMOVED: &str = "this node was removed from the cluster, which refuses its key; to join again, \
                                  move keys/ away and start it with --join and a new token";

/// The interval between checks while the replica keeps up.
const LOOK_EVERY: Duration = Duration::from_secs(60);
/// The interval between questions to members while it does not.
const ASK_EVERY: Duration = Duration::from_secs(2);

/// Checks periodically that the cluster still accepts this node's storage and key.
pub(super) struct MembershipCheck {
    consensus: Consensus,
    source: Source,
    endpoint: Endpoint,
    members: watch::Receiver<Members>,
    seeds: Vec<String>,
    readiness: Readiness,
}

impl MembershipCheck {
    pub(super) fn new(base: &NodeCore, consensus: Consensus) -> Self {
        let network = &base.network;
        Self {
            consensus,
            source: base.source.clone(),
            endpoint: network.endpoint.clone(),
            members: network.member_list.members(),
            seeds: base.config.cluster.seeds.clone(),
            readiness: network.readiness.clone(),
        }
    }

    /// Checks periodically. Never returns.
    pub(super) async fn watch(self) {
        let mut pause = ASK_EVERY;
        loop {
            tokio::time::sleep(pause).await;
            let keeps_up = self.consensus.read(ReadLevel::Linearizable).await.is_ok();
            let is_removed = !keeps_up && !self.ask().await && self.endpoint.is_shut_out();
            self.readiness.warn("membership", is_removed.then(|| REMOVED.to_owned()));
            pause = if keeps_up { LOOK_EVERY } else { ASK_EVERY };
        }
    }

    /// Asks the nodes in turn until the leader answers. Returns whether any node was found.
    async fn ask(&self) -> bool {
        let own = self.endpoint.own().key;
        let seen = self.members.borrow().clone();
        let others: Vec<_> = seen.iter().filter(|member| member.key != own).cloned().collect();
        let is_anybody = !others.is_empty();
        for member in join::in_turn(others, &self.seeds, |key| self.source.is_member(key)) {
            let peer = Peer { raft_id: 0, node_key: member.key.0, address: member.address };
            match self.consensus.ask_standing(&peer).await {
                Ok(()) => break,
                Err(error) => tracing::debug!(by = %member.name, %error, "whether this storage belongs is not known"),
            }
        }
        is_anybody
    }
}
