//! The outcome of an attempt, as clients see it.

use quorla_api::AttemptOutcome;
use quorla_ledger::{
    outcome::{Exit, StartFailure, StopCause},
    record::{Course, JobState},
};

use super::{IDLE, OUT_OF_MEMORY, cause};

/// The kernel sends this to a job that exceeds its memory, and a node sends it to a job whose directory is full.
const SIGKILL: i32 = 9;

pub(super) const fn outcome_of(course: &Course, job: &JobState) -> AttemptOutcome {
    match course {
        Course::Open if matches!(job, JobState::Stopping { .. }) => AttemptOutcome::Stopping,
        Course::Open => AttemptOutcome::Running,
        Course::Lost { .. } => AttemptOutcome::Lost,
        Course::Ended { end, stopped, .. } => outcome(&end.exit, *stopped),
    }
}

const fn outcome(exit: &Exit, stopped: Option<StopCause>) -> AttemptOutcome {
    match (stopped, exit) {
        (Some(StopCause::Cancel), _) => AttemptOutcome::Cancelled,
        (Some(StopCause::Drain | StopCause::Wait), _) => AttemptOutcome::Moved,
        (Some(_), _) | (None, Exit::Idle) => AttemptOutcome::TimedOut,
        (None, Exit::Code(0)) => AttemptOutcome::Succeeded,
        (None, Exit::Code(_)) => AttemptOutcome::Failed,
        (None, Exit::Signal(_)) => AttemptOutcome::Signalled,
        (None, Exit::NotStarted { .. }) => AttemptOutcome::NotStarted,
        (None, Exit::GivenUp) => AttemptOutcome::Lost,
        (None, Exit::OutputFailed { .. } | Exit::SaveFailed { .. }) => AttemptOutcome::OutputFailed,
        (None, Exit::OutOfMemory) => AttemptOutcome::Oom,
        (None, Exit::DirectoryFull { .. }) => AttemptOutcome::DirectoryFull,
    }
}

pub(super) fn ended_at(course: &Course) -> Option<u64> {
    match course {
        Course::Open => None,
        Course::Lost { at } | Course::Ended { at, .. } => Some(at.0),
    }
}

/// As a shell would say it: 127 for a missing program, 126 for one that may not run.
pub(super) fn exit_code(course: &Course) -> Option<i32> {
    let Course::Ended { end, .. } = course else { return None };
    match &end.exit {
        Exit::Code(code) => Some((*code).into()),
        Exit::NotStarted { cause: StartFailure::NotFound, .. } => Some(127),
        Exit::NotStarted { .. } => Some(126),
        Exit::Signal(_)
        | Exit::GivenUp
        | Exit::OutputFailed { .. }
        | Exit::SaveFailed { .. }
        | Exit::OutOfMemory
        | Exit::Idle
        | Exit::DirectoryFull { .. } => None,
    }
}

pub(super) fn signal(course: &Course) -> Option<i32> {
    match course {
        Course::Ended { end, .. } => match end.exit {
            Exit::Signal(signal) => Some(signal.into()),
            Exit::OutOfMemory | Exit::DirectoryFull { .. } => Some(SIGKILL),
            _ => None,
        },
        _ => None,
    }
}

pub(super) fn attempt_reason(course: &Course) -> Option<String> {
    let Course::Ended { end, stopped, .. } = course else { return None };
    match &end.exit {
        _ if *stopped == Some(StopCause::Wait) => Some(cause(StopCause::Wait).into()),
        Exit::NotStarted { message, .. }
        | Exit::OutputFailed { message }
        | Exit::DirectoryFull { message }
        | Exit::SaveFailed { message } => Some(message.clone()),
        Exit::GivenUp => {
            Some("its node or worker was stopping, out of touch with the cluster, or out of memory".into())
        }
        Exit::OutOfMemory => Some(OUT_OF_MEMORY.into()),
        Exit::Idle => Some(IDLE.into()),
        _ => None,
    }
}
