//! The state databases on disk: `generation-N` directories, and `CURRENT_STATE` that names the one in use.
//!
//! A generation is born empty or by an install; the former one is removed once its last reader is gone.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use quorla_ledger::{Change, Changes};
use quorla_platform::codec;
use rocksdb::{BlockBasedOptions, DB, DBCompressionType, Options, SnapshotWithThreadMode, WriteBatch, WriteOptions};
use serde::{Deserialize, Serialize};

use super::deletions::{RANGES_PER_FLUSH, delete_ranges, skip_unstored_jobs};
use super::first_keys::FirstKeys;
use super::{StateError, StateOptions, compaction};
use crate::fatal::{Fatal, FatalSignal};
use crate::keys::{self, GroupId};
use crate::log_store::quiet_options;
use crate::sealed;
use crate::types::{LogId, StoredMembership};

const WRITE_BUFFER_BYTES: usize = 16 << 20;
/// Of a write buffer, for its bloom filter: 320 KiB, about 20 bits for each of the keys that fit.
const BUFFER_BLOOM_RATIO: f64 = 0.02;
/// Keys of most tables begin with the time, so that a new one belongs beside the last one of its table: the search in the
/// write buffer begins there. Group and table are the first three bytes.
const INSERT_HINTS: &str = "memtable_insert_with_hint_prefix_extractor=rocksdb.FixedPrefix.3";
/// Most tables only grow at their end. If no file holds two tables, compaction moves the older files of such a table
/// instead of writing them again.
const FILES_BY_TABLE: &str = "sst_partitioner_factory={id=SstPartitionerFixedPrefixFactory;length=3}";
/// RocksDB writes a file again after moving it to the last level, to drop old versions. This delays that by an hour: on a busy
/// cluster, retention has deleted most of its records by then.
const LAST_LEVEL_DELAY: &str = "bottommost_file_compaction_delay=3600";
/// Twice RocksDB's default, which halves the memory for the indexes of files.
const BLOCK_BYTES: usize = 8 << 10;
/// File size in the first level; it doubles with each further level.
const FILE_BYTES: u64 = 4 << 20;
const BLOOM_BITS_PER_KEY: f64 = 10.0;
/// What a record takes in a batch besides its ledger key and its value, at most: kind, group and two lengths.
const RECORD_BYTES_MORE: usize = 13;
/// The memory limit for collected changes. Writing them briefly takes as much again. Their benefit is that a record is written
/// once, however often it changed.
const COLLECTED_BYTES_MAX: usize = 3 << 20;
const GENERATION: &str = "generation-";
const CURRENT_STATE: &str = "CURRENT_STATE";
/// RocksDB's own file. If it is missing, RocksDB creates an empty database.
const CURRENT: &str = "CURRENT";

/// Which generation is in use, and up to where an install brought it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CurrentState {
    pub(crate) generation: u64,
    /// The log id of the installed snapshot: the log may end before it (R2).
    pub(crate) installed: Option<LogId>,
}

/// What every batch carries beside the ledger's changes (R4). `M` is a reference when writing, to avoid a clone.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Applied<M = StoredMembership> {
    pub(crate) log_id: Option<LogId>,
    pub(crate) membership: M,
}

/// One generation, open.
pub(crate) struct StateDb {
    /// `None` only while it is being dropped.
    rocks: Option<DB>,
    /// Changes that are not yet written to `rocks`. The lock is held while they are written, so later ones can't overtake them.
    collected: Mutex<Changes>,
    /// What RocksDB said when a write failed.
    failed_write: OnceLock<String>,
    pub(super) group: GroupId,
    path: PathBuf,
    current: CurrentState,
    fatal: FatalSignal,
    doomed: AtomicBool,
    pub(super) first_keys: FirstKeys,
}

