//! Proposes changes of the ledger. Checks that need no state run here, before anything is proposed (R8).

use quorla_client::{ErrorBody, ErrorCode, JobId, ReadLevel};
use quorla_consensus::Lane;
use quorla_ledger::{
    check_stateless,
    codec::{encode_command_of, raise_version},
    command::{self, Command},
    reply::{self, Refusal},
};

use crate::{answer::Dispatch, metrics, version};

/// What to do where something may be done and can't be seen (R9).
pub(super) const ASK_AGAIN: &str =
    "Repeating the request with the same ids is safe: the cluster remembers them for a day.";

impl Dispatch {
    /// Proposes a job or an array. If its idempotency key is known, another start time is no conflict: a delay counts
    /// from each submit, so a repeated submit has a later start time.
    pub(super) async fn change_once(&self, attempt: &str, command: &mut Command) -> Result<reply::Reply, ErrorBody> {
        let reply = self.propose(attempt, command).await?;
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
    async fn start_of(&self, attempt: &str, job: JobId) -> Result<Option<u64>, ErrorBody> {
        let spec = self.read(attempt, ReadLevel::Linearizable).await?.spec(job)?;
        Ok(spec.and_then(|spec| spec.not_before_ms))
    }

    /// Proposes a command; a refusal of the ledger becomes an error.
    pub(super) async fn change(&self, attempt: &str, command: &Command) -> Result<reply::Reply, ErrorBody> {
        done(attempt, self.propose(attempt, command).await?)
    }

    pub(super) async fn propose(&self, attempt: &str, command: &Command) -> Result<reply::Reply, ErrorBody> {
        check_stateless(command).map_err(|refusal| refusal.to_error(attempt))?;
        self.room.check(command).map_err(|refusal| {
            metrics::count_refused_for_disk();
            refusal.to_error(attempt)
        })?;
        let plain = encode_command_of(version::build(), command);
        if command.version_meant() > plain[0] {
            let mut meant = plain.clone();
            raise_version(&mut meant, command.version_meant());
            match self.consensus.propose(Lane::Client, meant).await {
                // A node of the cluster runs an older version. Until it is upgraded, the command has the older effect.
                Ok(reply::Reply::Refused(Refusal::CommandIsTooNew { .. })) => {}
                proposed => return proposed.map_err(|error| self.not_proposed(attempt, &error)),
            }
        }
        let proposed = self.consensus.propose(Lane::Client, plain).await;
        proposed.map_err(|error| self.not_proposed(attempt, &error))
    }

    /// The term in which this node leads, if it does: to be taken before a write.
    pub(super) fn term_led(&self) -> Option<u64> {
        let status = self.consensus.status();
        let status = status.borrow();
        status.is_leader().then_some(status.term)
    }

    /// The applied index here, once it includes a write that was answered just now (R13).
    ///
    /// A leader answers what it has applied. The answer to a forwarded write may be here before its entry, which a read
    /// index brings; where that fails the write is no less done, and the index is what there is.
    pub(super) async fn applied_since(&self, led: Option<u64>) -> u64 {
        if (led.is_none() || led != self.term_led())
            && let Err(error) = self.consensus.read(quorla_consensus::ReadLevel::Linearizable).await
        {
            tracing::debug!(%error, "a write was committed, but may not be applied on this node yet");
        }
        self.applied_index()
    }

    /// As [`Self::applied_since`], for an answer that tells how something stands after the write: where that can't be seen
    /// here, the caller repeats the request, which changes nothing and finds another node or time (R9).
    pub(super) async fn seen_since(&self, attempt: &str, led: Option<u64>) -> Result<u64, ErrorBody> {
        if led.is_some() && led == self.term_led() {
            return Ok(self.applied_index());
        }
        match self.consensus.read(quorla_consensus::ReadLevel::Linearizable).await {
            Ok(_) => Ok(self.applied_index()),
            Err(error) => Err(ErrorBody::new(
                ErrorCode::OutcomeUnknown,
                format!("{attempt}: the change was made, but this node can't read the result: {error}"),
            )
            .hint(ASK_AGAIN)),
        }
    }

    pub(super) fn applied_index(&self) -> u64 {
        *self.consensus.applied().borrow()
    }
}

fn done(attempt: &str, reply: reply::Reply) -> Result<reply::Reply, ErrorBody> {
    match reply {
        reply::Reply::Refused(refusal) => Err(refusal.to_error(attempt)),
        reply => Ok(reply),
    }
}
