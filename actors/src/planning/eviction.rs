//! Which ended jobs and arrays go at a limit of number or size, where some have a promise (R167): the oldest without one.
//!
//! Most of the oldest may have a promise. So a round passes a bounded number of them, and the next one continues there.

use std::ops::ControlFlow;

use quorla_ledger::{
    history::{End, kept_bytes},
    ids::JobId,
    promise::{Promise, Promises},
    tables::{self, Table},
    units::Millis,
};

use super::retention::{History, ROUND_JOBS_MAX};

/// Jobs with a promise that one round passes.
pub(super) const PASSED_MAX: usize = 1_024;
/// Between two rounds that have found only such jobs.
const SEARCH_PAUSE: Millis = Millis(100);
/// After this time the search begins at the oldest jobs again, because their promises may have ended.
const RESTART_AFTER: Millis = Millis(10 * 60 * 1_000);

/// How much of one table of ends must go.
#[derive(Clone, Copy, Debug)]
pub(super) struct Excess {
    pub(super) table: Table,
    pub(super) count: u64,
    pub(super) bytes: u64,
}

/// How far the leader has come in one table of ends.
#[derive(Debug, Default)]
pub(super) struct Eviction {
    /// The jobs before this key had a promise. `None` while one round can pass all of those.
    from: Option<Vec<u8>>,
    restart_at: Option<Millis>,
    /// Set if the last round has stopped before it found a job to remove.
    continues_at: Option<Millis>,
}

impl Eviction {
    /// The oldest jobs or arrays without a promise that make up the excess, as far as one round gets.
    pub(super) fn next(
        &mut self,
        history: &dyn History,
        promises: &Promises,
        excess: Excess,
        now: Millis,
    ) -> Vec<JobId> {
        let Excess { table, mut count, mut bytes } = excess;
        self.continues_at = None;
        if count == 0 && bytes == 0 {
            return Vec::new();
        }
        if self.restart_at.is_some_and(|at| at <= now) {
            *self = Self::default();
        }
        let mut due = Vec::new();
        let mut passed = 0;
        let mut reached = None;
        history.scan_from(table, self.from.as_deref().unwrap_or_default(), &mut |key, _| {
            let end = tables::job_of_ended_at(key).or_else(|| tables::array_of_ended_at(key));
            let Some((at, job)) = end else { return ControlFlow::Break(()) };
            // A removal can take several commands, so the next round begins at the first due job.
            if due.is_empty() {
                reached = Some(key.to_vec());
            }
            if Promise::at(history, End { at, job }, now).is_some_and(|promise| promises.spares(&promise)) {
                passed += 1;
            } else {
                due.push(job);
                count = count.saturating_sub(1);
                if bytes > 0 {
                    bytes = bytes.saturating_sub(kept_bytes(history, job));
                }
            }
            let is_done = (count == 0 && bytes == 0) || passed == PASSED_MAX || due.len() == ROUND_JOBS_MAX;
            if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        if reached.is_some() && (self.from.is_some() || passed == PASSED_MAX) {
            self.from = reached;
        }
        if due.is_empty() && passed == PASSED_MAX {
            self.continues_at = Some(now.after(SEARCH_PAUSE));
        } else if self.restart_at.is_none() {
            self.restart_at = Some(now.after(RESTART_AFTER));
        }
        due
    }

    /// When the next round is due, if the search is not at its end.
    pub(super) const fn continues_at(&self) -> Option<Millis> {
        self.continues_at
    }
}
