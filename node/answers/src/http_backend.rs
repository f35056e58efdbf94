//! Answers requests that come over HTTP: on this node if it holds the ledger, else on a member of the group.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use quorla_api::{ErrorBody, ErrorCode, FollowQuery, Request, Response};
use quorla_node_http::front::{Backend, Caller};
use quorla_node_network::{
    endpoint::{ClientCredential, ClientPeer, EntryRequest, Refusal, Secret},
    hook::{ATTEMPT, HookOutcome, HookRequest},
    remote::{Question, RelayedCredential, RemoteLedger},
    source::Source,
    transport::QuicTransport,
    trust::Trust,
};
use tokio::{sync::Semaphore, time::timeout};

use crate::RequestRouter;

/// The maximum number of forwarded requests in flight. Each takes a stream, and other traffic between the two nodes
/// needs streams too.
const PASSED_ON_MAX: usize = 256;
/// The same limit for requests that wait. They are counted separately, so that waits never block submits (R21).
const WAITING_MAX: usize = 512;
/// How long the leader may take to answer a request that only it can.
const LEADER_MAX: Duration = Duration::from_secs(4);
/// How many of those may belong to the signed URLs of jobs. Further ones poll, with this pause.
const URLS_WAITING_MAX: usize = WAITING_MAX / 2;
const POLL_PAUSE: Duration = Duration::from_millis(500);

/// Takes the requests of the HTTP server, and answers them here or forwards them to a ledger member.
pub struct HttpBackend {
    source: Source,
    trust: Trust,
    transport: QuicTransport,
    /// Returns `None` while this node has no ledger.
    router: Box<dyn Fn() -> Option<Arc<RequestRouter>> + Send + Sync>,
    passed_on: Semaphore,
    waiting: Semaphore,
    urls_waiting: Semaphore,
}

impl HttpBackend {
    /// `router` returns this node's router, once the node has the ledger.
    pub fn new(
        source: Source,
        trust: Trust,
        transport: QuicTransport,
        router: impl Fn() -> Option<Arc<RequestRouter>> + Send + Sync + 'static,
    ) -> Self {
        Self {
            source,
            trust,
            transport,
            router: Box::new(router),
            passed_on: Semaphore::new(PASSED_ON_MAX),
            waiting: Semaphore::new(WAITING_MAX),
            urls_waiting: Semaphore::new(URLS_WAITING_MAX),
        }
    }

    fn vouched(&self, caller: &Caller) -> Option<RelayedCredential> {
        Some(match &caller.peer.shown {
            ClientCredential::Token(secret) if self.trust.limit_of(&caller.peer).is_some() => {
                RelayedCredential::Counted(secret.clone())
            }
            ClientCredential::Token(secret) => RelayedCredential::Token(secret.clone()),
            ClientCredential::Job(job) => RelayedCredential::from(job),
            ClientCredential::JobUrl(signed) => RelayedCredential::JobUrl(signed.as_ref().clone()),
            ClientCredential::Certificate(_) | ClientCredential::Member => return None,
        })
    }

    /// The answer of the leader, if that is another node. Unlike other clients, those of HTTP can't be sent there.
    async fn ask_leader(&self, caller: &Caller, request: &Request) -> Option<Response> {
        let status = self.source.status().borrow().clone();
        let leader = status.leader.as_ref().filter(|_| !status.is_leader())?;
        let vouched = self.vouched(caller)?;
        let team = caller.chosen_team.as_deref();
        let asking = async {
            let _turn = self.passed_on.acquire().await.expect("the turns are never closed");
            Question::send(&self.transport, self.source.group().0, leader, &vouched, team, request)
                .await?
                .answer()
                .await
        };
        let answer = timeout(LEADER_MAX, asking).await.ok().and_then(Result::ok);
        // The request may have reached the leader (R9).
        let unknown =
            || refused(ErrorCode::OutcomeUnknown, format!("{}: the leader did not answer", request.describe()));
        answer.or_else(|| request.is_mutating().then(unknown))
    }

