//! Checks what a node can do for its jobs: their user, limits, sandboxes, and the separation of teams.
//!
//! A running node has tested that itself. Otherwise this process tests it, and the findings say so. The advice comes with the
//! node's reasons, because only the node knows what is already set.

use std::os::unix::fs::PermissionsExt as _;

use quorla_commands::doctor::Finding;
use quorla_node::config::{Config, TEAM_UIDS_FROM_DEFAULT};
use quorla_processes::{
    agent::WORK_MODE,
    separation::{Separation, SeparationSettings},
};

use super::machine::open_files;
use crate::local::NodeEnvironment;

const SANDBOXES: &str = "sandboxes";
const TEAMS: &str = "users of teams";
const USER: &str = "user of jobs";
const CGROUPS: &str = "control groups";

/// The findings of a running node.
pub(super) fn of_node(node: &NodeEnvironment) -> Vec<Finding> {
    let mut found = vec![open_files(node.open_files), user_of_jobs(node), sandboxes(node), teams(node)];
    found.extend(node.closed_directory.iter().map(|why| advised("work directory", why, "")));
    found.extend(limits(node));
    found
}

/// The findings for a node that this shell would start. It creates a sandbox, as the node would, and blocks.
pub(super) fn of_shell(config: Option<&Config>) -> Vec<Finding> {
    let open_to_all = std::fs::Permissions::from_mode(WORK_MODE);
    let directory = match tempfile::Builder::new().permissions(open_to_all).tempdir() {
        Ok(directory) => directory,
        Err(error) => {
            let found = format!("not tested, because there is no temporary directory: {error}");
            return vec![Finding::warning(SANDBOXES, found, "set TMPDIR")];
        }
    };
    let settings = config.map_or_else(
        || SeparationSettings { team_uids_from: TEAM_UIDS_FROM_DEFAULT, hidden: Vec::new(), may_be_partial: false },
        |config| config.separation(directory.path()),
    );
    let default_user = config.map(|config| config.resources.run_as_default.clone()).unwrap_or_default();
    let node =
        NodeEnvironment::of_process(&default_user, &Separation::test(&settings, directory.path(), &default_user));
    let user = config.map(|_| user_of_jobs(&node));
    let found = [open_files(node.open_files)].into_iter().chain(user).chain([sandboxes(&node), teams(&node)]);
    found
        .map(|finding| Finding { found: format!("if started from this shell: {}", finding.found), ..finding })
        .collect()
}

/// A warning from a node's reason, which may have advice after a semicolon.
fn advised(check: &'static str, reason: &str, otherwise: &str) -> Finding {
    let (found, remedy) = reason.split_once("; ").unwrap_or((reason, otherwise));
    Finding::warning(check, found, remedy)
}

/// Everyone who submits jobs can read the files of this user.
fn user_of_jobs(node: &NodeEnvironment) -> Finding {
    let user = node.default_user.as_deref().unwrap_or("the user of the node");
    if let Some(why) = &node.why_no_jobs {
        return advised(USER, why, "");
    }
    match node.jobs_read_keys {
        false if node.sandboxes_all => Finding::ok(USER, "the user of the node, and so every job gets a sandbox"),
        false if node.lacks_landlock => Finding::warning(
            USER,
            format!("{user}, unless a job names another: jobs of one user can read each other's secrets in /proc"),
            "use Linux 5.19 or later, with landlock among its security modules; or: quorla team set TEAM --sandbox",
        ),
        false => Finding::ok(USER, format!("{user}, unless a job names another")),
        true => Finding::warning(
            USER,
            format!("{user}, unless a job names another: jobs can read the node's keys, except in a sandbox"),
            "remove resources.run_as_default, let only administrators submit jobs, or give the \
             jobs of each team a sandbox: quorla team set TEAM --sandbox",
        ),
    }
}

fn sandboxes(node: &NodeEnvironment) -> Finding {
    let warning = |reason: String| advised(SANDBOXES, &reason, "see docs/reference/sandboxes.md");
    match (&node.bubblewrap, &node.why_no_images) {
        (Ok(bubblewrap), None) => {
            Finding::ok(SANDBOXES, format!("{} makes them, also with images", bubblewrap.display()))
        }
        (Ok(_), Some(why)) => warning(format!("they can't have images: {why}")),
        (Err(why), _) => warning(format!("jobs with a sandbox or an image can't run here: {why}")),
    }
}

fn teams(node: &NodeEnvironment) -> Finding {
    let can_take_teams = node.team_uids.is_ok() || node.bubblewrap.is_ok();
    if let Some(shared) = node.what_teams_share.as_ref().filter(|_| can_take_teams) {
        return match node.serves_one_team {
            true => Finding::warning(
                TEAMS,
                format!("the node takes only jobs of the team default, because teams would share {shared}"),
                "for teams, run it as root, and a container with --privileged; or, if they trust each other, set \
                 resources.team_separation to partial",
            ),
            false => Finding::ok(TEAMS, format!("as resources.team_separation allows, teams share {shared}")),
        };
    }
    match (&node.team_uids, &node.bubblewrap) {
        (Ok([first, last]), _) => Finding::ok(TEAMS, format!("the ids {first} to {last}")),
        (Err(why), Ok(_)) => Finding::ok(TEAMS, format!("none, so jobs of teams run in sandboxes: {why}")),
        (Err(why), Err(_)) => Finding::warning(
            TEAMS,
            format!("the node takes only jobs of the team default: {why}"),
            "for teams, remove this cause or the one under sandboxes; see docs/reference/teams.md",
        ),
    }
}

/// One finding for each reason.
fn limits(node: &NodeEnvironment) -> Vec<Finding> {
    let Some(unlimited) = &node.unlimited else { return Vec::new() };
    let mut found = Vec::new();
    for why in unlimited.values() {
        let kinds: Vec<&str> = unlimited.keys().filter(|kind| unlimited[*kind] == *why).map(String::as_str).collect();
        let reason = format!("the node can't limit {} of jobs: {why}", kinds.join(", "));
        let finding = advised(CGROUPS, &reason, "see docs/reference/jobs.md#limits-and-users");
        if !found.contains(&finding) {
            found.push(finding);
        }
    }
    if found.is_empty() {
        found.push(Finding::ok(CGROUPS, "the node can limit cpu, memory and processes of jobs"));
    }
    found
}
