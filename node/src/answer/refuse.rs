//! From what the ledger and the consensus refuse to words for a client: a stable code, why, and what to try next.

use quorla_client::{ErrorBody, ErrorCode, JobId};
use quorla_ledger::{
    limits::{
        AFTER_MAX, ANSWER_BYTES_MAX, ARRAYS_MAX, DEMANDS_MAX, LIVE_JOBS_MAX, LIVE_TASKS_MAX, Limit, QUEUES_LIMITED_MAX,
        QUEUES_MAX, QUEUES_PAUSED_MAX, REVOCATIONS_MAX, STEP_DEPTH_MAX, STEPS_MAX, TOKENS_MAX, UPLOADS_MAX,
        UPLOADS_OF_ONE_MAX, VOTERS_MAX, WORKERS_MAX, WORKERS_OF_ONE_MAX,
    },
    record::JobState,
    reply::Refusal,
    spec::check::SpecFault,
};

/// When to ask again for what found no room: by then a leader has given up to a voter with some.
const DISK_RETRY_AFTER_MS: u64 = 1_000;
const DAY_MS: u64 = 86_400_000;

/// The ledger refused: `attempt` says what was tried, as in "submit a job".
pub fn refused(attempt: &str, refusal: &Refusal) -> ErrorBody {
    if let Refusal::Definition(refusal) = refusal {
        return super::definition::refuse::refused(attempt, refusal);
    }
    let (code, why) = explain(refusal);
    let body = ErrorBody::new(code, format!("{attempt}: {why}"));
    let body = match refusal {
        Refusal::DiskIsLow => body.retry_after_ms(DISK_RETRY_AFTER_MS),
        _ => body,
    };
    match hint(refusal) {
        Some(hint) => body.hint(hint),
        None => body,
    }
}

/// A reply that cannot answer what was asked: a bug, said without losing the connection.
pub(super) fn unexpected(attempt: &str) -> ErrorBody {
    ErrorBody::new(ErrorCode::Internal, format!("{attempt}: the ledger answered something else"))
        .hint("This is a bug in Quorla; the node's log has more.")
}

/// A job that is not there.
pub(super) fn unknown_job(attempt: &str, job: JobId) -> ErrorBody {
    ErrorBody::new(ErrorCode::NotFound, format!("{attempt}: there is no job {job}"))
        .hint("`quorla job list` shows the jobs that are kept; ended ones are removed after the retention.")
}

/// A job that is not there, or an array where one of its tasks is to be named.
pub(super) fn no_record(attempt: &str, job: JobId) -> ErrorBody {
    if !job.is_array() {
        return unknown_job(attempt, job);
    }
    ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {job} is an array, not one of its tasks"))
        .hint(format!("Name a task: {}/0. `quorla array status` shows the array.", job.short()))
}

/// An attempt that is not there.
pub(super) fn unknown_attempt(job: JobId, number: u32, made: u32) -> ErrorBody {
    let message = format!("read a job's output: job {job} has no attempt {number} that is kept; it made {made}");
    ErrorBody::new(ErrorCode::NotFound, message).hint("`quorla job history` shows its attempts.")
}

