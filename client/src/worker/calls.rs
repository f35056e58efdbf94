//! The state of a worker's calls: those that wait for a slot, those that run, and ends that must be reported. Pure:
//! time is an argument, and actions are returned as values.
//!
//! Every call is reported once. Its outcome counts only if it ended within the lease that it was given under (R16).
//! Otherwise it is given up, and runs again elsewhere.

use std::collections::{BTreeMap, VecDeque};

use quorla_api::limits::SLOTS_MAX;
use quorla_api::{Call, CallEnd, CallOutcome, JobId, Payload, ReportWork, RequestId, WorkOrder, WorkPage};

/// A call is asked to stop in this last fraction of its lease, so that it has ended when the lease expires.
const NOTICE_SHARE: u64 = 10;
/// During shutdown: the time between asking calls to stop and aborting them.
const LAST_GRACE_MS: u64 = 1_000;
/// Bytes of results and states in one report. Those of a single call are not larger.
const REPORT_BYTES_MAX: usize = 1024 * 1024;

/// An action on a call.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum CallAction {
    /// Start it, for this worker id.
    Start(RequestId, Box<Call>),
    /// Ask it to stop.
    Ask(u64),
    /// Abort it, if possible.
    Abort(u64),
}

/// The state of all calls of a worker.
#[derive(Debug)]
pub(super) struct Calls {
    /// Calls that run at once.
    slots: usize,
    /// Keyed by fence, which is also their order.
    waiting: BTreeMap<u64, WaitingCall>,
    running: BTreeMap<u64, RunningCall>,
    ended: VecDeque<(RequestId, CallEnd)>,
    /// Calls whose end is being reported.
    reported: BTreeMap<u64, RequestId>,
    /// Nothing starts any more.
    closed: bool,
}

#[derive(Debug)]
struct WaitingCall {
    worker: RequestId,
    lease: StopTimes,
    call: Box<Call>,
}

#[derive(Debug)]
struct RunningCall {
    worker: RequestId,
    job: JobId,
    since_ms: u64,
    lease: StopTimes,
    stop: StopTimes,
    /// The cluster has ordered it to stop, and takes that into account when it judges the outcome.
    is_ordered: bool,
    is_asked: bool,
    is_aborted: bool,
}

/// When a call is asked to stop, and when it is aborted.
#[derive(Clone, Copy, Debug)]
struct StopTimes {
    asks_ms: u64,
    ends_ms: u64,
}

impl Calls {
    pub(super) fn new(slots: usize) -> Self {
        let (waiting, running, ended, reported) = Default::default();
        Self { slots, waiting, running, ended, reported, closed: false }
    }

    /// Applies the reply to a poll that was sent at `asked_ms`: a lease for all calls of that worker, and orders.
    pub(super) fn take(&mut self, worker: RequestId, asked_ms: u64, page: WorkPage, now_ms: u64) {
        let lease = StopTimes::lease(asked_ms, page.lease_ms);
        self.waiting.values_mut().filter(|waiting| waiting.worker == worker).for_each(|waiting| waiting.lease = lease);
        self.running.values_mut().filter(|running| running.worker == worker).for_each(|running| running.lease = lease);
        for order in page.orders {
            match order {
                WorkOrder::Run(call) if self.running.contains_key(&call.fence) => {}
                WorkOrder::Run(call) => drop(self.waiting.insert(call.fence, WaitingCall { worker, lease, call })),
                WorkOrder::Stop { fence, grace_ms } => self.stop(fence, StopTimes::after(now_ms, grace_ms)),
            }
        }
    }

    /// The actions that are due now.
    pub(super) fn look(&mut self, now_ms: u64) -> Vec<CallAction> {
        let is_late = |waiting: &WaitingCall| self.closed || now_ms >= waiting.lease.asks_ms;
        let late: Vec<u64> = self.waiting.iter().filter(|(_, waiting)| is_late(waiting)).map(|(at, _)| *at).collect();
        late.into_iter().for_each(|fence| self.give_up(fence));
        let mut steps = Vec::new();
        while self.running.len() < self.slots
            && let Some((fence, WaitingCall { worker, lease, call })) = self.waiting.pop_first()
        {
            self.running.insert(fence, RunningCall::new(worker, call.job, lease, now_ms));
            steps.push(CallAction::Start(worker, call));
        }
        for (fence, running) in &mut self.running {
            running.look(*fence, now_ms, &mut steps);
        }
        steps
    }

