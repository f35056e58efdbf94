//! Tests of the log's files: what is noticed as a loss, which files hold the entries, and their checksums.

use rocksdb::WaitForCompactOptions;

use super::*;
use crate::files::with_extension;
use crate::log_store::padding::{BLOCK_BYTES, newest_wal};
use crate::types::LeaderId;

const GROUP: GroupId = GroupId(0);

fn buffers() -> WriteBufferManager {
    WriteBufferManager::new_write_buffer_manager(64 << 20, false)
}

fn open_rocks(directory: &Path) -> DB {
    DB::open(&options(&buffers()), directory.join("rocks")).unwrap()
}

fn open_log(directory: &Path) -> Result<Arc<LogDatabase>, LogDatabaseError> {
    LogDatabase::open(directory, &buffers(), FatalSignal::default())
}

#[test]
fn the_limit_of_open_files_follows_that_of_the_process() {
    assert_eq!([Some(1_024), Some(65_536), None].map(open_files_max), [256, 8_192, i32::MAX]);
}

/// Writes 96 entries after the purge point, fills one block of the WAL with zeros, and returns the reported loss.
fn loss_after_zeroing(purged: Option<u64>, block_index: usize) -> String {
    let directory = tempfile::tempdir().unwrap();
    let rocks = open_rocks(directory.path());
    let first = purged.map_or(0, |purged| purged + 1);
    // With its headers, each write takes 1 KiB. No entry spans two blocks, so RocksDB reports no corruption.
    (first..first + 96).for_each(|index| rocks.put(keys::entry(GROUP, index), [1; 986]).unwrap());
    if let Some(index) = purged {
        let purged = LogId { leader_id: LeaderId { term: 1, node_id: 1 }, index };
        rocks.put(keys::meta(GROUP, Meta::Purged), quorla_platform::codec::encode(&purged).unwrap()).unwrap();
    }
    let wal = newest_wal(rocks.path()).unwrap();
    drop(rocks);
    let mut bytes = std::fs::read(&wal).unwrap();
    bytes[block_index * BLOCK_BYTES..][..BLOCK_BYTES].fill(0);
    std::fs::write(&wal, bytes).unwrap();
    let opened = open_log(directory.path());
    let Err(LogDatabaseError::Lost { loss, .. }) = opened else { panic!("the gap is not noticed") };
    loss
}

#[test]
fn a_log_with_a_block_of_zeros_between_its_entries_is_refused() {
    assert_eq!(loss_after_zeroing(None, 1), "entry 31 is followed by entry 64");
    assert_eq!(loss_after_zeroing(Some(99), 1), "entry 131 is followed by entry 164");
}

#[test]
fn a_log_that_lost_its_first_entries_is_refused() {
    assert_eq!(loss_after_zeroing(None, 0), "it begins with entry 32 instead of entry 0");
    assert_eq!(loss_after_zeroing(Some(99), 0), "it begins with entry 132 instead of entry 100");
}

#[test]
fn table_files_stay_open_below_that_limit() {
    let directory = tempfile::tempdir().unwrap();
    let mut options = Options::default();
    options.create_if_missing(true);
    options.set_disable_auto_compactions(true);
    quiet(&mut options);
    options.set_max_open_files(OPEN_FILES_MIN);
    let rocks = DB::open(&options, directory.path()).unwrap();
    for key in 0..230_u8 {
        rocks.put([key], []).unwrap();
        rocks.flush().unwrap();
    }
    (0..230).for_each(|key| assert!(rocks.get([key]).unwrap().is_some()));
    let open = std::fs::read_dir("/proc/self/fd").unwrap().filter_map(|file| file.ok()?.path().read_link().ok());
    let is_table = |path: &PathBuf| path.starts_with(directory.path()) && path.extension() == Some("sst".as_ref());
    assert_eq!(open.filter(is_table).count(), 230);
}

/// Flushes each of these entries alone, with a commit point, and waits for the compactions.
fn flush_large_entries(rocks: &DB, indexes: Range<u64>) {
    for index in indexes {
        rocks.put(keys::entry(GROUP, index), [1; 20_000]).unwrap();
        rocks.put(keys::meta(GROUP, Meta::Committed), index.to_be_bytes()).unwrap();
        rocks.flush().unwrap();
        rocks.wait_for_compact(&WaitForCompactOptions::default()).unwrap();
    }
}

