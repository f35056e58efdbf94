//! Live steps by the job that requested them. Tells which jobs may continue, and whose steps must be stopped.
//!
//! All of it follows from the records of live jobs. Jobs that have nothing to do with steps take no room here.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    defect::Defect,
    ids::JobId,
    outcome::StopCause,
    record::{JobRecord, JobState},
    units::Millis,
};

/// An index of the live steps, by the job that requested them.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Steps {
    /// By requester.
    requested: BTreeMap<JobId, LiveSteps>,
    /// By step.
    requesters: BTreeMap<JobId, JobId>,
    /// Jobs without an attempt that wait for steps.
    waiting: BTreeMap<JobId, AwaitedSteps>,
    /// Jobs that will not run again, and no longer need their steps.
    ending: BTreeMap<JobId, EndingJob>,
    /// The events with which held clean-up steps were accepted.
    accepted: BTreeMap<JobId, u64>,
    /// Ending jobs that have a [`Chore`].
    to_stop: BTreeSet<JobId>,
}

/// The steps of one job that have not ended.
#[derive(Debug, Default, PartialEq, Eq)]
struct LiveSteps {
    live: BTreeSet<JobId>,
    /// Those that are neither being stopped nor called off, without clean-up steps.
    unstopped: BTreeSet<JobId>,
    /// Clean-up steps that may not start yet, in the order in which they were accepted.
    held: BTreeMap<u64, JobId>,
    /// Those that are being stopped together with their own clean-up.
    stopped_wholly: BTreeSet<JobId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct EndingJob {
    /// Whether its last attempt has ended.
    is_closing: bool,
    stops_all: bool,
}

/// What must be done next about the steps of a job that ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Chore {
    /// Stop those that are no clean-up.
    Stop,
    /// Stop all of them, after a second cancel.
    StopAll,
    /// Start or skip the last clean-up step.
    CleanUp,
}

#[derive(Debug, PartialEq, Eq)]
struct AwaitedSteps {
    /// The job continues when these steps have ended. `None`: all steps.
    steps: Option<Vec<JobId>>,
    /// Whether the end of one of them is enough.
    any: bool,
    /// When its own timer is due.
    due: Option<Millis>,
}

impl Steps {
    /// Indexes a live job that is a step or has steps. Returns its requester.
    pub(super) fn put(&mut self, record: &JobRecord) -> Option<JobId> {
        let id = record.id;
        let steps = match record.state {
            JobState::Waiting { .. } => Some(record.extras.as_ref().map(|steps| steps.awaited.clone())),
            JobState::Closing { .. } => Some(None),
            _ => None,
        };
        if let Some(steps) = steps {
            self.waiting.insert(id, AwaitedSteps { steps, any: record.awaits_any(), due: record.due() });
        }
        let ends = record.needs_no_steps();
        if ends {
            let is_closing = matches!(record.state, JobState::Closing { .. });
            self.ending.insert(id, EndingJob { is_closing, stops_all: record.stops_all() });
        }
        let requester = record.step_of()?.job;
        self.requesters.insert(id, requester);
        let requested = self.requested.entry(requester).or_default();
        requested.live.insert(id);
        if !ends && record.clean_up().is_none() && record.called_off().is_none() {
            requested.unstopped.insert(id);
        }
        if record.is_held_for_end() {
            requested.held.insert(record.first_event, id);
            self.accepted.insert(id, record.first_event);
        }
        if record.stops_all() {
            requested.stopped_wholly.insert(id);
        }
        Some(requester)
    }

    /// Removes a job. Returns its requester, if it is a step.
    pub(super) fn remove(&mut self, id: JobId) -> Option<JobId> {
        self.waiting.remove(&id);
        self.ending.remove(&id);
        self.to_stop.remove(&id);
        let requester = self.requesters.remove(&id)?;
        let requested = self.requested.get_mut(&requester).expect("R5: a live step is known to its requester");
        requested.live.remove(&id);
        requested.unstopped.remove(&id);
        requested.stopped_wholly.remove(&id);
        if let Some(event) = self.accepted.remove(&id) {
            requested.held.remove(&event);
        }
        if requested.live.is_empty() {
            self.requested.remove(&requester);
        }
        Some(requester)
    }

    /// Call after a change of a job or its steps. If the job waits for steps, returns its timer, which is due at once
    /// if it can continue.
    pub(super) fn settle(&mut self, id: JobId, defect: Defect) -> Option<Option<Millis>> {
        match self.chore(id, defect) {
            Some(_) => self.to_stop.insert(id),
            None => self.to_stop.remove(&id),
        };
        let AwaitedSteps { steps, any, due } = self.waiting.get(&id)?;
        let waits = steps.as_ref().map_or(self.requested.contains_key(&id), |steps| self.must_wait(id, steps, *any));
        Some(if waits { *due } else { Some(Millis(0)) })
    }

