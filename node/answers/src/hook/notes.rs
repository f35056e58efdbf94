//! Counts refused deliveries in the history of their definition.
//!
//! Any sender can cause a refusal, so a node proposes at most one note for each definition and reason within
//! [`HOOK_NOTE_EVERY_MS`]. The first refusal is noted at once, and those that follow are noted together.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use quorla_api::{SkipReason, TeamId, limits::HOOK_NOTE_EVERY_MS};
use quorla_ledger::command::{Command, DefinitionCommand};
use quorla_node_base::clock::SystemClock;
use quorla_node_network::hook::ATTEMPT;

use crate::hook::HookAnswers;

/// Notes that one node proposes within [`HOOK_NOTE_EVERY_MS`], for all definitions.
const RECENT_NOTES_MAX: usize = 1_024;
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The notes that this node has recently proposed.
#[derive(Default)]
pub(crate) struct RecentNotes(Mutex<Vec<RecentNote>>);

#[derive(Clone)]
struct RecentNote {
    team: TeamId,
    name: String,
    reason: SkipReason,
    at_ms: u64,
    /// Refusals since then.
    unnoted: u64,
}

impl HookAnswers {
    /// Notes the refusals that were held back. Never returns.
    pub(crate) async fn count_refused_hooks(self) {
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            for note in self.hook_notes.take_due(SystemClock.boot_ms()) {
                self.propose_note(note.team, note.name, note.reason, note.unnoted).await;
            }
        }
    }

    pub(super) async fn note_refused(&self, team: TeamId, name: String, reason: SkipReason) {
        if self.hook_notes.admit(team, &name, reason, SystemClock.boot_ms()) {
            self.propose_note(team, name, reason, 1).await;
        }
    }

    async fn propose_note(&self, team: TeamId, name: String, reason: SkipReason, count: u64) {
        tracing::warn!(definition = name, ?reason, count, "a webhook was refused");
        let more = count - 1;
        let command = Command::Definition(Box::new(DefinitionCommand::NoteDropped { name, reason, more, team }));
        if let Err(error) = self.ledger.change(ATTEMPT, &command).await {
            tracing::warn!(error = error.message, "a refused webhook is missing in the history of its definition");
        }
    }
}

impl RecentNotes {
    /// Counts a refusal. Returns whether it is to be noted at once.
    fn admit(&self, team: TeamId, name: &str, reason: SkipReason, now_ms: u64) -> bool {
        let mut notes = self.notes();
        if let Some(note) =
            notes.iter_mut().find(|note| note.team == team && note.name == name && note.reason == reason)
        {
            note.unnoted += 1;
            return false;
        }
        let has_room = notes.len() < RECENT_NOTES_MAX;
        if has_room {
            notes.push(RecentNote { team, name: name.to_owned(), reason, at_ms: now_ms, unnoted: 0 });
        }
        has_room
    }

    /// The notes whose period is over, and that have counted refusals. Each begins a new period.
    fn take_due(&self, now_ms: u64) -> Vec<RecentNote> {
        let mut due = Vec::new();
        self.notes().retain_mut(|note| {
            if now_ms < note.at_ms + HOOK_NOTE_EVERY_MS {
                return true;
            }
            let has_counted = note.unnoted > 0;
            due.extend(has_counted.then(|| note.clone()));
            note.at_ms = now_ms;
            note.unnoted = 0;
            has_counted
        });
        due
    }

    fn notes(&self) -> MutexGuard<'_, Vec<RecentNote>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_of_each_definition_is_noted_once_in_a_period_and_no_refusal_is_lost() {
        let notes = RecentNotes::default();
        let due = |now_ms| notes.take_due(now_ms).iter().map(|note| note.unnoted).collect::<Vec<_>>();
        for (name, reason, expected) in [
            ("a", SkipReason::SignatureIsWrong, true),
            ("a", SkipReason::Paused, true),
            ("b", SkipReason::SignatureIsWrong, true),
            ("a", SkipReason::SignatureIsWrong, false),
            ("a", SkipReason::SignatureIsWrong, false),
        ] {
            assert_eq!(notes.admit(TeamId::DEFAULT, name, reason, 0), expected, "{name}");
        }
        assert!(due(HOOK_NOTE_EVERY_MS - 1).is_empty());
        assert_eq!(due(HOOK_NOTE_EVERY_MS), [2]);
        assert!(notes.admit(TeamId::DEFAULT, "b", SkipReason::SignatureIsWrong, HOOK_NOTE_EVERY_MS));
        assert!(!notes.admit(TeamId::DEFAULT, "a", SkipReason::SignatureIsWrong, HOOK_NOTE_EVERY_MS));
        assert_eq!(due(2 * HOOK_NOTE_EVERY_MS), [1]);
    }
}
