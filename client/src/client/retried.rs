//! Which job a retry continues (R152).

use quorla_api::{JobId, JobState, ReplaySteps};

use super::Client;
use crate::Error;

/// A page that begins here has no steps, and marks none as requested.
const AFTER_ALL_STEPS: u32 = u32::MAX / 2;

impl Client {
    /// The job whose work this attempt continues: its own, or the first one that it retries. Keys of events begin with it.
    ///
    /// # Errors
    /// As [`Client::info`], except for refusals: the search ends at a job that can't be read.
    #[doc(hidden)]
    pub async fn first_job(&self, job: JobId, fence: u64) -> Result<JobId, Error> {
        let Some(own) = unless_refused(self.info(job).await)? else { return Ok(job) };
        let mut first = job;
        let mut former = own.retry_of;
        if own.steps > 0 {
            // The steps know their first job, also if retries in between are gone.
            let asked = ReplaySteps { requester: job, fence, from: AFTER_ALL_STEPS, with_views: false };
            let page = unless_refused(self.replay_steps(asked).await)?;
            if let Some(list) = page.and_then(|page| page.first_job).filter(|list| *list != job) {
                first = list;
                former = unless_refused(self.info(list).await)?.and_then(|view| view.retry_of);
            }
        }
        // A job may have published without any step.
        while let Some(id) = former {
            let view = unless_refused(self.info(id).await)?;
            if view.as_ref().is_some_and(|view| view.state == JobState::Succeeded) {
                break;
            }
            first = id;
            former = view.and_then(|view| view.retry_of);
        }
        Ok(first)
    }
}

fn unless_refused<T>(answer: Result<T, Error>) -> Result<Option<T>, Error> {
    match answer {
        Err(Error::Refused(_)) => Ok(None),
        answer => answer.map(Some),
    }
}
