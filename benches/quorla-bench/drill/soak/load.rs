//! The load: every kind of work that a cluster usually does. Each kind has its own task, and all run at the same time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use quorla_cli::latencies::Latencies;
use quorla_client::clock::Stopwatch;
use quorla_client::{
    ArrayRequest, Client, FollowFrom, Followed, JobRequest, JobState, ListQuery, Options, OutputStream,
};
use quorla_commands::fault::Fault;
use tokio::sync::watch;
use tokio::task::JoinSet;

const CHATTY_BYTES: usize = 256 * 1_024;
const ARRAY_ITEMS: usize = 100;
const FAULTS_TOLD: usize = 5;
/// A round that takes longer has failed.
const ROUND_MAX: Duration = Duration::from_secs(120);
/// Number of jobs to fill the caches of the nodes, and the size of their input: together twice the log size that
/// triggers a snapshot.
const FILLING_JOBS: usize = 1_024;
const FILLING_BYTES: usize = 128 * 1_024;
const FILLING_IN_FLIGHT: usize = 16;

/// One round of a kind of work. Returns an error if the result was not the expected one.
type Round<C> = for<'a> fn(&'a C) -> BoxFuture<'a, Result<(), String>>;

/// A kind of work, with its name and the pause between two rounds.
pub(super) type Kind<C> = (&'static str, Duration, Round<C>);

/// The kinds that need only a client.
const KINDS: &[Kind<Context>] = &[
    ("jobs", Duration::from_millis(25), |context| Box::pin(short_job(context))),
    ("more jobs", Duration::from_millis(25), |context| Box::pin(short_job(context))),
    ("followed jobs", Duration::from_secs(2), |context| Box::pin(chatty_job(context))),
    ("arrays", Duration::from_secs(10), |context| Box::pin(array(context))),
    ("failing jobs", Duration::from_secs(3), |context| Box::pin(failing_job(context))),
    ("cancelled jobs", Duration::from_secs(3), |context| Box::pin(cancelled_job(context))),
    ("lists", Duration::from_secs(1), |context| Box::pin(list(context))),
    ("connections", Duration::from_secs(1), |context| Box::pin(connection(context))),
];

/// Load that runs until it is stopped.
pub(in crate::drill) struct Load {
    tasks: JoinSet<()>,
    stop: watch::Sender<bool>,
    seen: Arc<Mutex<SoakResults>>,
}

struct Context {
    client: Client,
    options: Options,
    seen: Arc<Mutex<SoakResults>>,
    since: Stopwatch,
}

/// The observations of the load.
#[derive(Clone, Debug, Default)]
pub(in crate::drill) struct SoakResults {
    /// Successful rounds, by kind of work.
    pub(in crate::drill) done: BTreeMap<&'static str, u64>,
    pub(in crate::drill) failed: u64,
    /// The first few errors.
    pub(in crate::drill) faults: Vec<String>,
    /// For each short job: the time since the load began, and how long the submit and the whole job took.
    pub(super) latencies: Vec<(u64, u32, u32)>,
}

/// Fills the caches for logs and tables, so that their growth is not taken for a leak.
pub(super) async fn fill(client: &Client) -> Result<(), Fault> {
    let job = || JobRequest::new(["true"]).queue("soak").stdin(vec![b'x'; FILLING_BYTES]);
    let submits = (0..FILLING_JOBS).map(|_| async {
        let submitted = client.submit(job()).await?;
        client.wait(submitted.job_id, None).await
    });
    let mut ends = futures::stream::iter(submits).buffer_unordered(FILLING_IN_FLIGHT);
    while let Some(ended) = ends.next().await {
        ended?;
    }
    Ok(())
}

impl Load {
    pub(in crate::drill) async fn start(options: Options) -> Result<Self, Fault> {
        let mut load = Self { tasks: JoinSet::new(), stop: watch::Sender::new(false), seen: Arc::default() };
        let since = Stopwatch::start();
        for kind in KINDS {
            let client = Client::connect(options.clone()).await?;
            let context = Context { client, options: options.clone(), seen: Arc::clone(&load.seen), since };
            load.add(*kind, Arc::new(context));
        }
        Ok(load)
    }

    /// Starts one more kind of work.
    pub(super) fn add<C: Send + Sync + 'static>(&mut self, kind: Kind<C>, context: Arc<C>) {
        lock(&self.seen).done.insert(kind.0, 0);
        self.tasks.spawn(rounds(kind, context, Arc::clone(&self.seen), self.stop.subscribe()));
    }

    /// A summary of the observations, in one line.
    pub(in crate::drill) fn told(&self) -> String {
        let seen = lock(&self.seen);
        format!("{} rounds done, {} failed", seen.done.values().sum::<u64>(), seen.failed)
    }

    /// Waits until all rounds in progress have ended.
    pub(in crate::drill) async fn stop(mut self) -> SoakResults {
        self.stop.send_replace(true);
        while let Some(ended) = self.tasks.join_next().await {
            if let Err(panic) = ended {
                lock(&self.seen).fail("a task", &panic.to_string());
            }
        }
        lock(&self.seen).clone()
    }
}

async fn rounds<C: Send + Sync>(
    (name, pause, round): Kind<C>,
    context: Arc<C>,
    seen: Arc<Mutex<SoakResults>>,
    mut stopped: watch::Receiver<bool>,
) {
    while !*stopped.borrow() {
        let came = tokio::time::timeout(ROUND_MAX, round(&context)).await;
        let came = came.unwrap_or_else(|_| Err(format!("not done after {} s", ROUND_MAX.as_secs())));
        lock(&seen).count(name, came);
        tokio::select! {
            () = tokio::time::sleep(pause) => {}
            _ = stopped.changed() => {}
        }
    }
}

