//! Keeps ended jobs beyond the default retention: the retention of single queues and definitions, and the ledger's part
//! of the archive.
//!
//! Once an archive was started, each end of a job, array or task leaves a key in [`Table::Unarchived`]. The leader moves the oldest
//! keys into a [`PlannedBatch`], writes that batch, and then commits it (R95). So the content of a batch is fixed before any leader
//! writes it, and each job is in one batch. The ledger does not know where the archive is.

pub use quorla_api::{ArchiveGap, ArchiveWriter};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use crate::{
    command::{Command, Request},
    files::{decode, read},
    ids::JobId,
    ledger::{Ledger, Records},
    promise::Promises,
    record::JobRecord,
    step::StepList,
    tables::{self, Key, Table},
    units::{Bytes, Millis},
};

/// Nodes that are remembered as writers of the archive. Beyond that, the one that wrote longest ago is forgotten.
pub const WRITERS_MAX: usize = 32;
/// The tables of ended jobs, tasks and arrays, in the order of their keys.
pub const ENDED_TABLES: [Table; 3] = [Table::Ended, Table::EndedTasks, Table::EndedArrays];

/// See [`Command::History`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryCommand {
    /// Sets for how long the ended jobs of a queue are kept.
    RetainQueue {
        /// Who asks.
        request: Request,
        /// The queue.
        queue: String,
        /// `None`: as long as those of other queues.
        retention: Option<Millis>,
    },
    /// Turns the archive on or off. The first time, a backfill begins.
    Switch {
        /// Whether it is to be on.
        is_on: bool,
    },
    /// Lets jobs wait for the archive that had ended before it was first turned on.
    Backfill {
        /// [`ArchiveHead::backfill`], as the proposer has read it.
        from: ByteBuf,
        /// At most [`quorla_api::limits::ARCHIVE_BATCH_JOBS_MAX`].
        jobs: Vec<End>,
        /// Its next value.
        next: Option<ByteBuf>,
    },
    /// Fixes the jobs of the next batch.
    Plan {
        /// Its number.
        number: u64,
        /// At most [`quorla_api::limits::ARCHIVE_BATCH_JOBS_MAX`] that wait, in order.
        jobs: Vec<End>,
    },
    /// Records that the planned batch is written.
    Commit {
        /// Its number.
        number: u64,
        /// The name of the node that has written it.
        node: String,
        /// Those of its jobs that the ledger had removed by then.
        missing: Vec<End>,
    },
    /// Replaces the note of which teams have used their shares for jobs with a retention (R167).
    NotePromises(Promises),
}

/// The end of a job, array or task. They are archived in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct End {
    /// When it ended.
    pub at: Millis,
    /// Its id.
    pub job: JobId,
}

/// The progress of the archive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveHead {
    /// Whether expiry by age waits for it. While it is off, ends are still noted, so that it can resume later.
    pub is_on: bool,
    /// The key in [`ENDED_TABLES`] at which the backfill continues. Until that is done, no batch is planned.
    pub backfill: Option<ByteBuf>,
    /// The number of the last batch that was committed, counted from 1.
    pub batches: u64,
    /// The jobs in these batches.
    pub jobs: u64,
    /// Jobs that were removed before they were archived.
    pub gap: Option<ArchiveGap>,
    /// The nodes that have written batches, the last one last.
    pub writers: Vec<ArchiveWriter>,
}

/// The batch that is being written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedBatch {
    /// Its number.
    pub number: u64,
    /// Its jobs in order; at least one.
    pub jobs: Vec<End>,
}

impl From<HistoryCommand> for Command {
    fn from(command: HistoryCommand) -> Self {
        Self::History(Box::new(command))
    }
}

impl End {
    /// The key of the record that it has as long as it is kept.
    #[must_use]
    pub fn record_key(self) -> Key {
        match self.job {
            job if job.is_plain() => tables::ended(job),
            array if array.is_array() => tables::ended_array(array),
            task => tables::ended_task(task),
        }
    }
}

impl ArchiveHead {
    /// `None` if no archive was ever started.
    pub fn read(records: &(impl Records + ?Sized)) -> Option<Self> {
        read(records, &tables::ARCHIVE_HEAD)
    }

    /// Counts a job as lost.
    pub(crate) fn note_lost(&mut self, Millis(ended_ms): Millis, Millis(noted_ms): Millis) {
        let first = ArchiveGap { jobs: 0, first_ended_ms: ended_ms, last_ended_ms: ended_ms, noted_ms };
        let gap = self.gap.unwrap_or(first);
        self.gap = Some(ArchiveGap {
            jobs: gap.jobs + 1,
            first_ended_ms: gap.first_ended_ms.min(ended_ms),
            last_ended_ms: gap.last_ended_ms.max(ended_ms),
            noted_ms,
        });
    }
}

impl PlannedBatch {
    /// `None` if all planned batches are committed.
    pub fn read(records: &(impl Records + ?Sized)) -> Option<Self> {
        read(records, &tables::ARCHIVE_BATCH)
    }
}

impl Ledger {
    /// The shortest retention that a queue or definition has of its own, if any has one.
    #[must_use]
    pub fn own_retention_min(&self) -> Option<Millis> {
        self.hot.queues.retentions.min().into_iter().chain(self.hot.definitions.retentions.min()).min()
    }
}

/// The bytes that removing an ended job frees in the ledger's count: its record, its other records, and its steps.
pub fn kept_bytes(records: &(impl Records + ?Sized), job: JobId) -> u64 {
    let Some(bytes) = records.read(&tables::ended(job)) else { return 0 };
    let record: JobRecord = decode(&bytes);
    let list = record.extras.as_ref().and_then(|extras| extras.list);
    let steps = list.and_then(|list| read::<StepList>(records, &tables::step_list(list)));
    Bytes::of(&bytes).0 + record.kept_bytes.0 + steps.map_or(0, |list| list.bytes.0)
}
