//! The program's heap has no transparent huge pages, but its jobs can use them.

use std::fs;
use std::process::Command;

use quorla_tests::command::Shell;
use quorla_tests::trial::{Trial, settings};

#[test]
fn the_allocator_accepts_its_settings() {
    let mut program = Command::new(settings(1).binary.unwrap());
    let output = program.arg("--version").env("MALLOC_CONF", "confirm_conf:true").output().unwrap();
    let report = String::from_utf8_lossy(&output.stderr);
    for setting in ["narenas:1", "oversize_threshold:0", "thp:never"] {
        assert!(report.contains(&format!("Set conf value: {setting}")), "{report}");
    }
}

#[tokio::test]
async fn a_job_may_use_huge_pages_if_the_parent_of_its_node_may() {
    let setting = |status: &str| status.lines().find(|line| line.starts_with("THP_enabled")).map(str::to_owned);
    let trial = Trial::start(settings(1)).await;
    let job = Shell::of(&trial).exits(0, &["job", "run", "--", "cat", "/proc/self/status"]).await;
    assert_eq!(setting(&job.stdout), setting(&fs::read_to_string("/proc/self/status").unwrap()));
    trial.stop().await;
}
