//! Makes a set from a directory or from bytes in memory, and later reads those pieces that its receiver lacks.

use std::collections::BTreeMap;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use quorla_api::PieceHash;

use crate::entry::{Content, Entry, Kind, PIECE_BYTES, Piece, narrow};
use crate::error::Error;
use crate::links::Links;
use crate::list::List;
use crate::other_systems;
use crate::path::{SetPath, shown};
use crate::read::FileToHash;
use crate::root::Root;
use crate::rules::{Rules, Skipped};
use crate::times::Times;
use crate::walk::Walk;

/// What [`scan`] takes from a directory.
#[derive(Clone, Default, Debug)]
pub struct ScanOptions {
    /// Only these files and directories. If there are none, everything.
    pub paths: Vec<SetPath>,
    /// Whether to skip `.git`, `.env*`, credentials, and what git or `.quorlaignore` excludes. Use it only for directories of the
    /// process's own user: these files are also read above the directory, and through links.
    pub ignore: bool,
    /// Which links are allowed.
    pub links: Links,
}

/// A set whose pieces can be read.
#[derive(Debug)]
pub struct Scan {
    list: Arc<List>,
    skipped: Skipped,
    missing: Vec<SetPath>,
    times: Option<Vec<u8>>,
    /// One location of each piece, sorted by hash.
    places: Vec<PieceLocation>,
    origin: Origin,
}

#[derive(Clone, Copy, Debug)]
struct PieceLocation {
    entry: usize,
    offset: u64,
}

#[derive(Debug)]
enum Origin {
    Directory(Root),
    /// The set's only file, which may have another name there.
    File(Root, SetPath),
    Memory(BTreeMap<SetPath, Bytes>),
    /// Files are at their own path in the first directory, unless the map has another directory and path.
    Gathered(Vec<Root>, BTreeMap<SetPath, (usize, SetPath)>),
}

/// Lists and hashes a directory. `progress` gets the bytes read since its last call, and returns whether to continue.
pub fn scan(root: &Root, options: &ScanOptions, progress: &mut dyn FnMut(u64) -> bool) -> Result<Scan, Error> {
    let rules = options.ignore.then(|| Rules::above(root.path())).transpose()?;
    let mut walk = Walk::new(root, rules, progress);
    if options.paths.is_empty() {
        walk.everything()?;
    }
    let mut paths: Vec<&SetPath> = options.paths.iter().collect();
    paths.sort();
    paths.dedup();
    let mut missing = Vec::new();
    let mut walked: Option<&SetPath> = None;
    for path in paths {
        let exists = if walked.is_some_and(|above| path.starts_with(above)) {
            walk.entries.iter().any(|entry| entry.path.starts_with(path))
        } else {
            walked = Some(path);
            walk.named(path)?
        };
        if !exists {
            missing.push(path.clone());
        }
    }
    let Walk { mut entries, mut skipped, .. } = walk;
    let mut buffer = Vec::new();
    let mut times = Times::default();
    for Entry { path, kind } in &mut entries {
        if let Kind::File(content) = kind {
            let file = FileToHash::open(root, path)?;
            *content = file.content(&mut buffer, progress)?;
            times.note_file(path.clone(), &file.metadata);
        }
    }
    let list = List::new(entries)?;
    options.links.check(&list)?;
    if options.ignore {
        skipped.warn(other_systems::warnings(root, &list));
    }
    Ok(Scan { skipped, missing, ..Scan::new(list, Origin::Directory(root.clone())).with_times(&times) })
}

/// The paths that [`scan`] takes from a project, with [`ScanOptions::ignore`]. It reads no content.
pub fn paths_to_scan(root: &Root) -> Result<Vec<SetPath>, Error> {
    let mut progress = |_| true;
    let mut walk = Walk::new(root, Some(Rules::above(root.path())?), &mut progress);
    walk.everything()?;
    Ok(walk.entries.into_iter().map(|entry| entry.path).collect())
}

impl Scan {
    /// The set of these files.
    pub fn of_bytes(files: Vec<(SetPath, Bytes)>) -> Result<Self, Error> {
        let entry =
            |(path, bytes): &(SetPath, Bytes)| Entry { path: path.clone(), kind: Kind::File(Content::of(bytes)) };
        let list = List::new(files.iter().map(entry).collect())?;
        Ok(Self::new(list, Origin::Memory(files.into_iter().collect())))
    }

