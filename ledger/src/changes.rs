//! The records that one or several entries put or delete.
//!
//! All keys and values lie in one buffer, so a change needs no allocation of its own. A hash table finds them, and they are sorted
//! only on request: that takes less time than keeping them in a tree.

use std::hash::Hasher as _;

use foldhash::{SharedSeed, fast::FoldHasher};
use hashbrown::{HashTable, hash_table::Entry};
use serde::Serialize;

use crate::{
    codec,
    tables::Table,
    units::{Bytes, to_u64},
};

/// Replaced changes may take this many bytes, or as many as the current ones if that is more. Then the buffer is packed.
const REPLACED_BYTES_MAX: usize = 64 << 10;
/// About the mean size of a key and its value.
const USUAL_RECORD_BYTES: usize = 80;
/// The memory that a record takes besides its key and value.
const INDEX_BYTES: usize = size_of::<Record>() + size_of::<u32>();
/// Marks a deleted record in [`Record::value_bytes`].
const DELETED: u32 = u32::MAX;

/// A key, and its new value. Without a value, the record is deleted.
pub type Change<'c> = (&'c [u8], Option<&'c [u8]>);

/// Records to put or to delete. Only the last change of each key counts.
#[derive(Debug)]
pub struct Changes {
    /// Each key, followed by its value.
    buffer: Vec<u8>,
    /// In the order in which their keys first changed.
    records: Vec<Record>,
    /// Positions in `records`, by the hash of the key.
    positions: HashTable<u32>,
    hasher: KeyHasher,
    /// The part of `buffer` that belongs to no record any more.
    replaced_bytes: usize,
}

/// Where a change is in [`Changes::buffer`].
#[derive(Clone, Copy, Debug)]
struct Record {
    /// The first bytes of the key, padded with zeros. They are enough to sort most keys.
    key_prefix: u128,
    start: usize,
    key_bytes: u32,
    /// The length of the value, or [`DELETED`]. With an `Option`, a record would take 48 instead of 32 bytes.
    value_bytes: u32,
}

impl Record {
    /// The first byte of the key, which names its table.
    fn tag(&self) -> usize {
        usize::from(self.key_prefix.to_be_bytes()[0])
    }

    fn key<'b>(&self, buffer: &'b [u8]) -> &'b [u8] {
        &buffer[self.start..][..wide(self.key_bytes)]
    }

    fn change<'b>(&self, buffer: &'b [u8]) -> Change<'b> {
        let (key, rest) = buffer[self.start..].split_at(wide(self.key_bytes));
        (key, (self.value_bytes != DELETED).then(|| &rest[..wide(self.value_bytes)]))
    }
}

/// Hashes keys with foldhash. Clients can't choose keys that collide, as long as they know neither of its two seeds.
#[derive(Debug)]
struct KeyHasher {
    seed: u64,
    derived: SharedSeed,
}

impl KeyHasher {
    fn hash(&self, key: &[u8]) -> u64 {
        let mut hasher = FoldHasher::with_seed(self.seed, &self.derived);
        hasher.write(key);
        hasher.finish()
    }
}

impl Changes {
    /// An empty set, with room for about `bytes` of keys and values. Only the speed depends on `seed`: a client that could guess
    /// it could choose many keys with the same hash.
    #[must_use]
    pub fn new(seed: u64, bytes: usize) -> Self {
        Self {
            buffer: Vec::with_capacity(bytes),
            records: Vec::with_capacity(bytes / USUAL_RECORD_BYTES),
            positions: HashTable::with_capacity(bytes / USUAL_RECORD_BYTES),
            hasher: KeyHasher { seed, derived: SharedSeed::from_u64(seed) },
            replaced_bytes: 0,
        }
    }

    /// Adds a change, or replaces the earlier one of its key.
    pub fn add(&mut self, (key, value): Change<'_>) {
        let start = self.buffer.len();
        append(&mut self.buffer, (key, value));
        self.index_last(key, start, value.is_none());
    }

    /// Puts a value in its encoded form, and returns the size of that form.
    pub(crate) fn put_encoded<T: Serialize>(&mut self, key: &[u8], value: &T) -> Bytes {
        let start = self.buffer.len();
        self.buffer.extend_from_slice(key);
        codec::append(&mut self.buffer, value);
        let bytes = Bytes(to_u64(self.buffer.len() - start - key.len()));
        self.index_last(key, start, false);
        bytes
    }

