//! What an agent holds: its epoch's lease and attempts, reconciled with what leaders say (R15, R16).
//!
//! Decides which attempt is spawned, killed and reported, and when the node has to register again. It does not know how
//! processes run and how messages travel; time is the node's boot-time clock, passed in. Orders may be lost, repeated
//! and overtaken: each input is idempotent, and a full set repairs whatever was missed.
//!
//! On the agent's side, it upholds I3 (an ended attempt is never started again) and I5 (nothing runs past the lease,
//! and a new epoch is requested only once the last process of the old one is gone). Every attempt is reported until it
//! is recorded.

use std::collections::{BTreeMap, BTreeSet};

use quorla_ledger::{
    command::EndAttempt,
    ids::{BootId, Epoch, Fence, JobId, NodeId},
    limits::NODE_SLOTS_MAX,
    outcome::{AttemptEnd, Exit, Tails},
    units::Millis,
};

use crate::{
    digest::HeldDigest,
    lease::LeaseTerms,
    messages::{Order, Renewal},
};

use held::{HeldAttempt, LiveAttempt, UnrecordedAttempt};
use memory::{EndedMemory, PastAttempt};
use tenure::Tenure;

mod held;
mod memory;
mod reconcile;
mod survivors;
mod tenure;

/// Pause before a registration without an answer is repeated.
const REGISTER_RETRY: Millis = Millis(1_000);
/// Attempts held at once: a node's slots, and as many again whose recorded end has not come back yet.
const HELD_MAX: u64 = 2 * NODE_SLOTS_MAX;

/// What the agent does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Proposes `RegisterNode` with this boot id; answered by [`Holdings::registered`].
    Register {
        /// Stays the same until it is answered, and is never reused.
        boot: BootId,
    },
    /// Sends it to the leader; dropped where there is no link.
    SendRenewal(Renewal),
    /// The lease lasts until then: the warden kills everything afterwards.
    LeaseUntil(Millis),
    /// Runs the attempt; answered by [`Holdings::exited`], also when it could not start.
    Spawn(Order),
    /// Ends a spawned attempt; answered by [`Holdings::exited`].
    Kill {
        /// The attempt.
        fence: Fence,
        /// By force at once, or by its signal first.
        how: KillHow,
    },
    /// Sends it to the leader; answered by [`Holdings::recorded`].
    Report(Box<EndAttempt>),
    /// Asks the leader to send the start of these.
    Fetch {
        /// The epoch.
        epoch: Epoch,
        /// The attempts.
        fences: Vec<Fence>,
    },
}

/// How an attempt is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KillHow {
    /// By the job's signal, then by force after its grace.
    WithGrace,
    /// By force at once. Its end is reported as usual.
    WithoutGrace,
    /// By force at once. Its end is not needed any more.
    Now,
}

/// The lease and the attempts of one agent.
#[derive(Debug)]
pub struct Holdings {
    terms: LeaseTerms,
    boot: BootId,
    /// Whether its first epoch is its last.
    ends_with_epoch: bool,
    draining: bool,
    standing: EpochState,
    held: BTreeMap<Fence, HeldAttempt>,
    memory: EndedMemory,
}

#[derive(Debug)]
enum EpochState {
    /// Waits for its epoch.
    Registering { first_sent_at: Millis, sent_at: Millis },
    /// Has an epoch.
    Registered(Tenure),
    /// Its epoch is over, and these processes of it are being killed.
    Clearing { left: BTreeSet<Fence> },
    /// Has no epoch, and wants none.
    Closed,
}

/// The inputs. Each takes its arrival time, and returns the actions to perform in order.
impl Holdings {
    /// The state at the start of a node's process. `boot` is random; later epochs of this process count up from it.
    pub fn begin(terms: LeaseTerms, boot: BootId, now: Millis) -> (Self, Vec<Output>) {
        let standing = EpochState::Registering { first_sent_at: now, sent_at: now };
        let held = BTreeMap::new();
        let memory = EndedMemory::default();
        let holdings = Self { terms, boot, ends_with_epoch: false, draining: false, standing, held, memory };
        (holdings, vec![Output::Register { boot }])
    }

