//! File sets as the ledger has them: one small record for each, their names, and saved output. Content is never here.
//!
//! An upload begins with a command that gives it a number, and ends with one that commits it (R65, R66). Nothing counts
//! references. Instead `named` finds the sets that no record names, and stamps protect those that a later command has used (R67).

mod carried;
mod given;
mod named;

pub use given::GivenFiles;
pub use named::{Needs, Payer, Surplus, Usage};
use quorla_api::Payload;
pub use quorla_api::{FilesDigest, FilesNameChange, FilesRef, Saved};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{
    array::ArrayRecord,
    codec,
    command::{Command, Request},
    ids::{Fence, JobId, Principal, TeamId},
    ledger::Records,
    record::{ClusterRecord, JobRecord, MetaRecord, Stored},
    tables::{self, Table},
    units::{Bytes, Millis},
};

/// Sets, or records of saved output, that one command removes.
pub const EXPIRED_SETS_MAX: usize = 256;
/// Sets of saved output in a cluster. Beyond it, the oldest are removed.
pub const OUTPUT_SETS_MAX: u64 = 100_000;
/// How long one command can keep all sets from expiring.
pub const HOLD_MAX: Millis = Millis(60 * 60 * 1_000);
/// Backups whose holds can end one by one. Further ones hold until their time is over.
pub const HOLDS_MAX: usize = 16;

/// See [`Command::Files`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilesCommand {
    /// Counts a committed set of this team as just uploaded (R68).
    Keep(TeamId, FilesDigest),
    /// Gives an upload its number, or finds the one that it has. A committed set is kept, as by `Keep`.
    Begin(BeginUpload),
    /// Records that a majority of the voters has synced the set under this number (R65).
    Commit {
        /// The set.
        digest: FilesDigest,
        /// What `Begin` has answered.
        number: u64,
        /// As in `Begin`.
        owner: Owner,
    },
    /// Changes what a name stands for.
    ChangeName {
        /// Who asks.
        request: Request,
        /// The name.
        name: String,
        /// The change.
        change: FilesNameChange,
    },
    /// Removes sets that no record named at an index, unless they were stamped after it (R67).
    Expire {
        /// That index.
        seen: u64,
        /// At most [`EXPIRED_SETS_MAX`].
        sets: Vec<FilesDigest>,
    },
    /// Forgets the saved output of these attempts; at most [`EXPIRED_SETS_MAX`].
    ExpireOutput(Vec<(JobId, Fence)>),
    /// Keeps all sets from expiring for this long, at most [`HOLD_MAX`]. A backup repeats it while it copies (R74).
    Hold(Millis),
    /// The same for the leader's own backups. It replaces the one before, so that zero ends it.
    HoldForSchedule(Millis),
    /// As `Keep`, but the set counts as uploaded only after this time. A signed URL needs it that long.
    KeepFor(TeamId, FilesDigest, Millis),
    /// As `HoldForSchedule`, for the backup that has drawn this number. The holds of other backups stay.
    HoldForBackup(u64, Millis),
    /// Records the state of the scheduled backups for later leaders.
    NoteBackup(BackupNote),
    /// Records what a running attempt has saved of its workspace (R145).
    SaveWorkspace {
        /// The job.
        job: JobId,
        /// The attempt.
        fence: Fence,
        /// The set.
        digest: FilesDigest,
    },
    /// Records when the files of a committed set were modified, in place of what this team has recorded before (R161).
    NoteTimes(TeamId, FilesDigest, Payload),
    /// Records the version in which an attempt is about to start: that of its workspace, with its changed files (R162).
    UpdateWorkspace {
        /// The job.
        job: JobId,
        /// The attempt.
        fence: Fence,
        /// The set.
        digest: FilesDigest,
    },
}

/// What a leader knew of the scheduled backups. The next one reports it if it can't read their target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupNote {
    /// When the newest backup was made. If there is none: when the first one failed.
    pub at: Millis,
    /// Its size; zero if there is none.
    pub bytes: Bytes,
}

/// See [`FilesCommand::Begin`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeginUpload {
    /// The set.
    pub digest: FilesDigest,
    /// How large it is.
    pub size: SetSize,
    /// For whom it is stored.
    pub owner: Owner,
    /// The cluster's limit for sets like this one, as the proposer is configured.
    pub bytes_max: Bytes,
}

/// How large a set is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetSize {
    /// The sum of the sizes of its files.
    pub bytes: Bytes,
    /// What limits count: its list, and each distinct piece.
    pub stored: Bytes,
    /// Its files, links and empty directories.
    pub entries: u32,
}

