//! One request of a client: finds its service, has its sender checked, and rewrites it for the instance.

use std::borrow::Cow;
use std::sync::Arc;

use hyper::body::Incoming;
use hyper::header::{
    CONNECTION, CONTENT_TYPE, EXPECT, HOST, HeaderMap, HeaderValue, LOCATION, SEC_WEBSOCKET_PROTOCOL, TRANSFER_ENCODING,
};
use hyper::{Method, Request, Response, StatusCode, Uri, Version};
use percent_encoding::percent_decode_str;
use quorla_api::JOB_URL_PREFIX;
use tokio::time::Instant;

use crate::access::{self, Arrival, Sender};
use crate::affinity::AffinityKey;
use crate::cluster::Caller;
use crate::cors::Cors;
use crate::credentials;
use crate::deliver::{Delivered, deliver};
use crate::download::{Download, Exchange};
use crate::headers::{self, FORWARDED_PREFIX, Peer, REQUEST_ID};
use crate::line::is_stream;
use crate::problem::Problem;
use crate::requests::{LogLine, Logging};
use crate::serve::{GatewayInner, Port, Takeover};
use crate::span;
use crate::table::Service;
use crate::upload::{Bounds, Outgoing};

/// What the requests of one connection share.
#[derive(Clone, Copy)]
pub(crate) struct Entry<'a> {
    pub(crate) shared: &'a GatewayInner,
    pub(crate) peer: &'a Peer,
    pub(crate) port: Port,
    pub(crate) takeover: &'a Takeover,
}

/// The service of a request.
struct MatchedService {
    service: Arc<Service>,
    /// The caller, if the request came on the port for jobs.
    job: Option<Caller>,
    /// The start of the path that the service does not get.
    prefix: Option<HeaderValue>,
}

