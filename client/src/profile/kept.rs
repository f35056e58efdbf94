//! The user's saved profiles, and the choice of the default one.

use std::io::ErrorKind;
use std::path::Path;

use quorla_api::bounded::{self, SETTINGS_BYTES_MAX};

use super::{Profile, path_of, turn};
use crate::error::SetupError;

/// The file beside the profiles that names the chosen one.
const CHOICE: &str = "chosen";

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

    /// Makes this profile the default, until another is chosen. `quorla dev` chooses its own when it starts.
    ///
    /// # Errors
    /// [`SetupError`] when there is none of that name, or the choice can't be written.
    pub fn choose(directory: &Path, name: &str) -> Result<(), SetupError> {
        Self::read(directory, name)?;
        let path = directory.join(CHOICE);
        std::fs::write(&path, format!("{name}\n")).map_err(|source| SetupError::Write {
            what: "the choice of a profile",
            path,
            source,
        })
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

        std::fs::remove_file(directory.join("staging.toml")).unwrap();
        assert!(matches!(used(), Err(SetupError::NoProfile { .. })), "another cluster would be a surprise");

        assert!(matches!(Profile::remove(directory, "staging"), Err(SetupError::NoProfile { .. })));
        assert_eq!(Profile::names(directory), [DEFAULT_PROFILE]);
    }

    #[test]
    fn no_other_cluster_takes_the_place_of_a_dev_cluster_that_has_stopped() {
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path();
        let used = || Profile::default_of(directory).map(|(name, _)| name);
        let production = Profile::of_token(Token::draw(false, [7; 32], vec!["192.0.2.1:7".into()], None));
        production.write(directory, DEFAULT_PROFILE).unwrap();
        Profile::choose(directory, DEFAULT_PROFILE).unwrap();
        let dev = Profile { pid: Some(std::process::id()), ..production }.write(directory, DEV_PROFILE).unwrap();
        Profile::choose(directory, DEV_PROFILE).unwrap();
        assert_eq!(used().unwrap(), DEV_PROFILE);

        std::fs::remove_file(dev).unwrap();
        let refusal = used().unwrap_err().to_string();
        assert!(refusal.ends_with("runs here, and you have chosen none of your profiles: default"), "{refusal}");
        Profile::choose(directory, DEFAULT_PROFILE).unwrap();
        assert_eq!(used().unwrap(), DEFAULT_PROFILE);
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
