//! Logging in through an OpenID Connect provider, with the authorization code flow and PKCE.
//!
//! The node remembers nothing between the two requests: a cookie holds one random value, from which state, nonce and code
//! challenge are derived. The provider's keys are fetched for each login, so their rotation needs no care.

mod id_token;

use std::{path::PathBuf, sync::Arc, time::Duration};

use axum::{
    http::{header, request::Parts},
    response::{AppendHeaders, IntoResponse as _, Redirect, Response},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use quorla_client::{ErrorBody, ErrorCode, TokenRole, clock::wall_ms};
use serde::{Deserialize, de::DeserializeOwned};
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

use id_token::{Expected, Keys};

pub(crate) const BEGIN: &str = "/console/oidc";
pub(crate) const CALLBACK: &str = "/console/oidc/callback";
/// How long a person may take at the provider.
const LOGIN_SECONDS_MAX: u64 = 600;
const ANSWER_MAX: Duration = Duration::from_secs(10);
const ANSWER_BYTES_MAX: usize = 1 << 20;
/// Logins that are completed at once. Trying one needs no token, so there must be a bound.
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
    /// The claim with a person's name.
    pub name_claim: String,
    /// The claim whose values give roles.
    pub role_claim: String,
    /// For each role, the values of that claim that give it. The first role that fits counts.
    pub roles: Vec<(TokenRole, Vec<String>)>,
    /// How long a login lasts.
    pub session: Duration,
}

type Discovered = Result<Arc<Discovery>, ErrorBody>;

pub(crate) struct Provider {
    settings: OidcSettings,
    sessions: Arc<dyn Sessions>,
    logins: Semaphore,
    /// The last answer about the provider, also if it failed, and until when it is used.
    discovered: Mutex<Option<(Instant, Discovered)>>,
}

/// What a provider publishes about itself.
#[derive(Deserialize)]
struct Discovery {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    jwks_uri: String,
    #[serde(default)]
    scopes_supported: Vec<String>,
}

#[derive(Deserialize)]
struct Granted {
    id_token: String,
}

impl Provider {
    pub(crate) fn new(settings: OidcSettings, sessions: Arc<dyn Sessions>) -> Self {
        Self { settings, sessions, logins: Semaphore::new(LOGINS_MAX), discovered: Mutex::default() }
    }

