//! The largest key of each table, so that a look-up of a larger one needs no search.
//!
//! Every submit looks for its request id, which is almost never there. Ids begin with their time, so a new one is usually
//! larger than all stored ones.

use quorla_ledger::ledger::Changes;

/// An upper bound of each table's keys. Deleting a record does not lower it.
pub(crate) struct LastKeys(Vec<Vec<u8>>);

impl Default for LastKeys {
    fn default() -> Self {
        Self(vec![Vec::new(); usize::from(u8::MAX) + 1])
    }
}

impl LastKeys {
    /// Notes a ledger key that is stored.
    pub(super) fn note(&mut self, key: &[u8]) {
        let last = &mut self.0[table(key)];
        if key > last.as_slice() {
            key.clone_into(last);
        }
    }

    /// Notes the keys of an entry's changes, which are sorted.
    pub(super) fn note_all(&mut self, changes: &Changes) {
        let tables = changes.chunk_by(|(one, _), (next, _)| table(one) == table(next));
        tables.filter_map(<[_]>::last).for_each(|(key, _)| self.note(key));
    }

    /// `false` if there is surely no record with this key.
    pub(super) fn may_have(&self, key: &[u8]) -> bool {
        key <= self.0[table(key)].as_slice()
    }
}

fn table(key: &[u8]) -> usize {
    key.first().map_or(0, |tag| usize::from(*tag))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_keys_beyond_the_last_one_of_their_table_are_known_to_be_missing() {
        let mut last = LastKeys::default();
        last.note(b"a5");
        last.note_all(&[b"a1", b"b2", b"b7", b"d1"].map(|key| (key.to_vec(), Some(Vec::new()))).into());
        let keys = [b"a5", b"a6", b"b3", b"b7", b"b8", b"c0", b"d1"];
        assert_eq!(keys.map(|key| last.may_have(key)), [true, false, true, true, false, false, true]);
    }
}
