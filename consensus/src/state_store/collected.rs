//! The changes of several entries, collected in memory so that they are written as one sorted batch.
//!
//! RocksDB inserts a key faster if it is close to the previous key, and a record that changes again is written only once.

use std::hash::{BuildHasher as _, RandomState};

use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use quorla_ledger::Change;

/// The limit for keys, values and their index. Replaced values count, too. While they are written, the batch is a second copy.
const BYTES_MAX: usize = 3 << 20;
/// What the index takes for each record.
const INDEX_BYTES: usize = size_of::<Record>() + size_of::<u32>();

/// How much a set of changes holds.
#[derive(Clone, Copy)]
pub(super) struct Size {
    pub(super) records: usize,
    /// At least the bytes of all keys and values.
    pub(super) bytes: usize,
}

/// Records to put or to delete. Only the last change of each key counts. With the B-tree of [`quorla_ledger::Changes`] instead
/// of a hash index, submits were 1 to 3 % slower.
#[derive(Default)]
pub(super) struct Collected {
    /// Each key, followed by its value.
    bytes: Vec<u8>,
    records: Vec<Record>,
    /// Positions in `records`, by the hash of the key.
    positions: HashTable<u32>,
    hasher: RandomState,
}

/// Where a change is in [`Collected::bytes`].
#[derive(Clone, Copy)]
struct Record {
    /// The first bytes of the key, padded with zeros. They are enough to sort most keys.
    key_prefix: u128,
    key_start: u32,
    key_end: u32,
    /// `None` if the record is deleted.
    value_end: Option<u32>,
}

impl Record {
    fn key(self, bytes: &[u8]) -> &[u8] {
        &bytes[wide(self.key_start)..wide(self.key_end)]
    }

    fn value(self, bytes: &[u8]) -> Option<&[u8]> {
        self.value_end.map(|end| &bytes[wide(self.key_end)..wide(end)])
    }
}

impl Collected {
    pub(super) const fn size(&self) -> Size {
        Size { records: self.records.len(), bytes: self.bytes.len() }
    }

    pub(super) const fn has_room_for(&self, more: Size) -> bool {
        (self.records.len() + more.records) * INDEX_BYTES + self.bytes.len() + more.bytes <= BYTES_MAX
    }

    /// Adds a change, or replaces the earlier one of its key. Ask [`Self::has_room_for`] first.
    pub(super) fn add(&mut self, (key, value): Change<'_>) {
        let Self { bytes, records, positions, hasher } = self;
        let key_start = narrow(bytes.len());
        let mut append = |part: &[u8]| {
            bytes.extend_from_slice(part);
            narrow(bytes.len())
        };
        let record = Record { key_prefix: prefix(key), key_start, key_end: append(key), value_end: value.map(append) };
        let key_at = |position: &u32| records[wide(*position)].key(bytes);
        match positions.entry(hasher.hash_one(key), |at| key_at(at) == key, |at| hasher.hash_one(key_at(at))) {
            Entry::Occupied(known) => records[wide(*known.get())] = record,
            Entry::Vacant(new) => {
                new.insert(narrow(records.len()));
                records.push(record);
            }
        }
    }

    /// `None` if this key did not change, and `Some(None)` if its record is deleted.
    pub(super) fn find(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        if self.records.is_empty() {
            return None;
        }
        let record_at = |position: &u32| self.records[wide(*position)];
        let position = self.positions.find(self.hasher.hash_one(key), |at| record_at(at).key(&self.bytes) == key)?;
        Some(record_at(position).value(&self.bytes))
    }

    /// All changes, in key order. It sorts a copy, so that [`Self::find`] still works if their write fails.
    pub(super) fn sorted(&self) -> impl Iterator<Item = Change<'_>> {
        let bytes = self.bytes.as_slice();
        let mut records = self.records.clone();
        records.sort_unstable_by(|one, other| {
            one.key_prefix.cmp(&other.key_prefix).then_with(|| one.key(bytes).cmp(other.key(bytes)))
        });
        records.into_iter().map(move |record| (record.key(bytes), record.value(bytes)))
    }

    /// Forgets all changes, and keeps their memory for the next ones.
    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        self.records.clear();
        self.positions.clear();
    }
}

fn prefix(key: &[u8]) -> u128 {
    u128::from_be_bytes(key.first_chunk().copied().unwrap_or_else(|| {
        let mut padded = [0; 16];
        padded[..key.len()].copy_from_slice(key);
        padded
    }))
}

fn narrow(number: usize) -> u32 {
    u32::try_from(number).expect("collected changes have a few MiB")
}

fn wide(number: u32) -> usize {
    usize::try_from(number).expect("an address has at least 32 bits")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// Short keys that differ only in the zeros at their end, and long ones that differ only after their prefix.
    fn key(number: u8) -> Vec<u8> {
        let start = if number < 100 { vec![number / 20] } else { vec![7; 16] };
        [start, vec![number / 100 * (number % 7); usize::from(number % 20)]].concat()
    }

    #[test]
    fn changes_are_found_and_sorted_as_in_a_map() {
        let (mut collected, mut expected) = (Collected::default(), BTreeMap::new());
        for step in 0..2_000_u32 {
            let [number, length, kind, ..] = *blake3::hash(&step.to_be_bytes()).as_bytes();
            let value = (kind % 4 > 0).then(|| vec![kind; usize::from(length % 5)]);
            collected.add((&key(number), value.as_deref()));
            expected.insert(key(number), value);
            assert_eq!(collected.find(&key(length)), expected.get(&key(length)).map(Option::as_deref), "step {step}");
            if step % 700 == 699 {
                let in_order = expected.iter().map(|(key, value)| (key.as_slice(), value.as_deref()));
                assert_eq!(collected.sorted().collect::<Vec<_>>(), in_order.collect::<Vec<_>>());
                collected.clear();
                expected.clear();
            }
        }
    }

    #[test]
    fn replaced_values_and_the_index_take_room() {
        let mut collected = Collected::default();
        assert!(!collected.has_room_for(Size { records: BYTES_MAX / INDEX_BYTES + 1, bytes: 0 }));
        let value = vec![0; BYTES_MAX / 3];
        for fits_again in [true, false] {
            collected.add((b"a", Some(&value)));
            assert_eq!(collected.has_room_for(Size { records: 1, bytes: value.len() }), fits_again);
        }
    }
}
