//! Cancels or retries a page of the jobs that match a filter (R126). Each job gets the command that it would get alone, so
//! limits and the audit log apply to each.

use std::{
    collections::HashSet,
    ops::ControlFlow,
    sync::{Arc, Mutex, PoisonError},
};

use quorla_api::{
    ChangeJobs, ChangedJob, ChangedJobs, ErrorBody, ErrorCode, JobChange, JobId, JobState, JobSummary, ListOrder,
    ListQuery, ReadLevel, RefusedJob, Reply, RetryOptions,
    limits::{LIST_ROWS_MAX, SUBMIT_MANY_JOBS_MAX},
};
use quorla_ledger::{
    check_stateless,
    command::{Command, DefinitionCommand, RetryFrom},
    limits::REQUEST_AHEAD_MAX,
    outcome::StopCause,
    record,
    reply::{self, Refusal},
    tables::Table,
};
use quorla_node_http::front::Caller;

use crate::{
    handle::LedgerHandle,
    job::list::matching,
    parts::Parts,
    reading::{Reading, Span},
    result::{ApiResult, IndexedResult},
    scope::Scope,
    secret::guard::{self, Sender},
    submit::seed,
};

/// In a cursor, the time at which its walk began follows this.
const BEGAN: char = '_';

/// Answers requests that change many jobs.
#[derive(Clone)]
pub(crate) struct BulkAnswers {
    ledger: LedgerHandle,
    /// What the latest walk has found. Without it, each page would read all newer jobs again.
    retried: Arc<Mutex<Option<Arc<Retried>>>>,
}

/// The jobs that had a retry when a walk began. Only the retry's record says so.
struct Retried {
    scope: Scope,
    since_ms: u64,
    began_ms: u64,
    jobs: HashSet<JobId>,
}

/// One page of a walk.
struct Page {
    asked: ChangeJobs,
    sender: Sender,
    /// Retries are newer than this, so a walk never meets its own.
    began_ms: u64,
}

/// A job that is about to be changed.
struct Planned {
    job: ChangedJob,
    command: ApiResult<Command>,
}

