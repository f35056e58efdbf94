//! The control group of one attempt. It is made before the attempt runs, the child joins it itself, and it is killed
//! and removed afterwards.

use std::cell::Cell;
use std::collections::HashSet;
use std::fmt;
use std::fs;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags};
use rustix::process::{Pid, PidfdFlags, Signal};

use super::memory::{Account, Memory};
use super::{Allowance, Cgroups, Controller, GroupParent, Limits, Version, files};

/// The period of the CPU quota, in microseconds. It is the kernel's default.
const CPU_PERIOD_US: u64 = 100_000;
/// The lowest quota that the kernel accepts.
const CPU_QUOTA_US_MIN: u64 = 1_000;
/// An attempt without a limit on processes leaves this part of those of all attempts to the others.
const PROCESSES_LEFT_PARTS: u64 = 16;

/// One attempt's directories: one with version 2, one for each controller with version 1.
#[derive(Debug)]
pub(crate) struct Group {
    directories: Vec<PathBuf>,
    /// Whether one of them has version 1.
    has_version_1: bool,
    memory: Option<Memory>,
    is_reusable: Cell<bool>,
}

/// How a new process gets into a group. Moving a whole process takes a lock of the machine, and so several milliseconds; both
/// ways avoid that where the kernel allows it.
#[derive(Debug, Default)]
pub(crate) struct Entrance {
    /// With version 2, the process can be born in this directory.
    pub(crate) directory: Option<OwnedFd>,
    /// Otherwise it writes `0` to these files before it executes its program, while it has one thread.
    pub(crate) files: Vec<OwnedFd>,
}

impl Group {
    /// Makes the directories for all controllers that there are, and writes the limits. A failure leaves nothing.
    pub(crate) fn make(cgroups: &Cgroups, name: &str, limits: &Limits) -> io::Result<Self> {
        let mut group =
            Self { directories: Vec::new(), has_version_1: false, memory: None, is_reusable: Cell::new(false) };
        let made = group.fill(cgroups, name, limits);
        if made.is_err() {
            group.remove();
        }
        made.map(|()| group)
    }

    fn fill(&mut self, cgroups: &Cgroups, name: &str, limits: &Limits) -> io::Result<()> {
        for controller in Controller::ALL {
            let is_demanded = controller.is_demanded(limits);
            let place = match cgroups.place(controller) {
                Ok(place) => place,
                Err(_) if is_demanded => return Err(io::Error::from_raw_os_error(libc::ENOTSUP)),
                Err(_) => continue,
            };
            let directory = place.directory.join(name);
            if !self.directories.contains(&directory) {
                match fs::create_dir(&directory) {
                    Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
                    _ => self.directories.push(directory.clone()),
                }
            }
            self.has_version_1 |= place.version == Version::V1;
            if controller == Controller::Memory {
                files::write_where_there(&directory.join("memory.oom.group"), "1")?;
                self.memory = Some(Memory::watch(place.version, &directory, is_demanded));
            }
            if is_demanded {
                limit(place.version, &directory, controller, limits)?;
            } else {
                limit_by_default(place, &directory, controller)?;
            }
        }
        Ok(())
    }

    /// A group of which only this directory is known, such as one that an earlier process left.
    pub(super) fn left_at(directory: PathBuf) -> Self {
        Self { directories: vec![directory], has_version_1: false, memory: None, is_reusable: Cell::new(false) }
    }

    /// Allows it to serve one attempt after another, until it is killed.
    pub(crate) fn reusable(self) -> Self {
        Self { is_reusable: Cell::new(true), ..self }
    }

    /// Whether that is allowed, and its attempt has left no process, cgroup or file in memory in it (R203).
    pub(crate) fn can_be_reused(&self) -> bool {
        let has_no_children = |directory: &PathBuf| directory.metadata().is_ok_and(|about| about.nlink() == 2);
        self.is_reusable.get()
            && self.directories.iter().all(has_no_children)
            && self.directories.last().is_some_and(|directory| files::processes(directory).is_empty())
            && !self.memory.as_ref().is_some_and(Memory::has_files)
    }

    pub(crate) fn entrance(&self) -> io::Result<Entrance> {
        let open = |path: &Path, flags| rustix::fs::open(path, flags | OFlags::CLOEXEC, Mode::empty());
        let file = |directory: &PathBuf| {
            let of_threads = self.has_version_1.then(|| open(&directory.join("tasks"), OFlags::WRONLY).ok()).flatten();
            of_threads.map_or_else(|| open(&directory.join("cgroup.procs"), OFlags::WRONLY), Ok)
        };
        let directory = self.directories.first().filter(|_| !self.has_version_1);
        Ok(Entrance {
            directory: directory.map(|directory| open(directory, OFlags::PATH)).transpose()?,
            files: self.directories.iter().map(file).collect::<Result<_, _>>()?,
        })
    }

    /// Kills every process in it, whatever session or parent it has. One that is being forked may escape one call, never
    /// the next: call it until the group can be [removed](Self::remove).
    pub(crate) fn kill(&self) {
        // Killing may set `pids.max` to zero. A process that is already exiting keeps its exit code, so only this records the kill.
        self.is_reusable.set(false);
        // That of the controller for processes comes first.
        for directory in self.directories.iter().rev() {
            if files::write(&directory.join("cgroup.kill"), "1").is_err() {
                // Otherwise a fork bomb would replace its processes as fast as they are killed.
                let _ = files::write(&directory.join("pids.max"), "0");
                files::tree(directory).iter().for_each(|directory| kill_each(directory));
            }
        }
    }

