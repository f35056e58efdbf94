//! How attempts run and end: what an agent reports, and what the ledger derives from it.

use quorla_api::{FilesDigest, JobFailure, NetworkUse, Saved};
use serde::{Deserialize, Serialize};

use crate::{
    cache::CacheSource,
    units::{Bytes, Millis},
};

/// How an attempt ended and what it used, as the agent saw it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttemptEnd {
    /// How.
    pub exit: Exit,
    /// What it used.
    pub usage: Usage,
    /// The function's new state, if it sets one. It counts only if the job succeeds with this attempt (R49), and is not
    /// part of the job's history.
    #[serde(default, with = "serde_bytes")]
    pub state: Option<Vec<u8>>,
    /// Whether the node of the worker keeps what the call has written while it ran.
    #[serde(default)]
    pub has_output: bool,
    /// The file sets that it has left behind (R70).
    #[serde(default)]
    pub saved: Option<Box<Saved>>,
    /// What was changed by masking secrets.
    #[serde(default)]
    pub masked: Masked,
    /// The function's advice about retrying.
    #[serde(default)]
    pub advice: RetryAdvice,
    /// Whether the function continues as a new job, with its result as the input.
    #[serde(default)]
    pub continues: bool,
    /// The job whose result this is, if nothing has run (R72). Only the ledger sets this.
    #[serde(default)]
    pub cached_from: Option<Box<CacheSource>>,
    /// Its traffic, if it has a list of hosts.
    #[serde(default)]
    pub network: Option<Box<NetworkUse>>,
    /// Its directory, if it has a workspace. That becomes a version (R145), and is not part of the job's history.
    #[serde(default)]
    pub workspace: Option<Box<FilesDigest>>,
    /// The last progress of a call. The ledger moves it to the attempt's record.
    #[serde(default)]
    pub progress: Option<Box<Progress>>,
}

/// A failed function's advice about retrying.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum RetryAdvice {
    /// Nothing: the job's retry policy decides.
    #[default]
    ByPolicy,
    /// A retry would be useless.
    Never,
    /// If the policy allows one, it follows after this time.
    After(Millis),
}

/// In which parts of an attempt the value of a secret was replaced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Masked {
    /// In its standard output, or in the result of a call.
    pub result: bool,
    /// In the state.
    pub state: bool,
}

impl Masked {
    /// In none.
    pub const NOTHING: Self = Self { result: false, state: false };
}

impl AttemptEnd {
    /// An end without a new state.
    #[must_use]
    pub const fn new(exit: Exit, usage: Usage) -> Self {
        Self {
            exit,
            usage,
            state: None,
            has_output: false,
            saved: None,
            masked: Masked::NOTHING,
            advice: RetryAdvice::ByPolicy,
            continues: false,
            cached_from: None,
            network: None,
            workspace: None,
            progress: None,
        }
    }

    /// The end of an attempt that was given up, and of which nothing else is known. Its job runs again elsewhere.
    #[must_use]
    pub fn given_up() -> Self {
        Self::new(Exit::GivenUp, Usage::default())
    }
}

/// How a process ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Exit {
    /// By itself, with this code.
    Code(u8),
    /// By a signal.
    Signal(u8),
    /// It never ran.
    NotStarted {
        /// The reason, for programs.
        cause: StartFailure,
        /// The reason, as a message of at most 256 bytes.
        message: String,
    },
    /// The node gave it up without an outcome, because the node is stopping or its lease expired. The job runs again.
    GivenUp,
    /// Its output could not be written on the node, which ended it (R22).
    OutputFailed {
        /// The reason, as a message of at most 256 bytes.
        message: String,
    },
    /// It exceeded its memory limit, and the kernel killed it, or killed a process without which it failed.
    OutOfMemory,
    /// Its fresh working directory exceeded the space that its node has for it, so the node ended it (R22).
    DirectoryFull {
        /// The size and why it was too much, as a message of at most 256 bytes.
        message: String,
    },
    /// It was a session, and its node ended it after its idle timeout.
    Idle,
    /// Its files could not be saved (R70).
    SaveFailed {
        /// The reason, as a message of at most 256 bytes.
        message: String,
    },
}

