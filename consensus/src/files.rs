//! Lists RocksDB's files of one kind.

use std::fs;
use std::path::{Path, PathBuf};

/// The files in `directory` that have this extension. Errors are ignored, so the list may be incomplete.
pub(crate) fn with_extension(directory: &Path, extension: &str) -> impl Iterator<Item = PathBuf> {
    let files = fs::read_dir(directory).into_iter().flatten().flatten().map(|file| file.path());
    files.filter(move |path| path.extension().is_some_and(|found| found == extension))
}