    /// Records the outcome of a call at this time, and the new state of its function.
    pub(super) fn end(&mut self, fence: u64, outcome: CallOutcome, state: Option<Payload>, at_ms: u64) {
        self.end_with(CallEnd { state, ..CallEnd::new(JobId::from_u128(0), fence, outcome) }, false, at_ms);
    }

    /// The same with all that a call can report; its job and duration are filled in. `has_seen_stop` says whether the
    /// function has learned that it should stop.
    pub(super) fn end_with(&mut self, end: CallEnd, has_seen_stop: bool, at_ms: u64) {
        let Some(running) = self.running.remove(&end.fence) else { return };
        let mut end = match running.counts(&end.outcome, has_seen_stop, at_ms) {
            true => end,
            false => CallEnd { progress: end.progress, ..CallEnd::new(running.job, end.fence, CallOutcome::GivenUp) },
        };
        end.state = end.state.filter(|_| matches!(end.outcome, CallOutcome::Done(_)));
        end.job = running.job;
        end.wall_ms = at_ms.saturating_sub(running.since_ms);
        self.ended.push_back((running.worker, end));
    }

    /// Starts no more calls, and gives the running ones this many milliseconds.
    pub(super) fn close(&mut self, now_ms: u64, within_ms: u64) {
        self.closed = true;
        let asks_ms = now_ms.saturating_add(within_ms);
        let term = StopTimes { asks_ms, ends_ms: asks_ms.saturating_add(LAST_GRACE_MS) };
        self.running.values_mut().for_each(|running| running.stop = running.stop.first(term));
    }

    /// Takes unreported ends of one worker id, as many as fit into one request. The caller must deliver them.
    pub(super) fn report(&mut self) -> Option<ReportWork> {
        let worker = self.ended.front()?.0;
        let mut report = ReportWork { worker, ends: Vec::new(), progress: Vec::new(), keeps: None };
        let mut bytes = 0;
        while let Some((of, end)) = self.ended.front() {
            bytes += bytes_of(end);
            let is_full = report.ends.len() >= usize_of(SLOTS_MAX) || bytes > REPORT_BYTES_MAX;
            if *of != worker || (is_full && !report.ends.is_empty()) {
                break;
            }
            report.ends.extend(self.ended.pop_front().map(|(_, end)| end));
        }
        self.reported.extend(report.ends.iter().map(|end| (end.fence, worker)));
        Some(report)
    }

    /// Removes the calls of a report that was delivered or finally refused.
    pub(super) fn forget(&mut self, report: &ReportWork) {
        for end in &report.ends {
            self.reported.remove(&end.fence);
        }
    }

    /// The report for another node after this worker's node was lost: all calls from there whose end is not delivered
    /// yet.
    pub(super) fn kept(&self, worker: RequestId) -> ReportWork {
        let waiting = self.waiting.iter().map(|(fence, waiting)| (*fence, waiting.worker));
        let running = self.running.iter().map(|(fence, running)| (*fence, running.worker));
        let ended = self.ended.iter().map(|(worker, end)| (end.fence, *worker));
        let reported = self.reported.iter().map(|(fence, worker)| (*fence, *worker));
        let all = waiting.chain(running).chain(ended).chain(reported);
        let keeps = all.filter(|(_, of)| *of == worker).map(|(fence, _)| fence).collect();
        ReportWork { worker, ends: Vec::new(), progress: Vec::new(), keeps: Some(keeps) }
    }

    /// Whether it has calls that were given to this worker.
    pub(super) fn holds(&self, worker: RequestId) -> bool {
        let mut workers = self.waiting.values().map(|w| w.worker).chain(self.running.values().map(|r| r.worker));
        workers.any(|of| of == worker)
    }

