//! Trials: past calls run again on today's code and models, without effects.

use quorla_api::{
    Budget, JobId, Reply, Request, StartTrial, Submitted, TrialPlan, TrialQuery, TrialReply, TrialReport, TrialRequest,
};

use super::{Client, foreign};
use crate::error::Error;

impl Client {
    /// Submits the job of a trial. It ends when all its runs have.
    ///
    /// # Errors
    /// [`Error::Refused`] with `invalid_request` if a function does not allow trials, and `denied` if the caller may not
    /// read an input.
    pub async fn start_trial(
        &self,
        plan: TrialPlan,
        budget: Option<Budget>,
        idempotency_key: Option<String>,
    ) -> Result<Submitted, Error> {
        let job_id = self.draw_job_id();
        let request =
            Request::Trial(TrialRequest::Start(Box::new(StartTrial { job_id, plan, budget, idempotency_key })));
        match self.ask(&request, Some(job_id)).await? {
            Reply::Submitted(submitted) => Ok(submitted),
            _ => Err(foreign(&request)),
        }
    }

    /// The outcome of a trial so far, or `None` if the job is no trial. With `pair`: only of that past job, with its values.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such job.
    pub async fn trial_report(&self, job: JobId, pair: Option<JobId>) -> Result<Option<TrialReport>, Error> {
        let request = Request::Trial(TrialRequest::Report(TrialQuery { job, pair, read: self.read }));
        match self.ask(&request, None).await? {
            Reply::Trial(TrialReply::Report(report)) => Ok(report),
            _ => Err(foreign(&request)),
        }
    }

    /// For the job of a trial: continues it. Returns whether it is done.
    ///
    /// # Errors
    /// [`Error::Refused`] with `denied` for any other caller.
    #[doc(hidden)]
    pub async fn advance_trial(&self) -> Result<bool, Error> {
        let request = Request::Trial(TrialRequest::Advance);
        match self.ask(&request, None).await? {
            Reply::Trial(TrialReply::Advanced { is_done }) => Ok(is_done),
            _ => Err(foreign(&request)),
        }
    }
}
