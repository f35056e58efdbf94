//! What the token of a job in a sandbox allows (R79): steps, questions, files and model requests. With more, the job could
//! start a program outside of its sandbox. New requests are refused until they are listed here.

mod given;

use quorla_api::{
    Access, CostRequest, ErrorBody, ErrorCode, FilesRequest, FunctionRequest, JobId, ModelRequest, ReadLevel, Request,
    StepRequest, TrialRequest,
};
use quorla_node_http::front::Caller;
use quorla_node_network::endpoint::{ClientCredential, JobPeer, SandboxOccupant};

use crate::{handle::LedgerHandle, result::ApiResult, scope::Scope};

/// The decision on a request from a sandbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Allowed,
    /// It is allowed if this job is the caller's own, or one of its steps.
    About(JobId),
    Refused,
}

/// Refuses what a job in a sandbox may not ask, and keeps its steps in the sandbox. Other callers pass.
pub(super) async fn confine(
    ledger: &LedgerHandle,
    caller: &Caller,
    scope: Scope,
    request: &mut Request,
) -> ApiResult<()> {
    let ClientCredential::Job(JobPeer { requester, sandbox, .. }) = &caller.peer.shown else { return Ok(()) };
    // A connection that began before this node had the ledger does not know about the sandbox.
    let in_ledger = || ledger.inspect(|ledger| SandboxOccupant::of(ledger.running(requester.job)?));
    let Some(sandbox) = sandbox.or_else(in_ledger) else { return Ok(()) };
    let own = requester.job;
    let attempt = request.operation().attempt;
    if names_workspace(request) {
        let message = format!("{attempt}: a job in a sandbox can't choose a workspace");
        return Err(ErrorBody::new(ErrorCode::Denied, message).hint("Let the step save its files with `save`."));
    }
    let mut is_allowed = match judge(own, sandbox, request) {
        Verdict::Allowed => true,
        Verdict::About(job) => job == own || Box::pin(is_step_of(ledger, scope, attempt, own, sandbox, job)).await?,
        Verdict::Refused => false,
    };
    if is_allowed {
        for job in Box::pin(given::check(ledger, scope, own, request)).await? {
            is_allowed &= job == own || Box::pin(is_step_of(ledger, scope, attempt, own, sandbox, job)).await?;
        }
    }
    if is_allowed {
        return Ok(());
    }
    let message = format!("{attempt}: a job in a sandbox can only use its own steps, questions, files and models");
    Err(ErrorBody::new(ErrorCode::Denied, message)
        .hint("Request a step, which stays in the sandbox. A worker in a sandbox must be a service."))
}

/// For an instance, whose worker runs the calls of any client, all calls and steps count. It learns only the ids of its
/// own.
async fn is_step_of(
    ledger: &LedgerHandle,
    scope: Scope,
    attempt: &str,
    own: JobId,
    sandbox: SandboxOccupant,
    job: JobId,
) -> ApiResult<bool> {
    for level in [ReadLevel::Stale, ReadLevel::Linearizable] {
        let reading = ledger.read(scope, attempt, level).await?;
        let Some((own, record)) = reading.job(own)?.zip(reading.job(job)?) else { continue };
        return Ok(match sandbox {
            SandboxOccupant::Job => record.step_of().is_some_and(|of| of.list == own.step_list()),
            SandboxOccupant::Instance => record.step_of().is_some() || record.demand.calls_function(),
        });
    }
    Ok(false)
}

/// A workspace is a named set, which jobs outside of the sandbox may run.
fn names_workspace(request: &Request) -> bool {
    let (job, undo) = match request {
        Request::Step(StepRequest::Run(step)) => (Some(&step.job), step.undo.as_deref()),
        Request::Step(StepRequest::Local(step)) => (None, step.undo.as_deref()),
        _ => return false,
    };
    job.into_iter().chain(undo).any(|job| job.workspace.is_some())
}

