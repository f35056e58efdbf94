//! Forwards a worker's requests to its host, the node that has its session. Behind a load balancer they arrive at any node.
//!
//! The host checks the token again, and never forwards. If it does not answer, the request is handled as one of a worker
//! that has lost its node (`failover.rs`). R16: the host counts a lease from when it got the poll, which is after it was sent.

use quorla_api::{ReadLevel, ReportWork, Request};
use quorla_ledger::{Ledger, ids::NodeKey};
use quorla_node_http::front::Caller;
use quorla_node_network::{endpoint::ClientCredential, remote::RelayedCredential};
use tokio::time::timeout;

use crate::{parts::hosts::GREETING_MAX, result::IndexedResult, worker::WorkerAnswers};

impl WorkerAnswers {
    /// Whether this is a request of a worker that has no session here, and has not given up its session elsewhere.
    pub(crate) fn is_of_absent_worker(&self, caller: &Caller, request: &Request) -> bool {
        let has_left = matches!(request, Request::ReportWork(ReportWork { keeps: Some(_), .. }));
        request.worker().is_some_and(|worker| !has_left && self.worker_session(caller.principal, worker).is_none())
    }

    /// The answer of the worker's host; `None` if this node has to answer.
    pub(crate) async fn ask_host(&self, caller: &Caller, request: &Request) -> Option<IndexedResult> {
        // The token of a job works only at its own node.
        let ClientCredential::Token(secret) = &caller.peer.shown else { return None };
        let worker = NodeKey::of_worker(request.worker()?.as_u128(), &caller.principal);
        let find = |ledger: &Ledger| ledger.node_by_key(&worker)?.record().host;
        if self.ledger.inspect(find).is_none() {
            // It may have registered a moment ago.
            timeout(GREETING_MAX, self.ledger.reach(request.describe(), ReadLevel::Linearizable)).await.ok()?.ok()?;
        }
        let host = self.ledger.inspect(find).filter(|host| host.0 != self.about.key.0)?;
        self.hosts.ask(host, &RelayedCredential::Token(secret.clone()), caller.chosen_team.as_deref(), request).await
    }
}
