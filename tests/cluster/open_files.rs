//! A node that starts with a low soft limit of open files, as in most shells.

use std::fs;

use quorla_cli::local::Settings;
use quorla_tests::command::Shell;
use quorla_tests::program_file::write_program;
use quorla_tests::trial::{Trial, settings};

#[tokio::test]
async fn a_node_raises_its_limit_of_open_files_but_not_that_of_its_jobs() {
    let directory = tempfile::tempdir().unwrap();
    let program = settings(1).binary.unwrap();
    let script = format!("#!/bin/sh -e\nulimit -Sn 1024\nulimit -Hn 2048\nexec '{}' \"$@\"\n", program.display());
    let limited = write_program(directory.path().join("limited"), script);

    let trial = Trial::start(Settings { binary: Some(limited), ..settings(1) }).await;

    let limits = fs::read_to_string(format!("/proc/{}/limits", trial.cluster.nodes()[0].pid().unwrap())).unwrap();
    let open_files = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
    assert_eq!(open_files.split_whitespace().collect::<Vec<_>>(), ["2048", "2048", "files"]);
    let job = Shell::of(&trial).exits(0, &["job", "run", "--", "sh", "-c", "ulimit -Sn"]).await;
    assert_eq!(job.stdout, "1024\n");
    trial.stop().await;
}