    /// Whether there is nothing left, not even to report.
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.running.is_empty() && self.ended.is_empty()
    }

    /// When the next action is due, unless new input arrives.
    pub(super) fn next_ms(&self) -> Option<u64> {
        let waiting = self.waiting.values().map(|waiting| waiting.lease.asks_ms);
        waiting.chain(self.running.values().filter_map(RunningCall::next_ms)).min()
    }

    fn stop(&mut self, fence: u64, term: StopTimes) {
        self.give_up(fence);
        if let Some(running) = self.running.get_mut(&fence) {
            running.is_ordered = true;
            running.stop = running.stop.first(term);
        }
    }

    /// Gives up a call that has not started.
    fn give_up(&mut self, fence: u64) {
        if let Some(WaitingCall { worker, call, .. }) = self.waiting.remove(&fence) {
            let end = CallEnd::new(call.job, fence, CallOutcome::GivenUp);
            self.ended.push_back((worker, end));
        }
    }
}

impl RunningCall {
    const fn new(worker: RequestId, job: JobId, lease: StopTimes, since_ms: u64) -> Self {
        Self {
            worker,
            job,
            since_ms,
            lease,
            stop: StopTimes::NEVER,
            is_ordered: false,
            is_asked: false,
            is_aborted: false,
        }
    }

    fn look(&mut self, fence: u64, now_ms: u64, steps: &mut Vec<CallAction>) {
        let term = self.lease.first(self.stop);
        if !self.is_asked && now_ms >= term.asks_ms {
            self.is_asked = true;
            steps.push(CallAction::Ask(fence));
        }
        if !self.is_aborted && now_ms >= term.ends_ms {
            self.is_aborted = true;
            steps.push(CallAction::Abort(fence));
        }
    }

    fn next_ms(&self) -> Option<u64> {
        let term = self.lease.first(self.stop);
        match (self.is_asked, self.is_aborted) {
            (false, _) => Some(term.asks_ms),
            (true, false) => Some(term.ends_ms),
            (true, true) => None,
        }
    }

    /// Whether the outcome counts. If the worker has asked the function to stop, a failure is not its fault, and an
    /// early return is not a success.
    fn counts(&self, outcome: &CallOutcome, has_seen_stop: bool, at_ms: u64) -> bool {
        let is_own = !self.is_asked || self.is_ordered || (matches!(outcome, CallOutcome::Done(_)) && !has_seen_stop);
        at_ms < self.lease.ends_ms && is_own
    }
}

impl StopTimes {
    const NEVER: Self = Self { asks_ms: u64::MAX, ends_ms: u64::MAX };

    /// Counted from when the poll was sent, which is before the node granted the lease.
    const fn lease(asked_ms: u64, lease_ms: u64) -> Self {
        let ends_ms = asked_ms.saturating_add(lease_ms);
        Self { asks_ms: ends_ms - (ends_ms - asked_ms) / NOTICE_SHARE, ends_ms }
    }

    const fn after(now_ms: u64, grace_ms: u64) -> Self {
        Self { asks_ms: now_ms, ends_ms: now_ms.saturating_add(grace_ms) }
    }

    fn first(self, other: Self) -> Self {
        Self { asks_ms: self.asks_ms.min(other.asks_ms), ends_ms: self.ends_ms.min(other.ends_ms) }
    }
}

fn bytes_of(end: &CallEnd) -> usize {
    let outcome = match &end.outcome {
        CallOutcome::Done(result) => result.len(),
        CallOutcome::Failed { message, .. } => message.len(),
        CallOutcome::GivenUp => 0,
    };
    outcome + end.state.as_ref().map_or(0, Payload::len) + end.failure.as_ref().map_or(0, |failure| failure.bytes())
}

