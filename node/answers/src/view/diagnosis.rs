//! Follows a failure down to the step or task where it began, for `job explain`, notifications and the list of what is stuck.

use quorla_api::{Diagnosis, JobId, JobState as Shown, RunStepState};
use quorla_ledger::{
    array::{StoredArray, TaskPage},
    definition::RunRecord,
    record::{JobRecord, JobState},
    tables,
};

use crate::{
    reading::Reading,
    result::ApiResult,
    view::{array, reason, run::unusable},
};

/// Tasks that are read to find one that has failed. The others that did not succeed were cancelled.
const TASKS_LOOKED_AT_MAX: usize = 100;
const ERROR_CHARACTERS_MAX: usize = 500;

/// `None` unless this job, task or array is kept, and has failed or exceeded its deadline.
pub(crate) fn diagnose(reading: &Reading, job: JobId) -> ApiResult<Option<Diagnosis>> {
    let (team, parent, is_failed) = match (reading.array(job)?, job.is_array()) {
        (Some(kept), _) => {
            let is_failed = matches!(array::state(&kept.progress), Shown::Failed | Shown::DeadlineExceeded);
            (kept.record.team(), kept.record.run, is_failed)
        }
        (None, true) => return Ok(None),
        (None, false) => {
            let Some(record) = reading.job(job)? else { return Ok(None) };
            (record.team(), record.parent(), has_failed(&record.state))
        }
    };
    if !is_failed {
        return Ok(None);
    }
    let reading = &reading.in_team(team);
    let origin = reading.spec(job.whole())?.and_then(|spec| spec.origin);
    // The record of a task does not name the run of its array.
    let parent = parent.or(origin.as_ref().and_then(|origin| origin.run));
    let due = origin
        .filter(|origin| origin.default_due_ms.is_none())
        .and_then(|origin| quorla_calendar::local_time(origin.due_ms()?, origin.timezone.as_deref().unwrap_or("UTC")));
    let mut diagnosis = Diagnosis { due, job, item: None, error: None, command: retry_command(reading, job, parent)? };
    descend(reading, &mut diagnosis)?;
    Ok(Some(diagnosis))
}

/// Whether a job has failed or exceeded its deadline.
pub(crate) const fn has_failed(state: &JobState) -> bool {
    matches!(state, JobState::Failed { .. } | JobState::DeadlineExceeded { .. })
}

/// A step is repeated by a retry of the job at the top of its tree, which then also does the work after it.
fn retry_command(reading: &Reading, job: JobId, mut parent: Option<JobId>) -> ApiResult<Option<String>> {
    let mut top = job;
    while let Some(above) = parent {
        top = above;
        parent = reading.job(above)?.and_then(|record| record.parent());
    }
    let command = format!("quorla job retry {}", top.short());
    if !top.is_plain() {
        return Ok(Some(command));
    }
    let can_be_retried = |record: &JobRecord| {
        has_failed(&record.state) && record.instance().is_none() && record.updated_service().is_none()
    };
    let Some(record) = reading.job(top)?.filter(can_be_retried) else { return Ok(None) };
    let Some(origin) = record.origin() else { return Ok(Some(command)) };
    let listed: Option<RunRecord> = reading.record(&tables::run(record.team(), &origin.definition, top))?;
    if listed.is_some_and(|listed| listed.retried_by.is_some()) {
        return Ok(None);
    }
    let is_outdated = reading.definition(&origin.definition)?.is_some_and(|current| current.version != origin.version);
    Ok(Some(if is_outdated { format!("{command} --latest") } else { command }))
}

/// Moves from a run to its first failed step, and from an array to its first failed task.
fn descend(reading: &Reading, diagnosis: &mut Diagnosis) -> ApiResult<()> {
    let record = if diagnosis.job.is_plain() { reading.job(diagnosis.job)? } else { None };
    let steps = record.as_ref().and_then(JobRecord::run).map(|run| run.steps.as_slice()).unwrap_or_default();
    if let Some(step) = steps.iter().find(|step| step.state == RunStepState::Failed) {
        if let Some(fault) = step.fault {
            diagnosis.error = Some(unusable(&reading.run_plan(diagnosis.job)?, fault));
            return Ok(());
        }
        diagnosis.job = step.job.unwrap_or(diagnosis.job);
    }
    if let Some(kept) = reading.array(diagnosis.job)? {
        diagnosis.job = first_failed_task(reading, &kept)?.unwrap_or(diagnosis.job);
    }
    if let Some((array, index)) = diagnosis.job.of_task() {
        diagnosis.item = reading.array(array)?.map_or(Ok(None), |kept| shown_item(reading, &kept, index))?;
    }
    if !diagnosis.job.is_array()
        && let Some(record) = reading.job(diagnosis.job)?
    {
        diagnosis.error = last_error(reading, &record)?.or_else(|| reason(&record));
    }
    Ok(())
}

fn first_failed_task(reading: &Reading, kept: &StoredArray) -> ApiResult<Option<JobId>> {
    let array = kept.record.id;
    let mut looked_at = 0;
    for number in kept.record.pages() {
        let page: Option<TaskPage> = reading.record(&tables::unsucceeded(array, number))?;
        let Some(page) = page else { continue };
        for index in TaskPage::indices(number).filter(|index| page.has(*index)) {
            let task = array.task_at(index);
            if reading.job(task)?.is_some_and(|record| has_failed(&record.state)) {
                return Ok(Some(task));
            }
            looked_at += 1;
            if looked_at == TASKS_LOOKED_AT_MAX {
                return Ok(None);
            }
        }
    }
    Ok(None)
}

/// The item of a call is its input, which other users may not read. Those of a run are in its definition or its results.
fn shown_item(reading: &Reading, kept: &StoredArray, index: u32) -> ApiResult<Option<String>> {
    let array = &kept.record;
    let is_own = array.principal == reading.scope().principal && array.retry_of.is_none();
    if array.demand.calls_function() && array.run.is_none() && !is_own {
        return Ok(Some(index.to_string()));
    }
    reading.item(kept, index)
}

fn last_error(reading: &Reading, record: &JobRecord) -> ApiResult<Option<String>> {
    let Some(fence) = record.result_fence() else { return Ok(None) };
    // What a job has printed before its time was up is rarely the cause.
    let tails = reading.tails(record.id, fence)?.filter(|_| matches!(record.state, JobState::Failed { .. }));
    let Some(tails) = tails else { return Ok(None) };
    let text = match tails.failure {
        Some(failure) => format!("{}: {}", failure.r#type, failure.message).replace('\n', " "),
        None => String::from_utf8_lossy(&tails.stderr.bytes).into_owned(),
    };
    Ok(last_line(&text))
}

/// A progress bar ends its lines with a carriage return.
fn last_line(text: &str) -> Option<String> {
    let line = text.rsplit(['\n', '\r']).map(str::trim).find(|line| !line.is_empty())?;
    Some(line.chars().take(ERROR_CHARACTERS_MAX).collect())
}

#[cfg(test)]
mod tests {
    use super::last_line;

    #[test]
    fn the_error_is_the_last_line_with_text() {
        assert_eq!(last_line("Traceback:\n  load()\nKeyError: 'id'\n\n").as_deref(), Some("KeyError: 'id'"));
        assert_eq!(last_line("10 %\r20 %\rdisk full\r\n").as_deref(), Some("disk full"));
        assert_eq!(last_line(" \n"), None);
    }
}
