//! The current reference of each actor. A reference changes when a supervisor restarts the actor.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use quorla_ledger::{ids::NodeId, reply::Refusal, service::FailureCounts};
use ractor::ActorRef;
use tokio::sync::SetOnce;

use crate::scheduler::SchedulerMessage;

/// The current reference of each supervised actor. Clones share the seats.
#[derive(Clone, Debug, Default)]
pub(crate) struct Seats {
    scheduler: Arc<Mutex<Option<ActorRef<SchedulerMessage>>>>,
    /// The last term in which the Scheduler has heard of all nodes.
    all_reported_in: Arc<AtomicU64>,
    /// The nodes that the Scheduler has sent an attempt since Pools last looked.
    started_on: Arc<Mutex<BTreeSet<NodeId>>>,
    /// How attempts have ended on each node or worker since Services last looked.
    ends: Arc<Mutex<BTreeMap<NodeId, FailureCounts>>>,
    /// Why the ledger will not give this node an epoch.
    pub(crate) refusal: Arc<SetOnce<Refusal>>,
}

impl Seats {
    /// The Scheduler of this node, while there is one.
    pub(crate) fn scheduler(&self) -> Option<ActorRef<SchedulerMessage>> {
        self.scheduler.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// R81: whether every node has renewed its lease or has lapsed, since this node began to lead in this term.
    pub(crate) fn have_all_reported(&self, term: u64) -> bool {
        self.all_reported_in.load(Ordering::Relaxed) == term
    }

    /// For the Scheduler, once that is so.
    pub(crate) fn note_all_reported(&self, term: u64) {
        self.all_reported_in.store(term, Ordering::Relaxed);
    }

    /// For the Scheduler. Pools looks only once a second, and would take a node with short jobs for idle.
    pub(crate) fn note_start(&self, node: NodeId) {
        self.started_on.lock().unwrap_or_else(PoisonError::into_inner).insert(node);
    }

    /// The nodes that were noted since the last call.
    pub(crate) fn take_starts(&self) -> BTreeSet<NodeId> {
        std::mem::take(&mut *self.started_on.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// For the Scheduler: an attempt has ended by itself. Services judges canaries by that (R117).
    pub(crate) fn note_end(&self, node: NodeId, has_failed: bool) {
        self.ends.lock().unwrap_or_else(PoisonError::into_inner).entry(node).or_default().count(has_failed);
    }

    /// The ends that were noted since the last call.
    pub(crate) fn take_ends(&self) -> BTreeMap<NodeId, FailureCounts> {
        std::mem::take(&mut *self.ends.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Replaces the reference of the Scheduler.
    pub(crate) fn seat_scheduler(&self, scheduler: Option<ActorRef<SchedulerMessage>>) {
        *self.scheduler.lock().unwrap_or_else(PoisonError::into_inner) = scheduler;
    }
}
