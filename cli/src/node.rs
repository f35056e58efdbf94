//! `quorla node`.

mod drain;
mod label;
mod leave;
mod list;
mod remove;
mod show;

use clap::Subcommand;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;
use crate::session::Session;
use crate::watch::Watch;
use crate::without_server::{AnyArguments, refuse};

#[derive(Debug, Subcommand)]
pub(crate) enum NodeCommand {
    /// Run a node in the foreground until SIGTERM or Ctrl-C
    Start(AnyArguments),
    /// Stop the node on this machine within a deadline, such as the notice period of a spot machine
    Stop(AnyArguments),
    /// List the nodes with their role, replication lag, slots and memory
    #[command(after_help = "Examples:\n  quorla node list\n  quorla node list --watch\n  quorla node list -o json")]
    List(Watch),
    /// Drain a node: it gets no new jobs, and running ones finish there or are moved at a deadline
    #[command(after_help = drain::EXAMPLES)]
    Drain(drain::Drain),
    /// Let a drained node get new jobs again, or cancel `node leave`
    #[command(after_help = "Example:\n  quorla node undrain n2")]
    Undrain(drain::Undrain),
    /// Show one node: its resources, running jobs and free capacity
    #[command(after_help = "Examples:\n  quorla node info n2\n  quorla node info n2 -o json")]
    Info(show::Show),
    /// Set or remove labels of a node, which jobs can select with --constraint
    #[command(after_help = label::EXAMPLES)]
    Label(label::Label),
    /// Retire a node: drain it, and remove it once its process has stopped
    #[command(after_help = leave::EXAMPLES)]
    Leave(leave::Leave),
    /// Remove a node that is permanently lost, and revoke its key
    #[command(after_help = remove::EXAMPLES)]
    Remove(remove::Remove),
    /// Let a node use a copied data directory, once the original is gone for good
    #[command(name = "accept-copy")]
    AcceptCopy(AnyArguments),
}

pub(crate) async fn run(command: NodeCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    match command {
        NodeCommand::Start(_) => refuse("node start"),
        NodeCommand::Stop(_) => refuse("node stop"),
        NodeCommand::List(watch) => list::run(&watch, session, output).await,
        NodeCommand::Drain(drain) => drain::drain(drain, session, output).await,
        NodeCommand::Undrain(which) => drain::undrain(which, session, output).await,
        NodeCommand::Info(show) => show::run(&show, session, output).await,
        NodeCommand::Label(label) => label::run(label, session, output).await,
        NodeCommand::Leave(leave) => leave::run(leave, session, output).await,
        NodeCommand::Remove(remove) => remove::run(remove, session, output).await,
        NodeCommand::AcceptCopy(_) => refuse("node accept-copy"),
    }
}
