//! Computes the upgrade plan from the cluster's status and the version of this program. Pure.

use std::collections::BTreeMap;

use quorla_client::limits::{SANDBOX_LABEL, TEAMS_LABEL};
use quorla_client::version::{OLDEST_RELEASE, OLDEST_VERSION};
use quorla_client::{ClusterStatus, MemberView, MembersView, NodeDisk, NodeRole, NodeView};
use serde::Serialize;

use crate::Program;
use crate::cluster::members::spare_voters;

/// How many entries a voter may lag behind while another one restarts; it catches up within moments.
const LAG_MAX: u64 = 1_024;
/// From this version on, nodes keep jobs from their keys, and teams from each other's ports (R200, R202).
const SAFE_BY_DEFAULT: u8 = 5;

/// The program to upgrade to.
#[derive(Clone, Debug)]
pub(super) struct Build {
    pub(super) program: String,
    pub(super) command_version: u8,
    pub(super) data_format: u32,
}

impl Build {
    /// This program.
    pub(super) fn of(program: &dyn Program) -> Self {
        Self {
            program: program.version(),
            command_version: program.command_version(),
            data_format: quorla_client::version::DATA_FORMAT,
        }
    }
}

/// The upgrade plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Plan {
    /// The version of the program to upgrade to.
    pub(super) program: String,
    /// Reasons not to restart any node now.
    pub(super) against: Vec<String>,
    /// The node to restart next. `None` if all nodes run this program, or if none should be restarted now.
    pub(super) next: Option<String>,
    /// The requests to routes that this program would refuse.
    pub(super) refuses: Vec<String>,
    /// The sessions and long jobs that a restart of that node would end.
    pub(super) ends: Vec<String>,
    /// Jobs that nodes will refuse, or run differently, after their restart.
    pub(super) changes: Vec<String>,
    /// Changes that a downgrade can't undo, or that prevent a downgrade.
    pub(super) lasting: Vec<String>,
    /// The definitions that this program would refuse, or run in another way, when they are applied again.
    pub(super) at_next_apply: Vec<String>,
    /// The nodes, in the order in which to restart them.
    pub(super) nodes: Vec<Step>,
}

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Step {
    pub(super) node: String,
    pub(super) role: NodeRole,
    pub(super) version: Option<String>,
    pub(super) lag: Option<u64>,
    /// Whether the node still runs another version.
    pub(super) waits: bool,
}

impl Step {
    pub(super) fn to_do(&self, plan: &Plan) -> &'static str {
        match self.waits {
            false => "done",
            true if plan.next.as_ref() == Some(&self.node) => "next",
            true => "later",
        }
    }
}

impl Plan {
    pub(super) fn of(status: &ClusterStatus, members: &MembersView, build: &Build) -> Self {
        let mut order: Vec<&NodeView> = status.nodes.iter().filter(|node| node.role != NodeRole::Gone).collect();
        order.sort_by_key(|node| (turn(node.role), node.lag.unwrap_or(0), node.name.clone()));
        let step = |node: &&NodeView| Step {
            node: node.name.clone(),
            role: node.role,
            version: node.version.clone(),
            lag: node.lag,
            waits: node.version.as_ref() != Some(&build.program),
        };
        let nodes: Vec<Step> = order.iter().map(step).collect();
        let against = against(status, members, build);
        let next = nodes.iter().find(|node| node.waits).filter(|_| against.is_empty()).map(|node| node.node.clone());
        Self {
            program: build.program.clone(),
            against,
            next,
            refuses: Vec::new(),
            ends: Vec::new(),
            at_next_apply: Vec::new(),
            changes: changes(&order, build),
            lasting: lasting(status, build),
            nodes,
        }
    }
}

/// Nodes without a vote come first, and the leader last, so that leadership changes only once.
const fn turn(role: NodeRole) -> u8 {
    match role {
        NodeRole::Worker => 0,
        NodeRole::Learner => 1,
        NodeRole::Follower | NodeRole::Candidate => 2,
        NodeRole::Leader | NodeRole::Gone => 3,
    }
}

