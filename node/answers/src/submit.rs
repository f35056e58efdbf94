//! Submits, cancels, retries and pauses jobs. Other concepts that make jobs use its checks.

pub(super) mod graph;
pub(super) mod http;
pub(super) mod pause;

use std::sync::Arc;

use quorla_api::{
    Cancel, Cancelled, ErrorBody, ErrorCode, JobId, JobRequest, JobState, ReadLevel, Reply, Retry, Submit, Submitted,
    Wait,
    limits::{RUN_MS_MAX, SUBMIT_MANY_JOBS_MAX},
};
use quorla_ledger::{
    Ledger,
    command::{self, Command},
    reply,
    spec::JobSpec,
};

use crate::{
    convert,
    handle::LedgerHandle,
    parts::Parts,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    wait::JobWaits,
};

/// Submits, retries, cancels and pauses jobs.
#[derive(Clone)]
pub(crate) struct JobChanges {
    ledger: LedgerHandle,
    waits: Arc<JobWaits>,
}

impl JobChanges {
    pub(crate) fn new(parts: &Parts, waits: &Arc<JobWaits>) -> Self {
        Self { ledger: parts.ledger.clone(), waits: Arc::clone(waits) }
    }

    pub(crate) async fn submit(&self, scope: Scope, submit: Box<Submit>) -> IndexedResult {
        let mut command = command_of(scope, *submit, self.ledger.inspect(Ledger::command_version))?;
        let (applied_index, submitted) = self.ledger.applied_after(self.accept(&mut command)).await?;
        Ok((applied_index, Reply::Submitted(submitted)))
    }

    /// Accepts a job, and waits briefly for its end. If this node can't wait for it, the job is still accepted.
    pub(crate) async fn run(&self, scope: Scope, submit: Box<Submit>) -> IndexedResult {
        let mut command = command_of(scope, *submit, self.ledger.inspect(Ledger::command_version))?;
        let (applied_index, submitted) = self.ledger.applied_after(self.accept(&mut command)).await?;
        let job = submitted.job_id;
        let read = ReadLevel::AtLeast(applied_index);
        // The ledger may have given a call the defaults of its function, or a sandbox its network, or have answered with an earlier job.
        let is_as_stored = |spec: &JobSpec| !self.ledger.inspect(|ledger| ledger.has_defaults(&spec.demand));
        let spec = Some(command.into_spec())
            .filter(|spec| !spec.program.options.sandbox)
            .filter(|spec| !submitted.existing && (!spec.demand.calls_function() || is_as_stored(spec)));
        let waited = self.waits.wait_with(scope, Wait { job, timeout_ms: RUN_MS_MAX, read }, spec).await;
        Ok(waited.unwrap_or((applied_index, Reply::Submitted(submitted))))
    }

    pub(crate) async fn submit_many(&self, scope: Scope, submits: Vec<Submit>) -> IndexedResult {
        if submits.len() > SUBMIT_MANY_JOBS_MAX {
            let message = format!("submit jobs: {} at once, at most {SUBMIT_MANY_JOBS_MAX}", submits.len());
            return Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Send several smaller requests."));
        }
        let (applied_index, outcomes) = self.ledger.applied_after(self.accept_many(scope, submits)).await?;
        Ok((applied_index, Reply::SubmittedMany(outcomes)))
    }

    async fn accept_many(&self, scope: Scope, submits: Vec<Submit>) -> ApiResult<Vec<ApiResult<Submitted>>> {
        let attempt = "submit a job";
        let version = self.ledger.inspect(Ledger::command_version);
        let checked: Vec<_> = submits.into_iter().map(|submit| command_of(scope, submit, version)).collect();
        let commands: Vec<&Command> = checked.iter().flatten().map(|submit| &*submit.command).collect();
        let mut replies = self.ledger.propose_in_order(attempt, &commands).await?.into_iter();
        let mut outcomes = Vec::with_capacity(checked.len());
        for submit in checked {
            let outcome = async {
                let SubmitCommand { job, mut command } = submit?;
                let reply = replies.next().expect("each command has an outcome")?;
                submitted(attempt, job, self.ledger.finish_once(attempt, &mut command, reply).await?)
            };
            outcomes.push(outcome.await);
        }
        Ok(outcomes)
    }

    pub(crate) async fn retry(&self, scope: Scope, retry: Retry) -> IndexedResult {
        let asked = retry.job_id;
        let request = scope.request(asked, retry.idempotency_key);
        let command = Command::Retry { request, job: retry.of, seed: seed() };
        let (applied_index, reply) = self.ledger.write("retry a job", &command).await?;
        let submitted = submitted("retry a job", asked, reply)?;
        Ok((applied_index, Reply::Submitted(submitted)))
    }

