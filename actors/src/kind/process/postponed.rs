//! An attempt that can't start at once, because its secrets, files or image must be fetched or the node has too many open files. It
//! is tried again until it starts. After its processes have ended, its files are saved. A session also saves its workspace while it runs.
//!
//! If it were given up at once, the job would be assigned here again within milliseconds, and fail as lost too often
//! before any file was closed.

use std::{
    future::pending,
    ops::ControlFlow,
    os::fd::OwnedFd,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::{FutureExt, future::BoxFuture};
use quorla_api::{OTHER_FILES, OTHER_FILES_HINT, SecretValue, WorkspaceFiles};
use quorla_ledger::outcome::{AttemptEnd, Exit, StartFailure, Tails, Usage};
use quorla_processes::agent::{Image, Workspace};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use super::{
    Attempt, KillHow, Killer, NoFiles, NoSecrets, Processes, Saver, SecretVariables, WantedFiles, WorkspaceUpdate,
    files, not_started,
};
use crate::messages::{Order, Start};

/// Pause between two attempts to start it.
const PAUSE: Duration = Duration::from_millis(100);
/// Half a minute. Then it is given up, so that the job may run elsewhere.
const TRIES_MAX: u32 = 300;
/// Pause between two requests for its secrets.
const FETCH_PAUSE: Duration = Duration::from_millis(500);
/// If no voter has sent its secrets by then, it is given up, too.
const FETCH_MAX: Duration = Duration::from_secs(30);
/// How long an attempt that is being stopped may take to save its files.
const SAVE_AFTER_STOP_MAX: Duration = Duration::from_secs(30);
/// The same with a workspace, which holds all of its work, and may be large.
const SAVE_WORKSPACE_AFTER_STOP_MAX: Duration = Duration::from_secs(300);
/// How long the attempt's end waits for the removal of its directory. A longer removal continues in the background.
const REMOVAL_MAX: Duration = Duration::from_secs(2);

/// An attempt whose start is tried again until its secrets, files and image are on the node.
pub(super) struct Postponed {
    processes: Processes,
    start: Box<Start>,
    node: String,
    life: Life,
}

/// What was fetched for an attempt.
#[derive(Default)]
pub(super) struct Prepared {
    /// The secrets that are masked.
    pub(super) secrets: Vec<(String, SecretValue)>,
    pub(super) workspace: Option<Arc<Workspace>>,
    pub(super) stdin_file: Option<Arc<OwnedFd>>,
    pub(super) image: Option<Image>,
    saver: Option<Box<dyn Saver>>,
}

/// Ends the attempt, whether or not it has started.
#[derive(Clone, Default)]
struct Life {
    stage: Arc<Mutex<Stage>>,
    /// Set once it is killed: whether that was by force.
    killed: watch::Sender<Option<bool>>,
    has_workspace: bool,
}

#[derive(Default)]
enum Stage {
    #[default]
    Waits,
    Started(Box<dyn Killer>),
    Killed,
}

impl Attempt for Postponed {
    fn killer(&self) -> Box<dyn Killer> {
        Box::new(self.life.clone())
    }

    fn wait(mut self: Box<Self>) -> BoxFuture<'static, Option<(AttemptEnd, Tails)>> {
        async move {
            let life = self.life.clone();
            let stopped = self.stopped_before_start();
            let prepared = tokio::select! {
                prepared = self.prepare() => prepared,
                () = life.until_killed(false) => Err(stopped),
            };
            let prepared = match prepared {
                Ok(prepared) => prepared,
                Err(exit) => {
                    *life.stage() = Stage::Killed;
                    return Some((AttemptEnd::new(exit, Usage::default()), Tails::default()));
                }
            };
            let (mut end, mut tails) = tokio::select! {
                ended = self.run(&prepared) => ended?,
                never = self.save_while_running(&prepared) => match never {},
            };
            if let Some((workspace, saver)) = prepared.workspace.zip(prepared.saver) {
                self.save(&*saver, &workspace, &mut end, &mut tails).await;
                if let Some(workspace) = Arc::into_inner(workspace) {
                    let _ = timeout(REMOVAL_MAX, tokio::task::spawn_blocking(move || workspace.remove())).await;
                }
            }
            Some((end, tails))
        }
        .boxed()
    }
}

impl Postponed {
    pub(super) fn new(processes: Processes, start: Box<Start>, node: &str) -> Self {
        let life = Life { has_workspace: start.work.program.options.workspace.is_some(), ..Life::default() };
        Self { processes, start, node: node.to_owned(), life }
    }

