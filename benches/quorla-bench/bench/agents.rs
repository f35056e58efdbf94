//! The agents workloads: calls of a function that keeps state for each key, and functions with many short steps.

use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _};
use quorla_cli::bench::measured::{Measured, largest_rss_mib};
use quorla_cli::figures::{Amount, Bound};
use quorla_cli::latencies::Latencies;
use quorla_cli::local::LocalCluster;
use quorla_client::clock::Stopwatch;
use quorla_client::worker::{Failure, Job};
use quorla_client::{Client, Steps};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;

use super::calls::{FUNCTION, micros, request, result, run_beside, workers};

/// The rates of the first and of the last calls are each measured over 1/`PARTS` of all calls.
const PARTS: u64 = 10;
/// The last part should be this fast, compared with the first one.
const LAST_RATIO_GOAL: f64 = 0.9;
/// The pause between two steps should be at most this long, compared with a whole call.
const PAUSE_RATIO_GOAL: f64 = 2.0;
/// The function with steps.
const CHAIN: &str = "chain";

/// The numbers of calls, keys and concurrent calls.
#[derive(Clone, Copy, Debug)]
pub(super) struct KeysWorkload {
    pub(super) calls: u32,
    pub(super) keys: u32,
    pub(super) in_flight: u32,
}

/// Makes calls with many keys in turn. Each call increments the state of its key.
pub(super) async fn keys(cluster: &LocalCluster, terms: KeysWorkload, output: &Output) -> Result<Measured, Fault> {
    if terms.keys < terms.in_flight {
        return Err(Fault::usage("measure calls with keys: --keys must be at least --in-flight"));
    }
    let crew = workers(cluster, terms.in_flight).map(|worker| worker.handle(FUNCTION, add_one));
    let client = cluster.client().await?;
    let (parts, rss, elapsed) = run_beside(crew, async {
        // The first call also waits for the worker to connect.
        add(&client, terms, None).await?;
        let since = Stopwatch::start();
        let rss_before = largest_rss_mib(&client).await?;
        let mut came = futures::stream::iter(0..terms.calls)
            .map(|number| add(&client, terms, Some(number)))
            .buffer_unordered(usize::try_from(terms.in_flight).unwrap_or(usize::MAX));
        let mut done = 0;
        let mut parts = vec![Duration::ZERO];
        while came.try_next().await?.is_some() {
            done += 1;
            if done * PARTS / u64::from(terms.calls) == u64::try_from(parts.len()).unwrap_or(u64::MAX) {
                parts.push(since.elapsed());
                output.say(format!("{done} calls in {:.0} s", since.elapsed().as_secs_f64()));
            }
        }
        Ok((parts, [rss_before, largest_rss_mib(&client).await?], since.elapsed()))
    })
    .await?;
    let mut measured = Measured::new("keys", "calls", u64::from(terms.calls), elapsed);
    let figures = &mut measured.figures;
    figures.tell("keys", "keys", Amount::Count(terms.keys.into()));
    let took = |part: usize| (parts[part + 1] - parts[part]).as_secs_f64();
    let ratio = Amount::Ratio(took(0) / took(parts.len() - 2));
    figures.aim(
        "last_ratio",
        "rate of the last tenth, relative to the first",
        ratio,
        Some(Bound::AtLeast(Amount::Ratio(LAST_RATIO_GOAL))),
    );
    figures.tell("rss_mib_begin", "largest node at the beginning", Amount::Mib(rss[0]));
    figures.tell("rss_mib_end", "largest node at the end", Amount::Mib(rss[1]));
    Ok(measured)
}

async fn add_one(job: Job<()>) -> Result<u32, Failure> {
    let count = job.state::<u32>()? + 1;
    job.set_state(&count)?;
    Ok(count)
}

/// Makes one call, and checks that the state of its key counts all earlier calls.
async fn add(client: &Client, terms: KeysWorkload, number: Option<u32>) -> Result<(), Fault> {
    let key = number.map_or_else(|| "first".to_owned(), |number| format!("customer-{}", number % terms.keys));
    let count: u32 = result(&client.run(request(FUNCTION)?.key(key)).await?)?;
    let expected = number.unwrap_or(0) / terms.keys + 1;
    match count == expected {
        true => Ok(()),
        false => Err(Fault::other("count the calls of a key", format!("{count} instead of {expected}"))),
    }
}

/// Runs a function with this many steps, one after the other, and as many calls without steps.
pub(super) async fn steps(cluster: &LocalCluster, steps: u32) -> Result<Measured, Fault> {
    let began = Stopwatch::start();
    let client = cluster.client().await?;
    let of_steps = client.clone();
    let crew = workers(cluster, 2).map(|worker| {
        let client = of_steps.clone();
        let worker = worker.handle(FUNCTION, move |_: Job<()>| async move {
            let begun = micros(began);
            Ok::<_, Failure>((begun, micros(began)))
        });
        worker.handle(CHAIN, move |job: Job<()>| chain(Steps::of(client.clone(), &job), steps))
    });
    let (calls, pauses, elapsed) = run_beside(crew, async {
        client.run(request(FUNCTION)?).await?;
        let mut calls = Latencies::new();
        for _ in 0..steps {
            let since = Stopwatch::start();
            client.run(request(FUNCTION)?).await?;
            calls.record(since.elapsed());
        }
        let since = Stopwatch::start();
        let times: Vec<(u64, u64)> = result(&client.run(request(CHAIN)?).await?)?;
        let mut pauses = Latencies::new();
        for pair in times.windows(2) {
            pauses.record(Duration::from_micros(pair[1].0.saturating_sub(pair[0].1)));
        }
        Ok((calls, pauses, since.elapsed()))
    })
    .await?;
    let mut measured = Measured::new("steps", "steps", u64::from(steps), elapsed);
    let figures = &mut measured.figures;
    figures.spread("", "from the end of a step to the next one", &pauses, None);
    figures.spread("call_", "a call without steps", &calls, None);
    let ratio = Amount::Ratio(pauses.ms(0.5) / calls.ms(0.5));
    figures.aim(
        "pause_ratio",
        "median pause, relative to a median call",
        ratio,
        Some(Bound::AtMost(Amount::Ratio(PAUSE_RATIO_GOAL))),
    );
    Ok(measured)
}

/// Returns when each step began and ended.
async fn chain(steps: Steps, count: u32) -> Result<Vec<(u64, u64)>, Failure> {
    let mut times = Vec::new();
    for _ in 0..count {
        times.push(steps.call(FUNCTION, &()).await?);
    }
    Ok(times)
}
