//! `quorla-bench workers`: several workers run calls of a function, and one of them and then the leader are killed.
//! Compares the results in the cluster with a file outside of it, to which each call adds a line.

mod record;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use futures::StreamExt as _;
use quorla_cli::configured::EveryNode;
use quorla_cli::drill::progress::Progress;
use quorla_cli::drill::replicas;
use quorla_cli::figures::{Amount, Bound, Figures};
use quorla_cli::local::{LocalCluster, Settings};
use quorla_cli::results::Results;
use quorla_client::clock::Stopwatch;
use quorla_client::{AttemptOutcome, Client, Constraint, JobId, JobState, JobView, LabelRule};
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;
use tokio::process::Child;

use super::crew::Crew;
use super::mark::{LABEL, call};
use record::Record;

const WAITS_IN_FLIGHT: usize = 512;
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// If no call ends for this long, the drill fails.
const QUIET_MAX: Duration = Duration::from_secs(120);
/// Duration of a normal call in milliseconds. Another call is certain to be lost, because it may only run on the worker
/// that is killed.
const CALL_MS: u64 = 5;
const LOST_CALL_MS: u64 = 3_000;
const KILLED: &str = "rust-1";
const SPARED: &str = "rust-2";
const PYTHON: &str = "python-1";

/// Arguments of `quorla-bench workers`.
#[derive(Debug, Args)]
pub(crate) struct Workers {
    /// Number of calls, each a job of its own
    #[arg(long, default_value_t = 10_000, value_parser = between::<u32>(100, 50_000))]
    jobs: u32,
    /// Directory that contains the Python package `quorla`; adds a worker in Python
    #[arg(long, value_name = "PATH")]
    python: Option<PathBuf>,
    /// Directory for the cluster and the workers' logs [default: a temporary directory]
    #[arg(long, value_name = "PATH")]
    data_dir: Option<PathBuf>,
    #[command(flatten)]
    every_node: EveryNode,
}

impl Workers {
    pub(super) fn settings(&self, program: &Path) -> Settings {
        Settings {
            nodes: 3,
            directory: self.data_dir.clone(),
            log_filter: "warn".to_owned(),
            overrides: self.every_node.overrides.clone(),
            binary: Some(program.to_owned()),
            ..Settings::default()
        }
    }
}

pub(super) async fn drill(cluster: &mut LocalCluster, arguments: &Workers, output: &Output) -> Result<Figures, Fault> {
    let client = cluster.client().await?;
    let crew = Crew::of(cluster)?;
    let since = Stopwatch::start();
    let progress = Progress::new(arguments.jobs, output);
    let killed = crew.start(KILLED)?;
    let _spared = crew.start(SPARED)?;
    let mut workers = vec![KILLED, SPARED];
    let _python = match &arguments.python {
        Some(package) => {
            workers.push(PYTHON);
            Some(crew.start_python(PYTHON, package, &client).await?)
        }
        None => None,
    };
    progress.step("submitting one job for each call");
    let submitted = client.submit_many((0..arguments.jobs).map(|_| call(CALL_MS))).await;
    let jobs = submitted.into_iter().map(|one| one.map(|submitted| submitted.job_id)).collect::<Result<Vec<_>, _>>()?;
    let killing = kill_both(cluster, &client, &crew, killed, &progress);
    let (mut jobs, (leader, lost)) = tokio::try_join!(until_ended(&client, &jobs, &progress), killing)?;
    jobs.push(lost);
    progress.step("comparing the replicas");
    let hashes = replicas::content_hashes(&client, replicas::of(cluster)).await?;
    progress.finish();

    let mut figures = Figures::new();
    let mut results = Results::default();
    jobs.iter().for_each(|job| results.count(job));
    results.tell(&mut figures, u64::from(arguments.jobs) + 1, "calls");
    let lost = jobs.iter().flat_map(|job| &job.attempts).filter(|attempt| attempt.outcome == AttemptOutcome::Lost);
    figures.must("lost", "calls lost with a worker, which ran again", Amount::of(lost.count()), Bound::SOME);
    let text = std::fs::read_to_string(crew.record()).map_err(|error| Fault::other("read the record", error))?;
    Record::read(&text).tell(&mut figures, &jobs, &workers);
    let equal = replicas::equal(&hashes);
    let all = Bound::Exactly(Amount::of(cluster.nodes().len()));
    figures.must("replicas_equal", "replicas with the same content", Amount::of(equal), all);
    figures.field("killed", vec![KILLED, leader.as_str()]);
    figures.words("killed", &format!("the worker {KILLED} and the leader {leader}"));
    figures.tell("elapsed_ms", "the whole drill", Amount::time(since.elapsed()));
    Ok(figures)
}

async fn until_ended(client: &Client, jobs: &[JobId], progress: &Progress) -> Result<Vec<JobView>, Fault> {
    let waits = jobs.iter().map(|job| client.wait(*job, None));
    let mut waits = futures::stream::iter(waits).buffer_unordered(WAITS_IN_FLIGHT);
    let mut ended = Vec::with_capacity(jobs.len());
    while let Some(job) = waits.next().await {
        ended.push(job?);
        progress.ended();
    }
    Ok(ended)
}

/// Kills a worker when a third of the calls have ended, and the leader when two thirds have, and restarts each. Returns
/// the leader's name, and the call that was lost with the worker.
async fn kill_both(
    cluster: &mut LocalCluster,
    client: &Client,
    crew: &Crew,
    mut worker: Child,
    progress: &Progress,
) -> Result<(String, JobView), Fault> {
    reached(progress, 1).await?;
    let mut lost = call(LOST_CALL_MS).priority(100);
    lost.constraints = vec![Constraint { label: LABEL.to_owned(), rule: LabelRule::Equals(KILLED.to_owned()) }];
    let lost = client.submit(lost).await?.job_id;
    while client.info(lost).await?.state != JobState::Running {
        tokio::time::sleep(LOOK_EVERY).await;
    }
    worker.kill().await.map_err(|error| Fault::other("kill a worker", error))?;
    progress.step("killed a worker, and started another in its place");
    let _worker = crew.start(KILLED)?;
    reached(progress, 2).await?;
    let leader = cluster.replace_leader().await?;
    progress.step(&format!("killed the leader {leader}, and started it again"));
    reached(progress, 3).await?;
    Ok((leader, client.wait(lost, None).await?))
}

/// Waits until this number of thirds of the calls has ended.
async fn reached(progress: &Progress, thirds: u32) -> Result<(), Fault> {
    let mut quiet = Stopwatch::start();
    let mut ended_last = 0;
    loop {
        let (ended, total) = progress.count();
        if ended * 3 >= total * thirds {
            return Ok(());
        }
        if ended != ended_last {
            (ended_last, quiet) = (ended, Stopwatch::start());
        }
        if quiet.elapsed() > QUIET_MAX {
            let why = format!("none has ended for {} s, {ended} of {total} before", QUIET_MAX.as_secs());
            return Err(
                Fault::other("wait for calls to end", why).hint("--data-dir keeps the logs of nodes and workers.")
            );
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}
