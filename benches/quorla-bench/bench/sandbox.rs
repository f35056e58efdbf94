//! The sandbox workload: what a sandbox, an image that the node has already, and a list of hosts add to the time of a job.

mod download;

use clap::Args;
use quorla_cli::bench::BenchClusterFlags;
use quorla_cli::bench::measured::Measured;
use quorla_cli::figures::{Amount, Bound};
use quorla_cli::latencies::Latencies;
use quorla_cli::local::{LocalCluster, write_image};
use quorla_client::clock::Stopwatch;
use quorla_client::limits::IMAGES_LABEL;
use quorla_client::{AllowedHost, Client, JobRequest, JobState, Network};
use quorla_commands::fault::Fault;
use quorla_commands::number::between;

use super::spawn::PROGRAM;
pub(super) use download::overrides;

pub(super) const EXAMPLES: &str = "Example:\n  quorla-bench sandbox --nodes 1 --rounds 200 -o json\n\n\
    The jobs are /bin/true, one at a time, and each is timed from its submit to its end. In each round, one job runs \
    without a sandbox, one with, one without a network, one with a list of hosts, and two in an image that \
    has only this program. The report has the medians, and their differences. The goals are 20 ms for a sandbox, 30 ms with \
    a list of hosts, and 50 ms for an image.\n\n\
    Then curl, if it is installed, downloads from a server on loopback: directly, through a tunnel of the proxy, and as \
    plain HTTP through the proxy.";
const SANDBOX_MS_GOAL: f64 = 20.0;
const HOSTS_MS_GOAL: f64 = 30.0;
const IMAGE_MS_GOAL: f64 = 50.0;

#[derive(Debug, Args)]
pub(crate) struct SandboxWorkload {
    #[command(flatten)]
    pub(super) place: BenchClusterFlags,
    /// Number of jobs of each kind
    #[arg(long, default_value_t = 200, value_parser = between::<u32>(1, 100_000))]
    rounds: u32,
    /// Size of the download in MiB
    #[arg(long, value_name = "MIB", default_value_t = 1_024, value_parser = between::<u32>(1, 8_192))]
    download: u32,
}

/// One kind of job, and how long it takes.
struct Kind {
    /// In the names of its figures.
    name: &'static str,
    words: &'static str,
    job: JobRequest,
    /// The goal for the time that this kind adds to a plain job.
    goal_ms: Option<f64>,
    latencies: Latencies,
}

pub(super) async fn measure(cluster: &LocalCluster, terms: &SandboxWorkload) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let mut kinds = kinds(&client).await?;
    let since = Stopwatch::start();
    for _ in 0..terms.rounds {
        for kind in &mut kinds {
            let since = Stopwatch::start();
            run(&client, &kind.job).await?;
            kind.latencies.record(since.elapsed());
        }
    }
    let count = kinds.iter().map(|kind| kind.latencies.count()).sum();
    let mut measured = Measured::new("sandbox", "jobs", count, since.elapsed());
    let plain_ms = kinds[0].latencies.ms(0.5);
    for Kind { name, words, goal_ms, latencies, .. } in &kinds {
        let median_ms = latencies.ms(0.5);
        measured.figures.tell(&format!("{name}_ms"), &format!("a job {words}, p50"), Amount::Ms(median_ms));
        if let Some(goal_ms) = goal_ms {
            let goal = Some(Bound::AtMost(Amount::Ms(*goal_ms)));
            measured.figures.aim(
                &format!("{name}_added_ms"),
                "more than without",
                Amount::Ms(median_ms - plain_ms),
                goal,
            );
        }
    }
    download::measure(&client, terms.download, &mut measured.figures).await?;
    Ok(measured)
}

/// The plain one comes first. Some jobs run in the image first, so that nodes unpack it.
async fn kinds(client: &Client) -> Result<[Kind; 6], Fault> {
    let failed = |error| Fault::other("make an image of this machine's programs", error);
    let directory = tempfile::tempdir().map_err(failed)?;
    write_image(directory.path(), &[PROGRAM], &[]).map_err(failed)?;
    let plain = || JobRequest::new([PROGRAM]);
    let in_image = plain().image(client.upload(directory.path()).await?.digest.into());
    let nodes = client.nodes().await?;
    if nodes.iter().any(|node| !node.labels.contains_key(IMAGES_LABEL)) {
        return Err(
            Fault::other("measure sandboxes", "this machine can't make them with images").hint("Run quorla doctor.")
        );
    }
    for _ in 0..2 * nodes.len() {
        run(client, &in_image).await?;
    }
    let host: AllowedHost = "example.com".parse().expect("it is a name");
    let kind = |name, words, job, goal_ms| Kind { name, words, job, goal_ms, latencies: Latencies::new() };
    Ok([
        kind("plain", "without a sandbox", plain(), None),
        kind("sandbox", "in a sandbox on the host", plain().sandbox().network(Network::Host), Some(SANDBOX_MS_GOAL)),
        kind("no_network", "without a network", plain().network(Network::None), Some(SANDBOX_MS_GOAL)),
        kind("hosts", "with a list of hosts", plain().hosts([host.clone()]), Some(HOSTS_MS_GOAL)),
        kind("image", "in an image", in_image.clone(), Some(IMAGE_MS_GOAL)),
        kind("image_hosts", "in an image, with hosts", in_image.hosts([host]), Some(HOSTS_MS_GOAL)),
    ])
}

/// Runs a job that must succeed.
pub(super) async fn run(client: &Client, job: &JobRequest) -> Result<(), Fault> {
    let ended = client.run(job.clone()).await?;
    match ended.state {
        JobState::Succeeded => Ok(()),
        _ => Err(Fault::other("run a job", ended.reason.unwrap_or_default())),
    }
}
