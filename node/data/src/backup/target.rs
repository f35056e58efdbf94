//! The target of backups: opens it, and lists, reads, writes and removes its files.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs::{self, Permissions},
    io::{self, ErrorKind},
    os::unix::fs::PermissionsExt as _,
    path::{Path as FilePath, PathBuf},
    sync::Arc,
};

use futures::{StreamExt as _, TryStreamExt as _};
use object_store::{
    ObjectMeta, ObjectStore, ObjectStoreExt as _, local::LocalFileSystem, path::Path, prefix::PrefixStore,
};
use quorla_node_base::store_address::StoreAddress;

use super::{BackupError, BackupKey, PIECES_AT_ONCE, list::Backup, s3};

/// The largest object that is read: the list of a backup with millions of pieces.
const OBJECT_BYTES_MAX: u64 = 512 << 20;

/// A target of backups, with their key.
#[derive(Clone)]
pub struct Vault {
    pub(super) store: Arc<dyn ObjectStore>,
    pub(super) key: Option<BackupKey>,
    /// Set if it is in the file system.
    directory: Option<PathBuf>,
}

/// The backups in a target.
#[derive(Debug, Default)]
pub struct BackupListing {
    /// Those that can be read, oldest first.
    pub backups: Vec<Backup>,
    /// Why the others can't be read.
    pub unreadable: Vec<BackupError>,
}

impl Vault {
    /// Opens a target for a new backup, and creates its directory if that is missing.
    ///
    /// # Errors
    /// As [`Vault::open`], and when the directory can't be made.
    pub fn make(target: &str, key: Option<BackupKey>) -> Result<Self, BackupError> {
        if !target.contains("://") {
            // Without a trailing slash, which would make a file look missing.
            let path = FilePath::new(target).components().as_path();
            if let Some(file) = path.ancestors().find(|part| part.symlink_metadata().is_ok() && !part.is_dir()) {
                return Err(BackupError::TargetIsFile { path: file.to_owned() });
            }
            fs::create_dir_all(path).map_err(BackupError::file("create", path))?;
        } else if let StoreAddress { url, is_local: true, .. } = StoreAddress::parse(target)?
            && let Some(path) = url.to_file_path().ok().filter(|path| matches!(path.try_exists(), Ok(false)))
        {
            fs::create_dir_all(&path).map_err(BackupError::file("create", &path))?;
        }
        Self::open(target, key)
    }

    /// Opens a directory, or the address of an object store (`s3://bucket/path`), whose credentials and endpoint come from
    /// the environment: the variables `AWS_*`, such as `AWS_ACCESS_KEY_ID` and `AWS_ENDPOINT`.
    ///
    /// # Errors
    /// When the path is missing or is a file, or the address is invalid.
    pub fn open(target: &str, key: Option<BackupKey>) -> Result<Self, BackupError> {
        Self::open_in(std::env::vars_os(), target, key)
    }

    pub(super) fn open_in(
        environment: impl IntoIterator<Item = (OsString, OsString)>,
        target: &str,
        key: Option<BackupKey>,
    ) -> Result<Self, BackupError> {
        let invalid = |reason: String| BackupError::Target { target: target.to_owned(), reason };
        if !target.contains("://") {
            check_directory(FilePath::new(target))?;
            let store = LocalFileSystem::new_with_prefix(target).map_err(|error| invalid(error.to_string()))?;
            return Ok(Self { store: Arc::new(store.with_fsync(true)), key, directory: Some(target.into()) });
        }
        let StoreAddress { url, is_local, path } = StoreAddress::parse(target)?;
        let directory = url.to_file_path().ok().filter(|_| is_local);
        if let Some(directory) = &directory {
            check_directory(directory)?;
        }
        let store: Arc<dyn ObjectStore> = match is_local {
            true => Arc::new(LocalFileSystem::new().with_fsync(true)),
            false => Arc::new(s3::open(&url, environment).map_err(invalid)?),
        };
        Ok(Self { store: Arc::new(PrefixStore::new(store, path)), key, directory })
    }

    /// The same for a store that is open already.
    pub fn over(store: Arc<dyn ObjectStore>, key: Option<BackupKey>) -> Self {
        Self { store, key, directory: None }
    }

    /// The underlying store, for data other than backups.
    pub fn into_store(self) -> Arc<dyn ObjectStore> {
        self.store
    }

    /// All backups. Without the key, encrypted ones are listed but not verified.
    ///
    /// # Errors
    /// When the target can't be read.
    pub async fn backups(&self) -> Result<BackupListing, BackupError> {
        let mut listed = BackupListing::default();
        for backup in self.all().await? {
            match backup {
                Ok(backup) => listed.backups.push(backup),
                // Removed meanwhile.
                Err(BackupError::Store { source: object_store::Error::NotFound { .. }, .. }) => {}
                Err(error) => listed.unreadable.push(error),
            }
        }
        Ok(listed)
    }

    /// Each backup, or why it can't be read, in the order of their names.
    async fn all(&self) -> Result<Vec<Result<Backup, BackupError>>, BackupError> {
        let names = self.names().await?;
        let lists = futures::stream::iter(names).map(|name| async move { self.list_of(&name).await });
        Ok(lists.buffered(PIECES_AT_ONCE).collect().await)
    }

