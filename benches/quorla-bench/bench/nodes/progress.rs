//! Decides when the benchmark has waited long enough for a count to become complete.

use std::time::Duration;

use quorla_commands::fault::Fault;

/// A wait fails if its count has not risen for this long.
const QUIET_MAX: Duration = Duration::from_secs(120);
/// It also fails after this long, however steadily the count rises.
const WAIT_MAX: Duration = Duration::from_secs(20 * 60);

/// A count that must keep rising until it is complete.
pub(super) struct Progress {
    attempt: &'static str,
    all: u64,
    highest: u64,
    risen_at: Duration,
}

impl Progress {
    pub(super) fn new(attempt: &'static str, all: u32) -> Self {
        Self { attempt, all: all.into(), highest: 0, risen_at: Duration::ZERO }
    }

    /// `waited` is the time since the wait began. The error says how far the count got.
    pub(super) fn is_complete(&mut self, count: u64, waited: Duration) -> Result<bool, Fault> {
        if count >= self.all {
            return Ok(true);
        }
        if count > self.highest {
            self.highest = count;
            self.risen_at = waited;
        }
        if waited > WAIT_MAX.min(self.risen_at + QUIET_MAX) {
            let reached = format!("only {count} of {} after {} s", self.all, waited.as_secs());
            return Err(Fault::other(self.attempt, reached));
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_fails_when_its_count_stalls_or_rises_too_slowly() {
        let last_of = |looks: &[(u64, u64)]| {
            let mut progress = Progress::new("wait", 100);
            let mut last = Ok(false);
            for (count, seconds) in looks {
                last = progress.is_complete(*count, Duration::from_secs(*seconds));
            }
            last.map_err(|fault| fault.message)
        };
        assert_eq!(last_of(&[(5, 100), (5, 220)]), Ok(false));
        assert_eq!(last_of(&[(5, 100), (5, 221)]), Err("wait: only 5 of 100 after 221 s".to_owned()));
        assert_eq!(last_of(&[(5, 100), (6, 1_201)]), Err("wait: only 6 of 100 after 1201 s".to_owned()));
        assert_eq!(last_of(&[(5, 100), (100, 1_201)]), Ok(true));
    }
}
