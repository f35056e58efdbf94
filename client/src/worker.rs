//! Workers: programs that run functions of their own for the cluster.
//!
//! A worker connects to any node, offers its functions, and is given calls. Calls are jobs like any other, with queues,
//! priorities, retries, timeouts and one result each. A worker needs no port and no address, only a worker token.
//!
//! ```no_run
//! # #[derive(serde::Deserialize)] struct Resize { path: String, width: u32 }
//! # #[derive(serde::Serialize)] struct Resized { bytes: u64 }
//! # async fn example() -> Result<(), quorla_client::Error> {
//! use quorla_client::Options;
//! use quorla_client::worker::{Failure, Job, Worker};
//!
//! let worker = Worker::new(Options::from_env()?).slots(8).handle("resize", |job: Job<Resize>| async move {
//!     job.progress(0.1, "reads the image");
//!     let image = tokio::fs::read(&job.input.path).await?;
//!     if job.input.width == 0 {
//!         return Err(Failure::with_code(2, "an image has a width"));
//!     }
//!     Ok(Resized { bytes: image.len() as u64 })
//! });
//! worker.run(async { tokio::signal::ctrl_c().await.ok(); }).await
//! # }
//! ```
//!
//! *Results* are recorded once. The worker repeats the report of an ended call until the cluster has it, even if
//! connections or nodes fail.
//!
//! *Leases.* A call runs nowhere else as long as its worker hears from the cluster. After some seconds of silence, the
//! worker asks its calls to stop ([`Job::cancelled`]) and then aborts them, before they start elsewhere. A call can be
//! aborted only at an `await`. Put long computations into `tokio::task::spawn_blocking`. They can't be aborted, so they
//! should pass [`Job::fence`] to the systems that they change.

mod calls;
mod ended;
mod event_loop;
mod failure;
mod job;
mod large;
mod memory;
mod offer;
mod progress;
mod registration;
mod writer;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{BoxFuture, try_join_all};
use quorla_api::limits::SLOTS_MAX;
use quorla_api::{ErrorBody, ErrorCode, Function, FunctionDescription, OpenWorker, RequestId, Schedule};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

pub use failure::Failure;
pub(crate) use job::CallContext;
pub use job::Job;
pub(crate) use large::store_result;
pub(crate) use offer::write as write_json;
pub(crate) use writer::Writer;

use crate::client::Client;
use crate::error::Error;
use crate::options::Options;
use event_loop::{WorkerLoop, WorkerPlan};
use offer::Offer;
use registration::{EndlessBackoff, may_pass};

/// How long running calls may take to finish when the worker shuts down.
const DRAIN_WITHIN: Duration = Duration::from_secs(30);
/// The variable with the grace period of a worker that is a job.
const KILL_GRACE: &str = "QUORLA_KILL_GRACE_MS";
/// The part of that period that is left for stopping the other calls, and for the last reports.
const LAST_REPORTS: Duration = Duration::from_secs(2);
/// The variable with the name of the service whose instance this program is.
const SERVICE: &str = "QUORLA_SERVICE";

/// The builder of a worker: a program that offers functions to the cluster.
#[must_use = "a worker does nothing until it runs"]
pub struct Worker {
    options: Options,
    name: String,
    slots: u32,
    ahead: Option<u32>,
    labels: BTreeMap<String, String>,
    drain_within: Duration,
    /// The functions that share the slots.
    offers: Vec<Offer>,
    /// The functions with slots of their own.
    apart: Vec<(u32, Offer)>,
    descriptions: Vec<FunctionDescription>,
    /// By the name of the function.
    schedules: BTreeMap<String, Schedule>,
}

impl Worker {
    /// A worker with every default, which offers nothing yet. The options are those of a client.
    pub fn new(options: Options) -> Self {
        let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let cpus = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        Self {
            options,
            name: format!("{host}-{}", std::process::id()),
            slots: u32::try_from(cpus).unwrap_or(SLOTS_MAX).min(SLOTS_MAX),
            ahead: None,
            labels: BTreeMap::new(),
            drain_within: drain_within(std::env::var(KILL_GRACE).ok().as_deref()),
            offers: Vec::new(),
            apart: Vec::new(),
            descriptions: Vec::new(),
            schedules: BTreeMap::new(),
        }
    }

