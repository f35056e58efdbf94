//! Makes an unpacked image fit for a sandbox: its mount points, an account for its user, and its working directory.
//!
//! An image is untrusted, and the node may be root. So no link in it is followed out of it, and no mount point stays a link.

use std::{
    fs::{self, File},
    io::{self, Read as _, Write as _},
    os::{
        fd::{AsRawFd as _, OwnedFd},
        unix::fs::{PermissionsExt as _, lchown},
    },
    path::{Path, PathBuf},
};

use rustix::{
    fs::{Mode, OFlags, ResolveFlags},
    io::Errno,
};
use thiserror::Error;

use super::Layout;
use crate::{
    sandbox::{WORK, account_lines},
    spec::User,
};

pub(super) const HOME: &str = "/root";
/// A sandbox covers these directories of the image.
const COVERED: [&str; 4] = [".quorla", "dev", "proc", "sys"];
/// How much of `/etc/passwd` and `/etc/group` is searched for the user.
const ACCOUNTS_BYTES_MAX: u64 = 1 << 20;

/// Why an image was not made ready.
#[derive(Debug, Error)]
pub enum FurnishError {
    /// The disk has failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// Its `WORKDIR` is no directory, or one that the sandbox needs.
    #[error("its WORKDIR {0} can't be the directory of a job")]
    WorkdirIsUnusable(PathBuf),
    /// These libraries would be loaded into the sandbox's init.
    #[error("it has /etc/ld.so.preload, which a sandbox does not allow; set LD_PRELOAD instead")]
    Preloads,
}

/// The root file system of an image, which nothing else uses yet.
struct Root {
    path: PathBuf,
    opened: File,
}

/// Gives all of it to `owner`, unless that is the node's own user.
pub(super) fn furnish(root: &Path, workdir: Option<&Path>, owner: Option<User>) -> Result<Layout, FurnishError> {
    let root = Root { path: fs::canonicalize(root)?, opened: File::open(root)? };
    COVERED.into_iter().chain(["etc"]).try_for_each(|name| root.ensure_directory(name, 0o755))?;
    root.ensure_directory("tmp", 0o1777)?;
    if root.path.join("etc/ld.so.preload").symlink_metadata().is_ok() {
        return Err(FurnishError::Preloads);
    }
    ["etc/hosts", "etc/resolv.conf"].into_iter().try_for_each(|name| root.ensure_file(name).map(drop))?;
    let user = owner.unwrap_or_else(User::of_this_process);
    let [user_line, group_line] = account_lines(user, WORK);
    root.add_account("etc/passwd", user.uid, &user_line)?;
    root.add_account("etc/group", user.gid, &group_line)?;

    let workdir = workdir.map(|workdir| root.place(workdir)).transpose()?.filter(|place| place != "/");
    let is_workdir = workdir.is_some();
    let place = match workdir {
        Some(place) => place,
        None => root.ensure_directory(&WORK[1..], 0o755).map(|()| WORK.to_owned())?,
    };
    owner.map_or(Ok(()), |owner| give(&root.path, owner))?;
    Ok(Layout {
        has_files_in_place: fs::read_dir(root.path.join(&place[1..]))?.next().is_some(),
        has_home: root.open(Path::new(HOME), OFlags::DIRECTORY).is_ok(),
        has_bash: root.open(Path::new("/bin/bash"), OFlags::empty()).is_ok(),
        place,
        is_workdir,
    })
}

impl Root {
    /// Opens a path as a process in the image would.
    fn open(&self, path: &Path, flags: OFlags) -> rustix::io::Result<OwnedFd> {
        let flags = flags | OFlags::PATH | OFlags::CLOEXEC;
        let resolve = ResolveFlags::IN_ROOT | ResolveFlags::NO_MAGICLINKS;
        loop {
            match rustix::fs::openat2(&self.opened, path, flags, Mode::empty(), resolve) {
                // The kernel gives up on `..` if anything on the machine was mounted or renamed meanwhile.
                Err(Errno::AGAIN) => {}
                opened => return opened,
            }
        }
    }

    /// The path of the working directory without links.
    fn place(&self, workdir: &Path) -> Result<String, FurnishError> {
        let unusable = || FurnishError::WorkdirIsUnusable(workdir.to_owned());
        let directory = self.open(workdir, OFlags::DIRECTORY).map_err(|_| unusable())?;
        let real = fs::read_link(format!("/proc/self/fd/{}", directory.as_raw_fd()))?;
        let inside = real.strip_prefix(&self.path).map_err(|_| unusable())?;
        if inside == Path::new("etc") || COVERED.iter().any(|covered| inside.starts_with(covered)) {
            return Err(unusable());
        }
        Ok(format!("/{}", inside.to_str().ok_or_else(unusable)?))
    }

