//! Whether a worker is there, from its opening until its agent is gone: what Host sees of a desk.

use std::time::Duration;

use quorla_ledger::{reply::Refusal, units::Millis};
use ractor::ActorRef;

use super::WorkerSession;
use crate::{agent::AgentMessage, workers::OpenError};

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Status {
    /// Its agent has no epoch yet.
    Opening,
    /// It works.
    Open,
    /// It said good-bye.
    Leaving,
    /// Its agent is gone, or was refused.
    Gone(Option<Refusal>),
}

impl Status {
    pub(super) const fn is_gone(&self) -> bool {
        matches!(self, Self::Gone(_))
    }
}

impl WorkerSession {
    /// Resolves when the worker has its epoch, or gets none.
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

    /// The worker is there, though it can't ask for work yet; it must have by then.
    pub(crate) fn keep_alive_until(&self, at: Millis) {
        let now = self.replica.boot_time();
        self.state().lease.keep_alive_until(at, now);
    }

    /// The agent's lease goes on until then. With the first one it has its epoch.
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

    /// Seats its agent.
    pub(crate) fn set_agent(&self, agent: ActorRef<AgentMessage>) {
        self.agent.set(agent).expect("a desk has one agent");
    }

    /// Its agent, once there is one.
    pub(crate) fn agent(&self) -> Option<&ActorRef<AgentMessage>> {
        self.agent.get()
    }

    /// Resolves when the worker says good-bye, or its agent is gone.
    pub(crate) async fn leaves(&self) {
        let mut status = self.status.subscribe();
        // The sender is this desk's.
        let _ = status.wait_for(|status| *status == Status::Leaving || status.is_gone()).await;
    }

    /// Resolves when the worker has been silent until all that it was told of the lease is over: what it had has
    /// stopped (R16).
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

    /// The worker gets nothing new here, and is told so.
    pub(crate) fn announce_closing(&self) {
        self.state().is_closing = true;
        self.changed.notify_waiters();
    }

    /// Nobody can ask here any more, and what the worker still has it reports at another node.
    pub(crate) fn shut(&self) {
        self.state().is_shut = true;
        self.changed.notify_waiters();
    }

    /// Whether the worker has no calls.
    pub(crate) fn is_idle(&self) -> bool {
        self.state().calls.is_idle()
    }

    /// Its agent is gone, or was refused: whoever waits here is told.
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
