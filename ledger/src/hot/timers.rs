//! The timers of live jobs and arrays, the earliest first. A million jobs may wait, so each byte of a timer counts.

use super::dense_map::DenseMap;
use crate::{ids::JobId, units::Millis};

/// The time of a job that has no timer. An `Option` would take twice the bytes.
pub(super) const NEVER: Millis = Millis(u64::MAX);

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Timers(DenseMap<Timer, ()>);

/// Packed, because the alignment of an id would add 8 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(C, packed(8))]
struct Timer {
    due: Millis,
    job: JobId,
}

impl Timers {
    pub(super) fn insert(&mut self, due: Millis, job: JobId) {
        if due != NEVER {
            self.0.insert(Timer { due, job }, ());
        }
    }

    pub(super) fn remove(&mut self, due: Millis, job: JobId) {
        if due != NEVER {
            self.0.remove(&Timer { due, job });
        }
    }

    pub(super) fn replace(&mut self, former: Millis, due: Millis, job: JobId) {
        if former != due {
            self.remove(former, job);
            self.insert(due, job);
        }
    }

    pub(crate) fn contains(&self, due: Millis, job: JobId) -> bool {
        self.0.contains_key(&Timer { due, job })
    }

    /// The time of the earliest timer.
    pub(crate) fn next_due(&self) -> Option<Millis> {
        self.0.iter().next().map(|(timer, ())| timer.due)
    }

    /// The jobs whose timers are due at this time, the earliest first.
    pub(crate) fn due_at(&self, now: Millis) -> impl Iterator<Item = JobId> {
        self.0.iter().take_while(move |(timer, ())| timer.due <= now).map(|(timer, ())| timer.job)
    }
}
