//! Asks the host of a worker, which is the node that has its session, and remembers the hosts that are silent.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use quorla_api::{ErrorBody, ErrorCode, Request, Response, limits::WORK_MS_MAX};
use quorla_ledger::ids::NodeKey;
use quorla_node_network::{
    remote::{Question, RelayedCredential},
    transport::QuicTransport,
};
use quorla_platform::transport::Peer;
use tokio::time::{Instant, timeout};

use crate::result::IndexedResult;

/// Shorter than a client waits before it tries another node, which would not know the worker.
pub(crate) const ANSWER_MAX: Duration = Duration::from_secs(10);
/// A live host returns a greeting within this time.
pub(crate) const GREETING_MAX: Duration = Duration::from_secs(1);
/// A silent host is not asked again for this long, so that its workers are not delayed repeatedly.
const SILENT_FOR: Duration = Duration::from_secs(3);

/// The other nodes, as hosts of workers.
pub struct WorkerHosts {
    group: u16,
    transport: QuicTransport,
    /// Until when each of these counts as lost.
    silent: Mutex<BTreeMap<NodeKey, Instant>>,
}

impl WorkerHosts {
    /// The nodes of this group.
    pub fn new(group: u16, transport: QuicTransport) -> Self {
        Self { group, transport, silent: Mutex::default() }
    }

    /// What the host answers; `None` if it can't be reached, or is stopping.
    pub(crate) async fn ask(
        &self,
        host: NodeKey,
        vouched: &RelayedCredential,
        team: Option<&str>,
        request: &Request,
    ) -> Option<IndexedResult> {
        if self.silent().contains_key(&host) {
            return None;
        }
        let peer = Peer { raft_id: 0, node_key: host.0, address: String::new() };
        let greeted = async {
            let mut question = Question::send(&self.transport, self.group, &peer, vouched, team, request).await.ok()?;
            Some(question.greeted().await.then_some(question))
        };
        let Ok(Some(accepted)) = timeout(GREETING_MAX, greeted).await else {
            self.silent().insert(host, Instant::now() + SILENT_FOR);
            return None;
        };
        // A host that refuses one client is not silent.
        let question = accepted?;
        let wait = Duration::from_millis(request.wait_ms().unwrap_or(0).min(WORK_MS_MAX));
        match timeout(wait + ANSWER_MAX + GREETING_MAX, question.answer()).await {
            Ok(Ok(Response { outcome: Err(error), .. })) if error.code == ErrorCode::ShuttingDown => None,
            Ok(Ok(Response { applied_index, outcome })) => Some(outcome.map(|reply| (applied_index, reply))),
            Ok(Err(_)) | Err(_) => {
                let message = format!("{}: the node of this worker did not answer", request.describe());
                Some(Err(ErrorBody::new(ErrorCode::OutcomeUnknown, message).hint("Repeating the request is safe.")))
            }
        }
    }

    fn silent(&self) -> MutexGuard<'_, BTreeMap<NodeKey, Instant>> {
        let mut silent = self.silent.lock().unwrap_or_else(PoisonError::into_inner);
        silent.retain(|_, until| *until > Instant::now());
        silent
    }
}
