//! Reads a backup: checks every piece of it, and puts its files together again.
//!
//! Backups with the same content share a piece. A damaged piece is useless to all of them, and is removed when it is
//! found, or the next backup would rely on it.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::Path;

use futures::{StreamExt as _, TryStreamExt as _};

use super::list::{Backup, BackupFile};
use super::target::piece_place;
use super::{BackupError, PIECES_AT_ONCE, Vault, seal};

/// A damaged file of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The file.
    pub file: String,
    /// The damaged piece, as the target names it.
    pub piece: String,
    /// What is wrong.
    pub reason: String,
}

impl Vault {
    /// Reads all of a backup, and names what is missing or changed. Changed pieces are removed, so that the next backup sends
    /// them again.
    ///
    /// # Errors
    /// When the key is missing or wrong, or the target can't be read at all.
    pub async fn verify(&self, backup: &Backup) -> Result<Vec<Damage>, BackupError> {
        backup.require_key(self.key.as_ref())?;
        // Check the key against the list first: with a wrong key no piece would decrypt, and good ones would be
        // removed.
        self.list_of(&backup.name).await?;
        let mut damages = Vec::new();
        for file in &backup.files {
            let checks = file.pieces.iter().map(|piece| async move { (piece, self.examine(piece).await) });
            let checked: Vec<_> = futures::stream::iter(checks).buffered(PIECES_AT_ONCE).collect().await;
            let mut bytes = 0;
            for (piece, found) in checked {
                match found {
                    Ok(found) => bytes += found,
                    Err(reason) => damages.push(damage(file, piece, reason)),
                }
            }
            let is_whole = damages.iter().all(|damage| damage.file != file.name);
            if is_whole && bytes != file.bytes {
                damages.push(damage(file, "", format!("it has {bytes} bytes instead of {}", file.bytes)));
            }
        }
        let mut seen = BTreeSet::new();
        for set in &backup.sets {
            // Sets share pieces, and each is read once.
            let pieces: Vec<&String> =
                set.list.iter().chain(&set.bundles).filter(|piece| seen.insert(*piece)).collect();
            for some in pieces.chunks(PIECES_AT_ONCE) {
                let checked = futures::future::join_all(some.iter().map(|piece| self.examine(piece))).await;
                for (piece, reason) in some.iter().zip(checked).filter_map(|(piece, found)| Some((piece, found.err()?)))
                {
                    damages.push(Damage { file: format!("the file set {}", set.id), piece: (*piece).clone(), reason });
                }
            }
        }
        Ok(damages)
    }

    /// Puts the files of a backup into `directory`, which is made.
    ///
    /// # Errors
    /// The first file that is missing or changed, by name; when `directory` can't be written.
    pub async fn fetch(&self, backup: &Backup, directory: &Path) -> Result<(), BackupError> {
        backup.require_key(self.key.as_ref())?;
        std::fs::create_dir_all(directory).map_err(BackupError::file("create", directory))?;
        for file in &backup.files {
            let damaged = |reason| BackupError::Damaged { name: backup.name.clone(), file: file.name.clone(), reason };
            // A name from a list must not lead out of the directory.
            if file.name.starts_with('.') || file.name.contains(['/', '\\', '\0']) {
                return Err(damaged("its name is none of a file".to_owned()));
            }
            let path = directory.join(&file.name);
            let mut whole = std::fs::File::create(&path).map_err(BackupError::file("create", &path))?;
            let pieces = file.pieces.iter().map(|piece| self.piece(piece));
            let mut pieces = futures::stream::iter(pieces).buffered(PIECES_AT_ONCE);
            while let Some(content) = pieces.try_next().await.map_err(damaged)? {
                whole.write_all(&content).map_err(BackupError::file("write", &path))?;
            }
        }
        Ok(())
    }

    /// The size of one piece, or what is wrong with it and whether it was removed.
    async fn examine(&self, name: &str) -> Result<u64, String> {
        let reason = match self.piece(name).await {
            Ok(content) => return Ok(u64::try_from(content.len()).expect("a length fits 64 bits")),
            Err(reason) => reason,
        };
        match self.remove_changed(name).await {
            Ok(true) => Err(format!("{reason}; it was removed, and the next backup sends it again")),
            Ok(false) => Err(reason),
            Err(error) => Err(format!("{reason}; remove it, or the next backup relies on it, too: {error}")),
        }
    }

    /// Removes a piece if it exists and is damaged, and returns whether it did.
    async fn remove_changed(&self, name: &str) -> Result<bool, BackupError> {
        let place = piece_place(name);
        // Read it once more: an error in transit is not damage.
        let Ok(stored) = self.read(&place).await else { return Ok(false) };
        if seal::open(self.key.as_ref(), name, &stored).is_some() {
            return Ok(false);
        }
        self.delete(place).await.map(|()| true)
    }

