//! Which ended jobs and arrays are too old, where queues or definitions have their own retention, or an archive must come first (R95).
//!
//! With one retention for all, the oldest jobs are the due ones. With several, due jobs lie between others that stay, so the leader
//! sweeps through the ends again and again, a bounded number at a time. A changed retention therefore also applies to ended jobs.

use std::ops::ControlFlow;

use quorla_ledger::{
    Defect,
    history::{ArchiveHead, PlannedBatch},
    ids::JobId,
    promise::Promise,
    tables::{self, Table},
    units::Millis,
};

use super::{Planner, RETENTION_PAUSE, retention::History};

/// Ends that one round of a sweep looks at.
const SWEPT_ENDS_MAX: usize = 1_024;
/// Between two rounds that have found nothing. So a sweep through a million jobs takes about eight minutes.
const ROUND_PAUSE: Millis = Millis(500);

/// What decides whether a job is too old.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ages {
    now: Millis,
    /// The retention of jobs without one of their own.
    usual: Millis,
    /// The shortest retention of a queue or definition.
    own_min: Option<Millis>,
    /// Jobs that ended before this time don't wait for the archive.
    archived_before: Millis,
}

/// How far the leader has come in one table of ends.
#[derive(Debug, Default)]
pub(super) struct Sweep {
    /// The key at which the next round begins; `None` between two sweeps.
    from: Option<Vec<u8>>,
    /// The sweep ends at jobs that ended at this time. If it followed the clock, it would never end in a busy cluster, and never
    /// return to the old jobs.
    until: Millis,
    again_at: Millis,
}

impl Ages {
    pub(super) fn new(planner: &Planner, history: &dyn History, now: Millis) -> Self {
        let waits_since = first_unarchived(history).filter(|_| !planner.defect.is(Defect::ExpiryIgnoresArchive));
        Self {
            now,
            usual: planner.retention.jobs_age_max,
            own_min: planner.own_retention_min,
            archived_before: waits_since.unwrap_or(Millis(u64::MAX)),
        }
    }

    /// All jobs that ended before this time are too old, without a look at their records.
    pub(super) fn all_before(&self) -> Millis {
        if self.own_min.is_some() { Millis(0) } else { self.before(self.usual) }
    }

    fn before(&self, retention: Millis) -> Millis {
        // R95: expiry by age waits for the archive.
        self.now.since(retention).min(self.archived_before)
    }
}

impl Sweep {
    /// The next jobs or arrays that are too old, at most `max`. The next round begins at the first of them, because their removal
    /// can take several commands.
    pub(super) fn next(&mut self, ages: &Ages, history: &dyn History, table: Table, max: usize) -> Vec<JobId> {
        let Some(own_min) = ages.own_min else {
            self.from = None;
            return Vec::new();
        };
        if ages.now < self.again_at {
            return Vec::new();
        }
        if self.from.is_none() {
            self.until = ages.before(own_min.min(ages.usual));
        }
        let until = self.until;
        let mut due = Vec::new();
        let mut looked = 0;
        let mut next = None;
        history.scan_from(table, &self.from.take().unwrap_or_default(), &mut |key, _| {
            let end = tables::job_of_ended_at(key).or_else(|| tables::array_of_ended_at(key));
            let Some((at, job)) = end.filter(|(at, _)| *at < until) else { return ControlFlow::Break(()) };
            if looked == SWEPT_ENDS_MAX || due.len() == max {
                next.get_or_insert_with(|| key.to_vec());
                return ControlFlow::Break(());
            }
            looked += 1;
            if at < ages.before(Promise::read(history, job).map_or(ages.usual, |promise| promise.retention)) {
                next.get_or_insert_with(|| key.to_vec());
                due.push(job);
            }
            ControlFlow::Continue(())
        });
        if due.is_empty() {
            self.again_at = ages.now.after(if next.is_some() { ROUND_PAUSE } else { RETENTION_PAUSE });
        }
        self.from = next;
        due
    }

    /// When the next round is due, if the sweep is not at its end.
    pub(super) fn continues_at(&self) -> Option<Millis> {
        self.from.as_ref().map(|_| self.again_at)
    }
}

/// When the oldest job ended that waits for the archive. `None` if none waits, or the archive is off.
fn first_unarchived(history: &dyn History) -> Option<Millis> {
    if ArchiveHead::read(history).filter(|head| head.is_on)?.backfill.is_some() {
        return Some(Millis(0));
    }
    let mut waiting = None;
    history.scan_oldest(Table::Unarchived, &mut |key, _| {
        waiting = tables::end_of_unarchived(key);
        ControlFlow::Break(())
    });
    let planned = PlannedBatch::read(history).and_then(|batch| batch.jobs.first().copied());
    waiting.into_iter().chain(planned).map(|end| end.at).min()
}