    /// Limits it to one epoch: a worker that is cut off returns as a new worker.
    #[must_use]
    pub fn for_one_epoch(self) -> Self {
        Self { ends_with_epoch: true, ..self }
    }

    /// The ledger gave that boot id an epoch. It counts from when the id was first sent.
    pub fn registered(&mut self, boot: BootId, node: NodeId, epoch: Epoch, now: Millis) -> Vec<Output> {
        let EpochState::Registering { first_sent_at, .. } = self.standing else { return Vec::new() };
        if boot != self.boot {
            return Vec::new();
        }
        let tenure = Tenure::begun(node, epoch, self.terms, first_sent_at, now);
        let lease = tenure.holds(now).then_some(Output::LeaseUntil(tenure.until()));
        self.standing = EpochState::Registered(tenure);
        lease.into_iter().chain(self.renew(now)).collect()
    }

    /// The ledger refused that boot id as stale: its epoch lapsed before its agent heard of it, or a later one is known.
    ///
    /// `latest` is the newest boot id of this node that its own replica knows; the next one lies above it.
    pub fn registration_is_stale(&mut self, boot: BootId, latest: BootId, now: Millis) -> Vec<Output> {
        if boot != self.boot || !matches!(self.standing, EpochState::Registering { .. }) {
            return Vec::new();
        }
        self.boot = self.boot.max(latest);
        self.register(now)
    }

    /// A link to a leader was opened. Repeats the messages that an earlier link may have lost.
    pub fn link_opened(&mut self, now: Millis) -> Vec<Output> {
        let reports = self.held.values_mut().filter_map(|held| held.ended_mut().map(|ended| ended.report(now)));
        let reports: Vec<_> = reports.map(Output::Report).collect();
        self.renew(now).into_iter().chain(reports).collect()
    }

    /// The leader acknowledged a renewal behind a quorum round.
    pub fn acknowledged(&mut self, epoch: Epoch, sequence: u64, now: Millis) -> Option<Output> {
        let tenure = self.tenure_mut(epoch)?;
        tenure.acknowledged(sequence, now).map(Output::LeaseUntil)
    }

    /// The leader's ledger says that the epoch is over.
    pub fn epoch_is_over(&mut self, epoch: Epoch, now: Millis) -> Vec<Output> {
        if self.tenure_mut(epoch).is_some() { self.abandon(now) } else { Vec::new() }
    }

    /// An attempt to run. The caller keeps what to run beside it.
    pub fn start(&mut self, order: Order, now: Millis) -> Option<Output> {
        if !self.accepts_order(order.epoch, order.as_of, now) {
            return None;
        }
        if let Some(held) = self.held.get_mut(&order.fence) {
            held.seen_at(order.as_of);
            return None;
        }
        match self.memory.of(order.fence) {
            PastAttempt::Ended => None,
            PastAttempt::Forgotten => Some(self.give_up(order.job, order.fence, order.as_of, false, now)),
            PastAttempt::New if self.draining || self.is_full() => None,
            PastAttempt::New => {
                let running =
                    LiveAttempt { job: order.job, as_of: order.as_of, stopping: false, kill: None, is_spared: false };
                self.held.insert(order.fence, HeldAttempt::Running(running));
                Some(Output::Spawn(order))
            }
        }
    }

    /// A spawned attempt is gone, its whole process group with it.
    pub fn exited(&mut self, fence: Fence, end: AttemptEnd, tails: Tails, now: Millis) -> Vec<Output> {
        if let EpochState::Clearing { left } = &mut self.standing
            && left.remove(&fence)
        {
            return if left.is_empty() { self.register(now) } else { Vec::new() };
        }
        let Some(HeldAttempt::Running(running)) = self.held.get(&fence) else { return Vec::new() };
        let LiveAttempt { job, as_of, stopping, kill, .. } = *running;
        let verdict = stopping || kill.is_none();
        let exit = if verdict { end.exit } else { Exit::GivenUp };
        let end = AttemptEnd { exit, ..end };
        let report = EndAttempt { job, fence, end, tails, refill: !self.draining, asked: stopping };
        vec![self.ended(report, as_of, stopping, now)]
    }