    /// Forgets all changes, and keeps their memory for the next ones.
    pub fn clear(&mut self) {
        self.buffer.clear();
        self.records.clear();
        self.positions.clear();
        self.replaced_bytes = 0;
    }

    /// `None` if this key did not change, and `Some(None)` if its record is deleted.
    pub fn find(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        if self.records.is_empty() {
            return None;
        }
        let change_at = |position: &u32| self.records[wide(*position)].change(&self.buffer);
        let position = self.positions.find(self.hasher.hash(key), |at| change_at(at).0 == key)?;
        Some(change_at(position).1)
    }

    /// All changes, in the order in which their keys first changed.
    pub fn iter(&self) -> impl Iterator<Item = Change<'_>> {
        self.records.iter().map(|record| record.change(&self.buffer))
    }

    /// The changes of one table, in the order of [`Self::iter`].
    pub fn of_table(&self, table: Table) -> impl Iterator<Item = Change<'_>> {
        let records = self.records.iter().filter(move |record| record.tag() == table as usize);
        records.map(|record| record.change(&self.buffer))
    }

    /// All changes, in key order. Each call sorts them again.
    pub fn sorted(&self) -> impl Iterator<Item = Change<'_>> {
        let buffer = self.buffer.as_slice();
        let mut records = self.records_by_table();
        // Most keys contain an id, and ids begin with their time. So the keys of one table often arrive in long
        // sorted runs, which the stable sort only has to merge.
        for table in records.chunk_by_mut(|one, next| one.tag() == next.tag()) {
            table.sort_by(|one, other| {
                one.key_prefix.cmp(&other.key_prefix).then_with(|| one.key(buffer).cmp(other.key(buffer)))
            });
        }
        records.into_iter().map(move |record| record.change(buffer))
    }

    /// How many records changed.
    pub const fn record_count(&self) -> usize {
        self.records.len()
    }

    /// The bytes of all keys and their values.
    pub const fn bytes(&self) -> usize {
        self.buffer.len() - self.replaced_bytes
    }

    /// The memory in use. Besides [`Self::bytes`], that is the index, and changes that were replaced.
    pub const fn memory_bytes(&self) -> usize {
        self.buffer.len() + self.records.len() * INDEX_BYTES
    }

    /// A counting sort by [`Record::tag`]. The records of one table keep their order.
    fn records_by_table(&self) -> Vec<Record> {
        let mut counts = [0_u32; 1 << u8::BITS];
        self.records.iter().for_each(|record| counts[record.tag()] += 1);
        let mut end = 0;
        let mut next_positions = counts.map(|count| {
            end += count;
            end - count
        });
        let mut grouped = self.records.clone();
        for record in &self.records {
            let position = &mut next_positions[record.tag()];
            grouped[wide(*position)] = *record;
            *position += 1;
        }
        grouped
    }

    /// Indexes the change that reaches from `start` to the end of the buffer.
    fn index_last(&mut self, key: &[u8], start: usize, is_deleted: bool) {
        let Self { buffer, records, positions, hasher, replaced_bytes } = self;
        let value_bytes = if is_deleted { DELETED } else { narrow(buffer.len() - start - key.len()) };
        let record = Record { key_prefix: prefix(key), start, key_bytes: narrow(key.len()), value_bytes };
        let key_at = |position: &u32| records[wide(*position)].key(buffer);
        match positions.entry(hasher.hash(key), |at| key_at(at) == key, |at| hasher.hash(key_at(at))) {
            Entry::Occupied(known) => {
                let (key, value) = std::mem::replace(&mut records[wide(*known.get())], record).change(buffer);
                *replaced_bytes += key.len() + value.map_or(0, <[u8]>::len);
            }
            Entry::Vacant(new) => {
                new.insert(narrow(records.len()));
                records.push(record);
            }
        }
        if self.replaced_bytes > self.bytes().max(REPLACED_BYTES_MAX) {
            self.pack();
        }
    }

    /// Drops the replaced changes from the buffer.
    fn pack(&mut self) {
        let mut packed = Vec::with_capacity(self.buffer.len());
        for record in &mut self.records {
            let change = record.change(&self.buffer);
            record.start = packed.len();
            append(&mut packed, change);
        }
        self.buffer = packed;
        self.replaced_bytes = 0;
    }
}

impl Default for Changes {
    /// An empty set. The seed is fixed, so this is not for keys that clients choose.
    fn default() -> Self {
        Self::new(0, 0)
    }
}

