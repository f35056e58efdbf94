//! Workspaces with real nodes and real tools (R145, R146).

use std::process::Command;

use quorla_cli::local::Settings;
use quorla_client::{JobId, JobRequest, JobState, Keyboard, Tty, Watched, WindowSize};
use quorla_tests::command::Shell;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::left_out::{Needs, leave_out};
use quorla_tests::marker;
use quorla_tests::trial::{Trial, settings, with, with_short_leases};
use serde_json::Value;

use super::{User, metric};

const FILL: &str = r#"#!/bin/sh -e
git init -q . && git add Makefile *.c && git -c user.name=a -c user.email=a@example.com commit -qm first
npm install --offline --no-audit --no-fund --loglevel=error --install-links ./greet >&2
python3 -m venv .venv
make >&2
mkdir .ssh; (umask 077; echo key > .ssh/key; umask 0; echo > shared)
"#;
/// Each line is the same wherever the workspace is, and whether or not its directory was kept.
const CHECK: &str = r#"#!/bin/sh -e
git fsck --no-progress --no-dangling && git log --format=%s && git status --short --untracked-files=no
node_modules/.bin/greet
.venv/bin/python -c 'import pip, sys; print("venv", sys.prefix != sys.base_prefix)'
make -q && echo current
stat -c %a .ssh/key
"#;
const CHECKED: &str = "first\nhello\nvenv True\ncurrent\n600";

/// One node with the ledger, and one without. Jobs run on the first.
async fn start(settings: Settings) -> (Trial, User) {
    let trial = Trial::start(Settings { voters: Some(1), ..settings }).await;
    let user = User::new(&trial, tempfile::tempdir().unwrap());
    use_node(&trial, &user, 0).await;
    (trial, user)
}

async fn use_node(trial: &Trial, user: &User, position: usize) {
    for (at, node) in trial.cluster.nodes().iter().enumerate() {
        if at == position {
            user.exits(0, &format!("quorla node undrain {}", node.name)).await;
        } else {
            trial.client.drain_node(&node.name, None).await.unwrap();
        }
    }
}

async fn newest_version(trial: &Trial) -> u32 {
    trial.client.files_name("w").await.map_or(0, |name| name.versions[0].version)
}

async fn until_saved(user: &User, path: &str, content: &str) {
    let script = format!("quorla file get w {path} --to - || true");
    eventually_holds(&format!("{path} is saved with {content}"), async || user.prints(&script).await == content).await;
}

/// Waits until the screen has these words, and types.
async fn answer(trial: &Trial, job: JobId, words: &str, keys: &str) -> String {
    let (mut typist, text) = eventually(&format!("the screen has {words}"), async || {
        let mut watcher = trial.client.attach(job);
        let Watched::Screen(screen) = watcher.next().await.ok()? else { return None };
        screen.text().contains(words).then(|| (watcher.typist(), screen.text()))
    })
    .await;
    typist.push(keys.as_bytes());
    // The session may end before the reply is sent.
    typist.send(Keyboard::Take, WindowSize::default()).await.ok();
    text
}

