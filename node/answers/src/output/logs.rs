//! The end of an attempt's output, as the ledger keeps it.

use quorla_api::{JobId, JobLogs, LogsQuery, Reply};
use quorla_ledger::record::{AttemptRecord, Course, JobRecord};

use crate::{
    output::OutputAnswers,
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    view::{self, call},
};

impl OutputAnswers {
    pub(crate) async fn logs(&self, scope: Scope, query: LogsQuery) -> IndexedResult {
        let attempt = "read a job's output";
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        let record = reading.job(query.job)?.ok_or_else(|| refuse::no_record(attempt, query.job))?;
        let wanted = match query.attempt {
            Some(number) => record.attempts.iter().find(|attempt| attempt.number == number),
            None => record.attempts.last(),
        };
        let Some(wanted) = wanted else {
            return match query.attempt {
                Some(number) => Err(refuse::unknown_attempt(query.job, number, record.attempts_made)),
                None => Ok((reading.applied_index(), Reply::Logs(no_output(query.job, record.state.is_ended())))),
            };
        };
        Ok((reading.applied_index(), Reply::Logs(recorded(&reading, &record, wanted)?)))
    }
}

/// What the ledger has of one attempt of this job.
pub(crate) fn recorded(reading: &Reading, record: &JobRecord, attempt: &AttemptRecord) -> ApiResult<JobLogs> {
    let mut tails = reading.tails(record.id, attempt.placed.fence)?.unwrap_or_default();
    if record.demand.calls_function() {
        tails = call::shown(attempt, tails);
    }
    Ok(JobLogs {
        job: record.id,
        attempt: attempt.number,
        ended: attempt.course != Course::Open,
        stdout: view::tail(tails.stdout),
        stderr: view::tail(tails.stderr),
    })
}

fn no_output(job: JobId, ended: bool) -> JobLogs {
    JobLogs { job, attempt: 0, ended, stdout: Default::default(), stderr: Default::default() }
}
