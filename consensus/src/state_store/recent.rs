//! The changes of the last few entries, kept in memory. Most reads ask for a record that has just changed.

use std::sync::Arc;

use quorla_ledger::Changes;

/// How many entries are kept. A few more may be applied between the entry that wakes a reader and its read.
const ENTRIES: usize = 4;
/// An entry that changed more bytes is not kept. If its memory is freed at once, the next entry reuses it while it is still in the
/// processor's cache.
const BYTES_MAX: usize = 64 << 10;

/// The changes of consecutive entries. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Recent {
    /// The index of the newest one.
    index: u64,
    /// The newest one first.
    entries: [Option<Arc<Changes>>; ENTRIES],
}

impl Recent {
    /// Adds the changes of the next entry. Returns the changes that this removes, so that the caller can free them outside its lock.
    #[must_use]
    pub(super) fn push(&mut self, index: u64, changes: Changes) -> Self {
        if changes.bytes() > BYTES_MAX {
            return std::mem::take(self);
        }
        let mut former = Self::default();
        self.index = index;
        self.entries.rotate_right(1);
        former.entries[0] = self.entries[0].replace(Arc::new(changes));
        former
    }

    /// A copy for a view at `index`. It is empty if the newest entry has another index, which happens between storing an entry and
    /// [`Self::push`].
    pub(super) fn up_to(&self, index: u64) -> Self {
        if self.index == index { self.clone() } else { Self::default() }
    }

    /// `None` if none of these entries changed the key, and `Some(None)` if its record is deleted.
    pub(super) fn find(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        self.entries.iter().flatten().find_map(|changes| changes.find(key))
    }
}

#[cfg(test)]
mod tests {
    use super::{BYTES_MAX, Changes, ENTRIES, Recent};

    fn put(key: &[u8], value: &[u8]) -> Changes {
        Changes::from_iter([(key, Some(value))])
    }

    #[test]
    fn the_last_change_of_a_key_holds_until_other_entries_push_it_out() {
        let mut recent = Recent::default();
        let _ = recent.push(1, put(b"a", b"1"));
        let _ = recent.push(2, put(b"a", b"2"));
        assert_eq!(recent.find(b"a"), Some(Some(b"2".as_slice())));
        let _ = recent.push(3, Changes::from_iter([(b"a", None), (b"b", Some(b"3"))]));
        assert_eq!(
            (recent.find(b"a"), recent.find(b"b"), recent.find(b"c")),
            (Some(None), Some(Some(b"3".as_slice())), None)
        );
        (4..).take(ENTRIES).for_each(|index| drop(recent.push(index, Changes::default())));
        assert_eq!(recent.find(b"a"), None);
    }

    #[test]
    fn nothing_is_known_of_what_an_entry_too_large_to_keep_may_have_changed() {
        let mut recent = Recent::default();
        let _ = recent.push(1, put(b"a", b"1"));
        let _ = recent.push(2, put(b"b", &vec![0; BYTES_MAX]));
        assert_eq!((recent.find(b"a"), recent.find(b"b")), (None, None));
    }

    #[test]
    fn a_view_of_another_index_is_told_nothing() {
        let mut recent = Recent::default();
        let _ = recent.push(7, put(b"a", b"1"));
        assert!(recent.up_to(7).find(b"a").is_some());
        assert!(recent.up_to(6).find(b"a").is_none() && recent.up_to(8).find(b"a").is_none());
    }
}
