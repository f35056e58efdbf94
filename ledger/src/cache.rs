//! Results that answer later, equal jobs (R72): what is stored, and what a job or an array knows of its use of the cache.
//!
//! A job is never answered in the command that accepts it, because that command may accept many. Its timer looks it up.

use std::{collections::BTreeMap, fmt};

use quorla_api::Saved;
use serde::{Deserialize, Serialize};

use crate::{
    array::{ArrayProgress, ArrayState},
    hot::arrays::HotArray,
    ids::{Fence, JobId, NodeId, TeamId},
    ledger::Ledger,
    outcome::{Masked, Tails},
    record::{AttemptRecord, Course, JobRecord, JobState},
    units::Millis,
    version::EQUAL_JOBS_COMPETE,
};

/// Stands for the node in the attempt of a job that the cache has answered. The ids of nodes begin at 1.
pub const NO_NODE: NodeId = NodeId(0);
/// Bytes of all entries. Beyond that, those that would expire first are removed.
pub const CACHE_BYTES_MAX: u64 = 1 << 30;
/// Entries that one command removes.
pub const EXPIRED_ENTRIES_MAX: usize = crate::limits::EXPIRED_RECORDS_MAX;

/// A digest of what decides a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CacheKey(#[serde(with = "serde_bytes")] pub [u8; 32]);

/// See [`crate::Command::Cache`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CacheCommand {
    /// Looks up the next tasks of an array.
    LookUpTasks {
        /// The array.
        array: JobId,
    },
    /// Removes entries, each named with the time at which it expires. One that was renewed since then stays.
    Expire(Vec<(Millis, CacheKey)>),
}

/// The attempt that has computed a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CacheSource {
    /// Its job.
    pub job: JobId,
    /// Its fence, under which its output is saved.
    pub fence: Fence,
}

/// The result of a job that has succeeded. It outlives that job, and keeps its file sets and its saved output.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CacheEntry {
    /// The attempt.
    pub source: CacheSource,
    /// When it succeeded.
    pub at: Millis,
    /// When the entry expires.
    pub until: Millis,
    /// Its result, or the end of its output.
    pub tails: Tails,
    /// Its files.
    pub saved: Option<Box<Saved>>,
    /// What masking has changed.
    pub masked: Masked,
    /// Set if its job had labels or a key, so that an erasure finds it after that job has expired. Since version 4.
    #[serde(default)]
    pub owner: Option<Box<CacheOwner>>,
}

/// See [`CacheEntry::owner`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CacheOwner {
    /// The team of the job.
    pub team: TeamId,
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// Its key, and that of the event which has started it.
    pub keys: Vec<String>,
}

/// The cache settings and stage in the record of a job with a cache time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CacheUse {
    /// How old a result may be, and how long its own is kept.
    pub time: Millis,
    /// Whether it runs even if there is a result.
    pub is_forced: bool,
    /// Its stage.
    pub stage: CacheStage,
    /// Why its result was not kept.
    pub unkept: Option<Unkept>,
}

/// The stage of a job with a cache time. The digests are those of its request, without the code of its function.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CacheStage {
    /// It is looked up as soon as it could start.
    Unchecked,
    /// It waits for an equal job.
    Waits(CacheKey),
    /// It is the one that runs.
    Runs(CacheKey),
    /// It is queued, and so may equal jobs in other lines be. The first one to start runs.
    Competes {
        /// The digest of its request.
        request: CacheKey,
        /// The digest under which the equal jobs of its own line wait for it.
        line: CacheKey,
    },
}

/// Why a result was not kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unkept {
    /// It is not known which code has computed it.
    CodeIsUnknown,
    /// A secret or a file of the job has changed since it was looked up.
    InputsChanged,
    /// The array had no room left for the output of its task.
    OutputIsLost,
    /// Entries come faster than old ones are removed.
    CacheIsFull,
    /// One of its steps has read something that is not in its key, and that can change.
    StepInputsUnknown,
    /// It has a working directory, or a program, on the disk of a node.
    CodeIsOnNode,
    /// One of its steps has such code, or calls a function of another worker.
    StepCodeUnknown,
}

impl fmt::Display for Unkept {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::CodeIsUnknown => "its function has no version, and the cluster has no hash of the worker's code",
            Self::InputsChanged => "a secret or a file of it changed while it ran",
            Self::OutputIsLost => "the array has reached its limit of recorded output",
            Self::CacheIsFull => "the cache is full",
            Self::StepInputsUnknown => {
                "one of its steps uses a secret, a named file set or image, or the state of a key, which can change"
            }
            Self::CodeIsOnNode => "its code is on the disk of a node, where it can change; send it with `files`",
            Self::StepCodeUnknown => {
                "one of its steps runs code on the disk of a node, or a function of another worker without a version"
            }
        })
    }
}

