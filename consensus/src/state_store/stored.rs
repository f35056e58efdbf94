//! The records that apply reads: first the collected changes, then the database.

use std::cell::RefCell;
use std::ops::ControlFlow;

use quorla_ledger::tables::Key;
use quorla_ledger::{Changes, Records};
use rocksdb::{DB, Direction};

use super::newest_requests::NewestRequests;
use super::walk::{Span, try_walk};
use crate::keys::{self, GroupId};

/// From this many keys on, an iterator is tried first: its seek searches every level of the database, but each step costs less
/// than a look-up.
const WALKED_KEYS_MIN: usize = 16;
/// A look-up costs about as much as this many steps of an iterator. If the keys are further apart, they are looked up instead.
const STEPS_PER_KEY: usize = 8;
/// A walk may take this many extra steps, because the first keys are often further apart than the rest.
const FIRST_STEPS: usize = 64;
/// A walk gives up after this many deleted records in a row.
const SKIPPED_KEYS_MAX: u64 = 64;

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

    /// Reads these sorted keys with one iterator, and stops where they are too far apart. Those of retention are usually close,
    /// because most jobs end in about the order of their ids. Reads nothing of fewer than [`WALKED_KEYS_MIN`] keys.
    fn read_neighbours(&self, keys: &[&Key]) -> Vec<Option<Vec<u8>>> {
        let mut values = Vec::with_capacity(keys.len());
        if keys.len() < WALKED_KEYS_MIN {
            return values;
        }
        let after_last = [keys[keys.len() - 1].as_slice(), &[0]].concat();
        let span = Span::of(&[]).from(keys[0]).below(Some(&after_last));
        let Some(options) = span.options(self.group) else { return values };
        let mut steps = 0;
        let walked = try_walk(self.rocks, options, Direction::Forward, SKIPPED_KEYS_MAX, |stored, value| {
            while let Some(key) = keys.get(values.len()).filter(|key| key.as_slice() <= stored) {
                values.push((key.as_slice() == stored).then(|| value.to_vec()));
            }
            steps += 1;
            let is_worthwhile = steps < FIRST_STEPS + values.len() * STEPS_PER_KEY;
            if is_worthwhile { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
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
        let mut positions: Vec<usize> = (0..keys.len()).collect();
        positions.sort_unstable_by_key(|position| &keys[*position]);
        let sorted: Vec<&Key> = positions.iter().map(|position| &keys[*position]).collect();
        let walked = self.read_neighbours(&sorted);
        let others = self.rocks.multi_get(sorted[walked.len()..].iter().map(|key| keys::state(self.group, key)));
        let stored = walked.into_iter().chain(others.into_iter().map(|value| self.unless_failed(value)?));
        let mut values = vec![None; keys.len()];
        for (position, stored) in positions.into_iter().zip(stored) {
            // Only retention calls this. Its records are old and rarely collected, so reading RocksDB first wastes little.
            let changed = self.collected.find(&keys[position]);
            values[position] = changed.map_or(stored, |changed| changed.map(<[u8]>::to_vec));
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
        let key = |number: u16| Key::from_slice(&[b"F".as_slice(), &number.to_be_bytes()].concat());
        let stored = (10..2_000).filter(|number| *number != 200);
        stored.for_each(|number| rocks.put(keys::state(group, &key(number)), number.to_be_bytes()).unwrap());
        (1_800..1_900).for_each(|number| rocks.delete(keys::state(group, &key(number))).unwrap());
        let mut range = rocksdb::WriteBatch::default();
        range.delete_range(keys::state(group, &key(1_720)), keys::state(group, &key(1_740)));
        rocks.write(range).unwrap();
        let newest = NewestRequests::default();
        let mut collected = Changes::default();
        let changed = [(15, Some(b"newer".as_slice())), (16, None), (200, Some(b"new"))];
        changed.iter().for_each(|(number, value)| collected.add((&key(*number), *value)));
        let records = StoredRecords::new(&rocks, &collected, group, &newest);
        changed.iter().for_each(|(number, value)| assert_eq!(records.read(&key(*number)).as_deref(), *value));
        let check = |numbers: &mut dyn Iterator<Item = u16>, walked: usize| {
            let mut keys: Vec<_> = numbers.map(key).collect();
            assert_eq!(records.read_many(&keys), keys.iter().map(|key| records.read(key)).collect::<Vec<_>>());
            keys.sort();
            assert_eq!(records.read_neighbours(&Vec::from_iter(&keys)).len(), walked);
        };
        check(&mut (10..110), 100);
        check(&mut (10..20), 0);
        check(&mut (10..10), 0);
        // Missing records: at the start, in the middle and at the end.
        check(&mut (0..100), 100);
        check(&mut (150..250), 100);
        check(&mut (1_950..2_050), 50);
        // Records that a range has deleted.
        check(&mut (1_700..1_760), 60);
        // Other records in between, another order, and repeated keys.
        check(&mut (10..410).step_by(8), 50);
        check(&mut (10..200).rev(), 190);
        check(&mut (10..100).chain(50..60), 100);
        // The walk gives up at many other records, and at many deleted ones.
        check(&mut (10..1_700).step_by(100), 1);
        check(&mut (1_780..1_920), 20);
        assert_eq!(records.into_failure(), None);
    }
}
