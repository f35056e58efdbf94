//! Copies file sets into the directory of an attempt, and stores what the attempt has made (R70, R71).

mod times;
mod workspace;

use std::{
    fmt,
    io::{self, Seek as _},
    os::fd::OwnedFd,
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use futures::future::BoxFuture;
use quorla_actors::kind::process::{AttemptFiles, LaidOut, NoFiles, SavedPaths, SavedWorkspace, Saver, WantedFiles};
use quorla_api::{
    ErrorBody, FilesDigest, FilesFrom, FilesRef, LARGE_INPUT_PATH, LARGE_RESULT_PATH, Payload, Saved, SecretValue,
    amount::size,
};
use quorla_client::files::{
    self, Layer, Links, List, Piece, Root, Scan, SetPath, Source, Times, WriteOptions,
    job::{Given, JobDirectory, Saving, Secrets, Start},
};
use quorla_ledger::{
    files::Owner,
    ids::{Fence, JobId, TeamId},
};
use quorla_node_base::config::Config;
use quorla_processes::{agent::Workspace, mask::Mask};
use quorla_sealing::Sealer;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::{
    files::{Fetched, Files, is_temporary},
    guard::{Thresholds, space_at},
    workspace_copies::WorkspaceCopies,
};
use times::RecentTimes;
use workspace::{FetchedUpdate, WorkspaceInUse};

/// How long a fetch is repeated here, for example during an election. Then the job may run elsewhere.
const FETCH_RETRIES_FOR: Duration = Duration::from_secs(20);
/// How long a save is repeated. A failure costs all the work of the attempt.
const SAVE_RETRIES_FOR: Duration = Duration::from_secs(120);
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// R211: a shorter secret, such as `production`, may be in a file by chance.
const SECRET_BYTES_MIN: usize = 16;

/// Fills the directory of an attempt from file sets, and stores the files that it saves.
pub struct Workspaces {
    files: Files,
    room: DiskAllowance,
    copies: Arc<WorkspaceCopies>,
    times: RecentTimes,
    save_workspace_every: Duration,
}

/// How much an attempt may take of the disk.
#[derive(Clone, Copy)]
struct DiskAllowance {
    thresholds: Thresholds,
    directory_bytes_max: u64,
}

/// The sets of an attempt, all on this node.
struct Sets {
    layers: Vec<FetchedLayer>,
    input: Option<Fetched>,
    /// Set if the job has the option `workspace`.
    workspace: Option<Arc<WorkspaceInUse>>,
    /// Set if the layers update it.
    update: Option<FetchedUpdate>,
}

/// One of the sets in `files`.
struct FetchedLayer {
    set: Fetched,
    under: Option<SetPath>,
    /// The encoded times of its files; empty if it has none.
    times: Arc<Payload>,
    /// The step of the same run that has saved it, and the sets that say what that has removed.
    from: Option<FilesFrom>,
    removed: Vec<Fetched>,
}

/// Saves the directory of one attempt.
struct DirectorySaver {
    files: Files,
    /// The files that it was given. Those that are gone from its saved paths count as removed.
    given: Arc<List>,
    workspace: Option<Arc<WorkspaceInUse>>,
    /// The team of its job, if the ledger takes the times of what it saves.
    times_for: Option<TeamId>,
    secrets: Option<Arc<dyn Secrets>>,
}

/// The secrets that no saved file may have.
#[derive(Debug)]
struct MaskedSecrets(Mask);

impl Secrets for MaskedSecrets {
    fn are_in(&self, bytes: &[u8]) -> bool {
        self.0.is_in(bytes)
    }

    fn bytes_max(&self) -> usize {
        self.0.form_bytes_max()
    }
}

impl Workspaces {
    /// Uses this store, with the disk limits of the configuration. `sealer` is the node's own.
    pub fn new(files: Files, config: &Config, sealer: Sealer) -> Self {
        let thresholds = Thresholds::of(&config.disk);
        Self {
            files,
            room: DiskAllowance { thresholds, directory_bytes_max: config.limits.directory_per_job_bytes },
            copies: Arc::new(WorkspaceCopies::new(config, sealer)),
            times: RecentTimes::default(),
            save_workspace_every: config.files.save_workspace_every,
        }
    }

    /// The directories that jobs with a workspace have left here.
    pub fn copies(&self) -> Arc<WorkspaceCopies> {
        Arc::clone(&self.copies)
    }

    /// Brings a set to this node.
    pub async fn fetch(&self, team: TeamId, set: &FilesRef) -> Result<Fetched, NoFiles> {
        let digest = patiently(|| self.files.resolve(team, set)).await?;
        patiently(|| self.files.fetch(digest)).await
    }

    async fn fetch_all(&self, attempt: WantedFiles<'_>, directory: &Workspace) -> Result<Sets, NoFiles> {
        let WantedFiles { team, options, .. } = attempt;
        let mut sets = Sets { layers: Vec::new(), input: None, workspace: None, update: None };
        if let Some(lasting) = directory.lasting() {
            sets.workspace = Some(Arc::new(WorkspaceInUse::new(self.copies.take(lasting).await)));
        }
        let in_place = sets.workspace.as_ref().and_then(|workspace| workspace.version(directory));
        if let Some(update) = attempt.update {
            sets.update = Some(self.fetch_update(team, update, in_place).await?);
        }
        for (position, wanted) in (0_u32..).zip(&options.files) {
            let under = SetPath::parse(wanted.under.as_deref().unwrap_or_default()).map_err(not_written)?;
            let from = options.files_from.iter().find(|from| from.layer == position).cloned();
            let mut removed = Vec::new();
            for digest in from.as_ref().map(|from| from.removed.clone()).unwrap_or_default() {
                removed.push(self.fetch(team, &FilesRef::Digest(digest)).await?);
            }
            let mut set = wanted.set.clone();
            if let FilesRef::SavedBy(job) = wanted.set {
                let saved = patiently(|| self.files.info(team, &wanted.set)).await?;
                // R164
                if let Some(shortfall) = saved.shortfall.filter(|it| it.not_succeeded > 0 && !wanted.partial) {
                    let why = format!("it needs --partial to get the files of {job}: {shortfall}");
                    return Err(NoFiles::Unusable(why));
                }
                set = FilesRef::Digest(saved.digest);
            }
            let set = match in_place.filter(|version| set.digest() == Some(*version) && under.is_none()) {
                Some(version) => patiently(|| self.files.fetch_on_demand(version)).await?,
                None => self.fetch(team, &set).await?,
            };
            let times = self.times.of(&self.files, attempt, set.list()).await?;
            sets.layers.push(FetchedLayer { set, under, times, from, removed });
        }
        if let Some(digest) = options.large_input {
            sets.input = Some(self.fetch(team, &FilesRef::Digest(digest)).await?);
        }
        Ok(sets)
    }
}

impl AttemptFiles for Workspaces {
    fn lay_out<'a>(
        &'a self,
        wanted: WantedFiles<'a>,
        workspace: Arc<Workspace>,
    ) -> BoxFuture<'a, Result<LaidOut, NoFiles>> {
        Box::pin(async move {
            let sets = self.fetch_all(wanted, &workspace).await?;
            let room = self.room;
            let in_use = sets.workspace.clone();
            let directory = Arc::clone(&workspace);
            let (start, input) = until_dropped(move |dropped| sets.write(&directory, room, dropped)).await?;
            let given = if wanted.options.save.is_empty() { Arc::default() } else { start.with_removed };
            let times_for = wanted.has_times.then_some(wanted.team);
            let saver = Box::new(DirectorySaver {
                files: self.files.clone(),
                given,
                workspace: in_use,
                times_for,
                secrets: None,
            });
            if wanted.update.is_some() {
                saver.save_update(wanted.job, wanted.fence, workspace).await?;
            }
            Ok(LaidOut { input, saver })
        })
    }

    fn save_workspace_every(&self) -> Duration {
        self.save_workspace_every
    }
}

