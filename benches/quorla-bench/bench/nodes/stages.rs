//! The stages of the nodes workload. One that fails adds its error to the figures, and the later ones still run.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use quorla_cli::bench::measured::Measured;
use quorla_cli::figures::{Amount, Bound, Figures};
use quorla_cli::local::{LocalCluster, usage};
use quorla_cli::results::Results;
use quorla_client::clock::Stopwatch;
use quorla_client::limits::POOL_LABEL;
use quorla_client::{
    ArrayRequest, Client, Constraint, Error, JobId, JobRequest, JobState, JobView, LabelRule, NodeRole, NodeView,
    TaskCounts,
};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use quorla_node::config::{Config, Sources};
use quorla_node::run::Leases;
use tokio::time::sleep;

use super::fleet::Fleet;
use super::progress::Progress;
use super::{NodesWorkload, POOL};
use crate::bench::files::content::{self, MIB};
use crate::bench::{files, idle};

const STAGES: [Stage; 5] = [Stage::Start, Stage::Kills, Stage::Idle, Stage::Tasks, Stage::Files];
/// Longer than any run.
const LONG_JOB: [&str; 2] = ["sleep", "86400"];
const LEADER_CPU_PERCENT_GOAL: f64 = 50.0;
const TASKS_PER_MINUTE_GOAL: f64 = 100_000.0;
const LIST_MS_GOAL: f64 = 1_000.0;
const LISTS: usize = 5;
const READS_AT_ONCE: usize = 64;
const LOOK_EVERY: Duration = Duration::from_millis(200);
const SENT_BYTES: &str = "quorla_files_sent_bytes_total";

/// One run.
pub(super) struct NodesBench<'a> {
    cluster: &'a mut LocalCluster,
    client: Client,
    fleet: Fleet,
    terms: &'a NodesWorkload,
    output: &'a Output,
    figures: Figures,
    /// The array that the current stage has submitted, until all its tasks have ended.
    array: Option<JobId>,
    /// Set when all tasks have ended.
    tasks_took: Option<Duration>,
    /// The Raft term at the end of the last stage.
    term: Option<u64>,
}

#[derive(Clone, Copy)]
enum Stage {
    Start,
    Kills,
    Idle,
    Tasks,
    Files,
}

/// Measures how busy the processes are.
struct CpuWindow {
    since: Stopwatch,
    voters: Vec<Duration>,
    light: Duration,
}

/// Shares of one core, in percent.
struct CpuUse {
    voters: Vec<f64>,
    light: f64,
}

impl<'a> NodesBench<'a> {
    pub(super) fn new(
        cluster: &'a mut LocalCluster,
        client: Client,
        fleet: Fleet,
        terms: &'a NodesWorkload,
        output: &'a Output,
    ) -> Self {
        let figures = Figures::new();
        Self { cluster, client, fleet, terms, output, figures, array: None, tasks_took: None, term: None }
    }

    pub(super) async fn run(mut self, joins_took: Duration) -> Measured {
        self.figures.tell("light_nodes", "light nodes", Amount::Count(self.terms.light.into()));
        self.figures.tell("join_ms", "until all had certificates", Amount::time(joins_took));
        self.count_elections().await;
        for stage in STAGES {
            if let Err(fault) = self.run_stage(stage).await {
                self.fail(stage.name(), &fault);
            }
            if let Some(array) = self.array.take() {
                // It would take the slots of the next stage. If the cluster can't cancel it, that stage says why.
                let _ = self.client.cancel_array(array, None).await;
            }
            if let Some(elections) = self.count_elections().await {
                let what = format!("elections ({})", stage.name());
                self.figures.tell(&format!("{}_elections", stage.name()), &what, Amount::Count(elections));
            }
            if let Err(fault) = self.tell_leases(stage).await {
                self.fail("light_nodes", &fault);
                break;
            }
        }
        self.fleet.stop().await;
        let ended = if self.tasks_took.is_some() { self.terms.tasks } else { 0 };
        let mut measured = Measured::new("nodes", "tasks", ended.into(), self.tasks_took.unwrap_or(Duration::MAX));
        measured.figures.append(self.figures);
        measured
    }