    /// The ledger has recorded the end of this attempt, or no longer needs it.
    pub fn recorded(&mut self, fence: Fence, as_of: u64) {
        if matches!(self.held.get(&fence), Some(HeldAttempt::Ended(_))) {
            self.held.remove(&fence);
            self.memory.recorded(fence, as_of);
        }
    }

    /// A spawned attempt ended together with all others, and nothing can run any more. It is not reported: the end of
    /// the epoch tells the ledger about all of them at once.
    pub fn vanished(&mut self, fence: Fence) {
        if matches!(self.held.get(&fence), Some(HeldAttempt::Running(_))) {
            self.held.remove(&fence);
        }
        if let EpochState::Clearing { left } = &mut self.standing
            && left.remove(&fence)
            && left.is_empty()
        {
            self.standing = EpochState::Closed;
        }
    }

    /// Nothing new is started any more, and no epoch follows this one.
    pub fn close(&mut self) {
        self.draining = true;
        if matches!(self.standing, EpochState::Registering { .. }) {
            self.standing = EpochState::Closed;
        }
    }

    /// The node is about to stop: nothing new is started, what runs is ended with its grace and given up.
    pub fn drain(&mut self) -> Vec<Output> {
        self.close();
        self.kill_all(KillHow::WithGrace)
    }

    /// Kills all attempts, except those that were already killed at least as forcefully.
    pub fn kill_all(&mut self, how: KillHow) -> Vec<Output> {
        self.held.iter_mut().filter_map(|(fence, held)| held.kill(*fence, how)).collect()
    }

    /// Time passed.
    pub fn tick(&mut self, now: Millis) -> Vec<Output> {
        match &mut self.standing {
            EpochState::Registered(tenure) if tenure.is_over(now) => self.abandon(now),
            EpochState::Registered(tenure) => {
                let due = tenure.renew_at() <= now;
                let mut outputs: Vec<_> = if due { self.renew(now).into_iter().collect() } else { Vec::new() };
                let late = self.held.values_mut().filter_map(|held| held.ended_mut()?.report_when_due(now));
                outputs.extend(late.map(Output::Report));
                outputs
            }
            EpochState::Registering { sent_at, .. } if sent_at.after(REGISTER_RETRY) <= now => {
                *sent_at = now;
                vec![Output::Register { boot: self.boot }]
            }
            EpochState::Registering { .. } | EpochState::Clearing { .. } | EpochState::Closed => Vec::new(),
        }
    }
}

/// Getters.
impl Holdings {
    /// When the next [`Self::tick`] has something to do, as things stand.
    pub fn wakes_at(&self) -> Option<Millis> {
        match &self.standing {
            EpochState::Registered(tenure) => {
                let reports = self.held.values().filter_map(HeldAttempt::report_due_at);
                reports.chain([tenure.wakes_at()]).min()
            }
            EpochState::Registering { sent_at, .. } => Some(sent_at.after(REGISTER_RETRY)),
            EpochState::Clearing { .. } | EpochState::Closed => None,
        }
    }

    /// The node and epoch, while there is one.
    pub const fn tenure(&self) -> Option<(NodeId, Epoch)> {
        match &self.standing {
            EpochState::Registered(tenure) => Some((tenure.node, tenure.epoch)),
            _ => None,
        }
    }

    /// When the lease ends, while there is one.
    pub const fn lease_until(&self) -> Option<Millis> {
        match &self.standing {
            EpochState::Registered(tenure) => Some(tenure.until()),
            _ => None,
        }
    }

    /// Attempts whose process may be alive.
    pub fn running(&self) -> impl Iterator<Item = Fence> {
        let cleared = match &self.standing {
            EpochState::Clearing { left } => Some(left.iter().copied()),
            _ => None,
        };
        let held =
            self.held.iter().filter(|(_, held)| matches!(held, HeldAttempt::Running(_))).map(|(fence, _)| *fence);
        held.chain(cleared.into_iter().flatten())
    }

