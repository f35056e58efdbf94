//! `quorla bench echo`, which itself compares each result with its input.

use quorla_tests::command::Shell;
use serde_json::Value;

#[tokio::test]
async fn the_largest_value_comes_back_unchanged() {
    let shell = Shell::of_nobody();
    let mut command = shell.run(&["bench", "echo", "--size", "64KiB", "--rate", "5", "--seconds", "1", "-o", "json"]);

    let output = command.output().await.unwrap();

    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["size_bytes"], 65_536);
}
