//! Profiles: the addresses of a cluster, and the credentials for it. One small TOML file each, mode 0600.
//!
//! They are in `$XDG_STATE_HOME/quorla/profiles` (or `~/.local/state/quorla/profiles`). `quorla dev` writes the profile
//! `dev`, chooses it as the default, and removes it when it exits. The choice stays, so that later commands fail instead of
//! going to another cluster.

mod kept;

use std::env::VarError;
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use quorla_api::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_api::text;
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use serde::{Deserialize, Serialize};
use toml::Spanned;

use crate::error::SetupError;
use crate::identity;
use crate::tls::{Credentials, Entry, Pem};
use crate::token::Token;

/// The profile that `quorla dev` writes.
pub const DEV_PROFILE: &str = "dev";
/// The profile that is used when none is named or chosen and no dev cluster runs.
pub const DEFAULT_PROFILE: &str = "default";
/// The profile name that is shown when the token comes from the environment.
pub const OF_ENVIRONMENT: &str = "environment";
/// The token that a node gives to the programs of its jobs.
const JOB_TOKEN: &str = "QUORLA_JOB_TOKEN";
/// The URL at which these programs reach the node's HTTP server.
const JOB_URL: &str = "QUORLA_JOB_URL";
/// The reason in the error if no profile is found.
const NO_DEV: &str = "no `quorla dev` runs here";

/// The addresses of a cluster, and the credentials for it: a token or a client certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// Client addresses of nodes, `host:port`, or the cluster's URL; one that answers is enough.
    pub addresses: Vec<String>,
    /// The cluster's CA certificate, PEM. It is optional with a token, which names the CA by its fingerprint.
    #[serde(default)]
    pub ca: Option<PathBuf>,
    /// The client's certificate, PEM.
    #[serde(default)]
    pub cert: Option<PathBuf>,
    /// The client's key, PEM.
    #[serde(default)]
    pub key: Option<PathBuf>,
    /// The token, instead of certificate and key.
    #[serde(default)]
    pub token: Option<Token>,
    /// HTTP addresses of nodes, with commas between, for people and for programs that speak HTTP.
    #[serde(default)]
    pub http: Option<String>,
    /// The process whose end invalidates this profile. `None`: the profile is permanent.
    #[serde(default)]
    pub pid: Option<u32>,
    /// The file from which drills learn the processes of a dev cluster.
    #[serde(default)]
    pub control: Option<PathBuf>,
}

/// The location of the addresses in a profile's text.
#[derive(Deserialize)]
struct AddressesSpan {
    addresses: Spanned<Vec<String>>,
}

impl Profile {
    /// Finds the profile, in this order: `QUORLA_PROFILE`; the token in `QUORLA_TOKEN`; the chosen profile
    /// ([`Profile::choose`]); if none was chosen, `dev` or `default`; and, inside a job, its own cluster
    /// ([`Profile::of_job`]). `QUORLA_ADDR` (comma-separated) and `QUORLA_CA_CERT` override its values.
    ///
    /// # Errors
    /// [`SetupError`] when there is none or it can't be read.
    pub fn from_env() -> Result<Self, SetupError> {
        Self::named_or_default(None)
    }

    /// As [`Profile::from_env`], but a given name takes precedence over the environment.
    ///
    /// # Errors
    /// [`SetupError`] when there is none or it can't be read.
    pub fn named_or_default(name: Option<&str>) -> Result<Self, SetupError> {
        Self::find(name).map(|(_, profile)| profile)
    }

    /// As [`Profile::named_or_default`], and the name that was found.
    ///
    /// # Errors
    /// [`SetupError`] when there is none or it can't be read.
    pub fn find(name: Option<&str>) -> Result<(String, Self), SetupError> {
        let directory = directory();
        let from_env = variable("QUORLA_PROFILE")?;
        let token = variable("QUORLA_TOKEN")?;
        let (found, mut profile) = match (name.or(from_env.as_deref()), token) {
            (Some(name), _) => (name.to_owned(), Self::read(&directory, name)?),
            (None, Some(token)) => (OF_ENVIRONMENT.to_owned(), Self::of_token(token.parse()?)),
            (None, None) => match (Self::default_of(&directory), Self::of_job()) {
                (Err(SetupError::NoProfile { .. }), Some(profile)) => (OF_ENVIRONMENT.to_owned(), profile?),
                // An instance of a service is ready only if its worker has the instance's own token.
                (_, Some(profile)) if variable("QUORLA_SERVICE")?.is_some() => (OF_ENVIRONMENT.to_owned(), profile?),
                (found, _) => found?,
            },
        };
        if let Some(addresses) = variable("QUORLA_ADDR")? {
            profile.addresses = addresses.split(',').map(|address| address.trim().to_owned()).collect();
        }
        if let Some(ca) = std::env::var_os("QUORLA_CA_CERT").filter(|ca| !ca.is_empty()) {
            profile.ca = Some(ca.into());
        }
        Ok((found, profile))
    }

