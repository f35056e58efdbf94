//! Begins erasures after counting what they remove, and shows how far they are. `leader` does the removal (R131).

mod http;
mod leader;

use std::{sync::Arc, time::Duration};

use quorla_api::{
    Erase, Erasure, ErasureList, ErasureReply, ErasureRequest, ErasureState, ErasureTarget, ErrorBody, ErrorCode,
    Forget, JobId, ListOrder, ListQuery, ReadLevel, Reply,
    limits::{DELETED_JOBS_MAX, LIST_ROWS_MAX},
};
use quorla_ledger::{
    check_subject,
    erasure::{self, BATCHES_NAMED_MAX, BeginErasure, ErasureCommand, ErasureCounts, ErasureRecord, Preview, Subject},
    history::End,
    reply,
    units::Millis,
};
use quorla_node_base::{
    clock::millis,
    config::{BackupConfig, Config},
};
use tokio::time::timeout;

use crate::{
    handle::LedgerHandle,
    job::{bulk::check_filter, list::matching},
    parts::{Parts, archive::ArchiveAccess},
    people::name_of,
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
};

pub(super) use http::routes;

const READ: ReadLevel = ReadLevel::Linearizable;
/// The longest time that a request waits for the lists of the archive.
const ARCHIVE_WITHIN: Duration = Duration::from_secs(5);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Answers requests about erasures.
#[derive(Clone)]
pub(crate) struct ErasureAnswers {
    ledger: LedgerHandle,
    archive: Arc<ArchiveAccess>,
    /// How long a scheduled backup is kept at most, if there are any.
    backups_kept: Option<Millis>,
}

impl ErasureAnswers {
    pub(crate) fn new(parts: &Parts, config: &Config) -> Self {
        let backups_kept = config.backup.target.as_ref().map(|_| backups_kept(&config.backup));
        Self { ledger: parts.ledger.clone(), archive: Arc::clone(&parts.archive), backups_kept }
    }

    pub(crate) async fn answer_erasure(&self, scope: Scope, request: ErasureRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        let reply = match request {
            // R76: also an administrator of all teams erases in one of them.
            ErasureRequest::Erase(erase) => self.erase(scope.in_team(scope.team), attempt, *erase).await?,
            ErasureRequest::Info(id) => self.erasure(scope, attempt, id, READ).await?,
            ErasureRequest::List => {
                let reading = self.ledger.read(scope, attempt, READ).await?;
                let all = self.ledger.look(move || ErasureRecord::all(reading.records())).await;
                let seen = all.into_iter().rev().filter(|record| scope.sees(record.team));
                ErasureReply::List(ErasureList { erasures: seen.map(|record| self.shown(record)).collect() })
            }
        };
        Ok((self.ledger.applied_index(), Reply::Erasure(reply)))
    }

    async fn erase(&self, scope: Scope, attempt: &'static str, erase: Erase) -> ApiResult<ErasureReply> {
        let Erase { request_id, target, dry_run, idempotency_key } = erase;
        // As the id of a job, every second request id would be written like that of a task.
        let drawn = JobId::from(request_id);
        let mut begin = BeginErasure {
            request: scope.request(JobId::from_parts(drawn.time_ms(), drawn.random()), idempotency_key),
            asked: erasure::digest_of(&target),
            subject: Subject::Jobs(Vec::new()),
            counts: ErasureCounts::default(),
            archive_batches: Vec::new(),
        };
        // R10: the jobs of a repeated request may be gone. The ledger answers it, or finds a conflict.
        let is_repeated = erasure::is_repeated(self.ledger.read(scope, attempt, READ).await?.records(), &begin.request);
        if dry_run || !is_repeated {
            let (subject, preview) = self.preview(scope, attempt, target).await?;
            let mut batches = self.batches(&preview.archived).await;
            let counts = ErasureCounts { archive_batches: batches.len() as u64, ..preview.counts };
            batches.truncate(BATCHES_NAMED_MAX);
            if dry_run {
                let planned = self.shown(ErasureRecord {
                    id: begin.request.id,
                    team: scope.team,
                    by: scope.principal,
                    began_at: self.ledger.time(),
                    counts,
                    archive_batches: batches,
                    waits_for: preview.waits_for,
                    removed: None,
                });
                return Ok(ErasureReply::Erasure(Box::new(Erasure {
                    id: None,
                    state: ErasureState::Planned,
                    ..planned
                })));
            }
            if counts.live_jobs > 0 && matches!(subject, Subject::Customer { cancels: false, .. }) {
                return Err(jobs_are_live(attempt, counts.live_jobs, &preview.waits_for));
            }
            (begin.subject, begin.counts, begin.archive_batches) = (subject, counts, batches);
        }
        match self.ledger.write_visibly(attempt, &ErasureCommand::Begin(begin).into()).await? {
            (index, reply::Reply::ErasureBegun(id)) => {
                self.erasure(scope, attempt, id, ReadLevel::AtLeast(index)).await
            }
            _ => Err(refuse::unexpected(attempt)),
        }
    }