fn against(status: &ClusterStatus, view: &MembersView, build: &Build) -> Vec<String> {
    let mut against = Vec::new();
    if build.command_version < status.needs.command_version {
        against.push(format!(
            "the cluster has used features of version {}, which this program does not know: nodes can't go back to it",
            status.needs.command_version
        ));
    }
    // Those that are gone count too: the leader may still be one that waits for them before it raises the ledger.
    let is_too_old = |node: &&NodeView| node.command_version.is_some_and(|known| known < OLDEST_VERSION);
    for node in status.nodes.iter().filter(is_too_old).filter(|_| status.needs.command_version < OLDEST_VERSION) {
        against.push(format!("{} is older than {OLDEST_RELEASE}: upgrade it to that release, or remove it", node.name));
    }
    if build.data_format < status.needs.data_format {
        against.push("the nodes' data directories are of a newer format than this program reads".to_owned());
    }
    if status.leader.is_none() {
        against.push("no leader is known".to_owned());
    }
    if view.is_changing {
        against.push("the voters are changing".to_owned());
    }
    let members = &view.members;
    let voters = members.iter().filter(|member| member.role.votes()).count();
    let unready = members.iter().filter(|member| member.role.votes() && !keeps_up(member));
    let unready: Vec<&str> = unready.map(|member| member.node.as_str()).collect();
    // With a single voter, every restart interrupts the cluster.
    if voters > 1 && spare_voters(members, keeps_up).is_none_or(|spare| spare == 0) {
        let cause = match unready.is_empty() {
            true => format!("the cluster has only {voters} voters"),
            false => format!("not answering or lagging: {}", unready.join(", ")),
        };
        against.push(format!("while a voter restarts there would be no majority ({cause})"));
    }
    for node in &status.nodes {
        if node.stopping {
            against.push(format!("{} is shutting down: wait until it has restarted", node.name));
        }
        if node.drain.is_some() && node.slots_used > 0 {
            against.push(format!("{} is draining: its jobs need room on the other nodes", node.name));
        }
        if node.disk != NodeDisk::Fine {
            against.push(format!("the disk of {} is nearly full", node.name));
        }
    }
    against
}

/// A clean stop shows first in `up`, and a crash in `stalled_ms`.
fn keeps_up(member: &MemberView) -> bool {
    member.up && member.reachable && member.stalled_ms.is_none() && member.lag.unwrap_or(0) <= LAG_MAX
}

/// It sees only the labels of the old programs, so it can't know whether an administrator has prepared a node.
fn changes(nodes: &[&NodeView], build: &Build) -> Vec<String> {
    let is_older = |node: &&&NodeView| node.command_version.is_some_and(|known| known < SAFE_BY_DEFAULT);
    let mut by_change: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for node in nodes.iter().filter(is_older).filter(|_| build.command_version >= SAFE_BY_DEFAULT) {
        let has_users = node.labels.get(TEAMS_LABEL).is_some_and(|how| how == "users");
        let has_sandboxes = node.labels.contains_key(SANDBOX_LABEL);
        let of_user = match (has_users || node.labels.contains_key("quorla.run-as"), has_sandboxes) {
            (true, _) => "jobs will run as nobody, unless resources.run_as_default is \"\"",
            (false, true) => "jobs will get sandboxes, and -C is refused, unless resources.run_as_default is \"\"",
            (false, false) => "all jobs will be refused, unless resources.run_as_default is \"\"",
        };
        // A root that can't make sandboxes is usually in a container without privileges.
        let of_teams = (has_users != has_sandboxes).then_some(
            "jobs of teams need root's full rights, or resources.team_separation = \"partial\" from the restart on",
        );
        for change in node.lends_its_user.then_some(of_user).into_iter().chain(of_teams) {
            by_change.entry(change).or_default().push(&node.name);
        }
    }
    by_change.into_iter().map(|(change, names)| format!("{}: {change}", names.join(", "))).collect()
}

