//! Tells damaged and missing files from temporary errors (R1).
//!
//! Damaged data is set aside, and the node joins again with an empty directory. So a full disk, a missing permission or
//! too many open files must never count as damage: the data stays in place, and the next start can read it.

use std::io;

/// Linux: no such file or directory.
const ENOENT: i32 = 2;

/// Whether this message of RocksDB is about corrupt content or a missing file.
///
/// The whole message decides, not only its first word: RocksDB reports a missing manifest as an I/O error, and wraps I/O errors in
/// errors about corruption and invalid arguments.
pub(crate) fn is_damage(text: &str) -> bool {
    const IO_ERROR: &str = "IO error";
    if text.contains(IO_ERROR) {
        return text.contains(&words_for(ENOENT));
    }
    matches!(text.split(':').next(), Some("Corruption" | "NotFound" | "Invalid argument"))
}

/// The system's message for an error number, which RocksDB copies into its own.
fn words_for(number: i32) -> String {
    let text = io::Error::from_raw_os_error(number).to_string();
    text.split(" (os error").next().unwrap_or(&text).to_owned()
}