/// For whom a set is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Owner {
    /// A client has uploaded it.
    Client(Principal, TeamId),
    /// This job has saved it. It counts for the submitter.
    Job(JobId),
    /// A node has joined it from other sets. It counts for no token, and belongs to this team.
    Cluster(TeamId),
    /// It is the output of an attempt, and replaces what was saved of that before.
    Output {
        /// The job.
        job: JobId,
        /// The attempt.
        fence: Fence,
        /// Whether the attempt has ended. Such output is not replaced with that of a running attempt.
        is_final: bool,
    },
}

/// A set that is committed, or is being uploaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetRecord {
    /// The set.
    pub digest: FilesDigest,
    /// The number of its upload. No other upload ever has it (R66).
    pub number: u64,
    /// How large it is.
    pub size: SetSize,
    /// Whose limit it counts for: that of its first uploader. `None` for saved output.
    pub charged: Option<Principal>,
    /// When it was committed.
    pub committed_at: Option<Millis>,
    /// When it was last uploaded or offered, or when its last signed URL expires.
    pub offered_at: Millis,
    /// The index of the last entry that carried its digest (R67).
    pub stamp: u64,
}

/// The teams that have uploaded or saved a set. For all others, it does not exist (R75). A set without this record is `default`'s.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetTeams {
    /// The teams.
    pub teams: Vec<TeamId>,
    /// What it counts for the quota of each. `None` for saved output.
    pub bytes: Option<Bytes>,
}

/// When the files of a set were modified, by the last upload of each team. Only the format of sets can read the times.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetTimes(pub Vec<(TeamId, Payload)>);

/// The one record about all sets. It exists from the first upload on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilesHead {
    /// The number of the last upload.
    pub number: u64,
    /// Rises whenever a set is committed or removed.
    pub revision: u64,
    /// All sets but saved output.
    pub files: SetCount,
    /// The sets of saved output.
    pub output: SetCount,
    /// The number of names.
    pub names: u32,
    /// No set expires before this time.
    pub held_until: Millis,
    /// The same for the leader's own backups.
    pub held_for_schedule_until: Millis,
    /// The same for other backups, by their numbers; at most [`HOLDS_MAX`].
    #[serde(default)]
    pub holds: Vec<(u64, Millis)>,
}

/// A number of sets, and their stored size.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetCount {
    /// The number.
    pub sets: u64,
    /// The size.
    pub bytes: Bytes,
}

/// A name of a set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameRecord {
    /// The name.
    pub name: String,
    /// The versions that are kept, oldest first. Never empty.
    pub versions: Vec<NameVersion>,
    /// The files that these versions were given, oldest first. Empty for a name of an older release.
    #[serde(default)]
    pub given: Vec<GivenFiles>,
    /// Whether the jobs that use it as their workspace have their `HOME` elsewhere. False for a name of an older release (R210).
    #[serde(default)]
    pub has_separate_home: bool,
}

/// A version of a named set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameVersion {
    /// 1 for the first.
    pub version: u32,
    /// Its content.
    pub digest: FilesDigest,
    /// How large that is.
    pub size: SetSize,
    /// When it was added.
    pub at: Millis,
    /// Who added it.
    pub by: Principal,
    /// Set if it is a rollback to that version.
    pub rollback_to: Option<u32>,
}

/// The saved output of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputRecord {
    /// The job.
    pub job: JobId,
    /// The attempt.
    pub fence: Fence,
    /// The set.
    pub digest: FilesDigest,
    /// When it was saved.
    pub at: Millis,
    /// Whether the attempt had ended.
    pub is_final: bool,
}

/// The reply to a [`FilesCommand`] that removes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilesOutcome {
    /// The set, committed or not.
    Set(Box<SetRecord>),
    /// The version that was added, was there already, or was removed as the newest one.
    Named(Box<NameVersion>),
}

/// Why a command about files is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilesRefusal {
    /// No committed set has this digest, name or version.
    IsUnknown(FilesRef),
    /// The upload has expired, and must begin again.
    UploadIsStale,
    /// The set does not fit into the cluster's limit.
    ClusterIsFull {
        /// What is stored.
        used: Bytes,
        /// What the set adds.
        added: Bytes,
        /// The limit.
        max: Bytes,
    },
    /// The set does not fit into the limit of its owner's token.
    ExceedsQuota {
        /// What is stored for the token.
        used: Bytes,
        /// What the set adds.
        added: Bytes,
        /// The limit.
        max: Bytes,
    },
    /// The cluster has [`quorla_api::limits::FILE_SETS_MAX`] sets.
    SetsAreExhausted,
    /// The cluster has [`quorla_api::limits::FILES_NAMES_MAX`] names.
    NamesAreExhausted,
    /// The name has only one version.
    NoEarlierVersion,
    /// The name is the workspace of a job that has started and not ended.
    WorkspaceIsInUse {
        /// That job.
        job: JobId,
    },
    /// The files of a job differ from those that its workspace was last given, and it does not say what they are to do.
    WorkspaceHasOtherFiles,
}

