//! The binary `quorla-remote`: the command line without the server.

use std::process::ExitCode;

fn main() -> ExitCode {
    quorla_remote::main()
}
