//! Finds the due times of a schedule that have no result: their run has failed or was skipped, and no other has made up for it.

use std::{collections::BTreeMap, iter::successors};

use quorla_api::{Cause, JobId, Missed, Noted, Schedule, SkipReason};
use quorla_calendar::Calendar;
use quorla_ledger::{definition::DefinitionRecord, record::JobState};

use crate::{reading::Reading, result::ApiResult, view::diagnosis::has_failed};

/// The newest runs of a definition that are looked at, and the due times of one series of skips.
const LOOKED_AT_MAX: usize = 100;
/// A schedule that is due more often than this skips a time whenever a run is slow, and the next run does its work.
const SKIPS_MATTER_FROM_MS: u64 = 3_600_000;

/// A due time without a result.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Gap {
    pub(super) due_ms: u64,
    pub(super) cause: GapCause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GapCause {
    /// Its newest run.
    Failed(JobId),
    Skipped(SkipReason),
}

/// A run that stands for a due time.
struct DueRun {
    job: JobId,
    due_ms: u64,
    /// `None` once retention has removed its job.
    params: Option<BTreeMap<String, String>>,
    state: JobState,
}

/// The gaps among the newest runs of a definition, the oldest first.
pub(super) fn gaps(reading: &Reading, record: &DefinitionRecord) -> ApiResult<Vec<Gap>> {
    let Some(schedule) = record.schedule() else { return Ok(Vec::new()) };
    let listed = reading.runs(&record.name, None, LOOKED_AT_MAX)?;
    let mut runs = Vec::new();
    for run in &listed {
        let Some(job) = reading.job(run.job)? else { continue };
        let Some(origin) = job.origin() else { continue };
        if let Cause::Schedule { due_ms } = origin.cause {
            runs.push(DueRun { job: job.id, due_ms, params: Some(origin.params.clone()), state: job.state.clone() });
        }
    }
    // Behind a full list, a run that has made up for an expired one would be overlooked.
    for outcome in record.outcomes.iter().filter(|_| listed.len() < LOOKED_AT_MAX) {
        if let Cause::Schedule { due_ms } = outcome.cause {
            runs.push(DueRun { job: outcome.run.job, due_ms, params: None, state: outcome.end.clone() });
        }
    }
    let mut gaps = failures(&runs);
    gaps.extend(skips(reading, record, schedule, &runs)?);
    gaps.sort_by_key(|gap| gap.due_ms);
    Ok(gaps)
}

/// The failed runs whose due time has no success with the same parameters, and no newer run.
fn failures(runs: &[DueRun]) -> Vec<Gap> {
    let makes_up = |other: &DueRun, failed: &DueRun| {
        let has_its_params = other.params.is_none() || failed.params.is_none() || other.params == failed.params;
        let counts = other.job > failed.job || matches!(other.state, JobState::Succeeded { .. });
        other.due_ms == failed.due_ms && has_its_params && counts
    };
    let open = runs.iter().filter(|run| has_failed(&run.state) && !runs.iter().any(|other| makes_up(other, run)));
    open.map(|run| Gap { due_ms: run.due_ms, cause: GapCause::Failed(run.job) }).collect()
}

/// The due times that were skipped against the will of the definition's author. Only those since the oldest of these runs count,
/// because an older run may have made up for an earlier one.
fn skips(reading: &Reading, record: &DefinitionRecord, schedule: &Schedule, runs: &[DueRun]) -> ApiResult<Vec<Gap>> {
    let (Some(since_ms), Ok(calendar)) = (runs.iter().map(|run| run.job.time_ms()).min(), Calendar::new(schedule))
    else {
        return Ok(Vec::new());
    };
    let mut gaps = Vec::new();
    for note in reading.notes(&record.name)? {
        let Noted::Skipped { first_due_ms, last_due_ms, reason } = note.what else { continue };
        let is_wanted = matches!(reason, SkipReason::Paused | SkipReason::Changed | SkipReason::EqualJobIsLive)
            || (reason == SkipReason::Missed && schedule.missed == Missed::Skip);
        let is_frequent =
            || calendar.next_after(first_due_ms).is_some_and(|next| next - first_due_ms < SKIPS_MATTER_FROM_MS);
        if is_wanted || first_due_ms < since_ms || is_frequent() {
            continue;
        }
        let times = successors(Some(first_due_ms), |due| calendar.next_after(*due));
        let times = times.take_while(|due| *due <= last_due_ms).take(LOOKED_AT_MAX);
        let open = times.filter(|due| runs.iter().all(|run| run.due_ms != *due));
        gaps.extend(open.map(|due_ms| Gap { due_ms, cause: GapCause::Skipped(reason) }));
    }
    Ok(gaps)
}

#[cfg(test)]
mod tests {
    use quorla_ledger::{outcome::Failure, units::Millis};

    use super::*;

    /// Runs from the oldest to the newest, each with its day, its region, and whether it has failed. Returns the missing days.
    fn missing(runs: &[(u64, &str, bool)]) -> Vec<u64> {
        let at = Millis(1);
        let mut all = Vec::new();
        for (started_ms, &(due_ms, region, is_failed)) in (1..).zip(runs) {
            all.push(DueRun {
                job: JobId::from_parts(started_ms, 1),
                due_ms,
                params: (!region.is_empty()).then(|| [("region".to_owned(), region.to_owned())].into()),
                state: match is_failed {
                    true => JobState::Failed { at, failure: Failure::LostTooOften },
                    false => JobState::Succeeded { at },
                },
            });
        }
        failures(&all).iter().map(|gap| gap.due_ms).collect()
    }

    #[test]
    fn a_failed_day_is_missing_until_a_run_of_that_day_makes_up_for_it() {
        assert_eq!(missing(&[(25, "eu", true), (26, "eu", false), (27, "eu", false)]), [25]);
        assert_eq!(missing(&[(25, "eu", true), (25, "eu", true), (26, "eu", false)]), [25], "it counts once");
        assert_eq!(missing(&[(25, "eu", true), (25, "us", false)]), [25], "other parameters");
        assert!(missing(&[(25, "eu", true), (26, "eu", false), (25, "eu", false)]).is_empty());
        assert!(missing(&[(25, "eu", false), (25, "eu", true), (26, "eu", false)]).is_empty());
        assert!(missing(&[(25, "", true), (25, "eu", false)]).is_empty(), "an expired run");
    }
}
