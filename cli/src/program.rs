//! What the programs `quorla` and `quorla-remote` add to this library.

use std::path::Path;

use clap::{ArgMatches, Command};

use crate::doctor::Finding;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;
use crate::session::Session;

/// A program that runs this command line.
pub trait Program: Sync {
    /// Its own commands, as the subcommands of the result. Each replaces the placeholder with the same path, such as
    /// `node start`, and takes its summary and its position in the help.
    fn commands(&self) -> Command;

    /// Runs one of its own commands. `matches` is the whole command line.
    fn run(&self, matches: &ArgMatches, session: &Session, output: &Output) -> Result<Exit, Fault>;

    /// Whether it can run a node.
    fn has_server(&self) -> bool;

    /// Its version.
    fn version(&self) -> String;

    /// The newest version of the ledger's commands that it knows.
    fn command_version(&self) -> u8;

    /// The key of the certificate in this file, in hexadecimal digits, or why it can't be read.
    fn key_of_certificate(&self, file: &Path) -> Result<String, String>;

    /// The checks of `doctor` for this machine, and for the node with this configuration file. It may block.
    fn check_machine(&self, config: Option<&Path>) -> Vec<Finding>;
}

/// Replaces the placeholders in `tree` with the commands in `added`.
pub(crate) fn replace_placeholders(tree: Command, added: &Command) -> Command {
    tree.mut_subcommands(|own| match added.find_subcommand(own.get_name()) {
        None => own,
        Some(noun) if own.has_subcommands() => replace_placeholders(own, noun),
        Some(command) => command
            .clone()
            .about(own.get_about().cloned().unwrap_or_default())
            .long_about(None)
            .display_order(own.get_display_order())
            .hide(own.is_hide_set()),
    })
}

/// Whether the command line names one of the commands in `added`.
pub(crate) fn is_among(added: &Command, matches: &ArgMatches) -> bool {
    matches
        .subcommand()
        .is_none_or(|(name, below)| added.find_subcommand(name).is_some_and(|noun| is_among(noun, below)))
}

#[cfg(test)]
mod tests {
    use clap::{Command, arg};

    use super::is_among;
    use crate::arguments::{read, tree};

    fn added() -> Command {
        let start = Command::new("start").about("Not shown").arg(arg!(--fast));
        Command::new("quorla").subcommands([Command::new("node").subcommand(start), Command::new("bench")])
    }

    #[test]
    fn an_added_command_keeps_the_line_of_its_placeholder_in_the_help() {
        let helps = |added: Command| {
            let mut root = tree(&added);
            [root.render_help().to_string(), root.find_subcommand_mut("node").unwrap().render_help().to_string()]
        };
        assert_eq!(helps(added()), helps(Command::new("quorla")));
    }

    #[test]
    fn only_added_commands_go_to_the_program() {
        let added = added();
        for (line, expected) in [("node start --fast", true), ("bench", true), ("node list", false), ("top", false)] {
            let matches = read(|| tree(&added), format!("quorla {line}").split(' ')).unwrap();
            assert_eq!(is_among(&added, &matches), expected, "{line}");
        }
        assert!(read(|| tree(&added), ["quorla", "node", "start", "--slow"]).is_err());
    }
}
