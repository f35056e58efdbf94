//! Benchmarks, drills and the demo leave no files behind after Ctrl-C and similar signals. They fail if a node crashes.

use quorla_cli::local::Ready;
use quorla_tests::command::{Shell, send_signal};
use rustix::process::Signal;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};

fn bench() -> Shell {
    Shell::of_nobody().with_bench()
}

/// Sends the signal as soon as the command has printed its first lines, which must contain these words. Returns what it
/// printed afterwards.
async fn check(shell: &Shell, arguments: &[&str], first_lines: &[&str], signal: Signal) -> String {
    let temporary = tempfile::tempdir().unwrap();
    let mut command = shell.run(arguments).env("TMPDIR", temporary.path()).spawn().unwrap();
    let mut lines = BufReader::new(command.stderr.take().unwrap()).lines();
    for words in first_lines {
        let said = lines.next_line().await.unwrap().unwrap();
        assert!(said.contains(words), "{said}");
    }

    send_signal(command.id().unwrap(), signal);

    let mut rest = String::new();
    lines.into_inner().read_to_string(&mut rest).await.unwrap();
    assert_eq!(command.wait().await.unwrap().code(), Some(130), "{arguments:?}");
    let left: Vec<_> = std::fs::read_dir(temporary.path()).unwrap().collect();
    assert!(left.is_empty(), "{arguments:?}: {left:?}");
    rest
}

#[tokio::test]
async fn control_c_while_the_disk_is_measured_leaves_no_file_behind() {
    check(
        &Shell::of_nobody(),
        &["bench", "submit", "--nodes", "1", "--rate", "1", "--seconds", "60"],
        &["fdatasync"],
        Signal::INT,
    )
    .await;
}

#[tokio::test]
async fn control_c_during_the_load_leaves_no_file_behind() {
    let submit = ["bench", "submit", "--nodes", "1", "--rate", "1", "--seconds", "60"];
    check(
        &Shell::of_nobody(),
        &submit,
        &["fdatasync", "starting", "measuring for 60 s, after 1 s of warm-up"],
        Signal::INT,
    )
    .await;
}

#[tokio::test]
async fn bench_process_says_that_seconds_alone_are_ignored() {
    let process = ["process", "--nodes", "1", "--seconds", "1"];
    check(&bench(), &process, &["spawn", "starting", "--seconds is ignored"], Signal::INT).await;
}

#[tokio::test]
async fn control_c_while_the_nodes_start_leaves_no_file_behind() {
    check(&Shell::of_nobody(), &["demo"], &["starting 3 node processes"], Signal::INT).await;
    for drill in ["soak", "renewal", "overload", "workers"] {
        check(&bench(), &[drill], &["starting 3 node processes"], Signal::INT).await;
    }
}

#[tokio::test]
async fn control_c_during_a_drill_leaves_no_file_behind() {
    check(&bench(), &["soak", "--nodes", "1"], &["starting", "filling the caches"], Signal::INT).await;
}

#[tokio::test]
async fn sigterm_during_a_drill_leaves_no_file_behind() {
    check(&bench(), &["soak", "--nodes", "1"], &["starting", "filling the caches"], Signal::TERM).await;
}

#[tokio::test]
async fn control_c_resumes_a_frozen_cluster_so_that_it_can_stop() {
    let growth = ["growth", "--nodes", "1", "--jobs", "10000"];
    let said = check(&bench(), &growth, &["fdatasync", "starting", "comparing with a new cluster"], Signal::INT).await;
    assert!(said.lines().all(|line| line.contains("waiting")), "only progress, and no error: {said}");
}

/// Sends the signal to the third node as soon as the drill runs, and checks that the drill fails without results or
/// leftovers. Returns its error.
async fn crash_a_node(signal: Signal) -> String {
    let shell = bench();
    let temporary = tempfile::tempdir().unwrap();
    let mut drill = shell.run(&["soak"]).env("TMPDIR", temporary.path()).spawn().unwrap();
    let mut lines = BufReader::new(drill.stderr.take().unwrap()).lines();
    while !lines.next_line().await.unwrap().unwrap().contains("filling the caches") {}
    let mut clusters = std::fs::read_dir(temporary.path()).unwrap().flatten();
    let node = clusters.find_map(|cluster| Ready::read(&cluster.path().join("n3/data"))).unwrap();

    send_signal(node.pid, signal);

    let mut said = String::new();
    lines.into_inner().read_to_string(&mut said).await.unwrap();
    let output = drill.wait_with_output().await.unwrap();
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(said.contains("code: node_ended"), "{said}");
    assert_eq!(String::from_utf8_lossy(&output.stdout), "", "it prints no results");
    assert_eq!(std::fs::read_dir(temporary.path()).unwrap().count(), 0, "it leaves no files");
    said
}

#[tokio::test]
async fn a_drill_fails_if_a_node_is_killed_from_outside() {
    let said = crash_a_node(Signal::KILL).await;
    assert!(said.contains("run the node n3: it was killed by signal 9") && said.contains("out of memory"), "{said}");
}

#[tokio::test]
async fn a_drill_fails_if_a_node_exits_and_names_no_deleted_log() {
    let said = crash_a_node(Signal::QUIT).await;
    assert!(said.contains("run the node n3: it exited unexpectedly") && !said.contains("node.log"), "{said}");
}
