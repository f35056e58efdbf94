//! The stores of a running node, for the tasks that write all of them again: encryption, and the scrub after an erasure.

use std::sync::Arc;

use quorla_node_network::source::Source;
use quorla_output_store::OutputStore;

use crate::{files::Files, workspace_copies::WorkspaceCopies};

/// The stores of a running node, for the tasks that rewrite all of them. Clones share them.
#[derive(Clone)]
pub struct Stores {
    /// Its ledger.
    pub source: Source,
    /// Its output.
    pub output: Arc<OutputStore>,
    /// Its file sets.
    pub files: Files,
    /// Its directories of workspaces, which are plain.
    pub workspaces: Arc<WorkspaceCopies>,
}

impl Stores {
    /// The index of the snapshot that the ledger was last installed from, or 0. `None` without a replica.
    pub(crate) fn installed_index(&self) -> Option<u64> {
        Some(self.source.held()?.installed_index().unwrap_or(0))
    }
}