    /// The set with only this file, under its name. As a user has named it, a link to it is followed.
    pub fn of_file(file: &Path, progress: &mut dyn FnMut(u64) -> bool) -> Result<Self, Error> {
        let named = || shown(file.as_os_str().as_bytes());
        let real = file.canonicalize().map_err(|cause| Error::Io { action: "read", path: named(), cause })?;
        let (Some(directory), Some(real_name), Some(name), true) =
            (real.parent(), real.file_name(), file.file_name(), real.is_file())
        else {
            return Err(Error::NotFile(named()));
        };
        let root = Root::open(directory)?;
        let real_name = SetPath::new(real_name.as_bytes())?;
        let path = SetPath::new(name.as_bytes())?;
        let mut times = Times::default();
        let content = {
            let opened = FileToHash::open(&root, &real_name)?;
            times.note_file(path.clone(), &opened.metadata);
            opened.content(&mut Vec::new(), progress)?
        };
        let list = List::new(vec![Entry { path, kind: Kind::File(content) }])?;
        Ok(Self::new(list, Origin::File(root, real_name)).with_times(&times))
    }

    /// The list of the set.
    #[must_use]
    pub const fn list(&self) -> &Arc<List> {
        &self.list
    }

    /// The encoded [`Times`] of its files, if it has any.
    #[must_use]
    pub fn times(&self) -> Option<&[u8]> {
        self.times.as_deref()
    }

    /// What the ignore rules left out.
    #[must_use]
    pub const fn skipped(&self) -> &Skipped {
        &self.skipped
    }

    /// Those of [`ScanOptions::paths`] that do not exist.
    #[must_use]
    pub fn missing(&self) -> &[SetPath] {
        &self.missing
    }

    /// The piece with this hash, if the set has it.
    #[must_use]
    pub fn piece(&self, hash: PieceHash) -> Option<Piece> {
        self.place(hash).map(|place| place.piece(&self.list))
    }

    /// The bytes of a piece. They are verified: a file that has changed since the scan gives [`Error::Changed`].
    pub fn read(&self, hash: PieceHash) -> Result<Bytes, Error> {
        let place = self.place(hash).ok_or(Error::UnknownPiece)?;
        let entry = &self.list.entries()[place.entry];
        let piece = place.piece(&self.list);
        let length = piece.bytes as usize;
        let file = match &self.origin {
            Origin::Memory(files) => {
                let start = narrow(place.offset);
                return Ok(files[&entry.path].slice(start..start + length));
            }
            Origin::Directory(root) => FileToHash::open(root, &entry.path)?,
            Origin::File(root, name) => FileToHash::open(root, name)?,
            Origin::Gathered(roots, elsewhere) => match elsewhere.get(&entry.path) {
                Some((root, path)) => FileToHash::open(&roots[*root], path)?,
                None => FileToHash::open(&roots[0], &entry.path)?,
            },
        };
        let mut bytes = vec![0; length];
        file.read_at(&mut bytes, place.offset)?;
        let is_same = file.metadata.len() == entry.bytes() && piece.matches(&bytes);
        if is_same { Ok(bytes.into()) } else { Err(file.changed()) }
    }

    pub(crate) fn gathered(list: List, roots: Vec<Root>, elsewhere: BTreeMap<SetPath, (usize, SetPath)>) -> Self {
        Self::new(list, Origin::Gathered(roots, elsewhere))
    }

    pub(crate) fn with_times(self, times: &Times) -> Self {
        Self { times: times.encode(&self.list), ..self }
    }

    fn new(list: List, origin: Origin) -> Self {
        let mut places = Vec::new();
        for (index, entry) in list.entries().iter().enumerate() {
            let stored = entry.content().into_iter().flat_map(Content::stored);
            places.extend(stored.map(|(offset, _)| PieceLocation { entry: index, offset }));
        }
        places.sort_by(|left, right| left.hash(&list).cmp(right.hash(&list)));
        places.dedup_by(|later, earlier| later.hash(&list) == earlier.hash(&list));
        Self { list: Arc::new(list), skipped: Skipped::default(), missing: Vec::new(), times: None, places, origin }
    }

    fn place(&self, hash: PieceHash) -> Option<PieceLocation> {
        let index = self.places.binary_search_by(|place| place.hash(&self.list).cmp(&hash.0)).ok()?;
        Some(self.places[index])
    }
}

impl PieceLocation {
    fn content(self, list: &List) -> &Content {
        list.entries()[self.entry].content().expect("only files have places")
    }

    fn piece(self, list: &List) -> Piece {
        self.content(list).piece_at(self.offset)
    }

    fn hash(self, list: &List) -> &[u8; 32] {
        &self.content(list).hashes[narrow(self.offset / PIECE_BYTES)].0
    }
}
