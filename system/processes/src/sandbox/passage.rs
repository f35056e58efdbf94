//! Lets the user of a job reach its directories and the command `quorla` although a directory above them is closed, as `/root`
//! is. Otherwise such a job could not use `HOME`, its cache, or the absolute path of its own script.
//!
//! In a mount namespace of the job's own, the closed directory is covered with an empty one, into which only those paths are
//! mounted again. The job loses nothing, because it could not enter that directory.

use std::{
    collections::{BTreeMap, BTreeSet},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};

use super::plan::{Preparation, c_path};
use crate::spec::User;

/// A directory that not every user may enter.
#[derive(Debug)]
pub(crate) struct ClosedDirectory {
    pub(crate) path: PathBuf,
    owner: u32,
    /// Its group, if that may enter.
    group: Option<u32>,
    has_access_list: bool,
}

impl ClosedDirectory {
    /// Those above a path, the innermost first.
    pub(crate) fn all_above(path: &Path) -> Vec<Self> {
        let closed = |above: &Path| {
            let about = above.metadata().ok().filter(|about| about.mode() & 0o001 == 0)?;
            Some(Self {
                path: above.to_owned(),
                owner: about.uid(),
                group: (about.mode() & 0o010 != 0).then(|| about.gid()),
                has_access_list: rustix::fs::getxattr(above, "system.posix_acl_access", &mut [0_u8; 0]).is_ok(),
            })
        };
        path.canonicalize().unwrap_or_default().ancestors().skip(1).filter_map(closed).collect()
    }

    /// False if the user certainly can't enter it.
    pub(crate) fn may_admit(&self, user: User) -> bool {
        [0, self.owner].contains(&user.uid) || self.group == Some(user.gid) || self.has_access_list
    }
}

/// What the warden's child must do so that every user reaches these paths. Nothing if they all can.
pub(crate) fn passage(paths: &[PathBuf]) -> Vec<Preparation> {
    let mut by_closed: BTreeMap<PathBuf, Vec<PathBuf>> = BTreeMap::new();
    for path in paths.iter().filter_map(|path| path.canonicalize().ok()) {
        let is_closed = |above: &&Path| above.metadata().is_ok_and(|about| about.permissions().mode() & 0o001 == 0);
        if let Some(closed) = path.ancestors().skip(1).filter(is_closed).last().map(Path::to_owned) {
            by_closed.entry(closed).or_default().push(path);
        }
    }
    let unshare = (!by_closed.is_empty()).then_some(Preparation::Unshare { with_users: false });
    let empty = |closed: &Path| Preparation::Mount {
        kind: c"tmpfs".into(),
        target: c_path(closed),
        options: c"mode=0711".into(),
    };
    unshare
        .into_iter()
        .chain(by_closed.iter().flat_map(|(closed, paths)| reopen(closed, empty(closed), paths)))
        .collect()
}

/// Covers a directory with a mount, and mounts these paths below it again.
pub(crate) fn reopen(closed: &Path, cover: Preparation, paths: &[PathBuf]) -> Vec<Preparation> {
    // The current directory stays the covered one, so relative paths still lead into it.
    let mut preparations = vec![Preparation::Enter { path: c_path(closed) }, cover];
    let between = paths.iter().flat_map(|path| path.ancestors().skip(1).take_while(|above| *above != closed));
    let between: BTreeSet<&Path> = between.collect();
    preparations.extend(between.into_iter().map(|path| Preparation::Way { path: c_path(path) }));
    preparations.extend(paths.iter().map(|path| Preparation::Bind {
        source: c_path(path.trim_prefix(closed)),
        target: c_path(path),
        // The directory of an attempt is not made yet.
        is_directory: !path.is_file(),
    }));
    preparations
}
