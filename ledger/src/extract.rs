//! The extract: the part of the ledger that a node without a replica needs. It has the cluster's trust and the node's
//! own record.
//!
//! Jobs on other nodes don't change it, so they cause no updates for such a node. Sealed keys stay on the nodes that
//! hold the ledger (R26).

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{
    encryption::Fingerprint,
    ids::NodeKey,
    ledger::Ledger,
    record::NodeRecord,
    spec::Resources,
    team::TeamRecord,
    token::Token,
    trust::{NewRoot, Revocation, Root, Trust},
};

/// The ledger's view of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnNode {
    /// Its record.
    pub record: NodeRecord,
    /// Its free resources.
    pub free: Resources,
}

/// The part of the ledger that a node without a replica needs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extract {
    roots: Vec<Root>,
    revocations: Vec<Revocation>,
    tokens: Vec<Token>,
    node: Option<OwnNode>,
    /// The newest version of commands that was ever applied; 0 for the first.
    #[serde(default)]
    command_version: u8,
    #[serde(default)]
    teams: Vec<TeamRecord>,
    #[serde(default)]
    erasure_round: u64,
    #[serde(default)]
    encryption_key: Option<Fingerprint>,
}

impl Extract {
    /// Builds an extract from the results of [`Ledger::trust`], [`Ledger::own_node`] and [`Ledger::command_version`].
    #[must_use]
    pub fn of(trust: &Trust, node: Option<OwnNode>, command_version: u8) -> Self {
        let without_key = |root: &Root| {
            let public = NewRoot { wrapped_key: Vec::new(), ..root.root.clone() };
            Root::new(public, root.state, root.since)
        };
        let command_version = if command_version > 1 { command_version } else { 0 };
        Self {
            roots: trust.roots().iter().map(without_key).collect(),
            revocations: trust.revocations().cloned().collect(),
            tokens: trust.tokens().iter().cloned().collect(),
            node,
            command_version,
            teams: trust.teams().iter().filter(|team| **team != TeamRecord::default()).cloned().collect(),
            erasure_round: 0,
            encryption_key: None,
        }
    }

    /// Adds [`crate::erasure::Erasures::round`].
    #[must_use]
    pub fn with_erasure_round(self, erasure_round: u64) -> Self {
        Self { erasure_round, ..self }
    }

    /// Adds the result of [`Ledger::encryption_key`]. The data key stays on the nodes that hold the ledger.
    #[must_use]
    pub fn encrypted_with(self, encryption_key: Option<Fingerprint>) -> Self {
        Self { encryption_key, ..self }
    }
}

impl Ledger {
    /// The node with this key, as its extract shows it.
    #[must_use]
    pub fn own_node(&self, key: &NodeKey) -> Option<OwnNode> {
        self.node_by_key(key).map(|node| OwnNode { record: node.record().clone(), free: node.free() })
    }

    /// For a ledger that is an extract: sets the free resources of its node.
    pub fn set_own_free(&mut self, free: Resources) {
        let own = self.nodes().next().map(|node| node.record().id);
        if let Some(id) = own {
            self.hot.nodes.set_free(id, free);
        }
    }

    /// A ledger that contains only this extract. It is only read, and never applies an entry.
    #[must_use]
    pub fn of_extract(extract: Extract) -> Self {
        let Extract { roots, revocations, tokens, node, command_version, teams, erasure_round, encryption_key } =
            extract;
        let mut ledger = Self::default();
        let mut trust = Trust::default();
        ledger.meta.command_version = command_version.max(1);
        ledger.meta.erasures.round = erasure_round;
        ledger.hot.encryption_key = encryption_key;
        trust.put_roots(roots);
        revocations.into_iter().for_each(|record| trust.put(record));
        tokens.into_iter().for_each(|token| trust.tokens_mut().put(token));
        teams.into_iter().for_each(|team| trust.teams_mut().put(team));
        ledger.hot.trust = Arc::new(trust);
        if let Some(OwnNode { record, free }) = node {
            let id = record.id;
            ledger.hot.nodes.put(record);
            ledger.hot.nodes.set_free(id, free);
        }
        ledger
    }
}
