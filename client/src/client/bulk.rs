//! Calls that change all jobs that match a filter.

use quorla_api::{ChangeJobs, ChangedJobs, JobChange, ListQuery, Reply, Request};

use super::{Client, call_for};
use crate::error::Error;

impl Client {
    /// Cancels all jobs that match, the newest first. Steps end with their job.
    ///
    /// # Errors
    /// As [`Client::change_jobs`]. The jobs of earlier pages stay cancelled, and the same call continues with the others.
    pub async fn cancel_matching(&self, filter: ListQuery, reason: Option<String>) -> Result<ChangedJobs, Error> {
        self.change_all(JobChange::Cancel { reason }, filter).await
    }

    /// Retries all jobs that match and have no retry yet, the oldest first. Without states, these are the jobs that have failed
    /// or exceeded their deadline.
    ///
    /// # Errors
    /// As [`Client::cancel_matching`].
    pub async fn retry_matching(&self, filter: ListQuery) -> Result<ChangedJobs, Error> {
        self.change_all(JobChange::Retry, filter).await
    }

    /// Changes one page of the jobs that match, or only says which these are.
    ///
    /// # Errors
    /// [`Error::Refused`] if the filter is empty or invalid. Jobs that can't be changed are in the reply.
    pub async fn change_jobs(&self, asked: ChangeJobs) -> Result<ChangedJobs, Error> {
        call_for!(self, Request::ChangeJobs(Box::new(asked)), None, Reply::ChangedJobs)
    }

    async fn change_all(&self, change: JobChange, mut filter: ListQuery) -> Result<ChangedJobs, Error> {
        filter.order = change.order();
        let mut all = ChangedJobs::default();
        loop {
            let asked = ChangeJobs {
                request_id: self.draw_request_id(),
                change: change.clone(),
                filter: filter.clone(),
                dry_run: false,
                idempotency_key: None,
                rerun_failures: false,
            };
            let page = self.change_jobs(asked).await?;
            all.jobs.extend(page.jobs);
            all.refused.extend(page.refused);
            filter.cursor = page.next;
            if filter.cursor.is_none() {
                return Ok(all);
            }
        }
    }
}
