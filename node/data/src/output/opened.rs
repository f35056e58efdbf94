//! The copy of an attempt's sealed output as a file set of plain segments. They are opened in memory, one at a time, and the store of file
//! sets seals them again.

use std::{
    collections::HashMap,
    fs, io,
    ops::Range,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use bytes::Bytes;
use quorla_api::{PieceHash, limits::PIECE_BYTES_MAX};
use quorla_file_sets::{Content, Entry, Error, Kind, List, SetPath};
use quorla_file_store::PieceSource;
use quorla_ledger::ids::Fence;
use quorla_output_store::open_copied;
use quorla_sealing::Sealer;

/// The encrypted output of an attempt, read as a file set of decrypted segments.
pub(super) struct OpenedCopy {
    list: Arc<List>,
    /// The segment of each piece, and its plain bytes there.
    places: HashMap<PieceHash, (PathBuf, Range<usize>)>,
    fence: Fence,
    sealer: Sealer,
    /// The segment that was opened last.
    last: Mutex<(PathBuf, Bytes)>,
}

impl OpenedCopy {
    /// Lists the segments in this directory, which no longer change. Blocks.
    pub(super) fn read(directory: &Path, fence: Fence, sealer: &Sealer) -> io::Result<Self> {
        let mut entries = Vec::new();
        let mut places = HashMap::new();
        let mut last = (PathBuf::new(), Bytes::new());
        for file in fs::read_dir(directory)? {
            let file = file?;
            let plain = open_copied(&file.path(), fence, sealer)?;
            let content = Content::of(&plain);
            for (hash, start) in content.hashes.iter().zip((0..).step_by(PIECE_BYTES_MAX)) {
                places.insert(*hash, (file.path(), start..plain.len().min(start + PIECE_BYTES_MAX)));
            }
            let path = SetPath::new(file.file_name().into_encoded_bytes()).map_err(io::Error::other)?;
            entries.push(Entry { path, kind: Kind::File(content) });
            last = (file.path(), plain.into());
        }
        let list = Arc::new(List::new(entries).map_err(io::Error::other)?);
        Ok(Self { list, places, fence, sealer: sealer.clone(), last: Mutex::new(last) })
    }
}

impl PieceSource for OpenedCopy {
    fn list(&self) -> &Arc<List> {
        &self.list
    }

    fn read(&self, hash: PieceHash) -> Result<Bytes, Error> {
        let (path, range) = self.places.get(&hash).ok_or(Error::UnknownPiece)?;
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if last.0 != *path {
            *last = (path.clone(), open_copied(path, self.fence, &self.sealer).map_err(Error::Source)?.into());
        }
        let piece = last.1.get(range.clone()).ok_or_else(|| Error::Changed(path.display().to_string()))?;
        Ok(last.1.slice_ref(piece))
    }
}