    /// The backup with this name, or the newest.
    ///
    /// # Errors
    /// When there is none, or it can't be read.
    pub async fn find(&self, name: Option<&str>) -> Result<Backup, BackupError> {
        let Some(name) = name else { return self.newest().await };
        if !self.names().await?.iter().any(|known| known == name) {
            return Err(BackupError::NoBackup { name: Some(name.to_owned()) });
        }
        self.list_of(name).await
    }

    /// The most advanced backup of the cluster whose backup has the latest date.
    async fn newest(&self) -> Result<Backup, BackupError> {
        let mut all = self.all().await?;
        // An unreadable backup may be the newest, and an older one must not be chosen silently.
        let latest = all.pop().ok_or(BackupError::NoBackup { name: None })??;
        let cluster = latest.copied.cluster.clone();
        // R98: after an undone takeover, the earlier generation has continued.
        let mut abandoned = self.markers(&cluster).await?;
        abandoned.retain(|marker| marker.is_undone && marker.generation != latest.copied.generation);
        let counts = |backup: &Backup| abandoned.iter().all(|marker| marker.generation != backup.copied.generation);
        let others = all.into_iter().flatten().filter(|backup| backup.copied.cluster == cluster).filter(counts);
        Ok(others.fold(latest, |newest, other| if other.position() > newest.position() { other } else { newest }))
    }

    /// Names of all backups, oldest first.
    pub(super) async fn names(&self) -> Result<Vec<String>, BackupError> {
        let listed = self.listed("backups").await?;
        let name = |object: &ObjectMeta| object.location.filename()?.strip_suffix(".json").map(str::to_owned);
        let mut names: Vec<String> = listed.iter().filter_map(name).collect();
        names.sort();
        Ok(names)
    }

    pub(super) async fn list_of(&self, name: &str) -> Result<Backup, BackupError> {
        let place = list_place(name);
        let stored = self.read(&place).await?;
        Backup::read(name, self.key.as_ref(), &stored)
    }

    /// The pieces that are there, with their sizes.
    pub(super) async fn pieces(&self) -> Result<BTreeMap<String, u64>, BackupError> {
        let listed = self.listed("pieces").await?;
        let piece = |object: ObjectMeta| Some((object.location.filename()?.to_owned(), object.size));
        Ok(listed.into_iter().filter_map(piece).collect())
    }

    pub(super) async fn listed(&self, below: &str) -> Result<Vec<ObjectMeta>, BackupError> {
        let listed: Result<_, _> = self.store.list(Some(&Path::from(below))).try_collect().await;
        listed.map_err(BackupError::store("list", below))
    }

    pub(super) async fn read(&self, place: &Path) -> Result<bytes::Bytes, BackupError> {
        let read = async {
            let found = self.store.get(place).await?;
            if found.meta.size > OBJECT_BYTES_MAX {
                let source = format!("it has more than {OBJECT_BYTES_MAX} bytes, so it is no part of a backup").into();
                return Err(object_store::Error::Generic { store: "backup", source });
            }
            found.bytes().await
        };
        read.await.map_err(BackupError::store("read", place))
    }

    pub(super) async fn write(&self, place: &Path, content: Vec<u8>) -> Result<(), BackupError> {
        let written = self.store.put(place, content.into()).await;
        written.map(|_| ()).map_err(BackupError::store("write", place))
    }

    /// Writes a part of a backup, which only its owner may read. The store creates files with the usual mode, so their
    /// directory is closed first. That also protects the files of earlier backups.
    pub(super) async fn write_private(&self, place: &Path, content: Vec<u8>) -> Result<(), BackupError> {
        let Some(file) = self.directory.as_ref().map(|directory| directory.join(place.to_string())) else {
            return self.write(place, content).await;
        };
        let parent = file.parent().expect("a file of a target is in a directory");
        tokio::fs::create_dir_all(parent).await.map_err(BackupError::file("create", parent))?;
        restrict(parent, 0o700).await.map_err(BackupError::file("protect", parent))?;
        self.write(place, content).await?;
        restrict(&file, 0o600).await.map_err(BackupError::file("protect", &file))
    }

    pub(super) async fn delete(&self, place: Path) -> Result<(), BackupError> {
        match self.store.delete(&place).await {
            Err(object_store::Error::NotFound { .. }) | Ok(()) => Ok(()),
            Err(error) => Err(BackupError::store("remove", place)(error)),
        }
    }
}

/// Some file systems, such as FAT and SMB, take their modes from the options of the mount, and refuse any other.
async fn restrict(path: &FilePath, mode: u32) -> io::Result<()> {
    match tokio::fs::set_permissions(path, Permissions::from_mode(mode)).await {
        Err(error) if matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::Unsupported) => Ok(()),
        done => done,
    }
}

/// The store's own errors do not say why a directory can't be used.
fn check_directory(path: &FilePath) -> Result<(), BackupError> {
    let metadata = path.metadata().map_err(|source| BackupError::NoDirectory { path: path.to_owned(), source })?;
    if metadata.is_dir() { Ok(()) } else { Err(BackupError::OpenedFile { path: path.to_owned() }) }
}

pub(super) fn list_place(name: &str) -> Path {
    Path::from(format!("backups/{name}.json"))
}

pub(super) fn piece_place(name: &str) -> Path {
    Path::from(format!("pieces/{name}"))
}
