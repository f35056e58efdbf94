//! Where a copy of the ledger is read: in this process, or over the client plane.

use std::io;

use quorla_api::{CopiedLedger, CopyFile, CopyQuery, LedgerCopy, limits::COPY_PIECE_BYTES_MAX};
use quorla_client::Client;
use quorla_consensus::{Consensus, directory::FORMAT_VERSION, succession};

use super::{BackupError, SetSource, sets::failed};
use crate::files::Files;

/// A copy of the ledger, local or remote.
pub trait Source: Sync {
    /// What it is a copy of.
    fn of(&self) -> &CopiedLedger;
    /// Its files.
    fn files(&self) -> &[CopyFile];
    /// Reads this many bytes of a file, from the offset on.
    fn read(&self, file: &str, offset: u64, bytes: u64) -> impl Future<Output = Result<Vec<u8>, BackupError>> + Send;
    /// The file sets of the cluster. They have been held since before the copy was made.
    fn sets(&self) -> Option<&SetSource> {
        None
    }
}

/// A copy that this node has.
pub struct OwnCopy {
    copy: succession::LedgerCopy,
    of: CopiedLedger,
    files: Vec<CopyFile>,
    sets: SetSource,
}

impl OwnCopy {
    /// Takes one now.
    ///
    /// # Errors
    /// When it can't be written.
    pub async fn take(consensus: &Consensus, store: Files, node: &str) -> Result<Self, BackupError> {
        let sets = SetSource::Own(store);
        sets.hold().await.map_err(failed)?;
        let failed = |error: &dyn std::fmt::Display| BackupError::Copy { reason: error.to_string() };
        let taken = consensus
            .copy_ledger()
            .await
            .map_err(|error| failed(&error))
            .and_then(|copy| Ok((describe_copy(consensus, &copy, node).map_err(|error| failed(&error))?, copy)));
        if taken.is_err() {
            sets.release().await;
        }
        let ((of, files), copy) = taken?;
        Ok(Self { copy, of, files, sets })
    }
}

impl Source for OwnCopy {
    fn sets(&self) -> Option<&SetSource> {
        Some(&self.sets)
    }

    fn of(&self) -> &CopiedLedger {
        &self.of
    }

    fn files(&self) -> &[CopyFile] {
        &self.files
    }

    async fn read(&self, file: &str, offset: u64, bytes: u64) -> Result<Vec<u8>, BackupError> {
        let copy = self.copy.clone();
        let name = file.to_owned();
        let read = tokio::task::spawn_blocking(move || copy.read(&name, offset, bytes)).await;
        let failed = |error: &dyn std::fmt::Display| BackupError::Copy { reason: format!("read {file}: {error}") };
        read.map_err(|error| failed(&error))?.map_err(|error| failed(&error))
    }
}

/// A copy that a node keeps for a client.
pub struct RemoteCopy {
    client: Client,
    copy: LedgerCopy,
    sets: SetSource,
}

impl RemoteCopy {
    /// Has the node that the client is connected to make one.
    ///
    /// # Errors
    /// When the node refuses or does not answer.
    pub async fn take(client: Client) -> Result<Self, quorla_client::Error> {
        let backup = rand::random();
        client.hold_files_for(backup, true).await?;
        let sets = SetSource::Remote(client.clone(), backup);
        let copy = client.copy_ledger().await;
        if copy.is_err() {
            sets.release().await;
        }
        Ok(Self { sets, client, copy: copy? })
    }
}

impl Source for RemoteCopy {
    fn sets(&self) -> Option<&SetSource> {
        Some(&self.sets)
    }

    fn of(&self) -> &CopiedLedger {
        &self.copy.of
    }

    fn files(&self) -> &[CopyFile] {
        &self.copy.files
    }

    async fn read(&self, file: &str, offset: u64, bytes: u64) -> Result<Vec<u8>, BackupError> {
        let mut content = Vec::new();
        let mut left = bytes;
        while left > 0 {
            let asked = left.min(COPY_PIECE_BYTES_MAX);
            let query =
                CopyQuery { copy: self.copy.id, file: file.to_owned(), offset: offset + bytes - left, bytes: asked };
            let piece = self.client.read_copy(query).await;
            let piece = piece.map_err(|error| BackupError::Copy { reason: error.to_string() })?;
            if piece.is_empty() {
                break;
            }
            left = left.saturating_sub(u64::try_from(piece.len()).expect("a length fits 64 bits"));
            content.extend(piece);
        }
        Ok(content)
    }
}

/// Describes a copy of the ledger and its files in the types of the API.
///
/// # Errors
/// If its files can't be read.
pub fn describe_copy(
    consensus: &Consensus,
    copy: &succession::LedgerCopy,
    node: &str,
) -> io::Result<(CopiedLedger, Vec<CopyFile>)> {
    let identity = consensus.storage().identity();
    let content = copy.content();
    let files = copy.files()?.into_iter();
    let of = CopiedLedger {
        cluster: format!("{:032x}", identity.cluster.0),
        generation: identity.generation,
        node: node.to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        data_format: FORMAT_VERSION,
        index: content.index,
        content_hash: content.digits(),
        records: content.records,
    };
    Ok((of, files.map(|file| CopyFile { name: file.name, bytes: file.bytes, hash: file.hash }).collect()))
}
