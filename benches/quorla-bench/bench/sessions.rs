//! The sessions workload: what many busy sessions cost, how soon a viewer has a screen, and how soon a key is echoed.

use std::time::Duration;

use clap::Args;
use futures::future::try_join_all;
use quorla_cli::bench::BenchClusterFlags;
use quorla_cli::bench::measured::Measured;
use quorla_cli::figures::{Amount, Bound};
use quorla_cli::latencies::Latencies;
use quorla_cli::local::LocalCluster;
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, JobId, JobRequest, Keyboard, Screen, Tty, Watched, Watcher, WindowSize};
use quorla_commands::fault::Fault;
use quorla_commands::number::between;

use super::idle::processor_times;

const CPU_PERCENT_GOAL: f64 = 50.0;
const ATTACH_MS_GOAL: f64 = 100.0;
const ECHO_MS_GOAL: f64 = 20.0;
/// The pause between two keys of a fast typist.
const KEY_PAUSE: Duration = Duration::from_millis(50);

#[derive(Debug, Args)]
pub(crate) struct Sessions {
    #[command(flatten)]
    pub(super) place: BenchClusterFlags,
    /// Number of sessions that run `top`, each with a viewer
    #[arg(long, default_value_t = 50, value_parser = between::<u32>(1, 150))]
    pub(super) sessions: u32,
    /// Seconds to measure
    #[arg(long, default_value_t = 20, value_parser = between::<u64>(1, 3600))]
    seconds: u64,
}

pub(super) async fn measure(cluster: &LocalCluster, terms: &Sessions) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let mut watchers = Vec::new();
    let mut attaching = Latencies::new();
    for _ in 0..terms.sessions {
        let job = start(&client, "top").await?;
        // With a new connection, as for a person on another machine.
        let since = Stopwatch::start();
        let mut watcher = cluster.client().await?.attach(job);
        next_screen(&mut watcher).await?;
        attaching.record(since.elapsed());
        watchers.push(watcher);
    }
    let time = Duration::from_secs(terms.seconds);
    let watching = try_join_all(watchers.iter_mut().map(async |watcher| -> Result<(), Fault> {
        loop {
            next_screen(watcher).await?;
        }
    }));
    let measuring = async {
        let before: Duration = processor_times(cluster)?.iter().sum();
        tokio::time::sleep(time).await;
        let used = processor_times(cluster)?.iter().sum::<Duration>().saturating_sub(before);
        Ok::<_, Fault>((used, echoes(&client, time).await?))
    };
    let (used, (keys, echoes)) = tokio::select! {
        Err(fault) = watching => return Err(fault),
        measured = measuring => measured?,
    };
    let mut measured = Measured::new("sessions", "keys", keys, time);
    let figures = &mut measured.figures;
    let percent = Amount::Percent(used.as_secs_f64() / time.as_secs_f64() * 100.0);
    let goal = Some(Bound::AtMost(Amount::Percent(CPU_PERCENT_GOAL)));
    figures.aim("cpu_percent", "CPU of all nodes (one core is 100 %)", percent, goal);
    for (name, words, latencies, goal) in [
        ("attach_ms", "from connecting to the screen, p50", &attaching, ATTACH_MS_GOAL),
        ("echo_ms", "from a key to its echo, p50", &echoes, ECHO_MS_GOAL),
    ] {
        figures.aim(name, words, Amount::Ms(latencies.ms(0.5)), Some(Bound::AtMost(Amount::Ms(goal))));
    }
    figures.tell("echo_p99_ms", "the same, p99", Amount::Ms(echoes.ms(0.99)));
    Ok(measured)
}

/// Types in as many new sessions as there could be nodes, so that most of them are on another node than the client.
async fn echoes(client: &Client, time: Duration) -> Result<(u64, Latencies), Fault> {
    let mut typists = Vec::new();
    for _ in client.nodes().await? {
        let mut watcher = client.attach(start(client, "cat").await?);
        next_screen(&mut watcher).await?;
        let mut typist = watcher.typist();
        typist.send(Keyboard::Take, WindowSize::default()).await?;
        next_screen(&mut watcher).await?;
        typists.push((watcher, typist));
    }
    let mut keys = 0;
    let mut latencies = Latencies::new();
    let begun = Stopwatch::start();
    // A letter and Backspace take turns, so that the line never gets full.
    for key in [b"x", b"\x7f"].into_iter().cycle().take_while(|_| begun.elapsed() < time) {
        for (watcher, typist) in &mut typists {
            typist.push(key);
            let since = Stopwatch::start();
            let sending = async {
                tokio::time::sleep(KEY_PAUSE).await;
                let sent_at = since.elapsed();
                typist.send(Keyboard::Use, WindowSize::default()).await?;
                Ok::<_, Fault>(sent_at)
            };
            let echoed = async { next_screen(watcher).await.map(|_| since.elapsed()) };
            let (sent_at, echoed_at) = tokio::try_join!(sending, echoed)?;
            latencies.record(echoed_at.saturating_sub(sent_at));
            keys += 1;
        }
    }
    Ok((keys, latencies))
}

/// Returns when the session has a screen.
async fn start(client: &Client, program: &str) -> Result<JobId, Fault> {
    let job = client.submit(JobRequest::new([program]).tty(Tty::default())).await?.job_id;
    next_screen(&mut client.attach(job)).await?;
    Ok(job)
}

async fn next_screen(watcher: &mut Watcher) -> Result<Box<Screen>, Fault> {
    loop {
        match watcher.next().await? {
            Watched::Screen(screen) => return Ok(screen),
            Watched::Unchanged | Watched::Waiting(_) => {}
            Watched::Ended(job) => return Err(Fault::other("run a session", job.reason.unwrap_or_default())),
        }
    }
}
