//! The cancel workload: cancels a backlog of waiting jobs by a filter.

use clap::Args;
use quorla_cli::bench::BenchClusterFlags;
use quorla_cli::bench::measured::Measured;
use quorla_cli::figures::{Amount, Bound};
use quorla_cli::local::LocalCluster;
use quorla_client::clock::Stopwatch;
use quorla_client::{JobRequest, ListQuery, PauseTerms};
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;

const QUEUE: &str = "bench";
/// The goal of 5 s for 50,000 jobs, for one job.
const CANCEL_MS_GOAL: f64 = 0.1;

#[derive(Debug, Args)]
pub(crate) struct CancelWorkload {
    #[command(flatten)]
    pub(super) place: BenchClusterFlags,
    /// Number of jobs
    #[arg(long, default_value_t = 50_000, value_parser = between::<u32>(1, 500_000))]
    jobs: u32,
}

pub(super) async fn measure(
    cluster: &LocalCluster,
    terms: &CancelWorkload,
    output: &Output,
) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let jobs = u64::from(terms.jobs);
    client.pause_queue(QUEUE, PauseTerms::default()).await?;
    for submitted in client.submit_many((0..jobs).map(|_| JobRequest::new(["true"]).queue(QUEUE))).await {
        submitted?;
    }
    output.say(format!("{jobs} jobs wait"));
    let since = Stopwatch::start();
    let changed =
        client.cancel_matching(ListQuery { queue: Some(QUEUE.to_owned()), ..ListQuery::default() }, None).await?;
    let elapsed = since.elapsed();
    let live = client.status().await?.jobs_live;
    let mut measured = Measured::new("cancel", "jobs", jobs, elapsed);
    let figures = &mut measured.figures;
    let goal = Bound::AtMost(Amount::Ms(CANCEL_MS_GOAL * f64::from(terms.jobs)));
    figures.aim("cancelled_ms", "all cancelled after", Amount::time(elapsed), Some(goal));
    figures.must("cancelled", "cancelled", Amount::of(changed.jobs.len()), Bound::Exactly(Amount::Count(jobs)));
    figures.must("live", "still live", Amount::Count(live), Bound::Exactly(Amount::Count(0)));
    Ok(measured)
}
