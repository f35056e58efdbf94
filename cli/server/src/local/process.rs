//! Controls one node process: starts, checks, disturbs and stops it.

use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_client::clock::Stopwatch;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_node::config::Config;
use quorla_node::run::accept_copy;
use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use tokio::process::{Child, Command};

use super::ready::Ready;
use super::watch::{Watch, WatchedNode};

/// The signal that isolates a node of a local cluster from the other nodes for a while.
pub const CUT_OFF: Signal = Signal::USR1;

const READY_TIMEOUT: Duration = Duration::from_secs(60);
const STOP_TIMEOUT: Duration = Duration::from_secs(20);
const LOOK_EVERY: Duration = Duration::from_millis(5);

/// A node of a local cluster. It may be running or not.
#[derive(Debug)]
pub struct NodeProcess {
    /// Its name.
    pub name: String,
    /// Its data directory.
    pub data_dir: PathBuf,
    /// Its configuration file.
    pub config: PathBuf,
    /// Its log file, which all starts append to.
    pub log: PathBuf,
    binary: PathBuf,
    /// Whether it starts in a [scope](super::scope) of its own.
    pub(super) has_scope: bool,
    environment: Vec<(String, String)>,
    overrides: Vec<(String, String)>,
    child: Option<Child>,
    ready: Option<Ready>,
    watch: Watch,
    /// Set from when the process is ready until it is stopped or killed on purpose.
    watched: Option<Arc<WatchedNode>>,
}

impl NodeProcess {
    /// A node that does not run yet. Its configuration file must be `cluster.toml` in that directory.
    #[must_use]
    pub fn new(name: &str, directory: &std::path::Path, binary: PathBuf) -> Self {
        Self {
            name: name.to_owned(),
            data_dir: directory.join("data"),
            config: directory.join("cluster.toml"),
            log: directory.join("node.log"),
            binary,
            has_scope: false,
            environment: Vec::new(),
            overrides: Vec::new(),
            child: None,
            ready: None,
            watch: Watch::default(),
            watched: None,
        }
    }

    /// Replaces the environment variables for future starts.
    pub fn environment(&mut self, variables: Vec<(String, String)>) {
        self.environment = variables;
    }

    /// Replaces the program for future starts.
    pub fn program(&mut self, binary: PathBuf) {
        self.binary = binary;
    }

    /// Sets configuration keys for the next start.
    pub(crate) fn overrides(&mut self, overrides: Vec<(String, String)>) {
        self.overrides = overrides;
    }

    /// Sets the watch that notices a crash of this node.
    pub(super) fn set_watch(&mut self, watch: Watch) {
        self.watch = watch;
    }

    /// Its addresses, once it is ready.
    #[must_use]
    pub fn ready(&self) -> Option<&Ready> {
        self.ready.as_ref()
    }

