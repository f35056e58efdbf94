//! The caller's description of one attempt, and its bounds.

use std::{os::fd::OwnedFd, path::PathBuf, sync::Arc};

use quorla_api::{SecretValue, TeamId, limits, program::Program};
use serde::{Deserialize, Serialize};

use super::agent::Image;

/// Largest sum of program, arguments, environment and directory: 2 MiB, what Linux accepts by default.
pub const COMMAND_BYTES_MAX: usize = 2 * 1024 * 1024;

/// One attempt to run.
#[derive(Debug, Clone)]
pub struct ProcessSpec {
    /// The attempt's identity, which becomes the reserved variables of its environment.
    pub identity: Identity,
    /// What it runs. The executable is looked up on the attempt's `PATH` unless it has a slash. The variables may replace
    /// `PATH`, `HOME` and `LANG`, never the reserved ones. A fresh directory has mode 0700; empty input is `/dev/null`.
    pub program: Program,
    /// Variables whose values are masked in its output.
    pub secrets: Vec<(String, SecretValue)>,
    /// Bytes kept of each of standard output and error, at most [`limits::OUTPUT_TAIL_BYTES_MAX`].
    pub output_tail_bytes: u32,
    /// A terminal for all three standard streams. The caller reads it: the attempt then has no input and no tails.
    pub tty: Option<Arc<OwnedFd>>,
    /// A file that is its standard input, instead of the program's bytes.
    pub stdin_file: Option<Arc<OwnedFd>>,
    /// Whether the caller has created its fresh directory, and removes it.
    pub has_workspace: bool,
    /// The default of `HOME`, if that is not its directory (R210). The caller has created it, and removes it.
    pub home: Option<PathBuf>,
    /// Whether it may start and run without a lease (R85). It still ends with the node's process.
    pub outlives_lease: bool,
    /// The team of its job, which decides its user (R77).
    pub team: TeamId,
    /// The fence of a running attempt, whose fresh directory it shares instead of getting one.
    pub directory_of: Option<u64>,
    /// The image that the program names, unpacked for its user.
    pub image: Option<Image>,
    /// The cache directory that it gets.
    pub cache: Option<PathBuf>,
    /// Whether it gets the devices of GPUs.
    pub has_gpus: bool,
    /// The ports in its sandbox that the node serves, through [`Attempt::network`](crate::agent::Attempt::network).
    pub ports: Vec<u16>,
}

/// The identity of an attempt, as its own program sees it.
#[derive(Debug, Clone)]
pub struct Identity {
    /// `QUORLA_JOB_ID`.
    pub job_id: String,
    /// `QUORLA_ATTEMPT`, counted from 1.
    pub attempt: u32,
    /// `QUORLA_FENCE`; unique among all attempts that this agent ever runs.
    pub fence: u64,
    /// `QUORLA_ARRAY_INDEX`, absent outside arrays.
    pub array_index: Option<u64>,
    /// `QUORLA_DEADLINE`, milliseconds since 1970, absent without a deadline.
    pub deadline_unix_ms: Option<u64>,
    /// `QUORLA_NODE`.
    pub node: String,
}

/// A user and its group, by number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    /// User id.
    pub uid: u32,
    /// Group id; no other group is kept.
    pub gid: u32,
}

/// Soft limit of open files of an attempt: programs that use `select` break above it, others may raise it.
pub const OPEN_FILES_SOFT: u64 = 1024;

impl User {
    /// Whether it is root or the node's user, and so can read the node's keys.
    pub(super) fn is_privileged(self) -> bool {
        [0, rustix::process::geteuid().as_raw()].contains(&self.uid)
    }

    pub(super) fn of_this_process() -> Self {
        Self { uid: rustix::process::geteuid().as_raw(), gid: rustix::process::getegid().as_raw() }
    }
}

impl ProcessSpec {
    /// A spec with everything optional left at its default.
    #[must_use]
    pub fn new(identity: Identity, program: Program) -> Self {
        Self {
            identity,
            program,
            secrets: Vec::new(),
            output_tail_bytes: limits::OUTPUT_TAIL_BYTES_DEFAULT,
            tty: None,
            stdin_file: None,
            has_workspace: false,
            home: None,
            outlives_lease: false,
            team: TeamId::DEFAULT,
            directory_of: None,
            image: None,
            cache: None,
            has_gpus: false,
            ports: Vec::new(),
        }
    }
}
