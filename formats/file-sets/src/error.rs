//! Why a set could not be made, read or written. Each message names the path that caused it.

use std::io;

use quorla_api::amount::size;
use quorla_api::limits::{SET_BYTES_MAX, SET_FILES_MAX, SET_LIST_BYTES_MAX};

/// Why a set could not be made, read or written. Paths are text for people: other bytes are escaped.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A set can't contain this path.
    #[error("a file set can't contain the path \"{path}\": {why}")]
    Path {
        /// The path.
        path: String,
        /// The rule that it breaks.
        why: String,
    },
    /// A link leaves the set, or can't be followed.
    #[error("the link \"{path}\" to \"{target}\" {why}; replace it with a copy, or leave it out")]
    Link {
        /// The link.
        path: String,
        /// Its target.
        target: String,
        /// Why the target is invalid.
        why: &'static str,
    },
    /// Something is neither a file, a directory nor a link.
    #[error("\"{path}\" is {what}, but a file set contains only files, directories and links; leave it out")]
    Special {
        /// Its path.
        path: String,
        /// What it is, with an article.
        what: &'static str,
    },
    /// A path leads through a link or a file.
    #[error("\"{0}\" is a link or a file where a directory is needed; links are not followed")]
    NotDirectory(String),
    /// A path that should name one file names something else.
    #[error("\"{0}\" is not a regular file")]
    NotFile(String),
    /// Two entries have the same path and differ, or one is beneath the other.
    #[error("there are two different things at the path \"{0}\"")]
    Conflict(String),
    /// A job takes the files of two steps, which have done different things to the same paths.
    #[error("{what}: {paths}; save them under other names, or give the later step `files_from` the earlier one")]
    StepsDisagree {
        /// The steps, and what they have done.
        what: String,
        /// Some of the paths.
        paths: String,
    },
    /// Two paths of a set are the same one in the directory that it is written to.
    #[error("\"{0}\" and \"{1}\" differ only in case or in Unicode form, and are the same name on this disk")]
    SameName(String, String),
    /// A file changed between two reads, or during one.
    #[error("\"{0}\" changed while it was being read; try again when nothing writes to it, or leave it out")]
    Changed(String),
    /// There are more than [`SET_FILES_MAX`] entries.
    #[error("a file set has at most {SET_FILES_MAX} files, links and empty directories (SET_FILES_MAX); split it")]
    TooManyFiles,
    /// The files have more than [`SET_BYTES_MAX`].
    #[error("the files of one set have at most {} (SET_BYTES_MAX); split it", size(SET_BYTES_MAX))]
    TooManyBytes,
    /// The encoded list has more than [`SET_LIST_BYTES_MAX`].
    #[error(
        "the paths and hashes of one file set have at most {} (SET_LIST_BYTES_MAX); split it",
        size(SET_LIST_BYTES_MAX as u64)
    )]
    ListTooLong,
    /// Bytes are not the list of a set.
    #[error("the list of the file set is invalid: {0}")]
    InvalidList(&'static str),
    /// A `.gitignore` or `.quorlaignore` can't be used.
    #[error("could not use the rules in \"{path}\": {why}")]
    Rules {
        /// The file.
        path: String,
        /// What is wrong with it.
        why: String,
    },
    /// A tar archive is invalid or incomplete.
    #[error("could not read the tar archive: {0}")]
    Archive(String),
    /// A piece does not have its hash.
    #[error("a piece of \"{0}\" is damaged: it does not match its hash")]
    Damaged(String),
    /// A piece was asked for that the set does not have.
    #[error("the file set has no piece with this hash")]
    UnknownPiece,
    /// The caller's source or destination of bytes failed.
    #[error(transparent)]
    Source(io::Error),
    /// The caller stopped the work.
    #[error("reading the files was stopped")]
    Stopped,
    /// The file system failed.
    #[error("could not {action} \"{path}\": {cause}")]
    Io {
        /// What was attempted, as a verb.
        action: &'static str,
        /// The path.
        path: String,
        /// What the system said.
        cause: io::Error,
    },
}

impl Error {
    /// Whether the input was at fault, and not a disk or a connection.
    #[must_use]
    pub const fn is_refusal(&self) -> bool {
        !matches!(self, Self::Damaged(_) | Self::Source(_) | Self::Stopped | Self::Io { .. })
    }
}
