//! Requests of workers, the programs that run functions. Each stays with one node, which represents it in the ledger.
//!
//! Validates and converts their requests, and lists workers. A worker's lease and calls belong to its
//! [`WorkerSession`].

mod failover;
pub(super) mod hosts;
pub(super) mod http;
pub(super) mod progress;
mod schedules;
pub(super) mod stream;

use std::{sync::Arc, time::Duration};

use quorla_actors::{
    messages::Start,
    workers::{
        CallEnded, OpenError, Opening, Page, SessionOrder, WORKERS_OPEN_MAX, WORKERS_OPEN_OF_ONE_MAX, WorkerSession,
        Workers,
    },
};
use quorla_api::{
    Call, CallEnd, CallOutcome, CallOutput, CallProgress, ErrorBody, ErrorCode, OpenWorker, Payload, ReadLevel, Reply,
    ReportOutput, ReportWork, Request, RequestId, TakeWork, WorkOrder, WorkPage, WorkerView,
    limits::{
        CALLS_KEPT_MAX, PRINTED_BYTES_MAX, REASON_BYTES_MAX, RESULT_BYTES_MAX, SLOTS_MAX, VALUE_BYTES_MAX, WORK_MS_MAX,
    },
};
use quorla_client::worker::Failure;
use quorla_ledger::{
    Ledger, Refusal,
    ids::{Fence, NodeKey, Principal},
    outcome::{AttemptEnd, Exit, Progress, Tail, Tails, Usage},
    record::NodeRecord,
    trial::RUNS_TRIALS,
    units::{Bytes, Millis},
    version::LAST_PROGRESS,
};
use quorla_node_data::output::Output;
use quorla_node_http::front::Caller;
use quorla_node_network::trust::Trust;
use tokio::time::{Instant, timeout};

use crate::{
    About,
    convert::function,
    handle::{LedgerHandle, NO_LEADER, NO_LEADER_HINT},
    parts::{
        Parts,
        hosts::{ANSWER_MAX, WorkerHosts},
    },
    refuse::bounded,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    secret,
    service::instance_of,
    view::failure,
};

use progress::PendingProgress;
use stream::Streams;

/// How long a poll without a session waits for the worker's former session to be released.
const LEAVE_MAX: Duration = Duration::from_secs(1);
/// The delay before a retry that depends on other workers or calls finishing.
const RETRY_AFTER_MS: u64 = 500;

/// Answers the requests of workers.
#[derive(Clone)]
pub(crate) struct WorkerAnswers {
    ledger: LedgerHandle,
    output: Output,
    workers: Workers,
    hosts: Arc<WorkerHosts>,
    progress: Arc<PendingProgress>,
    streams: Arc<Streams>,
    about: Arc<About>,
    trust: Trust,
}

