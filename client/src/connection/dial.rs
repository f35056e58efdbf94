//! Opening a connection: resolve, handshake, one stream, hello.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use quorla_api::codec::encode_body;
use quorla_api::version::{OLDEST_RELEASE, OLDEST_VERSION};
use quorla_api::{ErrorBody, ErrorCode, Hello, Reply, Request, Welcome};
use socket2::{Domain, Protocol, Socket, Type};

use super::over_url::UrlDialer;
use super::{Connection, ExchangeError, Lane, Link, read::Source, write::Sink};
use crate::clock::{Stopwatch, wall_ms};
use crate::error::{Error, SetupError};
use crate::identity::Identity;
use crate::retry::TryOutcome;
use crate::tls::{CLOSED_FOR_CLUSTER, CLOSED_FOR_REVOCATION, CLOSED_FOR_ROLE, CLOSED_FOR_TOKEN, SERVER_NAME};

/// After this time, the client tries another server.
const DIAL_TIMEOUT: Duration = Duration::from_secs(3);
/// The TLS alert for a certificate that is not valid at this time.
const CERTIFICATE_EXPIRED: u64 = 0x100 + 45;
/// The default of the kernel loses datagrams under load.
const SOCKET_BUFFER_BYTES: usize = 4 * 1024 * 1024;

/// Why connecting to an address failed.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum ConnectError {
    /// No server answers there at the moment.
    #[error("connect to {address}: {reason}")]
    Unreachable { address: String, reason: String },
    /// Some servers are down, and the others reject the client. Retrying may help.
    #[error("{unreachable}; another node answers, but the handshake fails: {rejected}")]
    PartlyRejected { unreachable: String, rejected: String },
    /// One side does not trust the other. Retrying does not help.
    #[error("connect to {address}: {reason}")]
    Rejected { address: String, reason: String },
    /// The server refused the greeting, and will again.
    #[error("connect to {address}: {body}")]
    Refused { address: String, body: Box<ErrorBody> },
}

impl ConnectError {
    /// The error to give up with when the time is up.
    pub(crate) fn unavailable(&self, attempted: &'static str, addresses: &[String]) -> Error {
        let has_failed_handshake = matches!(self, Self::PartlyRejected { .. });
        Error::Unavailable {
            attempted,
            addresses: addresses.join(", "),
            reason: self.to_string(),
            has_failed_handshake,
        }
    }

    /// The error to give up with, if retrying does not help.
    pub(crate) fn rejection(&self) -> Option<Error> {
        match self {
            Self::Unreachable { .. } | Self::PartlyRejected { .. } => None,
            Self::Rejected { .. } => Some(Error::HandshakeRefused { reason: self.to_string() }),
            Self::Refused { body, .. } => Some(Error::Refused(body.clone())),
        }
    }
}

/// Opens connections with one identity.
pub(crate) struct Dialer {
    identity: Arc<Identity>,
    v4: Option<quinn::Endpoint>,
    v6: Option<quinn::Endpoint>,
    urls: UrlDialer,
    hello: Hello,
    /// Replaces the usual settings.
    transport: Option<Arc<quinn::TransportConfig>>,
}

/// A connection, and how far the server's clock is ahead of this machine's.
pub(crate) struct DialedConnection {
    pub(crate) connection: Connection,
    pub(crate) clock_offset_ms: i64,
}

impl Dialer {
    pub(crate) fn new(identity: Arc<Identity>, hello: Hello) -> Result<Self, SetupError> {
        let v4 = endpoint((Ipv4Addr::UNSPECIFIED, 0).into());
        let v6 = endpoint((Ipv6Addr::UNSPECIFIED, 0).into());
        match (v4, v6) {
            (Err(error), Err(_)) => Err(SetupError::Socket(error)),
            (v4, v6) => {
                Ok(Self { identity, v4: v4.ok(), v6: v6.ok(), urls: UrlDialer::default(), hello, transport: None })
            }
        }
    }

    /// The same for connections that carry the content of files.
    pub(crate) fn for_content(self) -> Self {
        Self { transport: Some(Arc::new(crate::tls::content_transport())), ..self }
    }

