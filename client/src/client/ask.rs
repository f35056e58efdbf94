//! Sends one request until it is done: the loop around the pure retry step.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use quorla_api::codec::encode_body;
use quorla_api::{ErrorBody, ErrorCode, JobId, PROTOCOL_VERSION, Reply, Request, Response};

use super::{Client, words};
use crate::clock::Stopwatch;
use crate::connection::{ConnectError, Connection, ExchangeError, Lane};
use crate::error::Error;
use crate::retry::{GiveUp, Route, Step, Tries, TryOutcome};
use crate::stall::{STALLS_AFTER, Stall};

/// Extra time after the retry deadline for a reply that is already in flight.
const LAST_ANSWER_MAX: Duration = Duration::from_millis(250);

/// One request in progress, encoded once.
struct EncodedRequest {
    body: Bytes,
    attempted: &'static str,
    lane: Lane,
    timeout: Duration,
    job: Option<JobId>,
}

/// The result of one try.
enum TryResult {
    Answered(Response),
    /// No server was reached, so the request was not sent.
    NotConnected(ConnectError),
    NotAnswered(ExchangeError),
}

impl Client {
    /// Sends any request, and repeats it until it is done, refused, or there is no more time. `job` is named in the error
    /// if the outcome is unknown. The other methods are built on this one, and are easier to use.
    ///
    /// # Errors
    /// As for every call.
    pub async fn ask(&self, request: &Request, job: Option<JobId>) -> Result<Reply, Error> {
        let mut tries = Tries::new(self.rules(), request.is_mutating());
        self.ask_with(request, job, &mut tries).await
    }

    /// The same, with the caller's `tries`, which show afterwards whether any outcome was unknown. Boxed, so that the
    /// futures of callers stay small, and the loop is compiled once.
    pub(super) fn ask_with<'a>(
        &'a self,
        request: &'a Request,
        job: Option<JobId>,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<Reply, Error>> {
        Box::pin(async move {
            let reply = self.repeat(&self.encode(request, job)?, tries).await?;
            if request.is_mutating() {
                self.inner.has_changed.store(true, Ordering::Relaxed);
            }
            Ok(reply)
        })
    }

    fn encode(&self, request: &Request, job: Option<JobId>) -> Result<EncodedRequest, ErrorBody> {
        let archived = self.reads_archive.then(|| request.to_archive()).flatten();
        let request = archived.as_ref().unwrap_or(request);
        let mut changed = None;
        if let Some(parent) = self.traceparent.filter(|_| request.takes_traceparent()) {
            changed.insert(request.clone()).set_traceparent(parent);
        }
        let body = encode_body(changed.as_ref().unwrap_or(request)).map_err(|error| {
            let message = format!("{}: {error}", request.describe());
            ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Send less in one request.")
        })?;
        let (lane, extra_ms) = request.wait_ms().map_or((Lane::Prompt, 0), |wait_ms| (Lane::Waiting, wait_ms));
        let timeout = Duration::from_millis(self.inner.options.try_timeout_ms.saturating_add(extra_ms));
        Ok(EncodedRequest { body, attempted: request.describe(), lane, timeout, job })
    }

    /// The retry loop. Reports a stall once: for a prompt request without a reply, or for any request that keeps
    /// failing.
    async fn repeat(&self, call: &EncodedRequest, tries: &mut Tries) -> Result<Reply, Error> {
        let Some(on_stall) = &self.inner.options.on_stall else {
            return self.try_until_done(call, tries, &|_| {}).await;
        };
        let told = AtomicBool::new(false);
        let give_up_after_ms = self.rules().give_up_after_ms;
        let tell = |elapsed_ms: u64| {
            if !told.swap(true, Ordering::Relaxed) {
                let tries_on_ms = give_up_after_ms.saturating_sub(elapsed_ms);
                on_stall.tell(Stall { attempted: call.attempted, tries_on_ms });
            }
        };
        let trying = self.try_until_done(call, tries, &tell);
        tokio::pin!(trying);
        tokio::select! {
            done = &mut trying => return done,
            () = tokio::time::sleep(STALLS_AFTER), if matches!(call.lane, Lane::Prompt) => {
                tell(u64::try_from(STALLS_AFTER.as_millis()).unwrap_or(u64::MAX));
            }
        }
        trying.await
    }

