//! Workloads of `quorla-bench` at a small size. They check their results themselves.

use quorla_tests::command::Shell;
use serde_json::Value;

#[tokio::test]
async fn the_largest_value_comes_back_unchanged() {
    let shell = Shell::of_nobody().with_bench();
    let mut command = shell.run(&["echo", "--size", "64KiB", "--rate", "5", "--seconds", "1", "-o", "json"]);

    let output = command.output().await.unwrap();

    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["size_bytes"], 65_536);
}

#[tokio::test]
async fn the_benchmark_cancels_more_than_one_page() {
    let cancel = ["cancel", "--nodes", "1", "--jobs", "1100", "-o", "json"];

    let printed = Shell::of_nobody().with_bench().exits(0, &cancel).await;

    let report: Value = serde_json::from_str(&printed.stdout).unwrap();
    assert_eq!((&report["cancelled"], &report["live"]), (&1100.into(), &0.into()), "{report}");
}
