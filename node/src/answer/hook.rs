//! Verifies a webhook with the secret of its definition, and starts the run. It is accepted only once a majority has the run.

use std::sync::{Mutex, PoisonError};

use quorla_client::limits::{HOOK_NOTE_EVERY_MS, KEY_BYTES_MAX};
use quorla_client::{ErrorBody, ErrorCode, HookScheme, Payload, ReadLevel, SkipReason, Trigger};
use quorla_ledger::command::{Command, DefinitionCommand, Delivery};
use quorla_ledger::definition::DefinitionRefusal;
use quorla_ledger::reply::{Refusal, Reply};

use crate::answer::Dispatch;
use crate::clock::SystemClock;
use crate::hook::scheme::Content;
use crate::hook::{ATTEMPT, HookOutcome, HookRequest};

/// Notes that one node proposes within [`HOOK_NOTE_EVERY_MS`], for all definitions.
const RECENT_NOTES_MAX: usize = 1_024;

/// The refused deliveries that this node has recently noted. A body above the limit can't be verified, so without this limit
/// any sender could fill the Raft log.
#[derive(Default)]
pub(super) struct RecentNotes(Mutex<Vec<RecentNote>>);

struct RecentNote {
    name: String,
    reason: SkipReason,
    at_ms: u64,
}

impl Dispatch {
    pub(crate) async fn deliver(self, request: HookRequest) -> Result<HookOutcome, ErrorBody> {
        if self.is_closing() {
            return Err(self.shutting_down(ATTEMPT));
        }
        let definition = self.read(ATTEMPT, ReadLevel::Linearizable).await?.definition(&request.name)?;
        let Some(Trigger::Hook(hook)) = definition.and_then(|definition| definition.on) else {
            let message = format!("{ATTEMPT}: no definition with a webhook has this name");
            return Err(ErrorBody::new(ErrorCode::NotFound, message).hint("`quorla definition list` shows the names."));
        };
        let Some(secret) = self.secret_value(&hook.secret).await?.filter(|secret| !secret.is_empty()) else {
            return Ok(HookOutcome::SecretIsMissing);
        };
        match request.verify(hook.scheme, &secret, SystemClock.wall_ms()) {
            Err(why) => Ok(HookOutcome::Unverified(why)),
            Ok(Content::Test(text)) => Ok(HookOutcome::Tested(text)),
            Ok(Content::TooLarge) => {
                self.note_refused(request.name, SkipReason::BodyIsTooLarge).await;
                Ok(HookOutcome::BodyIsTooLarge)
            }
            Ok(Content::Delivery { id, event }) => {
                let HookRequest { name, body, default_id, .. } = request;
                let input = body.map(Payload::into_bytes).expect("a verified delivery has a body");
                let delivery = Delivery { name, id: id.or(Some(default_id)), event, input, seed: rand::random() };
                self.propose_delivery(delivery, hook.scheme).await
            }
        }
    }

    async fn propose_delivery(&self, delivery: Delivery, scheme: HookScheme) -> Result<HookOutcome, ErrorBody> {
        let is_invalid = |text: &String| !(1..=KEY_BYTES_MAX).contains(&text.len()) || text.contains(char::is_control);
        if delivery.id.iter().chain(&delivery.event).any(is_invalid) {
            let hint = format!("Use 1 to {KEY_BYTES_MAX} bytes without control characters.");
            return Err(
                ErrorBody::new(ErrorCode::InvalidRequest, format!("{ATTEMPT}: its id or event is invalid")).hint(hint)
            );
        }
        let name = delivery.name.clone();
        match self.propose(ATTEMPT, &Command::Definition(Box::new(DefinitionCommand::Deliver(delivery)))).await? {
            Reply::Submitted { job } => Ok(HookOutcome::Accepted { job, is_silent: scheme == HookScheme::Slack }),
            Reply::Refused(Refusal::Definition(DefinitionRefusal::IsPaused)) => {
                self.note_refused(name, SkipReason::Paused).await;
                Ok(HookOutcome::Paused)
            }
            Reply::Refused(refusal) => {
                let error = refusal.to_error(ATTEMPT);
                match error.code {
                    ErrorCode::Overloaded => self.note_refused(name, SkipReason::ClusterIsFull).await,
                    ErrorCode::QuotaExceeded => self.note_refused(name, SkipReason::QuotaIsUsed).await,
                    _ => {}
                }
                Err(error)
            }
            other => Err(ErrorBody::new(ErrorCode::Internal, format!("{ATTEMPT}: the ledger answered {other:?}"))),
        }
    }

    async fn note_refused(&self, name: String, reason: SkipReason) {
        if !self.hook_notes.admit(&name, reason, SystemClock.boot_ms()) {
            return;
        }
        tracing::warn!(definition = name, ?reason, "a webhook was refused");
        let command = Command::Definition(Box::new(DefinitionCommand::NoteDropped { name, reason }));
        if let Err(error) = self.change(ATTEMPT, &command).await {
            tracing::warn!(error = error.message, "a refused webhook is missing in the history of its definition");
        }
    }
}

impl RecentNotes {
    fn admit(&self, name: &str, reason: SkipReason, now_ms: u64) -> bool {
        let mut notes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        notes.retain(|note| now_ms < note.at_ms + HOOK_NOTE_EVERY_MS);
        if notes.len() >= RECENT_NOTES_MAX || notes.iter().any(|note| note.name == name && note.reason == reason) {
            return false;
        }
        notes.push(RecentNote { name: name.to_owned(), reason, at_ms: now_ms });
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_of_each_definition_is_noted_once_in_a_period() {
        let notes = RecentNotes::default();
        for (name, reason, now_ms, expected) in [
            ("a", SkipReason::BodyIsTooLarge, 0, true),
            ("a", SkipReason::Paused, 1, true),
            ("b", SkipReason::BodyIsTooLarge, 1, true),
            ("a", SkipReason::BodyIsTooLarge, HOOK_NOTE_EVERY_MS - 1, false),
            ("a", SkipReason::BodyIsTooLarge, HOOK_NOTE_EVERY_MS, true),
        ] {
            assert_eq!(notes.admit(name, reason, now_ms), expected, "{name} at {now_ms}");
        }
    }
}
