//! What the warden's child does to get a view of the file system of its own. As in [`super::child`], nothing here allocates.

use std::{ffi::CStr, os::fd::RawFd};

use rustix::{
    fs::{CWD, FileType, Gid, Mode, OFlags, Uid},
    io::{Errno, Result},
};
use syscalls::{Sysno, syscall};

use crate::sandbox::Preparation;

/// Whether these preparations work. They must begin with a namespace, which ends with the thread that makes them. Blocks.
pub(crate) fn try_in_a_thread(preparations: &[Preparation]) -> bool {
    std::thread::scope(|scope| {
        let trial = std::thread::Builder::new().spawn_scoped(scope, || preparations.iter().try_for_each(prepare));
        trial.is_ok_and(|trial| matches!(trial.join(), Ok(Ok(()))))
    })
}

pub(super) fn prepare(preparation: &Preparation) -> Result<()> {
    match preparation {
        Preparation::Unshare { with_users } => {
            let flags = libc::CLONE_NEWNS | if *with_users { libc::CLONE_NEWUSER } else { 0 };
            // SAFETY: these flags change only namespaces, and only those of this thread.
            checked(unsafe { syscall!(Sysno::unshare, flags) })?;
            // Otherwise the mounts that follow would appear on the whole machine.
            mount(c"none", c"/", c"", libc::MS_REC | libc::MS_SLAVE, c"")
        }
        // SAFETY: as above.
        Preparation::UnshareIpc => checked(unsafe { syscall!(Sysno::unshare, libc::CLONE_NEWIPC) }),
        Preparation::Write { path, text } => {
            let file = rustix::fs::open(path.as_c_str(), OFlags::WRONLY | OFlags::CLOEXEC, Mode::empty())?;
            rustix::io::write(file, text.as_bytes()).map(drop)
        }
        Preparation::Directory { path, owner: None } => rustix::fs::mkdir(path.as_c_str(), Mode::RWXU),
        Preparation::Directory { path, owner: Some(user) } => {
            rustix::fs::mkdir(path.as_c_str(), Mode::from_raw_mode(0o755))?;
            rustix::fs::chown(path.as_c_str(), Some(Uid::from_raw(user.uid)), Some(Gid::from_raw(user.gid)))
        }
        Preparation::Way { path } => make_once(path, 0o711, None),
        Preparation::Shared { path, mode, group } => make_once(path, *mode, Some(Gid::from_raw(*group))),
        Preparation::Enter { path } => rustix::process::chdir(path.as_c_str()),
        // An upgrade may have removed the file of this program, and an attempt may have got no control group.
        Preparation::Bind { source, .. } if rustix::fs::stat(source.as_c_str()).err() == Some(Errno::NOENT) => Ok(()),
        Preparation::Bind { source, target, is_directory: true } => {
            make_once(target, 0o700, None)?;
            mount(source, target, c"", libc::MS_BIND | libc::MS_REC, c"")
        }
        Preparation::Bind { source, target, is_directory: false } => {
            match rustix::fs::mknodat(CWD, target.as_c_str(), FileType::RegularFile, Mode::RUSR, 0) {
                Ok(()) | Err(Errno::EXIST) => mount(source, target, c"", libc::MS_BIND, c""),
                failed => failed,
            }
        }
        Preparation::Cover { source, target } => mount(source, target, c"", libc::MS_BIND, c""),
        Preparation::Restrict(domain) => domain.enter(),
        Preparation::Mount { kind, target, options } => {
            mount(kind, target, kind, libc::MS_NOSUID | libc::MS_NODEV, options)
        }
    }
}

/// Creates a directory, whatever the umask is. For a guest, its attempt has already done that.
fn make_once(path: &CStr, mode: u32, group: Option<Gid>) -> Result<()> {
    match rustix::fs::mkdir(path, Mode::RWXU) {
        Err(Errno::EXIST) => return Ok(()),
        made => made?,
    }
    if group.is_some() {
        rustix::fs::chown(path, None, group)?;
    }
    rustix::fs::chmod(path, Mode::from_raw_mode(mode))
}

/// Gives a descriptor another number, under which it stays open across the exec.
pub(super) fn hand_over(from: RawFd, to: RawFd) -> Result<()> {
    // SAFETY: no code of the warden runs in this process any more, so nothing owns the descriptor that this replaces.
    checked(unsafe { syscall!(Sysno::dup3, from, to, 0) })
}

fn mount(source: &CStr, target: &CStr, kind: &CStr, flags: libc::c_ulong, options: &CStr) -> Result<()> {
    // SAFETY: the kernel only reads the strings, which outlive the call.
    checked(unsafe { syscall!(Sysno::mount, source.as_ptr(), target.as_ptr(), kind.as_ptr(), flags, options.as_ptr()) })
}

pub(super) fn checked(result: std::result::Result<usize, syscalls::Errno>) -> Result<()> {
    result.map(drop).map_err(|error| Errno::from_raw_os_error(error.into_raw()))
}
