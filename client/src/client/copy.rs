//! Calls that read the whole ledger, for backups.

use quorla_api::{CopyPiece, CopyQuery, FilesDigest, FilesReply, FilesRequest, LedgerCopy, PieceHash, Reply, Request};

use super::files::files_for;
use super::{Client, call_for};
use crate::error::Error;

impl Client {
    /// Makes the connected node copy the current state of the ledger.
    ///
    /// # Errors
    /// [`Error::Refused`] when the node can't write a copy, or this client may not have one.
    pub async fn copy_ledger(&self) -> Result<LedgerCopy, Error> {
        let copy: Result<Box<LedgerCopy>, Error> = call_for!(self, Request::CopyLedger, None, Reply::LedgerCopy);
        copy.map(|copy| *copy)
    }

    /// Keeps all file sets from expiring for two minutes, for the backup that has drawn this number. Without `holds`, it ends
    /// that backup's hold. Returns whether the cluster has ever had a set.
    ///
    /// # Errors
    /// [`Error::Refused`] unless this client is an administrator.
    pub async fn hold_files_for(&self, backup: u64, holds: bool) -> Result<bool, Error> {
        files_for!(self, FilesRequest::HoldForBackup { backup, holds }, FilesReply::Held)
    }

    /// The digests of all file sets.
    ///
    /// # Errors
    /// [`Error::Refused`] unless this client is an administrator.
    pub async fn all_file_sets(&self) -> Result<Vec<FilesDigest>, Error> {
        let mut all = Vec::new();
        loop {
            let page = files_for!(self, FilesRequest::Sets { after: all.last().copied() }, FilesReply::Sets)?;
            if page.is_empty() {
                return Ok(all);
            }
            all.extend(page);
        }
    }

    /// Reads as many of these pieces of a set as fit into one reply, from the first on. The caller must verify them.
    ///
    /// # Errors
    /// [`Error::Refused`] when the cluster does not have the first one.
    pub async fn copy_pieces(&self, digest: FilesDigest, pieces: Vec<PieceHash>) -> Result<Vec<bytes::Bytes>, Error> {
        let content = self.for_content()?;
        let read = files_for!(content, FilesRequest::ReadPieces { digest, pieces }, FilesReply::Pieces)?;
        Ok(read.into_iter().map(|piece| piece.into_bytes().into()).collect())
    }

    /// A piece of a file of that copy.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when the node has that copy no longer, or another one answers.
    pub async fn read_copy(&self, query: CopyQuery) -> Result<Vec<u8>, Error> {
        let piece: Result<CopyPiece, Error> = call_for!(self, Request::ReadCopy(query), None, Reply::CopyPiece);
        piece.map(|piece| piece.content.into_bytes())
    }
}
