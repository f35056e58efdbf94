//! Steps: jobs that a running job requests. A program that restarts finds its earlier steps again.
//!
//! A step is identified by the job that requested it, its name, and how many steps of that name came before. The steps
//! of a job are numbered and form a list. The retry of a job takes the list over, so that it continues where the job
//! failed.

pub(crate) mod effect;
mod flow;
mod recorded;
pub(crate) mod verdict;

use serde::{Deserialize, Serialize};

pub use effect::{CalledOff, FailedUndo};
pub use flow::{CleanUp, CleanUpStage, EarlierSteps, Flow, LOCAL, Occasion, Reopening, STOPS_ALL};
pub use recorded::{PassedOver, RecordedSteps, Stop, step_label};
pub use verdict::KnownStep;

use crate::{
    apply::request,
    codec,
    ids::{Fence, JobId},
    record::{JobRecord, JobState},
    units::{Bytes, Millis},
};

/// Reopenings that a list keeps apart. Beyond that, the oldest two become one that covers both.
const REOPENINGS_MAX: usize = 16;
/// Bytes of each record of a list's order, except the last one.
pub const ORDER_PAGE_BYTES: u32 = 4096;

/// The key under which a list has the number of its step with this name and count.
#[must_use]
pub fn number_key(list: JobId, name: &str, count: u32) -> crate::tables::Key {
    crate::tables::step_number(list, &request::digest(name, &count.to_le_bytes()))
}

/// Where a step belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepOf {
    /// The job that requested it.
    pub job: JobId,
    /// The list that it is in.
    pub list: JobId,
    /// Its number in the list.
    pub number: u32,
    /// How many ancestors it has: 1 for a step of a job that is not a step.
    pub depth: u8,
}

/// The head of a list of steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepList {
    /// The job whose steps these are: the last one of its retries.
    pub holder: JobId,
    /// How many steps there are.
    pub steps: u32,
    /// Bytes of those that have ended, with their own steps.
    pub bytes: Bytes,
    /// Whether some of them have been removed. Their job is removed after them.
    pub expires: bool,
    /// What version 3 has added.
    #[serde(default)]
    pub notes: Option<Box<ListNotes>>,
}

/// See [`StepList::notes`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListNotes {
    /// The attempt that the next two fields are about.
    pub fence: Fence,
    /// Whether its job has labels or a context for steps to inherit, if that is known.
    pub has_labels: Option<bool>,
    /// Set if it has fetched the steps in bulk: the numbers of those that it has not used, in order.
    pub unused: Option<Vec<u32>>,
    /// Steps that may get another input (R63).
    pub reopenings: Vec<Reopening>,
    /// The name of the holder's first clean-up step that has failed.
    pub failed_clean_up: Option<String>,
    /// The length of its order (R106). `None` if the list began before version 4, and no order was recorded since.
    #[serde(default)]
    pub order_bytes: Option<u32>,
    /// The first undos of the holder, or of its steps, that have failed; at most [`crate::limits::FAILED_UNDOS_NAMED_MAX`].
    #[serde(default)]
    pub failed_undos: Vec<FailedUndo>,
    /// Steps that a person has asked to repeat. Each runs afresh when it is requested again.
    #[serde(default)]
    pub voided: Vec<Reopening>,
    /// Whether a request to a model has got its recorded answer although its instructions or tools had changed (R150).
    #[serde(default)]
    pub has_reused_turns: bool,
}

/// A step in its list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepRecord {
    /// Its name.
    pub name: String,
    /// How many steps of this name came before.
    pub count: u32,
    /// Digest of what it was to do.
    #[serde(with = "serde_bytes")]
    pub input: [u8; 16],
    /// The job that does it. If it ran again, the last one.
    pub job: JobId,
    /// The job that requested it last.
    pub requester: JobId,
    /// How many attempts of the requester had failed then.
    pub failed_attempts: u32,
    /// What version 3 has added.
    #[serde(default)]
    pub marks: Option<StepMarks>,
}

/// See [`StepRecord::marks`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepMarks {
    /// See [`crate::command::StepTerms::digest`].
    #[serde(with = "serde_bytes")]
    pub terms: [u8; 16],
    /// The text by which the program recognises its request.
    pub fingerprint: Option<String>,
    /// The last attempt that has requested it.
    pub fence: Fence,
    /// The number of the step that undoes it.
    pub undo: Option<u32>,
    /// Whether it runs at the end of its job.
    pub is_clean_up: bool,
    /// Whether a retry of its failed undo has succeeded.
    #[serde(default)]
    pub is_undone: bool,
    /// The length of the list's order when it was first requested. A retry from this step forgets the rest.
    #[serde(default)]
    pub order_bytes: u32,
    /// The job whose failure the program has acted on (R149): this step's, or an earlier one that a person had run again.
    #[serde(default)]
    pub kept_failure: Option<JobId>,
    /// See [`crate::command::StepTerms::keeps_failure`].
    #[serde(default)]
    pub keeps_failure: bool,
    /// The latest retry of its undo (R153).
    #[serde(default)]
    pub undo_retry: Option<JobId>,
}

/// The answer to a request for a step that has no job yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepOutcome {
    /// It replaces another step. The program must request it again when this job has ended (R63).
    MustWait {
        /// The job of that step, or of its undo.
        job: JobId,
    },
    /// The program must run it in its own process, and then record its end (R64).
    MustRun,
}

