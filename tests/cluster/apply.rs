//! `quorla apply` with a real node. No test here starts `build.toml`, which would notify another host.

use std::path::Path;
use std::process::Output;

use quorla_tests::command::Shell;
use quorla_tests::trial::{Trial, settings};
use serde_json::{Value, json};

const NIGHTLY: &str = include_str!("apply/nightly.toml");
const BUILD: &str = include_str!("apply/build.toml");

struct Printed {
    stdout: String,
    stderr: String,
}

/// Runs `quorla apply` in this directory, and checks its exit code.
async fn apply(shell: &Shell, directory: &Path, arguments: &[&str], code: i32) -> Printed {
    let output = shell.run(&[&["apply"], arguments].concat()).current_dir(directory).output().await.unwrap();
    assert_eq!(output.status.code(), Some(code), "{output:?}");
    let Output { stdout, stderr, .. } = output;
    Printed { stdout: String::from_utf8(stdout).unwrap(), stderr: String::from_utf8(stderr).unwrap() }
}

async fn versions(trial: &Trial) -> Vec<u32> {
    let mut definitions = trial.client.definitions(None).await.unwrap().definitions;
    definitions.sort_by(|a, b| a.name.cmp(&b.name));
    definitions.iter().map(|definition| definition.version).collect()
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(text.contains(part), "{part:?} is missing in:\n{text}"));
}

#[tokio::test]
async fn files_are_previewed_applied_and_updated() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let directory = tempfile::tempdir().unwrap();
    let here = directory.path();
    let save = |name: &str, text: &str| std::fs::write(here.join(name), text).unwrap();
    save("build.toml", BUILD);
    save("nightly.toml", &NIGHTLY.replace("attempts", "atempts"));
    let refused = apply(&shell, here, &["."], 2).await;
    assert_has(&refused.stderr, &["nightly.toml: line 5: steps.fetch.atempts: unknown key; did you mean `attempts`?"]);

    save("nightly.toml", NIGHTLY);
    let preview = apply(&shell, here, &[".", "--dry-run"], 0).await;
    assert_has(&preview.stdout, &["build: would be created", "  + steps.transform.tasks = \"0-19\"\n"]);
    assert!(versions(&trial).await.is_empty());

    let first = apply(&shell, here, &["nightly.toml", "build.toml"], 0).await;
    assert_has(&first.stdout, &["nightly\t1\tcreated\t20", "build\t1\tcreated\ton POST /hooks/build\n"]);
    assert_has(&first.stderr, &["warning: build.toml: ", "github", "ci.example.com"]);
    assert_has(&apply(&shell, here, &["."], 0).await.stdout, &["build\t1\tunchanged", "nightly\t1\tunchanged"]);

    save("nightly.toml", &NIGHTLY.replace("attempts = 3", "attempts = 5"));
    let preview = apply(&shell, here, &[".", "--dry-run"], 0).await.stdout;
    assert_has(&preview, &["build: unchanged", "nightly: would be updated, version 2"]);
    assert_eq!(preview.lines().skip(2).collect::<Vec<_>>(), ["  ~ steps.fetch.attempts = 3 -> 5"]);
    assert_eq!(versions(&trial).await, [1, 1]);

    let piped = std::fs::File::open(here.join("nightly.toml")).unwrap();
    let updated = shell.run(&["apply", "-", "-o", "json"]).stdin(piped).output().await.unwrap();
    let updated: Value = serde_json::from_slice(&updated.stdout).unwrap();
    assert_eq!(updated[0]["changes"], json!([{"key": "steps.fetch.attempts", "from": 3, "to": 5}]));
    assert_eq!(versions(&trial).await, [1, 2]);
    trial.stop().await;
}

#[tokio::test]
async fn many_files_with_one_idempotency_key_take_effect_once() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let directory = tempfile::tempdir().unwrap();
    let here = directory.path();
    let save = |name: &str, program: &str| {
        std::fs::write(here.join(format!("{name}.yaml")), format!("name: {name}\ncommand: [{program}]")).unwrap();
    };
    let names: Vec<String> = (100..250).map(|number| format!("d{number}")).collect();
    names.iter().for_each(|name| save(name, "true"));
    let with_key = [".", "--idempotency-key", "deploy-7", "-o", "id"];
    assert_eq!(apply(&shell, here, &with_key, 0).await.stdout.lines().collect::<Vec<_>>(), names);

    save("d100", "false");
    let conflict = apply(&shell, here, &with_key, 5).await;
    assert_has(&conflict.stderr, &["1 of 150 failed", "d100.yaml: "]);
    assert_eq!(conflict.stdout.lines().collect::<Vec<_>>(), names[1..]);

    apply(&shell, here, &["d100.yaml"], 0).await;
    save("d100", "true");
    apply(&shell, here, &with_key, 0).await;
    assert_eq!(versions(&trial).await, [vec![2], vec![1; 149]].concat(), "the later change stays");
    trial.stop().await;
}
