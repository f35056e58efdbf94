//! Tracks how far the live readers of an attempt's output have read. Pure; time is passed in.
//!
//! Readers are anonymous. A reader is expected to return at the sequence where its last page ended. If it does not
//! return in time, it is no longer waited for.

use std::collections::BTreeMap;

use tokio::time::Instant;

/// The positions of the live readers of one attempt's output.
#[derive(Debug, Default)]
pub(super) struct Readers {
    /// The sequences at which readers are expected to continue, each with a deadline.
    places: BTreeMap<u64, Instant>,
}

impl Readers {
    /// Notes that a reader asks, or will ask, for output from this sequence on.
    pub(super) fn expect(&mut self, from: u64, now: Instant, until: Instant) {
        self.places.retain(|_, until| *until > now);
        self.places.insert(from, until);
    }

    /// Notes that a reader got all records in `from..next`.
    pub(super) fn go_on(&mut self, from: u64, next: u64, until: Instant) {
        self.places.remove(&from);
        self.places.insert(next, until);
    }

    /// The deadline for readers that have not read everything before this sequence.
    pub(super) fn expected_before(&self, sequence: u64) -> Option<Instant> {
        self.places.range(..sequence).map(|(_, until)| *until).max()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn who_is_behind_is_expected_for_a_while_and_then_forgotten() {
        let begin = Instant::now();
        let at = |seconds| begin + Duration::from_secs(seconds);
        let mut readers = Readers::default();
        assert_eq!(readers.expected_before(9), None, "nobody reads");
        readers.expect(1, at(0), at(5));
        readers.go_on(1, 4, at(6));
        readers.expect(8, at(2), at(7));
        assert_eq!(readers.expected_before(4), None, "they have read all of it");
        assert_eq!(readers.expected_before(5), Some(at(6)));
        assert_eq!(readers.expected_before(9), Some(at(7)), "the last of them");
        readers.expect(8, at(6), at(11));
        assert_eq!(readers.expected_before(5), None, "it did not come back");
    }
}
