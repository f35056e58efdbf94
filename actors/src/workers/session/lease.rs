//! What a worker was told of its agent's lease: so long it may go on with what it has (R16).
//!
//! Pure; all times are of the node's boot-time clock. The worker counts from when it asked, so it stops no later than
//! the lease ends, and whoever heard nothing from it until then knows that all its calls have stopped. I5 stands on
//! that: no answer gives more than the lease, and one that is over is never given again.

use quorla_ledger::units::Millis;

/// See the module.
#[derive(Clone, Copy, Debug)]
pub(super) struct WorkerLease {
    /// The agent's lease ends then.
    agent_until: Millis,
    /// What the last answer told of it.
    granted_until: Millis,
    /// By then half of that is used.
    renew_at: Millis,
    /// The worker must have asked again by then.
    expires_at: Millis,
}

impl WorkerLease {
    /// Nothing is told yet; the worker has until then to ask.
    pub(super) const fn expected_by(at: Millis) -> Self {
        Self { agent_until: Millis(0), granted_until: Millis(0), renew_at: Millis(0), expires_at: at }
    }

    /// The agent's lease goes on until then.
    pub(super) const fn extend(&mut self, until: Millis) {
        self.agent_until = until;
    }

    /// The worker is still there, though it was told nothing new.
    pub(super) fn keep_alive_until(&mut self, at: Millis, now: Millis) {
        if !self.is_expired(now) {
            self.expires_at = self.expires_at.max(at);
        }
    }

    /// What an answer at `now` tells who asked at `asked_at`: for so long from its question it may go on.
    pub(super) fn grant(&mut self, polled_at: Millis, now: Millis) -> Millis {
        self.granted_until = self.agent_until;
        self.renew_at = now.after(Millis(self.agent_until.since(now).0 / 2));
        self.grant_to_superseded(polled_at)
    }

    /// The same to a question that was asked anew since: most likely nobody hears it, so the worker is told as soon as if
    /// it had not been said, and is waited for as if it had.
    pub(super) fn grant_to_superseded(&mut self, polled_at: Millis) -> Millis {
        self.expires_at = self.expires_at.max(self.agent_until);
        self.agent_until.since(polled_at)
    }

    /// When a question that waits is to be answered, so that the worker hears of more in time; nothing while there is
    /// no more.
    pub(super) fn due_at(&self) -> Option<Millis> {
        (self.granted_until < self.agent_until).then_some(self.renew_at)
    }

    /// How long the worker may still be silent.
    pub(super) const fn remaining(&self, now: Millis) -> Millis {
        self.expires_at.since(now)
    }

    /// Whether it has been silent for too long.
    pub(super) fn is_expired(&self, now: Millis) -> bool {
        self.expires_at <= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LATE: u64 = 13_000;

    #[test]
    fn a_worker_is_told_no_more_than_the_lease_counted_from_its_question() {
        let mut lease = WorkerLease::expected_by(Millis(5_000));
        lease.extend(Millis(10_000));
        assert_eq!(lease.due_at(), Some(Millis(0)), "the first lease is told at once");
        assert_eq!(lease.grant(Millis(1_000), Millis(4_000)), Millis(9_000));
        assert_eq!(lease.due_at(), None, "there is no more to tell");
        lease.extend(Millis(LATE));
        assert_eq!(lease.due_at(), Some(Millis(7_000)), "half of what was left at the answer");
        assert_eq!(lease.grant(Millis(LATE), Millis(LATE)), Millis(0));
    }

    #[test]
    fn what_a_lost_question_is_told_puts_off_nothing_but_the_end() {
        let mut lease = WorkerLease::expected_by(Millis(5_000));
        lease.extend(Millis(10_000));
        lease.grant(Millis(0), Millis(0));
        lease.extend(Millis(LATE));
        assert_eq!(lease.grant_to_superseded(Millis(0)), Millis(LATE));
        assert_eq!(lease.due_at(), Some(Millis(5_000)), "the worker may know of 10 s alone");
        assert_eq!(lease.remaining(Millis(0)), Millis(LATE), "and it may know of more");
    }

    #[test]
    fn silence_counts_from_the_end_of_what_was_told() {
        let mut lease = WorkerLease::expected_by(Millis(5_000));
        assert!(!lease.is_expired(Millis(4_999)) && lease.is_expired(Millis(5_000)), "it never asked");
        lease.extend(Millis(10_000));
        assert!(lease.is_expired(Millis(5_000)), "a lease that nobody was told of changes nothing");
        lease.grant(Millis(0), Millis(4_000));
        lease.extend(Millis(LATE));
        assert_eq!(lease.remaining(Millis(4_000)), Millis(6_000));
        assert!(lease.is_expired(Millis(10_000)));
        lease.keep_alive_until(Millis(LATE), Millis(10_000));
        assert!(lease.is_expired(Millis(10_000)), "what is over stays over");
    }
}
