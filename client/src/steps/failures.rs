//! The failures of steps that a program has seen. The cluster keeps them once the program starts another effect (R149).
//!
//! The tasks of a Rust program can't be told apart, so an effect of any task counts.

use std::sync::{Mutex, MutexGuard, PoisonError};

use quorla_api::{ErrorCode, JobId, JobState, JobView, RecordOrder, limits::LOSERS_MAX};

use super::{Steps, patiently};
use crate::Error;

/// The jobs of the failed steps that are not kept yet, each with the fingerprint of its call.
#[derive(Debug, Default)]
pub(super) struct Failures(Mutex<Vec<(JobId, String)>>);

impl Failures {
    /// Notes a step whose end the program gets.
    pub(super) fn note(&self, step: &JobView, call: &str) {
        if step.state.is_ended() && step.state != JobState::Succeeded {
            self.all().push((step.id, call.to_owned()));
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all().is_empty()
    }

    fn all(&self) -> MutexGuard<'_, Vec<(JobId, String)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Steps {
    /// Before an effect: keeps the failures that the program has seen, except earlier tries of the same call.
    pub(super) async fn keep_failures(&self, call: &str) -> Result<(), Error> {
        let failures = &self.replay.failures;
        let seen: Vec<JobId> = failures.all().iter().filter(|(_, of)| of != call).map(|(step, _)| *step).collect();
        for keep in seen.chunks(LOSERS_MAX) {
            let order = RecordOrder {
                requester: self.job,
                fence: self.fence,
                offset: 0,
                text: String::new(),
                cancel: Vec::new(),
                required: false,
                keep: keep.to_vec(),
            };
            match patiently(|| self.client.record_order(order.clone())).await {
                // R60: an older node can't read the request, and keeps no failures.
                Err(Error::Refused(body)) if body.code == ErrorCode::MalformedFrame => {}
                kept => kept?,
            }
            failures.all().retain(|(step, _)| !keep.contains(step));
        }
        Ok(())
    }
}