impl StateDb {
    /// The records that were written. They lack the collected changes until [`Self::write_collected`].
    pub(crate) fn rocks(&self) -> &DB {
        self.rocks.as_ref().expect("the database is open until drop")
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn current(&self) -> &CurrentState {
        &self.current
    }

    /// Its directory goes when the last reader does.
    pub(crate) fn doom(&self) {
        self.doomed.store(true, Ordering::Release);
    }

    pub(super) fn collected(&self) -> MutexGuard<'_, Changes> {
        self.collected.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stores the changes of an entry together with its encoded [`Applied`] (R4). With `may_collect`, they stay in memory if
    /// there is room. Otherwise they are written now, after all earlier ones. Only one thread at a time may call this.
    pub(super) fn store(&self, changes: &Changes, applied: &[u8], may_collect: bool) -> Result<(), StateError> {
        let applied_change = (keys::APPLIED.as_slice(), Some(applied));
        let mut collected = self.collected();
        self.refuse_after_failure()?;
        if may_collect && collected.memory_bytes() + changes.memory_bytes() + applied.len() <= COLLECTED_BYTES_MAX {
            changes.iter().chain([applied_change]).for_each(|change| collected.add(change));
            return Ok(());
        }
        self.write_and_clear(&mut collected)?;
        // New views need the lock, and should not wait for this write. They write nothing meanwhile: `collected` stays empty.
        drop(collected);
        self.write(changes, Some(applied_change))
    }

    pub(super) fn write_collected(&self) -> Result<(), StateError> {
        self.write_and_clear(&mut self.collected())
    }

    fn write_and_clear(&self, collected: &mut Changes) -> Result<(), StateError> {
        if collected.record_count() > 0 {
            self.refuse_after_failure()?;
            self.write(collected, None)?;
            collected.clear();
        }
        Ok(())
    }

    /// R22: after a failed write, nothing is stored or retried.
    fn refuse_after_failure(&self) -> Result<(), StateError> {
        self.failed_write.get().map_or(Ok(()), |reason| Err(StateError::rocks("write", &self.path)(reason)))
    }

    /// Writes one batch. It is sorted, because RocksDB inserts a key faster if it is close to the previous one.
    fn write(&self, changes: &Changes, one_more: Option<Change<'_>>) -> Result<(), StateError> {
        let more_bytes = one_more.map_or(0, |(key, value)| key.len() + value.map_or(0, <[u8]>::len));
        let bytes = changes.bytes() + more_bytes + (changes.record_count() + 1) * RECORD_BYTES_MORE;
        let mut batch = WriteBatch::with_capacity_bytes(bytes);
        let mut whole = Vec::new();
        let mut sorted = changes.sorted().collect();
        let checked = skip_unstored_jobs(self.rocks(), self.group, &mut sorted)
            .and_then(|()| delete_ranges(self.rocks(), self.group, &mut sorted, &mut batch));
        for (key, value) in sorted.into_iter().chain(one_more) {
            keys::write_state(&mut whole, self.group, key);
            match value {
                Some(value) => batch.put(&whole, value),
                None => batch.delete(&whole),
            }
        }
        let mut options = WriteOptions::default();
        options.disable_wal(true);
        let written = checked.and_then(|()| self.rocks().write_opt(batch, &options));
        let written = written.map_err(|error| self.failed_write.get_or_init(|| error.into_string()));
        written.map_err(StateError::rocks("write", &self.path))
    }

    pub(crate) fn flush(&self) -> Result<(), StateError> {
        self.rocks().flush().map_err(StateError::rocks("flush", &self.path))
    }

    /// A read failed: this node can't go on (R22). Returns what RocksDB said.
    pub(crate) fn unreadable(&self, error: &rocksdb::Error) -> String {
        self.fatal.report(Fatal::State { attempt: "read", reason: error.to_string() });
        error.to_string()
    }

    pub(crate) fn applied(&self) -> Result<Applied, StateError> {
        read_applied(self.rocks(), self.group, &self.path)
    }

    pub(crate) fn applied_in(&self, snapshot: &SnapshotWithThreadMode<'_, DB>) -> Result<Applied, StateError> {
        let read = snapshot.get(keys::applied(self.group));
        let bytes = read.inspect_err(|error| drop(self.unreadable(error)));
        let bytes = bytes.map_err(StateError::rocks("read", &self.path))?;
        Ok(bytes.map(|bytes| codec::decode(&bytes)).transpose()?.unwrap_or_default())
    }
}

impl Drop for StateDb {
    fn drop(&mut self) {
        let is_doomed = self.doomed.load(Ordering::Acquire);
        if !is_doomed && let Err(error) = self.write_collected() {
            tracing::warn!(%error, "the next start applies the last entries again, from the log");
        }
        drop(self.rocks.take());
        if is_doomed && let Err(error) = fs::remove_dir_all(&self.path) {
            tracing::warn!(%error, path = %self.path.display(), "a former state stays until the next start");
        }
    }
}

pub(crate) fn read_applied(rocks: &DB, group: GroupId, path: &Path) -> Result<Applied, StateError> {
    let bytes = rocks.get(keys::applied(group)).map_err(StateError::rocks("read the applied index of", path))?;
    Ok(bytes.map(|bytes| codec::decode(&bytes)).transpose()?.unwrap_or_default())
}

pub(crate) fn generation_path(directory: &Path, generation: u64) -> PathBuf {
    directory.join(format!("{GENERATION}{generation}"))
}

fn current_path(directory: &Path) -> PathBuf {
    directory.join(CURRENT_STATE)
}

/// Names the generation in use; after this returns, a crash finds it.
pub(crate) fn write_current(directory: &Path, current: &CurrentState) -> Result<(), StateError> {
    let path = current_path(directory);
    sealed::write(&path, &codec::encode(current)?).map_err(StateError::io("write", &path))
}

/// Opens the generation in use, a first one when there is none; others are orphans and are deleted.
pub(crate) fn open_current(options: &StateOptions) -> Result<StateDb, StateError> {
    let directory = &options.directory;
    fs::create_dir_all(directory).map_err(StateError::io("create", directory))?;
    let path = current_path(directory);
    let current = match sealed::read(&path).map_err(StateError::io("read", &path))? {
        Some(bytes) => codec::decode(&bytes)?,
        // Without this file, the state in use would be taken for an orphan and deleted.
        None if options.was_started && !generations(directory)?.is_empty() => {
            return Err(StateError::Incomplete { path: directory.clone(), missing: CURRENT_STATE });
        }
        None => first_generation(directory)?,
    };
    delete_orphans(directory, current.generation)?;
    open(options, current)
}

fn first_generation(directory: &Path) -> Result<CurrentState, StateError> {
    let current = CurrentState { generation: 1, installed: None };
    write_current(directory, &current)?;
    Ok(current)
}

fn delete_orphans(directory: &Path, in_use: u64) -> Result<(), StateError> {
    let in_use = generation_path(directory, in_use);
    let orphans = generations(directory)?.into_iter().filter(|path| *path != in_use);
    orphans.into_iter().try_for_each(|path| fs::remove_dir_all(&path).map_err(StateError::io("delete", &path)))
}

fn generations(directory: &Path) -> Result<Vec<PathBuf>, StateError> {
    let mut found = Vec::new();
    for file in fs::read_dir(directory).map_err(StateError::io("list", directory))? {
        let file = file.map_err(StateError::io("list", directory))?;
        if file.file_name().to_string_lossy().starts_with(GENERATION) {
            found.push(file.path());
        }
    }
    Ok(found)
}

/// Opens a generation for reading and writing. Its blocks are checked by the rebuild.
pub(crate) fn open(options: &StateOptions, current: CurrentState) -> Result<StateDb, StateError> {
    let path = generation_path(&options.directory, current.generation);
    let is_there = |path: &Path| path.try_exists().map_err(StateError::io("look for", path));
    if options.was_started && is_there(&path)? && !is_there(&path.join(CURRENT))? {
        return Err(StateError::Incomplete { path, missing: CURRENT });
    }
    let rocks = DB::open(&rocks_options(options, &path), &path).map_err(StateError::rocks("open", &path))?;
    let fatal = options.fatal.clone();
    Ok(StateDb {
        rocks: Some(rocks),
        collected: Mutex::new(Changes::new(rand::random(), 0)),
        failed_write: OnceLock::new(),
        group: options.group,
        path,
        current,
        fatal,
        doomed: AtomicBool::new(false),
        first_keys: FirstKeys::default(),
    })
}

fn rocks_options(state: &StateOptions, path: &Path) -> Options {
    let mut blocks = BlockBasedOptions::default();
    blocks.set_block_cache(&state.block_cache);
    blocks.set_block_size(BLOCK_BYTES);
    blocks.set_bloom_filter(BLOOM_BITS_PER_KEY, false);
    let text =
        [INSERT_HINTS, FILES_BY_TABLE, LAST_LEVEL_DELAY, RANGES_PER_FLUSH, &compaction::options_text(path)].join(";");
    let mut options = Options::default().get_options_from_string(text).expect("RocksDB knows these options");
    options.set_target_file_size_base(FILE_BYTES);
    options.set_target_file_size_multiplier(2);
    options.create_if_missing(true);
    options.set_block_based_table_factory(&blocks);
    options.set_compression_type(DBCompressionType::Lz4);
    options.set_write_buffer_size(WRITE_BUFFER_BYTES);
    options.set_max_write_buffer_number(3);
    options.set_write_buffer_manager(&state.buffers);
    // Most look-ups are for requests that were never made: the buffer answers those without a search too.
    options.set_memtable_whole_key_filtering(true);
    options.set_memtable_prefix_bloom_ratio(BUFFER_BLOOM_RATIO);
    options.set_paranoid_checks(true);
    quiet_options(&mut options);
    options
}

#[cfg(test)]
pub(super) mod tests {
    use quorla_ledger::defect::Defect;

