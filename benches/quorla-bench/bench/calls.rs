//! Measures calls of a function: the time of calls that do nothing, and how soon a waiting client learns that a call
//! has ended.
//!
//! The workers run in this process, each with its own connection. So one clock sees both ends of a call, and no other
//! process competes for the processors. There are enough workers to run all calls of a closed loop at once.

use std::time::Duration;

use futures::future::try_join_all;
use futures::{FutureExt as _, TryFutureExt as _};
use quorla_cli::bench::load::{LoadCallResult, Pacing, Shape};
use quorla_cli::bench::measured::Measured;
use quorla_cli::bench::seen::LoadResults;
use quorla_cli::figures::{Amount, Bound};
use quorla_cli::local::LocalCluster;
use quorla_cli::results::has_one_result;
use quorla_client::clock::Stopwatch;
use quorla_client::limits::SLOTS_MAX;
use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{Client, JobRequest, JobView};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

/// The called function.
pub(super) const FUNCTION: &str = "bench";
/// Duration of a call in the `wait` workload: long enough that the cluster is almost idle.
const WAITED_FOR: Duration = Duration::from_millis(100);
const END_TO_ANSWER: &str = "from the function's end to the answer";

/// Measures calls that do nothing.
pub(super) async fn noop(cluster: &LocalCluster, pacing: &Pacing, output: &Output) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let term = client.status().await?.term;
    let seen = load(cluster, pacing, Duration::ZERO, output).await?;
    let mut measured = seen.measured("noop", "calls");
    let elections = client.status().await?.term.saturating_sub(term);
    measured.figures.aim("elections", "elections", Amount::Count(elections), Some(Bound::NONE));
    measured.figures.spread("", "a call", &seen.whole, None);
    measured.figures.spread("known_", END_TO_ANSWER, &seen.part, None);
    Ok(measured)
}

/// Measures how soon the end of a call is known.
pub(super) async fn wait(cluster: &LocalCluster, pacing: &Pacing, output: &Output) -> Result<Measured, Fault> {
    let seen = load(cluster, pacing, WAITED_FOR, output).await?;
    let mut measured = seen.measured("wait", "calls that a client waited for");
    measured.figures.spread("", END_TO_ANSWER, &seen.part, None);
    Ok(measured)
}

/// Makes calls of this duration. Also measures the part of each from its end to the answer.
async fn load(cluster: &LocalCluster, pacing: &Pacing, takes: Duration, output: &Output) -> Result<LoadResults, Fault> {
    let began = Stopwatch::start();
    let crew = workers(cluster, calls_at_once(pacing))
        .map(|worker| worker.handle(FUNCTION, move |_: Job<()>| end_after(takes, began)));
    let job = request(FUNCTION)?;
    let client = cluster.client().await?;
    run_beside(crew, async {
        // The first call also waits for the worker to connect.
        call(client.clone(), job.clone(), began).await?;
        pacing.run(output, move || call(client.clone(), job.clone(), began)).await
    })
    .await
}

/// How many calls the workers must be able to run at once.
pub(super) fn calls_at_once(pacing: &Pacing) -> u32 {
    if let Shape::Closed(callers) = pacing.shape() { callers } else { SLOTS_MAX }
}

/// A call of this function without an input.
pub(super) fn request(function: &str) -> Result<JobRequest, Fault> {
    let job = JobRequest::call(function, &()).map_err(|error| Fault::other("write the input of a call", error))?;
    Ok(job.queue("bench"))
}

/// Workers that can run this many calls at once. They have no functions yet.
pub(super) fn workers(cluster: &LocalCluster, at_once: u32) -> impl Iterator<Item = Worker> {
    let worker = |number| Worker::new(cluster.options()).name(format!("bench-{number}")).slots(SLOTS_MAX);
    (1..=at_once.div_ceil(SLOTS_MAX)).map(worker)
}

/// Runs workers until the calls are made.
pub(super) async fn run_beside<T>(
    workers: impl Iterator<Item = Worker>,
    calling: impl Future<Output = Result<T, Fault>>,
) -> Result<T, Fault> {
    let (stop, stopped) = oneshot::channel::<()>();
    let until = stopped.map(drop).shared();
    let calling = async {
        let came = calling.await?;
        drop(stop);
        Ok::<_, Fault>(came)
    };
    let working = try_join_all(workers.map(|worker| worker.run(until.clone()))).map_err(Fault::from);
    let (came, _) = tokio::try_join!(calling, working)?;
    Ok(came)
}

/// The called function. Returns the time at which it ended, in microseconds since `began`.
async fn end_after(takes: Duration, began: Stopwatch) -> Result<u64, Failure> {
    if !takes.is_zero() {
        tokio::time::sleep(takes).await;
    }
    Ok(micros(began))
}

async fn call(client: Client, job: JobRequest, began: Stopwatch) -> LoadCallResult {
    let ended = client.run(job).await?;
    let known_us = micros(began);
    let ended_us = result(&ended)?;
    Ok(Some(Duration::from_micros(known_us.saturating_sub(ended_us))))
}

/// What a function has returned.
pub(super) fn result<T: DeserializeOwned>(ended: &JobView) -> Result<T, Fault> {
    let result = ended.result.as_ref().filter(|_| has_one_result(ended));
    let read = result.and_then(|result| serde_json::from_slice(result.as_bytes()).ok());
    read.ok_or_else(|| Fault::other("call a function", format!("it is {}", ended.state)))
}

pub(super) fn micros(since: Stopwatch) -> u64 {
    u64::try_from(since.elapsed().as_micros()).unwrap_or(u64::MAX)
}
