//! Generates load in one of two ways. A *closed loop* has a fixed number of callers; each makes its next call when it
//! has the answer to the last one. An *open loop* starts a fixed number of calls per second, also while earlier ones
//! are not answered, and measures each from the time it was due. A stall then shows in all calls that it delayed (this
//! avoids coordinated omission).

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use clap::Args;
use quorla_client::clock::Stopwatch;
use quorla_client::limits::REQUESTS_IN_FLIGHT_MAX;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;
use tokio::task::{JoinError, JoinSet};
use tokio::time::Instant;

use super::seen::LoadResults;

const WARM_UP: Duration = Duration::from_secs(1);
const IN_FLIGHT_DEFAULT: u32 = 64;
const SECONDS_DEFAULT: u32 = 10;

/// Kind, rate and duration of the load.
#[derive(Clone, Copy, Debug, Args)]
pub struct Pacing {
    /// Closed loop: this many requests in flight, each replaced by a new one when it is answered [default: 64]
    #[arg(long, value_name = "N", conflicts_with = "rate", value_parser = between::<u32>(1, 4096))]
    in_flight: Option<u32>,
    /// Open loop: this many requests per second, also while earlier ones are not answered; latency counts from when each was
    /// due
    #[arg(long, value_name = "N", value_parser = between::<u32>(1, 100_000))]
    rate: Option<u32>,
    /// Seconds of load, after one second of warm-up [default: 10]
    #[arg(long, value_parser = between::<u32>(1, 3600))]
    seconds: Option<u32>,
}

/// The kind of load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// A closed loop with this number of callers.
    Closed(u32),
    /// An open loop with this number of calls per second.
    Open(u32),
}

/// The result of a call: the duration of the part that is measured separately, if there is one.
pub type LoadCallResult = Result<Option<Duration>, Fault>;

/// Load that runs until it is stopped or has no calls left. Dropping it ends it at once.
pub(super) struct Load {
    shared: Arc<LoadState>,
    running: JoinSet<Result<(), JoinError>>,
}

/// State that all calls of a load share.
struct LoadState {
    /// When the load was asked to stop.
    over: OnceLock<Instant>,
    calls_left: AtomicU64,
    seen: Mutex<LoadResults>,
}

impl Pacing {
    /// The selected kind of load, or else a closed loop.
    pub fn shape(&self) -> Shape {
        self.rate.map_or(Shape::Closed(self.in_flight.unwrap_or(IN_FLIGHT_DEFAULT)), Shape::Open)
    }

    /// Whether the user selected the kind of load.
    pub const fn is_chosen(&self) -> bool {
        self.in_flight.is_some() || self.rate.is_some()
    }

    /// Whether the user selected the duration.
    pub const fn has_seconds(&self) -> bool {
        self.seconds.is_some()
    }

    /// Says how long the load will take, and runs it after one second of warm-up.
    pub async fn run<F, C>(&self, output: &Output, call: F) -> Result<LoadResults, Fault>
    where
        F: Fn() -> C + Clone + Send + Sync + 'static,
        C: Future<Output = LoadCallResult> + Send + 'static,
    {
        self.run_at_most(u64::MAX, output, call).await
    }

    /// Like `run`, but ends after `calls_max` calls, including those of the warm-up.
    pub(super) async fn run_at_most<F, C>(&self, calls_max: u64, output: &Output, call: F) -> Result<LoadResults, Fault>
    where
        F: Fn() -> C + Clone + Send + Sync + 'static,
        C: Future<Output = LoadCallResult> + Send + 'static,
    {
        let seconds = self.seconds.unwrap_or(SECONDS_DEFAULT);
        // The load itself prints nothing.
        output.say(format!("measuring for {seconds} s, after {} s of warm-up", WARM_UP.as_secs()));
        let warm_up = Load::start(self.shape(), calls_max, call.clone()).stop_after(WARM_UP).await?;
        let duration = Duration::from_secs(u64::from(seconds));
        Load::start(self.shape(), warm_up.calls_left, call).stop_after(duration).await
    }
}

impl Load {
    pub(super) fn start<F, C>(shape: Shape, calls_max: u64, call: F) -> Self
    where
        F: Fn() -> C + Clone + Send + Sync + 'static,
        C: Future<Output = LoadCallResult> + Send + 'static,
    {
        let shared = Arc::new(LoadState {
            over: OnceLock::new(),
            calls_left: calls_max.into(),
            seen: Mutex::new(LoadResults::of(shape)),
        });
        let since = Stopwatch::start();
        let mut running = JoinSet::new();
        running.spawn({
            let shared = Arc::clone(&shared);
            async move {
                let ended = match shape {
                    Shape::Closed(callers) => answer_by_answer(callers, call, Arc::clone(&shared)).await,
                    Shape::Open(per_s) => second_by_second(per_s, call, Arc::clone(&shared)).await,
                };
                shared.seen().elapsed = since.elapsed();
                ended
            }
        });
        Self { shared, running }
    }

    pub(super) fn has_calls_left(&self) -> bool {
        self.shared.calls_left.load(Ordering::Relaxed) > 0
    }

    /// Starts no more calls, and waits for those in progress.
    pub(super) async fn stop(mut self) -> Result<LoadResults, Fault> {
        // Only this line sets it.
        self.shared.over.set(Instant::now()).ok();
        self.ended().await?;
        let mut seen = std::mem::replace(&mut *self.shared.seen(), LoadResults::of(Shape::Closed(0)));
        seen.calls_left = self.shared.calls_left.load(Ordering::Relaxed);
        Ok(seen)
    }

