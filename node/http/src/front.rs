//! The HTTP server's access to the cluster: authenticates tokens, and passes requests to the [`Backend`].
//!
//! It exists before the ledger is ready, and until then refuses requests with that reason. It knows neither HTTP nor
//! the permissions of roles, which the backend checks. R9: a request that may have been executed is retried only with
//! the same ids.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use async_trait::async_trait;
use futures::FutureExt as _;
use quorla_api::{ErrorBody, ErrorCode, JobId, Reply, Request, RequestId, Response};
use quorla_ledger::ids::Principal;
use quorla_node_base::{
    audit::{AuditLevel, Line, Via, Who},
    identity::PeerCertificate,
};
use quorla_node_data::files::Files;
use quorla_node_network::{
    endpoint::{ClientCredential, ClientPeer, EntryRequest, Refusal, Secret},
    hook::{self, HookOutcome, HookRequest},
};
use tokio::{sync::watch, time::Instant};

/// How long a request is retried that got no answer because of an election or a lost leader.
const PATIENCE: Duration = Duration::from_secs(5);
/// The pause before each retry.
const PAUSE: Duration = Duration::from_millis(250);
/// The retry delay that a starting node gives to clients.
const STARTS_WITHIN_MS: u64 = 1_000;

/// The authenticated sender of a request.
#[derive(Clone, Debug)]
pub struct Caller {
    /// The owner of its request ids and idempotency keys.
    pub principal: Principal,
    /// The identity that its connection has proved.
    pub peer: Arc<ClientPeer>,
    /// Whether it asks through a node that holds no ledger.
    pub is_relayed: bool,
    /// The name of the team that it has chosen. The node that answers checks it.
    pub chosen_team: Option<Arc<str>>,
    /// How its requests reach this node, for the audit.
    pub via: Via,
}

impl Caller {
    /// Its certificate, if it has presented one.
    pub fn certificate(&self) -> Option<&PeerCertificate> {
        match &self.peer.shown {
            ClientCredential::Certificate(certificate) => Some(certificate),
            ClientCredential::Token(_)
            | ClientCredential::Member
            | ClientCredential::Job(_)
            | ClientCredential::JobUrl(_) => None,
        }
    }

    /// A client of this node that has chosen no team.
    pub fn new(peer: ClientPeer) -> Self {
        Self {
            principal: Principal(peer.principal.0),
            peer: Arc::new(peer),
            is_relayed: false,
            chosen_team: None,
            via: Via::OWN,
        }
    }

    /// The same client, whose requests come this way.
    #[must_use]
    pub fn via(self, via: Via) -> Self {
        Self { via, ..self }
    }

    /// The client, as audit lines show it.
    pub fn who(&self) -> Who<'_> {
        Who { name: Some(&self.peer.name), principal: self.peer.principal, team: self.chosen_team.as_deref() }
    }

    /// Writes the audit line of a refusal that comes before the node's answers see the request.
    pub fn audit_refusal(&self, action: &str, error: &ErrorBody) {
        let line = Line::anonymous(action, error.code.as_str(), &self.via);
        Line { reason: Some(&error.message), who: Some(self.who()), ..line }.write(AuditLevel::Refusals);
    }

    /// The same client in the team with this name. `None` is its own.
    #[must_use]
    pub fn in_team(self, name: Option<&str>) -> Self {
        Self { chosen_team: name.map(Arc::from), ..self }
    }
}

/// The failed tries of a request that a node repeats for its client.
#[derive(Default)]
pub struct EarlierTries {
    /// The latest one with an unknown outcome.
    unknown: Option<ErrorBody>,
}

impl EarlierTries {
    /// Remembers how a try has failed.
    pub fn add(&mut self, error: ErrorBody) {
        if error.code == ErrorCode::OutcomeUnknown {
            self.unknown = Some(error);
        }
    }

    /// R9: the error of the last try must not say that nothing happened, if an earlier try may have been carried out.
    pub fn correct(&self, last: &mut ErrorBody) {
        let Some(unknown) = &self.unknown else { return };
        if last.code != ErrorCode::OutcomeUnknown && !last.code.settles_earlier_copies() {
            *last =
                ErrorBody { message: format!("{}. A later try failed: {last}", unknown.message), ..unknown.clone() };
        }
    }
}

/// Answers the requests. Tests have their own implementations.
#[async_trait]
pub trait Backend: Send + Sync {
    /// Authenticates a client.
    ///
    /// # Errors
    /// Why the client is refused.
    async fn let_in(&self, entrant: EntryRequest) -> Result<ClientPeer, Refusal>;

