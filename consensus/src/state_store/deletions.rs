//! Writes fewer deletion markers: one range for many neighbouring records, and nothing for jobs that were never stored as live.
//!
//! RocksDB flushes and compacts each marker like a record, and retention deletes as many records as a cluster writes. Each replica
//! decides for itself which markers it leaves out: the same records remain either way.

use std::ops::ControlFlow;

use quorla_ledger::Change;
use quorla_ledger::tables::Table;
use rocksdb::{DB, Direction, Error, WriteBatch};

use super::walk::{Span, try_walk};
use crate::keys::{self, GroupId};

/// Ranges hardly fill a write buffer, and the first read after a new one sorts them all. This many cause a flush.
pub(super) const RANGES_PER_FLUSH: &str = "memtable_max_range_deletions=256";
/// The large tables whose first records retention deletes.
const TABLES: [Table; 4] = [Table::EndedAt, Table::Ended, Table::Tails, Table::Requests];
/// A range replaces at least this many markers, because each range makes reads a little slower.
const RANGE_KEYS_MIN: usize = 256;
/// The search for the newest stored live job reads every level of the database, so it is only done if this many jobs have ended.
const ENDED_JOBS_MIN: usize = 256;
/// A check gives up after this many markers and old versions in a row.
const SKIPPED_KEYS_MAX: u64 = 1_024;
/// The check of a range reads values, which may be a job's output. The range ends when they exceed this many bytes per deleted key.
const READ_BYTES_PER_KEY: usize = 1 << 10;

/// Removes from `sorted` the deletions of live jobs whose keys are larger than all stored ones, since they would delete nothing.
/// Ids begin with their time, so this covers most jobs that were submitted and have ended since the last write. Nothing else may be
/// written to `rocks` before the remaining changes.
pub(super) fn skip_unstored_jobs(rocks: &DB, group: GroupId, sorted: &mut Vec<Change<'_>>) -> Result<(), Error> {
    let prefix = Table::Live.prefix();
    let start = sorted.partition_point(|(key, _)| *key < prefix.as_slice());
    let end = start + sorted[start..].partition_point(|(key, _)| key.starts_with(&prefix));
    let live = &sorted[start..end];
    if live.iter().filter(|(_, value)| value.is_none()).count() < ENDED_JOBS_MIN {
        return Ok(());
    }
    let options = Span::of(&prefix).from(live[0].0).options(group).expect("the key is in this table");
    let mut first_unstored = start;
    let is_checked = try_walk(rocks, options, Direction::Reverse, SKIPPED_KEYS_MAX, |newest, _| {
        first_unstored += live.partition_point(|(key, _)| *key <= newest);
        ControlFlow::Break(())
    })?;
    if is_checked {
        sorted.extract_if(first_unstored..end, |(_, value)| value.is_none()).for_each(drop);
    }
    Ok(())
}

/// Moves the deletions at the start of each table from `sorted` to an empty batch, where a range can replace them. Nothing else
/// may be written to `rocks` before that batch.
pub(super) fn delete_ranges(
    rocks: &DB,
    group: GroupId,
    sorted: &mut Vec<Change<'_>>,
    batch: &mut WriteBatch,
) -> Result<(), Error> {
    for prefix in TABLES.map(Table::prefix) {
        let start = sorted.partition_point(|(key, _)| *key < prefix.as_slice());
        let deletions = sorted[start..].iter().take_while(|(key, value)| value.is_none() && key.starts_with(&prefix));
        let deleted: Vec<&[u8]> = deletions.map(|(key, _)| *key).collect();
        if let Some(end) = range_end(rocks, group, &deleted)? {
            batch.delete_range(keys::state(group, deleted[0]), keys::state(group, deleted[end]));
            sorted.drain(start..start + end);
        }
    }
    Ok(())
}

