//! The binary `quorla-remote`: the command line without the server. It adds only a `dev` that runs a container.

mod container;

use std::path::Path;
use std::process::ExitCode;

use clap::{ArgMatches, FromArgMatches as _, Subcommand};
use quorla_commands::doctor::Finding;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use quorla_commands::session::Session;
use quorla_commands::{Program, on_runtime};

#[derive(Debug, Subcommand)]
enum Command {
    Dev(container::Dev),
}

struct WithoutServer;

fn main() -> ExitCode {
    quorla_commands::main(&WithoutServer)
}

impl Program for WithoutServer {
    fn commands(&self) -> clap::Command {
        Command::augment_subcommands(clap::Command::new("quorla"))
    }

    fn run(&self, matches: &ArgMatches, session: &Session, output: &Output) -> Result<Exit, Fault> {
        let Command::Dev(dev) = Command::from_arg_matches(matches).expect("the matches are of these commands");
        on_runtime(container::run(&dev, session, output))
    }

    fn has_server(&self) -> bool {
        false
    }

    fn version(&self) -> String {
        env!("CARGO_PKG_VERSION").to_owned()
    }

    fn command_version(&self) -> u8 {
        quorla_client::codec::GROWTH.newest()
    }

    fn key_of_certificate(&self, file: &Path) -> Result<String, String> {
        Err(format!(
            "this program does not read certificates; name the key that this prints: openssl x509 -in {} -pubkey -noout | openssl pkey \
             -pubin -outform der | openssl dgst -sha256",
            file.display()
        ))
    }

    fn check_machine(&self, config: Option<&Path>) -> Vec<Finding> {
        let mut found = vec![Finding::ok("this machine", "not checked, because this program runs no node")];
        if config.is_some() {
            let why = "this program does not include the server, so it can't check one";
            found.push(Finding::problem("node", why, "run the command on the node's machine, or leave out --config"));
        }
        found
    }
}