    /// Replaces anything else of this name with a directory. The name must lead through no link.
    fn ensure_directory(&self, name: &str, mode: u32) -> io::Result<()> {
        let path = self.path.join(name);
        match path.symlink_metadata() {
            Ok(found) if found.is_dir() => return Ok(()),
            Ok(_) => fs::remove_file(&path)?,
            Err(_) => {}
        }
        fs::create_dir(&path)?;
        fs::set_permissions(&path, fs::Permissions::from_mode(mode))
    }

    /// The same for a regular file that its owner can read and write, which it opens.
    fn ensure_file(&self, name: &str) -> io::Result<File> {
        let path = self.path.join(name);
        match path.symlink_metadata() {
            Ok(found) if found.is_dir() => fs::remove_dir_all(&path)?,
            Ok(found) if found.is_file() => fs::set_permissions(&path, fs::Permissions::from_mode(0o644))?,
            Ok(_) => fs::remove_file(&path)?,
            Err(_) => {}
        }
        File::options().read(true).append(true).create(true).open(&path)
    }

    /// Adds a line to `/etc/passwd` or `/etc/group` unless it has this id. Many programs fail for a user without a name.
    fn add_account(&self, name: &str, id: u32, line: &str) -> io::Result<()> {
        if self.path.join(name).is_symlink() {
            return Ok(());
        }
        let mut file = self.ensure_file(name)?;
        let mut known = Vec::new();
        (&file).take(ACCOUNTS_BYTES_MAX).read_to_end(&mut known)?;
        let known = String::from_utf8_lossy(&known);
        if known.lines().any(|line| line.split(':').nth(2) == Some(id.to_string().as_str())) {
            return Ok(());
        }
        let break_first = if known.is_empty() || known.ends_with('\n') { "" } else { "\n" };
        write!(file, "{break_first}{line}")
    }
}

/// Changes the owner of a directory and of all below it. Links are not followed.
fn give(root: &Path, User { uid, gid }: User) -> io::Result<()> {
    let mut pending = vec![root.to_owned()];
    while let Some(directory) = pending.pop() {
        lchown(&directory, Some(uid), Some(gid))?;
        for entry in fs::read_dir(&directory)? {
            let entry = entry?;
            match entry.file_type()?.is_dir() {
                true => pending.push(entry.path()),
                false => lchown(entry.path(), Some(uid), Some(gid))?,
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn no_link_of_an_image_leads_out_of_it() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().join("root");
        let outside = directory.path().join("outside");
        [&root, &outside].into_iter().for_each(|path| fs::create_dir(path).unwrap());
        for name in ["etc", "proc", "work"] {
            symlink(&outside, root.join(name)).unwrap();
        }
        symlink("../..", root.join("up")).unwrap();
        assert_eq!(furnish(&root, None, None).unwrap().place, "/work");
        assert_eq!(furnish(&root, Some(Path::new("/up/tmp")), None).unwrap().place, "/tmp");
        assert!(furnish(&root, Some(Path::new("/../outside")), None).is_err());
        assert_eq!(fs::read_dir(&outside).unwrap().count(), 0);
        assert!(["etc", "proc", "work"].iter().all(|name| !root.join(name).is_symlink()));
        assert_eq!(fs::read_to_string(root.join("etc/passwd")).unwrap().lines().count(), 1, "the user is added once");
    }

    #[test]
    fn the_working_directory_is_found_or_refused() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("srv/app")).unwrap();
        fs::write(root.path().join("srv/app/main.py"), "").unwrap();
        symlink("/srv/app", root.path().join("app")).unwrap();
        symlink("/nowhere", root.path().join("dangling")).unwrap();
        let found = |workdir: &str| {
            let layout = furnish(root.path(), Some(Path::new(workdir)), None).ok()?;
            Some((layout.place, layout.is_workdir, layout.has_files_in_place))
        };
        assert_eq!(found("/app"), Some(("/srv/app".to_owned(), true, true)));
        assert_eq!(found("/tmp"), Some(("/tmp".to_owned(), true, false)));
        assert_eq!(found("/"), Some(("/work".to_owned(), false, false)));
        assert_eq!(["/app/main.py", "/dangling", "/proc", "/etc"].map(found), [None, None, None, None]);
        fs::write(root.path().join("etc/ld.so.preload"), "/evil.so").unwrap();
        assert!(matches!(furnish(root.path(), None, None), Err(FurnishError::Preloads)));
    }
}
