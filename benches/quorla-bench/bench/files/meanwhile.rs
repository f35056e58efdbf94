//! What is measured during an upload: the latency of submits, and the memory of all processes.

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use quorla_cli::bench::submit::tomorrow;
use quorla_cli::latencies::Latencies;
use quorla_client::{Client, Options};
use quorla_commands::fault::Fault;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

const SUBMIT_EVERY: Duration = Duration::from_millis(10);
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// Submits at a steady rate. They have their own thread and connection, as another user's would.
pub(super) struct Submits {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<Result<Latencies, Fault>>,
}

/// The resident memory of this process and of the nodes, in KiB: at the start, and the peak since then.
pub(super) struct Growth {
    /// This process comes first.
    pids: Vec<u32>,
    begin: Vec<u64>,
    most: Vec<u64>,
}

impl Submits {
    /// Returns when the first job is accepted.
    pub(super) async fn start(options: Options) -> Self {
        let (stop, stopped) = oneshot::channel();
        let (ready, is_ready) = oneshot::channel();
        let thread = tokio::task::spawn_blocking(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.map_err(|error| Fault::other("start a runtime", error))?.block_on(submit(options, ready, stopped))
        });
        // If it has failed, `finish` says why.
        is_ready.await.ok();
        Self { stop, thread }
    }

    pub(super) async fn finish(self) -> Result<Latencies, Fault> {
        drop(self.stop);
        self.thread.await.map_err(|error| Fault::other("submit jobs", error))?
    }
}

/// A latency counts from when its submit was due, so that a stall is measured in full.
async fn submit(
    options: Options,
    ready: oneshot::Sender<()>,
    mut stopped: oneshot::Receiver<()>,
) -> Result<Latencies, Fault> {
    let client = &Client::connect(options).await?;
    client.submit(tomorrow(client)).await?;
    ready.send(()).ok();
    let mut latencies = Latencies::new();
    let mut open = FuturesUnordered::new();
    let mut ticks = tokio::time::interval(SUBMIT_EVERY);
    loop {
        tokio::select! {
            due = ticks.tick() => open.push(async move { client.submit(tomorrow(client)).await.map(|_| due.elapsed()) }),
            Some(latency) = open.next() => latencies.record(latency?),
            _ = &mut stopped => break,
        }
    }
    while let Some(latency) = open.next().await {
        latencies.record(latency?);
    }
    Ok(latencies)
}

impl Growth {
    pub(super) fn from_now(nodes: Vec<u32>) -> Self {
        let pids: Vec<u32> = std::iter::once(std::process::id()).chain(nodes).collect();
        let begin: Vec<u64> = pids.iter().copied().map(resident_kib).collect();
        Self { pids, most: begin.clone(), begin }
    }

    pub(super) async fn watch(&mut self) -> ! {
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            for (most, pid) in self.most.iter_mut().zip(&self.pids) {
                *most = resident_kib(*pid).max(*most);
            }
        }
    }

    pub(super) fn of_client_mib(&self) -> u64 {
        self.mebibytes().next().unwrap_or(0)
    }

    pub(super) fn of_nodes_mib(&self) -> u64 {
        self.mebibytes().skip(1).max().unwrap_or(0)
    }

    fn mebibytes(&self) -> impl Iterator<Item = u64> {
        self.most.iter().zip(&self.begin).map(|(most, begin)| (most - begin).div_ceil(1024))
    }
}

/// 0 for a process that has ended; the end of a node fails the benchmark anyway.
fn resident_kib(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let kib = |line: &str| line.strip_prefix("VmRSS:")?.split_whitespace().next()?.parse::<u64>().ok();
    status.lines().find_map(kib).unwrap_or(0)
}
