//! Validates a spec before anything is started for it. Each refusal names its bound.

use quorla_api::{
    limits::{OUTPUT_TAIL_BYTES_MAX, STDIN_BYTES_MAX},
    program::Program,
};
use rustix::process::Signal;
use thiserror::Error;

use crate::spec::{COMMAND_BYTES_MAX, ProcessSpec};

/// Why a spec, or a kill, is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SpecRefusal {
    /// Program, arguments, environment and directory are too large together.
    #[error("the command has {bytes} bytes, more than the {COMMAND_BYTES_MAX} allowed")]
    CommandIsTooLarge {
        /// Its size, with 8 bytes for each string.
        bytes: usize,
    },
    /// The standard input is too large.
    #[error("the standard input has {bytes} bytes, more than the {STDIN_BYTES_MAX} allowed")]
    StdinIsTooLarge {
        /// Its size.
        bytes: usize,
    },
    /// More output is to be kept than is allowed.
    #[error("a tail of {bytes} bytes is asked for, more than the {OUTPUT_TAIL_BYTES_MAX} allowed")]
    TailIsTooLarge {
        /// What was asked for.
        bytes: u32,
    },
    /// A string holds a NUL byte, which no program can be given.
    #[error("the command holds a NUL byte")]
    CommandHoldsNul,
    /// A variable's name is empty or holds `=`.
    #[error("{0:?} is not a valid name for an environment variable")]
    VariableNameIsInvalid(String),
    /// The named working directory is a relative path.
    #[error("the working directory {0:?} is not an absolute path")]
    DirectoryIsRelative(std::path::PathBuf),
    /// The system knows no such signal.
    #[error("there is no signal {0}")]
    SignalIsUnknown(i32),
    /// An attempt with this fence is running.
    #[error("an attempt with the fence {0} is running")]
    FenceIsInUse(u64),
    /// A limit is demanded that this node can't enforce.
    #[error("this node cannot limit the {limit} of a job: {why}")]
    LimitIsUnsupported {
        /// What is to be limited.
        limit: &'static str,
        /// What is missing.
        why: String,
    },
    /// The node may not run attempts as other users.
    #[error("this node cannot run a job as another user: it lacks {lacking}")]
    UserCannotBeChanged {
        /// The rights of the kernel's capabilities(7).
        lacking: String,
    },
    /// There is no such user.
    #[error("run as {0:?}: this machine has no such user, and it is not of the form uid:gid")]
    UserIsUnknown(String),
    /// The node's configuration does not let it be named.
    #[error("run as {0:?}: this node's configuration does not allow this user")]
    UserIsNotAllowed(String),
    /// R77: a job of a team names a user.
    #[error("run as {0:?}: jobs of a team run as the user of their team")]
    TeamNamesUser(String),
    /// R77: the node would let teams share this.
    #[error("this node takes only jobs of the team default, because teams would share {0}")]
    TeamsWouldShare(String),
    /// R78: a job with a sandbox names root, or a member of its group.
    #[error("run as {0:?}: a sandbox never runs as root")]
    SandboxNamesRoot(String),
    /// The attempt needs a sandbox, or one with an image, which this node can't make for this reason.
    #[error("this node cannot make the sandbox that the job needs: {0}")]
    SandboxIsUnavailable(String),
    /// R78: the node puts the attempt into a sandbox, and its job names a working directory.
    #[error(
        "enter {0}: this node can't change users, so it runs jobs in sandboxes, which see none of its directories; give the job files instead"
    )]
    DirectoryIsOutsideOfSandbox(std::path::PathBuf),
    /// As many attempts as allowed are running.
    #[error("{attempts_max} attempts are running, as many as allowed")]
    TooManyAttempts {
        /// The bound.
        attempts_max: usize,
    },
}

/// Checks the program with everything that nodes have added since the ledger checked it, such as secrets.
pub(super) fn check(spec: &ProcessSpec) -> Result<(), SpecRefusal> {
    let Program { command, env, working_directory, stdin, options: _ } = &spec.program;
    let names = env.keys().chain(spec.secrets.iter().map(|(name, _)| name));
    if let Some(name) = names.clone().find(|name| name.is_empty() || name.contains('=')) {
        return Err(SpecRefusal::VariableNameIsInvalid(name.clone()));
    }
    if let Some(path) = working_directory.as_ref().filter(|path| !path.starts_with('/')) {
        return Err(SpecRefusal::DirectoryIsRelative(path.into()));
    }
    let identity = [&spec.identity.job_id, &spec.identity.node];
    let strings = identity.into_iter().chain(command).chain(names).chain(env.values());
    let directory = working_directory.as_deref().unwrap_or_default().as_bytes();
    let secrets = spec.secrets.iter().map(|(_, value)| value.expose().as_bytes());
    let all = strings.map(String::as_bytes).chain(secrets).chain([directory]);
    if all.clone().any(|bytes| bytes.contains(&0)) {
        return Err(SpecRefusal::CommandHoldsNul);
    }
    let bytes = all.map(|bytes| bytes.len() + 8).sum();
    match spec {
        _ if bytes > COMMAND_BYTES_MAX => Err(SpecRefusal::CommandIsTooLarge { bytes }),
        _ if stdin.len() > STDIN_BYTES_MAX => Err(SpecRefusal::StdinIsTooLarge { bytes: stdin.len() }),
        _ if spec.output_tail_bytes > OUTPUT_TAIL_BYTES_MAX => {
            Err(SpecRefusal::TailIsTooLarge { bytes: spec.output_tail_bytes })
        }
        _ => Ok(()),
    }
}

pub(super) fn signal(raw: i32) -> Result<i32, SpecRefusal> {
    Signal::from_named_raw(raw).map(|_| raw).ok_or(SpecRefusal::SignalIsUnknown(raw))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::Identity;

    fn check_refused(expected: &SpecRefusal, change: impl FnOnce(&mut ProcessSpec)) {
        let identity = Identity {
            job_id: "j".into(),
            attempt: 1,
            fence: 1,
            array_index: None,
            deadline_unix_ms: None,
            node: "n".into(),
        };
        let mut spec = ProcessSpec::new(identity, Program::new(["true"]));
        assert_eq!(check(&spec), Ok(()));
        change(&mut spec);
        assert_eq!(check(&spec).as_ref(), Err(expected));
    }

    #[test]
    fn each_bound_is_refused_by_name() {
        check_refused(&SpecRefusal::CommandHoldsNul, |spec| spec.program.command.push("a\0b".into()));
        check_refused(&SpecRefusal::VariableNameIsInvalid("A=".into()), |spec| {
            spec.program.env.insert("A=".into(), String::new());
        });
        check_refused(&SpecRefusal::DirectoryIsRelative("x".into()), |spec| {
            spec.program.working_directory = Some("x".into());
        });
        check_refused(&SpecRefusal::TailIsTooLarge { bytes: 65_537 }, |spec| spec.output_tail_bytes = 65_537);
        check_refused(&SpecRefusal::StdinIsTooLarge { bytes: 1_048_577 }, |spec| {
            spec.program.stdin = vec![0; 1_048_577].into();
        });
        let bytes = COMMAND_BYTES_MAX + 5 * 8 + 6;
        check_refused(&SpecRefusal::CommandIsTooLarge { bytes }, |spec| {
            spec.program.command.push("x".repeat(COMMAND_BYTES_MAX));
        });
        assert_eq!(signal(0), Err(SpecRefusal::SignalIsUnknown(0)));
        assert_eq!(signal(15), Ok(15));
    }
}
