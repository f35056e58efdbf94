//! The verbs of `quorla cluster` that work on the files of this machine's node.

mod init;
mod recover;
mod reset;

use clap::Subcommand;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;

pub use init::birth_fault;

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    #[command(after_help = init::EXAMPLES)]
    Init(init::Init),
    #[command(after_help = reset::EXAMPLES)]
    ResetAdminToken(reset::ResetAdminToken),
    #[command(after_help = recover::EXAMPLES)]
    Recover(recover::Recover),
}

pub(crate) async fn run(command: ClusterCommand, output: &Output) -> Result<Exit, Fault> {
    match command {
        ClusterCommand::Init(init) => init::run(init, output),
        ClusterCommand::ResetAdminToken(reset) => reset::run(reset, output).await,
        ClusterCommand::Recover(recover) => recover::run(recover, output).await,
    }
}
