//! Jobs that run during the whole overload. At the end each must still be in its first attempt, and each node must have
//! the same epoch. Otherwise a lease was lost.

use std::collections::BTreeMap;
use std::time::Duration;

use quorla_cli::local::LocalCluster;
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, JobId, JobRequest, JobState};
use quorla_commands::fault::Fault;

use super::super::mark::call;

const PROCESSES: usize = 6;
const CALLS: usize = 6;
/// Longer than any drill.
const LASTS_MS: u64 = 30 * 24 * 60 * 60 * 1_000;
const BEGIN_WITHIN: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The jobs, and the epochs of the nodes.
pub(super) struct LongRunningJobs {
    jobs: Vec<JobId>,
    epochs: BTreeMap<String, u64>,
}

impl LongRunningJobs {
    /// Starts the jobs, and waits until all of them run.
    pub(super) async fn begin(cluster: &LocalCluster, client: &Client) -> Result<Self, Fault> {
        let process = JobRequest::new(["sleep".to_owned(), (LASTS_MS / 1_000).to_string()]);
        let mut jobs = Vec::new();
        for job in std::iter::repeat_n(process, PROCESSES).chain(std::iter::repeat_n(call(LASTS_MS), CALLS)) {
            jobs.push(client.submit(job).await?.job_id);
        }
        let since = Stopwatch::start();
        let held = Self { jobs, epochs: epochs(cluster, client).await? };
        while held.lost(client).await? > 0 {
            if since.elapsed() > BEGIN_WITHIN {
                return Err(Fault::other("start long jobs", "some of them do not run within a minute"));
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        Ok(held)
    }

    pub(super) fn count(&self) -> usize {
        self.jobs.len()
    }

    /// Number of jobs that are not running in their first attempt.
    pub(super) async fn lost(&self, client: &Client) -> Result<u64, Fault> {
        let mut lost = 0;
        for job in &self.jobs {
            let job = client.info(*job).await?;
            lost += u64::from((job.state, job.attempts_total) != (JobState::Running, 1));
        }
        Ok(lost)
    }

    /// Number of nodes whose lease expired meanwhile.
    pub(super) async fn lapsed(&self, cluster: &LocalCluster, client: &Client) -> Result<u64, Fault> {
        let now = epochs(cluster, client).await?;
        let lapsed = self.epochs.iter().filter(|(node, epoch)| now.get(*node) != Some(*epoch));
        Ok(u64::try_from(lapsed.count()).expect("a cluster of one machine is small"))
    }
}

/// The epoch of each node that holds its lease.
async fn epochs(cluster: &LocalCluster, client: &Client) -> Result<BTreeMap<String, u64>, Fault> {
    let mut epochs = BTreeMap::new();
    for node in cluster.nodes() {
        let detail = client.node(&node.name).await?;
        if detail.lease {
            epochs.insert(node.name.clone(), detail.epoch);
        }
    }
    Ok(epochs)
}
