//! Files as values of functions, and the progress of sending or receiving them.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use quorla_api::{FilesDigest, FilesRef, JobFiles, PieceHash};
use quorla_file_sets::{Root, Scan, ScanOptions};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::error::Error;

/// A directory that the cluster stores. Functions can take and return it, also inside of other values.
///
/// It is only a reference, `{"$files": DIGEST}` in JSON. The cluster keeps the files as long as a job has them in its input
/// or result, and otherwise for an hour.
///
/// ```no_run
/// # async fn example(client: quorla_client::Client) -> Result<(), quorla_client::Error> {
/// let source = client.upload(".").await?;
/// let site: quorla_client::Files = client.call("build", &source).await?;
/// client.download(&site, "public").await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Files {
    /// The digest of the set.
    #[serde(rename = "$files")]
    pub digest: FilesDigest,
}

/// One file that the cluster stores: like [`Files`], with a path in that set.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct File {
    /// The digest of its set.
    #[serde(rename = "$files")]
    pub digest: FilesDigest,
    /// Its path in the set.
    pub path: String,
    /// Its size, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    /// The hash of its content, if known. With it, a cached result stays valid when other files of the set change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<PieceHash>,
}

/// Shows the progress of an upload or download, and can stop it. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct Transfer(Arc<Mutex<TransferState>>);

/// The state of a [`Transfer`] at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransferState {
    /// What happens now.
    pub stage: TransferStage,
    /// The bytes that this stage has finished.
    pub done_bytes: u64,
    /// All bytes of this stage; 0 if that is not known.
    pub total_bytes: u64,
    /// The bytes that were sent or received in all stages.
    pub moved_bytes: u64,
    /// Whether [`Transfer::stop`] was called.
    pub is_stopped: bool,
}

/// What a [`Transfer`] is doing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum TransferStage {
    /// Local files are read and hashed.
    #[default]
    Reading,
    /// The content that the cluster lacks is sent.
    Sending,
    /// The cluster copies the set to a majority of its voters.
    Storing,
    /// Content is received.
    Receiving,
}

impl Files {
    /// The file with this path. Whether it exists is checked when it is read; [`crate::Client::file`] checks at once.
    #[must_use]
    pub fn file(&self, path: impl Into<String>) -> File {
        File { digest: self.digest, path: path.into(), bytes: None, content: None }
    }
}

impl From<FilesDigest> for Files {
    fn from(digest: FilesDigest) -> Self {
        Self { digest }
    }
}

impl From<Files> for FilesRef {
    fn from(files: Files) -> Self {
        Self::Digest(files.digest)
    }
}

impl From<Files> for JobFiles {
    fn from(files: Files) -> Self {
        files.digest.into()
    }
}

impl Transfer {
    /// Its state now.
    #[must_use]
    pub fn state(&self) -> TransferState {
        *self.lock()
    }

    /// Makes it fail soon. A download first removes its incomplete file. Dropping the future stops a transfer too.
    pub fn stop(&self) {
        self.lock().is_stopped = true;
    }

    /// Lists and hashes a directory or a single file, without a cluster. With `ignore`, a directory's `.git`, `.env*`, credentials, and what
    /// git or `.quorlaignore` excludes are skipped.
    ///
    /// # Errors
    /// [`Error::Files`].
    pub async fn scan(&self, path: impl Into<PathBuf>, ignore: bool) -> Result<Arc<Scan>, Error> {
        self.begin(TransferStage::Reading, 0);
        let path = path.into();
        let transfer = self.clone();
        let caller = Arc::new(());
        let waits = Arc::downgrade(&caller);
        let scanning = move || {
            let mut progress = |bytes| {
                let mut state = transfer.lock();
                state.done_bytes += bytes;
                !state.is_stopped && waits.strong_count() > 0
            };
            scan(&path, ignore, &mut progress)
        };
        blocking(scanning).await.map(Arc::new)
    }

    pub(crate) fn begin(&self, stage: TransferStage, total_bytes: u64) {
        let mut state = self.lock();
        *state = TransferState { stage, total_bytes, done_bytes: 0, ..*state };
    }

    /// Counts bytes that were sent or received.
    pub(crate) fn moved(&self, bytes: u64) -> Result<(), Error> {
        let mut state = self.lock();
        state.done_bytes += bytes;
        state.moved_bytes += bytes;
        if state.is_stopped { Err(quorla_file_sets::Error::Stopped.into()) } else { Ok(()) }
    }

    fn lock(&self) -> MutexGuard<'_, TransferState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn scan(path: &Path, ignore: bool, progress: &mut dyn FnMut(u64) -> bool) -> Result<Scan, quorla_file_sets::Error> {
    if !path.is_dir() {
        return Scan::of_file(path, progress);
    }
    quorla_file_sets::scan(&Root::open(path)?, &ScanOptions { ignore, ..ScanOptions::default() }, progress)
}

/// Runs work with files on a thread that may block. It begins at once, not at the first poll.
pub(crate) fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, quorla_file_sets::Error> + Send + 'static,
) -> impl Future<Output = Result<T, Error>> + Send {
    let task = tokio::task::spawn_blocking(work);
    async move {
        match task.await.map_err(tokio::task::JoinError::try_into_panic) {
            Ok(done) => Ok(done?),
            Err(Ok(panic)) => std::panic::resume_unwind(panic),
            Err(Err(_runtime_ends)) => Err(quorla_file_sets::Error::Stopped.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use quorla_api::sets_in;
    use serde_json::json;

    use super::*;

    #[test]
    fn sets_are_found_in_values_and_not_in_strings() {
        let [first, second, quoted] = [1, 2, 3].map(|byte| Files::from(FilesDigest([byte; 32])));
        let as_text = serde_json::to_string(&quoted).unwrap();
        let value =
            json!({"a": [second.file("x"), second], "b": first, "c": as_text, "d": {"$files": 7}, "e": "$files"});
        for text in [format!("{value}"), format!("{value:#}")] {
            assert_eq!(sets_in(text.as_bytes()), [first.digest, second.digest]);
        }
        assert_eq!(json!(first.file("a b")), json!({"$files": "01".repeat(32), "path": "a b"}));
    }
}
