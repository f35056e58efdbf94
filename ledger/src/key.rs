//! Keys: of the jobs of a queue with the same key, one runs at a time, in the order in which they were accepted (R46).
//!
//! A function's state is the data that it keeps from one call with a key to the next (R49). It is only in the tables.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::{
    ids::{JobId, Principal, TeamId},
    limits::KEY_BYTES_MAX,
    queues::QueueName,
    record::{JobRecord, JobState},
    spec::{JobSpec, check::SpecFault},
    units::{Bytes, Millis, to_u64},
};

/// The key of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobKey {
    /// The key.
    pub name: String,
    /// Whether it is the turn of this job. It stays so until the job ends, or is paused before its first attempt.
    pub has_turn: bool,
}

/// A function and one of its keys, in one queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FunctionKey<'n> {
    /// The team.
    pub team: TeamId,
    /// The queue.
    pub queue: &'n str,
    /// The name of the function.
    pub function: &'n str,
    /// The key.
    pub key: &'n str,
}

/// Counts the calls and the versions of the state of one function and key. It is deleted when there are none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyRecord {
    /// Calls that are kept, whether they have ended or not.
    pub calls: u64,
    /// The number of the newest version of the state; 0: there was none yet.
    pub version: u64,
    /// The stored size of each version that is kept, the oldest first. So a version can be removed without reading it.
    pub version_bytes: Vec<Bytes>,
    /// The size of the state. `None`: there is none now.
    pub state_bytes: Option<u64>,
    /// When the state was last changed.
    pub changed_at: Millis,
    /// The last calls that had an idempotency key, the oldest first.
    pub messages: Vec<Message>,
}

/// A call that had an idempotency key. It is remembered longer than other requests, because messages that were lost in an
/// outage may be sent again much later (R32).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The job that it became.
    pub job: JobId,
    /// Its idempotency key, as stored in the key table.
    #[serde(with = "serde_bytes")]
    pub key: [u8; 16],
    /// Digest of the request.
    #[serde(with = "serde_bytes")]
    pub digest: [u8; 16],
}

/// One version of a state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateRecord {
    /// When it was recorded.
    pub at: Millis,
    /// What led to it.
    pub from: StateSource,
    /// The function's state. `None`: no state, as before the first call.
    #[serde(with = "serde_bytes")]
    pub state: Option<Vec<u8>>,
}

/// What led to a version of a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StateSource {
    /// This call has succeeded.
    Call(JobId),
    /// A user removed the state.
    Reset(Principal),
    /// A user restored an earlier version.
    Rollback {
        /// Who.
        by: Principal,
        /// That version.
        to: u64,
    },
}

impl<'n> FunctionKey<'n> {
    pub(crate) const fn queue_name(self) -> QueueName<'n> {
        QueueName { team: self.team, name: self.queue }
    }
}

impl KeyRecord {
    /// R220: checks the condition of a change that is meant for a certain version of the state.
    ///
    /// # Errors
    /// If another version is the newest one.
    pub fn check_version(&self, expected: Option<u64>) -> Result<(), crate::reply::Refusal> {
        let Some(expected) = expected.filter(|expected| *expected != self.version) else { return Ok(()) };
        let why = format!("the state is at version {}, not {expected}", self.version);
        Err(crate::reply::Refusal::SpecIsInvalid(SpecFault::Invalid(why)))
    }

    /// The numbers of the versions that are kept.
    #[must_use]
    pub fn versions(&self) -> RangeInclusive<u64> {
        let kept = to_u64(self.version_bytes.len());
        self.version + 1 - kept..=self.version
    }
}

/// Checks the key of a job.
pub(crate) fn check(key: &str) -> Result<(), SpecFault> {
    let fits = (1..=KEY_BYTES_MAX).contains(&key.len()) && !key.chars().any(char::is_control);
    if fits { Ok(()) } else { Err(SpecFault::JobKeyIsInvalid(key.to_owned())) }
}

impl JobSpec {
    /// Its key. That of a job with a workspace is the workspace's name (R145).
    #[must_use]
    pub fn key_or_workspace(&self) -> Option<&String> {
        self.program.options.workspace.as_ref().or(self.key.as_ref())
    }
}

impl JobRecord {
    /// Its key, if it has one.
    #[must_use]
    pub fn key(&self) -> Option<&JobKey> {
        self.extras.as_ref()?.key.as_ref()
    }

    /// Whether it could start, if it were its turn.
    pub(crate) fn waits_for_turn(&self) -> bool {
        let has_none = self.key().is_some_and(|key| !key.has_turn);
        has_none && self.paused.is_none() && matches!(self.state, JobState::Queued { .. })
    }

    /// The function that it calls, with its key.
    #[must_use]
    pub fn function_key(&self) -> Option<FunctionKey<'_>> {
        Some(FunctionKey {
            team: self.team(),
            queue: &self.queue,
            function: self.demand.function()?,
            key: &self.key()?.name,
        })
    }

    pub(crate) fn set_turn(&mut self, has_turn: bool) {
        if let Some(key) = self.extras.as_mut().and_then(|extras| extras.key.as_mut()) {
            key.has_turn = has_turn;
        }
    }
}
