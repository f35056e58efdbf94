//! The workers inside this node that take the jobs of its requests to models.
//!
//! They do no work themselves: each call is handed to the request that waits for it. Their version of the function is the
//! node's name, so no other node gets these calls. A worker has at most 160 slots (R29), so more are opened as needed.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use quorla_actors::{
    messages::Start,
    workers::{OpenError, Opening, SessionOrder, WorkerSession, Workers},
};
use quorla_api::{
    CallEnd, CallOutcome, JobFailure, JobId, MODEL_FUNCTION, Payload, Progress, ReadLevel, Saved, TeamId,
    limits::{FUNCTION_LABEL_PREFIX, SLOTS_MAX, WORK_MS_MAX},
};
use quorla_ledger::{command::Command, ids::Fence};
use quorla_node_base::{clock::millis, tasks::Tasks};
use tokio::{sync::oneshot, time::Instant};

use super::ATTEMPT;
use crate::{About, handle::LedgerHandle, result::ApiResult, worker};

const NO_CALLER: &str = "the caller of this request is gone; a request to a model can only be sent again by its caller";

/// The workers inside this node, which hand each call to its request.
pub(super) struct ModelWorkers {
    shared: Arc<WorkerPool>,
    /// Held while a worker is opened, so that a burst of requests opens only as many as it needs.
    opening: tokio::sync::Mutex<()>,
}

/// A request's wait for the call of its job.
pub(super) struct Claim {
    job: JobId,
    call: oneshot::Receiver<ModelCall>,
    shared: Arc<WorkerPool>,
}

/// The attempt of a request's job. Dropping it ends the attempt as failed.
pub(super) struct ModelCall {
    pub(super) job: JobId,
    pub(super) fence: Fence,
    /// The most bytes of an answer that the ledger keeps itself.
    pub(super) result_bytes_max: usize,
    /// What the ledger keeps beside its end.
    pub(super) progress: Option<Box<Progress>>,
    since: Instant,
    stop: oneshot::Receiver<()>,
    /// `None` once the end is reported.
    session: Option<Arc<WorkerSession>>,
    tasks: Tasks,
}

/// How a request's job ends.
pub(super) enum End {
    Answered { result: Payload, saved: Option<Box<Saved>> },
    Failed(JobFailure),
}

struct WorkerPool {
    sessions: Mutex<Vec<Arc<WorkerSession>>>,
    claims: Mutex<HashMap<JobId, oneshot::Sender<ModelCall>>>,
    tasks: Tasks,
}

impl ModelWorkers {
    pub(super) fn new(tasks: Tasks) -> Self {
        let shared = WorkerPool { sessions: Mutex::default(), claims: Mutex::default(), tasks };
        Self { shared: Arc::new(shared), opening: tokio::sync::Mutex::default() }
    }

    /// Opens workers until they have slots for this many requests.
    pub(super) async fn make_room(
        &self,
        requests: usize,
        workers: &Workers,
        ledger: &LedgerHandle,
        node: &About,
    ) -> Result<(), OpenError> {
        let wanted = requests.div_ceil(usize::try_from(SLOTS_MAX).expect("a worker's slots fit memory"));
        let has_room = || lock(&self.shared.sessions).len() >= wanted;
        while !has_room() {
            let _turn = self.opening.lock().await;
            if !has_room() {
                let is_first = lock(&self.shared.sessions).is_empty();
                if is_first && !workers.is_closing() {
                    retire_former(ledger, node).await.map_err(|_| OpenError::NoAnswer)?;
                }
                let session = workers.open(opening(node)).await?;
                lock(&self.shared.sessions).push(Arc::clone(&session));
                self.shared.tasks.spawn_for_request(Arc::clone(&self.shared).serve(session));
            }
        }
        Ok(())
    }

    /// To be called before the job is submitted, because its call can arrive before the reply to that.
    pub(super) fn claim(&self, job: JobId) -> Claim {
        let (sender, call) = oneshot::channel();
        lock(&self.shared.claims).insert(job, sender);
        Claim { job, call, shared: Arc::clone(&self.shared) }
    }
}

impl WorkerPool {
    async fn serve(self: Arc<Self>, session: Arc<WorkerSession>) {
        let mut stops: HashMap<Fence, oneshot::Sender<()>> = HashMap::new();
        let mut after = 0;
        while let Some(page) = session.take(after, Instant::now() + Duration::from_millis(WORK_MS_MAX)).await {
            after = page.next;
            stops.retain(|_, stop| !stop.is_closed());
            if page.closing {
                self.forget(&session);
            }
            for order in page.orders {
                match order {
                    SessionOrder::Run(start) => drop(stops.insert(start.order.fence, self.hand_over(&session, &start))),
                    // The request may have ended meanwhile.
                    SessionOrder::Stop { fence, .. } => _ = stops.remove(&fence).map(|stop| stop.send(())),
                }
            }
        }
        self.forget(&session);
    }