    async fn preview(
        &self,
        scope: Scope,
        attempt: &'static str,
        target: ErasureTarget,
    ) -> ApiResult<(Subject, Preview)> {
        let are_named = matches!(target, ErasureTarget::Jobs(_));
        let subject = match target {
            ErasureTarget::Jobs(jobs) if jobs.len() > DELETED_JOBS_MAX => return Err(too_many(attempt)),
            ErasureTarget::Jobs(jobs) => Subject::Jobs(jobs),
            ErasureTarget::Matching(query) => Subject::Jobs(self.ended_jobs(scope, attempt, query).await?),
            ErasureTarget::Forget(forget) => customer(attempt, forget)?,
        };
        check_subject(&subject).map_err(|refusal| refusal.to_error(attempt))?;
        let reading = self.ledger.read(scope, attempt, READ).await?;
        let now = self.ledger.time();
        let look = move || -> ApiResult<(Subject, Preview)> {
            if let (Subject::Jobs(jobs), true) = (&subject, are_named) {
                jobs.iter().try_for_each(|job| check_deletable(&reading, attempt, *job))?;
            }
            let preview = Preview::of(reading.records(), scope.team, &subject, now);
            Ok((subject, preview))
        };
        self.ledger.look(look).await
    }

    /// The ended jobs, arrays and runs that match.
    async fn ended_jobs(&self, scope: Scope, attempt: &str, filter: ListQuery) -> ApiResult<Vec<JobId>> {
        check_filter(attempt, &filter)?;
        let mut query = ListQuery { order: ListOrder::Oldest, read: READ, without_steps: true, ..filter };
        let faults = [
            (query.array.is_some(), "tasks are deleted only with their array"),
            (query.limit.is_some() || query.cursor.is_some(), "it has no pages, so it takes no limit and no cursor"),
        ];
        if let Some((_, why)) = faults.into_iter().find(|(applies, _)| *applies) {
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {why}"))
                .hint("Name jobs, or give a filter such as a queue, a label or a time."));
        }
        query.limit = Some(LIST_ROWS_MAX);
        let mut jobs = Vec::new();
        loop {
            let (_, page) = matching(&self.ledger, scope, attempt, query.clone()).await?;
            jobs.extend(page.jobs.iter().filter(|job| job.state.is_ended()).map(|job| job.id));
            if jobs.len() > DELETED_JOBS_MAX {
                return Err(too_many(attempt));
            }
            query.cursor = page.next;
            if query.cursor.is_none() {
                return Ok(jobs);
            }
        }
    }

    /// The batches of the archive that have these jobs. An archive that is away must not hold an erasure up.
    async fn batches(&self, ends: &[End]) -> Vec<String> {
        if ends.is_empty() {
            return Vec::new();
        }
        let list = async { self.archive.open().await.ok()?.batches_with(ends).await.ok() };
        timeout(ARCHIVE_WITHIN, list).await.ok().flatten().unwrap_or_else(|| quorla_job_archive::folders_with(ends))
    }

    async fn erasure(&self, scope: Scope, attempt: &str, id: JobId, level: ReadLevel) -> ApiResult<ErasureReply> {
        let reading = self.ledger.read(scope, attempt, level).await?;
        let record = ErasureRecord::read(reading.records(), id).filter(|record| scope.sees(record.team));
        let record = record.ok_or_else(|| {
            ErrorBody::new(ErrorCode::NotFound, format!("{attempt}: there is no erasure {id}"))
                .hint("`quorla forget --status` lists those that are remembered.")
        })?;
        Ok(ErasureReply::Erasure(Box::new(self.shown(record))))
    }

    fn shown(&self, record: ErasureRecord) -> Erasure {
        let ErasureRecord { id, by, began_at, counts, archive_batches, waits_for, removed, .. } = record;
        let nodes = removed.map(|(_, round)| self.ledger.inspect(|ledger| ledger.nodes_to_scrub(round)));
        let state = match &nodes {
            None => ErasureState::Removing,
            Some(nodes) if nodes.is_empty() => ErasureState::Done,
            Some(_) => ErasureState::Scrubbing,
        };
        let removed_at = removed.map(|(at, _)| at);
        let backups_until = self.backups_kept.map(|kept| removed_at.unwrap_or_else(|| self.ledger.time()).after(kept));
        Erasure {
            id: Some(id),
            state,
            by: name_of(&self.ledger, by),
            began_ms: began_at.0,
            removed_ms: removed_at.map(|at| at.0),
            counts,
            waits_for,
            nodes: nodes.unwrap_or_default(),
            archive_batches,
            backups_until_ms: backups_until.map(|until| until.0),
        }
    }
}