    async fn run_stage(&mut self, stage: Stage) -> Result<(), Fault> {
        match stage {
            Stage::Start => self.start().await,
            Stage::Kills => self.kill_leaders().await,
            Stage::Idle => {
                self.stay_idle().await?;
                self.list().await
            }
            Stage::Tasks => self.run_tasks().await,
            Stage::Files => self.send_files().await,
        }
    }

    fn fail(&mut self, key: &str, fault: &Fault) {
        self.output.fault(fault);
        self.figures.must(&format!("{key}_failures"), &fault.message, Amount::Count(1), Bound::NONE);
        self.figures.field(&format!("{key}_error"), fault.message.as_str());
    }

    async fn start(&mut self) -> Result<(), Fault> {
        self.output.say("starting them");
        let since = Stopwatch::start();
        let mut progress = Progress::new("get a lease for each light node", self.terms.light);
        while !progress.is_complete(self.fleet.leases_held().await?, since.elapsed())? {
            sleep(LOOK_EVERY).await;
        }
        self.figures.tell("start_ms", "from their start until all had leases", Amount::time(since.elapsed()));
        Ok(())
    }

    async fn kill_leaders(&mut self) -> Result<(), Fault> {
        let NodesWorkload { light, kills, place, .. } = self.terms;
        let sources = Sources { overrides: place.every_node.overrides.clone(), ..Sources::default() };
        let lease = Config::load(&sources).map_err(|problems| Fault::other("read --set", problems))?.lease;
        let array = self.submit(JobRequest::new(LONG_JOB), *light).await?;
        self.wait_for(Progress::new("start the long jobs", *light), array, |tasks| tasks.running).await?;
        for kill in 1..=*kills {
            self.output.say(format!("killing the leader, {kill} of {kills}"));
            let leader = self.cluster.leader().await?;
            self.cluster.node(leader).kill().await?;
            // By then each lease has been renewed, or has run out. An earlier restart would help the nodes to notice.
            sleep(lease.ttl + lease.skew).await;
            self.cluster.restart(leader).await?;
            self.cluster.wait_formed().await?;
        }
        self.figures.tell("kills", "leaders killed", Amount::Count((*kills).into()));
        // The ledger must agree with the nodes.
        let jobs = self.read_tasks(array, *light).await?;
        let interrupted = jobs.iter().filter(|job| job.attempts_total != 1 || job.state != JobState::Running).count();
        self.figures.must("interrupted", "long jobs that were interrupted", Amount::of(interrupted), Bound::NONE);
        self.client.cancel_array(array, None).await?;
        self.wait_for_end("cancel the long jobs", array, *light).await
    }

    /// Runs after the kills, because many nodes are then connected to the leader, as in a long-running cluster.
    async fn stay_idle(&mut self) -> Result<(), Fault> {
        self.output.say(format!("measuring the idle voters for {} s", self.terms.seconds));
        let leader = self.cluster.leader().await?;
        let window = self.begin_cpu_window()?;
        sleep(Duration::from_secs(self.terms.seconds.into())).await;
        let CpuUse { mut voters, light } = self.cpu_use(&window)?;
        let goal = Some(Bound::AtMost(Amount::Percent(LEADER_CPU_PERCENT_GOAL)));
        let what = "CPU of the idle leader (one core is 100 %)";
        self.figures.aim("leader_cpu_percent", what, Amount::Percent(voters.remove(leader)), goal);
        let most = voters.into_iter().fold(0.0, f64::max);
        self.figures.tell("follower_cpu_percent", "most CPU of an idle follower", Amount::Percent(most));
        self.figures.tell("light_cpu_percent", "CPU of all idle light nodes", Amount::Percent(light));
        let resident = usage::resident_bytes(self.cluster.nodes()[leader].running_pid()?);
        let resident = resident.map_err(|error| Fault::other("look at a node", error))?;
        self.figures.tell("leader_rss_mib", "memory of the idle leader", Amount::Mib(resident / MIB));
        let resident = self.fleet.sum(usage::resident_bytes)?;
        self.figures.tell("light_rss_mib", "memory of all light nodes", Amount::Mib(resident / MIB));
        Ok(())
    }

