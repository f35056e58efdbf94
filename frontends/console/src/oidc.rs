//! Logging in through an OpenID Connect provider, with the authorization code flow and PKCE.
//!
//! The node remembers nothing between the two requests: a cookie holds one random value, from which state, nonce and code
//! challenge are derived. The provider's keys are fetched for each login, so their rotation needs no care.

mod claims;
pub(crate) mod command_line;
mod grant;
mod id_token;

use std::{path::PathBuf, sync::Arc, time::Duration};

use axum::{
    http::{header, request::Parts},
    response::{AppendHeaders, IntoResponse as _, Redirect, Response},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use quorla_client::{ErrorBody, ErrorCode, TokenRole, bounded};
use quorla_http_client::{ProxyUse, client_builder};
use quorla_oidc::{Discovery, Keys, fetch, fetch_json, reason};
use serde::Deserialize;
use serde_json::Value;
use tokio::{
    sync::{Mutex, Semaphore},
    time::Instant,
};
use url::{Url, form_urlencoded};

use crate::{
    Sessions,
    login::{cookie, derived, set_cookie},
    site::{Fields, Site},
};

use claims::Claims;

pub use grant::Grant;

pub(crate) const BEGIN: &str = "/console/oidc";
pub(crate) const CALLBACK: &str = "/console/oidc/callback";
/// How long a person may take at the provider.
const LOGIN_SECONDS_MAX: u64 = 600;
const ANSWER_MAX: Duration = Duration::from_secs(10);
/// Maximum number of logins that are completed at once. Starting a login needs no token, so there must be a bound.
const LOGINS_MAX: usize = 16;
const DISCOVERY_LIFE: Duration = Duration::from_secs(60);
const FAILED_DISCOVERY_LIFE: Duration = Duration::from_secs(2);

/// An identity provider, and which roles its people get.
#[derive(Clone, Debug)]
pub struct OidcSettings {
    /// The provider's identifier, exactly as its tokens name it.
    pub issuer: String,
    /// The id that the provider has given this cluster.
    pub client_id: String,
    /// The file with the secret of that id. It is read for each login.
    pub client_secret_file: Option<PathBuf>,
    /// The address of this console, as browsers use it.
    pub console_url: String,
    /// The scopes to request beside `openid`. Empty: the usual ones.
    pub scopes: Vec<String>,
    /// The claim with a person's name.
    pub name_claim: String,
    /// The claim whose values give roles.
    pub role_claim: String,
    /// For each role, the values of that claim that give it. The first role that fits counts.
    pub roles: Vec<(TokenRole, Vec<String>)>,
    /// The values of that claim that give the permission for inputs.
    pub inputs: Vec<String>,
    /// How long a login lasts.
    pub session: Duration,
}

type Discovered = Result<Arc<Discovery>, ErrorBody>;

pub(crate) struct Provider {
    settings: OidcSettings,
    sessions: Arc<dyn Sessions>,
    logins: Semaphore,
    /// The cached result of discovery, even if it failed, and when it expires.
    discovered: Mutex<Option<(Instant, Discovered)>>,
}

#[derive(Deserialize)]
struct Granted {
    id_token: String,
    access_token: Option<String>,
}

impl Provider {
    pub(crate) fn new(settings: OidcSettings, sessions: Arc<dyn Sessions>) -> Self {
        Self { settings, sessions, logins: Semaphore::new(LOGINS_MAX), discovered: Mutex::default() }
    }

    /// Sends the browser to the provider.
    pub(crate) async fn begin(&self, site: &Site, query: &Fields) -> Result<Response, ErrorBody> {
        let verifier = draw_verifier();
        let url = self.authorization_url(&verifier, &derived("state", &verifier)).await?;
        let team = query.text("team").unwrap_or_default();
        let pending =
            serde_urlencoded::to_string([("verifier", verifier.as_str()), ("back", query.back()), ("team", team)]);
        let pending = set_cookie(site, &pending_cookie(site), &pending.unwrap_or_default(), Some(LOGIN_SECONDS_MAX));
        Ok(([pending], Redirect::to(url.as_str())).into_response())
    }

    /// The provider's page for a login.
    async fn authorization_url(&self, verifier: &str, state: &str) -> Result<Url, ErrorBody> {
        let discovery = self.discovery().await?;
        let mut url = self.endpoint(&discovery.authorization_endpoint)?;
        url.query_pairs_mut().extend_pairs([
            ("response_type", "code"),
            ("client_id", &self.settings.client_id),
            ("redirect_uri", &self.redirect_uri()),
            ("scope", &self.scope(&discovery)),
            ("state", state),
            ("nonce", &derived("nonce", verifier)),
            ("code_challenge", &derived("", verifier)),
            ("code_challenge_method", "S256"),
        ]);
        Ok(url)
    }

    /// Logs in the person whom the provider has sent back.
    pub(crate) async fn finish(&self, site: &Site, request: &Parts, query: &Fields) -> Result<Response, ErrorBody> {
        if let Some(redirect) = command_line::redirect(query) {
            return Ok(redirect);
        }
        let logged_in = self.log_in(site, request, query).await;
        logged_in.inspect_err(|error| self.sessions.note_failure(&request.extensions, error))
    }

    async fn log_in(&self, site: &Site, request: &Parts, query: &Fields) -> Result<Response, ErrorBody> {
        let pending = Fields::parse(cookie(request, &pending_cookie(site)).unwrap_or_default().as_bytes());
        let verifier =
            pending.text("verifier").filter(|verifier| query.text("state") == Some(&derived("state", verifier)));
        let verifier = verifier.ok_or_else(|| {
            denied("it was started in another browser, or has expired")
                .hint(format!("Begin again at {}.", self.settings.console_url))
        })?;
        let (person, grants) = self.person(query, verifier).await?;
        let Some(grant) = chosen(&grants, pending.text("team")) else {
            return Ok(crate::login::choose_team(&grants, pending.back()));
        };
        let token = self.open_session(person, grant).await?;
        let cookies = [
            set_cookie(site, &site.cookie, &token, Some(self.settings.session.as_secs())),
            set_cookie(site, &pending_cookie(site), "", Some(0)),
        ];
        Ok((AppendHeaders(cookies), Redirect::to(pending.back())).into_response())
    }

    async fn open_session(&self, person: String, grant: Grant) -> Result<String, ErrorBody> {
        tracing::info!(person, role = %grant.role, team = grant.team, "a person has logged in through the identity provider");
        self.sessions.open(person, grant, self.settings.session).await
    }

    fn scope(&self, discovery: &Discovery) -> String {
        let mut scopes = vec!["openid"];
        if self.settings.scopes.is_empty() {
            scopes.extend(["profile", "email"]);
            // Some providers send groups only for this scope, and others refuse it.
            scopes.extend(lists(discovery.scopes_supported.as_deref(), "groups").then_some("groups"));
        }
        scopes.extend(self.settings.scopes.iter().map(String::as_str).filter(|scope| *scope != "openid"));
        scopes.join(" ")
    }

    /// The name and the grants of the person for whom the provider has made the code in this query.
    async fn person(&self, query: &Fields, verifier: &str) -> Result<(String, Vec<Grant>), ErrorBody> {
        let said = reason(query.text("error"), query.text("error_description"));
        let code = query.text("code").ok_or_else(|| denied(format!("the provider sent no code{said}")))?;
        // RFC 9207: the code of another provider must not be sent to this one.
        if let Some(other) = query.text("iss").filter(|issuer| *issuer != self.settings.issuer) {
            return Err(denied(format!("the code is from another issuer, {other:?}")));
        }
        let settings = &self.settings;
        let _turn = self.logins.acquire().await.expect("the turns are never closed");
        let discovery = self.discovery().await?;
        let client = client()?;
        let granted = self.redeem(&client, &discovery, code, verifier).await?;
        let keys: Keys = fetch_json(client.get(self.endpoint(&discovery.jwks_uri)?)).await.map_err(failed)?;
        let nonce = derived("nonce", verifier);
        let mut claims = Claims::new(id_token::claims(&granted.id_token, &keys, settings, &nonce).map_err(denied)?);
        let user_info = discovery.userinfo_endpoint.as_ref().zip(granted.access_token);
        if let Some((address, token)) = user_info.filter(|_| claims.is_incomplete(settings)) {
            let fetched = async { self.user_info(client.get(self.endpoint(address)?).bearer_auth(token), &keys).await };
            match fetched.await {
                Ok(user_info) => claims.add(user_info).map_err(denied)?,
                // The ID token is enough if it only leaves open whether the address is verified.
                Err(_) if !claims.lacks_one(settings) => {}
                Err(error) => return Err(error),
            }
        }
        claims.person(settings, &self.sessions.teams().await?).map_err(denied)
    }

    /// The answer is JSON, or a signed token if the provider is set up so.
    async fn user_info(&self, request: reqwest::RequestBuilder, keys: &Keys) -> Result<Value, ErrorBody> {
        let (_, body) = fetch(request).await.map_err(failed)?;
        let text = String::from_utf8_lossy(body.trim_ascii());
        match text.starts_with('{') {
            true => serde_json::from_str(&text).map_err(|error| failed(format!("UserInfo is not JSON: {error}"))),
            false => id_token::signed_user_info(&text, keys, &self.settings).map_err(denied),
        }
    }

    async fn discovery(&self) -> Discovered {
        let mut discovered = self.discovered.lock().await;
        if let Some((_, known)) = discovered.as_ref().filter(|(until, _)| Instant::now() < *until) {
            return known.clone();
        }
        let found = self.discover().await.map(Arc::new);
        let life = if found.is_ok() { DISCOVERY_LIFE } else { FAILED_DISCOVERY_LIFE };
        *discovered = Some((Instant::now() + life, found.clone()));
        found
    }

    async fn discover(&self) -> Result<Discovery, ErrorBody> {
        quorla_oidc::discover(&client()?, &self.settings.issuer).await.map_err(failed)
    }

    async fn redeem(
        &self,
        client: &reqwest::Client,
        discovery: &Discovery,
        code: &str,
        verifier: &str,
    ) -> Result<Granted, ErrorBody> {
        let OidcSettings { client_id, client_secret_file, .. } = &self.settings;
        let secret = match client_secret_file {
            Some(file) => Some(read_secret(file.clone()).await?),
            None => None,
        };
        let redirect_uri = self.redirect_uri();
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect_uri.as_str()),
            ("code_verifier", verifier),
        ];
        let mut request = client.post(self.endpoint(&discovery.token_endpoint)?);
        let methods = discovery.token_endpoint_auth_methods_supported.as_deref();
        let is_in_form = lists(methods, "client_secret_post") && !lists(methods, "client_secret_basic");
        // The client is named in one place only (RFC 6749, section 2.3): Okta refuses a request with both.
        match &secret {
            Some(secret) if !is_in_form => {
                let encoded = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
                request = request.basic_auth(encoded(client_id), Some(encoded(secret)));
            }
            Some(secret) => form.extend([("client_id", client_id.as_str()), ("client_secret", secret.as_str())]),
            None => form.push(("client_id", client_id.as_str())),
        }
        let body = serde_urlencoded::to_string(form).unwrap_or_default();
        fetch_json(request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded").body(body))
            .await
            .map_err(failed)
    }

    fn endpoint(&self, address: &str) -> Result<Url, ErrorBody> {
        quorla_oidc::endpoint(&self.settings.issuer, address).map_err(failed)
    }

    fn redirect_uri(&self) -> String {
        format!("{}{CALLBACK}", self.settings.console_url.trim_end_matches('/'))
    }
}