    /// Its process id. `None` if it does not run.
    #[must_use]
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().and_then(Child::id)
    }

    /// Its process id, or an error if it does not run.
    pub fn running_pid(&self) -> Result<u32, Fault> {
        let ended = || {
            let fault = Fault::new(Exit::OTHER, "node_ended", format!("look at the node {}: it has ended", self.name));
            self.watch.with_log(fault, &self.log)
        };
        self.pid().ok_or_else(ended)
    }

    /// Accepts a copied data directory. When a whole local cluster was copied, no node has the original data that the
    /// others could get.
    pub(super) fn accept_copy(&self) -> Result<(), Fault> {
        let attempted = || format!("use the data in {}", self.data_dir.display());
        let failed = |error| Fault::other(attempted(), error);
        if !self.data_dir.join("identity").try_exists().map_err(failed)? {
            return Ok(());
        }
        let text =
            bounded::read_text(&self.config, SETTINGS_BYTES_MAX).map_err(|error| Fault::other(attempted(), error))?;
        let config = Config::parse(&text, &self.config).map_err(|problems| Fault::other(attempted(), problems))?;
        accept_copy(&config).map(|_| ()).map_err(|error| Fault::other(attempted(), error))
    }

    /// Starts the process.
    ///
    /// # Errors
    /// If the process can't be started.
    pub fn start(&mut self) -> Result<(), Fault> {
        let failed = |error: std::io::Error| Fault::other(format!("start the node {}", self.name), error);
        std::fs::create_dir_all(&self.data_dir).map_err(failed)?;
        Ready::clear(&self.data_dir).map_err(failed)?;
        let log = File::options().create(true).append(true).open(&self.log).map_err(failed)?;
        self.let_jobs_pass().map_err(failed)?;
        // Some versions of systemd-run replace variables in the arguments.
        let has_variable = format!("{:?} {:?} {:?}", self.binary, self.config, self.overrides).contains('$');
        let mut command = if self.has_scope && !has_variable {
            super::scope::command(&self.binary)
        } else {
            Command::new(&self.binary)
        };
        command.args(["node", "start", "--config"]).arg(&self.config);
        command.args(["--parent", &std::process::id().to_string()]);
        command.args(self.overrides.iter().flat_map(|(key, value)| ["--set".to_owned(), format!("{key}={value}")]));
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("QUORLA")) {
            command.env_remove(name);
        }
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        command.stdin(Stdio::null()).stdout(log.try_clone().map_err(failed)?).stderr(log);
        // A process group of its own: Ctrl-C stops the parent, which stops the nodes one by one.
        command.process_group(0).kill_on_drop(true);
        self.child = Some(command.spawn().map_err(failed)?);
        self.ready = None;
        Ok(())
    }

    /// Root can run jobs as other users, who must pass the node's directory to reach theirs. The keys and the data are in
    /// private directories of their own.
    fn let_jobs_pass(&self) -> std::io::Result<()> {
        let Some(directory) = self.config.parent().filter(|_| rustix::process::geteuid().is_root()) else {
            return Ok(());
        };
        let set_mode = |path: &std::path::Path, mode| std::fs::set_permissions(path, Permissions::from_mode(mode));
        if directory.metadata()?.permissions().mode() & 0o777 == 0o700 {
            set_mode(&self.config, 0o600)?;
            set_mode(&self.log, 0o600)?;
            set_mode(&self.data_dir, 0o700)?;
            set_mode(directory, 0o711)?;
        }
        Ok(())
    }

    /// Waits until the node is ready.
    ///
    /// # Errors
    /// If it ends or takes longer than a minute, with the end of its log.
    pub async fn wait_ready(&mut self) -> Result<&Ready, Fault> {
        let since = Stopwatch::start();
        loop {
            let ready = Ready::read(&self.data_dir).filter(|ready| Some(ready.pid) == self.pid());
            if let Some((ready, pid)) = ready.zip(self.kernel_pid()) {
                self.watched =
                    Some(self.watch.add(WatchedNode { name: self.name.clone(), pid, log: self.log.clone() }));
                return Ok(self.ready.insert(ready));
            }
            let ended = self.child.as_mut().and_then(|child| child.try_wait().ok().flatten());
            if let Some(status) = ended {
                return Err(self.not_ready(format!("it ended with {status}")));
            }
            if self.child.is_none() || since.elapsed() > READY_TIMEOUT {
                return Err(self.not_ready("it is not ready in time".to_owned()));
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// Kills the process at once, as a power cut would, and waits for its end.
    ///
    /// # Errors
    /// If the signal can't be sent.
    pub async fn kill(&mut self) -> Result<(), Fault> {
        self.watched = None;
        if let Some(mut child) = self.child.take() {
            child.kill().await.map_err(|error| Fault::other(format!("kill the node {}", self.name), error))?;
        }
        Ok(())
    }

    /// Freezes the process (SIGSTOP), and blocks until it has stopped. On a busy machine, its threads work on for a moment.
    ///
    /// # Errors
    /// If the signal can't be sent, or if it does not run.
    pub fn freeze(&self) -> Result<(), Fault> {
        self.signal(Signal::STOP)?;
        let pid = self.kernel_pid().expect("it has just got a signal");
        let options = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        let stopped = retry_on_intr(|| waitid(WaitId::Pid(pid), options));
        stopped.map(drop).map_err(|error| Fault::other(format!("freeze the node {}", self.name), error))
    }

    /// Resumes the frozen process (SIGCONT).
    ///
    /// # Errors
    /// If the signal can't be sent, or if it does not run.
    pub fn thaw(&self) -> Result<(), Fault> {
        self.signal(Signal::CONT)
    }

    /// Makes the node refuse the other nodes for twice its lease.
    ///
    /// # Errors
    /// If the signal can't be sent, or if it does not run.
    pub fn cut_off(&self) -> Result<(), Fault> {
        self.signal(CUT_OFF)
    }

    /// Asks the process to stop, resumes it if it is frozen, and waits. Kills it after twenty seconds.
    ///
    /// # Errors
    /// If the signal can't be sent, or if the process had to be killed.
    pub async fn stop(&mut self) -> Result<(), Fault> {
        self.stop_by(Signal::TERM).await
    }

    /// Like [`NodeProcess::stop`], but if the whole cluster stops, the node has no other node to hand anything over to.
    ///
    /// # Errors
    /// Like [`NodeProcess::stop`].
    pub async fn stop_with_cluster(&mut self) -> Result<(), Fault> {
        self.stop_by(Signal::QUIT).await
    }

    async fn stop_by(&mut self, signal: Signal) -> Result<(), Fault> {
        self.watched = None;
        if self.pid().is_none() {
            return Ok(());
        }
        self.signal(signal)?;
        // A frozen process would not handle the signal.
        self.thaw()?;
        let child = self.child.as_mut().expect("a process with an id is a child");
        match tokio::time::timeout(STOP_TIMEOUT, child.wait()).await {
            Ok(_) => {
                self.child = None;
                Ok(())
            }
            Err(_) => {
                self.kill().await?;
                Err(self.not_ready("it did not stop in time and was killed".to_owned()))
            }
        }
    }

    /// Waits until the process ends by itself. Returns its id and how it ended. Waits forever if it does not run.
    pub(super) async fn ended(&mut self) -> (u32, std::io::Result<ExitStatus>) {
        let (Some(pid), Some(child)) = (self.pid(), self.child.as_mut()) else {
            return std::future::pending().await;
        };
        let ended = child.wait().await;
        self.child = None;
        (pid, ended)
    }

    /// Whether the process runs.
    pub fn runs(&mut self) -> bool {
        let ended = self.child.as_mut().is_none_or(|child| !matches!(child.try_wait(), Ok(None)));
        if ended {
            self.child = None;
        }
        !ended
    }

    fn signal(&self, signal: Signal) -> Result<(), Fault> {
        let attempted = || format!("send signal {} to the node {}", signal.as_raw(), self.name);
        let pid = self.kernel_pid().ok_or_else(|| Fault::other(attempted(), "it does not run"))?;
        kill_process(pid, signal).map_err(|error| Fault::other(attempted(), error))
    }

    fn kernel_pid(&self) -> Option<Pid> {
        self.pid().and_then(|pid| i32::try_from(pid).ok()).and_then(Pid::from_raw)
    }

    fn not_ready(&self, reason: String) -> Fault {
        self.watch.with_log(Fault::other(format!("run the node {}", self.name), reason), &self.log)
    }
}
