//! Which jobs are named by live ones, and which overdue jobs are no longer named (R101). Other jobs take no room here.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    ids::JobId,
    named_jobs::{NamedJobsRecord, OverdueRecord},
};

/// An index of the jobs that live jobs refer to, which retention must keep.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct NamedJobs {
    /// The jobs that each live job or array names.
    lists: BTreeMap<JobId, Vec<JobId>>,
    /// How many live jobs name each job.
    counts: BTreeMap<JobId, u64>,
    /// Overdue jobs, by the job that was named. No retry takes over the steps of a job that is overdue for one of them.
    overdue: BTreeMap<JobId, OverdueRecord>,
    /// The keys of `overdue` that no live job names any more.
    released: BTreeSet<JobId>,
}

impl NamedJobs {
    /// Adds or replaces the list of a live job.
    pub(crate) fn put(&mut self, NamedJobsRecord { by, jobs }: NamedJobsRecord) {
        self.remove(by);
        for job in &jobs {
            *self.counts.entry(*job).or_default() += 1;
            self.released.remove(job);
        }
        self.lists.insert(by, jobs);
    }

    /// Returns whether it has named any job.
    pub(crate) fn remove(&mut self, by: JobId) -> bool {
        let Some(jobs) = self.lists.remove(&by) else { return false };
        for job in jobs {
            let left = self.counts[&job] - 1;
            super::teams::put(&mut self.counts, job, left);
            self.settle(job);
        }
        true
    }

    pub(crate) fn named_by(&self, by: JobId) -> &[JobId] {
        self.lists.get(&by).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn is_named(&self, job: JobId) -> bool {
        self.counts.contains_key(&job)
    }

    pub(crate) fn put_overdue(&mut self, record: OverdueRecord) {
        self.overdue.insert(record.named, record);
        self.settle(record.named);
    }

    pub(crate) fn has_released(&self) -> bool {
        !self.released.is_empty()
    }

    /// Removes an overdue job that is no longer named.
    pub(crate) fn take_released(&mut self) -> Option<OverdueRecord> {
        self.overdue.remove(&self.released.pop_first()?)
    }

    fn settle(&mut self, named: JobId) {
        if self.overdue.contains_key(&named) && !self.is_named(named) {
            self.released.insert(named);
        }
    }
}
