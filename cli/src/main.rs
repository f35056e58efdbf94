//! The binary `quorla`. All code is in the library, so that tests can use it to start clusters.

use std::process::ExitCode;

/// RocksDB uses this allocator, too, through the feature `override_allocator_on_supported_platforms`.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// The allocator's settings. With huge pages, an idle node would take more memory. Jobs do not inherit this setting.
// SAFETY: jemalloc reads this symbol as a pointer to a C string, and its own definition of it is weak.
#[allow(unsafe_code)]
#[unsafe(export_name = "malloc_conf")]
static ALLOCATOR_SETTINGS: &[u8; 10] = b"thp:never\0";

fn main() -> ExitCode {
    quorla_cli::main()
}
