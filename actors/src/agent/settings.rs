//! The settings of an Agent: the node that it registers, and the durations of its lease.

use std::{collections::BTreeMap, fmt, sync::Arc};

use quorla_ledger::{
    disk::DiskLevel,
    ids::{BootId, NodeKey, TokenId},
    spec::Resources,
};
use tokio::sync::watch;

use crate::lease::LeaseTerms;

/// The description of an Agent's node, and the Agent's configuration.
#[derive(Clone)]
pub struct AgentSettings {
    /// The key that names the node.
    pub key: NodeKey,
    /// The node's display name, unique in the cluster.
    pub name: String,
    /// The resources that it offers.
    pub capacity: Resources,
    /// The labels that constraints match.
    pub labels: BTreeMap<String, String>,
    /// For a node of a pool: the token that its certificate names (R89).
    pub pool_token: Option<TokenId>,
    /// The newest version of commands that it can apply.
    pub command_version: u8,
    /// The durations of a lease.
    pub lease: LeaseTerms,
    /// How full the node's disk is, as it was measured last.
    pub disk: watch::Receiver<DiskLevel>,
    /// Draws 128 random bits, once for each start of an Agent.
    pub draw_boot_id: Arc<dyn Fn() -> BootId + Send + Sync>,
}

impl fmt::Debug for AgentSettings {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, name, capacity, labels, command_version, lease, disk, .. } = self;
        let mut fields = out.debug_struct("AgentSettings");
        fields.field("key", key).field("name", name).field("capacity", capacity);
        fields
            .field("command_version", command_version)
            .field("labels", labels)
            .field("lease", lease)
            .field("disk", disk)
            .finish_non_exhaustive()
    }
}
