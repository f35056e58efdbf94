//! What the token of a job that has asked for a sandbox, or has a list of hosts, may name (R79): only the secrets, named sets,
//! functions and receiver of notifications that the job was given.
//!
//! A digest needs no permission, because only the job's own sets tell it one.

use quorla_api::{
    ErrorBody, ErrorCode, FilesRef, FilesRequest, ImageRef, JobId, JobRequest, ReadLevel, Request, StepRequest,
};
use quorla_ledger::{files::NameRecord, spec::JobSpec};

use crate::{handle::LedgerHandle, reading::Reading, refuse, result::ApiResult, scope::Scope};

/// Something that a request names.
enum Named<'r> {
    Secret(&'r str),
    Function(&'r str),
    Image(&'r ImageRef),
    Set(&'r FilesRef),
    /// The URL for notifications, or the secret that holds it.
    Receiver(&'r str),
    /// Names, versions or sizes of the team's sets.
    AllSets,
    /// The jobs of the team that have the key of a command, and that it would replace.
    JobsOfKey,
}

/// Refuses what `own` was not given. Returns the jobs whose saved files the request names, which must be its steps.
pub(super) async fn check(ledger: &LedgerHandle, scope: Scope, own: JobId, request: &Request) -> ApiResult<Vec<JobId>> {
    let attempt = request.operation().attempt;
    let named = named_in(request);
    let mut checked = Ok(Vec::new());
    // This replica may not know yet what has just happened.
    for level in [ReadLevel::Stale, ReadLevel::Linearizable].into_iter().filter(|_| !named.is_empty()) {
        let reading = ledger.read(scope, attempt, level).await?;
        checked = match reading.spec_of(own)? {
            Some(spec) => check_all(&reading, &spec, &named, attempt),
            None => Err(refuse::unknown_job(attempt, own)),
        };
        if checked.is_ok() {
            break;
        }
    }
    checked
}

fn check_all(reading: &Reading, spec: &JobSpec, named: &[Named<'_>], attempt: &str) -> ApiResult<Vec<JobId>> {
    let mut savers = Vec::new();
    if !spec.program.options.has_limited_token() {
        return Ok(savers);
    }
    for named in named.iter().filter(|named| !named.is_given(reading, spec)) {
        let (what, hint) = match named {
            Named::Set(FilesRef::SavedBy(job)) => {
                savers.push(*job);
                continue;
            }
            Named::Secret(name) => (format!("the secret {name}"), format!("Give it: --secret VARIABLE={name}")),
            Named::Function(name) => (format!("the function {name}"), format!("Give it: --allow-functions {name}")),
            Named::Image(image) => (format!("the image {image}"), "Name another image by its digest.".to_owned()),
            Named::Set(set) => (format!("the files that {set} stands for now"), "Give them with --files.".to_owned()),
            Named::Receiver(_) => ("this receiver of notifications".to_owned(), "Give it with --notify.".to_owned()),
            Named::AllSets => (
                "the names and versions of its team's files".to_owned(),
                "It can get and list the sets that it has.".to_owned(),
            ),
            Named::JobsOfKey => ("other jobs to replace".to_owned(), "Leave out --replace and --debounce.".to_owned()),
        };
        let message = format!("{attempt}: this job in a sandbox was not given {what}");
        return Err(ErrorBody::new(ErrorCode::Denied, message).hint(hint));
    }
    Ok(savers)
}

impl Named<'_> {
    fn is_given(&self, reading: &Reading, spec: &JobSpec) -> bool {
        let options = &spec.program.options;
        let has = |set: &FilesRef| options.sets().any(|own| own == *set);
        match *self {
            Self::Secret(name) => spec.secrets.values().any(|own| own == name),
            Self::Function(name) => options.allow_functions.iter().any(|own| own == name),
            Self::Image(image) => {
                image.digest().is_some() || options.image.as_ref().is_some_and(|own| own.name() == image.name())
            }
            // The ledger has replaced the names of a job's sets with their digests.
            Self::Set(FilesRef::Name { name, version }) => NameRecord::read(reading.records(), spec.team(), name)
                .is_some_and(|record| record.version(*version).is_some_and(|kept| has(&kept.digest.into()))),
            Self::Set(set @ FilesRef::SavedBy(_)) => has(set),
            Self::Set(FilesRef::Digest(_) | FilesRef::Joined(_)) => true,
            Self::Receiver(receiver) => {
                let secret = spec.notify_options.iter().flat_map(|options| &options.secret);
                spec.notify.iter().chain(secret).any(|own| own == receiver)
            }
            Self::AllSets | Self::JobsOfKey => false,
        }
    }
}

fn named_in(request: &Request) -> Vec<Named<'_>> {
    match request {
        Request::Step(StepRequest::Run(step)) => {
            let mut named: Vec<Named<'_>> = named_by(&step.job).collect();
            // A question runs nothing, whichever function it names.
            named.retain(|named| step.question.is_none() || !matches!(named, Named::Function(_)));
            named.extend(step.undo.as_deref().into_iter().flat_map(named_by));
            named
        }
        Request::Step(StepRequest::Local(step)) => step.undo.as_deref().into_iter().flat_map(named_by).collect(),
        Request::Files(request) => match request {
            FilesRequest::Info(set) => vec![Named::Set(set)],
            FilesRequest::Entries(query) => vec![Named::Set(&query.set)],
            FilesRequest::Sign(asked) => vec![Named::Set(&asked.set)],
            FilesRequest::Offer { .. }
            | FilesRequest::Missing(_)
            | FilesRequest::Put(_)
            | FilesRequest::Commit(_)
            | FilesRequest::PutTimes { .. }
            | FilesRequest::ReadTimes(_)
            | FilesRequest::ReadList { .. }
            | FilesRequest::ReadPieces { .. }
            | FilesRequest::ReadFile(_) => Vec::new(),
            _ => vec![Named::AllSets],
        },
        _ => Vec::new(),
    }
}

fn named_by(job: &JobRequest) -> impl Iterator<Item = Named<'_>> {
    let secrets = job.secrets.values().map(|name| Named::Secret(name));
    let sets = job.files.iter().map(|files| Named::Set(&files.set));
    let others = [
        job.function.as_ref().map(|function| Named::Function(&function.name)),
        job.image.as_deref().map(Named::Image),
        job.notify.as_deref().map(Named::Receiver),
        job.notify_secret.as_deref().map(Named::Receiver),
        (job.function.is_none() && (job.replace || job.debounce_ms.is_some())).then_some(Named::JobsOfKey),
    ];
    secrets.chain(sets).chain(others.into_iter().flatten())
}
