//! Shows an array as one job with counts of its tasks.

use quorla_api::{ArrayView, JobId, JobPhase, JobState as Shown, JobSummary, JobView, TaskCounts};
use quorla_ledger::{
    array::{self, ArrayProgress, ArrayState, StoredArray},
    record::{JobState, Pause},
    spec::JobSpec,
};

use crate::{
    convert::{self, function},
    handle::LedgerHandle,
    people::known_name,
    reading::Reading,
    view::{
        self,
        waiting::{paused_words, shown_pause, why_waiting},
    },
};

/// The tasks of an array that ask a person whether they have run (R154).
pub(crate) fn asking_tasks(ledger: &LedgerHandle, array: JobId) -> Vec<JobId> {
    ledger.inspect(|ledger| ledger.open_questions().filter(|job| job.whole() == array).collect())
}

/// What to do about the first of these tasks.
pub(crate) fn why_task_asks(ledger: &LedgerHandle, kept: &StoredArray) -> Option<String> {
    let may_ask = kept.record.runs_once && kept.progress.counts.backing_off > 0;
    let task = *may_ask.then(|| asking_tasks(ledger, kept.record.id))?.first()?;
    Some(format!(
        "a task of {} has `restart: never`, and may have run. Check, then run `quorla job answer {task} done` or `not-done`",
        kept.record.name
    ))
}

/// Why a task asks a person, or else why the array is queued.
pub(crate) fn why_array_waits(ledger: &LedgerHandle, kept: &StoredArray) -> Option<String> {
    let asks = why_task_asks(ledger, kept);
    if asks.is_some() || state(&kept.progress) != Shown::Queued {
        return asks;
    }
    if let Some(pause) = paused(&kept.progress) {
        return Some(format!("it {}", paused_words(pause, known_name(ledger, pause.by).as_deref())));
    }
    why_waiting(ledger, kept.record.id, &kept.record.demand)
}

/// The array's state as a job state: ended when its last task has ended, and queued while no task is assigned.
pub(crate) fn state(progress: &ArrayProgress) -> Shown {
    if let Some(at) = progress.ended_at() {
        return view::state(&progress.end(at));
    }
    let counts = &progress.counts;
    match progress.state {
        ArrayState::Delayed { .. } => Shown::Delayed,
        _ if progress.cancelled => Shown::Stopping,
        _ if counts.running + counts.stopping > 0 => Shown::Running,
        _ if counts.queued + counts.waiting == 0 => Shown::BackingOff,
        _ => Shown::Queued,
    }
}

/// The pause of an array that has not ended.
pub(crate) fn paused(progress: &ArrayProgress) -> Option<&Pause> {
    progress.paused.as_ref().filter(|_| progress.ended_at().is_none())
}

pub(crate) const fn counts(progress: &ArrayProgress) -> TaskCounts {
    let array::TaskCounts {
        waiting,
        queued,
        running,
        stopping,
        backing_off,
        succeeded,
        failed,
        cancelled,
        deadline_exceeded,
    } = progress.counts;
    let queued = waiting + queued;
    TaskCounts { queued, running, stopping, backing_off, succeeded, failed, cancelled, deadline_exceeded }
}

/// An array as a row in a list of jobs.
pub(crate) fn summary(reading: &Reading, kept: &StoredArray) -> JobSummary {
    let StoredArray { record, progress } = kept;
    JobSummary {
        id: record.id,
        name: record.name.clone(),
        state: state(progress),
        queue: record.queue.clone(),
        priority: record.priority,
        submitted_ms: record.submitted_at.0,
        started_ms: None,
        attempt_ended_ms: None,
        ended_ms: progress.ended_at().map(|at| at.0),
        node: None,
        attempts: 0,
        exit_code: None,
        tasks: Some(counts(progress)),
        paused: paused(progress).is_some(),
        outcome: None,
        phase: phase(progress),
        step_of: record.run,
        due: None,
        retried_by: super::retried_by(reading, record.id, state(progress)),
        team: reading.team_name(record.team()),
    }
}