impl Entry<'_> {
    pub(crate) async fn respond(self, mut request: Request<Incoming>) -> Response<Download> {
        let id = headers::request_id(request.headers());
        let is_job_url = self.port != Port::Jobs && request.uri().path().starts_with(JOB_URL_PREFIX);
        let is_own = is_job_url || self.is_health_check(&request);
        let mut response = match (!is_own).then(|| check(&mut request).and_then(|()| self.find(&request))) {
            None if is_job_url => self.shared.cluster.serve_job_url(request).await.map(Download::OfNode),
            None => self.health(),
            Some(Err(problem)) => problem.into_response(),
            Some(Ok(found)) => self.serve(request, found, &id).await,
        };
        response.headers_mut().insert(&REQUEST_ID, id);
        let is_last = self.port != Port::Jobs && self.shared.is_stop_announced();
        if is_last && response.status() != StatusCode::SWITCHING_PROTOCOLS {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        response
    }

    /// Answers a request for a service, and counts and logs it.
    async fn serve(
        self,
        mut request: Request<Incoming>,
        found: MatchedService,
        id: &HeaderValue,
    ) -> Response<Download> {
        let service = Arc::clone(&found.service);
        let began = Instant::now();
        let from = self.peer.client(request.headers(), &self.shared.settings.trusted_proxies);
        let key_bytes = found.prefix.as_ref().filter(|_| self.port == Port::Jobs).map_or(0, HeaderValue::len);
        let mut logging = Logging::begin(&service, &request, key_bytes, id, from);
        let line = logging.line();
        let tracer = self.shared.settings.tracer.as_ref();
        let open = tracer.map(|tracer| span::open(tracer, &mut request, &service, id));
        let cors = Cors::of(&service.route.origins, request.headers());
        let mut response = match cors.as_ref().and_then(|cors| cors.preflight(&request)) {
            Some(response) => response,
            None => self.forward(request, found, id.clone(), line).await.unwrap_or_else(|problem| {
                line.code = Some(problem.code());
                problem.into_response()
            }),
        };
        if let Some(cors) = cors {
            cors.mark(response.headers_mut());
        }
        line.status = response.status().as_u16();
        service.traffic.count_response(response.status(), began.elapsed());
        if let Some(mut open) = open {
            span::note_response(&mut open, response.status());
            response.body_mut().end_with(open);
        }
        response
    }

    fn is_health_check(self, request: &Request<Incoming>) -> bool {
        self.shared.settings.health_path.as_deref() == Some(request.uri().path())
            && self.port != Port::Jobs
            && matches!(*request.method(), Method::GET | Method::HEAD)
    }

    /// R85: it does not depend on a leader, because the routes work without one.
    fn health(self) -> Response<Download> {
        let (status, text) = match self.shared.table.borrow().is_some() {
            _ if self.shared.is_stop_announced() => (StatusCode::SERVICE_UNAVAILABLE, "stopping\n"),
            false => (StatusCode::SERVICE_UNAVAILABLE, "starting\n"),
            true => (StatusCode::OK, "ready\n"),
        };
        let response = Response::builder().status(status).header(CONTENT_TYPE, "text/plain");
        response.body(Download::own(text.to_owned())).expect("the status and the header are valid")
    }

    fn find(self, request: &Request<Incoming>) -> Result<MatchedService, Problem> {
        let path = request.uri().path();
        let prefix = |text: &str| HeaderValue::from_str(text).ok();
        let table = self.shared.table.borrow();
        let table = table.as_ref().ok_or(Problem::Starting)?;
        if self.port == Port::Jobs {
            let mut segments = path.split('/').skip(1);
            let key = segments.next().unwrap_or_default();
            let name = segments.next().unwrap_or_default();
            let job = self.shared.cluster.job_with(key).ok_or(Problem::NotAJob)?;
            let service = table.named(job.team, name).ok_or(Problem::NoService)?;
            return Ok(MatchedService {
                service: Arc::clone(service),
                job: Some(job),
                prefix: prefix(&format!("/{key}/{name}")),
            });
        }
        let host = request.headers().get(HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
        let service = table.routed(&headers::host_name(host), path).ok_or(Problem::NoRoute)?;
        let is_below_root = service.route.path != "/";
        if is_below_root && has_parent_segment(path) {
            return Err(Problem::Invalid("the path has `..`, with which it could leave its route"));
        }
        let prefix = (is_below_root && service.route.strip_path).then(|| prefix(&service.route.path)).flatten();
        Ok(MatchedService { service: Arc::clone(service), job: None, prefix })
    }

    async fn forward(
        self,
        mut request: Request<Incoming>,
        MatchedService { service, job, prefix }: MatchedService,
        id: HeaderValue,
        logged: &mut LogLine,
    ) -> Result<Response<Download>, Problem> {
        let is_websocket = request.method() == Method::GET && headers::is_websocket(request.headers());
        let client = is_websocket.then(|| hyper::upgrade::on(&mut request));
        let host_of_job = request.headers().get(HOST).filter(|_| self.port == Port::Jobs).cloned();
        let cookie = AffinityKey::in_cookie(&service, request.headers());
        let mut credentials = credentials::take(request.headers_mut());
        let is_confidential = self.shared.settings.is_behind_tls_proxy || self.peer.is_confidential(request.headers());
        let from = logged.address;
        let arrival = Arrival { shared: self.shared, service: &service, from, is_websocket, is_confidential };
        let sender = match job {
            Some(job) => Sender::Caller(job),
            None => arrival.identify(&mut request, &mut credentials).await?,
        };
        logged.caller = sender.name().map(str::to_owned);
        // The sender's own rates come first, so that what they refuse takes nothing from the rate of the route.
        let limits = if self.port == Port::Jobs { [None, None] } else { arrival.limits_of(&sender) };
        for limit in limits.into_iter().flatten() {
            Box::pin(access::count(self.shared, &limit)).await?;
        }
        let open = service.traffic.open(service.route.requests_max).ok_or(Problem::TooManyOpen)?;
        if let Some(limit) = service.rate.as_ref().filter(|_| self.port != Port::Jobs) {
            Box::pin(access::count(self.shared, limit)).await?;
        }
        self.rewrite(&mut request, prefix.as_ref(), &sender)?;
        request.headers_mut().insert(&REQUEST_ID, id);
        if is_websocket {
            headers::mark_websocket(request.headers_mut());
        }
        let affinity = cookie.or_else(|| AffinityKey::in_header(&service, request.headers()));
        let bounds = Bounds::of(&service.route);
        let mut outgoing = Outgoing::new(request, bounds).await?;
        let Delivered { mut response, line, chosen } =
            deliver(self.shared, Arc::clone(&service), affinity, &mut outgoing, &mut logged.instance).await?;
        let instance = chosen.0.key;
        let revoked = sender.loses_access(&service, is_stream(&response));
        let exchange = Exchange { line, idle: bounds.idle, revoked, _counted: Some((open, chosen)) };
        headers::prepare_response(&mut response);
        credentials::protect_console(response.headers_mut());
        instance.set_cookie(&service, cookie, response.headers_mut());
        if let Some((host, prefix)) = host_of_job.zip(prefix) {
            keep_redirect_below(&host, &prefix, response.headers_mut());
        }
        if response.status() != StatusCode::SWITCHING_PROTOCOLS {
            return Ok(response.map(|body| Download::relayed(body, exchange)));
        }
        self.takeover.set(exchange.relay_websocket(client.ok_or(Problem::Broken)?, hyper::upgrade::on(&mut response)));
        headers::mark_websocket(response.headers_mut());
        if let Some(protocol) = credentials.only_protocol {
            response.headers_mut().insert(SEC_WEBSOCKET_PROTOCOL, protocol);
        }
        Ok(response.map(|_| Download::own(String::new())))
    }

    /// Removes headers before it adds any, so that `Connection` can't name one that the gateway sets.
    fn rewrite(
        self,
        request: &mut Request<Incoming>,
        prefix: Option<&HeaderValue>,
        sender: &Sender,
    ) -> Result<(), Problem> {
        *request.version_mut() = Version::HTTP_11;
        if prefix.is_some() || request.uri().authority().is_some() {
            *request.uri_mut() = without_prefix(request.uri(), prefix.map_or(0, HeaderValue::len))?;
        }
        let headers = request.headers_mut();
        headers::remove_hop_by_hop(headers);
        // hyper sends `100 Continue` when the body is first read.
        headers.remove(EXPECT);
        self.peer.forward(headers);
        // The prefix of a job contains its key, which the service must not see.
        if let Some(prefix) = prefix.filter(|_| self.port != Port::Jobs) {
            headers.insert(&FORWARDED_PREFIX, prefix.clone());
        }
        credentials::name_sender(headers, sender);
        Ok(())
    }
}

/// Refuses what the gateway and the instance might read differently. Afterwards, the request has exactly one `Host`.
fn check(request: &mut Request<Incoming>) -> Result<(), Problem> {
    if request.method() == Method::CONNECT || !request.uri().path().starts_with('/') {
        return Err(Problem::Invalid("the target of the request is not a path"));
    }
    if headers::options(request.headers(), &TRANSFER_ENCODING).any(|coding| !coding.eq_ignore_ascii_case("chunked")) {
        return Err(Problem::Invalid("the only supported Transfer-Encoding is chunked"));
    }
    let in_target = request.uri().authority().and_then(|host| HeaderValue::from_str(host.as_str()).ok());
    let host = match (in_target, request.headers().get_all(HOST).iter().count()) {
        (None, 1) => return Ok(()),
        (Some(host), 0 | 1) => host,
        (None, 0) if request.version() == Version::HTTP_10 => HeaderValue::from_static("localhost"),
        _ => return Err(Problem::Invalid("the request must have exactly one header Host")),
    };
    request.headers_mut().insert(HOST, host);
    Ok(())
}

/// Whether a server might find the segment `..`. Some decode the path first, or also split it at `\` and `;`.
fn has_parent_segment(path: &str) -> bool {
    let decoded: Cow<'_, [u8]> = percent_decode_str(path).into();
    decoded.split(|byte| b"/\\;".contains(byte)).any(|segment| segment == b"..")
}

/// The path and query, without this number of bytes at the start.
fn without_prefix(uri: &Uri, bytes: usize) -> Result<Uri, Problem> {
    let rest = uri.path_and_query().and_then(|whole| whole.as_str().get(bytes..)).unwrap_or_default();
    let slash = if rest.starts_with('/') { "" } else { "/" };
    Uri::try_from(format!("{slash}{rest}")).map_err(|_| Problem::Invalid("the path is not valid"))
}

/// A service does not know the prefix of a job's request, so a redirect to one of its own paths would lose it.
fn keep_redirect_below(host: &HeaderValue, prefix: &HeaderValue, response: &mut HeaderMap) {
    let Some(location) = response.get_mut(LOCATION) else { return };
    // Some frameworks, such as Starlette and Flask, make a whole URL from `Host`.
    let target = location.as_bytes();
    let path = target.strip_prefix(b"http://").and_then(|rest| rest.strip_prefix(host.as_bytes())).unwrap_or(target);
    if path.starts_with(b"/") && !path.starts_with(b"//") {
        let below = [prefix.as_bytes(), path].concat();
        *location = HeaderValue::from_bytes(&below).expect("both parts are valid values");
    }
}
