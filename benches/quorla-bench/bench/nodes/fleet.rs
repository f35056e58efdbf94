//! Starts and queries the processes that host light nodes. Each of them ends when this process does.

use std::fs::File;
use std::io;
use std::iter::Sum;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use quorla_client::bounded;
use quorla_commands::fault::Fault;
use quorla_node::run::Leases;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::time::timeout;

use super::host::Order;

/// A longer log is not shown.
const LOG_BYTES_MAX: usize = 16 << 20;
const LOG_LINES_SHOWN: usize = 5;
/// Timeout for one answer. The first answer comes when all nodes of the process have joined, the second when they have
/// started.
const ANSWER_MAX: Duration = Duration::from_secs(600);
/// How long to wait for the exit of a process that has closed its output.
const EXIT_MAX: Duration = Duration::from_secs(5);

/// Dropping it kills the processes.
pub(super) struct Fleet {
    hosts: Vec<Host>,
    /// What the processes have reported since [`Self::take_leases`].
    leases: Leases,
}

struct Host {
    process: Child,
    input: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
    log: PathBuf,
}

impl Fleet {
    /// Starts a process for each order, and returns when all nodes have their certificates. They start at the first call of
    /// [`Self::leases_held`].
    pub(super) async fn join(orders: &[Order], logs: &Path) -> Result<Self, Fault> {
        let start = |number| Host::start(logs.join(format!("light-{number}.log")));
        let mut hosts = (1..=orders.len()).map(start).collect::<Result<Vec<Host>, Fault>>()?;
        let line = |order| serde_json::to_string(order).map_err(|error| Fault::other("start light nodes", error));
        let lines = orders.iter().map(line).collect::<Result<Vec<String>, Fault>>()?;
        try_join_all(hosts.iter_mut().zip(&lines).map(|(host, line)| host.ask(line))).await?;
        Ok(Self { hosts, leases: Leases::default() })
    }

    /// How many nodes have a lease now.
    pub(super) async fn leases_held(&mut self) -> Result<u64, Fault> {
        // No question is abandoned after an error, or its answer would be read as the answer to the next one.
        let answers = join_all(self.hosts.iter_mut().map(|host| host.ask(""))).await;
        let mut leases = Leases { held: 0, ..self.leases };
        for answer in answers {
            leases = leases.and(answer?);
        }
        self.leases = leases;
        Ok(leases.held)
    }

    /// The reports about all leases since the last call.
    pub(super) async fn take_leases(&mut self) -> Result<Leases, Fault> {
        self.leases_held().await?;
        Ok(std::mem::take(&mut self.leases))
    }

    /// Adds up what the processes use. `read` gets the id of each.
    pub(super) fn sum<T: Sum>(&self, read: fn(u32) -> io::Result<T>) -> Result<T, Fault> {
        let sum: io::Result<T> = self.hosts.iter().filter_map(|host| host.process.id()).map(read).sum();
        sum.map_err(|error| Fault::other("look at the light nodes", error))
    }

    /// Kills the processes, and waits for them, so that none writes a file while their directory is removed.
    pub(super) async fn stop(mut self) {
        // It fails only for a process that has ended already.
        join_all(self.hosts.iter_mut().map(|host| host.process.kill())).await;
    }
}

impl Host {
    fn start(log: PathBuf) -> Result<Self, Fault> {
        let failed = |error| Fault::other("start a process for light nodes", error);
        let mut command = Command::new(std::env::current_exe().map_err(failed)?);
        command.args(["nodes", "--host"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        // A process group of its own: Ctrl-C stops the benchmark, which kills this process.
        command.stderr(File::create(&log).map_err(failed)?).process_group(0).kill_on_drop(true);
        let mut process = command.spawn().map_err(failed)?;
        let input = process.stdin.take().expect("it is a pipe");
        let output = BufReader::new(process.stdout.take().expect("it is a pipe")).lines();
        Ok(Self { process, input, output, log })
    }

    async fn ask(&mut self, line: &str) -> Result<Leases, Fault> {
        let exchange = async {
            self.input.write_all(format!("{line}\n").as_bytes()).await.ok()?;
            serde_json::from_str::<Leases>(&self.output.next_line().await.ok()??).ok()
        };
        let is_silent = match timeout(ANSWER_MAX, exchange).await {
            Ok(Some(leases)) => return Ok(leases),
            Ok(None) => false,
            Err(_) => true,
        };
        if is_silent || timeout(EXIT_MAX, self.process.wait()).await.is_err() {
            // Later questions then fail at once.
            let _ = self.process.kill().await;
        }
        let why = match self.process.try_wait() {
            Ok(Some(status)) if !is_silent => format!("one of their processes has ended ({status})"),
            _ => format!("one of their processes has not answered for {} s", ANSWER_MAX.as_secs()),
        };
        let log = bounded::read_text(&self.log, LOG_BYTES_MAX).unwrap_or_default();
        let mut details: Vec<String> = log.lines().rev().take(LOG_LINES_SHOWN).map(str::to_owned).collect();
        details.reverse();
        Err(Fault { details, ..Fault::other("ask the light nodes", why) })
    }
}
