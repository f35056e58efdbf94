//! Notices when a node of a local cluster crashes, and builds the errors about nodes from their logs.
//!
//! It does not borrow the cluster, so a benchmark can kill and restart nodes meanwhile.

use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, waitid};

const LOOK_EVERY: Duration = Duration::from_millis(100);
const LOG_LINES_TOLD: usize = 12;

/// The nodes that should be running. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Watch {
    nodes: Arc<Mutex<Vec<Weak<WatchedNode>>>>,
    /// Whether the logs are deleted when the command ends.
    is_temporary: bool,
}

/// A node process that should be running.
#[derive(Debug)]
pub(super) struct WatchedNode {
    pub(super) name: String,
    pub(super) pid: Pid,
    pub(super) log: PathBuf,
}

impl Watch {
    pub(super) fn new(is_temporary: bool) -> Self {
        Self { nodes: Arc::default(), is_temporary }
    }

    /// Watches a process until the result is dropped. Drop it before the process is stopped or killed on purpose.
    pub(super) fn add(&self, node: WatchedNode) -> Arc<WatchedNode> {
        let node = Arc::new(node);
        let mut nodes = self.nodes();
        nodes.retain(|node| node.strong_count() > 0);
        nodes.push(Arc::downgrade(&node));
        node
    }

    /// Runs `work`, and fails as soon as a watched process has ended. That error replaces the result of the work.
    pub(crate) async fn guard<T>(&self, work: impl Future<Output = Result<T, Fault>>) -> Result<T, Fault> {
        let mut work = pin!(work);
        loop {
            let ended = tokio::time::timeout(LOOK_EVERY, &mut work).await;
            if let Some(crash) = self.nodes().iter().find_map(|node| self.crash_of(&*node.upgrade()?)) {
                return Err(crash);
            }
            if let Ok(result) = ended {
                return result;
            }
        }
    }

    /// Adds the last lines of a log to an error. It names the file only if that still exists after this command.
    pub(super) fn with_log(&self, mut fault: Fault, log: &Path) -> Fault {
        let text = end_of(log).unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        let from = lines.len().saturating_sub(LOG_LINES_TOLD);
        fault.details = lines[from..].iter().map(|line| (*line).to_owned()).collect();
        match (self.is_temporary, lines.is_empty()) {
            (false, _) => fault.hint(format!("Read its log: {}", log.display())),
            (true, false) => fault.hint("Read the last lines of its log, above."),
            (true, true) => fault,
        }
    }

    fn crash_of(&self, node: &WatchedNode) -> Option<Fault> {
        // With NOWAIT, the process keeps its id, and its owner can still collect the exit status.
        let peek = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        let end = waitid(WaitId::Pid(node.pid), peek).ok()??;
        let how = match end.terminating_signal() {
            Some(signal) => format!("it was killed by signal {signal}"),
            None => format!("it exited unexpectedly, with code {}", end.exit_status()?),
        };
        let fault = Fault::new(Exit::OTHER, "node_ended", format!("run the node {}: {how}", node.name));
        // A process can't log SIGKILL, so its log would not help.
        if end.terminating_signal() == Some(Signal::KILL.as_raw()) {
            return Some(
                fault.hint("If you did not kill it, check whether the machine ran out of memory: dmesg | tail"),
            );
        }
        Some(self.with_log(fault, &node.log))
    }

    fn nodes(&self) -> MutexGuard<'_, Vec<Weak<WatchedNode>>> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The end of a log, which grows with each start.
fn end_of(log: &Path) -> std::io::Result<String> {
    const BYTES_MAX: u32 = 256 << 10;
    let mut file = std::fs::File::open(log)?;
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(BYTES_MAX.into())))?;
    let mut bytes = Vec::new();
    file.take(BYTES_MAX.into()).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
