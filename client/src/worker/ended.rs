//! What follows the return of a function, before its end is reported.

use std::sync::PoisonError;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorla_api::{CallEnd, CallOutcome, Saved, sets_in};

use super::job::CallContext;

/// How long the end of a function waits for its last output to be sent.
const FLUSH_WITHIN: Duration = Duration::from_secs(10);

/// A call whose function has returned.
pub(super) struct EndedCall {
    pub(super) end: CallEnd,
    pub(super) has_seen_stop: bool,
    pub(super) at_ms: u64,
}

impl EndedCall {
    /// Sends the last output, reports steps that were left out, and adds what the function has noted.
    pub(super) async fn of(ticket: &CallContext, mut end: CallEnd, at_ms: u64) -> Self {
        let has_seen_stop = ticket.notes.has_seen_stop.load(Ordering::Relaxed);
        let has_returned = end.outcome != CallOutcome::GivenUp && !has_seen_stop;
        let last_words = async {
            if has_returned {
                ticket.writer.flush().await;
            }
            ticket.writer.close().await;
            if has_returned && let Err(error) = ticket.replay.close(ticket.writer.client()).await {
                tracing::debug!(%error, "steps that were left out are not reported");
            }
        };
        // That takes time, and the lease may run out meanwhile.
        let _ = tokio::time::timeout(FLUSH_WITHIN, last_words).await;
        end.saved = ticket.files.saved().filter(|_| matches!(end.outcome, CallOutcome::Done(_)));
        let next_input = ticket.notes.next_input.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(input) = next_input.filter(|_| matches!(end.outcome, CallOutcome::Done(_))) {
            // The files in the next input are kept, not those in the result.
            let result_sets = sets_in(input.as_bytes());
            end.outcome = CallOutcome::Done(input);
            end.continues = true;
            end.saved = (!result_sets.is_empty()).then(|| Box::new(Saved { result_sets, ..Saved::default() }));
        }
        end.state = ticket.memory.changed();
        end.progress = ticket.notes.progress.lock().unwrap_or_else(PoisonError::into_inner).take().map(Box::new);
        Self { end, has_seen_stop, at_ms }
    }
}
