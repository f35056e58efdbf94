//! Definitions whose runs fail or are skipped, and jobs that keep restarting.

use quorla_api::{Cause, JobId, SkipReason, StuckGroup, StuckReason, limits::STUCK_GROUPS_MAX};
use quorla_ledger::definition::{DefinitionRecord, RunOutcome};

use super::missing::{GapCause, gaps};
use crate::{
    definition::{
        health::{SkippedRuns, skipping},
        view::{NewestRun, newest_run},
    },
    overview::OverviewAnswers,
    reading::Reading,
    result::ApiResult,
    view::{diagnosis::has_failed, waiting::stuck_group},
};

impl OverviewAnswers {
    pub(super) fn stuck_definition(
        &self,
        reading: &Reading,
        record: &DefinitionRecord,
    ) -> ApiResult<Option<StuckGroup>> {
        // The update of a service can't be retried. If it has left the service broken, the instances say why.
        if self.ledger.inspect(|ledger| ledger.service(record.team, &record.name).is_some()) {
            return Ok(None);
        }
        if let Some(skipping) = skipping(reading, record)? {
            return skipped_runs(reading, record, &skipping).map(Some);
        }
        let newest = match newest_run(reading, record)? {
            Some(NewestRun::Kept(job)) => self.failed_run(reading, job)?,
            Some(NewestRun::Expired(outcome)) => expired_failure(reading, record, outcome),
            None => None,
        };
        if newest.is_some() { Ok(newest) } else { self.missing_due_time(reading, record) }
    }

    /// The oldest due time that has no result, although later ones may have.
    fn missing_due_time(&self, reading: &Reading, record: &DefinitionRecord) -> ApiResult<Option<StuckGroup>> {
        let gaps = gaps(reading, record)?;
        let Some(oldest) = gaps.first() else { return Ok(None) };
        let group = match oldest.cause {
            GapCause::Failed(job) => match record.outcomes.iter().find(|outcome| outcome.run.job == job) {
                Some(outcome) => expired_failure(reading, record, outcome),
                None => self.failed_run(reading, job)?,
            },
            GapCause::Skipped(reason) => Some(StuckGroup {
                name: Some(record.name.clone()),
                since_ms: oldest.due_ms,
                why: format!("it has no run for {}, because {}", local(record, oldest.due_ms), reason.describe()),
                command: Some(run_command(record, oldest.due_ms)),
                ..stuck_group(
                    StuckReason::RunsAreSkipped,
                    reading.team_name(record.team),
                    &queue_of(reading, record)?,
                    1,
                )
            }),
        };
        let more = match gaps.len() - 1 {
            0 => String::new(),
            1 => "; 1 later due time is missing too".to_owned(),
            more => format!("; {more} later due times are missing too"),
        };
        Ok(group.map(|group| StuckGroup { why: format!("{}{more}", group.why), ..group }))
    }

    /// Returns up to one more than an answer holds, so that the answer can say that there are more.
    pub(super) fn restarting_jobs(&self, reading: &Reading) -> ApiResult<Vec<StuckGroup>> {
        let now = self.ledger.time();
        let jobs: Vec<JobId> = self.ledger.inspect(|ledger| {
            ledger
                .restarting(now)
                .filter(|job| reading.scope().sees_live(ledger, *job))
                .take(STUCK_GROUPS_MAX + 1)
                .collect()
        });
        let mut groups = Vec::new();
        for id in jobs {
            let Some(record) = reading.job(id)? else { continue };
            let job = self.views.show_record(reading, &record)?;
            let last = job.attempts.iter().rfind(|attempt| attempt.ended_ms.is_some());
            let how =
                last.and_then(|last| last.reason.clone().or(last.exit_code.map(|code| format!("exit code {code}"))));
            let how = how.map_or_default(|how| format!(", last with: {how}"));
            let failures = usize::try_from(record.failures).unwrap_or(usize::MAX);
            let first = job.attempts.iter().rev().take(failures).next_back();
            groups.push(StuckGroup {
                job: Some(id),
                name: Some(job.name.clone()),
                since_ms: first.map_or(job.submitted_ms, |first| first.assigned_ms),
                why: format!("it keeps restarting: {} attempts in a row ended soon{how}", record.failures),
                ..stuck_group(StuckReason::KeepsRestarting, job.team.clone(), &job.queue, 1)
            });
        }
        Ok(groups)
    }
}

fn skipped_runs(reading: &Reading, record: &DefinitionRecord, skipping: &SkippedRuns) -> ApiResult<StuckGroup> {
    let queue = queue_of(reading, record)?;
    let runs = if skipping.count == 1 { "1 run was".to_owned() } else { format!("{} runs were", skipping.count) };
    Ok(StuckGroup {
        job: record.last_scheduled.filter(|_| skipping.reason == SkipReason::RunIsWaiting),
        name: Some(record.name.clone()),
        since_ms: skipping.since.0,
        why: format!("{runs} skipped, because {}", skipping.reason.describe()),
        ..stuck_group(StuckReason::RunsAreSkipped, reading.team_name(record.team), &queue, 1)
    })
}

fn queue_of(reading: &Reading, record: &DefinitionRecord) -> ApiResult<String> {
    let version = reading.definition_version(&record.name, record.version)?;
    Ok(version.map(|version| version.template.spec.queue).unwrap_or_default())
}

/// The row for a run that retention has removed, if that run has failed.
fn expired_failure(reading: &Reading, record: &DefinitionRecord, outcome: &RunOutcome) -> Option<StuckGroup> {
    let at = outcome.end.ended_at().filter(|_| has_failed(&outcome.end))?;
    let due_ms = if let Cause::Schedule { due_ms } = outcome.cause { Some(due_ms) } else { None };
    let run = due_ms.map_or_else(|| "its newest run".to_owned(), |due| format!("its run for {}", local(record, due)));
    Some(StuckGroup {
        name: Some(record.name.clone()),
        since_ms: at.0,
        why: format!("{run} failed, and retention has removed it since"),
        command: due_ms.map(|due_ms| run_command(record, due_ms)),
        ..stuck_group(StuckReason::RunFailed, reading.team_name(record.team), &outcome.queue, 1)
    })
}

fn run_command(record: &DefinitionRecord, due_ms: u64) -> String {
    format!("quorla definition run {} --due {}", record.name, local(record, due_ms))
}

/// A due time in the zone of the schedule, to the second. `--due` finds the schedule's own time in that second.
fn local(record: &DefinitionRecord, due_ms: u64) -> String {
    let zone = record.schedule().and_then(|schedule| schedule.timezone.as_deref());
    quorla_calendar::local_time(due_ms, zone.unwrap_or("UTC")).unwrap_or_default()
}
