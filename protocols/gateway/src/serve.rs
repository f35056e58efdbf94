//! The gateway of one node, and how it serves a connection.

use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use quorla_api::{LoggedRequest, TeamId};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::access::{self, Issuers};
use crate::cluster::{GatewayHost, NodeKey, Stream};
use crate::download::Download;
use crate::entry::Entry;
use crate::headers::{Peer, TrustedProxy};
use crate::metrics::OpenConnection;
use crate::pool::Pool;
use crate::rates::Rates;
use crate::remote;
use crate::table::{Listing, Service, Table};
use crate::traffic::Minute;
use crate::unparsed::Explaining;

/// How long the rest of a request is read and dropped after its connection's last response.
const LINGER_MAX: Duration = Duration::from_secs(5);
/// Bytes of the request line and the headers. hyper allows 100 headers.
pub(crate) const HEADER_BYTES_MAX: usize = 64 * 1_024;

/// What a gateway is configured with.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Its node.
    pub node: NodeKey,
    /// The proxies in front of it.
    pub trusted_proxies: Vec<TrustedProxy>,
    /// Whether all requests come through a proxy that ends TLS, so that plain HTTP may carry tokens.
    pub is_behind_tls_proxy: bool,
    /// The path at which the gateway tells load balancers whether to use it.
    pub health_path: Option<String>,
    /// How long a client may take to send the headers of its next request.
    pub keep_alive: Duration,
    /// Set if spans are sent. Without it, `traceparent` passes unchanged.
    pub tracer: Option<quorla_traces::Tracer>,
}

/// The port on which a connection arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    /// Requests are matched against routes.
    Routes {
        /// Whether the connection is encrypted.
        is_tls: bool,
    },
    /// Requests are for `/KEY/SERVICE/…`, where the key belongs to a job on this node.
    Jobs,
}

/// The gateway of one node. Clones share it.
#[derive(Clone)]
pub struct Gateway {
    shared: Arc<GatewayInner>,
}

pub(crate) struct GatewayInner {
    pub(crate) settings: Settings,
    pub(crate) cluster: Box<dyn GatewayHost>,
    pub(crate) rates: Rates,
    pub(crate) issuers: Issuers,
    pub(crate) pool: Arc<Pool>,
    /// `None` until the first services are known.
    pub(crate) table: watch::Sender<Option<Table>>,
    is_stop_announced: AtomicBool,
    /// A child of `stopping`.
    pub(crate) routes_closed: CancellationToken,
    stopping: CancellationToken,
}