/// The cache settings and progress of an array with a cache time. All its tasks are looked up before the first one
/// starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArrayCache {
    /// How old a result may be, and how long those of its tasks are kept.
    pub time: Millis,
    /// Whether its tasks run even if there are results.
    pub is_forced: bool,
    /// The digest of its request without the items, and the one by which equal arrays are known. Set by the first look-up.
    pub digests: Option<(CacheKey, CacheKey)>,
    /// Tasks before this index are looked up; `None` before the first ones.
    pub looked_up_to: Option<u32>,
    /// Whether all are looked up.
    pub is_done: bool,
    /// Tasks that the cache has answered.
    pub hits: u32,
    /// Why the result of a task was not kept, for the latest such task.
    pub unkept: Option<Unkept>,
}

impl JobRecord {
    /// Its use of the cache, if it has a cache time.
    #[must_use]
    pub fn cache(&self) -> Option<&CacheUse> {
        self.extras.as_ref()?.cache.as_deref()
    }

    pub(crate) fn cache_mut(&mut self) -> Option<&mut CacheUse> {
        self.extras.as_mut()?.cache.as_deref_mut()
    }

    /// Whether it could start, if it were not for the cache or an equal job.
    pub(crate) fn awaits_cache(&self) -> bool {
        let awaits =
            self.cache().is_some_and(|cache| matches!(cache.stage, CacheStage::Unchecked | CacheStage::Waits(_)));
        awaits && self.paused.is_none() && matches!(self.state, JobState::Queued { .. })
    }

    /// Whether it is to be looked up now.
    pub(crate) fn is_unchecked(&self) -> bool {
        self.awaits_cache() && self.cache().is_some_and(|cache| cache.stage == CacheStage::Unchecked)
    }

    pub(crate) fn set_cache_stage(&mut self, stage: CacheStage) {
        if let Some(cache) = self.cache_mut() {
            cache.stage = stage;
        }
    }
}

impl AttemptRecord {
    /// The job whose result it has taken, in place of running.
    #[must_use]
    pub fn cached_from(&self) -> Option<JobId> {
        self.cache_source().map(|source| source.job)
    }

    /// The attempt of that job.
    #[must_use]
    pub fn cache_source(&self) -> Option<CacheSource> {
        match &self.course {
            Course::Ended { end, .. } => end.cached_from.as_deref().copied(),
            Course::Open | Course::Lost { .. } => None,
        }
    }
}

impl Tails {
    /// Whether more was printed than they contain.
    #[must_use]
    pub const fn is_cut(&self) -> bool {
        self.stdout.dropped.0 > 0 || self.stderr.dropped.0 > 0
    }
}

impl ArrayProgress {
    /// Whether its tasks could start, if they were looked up.
    pub(crate) fn awaits_cache(&self) -> bool {
        self.cache.as_ref().is_some_and(|cache| !cache.is_done) && self.counts.waiting > 0 && self.goes_on()
    }

    fn goes_on(&self) -> bool {
        matches!(self.state, ArrayState::Open { .. }) && !self.cancelled && self.paused.is_none()
    }
}

impl Ledger {
    /// Arrays whose next tasks are to be looked up now.
    pub fn arrays_to_look_up(&self) -> impl Iterator<Item = JobId> {
        self.hot.arrays.awaiting_cache().filter(|array| self.hot.equal_array(*array).is_none())
    }
}

impl crate::hot::Hot {
    /// The equal array that has begun, and for which this one waits. An array that has begun waits for none, and no array waits for
    /// one that is stuck in another line.
    pub(crate) fn equal_array(&self, id: JobId) -> Option<JobId> {
        let array = self.arrays.find(id)?;
        let own = array.progress.cache.as_deref()?;
        let digests = own.digests.filter(|_| own.looked_up_to.is_none() && !own.is_forced)?;
        let others = self.arrays.iter().filter(|other| other.progress.goes_on());
        let has_begun = |cache: &ArrayCache| cache.looked_up_to.is_some() && cache.digests == Some(digests);
        let can_end = |other: &&HotArray| {
            let can_start = || !self.queues.is_held(other.line.queue_name()) && self.could_start(&other.line.demand);
            let has_tasks = other.progress.counts.running > 0;
            self.replays_before(EQUAL_JOBS_COMPETE) || other.line == array.line || has_tasks || can_start()
        };
        let mut equal = others.filter(|other| other.progress.cache.as_deref().is_some_and(has_begun));
        equal.find(can_end).map(|other| other.record.id)
    }
}
