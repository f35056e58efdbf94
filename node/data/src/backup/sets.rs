//! File sets in backups (R74). A set is stored as the pieces of its encoded list, and as bundles of its distinct pieces in the
//! order of that list. Where a bundle ends depends on its content, so that similar sets share most of their bundles.

use std::{
    collections::{BTreeMap, HashMap},
    path::Path,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use quorla_api::{
    ErrorBody, ErrorCode, FilesDigest,
    limits::{PIECE_BYTES_MAX, PIECES_BYTES_MAX},
};
use quorla_client::Client;
use quorla_file_sets::{List, Piece};
use quorla_file_store::{Disk, Room, Set};
use quorla_sealing::Sealer;
use serde::{Deserialize, Serialize};
use tokio::sync::RwLock;

use super::{Backup, BackupError, PIECES_AT_ONCE, Vault, seal};
use crate::files::{Files, Holder};

/// How often a backup renews its hold on the sets, which lasts two minutes.
const HOLD_EVERY: Duration = Duration::from_secs(30);
/// How long it tries to end the hold.
const RELEASE_MAX: Duration = Duration::from_secs(5);
/// Pieces in one bundle.
const BUNDLE_PIECES_MAX: usize = 4_096;
/// Sets of one bundle that are sent at once. Each attempt may save one, and a distant target answers slowly.
const SMALL_SETS_AT_ONCE: usize = 16;

/// One file set of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupSet {
    /// Identifies it among all backups with the same key, without showing its digest.
    pub id: String,
    /// The size of its list and its bundles.
    pub bytes: u64,
    /// Names of the pieces of its list.
    pub list: Vec<String>,
    /// Names of its bundles.
    pub bundles: Vec<String>,
}

/// Where the file sets of a cluster are read.
#[derive(Clone)]
pub enum SetSource {
    /// In this process.
    Own(Files),
    /// Over the client plane, for the backup with this number.
    Remote(Client, u64),
}

/// What a backup has done about file sets.
#[derive(Default)]
pub(super) struct SentSets {
    pub(super) sets: Vec<BackupSet>,
    /// Sets of which the cluster has no intact copy. They must not keep the rest from being backed up.
    pub(super) lost: Vec<FilesDigest>,
    pub(super) bytes: u64,
}

impl SetSource {
    /// Renews the hold, and returns only if that fails.
    pub(super) async fn keep_holding(&self) -> BackupError {
        loop {
            tokio::time::sleep(HOLD_EVERY).await;
            if let Err(error) = self.hold().await {
                return failed(error);
            }
        }
    }

    /// Keeps all sets from expiring, and returns whether the cluster has ever had one. It must precede the copy of the ledger.
    pub(super) async fn hold(&self) -> Result<bool, ErrorBody> {
        self.set_hold(true).await
    }

    /// Ends the hold. If that fails, it ends by itself.
    pub(super) async fn release(&self) {
        let _ = tokio::time::timeout(RELEASE_MAX, self.set_hold(false)).await;
    }

    async fn set_hold(&self, holds: bool) -> Result<bool, ErrorBody> {
        match self {
            Self::Own(files) => files.hold(Holder::Schedule, holds).await,
            Self::Remote(client, backup) => client.hold_files_for(*backup, holds).await.map_err(of_client),
        }
    }

    async fn all(&self) -> Result<Vec<FilesDigest>, ErrorBody> {
        match self {
            Self::Own(files) => files.all_sets().await,
            Self::Remote(client, _) => client.all_file_sets().await.map_err(of_client),
        }
    }

    async fn list(&self, digest: FilesDigest) -> Result<Arc<List>, ErrorBody> {
        match self {
            Self::Own(files) => files.list(digest).await,
            Self::Remote(client, _) => client.file_list(digest).await.map(Arc::new).map_err(of_client),
        }
    }

    async fn bundle(&self, digest: FilesDigest, pieces: Vec<Piece>) -> Result<Vec<u8>, ErrorBody> {
        let mut content = Vec::new();
        let mut rest = &pieces[..];
        while !rest.is_empty() {
            let hashes = rest.iter().map(|piece| piece.hash).collect();
            let read = match self {
                Self::Own(files) => files.read_pieces(digest, hashes).await?,
                Self::Remote(client, _) => client.copy_pieces(digest, hashes).await.map_err(of_client)?,
            };
            if read.is_empty()
                || read.len() > rest.len()
                || !rest.iter().zip(&read).all(|(piece, read)| piece.matches(read))
            {
                return Err(ErrorBody::new(ErrorCode::MalformedFrame, "a node sent other pieces than were asked for"));
            }
            read.iter().for_each(|read| content.extend_from_slice(read));
            rest = &rest[read.len()..];
        }
        Ok(content)
    }
}

