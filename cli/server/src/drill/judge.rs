//! Reads every accepted job again after the failure, and compares the digests.

use futures::StreamExt as _;
use quorla_client::{AttemptOutcome, Client, Error, JobId, JobState};
use quorla_commands::fault::Fault;

use super::files::Hashed;
use super::load::Load;

const READS_IN_FLIGHT: usize = 64;
const TOLD_MAX: usize = 10;

/// The result for all jobs.
#[derive(Debug, Default)]
pub(super) struct JobsVerdict {
    pub(super) wanted: usize,
    pub(super) accepted: usize,
    pub(super) completed: usize,
    pub(super) with_one_result: usize,
    pub(super) digests_equal: usize,
    pub(super) attempts_again: u32,
    /// The first few problems, in words.
    pub(super) wrong: Vec<String>,
}

/// The current state of one job.
struct JobObservation {
    state: JobState,
    results: usize,
    attempts: u32,
    digest: String,
}

pub(super) async fn judge(client: &Client, files: &[Hashed], load: Load) -> Result<JobsVerdict, Fault> {
    let mut judged = JobsVerdict { wanted: files.len(), ..JobsVerdict::default() };
    for error in load.refused {
        judged.tell(format!("a submit was not accepted: {error}"));
    }
    let accepted = files.iter().zip(load.jobs).filter_map(|(file, job)| job.map(|job| (file, job)));
    let reads = accepted.map(|(file, job)| async move { (file, job, read(client, job).await) });
    let mut reads = futures::stream::iter(reads).buffer_unordered(READS_IN_FLIGHT);
    while let Some((file, job, read)) = reads.next().await {
        judged.count(file, job, &read?);
    }
    Ok(judged)
}

async fn read(client: &Client, job: JobId) -> Result<JobObservation, Error> {
    let (view, logs) = tokio::try_join!(client.info(job), client.logs(job, None))?;
    let results = view.attempts.iter().filter(|attempt| attempt.outcome == AttemptOutcome::Succeeded).count();
    let digest = String::from_utf8_lossy(logs.stdout.bytes.as_bytes());
    let digest = digest.split_whitespace().next().unwrap_or_default().to_owned();
    Ok(JobObservation { state: view.state, results, attempts: view.attempts_total, digest })
}

impl JobsVerdict {
    fn count(&mut self, file: &Hashed, job: JobId, read: &JobObservation) {
        self.accepted += 1;
        self.attempts_again += read.attempts.saturating_sub(1);
        match read.state {
            JobState::Succeeded => self.completed += 1,
            state => self.tell(format!("{job} for {} is {state}", file.path)),
        }
        match read.results {
            1 => self.with_one_result += 1,
            results => self.tell(format!("{job} for {} has {results} results", file.path)),
        }
        match read.digest == file.digest {
            true => self.digests_equal += 1,
            false => self.tell(format!("{job}: {} is {}, not {:?}", file.path, file.digest, read.digest)),
        }
    }

    fn tell(&mut self, words: String) {
        if self.wrong.len() < TOLD_MAX {
            self.wrong.push(words);
        }
    }
}