impl WorkerAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            output: parts.output.clone(),
            workers: parts.workers.clone(),
            hosts: Arc::clone(&parts.hosts),
            progress: Arc::default(),
            streams: Arc::default(),
            about: Arc::clone(&parts.about),
            trust: parts.trust.clone(),
        }
    }

    /// Writes the progress that calls have reported to the ledger.
    pub(crate) async fn publish_progress(&self) {
        self.progress.tell(self.ledger.consensus()).await;
    }

    pub(super) async fn open_worker(&self, caller: &Caller, scope: Scope, asked: OpenWorker) -> IndexedResult {
        let attempt = "open a worker";
        let OpenWorker { worker, name, functions, slots, labels, reads_files, sources, schedules, runs_trials } = asked;
        if !(1..=SLOTS_MAX).contains(&slots) {
            let message = format!("{attempt}: it takes {slots} calls at once, and 1 to {SLOTS_MAX} are accepted");
            return Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Start several workers for more."));
        }
        let offered = schedules::offered(attempt, &functions, schedules)?;
        let mut labels = function::registered(attempt, functions, labels)?;
        if reads_files {
            function::note_reads_files(&mut labels);
        }
        if runs_trials {
            labels.insert(RUNS_TRIALS.to_owned(), String::new());
        }
        let instance = instance_of(&self.ledger, caller);
        self.declare_schedules(attempt, instance, offered).await?;
        // All instances run the same program, and in a sandbox even their process ids are the same.
        let name = instance.map_or_else(|| name.clone(), |instance| format!("{name}:{}", instance.job.short()));
        let Scope { principal: Principal(owner), team, .. } = scope;
        let opening = Opening { id: worker.as_u128(), owner, team, name, slots, labels, instance, sources };
        let session = self.workers.open(opening).await.map_err(|error| not_opened(&self.ledger, attempt, &error))?;
        // Orders that are waiting already are sent with the first poll.
        let Page { lease_left, closing, .. } = session.take(0, Instant::now()).await.ok_or_else(|| gone(attempt))?;
        let page = WorkPage { orders: Vec::new(), next: 0, lease_ms: lease_left.0, closing };
        Ok((self.ledger.applied_index(), Reply::Work(page)))
    }

    pub(super) async fn take_work(&self, principal: Principal, asked: TakeWork) -> IndexedResult {
        let attempt = "take work";
        let TakeWork { worker, after, timeout_ms } = asked;
        let until = Instant::now() + Duration::from_millis(timeout_ms.min(WORK_MS_MAX));
        let Some(session) = self.worker_session(principal, worker) else {
            let key = NodeKey::of_worker(worker.as_u128(), &principal);
            if !matches!(
                timeout(LEAVE_MAX, self.release_former_session(attempt, &key, Vec::new(), None)).await,
                Ok(Ok(()))
            ) {
                tracing::debug!("a worker's former session was not released, and ends with its lease");
            }
            return Err(gone(attempt));
        };
        let page = tokio::select! {
            page = session.take(after, until) => page.ok_or_else(|| gone(attempt))?,
            () = self.ledger.closed() => return Err(self.ledger.shutting_down(attempt)),
        };
        Ok((self.ledger.applied_index(), Reply::Work(shown(page))))
    }

    /// The worker's session keeps the output until the ends of these calls are reported to it.
    pub(super) fn report_output(&self, principal: Principal, asked: ReportOutput) -> IndexedResult {
        let attempt = "report output";
        let ReportOutput { worker, output } = asked;
        let most = usize::try_from(SLOTS_MAX).expect("a worker's calls fit memory");
        bounded(attempt, &[("number of calls", output.len(), most)])
            .map_err(|error| error.hint("Report them in several requests."))?;
        let session = self.worker_session(principal, worker).ok_or_else(|| gone(attempt))?;
        for CallOutput { job, fence, text, bytes_omitted } in output {
            let printed = printed(&text, bytes_omitted);
            let has_room = self.ledger.inspect(|ledger| ledger.has_room_for_printed(job));
            session.note_printed(job, Fence(fence), if has_room { printed } else { printed.without_bytes() });
        }
        Ok((self.ledger.applied_index(), Reply::OutputReported))
    }

    /// R9: answered once the ledger has recorded the ends, or no longer needs them.
    pub(super) async fn report_work(&self, caller: &Caller, asked: ReportWork) -> IndexedResult {
        let principal = caller.principal;
        let attempt = "report work";
        let ReportWork { worker, ends, progress, keeps } = asked;
        let most = usize::try_from(SLOTS_MAX).expect("a worker's calls fit memory");
        bounded(attempt, &[("number of ends", ends.len(), most), ("number of calls", progress.len(), most)])
            .map_err(|error| error.hint("Report them in several requests."))?;
        bounded(attempt, &[("number of calls kept", keeps.as_ref().map_or(0, Vec::len), CALLS_KEPT_MAX)])
            .map_err(|error| error.hint("Name each call once, and all in one request."))?;
        let key = NodeKey::of_worker(worker.as_u128(), &principal);
        let session = self.worker_session(principal, worker);
        self.note_progress(&key, session.as_deref(), progress);
        // R59: the end of a call must neither be refused during an upgrade, nor finish it.
        let keeps_progress = || self.ledger.inspect(Ledger::command_version) >= LAST_PROGRESS;
        let ends = ends.into_iter().map(|mut end| {
            end.progress = end.progress.take().filter(|_| keeps_progress());
            if let Some(mask) = caller.peer.mask() {
                secret::hide::in_end(mask, &mut end);
            }
            let mut ended = ended(end, VALUE_BYTES_MAX);
            let written = stream::StreamKey { worker: key, fence: ended.fence };
            ended.end.has_output = self.streams.reported(written, ended.end.exit == Exit::GivenUp);
            ended
        });
        let ends: Vec<CallEnded> = ends.collect();
        let recording = async {
            match session {
                _ if ends.is_empty() && keeps.is_none() => Ok(true),
                // With `keeps`, the worker has abandoned its session, even if that is on this node and healthy.
                Some(session) if keeps.is_none() => Ok(session.report(ends).await),
                _ => self.release_former_session(attempt, &key, ends, keeps).await.map(|()| true),
            }
        };
        match timeout(ANSWER_MAX, recording).await {
            Ok(Ok(true)) => Ok((self.ledger.applied_index(), Reply::WorkReported)),
            Ok(Err(error)) => Err(error),
            // If the session has ended meanwhile, the repeated report goes to `release_former_session`.
            Ok(Ok(false)) | Err(_) => {
                let message = format!("{attempt}: the ledger has not answered yet");
                Err(ErrorBody::new(ErrorCode::OutcomeUnknown, message)
                    .hint("Send the same report again: repeating it is safe."))
            }
        }
    }

    /// Closing a worker without a session succeeds.
    pub(super) async fn close_worker(&self, principal: Principal, worker: RequestId) -> IndexedResult {
        let attempt = "close a worker";
        if let Some(session) = self.worker_session(principal, worker)
            && timeout(ANSWER_MAX, session.close()).await.is_err()
        {
            return Err(ErrorBody::new(ErrorCode::Overloaded, format!("{attempt}: it still has running calls"))
                .retry_after_ms(RETRY_AFTER_MS)
                .hint("It gets no new calls. Repeat the request until they have ended."));
        }
        Ok((self.ledger.applied_index(), Reply::WorkerClosed))
    }

    pub(super) async fn list_workers(&self, scope: Scope, level: ReadLevel) -> IndexedResult {
        let reading = self.ledger.read(scope, "list the workers", level).await?;
        let records = reading.workers()?;
        let known: Vec<(u32, Option<String>)> =
            self.ledger.inspect(|ledger| records.iter().map(|record| standing(ledger, record)).collect());
        let shown = records.into_iter().zip(known).map(|(record, (running, node))| {
            let (functions, labels) = function::offered(record.labels_in_force());
            WorkerView {
                team: reading.team_name(record.team),
                name: record.name,
                node: node.unwrap_or_default(),
                functions,
                slots: record.capacity.slots,
                running,
                since_ms: record.registered_at.0,
                closing: record.retiring || record.drain.is_some(),
                labels,
            }
        });
        let mut workers: Vec<WorkerView> = shown.collect();
        workers.sort_by(|one, other| one.name.cmp(&other.name));
        Ok((reading.applied_index(), Reply::Workers(workers)))
    }

    fn worker_session(&self, principal: Principal, worker: RequestId) -> Option<Arc<WorkerSession>> {
        self.workers.find(worker.as_u128(), &principal.0)
    }

    /// Ignores calls that this worker does not have. Its session may know a call before this replica does.
    fn note_progress(&self, worker: &NodeKey, session: Option<&WorkerSession>, said: Vec<CallProgress>) {
        let has = |call: &CallProgress| {
            let fence = Fence(call.fence);
            let held = |ledger: &Ledger| ledger.node_by_key(worker)?.held().get(&fence).copied();
            session.is_some_and(|session| session.has(call.job, fence)) || self.ledger.inspect(held) == Some(call.job)
        };
        for CallProgress { job, fence, progress } in said.into_iter().filter(has) {
            self.progress.note(job, Fence(fence), recorded(progress));
        }
    }

    pub(crate) fn renew_lease(&self, principal: Principal, worker: RequestId) -> IndexedResult {
        let page = self.worker_session(principal, worker).and_then(|session| session.renew());
        Ok((self.ledger.applied_index(), Reply::Work(shown(page.ok_or_else(|| gone("renew a worker's lease"))?))))
    }

    /// With an expired token, a registered worker can only finish its calls: its session gets no new ones.
    pub(crate) fn limit_expired(&self, caller: &Caller, request: &Request) -> ApiResult<()> {
        if !self.trust.has_expired(&caller.peer) || matches!(request, Request::Hello(_)) {
            return Ok(());
        }
        let Some(worker) = request.worker() else {
            let error = ErrorBody::new(ErrorCode::Denied, format!("{}: the token has expired", request.describe()));
            return Err(error.hint("Ask an administrator for a new one."));
        };
        if let Some(session) = self.worker_session(caller.principal, worker) {
            session.leave();
        }
        Ok(())
    }
}

