//! The TCP ports of the gateway: accepts a bounded number of connections, with TLS if it has a certificate.
//!
//! A port that nobody has configured is opened only when the first route exists, and never fails. So it can't keep a node from
//! starting, such as the second one on a machine.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    sync::{Arc, Mutex, OnceLock, PoisonError},
    time::Duration,
};

use quorla_gateway::{Gateway, Port};
use quorla_node_base::{config::GatewayConfig, tasks::Tasks};
use rustix::process::{Resource, getrlimit};
use thiserror::Error;
use tokio::{
    net::{TcpListener, TcpSocket, TcpStream},
    sync::Semaphore,
    time::{sleep, timeout},
};

use crate::{CertificateError, certificate::Certificate, stall::Stalling};

const DEFAULT_PORT: u16 = 7780;
/// The default of `gateway.connections`, unless the process may open too few files.
const CONNECTIONS_DEFAULT: u64 = 16_384;
/// Connections that the kernel holds until they are accepted.
const BACKLOG: u32 = 4_096;
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);
/// How long a client may read nothing of a response that waits for it.
const STALL_MAX: Duration = Duration::from_secs(60);
/// The pause after an accept has failed for lack of file descriptors or memory.
const FAILURE_PAUSE: Duration = Duration::from_millis(100);
const RELOAD_EVERY: Duration = Duration::from_secs(2);

/// Why the gateway did not start.
#[derive(Debug, Error)]
pub enum GatewayError {
    /// Its certificate can't be used.
    #[error("open the gateway: {0}")]
    Certificate(#[from] CertificateError),
    /// Its port can't be bound.
    #[error("open the gateway on {address}: {source}")]
    Bind {
        /// The address.
        address: SocketAddr,
        /// Why.
        source: io::Error,
    },
}

pub(super) struct Ports {
    /// The listeners that are bound, until they are served.
    bound: Mutex<Vec<(TcpListener, Port)>>,
    certificate: Option<Arc<Certificate>>,
    connections_max: usize,
    /// The host in the URL of a port that listens on all addresses.
    advertised_host: String,
    url: OnceLock<String>,
    url_for_jobs: String,
}

impl Ports {
    pub(super) fn bind(config: &GatewayConfig, advertised: &str) -> Result<Self, GatewayError> {
        let (jobs, address) = listen((Ipv4Addr::LOCALHOST, 0).into())?;
        // A connection can take two files, there are two ports, and the ledger needs files too.
        let fitting = getrlimit(Resource::Nofile).current.map_or(u64::MAX, |files| files / 8);
        let connections_max = config.connections.map_or(fitting.clamp(1, CONNECTIONS_DEFAULT), u64::from);
        let ports = Self {
            bound: Mutex::new(vec![(jobs, Port::Jobs)]),
            certificate: config.files.clone().map(Certificate::load).transpose()?.map(Arc::new),
            connections_max: usize::try_from(connections_max).unwrap_or(Semaphore::MAX_PERMITS),
            advertised_host: advertised.rsplit_once(':').map_or(advertised, |(host, _)| host).to_owned(),
            url: OnceLock::new(),
            url_for_jobs: format!("http://{address}"),
        };
        if let Some(address) = config.bind {
            let has_tls = config.files.is_some() || config.is_behind_tls_proxy || !config.trusted_proxies.is_empty();
            if !address.ip().is_loopback() && !has_tls {
                tracing::warn!(
                    "other machines reach only public routes: set gateway.cert and gateway.key, or gateway.tls_ends_at"
                );
            }
            let routes = ports.open_for_routes(address)?;
            ports.bound.lock().unwrap_or_else(PoisonError::into_inner).push(routes);
        }
        Ok(ports)
    }

    pub(super) fn url(&self) -> Option<String> {
        self.url.get().cloned()
    }

    pub(super) fn url_for_jobs(&self) -> &str {
        &self.url_for_jobs
    }

