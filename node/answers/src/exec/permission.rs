//! Who may run a command inside a job (R127). The command gets the job's secrets, user and token, so it needs the rights of
//! the person who chose the job's program. Calling a function, or starting the definition of another person, is not enough.

use quorla_api::{ErrorBody, ErrorCode, JobId, TokenRole, words::who};
use quorla_ledger::{ids::Principal, record::JobRecord};
use quorla_node_http::front::Caller;
use quorla_node_network::endpoint::{ClientCredential, JobPeer, SandboxOccupant};

use crate::{handle::LedgerHandle, people::name_of, reading::Reading, result::ApiResult, scope::Scope};

/// Refuses with the reason alone.
pub(super) fn check(
    ledger: &LedgerHandle,
    reading: &Reading,
    caller: &Caller,
    scope: Scope,
    job: &JobRecord,
) -> ApiResult<()> {
    let denied = |why: String| Err(ErrorBody::new(ErrorCode::Denied, why));
    let principal = caller.principal;
    if let ClientCredential::Job(own) = &caller.peer.shown {
        return match is_own_step(ledger, principal, own, job) && reaches_no_more(reading, job.id, own.requester.job)? {
            true => Ok(()),
            false => denied("the token of a job may do that only in its own steps".to_owned()),
        };
    }
    let runs_requester = |call| ledger.inspect(|ledger| ledger.own_worker_of(principal, call).is_some());
    if caller.peer.role == TokenRole::Admin || job.step_of().is_some_and(|of| runs_requester(of.job)) {
        return Ok(());
    }
    let author = match author(reading, scope, job)? {
        Ok(author) => author,
        Err(why) => return denied(format!("{why}, so only administrators may do that")),
    };
    let is_author = ledger.inspect(|ledger| match job.session() {
        Some(_) => ledger.owns_session(principal, job),
        None => ledger.counts_as_author(principal, author),
    });
    if is_author {
        return Ok(());
    }
    denied(format!("only {}, whose job it is, and administrators may do that", who(&name_of(ledger, author))))
}

/// Whether the caller's job has requested this step: by itself, or as the worker of a call.
fn is_own_step(ledger: &LedgerHandle, principal: Principal, own: &JobPeer, step: &JobRecord) -> bool {
    let Some(of) = step.step_of() else { return false };
    ledger.inspect(|ledger| {
        let Some(own) = ledger.running(own.requester.job) else { return false };
        let is_sandboxed = SandboxOccupant::of(own).is_some();
        // The worker of a plain job is known only by its principal. In a sandbox, only an instance can be a worker.
        let is_worker = ledger
            .own_worker_of(principal, of.job)
            .is_some_and(|worker| worker.instance.map_or(!is_sandboxed, |instance| instance.job == own.id));
        // R79: an earlier attempt of the call may have run outside of a sandbox.
        (of.job == own.id || is_worker) && (!is_sandboxed || step.demand.is_sandboxed())
    })
}

/// R79: an earlier attempt of a call may have run in a worker with a wider network.
fn reaches_no_more(reading: &Reading, step: JobId, own: JobId) -> ApiResult<bool> {
    // Only a job that has ended lacks its specification, and no command enters that or comes from it.
    let Some((step, own)) = reading.spec_of(step)?.zip(reading.spec_of(own)?) else { return Ok(true) };
    let [step, own] = [step.program.options, own.program.options];
    Ok(own.reaches_all_of(step.network, &step.hosts))
}

/// Who has submitted the job, or the script whose step it is, or has applied its definition; or why that gives no rights.
fn author(reading: &Reading, scope: Scope, job: &JobRecord) -> ApiResult<Result<Principal, &'static str>> {
    const GONE: &str = "its author is no longer known";
    if job.demand.calls_function() {
        return Ok(Err("a function has requested it"));
    }
    let Some(spec) = reading.spec_of(job.id)? else { return Ok(Err(GONE)) };
    // R72: a command could change a result that other jobs get.
    if spec.cache_ms.is_some() {
        return Ok(Err("its result goes into the cache"));
    }
    // An instance counts as submitted by the author of its version.
    if let Some(origin) = spec.origin.filter(|_| job.instance().is_none()) {
        let version = reading.definition_version(&origin.definition, origin.version)?;
        // A definition of another team, or a later one, can have the same name.
        let version = version.filter(|version| job.team() == scope.team && version.at <= job.submitted_at);
        return Ok(version.map(|version| version.by).ok_or(GONE));
    }
    match job.step_of() {
        Some(of) => reading.job(of.job)?.map_or(Ok(Err(GONE)), |requester| author(reading, scope, &requester)),
        None => Ok(Ok(job.principal)),
    }
}
