//! The stored records of arrays, which are many tasks with one specification. An array has one record that never
//! changes, one for its progress, and one for each task that was ever assigned. A task that waits for its first attempt
//! has none.
//!
//! Tasks wait in the order of their indices: all from `next` on are waiting, except for the *holes*. So a million
//! waiting tasks cost one record and one entry in the queue. This module does not read or write records.

mod counts;
mod expand;
mod input;
mod page;
mod view;

use serde::{Deserialize, Serialize};

pub use counts::{TaskCounts, TaskStage};
pub use expand::{expand, widest};
pub(crate) use input::widest_input;
pub use page::TaskPage;
pub use view::{StoredArray, item, kept, task_record, task_work};

use crate::{
    cache::ArrayCache,
    ids::{JobId, NodeId, Principal, TeamId},
    limits::{LOST_ATTEMPTS_MAX, TASKS_RETRYING_MAX},
    outcome::{Deadline, Failure},
    question::Question,
    record::{AttemptRecord, JobExtras, JobRecord, JobState, Pause},
    spec::{After, Demand, Restart, RetryPolicy, Timeouts},
    team::FairTurn,
    units::{Bytes, Millis},
};

/// The part of an array that all its tasks share. It does not change once one of them has started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArrayRecord {
    /// The array.
    pub id: JobId,
    /// Who submitted it.
    pub principal: Principal,
    /// Its display name.
    pub name: String,
    /// The queue it belongs to.
    pub queue: String,
    /// 0 to 100; higher goes first.
    pub priority: u8,
    /// Rank among jobs and arrays of one priority: lower is older.
    pub order: u64,
    /// What each task needs of a node.
    pub demand: Demand,
    /// When a failed task is retried.
    pub retry: RetryPolicy,
    /// How long each task may take.
    pub timeouts: Timeouts,
    /// Random bits of the submission, for jitter.
    pub seed: u64,
    /// When it was accepted.
    pub submitted_at: Millis,
    /// Sequence of its submission event. All other events of the array and its tasks come later.
    pub first_event: u64,
    /// The ended array whose tasks it repeats.
    pub retry_of: Option<JobId>,
    /// Index of the first task.
    pub first: u32,
    /// Index of the last one.
    pub last: u32,
    /// The number of tasks: the number of indices, less the initial holes.
    pub tasks: u32,
    /// The most tasks that may run at once.
    pub running_max: Option<u32>,
    /// The array that holds its items: itself or, for a retry, the original array.
    pub items_of: Option<JobId>,
    /// Bytes of the longest item.
    pub item_bytes_max: u32,
    /// The run of which it is a step.
    #[serde(default)]
    pub run: Option<JobId>,
    /// Set if it has a parent in a trace.
    #[serde(default)]
    pub trace: Option<quorla_api::Lineage>,
    /// Whether its tasks have `restart = never` (R154).
    #[serde(default)]
    pub runs_once: bool,
}

/// The progress of an array.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArrayProgress {
    /// The array.
    pub id: JobId,
    /// Its state.
    pub state: ArrayState,
    /// The first index whose task was never assigned.
    pub next: u32,
    /// Whether there are pages of holes.
    pub holed: bool,
    /// Tasks by state.
    pub counts: TaskCounts,
    /// Set once all tasks that were never assigned have been ended together, without records.
    pub closed: Option<Closed>,
    /// Whether it was cancelled. No more tasks are assigned then.
    pub cancelled: bool,
    /// Running tasks from this index on are still to be stopped.
    pub stop_from: Option<u32>,
    /// The reason given when it was cancelled.
    pub cancel_reason: Option<String>,
    /// How often a later job started while this array's next task would have fitted on some node.
    pub overtaken: u32,
    /// The node that is kept free for its next task.
    pub reserved: Option<NodeId>,
    /// Bytes of its specification, its items, and the records and output of its ended tasks. The array's own two
    /// records don't count.
    pub kept_bytes: Bytes,
    /// Bytes of recorded output, of both ended and running tasks.
    pub tail_bytes: Bytes,
    /// Arrays that read this one's items: it is not removed before them.
    pub borrowers: u32,
    /// Set while none of its tasks may start.
    pub paused: Option<Pause>,
    /// Jobs and arrays that it still waits for.
    #[serde(default)]
    pub after: Vec<After>,
    /// The one that did not end in the required way: this array was skipped.
    #[serde(default)]
    pub unmet: Option<After>,
    /// Set if it has a cache time.
    #[serde(default)]
    pub cache: Option<Box<ArrayCache>>,
    /// Set if its queue is shared by a label.
    #[serde(default)]
    pub fair: Option<FairTurn>,
}

