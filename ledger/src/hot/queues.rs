//! Queues by name: which lines each has, how many of its jobs and tasks stand where, and whether it is paused.
//!
//! A line is one demand in one queue, kept once however many live jobs have it: a queued job costs a pointer. Counts follow
//! from the records of live jobs and arrays, pauses and limits from the queue's own records (R5). A queue without any is forgotten.

use std::{
    borrow::Borrow,
    cmp::Ordering,
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::Arc,
};

use quorla_api::{QueueLimits, Rate};

use super::{HotJob, Stage, arrays::HotArray};
use crate::{
    array::ArrayState,
    limits::{DEMANDS_MAX, QUEUES_LIMITED_MAX, QUEUES_MAX},
    queues::QueueCounts,
    record::{Ends, Pause, QueueLimitsRecord},
    reply::Refusal,
    spec::Demand,
    units::Millis,
};

/// Into so many parts the time of a rate is divided, to keep how many attempts ended in each: it is recorded with every end.
const ENDS_KEPT: u64 = 16;

/// What jobs must share to be interchangeable for placement, and to be held together.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Line {
    pub(crate) queue: Arc<str>,
    pub(crate) demand: Demand,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Queues {
    by_name: BTreeMap<Arc<str>, HotQueue>,
    lines: usize,
    paused: usize,
    /// Queues with limits.
    limited: usize,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct HotQueue {
    /// How many live jobs have each line.
    lines: BTreeMap<ByDemand, u64>,
    pub(crate) counts: QueueCounts,
    pub(crate) pause: Option<Pause>,
    pub(crate) limits: QueueLimits,
    /// If it has a rate: when its last attempts ended.
    pub(crate) ends: Vec<Ends>,
    /// Whether nothing of it may start now, so that its lines are not looked at.
    is_held: bool,
}

/// A line, looked up by its demand within its queue.
#[derive(Debug, PartialEq, Eq)]
struct ByDemand(Arc<Line>);

impl Borrow<Demand> for ByDemand {
    fn borrow(&self) -> &Demand {
        &self.0.demand
    }
}

impl Ord for ByDemand {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.demand.cmp(&other.0.demand)
    }
}

impl PartialOrd for ByDemand {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Queues {
    /// Whether a job of this queue with this demand may come in.
    pub(crate) fn admit(&self, queue: &str, demand: &Demand) -> Result<(), Refusal> {
        self.admit_name(queue)?;
        if self.lines < DEMANDS_MAX || self.has_line(queue, demand) {
            Ok(())
        } else {
            Err(Refusal::DemandsAreExhausted)
        }
    }

    /// Whether jobs with all these queues and demands may come in together.
    pub(crate) fn admit_all<'j>(&self, jobs: impl Iterator<Item = (&'j str, &'j Demand)>) -> Result<(), Refusal> {
        let lines: BTreeSet<_> = jobs.filter(|(queue, demand)| !self.has_line(queue, demand)).collect();
        let queues: BTreeSet<_> =
            lines.iter().map(|(queue, _)| *queue).filter(|queue| self.find(queue).is_none()).collect();
        if queues.len() > QUEUES_MAX.saturating_sub(self.by_name.len()) {
            return Err(Refusal::QueuesAreExhausted);
        }
        if lines.len() > DEMANDS_MAX.saturating_sub(self.lines) { Err(Refusal::DemandsAreExhausted) } else { Ok(()) }
    }

    fn has_line(&self, queue: &str, demand: &Demand) -> bool {
        self.find(queue).is_some_and(|queue| queue.lines.contains_key(demand))
    }

    /// Whether one queue of this name more may be known.
    pub(crate) fn admit_name(&self, queue: &str) -> Result<(), Refusal> {
        let fits = self.by_name.len() < QUEUES_MAX || self.by_name.contains_key(queue);
        if fits { Ok(()) } else { Err(Refusal::QueuesAreExhausted) }
    }