pub(super) fn not_opened(ledger: &LedgerHandle, attempt: &str, error: &OpenError) -> ErrorBody {
    match error {
        OpenError::Refused(Refusal::NodeNameIsTaken) => {
            let message = format!("{attempt}: another worker or node has this name");
            ErrorBody::new(ErrorCode::InvalidRequest, message)
                .hint("Choose another name. The name of a disconnected worker becomes free within seconds.")
        }
        OpenError::Refused(Refusal::EpochIsStale) => {
            let message = format!("{attempt}: this worker id is in use, or was used before");
            ErrorBody::new(ErrorCode::WorkerIsGone, message).hint("Open it under another id.")
        }
        OpenError::Refused(refusal) => refusal.to_error(attempt),
        OpenError::NoAnswer => ErrorBody::new(ErrorCode::NoQuorum, format!("{attempt}: {NO_LEADER}"))
            .hint(NO_LEADER_HINT)
            .leader(ledger.leader_address()),
        OpenError::Closing => ledger.shutting_down(attempt),
        OpenError::Exhausted => {
            let message =
                format!("{attempt}: {WORKERS_OPEN_MAX} workers, or {WORKERS_OPEN_OF_ONE_MAX} of yours, are open here");
            ErrorBody::new(ErrorCode::Overloaded, message)
                .retry_after_ms(RETRY_AFTER_MS)
                .hint("Ask another node, or give fewer workers more slots.")
        }
    }
}

