//! File sets: immutable directories, named by the digest of their content. Jobs start in them, and leave them behind.
//!
//! This module has their names, and the fields by which jobs refer to them. Their format is in the crate `quorla-files`.

mod digest;
mod request;
mod view;

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use digest::{FilesDigest, PieceHash};
pub use request::{
    ChangeFilesName, EntriesQuery, FileRange, FilesNameChange, FilesReply, FilesRequest, NamesQuery, SignFileUrl,
};
pub use view::{
    EntryKind, EntryPage, FileEntry, FilePart, FileSet, FileUrl, FilesCommit, FilesVersion, NamedFiles, NamedFilesPage,
    Shortfall, StoreStatus, VoterFiles,
};

use crate::ids::JobId;
use crate::image::ImageName;
use crate::job::JobRequest;
use crate::limits::{FILES_NAME_BYTES_MAX, FILES_WARNING_BYTES_MAX, FILES_WARNINGS_MAX, SET_PATH_BYTES_MAX};
use crate::refusal::{ErrorBody, ErrorCode};

/// The path of the only file in the set of a large input. A set without it is the large result of an earlier step.
pub const LARGE_INPUT_PATH: &str = "input";
/// The path of the only file in the set of a large result.
pub const LARGE_RESULT_PATH: &str = "result";
/// The path of the only file in the set of [`Saved::removed`].
pub const REMOVED_PATH: &str = "removed";

const JOB_PREFIX: &str = "job:";
/// The key by which JSON refers to a file set.
const JSON_KEY: &str = "\"$files\"";

/// A reference to a file set. As text: a digest, `NAME`, `NAME@VERSION`, or `job:ID`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum FilesRef {
    /// Exactly this content.
    Digest(FilesDigest),
    /// A named set. The cluster replaces it with a digest when it accepts a job.
    Name {
        /// The name.
        name: String,
        /// `None`: the newest version.
        version: Option<u32>,
    },
    /// What this job has saved; for an array, the files of all tasks, also of those that a retry has not repeated. It is looked up
    /// when an attempt starts.
    SavedBy(JobId),
    /// The files of all these sets, which must agree where they have the same path. As text: each digest after a `+`.
    Joined(Vec<FilesDigest>),
}

/// A file set in the directory of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JobFiles {
    /// The set.
    pub set: FilesRef,
    /// The subdirectory that it is put into. Default: the job's directory itself.
    #[serde(default)]
    pub under: Option<String>,
    /// Whether `job:ID` may be a job that has not succeeded, or an array of which only some tasks have. Otherwise the job that
    /// gets these files fails at its start.
    #[serde(default)]
    pub partial: bool,
}

/// An earlier step of a run whose files a job gets, through `files_from`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FilesFrom {
    /// The step's name.
    pub step: String,
    /// The position of its set in the job's `files`.
    pub layer: u32,
    /// What it or its tasks have removed: the sets of `removed` in their `saved`.
    pub removed: Vec<FilesDigest>,
    /// The positions of the sets of other steps from which it has got files itself, directly or not.
    pub builds_on: Vec<u32>,
}

/// The file sets that an attempt has left behind. The cluster keeps them as long as the job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Saved {
    /// The paths in the job's `save`, or the set that a function has returned.
    pub files: Option<FilesDigest>,
    /// Set if the result is too large for the ledger. It is the file `result` of this set.
    pub large_result: Option<FilesDigest>,
    /// Other sets that the result refers to, at most 256.
    pub result_sets: Vec<FilesDigest>,
    /// Set if a command has removed files that it was given from the paths that it saves. The file `removed` of this set has
    /// their encoded list.
    pub removed: Option<FilesDigest>,
    /// What is wrong with the files that a command has got or saved, for example what was left out. An array has those of its
    /// first task, and a run those of its steps.
    pub warnings: Vec<String>,
}

impl FilesRef {
    /// The digest, if it is one.
    #[must_use]
    pub const fn digest(&self) -> Option<FilesDigest> {
        match self {
            Self::Digest(digest) => Some(*digest),
            Self::Name { .. } | Self::SavedBy(_) | Self::Joined(_) => None,
        }
    }
}

