//! Plants a marker through every way into a cluster, reads it back, and searches for it.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{Definition, Hook, HookScheme, JobRequest, Options, Profile, TokenRole, TokenTerms, Trigger};
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::trial::Trial;
use quorla_tests::{http, marker};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::cluster::models;

/// Each has its own marker: its name, and `-of-a-customer`. [`plant`] plants all but the last.
pub(crate) const WAYS: [&str; 29] = [
    "name",
    "label",
    "variable",
    "argument",
    "stdin",
    "stdout",
    "stderr",
    "bulk",
    "screen",
    "upload",
    "path",
    "saved",
    "item",
    "definition",
    "event",
    "question",
    "answer",
    "input",
    "result",
    "state",
    "prompt",
    "hook",
    "reason",
    "step",
    "cached",
    "large",
    "failure",
    "conversation",
    "workspace",
];
/// Jobs put their markers together, so that only what they produce contains them.
const SAY: &str = r#"say() { echo "$1-of-a-customer"; }"#;
const DEFINITION: &str = r#"
name = "orders"
on = { event = "orders" }
command = ["echo", "definition-of-a-customer"]
"#;

/// The ways whose markers are in these directories, each with the files that have it.
pub(crate) async fn found(directories: &[PathBuf]) -> Vec<(&'static str, Vec<String>)> {
    let directories = directories.to_vec();
    // On another thread, so that the test's clients keep working.
    let search = move || {
        let mut contents: Vec<_> = directories.iter().flat_map(|directory| marker::contents(directory)).collect();
        contents.retain(|file| !marker::find_in(std::slice::from_ref(file), "of-a-customer").is_empty());
        let files = |way| (way, marker::find_in(&contents, &format!("{way}-of-a-customer")));
        WAYS.into_iter().map(files).filter(|(_, files)| !files.is_empty()).collect()
    };
    tokio::task::spawn_blocking(search).await.unwrap()
}

/// Returns when all is stored, and all jobs have ended.
pub(crate) async fn plant(trial: &Trial) {
    let shell = Shell::of(trial);
    let place = tempfile::tempdir().unwrap();
    tokio::join!(
        jobs(&shell, place.path()),
        files(&shell, place.path()),
        definitions(trial, &shell, place.path()),
        questions(&shell),
        call(trial, &shell),
    );
    eventually_holds("the long output is saved", async || trial.client.files_status().await.unwrap().output_bytes > 0)
        .await;
}

/// Saves a workspace, whose directory this node may keep. Then a second job starts in it.
pub(crate) async fn plant_workspace(trial: &Trial, position: usize) {
    let shell = Shell::of(trial);
    run(&shell, "node label", &[&trial.cluster.nodes()[position].name, "keeps=notes"]).await;
    let submit = "job submit --wait --workspace notes --constraint keeps=notes";
    script(&shell, submit, "say workspace > note").await;
    script(&shell, submit, "grep -q $(say workspace) note").await;
}

/// Reads one value of each store.
pub(crate) async fn read_back(trial: &Trial) {
    let shell = Shell::of(trial);
    for (command, ways) in [
        ("job info name-of-a-customer -o json", &["label", "argument"][..]),
        ("job logs name-of-a-customer", &["stdout", "stderr"]),
        ("job logs bulk", &["bulk"]),
        ("job replay session", &["screen"]),
        ("file get uploaded path-of-a-customer --to -", &["upload"]),
        ("file get job:sums out --to -", &["saved"]),
        ("definition info orders", &["definition"]),
        ("file get notes note --to -", &["workspace"]),
        ("job search conversation-of-a-customer", &["conversation"]),
        ("agent state agent/ann", &["state"]),
    ] {
        let printed = run(&shell, command, &[]).await;
        for way in ways {
            assert!(printed.contains(&format!("{way}-of-a-customer")), "{command} does not show {way}: {printed}");
        }
    }
}

/// Runs `quorla` with the words of `command`, and then `more`. Returns both streams.
async fn run(shell: &Shell, command: &str, more: &[&str]) -> String {
    let printed = shell.exits(0, &command.split(' ').chain(more.iter().copied()).collect::<Vec<_>>()).await;
    printed.stdout + &printed.stderr
}

async fn script(shell: &Shell, command: &str, script: &str) {
    run(shell, command, &["--", "sh", "-ec", &format!("{SAY}; {script}")]).await;
}

fn write(place: &Path, name: &str, text: &str) -> String {
    fs::write(place.join(name), text).unwrap();
    place.join(name).display().to_string()
}

