//! The verbs of `quorla node` that run the node of this machine, or work on its files.

mod accept;
pub(crate) mod child;
mod ending;
pub mod open_files;
mod signals;
mod start;
mod stop;
mod supervisor;

use clap::Subcommand;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::on_runtime;
use quorla_commands::output::Output;

pub(crate) use stop::holder;

#[derive(Debug, Subcommand)]
pub(crate) enum NodeCommand {
    #[command(
        after_help = "Examples:\n  quorla node start --config cluster.toml\n  quorla node start --config cluster.toml --set node.name=n2\n  quorla node start --config cluster.toml --join TOKEN      the first start of a node that joins a cluster\n  QUORLA_JOIN=TOKEN quorla node start                       a node of a pool needs no file\n\n\
                      SIGTERM and Ctrl-C stop the node after it has handed over its jobs and its leadership. SIGQUIT stops it without that, \
                      to stop all nodes of a cluster at once. SIGHUP reopens its log file."
    )]
    Start(start::Start),
    #[command(after_help = stop::EXAMPLES)]
    Stop(stop::StopNode),
    #[command(after_help = accept::EXAMPLES)]
    AcceptCopy(accept::AcceptCopy),
}

pub(crate) fn run(command: NodeCommand, output: &Output) -> Result<Exit, Fault> {
    match command {
        NodeCommand::Start(start) => start.run(),
        NodeCommand::Stop(stop) => on_runtime(stop::run(stop, output)),
        NodeCommand::AcceptCopy(accept) => on_runtime(async { accept::run(accept, output) }),
    }
}
