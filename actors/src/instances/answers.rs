//! How an instance has answered the requests of the gateway: for the judgement of canaries, and to notice a hang (R117).
//!
//! Reads no clock.

use std::time::Duration;

use quorla_ledger::service::FailureCounts;
use tokio::time::Instant;

/// The results of the gateway's requests to one instance.
#[derive(Debug, Default)]
pub(super) struct Answers {
    pub(super) tally: FailureCounts,
    /// Requests that have ended without a response since the last response, and when the first of them was sent.
    silence: Option<(u32, Instant)>,
}

impl Answers {
    pub(super) fn note_response(&mut self, is_error: bool) {
        self.tally.count(is_error);
        self.end_silence();
    }

    /// A request whose client has left early says nothing about the version, so it is not in the tally.
    pub(super) fn note_silence(&mut self, sent: Instant, has_failed: bool) {
        if has_failed {
            self.tally.count(true);
        }
        let (requests, since) = self.silence.unwrap_or((0, sent));
        self.silence = Some((requests.saturating_add(1), since));
    }

    pub(super) const fn end_silence(&mut self) {
        self.silence = None;
    }

    /// Whether so many requests in a row got no response, and there has been none for the time that one may take.
    pub(super) fn is_silent(&self, requests_min: u32, timeout: Duration, now: Instant) -> bool {
        self.silence.is_some_and(|(requests, since)| requests >= requests_min && since + timeout <= now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_needs_enough_requests_and_enough_time_and_ends_with_any_response() {
        let timeout = Duration::from_secs(60);
        let sent = Instant::now();
        let mut answers = Answers::default();
        answers.note_silence(sent, false);
        assert!(!answers.is_silent(2, timeout, sent + timeout));
        answers.note_silence(sent, true);
        assert!(answers.is_silent(2, timeout, sent + timeout) && !answers.is_silent(2, timeout, sent));
        answers.note_response(true);
        assert!(!answers.is_silent(2, timeout, sent + timeout));
        assert_eq!(answers.tally, FailureCounts { ended: 2, failed: 2 });
    }
}