/// How many calls a worker has, and the name of the node that it is connected to.
fn standing(ledger: &Ledger, record: &NodeRecord) -> (u32, Option<String>) {
    let running = ledger.node(record.id).map_or(0, |worker| worker.held().len());
    let host = record.host.and_then(|host| ledger.node_by_key(&host));
    (u32::try_from(running).unwrap_or(u32::MAX), host.map(|host| host.record().name.clone()))
}

fn gone(attempt: &str) -> ErrorBody {
    ErrorBody::new(ErrorCode::WorkerIsGone, format!("{attempt}: this node has no session for this worker"))
        .hint("Open it again with a new id.")
}

fn shown(page: Page) -> WorkPage {
    let Page { orders, next, lease_left, closing } = page;
    let orders = orders.into_iter().map(|order| match order {
        SessionOrder::Run(start) => WorkOrder::Run(Box::new(called(*start))),
        SessionOrder::Stop { fence, grace } => WorkOrder::Stop { fence: fence.0, grace_ms: grace.0 },
    });
    WorkPage { orders: orders.collect(), next, lease_ms: lease_left.0, closing }
}

fn called(start: Start) -> Call {
    let Start { order, number, deadline, work } = start;
    Call {
        job: order.job,
        fence: order.fence.0,
        attempt: number,
        function: work.program.command.into_iter().next().unwrap_or_default(),
        input: work.program.stdin,
        deadline_ms: deadline.map(|at| at.0),
        array_index: work.array_index,
        key: work.key,
        state: work.state.map(Into::into),
        awaited: work.awaited,
        has_steps: work.has_steps,
        traceparent: work.traceparent,
        origin: work.origin,
        version: work.version,
        files: work.program.options.files,
        large_input: work.program.options.large_input,
        files_from: work.program.options.files_from,
        value_limits: work.value_limits,
        context: work.context,
        is_trial: work.is_trial,
    }
}

