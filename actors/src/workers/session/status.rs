//! The life cycle of a session, from its opening until its agent has stopped, and the methods that Host and Workers
//! use.

use std::time::Duration;

use quorla_ledger::{reply::Refusal, units::Millis};
use ractor::ActorRef;

use super::WorkerSession;
use crate::{agent::AgentMessage, workers::OpenError};

/// Where a session is in its life cycle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Status {
    /// Its agent has no epoch yet.
    Opening,
    /// The worker has an epoch, and takes calls.
    Open,
    /// The worker has asked to close the session.
    Leaving,
    /// Its agent has stopped, or the ledger refused to register it.
    Gone(Option<Refusal>),
}

impl Status {
    pub(super) const fn is_gone(&self) -> bool {
        matches!(self, Self::Gone(_))
    }
}

impl WorkerSession {
    /// Resolves when the worker has an epoch, or the session has ended without one.
    pub(crate) async fn opened(&self) -> Result<(), OpenError> {
        let mut status = self.status.subscribe();
        let seen = status.wait_for(|status| *status != Status::Opening).await.map(|status| status.clone());
        match seen {
            Ok(Status::Gone(Some(refusal))) => Err(OpenError::Refused(refusal)),
            Ok(Status::Gone(None)) | Err(_) => Err(OpenError::NoAnswer),
            Ok(_) => Ok(()),
        }
    }

    /// Whether it has an epoch.
    pub(crate) fn is_open(&self) -> bool {
        matches!(*self.status.borrow(), Status::Open | Status::Leaving)
    }

    /// Gives a worker that repeats its request to open until `at` for its first poll.
    pub(crate) fn keep_alive_until(&self, at: Millis) {
        let mut state = self.state();
        state.lease.keep_alive_until(at, self.replica.boot_time());
    }

    /// Notes that the agent's lease now ends at `until`. The first lease means that the worker has an epoch.
    pub(super) fn extend_lease(&self, until: Millis) {
        self.state().lease.extend(until);
        self.status.send_if_modified(|status| {
            let is_first = *status == Status::Opening;
            if is_first {
                *status = Status::Open;
            }
            is_first
        });
        self.changed.notify_waiters();
    }

    /// Sets the session's agent, once.
    pub(crate) fn set_agent(&self, agent: ActorRef<AgentMessage>) {
        self.agent.set(agent).expect("a session has one agent");
    }

    /// Its agent, once there is one.
    pub(crate) fn agent(&self) -> Option<&ActorRef<AgentMessage>> {
        self.agent.get()
    }

    /// Resolves when the worker asks to close the session, or the session has ended.
    pub(crate) async fn leaves(&self) {
        let mut status = self.status.subscribe();
        // Can't fail: this session owns the sender.
        let _ = status.wait_for(|status| *status == Status::Leaving || status.is_gone()).await;
    }

    /// Resolves when the worker's lease has expired, so that its calls count as stopped (R16).
    pub(crate) async fn expired(&self) {
        loop {
            let now = self.replica.boot_time();
            let Millis(remaining) = self.state().lease.remaining(now);
            if remaining == 0 {
                return;
            }
            tokio::time::sleep(Duration::from_millis(remaining)).await;
        }
    }

    /// Tells the worker, in the next reply, that it gets no new calls here.
    pub(crate) fn announce_closing(&self) {
        self.state().is_closing = true;
        self.changed.notify_waiters();
    }

    /// Refuses all polls from now on. The worker reports its remaining calls to another node.
    pub(crate) fn shut(&self) {
        self.state().is_shut = true;
        self.changed.notify_waiters();
    }

    /// Whether the worker has no calls.
    pub(crate) fn is_idle(&self) -> bool {
        self.state().calls.is_idle()
    }

    /// Ends the session because its agent has stopped or was refused, and wakes all requests that wait on it.
    pub(crate) fn end(&self, refusal: Option<Refusal>) {
        {
            let mut state = self.state();
            state.is_shut = true;
            state.calls.give_up();
            state.calls.forget_ends();
        }
        self.status.send_if_modified(|status| {
            let is_news = !status.is_gone();
            if is_news {
                *status = Status::Gone(refusal);
            }
            is_news
        });
        self.changed.notify_waiters();
    }
}
