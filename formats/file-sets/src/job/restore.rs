//! Turns the directory that an earlier job has left into a version of its workspace, as a fresh copy would have it (R146, R163).
//!
//! A job can give a file much that no version has: hard links, extended attributes, a setuid bit, other holes. Each of these
//! changes its `ctime`. So a file stays only if the node has written it itself, and nothing has changed it since.
//!
//! R71: the node may be root, and a job has made this directory. So each name is used in an open directory, and no link is followed.

use std::io;
use std::os::fd::OwnedFd;

use rustix::fs::{
    AtFlags, FileType, Mode, Stat, Timespec, Timestamps, UTIME_NOW, fchmod, flistxattr, fstat, futimens, openat,
    statat, unlinkat, utimensat,
};
use rustix::io::Errno;
use rustix::process::{getegid, geteuid};

use super::directory::paths_in;
use super::known::{FileStatus, Known};
use crate::entry::{Kind, NANOSECONDS, Source, time_ns};
use crate::error::Error;
use crate::list::List;
use crate::path::SetPath;
use crate::root::{DIRECTORY, Root};
use crate::walk::file_type;
use crate::write::{DIRECTORY_MODE, Modes, WriteOptions, write_with};

const NOW: Timespec = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };

/// Removes everything but the files of `wanted` that are still as they were `written`. Returns the entries that are still to be
/// written. `owner` is as in [`WriteOptions`]. After an error, the directory can't be used.
pub fn clear_for(root: &Root, wanted: &List, written: &Known, owner: Option<(u32, u32)>) -> Result<List, Error> {
    let owner = owner.unwrap_or_else(|| (geteuid().as_raw(), getegid().as_raw()));
    let mut clearing = Clearing { root, wanted, written, owner, is_there: vec![false; wanted.entries().len()] };
    let top = root.directory(None).map_err(|errno| root.failed("list", None, errno))?;
    clearing.directory(&top, None)?;
    clearing.renew(&top).map_err(|cause| root.failed("clear", None, cause))?;
    let lacking = wanted.entries().iter().zip(clearing.is_there).filter(|(_, is_there)| !is_there);
    Ok(List::of_checked(lacking.map(|(entry, _)| entry.clone()).collect()))
}

/// As [`write`](crate::write()), but directories and the files of a workspace get exactly their permissions. With the node's umask,
/// each job would save them as changed.
pub fn write(root: &Root, list: &List, options: &WriteOptions, source: Source<'_>) -> Result<(), Error> {
    write_with(root, list, options, Modes::Exact, source)
}

struct Clearing<'a> {
    root: &'a Root,
    wanted: &'a List,
    written: &'a Known,
    owner: (u32, u32),
    /// For each wanted entry.
    is_there: Vec<bool>,
}

impl Clearing<'_> {
    /// The recursion is bounded, because a path that is too deep is refused.
    fn directory(&mut self, directory: &OwnedFd, path: Option<&SetPath>) -> Result<(), Error> {
        paths_in(self.root, directory, path)?.iter().try_for_each(|child| self.entry(directory, child))
    }

    fn entry(&mut self, parent: &OwnedFd, path: &SetPath) -> Result<(), Error> {
        let Self { root, wanted, written, .. } = *self;
        let failed = |errno: Errno| root.failed("clear", Some(path), errno);
        let stat = statat(parent, path.name(), AtFlags::SYMLINK_NOFOLLOW).map_err(failed)?;
        if file_type(&stat) == FileType::Directory {
            let directory = openat(parent, path.name(), DIRECTORY, Mode::empty()).map_err(failed)?;
            if Mode::from_raw_mode(stat.st_mode) != DIRECTORY_MODE {
                fchmod(&directory, DIRECTORY_MODE).map_err(failed)?;
            }
            self.directory(&directory, Some(path))?;
            let stays = wanted.under(path).first().is_some_and(|it| it.path != *path || it.kind == Kind::Directory);
            if stays {
                return self.renew(&directory).map_err(|cause| root.failed("clear", Some(path), cause));
            }
            return unlinkat(parent, path.name(), AtFlags::REMOVEDIR).map_err(failed);
        }
        let status = FileStatus::of(&stat);
        let is_equal = |position: &usize| {
            let both = wanted.entries()[*position].content().zip(written.content(path, status));
            both.is_some_and(|(wanted, found)| {
                wanted.has_bytes_of(found) && wanted.attributes == Some(status.attributes)
            })
        };
        let is_file = file_type(&stat) == FileType::RegularFile;
        let Some(position) = wanted.position(path.as_bytes()).filter(|position| is_file && is_equal(position)) else {
            return unlinkat(parent, path.name(), AtFlags::empty()).map_err(failed);
        };
        self.is_there[position] = true;
        forget_reads(parent, path, &stat).map_err(failed)
    }

    /// Gives a directory that stays the times of a new one. Its `ctime` changes with its entries, so it is checked itself.
    fn renew(&self, directory: &OwnedFd) -> io::Result<()> {
        let stat = fstat(directory)?;
        if (stat.st_uid, stat.st_gid) != self.owner || has_extended_attributes(directory)? || has_flags(directory) {
            return Err(io::Error::other("it has another owner, extended attributes or flags"));
        }
        Ok(futimens(directory, &Timestamps { last_access: NOW, last_modification: NOW })?)
    }
}

/// A new file was last read when it was last modified.
fn forget_reads(parent: &OwnedFd, path: &SetPath, stat: &Stat) -> Result<(), Errno> {
    let modified_ns = time_ns(stat.st_mtime, stat.st_mtime_nsec);
    if time_ns(stat.st_atime, stat.st_atime_nsec) == modified_ns {
        return Ok(());
    }
    let time = Timespec { tv_sec: modified_ns.div_euclid(NANOSECONDS), tv_nsec: modified_ns.rem_euclid(NANOSECONDS) };
    utimensat(
        parent,
        path.name(),
        &Timestamps { last_access: time, last_modification: time },
        AtFlags::SYMLINK_NOFOLLOW,
    )
}

/// Access control lists are among them. The labels of a security module don't count, because new directories get them too.
fn has_extended_attributes(directory: &OwnedFd) -> io::Result<bool> {
    let mut names = [0_u8; 256];
    let length = match flistxattr(directory, &mut names[..]) {
        Err(Errno::NOTSUP) => 0,
        listed => listed?,
    };
    Ok(names[..length].split(|byte| *byte == 0).any(|name| !name.is_empty() && !name.starts_with(b"security.")))
}

/// Those of chattr(1) that change what a program sees or may do.
#[cfg(target_os = "linux")]
fn has_flags(directory: &OwnedFd) -> bool {
    use rustix::fs::{IFlags, ioctl_getflags};
    let noticed =
        IFlags::APPEND | IFlags::IMMUTABLE | IFlags::NOATIME | IFlags::NODUMP | IFlags::SYNC | IFlags::DIRSYNC;
    ioctl_getflags(directory).is_ok_and(|flags| flags.intersects(noticed))
}

#[cfg(not(target_os = "linux"))]
const fn has_flags(_: &OwnedFd) -> bool {
    false
}
