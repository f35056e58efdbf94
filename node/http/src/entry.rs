//! Authenticates requests: the middleware around every route that is not public.
//!
//! A token is sent as a bearer token. Only for the documentation may it also be the password of basic authentication,
//! because a browser sends that automatically, also for pages of other sites.

use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

use axum::{
    extract::{Request, State},
    http::{Extensions, HeaderMap, HeaderValue, StatusCode, header},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use quorla_api::{
    ErrorBody, ErrorCode,
    version::{OLDEST_RELEASE, is_too_old},
};
use quorla_client::Token;
use quorla_ledger::token::TokenRole;
use quorla_node_base::{
    audit::{self, Via},
    clock::millis,
};
use quorla_node_network::endpoint::{EntryProof, EntryRequest, Refusal, Secret};
use tokio::time::Instant;

use super::{
    context::{ApiState, RequestContext},
    document,
    problem::Problem,
    team,
};
use crate::front::Caller;

/// How long an address that sent too many invalid tokens must wait until its tokens are looked up again.
const GUESSED_MS: u64 = 60_000;
/// The action in the audit line of a request that is refused before it is read.
const ANY_REQUEST: &str = "request";
const HOW: &str = "Send it with the request: Authorization: Bearer quorla-token_...";

/// What the paths of a registered worker begin with.
pub(super) const WORKERS: &str = "/v1/workers/";

/// The way of the API's requests, in audit lines.
pub(super) const HTTP: &str = "http";

/// Where a request comes from.
#[derive(Clone, Copy, Debug)]
pub(super) struct Remote(pub(super) IpAddr);

/// Authenticates a request, or responds with the reason for its refusal.
pub(super) async fn admit(State(gateway): State<ApiState>, mut request: Request, next: Next) -> Response {
    let is_read = document::PATHS.contains(&request.uri().path());
    let from = address_of(request.extensions());
    let token = token(request.headers(), is_read);
    let is_of_worker = request.uri().path().starts_with(WORKERS);
    let team = team::take(&mut request);
    let library = check_library(request.headers());
    let asked = async {
        library?;
        let token = token.inspect_err(|problem| problem.audit_login(&Via::Direct(HTTP, Some(from))))?;
        let caller = identify(&gateway, &token, HTTP, from, is_of_worker).await?;
        placed(gateway, caller.in_team(team?.as_deref()))
    };
    match asked.await {
        Ok(asked) => {
            let asked = asked.in_span(request.headers());
            request.extensions_mut().insert(asked);
            next.run(request).await
        }
        Err(problem) => challenged(problem.into_response(), is_read),
    }
}

/// R60: refuses a Python library that is too old. No other client of HTTP names its release.
fn check_library(headers: &HeaderMap) -> Result<(), Problem> {
    let release = headers.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok()?.strip_prefix("quorla-python/"));
    let Some(release) = release.filter(|release| is_too_old(release)) else { return Ok(()) };
    let message =
        format!("answer a request: the library {release} is older than {OLDEST_RELEASE}, which the cluster needs");
    Err(ErrorBody::new(ErrorCode::VersionUnsupported, message).hint("Upgrade the library.").into())
}

pub(super) fn address_of(request: &Extensions) -> IpAddr {
    request.get::<Remote>().map_or(IpAddr::V4(Ipv4Addr::LOCALHOST), |remote| remote.0)
}

/// How a request with these extensions has come. At the gateway, its address is not known.
pub(super) fn via(way: &'static str, request: &Extensions) -> Via {
    Via::Direct(way, request.get::<Remote>().map(|remote| remote.0))
}

pub(super) async fn let_in(
    gateway: ApiState,
    token: &Token,
    way: &'static str,
    from: IpAddr,
) -> Result<RequestContext, Problem> {
    let caller = identify(&gateway, token, way, from, false).await?;
    placed(gateway, caller)
}