/// The flushed files that are large enough for such an entry, oldest first.
fn files_with_entries(rocks: &DB) -> Vec<PathBuf> {
    let flushed = with_extension(rocks.path(), "sst").chain(with_extension(rocks.path(), "blob"));
    let mut large: Vec<_> = flushed.filter(|path| path.metadata().is_ok_and(|file| file.len() > 20_000)).collect();
    large.sort();
    large
}

/// Creates a log with three large entries, closes it, and returns their files.
fn write_three_blob_files(directory: &Path) -> Vec<PathBuf> {
    let rocks = open_rocks(directory);
    flush_large_entries(&rocks, 0..3);
    files_with_entries(&rocks)
}

#[test]
fn large_entries_stay_in_their_first_files_until_they_are_purged() {
    let directory = tempfile::tempdir().unwrap();
    let rocks = open_rocks(directory.path());
    flush_large_entries(&rocks, 0..3);
    let first = files_with_entries(&rocks);
    assert_eq!(first.len(), 3);

    flush_large_entries(&rocks, 3..8);
    assert_eq!(rocks.property_int_value("rocksdb.num-files-at-level0").unwrap(), Some(0), "all files are compacted");
    assert!(files_with_entries(&rocks).starts_with(&first));

    let mut purge = rocksdb::WriteBatch::default();
    purge.delete_range(keys::entry(GROUP, 0), keys::entry(GROUP, 2));
    rocks.write(purge).unwrap();
    flush_large_entries(&rocks, 8..9);
    assert_eq!(files_with_entries(&rocks)[0], first[2]);
}

#[test]
fn a_changed_shortened_or_swapped_file_of_large_entries_is_damage() {
    let directory = tempfile::tempdir().unwrap();
    let files = write_three_blob_files(directory.path());
    let intact = std::fs::read(&files[1]).unwrap();
    let mut changed = intact.clone();
    changed[10_000] ^= 4;
    let swapped = std::fs::read(&files[0]).unwrap();
    for (what, bytes) in [("changed", changed), ("shortened", intact[..10_000].to_vec()), ("swapped", swapped)] {
        std::fs::write(&files[1], &bytes).unwrap();
        let error = open_log(directory.path()).err();
        assert!(matches!(error, Some(LogDatabaseError::Damaged { .. })), "{what}: {error:?}");
        assert!(std::fs::read(&files[1]).unwrap() == bytes, "the {what} file is kept");
    }
    std::fs::write(&files[1], intact).unwrap();
    open_log(directory.path()).unwrap();
}

#[test]
fn a_start_deletes_only_the_blob_files_that_a_crash_left_unfinished() {
    let directory = tempfile::tempdir().unwrap();
    let finished = write_three_blob_files(directory.path());
    let bytes = std::fs::read(&finished[0]).unwrap();
    let unfinished = [0, 32, 10_000, bytes.len() - 1].map(|length| {
        let path = finished[0].with_file_name(format!("9{length:05}.blob"));
        std::fs::write(&path, &bytes[..length]).unwrap();
        path
    });
    let log = open_log(directory.path()).unwrap();
    assert_eq!(unfinished.map(|path| path.exists()), [false; 4]);
    assert_eq!(files_with_entries(log.rocks()), finished);
}

/// CRC-32C, computed bit by bit.
fn crc32c(bytes: &[u8]) -> u32 {
    let shift = |sum: u32, _| (sum >> 1) ^ ((sum & 1) * 0x82F6_3B78);
    !bytes.iter().fold(u32::MAX, |sum, byte| (0..8).fold(sum ^ u32::from(*byte), shift))
}

/// `scripts/crc32c.cc` replaces RocksDB's function. With other checksums, other builds would take the log for damaged.
#[test]
fn records_of_any_length_have_the_standard_checksum() {
    assert_eq!(crc32c(b"123456789"), 0xE306_9283);
    let directory = tempfile::tempdir().unwrap();
    let rocks = open_rocks(directory.path());
    let wal = newest_wal(rocks.path()).unwrap();
    for length in 0..40 {
        let start = std::fs::read(&wal).unwrap().len();
        rocks.put(b"key", Vec::from_iter(120..120 + length)).unwrap();
        let record = std::fs::read(&wal).unwrap().split_off(start);
        // A record begins with its checksum, which RocksDB masks like this, and two bytes of length. The checksum covers the rest.
        let masked = crc32c(&record[6..]).rotate_right(15).wrapping_add(0xA282_EAD8);
        assert_eq!(record[..4], masked.to_le_bytes(), "a value of {length} bytes");
    }
}
