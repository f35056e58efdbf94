//! Sets as tar archives, for clients that have only HTTP. Archives are streamed, and never unpacked to a disk.

use std::cell::Cell;
use std::io::{self, BufReader, Read, Write};

use flate2::bufread::MultiGzDecoder;
use quorla_api::limits::{PIECE_BYTES_MAX, SET_FILES_MAX};
use tar::{EntryType, Header};

use crate::entry::{Content, Entry, HOLE, Kind, NANOSECONDS, Part, Piece, Source, hash_or_hole, is_zero, piece_bytes};
use crate::error::Error;
use crate::links::Links;
use crate::list::{List, Tally};
use crate::merge::{Overlap, Tree};
use crate::path::{SetPath, shown};
use crate::times::Times;

const BLOCK_BYTES: u64 = 512;

/// Bytes between the contents of two files. The crate `tar` keeps long names and maps of holes in memory.
const HEADERS_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// Members of an archive, with directories.
const MEMBERS_MAX: usize = 2 * SET_FILES_MAX;

/// The time of members that have none: 2000-01-01. Some tools refuse times before 1980.
const MODIFIED_SECONDS: u64 = 946_684_800;

/// Receives each stored piece of an archive, and its bytes.
pub type Sink<'a> = &'a mut dyn FnMut(Piece, &[u8]) -> io::Result<()>;

/// Makes a set from a tar archive, which may be compressed with gzip, and gives each piece to `sink`. Also returns the
/// times of its members.
///
/// Hard links become copies, and a later member replaces an earlier one with the same path.
pub fn from_tar(mut reader: impl Read, links: Links, sink: Sink<'_>) -> Result<(List, Times), Error> {
    let mut magic = Vec::new();
    reader.by_ref().take(2).read_to_end(&mut magic).map_err(invalid)?;
    let mut whole = BufReader::with_capacity(64 * 1024, magic.as_slice().chain(reader));
    if magic == [0x1f, 0x8b] {
        unpack(&mut MultiGzDecoder::new(whole), links, sink)
    } else {
        unpack(&mut whole, links, sink)
    }
}

/// Writes a set as a tar archive in the GNU format, and asks `source` for the pieces in the order of [`List::pieces`].
/// After an error, the archive has no end marker.
pub fn to_tar(list: &List, source: Source<'_>, mut writer: impl Write) -> Result<(), Error> {
    pack(list, source, &mut writer)
}

/// Writes only the bytes of one file, with its holes as zeros.
pub fn write_content(file: &Entry, source: Source<'_>, writer: &mut dyn Write) -> Result<(), Error> {
    put_content(file, source, writer)?;
    writer.flush().map_err(Error::Source)
}

fn unpack(reader: &mut dyn Read, links: Links, sink: Sink<'_>) -> Result<(List, Times), Error> {
    let allowed = Cell::new(HEADERS_BYTES_MAX);
    let mut archive = tar::Archive::new(Metered { reader, allowed: &allowed, has_ended: false });
    let mut unpacker = Unpacker {
        tree: Tree::default(),
        times: Times::default(),
        tally: Tally::default(),
        directories: Tally::default(),
        buffer: vec![0; PIECE_BYTES_MAX],
        sink,
    };
    for (count, member) in archive.entries().map_err(invalid)?.enumerate() {
        if count == MEMBERS_MAX {
            return Err(Error::TooManyFiles);
        }
        let mut member = member.map_err(invalid)?;
        if member.header().entry_type() != EntryType::XGlobalHeader {
            allowed.set(u64::MAX);
            unpacker.add(&mut member)?;
        }
        allowed.set(HEADERS_BYTES_MAX);
    }
    let mut rest = archive.into_inner();
    if rest.has_ended {
        return Err(Error::Archive("it is incomplete: it has no end marker".to_owned()));
    }
    // Reading to the end also verifies the checksum of gzip.
    let mut padding = Vec::new();
    rest.read_to_end(&mut padding).map_err(invalid)?;
    if !is_zero(&padding) {
        return Err(Error::Archive("more data follows its end marker".to_owned()));
    }
    Ok((unpacker.tree.into_list(links)?, unpacker.times))
}

struct Metered<'a> {
    reader: &'a mut dyn Read,
    allowed: &'a Cell<u64>,
    has_ended: bool,
}

impl Read for Metered<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.reader.read(buffer)?;
        self.has_ended |= read == 0 && !buffer.is_empty();
        let left = self.allowed.get().checked_sub(read as u64);
        self.allowed.set(left.ok_or_else(|| io::Error::other("the headers of a member are too long"))?);
        Ok(read)
    }
}

struct Unpacker<'a> {
    tree: Tree,
    times: Times,
    tally: Tally,
    /// They have their own bound, because most of them are implied by files, and are not in the list.
    directories: Tally,
    buffer: Vec<u8>,
    sink: Sink<'a>,
}

