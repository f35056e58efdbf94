//! The node's side: starts the warden, runs attempts through it, and knows when it is gone.
//!
//! Everything here needs a running tokio runtime. The warden's end is fatal for the node (R17): await
//! [`ProcessAgent::gone`] and stop. The node becomes a subreaper too, so that what a killed warden leaves behind
//! comes to the node, which kills it before `gone` resolves. For that, the node process may have no children in
//! other sessions than its own.

mod abilities;
mod aftermath;
mod attempt;
mod caches;
pub(super) mod directories;
mod door;
mod freeze;
mod images;
mod link;
mod memory;
mod orphans;
mod output;
mod pulse;
mod room;
mod shared;
mod surroundings;
mod validate;
mod workspace;

use std::ffi::OsString;
use std::future::Future;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use quorla_api::{TeamId, program::Program};
use rustix::net::{AddressFamily, SocketFlags, SocketType};
use thiserror::Error;
use tokio::net::UnixStream;
use tokio::process::{Child, Command};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::cgroup::CgroupSettings;
use super::oom_score;
use super::separation::{Separation, SeparationSettings};
use super::spec::ProcessSpec;
use super::sys::SLOTS_MAX;
use super::users::{DefaultUser, Users};
pub use abilities::Abilities;
pub use attempt::{Attempt, Killer};
pub use caches::{Cache, CacheBounds, Caches};
pub use directories::{WORK_MODE, is_attempt_directory, remove_workspace};
pub use door::{Door, Guest};
pub use freeze::{Frozen, freeze};
pub use images::{FurnishError, Image, Images, Lookup, Vacancy};
pub use room::{Directories, DirectoryUsage};
use shared::WardenLinkState;
use surroundings::Surroundings;
pub use validate::SpecRefusal;
pub use workspace::Workspace;

/// How to start the warden: a program that calls [`warden::main`](super::warden::main).
#[derive(Debug, Clone)]
pub struct WardenCommand {
    /// The program.
    pub program: PathBuf,
    /// Its arguments.
    pub arguments: Vec<OsString>,
    /// Its whole environment. The node's own is not inherited.
    pub environment: Vec<(OsString, OsString)>,
}

impl WardenCommand {
    /// The running program itself, as `quorla warden`.
    #[must_use]
    pub fn this_program() -> Self {
        Self { program: "/proc/self/exe".into(), arguments: vec!["warden".into()], environment: Vec::new() }
    }
}

/// The agent's own settings.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Where fresh working directories are made; the caller has claimed it. The agent removes earlier ones when it starts.
    pub directories: PathBuf,
    /// Attempts at one time; at most 65,536. Each takes two or three open files in the node.
    pub attempts_max: u32,
    /// Where control groups are made. Like `directories`, it belongs to this agent alone.
    pub cgroups: CgroupSettings,
    /// The users that attempts may run as.
    pub users: Users,
    /// The user of attempts that name none.
    pub default_user: DefaultUser,
    /// The `PATH` of attempts that have no sandbox and set none. `None` means the usual directories.
    pub path: Option<String>,
    /// How long an attempt whose processes have ended waits for the disk. [`SETTLE_MAX`], except in tests.
    pub settle_max: Duration,
    /// The node's lease. A warden that hangs is killed within this time.
    pub lease: Duration,
    /// How teams are kept apart. `None`: it runs no jobs of teams, and none in sandboxes.
    pub separation: Option<SeparationSettings>,
}

/// How long an ended attempt waits for its output to be written. A busy disk needs less for everything that may be
/// queued. It is no longer than that, because the attempt keeps its slot meanwhile.
pub const SETTLE_MAX: Duration = Duration::from_secs(30);

/// How long a warden may take to exit: it kills everything, and removes the directories of its last attempts.
const LEAVE_MAX: Duration = Duration::from_secs(10);

