//! When the files of a set were modified (R161). `make` and cargo compare these times, but equal content must have one digest.
//!
//! The encoding has a number for each file of the list, in its order: the microseconds since the file before, or since 1970 for the
//! first. Each is a zigzag varint, as in Protocol Buffers, so files that were written together take a byte or two.

use std::collections::HashMap;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;

use quorla_api::limits::SET_TIMES_BYTES_MAX;

use crate::entry::{Attributes, Entry, Kind, time_ns};
use crate::list::List;
use crate::merge::Layer;
use crate::path::SetPath;

/// Later times count as this one, in 2112. Twice that is still exact in JavaScript.
const TIME_US_MAX: i64 = (1 << 52) - 1;
/// The year 2116. A write moves times in the future to just before the present, and keeps their order.
pub(crate) const FUTURE_NS: i64 = 1 << 62;

/// The times of files, in microseconds since 1970. A file without one is newer than all others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Times(HashMap<SetPath, i64>);

impl Times {
    /// Adds the files of a set with their encoded times, in place of earlier ones at their paths. Returns false if there is not one
    /// time for each file; then they have none.
    pub fn add(&mut self, layer: Layer<'_>, encoded: &[u8]) -> bool {
        let times = decode(encoded).filter(|times| times.len() == files(layer.list).count());
        for (position, entry) in files(layer.list).enumerate() {
            let Ok(path) = SetPath::child(layer.under, entry.path.as_bytes()) else { continue };
            match &times {
                Some(times) => self.0.insert(path, times[position]),
                None => self.0.remove(&path),
            };
        }
        times.is_some()
    }

    /// The encoding for the files of a list. `None` if none of them has a time, or if it would be too long.
    #[must_use]
    pub fn encode(&self, list: &List) -> Option<Vec<u8>> {
        let newest = files(list).filter_map(|entry| self.0.get(&entry.path)).max()?;
        let unknown = (newest + 1).min(TIME_US_MAX);
        let mut encoded = Vec::new();
        let mut before = 0;
        for time in files(list).map(|entry| self.0.get(&entry.path).copied().unwrap_or(unknown)) {
            let change = time - std::mem::replace(&mut before, time);
            let mut rest = ((change << 1) ^ (change >> 63)).cast_unsigned();
            while rest >= 0x80 {
                encoded.push(rest.to_le_bytes()[0] | 0x80);
                rest >>= 7;
            }
            encoded.push(rest.to_le_bytes()[0]);
        }
        (encoded.len() <= SET_TIMES_BYTES_MAX).then_some(encoded)
    }

    /// The list from which a node writes the files in the order of these times, and all of them just now: a cache outside of the
    /// job must not take an edited file for an old one. The files of a workspace keep their own times.
    #[must_use]
    pub fn order(&self, list: &List) -> List {
        let mut entries = list.entries().to_vec();
        for Entry { path, kind } in &mut entries {
            if let Kind::File(content) = kind {
                let modified_ns = self.0.get(&*path).map_or(i64::MAX, |time_us| FUTURE_NS + time_us);
                content.attributes = content.attributes.or(Some(Attributes { modified_ns, mode: content.mode() }));
            }
        }
        List::of_checked(entries)
    }

    /// Notes the time of one file.
    pub(crate) fn note(&mut self, path: SetPath, time_us: i64) {
        self.0.insert(path, time_us.clamp(0, TIME_US_MAX));
    }

    /// The same from the file system.
    pub(crate) fn note_file(&mut self, path: SetPath, file: &Metadata) {
        self.note(path, time_ns(file.mtime(), file.mtime_nsec()) / 1_000);
    }
}

fn files(list: &List) -> impl Iterator<Item = &Entry> {
    list.entries().iter().filter(|entry| entry.content().is_some())
}

fn decode(encoded: &[u8]) -> Option<Vec<i64>> {
    let mut times = Vec::new();
    let mut time = 0;
    for bytes in encoded.split_inclusive(|byte| *byte < 0x80) {
        if bytes.len() > 8 || *bytes.last()? >= 0x80 {
            return None;
        }
        let number = bytes.iter().rev().fold(0_i64, |number, byte| (number << 7) | i64::from(byte & 0x7f));
        time += (number >> 1) ^ -(number & 1);
        if !(0..=TIME_US_MAX).contains(&time) {
            return None;
        }
        times.push(time);
    }
    Some(times)
}