/// The state of an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ArrayState {
    /// Must not begin before a given time.
    Delayed {
        /// That time.
        until: Millis,
    },
    /// Its tasks may run.
    Open {
        /// Since then.
        since: Millis,
    },
    /// Every task has ended.
    Ended {
        /// When the last one did.
        at: Millis,
    },
    /// It is being removed.
    Expiring {
        /// When its last task ended.
        at: Millis,
        /// What is removed next.
        step: ExpiryStep,
    },
    /// Waits for other jobs to end (R55).
    Blocked {
        /// Since then.
        since: Millis,
    },
}

/// The stage of an array's removal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExpiryStep {
    /// Tasks, from this index on.
    Tasks(u32),
    /// Blocks of items, from this one on.
    Items(u32),
    /// All the rest.
    Rest,
}

/// How the tasks ended that were never assigned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Closed {
    /// When.
    pub at: Millis,
    /// The deadline that passed. `None` if the array was cancelled.
    pub deadline: Option<Deadline>,
}

/// A task that was assigned at least once, or was cancelled individually. Has the fields of a job's record that its
/// array does not provide.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskRecord {
    /// Its state.
    pub state: JobState,
    /// Sequence of its first event.
    pub first_event: u64,
    /// Its last attempts, the current one included.
    pub attempts: Vec<AttemptRecord>,
    /// Attempts ever made.
    pub attempts_made: u32,
    /// Attempts that count as failed.
    pub failures: u32,
    /// Attempts lost with their node.
    pub losses: u32,
    /// The reason given when this task was cancelled individually.
    pub cancel_reason: Option<String>,
    /// Bytes of its output.
    pub kept_bytes: Bytes,
    /// See [`Demand::is_suspect`].
    #[serde(default)]
    pub is_suspect: bool,
    /// See [`JobExtras::settled_in`].
    #[serde(default)]
    pub settled_in: u16,
}

/// Items that are being uploaded for an array.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UploadRecord {
    /// The id of the array.
    pub id: JobId,
    /// Its owner.
    pub principal: Principal,
    /// Items so far.
    pub items: u32,
    /// Bytes of their blocks.
    pub bytes: Bytes,
    /// Bytes of the longest item.
    pub item_bytes_max: u32,
    /// Digest of all of them.
    #[serde(with = "serde_bytes")]
    pub digest: [u8; 16],
    /// The first index and the digest of the latest batch, by which a repetition is recognised.
    pub latest: (u32, [u8; 16]),
    /// When the latest batch arrived.
    pub touched_at: Millis,
    /// Whether it is being removed.
    pub expiring: bool,
    /// The team of the array.
    #[serde(default)]
    pub team: TeamId,
    /// The index of the first item that must not be put into a script (R168).
    #[serde(default)]
    pub special_item: Option<u32>,
}

impl ArrayRecord {
    /// A task as a job's record.
    #[must_use]
    pub fn task(&self, index: u32, task: TaskRecord) -> JobRecord {
        let extras = self.runs_once.then(|| {
            let question = matches!(task.state, JobState::Asked { .. }).then(Question::whether_done);
            Box::new(JobExtras {
                restart: Restart::Never,
                question,
                settled_in: task.settled_in,
                ..JobExtras::default()
            })
        });
        JobRecord {
            id: self.id.task_at(index),
            principal: self.principal,
            name: self.name.clone(),
            queue: self.queue.clone(),
            priority: self.priority,
            order: self.order,
            demand: Demand { is_suspect: task.is_suspect, ..self.demand.clone() },
            retry: self.retry.clone(),
            timeouts: self.timeouts,
            seed: self.seed ^ (u64::from(index) << u32::BITS),
            submitted_at: self.submitted_at,
            first_event: task.first_event,
            retry_of: self.retry_of.map(|array| array.task_at(index)),
            state: task.state,
            attempts: task.attempts,
            attempts_made: task.attempts_made,
            failures: task.failures,
            losses: task.losses,
            overtaken: 0,
            reserved: None,
            cancel_reason: task.cancel_reason,
            kept_bytes: task.kept_bytes,
            paused: None,
            extras,
        }
    }

    /// Whether this index is in its range. Ignores holes.
    #[must_use]
    pub const fn covers(&self, index: u32) -> bool {
        self.first <= index && index <= self.last
    }

    /// The pages that its indices lie on.
    pub fn pages(&self) -> impl Iterator<Item = u32> + use<> {
        TaskPage::of(self.first)..=TaskPage::of(self.last)
    }
}

