//! What released versions left in `tests/released/`: a folder for each, with the files that CONTRIBUTING.md lists.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Map, Value};

use crate::left_out::{Needs, leave_out};

/// Names the directory with the released programs, each as `VERSION/quorla`. `make released` builds them.
const PROGRAMS: &str = "QUORLA_TESTS_RELEASED";

/// Commands, each with what it printed with `-o json`.
pub type Shown = Map<String, Value>;

/// A released version.
pub struct Release {
    folder: PathBuf,
}

impl Release {
    /// The one with this folder.
    #[must_use]
    pub const fn of(folder: PathBuf) -> Self {
        Self { folder }
    }

    /// The release with this version.
    #[must_use]
    pub fn named(version: &str) -> Self {
        Self::of(releases_folder().join(version))
    }

    /// All releases, the oldest first.
    ///
    /// # Panics
    /// When there is none.
    #[must_use]
    pub fn all() -> Vec<Self> {
        let folder = releases_folder();
        let entries = std::fs::read_dir(&folder).unwrap_or_else(|error| panic!("list {}: {error}", folder.display()));
        let paths = entries.map(|entry| entry.expect("a folder that can be listed can be read").path());
        // Tests that read these folders lie beside them.
        let mut releases: Vec<Self> = paths.filter(|path| path.is_dir()).map(Self::of).collect();
        releases.sort_by_key(Self::stored_ms);
        assert!(!releases.is_empty(), "no release in {}", folder.display());
        releases
    }

    /// The newest release.
    ///
    /// # Panics
    /// When there is no release.
    #[must_use]
    pub fn newest() -> Self {
        Self::all().pop().expect("there is a release")
    }

    /// Its number, such as `0.4.0`.
    ///
    /// # Panics
    /// When its folder has no name.
    #[must_use]
    pub fn version(&self) -> String {
        self.folder.file_name().expect("a release has a name").to_string_lossy().into_owned()
    }

    /// Its version of the protocol, commands and records.
    ///
    /// # Panics
    /// When it has no `formats.json`, as release 0.1.0.
    #[must_use]
    pub fn command_version(&self) -> u8 {
        let text = std::fs::read_to_string(self.file("formats.json")).expect("a release has its formats");
        let mut formats: Value = serde_json::from_str(&text).expect("the formats are JSON");
        serde_json::from_value(formats["version"].take()).expect("the formats have a version")
    }

    /// Its program. If that is missing or can't run here, the test is reported as left out.
    ///
    /// # Panics
    /// When the program is of another version.
    #[must_use]
    pub fn program(&self) -> Option<PathBuf> {
        let version = self.version();
        let Some(programs) = std::env::var_os(PROGRAMS) else {
            leave_out(Needs::Released, &format!("{PROGRAMS} is not set: run make released VERSION={version}"));
            return None;
        };
        let program = Path::new(&programs).join(&version).join("quorla");
        let why = match Command::new(&program).arg("--version").output() {
            Ok(output) if output.status.success() => {
                let said = String::from_utf8_lossy(&output.stdout);
                assert!(said.split_whitespace().any(|word| word == version), "{} is {said}", program.display());
                return Some(program);
            }
            Ok(output) => String::from_utf8_lossy(&output.stderr).into_owned(),
            Err(error) => format!("{error}: run make released VERSION={version}"),
        };
        leave_out(Needs::Released, &format!("run {}: {}", program.display(), why.trim()));
        None
    }

    /// One of its files.
    #[must_use]
    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// Unpacks an archive into a directory.
    ///
    /// # Panics
    /// When that fails.
    pub fn unpack(&self, archive: &str, directory: &Path) {
        let mut tar = Command::new("tar");
        tar.args(["--extract", "--gzip", "--no-same-owner", "--file"]).arg(self.file(archive));
        let status = tar.arg("--directory").arg(directory).status().expect("tar runs");
        assert!(status.success(), "unpack {archive}: {status}");
    }

    /// Saves the files of a node and of its backup, a client's token, and what commands showed of the data.
    ///
    /// # Panics
    /// When that fails.
    pub fn keep(&self, directory: &Path, token: &str, mut shown: Shown) {
        std::fs::create_dir_all(&self.folder).expect("a release has a folder");
        self.pack("node.tar.gz", directory, &["data", "keys", "peers.toml"]);
        self.pack("backup.tar.gz", directory, &["backup"]);
        let tokens = shown.get_mut("token list").and_then(Value::as_array_mut).expect("tokens are shown");
        // Tests that open the data create a new one.
        let admin = tokens.iter_mut().find(|token| token["role"] == "admin").and_then(Value::as_object_mut);
        admin
            .expect("there is an administrator")
            .retain(|field, _| !["by", "by_name", "since_ms"].contains(&field.as_str()));
        let lines: Vec<String> = shown.iter().map(|(command, value)| format!("{command:?}: {value}")).collect();
        std::fs::write(self.file("client.token"), token).expect("a token is written");
        std::fs::write(self.file("shown.json"), format!("{{\n{}\n}}\n", lines.join(",\n"))).expect("it is written");
    }

    fn pack(&self, archive: &str, directory: &Path, names: &[&str]) {
        let mut tar = Command::new("tar");
        tar.args(["--create", "--gzip", "--file"]).arg(self.file(archive)).arg("--directory").arg(directory);
        let status = tar.args(names).status().expect("tar runs");
        assert!(status.success(), "pack {archive}: {status}");
    }

    /// What its program showed of its data.
    ///
    /// # Panics
    /// When it can't be read.
    #[must_use]
    pub fn shown(&self) -> Shown {
        read_shown(&self.file("shown.json"))
    }

    /// When its data were stored, in milliseconds since 1970.
    ///
    /// # Panics
    /// When what it showed does not say so.
    #[must_use]
    pub fn stored_ms(&self) -> u64 {
        shown_at_ms(&self.shown())
    }
}

/// Reads a `shown.json`.
///
/// # Panics
/// When it can't be read.
#[must_use]
pub fn read_shown(file: &Path) -> Shown {
    let text = std::fs::read_to_string(file).expect("a release has what it showed");
    serde_json::from_str(&text).expect("a release showed JSON")
}

/// When the commands ran, in milliseconds since 1970.
///
/// # Panics
/// When their output does not say so.
#[must_use]
pub fn shown_at_ms(shown: &Shown) -> u64 {
    shown["queue list"]["now_ms"].as_u64().expect("a list of queues has its time")
}

fn releases_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("released")
}
