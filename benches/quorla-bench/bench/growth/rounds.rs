//! Compares the rates of submits and lists in two clusters, in alternating rounds.
//!
//! The speed of a shared machine changes within seconds, so rates that are measured one after the other can't be compared.
//! One cluster is frozen while the other one is measured: otherwise its compactions would slow down the wrong cluster.

use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _};
use quorla_cli::bench::submit::tomorrow;
use quorla_cli::figures::per_s;
use quorla_cli::local::LocalCluster;
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, JobId, ListQuery};
use quorla_commands::fault::Fault;

use super::IN_FLIGHT;

/// With a million jobs, a new cluster does not quite reach its first compaction in these rounds.
const ROUNDS: u32 = 10;
/// A round submits `--jobs` divided by this number.
const JOBS_PER_SUBMIT: u32 = 100;
const SUBMITS_PER_LIST: u32 = 50;
const LISTS_MIN: u32 = 10;
const LIST_ROWS: u32 = 100;

/// A round submits jobs, cancels them, and requests lists. So the lists of every cluster show cancelled jobs.
#[derive(Clone, Copy)]
pub(super) struct Round {
    pub(super) submits: u32,
    lists: u32,
}

/// The rates over all rounds together. Unlike medians, they include the rounds that a compaction has slowed down.
#[derive(Clone, Copy)]
pub(super) struct Rates {
    pub(super) submits_per_s: f64,
    pub(super) lists_per_s: f64,
}

/// The number and the total time of the submits and of the lists on one side of a comparison.
#[derive(Default)]
pub(super) struct RoundTotals {
    submits: u64,
    submitting: Duration,
    lists: u64,
    listing: Duration,
}

impl RoundTotals {
    pub(super) fn rates(&self) -> Rates {
        Rates { submits_per_s: per_s(self.submits, self.submitting), lists_per_s: per_s(self.lists, self.listing) }
    }
}

impl Round {
    /// The round for a benchmark with this many jobs.
    pub(super) fn of_jobs(jobs: u32) -> Self {
        let submits = jobs / JOBS_PER_SUBMIT;
        Self { submits, lists: LISTS_MIN.max(submits / SUBMITS_PER_LIST) }
    }

    /// Runs a round that is not measured. A cluster that has just started is slower, and would make large ledgers look faster.
    pub(super) async fn warm_up(self, cluster: &LocalCluster) -> Result<(), Fault> {
        self.run(cluster, &mut RoundTotals::default()).await
    }

    /// Measures both clusters, and adds the results to `spent`, in the same order.
    pub(super) async fn alternate(
        self,
        clusters: [&LocalCluster; 2],
        spent: &mut [RoundTotals; 2],
    ) -> Result<(), Fault> {
        for _ in 0..ROUNDS {
            for (measured, other) in [(0, 1), (1, 0)] {
                let _frozen = clusters[other].freeze()?;
                self.run(clusters[measured], &mut spent[measured]).await?;
            }
        }
        Ok(())
    }

    async fn run(self, cluster: &LocalCluster, spent: &mut RoundTotals) -> Result<(), Fault> {
        // A client loses its connection to a frozen cluster, so each round has a new one. Its first request finds the leader.
        let client = cluster.client().await?;
        list(&client).await?;

        let job = tomorrow(&client);
        let since = Stopwatch::start();
        let submits = futures::stream::iter(0..self.submits).map(|_| client.submit(job.clone()));
        let submits = submits.buffer_unordered(IN_FLIGHT.into()).map_ok(|submitted| submitted.job_id);
        let jobs: Vec<JobId> = submits.try_collect().await?;
        spent.submitting += since.elapsed();
        spent.submits += u64::from(self.submits);

        let cancels = futures::stream::iter(jobs).map(|job| client.cancel(job));
        cancels.buffer_unordered(IN_FLIGHT.into()).try_for_each(async |_| Ok(())).await?;

        let since = Stopwatch::start();
        for _ in 0..self.lists {
            list(&client).await?;
        }
        spent.listing += since.elapsed();
        spent.lists += u64::from(self.lists);
        Ok(())
    }
}

async fn list(client: &Client) -> Result<(), Fault> {
    client.list(ListQuery { limit: Some(LIST_ROWS), ..ListQuery::default() }).await?;
    Ok(())
}
