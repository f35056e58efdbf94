//! Starts a job in the directory of its workspace, and saves that as a version (R145, R146, R162).

use std::{
    io,
    path::Path,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use quorla_actors::kind::process::{NoFiles, SavedWorkspace, WorkspaceUpdate};
use quorla_api::FilesDigest;
use quorla_file_sets::{
    Layer, Links, List, Overlap, Root, Scan, SetPath,
    job::{self, Known, Processes, Snapshot},
    merge,
};
use quorla_ledger::{
    files::Owner,
    ids::{Fence, JobId, TeamId},
};
use quorla_node_base::metrics;
use quorla_processes::agent::{Frozen, Workspace, freeze, remove_workspace};
use tokio::time::{Instant, timeout};

use super::{DirectorySaver, SAVE_RETRIES_FOR, Workspaces, not_written, patiently, read_directory, until_dropped};
use crate::{
    files::{Fetched, is_temporary},
    workspace_copies::{CopyInUse, KeptCopy},
};

/// How long a session may be frozen for one save.
const FROZEN_MAX: Duration = Duration::from_secs(60);
/// If a job has changed more pieces, the next one fetches its version as a whole, which is faster than asking for each.
const FETCHED_SINGLY_MAX: usize = 256;

/// The version of a workspace that an attempt updates, and the sets that it was last given.
pub(super) struct FetchedUpdate {
    pub(super) version: Fetched,
    before: Vec<(Arc<List>, Option<SetPath>)>,
}

/// The directory of a workspace while an attempt has it. Threads that outlive their attempt keep it too.
pub(super) struct WorkspaceInUse(Mutex<State>);

struct State {
    /// It is filled by the save at the attempt's end. Otherwise the directory is removed, also if a scrub has passed it over.
    slot: CopyInUse,
    /// What an earlier job has left, until the directory is cleared.
    copy: Option<KeptCopy>,
    /// The files with which the attempt has started.
    at_start: Arc<Known>,
    /// The same with what saves have read since. Only further saves of the running attempt rely on that: a program can write
    /// through `mmap` without a trace in a file's times.
    meanwhile: Arc<Known>,
    /// What the running attempt has last recorded.
    recorded: Option<FilesDigest>,
}

impl Workspaces {
    /// `in_place` is the version that the directory has nearly all files of.
    pub(super) async fn fetch_update(
        &self,
        team: TeamId,
        update: WorkspaceUpdate<'_>,
        in_place: Option<FilesDigest>,
    ) -> Result<FetchedUpdate, NoFiles> {
        let version = match in_place.filter(|version| *version == update.version) {
            Some(version) => patiently(|| self.files.fetch_on_demand(version)).await?,
            None => self.fetch(team, &update.version.into()).await?,
        };
        let mut before = Vec::new();
        for files in update.before {
            let digest = match patiently(|| self.files.resolve(team, &files.set)).await {
                // The job that has saved these files has expired, so all files at their paths count as changed.
                Err(NoFiles::Unusable(_)) => continue,
                digest => digest?,
            };
            let under = SetPath::parse(files.under.as_deref().unwrap_or_default()).map_err(not_written)?;
            before.push((patiently(|| self.files.list(digest)).await?, under));
        }
        Ok(FetchedUpdate { version, before })
    }
}

impl FetchedUpdate {
    /// The version with those of these files that have changed.
    pub(super) fn with_changes_in(&self, given: &List) -> Result<List, quorla_file_sets::Error> {
        let before: Vec<Layer<'_>> =
            self.before.iter().map(|(list, under)| Layer { list, under: under.as_ref() }).collect();
        job::update(self.version.list(), &merge(&before, Overlap::LaterWins, Links::Any)?, given)
    }
}

impl WorkspaceInUse {
    pub(super) fn new(mut slot: CopyInUse) -> Self {
        let copy = slot.take();
        Self(Mutex::new(State { slot, copy, at_start: Arc::default(), meanwhile: Arc::default(), recorded: None }))
    }

    /// The version of which the directory has nearly all files, for this user.
    pub(super) fn version(&self, directory: &Workspace) -> Option<FilesDigest> {
        let state = self.state();
        state.copy.as_ref().filter(|copy| copy.owner == directory.owner()).and_then(|copy| copy.version)
    }

    /// Removes what differs from `wanted`, or the whole directory. Returns what must be written, if that is not everything. Blocks.
    pub(super) fn clear_for(&self, path: &Path, owner: Option<(u32, u32)>, wanted: &List) -> Option<List> {
        let copy = self.state().copy.take().filter(|copy| copy.owner == owner && !path.is_symlink());
        let cleared = copy.map(|copy| job::clear_for(&Root::open(path)?, wanted, &copy.written, owner));
        let lacking = cleared.and_then(|cleared| {
            cleared.inspect_err(|error| tracing::info!(%error, "the copy of a workspace is not used again")).ok()
        });
        if lacking.is_none() {
            remove_workspace(path);
        }
        metrics::count_workspace_start(lacking.is_some());
        lacking
    }

    /// Notes that the directory now has these files. Blocks.
    pub(super) fn note_written(&self, root: &Root, list: Arc<List>) {
        let known = Arc::new(Known::of_written(root, list));
        let mut state = self.state();
        state.meanwhile = Arc::clone(&known);
        state.at_start = known;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl DirectorySaver {
    /// R162: saves the directory before any process has started, as the version in which the job begins.
    pub(super) async fn save_update(&self, job: JobId, fence: Fence, directory: Arc<Workspace>) -> Result<(), NoFiles> {
        let saving = async {
            let written = Arc::clone(&self.in_use()?.state().at_start);
            let Snapshot { scan, .. } = self.snapshot(directory, written, Processes::Ended).await?;
            self.put(job, scan, Instant::now() + SAVE_RETRIES_FOR).await
        };
        let digest =
            saving.await.map_err(|reason: String| NoFiles::Unusable(format!("update its workspace: {reason}")))?;
        patiently(|| self.files.update_workspace(job, fence, digest)).await
    }

    pub(super) async fn save_at_end(&self, job: JobId, directory: Arc<Workspace>) -> Result<SavedWorkspace, String> {
        let in_use = self.in_use()?;
        let written = Arc::clone(&in_use.state().at_start);
        let Snapshot { scan, pieces_read, fault, warnings, .. } =
            self.snapshot(Arc::clone(&directory), Arc::clone(&written), Processes::Ended).await?;
        let content_bytes = scan.list().bytes();
        let entries = scan.list().entries().len().max(written.list().entries().len());
        let digest = self.put(job, scan, Instant::now() + SAVE_RETRIES_FOR).await?;
        // Above an image's files, the directory has only the changes.
        if directory.files_of_image().is_none() {
            let version = (pieces_read <= FETCHED_SINGLY_MAX).then_some(digest);
            let copy =
                KeptCopy { written, version, content_bytes, entries, owner: directory.owner(), since: Instant::now() };
            *in_use.state().slot = Some(copy);
        }
        Ok(SavedWorkspace { digest, fault, warnings })
    }

    /// The attempt is frozen only while its files are hashed. Pieces are verified when they are sent, so a later change can't get
    /// into the set, but it fails the upload. Then the attempt stays frozen through a second one, which has less to send.
    pub(super) async fn save_meanwhile(
        &self,
        job: JobId,
        fence: Fence,
        pid: u32,
        directory: Arc<Workspace>,
    ) -> Result<(), String> {
        let in_use = self.in_use()?;
        // An idle session is left alone: editors redraw their screens when they continue, which would count as activity.
        let recorded = in_use.state().recorded;
        if self.scan_meanwhile(&directory).await.is_ok_and(|scan| Some(scan.list().digest()) == recorded) {
            return Ok(());
        }
        in_use.state().recorded = None;
        let too_long = |_| format!("it would be frozen for more than {} s", FROZEN_MAX.as_secs());
        let (scan, frozen) = timeout(FROZEN_MAX, self.scan_frozen(pid, &directory)).await.map_err(too_long)??;
        drop(frozen);
        let digest = match self.files.put(scan, Owner::Job(job)).await {
            Ok(digest) => digest,
            Err(error) if is_temporary(&error) => return Err(error.message),
            Err(_) => {
                let again = async {
                    let (scan, _frozen) = self.scan_frozen(pid, &directory).await?;
                    self.files.put(scan, Owner::Job(job)).await.map_err(|error| error.message)
                };
                timeout(FROZEN_MAX, again).await.map_err(too_long)??
            }
        };
        self.files.save_workspace(job, fence, digest).await.map_err(|error| error.message)?;
        in_use.state().recorded = Some(digest);
        Ok(())
    }

    async fn scan_frozen(&self, pid: u32, directory: &Arc<Workspace>) -> Result<(Arc<Scan>, Frozen), String> {
        let frozen = until_dropped(move |_| freeze(pid)).await;
        let frozen = frozen.map_err(|error: io::Error| format!("freeze the session: {error}"))?;
        Ok((Arc::new(self.scan_meanwhile(directory).await?), frozen))
    }

    async fn scan_meanwhile(&self, directory: &Arc<Workspace>) -> Result<Scan, String> {
        let in_use = self.in_use()?;
        let known = Arc::clone(&in_use.state().meanwhile);
        let Snapshot { scan, known, .. } = self.snapshot(Arc::clone(directory), known, Processes::Alive).await?;
        in_use.state().meanwhile = Arc::new(known);
        Ok(scan)
    }

    fn in_use(&self) -> Result<&WorkspaceInUse, String> {
        self.workspace.as_deref().ok_or_else(|| "it has no workspace".to_owned())
    }

    async fn snapshot(
        &self,
        directory: Arc<Workspace>,
        known: Arc<Known>,
        processes: Processes,
    ) -> Result<Snapshot, String> {
        let secrets = self.secrets.clone();
        until_dropped(move |dropped| {
            read_directory(&directory, secrets, |seen| {
                job::snapshot(seen, &known, processes, &mut |_| !dropped.is_cancelled())
            })
        })
        .await
    }
}
