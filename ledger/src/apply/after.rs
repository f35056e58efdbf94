//! Jobs that start after others: whether those have ended in the required way (R55).

use std::mem::take;

use crate::{
    apply::transaction::Transaction,
    array::ArrayState,
    defect::Defect,
    event::Event,
    ids::{JobId, TeamId},
    ledger::Records,
    limits::{DEPENDENCIES_MAX, DEPENDENTS_RELEASED_MAX},
    record::{JobRecord, JobState},
    reply::Refusal,
    spec::{After, JobSpec, When, check::SpecFault},
    units::Millis,
};

/// Steps can't wait for other jobs: a program orders its steps itself, and a step that waits for its own requester
/// would never start.
pub(crate) fn check_waits_for_none(spec: &JobSpec) -> Result<(), Refusal> {
    if spec.after.is_empty() { Ok(()) } else { Err(Refusal::SpecIsInvalid(SpecFault::AfterIsInvalid)) }
}

impl<R: Records> Transaction<'_, R> {
    /// A job can wait only for jobs that exist. So no two jobs can wait for each other.
    pub(crate) fn check_after(&self, spec: &JobSpec) -> Result<(), Refusal> {
        self.check_room_for_dependencies(spec.after.len())?;
        spec.after.iter().try_for_each(|after| self.check_known(spec.team(), after.job))
    }

    pub(super) fn check_room_for_dependencies(&self, added: usize) -> Result<(), Refusal> {
        if self.hot().dependents.len() + added > DEPENDENCIES_MAX { Err(Refusal::LedgerIsFull) } else { Ok(()) }
    }

    fn check_known(&self, team: TeamId, job: JobId) -> Result<(), Refusal> {
        if self.is_foreign(team, job) {
            return Err(Refusal::AfterIsUnknown { job });
        }
        if job.is_array() && self.stored_array(job).is_some() {
            return Ok(());
        }
        let record = self.live_job(job).or_else(|| self.ended_job(job));
        match record.ok_or(Refusal::AfterIsUnknown { job })?.step_of() {
            None => Ok(()),
            // A step is removed together with the job that requested it, even if another job still waits for it.
            Some(_) => Err(Refusal::SpecIsInvalid(SpecFault::AfterIsInvalid)),
        }
    }

    /// Rechecks some of the jobs that wait for a job that has just ended.
    pub(crate) fn release_some(&mut self, ended: JobId) {
        let released: Vec<JobId> = self.hot().dependents.released_by(ended).take(DEPENDENTS_RELEASED_MAX).collect();
        released.into_iter().for_each(|job| self.recheck_job(job));
    }

    /// Returns the job if it may start, because all jobs in its `after` have ended in the required way. If one of them
    /// has ended differently, the job is skipped.
    pub(crate) fn pass_dependencies(&mut self, mut record: JobRecord) -> Option<JobRecord> {
        let Some(extras) = record.extras.as_mut().filter(|extras| !extras.after.is_empty()) else {
            return Some(record);
        };
        let now = self.now();
        let awaited = extras.after.len();
        let (open, unmet) = self.open_and_unmet(take(&mut extras.after));
        extras.unmet = unmet;
        let is_enough =
            open.is_empty() || (open.len() < awaited && self.hot().defect.is(Defect::FirstDependencyIsEnough));
        if extras.unmet.is_some() {
            record.state = JobState::Cancelled { at: now };
        } else if is_enough {
            return Some(record);
        } else {
            extras.after = open;
            if !matches!(record.state, JobState::Blocked { .. }) {
                record.state = JobState::Blocked { since: now };
            }
        }
        self.save_job(record);
        None
    }

    /// Opens a new or blocked array, unless it has to wait for a time or for other jobs, or is skipped.
    pub(super) fn open_array(&mut self, id: JobId, after: Vec<After>, not_before_ms: Option<u64>) {
        let now = self.now();
        let (open, unmet) = self.open_and_unmet(after);
        let is_free = open.is_empty() && unmet.is_none();
        let until = not_before_ms.map(Millis).filter(|until| *until > now);
        self.hot_mut().set_awaited(id, open.iter().map(|after| after.job).collect());
        self.change_array(id, |progress| {
            (progress.after, progress.unmet) = (open, unmet);
            if is_free {
                progress.state = until.map_or(ArrayState::Open { since: now }, |until| ArrayState::Delayed { until });
            }
        });
        if unmet.is_some() {
            self.close_array(id, None);
        } else if is_free && until.is_none() {
            self.emit(Event::JobQueued(id));
        }
    }

    /// The dependencies that have not ended, and the first one that ended with the wrong outcome.
    fn open_and_unmet(&self, after: Vec<After>) -> (Vec<After>, Option<After>) {
        let (open, ended): (Vec<After>, Vec<After>) =
            after.into_iter().partition(|after| self.hot().is_live(after.job));
        (open, ended.into_iter().find(|after| !self.is_met(*after)))
    }

    /// Whether a job or an array has ended in the required way.
    pub(super) fn is_met(&self, after: After) -> bool {
        after.when == When::End || self.ended_with(after.job) == Some(after.when)
    }

    /// None if it was cancelled.
    pub(super) fn ended_with(&self, job: JobId) -> Option<When> {
        if job.is_array() {
            let counts = self.stored_array(job)?.progress.counts;
            return match (counts.unsucceeded(), counts.failed + counts.deadline_exceeded) {
                (0, _) => Some(When::Success),
                (_, 0) => None,
                _ => Some(When::Failure),
            };
        }
        match self.ended_job(job)?.state {
            JobState::Succeeded { .. } => Some(When::Success),
            JobState::Failed { .. } | JobState::DeadlineExceeded { .. } => Some(When::Failure),
            _ => None,
        }
    }
}
