//! The archive of ended jobs: answers requests about it here, and writes it in `archive/writer.rs` while this node leads.
//!
//! `quorla_job_archive` has the format and the rules. A node reads from its own `archive.target`, and says so if that lacks the files
//! of another node.

mod ended;
pub(super) mod http;
mod status;
mod values;
mod writer;

use std::{sync::Arc, time::Duration};

use quorla_api::{
    ArchiveRequest, ErrorBody, ErrorCode, JobId, JobLogs, JobPage, ListQuery, LogsQuery, Reply, SearchQuery, StepReply,
    limits::{ARCHIVE_PREFIX_CHARS_MIN, LIST_ROWS_DEFAULT, LIST_ROWS_MAX, NAME_BYTES_MAX},
};
use quorla_job_archive::{ArchiveError, ArchivedJob, FoundPage, Reader};
use quorla_node_data::files::Files;
use quorla_node_http::front::Caller;
use tokio::time::timeout;

use crate::{
    About,
    handle::LedgerHandle,
    job::list,
    output::OutputAnswers,
    parts::{Parts, archive::ArchiveAccess},
    refuse::{self, bounded},
    result::{ApiResult, IndexedResult},
    scope::Scope,
    search,
    value::input_access,
    view::JobViews,
};

/// Bytes of a cursor, and of a text that names a task: a name, a slash and an index.
const TEXT_BYTES_MAX: usize = NAME_BYTES_MAX + 64;
/// A read ends before the client's try does. Otherwise a target that hangs would look like a node that is down.
const READ_WITHIN: Duration = Duration::from_secs(12);

type ArchiveResult<T> = Result<T, ArchiveError>;

/// Answers requests about archived jobs.
#[derive(Clone)]
pub(crate) struct ArchiveAnswers {
    ledger: LedgerHandle,
    files: Files,
    about: Arc<About>,
    archive: Arc<ArchiveAccess>,
}

/// Writes ended jobs to the archive.
#[derive(Clone)]
pub(crate) struct Archiver {
    ledger: LedgerHandle,
    about: Arc<About>,
    archive: Arc<ArchiveAccess>,
    views: Arc<JobViews>,
    output: Arc<OutputAnswers>,
}

impl Archiver {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>, output: &Arc<OutputAnswers>) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            about: Arc::clone(&parts.about),
            archive: Arc::clone(&parts.archive),
            views: Arc::clone(views),
            output: Arc::clone(output),
        }
    }
}

