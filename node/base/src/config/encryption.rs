//! `encryption.key`: where the operator's keys come from, and reading them.

use std::{
    fmt,
    io::{self, Read as _},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::mpsc,
    thread,
    time::Duration,
};

use quorla_api::{
    bounded::{self, SETTINGS_BYTES_MAX},
    text::decode_lossy,
};
use quorla_sealing::{KeyError, OperatorKeys};
use rustix::process::{Pid, Signal, kill_process};

use crate::identity::read_private;

const CREDENTIAL: &str = "credential:";
const COMMAND: &str = "command:";
/// Where systemd puts the credentials of a unit.
const CREDENTIALS_DIRECTORY: &str = "CREDENTIALS_DIRECTORY";
/// How long a command may take. A service manager then starts the node again.
const COMMAND_MAX: Duration = Duration::from_secs(60);
/// Bytes that a command may print: about 60 keys.
const PRINTED_BYTES_MAX: u64 = 4_096;

/// Where the operator's keys come from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum KeySource {
    /// A file that only its owner may read.
    File(PathBuf),
    /// The name of a credential of the node's systemd unit.
    Credential(String),
    /// A shell command that prints them.
    Command(String),
}

impl KeySource {
    /// Reads `PATH`, `credential:NAME` or `command:COMMAND`.
    ///
    /// # Errors
    /// What was expected instead.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let source = match (text.strip_prefix(CREDENTIAL), text.strip_prefix(COMMAND)) {
            (Some(name), _) => (!name.is_empty() && !name.contains('/')).then(|| Self::Credential(name.to_owned())),
            (_, Some(command)) => (!command.trim().is_empty()).then(|| Self::Command(command.to_owned())),
            _ => (!text.is_empty() && !text.starts_with('~') && !is_key(text)).then(|| Self::File(text.into())),
        };
        source.ok_or("the path of a file with the key, \"credential:NAME\" or \"command:COMMAND\"")
    }

    /// The keys of this source, or none without one. Blocks.
    ///
    /// # Errors
    /// When the source fails, or gives something else than keys.
    pub fn keys_of(source: Option<&Self>) -> Result<OperatorKeys, KeyError> {
        let Some(source) = source else { return Ok(OperatorKeys::default()) };
        let read = match source {
            Self::File(path) => read_file(path),
            Self::Credential(name) => read_credential(name),
            Self::Command(command) => run(command, COMMAND_MAX),
        };
        let keys = read.and_then(|bytes| OperatorKeys::parse(&decode_lossy(&bytes)));
        keys.map_err(|reason| KeyError::Source { from: source.to_string(), reason })
    }
}

/// As in the configuration, but only with the first word of a command: its arguments may contain a password.
impl fmt::Display for KeySource {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(out, "{}", path.display()),
            Self::Credential(name) => write!(out, "{CREDENTIAL}{name}"),
            Self::Command(command) => {
                let program = command.trim_start().split([' ', '\t', '\n', '=']).next().unwrap_or_default();
                write!(out, "{COMMAND}{program}{}", if program == command.trim() { "" } else { " ..." })
            }
        }
    }
}

/// Whether the key itself was written in the place of its source.
pub(super) fn is_key(text: &str) -> bool {
    OperatorKeys::parse(text).is_ok()
}

fn read_file(path: &Path) -> Result<Vec<u8>, String> {
    read_private(path).map_err(|error| error.to_string())?.ok_or_else(|| "there is no such file".to_owned())
}

/// systemd protects these files with access control lists, so their mode says nothing.
fn read_credential(name: &str) -> Result<Vec<u8>, String> {
    let outside = "this process has no credentials of systemd; outside of the unit, use --set encryption.key=FILE";
    let directory = std::env::var_os(CREDENTIALS_DIRECTORY).ok_or(outside)?;
    bounded::read_file(Path::new(&directory).join(name), SETTINGS_BYTES_MAX).map_err(|error| error.to_string())
}

/// What the command prints. Its standard error is this process's.
fn run(command: &str, within: Duration) -> Result<Vec<u8>, String> {
    let spawned = Command::new("sh").args(["-c", command]).stdin(Stdio::null()).stdout(Stdio::piped()).spawn();
    let mut child = spawned.map_err(|error| format!("start sh: {error}"))?;
    let pid = Pid::from_child(&child);
    let stdout = child.stdout.take().expect("it is piped");
    let (sender, ended) = mpsc::channel();
    let mut wait = move |stdout: std::process::ChildStdout| -> io::Result<_> {
        let mut printed = Vec::new();
        stdout.take(PRINTED_BYTES_MAX).read_to_end(&mut printed)?;
        Ok((child.wait()?, printed))
    };
    thread::Builder::new().spawn(move || sender.send(wait(stdout))).map_err(|error| error.to_string())?;
    let Ok(ended) = ended.recv_timeout(within) else {
        // It may have ended just now.
        let _ = kill_process(pid, Signal::KILL);
        return Err(format!("it has not ended within {within:?}"));
    };
    let (status, printed) = ended.map_err(|error| error.to_string())?;
    if status.success() { Ok(printed) } else { Err(format!("it has failed ({status})")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_is_shown_without_the_arguments_of_its_command() {
        for (written, shown) in [
            ("/etc/quorla/key", Some("/etc/quorla/key")),
            ("credential:key", Some("credential:key")),
            ("command:fetch-key", Some("command:fetch-key")),
            ("command: vault login hunter2", Some("command:vault ...")),
            ("command:TOKEN=hunter2 vault", Some("command:TOKEN ...")),
            ("credential:../key", None),
            ("command: ", None),
            ("", None),
            (&"5a".repeat(32), None),
        ] {
            assert_eq!(KeySource::parse(written).ok().map(|source| source.to_string()).as_deref(), shown);
        }
    }

    #[test]
    fn a_command_counts_only_if_it_succeeds_in_time() {
        let key = "5a".repeat(32);
        let keys_of = |command: String| KeySource::keys_of(Some(&KeySource::Command(command)));
        assert!(keys_of(format!("echo {key}")).unwrap().wanted().is_some());
        for (command, reason) in [(format!("echo {key}; exit 3"), "exit status: 3"), ("true".to_owned(), "it is empty")]
        {
            let message = keys_of(command).unwrap_err().to_string();
            assert!(message.contains(reason) && !message.contains(&key), "{message}");
        }
        assert!(keys_of("yes".to_owned()).is_err());
        assert!(run("exec sleep 60", Duration::from_millis(10)).unwrap_err().contains("has not ended"));
    }
}
