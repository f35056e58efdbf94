//! What a client keeps up to date while it runs, its certificate above all, and calls about whom the cluster trusts.

use std::sync::{Arc, Weak};
use std::time::Duration;

use quorla_api::codec::encode_body;
use quorla_api::{AuthorityView, Certificate, Reply, Request, RevokeKey, RevokedKey, RotateAuthority, Trusted};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::{Client, Inner, call_for};
use crate::connection::Lane;
use crate::error::{Error, SetupError};
use crate::retry::Route;

/// Before whom to trust is asked again, when the last question got no answer.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Between two questions, whatever the server says: it may be wrong, and must not be asked without end.
const ASK_PAUSE_MIN: Duration = Duration::from_millis(500);
/// A question that nobody waits for takes no longer.
const ANSWER_MAX: Duration = Duration::from_secs(10);
/// How long a program that is about to end waits for the first answer, and for a renewal that has begun.
const FIRST_ANSWER_MAX: Duration = Duration::from_millis(50);
const RENEWAL_MAX: Duration = Duration::from_secs(2);

/// How far a client is with its certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Nobody has said yet whether it is to be renewed.
    Asks,
    /// It is being renewed.
    Renews,
    /// Nothing is to be done now.
    Rests,
}

/// The task that renews the certificate and learns the roots; ends when this is dropped.
#[derive(Debug)]
pub(super) struct CertificateKeeper {
    stage: watch::Receiver<Stage>,
    task: JoinHandle<()>,
}

impl CertificateKeeper {
    pub(super) fn start(client: &Client) -> Self {
        let (sender, stage) = watch::channel(Stage::Asks);
        Self { stage, task: tokio::spawn(keep(Arc::downgrade(&client.inner), sender)) }
    }
}

impl Drop for CertificateKeeper {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn keep(client: Weak<Inner>, stage: watch::Sender<Stage>) {
    loop {
        let Some(inner) = client.upgrade() else { return };
        let pause = match look(&inner, &stage).await {
            Some(pause) => pause.max(ASK_PAUSE_MIN),
            None => RETRY_PAUSE,
        };
        drop(inner);
        stage.send_replace(Stage::Rests);
        tokio::time::sleep(pause).await;
    }
}

/// Takes up what the cluster says; for how long that holds. Nothing: ask again soon.
async fn look(inner: &Inner, stage: &watch::Sender<Stage>) -> Option<Duration> {
    let shown = inner.identity.shown();
    let asked = ask(inner, &Request::Trust(shown.clone())).await?;
    let Reply::Trusted(Trusted { roots_pem, renew_in_ms, ask_again_ms, .. }) = asked else { return None };
    match inner.identity.trust(&roots_pem) {
        Ok(true) => tracing::info!("the cluster's trusted roots changed"),
        Ok(false) => {}
        Err(error) => tell(&error),
    }
    if let (Some(0), Some(shown)) = (renew_in_ms, shown) {
        stage.send_replace(Stage::Renews);
        let renewed = ask(inner, &Request::RenewCertificate(shown)).await?;
        let Reply::Certificate(Certificate { chain_pem, .. }) = renewed else { return None };
        match inner.identity.show(&chain_pem) {
            Ok(()) => tracing::info!("the client's certificate is renewed"),
            Err(error) => tell(&error),
        }
    }
    let until_due_ms = renew_in_ms.filter(|ms| *ms > 0).unwrap_or(u64::MAX);
    Some(Duration::from_millis(until_due_ms.min(ask_again_ms)))
}

/// One question, tried once: there will be another.
async fn ask(inner: &Inner, request: &Request) -> Option<Reply> {
    let body = encode_body(request).ok()?;
    let connection = inner.keeper.connection(None, Route::Same).await.ok()?;
    let response = connection.exchange(body, Lane::Prompt, ANSWER_MAX).await;
    match response.map(|response| response.outcome) {
        Ok(Ok(reply)) => Some(reply),
        Ok(Err(refused)) => {
            tracing::debug!(%refused, "the roots that the cluster trusts now can't be read");
            None
        }
        Err(error) => {
            tracing::debug!(%error, "the roots that the cluster trusts now can't be read");
            None
        }
    }
}

/// In memory it holds all the same.
fn tell(error: &SetupError) {
    tracing::warn!(%error, "what was renewed is not kept for the next program");
}

impl Client {
    /// For a program that is about to end: waits until a renewal of the certificate that has begun is done and kept.
    pub async fn finish_renewal(&self) {
        let Some(keeper) = &self.certificate else { return };
        let mut stage = keeper.stage.clone();
        let asked = tokio::time::timeout(FIRST_ANSWER_MAX, stage.wait_for(|stage| *stage != Stage::Asks)).await.is_ok();
        if asked {
            // Whatever it came to: the certificate that is there is still valid.
            let _ = tokio::time::timeout(RENEWAL_MAX, stage.wait_for(|stage| *stage == Stage::Rests)).await;
        }
    }

    /// The roots of the cluster's certificates, which node has which, and the keys that are refused.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn authority(&self) -> Result<AuthorityView, Error> {
        let view: Result<Box<AuthorityView>, Error> = call_for!(self, Request::Authority, None, Reply::Authority);
        view.map(|view| *view)
    }

    /// Lets a new root take the place of the one that signs. The former one stays trusted for `overlap_ms` once the new one
    /// signs: so long clients have to come and renew. It goes on by itself; [`Client::authority`] tells how far it is.
    ///
    /// # Errors
    /// [`Error::Refused`] while another rotation is under way; as every mutating call.
    pub async fn rotate_authority(
        &self,
        overlap_ms: u64,
        idempotency_key: Option<String>,
    ) -> Result<AuthorityView, Error> {
        let asked = RotateAuthority { request_id: self.draw_request_id(), overlap_ms, idempotency_key };
        let view: Result<Box<AuthorityView>, Error> =
            call_for!(self, Request::RotateAuthority(asked), None, Reply::Authority);
        view.map(|view| *view)
    }

    /// Takes back a new root that does not sign yet; a success where there is none.
    ///
    /// # Errors
    /// [`Error::Refused`] when it signs already.
    pub async fn abort_rotation(&self) -> Result<AuthorityView, Error> {
        let view: Result<Box<AuthorityView>, Error> = call_for!(self, Request::AbortRotation, None, Reply::Authority);
        view.map(|view| *view)
    }

    /// Refuses a client's key from now on, at every node; its open connections are closed. `key` is SHA-256 of the public
    /// key, in hexadecimal. A success for a key that is refused already.
    ///
    /// # Errors
    /// [`Error::Refused`] for what is no key, for a node's, and for the caller's own.
    pub async fn revoke_key(&self, key: &str, reason: Option<String>) -> Result<RevokedKey, Error> {
        call_for!(self, Request::RevokeKey(RevokeKey { key: key.to_owned(), reason }), None, Reply::KeyRevoked)
    }
}
