//! Lists and starts the audit log, and tells the ledger the names in clients' certificates.

pub(crate) mod requests;

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use quorla_api::{AuditPage, AuditQuery, AuditReply, AuditRequest, ListOrder, ReadLevel, Reply, Request};
use quorla_ledger::{audit::AuditCommand, ids::Principal};
use quorla_node_http::{
    ask,
    context::RequestContext,
    front::Caller,
    input::Query,
    output::Found,
    problem::Problem,
    route::{Answer, GET, Route},
};
use quorla_node_network::endpoint::ClientCredential;
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::time::Instant;

use crate::{
    handle::LedgerHandle,
    parts::Parts,
    result::{ApiResult, IndexedResult},
    scope::Scope,
};

/// Minimum time between two look-ups of a caller's name for frequent requests, because each waits for apply.
const LOOK_PAUSE: Duration = Duration::from_secs(1);
/// The maximum number of callers whose last look-up is remembered.
const CALLERS_MAX: usize = 1_024;

/// When the ledger was last asked for the name of each caller.
#[derive(Default)]
pub(super) struct Introductions(Mutex<HashMap<Principal, Instant>>);

/// Answers requests about the audit log, and records callers' names in it.
#[derive(Clone)]
pub(crate) struct AuditAnswers {
    ledger: LedgerHandle,
    introductions: Arc<Introductions>,
}

impl AuditAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone(), introductions: Arc::default() }
    }

    pub(super) async fn answer_audit(&self, scope: Scope, request: AuditRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        let (applied_index, reply) = match request {
            AuditRequest::List(query) => {
                let reading = self.ledger.read(scope, attempt, query.read).await?;
                let applied_index = reading.applied_index();
                (applied_index, AuditReply::List(self.ledger.look(move || reading.audit_page(&query)).await?))
            }
            AuditRequest::Start => {
                let (applied_index, _) =
                    self.ledger.write(attempt, &AuditCommand::Start { by: scope.principal }.into()).await?;
                (applied_index, AuditReply::Started)
            }
        };
        Ok((applied_index, Reply::Audit(reply)))
    }

    /// Whether the ledger should learn the name in the caller's certificate before this request changes something.
    pub(super) fn needs_introduction(&self, caller: &Caller, request: &Request) -> bool {
        if !matches!(caller.peer.shown, ClientCredential::Certificate(_)) || !request.is_mutating() {
            return false;
        }
        let is_frequent =
            matches!(request, Request::Submit(_) | Request::SubmitMany(_) | Request::Run(_) | Request::ReportWork(_));
        if is_frequent && !self.introductions.is_due(caller.principal) {
            return false;
        }
        self.ledger.inspect(|ledger| ledger.name_of(caller.principal).is_none())
    }

    /// If the ledger refuses the name, the caller is shown by its fingerprint.
    pub(super) async fn introduce(&self, attempt: &str, caller: &Caller) -> ApiResult<()> {
        let introduce = AuditCommand::Introduce { principal: caller.principal, name: caller.peer.name.clone() };
        self.ledger.propose(attempt, &introduce.into()).await.map(drop)
    }
}

impl Introductions {
    fn is_due(&self, caller: Principal) -> bool {
        let mut looks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if looks.get(&caller).is_some_and(|at| at.elapsed() < LOOK_PAUSE) {
            return false;
        }
        if looks.len() >= CALLERS_MAX {
            looks.clear();
        }
        looks.insert(caller, Instant::now());
        true
    }
}

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(GET, "/v1/audit", "list_audit", "List its rows, the newest first", list).tried_with("?action=token"),
    ]
}

/// Filters and paging for the audit log.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PageQuery {
    /// Only rows of the principal with this name or fingerprint.
    by: Option<String>,
    /// Only rows whose action begins with this text, such as `token` or `job.cancel`.
    action: Option<String>,
    /// Only rows whose target begins with this text.
    target: Option<String>,
    /// The sort order. Default: `newest`.
    order: Option<ListOrder>,
    /// The sequence number at which the page begins: `next` of the previous page.
    from: Option<u64>,
    /// The maximum number of rows. Default and maximum: 250.
    limit: Option<u32>,
}

async fn list(asked: RequestContext, Query(page): Query<PageQuery>) -> Answer<Found<AuditPage>> {
    let PageQuery { by, action, target, order, from, limit } = page;
    let order = order.unwrap_or_default();
    let query = AuditQuery { by, action, target, order, from, limit, read: ReadLevel::Linearizable };
    match ask!(asked, Request::Audit(AuditRequest::List(query)), Reply::Audit) {
        AuditReply::List(page) => Ok(Found(page)),
        AuditReply::Started => Err(Problem::unexpected()),
    }
}
