//! What the init of a sandbox puts on itself, and so on all that it starts: a seccomp filter, and a limit on processes (R128).
//!
//! The filter follows the default profiles of Docker and Podman. What they refuse fails with EPERM. Calls that are newer than
//! this list fail with ENOSYS, as on an older kernel, so that C libraries fall back to older ones.

use std::{collections::BTreeMap, io};

use quorla_api::{limits::SANDBOX_PROCESSES_DEFAULT, program::ProgramOptions};
use rustix::process::{Resource, Rlimit};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};
use serde::{Deserialize, Serialize};
use syscalls::Sysno;

/// The newest call that was considered for [`REFUSED`]. A new version of the crate `syscalls` allows nothing by itself.
const LAST_REVIEWED: Sysno = Sysno::file_setattr;
/// By name, because not every processor has all of them. In this order: namespaces and mounts; interfaces with many known
/// exploits; flags of files and placement of memory; other processes and their memory; the administration of the machine;
/// obsolete calls.
const REFUSED: &str = "\
    chroot fsconfig fsmount fsopen fspick mount mount_setattr move_mount open_by_handle_at open_tree open_tree_attr \
    pivot_root setns umount2 unshare \
    add_key bpf fanotify_init io_uring_enter io_uring_register io_uring_setup keyctl modify_ldt perf_event_open \
    request_key uprobe userfaultfd \
    file_getattr file_setattr get_mempolicy mbind set_mempolicy set_mempolicy_home_node \
    kcmp migrate_pages move_pages pidfd_getfd process_madvise \
    acct clock_settime delete_module finit_module init_module ioperm iopl kexec_file_load kexec_load lsm_get_self_attr \
    lsm_list_modules lsm_set_self_attr quotactl quotactl_fd reboot setdomainname sethostname settimeofday swapoff swapon \
    syslog vhangup \
    _sysctl create_module get_kernel_syms lookup_dcookie nfsservctl query_module sysfs uselib ustat";
/// The flags of `clone` that make namespaces.
const NAMESPACES: [i32; 7] = [
    libc::CLONE_NEWCGROUP,
    libc::CLONE_NEWIPC,
    libc::CLONE_NEWNET,
    libc::CLONE_NEWNS,
    libc::CLONE_NEWPID,
    libc::CLONE_NEWUSER,
    libc::CLONE_NEWUTS,
];
/// Other families load rarely used modules, and vsock leads out of every network namespace.
const FAMILIES: [i32; 4] = [libc::AF_UNIX, libc::AF_INET, libc::AF_INET6, libc::AF_NETLINK];
/// The default; what `setarch` sets; fixed addresses, for debuggers and sanitizers; and the query.
const PERSONALITIES: [u32; 6] = [0, 0x8, 0x2_0000, 0x2_0008, 0x4_0000, u32::MAX];
/// From this version of Linux on, `RLIMIT_NPROC` counts the processes of one user namespace, and so of one sandbox.
const COUNTS_BY_NAMESPACE: [u32; 2] = [5, 14];

/// The seccomp filter and the limit on processes of a sandbox.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Wall {
    is_filtered: bool,
    /// The default limit on processes and threads, if no cgroup enforces one.
    processes: Option<u32>,
}

type Rules = BTreeMap<i64, Vec<SeccompRule>>;

impl Wall {
    /// That of a program whose options have the default limits that cgroups enforce here.
    pub(crate) fn of(options: &ProgramOptions) -> Self {
        let needs_limit = options.has_default_limits() && options.limits.processes.is_none();
        let can_limit = || counts_by_namespace(&rustix::system::uname().release().to_string_lossy());
        Self {
            is_filtered: options.is_filtered_in_sandbox(),
            processes: (needs_limit && can_limit()).then_some(SANDBOX_PROCESSES_DEFAULT),
        }
    }

    /// Applies it to this process and its later children. It can't be undone.
    pub(crate) fn raise(self) -> io::Result<()> {
        if let Some(processes) = self.processes.map(u64::from) {
            let hard = rustix::process::getrlimit(Resource::Nproc).maximum;
            let bound = Some(hard.map_or(processes, |hard| hard.min(processes)));
            rustix::process::setrlimit(Resource::Nproc, Rlimit { current: bound, maximum: bound })?;
        }
        if !self.is_filtered {
            return Ok(());
        }
        for filter in filters().map_err(io::Error::other)? {
            seccompiler::apply_filter_all_threads(&filter).map_err(|error| match error {
                seccompiler::Error::Prctl(error) | seccompiler::Error::Seccomp(error) => error,
                other => io::Error::other(other),
            })?;
        }
        Ok(())
    }
}

/// A call must pass both. Each kills a process that uses the calls of another processor, such as a 32-bit program.
fn filters() -> Result<[BpfProgram; 2], BackendError> {
    let compile = |rules: Rules, of_others: SeccompAction, of_listed: SeccompAction| {
        BpfProgram::try_from(SeccompFilter::new(rules, of_others, of_listed, std::env::consts::ARCH.try_into()?)?)
    };
    let fails = |errno: i32| SeccompAction::Errno(errno.unsigned_abs());
    // A filter can't see the flags of `clone3`, which are in memory.
    let known = Sysno::iter().filter(|call| call.id() <= LAST_REVIEWED.id() && *call != Sysno::clone3);
    Ok([
        compile(known.map(always).collect(), fails(libc::ENOSYS), SeccompAction::Allow)?,
        compile(refused()?, SeccompAction::Allow, fails(libc::EPERM))?,
    ])
}

fn refused() -> Result<Rules, BackendError> {
    let first = |compare, value: u32| SeccompCondition::new(0, SeccompCmpArgLen::Dword, compare, value.into());
    let none_of = |values: &[u32]| {
        SeccompRule::new(values.iter().map(|value| first(SeccompCmpOp::Ne, *value)).collect::<Result<_, _>>()?)
    };
    let has_flag = |flag: u32| SeccompRule::new(vec![first(SeccompCmpOp::MaskedEq(flag.into()), flag)?]);
    let families = none_of(&FAMILIES.map(i32::unsigned_abs))?;
    let by_argument = [
        (Sysno::clone, NAMESPACES.map(i32::unsigned_abs).into_iter().map(has_flag).collect::<Result<_, _>>()?),
        (Sysno::socket, vec![families.clone()]),
        (Sysno::socketpair, vec![families]),
        (Sysno::personality, vec![none_of(&PERSONALITIES)?]),
    ];
    let named = REFUSED.split_whitespace().filter_map(|name| name.parse().ok()).map(always);
    Ok(named.chain(by_argument.map(|(call, rules)| (i64::from(call.id()), rules))).collect())
}

fn always(call: Sysno) -> (i64, Vec<SeccompRule>) {
    (call.id().into(), Vec::new())
}

fn counts_by_namespace(release: &str) -> bool {
    let mut numbers = release.split(|letter: char| !letter.is_ascii_digit()).map(|number| number.parse().unwrap_or(0));
    [(); 2].map(|()| numbers.next().unwrap_or(0)) >= COUNTS_BY_NAMESPACE
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_arch = "x86_64")]
    fn each_refused_name_is_a_system_call() {
        let unknown: Vec<&str> = REFUSED.split_whitespace().filter(|name| name.parse::<Sysno>().is_err()).collect();
        assert_eq!(unknown, [""; 0]);
    }

    #[test]
    fn older_kernels_would_count_all_processes_of_the_user() {
        let releases = ["4.19.0-27-amd64", "5.10.0", "5.14.0-70.el9", "6.1", ""];
        assert_eq!(releases.map(counts_by_namespace), [false, false, true, true, false]);
    }
}