    /// Returns what stops the call. If no request waits for it, it is dropped here, and so fails.
    fn hand_over(&self, session: &Arc<WorkerSession>, start: &Start) -> oneshot::Sender<()> {
        let (job, fence) = (start.order.job, start.order.fence);
        let result_bytes_max = start.work.value_limits.unwrap_or_default().result_beside(0);
        let (stopper, stop) = oneshot::channel();
        let session = Some(Arc::clone(session));
        let call = ModelCall {
            job,
            fence,
            result_bytes_max,
            progress: None,
            since: Instant::now(),
            stop,
            session,
            tasks: self.tasks.clone(),
        };
        let claim = lock(&self.claims).remove(&job);
        drop(claim.map(|claim| claim.send(call)));
        stopper
    }

    fn forget(&self, session: &Arc<WorkerSession>) {
        lock(&self.sessions).retain(|open| !Arc::ptr_eq(open, session));
    }
}

impl Claim {
    pub(super) async fn call(&mut self) -> ModelCall {
        (&mut self.call).await.expect("only this claim removes its sender unused")
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        lock(&self.shared.claims).remove(&self.job);
    }
}

impl ModelCall {
    /// Resolves when the ledger wants the attempt to stop. The loss of its worker is no reason: the try is paid for, and the
    /// job does not run again.
    pub(super) async fn stopped(&mut self) {
        if (&mut self.stop).await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// Returns when the ledger has the end, or the worker is gone.
    pub(super) async fn end(mut self, end: End) {
        if let Some(reporting) = self.report(end) {
            // In a task, so that the end is reported even if this future is dropped.
            drop(reporting.await);
        }
    }

    fn report(&mut self, end: End) -> Option<tokio::task::JoinHandle<bool>> {
        let session = self.session.take()?;
        let with = |outcome| CallEnd {
            progress: self.progress.clone(),
            wall_ms: millis(self.since.elapsed()),
            ..CallEnd::new(self.job, self.fence.0, outcome)
        };
        let end = match end {
            End::Answered { result, saved } => CallEnd { saved, ..with(CallOutcome::Done(result)) },
            End::Failed(failure) => {
                let outcome = CallOutcome::Failed { code: failure.code, message: failure.message.clone() };
                CallEnd { failure: Some(Box::new(failure)), ..with(outcome) }
            }
        };
        let ended = worker::ended(end, self.result_bytes_max);
        Some(self.tasks.spawn_for_request(async move { session.report(vec![ended]).await }))
    }
}

impl Drop for ModelCall {
    fn drop(&mut self) {
        if self.session.is_some() {
            self.report(End::Failed(JobFailure { message: NO_CALLER.to_owned(), ..JobFailure::default() }));
        }
    }
}

/// Keeps requests from the workers that this node had before it was killed or lost its lease. The ledger has them until their
/// leases expire, and a request that is placed on one of them fails.
async fn retire_former(ledger: &LedgerHandle, node: &About) -> ApiResult<()> {
    ledger.reach(ATTEMPT, ReadLevel::Linearizable).await?;
    let label = label();
    let commands: Vec<Command> = ledger.inspect(|ledger| {
        let all = ledger.workers().map(|worker| worker.record());
        let former = all.filter(|worker| !worker.retiring && worker.labels.get(&label) == Some(&node.node));
        former.map(|worker| Command::RetireNode { node: worker.id, epoch: worker.epoch }).collect()
    });
    for command in commands {
        // A refusal means that its lease has expired meanwhile.
        ledger.propose(ATTEMPT, &command).await?;
    }
    Ok(())
}

/// The label by which a worker offers the function of models.
fn label() -> String {
    format!("{FUNCTION_LABEL_PREFIX}{MODEL_FUNCTION}")
}

fn opening(node: &About) -> Opening {
    let id: u128 = rand::random();
    Opening {
        id,
        owner: node.key.0,
        name: format!("models/{}/{:06x}", node.node, id & 0xff_ffff),
        slots: SLOTS_MAX,
        labels: BTreeMap::from([(label(), node.node.clone())]),
        instance: None,
        team: TeamId::DEFAULT,
        sources: None,
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
