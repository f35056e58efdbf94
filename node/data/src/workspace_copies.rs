//! The directories that jobs with a workspace have left on this node. The next job of a workspace starts in the same one, after the
//! node has changed what differs from its version (R146).
//!
//! A copy is only a cache: it is plain data on the node's disk, and can be removed whenever no attempt has it. An encrypted cluster
//! keeps none, unless its operator has set a limit.

use std::{
    collections::HashMap,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use quorla_api::FilesDigest;
use quorla_file_sets::job::Known;
use quorla_ledger::disk::DiskLevel;
use quorla_node_base::{config::Config, metrics};
use quorla_processes::agent::remove_workspace;
use quorla_sealing::Sealer;
use tokio::{
    sync::OwnedMutexGuard,
    time::{Instant, sleep},
};

use crate::{
    blocking,
    guard::{Thresholds, space_at},
};

/// How long a copy stays without a job.
const IDLE_MAX: Duration = Duration::from_secs(24 * 60 * 60);
/// The default of `limits.workspace_copies` without encryption.
const BYTES_MAX_DEFAULT: u64 = 10 << 30;
/// Files of all copies together. Each takes about 250 bytes of memory.
const ENTRIES_MAX: usize = 500_000;
/// What a file takes of the disk beside its content, on average.
const ENTRY_BYTES: u64 = 2_048;

/// The directories of workspaces that this node keeps between jobs.
#[derive(Debug)]
pub struct WorkspaceCopies {
    /// By their directories. An attempt holds the lock. A directory without a value is of no use.
    slots: Mutex<HashMap<PathBuf, Slot>>,
    /// Held during a trim, so that another one does not return while a directory is still being removed.
    trimming: Mutex<()>,
    bytes_max: Option<u64>,
    sealer: Sealer,
    thresholds: Thresholds,
    check_every: Duration,
}

type Slot = Arc<tokio::sync::Mutex<Option<KeptCopy>>>;

/// A directory as a job has left it.
#[derive(Debug)]
pub(crate) struct KeptCopy {
    /// The files as the node has written them for that job. R163: those that the job has made or changed are not used again.
    pub(crate) written: Arc<Known>,
    /// The version that the job has saved, if few of its files differ from those.
    pub(crate) version: Option<FilesDigest>,
    /// The size of the directory's files.
    pub(crate) content_bytes: u64,
    /// Its entries, or those of `written` if they are more.
    pub(crate) entries: usize,
    /// The user and group of its files, if they are not the node's.
    pub(crate) owner: Option<(u32, u32)>,
    pub(crate) since: Instant,
}

/// The right to use the directory of a workspace.
pub(crate) type CopyInUse = OwnedMutexGuard<Option<KeptCopy>>;

impl WorkspaceCopies {
    pub(crate) fn new(config: &Config, sealer: Sealer) -> Self {
        Self {
            slots: Mutex::default(),
            trimming: Mutex::default(),
            bytes_max: config.limits.workspace_copies_bytes,
            sealer,
            thresholds: Thresholds::of(&config.disk),
            check_every: config.disk.check_every,
        }
    }

    /// Waits while an attempt that was lost still has the directory, or while it is being removed.
    pub(crate) async fn take(&self, directory: &Path) -> CopyInUse {
        let slot = Arc::clone(self.slots().entry(directory.to_owned()).or_default());
        slot.lock_owned().await
    }

    /// Keeps the copies within their limits, and gives up their room when the disk gets low (R22). Never returns.
    pub async fn run(self: Arc<Self>, base: PathBuf) {
        loop {
            sleep(self.check_every).await;
            let copies = Arc::clone(&self);
            let base = base.clone();
            let trim = move || {
                let level = space_at(&base).map(|space| copies.thresholds.level(DiskLevel::Fine, space));
                copies.trim(if level.is_ok_and(|level| level != DiskLevel::Fine) { 0 } else { copies.bytes_max() });
            };
            blocking(trim).await;
        }
    }

    /// R132: removes all copies that no attempt has. Any of them may have erased data.
    pub(crate) async fn scrub(self: Arc<Self>) {
        blocking(move || self.trim(0)).await;
    }

    /// Removes what is beyond the limit now, without waiting for [`Self::run`].
    pub async fn trim_to_limit(self: Arc<Self>) {
        blocking(move || self.trim(self.bytes_max())).await;
    }

    fn bytes_max(&self) -> u64 {
        self.bytes_max.unwrap_or(if self.sealer.key().is_some() { 0 } else { BYTES_MAX_DEFAULT })
    }

    /// Removes copies that no attempt has, the oldest first, until the rest fits. Blocks.
    fn trim(&self, bytes_max: u64) {
        let _trimming = self.trimming.lock().unwrap_or_else(PoisonError::into_inner);
        let mut slots: Vec<(PathBuf, Slot)> = self.slots().clone().into_iter().collect();
        let since = |slot: &Slot| Some(slot.try_lock().ok()?.as_ref()?.since);
        slots.sort_by_cached_key(|(_, slot)| std::cmp::Reverse(since(slot)));
        let mut bytes = 0;
        let mut entries = 0;
        for (directory, slot) in slots {
            let Ok(mut held) = slot.try_lock() else { continue };
            let fits = |copy: &&KeptCopy| {
                let has_room = bytes + copy.bytes() <= bytes_max && entries + copy.entries <= ENTRIES_MAX;
                has_room && copy.since.elapsed() < IDLE_MAX
            };
            if let Some(copy) = held.as_ref().filter(fits) {
                bytes += copy.bytes();
                entries += copy.entries;
                continue;
            }
            *held = None;
            remove_workspace(&directory);
            let mut all = self.slots();
            // Others get a slot only from the map, which is locked.
            if Arc::strong_count(&slot) == 2 {
                all.remove(&directory);
            }
        }
        metrics::set_workspace_copy_bytes(bytes);
    }

    fn slots(&self) -> MutexGuard<'_, HashMap<PathBuf, Slot>> {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl KeptCopy {
    /// With the directory itself, so it is never 0.
    fn bytes(&self) -> u64 {
        self.content_bytes + (self.entries as u64 + 1) * ENTRY_BYTES
    }
}
