//! Waits for a dev cluster that is just starting, so that `quorla dev & quorla job run -- echo hi` works. Users with
//! another cluster as well should add `--profile dev`.
//!
//! `quorla dev` holds a file lock until commands can find the cluster. The kernel releases it if the process is killed.

use std::fs::{File, TryLockError, create_dir_all};
use std::io::ErrorKind;
use std::time::Duration;

use quorla_client::clock::Stopwatch;
use quorla_client::profile::state_directory;

use crate::exit::Exit;
use crate::fault::Fault;

const LOCK: &str = "dev.starting";
/// A `quorla dev` that was started just before this command holds the lock after this time.
const BEGINS_WITHIN: Duration = Duration::from_millis(250);
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// Held while a dev cluster starts. Only one can start at a time.
pub struct Starting(File);

impl Starting {
    /// Takes the lock.
    pub fn begin() -> Result<Self, Fault> {
        let directory = state_directory();
        create_dir_all(&directory).map_err(|error| {
            let hint = match error.kind() {
                ErrorKind::AlreadyExists => {
                    "A file has that name. Move it, or set XDG_STATE_HOME to store profiles elsewhere."
                }
                _ => "Profiles are stored there. To choose another place, set XDG_STATE_HOME.",
            };
            Fault::other(format!("create the directory {}", directory.display()), error).hint(hint)
        })?;
        let path = directory.join(LOCK);
        let locked = File::create(&path).and_then(|file| {
            file.lock()?;
            Ok(Self(file))
        });
        locked.map_err(|error| Fault::other(format!("lock {}", path.display()), error))
    }

    /// Releases the lock: commands can find the cluster now.
    pub fn done(self) {
        drop(self.0);
    }
}

fn is_one_starting() -> bool {
    let lock = File::open(state_directory().join(LOCK));
    lock.is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

/// Runs `find`, and repeats it after a dev cluster has started, if one is starting and would be used.
pub(crate) async fn awaited<T>(
    timeout_ms: Option<u64>,
    find: impl Fn() -> Result<T, Fault>,
    is_settled: impl Fn(&T) -> bool,
) -> Result<T, Fault> {
    let since = Stopwatch::start();
    loop {
        // Checked before the search: otherwise the start could end between the two, and the cluster would be missed.
        let is_starting = is_one_starting();
        let may_come = is_starting || since.elapsed() < BEGINS_WITHIN;
        let found = find();
        let waits = match &found {
            Ok(found) => is_starting && !is_settled(found),
            Err(fault) => may_come && fault.exit == Exit::UNAVAILABLE,
        };
        if !waits || timeout_ms.is_some_and(|timeout_ms| since.elapsed_ms() >= timeout_ms) {
            return found;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}
