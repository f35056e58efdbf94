//! The event loop of a worker, around the pure state machine. It owns the tasks of its calls and all requests to nodes;
//! [`Calls`] decides what is held, started and reported.
//!
//! Dropping it aborts its calls at their next `await`. Their effect is then unknown, and they run again elsewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{AbortHandle, BoxFuture};
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use quorla_api::{Call, CallEnd, CallOutcome, OpenWorker, ReportWork, RequestId};
use tokio::sync::watch;
use tokio::task::{JoinError, JoinSet};

use super::calls::{CallAction, Calls};
use super::ended::EndedCall;
use super::job::CallContext;
use super::offer::Offer;
use super::progress::ProgressReports;
use super::registration::{AbandonedNode, Delivery, Opened, PollReply, Registration, deliver};
use crate::client::Client;
use crate::clock::boot_ms;
use crate::error::Error;

/// Reports in flight. Ends that arrive meanwhile are collected for the next one.
const REPORTS_IN_FLIGHT_MAX: usize = 8;
/// The pause between two progress reports.
const PROGRESS_PAUSE: Duration = Duration::from_secs(1);
/// The longest time between checks of the leases. Timers stop while the machine is suspended, but leases keep running.
const LOOK_MS_MAX: u64 = 1_000;
/// During shutdown: the extra time for the last reports, after the time that calls have.
const LAST_WORD_MS: u64 = 10_000;

/// The settings of a worker's event loop.
pub(super) struct WorkerPlan {
    /// The registration request, without its id.
    pub(super) opening: OpenWorker,
    /// Calls that run at once; the others wait.
    pub(super) slots: usize,
    /// By name.
    pub(super) offers: BTreeMap<String, Vec<Offer>>,
    /// How long running calls may take to finish when the worker shuts down.
    pub(super) drain_ms: u64,
}

/// The event loop of a worker.
pub(super) struct WorkerLoop {
    plan: WorkerPlan,
    /// The main client, which can reach any node.
    home: Client,
    calls: Calls,
    /// Its registrations. The newest one gives new work.
    registrations: BTreeMap<RequestId, Registration>,
    newest: Option<RequestId>,
    running: JoinSet<EndedCall>,
    handles: BTreeMap<u64, CallHandle>,
    words: Arc<ProgressReports>,
    asking: FuturesUnordered<BoxFuture<'static, RequestResult>>,
    reports: usize,
    is_telling: bool,
    end: Option<Shutdown>,
}

/// The state of a shutdown.
struct Shutdown {
    /// The registrations that are not closed yet.
    closing: BTreeSet<RequestId>,
    /// The deadline, after which it stops waiting.
    until_ms: u64,
}

/// The handle of a running call.
struct CallHandle {
    stops: watch::Sender<bool>,
    abort: AbortHandle,
}

/// The result of a background request.
enum RequestResult {
    Opened(Opened),
    Answered(RequestId, Result<PollReply, Error>),
    Reported(Delivery),
    /// The delivery of the report about the calls from a lost node.
    KeptTold(Delivery),
    Told,
    Closed(RequestId),
}

impl WorkerLoop {
    pub(super) fn new(plan: WorkerPlan, home: Client) -> Self {
        let calls = Calls::new(plan.slots);
        Self {
            plan,
            home,
            calls,
            registrations: BTreeMap::new(),
            newest: None,
            running: JoinSet::new(),
            handles: BTreeMap::new(),
            words: Arc::default(),
            asking: FuturesUnordered::new(),
            reports: 0,
            is_telling: false,
            end: None,
        }
    }

    /// Runs until `until` resolves, and then shuts down gracefully.
    pub(super) async fn run(mut self, mut until: impl Future<Output = ()> + Unpin) -> Result<(), Error> {
        self.open(None);
        loop {
            let pause_ms = self.act();
            if self.is_over() {
                return Ok(());
            }
            tokio::select! {
                Some(heard) = self.asking.next() => self.hear(heard)?,
                Some(ended) = self.running.join_next() => self.settle(ended),
                () = self.words.said(), if !self.is_telling => self.tell(),
                () = &mut until, if self.end.is_none() => self.close(),
                () = tokio::time::sleep(Duration::from_millis(pause_ms)) => {}
            }
        }
    }