    /// Its name in lists and histories. A suffix is added if another worker or node has that name, or this worker was
    /// registered elsewhere a moment ago. Default: the host name and the process id.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.name = name.into();
        self
    }

    /// Calls that run at once, at most `limits::SLOTS_MAX`. Default: the number of CPUs. Functions that mostly wait can
    /// use more.
    pub fn slots(mut self, slots: u32) -> Self {
        self.slots = slots;
        self
    }

    /// Calls that it prefetches beyond those that run, so that a free slot never waits for the network. They start when
    /// a slot is free, but their timeout counts from when they were assigned. 0 is best if calls take seconds, because
    /// another worker may be free sooner. Default: the number of slots, as long as both together are within
    /// `limits::SLOTS_MAX`.
    pub fn ahead(mut self, calls: u32) -> Self {
        self.ahead = Some(calls);
        self
    }

    /// A label, for constraints of jobs.
    pub fn label(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.labels.insert(name.into(), value.into());
        self
    }

    /// How long running calls may take to finish when the worker shuts down. After that, a call is asked to stop, is
    /// aborted a second later, and runs again elsewhere. Default: 30 s; if the worker is a job, its grace period less 2
    /// s.
    pub fn drain_within(mut self, time: Duration) -> Self {
        self.drain_within = time;
        self
    }

    /// Offers a function, under a name or as a [`Function`] with a version. Input and result are JSON; [`Failure`]
    /// describes the ways to fail. Of several versions of one function, offer the newest last.
    pub fn handle<I, O, E, F, A>(mut self, function: impl Into<Function>, run: F) -> Self
    where
        I: DeserializeOwned + Send + 'static,
        O: Serialize + 'static,
        E: Into<Failure> + 'static,
        F: Fn(Job<I>) -> A + Send + Sync + 'static,
        A: Future<Output = Result<O, E>> + Send + 'static,
    {
        self.offers.push(Offer::new(function.into(), run));
        self
    }

    /// Offers a function with slots of its own, in addition to the shared ones. Lists show it as a separate worker.
    pub fn handle_with<I, O, E, F, A>(mut self, function: impl Into<Function>, slots: u32, run: F) -> Self
    where
        I: DeserializeOwned + Send + 'static,
        O: Serialize + 'static,
        E: Into<Failure> + 'static,
        F: Fn(Job<I>) -> A + Send + Sync + 'static,
        A: Future<Output = Result<O, E>> + Send + 'static,
    {
        self.apart.push((slots, Offer::new(function.into(), run)));
        self
    }

    /// Describes a function that it offers, with the same name and version. The cluster keeps the description after the worker
    /// has gone, and gives its defaults to all calls.
    ///
    /// ```no_run
    /// # fn example(worker: quorla_client::worker::Worker) {
    /// use quorla_client::{FunctionDefaults, FunctionDescription};
    ///
    /// let defaults = FunctionDefaults { queue: Some("images".into()), ..FunctionDefaults::default() };
    /// let resize = FunctionDescription::new("resize").description("Scales an image.").schemas::<String, u64>();
    /// let worker = worker.describe(resize.defaults(defaults));
    /// # }
    /// ```
    pub fn describe(mut self, description: FunctionDescription) -> Self {
        self.descriptions.push(description);
        self
    }

    /// Lets the cluster call a function that it offers at these times, with the input `null`. The schedule exists while a service
    /// has this worker deployed. Any other worker, such as one on a laptop, leaves the schedules as they are.
    pub fn schedule(mut self, function: impl Into<String>, schedule: Schedule) -> Self {
        self.schedules.insert(function.into(), schedule);
        self
    }

    /// Runs until `until` resolves. Then it takes no new calls, lets running ones finish, reports them, and
    /// deregisters.
    ///
    /// Transient errors (no node is reachable, no majority answers) are logged and retried forever.
    ///
    /// # Errors
    /// [`Error::Refused`] if the worker is invalid (no function, too many slots) or not authorized;
    /// [`Error::HandshakeRefused`] and [`Error::Setup`] as [`Client::connect`].
    pub async fn run(self, until: impl Future<Output = ()>) -> Result<(), Error> {
        let (stop, stopped) = oneshot::channel();
        let mut working = self.boxed(stopped);
        tokio::select! {
            ended = &mut working => return ended,
            () = until => drop(stop),
        }
        working.await
    }

    /// Boxed, so that the loop is compiled here, and not again in every program.
    fn boxed(self, stopped: oneshot::Receiver<()>) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(self.work(stopped))
    }

    async fn work(self, stopped: oneshot::Receiver<()>) -> Result<(), Error> {
        let options = self.options.clone();
        let descriptions = self.descriptions.clone();
        let scheduled: Vec<String> = self.schedules.keys().cloned().collect();
        let plans = self.plans();
        if plans.is_empty() {
            let body = ErrorBody::new(ErrorCode::InvalidRequest, "open a worker: it offers no function");
            return Err(body.hint("Add one: Worker::handle").into());
        }
        let is_offered = |function: &Function| plans.iter().any(|plan| plan.opening.functions.contains(function));
        if let Some(other) = descriptions.iter().find(|description| !is_offered(&description.function())) {
            let message = format!("open a worker: it describes {}, and does not offer it in that version", other.name);
            let body = ErrorBody::new(ErrorCode::InvalidRequest, message);
            return Err(body.hint("Give Worker::handle and Worker::describe the same name and version.").into());
        }
        if let Some(name) = scheduled.iter().find(|name| plans.iter().all(|plan| !plan.offers.contains_key(*name))) {
            let message = format!("open a worker: it has a schedule for {name}, and does not offer that function");
            let body = ErrorBody::new(ErrorCode::InvalidRequest, message);
            return Err(body.hint("Give Worker::handle and Worker::schedule the same name.").into());
        }
        if !scheduled.is_empty() && std::env::var_os(SERVICE).is_none() {
            tracing::warn!(
                "the schedules of {} take effect only if this worker runs as a service",
                scheduled.join(", ")
            );
        }
        let until = stopped.map(drop).shared();
        let home = tokio::select! {
            home = connect_and_describe(options, &descriptions) => home?,
            () = until.clone() => return Ok(()),
        };
        let loops = plans.into_iter().map(|plan| WorkerLoop::new(plan, home.clone()).run(until.clone()));
        try_join_all(loops).await.map(drop)
    }

    /// One for the functions that share slots, and one for each that has its own.
    fn plans(self) -> Vec<WorkerPlan> {
        let Self { name, slots, ahead, labels, drain_within, offers, apart, mut descriptions, schedules, .. } = self;
        descriptions.retain(|described| described.source.is_some() && described.version.is_none());
        let drain_ms = u64::try_from(drain_within.as_millis()).unwrap_or(u64::MAX);
        let plan = |name: String, slots: u32, offers: Vec<Offer>| {
            let is_offered = |it: &&FunctionDescription| offers.iter().any(|offer| offer.function == it.function());
            let sources = descriptions.iter().filter(is_offered);
            let own = schedules.iter().filter(|(name, _)| offers.iter().any(|offer| offer.function.name == **name));
            let opening = OpenWorker {
                schedules: own.map(|(name, schedule)| (name.clone(), schedule.clone())).collect(),
                reads_files: true,
                runs_trials: false,
                sources: Some(sources.filter_map(|it| Some((it.name.clone(), it.source.clone()?))).collect()),
                worker: RequestId::from_u128(0),
                name,
                functions: offers.iter().map(|offer| offer.function.clone()).collect(),
                slots: given(slots, ahead),
                labels: labels.clone(),
            };
            let mut by_name = BTreeMap::<String, Vec<Offer>>::new();
            offers.into_iter().for_each(|offer| by_name.entry(offer.function.name.clone()).or_default().push(offer));
            let offers = by_name;
            WorkerPlan { opening, slots: usize::try_from(slots).unwrap_or(usize::MAX), offers, drain_ms }
        };
        let named = |offer: &Offer| format!("{name}.{}", offer.function.name);
        let apart = apart.into_iter().map(|(slots, offer)| plan(named(&offer), slots, vec![offer]));
        let shared = (!offers.is_empty()).then(|| plan(name.clone(), slots, offers));
        shared.into_iter().chain(apart).collect()
    }
}