    async fn list(&mut self) -> Result<(), Fault> {
        let is_described = |node: &&NodeView| {
            let is_light = node.labels.contains_key(POOL_LABEL);
            is_light && node.role == NodeRole::Worker && node.reachable && node.rss_bytes.is_some()
        };
        let mut progress = Progress::new("list all light nodes as reachable, with their memory", self.terms.light);
        let began = Stopwatch::start();
        let mut times = Vec::new();
        while times.len() < LISTS {
            let since = Stopwatch::start();
            let nodes = self.client.nodes().await?;
            let took = since.elapsed();
            let described = u64::try_from(nodes.iter().filter(is_described).count()).unwrap_or(u64::MAX);
            if progress.is_complete(described, began.elapsed())? {
                times.push(took);
            }
            sleep(LOOK_EVERY).await;
        }
        times.sort_unstable();
        let goal = Some(Bound::AtMost(Amount::Ms(LIST_MS_GOAL)));
        self.figures.aim("list_ms", "a list of all nodes, median", Amount::time(times[LISTS / 2]), goal);
        let leader = self.cluster.leader().await?;
        let since = Stopwatch::start();
        let page = self.cluster.nodes()[leader].metrics().await?;
        self.figures.tell("metrics_ms", "the metrics of the leader", Amount::time(since.elapsed()));
        let series = page.lines().filter(|line| line.starts_with("quorla_")).count();
        self.figures.tell("metrics_series", "series in them", Amount::of(series));
        Ok(())
    }

    async fn run_tasks(&mut self) -> Result<(), Fault> {
        let tasks = self.terms.tasks;
        self.output.say(format!("running {tasks} tasks"));
        let leader = self.cluster.leader().await?;
        let window = self.begin_cpu_window()?;
        let array = self.submit(JobRequest::new(["true"]), tasks).await?;
        self.wait_for_end("run the tasks", array, tasks).await?;
        let took = window.since.elapsed();
        self.tasks_took = Some(took);
        let goal = Some(Bound::AtMost(Amount::Ms(60_000.0 * (f64::from(tasks) / TASKS_PER_MINUTE_GOAL).max(1.0))));
        self.figures.aim("tasks_ms", "until all tasks were placed, and had ended", Amount::time(took), goal);
        let CpuUse { voters, light } = self.cpu_use(&window)?;
        self.figures.tell("tasks_leader_cpu_percent", "CPU of the leader meanwhile", Amount::Percent(voters[leader]));
        self.figures.tell("tasks_light_cpu_percent", "CPU of all light nodes meanwhile", Amount::Percent(light));
        self.output.say("reading every task once more");
        let results = Results::read(&self.client, (0..tasks).filter_map(|index| array.task(index))).await?;
        results.tell(&mut self.figures, tasks.into(), "tasks");
        Ok(())
    }

    async fn send_files(&mut self) -> Result<(), Fault> {
        let light = self.terms.light;
        let bytes = self.terms.size.div_ceil(MIB).max(1) * MIB;
        self.output.say(format!("sending {} MiB to each light node", bytes / MIB));
        let file = self.cluster.directory().join("for-all");
        content::write(&file, bytes).await?;
        let mut job = JobRequest::new(["true"]).files(self.client.upload(&file).await?);
        files::until_all_voters_have_all(&self.client, Duration::ZERO).await?;
        // A task takes all slots, so that no node starts a second task before it has the files.
        job.resources.slots = self.terms.slots;
        let sent_before = self.sent_by_voters().await?;
        let since = Stopwatch::start();
        let array = self.submit(job, light).await?;
        self.wait_for_end("send the file set to the light nodes", array, light).await?;
        self.figures.tell("files_ms", "one file set to all light nodes", Amount::time(since.elapsed()));
        let copies = self.sent_by_voters().await?.saturating_sub(sent_before) / bytes;
        self.figures.tell("files_copies_from_voters", "copies of it that the voters sent", Amount::Count(copies));
        let mut jobs = self.read_tasks(array, light).await?;
        jobs.retain(|job| job.state == JobState::Succeeded);
        let all = Bound::Exactly(Amount::Count(light.into()));
        self.figures.must("files_fetched", "jobs that got it", Amount::of(jobs.len()), all);
        let nodes: BTreeSet<&str> = jobs.iter().filter_map(|job| Some(job.attempts.last()?.node.as_str())).collect();
        self.figures.tell("files_nodes", "nodes that they ran on", Amount::of(nodes.len()));
        Ok(())
    }