    /// The content of one piece, or what is wrong with it.
    pub(super) async fn piece(&self, name: &str) -> Result<Vec<u8>, String> {
        let stored = self.read(&piece_place(name)).await.map_err(|error| match error.to_string() {
            text if text.contains("InvalidObjectState") => {
                format!("the store has archived pieces/{name}; thaw the objects of the target first (aws s3api restore-object)")
            }
            text => text,
        })?;
        let opened = seal::open(self.key.as_ref(), name, &stored);
        opened.ok_or_else(|| format!("pieces/{name} is not what was written"))
    }
}

fn damage(file: &BackupFile, piece: &str, reason: String) -> Damage {
    Damage { file: file.name.clone(), piece: piece.to_owned(), reason }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use object_store::ObjectStore;
    use object_store::local::LocalFileSystem;
    use object_store::memory::InMemory;

    use quorla_api::{CopiedLedger, CopyFile};

    use super::super::bucket::Bucket;
    use super::super::list::tests::copied;
    use super::super::target::list_place;
    use super::super::{BackupKey, BackupRetention, PIECE_BYTES_MAX, Source};
    use super::*;

    /// A copy of files in memory.
    struct Files {
        of: CopiedLedger,
        files: Vec<CopyFile>,
        contents: Vec<Vec<u8>>,
    }

    impl Files {
        fn new<const N: usize>(index: u64, files: [(&str, Vec<u8>); N]) -> Self {
            let file = |(name, content): &(&str, Vec<u8>)| CopyFile {
                name: (*name).to_owned(),
                bytes: content.len() as u64,
                hash: *blake3::hash(content).as_bytes(),
            };
            let listed = files.iter().map(file).collect();
            Self { of: copied(index), files: listed, contents: files.into_iter().map(|(_, content)| content).collect() }
        }
    }

    impl Source for Files {
        fn of(&self) -> &CopiedLedger {
            &self.of
        }

        fn files(&self) -> &[CopyFile] {
            &self.files
        }

        async fn read(&self, file: &str, offset: u64, bytes: u64) -> Result<Vec<u8>, BackupError> {
            let place = self.files.iter().position(|known| known.name == file).unwrap();
            let from = usize::try_from(offset).unwrap();
            Ok(self.contents[place][from..from + usize::try_from(bytes).unwrap()].to_vec())
        }
    }

    const fn newest(newest: u32) -> BackupRetention {
        BackupRetention { newest, days: 0 }
    }

    fn noise(bytes: u64, seed: u8) -> Vec<u8> {
        let mut content = vec![0; usize::try_from(bytes).unwrap()];
        blake3::Hasher::new().update(&[seed]).finalize_xof().fill(&mut content);
        content
    }

    fn files(index: u64, changing: (&str, u8)) -> Files {
        let (name, seed) = changing;
        Files::new(
            index,
            [("1.sst", noise(2 * PIECE_BYTES_MAX + 7, 1)), (name, noise(900, seed)), ("EMPTY", Vec::new())],
        )
    }

    async fn check(store: Arc<dyn ObjectStore>, key: Option<BackupKey>) {
        let vault = Vault::over(store, key.clone());
        assert!(matches!(vault.find(None).await, Err(BackupError::NoBackup { name: None })));
        let old = files(5, ("2.sst", 2));
        let new = files(6, ("3.sst", 3));
        let first = vault.create(&old, 1_800_000_000_000).await.unwrap();
        assert_eq!(first.backup.name, "20270115T080000Z-5");
        let second = vault.create(&new, 1_800_000_001_000).await.unwrap();
        assert!(first.bytes_sent > 2 * PIECE_BYTES_MAX && second.bytes_sent < 1_000, "what is there is not sent again");
        let found = vault.find(None).await.unwrap();
        assert_eq!(found, second.backup);
        for (backup, files) in [(&first.backup, old), (&second.backup, new)] {
            assert_eq!(vault.verify(backup).await.unwrap(), []);
            let directory = tempfile::tempdir().unwrap();
            vault.fetch(backup, directory.path()).await.unwrap();
            for (file, content) in files.files.iter().zip(files.contents) {
                assert!(std::fs::read(directory.path().join(&file.name)).unwrap() == content, "{}", file.name);
            }
        }
        let foreign = Backup { copied: CopiedLedger { cluster: "d".repeat(32), ..copied(9) }, ..found.clone() };
        assert!(vault.prune(&foreign, newest(1)).await.unwrap().removed.is_empty(), "of another cluster");
        assert_eq!(vault.prune(&found, newest(1)).await.unwrap().removed, [first.backup.name]);
        assert_eq!(vault.backups().await.unwrap().backups, std::slice::from_ref(&found));
        assert_eq!(vault.pieces().await.unwrap().len(), 4, "what only the old one had is gone");
        if key.is_some() {
            let blind = Vault::over(Arc::clone(&vault.store), None);
            assert_eq!(blind.backups().await.unwrap().backups.len(), 1, "anybody may look");
            assert!(matches!(blind.verify(&found).await, Err(BackupError::Key { .. })));
            let wrong = Vault::over(Arc::clone(&vault.store), Some(BackupKey::new(&[9; 32])));
            assert!(matches!(wrong.find(None).await, Err(BackupError::Key { .. })));
            assert!(matches!(wrong.verify(&found).await, Err(BackupError::Key { .. })), "good pieces stay");
        }
        check_damage(&vault, &found).await;
    }

    /// One bit of a piece flips, and later its end is lost: both are found, and the next backup is whole.
    async fn check_damage(vault: &Vault, backup: &Backup) {
        let place = piece_place(&backup.files[1].pieces[0]);
        let whole = vault.read(&place).await.unwrap().to_vec();
        let mut flipped = whole.clone();
        flipped[100] ^= 4;
        vault.write(&place, flipped).await.unwrap();
        let directory = tempfile::tempdir().unwrap();
        let refused = vault.fetch(backup, directory.path()).await.unwrap_err();
        assert!(refused.to_string().contains("3.sst is damaged"), "{refused}");
        let damages = vault.verify(backup).await.unwrap();
        let piece = &backup.files[1].pieces[0];
        assert!(matches!(&damages[..], [damage] if damage.file == "3.sst" && damage.piece == *piece), "{damages:?}");
        for (now_ms, damaged) in [(1_800_000_002_000, None), (1_800_000_003_000, Some(&whole[..whole.len() - 1]))] {
            if let Some(damaged) = damaged {
                vault.write(&place, damaged.to_vec()).await.unwrap();
            }
            let again = vault.create(&files(6, ("3.sst", 3)), now_ms).await.unwrap();
            assert_eq!(again.bytes_sent, whole.len() as u64, "the damaged piece and no other");
            assert_eq!(vault.verify(&again.backup).await.unwrap(), []);
        }
    }

    #[tokio::test]
    async fn backups_come_back_whole_share_pieces_and_name_what_is_damaged() {
        let directory = tempfile::tempdir().unwrap();
        let local = LocalFileSystem::new_with_prefix(directory.path()).unwrap();
        check(Arc::new(InMemory::new()), None).await;
        check(Arc::new(InMemory::new()), Some(BackupKey::new(&[1; 32]))).await;
        check(Arc::new(local), Some(BackupKey::new(&[1; 32]))).await;
        let bucket = Bucket::serve().await;
        check(bucket.open().store, Some(BackupKey::new(&[1; 32]))).await;
    }

    #[tokio::test]
    async fn only_the_owner_can_read_a_backup_in_a_directory() {
        use std::os::unix::fs::PermissionsExt as _;

        let directory = tempfile::tempdir().unwrap();
        for (name, scheme) in [("path", ""), ("url", "file://")] {
            let target = directory.path().join(name);
            let vault = Vault::make(&format!("{scheme}{}", target.display()), None).unwrap();
            let backup = vault.create(&Files::new(5, [("1.sst", noise(900, 1))]), 0).await.unwrap().backup;
            let piece = format!("pieces/{}", backup.files[0].pieces[0]);
            let list = format!("backups/{}.json", backup.name);
            let mode = |part: &str| target.join(part).metadata().unwrap().permissions().mode() & 0o777;
            assert_eq!(["pieces", "backups", piece.as_str(), list.as_str()].map(mode), [0o700, 0o700, 0o600, 0o600]);
        }
    }

    #[tokio::test]
    async fn a_backup_does_not_rely_on_archived_pieces_whether_or_not_listings_show_them() {
        for class in ["GLACIER", "DEEP_ARCHIVE", "INTELLIGENT_TIERING"] {
            let bucket = Bucket::serve().await;
            let vault = bucket.open();
            let source = |index| Files::new(index, [("1.sst", noise(900, 1)), ("2.sst", noise(900, 2))]);
            let old = vault.create(&source(5), 0).await.unwrap();
            bucket.archive(&old.backup.files[0].pieces[0], class);
            let damages = vault.verify(&old.backup).await.unwrap();
            assert!(damages[0].reason.contains("has archived"), "{damages:?}");
            let new = vault.create(&source(6), 1_000).await.unwrap();
            assert!(new.replaces_archived && !old.replaces_archived, "{class}");
            assert_eq!(new.bytes_sent, if class == "INTELLIGENT_TIERING" { 1_800 } else { 900 });
            assert_eq!(vault.verify(&new.backup).await.unwrap(), [], "{class}");
        }
    }

    #[tokio::test]
    async fn a_list_that_can_not_be_read_keeps_its_pieces_and_hinders_no_backup() {
        let vault = Vault::over(Arc::new(InMemory::new()), None);
        let old = vault.create(&files(5, ("2.sst", 2)), 1_800_000_000_000).await.unwrap().backup;
        let torn = list_place("20270115T080001Z-6");
        vault.write(&torn, b"torn".to_vec()).await.unwrap();
        assert!(matches!(vault.find(None).await, Err(BackupError::Damaged { .. })), "it may be the newest");
        let new = vault.create(&files(7, ("3.sst", 3)), 1_800_000_002_000).await.unwrap().backup;
        let pieces = vault.pieces().await.unwrap();
        let pruned = vault.prune(&new, newest(1)).await.unwrap();
        assert_eq!((pruned.removed, pruned.unreadable.len()), (vec![old.name], 1));
        assert_eq!(vault.pieces().await.unwrap(), pieces, "who knows what it needs");
        vault.delete(torn).await.unwrap();
        vault.prune(&new, newest(1)).await.unwrap();
        assert!(vault.pieces().await.unwrap().len() < pieces.len());
    }

    #[tokio::test]
    async fn a_backup_with_a_date_of_the_future_is_not_the_newest_and_goes_first() {
        let vault = Vault::over(Arc::new(InMemory::new()), None);
        let mut made = Vec::new();
        for (index, now_ms) in [(4, 1_800_000_000_000), (5, 1_900_000_000_000), (6, 1_800_000_060_000)] {
            made.push(vault.create(&files(index, ("2.sst", 2)), now_ms).await.unwrap().backup);
        }
        assert_eq!(vault.find(None).await.unwrap(), made[2]);
        assert_eq!(vault.prune(&made[2], newest(2)).await.unwrap().removed, [made[1].name.clone()]);
    }

    #[tokio::test]
    async fn the_first_backup_of_each_day_outlasts_the_frequent_ones() {
        let vault = Vault::over(Arc::new(InMemory::new()), None);
        for hour in (0..96).step_by(8) {
            let made = vault.create(&Files::new(hour, [("1.sst", vec![1])]), hour * 3_600_000).await.unwrap().backup;
            vault.prune(&made, BackupRetention { newest: 2, days: 3 }).await.unwrap();
        }
        let kept = vault.backups().await.unwrap().backups;
        assert_eq!(kept.iter().map(|backup| backup.copied.index).collect::<Vec<_>>(), [24, 48, 72, 80, 88]);
    }

    #[tokio::test]
    async fn pruning_leaves_the_files_of_the_user() {
        let vault = Vault::over(Arc::new(InMemory::new()), None);
        let own = [piece_place("sonata.pdf"), piece_place(&format!("old/{}", "a".repeat(64)))];
        for place in &own {
            vault.write(place, vec![1]).await.unwrap();
        }
        vault.remove_unneeded(&[]).await.unwrap();
        assert_eq!(vault.listed("pieces").await.unwrap().len(), own.len());
    }

    /// A source that removes all pieces from the target whenever a file is read.
    struct Tidied(Files, Vault);

    impl Source for Tidied {
        fn of(&self) -> &CopiedLedger {
            self.0.of()
        }

        fn files(&self) -> &[CopyFile] {
            self.0.files()
        }

        async fn read(&self, file: &str, offset: u64, bytes: u64) -> Result<Vec<u8>, BackupError> {
            for piece in self.1.pieces().await?.into_keys() {
                self.1.delete(piece_place(&piece)).await?;
            }
            self.0.read(file, offset, bytes).await
        }
    }

    #[tokio::test]
    async fn a_backup_that_lost_a_piece_while_it_was_made_is_none() {
        let vault = Vault::over(Arc::new(InMemory::new()), None);
        let source = Tidied(Files::new(5, [("1.sst", noise(900, 1)), ("2.sst", noise(900, 2))]), vault.clone());
        assert!(matches!(vault.create(&source, 0).await, Err(BackupError::Damaged { .. })));
        assert!(matches!(vault.find(None).await, Err(BackupError::NoBackup { .. })));
    }

    #[tokio::test]
    async fn a_backup_whose_list_was_not_written_is_none() {
        let vault = Vault::over(Arc::new(InMemory::new()), None);
        let torn = Files::new(5, [("1.sst", noise(900, 1))]);
        vault.create(&torn, 0).await.unwrap();
        vault.delete(list_place("19700101T000000Z-5")).await.unwrap();
        assert!(vault.backups().await.unwrap().backups.is_empty());
        let again = vault.create(&torn, 1_000).await.unwrap();
        assert_eq!(again.bytes_sent, 0);
    }
}