impl Saver for DirectorySaver {
    fn leave_out(&mut self, secrets: &[(String, SecretValue)]) {
        if let Some(mask) = Mask::of_whole(secrets.iter().map(|(_, value)| value), SECRET_BYTES_MIN) {
            self.secrets = Some(Arc::new(MaskedSecrets(mask)));
        }
    }

    fn save<'a>(
        &'a self,
        job: JobId,
        paths: &'a [String],
        workspace: Arc<Workspace>,
    ) -> BoxFuture<'a, Result<SavedPaths, String>> {
        Box::pin(async move {
            let parsed: Result<Vec<_>, _> = paths.iter().map(SetPath::parse).collect();
            // `.` is the whole directory, which a scan takes if it gets no paths.
            let named: Option<Vec<SetPath>> = parsed.map_err(|error| error.to_string())?.into_iter().collect();
            let is_whole = named.is_none();
            let given = Arc::clone(&self.given);
            let named = named.unwrap_or_default();
            let secrets = self.secrets.clone();
            let scanning = until_dropped(move |dropped| {
                read_directory(&workspace, secrets, |directory| {
                    files::job::save(directory, &named, &given, &mut |_| !dropped.is_cancelled())
                })
            });
            let Saving { scan, removed, faults, warnings } = scanning.await?;
            let mut saved = Saved { warnings, ..Saved::default() };
            if is_whole || !scan.list().entries().is_empty() {
                let until = Instant::now() + SAVE_RETRIES_FOR;
                saved.files = Some(self.put(job, scan, until).await?);
                if let Some(removed) = removed {
                    saved.removed = Some(self.put(job, removed, until).await?);
                }
            }
            Ok(SavedPaths { saved, faults })
        })
    }

    fn save_workspace(&self, job: JobId, directory: Arc<Workspace>) -> BoxFuture<'_, Result<SavedWorkspace, String>> {
        Box::pin(self.save_at_end(job, directory))
    }

    fn save_running_workspace(
        &self,
        job: JobId,
        fence: Fence,
        pid: u32,
        directory: Arc<Workspace>,
    ) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(self.save_meanwhile(job, fence, pid, directory))
    }
}

