//! `job cancel` and `job retry` with filters: the cluster changes the jobs, a page at a time.

use std::time::Duration;

use quorla_client::{ChangeJobs, ChangedJob, ChangedJobs, Error, ErrorBody, JobChange, JobId, ListQuery};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::each::told;
use super::filters::Selection;
use crate::fault::Fault;
use crate::output::Output;
use crate::session::Connected;

/// The pause between two lines of progress.
const PROGRESS_EVERY: Duration = Duration::from_secs(2);

/// What is to be done to the jobs that match.
pub(super) struct Bulk {
    pub(super) change: JobChange,
    pub(super) dry_run: bool,
    pub(super) idempotency_key: Option<String>,
    /// Whether the jobs are printed. A command that waits for them prints their ends instead.
    pub(super) prints: bool,
    pub(super) rerun_failures: bool,
}

impl Bulk {
    /// Changes the jobs, prints them, and returns the retries. After an error, it still prints those that were changed.
    pub(super) async fn run(
        self,
        selection: &Selection,
        connected: &Connected,
        output: &Output,
    ) -> Result<Vec<JobId>, Fault> {
        let Self { change, dry_run, idempotency_key, prints, rerun_failures } = self;
        let client = &connected.client;
        let (attempt, done) =
            if change == JobChange::Retry { ("retry jobs", "retried") } else { ("cancel jobs", "cancelled") };
        selection.check(attempt)?;
        if selection.is_empty() {
            return Err(Fault::usage(format!("{attempt}: the filter would match every job"))
                .hint("To mean all jobs, name their states with --state."));
        }
        let planned = dry_run.then(|| format!("would be {done}"));
        let sentence = |jobs: usize| match (jobs, &planned) {
            (1, Some(planned)) => format!("1 job {planned}"),
            (_, Some(planned)) => format!("{jobs} jobs {planned}"),
            (1, None) => format!("1 job was {done}"),
            (_, None) => format!("{jobs} jobs were {done}"),
        };
        let filter = ListQuery { order: change.order(), ..selection.query(client.server_ms()) };
        let mut asked = ChangeJobs {
            request_id: client.draw_request_id(),
            change,
            filter,
            dry_run,
            idempotency_key,
            rerun_failures,
        };
        let mut all = ChangedJobs::default();
        let mut said = Instant::now();
        let ended = loop {
            let page = match client.change_jobs(asked.clone()).await {
                Ok(page) => page,
                Err(error) => break Err(error),
            };
            all.jobs.extend(page.jobs);
            all.refused.extend(page.refused);
            let Some(next) = page.next else { break Ok(()) };
            asked.filter.cursor = Some(next);
            asked.request_id = client.draw_request_id();
            if output.draws_progress() && said.elapsed() >= PROGRESS_EVERY {
                output.say(format!("quorla: {} so far", sentence(all.jobs.len())));
                said = Instant::now();
            }
        };
        if ended.is_ok() || !all.jobs.is_empty() {
            if prints || ended.is_err() || !all.refused.is_empty() {
                output.document(&told(all.jobs.iter().map(|job| row(job, planned.as_deref())).collect(), false))?;
            }
            output.say(format!("quorla: {} (profile {})", sentence(all.jobs.len()), connected.profile));
        }
        ended?;
        let tried = all.jobs.len() + all.refused.len();
        let failed = all
            .refused
            .into_iter()
            .map(|job| (Some(job.job_id.to_string()), Fault::from(Error::from(ErrorBody::new(job.code, job.message)))));
        match Fault::of_many(attempt, tried, failed.collect()) {
            Some(fault) => Err(fault),
            None => Ok(all.jobs.iter().filter_map(|job| job.retried_by).collect()),
        }
    }
}

/// The same row as for a job that is named by its id. `planned` is what a dry run says of it.
fn row(job: &ChangedJob, planned: Option<&str>) -> (JobId, String, Value) {
    let ChangedJob { job_id, state, retried_by } = *job;
    match (planned, retried_by) {
        (Some(planned), _) => {
            (job_id, format!("is {state}, {planned}"), json!({"job_id": job_id, "state": state, "dry_run": true}))
        }
        (None, Some(new)) => (new, format!("retry of {job_id}"), json!({"job_id": new, "retry_of": job_id})),
        (None, None) => (job_id, state.to_string(), json!({"job_id": job_id, "state": state})),
    }
}