impl BulkAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone(), retried: Arc::default() }
    }

    pub(crate) async fn change_jobs(&self, caller: &Caller, scope: Scope, asked: ChangeJobs) -> IndexedResult {
        let attempt = if asked.change == JobChange::Retry { "retry jobs" } else { "cancel jobs" };
        let (query, began_ms) = query_of(attempt, &asked)?;
        let (index, listed) = matching(&self.ledger, scope, attempt, query).await?;
        let reading = self.ledger.read(scope, attempt, ReadLevel::AtLeast(index)).await?;
        let dry_run = asked.dry_run;
        let page = Page { asked, sender: Sender::of(caller), began_ms };
        let rows = listed.jobs;
        let planned = self.ledger.look_with(self, move |answers| answers.plan(&reading, &page, &rows)).await?;
        let mut changed =
            ChangedJobs { next: listed.next.map(|next| format!("{next}{BEGAN}{began_ms}")), ..ChangedJobs::default() };
        let mut allowed = Vec::new();
        for Planned { job, command } in planned {
            match command {
                Ok(command) => allowed.push((job, command)),
                Err(error) => changed.refused.push(refused(job.job_id, error)),
            }
        }
        if dry_run {
            changed.jobs = allowed.into_iter().map(|(job, _)| job).collect();
            return Ok((index, Reply::ChangedJobs(changed)));
        }
        let (index, ()) = self.ledger.visible_after(attempt, self.propose(attempt, &allowed, &mut changed)).await?;
        self.ledger.inspect(|ledger| {
            for job in changed.jobs.iter_mut().filter(|job| job.retried_by.is_none()) {
                job.state = if ledger.is_live(job.job_id) { JobState::Stopping } else { JobState::Cancelled };
            }
        });
        Ok((index, Reply::ChangedJobs(changed)))
    }

    fn plan(&self, reading: &Reading, page: &Page, rows: &[JobSummary]) -> ApiResult<Vec<Planned>> {
        let oldest_ms = rows.iter().map(|row| row.id.time_ms()).min().filter(|_| page.asked.change == JobChange::Retry);
        let retried = oldest_ms.map(|oldest_ms| self.retried(reading, oldest_ms, page.began_ms)).transpose()?;
        let limits = self.ledger.inspect(|ledger| ledger.token_limits(reading.scope().principal).cloned());
        let mut planned = Vec::new();
        for row in rows.iter().filter(|row| retried.as_ref().is_none_or(|retried| !retried.jobs.contains(&row.id))) {
            if is_ending(reading, row)? {
                continue;
            }
            let team = match reading.scope().sees_all() {
                true => reading.team_of(row.id)?.unwrap_or_default(),
                false => reading.team(),
            };
            let reading = reading.in_team(team);
            let command = page.command(reading.scope(), row.id);
            check_stateless(&command).map_err(|refusal| refusal.to_error("change jobs"))?;
            // The ledger checks the limits of a real request.
            let is_outside = |limits: &&quorla_api::TokenLimits| {
                page.asked.dry_run && !(limits.covers_queue(&row.queue) && limits.covers_name(&row.name))
            };
            let allowed = match (limits.as_ref().filter(is_outside), &page.asked.change) {
                (Some(limits), _) => {
                    Err(ErrorBody::new(ErrorCode::Denied, format!("this token is limited to {limits}")))
                }
                (None, JobChange::Retry) => guard::check_retry(&self.ledger, &reading, page.sender, row.id),
                (None, JobChange::Cancel { .. }) => Ok(()),
            };
            let job = ChangedJob { job_id: row.id, state: row.state, retried_by: None };
            planned.push(Planned { job, command: allowed.map(|()| command) });
        }
        Ok(planned)
    }

    fn retried(&self, reading: &Reading, oldest_ms: u64, began_ms: u64) -> ApiResult<Arc<Retried>> {
        // A client's clock may make a retry look a little older than its job.
        let since_ms = oldest_ms.saturating_sub(REQUEST_AHEAD_MAX.0);
        let scope = reading.scope();
        let latest = || self.retried.lock().unwrap_or_else(PoisonError::into_inner);
        let fits =
            |known: &Arc<Retried>| (known.scope, known.began_ms) == (scope, began_ms) && known.since_ms <= since_ms;
        if let Some(known) = latest().clone().filter(fits) {
            return Ok(known);
        }
        let span = Span { low: JobId::from_parts(since_ms, 0).as_u128(), high: None, order: ListOrder::Oldest };
        let mut jobs = HashSet::new();
        let mut note = |retry_of: Option<JobId>| {
            jobs.extend(retry_of);
            ControlFlow::Continue(())
        };
        for table in [Table::Live, Table::Ended] {
            reading.jobs_within(table, &span, |job| note(job.retry_of))?;
        }
        for table in [Table::LiveArrays, Table::EndedArrays] {
            reading.arrays_within(table, &span, |array| note(array.record.retry_of))?;
        }
        let found = Arc::new(Retried { scope, since_ms, began_ms, jobs });
        *latest() = Some(Arc::clone(&found));
        Ok(found)
    }

    /// If an entry fails, the whole request does, and can be repeated.
    async fn propose(&self, attempt: &str, jobs: &[(ChangedJob, Command)], changed: &mut ChangedJobs) -> ApiResult<()> {
        for jobs in jobs.chunks(SUBMIT_MANY_JOBS_MAX) {
            let commands: Vec<&Command> = jobs.iter().map(|(_, command)| command).collect();
            let replies = self.ledger.propose_in_order(attempt, &commands).await?;
            for ((job, _), reply) in jobs.iter().zip(replies) {
                match reply? {
                    // It no longer matches.
                    reply::Reply::Refused(Refusal::JobHasEnded(_) | Refusal::JobIsUnknown) => {}
                    reply::Reply::Refused(refusal) => {
                        changed.refused.push(refused(job.job_id, refusal.to_error(attempt)))
                    }
                    reply::Reply::Submitted { job: new } => {
                        changed.jobs.push(ChangedJob { retried_by: Some(new), ..*job })
                    }
                    _ => changed.jobs.push(*job),
                }
            }
        }
        Ok(())
    }
}