    /// R70: an attempt without its files has not started, so that `restart = never` allows another one.
    fn stopped_before_start(&self) -> Exit {
        match files::are_used(&self.start.work.program.options) {
            true => NoFiles::Unavailable("it was stopped before it had its files".to_owned()).into(),
            false => Exit::GivenUp,
        }
    }

    /// What the attempt needs, or how it ends without that. Secrets come last, so that they are current when it starts.
    async fn prepare(&mut self) -> Result<Prepared, Exit> {
        let mut prepared = Prepared::default();
        let Order { job, fence, .. } = self.start.order;
        let team = self.start.work.team;
        let has_times = self.start.work.has_file_times;
        let version = self.start.work.workspace_start;
        let before = self.start.work.workspace_given.take();
        let update = version.zip(before.as_deref()).map(|(version, before)| WorkspaceUpdate { version, before });
        let has_separate_home = self.start.work.has_separate_home;
        let program = &mut self.start.work.program;
        if update.is_none() {
            version.into_iter().for_each(|version| program.options.start_in(version));
        } else if program.options.workspace_files != Some(WorkspaceFiles::Update) {
            // R162
            return Err(NoFiles::Unusable(format!("{OTHER_FILES}. {OTHER_FILES_HINT}")).into());
        }
        if files::are_used(&program.options) {
            let mut workspace =
                self.processes.agent.workspace(fence.0, team, program).map_err(|error| not_started(&error).exit)?;
            if has_separate_home {
                workspace.create_home().map_err(NoFiles::from)?;
            }
            if let Some(image) = &program.options.image {
                let unpacked = self.processes.images.unpack(image, &program.command, workspace.user()).await?;
                let image = unpacked.apply(program);
                // The first version has got the image's files. Those that a job has removed since must not come back.
                let image = if version.is_some() { image.without_files_in_place() } else { image };
                workspace.mount_in(prepared.image.insert(image).clone());
            }
            let workspace = prepared.workspace.insert(Arc::new(workspace));
            let wanted = WantedFiles { job, fence, team, options: &program.options, has_times, update };
            let laid_out = self.processes.files.lay_out(wanted, Arc::clone(workspace)).await?;
            prepared.stdin_file = laid_out.input.map(Arc::new);
            prepared.saver = Some(laid_out.saver);
        }
        let SecretVariables { masked, unmasked } = self.fetch_secrets().await?;
        if let Some(saver) = &mut prepared.saver {
            saver.leave_out(&masked);
        }
        let unmasked = unmasked.into_iter().map(|(name, value)| (name, value.expose().to_owned()));
        self.start.work.program.env.extend(unmasked);
        Ok(Prepared { secrets: masked, ..prepared })
    }

    /// The job's secrets, or how the attempt ends without them.
    async fn fetch_secrets(&self) -> Result<SecretVariables, Exit> {
        if !self.start.work.has_secrets {
            return Ok(SecretVariables::default());
        }
        let until = Instant::now() + FETCH_MAX;
        loop {
            match self.processes.secrets.fetch(self.start.order.job, self.start.order.fence).await {
                Ok(secrets) => return Ok(secrets),
                Err(NoSecrets::Missing(message)) => {
                    return Err(Exit::NotStarted { cause: StartFailure::Secret, message });
                }
                Err(NoSecrets::Unavailable(reason)) if Instant::now() >= until => {
                    tracing::warn!(reason, "the attempt is given up, because its secrets can't be fetched");
                    return Err(Exit::GivenUp);
                }
                Err(NoSecrets::Unavailable(_)) => sleep(FETCH_PAUSE).await,
            }
        }
    }

    /// Starts the attempt, and waits until all its processes have ended.
    async fn run(&self, prepared: &Prepared) -> Option<(AttemptEnd, Tails)> {
        for _ in 0..TRIES_MAX {
            match self.start(prepared) {
                ControlFlow::Continue(()) => sleep(PAUSE).await,
                ControlFlow::Break(None) => {
                    return Some((AttemptEnd::new(self.stopped_before_start(), Usage::default()), Tails::default()));
                }
                ControlFlow::Break(Some(attempt)) => return attempt.wait().await,
            }
        }
        Some((AttemptEnd::given_up(), Tails::default()))
    }

    /// Tries to start the attempt. Breaks with the attempt once it has started, and with `None` if it was killed
    /// before.
    fn start(&self, prepared: &Prepared) -> ControlFlow<Option<Box<dyn Attempt>>> {
        let mut stage = self.life.stage();
        if matches!(*stage, Stage::Killed) {
            return ControlFlow::Break(None);
        }
        let Ok(attempt) = self.processes.run(&self.start, &self.node, prepared) else {
            return ControlFlow::Continue(());
        };
        *stage = Stage::Started(attempt.killer());
        ControlFlow::Break(Some(attempt))
    }