    pub(crate) async fn dial(&self, address: &str) -> Result<DialedConnection, ConnectError> {
        let unreachable = |reason: String| ConnectError::Unreachable { address: address.to_owned(), reason };
        if quorla_websocket::is_url(address) {
            return self.greet(address, Box::pin(self.urls.dial(address, &self.identity)).await?).await;
        }
        match tokio::time::timeout(DIAL_TIMEOUT, self.dial_untimed(address)).await {
            Ok(dialed) => dialed,
            Err(_) => Err(unreachable(format!("no answer within {} ms", DIAL_TIMEOUT.as_millis()))),
        }
    }

    async fn dial_untimed(&self, address: &str) -> Result<DialedConnection, ConnectError> {
        let unreachable = |reason: String| ConnectError::Unreachable { address: address.to_owned(), reason };
        let target = tokio::net::lookup_host(address)
            .await
            .map_err(|error| unreachable(error.to_string()))?
            .find(|target| self.endpoint_for(*target).is_some())
            .ok_or_else(|| unreachable("it has no address that this machine can reach".to_owned()))?;
        let endpoint = self.endpoint_for(target).expect("the target was chosen by this condition");
        let mut config = self.identity.config();
        if let Some(transport) = &self.transport {
            config.transport_config(Arc::clone(transport));
        }
        let quic = endpoint
            .connect_with(config, target, SERVER_NAME)
            .map_err(|error| unreachable(error.to_string()))?
            .await
            .map_err(|error| classify(address, &error))?;
        if let Some(secret) = self.identity.secret() {
            show(&quic, &secret).await.map_err(|error| classify(address, &error))?;
        }
        let (send, recv) = quic.open_bi().await.map_err(|error| classify(address, &error))?;
        let link = Link::start(address.to_owned(), Some(quic), Sink::Quic(send), Source::Quic(recv));
        self.greet(address, link).await
    }

    async fn greet(&self, address: &str, link: Link) -> Result<DialedConnection, ConnectError> {
        let (welcome, clock_offset_ms) = exchange_hello(&link, &self.hello).await.map_err(|error| {
            // The server's verdict on our certificate arrives only after our side of the handshake is done.
            match (error, link.quic.as_ref().and_then(quinn::Connection::close_reason)) {
                (HelloError::Exchange(_), Some(closed)) => classify(address, &closed),
                (error, _) => error.at(address),
            }
        })?;
        let connection = Connection { address: address.to_owned(), welcome, link };
        Ok(DialedConnection { connection, clock_offset_ms })
    }

    fn endpoint_for(&self, target: SocketAddr) -> Option<&quinn::Endpoint> {
        if target.is_ipv4() { self.v4.as_ref() } else { self.v6.as_ref() }
    }
}

impl Connection {
    /// Repeats the greeting, to get the current leader and time.
    pub(crate) async fn greet(&self, hello: &Hello) -> Option<(Welcome, i64)> {
        exchange_hello(&self.link, hello).await.ok()
    }
}

/// Sends a token's secret on the first stream of a connection, after the server has proved its identity.
async fn show(quic: &quinn::Connection, secret: &[u8]) -> Result<(), quinn::ConnectionError> {
    let (mut send, _) = quic.open_bi().await?;
    match send.write_all(secret).await {
        Err(quinn::WriteError::ConnectionLost(lost)) => Err(lost),
        // The server stopped reading because it has read enough. Its verdict follows.
        _ => {
            let _ = send.finish();
            Ok(())
        }
    }
}

enum HelloError {
    Exchange(ExchangeError),
    Refused(Box<ErrorBody>),
    Foreign,
}

impl HelloError {
    fn at(self, address: &str) -> ConnectError {
        let address = address.to_owned();
        match self {
            Self::Exchange(error) => ConnectError::Unreachable { address, reason: error.to_string() },
            Self::Refused(body) => match body.outcome() {
                TryOutcome::Refused { .. } => ConnectError::Refused { address, body },
                // The server is stopping or busy. Another server may work, or this one later.
                _ => ConnectError::Unreachable { address, reason: body.to_string() },
            },
            Self::Foreign => {
                ConnectError::Rejected { address, reason: "it answered the greeting with something else".to_owned() }
            }
        }
    }
}

