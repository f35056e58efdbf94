//! Finds the jobs that wait for a person: open questions, paused and restarting jobs, calls that may hang, and lines that no
//! node or worker could take.
//!
//! No cost here grows with the number of queued jobs.

use std::collections::BTreeMap;

use crate::{
    hot::{
        HotStage,
        queue::{LineHead, Rank},
    },
    ids::{JobId, NodeId},
    ledger::Ledger,
    limits::{RESTARTING_AFTER, SERVICE_STEADY},
    queues::QueueName,
    record::{JobRecord, JobState},
    reply::Rejection,
    spec::{Demand, Restart},
    units::{Millis, to_u64},
};

/// Paused jobs that are looked at to find one of each queue.
const PAUSED_LOOKS_MAX: usize = 10_000;
/// Groups of equal jobs that are looked at to count those that wait for a stuck one.
const EQUALS_LOOKS_MAX: usize = 10_000;
/// Nodes or workers whose reasons are given for a line.
const REJECTIONS_MAX: usize = 64;

/// Queued jobs with the same queue and demand that fit on no node or worker, even when it is idle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnplaceableLine<'l> {
    /// The first job or array.
    pub job: JobId,
    /// How many there are, with each task that may start, and each job that waits for the cached result of one.
    pub jobs: u64,
    /// Their queue.
    pub queue: &'l str,
    /// What they need.
    pub demand: &'l Demand,
    /// Why each node, or each worker that offers their function, rejects them; at most 64.
    pub rejections: Vec<(NodeId, Rejection)>,
    line: &'l BTreeMap<Rank, JobId>,
}

impl UnplaceableLine<'_> {
    /// Its jobs and arrays, the most urgent first.
    pub fn members(&self) -> impl Iterator<Item = JobId> {
        self.line.values().copied()
    }
}

impl JobRecord {
    pub(crate) fn has_restarted_often(&self) -> bool {
        self.failures >= RESTARTING_AFTER && self.restart() == Restart::Always
    }
}

impl Ledger {
    /// Jobs with `restart = always` that keep ending soon after their start, the oldest first.
    pub fn restarting(&self, now: Millis) -> impl Iterator<Item = JobId> {
        let is_steady = move |record: &JobRecord| now.since(record.place().at) >= SERVICE_STEADY;
        self.hot.restarting.iter().copied().filter(move |job| !self.running(*job).is_some_and(|it| is_steady(it)))
    }

    /// The calls that are being stopped, and since when.
    pub fn stopping_calls(&self) -> impl Iterator<Item = (Millis, &JobRecord)> {
        let jobs = self
            .workers()
            .flat_map(|worker| worker.stopping().keys().filter_map(move |fence| worker.held().get(fence)));
        jobs.filter_map(move |job| {
            let record = &**self.running(*job)?;
            let JobState::Stopping { since, .. } = record.state else { return None };
            Some((since, record))
        })
    }

    /// Questions without an answer, the oldest first. Jobs that sleep are not among them.
    pub fn open_questions(&self) -> impl ExactSizeIterator<Item = JobId> {
        self.hot.questions.iter().copied()
    }

    /// Paused jobs and arrays that would otherwise be queued, with their queues.
    pub fn paused_jobs(&self) -> impl Iterator<Item = (QueueName<'_>, JobId)> {
        let arrays = self.hot.arrays.iter().filter(|array| array.progress.paused.is_some());
        let paused = self.hot.paused.iter().copied().take(PAUSED_LOOKS_MAX).chain(arrays.map(|array| array.record.id));
        paused.filter_map(move |job| Some((self.queue_of(job)?, job)))
    }

    /// For each queue with such jobs or arrays, the oldest of them.
    #[must_use]
    pub fn oldest_paused(&self) -> BTreeMap<QueueName<'_>, JobId> {
        let mut oldest = BTreeMap::<QueueName<'_>, JobId>::new();
        for (queue, job) in self.paused_jobs() {
            oldest.entry(queue).and_modify(|known| *known = job.min(*known)).or_insert(job);
        }
        oldest
    }

    /// The lines that can't be placed, the most urgent first. Lines of queues that are paused or at their limit are left out.
    pub fn unplaceable_lines(&self) -> impl Iterator<Item = UnplaceableLine<'_>> {
        let places = || self.hot.places();
        let heads = self.hot.heads().filter(move |head| !places().any(|place| place.could_take(head.demand)));
        let behind = self.waiting_for_equals();
        heads.map(move |head| {
            let asked = places().filter(|place| place.is_for(head.demand) && head.demand.is_offered(place.labels));
            UnplaceableLine {
                job: head.job(),
                jobs: self.jobs_in(&head) + behind.get(&head.job()).copied().unwrap_or(0),
                queue: head.queue.name,
                demand: head.demand,
                line: head.line,
                rejections: asked
                    .take(REJECTIONS_MAX)
                    .filter_map(|place| Some((place.record.id, place.reject(&head.placement_request())?)))
                    .collect(),
            }
        })
    }

    /// How many jobs wait for an equal one that is queued, by the head of that one's line.
    fn waiting_for_equals(&self) -> BTreeMap<JobId, u64> {
        let mut behind = BTreeMap::new();
        for (job, waiting) in self.hot.equals.awaited().take(EQUALS_LOOKS_MAX).filter(|(_, waiting)| *waiting > 0) {
            let queued = self.hot.jobs.get(&job).filter(|job| job.stage == HotStage::Queued);
            if let Some((_, head)) = queued.and_then(|job| self.hot.queue.waiting_in(&job.line).next()) {
                *behind.entry(head).or_default() += to_u64(waiting);
            }
        }
        behind
    }

    pub(crate) fn jobs_in(&self, head: &LineHead<'_>) -> u64 {
        let arrays = self.hot.arrays.iter().filter(|array| head.line.get(&array.rank) == Some(&array.record.id));
        let further_tasks: u64 = arrays.map(|array| u64::from(array.ready(self.hot.defect).saturating_sub(1))).sum();
        to_u64(head.line.len()) + further_tasks
    }
}
