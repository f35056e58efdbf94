//! The drills that `quorla drill` does not have. Each starts a cluster of its own.

mod crew;
mod mark;
mod overload;
mod renewal;
mod sample;
mod soak;
mod workers;

use std::path::Path;

use clap::Subcommand;
use quorla_cli::drill::on_own_cluster;
use quorla_cli::local::LocalCluster;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;

#[derive(Debug, Subcommand)]
pub(crate) enum DrillCommand {
    /// Load a temporary cluster for an hour, and check for leaks of memory, files and disk space
    #[command(after_help = "Example:\n  quorla-bench soak --minutes 60\n\n\
        The load is a mix of jobs, arrays, output, failures, cancellations, lists and connections; files; a service behind the \
        gateway, with updates; teams; and requests to a model that the drill simulates. Retention is so \
        short that all stored records are replaced several times. Exits with 0 only when nothing failed, and memory, \
        open files and disk use did not grow between the second and the last quarter of the time.")]
    Soak(soak::Soak),
    /// Load a temporary cluster whose certificates are valid for minutes, and check that their renewal drops no connection
    #[command(after_help = "Example:\n  quorla-bench renewal --minutes 10 --life 2m\n\n\
        One client stays connected to each node, others come and go, and jobs run all the time. Exits with 0 only when \
        every certificate was renewed several times, no connection was dropped and nothing failed.")]
    Renewal(renewal::Renewal),
    /// Send a temporary cluster ten times the load that it can take, and check that it stays healthy
    #[command(
        after_help = "Examples:\n  quorla-bench overload --minutes 5\n  quorla-bench overload --minutes 1 --times 20 -o json\n\n\
        Meanwhile processes and calls of a worker keep running, and another client runs short jobs, one after the \
        other. Exits with 0 only when every refusal said when to try again, no node's memory grew, no lease was lost \
        and no short job failed. The report also shows how soon short jobs were as fast as before: the goal is 5 s."
    )]
    Overload(overload::Overload),
    /// Kill a worker and the leader while workers run thousands of function calls
    #[command(
        after_help = "Examples:\n  quorla-bench workers --jobs 10000\n  quorla-bench workers --python client/python/src\n\n\
        Runs on a temporary cluster. Each call appends its job and its fence, which rises with each attempt, to a file \
        outside of the cluster. Exits with 0 only when each job has exactly one result, which is that of its last call \
        in the file, when fences never decrease there, and when all replicas agree."
    )]
    Workers(workers::Workers),
    /// Run as a worker of `workers`, which starts this command
    #[command(hide = true, after_help = "Example:\n  quorla-bench mark-worker --name w1 --record calls.txt")]
    MarkWorker(mark::MarkWorker),
    /// Run as an instance of the service of `soak`, which starts this command
    #[command(hide = true, after_help = "Example:\n  quorla-bench echo-server --port 8080")]
    EchoServer(soak::servers::EchoServer),
}

pub(crate) async fn run(command: &DrillCommand, program: &Path, output: &Output) -> Result<Exit, Fault> {
    match command {
        DrillCommand::Soak(arguments) => soak::run(arguments, program, output).await,
        DrillCommand::Renewal(arguments) => renewal::run(arguments, program, output).await,
        DrillCommand::Overload(arguments) => {
            let drill = async |cluster: &mut LocalCluster| overload::drill(cluster, arguments, output).await;
            on_own_cluster("overload", arguments.settings(program), output, drill).await
        }
        DrillCommand::Workers(arguments) => {
            let drill = async |cluster: &mut LocalCluster| workers::drill(cluster, arguments, output).await;
            on_own_cluster("workers", arguments.settings(program), output, drill).await
        }
        DrillCommand::EchoServer(arguments) => soak::servers::echo(arguments).await,
        DrillCommand::MarkWorker(arguments) => mark::run(arguments).await,
    }
}