impl JobFiles {
    /// The sets that it names by their digests.
    #[must_use]
    pub fn digests(&self) -> &[FilesDigest] {
        match &self.set {
            FilesRef::Digest(digest) => std::slice::from_ref(digest),
            FilesRef::Joined(digests) => digests,
            FilesRef::Name { .. } | FilesRef::SavedBy(_) => &[],
        }
    }
}

impl From<FilesDigest> for FilesRef {
    fn from(digest: FilesDigest) -> Self {
        Self::Digest(digest)
    }
}

impl FromStr for FilesRef {
    type Err = ErrorBody;

    fn from_str(text: &str) -> Result<Self, ErrorBody> {
        if let Ok(digest) = text.parse() {
            return Ok(Self::Digest(digest));
        }
        if let Some(digests) = text.strip_prefix('+') {
            return digests.split_terminator('+').map(str::parse).collect::<Result<_, _>>().map(Self::Joined);
        }
        if let Some(job) = text.strip_prefix(JOB_PREFIX) {
            return job.parse().map(Self::SavedBy).map_err(|_| invalid(format!("{job:?} is not the full id of a job")));
        }
        let (name, version) = match text.rsplit_once('@').filter(|_| ImageName::of_files_name(text).is_none()) {
            None => (text, None),
            Some((name, version)) => match version.parse() {
                Ok(version @ 1..) => (name, Some(version)),
                _ => return Err(invalid(format!("{version:?} is not a version of a file set: use a number from 1"))),
            },
        };
        check_files_name(name)?;
        Ok(Self::Name { name: name.to_owned(), version })
    }
}

impl TryFrom<String> for FilesRef {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse().map_err(|error: ErrorBody| error.message)
    }
}

impl From<FilesRef> for String {
    fn from(set: FilesRef) -> Self {
        set.to_string()
    }
}

impl fmt::Display for FilesRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Digest(digest) => write!(f, "{digest}"),
            Self::Name { name, version: None } => f.write_str(name),
            Self::Name { name, version: Some(version) } => write!(f, "{name}@{version}"),
            Self::SavedBy(job) => write!(f, "{JOB_PREFIX}{job}"),
            Self::Joined(digests) if digests.is_empty() => f.write_str("+"),
            Self::Joined(digests) => digests.iter().try_for_each(|digest| write!(f, "+{digest}")),
        }
    }
}

impl From<FilesRef> for JobFiles {
    fn from(set: FilesRef) -> Self {
        Self { set, under: None, partial: false }
    }
}

impl From<FilesDigest> for JobFiles {
    fn from(digest: FilesDigest) -> Self {
        FilesRef::Digest(digest).into()
    }
}

impl Saved {
    /// The sets that make up the files of the job: what it has saved, or all that its result refers to.
    pub fn file_sets(&self) -> impl Iterator<Item = FilesDigest> + '_ {
        self.files.iter().chain(&self.result_sets).copied()
    }

    /// Cuts its warnings to their limits, and marks where. The ledger calls this, so its result must never change (R8).
    pub fn bound_warnings(&mut self) {
        const CUT: &str = "...";
        if self.warnings.len() > FILES_WARNINGS_MAX {
            let more = self.warnings.drain(FILES_WARNINGS_MAX - 1..).count();
            self.warnings.push(format!("and {more} more warnings"));
        }
        for warning in self.warnings.iter_mut().filter(|warning| warning.len() > FILES_WARNING_BYTES_MAX) {
            warning.truncate(warning.floor_char_boundary(FILES_WARNING_BYTES_MAX - CUT.len()));
            warning.push_str(CUT);
        }
    }

    /// Every set that it names.
    pub fn sets(&self) -> impl Iterator<Item = FilesDigest> + '_ {
        self.files.iter().chain(&self.large_result).chain(&self.result_sets).chain(&self.removed).copied()
    }
}

impl JobRequest {
    /// Lets it start in a copy of this file set. Where several sets have the same path, the last one counts.
    #[must_use]
    pub fn files(mut self, files: impl Into<JobFiles>) -> Self {
        self.files.push(files.into());
        self
    }

    /// Keeps this file or directory when an attempt ends. The path is relative to the job's directory.
    #[must_use]
    pub fn save(mut self, path: impl Into<String>) -> Self {
        self.save.push(path.into());
        self
    }
}

