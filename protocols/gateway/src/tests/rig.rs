//! Two nodes with one service, `web`, whose instances are HTTP servers in this process.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock};

use async_trait::async_trait;
use bytes::Bytes;
use futures::{FutureExt as _, StreamExt as _, stream};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use quorla_api::{JobId, Route, TeamId, TokenRole};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::{
    Admission, AdmittedRequest, Caller, CountGuard, Denial, Gateway, GatewayHost, Instance, InstanceId, Listing,
    NodeBody, NodeKey, Port, Progress, Rates, Settings, Stream,
};

/// The node that gets the requests.
pub(super) const NEAR: NodeKey = [1; 32];
pub(super) const FAR: NodeKey = [2; 32];
const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const BUFFER_BYTES: usize = 1 << 20;

pub(super) struct Rig {
    gateway: Gateway,
    nodes: Arc<Nodes>,
    /// The node of the instances.
    node: NodeKey,
    listing: Mutex<Listing>,
}

pub(super) struct Server {
    id: InstanceId,
    pub(super) connections: Arc<AtomicU32>,
    pub(super) requests: Arc<AtomicU32>,
    accepting: JoinHandle<()>,
}

#[derive(Default)]
struct Nodes {
    far: OnceLock<Gateway>,
    ports: Mutex<HashMap<InstanceId, u16>>,
    admitted: watch::Sender<u32>,
    waiting: watch::Sender<u32>,
    revoked: CancellationToken,
}

struct OpenCountGuard(watch::Sender<u32>);

impl Rig {
    pub(super) fn new(node: NodeKey, route: Route) -> Self {
        let nodes = Arc::new(Nodes::default());
        let on = |node| {
            Gateway::new(
                Settings {
                    node,
                    trusted_proxies: Vec::new(),
                    is_behind_tls_proxy: false,
                    health_path: None,
                    keep_alive: std::time::Duration::from_secs(75),
                    tracer: None,
                },
                Arc::clone(&nodes),
                Rates::default(),
            )
        };
        nodes.far.get_or_init(|| on(FAR));
        let listing = Listing {
            team: TeamId::DEFAULT,
            team_name: "default".to_owned(),
            name: "web".to_owned(),
            route: Some(route),
            is_paused: false,
            instances: Vec::new(),
            spares: Vec::new(),
        };
        let gateway = on(NEAR);
        gateway.set_services(vec![listing.clone()]);
        Self { gateway, nodes, node, listing: Mutex::new(listing) }
    }