    use super::*;

    const GROUP: GroupId = GroupId(0);

    /// Stores an entry that sets the records `a` and `key`, and the applied id, to `number`.
    fn store(database: &StateDb, key: &[u8], number: u8, may_collect: bool) {
        let changes = Changes::from_iter([(b"a".as_slice(), Some([number])), (key, Some([number]))]);
        database.store(&changes, &[number], may_collect).unwrap();
    }

    /// What RocksDB has of the applied id and the records `a`, `b` and `c`; 0 for none.
    fn written(database: &StateDb) -> [u8; 4] {
        let read = |key: &[u8; 1]| database.rocks().get(keys::state(GROUP, key)).unwrap();
        [&keys::APPLIED, b"a", b"b", b"c"].map(|key| read(key).map_or(0, |value| value[0]))
    }

    pub(in crate::state_store) fn open_in(root: &Path) -> StateDb {
        open_current(&StateOptions::alone(root, GROUP, Defect::default())).unwrap()
    }

    #[test]
    fn collected_entries_are_written_on_request() {
        let root = tempfile::tempdir().unwrap();
        let database = open_in(root.path());
        store(&database, b"b", 1, true);
        store(&database, b"c", 2, true);
        assert_eq!(written(&database), [0; 4]);
        database.write_collected().unwrap();
        assert_eq!(written(&database), [2, 2, 1, 2]);
    }

