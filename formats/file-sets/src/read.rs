//! Reads and hashes one file, and notices if it changes meanwhile.

use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};

use quorla_api::limits::{PIECE_BYTES_MAX, SET_BYTES_MAX};
use rustix::fs::{SeekFrom, seek};
use rustix::io::Errno;

use crate::entry::{Content, HOLE, hash_or_hole, piece_bytes};
use crate::error::Error;
use crate::path::SetPath;
use crate::root::Root;
use crate::walk::unreadable;

/// A regular file, and its state when it was opened.
pub(crate) struct FileToHash<'a> {
    pub(crate) metadata: Metadata,
    file: File,
    root: &'a Root,
    path: &'a SetPath,
}

impl<'a> FileToHash<'a> {
    pub(crate) fn open(root: &'a Root, path: &'a SetPath) -> Result<Self, Error> {
        let file = File::from(root.file(path).map_err(|errno| unreadable(root, path, errno))?);
        let metadata = file.metadata().map_err(|cause| root.failed("read", Some(path), cause))?;
        let opened = Self { metadata, file, root, path };
        if opened.metadata.is_file() { Ok(opened) } else { Err(opened.changed()) }
    }

    /// Hashes all pieces. `buffer` is kept between files, so that it is allocated once.
    pub(crate) fn content(
        &self,
        buffer: &mut Vec<u8>,
        progress: &mut dyn FnMut(u64) -> bool,
    ) -> Result<Content, Error> {
        self.content_shown_to(buffer, progress, &mut |_| {})
    }

    /// The same, and calls `look` with each piece that it reads.
    pub(crate) fn content_shown_to(
        &self,
        buffer: &mut Vec<u8>,
        progress: &mut dyn FnMut(u64) -> bool,
        look: &mut dyn FnMut(&[u8]),
    ) -> Result<Content, Error> {
        let bytes = self.metadata.len();
        if bytes > SET_BYTES_MAX {
            return Err(Error::TooManyBytes);
        }
        let mut hashes = Vec::new();
        for offset in (0..bytes).step_by(PIECE_BYTES_MAX) {
            let length = piece_bytes(bytes, offset);
            if self.is_hole(offset, length as u64) {
                hashes.push(HOLE);
            } else {
                if buffer.len() < length {
                    *buffer = vec![0; length.next_power_of_two()];
                }
                self.read_at(&mut buffer[..length], offset)?;
                look(&buffer[..length]);
                hashes.push(hash_or_hole(&buffer[..length]));
            }
            if !progress(length as u64) {
                return Err(Error::Stopped);
            }
        }
        let now = self.file.metadata().map_err(|cause| self.root.failed("read", Some(self.path), cause))?;
        let stamp = |of: &Metadata| (of.len(), of.mtime(), of.mtime_nsec(), of.ctime(), of.ctime_nsec());
        if stamp(&now) != stamp(&self.metadata) {
            return Err(self.changed());
        }
        Ok(Content { executable: self.metadata.mode() & 0o100 != 0, bytes, hashes: hashes.into(), attributes: None })
    }

    pub(crate) fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<(), Error> {
        self.file.read_exact_at(buffer, offset).map_err(|cause| match cause.kind() {
            io::ErrorKind::UnexpectedEof => self.changed(),
            _ => self.root.failed("read", Some(self.path), cause),
        })
    }

    pub(crate) fn changed(&self) -> Error {
        Error::Changed(self.root.show(Some(self.path)))
    }

    /// Whether the file system knows that these bytes are zeros. Only files with fewer blocks than bytes are asked about.
    fn is_hole(&self, offset: u64, length: u64) -> bool {
        self.metadata.blocks().saturating_mul(512) < self.metadata.len()
            && match seek(&self.file, SeekFrom::Data(offset)) {
                Ok(data) => data >= offset + length,
                Err(errno) => errno == Errno::NXIO,
            }
    }
}