    async fn sent_by_voters(&self) -> Result<u64, Fault> {
        let mut bytes = 0;
        for node in self.cluster.nodes() {
            bytes += node.counter(SENT_BYTES).await?;
        }
        Ok(bytes)
    }

    /// The number of elections since the last call. More elections than kills mean that the machine is overloaded.
    async fn count_elections(&mut self) -> Option<u64> {
        let term = self.client.status().await.ok()?.term;
        Some(term.saturating_sub(self.term.replace(term)?))
    }

    async fn tell_leases(&mut self, stage: Stage) -> Result<(), Fault> {
        let Leases { lost, left_ms_min, .. } = self.fleet.take_leases().await?;
        let name = stage.name();
        let what = format!("leases lost ({name})");
        let key = format!("{name}_leases_lost");
        match stage {
            // A first lease counts from the first try to register, and no job depends on it yet.
            Stage::Start => self.figures.aim(&key, &what, Amount::Count(lost), Some(Bound::NONE)),
            _ => self.figures.must(&key, &what, Amount::Count(lost), Bound::NONE),
        }
        if let Some(left_ms) = left_ms_min {
            let what = format!("least time left of a lease ({name})");
            self.figures.tell(&format!("{name}_lease_left_ms"), &what, Amount::time(Duration::from_millis(left_ms)));
        }
        Ok(())
    }

    fn begin_cpu_window(&self) -> Result<CpuWindow, Fault> {
        let voters = idle::processor_times(self.cluster)?;
        Ok(CpuWindow { since: Stopwatch::start(), voters, light: self.fleet.sum(usage::processor_time)? })
    }

    fn cpu_use(&self, window: &CpuWindow) -> Result<CpuUse, Fault> {
        let now = self.begin_cpu_window()?;
        let elapsed = window.since.elapsed();
        let percent =
            |before: Duration, after: Duration| after.saturating_sub(before).div_duration_f64(elapsed) * 100.0;
        let voters = window.voters.iter().zip(&now.voters).map(|(before, after)| percent(*before, *after)).collect();
        Ok(CpuUse { voters, light: percent(window.light, now.light) })
    }

    /// Submits an array that runs only on the light nodes.
    async fn submit(&mut self, mut job: JobRequest, tasks: u32) -> Result<JobId, Fault> {
        job.constraints.push(Constraint { label: POOL_LABEL.to_owned(), rule: LabelRule::Equals(POOL.to_owned()) });
        let array = self.client.submit_array(ArrayRequest::range(job.queue("bench"), 0, tasks - 1)).await?.job_id;
        self.array = Some(array);
        Ok(array)
    }

    async fn read_tasks(&self, array: JobId, tasks: u32) -> Result<Vec<JobView>, Error> {
        let reads = stream::iter((0..tasks).filter_map(|index| array.task(index))).map(|task| self.client.info(task));
        reads.buffer_unordered(READS_AT_ONCE).try_collect().await
    }

    async fn wait_for_end(&mut self, attempt: &'static str, array: JobId, tasks: u32) -> Result<(), Fault> {
        self.wait_for(Progress::new(attempt, tasks), array, TaskCounts::ended).await?;
        self.array = None;
        Ok(())
    }

    async fn wait_for(
        &mut self,
        mut progress: Progress,
        array: JobId,
        count: impl Fn(&TaskCounts) -> u32,
    ) -> Result<(), Fault> {
        let since = Stopwatch::start();
        let mut counted = 0;
        loop {
            match self.client.array_status(array).await {
                Err(Error::Unavailable { .. } | Error::NotNow(_)) => {}
                status => counted = count(&status?.tasks),
            }
            if progress.is_complete(counted.into(), since.elapsed())? {
                return Ok(());
            }
            // There is no use in waiting for nodes whose process has ended.
            self.fleet.leases_held().await?;
            sleep(LOOK_EVERY).await;
        }
    }
}

impl Stage {
    /// The prefix of its fields in JSON.
    const fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Kills => "kills",
            Self::Idle => "idle",
            Self::Tasks => "tasks",
            Self::Files => "files",
        }
    }
}
