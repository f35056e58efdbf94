//! Lays the files that have changed over a version of a workspace (R162).

use crate::entry::{Content, Entry, Kind};
use crate::error::Error;
use crate::links::Links;
use crate::list::List;
use crate::merge::{Layer, Overlap, merge};
use crate::times::FUTURE_NS;

/// The version with those entries of `given` that differ from `before`, the files that it was last given. What jobs have made of
/// the other ones stays, and nothing is removed. The changed files are written as the newest, in the order of their times.
pub fn update(version: &List, before: &List, given: &List) -> Result<List, Error> {
    let is_changed = |entry: &&Entry| !has_equal(before, entry) && !has_equal(version, entry);
    let mut changed: Vec<Entry> = given.entries().iter().filter(is_changed).cloned().collect();
    for entry in &mut changed {
        if let Kind::File(Content { attributes: Some(attributes), .. }) = &mut entry.kind
            && attributes.modified_ns < FUTURE_NS
        {
            attributes.modified_ns = FUTURE_NS + attributes.modified_ns / 1_000;
        }
    }
    let changed = List::of_checked(changed);
    merge(&[version, &changed].map(|list| Layer { list, under: None }), Overlap::LaterWins, Links::Any)
}

/// Times and permissions don't count.
fn has_equal(list: &List, entry: &Entry) -> bool {
    list.get(&entry.path).is_some_and(|own| match (own.content(), entry.content()) {
        (Some(own), Some(other)) => own.has_bytes_of(other) && own.executable == other.executable,
        _ => own.kind == entry.kind,
    })
}
