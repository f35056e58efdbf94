//! Makes a directory from a set.
//!
//! R71: each name is created in an open directory, which was reached without following a link. Files are always new, so
//! nothing is written through a hard link either. Nothing is synced: the set can be written again.

use std::cell::OnceCell;
use std::fs::File;
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};

use rustix::fs::{
    AtFlags, Gid, Mode, OFlags, Timespec, Timestamps, Uid, chownat, fchmod, fchown, futimens, mkdirat, openat,
    renameat, symlinkat, unlinkat,
};
use rustix::io::Errno;

use crate::entry::{Content, Entry, Kind, NANOSECONDS, Source, is_zero, time_ns};
use crate::error::Error;
use crate::links::Links;
use crate::list::List;
use crate::path::{SetPath, components};
use crate::root::{DIRECTORY, Root};

/// Blocks of this size that have only zeros become holes.
const BLOCK_BYTES: usize = 4096;
/// The mode of directories.
pub(crate) const DIRECTORY_MODE: Mode = Mode::from_raw_mode(0o755);
/// Between two times that are moved to the present. Programs that read times as floats see no smaller difference.
const PRESENT_STEP_NS: i64 = 1_000;

/// How [`write()`] treats a directory.
#[derive(Clone, Copy, Default, Debug)]
pub struct WriteOptions {
    /// Whether to replace existing files and links, each in one step. Otherwise they are errors. Directories are never
    /// replaced, and replace nothing.
    pub replace: bool,
    /// The user and group that own what is created.
    pub owner: Option<(u32, u32)>,
    /// Which links are allowed.
    pub links: Links,
}

/// Writes all entries beneath `root`, and asks `source` for the pieces in the order of [`List::pieces`]. After an error,
/// the earlier entries exist, and no incomplete file does.
pub fn write(root: &Root, list: &List, options: &WriteOptions, source: Source<'_>) -> Result<(), Error> {
    write_with(root, list, options, Modes::Masked, source)
}

/// What becomes of the permissions of directories, and of files with attributes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Modes {
    /// The umask applies, as to any new file.
    Masked,
    Exact,
}

pub(crate) fn write_with(
    root: &Root,
    list: &List,
    options: &WriteOptions,
    modes: Modes,
    source: Source<'_>,
) -> Result<(), Error> {
    options.links.check(list)?;
    let mut writer = Writer { root, list, options, modes, open: Vec::new(), present: OnceCell::new() };
    for entry in list.entries() {
        let mut names: Vec<&[u8]> = components(entry.path.as_bytes()).collect();
        if entry.kind == Kind::Directory {
            writer.enter(&names)?;
        } else {
            names.pop();
            writer.enter(&names)?;
            writer.create(entry, source)?;
        }
    }
    Ok(())
}

struct Writer<'a> {
    root: &'a Root,
    list: &'a List,
    options: &'a WriteOptions,
    modes: Modes,
    /// The directories from the root down to the current one.
    open: Vec<(&'a [u8], OwnedFd)>,
    /// Known from the first file with a time on.
    present: OnceCell<Present>,
}

/// Moves times that lie in the future to just before now, in their order. They come from [`crate::Times::order`], or from
/// a machine whose clock is ahead. `make` would take a file that is edited here for older than them.
struct Present {
    now_ns: i64,
    /// Sorted, each once.
    future_ns: Vec<i64>,
}

impl Present {
    fn new(list: &List, now_ns: i64) -> Self {
        let times = list.entries().iter().filter_map(|entry| Some(entry.content()?.attributes?.modified_ns));
        let mut future_ns: Vec<i64> = times.filter(|time_ns| *time_ns >= now_ns).collect();
        future_ns.sort_unstable();
        future_ns.dedup();
        Self { now_ns, future_ns }
    }

    fn time_for(&self, modified_ns: i64) -> Timespec {
        let from_last = self.future_ns.binary_search(&modified_ns).ok().map(|rank| self.future_ns.len() - rank);
        let from_last = from_last.map(|count| i64::try_from(count).expect("the number of entries is limited"));
        let time_ns = from_last.map_or(modified_ns, |count| self.now_ns - count * PRESENT_STEP_NS);
        Timespec { tv_sec: time_ns.div_euclid(NANOSECONDS), tv_nsec: time_ns.rem_euclid(NANOSECONDS) }
    }
}

