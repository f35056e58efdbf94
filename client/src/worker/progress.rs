//! The progress reports of calls. Only the latest of each call is kept, so frequent reports use no extra memory.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use quorla_api::limits::REASON_BYTES_MAX;
use quorla_api::{CallProgress, JobId, Progress, ReportWork, RequestId};
use tokio::sync::Notify;

/// The latest unsent progress of each call, by fence.
#[derive(Debug, Default)]
pub(super) struct ProgressReports {
    latest: Mutex<BTreeMap<u64, (RequestId, CallProgress)>>,
    rings: Notify,
}

impl ProgressReports {
    /// Keeps a report until it is sent, and returns it.
    pub(super) fn say(
        &self,
        worker: RequestId,
        (job, fence): (JobId, u64),
        share: f64,
        mut message: String,
    ) -> Progress {
        message.truncate(message.floor_char_boundary(REASON_BYTES_MAX));
        let progress = Progress { permille: permille(share), message };
        self.lock().insert(fence, (worker, CallProgress { job, fence, progress: progress.clone() }));
        self.rings.notify_one();
        progress
    }

    /// Resolves once there is progress to send.
    pub(super) async fn said(&self) {
        self.rings.notified().await;
    }

    /// Drops the progress of a call that has ended.
    pub(super) fn forget(&self, fence: u64) {
        self.lock().remove(&fence);
    }

    /// Takes the unsent progress, as one report for each worker id.
    pub(super) fn take(&self) -> Vec<ReportWork> {
        let latest = std::mem::take(&mut *self.lock());
        let mut by_worker: BTreeMap<RequestId, Vec<CallProgress>> = BTreeMap::new();
        for (worker, progress) in latest.into_values() {
            by_worker.entry(worker).or_default().push(progress);
        }
        by_worker
            .into_iter()
            .map(|(worker, progress)| ReportWork { worker, ends: Vec::new(), progress, keeps: None })
            .collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, (RequestId, CallProgress)>> {
        // It is valid after each statement, so that a panic elsewhere does not spoil it.
        self.latest.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[expect(clippy::cast_possible_truncation, reason = "it is within 0 and 1000")]
fn permille(share: f64) -> Option<u16> {
    (!share.is_nan()).then(|| (share.clamp(0.0, 1.0) * 1_000.0).round() as u16)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_word_of_each_call_counts() {
        let words = ProgressReports::default();
        let worker = RequestId::from_u128(1);
        let job = JobId::from_u128(2);
        for share in [0.1, 0.29] {
            words.say(worker, (job, 7), share, "on its way".to_owned());
        }
        words.say(worker, (job, 8), f64::NAN, "\u{e4}".repeat(REASON_BYTES_MAX));
        words.say(worker, (job, 9), 2.0, String::new());
        words.forget(9);
        let reports = words.take();
        let said: Vec<_> = reports[0].progress.iter().map(|p| (p.fence, p.progress.permille)).collect();
        assert_eq!((reports.len(), said), (1, vec![(7, Some(290)), (8, None)]));
        assert_eq!(reports[0].progress[1].progress.message.len(), REASON_BYTES_MAX);
        assert!(words.take().is_empty(), "it was told");
    }
}
