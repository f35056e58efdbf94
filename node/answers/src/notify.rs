//! The leader posts the notifications that are due, and records each try in the ledger, which sets the time of the next one.
//!
//! A try is recorded after it was made. If the leader dies in between, the next leader repeats it: at least once.

mod message;
mod post;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{FutureExt as _, StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use quorla_actors::leader_tasks::LeaderTask;
use quorla_api::{
    Diagnosis, JobId, JobRequest, NotificationState, NotificationTry, NotificationView, Notify, NotifyFormat,
    ReadLevel, words::shell_words,
};
use quorla_consensus::Lane;
use quorla_ledger::{
    Command, Ledger, Reply,
    codec::encode_command_of,
    limits::NOTIFICATION_TRIES_MAX,
    notification::{NoteTry, PendingNotification},
    record::JobRecord,
    spec::{JobSpec, Restart},
    tables,
    units::Millis,
};
use quorla_node_base::{clock::SystemClock, metrics, version};
use quorla_node_network::trust::Trust;
use tokio::time::sleep;

use crate::{
    About, handle::LedgerHandle, parts::Parts, reading::Reading, result::ApiResult, scope::Scope, secret::secret_value,
    view::diagnosis::diagnose,
};

use post::{Failure, PostInputs, Poster};

const ATTEMPT: &str = "post a notification";
/// How often the leader looks for due notifications. Looking after each entry would slow down all other jobs.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// The pause before repeating a try that could not be recorded.
const UNRECORDED_PAUSE: Duration = Duration::from_secs(5);
/// Tries in progress. Half of them are reserved for receivers that have none yet, so that slow receivers can't take all.
const IN_PROGRESS_MAX: usize = 128;
/// Tries in progress for one receiver.
const IN_PROGRESS_PER_RECEIVER_MAX: usize = 8;

/// After a `Retry-After`, the other notifications for that receiver wait too, but at most this long: a host such as
/// Slack's has many URLs, and one of them must not hold up the others for hours.
const HOLD_MAX: Millis = Millis(60_000);

/// What the leader is doing about each receiver.
#[derive(Default)]
struct InProgress {
    /// The tries, with their receivers.
    tries: BTreeMap<JobId, String>,
    /// Receivers that get no try until this time.
    held: BTreeMap<String, Millis>,
}

/// Posts the notifications of ended jobs.
pub(crate) struct Notifier {
    ledger: LedgerHandle,
    about: Arc<About>,
    trust: Trust,
    poster: Poster,
}

impl Notifier {
    pub(crate) fn new(parts: &Parts) -> Self {
        let poster = Poster::new(parts.about.notify.clone(), parts.about.cluster_name.clone());
        Self { ledger: parts.ledger.clone(), about: Arc::clone(&parts.about), trust: parts.trust.clone(), poster }
    }

    async fn post_notifications(&self) {
        let mut in_progress = InProgress::default();
        let mut tries = FuturesUnordered::new();
        loop {
            let now = self.ledger.time();
            metrics::set_pending_notifications(self.ledger.inspect(Ledger::pending_notifications));
            for job in self.ledger.inspect(|ledger| in_progress.add_due(ledger, now)) {
                tries.push(self.try_or_pause(job).map(move |retry_after_ms| (job, retry_after_ms)));
            }
            tokio::select! {
                Some((job, retry_after_ms)) = tries.next() => in_progress.end(job, retry_after_ms, self.ledger.time()),
                () = sleep(LOOK_EVERY) => {}
            }
        }
    }

    /// Returns the delay that the receiver has asked for.
    async fn try_or_pause(&self, job: JobId) -> Option<u64> {
        match self.try_and_record(job).await {
            Ok(retry_after_ms) => retry_after_ms,
            Err(error) => {
                tracing::debug!(%job, error = error.message, "a try of a notification was not recorded");
                sleep(UNRECORDED_PAUSE).await;
                None
            }
        }
    }

    async fn try_and_record(&self, job: JobId) -> ApiResult<Option<u64>> {
        // This read fails on a leader that has lost its majority, so such a leader posts nothing.
        let (pending, question, diagnosis) = {
            let reading = self.ledger.read(Scope::NODE, ATTEMPT, ReadLevel::Linearizable).await?;
            let Some(pending) = reading.pending_notification(job)? else { return Ok(None) };
            let question = reading.question_to_post(&pending)?;
            (pending, question, diagnose(&reading, job)?)
        };
        let failure = match question {
            Ok(question) => self.try_once(&pending, question, diagnosis).await.err(),
            Err(failure) => Some(failure),
        };
        let retry_after_ms = failure.as_ref().and_then(|failure| failure.retry_after_ms);
        let tried = NoteTry {
            job,
            number: pending.next_try(),
            retry_after_ms,
            is_final: failure.as_ref().is_some_and(|failure| failure.is_final),
            failure: failure.map(|failure| failure.reason),
        };
        report(&tried);
        let command = encode_command_of(version::build(), &Command::Notification(tried));
        match self.ledger.consensus().propose(Lane::Owner, command).await {
            Ok(Reply::Refused(refusal)) => Err(refusal.to_error(ATTEMPT)),
            Ok(_) => Ok(retry_after_ms),
            Err(error) => Err(self.ledger.not_proposed(ATTEMPT, &error)),
        }
    }

