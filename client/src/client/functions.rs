//! Calls about functions: calling them, listing workers, and the requests that the worker library makes.

use quorla_api::{
    ErrorBody, ErrorCode, Function, JobRequest, JobState, JobView, OpenWorker, Reply, ReportWork, Request, RequestId,
    TakeWork, WorkPage, WorkerRequest, WorkerView, WriteOutput,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Client, call_for, foreign};
use crate::error::Error;

impl Client {
    /// Calls a function of a worker and waits for its result, however long that takes. The call is a job like any
    /// other: a program that needs more settings (a queue, retries, an idempotency key) submits [`JobRequest::call`]
    /// itself, and finds the result with [`Client::result_of`].
    ///
    /// ```no_run
    /// # async fn example(client: quorla_client::Client) -> Result<(), quorla_client::Error> {
    /// let sum: i64 = client.call("add", &[1, 2, 3]).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Error::CallFailed`] when its job ends without a result, [`Error::ForeignResult`] when the result is not an
    /// `O`; as [`Client::submit`] and [`Client::wait`].
    pub async fn call<O: DeserializeOwned>(
        &self,
        function: impl Into<Function>,
        input: &(impl Serialize + ?Sized),
    ) -> Result<O, Error> {
        let (name, job) = calling(function, input)?;
        let mut job = self.run(job).await?;
        while let Some(next) = job.continued_as {
            job = self.wait(next, None).await?;
        }
        job.result = self.result_of(&job).await?;
        result(name, job)
    }

    /// Every worker.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn workers(&self) -> Result<Vec<WorkerView>, Error> {
        call_for!(self, Request::Workers(self.read), None, Reply::Workers)
    }

    pub(crate) async fn open_worker(&self, opening: OpenWorker) -> Result<WorkPage, Error> {
        call_for!(self, Request::OpenWorker(Box::new(opening)), None, Reply::Work)
    }

    pub(crate) async fn take_work(&self, question: TakeWork) -> Result<WorkPage, Error> {
        call_for!(self, Request::TakeWork(question), None, Reply::Work)
    }

    pub(crate) async fn report_work(&self, report: ReportWork) -> Result<(), Error> {
        let request = Request::ReportWork(report);
        match self.ask(&request, None).await? {
            Reply::WorkReported => Ok(()),
            _ => Err(foreign(&request)),
        }
    }

    pub(crate) async fn write_output(&self, written: WriteOutput) -> Result<(), Error> {
        let request = Request::Worker(WorkerRequest::Write(written));
        match self.ask(&request, None).await? {
            Reply::OutputReported => Ok(()),
            _ => Err(foreign(&request)),
        }
    }

    pub(crate) async fn close_worker(&self, worker: RequestId) -> Result<(), Error> {
        let request = Request::CloseWorker(worker);
        match self.ask(&request, None).await? {
            Reply::WorkerClosed => Ok(()),
            _ => Err(foreign(&request)),
        }
    }
}

/// The name of a function, and the job that calls it with this input.
pub(crate) fn calling(
    function: impl Into<Function>,
    input: &(impl Serialize + ?Sized),
) -> Result<(String, JobRequest), Error> {
    let function = function.into();
    let name = function.name.clone();
    let job = JobRequest::call(&name, input).map_err(|error| {
        ErrorBody::new(ErrorCode::InvalidRequest, format!("call {name}: its input has no form in JSON: {error}"))
    })?;
    Ok((name, JobRequest { function: Some(function), ..job }))
}

/// Decodes the result of a function's job, or returns its failure.
fn result<O: DeserializeOwned>(function: String, job: JobView) -> Result<O, Error> {
    if job.state != JobState::Succeeded {
        return Err(Error::call_failed(function, job));
    }
    let JobView { id, result, .. } = job;
    let bytes = result.as_ref().map_or(&b"null"[..], |result| result.as_bytes());
    serde_json::from_slice(bytes).map_err(|source| Error::ForeignResult { function, job: id, source })
}
