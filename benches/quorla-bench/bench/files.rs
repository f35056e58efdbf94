//! The files workload: one large upload while jobs are submitted, the start of a changed project, and an array with files.

pub(super) mod content;
mod meanwhile;

use std::path::Path;
use std::time::Duration;

use clap::Args;
use quorla_cli::bench::BenchClusterFlags;
use quorla_cli::bench::measured::Measured;
use quorla_cli::figures::{Amount, Bound, Figures};
use quorla_cli::local::LocalCluster;
use quorla_cli::results::Results;
use quorla_client::clock::Stopwatch;
use quorla_client::{ArrayRequest, Client, JobRequest, JobState, Transfer};
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;
use quorla_definitions::value::bytes;

use content::MIB;
use meanwhile::{Growth, Submits};

pub(super) const EXAMPLES: &str = "Examples:\n  quorla-bench files\n  quorla-bench files --size 10GiB -o json\n\n\
    One file of random bytes is read, hashed and uploaded, until all voters have synced it. The floor is how fast this machine \
    hashes, writes and syncs as many copies as there are voters; the goal is half of that. Meanwhile 100 jobs per second are \
    submitted, and the memory of the client and of each node is watched. It needs room for the file and for all copies.\n\n\
    Then one file of a project is changed, and the time from reading the project to the end of its job is measured. \
    Finally an array runs in one set, which no node may fetch twice. Two more nodes without the ledger take part.";

/// Nodes without the ledger, which must fetch the files of their jobs.
pub(super) const WORKERS: usize = 2;

const RATIO_GOAL: f64 = 0.5;
const GROWTH_MIB_GOAL: u64 = 100;
const SUBMIT_P99_MS_GOAL: f64 = 100.0;
const START_MS_GOAL: f64 = 1_000.0;
const START_ROUNDS: u64 = 5;
const SMALL_FILE_BYTES: u64 = 4096;
const ARRAY_FILES: u64 = 10;
const COPY_WAIT: Duration = Duration::from_secs(60);
const COPY_LOOK_EVERY: Duration = Duration::from_millis(20);
const FETCHES: &str = "quorla_file_sets_fetched_total";

#[derive(Debug, Args)]
pub(crate) struct FilesWorkload {
    #[command(flatten)]
    pub(super) place: BenchClusterFlags,
    /// Size of the large file, rounded up to whole MiB
    #[arg(long, default_value = "1GiB", value_parser = bytes, value_name = "SIZE")]
    size: u64,
    /// Number of files in the project
    #[arg(long, default_value_t = 2_000, value_parser = between::<u64>(1, 500_000), value_name = "N")]
    project_files: u64,
    /// Number of tasks in the array
    #[arg(long, default_value_t = 1_000, value_parser = between::<u32>(1, 1_000_000))]
    tasks: u32,
}

impl FilesWorkload {
    pub(super) fn mebibytes(&self) -> u64 {
        self.size.div_ceil(MIB).max(1)
    }
}

pub(super) async fn measure(cluster: &LocalCluster, terms: &FilesWorkload, output: &Output) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let source = tempfile::tempdir_in(cluster.directory()).map_err(|error| Fault::other("make the files", error))?;
    let mut measured = upload(cluster, &client, &source.path().join("large"), terms.mebibytes(), output).await?;
    output.say(format!("running a project of {} files", terms.project_files));
    project(&client, &source.path().join("project"), terms.project_files, &mut measured.figures).await?;
    output.say(format!("running {} tasks", terms.tasks));
    array(cluster, &client, &source.path().join("array"), terms.tasks, &mut measured.figures).await?;
    Ok(measured)
}

async fn upload(
    cluster: &LocalCluster,
    client: &Client,
    file: &Path,
    mebibytes: u64,
    output: &Output,
) -> Result<Measured, Fault> {
    output.say(format!("writing and uploading {mebibytes} MiB"));
    content::write(file, mebibytes * MIB).await?;
    let submits = Submits::start(cluster.options()).await;
    let nodes = cluster.nodes().iter().map(|node| node.running_pid()).collect::<Result<Vec<u32>, Fault>>()?;
    let mut growth = Growth::from_now(nodes);
    let since = Stopwatch::start();
    let uploading = async {
        let files = client.upload(file).await?;
        let acknowledged = since.elapsed();
        until_all_voters_have_all(client, acknowledged).await.map(|()| (files, acknowledged))
    };
    let (files, acknowledged) = tokio::select! {
        uploaded = uploading => uploaded?,
        never = growth.watch() => match never {},
    };
    let elapsed = since.elapsed();
    let latencies = submits.finish().await?;
    let mut measured = Measured::new("files", "MiB uploaded", mebibytes, elapsed);
    measured.ratio_goal = Some(RATIO_GOAL);
    let figures = &mut measured.figures;
    figures.tell("acknowledged_ms", "until a majority had it", Amount::time(acknowledged));
    figures.tell("copied_ms", "until all voters had it", Amount::time(elapsed));
    let goal = Some(Bound::AtMost(Amount::Mib(GROWTH_MIB_GOAL)));
    figures.aim("client_growth_mib", "growth of the client", Amount::Mib(growth.of_client_mib()), goal);
    figures.aim("node_growth_mib", "largest growth of a node", Amount::Mib(growth.of_nodes_mib()), goal);
    figures.tell("submit_count", "submits meanwhile", Amount::Count(latencies.count()));
    figures.spread("submit_", "a submit", &latencies, Some(("p99", SUBMIT_P99_MS_GOAL)));
    // The download verifies each piece against its hash.
    let list = client.file_list(files.digest).await?;
    let since = Stopwatch::start();
    client.copy_file(files.digest, list.entries()[0].clone(), std::io::sink(), &Transfer::default()).await?;
    let per_s = quorla_cli::figures::per_s(list.bytes() / MIB, since.elapsed());
    figures.tell("download_per_s", "MiB downloaded per second", Amount::PerSecond(per_s));
    Ok(measured)
}

