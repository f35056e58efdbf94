//! The growth workload: measures the same requests while the ledger fills with jobs, and then a restart.

use std::time::Duration;

use clap::Args;
use futures::{StreamExt as _, TryStreamExt as _};
use quorla_client::clock::Stopwatch;
use quorla_client::worker::{Failure, Job};
use quorla_client::{Client, JobId, ListQuery};

use super::Place;
use super::calls::{FUNCTION, request, run_beside, workers};
use super::measured::{Measured, largest_rss_mib};
use super::submit::tomorrow;
use crate::fault::Fault;
use crate::figures::{Amount, Bound, Figures, per_s};
use crate::local::Cluster;
use crate::output::Output;

const IN_FLIGHT: u16 = 256;
const FIRST_JOBS: u32 = 1_000;
/// Jobs that are submitted in one call while the ledger is filled.
const FILL_JOBS: u32 = 10_000;
/// Each rate is the median of this many rounds.
const ROUNDS: usize = 5;
/// A round submits this part of all jobs, and cancels them afterwards.
const JOBS_PER_ROUND_SUBMIT: u32 = 100;
const LISTS_PER_ROUND: u32 = 200;
const LIST_ROWS: u32 = 100;
const RATIO_GOAL: f64 = 0.8;
const BYTES_PER_JOB_GOAL: u64 = 300;
const RESTART_MS_GOAL: f64 = 5_000.0;

#[derive(Debug, Args)]
pub(crate) struct Growth {
    #[command(flatten)]
    pub(super) place: Place,
    /// Number of waiting jobs at the end, including those of a measurement, and of ended jobs
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(10_000..=1_000_000))]
    jobs: u32,
}

/// The rates at one size of the ledger.
#[derive(Clone, Copy)]
struct Rates {
    submits_per_s: f64,
    lists_per_s: f64,
}

/// Fills the ledger, and measures it.
struct Filling<'o> {
    client: Client,
    /// Submits in one round.
    submits: u32,
    waiting: u32,
    figures: Figures,
    output: &'o Output,
}

pub(super) async fn measure(cluster: &mut Cluster, terms: &Growth, output: &Output) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let submits = terms.jobs / JOBS_PER_ROUND_SUBMIT;
    let empty_mib = largest_rss_mib(&client).await?;
    let mut filling = Filling { client, submits, waiting: 0, figures: Figures::new(), output };
    filling.warm_up().await?;
    let first = filling.measure_waiting("first", FIRST_JOBS).await?;
    filling.measure_waiting("tenth", terms.jobs / 10).await?;
    filling.fill(terms.jobs - submits).await?;
    let grown_bytes = largest_rss_mib(&filling.client).await?.saturating_sub(empty_mib) << 20;
    let bytes_per_job = Amount::Count(grown_bytes / u64::from(filling.waiting));
    let waiting = filling.measure_waiting("waiting", terms.jobs - submits).await?;
    let since = Stopwatch::start();
    end_calls(cluster, &filling.client, terms.jobs, output).await?;
    let mut measured = Measured::new("growth", "calls", terms.jobs.into(), since.elapsed());
    let ended = filling.measure("ended", &format!("and {} ended", terms.jobs)).await?;
    let restart = Amount::time(restart_follower(cluster).await?);
    // The first rates are minutes old by now, and the speed of a shared machine changes in that time.
    let new = filling.measure_new_cluster(cluster).await?;

    let figures = &mut measured.figures;
    figures.append(filling.figures);
    waiting.compare("waiting", first, &format!("{FIRST_JOBS} waiting"), figures);
    ended.compare("ended", new, "the new cluster", figures);
    let goal = Some(Bound::AtMost(Amount::Count(BYTES_PER_JOB_GOAL)));
    figures.aim("bytes_per_job", "bytes of memory for each waiting job", bytes_per_job, goal);
    let goal = Some(Bound::AtMost(Amount::Ms(RESTART_MS_GOAL)));
    figures.aim("restart_ms", "from the kill of a node until it answered a list", restart, goal);
    Ok(measured)
}

