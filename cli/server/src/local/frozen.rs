//! Keeps node processes frozen (SIGSTOP) for a while.

use quorla_commands::fault::Fault;

use super::process::NodeProcess;

/// Frozen nodes. Dropping this resumes them.
#[must_use]
pub struct Frozen<'n>(&'n [NodeProcess]);

impl<'n> Frozen<'n> {
    pub(super) fn new(nodes: &'n [NodeProcess]) -> Result<Self, Fault> {
        // Created first, so that a failure resumes the nodes that are frozen by then.
        let frozen = Self(nodes);
        nodes.iter().try_for_each(NodeProcess::freeze)?;
        Ok(frozen)
    }
}

impl Drop for Frozen<'_> {
    fn drop(&mut self) {
        // This fails only for a node that has ended.
        self.0.iter().for_each(|node| drop(node.thaw()));
    }
}