    /// Whether this queue may have limits.
    pub(crate) fn admit_limits(&self, queue: &str) -> Result<(), Refusal> {
        let fits = self.limited < QUEUES_LIMITED_MAX || self.limits_of(queue).is_some();
        if fits { self.admit_name(queue) } else { Err(Refusal::LimitedQueuesAreExhausted) }
    }

    pub(crate) fn intern(&mut self, name: &str, demand: &Demand) -> Arc<Line> {
        let (name, queue) = self.enter(name);
        if let Some((line, _)) = queue.lines.get_key_value(demand) {
            let line = Arc::clone(&line.0);
            *queue.lines.get_mut(demand).expect("just found") += 1;
            return line;
        }
        let line = Arc::new(Line { queue: name, demand: demand.clone() });
        queue.lines.insert(ByDemand(Arc::clone(&line)), 1);
        self.lines += 1;
        line
    }

    pub(crate) fn release(&mut self, line: Arc<Line>) {
        let queue = self.by_name.get_mut(&line.queue).expect("R5: a live job's queue is known");
        let jobs = queue.lines.get_mut(&line.demand).expect("R5: a job's line is interned while it lives");
        *jobs -= 1;
        if *jobs == 0 {
            queue.lines.remove(&line.demand);
            self.lines -= 1;
            self.forget_idle(&line.queue);
        }
    }

    pub(crate) fn find(&self, queue: &str) -> Option<&HotQueue> {
        self.by_name.get(queue)
    }

    /// Every queue by name, from the first that follows another one on.
    pub(crate) fn after(&self, queue: Option<&str>) -> impl Iterator<Item = (&str, &HotQueue)> {
        use std::ops::Bound::{Excluded, Unbounded};
        let after = queue.map_or(Unbounded, Excluded);
        self.by_name.range::<str, _>((after, Unbounded)).map(|(name, queue)| (&**name, queue))
    }

    pub(crate) fn is_paused(&self, queue: &str) -> bool {
        self.paused > 0 && self.pause_of(queue).is_some()
    }

    /// Whether nothing of a queue may start now: it is paused, or as much of it runs as may.
    pub(crate) fn is_held(&self, queue: &str) -> bool {
        self.paused + self.limited > 0 && self.find(queue).is_some_and(|queue| queue.is_held)
    }

    /// Whether any queue has limits.
    pub(crate) const fn are_limited(&self) -> bool {
        self.limited > 0
    }

    /// The limits of a queue, if it has any.
    pub(crate) fn limits_of(&self, queue: &str) -> Option<&QueueLimits> {
        if self.limited == 0 {
            return None;
        }
        self.find(queue).map(|queue| &queue.limits).filter(|limits| !limits.is_empty())
    }

    /// How many jobs of a queue may start in a time, if that is limited.
    pub(crate) fn rate_of(&self, queue: &str) -> Option<Rate> {
        self.limits_of(queue)?.rate
    }

    /// When the last attempts of a queue with a rate ended.
    pub(crate) fn ends_of(&self, queue: &str) -> &[Ends] {
        self.find(queue).map_or(&[], |queue| &queue.ends)
    }

    /// How many of a queue's jobs may start now, if that is limited.
    pub(crate) fn room_in(&self, queue: &str) -> Option<u64> {
        let max = self.limits_of(queue)?.running_max?;
        self.find(queue).map(|queue| u64::from(max).saturating_sub(queue.counts.placed()))
    }

    pub(crate) fn pause_of(&self, queue: &str) -> Option<&Pause> {
        self.find(queue)?.pause.as_ref()
    }

    pub(crate) const fn paused(&self) -> usize {
        self.paused
    }

    /// Keeps when an attempt of a queue with a rate has ended, as long as that matters. Returns what is to be recorded.
    pub(crate) fn note_end(&mut self, name: &str, now: Millis) -> Option<QueueLimitsRecord> {
        let queue = self.by_name.get_mut(name)?;
        let rate = queue.limits.rate?;
        queue.ends.retain(|ends| now.since(ends.until).0 < rate.per_ms);
        let width = (rate.per_ms / ENDS_KEPT).max(1);
        let until = Millis((now.0 / width + 1) * width);
        match queue.ends.last_mut().filter(|last| last.until == until) {
            Some(last) => last.count = last.count.saturating_add(1),
            None => queue.ends.push(Ends { until, count: 1 }),
        }
        Some(QueueLimitsRecord { name: name.to_owned(), limits: queue.limits, ends: queue.ends.clone() })
    }

