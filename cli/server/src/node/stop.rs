//! `quorla node stop`: tells the node of this machine that it must end, and how much time it has.
//!
//! A machine of a pool has no token for clients, so this does not go through the cluster. The command writes the time into the
//! node's data directory and sends a signal. It finds the process by a lock, because a stored process id could be another's by now.

use std::fs::{File, Permissions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use clap::Args;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::{Document, Output, Table, printed};
use quorla_definitions::value::span_ms;
use rustix::process::{Flock, FlockType, Signal, fcntl_getlk, kill_process};

use super::ending::{LOCK_FILE, NOTICE_FILE, WITHIN_MAX};
use crate::configured::Configured;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla node stop --within 2m        a spot machine was told of its end\n  \
    quorla node stop --config cluster.toml\n\n\
    Run it on the node's machine, as the node's user or root, with the node's configuration. It needs no token. The node \
    takes no new jobs from then on. Jobs that still run 15 seconds before the time is over, or after half of a shorter \
    time, are moved to other nodes; this does not count as one of their attempts. A second call can shorten the time.";

const LOOK_EVERY: Duration = Duration::from_millis(50);

#[derive(Debug, Args)]
pub(crate) struct StopNode {
    #[command(flatten)]
    configured: Configured,
    /// Time until the machine shuts down, at most 1d [default: jobs get node.stop_deadline, as with SIGTERM]
    #[arg(long, value_parser = within_ms, value_name = "DURATION")]
    within: Option<u64>,
    /// Return at once, instead of when the node has stopped
    #[arg(long)]
    no_wait: bool,
}

pub(super) async fn run(stop: StopNode, output: &Output) -> Result<Exit, Fault> {
    let data_dir = stop.configured.load()?.node.data_dir;
    let attempt = format!("stop the node of {}", data_dir.display());
    let failed = |error: io::Error| Fault::other(attempt.clone(), error).hint("Run it as the node's user, or as root.");
    let Some(lock) = holder(&data_dir).map_err(failed)? else {
        return Err(Fault::new(Exit::OTHER, "node_not_running", format!("{attempt}: no node is up there"))
            .hint("Give this command the same --config, --set and variables as `quorla node start`."));
    };
    let Some(pid) = lock.pid else {
        return Err(Fault::other(attempt.clone(), "it runs in another container").hint("Run the command in there."));
    };
    write_notice(&data_dir, stop.within).map_err(failed)?;
    kill_process(pid, Signal::USR2).map_err(|error| failed(error.into()))?;
    output.say("quorla: the node takes no new jobs, and stops when its jobs have ended or moved");
    // A service manager may have started the next process already.
    while !stop.no_wait && holder(&data_dir).map_err(failed)?.is_some_and(|lock| lock.pid == Some(pid)) {
        tokio::time::sleep(LOOK_EVERY).await;
    }
    let data_dir = data_dir.display().to_string();
    let state = if stop.no_wait { "stopping" } else { "stopped" };
    let mut table = Table::pairs();
    table.pair("data directory", &data_dir);
    table.pair("state", state);
    let json = serde_json::json!({ "data_dir": data_dir, "state": state });
    printed(output, &Document { json, table, ids: vec![data_dir] }, Exit::OK)
}

/// Root may write it into the directory of another user. So it follows no link, and that user can read the file.
fn write_notice(data_dir: &Path, within_ms: Option<u64>) -> io::Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(data_dir)?;
    file.write_all(within_ms.map(|ms| ms.to_string()).unwrap_or_default().as_bytes())?;
    file.as_file().set_permissions(Permissions::from_mode(0o644))?;
    file.persist(data_dir.join(NOTICE_FILE))?;
    Ok(())
}

/// The lock of the node that runs with this directory.
pub(crate) fn holder(data_dir: &Path) -> io::Result<Option<Flock>> {
    match File::open(data_dir.join(LOCK_FILE)) {
        Ok(file) => Ok(fcntl_getlk(&file, &Flock::from(FlockType::WriteLock))?),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Reads a duration, or `0`.
fn within_ms(text: &str) -> Result<u64, String> {
    let ms = if text == "0" { 0 } else { span_ms(text)? };
    if Duration::from_millis(ms) <= WITHIN_MAX { Ok(ms) } else { Err("at most 1d".to_owned()) }
}
