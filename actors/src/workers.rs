//! Workers that are connected to this node: programs of users that run functions.
//!
//! To the ledger each is a place to work, with an epoch, a lease and attempts of its own; this node speaks for it. Owns
//! who has a desk here. Refuses to know how workers are reached, and what a call is made of.
//!
//! ```text
//! desk     where a worker asks for work and hands in what came of it
//! host     the actor that starts an agent for each, and sees it off
//! ```

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::future::join_all;
use quorla_ledger::{reply::Refusal, units::Millis};
use ractor::ActorRef;
use thiserror::Error;
use tokio::time::timeout;

use crate::{agent::ending, metrics, replica::Replica};

use host::HostMessage;
pub use session::{CallEnded, Page, SessionOrder, WorkerSession};

pub(crate) mod host;
mod session;

/// Workers that are connected to one node at a time.
pub const WORKERS_OPEN_MAX: usize = 256;
/// Of those, the workers of one owner, so that a single client leaves room for others.
pub const WORKERS_OPEN_OF_ONE_MAX: usize = 64;
/// How long a worker waits for its epoch.
const OPEN_MAX: Duration = Duration::from_secs(5);
/// How long a node that stops waits for calls that it told to end.
const STOP_MAX: Duration = Duration::from_secs(5);

/// What a worker says of itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Opening {
    /// Drawn by the worker, which comes back with another one.
    pub id: u128,
    /// Who it is, as its connection has shown.
    pub owner: [u8; 32],
    /// Its name for people, which no other worker and no node has.
    pub name: String,
    /// Calls that it takes at once.
    pub slots: u32,
    /// What constraints look at, its functions included.
    pub labels: BTreeMap<String, String>,
}

/// Why a worker can't work here.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum OpenError {
    /// The ledger does not take it.
    #[error("open a worker: the ledger refuses it: {0:?}")]
    Refused(Refusal),
    /// Whether it has been taken is not known; the same id may be used again.
    #[error("open a worker: the ledger did not answer")]
    NoAnswer,
    /// This node is stopping.
    #[error("open a worker: the node is stopping")]
    Closing,
    /// All places are taken, or all that its owner may have.
    #[error("open a worker: {WORKERS_OPEN_MAX}, or {WORKERS_OPEN_OF_ONE_MAX} of its owner, are connected to this node")]
    Exhausted,
}

/// See the module. Clones share the desks.
#[derive(Clone)]
pub struct Workers {
    shared: Arc<Shared>,
}

struct Shared {
    replica: Arc<dyn Replica>,
    /// A worker that says nothing for so long is gone.
    patience: Millis,
    registry: Mutex<Registry>,
}

#[derive(Default)]
struct Registry {
    open: BTreeMap<WorkerId, Arc<WorkerSession>>,
    host: Option<ActorRef<HostMessage>>,
    is_closing: bool,
}

/// A worker, to this node: nobody gets at another one's by its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct WorkerId {
    id: u128,
    owner: [u8; 32],
}

impl Workers {
    /// Nobody yet.
    pub(crate) fn new(replica: Arc<dyn Replica>, patience: Millis) -> Self {
        Self { shared: Arc::new(Shared { replica, patience, registry: Mutex::default() }) }
    }

    /// Gives a worker its desk, once it has an epoch. The same worker again gets the same one.
    ///
    /// # Errors
    /// When the ledger does not take it or does not answer, and when there is no room for it here.
    pub async fn open(&self, opening: Opening) -> Result<Arc<WorkerSession>, OpenError> {
        let session = self.find_or_create(opening)?;
        let opened = timeout(OPEN_MAX, session.opened()).await;
        opened.unwrap_or(Err(OpenError::NoAnswer)).map(|()| session)
    }

    /// The desk of an open worker.
    pub fn find(&self, id: u128, owner: &[u8; 32]) -> Option<Arc<WorkerSession>> {
        let id = WorkerId { id, owner: *owner };
        self.registry().open.get(&id).filter(|session| session.is_open()).cloned()
    }

    /// Takes nobody new, and lets what workers have end for so long; has moved elsewhere what is left then. After that
    /// they are gone.
    pub(crate) async fn rest(&self, patience: Duration) {
        let sessions = self.close();
        sessions.iter().for_each(|session| session.announce_closing());
        join_all(sessions.into_iter().map(|session| drain(session, patience))).await;
    }

    /// Answers nobody from now on. Workers without calls leave the ledger, within that time at most; others go on until
    /// their lease ends, and report at another node.
    pub(crate) async fn leave(&self, patience: Duration) {
        let sessions = self.close();
        sessions.iter().for_each(|session| session.shut());
        let idle = sessions.into_iter().filter(|session| session.is_idle());
        join_all(idle.map(|session| end_epoch(session, patience))).await;
    }

    /// Who starts agents from now on. Whoever was here had its agent from a former one, and is gone.
    pub(crate) fn set_host(&self, host: Option<ActorRef<HostMessage>>) {
        let mut registry = self.registry();
        registry.host = host;
        std::mem::take(&mut registry.open).into_values().for_each(|session| session.end(None));
        count(&registry);
    }

    /// The agent of a worker is gone.
    pub(crate) fn forget(&self, id: &WorkerId) {
        let mut registry = self.registry();
        if let Some(session) = registry.open.remove(id) {
            session.end(None);
        }
        count(&registry);
    }

    fn find_or_create(&self, opening: Opening) -> Result<Arc<WorkerSession>, OpenError> {
        let Shared { replica, patience, .. } = &*self.shared;
        let (id, expected_by) = (opening.worker_id(), replica.boot_time().after(*patience));
        let mut registry = self.registry();
        if let Some(session) = registry.open.get(&id) {
            session.keep_alive_until(expected_by);
            return Ok(Arc::clone(session));
        }
        let host = registry.host.clone().filter(|_| !registry.is_closing).ok_or(OpenError::Closing)?;
        let of_one = registry.open.keys().filter(|open| open.owner == id.owner).count();
        if registry.open.len() >= WORKERS_OPEN_MAX || of_one >= WORKERS_OPEN_OF_ONE_MAX {
            return Err(OpenError::Exhausted);
        }
        let session = Arc::new(WorkerSession::new(Arc::clone(replica), expected_by));
        host.cast(HostMessage::Open { opening, session: Arc::clone(&session) }).map_err(|_| OpenError::Closing)?;
        registry.open.insert(id, Arc::clone(&session));
        count(&registry);
        Ok(session)
    }

    /// Takes nobody new. Gives those that are here.
    fn close(&self) -> Vec<Arc<WorkerSession>> {
        let mut registry = self.registry();
        registry.is_closing = true;
        registry.open.values().cloned().collect()
    }

    fn registry(&self) -> MutexGuard<'_, Registry> {
        self.shared.registry.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Opening {
    fn worker_id(&self) -> WorkerId {
        WorkerId { id: self.id, owner: self.owner }
    }
}

impl fmt::Debug for Workers {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Workers").field("open", &self.registry().open.len()).finish_non_exhaustive()
    }
}

async fn drain(session: Arc<WorkerSession>, patience: Duration) {
    if let Some(agent) = session.agent() {
        ending::rest(agent, patience).await;
    }
    end_epoch(session, STOP_MAX).await;
}

/// One that does not end in time does with its lease.
async fn end_epoch(session: Arc<WorkerSession>, patience: Duration) {
    if let Some(agent) = session.agent() {
        ending::drain(agent, patience).await;
    }
}

fn count(registry: &Registry) {
    let open = u32::try_from(registry.open.len()).expect("bounded");
    ::metrics::gauge!(metrics::WORKERS).set(f64::from(open));
}
