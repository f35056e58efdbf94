//! Pipelines that pass files and results, have parameters, and run for past days.

use std::path::Path;

use quorla_client::worker::{Failure, Job, Worker};
use quorla_tests::command::Shell;
use quorla_tests::trial::{Trial, settings};
use serde_json::{Value, json};

use super::noticed::{applies, exits};

async fn result_of(shell: &Shell, step: &str) -> Value {
    serde_json::from_str(&exits(shell, 0, &format!("job logs {step}")).await.stdout).unwrap()
}

async fn is_cached(shell: &Shell, step: &str) -> bool {
    let shown = exits(shell, 0, &format!("job info {step} -o json")).await.stdout;
    serde_json::from_str::<Value>(&shown).unwrap()["cached_from"].is_string()
}

/// R160, R162
async fn no_definition_gives_stale_results(shell: &Shell) {
    let daily = r#"name = "daily"
    on = { schedule = "0 3 * * *" }
    cache = "1d"
    steps = [
      { name = "report", command = ["sh", "-c", "echo \\\"$QUORLA_DUE_DATE\\\""] },
      { name = "shared", command = ["sh", "-c", "echo \\\"$QUORLA_DUE_DATE\\\""], ignore_trigger = true },
    ]"#;
    applies(shell, 0, daily, &[]).await;
    exits(shell, 0, "definition pause daily").await;
    for day in ["2026-07-01", "2026-07-02"] {
        exits(shell, 0, &format!("definition run daily --due {day} --wait")).await;
        assert_eq!(result_of(shell, "daily/report").await, day);
        assert_eq!(result_of(shell, "daily/shared").await, "");
    }
    assert!(is_cached(shell, "daily/shared").await);
    exits(shell, 125, "job run --cache 1d -C /tmp -- true").await.has(&["can't notice changes of /tmp"]);
    for (keys, words) in [
        ("cache = '1d'\nworking_directory = '/tmp'", "can't notice changes of /tmp"),
        ("workspace = 'w'\nfiles = 'set:code'", "workspace_files"),
    ] {
        applies(shell, 2, &format!("name = 'stale'\ncommand = ['true']\n{keys}"), &[]).await.has(&[words]);
    }
}

#[tokio::test]
async fn the_example_etl_runs_as_written_and_its_scripts_are_part_of_its_version() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let copy = tempfile::tempdir().unwrap();
    for entry in std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/etl")).unwrap() {
        let entry = entry.unwrap();
        std::fs::copy(entry.path(), copy.path().join(entry.file_name())).unwrap();
    }
    let apply = format!("apply {}", copy.path().join("etl.toml").display());
    exits(&shell, 0, &format!("{apply} --dry-run")).await.has(&["would be created"]);
    let applied = exits(&shell, 0, &apply).await;
    applied.has(&["no worker offers the function report"]);
    assert_eq!(applied.stderr.matches("warning").count(), 1, "{}", applied.stderr);
    exits(&shell, 0, &apply).await.has(&["unchanged"]);
    // Otherwise the test would have one more run at half past two.
    exits(&shell, 0, "definition pause etl").await;

    let report = async |job: Job<Value>| Ok::<_, Failure>(json!([job.input, job.params()["region"], job.due_ms()]));
    let runs = async {
        exits(&shell, 0, "definition run etl --due 2026-07-01 --wait").await;
        let totals = json!({"day": "2026-07-01", "shops": 3, "orders": 4, "cents": 2300});
        assert_eq!(result_of(&shell, "etl/report").await, json!([totals, "eu", 1_782_865_800_000_u64]));
        exits(&shell, 0, "definition run etl --due 2026-07-01 --wait").await;
        assert_eq!(result_of(&shell, "etl/load").await, totals);
        assert!(is_cached(&shell, "etl/transform/0").await);
        for forced in ["job retry etl --from transform", "definition run etl --due 2026-07-01 --no-cache"] {
            exits(&shell, 0, forced).await;
            exits(&shell, 0, "job wait etl").await;
            assert!(!is_cached(&shell, "etl/transform/0").await, "{forced}");
        }

        let backfill = "schedule backfill etl --from 2026-07-01 --to 2026-07-02";
        exits(&shell, 0, &format!("{backfill} --dry-run")).await.has(&["succeeded (an earlier run)", "would start"]);
        exits(&shell, 0, &format!("{backfill} --wait")).await;
        assert_eq!(result_of(&shell, "etl/load").await["day"], "2026-07-02");
        exits(&shell, 0, "job list --name etl").await.has(&["etl (2026-07-02 02:30)"]);
        exits(&shell, 0, "definition history etl").await.has(&["due 2026-07-02 02:30:00+02:00"]);
        let other = "schedule backfill etl --from 2026-07-02 --to 2026-07-02 --param region=us --wait";
        exits(&shell, 0, other).await;
        assert_eq!(result_of(&shell, "etl/report").await[0]["cents"], 1450);
    };
    Worker::new(trial.cluster.options()).handle("report", report).run(runs).await.unwrap();
    no_definition_gives_stale_results(&shell).await;
    exits(&shell, 2, "definition run etl --param regoin=us").await.has(&["no parameter regoin; it has region"]);

    std::fs::remove_file(copy.path().join("load.sh")).unwrap();
    exits(&shell, 0, &apply).await.has(&["updated"]);
    std::fs::remove_file(copy.path().join("extract.sh")).unwrap();
    exits(&shell, 0, &apply).await.has(&["./extract.sh is not among its `files`"]);
    trial.stop().await;
}