fn explain(refusal: &Refusal) -> (ErrorCode, String) {
    match refusal {
        Refusal::SpecIsInvalid(fault) => explain_fault(fault),
        Refusal::SubmitIsTooOld { oldest } => {
            (ErrorCode::SubmitIsTooOld, format!("its id is older than {oldest}, what the cluster remembers"))
        }
        Refusal::RequestIsFromFuture { now } => {
            (ErrorCode::RequestIsFromTheFuture, format!("its id was drawn after the cluster's time, {now}"))
        }
        Refusal::KeyConflicts { first } => (
            ErrorCode::IdempotencyConflict,
            format!("the id or idempotency key was used for another request, {}", first),
        ),
        Refusal::JobIsUnknown => (ErrorCode::NotFound, "there is no such job".into()),
        Refusal::JobHasEnded(state) => (ErrorCode::JobHasEnded, format!("it has {}", past(state))),
        Refusal::JobIsLive => (ErrorCode::JobHasNotEnded, "the job has not ended".into()),
        Refusal::LedgerIsFull => {
            (ErrorCode::Overloaded, format!("{LIVE_JOBS_MAX} jobs have not ended, which is the most there may be"))
        }
        Refusal::DemandsAreExhausted => (
            ErrorCode::Overloaded,
            format!("{DEMANDS_MAX} different demands are live, those of each queue by themselves, which is the most"),
        ),
        Refusal::ArraysAreExhausted => (
            ErrorCode::Overloaded,
            format!("{ARRAYS_MAX} arrays, or {LIVE_TASKS_MAX} tasks in arrays, have not ended, which is the most"),
        ),
        Refusal::UploadsAreExhausted => (
            ErrorCode::Overloaded,
            format!("{UPLOADS_MAX} uploads of items, or {UPLOADS_OF_ONE_MAX} of yours, are open"),
        ),
        Refusal::UploadIsAt { items } => (
            ErrorCode::InvalidRequest,
            format!("the upload has {items} items, which is not what this request goes on from or asks for"),
        ),
        Refusal::NothingToRetry => (ErrorCode::InvalidRequest, "every task of the array succeeded".into()),
        Refusal::IdIsOfAnotherKind => {
            (ErrorCode::InvalidRequest, "the id is an array's where a job's belongs, or the other way round".into())
        }
        Refusal::TaskIsOfAnArray => {
            (ErrorCode::InvalidRequest, "it is a task, and tasks are paused together, with their array".into())
        }
        Refusal::QueuesAreExhausted => (
            ErrorCode::Overloaded,
            format!("{QUEUES_MAX} queues have jobs, are paused or have limits, which is the most there may be"),
        ),
        Refusal::PausedQueuesAreExhausted => {
            (ErrorCode::Overloaded, format!("{QUEUES_PAUSED_MAX} queues are paused, which is the most there may be"))
        }
        Refusal::LimitedQueuesAreExhausted => {
            (ErrorCode::Overloaded, format!("{QUEUES_LIMITED_MAX} queues have limits, which is the most there may be"))
        }
        Refusal::AfterIsUnknown { job } => {
            (ErrorCode::NotFound, format!("`after` names job {job}, which does not exist or is no longer kept"))
        }
        Refusal::NodeIsUnknown => (ErrorCode::NotFound, "there is no such node".into()),
        Refusal::DiskIsLow => {
            (ErrorCode::DiskIsLow, "the disk of the leader, or of most voters, is nearly full".into())
        }
        Refusal::LabelIsRegistered { label } => (
            ErrorCode::InvalidRequest,
            format!("the label {label:?} is of the node's own configuration, and can't be removed here"),
        ),
        Refusal::Secret(refusal) => super::secret::explain(*refusal),
        other => explain_step(other),
    }
}

/// What is about steps.
fn explain_step(refusal: &Refusal) -> (ErrorCode, String) {
    match refusal {
        Refusal::AttemptIsStale => {
            (ErrorCode::AttemptIsOver, "this attempt of the job has ended or is being stopped".into())
        }
        Refusal::StepDiffers { step } => (
            ErrorCode::StepDiffers,
            format!("the program has requested this step with another input before; see job {step}"),
        ),
        Refusal::StepsAreExhausted => (ErrorCode::LimitExceeded, format!("a job can have at most {STEPS_MAX} steps")),
        Refusal::StepIsTooDeep => {
            (ErrorCode::LimitExceeded, format!("steps can be nested at most {STEP_DEPTH_MAX} levels deep"))
        }
        Refusal::RetryIsLive { job } => (ErrorCode::JobHasNotEnded, format!("its retry, job {job}, has not ended")),
        Refusal::TaskHasNoSteps => (ErrorCode::InvalidRequest, "tasks of arrays can't request steps".into()),
        Refusal::JobAsksNothing => (ErrorCode::InvalidRequest, "the job is not waiting for an answer".into()),
        Refusal::AnswerIsNotAllowed => (
            ErrorCode::InvalidRequest,
            format!(
                "this answer is not allowed, or is longer than {ANSWER_BYTES_MAX} bytes; `quorla job info` shows the allowed ones"
            ),
        ),
        Refusal::AnswerIsTooLate => (ErrorCode::JobHasEnded, "the time for an answer is over".into()),
        Refusal::QuestionIsNotRetried => {
            (ErrorCode::InvalidRequest, "it is a question: retry the job that asked it".into())
        }
        Refusal::RequesterCannotHaveSteps => (
            ErrorCode::InvalidRequest,
            "sessions and jobs with `restart: never` or `always` can't request steps".into(),
        ),
        Refusal::KeyIsHeldAbove { job } => {
            (ErrorCode::InvalidRequest, format!("job {job}, which waits for this step, has the same key"))
        }
        Refusal::StepWaitsForRequester { step } => (
            ErrorCode::InvalidRequest,
            format!("the step {step} needs a key that it can't get before this job has ended"),
        ),
        Refusal::StateIsUnknown => (ErrorCode::NotFound, "the key or this version is unknown".into()),
        Refusal::StateIsInUse { job } => {
            (ErrorCode::JobHasNotEnded, format!("job {job} has begun with this state, and has not ended"))
        }
        other => explain_trust(other),
    }
}

