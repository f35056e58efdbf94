//! What to run: the caller's description of one attempt, and the bounds it must keep.

use std::{os::fd::OwnedFd, path::PathBuf, sync::Arc};

use quorla_api::{Limits, SecretValue, limits};

/// Largest sum of program, arguments, environment and directory: 2 MiB, what Linux accepts by default.
pub const COMMAND_BYTES_MAX: usize = 2 * 1024 * 1024;

/// One attempt to run.
#[derive(Debug, Clone)]
pub struct ProcessSpec {
    /// Who the attempt is; becomes the reserved variables of its environment.
    pub identity: Identity,
    /// Looked up on the attempt's `PATH` unless it holds a slash.
    pub program: String,
    /// Arguments after the program's name.
    pub arguments: Vec<String>,
    /// Variables that the job names. They may replace `PATH`, `HOME` and `LANG`, never the reserved ones.
    pub environment: Vec<(String, String)>,
    /// Variables whose values are masked in its output.
    pub secrets: Vec<(String, SecretValue)>,
    /// Where it runs.
    pub directory: WorkingDirectory,
    /// Bytes for standard input, at most [`limits::STDIN_BYTES_MAX`]; empty means `/dev/null`.
    pub stdin: Vec<u8>,
    /// Bytes kept of each of standard output and error, at most [`limits::OUTPUT_TAIL_BYTES_MAX`].
    pub output_tail_bytes: u32,
    /// Limits that the kernel enforces.
    pub limits: Limits,
    /// Who it runs as: a name of the machine's `/etc/passwd`, or `uid:gid`. None: as the node itself.
    pub run_as: Option<String>,
    /// A terminal for all three standard streams. The caller reads it: the attempt then has no input and no tails.
    pub tty: Option<Arc<OwnedFd>>,
}

/// Who an attempt is, as its own program sees it.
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

/// Where an attempt runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WorkingDirectory {
    /// A new empty directory (mode 0700), removed with everything in it after the attempt.
    Fresh,
    /// An existing directory, an absolute path; never created and never removed.
    Named(PathBuf),
}

/// A user and its group, by number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct User {
    /// User id.
    pub uid: u32,
    /// Group id; no other group is kept.
    pub gid: u32,
}

/// Soft limit of open files of an attempt: programs that use `select` break above it, others may raise it.
pub const OPEN_FILES_SOFT: u64 = 1024;

impl ProcessSpec {
    /// A spec with everything optional left at its default.
    #[must_use]
    pub fn new(identity: Identity, program: impl Into<String>) -> Self {
        Self {
            identity,
            program: program.into(),
            arguments: Vec::new(),
            environment: Vec::new(),
            secrets: Vec::new(),
            directory: WorkingDirectory::Fresh,
            stdin: Vec::new(),
            output_tail_bytes: limits::OUTPUT_TAIL_BYTES_DEFAULT,
            limits: Limits::default(),
            run_as: None,
            tty: None,
        }
    }
}
