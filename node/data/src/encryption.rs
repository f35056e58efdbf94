//! This node's part in encryption at rest: it follows the key that the ledger names, seals what it has stored before, and reports what
//! is left (R130).

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use quorla_api::NodeEncryption;
use quorla_consensus::directory;
use quorla_ledger::Ledger;
use quorla_node_base::{
    config::{Config, KeySource},
    metrics,
};
use quorla_node_network::source::Source;
use quorla_sealing::{Fingerprint, KeyError, NodeKeys, OperatorKeys};
use tokio::{sync::watch, time::sleep};

use crate::{blocking, stores::Stores};

/// Exists while the directory has no plain data. It names the operator's key, and the snapshot that the state was installed from.
const SEALED: &str = "sealed";
/// What a node without a ledger seals.
const STORES: [&str; 3] = ["output", "files", "saving"];
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// The pause after sealing has failed. It doubles up to the second value, because each try compacts the state.
const RETRY_PAUSE_MIN: Duration = Duration::from_secs(1);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(300);

/// Keeps this node's stores encrypted with the key that the ledger names. Clones share it.
#[derive(Clone)]
pub struct Encryption {
    keys: NodeKeys,
    data_dir: PathBuf,
    is_in_pool: bool,
    /// The operator's key that the own key was last brought in line with.
    followed: watch::Sender<Option<Fingerprint>>,
    failure: watch::Sender<Option<KeyError>>,
}

/// Where a node has what it tells other nodes about its encryption.
type Report = watch::Sender<Option<NodeEncryption>>;

impl Encryption {
    /// Reads the operator's keys, and opens the key of the data directory. Changes nothing. A node of a pool never reads the operator's
    /// keys (R89).
    ///
    /// # Errors
    /// When the keys can't be read, or do not open the directory.
    pub async fn open(config: &Config, is_in_pool: bool) -> Result<Self, KeyError> {
        let source = config.encryption.key.clone().filter(|_| !is_in_pool);
        let data_dir = config.node.data_dir.clone();
        blocking(move || {
            let keys = NodeKeys::open(&data_dir, KeySource::keys_of(source.as_ref())?)?;
            Ok(Self {
                keys,
                data_dir,
                is_in_pool,
                followed: watch::Sender::default(),
                failure: watch::Sender::default(),
            })
        })
        .await
    }

    /// The keys of this node.
    pub const fn keys(&self) -> &NodeKeys {
        &self.keys
    }

    /// Removes the output and the cached files that an earlier process has sealed with a key in its memory. The directory is locked, and
    /// its stores are not open yet.
    ///
    /// # Errors
    /// When they can't be removed.
    pub async fn remove_unreadable(&self) -> Result<(), KeyError> {
        let data_dir = self.data_dir.clone();
        let remove = move || {
            NodeKeys::remove_unreadable(&data_dir, || {
                STORES.iter().try_for_each(|store| empty(&data_dir.join(store)))?;
                unless_missing(fs::remove_file(data_dir.join(SEALED)))
            })
        };
        blocking(remove).await
    }

    /// Seals from now on, because the cluster is encrypted with this key. An error also resolves [`Self::failed`].
    ///
    /// # Errors
    /// When this node lacks that key, or can't store its own.
    pub async fn follow(&self, used: Fingerprint) -> Result<(), KeyError> {
        if *self.followed.borrow() == Some(used) {
            return Ok(());
        }
        let Self { keys, data_dir, is_in_pool, .. } = self.clone();
        let follow = move || if is_in_pool { keys.seal_in_memory(&data_dir) } else { keys.follow(&data_dir, used) };
        let followed = blocking(follow).await;
        match &followed {
            Ok(()) => drop(self.followed.send_replace(Some(used))),
            Err(error) => drop(self.failure.send_replace(Some(error.clone()))),
        }
        followed
    }

    /// The same with the key that this ledger names, if any.
    ///
    /// # Errors
    /// As [`Self::follow`].
    pub async fn follow_ledger(&self, source: &Source) -> Result<(), KeyError> {
        let Some(used) = source.inspect(Ledger::encryption_key) else { return Ok(()) };
        self.follow(used).await
    }

    /// Resolves when the node must stop, because it can't seal in an encrypted cluster.
    pub async fn failed(&self) -> KeyError {
        let mut failure = self.failure.subscribe();
        let error = failure.wait_for(Option::is_some).await.ok().and_then(|error| error.clone());
        error.expect("this has the sender")
    }

    /// Never returns. A node that has no key, and needs one, does nothing: its cluster is not encrypted, or has refused it.
    pub async fn run(self, stores: Stores, report: watch::Sender<Option<NodeEncryption>>) {
        if self.is_in_pool || self.keys.operator().wanted().is_some() {
            tokio::join!(self.keep_following(&stores.source), self.keep_sealed(&stores, &report));
        }
        std::future::pending().await
    }

