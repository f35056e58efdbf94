//! Remembers the content of the files in a workspace's directory, so that unchanged ones are neither read nor written again (R146).
//!
//! As in git's index, a file counts as unchanged while its inode, size, mode and times are the same. No program can set the time
//! of the last change, `ctime`.

use std::sync::Arc;
use std::time::Duration;

use rustix::fs::{AtFlags, Mode, RawMode, Stat, fchmod, fstat, fstatfs, statat};

use crate::entry::{Attributes, Content, Entry, PERMISSIONS, time_ns};
use crate::list::List;
use crate::path::SetPath;
use crate::root::Root;

/// See statfs(2).
const TMPFS: i128 = 0x0102_1994;
/// The clock of a file system moves at least every 10 ms, unless its times are coarse.
const TICK_WAITS_MAX: u32 = 20;

/// The content of a workspace's files as it was last read, by which unchanged files are recognized.
#[derive(Debug, Default)]
pub struct Known {
    list: Arc<List>,
    /// For each entry: the status of the file when it had that content. `None` if a change might not show in it.
    statuses: Vec<Option<FileStatus>>,
}

/// What `stat` says about a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FileStatus {
    inode: u64,
    bytes: i64,
    pub(super) changed_ns: i64,
    pub(super) attributes: Attributes,
}

impl FileStatus {
    pub(super) fn of(stat: &Stat) -> Self {
        let mode = u16::try_from(stat.st_mode & RawMode::from(PERMISSIONS)).expect("permissions have nine bits");
        Self {
            inode: stat.st_ino,
            bytes: stat.st_size,
            changed_ns: time_ns(stat.st_ctime, stat.st_ctime_nsec),
            attributes: Attributes { modified_ns: time_ns(stat.st_mtime, stat.st_mtime_nsec), mode },
        }
    }
}

impl Known {
    /// Notes the files of a directory that has exactly this content, and that nothing writes to. Blocks for a tick of the file
    /// system's clock, or else the last files would be read and written again by each job.
    #[must_use]
    pub fn of_written(root: &Root, list: Arc<List>) -> Self {
        let trusted_before_ns = next_tick_ns(root);
        let mut open = (None, root.directory(None));
        let status = |entry: &Entry| {
            entry.content()?;
            let parent = entry.path.parent();
            if parent != open.0 {
                open.1 = root.directory(parent.as_ref());
                open.0 = parent;
            }
            let stat = statat(open.1.as_ref().ok()?, entry.path.name(), AtFlags::SYMLINK_NOFOLLOW).ok()?;
            Some(FileStatus::of(&stat)).filter(|status| status.changed_ns < trusted_before_ns)
        };
        let statuses = list.entries().iter().map(status).collect();
        Self { list, statuses }
    }

    pub(super) fn new(list: Arc<List>, status: impl FnMut(&Entry) -> Option<FileStatus>) -> Self {
        let statuses = list.entries().iter().map(status).collect();
        Self { list, statuses }
    }

    /// What the directory had.
    #[must_use]
    pub const fn list(&self) -> &Arc<List> {
        &self.list
    }

    /// The content of a file, if it has not changed.
    pub(super) fn content(&self, path: &SetPath, status: FileStatus) -> Option<&Content> {
        let position = self.list.position(path.as_bytes()).filter(|at| self.statuses[*at] == Some(status))?;
        self.list.entries()[position].content()
    }
}

/// As [`trusted_before_ns`], once that covers all changes so far.
fn next_tick_ns(root: &Root) -> i64 {
    let first = trusted_before_ns(root);
    for _ in (0..TICK_WAITS_MAX).filter(|_| first != i64::MIN) {
        let now = trusted_before_ns(root);
        if now > first {
            return now;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    first
}

/// Files that have last changed before this time get another `ctime` with their next change. The file system's clock moves in
/// ticks, so later ones may not. On tmpfs, writes through `mmap` change no time, so no file is trusted.
pub(super) fn trusted_before_ns(root: &Root) -> i64 {
    let now = || {
        fstatfs(root.fd()).ok().filter(|system| i128::from(system.f_type) != TMPFS)?;
        // Sets the directory's `ctime` to now.
        fchmod(root.fd(), Mode::from_raw_mode(fstat(root.fd()).ok()?.st_mode)).ok()?;
        Some(FileStatus::of(&fstat(root.fd()).ok()?).changed_ns)
    };
    now().unwrap_or(i64::MIN)
}
