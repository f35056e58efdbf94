//! The processes that a node starts from its own program: the warden, and the init of a sandbox.

use std::process::ExitCode;

use quorla_node::clock::SystemClock;
use quorla_processes::{sandbox, warden};

/// The hidden command that a node starts its warden with.
const WARDEN: &str = "warden";

/// Runs as one of them, if the first argument says so.
pub(crate) fn run() -> Option<ExitCode> {
    match std::env::args_os().nth(1)?.to_str()? {
        WARDEN => Some(warden::main(|| SystemClock.boot_ms())),
        sandbox::INIT => Some(warden::init::main()),
        _ => None,
    }
}
