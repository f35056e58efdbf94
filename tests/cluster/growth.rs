//! `quorla-bench growth` with few jobs. Its rates depend on the machine, so only their relations are checked.

use std::collections::BTreeSet;

use quorla_tests::children;
use quorla_tests::command::{Shell, send_signal};
use quorla_tests::eventually::eventually_holds;
use rustix::process::Signal;
use serde_json::Value;

/// Only `make test-long` runs it (`.config/nextest.toml`).
#[tokio::test]
async fn each_ledger_is_compared_with_a_new_cluster_that_is_removed_too() {
    let shell = Shell::of_nobody().with_bench();
    let temporary = tempfile::tempdir().unwrap();
    let mut command = shell.run(&["growth", "--nodes", "1", "--jobs", "10000", "-o", "json"]);

    let output = command.env("TMPDIR", temporary.path()).output().await.unwrap();

    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let figure = |key: String| report[&key].as_f64().unwrap_or_else(|| panic!("no {key} in {report}"));
    for row in ["first", "tenth", "waiting", "ended"] {
        for what in ["submits", "lists"] {
            let expected = figure(format!("{row}_{what}_per_s")) / figure(format!("{row}_{what}_new_per_s"));
            assert!((figure(format!("{row}_{what}_ratio")) - expected).abs() < 0.002, "{row}, {what}: {report}");
        }
    }
    assert_eq!(std::fs::read_dir(temporary.path()).unwrap().count(), 0, "all clusters are removed");
}

#[tokio::test]
async fn the_new_cluster_is_frozen_too_while_the_other_one_is_measured() {
    let shell = Shell::of_nobody().with_bench();
    let temporary = tempfile::tempdir().unwrap();
    let mut command = shell.run(&["growth", "--nodes", "1", "--jobs", "10000"]);
    let mut command = command.env("TMPDIR", temporary.path()).spawn().unwrap();
    let variable = [format!("TMPDIR={}", temporary.path().display())];
    let mut frozen = BTreeSet::new();

    eventually_holds("the nodes of two clusters were frozen", async || {
        frozen.extend(children::having(&variable).into_iter().filter(|process| children::is_frozen(*process)));
        frozen.len() >= 2
    })
    .await;

    send_signal(command.id().unwrap(), Signal::INT);
    assert_eq!(command.wait().await.unwrap().code(), Some(130));
    assert_eq!(std::fs::read_dir(temporary.path()).unwrap().count(), 0, "both clusters are removed");
}

#[tokio::test]
async fn settings_reach_the_nodes() {
    let shell = Shell::of_nobody().with_bench();
    let temporary = tempfile::tempdir().unwrap();
    let mut command = shell.run(&["growth", "--nodes", "1", "--jobs", "10000", "--set", "lease.ttl=3s"]);

    let output = command.env("TMPDIR", temporary.path()).output().await.unwrap();

    assert!(
        String::from_utf8_lossy(&output.stderr).contains("lease.ttl (3s) must be at least four times"),
        "{output:?}"
    );
}
