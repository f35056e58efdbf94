//! The leader turns encryption on, or rotates the operator's key, once all nodes want the same key as it does (R130).

use std::{sync::Arc, time::Duration};

use futures::future::BoxFuture;
use quorla_actors::leader_tasks::LeaderTask;
use quorla_consensus::Consensus;
use quorla_ledger::{Ledger, encryption::Fingerprint};
use quorla_node_base::identity::KeyId;

use crate::parts::{Parts, inspections::Inspections};

/// The pause between two looks. Other nodes are asked only while the cluster does not use the wanted key.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The leader's task that turns encryption on, or rotates the operator's key.
pub(crate) struct KeyChange {
    consensus: Consensus,
    inspections: Arc<Inspections>,
    own: KeyId,
    wanted: Fingerprint,
}

impl KeyChange {
    /// `None` on a node without a key.
    pub(crate) fn new(parts: &Parts) -> Option<Self> {
        let consensus = parts.ledger.consensus().clone();
        let wanted = consensus.storage().keys().operator().wanted()?.fingerprint();
        Some(Self { consensus, inspections: Arc::clone(&parts.inspections), own: parts.about.key, wanted })
    }

    /// A node that is down counts too: it may come back without the key.
    async fn is_due(&self) -> bool {
        if self.consensus.inspect(Ledger::encryption_key) == Some(self.wanted) {
            return false;
        }
        let said = self.inspections.all().await;
        let wanted = Some(self.wanted.to_string());
        let agrees = |node: KeyId| {
            let encryption = said.get(&node).and_then(|said| said.encryption.as_ref());
            node == self.own || encryption.is_some_and(|encryption| encryption.wanted_key == wanted)
        };
        self.consensus.inspect(|ledger| {
            ledger.nodes().all(|node| node.record().pool.is_some() || agrees(KeyId(node.record().key.0)))
        })
    }
}

impl LeaderTask for KeyChange {
    fn name(&self) -> &'static str {
        "change of the encryption key"
    }

    fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            loop {
                if self.is_due().await {
                    match self.consensus.use_wanted_key().await {
                        Ok(()) => {
                            tracing::info!(key = %self.wanted, "all nodes have this encryption key, so it is used")
                        }
                        Err(error) => tracing::debug!(%error, "the encryption key is not used yet"),
                    }
                }
                tokio::time::sleep(LOOK_EVERY).await;
            }
        })
    }
}
