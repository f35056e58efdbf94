//! The flags that `team create` and `team set` share. Each flag that is given becomes one change.

use clap::Args;
use quorla_client::{Constraint, Network, NetworkValue, TeamQuota, TeamSetting, limits::TEAM_SHARE_MAX};
use quorla_definitions::value::{bytes, cpu_milli, memory_bytes};

use crate::fault::Fault;
use crate::number::{between, whole};

/// The value that removes a quota, or empties a list.
const NONE: &str = "none";

#[derive(Debug, Args)]
pub(super) struct Settings {
    /// Weight when the cluster is full: a team with 2 gets twice the slots of one with 1 [default: 1]
    #[arg(long, value_name = "N", value_parser = between(1, TEAM_SHARE_MAX))]
    share: Option<u32>,
    /// Quota of jobs and tasks that have not ended, or none; further ones are refused
    #[arg(long, value_name = "N", value_parser = count)]
    live_jobs_max: Option<Quota>,
    /// Quota of slots that its jobs take on nodes, or none; further jobs wait
    #[arg(long, value_name = "N", value_parser = count)]
    slots_max: Option<Quota>,
    /// Quota of CPUs that its running jobs reserve, such as 16 or 2.5, or none
    #[arg(long, value_name = "CPUS", value_parser = |text: &str| quota(text, |text| cpu_milli(text).map(u64::from)))]
    cpu_max: Option<Quota>,
    /// Quota of memory that its running jobs reserve, such as 64GiB, or none
    #[arg(long, value_name = "SIZE", value_parser = |text: &str| quota(text, memory_bytes))]
    memory_max: Option<Quota>,
    /// Quota of GPUs that its running jobs take, or none
    #[arg(long, value_name = "N", value_parser = count)]
    gpus_max: Option<Quota>,
    /// Quota of its file sets, such as 100GiB, or none; further uploads are refused
    #[arg(long, value_name = "SIZE", value_parser = |text: &str| quota(text, bytes))]
    files_bytes_max: Option<Quota>,
    /// Run its jobs only on nodes with such labels, as in pool=ml; repeatable; none for all nodes
    #[arg(long, value_name = "CONSTRAINT", value_parser = crate::flag::item)]
    nodes: Vec<String>,
    /// Run all new jobs of the team in a sandbox
    #[arg(long, conflicts_with = "no_sandbox")]
    sandbox: bool,
    /// Let each job of the team choose whether it runs in a sandbox
    #[arg(long)]
    no_sandbox: bool,
    /// The most that its sandboxes reach: hosts such as pypi.org,*.example.com, only the cluster, or host for no limit
    #[arg(long, value_name = "NETWORK", value_parser = network)]
    network: Option<TeamSetting>,
    /// People in this group of the identity provider log in to the team; repeatable, or none
    #[arg(long = "group", value_name = "GROUP", value_parser = crate::flag::item)]
    groups: Vec<String>,
    /// People in this group log in as its administrators; repeatable, or none
    #[arg(long = "admin-group", value_name = "GROUP", value_parser = crate::flag::item)]
    admin_groups: Vec<String>,
}

/// A new quota. `None` removes the quota.
#[derive(Clone, Copy, Debug)]
struct Quota(Option<u64>);

impl Settings {
    pub(super) fn changes(self) -> Result<Vec<TeamSetting>, Fault> {
        let quotas = [
            (TeamQuota::LiveJobs, self.live_jobs_max),
            (TeamQuota::Slots, self.slots_max),
            (TeamQuota::Cpu, self.cpu_max),
            (TeamQuota::Memory, self.memory_max),
            (TeamQuota::Gpus, self.gpus_max),
            (TeamQuota::Files, self.files_bytes_max),
        ];
        let constraint =
            |text: String| text.parse::<Constraint>().map_err(|error| Fault::usage(format!("--nodes: {error}")));
        let nodes = listed("--nodes", self.nodes)?.map(|nodes| nodes.into_iter().map(constraint).collect());

        let mut changes = Vec::from_iter(self.share.map(TeamSetting::Share));
        changes.extend(quotas.into_iter().filter_map(|(quota, max)| Some(TeamSetting::Quota(quota, max?.0))));
        changes.extend(nodes.map(|nodes: Result<_, _>| nodes.map(TeamSetting::Nodes)).transpose()?);
        changes.extend((self.sandbox || self.no_sandbox).then_some(TeamSetting::Sandbox(self.sandbox)));
        changes.extend(self.network);
        changes.extend(listed("--group", self.groups)?.map(TeamSetting::Groups));
        changes.extend(listed("--admin-group", self.admin_groups)?.map(TeamSetting::AdminGroups));
        match changes.iter().find_map(TeamSetting::fault) {
            Some(fault) => Err(Fault::usage(fault)),
            None => Ok(changes),
        }
    }
}

/// The list that the values of a repeatable flag stand for; `None` if the flag is not given.
fn listed(flag: &str, values: Vec<String>) -> Result<Option<Vec<String>>, Fault> {
    match values.as_slice() {
        [] => Ok(None),
        [only] if only == NONE => Ok(Some(Vec::new())),
        several if several.iter().any(|value| value == NONE) => {
            Err(Fault::usage(format!("{flag} {NONE} can't be combined with other values")))
        }
        _ => Ok(Some(values)),
    }
}

fn network(text: &str) -> Result<TeamSetting, String> {
    let NetworkValue { network, hosts } = text.parse::<NetworkValue>().map_err(|error| error.message)?;
    match network {
        Network::Host => Ok(TeamSetting::Network(None)),
        Network::Cluster => Ok(TeamSetting::Network(Some(hosts))),
        Network::Public => Err("a team's limit is a list of hosts; use host to remove it".to_owned()),
        Network::None => Err("use cluster to allow no hosts, or host to remove the limit".to_owned()),
    }
}

fn count(text: &str) -> Result<Quota, String> {
    quota(text, |text| whole(text).map_err(str::to_owned))
}

fn quota(text: &str, parse: fn(&str) -> Result<u64, String>) -> Result<Quota, String> {
    if text == NONE { Ok(Quota(None)) } else { parse(text).map(|max| Quota(Some(max))) }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        settings: Settings,
    }

    fn changes(flags: &str) -> Option<String> {
        let line = Line::try_parse_from(std::iter::once("set").chain(flags.split_whitespace())).ok()?;
        Some(line.settings.changes().ok()?.iter().map(TeamSetting::to_string).collect::<Vec<_>>().join("; "))
    }

    #[test]
    fn only_the_flags_that_are_given_change_something() {
        for (flags, expected) in [
            ("", Some("")),
            ("--cpu-max 2.5 --gpus-max 0 --slots-max none", Some("no quota of slots; quota 2.5 CPUs; quota 0 GPUs")),
            ("--nodes none --no-sandbox --group a --group b", Some("all nodes; sandboxes optional; groups a, b")),
            ("--nodes none --nodes pool=ml", None),
            ("--nodes pool", None),
            ("--share 0", None),
            ("--network a.example,b.example:22", Some("network a.example,b.example:22")),
            ("--network host", Some("network host")),
            ("--network none", None),
        ] {
            assert_eq!(changes(flags).as_deref(), expected, "{flags}");
        }
    }
}