impl DirectorySaver {
    async fn put(&self, job: JobId, scan: Scan, until: Instant) -> Result<FilesDigest, String> {
        let scan = Arc::new(scan);
        loop {
            match self.try_put(job, &scan).await {
                Ok(set) => return Ok(set),
                Err(error) if is_temporary(&error) && Instant::now() < until => sleep(RETRY_PAUSE).await,
                Err(error) => return Err(error.message),
            }
        }
    }

    async fn try_put(&self, job: JobId, scan: &Arc<Scan>) -> Result<FilesDigest, ErrorBody> {
        let set = self.files.put(Arc::<Scan>::clone(scan), Owner::Job(job)).await?;
        if let Some((team, times)) = self.times_for.zip(scan.times()) {
            self.files.note_times(team, set, Payload::from(times)).await?;
        }
        Ok(set)
    }
}

/// Calls `read` with the directory as the job has seen it, and with the rights of its user. Blocks.
fn read_directory<T: Send>(
    workspace: &Workspace,
    secrets: Option<Arc<dyn Secrets>>,
    read: impl FnOnce(&JobDirectory) -> Result<T, files::Error> + Send,
) -> Result<T, String> {
    let not_opened = |error: io::Error| format!("open its directory: {error}");
    let places = workspace.places();
    // Only the node can reach the image, and read the marks of the overlay.
    let in_image = match workspace.files_of_image() {
        None => None,
        Some(image) => {
            let own = JobDirectory::new(root(workspace.created().map_err(not_opened)?), places.clone());
            Some(Root::open(&image).and_then(|image| own.over(image)).map_err(|error| error.to_string())?)
        }
    };
    let found = workspace.read_as_its_user(|own| {
        read(&in_image.unwrap_or_else(|| JobDirectory::new(root(own), places)).with_secrets(secrets))
    });
    found.map_err(not_opened)?.map_err(|error| error.to_string())
}

impl fmt::Debug for Workspaces {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Workspaces")
    }
}

impl Sets {
    /// Creates the workspace, and returns its files and the one with the input. Blocks.
    fn write(
        &self,
        workspace: &Workspace,
        room: DiskAllowance,
        dropped: &CancellationToken,
    ) -> Result<(Start, Option<OwnedFd>), NoFiles> {
        let mut source =
            |piece| if dropped.is_cancelled() { Err(io::Error::other("it was stopped")) } else { self.read(piece) };
        let mut start = self.start(&mut source).map_err(not_written)?;
        // The links of a workspace may lead anywhere. R71: the node follows none.
        let links = if start.list.has_attributes() || self.workspace.is_some() { Links::Any } else { Links::Inside };
        start.list = self.ordered(start.list);
        if let Some(update) = &self.update {
            start.list = Arc::new(update.with_changes_in(&start.list).map_err(not_written)?);
            start.with_removed = Arc::clone(&start.list);
        }
        let input_bytes = self.input.as_ref().map_or(0, |input| stored_bytes(input.list()));
        let in_use = self.workspace.as_ref().zip(workspace.lasting());
        let lacking = in_use.and_then(|(in_use, path)| in_use.clear_for(path, workspace.owner(), &start.list));
        let lacking = lacking.as_ref().unwrap_or(&*start.list);
        room.check(workspace, stored_bytes(&start.list) + input_bytes, stored_bytes(lacking) + input_bytes)?;
        let options = WriteOptions { owner: workspace.owner(), links, replace: false };
        workspace.create(|directory| -> Result<(), NoFiles> {
            let root = root(directory);
            files::job::write(&root, lacking, &options, &mut source).map_err(not_written)?;
            self.workspace.iter().for_each(|in_use| in_use.note_written(&root, Arc::clone(&start.list)));
            Ok(())
        })?;
        let Some(input) = &self.input else { return Ok((start, None)) };
        let path = SetPath::new(LARGE_INPUT_PATH).map_err(not_written)?;
        let of_step = SetPath::new(LARGE_RESULT_PATH).map_err(not_written)?;
        let entry = input.list().resolve(&path).or_else(|| input.list().get(&of_step));
        let entry = entry.filter(|entry| entry.content().is_some());
        let entry = entry.ok_or_else(|| NoFiles::Unusable(format!("the set in large_input has no file \"{path}\"")))?;
        let mut file = workspace.input_file()?;
        files::write_content(entry, &mut source, &mut file).map_err(not_written)?;
        file.rewind()?;
        Ok((start, Some(file.into())))
    }