fn lasting(status: &ClusterStatus, build: &Build) -> Vec<String> {
    let mut lasting = Vec::new();
    if build.data_format > status.needs.data_format {
        lasting.push(format!(
            "a node's first start with this program raises its data directory to format {}; its old program can't read it after that",
            build.data_format
        ));
    }
    if status.needs.command_version < OLDEST_VERSION {
        lasting.push(format!("the first start of this program finishes the upgrade to {OLDEST_RELEASE}"));
    }
    if build.command_version > status.needs.command_version.max(OLDEST_VERSION) {
        lasting.push(
            "new features can be used once every node runs this program; after their first use no node can go back"
                .to_owned(),
        );
    }
    lasting
}

#[cfg(test)]
mod tests {
    use quorla_client::{MemberRole, Needs};

    use super::*;

    fn node(name: &str, role: NodeRole, version: &str) -> NodeView {
        NodeView {
            role,
            version: Some(version.to_owned()),
            raft_id: (role != NodeRole::Worker).then_some(1),
            reachable: role != NodeRole::Gone,
            ..serde_json::from_value(serde_json::json!({
                "name": name, "key": "", "role": "worker", "slots_used": 0, "slots_total": 4, "cpu_milli_total": 1,
                "memory_bytes_total": 1, "reachable": true, "draining": false, "labels": {}, "disk": "fine"
            }))
            .unwrap()
        }
    }

    fn status(nodes: Vec<NodeView>) -> ClusterStatus {
        ClusterStatus {
            cluster_id: String::new(),
            cluster_name: String::new(),
            answered_by: "n1".into(),
            term: 3,
            leader: Some("n1".into()),
            applied_index: 9,
            content_hash: None,
            jobs_live: 0,
            nodes,
            needs: Needs { command_version: OLDEST_VERSION, data_format: 5 },
            takeover: None,
            encryption_key: None,
        }
    }

    fn cluster(versions: [&str; 4]) -> ClusterStatus {
        let roles = [NodeRole::Leader, NodeRole::Follower, NodeRole::Follower, NodeRole::Worker];
        let node = |(position, version)| node(&format!("n{}", position + 1), roles[position], version);
        status(versions.into_iter().enumerate().map(node).collect())
    }

    #[test]
    fn what_older_nodes_will_refuse_is_named() {
        let build = Build { program: "new".into(), command_version: SAFE_BY_DEFAULT, data_format: 5 };
        let (users, sandboxes) = ((TEAMS_LABEL, "users"), (SANDBOX_LABEL, "bubblewrap"));
        for (version, lends_its_user, labels, expected) in [
            (4, true, vec![users, sandboxes], vec!["will run as nobody"]),
            (4, true, vec![sandboxes], vec!["jobs of teams", "will get sandboxes"]),
            (4, true, vec![], vec!["all jobs will be refused"]),
            (4, false, vec![users], vec!["jobs of teams"]),
            (4, false, vec![users, sandboxes], vec![]),
            (5, true, vec![], vec![]),
        ] {
            let labels = labels.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
            let old =
                NodeView { command_version: Some(version), lends_its_user, labels, ..node("n1", NodeRole::Leader, "") };
            let found = changes(&[&old], &build);
            assert_eq!(found.len(), expected.len(), "{found:?}");
            assert!(found.iter().zip(expected).all(|(change, words)| change.contains(words)), "{found:?}");
        }
    }

    /// The first three nodes, which vote.
    fn members() -> MembersView {
        let member = |(position, role)| MemberView {
            node: format!("n{position}"),
            role,
            storage: Some(position),
            lag: Some(0),
            stalled_ms: None,
            reachable: true,
            up: true,
            wish: None,
        };
        let members = (1..).zip([MemberRole::Leader, MemberRole::Voter, MemberRole::Voter]).map(member).collect();
        MembersView { voters_wanted: 3, members, is_changing: false }
    }