    /// The holder of an expired token, if its workers may still finish their calls.
    fn finishing(&self, _secret: Secret) -> Option<ClientPeer> {
        None
    }

    /// Whether an authenticated client still has access.
    fn lets_stay(&self, peer: &ClientPeer) -> bool;

    /// Whether the cluster has teams beside `default`.
    fn has_teams(&self) -> bool {
        false
    }

    /// Counts one request of a client, if its token has a rate.
    ///
    /// # Errors
    /// `overloaded`, if the rate is used up.
    async fn count(&self, _peer: &ClientPeer) -> Result<(), ErrorBody> {
        Ok(())
    }

    /// The cluster's time, in milliseconds since 1970. New ids contain it.
    fn time_ms(&self) -> u64;

    /// The answer to one request.
    async fn answer(&self, caller: &Caller, request: Request) -> Response;

    /// Verifies a webhook, and starts its run.
    ///
    /// # Errors
    /// Why the cluster refuses it, or gives no answer.
    async fn deliver(&self, request: &HookRequest) -> Result<HookOutcome, ErrorBody>;
}

/// The HTTP server's access to the cluster: checks tokens, and passes requests on. Clones share it.
#[derive(Clone, Default)]
pub struct Front {
    shared: Arc<FrontState>,
}

#[derive(Default)]
struct FrontState {
    behind: OnceLock<Box<dyn Backend>>,
    files: OnceLock<Files>,
    closing: watch::Sender<bool>,
}

impl Front {
    /// Starts to pass requests to this backend.
    ///
    /// # Panics
    /// When it is called a second time.
    pub fn open(&self, behind: impl Backend + 'static) {
        let is_first = self.shared.behind.set(Box::new(behind)).is_ok();
        assert!(is_first, "a front is opened once");
    }

    /// From now on downloads are read from this store.
    pub fn serve_files(&self, files: Files) {
        self.shared.files.get_or_init(|| files);
    }

    /// The store of file sets. It checks no permissions.
    pub fn files(&self) -> Result<&Files, ErrorBody> {
        let attempt = "download files";
        self.behind(attempt)?;
        self.shared.files.get().ok_or_else(|| stopping(attempt))
    }

    /// Refuses new requests and ends waiting ones, so that clients continue on another node.
    pub fn close(&self) {
        self.shared.closing.send_replace(true);
    }

    /// Whether [`Self::close`] was called.
    pub fn is_closing(&self) -> bool {
        *self.shared.closing.borrow()
    }

    /// Resolves once [`Self::close`] was called.
    async fn closed(&self) {
        let mut closing = self.shared.closing.subscribe();
        let _ = closing.wait_for(|closing| *closing).await;
    }

    /// Authenticates a client.
    ///
    /// # Errors
    /// Why the client is refused.
    pub async fn let_in(&self, entrant: EntryRequest) -> Result<ClientPeer, Refusal> {
        match self.shared.behind.get() {
            Some(behind) => behind.let_in(entrant).await,
            None => Err(Refusal::Unavailable),
        }
    }

    /// See [`Backend::has_teams`].
    pub fn has_teams(&self) -> bool {
        self.shared.behind.get().is_some_and(|behind| behind.has_teams())
    }

    /// See [`Backend::count`].
    pub async fn count(&self, peer: &ClientPeer) -> Result<(), ErrorBody> {
        match self.shared.behind.get() {
            Some(behind) => behind.count(peer).await,
            None => Ok(()),
        }
    }

    /// See [`Backend::finishing`].
    pub fn finishing(&self, secret: Secret) -> Option<ClientPeer> {
        self.shared.behind.get()?.finishing(secret)
    }

    /// Sends a request to the cluster, and returns its reply.
    ///
    /// # Errors
    /// The cluster's refusal, or why there is no answer.
    pub async fn ask(&self, caller: &Caller, request: Request) -> Result<Reply, ErrorBody> {
        // A waiting request may fail after a long time, so its retry period begins only at that failure.
        let until = request.wait_ms().is_none().then(|| Instant::now() + PATIENCE);
        let once = || self.respond_once(caller, request.clone()).map(|response| response.outcome);
        let mut earlier = EarlierTries::default();
        let mut reply = self.repeat(until, &mut earlier, once).await?;
        if let Reply::SubmittedMany(outcomes) = &mut reply {
            outcomes.iter_mut().filter_map(|outcome| outcome.as_mut().err()).for_each(|error| earlier.correct(error));
        }
        Ok(reply)
    }

    /// Delivers a webhook. Waits for an election to end, because some senders never retry.
    pub async fn deliver(&self, request: &HookRequest) -> Result<HookOutcome, ErrorBody> {
        let once = || async { self.behind(hook::ATTEMPT)?.deliver(request).await };
        self.repeat(Some(Instant::now() + PATIENCE), &mut EarlierTries::default(), once).await
    }