/// Why a process could not be started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StartFailure {
    /// No such program.
    NotFound,
    /// The program exists, but may not be executed.
    NotExecutable,
    /// The named working directory is missing, or the node can't access it.
    WorkingDir,
    /// The machine refused: no process, memory or descriptor left.
    Machine,
    /// The node can't enforce a limit that the job demands.
    Limit,
    /// The node can't run it as the user that the job names.
    User,
    /// A secret that the job names does not exist, or can't be decrypted.
    Secret,
    /// Its files can't be put into its directory: a set does not exist, or sets contradict each other.
    Files,
    /// Its files could not be fetched now. That costs no attempt, even with `restart = never` (R70).
    FilesAreAway,
    /// Its sandbox could not be made, or its image does not run on the node.
    Sandbox,
}

/// What an attempt used of the machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Usage {
    /// From start to end, by the node's clock.
    pub wall: Millis,
    /// CPU time in user mode.
    pub user: Millis,
    /// CPU time in the kernel.
    pub system: Millis,
    /// Largest resident set of one process. With a memory limit: the peak of all processes together.
    pub rss_max: Bytes,
}

/// The last bytes of both output streams.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tails {
    /// Standard output.
    pub stdout: Tail,
    /// Standard error.
    pub stderr: Tail,
    /// A function's description of its failure.
    #[serde(default)]
    pub failure: Option<Box<JobFailure>>,
}

impl Tails {
    /// The tail with the printed output of a call that ended with this exit. The other tail has its result, or the
    /// message of its failure.
    pub const fn printed(&mut self, exit: &Exit) -> &mut Tail {
        match exit {
            Exit::Code(0) => &mut self.stderr,
            _ => &mut self.stdout,
        }
    }
}

/// The last bytes of one stream.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tail {
    /// What was kept.
    #[serde(with = "serde_bytes")]
    pub bytes: Vec<u8>,
    /// Bytes before it that were not kept.
    pub dropped: Bytes,
}

/// The progress that an attempt reports.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// Thousandths that are done, where that is known; at most [`crate::limits::PROGRESS_PERMILLE_MAX`].
    pub permille: Option<u16>,
    /// A message for users; at most [`crate::limits::Limit::ReasonBytes`].
    pub message: String,
}

/// Why a running attempt is being stopped (R18).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum StopCause {
    /// The job was cancelled.
    Cancel,
    /// The attempt's timeout passed.
    AttemptTimeout,
    /// The whole job's timeout passed.
    JobTimeout,
    /// The drain deadline of its node passed. The job runs again elsewhere, however this attempt ends.
    Drain,
    /// The job waits for steps, and holds no slot meanwhile (R37). It runs again when they have ended.
    Wait,
}

/// Which deadline passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Deadline {
    /// It waited too long in the queue.
    Queue,
    /// Its last allowed attempt took too long.
    Attempt,
    /// The whole job took too long.
    Job,
}

/// Why a job failed permanently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Failure {
    /// The last attempt failed like this, and no retry is left or allowed.
    Attempt(Exit),
    /// Its attempts were lost with their nodes too often ([`crate::limits::LOST_ATTEMPTS_MAX`]).
    LostTooOften,
    /// Tasks of the array failed.
    Tasks {
        /// How many.
        failed: u32,
    },
    /// A step of the run failed.
    Step {
        /// The first such step.
        name: String,
    },
    /// It was a session without a `resume` command, and its node was lost, stopped or drained.
    SessionLost,
    /// It was an update of a service.
    Update {
        /// What went wrong, and to which version the service has returned.
        why: String,
    },
}
