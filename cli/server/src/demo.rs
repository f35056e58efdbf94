//! `quorla demo`: starts a temporary cluster and runs `drill kill-leader` on it.

use clap::Args;
use quorla_commands::dev::NODES_MAX;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::Output;
use quorla_commands::stop::Stop;

use crate::drill::{Harm, Load, Target, hurt_leader};
use crate::local::{LocalCluster, Settings};
use crate::temporary_cluster;

#[derive(Debug, Args)]
#[command(after_help = "Example:\n  quorla demo")]
pub(crate) struct Demo {
    #[command(flatten)]
    drill: Load,
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = between(3, NODES_MAX))]
    nodes: u8,
}

pub(crate) async fn run(arguments: &Demo, output: &Output) -> Result<Exit, Fault> {
    let settings = Settings { nodes: usize::from(arguments.nodes), ..Settings::default() };
    let drill = async |cluster: &mut LocalCluster| {
        hurt_leader(&mut Target::Own(cluster), Harm::Kill, &arguments.drill, output).await
    };
    Ok(temporary_cluster::run(settings, &mut Stop::or_hangup()?, output, drill).await?.unwrap_or(Exit::INTERRUPTED))
}
