//! What a local cluster consists of.

use std::path::PathBuf;
use std::time::Duration;

use quorla_client::NodeRole;
use quorla_client::limits::VOTERS_MAX;

/// The most nodes of a local cluster.
pub(crate) const NODES_MAX: u8 = 7;

/// The settings of a local cluster.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Number of nodes, 1 to 7.
    pub nodes: usize,
    /// Directory of the cluster. `None` is a temporary one, which is removed at the end.
    pub directory: Option<PathBuf>,
    /// Path of the program `quorla`. `None` is this program.
    pub binary: Option<PathBuf>,
    /// Slots of each node. `None` is the default of the node.
    pub slots: Option<u32>,
    /// Log filter of the nodes.
    pub log_filter: String,
    /// More configuration of the nodes, as TOML. Only sections that are not set elsewhere.
    pub configuration: String,
    /// Environment variables of the nodes, for tests.
    pub environment: Vec<(String, String)>,
    /// Number of voters, which is odd. `None` is as many as possible.
    pub voters: Option<usize>,
    /// Configuration keys to set for each node. They override everything else.
    pub overrides: Vec<(String, String)>,
    /// Validity of certificates, including the first ones. `None` is the default.
    pub certificate_life: Option<Duration>,
    /// Names of additional clients. Each gets its files in a directory of that name.
    pub more_clients: Vec<String>,
}

impl Default for Settings {
    fn default() -> Self {
        let log_filter = "info".to_owned();
        Self {
            nodes: 1,
            directory: None,
            binary: None,
            slots: None,
            log_filter,
            configuration: String::new(),
            environment: Vec::new(),
            voters: None,
            overrides: Vec::new(),
            certificate_life: None,
            more_clients: Vec::new(),
        }
    }
}

impl Settings {
    /// Number of voters.
    pub(super) fn voters(&self) -> usize {
        let most = self.voters.unwrap_or(self.nodes).min(usize::from(VOTERS_MAX));
        most - usize::from(most.is_multiple_of(2))
    }

    /// Whether nodes with these roles are the whole cluster. A node that was stopped counts as gone until it has
    /// registered again, which is some time after it is ready.
    pub(super) fn is_formed(&self, roles: &[NodeRole]) -> bool {
        let voters = roles.iter().filter(|role| matches!(role, NodeRole::Leader | NodeRole::Follower)).count();
        roles.len() == self.nodes && voters == self.voters() && !roles.contains(&NodeRole::Gone)
    }
}

#[cfg(test)]
mod tests {
    use NodeRole::{Follower, Gone, Leader, Learner, Worker};

    use super::*;

    #[test]
    fn a_cluster_is_formed_when_all_voters_vote_and_no_node_is_gone() {
        let four = Settings { nodes: 4, ..Settings::default() };
        assert!(four.is_formed(&[Leader, Follower, Follower, Worker]));
        assert!(!four.is_formed(&[Leader, Follower, Follower]));
        assert!(!four.is_formed(&[Leader, Follower, Learner, Worker]));
        assert!(!four.is_formed(&[Leader, Follower, Follower, Gone]));
    }
}