    /// Stops after this time, or as soon as no calls are left.
    async fn stop_after(mut self, duration: Duration) -> Result<LoadResults, Fault> {
        tokio::time::timeout(duration, self.ended()).await.unwrap_or(Ok(()))?;
        self.stop().await
    }

    async fn ended(&mut self) -> Result<(), Fault> {
        while let Some(ended) = self.running.join_next().await {
            ended.flatten().map_err(|error| Fault::other("load the cluster", error))?;
        }
        Ok(())
    }
}

impl LoadState {
    /// Takes one of the calls that are left. `false` if there is none.
    fn take_call(&self) -> bool {
        self.calls_left.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok()
    }

    fn seen(&self) -> MutexGuard<'_, LoadResults> {
        self.seen.lock().expect("nothing panics while it holds this")
    }
}

async fn answer_by_answer<F, C>(callers: u32, call: F, shared: Arc<LoadState>) -> Result<(), JoinError>
where
    F: Fn() -> C + Clone + Send + Sync + 'static,
    C: Future<Output = LoadCallResult> + Send + 'static,
{
    let mut calling = JoinSet::new();
    for _ in 0..callers {
        let call = call.clone();
        let shared = Arc::clone(&shared);
        calling.spawn(async move {
            while shared.over.get().is_none() && shared.take_call() {
                let since = Stopwatch::start();
                let came = call().await;
                shared.seen().count(since.elapsed(), came);
            }
        });
    }
    while let Some(ended) = calling.join_next().await {
        ended?;
    }
    Ok(())
}

async fn second_by_second<F, C>(per_s: u32, call: F, shared: Arc<LoadState>) -> Result<(), JoinError>
where
    F: Fn() -> C + Clone + Send + Sync + 'static,
    C: Future<Output = LoadCallResult> + Send + 'static,
{
    let between = Duration::from_secs(1) / per_s;
    let mut due = Instant::now();
    let mut calling = JoinSet::new();
    let over = loop {
        tokio::time::sleep_until(due).await;
        if let Some(over) = shared.over.get() {
            break *over;
        }
        if !shared.take_call() {
            break due;
        }
        let begun = call();
        let counted_by = Arc::clone(&shared);
        calling.spawn(async move {
            let came = begun.await;
            counted_by.seen().count(due.elapsed(), came);
        });
        due += between;
        while let Some(ended) = calling.try_join_next() {
            ended?;
        }
        // Calls that become due meanwhile start later, but are measured from when they were due.
        while calling.len() >= REQUESTS_IN_FLIGHT_MAX {
            calling.join_next().await.transpose()?;
        }
    };
    waits(due, between, over).for_each(|waited| shared.seen().count_not_begun(waited));
    while let Some(ended) = calling.join_next().await {
        ended?;
    }
    Ok(())
}

/// The waiting time at `over` of each call that was due from `due` on and never started.
fn waits(due: Instant, between: Duration, over: Instant) -> impl Iterator<Item = Duration> {
    std::iter::successors(Some(due), move |due| Some(*due + between))
        .take_while(move |due| *due < over)
        .map(move |due| over.duration_since(due))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_call_that_was_due_before_the_end_waited_from_then_on() {
        let due = Instant::now();
        let ms = Duration::from_millis;
        assert_eq!(waits(due, ms(100), due + ms(250)).collect::<Vec<_>>(), [ms(250), ms(150), ms(50)]);
        assert_eq!(waits(due, ms(100), due).count(), 0);
    }

    #[tokio::test]
    async fn what_has_begun_is_waited_for_and_counted() {
        for shape in [Shape::Closed(3), Shape::Open(1_000)] {
            let begun = Arc::new(AtomicU64::new(0));
            let counted = Arc::clone(&begun);
            let call = move || {
                let counted = Arc::clone(&counted);
                async move {
                    counted.fetch_add(1, Ordering::Relaxed);
                    tokio::task::yield_now().await;
                    LoadCallResult::Ok(None)
                }
            };
            let load = Load::start(shape, u64::MAX, call);
            while begun.load(Ordering::Relaxed) < 5 {
                tokio::task::yield_now().await;
            }
            let seen = load.stop().await.unwrap();
            let json = seen.measured("calls", "calls").figures.document("calls").json;
            assert_eq!(json["count"], begun.load(Ordering::Relaxed), "{shape:?}");
        }
    }

    #[tokio::test]
    async fn a_load_without_calls_left_is_timed_until_its_last_call() {
        let mut load = Load::start(Shape::Closed(1), 3, || async { LoadCallResult::Ok(None) });
        assert!(load.has_calls_left());
        load.ended().await.unwrap();
        assert!(!load.has_calls_left());
        let elapsed = load.shared.seen().elapsed;
        assert_eq!(load.stop().await.unwrap().elapsed, elapsed);
    }

    #[tokio::test]
    async fn the_warm_up_counts_toward_the_limit_of_calls() {
        // At 10 a second, the warm-up leaves some calls to the load.
        for (in_flight, rate) in [(Some(3), None), (None, Some(10))] {
            let begun = Arc::new(AtomicU64::new(0));
            let counted = Arc::clone(&begun);
            let call = move || {
                assert!(counted.fetch_add(1, Ordering::Relaxed) < 15);
                async { LoadCallResult::Ok(None) }
            };
            let pacing = Pacing { in_flight, rate, seconds: Some(3_600) };
            let seen = pacing.run_at_most(15, &Output::new(None), call).await.unwrap();
            assert_eq!((begun.load(Ordering::Relaxed), seen.calls_left), (15, 0), "{in_flight:?} {rate:?}");
        }
    }
}
