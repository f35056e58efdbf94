//! So many submits in every second, whatever the cluster does, and how long the longest was on its way.
//!
//! Each begins when it is due, not when the one before has its answer: so a time in which writes are refused is seen whole.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use quorla_client::{Client, Error, JobId, JobRequest};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::MissedTickBehavior;

/// For so long writes may be refused by a cluster that keeps a majority. A figure to read, and no claim.
const GOAL_MS: u64 = 3_000;

/// Submits jobs at a fixed rate, and measures the slowest submit.
pub struct Steady {
    longest_ms: Arc<AtomicU64>,
    over: Arc<AtomicBool>,
    submitting: JoinHandle<JoinSet<Result<JobId, Error>>>,
}

impl Steady {
    /// Begins to submit this job, so many times in a second.
    #[must_use]
    pub fn start(client: &Client, each_second: u32, job: &JobRequest) -> Self {
        let longest_ms = Arc::new(AtomicU64::new(0));
        let over = Arc::new(AtomicBool::new(false));
        let client = client.clone();
        let job = job.clone();
        let longest = Arc::clone(&longest_ms);
        let ends = Arc::clone(&over);
        let submitting = tokio::spawn(async move {
            let mut due = tokio::time::interval(Duration::from_secs(1) / each_second);
            due.set_missed_tick_behavior(MissedTickBehavior::Burst);
            let mut submits = JoinSet::new();
            while !ends.load(Ordering::Relaxed) {
                let since = due.tick().await.into_std();
                submits.spawn(submit(client.clone(), job.clone(), since, Arc::clone(&longest)));
            }
            submits
        });
        Self { longest_ms, over, submitting }
    }

    /// Says how long the longest submit took since the last call.
    pub fn tell(&self, event: &str) {
        let longest = self.longest_ms.swap(0, Ordering::Relaxed);
        eprintln!("longest submit while {event}: {longest} ms (goal {GOAL_MS} ms)");
    }

    /// Ends it: every acknowledged job, and every submit that was not.
    ///
    /// # Panics
    /// When a submit did.
    pub async fn stop(self) -> (Vec<JobId>, Vec<Error>) {
        self.over.store(true, Ordering::Relaxed);
        let submits = self.submitting.await.expect("submits are begun");
        let mut acknowledged = Vec::new();
        let mut errors = Vec::new();
        for outcome in submits.join_all().await {
            match outcome {
                Ok(job) => acknowledged.push(job),
                Err(error) => errors.push(error),
            }
        }
        (acknowledged, errors)
    }
}

async fn submit(client: Client, job: JobRequest, since: Instant, longest: Arc<AtomicU64>) -> Result<JobId, Error> {
    let submitted = client.submit(job).await;
    let took_ms = u64::try_from(since.elapsed().as_millis()).expect("a test is short");
    longest.fetch_max(took_ms, Ordering::Relaxed);
    submitted.map(|submitted| submitted.job_id)
}