/// What is about keys, tokens and who may come.
fn explain_trust(refusal: &Refusal) -> (ErrorCode, String) {
    match refusal {
        Refusal::RotationIsUnderWay => (
            ErrorCode::InvalidRequest,
            "a new root is on its way in, or the former one has not gone yet; there is one rotation at a time".into(),
        ),
        Refusal::RevocationsAreExhausted => {
            (ErrorCode::Overloaded, format!("{REVOCATIONS_MAX} keys are revoked, which is the most there may be"))
        }
        Refusal::KeyIsRevoked => (ErrorCode::Denied, "the key is revoked".into()),
        Refusal::VotersAreInvalid => {
            (ErrorCode::InvalidRequest, format!("the number of voters must be odd, and at most {VOTERS_MAX}"))
        }
        Refusal::NodeIsUp => (ErrorCode::NodeIsUp, "the node is up".into()),
        Refusal::CommandIsTooNew { node } => {
            (ErrorCode::VersionUnsupported, format!("{node} runs an older version, which does not know this"))
        }
        Refusal::NodeNameIsTaken => (ErrorCode::InvalidRequest, "another node has this name".into()),
        Refusal::WorkersAreExhausted => (
            ErrorCode::Overloaded,
            format!("{WORKERS_MAX} workers, or {WORKERS_OF_ONE_MAX} of yours, are connected, which is the most"),
        ),
        Refusal::TokenIsUnknown => {
            (ErrorCode::Denied, "the token is for something else, has expired or was revoked".into())
        }
        Refusal::TokenIsUsed { node } => (
            ErrorCode::Denied,
            format!("the token was used for the node {node}, which has another key; each is for one node"),
        ),
        Refusal::Token(refusal) => super::trust::token::explain(refusal),
        Refusal::TokenNameIsTaken => (ErrorCode::InvalidRequest, "another token has this name".into()),
        Refusal::TokensAreExhausted => {
            (ErrorCode::Overloaded, format!("there are {TOKENS_MAX} tokens, which is the most there may be"))
        }
        other => (ErrorCode::Internal, format!("the ledger refused: {other:?}")),
    }
}

