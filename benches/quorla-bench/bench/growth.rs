//! The growth workload: measures the same requests while the ledger fills with jobs, and then a restart.

use std::time::Duration;

use clap::Args;
use futures::{StreamExt as _, TryStreamExt as _};
use quorla_cli::bench::BenchClusterFlags;
use quorla_cli::bench::measured::{Measured, largest_rss_mib};
use quorla_cli::bench::submit::tomorrow;
use quorla_cli::figures::{Amount, Bound, Figures};
use quorla_cli::local::LocalCluster;
use quorla_client::clock::Stopwatch;
use quorla_client::worker::{Failure, Job};
use quorla_client::{Client, ListQuery};
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;

use super::calls::{FUNCTION, request, run_beside, workers};

mod rounds;

use rounds::{Round, RoundTotals};

const IN_FLIGHT: u16 = 256;
const FIRST_JOBS: u32 = 1_000;
/// Jobs that are submitted in one call while the ledger is filled.
const FILL_JOBS: u32 = 10_000;
/// A large ledger compacts rarely, so it must be measured for longer. A new cluster would start to compact in that
/// time, so several are used in turn: one, plus one per this number of jobs.
const JOBS_PER_NEW_CLUSTER: u32 = 500_000;
const RATIO_GOAL: f64 = 0.8;
const BYTES_PER_JOB_GOAL: u64 = 300;
const RESTART_MS_GOAL: f64 = 5_000.0;

#[derive(Debug, Args)]
pub(crate) struct Growth {
    #[command(flatten)]
    pub(super) place: BenchClusterFlags,
    /// Number of waiting jobs to create, and number of calls to run
    #[arg(long, default_value_t = 1_000_000, value_parser = between::<u32>(10_000, 1_000_000))]
    jobs: u32,
}

/// Compares a cluster with new ones, and collects the figures.
struct Comparison<'c> {
    cluster: &'c LocalCluster,
    round: Round,
    figures: Figures,
    output: &'c Output,
}

/// Configuration of the nodes: a cluster that was frozen for a few seconds must not elect another leader.
pub(super) fn overrides() -> Vec<(String, String)> {
    vec![("raft.election_timeout".to_owned(), "10s".to_owned())]
}

pub(super) async fn measure(cluster: &mut LocalCluster, terms: &Growth, output: &Output) -> Result<Measured, Fault> {
    let round = Round::of_jobs(terms.jobs);
    let tenth = terms.jobs / 10;
    // The jobs of a round must fit beside these: the ledger takes a million.
    let waiting = terms.jobs - round.submits;
    let new_clusters = 1 + terms.jobs / JOBS_PER_NEW_CLUSTER;
    let term = raft_term(cluster).await?;
    let goal = Some(Bound::AtLeast(Amount::Ratio(RATIO_GOAL)));
    let empty_mib = largest_rss_mib(&cluster.client().await?).await?;
    let mut comparison = Comparison { cluster, round, figures: Figures::new(), output };
    round.warm_up(cluster).await?;
    fill(cluster, FIRST_JOBS).await?;
    comparison.add("first", &format!("{FIRST_JOBS} waiting"), 1, None).await?;
    fill(cluster, tenth - FIRST_JOBS).await?;
    comparison.add("tenth", &format!("{tenth} waiting"), 1, None).await?;
    fill(cluster, waiting - tenth).await?;
    let grown_bytes = largest_rss_mib(&cluster.client().await?).await?.saturating_sub(empty_mib) << 20;
    comparison.add("waiting", &format!("{waiting} waiting"), new_clusters, goal).await?;
    let since = Stopwatch::start();
    end_calls(cluster, terms.jobs, output).await?;
    let mut measured = Measured::new("growth", "calls", terms.jobs.into(), since.elapsed());
    comparison.add("ended", &format!("{waiting} waiting, {} ended", terms.jobs), new_clusters, goal).await?;

    let figures = &mut measured.figures;
    figures.append(comparison.figures);
    let elections = raft_term(cluster).await?.saturating_sub(term);
    figures.aim("elections", "elections", Amount::Count(elections), Some(Bound::NONE));
    let bytes_per_job = Amount::Count(grown_bytes / u64::from(waiting));
    let goal = Some(Bound::AtMost(Amount::Count(BYTES_PER_JOB_GOAL)));
    figures.aim("bytes_per_job", "bytes of memory for each waiting job", bytes_per_job, goal);
    let restart = Amount::time(restart_follower(cluster).await?);
    let goal = Some(Bound::AtMost(Amount::Ms(RESTART_MS_GOAL)));
    figures.aim("restart_ms", "from the kill of a node until it answered a list", restart, goal);
    Ok(measured)
}

