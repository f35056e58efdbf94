//! Jobs that start after others, by what they wait for (R55).
//!
//! All of it follows from the records of live jobs. Jobs that wait for no others take no room here.

use std::collections::{BTreeMap, BTreeSet};

use super::Hot;
use crate::{
    ids::JobId,
    record::{JobRecord, JobState},
};

/// An index of the live jobs that start after others, by the job that they wait for.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Dependents {
    /// A job or an array, and a job that waits for it.
    waiting: BTreeSet<(JobId, JobId)>,
    /// What each job waits for.
    after: BTreeMap<JobId, Vec<JobId>>,
    /// Jobs and arrays that have ended, and that others wait for. There may be very many of those others, so that the end of a
    /// job touches none of them: they are looked at later, a few at a time (R29).
    ended: BTreeSet<JobId>,
}

impl Dependents {
    /// Removes a job.
    pub(super) fn remove(&mut self, id: JobId) {
        for job in self.after.remove(&id).unwrap_or_default() {
            self.waiting.remove(&(job, id));
            if !self.has_any(job) {
                self.ended.remove(&job);
            }
        }
    }

    /// What a job or a run waits for.
    pub(super) fn awaited_by(&self, id: JobId) -> &[JobId] {
        self.after.get(&id).map_or(&[], Vec::as_slice)
    }

    /// The total number of dependencies of all jobs.
    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Whether other jobs wait for this one. Also true after its end, until they have been told.
    pub(crate) fn has_any(&self, job: JobId) -> bool {
        self.of(job).next().is_some()
    }

    /// Jobs that wait for this one, which has ended.
    pub(crate) fn released_by(&self, job: JobId) -> impl Iterator<Item = JobId> {
        self.ended.get(&job).into_iter().flat_map(|job| self.of(*job))
    }

    /// Jobs that wait for one that has ended.
    pub(crate) fn released(&self) -> impl Iterator<Item = JobId> {
        self.ended.iter().flat_map(|job| self.of(*job))
    }

    fn of(&self, job: JobId) -> impl Iterator<Item = JobId> {
        let waiting = self.waiting.range((job, JobId(0))..=(job, JobId(u128::MAX)));
        waiting.map(|(_, dependent)| *dependent)
    }
}

impl Hot {
    /// Whether this job or array has not ended.
    pub(crate) fn is_live(&self, job: JobId) -> bool {
        self.jobs.contains_key(&job) || self.arrays.find(job).is_some()
    }

    /// Indexes a live job, if it waits for other jobs, or is a run that waits for steps.
    pub(super) fn index_dependent(&mut self, record: &JobRecord) {
        let after = match (&record.state, &record.extras, record.run()) {
            (JobState::Blocked { .. }, Some(extras), _) => extras.after.iter().map(|after| after.job).collect(),
            (_, _, Some(run)) => run.steps.iter().filter_map(|step| step.started()).collect(),
            _ => return,
        };
        self.set_awaited(record.id, after);
    }

    /// Sets what a job or an array waits for. One of them may have ended, without this job having noticed yet.
    pub(crate) fn set_awaited(&mut self, id: JobId, after: Vec<JobId>) {
        self.dependents.remove(id);
        if after.is_empty() {
            return;
        }
        let ended: Vec<JobId> = after.iter().copied().filter(|job| !self.is_live(*job)).collect();
        self.dependents.ended.extend(ended);
        self.dependents.waiting.extend(after.iter().map(|job| (*job, id)));
        self.dependents.after.insert(id, after);
    }

    /// After the end of a job or an array.
    pub(crate) fn release_dependents(&mut self, ended: JobId) {
        if self.dependents.has_any(ended) {
            self.dependents.ended.insert(ended);
        }
    }

    /// Call after all jobs and arrays are indexed.
    pub(crate) fn release_all_dependents(&mut self) {
        let after: BTreeSet<JobId> = self.dependents.waiting.iter().map(|(job, _)| *job).collect();
        self.dependents.ended = after.into_iter().filter(|job| !self.is_live(*job)).collect();
    }
}
