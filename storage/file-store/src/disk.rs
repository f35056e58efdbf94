//! The files of one node: pieces in packs, and one small file for each set that it has completely.
//!
//! ```text
//! packs/N.data      pieces, one after another         sets/DIGEST.NUMBER   the hashes of the pieces of the set's list
//! packs/N.index     hash, offset and size of each     checked              when all pieces were last verified
//! ```
//!
//! Everything here blocks. Every read verifies the hash, and forgets a piece that is damaged (R69).

mod collect;
mod pack;
mod sets;

use std::collections::{HashMap, HashSet};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Instant;

use bytes::Bytes;
use quorla_api::{FilesDigest, PieceHash};
use quorla_file_sets::Piece;
use quorla_sealing::Sealer;

use self::pack::{Pack, Span};
use crate::metrics;
use crate::set::{BATCH_PIECES_MAX, Set};

pub(crate) use sets::{Pin, StoredSet, parse_name};

/// A pack takes no more pieces once it has this size.
const PACK_BYTES_MAX: u64 = 64 << 20;
/// Unsynced bytes of a pack. More would make a sync of the Raft log wait for them (R73).
const UNSYNCED_BYTES_MAX: u64 = 8 << 20;

/// The pieces and file sets on this node's disk.
pub struct Disk {
    directory: PathBuf,
    opened: Instant,
    /// The node's own key. Once it is set, new packs are sealed, and a collection rewrites the others.
    sealer: Sealer,
    room: Box<dyn Fn() -> Room + Send + Sync>,
    index: Mutex<Index>,
    writer: Mutex<Writer>,
    sets: Mutex<HashMap<FilesDigest, StoredSet>>,
    /// Sets that are in use, and how often.
    pins: Mutex<HashMap<FilesDigest, (usize, Arc<Set>)>>,
    /// Shared while a set is being kept, and exclusive while a collection begins.
    keeping: RwLock<()>,
    /// Held during a collection.
    sweeping: Mutex<()>,
    /// How often pieces were lost, by damage or by a failed sync.
    losses: AtomicU64,
    /// How often a set was found to lack a piece.
    breaks: AtomicU64,
}

/// How many bytes the disk can take.
#[derive(Clone, Copy, Debug)]
pub struct Room {
    /// For new pieces, before the disk level is *low* (R73).
    pub for_pieces: u64,
    /// For the copies of a compaction, which frees more than it writes.
    pub for_compaction: u64,
}

/// The first half of a hash. Reads compare the whole one.
type Key = [u8; 16];

#[derive(Default)]
struct Index {
    places: HashMap<Key, PieceEntry>,
    /// The size of each pack.
    packs: HashMap<u32, u64>,
    /// The number of the current or last collection.
    collection: u32,
}

#[derive(Clone, Copy)]
struct PieceEntry {
    span: Span,
    /// When an upload last sent or asked for it, in seconds since the disk was opened plus one. 0 once a set has it.
    offered: u32,
    /// The last collection during which something needed it.
    needed: u32,
    /// Whether an upload has sent it, and no set has had it yet. R132: a scrub keeps no other piece for its `offered`.
    is_upload: bool,
}

#[derive(Default)]
struct Writer {
    next_id: u32,
    current: Option<Arc<Pack>>,
    /// Packs that take no more pieces, and may have some that are not synced.
    closed: Vec<Arc<Pack>>,
}

impl Disk {
    /// Opens a directory, or creates it.
    ///
    /// # Errors
    /// When it can't be read or created.
    pub fn open(directory: &Path, sealer: Sealer, room: impl Fn() -> Room + Send + Sync + 'static) -> io::Result<Self> {
        if !directory.join("sets").try_exists()? {
            for part in ["packs", "sets"] {
                fs::DirBuilder::new().recursive(true).mode(0o700).create(directory.join(part))?;
            }
            for created in directory.ancestors().take(2).filter(|path| path.is_dir()) {
                File::open(created)?.sync_all()?;
            }
        }
        fs::create_dir_all(directory.join("packs"))?;
        let mut index = Index::default();
        let packs = pack::list(directory)?;
        // Oldest first, so that the repair of a piece replaces its damaged copy.
        for &(id, bytes) in &packs {
            index.packs.insert(id, bytes);
            for (hash, span) in pack::read_index(directory, id)? {
                if span.end() <= bytes {
                    index.places.insert(key(hash), PieceEntry { span, offered: 1, needed: 0, is_upload: false });
                }
            }
        }
        Ok(Self {
            directory: directory.to_owned(),
            opened: Instant::now(),
            sealer,
            room: Box::new(room),
            index: Mutex::new(index),
            writer: Mutex::new(Writer { next_id: packs.last().map_or(1, |(id, _)| id + 1), ..Writer::default() }),
            sets: Mutex::new(sets::load(directory)?),
            pins: Mutex::default(),
            keeping: RwLock::default(),
            sweeping: Mutex::default(),
            losses: AtomicU64::new(0),
            breaks: AtomicU64::new(0),
        })
    }

