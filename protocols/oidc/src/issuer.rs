//! Follows the keys of one provider, and finds the users of its tokens (R118).
//!
//! The keys are fetched regularly, and whenever none of them fits a token. While the provider is down, the last keys stay in use.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jsonwebtoken::get_current_timestamp;
use quorla_http_client::{ProxyUse, client_builder};
use reqwest::Client;
use serde_json::Value;
use tokio::time::{Instant, sleep_until};

use crate::application::Application;
use crate::cache::{Cache, Digest};
use crate::fetch::{ProviderError, discover, endpoint, fetch_json};
use crate::token::{Keys, SKEW_SECONDS, TokenFault, invalid, seconds};

/// The age at which keys are fetched again. A key that the provider has withdrawn works at most this long.
const KEYS_LIFE: Duration = Duration::from_secs(60);
/// The same after a failed fetch.
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// The least time between two fetches, because anyone can send a token that no key fits.
const FETCH_PAUSE: Duration = Duration::from_secs(1);
const ANSWER_MAX: Duration = Duration::from_secs(5);
/// OpenID Connect Core 1.0, section 2.
const SUBJECT_BYTES_MAX: usize = 255;

/// One provider.
pub struct Issuer {
    identifier: String,
    known: Mutex<Known>,
    /// Locked during a fetch.
    fetcher: tokio::sync::Mutex<Fetcher>,
}

/// The holder of a valid token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct User {
    /// The claim `sub`.
    pub subject: Arc<str>,
    pub(crate) until_seconds: u64,
}

/// Why a token gives no user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UserRefusal {
    /// It is not valid.
    Token(TokenFault),
    /// It may be valid, but its key is unknown and the provider can't be asked.
    Provider(ProviderError),
}

#[derive(Default)]
struct Known {
    keys: Arc<Keys>,
    /// The tokens that these keys have verified.
    cache: Cache,
    /// When the last completed fetch began.
    fetched_at: Option<Instant>,
    /// Why that fetch has failed.
    error: Option<ProviderError>,
}

#[derive(Default)]
struct Fetcher {
    client: Option<Client>,
    /// When the next fetch may begin. Fetches that were cancelled count too.
    next_at: Option<Instant>,
}

impl Issuer {
    /// `identifier` is exactly as the provider's tokens name it. Nothing is fetched yet.
    #[must_use]
    pub fn new(identifier: &str) -> Self {
        Self { identifier: identifier.to_owned(), known: Mutex::default(), fetcher: Default::default() }
    }

    /// The user of a token for this application. It waits for the provider only if no known key fits.
    pub async fn user(&self, token: &str, application: Application<'_>) -> Result<User, UserRefusal> {
        let digest = Digest::of(application.audience, token);
        if let Some(user) = self.known().cache.find(digest, get_current_timestamp()) {
            return Ok(user);
        }
        let arrived = Instant::now();
        let mut verified = self.verify(token, application, digest);
        let lacks_key = |verified: &Result<User, TokenFault>| {
            matches!(verified, Err(TokenFault::UnknownKey | TokenFault::WrongSignature))
        };
        if lacks_key(&verified) {
            // A fetch that is under way may bring the key, without the pause before the next one.
            drop(self.fetcher.lock().await);
            verified = self.verify(token, application, digest);
        }
        if lacks_key(&verified) {
            Box::pin(self.fetch_after(arrived)).await;
            verified = self.verify(token, application, digest);
        }
        verified.map_err(|fault| match self.known().error.clone() {
            Some(error) if fault == TokenFault::UnknownKey => UserRefusal::Provider(error),
            _ => UserRefusal::Token(fault),
        })
    }

    /// Fetches the keys if they are due. Returns whether the last fetch has succeeded.
    pub async fn renew(&self) -> bool {
        let is_due = {
            let known = self.known();
            let life = if known.error.is_some() { RETRY_AFTER } else { KEYS_LIFE };
            known.fetched_at.is_none_or(|at| at.elapsed() >= life)
        };
        if is_due {
            self.fetch_after(Instant::now()).await;
        }
        self.known().error.is_none()
    }

    fn verify(&self, token: &str, application: Application<'_>, digest: Digest) -> Result<User, TokenFault> {
        let keys = Arc::clone(&self.known().keys);
        let claims = keys.claims(token, &self.identifier, &["iss", "exp"])?;
        application.check(&claims)?;
        let user = User::of(&claims)?;
        let mut known = self.known();
        // Its key may have been withdrawn meanwhile.
        if Arc::ptr_eq(&keys, &known.keys) {
            known.cache.keep(digest, user.clone());
        }
        Ok(user)
    }

    /// Returns when a fetch has ended that began after this time. All who wait share that fetch.
    async fn fetch_after(&self, time: Instant) {
        let mut fetcher = self.fetcher.lock().await;
        if self.known().fetched_at.is_some_and(|at| at >= time) {
            return;
        }
        sleep_until(fetcher.next_at.unwrap_or(time)).await;
        let began = Instant::now();
        fetcher.next_at = Some(began + FETCH_PAUSE);
        let fetched = fetcher.keys(&self.identifier).await;
        let mut known = self.known();
        let issuer = &self.identifier;
        match (&fetched, &known.error) {
            (Err(error), None) => tracing::warn!(issuer, %error, "the keys of an identity provider can't be fetched"),
            (Ok(_), Some(_)) => tracing::info!(issuer, "the keys of an identity provider are fetched again"),
            _ => {}
        }
        known.fetched_at = Some(began);
        known.error = fetched.as_ref().err().cloned();
        if let Some(keys) = fetched.ok().filter(|keys| *keys != *known.keys) {
            known.keys = Arc::new(keys);
            known.cache = Cache::default();
        }
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl User {
    /// How much longer the token is accepted.
    #[must_use]
    pub fn time_left(&self) -> Duration {
        Duration::from_secs(self.until_seconds.saturating_sub(get_current_timestamp()))
    }

    fn of(claims: &Value) -> Result<Self, TokenFault> {
        // Servers drop the spaces around the value of a header, so two users could become one.
        let is_usable = |sub: &&str| (1..=SUBJECT_BYTES_MAX).contains(&sub.len()) && sub.trim() == *sub;
        let subject = claims["sub"].as_str().filter(is_usable).ok_or_else(|| invalid("has no valid claim sub"))?;
        let expires = seconds(claims, "exp")?.unwrap_or_default();
        Ok(Self { subject: subject.into(), until_seconds: expires.saturating_add(SKEW_SECONDS) })
    }
}

impl Fetcher {
    async fn keys(&mut self, issuer: &str) -> Result<Keys, ProviderError> {
        let client = match self.client.clone() {
            Some(client) => client,
            None => self.client.insert(client(issuer).await?).clone(),
        };
        let discovery = discover(&client, issuer).await?;
        fetch_json(client.get(endpoint(issuer, &discovery.jwks_uri)?)).await
    }
}

async fn client(issuer: &str) -> Result<Client, ProviderError> {
    // A provider without HTTPS is on this machine.
    let proxy = if issuer.starts_with("http:") { ProxyUse::Never } else { ProxyUse::FromEnvironment };
    let build = move || client_builder(proxy).timeout(ANSWER_MAX).pool_max_idle_per_host(0).build();
    let built = tokio::task::spawn_blocking(build).await.map_err(|error| ProviderError(error.to_string()))?;
    built.map_err(|error| ProviderError(error.to_string()))
}
