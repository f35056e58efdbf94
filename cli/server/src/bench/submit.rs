//! The submit workload: submits single jobs, each acknowledged once it is durable.

use quorla_client::limits::LIVE_JOBS_MAX;
use quorla_client::{Client, JobRequest};
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;

use super::load::{LoadCallResult, Pacing};
use super::measured::Measured;
use super::seen::LoadResults;
use crate::local::LocalCluster;

const TOMORROW_MS: u64 = 24 * 60 * 60 * 1000;

pub(super) async fn measure(cluster: &LocalCluster, pacing: &Pacing, output: &Output) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let job = tomorrow(&client);
    let submits_max = jobs_left(&client).await?;
    let seen = pacing.run_at_most(submits_max, output, move || submit(client.clone(), job.clone())).await?;
    let mut measured = report("submit", &seen, seen.whole.count() > 0)?;
    measured.figures.spread("", "a submit", &seen.whole, None);
    Ok(measured)
}

/// How many more jobs the cluster accepts. The jobs of this load never end, and a full cluster would make the client wait.
pub(super) async fn jobs_left(client: &Client) -> Result<u64, Fault> {
    let jobs_max = u64::try_from(LIVE_JOBS_MAX).expect("a length fits 64 bits");
    Ok(jobs_max.saturating_sub(client.status().await?.jobs_live))
}

/// Reports the load, and whether it filled the cluster. Fails if that happened before the workload had a result.
pub(super) fn report(workload: &'static str, seen: &LoadResults, has_result: bool) -> Result<Measured, Fault> {
    let is_full = seen.calls_left == 0;
    let why = format!("at most {LIVE_JOBS_MAX} jobs may wait");
    if is_full && !has_result {
        let fault = Fault::other(format!("measure {workload}"), format!("the cluster is full: {why}"));
        return Err(fault.hint("Start with an empty --data-dir, or use a lower --rate."));
    }
    let mut measured = seen.measured(workload, "submits");
    measured.figures.field("ended_early", is_full);
    if is_full {
        measured.figures.words("ended early", &format!("after {:.1} s: {why}", seen.elapsed.as_secs_f64()));
    }
    Ok(measured)
}

/// A job that is delayed until tomorrow, so that only submitting is measured.
pub fn tomorrow(client: &Client) -> JobRequest {
    let mut job = JobRequest::new(["true"]).name("bench").queue("bench");
    job.not_before_ms = Some(client.server_ms().saturating_add(TOMORROW_MS));
    job
}

pub(super) async fn submit(client: Client, job: JobRequest) -> LoadCallResult {
    client.submit(job).await?;
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::bench::load::Shape;

    fn seen_with(calls_left: u64) -> LoadResults {
        let mut seen = LoadResults::of(Shape::Open(1));
        seen.elapsed = Duration::from_secs(2);
        seen.calls_left = calls_left;
        seen
    }

    #[test]
    fn the_report_says_whether_the_cluster_became_full() {
        for (calls_left, ended_early) in [(0, true), (1, false)] {
            let document = report("submit", &seen_with(calls_left), true).unwrap().figures.document("submit");
            assert_eq!(document.json["ended_early"], ended_early);
            assert_eq!(document.table.render(false, false).contains("after 2.0 s"), ended_early);
        }
    }

    #[test]
    fn a_cluster_that_is_full_before_the_first_result_is_an_error() {
        let fault = report("submit", &seen_with(0), false).err().unwrap();
        assert!(fault.message.contains("the cluster is full"), "{}", fault.message);
    }
}
