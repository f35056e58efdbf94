//! RocksDB's threads for flushes and compactions, which all databases of a process share.
//!
//! They run with a lower priority, so they use idle time first and delay requests less. RocksDB can lower their priority
//! itself, but only to nice 19, where jobs could starve them until writes stall.

use std::sync::Once;

use rocksdb::{Env, Options};

/// On a busy CPU, such a thread gets a fifth of the time of an ordinary one. Under full load, compaction needs about a sixth of
/// the time that a node spends on requests.
const NICENESS: i32 = 7;

/// Makes a database use one thread for flushes and one for compactions. The first call starts them: opening the database would
/// start them with the caller's priority.
pub(crate) fn use_threads(options: &mut Options) {
    static STARTED: Once = Once::new();
    // In a separate thread, because on Linux new threads inherit its priority, and raising a priority again needs privileges.
    STARTED.call_once(|| std::thread::spawn(start_threads).join().expect("starting threads does not panic"));
    options.set_max_background_jobs(2);
}

fn start_threads() {
    if let Err(error) = rustix::process::nice(NICENESS) {
        tracing::debug!(%error, "flushes and compactions keep the priority of the node");
    }
    let mut environment = Env::new().expect("RocksDB's default environment always exists");
    environment.set_background_threads(1);
    environment.set_high_priority_background_threads(1);
}