impl ArrayProgress {
    /// Whether the array's own rules allow its next task to start.
    #[must_use]
    pub fn wants_place(&self, record: &ArrayRecord, placed: u32) -> bool {
        let open = matches!(self.state, ArrayState::Open { .. }) && !self.cancelled && self.paused.is_none();
        open && !self.awaits_cache() && record.running_max.is_none_or(|max| placed < max) && self.ready() > 0
    }

    /// Tasks that could start if there were enough free slots.
    #[must_use]
    pub const fn ready(&self) -> u32 {
        let waiting = if self.retrying() < TASKS_RETRYING_MAX { self.counts.waiting } else { 0 };
        self.counts.queued + waiting
    }

    /// Tasks that wait for their next attempt.
    #[must_use]
    pub const fn retrying(&self) -> u32 {
        self.counts.queued + self.counts.backing_off
    }

    /// When the timer of its waiting tasks is due.
    #[must_use]
    pub fn due(&self, timeouts: &Timeouts, submitted_at: Millis) -> Option<Millis> {
        let whole = timeouts.job_ms.map(|ms| submitted_at.after(Millis(ms)));
        match self.state {
            _ if self.counts.waiting == 0 => None,
            ArrayState::Blocked { .. } => whole,
            ArrayState::Delayed { until } => Some(whole.map_or(until, |whole| whole.min(until))),
            ArrayState::Open { since } => {
                let queue = timeouts.queue_ms.map(|ms| since.after(Millis(ms)));
                [queue, whole].into_iter().flatten().min()
            }
            _ => None,
        }
    }

    /// When it ended.
    #[must_use]
    pub const fn ended_at(&self) -> Option<Millis> {
        match self.state {
            ArrayState::Ended { at } | ArrayState::Expiring { at, .. } => Some(at),
            _ => None,
        }
    }

    /// Its end as the state of a job: the worst end of its tasks.
    #[must_use]
    pub const fn end(&self, at: Millis) -> JobState {
        let TaskCounts { failed, deadline_exceeded, cancelled, .. } = self.counts;
        match (failed, deadline_exceeded, cancelled) {
            (0, 0, 0) => JobState::Succeeded { at },
            (0, 0, _) => JobState::Cancelled { at },
            (0, _, _) => JobState::DeadlineExceeded { at, deadline: Deadline::Job },
            (failed, _, _) => JobState::Failed { at, failure: Failure::Tasks { failed } },
        }
    }

    /// The state of a task without a record, which either waits or was ended with all such tasks.
    #[must_use]
    pub const fn state_of_waiting(&self) -> JobState {
        match (self.closed, self.state) {
            (Some(Closed { at, deadline: Some(deadline) }), _) => JobState::DeadlineExceeded { at, deadline },
            (Some(Closed { at, deadline: None }), _) => JobState::Cancelled { at },
            (None, ArrayState::Delayed { until }) => JobState::Delayed { until },
            (None, ArrayState::Blocked { since }) => JobState::Blocked { since },
            (None, ArrayState::Open { since }) => JobState::Queued { since },
            // An array ends with its last task, so no task is waiting then.
            (None, ArrayState::Ended { at } | ArrayState::Expiring { at, .. }) => JobState::Cancelled { at },
        }
    }
}

impl TaskRecord {
    /// What is stored of a task.
    #[must_use]
    pub fn of(record: &JobRecord) -> Self {
        Self {
            state: record.state.clone(),
            first_event: record.first_event,
            attempts: record.attempts.clone(),
            attempts_made: record.attempts_made,
            failures: record.failures,
            losses: record.losses,
            cancel_reason: record.cancel_reason.clone(),
            kept_bytes: record.kept_bytes,
            is_suspect: record.demand.is_suspect,
            settled_in: record.settled_in(),
        }
    }

    /// A task that was never assigned.
    #[must_use]
    pub const fn fresh(state: JobState, first_event: u64) -> Self {
        Self {
            state,
            first_event,
            attempts: Vec::new(),
            attempts_made: 0,
            failures: 0,
            losses: 0,
            cancel_reason: None,
            kept_bytes: Bytes(0),
            is_suspect: false,
            settled_in: 0,
        }
    }
}

impl JobRecord {
    /// Whether a task was lost with its nodes so often that its next timer ends it. Leaving that to the timer lets the
    /// end of a node's epoch touch only one record per task (R8).
    pub(crate) const fn is_lost_for_good(&self) -> bool {
        self.losses >= LOST_ATTEMPTS_MAX
    }
}
