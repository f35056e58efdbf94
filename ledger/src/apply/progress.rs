//! A running attempt says how far it is. Nothing follows from that, so it is no event.

use crate::{
    apply::{Outcome, transaction::Transaction},
    ids::{Fence, JobId},
    ledger::Records,
    limits::{Limit, PROGRESS_PERMILLE_MAX},
    outcome::Progress,
    reply::{Refusal, Reply},
};

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn note_progress(&mut self, job: JobId, fence: Fence, progress: Progress) -> Outcome {
        let mut record = self.live_job(job).ok_or(Refusal::AttemptIsStale)?;
        // I4: an attempt that was replaced says nothing of the one that runs.
        if record.state.placed().is_none_or(|placed| placed.fence != fence) {
            return Err(Refusal::AttemptIsStale);
        }
        let current = record.attempts.last_mut().expect("a placed job has an attempt");
        let progress = Some(progress.bounded());
        if current.progress != progress {
            current.progress = progress;
            self.save_job(record);
        }
        Ok(Reply::ProgressNoted)
    }
}

impl Progress {
    /// Cut, like all that agents report, and not refused: too long a word is no reason to know nothing.
    fn bounded(mut self) -> Self {
        let max = usize::try_from(Limit::ReasonBytes.max()).expect("a word fits memory");
        self.message.truncate(self.message.floor_char_boundary(max));
        self.permille = self.permille.map(|permille| permille.min(PROGRESS_PERMILLE_MAX));
        self
    }
}
