//! A process with light nodes: `quorla-bench nodes --host`.
//!
//! The first line of its standard input is an [`Order`]. It prints a line when all its nodes have their certificates, and starts them
//! at the next line that it reads. It answers that line and each further one with the [`Leases`] of its nodes. It ends with its input.

use std::path::PathBuf;

use futures::{StreamExt as _, TryStreamExt as _, future::select_all, stream};
use quorla_cli::birth_fault;
use quorla_cli::open_files;
use quorla_client::Token;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_node::birth;
use quorla_node::config::{Config, Sources};
use quorla_node::run::{Leases, LightNode};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines, Stdin};

const ATTEMPT: &str = "run light nodes";
const JOINS_AT_ONCE: usize = 4;

/// What one process runs.
#[derive(Serialize, Deserialize)]
pub(super) struct Order {
    /// The token of the pool.
    pub(super) token: String,
    /// Each node gets a directory with its name in here.
    pub(super) directory: PathBuf,
    pub(super) names: Vec<String>,
    /// Configuration keys of every node.
    pub(super) overrides: Vec<(String, String)>,
}

pub(in crate::bench) async fn run() -> Result<Exit, Fault> {
    open_files::raise();
    let mut input = BufReader::new(tokio::io::stdin()).lines();
    let Some(line) = next(&mut input).await? else { return Ok(Exit::OK) };
    let order: Order = serde_json::from_str(&line).map_err(|error| Fault::other(ATTEMPT, error))?;
    let token: Token = order.token.parse().map_err(|error| Fault::other(ATTEMPT, error))?;
    let configs = order.names.iter().map(|name| order.config(name, &token)).collect::<Result<Vec<_>, _>>()?;
    let first = configs.first().ok_or_else(|| Fault::other(ATTEMPT, "none is named"))?;
    quorla_node::log::start(first).map_err(|error| Fault::other("start to log", error))?;
    let joins = stream::iter(&configs).map(|config| birth::join(config, &token)).buffer_unordered(JOINS_AT_ONCE);
    joins.try_collect::<()>().await.map_err(birth_fault)?;
    say(Leases::default()).await?;
    if next(&mut input).await?.is_none() {
        return Ok(Exit::OK);
    }
    let mut nodes = Vec::new();
    for config in &configs {
        nodes.push(LightNode::start(config).await.map_err(|error| Fault::other("start a light node", error))?);
    }
    let mut failed = select_all(nodes.iter().map(|node| Box::pin(node.failed())));
    loop {
        say(nodes.iter().map(LightNode::take_leases).fold(Leases::default(), Leases::and)).await?;
        tokio::select! {
            line = next(&mut input) => if line?.is_none() { return Ok(Exit::OK) },
            (error, ..) = &mut failed => return Err(Fault::other(ATTEMPT, error)),
        }
    }
}

impl Order {
    fn config(&self, name: &str, token: &Token) -> Result<Config, Fault> {
        let data_dir = self.directory.join(name).join("data");
        std::fs::create_dir_all(&data_dir)
            .map_err(|error| Fault::other(format!("create {}", data_dir.display()), error))?;
        let data_dir = data_dir.display().to_string();
        let own = [("node.name", name), ("node.data_dir", &data_dir), ("node.bind", "127.0.0.1:0")];
        let own = own.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let overrides = self.overrides.iter().cloned().chain(own).collect();
        let config = Config::load(&Sources { overrides, ..Sources::default() });
        let mut config = config.map_err(|problems| Fault::other("configure a light node", problems))?;
        config.cluster.seeds.clone_from(&token.addresses);
        Ok(config)
    }
}

async fn next(input: &mut Lines<BufReader<Stdin>>) -> Result<Option<String>, Fault> {
    input.next_line().await.map_err(|error| Fault::other(ATTEMPT, error))
}

async fn say(leases: Leases) -> Result<(), Fault> {
    let line = serde_json::to_string(&leases).expect("numbers are JSON") + "\n";
    let mut output = tokio::io::stdout();
    output.write_all(line.as_bytes()).await.map_err(|error| Fault::other(ATTEMPT, error))?;
    output.flush().await.map_err(|error| Fault::other(ATTEMPT, error))
}