    /// Performs the actions that are due. Returns when to check again, unless new input arrives.
    fn act(&mut self) -> u64 {
        while let Some(ended) = self.running.try_join_next() {
            self.settle(ended);
        }
        let now_ms = boot_ms();
        for step in self.calls.look(now_ms) {
            match step {
                CallAction::Start(worker, call) => self.start(worker, *call),
                CallAction::Ask(fence) => self.handle(fence).stops.send_modify(|stops| *stops = true),
                CallAction::Abort(fence) => self.handle(fence).abort.abort(),
            }
        }
        while self.reports < REPORTS_IN_FLIGHT_MAX
            && let Some(report) = self.calls.report()
        {
            self.reports += 1;
            self.report(report);
        }
        self.calls.next_ms().map_or(LOOK_MS_MAX, |at_ms| at_ms.saturating_sub(now_ms).min(LOOK_MS_MAX))
    }

    fn report(&self, report: ReportWork) {
        self.asking.push(deliver(self.client_of(report.worker), report).map(RequestResult::Reported).boxed());
    }

    fn start(&mut self, worker: RequestId, call: Call) {
        let fence = call.fence;
        let versions = self.plan.offers.get(&call.function).map_or(&[][..], Vec::as_slice);
        // The node names a version only if there are several.
        let Some(offer) = versions.iter().find(|offer| offer.function.version == call.version).or(versions.last())
        else {
            tracing::error!(function = %call.function, "a call of a function that this worker does not offer");
            return self.calls.end(fence, CallOutcome::GivenUp, None, boot_ms());
        };
        let (stops, told) = watch::channel(false);
        let (abort, registration) = AbortHandle::new_pair();
        let ticket =
            CallContext::new(worker, &call, told, Arc::clone(&self.words), self.client_of(worker), self.home.clone());
        let running = offer.call(call.input, ticket.clone(), registration);
        self.running.spawn(async move {
            let (outcome, failure) = running.await;
            let at_ms = boot_ms();
            EndedCall::of(&ticket, CallEnd { failure, ..CallEnd::new(call.job, fence, outcome) }, at_ms).await
        });
        self.handles.insert(fence, CallHandle { stops, abort });
    }

    fn handle(&self, fence: u64) -> &CallHandle {
        self.handles.get(&fence).expect("a call that runs has been started")
    }

    fn settle(&mut self, ended: Result<EndedCall, JoinError>) {
        let ended = ended.expect("a call is caught when it panics, and ended from within");
        let EndedCall { end, has_seen_stop, at_ms } = ended;
        self.handles.remove(&end.fence);
        self.words.forget(end.fence);
        self.calls.end_with(end, has_seen_stop, at_ms);
    }

    fn hear(&mut self, heard: RequestResult) -> Result<(), Error> {
        match heard {
            RequestResult::Opened(opened) => {
                let (registration, answer) = opened?;
                let worker = registration.worker;
                self.newest = Some(worker);
                self.registrations.insert(worker, registration);
                self.take(worker, answer);
                self.say_good_bye(worker);
            }
            RequestResult::Answered(worker, Ok(answer)) => self.take(worker, answer),
            RequestResult::Answered(worker, Err(error)) => self.lose(worker, &error),
            RequestResult::Reported(Delivery::Over(report)) => {
                self.reports -= 1;
                self.calls.forget(&report);
            }
            // The node may be lost meanwhile.
            RequestResult::Reported(Delivery::Again(report)) => self.report(report),
            // A worker that is shutting down does not wait for a node to receive this report.
            RequestResult::KeptTold(Delivery::Again(kept)) if self.end.is_none() => self.tell_kept(kept),
            RequestResult::KeptTold(_) => {}
            RequestResult::Told => self.is_telling = false,
            RequestResult::Closed(worker) => self.forget(worker),
        }
        Ok(())
    }