    /// Saves the workspace of a session at intervals, and when its node announces a drain or a stop.
    async fn save_while_running(&self, prepared: &Prepared) -> ! {
        let is_saved = self.life.has_workspace && self.start.work.tty.is_some();
        let Some((directory, saver)) = prepared.workspace.as_ref().zip(prepared.saver.as_ref()).filter(|_| is_saved)
        else {
            pending::<!>().await;
        };
        let Order { job, fence, .. } = self.start.order;
        let terminals = &self.processes.terminals;
        let mut announcements = terminals.announcements();
        let saving = async {
            loop {
                let _ = timeout(self.processes.files.save_workspace_every(), announcements.changed()).await;
                let Some(pid) = self.life.pid() else { continue };
                if let Err(reason) = saver.save_running_workspace(job, fence, pid, Arc::clone(directory)).await {
                    tracing::warn!(reason, "the workspace of a session is not saved");
                    terminals.tell(fence, &format!("the workspace could not be saved just now: {reason}"));
                }
            }
        };
        // Frozen processes would not see the signal.
        tokio::select! {
            never = saving => never,
            () = self.life.until_killed(false) => pending().await,
        }
    }

    /// R71: only after all processes have ended, so that none can change the directory meanwhile.
    async fn save(&self, saver: &dyn Saver, workspace: &Arc<Workspace>, end: &mut AttemptEnd, tails: &mut Tails) {
        let job = self.start.order.job;
        let paths = &self.start.work.program.options.save;
        // A script that waits for its steps is killed by force, and saves when it runs again.
        if *self.life.killed.borrow() == Some(true) && end.exit != Exit::Code(0) {
            return;
        }
        let whole = match &end.exit {
            _ if !self.life.has_workspace => None,
            // No job could start in it again.
            Exit::DirectoryFull { .. } => Some(Err("it is too large".to_owned())),
            Exit::NotStarted { .. } | Exit::GivenUp => None,
            _ => Some(self.unless_stopped(saver.save_workspace(job, Arc::clone(workspace))).await),
        };
        if !paths.is_empty() && files::saves_after(&end.exit) {
            let saved = self.unless_stopped(saver.save(job, paths, Arc::clone(workspace))).await;
            files::conclude(end, tails, saved);
        }
        whole.into_iter().for_each(|whole| files::conclude_workspace(end, whole));
    }

    async fn unless_stopped<T>(&self, saving: BoxFuture<'_, Result<T, String>>) -> Result<T, String> {
        let patience = if self.life.has_workspace { SAVE_WORKSPACE_AFTER_STOP_MAX } else { SAVE_AFTER_STOP_MAX };
        let stopped = || Err("it was stopped before they were stored".to_owned());
        tokio::select! {
            biased;
            () = self.life.until_killed(true) => stopped(),
            saved = saving => saved,
            () = self.life.until_killed(false).then(|()| sleep(patience)) => stopped(),
        }
    }
}

impl Life {
    fn stage(&self) -> MutexGuard<'_, Stage> {
        self.stage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn until_killed(&self, only_by_force: bool) {
        let mut killed = self.killed.subscribe();
        // The sender is a part of this, so the wait can't fail.
        let _ = killed.wait_for(|killed| killed.is_some_and(|by_force| by_force || !only_by_force)).await;
    }
}

impl Killer for Life {
    fn kill(&self, how: KillHow) {
        let mut stage = self.stage();
        match &*stage {
            Stage::Started(killer) => killer.kill(how),
            Stage::Waits | Stage::Killed => *stage = Stage::Killed,
        }
        let by_force = match how {
            KillHow::WithGrace => false,
            // As the first kill, this means that the job waits. It may be cancelled meanwhile, so its workspace is saved now.
            KillHow::WithoutGrace => !self.has_workspace || self.killed.borrow().is_some(),
            KillHow::Now => true,
        };
        self.killed.send_modify(|killed| *killed = (*killed).max(Some(by_force)));
    }

    fn is_alive(&self) -> bool {
        match &*self.stage() {
            Stage::Waits => true,
            Stage::Started(killer) => killer.is_alive(),
            Stage::Killed => false,
        }
    }

    fn pid(&self) -> Option<u32> {
        match &*self.stage() {
            Stage::Started(killer) => killer.pid(),
            Stage::Waits | Stage::Killed => None,
        }
    }
}