    /// Sends the browser to the provider.
    pub(crate) async fn begin(&self, site: &Site, query: &Fields) -> Result<Response, ErrorBody> {
        let discovery = self.discovery().await?;
        let verifier = URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>());
        // Some providers send groups only for this scope, and others refuse it.
        let has_groups = discovery.scopes_supported.iter().any(|scope| scope == "groups");
        let mut url = self.endpoint(&discovery.authorization_endpoint)?;
        url.query_pairs_mut().extend_pairs([
            ("response_type", "code"),
            ("client_id", &self.settings.client_id),
            ("redirect_uri", &self.redirect_uri()),
            ("scope", if has_groups { "openid profile email groups" } else { "openid profile email" }),
            ("state", &derived("state", &verifier)),
            ("nonce", &derived("nonce", &verifier)),
            ("code_challenge", &derived("", &verifier)),
            ("code_challenge_method", "S256"),
        ]);
        let pending = serde_urlencoded::to_string([("verifier", verifier.as_str()), ("back", query.back())]);
        let pending = set_cookie(site, &pending_cookie(site), &pending.unwrap_or_default(), Some(LOGIN_SECONDS_MAX));
        Ok(([pending], Redirect::to(url.as_str())).into_response())
    }

    /// Logs in the person whom the provider has sent back.
    pub(crate) async fn finish(&self, site: &Site, request: &Parts, query: &Fields) -> Result<Response, ErrorBody> {
        let pending = Fields::parse(cookie(request, &pending_cookie(site)).unwrap_or_default().as_bytes());
        let verifier =
            pending.text("verifier").filter(|verifier| query.text("state") == Some(&derived("state", verifier)));
        let verifier = verifier.ok_or_else(|| {
            denied("it was started in another browser, or has expired")
                .hint(format!("Begin again at {}.", self.settings.console_url))
        })?;
        let said = query.text("error_description").or(query.text("error")).unwrap_or("it gave no reason");
        let code = query.text("code").ok_or_else(|| denied(format!("the provider sent no code: {said}")))?;
        let _turn = self.logins.acquire().await.expect("the turns are never closed");
        let discovery = self.discovery().await?;
        let client = client()?;
        let granted = self.redeem(&client, &discovery, code, verifier).await?;
        let keys: Keys = self.fetch(client.get(self.endpoint(&discovery.jwks_uri)?)).await?;
        let now_s = Duration::from_millis(wall_ms()).as_secs_f64();
        let expected = Expected { settings: &self.settings, nonce: &derived("nonce", verifier), now_s };
        let (person, role) = id_token::person(&granted.id_token, &keys, &expected).map_err(denied)?;
        tracing::info!(person, %role, "a person has logged in through the identity provider");
        let token = self.sessions.open(person, role, self.settings.session).await?;
        let cookies = [
            set_cookie(site, &site.cookie, &token, Some(self.settings.session.as_secs())),
            set_cookie(site, &pending_cookie(site), "", Some(0)),
        ];
        Ok((AppendHeaders(cookies), Redirect::to(pending.back())).into_response())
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
        let issuer = &self.settings.issuer;
        let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let discovery: Discovery = self.fetch(client()?.get(url)).await?;
        match discovery.issuer == *issuer {
            true => Ok(discovery),
            false => Err(failed(format!("it calls itself {:?}, and oidc.issuer is {issuer:?}", discovery.issuer))),
        }
    }

    async fn redeem(
        &self,
        client: &reqwest::Client,
        discovery: &Discovery,
        code: &str,
        verifier: &str,
    ) -> Result<Granted, ErrorBody> {
        let OidcSettings { client_id, client_secret_file, .. } = &self.settings;
        let form = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &self.redirect_uri()),
            ("client_id", client_id),
            ("code_verifier", verifier),
        ];
        let mut request = client
            .post(self.endpoint(&discovery.token_endpoint)?)
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(serde_urlencoded::to_string(form).unwrap_or_default());
        if let Some(file) = client_secret_file {
            let unreadable = |error| failed(format!("oidc.client_secret_file can't be read: {error}"));
            let secret = tokio::fs::read_to_string(file).await.map_err(unreadable)?;
            // RFC 6749, section 2.3.1.
            let encoded = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
            request =
                request.basic_auth(encoded(client_id), Some(encoded(secret.trim_start_matches('\u{feff}').trim())));
        }
        self.fetch(request).await
    }

    async fn fetch<T: DeserializeOwned>(&self, request: reqwest::RequestBuilder) -> Result<T, ErrorBody> {
        let unreached = |error: reqwest::Error| {
            let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
            failed(causes.map(ToString::to_string).collect::<Vec<_>>().join(": "))
        };
        let mut answer = request.send().await.map_err(unreached)?;
        let mut body = Vec::new();
        while let Some(piece) = answer.chunk().await.map_err(unreached)? {
            body.extend_from_slice(&piece);
            if body.len() > ANSWER_BYTES_MAX {
                return Err(failed(format!("{} answered with more than {ANSWER_BYTES_MAX} bytes", answer.url())));
            }
        }
        if !answer.status().is_success() {
            let said = serde_json::from_slice::<serde_json::Value>(&body).unwrap_or_default();
            let code = said["error"].as_str().map_or_else(String::new, |code| format!(" ({code})"));
            return Err(failed(format!("{} answered {}{code}", answer.url(), answer.status())));
        }
        serde_json::from_slice(&body)
            .map_err(|error| failed(format!("{} answered unexpectedly: {error}", answer.url())))
    }

    /// A provider with HTTPS must use it for all its addresses.
    fn endpoint(&self, address: &str) -> Result<Url, ErrorBody> {
        let is_allowed = |url: &Url| {
            url.scheme() == "https" || (url.scheme() == "http" && self.settings.issuer.starts_with("http:"))
        };
        Url::parse(address)
            .ok()
            .filter(is_allowed)
            .ok_or_else(|| failed(format!("{address:?} is not an HTTPS address")))
    }

    fn redirect_uri(&self) -> String {
        format!("{}{CALLBACK}", self.settings.console_url.trim_end_matches('/'))
    }
}

/// Made for each login: logins are rare, and a client holds all trusted certificates in memory.
fn client() -> Result<reqwest::Client, ErrorBody> {
    reqwest::Client::builder().timeout(ANSWER_MAX).redirect(reqwest::redirect::Policy::none()).build().map_err(failed)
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