    /// Inside a job: the profile for its cluster, which connects through the node that runs the job. `None` in any
    /// other program.
    #[must_use]
    pub fn of_job() -> Option<Result<Self, SetupError>> {
        let token = match variable(JOB_TOKEN) {
            Ok(token) => token?.parse(),
            Err(error) => return Some(Err(error)),
        };
        let of_token = |token| Self { http: std::env::var(JOB_URL).ok(), ..Self::of_token(token) };
        Some(token.map(of_token).map_err(SetupError::from))
    }

    /// Whether it comes from [`Profile::of_job`]. Its token then works at one node only.
    pub(crate) fn is_of_job(&self) -> bool {
        let token = variable(JOB_TOKEN).ok().flatten().and_then(|token| token.parse::<Token>().ok());
        token.is_some() && token == self.token
    }

    /// A profile that consists of this token.
    #[must_use]
    pub fn of_token(token: Token) -> Self {
        let addresses = token.addresses.clone();
        let token = Some(token);
        Self { addresses, ca: None, cert: None, key: None, token, http: None, pid: None, control: None }
    }

    /// The credentials for a client of this profile.
    #[must_use]
    pub fn entry(&self) -> Entry {
        let file = |path: &Option<PathBuf>| Pem::File(path.clone().unwrap_or_default());
        match &self.token {
            Some(token) => Entry::Token { token: token.clone(), ca: self.ca.clone().map(Pem::File) },
            None => Credentials { ca: file(&self.ca), cert: file(&self.cert), key: file(&self.key) }.into(),
        }
    }

    /// Reads a profile, and checks that its process, if it has one, is still running.
    ///
    /// # Errors
    /// [`SetupError`] when it is missing, malformed or left over from a process that is gone.
    pub fn read(directory: &Path, name: &str) -> Result<Self, SetupError> {
        let path = path_of(directory, name)?;
        let saved = bounded::read_file(&path, SETTINGS_BYTES_MAX).map_err(|source| match source.kind() {
            std::io::ErrorKind::NotFound => {
                SetupError::no_profile(format!("there is no profile {name} at {}", path.display()))
            }
            _ => SetupError::Read { what: "a profile", path: path.clone(), source },
        })?;
        let malformed = |reason| SetupError::Malformed { what: "a profile", path: path.clone(), reason };
        let text = text::decode(&saved).map_err(|error| malformed(error.to_string()))?;
        let profile: Self = toml::from_str(&text).map_err(|error| malformed(error.message().to_owned()))?;
        let enters =
            profile.token.is_some() || [&profile.ca, &profile.cert, &profile.key].iter().all(|it| it.is_some());
        if !enters {
            let reason = "it names neither a token nor all of ca, cert and key".to_owned();
            return Err(SetupError::Malformed { what: "a profile", path, reason });
        }
        match profile.pid.filter(|pid| !runs(*pid)) {
            None => Ok(profile),
            Some(pid) => {
                Err(SetupError::no_profile(format!("the process {pid}, which wrote the profile {name}, is gone")))
            }
        }
    }