impl<K: AsRef<[u8]>, V: AsRef<[u8]>> FromIterator<(K, Option<V>)> for Changes {
    fn from_iter<I: IntoIterator<Item = (K, Option<V>)>>(pairs: I) -> Self {
        let mut changes = Self::default();
        for (key, value) in pairs {
            changes.add((key.as_ref(), value.as_ref().map(V::as_ref)));
        }
        changes
    }
}

fn append(buffer: &mut Vec<u8>, (key, value): Change<'_>) {
    buffer.extend_from_slice(key);
    buffer.extend_from_slice(value.unwrap_or_default());
}

fn prefix(key: &[u8]) -> u128 {
    u128::from_be_bytes(key.first_chunk().copied().unwrap_or_else(|| {
        let mut padded = [0; 16];
        padded[..key.len()].copy_from_slice(key);
        padded
    }))
}

fn narrow(number: usize) -> u32 {
    u32::try_from(number).expect("R8: the size and the number of records are bounded")
}

fn wide(number: u32) -> usize {
    usize::try_from(number).expect("an address has at least 32 bits")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::{
        collection::vec,
        option,
        prelude::{ProptestConfig, Strategy, any},
        prop_assert_eq, proptest,
        sample::select,
        test_runner::RngSeed,
    };

    use super::*;

    /// Keys in three neighbouring tables. They often repeat, differ only in the zeros at their end, or only after their prefix.
    fn key() -> impl Strategy<Value = Vec<u8>> {
        let parts = (select(&b"PQR"[..]), select(&[0, 14, 15, 40][..]), vec(select(&[0, 255][..]), 0..3));
        parts.prop_map(|(table, zeros, end)| [vec![table], vec![0; zeros], end].concat())
    }

    fn changes_made() -> impl Strategy<Value = Vec<(Vec<u8>, Option<Vec<u8>>)>> {
        vec((key(), option::of(vec(any::<u8>(), 0..4))), 0..100)
    }

    #[test]
    fn rewriting_a_record_does_not_fill_the_buffer() {
        let mut changes = Changes::from_iter([(b"Qa", Some(b"kept")), (b"Qb", None)]);
        for byte in 0..=255 {
            changes.add((b"Qc", Some(&[byte; 10_000])));
            assert!(changes.buffer.len() <= changes.bytes() + REPLACED_BYTES_MAX, "after {byte} rewrites");
            let expected: [Change<'_>; 3] = [(b"Qa", Some(b"kept")), (b"Qb", None), (b"Qc", Some(&[byte; 10_000]))];
            assert!(changes.iter().eq(expected), "after {byte} rewrites");
            assert!(expected.iter().all(|(key, value)| changes.find(key) == Some(*value)), "after {byte} rewrites");
        }
    }

    #[test]
    fn keys_are_sorted_whatever_their_first_byte_is() {
        let keys: [&[u8]; 6] = [b"", b"\0", b"\0a", b"Q", b"\xff", b"\xffa"];
        let changes: Changes = keys.iter().rev().map(|key| (key, Some(b""))).collect();
        assert_eq!(Vec::from_iter(changes.sorted().map(|(key, _)| key)), keys);
    }

    #[test]
    fn replaced_changes_and_the_index_take_memory() {
        let changes = Changes::from_iter([(b"Qa", Some(b"first")), (b"Qb", None), (b"Qa", Some(b"later"))]);
        assert_eq!((changes.bytes(), changes.memory_bytes()), (9, 16 + 2 * INDEX_BYTES));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn the_last_change_of_each_key_counts(cleared in changes_made(), made in changes_made(), asked in key()) {
            let mut changes = Changes::from_iter(cleared);
            changes.clear();
            let mut last = BTreeMap::new();
            for (key, value) in &made {
                changes.add((key, value.as_deref()));
                last.insert(key.as_slice(), value.as_deref());
            }
            prop_assert_eq!(changes.find(&asked), last.get(asked.as_slice()).copied());
            let mut expected = Vec::from_iter(last);
            prop_assert_eq!(&Vec::from_iter(changes.sorted()), &expected);
            let bytes = expected.iter().map(|(key, value)| key.len() + value.map_or(0, <[u8]>::len));
            prop_assert_eq!((changes.record_count(), changes.bytes()), (expected.len(), bytes.sum::<usize>()));
            expected.sort_by_key(|(key, _)| made.iter().position(|(first, _)| first == key));
            prop_assert_eq!(&Vec::from_iter(changes.iter()), &expected);
            expected.retain(|(key, _)| key[0] == b'Q');
            prop_assert_eq!(Vec::from_iter(changes.of_table(Table::Requests)), expected);
        }
    }
}
