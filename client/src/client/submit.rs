//! Submitting: one job, many jobs in a pipeline, and a job that is waited for.

use std::collections::HashMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::StreamExt as _;
use quorla_api::codec::encode_body;
use quorla_api::limits::{RUN_BYTES_MAX, SUBMIT_MANY_BYTES_TARGET, SUBMIT_MANY_IN_FLIGHT_MAX, SUBMIT_MANY_JOBS_MAX};
use quorla_api::{
    ErrorBody, ErrorCode, GraphJob, JobId, JobRequest, JobView, Reply, Request, Submit, SubmitGraph, Submitted,
};

use super::{Client, call_for, foreign, words};
use crate::clock::Stopwatch;
use crate::error::Error;
use crate::retry::{GiveUp, RetryRules, Step, Tries, TryOutcome};

type SubmitResult = Result<Submitted, Error>;

/// A job of a batch that has no outcome yet.
struct PendingSubmit {
    position: usize,
    submit: Submit,
    tries: Tries,
}

/// State that the batches of one call share: the time since the last progress, and the refusal that stops the call.
struct BatchProgress {
    since: Stopwatch,
    /// When a job was last accepted, or finally refused.
    answered_ms: AtomicU64,
    disk_is_low: OnceLock<ErrorBody>,
}

impl Client {
    /// Submits a job. When this returns `Ok`, the job is on fsynced disk on a majority. An input of more than
    /// `limits::STDIN_BYTES_MAX` is uploaded as a file set first.
    ///
    /// # Errors
    /// [`Error::Refused`], [`Error::NotNow`], [`Error::OutcomeUnknown`] or [`Error::Unavailable`].
    pub async fn submit(&self, job: JobRequest) -> SubmitResult {
        self.submit_as(self.draw_job_id(), job).await
    }

    /// Submits a job with an id that was generated before. Repeating it with the same id and job is safe.
    ///
    /// # Errors
    /// As [`Client::submit`].
    pub async fn submit_as(&self, job_id: JobId, mut job: JobRequest) -> SubmitResult {
        self.attach_input(&mut job).await?;
        job.check()?;
        let request = Request::Submit(Box::new(Submit { job_id, job }));
        call_for!(self, request, Some(job_id), Reply::Submitted)
    }

    /// Submits many jobs, with several batches in flight. Returns one outcome for each job, in the same order. Their
    /// ids ascend in that order.
    ///
    /// Jobs with the same key are accepted in this order, also if the leader changes: their batches are sent one after another.
    ///
    /// The retry time applies to all of them together, and counts from the last reply: the client gives up on a silent
    /// cluster once, not once for each batch. After a `disk_is_low`, the rest is not sent.
    pub async fn submit_many(&self, jobs: impl IntoIterator<Item = JobRequest>) -> Vec<SubmitResult> {
        let jobs: Vec<JobRequest> = jobs.into_iter().collect();
        let ids = self.draw_job_ids(jobs.len());
        self.submit_many_as(ids.into_iter().zip(jobs).map(|(job_id, job)| Submit { job_id, job })).await
    }

    /// As [`Client::submit_many`], with ids that were generated before.
    pub async fn submit_many_as(&self, submits: impl IntoIterator<Item = Submit>) -> Vec<SubmitResult> {
        // The caller's iterator may be slow, so `give_up_after_ms` counts from its last item.
        let batches = batches(submits);
        let together = BatchProgress::begin();
        let in_flight_max = if share_a_key(&batches) { 1 } else { SUBMIT_MANY_IN_FLIGHT_MAX };
        let sent = batches.into_iter().map(|batch| self.submit_batch(batch, &together));
        let outcomes = futures::stream::iter(sent).buffered(in_flight_max);
        outcomes.collect::<Vec<_>>().await.into_iter().flatten().collect()
    }

    /// Submits jobs of which later ones wait for earlier ones: all of them, or none. Returns their ids, in the same order.
    ///
    /// # Errors
    /// As [`Client::submit`].
    pub async fn submit_graph(
        &self,
        mut jobs: Vec<GraphJob>,
        idempotency_key: Option<String>,
    ) -> Result<Vec<JobId>, Error> {
        for graph_job in &mut jobs {
            self.attach_input(&mut graph_job.job).await?;
        }
        let request = Request::SubmitGraph(SubmitGraph { request_id: self.draw_request_id(), jobs, idempotency_key });
        call_for!(self, request, None, Reply::GraphSubmitted).map(|submitted| submitted.job_ids)
    }

    /// Submits a job and waits for its end, however long that takes. One that ends soon takes one request.
    ///
    /// # Errors
    /// As [`Client::submit`] and [`Client::wait`].
    pub async fn run(&self, mut job: JobRequest) -> Result<JobView, Error> {
        self.attach_input(&mut job).await?;
        if bytes(&job) > RUN_BYTES_MAX {
            let submitted = self.submit(job).await?;
            return self.wait_for_new(submitted.job_id).await;
        }
        job.check()?;
        let job_id = self.draw_job_id();
        let request = Request::Run(Box::new(Submit { job_id, job }));
        let accepted = match self.ask(&request, Some(job_id)).await? {
            Reply::Waited(view) if view.state.is_ended() => return Ok(*view),
            Reply::Waited(view) => view.id,
            Reply::Submitted(submitted) => submitted.job_id,
            _ => return Err(foreign(&request)),
        };
        self.wait_for_new(accepted).await
    }