    /// Writes a profile so that only its user can read it; a reader sees the old or the new one, never a part.
    ///
    /// # Errors
    /// [`SetupError::Write`].
    pub fn write(&self, directory: &Path, name: &str) -> Result<PathBuf, SetupError> {
        let path = path_of(directory, name)?;
        let failed = |source| SetupError::Write { what: "a profile", path: path.clone(), source };
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(directory).map_err(failed)?;
        let _turn = turn(directory).map_err(failed)?;
        let text = toml::to_string(self).expect("a profile holds only text, paths and numbers");
        let beside = path.with_extension(format!("{}.new", std::process::id()));
        let mut file = std::fs::OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&beside)
            .map_err(failed)?;
        file.write_all(text.as_bytes()).map_err(failed)?;
        std::fs::rename(&beside, &path).map_err(failed)?;
        Ok(path)
    }

    /// Saves these addresses in the profile's file for later clients, and leaves the rest of the file unchanged. Does
    /// nothing if the file differs from this profile, because then the addresses came from the environment or the file
    /// was replaced. Also does nothing for a profile that is tied to a process.
    ///
    /// # Errors
    /// [`SetupError`] when the file can't be read or written.
    pub fn keep_addresses(&self, directory: &Path, name: &str, addresses: &[String]) -> Result<(), SetupError> {
        if self.pid.is_some() || self.addresses == addresses {
            return Ok(());
        }
        let what = "a profile";
        let path = path_of(directory, name)?;
        let unread = |source| SetupError::Read { what, path: path.clone(), source };
        let _turn = turn(directory).map_err(unread)?;
        let mut text = bounded::read_text(&path, SETTINGS_BYTES_MAX).map_err(unread)?;
        let is_same = toml::from_str::<Self>(&text).is_ok_and(|written| written == *self);
        let Some(written) = toml::from_str::<AddressesSpan>(&text).ok().filter(|_| is_same) else { return Ok(()) };
        text.replace_range(written.addresses.span(), &toml::Value::from(addresses.to_vec()).to_string());
        identity::replace(&path, text.as_bytes()).map_err(|source| SetupError::Write { what, path, source })
    }

    fn default_of(directory: &Path) -> Result<(String, Self), SetupError> {
        let read = |name: &str| Self::read(directory, name).map(|profile| (name.to_owned(), profile));
        let found = match Self::chosen(directory).as_deref() {
            Some(DEV_PROFILE) => read(DEV_PROFILE),
            Some(name) => return read(name),
            None => match read(DEV_PROFILE) {
                Err(no_dev @ SetupError::NoProfile { .. }) => match read(DEFAULT_PROFILE) {
                    Err(SetupError::NoProfile { .. }) => Err(no_dev),
                    other => other,
                },
                other => other,
            },
        };
        let Err(SetupError::NoProfile { reason, .. }) = found else { return found };
        let mut others = Self::names(directory);
        let is_left_over = others.iter().any(|name| name == DEV_PROFILE);
        others.retain(|name| name != DEV_PROFILE);
        let no_dev = if is_left_over { reason.as_str() } else { NO_DEV };
        let reason = match others.is_empty() {
            true => format!("{no_dev}, and you are not logged in to another cluster"),
            false => format!("{no_dev}, and you have chosen none of your profiles: {}", others.join(", ")),
        };
        Err(SetupError::NoProfile { reason, none_is_chosen: !others.is_empty() })
    }
}

/// Reads an environment variable. An empty one counts as not set. One that is not UTF-8 is refused, because ignoring it
/// could lead to another cluster.
pub(crate) fn variable(name: &str) -> Result<Option<String>, SetupError> {
    match std::env::var(name) {
        Ok(value) => Ok(Some(value).filter(|value| !value.is_empty())),
        Err(VarError::NotPresent) => Ok(None),
        Err(VarError::NotUnicode(_)) => Err(SetupError::no_profile(format!("{name} is not UTF-8"))),
    }
}

/// Locks the profiles, so that concurrent programs do not overwrite each other's changes.
fn turn(directory: &Path) -> std::io::Result<std::fs::File> {
    let turn = std::fs::File::open(directory)?;
    turn.lock()?;
    Ok(turn)
}

/// The directory of this user's profiles.
#[must_use]
pub fn directory() -> PathBuf {
    state_directory().join("profiles")
}

/// The directory of this user's Quorla state.
#[must_use]
pub fn state_directory() -> PathBuf {
    let absolute = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let state = absolute("XDG_STATE_HOME")
        .or_else(|| absolute("HOME").map(|home| home.join(".local/state")))
        .unwrap_or_else(std::env::temp_dir);
    state.join("quorla")
}

fn path_of(directory: &Path, name: &str) -> Result<PathBuf, SetupError> {
    let plain = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    if !plain {
        let reason = format!("{name:?} is not a profile name: use letters, digits, `-` and `_`");
        return Err(SetupError::no_profile(reason));
    }
    Ok(directory.join(format!("{name}.toml")))
}

