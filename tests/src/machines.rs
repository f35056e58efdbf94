//! Machines as an administrator has them: each with an address, a configuration and a directory of its own, and nothing but the
//! documented commands to make a cluster of them.

use std::fs::File;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use quorla_cli::local::Ready;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::binary;
use crate::command::quorla;
use crate::eventually::eventually;
use crate::held_clock::HeldClock;
use crate::http;
use crate::trial::show_log;

/// Machines of one test process: so many addresses are its own.
const MACHINES_MAX: u32 = 4;
/// Each has an address of its own, and so all ports of it.
const PORT: u16 = 7710;

/// Machines that an administrator joins into a cluster with the documented commands. Dropped, it kills what runs; in a red
/// test it shows the ends of the logs first.
pub struct Machines {
    /// The program for commands, and for nodes that are started from now on. At first it is the program under test.
    pub program: PathBuf,
    /// Their wall clock, if it is not the machine's.
    pub clock: Option<HeldClock>,
    machines: Vec<Machine>,
    root: TempDir,
}

struct Machine {
    name: String,
    directory: PathBuf,
    node: Option<Child>,
}

/// What a command said, and how it ended.
#[derive(Clone, Debug)]
pub struct Said {
    /// The exit code.
    pub code: Option<i32>,
    /// Data.
    pub stdout: String,
    /// Words for people.
    pub stderr: String,
}

impl Said {
    /// What it printed, without blanks around it.
    ///
    /// # Panics
    /// When it failed.
    pub fn done(&self) -> String {
        assert_eq!(self.code, Some(0), "{self:?}");
        self.stdout.trim().to_owned()
    }

    /// It ended with this code and said these words.
    ///
    /// # Panics
    /// When it did not.
    pub fn refused(&self, code: i32, words: &[&str]) {
        assert_eq!(self.code, Some(code), "{self:?}");
        words.iter().for_each(|words| assert!(self.stderr.contains(words), "{words:?} is missing: {self:?}"));
    }
}

impl Machines {
    /// Without machines.
    ///
    /// # Panics
    /// When there is no room for it.
    #[must_use]
    pub fn empty() -> Self {
        let root = tempfile::tempdir().expect("a temporary directory");
        Self { program: binary::quorla(), clock: None, machines: Vec::new(), root }
    }

    /// Adds a machine with the smallest configuration that a node can have there, and these lines more.
    ///
    /// # Panics
    /// When it is one too many, or can't be written.
    pub fn add(&mut self, name: &str, more: &str) -> usize {
        let position = self.machines.len();
        let directory = self.root.path().join(format!("machine-{position}"));
        std::fs::create_dir(&directory).expect("a new machine has a directory");
        let data = directory.join("data");
        let address = address(position);
        let text = format!(
            "[node]\nname = {name:?}\ndata_dir = {data:?}\nbind = \"{address}:{PORT}\"\nlabels = {{ machine = {name:?} }}\n\
             [http]\nbind = \"{address}:7711\"\n[disk]\nlow_bytes = \"1GiB\"\ncritical_bytes = \"512MiB\"\nballast = \"0B\"\n{more}"
        );
        std::fs::write(directory.join("cluster.toml"), text).expect("the configuration is written");
        self.machines.push(Machine { name: name.to_owned(), directory, node: None });
        position
    }

    /// Where a machine's node has its keys and its data.
    #[must_use]
    pub fn directory(&self, position: usize) -> &Path {
        &self.machines[position].directory
    }

    /// Where clients find a machine's node.
    #[must_use]
    pub fn address(&self, position: usize) -> String {
        format!("{}:{PORT}", address(position))
    }

    /// A machine's configuration.
    #[must_use]
    pub fn config(&self, position: usize) -> String {
        self.directory(position).join("cluster.toml").display().to_string()
    }

    /// A machine's keys.
    #[must_use]
    pub fn keys(&self, position: usize) -> PathBuf {
        self.directory(position).join("keys")
    }

    /// A machine's node, while it runs.
    ///
    /// # Panics
    /// When it was not started, or has ended and that was seen.
    #[must_use]
    pub fn pid(&self, position: usize) -> Pid {
        let pid = self.machines[position].node.as_ref().and_then(Child::id);
        pid.and_then(|pid| Pid::from_raw(i32::try_from(pid).ok()?)).expect("it runs")
    }

