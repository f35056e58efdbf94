//! Erasures: the removal of jobs, or of all that a team has about a label or a key, before their retention ends (R131).
//!
//! The ledger stores only what is to be erased. The leader finds the records in `pass`, removes them with bounded commands, and
//! looks again until none is left. The erasure then gets a *round*, and each node reports when it has scrubbed its disk for that.

mod files;
mod jobs;
mod links;
mod pass;

pub use pass::{Pass, Preview};
pub use quorla_api::ErasureCounts;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{
    apply::request::{self, digest},
    codec,
    command::{Command, Request},
    cost::SumKey,
    files::{FilesDigest, SetRecord, decode, read},
    ids::{JobId, NodeId, Principal, TeamId},
    key::Message,
    ledger::{Ledger, Records, Tables},
    limits::EXPIRED_RECORDS_MAX,
    tables::{self, Table},
    units::Millis,
};

/// Erasures that are being removed at once.
pub const REMOVING_MAX: u32 = 64;
/// Finished erasures that are remembered.
pub const ERASURES_KEPT: usize = 1_000;
/// How long the idempotency key of an erased call with a key is remembered.
pub const TOMBSTONES_KEPT: Millis = Millis(90 * 24 * 60 * 60 * 1_000);
/// Jobs that an erasure names as those it waits for.
pub const WAITS_NAMED_MAX: usize = 10;
/// Files of the archive that an erasure names.
pub const BATCHES_NAMED_MAX: usize = 100;
/// The reason with which an erasure cancels jobs.
pub const CANCEL_REASON: &str = "its data is being erased";

/// See [`Command::Erasure`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "its command has it in a box")]
pub enum ErasureCommand {
    /// Begins one.
    Begin(BeginErasure),
    /// Does a part of the erasure with this id. It is refused once that is finished.
    Advance(JobId, ErasureStep),
    /// Records that a node has scrubbed its disk.
    NoteScrub {
        /// The node.
        node: NodeId,
        /// [`Erasures::round`] when it began.
        round: u64,
    },
    /// Removes finished erasures and old tombstones; together at most [`EXPIRED_RECORDS_MAX`] (R24).
    Expire {
        /// The ids of the erasures.
        erasures: Vec<JobId>,
        /// The digests of the tombstones.
        tombstones: Vec<[u8; 16]>,
    },
}

/// See [`ErasureCommand::Begin`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeginErasure {
    /// Who asks. Its id becomes that of the erasure.
    pub request: Request,
    /// The result of [`digest_of`]. A repeated request is compared by this, because the proposer may find other jobs.
    pub asked: [u8; 16],
    /// What is erased.
    pub subject: Subject,
    /// What the proposer has found.
    pub counts: ErasureCounts,
    /// At most [`BATCHES_NAMED_MAX`] files of the archive that have the jobs.
    pub archive_batches: Vec<String>,
}

/// What an erasure removes. It is stored only while the removal lasts, because it names the customer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    /// These ended jobs, arrays and runs, with their steps.
    Jobs(Vec<JobId>),
    /// All that has the label, or the key.
    Customer {
        /// The name and the value of the label.
        label: Option<(String, String)>,
        /// The key.
        key: Option<String>,
        /// Whether live jobs are cancelled. Otherwise the erasure waits for them.
        cancels: bool,
    },
}

/// See [`ErasureCommand::Advance`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ErasureStep {
    /// Cancels a job or an array, unless it is being stopped.
    Cancel(JobId),
    /// Notes the first jobs that the erasure waits for.
    Wait(Vec<JobId>),
    /// Ends the time for which these sets would stay after their upload (R68), unless they were stamped after an index.
    ReleaseSets {
        /// That index.
        seen: u64,
        /// At most [`crate::files::EXPIRED_SETS_MAX`].
        sets: Vec<FilesDigest>,
    },
    /// Adds these sums to those of all other values, and removes them; at most [`SUMS_MERGED_MAX`].
    MergeSums(Vec<SumKey>),
    /// Removes ended jobs as `ExpireJobs` does, or a part of one array as `ExpireArray` does.
    RemoveJobs(Vec<JobId>),
    /// Removes all versions of a state whose calls are gone.
    RemoveState {
        /// The queue.
        queue: String,
        /// The function.
        function: String,
        /// The key.
        key: String,
    },
    /// Removes the name of a file set.
    RemoveName(String),
    /// Removes sets as `FilesCommand::Expire` does, but is refused while a backup holds them.
    RemoveSets {
        /// The index at which no record named them.
        seen: u64,
        /// At most [`crate::files::EXPIRED_SETS_MAX`].
        sets: Vec<FilesDigest>,
    },
    /// Removes the subject, and gives the erasure the next round.
    Finish,
    /// Removes the inputs of these kept events, which then start and wake nothing; at most [`crate::limits::EXPIRED_KEPT_MAX`].
    EraseEvents(Vec<u64>),
}

