//! How many jobs of queues with a rate may start now (R50).
//!
//! Each start takes a permit. The permit is free again when the time of the rate has passed since the node reported the start, or
//! since the end of an attempt whose start was never reported. Only the leader keeps count, by its boot clock, which never jumps.
//! Nodes tell a new leader what has started there, so to that leader all of it has just started. The ledger knows when the last
//! attempts ended.

use std::collections::BTreeMap;

use quorla_api::Rate;
use quorla_ledger::{
    defect::Defect,
    ids::{Fence, JobId, TeamId},
    ledger::Ledger,
    queues::QueueName,
    record::Ends,
    reply::Assigned,
    units::Millis,
};

/// How far ledger time may have jumped ahead of real time.
const JUMP_MS_MAX: u64 = 10_000;

/// The starts that each queue with a rate has left.
#[derive(Debug, Default)]
pub(super) struct Permits {
    queues: BTreeMap<Queue, QueuePermits>,
    /// Starts that were reported before the answer to their assignment arrived.
    early: BTreeMap<Fence, Millis>,
    /// All attempts up to this one were looked at.
    seen: Fence,
    /// Whether this leader has looked at the ledger before.
    has_observed: bool,
    defect: Defect,
}

/// A queue of a team.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Queue {
    team: TeamId,
    name: String,
}

/// A queue with a rate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rated {
    /// The queue.
    pub queue: Queue,
    /// Its rate when a start was proposed.
    pub rate: Rate,
}

/// The permits of one queue that are taken.
#[derive(Debug, Default)]
struct QueuePermits {
    /// Assignments that were proposed and not answered yet.
    proposed: u64,
    attempts: BTreeMap<Fence, Permit>,
    /// When the permits become free of attempts that ended under an earlier leader.
    ended: Vec<Millis>,
}

#[derive(Debug)]
struct Permit {
    job: JobId,
    /// None: the start was not reported yet.
    free_at: Option<Millis>,
}

impl From<QueueName<'_>> for Queue {
    fn from(QueueName { team, name }: QueueName<'_>) -> Self {
        Self { team, name: name.to_owned() }
    }
}

impl Permits {
    pub(super) fn new(defect: Defect) -> Self {
        Self { defect, ..Self::default() }
    }

    /// Compares what is known with what runs.
    pub(super) fn observe(&mut self, ledger: &Ledger, now: Millis) {
        let has_observed = std::mem::replace(&mut self.has_observed, true);
        let rates: BTreeMap<Queue, Rate> = ledger.queue_rates().map(|(queue, rate)| (queue.into(), rate)).collect();
        if rates.is_empty() {
            (self.queues, self.early) = (BTreeMap::new(), BTreeMap::new());
            return;
        }
        self.queues.retain(|queue, _| rates.contains_key(queue));
        let new: Vec<&Queue> = rates.keys().filter(|queue| !self.queues.contains_key(*queue)).collect();
        self.queues.extend(new.iter().map(|queue| ((*queue).clone(), QueuePermits::default())));
        // Nodes do not report what had started before its queue got a rate.
        let started_at = has_observed.then_some(now);
        self.take_running(ledger, &rates, &new, started_at);
        if !has_observed {
            self.take_ended(ledger, &rates, now);
        }
        for (queue, taken) in &mut self.queues {
            let free_at = now.after(Millis(rates[queue].per_ms));
            taken.attempts.retain(|fence, permit| {
                let runs = || ledger.running(permit.job).and_then(|record| record.state.placed());
                if permit.free_at.is_none() && runs().is_none_or(|placed| placed.fence != *fence) {
                    permit.free_at = Some(free_at);
                }
                permit.free_at.is_none_or(|free_at| free_at > now)
            });
            taken.ended.retain(|free_at| *free_at > now);
        }
    }