    /// Applies a node's reply. Polls it again if it gives new work, or if calls from it still run.
    fn take(&mut self, worker: RequestId, answer: PollReply) {
        let PollReply { asked_ms, page } = answer;
        let next = page.next;
        let is_closing = page.closing;
        self.calls.take(worker, asked_ms, page, boot_ms());
        let Some(registration) = self.registrations.get(&worker).cloned() else { return };
        if is_closing && self.newest == Some(worker) && self.end.is_none() {
            tracing::info!(address = %registration.address, "the node takes no more part: the worker opens elsewhere");
            self.open(Some(AbandonedNode { address: registration.address.clone(), is_lost: false }));
        }
        if self.newest == Some(worker) || self.end.is_some() || self.calls.holds(worker) {
            self.asking.push(async move { RequestResult::Answered(worker, registration.take(next).await) }.boxed());
        } else {
            self.registrations.remove(&worker);
        }
    }

    /// Handles a node that is lost or has dropped the worker. Its calls continue until their lease expires. Calls that
    /// never arrived from there can be reassigned at once.
    fn lose(&mut self, worker: RequestId, error: &Error) {
        let Some(registration) = self.registrations.remove(&worker) else { return };
        self.forget(worker);
        if self.newest == Some(worker) && self.end.is_none() {
            tracing::warn!(%error, address = %registration.address, "the node is lost: the worker connects again");
            self.tell_kept(self.calls.kept(worker));
            self.open(Some(AbandonedNode { address: registration.address, is_lost: true }));
        }
    }

    /// Reports to any node which calls the worker still holds from a lost node.
    fn tell_kept(&self, kept: ReportWork) {
        self.asking.push(deliver(self.home.clone(), kept).map(RequestResult::KeptTold).boxed());
    }

    /// Registers the worker for new work, if possible at another node than this one.
    fn open(&mut self, left: Option<AbandonedNode>) {
        self.newest = None;
        let opening = Registration::open(self.home.clone(), self.plan.opening.clone(), left);
        self.asking.push(opening.map(RequestResult::Opened).boxed());
    }

    /// Starts the shutdown.
    fn close(&mut self) {
        let now_ms = boot_ms();
        self.calls.close(now_ms, self.plan.drain_ms);
        let until_ms = now_ms.saturating_add(self.plan.drain_ms).saturating_add(LAST_WORD_MS);
        self.end = Some(Shutdown { closing: BTreeSet::new(), until_ms });
        let workers: Vec<RequestId> = self.registrations.keys().copied().collect();
        workers.into_iter().for_each(|worker| self.say_good_bye(worker));
    }

    /// Deregisters the worker at a node, if it is shutting down.
    fn say_good_bye(&mut self, worker: RequestId) {
        let (Some(end), Some(registration)) = (&mut self.end, self.registrations.get(&worker).cloned()) else { return };
        end.closing.insert(worker);
        let closing = async move {
            registration.close().await;
            RequestResult::Closed(worker)
        };
        self.asking.push(closing.boxed());
    }

    fn forget(&mut self, worker: RequestId) {
        if let Some(end) = &mut self.end {
            end.closing.remove(&worker);
        }
    }

    fn is_over(&self) -> bool {
        let Some(end) = &self.end else { return false };
        let is_done = self.calls.is_empty() && self.reports == 0 && end.closing.is_empty();
        let is_late = boot_ms() >= end.until_ms;
        if is_late && !is_done {
            tracing::warn!("the worker ends, though the cluster has not heard of all that it did");
        }
        is_done || is_late
    }

    fn tell(&mut self) {
        self.is_telling = true;
        let said = self.words.take().into_iter();
        let reports: Vec<_> = said.map(|report| (self.client_of(report.worker), report)).collect();
        let telling = async move {
            for (client, report) in reports {
                if let Err(error) = client.report_work(report).await {
                    tracing::debug!(%error, "how far calls are is not told");
                }
            }
            tokio::time::sleep(PROGRESS_PAUSE).await;
            RequestResult::Told
        };
        self.asking.push(telling.boxed());
    }

    /// The client of this registration, or the main client if the registration is gone.
    fn client_of(&self, worker: RequestId) -> Client {
        self.registrations.get(&worker).map_or(&self.home, |registration| &registration.client).clone()
    }
}
