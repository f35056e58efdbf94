//! The program `quorla`: the command line of `quorla-commands`, and the commands that need the server.
//!
//! ```text
//! node, cluster, backup, config    the commands that work on a node's files, one module per noun
//! doctor     the checks of this machine and its node
//! console    passes the console and the MCP server to a node
//! local      clusters of real processes on this machine: `dev`, `drill`, `demo`, `bench` and the tests use it
//! ```
//!
//! The public modules are those that the tests and `quorla-bench` use.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod backup;
pub mod bench;
mod cluster;
mod config;
pub mod configured;
mod console;
mod demo;
mod dev;
mod doctor;
pub mod drill;
pub mod figures;
pub mod latencies;
pub mod local;
mod node;
pub mod results;
pub mod temporary_cluster;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::process::ExitCode;

use clap::{ArgMatches, FromArgMatches as _, Subcommand};
use quorla_commands::doctor::Finding;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use quorla_commands::session::Session;
use quorla_commands::{Program, on_runtime};

pub use cluster::birth_fault;
pub use node::open_files;

// The summaries of these commands are with their placeholders in `quorla-commands`.
#[derive(Debug, Subcommand)]
enum Command {
    Dev(dev::Dev),
    #[command(subcommand)]
    Node(node::NodeCommand),
    #[command(subcommand)]
    Cluster(cluster::ClusterCommand),
    #[command(subcommand, after_help = backup::TARGETS)]
    Backup(backup::BackupCommand),
    #[command(subcommand)]
    Config(config::ConfigCommand),
    #[command(subcommand)]
    Drill(drill::DrillCommand),
    Demo(demo::Demo),
    #[command(subcommand, after_help = bench::SHAPE)]
    Bench(bench::BenchCommand),
}

struct WithServer;

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    // This must come before anything that starts a thread: a node starts this program again as its warden, and in sandboxes.
    node::child::run().unwrap_or_else(|| quorla_commands::main(&WithServer))
}

impl Program for WithServer {
    fn commands(&self) -> clap::Command {
        Command::augment_subcommands(clap::Command::new("quorla"))
    }

    fn run(&self, matches: &ArgMatches, session: &Session, output: &Output) -> Result<Exit, Fault> {
        match Command::from_arg_matches(matches).expect("the matches are of these commands") {
            Command::Dev(dev) => on_runtime(dev::run(&dev, session, output)),
            Command::Node(command) => node::run(command, output),
            Command::Cluster(command) => on_runtime(cluster::run(command, output)),
            Command::Backup(command) => on_runtime(session.settling(backup::run(command, session, output))),
            Command::Config(command) => config::run(&command, output),
            Command::Drill(command) => on_runtime(drill::run(&command, session, output)),
            Command::Demo(demo) => on_runtime(demo::run(&demo, output)),
            Command::Bench(command) => on_runtime(bench::run(&command, None, output)),
        }
    }

    fn has_server(&self) -> bool {
        true
    }

    fn version(&self) -> String {
        quorla_node::version::program()
    }

    fn command_version(&self) -> u8 {
        quorla_node::version::command_version()
    }

    fn key_of_certificate(&self, file: &Path) -> Result<String, String> {
        quorla_node::identity::key_of_certificate(file).map(|key| key.to_string()).map_err(|error| error.to_string())
    }

    fn check_machine(&self, config: Option<&Path>) -> Vec<Finding> {
        doctor::findings(config)
    }
}