    /// Gives a new directory the sets of one that is no longer used, as hard links: the former keeps them too. Neither is open.
    /// The next [`Disk::open`] writes only new files, and all pieces are verified soon after it.
    ///
    /// # Errors
    /// When a link can't be made, for example on another file system.
    pub fn inherit(former: &Path, directory: &Path) -> io::Result<()> {
        for part in ["packs", "sets"] {
            let files = match fs::read_dir(former.join(part)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
                files => files?,
            };
            fs::DirBuilder::new().recursive(true).mode(0o700).create(directory.join(part))?;
            for file in files {
                let file = file?;
                fs::hard_link(file.path(), directory.join(part).join(file.file_name()))?;
            }
            File::open(directory.join(part))?.sync_all()?;
        }
        directory.ancestors().take(2).try_for_each(|created| File::open(created)?.sync_all())
    }

    /// Stores those of these pieces that are not there yet. The caller has verified them. They are durable after [`Disk::keep`].
    ///
    /// # Errors
    /// `StorageFull` when there is no room; or what the file system says.
    pub fn put(&self, pieces: &[(Piece, Bytes)]) -> io::Result<()> {
        self.append(pieces, true)
    }

    /// The same for pieces that can be fetched again. A scrub removes them, unless a set or a pin has them.
    pub(crate) fn put_copies(&self, pieces: &[(Piece, Bytes)]) -> io::Result<()> {
        self.append(pieces, false)
    }

    fn append(&self, pieces: &[(Piece, Bytes)], is_upload: bool) -> io::Result<()> {
        let mut writer = lock(&self.writer);
        let hashes: Vec<PieceHash> = pieces.iter().map(|(piece, _)| piece.hash).collect();
        let mut missing: HashSet<PieceHash> = self.missing(&hashes).into_iter().collect();
        let new: Vec<(Piece, Bytes)> =
            pieces.iter().filter(|(piece, _)| missing.remove(&piece.hash)).cloned().collect();
        if new.is_empty() {
            return Ok(());
        }
        if !self.has_room(new.iter().map(|(piece, _)| u64::from(piece.bytes)).sum()) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        if self.sealer.key().is_some() && writer.current.as_ref().is_some_and(|pack| !pack.is_sealed()) {
            writer.close();
        }
        let pack = match writer.current.clone() {
            Some(pack) => pack,
            None => {
                let pack = Arc::new(Pack::create(&self.directory, writer.draw_id(), &self.sealer)?);
                writer.current = Some(Arc::clone(&pack));
                pack
            }
        };
        let appended = pack.append(&new);
        let offered = self.seconds();
        let mut index = lock(&self.index);
        index.packs.insert(pack.id, pack.bytes());
        let needed = index.collection;
        for (hash, span) in appended.as_deref().unwrap_or_default() {
            index.places.insert(key(*hash), PieceEntry { span: *span, offered, needed, is_upload });
        }
        drop(index);
        if appended.is_err() || pack.bytes() >= PACK_BYTES_MAX {
            writer.close();
        }
        drop(writer);
        appended?;
        if pack.unsynced_bytes() >= UNSYNCED_BYTES_MAX { self.sync() } else { Ok(()) }
    }

    /// Which of these pieces are not here. The others are kept for a while, because an upload or a fetch now relies on them.
    pub(crate) fn missing(&self, hashes: &[PieceHash]) -> Vec<PieceHash> {
        let mut missing = Vec::new();
        for some in hashes.chunks(BATCH_PIECES_MAX) {
            let offered = self.seconds();
            let mut index = lock(&self.index);
            let needed = index.collection;
            for hash in some {
                match index.places.get_mut(&key(*hash)) {
                    Some(place) => *place = PieceEntry { offered, needed, ..*place },
                    None => missing.push(*hash),
                }
            }
        }
        missing
    }

