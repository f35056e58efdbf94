//! Benchmarks, drills and the demo leave no files behind after Ctrl-C and similar signals.

use quorla_tests::command::{Shell, send_signal};
use rustix::process::Signal;
use tokio::io::{AsyncBufReadExt as _, BufReader};

/// Sends the signal as soon as the command has printed its first lines, which must contain these words.
async fn check(arguments: &[&str], first_lines: &[&str], signal: Signal) {
    let (shell, temporary) = (Shell::of_nobody(), tempfile::tempdir().unwrap());
    let mut command = shell.run(arguments).env("TMPDIR", temporary.path()).spawn().unwrap();
    let mut lines = BufReader::new(command.stderr.take().unwrap()).lines();
    for words in first_lines {
        let said = lines.next_line().await.unwrap().unwrap();
        assert!(said.contains(words), "{said}");
    }

    send_signal(command.id().unwrap(), signal);

    assert_eq!(command.wait().await.unwrap().code(), Some(130), "{arguments:?}");
    let left: Vec<_> = std::fs::read_dir(temporary.path()).unwrap().collect();
    assert!(left.is_empty(), "{arguments:?}: {left:?}");
}

#[tokio::test]
async fn control_c_while_the_disk_is_measured_leaves_no_file_behind() {
    check(&["bench", "submit", "--nodes", "1", "--rate", "1", "--seconds", "60"], &["fdatasync"], Signal::INT).await;
}

#[tokio::test]
async fn control_c_while_the_nodes_start_leaves_no_file_behind() {
    check(&["demo"], &["starting 3 node processes"], Signal::INT).await;
    for drill in ["soak", "renewal", "overload", "workers"] {
        check(&["drill", drill], &["starting 3 node processes"], Signal::INT).await;
    }
}

#[tokio::test]
async fn control_c_during_a_drill_leaves_no_file_behind() {
    check(&["drill", "soak", "--nodes", "1"], &["starting", "filling the caches"], Signal::INT).await;
}

#[tokio::test]
async fn sigterm_during_a_drill_leaves_no_file_behind() {
    check(&["drill", "soak", "--nodes", "1"], &["starting", "filling the caches"], Signal::TERM).await;
}