impl ArchiveAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            files: parts.files.clone(),
            about: Arc::clone(&parts.about),
            archive: Arc::clone(&parts.archive),
        }
    }

    pub(super) async fn answer_archive(&self, caller: &Caller, scope: Scope, request: ArchiveRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        check_lengths(attempt, &request)?;
        let read = timeout(READ_WITHIN, self.read_archive(caller, scope, request)).await;
        let reply = read.unwrap_or(Err(ArchiveError::Late(READ_WITHIN))).map_err(|error| error.to_error(attempt))?;
        Ok((self.ledger.applied_index(), reply))
    }

    async fn read_archive(&self, caller: &Caller, scope: Scope, request: ArchiveRequest) -> ArchiveResult<Reply> {
        if request == ArchiveRequest::Status {
            return Ok(Reply::Archive(Box::new(self.archive_status().await?)));
        }
        let turn = self.archive.turn().await;
        // R76
        let reader = self.archive.open().await?.reader((!scope.sees_all()).then_some(scope.team));
        Ok(match request {
            ArchiveRequest::Status => unreachable!("it was answered above"),
            ArchiveRequest::Find { text, cursor } => {
                let mut page = rows(reader.find(&text, cursor.as_deref()).await?)?;
                if page.jobs.is_empty() && page.next.is_none() {
                    let mut message = format!("no archived job has the name or id {text:?}");
                    if text.len() < ARCHIVE_PREFIX_CHARS_MIN {
                        message +=
                            &format!("; the beginning of an id needs {ARCHIVE_PREFIX_CHARS_MIN} characters here");
                    }
                    return Err(self.not_archived(&message).await);
                }
                page.next.take_if(|_| !page.jobs.is_empty());
                Reply::Jobs(page)
            }
            ArchiveRequest::List(query) => Reply::Jobs(self.list_archived(&reader, &query).await?),
            ArchiveRequest::Info(query) => Reply::Job(Box::new(self.archived(&reader, query.job).await?.view()?)),
            ArchiveRequest::Follow(query) => {
                Reply::Output(reader.output(&self.archived_attempts(&reader, query.job).await?, &query).await?)
            }
            ArchiveRequest::Logs(query) => {
                Reply::Logs(tails(&self.archived_attempts(&reader, query.job).await?, query)?)
            }
            ArchiveRequest::Steps(query) => {
                let job = self.archived(&reader, query.job).await?;
                Reply::Step(StepReply::List(reader.steps(&job, query.from).await?))
            }
            ArchiveRequest::Value(query) => {
                let job = self.archived(&reader, query.job).await?;
                Reply::Value(Box::new(self.archived_value(input_access(&self.ledger, caller), &job, query.part).await?))
            }
            ArchiveRequest::Search(query) => Reply::Search(Box::new(
                self.search_archive(input_access(&self.ledger, caller), reader, *query, turn).await?,
            )),
        })
    }

    async fn list_archived(&self, reader: &Reader, query: &ListQuery) -> ArchiveResult<JobPage> {
        let limit = query.limit.unwrap_or(LIST_ROWS_DEFAULT).clamp(1, LIST_ROWS_MAX);
        let page = rows(reader.list(query, limit as usize).await?)?;
        Ok(JobPage { incomplete: self.why_list_is_incomplete(query).await?, ..page })
    }

    /// Why the list may lack jobs. Only the first page has this warning.
    async fn why_list_is_incomplete(&self, query: &ListQuery) -> ArchiveResult<Option<String>> {
        if query.cursor.is_some() { Ok(None) } else { self.why_incomplete(query.since_ms).await }
    }

    async fn archived(&self, reader: &Reader, job: JobId) -> ArchiveResult<ArchivedJob> {
        match reader.job(job).await? {
            Some(found) => Ok(found),
            None => Err(self.not_archived(&format!("the archive has no job {job}")).await),
        }
    }

    /// Finds an archived job or task. Refuses an array, which has no attempts.
    async fn archived_attempts(&self, reader: &Reader, job: JobId) -> ArchiveResult<ArchivedJob> {
        if job.is_array() {
            let message = format!("{job} is an array, not one of its tasks");
            return Err(ErrorBody { message, ..refuse::no_record("", job) }.into());
        }
        self.archived(reader, job).await
    }

    async fn not_archived(&self, message: &str) -> ArchiveError {
        let hint = match self.why_incomplete(None).await {
            Ok(Some(why)) => format!("It may be missing: {why}."),
            Ok(None) | Err(_) => format!(
                "A job is archived up to {} after its end. Until then, look for it without the archive.",
                self.archive.every()
            ),
        };
        ErrorBody::new(ErrorCode::NotFound, message).hint(hint).into()
    }
}

fn rows(page: FoundPage) -> ArchiveResult<JobPage> {
    let jobs = page.jobs.iter().map(|found| Ok(found.details()?.summary)).collect::<ArchiveResult<_>>()?;
    Ok(JobPage { jobs, next: page.next.map(|next| next.to_string()), examined: page.examined, incomplete: None })
}

/// The recorded end of the output of one attempt.
fn tails(found: &ArchivedJob, LogsQuery { job, attempt, .. }: LogsQuery) -> ArchiveResult<JobLogs> {
    let details = found.details()?;
    let wanted = details.tails.into_iter().rfind(|tails| attempt.is_none_or(|number| number == tails.attempt));
    match (wanted, attempt) {
        (Some(tails), _) => Ok(tails),
        (None, None) => {
            Ok(JobLogs { job, attempt: 0, ended: true, stdout: Default::default(), stderr: Default::default() })
        }
        (None, Some(number)) => {
            let message =
                format!("job {job} has no attempt {number} that is kept; it made {}", details.summary.attempts);
            Err(ErrorBody::new(ErrorCode::NotFound, message).into())
        }
    }
}

fn check_lengths(attempt: &str, request: &ArchiveRequest) -> ApiResult<()> {
    let cursor = |cursor: &Option<String>| ("cursor", cursor.as_ref().map_or(0, String::len), TEXT_BYTES_MAX);
    let filters = |query: &ListQuery| {
        bounded(attempt, &[cursor(&query.cursor)])?;
        bounded(attempt, &list::lengths(&ListQuery { cursor: None, ..query.clone() }))
    };
    match request {
        ArchiveRequest::Find { text, cursor: from } => {
            bounded(attempt, &[("name", text.len(), TEXT_BYTES_MAX), cursor(from)])
        }
        ArchiveRequest::List(query) => filters(query),
        ArchiveRequest::Search(query) => {
            let jobs = ListQuery { cursor: None, ..query.jobs.clone() };
            filters(&query.jobs).and_then(|()| search::check(&SearchQuery { jobs, ..SearchQuery::clone(query) }))
        }
        _ => Ok(()),
    }
}
