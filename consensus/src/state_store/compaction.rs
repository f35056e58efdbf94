//! Decides how many flushed files trigger a compaction of the state.
//!
//! A compaction rewrites much of what is stored near the new records, so a large state gains from fewer, larger compactions. In a
//! small state, waiting would only keep deleted records on disk longer. The choice changes no record, so replicas may differ.

use std::ops::RangeInclusive;
use std::path::Path;

use rocksdb::DB;

use crate::files;

/// About the compressed size of one flush.
const FLUSH_BYTES: u64 = 4 << 20;
const FLUSHES_MIN: u64 = 8;
/// Each waiting file makes reads a little slower.
const FLUSHES_MAX: u64 = 22;
/// Above [`FLUSHES_MIN`], the waiting files may take up to a third of the state.
const STATE_BYTES_PER_FLUSH: u64 = 3 * FLUSH_BYTES;
/// RocksDB slows writes down when this many more files are waiting. With 8 flushes, that gives its default of 20.
const SLOWDOWN_MARGIN: u64 = 12;
/// The same for stopping writes; the default is 36.
const STOP_MARGIN: u64 = 28;

/// The options to open the database in this directory with, in RocksDB's text form. The directory need not exist yet.
pub(super) fn options_text(path: &Path) -> String {
    options(draw_flushes(path)).map(|(name, value)| format!("{name}={value}")).join(";")
}

/// Chooses the options again, for the current size of an open database. Blocks. A failure costs only speed, and is logged.
pub(super) fn adjust(rocks: &DB) {
    let options = options(draw_flushes(rocks.path()));
    if let Err(error) = rocks.set_options(&options.each_ref().map(|(name, value)| (*name, value.as_str()))) {
        tracing::warn!(%error, "RocksDB could not apply or save the state's new compaction options");
    }
}

/// All replicas write the same records. With equal numbers they would compact at the same time, and slow every majority down.
fn draw_flushes(path: &Path) -> u64 {
    rand::random_range(flush_range(table_bytes(path)))
}

fn flush_range(state_bytes: u64) -> RangeInclusive<u64> {
    let most = (state_bytes / STATE_BYTES_PER_FLUSH).clamp(FLUSHES_MIN, FLUSHES_MAX);
    (most * 2 / 3).max(FLUSHES_MIN)..=most
}

/// The size of the table files in a directory. Files that can't be read count as empty: a compaction may just have deleted them.
fn table_bytes(path: &Path) -> u64 {
    files::with_extension(path, "sst").filter_map(|file| file.metadata().ok()).map(|metadata| metadata.len()).sum()
}

fn options(flushes: u64) -> [(&'static str, String); 4] {
    let numbers = [
        ("level0_file_num_compaction_trigger", flushes),
        // RocksDB also compacts as soon as the waiting files are larger than the first level may be. Records that a file's range
        // deletions cover count toward its size. So with busy retention, a compaction begins after about two thirds of `flushes`.
        ("max_bytes_for_level_base", flushes * FLUSH_BYTES),
        ("level0_slowdown_writes_trigger", flushes + SLOWDOWN_MARGIN),
        ("level0_stop_writes_trigger", flushes + STOP_MARGIN),
    ];
    numbers.map(|(name, number)| (name, number.to_string()))
}

#[cfg(test)]
mod tests {
    use quorla_ledger::Changes;
    use rocksdb::WaitForCompactOptions;

    use quorla_platform::codec;

    use super::*;
    use crate::keys::GroupId;
    use crate::state_store::database::tests::open_in;
    use crate::state_store::database::{Applied, StateDb};
    use crate::state_store::{Purpose, Shelf};

    const GROUP: GroupId = GroupId(0);

    /// Makes the state look that large, with a sparse file that RocksDB ignores.
    fn set_size(database: &StateDb, bytes: u64) {
        std::fs::File::create(database.path().join("sparse.sst")).unwrap().set_len(bytes).unwrap();
    }

    /// Flushes that many files, and returns how many are still waiting when RocksDB has nothing left to do.
    fn waiting_after(database: &StateDb, flushes: u8) -> u64 {
        let applied: Applied = Applied::default();
        let applied = codec::encode(&applied).unwrap();
        for number in 0..flushes {
            database.store(&Changes::from_iter([(b"a", Some([number]))]), &applied, false).unwrap();
            database.flush().unwrap();
        }
        database.rocks().wait_for_compact(&WaitForCompactOptions::default()).unwrap();
        database.rocks().property_int_value("rocksdb.num-files-at-level0").unwrap().unwrap()
    }

    #[test]
    fn larger_states_wait_for_more_flushes_up_to_a_limit() {
        for (mib, flushes) in [(0, 8..=8), (107, 8..=8), (108, 8..=9), (180, 10..=15), (264, 14..=22), (9_999, 14..=22)]
        {
            assert_eq!(flush_range(mib << 20), flushes, "{mib} MiB");
        }
    }

    #[test]
    fn each_snapshot_fits_compactions_to_the_size_of_the_state() {
        let root = tempfile::tempdir().unwrap();
        let database = open_in(root.path());
        let shelf = Shelf::open(&root.path().join("snapshots")).unwrap();
        assert_eq!([waiting_after(&database, 7), waiting_after(&database, 1)], [7, 0]);

        set_size(&database, 1 << 30);
        shelf.build(&database, GROUP, Purpose::PurgeLog).unwrap();
        assert_eq!(waiting_after(&database, 13), 13);

        set_size(&database, 0);
        shelf.build(&database, GROUP, Purpose::PurgeLog).unwrap();
        assert_eq!(waiting_after(&database, 0), 0);
    }

    #[test]
    fn a_large_state_waits_for_more_flushes_right_after_a_start() {
        let root = tempfile::tempdir().unwrap();
        set_size(&open_in(root.path()), 1 << 30);
        assert_eq!(waiting_after(&open_in(root.path()), 13), 13);
    }
}