/// An upload returns when a majority has stored it. The other voters get the upload's duration plus one minute.
pub(super) async fn until_all_voters_have_all(client: &Client, taken: Duration) -> Result<(), Fault> {
    let since = Stopwatch::start();
    loop {
        let voters = client.files_status().await?.voters;
        let Some(behind) = voters.iter().find(|voter| voter.sets_missing != Some(0)) else { return Ok(()) };
        if since.elapsed() > taken + COPY_WAIT {
            return Err(Fault::other("copy the files to all voters", format!("{} still lacks some", behind.node)));
        }
        tokio::time::sleep(COPY_LOOK_EVERY).await;
    }
}

async fn project(client: &Client, directory: &Path, files: u64, figures: &mut Figures) -> Result<(), Fault> {
    content::write_small(directory, files, SMALL_FILE_BYTES).await?;
    let run = async |round: u64| -> Result<Duration, Fault> {
        let failed = |error| Fault::other("change a file", error);
        std::fs::write(directory.join("round"), format!("{round}\n")).map_err(failed)?;
        let since = Stopwatch::start();
        let job = JobRequest::new(["grep", "-qx", &round.to_string(), "round"]).queue("bench");
        let ended = client.run(job.files(client.upload(directory).await?)).await?;
        match ended.state {
            JobState::Succeeded => Ok(since.elapsed()),
            state => Err(Fault::other("run the project", format!("its job {} is {state}", ended.id))),
        }
    };
    figures.tell("project_first_ms", "the project's first job", Amount::time(run(0).await?));
    let mut times = Vec::new();
    for round in 1..=START_ROUNDS {
        times.push(run(round).await?);
    }
    times.sort_unstable();
    let goal = Some(Bound::AtMost(Amount::Ms(START_MS_GOAL)));
    figures.aim("project_changed_ms", "with one file changed, median", Amount::time(times[times.len() / 2]), goal);
    figures.tell("project_changed_max_ms", "with one file changed, max", Amount::time(times[times.len() - 1]));
    Ok(())
}

async fn array(
    cluster: &LocalCluster,
    client: &Client,
    directory: &Path,
    tasks: u32,
    figures: &mut Figures,
) -> Result<(), Fault> {
    content::write_small(directory, ARRAY_FILES, SMALL_FILE_BYTES).await?;
    // A late fetch of an earlier set must not be counted.
    until_all_voters_have_all(client, Duration::ZERO).await?;
    let before = fetches(cluster).await?;
    let job = JobRequest::new(["test", "-s", "0/0"]).queue("bench").files(client.upload(directory).await?);
    let since = Stopwatch::start();
    let array = client.submit_array(ArrayRequest::range(job, 0, tasks - 1)).await?.job_id;
    client.wait(array, None).await?;
    figures.tell("array_ms", "the array", Amount::time(since.elapsed()));
    let results = Results::read(client, (0..tasks).filter_map(|index| array.task(index))).await?;
    results.tell(figures, u64::from(tasks), "tasks");
    let fetched: Vec<u64> =
        fetches(cluster).await?.iter().zip(before).map(|(now, before)| now.saturating_sub(before)).collect();
    figures.tell("array_fetches", "fetches of its set", Amount::Count(fetched.iter().sum()));
    let most = Amount::Count(fetched.into_iter().max().unwrap_or(0));
    figures.must("array_fetches_max", "most fetches by one node", most, Bound::AtMost(Amount::Count(1)));
    Ok(())
}

/// How many sets each node has fetched, from its metrics.
async fn fetches(cluster: &LocalCluster) -> Result<Vec<u64>, Fault> {
    let mut counts = Vec::new();
    for node in cluster.nodes() {
        counts.push(node.counter(FETCHES).await?);
    }
    Ok(counts)
}