impl Vault {
    /// Sends the sets that no earlier backup has. `there` are the pieces in the target.
    pub(super) async fn send_sets(
        &self,
        source: &SetSource,
        earlier: Vec<Backup>,
        there: BTreeMap<String, u64>,
    ) -> Result<SentSets, BackupError> {
        // Pieces that are cut short, or archived, have another size.
        let seal_bytes = seal::stored_bytes(self.key.as_ref(), 0);
        let content_bytes = |piece: &String| there.get(piece)?.checked_sub(seal_bytes);
        let is_whole = |set: &BackupSet| {
            set.list.iter().chain(&set.bundles).map(content_bytes).sum::<Option<u64>>() == Some(set.bytes)
        };
        let whole = earlier.into_iter().flat_map(|backup| backup.sets).filter(is_whole);
        let mut known: HashMap<String, BackupSet> = whole.map(|set| (set.id.clone(), set)).collect();
        let mut sent = SentSets::default();
        let mut new = Vec::new();
        for digest in source.all().await.map_err(failed)? {
            match known.remove(&seal::name(self.key.as_ref(), &digest.0)) {
                Some(set) => sent.sets.push(set),
                None => new.push(digest),
            }
        }
        let there = &RwLock::new(there);
        let send = |digest: FilesDigest| async move { (digest, self.send_set(source, digest, there).await) };
        let mut sending = stream::iter(new).map(send).buffered(SMALL_SETS_AT_ONCE);
        while let Some((digest, outcome)) = sending.next().await {
            match outcome? {
                Ok((set, bytes)) => {
                    sent.sets.push(set);
                    sent.bytes += bytes;
                }
                Err(error) if error.code == ErrorCode::Internal => sent.lost.push(digest),
                Err(error) => return Err(failed(error)),
            }
        }
        Ok(sent)
    }

    /// Puts the sets of a backup into the store of a data directory.
    pub(super) async fn restore_sets(
        &self,
        backup: &Backup,
        data_dir: &Path,
        sealer: &Sealer,
    ) -> Result<(), BackupError> {
        if backup.sets.is_empty() {
            return Ok(());
        }
        let directory = crate::files::directory(data_dir);
        let unwritten = |source| BackupError::File { attempt: "write", path: directory.clone(), source };
        let disk = Disk::open(&directory, sealer.clone(), || Room { for_pieces: u64::MAX, for_compaction: 0 })
            .map_err(unwritten)?;
        for stored in &backup.sets {
            let damaged = |reason: String| BackupError::Damaged {
                name: backup.name.clone(),
                file: format!("the file set {}", stored.id),
                reason,
            };
            let mut encoded = Vec::new();
            for piece in &stored.list {
                encoded.extend(self.piece(piece).await.map_err(damaged)?);
            }
            let set = Set::decode(&encoded).map_err(|error| damaged(error.to_string()))?;
            let mut pieces = set.list().distinct_pieces().into_iter();
            let mut bundles = stream::iter(stored.bundles.clone())
                .map(|name| async move { self.piece(&name).await })
                .buffered(PIECES_AT_ONCE);
            while let Some(bundle) = bundles.try_next().await.map_err(damaged)? {
                let taken = take_apart(bundle.into(), &mut pieces);
                disk.put(&taken.ok_or_else(|| damaged("a bundle does not fit its list".to_owned()))?)
                    .map_err(unwritten)?;
            }
            // Any number will do: the ledger has a record of the set, or else no job needs it.
            disk.keep(&set, 0).map_err(unwritten)?;
        }
        Ok(())
    }

    /// The set, and how many bytes had to be sent for it. The inner error is the cluster's.
    async fn send_set(
        &self,
        source: &SetSource,
        digest: FilesDigest,
        there: &RwLock<BTreeMap<String, u64>>,
    ) -> Result<Result<(BackupSet, u64), ErrorBody>, BackupError> {
        let list = match source.list(digest).await {
            Ok(list) => list,
            Err(error) => return Ok(Err(error)),
        };
        let encoded = list.encode();
        let pieces = list.distinct_pieces();
        let bytes = encoded.len() as u64 + pieces.iter().map(|piece| u64::from(piece.bytes)).sum::<u64>();
        let bundles = bundles(pieces);
        let bundle_count = bundles.len();
        let sent = if bundle_count <= 1 {
            self.send_parts(source, digest, &encoded, bundles, &*there.read().await).await?
        } else {
            // Large sets go one at a time, so that what they share is sent once.
            let mut there = there.write().await;
            let sent = self.send_parts(source, digest, &encoded, bundles, &there).await?;
            there.extend(sent.iter().flatten().filter(|(_, bytes)| *bytes > 0).cloned());
            sent
        };
        Ok(sent.map(|sent| {
            let bytes_sent = sent.iter().map(|(_, bytes)| bytes).sum();
            let mut list: Vec<String> = sent.into_iter().map(|(name, _)| name).collect();
            let bundles = list.split_off(list.len() - bundle_count);
            (BackupSet { id: seal::name(self.key.as_ref(), &digest.0), bytes, list, bundles }, bytes_sent)
        }))
    }

