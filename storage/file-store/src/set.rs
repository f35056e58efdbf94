//! A set in memory: its list, and the pieces that the encoded list is cut into.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use quorla_api::limits::{PIECE_BYTES_MAX, SET_LIST_BYTES_MAX};
use quorla_api::{FilesDigest, PieceHash};
use quorla_file_sets::{List, Piece};
use quorla_ledger::{files::SetSize, units};

use crate::bucket::Layout;

/// Pieces of one encoded list.
pub(crate) const LIST_PIECES_MAX: usize = SET_LIST_BYTES_MAX.div_ceil(PIECE_BYTES_MAX);
/// Pieces that are looked up at once, and under one hold of a lock.
pub(crate) const BATCH_PIECES_MAX: usize = 4_096;

/// What a sealed piece is bound to. Its hash, which every read verifies, tells it from others.
pub(crate) const SEALED_PIECE: &[u8] = b"piece";

/// A file set in memory: its list of files, and the pieces of that list.
pub struct Set {
    pub(crate) list: Arc<List>,
    /// The pieces of the encoded list.
    pub(crate) root: Vec<Piece>,
    /// Where its pieces are in a bucket.
    pub(crate) layout: OnceLock<Layout>,
}

impl Set {
    /// The set with this list. Blocks.
    #[must_use]
    pub fn of(list: Arc<List>) -> Self {
        let encoded = list.encode();
        Self::encoded_as(list, &encoded)
    }

    /// The set with this encoded list. Blocks.
    ///
    /// # Errors
    /// When the bytes are no valid list.
    pub fn decode(encoded: &[u8]) -> Result<Self, quorla_file_sets::Error> {
        Ok(Self::encoded_as(Arc::new(List::decode(encoded)?), encoded))
    }

    /// Its list.
    #[must_use]
    pub const fn list(&self) -> &Arc<List> {
        &self.list
    }

    pub(crate) fn digest(&self) -> FilesDigest {
        self.list.digest()
    }

    pub(crate) fn root_hashes(&self) -> Vec<PieceHash> {
        self.root.iter().map(|piece| piece.hash).collect()
    }

    /// Encodes the list again. Blocks.
    pub(crate) fn root_pieces(&self) -> Vec<(Piece, Bytes)> {
        let encoded = Bytes::from(self.list.encode());
        self.root.iter().copied().zip(encoded.chunks(PIECE_BYTES_MAX).map(|part| encoded.slice_ref(part))).collect()
    }

    /// Blocks.
    pub(crate) fn size(&self) -> SetSize {
        SetSize {
            bytes: units::Bytes(self.list.bytes()),
            stored: units::Bytes(sum(&self.list.distinct_pieces()) + sum(&self.root)),
            entries: u32::try_from(self.list.entries().len()).expect("a list is bounded"),
        }
    }

    fn encoded_as(list: Arc<List>, encoded: &[u8]) -> Self {
        Self { list, root: encoded.chunks(PIECE_BYTES_MAX).map(Piece::of).collect(), layout: OnceLock::new() }
    }
}

pub(crate) fn sum(pieces: &[Piece]) -> u64 {
    pieces.iter().map(|piece| u64::from(piece.bytes)).sum()
}