impl Filling<'_> {
    /// Submits jobs until their number is `waiting`.
    async fn fill(&mut self, waiting: u32) -> Result<(), Fault> {
        let job = tomorrow(&self.client);
        while self.waiting < waiting {
            let jobs = FILL_JOBS.min(waiting - self.waiting);
            let accepted = self.client.submit_many((0..jobs).map(|_| job.clone())).await;
            accepted.into_iter().try_for_each(|accepted| accepted.map(drop))?;
            self.waiting += jobs;
        }
        Ok(())
    }

    async fn measure_waiting(&mut self, key: &str, waiting: u32) -> Result<Rates, Fault> {
        self.fill(waiting).await?;
        self.measure(key, &format!("{waiting} waiting")).await
    }

    /// Runs a round that is not measured. A cluster that has just started is slower, and would make large ledgers look faster.
    async fn warm_up(&self) -> Result<(), Fault> {
        self.submits_per_s().await?;
        self.lists_per_s().await.map(drop)
    }

    /// Replaces the cluster, and repeats the first measurement.
    async fn measure_new_cluster(&mut self, cluster: &mut Cluster) -> Result<Rates, Fault> {
        self.output.say("starting a new cluster for comparison");
        cluster.replace_with_new().await?;
        self.client = cluster.client().await?;
        self.waiting = 0;
        self.warm_up().await?;
        self.fill(FIRST_JOBS).await?;
        self.measure("new", &format!("a new cluster, {FIRST_JOBS} waiting")).await
    }

    /// Measures the rates, and adds them to the figures under this key and label.
    async fn measure(&mut self, key: &str, label: &str) -> Result<Rates, Fault> {
        let (mut submits, mut lists) = (Vec::new(), Vec::new());
        // Each list follows a round of submits, so it shows the same kind of jobs at every size: cancelled ones.
        for _ in 0..ROUNDS {
            submits.push(self.submits_per_s().await?);
            lists.push(self.lists_per_s().await?);
        }
        let rates = Rates { submits_per_s: median(submits), lists_per_s: median(lists) };
        for (what, per_s) in [("submits", rates.submits_per_s), ("lists", rates.lists_per_s)] {
            self.figures.tell(&format!("{key}_{what}_per_s"), &format!("{label}: {what}"), Amount::PerSecond(per_s));
            self.output.say(format!("{label}: {per_s:.0} {what} per second"));
        }
        Ok(rates)
    }

    async fn submits_per_s(&self) -> Result<f64, Fault> {
        let (job, since) = (tomorrow(&self.client), Stopwatch::start());
        let submits = futures::stream::iter(0..self.submits).map(|_| self.client.submit(job.clone()));
        let submits = submits.buffer_unordered(IN_FLIGHT.into()).map_ok(|submitted| submitted.job_id);
        let jobs: Vec<JobId> = submits.try_collect().await?;
        let rate = per_s(self.submits.into(), since.elapsed());
        let cancels = futures::stream::iter(jobs).map(|job| self.client.cancel(job));
        cancels.buffer_unordered(IN_FLIGHT.into()).try_for_each(async |_| Ok(())).await?;
        Ok(rate)
    }

    async fn lists_per_s(&self) -> Result<f64, Fault> {
        let since = Stopwatch::start();
        for _ in 0..LISTS_PER_ROUND {
            self.client.list(ListQuery { limit: Some(LIST_ROWS), ..ListQuery::default() }).await?;
        }
        Ok(per_s(LISTS_PER_ROUND.into(), since.elapsed()))
    }
}

impl Rates {
    /// Adds the ratios of these rates to those of a small ledger.
    fn compare(self, key: &str, small: Self, small_label: &str, figures: &mut Figures) {
        let submits = self.submits_per_s / small.submits_per_s;
        for (what, ratio) in [("submits", submits), ("lists", self.lists_per_s / small.lists_per_s)] {
            let label = format!("{what} with all {key} jobs, relative to {small_label}");
            let goal = Some(Bound::AtLeast(Amount::Ratio(RATIO_GOAL)));
            figures.aim(&format!("{key}_{what}_ratio"), &label, Amount::Ratio(ratio), goal);
        }
    }
}

/// Calls a function that does nothing, `calls` times.
async fn end_calls(cluster: &Cluster, client: &Client, calls: u32, output: &Output) -> Result<(), Fault> {
    let nothing = |_: Job<()>| async { Ok::<_, Failure>(()) };
    let crew = workers(cluster, IN_FLIGHT.into()).map(|worker| worker.handle(FUNCTION, nothing));
    let job = request(FUNCTION)?;
    run_beside(crew, async {
        let running = futures::stream::iter(0..calls).map(|_| client.run(job.clone()));
        let (mut running, mut ended) = (running.buffer_unordered(IN_FLIGHT.into()), 0);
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
async fn restart_follower(cluster: &mut Cluster) -> Result<Duration, Fault> {
    let follower = (cluster.leader().await? + 1) % cluster.nodes().len();
    let since = Stopwatch::start();
    cluster.restart(follower).await?;
    let address = cluster.nodes()[follower].ready().map(|ready| ready.quic.clone());
    let address = address.ok_or_else(|| Fault::other("restart a node", "it is not ready"))?;
    Client::connect(cluster.options().pinned_to(address)).await?.list(ListQuery::default()).await?;
    Ok(since.elapsed())
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