    /// Sends the encoded list of a set, and then its bundles. Returns the name of each part, and the bytes that were sent for it.
    async fn send_parts(
        &self,
        source: &SetSource,
        digest: FilesDigest,
        encoded: &[u8],
        bundles: Vec<Vec<Piece>>,
        there: &BTreeMap<String, u64>,
    ) -> Result<Result<Vec<(String, u64)>, ErrorBody>, BackupError> {
        let mut sent = Vec::new();
        for part in encoded.chunks(PIECES_BYTES_MAX) {
            sent.push(self.send_content(part.to_vec(), there).await?);
        }
        let send = |bundle: Vec<Piece>| async move {
            match source.bundle(digest, bundle).await {
                Ok(content) => self.send_content(content, there).await.map(Ok),
                Err(error) => Ok(Err(error)),
            }
        };
        let mut sending = stream::iter(bundles).map(send).buffered(PIECES_AT_ONCE);
        while let Some(bundle) = sending.try_next().await? {
            match bundle {
                Ok(bundle) => sent.push(bundle),
                Err(error) => return Ok(Err(error)),
            }
        }
        Ok(Ok(sent))
    }
}

/// A full piece is a bundle by itself. Of small ones, about every 128th ends a bundle.
fn bundles(pieces: Vec<Piece>) -> Vec<Vec<Piece>> {
    let mut bundles: Vec<Vec<Piece>> = Vec::new();
    let mut room: usize = 0;
    for piece in pieces {
        let bytes = piece.bytes as usize;
        match bundles.last_mut() {
            Some(bundle) if bytes <= room && bytes < PIECE_BYTES_MAX && bundle.len() < BUNDLE_PIECES_MAX => {
                bundle.push(piece)
            }
            _ => {
                room = PIECES_BYTES_MAX;
                bundles.push(vec![piece]);
            }
        }
        room = if bytes == PIECE_BYTES_MAX || piece.hash.0[0] < 2 { 0 } else { room - bytes };
    }
    bundles
}

/// Cuts a bundle into the next ones of these pieces. `None` if it has something else.
fn take_apart(mut bundle: Bytes, pieces: &mut impl Iterator<Item = Piece>) -> Option<Vec<(Piece, Bytes)>> {
    let mut taken = Vec::new();
    while !bundle.is_empty() {
        let piece = pieces.next()?;
        let content = bundle.split_to(bundle.len().min(piece.bytes as usize));
        taken.push(piece.matches(&content).then_some((piece, content))?);
    }
    Some(taken)
}

pub(super) fn failed(error: ErrorBody) -> BackupError {
    BackupError::Copy { reason: error.message }
}

fn of_client(error: quorla_client::Error) -> ErrorBody {
    match error {
        quorla_client::Error::Refused(refusal) => *refusal,
        error => ErrorBody::new(ErrorCode::NodeIsAway, error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_one_file_changes_few_bundles_and_each_can_be_taken_apart() {
        let contents: Vec<Vec<u8>> = (0..2_000).map(|number: u32| number.to_le_bytes().repeat(500)).collect();
        let pieces: Vec<Piece> = contents.iter().map(|content| Piece::of(content)).collect();
        let before = bundles(pieces.clone());
        let after = bundles([&pieces[..7], &[Piece::of(b"new")][..], &pieces[7..]].concat());
        assert!(before.len() > 5 && after.iter().filter(|bundle| !before.contains(bundle)).count() <= 2);
        assert_eq!(before.concat(), pieces);
        let bundle = Bytes::from(contents[..3].concat());
        assert_eq!(take_apart(bundle.clone(), &mut pieces.iter().copied()).unwrap().len(), 3);
        assert!(take_apart(bundle.slice(1..), &mut pieces.iter().copied()).is_none());
    }
}