    /// How many steps of a job have not ended.
    pub(crate) fn live(&self, requester: JobId) -> u32 {
        let live = self.requested.get(&requester).map_or(0, |requested| requested.live.len());
        u32::try_from(live).expect("bounded by the limit on steps")
    }

    /// Those steps.
    pub(crate) fn live_of(&self, requester: JobId) -> impl Iterator<Item = JobId> {
        self.requested.get(&requester).into_iter().flat_map(|requested| &requested.live).copied()
    }

    /// Their number without the clean-up steps that are held, unless the job is closing.
    pub(crate) fn under_way(&self, requester: JobId) -> u32 {
        let is_closing = self.ending.get(&requester).is_some_and(|ending| ending.is_closing);
        let held = self.requested.get(&requester).filter(|_| !is_closing).map_or(0, |steps| steps.held.len());
        self.live(requester) - u32::try_from(held).expect("bounded by the limit on steps")
    }

    /// Whether this is a step of the job that has not ended.
    pub(crate) fn is_live(&self, requester: JobId, step: JobId) -> bool {
        self.requesters.get(&step) == Some(&requester)
    }

    /// Whether it is a clean-up step of the job that may not start yet.
    pub(crate) fn is_held(&self, requester: JobId, step: JobId) -> bool {
        self.accepted.contains_key(&step) && self.is_live(requester, step)
    }

    /// Whether a job that waits for all of these steps, or for any of them, can't continue yet.
    pub(crate) fn must_wait(&self, requester: JobId, steps: &[JobId], any: bool) -> bool {
        let is_live = |step: &JobId| self.is_live(requester, *step);
        if any { steps.iter().all(is_live) } else { steps.iter().any(is_live) }
    }

    /// The steps of a closing job: it keeps its key until they have ended.
    pub(super) fn last_steps(&self, job: JobId) -> impl Iterator<Item = JobId> {
        let is_closing = self.ending.get(&job).is_some_and(|ending| ending.is_closing);
        let is_cleaning = |step: &JobId| !self.accepted.contains_key(step);
        let requested = self.requested.get(&job).filter(|requested| is_closing && requested.unstopped.is_empty());
        requested.into_iter().flat_map(|requested| &requested.live).copied().filter(is_cleaning)
    }

    /// The steps that a job without an attempt waits for.
    pub(super) fn awaited(&self, job: JobId) -> &[JobId] {
        self.waiting.get(&job).and_then(|awaited| awaited.steps.as_deref()).unwrap_or_default()
    }

    /// A job whose steps are to be stopped.
    pub(crate) fn to_stop(&self) -> Option<JobId> {
        self.to_stop.first().copied()
    }

    /// What must be done next about the steps of this job.
    pub(crate) fn chore(&self, requester: JobId, defect: Defect) -> Option<Chore> {
        let ending = self.ending.get(&requester)?;
        let steps = self.requested.get(&requester)?;
        if ending.stops_all {
            return (steps.stopped_wholly.len() < steps.live.len()).then_some(Chore::StopAll);
        }
        if !steps.unstopped.is_empty() {
            return Some(Chore::Stop);
        }
        // R61: one at a time, and after all other steps.
        let is_alone = steps.held.len() == steps.live.len() || defect.is(Defect::CleanUpTooEarly);
        (ending.is_closing && is_alone && !steps.held.is_empty()).then_some(Chore::CleanUp)
    }

    /// The steps that this chore stops.
    pub(crate) fn to_be_stopped(&self, requester: JobId, chore: Chore) -> impl Iterator<Item = JobId> {
        let of = |wanted: Chore| self.requested.get(&requester).filter(|_| chore == wanted).into_iter();
        let all = of(Chore::StopAll).flat_map(|steps| steps.live.difference(&steps.stopped_wholly));
        all.chain(of(Chore::Stop).flat_map(|steps| &steps.unstopped)).copied()
    }

    /// The clean-up steps of a job that may not start yet, in the order in which they were accepted.
    pub(crate) fn held(&self, requester: JobId) -> impl DoubleEndedIterator<Item = JobId> {
        self.requested.get(&requester).into_iter().flat_map(|steps| steps.held.values()).copied()
    }
}

impl JobRecord {
    /// Whether it needs no result of a step any more.
    pub(crate) const fn needs_no_steps(&self) -> bool {
        matches!(
            self.state,
            JobState::Closing { .. } | JobState::Stopping { cause: StopCause::Cancel | StopCause::JobTimeout, .. }
        )
    }
}
