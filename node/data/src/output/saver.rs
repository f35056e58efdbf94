//! Saves the output of attempts as file sets: after their end, and regularly while they run. No attempt waits for it.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt as _, stream};
use quorla_client::files::{self, Root, ScanOptions};
use quorla_file_store::PieceSource;
use quorla_ledger::{erasure::Belongings, files::Owner};
use quorla_node_base::config::Config;
use quorla_node_network::source::Source;
use quorla_output_store::{Due, OutputStore, metrics::OUTPUT_SAVES_FAILED};
use tokio::{
    sync::Mutex,
    time::{sleep, timeout},
};

use super::opened::OpenedCopy;
use crate::{
    blocking,
    files::{Files, is_temporary},
};

/// Attempts that are saved at once. It also bounds the commands that saving adds to the log.
const AT_ONCE: usize = 2;
/// The pause after a round in which something failed.
const RETRY_PAUSE: Duration = Duration::from_secs(2);
/// How long a stopping node continues to save.
const FLUSH_MAX: Duration = Duration::from_secs(10);
/// How often running attempts are checked in each period.
const LOOKS_PER_PERIOD: u32 = 6;

/// Saves the output of attempts as file sets, in the background.
pub struct Saver {
    store: Arc<OutputStore>,
    files: Files,
    source: Source,
    /// Has a directory for each attempt that is being saved.
    staging: PathBuf,
    every: Duration,
    is_wanted: bool,
    /// Held for a round, so that the saves of one attempt keep their order.
    round: Mutex<()>,
}

struct Failure {
    reason: String,
    may_pass: bool,
}

impl Saver {
    /// Saves the output in `store` to `files`, once [`Self::run`] runs.
    pub fn new(store: Arc<OutputStore>, files: Files, source: Source, config: &Config) -> Self {
        Self {
            store,
            files,
            source,
            staging: config.node.data_dir.join("saving"),
            every: config.files.save_output_every,
            is_wanted: config.files.output_bytes > 0,
            round: Mutex::default(),
        }
    }

    /// Never returns.
    pub async fn run(self: Arc<Self>) {
        let staging = self.staging.clone();
        // Left by a process that was killed while it saved.
        blocking(move || remove(&staging)).await;
        let look_every = self.every / LOOKS_PER_PERIOD;
        loop {
            let _ = timeout(look_every, self.store.until_one_is_due()).await;
            if !self.save_due(self.every - look_every).await {
                sleep(RETRY_PAUSE).await;
            }
        }
    }

    /// Saves what is left, before the node stops. Without a leader, that would only take time.
    pub async fn flush(&self) {
        let mut status = self.source.status();
        tokio::select! {
            _ = status.wait_for(|status| status.leader.is_none()) => {}
            _ = timeout(FLUSH_MAX, self.save_due(Duration::ZERO)) => {}
        }
    }

    /// Returns false if something is to be tried again.
    async fn save_due(&self, age: Duration) -> bool {
        let _round = self.round.lock().await;
        let mut due = self.store.take_unsaved(age);
        if due.is_empty() || !self.is_wanted {
            return true;
        }
        // R132: a node that was cut off must not bring erased output back to disks that are scrubbed.
        let jobs = due.iter().map(|due| due.whose.job).collect();
        let Ok(unknown) = self.source.unknown(Belongings { jobs, sets: Vec::new() }).await else {
            due.into_iter().for_each(|due| self.store.give_back(due));
            return false;
        };
        due.retain(|due| !unknown.jobs.contains(&due.whose.job));
        let mut saves =
            stream::iter(due).map(|due| async move { (due, self.save(due).await) }).buffer_unordered(AT_ONCE);
        let mut is_done = true;
        while let Some((due, saved)) = saves.next().await {
            let Err(Failure { reason, may_pass }) = saved else { continue };
            tracing::warn!(job = %due.whose.job, fence = due.whose.fence.0, reason, "the output of an attempt is not saved");
            ::metrics::counter!(OUTPUT_SAVES_FAILED).increment(1);
            if may_pass {
                self.store.give_back(due);
                is_done = false;
            }
        }
        is_done
    }

    async fn save(&self, due: Due) -> Result<(), Failure> {
        let directory = self.staging.join(due.whose.fence.0.to_string());
        let store = Arc::clone(&self.store);
        let staged = directory.clone();
        let owner = Owner::Output { job: due.whose.job, fence: due.whose.fence, is_final: due.is_final };
        let saved = match blocking(move || stage(&store, due, &staged)).await {
            Ok(None) => Ok(()),
            Ok(Some(scan)) => (self.files.put(scan, owner).await.map(drop))
                .map_err(|error| Failure { may_pass: is_temporary(&error), reason: error.message }),
            Err(error) => Err(Failure {
                may_pass: matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::Interrupted),
                reason: error.to_string(),
            }),
        };
        blocking(move || remove(&directory)).await;
        saved
    }
}

/// `None` if none of the attempt's output is left. Blocks.
fn stage(store: &OutputStore, due: Due, directory: &Path) -> io::Result<Option<Arc<dyn PieceSource>>> {
    remove(directory);
    fs::create_dir_all(directory)?;
    if store.copy_to(due, directory)? == 0 {
        return Ok(None);
    }
    if store.sealer().key().is_some() {
        return Ok(Some(Arc::new(OpenedCopy::read(directory, due.whose.fence, store.sealer())?)));
    }
    let scan = Root::open(directory).and_then(|root| files::scan(&root, &ScanOptions::default(), &mut |_| true));
    scan.map(|scan| Some(Arc::new(scan) as Arc<dyn PieceSource>)).map_err(|error| match error {
        // A segment has expired while it was read.
        files::Error::Changed(_) => io::Error::new(io::ErrorKind::Interrupted, error),
        error => io::Error::other(error),
    })
}

fn remove(directory: &Path) {
    if let Err(error) = fs::remove_dir_all(directory)
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(path = %directory.display(), %error, "remove a copy of output");
    }
}
