//! The part of its agent's lease that was granted to a worker, which may run calls only until the grant ends (R16).
//!
//! Pure; all times are on the node's boot-time clock. A grant is a duration, from the arrival of a poll to the end of
//! the agent's lease. The worker counts it from when it sent the poll, which is earlier, so it stops no later than that
//! lease ends. If it has not polled again by then, the node can therefore treat all its calls as stopped.
//!
//! I5 depends on two rules: no grant exceeds the agent's lease, and nothing is granted after expiry. For the second,
//! the session checks `is_expired` before each grant.

use quorla_ledger::units::Millis;

/// The lease of one worker.
#[derive(Clone, Copy, Debug)]
pub(super) struct WorkerLease {
    /// When the agent's lease ends.
    agent_until: Millis,
    /// The end of the last grant to a poll that was not superseded.
    granted_until: Millis,
    /// When half of that grant is used up, counted from its reply.
    renew_at: Millis,
    /// When the session expires: the latest end of any grant, or the deadline for the first poll if that is later.
    expires_at: Millis,
}

impl WorkerLease {
    /// A lease without a grant, which expires at `at` unless the worker polls.
    pub(super) const fn expected_by(at: Millis) -> Self {
        Self { agent_until: Millis(0), granted_until: Millis(0), renew_at: Millis(0), expires_at: at }
    }

    /// Notes that the agent's lease now ends at `until`. The expiry moves only with the next grant.
    pub(super) const fn extend(&mut self, until: Millis) {
        self.agent_until = until;
    }

    /// Postpones the expiry to at least `at` without a grant. An expired lease stays expired.
    pub(super) fn keep_alive_until(&mut self, at: Millis, now: Millis) {
        if !self.is_expired(now) {
            self.expires_at = self.expires_at.max(at);
        }
    }

    /// Grants the agent's lease in a reply at `now`. Returns how long the worker may run, counted from `polled_at`.
    pub(super) fn grant(&mut self, polled_at: Millis, now: Millis) -> Millis {
        self.granted_until = self.agent_until;
        self.renew_at = now.after(Millis(self.agent_until.since(now).0 / 2));
        self.grant_to_superseded(polled_at)
    }

    /// Grants the agent's lease to a poll that a newer one has superseded. The worker may or may not receive this
    /// reply, so both cases are covered: the expiry moves as if it did, and the next grant stays due as if it did not.
    pub(super) fn grant_to_superseded(&mut self, polled_at: Millis) -> Millis {
        self.expires_at = self.expires_at.max(self.agent_until);
        self.agent_until.since(polled_at)
    }

    /// When a waiting poll must be answered, so that the worker learns of a longer lease in time. `None` if there is no
    /// longer lease to grant.
    pub(super) fn due_at(&self) -> Option<Millis> {
        (self.granted_until < self.agent_until).then_some(self.renew_at)
    }

    /// The time until the lease expires.
    pub(super) const fn remaining(&self, now: Millis) -> Millis {
        self.expires_at.since(now)
    }

    /// Whether the worker has failed to get a new grant in time.
    pub(super) fn is_expired(&self, now: Millis) -> bool {
        self.expires_at <= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LATE: u64 = 13_000;

    #[test]
    fn a_grant_is_the_agents_lease_counted_from_the_poll() {
        let mut lease = WorkerLease::expected_by(Millis(5_000));
        lease.extend(Millis(10_000));
        assert_eq!(lease.due_at(), Some(Millis(0)), "the first lease is granted at once");
        assert_eq!(lease.grant(Millis(1_000), Millis(4_000)), Millis(9_000));
        assert_eq!(lease.due_at(), None, "there is no more to grant");
        lease.extend(Millis(LATE));
        assert_eq!(lease.due_at(), Some(Millis(7_000)), "half of what was left at the reply");
        assert_eq!(lease.grant(Millis(LATE), Millis(LATE)), Millis(0));
    }

    #[test]
    fn a_grant_to_a_superseded_poll_postpones_only_the_expiry() {
        let mut lease = WorkerLease::expected_by(Millis(5_000));
        lease.extend(Millis(10_000));
        lease.grant(Millis(0), Millis(0));
        lease.extend(Millis(LATE));
        assert_eq!(lease.grant_to_superseded(Millis(0)), Millis(LATE));
        assert_eq!(lease.due_at(), Some(Millis(5_000)), "the worker may know only of 10 s");
        assert_eq!(lease.remaining(Millis(0)), Millis(LATE), "or it may know of more");
    }

    #[test]
    fn the_lease_expires_when_the_last_grant_ends() {
        let mut lease = WorkerLease::expected_by(Millis(5_000));
        assert!(!lease.is_expired(Millis(4_999)) && lease.is_expired(Millis(5_000)), "it never polled");
        lease.extend(Millis(10_000));
        assert!(lease.is_expired(Millis(5_000)), "a lease that was not granted changes nothing");
        lease.grant(Millis(0), Millis(4_000));
        lease.extend(Millis(LATE));
        assert_eq!(lease.remaining(Millis(4_000)), Millis(6_000));
        assert!(lease.is_expired(Millis(10_000)));
        lease.keep_alive_until(Millis(LATE), Millis(10_000));
        assert!(lease.is_expired(Millis(10_000)), "an expired lease stays expired");
    }
}