fn usize_of(number: u32) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use quorla_api::Payload;
    use quorla_api::limits::RESULT_BYTES_MAX;

    use super::*;

    const WORKER: RequestId = RequestId::from_u128(1);
    const LATER: RequestId = RequestId::from_u128(2);
    const LEASE_MS: u64 = 1_000;

    fn run(fence: u64) -> WorkOrder {
        let call = Call {
            job: JobId::from_u128(fence.into()),
            fence,
            attempt: 1,
            function: "resize".to_owned(),
            input: Payload::default(),
            deadline_ms: None,
            array_index: None,
            key: None,
            state: None,
            awaited: Vec::new(),
            files: Vec::new(),
            large_input: None,
            has_steps: false,
            origin: None,
            traceparent: None,
            files_from: Vec::new(),
            version: None,
            value_limits: None,
            context: BTreeMap::new(),
            is_trial: false,
        };
        WorkOrder::Run(Box::new(call))
    }

    fn stop(fence: u64, grace_ms: u64) -> WorkOrder {
        WorkOrder::Stop { fence, grace_ms }
    }

    fn page(orders: Vec<WorkOrder>) -> WorkPage {
        WorkPage { orders, next: 0, lease_ms: LEASE_MS, closing: false }
    }

    /// A worker with two slots that gets these orders at time 0.
    fn calls(orders: Vec<WorkOrder>) -> Calls {
        let mut calls = Calls::new(2);
        calls.take(WORKER, 0, page(orders), 0);
        calls
    }

    /// The actions at that time, abbreviated.
    fn look(calls: &mut Calls, now_ms: u64) -> Vec<String> {
        let told = |step| match step {
            CallAction::Start(_, call) => format!("start {}", call.fence),
            CallAction::Ask(fence) => format!("ask {fence}"),
            CallAction::Abort(fence) => format!("abort {fence}"),
        };
        calls.look(now_ms).into_iter().map(told).collect()
    }

    fn done() -> CallOutcome {
        CallOutcome::Done("1".into())
    }

    fn failed() -> CallOutcome {
        CallOutcome::Failed { code: 1, message: "no".to_owned() }
    }

    /// Takes the reports, abbreviated.
    fn reported(calls: &mut Calls) -> Vec<(u64, CallOutcome)> {
        let reports = std::iter::from_fn(|| calls.report());
        reports.flat_map(|report| report.ends).map(|end| (end.fence, end.outcome)).collect()
    }

    #[test]
    fn a_worker_keeps_what_it_has_from_a_node_until_the_end_has_come() {
        let mut calls = calls(vec![run(1), run(2), run(3), run(4)]);
        calls.take(LATER, 0, page(vec![run(5)]), 0);
        look(&mut calls, 1);
        let kept = |calls: &Calls, worker| {
            let mut kept = calls.kept(worker).keeps.unwrap();
            kept.sort_unstable();
            kept
        };
        calls.end(1, done(), None, 2);
        let report = calls.report().unwrap();
        calls.end(2, done(), None, 2);
        assert_eq!((kept(&calls, WORKER), kept(&calls, LATER)), (vec![1, 2, 3, 4], vec![5]));
        calls.forget(&report);
        assert_eq!(kept(&calls, WORKER), [2, 3, 4]);
    }

    #[test]
    fn a_call_that_came_ahead_starts_when_a_slot_is_free() {
        let mut calls = calls(vec![run(1), run(2), run(3), run(4)]);
        assert_eq!(look(&mut calls, 1), ["start 1", "start 2"]);
        assert!(look(&mut calls, 2).is_empty());
        calls.end(2, done(), None, 5);
        assert_eq!(look(&mut calls, 5), ["start 3"]);
        assert_eq!(reported(&mut calls), [(2, done())]);
        assert!(reported(&mut calls).is_empty(), "once");
    }

    #[test]
    fn a_function_that_returns_because_its_worker_ends_runs_again() {
        let mut calls = calls(vec![run(1), run(2)]);
        look(&mut calls, 0);
        calls.close(1, 0);
        assert_eq!(look(&mut calls, 1), ["ask 1", "ask 2"]);
        for (fence, has_seen_stop) in [(1, true), (2, false)] {
            calls.end_with(CallEnd::new(JobId::from_u128(0), fence, done()), has_seen_stop, 2);
        }
        assert_eq!(reported(&mut calls), [(1, CallOutcome::GivenUp), (2, done())]);
    }

    #[test]
    fn an_order_that_is_repeated_changes_nothing() {
        let mut calls = calls(vec![run(1)]);
        assert_eq!(look(&mut calls, 1), ["start 1"]);
        calls.take(WORKER, 1, page(vec![run(1)]), 1);
        assert!(look(&mut calls, 1).is_empty());
    }

    #[test]
    fn a_call_is_over_when_its_lease_is_and_has_no_verdict() {
        let mut calls = calls(vec![run(1), run(2), run(3)]);
        look(&mut calls, 0);
        assert_eq!(calls.next_ms(), Some(900));
        assert_eq!(look(&mut calls, 900), ["ask 1", "ask 2"]);
        calls.end(1, failed(), None, 950);
        assert_eq!(look(&mut calls, 1_000), ["abort 2"]);
        calls.end(2, done(), None, 1_000);
        let given_up = [3, 1, 2].map(|fence| (fence, CallOutcome::GivenUp));
        assert_eq!(reported(&mut calls), given_up, "3 never started, 1 was disturbed, 2 came too late");
        assert!(calls.is_empty() && calls.next_ms().is_none());
    }

    #[test]
    fn what_ended_within_the_lease_counts_however_late_that_is_seen() {
        let mut calls = calls(vec![run(1)]);
        look(&mut calls, 0);
        assert_eq!(look(&mut calls, 5_000), ["ask 1", "abort 1"], "the machine was suspended");
        calls.end(1, done(), None, 999);
        assert_eq!(reported(&mut calls), [(1, done())]);
    }

    #[test]
    fn an_answer_prolongs_the_lease_of_its_worker_alone() {
        let mut calls = calls(vec![run(1)]);
        calls.take(LATER, 0, page(vec![run(2)]), 0);
        look(&mut calls, 0);
        calls.take(LATER, 500, page(Vec::new()), 700);
        assert_eq!(look(&mut calls, 1_000), ["ask 1", "abort 1"]);
        assert_eq!(look(&mut calls, 1_400), ["ask 2"], "counted from the question");
        calls.end(1, CallOutcome::GivenUp, None, 1_400);
        assert!(!calls.holds(WORKER) && calls.holds(LATER));
    }

    #[test]
    fn who_is_told_to_stop_has_its_grace() {
        let mut calls = calls(vec![run(1), run(2), run(3), stop(3, 50)]);
        assert_eq!(look(&mut calls, 0), ["start 1", "start 2"]);
        assert_eq!(reported(&mut calls), [(3, CallOutcome::GivenUp)], "it had not started");
        calls.take(WORKER, 0, page(vec![stop(1, 50), stop(2, 50), stop(9, 50)]), 10);
        assert_eq!(look(&mut calls, 10), ["ask 1", "ask 2"]);
        calls.end(1, failed(), None, 20);
        assert_eq!(look(&mut calls, 60), ["abort 2"]);
        calls.end(2, CallOutcome::GivenUp, None, 61);
        assert_eq!(reported(&mut calls), [(1, failed()), (2, CallOutcome::GivenUp)], "the cluster judges");
    }

    #[test]
    fn a_worker_that_ends_starts_nothing_and_lets_calls_end_in_time() {
        let mut calls = calls(vec![run(1), run(2), run(3)]);
        look(&mut calls, 0);
        calls.close(0, 100);
        calls.take(WORKER, 0, page(vec![run(4)]), 0);
        assert!(look(&mut calls, 50).is_empty());
        calls.end(1, done(), None, 60);
        assert_eq!(look(&mut calls, 100), ["ask 2"]);
        calls.end(2, failed(), None, 110);
        let given_up = [3, 4].map(|fence| (fence, CallOutcome::GivenUp));
        assert_eq!(reported(&mut calls)[..2], given_up);
        assert!(calls.is_empty());
    }

    #[test]
    fn a_report_is_of_one_worker_and_fits_a_request() {
        let large = || CallOutcome::Done(vec![b'1'; RESULT_BYTES_MAX].into());
        let mut calls = Calls::new(usize::MAX);
        calls.take(WORKER, 0, page((0..40).map(run).collect()), 0);
        calls.take(LATER, 0, page((40..300).map(run).collect()), 0);
        look(&mut calls, 0);
        (0..300).for_each(|fence| calls.end(fence, if fence < 40 { large() } else { done() }, None, 1));
        let reports: Vec<_> = std::iter::from_fn(|| calls.report()).map(|r| (r.worker, r.ends.len())).collect();
        assert_eq!(reports, [(WORKER, 16), (WORKER, 16), (WORKER, 8), (LATER, 160), (LATER, 100)]);
    }
}