    async fn repeat<T, F>(
        &self,
        mut until: Option<Instant>,
        earlier: &mut EarlierTries,
        once: impl Fn() -> F,
    ) -> Result<T, ErrorBody>
    where
        F: Future<Output = Result<T, ErrorBody>>,
    {
        loop {
            let mut error = match once().await {
                Ok(answer) => return Ok(answer),
                Err(error) => error,
            };
            let until = *until.get_or_insert_with(|| Instant::now() + PATIENCE);
            if !passes(error.code) || self.is_closing() || Instant::now() >= until {
                earlier.correct(&mut error);
                return Err(error);
            }
            earlier.add(error);
            tokio::time::sleep(PAUSE).await;
        }
    }

    fn behind(&self, attempt: &str) -> Result<&dyn Backend, ErrorBody> {
        let behind = self.shared.behind.get().ok_or_else(|| {
            ErrorBody::new(ErrorCode::NoQuorum, format!("{attempt}: this node is starting"))
                .retry_after_ms(STARTS_WITHIN_MS)
        })?;
        if self.is_closing() {
            return Err(stopping(attempt));
        }
        Ok(&**behind)
    }

    /// Sends a request to the cluster, without retries.
    pub(super) async fn respond_once(&self, caller: &Caller, request: Request) -> Response {
        let refused = |error| Response { applied_index: 0, outcome: Err(error) };
        let attempt = request.describe();
        let behind = match self.behind(attempt) {
            Ok(behind) => behind,
            Err(error) => return refused(error),
        };
        if !behind.lets_stay(&caller.peer) {
            let error = ErrorBody::new(ErrorCode::Denied, format!("{attempt}: the token was revoked, or has expired"));
            caller.audit_refusal(request.operation().name, &error);
            return refused(error);
        }
        let waits = request.wait_ms().is_some();
        tokio::select! {
            response = behind.answer(caller, request) => response,
            () = self.closed(), if waits => refused(stopping(attempt)),
        }
    }

    /// An id for a job that is submitted now.
    pub fn draw_job(&self) -> JobId {
        JobId::from_parts(self.time_ms(), rand::random())
    }

    /// An id for an array that is submitted now.
    pub fn draw_array(&self) -> JobId {
        JobId::array_from_parts(self.time_ms(), rand::random())
    }

    /// An id for any other request that changes something.
    pub fn draw_request(&self) -> RequestId {
        RequestId::from_parts(self.time_ms(), rand::random())
    }

    /// The time for new ids, in milliseconds since 1970.
    fn time_ms(&self) -> u64 {
        self.shared.behind.get().map_or(0, |behind| behind.time_ms())
    }
}

/// Whether the error is transient, so that a retry may succeed.
pub const fn passes(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::NoQuorum | ErrorCode::NotLeader | ErrorCode::OutcomeUnknown)
}

fn stopping(attempt: &str) -> ErrorBody {
    ErrorBody::new(ErrorCode::ShuttingDown, format!("{attempt}: this node is stopping")).hint("Ask another node.")
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use quorla_api::ErrorCode::{Denied, NoQuorum, OutcomeUnknown, QuotaExceeded, ShuttingDown};

    use super::*;

    #[tokio::test]
    async fn an_unknown_outcome_stays_unknown_until_a_later_try_settles_it() {
        for (tries, expected) in [
            (vec![Err(OutcomeUnknown), Err(NoQuorum)], Err(OutcomeUnknown)),
            (vec![Err(OutcomeUnknown), Err(NoQuorum), Err(ShuttingDown)], Err(OutcomeUnknown)),
            (vec![Err(OutcomeUnknown), Err(QuotaExceeded)], Err(OutcomeUnknown)),
            (vec![Err(OutcomeUnknown), Err(Denied)], Err(Denied)),
            (vec![Err(OutcomeUnknown), Ok(())], Ok(())),
            (vec![Err(NoQuorum), Err(NoQuorum)], Err(NoQuorum)),
        ] {
            let front = Front::default();
            let left = RefCell::new(tries.iter());
            let once = || {
                let outcome = *left.borrow_mut().next().unwrap();
                if left.borrow().len() == 0 {
                    front.close();
                }
                std::future::ready(outcome.map_err(|code| ErrorBody::new(code, "submit")))
            };
            let never = Instant::now() + Duration::from_secs(3_600);
            let answer = front.repeat(Some(never), &mut EarlierTries::default(), once).await;
            assert_eq!(answer.map_err(|error| error.code), expected, "{tries:?}");
        }
    }
}
