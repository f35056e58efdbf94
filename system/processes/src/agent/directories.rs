//! Prepares the base of the fresh working directories, and removes what attempts left there.

use std::fs::{self, DirBuilder, Permissions};
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use quorla_api::TeamId;

use super::super::users;
use super::ProcessError;

const PREFIX: &str = "attempt-";
/// The suffix of a directory that could not be removed.
const LEFT: &str = "left";
/// Ends the name of the directory with the temporary files of an attempt, or with what it changes in its image.
const LAYER: &str = "layer";
/// Ends the name of an attempt's `HOME`, if that is not its directory.
const HOME: &str = "home";
/// The directory with those of all workspaces.
const WORKSPACES: &str = "workspaces";

/// All users may traverse the base directory, but not list it. The directory of an attempt is open only to its user.
pub const WORK_MODE: u32 = 0o711;

/// Creates the base directory (mode 0711) if it is missing. Returns the directories that attempts of an earlier node
/// left in it. They can be removed in the background, because no attempt reuses the name of an earlier one.
pub(super) fn prepare(base: &Path) -> Result<(PathBuf, Vec<PathBuf>), ProcessError> {
    let failed = |source| ProcessError::PrepareDirectories { path: base.to_path_buf(), source };
    let base = std::path::absolute(base).map_err(failed)?;
    DirBuilder::new().recursive(true).mode(WORK_MODE).create(&base).map_err(failed)?;
    fs::set_permissions(&base, Permissions::from_mode(WORK_MODE)).map_err(failed)?;
    // What an earlier node knew about these directories is gone.
    set_aside(&base.join(WORKSPACES), &base).map_err(failed)?;
    let mut left = Vec::new();
    for entry in fs::read_dir(&base).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        // The warden's spare directories are empty, and their names are reused.
        if is_attempt_directory(&entry.file_name().to_string_lossy()) && fs::remove_dir(entry.path()).is_err() {
            left.push(entry.path());
        }
    }
    Ok((base, left))
}

/// Whether a node gives this name to the directory of an attempt, to its layer or home, to a spare one, or to one that it could not remove.
#[must_use]
pub fn is_attempt_directory(name: &str) -> bool {
    let Some(rest) = name.strip_prefix(PREFIX) else { return false };
    let without_suffix =
        || [LEFT, LAYER, HOME].into_iter().find_map(|suffix| rest.strip_suffix(suffix))?.strip_suffix('.');
    let number = rest.strip_prefix("spare-").or_else(without_suffix).unwrap_or(rest);
    !number.is_empty() && number.bytes().all(|digit| digit.is_ascii_digit())
}

pub(crate) fn of_attempt(base: &Path, fence: u64) -> PathBuf {
    base.join(format!("{PREFIX}{fence}"))
}

/// R146: all jobs of a workspace have the same path on a node, because tools write it into their files. A colon would split it in `PATH`.
pub(super) fn of_workspace(base: &Path, team: TeamId, name: &str) -> PathBuf {
    base.join(WORKSPACES).join(format!("{}-{}", team.0, name.replace(':', "+")))
}

/// Removes the directory of a workspace. It loses its name first, so that a process which still has it open can't write into
/// the next one. Blocks.
pub fn remove_workspace(directory: &Path) {
    let Some(base) = directory.parent().and_then(Path::parent) else { return };
    match set_aside(directory, base) {
        Ok(aside) => aside.iter().for_each(|aside| remove(aside)),
        // A directory that its job has closed can't be moved.
        Err(_) => remove(directory),
    }
}

/// Gives a directory a name in `base` that the next start removes. Returns that, if the directory exists.
fn set_aside(directory: &Path, base: &Path) -> io::Result<Option<PathBuf>> {
    let aside = of_attempt(base, RandomState::new().hash_one(directory)).with_extension(LEFT);
    match fs::rename(directory, &aside) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        renamed => renamed.map(|()| Some(aside)),
    }
}

pub(crate) fn layer_of(base: &Path, fence: u64) -> PathBuf {
    of_attempt(base, fence).with_extension(LAYER)
}

/// `attempt` is from [`of_attempt`].
pub(super) fn home_beside(attempt: &Path) -> PathBuf {
    attempt.with_extension(HOME)
}

/// The fence of the attempt that owns this directory. `None` for other directories, such as the warden's spares.
pub(super) fn attempt_of(directory: &Path) -> Option<u64> {
    directory.file_name()?.to_str()?.strip_prefix(PREFIX)?.parse().ok()
}

/// Removes a directory recursively, without following links. A failure costs only disk space: the directory gets a name
/// that no attempt has, so that its space is not expected to be freed, and the next start tries again.
pub(crate) fn remove(path: &Path) {
    let mut removed = fs::remove_dir_all(path);
    let is_denied = removed.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied);
    // A node that can switch users has access everywhere anyway, and those users could plant links in its way.
    if is_denied && !users::lacking().is_empty() {
        grant_owner_rights(path);
        removed = fs::remove_dir_all(path);
    }
    match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            tracing::warn!(path = %path.display(), %error, "remove a working directory");
            if attempt_of(path).is_some() {
                let _ = fs::rename(path, path.with_extension(LEFT));
            }
        }
        _ => {}
    }
}

/// Gives the owner all rights on a directory and those below it. Some programs remove these rights, as Go does for its
/// module cache. It would follow a link that replaces a directory meanwhile, so use it only for directories of the
/// node's own user.
fn grant_owner_rights(path: &Path) {
    let mut closed = vec![path.to_path_buf()];
    while let Some(directory) = closed.pop() {
        if fs::set_permissions(&directory, Permissions::from_mode(0o700)).is_err() {
            continue;
        }
        let entries = fs::read_dir(&directory).into_iter().flatten().flatten();
        let below = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        closed.extend(below.map(|entry| entry.path()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_that_were_closed_are_removed_and_links_are_not_followed() {
        let base = tempfile::tempdir().unwrap();
        let attempt = of_attempt(base.path(), 7);
        let outside = base.path().join("outside");
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        let close = |path: &Path| fs::set_permissions(path, Permissions::from_mode(0o555)).unwrap();
        fs::create_dir_all(attempt.join("module/cache")).unwrap();
        fs::create_dir(&outside).unwrap();
        fs::write(attempt.join("module/cache/file"), "text").unwrap();
        std::os::unix::fs::symlink(&outside, attempt.join("module/link")).unwrap();
        for path in [&attempt.join("module/cache"), &attempt.join("module"), &outside] {
            close(path);
        }
        // Root has access everywhere, and would see no difference below.
        grant_owner_rights(&attempt);
        assert_eq!((mode(&attempt.join("module/cache")), mode(&outside)), (0o700, 0o555));
        close(&attempt.join("module/cache"));
        remove(&attempt);
        assert!(!attempt.exists() && outside.exists());
    }

    #[test]
    fn what_can_not_be_removed_is_no_attempts_any_more_until_the_next_start() {
        let base = tempfile::tempdir().unwrap();
        let attempt = of_attempt(base.path(), 7);
        fs::write(&attempt, "no directory").unwrap();
        remove(&attempt);
        let left = attempt.with_extension(LEFT);
        assert!(!attempt.exists() && left.exists());
        assert_eq!(attempt_of(&left), None);
        remove(&left);
        fs::create_dir_all(base.path().join("attempt-2-thesis/draft")).unwrap();
        assert_eq!(prepare(base.path()).unwrap().1, [left], "other names are not the node's");
    }
}