impl From<FilesCommand> for Command {
    fn from(command: FilesCommand) -> Self {
        Self::Files(Box::new(command))
    }
}

impl From<FilesRefusal> for crate::Refusal {
    fn from(refusal: FilesRefusal) -> Self {
        Self::Files(refusal)
    }
}

impl FilesHead {
    /// Reads it.
    pub fn read(records: &impl Records) -> Self {
        read(records, &Table::FilesHead.prefix()).unwrap_or_default()
    }

    /// R74: whether a backup keeps all sets from expiring.
    #[must_use]
    pub fn is_held(&self, now: Millis) -> bool {
        self.held_until.max(self.held_for_schedule_until) > now || self.holds.iter().any(|(_, until)| *until > now)
    }

    /// R66: whether a node may delete a set that it has stored under this number. `record` is from the same view as the head.
    #[must_use]
    pub const fn lets_delete(&self, number: u64, record: Option<&SetRecord>) -> bool {
        number <= self.number && record.is_none()
    }
}

impl SetCount {
    /// Whether neither the number nor the size exceeds that of `max`.
    #[must_use]
    pub const fn is_within(self, max: Self) -> bool {
        self.sets <= max.sets && self.bytes.0 <= max.bytes.0
    }

    const fn without(self, bytes_of_one: u64) -> Self {
        Self { sets: self.sets.saturating_sub(1), bytes: Bytes(self.bytes.0.saturating_sub(bytes_of_one)) }
    }
}

impl BackupNote {
    /// Reads it.
    pub fn read(records: &impl Records) -> Option<Self> {
        read::<ClusterRecord>(records, &tables::CLUSTER)?.last_backup
    }
}

impl SetRecord {
    /// Reads the record of a set, committed or not.
    pub fn read(records: &impl Records, digest: FilesDigest) -> Option<Self> {
        read(records, &tables::file_set(digest))
    }

    /// Whether jobs can use it.
    #[must_use]
    pub const fn is_committed(&self) -> bool {
        self.committed_at.is_some()
    }
}

impl SetTimes {
    /// Reads the times that a team has recorded. They are empty if it has none.
    pub fn read(records: &impl Records, team: TeamId, digest: FilesDigest) -> Payload {
        let Self(all) = read(records, &tables::set_times(digest)).unwrap_or_default();
        all.into_iter().find(|(of, _)| *of == team).map_or_default(|(_, times)| times)
    }
}

impl NameRecord {
    /// Reads it.
    pub fn read(records: &impl Records, team: TeamId, name: &str) -> Option<Self> {
        read(records, &tables::files_name(team, name))
    }

    /// This version, or the newest one.
    #[must_use]
    pub fn version(&self, version: Option<u32>) -> Option<&NameVersion> {
        self.versions.iter().rfind(|kept| version.is_none_or(|version| version == kept.version))
    }
}

impl OutputRecord {
    /// Reads it.
    pub fn read(records: &impl Records, job: JobId, fence: Fence) -> Option<Self> {
        read(records, &tables::saved_output(job, fence))
    }
}

/// R75: whether a team may use a set, if that exists.
pub fn is_of_team(records: &impl Records, digest: FilesDigest, team: TeamId) -> bool {
    read(records, &tables::set_teams(digest)).map_or(team.is_default(), |set: SetTeams| set.teams.contains(&team))
}

/// The team of a job, task or array that is kept.
pub fn team_of_job(records: &impl Records, job: JobId) -> Option<TeamId> {
    if job.is_plain() {
        let record = read(records, &tables::live(job)).or_else(|| read(records, &tables::ended(job)));
        return record.as_ref().map(JobRecord::team);
    }
    read(records, &tables::array(job.whole())).as_ref().map(ArrayRecord::team)
}

/// Whether a team was ever created. Until then, every set is `default`'s.
pub fn knows_teams(records: &impl Records) -> bool {
    read(records, &tables::META).is_some_and(|meta: MetaRecord| !meta.last_team.is_default())
}

/// The stored size of the sets that count for a principal.
pub fn bytes_charged(records: &impl Records, principal: Principal) -> Bytes {
    read(records, &tables::files_charged(principal)).unwrap_or_default()
}

/// Decodes a stored record.
///
/// # Panics
/// If it is corrupt. Taking it for absent could delete files that are needed.
#[must_use]
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> T {
    let Stored::V1(record) = codec::decode(bytes).expect("a stored record can be decoded");
    record
}

/// Reads and decodes a stored record. Panics as [`decode`] does.
pub(crate) fn read<T: DeserializeOwned>(records: &(impl Records + ?Sized), key: &[u8]) -> Option<T> {
    records.read(key).map(|bytes| decode(&bytes))
}
