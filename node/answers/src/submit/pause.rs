//! Pauses and resumes jobs and arrays.

use quorla_api::{JobId, JobState, PauseJob, Paused, Reply};
use quorla_ledger::{Command, reply};

use crate::{
    handle::LedgerHandle,
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    submit::JobChanges,
    view::{self, array},
};

impl JobChanges {
    pub(crate) async fn pause_job(&self, scope: Scope, asked: PauseJob) -> IndexedResult {
        let attempt = match (asked.job.is_array(), asked.paused) {
            (true, true) => "pause an array",
            (true, false) => "resume an array",
            (false, true) => "pause a job",
            (false, false) => "resume a job",
        };
        let PauseJob { request_id, job, paused, reason, idempotency_key: key } = asked;
        let request = scope.request(request_id, key);
        let command = |job| Command::PauseJob { request: request.clone(), job, paused, reason: reason.clone() };
        let (applied_index, job) = self.change_newest(scope, attempt, job, command).await?;
        let reading = self.ledger.read(scope, attempt, quorla_api::ReadLevel::Stale).await?;
        let state = state_of(&reading, job)?.ok_or_else(|| refuse::unknown_job(attempt, job))?;
        Ok((applied_index, Reply::Paused(Paused { job_id: job, paused, state })))
    }
}

pub(crate) async fn set_pause(ledger: &LedgerHandle, attempt: &str, command: &Command) -> ApiResult<u64> {
    let (applied_index, reply::Reply::PauseIsSet) = ledger.write_visibly(attempt, command).await? else {
        return Err(refuse::unexpected(attempt));
    };
    Ok(applied_index)
}

/// The state of a job or array.
fn state_of(reading: &Reading, job: JobId) -> ApiResult<Option<JobState>> {
    if job.is_array() {
        return Ok(reading.array(job)?.map(|kept| array::state(&kept.progress)));
    }
    Ok(reading.job(job)?.map(|record| view::state(&record.state)))
}