/// An `end` for which all stored keys in `deleted[0]..deleted[end]` are in `deleted`: the largest that a short check can
/// confirm. `None` if that range is too short.
fn range_end(rocks: &DB, group: GroupId, deleted: &[&[u8]]) -> Result<Option<usize>, Error> {
    if deleted.len() <= RANGE_KEYS_MIN {
        return Ok(None);
    }
    let mut end = deleted.len() - 1;
    let span = Span::of(&[]).from(deleted[0]).below(Some(deleted[end]));
    let mut options = span.options(group).expect("the keys are sorted, and differ");
    options.fill_cache(false);
    let (mut next, mut read_bytes) = (0, 0);
    let is_checked = try_walk(rocks, options, Direction::Forward, SKIPPED_KEYS_MAX, |stored, value| {
        while deleted[next] != stored {
            if deleted[next] > stored {
                end = next - 1;
                return ControlFlow::Break(());
            }
            next += 1;
        }
        read_bytes += value.len();
        if read_bytes > deleted.len() * READ_BYTES_PER_KEY {
            end = next;
            return ControlFlow::Break(());
        }
        next += 1;
        ControlFlow::Continue(())
    })?;
    Ok((is_checked && end >= RANGE_KEYS_MIN).then_some(end))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::ops::Range;

    use quorla_ledger::Changes;
    use rocksdb::IteratorMode;

    use super::*;
    use crate::state_store::database::tests::open_in;

    const GROUP: GroupId = GroupId(0);

    fn key(table: Table, number: u16) -> Vec<u8> {
        [table.prefix().as_slice(), &number.to_be_bytes()].concat()
    }

    #[test]
    fn a_range_ends_before_the_first_record_that_stays() {
        let directory = tempfile::tempdir().unwrap();
        let rocks = DB::open_default(directory.path()).unwrap();
        let stored = |number| keys::state(GROUP, &key(Table::Ended, number));
        (100..5_000).for_each(|number| rocks.put(stored(number), []).unwrap());
        (2_000..4_000).for_each(|number| rocks.delete(stored(number)).unwrap());
        let check = |numbers: &mut dyn Iterator<Item = u16>, replaced: usize| {
            let changes: Changes = numbers.map(|number| (key(Table::Ended, number), None::<Vec<u8>>)).collect();
            let mut sorted = changes.sorted().collect();
            delete_ranges(&rocks, GROUP, &mut sorted, &mut WriteBatch::default()).unwrap();
            assert_eq!(sorted, Vec::from_iter(changes.sorted().skip(replaced)));
        };
        check(&mut (100..1_100), 999);
        check(&mut (0..1_000), 999);
        check(&mut (100..356), 0);
        check(&mut (100..600).chain(601..1_100), 499);
        check(&mut (100..101).chain(102..1_100), 0);
        // Too many markers hide the record 4,000.
        check(&mut (1_500..2_000).chain(4_001..4_500), 0);
    }

    #[test]
    fn only_jobs_that_may_be_stored_get_a_marker() {
        let check = |stored: Range<u16>, markers: Range<u16>, ended: Range<u16>, skipped: Range<u16>| {
            let directory = tempfile::tempdir().unwrap();
            let rocks = DB::open_default(directory.path()).unwrap();
            let live = |number| key(Table::Live, number);
            stored.for_each(|number| rocks.put(keys::state(GROUP, &live(number)), []).unwrap());
            markers.for_each(|number| rocks.delete(keys::state(GROUP, &live(number))).unwrap());
            let deleted = ended.map(live).chain([key(Table::Keys, 0), key(Table::Meta, 0)]);
            let changes: Changes = deleted.map(|key| (key, None)).chain([(live(9_000), Some([1]))]).collect();
            let mut sorted = changes.sorted().collect();
            skip_unstored_jobs(&rocks, GROUP, &mut sorted).unwrap();
            let skipped: BTreeSet<_> = skipped.map(live).collect();
            assert_eq!(sorted, Vec::from_iter(changes.sorted().filter(|(key, _)| !skipped.contains(*key))));
        };
        check(0..0, 0..0, 100..500, 100..500);
        check(0..100, 0..0, 100..500, 100..500);
        check(0..101, 0..0, 100..500, 101..500);
        check(0..300, 200..300, 100..500, 200..500);
        check(0..600, 0..0, 100..500, 0..0);
        // Too few jobs have ended.
        check(0..0, 0..0, 100..355, 0..0);
        // Too many markers hide the newest stored job.
        check(0..200, 1_000..3_000, 100..500, 0..0);
    }

    #[test]
    fn jobs_that_end_before_they_are_written_leave_no_marker() {
        let root = tempfile::tempdir().unwrap();
        let database = open_in(root.path());
        for value in [Some([1]), None] {
            let changes = (0..1_000).map(|number| (key(Table::Live, number), value)).collect();
            database.store(&changes, &[0], true).unwrap();
        }
        database.write_collected().unwrap();
        let written = database.rocks().property_int_value("rocksdb.num-entries-active-mem-table").unwrap();
        assert_eq!(written, Some(1), "only the applied id");
    }

    #[test]
    fn output_of_jobs_is_deleted_as_a_range_unless_it_is_large() {
        for (output_bytes, markers) in [(100, 1), (2 << 10, 500), (8 << 10, 1_000)] {
            let directory = tempfile::tempdir().unwrap();
            let rocks = DB::open_default(directory.path()).unwrap();
            let tails = || (0..1_000).map(|number| key(Table::Tails, number));
            tails().for_each(|key| rocks.put(keys::state(GROUP, &key), vec![0; output_bytes]).unwrap());
            let changes: Changes = tails().map(|key| (key, None::<Vec<u8>>)).collect();
            let mut sorted = changes.sorted().collect();
            delete_ranges(&rocks, GROUP, &mut sorted, &mut WriteBatch::default()).unwrap();
            assert_eq!(sorted.len(), markers, "{output_bytes} bytes each");
        }
    }

    #[test]
    fn only_deleted_records_are_gone_after_flushes_compactions_and_restarts() {
        let root = tempfile::tempdir().unwrap();
        let mut database = open_in(root.path());
        let mut expected = BTreeSet::from([keys::applied(GROUP).to_vec()]);
        for seed in 0..120_u8 {
            let random = blake3::hash(&[seed]).as_bytes().map(u16::from);
            let mut changes = Changes::default();
            for (table, random) in TABLES.into_iter().chain([Table::Live]).zip(random.chunks(4)) {
                let first = 2 * random[0];
                let numbers = (first..first + 4 * random[1]).filter(|number| *number != 8 * random[2]);
                let value = (random[3] % 2 == 0).then_some(b"".as_slice());
                numbers.for_each(|number| changes.add((&key(table, number), value)));
            }
            for (key, value) in changes.iter() {
                let key = keys::state(GROUP, key);
                _ = if value.is_some() { expected.insert(key) } else { expected.remove(&key) };
            }
            database.store(&changes, &[seed], true).unwrap();
            match random[31] % 8 {
                0 | 1 => continue,
                2 => database.flush().unwrap(),
                3 => database.rocks().compact_range(None::<&[u8]>, None::<&[u8]>),
                4 => {
                    drop(database);
                    database = open_in(root.path());
                }
                _ => {}
            }
            database.write_collected().unwrap();
            let stored = database.rocks().iterator(IteratorMode::Start).map(|record| record.unwrap().0.into_vec());
            assert!(stored.eq(expected.iter().cloned()), "seed {seed}");
        }
    }
}
