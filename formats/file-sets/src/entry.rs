//! The entries of a set, and the pieces into which files are cut.
//!
//! Pieces have a fixed size, so the piece for an offset is found by division, and a list of hashes pins a file's content.

use std::io;
use std::ops::Range;

use bytes::Bytes;
use quorla_api::PieceHash;
use quorla_api::limits::PIECE_BYTES_MAX;

use crate::error::Error;
use crate::path::SetPath;

/// Returns the bytes of each piece that it is asked for. The caller verifies them.
pub type Source<'a> = &'a mut dyn FnMut(Piece) -> io::Result<Bytes>;

/// Stands for a piece of only zeros, which is never stored or sent.
pub(crate) const HOLE: PieceHash = PieceHash([0; 32]);

pub(crate) const PIECE_BYTES: u64 = PIECE_BYTES_MAX as u64;

/// The bits of [`Attributes::mode`]. A set never has a setuid file.
pub(crate) const PERMISSIONS: u16 = 0o777;
pub(crate) const NANOSECONDS: i64 = 1_000_000_000;

/// Up to [`PIECE_BYTES_MAX`] consecutive bytes of a file.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Piece {
    /// BLAKE3 of the bytes.
    pub hash: PieceHash,
    /// How many bytes.
    pub bytes: u32,
}

/// A file, a link or an empty directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// Where it is.
    pub path: SetPath,
    /// What it is.
    pub kind: Kind,
}

/// What an entry is.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A regular file.
    File(Content),
    /// A symbolic link, with its target.
    Link(Box<[u8]>),
    /// An empty directory. Other directories are implied by what they contain.
    Directory,
}

/// A regular file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Content {
    /// Whether its owner may execute it.
    pub executable: bool,
    /// Its size.
    pub bytes: u64,
    /// The hash of each piece. A piece of only zeros has a hash of only zeros.
    pub hashes: Box<[PieceHash]>,
    /// In a stored set, only the files of workspaces have these.
    pub attributes: Option<Attributes>,
}

/// What a workspace keeps of a file beside its content.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Attributes {
    /// When it was last modified, in nanoseconds since 1970.
    pub modified_ns: i64,
    /// Its permissions, at most `0o777`.
    pub mode: u16,
}

/// Consecutive bytes of a file that lie in one piece.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Part {
    /// This number of zeros.
    Zeros(usize),
    /// Bytes of a stored piece.
    Stored {
        /// The piece.
        piece: Piece,
        /// Which of its bytes.
        range: Range<usize>,
    },
}

impl Piece {
    /// The piece with these bytes.
    ///
    /// # Panics
    /// If they are 4 GiB or more.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        let length = u32::try_from(bytes.len()).expect("a piece is far smaller than 4 GiB");
        Self { hash: PieceHash(blake3::hash(bytes).into()), bytes: length }
    }

    /// Whether these are its bytes.
    #[must_use]
    pub fn matches(self, bytes: &[u8]) -> bool {
        bytes.len() == self.bytes as usize && Self::of(bytes) == self
    }

    /// Asks `source` for this piece of the file `path`, and verifies it.
    pub(crate) fn fetch(self, source: Source<'_>, path: &SetPath) -> Result<Bytes, Error> {
        let bytes = source(self).map_err(Error::Source)?;
        if self.matches(&bytes) { Ok(bytes) } else { Err(Error::Damaged(path.to_string())) }
    }
}

impl Entry {
    /// The content, if it is a file.
    #[must_use]
    pub const fn content(&self) -> Option<&Content> {
        match &self.kind {
            Kind::File(content) => Some(content),
            Kind::Link(_) | Kind::Directory => None,
        }
    }

    /// The size of a file; 0 for other entries.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.content().map_or(0, |content| content.bytes)
    }

    /// The stored pieces of a file, in their order.
    pub fn pieces(&self) -> impl Iterator<Item = Piece> + Send + '_ {
        self.content().into_iter().flat_map(|content| content.stored().map(|(_, piece)| piece))
    }
}

