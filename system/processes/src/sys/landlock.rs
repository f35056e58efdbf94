//! Puts a thread into a Landlock domain of its own; see landlock(7). As in [`super::child`], nothing here allocates, which rules
//! out the crate landlock.

use std::{
    ffi::{CStr, CString},
    mem::MaybeUninit,
    os::fd::{AsFd as _, AsRawFd as _, BorrowedFd, FromRawFd as _, OwnedFd},
};

use rustix::{
    fs::{CWD, Mode, OFlags, RawDir},
    io::{Errno, Result},
};
use serde::{Deserialize, Serialize};
use syscalls::{Sysno, syscall};

use super::mounts::checked;

/// Version 1 forbids moving a file to another directory, which ordinary programs do.
const VERSION_MIN: usize = 2;
const VERSION_WITH_TRUNCATE: usize = 3;
const VERSION_WITH_SCOPES: usize = 6;
/// All rights of version 2.
const RIGHTS: u64 = (1 << 14) - 1;
const TRUNCATE: u64 = 1 << 14;
/// To execute, write, read and truncate. The other rights are for directories.
const RIGHTS_OF_FILES: u64 = 0b111 | TRUNCATE;
const SCOPE_ABSTRACT_SOCKETS: u64 = 1;
const ASK_VERSION: usize = 1;
const RULE_PATH_BENEATH: usize = 1;
const ENTRIES_BYTES: usize = 4_096;

/// The Landlock of this kernel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Landlock {
    version: usize,
}

/// A domain. Its processes can't read the memory, environment or descriptors of any process outside of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Domain {
    pub(crate) landlock: Landlock,
    /// Landlock can only allow. So a path is hidden by allowing all else in each directory above it. These are those directories,
    /// each with the names that are left out. None: all files are allowed.
    pub(crate) above_hidden: Vec<(CString, Vec<CString>)>,
    /// What is allowed below a hidden path.
    pub(crate) allowed: Vec<CString>,
}

/// The kernel's `struct landlock_path_beneath_attr`.
#[repr(C, packed)]
struct PathRule {
    rights: u64,
    descriptor: i32,
}

struct Ruleset {
    descriptor: OwnedFd,
    rights: u64,
}

impl Landlock {
    /// `None` before Linux 5.19, or if it is turned off.
    pub(crate) fn find() -> Option<Self> {
        // SAFETY: with this flag, the kernel reads no memory.
        let version = unsafe { syscall!(Sysno::landlock_create_ruleset, 0, 0, ASK_VERSION) };
        version.ok().filter(|version| *version >= VERSION_MIN).map(|version| Self { version })
    }
}

impl Domain {
    /// Restricts the calling thread and its later children, for good. The thread must have `no_new_privs`.
    pub(crate) fn enter(&self) -> Result<()> {
        let version = self.landlock.version;
        let scopes = if version >= VERSION_WITH_SCOPES { SCOPE_ABSTRACT_SOCKETS } else { 0 };
        // A domain must restrict something. With any right to files it also forbids mounts, so a scope alone is better.
        let rights = match version {
            _ if self.above_hidden.is_empty() && scopes != 0 => 0,
            ..VERSION_WITH_TRUNCATE => RIGHTS,
            _ => RIGHTS | TRUNCATE,
        };
        let ruleset = Ruleset::new(rights, scopes)?;
        if self.above_hidden.is_empty() {
            ruleset.allow_at(CWD, c"/");
        }
        for (directory, left_out) in &self.above_hidden {
            ruleset.allow_entries(directory, left_out)?;
        }
        self.allowed.iter().for_each(|path| ruleset.allow_at(CWD, path));
        // SAFETY: the call takes only numbers.
        checked(unsafe { syscall!(Sysno::landlock_restrict_self, ruleset.descriptor.as_raw_fd(), 0) })
    }
}

impl Ruleset {
    fn new(rights: u64, scopes: u64) -> Result<Self> {
        // Files, network and scopes. An older kernel accepts fields that it does not know if they are zero.
        let handled: [u64; 3] = [rights, 0, scopes];
        // SAFETY: the kernel only reads the array.
        let made = unsafe { syscall!(Sysno::landlock_create_ruleset, handled.as_ptr(), size_of_val(&handled), 0) };
        let number = made.map_err(|error| Errno::from_raw_os_error(error.into_raw()))?;
        // SAFETY: the result is a new descriptor.
        let descriptor = unsafe { OwnedFd::from_raw_fd(number.try_into().map_err(|_| Errno::BADF)?) };
        Ok(Self { descriptor, rights })
    }

    fn allow_entries(&self, directory: &CStr, left_out: &[CString]) -> Result<()> {
        let opened = rustix::fs::open(directory, OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty())?;
        let mut buffer = [MaybeUninit::uninit(); ENTRIES_BYTES];
        let mut entries = RawDir::new(&opened, &mut buffer);
        while let Some(entry) = entries.next() {
            let entry = entry?;
            let name = entry.file_name();
            if name != c"." && name != c".." && left_out.iter().all(|hidden| hidden.as_c_str() != name) {
                self.allow_at(opened.as_fd(), name);
            }
        }
        Ok(())
    }

    /// What can't be opened stays forbidden. A link is not followed, except for that to the standard input.
    fn allow_at(&self, directory: BorrowedFd<'_>, path: &CStr) {
        let follow = if path == STANDARD_INPUT { OFlags::empty() } else { OFlags::NOFOLLOW };
        let Ok(opened) = rustix::fs::openat(directory, path, OFlags::PATH | OFlags::CLOEXEC | follow, Mode::empty())
        else {
            return;
        };
        let add = |rights| {
            let rule = PathRule { rights, descriptor: opened.as_raw_fd() };
            let ruleset = self.descriptor.as_raw_fd();
            // SAFETY: the kernel only reads the rule.
            checked(unsafe { syscall!(Sysno::landlock_add_rule, ruleset, RULE_PATH_BENEATH, &raw const rule, 0) })
        };
        let _ = add(self.rights).or_else(|_| add(self.rights & RIGHTS_OF_FILES));
    }
}

/// A file that is the standard input may be below a hidden path, and programs open it again as `/dev/stdin`.
pub(crate) const STANDARD_INPUT: &CStr = c"/proc/self/fd/0";