    pub(super) fn serve(
        self: Arc<Self>,
        gateway: &Gateway,
        first_route: impl Future<Output = ()> + Send + 'static,
        tasks: &Tasks,
        route_tasks: &Tasks,
    ) {
        let bound = std::mem::take(&mut *self.bound.lock().unwrap_or_else(PoisonError::into_inner));
        for (listener, port) in bound {
            let tasks = if port == Port::Jobs { tasks } else { route_tasks };
            tasks.supervise(
                "gateway listener",
                Arc::clone(&self).accept(listener, port, gateway.clone(), tasks.clone()),
            );
        }
        if let Some(certificate) = self.certificate.clone() {
            tasks.supervise("gateway certificate reload", certificate.keep_current(RELOAD_EVERY));
        }
        if self.url.get().is_none() {
            let gateway = gateway.clone();
            let own_tasks = route_tasks.clone();
            route_tasks.supervise("default gateway listener", async move {
                first_route.await;
                let (listener, port) = self.open_default().await;
                self.accept(listener, port, gateway, own_tasks).await;
            });
        }
    }

    async fn open_default(&self) -> (TcpListener, Port) {
        loop {
            let on = |port: u16| self.open_for_routes((Ipv4Addr::LOCALHOST, port).into());
            match on(DEFAULT_PORT).or_else(|_| on(0)) {
                Ok(opened) => return opened,
                Err(error) => tracing::warn!(%error, "the gateway has no port yet"),
            }
            sleep(RELOAD_EVERY).await;
        }
    }

    fn open_for_routes(&self, address: SocketAddr) -> Result<(TcpListener, Port), GatewayError> {
        let (listener, address) = listen(address)?;
        let is_tls = self.certificate.is_some();
        let scheme = if is_tls { "https" } else { "http" };
        let url = self.url.get_or_init(|| match address.ip().is_unspecified() {
            true => format!("{scheme}://{}:{}", self.advertised_host, address.port()),
            false => format!("{scheme}://{address}"),
        });
        tracing::info!(%url, "the gateway listens");
        Ok((listener, Port::Routes { is_tls }))
    }

    /// Never returns.
    async fn accept(self: Arc<Self>, listener: TcpListener, port: Port, gateway: Gateway, tasks: Tasks) {
        let places = Arc::new(Semaphore::new(self.connections_max));
        loop {
            let (stream, from) = match listener.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    tracing::warn!(%error, "the gateway can't accept a connection");
                    sleep(FAILURE_PAUSE).await;
                    continue;
                }
            };
            // Closed at once, so that a load balancer tries another node.
            let Ok(place) = Arc::clone(&places).try_acquire_owned() else {
                quorla_gateway::count_refused_connection();
                continue;
            };
            let ports = Arc::clone(&self);
            let gateway = gateway.clone();
            tasks.spawn_for_request(async move {
                ports.greet(stream, from, port, &gateway).await;
                drop(place);
            });
        }
    }

    async fn greet(&self, stream: TcpStream, from: SocketAddr, port: Port, gateway: &Gateway) {
        // Without it, small writes are only slower.
        let _ = stream.set_nodelay(true);
        let stream = Stalling::new(stream, STALL_MAX);
        let Some(certificate) = self.certificate.as_ref().filter(|_| port != Port::Jobs) else {
            return gateway.serve(stream, from.ip(), port).await;
        };
        match Box::pin(timeout(HANDSHAKE_MAX, certificate.acceptor().accept(stream))).await {
            Ok(Ok(stream)) => Box::pin(gateway.serve(stream, from.ip(), port)).await,
            Ok(Err(error)) => tracing::debug!(%error, "a TLS handshake with the gateway failed"),
            Err(_) => tracing::debug!("a TLS handshake with the gateway timed out"),
        }
    }
}

/// The listener, and its address with the port that the system chose.
fn listen(address: SocketAddr) -> Result<(TcpListener, SocketAddr), GatewayError> {
    let open = || -> io::Result<(TcpListener, SocketAddr)> {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        let bound = socket.local_addr()?;
        Ok((socket.listen(BACKLOG)?, bound))
    };
    open().map_err(|source| GatewayError::Bind { address, source })
}