impl Unpacker<'_> {
    fn add(&mut self, member: &mut tar::Entry<'_, Metered<'_>>) -> Result<(), Error> {
        let written = member.path_bytes().into_owned();
        let refuse = |why: &str| Error::Archive(format!("\"{}\" {why}", shown(&written)));
        let special = |what| Error::Special { path: shown(&written), what };
        for extension in member.pax_extensions().map_err(invalid)?.into_iter().flatten() {
            let extension = extension.map_err(|_| refuse("has an unreadable pax header; use tar --format=gnu"))?;
            if extension.key_bytes().starts_with(b"GNU.sparse.") {
                return Err(refuse("is a sparse file in the pax format; use tar --format=gnu"));
            }
        }
        let target = member.link_name_bytes().unwrap_or_default().into_owned();
        let kind = match member.header().entry_type() {
            EntryType::Directory => Kind::Directory,
            EntryType::Regular if written.ends_with(b"/") && member.size() == 0 => Kind::Directory,
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                let executable = member.header().mode().map_err(invalid)? & 0o100 != 0;
                Kind::File(Content { executable, ..Content::unread(member.size()) })
            }
            EntryType::Symlink => Kind::Link(target.into()),
            EntryType::Link => {
                let original = SetPath::parse(target)?.and_then(|original| self.tree.get(&original).cloned());
                original.ok_or_else(|| refuse("is a hard link to a file that does not come before it"))?
            }
            EntryType::Fifo => return Err(special("a named pipe")),
            EntryType::Char | EntryType::Block => return Err(special("a device")),
            _ => return Err(special("of an unknown kind")),
        };
        match SetPath::parse(&written)? {
            Some(path) => {
                let seconds = member.header().mtime().ok().and_then(|seconds| i64::try_from(seconds).ok());
                self.times.note(path.clone(), seconds.unwrap_or(0).saturating_mul(1_000_000));
                self.insert(path, kind, member)
            }
            None if kind == Kind::Directory => Ok(()),
            None => Err(refuse("has no name")),
        }
    }

    /// A file that has no hashes yet is read from `content`.
    fn insert(&mut self, path: SetPath, mut kind: Kind, content: &mut dyn Read) -> Result<(), Error> {
        if self.tree.is_blocked(&path) {
            return Err(Error::Archive(format!("\"{path}\" is beneath a link or a file")));
        }
        // Members that are replaced later count too, so the work is bounded.
        let tally = if kind == Kind::Directory { &mut self.directories } else { &mut self.tally };
        tally.add(&path, &kind)?;
        if let Kind::File(file) = &mut kind
            && file.hashes.is_empty()
        {
            let mut hashes = Vec::new();
            for offset in (0..file.bytes).step_by(PIECE_BYTES_MAX) {
                let bytes = &mut self.buffer[..piece_bytes(file.bytes, offset)];
                let incomplete = |cause| Error::Archive(format!("\"{path}\" is incomplete: {cause}"));
                content.read_exact(bytes).map_err(incomplete)?;
                let hash = hash_or_hole(bytes);
                if hash != HOLE {
                    let length = u32::try_from(bytes.len()).expect("a piece has at most 1 MiB");
                    (self.sink)(Piece { hash, bytes: length }, bytes).map_err(Error::Source)?;
                }
                hashes.push(hash);
            }
            file.hashes = hashes.into();
        }
        self.tree.insert(path, kind, Overlap::LaterWins)
    }
}

fn invalid(cause: io::Error) -> Error {
    Error::Archive(shown(cause.to_string().as_bytes()))
}

fn pack(list: &List, source: Source<'_>, writer: &mut dyn Write) -> Result<(), Error> {
    for entry in list.entries() {
        let path = entry.path.as_bytes();
        match &entry.kind {
            Kind::Directory => put_headers(writer, header(EntryType::Directory, 0o755, 0), path, b""),
            Kind::Link(target) => put_headers(writer, header(EntryType::Symlink, 0o777, 0), path, target),
            Kind::File(content) => {
                let mut header = header(EntryType::Regular, content.mode().into(), content.bytes);
                if let Some(attributes) = content.attributes {
                    header.set_mtime(u64::try_from(attributes.modified_ns / NANOSECONDS).unwrap_or(0));
                }
                put_headers(writer, header, path, b"")
            }
        }
        .map_err(Error::Source)?;
        put_content(entry, source, writer)?;
        put_zeros(writer, entry.bytes().next_multiple_of(BLOCK_BYTES) - entry.bytes()).map_err(Error::Source)?;
    }
    put_zeros(writer, 2 * BLOCK_BYTES).and_then(|()| writer.flush()).map_err(Error::Source)
}

fn put_content(entry: &Entry, source: Source<'_>, writer: &mut dyn Write) -> Result<(), Error> {
    for part in entry.content().into_iter().flat_map(|content| content.parts(0..content.bytes)) {
        let written = match part {
            Part::Zeros(bytes) => put_zeros(writer, bytes as u64),
            Part::Stored { piece, .. } => writer.write_all(&piece.fetch(source, &entry.path)?),
        };
        written.map_err(Error::Source)?;
    }
    Ok(())
}

fn header(kind: EntryType, mode: u32, bytes: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_size(bytes);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(MODIFIED_SECONDS);
    header
}

/// The builder of the crate `tar` is not used: it normalises the targets of links, and ends an archive even after an error.
fn put_headers(writer: &mut dyn Write, mut main: Header, path: &[u8], target: &[u8]) -> io::Result<()> {
    let fields = main.as_old_mut();
    for (kind, field, text) in
        [(EntryType::GNULongName, &mut fields.name, path), (EntryType::GNULongLink, &mut fields.linkname, target)]
    {
        let fits = text.len().min(field.len());
        field[..fits].copy_from_slice(&text[..fits]);
        if fits < text.len() {
            let with_nul = text.len() as u64 + 1;
            put_headers(writer, header(kind, 0o644, with_nul), b"././@LongLink", b"")?;
            writer.write_all(text)?;
            put_zeros(writer, with_nul.next_multiple_of(BLOCK_BYTES) - text.len() as u64)?;
        }
    }
    main.set_cksum();
    writer.write_all(main.as_bytes())
}

fn put_zeros(writer: &mut dyn Write, bytes: u64) -> io::Result<()> {
    io::copy(&mut io::repeat(0).take(bytes), writer).map(drop)
}
