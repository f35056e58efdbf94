//! A worker's registration: one node, which acts for it towards the ledger, and the id by which that node knows it.
//! Every request goes to that node. If the node is lost or has dropped the worker, the worker registers at another one,
//! with a new id.

use std::time::Duration;

use quorla_api::{ErrorCode, OpenWorker, ReportWork, RequestId, TakeWork, WorkPage};

use crate::client::Client;
use crate::clock::boot_ms;
use crate::error::Error;
use crate::retry::{RetryRules, Step, Tries, TryOutcome};

/// The worker leaves a node that is silent for longer. Its leases last some seconds more, in which calls can end.
const NODE_PATIENCE_MS: u64 = 3_000;
/// How long a node may hold a poll for work. It replies before the lease runs short.
const WORK_WAIT_MS: u64 = 10_000;
/// The shortest time between polls whose replies have no orders.
const EMPTY_PAUSE_MS: u64 = 50;
/// The pause before a report is retried. Each try has its own timeout.
const REPORT_PAUSE: Duration = Duration::from_millis(100);
/// The longest pause between tries.
const PAUSE_MS_MAX: u64 = 5_000;
/// Characters of its id that are added to a worker's name if the name is taken.
const MARK_CHARS: usize = 4;

/// A worker's registration at one node.
#[derive(Clone, Debug)]
pub(super) struct Registration {
    pub(super) worker: RequestId,
    name: String,
    pub(super) address: String,
    pub(super) client: Client,
}

/// The node that a worker leaves.
#[derive(Debug)]
pub(super) struct AbandonedNode {
    pub(super) address: String,
    /// The node went away without notice, and a warning was logged.
    pub(super) is_lost: bool,
}

/// The reply to a poll, and when the poll was sent: the lease counts from then.
#[derive(Debug)]
pub(super) struct PollReply {
    pub(super) asked_ms: u64,
    pub(super) page: WorkPage,
}

pub(super) type Opened = Result<(Registration, PollReply), Error>;

/// The result of one try to deliver a report.
#[derive(Debug)]
pub(super) enum Delivery {
    /// It was delivered, or finally refused.
    Over(ReportWork),
    /// It must be retried, maybe at another node.
    Again(ReportWork),
}

/// An endless backoff.
pub(super) struct EndlessBackoff(Tries);

impl EndlessBackoff {
    pub(super) fn begin() -> Self {
        let rules = RetryRules { give_up_after_ms: u64::MAX, pause_ms_max: PAUSE_MS_MAX, ..RetryRules::default() };
        Self(Tries::new(rules, false))
    }

    pub(super) async fn rest(&mut self) {
        if let Step::Retry { after_ms, .. } = self.0.next(TryOutcome::<String>::NotSent, 0, rand::random()) {
            tokio::time::sleep(Duration::from_millis(after_ms)).await;
        }
    }
}

impl Registration {
    /// Registers a worker at any node, if possible another one than it leaves. Retries until that succeeds, or is
    /// refused permanently.
    pub(super) async fn open(home: Client, opening: OpenWorker, left: Option<AbandonedNode>) -> Opened {
        // Until the old registration has expired, it still holds the name.
        let mut is_marked = left.is_some();
        let mut is_missed = left.as_ref().is_some_and(|left| left.is_lost);
        let leaves = left.as_ref().map(|left| left.address.as_str());
        let mut pauses = EndlessBackoff::begin();
        loop {
            match Self::open_once(&home, &opening, leaves, is_marked).await {
                Ok((post, answer)) => {
                    post.tell_open(is_missed);
                    return Ok((post, answer));
                }
                // Another worker may have this name, such as one that was just killed.
                Err(Error::Refused(body)) if body.code == ErrorCode::InvalidRequest && !is_marked => is_marked = true,
                Err(error) if may_pass(&error) => {
                    tracing::warn!(%error, "the worker {} is open at no node, and tries again", opening.name);
                    is_missed = true;
                    pauses.rest().await;
                }
                Err(error) => return Err(error),
            }
        }
    }

    async fn open_once(home: &Client, opening: &OpenWorker, leaves: Option<&str>, is_marked: bool) -> Opened {
        let mut addresses = home.addresses();
        // Workers spread over the nodes.
        addresses.sort_by_cached_key(|address| (Some(address.as_str()) == leaves, rand::random::<u32>()));
        let rules = RetryRules { give_up_after_ms: NODE_PATIENCE_MS, ..RetryRules::default() };
        let (client, address) = home.beside(addresses, rules).await?;
        let worker = home.draw_request_id();
        let mut opening = OpenWorker { worker, ..opening.clone() };
        if is_marked {
            opening.name = format!("{}.{}", opening.name, &worker.to_string()[..MARK_CHARS]);
        }
        let name = opening.name.clone();
        let asked_ms = boot_ms();
        let page = client.open_worker(opening).await?;
        Ok((Self { worker, name, address, client }, PollReply { asked_ms, page }))
    }

    /// Logs the registration. If its loss was logged as a warning, this is a warning too.
    fn tell_open(&self, is_missed: bool) {
        let Self { worker, name, address, .. } = self;
        match is_missed {
            true => tracing::warn!(%address, %worker, "the worker {name} is open"),
            false => tracing::info!(%address, %worker, "the worker {name} is open"),
        }
    }

    /// Polls for work. An error means that the worker is no longer registered there.
    pub(super) async fn take(&self, after: u64) -> Result<PollReply, Error> {
        let mut question = TakeWork { worker: self.worker, after, timeout_ms: WORK_WAIT_MS };
        let mut is_repeated = false;
        loop {
            let asked_ms = boot_ms();
            match self.client.take_work(question).await {
                Ok(page) => {
                    if page.orders.is_empty() && boot_ms().saturating_sub(asked_ms) < EMPTY_PAUSE_MS {
                        tokio::time::sleep(Duration::from_millis(EMPTY_PAUSE_MS)).await;
                    }
                    return Ok(PollReply { asked_ms, page });
                }
                // The connection was lost during the poll; the next poll shows whether the node was lost too. A lease
                // renewal may have been lost with it, so that poll does not wait.
                Err(error) if error.passes() && !is_repeated => (is_repeated, question.timeout_ms) = (true, 0),
                Err(error) => return Err(error),
            }
        }
    }

    /// Takes no more work, and waits until the node has deregistered the worker, or is gone.
    pub(super) async fn close(&self) {
        let mut pauses = EndlessBackoff::begin();
        while self.client.close_worker(self.worker).await.is_err_and(|error| error.passes()) {
            pauses.rest().await;
        }
    }
}

/// Delivers a report through a node. If that node does not know the worker, the fences identify its calls. So no result
/// is lost with a node, and a repeated report counts once.
pub(super) async fn deliver(client: Client, report: ReportWork) -> Delivery {
    let Err(error) = client.report_work(report.clone()).await else { return Delivery::Over(report) };
    let calls = report.ends.len();
    let is_over = !may_pass(&error);
    match (calls, is_over) {
        (0, _) => tracing::debug!(%error, "which calls the worker still has is not told"),
        (_, true) => tracing::error!(%error, "the ends of {calls} calls are not taken: their jobs run again"),
        (_, false) => tracing::warn!(%error, "the ends of {calls} calls are not reported yet"),
    }
    if is_over {
        return Delivery::Over(report);
    }
    tokio::time::sleep(REPORT_PAUSE).await;
    Delivery::Again(report)
}

/// Whether a retry can help. The failure may affect only this node.
pub(super) fn may_pass(error: &Error) -> bool {
    error.passes() || matches!(error, Error::Refused(body) if body.code == ErrorCode::Internal)
}