impl Page {
    /// R9: its id derives from that of the request, so a repeat of the request repeats the command.
    fn command(&self, scope: Scope, job: JobId) -> Command {
        let request_id = JobId::from(self.asked.request_id);
        let hash = blake3::hash(&[request_id.as_u128().to_be_bytes(), job.as_u128().to_be_bytes()].concat());
        let random = u128::from_be_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"));
        let time_ms = request_id.time_ms().max(self.began_ms);
        let key = self.asked.idempotency_key.as_ref().map(|key| format!("{}-{job}", blake3::hash(key.as_bytes())));
        match &self.asked.change {
            JobChange::Cancel { reason } => {
                let request = scope.request(JobId::from_parts(time_ms, random), key);
                Command::Cancel { request, job, reason: reason.clone() }
            }
            JobChange::Retry => {
                let id = match job.is_array() {
                    true => JobId::array_from_parts(time_ms, random),
                    false => JobId::from_parts(time_ms, random),
                };
                let request = scope.request(id, key);
                match self.asked.rerun_failures {
                    true => DefinitionCommand::Retry(RetryFrom {
                        options: RetryOptions { rerun_failures: true, ..RetryOptions::default() },
                        ..RetryFrom::new(request, job, seed())
                    })
                    .into(),
                    false => Command::Retry { request, job, seed: seed() },
                }
            }
        }
    }
}

/// Refuses a filter that probably matches more jobs than its sender has meant to change.
pub(crate) fn check_filter(attempt: &str, filter: &ListQuery) -> ApiResult<()> {
    let invalid = |why: &str| ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {why}"));
    if filter.name_prefix.as_deref() == Some("") {
        return Err(invalid("the name is empty, and would match all jobs").hint("Is a variable not set?"));
    }
    if !filter.has_filter() {
        return Err(invalid("there is no filter").hint("To mean all jobs, name their states."));
    }
    Ok(())
}

/// The jobs of this page, and the time at which the walk began.
fn query_of(attempt: &str, asked: &ChangeJobs) -> ApiResult<(ListQuery, u64)> {
    let invalid = |why: &str| ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {why}"));
    let filter = &asked.filter;
    check_filter(attempt, filter)?;
    let (cursor, began_ms) = match filter.cursor.as_deref() {
        None => (None, JobId::from(asked.request_id).time_ms() + 1),
        Some(text) => text
            .split_once(BEGAN)
            .and_then(|(cursor, began_ms)| Some((Some(cursor.to_owned()), began_ms.parse().ok()?)))
            .ok_or_else(|| invalid("the cursor is invalid").hint("Use `next` of the previous page."))?,
    };
    let bound_ms = (asked.change == JobChange::Retry).then_some(began_ms);
    let query = ListQuery {
        states: asked.change.states(&filter.states).map_err(|error| invalid(&error.message))?,
        limit: filter.limit.or(Some(LIST_ROWS_MAX)),
        until_ms: filter.until_ms.into_iter().chain(bound_ms).min(),
        without_steps: true,
        read: ReadLevel::Linearizable,
        cursor,
        ..filter.clone()
    };
    Ok((query, began_ms))
}

/// Whether a job was cancelled or has timed out, and only waits for its attempt or its clean-up steps.
fn is_ending(reading: &Reading, row: &JobSummary) -> ApiResult<bool> {
    let is_active = matches!(row.state, JobState::Running | JobState::Stopping);
    let record = if is_active && !row.id.is_array() { reading.job(row.id)? } else { None };
    let Some(record) = record else { return Ok(row.state == JobState::Stopping) };
    Ok(match record.state {
        record::JobState::Stopping { cause, .. } => {
            !matches!(cause, StopCause::AttemptTimeout | StopCause::Drain | StopCause::Wait)
        }
        record::JobState::Closing { .. } => true,
        _ => record.run().is_some_and(|run| run.stop.is_some()),
    })
}

fn refused(job_id: JobId, error: ErrorBody) -> RefusedJob {
    RefusedJob { job_id, code: error.code, message: error.message }
}
