//! Definitions whose runs fail or are skipped, and jobs that keep restarting.

use quorla_api::{JobId, SkipReason, StuckGroup, StuckReason, limits::STUCK_GROUPS_MAX};
use quorla_ledger::{definition::DefinitionRecord, record::JobState};

use crate::{
    definition::{
        health::{SkippedRuns, skipping},
        view::{NewestRun, newest_run},
    },
    overview::OverviewAnswers,
    reading::Reading,
    result::ApiResult,
    view::waiting::stuck_group,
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
        let outcome = match newest_run(reading, record)? {
            Some(NewestRun::Kept(job)) => return self.failed_run(reading, job),
            Some(NewestRun::Expired(outcome)) => outcome,
            None => return Ok(None),
        };
        let (JobState::Failed { at, .. } | JobState::DeadlineExceeded { at, .. }) = outcome.end else {
            return Ok(None);
        };
        Ok(Some(StuckGroup {
            name: Some(record.name.clone()),
            since_ms: at.0,
            why: "its newest run failed, and retention has removed it since".to_owned(),
            ..stuck_group(StuckReason::RunFailed, reading.team_name(record.team), &outcome.queue, 1)
        }))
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
    let version = reading.definition_version(&record.name, record.version)?;
    let queue = version.map(|version| version.template.spec.queue).unwrap_or_default();
    let runs = if skipping.count == 1 { "1 run was".to_owned() } else { format!("{} runs were", skipping.count) };
    Ok(StuckGroup {
        job: record.last_scheduled.filter(|_| skipping.reason == SkipReason::RunIsWaiting),
        name: Some(record.name.clone()),
        since_ms: skipping.since.0,
        why: format!("{runs} skipped, because {}", skipping.reason.describe()),
        ..stuck_group(StuckReason::RunsAreSkipped, reading.team_name(record.team), &queue, 1)
    })
}
