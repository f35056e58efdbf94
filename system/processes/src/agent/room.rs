//! Measures the disk usage of fresh working directories with a bounded walk, and ends attempts that use too much.
//!
//! The caller decides what is too much. The walk can't see files that are deleted but still open, or that an attempt
//! writes elsewhere.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::directories;
use super::shared::WardenLinkState;

/// The least that a file, a link or a directory counts. An empty one also uses disk space.
const ENTRY_BYTES: u64 = 4_096;
/// The size of a block in the kernel's counts, regardless of the file system.
const BLOCK_BYTES: u64 = 512;
/// The most bytes of directory names that a walk remembers. That many directories use too much space, whatever is in
/// them.
const PENDING_BYTES_MAX: usize = 64 << 20;

/// The fresh working directories of an agent. This handle may outlive the agent.
#[derive(Debug, Clone)]
pub struct Directories {
    base: PathBuf,
    shared: Arc<WardenLinkState>,
}

/// The disk usage of one working directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DirectoryUsage {
    /// The attempt that it was made for.
    pub fence: u64,
    /// Its size on disk.
    pub bytes: u64,
    /// Whether the attempt is running. If not, the directory is being removed. One that can't be removed is no longer
    /// listed.
    pub runs: bool,
}

impl Directories {
    pub(super) const fn new(base: PathBuf, shared: Arc<WardenLinkState>) -> Self {
        Self { base, shared }
    }

    /// Where they are.
    #[must_use]
    pub fn base(&self) -> &Path {
        &self.base
    }

    /// Waits until an attempt is running. Without one, nothing can be done about the space that they use.
    pub async fn in_use(&self) {
        self.shared.until_running().await;
    }

    /// The disk usage of each directory. Counting stops for one that exceeds `bytes_max`. Blocks, maybe for seconds.
    ///
    /// # Errors
    /// When the directory of directories can't be read.
    pub fn taken(&self, bytes_max: u64) -> io::Result<Vec<DirectoryUsage>> {
        let mut taken = Vec::new();
        for entry in fs::read_dir(&self.base)? {
            let path = entry?.path();
            let Some(fence) = directories::attempt_of(&path) else { continue };
            // Read before the walk, so that an attempt that ends meanwhile is not mistaken for one whose directory is
            // being removed.
            let runs = self.shared.has(fence);
            let in_layer = count(directories::layer_of(&self.base, fence), bytes_max);
            let beside = count(directories::home_beside(&path), bytes_max).saturating_add(in_layer);
            taken.push(DirectoryUsage { fence, bytes: count(path, bytes_max).saturating_add(beside), runs });
        }
        Ok(taken)
    }

    /// Kills an attempt because its directory is too large. It ends as [`Exit::DirectoryFull`], unless it has just
    /// succeeded.
    ///
    /// [`Exit::DirectoryFull`]: crate::outcome::Exit::DirectoryFull
    pub fn end(&self, fence: u64, why: String) {
        self.shared.end_full(fence, why);
    }
}

/// The bytes below a directory, until they are more than `bytes_max`. Links are not followed.
pub(super) fn count(directory: PathBuf, bytes_max: u64) -> u64 {
    let too_much = bytes_max.saturating_add(1);
    let mut bytes = 0_u64;
    let mut pending_bytes = 0;
    let mut pending = vec![directory];
    while let Some(directory) = pending.pop() {
        pending_bytes -= directory.as_os_str().len().min(pending_bytes);
        let entries = match fs::read_dir(&directory) {
            Ok(entries) => entries,
            // Files must not be able to hide below a path that is too long to read.
            Err(error) if error.raw_os_error() == Some(libc::ENAMETOOLONG) => return too_much,
            // Removed meanwhile, or closed to the node.
            Err(_) => continue,
        };
        for entry in entries.flatten() {
            let Ok(about) = entry.metadata() else { continue };
            // The size of a file is divided among its hard links.
            let names = if about.is_dir() { 1 } else { about.nlink().max(1) };
            bytes = bytes.saturating_add((about.blocks() * BLOCK_BYTES / names).max(ENTRY_BYTES));
            if about.is_dir() {
                let path = entry.path();
                pending_bytes += path.as_os_str().len();
                pending.push(path);
            }
            if bytes > bytes_max || pending_bytes > PENDING_BYTES_MAX {
                return too_much;
            }
        }
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_that_takes_room_is_counted_once_and_links_are_not_followed() {
        let directory = tempfile::tempdir().unwrap();
        let of = |bytes_max| count(directory.path().to_path_buf(), bytes_max);
        assert_eq!(of(u64::MAX), 0);
        fs::create_dir_all(directory.path().join("a/b")).unwrap();
        std::os::unix::fs::symlink("/usr", directory.path().join("a/usr")).unwrap();
        let few = of(u64::MAX);
        assert!((3 * ENTRY_BYTES..1 << 18).contains(&few), "{few}");
        fs::write(directory.path().join("a/b/c"), vec![7; 1 << 20]).unwrap();
        fs::hard_link(directory.path().join("a/b/c"), directory.path().join("again")).unwrap();
        let more = of(u64::MAX) - few;
        assert!((1 << 20..3 << 19).contains(&more), "{more}");
        assert_eq!(of(1 << 19), (1 << 19) + 1, "it is not counted to its end");
    }

    #[test]
    fn empty_files_take_room_too() {
        let directory = tempfile::tempdir().unwrap();
        (0..10).for_each(|name| fs::write(directory.path().join(name.to_string()), "").unwrap());
        assert_eq!(count(directory.path().to_path_buf(), u64::MAX), 10 * ENTRY_BYTES);
    }
}