/// A backup is removed by the first later one that finds it beyond both numbers.
fn backups_kept(backup: &BackupConfig) -> Millis {
    let newest = backup.every.saturating_mul(backup.keep);
    Millis(millis(newest.max(DAY.saturating_mul(backup.keep_daily)).saturating_add(backup.every)))
}

fn customer(attempt: &str, Forget { label, key, cancel }: Forget) -> ApiResult<Subject> {
    let split = |label: String| match label.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err(ErrorBody::new(
            ErrorCode::InvalidRequest,
            format!("{attempt}: the label is not of the form NAME=VALUE"),
        )),
    };
    Ok(Subject::Customer { label: label.map(split).transpose()?, key, cancels: cancel })
}

fn check_deletable(reading: &Reading, attempt: &str, job: JobId) -> ApiResult<()> {
    let whole = job.whole();
    let ended_at = match whole.is_array() {
        true => reading.array(whole)?.map(|array| array.progress.ended_at()),
        false => reading.job(whole)?.map(|record| record.state.ended_at()),
    };
    let ended_at = ended_at.ok_or_else(|| refuse::unknown_job(attempt, job))?;
    let top = Preview::removed_with(reading.records(), whole).unwrap_or(whole);
    if top != job {
        return Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {job} is a part of {top}"))
            .hint(format!("Steps and tasks are deleted with their job: quorla job delete {}", top.short())));
    }
    let is_live = ErrorBody::new(ErrorCode::JobHasNotEnded, format!("{attempt}: {job} has not ended"));
    ended_at.map(drop).ok_or_else(|| is_live.hint("Cancel it first, or wait for its end."))
}

fn jobs_are_live(attempt: &str, count: u64, first: &[JobId]) -> ErrorBody {
    let example = first.first().map(|job| format!(", such as {job}")).unwrap_or_default();
    let jobs = if count == 1 { "1 job has".to_owned() } else { format!("{count} jobs have") };
    ErrorBody::new(ErrorCode::JobHasNotEnded, format!("{attempt}: {jobs} not ended{example}"))
        .hint("Wait for their end, or cancel them with `cancel`: quorla forget --cancel")
}

fn too_many(attempt: &str) -> ErrorBody {
    ErrorBody::new(ErrorCode::LimitExceeded, format!("{attempt}: more than {DELETED_JOBS_MAX} jobs at once"))
        .hint("Delete them in parts, for example by their time: --until 7d")
}
