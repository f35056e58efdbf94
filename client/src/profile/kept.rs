//! The user's saved profiles, and the choice of the default one.

use std::io::ErrorKind;
use std::path::Path;

use quorla_api::bounded::{self, SETTINGS_BYTES_MAX};

use super::{DEV_PROFILE, Profile, path_of, turn};
use crate::error::SetupError;

/// The file beside the profiles that names the chosen one.
const CHOICE: &str = "chosen";
/// The file beside it with the process id of the `quorla dev` that ran when the choice was made.
const BEFORE: &str = "chosen-before";
/// Stands in that file for a login with the name `dev`, which has no process.
const NO_PROCESS: u32 = 0;

impl Profile {
    /// The names of all profiles, in order. They are not validated.
    #[must_use]
    pub fn names(directory: &Path) -> Vec<String> {
        let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
        let name = |file: std::ffi::OsString| file.to_str()?.strip_suffix(".toml").map(str::to_owned);
        let mut names: Vec<String> = entries.filter_map(|entry| name(entry.file_name())).collect();
        names.sort();
        names
    }

    /// The profile that was chosen, if one was.
    #[must_use]
    pub fn chosen(directory: &Path) -> Option<String> {
        let name = bounded::read_text(directory.join(CHOICE), SETTINGS_BYTES_MAX).ok()?;
        Some(name.trim().to_owned()).filter(|name| !name.is_empty())
    }

    /// Makes this profile the default, until a dev cluster is started. Choosing `dev` returns to the dev cluster that
    /// runs.
    ///
    /// # Errors
    /// [`SetupError`] when there is none of that name, or the choice can't be written.
    pub fn choose(directory: &Path, name: &str) -> Result<(), SetupError> {
        Self::read(directory, name)?;
        let write = |file: &str, text: String| {
            let path = directory.join(file);
            std::fs::write(&path, text).map_err(|source| SetupError::Write {
                what: "the choice of a profile",
                path,
                source,
            })
        };
        if name == DEV_PROFILE {
            return write(BEFORE, String::new());
        }
        if let Ok(dev) = Self::read(directory, DEV_PROFILE) {
            write(BEFORE, dev.pid.unwrap_or(NO_PROCESS).to_string())?;
        }
        write(CHOICE, format!("{name}\n"))
    }

    /// Removes a profile. If it was the chosen one, the choice is cleared.
    ///
    /// # Errors
    /// [`SetupError`] when there is none of that name, or it can't be removed.
    pub fn remove(directory: &Path, name: &str) -> Result<(), SetupError> {
        let path = path_of(directory, name)?;
        let failed = |source: std::io::Error| match source.kind() {
            ErrorKind::NotFound => SetupError::no_profile(format!("there is no profile {name} at {}", path.display())),
            _ => SetupError::Write { what: "a profile", path: path.clone(), source },
        };
        let _turn = turn(directory).map_err(failed)?;
        std::fs::remove_file(&path).map_err(failed)?;
        if Self::chosen(directory).is_some_and(|chosen| chosen == name) {
            std::fs::remove_file(directory.join(CHOICE)).map_err(failed)?;
        }
        Ok(())
    }
}

/// The profile that was chosen while this dev cluster ran, if one was.
pub(super) fn chosen_since(directory: &Path, dev: &Profile) -> Option<String> {
    let before =
        bounded::read_text(directory.join(BEFORE), SETTINGS_BYTES_MAX).ok().and_then(|pid| pid.trim().parse().ok());
    Profile::chosen(directory).filter(|_| before == Some(dev.pid.unwrap_or(NO_PROCESS)))
}

#[cfg(test)]
mod tests {
    use super::super::{DEFAULT_PROFILE, DEV_PROFILE};
    use super::{Profile, SetupError};
    use crate::token::Token;

    #[test]
    fn the_chosen_profile_is_used_until_it_is_removed_and_never_another_in_its_place() {
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path();
        let profile = Profile::of_token(Token::draw(false, [7; 32], vec!["192.0.2.1:7".into()], None));
        for name in [DEFAULT_PROFILE, "staging"] {
            profile.write(directory, name).unwrap();
        }
        let used = || Profile::default_of(directory).map(|(name, _)| name);
        assert_eq!(used().unwrap(), DEFAULT_PROFILE);
        assert!(Profile::choose(directory, "stagin").is_err());
        Profile::choose(directory, "staging").unwrap();
        assert_eq!((used().unwrap().as_str(), Profile::names(directory).len()), ("staging", 2));

        let dev = Profile { pid: Some(std::process::id()), ..profile };
        dev.write(directory, DEV_PROFILE).unwrap();
        assert_eq!(used().unwrap(), DEV_PROFILE, "it was started later");
        Profile::choose(directory, "staging").unwrap();
        assert_eq!(used().unwrap(), "staging", "the latest choice counts");
        Profile::choose(directory, DEV_PROFILE).unwrap();
        assert_eq!(used().unwrap(), DEV_PROFILE);
        Profile::choose(directory, "staging").unwrap();
        Profile::remove(directory, "staging").unwrap();
        assert_eq!(used().unwrap(), DEV_PROFILE, "the choice was removed");
        Profile { pid: None, ..dev.clone() }.write(directory, "staging").unwrap();
        Profile::choose(directory, "staging").unwrap();
        Profile { pid: Some(1), ..dev }.write(directory, DEV_PROFILE).unwrap();
        assert_eq!(used().unwrap(), DEV_PROFILE, "another one was started since");
        Profile::remove(directory, DEV_PROFILE).unwrap();
        std::fs::remove_file(directory.join("staging.toml")).unwrap();
        assert!(matches!(used(), Err(SetupError::NoProfile { .. })), "another cluster would be a surprise");

        assert!(matches!(Profile::remove(directory, "staging"), Err(SetupError::NoProfile { .. })));
        assert_eq!(Profile::names(directory), [DEFAULT_PROFILE]);
    }

    #[test]
    fn a_login_with_the_name_dev_yields_to_a_later_choice() {
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path();
        let profile = Profile::of_token(Token::draw(false, [7; 32], vec!["192.0.2.1:7".into()], None));
        for name in [DEV_PROFILE, "staging"] {
            profile.write(directory, name).unwrap();
        }
        for name in ["staging", DEV_PROFILE, "staging"] {
            Profile::choose(directory, name).unwrap();
            assert_eq!(Profile::default_of(directory).unwrap().0, name);
        }
    }
}
