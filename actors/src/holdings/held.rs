//! One attempt that an agent holds. It is running until its process group is gone, then ended until the ledger has
//! recorded that.

use quorla_api::backoff::ExponentialBackoff;
use quorla_ledger::{
    command::EndAttempt,
    ids::{Fence, JobId},
    units::Millis,
};

use super::{KillHow, Output};

/// The pauses before a report is repeated.
const REPORT_BACKOFF: ExponentialBackoff = ExponentialBackoff::from_millis(500, 8_000);

/// An attempt in an agent: running, or ended and not yet recorded by the ledger.
#[derive(Debug)]
pub(super) enum HeldAttempt {
    Running(LiveAttempt),
    Ended(UnrecordedAttempt),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct LiveAttempt {
    pub(super) job: JobId,
    /// The newest index at which a leader named it.
    pub(super) as_of: u64,
    /// Whether the ledger wants it stopped.
    pub(super) stopping: bool,
    /// The hardest kill asked for so far.
    pub(super) kill: Option<KillHow>,
    /// Whether it may outlive its epoch (R85).
    pub(super) is_spared: bool,
}

#[derive(Debug)]
pub(super) struct UnrecordedAttempt {
    report: Box<EndAttempt>,
    as_of: u64,
    stopping: bool,
    again_at: Millis,
    repeats: u32,
}

impl HeldAttempt {
    pub(super) const fn as_of(&self) -> u64 {
        match self {
            Self::Running(running) => running.as_of,
            Self::Ended(ended) => ended.as_of,
        }
    }

    pub(super) fn seen_at(&mut self, index: u64) {
        let as_of = match self {
            Self::Running(running) => &mut running.as_of,
            Self::Ended(ended) => &mut ended.as_of,
        };
        *as_of = index.max(*as_of);
    }

    pub(super) const fn is_stopping(&self) -> bool {
        match self {
            Self::Running(running) => running.stopping,
            Self::Ended(ended) => ended.stopping,
        }
    }

    pub(super) const fn is_spared(&self) -> bool {
        matches!(self, Self::Running(running) if running.is_spared)
    }

    pub(super) const fn mark_stopping(&mut self) {
        match self {
            Self::Running(running) => running.stopping = true,
            Self::Ended(ended) => ended.stopping = true,
        }
    }

    /// Kills a running attempt, unless it was already killed at least as forcefully.
    pub(super) fn kill(&mut self, fence: Fence, how: KillHow) -> Option<Output> {
        let Self::Running(running) = self else { return None };
        if running.kill.is_some_and(|before| before >= how) {
            return None;
        }
        running.kill = Some(how);
        Some(Output::Kill { fence, how })
    }

    pub(super) const fn ended_mut(&mut self) -> Option<&mut UnrecordedAttempt> {
        match self {
            Self::Running(_) => None,
            Self::Ended(ended) => Some(ended),
        }
    }

    pub(super) const fn report_due_at(&self) -> Option<Millis> {
        match self {
            Self::Running(_) => None,
            Self::Ended(ended) => Some(ended.again_at),
        }
    }
}

impl UnrecordedAttempt {
    /// An end that is reported for the first time now.
    pub(super) fn reported(report: EndAttempt, as_of: u64, stopping: bool, now: Millis) -> (Self, Box<EndAttempt>) {
        let report = Box::new(report);
        let again_at = now.after(Millis(REPORT_BACKOFF.pause_ms(0)));
        let ended = Self { report: report.clone(), as_of, stopping, again_at, repeats: 0 };
        (ended, report)
    }

    /// The report for a new link. Resets the pause between repeats.
    pub(super) fn report(&mut self, now: Millis) -> Box<EndAttempt> {
        self.repeats = 0;
        self.again_at = now.after(Millis(REPORT_BACKOFF.pause_ms(self.repeats)));
        self.report.clone()
    }

    pub(super) fn report_when_due(&mut self, now: Millis) -> Option<Box<EndAttempt>> {
        if now < self.again_at {
            return None;
        }
        self.repeats = self.repeats.saturating_add(1);
        self.again_at = now.after(Millis(REPORT_BACKOFF.pause_ms(self.repeats)));
        Some(self.report.clone())
    }
}
