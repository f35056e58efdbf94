//! The exit codes, and which result leads to which. docs/reference/jobs.md lists them.

use std::process::ExitCode;

use quorla_client::{AttemptOutcome, Error, ErrorBody, ErrorCode, JobState, JobView};

/// The exit code of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exit(pub u8);

impl Exit {
    /// Success.
    pub const OK: Self = Self(0);
    /// Any other failure.
    pub const OTHER: Self = Self(1);
    /// The command line is invalid.
    pub const USAGE: Self = Self(2);
    /// The object does not exist.
    pub const NOT_FOUND: Self = Self(3);
    /// The request is not permitted.
    pub const DENIED: Self = Self(4);
    /// An idempotency key is in use for another request, or the state of the object does not permit the request.
    pub const CONFLICT: Self = Self(5);
    /// There is no quorum, or no node can be reached. A retry may help.
    pub const UNAVAILABLE: Self = Self(6);
    /// The timeout of a wait has expired.
    pub const WAIT_TIMED_OUT: Self = Self(7);
    /// A limit is exceeded.
    pub const LIMITED: Self = Self(8);
    /// The outcome is unknown.
    pub const UNKNOWN: Self = Self(9);
    /// The job failed.
    pub const JOB_FAILED: Self = Self(10);
    /// The job was cancelled.
    pub const JOB_CANCELLED: Self = Self(11);
    /// The job's deadline passed.
    pub const DEADLINE: Self = Self(12);
    /// `job run`: a deadline passed.
    pub const RUN_DEADLINE: Self = Self(124);
    /// `job run`: the command itself failed, not the job.
    pub const RUN_FAILED: Self = Self(125);
    /// `job run`: the command could not be started.
    pub const RUN_NOT_STARTED: Self = Self(126);
    /// `job run`: the program does not exist.
    pub const RUN_NOT_FOUND: Self = Self(127);
    /// Interrupted; `job run`: the job was cancelled.
    pub const INTERRUPTED: Self = Self(130);

    /// The exit code for a failed request.
    #[must_use]
    pub fn of_error(error: &Error) -> Self {
        match error {
            Error::Refused(body) | Error::NotNow(body) => Self::of_refusal(body),
            Error::OutcomeUnknown { .. } => Self::UNKNOWN,
            Error::Unavailable { .. } => Self::UNAVAILABLE,
            Error::WaitTimedOut { .. } | Error::NodeWaitTimedOut { .. } => Self::WAIT_TIMED_OUT,
            Error::NodeUndrained { .. } => Self::CONFLICT,
            Error::EventMissed { .. } => Self::OTHER,
            Error::PrefixAmbiguous { .. } | Error::ReadJob(_) => Self::USAGE,
            Error::HandshakeRefused { .. } => Self::DENIED,
            Error::Files(_) => match error.code() {
                "limit_exceeded" => Self::LIMITED,
                "not_found" => Self::NOT_FOUND,
                "invalid_request" => Self::USAGE,
                "file_changed" => Self::CONFLICT,
                _ => Self::OTHER,
            },
            Error::Setup(quorla_client::SetupError::NoProfile { .. }) => Self::UNAVAILABLE,
            _ => Self::OTHER,
        }
    }

    fn of_refusal(body: &ErrorBody) -> Self {
        match body.code {
            ErrorCode::InvalidRequest | ErrorCode::UnknownField | ErrorCode::PrefixAmbiguous => Self::USAGE,
            ErrorCode::NotFound | ErrorCode::EventsCompacted => Self::NOT_FOUND,
            ErrorCode::Denied => Self::DENIED,
            ErrorCode::IdempotencyConflict | ErrorCode::JobHasEnded | ErrorCode::JobHasNotEnded => Self::CONFLICT,
            ErrorCode::NodeVotes | ErrorCode::NodeIsUp => Self::CONFLICT,
            ErrorCode::AttemptIsOver | ErrorCode::StepDiffers | ErrorCode::SchemaDiffers => Self::CONFLICT,
            ErrorCode::DefinitionChanged => Self::CONFLICT,
            ErrorCode::NotLeader | ErrorCode::NoQuorum | ErrorCode::ShuttingDown | ErrorCode::NodeIsAway => {
                Self::UNAVAILABLE
            }
            ErrorCode::LimitExceeded | ErrorCode::QuotaExceeded | ErrorCode::Overloaded | ErrorCode::DiskIsLow => {
                Self::LIMITED
            }
            ErrorCode::BudgetExceeded => Self::LIMITED,
            ErrorCode::OutcomeUnknown => Self::UNKNOWN,
            _ => Self::OTHER,
        }
    }

    /// The code of `job wait` for a job that has ended.
    #[must_use]
    pub const fn of_ended(state: JobState) -> Self {
        match state {
            JobState::Succeeded => Self::OK,
            JobState::Cancelled => Self::JOB_CANCELLED,
            JobState::DeadlineExceeded => Self::DEADLINE,
            _ => Self::JOB_FAILED,
        }
    }

