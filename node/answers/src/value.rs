//! The input and the result of a job, and who may read inputs.
//!
//! No role shows inputs by itself, except to the worker that gets them: a token needs the permission.

use quorla_api::{
    ErrorBody, ErrorCode, FilesDigest, JobId, JobValue, JobView, LARGE_INPUT_PATH, LARGE_RESULT_PATH, ReadLevel, Reply,
    StepReply, TokenRole, ValueFile, ValuePart, ValueQuery,
};
use quorla_client::files::SetPath;
use quorla_ledger::ids::{Principal, TokenId};
use quorla_node_data::files::Files;
use quorla_node_http::front::Caller;
use quorla_node_network::endpoint::ClientCredential;

use super::{reading::Reading, refuse, step::run::output_of};
use crate::{
    handle::LedgerHandle,
    parts::Parts,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    view::summary_of,
};

/// The maximum number of jobs that are read to find where an input came from.
const SOURCES_MAX: usize = 256;

/// The inputs that a caller may read, of the jobs that it sees.
#[derive(Clone, Copy, Debug)]
pub(super) enum InputAccess {
    All,
    /// Only the inputs that this principal has sent.
    Own(Principal),
}

/// Answers requests for the inputs and results of jobs.
#[derive(Clone)]
pub(crate) struct ValueAnswers {
    ledger: LedgerHandle,
    files: Files,
}

impl ValueAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone(), files: parts.files.clone() }
    }

    pub(super) async fn job_value(
        &self,
        caller: &Caller,
        scope: Scope,
        ValueQuery { job, part, read }: ValueQuery,
    ) -> IndexedResult {
        let attempt = if part == ValuePart::Input { "read a job's input" } else { "read a job's result" };
        let reading = self.ledger.read(scope, attempt, read).await?;
        let state = summary_of(&reading, job)?.ok_or_else(|| refuse::unknown_job(attempt, job))?.state;
        let mut shown = JobValue { job, state, value: None, file: None, is_json: false, bytes_omitted: 0 };
        let large = match part {
            ValuePart::Input if !input_access(&self.ledger, caller).covers(&reading, job)? => {
                return Err(denied(attempt));
            }
            ValuePart::Input => input(&reading, &mut shown)?,
            ValuePart::Result => result(&reading, &mut shown)?,
        };
        let applied_index = reading.applied_index();
        drop(reading);
        if let Some(set) = large {
            (shown.value, shown.file) = (None, Some(file_in(&self.files, set, part).await?));
        }
        Ok((applied_index, Reply::Value(Box::new(shown))))
    }

    /// Within a team, the digest of a large input is enough to download it.
    pub(super) async fn withhold_large_inputs(
        &self,
        caller: &Caller,
        scope: Scope,
        jobs: Vec<&mut JobView>,
    ) -> ApiResult<()> {
        let access = input_access(&self.ledger, caller);
        let reading = self.ledger.read(scope, "look up a job", ReadLevel::Stale).await?;
        for job in jobs {
            if !access.covers(&reading, job.id)? {
                job.terms.iter_mut().for_each(|terms| terms.large_input = None);
            }
        }
        Ok(())
    }
}

/// Whether the caller is an administrator, or has a token with the permission. The token of a job never has it.
pub(super) fn reads_all_inputs(ledger: &LedgerHandle, caller: &Caller) -> bool {
    let permits = || {
        let token = TokenId(caller.principal.0);
        ledger.inspect(|ledger| ledger.trust().tokens().find(token).is_some_and(|token| token.inputs))
    };
    caller.peer.role == TokenRole::Admin || (matches!(caller.peer.shown, ClientCredential::Token(_)) && permits())
}

pub(super) fn input_access(ledger: &LedgerHandle, caller: &Caller) -> InputAccess {
    if reads_all_inputs(ledger, caller) { InputAccess::All } else { InputAccess::Own(caller.principal) }
}

