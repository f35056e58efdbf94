//! Runs the real `quorla-bench`. Because of this file, cargo also builds it for the tests in `tests/cluster/`.
#![allow(clippy::unwrap_used, reason = "all of this is test code")]

use std::process::Command;

#[test]
fn the_nodes_run_the_program_that_is_named() {
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("no-such-program");
    for name in ["noop", "submit", "soak", "renewal", "overload", "workers"] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorla-bench"));
        let output = command.args([name, "--program"]).arg(&program).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(1) && said.contains("No such file"), "{name}: {said}");
    }
}
