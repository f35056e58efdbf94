//! Makes a backup: uploads the missing pieces, then the list, and then checks that everything is there.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, TryStreamExt as _};
use object_store::ObjectStoreExt as _;
use quorla_api::{CopyFile, FilesDigest};
use quorla_node_base::tasks::Tasks;

use super::{
    BackupError, PIECE_BYTES_MAX, PIECES_AT_ONCE, Source, Vault,
    list::{Backup, BackupFile, FORMAT, FORMAT_WITH_SETS},
    s3::ARCHIVED_BYTES,
    seal,
    sets::{SentSets, failed},
    target::{list_place, piece_place},
};

/// Pieces of the last backup that a new one tries to read before it relies on them.
const PIECES_TRIED: usize = 16;

/// The result of making a backup.
#[derive(Clone, Debug)]
pub struct Created {
    /// The backup.
    pub backup: Backup,
    /// Bytes that were uploaded; the target had the rest already.
    pub bytes_sent: u64,
    /// File sets that the backup lacks, because the cluster has no intact copy of them.
    pub sets_lost: Vec<FilesDigest>,
    /// Whether it sent pieces again that the store had archived. Older backups may not be readable then.
    pub replaces_archived: bool,
}

impl Created {
    /// What to tell the operator if `replaces_archived` is set.
    pub const ARCHIVE_WARNING: &str = "the store had archived pieces of earlier backups, so they were sent again; \
        backups share pieces, so exclude the target from lifecycle rules";
}

impl Vault {
    /// Makes a backup of a copy. `now` is wall time, in milliseconds since 1970. One backup is made at a time in one target.
    ///
    /// # Errors
    /// When the copy can't be read or the target can't be written. The pieces that were uploaded by then do not form a
    /// backup.
    pub async fn create(&self, source: &impl Source, now_ms: u64) -> Result<Created, BackupError> {
        let Some(sets) = source.sets() else { return self.write_backup(source, now_ms).await };
        let created = tokio::select! {
            created = self.write_backup(source, now_ms) => created,
            error = sets.keep_holding() => Err(error),
        };
        sets.release().await;
        created
    }

    async fn write_backup(&self, source: &impl Source, now_ms: u64) -> Result<Created, BackupError> {
        let mut there = self.pieces().await?;
        // Lists that are damaged or made with another key are ignored here.
        let mut earlier = self.backups().await?.backups;
        earlier.retain(|backup| backup.sealed == self.key.is_some());
        if self.has_frozen_pieces(earlier.last(), &there).await {
            there.values_mut().for_each(|bytes| *bytes = ARCHIVED_BYTES);
        }
        let archived: BTreeSet<String> =
            there.iter().filter(|(_, bytes)| **bytes == ARCHIVED_BYTES).map(|(piece, _)| piece.clone()).collect();
        let known = self.known_files(&earlier, &there);
        let mut files = Vec::new();
        let mut bytes_sent = 0;
        for CopyFile { name, bytes, hash } in source.files().iter().cloned() {
            let digest = seal::name(self.key.as_ref(), &hash);
            if let Some(pieces) = known.get(&digest) {
                files.push(BackupFile { name, bytes, digest, pieces: pieces.clone() });
                continue;
            }
            let sending = pieces_of(bytes).map(|piece| self.send(source, &name, piece, &there));
            let sent: Vec<(String, u64)> =
                futures::stream::iter(sending).buffered(PIECES_AT_ONCE).try_collect().await?;
            bytes_sent += sent.iter().map(|(_, bytes)| bytes).sum::<u64>();
            files.push(BackupFile { name, bytes, digest, pieces: sent.into_iter().map(|(piece, _)| piece).collect() });
        }
        // The first set may have been committed after the hold and before the copy.
        let sent = match source.sets() {
            Some(sets) if sets.hold().await.map_err(failed)? => self.send_sets(sets, earlier, there).await?,
            _ => SentSets::default(),
        };
        let format = if sent.sets.is_empty() { FORMAT } else { FORMAT_WITH_SETS };
        let bytes_sent = bytes_sent + sent.bytes;
        let copied = source.of().clone();
        let name = format!("{}-{}", moment(now_ms), copied.index);
        let sealed = self.key.is_some();
        let backup = Backup { name, format, made_ms: now_ms, sealed, copied, files, sets: sent.sets };
        let vault = self.clone();
        // In a task of its own, so that a caller that is cancelled leaves no list that was not checked.
        let committed = Tasks::default().spawn_for_request(async move { vault.commit(backup).await });
        let backup = committed.await.expect("writing a list does not panic")?;
        let replaces_archived = backup.pieces().any(|piece| archived.contains(piece));
        Ok(Created { backup, bytes_sent, sets_lost: sent.lost, replaces_archived })
    }

