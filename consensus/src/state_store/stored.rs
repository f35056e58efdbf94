//! The records that apply reads: first the collected changes, then the database.

use std::cell::RefCell;
use std::ops::ControlFlow;

use quorla_ledger::tables::Key;
use quorla_ledger::{Changes, Records};
use rocksdb::{DB, Direction};

use super::newest_requests::NewestRequests;
use super::walk::{Span, walk};
use crate::keys::{self, GroupId};

/// From this many keys on, an iterator is tried first: its seek searches every level of the database, but each step costs less
/// than a look-up.
const WALKED_KEYS_MIN: usize = 64;

/// See the module. A failed read is kept, because the ledger can't be told.
pub(super) struct StoredRecords<'a> {
    rocks: &'a DB,
    collected: &'a Changes,
    group: GroupId,
    newest_requests: &'a NewestRequests,
    failed: RefCell<Option<String>>,
}

impl<'a> StoredRecords<'a> {
    pub(super) const fn new(
        rocks: &'a DB,
        collected: &'a Changes,
        group: GroupId,
        newest_requests: &'a NewestRequests,
    ) -> Self {
        Self { rocks, collected, group, newest_requests, failed: RefCell::new(None) }
    }

    /// What RocksDB said, if a read has failed.
    pub(super) fn into_failure(self) -> Option<String> {
        self.failed.into_inner()
    }

    /// The values of the first keys, as long as they are stored one right after the other, as those of retention are. Empty for
    /// fewer than [`WALKED_KEYS_MIN`] keys.
    fn read_adjacent(&self, keys: &[Key]) -> Vec<Option<Vec<u8>>> {
        let mut values = Vec::with_capacity(keys.len());
        if keys.len() < WALKED_KEYS_MIN {
            return values;
        }
        // The walk ends before the last key, so there is always a next key to compare with.
        let span = Span::of(&[]).from(&keys[0]).below(Some(&keys[keys.len() - 1]));
        let Some(options) = span.options(self.group) else { return values };
        let walked = walk(self.rocks.raw_iterator_opt(options), Direction::Forward, |key, value| {
            if *key != *keys[values.len()] {
                return ControlFlow::Break(());
            }
            values.push(Some(value.to_vec()));
            ControlFlow::Continue(())
        });
        self.unless_failed(walked);
        values
    }

    fn unless_failed<T>(&self, read: Result<T, rocksdb::Error>) -> Option<T> {
        read.map_err(|error| self.failed.replace(Some(error.to_string()))).ok()
    }
}

impl Records for StoredRecords<'_> {
    fn read(&self, key: &[u8]) -> Option<Vec<u8>> {
        if !self.newest_requests.may_have(key) {
            return None;
        }
        if let Some(changed) = self.collected.find(key) {
            return changed.map(<[u8]>::to_vec);
        }
        self.unless_failed(self.rocks.get(keys::state(self.group, key)))?
    }

    fn read_many(&self, keys: &[Key]) -> Vec<Option<Vec<u8>>> {
        let mut values = self.read_adjacent(keys);
        let others = self.rocks.multi_get(keys[values.len()..].iter().map(|key| keys::state(self.group, key)));
        values.extend(others.into_iter().map(|value| self.unless_failed(value)?));
        // Only retention calls this. Its records are old and rarely collected, so reading RocksDB first wastes little.
        for (key, value) in keys.iter().zip(&mut values) {
            if let Some(changed) = self.collected.find(key) {
                *value = changed.map(<[u8]>::to_vec);
            }
        }
        values
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_keys_have_the_values_that_each_has_alone() {
        let directory = tempfile::tempdir().unwrap();
        let rocks = DB::open_default(directory.path()).unwrap();
        let group = GroupId(0);
        let key = |number: u8| Key::from_slice(&[b'F', number]);
        let stored = (10..=250).filter(|number| *number != 200);
        stored.for_each(|number| rocks.put(keys::state(group, &key(number)), [number]).unwrap());
        let newest = NewestRequests::default();
        let mut collected = Changes::default();
        let changed = [(15, Some(b"newer".as_slice())), (16, None), (200, Some(b"new"))];
        changed.iter().for_each(|(number, value)| collected.add((&key(*number), *value)));
        let records = StoredRecords::new(&rocks, &collected, group, &newest);
        changed.iter().for_each(|(number, value)| assert_eq!(records.read(&key(*number)).as_deref(), *value));
        let check = |numbers: &mut dyn Iterator<Item = u8>, walked: usize| {
            let keys: Vec<_> = numbers.map(key).collect();
            assert_eq!(records.read_many(&keys), keys.iter().map(|key| records.read(key)).collect::<Vec<_>>());
            assert_eq!(records.read_adjacent(&keys).len(), walked);
        };
        check(&mut (10..110), 99);
        check(&mut (10..20), 0);
        check(&mut (0..100), 0);
        check(&mut (150..=255), 50);
        check(&mut (10..200).step_by(2), 1);
        check(&mut (10..200).rev(), 0);
        check(&mut (10..100).chain(50..60), 49);
    }
}
