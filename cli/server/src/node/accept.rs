//! `quorla node accept-copy`: an operator confirms that the original of a copied data directory is gone.

use clap::Args;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::{Document, Output, Table};
use quorla_node::run::accept_copy;

use super::start;
use crate::configured::Configured;

pub(super) const EXAMPLES: &str = "Example:\n  quorla node accept-copy --config cluster.toml\n\n\
    Use this for a data directory that was copied to another disk or machine while its node was stopped. By default a \
    node does not use a copy, because the original may still run, and both would count as one voter. It moves the copy \
    aside and fetches all data from the other voters; for that, a majority of the voters must be running. So if most \
    voters were copied at once, stop them, run this command for each of them, and then start them. Never start the \
    original again, and never accept a backup: changes that it lacks would be lost.";

#[derive(Debug, Args)]
pub(crate) struct AcceptCopy {
    #[command(flatten)]
    configured: Configured,
}

pub(super) fn run(accept: AcceptCopy, output: &Output) -> Result<Exit, Fault> {
    let config = accept.configured.load()?;
    let was_copy = accept_copy(&config).map_err(start::fault)?;
    let data_dir = config.node.data_dir.display().to_string();
    let mut table = Table::pairs();
    table.pair("data directory", &data_dir);
    table.pair("was a copy", if was_copy { "yes" } else { "no" });
    let json = serde_json::json!({ "data_dir": data_dir, "was_copy": was_copy });
    output.document(&Document { json, table, ids: vec![data_dir] })?;
    output.say(if was_copy {
        "start this node: it continues with this data. Never start the original again"
    } else {
        "this is not a copy, so there was nothing to do: start this node"
    });
    Ok(Exit::OK)
}