    /// Takes permits for attempts that are not known yet: those that were assigned since the last look, and all of new queues.
    fn take_running(
        &mut self,
        ledger: &Ledger,
        rates: &BTreeMap<Queue, Rate>,
        new: &[&Queue],
        new_since: Option<Millis>,
    ) {
        let seen = self.seen;
        let from = if new.is_empty() { Fence(seen.0 + 1) } else { Fence(0) };
        for (fence, job) in ledger.places().flat_map(|place| place.held().range(from..)) {
            self.seen = self.seen.max(*fence);
            let Some(record) = ledger.running(*job).filter(|_| !self.defect.is(Defect::PermitsForgotten)) else {
                continue;
            };
            let queue = Queue::from(record.queue_name());
            let is_new = new.contains(&&queue);
            let Some(taken) = self.queues.get_mut(&queue).filter(|_| is_new || *fence > seen) else { continue };
            let started_at = self.early.remove(fence).or(new_since.filter(|_| is_new));
            let free_at = started_at.map(|at| at.after(Millis(rates[&queue].per_ms)));
            taken.attempts.entry(*fence).or_insert(Permit { job: *job, free_at });
        }
        // What is left of these was reported for other queues.
        self.early = self.early.split_off(&Fence(self.seen.0 + 1));
    }

    /// Takes permits for attempts that started under an earlier leader and have ended since.
    fn take_ended(&mut self, ledger: &Ledger, rates: &BTreeMap<Queue, Rate>, now: Millis) {
        let is_forgotten = self.defect.is(Defect::PermitsForgotten);
        for (queue, taken) in self.queues.iter_mut().filter(|_| !is_forgotten) {
            let rate = rates[queue];
            let free_at = |ends: &Ends| {
                // Ledger time may have jumped a little.
                let passed = ledger.clock().since(ends.until).0.saturating_sub(JUMP_MS_MAX);
                let free_at = now.after(Millis(rate.per_ms.saturating_sub(passed)));
                std::iter::repeat_n(free_at, usize::try_from(ends.count.min(rate.starts)).expect("a rate is bounded"))
            };
            taken.ended = ledger.queue_ends(queue.team, &queue.name).iter().flat_map(free_at).collect();
        }
    }

    /// How many jobs of a queue may start now.
    pub(super) fn left(&self, queue: &Queue, rate: Rate) -> u64 {
        let Some(taken) = self.queues.get(queue) else { return 0 };
        let attempts = u64::try_from(taken.attempts.len() + taken.ended.len()).expect("a length fits 64 bits");
        u64::from(rate.starts).saturating_sub(taken.proposed + attempts)
    }

    /// A start in this queue is proposed.
    pub(super) fn propose(&mut self, queue: &Queue) {
        if let Some(taken) = self.queues.get_mut(queue) {
            taken.proposed += 1;
        }
    }

    /// The proposal was answered, with this attempt if it was accepted.
    pub(super) fn answered(&mut self, Rated { queue, rate }: &Rated, attempt: Option<Assigned>) {
        let early = attempt.and_then(|attempt| self.early.remove(&attempt.fence));
        let Some(taken) = self.queues.get_mut(queue) else { return };
        taken.proposed = taken.proposed.saturating_sub(1);
        if let Some(Assigned { job, fence, .. }) = attempt {
            let free_at = early.map(|at| at.after(Millis(rate.per_ms)));
            let permit = taken.attempts.entry(fence).or_insert(Permit { job, free_at });
            permit.free_at = permit.free_at.or(free_at);
        }
    }

    /// A node has reported the start of these attempts.
    pub(super) fn started(&mut self, fences: &[Fence], ledger: &Ledger, now: Millis) {
        if !self.has_observed {
            self.observe(ledger, now);
        }
        for fence in fences {
            let found = self.queues.iter_mut().find_map(|(queue, taken)| Some((queue, taken.attempts.get_mut(fence)?)));
            match found {
                Some((queue, permit)) => {
                    let free_at = ledger.queue_rate(queue.team, &queue.name).map(|rate| now.after(Millis(rate.per_ms)));
                    permit.free_at = permit.free_at.or(free_at);
                }
                None if *fence > self.seen => drop(self.early.insert(*fence, now)),
                None => {}
            }
        }
    }

    /// When the next permit is free, as far as that is known.
    pub(super) fn next_free_at(&self) -> Option<Millis> {
        let taken = self.queues.values();
        let attempts = taken.clone().flat_map(|taken| taken.attempts.values()).filter_map(|permit| permit.free_at);
        attempts.chain(taken.flat_map(|taken| &taken.ended).copied()).min()
    }
}
