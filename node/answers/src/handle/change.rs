//! Proposes changes of the ledger. Checks that need no state run here, before anything is proposed (R8).

use std::{iter::repeat_n, time::Duration};

use futures::TryFutureExt as _;
use quorla_api::{
    ErrorBody, ErrorCode, JobId, ReadLevel,
    version::{OLDEST_RELEASE, OLDEST_VERSION},
};
use quorla_consensus::{Lane, ProposeError, ReadError};
use quorla_ledger::{
    Ledger, check_stateless,
    codec::encode_command_of,
    command::{self, Command},
    limits::COMMAND_BYTES_MAX,
    reply::{self, Refusal},
};
use quorla_node_base::{metrics, version};

use super::LedgerHandle;
use crate::{
    result::{ApiResult, IndexedResult},
    scope::Scope,
};

/// The hint for a write that may have succeeded, but whose result can't be read (R9).
pub(crate) const ASK_AGAIN: &str =
    "Repeating the request with the same ids is safe: the cluster remembers them for a day.";

/// How long a write waits for the raise of the ledger, before its client is told to repeat it.
const RAISE_WAIT: Duration = Duration::from_secs(2);

impl LedgerHandle {
    /// R59: returns once the ledger uses a supported version, so that no request gets the effect of an older one.
    pub(crate) async fn wait_for_raise(&self, attempt: &str) -> ApiResult<()> {
        if !self.inspect(Ledger::needs_raise) {
            return Ok(());
        }
        // The replica may only be behind. Boxed, because every write would carry this rare future.
        Box::pin(self.reach(attempt, ReadLevel::Linearizable)).await?;
        let mut applied = self.0.consensus.applied();
        let raised = async { while self.inspect(Ledger::needs_raise) && applied.changed().await.is_ok() {} };
        if Box::pin(tokio::time::timeout(RAISE_WAIT, raised)).await.is_ok() {
            return Ok(());
        }
        let message = format!("{attempt}: the cluster's data is not raised to the version of {OLDEST_RELEASE} yet");
        let hint = format!("Stop all nodes that are older than {OLDEST_RELEASE}. A node's /readyz names them.");
        Err(ErrorBody::new(ErrorCode::Overloaded, message).hint(hint))
    }

    /// Proposes a command, and waits as [`Self::applied_after`] does. A refusal of the ledger becomes an error.
    pub(crate) async fn write(&self, attempt: &str, command: &Command) -> IndexedResult<reply::Reply> {
        self.applied_after(self.change(attempt, command)).await
    }

    /// As [`Self::write`], but waits as [`Self::visible_after`] does.
    pub(crate) async fn write_visibly(&self, attempt: &str, command: &Command) -> IndexedResult<reply::Reply> {
        self.visible_after(attempt, self.change(attempt, command)).await
    }

    /// Runs `write`, and then waits until this node has applied it (R13).
    ///
    /// A leader has applied whatever it answers. The reply to a forwarded write may arrive before its entry, so a read
    /// index follows. If that fails, the write has still succeeded, and the index is the newest one here.
    pub(crate) fn applied_after<T>(
        &self,
        write: impl Future<Output = ApiResult<T>>,
    ) -> impl Future<Output = IndexedResult<T>> {
        let led = self.term_led();
        // Not an `async fn`, whose future would hold `write` twice.
        write.and_then(move |done| async move {
            if let Err(error) = self.catch_up(led).await {
                tracing::debug!(%error, "a write was committed, but may not be applied on this node yet");
            }
            Ok((self.applied_index(), done))
        })
    }

    /// As [`Self::applied_after`], for an answer that reads the state after the write. If this node can't catch up, the
    /// outcome is unknown: the client repeats the request, which changes nothing (R9).
    pub(crate) fn visible_after<T>(
        &self,
        attempt: &str,
        write: impl Future<Output = ApiResult<T>>,
    ) -> impl Future<Output = IndexedResult<T>> {
        let led = self.term_led();
        write.and_then(move |done| async move {
            self.catch_up(led).await.map_err(|error| {
                let message = format!("{attempt}: the change was made, but this node can't read the result: {error}");
                ErrorBody::new(ErrorCode::OutcomeUnknown, message).hint(ASK_AGAIN)
            })?;
            Ok((self.applied_index(), done))
        })
    }

    /// Applies all that is committed, unless this node has led since before the write, in the term `led`.
    async fn catch_up(&self, led: Option<u64>) -> Result<(), ReadError> {
        if led.is_some() && led == self.term_led() {
            return Ok(());
        }
        self.0.consensus.read(quorla_consensus::ReadLevel::Linearizable).await.map(drop)
    }

    /// Proposes a job or an array. If its idempotency key is known, another start time is no conflict: a delay counts
    /// from each submit, so a repeated submit has a later start time.
    pub(crate) async fn change_once(&self, attempt: &str, command: &mut Command) -> ApiResult<reply::Reply> {
        let reply = self.propose(attempt, command).await?;
        self.finish_once(attempt, command, reply).await
    }

