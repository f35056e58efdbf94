//! The process workload: runs single jobs from submit to end, while another client keeps requesting lists. Jobs are
//! submitted in batches as fast as they are accepted, or one by one in a loop.

use std::time::Duration;

use futures::StreamExt as _;
use quorla_cli::bench::load::{LoadCallResult, Pacing};
use quorla_cli::bench::measured::Measured;
use quorla_cli::figures::Amount;
use quorla_cli::latencies::Latencies;
use quorla_cli::local::LocalCluster;
use quorla_cli::results::{Results, has_one_result};
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, JobRequest, ListQuery};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;

use super::spawn::PROGRAM;

const WAITS_IN_FLIGHT: usize = 512;
const LIST_PAUSE: Duration = Duration::from_millis(20);
const LIST_ROWS: u32 = 100;
const LIST_P99_MS_GOAL: f64 = 100.0;
const RATIO_GOAL: f64 = 0.7;

/// Runs `jobs` jobs in batches, or one by one if `pacing` says so.
pub(super) async fn measure(
    cluster: &LocalCluster,
    jobs: u32,
    pacing: &Pacing,
    output: &Output,
) -> Result<Measured, Fault> {
    if pacing.has_seconds() && !pacing.is_chosen() {
        output
            .say(format!("--seconds is ignored without --in-flight or --rate; running {jobs} jobs, as set by --jobs"));
    }
    let client = cluster.client().await?;
    let mut lists = Latencies::new();
    let measuring = async {
        match pacing.is_chosen() {
            true => one_by_one(&client, pacing, output).await,
            false => in_batches(&client, jobs, output).await,
        }
    };
    let mut measured = tokio::select! {
        measured = measuring => measured?,
        fault = list_again_and_again(&client, &mut lists) => return Err(fault),
    };
    measured.figures.tell("list_count", "lists meanwhile", Amount::Count(lists.count()));
    measured.figures.spread("list_", "a list", &lists, Some(("p99", LIST_P99_MS_GOAL)));
    Ok(measured)
}

fn job() -> JobRequest {
    JobRequest::new([PROGRAM]).queue("bench")
}

async fn one_by_one(client: &Client, pacing: &Pacing, output: &Output) -> Result<Measured, Fault> {
    let client = client.clone();
    let seen = pacing.run(output, move || run(client.clone())).await?;
    let mut measured = seen.measured("process", "jobs");
    measured.figures.spread("", "a job", &seen.whole, None);
    Ok(measured)
}

async fn run(client: Client) -> LoadCallResult {
    let ended = client.run(job()).await?;
    if has_one_result(&ended) { Ok(None) } else { Err(Fault::other("run a job", format!("it is {}", ended.state))) }
}

async fn in_batches(client: &Client, jobs: u32, output: &Output) -> Result<Measured, Fault> {
    let since = Stopwatch::start();
    let accepted = client.submit_many((0..jobs).map(|_| job())).await;
    let accepted = accepted.into_iter().collect::<Result<Vec<_>, _>>()?;
    let accepted_in = since.elapsed();
    output.say(format!("{jobs} jobs accepted"));
    let waits = accepted.iter().map(|submitted| client.wait(submitted.job_id, None));
    let mut waits = futures::stream::iter(waits).buffer_unordered(WAITS_IN_FLIGHT);
    let mut results = Results::default();
    while let Some(ended) = waits.next().await {
        results.count(&ended?);
    }
    let mut measured = Measured::new("process", "jobs", u64::from(jobs), since.elapsed());
    measured.ratio_goal = Some(RATIO_GOAL);
    measured.figures.tell("accepted_ms", "all accepted after", Amount::time(accepted_in));
    results.tell(&mut measured.figures, u64::from(jobs), "jobs");
    Ok(measured)
}

/// Requests lists until that fails.
async fn list_again_and_again(client: &Client, latencies: &mut Latencies) -> Fault {
    loop {
        let one = Stopwatch::start();
        if let Err(error) = client.list(ListQuery { limit: Some(LIST_ROWS), ..ListQuery::default() }).await {
            return error.into();
        }
        latencies.record(one.elapsed());
        tokio::time::sleep(LIST_PAUSE).await;
    }
}
