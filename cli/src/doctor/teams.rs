//! Checks whether jobs of `default` can undermine the separation of teams, and whether a team keeps too many ended jobs.
//!
//! The processes of other teams have users of their own. Those of `default` run as they did before there were teams, which
//! may be as the node's user or as root. Such a job can read the node's key, and with it everything in the cluster.

use quorla_client::{DEFAULT_TEAM, NodeRole, NodeView, TeamView};

use super::finding::Finding;

const CHECK: &str = "teams";
/// The label of nodes on which a job may ask for root.
const RUN_AS_ROOT: &str = "quorla.run-as-root";
const NAMED_MAX: usize = 5;

/// Reports nothing for a cluster without teams, or for a caller who sees only one team.
pub(super) fn finding(teams: &[TeamView], nodes: &[NodeView]) -> Option<Finding> {
    let default = &teams.iter().find(|team| team.name == DEFAULT_TEAM).filter(|_| teams.len() > 1)?.settings;
    let takes_default = |node: &&NodeView| {
        !default.sandbox && node.role != NodeRole::Gone && default.nodes.iter().all(|rule| rule.holds(&node.labels))
    };
    let is_open = |node: &&NodeView| node.lends_its_user || node.labels.contains_key(RUN_AS_ROOT);
    let open: Vec<&str> = nodes.iter().filter(takes_default).filter(is_open).map(|node| node.name.as_str()).collect();
    let named = match open.len() {
        0 => return Some(Finding::ok(CHECK, "jobs of default can't run as root or as the user of a node")),
        1..=NAMED_MAX => open.join(", "),
        all => format!("{} and {} more", open[..NAMED_MAX].join(", "), all - NAMED_MAX),
    };
    Some(Finding::warning(
        CHECK,
        format!("jobs of default can run as root or as the node's user on {named}, and so read what all teams have"),
        "on these nodes, remove resources.run_as_default and take root out of resources.run_as; or: quorla team set default \
         --sandbox; or give tokens without a team only to administrators",
    ))
}

/// R167: one finding for each limit of which a team has used its share, or nearly.
pub(super) fn of_retention(teams: &[TeamView]) -> Vec<Finding> {
    let mut found = Vec::new();
    for team in teams {
        for share in &team.retention {
            let keeps = format!("the retentions of the team {} keep {share}", team.name);
            found.push(match share.is_used_up() {
                true => Finding::problem("retention", format!("{keeps}; more are refused"), share.remedy()),
                false => Finding::warning("retention", format!("{keeps}; more will be refused"), share.remedy()),
            });
        }
    }
    found
}
