//! `quorla drill region`: all nodes of a cluster die at the worst moment, new ones take over from its backups, and the old ones
//! come back (R98).

mod second;
mod work;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use quorla_client::amount::size;
use quorla_client::clock::{Stopwatch, wall_ms};
use quorla_client::{Client, JobId, JobRequest};
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::{Output, span};
use quorla_definitions::value::span_ms;
use quorla_node::backup::{Backup, Vault};

use crate::configured::EveryNode;
use crate::figures::{Amount, Bound, Figures};
use crate::local::{LocalCluster, Settings};
use crate::results::Results;
use second::SecondRegion;
use work::Work;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla drill region --every 10s\n  quorla drill region --jobs 100000 --mebibytes 1024\n\n\
    Three nodes run jobs with files, and make backups into a directory. All are killed just before a backup is complete, \
    which loses the most. A new node runs `quorla backup take-over`, and two more join it. Then the old nodes come back. \
    The drill lasts up to three times --every. Exits with 0 only when every job from before the last backup has one \
    result, and the old nodes have started no job. The goals are at most 15 minutes of lost work, and 5 minutes for the takeover.";

const LOST_GOAL: Duration = Duration::from_secs(15 * 60);
const TAKEOVER_GOAL: Duration = Duration::from_secs(5 * 60);
/// The interval between two jobs of the steady load, and between two polls.
const PACE: Duration = Duration::from_millis(200);
/// If a stage is late by this much, the drill fails.
const LATE_MAX: Duration = Duration::from_secs(15 * 60);

/// Arguments of `quorla drill region`.
#[derive(Debug, Args)]
pub(crate) struct Region {
    /// Interval between backups
    #[arg(long, default_value = "5m", value_parser = span_ms, value_name = "DURATION")]
    every: u64,
    /// Number of jobs that run before the load begins
    #[arg(long, default_value_t = 1_000, value_parser = between::<u32>(0, 500_000))]
    jobs: u32,
    /// Size of the file that a job needs in both regions, in MiB
    #[arg(long, default_value_t = 64, value_parser = between::<u32>(1, 8_192))]
    mebibytes: u32,
    /// Directory in which the data and logs of both regions stay [default: a temporary directory]
    #[arg(long, value_name = "PATH")]
    data_dir: Option<PathBuf>,
    #[command(flatten)]
    every_node: EveryNode,
}

/// The state of the first region at the time of its loss.
struct Loss {
    /// The last complete backup.
    backup: Backup,
    /// The jobs that were acknowledged before it began.
    kept: Vec<JobId>,
    /// How many were acknowledged later.
    jobs_later: usize,
    /// From its beginning to the loss.
    time: Duration,
}

pub(super) async fn run(arguments: &Region, output: &Output) -> Result<Exit, Fault> {
    let parent = arguments.data_dir.clone().unwrap_or_else(std::env::temp_dir);
    let place = std::fs::create_dir_all(&parent).and_then(|()| {
        let keeps = arguments.data_dir.is_some();
        tempfile::Builder::new().prefix("quorla-regions-").disable_cleanup(keeps).tempdir_in(parent.canonicalize()?)
    });
    let place = place.map_err(|error| Fault::other(format!("create a directory in {}", parent.display()), error))?;
    let mut overrides = arguments.every_node.overrides.clone();
    overrides.push(("backup.target".to_owned(), target(place.path())));
    overrides.push(("backup.every".to_owned(), format!("{}ms", arguments.every)));
    let settings = Settings {
        nodes: 3,
        directory: Some(place.path().join("first")),
        log_filter: "warn".to_owned(),
        overrides: overrides.clone(),
        ..Settings::default()
    };
    let drill = async |first: &mut LocalCluster| drill(first, place.path(), &overrides, arguments, output).await;
    super::on_own_cluster("region", settings, output, drill).await
}

fn target(place: &Path) -> String {
    place.join("target").display().to_string()
}

