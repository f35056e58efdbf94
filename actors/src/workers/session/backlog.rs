//! Calls that a desk has left at the leader, for their inputs would take too much memory here: a worker may be slow, or
//! away.
//!
//! Pure. R21: of inputs that a worker does not have yet, each desk keeps as much as one call may bring, which is 256 MiB
//! for a node with all its workers. A call that was left is the worker's all the same, and is asked for when there is
//! room. To forget one costs seconds: what an agent lacks shows with each renewal of its lease (R15).

use std::collections::BTreeMap;

use quorla_ledger::{ids::Fence, limits::Limit};

/// Bytes of inputs at one desk.
const INPUTS_BYTES_MAX: usize = 1_024 * 1_024;
const _: () = assert!(Limit::StdinBytes.max() <= INPUTS_BYTES_MAX as u64, "every input fits an empty desk");

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    /// With the bytes of their inputs.
    deferred: BTreeMap<Fence, usize>,
}

impl Backlog {
    /// Whether a call with such an input comes in, where there are so many bytes already. Else it is left.
    pub(super) fn admits(&mut self, fence: Fence, input: usize, held: usize) -> bool {
        let fits = held + input <= INPUTS_BYTES_MAX;
        if fits {
            self.deferred.remove(&fence);
        } else {
            self.deferred.insert(fence, input);
        }
        fits
    }

    /// The calls to ask for now, oldest first: as many as there is room for.
    pub(super) fn next(&mut self, mut held: usize) -> Vec<Fence> {
        let mut next = Vec::new();
        while let Some(first) = self.deferred.first_entry().filter(|first| held + first.get() <= INPUTS_BYTES_MAX) {
            let (fence, input) = first.remove_entry();
            held += input;
            next.push(fence);
        }
        next
    }

    /// Whether this one is asked for when there is room.
    pub(super) fn has(&self, fence: Fence) -> bool {
        self.deferred.contains_key(&fence)
    }

    /// Whether none is left.
    pub(super) fn is_empty(&self) -> bool {
        self.deferred.is_empty()
    }

    /// None is the worker's any more.
    pub(super) fn clear(&mut self) {
        self.deferred.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MOST: usize = INPUTS_BYTES_MAX;

    #[test]
    fn what_does_not_fit_is_asked_for_in_its_order_once_it_does() {
        let mut backlog = Backlog::default();
        assert!(backlog.admits(Fence(1), MOST, 0), "one may bring as much as there is room for");
        for (fence, input) in [(4, 1), (2, MOST / 2), (3, MOST / 2)] {
            assert!(!backlog.admits(Fence(fence), input, MOST));
        }
        assert!(backlog.admits(Fence(5), 0, MOST), "without an input it takes no room");
        assert_eq!(backlog.next(MOST), []);
        assert_eq!(backlog.next(0), [Fence(2), Fence(3)]);
        assert!(!backlog.has(Fence(2)) && backlog.has(Fence(4)));
        assert!(backlog.admits(Fence(4), 1, 0) && backlog.is_empty(), "it came of itself");
    }
}