/// Converts a call's end to an attempt's: a result becomes standard output, and an error message standard error.
///
/// Oversized values are cut or fail the call. Refusing them would block all later reports of the worker. `bytes_max` is the limit
/// for result and state together.
pub(super) fn ended(end: CallEnd, bytes_max: usize) -> CallEnded {
    let CallEnd { job, fence, outcome, wall_ms, state, saved, mut failure, continues, progress } = end;
    let state = state.map(Payload::into_bytes);
    let state_bytes = state.as_ref().map_or(0, Vec::len);
    let failed = |code: u8, mut message: String| {
        message.truncate(message.floor_char_boundary(RESULT_BYTES_MAX));
        (Exit::Code(code.max(Failure::OTHER)), Tails { stderr: tail(message.into_bytes()), ..Tails::default() })
    };
    let (exit, mut tails) = match outcome {
        CallOutcome::Done(result) if result.len() + state_bytes > bytes_max => {
            let what = match state_bytes {
                0 => format!("the result is {} bytes", result.len()),
                bytes => format!("the result is {} bytes and the state {bytes}", result.len()),
            };
            let message = format!("{what}, and at most {bytes_max} are kept");
            failure = Some(failure::unfit_result(&message));
            failed(Failure::UNFIT, message)
        }
        CallOutcome::Done(result) => (Exit::Code(0), Tails { stdout: tail(result.into_bytes()), ..Tails::default() }),
        CallOutcome::Failed { code, message } => failed(code, message),
        CallOutcome::GivenUp => (Exit::GivenUp, Tails::default()),
    };
    let usage = Usage { wall: Millis(wall_ms), ..Usage::default() };
    tails.failure = failure.filter(|_| matches!(exit, Exit::Code(1..))).map(|failure| Box::new(failure.bounded()));
    let advice = failure::advice(tails.failure.as_deref());
    let continues = continues && exit == Exit::Code(0);
    let progress = progress.map(|progress| Box::new(recorded(*progress)));
    CallEnded {
        job,
        fence: Fence(fence),
        end: AttemptEnd { state, saved, advice, continues, progress, ..AttemptEnd::new(exit, usage) },
        tails,
    }
}

/// The message is cut here, because a long one would make the command too large.
fn recorded(quorla_api::Progress { permille, mut message }: quorla_api::Progress) -> Progress {
    message.truncate(message.floor_char_boundary(REASON_BYTES_MAX));
    Progress { permille, message }
}

/// The end of what a call printed. Like the ends of calls, it is truncated and never refused.
fn printed(text: &str, bytes_omitted: u64) -> Tail {
    let (cut, kept) = text.split_at(text.ceil_char_boundary(text.len().saturating_sub(PRINTED_BYTES_MAX)));
    let cut = u64::try_from(cut.len()).expect("a length fits 64 bits");
    Tail { bytes: kept.into(), dropped: Bytes(bytes_omitted.saturating_add(cut)) }
}

fn tail(bytes: Vec<u8>) -> Tail {
    Tail { bytes, ..Tail::default() }
}

#[cfg(test)]
mod tests {
    use quorla_api::JobId;

    use super::*;

    #[test]
    fn the_end_of_a_call_is_that_of_an_attempt_whatever_a_worker_says() {
        let many = "x".repeat(RESULT_BYTES_MAX + 1);
        for (outcome, exit, stdout, stderr) in [
            (CallOutcome::Done("7".into()), Exit::Code(0), 1, 0),
            (CallOutcome::Failed { code: 3, message: "no".into() }, Exit::Code(3), 0, 2),
            (CallOutcome::Failed { code: 0, message: many.clone() }, Exit::Code(1), 0, RESULT_BYTES_MAX),
            (CallOutcome::GivenUp, Exit::GivenUp, 0, 0),
        ] {
            let ended =
                ended(CallEnd { wall_ms: 5, ..CallEnd::new(JobId::from_u128(1), 2, outcome) }, RESULT_BYTES_MAX);
            assert_eq!((ended.job, ended.fence, ended.end.usage.wall), (JobId::from_u128(1), Fence(2), Millis(5)));
            assert_eq!((ended.end.exit, ended.tails.stdout.bytes.len()), (exit, stdout));
            assert_eq!(ended.tails.stderr.bytes.len(), stderr);
        }
        let large = CallEnd {
            job: JobId::from_u128(1),
            fence: 2,
            outcome: CallOutcome::Done(many[1..].into()),
            wall_ms: 5,
            state: Some("s".into()),
            saved: None,
            failure: None,
            continues: false,
            progress: None,
        };
        assert_eq!(ended(large.clone(), RESULT_BYTES_MAX).end.exit, Exit::Code(Failure::UNFIT));
        assert_eq!(ended(large, RESULT_BYTES_MAX + 1).end.exit, Exit::Code(0));
    }
}