async fn jobs(shell: &Shell, place: &Path) {
    let submit = "job submit --wait --stdin -n name-of-a-customer -l a=label-of-a-customer -e A=variable-of-a-customer";
    let mut submit = shell.run(&submit.split(' ').collect::<Vec<_>>());
    submit.args(["--", "sh", "-c", &format!("{SAY}; say stdout; say stderr >&2"), "argument-of-a-customer"]);
    let stdin = File::open(write(place, "stdin", "stdin-of-a-customer")).unwrap();
    let output = submit.stdin(stdin).spawn().unwrap().wait_with_output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    let large = File::open(write(place, "large", &("\n".repeat(1 << 20) + "large-of-a-customer"))).unwrap();
    let mut submit = shell.run(&["job", "submit", "--wait", "--stdin", "--", "true"]);
    let output = submit.stdin(large).spawn().unwrap().wait_with_output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    script(shell, "job submit --wait -n bulk", "say bulk; seq 20000").await;
    script(shell, "job submit --wait -n session --tty --record", "say screen").await;
    script(shell, "job submit --wait", "say step | quorla step copy --stdin -- cat").await;
    script(shell, "job submit --wait --cache 1d", "say cached").await;
    let items = write(place, "items", "item-of-a-customer\n");
    run(shell, "array submit --wait --from-file", &[&items, "--", "true", "{}"]).await;
}

async fn files(shell: &Shell, place: &Path) {
    run(shell, "file put --name uploaded", &[&write(place, "path-of-a-customer", "upload-of-a-customer")]).await;
    script(shell, "job submit --wait -n sums --files set:uploaded --save out", "say saved > out").await;
}

async fn definitions(trial: &Trial, shell: &Shell, place: &Path) {
    run(shell, "apply", &[&write(place, "orders.toml", DEFINITION)]).await;
    let mut runs = shell.exits(0, &["event", "publish", "orders", "\"event-of-a-customer\""]).await.ids();

    trial.client.set_secret("hook", "password", None).await.unwrap();
    let trigger = Trigger::Hook(Hook { scheme: HookScheme::Plain, secret: "hook".into() });
    trial.client.apply_definition(Definition::new("hook", JobRequest::new(["true"])).on(trigger), None).await.unwrap();
    let address = &trial.cluster.nodes()[trial.leader().await].ready().unwrap().http;
    let bearer = "Authorization: Bearer password\r\n";
    let answer = http::post(address, "/hooks/hook", bearer, b"hook-of-a-customer").await.unwrap();
    let mut answer: serde_json::Value = serde_json::from_str(&answer.body).unwrap();
    runs.push(serde_json::from_value(answer["job_id"].take()).unwrap());
    for run in runs {
        trial.ended(run).await;
    }
}

async fn questions(shell: &Shell) {
    script(shell, "job submit -n asks", "quorla ask $(say question) > /dev/null").await;
    eventually_holds("the script asks", async || {
        !shell.exits(0, &["job", "list", "--questions", "-o", "id"]).await.ids().is_empty()
    })
    .await;
    run(shell, "job answer asks answer-of-a-customer", &[]).await;
    run(shell, "job wait asks", &[]).await;
    run(shell, "job submit -n cancelled --delay 1h -- true", &[]).await;
    run(shell, "job cancel cancelled --reason reason-of-a-customer", &[]).await;
}

/// A call of an agent that keeps a state, and asks a model.
async fn call(trial: &Trial, shell: &Shell) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let provider = json!({"url": format!("http://{}/v1", listener.local_addr().unwrap()), "model": "m"});
    models::apply(&trial.client, provider).await;
    let terms = TokenTerms { name: None, role: TokenRole::Admin, life_ms: None, replaces: false };
    let (token, _) = trial.client.create_token(terms).await.unwrap();
    let worker = Worker::new(Options::from(&Profile::of_token(token))).handle("agent", |job: Job<String>| async move {
        if job.attempt() == 1 {
            return Err(Failure::new("failure-of-a-customer"));
        }
        // Only a part that requests share has the middle of a long prompt (R134).
        let numbers: String = (0..10_000).map(|number| format!("{number} ")).collect();
        for prompt in ["prompt-of-a-customer".to_owned(), format!("{numbers}conversation-of-a-customer{numbers}")] {
            assert_eq!(models::ask(job.openai().await?, "", &prompt).await.status, 200);
        }
        job.set_state(&"state-of-a-customer")?;
        Ok::<_, Failure>("result-of-a-customer".to_owned())
    });
    let mut tasks = JoinSet::new();
    tasks.spawn(models::provide(listener, Arc::default()));
    tasks.spawn(async move { worker.run(std::future::pending()).await.unwrap() });
    run(shell, "call agent \"input-of-a-customer\" --key ann --attempts 2 --backoff 1ms", &[]).await;
}