    fn start(&self, source: Source<'_>) -> Result<Start, files::Error> {
        let mut given = Vec::new();
        for layer in &self.layers {
            let mut removed = Vec::new();
            for set in &layer.removed {
                removed.push(files::job::read_removed(set.list(), source)?);
            }
            given.push(Given {
                list: layer.set.list(),
                under: layer.under.as_ref(),
                from: layer.from.as_ref(),
                removed,
            });
        }
        files::job::start(&given)
    }

    /// R161: the list from which the files are written in the order of their times.
    fn ordered(&self, list: Arc<List>) -> Arc<List> {
        if self.layers.iter().all(|layer| layer.times.is_empty()) {
            return list;
        }
        let mut times = Times::default();
        for layer in &self.layers {
            times.add(Layer { list: layer.set.list(), under: layer.under.as_ref() }, layer.times.as_bytes());
        }
        Arc::new(times.order(&list))
    }

    /// Any set finds an intact piece on this node, but only one that contains a damaged piece can fetch it again.
    fn read(&self, piece: Piece) -> io::Result<Bytes> {
        let mut read = Err(io::ErrorKind::NotFound.into());
        let removed = self.layers.iter().flat_map(|layer| &layer.removed);
        let version = self.update.iter().map(|update| &update.version);
        for set in self.layers.iter().map(|layer| &layer.set).chain(version).chain(removed).chain(&self.input) {
            read = read.or_else(|_: io::Error| set.read(piece));
        }
        read
    }
}

impl DiskAllowance {
    /// R22: the copy must not fill the disk, and a job that its files alone put over its limit would be killed at once.
    fn check(self, workspace: &Workspace, bytes: u64, added_bytes: u64) -> Result<(), NoFiles> {
        if bytes > self.directory_bytes_max {
            let bytes = size(bytes);
            let max = size(self.directory_bytes_max);
            return Err(NoFiles::Unusable(format!("its files have {bytes}, and limits.directory_per_job is {max}")));
        }
        let space = space_at(workspace.base())?;
        if added_bytes > space.free.saturating_sub(self.thresholds.low.of(space.total)) {
            return Err(NoFiles::Unavailable(format!(
                "the node's disk has no room for its files, {}",
                size(added_bytes)
            )));
        }
        Ok(())
    }
}

/// Without holes.
pub(crate) fn stored_bytes(list: &List) -> u64 {
    list.pieces().map(|piece| u64::from(piece.bytes)).sum()
}

/// Messages name paths as the job sees them.
fn root(directory: OwnedFd) -> Root {
    Root::from_fd(directory, PathBuf::from("."))
}

pub(crate) fn not_written(error: files::Error) -> NoFiles {
    if error.is_refusal() { NoFiles::Unusable(error.to_string()) } else { NoFiles::Unavailable(error.to_string()) }
}

/// Repeats a request to the store while its failure may pass.
async fn patiently<T, F>(request: impl Fn() -> F) -> Result<T, NoFiles>
where
    F: Future<Output = Result<T, ErrorBody>>,
{
    let until = Instant::now() + FETCH_RETRIES_FOR;
    loop {
        match request().await {
            Ok(answer) => return Ok(answer),
            Err(error) if !is_temporary(&error) => return Err(NoFiles::Unusable(error.message)),
            Err(error) if Instant::now() >= until => return Err(NoFiles::Unavailable(error.message)),
            Err(_) => {}
        }
        sleep(RETRY_PAUSE).await;
    }
}

/// Runs blocking work, and tells it if this future is dropped.
async fn until_dropped<T: Send + 'static>(work: impl FnOnce(&CancellationToken) -> T + Send + 'static) -> T {
    let dropped = CancellationToken::new();
    let _guard = dropped.clone().drop_guard();
    tokio::task::spawn_blocking(move || work(&dropped)).await.expect("copying files does not panic")
}