/// Checks the name of a file set.
///
/// # Errors
/// `invalid_request`.
pub fn check_files_name(name: &str) -> Result<(), ErrorBody> {
    if ImageName::of_files_name(name).is_some() {
        return Ok(());
    }
    let is_word = name.len() <= FILES_NAME_BYTES_MAX
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-:".contains(&byte));
    if !is_word {
        return Err(invalid(format!(
            "{name:?} can't be the name of a file set: use up to {FILES_NAME_BYTES_MAX} letters, digits and . _ - :, \
             and begin with a letter or digit"
        )));
    }
    if name == "last" || name.starts_with(JOB_PREFIX) || name.parse::<FilesDigest>().is_ok() {
        return Err(invalid(format!("{name:?} can't be the name of a file set: it would mean a job or a digest")));
    }
    Ok(())
}

/// The sets to which `{"$files": DIGEST}` values in this JSON refer, each once. The ledger calls this, so its result must never
/// change (R8).
///
/// It needs no parser: inside of a string, the quotes around the key would be escaped.
#[must_use]
pub fn sets_in(json: &[u8]) -> Vec<FilesDigest> {
    let Ok(text) = std::str::from_utf8(json) else { return Vec::new() };
    let digest = |after_key: &str| {
        let value = after_key.trim_start().strip_prefix(':')?.trim_start().strip_prefix('"')?;
        value.split_once('"')?.0.parse::<FilesDigest>().ok()
    };
    let mut sets: Vec<FilesDigest> = text.split(JSON_KEY).skip(1).filter_map(digest).collect();
    sets.sort_unstable();
    sets.dedup();
    sets
}

/// Why a path is not inside of a job's directory. `None` if it is.
pub(crate) fn path_fault(field: &str, path: &str) -> Option<String> {
    if path.len() > SET_PATH_BYTES_MAX {
        return Some(format!("a path in {field} has more than {SET_PATH_BYTES_MAX} bytes"));
    }
    let leaves = path.starts_with('/') || path.split('/').any(|part| part == "..");
    (path.is_empty() || path.contains('\0') || leaves)
        .then(|| format!("{path:?} in {field} is not a path inside of the job's directory"))
}

fn invalid(message: String) -> ErrorBody {
    ErrorBody::new(ErrorCode::InvalidRequest, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_reference_survives_its_text() {
        let digest = "ab".repeat(32);
        let job = "job:7k3v9x2m4p8q1r5t-01jd2x4k7m";
        for text in [digest.as_str(), "config", "python:3.12@7", job, "+", &format!("+{digest}+{digest}")] {
            assert_eq!(text.parse::<FilesRef>().unwrap().to_string(), text);
        }
        assert_eq!(digest.parse::<FilesRef>().unwrap().digest(), Some(FilesDigest([0xab; 32])));
        assert!(matches!(job.parse::<FilesRef>(), Ok(FilesRef::SavedBy(_))));
        for text in ["", ".", "a/b", "a@", "a@0", "a@x", "job:7k", "last", "é", &"a".repeat(129)] {
            assert!(text.parse::<FilesRef>().is_err(), "{text}");
        }
    }

    #[test]
    fn paths_and_fields_that_contradict_each_other_are_refused() {
        let set = FilesDigest([1; 32]);
        let job = || JobRequest::new(["true"]);
        assert_eq!(job().files(set).save("out/a b").save(".").check(), Ok(()));
        for (job, expected) in [
            (job().save("../x"), "../x"),
            (job().save("/etc"), "/etc"),
            (job().save(""), "save"),
            (job().files(JobFiles { under: Some("a/../..".into()), ..set.into() }), "files"),
            (JobRequest { working_directory: Some("/srv".into()), ..job().files(set) }, "working_directory"),
            (JobRequest { large_input: Some(set), ..job().stdin("x") }, "large_input"),
            (JobRequest { input_sets: vec![set; 257], ..job() }, "256"),
            (JobRequest::call("f", &1).unwrap().save("out"), "save"),
        ] {
            let error = job.check().unwrap_err();
            assert!(error.message.contains(expected), "{error}");
        }
    }
}
