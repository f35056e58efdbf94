//! Commands inside running jobs (R127): checks who may open one, records that, and passes exchanges on to the job's node.
//!
//! Stateless, as for sessions: any node can continue where another one stopped.

mod permission;

use std::{sync::Arc, time::Duration};

use quorla_actors::{
    exec::{ExecAnswer, ExecOwner, ExecQuestion},
    terminal::{TerminalAnswer, TerminalQuestion},
};
use quorla_api::{
    ErrorBody, ErrorCode, ExecCommand, ExecInput, ExecOpened, ExecOutput, ExecReply, ExecRequest, ReadLevel, Reply,
    Request, RequestId,
    limits::{EXEC_BYTES_MAX, EXEC_WAIT_MS, EXECS_PER_ATTEMPT_MAX, EXECS_PER_NODE_MAX},
};
use quorla_ledger::{
    audit::AuditCommand,
    ids::{Fence, NodeId},
    record::{Course, JobRecord, JobState},
};
use quorla_node_base::clock::millis;
use quorla_node_http::{
    ask,
    context::RequestContext,
    front::Caller,
    input::Json,
    output::Found,
    problem::Problem,
    route::{Answer, POST, Route},
};
use quorla_node_network::terminal::AllTerminals;
use tokio::time::{Instant, timeout_at};

use crate::{
    handle::LedgerHandle,
    job_at::JobAt,
    parts::{Parts, waiters::JobWaiters},
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    secret::guard::{self, Sender},
    terminal::Host,
    view::JobViews,
};

/// Answers requests about commands inside running jobs.
pub(crate) struct ExecAnswers {
    ledger: LedgerHandle,
    nodes: Arc<AllTerminals>,
    ended: Arc<JobWaiters>,
    views: Arc<JobViews>,
}

/// One request.
#[derive(Clone, Copy)]
struct Asked<'a> {
    attempted: &'a str,
    scope: Scope,
    owner: ExecOwner,
}

