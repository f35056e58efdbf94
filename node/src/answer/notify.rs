//! The leader posts the notifications that are due, and records each try in the ledger, which sets the time of the next one.
//!
//! A try is recorded after it was made. If the leader dies in between, the next leader repeats it: at least once.

mod post;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use quorla_client::{ErrorBody, JobId, NotificationState, NotificationTry, NotificationView, ReadLevel};
use quorla_consensus::{Lane, Status};
use quorla_ledger::codec::encode_command_of;
use quorla_ledger::limits::NOTIFICATION_TRIES_MAX;
use quorla_ledger::notification::{NoteTry, PendingNotification};
use quorla_ledger::record::JobRecord;
use quorla_ledger::units::Millis;
use quorla_ledger::{Command, Ledger, Reply, tables};
use tokio::time::sleep;

use crate::answer::{Dispatch, reading::Reading};
use crate::clock::SystemClock;
use crate::{metrics, version};

use post::Poster;

const ATTEMPT: &str = "post a notification";
/// How often the leader looks for due notifications. Looking after each entry would slow down all other jobs.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// The pause before a try is repeated that could not be recorded.
const UNRECORDED_PAUSE: Duration = Duration::from_secs(5);
/// Tries in progress. Half of them are reserved for receivers that have none yet, so that slow receivers can't take all.
const IN_PROGRESS_MAX: usize = 128;
/// Tries in progress for one receiver.
const IN_PROGRESS_PER_RECEIVER_MAX: usize = 8;

/// The tries in progress, with their receivers.
#[derive(Default)]
struct InProgress(BTreeMap<JobId, String>);

impl Dispatch {
    /// Posts notifications whenever this node leads, until the consensus stops.
    pub(crate) async fn post_notifications(self) {
        let poster = Poster::new(self.about.notify.clone());
        let mut status = self.consensus.status();
        while status.wait_for(Status::is_leader).await.is_ok() {
            self.post_while_leading(&poster).await;
            metrics::set_pending_notifications(0);
        }
    }

    /// Why notifications to this URL would fail with the configuration of this node.
    pub(super) fn notify_warnings(&self, reading: &Reading, url: &str) -> Result<Vec<String>, ErrorBody> {
        let config = &self.about.notify;
        let missing = (!reading.has_secret(&config.secret)?).then(|| post::secret_is_missing(&config.secret));
        let reasons = config.allowed(url).err().into_iter().chain(missing);
        Ok(reasons.map(|reason| format!("notifications will fail, because {reason}")).collect())
    }

    async fn post_while_leading(&self, poster: &Poster) {
        let mut in_progress = InProgress::default();
        let mut tries = FuturesUnordered::new();
        while self.term_led().is_some() {
            let now = self.consensus.ledger_time();
            metrics::set_pending_notifications(self.consensus.inspect(Ledger::pending_notifications));
            for job in self.consensus.inspect(|ledger| in_progress.add_due(ledger, now)) {
                tries.push(self.try_or_pause(poster, job).map(move |()| job));
            }
            tokio::select! {
                Some(job) = tries.next() => drop(in_progress.0.remove(&job)),
                () = sleep(LOOK_EVERY) => {}
            }
        }
    }

    async fn try_or_pause(&self, poster: &Poster, job: JobId) {
        if let Err(error) = self.try_and_record(poster, job).await {
            tracing::debug!(%job, error = error.message, "a try of a notification was not recorded");
            sleep(UNRECORDED_PAUSE).await;
        }
    }

    async fn try_and_record(&self, poster: &Poster, job: JobId) -> Result<(), ErrorBody> {
        // This read fails on a leader that has lost its majority, so such a leader posts nothing.
        let pending = self.read(ATTEMPT, ReadLevel::Linearizable).await?.pending_notification(job)?;
        let Some(pending) = pending else { return Ok(()) };
        let failure = match self.secret_value(&self.about.notify.secret).await {
            Ok(secret) => poster.post(&pending, secret.as_deref(), SystemClock.wall_ms()).await.err(),
            Err(error) => Some(error.message),
        };
        let tried = NoteTry { job, number: pending.next_try(), failure };
        report(&tried);
        let command = encode_command_of(version::build(), &Command::Notification(tried));
        match self.consensus.propose(Lane::Owner, command).await {
            Ok(Reply::Refused(refusal)) => Err(refusal.to_error(ATTEMPT)),
            Ok(_) => Ok(()),
            Err(error) => Err(self.not_proposed(ATTEMPT, &error)),
        }
    }
}

impl Reading {
    /// The notification of a job that has a URL and has ended.
    pub(super) fn notification(&self, job: &JobRecord) -> Result<Option<NotificationView>, ErrorBody> {
        if job.notify().is_none() || !job.state.is_ended() {
            return Ok(None);
        }
        if let Some(PendingNotification { due, tries, .. }) = self.pending_notification(job.id)? {
            return Ok(Some(NotificationView { state: NotificationState::Pending, tries, next_try_ms: Some(due.0) }));
        }
        let tries: Vec<NotificationTry> = self.record(&tables::notification_tries(job.id))?.unwrap_or_default();
        let state = match tries.last() {
            Some(NotificationTry { failure: None, .. }) => NotificationState::Delivered,
            Some(_) => NotificationState::Abandoned,
            None => NotificationState::Dropped,
        };
        Ok(Some(NotificationView { state, tries, next_try_ms: None }))
    }

    fn pending_notification(&self, job: JobId) -> Result<Option<PendingNotification>, ErrorBody> {
        self.record(&tables::notification(job))
    }
}

impl InProgress {
    /// Adds the due notifications for which there is room, and returns their jobs.
    fn add_due(&mut self, ledger: &Ledger, now: Millis) -> Vec<JobId> {
        let mut added = Vec::new();
        for (receiver, jobs) in ledger.due_notifications(now).take(IN_PROGRESS_MAX) {
            let mut count = self.0.values().filter(|other| *other == receiver).count();
            for job in jobs {
                let total_max = if count == 0 { IN_PROGRESS_MAX } else { IN_PROGRESS_MAX / 2 };
                if count >= IN_PROGRESS_PER_RECEIVER_MAX || self.0.len() >= total_max {
                    break;
                }
                if self.0.insert(job, receiver.to_owned()).is_none() {
                    added.push(job);
                    count += 1;
                }
            }
        }
        added
    }
}

/// Counts a try, and logs the first and the last failure.
fn report(NoteTry { job, number, failure }: &NoteTry) {
    let Some(failure) = failure else { return metrics::count_notification_try("delivered") };
    if *number >= NOTIFICATION_TRIES_MAX {
        tracing::error!(%job, failure, "a notification is abandoned after its last try");
        return metrics::count_notification_try("abandoned");
    }
    if *number == 1 {
        tracing::warn!(%job, failure, "a notification failed, and will be retried");
    }
    metrics::count_notification_try("failed");
}

#[cfg(test)]
mod tests;