    async fn try_until_done(
        &self,
        call: &EncodedRequest,
        tries: &mut Tries,
        stalls: &(dyn Fn(u64) + Sync),
    ) -> Result<Reply, Error> {
        let since = Stopwatch::start();
        let mut failing: Option<Stopwatch> = None;
        let mut last = None;
        let mut route = Route::Same;
        loop {
            let left = Self::left(tries, since.elapsed());
            let tried = self.try_once(call, &mut last, route, left).await;
            let mut unreached = None;
            let (outcome, reason) = match tried {
                TryResult::Answered(Response { outcome: Ok(reply), .. }) => return Ok(reply),
                TryResult::Answered(Response { outcome: Err(body), .. }) => (self.outcome_of(&body), Ok(body)),
                TryResult::NotConnected(error) => match error.rejection().filter(|_| !tries.was_unknown()) {
                    Some(rejection) => return Err(rejection),
                    None => (TryOutcome::NotSent, Err(unreached.insert(error).to_string())),
                },
                TryResult::NotAnswered(error @ ExchangeError::NotSent { .. }) => {
                    (TryOutcome::NotSent, Err(error.to_string()))
                }
                TryResult::NotAnswered(error @ (ExchangeError::Lost { .. } | ExchangeError::TimedOut { .. })) => {
                    (TryOutcome::Unknown, Err(error.to_string()))
                }
            };
            match tries.next(outcome, since.elapsed_ms(), rand::random()) {
                Step::Retry { after_ms, to } => {
                    if failing.get_or_insert_with(Stopwatch::start).elapsed() > STALLS_AFTER {
                        stalls(since.elapsed_ms());
                    }
                    tokio::time::sleep(Duration::from_millis(after_ms)).await;
                    route = to;
                }
                Step::GiveUp(kind) => {
                    return Err(match unreached.filter(|_| !matches!(kind, GiveUp::Unknown)) {
                        Some(error) => error.unavailable(call.attempted, &self.inner.options.addresses),
                        None => self.give_up(kind, call, reason),
                    });
                }
                Step::Finish => unreachable!("a try that is done returned its reply"),
            }
        }
    }

    async fn try_once(
        &self,
        call: &EncodedRequest,
        last: &mut Option<Arc<Connection>>,
        route: Route<String>,
        left: Duration,
    ) -> TryResult {
        let connection = match self.inner.keeper.connection(last.clone(), route).await {
            Ok(connection) => connection,
            Err(error) => return TryResult::NotConnected(error),
        };
        let timeout = match self.inner.options.cuts_last_try && matches!(call.lane, Lane::Prompt) {
            true => call.timeout.min(left),
            false => call.timeout,
        };
        let answer = connection.exchange(call.body.clone(), call.lane, timeout).await;
        *last = Some(connection);
        match answer {
            Ok(response) => {
                self.inner.applied_index.fetch_max(response.applied_index, Ordering::Relaxed);
                TryResult::Answered(response)
            }
            Err(error) => TryResult::NotAnswered(error),
        }
    }

    pub(super) fn outcome_of(&self, body: &ErrorBody) -> TryOutcome<String> {
        let outcome = body.outcome();
        match outcome {
            // A balancer may give the next connection to another node.
            TryOutcome::NotLeader { .. } if self.inner.options.url().is_some() => {
                TryOutcome::NotLeader { leader: None }
            }
            // A client that is pinned to one node does not follow redirects.
            TryOutcome::NotLeader { .. } if !self.inner.options.follow_leader => {
                TryOutcome::NotNow { retry_after_ms: body.retry_after_ms }
            }
            outcome => outcome,
        }
    }

    fn give_up(&self, kind: GiveUp, call: &EncodedRequest, reason: Result<ErrorBody, String>) -> Error {
        let attempted = call.attempted;
        match (kind, reason) {
            // R60: an older node can only report that it could not read the request.
            (GiveUp::Refused, Ok(body)) if body.code == ErrorCode::MalformedFrame && self.is_newer_than_node() => {
                let message =
                    format!("{attempted}: the node runs an older version, which lacks a feature that this needs");
                ErrorBody::new(body.code, message).hint("Upgrade the cluster: quorla cluster upgrade check").into()
            }
            (GiveUp::Refused, Ok(body)) => body.into(),
            (GiveUp::Unknown, reason) => {
                Error::OutcomeUnknown { attempted, reason: words(attempted, reason), job: call.job }
            }
            (GiveUp::NotNow, Ok(body)) => Error::NotNow(Box::new(body)),
            (_, reason) => self.unavailable(attempted, words(attempted, reason)),
        }
    }

    fn is_newer_than_node(&self) -> bool {
        self.inner.keeper.server_version().is_some_and(|version| version < PROTOCOL_VERSION)
    }

    /// The time until the retry deadline, plus the extra time for the last reply.
    fn left(tries: &Tries, elapsed: Duration) -> Duration {
        Duration::from_millis(tries.give_up_after_ms()).saturating_sub(elapsed) + LAST_ANSWER_MAX
    }
}
