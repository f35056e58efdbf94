//! Placeholders for the commands that need the server. Unless the program replaces them, they stay in the help, take any
//! arguments, and say where to run them.

use std::ffi::OsString;

use clap::{Args, Subcommand};

use crate::exit::Exit;
use crate::fault::Fault;

const HELP: &str = "This program is the command line without the server, and can't run this command. Run it with the full \
    program, on Linux. See docs/guides/work-from-a-laptop.md.";

/// The arguments of a command that needs the server.
#[derive(Debug, Args)]
#[command(after_help = HELP)]
pub(crate) struct AnyArguments {
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<OsString>,
}

/// The verbs of a noun that needs the server.
#[derive(Debug, Subcommand)]
#[command(after_help = HELP)]
#[allow(dead_code, reason = "clap needs a place for the words")]
pub(crate) enum AnyVerb {
    #[command(external_subcommand)]
    Any(Vec<OsString>),
}

/// The error of a placeholder that is run.
pub(crate) fn refuse(command: &str) -> Result<Exit, Fault> {
    let message = format!("run `quorla {command}`: it needs the server, which this program does not include");
    Err(Fault::new(Exit::USAGE, "needs_server", message)
        .hint("Run it with the full program, on Linux. For a cluster on this machine: quorla dev"))
}
