//! R124: refuses requests that would give a restricted secret to a job that may not use it.
//!
//! For most requests this only reports early what the start of the attempt would find. For steps, for the tokens of jobs, for
//! notifications and for commands inside a job it is the only check, because no record says who has sent those.

use quorla_api::{
    DefinitionChange, DefinitionRequest, ErrorBody, ErrorCode, JobId, JobRequest, ReadLevel, Reply, Request,
    StepRequest,
};
use quorla_ledger::{
    Ledger,
    ids::{Principal, TeamId},
    record::JobRecord,
    secret::{Restriction, SecretRecord},
    spec::JobSpec,
    tables,
};
use quorla_node_http::front::Caller;
use quorla_node_network::endpoint::ClientCredential;

use crate::{handle::LedgerHandle, reading::Reading, result::ApiResult, scope::Scope, secret::users::secrets_of};

/// Who asks.
#[derive(Clone, Copy)]
pub(crate) struct Sender {
    principal: Principal,
    /// The job whose token it is.
    job: Option<JobId>,
}

/// The jobs of a batch that were refused, by their positions.
#[derive(Default)]
pub(crate) struct RefusedSubmits(Vec<(usize, ErrorBody)>);

/// What a request asks for.
#[derive(Clone, Copy)]
enum Purpose<'r> {
    Submit(&'r JobRequest),
    /// The step and its undo, and the job whose secrets their commands inherit.
    Step {
        jobs: [Option<&'r JobRequest>; 2],
        giver: JobId,
    },
    Retry {
        of: JobId,
        has_input: bool,
    },
    Apply(&'r quorla_api::Definition),
    Rollback {
        name: &'r str,
        to: Option<u32>,
    },
    Run(&'r str),
    /// A retry of this run on the current version of its definition, which is like a new run.
    RunLatest(JobId),
    /// A command inside this job, which gets the job's secrets.
    Exec(JobId, TeamId),
}

/// Checks a request. Of a batch, it takes out the jobs that are refused, because they are independent of each other.
pub(crate) async fn check(
    ledger: &LedgerHandle,
    caller: &Caller,
    scope: Scope,
    request: &mut Request,
) -> ApiResult<RefusedSubmits> {
    let attempt = request.describe();
    let sender = Sender::of(caller);
    let mut refused = Vec::new();
    for (position, purpose) in purposes(request).into_iter().enumerate() {
        if !purpose.may_name_secrets() {
            continue;
        }
        match check_freshly(ledger, scope, attempt, sender, purpose).await {
            Err(error) if error.code == ErrorCode::Denied && matches!(request, Request::SubmitMany(_)) => {
                refused.push((position, error));
            }
            checked => checked?,
        }
    }
    if let Request::SubmitMany(submits) = request {
        refused.iter().rev().for_each(|(position, _)| drop(submits.remove(*position)));
    }
    Ok(RefusedSubmits(refused))
}

/// Whether [`check`] has anything to do. Most requests name no secret, and cost no read.
pub(crate) fn is_needed(request: &Request) -> bool {
    let names = |job: &JobRequest| Purpose::Submit(job).may_name_secrets();
    match request {
        Request::Submit(submit) | Request::Run(submit) => names(&submit.job),
        Request::SubmitMany(submits) => submits.iter().any(|submit| names(&submit.job)),
        _ => purposes(request).into_iter().any(Purpose::may_name_secrets),
    }
}

/// Checks the retry of one job, in a reading of its team.
pub(crate) fn check_retry(ledger: &LedgerHandle, reading: &Reading, sender: Sender, of: JobId) -> ApiResult<()> {
    let purpose = Purpose::Retry { of, has_input: false };
    judge(ledger, reading, "retry a job", sender, purpose, &purpose.secrets(reading)?.unwrap_or_default())
}

/// Checks a command or keystrokes inside a job. Being the author of a named definition is not enough.
pub(crate) fn check_exec(
    ledger: &LedgerHandle,
    reading: &Reading,
    attempt: &str,
    sender: Sender,
    job: &JobRecord,
) -> ApiResult<()> {
    let purpose = Purpose::Exec(job.id, job.team());
    judge(ledger, reading, attempt, sender, purpose, &purpose.secrets(reading)?.unwrap_or_default())
}

/// A confirmed read is left out where a later check makes up for it, so that submits stay fast and in order.
async fn check_freshly(
    ledger: &LedgerHandle,
    scope: Scope,
    attempt: &str,
    sender: Sender,
    purpose: Purpose<'_>,
) -> ApiResult<()> {
    let scope = scope.in_team(scope.team);
    let stale = ledger.read(scope, attempt, ReadLevel::Stale).await?;
    if let Some(names) = purpose.secrets(&stale)? {
        let is_checked_later = sender.job.is_none() && matches!(purpose, Purpose::Submit(_));
        if names.is_empty() || (is_checked_later && judge(ledger, &stale, attempt, sender, purpose, &names).is_ok()) {
            return Ok(());
        }
    }
    drop(stale);
    let reading = ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
    // What does not exist is refused by the request itself.
    judge(ledger, &reading, attempt, sender, purpose, &purpose.secrets(&reading)?.unwrap_or_default())
}

fn judge(
    ledger: &LedgerHandle,
    reading: &Reading,
    attempt: &str,
    sender: Sender,
    purpose: Purpose<'_>,
    names: &[String],
) -> ApiResult<()> {
    let team = if let Purpose::Exec(_, team) = purpose { team } else { reading.team() };
    let definition = if let Purpose::RunLatest(run) = purpose { definition_of(reading, run)? } else { None };
    for name in names {
        let secret: Option<SecretRecord> = reading.record(&tables::secret(team, name))?;
        let Some(restriction) = secret.and_then(|secret| secret.restriction) else { continue };
        // A job acts for its submitter, but other people can make it run their steps. So it passes on only what it has.
        let may_pass = match sender.job {
            Some(job) => {
                reading.spec_of(job)?.is_some_and(|spec| spec.secrets.values().any(|own| own == name))
                    && ledger.inspect(|ledger| restriction.allows_job(ledger, reading.records(), job))
            }
            None => true,
        };
        let is_part_of_run = match purpose {
            Purpose::Retry { of, has_input: true } => reading.spec_of(of)?.and_then(|spec| spec.origin?.run).is_some(),
            _ => false,
        };
        let is_allowed = |ledger: &Ledger| {
            let is_named = may_pass && restriction.names_token(ledger, sender.principal);
            let may_change = |name| may_pass && restriction.allows_change(ledger, name, sender.principal);
            match purpose {
                Purpose::Submit(_) => is_named,
                Purpose::Step { .. } | Purpose::Exec(..) => is_named || (may_pass && sender.job.is_some()),
                // The input of a run is the caller's choice, but that of its steps is the definition's.
                Purpose::Retry { of, .. } => {
                    is_named || (!is_part_of_run && restriction.allows_definition_of(ledger, reading.records(), of))
                }
                Purpose::Apply(definition) => may_change(definition.name.as_str()),
                Purpose::Rollback { name, .. } => may_change(name),
                Purpose::Run(name) => is_named || restriction.names_definition(name),
                Purpose::RunLatest(_) => {
                    is_named || definition.as_deref().is_some_and(|name| restriction.names_definition(name))
                }
            }
        };
        if !ledger.inspect(is_allowed) {
            return Err(denied(attempt, name, &restriction, purpose, may_pass));
        }
    }
    Ok(())
}

fn denied(attempt: &str, secret: &str, restriction: &Restriction, purpose: Purpose<'_>, may_pass: bool) -> ErrorBody {
    let changed = match purpose {
        Purpose::Apply(definition) => Some(definition.name.as_str()),
        Purpose::Rollback { name, .. } => Some(name),
        _ => None,
    };
    let hint = match changed {
        _ if !may_pass => "A job passes on such a secret only if it has the secret itself.".to_owned(),
        Some(name) if restriction.names_definition(name) => {
            "Only administrators and the tokens that the secret names may change this definition.".to_owned()
        }
        _ => format!("An administrator can name others: quorla secret restrict {secret} --help"),
    };
    let message = format!("{attempt}: the secret {secret} is only for {}", restriction.users);
    ErrorBody::new(ErrorCode::Denied, message).hint(hint)
}

fn purposes(request: &Request) -> Vec<Purpose<'_>> {
    match request {
        Request::Submit(submit) | Request::Run(submit) => vec![Purpose::Submit(&submit.job)],
        Request::SubmitMany(submits) => submits.iter().map(|submit| Purpose::Submit(&submit.job)).collect(),
        Request::SubmitArray(submit) => vec![Purpose::Submit(&submit.job)],
        Request::SubmitGraph(graph) => graph.jobs.iter().map(|one| Purpose::Submit(&one.job)).collect(),
        Request::Retry(retry) => vec![Purpose::Retry { of: retry.of, has_input: false }],
        Request::Step(StepRequest::Run(step)) => {
            let jobs = [step.question.is_none().then_some(&step.job), step.undo.as_deref()];
            vec![Purpose::Step { jobs, giver: step.inherits.unwrap_or(step.requester) }]
        }
        Request::Step(StepRequest::Local(step)) => {
            vec![Purpose::Step { jobs: [None, step.undo.as_deref()], giver: step.inherits.unwrap_or(step.requester) }]
        }
        Request::Definition(DefinitionRequest::Retry(retry)) if retry.options.latest => {
            vec![Purpose::RunLatest(retry.of)]
        }
        Request::Definition(DefinitionRequest::Retry(retry)) => {
            vec![Purpose::Retry { of: retry.of, has_input: retry.input.is_some() }]
        }
        Request::Definition(DefinitionRequest::Apply(apply)) => vec![Purpose::Apply(&apply.definition)],
        Request::Definition(DefinitionRequest::Run(run)) => vec![Purpose::Run(&run.name)],
        Request::Definition(DefinitionRequest::Change(asked)) => match asked.change {
            DefinitionChange::Rollback { to } => vec![Purpose::Rollback { name: &asked.name, to }],
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

impl Purpose<'_> {
    fn may_name_secrets(self) -> bool {
        match self {
            Self::Submit(job) => named_by(job).next().is_some(),
            Self::Step { jobs, .. } => {
                jobs.into_iter().flatten().any(|job| inherits(job) || named_by(job).next().is_some())
            }
            Self::Retry { .. }
            | Self::Apply(_)
            | Self::Rollback { .. }
            | Self::Run(_)
            | Self::RunLatest(_)
            | Self::Exec(..) => true,
        }
    }

    /// The names of the secrets that it would use. `None` if a record that says so is not in this reading.
    fn secrets(self, reading: &Reading) -> ApiResult<Option<Vec<String>>> {
        let mut names: Vec<String> = Vec::new();
        match self {
            Self::Submit(job) => names.extend(named_by(job).cloned()),
            Self::Step { jobs, giver } => {
                names.extend(jobs.into_iter().flatten().flat_map(named_by).cloned());
                if jobs.into_iter().flatten().any(inherits) {
                    let Some(spec) = reading.spec_of(giver)? else { return Ok(None) };
                    names.extend(spec.secrets.into_values());
                }
            }
            Self::Retry { of, .. } => {
                let Some(spec) = reading.spec_of(of)? else { return Ok(None) };
                let plan = if spec.origin.is_some() { reading.run_plan(of)? } else { Vec::new() };
                names.extend(plan.into_iter().map(|step| step.spec).chain([spec]).flat_map(stored_in));
            }
            Self::Apply(definition) => names.extend(secrets_of(definition).cloned()),
            Self::Rollback { name, to } => {
                let Some(record) = reading.definition(name)? else { return Ok(None) };
                for version in to.map_or(record.version.saturating_sub(1)..=record.version, |to| to..=to) {
                    let kept = reading.definition_version(name, version)?;
                    names.extend(kept.iter().flat_map(|kept| secrets_of(&kept.template.definition)).cloned());
                }
            }
            Self::Run(name) => {
                let Some(record) = reading.definition(name)? else { return Ok(None) };
                let kept = reading.definition_version(name, record.version)?;
                names.extend(kept.iter().flat_map(|kept| kept.template.definition.jobs()).flat_map(named_by).cloned());
            }
            Self::RunLatest(run) => {
                let Some(name) = definition_of(reading, run)? else { return Ok(None) };
                return Purpose::Run(&name).secrets(reading);
            }
            Self::Exec(job, _) => {
                names.extend(reading.spec_of(job)?.into_iter().flat_map(|spec| spec.secrets.into_values()))
            }
        }
        names.sort_unstable();
        names.dedup();
        Ok(Some(names))
    }
}

impl Sender {
    pub(crate) fn of(caller: &Caller) -> Self {
        let job = if let ClientCredential::Job(job) = &caller.peer.shown { Some(job.requester.job) } else { None };
        Self { principal: caller.principal, job }
    }
}

impl RefusedSubmits {
    /// Puts the refusals among the outcomes of the other jobs.
    pub(crate) fn add_to(self, reply: &mut Reply) {
        let Reply::SubmittedMany(outcomes) = reply else { return };
        self.0.into_iter().for_each(|(position, error)| outcomes.insert(position, Err(error)));
    }
}

fn definition_of(reading: &Reading, run: JobId) -> ApiResult<Option<String>> {
    Ok(reading.spec_of(run)?.and_then(|spec| spec.origin).map(|origin| origin.definition))
}

fn named_by(job: &JobRequest) -> impl Iterator<Item = &String> {
    job.secrets.values().chain(&job.notify_secret)
}

fn stored_in(spec: JobSpec) -> impl Iterator<Item = String> {
    spec.secrets.into_values().chain(spec.notify_options.and_then(|options| options.secret))
}

/// A step that asks for a sandbox inherits no secrets, and a call has none.
fn inherits(step: &JobRequest) -> bool {
    step.function.is_none() && !step.is_sandboxed()
}
