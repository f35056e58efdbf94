//! Logging in and out. The cookie holds the secret of a session, which stands for the token until the logout (R223).
//!
//! Scripts can't read the cookie, and the HTTP API ignores it.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};

use axum::{
    http::{StatusCode, header, request::Parts},
    response::{IntoResponse as _, Redirect, Response},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use maud::html;
use quorla_client::{ErrorBody, ErrorCode};
use sha2::{Digest as _, Sha256};

use crate::{
    layout, oidc,
    parts::{address, hidden},
    site::{Fields, Site},
    visit::Visit,
};

pub(crate) const PATH: &str = "/console/login";
pub(crate) const LOGOUT: &str = "/console/logout";
/// A further local session ends the oldest one.
const LOCAL_SESSIONS_MAX: usize = 1_024;

/// The sessions that only this process knows: those of `quorla console`, and those that the cluster could not record,
/// because it has no leader or has not finished its upgrade. Each is the digest of its secret, and its token.
#[derive(Default)]
pub(crate) struct LocalSessions(Mutex<VecDeque<(String, String)>>);

impl LocalSessions {
    /// What the cluster is shown for the value of a cookie.
    pub(crate) fn credential(&self, cookie: &str) -> String {
        let digest = derived("session", cookie);
        self.all()
            .iter()
            .find(|(known, _)| *known == digest)
            .map_or_else(|| cookie.to_owned(), |(_, token)| token.clone())
    }

    fn open(&self, token: String) -> String {
        let secret = URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>());
        let mut all = self.all();
        all.truncate(LOCAL_SESSIONS_MAX - 1);
        all.push_front((derived("session", &secret), token));
        secret
    }

    fn close(&self, cookie: &str) {
        let digest = derived("session", cookie);
        self.all().retain(|(known, _)| *known != digest);
    }

    fn all(&self) -> MutexGuard<'_, VecDeque<(String, String)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A link that logs in at the console with this URL. Browsers send no part after `#`, so the token is in no server's log.
#[must_use]
pub fn login_link(url: &str, token: &str) -> String {
    format!("{url}{PATH}#token={token}")
}

/// Redirects to the login, which then returns to the page `back`. An invalid cookie is removed, because nodes
/// rate-limit wrong tokens.
pub(crate) fn required(site: &Site, request: &Parts, back: &str) -> Response {
    let login = if back == "/" { PATH.to_owned() } else { address(PATH, &[("back", back)]) };
    let removal = cookie(request, &site.cookie).map(|_| [set_cookie(site, &site.cookie, "", Some(0))]);
    (removal, Redirect::to(&login)).into_response()
}

pub(crate) fn page(site: &Site, fields: &Fields, problem: Option<&str>) -> Response {
    let main = html! {
        h1 { "Log in to Quorla" }
        @if let Some(problem) = problem { p.lead.failed role="alert" { "That did not work: " (problem) "." } }
        @if site.provider.is_some() {
            p.lead {
                a href=(address(oidc::BEGIN, &[("back", fields.back())])) { "Log in with your organisation's account" }
            }
        }
        p.lead {
            @if site.is_forwarded { "Open the link that " code { "quorla console" } " has printed." }
            @else {
                "Paste a token. An administrator creates one with " code { "quorla token create --role viewer" } "."
            }
        }
        form.row id="login" method="post" action=(PATH) {
            (hidden("back", fields.back()))
            label for="token" { "Token" }
            input.wide id="token" name="token" type="password" autocomplete="off" required autofocus;
            button.main { "Log in" }
        }
        p { small { "Programs use the " a href="/docs" { "HTTP API" } "." } }
    };
    layout::bare(if problem.is_some() { StatusCode::FORBIDDEN } else { StatusCode::OK }, "Log in", &main)
}

/// The page for a person whose groups give access to several teams. A login is for one team, so the choice goes through
/// the provider again.
pub(crate) fn choose_team(grants: &[oidc::Grant], back: &str) -> Response {
    let main = html! {
        h1 { "Choose a team" }
        p.lead { "You belong to several teams. To switch later, log out and in again." }
        @for grant in grants {
            @let team = grant.team.as_deref().unwrap_or_default();
            p.lead { a href=(address(oidc::BEGIN, &[("team", team), ("back", back)])) { (team) } " as " (grant.role.as_str()) }
        }
    };
    layout::bare(StatusCode::OK, "Choose a team", &main)
}

pub(crate) async fn log_in(site: &Site, request: &Parts, form: &Fields) -> Result<Response, ErrorBody> {
    // Copying often adds blanks and line breaks.
    let token: String = form.text("token").unwrap_or_default().chars().filter(char::is_ascii_graphic).collect();
    match site.entrance.enter(&token, None, &request.extensions).await.map(drop) {
        Ok(()) => {}
        Err(error) if error.code == ErrorCode::Denied => return Ok(page(site, form, Some(&error.message))),
        Err(error) => return Err(error),
    }
    let recorded = match &site.sessions {
        Some(sessions) => sessions.open_for(&token, &request.extensions).await.ok(),
        None => None,
    };
    let session = recorded.unwrap_or_else(|| site.local_sessions.open(token));
    Ok(([set_cookie(site, &site.cookie, &session, None)], Redirect::to(form.back())).into_response())
}

pub(crate) async fn log_out(visit: &Visit, request: &Parts) -> Response {
    let site = &visit.site;
    let session = cookie(request, &site.cookie).unwrap_or_default();
    site.local_sessions.close(session);
    let closed = match &site.sessions {
        Some(sessions) if session == visit.token => sessions.close(session, &request.extensions).await,
        _ => Ok(()),
    };
    let next = match closed {
        Ok(()) => Redirect::to(PATH).into_response(),
        Err(error) => {
            let hint = "This browser is logged out, but its session is valid until its token expires or is revoked.";
            layout::refused(None, "/", &error.hint(hint))
        }
    };
    ([set_cookie(site, &site.cookie, "", Some(0))], next).into_response()
}

/// Without a life in seconds, the cookie lasts until the browser is closed.
pub(crate) fn set_cookie(site: &Site, name: &str, value: &str, life: Option<u64>) -> (header::HeaderName, String) {
    let secure = if site.is_https { "; Secure" } else { "" };
    let life = life.map_or_default(|seconds| format!("; Max-Age={seconds}"));
    (header::SET_COOKIE, format!("{name}={value}; Path=/; HttpOnly; SameSite=Lax{secure}{life}"))
}

pub(crate) fn cookie<'r>(request: &'r Parts, name: &str) -> Option<&'r str> {
    // Another program on the same host may have set a cookie that is not ASCII.
    let lines =
        request.headers.get_all(header::COOKIE).into_iter().filter_map(|line| str::from_utf8(line.as_bytes()).ok());
    lines.flat_map(|line| line.split(';')).find_map(|pair| pair.trim().strip_prefix(name)?.strip_prefix('='))
}

/// A value for one purpose, from which the secret can't be computed.
pub(crate) fn derived(purpose: &str, secret: &str) -> String {
    URL_SAFE_NO_PAD.encode(Sha256::new().chain_update(purpose).chain_update(secret).finalize())
}