/// Sums that one command merges.
pub const SUMS_MERGED_MAX: usize = EXPIRED_RECORDS_MAX;

/// The ledger's counters of erasures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasures {
    /// How many are being removed.
    pub removing: u32,
    /// How many were ever finished. A node whose record has a lower number must scrub its disk.
    pub round: u64,
    /// The highest round that all nodes had at one time. A node that joins later does not lower it.
    pub scrubbed: u64,
}

/// An erasure. It has nothing of the erased data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasureRecord {
    /// Its id.
    pub id: JobId,
    /// Its team.
    pub team: TeamId,
    /// Who began it.
    pub by: Principal,
    /// When.
    pub began_at: Millis,
    /// What the proposer had found.
    pub counts: ErasureCounts,
    /// See [`BeginErasure::archive_batches`].
    pub archive_batches: Vec<String>,
    /// At most [`WAITS_NAMED_MAX`] jobs that it waits for.
    pub waits_for: Vec<JobId>,
    /// When it was finished, and its round.
    pub removed: Option<(Millis, u64)>,
}

/// I2: what stays of an erased call that had an idempotency key. It has only ids and digests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    /// The call.
    pub message: Message,
    /// When it was erased.
    pub at: Millis,
}

/// Jobs of which a node has output, and file sets that it has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Belongings {
    /// Jobs and tasks.
    pub jobs: Vec<JobId>,
    /// File sets.
    pub sets: Vec<FilesDigest>,
}

impl From<ErasureCommand> for Command {
    fn from(command: ErasureCommand) -> Self {
        Self::Erasure(Box::new(command))
    }
}

impl ErasureRecord {
    /// Reads it.
    pub fn read(records: &impl Records, id: JobId) -> Option<Self> {
        read(records, &tables::erasure(id))
    }

    /// All that are remembered, the oldest first.
    pub fn all(tables: &impl Tables) -> Vec<Self> {
        let mut all = Vec::new();
        tables.scan(&tables::ERASURES, &mut |_, value| all.push(decode(value)));
        all
    }
}

impl Belongings {
    /// Those of which the ledger has no record.
    #[must_use]
    pub fn unknown(mut self, records: &impl Records) -> Self {
        self.jobs.retain(|job| records.read(&tables::spec(job.whole())).is_none());
        self.sets.retain(|set| SetRecord::read(records, *set).is_none());
        self
    }
}

impl Ledger {
    /// The names of the nodes that must still scrub their disks for this round.
    #[must_use]
    pub fn nodes_to_scrub(&self, round: u64) -> Vec<String> {
        let behind = self.nodes().filter(|node| node.record().scrubbed < round && self.meta.erasures.scrubbed < round);
        behind.map(|node| node.record().name.clone()).collect()
    }
}

/// The digest of what a client has asked to erase.
#[must_use]
pub fn digest_of(target: &quorla_api::ErasureTarget) -> [u8; 16] {
    digest("erase", &codec::encode(target))
}

/// R10: whether the ledger has answered this request before.
pub fn is_repeated(records: &impl Records, request: &Request) -> bool {
    let key = request::stored_key(request).map(|key| tables::idempotency_key(&key));
    key.into_iter().chain([tables::request(request.id)]).any(|key| records.read(&key).is_some())
}

/// The command that removes the next erasures and tombstones beyond their limits, if there are any.
pub fn expiry(tables: &impl Tables, now: Millis) -> Option<Command> {
    let mut finished = ErasureRecord::all(tables);
    finished.retain(|erasure| erasure.removed.is_some());
    let surplus = finished.len().saturating_sub(ERASURES_KEPT).min(EXPIRED_RECORDS_MAX);
    let erasures: Vec<JobId> = finished.iter().take(surplus).map(|erasure| erasure.id).collect();
    let mut tombstones: Vec<[u8; 16]> = Vec::new();
    tables.scan(&Table::Tombstones.prefix(), &mut |key, value| {
        let has_room = erasures.len() + tombstones.len() < EXPIRED_RECORDS_MAX;
        if has_room && decode::<Tombstone>(value).at.after(TOMBSTONES_KEPT) < now {
            tombstones.extend(key.last_chunk::<16>().copied());
        }
    });
    (erasures.len() + tombstones.len() > 0).then(|| ErasureCommand::Expire { erasures, tombstones }.into())
}

fn visit<T: DeserializeOwned>(tables: &impl Tables, prefix: &[u8], mut each: impl FnMut(&[u8], T)) {
    tables.scan(prefix, &mut |key, value| each(key, decode(value)));
}