    /// Changes what operators say of a queue.
    pub(crate) fn change_entry(&mut self, name: &str, change: impl FnOnce(&mut HotQueue)) {
        let (_, queue) = self.enter(name);
        let had = (queue.pause.is_some(), !queue.limits.is_empty());
        change(queue);
        let has = (queue.pause.is_some(), !queue.limits.is_empty());
        self.paused = self.paused + usize::from(has.0) - usize::from(had.0);
        self.limited = self.limited + usize::from(has.1) - usize::from(had.1);
    }

    /// Whether the lines of a queue are held from now on, if that has changed, and which these are.
    pub(super) fn settle(&mut self, name: &str) -> Option<(bool, Vec<Arc<Line>>)> {
        let queue = self.by_name.get_mut(name)?;
        let is_held =
            queue.pause.is_some() || queue.limits.running_max.is_some_and(|max| queue.counts.placed() >= max.into());
        let changed = (queue.is_held != is_held).then(|| (is_held, queue.lines().cloned().collect()));
        queue.is_held = is_held;
        self.forget_idle(name);
        changed
    }

    pub(crate) fn count(&mut self, queue: &str, counts: QueueCounts) {
        self.change(queue, |known| known.with(counts));
    }

    pub(crate) fn uncount(&mut self, queue: &str, counts: QueueCounts) {
        self.change(queue, |known| known.without(counts));
    }

    fn change(&mut self, queue: &str, change: impl FnOnce(QueueCounts) -> QueueCounts) {
        let queue = self.by_name.get_mut(queue).expect("R5: a live job's queue is known");
        queue.counts = change(queue.counts);
    }

    fn enter(&mut self, name: &str) -> (Arc<str>, &mut HotQueue) {
        let known = self.by_name.get_key_value(name).map(|(name, _)| Arc::clone(name));
        let name = known.unwrap_or_else(|| Arc::from(name));
        match self.by_name.entry(Arc::clone(&name)) {
            Entry::Occupied(queue) => (name, queue.into_mut()),
            Entry::Vacant(place) => (name, place.insert(HotQueue::default())),
        }
    }

    fn forget_idle(&mut self, name: &str) {
        if self.by_name.get(name).is_some_and(|queue| queue.is_idle()) {
            self.by_name.remove(name);
        }
    }
}

impl HotQueue {
    pub(crate) fn lines(&self) -> impl Iterator<Item = &Arc<Line>> {
        self.lines.keys().map(|line| &line.0)
    }

    fn is_idle(&self) -> bool {
        self.lines.is_empty() && self.pause.is_none() && self.limits.is_empty()
    }
}

impl QueueCounts {
    /// One job; a task is counted by its array.
    pub(super) fn of_job(job: &HotJob) -> Self {
        let mut counts = Self::default();
        *match &job.stage {
            Stage::Pausing => &mut counts.pausing,
            Stage::Queued | Stage::Behind => &mut counts.waiting,
            Stage::Held => &mut counts.held,
            Stage::Placed(record) if record.stop_cause().is_some() => &mut counts.stopping,
            Stage::Placed(_) => &mut counts.running,
        } = 1;
        counts
    }

    /// All live tasks of an array.
    pub(super) fn of_array(array: &HotArray) -> Self {
        let (progress, tasks) = (&array.progress, &array.progress.counts);
        let queued = u64::from(tasks.waiting) + u64::from(tasks.queued);
        let mut counts = Self {
            pausing: tasks.backing_off.into(),
            running: tasks.running.into(),
            stopping: tasks.stopping.into(),
            ..Self::default()
        };
        match progress.state {
            ArrayState::Delayed { .. } | ArrayState::Blocked { .. } => counts.pausing += queued,
            _ if progress.paused.is_some() => counts.held += queued,
            _ => counts.waiting += queued,
        }
        counts
    }
}
