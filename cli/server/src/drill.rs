//! `quorla drill`: causes a failure while real jobs run, and checks the result.
//!
//! `drill kill-leader`, `pause` and `partition` on the running dev cluster, and `demo` on a temporary one, use the same
//! code. The other drills start clusters of their own.

mod crew;
mod files;
mod harm;
mod judge;
mod kill;
mod load;
mod mark;
mod overload;
mod probe;
mod progress;
mod region;
mod renewal;
mod replicas;
mod sample;
mod soak;
mod target;
mod verdict;
mod workers;

use std::time::Duration;

use clap::{Args, Subcommand};
use quorla_client::Client;
use quorla_client::clock::Stopwatch;

pub(crate) use harm::Harm;
pub(crate) use probe::Probe;
pub(crate) use target::Target;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::figures::Figures;
use crate::local::{LocalCluster, Settings};
use crate::number::between;
use crate::output::Output;
use crate::session::Session;
use crate::stop::Stop;
use crate::temporary_cluster;
use progress::Progress;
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
    /// Load a temporary cluster for an hour, and check for leaks of memory, files and disk space
    #[command(
        hide = true,
        after_help = "Example:\n  quorla drill soak --minutes 60\n\n\
        The load is a mix of jobs, arrays, output, failures, cancellations, lists and connections; files; a service behind the \
        gateway, with updates; teams; and requests to a model that the drill simulates. Retention is so \
        short that all stored records are replaced several times. Exits with 0 only when nothing failed, and memory, \
        open files and disk use did not grow between the second and the last quarter of the time."
    )]
    Soak(soak::Soak),
    /// Load a temporary cluster whose certificates are valid for minutes, and check that their renewal drops no connection
    #[command(
        hide = true,
        after_help = "Example:\n  quorla drill renewal --minutes 10 --life 2m\n\n\
        One client stays connected to each node, others come and go, and jobs run all the time. Exits with 0 only when \
        every certificate was renewed several times, no connection was dropped and nothing failed."
    )]
    Renewal(renewal::Renewal),
    /// Send a temporary cluster ten times the load that it can take, and check that it stays healthy
    #[command(
        hide = true,
        after_help = "Examples:\n  quorla drill overload --minutes 5\n  quorla drill overload --minutes 1 --times 20 -o json\n\n\
        Meanwhile processes and calls of a worker keep running, and another client runs short jobs, one after the \
        other. Exits with 0 only when every refusal said when to try again, no node's memory grew, no lease was lost \
        and no short job failed. The report also shows how soon short jobs were as fast as before: the goal is 5 s."
    )]
    Overload(overload::Overload),
    /// Kill a worker and the leader while workers run thousands of function calls
    #[command(
        hide = true,
        after_help = "Examples:\n  quorla drill workers --jobs 10000\n  quorla drill workers --python client/python/src\n\n\
        Runs on a temporary cluster. Each call appends its job and its fence, which rises with each attempt, to a file \
        outside of the cluster. Exits with 0 only when each job has exactly one result, which is that of its last call \
        in the file, when fences never decrease there, and when all replicas agree."
    )]
    Workers(workers::Workers),
    /// Lose all nodes of a temporary cluster under load, and time the takeover from its backups
    #[command(after_help = region::EXAMPLES)]
    Region(region::Region),
    /// Run as a worker of `drill workers`, which starts this command
    #[command(hide = true, after_help = "Example:\n  quorla drill mark-worker --name w1 --record calls.txt")]
    MarkWorker(mark::MarkWorker),
    /// Run as an instance of the service of `drill soak`, which starts this command
    #[command(hide = true, after_help = "Example:\n  quorla drill echo-server --port 8080")]
    EchoServer(soak::servers::EchoServer),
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
        DrillCommand::Soak(arguments) => return soak::run(arguments, output).await,
        DrillCommand::Renewal(arguments) => return renewal::run(arguments, output).await,
        DrillCommand::Overload(arguments) => {
            let drill = async |cluster: &mut LocalCluster| overload::drill(cluster, arguments, output).await;
            return on_own_cluster("overload", arguments.settings(), output, drill).await;
        }
        DrillCommand::Workers(arguments) => {
            let drill = async |cluster: &mut LocalCluster| workers::drill(cluster, arguments, output).await;
            return on_own_cluster("workers", arguments.settings(), output, drill).await;
        }
        DrillCommand::EchoServer(arguments) => return soak::servers::echo(arguments).await,
        DrillCommand::Region(arguments) => return region::run(arguments, output).await,
        DrillCommand::MarkWorker(arguments) => return mark::run(arguments, session).await,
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
async fn on_own_cluster(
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
