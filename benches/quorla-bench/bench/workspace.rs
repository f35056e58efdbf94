//! The workspace workload: what a large workspace adds to a job that changes one file, on a node that had it before.

use std::time::Duration;

use clap::Args;
use quorla_cli::bench::BenchClusterFlags;
use quorla_cli::bench::measured::Measured;
use quorla_cli::figures::{Amount, Bound};
use quorla_cli::latencies::Latencies;
use quorla_cli::local::LocalCluster;
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, JobRequest};
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;

use super::files::content::write_small;

pub(super) const EXAMPLES: &str = "Example:\n  quorla-bench workspace --files 30000 -o json\n\n\
    The first job fills a workspace with files of 10,000 bytes. In each round, one job appends a line to a file of the \
    workspace, and one does the same without a workspace. Each is timed from its submit to its end, so its start and its \
    save are both included. The goal for the difference of the medians is 2 s.";
const NAME: &str = "bench";
const FILE_BYTES: u64 = 10_000;
const ADDED_MS_GOAL: f64 = 2_000.0;

#[derive(Debug, Args)]
pub(crate) struct WorkspaceWorkload {
    #[command(flatten)]
    pub(super) place: BenchClusterFlags,
    /// Number of files
    #[arg(long, default_value_t = 30_000, value_parser = between::<u32>(1, 400_000))]
    files: u32,
    /// Number of jobs of each kind
    #[arg(long, default_value_t = 10, value_parser = between::<u32>(1, 1_000))]
    rounds: u32,
}

pub(super) async fn measure(
    cluster: &LocalCluster,
    terms: &WorkspaceWorkload,
    output: &Output,
) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    // All jobs run on the first node.
    for node in cluster.nodes().iter().skip(1) {
        client.drain_node(&node.name, None).await?;
    }
    output.say(format!("filling a workspace with {} files", terms.files));
    let directory = tempfile::tempdir().map_err(|error| Fault::other("make a temporary directory", error))?;
    write_small(directory.path(), terms.files.into(), FILE_BYTES).await?;
    let files = client.upload(directory.path()).await?.digest;
    let append = || JobRequest::new(["sh", "-c", "mkdir -p 0 && echo line >> 0/0"]);
    let first = run(&client, append().workspace(NAME).files(files)).await?;
    let mut plain = Latencies::new();
    let mut in_workspace = Latencies::new();
    let since = Stopwatch::start();
    for _ in 0..terms.rounds {
        plain.record(run(&client, append()).await?);
        in_workspace.record(run(&client, append().workspace(NAME)).await?);
    }
    let mut measured = Measured::new("workspace", "jobs", plain.count() + in_workspace.count(), since.elapsed());
    let figures = &mut measured.figures;
    figures.tell("first_ms", "the first job, which gets and saves all files", Amount::time(first));
    figures.tell("plain_ms", "a job without a workspace, p50", Amount::Ms(plain.ms(0.5)));
    figures.tell("workspace_ms", "a job that changes one file of it, p50", Amount::Ms(in_workspace.ms(0.5)));
    let added = Amount::Ms(in_workspace.ms(0.5) - plain.ms(0.5));
    figures.aim("added_ms", "more than without", added, Some(Bound::AtMost(Amount::Ms(ADDED_MS_GOAL))));
    let newest = client.files_name(NAME).await?.versions.first().map_or(0, |newest| newest.version);
    let expected = Bound::AtLeast(Amount::Count(u64::from(terms.rounds) + 1));
    figures.must("versions", "versions that were saved", Amount::Count(newest.into()), expected);
    Ok(measured)
}

async fn run(client: &Client, job: JobRequest) -> Result<Duration, Fault> {
    let since = Stopwatch::start();
    super::sandbox::run(client, &job).await.map(|()| since.elapsed())
}
