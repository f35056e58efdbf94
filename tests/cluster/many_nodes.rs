//! `quorla-bench nodes` at a small size. It checks leases, the list of nodes and the results of tasks itself.

use quorla_tests::{command::Shell, size::sized};
use serde_json::Value;

#[tokio::test]
async fn light_nodes_keep_their_leases_when_the_leader_dies_and_pass_files_on_to_each_other() {
    let shell = Shell::of_nobody().with_bench();
    let (light, tasks) = sized(("12", "200"), ("100", "5000"));
    let size = ["--light", light, "--processes", "2", "--tasks", tasks, "--size", "1MiB"];
    let rest = ["--kills", "1", "--seconds", "1", "-o", "json"];

    let output = shell.run(&[&["nodes"][..], &size, &rest].concat()).output().await.unwrap();

    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((&report["kills_leases_lost"], &report["interrupted"]), (&0.into(), &0.into()), "{report}");
    // One, unless a node was too slow to answer another.
    assert!(matches!(report["files_copies_from_voters"].as_u64(), Some(1..=3)), "{report}");
}
