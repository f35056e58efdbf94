//! The configuration file of one local node.

use std::path::Path;
use std::time::Duration;

use serde::Serialize;

use super::identities::Member;

/// The node selects a port at its first start, and keeps it.
pub(super) const ANY_PORT: &str = "127.0.0.1:0";

/// The settings that differ between nodes and starts.
pub(super) struct NodeLayout<'a> {
    pub(super) member: &'a Member,
    pub(super) quic: &'a str,
    pub(super) advertise: Option<&'a str>,
    pub(super) http: &'a str,
    pub(super) gateway: Option<&'a str>,
    pub(super) seeds: Vec<String>,
    pub(super) voters: usize,
    pub(super) slots: Option<u32>,
    pub(super) log_filter: &'a str,
    pub(super) certificate_life: Option<Duration>,
}

#[derive(Serialize)]
struct File<'a> {
    node: Node<'a>,
    cluster: ClusterSection,
    transport: Transport<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trust: Option<Trust>,
    resources: Resources,
    http: Http<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    gateway: Option<Http<'a>>,
    log: Log<'a>,
    disk: Disk,
}

#[derive(Serialize)]
struct Node<'a> {
    name: &'a str,
    data_dir: &'a Path,
    bind: &'a str,
    advertise: Option<&'a str>,
    /// Short, because users of a local cluster do not want to wait for its jobs.
    stop_deadline: &'static str,
}

#[derive(Serialize)]
struct ClusterSection {
    name: &'static str,
    seeds: Vec<String>,
    expect: usize,
    voters: usize,
}

#[derive(Serialize)]
struct Transport<'a> {
    cert: &'a Path,
    key: &'a Path,
    ca: &'a Path,
}

#[derive(Serialize)]
struct Trust {
    certificate_life: String,
}

#[derive(Serialize)]
struct Resources {
    slots: Option<u32>,
    /// Empty: jobs of a local cluster run as the user who has started it.
    run_as_default: &'static str,
}

#[derive(Serialize)]
struct Http<'a> {
    bind: &'a str,
}

#[derive(Serialize)]
struct Log<'a> {
    filter: &'a str,
}

/// Lower thresholds than usual, because several nodes share a developer's disk, which is often rather full.
#[derive(Serialize)]
struct Disk {
    low_bytes: &'static str,
    critical_bytes: &'static str,
    ballast: &'static str,
}

impl NodeLayout<'_> {
    pub(super) fn text(&self, data_dir: &Path) -> String {
        let files = &self.member.files;
        let file = File {
            node: Node {
                name: &self.member.name,
                data_dir,
                bind: self.quic,
                advertise: self.advertise,
                stop_deadline: "0s",
            },
            cluster: ClusterSection {
                name: "dev",
                seeds: self.seeds.clone(),
                expect: self.voters,
                voters: self.voters,
            },
            transport: Transport { cert: &files.certificate, key: &files.key, ca: &files.ca },
            trust: self.certificate_life.map(|life| Trust { certificate_life: format!("{}s", life.as_secs()) }),
            resources: Resources { slots: self.slots, run_as_default: "" },
            http: Http { bind: self.http },
            gateway: self.gateway.map(|bind| Http { bind }),
            log: Log { filter: self.log_filter },
            disk: Disk { low_bytes: "1GiB", critical_bytes: "512MiB", ballast: "0B" },
        };
        toml::to_string(&file).expect("names, paths and numbers are TOML")
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::time::Duration;

    use quorla_node::config::Config;
    use quorla_node::identity::KeyFiles;

    use super::{ANY_PORT, Member, NodeLayout};

    #[test]
    fn a_node_accepts_what_is_written_for_it() {
        let directory = Path::new("/somewhere/n1").to_path_buf();
        let files = KeyFiles::within(&directory.join("keys"), "node");
        let member = Member { name: "n1".into(), directory, files };
        let layout = NodeLayout {
            member: &member,
            quic: ANY_PORT,
            advertise: None,
            http: ANY_PORT,
            gateway: Some(ANY_PORT),
            seeds: vec!["127.0.0.1:4000".into()],
            voters: 3,
            slots: Some(4),
            log_filter: "info",
            certificate_life: Some(Duration::from_secs(120)),
        };
        let text = layout.text(Path::new("/somewhere/n1/data"));
        let config = Config::parse(&text, Path::new("n1.toml")).unwrap();
        assert_eq!((config.node.name.as_str(), config.cluster.expect), ("n1", 3));
        assert_eq!(config.resources.slots, Some(4));
        assert_eq!(config.trust.certificate_life, Duration::from_secs(120));
    }
}
