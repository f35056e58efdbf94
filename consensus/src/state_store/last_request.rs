//! The largest stored request id, so that a look-up of a larger one needs no search.
//!
//! Every submit looks for its request id, which is almost never there. Ids begin with their time, so a new one is usually
//! larger than all stored ones.

use std::ops::ControlFlow;

use quorla_ledger::ledger::Changes;
use quorla_ledger::tables::Table;
use rocksdb::{DB, Direction};

use super::walk::{Span, walk};
use crate::keys::GroupId;

const REQUESTS: [u8; 1] = Table::Requests.prefix();

/// An upper bound of the keys in the table of requests. Deleting a record does not lower it.
#[derive(Default)]
pub(crate) struct LastRequest(Vec<u8>);

impl LastRequest {
    pub(super) fn read(rocks: &DB, group: GroupId) -> Result<Self, rocksdb::Error> {
        let mut last = Vec::new();
        let options = Span::of(&REQUESTS).options(group).expect("a whole table is no empty span");
        walk(rocks.raw_iterator_opt(options), Direction::Reverse, |key, _| {
            key.clone_into(&mut last);
            ControlFlow::Break(())
        })?;
        Ok(Self(last))
    }

    /// Notes the keys of an entry's changes, which are sorted.
    pub(super) fn note(&mut self, changes: &Changes) {
        let end = changes.partition_point(|(key, _)| key[..1] <= REQUESTS[..]);
        if let Some((key, _)) = changes[..end].last()
            && !self.may_have(key)
        {
            key.clone_into(&mut self.0);
        }
    }

    /// `false` if there is surely no record with this ledger key.
    pub(super) fn may_have(&self, key: &[u8]) -> bool {
        !key.starts_with(&REQUESTS) || key <= self.0.as_slice()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys;

    #[test]
    fn only_requests_beyond_the_last_one_are_known_to_be_missing() {
        let directory = tempfile::tempdir().unwrap();
        let (rocks, group) = (DB::open_default(directory.path()).unwrap(), GroupId(0));
        [b"P9", b"Q2", b"Q3", b"R1"].iter().for_each(|key| rocks.put(keys::state(group, *key), []).unwrap());
        let mut last = LastRequest::read(&rocks, group).unwrap();
        let known = |last: &LastRequest| [b"A9", b"Q3", b"Q5", b"Q6", b"Z9"].map(|key| last.may_have(key));
        assert_eq!(known(&last), [true, true, false, false, true]);
        for changed in [[b"L7", b"Q4", b"Q5", b"R8"], [b"L7", b"Q1", b"R8", b"S1"], [b"L7", b"M1", b"R8", b"S1"]] {
            last.note(&changed.map(|key| (key.to_vec(), Some(Vec::new()))).into());
            assert_eq!(known(&last), [true, true, true, false, true]);
        }
    }
}