    #[test]
    fn collected_entries_are_written_before_one_that_is_not_collected() {
        let root = tempfile::tempdir().unwrap();
        let database = open_in(root.path());
        store(&database, b"b", 1, true);
        store(&database, b"c", 2, false);
        assert_eq!(written(&database), [2, 2, 1, 2]);
    }

    #[test]
    fn collected_entries_are_written_when_the_database_is_closed() {
        let root = tempfile::tempdir().unwrap();
        store(&open_in(root.path()), b"b", 1, true);
        assert_eq!(written(&open_in(root.path())), [1, 1, 1, 0]);
    }

    #[test]
    fn nothing_is_stored_after_a_failed_write() {
        let root = tempfile::tempdir().unwrap();
        let mut database = open_in(root.path());
        store(&database, b"b", 1, true);
        let read_only = DB::open_for_read_only(&Options::default(), database.path(), false).unwrap();
        let writable = database.rocks.replace(read_only);
        let failure = database.write_collected().unwrap_err().to_string();
        database.rocks = writable;

        assert_eq!(database.store(&Changes::default(), &[2], true).unwrap_err().to_string(), failure);
        assert_eq!(database.write_collected().unwrap_err().to_string(), failure);
        assert_eq!(written(&database), [0; 4]);
    }

    #[test]
    fn an_entry_that_finds_no_room_is_written_at_once() {
        let root = tempfile::tempdir().unwrap();
        let database = open_in(root.path());
        store(&database, b"b", 1, true);
        database.store(&Changes::from_iter([(b"c", Some(vec![2; WRITE_BUFFER_BYTES]))]), &[2], true).unwrap();
        assert_eq!(written(&database), [2, 1, 1, 2]);
    }
}
