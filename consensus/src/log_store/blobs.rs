//! Keeps large entries in RocksDB's blob files, so that compactions need not copy them, and cleans up after a crash.
//!
//! All flushed table files hold the commit point, so their key ranges overlap, and a compaction writes them again. For an entry
//! in a blob file, the table file holds only a reference. RocksDB deletes a blob file when no reference to it is left.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use rocksdb::Options;

use crate::files;

/// Smaller entries stay in table files, because each blob needs its own read.
const BLOB_BYTES_MIN: u64 = 1 << 10;
/// Each compaction also rewrites the newest table file, so table files are kept small.
const TABLE_BYTES: u64 = 4 << 20;

// From RocksDB's db/blob/blob_log_format.h. A test checks that complete files are recognized.
const HEADER_BYTES: u64 = 30;
const FOOTER_BYTES: u64 = 32;
/// The first bytes of the footer, which RocksDB writes when a blob file is complete.
const FOOTER_START: [u8; 4] = 0x0024_8F37_u32.to_le_bytes();

/// Turns blob files on, and fits reads and compactions to them.
pub(super) fn enable(options: &mut Options) {
    options.set_enable_blob_files(true);
    options.set_min_blob_size(BLOB_BYTES_MIN);
    // Entries are read in order, and only the kernel reads ahead in blob files.
    options.set_advise_random_on_open(false);
    // Only a compaction frees the space of purged entries, and RocksDB ignores blobs when it decides whether one is due.
    options.set_level_zero_file_num_compaction_trigger(1);
    options.set_target_file_size_base(TABLE_BYTES);
}

/// The blob files that existed before the database was opened. RocksDB never writes to them again.
pub(super) struct EarlierBlobs(Vec<PathBuf>);

impl EarlierBlobs {
    /// Ignores errors: the directory need not exist yet, and a file that is missed now is found at the next start.
    pub(super) fn list(directory: &Path) -> Self {
        Self(files::with_extension(directory, "blob").collect())
    }

    /// Deletes the files whose writing a crash has interrupted; RocksDB would keep them forever. A failure costs only space.
    ///
    /// Call this only after all entries were read. Before that, a file without a footer may be a damaged one that is needed (R2).
    pub(super) fn delete_unfinished(self) {
        for path in self.0 {
            if let Err(error) = delete_if_unfinished(&path)
                && error.kind() != io::ErrorKind::NotFound
            {
                tracing::warn!(%error, path = %path.display(), "could not check or delete a blob file; the next start tries again");
            }
        }
    }
}

fn delete_if_unfinished(path: &Path) -> io::Result<()> {
    if !has_footer(path)? {
        fs::remove_file(path)?;
        tracing::info!(path = %path.display(), "deleted an unused blob file that a crash left unfinished");
    }
    Ok(())
}

fn has_footer(path: &Path) -> io::Result<bool> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    if length < HEADER_BYTES + FOOTER_BYTES {
        return Ok(false);
    }
    let mut start = [0; FOOTER_START.len()];
    file.read_exact_at(&mut start, length - FOOTER_BYTES)?;
    Ok(start == FOOTER_START)
}