async fn drill(
    first: &mut LocalCluster,
    place: &Path,
    overrides: &[(String, String)],
    arguments: &Region,
    output: &Output,
) -> Result<Figures, Fault> {
    let client = first.client().await?;
    output.say(format!("uploading {} MiB, and running {} jobs", arguments.mebibytes, arguments.jobs));
    let work = Work::begin(&client, place, arguments).await?;
    let loss = lose(first, &client, &work, place, arguments, output).await?;
    drop(client);

    output.say(format!("all nodes are lost; taking over from the backup {}", loss.backup.name));
    let since = Stopwatch::start();
    let mut figures = Figures::new();
    figures.words("the backup", &format!("{}, with {} file sets", size(loss.backup.bytes()), loss.backup.sets.len()));
    figures.field("backup_bytes", loss.backup.bytes());
    figures.aim("lost_ms", "work that was lost", Amount::time(loss.time), Some(Bound::AtMost(Amount::time(LOST_GOAL))));
    figures.tell("jobs_later", "jobs that were submitted in that time", Amount::of(loss.jobs_later));
    let mut second = SecondRegion::take_over(first, place, overrides).await?;
    figures.tell("command_ms", "until backup take-over had ended", Amount::time(since.elapsed()));
    let client = second.start(first).await?;
    let new = client.submit(JobRequest::new(["true"])).await?.job_id;
    figures.tell("accepted_ms", "until a new job was accepted", Amount::time(since.elapsed()));
    second.grow(&client).await?;
    figures.tell("voters_ms", "until three voters had all files", Amount::time(since.elapsed()));
    let jobs = [&loss.kept[..], &[work.interrupted, new]].concat();
    work::wait_for(&client, &jobs).await?;
    let goal = Some(Bound::AtMost(Amount::time(TAKEOVER_GOAL)));
    figures.aim("takeover_ms", "until all jobs had ended, too", Amount::time(since.elapsed()), goal);
    let jobs = [jobs, work.earlier.clone()].concat();
    Results::read(&client, jobs.iter().copied()).await?.tell(&mut figures, jobs.len() as u64, "jobs");

    output.say("the old nodes come back");
    let started = come_back(first, &work).await?;
    figures.must("started_by_old", "attempts that the old nodes started again", Amount::of(started), Bound::NONE);
    let stopped = usize::from(client.status().await?.takeover.is_some());
    figures.must("new_stopped", "new clusters that their own marker stopped", Amount::of(stopped), Bound::NONE);
    second.stop().await?;
    Ok(figures)
}

/// Submits jobs until two backups were made, kills all nodes, and removes the list of the second backup. The target is then as if
/// they had died just before they wrote it.
async fn lose(
    first: &mut LocalCluster,
    client: &Client,
    work: &Work,
    place: &Path,
    arguments: &Region,
    output: &Output,
) -> Result<Loss, Fault> {
    output.say(format!("submitting jobs until two backups were made, one every {}", span(arguments.every)));
    let failed = |error: &dyn std::fmt::Display| Fault::other("look at the backups", error);
    let vault = Vault::make(&target(place), None).map_err(|error| failed(&error))?;
    let begun_ms = wall_ms();
    let mut submitted = Vec::new();
    let backups = async || {
        let listed = vault.backups().await.map_err(|error| failed(&error))?.backups;
        Ok::<_, Fault>(listed.into_iter().filter(|backup| backup.made_ms > begun_ms).collect::<Vec<_>>())
    };
    until("two backups are made", Duration::from_millis(arguments.every.saturating_mul(3)), async || {
        submitted.push((client.submit(Work::saving()).await?.job_id, wall_ms()));
        Ok(backups().await?.len() >= 2)
    })
    .await?;
    for position in 0..first.nodes().len() {
        first.node(position).kill().await?;
    }
    let lost_ms = wall_ms();
    let mut made = backups().await?;
    for later in made.split_off(1) {
        std::fs::remove_file(format!("{}/backups/{}.json", target(place), later.name))
            .map_err(|error| failed(&error))?;
    }
    work.let_end()?;
    let backup = made.remove(0);
    let kept: Vec<JobId> = submitted.iter().filter(|(_, at_ms)| *at_ms < backup.made_ms).map(|(job, _)| *job).collect();
    let time = Duration::from_millis(lost_ms.saturating_sub(backup.made_ms));
    Ok(Loss { jobs_later: submitted.len() - kept.len(), kept, time, backup })
}

/// Starts the old nodes, and returns how many further attempts of the interrupted job they have made.
async fn come_back(first: &mut LocalCluster, work: &Work) -> Result<usize, Fault> {
    for position in 0..first.nodes().len() {
        first.restart(position).await?;
    }
    let client = first.client().await?;
    until("the old nodes find the marker", Duration::ZERO, async || {
        let job = client.info(work.interrupted).await?;
        let is_lost = job.attempts.first().is_some_and(|first| first.outcome == quorla_client::AttemptOutcome::Lost);
        Ok(is_lost && client.status().await?.takeover.is_some())
    })
    .await?;
    first.wait_formed().await?;
    Ok(client.info(work.interrupted).await?.attempts.len() - 1)
}

async fn until(what: &str, usual: Duration, mut holds: impl AsyncFnMut() -> Result<bool, Fault>) -> Result<(), Fault> {
    let since = Stopwatch::start();
    while !holds().await? {
        if since.elapsed() > usual.saturating_add(LATE_MAX) {
            let fault =
                Fault::other(format!("wait until {what}"), format!("gave up after {}", span(since.elapsed_ms())));
            return Err(fault.hint("--data-dir keeps the logs of the nodes."));
        }
        tokio::time::sleep(PACE).await;
    }
    Ok(())
}
