//! Steps: jobs that a running job requests. A program that begins again finds the steps that it had.
//!
//! A step is known by the job that requested it, its name, and how many steps of that name came before. The steps of a job
//! are numbered and form a list. The retry of a job takes the list over, so that it continues where the job failed.

use serde::{Deserialize, Serialize};

use crate::{
    apply::request,
    codec,
    ids::{Fence, JobId},
    record::{JobRecord, JobState},
    units::{Bytes, Millis},
};

/// Where a step belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepOf {
    /// The job that requested it.
    pub job: JobId,
    /// The list that it is in.
    pub list: JobId,
    /// Its number in the list.
    pub number: u32,
    /// How many jobs are above it: 1 for a step of a job that is no step.
    pub depth: u8,
}

/// The head of a list of steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepList {
    /// The job whose steps these are: the last one of its retries.
    pub holder: JobId,
    /// How many steps there are.
    pub steps: u32,
    /// Bytes of those that have ended, with their own steps.
    pub bytes: Bytes,
    /// Whether some of them have been removed, with which their job follows.
    pub expires: bool,
}

/// A step in its list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepRecord {
    /// Its name.
    pub name: String,
    /// How many steps of this name came before.
    pub count: u32,
    /// Digest of what it was to do.
    #[serde(with = "serde_bytes")]
    pub input: [u8; 16],
    /// The job that does it. If it ran again, the last one.
    pub job: JobId,
    /// The job that requested it last.
    pub requester: JobId,
    /// How many attempts of the requester had failed then.
    pub failed_attempts: u32,
}

/// The attempt that requests a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Requester {
    /// The job.
    pub job: JobId,
    /// Its attempt.
    pub fence: Fence,
}

/// Digest of what a step is to do: a command, or a function with its input as canonical JSON.
#[must_use]
pub fn input_digest(command: &[String], stdin: &[u8]) -> [u8; 16] {
    request::digest("input", &codec::encode(&(command, serde_bytes::Bytes::new(stdin))))
}

impl JobRecord {
    /// Where it belongs, if it is a step.
    #[must_use]
    pub fn step_of(&self) -> Option<&StepOf> {
        self.extras.as_ref()?.step_of.as_ref()
    }

    /// Whether it is a step, or has requested one.
    pub(crate) fn has_begun_steps(&self) -> bool {
        self.extras.as_ref().is_some_and(|steps| steps.step_of.is_some() || steps.list.is_some())
    }

    /// The list of the steps that it requests.
    #[must_use]
    pub fn step_list(&self) -> JobId {
        self.extras.as_ref().and_then(|steps| steps.list).unwrap_or(self.id)
    }
}

impl JobState {
    /// The same end at another time.
    pub(crate) fn ended_later(self, at: Millis) -> Self {
        match self {
            Self::Succeeded { .. } => Self::Succeeded { at },
            Self::Failed { failure, .. } => Self::Failed { at, failure },
            Self::Cancelled { .. } => Self::Cancelled { at },
            Self::DeadlineExceeded { deadline, .. } => Self::DeadlineExceeded { at, deadline },
            other => unreachable!("{other:?} is no end"),
        }
    }
}
