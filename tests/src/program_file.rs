//! Executable files that tests write: wrapper scripts, and programs of jobs.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

/// Writes an executable file, and returns its path.
///
/// # Panics
/// When the file can't be written.
pub fn write_program(path: PathBuf, content: impl AsRef<[u8]>) -> PathBuf {
    fs::write(&path, content)
        .and_then(|()| fs::set_permissions(&path, Permissions::from_mode(0o755)))
        .unwrap_or_else(|error| panic!("write the program {}: {error}", path.display()));
    path
}