    /// The second half of [`Self::change_once`], for a command that has its reply.
    pub(crate) async fn finish_once(
        &self,
        attempt: &str,
        command: &mut Command,
        reply: reply::Reply,
    ) -> ApiResult<reply::Reply> {
        if let reply::Reply::Refused(Refusal::KeyConflicts { first }) = reply
            && let Command::Submit(command::Submit { spec, .. })
            | Command::SubmitArray(command::SubmitArray { spec, .. }) = command
            && spec.not_before_ms.is_some()
            && let Some(start_ms) = self.start_of(attempt, first).await?
        {
            spec.not_before_ms = Some(start_ms);
            return self.change(attempt, command).await;
        }
        done(attempt, reply)
    }

    /// The start time of a job, if the job is still kept and has one.
    async fn start_of(&self, attempt: &str, job: JobId) -> ApiResult<Option<u64>> {
        let spec = self.read(Scope::NODE, attempt, ReadLevel::Linearizable).await?.spec(job)?;
        Ok(spec.and_then(|spec| spec.not_before_ms))
    }

    /// Proposes a command; a refusal of the ledger becomes an error.
    pub(crate) async fn change(&self, attempt: &str, command: &Command) -> ApiResult<reply::Reply> {
        done(attempt, self.propose(attempt, command).await?)
    }

    /// Proposes at most 256 commands so that they are applied in this order, and returns an outcome for each. Those that fit
    /// into one entry go together. If an entry fails, no later one is proposed.
    ///
    /// # Errors
    /// If the first entry has failed, so that the request can be repeated as a whole.
    pub(crate) async fn propose_in_order(
        &self,
        attempt: &str,
        commands: &[&Command],
    ) -> ApiResult<Vec<ApiResult<reply::Reply>>> {
        let mut entries: Vec<Vec<Vec<u8>>> = Vec::new();
        let mut entry_bytes = 0;
        let mut refusals = Vec::new();
        for command in commands {
            let encoded = self.encode_for_all_nodes(attempt, command);
            refusals.push(encoded.as_ref().err().cloned());
            let Ok(bytes) = encoded else { continue };
            entry_bytes += bytes.len();
            match entries.last_mut().filter(|_| entry_bytes <= COMMAND_BYTES_MAX) {
                Some(entry) => entry.push(bytes),
                None => {
                    entry_bytes = bytes.len();
                    entries.push(vec![bytes]);
                }
            }
        }
        let mut replies = Vec::new();
        for entry in entries {
            let count = entry.len();
            match self.0.consensus.propose_many(Lane::Client, entry).await {
                Ok(each) => replies.extend(each.into_iter().map(Ok)),
                Err(error @ ProposeError::TooLarge { .. }) => replies.push(Err(self.not_proposed(attempt, &error))),
                Err(error) if replies.is_empty() => return Err(self.not_proposed(attempt, &error)),
                Err(error) => {
                    replies.extend(repeat_n(Err(self.not_proposed(attempt, &error)), count));
                    break;
                }
            }
        }
        let mut replies = replies.into_iter();
        let mut next = || replies.next().unwrap_or_else(|| Err(not_tried(attempt)));
        Ok(refusals.into_iter().map(|refusal| refusal.map_or_else(&mut next, Err)).collect())
    }

    /// Checks and encodes a command. It is refused unless all nodes know its version.
    fn encode_for_all_nodes(&self, attempt: &str, command: &Command) -> ApiResult<Vec<u8>> {
        let bytes = self.check_and_encode(attempt, command)?;
        let name = |ledger: &Ledger| ledger.node_without(bytes[0]).map(|node| node.record().name.clone());
        let older_node = (bytes[0] > OLDEST_VERSION).then(|| self.inspect(name)).flatten();
        older_node.map_or(Ok(bytes), |node| Err(Refusal::CommandIsTooNew { node }.to_error(attempt)))
    }

    fn check_and_encode(&self, attempt: &str, command: &Command) -> ApiResult<Vec<u8>> {
        check_stateless(command).map_err(|refusal| refusal.to_error(attempt))?;
        self.0.room.check(command).map_err(|refusal| {
            metrics::count_refused_for_disk();
            refusal.to_error(attempt)
        })?;
        Ok(encode_command_of(version::build(), command))
    }

    pub(crate) async fn propose(&self, attempt: &str, command: &Command) -> ApiResult<reply::Reply> {
        let proposed = self.0.consensus.propose(Lane::Client, self.check_and_encode(attempt, command)?).await;
        proposed.map_err(|error| self.not_proposed(attempt, &error))
    }

    /// The term in which this node leads, if it does.
    pub(crate) fn term_led(&self) -> Option<u64> {
        let status = self.0.consensus.status();
        let status = status.borrow();
        status.is_leader().then_some(status.term)
    }

    pub(crate) fn applied_index(&self) -> u64 {
        *self.0.consensus.applied().borrow()
    }
}

/// The error of a job that must not overtake an earlier one. Clients repeat both after it.
pub(crate) fn not_tried(attempt: &str) -> ErrorBody {
    let message = format!("{attempt}: it was not tried, because an earlier one of the same request has to be repeated");
    ErrorBody::new(ErrorCode::Overloaded, message).hint("Repeat them in their order.")
}

fn done(attempt: &str, reply: reply::Reply) -> ApiResult<reply::Reply> {
    match reply {
        reply::Reply::Refused(refusal) => Err(refusal.to_error(attempt)),
        reply => Ok(reply),
    }
}
