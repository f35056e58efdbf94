//! The second region of `drill region`: new nodes that have only the backups and a copy of the wrapping key. They use the same
//! commands as an operator would.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use quorla_client::{Client, TokenRole, TokenTerms};
use quorla_commands::fault::Fault;
use tokio::process::Command;

use super::{target, until};
use crate::local::{LocalCluster, NodeProcess};

const NAMES: [&str; 3] = ["west-1", "west-2", "west-3"];
/// Another address than the first region has, whose nodes would otherwise find these on their former ports.
const BIND: &str = "127.0.2.1:0";
const JOIN_TOKEN_MS: u64 = 3_600_000;

pub(super) struct SecondRegion {
    nodes: Vec<NodeProcess>,
}

impl SecondRegion {
    /// Configures the nodes, and runs `quorla backup take-over` for the first one.
    pub(super) async fn take_over(
        first: &LocalCluster,
        place: &Path,
        overrides: &[(String, String)],
    ) -> Result<Self, Fault> {
        let failed = |error: std::io::Error| Fault::other("prepare the second region", error);
        let program = std::env::current_exe().map_err(failed)?;
        let mut nodes = Vec::new();
        for name in NAMES {
            let directory = place.join(name);
            let mut node = NodeProcess::new(name, &directory, program.clone());
            node.overrides(overrides.to_vec());
            std::fs::create_dir(&directory).and_then(|()| configure(&node)).map_err(failed)?;
            nodes.push(node);
        }
        let mut command = Command::new(program);
        command.args(["backup", "take-over", &target(place), "--config"]).arg(&nodes[0].config);
        command.arg("--wrapping-key").arg(wrapping_key(first).map_err(failed)?);
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("QUORLA")) {
            command.env_remove(name);
        }
        let ended = command.stdin(Stdio::null()).kill_on_drop(true).output().await.map_err(failed)?;
        match ended.status.success() {
            true => Ok(Self { nodes }),
            false => Err(Fault::other("take over", String::from_utf8_lossy(&ended.stderr).trim())),
        }
    }

    /// Starts the first node, and connects to it with the credentials of the first region.
    pub(super) async fn start(&mut self, first: &LocalCluster) -> Result<Client, Fault> {
        self.nodes[0].start()?;
        let mut options = first.options();
        options.addresses = vec![self.nodes[0].wait_ready().await?.quic.clone()];
        Ok(Client::connect(options).await?)
    }

    /// Lets the other nodes join, and waits until all vote and have every file set.
    pub(super) async fn grow(&mut self, client: &Client) -> Result<(), Fault> {
        for node in &mut self.nodes[1..] {
            let terms = TokenTerms { name: None, role: TokenRole::Node, life_ms: Some(JOIN_TOKEN_MS), replaces: false };
            node.environment(vec![("QUORLA_JOIN".to_owned(), client.create_token(terms).await?.0.to_string())]);
            node.start()?;
        }
        futures::future::try_join_all(self.nodes[1..].iter_mut().map(NodeProcess::wait_ready)).await?;
        until("three new voters have all files", Duration::ZERO, async || {
            let voters = client.files_status().await?.voters;
            Ok(voters.len() == NAMES.len() && voters.iter().all(|voter| voter.sets_missing == Some(0)))
        })
        .await
    }

    pub(super) async fn stop(mut self) -> Result<(), Fault> {
        futures::future::try_join_all(self.nodes.iter_mut().map(NodeProcess::stop_with_cluster)).await.map(drop)
    }
}

fn configure(node: &NodeProcess) -> std::io::Result<()> {
    let config = serde_json::json!({
        "node": { "name": node.name, "data_dir": node.data_dir.to_string_lossy(), "bind": BIND, "stop_deadline": "0s" },
        "http": { "bind": "127.0.0.1:0" },
        "log": { "filter": "warn" },
        "disk": { "low_bytes": "1GiB", "critical_bytes": "512MiB", "ballast": "0B" },
    });
    std::fs::write(&node.config, toml::to_string(&config).expect("tables of text are TOML"))
}

/// The wrapping key, of which an operator keeps a copy.
fn wrapping_key(first: &LocalCluster) -> std::io::Result<PathBuf> {
    let mut keys = std::fs::read_dir(first.nodes()[0].data_dir.with_file_name("keys"))?.flatten();
    let key = keys.find(|file| file.file_name().to_string_lossy().starts_with("wrapping-"));
    key.map(|file| file.path()).ok_or_else(|| std::io::Error::other("the first node has no wrapping key"))
}