/// The WebSocket that continues on a connection when HTTP has ended there.
#[derive(Default)]
pub(crate) struct Takeover(Mutex<Option<BoxFuture<'static, ()>>>);

impl Gateway {
    /// A gateway that answers with 503 until [`Self::set_services`].
    pub fn new(settings: Settings, cluster: impl GatewayHost, rates: Rates) -> Self {
        let stopping = CancellationToken::new();
        let shared = GatewayInner {
            settings,
            cluster: Box::new(cluster),
            rates,
            issuers: Issuers::default(),
            pool: Arc::default(),
            table: watch::Sender::new(None),
            is_stop_announced: AtomicBool::new(false),
            routes_closed: stopping.child_token(),
            stopping,
        };
        Self { shared: Arc::new(shared) }
    }

    /// Replaces all services. Open requests are not affected.
    pub fn set_services(&self, services: Vec<Listing>) {
        let table = Table::new(services, self.shared.table.borrow().as_ref());
        self.shared.table.send_replace(Some(table));
    }

    /// Serves the connection of a client until it ends.
    pub async fn serve(&self, stream: impl Stream, from: IpAddr, port: Port) {
        let shared = &*self.shared;
        let _open = OpenConnection::new();
        let peer = match port {
            Port::Routes { is_tls } => Peer::new(from, is_tls, &shared.settings.trusted_proxies),
            Port::Jobs => Peer::new(from, false, &[]),
        };
        let takeover = Takeover::default();
        let entry = Entry { shared, peer: &peer, port, takeover: &takeover };
        // A token of its own, because all connections would otherwise contend for one lock whenever they are polled.
        let stopping = if port == Port::Jobs { &shared.stopping } else { &shared.routes_closed };
        let stopping = stopping.child_token().cancelled_owned();
        let respond = |request| entry.respond(request).map(Ok);
        serve_http(Explaining::new(stream), respond, &takeover, shared.settings.keep_alive, stopping).await;
    }

    /// Serves a stream on which the gateway of another node reaches an instance on this one.
    pub async fn serve_node(&self, stream: impl Stream) {
        if let Err(error) = remote::serve(&self.shared, stream).await {
            tracing::debug!(%error, "the stream of another gateway broke");
        }
    }

    /// Closes idle connections to instances, and records the counts of requests. Call it about once a second, with the time
    /// in milliseconds since 1970.
    pub fn tidy(&self, now_ms: u64) {
        self.shared.pool.sweep();
        for service in self.shared.table.borrow().iter().flat_map(Table::services) {
            service.traffic.record(now_ms);
        }
    }

    /// The responses that this gateway gave for a service in the last hour.
    #[must_use]
    pub fn traffic(&self, team: TeamId, service: &str) -> Vec<Minute> {
        self.shared.named(team, service).map(|service| service.traffic.minutes()).unwrap_or_default()
    }

    /// The latest requests that this gateway has had for a service, the oldest first, without the name of the node.
    #[must_use]
    pub fn requests(&self, team: TeamId, service: &str, only_errors: bool, now_ms: u64) -> Vec<LoggedRequest> {
        self.shared
            .named(team, service)
            .map(|service| service.traffic.log.lines(only_errors, now_ms))
            .unwrap_or_default()
    }

    /// Keeps the keys of the routes' identity providers current. Never returns.
    pub async fn follow_keys(self) {
        access::follow_keys(&self.shared).await;
    }

    /// Whether [`Self::traffic`] has anything for some service.
    #[must_use]
    pub fn has_traffic(&self) -> bool {
        let table = self.shared.table.borrow();
        table.iter().flat_map(Table::services).any(|service| !service.traffic.minutes().is_empty())
    }

    /// From now on the health path answers with 503, and each response on the port for routes ends its connection, so that
    /// clients connect to another node.
    pub fn announce_stop(&self) {
        self.shared.is_stop_announced.store(true, Ordering::Relaxed);
    }

    /// Makes each connection on the port for routes end after its current request. No request waits for an instance any more.
    pub fn close_routes(&self) {
        self.shared.routes_closed.cancel();
    }

    /// Makes each connection end after its current request.
    pub fn stop(&self) {
        self.announce_stop();
        self.shared.stopping.cancel();
    }
}

impl GatewayInner {
    pub(crate) fn is_stop_announced(&self) -> bool {
        self.is_stop_announced.load(Ordering::Relaxed)
    }

    pub(crate) fn named(&self, team: TeamId, service: &str) -> Option<Arc<Service>> {
        self.table.borrow().as_ref()?.named(team, service).cloned()
    }
}

impl Takeover {
    pub(crate) fn set(&self, websocket: impl Future<Output = ()> + Send + 'static) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(websocket.boxed());
    }

    fn take(&self) -> Option<BoxFuture<'static, ()>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

/// Answers requests until the connection ends, and then runs the WebSocket that has taken it over, if any.
pub(crate) async fn serve_http<F>(
    stream: impl Stream,
    respond: impl Fn(Request<Incoming>) -> F,
    takeover: &Takeover,
    keep_alive: Duration,
    stopping: impl Future<Output = ()>,
) where
    F: Future<Output = io::Result<Response<Download>>>,
{
    let mut settings = http1::Builder::new();
    settings.timer(TokioTimer::new()).header_read_timeout(keep_alive).max_header_size(HEADER_BYTES_MAX);
    let mut connection = settings.serve_connection(TokioIo::new(stream), service_fn(respond)).with_upgrades();
    let ended = tokio::select! {
        biased;
        ended = &mut connection => Some(ended),
        () = stopping => None,
    };
    let linger = if ended.is_some() { LINGER_MAX } else { Duration::ZERO };
    let ended = match ended {
        Some(ended) => ended,
        None => {
            Pin::new(&mut connection).graceful_shutdown();
            (&mut connection).await
        }
    };
    // A request that can't be read has got a response.
    if let Some(error) = ended.err().filter(|error| !error.is_parse()) {
        return tracing::debug!(%error, "a connection of the gateway broke");
    }
    if let Some(mut stream) = connection.into_parts().map(|parts| parts.io.into_inner()) {
        // Closing with unread data resets the connection, and a client that is still sending would never see its refusal.
        let _ = timeout(linger, tokio::io::copy(&mut stream, &mut tokio::io::sink())).await;
    } else if let Some(websocket) = takeover.take() {
        websocket.await;
    }
}