fn draw_verifier() -> String {
    URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>())
}

/// The only grant, or the one for this team.
fn chosen(grants: &[Grant], team: Option<&str>) -> Option<Grant> {
    grants.iter().find(|grant| grants.len() == 1 || grant.team.as_deref() == team).cloned()
}

/// Made for each login: logins are rare, and a client holds all trusted certificates in memory.
fn client() -> Result<reqwest::Client, ErrorBody> {
    client_builder(ProxyUse::FromEnvironment).timeout(ANSWER_MAX).build().map_err(failed)
}

async fn read_secret(file: PathBuf) -> Result<String, ErrorBody> {
    let read = tokio::task::spawn_blocking(move || bounded::read_text(file, bounded::SETTINGS_BYTES_MAX));
    let secret = read.await.expect("reading a file does not panic");
    let secret = secret.map_err(|error| failed(format!("oidc.client_secret_file can't be read: {error}")))?;
    Ok(secret.trim().to_owned())
}

fn lists(list: Option<&[String]>, item: &str) -> bool {
    list.is_some_and(|list| list.iter().any(|listed| listed == item))
}

fn pending_cookie(site: &Site) -> String {
    format!("{}-login", site.cookie)
}

fn denied(why: impl std::fmt::Display) -> ErrorBody {
    ErrorBody::new(ErrorCode::Denied, format!("the login is refused: {why}"))
}

fn failed(why: impl std::fmt::Display) -> ErrorBody {
    tracing::warn!(%why, "a login through the identity provider failed");
    ErrorBody::new(ErrorCode::Overloaded, format!("the identity provider can't be used: {why}"))
        .hint("Try again, or log in with a token. An administrator can check [oidc] in cluster.toml.")
}