fn explain_fault(fault: &SpecFault) -> (ErrorCode, String) {
    let why = match fault {
        SpecFault::TooMuch { limit, actual } => {
            let (actual, max) = (amount(*limit, *actual), amount(*limit, Limit::max(*limit)));
            return (ErrorCode::LimitExceeded, format!("{} is {actual}, at most {max} is accepted", named(*limit)));
        }
        SpecFault::CommandIsEmpty => "the command is empty".into(),
        SpecFault::SlotsAreZero => "a job needs at least one slot".into(),
        SpecFault::AttemptsAreZero => "a retry policy allows at least one attempt".into(),
        SpecFault::SignalIsZero => "the kill signal is 0".into(),
        SpecFault::NameIsInvalid(name) => {
            format!("the name {name:?} has characters that are not allowed: use letters, digits, spaces and . _ - / :")
        }
        SpecFault::KeyIsInvalid(key) => format!("{key:?} is no name of a label or variable"),
        SpecFault::HasNul => "a text holds a NUL byte".into(),
        SpecFault::PathIsRelative(path) => format!("the working directory {path:?} is not an absolute path"),
        SpecFault::TooLittle { limit, least, actual } => {
            return (ErrorCode::LimitExceeded, format!("{} is {actual}, at least {least} is accepted", named(*limit)));
        }
        SpecFault::UserIsInvalid(name) => format!("{name:?} is no user to run as"),
        SpecFault::VariableIsReserved(name) => format!("the variable {name} is set by Quorla alone"),
        SpecFault::TasksAreEmpty => "an array has at least one task, and its first index is not above its last".into(),
        SpecFault::LabelIsReserved(label) => format!("the label {label:?} is one that only nodes themselves set"),
        SpecFault::LabelIsAmbiguous(label) => format!("the label {label:?} is to be set and removed at once"),
        SpecFault::FunctionIsInvalid(function) => {
            format!("a constraint names the function {function}, and the job is no plain call of it")
        }
        SpecFault::JobKeyIsInvalid(key) => format!("the key {key:?} is empty, too long, or has a control character"),
        SpecFault::QueueLimitsAreInvalid => "the limits of the queue are zero or too high".into(),
        SpecFault::NotifyIsInvalid => "the URL in notify is malformed or too long".into(),
        SpecFault::SecretsAreInvalid => {
            "it has too many secrets, inherited ones included, or an invalid one".to_owned()
        }
        SpecFault::AfterIsInvalid => {
            format!(
                "steps can't have `after`; in other jobs it names at most {AFTER_MAX} jobs or arrays, but no tasks or steps"
            )
        }
        SpecFault::TtyIsInvalid => "arrays and steps can't have `tty`, and its settings must be valid".into(),
        SpecFault::ArrayNotifies => "an array can't have `notify`; make it a step of a definition that has".into(),
        SpecFault::RunningIsZero => "an array lets at least one task run at a time".into(),
    };
    (ErrorCode::InvalidRequest, why)
}

/// A span in whole days, rounded up: one that is too long is to look longer than the bound.
fn amount(limit: Limit, amount: u64) -> String {
    match limit {
        Limit::SpanMs => format!("{} days", amount.div_ceil(DAY_MS)),
        _ => amount.to_string(),
    }
}

/// The name of a bound as users know it.
const fn named(limit: Limit) -> &'static str {
    match limit {
        Limit::NameBytes => "the length of a name in bytes",
        Limit::Arguments => "the number of the command's words",
        Limit::ArgumentBytes => "the length of the command in bytes",
        Limit::EnvVars => "the number of environment variables",
        Limit::EnvBytes => "the size of the environment in bytes",
        Limit::PathBytes => "the length of the working directory in bytes",
        Limit::StdinBytes => "the standard input in bytes",
        Limit::Labels => "the number of labels",
        Limit::LabelBytes => "the length of a label in bytes",
        Limit::Constraints => "the number of constraints",
        Limit::ConstraintValues => "the number of values in a constraint",
        Limit::ConstraintBytes => "the size of the constraints in bytes",
        Limit::Priority => "the priority",
        Limit::Slots => "the number of slots",
        Limit::Attempts => "the number of attempts",
        Limit::RetryableExitCodes => "the number of retryable exit codes",
        Limit::JitterPercent => "the jitter in percent",
        Limit::SpanMs => "a span",
        Limit::OutputTailBytes => "the recorded output in bytes",
        Limit::IdempotencyKeyBytes => "the length of the idempotency key in bytes",
        Limit::Signal => "the kill signal",
        Limit::ReasonBytes => "the length of the reason in bytes",
        Limit::Tasks => "the number of an array's tasks, or its last index and one,",
        Limit::ItemBytes => "the length of an item in bytes",
        Limit::ItemsBytes => "the size of all items in bytes",
        Limit::ItemsAtOnce => "the number of items in one request",
        Limit::ItemsAtOnceBytes => "the size of the items in one request in bytes",
        Limit::CpuLimitMilli => "limits.cpu_milli",
        Limit::MemoryLimitBytes => "limits.memory_bytes",
        Limit::ProcessesLimit => "limits.processes",
        Limit::OpenFilesLimit => "limits.open_files",
        Limit::FileLimitBytes => "limits.file_bytes",
        Limit::CoreLimitBytes => "limits.core_bytes",
        Limit::UserBytes => "the length of run_as in bytes",
    }
}

