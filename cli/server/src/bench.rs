//! `quorla bench`: puts load on a temporary cluster of real processes. `quorla-bench` adds further workloads, and all report
//! their results in the same form.

mod disk;
mod failover;
pub mod floor;
pub mod load;
pub mod measured;
pub mod seen;
pub mod submit;
mod takeover;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use quorla_client::clock::Stopwatch;
use quorla_commands::dev::NODES_MAX;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;
use quorla_commands::stop::Stop;

use crate::configured::EveryNode;
use crate::figures::Figures;
use crate::local::{LocalCluster, Settings};
use crate::temporary_cluster;
pub(crate) use disk::measure as measure_disk;
use floor::Floor;
use load::Pacing;
use measured::Measured;

/// Help that applies to all workloads.
pub const SHAPE: &str = "Every workload reports its rate per second; \"floor\", the rate of the same basic \
    operation on this machine without a cluster, measured before and after; and \"ratio\", the rate divided by the \
    floor. To compare machines, compare the ratios. A missed goal does not fail the command, because machines \
    differ. If a check fails, for example because a job has no result, the exit code is 1 and \"holds\" is false in the \
    JSON output. That output is one object per line.";

/// The workloads that show what the distance between nodes costs.
#[derive(Debug, Subcommand)]
pub enum BenchCommand {
    /// Measure accepted submits per second
    #[command(after_help = "Examples:\n  quorla bench submit --nodes 3 --in-flight 256 --seconds 20 -o json\n  \
        quorla bench submit --rate 2000\n\n\
        The jobs are delayed until tomorrow, so that only submitting is measured. Each is acknowledged once a majority \
        of the voters has synced it to disk. The floor is appends of 4 KiB with fdatasync on the same disk. \
        The load ends early when a million jobs wait, which is the most that a cluster accepts.")]
    Submit(Paced),
    /// Measure failover: how long submits stall after the leader dies
    #[command(
        after_help = "Examples:\n  quorla bench failover --kills 10 -o json\n  quorla bench failover --rate 1000\n\n\
        The leader is killed and restarted under a steady load of submits. The report has the longest time without an \
        accepted submit for each kill; the goals are a median of 1 s and a maximum of 3 s. It also has the latency of \
        submits, counted from when each was due. At the end, one more leader is killed while it runs a job. The report \
        has the time until the next attempt of that job prints, which includes waiting for the old lease to expire. \
        A high --rate can fill the cluster with delayed jobs; then there are fewer kills."
    )]
    Failover(Failover),
}

/// The cluster that is measured.
#[derive(Debug, Args)]
pub struct BenchClusterFlags {
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = between(1, NODES_MAX))]
    pub nodes: u8,
    /// Directory for the data and logs of the cluster [default: a temporary directory]
    #[arg(long, value_name = "PATH")]
    data_dir: Option<PathBuf>,
    /// Milliseconds to add to each round trip between two nodes; clients are not delayed
    #[arg(long, value_name = "MS", value_parser = between::<u64>(1, 1_000))]
    round_trip_ms: Option<u64>,
    /// Encrypt the data of the cluster, with a key that is no secret
    #[arg(long)]
    encrypted: bool,
    /// Keys of the configuration.
    #[command(flatten)]
    pub every_node: EveryNode,
}

/// The flags of a workload with a steady load.
#[derive(Debug, Args)]
pub struct Paced {
    /// The cluster.
    #[command(flatten)]
    pub place: BenchClusterFlags,
    /// The load.
    #[command(flatten)]
    pub pacing: Pacing,
}

/// The flags of `bench failover`.
#[derive(Debug, Args)]
pub struct Failover {
    #[command(flatten)]
    place: BenchClusterFlags,
    /// How many times to kill and restart the leader
    #[arg(long, default_value_t = 5, value_parser = between::<u32>(1, 1000))]
    kills: u32,
    /// Submits per second
    #[arg(long, default_value_t = 200, value_parser = between::<u32>(1, 100_000))]
    rate: u32,
}

impl BenchClusterFlags {
    /// The cluster that the flags describe. Its nodes run `program`, or else this program.
    pub fn settings(&self, program: Option<&Path>) -> Settings {
        let key = self.encrypted.then(|| ("encryption.key".to_owned(), format!("command:echo {}", "be".repeat(32))));
        Settings {
            nodes: usize::from(self.nodes),
            voters: Some(usize::from(self.nodes)),
            binary: program.map(Path::to_owned),
            directory: self.data_dir.clone(),
            round_trip: self.round_trip_ms.map(Duration::from_millis),
            log_filter: "warn".to_owned(),
            overrides: key.into_iter().chain(self.every_node.overrides.iter().cloned()).collect(),
            ..Settings::default()
        }
    }

    /// A directory on the disk of the cluster, which is created if it is missing.
    pub fn directory(&self) -> Result<PathBuf, Fault> {
        let directory = self.data_dir.clone().unwrap_or_else(std::env::temp_dir);
        std::fs::create_dir_all(&directory)
            .map_err(|error| Fault::other(format!("use the directory {}", directory.display()), error))?;
        Ok(directory)
    }
}

/// Runs a workload on nodes of `program`, or else of this program.
pub async fn run(command: &BenchCommand, program: Option<&Path>, output: &Output) -> Result<Exit, Fault> {
    let (BenchCommand::Submit(Paced { place, .. }) | BenchCommand::Failover(Failover { place, .. })) = command;
    let work = async |cluster: &mut LocalCluster, _: Stopwatch| match command {
        BenchCommand::Submit(Paced { pacing, .. }) => submit::measure(cluster, pacing, output).await,
        BenchCommand::Failover(Failover { kills, rate, .. }) => failover::measure(cluster, *kills, *rate, output).await,
    };
    beside_floor(place.settings(program), &Floor::fdatasync(place.directory()?), output, work).await
}

/// Starts a cluster, runs `measure` on it, and prints the results beside the floor. `measure` also gets the time since the
/// start of the cluster began.
pub async fn beside_floor(
    settings: Settings,
    floor: &Floor,
    output: &Output,
    measure: impl AsyncFnOnce(&mut LocalCluster, Stopwatch) -> Result<Measured, Fault>,
) -> Result<Exit, Fault> {
    // Ctrl-C while the floor is measured takes effect afterwards, so that its file is removed.
    let mut stop = Stop::or_hangup()?;
    let before_per_s = floor.per_s(output).await?;
    let since = Stopwatch::start();
    let work = async |cluster: &mut LocalCluster| measure(cluster, since).await;
    let Some(measured) = temporary_cluster::run(settings, &mut stop, output, work).await? else {
        return Ok(Exit::INTERRUPTED);
    };
    // The speed of a shared machine changes, so the floor is measured before and after.
    let floor_per_s = f64::midpoint(before_per_s, floor.per_s(output).await?);
    let workload = measured.workload;
    let exit = print(workload, measured.beside(floor, floor_per_s), output)?;
    Ok(if stop.was_asked() { Exit::INTERRUPTED } else { exit })
}

/// Prints the results. If a check failed, they do not count as a measurement, and the command fails.
fn print(workload: &str, figures: Figures, output: &Output) -> Result<Exit, Fault> {
    let holds = figures.holds();
    let document = figures.document(workload);
    match output.is_json() {
        true => output.line(&document.json)?,
        false => output.document(&document)?,
    }
    if holds {
        return Ok(Exit::OK);
    }
    let message = format!("measure {workload}: a check failed");
    Err(Fault::new(Exit::OTHER, "bench_failed", message)
        .hint("See the rows marked FAILED; --data-dir keeps the nodes' logs."))
}