impl Comparison<'_> {
    /// Measures the cluster beside that many new ones, one after the other. Adds the rates and ratios under this key and label.
    async fn add(&mut self, key: &str, label: &str, new_clusters: u32, goal: Option<Bound>) -> Result<(), Fault> {
        let mut spent = [RoundTotals::default(), RoundTotals::default()];
        // Otherwise the cluster could finish its compactions while a new one starts or stops.
        let mut frozen = self.cluster.freeze()?;
        for number in 1..=new_clusters {
            let of_several = if new_clusters > 1 { format!(", {number} of {new_clusters}") } else { String::new() };
            self.output.say(format!("{label}: comparing with a new cluster{of_several}"));
            let new = self.cluster.start_another().await?;
            self.round.warm_up(&new).await?;
            fill(&new, FIRST_JOBS).await?;
            drop(frozen);
            self.round.alternate([self.cluster, &new], &mut spent).await?;
            frozen = self.cluster.freeze()?;
            // The rates are valid even if a node does not stop in time.
            new.stop().await.unwrap_or_else(|fault| self.output.fault(&fault));
        }
        drop(frozen);
        let [rates, new_rates] = spent.map(|spent| spent.rates());
        for (what, per_s, new_per_s) in [
            ("submits", rates.submits_per_s, new_rates.submits_per_s),
            ("lists", rates.lists_per_s, new_rates.lists_per_s),
        ] {
            let name = format!("{key}_{what}");
            let label = format!("{label}: {what}");
            let ratio = per_s / new_per_s;
            self.output.say(format!("{label}: {per_s:.0} per second, {ratio:.2} times the rate of the new cluster"));
            self.figures.tell(&format!("{name}_per_s"), &label, Amount::PerSecond(per_s));
            self.figures.field(&format!("{name}_new_per_s"), Amount::PerSecond(new_per_s));
            let label = format!("{label} relative to a new cluster");
            self.figures.aim(&format!("{name}_ratio"), &label, Amount::Ratio(ratio), goal);
        }
        Ok(())
    }
}

async fn raft_term(cluster: &LocalCluster) -> Result<u64, Fault> {
    Ok(cluster.client().await?.status().await?.term)
}

/// Adds this many waiting jobs.
async fn fill(cluster: &LocalCluster, jobs: u32) -> Result<(), Fault> {
    let client = cluster.client().await?;
    let job = tomorrow(&client);
    let mut left = jobs;
    while left > 0 {
        let batch = FILL_JOBS.min(left);
        let accepted = client.submit_many((0..batch).map(|_| job.clone())).await;
        accepted.into_iter().try_for_each(|accepted| accepted.map(drop))?;
        left -= batch;
    }
    Ok(())
}

/// Calls a function that does nothing, `calls` times.
async fn end_calls(cluster: &LocalCluster, calls: u32, output: &Output) -> Result<(), Fault> {
    let nothing = |_: Job<()>| async { Ok::<_, Failure>(()) };
    let crew = workers(cluster, IN_FLIGHT.into()).map(|worker| worker.handle(FUNCTION, nothing));
    let job = request(FUNCTION)?;
    let client = cluster.client().await?;
    run_beside(crew, async {
        let running = futures::stream::iter(0..calls).map(|_| client.run(job.clone()));
        let mut running = running.buffer_unordered(IN_FLIGHT.into());
        let mut ended = 0;
        while running.try_next().await?.is_some() {
            ended += 1;
            if ended % (calls / 10) == 0 {
                output.say(format!("{ended} of {calls} jobs have ended"));
            }
        }
        Ok(())
    })
    .await
}

/// Kills a follower, or the only node, and returns the time until it has answered a list that is up to date.
async fn restart_follower(cluster: &mut LocalCluster) -> Result<Duration, Fault> {
    let follower = (cluster.leader().await? + 1) % cluster.nodes().len();
    let since = Stopwatch::start();
    cluster.restart(follower).await?;
    let address = cluster.nodes()[follower].ready().map(|ready| ready.quic.clone());
    let address = address.ok_or_else(|| Fault::other("restart a node", "it is not ready"))?;
    Client::connect(cluster.options().pinned_to(address)).await?.list(ListQuery::default()).await?;
    Ok(since.elapsed())
}
