//! Lets a drill control the nodes of a dev cluster that another process runs on this machine.
//!
//! `quorla dev` writes this file, and its profile contains the path. To restart nodes that were killed, send SIGUSR1 to
//! the dev process. So all nodes remain children of that process.

use std::path::{Path, PathBuf};

use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_commands::fault::Fault;
use rustix::process::{Pid, Signal, kill_process};
use serde::{Deserialize, Serialize};

use super::ready::Ready;

/// The processes of a dev cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Control {
    /// Process id of `quorla dev`.
    pub pid: u32,
    /// Its nodes.
    pub nodes: Vec<ControlledNode>,
}

/// One node of a dev cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlledNode {
    /// Its name.
    pub name: String,
    /// The data directory, in which the node writes its process id and addresses.
    pub data_dir: PathBuf,
}

impl Control {
    /// Writes the file.
    ///
    /// # Errors
    /// If it can't be written.
    pub fn write(&self, path: &Path) -> Result<(), Fault> {
        let text = toml::to_string(self).expect("names, paths and numbers are TOML");
        std::fs::write(path, text).map_err(|error| Fault::other(format!("write {}", path.display()), error))
    }

    /// Reads the file.
    ///
    /// # Errors
    /// If it is missing or invalid.
    pub fn read(path: &Path) -> Result<Self, Fault> {
        let attempted = || format!("read {}", path.display());
        let text = bounded::read_text(path, SETTINGS_BYTES_MAX).map_err(|error| Fault::other(attempted(), error))?;
        toml::from_str(&text).map_err(|error| Fault::other(attempted(), error.message()))
    }

    /// Process id and addresses of a node. `None` while it is not ready.
    #[must_use]
    pub fn ready(&self, name: &str) -> Option<Ready> {
        let node = self.nodes.iter().find(|node| node.name == name)?;
        Ready::read(&node.data_dir).filter(|ready| runs(ready.pid))
    }

    /// Sends a signal to a node, and returns its process id.
    ///
    /// # Errors
    /// If it does not run or belongs to another user.
    pub(crate) fn send(&self, name: &str, signal: Signal) -> Result<u32, Fault> {
        let attempted = format!("send signal {} to the node {name}", signal.as_raw());
        let pid = self.ready(name).map(|ready| ready.pid).ok_or_else(|| Fault::other(&attempted, "it does not run"))?;
        send(pid, signal, &attempted).map(|()| pid)
    }

    /// Asks the dev process to restart nodes that have ended.
    ///
    /// # Errors
    /// If the dev process has ended.
    pub fn restart_ended(&self) -> Result<(), Fault> {
        send(self.pid, Signal::USR1, "ask the dev cluster to start its ended nodes")
    }
}

/// Whether a process runs. Zombies do not count.
fn runs(pid: u32) -> bool {
    let stat = std::fs::read_to_string(Path::new("/proc").join(pid.to_string()).join("stat")).unwrap_or_default();
    // The state follows the name of the program, which is in parentheses and may itself contain some.
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with(['Z', 'X']))
}

fn send(pid: u32, signal: Signal, attempted: &str) -> Result<(), Fault> {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw);
    let pid = pid.ok_or_else(|| Fault::other(attempted, "it does not run"))?;
    kill_process(pid, signal).map_err(|error| Fault::other(attempted, error))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};

    use super::{Control, ControlledNode, Ready};

    #[test]
    fn a_process_that_has_ended_is_not_ready_though_nobody_reaped_it() {
        let directory = tempfile::tempdir().unwrap();
        let data_dir = directory.path().to_path_buf();
        let control = Control { pid: 1, nodes: vec![ControlledNode { name: "n1".into(), data_dir: data_dir.clone() }] };
        let ready = |pid| Ready {
            name: "n1".into(),
            pid,
            quic: "127.0.0.1:1".into(),
            http: "127.0.0.1:2".into(),
            is_https: false,
            gateway: None,
            environment: None,
        };
        ready(std::process::id()).write(&data_dir).unwrap();
        assert!(control.ready("n1").is_some());

        let mut child = Command::new("true").spawn().unwrap();
        let pid = Pid::from_raw(i32::try_from(child.id()).unwrap()).unwrap();
        waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT).unwrap();
        ready(child.id()).write(&data_dir).unwrap();
        assert_eq!(control.ready("n1"), None);
        child.wait().unwrap();
    }
}