/// Authenticates a request on the channel that `opener` has opened.
pub(super) async fn let_in_again(
    opener: &RequestContext,
    token: &Token,
    from: IpAddr,
    is_of_worker: bool,
) -> Result<RequestContext, Problem> {
    let caller = identify(opener.gateway(), token, HTTP, from, is_of_worker).await?;
    opener
        .gateway()
        .parts
        .shares
        .pace(caller.peer.principal, Instant::now())
        .map_err(|wait| too_many(&caller, wait))?;
    Ok(opener.within(caller))
}

/// A registered worker may finish its calls after its token has expired.
async fn identify(
    gateway: &ApiState,
    token: &Token,
    way: &'static str,
    from: IpAddr,
    is_of_worker: bool,
) -> Result<Caller, Problem> {
    let via = Via::Direct(way, Some(from));
    let front = &gateway.parts.front;
    let peer = match front.let_in(EntryRequest { brings: EntryProof::Secret(Secret::from(token)), from }).await {
        Ok(peer) => peer,
        Err(refusal) => {
            let finishing = front.finishing(Secret::from(token)).filter(|_| is_of_worker);
            finishing.ok_or_else(|| refused(&refusal)).inspect_err(|problem| problem.audit_login(&via))?
        }
    };
    if peer.role == TokenRole::Node {
        let message = "this token can only be used to add one node to the cluster";
        audit::login_failed(&via, ErrorCode::Denied.as_str(), message);
        return Err(ErrorBody::new(ErrorCode::Denied, message).into());
    }
    let caller = Caller::new(peer).via(via);
    front.count(&caller.peer).await.inspect_err(|error| caller.audit_refusal(ANY_REQUEST, error))?;
    Ok(caller)
}

fn placed(gateway: ApiState, caller: Caller) -> Result<RequestContext, Problem> {
    let share =
        gateway.parts.shares.take(caller.peer.principal, Instant::now()).map_err(|wait| too_many(&caller, wait))?;
    Ok(RequestContext::new(gateway, caller, share))
}

fn too_many(caller: &Caller, wait: Duration) -> Problem {
    let refused = ErrorBody::new(ErrorCode::Overloaded, "the token has as many requests here as it may");
    caller.audit_refusal(ANY_REQUEST, &refused);
    refused.retry_after_ms(millis(wait)).hint("limits.http_requests and limits.http_rate are the bounds.").into()
}

pub(super) fn token(headers: &HeaderMap, is_read: bool) -> Result<Token, Problem> {
    let said = headers.get(header::AUTHORIZATION).ok_or_else(|| nobody("the request has no token"))?;
    let said = said.to_str().ok().and_then(|said| said.split_once(' '));
    let text = match said {
        Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => Some(token.to_owned()),
        Some((scheme, pair)) if is_read && scheme.eq_ignore_ascii_case("basic") => password(pair),
        _ => None,
    };
    let text = text.ok_or_else(|| nobody("the request shows something else than a token"))?;
    text.parse::<Token>().map_err(|error| nobody(&format!("read the token: {error}")))
}

/// The password of basic authentication; the user name is ignored.
fn password(pair: &str) -> Option<String> {
    let pair = String::from_utf8(STANDARD.decode(pair.trim()).ok()?).ok()?;
    pair.split_once(':').map(|(_, password)| password.to_owned())
}

fn refused(refusal: &Refusal) -> Problem {
    match refusal {
        Refusal::TooManyTokens => {
            Problem::from(ErrorBody::new(ErrorCode::Overloaded, refusal.to_string())).retry_after_ms(GUESSED_MS)
        }
        Refusal::Unavailable | Refusal::TimedOut => {
            let message = format!("check the token: {refusal}");
            ErrorBody::new(ErrorCode::NoQuorum, message).into()
        }
        _ => nobody(&refusal.to_string()),
    }
}

fn nobody(why: &str) -> Problem {
    Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", why).hint(HOW)
}

/// Adds the authentication challenge, which makes a browser ask for a password.
fn challenged(mut response: Response, is_read: bool) -> Response {
    if response.status() == StatusCode::UNAUTHORIZED {
        let headers = response.headers_mut();
        headers.append(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer realm=\"quorla\""));
        if is_read {
            headers.append(header::WWW_AUTHENTICATE, HeaderValue::from_static("Basic realm=\"quorla\""));
        }
    }
    response
}
