//! RocksDB's background threads run with a lower priority than the rest of a node.

use std::fs;

use quorla_tests::children;
use quorla_tests::trial::{Trial, settings};
use rustix::process::{Pid, getpriority_process};

fn niceness(thread: u32) -> Option<i32> {
    getpriority_process(Pid::from_raw(thread.try_into().unwrap())).ok()
}

#[tokio::test]
async fn only_flushes_and_compactions_have_a_lower_priority() {
    let trial = Trial::start(settings(1)).await;
    let node = trial.cluster.nodes()[0].pid().unwrap();
    let own = getpriority_process(None).unwrap();
    let threads = fs::read_dir(format!("/proc/{node}/task")).unwrap().flatten();
    // Threads that have ended meanwhile are left out.
    let found = threads.filter_map(|thread| {
        let name = fs::read_to_string(thread.path().join("comm")).ok()?;
        let niceness = niceness(thread.file_name().to_str()?.parse().ok()?)?;
        (niceness != own || name.starts_with("rocksdb:")).then(|| (name.trim().to_owned(), niceness))
    });
    let mut found: Vec<_> = found.collect();
    found.sort();
    // The lowest priority is nice 19.
    assert_eq!(found, ["rocksdb:high", "rocksdb:low"].map(|name| (name.to_owned(), (own + 7).min(19))));
    assert_eq!(niceness(children::warden_of(node)), Some(own), "jobs inherit the warden's priority");
    trial.stop().await;
}
