//! Live jobs with equal requests and a cache time: which of them run, and which wait for those (R72).

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    cache::{CacheKey, CacheStage},
    ids::JobId,
    record::{JobRecord, JobState},
    units::Millis,
};

/// Waiting jobs that are due together once no equal one runs. Each that leaves makes the next one due.
const WOKEN_MAX: usize = 32;

/// An index of the live cached jobs with equal requests, and of which one runs for the others.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Equals {
    groups: BTreeMap<CacheKey, EqualJobs>,
    /// The group of each job, and its position among those that wait.
    jobs: BTreeMap<JobId, (CacheKey, u64)>,
    /// The request of each job that competes and is not forced to run. Its group is that of its line.
    requests: BTreeMap<JobId, CacheKey>,
    /// The same by request.
    competing: BTreeSet<(CacheKey, JobId)>,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct EqualJobs {
    /// More than one only if some are forced to run.
    running: BTreeSet<JobId>,
    /// In the order in which they were accepted, each with the time of its own timer.
    waiting: BTreeMap<u64, (JobId, Option<Millis>)>,
}

impl Equals {
    /// Indexes a live job, and returns its group if it has one.
    pub(super) fn put(&mut self, record: &JobRecord) -> Option<CacheKey> {
        let cache = record.cache()?;
        let request = match cache.stage {
            CacheStage::Competes { request, line } if matches!(record.state, JobState::Queued { .. }) => {
                if !cache.is_forced {
                    self.requests.insert(record.id, request);
                    self.competing.insert((request, record.id));
                }
                self.groups.entry(line).or_default().running.insert(record.id);
                line
            }
            CacheStage::Runs(request) if !matches!(record.state, JobState::Closing { .. }) => {
                self.groups.entry(request).or_default().running.insert(record.id);
                request
            }
            CacheStage::Waits(request) if record.awaits_cache() => {
                self.groups.entry(request).or_default().waiting.insert(record.first_event, (record.id, record.due()));
                request
            }
            _ => return None,
        };
        self.jobs.insert(record.id, (request, record.first_event));
        Some(request)
    }

    /// Removes a job, and returns its group if it had one.
    pub(super) fn remove(&mut self, id: JobId) -> Option<CacheKey> {
        let (request, accepted) = self.jobs.remove(&id)?;
        if let Some(request) = self.requests.remove(&id) {
            self.competing.remove(&(request, id));
        }
        let group = self.groups.get_mut(&request).expect("R5: the group of a live job is known");
        if !group.running.remove(&id) {
            group.waiting.remove(&accepted);
        }
        if group.running.is_empty() && group.waiting.is_empty() {
            self.groups.remove(&request);
        }
        Some(request)
    }

    /// After a change of one job: the new timers of the waiting jobs that it may affect.
    pub(super) fn dues(&self, request: CacheKey) -> Vec<(JobId, Option<Millis>)> {
        let Some(group) = self.groups.get(&request) else { return Vec::new() };
        let first = group.waiting.values().take(WOKEN_MAX + 1).enumerate();
        let is_woken = |place| place < WOKEN_MAX && group.running.is_empty();
        first.map(|(place, (job, due))| (*job, if is_woken(place) { Some(Millis(0)) } else { *due })).collect()
    }

    /// A job with this request that runs, or is going to.
    pub(crate) fn running(&self, request: CacheKey) -> Option<JobId> {
        self.groups.get(&request)?.running.first().copied()
    }

    /// The queued jobs with this request that give way to the first one that starts, each with the digest of its line.
    pub(crate) fn competing(&self, request: CacheKey) -> impl Iterator<Item = (JobId, CacheKey)> {
        let jobs = self.competing.range((request, JobId(0))..=(request, JobId(u128::MAX)));
        jobs.map(|(_, job)| (*job, self.jobs[job].0))
    }

    /// For each group, the job that runs or is going to, and how many wait for it.
    pub(crate) fn awaited(&self) -> impl Iterator<Item = (JobId, usize)> {
        self.groups.values().filter_map(|group| Some((*group.running.first()?, group.waiting.len())))
    }

    /// The job for which this one waits.
    pub(crate) fn awaited_by(&self, id: JobId) -> Option<JobId> {
        self.running(self.jobs.get(&id)?.0)
    }
}
