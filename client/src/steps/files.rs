//! The file sets of steps: inputs and results that are too large for the ledger.

use futures::StreamExt as _;
use quorla_api::{JobId, JobRequest, JobView, LARGE_RESULT_PATH, OutputStream, Tail};

use super::{StepEnd, Steps, patiently};
use crate::{Client, Error, FollowFrom, Followed};

impl Steps {
    /// The client of these steps, for example to download the files that a step has saved.
    #[must_use]
    pub const fn client(&self) -> &Client {
        &self.client
    }

    /// The job whose steps these are.
    #[must_use]
    pub const fn job(&self) -> JobId {
        self.job
    }

    /// Uploads a large input. The same input has the same digest, so the step is the same when the program begins again.
    pub(super) async fn with_input(&self, job: JobRequest) -> Result<JobRequest, Error> {
        let attached = || {
            let mut job = job.clone();
            async move { self.client.attach_input(&mut job).await.map(|()| job) }
        };
        patiently(attached).await
    }

    /// Downloads a large result or long output, and warns of faults in its files.
    pub(super) async fn with_result(&self, mut end: StepEnd) -> Result<StepEnd, Error> {
        for warning in end.job.files_warnings() {
            tracing::warn!(job = %end.job.id, "{warning}");
        }
        if let Some(set) = end.job.saved.as_ref().and_then(|saved| saved.large_result) {
            let bytes = patiently(|| self.client.read_large(set, LARGE_RESULT_PATH)).await?;
            end.output = Tail { bytes, bytes_omitted: 0 };
        } else if end.output.bytes_omitted > 0
            && end.job.function.is_none()
            && let Some(bytes) = patiently(|| Box::pin(self.printed(&end.job))).await?
        {
            end.output = Tail { bytes: bytes.into(), bytes_omitted: 0 };
        }
        Ok(end)
    }

    /// The standard output of a command's last attempt; `None` if some of it is no longer kept.
    async fn printed(&self, job: &JobView) -> Result<Option<Vec<u8>>, Error> {
        let from = FollowFrom {
            attempt: Some(job.attempts_total),
            stream: Some(OutputStream::Stdout),
            ..FollowFrom::default()
        };
        let mut following = self.client.follow(job.id, from);
        let mut bytes = Vec::new();
        while let Some(followed) = following.next().await {
            match followed? {
                Followed::Record(record) => bytes.extend_from_slice(record.bytes.as_bytes()),
                Followed::Gap(_) => return Ok(None),
                Followed::AttemptEnded { .. } | Followed::CaughtUp | Followed::Ended(_) => {}
            }
        }
        Ok(Some(bytes))
    }
}