    /// Whether this attempt runs and was not told to stop.
    pub fn runs_undisturbed(&self, fence: Fence) -> bool {
        matches!(self.held.get(&fence), Some(HeldAttempt::Running(running)) if !running.stopping && running.kill.is_none())
    }

    /// Attempts that have ended, and whose end is not known to be recorded.
    pub fn unrecorded(&self) -> impl Iterator<Item = Fence> {
        self.held.iter().filter(|(_, held)| matches!(held, HeldAttempt::Ended(_))).map(|(fence, _)| *fence)
    }

    /// The digest of what is held, as the next renewal says it.
    pub fn digest(&self) -> HeldDigest {
        HeldDigest::of(self.held.iter().map(|(fence, held)| (*fence, held.is_stopping())))
    }

    /// Whether nothing runs and every end is recorded.
    pub fn is_empty(&self) -> bool {
        self.held.is_empty() && !matches!(self.standing, EpochState::Clearing { .. })
    }

    /// Whether it has no epoch and wants none.
    pub const fn is_closed(&self) -> bool {
        matches!(self.standing, EpochState::Closed)
    }
}

impl Holdings {
    fn tenure_mut(&mut self, epoch: Epoch) -> Option<&mut Tenure> {
        match &mut self.standing {
            EpochState::Registered(tenure) if tenure.epoch == epoch => Some(tenure),
            _ => None,
        }
    }

    /// Whether an order is valid: it is for this epoch, within its lease, and not older than the newest full set.
    fn accepts_order(&mut self, epoch: Epoch, as_of: u64, now: Millis) -> bool {
        !self.memory.supersedes(as_of) && self.tenure_mut(epoch).is_some_and(|tenure| tenure.holds(now))
    }

    fn is_full(&self) -> bool {
        u64::try_from(self.held.len()).expect("a length fits 64 bits") >= HELD_MAX
    }

    fn renew(&mut self, now: Millis) -> Option<Output> {
        let digest = self.digest();
        match &mut self.standing {
            EpochState::Registered(tenure) if !tenure.is_over(now) => {
                Some(Output::SendRenewal(tenure.renewal(digest, now)))
            }
            _ => None,
        }
    }

    /// Ends the epoch: everything but survivors is killed without grace and forgotten.
    fn abandon(&mut self, now: Millis) -> Vec<Output> {
        let mut left: BTreeSet<Fence> = self.running().collect();
        self.keep_only_survivors();
        left.retain(|fence| !self.held.contains_key(fence));
        self.memory = EndedMemory::default();
        if left.is_empty() {
            return self.register(now);
        }
        let kills = left.iter().map(|fence| Output::Kill { fence: *fence, how: KillHow::Now }).collect();
        self.standing = EpochState::Clearing { left };
        kills
    }

    /// Asks for a new epoch.
    fn register(&mut self, now: Millis) -> Vec<Output> {
        if self.draining || self.ends_with_epoch {
            self.standing = EpochState::Closed;
            return Vec::new();
        }
        self.boot = BootId(self.boot.0.wrapping_add(1));
        self.standing = EpochState::Registering { first_sent_at: now, sent_at: now };
        vec![Output::Register { boot: self.boot }]
    }

    /// Reports an attempt that does not run here without a verdict on its job, so that it runs elsewhere.
    fn give_up(&mut self, job: JobId, fence: Fence, as_of: u64, stopping: bool, now: Millis) -> Output {
        let end = AttemptEnd::given_up();
        let report = EndAttempt { job, fence, end, tails: Tails::default(), refill: !self.draining, asked: stopping };
        self.ended(report, as_of, stopping, now)
    }

    fn ended(&mut self, report: EndAttempt, as_of: u64, stopping: bool, now: Millis) -> Output {
        let fence = report.fence;
        let (ended, report) = UnrecordedAttempt::reported(report, as_of, stopping, now);
        self.held.insert(fence, HeldAttempt::Ended(ended));
        Output::Report(report)
    }
}

#[cfg(test)]
mod tests;
