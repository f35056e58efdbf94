//! What a node has found about its own process at its start. `quorla doctor` can't find that out by itself: a node under systemd
//! or in a container has other variables, flags, rights and limits than a shell.

use std::collections::BTreeMap;
use std::path::PathBuf;

use quorla_node::config::Config;
use quorla_processes::{
    agent::Abilities,
    cgroup::Controller,
    separation::Separation,
    users::{DefaultUser, NOBODY},
};
use serde::{Deserialize, Serialize};

use crate::node::open_files;

/// The beginnings of the keys that the checks of `quorla doctor` read.
const CHECKED_KEYS: [&str; 4] = ["node.name", "disk.", "http.", "transport."];

/// The variables, rights and limits that a node found in its own process at its start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeEnvironment {
    /// The user of jobs that name none. `None` is the node's own.
    pub(crate) default_user: Option<String>,
    /// Whether jobs that name no user run as root or as the node's user.
    pub(crate) jobs_read_keys: bool,
    /// Whether every job gets a sandbox, because the node can't change users.
    #[serde(default)]
    pub(crate) sandboxes_all: bool,
    pub(crate) why_no_jobs: Option<String>,
    /// Whether jobs of one user can read each other's processes.
    #[serde(default)]
    pub(crate) lacks_landlock: bool,
    /// What jobs of different teams would share.
    pub(crate) what_teams_share: Option<String>,
    /// Whether the node takes only jobs of `default` for that reason.
    #[serde(default)]
    pub(crate) serves_one_team: bool,
    /// The warning that the user of jobs can't reach their working directories.
    pub(crate) closed_directory: Option<String>,
    /// `None` is no limit.
    pub(crate) open_files: Option<u64>,
    /// The program that makes sandboxes, or why there are none.
    pub(crate) bubblewrap: Result<PathBuf, String>,
    pub(crate) why_no_images: Option<String>,
    /// The first and the last id, or why teams have no users.
    pub(crate) team_uids: Result<[u32; 2], String>,
    /// Why a limit can't be enforced, by its name. `None` if that was not tested.
    pub(crate) unlimited: Option<BTreeMap<String, String>>,
    /// Values of [`CHECKED_KEYS`], as flags would give them.
    pub(crate) settings: BTreeMap<String, String>,
}

impl NodeEnvironment {
    /// That of the node in this process.
    pub(crate) fn of_running(config: &Config, abilities: &Abilities) -> Self {
        let why_unlimited = |controller: Controller| {
            Some((controller.as_str().to_owned(), abilities.why_unlimited(controller)?.to_owned()))
        };
        let controllers = [Controller::Cpu, Controller::Memory, Controller::Processes];
        Self {
            unlimited: Some(controllers.into_iter().filter_map(why_unlimited).collect()),
            settings: checked_settings(config),
            ..Self::of_process(&config.resources.run_as_default, abilities.separation())
        }
    }

    /// That of a node with the rights and limits of this process.
    pub(crate) fn of_process(default_user: &DefaultUser, separation: &Separation) -> Self {
        let sandboxes = separation.sandboxes();
        Self {
            default_user: Some(default_user.setting().unwrap_or(NOBODY).to_owned()).filter(|name| !name.is_empty()),
            sandboxes_all: separation.sandboxes_all(),
            why_no_jobs: separation.why_no_jobs(),
            lacks_landlock: separation.lacks_landlock(),
            what_teams_share: separation.what_teams_share(),
            serves_one_team: separation.why_one_team().is_some(),
            jobs_read_keys: separation.is_default_user_privileged(),
            closed_directory: separation.closed_to_default_user().map(|closed| {
                let closed = closed.display();
                format!(
                    "jobs can't open their own files by absolute paths, because their user may not enter {closed}; \
                     run chmod o+x {closed}, or set node.work_dir to a directory outside of it"
                )
            }),
            open_files: open_files::limit(),
            bubblewrap: sandboxes.map(|sandboxes| sandboxes.bubblewrap().to_owned()).map_err(str::to_owned),
            why_no_images: sandboxes.ok().and_then(|sandboxes| sandboxes.why_no_images()).map(str::to_owned),
            team_uids: separation.team_uids().map(|uids| [*uids.start(), *uids.end()]).map_err(str::to_owned),
            unlimited: None,
            settings: BTreeMap::new(),
        }
    }
}

fn checked_settings(config: &Config) -> BTreeMap<String, String> {
    let shown = config.shown();
    let paths = quorla_node::config::KEYS.iter().map(|key| key.path);
    let checked = paths.filter(|path| CHECKED_KEYS.iter().any(|start| path.starts_with(start)));
    let setting = |path: &str| {
        let (section, key) = path.split_once('.')?;
        let value = &shown[section][key];
        let text = value.as_str().map(str::to_owned).or_else(|| value.as_number().map(ToString::to_string))?;
        Some((path.to_owned(), text))
    };
    checked.filter_map(setting).collect()
}
