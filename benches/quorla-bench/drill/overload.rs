//! `quorla-bench overload`: sends a cluster many times the load that it can take, and checks the cluster, its running
//! jobs and its other clients.

mod flood;
mod held;
mod rounds;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use quorla_cli::figures::{Amount, Bound, Figures, per_s};
use quorla_cli::local::{LocalCluster, Settings};
use quorla_client::Client;
use quorla_client::clock::Stopwatch;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::{Output, span};
use serde_json::json;

use super::crew::Crew;
use super::sample::{Sample, median, quarter};
use flood::Flood;
use held::LongRunningJobs;
use rounds::{Round, Rounds, normal_after_ms, usual_ms};

/// First, measure short jobs without other load for this long ...
const QUIET: Duration = Duration::from_secs(10);
/// ... then how much load the cluster takes ...
const FITTING: Duration = Duration::from_secs(5);
/// ... and after the overload, until short jobs are fast again.
const AFTERWARDS: Duration = Duration::from_secs(30);
const SAMPLE_EVERY: Duration = Duration::from_secs(2);
const TOLD_EVERY: usize = 30;
const NORMAL_AFTER_MS_GOAL: f64 = 5_000.0;
/// The client with short jobs retries for longer than any refusal lasts.
const PATIENCE_MS: u64 = 300_000;
/// Memory may grow by a tenth between the second and the last quarter of the time, and by this.
const SLACK_MIB: u64 = 32;
const MIB: u64 = 1 << 20;

/// Arguments of `quorla-bench overload`.
#[derive(Debug, Args)]
pub(crate) struct Overload {
    /// Minutes of overload
    #[arg(long, default_value_t = 5, value_parser = between::<u32>(1, 1_440))]
    minutes: u32,
    /// Load, as a multiple of what the cluster can take
    #[arg(long, default_value_t = 10, value_parser = between::<u32>(2, 100))]
    times: u32,
    /// Directory for the cluster [default: a temporary directory]
    #[arg(long, value_name = "PATH")]
    data_dir: Option<PathBuf>,
}

/// The observations.
struct OverloadObservations {
    wanted_per_s: u64,
    fitting: flood::FloodResults,
    pressing: flood::FloodResults,
    samples: Vec<Sample>,
    rounds: Vec<Round>,
    /// Until then, in milliseconds since the beginning, there was no other load.
    quiet_ms: u64,
    /// The time of the overload.
    pressing_ms: Range<u64>,
}

impl Overload {
    pub(super) fn settings(&self, program: &Path) -> Settings {
        Settings {
            nodes: 3,
            slots: Some(8),
            directory: self.data_dir.clone(),
            log_filter: "warn".to_owned(),
            binary: Some(program.to_owned()),
            ..Settings::default()
        }
    }
}

pub(super) async fn drill(cluster: &LocalCluster, arguments: &Overload, output: &Output) -> Result<Figures, Fault> {
    let mut options = cluster.options();
    options.rules.give_up_after_ms = PATIENCE_MS;
    let client = Client::connect(options).await?;
    let _worker = Crew::of(cluster)?.start("worker-1")?;
    let held = LongRunningJobs::begin(cluster, &client).await?;
    let term = client.status().await?.term;
    let seen = press(cluster, &client, arguments, output).await?;
    let mut figures = Figures::new();
    seen.tell_submits(&mut figures);
    let lapsed = Amount::Count(held.lapsed(cluster, &client).await?);
    figures.must("nodes_lapsed", "nodes that lost their lease", lapsed, Bound::NONE);
    let what = format!("attempts lost, of {} that ran all the time", held.count());
    figures.must("attempts_lost", &what, Amount::Count(held.lost(&client).await?), Bound::NONE);
    let elections = client.status().await?.term.saturating_sub(term);
    figures.tell("elections", "elections", Amount::Count(elections));
    seen.tell_memory(&mut figures);
    seen.tell_others(&mut figures);
    Ok(figures)
}

