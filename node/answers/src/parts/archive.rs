//! Opens `archive.target`, with the code that opens the targets of backups, and remembers why it could not be written.

use std::{
    fs::DirBuilder,
    os::unix::fs::DirBuilderExt as _,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use quorla_api::{ErrorBody, ErrorCode, amount::exact_span};
use quorla_job_archive::{Archive, BatchThresholds};
use quorla_ledger::units::{Bytes, Millis};
use quorla_node_base::{
    clock::millis,
    config::{ArchiveTarget, Config},
};
use quorla_node_data::backup::Vault;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::result::ApiResult;

/// Requests that read the archive at once. Each holds a few batches in memory.
const READERS_MAX: usize = 4;
/// A batch is due when its size is this fraction of what retention keeps, so that no limit removes jobs that are still
/// waiting for a batch to fill.
const ENOUGH_PART: u32 = 4;

/// This node's access to the archive.
pub(crate) struct ArchiveAccess {
    pub(crate) target: ArchiveTarget,
    /// The target without credentials.
    pub(crate) shown: Option<String>,
    pub(crate) terms: BatchThresholds,
    node: String,
    cluster: String,
    opened: OnceLock<Archive>,
    readers: Arc<Semaphore>,
    /// Why this node's last step as the archive's writer failed.
    failure: Mutex<Option<String>>,
}

impl Default for ArchiveAccess {
    fn default() -> Self {
        Self {
            target: ArchiveTarget::Unset,
            shown: None,
            terms: BatchThresholds { every: Millis(0), jobs_enough: 1, bytes_enough: Bytes(0) },
            node: "this node".to_owned(),
            cluster: String::new(),
            opened: OnceLock::new(),
            readers: Arc::new(Semaphore::new(READERS_MAX)),
            failure: Mutex::default(),
        }
    }
}

impl ArchiveAccess {
    pub(crate) fn new(config: &Config, cluster: &str) -> Self {
        let kept = &config.retention;
        let terms = BatchThresholds {
            every: Millis(millis(config.archive.every)),
            jobs_enough: (kept.jobs.min(kept.arrays).min(kept.tasks) / ENOUGH_PART) as usize,
            bytes_enough: Bytes(kept.jobs_bytes.min(kept.arrays_bytes) / u64::from(ENOUGH_PART)),
        };
        Self {
            target: config.archive.target.clone(),
            shown: config.shown()["archive"]["target"].as_str().map(str::to_owned),
            terms,
            node: config.node.name.clone(),
            cluster: cluster.to_owned(),
            ..Self::default()
        }
    }

    /// The archive of this cluster in the target. Several clusters can share a target, because each has its own folder.
    pub(crate) async fn open(&self) -> ApiResult<Archive> {
        let ArchiveTarget::At(target) = &self.target else {
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{} has no archive.target", self.node))
                .hint("An administrator sets it in cluster.toml, on all voters: see docs/reference/history.md."));
        };
        let place = format!("{}/{}", target.trim_end_matches('/'), self.cluster);
        let known = self.opened.get().cloned();
        let open = move || {
            // The archive has the inputs of all teams, so jobs on this machine must not be able to read it.
            if place.starts_with('/') {
                DirBuilder::new().recursive(true).mode(0o700).create(&place).map_err(|error| error.to_string())?;
            }
            let vault = || Vault::open(&place, None).map_err(|error| error.to_string());
            known.map_or_else(|| Ok(Archive::over(vault()?.into_store())), Ok)
        };
        let opened: Result<Archive, String> =
            tokio::task::spawn_blocking(open).await.expect("opening a target does not panic");
        let archive = opened.map_err(|why| {
            ErrorBody::new(ErrorCode::Internal, format!("{} can't open its archive.target: {why}", self.node))
                .hint("An administrator can check the archive: quorla doctor")
        })?;
        Ok(self.opened.get_or_init(|| archive).clone())
    }

    /// Waits until fewer requests read the archive.
    pub(crate) async fn turn(&self) -> OwnedSemaphorePermit {
        Arc::clone(&self.readers).acquire_owned().await.expect("the turns are never closed")
    }

    /// `archive.every` as readable text.
    pub(crate) fn every(&self) -> String {
        exact_span(self.terms.every.0)
    }

    pub(crate) fn failure(&self) -> Option<String> {
        self.failure.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns whether the previous step had failed.
    pub(crate) fn set_failure(&self, failure: Option<String>) -> bool {
        std::mem::replace(&mut *self.failure.lock().unwrap_or_else(PoisonError::into_inner), failure).is_some()
    }
}
