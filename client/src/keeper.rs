//! The task that maintains one connection, to the leader if possible.
//!
//! Callers read the current connection from a watch, and ask the keeper only when it is closed or has failed them.
//! Concurrent callers wait for the same answer, so a cluster that is down is not dialled once per caller.

mod successor;

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;

use crate::addresses::Addresses;
use crate::connection::{ConnectError, Connection, Dialer};
use crate::options::Options;
use crate::retry::Route;
use quorla_api::Hello;

/// The delay between the starts of two dials in one round, so that a dead server costs little time.
const DIAL_STAGGER: Duration = Duration::from_millis(150);
/// How long a move to the leader may take before the first server that answered is good enough.
const LEADER_DIAL_TIMEOUT: Duration = Duration::from_millis(700);
/// How often a client asks who leads and where nodes are. It must learn new addresses faster than a rolling restart can
/// change them all, or it has none left when its own node goes away.
const LOOK_EVERY: Duration = Duration::from_secs(1);
const WANTS_QUEUED_MAX: usize = 1024;

type CurrentConnection = Option<Arc<Connection>>;

/// A caller needs a connection.
struct ConnectionRequest {
    /// The connection that has failed the caller.
    avoid: CurrentConnection,
    route: Route<String>,
    reply: oneshot::Sender<Result<Arc<Connection>, ConnectError>>,
}

/// The callers' side.
#[derive(Debug)]
pub(crate) struct Keeper {
    wants: mpsc::Sender<ConnectionRequest>,
    current: watch::Receiver<CurrentConnection>,
    addresses: Arc<Addresses>,
    clock_offset_ms: Arc<AtomicI64>,
    connects: Arc<AtomicU64>,
    task: JoinHandle<()>,
}

/// The task's side.
struct KeeperTask {
    dialer: Dialer,
    hello: Hello,
    addresses: Arc<Addresses>,
    follow_leader: bool,
    current: watch::Sender<CurrentConnection>,
    clock_offset_ms: Arc<AtomicI64>,
    connects: Arc<AtomicU64>,
}

impl Keeper {
    pub(crate) fn start(dialer: Dialer, options: &Options) -> Self {
        let (wants, queue) = mpsc::channel(WANTS_QUEUED_MAX);
        let (publish, current) = watch::channel(None);
        let clock_offset_ms = Arc::new(AtomicI64::new(0));
        let connects = Arc::new(AtomicU64::new(0));
        let addresses = Arc::new(Addresses::new(options.addresses.clone(), options.follow_leader));
        let task = KeeperTask {
            dialer,
            hello: options.hello(),
            addresses: Arc::clone(&addresses),
            follow_leader: options.follow_leader,
            current: publish,
            clock_offset_ms: Arc::clone(&clock_offset_ms),
            connects: Arc::clone(&connects),
        };
        Self { wants, current, addresses, clock_offset_ms, connects, task: tokio::spawn(task.run(queue)) }
    }

    /// The known addresses of nodes.
    pub(crate) fn addresses(&self) -> &Addresses {
        &self.addresses
    }

    /// The version of the protocol that the node of the current connection speaks.
    pub(crate) fn server_version(&self) -> Option<u16> {
        self.current.borrow().as_ref().map(|connection| connection.welcome.version)
    }

    /// How far the server's clock is ahead of this machine's.
    pub(crate) fn clock_offset_ms(&self) -> i64 {
        self.clock_offset_ms.load(Ordering::Relaxed)
    }

    /// How many connections it has opened so far.
    pub(crate) fn connects(&self) -> u64 {
        self.connects.load(Ordering::Relaxed)
    }