    pub(super) async fn start_instance(&self) -> Server {
        let listener = TcpListener::bind((LOCALHOST, 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let id = InstanceId { job: JobId(1), fence: port.into() };
        self.nodes.ports.lock().unwrap().insert(id, port);
        let mut listing = self.listing.lock().unwrap();
        listing.instances.push(Instance { id, node: self.node });
        self.gateway.set_services(vec![listing.clone()]);
        let connections = Arc::<AtomicU32>::default();
        let requests = Arc::<AtomicU32>::default();
        let accepting = tokio::spawn(accept(listener, Arc::clone(&connections), Arc::clone(&requests)));
        Server { id, connections, requests, accepting }
    }

    /// Its node admits no more requests, and the gateway does not know that.
    pub(super) fn withdraw(&self, instance: &Server) {
        self.nodes.ports.lock().unwrap().remove(&instance.id);
    }

    pub(super) fn pause(&self) {
        let mut listing = self.listing.lock().unwrap();
        listing.is_paused = true;
        self.gateway.set_services(vec![listing.clone()]);
    }

    pub(super) fn log(&self, only_errors: bool) -> Vec<quorla_api::LoggedRequest> {
        self.gateway.requests(TeamId::DEFAULT, "web", only_errors, 0)
    }

    pub(super) fn set_route(&self, route: Route) {
        let mut listing = self.listing.lock().unwrap();
        listing.route = Some(route);
        self.gateway.set_services(vec![listing.clone()]);
    }

    pub(super) fn revoke(&self) {
        self.nodes.revoked.cancel();
    }

    pub(super) fn admitted(&self) -> watch::Receiver<u32> {
        self.nodes.admitted.subscribe()
    }

    pub(super) fn waiting(&self) -> watch::Receiver<u32> {
        self.nodes.waiting.subscribe()
    }

    pub(super) fn connect(&self) -> DuplexStream {
        self.connect_to(Port::Routes { is_tls: false })
    }

    /// The response to one request on a connection of its own.
    pub(super) async fn ask(&self, request: &str) -> String {
        exchange(self.connect(), request).await
    }

    pub(super) async fn ask_as_job(&self, request: &str) -> String {
        exchange(self.connect_to(Port::Jobs), request).await
    }

    /// The same from another machine. The connection is in memory, and only claims that address.
    pub(super) async fn ask_from_afar(&self, request: &str, is_tls: bool) -> String {
        exchange(self.connect_from(Ipv4Addr::new(192, 0, 2, 1).into(), Port::Routes { is_tls }), request).await
    }

    fn connect_to(&self, port: Port) -> DuplexStream {
        self.connect_from(LOCALHOST, port)
    }

    fn connect_from(&self, from: IpAddr, port: Port) -> DuplexStream {
        let (client, served) = duplex(BUFFER_BYTES);
        let gateway = self.gateway.clone();
        tokio::spawn(async move { gateway.serve(served, from, port).await });
        client
    }
}

impl Server {
    pub(super) async fn close_port(self) {
        self.accepting.abort();
        self.accepting.await.unwrap_err();
    }
}

#[async_trait]
impl GatewayHost for Arc<Nodes> {
    fn admit(&self, instance: InstanceId) -> Option<Admission> {
        let port = *self.ports.lock().unwrap().get(&instance)?;
        Some(Admission { open: Box::new(Admitted { port, _open: count(&self.admitted) }) })
    }

    fn wait_for(&self, _: TeamId, _: &str) -> CountGuard {
        count(&self.waiting)
    }

    async fn open(&self, _: NodeKey) -> io::Result<Box<dyn Stream>> {
        let (near, far) = duplex(BUFFER_BYTES);
        let gateway = self.far.get().unwrap().clone();
        tokio::spawn(async move { gateway.serve_node(far).await });
        Ok(Box::new(near))
    }

    async fn identify(&self, token: &str, _: IpAddr) -> Result<Caller, Denial> {
        let revoked = Some(self.revoked.clone().cancelled_owned().boxed());
        match token {
            "quorla-token_ann" => Ok(Caller { revoked, ..caller(Some(TokenRole::Client), 0) }),
            "quorla-token_viewer" => Ok(Caller { name: "bob".to_owned(), ..caller(Some(TokenRole::Viewer), 0) }),
            "quorla-token_foreign" => Ok(caller(Some(TokenRole::Admin), 1)),
            _ => Err(Denial::Invalid("it is unknown".to_owned())),
        }
    }

    fn job_with(&self, key: &str) -> Option<Caller> {
        (0..).zip(["own", "foreign"]).find(|(_, known)| *known == key).map(|(team, _)| caller(None, team))
    }

    async fn serve_job_url(&self, _: Request<Incoming>) -> Response<NodeBody> {
        Response::new(Full::<Bytes>::from("of the node").map_err(Into::into).boxed_unsync())
    }
}

struct Admitted {
    port: u16,
    _open: Box<OpenCountGuard>,
}

impl AdmittedRequest for Admitted {
    fn connect(&self) -> futures::future::BoxFuture<'_, io::Result<tokio::net::TcpStream>> {
        Box::pin(tokio::net::TcpStream::connect((Ipv4Addr::LOCALHOST, self.port)))
    }

    fn note(&mut self, _: Progress) {}
}

impl Drop for OpenCountGuard {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

/// Reads until this text has come, or the connection is closed.
pub(super) async fn read_until(client: &mut DuplexStream, end: &str) -> String {
    let mut read = Vec::new();
    while !String::from_utf8_lossy(&read).contains(end) && client.read_buf(&mut read).await.unwrap() > 0 {}
    String::from_utf8(read).unwrap()
}

pub(super) fn status_of(response: &str) -> u16 {
    response.split(' ').nth(1).unwrap().parse().unwrap()
}

pub(super) fn body_of(response: &str) -> &str {
    response.split_once("\r\n\r\n").unwrap().1
}

async fn exchange(mut client: DuplexStream, request: &str) -> String {
    client.write_all(request.replacen("\r\n", "\r\nconnection: close\r\n", 1).as_bytes()).await.unwrap();
    read_until(&mut client, "the connection is closed").await
}

fn count(counter: &watch::Sender<u32>) -> Box<OpenCountGuard> {
    counter.send_modify(|count| *count += 1);
    Box::new(OpenCountGuard(counter.clone()))
}

fn caller(role: Option<TokenRole>, team: u32) -> Caller {
    Caller {
        name: "ann ä".to_owned(),
        role,
        team: TeamId(team),
        team_name: "default".to_owned(),
        sees_all_teams: false,
        job: None,
        limit: None,
        revoked: None,
    }
}

async fn accept(listener: TcpListener, connections: Arc<AtomicU32>, requests: Arc<AtomicU32>) {
    loop {
        let stream = listener.accept().await.unwrap().0;
        let requests = Arc::clone(&requests);
        connections.fetch_add(1, Relaxed);
        let service = service_fn(move |request| {
            requests.fetch_add(1, Relaxed);
            respond(request)
        });
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service).with_upgrades());
    }
}

/// `/echo` answers with the request, and `<end>`.
async fn respond(mut request: Request<Incoming>) -> io::Result<Response<UnsyncBoxBody<Bytes, io::Error>>> {
    let whole = |text: String| Full::from(text).map_err(io::Error::other).boxed_unsync();
    let response = match request.uri().path() {
        "/crash" => return Err(io::Error::other("it closes the connection")),
        "/never" => return std::future::pending().await,
        "/moved" => {
            let target = request.uri().query().unwrap();
            Response::builder().status(301).header("location", target).body(whole(String::new()))
        }
        "/events" => {
            let events = stream::iter([Ok(Frame::data(Bytes::from("data: first\n\n")))]).chain(stream::pending());
            Response::builder().body(StreamBody::new(events).boxed_unsync())
        }
        "/socket" if request.headers().contains_key("upgrade") => {
            tokio::spawn(hyper::upgrade::on(&mut request).then(|socket| async {
                let (mut from, mut to) = tokio::io::split(TokioIo::new(socket.unwrap()));
                tokio::io::copy(&mut from, &mut to).await
            }));
            Response::builder()
                .status(101)
                .header("connection", "upgrade")
                .header("upgrade", "websocket")
                .body(whole(String::new()))
        }
        _ => {
            let mut text = format!("{} {}\n", request.method(), request.uri());
            for (name, value) in request.headers() {
                writeln!(text, "{name}: {}", value.to_str().unwrap()).unwrap();
            }
            let body = request.into_body().collect().await.map_err(io::Error::other)?.to_bytes();
            Response::builder().body(whole(format!("{text}\n{}<end>", String::from_utf8_lossy(&body))))
        }
    };
    Ok(response.unwrap())
}
