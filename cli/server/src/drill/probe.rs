//! Measures outages: submits one small job after the other, and records the longest time between two accepted submits.
//!
//! All submits have the same idempotency key, and their job is delayed until tomorrow. So only submitting is measured:
//! each answer needs an entry on the disks of a majority. The lists of jobs show only one job. It is cancelled after
//! the first submit, so that an interrupted drill does not leave it waiting.

use std::time::Duration;

use quorla_client::clock::Stopwatch;
use quorla_client::{Client, Error, JobRequest};
use quorla_commands::fault::Fault;
use tokio::sync::watch;
use tokio::task::JoinHandle;

const PAUSE: Duration = Duration::from_millis(10);
const TOMORROW_MS: u64 = 24 * 60 * 60 * 1000;

/// The measurements.
#[derive(Clone, Copy, Debug)]
pub struct Outages {
    /// The longest time that a submit has waited.
    pub longest_ms: u64,
    /// How many submits were accepted.
    pub accepted: u32,
}

/// Submits until it is stopped.
pub struct Probe {
    task: JoinHandle<Result<Outages, Error>>,
    stop: watch::Sender<bool>,
}

impl Probe {
    /// Begins to submit with this client.
    pub fn start(client: Client) -> Self {
        let (stop, stopped) = watch::channel(false);
        Self { task: tokio::spawn(probe(client, stopped)), stop }
    }

    /// Waits for the last submit, and returns the measurements.
    pub async fn stop(self) -> Result<Outages, Fault> {
        self.stop.send_replace(true);
        Ok(self.task.await.map_err(|error| Fault::other("probe the cluster", error))??)
    }
}

async fn probe(client: Client, stopped: watch::Receiver<bool>) -> Result<Outages, Error> {
    let job = job(&client);
    let mut longest_ms = 0;
    let mut accepted = 0;
    let mut since = Stopwatch::start();
    while !*stopped.borrow() {
        let submitted = client.submit(job.clone()).await?;
        accepted += 1;
        longest_ms = longest_ms.max(since.elapsed_ms());
        if accepted == 1 {
            client.cancel(submitted.job_id).await?;
        }
        since = Stopwatch::start();
        tokio::time::sleep(PAUSE).await;
    }
    Ok(Outages { longest_ms, accepted })
}

fn job(client: &Client) -> JobRequest {
    let key = format!("drill-probe {}", client.draw_job_id());
    let mut job = JobRequest::new(["true"]).name("drill-probe").queue("drill").idempotency_key(key);
    job.not_before_ms = Some(client.server_ms().saturating_add(TOMORROW_MS));
    job
}