    /// A connection for the next try, after `last` was tried.
    pub(crate) async fn connection(
        &self,
        last: CurrentConnection,
        route: Route<String>,
    ) -> Result<Arc<Connection>, ConnectError> {
        if let Some(open) = self.current.borrow().as_ref().filter(|open| suits(open, last.as_ref(), &route)) {
            return Ok(Arc::clone(open));
        }
        let (reply, replied) = oneshot::channel();
        let gone = || ConnectError::Unreachable { address: String::new(), reason: "the client is stopping".into() };
        self.wants.send(ConnectionRequest { avoid: last, route, reply }).await.map_err(|_| gone())?;
        replied.await.map_err(|_| gone())?
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn suits(open: &Arc<Connection>, last: Option<&Arc<Connection>>, route: &Route<String>) -> bool {
    let is_last = last.is_some_and(|last| Arc::ptr_eq(last, open));
    let on_route = match route {
        Route::Same => true,
        Route::Other => !is_last,
        Route::To(address) => open.address == *address,
    };
    open.is_open() && on_route
}

impl KeeperTask {
    async fn run(self, mut queue: mpsc::Receiver<ConnectionRequest>) {
        loop {
            tokio::select! {
                want = queue.recv() => match want {
                    Some(want) => self.serve(want, &mut queue).await,
                    None => return,
                },
                () = self.look_around() => {}
                () = self.follow_successor() => {}
            }
        }
    }

    async fn serve(&self, want: ConnectionRequest, queue: &mut mpsc::Receiver<ConnectionRequest>) {
        let open = self.current.borrow().clone();
        let result = match open.filter(|open| suits(open, want.avoid.as_ref(), &want.route)) {
            Some(open) => Ok(open),
            None => self.connect(&want).await,
        };
        let failed = result.as_ref().err().cloned();
        want.reply.send(result).ok();
        if let Some(error) = failed {
            while let Ok(want) = queue.try_recv() {
                want.reply.send(Err(error.clone())).ok();
            }
        }
    }

    /// Connects to the address of a redirect, or else to any server, and from there to the leader.
    async fn connect(&self, want: &ConnectionRequest) -> Result<Arc<Connection>, ConnectError> {
        let avoided = want.avoid.as_ref().map(|avoid| avoid.address.clone());
        let order = match &want.route {
            Route::To(address) if self.follow_leader => self.ordered(Some(address), avoided.as_deref()),
            _ => self.ordered(None, avoided.as_deref()),
        };
        let found = self.dial_any(order).await?;
        let found = self.move_to_leader(found).await;
        Ok(self.publish(found))
    }

    fn publish(&self, found: Connection) -> Arc<Connection> {
        self.addresses.learn(&found.address, &found.welcome.addresses);
        self.connects.fetch_add(1, Ordering::Relaxed);
        let found = Arc::new(found);
        self.current.send_replace(Some(Arc::clone(&found)));
        found
    }

    /// Starts staggered dials without waiting for silent servers. The first to answer the greeting wins.
    async fn dial_any(&self, order: Vec<String>) -> Result<Connection, ConnectError> {
        let mut dials = FuturesUnordered::new();
        let mut left = order.iter();
        let mut failures = Vec::new();
        loop {
            let next = left.next();
            if let Some(address) = next {
                dials.push(self.dial(address));
            }
            let stagger = tokio::time::sleep(DIAL_STAGGER);
            tokio::select! {
                Some(dialed) = dials.next() => match dialed {
                    Ok(connection) => return Ok(connection),
                    Err(error) => failures.push(error),
                },
                () = stagger, if next.is_some() => {}
                else => return Err(worst(failures)),
            }
        }
    }

    async fn dial(&self, address: &str) -> Result<Connection, ConnectError> {
        let dialed = self.dialer.dial(address).await?;
        self.clock_offset_ms.store(dialed.clock_offset_ms, Ordering::Relaxed);
        self.addresses.note_node(address, &dialed.connection.welcome.node);
        Ok(dialed.connection)
    }

    async fn move_to_leader(&self, found: Connection) -> Connection {
        let leader = found.welcome.leader.as_deref().filter(|leader| *leader != found.address);
        let Some(leader) = leader.filter(|_| self.follow_leader && !found.welcome.is_leader) else {
            return found;
        };
        self.dial_leader(leader).await.unwrap_or(found)
    }

    /// `None` if the leader does not answer quickly.
    async fn dial_leader(&self, address: &str) -> Option<Connection> {
        tokio::time::timeout(LEADER_DIAL_TIMEOUT, self.dial(address)).await.ok()?.ok()
    }

    /// Keeps asking who leads and where nodes are. Returns when the current connection was replaced by one to the leader.
    /// Safe to cancel.
    async fn look_around(&self) {
        let current = self.current.borrow().clone();
        let Some(open) = current.filter(|_| self.follow_leader) else { return pending().await };
        while open.is_open() {
            tokio::time::sleep(LOOK_EVERY).await;
            let Some((welcome, _)) = open.greet(&self.hello).await else { continue };
            self.addresses.learn(&open.address, &welcome.addresses);
            let Some(leader) = welcome.leader.filter(|_| !welcome.is_leader) else { continue };
            if let Some(led) = self.dial_leader(&leader).await {
                self.publish(led);
                return;
            }
        }
        pending().await
    }

    /// The addresses in the order to dial: first the one from a hint, last those of the node that could not help.
    fn ordered(&self, first: Option<&String>, last: Option<&str>) -> Vec<String> {
        let mut order: Vec<String> = first.into_iter().cloned().collect();
        let rest = self.addresses.known().into_iter().filter(|address| Some(address) != first);
        let is_last = |address: &String| last.is_some_and(|last| self.addresses.are_of_one_node(address, last));
        let (last, others): (Vec<String>, Vec<String>) = rest.partition(is_last);
        order.extend(others.into_iter().chain(last));
        order
    }
}

/// The error to report when all dials failed. A server that is down may come back, so a rejection counts only if all
/// servers rejected. Otherwise it is added to the reason, because it is probably the real cause.
fn worst(failures: Vec<ConnectError>) -> ConnectError {
    let mut unreachable = None;
    let mut rejected = None;
    for failure in failures {
        match failure {
            ConnectError::Unreachable { .. } | ConnectError::PartlyRejected { .. } => {
                unreachable.get_or_insert(failure)
            }
            ConnectError::Rejected { .. } | ConnectError::Refused { .. } => rejected.get_or_insert(failure),
        };
    }
    if let (Some(unreachable), Some(rejected)) = (&unreachable, &rejected) {
        return ConnectError::PartlyRejected { unreachable: unreachable.to_string(), rejected: rejected.to_string() };
    }
    unreachable.or(rejected).unwrap_or_else(|| ConnectError::Unreachable {
        address: "no address".to_owned(),
        reason: "the profile names none".to_owned(),
    })
}
