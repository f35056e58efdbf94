//! The proxy of a node, its part for one attempt, and the bounds on their connections.

use std::sync::Arc;
use std::time::Duration;

use quorla_api::limits::PROXY_CONNECTIONS_MAX;
use quorla_api::{AllowedHost, HostRefusal, NetworkUse};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::meter::Meter;
use crate::metrics;
use crate::ranges::AddressRange;
use crate::serve::serve;

/// Names that are looked up at once, for a node and for one attempt. Further ones wait.
const NODE_LOOKUPS_MAX: usize = 64;
const JOB_LOOKUPS_MAX: usize = 8;
/// The pause after an accept has failed for lack of file descriptors or memory.
const FAILURE_PAUSE: Duration = Duration::from_millis(100);
/// How long a connection beyond the bound may take to send its request. Closing it earlier would hide the answer.
const REFUSAL_MAX: Duration = Duration::from_millis(20);
const REQUEST_BYTES_USUAL: usize = 4_096;

/// `[proxy]` of a node's configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProxySettings {
    /// Addresses that it connects to although they are not public.
    pub allowed_ranges: Vec<AddressRange>,
    /// Open connections of all attempts together.
    pub connections: u32,
    /// Bytes that one attempt may send and receive in an hour.
    pub bytes_per_hour: u64,
}

/// The proxy of a node. Clones share it.
#[derive(Clone, Debug)]
pub struct Proxy(Arc<OfNode>);

/// The proxy as one attempt has it. Clones share it.
#[derive(Clone, Debug)]
pub struct JobProxy {
    pub(crate) shared: Arc<OfJob>,
}

/// A connection counts for the bounds until this is dropped.
#[derive(Debug)]
pub struct Place {
    _permits: [OwnedSemaphorePermit; 2],
}

#[derive(Debug)]
pub(crate) struct OfNode {
    pub(crate) settings: ProxySettings,
    pub(crate) lookups: Arc<Semaphore>,
    places: Arc<Semaphore>,
}

#[derive(Debug)]
pub(crate) struct OfJob {
    pub(crate) node: Arc<OfNode>,
    hosts: Vec<AllowedHost>,
    is_public: bool,
    pub(crate) lookups: Arc<Semaphore>,
    pub(crate) meter: Arc<Meter>,
}

impl Proxy {
    /// It has no port of its own.
    #[must_use]
    pub fn new(settings: ProxySettings) -> Self {
        let places = Arc::new(Semaphore::new(settings.connections as usize));
        Self(Arc::new(OfNode { settings, lookups: Arc::new(Semaphore::new(NODE_LOOKUPS_MAX)), places }))
    }

    /// The proxy for an attempt that may reach these hosts.
    #[must_use]
    pub fn for_job(&self, hosts: Vec<AllowedHost>) -> JobProxy {
        self.for_attempt(hosts, false)
    }

    /// The proxy for an attempt that may reach only public addresses: those of these hosts, or all if there are none (R208).
    #[must_use]
    pub fn for_public(&self, hosts: Vec<AllowedHost>) -> JobProxy {
        self.for_attempt(hosts, true)
    }

    fn for_attempt(&self, hosts: Vec<AllowedHost>, is_public: bool) -> JobProxy {
        let meter = Arc::new(Meter::new(self.0.settings.bytes_per_hour));
        let lookups = Arc::new(Semaphore::new(JOB_LOOKUPS_MAX));
        JobProxy { shared: Arc::new(OfJob { node: Arc::clone(&self.0), hosts, is_public, lookups, meter }) }
    }
}

impl OfJob {
    pub(crate) fn may_name(&self, host: &AllowedHost) -> bool {
        (self.is_public && self.hosts.is_empty()) || host.is_within(&self.hosts)
    }

    /// The addresses that it may reach although they are not public.
    pub(crate) fn allowed_ranges(&self) -> &[AddressRange] {
        if self.is_public { &[] } else { &self.node.settings.allowed_ranges }
    }
}

impl JobProxy {
    /// What the attempt has done so far.
    #[must_use]
    pub fn used(&self) -> NetworkUse {
        self.shared.meter.used()
    }

    /// Serves the connections to this listener as a proxy. Dropping the future closes them all.
    pub async fn serve(self, listener: TcpListener) -> ! {
        let job = self.clone();
        self.accept(listener, move |stream, place| serve(job.clone(), stream, place)).await
    }

    /// Serves another port of the attempt in another way, within the same bounds.
    pub async fn accept<F>(self, listener: TcpListener, serve: impl Fn(TcpStream, Place) -> F) -> !
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let places = Arc::new(Semaphore::new(PROXY_CONNECTIONS_MAX));
        let mut connections = JoinSet::new();
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                sleep(FAILURE_PAUSE).await;
                continue;
            };
            while connections.try_join_next().is_some() {}
            // Without it, small writes are only slower.
            let _ = stream.set_nodelay(true);
            match Place::take(&places, &self.shared.node.places) {
                Some(place) => drop(connections.spawn(serve(stream, place))),
                None => self.turn_away(stream).await,
            }
        }
    }

    async fn turn_away(&self, mut stream: TcpStream) {
        let problem = self.shared.meter.refuse(None, HostRefusal::TooManyConnections, None);
        // The response fits into the buffer of a new connection, and the program may be gone already.
        let _ = stream.write_all(&problem.into_bytes()).await;
        let _ = timeout(REFUSAL_MAX, stream.read(&mut [0; REQUEST_BYTES_USUAL])).await;
    }
}

impl Place {
    fn take(of_port: &Arc<Semaphore>, of_node: &Arc<Semaphore>) -> Option<Self> {
        let permits = [Arc::clone(of_port).try_acquire_owned().ok()?, Arc::clone(of_node).try_acquire_owned().ok()?];
        metrics::add_open_connections(1);
        Some(Self { _permits: permits })
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        metrics::add_open_connections(-1);
    }
}
