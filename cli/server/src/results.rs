//! Checks ended jobs: each must have succeeded, with exactly one result.

use futures::StreamExt as _;
use quorla_client::{AttemptOutcome, Client, JobId, JobState, JobView};
use quorla_commands::fault::Fault;

use crate::figures::{Amount, Bound, Figures};

const READS_IN_FLIGHT: usize = 64;

/// The result of the check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Results {
    succeeded: u64,
    one_result: u64,
    attempts: u64,
}

impl Results {
    /// Reads all of these jobs again.
    pub async fn read(client: &Client, jobs: impl Iterator<Item = JobId>) -> Result<Self, Fault> {
        let mut reads = futures::stream::iter(jobs.map(|job| client.info(job))).buffer_unordered(READS_IN_FLIGHT);
        let mut found = Self::default();
        while let Some(job) = reads.next().await {
            found.count(&job?);
        }
        Ok(found)
    }

    /// Checks one more job.
    pub fn count(&mut self, job: &JobView) {
        self.succeeded += u64::from(job.state == JobState::Succeeded);
        self.one_result += u64::from(has_one_result(job));
        self.attempts += u64::from(job.attempts_total);
    }

    /// Adds the figures with their required values. `things` is the name of the jobs in the table.
    pub fn tell(&self, figures: &mut Figures, jobs: u64, things: &str) {
        let all = Bound::Exactly(Amount::Count(jobs));
        figures.must("succeeded", &format!("{things} that succeeded"), Amount::Count(self.succeeded), all);
        figures.must("one_result", &format!("{things} with exactly one result"), Amount::Count(self.one_result), all);
        figures.tell("attempts", "attempts", Amount::Count(self.attempts));
    }
}

/// Whether exactly one attempt of a job succeeded.
pub fn has_one_result(job: &JobView) -> bool {
    job.attempts.iter().filter(|attempt| attempt.outcome == AttemptOutcome::Succeeded).count() == 1
}

#[cfg(test)]
mod tests {
    use super::{Figures, Results};

    #[test]
    fn a_job_that_failed_or_has_no_single_result_is_missing() {
        let holds = |results: Results| {
            let mut figures = Figures::new();
            results.tell(&mut figures, 10, "jobs");
            figures.holds()
        };
        let complete = Results { succeeded: 10, one_result: 10, attempts: 11 };
        assert!(holds(complete));
        assert!(!holds(Results { succeeded: 9, ..complete }));
        assert!(!holds(Results { one_result: 9, ..complete }));
    }
}