    async fn keep_following(&self, source: &Source) {
        let mut applied = source.applied();
        while self.follow_ledger(source).await.is_ok() {
            // A node of a pool learns of the key with its first news, and must seal before it gets a job.
            if !self.is_in_pool || applied.changed().await.is_err() {
                sleep(LOOK_EVERY).await;
            }
        }
    }

    async fn keep_sealed(&self, stores: &Stores, report: &Report) {
        if !self.is_in_pool {
            self.report(report, None, Vec::new());
        }
        let mut followed = self.followed.subscribe();
        let mut pause = RETRY_PAUSE_MIN;
        let mut work = "all its data, which it is encrypting".to_owned();
        loop {
            let used = followed.wait_for(Option::is_some).await.ok().and_then(|used| *used);
            let used = used.expect("this has the sender");
            // A snapshot brings the plain values of its sender, so the work is repeated after each one.
            let installed = stores.installed_index();
            let goal = format!("{used} {}\n", installed.map_or_else(|| "-".to_owned(), |index| index.to_string()));
            let data_dir = self.data_dir.clone();
            let (reached, mut left) = blocking(move || (read_mark(&data_dir), left_aside(&data_dir, used))).await;
            if reached == goal {
                left.extend(stores.files.must_seal_bucket().then(|| "file sets in the bucket".to_owned()));
                self.report(report, Some(used), left);
                pause = RETRY_PAUSE_MIN;
                sleep(LOOK_EVERY).await;
                continue;
            }
            self.report(report, Some(used), vec![work.clone()]);
            match self.seal_stored(stores, goal).await {
                Ok(()) => {
                    tracing::info!(key = %used, "the data directory has no plain data");
                    work = "data that it is checking".to_owned();
                }
                Err(reason) => {
                    tracing::warn!(reason, "encrypting the stored data has not finished, and is tried again");
                    work = format!("data that it could not encrypt yet ({reason})");
                    self.report(report, Some(used), vec![work.clone()]);
                    sleep(pause).await;
                    pause = RETRY_PAUSE_MAX.min(pause * 2);
                }
            }
        }
    }

    async fn seal_stored(&self, stores: &Stores, goal: String) -> Result<(), String> {
        let mark = self.data_dir.join(SEALED);
        let outdated = mark.clone();
        blocking(move || unless_missing(fs::remove_file(outdated))).await.map_err(|error| error.to_string())?;
        Arc::clone(&stores.workspaces).trim_to_limit().await;
        stores.output.seal_stored().await.map_err(|error| format!("seal output: {error}"))?;
        // A set that waits for its repair must not keep the ledger plain.
        let packs = stores.files.seal_packs().await.map_err(|error| format!("seal files: {}", error.message));
        if let Some(consensus) = stores.source.held() {
            consensus.seal_stored().await.map_err(|error| error.to_string())?;
        }
        packs?;
        blocking(move || fs::write(mark, goal)).await.map_err(|error| error.to_string())
    }

    fn report(&self, report: &Report, used: Option<Fingerprint>, left: Vec<String>) {
        metrics::set_encryption(used.is_some() && left.is_empty());
        report.send_replace(Some(NodeEncryption {
            wanted_key: self.keys.operator().wanted().map(|key| key.fingerprint().to_string()),
            used_key: used.map(|used| used.to_string()),
            left,
        }));
    }
}

/// The operator's keys in this configuration, for commands that work on a stopped node. Blocks.
pub(crate) fn operator_keys(config: &Config) -> Result<OperatorKeys, KeyError> {
    KeySource::keys_of(config.encryption.key.as_ref())
}

/// Empty if it is missing or can't be read: then the work is done again.
fn read_mark(data_dir: &Path) -> String {
    fs::read_to_string(data_dir.join(SEALED)).unwrap_or_default()
}

/// No node changes a directory that it has set aside, so only the operator can remove its data.
fn left_aside(data_dir: &Path, used: Fingerprint) -> Vec<String> {
    let is_open = |aside: &PathBuf| !read_mark(aside).starts_with(&used.to_string());
    let describe = |aside: PathBuf| format!("the former data directory {}, which you must delete", aside.display());
    directory::list_set_aside(data_dir).into_iter().filter(is_open).map(describe).collect()
}

/// The directory itself stays, because it may be a mount point.
fn empty(directory: &Path) -> io::Result<()> {
    let remove = |entry: io::Result<fs::DirEntry>| {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            true if entry.file_name() == "lost+found" => Ok(()),
            true => fs::remove_dir_all(entry.path()),
            false => fs::remove_file(entry.path()),
        }
    };
    unless_missing(fs::read_dir(directory).and_then(|mut entries| entries.try_for_each(remove)))
}

fn unless_missing(removed: io::Result<()>) -> io::Result<()> {
    removed.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