    /// Whether the store refuses to read one of a few pieces of the last backup. A listing does not show every kind of archive:
    /// Intelligent-Tiering keeps its name.
    async fn has_frozen_pieces(&self, last: Option<&Backup>, there: &BTreeMap<String, u64>) -> bool {
        let is_listed = |piece: &&String| there.get(*piece).is_some_and(|bytes| *bytes != ARCHIVED_BYTES);
        let mut pieces: Vec<&String> = last.into_iter().flat_map(Backup::pieces).filter(is_listed).collect();
        // A read keeps its piece out of such an archive, so each backup tries others.
        pieces.sort_by_cached_key(|_| rand::random::<u32>());
        let places: Vec<_> = pieces.into_iter().take(PIECES_TRIED).map(|piece| piece_place(piece)).collect();
        let reads = futures::future::join_all(places.iter().map(|place| self.store.get_range(place, 0..1))).await;
        reads.iter().any(|read| matches!(read, Err(object_store::Error::PermissionDenied { .. })))
    }

    /// Writes the list of a backup, and removes it again if one of its pieces was pruned meanwhile.
    async fn commit(&self, backup: Backup) -> Result<Backup, BackupError> {
        let list = list_place(&backup.name);
        self.write_private(&list, backup.write(self.key.as_ref())).await?;
        let there = self.pieces().await?;
        let gone =
            backup.pieces().find(|piece| there.get(*piece).is_none_or(|bytes| *bytes == ARCHIVED_BYTES)).cloned();
        let Some(piece) = gone else { return Ok(backup) };
        // Otherwise this backup would count as the newest.
        self.delete(list).await?;
        let reason = format!("{piece} went while it was made: another program removes or archives files of the target");
        Err(BackupError::Damaged { name: backup.name, file: "pieces".to_owned(), reason })
    }

    /// The pieces of each file that the target has in full, by the file's digest. Such a file is not even read.
    fn known_files(&self, earlier: &[Backup], there: &BTreeMap<String, u64>) -> BTreeMap<String, Vec<String>> {
        let key = self.key.as_ref();
        let ours = earlier.iter().flat_map(|backup| &backup.files);
        let is_whole = |file: &&BackupFile| {
            let expected = pieces_of(file.bytes).map(|(_, bytes)| Some(seal::stored_bytes(key, bytes)));
            expected.eq(file.pieces.iter().map(|piece| there.get(piece).copied()))
        };
        ours.filter(is_whole).map(|file| (file.digest.clone(), file.pieces.clone())).collect()
    }

    /// Uploads a piece unless the target has it. Returns its name and the bytes sent.
    async fn send(
        &self,
        source: &impl Source,
        file: &str,
        (offset, bytes): (u64, u64),
        there: &BTreeMap<String, u64>,
    ) -> Result<(String, u64), BackupError> {
        let content = source.read(file, offset, bytes).await?;
        if u64::try_from(content.len()).ok() != Some(bytes) {
            return Err(BackupError::Copy { reason: format!("{file} ends before its byte {}", offset + bytes) });
        }
        self.send_content(content, there).await
    }

    /// The same for this content.
    pub(super) async fn send_content(
        &self,
        content: Vec<u8>,
        there: &BTreeMap<String, u64>,
    ) -> Result<(String, u64), BackupError> {
        let key = self.key.as_ref();
        let name = seal::name(key, &content);
        let stored = seal::seal(key, &name, content);
        let size = u64::try_from(stored.len()).expect("a length fits 64 bits");
        // A piece with another length was truncated by the store.
        if there.get(&name) == Some(&size) {
            return Ok((name, 0));
        }
        self.write_private(&piece_place(&name), stored).await?;
        Ok((name, size))
    }
}

/// Offset and size of each piece of a file.
fn pieces_of(bytes: u64) -> impl Iterator<Item = (u64, u64)> {
    let offsets = (0..bytes).step_by(usize::try_from(PIECE_BYTES_MAX).expect("2 MiB fit"));
    offsets.map(move |offset| (offset, PIECE_BYTES_MAX.min(bytes - offset)))
}

/// A timestamp such as `20261217T060102Z`, so that names sort by age.
fn moment(ms: u64) -> String {
    let since = std::time::UNIX_EPOCH + std::time::Duration::from_millis(ms);
    humantime::format_rfc3339_seconds(since).to_string().replace(['-', ':'], "")
}
