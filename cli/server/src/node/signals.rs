//! Handles signals that must not end a node, although each of them ends a process by default.
//!
//! They are handled from the start of the process, also while it reads its configuration or waits to join its cluster.

use quorla_commands::fault::Fault;
use quorla_commands::stop::listen;
use quorla_node::log::LogFile;
use rustix::process::Signal as Number;
use tokio::signal::unix::{Signal, SignalKind};

/// Some supervisors send the first three on request (`sv 1`, `sv 2`, `sv alarm`). The kernel sends the last one if a
/// file reaches the limit of `ulimit -f`. The write then fails, and the writer handles that.
const OUTLIVED: [Number; 4] = [Number::USR1, Number::USR2, Number::ALARM, Number::XFSZ];

/// SIGHUP: the log file was moved away, or the terminal has closed.
pub(super) struct Hangups(Signal);

impl Hangups {
    /// Handles all of these signals from now on. Must be called within a tokio runtime.
    pub(super) fn hear() -> Result<Self, Fault> {
        for number in OUTLIVED {
            // After the first listener, tokio never restores the default action.
            drop(listen(SignalKind::from_raw(number.as_raw()))?);
        }
        listen(SignalKind::hangup()).map(Self)
    }

    /// Reopens the files of the log and the audit at each SIGHUP. Never returns.
    pub(super) async fn reopen(mut self, files: Vec<LogFile>) {
        loop {
            self.0.recv().await;
            files.iter().for_each(LogFile::reopen);
            if files.is_empty() {
                tracing::info!("SIGHUP reopens the log file, and this node has none (log.file)");
            }
        }
    }
}