pub(crate) fn as_job(kept: &StoredArray, spec: Option<JobSpec>) -> JobView {
    let terms = spec.clone().map(|spec| Box::new(convert::shown_terms(spec)));
    let origin = spec.as_ref().and_then(|spec| spec.origin.clone());
    let function = function::called(&kept.record.demand);
    let ArrayView {
        id, name, command, state, until_ms, reason, queue, priority, labels, retry_of, tasks, paused, ..
    } = status(kept, spec);
    JobView {
        id,
        name,
        command,
        state,
        until_ms,
        reason,
        queue,
        priority,
        labels,
        terms,
        retry_of,
        submitted_ms: kept.record.submitted_at.0,
        started_ms: None,
        ended_ms: kept.progress.ended_at().map(|at| at.0),
        node: None,
        attempts_total: 0,
        attempts: Vec::new(),
        tasks: Some(tasks),
        paused,
        function,
        result: None,
        phase: phase(&kept.progress),
        step_of: kept.record.run,
        steps: 0,
        origin,
        run_steps: Vec::new(),
        replaced_by: None,
        cached_from: None,
        cached_tasks: kept.progress.cache.as_ref().map(|cache| cache.hits),
        workspace: None,
        progress: None,
        not_cached: kept.progress.cache.as_ref().and_then(|cache| cache.unkept).map(|why| why.to_string()),
        question: None,
        saved: None,
        submitted_by: None,
        masked: Vec::new(),
        failure: None,
        left_out_steps: Vec::new(),
        cost: None,
        continues: None,
        continued_as: None,
        team: None,
        trace: None,
        kept_failures: Vec::new(),
        has_reused_turns: false,
        retried_by: None,
    }
}

pub(crate) fn status(kept: &StoredArray, spec: Option<JobSpec>) -> ArrayView {
    let StoredArray { record, progress } = kept;
    let (command, labels) = spec.map(|spec| (spec.program.command, spec.labels)).unwrap_or_default();
    ArrayView {
        id: record.id,
        name: record.name.clone(),
        command,
        state: state(progress),
        until_ms: match progress.state {
            ArrayState::Delayed { until } => Some(until.0),
            _ => None,
        },
        reason: reason(progress),
        queue: record.queue.clone(),
        priority: record.priority,
        labels,
        retry_of: record.retry_of,
        first: record.first,
        last: record.last,
        has_items: record.items_of.is_some(),
        running_max: record.running_max,
        tasks: counts(progress),
        submitted_ms: record.submitted_at.0,
        ended_ms: progress.ended_at().map(|at| at.0),
        now_ms: 0,
        cost: None,
        paused: paused(progress).map(shown_pause),
        submitted_by: None,
        team: None,
    }
}

const fn phase(progress: &ArrayProgress) -> Option<JobPhase> {
    match progress.state {
        ArrayState::Blocked { .. } => Some(JobPhase::Blocked),
        _ if progress.unmet.is_some() => Some(JobPhase::Skipped),
        _ => None,
    }
}

fn reason(progress: &ArrayProgress) -> Option<String> {
    let said = progress.cancelled.then(|| progress.cancel_reason.clone().unwrap_or_else(|| "cancelled".into()));
    let at = progress.ended_at();
    match at.map(|at| progress.end(at)) {
        Some(JobState::Failed { failure, .. }) => Some(view::failed(&failure)),
        Some(JobState::DeadlineExceeded { .. }) => {
            Some(format!("{} took too long", view::tasks(progress.counts.deadline_exceeded)))
        }
        Some(JobState::Succeeded { .. }) => None,
        None if !progress.after.is_empty() => Some(view::blocked(&progress.after)),
        _ => progress.unmet.map(view::skipped).or(said),
    }
}
