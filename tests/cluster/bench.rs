//! `quorla bench` cleans up after itself.

use quorla_tests::command::{Shell, send_signal};
use rustix::process::Signal;
use tokio::io::{AsyncBufReadExt as _, BufReader};

#[tokio::test]
async fn control_c_while_the_disk_is_measured_leaves_no_file_behind() {
    let (shell, temporary) = (Shell::of_nobody(), tempfile::tempdir().unwrap());
    let mut command = shell.run(&["bench", "submit", "--nodes", "1", "--rate", "1", "--seconds", "60"]);
    let mut bench = command.env("TMPDIR", temporary.path()).spawn().unwrap();
    let mut lines = BufReader::new(bench.stderr.take().unwrap()).lines();
    let said = lines.next_line().await.unwrap().unwrap();
    assert!(said.contains("fdatasync"), "{said}");

    send_signal(bench.id().unwrap(), Signal::INT);

    assert_eq!(bench.wait().await.unwrap().code(), Some(130));
    let left: Vec<_> = std::fs::read_dir(temporary.path()).unwrap().collect();
    assert!(left.is_empty(), "{left:?}");
}
