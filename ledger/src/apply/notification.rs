//! Creates the notification about the end of a job, and records the tries to post it.

use crate::{
    apply::transaction::Transaction,
    ledger::Records,
    limits::{
        NOTIFICATION_DELAY_MAX, NOTIFICATION_DELAY_MIN, NOTIFICATION_FAILURE_BYTES_MAX, NOTIFICATION_TRIES_KEPT,
        NOTIFICATION_TRIES_MAX,
    },
    notification::{NoteTry, NotificationTry, PendingNotification},
    record::JobRecord,
    reply::Reply,
    tables,
    units::Millis,
};

impl<R: Records> Transaction<'_, R> {
    /// Writes at most one record (R29). A dropped notification leaves none.
    pub(super) fn create_notification(&mut self, ended: &JobRecord) {
        if ended.notify().is_none() {
            return;
        }
        let job = JobRecord { attempts: ended.attempts.last().cloned().into_iter().collect(), ..ended.clone() };
        let pending = PendingNotification { job, due: self.now(), tries: Vec::new() };
        if self.hot().notifications.has_room_for(&pending) {
            self.save_notification(&pending);
        }
    }

    pub(super) fn note_try(&mut self, NoteTry { job, number, mut failure }: NoteTry) -> Reply {
        let pending: Option<PendingNotification> = self.read(&tables::notification(job));
        // Two leaders can report the same try. A failure counts once, and a success always counts.
        let Some(mut pending) = pending.filter(|pending| failure.is_none() || pending.next_try() == number) else {
            return Reply::TryNoted;
        };
        self.hot_mut().notifications.remove(&pending);
        if let Some(failure) = &mut failure {
            failure.truncate(failure.floor_char_boundary(NOTIFICATION_FAILURE_BYTES_MAX));
        }
        let is_last = failure.is_none() || number >= NOTIFICATION_TRIES_MAX;
        pending.tries.push(NotificationTry { number: pending.next_try(), at_ms: self.now().0, failure });
        if pending.tries.len() > NOTIFICATION_TRIES_KEPT {
            pending.tries.remove(0);
        }
        if is_last {
            self.delete(tables::notification(job));
            if self.exists(&tables::ended(job)) {
                self.put(tables::notification_tries(job), pending.tries);
            }
        } else {
            pending.due = self.now().after(delay_after(number, pending.job.seed));
            self.save_notification(&pending);
        }
        Reply::TryNoted
    }

    /// Removes the tries of an expired job. A pending notification stays.
    pub(super) fn forget_notification(&mut self, record: &JobRecord) {
        if record.notify().is_some() {
            self.delete(tables::notification_tries(record.id));
        }
    }

    fn save_notification(&mut self, pending: &PendingNotification) {
        self.put(tables::notification(pending.job.id), pending);
        self.hot_mut().notifications.insert(pending);
    }
}

/// Doubles with each try. Up to a tenth is added, so that jobs which ended together are not retried together.
fn delay_after(number: u32, seed: u64) -> Millis {
    let delay = NOTIFICATION_DELAY_MIN.0.saturating_mul(2_u64.saturating_pow(number - 1)).min(NOTIFICATION_DELAY_MAX.0);
    Millis(delay + seed % (delay / 10))
}
