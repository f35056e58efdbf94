//! Clients that send more than a cluster can take. They submit in batches, do not retry refused submits, and continue
//! with the next batch.
//!
//! All batches contain the same jobs, by their idempotency keys. So each submit is still replicated and synced by a
//! majority, but the ledger never holds more than one batch of jobs.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::try_join_all;
use futures::stream::FuturesUnordered;
use quorla_cli::local::LocalCluster;
use quorla_client::clock::Stopwatch;
use quorla_client::limits::SUBMIT_MANY_JOBS_MAX;
use quorla_client::{Client, Error, ErrorCode, JobRequest, Submitted};
use quorla_commands::fault::Fault;

const CLIENTS: usize = 8;
/// This number of batches at a time keeps a cluster busy, but does not fill its queue.
const BATCHES_THAT_FIT: usize = 16;
/// This number fills it: the queue holds 32,768 submits, half as many as these batches contain.
const BATCHES_TOO_MANY: usize = 256;
const LOOK_EVERY: Duration = Duration::from_millis(5);
const TOMORROW_MS: u64 = 24 * 60 * 60 * 1000;

/// The clients that cause the overload.
pub(super) struct Flood {
    clients: Vec<Client>,
    batch: Vec<JobRequest>,
}

/// What happened to the submits.
#[derive(Debug, Default)]
pub(super) struct FloodResults {
    pub(super) sent: u64,
    pub(super) accepted: u64,
    /// Count by the code of the refusal or other error.
    pub(super) not_accepted: BTreeMap<&'static str, u64>,
    /// Submits that were refused as too many, without a time to retry.
    pub(super) without_time: u64,
    /// Time until the last one was sent.
    pub(super) sending: Duration,
    /// Time until the last one was answered.
    pub(super) elapsed: Duration,
}

impl Flood {
    pub(super) async fn of(cluster: &LocalCluster) -> Result<Self, Fault> {
        let mut options = cluster.options();
        options.rules.give_up_after_ms = 1;
        let clients = try_join_all((0..CLIENTS).map(|_| Client::connect(options.clone()))).await?;
        let not_before_ms = clients[0].server_ms().saturating_add(TOMORROW_MS);
        let job = |number: usize| {
            let job = JobRequest::new(["true"]).name("overload").queue("drill");
            JobRequest { not_before_ms: Some(not_before_ms), ..job.idempotency_key(format!("overload-{number}")) }
        };
        Ok(Self { clients, batch: (0..SUBMIT_MANY_JOBS_MAX).map(job).collect() })
    }

    /// Sends as much as the cluster takes, for this long.
    pub(super) async fn fit(&self, lasts: Duration) -> FloodResults {
        self.run(u64::MAX, BATCHES_THAT_FIT, lasts).await
    }

    /// Sends this number of submits per second, as far as the limits of the clients allow.
    pub(super) async fn press(&self, per_s: u64, lasts: Duration) -> FloodResults {
        self.run(per_s, BATCHES_TOO_MANY, lasts).await
    }

    async fn run(&self, per_s: u64, batches_max: usize, lasts: Duration) -> FloodResults {
        let jobs = u64::try_from(self.batch.len()).expect("a batch is small");
        let since = Stopwatch::start();
        let mut told = FloodResults::default();
        let mut batches = FuturesUnordered::new();
        let mut clients = self.clients.iter().cycle();
        while since.elapsed() < lasts {
            let due = per_s.saturating_mul(since.elapsed_ms()) / 1_000;
            while told.sent + jobs <= due && batches.len() < batches_max {
                let client = clients.next().expect("a flood has clients");
                batches.push(client.submit_many(self.batch.iter().cloned()));
                told.sent += jobs;
            }
            tokio::select! {
                Some(outcomes) = batches.next() => told.count(&outcomes),
                () = tokio::time::sleep(LOOK_EVERY) => {}
            }
        }
        told.sending = since.elapsed();
        while let Some(outcomes) = batches.next().await {
            told.count(&outcomes);
        }
        told.elapsed = since.elapsed();
        told
    }
}

impl FloodResults {
    fn count(&mut self, outcomes: &[Result<Submitted, Error>]) {
        for outcome in outcomes {
            let Err(error) = outcome else {
                self.accepted += 1;
                continue;
            };
            *self.not_accepted.entry(error.code()).or_default() += 1;
            if let Error::NotNow(body) = error
                && body.code == ErrorCode::Overloaded
                && body.retry_after_ms.is_none()
            {
                self.without_time += 1;
            }
        }
    }

    pub(super) fn refused(&self) -> u64 {
        self.not_accepted.get(ErrorCode::Overloaded.as_str()).copied().unwrap_or(0)
    }
}
