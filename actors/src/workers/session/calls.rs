//! The calls that a worker has or is to have.
//!
//! Owns when one of them is over: its end was handed in, it was taken back before the worker heard of it, or nobody
//! wants it and the worker knows that. Any other keeps its place, stopped or not (R18). Refuses to know who asks, and
//! when.

use std::collections::BTreeMap;

use quorla_ledger::{
    ids::{Fence, JobId},
    outcome::{AttemptEnd, Tail, Tails},
    units::Millis,
};
use tokio::sync::oneshot;

use super::{
    backlog::Backlog,
    outbox::{Outbox, SessionOrder},
};
use crate::{holdings::KillHow, messages::Start};

/// How a call ended, and what it gave.
pub(super) type Ended = (AttemptEnd, Tails);

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Calls {
    outbox: Outbox,
    backlog: Backlog,
    open: BTreeMap<Fence, Call>,
    /// Ends that the ledger is not known to have, with whoever waits for that.
    unrecorded: BTreeMap<Fence, Vec<oneshot::Sender<()>>>,
}

#[derive(Debug)]
struct Call {
    job: JobId,
    /// Where its end goes. A call whose sender goes is given up.
    end: oneshot::Sender<Ended>,
    grace: Millis,
    /// Whether the ledger has nothing of it any more, so that it keeps no place.
    is_unwanted: bool,
    /// What it printed, to be recorded with its end.
    printed: Tail,
}

impl Calls {
    /// Whether a call comes in with its input. One for which there is no room is left, and comes later.
    pub(super) fn admits(&mut self, start: &Start) -> bool {
        let Start { order, work, .. } = start;
        self.has(order.fence) || self.backlog.admits(order.fence, work.stdin.len(), self.outbox.input_bytes())
    }

    /// Calls that were left, and for which there is room now.
    pub(super) fn next_deferred(&mut self) -> Vec<Fence> {
        self.backlog.next(self.outbox.input_bytes())
    }

    /// Whether this call comes once there is room for it.
    pub(super) fn is_deferred(&self, fence: Fence) -> bool {
        self.backlog.has(fence)
    }

    /// Has the worker run a call, whose end comes out of what this gives.
    pub(super) fn run(&mut self, start: Box<Start>) -> oneshot::Receiver<Ended> {
        let (end, ended) = oneshot::channel();
        let (job, grace) = (start.order.job, start.work.kill.grace);
        self.open.insert(start.order.fence, Call { job, end, grace, is_unwanted: false, printed: Tail::default() });
        self.outbox.run(start);
        ended
    }

    /// Has the worker stop a call.
    pub(super) fn stop(&mut self, fence: Fence, how: KillHow) {
        let Some(call) = self.open.get_mut(&fence) else { return };
        call.is_unwanted |= how == KillHow::Now;
        let grace = if how == KillHow::WithGrace && !call.is_unwanted { call.grace } else { Millis(0) };
        if !self.outbox.stop(fence, grace) {
            self.open.remove(&fence);
        }
    }

    /// The worker has all orders up to that one. Gives the calls that have begun with that, of queues with a rate.
    pub(super) fn acknowledge(&mut self, upto: u64) -> Vec<Fence> {
        let mut begun = Vec::new();
        for order in self.outbox.acknowledge(upto) {
            match order {
                SessionOrder::Run(start) => begun.extend(start.work.is_rated.then_some(start.order.fence)),
                SessionOrder::Stop { fence, .. } if self.open.get(&fence).is_some_and(|call| call.is_unwanted) => {
                    self.open.remove(&fence);
                }
                SessionOrder::Stop { .. } => {}
            }
        }
        begun
    }

    /// Keeps what a call printed until its end is handed in. Ignores calls that the worker does not have.
    pub(super) fn note_printed(&mut self, job: JobId, fence: Fence, printed: Tail) {
        if let Some(call) = self.open.get_mut(&fence).filter(|call| call.job == job) {
            call.printed = printed;
        }
    }

    /// The worker hands in how a call ended. What this gives is told once the ledger has it, and loses its sender where
    /// nobody here will know any more; nothing for a call that is not, or no more, the worker's.
    pub(super) fn end(&mut self, fence: Fence, (end, mut tails): Ended) -> Option<oneshot::Receiver<()>> {
        if let Some(call) = self.open.remove(&fence) {
            self.outbox.forget(fence);
            self.unrecorded.insert(fence, Vec::new());
            if call.printed != Tail::default() {
                *tails.printed(&end.exit) = call.printed;
            }
            // An agent that is gone takes the desk along.
            let _ = call.end.send((end, tails));
        }
        let waiting = self.unrecorded.get_mut(&fence)?;
        let (recorded, receiver) = oneshot::channel();
        waiting.retain(|waiting| !waiting.is_closed());
        waiting.push(recorded);
        Some(receiver)
    }

    /// The ledger has the end of a call.
    pub(super) fn recorded(&mut self, fence: Fence) {
        for waiting in self.unrecorded.remove(&fence).into_iter().flatten() {
            // Whoever has given up waiting asks again.
            let _ = waiting.send(());
        }
    }

    /// The worker has none of them any more.
    pub(super) fn give_up(&mut self) {
        self.outbox.clear();
        self.backlog.clear();
        self.open.clear();
    }

    /// Nobody is to wait for the ledger any more.
    pub(super) fn forget_ends(&mut self) {
        self.unrecorded.clear();
    }

    /// What the worker is to be told, and what it says once that came.
    pub(super) fn page(&mut self) -> (Vec<SessionOrder>, u64) {
        self.outbox.page()
    }

    /// Whether there is something to tell the worker.
    pub(super) fn has_orders(&self) -> bool {
        !self.outbox.is_empty()
    }

    /// Whether the worker may have this call, or get it.
    pub(super) fn has(&self, fence: Fence) -> bool {
        self.open.contains_key(&fence)
    }

    /// Whether the worker may have this call of this job.
    pub(super) fn is_of(&self, fence: Fence, job: JobId) -> bool {
        self.open.get(&fence).is_some_and(|call| call.job == job)
    }

    /// Whether the worker has said that it has this call.
    pub(super) fn has_begun(&self, fence: Fence) -> bool {
        self.has(fence) && !self.outbox.has_to_run(fence)
    }

    /// Whether it has none, and gets none that was left.
    pub(super) fn is_idle(&self) -> bool {
        self.open.is_empty() && self.backlog.is_empty()
    }

    /// How many calls it may have.
    pub(super) fn len(&self) -> usize {
        self.open.len()
    }
}
