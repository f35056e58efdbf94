//! The command line as a person uses it: the binary with a profile of its own.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use quorla_client::{JobId, Profile};
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::Command;

use crate::binary;
use crate::trial::Trial;

const PROFILE: &str = "trial";

/// Runs commands against one cluster, apart from the user's own profiles.
pub struct Shell {
    state: tempfile::TempDir,
    program: PathBuf,
    /// What comes before the arguments of each command.
    options: Vec<String>,
}

/// What a command has printed.
#[derive(Debug)]
pub struct Printed {
    /// Its standard output.
    pub stdout: String,
    /// Its standard error.
    pub stderr: String,
}

impl Printed {
    /// The ids on standard output.
    ///
    /// # Panics
    /// If a line is something else.
    #[must_use]
    pub fn ids(&self) -> Vec<JobId> {
        self.stdout.lines().map(|line| line.parse().expect("each line is an id")).collect()
    }

    /// Checks that each of these texts is in one of the two streams.
    ///
    /// # Panics
    /// If one is missing.
    #[track_caller]
    pub fn has(&self, texts: &[&str]) {
        let Self { stdout, stderr } = self;
        for text in texts {
            assert!(stdout.contains(text) || stderr.contains(text), "{text:?} is not in:\n{stdout}\n{stderr}");
        }
    }
}

impl Shell {
    /// Commands that know every node.
    ///
    /// # Panics
    /// When the profile can't be written.
    #[must_use]
    pub fn of(trial: &Trial) -> Self {
        Self::with(&trial.cluster.profile())
    }

    /// Commands that begin with one node only.
    ///
    /// # Panics
    /// When the node was never ready, or the profile can't be written.
    #[must_use]
    pub fn of_node(trial: &Trial, position: usize) -> Self {
        let addresses = trial.options_of(position).addresses;
        Self::with(&Profile { addresses, ..trial.cluster.profile() })
    }

    /// Commands with this profile.
    ///
    /// # Panics
    /// When it can't be written.
    #[must_use]
    pub fn with(profile: &Profile) -> Self {
        let state = tempfile::tempdir().expect("a temporary directory");
        let profiles = state.path().join("quorla").join("profiles");
        profile.write(&profiles, PROFILE).expect("the profile is written");
        Self { state, program: binary::quorla(), options: Vec::new() }
    }

    /// Commands of somebody who knows no cluster, or has one of their own begin and end.
    ///
    /// # Panics
    /// When there is no room for a directory.
    #[must_use]
    pub fn of_nobody() -> Self {
        Self {
            state: tempfile::tempdir().expect("a temporary directory"),
            program: binary::quorla(),
            options: Vec::new(),
        }
    }

    /// The same user with another program, such as a released one.
    #[must_use]
    pub fn with_program(self, program: &Path) -> Self {
        Self { program: program.to_owned(), ..self }
    }

    /// The same user with `quorla-bench`, whose nodes run the program that this shell had.
    #[must_use]
    pub fn with_bench(self) -> Self {
        let options = vec![format!("--program={}", self.program.display())];
        Self { program: binary::built("quorla-bench"), options, ..self }
    }

    /// Runs a command that must end with this exit code.
    ///
    /// # Panics
    /// If it ends with another one.
    pub async fn exits(&self, code: i32, arguments: &[&str]) -> Printed {
        let output = self.run(arguments).output().await.expect("the program starts");
        let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        assert_eq!(output.status.code(), Some(code), "{arguments:?}:\n{stdout}\n{stderr}");
        Printed { stdout, stderr }
    }

    /// `quorla` with these arguments, its output captured, its input as the caller sets it.
    #[must_use]
    pub fn run(&self, arguments: &[&str]) -> Command {
        let words: Vec<&str> = self.options.iter().map(String::as_str).chain(arguments.iter().copied()).collect();
        let mut command = quorla(&self.program, &words, self.state.path());
        command.env("QUORLA_PROFILE", PROFILE);
        command
    }
}

/// Sends a signal to a process.
///
/// # Panics
/// If there is no such process.
pub fn send_signal(process: u32, signal: Signal) {
    let pid = i32::try_from(process).ok().and_then(Pid::from_raw).expect("the number is that of a process");
    kill_process(pid, signal).expect("the process exists");
}

/// This program with these arguments, by a user whose state is there and who has no other environment.
pub(crate) fn quorla(program: &Path, arguments: &[&str], state: &Path) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("QUORLA")) {
        command.env_remove(name);
    }
    command.args(arguments).env("XDG_STATE_HOME", state);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    command
}