    async fn pass_on(&self, remote: &RemoteLedger, caller: &Caller, request: &Request) -> Response {
        let Some(vouched) = self.vouched(caller) else {
            return refused(ErrorCode::Denied, format!("{}: a token is required", request.describe()));
        };
        let turns = if request.wait_ms().is_some() { &self.waiting } else { &self.passed_on };
        let _turn = turns.acquire().await.expect("the turns are never closed");
        let error = match remote.answer(&vouched, caller.chosen_team.as_deref(), request).await {
            Ok(response) => return response,
            Err(error) => error,
        };
        // The request may have reached the member (R9).
        let code = if request.is_mutating() { ErrorCode::OutcomeUnknown } else { ErrorCode::NoQuorum };
        refused(code, format!("{}: {error}", request.describe()))
    }
}

#[async_trait]
impl Backend for HttpBackend {
    async fn let_in(&self, entrant: EntryRequest) -> Result<ClientPeer, Refusal> {
        self.trust.let_in(entrant).await
    }

    fn finishing(&self, secret: Secret) -> Option<ClientPeer> {
        self.trust.finishing(secret)
    }

    fn lets_stay(&self, peer: &ClientPeer) -> bool {
        self.trust.lets_stay(peer)
    }

    fn has_teams(&self) -> bool {
        self.source.inspect(|ledger| ledger.trust().teams().are_used())
    }

    async fn count(&self, peer: &ClientPeer) -> Result<(), ErrorBody> {
        match self.trust.limit_of(peer) {
            Some(limit) => Box::pin(self.trust.count(&limit)).await,
            None => Ok(()),
        }
    }

    fn time_ms(&self) -> u64 {
        self.source.ledger_time().0
    }

    async fn answer(&self, caller: &Caller, mut request: Request) -> Response {
        // Only the leader answers these.
        if matches!(
            request,
            Request::Members | Request::SetVoters(_) | Request::TransferLeader(_) | Request::RemoveNode(_)
        ) && let Some(response) = Box::pin(self.ask_leader(caller, &request)).await
        {
            return response;
        }
        // This node may have a ledger of its own that has not caught up yet.
        if let Source::There(remote) = &self.source
            && remote.held().is_none()
        {
            let mut _url_turn = None;
            if let (ClientCredential::JobUrl(_), Request::Follow(FollowQuery { timeout_ms: wait_ms, .. })) =
                (&caller.peer.shown, &mut request)
                && *wait_ms > 0
            {
                _url_turn = self.urls_waiting.try_acquire().ok();
                if _url_turn.is_none() {
                    *wait_ms = 0;
                    tokio::time::sleep(POLL_PAUSE).await;
                }
            }
            return self.pass_on(remote, caller, &request).await;
        }
        match (self.router)() {
            Some(router) => router.answer(caller, Box::new(request), |response| response).await,
            None => {
                refused(ErrorCode::NoQuorum, format!("{}: this node's ledger is not ready yet", request.describe()))
            }
        }
    }

    async fn deliver(&self, request: &HookRequest) -> Result<HookOutcome, ErrorBody> {
        if let Source::There(remote) = &self.source
            && remote.held().is_none()
        {
            let unknown = |error| ErrorBody::new(ErrorCode::OutcomeUnknown, format!("{ATTEMPT}: {error}"));
            return remote.deliver(request).await.map_err(unknown)?;
        }
        match (self.router)() {
            Some(router) => router.deliver(request.clone()).await,
            None => Err(ErrorBody::new(ErrorCode::NoQuorum, format!("{ATTEMPT}: this node's ledger is not ready yet"))),
        }
    }
}

fn refused(code: ErrorCode, message: String) -> Response {
    Response { applied_index: 0, outcome: Err(ErrorBody::new(code, message)) }
}
