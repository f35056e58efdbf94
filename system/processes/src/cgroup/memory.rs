//! The memory that a control group used, and why the kernel killed a process in it for lack of memory.
//!
//! The kernel counts such a kill in the group of the killed process, whether that group had reached its own limit, a
//! group above it had, or the machine was out of memory.

use std::{
    fs::File,
    io,
    os::fd::{AsRawFd, OwnedFd},
    path::{Path, PathBuf},
};

use rustix::event::EventfdFlags;

use super::{Version, files};

/// What the kernel counted for a whole group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Account {
    /// Where memory ran out, if the kernel killed a process of the group for that.
    pub(crate) shortage: Option<Shortage>,
    /// The peak of its memory.
    pub(crate) memory_bytes_max: Option<u64>,
}

/// Where memory ran out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shortage {
    /// The group had reached its own limit, or has none and so was promised no memory.
    Group,
    /// The machine, or a cgroup above the group. The group was within its limit.
    Machine,
}

/// A group whose memory is counted.
#[derive(Debug)]
pub(super) struct Memory {
    version: Version,
    directory: PathBuf,
    is_limited: bool,
    /// With version 1 and a limit: the alarms of the cgroup above it, and its own. `None` if the kernel does not offer them.
    alarms: Option<[Alarms; 2]>,
}

impl Memory {
    /// Call it before the group has any process.
    pub(super) fn watch(version: Version, directory: &Path, is_limited: bool) -> Self {
        let above = directory.parent().unwrap_or(directory);
        let alarms = || Ok::<_, io::Error>([Alarms::of(above)?, Alarms::of(directory)?]);
        let alarms = if version == Version::V1 && is_limited { alarms().ok() } else { None };
        Self { version, directory: directory.to_owned(), is_limited, alarms }
    }

    /// Call it once, at the end: it resets the alarms.
    pub(super) fn account(&self) -> Account {
        let (shortage, peak) = match self.version {
            Version::V1 => (self.shortage_v1(), "memory.max_usage_in_bytes"),
            Version::V2 => (self.shortage_v2(), "memory.peak"),
        };
        if !self.is_limited {
            // Its peak would count all cached files, and those of earlier attempts in the group.
            return Account { shortage: shortage.map(|_| Shortage::Group), memory_bytes_max: None };
        }
        Account { shortage, memory_bytes_max: self.number(peak) }
    }

    /// Whether it is charged for files in memory, as in `/dev/shm`, which the kernel can't drop.
    pub(super) fn has_files(&self) -> bool {
        self.count("memory.stat", "shmem").is_some_and(|bytes| bytes > 0)
    }

    fn shortage_v1(&self) -> Option<Shortage> {
        self.count("memory.oom_control", "oom_kill").filter(|kills| *kills > 0)?;
        // If a cgroup is out of memory, the alarms of all cgroups below it ring too.
        let was_full = self.alarms.as_ref().is_none_or(|[above, own]| own.rung() > above.rung());
        Some(if was_full { Shortage::Group } else { Shortage::Machine })
    }

    /// `memory.events` also counts the groups below, which the attempt may have made itself. If one of those was full,
    /// that is not counted against the attempt.
    fn shortage_v2(&self) -> Option<Shortage> {
        let events = |word| self.count("memory.events", word).unwrap_or(0);
        if events("oom_kill") == 0 {
            return None;
        }
        let full = events("oom");
        // `memory.events.local` exists since Linux 5.2.
        match self.count("memory.events.local", "oom").unwrap_or(full) {
            0 if full == 0 => Some(Shortage::Machine),
            0 => None,
            _ => Some(Shortage::Group),
        }
    }

    fn count(&self, file: &str, word: &str) -> Option<u64> {
        files::number_of(&self.directory.join(file), word)
    }

    fn number(&self, file: &str) -> Option<u64> {
        files::number(&self.directory.join(file))
    }
}

/// Counts how often a cgroup of version 1 was out of memory. No file has this number: `memory.failcnt` also counts
/// whenever the group only had to drop cached files.
#[derive(Debug)]
struct Alarms(OwnedFd);

impl Alarms {
    fn of(directory: &Path) -> io::Result<Self> {
        let counter = rustix::event::eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        let cause = File::open(directory.join("memory.oom_control"))?;
        let order = format!("{} {}", counter.as_raw_fd(), cause.as_raw_fd());
        files::write(&directory.join("cgroup.event_control"), &order)?;
        Ok(Self(counter))
    }

    fn rung(&self) -> u64 {
        let mut count = [0; 8];
        // Reading fails if it has not rung.
        rustix::io::read(&self.0, &mut count).map_or(0, |_| u64::from_ne_bytes(count))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With version 2, from the group's files.
    fn check(events: &str, local: Option<&str>, expected: Option<Shortage>) {
        let group = tempfile::tempdir().unwrap();
        std::fs::write(group.path().join("memory.events"), events).unwrap();
        if let Some(local) = local {
            std::fs::write(group.path().join("memory.events.local"), local).unwrap();
        }
        std::fs::write(group.path().join("memory.peak"), "4096\n").unwrap();
        let account = Memory::watch(Version::V2, group.path(), true).account();
        assert_eq!(account, Account { shortage: expected, memory_bytes_max: Some(4_096) }, "{events:?} {local:?}");
    }

    #[test]
    fn whose_memory_had_run_out_is_told_by_who_was_full() {
        let events = |max, oom, oom_kill| format!("low 0\nhigh 0\nmax {max}\noom {oom}\noom_kill {oom_kill}\n");
        check(&events(7, 0, 0), Some(&events(7, 0, 0)), None);
        check(&events(7, 1, 0), Some(&events(7, 1, 0)), None);
        check(&events(7, 1, 1), Some(&events(7, 1, 1)), Some(Shortage::Group));
        check(&events(7, 0, 1), Some(&events(7, 0, 1)), Some(Shortage::Machine));
        // A group that the attempt made below its own was full.
        check(&events(7, 1, 1), Some(&events(0, 0, 0)), None);
        check(&events(7, 1, 2), None, Some(Shortage::Group));
        check(&events(7, 0, 1), None, Some(Shortage::Machine));
    }
}