/// How long calls may finish, given the grace period of the worker's job in milliseconds.
fn drain_within(grace: Option<&str>) -> Duration {
    let grace = grace.and_then(|ms| ms.parse().ok()).map(Duration::from_millis);
    grace.map_or(DRAIN_WITHIN, |grace| grace.saturating_sub(LAST_REPORTS).max(grace / 2))
}

/// The number of calls that a worker is given at once. An excessive number of slots is not clamped, so that it is
/// refused.
fn given(slots: u32, ahead: Option<u32>) -> u32 {
    slots.saturating_add(ahead.unwrap_or(slots)).min(SLOTS_MAX).max(slots)
}

/// Stores the descriptions before the worker gets its first call.
async fn connect_and_describe(options: Options, descriptions: &[FunctionDescription]) -> Result<Client, Error> {
    let home = connect(options).await?;
    let mut pauses = EndlessBackoff::begin();
    loop {
        match home.describe_functions(descriptions).await {
            Err(error) if may_pass(&error) => tracing::warn!(%error, "the functions are not described yet"),
            described => return described.map(|()| home),
        }
        pauses.rest().await;
    }
}

/// The main client, which can reach any node, renews the certificate and learns the addresses of nodes.
async fn connect(options: Options) -> Result<Client, Error> {
    let mut pauses = EndlessBackoff::begin();
    let mut is_missed = false;
    loop {
        match Client::connect(options.clone()).await {
            Err(error) if may_pass(&error) => tracing::warn!(%error, "the worker reaches no node, and tries again"),
            connected => {
                if is_missed && connected.is_ok() {
                    tracing::warn!("the worker has reached a node");
                }
                return connected;
            }
        }
        is_missed = true;
        pauses.rest().await;
    }
}

#[cfg(test)]
mod tests {
    use super::{SLOTS_MAX, drain_within, given};

    #[test]
    fn a_worker_that_is_a_job_drains_within_its_grace_period() {
        let drains = [Some("60000"), Some("1000"), None].map(|grace| drain_within(grace).as_millis());
        assert_eq!(drains, [58_000, 500, 30_000]);
    }

    #[test]
    fn a_worker_is_given_as_many_calls_again_within_the_bound() {
        let within = [(8, None, 16), (8, Some(0), 8), (8, Some(2), 10), (100, None, SLOTS_MAX)];
        for (slots, ahead, expected) in within.into_iter().chain([(0, None, 0), (161, None, 161)]) {
            assert_eq!(given(slots, ahead), expected, "{slots} and {ahead:?}");
        }
    }
}