const fn hint(refusal: &Refusal) -> Option<&'static str> {
    match refusal {
        Refusal::KeyConflicts { .. } => Some("Use another key, or submit the very same job."),
        Refusal::SubmitIsTooOld { .. } => Some("Look whether the job was accepted, then submit it anew."),
        Refusal::RequestIsFromFuture { .. } => Some("Set the clock of this machine."),
        Refusal::JobHasEnded(_) => {
            Some("`quorla job info` shows how; `quorla job retry`, or `quorla array retry`, submits it again.")
        }
        Refusal::JobIsLive | Refusal::RetryIsLive { .. } => Some("Cancel it first, or wait for its end."),
        Refusal::AttemptIsStale => Some("No action is needed."),
        Refusal::KeyIsHeldAbove { .. } | Refusal::StepWaitsForRequester { .. } => {
            Some("Use another key for the step, or none.")
        }
        Refusal::StateIsUnknown => Some("`quorla agent list` shows the keys, and `agent info` their versions."),
        Refusal::StateIsInUse { .. } => Some("Wait for its end, or cancel it."),
        Refusal::Token(refusal) => super::trust::token::hint(refusal),
        Refusal::StepDiffers { .. } => Some(
            "Give steps that do different things different names. If you have changed the program, cancel the job and retry it.",
        ),
        Refusal::JobIsUnknown => Some("`quorla job list` shows the jobs that are kept."),
        Refusal::LedgerIsFull => Some("Wait until jobs have ended."),
        Refusal::ArraysAreExhausted => Some("Wait until arrays have ended, or put many small ones into one."),
        Refusal::UploadsAreExhausted => Some("Wait until one became an array; those nobody goes on with are removed."),
        Refusal::UploadIsAt { .. } => Some("Submit the array anew; an upload that rests too long is removed."),
        Refusal::NothingToRetry => Some("`quorla array submit` runs all of it again."),
        Refusal::TaskIsOfAnArray => Some("`quorla array pause` holds the array; `quorla job cancel` stops the task."),
        Refusal::QueuesAreExhausted => Some("Wait until some are empty, or use fewer queues."),
        Refusal::PausedQueuesAreExhausted => Some("Resume one: quorla queue resume NAME"),
        Refusal::DiskIsLow => {
            Some("See whose: quorla node list. Free space there, or remove what is old; what runs goes on.")
        }
        Refusal::CommandIsTooNew { .. } => Some("Upgrade the other nodes first: quorla cluster upgrade check"),
        Refusal::NodeNameIsTaken => {
            Some("Set another node.name; or, if that node is gone for good, remove it first: quorla node remove NAME")
        }
        Refusal::WorkersAreExhausted => Some("Let some end, and give others more slots: quorla worker list"),
        Refusal::TokenIsUnknown | Refusal::TokenIsUsed { .. } => Some("Make another one: quorla cluster join-token"),
        Refusal::TokenNameIsTaken => Some("Use another name, or let it take the other's place: --replace"),
        Refusal::TokensAreExhausted => Some("Revoke some that nobody needs: quorla token list"),
        Refusal::RotationIsUnderWay => Some("See how far it is: quorla cluster ca"),
        Refusal::LabelIsRegistered { .. } => Some("Set it to another value, or change node.labels of the node."),
        Refusal::DemandsAreExhausted => Some("Let jobs share their resources and constraints."),
        _ => None,
    }
}

const fn past(state: &JobState) -> &'static str {
    match state {
        JobState::Succeeded { .. } => "succeeded",
        JobState::Failed { .. } => "failed",
        JobState::Cancelled { .. } => "been cancelled",
        JobState::DeadlineExceeded { .. } => "exceeded its deadline",
        _ => "not ended",
    }
}

/// Refuses what no honest question contains, before it is kept while a read waits (R21).
pub(super) fn bounded(attempt: &str, lengths: &[(&str, usize, usize)]) -> Result<(), ErrorBody> {
    let Some((what, length, most)) = lengths.iter().find(|(_, length, most)| length > most) else { return Ok(()) };
    let message = format!("{attempt}: the {what} is {length}, at most {most} is accepted");
    Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Ask for less at once."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_beyond_its_bound_is_told_in_days() {
        let fault = SpecFault::TooMuch { limit: Limit::SpanMs, actual: Limit::SpanMs.max() + 1 };
        let body = refused("make a token", &Refusal::SpecIsInvalid(fault));
        assert_eq!(body.message, "make a token: a span is 367 days, at most 366 days is accepted");
    }
}
