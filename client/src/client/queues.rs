//! Calls about queues, and about pausing and resuming jobs and queues.

use quorla_api::{
    JobId, LimitQueue, PauseJob, PauseQueue, Paused, QueueLimits, QueuePage, QueueReply, QueueRequest, QueueView,
    QueuesQuery, Reply, Request, RetainQueue, ShareQueue,
};

use super::{Client, call_for, foreign};
use crate::error::Error;

/// Options of a pause or a resume.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PauseTerms {
    /// The reason. It is shown in the explanation of why a job waits.
    pub reason: Option<String>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

impl Client {
    /// Pauses a job or an array: it does not start until it is resumed. A running attempt continues, but no further
    /// attempt or task starts. Its timeouts keep running.
    ///
    /// # Errors
    /// [`Error::Refused`] with `job_has_ended` or `not_found`, or `invalid_request` for a task, which is paused with its
    /// array.
    pub async fn pause_job(&self, job: JobId, terms: PauseTerms) -> Result<Paused, Error> {
        self.set_pause(job, true, terms).await
    }

    /// Resumes a job or an array. Succeeds if it is not paused.
    ///
    /// # Errors
    /// As [`Client::pause_job`].
    pub async fn resume_job(&self, job: JobId, terms: PauseTerms) -> Result<Paused, Error> {
        self.set_pause(job, false, terms).await
    }

    /// Pauses a queue: none of its jobs start until it is resumed. Submits are still accepted, and running jobs
    /// continue. The pause survives restarts and changes of the leader.
    ///
    /// # Errors
    /// [`Error::Refused`] with `invalid_request` for an invalid name; `overloaded` when too many queues are paused.
    pub async fn pause_queue(&self, queue: &str, terms: PauseTerms) -> Result<QueueView, Error> {
        self.set_queue_pause(queue, true, terms).await
    }

    /// Resumes a queue. Succeeds if it is not paused.
    ///
    /// # Errors
    /// As [`Client::pause_queue`].
    pub async fn resume_queue(&self, queue: &str, terms: PauseTerms) -> Result<QueueView, Error> {
        self.set_queue_pause(queue, false, terms).await
    }

    /// A page of queues by name, as fresh as this client's reads are.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn queues(&self, after: Option<String>) -> Result<QueuePage, Error> {
        call_for!(self, Request::Queues(QueuesQuery { after, read: self.read }), None, Reply::Queues)
    }

    /// One queue. It has only zeros if it has no jobs and is not paused.
    ///
    /// # Errors
    /// As [`Client::queues`].
    pub async fn queue(&self, name: &str) -> Result<QueueView, Error> {
        let request = QueueRequest::Info { queue: name.to_owned(), read: self.read };
        let request = Request::Queue(request);
        match self.ask(&request, None).await? {
            Reply::Queue(QueueReply::Info(queue)) => Ok(*queue),
            _ => Err(foreign(&request)),
        }
    }

    /// Replaces the rate and concurrency limits of a queue. Running jobs are not affected.
    ///
    /// # Errors
    /// [`Error::Refused`] with `invalid_request` for invalid limits.
    pub async fn limit_queue(
        &self,
        queue: &str,
        limits: QueueLimits,
        idempotency_key: Option<String>,
    ) -> Result<QueueView, Error> {
        let request_id = self.draw_request_id();
        let queue = queue.to_owned();
        let asked = LimitQueue { request_id, queue, limits, idempotency_key };
        let request = Request::Queue(QueueRequest::Limit(asked));
        match self.ask(&request, None).await? {
            Reply::Queue(QueueReply::Info(queue)) => Ok(*queue),
            _ => Err(foreign(&request)),
        }
    }

    /// Shares a queue fairly between the values of a label, such as `customer`. `None` turns that off.
    ///
    /// # Errors
    /// [`Error::Refused`] with `invalid_request` for an invalid label name.
    pub async fn share_queue(
        &self,
        queue: &str,
        fair_by: Option<&str>,
        idempotency_key: Option<String>,
    ) -> Result<QueueView, Error> {
        let fair_by = fair_by.map(str::to_owned);
        let asked =
            ShareQueue { request_id: self.draw_request_id(), queue: queue.to_owned(), fair_by, idempotency_key };
        let request = Request::Queue(QueueRequest::Share(asked));
        match self.ask(&request, None).await? {
            Reply::Queue(QueueReply::Info(queue)) => Ok(*queue),
            _ => Err(foreign(&request)),
        }
    }

    /// Keeps the ended jobs of a queue for this many milliseconds, or with `None` as long as the cluster keeps others.
    ///
    /// # Errors
    /// [`Error::Refused`] with `invalid_request` for less than a minute, or more than 400 days.
    pub async fn retain_queue(
        &self,
        queue: &str,
        retention_ms: Option<u64>,
        idempotency_key: Option<String>,
    ) -> Result<QueueView, Error> {
        let request_id = self.draw_request_id();
        let queue = queue.to_owned();
        let request =
            Request::Queue(QueueRequest::Retain(RetainQueue { request_id, queue, retention_ms, idempotency_key }));
        match self.ask(&request, None).await? {
            Reply::Queue(QueueReply::Info(queue)) => Ok(*queue),
            _ => Err(foreign(&request)),
        }
    }

    async fn set_pause(&self, job: JobId, paused: bool, terms: PauseTerms) -> Result<Paused, Error> {
        let PauseTerms { reason, idempotency_key } = terms;
        let asked = PauseJob { request_id: self.draw_request_id(), job, paused, reason, idempotency_key };
        call_for!(self, Request::PauseJob(asked), Some(job), Reply::Paused)
    }

    async fn set_queue_pause(&self, queue: &str, paused: bool, terms: PauseTerms) -> Result<QueueView, Error> {
        let PauseTerms { reason, idempotency_key } = terms;
        let request_id = self.draw_request_id();
        let queue = queue.to_owned();
        let asked = PauseQueue { request_id, queue, paused, reason, idempotency_key };
        let view: Result<Box<QueueView>, Error> = call_for!(self, Request::PauseQueue(asked), None, Reply::QueuePaused);
        view.map(|view| *view)
    }
}
