//! One worker's desk: where it asks for work, and hands in what came of it.
//!
//! Its agent is like that of a node, and runs calls as attempts; Host starts both and sees them off. The desk holds
//! what lies between the worker's questions, and is gone with its agent: then the worker opens itself anew, as another
//! one. Upholds R16 towards the worker: it is told of no more time than the agent's lease has.

use std::{
    fmt,
    ops::ControlFlow,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
    time::Duration,
};

use quorla_ledger::{
    ids::{Fence, JobId},
    outcome::{AttemptEnd, Tail, Tails},
    units::Millis,
};
use ractor::ActorRef;
use tokio::{
    sync::{Notify, oneshot, watch},
    time::{Instant, timeout_at},
};

use crate::{agent::AgentMessage, replica::Replica};

use calls::Calls;
use lease::WorkerLease;
pub use outbox::SessionOrder;
use status::Status;

mod attempts;
mod backlog;
mod calls;
mod lease;
mod outbox;
mod status;

/// What a worker is told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// What there is to do, in its order; at most 160 orders and 1 MiB of input, the rest follows.
    pub orders: Vec<SessionOrder>,
    /// What the next question follows on.
    pub next: u64,
    /// So long from its question the worker may go on with what it has.
    pub lease_left: Millis,
    /// Whether anything new comes from another node.
    pub closing: bool,
}

/// How a call ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallEnded {
    /// The job.
    pub job: JobId,
    /// The attempt.
    pub fence: Fence,
    /// How: code 0 with a result, another one with a failure, or given up.
    pub end: AttemptEnd,
    /// The result as standard output, the message of a failure as standard error.
    pub tails: Tails,
}

/// See the module.
pub struct WorkerSession {
    replica: Arc<dyn Replica>,
    state: Mutex<State>,
    /// Rings for the question that waits.
    changed: Notify,
    status: watch::Sender<Status>,
    agent: OnceLock<ActorRef<AgentMessage>>,
}

struct State {
    calls: Calls,
    lease: WorkerLease,
    /// How often the worker asked. Only its newest question counts.
    polls: u64,
    is_closing: bool,
    /// Whether an answer said so.
    sent_closing: bool,
    /// Whether nobody is answered any more.
    is_shut: bool,
}

/// A worker's question for work.
struct Poll {
    number: u64,
    after: u64,
    polled_at: Millis,
}

impl WorkerSession {
    /// The desk of a worker that must ask until then.
    pub(crate) fn new(replica: Arc<dyn Replica>, expected_by: Millis) -> Self {
        let (calls, lease) = (Calls::default(), WorkerLease::expected_by(expected_by));
        let state = State { calls, lease, polls: 0, is_closing: false, sent_closing: false, is_shut: false };
        let (changed, status) = (Notify::new(), watch::Sender::new(Status::Opening));
        Self { replica, state: Mutex::new(state), changed, status, agent: OnceLock::new() }
    }

    /// What there is to do after the orders up to `after`, which came. Waits while there is nothing, until that time at
    /// most, and no longer than about half of the lease that the worker was told of. Nothing: this worker is gone, and
    /// so is its lease.
    ///
    /// A newer question takes the place of an older one, which is answered without orders.
    pub async fn take(&self, after: u64, until: Instant) -> Option<Page> {
        let poll = self.begin_poll(after);
        loop {
            // Made before the look, so that it hears of whatever comes after that.
            let changed = self.changed.notified();
            match self.try_answer(&poll, until) {
                ControlFlow::Break(answer) => return answer,
                ControlFlow::Continue(at) => {
                    // Whether it rang or the time has come, the next look tells.
                    let _ = timeout_at(at, changed).await;
                }
            }
        }
    }

    /// Keeps what a call printed until its end is handed in. Ignores calls that the worker does not have.
    pub fn note_printed(&self, job: JobId, fence: Fence, printed: Tail) {
        self.state().calls.note_printed(job, fence, printed);
    }

