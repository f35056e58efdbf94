//! Debounce: a new job replaces the debounced job with the same queue, name and key that has never started.
//! A job with `replace` counts as debounced, and also replaces the holder of its key (R113).
//!
//! The command that accepts the new job only marks the former one, which can't start from then on. Its timer ends it, because
//! an end changes the records of other jobs, which that command may be changing too.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{
    apply::transaction::Transaction,
    defect::Defect,
    ids::JobId,
    ledger::Records,
    outcome::StopCause,
    record::{JobExtras, JobRecord, JobState},
    spec::JobSpec,
    units::Millis,
};

/// The debounce state in a job's record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Debounce {
    /// The job that has replaced it.
    pub replaced_by: Option<JobId>,
}

/// How a new job replaces earlier ones.
#[derive(Clone, Copy)]
pub(crate) struct Replacing {
    delay: Millis,
    /// Whether it also replaces the holder of its key.
    interrupts: bool,
}

/// The jobs that a new one would replace. There is at most one for each queue, name and key.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Debounced {
    jobs: BTreeMap<String, JobId>,
    groups: BTreeMap<JobId, String>,
}

impl Replacing {
    /// `None` if it replaces nothing. Neither a clean-up step nor a continuation is a new value. Nor is a retry, which the caller knows.
    pub(crate) fn of(spec: &JobSpec, extras: Option<&JobExtras>) -> Option<Self> {
        let flow = extras.and_then(|extras| extras.flow.as_ref());
        let is_new_value = flow.is_none_or(|flow| flow.clean_up.is_none() && flow.continues.is_none());
        let delay = spec.debounce_ms.or(spec.replace.then_some(0)).filter(|_| is_new_value)?;
        Some(Self { delay: Millis(delay), interrupts: spec.replace })
    }
}

impl Debounced {
    /// Indexes a live job, if it can be replaced.
    pub(crate) fn put(&mut self, record: &JobRecord) {
        if let Some(group) = record.debounce_group() {
            self.jobs.insert(group.clone(), record.id);
            self.groups.insert(record.id, group);
        }
    }

    pub(crate) fn remove(&mut self, id: JobId) {
        if let Some(group) = self.groups.remove(&id) {
            self.jobs.remove(&group);
        }
    }
}

impl JobRecord {
    /// The job that has replaced it.
    #[must_use]
    pub fn replaced_by(&self) -> Option<JobId> {
        self.extras.as_ref()?.debounce?.replaced_by
    }

    /// Whether it is replaced, has no attempt, and only waits for the timer that ends it.
    pub(crate) fn awaits_replacement(&self) -> bool {
        let waits = matches!(
            self.state,
            JobState::Queued { .. } | JobState::BackingOff { .. } | JobState::Waiting { .. } | JobState::Asked { .. }
        );
        waits && self.replaced_by().is_some()
    }

    fn has_never_started(&self) -> bool {
        matches!(self.state, JobState::Delayed { .. } | JobState::Queued { .. } | JobState::Blocked { .. })
            && self.attempts_made == 0
    }

    /// What it has in common with the jobs that replace it; `None` if it can't be replaced.
    fn debounce_group(&self) -> Option<String> {
        let is_open = self.extras.as_ref()?.debounce == Some(Debounce::default());
        let key = self.key_name().filter(|_| is_open && self.has_never_started())?;
        let function = self.demand.function().unwrap_or_default();
        Some(format!("{key}\0{}\0{function}", self.name))
    }

    /// R113: whether a new job with `replace` cancels this holder of its key. A second cancel would stop its clean-up steps.
    fn yields_to(&self, new: &Self) -> bool {
        let is_alike = self.name == new.name && self.demand.function() == new.demand.function();
        let has_process = self.extras.as_ref().is_none_or(|extras| extras.has_process());
        is_alike && has_process && !self.is_winding_down() && self.clean_up().is_none()
    }

    /// Whether it is live, but can get no result any more.
    pub(crate) fn is_winding_down(&self) -> bool {
        matches!(self.state, JobState::Closing { .. })
            || matches!(self.stop_cause(), Some(StopCause::Cancel | StopCause::JobTimeout))
            || self.replaced_by().is_some()
    }
}

impl<R: Records> Transaction<'_, R> {
    /// Delays a new job, and lets it replace the one that waits, and possibly the one that holds its key.
    pub(crate) fn replace_earlier(&mut self, record: &mut JobRecord, Replacing { delay, interrupts }: Replacing) {
        let now = self.now();
        let start = if let JobState::Delayed { until } = record.state { until } else { now };
        let until = start.max(now.after(delay));
        if until > now {
            record.state = JobState::Delayed { until };
        }
        record.extras.get_or_insert_default().debounce = Some(Debounce::default());
        let reason = format!("{}job {} has replaced it", if interrupts { "" } else { "it was debounced: " }, record.id);
        let waiting = record.debounce_group().and_then(|group| self.hot().debounced.jobs.get(&group).copied());
        if let Some(waiting) = waiting.and_then(|job| self.live_job(job)) {
            self.mark_replaced(waiting, record.id, &reason);
        }
        let key = record.key_name().filter(|_| interrupts);
        let holder = key.and_then(|key| self.live_job(self.hot().keys.holder(&key)?));
        let is_spared =
            |holder: &JobRecord| self.hot().defect.is(Defect::OnlyRunningIsReplaced) && holder.state.placed().is_none();
        if let Some(holder) = holder.filter(|holder| holder.yields_to(record) && !is_spared(holder)) {
            self.mark_replaced(holder, record.id, &reason);
        }
    }

    fn mark_replaced(&mut self, mut former: JobRecord, by: JobId, reason: &str) {
        former.extras.get_or_insert_default().debounce = Some(Debounce { replaced_by: Some(by) });
        former.cancel_reason = Some(reason.to_owned());
        former.reserved = None;
        if former.state.placed().is_some() {
            // This ends no job. From here on, the attempt's result and state don't count.
            return self.stop_job(former, StopCause::Cancel);
        }
        if former.has_never_started() {
            former.state = JobState::Delayed { until: self.now() };
        }
        self.save_job(former);
    }
}
