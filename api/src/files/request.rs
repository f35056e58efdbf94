//! Operations on file sets.
//!
//! An upload is `Offer`, then `Missing` and `Put` for its pieces and those of its encoded list, then `Commit`. Each of these can
//! be repeated, and the node remembers nothing but the pieces. So an interrupted upload continues by starting again.

use serde::{Deserialize, Serialize};

use super::view::{EntryPage, FilePart, FileSet, FileUrl, FilesCommit, NamedFiles, NamedFilesPage, StoreStatus};
use super::{FilesDigest, FilesRef, PieceHash};
use crate::ids::RequestId;
use crate::limits::FILES_WAIT_MS_MAX;
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::payload::Payload;
use crate::request::ReadLevel;

/// A request about file sets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilesRequest {
    /// Asks whether the cluster has a set. If so, it keeps it for another hour (R68). If not, it checks that there is room.
    Offer {
        /// The set.
        digest: FilesDigest,
        /// The sum of the sizes of its distinct pieces.
        bytes: u64,
    },
    /// Asks which of these pieces the answering node lacks; at most `limits::PIECES_ASKED_MAX`.
    Missing(Vec<PieceHash>),
    /// Stores pieces: at most `limits::PIECES_ASKED_MAX`, and `limits::PIECES_BYTES_MAX` together.
    Put(Vec<Payload>),
    /// Stores the set whose encoded list consists of these pieces.
    Commit(Vec<PieceHash>),
    /// Looks up a set.
    Info(FilesRef),
    /// Reads the encoded list of a set, up to `limits::PIECES_BYTES_MAX`.
    ReadList {
        /// The set.
        digest: FilesDigest,
        /// The first byte.
        offset: u64,
    },
    /// Reads pieces of a set. The reply has the first ones that fit into `limits::PIECES_BYTES_MAX`, and at least one.
    ReadPieces {
        /// The set.
        digest: FilesDigest,
        /// At most `limits::PIECES_ASKED_MAX`.
        pieces: Vec<PieceHash>,
    },
    /// Lists the files of a set.
    Entries(EntriesQuery),
    /// Reads a part of one file.
    ReadFile(FileRange),
    /// Changes what a name stands for.
    ChangeName(ChangeFilesName),
    /// Looks up a name, with all versions that are kept.
    Name(String),
    /// Lists the names, each with its newest version.
    Names(NamesQuery),
    /// Creates a URL that allows downloads without a token, until it expires or the caller's token ends (R75).
    Sign(SignFileUrl),
    /// How much is stored, and which voters lack copies.
    Status,
    /// For a backup: lets no set expire for two minutes (R74).
    Hold,
    /// For a backup: lists the digests of all sets, in their order.
    Sets {
        /// The last one of the reply before.
        after: Option<FilesDigest>,
    },
    /// As `Hold`, but the backup can end it. All nodes must know version 4.
    HoldForBackup {
        /// A random number that identifies the backup.
        backup: u64,
        /// False ends its hold.
        holds: bool,
    },
    /// After an upload: says when the files of the set were modified. The team's jobs get them in that order (R161).
    PutTimes {
        /// The set.
        digest: FilesDigest,
        /// The encoded times; at most `limits::SET_TIMES_BYTES_MAX`.
        times: Payload,
    },
    /// Reads these times. They are empty if the set has none.
    ReadTimes(FilesDigest),
}

/// A reply to a [`FilesRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilesReply {
    /// To `Offer`: the set, if the cluster has it.
    Offered(Option<FileSet>),
    /// To `Missing`: the pieces to send.
    Missing(Vec<PieceHash>),
    /// To `Put` and `PutTimes`.
    Put,
    /// To `Commit`.
    Commit(FilesCommit),
    /// To `Info`.
    Info(FileSet),
    /// To `ReadList`, `ReadFile` and `ReadTimes`.
    Part(FilePart),
    /// To `ReadPieces`, in the order of the request.
    Pieces(Vec<Payload>),
    /// To `Entries`.
    Entries(EntryPage),
    /// To `Name`; and to `ChangeName`, with only the version that was added or removed.
    Name(NamedFiles),
    /// To `Names`.
    Names(NamedFilesPage),
    /// To `Sign`.
    Url(FileUrl),
    /// To `Status`.
    Status(StoreStatus),
    /// To `Hold` and `HoldForBackup`: whether the cluster has ever had a set.
    Held(bool),
    /// To `Sets`: the next ones; none at the end.
    Sets(Vec<FilesDigest>),
}