#[tokio::test]
async fn git_npm_a_venv_and_make_continue_on_any_node_and_in_a_download() {
    let tools = [
        (Needs::Git, "git --version"),
        (Needs::Node, "npm --version"),
        (Needs::Python, "python3 -m ensurepip --version"),
    ];
    for (needs, probe) in tools {
        if !Command::new("sh").args(["-c", probe]).output().unwrap().status.success() {
            return leave_out(needs, "it fills a workspace");
        }
    }
    let (trial, user) = start(settings(2)).await;
    // In the order of their names, the sources would be newer than what is built from them.
    user.write("Makefile", "a: m.o z.o\n\tcc -o a m.o z.o\n");
    user.write("m.c", "int z(void); int main(void) { return z(); }\n");
    user.write("z.c", "int z(void) { return 0; }\n");
    user.write("greet/package.json", r#"{"name": "greet", "version": "1.0.0", "bin": {"greet": "main.js"}}"#);
    user.write("greet/main.js", "#!/usr/bin/env node\nconsole.log('hello')\n");
    user.write("package.json", "{}");
    user.write("fill", FILL);
    user.write("check", CHECK);
    let run = r#"quorla job run --workspace w --env PATH="$PATH""#;
    user.exits(0, &format!("{run} --files . -- sh -e fill")).await;
    let script = format!(
        "{run} --files fill --workspace-files initial -- sh -ec 'sh -e check; .venv/bin/pip --version >/dev/null'"
    );
    assert_eq!(user.prints(&script).await, CHECKED);

    use_node(&trial, &user, 1).await;
    assert_eq!(user.prints(&format!("{run} -- sh -e check")).await, CHECKED);
    assert_eq!(user.prints(&format!("{run} -- stat -c %a shared")).await, "666", "the node's umask does not apply");
    user.exits(0, &format!("{run} -- sh -ec 'sed -i s/0/7/ z.c; rm fill'")).await;
    use_node(&trial, &user, 0).await;
    let script = format!("{run} -- sh -ec 'test ! -e fill; make; ./a || echo $?; git checkout -q z.c; make -s'");
    assert_eq!(user.prints(&script).await, "cc    -c -o z.o z.c\ncc -o a m.o z.o\n7");
    for (position, kept) in [(0, 2), (1, 2)] {
        assert_eq!(metric(&trial, position, r#"quorla_workspace_starts_total{directory="kept"}"#).await, kept);
    }

    let got = user.exits(0, "quorla file get w --to ../got; cd ../got; sh -e check").await;
    assert_eq!(got.stdout.trim_end(), CHECKED);
    got.has(&["some links lead out of these files", ".venv/bin/python"]);
    trial.stop().await;
}

#[tokio::test]
async fn each_job_adds_one_version_however_it_ends() {
    let (trial, user) = start(settings(1)).await;
    let run = "quorla job run --workspace w";
    user.exits(3, &format!("{run} -- sh -c 'echo failed >> log; exit 3'")).await;
    user.exits(124, &format!("{run} --attempt-timeout 2s -- sh -c 'echo timeout >> log; sleep 1000'")).await;
    let script = "echo attempt $QUORLA_ATTEMPT >> log; test $QUORLA_ATTEMPT = 3";
    user.exits(0, &format!("{run} --attempts 3 --backoff 1ms -- sh -c '{script}'")).await;
    user.exits(0, "quorla job info last").await.has(&["w, started in version 2, saved as version 3"]);

    let job = |script: &str| JobRequest::new(["sh", "-c", script]).workspace("w");
    let cancelled = trial.client.submit(job("echo cancelled >> log; echo ready; sleep 1000")).await.unwrap().job_id;
    let next = trial.client.submit(job("echo next >> log").queue("other")).await.unwrap().job_id;
    let logs = format!("quorla job logs {cancelled}");
    eventually_holds("it has written", async || user.prints(&logs).await == "ready").await;
    user.exits(0, "! quorla file rollback w").await.has(&["it is the workspace of job"]);
    trial.client.cancel(cancelled).await.unwrap();
    assert_eq!(trial.ended(next).await.state, JobState::Succeeded);
    assert_eq!(user.prints("quorla file get w log --to -").await, "failed\ntimeout\nattempt 3\ncancelled\nnext");
    user.exits(0, &format!("{run} -- true")).await;
    assert_eq!(newest_version(&trial).await, 5);

    let script = format!(
        "quorla file rollback w 1 >/dev/null
        {run} -- sh -ec 'echo own >> log; quorla step read -- cat log; quorla step fork --workspace v -- touch made'
        quorla file get v --to v; ls v"
    );
    assert_eq!(user.prints(&script).await, "failed\nlog\nmade");
    user.exits(0, "! quorla array submit --tasks 1-2 --workspace w -- true").await.has(&["can't have a workspace"]);
    trial.stop().await;
}

#[tokio::test]
async fn changed_files_are_refused_or_laid_over_and_a_rollback_leaves_no_trace() {
    let (trial, user) = start(settings(1)).await;
    user.write("Makefile", "out: in\n\t@cp in out\n");
    user.write("in", "one\n");
    user.write("notes", "mine\n");
    let run = "quorla job run --workspace w --files .";
    let script = format!("{run} -- sh -ec 'make -s; echo its > notes'; {run} -- cat out notes");
    assert_eq!(user.prints(&script).await, "one\nits");
    user.write("in", "two\n");
    user.exits(0, &format!("! {run} -- true")).await.has(&["its files differ", "--workspace-files update"]);
    // The node decides for a step.
    let script = "! quorla job run --files . -- quorla step s --workspace w -- true";
    user.exits(0, script).await.has(&["its files differ"]);
    let script = format!(
        "{run} --workspace-files initial -- cat in
        {run} --workspace-files update -- sh -ec 'make -s; quorla step s -- cat in'
        {run} -- cat out notes"
    );
    assert_eq!(user.prints(&script).await, "one\ntwo\ntwo\nits");

    let run = "quorla job run --workspace links --";
    let script = format!(
        "{run} sh -ec 'echo same > a; cp -p a b'; {run} sh -ec 'ln -f a b; touch linked'
        quorla file rollback links >/dev/null; {run} sh -ec 'echo other > a; cat b; ls'"
    );
    assert_eq!(user.prints(&script).await, "same\na\nb");
    trial.stop().await;
}

#[tokio::test]
async fn neither_a_node_nor_a_download_writes_through_a_link_of_an_earlier_version() {
    let (trial, user) = start(settings(1)).await;
    user.write("outside/file", "mine");
    let script = r#"quorla job run --workspace w -- sh -ec "mkdir out; echo theirs > out/file; echo theirs > one"
        quorla job run --workspace w -- sh -ec "rm -r out one; ln -s $PWD/outside out; ln -s $PWD/outside/file one"
        quorla file get w --to got
        quorla file rollback w >/dev/null
        quorla job run --workspace w -- cat out/file
        if quorla file get w --to got --force; then exit 9; fi
        cd got
        if quorla file get w out --force; then exit 9; fi
        quorla file get w one --force
        cat one ../outside/file"#;
    let got = user.exits(0, script).await;
    assert_eq!(got.stdout, "theirs\ntheirs\nmine");
    got.has(&["links are not followed"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_session_saves_frozen_into_one_version_and_resumes_in_it() {
    let settings = with(with_short_leases(settings(2)), "QUORLA__FILES__SAVE_WORKSPACE_EVERY", "1s");
    let (mut trial, user) = start(settings).await;
    use_node(&trial, &user, 1).await;
    // At any one time, the first file has the number of the last one, or the next.
    user.write("count", "n=0; while :; do n=$((n+1)); echo $n > .a; mv .a a; echo $n > .z; mv .z z; done");
    user.write("middle", &"x".repeat(8 << 20));
    let shell = ["bash", "--norc", "-i"];
    let tty = Tty { resume: shell.map(str::to_owned).to_vec(), ..Tty::default() };
    let files = trial.client.upload(&user.home).await.unwrap().digest;
    let session = JobRequest::new(shell).env("PS1", "ready$QUORLA_ATTEMPT ").tty(tty).workspace("w").files(files);
    let job = trial.client.submit(session).await.unwrap().job_id;
    answer(&trial, job, "ready1", "sh count & echo one > note; sh -c 'read word; echo $word > note'\n").await;
    until_saved(&user, "note", "one").await;
    answer(&trial, job, "ready1", "two\n").await;
    until_saved(&user, "note", "two").await;
    let numbers = user.prints("quorla file get w --to ../got; cd ../got; echo $(($(cat a) - $(cat z)))").await;
    assert!(["0", "1"].contains(&numbers.as_str()), "{numbers}");
    assert!(!answer(&trial, job, "two", "").await.contains("Stopped"), "the shell notices nothing");

    use_node(&trial, &user, 0).await;
    trial.node(1).kill().await.unwrap();
    answer(&trial, job, "ready2", "echo $(cat note) three > note; exit\n").await;
    assert_eq!(trial.ended(job).await.state, JobState::Succeeded);
    assert_eq!(user.prints("quorla file get w note --to -").await, "two three");
    assert_eq!(newest_version(&trial).await, 1);
    trial.stop().await;
}

#[tokio::test]
async fn a_session_saves_when_a_drain_begins_and_when_it_is_moved() {
    let (trial, user) = start(settings(2)).await;
    let script = "echo before > note; trap 'echo moved > note; exit' HUP; echo ready; sleep 1000 & wait";
    let tty = Tty { resume: ["cp", "note", "resumed"].map(str::to_owned).to_vec(), ..Tty::default() };
    let job = trial.client.submit(JobRequest::new(["sh", "-c", script]).tty(tty).workspace("w")).await.unwrap().job_id;
    answer(&trial, job, "ready", "").await;
    use_node(&trial, &user, 1).await;
    let drain = async |deadline_ms| {
        let terms = quorla_client::DrainTerms { deadline_ms: Some(deadline_ms), ..Default::default() };
        trial.client.drain_node_on(&trial.cluster.nodes()[0].name, terms, None).await.unwrap();
    };
    drain(3_600_000).await;
    until_saved(&user, "note", "before").await;
    drain(1).await;
    assert_eq!(trial.ended(job).await.state, JobState::Succeeded);
    assert_eq!(user.prints("quorla file get w resumed --to -").await, "moved");
    trial.stop().await;
}

#[tokio::test]
async fn copies_are_removed_beyond_their_limit() {
    let (trial, user) = start(with(settings(1), "QUORLA__LIMITS__WORKSPACE_COPIES", "0B")).await;
    let directory = user.prints("quorla job run --workspace a:b -- sh -c 'echo kept > note; pwd'").await;
    eventually_holds("the copy is removed", async || !std::path::Path::new(&directory).exists()).await;
    let again = user.prints("quorla job run --workspace a:b -- sh -c 'cat note; pwd'").await;
    assert_eq!(again, format!("kept\n{directory}"));
    trial.stop().await;
}

#[tokio::test]
async fn a_forgotten_workspace_leaves_no_byte_on_any_node() {
    const MARKER: &str = "workspace-3e9a51c7-marker";
    let (trial, user) = start(settings(2)).await;
    let found = |position: usize| marker::find(trial.cluster.nodes()[position].data_dir.parent().unwrap(), MARKER);
    for position in [0, 1] {
        use_node(&trial, &user, position).await;
        user.exits(0, &format!("quorla job run --workspace w -- sh -c 'echo {MARKER} >> note'")).await;
        assert!(found(position).iter().any(|file| file.contains("workspaces/")), "{:?}", found(position));
    }
    user.exits(0, "quorla forget --key w --yes --wait").await;
    assert_eq!([found(0), found(1)].concat(), [""; 0]);
    trial.stop().await;
}

#[tokio::test]
async fn the_benchmark_saves_a_version_in_each_round() {
    let bench = ["workspace", "--nodes", "1", "--files", "20", "--rounds", "2", "-o", "json"];
    let report: Value = serde_json::from_str(&Shell::of_nobody().with_bench().exits(0, &bench).await.stdout).unwrap();
    assert!(report["versions"] == 3 && report["added_ms"].is_number(), "{report}");
}