    async fn try_once(
        &self,
        pending: &PendingNotification,
        question: Option<String>,
        diagnosis: Option<Diagnosis>,
    ) -> Result<(), Failure> {
        // Each team signs with a secret of its own, so that none can imitate the notifications of another.
        let team = pending.job.team();
        let signing =
            secret_value(&self.trust, team, &self.about.notify.secret).await.map_err(|error| error.message)?;
        let secret = match &pending.notify().options.secret {
            Some(name) => secret_value(&self.trust, team, name).await.map_err(|error| error.message)?,
            None => None,
        };
        self.poster.post(pending, &PostInputs { signing, secret, question, diagnosis }, SystemClock.wall_ms()).await
    }
}

impl LeaderTask for Notifier {
    fn name(&self) -> &'static str {
        "notifications"
    }

    fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.post_notifications())
    }

    fn reset(&self) {
        metrics::set_pending_notifications(0);
    }
}

/// Why the notifications of a job would fail with the configuration of this node.
pub(super) fn notify_warnings(about: &About, reading: &Reading, job: &JobRequest) -> ApiResult<Vec<String>> {
    let options = job.notify_options();
    let Some(notify) = Notify::of(job.notify.as_deref(), options.as_ref()) else { return Ok(Vec::new()) };
    let config = &about.notify;
    let mut reasons = Vec::new();
    let mut format = notify.options.format;
    if let Some(url) = notify.public_url() {
        reasons.extend(config.allowed(url).err());
        format = url.parse().ok().map(|url| post::format_of(notify, &url));
    } else if config.hosts.is_empty() {
        reasons.push("no host is allowed: add that of the URL to notify.hosts in cluster.toml".to_owned());
    }
    if format == Some(NotifyFormat::Json) && !reading.has_secret(&config.secret)? {
        reasons.push(post::secret_is_missing(&config.secret));
    }
    Ok(reasons.into_iter().map(|reason| format!("notifications will fail, because {reason}")).collect())
}

impl Reading {
    /// The notification of a job, if its end or its question has one.
    pub(super) fn notification(&self, job: &JobRecord) -> ApiResult<Option<NotificationView>> {
        if !job.notifies_of_end() && !job.notifies_as_question() {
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

    /// The text of the question, if the notification is about one. A question that has ended is not tried again.
    fn question_to_post(&self, pending: &PendingNotification) -> ApiResult<Result<Option<String>, Failure>> {
        if pending.job.state.is_ended() {
            return Ok(Ok(None));
        }
        let is_open = self.job(pending.job.id)?.is_some_and(|job| !job.state.is_ended());
        let spec: Option<JobSpec> = self.record(&tables::spec(pending.job.id))?;
        Ok(match spec.filter(|_| is_open || pending.tries.is_empty()) {
            // A step that must not run twice asks whether it has run.
            Some(spec) if spec.restart == Restart::Never => {
                Ok(Some(format!("done? {}", shell_words(&spec.program.command))))
            }
            Some(spec) => Ok(Some(spec.program.command.concat())),
            None => Err(Failure { is_final: true, ..Failure::from("the question is no longer open".to_owned()) }),
        })
    }

    fn pending_notification(&self, job: JobId) -> ApiResult<Option<PendingNotification>> {
        self.record(&tables::notification(job))
    }
}

impl InProgress {
    /// Adds the due notifications for which there is room, and returns their jobs.
    fn add_due(&mut self, ledger: &Ledger, now: Millis) -> Vec<JobId> {
        let mut added = Vec::new();
        self.held.retain(|_, until| now < *until);
        let due = ledger.due_notifications(now).filter(|(receiver, _)| !self.held.contains_key(*receiver));
        for (receiver, jobs) in due.take(IN_PROGRESS_MAX) {
            let mut count = self.tries.values().filter(|other| *other == receiver).count();
            for job in jobs {
                let total_max = if count == 0 { IN_PROGRESS_MAX } else { IN_PROGRESS_MAX / 2 };
                if count >= IN_PROGRESS_PER_RECEIVER_MAX || self.tries.len() >= total_max {
                    break;
                }
                if self.tries.insert(job, receiver.to_owned()).is_none() {
                    added.push(job);
                    count += 1;
                }
            }
        }
        added
    }

    fn end(&mut self, job: JobId, retry_after_ms: Option<u64>, now: Millis) {
        if let Some((receiver, ms)) = self.tries.remove(&job).zip(retry_after_ms) {
            self.held.insert(receiver, now.after(Millis(ms).min(HOLD_MAX)));
        }
    }
}

/// Counts a try, and logs the first and the last failure.
fn report(NoteTry { job, number, failure, is_final, .. }: &NoteTry) {
    let Some(failure) = failure else { return metrics::count_notification_try("delivered") };
    if *is_final || *number >= NOTIFICATION_TRIES_MAX {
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