/// The attempt that requests a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Requester {
    /// The job.
    pub job: JobId,
    /// Its attempt.
    pub fence: Fence,
}

/// Digest of what a step is to do: a command, or a function with its input as canonical JSON.
#[must_use]
pub fn input_digest(command: &[String], stdin: &[u8]) -> [u8; 16] {
    request::digest("input", &codec::encode(&(command, serde_bytes::Bytes::new(stdin))))
}

impl StepList {
    pub(crate) const fn new(holder: JobId) -> Self {
        Self { holder, steps: 0, bytes: Bytes(0), expires: false, notes: None }
    }

    /// See [`ListNotes::order_bytes`].
    #[must_use]
    pub fn order_bytes(&self) -> Option<u32> {
        self.notes.as_ref()?.order_bytes
    }

    /// Its notes, without those about an earlier attempt than this one.
    pub(crate) fn notes_of(&mut self, fence: Fence) -> &mut ListNotes {
        let notes = self.notes.get_or_insert_default();
        if notes.fence != fence {
            (notes.fence, notes.has_labels, notes.unused) = (fence, None, None);
        }
        notes
    }

    /// R63: whether the step with this number, last requested by that attempt, may get another input.
    pub(crate) fn reopens(&self, number: u32, requested: Fence) -> bool {
        self.notes.as_ref().is_some_and(|notes| notes.reopenings.iter().any(|it| it.covers(number, requested)))
    }

    pub(crate) fn reopen(&mut self, new: Reopening) {
        new.add_to(&mut self.notes.get_or_insert_default().reopenings);
    }

    /// R63: whether a person has asked to repeat this step, and it has not run since.
    #[must_use]
    pub fn is_void(&self, number: u32, step: &StepRecord) -> bool {
        let requested = match &step.marks {
            Some(marks) => marks.fence,
            // It has no fence, but the retry itself has requested it.
            None if step.requester == self.holder => return false,
            None => Fence(0),
        };
        self.notes.as_ref().is_some_and(|notes| notes.voided.iter().any(|it| it.covers(number, requested)))
    }

    pub(crate) fn void(&mut self, new: Reopening) {
        new.add_to(&mut self.notes.get_or_insert_default().voided);
    }

    /// The same list for another job, whose clean-up is still to come.
    pub(crate) fn given_to(mut self, holder: JobId) -> Self {
        if let Some(notes) = &mut self.notes {
            notes.failed_clean_up = None;
            notes.failed_undos.clear();
        }
        Self { holder, ..self }
    }

    /// Whether this attempt, which is the latest, has left out a step. False for clean-up steps, which run anyway, and
    /// for steps that older commands have recorded, for which it is not known.
    #[must_use]
    pub fn is_left_out(&self, number: u32, step: &StepRecord, fence: Fence) -> bool {
        let was_replayed = self.unused_by(fence).is_some_and(|unused| unused.binary_search(&number).is_err());
        step.marks.as_ref().is_some_and(|marks| !marks.is_clean_up && marks.fence != fence) && !was_replayed
    }

    /// Whether this attempt has fetched the steps, and has reported none as unused.
    #[must_use]
    pub fn is_all_used(&self, fence: Fence) -> bool {
        self.unused_by(fence).is_some_and(<[u32]>::is_empty)
    }

    /// See [`ListNotes::unused`].
    fn unused_by(&self, fence: Fence) -> Option<&[u32]> {
        self.notes.as_ref().filter(|notes| notes.fence == fence)?.unused.as_deref()
    }
}

impl Reopening {
    fn covers(self, number: u32, requested: Fence) -> bool {
        self.from <= number && requested < self.fence
    }

    fn add_to(self, known: &mut Vec<Self>) {
        let includes = |one: &Self, other: &Self| one.from <= other.from && one.fence >= other.fence;
        if known.iter().any(|old| includes(old, &self)) {
            return;
        }
        known.retain(|old| !includes(&self, old));
        known.push(self);
        if known.len() > REOPENINGS_MAX {
            let oldest = known.remove(0);
            known[0] = Self { from: oldest.from.min(known[0].from), fence: oldest.fence.max(known[0].fence) };
        }
    }
}

impl JobRecord {
    /// Where it belongs, if it is a step.
    #[must_use]
    pub fn step_of(&self) -> Option<&StepOf> {
        self.extras.as_ref()?.step_of.as_ref()
    }

    /// Whether it is a step, or has requested one.
    pub(crate) fn has_begun_steps(&self) -> bool {
        self.extras.as_ref().is_some_and(|steps| steps.step_of.is_some() || steps.list.is_some())
    }

    /// The list of the steps that it requests.
    #[must_use]
    pub fn step_list(&self) -> JobId {
        self.extras.as_ref().and_then(|steps| steps.list).unwrap_or(self.id)
    }
}

impl JobState {
    /// The same end at another time.
    pub(crate) fn ended_later(self, at: Millis) -> Self {
        match self {
            Self::Succeeded { .. } => Self::Succeeded { at },
            Self::Failed { failure, .. } => Self::Failed { at, failure },
            Self::Cancelled { .. } => Self::Cancelled { at },
            Self::DeadlineExceeded { deadline, .. } => Self::DeadlineExceeded { at, deadline },
            other => unreachable!("{other:?} is no end"),
        }
    }
}
