//! Answers the requests that wait for the end of a job.

use std::{sync::Arc, time::Duration};

use quorla_api::{Reply, Wait, limits::WAIT_MS_MAX};
use quorla_ledger::spec::JobSpec;
use tokio::time::{Instant, timeout_at};

use crate::{
    handle::LedgerHandle,
    parts::{Parts, waiters::JobWaiters},
    result::IndexedResult,
    scope::Scope,
    view::JobViews,
};

/// Waits for the ends of jobs.
#[derive(Clone)]
pub(crate) struct JobWaits {
    ledger: LedgerHandle,
    ended: Arc<JobWaiters>,
    views: Arc<JobViews>,
}

impl JobWaits {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>) -> Self {
        Self { ledger: parts.ledger.clone(), ended: Arc::clone(&parts.ended), views: Arc::clone(views) }
    }

    /// Wakes the clients that wait for a job when it ends. Returns when the consensus stops.
    pub(crate) async fn wake_at_ends(&self) {
        self.ended.follow(self.ledger.consensus()).await;
    }

    pub(crate) fn wake_all(&self) {
        self.ended.ring_all();
    }

    /// Replies when the job ends or the timeout passes. While the hot state has the job as live, its record is not
    /// read.
    pub(crate) async fn wait(&self, scope: Scope, wait: Wait) -> IndexedResult {
        self.wait_with(scope, wait, None).await
    }

    /// As [`Self::wait`]. If `spec` is given, the job's specification need not be read.
    pub(crate) async fn wait_with(&self, scope: Scope, wait: Wait, mut spec: Option<Box<JobSpec>>) -> IndexedResult {
        let attempt = "wait for a job";
        let deadline = Instant::now() + Duration::from_millis(wait.timeout_ms.min(WAIT_MS_MAX));
        let mut ended = self.ended.listen(wait.job);
        self.ledger.reach(attempt, wait.read).await?;
        let mut is_late = false;
        loop {
            // A wait for the job of another team ends as soon as one for a job that does not exist.
            if is_late || !self.ledger.inspect(|ledger| ledger.is_live(wait.job) && scope.sees_live(ledger, wait.job)) {
                let reading = self.ledger.read(scope, attempt, quorla_api::ReadLevel::Stale).await?;
                let shown = self.views.show(&reading, wait.job, spec.take().map(|spec| *spec), attempt)?;
                if is_late || shown.state.is_ended() {
                    return Ok((reading.applied_index(), Reply::Waited(Box::new(shown))));
                }
            }
            is_late = timeout_at(deadline, ended.changed()).await.is_err();
        }
    }
}
