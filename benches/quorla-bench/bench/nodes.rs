//! The nodes workload: real voters with many light nodes, which simulate their jobs.

mod fleet;
pub(super) mod host;
mod progress;
mod stages;

use clap::Args;
use quorla_cli::bench::BenchClusterFlags;
use quorla_cli::bench::measured::Measured;
use quorla_cli::local::LocalCluster;
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, Pool, TokenRole, TokenTerms};
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;
use quorla_definitions::value::bytes;

use fleet::Fleet;
use host::Order;
use stages::NodesBench;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla-bench nodes\n  \
    quorla-bench nodes --light 200 --tasks 20000 -o json\n\n\
    The voters are real nodes. The light nodes share a few processes. Each has its own key, UDP port, connections, agent and store of \
    files, but starts no processes: its jobs are simulated. They join a pool, and all start at once.\n\n\
    While a long job runs on each, the leader is killed, and restarted a lease later; no lease may be lost. Then the idle leader is measured, which \
    should need less than half a core, and the list of nodes and the metrics are timed. Then the tasks run; 100,000 should take less \
    than a minute. Finally each light node fetches the same file set, so the disk needs room for one copy per node.\n\n\
    A stage that makes no progress for two minutes fails, and says how far it got. The later stages still run.\n\n\
    The rate is that of the tasks, and the floor is appends of 4 KiB with fdatasync. The light nodes compete with the voters for the \
    processors, so separate machines are faster.";

const POOL: &str = "light";
const TOKEN_LIFE_MS: u64 = 24 * 3_600_000;
/// With fewer voters, none could follow a killed leader.
const VOTERS_FOR_KILLS_MIN: u8 = 3;

#[derive(Debug, Args)]
pub(crate) struct NodesWorkload {
    #[command(flatten)]
    pub(super) place: BenchClusterFlags,
    /// Number of light nodes, in addition to the voters of --nodes
    #[arg(long, default_value_t = 1_000, value_parser = between::<u32>(1, 1_017), value_name = "N")]
    light: u32,
    /// Number of processes that host the light nodes, each with one busy thread
    #[arg(long, default_value_t = 4, value_parser = between::<usize>(1, 16), value_name = "N")]
    processes: usize,
    /// Slots of each light node
    #[arg(long, default_value_t = 16, value_parser = between::<u32>(1, 160))]
    slots: u32,
    /// How many times to kill and restart the leader
    #[arg(long, default_value_t = 3, value_parser = between::<u32>(0, 100))]
    kills: u32,
    /// Seconds to measure the idle leader
    #[arg(long, default_value_t = 30, value_parser = between::<u32>(1, 3600))]
    seconds: u32,
    /// Number of tasks
    #[arg(long, default_value_t = 100_000, value_parser = between::<u32>(1, 1_000_000))]
    tasks: u32,
    /// Size of the file set, rounded up to whole MiB
    #[arg(long, default_value = "2MiB", value_parser = bytes, value_name = "SIZE")]
    size: u64,
    /// Run light nodes for another process
    #[arg(long, hide = true)]
    pub(super) host: bool,
}

pub(super) async fn measure(
    cluster: &mut LocalCluster,
    terms: &NodesWorkload,
    output: &Output,
) -> Result<Measured, Fault> {
    if terms.kills > 0 && terms.place.nodes < VOTERS_FOR_KILLS_MIN {
        return Err(Fault::usage("kill the leader: no other voter could follow it").hint("Add --kills 0."));
    }
    let client = cluster.client().await?;
    output.say(format!("{} light nodes are joining", terms.light));
    let since = Stopwatch::start();
    let fleet = Fleet::join(&orders(cluster, &client, terms).await?, cluster.directory()).await?;
    Ok(NodesBench::new(cluster, client, fleet, terms, output).run(since.elapsed()).await)
}

/// Creates the pool, and divides its nodes among the processes.
async fn orders(cluster: &LocalCluster, client: &Client, terms: &NodesWorkload) -> Result<Vec<Order>, Fault> {
    let token = TokenTerms { name: None, role: TokenRole::Node, life_ms: Some(TOKEN_LIFE_MS), replaces: false };
    let (token, _) = client.create_pool_token(token, Pool::named(POOL)).await?;
    let slots = terms.slots.to_string();
    let usual = [
        ("cluster.name", "dev"),
        ("resources.slots", &slots),
        ("log.filter", "warn"),
        ("disk.low_bytes", "1GiB"),
        ("disk.critical_bytes", "512MiB"),
    ];
    let mut overrides = usual.map(|(key, value)| (key.to_owned(), value.to_owned())).to_vec();
    overrides.extend_from_slice(&terms.place.every_node.overrides);
    let names: Vec<String> = (1..=terms.light).map(|number| format!("{POOL}-{number:04}")).collect();
    let order = |names: &[String]| Order {
        token: token.to_string(),
        directory: cluster.directory().join(POOL),
        names: names.to_vec(),
        overrides: overrides.clone(),
    };
    Ok(names.chunks(names.len().div_ceil(terms.processes)).map(order).collect())
}