    /// Notes that no upload waits for these pieces: the next collection removes them, unless a set has them.
    pub(crate) fn release<'a>(&self, hashes: impl Iterator<Item = &'a PieceHash>) {
        let mut index = lock(&self.index);
        for hash in hashes {
            index.places.entry(key(*hash)).and_modify(|place| place.offered = 0);
        }
    }

    /// Those of these pieces that are here and intact, in their order, until they have `bytes_max` together.
    pub(crate) fn read(&self, hashes: &[PieceHash], bytes_max: usize) -> Vec<(Piece, Bytes)> {
        let mut found = Vec::new();
        let mut bytes = 0;
        let mut open = None;
        for &hash in hashes {
            let Some((piece, content)) = self.read_one(hash, &mut open) else { continue };
            bytes += content.len();
            if bytes > bytes_max {
                break;
            }
            found.push((piece, content));
            if bytes == bytes_max {
                break;
            }
        }
        found
    }

    /// The size of all packs.
    pub(crate) fn bytes(&self) -> u64 {
        lock(&self.index).packs.values().sum()
    }

    pub(crate) fn has_room(&self, bytes: u64) -> bool {
        (self.room)().for_pieces > bytes
    }

    pub(crate) fn losses(&self) -> u64 {
        self.losses.load(Ordering::SeqCst)
    }

    pub(crate) fn breaks(&self) -> u64 {
        self.breaks.load(Ordering::SeqCst)
    }

    /// `open` is the pack that was read last.
    fn read_one(&self, hash: PieceHash, open: &mut Option<(u32, File)>) -> Option<(Piece, Bytes)> {
        loop {
            let span = lock(&self.index).places.get(&key(hash))?.span;
            let piece = Piece { hash, bytes: span.bytes };
            if open.as_ref().is_none_or(|(id, _)| *id != span.pack) {
                *open = match File::open(pack::data_path(&self.directory, span.pack, span.is_sealed)) {
                    Ok(file) => Some((span.pack, file)),
                    Err(error) if error.kind() == io::ErrorKind::NotFound => None,
                    // A lack of descriptors says nothing about the piece.
                    Err(error) => {
                        tracing::warn!(%error, pack = span.pack, "a pack of files can't be opened");
                        return None;
                    }
                };
            }
            if let Some(content) = open.as_ref().and_then(|(_, file)| span.read(file, &self.sealer)) {
                let actual = Piece::of(&content);
                if key(actual.hash) == key(hash) {
                    return (actual == piece).then(|| (piece, content.into()));
                }
            }
            // Otherwise a compaction has moved it meanwhile, and it is read again.
            if self.forget(&[(hash, span)]) {
                tracing::warn!(
                    pack = span.pack,
                    offset = span.offset,
                    "a piece of a file is damaged, and is fetched again"
                );
                metrics::count_damaged();
                return None;
            }
        }
    }

    /// Forgets lost pieces, if they are still at these positions. Returns whether any was forgotten.
    fn forget(&self, lost: &[(PieceHash, Span)]) -> bool {
        let mut index = lock(&self.index);
        let before = index.places.len();
        for (hash, span) in lost {
            if index.places.get(&key(*hash)).is_some_and(|place| place.span == *span) {
                index.places.remove(&key(*hash));
            }
        }
        let is_any = index.places.len() < before;
        self.losses.fetch_add(is_any.into(), Ordering::SeqCst);
        drop(index);
        if is_any {
            // Their repairs must be in a later pack.
            lock(&self.writer).close();
        }
        is_any
    }

    /// Makes all pieces durable that were stored before this call, or forgets them.
    fn sync(&self) -> io::Result<()> {
        let writer = lock(&self.writer);
        let closed = writer.closed.clone();
        let current = writer.current.clone();
        drop(writer);
        for pack in closed.iter().chain(&current) {
            pack.sync(|lost| {
                self.forget(lost);
            })?;
        }
        lock(&self.writer).closed.retain(|pack| closed.iter().all(|synced| synced.id != pack.id));
        Ok(())
    }

    fn seconds(&self) -> u32 {
        u32::try_from(self.opened.elapsed().as_secs() + 1).unwrap_or(u32::MAX)
    }
}

impl Writer {
    const fn draw_id(&mut self) -> u32 {
        self.next_id += 1;
        self.next_id - 1
    }

    fn close(&mut self) {
        self.closed.extend(self.current.take());
    }
}

fn key(hash: PieceHash) -> Key {
    *hash.0.first_chunk().expect("a hash has 32 bytes")
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