async fn short_job(context: &Context) -> Result<(), String> {
    let client = &context.client;
    let since = Stopwatch::start();
    let submitted = client.submit(JobRequest::new(["true"]).queue("soak")).await.map_err(words)?;
    let accepted_us = micros(since);
    let ended = client.wait(submitted.job_id, None).await.map_err(words)?;
    must_be(ended.state, JobState::Succeeded)?;
    lock(&context.seen).latencies.push((context.since.elapsed_ms(), accepted_us, micros(since)));
    Ok(())
}

/// Checks that all bytes that a job prints arrive.
async fn chatty_job(context: &Context) -> Result<(), String> {
    let script = format!("head -c {CHATTY_BYTES} /dev/zero | tr '\\0' x");
    let submitted = context.client.submit(JobRequest::new(["sh", "-c", &script])).await.map_err(words)?;
    let mut output = context.client.follow(submitted.job_id, FollowFrom::default());
    let mut bytes = 0;
    while let Some(told) = output.next().await {
        match told.map_err(words)? {
            Followed::Record(record) if record.stream == OutputStream::Stdout => bytes += record.bytes.as_bytes().len(),
            Followed::Ended(job) => must_be(job.state, JobState::Succeeded)?,
            _ => {}
        }
    }
    if bytes == CHATTY_BYTES { Ok(()) } else { Err(format!("received {bytes} of {CHATTY_BYTES} bytes")) }
}

async fn array(context: &Context) -> Result<(), String> {
    let items = (0..ARRAY_ITEMS).map(|number| format!("item {number}"));
    let request = ArrayRequest::items(JobRequest::new(["echo", "{}"]), items).running_max(4);
    let array = context.client.submit_array(request).await.map_err(words)?.job_id;
    context.client.wait(array, None).await.map_err(words)?;
    let tasks = context.client.array_status(array).await.map_err(words)?.tasks;
    match usize::try_from(tasks.succeeded) {
        Ok(ARRAY_ITEMS) => Ok(()),
        _ => Err(format!("of {ARRAY_ITEMS} tasks {} succeeded", tasks.succeeded)),
    }
}

async fn failing_job(context: &Context) -> Result<(), String> {
    let mut job = JobRequest::new(["sh", "-c", "exit 3"]);
    job.retry.attempts_max = 2;
    let submitted = context.client.submit(job).await.map_err(words)?;
    let ended = context.client.wait(submitted.job_id, None).await.map_err(words)?;
    must_be(ended.state, JobState::Failed)
}

async fn cancelled_job(context: &Context) -> Result<(), String> {
    let submitted = context.client.submit(JobRequest::new(["sleep", "3600"])).await.map_err(words)?;
    context.client.cancel(submitted.job_id).await.map_err(words)?;
    let ended = context.client.wait(submitted.job_id, None).await.map_err(words)?;
    must_be(ended.state, JobState::Cancelled)
}

async fn list(context: &Context) -> Result<(), String> {
    let page = context.client.list(ListQuery { limit: Some(100), ..ListQuery::default() }).await.map_err(words)?;
    if page.jobs.is_empty() { Err("the list is empty".to_owned()) } else { Ok(()) }
}

async fn connection(context: &Context) -> Result<(), String> {
    let client = Client::connect(context.options.clone()).await.map_err(words)?;
    client.status().await.map(drop).map_err(words)
}

pub(super) fn must_be(state: JobState, expected: JobState) -> Result<(), String> {
    if state == expected { Ok(()) } else { Err(format!("it ended as {state}, not as {expected}")) }
}

pub(super) fn words(error: impl std::fmt::Display) -> String {
    error.to_string()
}

fn micros(since: Stopwatch) -> u32 {
    u32::try_from(since.elapsed().as_micros()).unwrap_or(u32::MAX)
}

fn lock(seen: &Mutex<SoakResults>) -> std::sync::MutexGuard<'_, SoakResults> {
    seen.lock().expect("nothing panics while it holds this")
}

impl SoakResults {
    fn count(&mut self, name: &'static str, came: Result<(), String>) {
        match came {
            Ok(()) => *self.done.entry(name).or_default() += 1,
            Err(why) => self.fail(name, &why),
        }
    }

    fn fail(&mut self, name: &str, why: &str) {
        self.failed += 1;
        if self.faults.len() < FAULTS_TOLD {
            self.faults.push(format!("{name}: {why}"));
        }
    }

    /// Whether every kind of work was done and nothing failed.
    pub(in crate::drill) fn holds(&self) -> bool {
        self.failed == 0 && !self.done.is_empty() && self.done.values().all(|rounds| *rounds > 0)
    }

    /// p50 and p99 in microseconds, of accepted submits and of whole short jobs, within this range of milliseconds.
    pub(super) fn latencies(&self, within_ms: std::ops::Range<u64>) -> [[u64; 2]; 2] {
        let mut submits = Latencies::new();
        let mut wholes = Latencies::new();
        for (_, submit, whole) in self.latencies.iter().filter(|(at, ..)| within_ms.contains(at)) {
            submits.record(Duration::from_micros(u64::from(*submit)));
            wholes.record(Duration::from_micros(u64::from(*whole)));
        }
        [submits, wholes].map(|of| [of.us(0.5), of.us(0.99)])
    }
}

#[cfg(test)]
impl SoakResults {
    /// One successful round of each kind.
    pub(in crate::drill) fn well() -> Self {
        Self { done: KINDS.iter().map(|(name, ..)| (*name, 1)).collect(), ..Self::default() }
    }
}