impl<'a> Writer<'a> {
    fn directory(&self) -> BorrowedFd<'_> {
        self.open.last().map_or_else(|| self.root.fd(), |(_, directory)| directory.as_fd())
    }

    fn owner(&self) -> Option<(Option<Uid>, Option<Gid>)> {
        self.options.owner.map(|(uid, gid)| (Some(Uid::from_raw(uid)), Some(Gid::from_raw(gid))))
    }

    /// Makes this directory the current one, and creates it if necessary.
    fn enter(&mut self, names: &[&'a [u8]]) -> Result<(), Error> {
        let shared = self.open.iter().zip(names).take_while(|((open, _), name)| open == *name).count();
        self.open.truncate(shared);
        for (depth, &name) in names.iter().enumerate().skip(shared) {
            match self.open_or_create(name) {
                Ok(directory) => self.open.push((name, directory)),
                Err(errno) => {
                    let path = SetPath::new(names[..=depth].join(&b'/'))?;
                    return Err(match errno {
                        Errno::LOOP | Errno::NOTDIR => Error::NotDirectory(self.root.show(Some(&path))),
                        _ => self.root.failed("create the directory", Some(&path), errno),
                    });
                }
            }
        }
        Ok(())
    }

    fn open_or_create(&self, name: &[u8]) -> Result<OwnedFd, Errno> {
        let is_new = match mkdirat(self.directory(), name, DIRECTORY_MODE) {
            Err(Errno::EXIST) => false,
            made => made.map(|()| true)?,
        };
        let directory = openat(self.directory(), name, DIRECTORY, Mode::empty())?;
        if is_new && self.modes == Modes::Exact {
            fchmod(&directory, DIRECTORY_MODE)?;
        }
        if let Some((uid, gid)) = self.owner().filter(|_| is_new) {
            fchown(&directory, uid, gid)?;
        }
        Ok(directory)
    }

    /// Creates a file or link in the current directory.
    fn create(&self, entry: &Entry, source: Source<'_>) -> Result<(), Error> {
        let directory = self.directory();
        let failed = |errno: Errno| self.root.failed("write", Some(&entry.path), errno);
        let temporary = self.options.replace.then(temporary_name);
        let name = temporary.as_ref().map_or(entry.path.name(), String::as_bytes);
        let mut done = match &entry.kind {
            Kind::File(content) => {
                let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
                let mode = Mode::from_raw_mode(content.mode().into());
                let file = File::from(openat(directory, name, flags, mode).map_err(failed)?);
                self.fill(&file, &entry.path, content, source)
            }
            Kind::Link(target) => {
                symlinkat(&**target, directory, name).map_err(failed)?;
                let chown = |(uid, gid)| chownat(directory, name, uid, gid, AtFlags::SYMLINK_NOFOLLOW);
                self.owner().map_or(Ok(()), chown).map_err(failed)
            }
            Kind::Directory => return Ok(()),
        };
        if done.is_ok() && self.options.replace {
            done = renameat(directory, name, directory, entry.path.name()).map_err(failed);
        }
        if done.is_err() {
            // The first error is the one to report.
            let _ = unlinkat(directory, name, AtFlags::empty());
        }
        done
    }

    fn fill(&self, file: &File, path: &SetPath, content: &Content, source: Source<'_>) -> Result<(), Error> {
        let failed = |cause: io::Error| self.root.failed("write", Some(path), cause);
        let mut end = 0;
        for (offset, piece) in content.stored() {
            end = write_sparsely(file, &piece.fetch(source, path)?, offset).map_err(failed)?;
        }
        if end < content.bytes {
            file.set_len(content.bytes).map_err(failed)?;
        }
        if let Some(attributes) = content.attributes {
            if self.modes == Modes::Exact {
                fchmod(file, Mode::from_raw_mode(attributes.mode.into())).map_err(|errno| failed(errno.into()))?;
            }
            if self.present.get().is_none() {
                // The file system's clock counts, because it gives edited files their times.
                let written = file.metadata().map_err(failed)?;
                self.present.get_or_init(|| Present::new(self.list, time_ns(written.mtime(), written.mtime_nsec())));
            }
            let time = self.present.get().expect("it was just set").time_for(attributes.modified_ns);
            let times = Timestamps { last_access: time, last_modification: time };
            futimens(file, &times).map_err(|errno| failed(errno.into()))?;
        }
        if let Some((uid, gid)) = self.owner() {
            fchown(file, uid, gid).map_err(|errno| failed(errno.into()))?;
        }
        Ok(())
    }
}

/// Writes all but the blocks of zeros, and returns the offset after the last written byte.
fn write_sparsely(file: &File, bytes: &[u8], offset: u64) -> io::Result<u64> {
    let mut start = 0;
    let mut end = 0;
    while start < bytes.len() {
        let blocks = bytes[start..].chunks(BLOCK_BYTES);
        let length: usize = blocks.take_while(|block| !is_zero(block)).map(<[u8]>::len).sum();
        if length > 0 {
            file.write_all_at(&bytes[start..start + length], offset + start as u64)?;
            end = offset + (start + length) as u64;
        }
        start += length + BLOCK_BYTES;
    }
    Ok(end)
}

/// Each `RandomState` has other keys, so no name is used twice.
pub(crate) fn temporary_name() -> String {
    format!(".quorla-{:016x}.part", RandomState::new().hash_one(std::process::id()))
}