fn judge(own: JobId, sandbox: SandboxOccupant, request: &mut Request) -> Verdict {
    let allowed_if = |holds: bool| if holds { Verdict::Allowed } else { Verdict::Refused };
    let is_instance = sandbox == SandboxOccupant::Instance;
    let of_attempt = |requester: JobId| allowed_if(requester == own || is_instance);
    if request.operation().access == Access::Anyone {
        return Verdict::Allowed;
    }
    match request {
        // R79: a command inherits the sandbox, whichever job the program names.
        Request::Step(StepRequest::Run(step)) => {
            step.inherits = Some(own);
            of_attempt(step.requester)
        }
        Request::Step(StepRequest::Local(step)) => {
            step.inherits = Some(own);
            of_attempt(step.requester)
        }
        Request::Step(StepRequest::Await(awaited)) => of_attempt(awaited.requester),
        Request::Step(StepRequest::Replay(asked) | StepRequest::ReplayInputs(asked)) => of_attempt(asked.requester),
        Request::Step(StepRequest::LeaveOut(told)) => of_attempt(told.requester),
        Request::Step(StepRequest::Order(order)) => of_attempt(order.requester),
        Request::Step(StepRequest::List(query)) => Verdict::About(query.job),
        Request::Wait(wait) => Verdict::About(wait.job),
        Request::Info(query) | Request::Explain(query) => Verdict::About(query.job),
        Request::Logs(query) => Verdict::About(query.job),
        Request::Value(query) => Verdict::About(query.job),
        Request::Follow(query) => Verdict::About(query.job),
        Request::Cancel(cancel) => Verdict::About(cancel.job),
        Request::Exec(asked) => Verdict::About(asked.job()),
        // Jobs outside the sandbox run the content of named sets.
        Request::Files(asked) => allowed_if(!matches!(asked, FilesRequest::ChangeName(_))),
        Request::Model(ModelRequest::Ask(asked)) => of_attempt(asked.attempt.map_or(own, |attempt| attempt.job)),
        Request::Model(ModelRequest::Show(job)) => Verdict::About(*job),
        Request::Model(_) | Request::Cost(CostRequest::Spend(_)) => Verdict::Allowed,
        // It only continues the plan that the job was submitted with.
        Request::Trial(TrialRequest::Advance) => Verdict::Allowed,
        Request::OpenWorker(_)
        | Request::TakeWork(_)
        | Request::ReportWork(_)
        | Request::ReportOutput(_)
        | Request::CloseWorker(_)
        | Request::Worker(_)
        // R51: its definition decides.
        | Request::Step(StepRequest::Answer(_))
        | Request::Function(FunctionRequest::Describe(_)) => allowed_if(is_instance),
        _ => Verdict::Refused,
    }
}

#[cfg(test)]
mod tests {
    use quorla_api::{JobRequest, RequestId, RunStep, Submit};

    use super::*;

    const OWN: JobId = JobId(1);
    const OTHER: JobId = JobId(2);

    fn step(requester: JobId, inherits: Option<JobId>) -> Request {
        Request::Step(StepRequest::Run(Box::new(RunStep {
            step_id: JobId(3),
            requester,
            fence: 1,
            count: 0,
            inherits,
            job: JobRequest::new(["true"]),
            timeout_ms: 0,
            question: None,
            when: None,
            undo: None,
            fingerprint: None,
            keeps_failure: false,
        })))
    }

    #[test]
    fn a_step_inherits_from_the_sandboxed_job_whichever_job_the_program_names() {
        for (sandbox, requester) in [(SandboxOccupant::Job, OWN), (SandboxOccupant::Instance, OTHER)] {
            for mut request in [step(requester, None), step(requester, Some(OTHER))] {
                assert_eq!(judge(OWN, sandbox, &mut request), Verdict::Allowed);
                assert_eq!(request, step(requester, Some(OWN)));
            }
        }
    }

    #[test]
    fn only_an_instance_may_be_a_worker_and_nothing_in_a_sandbox_may_submit() {
        let submit = Request::Submit(Box::new(Submit { job_id: OTHER, job: JobRequest::new(["true"]) }));
        for (mut request, expected) in [
            (submit, [Verdict::Refused, Verdict::Refused]),
            (Request::Tokens, [Verdict::Refused, Verdict::Refused]),
            (Request::CloseWorker(RequestId::from_u128(1)), [Verdict::Refused, Verdict::Allowed]),
            (step(OTHER, None), [Verdict::Refused, Verdict::Allowed]),
        ] {
            let verdicts =
                [SandboxOccupant::Job, SandboxOccupant::Instance].map(|sandbox| judge(OWN, sandbox, &mut request));
            assert_eq!(verdicts, expected, "{request:?}");
        }
    }
}