impl ExecAnswers {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            nodes: Arc::clone(&parts.terminals),
            ended: Arc::clone(&parts.ended),
            views: Arc::clone(views),
        }
    }

    pub(super) async fn answer_exec(&self, caller: &Caller, scope: Scope, request: ExecRequest) -> IndexedResult {
        let owner = ExecOwner { principal: caller.principal, job: request.job() };
        let asked = Asked { attempted: request.operation().attempt, scope, owner };
        let reply = match request {
            ExecRequest::Open(_, command) => ExecReply::Open(Box::new(self.open(asked, caller, *command).await?)),
            ExecRequest::Exchange(_, input) => ExecReply::Exchange(Box::new(self.exchange(asked, *input).await?)),
        };
        Ok((self.ledger.applied_index(), Reply::Exec(reply)))
    }

    async fn open(&self, asked: Asked<'_>, caller: &Caller, command: ExecCommand) -> ApiResult<ExecOpened> {
        let Asked { attempted, scope, owner: ExecOwner { job, .. } } = asked;
        command.check()?;
        let deadline = Instant::now() + Duration::from_millis(EXEC_WAIT_MS);
        let mut changed = self.ended.listen_to_changes(job);
        let mut level = ReadLevel::Linearizable;
        // A try that was cancelled may have reached the node. With the same id, the next one takes its place.
        let exec = RequestId::from_parts(self.ledger.time().0, rand::random());
        loop {
            let reading = self.ledger.read(scope, attempted, std::mem::replace(&mut level, ReadLevel::Stale)).await?;
            let record = reading.job(job)?.ok_or_else(|| refuse::no_record(attempted, job))?;
            permission::check(&self.ledger, &reading, caller, scope, &record)
                .map_err(|error| ErrorBody { message: format!("{attempted}: {}", error.message), ..error })?;
            guard::check_exec(&self.ledger, &reading, attempted, Sender::of(caller), &record)?;
            Self::check_runs_process(attempted, &record)?;
            if let Some(placed) = record.state.placed().map(|placed| (placed.node, placed.fence)) {
                drop(reading);
                let shown = tokio::select! {
                    shown = self.prepare(asked, exec, placed, command.clone(), deadline) => shown?,
                    () = changed.changed(), if Instant::now() < deadline => continue,
                };
                let Some(shown) = shown else {
                    let waiting = Some("its node is fetching or saving its files".to_owned());
                    return Ok(ExecOpened { job, exec: None, waiting });
                };
                // R127: the client can't start the command before it has the id.
                let terminal = if command.tty.is_some() { " with a terminal" } else { "" };
                let detail = format!("{}, attempt {}{terminal}: {shown}", record.name, record.attempts_made);
                let row = AuditCommand::Exec { by: caller.principal, team: record.team(), job, detail };
                self.ledger.change(attempted, &row.into()).await?;
                return Ok(ExecOpened { job, exec: Some(exec), waiting: None });
            }
            let view = self.views.show_record(&reading, &record)?;
            drop(reading);
            if timeout_at(deadline, changed.changed()).await.is_err() {
                let waiting = view.reason.unwrap_or_else(|| format!("it is {}", view.state));
                return Ok(ExecOpened { job, exec: None, waiting: Some(waiting) });
            }
        }
    }

    /// Refuses a job that will never have a process which a node can enter.
    fn check_runs_process(attempted: &str, record: &JobRecord) -> ApiResult<()> {
        let job = record.id;
        // The name of a service finds the job of its last update.
        if record.updated_service().is_some() {
            let message = format!("{attempted}: job {job} is the update of a service");
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message)
                .hint("Name one of its instances, such as web/1. `quorla service info` lists them."));
        }
        if record.state.is_ended() {
            return Err(ErrorBody::new(ErrorCode::JobHasEnded, format!("{attempted}: job {job} has ended"))
                .hint("Commands can enter a job only while it runs."));
        }
        let has_no_process = record.demand.calls_function()
            || record.question().is_some()
            || matches!(record.state, JobState::RunningSteps { .. });
        if has_no_process {
            let message = format!("{attempted}: job {job} has no process of its own");
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message)
                .hint("Name one of its steps. A function runs in its worker, which may be a job or an instance."));
        }
        Ok(())
    }

    /// Returns the command's text for the audit log. `None` if the attempt has no process.
    async fn prepare(
        &self,
        Asked { attempted, owner, .. }: Asked<'_>,
        exec: RequestId,
        (node, fence): (NodeId, Fence),
        command: ExecCommand,
        deadline: Instant,
    ) -> ApiResult<Option<String>> {
        let within_ms = millis(deadline.saturating_duration_since(Instant::now()));
        let full = |code, what: &str, most: usize| {
            ErrorBody::new(code, format!("{attempted}: {most} commands are open {what}, which is the limit"))
                .hint("Wait until one has ended.")
        };
        match self.ask(attempted, node, ExecQuestion::Open { exec, owner, fence, command, within_ms }).await? {
            ExecAnswer::Opened(shown) => Ok(Some(shown)),
            ExecAnswer::AttemptIsNotRunning => Ok(None),
            ExecAnswer::AttemptIsFull => Err(full(ErrorCode::LimitExceeded, "in it", EXECS_PER_ATTEMPT_MAX)),
            ExecAnswer::NodeIsFull => Err(full(ErrorCode::Overloaded, "on its node", EXECS_PER_NODE_MAX)),
            _ => Err(refuse::unexpected(attempted)),
        }
    }

    async fn exchange(&self, Asked { attempted, scope, owner }: Asked<'_>, input: ExecInput) -> ApiResult<ExecOutput> {
        refuse::bounded(attempted, &[("number of bytes of input", input.stdin.len(), EXEC_BYTES_MAX)])?;
        let mut is_known = false;
        // This replica may not have the attempt yet.
        for level in [ReadLevel::Stale, ReadLevel::Linearizable] {
            let record = self.ledger.read(scope, attempted, level).await?.job(owner.job)?;
            is_known = record.is_some();
            let latest = record.and_then(|mut record| record.attempts.pop());
            let Some(latest) = latest.filter(|latest| !matches!(latest.course, Course::Lost { .. })) else { continue };
            match self.ask(attempted, latest.placed.node, ExecQuestion::Exchange(owner, input.clone())).await? {
                ExecAnswer::Output(output) => return Ok(output),
                ExecAnswer::ExecIsUnknown => {}
                ExecAnswer::OffsetIsWrong => {
                    let message = format!("{attempted}: the offsets are not those of the last answer");
                    return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint("Send them back unchanged."));
                }
                _ => return Err(refuse::unexpected(attempted)),
            }
        }
        Err(if is_known { gone(attempted) } else { refuse::no_record(attempted, owner.job) })
    }

    async fn ask(&self, attempted: &str, node: NodeId, question: ExecQuestion) -> ApiResult<ExecAnswer> {
        let host = Host::of(&self.ledger, node).ok_or_else(|| gone(attempted))?;
        let answer = self.nodes.ask(host.key, TerminalQuestion::Exec(Box::new(question))).await;
        match answer.map_err(|why| host.error(attempted, why))? {
            TerminalAnswer::Exec(answer) => Ok(*answer),
            _ => Err(refuse::unexpected(attempted)),
        }
    }
}

fn gone(attempted: &str) -> ErrorBody {
    let message = format!("{attempted}: the command is gone: its attempt is over, or it had no client for a minute");
    ErrorBody::new(ErrorCode::AttemptIsOver, message)
        .hint("It may have done a part of its work. It is not run again; `quorla job history` shows the attempts.")
}

pub(crate) fn routes() -> Vec<Route> {
    let exchanges = "Start a command that was opened, send it input, and wait for its output";
    vec![
        Route::new(POST, "/v1/jobs/{id}/exec", "open_exec", "Open a command inside a running job", open_exec)
            .tried_with(r#"{"command": ["ls"]}"#),
        Route::new(POST, "/v1/jobs/{id}/exec/io", "exchange_exec", exchanges, exchange_exec)
            .tried_with(r#"{"exec": "0123456789abcdef-0hjkmnpqrs", "stdin_ends": true}"#),
    ]
}

async fn open_exec(
    asked: RequestContext,
    (JobAt(job), Json(command)): (JobAt, Json<ExecCommand>),
) -> Answer<Found<Box<ExecOpened>>> {
    match ask!(asked, Request::Exec(ExecRequest::Open(job, Box::new(command))), Reply::Exec) {
        ExecReply::Open(opened) => Ok(Found(opened)),
        ExecReply::Exchange(_) => Err(Problem::unexpected()),
    }
}

async fn exchange_exec(
    asked: RequestContext,
    (JobAt(job), Json(input)): (JobAt, Json<ExecInput>),
) -> Answer<Found<Box<ExecOutput>>> {
    match ask!(asked, Request::Exec(ExecRequest::Exchange(job, Box::new(input))), Reply::Exec) {
        ExecReply::Exchange(output) => Ok(Found(output)),
        ExecReply::Open(_) => Err(Problem::unexpected()),
    }
}