async fn exchange_hello(link: &Link, hello: &Hello) -> Result<(Welcome, i64), HelloError> {
    let body = encode_body(&Request::Hello(hello.clone())).map_err(|error| {
        HelloError::Refused(Box::new(ErrorBody::new(ErrorCode::LimitExceeded, format!("greet the server: {error}"))))
    })?;
    let trip = Stopwatch::start();
    let response = link.exchange(body, Lane::Prompt, DIAL_TIMEOUT).await.map_err(HelloError::Exchange)?;
    match response.outcome {
        Ok(Reply::Welcome(welcome)) if welcome.version < u16::from(OLDEST_VERSION) => Err(node_is_too_old()),
        Ok(Reply::Welcome(welcome)) => {
            let server_now_ms = welcome.server_time_ms.saturating_add(trip.elapsed_ms() / 2);
            Ok((welcome, server_now_ms.cast_signed().wrapping_sub(wall_ms().cast_signed())))
        }
        Ok(_) => Err(HelloError::Foreign),
        // A node before teams can only report that it could not read the greeting.
        Err(body) if body.code == ErrorCode::MalformedFrame && hello.team.is_some() => Err(node_is_too_old()),
        Err(body) => Err(HelloError::Refused(Box::new(body))),
    }
}

/// R60: the refusal of a node before the oldest supported release.
fn node_is_too_old() -> HelloError {
    let message = format!("greet the server: it is older than {OLDEST_RELEASE}, which this client needs");
    let hint =
        "Use the client of the cluster's release. To upgrade, stop all nodes, and start them with the new program.";
    HelloError::Refused(Box::new(ErrorBody::new(ErrorCode::VersionUnsupported, message).hint(hint)))
}

/// TLS alerts are transport errors 0x100 to 0x1ff (RFC 9001, section 4.8); they are permanent, and so is the rejection
/// of a certificate of another cluster or role.
fn classify(address: &str, error: &quinn::ConnectionError) -> ConnectError {
    let address = address.to_owned();
    let (rejected, reason) = match error {
        quinn::ConnectionError::TransportError(alert) => told(u64::from(alert.code), error),
        quinn::ConnectionError::ConnectionClosed(close) => told(u64::from(close.error_code), error),
        quinn::ConnectionError::ApplicationClosed(close) => {
            let code = close.error_code.into_inner();
            let ours = [CLOSED_FOR_ROLE, CLOSED_FOR_CLUSTER, CLOSED_FOR_REVOCATION, CLOSED_FOR_TOKEN];
            let ours = ours.map(u64::from).contains(&code);
            (ours, format!("the server closed the connection: {}", String::from_utf8_lossy(&close.reason)))
        }
        _ => (false, error.to_string()),
    };
    match rejected {
        true => ConnectError::Rejected { address, reason },
        false => ConnectError::Unreachable { address, reason },
    }
}

/// Whether the code is a TLS alert, and a description. For an expired certificate, it hints at a wrong clock.
fn told(code: u64, error: &quinn::ConnectionError) -> (bool, String) {
    let clock = if code == CERTIFICATE_EXPIRED { "; is this machine's clock right?" } else { "" };
    ((0x100..0x200).contains(&code), format!("{error}{clock}"))
}

fn endpoint(bind: SocketAddr) -> std::io::Result<quinn::Endpoint> {
    let socket = Socket::new(Domain::for_address(bind), Type::DGRAM, Some(Protocol::UDP))?;
    if bind.is_ipv6() {
        socket.set_only_v6(true)?;
    }
    // Linux caps these silently, and macOS refuses too much. A client then merely loses some datagrams, which QUIC repairs.
    socket.set_recv_buffer_size(SOCKET_BUFFER_BYTES).ok();
    socket.set_send_buffer_size(SOCKET_BUFFER_BYTES).ok();
    socket.bind(&bind.into())?;
    quinn::Endpoint::new(quinn::EndpointConfig::default(), None, socket.into(), Arc::new(quinn::TokioRuntime))
}
