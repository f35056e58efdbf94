//! What a local cluster consists of.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use quorla_client::NodeRole;
use quorla_client::limits::VOTERS_MAX;
use quorla_commands::fault::Fault;
use quorla_node::config::{Config, Origin, ProblemCode, Sources};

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
    /// Number of voters of a new cluster, which is odd. `None` is as many as possible.
    pub voters: Option<usize>,
    /// Configuration keys to set for each node. They override everything else.
    pub overrides: Vec<(String, String)>,
    /// Validity of certificates, including the first ones. `None` is the default.
    pub certificate_life: Option<Duration>,
    /// Names of additional clients. Each gets its files in a directory of that name.
    pub more_clients: Vec<String>,
    /// Addresses of the nodes, in order. A node without any selects free ports.
    pub ports: Vec<Option<Ports>>,
    /// Addresses of their gateways, in order; port 0 selects a free one. The configuration of further nodes has no `[gateway]`,
    /// which released programs do not know.
    pub gateways: Vec<SocketAddr>,
    /// The time that is added to each round trip between two nodes. Their `ports` for QUIC are then not used.
    pub round_trip: Option<Duration>,
    /// Whether to ask systemd for a cgroup for each node, so that it can limit jobs.
    pub wants_cgroups: bool,
}

/// Where a node listens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ports {
    /// For nodes and clients, UDP.
    pub quic: SocketAddr,
    /// For HTTP, TCP.
    pub http: SocketAddr,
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
            ports: Vec::new(),
            gateways: Vec::new(),
            round_trip: None,
            wants_cgroups: false,
        }
    }
}

impl Settings {
    /// Number of voters of a new cluster.
    pub(super) fn voters(&self) -> usize {
        odd_at_most(self.voters.unwrap_or(self.nodes).min(usize::from(VOTERS_MAX)))
    }

    /// The value of `--set node.name`. The last one counts.
    pub(super) fn node_name(&self) -> Option<&str> {
        self.overrides.iter().rfind(|(key, _)| key == "node.name").map(|(_, name)| name.as_str())
    }

    /// Refuses one name for several nodes. Each of them would start, but the cluster would never form.
    pub(super) fn check_names(&self) -> Result<(), Fault> {
        if self.nodes > 1 && self.node_name().is_some() {
            let reason = format!("--set node.name would give all {} nodes the same name", self.nodes);
            return Err(
                Fault::other("start a cluster", reason).hint("Leave it out: the nodes are named n1, n2 and so on.")
            );
        }
        Ok(())
    }

    /// Refuses unknown keys and invalid values of `--set`. Conflicts are left to the nodes, which know the other values.
    pub(super) fn check_overrides(&self) -> Result<(), Fault> {
        let sources = Sources { overrides: self.overrides.clone(), ..Sources::default() };
        let problems = Config::load(&sources).err().unwrap_or_default();
        let of_flags = problems.iter().filter(|problem| matches!(problem.origin, Origin::Flag(_)));
        let mistakes = of_flags.filter(|problem| problem.code != ProblemCode::Conflict);
        let details: Vec<_> = mistakes.map(ToString::to_string).collect();
        if details.is_empty() {
            return Ok(());
        }
        let fault = Fault::other("start a cluster", "--set is not valid");
        Err(Fault { details, ..fault.hint("The sample cluster.toml documents every key.") })
    }

    /// Whether nodes with these roles are the whole cluster. A node that was stopped counts as gone until it has
    /// registered again, which is some time after it is ready.
    pub(super) fn is_complete(&self, roles: &[NodeRole]) -> bool {
        roles.len() == self.nodes && !roles.contains(&NodeRole::Gone)
    }

    /// The error for a cluster that has not formed in time. `nodes` has the name and the role of each of its nodes.
    pub(super) fn not_formed<'a>(&self, nodes: impl Iterator<Item = (&'a str, NodeRole)>) -> Fault {
        let attempted = "form a cluster in time";
        let nodes: Vec<_> = nodes.map(|(name, role)| format!("{name} ({role})")).collect();
        if nodes.len() > self.nodes {
            // The roles are left out: without a quorum, they are out of date.
            return Fault::other(attempted, format!("started only {} of its {} nodes", self.nodes, nodes.len()))
                .hint("Run again with a higher --nodes, so that all of them start.");
        }
        Fault::other(attempted, format!("its nodes are {}", nodes.join(", ")))
    }
}

/// Whether as many nodes vote as the cluster wants, or as its number of nodes allows. After the removal of a node, an even
/// number may remain.
pub(super) fn has_all_voters(roles: &[NodeRole], voters_wanted: u8) -> bool {
    let voters = roles.iter().filter(|role| matches!(role, NodeRole::Leader | NodeRole::Follower)).count();
    let wanted = usize::from(voters_wanted);
    (odd_at_most(roles.len().min(wanted))..=wanted).contains(&voters)
}

fn odd_at_most(count: usize) -> usize {
    count - usize::from(count.is_multiple_of(2))
}

#[cfg(test)]
mod tests {
    use NodeRole::{Follower, Gone, Leader, Learner, Worker};

    use super::*;

    #[test]
    fn a_cluster_is_complete_when_it_has_all_nodes_and_none_is_gone() {
        let four = Settings { nodes: 4, ..Settings::default() };
        assert!(four.is_complete(&[Leader, Follower, Follower, Worker]));
        assert!(!four.is_complete(&[Leader, Follower, Follower]));
        assert!(!four.is_complete(&[Leader, Follower, Follower, Gone]));
    }

    #[test]
    fn as_many_nodes_must_vote_as_are_wanted_and_possible() {
        assert!(has_all_voters(&[Leader, Follower, Follower, Worker], 3));
        assert!(has_all_voters(&[Leader, Follower, Follower, Learner], 5));
        assert!(has_all_voters(&[Leader, Learner, Learner], 1));
        assert!(has_all_voters(&[Leader, Follower], 3));
        assert!(!has_all_voters(&[Leader, Follower, Learner, Worker], 3));
        assert!(!has_all_voters(&[Leader, Follower, Follower], 1));
    }

    #[test]
    fn more_nodes_are_suggested_only_if_some_were_not_started() {
        for (nodes, reason, has_hint) in
            [(1, "started only 1 of its 2 nodes", true), (2, "its nodes are n1 (leader), n2 (gone)", false)]
        {
            let settings = Settings { nodes, ..Settings::default() };
            let fault = settings.not_formed([("n1", Leader), ("n2", Gone)].into_iter());
            assert_eq!(fault.message, format!("form a cluster in time: {reason}"));
            assert_eq!(fault.hint.is_some(), has_hint);
        }
    }
}