    pub(crate) async fn cancel(&self, scope: Scope, cancel: Cancel) -> IndexedResult {
        let attempt = "cancel a job";
        let request = scope.request(cancel.request_id, cancel.idempotency_key);
        let command = |job| Command::Cancel { request: request.clone(), job, reason: cancel.reason.clone() };
        let (applied_index, job) = self.change_newest(scope, attempt, cancel.job, command).await?;
        let live = self.ledger.inspect(|ledger| ledger.is_live(job));
        let state = if live { JobState::Stopping } else { JobState::Cancelled };
        Ok((applied_index, Reply::Cancelled(Cancelled { job_id: job, state })))
    }

    /// Proposes a command about a job, or about its newest continuation. Returns the applied index, and that job.
    async fn change_newest(
        &self,
        scope: Scope,
        attempt: &str,
        named: JobId,
        command: impl Fn(JobId) -> Command,
    ) -> IndexedResult<JobId> {
        let change = async {
            let mut job = named;
            let mut outcome = self.ledger.change(attempt, &command(job)).await;
            // The ledger follows a loop only for a bounded number of jobs.
            if outcome.is_err() {
                job = self.newest_continuation(scope, attempt, job).await.unwrap_or(job);
                if job != named {
                    outcome = self.ledger.change(attempt, &command(job)).await;
                }
            }
            outcome.map(|_| job)
        };
        let (applied_index, job) = self.ledger.visible_after(attempt, change).await?;
        Ok((applied_index, self.newest_continuation(scope, attempt, job).await.unwrap_or(job)))
    }

    /// The newest continuation of an ended function, as far as this replica knows. For any other job, the job itself.
    async fn newest_continuation(&self, scope: Scope, attempt: &str, mut job: JobId) -> ApiResult<JobId> {
        if !job.is_plain() || self.ledger.inspect(|ledger| ledger.is_live(job)) {
            return Ok(job);
        }
        let reading = self.ledger.read(scope, attempt, ReadLevel::Stale).await?;
        let newest = self.ledger.look(move || {
            while let Some(next) = reading.ended(job)?.and_then(|record| record.flow()?.continued_as) {
                job = next;
            }
            Ok(job)
        });
        newest.await
    }

    async fn accept(&self, submit: &mut SubmitCommand) -> ApiResult<Submitted> {
        let attempt = "submit a job";
        let job = submit.job;
        tracing::debug!(%job, "submit");
        submitted(attempt, job, self.ledger.change_once(attempt, &mut submit.command).await?)
    }
}

/// The command that submits a job.
struct SubmitCommand {
    job: JobId,
    /// Boxed, because each future that passes it on would hold and copy all of it.
    command: Box<Command>,
}

impl SubmitCommand {
    fn into_spec(self) -> Box<JobSpec> {
        let Command::Submit(submit) = *self.command else { unreachable!("`command_of` makes only submits") };
        Box::new(submit.spec)
    }
}

fn command_of(scope: Scope, Submit { job_id, mut job }: Submit, version: u8) -> ApiResult<SubmitCommand> {
    check_new_job(&job)?;
    let request = scope.traced_request(job_id, job.idempotency_key.take(), job.traceparent);
    let mut spec = convert::new_spec(job, version);
    spec.demand.team = scope.team;
    let command = Command::Submit(command::Submit { request, spec, seed: seed() });
    Ok(SubmitCommand { job: job_id, command: Box::new(command) })
}

/// As [`check_job`], for a job that is no step. R160: a step whose code is unknown runs without the cache, because its program
/// may be under way.
pub(crate) fn check_new_job(job: &JobRequest) -> ApiResult<()> {
    check_job(job).and_then(|()| job.check_cached_code())
}

/// Checks what the ledger does not, as the client library does: fields that a function call may not have, arguments that
/// Linux can't pass to a program, counted resources, and start times in seconds.
pub(crate) fn check_job(job: &JobRequest) -> ApiResult<()> {
    if job.function.is_some() {
        return job.check();
    }
    job.check_words()?;
    job.check_restart()?;
    job.check_key()?;
    job.check_secrets()?;
    job.check_notify()?;
    job.check_tty()?;
    job.check_counted()?;
    job.check_sandbox()?;
    job.check_start()
}

pub(crate) fn submitted(attempt: &str, asked: JobId, reply: reply::Reply) -> ApiResult<Submitted> {
    match reply {
        reply::Reply::Submitted { job } => {
            let job_id = job;
            Ok(Submitted { job_id, existing: job_id != asked })
        }
        _ => Err(refuse::unexpected(attempt)),
    }
}

/// Random bits for a job's jitter. The idempotency check ignores them.
pub(crate) fn seed() -> u64 {
    rand::random()
}
