//! The `process` agent with real processes.
//!
//! This binary is also its own warden: started with `QUORLA_TEST_ROLE=warden` and the exact name of
//! [`warden_role`], the harness runs nothing else. The node that gets killed or frozen is a copy of it too.

mod enclosure;
mod ending;
mod groups;
mod hung_disk;
#[allow(unreachable_pub, dead_code, reason = "the harness of the cluster tests exports it, and has more needs")]
#[path = "../../../tests/src/left_out.rs"]
mod left_out;
mod limits;
mod node_death;
mod outcome;
mod reserve;
mod setting;
mod surroundings;
mod users;

const ROLE: &str = "QUORLA_TEST_ROLE";

/// Not a test: runs a warden if the environment says so.
#[test]
fn warden_role() {
    if std::env::var_os(ROLE).is_some_and(|role| role == "warden") {
        let code = quorla_processes::warden::main(setting::boot_ms);
        std::process::exit(i32::from(code != std::process::ExitCode::SUCCESS));
    }
}

/// Not a test: if the environment says so, runs a node with two sleepers until it is killed.
#[test]
fn node_role() {
    if std::env::var_os(ROLE).is_some_and(|role| role == "node") {
        node_death::be_a_node();
    }
}

/// Not a test: if the environment says so, runs a node with an attempt in a control group.
#[test]
fn limited_node_role() {
    if std::env::var_os(ROLE).is_some_and(|role| role == "limited_node") {
        groups::be_a_node();
    }
}