#[tokio::test]
async fn functions_and_commands_pass_lists_and_large_results_and_a_failure_is_named() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let steps = r#"name = "mixed"
    steps = [
      { name = "list", function = "list" },
      { name = "each", function = "echo", tasks_from = "list" },
      { name = "all", command = ["cat"], input_from = "each" },
      { name = "large", function = "large" },
      { name = "count", command = ["wc", "-c"], input_from = "large" },
      { name = "length", function = "length", input_from = "large" },
      { name = "two", function = "two" },
      { name = "both", command = ["cat", "a", "b"], files_from = "two" },
      { name = "given", command = ["wc", "-c"] },
      { name = "fixed", command = ["test", "{}", "=", "a b"], tasks = ["a b", "c"] },
      { name = "tell", command = ["sh", "-c", "echo \"[\\\"$QUORLA_FAILED_STEP\\\"]\""], when = "failure" },
    ]"#;
    applies(&shell, 0, steps, &[]).await;
    let worker = Worker::new(trial.cluster.options())
        .handle("list", async |_: Job<Value>| Ok::<_, Failure>(json!(["x\"y", 2])))
        .handle("echo", async |job: Job<String>| Ok::<_, Failure>(job.input))
        .handle("large", async |_: Job<Value>| Ok::<_, Failure>("x".repeat(100_000)))
        .handle("two", async |job: Job<Value>| {
            Ok::<_, Failure>([job.client().upload_bytes("a", "1").await?, job.client().upload_bytes("b", "2").await?])
        })
        .handle("length", async |job: Job<String>| Ok::<_, Failure>(job.input.len()));
    let input = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&input, json!("x".repeat(1 << 20)).to_string()).unwrap();
    let start = format!("definition run mixed @{} --wait", input.path().display());
    worker.run(async { drop(exits(&shell, 10, &start).await) }).await.unwrap();
    exits(&shell, 0, "file list mixed/two -o id").await.has(&["a\nb\n"]);
    exits(&shell, 0, "job logs mixed/large").await.has(&["its result is a file"]);
    for (step, result) in [
        ("all", json!(["x\"y", "2"])),
        ("count", json!(100_002)),
        ("length", json!(100_000)),
        ("both", json!(12)),
        ("given", json!((1 << 20) + 2)),
        ("tell", json!(["fixed"])),
    ] {
        assert_eq!(result_of(&shell, &format!("mixed/{step}")).await, result, "{step}");
    }
    exits(&shell, 0, "job info mixed/fixed/0").await.has(&["succeeded"]);
    exits(&shell, 0, "job explain mixed").await.has(&["item\tc\n"]);
    trial.stop().await;
}