/// What can go wrong with the agent itself.
#[derive(Debug, Error)]
pub enum ProcessError {
    /// The warden did not start.
    #[error("start the warden {program}: {source}")]
    StartWarden {
        /// What was to be run.
        program: PathBuf,
        /// Why it failed.
        source: io::Error,
    },
    /// The program that was started is no warden.
    #[error("start the warden {program}: it did not answer as a warden")]
    NotAWarden {
        /// What was run.
        program: PathBuf,
    },
    /// The warden has ended: nothing can be run any more, and the node must end.
    #[error("run a process: the warden is gone")]
    WardenIsGone,
    /// The directory of fresh working directories cannot be used.
    #[error("prepare {path} for working directories: {source}")]
    PrepareDirectories {
        /// The directory.
        path: PathBuf,
        /// Why it failed.
        source: io::Error,
    },
    /// No pipes could be made: usually too many open files.
    #[error("make the pipes of a process: {0}")]
    MakePipes(#[source] io::Error),
    /// The spec can't be run.
    #[error(transparent)]
    Refused(#[from] SpecRefusal),
}

/// Runs processes through one warden. Dropping it ends the warden, which kills everything.
#[derive(Debug)]
pub struct ProcessAgent {
    shared: Arc<WardenLinkState>,
    abilities: Arc<Abilities>,
    directories: PathBuf,
    path: Option<String>,
    gone: watch::Receiver<bool>,
    answers: watch::Receiver<bool>,
    warden_pid: u32,
    stop: Option<oneshot::Sender<()>>,
    tending: JoinHandle<()>,
}

impl ProcessAgent {
    /// Starts the warden and waits until it serves.
    ///
    /// # Errors
    /// When the base directory can't be emptied, nothing can run as the default user, or the warden does not start.
    pub async fn start(command: WardenCommand, settings: Settings) -> Result<Self, ProcessError> {
        let (directories, left) = directories::prepare(&settings.directories)?;
        let separation = test_separation(&settings, &directories).await;
        // Done before the warden starts, so that it is in the cgroup that the node ends up in.
        let abilities = Arc::new(Abilities::find(&settings, separation)?);
        oom_score::protect_node();
        aftermath::clear_leftovers(&settings.cgroups, &abilities.cgroups).await;
        let failed = |source| ProcessError::StartWarden { program: command.program.clone(), source };
        let (child, socket) = start_warden(&command).map_err(failed)?;
        let warden_pid = child.id().ok_or(ProcessError::WardenIsGone)?;
        let attempts_max = settings.attempts_max.min(SLOTS_MAX);
        let shared = Arc::new(WardenLinkState::new(attempts_max, settings.settle_max, abilities.cgroups.clone()));
        let (say_gone, gone) = watch::channel(false);
        let (stop, stopped) = oneshot::channel();
        let mut link = link::Link::new(socket, Arc::clone(&shared), directories.clone());
        link.remove(left);
        if !link.await_ready().await {
            return Err(ProcessError::NotAWarden { program: command.program });
        }
        let (say_answers, answers) = watch::channel(true);
        let able = Arc::clone(&abilities);
        let out = Arc::clone(&shared);
        let tending = tokio::spawn(async move {
            let hangs = pulse::until_it_stops(&out, warden_pid, settings.lease, &say_answers);
            let has_hung = tokio::select! {
                has_hung = link.serve(stopped, hangs) => has_hung,
                never = orphans::reap(warden_pid) => match never {},
                never = memory::guard(&able.cgroups, &out) => match never {},
            };
            let patience = if has_hung { Duration::ZERO } else { LEAVE_MAX };
            end_warden(child, link, patience).await;
            aftermath::clear_groups(&able.cgroups).await;
            able.cgroups.leave();
            // Only after all processes are gone, because the jobs are about to run elsewhere.
            out.warden_is_gone();
            let _ = say_gone.send(true);
        });
        let path = settings.path.clone();
        Ok(Self { shared, abilities, directories, path, gone, answers, warden_pid, stop: Some(stop), tending })
    }

    /// Hands an attempt to the warden. The returned handle must be [waited](Attempt::wait) for: its output is only
    /// read there, and dropping it kills the attempt.
    ///
    /// # Errors
    /// A refusal when the spec breaks a bound, demands what can't be enforced here, or its fence is in use; an error when there are no more files, or the
    /// warden is gone.
    pub fn run(&self, spec: ProcessSpec) -> Result<Attempt, ProcessError> {
        validate::check(&spec)?;
        let surroundings = Surroundings::of(&spec, &self.abilities, &self.directories, self.path.as_deref())?;
        Attempt::start(spec, surroundings, &self.shared)
    }

    /// The directory of an attempt whose files the node handles. Nothing is created yet.
    ///
    /// # Errors
    /// When the program demands a user or a limit that this node can't provide.
    pub fn workspace(&self, fence: u64, team: TeamId, program: &Program) -> Result<Workspace, ProcessError> {
        let confinement = self.abilities.check(team, &program.options)?;
        let named = surroundings::named_directory(program, confinement)?;
        let base = &self.directories;
        let lasting = program.options.workspace.as_ref().map(|name| directories::of_workspace(base, team, name));
        Ok(Workspace::new(directories::of_attempt(base, fence), named, lasting, confinement))
    }

    /// The fresh working directories, for the code that watches their disk usage.
    #[must_use]
    pub fn directories(&self) -> Directories {
        Directories::new(self.directories.clone(), Arc::clone(&self.shared))
    }

    /// What it can enforce.
    #[must_use]
    pub fn abilities(&self) -> &Abilities {
        &self.abilities
    }

    /// Sends `signal` to the attempt's whole group now, and SIGKILL when it still runs after the grace. An unknown
    /// or ended attempt is left alone; a later call can only make the grace shorter.
    ///
    /// # Errors
    /// When the system knows no such signal.
    pub fn kill(&self, fence: u64, signal: i32, grace_ms: u64) -> Result<(), SpecRefusal> {
        self.shared.kill(fence, validate::signal(signal)?, grace_ms);
        Ok(())
    }

    /// Sets the time at which the warden kills everything, in CLOCK_BOOTTIME milliseconds; 0 for never. Once the
    /// deadline has passed, attempts end as `Lapsed` until the next call, including new ones.
    pub fn set_lease_deadline(&self, boot_ms: u64) {
        self.shared.set_lease_deadline(boot_ms);
    }

    /// Resolves when the warden has ended and what it left behind is killed. The node must then end.
    pub fn gone(&self) -> impl Future<Output = ()> + Send + 'static {
        let mut gone = self.gone.clone();
        async move {
            let _ = gone.wait_for(|gone| *gone).await; // An error means that the agent itself is gone.
        }
    }

    /// Whether the warden answers. If it does not, it is killed, unless it waits for a disk: then no signal would reach
    /// it.
    #[must_use]
    pub fn answers(&self) -> watch::Receiver<bool> {
        self.answers.clone()
    }

    /// Attempts that are not reported as ended.
    #[must_use]
    pub fn running(&self) -> usize {
        self.shared.running()
    }

    /// Those of them that may not run without a lease.
    #[must_use]
    pub fn running_under_lease(&self) -> usize {
        self.shared.running_under_lease()
    }

    /// The warden's process id, for the node's account of its memory.
    #[must_use]
    pub fn warden_pid(&self) -> u32 {
        self.warden_pid
    }

    /// Ends the warden, which kills whatever still runs, and waits until it has.
    pub async fn stop(mut self) {
        drop(self.stop.take());
        let _ = (&mut self.tending).await;
    }
}

impl Drop for ProcessAgent {
    fn drop(&mut self) {
        self.tending.abort(); // Closes the socket, which is how a warden is told to leave.
    }
}

async fn test_separation(settings: &Settings, directories: &Path) -> Separation {
    let Some(wanted) = settings.separation.clone() else { return Separation::none() };
    let directories = directories.to_owned();
    let default_user = settings.default_user.clone();
    let test = move || Separation::test(&wanted, &directories, &default_user);
    let found = tokio::task::spawn_blocking(test).await.expect("testing the machine does not panic");
    if let Err(why) = found.team_uids() {
        tracing::info!(why, "teams get no users of their own on this node");
    }
    if let Some(why) = found.why_no_jobs() {
        tracing::warn!("{why}");
    } else if found.sandboxes_all() {
        tracing::info!(
            "this node can't change users, so every job gets a sandbox, in which it can't read the node's keys"
        );
    } else if found.lacks_landlock() {
        tracing::warn!("jobs of one user can read each other's secrets: the kernel lacks the Landlock of Linux 5.19");
    }
    if let Some(shared) = found.why_one_team() {
        tracing::info!(shared, "this node can't keep teams apart, so it takes only jobs of the team default");
    }
    match found.sandboxes().map(|sandboxes| sandboxes.why_no_images()) {
        Err(why) => tracing::info!(why, "jobs with a sandbox can't run on this node"),
        Ok(Some(why)) => tracing::info!(why, "jobs with an image can't run on this node"),
        Ok(None) => {}
    }
    found
}

fn start_warden(command: &WardenCommand) -> io::Result<(Child, UnixStream)> {
    let flags = SocketFlags::CLOEXEC;
    let (ours, theirs) = rustix::net::socketpair(AddressFamily::UNIX, SocketType::STREAM, flags, None)?;
    let ours = std::os::unix::net::UnixStream::from(ours);
    ours.set_nonblocking(true)?;
    rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?;
    let child = Command::new(&command.program)
        .arg0("quorla")
        .args(&command.arguments)
        .env_clear()
        .envs(command.environment.iter().cloned())
        .stdin(Stdio::from(theirs))
        .stdout(Stdio::null())
        .process_group(0) // A terminal's Ctrl-C is for the node to act on.
        .spawn()?;
    Ok((child, UnixStream::from_std(ours)?))
}

/// Closes the socket, waits for the warden to have killed everything, and kills what it left if it died instead. A
/// warden that has not exited after `patience` is killed.
async fn end_warden(mut child: Child, link: link::Link, patience: Duration) {
    drop(link);
    if timeout(patience, child.wait()).await.is_err() {
        tracing::error!("the warden hangs and is killed");
        let _ = child.start_kill(); // An error means that it has exited by itself.
    }
    match child.wait().await {
        Ok(status) if status.success() => {}
        Ok(status) => tracing::error!(%status, "the warden is gone"),
        Err(error) => tracing::error!(%error, "wait for the warden"),
    }
    aftermath::kill_adopted().await;
}
