//! The array workload: many short tasks, optionally while leaders are killed.

use std::time::Duration;

use quorla_cli::bench::measured::{Measured, largest_rss_mib};
use quorla_cli::figures::{Amount, Bound};
use quorla_cli::local::LocalCluster;
use quorla_cli::results::Results;
use quorla_client::clock::Stopwatch;
use quorla_client::{ArrayRequest, ArrayView, Client, Error, JobId, JobRequest};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;

use super::spawn::PROGRAM;

/// Goal for the ratio. beanstalkd, the fastest of the compared systems, reaches 40 % of its machine's rate.
const RATIO_GOAL: f64 = 0.6;
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// The measurement fails if no task ends for this long.
const QUIET_MAX: Duration = Duration::from_secs(60);

/// The largest resident memory of a node, when a tenth of the tasks had ended and at the end.
#[derive(Clone, Copy, Debug, Default)]
struct RssMib {
    begin: u64,
    end: u64,
}

/// Runs the workload on a new cluster.
pub(super) async fn measure(
    cluster: &mut LocalCluster,
    tasks: u32,
    kills: u32,
    output: &Output,
) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let since = Stopwatch::start();
    let array =
        client.submit_array(ArrayRequest::range(JobRequest::new([PROGRAM]).queue("bench"), 0, tasks - 1)).await?;
    output.say(format!("{tasks} tasks submitted as {}", array.job_id));
    let mut watch = Watch { cluster, client: &client, array: array.job_id, kills, output, killed: Vec::new() };
    let rss = watch.until_ended(tasks).await?;
    let killed = watch.killed;
    let mut measured = Measured::new("array", "tasks", u64::from(tasks), since.elapsed());
    measured.ratio_goal = Some(RATIO_GOAL);
    output.say("reading every task once more");
    let results = Results::read(&client, (0..tasks).filter_map(|index| array.job_id.task(index))).await?;
    let figures = &mut measured.figures;
    results.tell(figures, u64::from(tasks), "tasks");
    let kills = Bound::Exactly(Amount::Count(u64::from(kills)));
    figures.must("kills", "leaders killed", Amount::of(killed.len()), kills);
    figures.field("killed", killed);
    figures.tell("rss_mib_begin", "largest node, a tenth done", Amount::Mib(rss.begin));
    figures.tell("rss_mib_end", "largest node at the end", Amount::Mib(rss.end));
    Ok(measured)
}

/// Observes the array while it runs.
struct Watch<'a> {
    cluster: &'a mut LocalCluster,
    client: &'a Client,
    array: JobId,
    kills: u32,
    output: &'a Output,
    killed: Vec<String>,
}

impl Watch<'_> {
    async fn until_ended(&mut self, tasks: u32) -> Result<RssMib, Fault> {
        let mut rss = RssMib::default();
        let mut ended_last = 0;
        let mut quiet = Stopwatch::start();
        loop {
            if quiet.elapsed() > QUIET_MAX {
                let why = format!("no task has ended for a minute, {ended_last} before");
                return Err(Fault::other("run the array", why));
            }
            let Some(view) = self.look().await? else { continue };
            let ended = view.tasks.ended();
            if ended != ended_last {
                (ended_last, quiet) = (ended, Stopwatch::start());
            }
            if rss.begin == 0 && ended >= tasks / 10 {
                rss.begin = largest_rss_mib(self.client).await?;
            }
            if view.state.is_ended() {
                rss.end = largest_rss_mib(self.client).await?;
                return Ok(rss);
            }
            if self.kill_is_due(ended, tasks) {
                self.killed.push(self.cluster.replace_leader().await?);
                self.output.say(format!("killed a leader after {ended} tasks, and started it again"));
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// Whether the next kill is due. The kills are spread evenly over the tasks.
    fn kill_is_due(&self, ended: u32, tasks: u32) -> bool {
        let done = u64::try_from(self.killed.len()).unwrap_or(u64::MAX);
        done < u64::from(self.kills) && u64::from(ended) * (u64::from(self.kills) + 1) >= u64::from(tasks) * (done + 1)
    }

    /// Reads the array. `None` during an outage.
    async fn look(&self) -> Result<Option<ArrayView>, Fault> {
        match self.client.array_status(self.array).await {
            Err(Error::Unavailable { .. } | Error::NotNow(_)) => Ok(None),
            looked => Ok(Some(looked?)),
        }
    }
}