impl Content {
    /// The file with these bytes, which is not executable.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        let hashes = bytes.chunks(PIECE_BYTES_MAX).map(hash_or_hole).collect();
        Self { executable: false, bytes: bytes.len() as u64, hashes, attributes: None }
    }

    /// A file that is not read yet.
    pub(crate) fn unread(bytes: u64) -> Self {
        Self { bytes, ..Self::of(&[]) }
    }

    /// The permissions that it is written with.
    pub(crate) fn mode(&self) -> u16 {
        self.attributes.map_or(if self.executable { 0o755 } else { 0o644 }, |attributes| attributes.mode)
    }

    /// Whether both have the same bytes.
    pub(crate) fn has_bytes_of(&self, other: &Self) -> bool {
        self.bytes == other.bytes && self.hashes == other.hashes
    }

    /// A hash of the file's bytes alone: equal for equal files, whatever their paths and sets.
    #[must_use]
    pub fn digest(&self) -> PieceHash {
        let mut hasher = blake3::Hasher::new_derive_key("quorla file content 1");
        hasher.update(&self.bytes.to_le_bytes());
        for hash in &self.hashes {
            hasher.update(&hash.0);
        }
        PieceHash(hasher.finalize().into())
    }

    /// Where the bytes in `range` come from, in their order. What lies past the end of the file is left out.
    pub fn parts(&self, range: Range<u64>) -> impl Iterator<Item = Part> + Send + '_ {
        let end = range.end.min(self.bytes);
        let start = range.start.min(end);
        let indexes = if start == end { 0..0 } else { start / PIECE_BYTES..end.div_ceil(PIECE_BYTES) };
        indexes.map(move |index| {
            let offset = index * PIECE_BYTES;
            let range = narrow(start.saturating_sub(offset))..narrow((end - offset).min(PIECE_BYTES));
            match self.piece_at(offset) {
                piece if piece.hash == HOLE => Part::Zeros(range.len()),
                piece => Part::Stored { piece, range },
            }
        })
    }

    /// The pieces that are no holes, with their offsets.
    pub(crate) fn stored(&self) -> impl Iterator<Item = (u64, Piece)> + Send + '_ {
        let offsets = (0..self.bytes).step_by(PIECE_BYTES_MAX);
        offsets.map(|offset| (offset, self.piece_at(offset))).filter(|(_, piece)| piece.hash != HOLE)
    }

    pub(crate) fn piece_at(&self, offset: u64) -> Piece {
        let bytes = u32::try_from(piece_bytes(self.bytes, offset)).expect("a piece has at most 1 MiB");
        Piece { hash: self.hashes[narrow(offset / PIECE_BYTES)], bytes }
    }
}

/// The size of the piece at `offset` in a file of `file_bytes`.
pub(crate) fn piece_bytes(file_bytes: u64, offset: u64) -> usize {
    narrow((file_bytes - offset).min(PIECE_BYTES))
}

pub(crate) fn hash_or_hole(bytes: &[u8]) -> PieceHash {
    if is_zero(bytes) { HOLE } else { Piece::of(bytes).hash }
}

/// Compares in blocks, which the C library does far faster than a loop over bytes.
pub(crate) fn is_zero(bytes: &[u8]) -> bool {
    static ZEROS: [u8; 4096] = [0; 4096];
    bytes.chunks(ZEROS.len()).all(|block| block == &ZEROS[..block.len()])
}

/// A time of the file system in nanoseconds since 1970. One after the year 2262 becomes that year.
pub(crate) fn time_ns(seconds: i64, nanoseconds: impl TryInto<i64>) -> i64 {
    seconds.saturating_mul(NANOSECONDS).saturating_add(nanoseconds.try_into().unwrap_or(0))
}

pub(crate) fn narrow(number: u64) -> usize {
    usize::try_from(number).expect("offsets in a piece and counts of pieces fit in 32 bits")
}