    /// Whether the worker has this call.
    pub fn has(&self, job: JobId, fence: Fence) -> bool {
        self.state().calls.is_of(fence, job)
    }

    /// Resolves when the worker is gone.
    pub async fn gone(&self) {
        let mut status = self.status.subscribe();
        // The sender is this desk's.
        let _ = status.wait_for(Status::is_gone).await;
    }

    /// Takes in how calls ended; returns once the ledger has that. Of a call that is not the worker's any more, it
    /// wants nothing. False where this node can't have all of it recorded any more: the ledger may take it from another.
    pub async fn report(&self, ends: Vec<CallEnded>) -> bool {
        let mut are_recorded = true;
        for recorded in self.end_calls(ends) {
            are_recorded &= recorded.await.is_ok();
        }
        are_recorded
    }

    /// The worker says good-bye: it gets nothing new, and what it has may end. Returns once the ledger has forgotten
    /// it.
    pub async fn close(&self) {
        self.status.send_if_modified(|status| {
            let stays = !status.is_gone();
            if stays {
                *status = Status::Leaving;
            }
            stays
        });
        self.announce_closing();
        self.gone().await;
    }

    fn begin_poll(&self, after: u64) -> Poll {
        let polled_at = self.replica.boot_time();
        let (number, begun, deferred) = {
            let mut state = self.state();
            let begun = state.calls.acknowledge(after);
            state.polls += 1;
            (state.polls, begun, state.calls.next_deferred())
        };
        // An agent that is gone takes the desk along.
        if let Some(agent) = self.agent().filter(|_| !begun.is_empty()) {
            drop(agent.cast(AgentMessage::Started(begun)));
        }
        if let Some(agent) = self.agent().filter(|_| !deferred.is_empty()) {
            drop(agent.cast(AgentMessage::Fetch(deferred)));
        }
        self.changed.notify_waiters();
        Poll { number, after, polled_at }
    }

    /// The answer to a question, or when to look again.
    fn try_answer(&self, poll: &Poll, until: Instant) -> ControlFlow<Option<Page>, Instant> {
        let (now, instant) = (self.replica.boot_time(), Instant::now());
        let mut state = self.state();
        // R16: what a silent worker had runs elsewhere, or will soon. It is not told to go on.
        if state.is_shut || state.lease.is_expired(now) {
            return ControlFlow::Break(None);
        }
        let due_at = state.lease.due_at();
        if state.has_news_for(poll) || until <= instant || due_at.is_some_and(|due_at| due_at <= now) {
            return ControlFlow::Break(Some(state.answer(poll, now)));
        }
        let due = due_at.map(|due_at| instant + Duration::from_millis(due_at.since(now).0));
        ControlFlow::Continue(due.map_or(until, |due| due.min(until)))
    }

    fn end_calls(&self, ends: Vec<CallEnded>) -> Vec<oneshot::Receiver<()>> {
        let mut state = self.state();
        let recorded = ends.into_iter().map(|ended| state.calls.end(ended.fence, (ended.end, ended.tails)));
        recorded.flatten().collect()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn has_news_for(&self, poll: &Poll) -> bool {
        poll.number != self.polls || self.calls.has_orders() || self.is_closing != self.sent_closing
    }

    fn answer(&mut self, poll: &Poll, now: Millis) -> Page {
        let closing = self.is_closing;
        if poll.number != self.polls {
            let lease_left = self.lease.grant_to_superseded(poll.polled_at);
            return Page { orders: Vec::new(), next: poll.after, lease_left, closing };
        }
        self.sent_closing = closing;
        let (lease_left, (orders, next)) = (self.lease.grant(poll.polled_at, now), self.calls.page());
        Page { orders, next, lease_left, closing }
    }
}

impl fmt::Debug for WorkerSession {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Desk").field("standing", &*self.status.borrow()).finish_non_exhaustive()
    }
}
