//! The binary `quorla`. All code but the allocator is in the library, so that tests and benchmarks can start clusters.

mod allocator;

use std::process::ExitCode;

fn main() -> ExitCode {
    quorla_cli::main()
}
