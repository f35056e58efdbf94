//! File sets as clients see them.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FilesDigest, PieceHash};
use crate::payload::Payload;
use crate::refusal::{ErrorBody, ErrorCode};

/// A file set that the cluster has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileSet {
    /// Its digest.
    pub digest: FilesDigest,
    /// The sum of the sizes of its files.
    pub bytes: u64,
    /// The number of its files, links and empty directories.
    pub entries: u32,
    /// When it was stored, in milliseconds since 1970.
    pub stored_ms: u64,
    /// Set if it was looked up by a job, and may be only a part of what that should make.
    #[serde(default)]
    pub shortfall: Option<Shortfall>,
}

/// Why the files of a job or array may be incomplete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Shortfall {
    /// The number of the array's tasks, with those that a retry has not repeated. 0 for a single job.
    pub tasks: u32,
    /// How many of them have not succeeded, or belong to an earlier array that has expired. 1 for a single job that has not
    /// succeeded.
    pub not_succeeded: u32,
    /// How many have succeeded with `warnings` in their `saved`.
    pub with_warnings: u32,
    /// The index of the first such task.
    pub first_with_warnings: u32,
}

impl FileSet {
    /// R164: this set, unless it is only a part of what its job should make. `option` says how the caller can ask for a part.
    ///
    /// # Errors
    /// `invalid_request`.
    pub fn whole(self, option: &str) -> Result<Self, ErrorBody> {
        let Some(shortfall) = self.shortfall.filter(|shortfall| shortfall.not_succeeded > 0) else { return Ok(self) };
        let message = format!("look up files: {}", Shortfall { with_warnings: 0, ..shortfall });
        let hint = format!("Wait for the job, or retry it. To take the files that it has now, use {option}.");
        Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(hint))
    }
}

impl fmt::Display for Shortfall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { tasks, not_succeeded, with_warnings, first_with_warnings } = *self;
        if tasks == 0 {
            return f.write_str(match not_succeeded {
                0 => "the job has warnings about these files; see quorla job info",
                _ => "the job has not succeeded, so its files may be incomplete",
            });
        }
        let succeeded = tasks.saturating_sub(not_succeeded);
        let missing = (not_succeeded > 0).then(|| {
            format!(
                "these are the files of only {succeeded} of {tasks} tasks; the others have not succeeded, or have expired"
            )
        });
        let warned = (with_warnings > 0).then(|| {
            format!("tasks with warnings about their files: {with_warnings}; see quorla job info ARRAY/{first_with_warnings}")
        });
        f.write_str(&missing.into_iter().chain(warned).collect::<Vec<_>>().join("; "))
    }
}

/// The progress of committing a set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilesCommit {
    /// The set is durable (R65).
    Stored(FileSet),
    /// The node lacks these pieces, and perhaps more. Send them, and commit again.
    Missing(Vec<PieceHash>),
    /// The set is still being copied to other voters, or to the bucket. Commit again.
    Copying,
}

/// A part of a file or of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilePart {
    /// Its bytes. Empty at the end.
    pub bytes: Payload,
    /// The size of the whole.
    pub total_bytes: u64,
}

/// A page of the entries of a set, sorted by path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EntryPage {
    /// The set.
    pub set: FileSet,
    /// The entries.
    pub entries: Vec<FileEntry>,
    /// `from` of the next page, if there is one.
    pub next: Option<u32>,
}

/// A file, link or empty directory in a set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileEntry {
    /// Its path from the root of the set.
    pub path: Payload,
    /// What it is.
    pub kind: EntryKind,
    /// The size of a file, else 0.
    pub bytes: u64,
    /// Whether it is an executable file.
    pub executable: bool,
    /// The target of a link.
    pub target: Option<Payload>,
    /// The hash of a file's content: equal for equal files, in any set.
    pub content: Option<PieceHash>,
}

/// What an entry of a set is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum EntryKind {
    /// A regular file.
    File,
    /// A symbolic link.
    Link,
    /// An empty directory. Other directories are not listed.
    Directory,
}

/// A name of a file set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NamedFiles {
    /// The name.
    pub name: String,
    /// Its versions, newest first. Never empty.
    pub versions: Vec<FilesVersion>,
}

/// A version of a named set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FilesVersion {
    /// 1 for the first.
    pub version: u32,
    /// Its content.
    pub digest: FilesDigest,
    /// The sum of the sizes of its files.
    pub bytes: u64,
    /// The number of its files, links and empty directories.
    pub entries: u32,
    /// When it was added, in milliseconds since 1970.
    pub changed_ms: u64,
    /// Who added it: the name of a token, or the fingerprint of a key.
    pub by: String,
    /// Set if it is a rollback to that version.
    pub rollback_to: Option<u32>,
}

/// A page of names, sorted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NamedFilesPage {
    /// The names, each with only its newest version.
    pub names: Vec<NamedFiles>,
    /// `after` of the next page, if there is one.
    pub next: Option<String>,
}

/// A URL that needs no token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileUrl {
    /// The URL, at the node that signed it.
    pub url: String,
    /// Its path and query, which work at every node.
    pub path: String,
    /// When it expires, in milliseconds since 1970.
    pub expires_ms: u64,
}

/// How much the cluster stores, and whether all copies are there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoreStatus {
    /// The number of sets, without saved output.
    pub sets: u64,
    /// Their size. Content that several sets share counts for each of them.
    pub bytes: u64,
    /// The limit of that size: `retention.files_bytes`.
    pub bytes_max: u64,
    /// The size of saved output.
    pub output_bytes: u64,
    /// The bucket that has the sets. None: the voters have them.
    pub target: Option<String>,
    /// The copies of each voter.
    pub voters: Vec<VoterFiles>,
    /// The number of sets of which no answering node has an intact copy. None: a node is too old to say.
    #[serde(default)]
    pub sets_lost: Option<u64>,
    /// The copies of the nodes that store the ledger without a vote.
    #[serde(default)]
    pub learners: Vec<VoterFiles>,
}

impl StoreStatus {
    /// How many sets must still be copied to this voter, or to the bucket as this voter sees it. Lost sets don't count.
    /// `None` if the voter did not answer.
    #[must_use]
    pub fn sets_to_copy(&self, voter: &VoterFiles) -> Option<u64> {
        // No more sets are lost than any voter lacks.
        let lost = self.sets_lost.or_else(|| self.voters.iter().filter_map(|voter| voter.sets_missing).min());
        Some(voter.sets_missing?.saturating_sub(lost.unwrap_or(0)))
    }
}

/// The copies that one voter has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VoterFiles {
    /// The node's name.
    pub node: String,
    /// The number of sets that it lacks, or has with damage. None: it did not answer.
    pub sets_missing: Option<u64>,
    /// The bytes that files take on its disk.
    pub disk_bytes: Option<u64>,
    /// When it last finished a check of all its pieces, in milliseconds since 1970.
    pub checked_ms: Option<u64>,
    /// The number of sets that it has, and that neither another answering voter nor the bucket has. None: not known.
    #[serde(default)]
    pub last_copies: Option<u64>,
}
