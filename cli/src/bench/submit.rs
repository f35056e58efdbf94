//! The submit workload: submits single jobs, each acknowledged once it is durable.

use quorla_client::limits::LIVE_JOBS_MAX;
use quorla_client::{Client, JobRequest};

use super::load::{Came, Pacing, Shape};
use super::measured::Measured;
use crate::fault::Fault;
use crate::local::Cluster;

const TOMORROW_MS: u64 = 24 * 60 * 60 * 1000;

pub(super) async fn measure(cluster: &Cluster, pacing: &Pacing) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let job = tomorrow(&client);
    // The jobs never end, and a full cluster would make the client wait.
    let jobs_max = u64::try_from(LIVE_JOBS_MAX).expect("a length fits 64 bits");
    let room = jobs_max.saturating_sub(client.status().await?.jobs_live);
    let seen = pacing.run_at_most(room, move || submit(client.clone(), job.clone())).await?;
    let is_full = seen.calls_left == 0;
    let why = format!("at most {jobs_max} jobs may wait");
    if is_full && seen.whole.count() == 0 {
        let fault = Fault::other("measure submits", format!("the cluster is full: {why}"));
        return Err(fault.hint("Leave out --data-dir, or name an empty directory."));
    }
    let mut measured = seen.measured("submit", "submits");
    measured.figures.field("ended_early", is_full);
    if is_full {
        measured.figures.words("ended early", &format!("after {:.1} s: {why}", seen.elapsed.as_secs_f64()));
    }
    let (per_s, p50_ms) = goals(pacing.shape());
    measured.per_s_goal = per_s;
    measured.figures.spread("", "a submit", &seen.whole, p50_ms.map(|ms| ("p50", ms)));
    Ok(measured)
}

/// A job that is delayed until tomorrow, so that only submitting is measured.
pub(super) fn tomorrow(client: &Client) -> JobRequest {
    let mut job = JobRequest::new(["true"]).name("bench").queue("bench");
    job.not_before_ms = Some(client.server_ms().saturating_add(TOMORROW_MS));
    job
}

pub(super) async fn submit(client: Client, job: JobRequest) -> Came {
    client.submit(job).await?;
    Ok(None)
}

/// Goals: submits per second, and p50 in milliseconds. The fastest compared system reaches these on two processors and
/// a disk with 5,922 fdatasync/s.
const fn goals(shape: Shape) -> (Option<f64>, Option<f64>) {
    match shape {
        Shape::Closed(1) => (None, Some(0.86)),
        Shape::Closed(64) => (Some(14_984.0), None),
        Shape::Closed(256) => (Some(28_851.0), None),
        _ => (None, None),
    }
}