    async fn submit_batch(&self, batch: Vec<Submit>, together: &BatchProgress) -> Vec<SubmitResult> {
        let rules = together.rules(self.rules());
        let mut outcomes: Vec<Option<SubmitResult>> = Vec::with_capacity(batch.len());
        let mut open = Vec::with_capacity(batch.len());
        for (position, mut submit) in batch.into_iter().enumerate() {
            let checked = self.attach_input(&mut submit.job).await.and_then(|()| Ok(submit.job.check()?));
            if checked.is_ok() {
                open.push(PendingSubmit { position, submit, tries: Tries::new(rules, true) });
            }
            outcomes.push(checked.err().map(Err));
        }
        match self.unsent(together, rules) {
            Some(error) => fill(open, &mut outcomes, &error),
            None => self.submit_open(open, rules, &mut outcomes).await,
        }
        together.heard(outcomes.iter().flatten());
        outcomes.into_iter().map(|outcome| outcome.expect("every job of a batch gets its outcome")).collect()
    }

    /// The error for a batch that is no longer sent, if the call has given up.
    fn unsent(&self, together: &BatchProgress, rules: RetryRules) -> Option<Error> {
        if let Some(body) = together.disk_is_low.get() {
            return Some(Error::NotNow(Box::new(body.clone())));
        }
        // A batch that gave up may leave up to one pause of the retry time. That is too little for another try.
        let whole = self.rules();
        let is_over = rules.give_up_after_ms < whole.pause_ms_max.min(whole.give_up_after_ms / 2);
        let reason = || "it was not sent: those submitted before it got no answer in time".to_owned();
        is_over.then(|| self.unavailable("submit a job", reason()))
    }

    /// Resends the jobs that have no outcome yet, with the same ids, until each has one.
    async fn submit_open(
        &self,
        mut open: Vec<PendingSubmit>,
        rules: RetryRules,
        outcomes: &mut [Option<SubmitResult>],
    ) {
        let since = Stopwatch::start();
        while !open.is_empty() {
            let request = Request::SubmitMany(open.iter().map(|open| open.submit.clone()).collect());
            let give_up_after_ms = rules.give_up_after_ms.saturating_sub(since.elapsed_ms());
            let mut carrier = Tries::new(RetryRules { give_up_after_ms, ..rules }, true);
            let replied = self.ask_with(&request, None, &mut carrier).await;
            // R9: an earlier copy of the batch may have been accepted, whatever the reply to a later copy says.
            open.iter_mut().for_each(|open| open.tries.carried_by(&carrier));
            let replies = match replied {
                Ok(Reply::SubmittedMany(replies)) if replies.len() == open.len() => replies,
                Ok(_) => return fill(open, outcomes, &foreign(&request)),
                Err(error) => return fill(open, outcomes, &error),
            };
            let mut pause_ms = 0;
            let mut rest = Vec::new();
            for (mut one, reply) in open.into_iter().zip(replies) {
                match settle(&mut one.tries, reply, one.submit.job_id, since.elapsed_ms()) {
                    SubmitVerdict::Final(outcome) => outcomes[one.position] = Some(outcome),
                    SubmitVerdict::Again { after_ms } => {
                        pause_ms = pause_ms.max(after_ms);
                        rest.push(one);
                    }
                }
            }
            open = rest;
            if !open.is_empty() {
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            }
        }
    }
}

impl BatchProgress {
    fn begin() -> Self {
        Self { since: Stopwatch::start(), answered_ms: AtomicU64::new(0), disk_is_low: OnceLock::new() }
    }

    /// The retry rules with the remaining retry time.
    fn rules(&self, rules: RetryRules) -> RetryRules {
        let silent_ms = self.since.elapsed_ms().saturating_sub(self.answered_ms.load(Ordering::Relaxed));
        RetryRules { give_up_after_ms: rules.give_up_after_ms.saturating_sub(silent_ms), ..rules }
    }

    /// Records the outcomes of a batch.
    fn heard<'o>(&self, outcomes: impl Iterator<Item = &'o SubmitResult>) {
        for outcome in outcomes {
            match outcome {
                Ok(_) | Err(Error::Refused(_)) => {
                    self.answered_ms.fetch_max(self.since.elapsed_ms(), Ordering::Relaxed);
                }
                Err(Error::NotNow(body)) if body.code == ErrorCode::DiskIsLow => {
                    self.disk_is_low.get_or_init(|| (**body).clone());
                }
                Err(_) => {}
            }
        }
    }
}

enum SubmitVerdict {
    Final(SubmitResult),
    Again { after_ms: u64 },
}

