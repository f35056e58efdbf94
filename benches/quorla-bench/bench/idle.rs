//! The idle workload: how soon a new cluster has run its first job, and what its nodes use while they are idle.

use std::time::Duration;

use quorla_cli::bench::measured::Measured;
use quorla_cli::figures::{Amount, Bound, Figures};
use quorla_cli::local::{LocalCluster, NodeProcess, usage};
use quorla_client::clock::Stopwatch;
use quorla_client::{JobRequest, NodeRole};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;

/// Idle time before the measurement, so that the start has no effect on it.
const SETTLES: Duration = Duration::from_secs(60);
const FIRST_JOB_MS_GOAL: f64 = 2_000.0;
const MIB: u64 = 1 << 20;

/// The goals for the resource use of one kind of node.
struct Goals {
    rss_mib: u64,
    cpu_percent: f64,
}

const OF_HOLDERS: Goals = Goals { rss_mib: 40, cpu_percent: 1.0 };
const OF_WORKERS: Goals = Goals { rss_mib: 40, cpu_percent: 0.2 };
/// For a leader with many nodes that only run jobs.
const LEADER_CPU_PERCENT_GOAL: f64 = 5.0;

/// The highest resource use among the nodes of one kind.
#[derive(Default)]
struct PeakUsage {
    nodes: u64,
    rss_bytes: u64,
    cpu_percent: f64,
}

/// Measures a cluster that was started at `since`.
pub(super) async fn measure(
    cluster: &LocalCluster,
    since: Stopwatch,
    seconds: u32,
    output: &Output,
) -> Result<Measured, Fault> {
    cluster.client().await?.run(JobRequest::new(["echo", "hi"])).await?;
    let first_job = since.elapsed();
    output.say(format!("waiting for {} s, then measuring for {seconds} s", SETTLES.as_secs()));
    tokio::time::sleep(SETTLES).await;
    let before = processor_times(cluster)?;
    let window = Stopwatch::start();
    tokio::time::sleep(Duration::from_secs(u64::from(seconds))).await;
    let after = processor_times(cluster)?;
    let elapsed = window.elapsed();
    let percent = |position: usize| {
        after[position].saturating_sub(before[position]).as_secs_f64() / elapsed.as_secs_f64() * 100.0
    };
    let mut holders = PeakUsage::default();
    let mut workers = PeakUsage::default();
    let mut leader_percent = 0.0;
    for node in cluster.client().await?.nodes().await? {
        let Some(position) = cluster.position(&node.name) else { continue };
        let pid = cluster.nodes()[position].running_pid()?;
        let rss_bytes = usage::resident_bytes(pid).map_err(|error| Fault::other("look at a node", error))?;
        let kind = if node.role == NodeRole::Worker { &mut workers } else { &mut holders };
        kind.take_in(rss_bytes, percent(position));
        if node.role == NodeRole::Leader {
            leader_percent = percent(position);
        }
    }
    let mut measured = Measured::new("idle", "nodes started", holders.nodes + workers.nodes, first_job);
    let figures = &mut measured.figures;
    let goal = Some(Bound::AtMost(Amount::Ms(FIRST_JOB_MS_GOAL)));
    figures.aim("first_job_ms", "from cluster start to first job done", Amount::time(first_job), goal);
    holders.tell(figures, "", "nodes that hold the ledger", &OF_HOLDERS);
    if workers.nodes > 0 {
        let goal = Some(Bound::AtMost(Amount::Percent(LEADER_CPU_PERCENT_GOAL)));
        figures.aim(
            "leader_cpu_percent",
            "CPU of the leader (one core is 100 %)",
            Amount::Percent(leader_percent),
            goal,
        );
        workers.tell(figures, "worker_", "nodes that only run jobs", &OF_WORKERS);
    }
    Ok(measured)
}

pub(super) fn processor_times(cluster: &LocalCluster) -> Result<Vec<Duration>, Fault> {
    let time = |pid| usage::processor_time(pid).map_err(|error| Fault::other("look at a node", error));
    let pids = cluster.nodes().iter().map(NodeProcess::running_pid);
    pids.map(|pid| time(pid?)).collect()
}

impl PeakUsage {
    fn take_in(&mut self, rss_bytes: u64, cpu_percent: f64) {
        self.nodes += 1;
        self.rss_bytes = self.rss_bytes.max(rss_bytes);
        self.cpu_percent = self.cpu_percent.max(cpu_percent);
    }

    fn tell(&self, figures: &mut Figures, prefix: &str, kind: &str, goals: &Goals) {
        figures.tell(&format!("{prefix}nodes"), kind, Amount::Count(self.nodes));
        let is = Amount::Mib(self.rss_bytes / MIB);
        let goal = Bound::AtMost(Amount::Mib(goals.rss_mib));
        figures.aim(&format!("{prefix}rss_mib"), "most memory of one node, with its warden process", is, Some(goal));
        let is = Amount::Percent(self.cpu_percent);
        let goal = Bound::AtMost(Amount::Percent(goals.cpu_percent));
        figures.aim(&format!("{prefix}cpu_percent"), "most CPU of one node (one core is 100 %)", is, Some(goal));
    }
}
