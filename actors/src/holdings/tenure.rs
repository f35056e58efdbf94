//! One epoch's lease as the agent counts it: from when each renewal was *sent* (R16).

use std::collections::BTreeMap;

use quorla_ledger::{
    ids::{Epoch, NodeId},
    units::Millis,
};

use crate::{digest::HeldDigest, lease::LeaseTerms, messages::Renewal};

/// The most unacknowledged renewals. Older ones are dropped, because a newer one replaces them.
const UNACKNOWLEDGED_MAX: usize = 16;

/// The lease of one epoch, as the agent counts it.
#[derive(Debug)]
pub(super) struct Tenure {
    pub(super) node: NodeId,
    pub(super) epoch: Epoch,
    terms: LeaseTerms,
    until: Millis,
    /// Whether the first lease had run out before the epoch was known here. Then nothing runs until a renewal is
    /// acknowledged.
    is_unproven: bool,
    renew_at: Millis,
    sequence: u64,
    sent: BTreeMap<u64, Millis>,
}

impl Tenure {
    /// Begins with the registration, as if that had been a renewal: its command was committed after it was first sent.
    /// That may be long ago if there was no leader. The epoch is used all the same, because another registration would
    /// end it, with all attempts that it was given meanwhile.
    pub(super) fn begun(node: NodeId, epoch: Epoch, terms: LeaseTerms, registered_from: Millis, now: Millis) -> Self {
        let until = registered_from.after(terms.ttl);
        Self {
            node,
            epoch,
            terms,
            until,
            is_unproven: until <= now,
            renew_at: registered_from,
            sequence: 0,
            sent: BTreeMap::new(),
        }
    }

    pub(super) const fn until(&self) -> Millis {
        self.until
    }

    /// Whether the lease is valid, so that attempts may run.
    pub(super) fn holds(&self, now: Millis) -> bool {
        now < self.until
    }

    /// Whether the lease was valid and has run out. Then it can't be renewed any more.
    pub(super) fn is_over(&self, now: Millis) -> bool {
        !self.is_unproven && !self.holds(now)
    }

    pub(super) const fn renew_at(&self) -> Millis {
        self.renew_at
    }

    /// When the next renewal is due, or the lease runs out.
    pub(super) fn wakes_at(&self) -> Millis {
        if self.is_unproven { self.renew_at } else { self.renew_at.min(self.until) }
    }

    /// A renewal to send now.
    pub(super) fn renewal(&mut self, digest: HeldDigest, now: Millis) -> Renewal {
        self.sequence += 1;
        self.renew_at = now.after(self.terms.renewal);
        self.sent.insert(self.sequence, now);
        if self.sent.len() > UNACKNOWLEDGED_MAX {
            self.sent.pop_first();
        }
        Renewal { node: self.node, epoch: self.epoch, sequence: self.sequence, digest }
    }

    /// Counts an acknowledgement; the new end, where it moved. A lease that is over stays over.
    pub(super) fn acknowledged(&mut self, sequence: u64, now: Millis) -> Option<Millis> {
        let sent_at = self.sent.remove(&sequence)?;
        self.sent = self.sent.split_off(&sequence);
        let until = sent_at.after(self.terms.ttl);
        if self.is_over(now) || until <= self.until.max(now) {
            return None;
        }
        self.until = until;
        if std::mem::take(&mut self.is_unproven) {
            // Orders were ignored so far. The next renewal makes the leader send them again.
            self.renew_at = now;
        }
        Some(until)
    }
}