    /// The code of `job run`: the exit code of the job, if it has one.
    #[must_use]
    pub fn of_run(job: &JobView) -> Self {
        match job.state {
            JobState::Succeeded => return Self::OK,
            JobState::Cancelled => return Self::INTERRUPTED,
            JobState::DeadlineExceeded => return Self::RUN_DEADLINE,
            _ => {}
        }
        let Some(attempt) = job.attempts.last() else {
            return Self::RUN_FAILED;
        };
        let code = |number: Option<i32>| number.and_then(|number| u8::try_from(number).ok());
        match attempt.outcome {
            AttemptOutcome::TimedOut => Self::RUN_DEADLINE,
            AttemptOutcome::NotStarted => code(attempt.exit_code).map_or(Self::RUN_NOT_STARTED, Self),
            AttemptOutcome::Signalled | AttemptOutcome::Oom | AttemptOutcome::DirectoryFull => {
                code(attempt.signal.map(|signal| signal.saturating_add(128))).map_or(Self::RUN_FAILED, Self)
            }
            _ => code(attempt.exit_code).map_or(Self::RUN_FAILED, Self),
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit.0)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use quorla_client::{AttemptView, JobId};

    use super::{AttemptOutcome, Exit, JobState, JobView};

    fn job(state: JobState, outcome: AttemptOutcome, exit_code: Option<i32>, signal: Option<i32>) -> JobView {
        let attempt = AttemptView {
            number: 1,
            fence: 1,
            node: "n1".into(),
            outcome,
            exit_code,
            signal,
            reason: None,
            assigned_ms: 0,
            ended_ms: Some(1),
            usage: None,
            progress: None,
            resumes: false,
            cost: None,
            budget_met: None,
            network: None,
            saved: None,
        };
        JobView {
            submitted_by: None,
            masked: Vec::new(),
            id: JobId::from_parts(1, 1),
            name: "job".into(),
            command: vec!["true".into()],
            state,
            until_ms: None,
            reason: None,
            queue: "default".into(),
            priority: 50,
            labels: BTreeMap::new(),
            terms: None,
            retry_of: None,
            submitted_ms: 0,
            started_ms: None,
            ended_ms: None,
            node: None,
            attempts_total: 1,
            attempts: vec![attempt],
            tasks: None,
            paused: None,
            function: None,
            result: None,
            phase: None,
            step_of: None,
            steps: 0,
            question: None,
            saved: None,
            origin: None,
            run_steps: Vec::new(),
            replaced_by: None,
            cached_from: None,
            cached_tasks: None,
            workspace: None,
            progress: None,
            not_cached: None,
            failure: None,
            left_out_steps: Vec::new(),
            kept_failures: Vec::new(),
            has_reused_turns: false,
            retried_by: None,
            cost: None,
            continues: None,
            continued_as: None,
            team: None,
            trace: None,
        }
    }

    #[test]
    fn a_node_that_was_given_back_meanwhile_is_a_conflict() {
        let error = quorla_client::Error::NodeUndrained { node: "n1".into() };
        assert_eq!(Exit::of_error(&error), Exit::CONFLICT);
    }

    #[test]
    fn run_passes_the_jobs_own_code_through() {
        let rows = [
            (JobState::Succeeded, AttemptOutcome::Succeeded, Some(0), None, 0),
            (JobState::Failed, AttemptOutcome::Failed, Some(7), None, 7),
            (JobState::Failed, AttemptOutcome::Signalled, None, Some(9), 137),
            (JobState::Failed, AttemptOutcome::Oom, None, Some(9), 137),
            (JobState::Failed, AttemptOutcome::DirectoryFull, None, Some(9), 137),
            (JobState::Failed, AttemptOutcome::NotStarted, Some(127), None, 127),
            (JobState::Failed, AttemptOutcome::NotStarted, None, None, 126),
            (JobState::Failed, AttemptOutcome::TimedOut, None, Some(15), 124),
            (JobState::Failed, AttemptOutcome::Lost, None, None, 125),
            (JobState::DeadlineExceeded, AttemptOutcome::Failed, Some(3), None, 124),
            (JobState::Cancelled, AttemptOutcome::Cancelled, None, Some(15), 130),
        ];
        for (state, outcome, exit_code, signal, expected) in rows {
            assert_eq!(Exit::of_run(&job(state, outcome, exit_code, signal)), Exit(expected), "{state} {outcome}");
        }
    }

    #[test]
    fn wait_never_says_ok_for_a_job_that_failed() {
        for state in JobState::ALL.into_iter().filter(|state| *state != JobState::Succeeded) {
            assert_ne!(Exit::of_ended(state), Exit::OK, "{state}");
        }
    }
}
