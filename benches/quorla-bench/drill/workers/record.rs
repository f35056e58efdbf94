//! Reads the file to which each call adds a line with its job, fence and worker, in order of time.

use std::collections::{BTreeMap, HashMap};

use quorla_cli::figures::{Amount, Bound, Figures};
use quorla_client::{AttemptOutcome, JobId, JobView};

/// The content of the file.
#[derive(Debug, Default)]
pub(super) struct Record {
    /// The fences of the calls of each job.
    fences: HashMap<JobId, Vec<u64>>,
    by_worker: BTreeMap<String, u64>,
    /// Number of lines that can't be read.
    torn: u64,
}

impl Record {
    pub(super) fn read(text: &str) -> Self {
        let mut record = Self::default();
        for line in text.lines() {
            match entry(line) {
                Some((job, fence, worker)) => {
                    record.fences.entry(job).or_default().push(fence);
                    *record.by_worker.entry(worker.to_owned()).or_default() += 1;
                }
                None => record.torn += 1,
            }
        }
        record
    }

    /// Checks the record against these jobs and workers: the fences of a job must always rise, and its result must be
    /// that of its last call.
    pub(super) fn tell(&self, figures: &mut Figures, jobs: &[JobView], workers: &[&str]) {
        let falling = self.fences.values().filter(|fences| !fences.is_sorted_by(|one, next| one < next)).count();
        figures.must("fences_not_rising", "jobs whose fences do not rise", Amount::of(falling), Bound::NONE);
        let last = jobs.iter().filter(|job| self.is_of_last_call(job)).count();
        let all = Bound::Exactly(Amount::of(jobs.len()));
        figures.must("results_of_last_call", "results that come from the job's last call", Amount::of(last), all);
        figures.must("torn", "lines that can't be read", Amount::Count(self.torn), Bound::NONE);
        for worker in workers {
            let calls = Amount::Count(self.by_worker.get(*worker).copied().unwrap_or(0));
            figures.must(&format!("calls_of_{worker}"), &format!("calls of {worker}"), calls, Bound::SOME);
        }
    }

    fn is_of_last_call(&self, job: &JobView) -> bool {
        let accepted = job.attempts.iter().find(|attempt| attempt.outcome == AttemptOutcome::Succeeded);
        let last = self.fences.get(&job.id).and_then(|fences| fences.last());
        accepted.is_some_and(|accepted| Some(&accepted.fence) == last)
    }
}

fn entry(line: &str) -> Option<(JobId, u64, &str)> {
    let [job, fence, worker]: [&str; 3] = line.split(' ').collect::<Vec<_>>().try_into().ok()?;
    Some((job.parse().ok()?, fence.parse().ok()?, worker))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holds(lines: &[(u128, u64)], torn: &str) -> bool {
        let line = |(job, fence): &(u128, u64)| format!("{} {fence} w1\n", JobId::from_parts(1, *job));
        let text = lines.iter().map(line).collect::<String>() + torn;
        let mut figures = Figures::new();
        Record::read(&text).tell(&mut figures, &[], &["w1"]);
        figures.holds()
    }

    #[test]
    fn fences_rise_for_each_job_by_itself() {
        assert!(holds(&[(1, 5), (2, 3), (1, 7)], ""));
        assert!(!holds(&[(1, 5), (1, 4)], ""), "a call that was given up came later");
        assert!(!holds(&[(1, 5), (1, 5)], ""), "one call ran twice");
        assert!(!holds(&[(1, 5)], "half a li"));
        assert!(!holds(&[], ""), "the worker had no part");
    }
}