    /// Whether a machine's node answers.
    pub async fn answers(&self, position: usize) -> bool {
        http::get(&format!("{}:7711", address(position)), "/healthz").await.is_some()
    }

    /// `quorla` with these arguments, by a user who has no other cluster.
    ///
    /// # Panics
    /// When it can't be run.
    pub async fn run(&self, arguments: &[&str]) -> Said {
        self.run_with(arguments, &[]).await
    }

    /// The same with more variables in the environment.
    ///
    /// # Panics
    /// When it can't be run.
    pub async fn run_with(&self, arguments: &[&str], environment: &[(&str, &str)]) -> Said {
        let mut command = self.command(arguments);
        let output = command.envs(environment.iter().copied()).output().await.expect("quorla runs");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Said { code: output.status.code(), stdout: text(&output.stdout), stderr: text(&output.stderr) }
    }

    /// Starts a machine's node with these arguments more, and waits until it serves.
    ///
    /// # Panics
    /// When it ends instead.
    pub async fn start(&mut self, position: usize, more: &[&str]) {
        self.spawn(position, more);
        self.machines[position].until_it_serves().await;
    }

    /// Starts the nodes of all machines at once, because none of several voters serves alone.
    ///
    /// # Panics
    /// When one ends instead.
    pub async fn start_all(&mut self, more: &[&str]) {
        (0..self.machines.len()).for_each(|position| self.spawn(position, more));
        for machine in &mut self.machines {
            machine.until_it_serves().await;
        }
    }

    /// Ends a machine's node with SIGKILL.
    ///
    /// # Panics
    /// When it does not run.
    pub async fn kill_node(&mut self, position: usize) {
        self.machines[position].node.take().expect("it runs").kill().await.expect("a child takes signals");
    }

    /// Stops a machine's node in order.
    ///
    /// # Panics
    /// When it does not stop by itself.
    pub async fn stop_node(&mut self, position: usize) {
        if self.machines[position].node.is_none() {
            return;
        }
        kill_process(self.pid(position), Signal::TERM).expect("a child takes signals");
        let mut node = self.machines[position].node.take().expect("it is there");
        assert!(node.wait().await.expect("a child").success());
    }

    /// Stops all nodes.
    ///
    /// # Panics
    /// When one does not stop by itself.
    pub async fn stop(mut self) {
        for position in (0..self.machines.len()).rev() {
            self.stop_node(position).await;
        }
    }

    fn spawn(&mut self, position: usize, more: &[&str]) {
        let config = self.config(position);
        let arguments = [&["node", "start", "--config", &config], more].concat();
        let mut command = self.command(&arguments);
        let machine = &mut self.machines[position];
        let log = File::options().create(true).append(true).open(machine.log()).expect("a log");
        command.stdout(log.try_clone().expect("a log")).stderr(log).process_group(0);
        machine.node = Some(command.spawn().expect("a node starts"));
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = quorla(&self.program, arguments, &self.root.path().join("home"));
        // The jobs of tests use their private directories.
        command.env("QUORLA__RESOURCES__RUN_AS_DEFAULT", "");
        command.envs(self.clock.as_ref().map(HeldClock::variable));
        command
    }
}

impl Machine {
    async fn until_it_serves(&mut self) {
        let node = self.node.as_mut().expect("it was started");
        let data = self.directory.join("data");
        eventually("the node serves", async || {
            assert_eq!(node.try_wait().expect("a child"), None, "the node ended");
            Ready::read(&data).filter(|ready| Some(ready.pid) == node.id())
        })
        .await;
    }

    fn log(&self) -> PathBuf {
        Path::new(&self.directory).join("node.log")
    }
}

/// An address of the loopback network that no other process uses, so that ports need not be searched for.
fn address(position: usize) -> Ipv4Addr {
    let position = u32::try_from(position).ok().filter(|position| *position < MACHINES_MAX).expect("few machines");
    let [_, high, middle, low] = (std::process::id() * MACHINES_MAX + position).to_be_bytes();
    Ipv4Addr::new(127, high, middle, low)
}

impl Drop for Machines {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.machines.iter().for_each(|machine| show_log(&machine.name, &machine.log()));
        }
    }
}
