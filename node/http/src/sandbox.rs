//! The API as a sandbox without a network of its own reaches it (R133): without TLS, because no other machine is on the way, and
//! only with the token of its job. So it can't use another token, the console or webhooks.

use std::{
    fmt,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use axum::{
    Router,
    extract::{Request, State},
    http::{HeaderMap, header},
    middleware::{Next, from_fn_with_state},
    response::{IntoResponse as _, Response},
};
use futures::{FutureExt as _, future::BoxFuture};
use quorla_actors::kind::process::ClusterPort;
use quorla_api::{ErrorBody, ErrorCode};
use quorla_proxy::Place;
use tokio::net::TcpStream;

use crate::{
    openai::API_KEY,
    problem::Problem,
    server::{Port, STALL_MAX},
    stall::Stalling,
};

/// All routes that check a token begin with this.
const API: &str = "/v1/";

/// The port on which a sandbox without a network reaches the API, with its job's token only.
pub(super) struct SandboxPort(pub(super) Port);

impl ClusterPort for SandboxPort {
    fn serve(&self, stream: TcpStream, token: Arc<str>, place: Place) -> BoxFuture<'static, ()> {
        let mut port = self.0.clone();
        port.routes = Router::new().fallback_service(port.routes).layer(from_fn_with_state(token, admit));
        let from = IpAddr::V4(Ipv4Addr::LOCALHOST);
        async move { port.serve(Stalling::new(stream, STALL_MAX), from, place).await }.boxed()
    }
}

impl fmt::Debug for SandboxPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SandboxPort")
    }
}

async fn admit(State(token): State<Arc<str>>, request: Request, next: Next) -> Response {
    if request.uri().path().starts_with(API) && has_only(request.headers(), &token) {
        return next.run(request).await;
    }
    let message = "a job with the network cluster or a list of hosts reaches only the API, and only with its own token";
    Problem::from(ErrorBody::new(ErrorCode::Denied, message).hint("Use QUORLA_JOB_URL and QUORLA_JOB_TOKEN."))
        .into_response()
}

/// The job has this token already, so the time of the comparison tells it nothing.
fn has_only(headers: &HeaderMap, token: &str) -> bool {
    let keys = headers.get_all(header::AUTHORIZATION).iter().chain(headers.get_all(API_KEY));
    let mut keys = keys.map(|key| key.to_str().ok().and_then(key_of)).peekable();
    keys.peek().is_some() && keys.all(|key| key == Some(token))
}

fn key_of(header: &str) -> Option<&str> {
    match header.split_once(' ') {
        Some((scheme, key)) => scheme.eq_ignore_ascii_case("bearer").then_some(key),
        None => Some(header),
    }
}
