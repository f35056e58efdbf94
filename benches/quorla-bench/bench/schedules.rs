//! The schedules workload: what schedules cost while none is due, and how soon many that are due together have their runs.

use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _};
use quorla_cli::bench::measured::{Measured, largest_rss_mib};
use quorla_cli::figures::{Amount, Bound};
use quorla_cli::local::LocalCluster;
use quorla_client::clock::{Stopwatch, wall_ms};
use quorla_client::{Client, Definition, JobRequest, Missed, PauseTerms, Schedule, Times, Trigger};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;

use super::Schedules;
use super::idle::processor_times;
use super::spawn::PROGRAM;

const QUEUE: &str = "bench";
const APPLIES_IN_FLIGHT: usize = 128;
/// Idle schedules are spread over this many seconds, starting this many seconds from now.
const IDLE_SPAN_S: u64 = 8 * 3_600;
/// Added to the time that applying the due schedules is expected to take.
const MARGIN_S: u64 = 5;
const POLL_PAUSE: Duration = Duration::from_millis(10);
const PATIENCE_MS: u64 = 120_000;
const CPU_PERCENT_GOAL: f64 = 2.0;
const ACCEPTED_MS_GOAL: f64 = 5_000.0;

pub(super) async fn measure(cluster: &LocalCluster, terms: &Schedules, output: &Output) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    client.pause_queue(QUEUE, PauseTerms::default()).await?;
    output.say(format!("applying {} schedules", terms.idle));
    let since = Stopwatch::start();
    let first_s = wall_ms() / 1_000 + IDLE_SPAN_S;
    let idle = |number| daily(format!("idle-{number}"), first_s + u64::from(number) % IDLE_SPAN_S);
    apply(&client, (0..terms.idle).map(idle)).await?;
    let applied_in = since.elapsed();

    output.say(format!("waiting for {0} s, then measuring for {0} s", terms.seconds));
    let cpu_percent = highest_cpu_percent(cluster, Duration::from_secs(terms.seconds.into())).await?;
    let rss_mib = largest_rss_mib(&client).await?;

    let lead_s = (2 * applied_in * terms.due / terms.idle).as_secs() + MARGIN_S;
    output.say(format!("applying {} schedules that are due in {lead_s} s", terms.due));
    let due_s = wall_ms() / 1_000 + lead_s;
    apply(&client, (0..terms.due).map(|number| daily(format!("due-{number}"), due_s))).await?;
    let accepted_in = time_until_accepted(&client, due_s * 1_000, terms.due.into()).await?;
    let runs = runs(&client).await?;

    let mut measured = Measured::new("schedules", "runs", runs, accepted_in);
    let figures = &mut measured.figures;
    let goal = Some(Bound::AtMost(Amount::Ms(ACCEPTED_MS_GOAL)));
    figures.aim("accepted_ms", "from the due time until all runs are stored", Amount::time(accepted_in), goal);
    let wrong = Amount::Count(runs.abs_diff(terms.due.into()));
    figures.must("wrong_runs", "missing or extra runs", wrong, Bound::AtMost(Amount::Count(0)));
    figures.tell("idle", "idle schedules", Amount::Count(terms.idle.into()));
    figures.tell("applied_ms", "applied in", Amount::time(applied_in));
    let goal = Some(Bound::AtMost(Amount::Percent(CPU_PERCENT_GOAL)));
    figures.aim("cpu_percent", "most CPU of an idle node (one core is 100 %)", Amount::Percent(cpu_percent), goal);
    figures.tell("rss_mib", "most memory of an idle node", Amount::Mib(rss_mib));
    Ok(measured)
}

/// A definition that is due every day at the time of `due_s`, in seconds since 1970.
fn daily(name: String, due_s: u64) -> Definition {
    let times = Times::Cron(format!("{} {} {} * * *", due_s % 60, due_s / 60 % 60, due_s / 3_600 % 24));
    let schedule = Schedule { times, timezone: None, missed: Missed::Once };
    Definition::new(name, JobRequest::new([PROGRAM]).queue(QUEUE)).on(Trigger::Schedule(schedule))
}

async fn apply(client: &Client, definitions: impl Iterator<Item = Definition>) -> Result<(), Fault> {
    let applies = definitions.map(|definition| client.apply_definition(definition, None));
    let mut applies = futures::stream::iter(applies).buffer_unordered(APPLIES_IN_FLIGHT);
    while applies.try_next().await?.is_some() {}
    Ok(())
}

/// Waits for one window, in which the nodes finish writing, and measures during a second one.
async fn highest_cpu_percent(cluster: &LocalCluster, window: Duration) -> Result<f64, Fault> {
    tokio::time::sleep(window).await;
    let before = processor_times(cluster)?;
    let since = Stopwatch::start();
    tokio::time::sleep(window).await;
    let used = processor_times(cluster)?.into_iter().zip(before).map(|(after, before)| after.saturating_sub(before));
    Ok(used.max().unwrap_or_default().div_duration_f64(since.elapsed()) * 100.0)
}

/// A node shows a run only after a majority has stored it.
async fn time_until_accepted(client: &Client, due_ms: u64, expected: u64) -> Result<Duration, Fault> {
    let Some(left_ms) = due_ms.checked_sub(wall_ms()) else {
        let fault = Fault::other("measure schedules", "the due time passed while they were being applied");
        return Err(fault.hint("Try again when the machine is less busy."));
    };
    tokio::time::sleep(Duration::from_millis(left_ms)).await;
    while runs(client).await? < expected && wall_ms() < due_ms + PATIENCE_MS {
        tokio::time::sleep(POLL_PAUSE).await;
    }
    Ok(Duration::from_millis(wall_ms().saturating_sub(due_ms)))
}

async fn runs(client: &Client) -> Result<u64, Fault> {
    Ok(client.queue(QUEUE).await?.waiting)
}
