//! `quorla-bench soak`: puts a mix of load on a cluster for a long time, and checks whether its use of resources grows.
//!
//! Retention is so short that all stored records are replaced several times. If disk space, memory or open files still
//! grow after that, there is a leak.

mod features;
mod load;
pub(super) mod servers;
mod verdict;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use quorla_cli::local::{LocalCluster, Settings};
use quorla_cli::temporary_cluster;
use quorla_client::clock::Stopwatch;
use quorla_commands::dev::NODES_MAX;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::{Output, span};
use quorla_commands::stop::Stop;

use super::sample::Sample;
use features::Features;
pub(in crate::drill) use load::{Load, SoakResults};
use verdict::Verdict;

const SAMPLE_EVERY: Duration = Duration::from_secs(2);
const TOLD_EVERY_MS: u64 = 60_000;
/// Retention and log size, so small that everything is replaced many times in a quarter of the time.
const RETENTION: &str = "
[raft]
snapshot_every = \"8MiB\"

[retention]
jobs = 1000
arrays = 10
events_bytes = \"1MiB\"
audit_bytes = \"256KiB\"
logs = \"1m\"
unused_files = \"10s\"
";

/// Arguments of `quorla-bench soak`.
#[derive(Debug, Args)]
pub(crate) struct Soak {
    /// Minutes of load
    #[arg(long, default_value_t = 60, value_parser = between::<u32>(2, 10_080))]
    minutes: u32,
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = between(1, NODES_MAX))]
    nodes: u8,
    /// Directory for the cluster [default: a temporary directory]
    #[arg(long, value_name = "PATH")]
    data_dir: Option<PathBuf>,
}

pub(crate) async fn run(arguments: &Soak, program: &Path, output: &Output) -> Result<Exit, Fault> {
    let settings = Settings {
        nodes: usize::from(arguments.nodes),
        directory: arguments.data_dir.clone(),
        log_filter: "warn".to_owned(),
        configuration: RETENTION.to_owned(),
        gateways: vec![SocketAddr::from((Ipv4Addr::LOCALHOST, 0)); usize::from(arguments.nodes)],
        // The nodes must reach the provider of models on this machine, also where a proxy is set.
        environment: vec![("NO_PROXY".to_owned(), Ipv4Addr::LOCALHOST.to_string())],
        binary: Some(program.to_owned()),
        ..Settings::default()
    };
    let work = async |cluster: &mut LocalCluster| soak(cluster, arguments.minutes, output).await;
    let Some(verdict) = temporary_cluster::run(settings, &mut Stop::or_hangup()?, output, work).await? else {
        return Ok(Exit::INTERRUPTED);
    };
    output.document(&verdict.document())?;
    if verdict.holds() {
        output.say("verdict: nothing grew, and nothing went wrong");
        return Ok(Exit::OK);
    }
    Err(Fault::new(Exit::OTHER, "drill_failed", "drill soak: a check failed").hint("See the rows marked FAILED."))
}

async fn soak(cluster: &LocalCluster, minutes: u32, output: &Output) -> Result<Verdict, Fault> {
    output.say("filling the caches of the nodes, so that their growth does not look like a leak");
    load::fill(&cluster.client().await?).await?;
    let lasts = Duration::from_secs(60 * u64::from(minutes));
    let features = Arc::new(Features::set_up(cluster).await?);
    let mut load = Load::start(cluster.options()).await?;
    for kind in features::KINDS {
        load.add(*kind, Arc::clone(&features));
    }
    let since = Stopwatch::start();
    let mut samples = Vec::new();
    let mut told_ms = 0;
    let mut ticks = tokio::time::interval(SAMPLE_EVERY);
    while since.elapsed() < lasts {
        ticks.tick().await;
        let sample = Sample::of(cluster, since.elapsed_ms())?;
        if sample.at_ms.saturating_sub(told_ms) >= TOLD_EVERY_MS {
            told_ms = sample.at_ms;
            output.say(format!("{}: {sample}; {}", span(sample.at_ms), load.told()));
        }
        samples.push(sample);
    }
    let told: SoakResults = load.stop().await;
    Ok(Verdict { lasts_ms: since.elapsed_ms(), samples, told })
}