fn runs(pid: u32) -> bool {
    let process = i32::try_from(pid).ok().and_then(Pid::from_raw);
    let exists = process.is_some_and(|process| test_kill_process(process) != Err(Errno::SRCH));
    // A process that has ended exists until its parent reaps it, which the first process of a container may never do. macOS has
    // no /proc to say so.
    let stat = bounded::read_file(format!("/proc/{pid}/stat"), SETTINGS_BYTES_MAX).unwrap_or_default();
    // The state follows the name of the program, which is in parentheses and may itself contain some.
    exists && !String::from_utf8_lossy(&stat).rsplit_once(") ").is_some_and(|(_, rest)| rest.starts_with(['Z', 'X']))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::{Profile, SetupError, Token};

    fn profile(pid: Option<u32>) -> Profile {
        Profile {
            addresses: vec!["127.0.0.1:1".into()],
            ca: Some("/a".into()),
            cert: Some("/b".into()),
            key: Some("/c".into()),
            token: None,
            http: None,
            pid,
            control: None,
        }
    }

    #[test]
    fn a_profile_is_read_back_and_private() {
        let directory = tempfile::tempdir().unwrap();
        let written = profile(Some(std::process::id()));
        let path = written.write(directory.path(), "dev").unwrap();
        assert_eq!(Profile::read(directory.path(), "dev").unwrap(), written);
        assert_eq!(std::fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn a_profile_of_a_token_is_read_back_and_one_of_nothing_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let token = Token::draw(false, [7; 32], vec!["127.0.0.1:1".into()], None);
        let written = Profile::of_token(token);
        written.write(directory.path(), "ops").unwrap();
        assert_eq!(Profile::read(directory.path(), "ops").unwrap(), written);
        Profile { token: None, ..written }.write(directory.path(), "ops").unwrap();
        let error = Profile::read(directory.path(), "ops").unwrap_err();
        assert!(error.to_string().contains("neither a token"), "{error}");
    }

    #[test]
    fn addresses_are_kept_and_all_else_stays_as_it_was_written() {
        let directory = tempfile::tempdir().unwrap();
        let path = profile(None).write(directory.path(), "ops").unwrap();
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, format!("# of the night shift\n{text}")).unwrap();
        let learnt: Vec<String> = vec!["192.0.2.1:7".into(), "n2.example:7".into()];
        let read = || Profile::read(directory.path(), "ops").unwrap();
        read().keep_addresses(directory.path(), "ops", &learnt).unwrap();
        assert_eq!(read(), Profile { addresses: learnt, ..profile(None) });
        assert!(std::fs::read_to_string(&path).unwrap().starts_with("# of the night shift\naddresses = ["));
        assert_eq!(std::fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn a_profile_that_has_its_addresses_from_elsewhere_or_ends_with_a_process_keeps_none() {
        let directory = tempfile::tempdir().unwrap();
        let own = Some(std::process::id());
        let of_environment = Profile { addresses: vec!["192.0.2.9:7".into()], ..profile(None) };
        let other_cluster = Profile { ca: Some("/z".into()), ..profile(None) };
        for (written, used) in [(None, of_environment), (None, other_cluster), (own, profile(own))] {
            profile(written).write(directory.path(), "ops").unwrap();
            used.keep_addresses(directory.path(), "ops", &["192.0.2.1:7".into()]).unwrap();
            assert_eq!(Profile::read(directory.path(), "ops").unwrap(), profile(written), "{used:?}");
        }
    }

    #[test]
    fn a_profile_of_a_process_that_is_gone_is_no_profile() {
        let directory = tempfile::tempdir().unwrap();
        profile(Some(u32::MAX)).write(directory.path(), "dev").unwrap();
        let error = Profile::read(directory.path(), "dev").unwrap_err();
        assert!(matches!(error, SetupError::NoProfile { .. }), "{error}");
    }

    #[test]
    fn a_name_never_leaves_the_directory() {
        let directory = tempfile::tempdir().unwrap();
        for name in ["", "../dev", "a/b"] {
            assert!(Profile::read(directory.path(), name).is_err(), "{name}");
        }
    }

    #[test]
    fn a_profile_is_read_in_utf16_and_refused_in_latin1() {
        let directory = tempfile::tempdir().unwrap();
        let path = profile(None).write(directory.path(), "ops").unwrap();
        let text = std::fs::read_to_string(&path).unwrap();
        let marked = format!("\u{feff}{text}");
        for saved in [marked.encode_utf16().flat_map(u16::to_le_bytes).collect(), marked.into_bytes()] {
            std::fs::write(&path, saved).unwrap();
            assert_eq!(Profile::read(directory.path(), "ops").unwrap(), profile(None));
        }
        std::fs::write(&path, [text.as_bytes(), b"# caf\xe9\n"].concat()).unwrap();
        let error = Profile::read(directory.path(), "ops").unwrap_err().to_string();
        assert!(error.contains(&format!("line {}, ", text.lines().count() + 1)) && error.contains("iconv"), "{error}");
    }
}
