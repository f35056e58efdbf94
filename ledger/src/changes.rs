//! The records that one entry puts or deletes, in key order.
//!
//! All values lie in one buffer, and short keys are stored inline, so a changed record needs no allocation of its own.

use std::{
    collections::BTreeMap,
    ops::{Bound, Range},
};

use serde::Serialize;

use crate::{
    codec,
    tables::{Key, Table},
    units::{Bytes, to_u64},
};

/// Replaced values may take this many bytes, or as many as the current changes if that is more. Then the buffer is packed.
const REPLACED_BYTES_MAX: usize = 64 << 10;

/// A key, and its new value. Without a value, the record is deleted.
pub type Change<'c> = (&'c [u8], Option<&'c [u8]>);

/// Records to put or to delete. Only the last change of each key counts.
#[derive(Debug, Default)]
pub struct Changes {
    /// Where the value of each key is in `values`.
    places: BTreeMap<Key, Option<Range<usize>>>,
    values: Vec<u8>,
    key_bytes: usize,
    /// The part of `values` that belongs to no key any more.
    replaced_bytes: usize,
}

impl Changes {
    pub(crate) fn with_capacity(value_bytes: usize) -> Self {
        Self { values: Vec::with_capacity(value_bytes), ..Self::default() }
    }

    /// Puts a value in its encoded form, and returns the size of that form.
    pub(crate) fn put_encoded<T: Serialize>(&mut self, key: Key, value: &T) -> Bytes {
        let start = self.values.len();
        codec::append(&mut self.values, value);
        let bytes = Bytes(to_u64(self.values.len() - start));
        self.set_place(key, Some(start..self.values.len()));
        bytes
    }

    pub(crate) fn put(&mut self, key: Key, value: &[u8]) {
        let start = self.values.len();
        self.values.extend_from_slice(value);
        self.set_place(key, Some(start..self.values.len()));
    }

    pub(crate) fn delete(&mut self, key: Key) {
        self.set_place(key, None);
    }

    /// `None` if this key did not change, and `Some(None)` if its record is deleted.
    pub fn find(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        self.places.get(key).map(|place| self.value(place))
    }

    /// All changes, in key order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = Change<'_>> {
        self.places.iter().map(|(key, place)| (key.as_slice(), self.value(place)))
    }

    /// The changes of one table, in key order.
    pub fn of_table(&self, table: Table) -> impl DoubleEndedIterator<Item = Change<'_>> {
        let (start, end) = (table.prefix(), [table as u8 + 1]);
        let places = self.places.range::<[u8], _>((Bound::Included(&start[..]), Bound::Excluded(&end[..])));
        places.map(|(key, place)| (key.as_slice(), self.value(place)))
    }

    /// The bytes of all keys and their values.
    pub const fn bytes(&self) -> usize {
        self.key_bytes + self.values.len() - self.replaced_bytes
    }

    fn set_place(&mut self, key: Key, place: Option<Range<usize>>) {
        let key_bytes = key.len();
        match self.places.insert(key, place) {
            Some(replaced) => self.replaced_bytes += replaced.map_or(0, |replaced| replaced.len()),
            None => self.key_bytes += key_bytes,
        }
        if self.replaced_bytes > self.bytes().max(REPLACED_BYTES_MAX) {
            *self = self.iter().collect();
        }
    }

    fn value(&self, place: &Option<Range<usize>>) -> Option<&[u8]> {
        place.clone().map(|place| &self.values[place])
    }
}

impl<K: AsRef<[u8]>, V: AsRef<[u8]>> FromIterator<(K, Option<V>)> for Changes {
    fn from_iter<I: IntoIterator<Item = (K, Option<V>)>>(pairs: I) -> Self {
        let mut changes = Self::default();
        for (key, value) in pairs {
            let key = Key::from_slice(key.as_ref());
            match value {
                Some(value) => changes.put(key, value.as_ref()),
                None => changes.delete(key),
            }
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use proptest::{
        collection::vec,
        option,
        prelude::{ProptestConfig, Strategy, any},
        prop_assert_eq, prop_oneof, proptest,
        sample::select,
        test_runner::RngSeed,
    };

    use super::*;

    /// Keys in three neighbouring tables. Most are so short that they repeat, and some are too long to be kept inline.
    fn key() -> impl Strategy<Value = Vec<u8>> {
        let rest = prop_oneof![4 => vec(select(&[0, 255][..]), 0..3), 1 => vec(any::<u8>(), 30..40)];
        (select(&b"PQR"[..]), rest).prop_map(|(table, rest)| [vec![table], rest].concat())
    }

    #[test]
    fn rewriting_a_record_does_not_fill_the_buffer() {
        let mut changes = Changes::from_iter([(b"Qa", Some(b"kept")), (b"Qb", None)]);
        for byte in 0..=255 {
            changes.put(Key::from_slice(b"Qc"), &[byte; 10_000]);
            assert!(changes.values.len() <= changes.bytes() + REPLACED_BYTES_MAX, "after {byte} rewrites");
            let expected: [Change<'_>; 3] = [(b"Qa", Some(b"kept")), (b"Qb", None), (b"Qc", Some(&[byte; 10_000]))];
            assert!(changes.iter().eq(expected), "after {byte} rewrites");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn the_last_change_of_each_key_counts(made in vec((key(), option::of(vec(any::<u8>(), 0..4))), 0..60), asked in key()) {
            let changes: Changes = made.iter().cloned().collect();
            let mut last = BTreeMap::new();
            for (key, value) in &made {
                last.insert(key.as_slice(), value.as_deref());
            }
            prop_assert_eq!(changes.find(&asked), last.get(asked.as_slice()).copied());
            let mut expected = Vec::from_iter(last);
            prop_assert_eq!(&Vec::from_iter(changes.iter()), &expected);
            let bytes = expected.iter().map(|(key, value)| key.len() + value.map_or(0, <[u8]>::len));
            prop_assert_eq!(changes.bytes(), bytes.sum::<usize>());
            expected.retain(|(key, _)| key[0] == b'Q');
            prop_assert_eq!(Vec::from_iter(changes.of_table(Table::Requests)), expected);
        }
    }
}