fn settle(tries: &mut Tries, reply: Result<Submitted, ErrorBody>, job: JobId, elapsed_ms: u64) -> SubmitVerdict {
    let body = match reply {
        Ok(submitted) => return SubmitVerdict::Final(Ok(submitted)),
        Err(body) => body,
    };
    let outcome: TryOutcome<String> = body.outcome();
    match tries.next(outcome, elapsed_ms, rand::random()) {
        Step::Retry { after_ms, .. } => SubmitVerdict::Again { after_ms },
        Step::GiveUp(GiveUp::Unknown) => {
            let attempted = "submit a job";
            let reason = words(attempted, Ok(body));
            SubmitVerdict::Final(Err(Error::OutcomeUnknown { attempted, reason, job: Some(job) }))
        }
        Step::GiveUp(GiveUp::NotNow) => SubmitVerdict::Final(Err(Error::NotNow(Box::new(body)))),
        Step::GiveUp(_) | Step::Finish => SubmitVerdict::Final(Err(body.into())),
    }
}

/// Gives the error of a whole batch to each of its jobs. Jobs that an earlier copy may have submitted get an unknown
/// outcome.
fn fill(open: Vec<PendingSubmit>, outcomes: &mut [Option<SubmitResult>], error: &Error) {
    for one in open {
        let job = one.submit.job_id;
        let error = match one.tries.was_unknown() {
            true => Error::OutcomeUnknown { attempted: "submit a job", reason: error.to_string(), job: Some(job) },
            false => of_one_job(error, job),
        };
        outcomes[one.position] = Some(Err(error));
    }
}

/// The error of a whole batch, restated for one of its jobs.
fn of_one_job(error: &Error, job: JobId) -> Error {
    match error {
        Error::Refused(body) => Error::Refused(body.clone()),
        Error::NotNow(body) => Error::NotNow(body.clone()),
        Error::OutcomeUnknown { attempted, reason, .. } => {
            Error::OutcomeUnknown { attempted, reason: reason.clone(), job: Some(job) }
        }
        Error::Unavailable { attempted, addresses, reason, has_failed_handshake } => Error::Unavailable {
            attempted,
            addresses: addresses.clone(),
            reason: reason.clone(),
            has_failed_handshake: *has_failed_handshake,
        },
        Error::HandshakeRefused { reason } => Error::HandshakeRefused { reason: reason.clone() },
        _ => Error::ForeignReply { attempted: "submit jobs" },
    }
}

/// The size of the fields that can make a job large.
fn bytes(job: &JobRequest) -> usize {
    let environment = job.env.iter().map(|(name, value)| name.len() + value.len());
    job.stdin.len() + job.command.iter().map(String::len).chain(environment).sum::<usize>()
}

/// Whether jobs of different batches have the same key.
fn share_a_key(batches: &[Vec<Submit>]) -> bool {
    let mut batch_of_key = HashMap::new();
    batches.iter().enumerate().any(|(number, batch)| {
        let mut keys = batch.iter().filter_map(|submit| submit.job.key.as_deref().or(submit.job.workspace.as_deref()));
        keys.any(|key| *batch_of_key.entry(key).or_insert(number) != number)
    })
}

/// Splits at the bounds of one request; a single large job is a batch of its own.
fn batches(submits: impl IntoIterator<Item = Submit>) -> Vec<Vec<Submit>> {
    let mut batches: Vec<Vec<Submit>> = Vec::new();
    let mut bytes = 0;
    for submit in submits {
        let submit_bytes = encode_body(&submit).map_or(SUBMIT_MANY_BYTES_TARGET, |body| body.len());
        let fits = bytes + submit_bytes <= SUBMIT_MANY_BYTES_TARGET;
        match batches.last_mut().filter(|batch| fits && batch.len() < SUBMIT_MANY_JOBS_MAX) {
            Some(batch) => batch.push(submit),
            None => {
                batches.push(vec![submit]);
                bytes = 0;
            }
        }
        bytes += submit_bytes;
    }
    batches
}

#[cfg(test)]
mod tests {
    use super::{JobId, JobRequest, SUBMIT_MANY_BYTES_TARGET, SUBMIT_MANY_JOBS_MAX, Submit, batches, share_a_key};

    fn submit(stdin_bytes: usize) -> Submit {
        let job = JobRequest::new(["true"]).stdin(vec![0; stdin_bytes]);
        Submit { job_id: JobId::from_parts(1, 1), job }
    }

    #[test]
    fn batches_wait_for_each_other_only_if_they_share_a_key() {
        let keyed = |key: &str| Submit { job: JobRequest::new(["true"]).key(key), ..submit(0) };
        assert!(!share_a_key(&[vec![keyed("a"), keyed("a"), submit(0)], vec![keyed("b"), submit(0)]]));
        assert!(share_a_key(&[vec![keyed("a")], vec![keyed("b")], vec![keyed("a")]]));
    }

    #[test]
    fn batches_hold_to_count_and_bytes() {
        let small = batches((0..=SUBMIT_MANY_JOBS_MAX).map(|_| submit(0)));
        assert_eq!(small.iter().map(Vec::len).collect::<Vec<_>>(), [SUBMIT_MANY_JOBS_MAX, 1]);
        let large = batches((0..3).map(|_| submit(SUBMIT_MANY_BYTES_TARGET)));
        assert_eq!(large.len(), 3);
    }
}