    /// Removes it and the groups below it. Returns false while it has processes.
    pub(crate) fn remove(&self) -> bool {
        let gone = |directory: &PathBuf| match fs::remove_dir(directory) {
            Err(error) => error.kind() == io::ErrorKind::NotFound,
            Ok(()) => true,
        };
        let removed = |directory: &PathBuf| gone(directory) || files::tree(directory).iter().all(gone);
        // All directories are tried, even after a failure.
        self.directories.iter().filter(|directory| !removed(directory)).count() == 0
    }

    /// Whether a process lives in it or below, as far as this user can see.
    pub(crate) fn has_processes(&self) -> bool {
        self.directories.iter().any(|directory| match files::number_of(&directory.join("cgroup.events"), "populated") {
            Some(populated) => populated > 0,
            None => files::tree(directory).iter().any(|directory| !files::processes(directory).is_empty()),
        })
    }

    /// Call it once, when the main process has ended: it resets the kernel's counters.
    pub(crate) fn account(&self) -> Account {
        self.memory.as_ref().map(Memory::account).unwrap_or_default()
    }
}

impl fmt::Display for Group {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.directories.iter().try_for_each(|directory| write!(out, "{} ", directory.display()))
    }
}

fn limit(version: Version, directory: &Path, controller: Controller, limits: &Limits) -> io::Result<()> {
    let file = |name: &str| directory.join(name);
    match (controller, version) {
        (Controller::Cpu, _) => {
            let quota_us = u64::from(limits.cpu_milli.unwrap_or(u32::MAX)) * CPU_PERIOD_US / 1_000;
            if version == Version::V2 {
                return files::write(&file("cpu.max"), &format!("{quota_us} {CPU_PERIOD_US}"));
            }
            files::write(&file("cpu.cfs_period_us"), &CPU_PERIOD_US.to_string())?;
            files::write(&file("cpu.cfs_quota_us"), &quota_us.to_string())
        }
        (Controller::Memory, _) => {
            let bytes = limits.memory_bytes.unwrap_or(u64::MAX).to_string();
            // With swap, a job over its limit would only become slow, and slow down other jobs too.
            if version == Version::V2 {
                files::write(&file("memory.max"), &bytes)?;
                return files::write_where_there(&file("memory.swap.max"), "0");
            }
            files::write(&file("memory.limit_in_bytes"), &bytes)?;
            files::write_where_there(&file("memory.memsw.limit_in_bytes"), &bytes)
        }
        (Controller::Processes, _) => {
            files::write(&file("pids.max"), &limits.processes.unwrap_or(u32::MAX).to_string())
        }
    }
}

/// For an attempt that demands no limit of this kind. With version 2 its group repeats the limit of the node's container or unit,
/// because runtimes such as Java 17 read only their own cgroup, and would size themselves for the whole machine.
fn limit_by_default(parent: &GroupParent, directory: &Path, controller: Controller) -> io::Result<()> {
    let (file, value) = match (controller, parent.version) {
        (Controller::Processes, _) => {
            let of_all = files::number(&parent.directory.join("pids.max"));
            ("pids.max", of_all.map(|of_all| (of_all - of_all / PROCESSES_LEFT_PARTS).to_string()))
        }
        (Controller::Memory, Version::V2) => {
            ("memory.max", Allowance::above(parent).memory_bytes.map(|bytes| bytes.to_string()))
        }
        (Controller::Cpu, Version::V2) => {
            let quota_us = Allowance::above(parent).cpu_milli.map(|milli| milli * CPU_PERIOD_US / 1_000);
            ("cpu.max", quota_us.map(|quota_us| format!("{} {CPU_PERIOD_US}", quota_us.max(CPU_QUOTA_US_MIN))))
        }
        (Controller::Cpu | Controller::Memory, Version::V1) => return Ok(()),
    };
    value.map_or(Ok(()), |value| files::write(&directory.join(file), &value))
}

/// Kills the processes of one cgroup through handles. An id that was read may belong to another process by the time it
/// is used. But if a handle's id is still listed after it was opened, the handle belongs to the group.
fn kill_each(directory: &Path) {
    let open =
        |pid: u32| rustix::process::pidfd_open(Pid::from_raw(i32::try_from(pid).ok()?)?, PidfdFlags::empty()).ok();
    let handles: Vec<(u32, OwnedFd)> =
        files::processes(directory).into_iter().filter_map(|pid| Some((pid, open(pid)?))).collect();
    if handles.is_empty() {
        return;
    }
    let still: HashSet<u32> = files::processes(directory).into_iter().collect();
    for (_, handle) in handles.iter().filter(|(pid, _)| still.contains(pid)) {
        let _ = rustix::process::pidfd_send_signal(handle, Signal::KILL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_without_limits_repeats_those_of_the_node_and_not_that_of_all_attempts() {
        let unit = tempfile::tempdir().unwrap();
        fs::create_dir_all(unit.path().join("quorla/n/7")).unwrap();
        for (file, text) in [
            ("cgroup.procs", ""),
            ("memory.max", "1073741824\n"),
            ("cpu.max", "75000 50000\n"),
            ("quorla/cgroup.procs", ""),
            ("quorla/n/memory.max", "4096\n"),
            ("quorla/n/7/memory.max", "max\n"),
            ("quorla/n/7/cpu.max", "max 100000\n"),
        ] {
            fs::write(unit.path().join(file), text).unwrap();
        }
        let parent = GroupParent { version: Version::V2, directory: unit.path().join("quorla/n") };
        let cgroups = Cgroups { cpu: Ok(parent.clone()), memory: Ok(parent.clone()), processes: Ok(parent) };
        Group::make(&cgroups, "7", &Limits::default()).unwrap();
        let read = |file: &str| fs::read_to_string(unit.path().join("quorla/n/7").join(file)).unwrap();
        assert_eq!([read("memory.max"), read("cpu.max")], ["1073741824", "150000 100000"]);
    }
}
