//! `quorla bench growth` with few jobs. Its rates depend on the machine, so only their relations are checked.

use quorla_tests::command::Shell;
use serde_json::Value;

#[tokio::test]
async fn the_largest_ledger_is_compared_with_a_new_cluster_that_is_removed_too() {
    let (shell, temporary) = (Shell::of_nobody(), tempfile::tempdir().unwrap());
    let mut command = shell.run(&["bench", "growth", "--nodes", "1", "--jobs", "10000", "-o", "json"]);

    let output = command.env("TMPDIR", temporary.path()).output().await.unwrap();

    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let figure = |key: String| report[&key].as_f64().unwrap_or_else(|| panic!("no {key} in {report}"));
    for (row, reference) in [("waiting", "first"), ("ended", "new")] {
        for what in ["submits", "lists"] {
            let expected = figure(format!("{row}_{what}_per_s")) / figure(format!("{reference}_{what}_per_s"));
            assert!((figure(format!("{row}_{what}_ratio")) - expected).abs() < 0.002, "{row}, {what}: {report}");
        }
    }
    assert_eq!(std::fs::read_dir(temporary.path()).unwrap().count(), 0, "both clusters are removed");
}
