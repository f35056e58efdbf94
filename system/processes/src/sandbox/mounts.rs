//! The mounts that the warden's child makes before it becomes bubblewrap, in a mount namespace of its own.
//!
//! bubblewrap runs as the job's user, who often can't reach the job's directory or this program, because a directory above them
//! is closed. So they are mounted on a *stage* that everybody can reach. Overlays are made here as well, because bubblewrap has
//! none before version 0.11.

use std::{
    ffi::CString,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

use super::{
    Sandbox,
    plan::{Preparation, c_path},
};
use crate::spec::User;

/// Every machine has this directory, and it contains nothing that a sandbox needs. Only the new namespace sees it covered.
const STAGE: &str = "/sys/kernel";

/// The mounts that are made before bubblewrap starts, so that the job's user can reach its directories.
pub(super) struct Mounts {
    /// Empty if there is no stage: bubblewrap then gets the paths as they are.
    preparations: Vec<Preparation>,
    /// The user of the sandbox, if it is not the node's own.
    user: Option<User>,
    /// How many names on the stage and in the layer are taken.
    named: u32,
}

impl Mounts {
    /// `may_mount` says whether the node can mount without a user namespace.
    pub(super) fn new(sandbox: &Sandbox<'_>, may_mount: bool) -> Self {
        let mut mounts = Self { preparations: Vec::new(), user: sandbox.user, named: 0 };
        if sandbox.image.is_some() {
            mounts.preparations.push(Preparation::Directory { path: c_path(sandbox.layer), owner: None });
        } else if sandbox.user.is_none() || !may_mount {
            return mounts;
        }
        // A process in a user namespace of its own can't change its user any more.
        mounts.preparations.push(Preparation::Unshare { with_users: sandbox.user.is_none() });
        if sandbox.user.is_none() {
            let User { uid, gid } = sandbox.ids();
            let maps = [
                ("setgroups", "deny".into()),
                ("uid_map", format!("{uid} {uid} 1")),
                ("gid_map", format!("{gid} {gid} 1")),
            ];
            let write = |(file, text)| Preparation::Write { path: c_path(format!("/proc/self/{file}")), text };
            mounts.preparations.extend(maps.map(write));
        }
        let options = c"mode=0755".into();
        mounts.preparations.push(Preparation::Mount { kind: c"tmpfs".into(), target: c_path(STAGE), options });
        mounts
    }

    /// The path under which bubblewrap finds this directory.
    pub(super) fn directory(&mut self, source: &Path) -> PathBuf {
        self.bind(source, true)
    }

    /// The same for a file.
    pub(super) fn file(&mut self, source: &Path) -> PathBuf {
        self.bind(source, false)
    }

    /// Creates a directory in the layer that belongs to the user of the sandbox.
    pub(super) fn upper(&mut self, layer: &Path) -> PathBuf {
        let path = self.name_in(layer);
        self.preparations.push(Preparation::Directory { path: c_path(&path), owner: self.user });
        path
    }

    /// Lays `upper`, which gets all changes, over the `lower` directories; the first of them is on top. Returns the path under
    /// which bubblewrap finds the result.
    pub(super) fn overlay(&mut self, lower: &[&Path], upper: &Path, layer: &Path) -> PathBuf {
        let work = self.name_in(layer);
        let target = self.name_in(Path::new(STAGE));
        let lower: Vec<Vec<u8>> = lower.iter().map(|path| escaped(path)).collect();
        let mut options = [b"lowerdir=".as_slice(), &lower.join(&b':'), b",upperdir=", &escaped(upper)].concat();
        // Without `volatile`, the end of each sandbox would sync the whole file system.
        options.extend([b",workdir=".as_slice(), &escaped(&work), b",volatile"].concat());
        // With `metacopy`, a file that the job has only renamed would be saved without its content. With `redirect_dir`,
        // the same goes for a directory.
        options.extend(if self.user.is_none() {
            b",userxattr".as_slice()
        } else {
            b",metacopy=off,redirect_dir=off,index=off"
        });
        let options = CString::new(options).expect("a path has no NUL byte");
        self.preparations.extend([
            Preparation::Directory { path: c_path(&work), owner: None },
            Preparation::Directory { path: c_path(&target), owner: None },
            Preparation::Mount { kind: c"overlay".into(), target: c_path(&target), options },
        ]);
        target
    }

    pub(super) fn into_preparations(self) -> Vec<Preparation> {
        self.preparations
    }

    fn bind(&mut self, source: &Path, is_directory: bool) -> PathBuf {
        if self.preparations.is_empty() {
            return source.to_owned();
        }
        let target = self.name_in(Path::new(STAGE));
        self.preparations.push(Preparation::Bind { source: c_path(source), target: c_path(&target), is_directory });
        target
    }

    fn name_in(&mut self, directory: &Path) -> PathBuf {
        self.named += 1;
        directory.join(self.named.to_string())
    }
}

/// A path as the options of an overlay need it.
fn escaped(path: &Path) -> Vec<u8> {
    let escape = |byte: &u8| b",:\\".contains(byte).then_some(b'\\').into_iter().chain([*byte]);
    path.as_os_str().as_bytes().iter().flat_map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_can_not_add_an_option_or_a_layer() {
        assert_eq!(escaped(Path::new(r"/a,upperdir=b:/c\d")), br"/a\,upperdir=b\:/c\\d");
    }
}