impl InputAccess {
    /// A retry belongs to the person who asks for it, but has the input of the first job, and passes that to its steps. So
    /// all jobs above this one, and those that they repeat, must be the caller's too.
    pub(super) fn covers(self, reading: &Reading, job: JobId) -> ApiResult<bool> {
        let Self::Own(caller) = self else { return Ok(true) };
        let mut sources = vec![job];
        for _ in 0..SOURCES_MAX {
            let Some(job) = sources.pop() else { return Ok(true) };
            let whole = job.whole();
            let found = match whole.is_array() {
                true => {
                    reading.array(whole)?.map(|kept| (kept.record.principal, [kept.record.retry_of, kept.record.run]))
                }
                // R238: the inputs in a trial are copies, which its submitter has not sent.
                false => reading
                    .job(whole)?
                    .filter(|record| record.trial_role().is_none())
                    .map(|record| (record.principal, [record.retry_of, record.parent()])),
            };
            match found {
                Some((principal, earlier)) if principal == caller => sources.extend(earlier.into_iter().flatten()),
                _ => return Ok(false),
            }
        }
        Ok(false)
    }
}

/// The jobs in a reply whose terms name a large input.
pub(super) fn with_large_input(reply: &mut Reply) -> Vec<&mut JobView> {
    jobs_with(reply, |terms| terms.large_input.is_some())
}

/// The jobs in a reply whose terms pass this test.
fn jobs_with(reply: &mut Reply, test: impl Fn(&quorla_api::JobTerms) -> bool) -> Vec<&mut JobView> {
    let has_one = |job: &&mut JobView| job.terms.as_deref().is_some_and(&test);
    let job = match reply {
        Reply::Job(job) | Reply::Waited(job) => Some(&mut **job),
        Reply::History(history) => Some(&mut history.job),
        Reply::Explained(explanation) => Some(&mut explanation.job),
        Reply::Output(page) => page.ended.as_deref_mut(),
        Reply::Step(StepReply::Run(run)) => Some(&mut run.job),
        Reply::Step(StepReply::Local(local)) => local.run.as_mut().map(|run| &mut run.job),
        Reply::Step(StepReply::Replay(page)) => {
            let views = page.steps.iter_mut().flat_map(|step| [step.failed.as_deref_mut(), step.view.as_deref_mut()]);
            return views.flatten().filter(has_one).collect();
        }
        _ => None,
    };
    job.into_iter().filter(has_one).collect()
}

/// The file of a large value. A large input can be the result of an earlier step.
pub(super) async fn file_in(files: &Files, set: FilesDigest, part: ValuePart) -> ApiResult<ValueFile> {
    let list = files.list(set).await?;
    let paths = (part == ValuePart::Input).then_some(LARGE_INPUT_PATH).into_iter().chain([LARGE_RESULT_PATH]);
    let mut found = paths.filter_map(|path| Some((path, list.resolve(&SetPath::new(path).ok()?)?.bytes())));
    let missing = || ErrorBody::new(ErrorCode::NotFound, format!("the file set {set} has no {}", part.as_str()));
    found.next().map(|(path, bytes)| ValueFile { set, path: path.to_owned(), bytes }).ok_or_else(missing)
}

/// Returns the set of an input that is not in the ledger.
pub(super) fn input(reading: &Reading, shown: &mut JobValue) -> ApiResult<Option<FilesDigest>> {
    let Some(mut spec) = reading.spec_of(shown.job)? else { return Ok(None) };
    shown.is_json = spec.demand.calls_function() || reading.job(shown.job)?.is_some_and(|record| record.is_local());
    shown.value = Some(reading.take_input(&mut spec)?);
    Ok(spec.program.options.large_input)
}

/// Returns the set of a result that is not in the ledger.
pub(super) fn result(reading: &Reading, shown: &mut JobValue) -> ApiResult<Option<FilesDigest>> {
    let record = reading.job(shown.job)?.filter(|record| record.has_succeeded() && record.session().is_none());
    let Some(record) = record else { return Ok(None) };
    shown.is_json = record.demand.calls_function() || record.is_local();
    if let Some(output) = output_of(reading, &record)? {
        (shown.value, shown.bytes_omitted) = (Some(output.bytes), output.bytes_omitted);
    }
    Ok(record.saved().and_then(|saved| saved.large_result))
}

pub(super) fn denied(attempt: &str) -> ErrorBody {
    let message = format!("{attempt}: this token may only read the inputs that it has sent itself");
    ErrorBody::new(ErrorCode::Denied, message)
        .hint("Ask an administrator for a token with the permission for inputs: quorla token create --inputs")
}