async fn press(
    cluster: &LocalCluster,
    client: &Client,
    arguments: &Overload,
    output: &Output,
) -> Result<OverloadObservations, Fault> {
    let flood = Flood::of(cluster).await?;
    let since = Stopwatch::start();
    let rounds = Rounds::start(client.clone(), since);
    output.say("running short jobs, and nothing else");
    tokio::time::sleep(QUIET).await;
    let quiet_ms = since.elapsed_ms();
    let fitting = flood.fit(FITTING).await;
    let fits_per_s = fitting.accepted * 1_000 / millis(fitting.elapsed).max(1);
    let wanted_per_s = fits_per_s * u64::from(arguments.times);
    output.say(format!("the cluster takes {fits_per_s} submits a second: now clients want {wanted_per_s}"));
    let began_ms = since.elapsed_ms();
    let lasts = Duration::from_secs(60 * u64::from(arguments.minutes));
    let pressing = async { Ok::<_, Fault>(flood.press(wanted_per_s, lasts).await) };
    let (pressing, samples) = tokio::try_join!(pressing, watch(cluster, lasts, output))?;
    let over_ms = began_ms + millis(pressing.sending);
    output.say("the overload is over");
    tokio::time::sleep(AFTERWARDS).await;
    let rounds = rounds.stop().await?;
    Ok(OverloadObservations {
        wanted_per_s,
        fitting,
        pressing,
        samples,
        rounds,
        quiet_ms,
        pressing_ms: began_ms..over_ms,
    })
}

async fn watch(cluster: &LocalCluster, lasts: Duration, output: &Output) -> Result<Vec<Sample>, Fault> {
    let since = Stopwatch::start();
    let mut samples = Vec::new();
    let mut ticks = tokio::time::interval(SAMPLE_EVERY);
    while since.elapsed() < lasts {
        ticks.tick().await;
        let sample = Sample::of(cluster, since.elapsed_ms())?;
        samples.push(sample);
        if samples.len().is_multiple_of(TOLD_EVERY) {
            output.say(format!("{}: {sample}", span(sample.at_ms)));
        }
    }
    Ok(samples)
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

impl OverloadObservations {
    fn tell_submits(&self, figures: &mut Figures) {
        let Self { fitting, pressing, .. } = self;
        let rate = |count, time| Amount::PerSecond(per_s(count, time));
        figures.tell("fits_per_s", "submits that the cluster takes", rate(fitting.accepted, fitting.elapsed));
        figures.tell("wanted_per_s", "submits that clients wanted", rate(self.wanted_per_s, Duration::from_secs(1)));
        let what = "sent, within the clients' own limits";
        figures.tell("sent_per_s", what, rate(pressing.sent, pressing.sending));
        figures.tell("accepted_per_s", "accepted", rate(pressing.accepted, pressing.elapsed));
        figures.must("refused", "refused because of overload", Amount::Count(pressing.refused()), Bound::SOME);
        let without_time = Amount::Count(pressing.without_time);
        figures.must("refused_without_time", "refused without a retry-after time", without_time, Bound::NONE);
        for (code, count) in &pressing.not_accepted {
            figures.words(&format!("not accepted: {code}"), &count.to_string());
        }
        figures.field("not_accepted", json!(pressing.not_accepted));
    }

    fn tell_memory(&self, figures: &mut Figures) {
        let lasts_ms = self.pressing_ms.end - self.pressing_ms.start;
        let rss_mib = |number| median(&self.samples, quarter(lasts_ms, number), |sample| sample.rss_bytes) / MIB;
        let [before, after] = [1, 3].map(rss_mib);
        figures.tell("rss_mib_second_quarter", "largest node, second quarter of the time", Amount::Mib(before));
        let bound = Bound::AtMost(Amount::Mib(before + before / 10 + SLACK_MIB));
        figures.must("rss_mib_last_quarter", "largest node, last quarter", Amount::Mib(after), bound);
        let most = self.samples.iter().map(|sample| sample.rss_bytes).max().unwrap_or(0) / MIB;
        figures.tell("rss_mib_max", "largest node at any time", Amount::Mib(most));
    }

    /// Reports how the overload affected another client, which ran short jobs one after the other.
    fn tell_others(&self, figures: &mut Figures) {
        let usual_ms = usual_ms(&self.rounds, self.quiet_ms);
        figures.tell("usual_ms", "a short job, p50, before", Amount::time(Duration::from_millis(usual_ms)));
        let meanwhile = self.rounds.iter().filter(|round| self.pressing_ms.contains(&round.ended_ms)).count();
        figures.tell("jobs_meanwhile", "short jobs that ended meanwhile", Amount::of(meanwhile));
        let failed = self.rounds.iter().filter(|round| !round.succeeded).count();
        figures.must("jobs_failed", "short jobs that failed", Amount::of(failed), Bound::NONE);
        let after =
            normal_after_ms(&self.rounds, self.pressing_ms.end, usual_ms).map_or(AFTERWARDS, Duration::from_millis);
        let goal = Some(Bound::AtMost(Amount::Ms(NORMAL_AFTER_MS_GOAL)));
        figures.aim("normal_after_ms", "until short jobs were as fast as before", Amount::time(after), goal);
    }
}
