//! `quorla drill`: causes a failure while real jobs run, and checks the result.
//!
//! `drill kill-leader`, `pause` and `partition` on the running dev cluster, and `demo` on a temporary one, use the same
//! code. `drill region` starts clusters of its own, as do the drills of `quorla-bench`.

mod files;
mod harm;
mod judge;
mod kill;
mod load;
pub mod probe;
pub mod progress;
mod region;
pub mod replicas;
mod target;
mod verdict;

use std::time::Duration;

use clap::{Args, Subcommand};
use quorla_client::Client;
use quorla_client::clock::Stopwatch;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;
use quorla_commands::session::Session;
use quorla_commands::stop::Stop;

use crate::figures::Figures;
use crate::local::{LocalCluster, Settings};
use crate::temporary_cluster;
pub(crate) use harm::Harm;
use probe::Probe;
use progress::Progress;
pub(crate) use target::Target;
use verdict::Verdict;

/// How long a cluster with a quorum may take to answer a read, including an election.
const READ_MAX: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand)]
pub(crate) enum DrillCommand {
    /// Kill the leader of the dev cluster under load, and check that no job is lost
    #[command(after_help = "Example:\n  quorla dev --nodes 3 &\n  quorla drill kill-leader\n\n\
                            Exits with 0 only when no job was lost, each has exactly one result, and all replicas \
                            agree.")]
    KillLeader(Load),
    /// Freeze the leader of the dev cluster under load until its lease has expired, and check that no job is lost
    #[command(after_help = "Example:\n  quorla dev --nodes 3 &\n  quorla drill pause\n\n\
                            This simulates a suspended machine. The other nodes elect a new leader, and the jobs of \
                            the old one run elsewhere; then it wakes up and still believes that it leads. Exits with 0 only when \
                            no job was lost and each has exactly one result.")]
    Pause(Load),
    /// Isolate the leader of the dev cluster from the other nodes under load, and check that no job is lost
    #[command(after_help = "Example:\n  quorla dev --nodes 3 &\n  quorla drill partition\n\n\
                            For twice its lease the leader refuses the other nodes, while clients still reach it. Exits with 0 only \
                            when no job was lost, each has exactly one result, and all replicas agree.")]
    Partition(Load),
    /// Lose all nodes of a temporary cluster under load, and time the takeover from its backups
    #[command(after_help = region::EXAMPLES)]
    Region(region::Region),
}

#[derive(Debug, Args)]
pub(crate) struct Load {
    /// Number of files on this machine to hash, one job each: 1000 to 50000
    #[arg(long, default_value_t = 1_200, value_parser = between::<u32>(1_000, 50_000))]
    files: u32,
}

pub(crate) async fn run(command: &DrillCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let (harm, arguments) = match command {
        DrillCommand::KillLeader(arguments) => (Harm::Kill, arguments),
        DrillCommand::Pause(arguments) => (Harm::Pause, arguments),
        DrillCommand::Partition(arguments) => (Harm::Partition, arguments),
        DrillCommand::Region(arguments) => return region::run(arguments, output).await,
    };
    let (name, profile) = session.awaited_profile().await?;
    let mut target = Target::dev(&name, &profile, harm)?;
    has_quorum(session, harm).await?;
    let mut stop = Stop::or_hangup()?;
    let result = tokio::select! {
        result = hurt_leader(&mut target, harm, arguments, output) => result,
        () = stop.asked() => Ok(Exit::INTERRUPTED),
    };
    if let Err(fault) = target.restore(output).await {
        output.fault(&fault);
    }
    result
}

/// Starts a cluster for one drill, runs the drill, and prints its result.
pub async fn on_own_cluster(
    name: &str,
    settings: Settings,
    output: &Output,
    drill: impl AsyncFnOnce(&mut LocalCluster) -> Result<Figures, Fault>,
) -> Result<Exit, Fault> {
    let Some(figures) = temporary_cluster::run(settings, &mut Stop::or_hangup()?, output, drill).await? else {
        return Ok(Exit::INTERRUPTED);
    };
    let holds = figures.holds();
    output.document(&figures.document(name))?;
    if holds {
        output.say("verdict: all checks passed");
        return Ok(Exit::OK);
    }
    let message = format!("drill {name}: a check failed");
    Err(Fault::new(Exit::OTHER, "drill_failed", message)
        .hint("See the rows marked FAILED; --data-dir keeps the logs of nodes and workers."))
}

/// Fails at once if the cluster has no leader, instead of later when the load can't be submitted.
async fn has_quorum(session: &Session, harm: Harm) -> Result<(), Fault> {
    let client = session.connect().await?.client;
    let fault = |why: String| {
        Fault::new(Exit::UNAVAILABLE, "no_quorum", format!("{}: {why}", harm.attempt()))
            .hint("Restart nodes that have ended, with SIGUSR1 to the `quorla dev` process; see quorla cluster status.")
    };
    match tokio::time::timeout(READ_MAX, client.nodes()).await {
        Ok(answered) => answered.map(drop).map_err(|error| fault(error.to_string())),
        Err(_) => Err(fault(format!("no leader that a majority follows answered within {} s", READ_MAX.as_secs()))),
    }
}

/// Hashes many files with the cluster, disturbs its leader meanwhile, and compares the results with digests computed
/// here.
pub(crate) async fn hurt_leader(
    target: &mut Target<'_>,
    harm: Harm,
    arguments: &Load,
    output: &Output,
) -> Result<Exit, Fault> {
    if target.names().len() < 3 {
        let message = format!("{}: a cluster of fewer than three nodes does not survive that", harm.attempt());
        return Err(Fault::usage(message).hint("Start a larger one: quorla dev --nodes 3"));
    }
    let since = Stopwatch::start();
    let progress = Progress::new(arguments.files, output);
    progress.step("hashing files without the cluster");
    let count = usize::try_from(arguments.files).expect("a count of files fits into memory");
    let files = tokio::task::spawn_blocking(move || files::choose(count))
        .await
        .map_err(|error| Fault::other("hash files", error))??;

    let client = Client::connect(target.options()).await?;
    let probe = Probe::start(client.clone());
    progress.step("submitting one job for each file");
    // If one half fails, the other one ends, too.
    let both =
        tokio::try_join!(kill::in_the_middle(target, harm, &client, &progress), load::run(&client, &files, &progress));
    let outages = probe.stop().await;
    let (killed, load) = both?;

    progress.step(&format!("waiting until {} has rejoined the cluster", killed.node));
    harm.heal(target, &client, &killed).await?;
    let hashes = replicas::content_hashes(&client, replicas::of_target(target)?).await?;
    progress.step("reading every job once more");
    let judged = judge::judge(&client, &files, load).await?;
    progress.finish();
    let verdict = Verdict { judged, killed, outages: outages?, hashes, elapsed_ms: since.elapsed_ms() };
    output.document(&verdict.document())?;
    if verdict.holds() {
        output.say("verdict: no job was lost, and each has exactly one result");
        return Ok(Exit::OK);
    }
    let message = format!("{} under load: a check failed", harm.attempt());
    Err(Fault::new(Exit::OTHER, "drill_failed", message).hint(match target {
        Target::Dev(_) => "See the rows marked FAILED, and the nodes' logs.",
        Target::Own(_) => "See the rows marked FAILED.",
    }))
}
