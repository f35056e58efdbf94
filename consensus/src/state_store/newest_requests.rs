//! The largest stored request ids, so that a look-up of a new one needs no search.
//!
//! Every submit looks for its request id, which is almost never there. Ids begin with their time, so a new one is larger than
//! all but the newest stored ones.

use std::ops::ControlFlow;

use quorla_ledger::Changes;
use quorla_ledger::ids::RequestId;
use quorla_ledger::tables::{self, Table};
use rocksdb::{DB, Direction};

use super::walk::{Span, walk};
use crate::keys::GroupId;

const REQUESTS: [u8; 1] = Table::Requests.prefix();
/// How many ids are kept: those of several milliseconds at full load. Ids of the same millisecond arrive in any order.
const IDS_MAX: usize = 256;

/// Every stored request id is at most `bound`, or is listed in `above`. Deleted ids may stay listed.
#[derive(Default)]
pub(crate) struct NewestRequests {
    bound: Option<RequestId>,
    /// Sorted.
    above: Vec<RequestId>,
}

impl NewestRequests {
    pub(super) fn read(rocks: &DB, group: GroupId) -> Result<Self, rocksdb::Error> {
        let mut bound = None;
        let options = Span::of(&REQUESTS).options(group).expect("a whole table is no empty span");
        walk(rocks.raw_iterator_opt(options), Direction::Reverse, |key, _| {
            bound = Some(tables::request_of(key).expect("the keys of requests are ids"));
            ControlFlow::Break(())
        })?;
        Ok(Self { bound, above: Vec::new() })
    }

    /// Notes the keys of an entry's changes.
    pub(super) fn note(&mut self, changes: &Changes) {
        let known = self.above.len();
        let ids = changes.of_table(Table::Requests).filter_map(|(key, _)| tables::request_of(key));
        self.above.extend(ids.filter(|id| Some(*id) > self.bound));
        if self.above.len() == known {
            return;
        }
        self.above.sort();
        if let Some(last_dropped) = self.above.len().checked_sub(IDS_MAX + 1) {
            self.bound = self.above.drain(..=last_dropped).next_back();
        }
    }

    /// `false` if there is surely no record with this ledger key.
    pub(super) fn may_have(&self, key: &[u8]) -> bool {
        tables::request_of(key).is_none_or(|id| Some(id) <= self.bound || self.above.binary_search(&id).is_ok())
    }
}

#[cfg(test)]
mod tests {
    use quorla_ledger::ids::JobId;

    use super::*;
    use crate::keys;

    /// The key of an id in the table with this tag.
    fn key(&[tag, id]: &[u8; 2]) -> Vec<u8> {
        [&[tag][..], &u128::from(id).to_be_bytes()].concat()
    }

    #[test]
    fn requests_above_the_bound_are_missing_until_noted() {
        let directory = tempfile::tempdir().unwrap();
        let rocks = DB::open_default(directory.path()).unwrap();
        let group = GroupId(0);
        [b"P9", b"Q2", b"Q3", b"R1"].map(key).iter().for_each(|key| rocks.put(keys::state(group, key), []).unwrap());
        let mut newest = NewestRequests::read(&rocks, group).unwrap();
        let known = |newest: &NewestRequests| [b"A9", b"Q3", b"Q5", b"Q6", b"Z9"].map(|id| newest.may_have(&key(id)));
        assert_eq!(known(&newest), [true, true, false, false, true]);
        for changed in [
            [b"Q5", b"Q1", b"Q4", b"R8"],
            [b"L7", b"Q4", b"Q5", b"R8"],
            [b"L7", b"Q1", b"R8", b"S1"],
            [b"L7", b"M1", b"R8", b"S1"],
        ] {
            newest.note(&changed.iter().map(|id| (key(id), Some(Vec::new()))).collect());
            assert_eq!(known(&newest), [true, true, true, false, true]);
        }
    }

    #[test]
    fn a_few_ids_are_enough_to_tell_new_requests_from_stored_ones() {
        let mut newest = NewestRequests::default();
        let mut stored = Vec::new();
        let request = |id: u128| tables::request(JobId(id));
        // Even ids only. Each entry also fills gaps that the one before it has left.
        for entry in 0..20 {
            let ids = (0..100).map(|number| entry * 202 + number * 4);
            newest.note(&ids.clone().map(|id| (request(id), Some(Vec::new()))).collect());
            stored.extend(ids);
            assert!(stored.iter().all(|id| newest.may_have(&request(*id))), "after entry {entry}");
            assert!(!newest.may_have(&request(entry * 202 + 1)), "after entry {entry}");
            assert!(newest.above.len() <= IDS_MAX);
        }
    }
}