/// See [`FilesRequest::Entries`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntriesQuery {
    /// The set.
    pub set: FilesRef,
    /// Only this file, or what is beneath this directory. Empty: everything.
    pub under: Payload,
    /// Entries to skip: `next` of the previous page.
    pub from: u32,
    /// At most `limits::ENTRIES_LISTED_MAX`.
    pub limit: u32,
}

/// See [`FilesRequest::ReadFile`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileRange {
    /// The set.
    pub digest: FilesDigest,
    /// The file. Links inside of the set are followed.
    pub path: Payload,
    /// The first byte.
    pub offset: u64,
    /// The reply has at most this many bytes, and at most `limits::PIECES_BYTES_MAX`.
    pub bytes_max: u32,
}

/// See [`FilesRequest::ChangeName`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeFilesName {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The name.
    pub name: String,
    /// What happens to it.
    pub change: FilesNameChange,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// A change of a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilesNameChange {
    /// Adds a version with this set, unless the newest version has it.
    Set(FilesDigest),
    /// Adds a version with the set of an earlier one. `None`: of the one before the newest.
    Rollback(Option<u32>),
    /// Removes the name with all versions. Their sets expire when no job needs them.
    Remove,
}

/// See [`FilesRequest::Names`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamesQuery {
    /// `next` of the previous page.
    pub after: Option<String>,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// See [`FilesRequest::Sign`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignFileUrl {
    /// The set. The URL names the digest that it has now.
    pub set: FilesRef,
    /// A file; or a directory, which is downloaded as a tar archive. Empty: the whole set.
    pub path: Payload,
    /// How long the URL works, at most `limits::FILE_URL_MS_MAX`.
    pub expires_in_ms: u64,
}

impl FilesRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        use Access::{Admins, Clients, Submitters};
        use Effect::{Changes, Repeatable};
        use Reach::{Cluster, Team};

        let (name, attempt, effect, access, reach) = match self {
            Self::Offer { .. } => ("offer_files", "upload files", Changes, Submitters, Team),
            Self::Missing(_) => ("missing_pieces", "upload files", Repeatable, Submitters, Team),
            Self::Put(_) => ("put_pieces", "upload files", Repeatable, Submitters, Team),
            Self::Commit(_) => ("wait_commit_files", "upload files", Changes, Submitters, Team),
            Self::PutTimes { .. } => ("put_file_times", "upload files", Changes, Submitters, Team),
            Self::ReadTimes(_) => ("read_file_times", "download files", Repeatable, Clients, Team),
            Self::Info(_) => ("wait_files_info", "look up a file set", Repeatable, Clients, Team),
            Self::ReadList { .. } => ("read_file_list", "download files", Repeatable, Clients, Team),
            Self::ReadPieces { .. } => ("read_pieces", "download files", Repeatable, Clients, Team),
            Self::Entries(_) => ("list_files", "list files", Repeatable, Clients, Team),
            Self::ReadFile(_) => ("read_file", "read a file", Repeatable, Clients, Team),
            Self::ChangeName(_) => ("change_files_name", "change a named file set", Changes, Clients, Team),
            Self::Name(_) => ("files_name", "look up a named file set", Repeatable, Clients, Team),
            Self::Names(_) => ("list_files_names", "list the named file sets", Repeatable, Clients, Team),
            Self::Sign(_) => ("sign_file_url", "create a URL for files", Repeatable, Submitters, Team),
            Self::Status => ("files_status", "read the status of files", Repeatable, Clients, Cluster),
            Self::Hold | Self::HoldForBackup { .. } => {
                ("hold_files", "keep files for a backup", Changes, Admins, Cluster)
            }
            Self::Sets { .. } => ("list_file_sets", "list the file sets", Repeatable, Admins, Cluster),
        };
        // The files of an array are joined and stored when they are first looked up.
        let answered = match self {
            Self::Commit(_) | Self::Info(_) => Answered::Within { ms: FILES_WAIT_MS_MAX, needs_majority: true },
            _ => Answered::AtOnce,
        };
        Operation { name, attempt, effect, access, answered, reach }
    }
}