    fn build(program: &str) -> Build {
        Build { program: program.to_owned(), command_version: OLDEST_VERSION, data_format: 5 }
    }

    #[test]
    fn the_leader_comes_last_and_who_does_not_vote_first() {
        let mut versions = ["1"; 4];
        for next in ["n4", "n2", "n3", "n1"] {
            let plan = Plan::of(&cluster(versions), &members(), &build("2"));
            assert_eq!(plan.next.as_deref(), Some(next), "{plan:?}");
            versions[next[1..].parse::<usize>().unwrap() - 1] = "2";
        }
        let done = Plan::of(&cluster(versions), &members(), &build("2"));
        assert_eq!((done.next, done.against), (None, Vec::new()));
    }

    #[test]
    fn what_speaks_against_a_restart_is_said_and_none_is_next() {
        type Trouble = (fn(&mut ClusterStatus, &mut MembersView), &'static str);
        let troubles: [Trouble; 9] = [
            (|_, view| view.is_changing = true, "the voters are changing"),
            (|status, _| status.nodes[1].stopping = true, "n2 is shutting down"),
            (|_, view| view.members[1].up = false, "no majority"),
            (|status, _| status.leader = None, "no leader"),
            (|_, view| view.members[1].reachable = false, "no majority"),
            (|_, view| view.members[1].lag = Some(LAG_MAX + 1), "no majority"),
            (|_, view| view.members[2].stalled_ms = Some(9_000), "no majority"),
            (|status, _| status.nodes[3].disk = NodeDisk::Low, "disk of n4"),
            (|status, _| status.needs.command_version = OLDEST_VERSION + 1, "can't go back"),
        ];
        for (trouble, words) in troubles {
            let mut troubled = cluster(["1"; 4]);
            let mut members = members();
            trouble(&mut troubled, &mut members);
            let plan = Plan::of(&troubled, &members, &build("2"));
            assert!(plan.against.len() == 1 && plan.against[0].contains(words), "{plan:?}");
            assert_eq!(plan.next, None);
        }
    }

    #[test]
    fn what_can_not_be_undone_is_said_before() {
        let newer = Build { command_version: OLDEST_VERSION + 1, data_format: 6, ..build("2") };
        assert_eq!(Plan::of(&cluster(["1"; 4]), &members(), &newer).lasting.len(), 2);
        assert_eq!(Plan::of(&cluster(["1"; 4]), &members(), &build("2")).lasting, Vec::<String>::new());
    }

    #[test]
    fn a_node_before_the_oldest_release_is_named_even_if_it_is_gone() {
        let mut unfinished = cluster(["1"; 4]);
        unfinished.needs.command_version = OLDEST_VERSION - 1;
        let plan = Plan::of(&unfinished, &members(), &build("2"));
        assert!(plan.against.is_empty() && plan.lasting.len() == 1, "{plan:?}");
        unfinished
            .nodes
            .push(NodeView { command_version: Some(OLDEST_VERSION - 1), ..node("n5", NodeRole::Gone, "0") });
        let plan = Plan::of(&unfinished, &members(), &build("2"));
        assert!(plan.next.is_none() && plan.against[0].starts_with("n5 is older than 0.4.0"), "{plan:?}");
    }

    #[test]
    fn a_dead_node_that_another_one_votes_for_keeps_nobody_from_a_restart() {
        let mut replaced = cluster(["1"; 4]);
        replaced.nodes.push(node("n5", NodeRole::Gone, "1"));
        assert_eq!(Plan::of(&replaced, &members(), &build("2")).next.as_deref(), Some("n4"));
    }

    #[test]
    fn a_single_voter_may_be_restarted() {
        let alone = status(vec![node("n1", NodeRole::Leader, "1")]);
        let mut view = members();
        view.members.truncate(1);
        assert_eq!(Plan::of(&alone, &view, &build("2")).next.as_deref(), Some("n1"));
    }
}
