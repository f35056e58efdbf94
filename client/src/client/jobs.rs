//! Calls about jobs that exist: wait, inspect, list, cancel, retry.

use quorla_api::limits::WAIT_MS_MAX;
use quorla_api::{
    Cancel, Cancelled, ErrorCode, JobExplanation, JobHistory, JobId, JobLogs, JobPage, JobQuery, JobView, ListQuery,
    LogsQuery, PrefixMatch, PrefixQuery, Reply, Request, Retry, Submitted, Wait,
};

use super::{Client, call_for, patience::Patience};
use crate::error::Error;
use crate::find::{Jobs, Sought, find_archived};

impl Client {
    /// Waits until a job has ended, or for this many milliseconds.
    ///
    /// # Errors
    /// [`Error::WaitTimedOut`] when the time is up; [`Error::Refused`] when there is no such job.
    pub async fn wait(&self, job: JobId, timeout_ms: Option<u64>) -> Result<JobView, Error> {
        let patience = Patience::new(timeout_ms);
        let timed_out = |timeout_ms| Error::WaitTimedOut { job, timeout_ms };
        loop {
            let wait = Wait { job, timeout_ms: patience.round_ms(), read: self.read };
            let view = patience.ask(self.wait_once(wait)).await.map_err(timed_out)??;
            if view.state.is_ended() {
                return Ok(*view);
            }
            if let Some(timeout_ms) = patience.passed() {
                return Err(timed_out(timeout_ms));
            }
        }
    }

    /// The same for a job that was just submitted. The index in the submit's reply is usually enough to find the job
    /// without asking a quorum. If it is not found, or has not ended after the first wait (the node may be cut off), a
    /// quorum is asked.
    pub(super) async fn wait_for_new(&self, job: JobId) -> Result<JobView, Error> {
        let wait = Wait { job, timeout_ms: WAIT_MS_MAX, read: self.read_on() };
        match self.wait_once(wait).await {
            Ok(view) if view.state.is_ended() => Ok(*view),
            Ok(_) => self.wait(job, None).await,
            Err(Error::Refused(body)) if body.code == ErrorCode::NotFound => self.wait(job, None).await,
            Err(error) => Err(error),
        }
    }

    async fn wait_once(&self, wait: Wait) -> Result<Box<JobView>, Error> {
        let job = wait.job;
        call_for!(self, Request::Wait(wait), Some(job), Reply::Waited)
    }

    /// A job in full.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is none.
    pub async fn info(&self, job: JobId) -> Result<JobView, Error> {
        let request = Request::Info(JobQuery { job, read: self.read });
        let view: Result<Box<JobView>, Error> = call_for!(self, request, Some(job), Reply::Job);
        view.map(|view| *view)
    }

    /// Why a job does not run yet, with every node's reason; where it runs; or how it ended.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such job.
    pub async fn explain(&self, job: JobId) -> Result<JobExplanation, Error> {
        let request = Request::Explain(JobQuery { job, read: self.read });
        let told: Result<Box<JobExplanation>, Error> = call_for!(self, request, Some(job), Reply::Explained);
        told.map(|explanation| *explanation)
    }

    /// A page of jobs, in the order asked for, as fresh as this client's reads are.
    ///
    /// # Errors
    /// [`Error::Refused`] when the query is not valid.
    pub async fn list(&self, query: ListQuery) -> Result<JobPage, Error> {
        call_for!(self, Request::List(ListQuery { read: self.read, ..query }), None, Reply::Jobs)
    }

    /// The job with this id, the only job whose id has this prefix, or the newest job with this name. `/INDEX` after an
    /// array names one of its tasks. Before you change the job, use [`Client::resolve_to_change`].
    ///
    /// # Errors
    /// [`Error::PrefixAmbiguous`] with candidates, or [`Error::Refused`] with `not_found`, or with `prefix_ambiguous` if the
    /// text is a short prefix of one job's id and the name of another.
    pub async fn resolve(&self, text: &str) -> Result<JobId, Error> {
        if self.reads_archive {
            return find_archived(text, |request| async move { call_for!(self, request, None, Reply::Jobs) }).await;
        }
        Sought { text, to_change: false, read: self.read }.find(self).await
    }

    /// As [`Client::resolve`], for a job that is to be changed.
    ///
    /// # Errors
    /// As [`Client::resolve`]; also [`Error::Refused`] with `prefix_ambiguous` if the text is the name of another job that
    /// has not ended.
    pub async fn resolve_to_change(&self, text: &str) -> Result<JobId, Error> {
        Sought { text, to_change: true, read: self.read }.find(self).await
    }

    /// Stops a job. The state tells whether an attempt still has to end.
    ///
    /// # Errors
    /// [`Error::Refused`] with `job_has_ended` or `not_found`.
    pub async fn cancel(&self, job: JobId) -> Result<Cancelled, Error> {
        self.cancel_with(job, None, None).await
    }

    /// As [`Client::cancel`], with a reason for the job's history and an idempotency key.
    ///
    /// # Errors
    /// As [`Client::cancel`].
    pub async fn cancel_with(
        &self,
        job: JobId,
        reason: Option<String>,
        idempotency_key: Option<String>,
    ) -> Result<Cancelled, Error> {
        let cancel = Cancel { request_id: self.draw_request_id(), job, reason, idempotency_key };
        call_for!(self, Request::Cancel(cancel), Some(job), Reply::Cancelled)
    }

    /// Submits an ended job again, as a new job that refers to it.
    ///
    /// # Errors
    /// [`Error::Refused`] with `job_has_not_ended` or `not_found`; with `invalid_request` if it has not succeeded, and was
    /// retried already.
    pub async fn retry(&self, of: JobId, idempotency_key: Option<String>) -> Result<Submitted, Error> {
        let job_id = if of.is_array() { self.draw_array_id() } else { self.draw_job_id() };
        let retry = Retry { job_id, of, idempotency_key };
        call_for!(self, Request::Retry(retry), Some(job_id), Reply::Submitted)
    }

    /// A job's attempts and events.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such job.
    pub async fn history(&self, job: JobId) -> Result<JobHistory, Error> {
        let request = Request::History(JobQuery { job, read: self.read });
        let history: Result<Box<JobHistory>, Error> = call_for!(self, request, Some(job), Reply::History);
        history.map(|history| *history)
    }

    /// The recorded tail of each output stream of one attempt, by default the latest.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such job or attempt.
    pub async fn logs(&self, job: JobId, attempt: Option<u32>) -> Result<JobLogs, Error> {
        let query = LogsQuery { job, attempt, read: self.read };
        call_for!(self, Request::Logs(query), Some(job), Reply::Logs)
    }
}

impl Jobs for Client {
    type Error = Error;

    async fn with_prefix(&self, query: PrefixQuery) -> Result<PrefixMatch, Error> {
        call_for!(self, Request::ResolvePrefix(query), None, Reply::Prefix)
    }

    async fn page(&self, query: ListQuery) -> Result<JobPage, Error> {
        self.list(query).await
    }

    async fn has_service(&self, name: &str) -> bool {
        self.endpoints(name).await.is_ok()
    }

    fn ambiguous(prefix: &str, found: PrefixMatch) -> Error {
        Error::PrefixAmbiguous { prefix: prefix.to_owned(), candidates: found.jobs, more: found.more }
    }
}
