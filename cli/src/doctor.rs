//! `quorla doctor`: looks for problems, and suggests fixes.

mod archive;
mod cluster;
mod encryption;
mod files;
mod finding;
mod ledger;
mod pools;
mod sandboxes;
mod services;
mod teams;
mod zones;

use std::path::PathBuf;

use clap::Args;

use crate::Program;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, json};
use crate::session::Session;
pub use finding::{Finding, State};

pub(crate) const EXAMPLES: &str = "Examples:\n  quorla doctor\n  quorla doctor --config /etc/quorla/cluster.toml\n\n\
    Checks this machine, the cluster of the profile, and with --config the node on this machine: the free space and \
    speed of its disk (one second of appends with fdatasync in its data directory), and its certificate. Run it on \
    every machine. The exit code is 1 if there is a problem; warnings alone leave it at 0.";

/// Name of the check that finds the data directory of another node.
pub const MIXED_UP: &str = "owner of data";
/// What to do about it. No data is lost.
pub const PUT_BACK: &str =
    "put each node's own data directory back in its place, then start the nodes: nothing is lost";

#[derive(Debug, Args)]
pub(crate) struct Doctor {
    /// Configuration file of the node on this machine
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Check only this machine
    #[arg(long)]
    offline: bool,
}

pub(crate) async fn run(
    arguments: Doctor,
    program: &'static dyn Program,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    let looked = tokio::task::spawn_blocking(move || program.check_machine(arguments.config.as_deref())).await;
    let mut found = looked.map_err(|error| Fault::other("look at the node", error))?;
    if !arguments.offline {
        found.extend(of_cluster(session).await);
    }
    put_back_first(&mut found);
    output.document(&document(&found))?;
    let problems = found.iter().filter(|finding| finding.state == State::Problem).count();
    match problems {
        0 => Ok(Exit::OK),
        count => Err(Fault::new(Exit::OTHER, "doctor_found_problems", format!("look for problems: {count} found"))
            .hint("See WHAT TO DO in the rows marked PROBLEM.")),
    }
}

/// Checks the cluster. If it can't be reached, that is a finding, and the other checks still run.
async fn of_cluster(session: &Session) -> Vec<Finding> {
    let looked = async {
        let client = session.connect().await?.client;
        // Stores the addresses that this command has learned, for the next one.
        session.keep_addresses();
        let (_, profile) = session.profile()?;
        cluster::findings(&client, &profile.addresses).await
    };
    match looked.await {
        Ok(found) => found,
        Err(fault) => {
            let remedy = fault.hint.clone().unwrap_or_else(|| "start a node, or choose another profile".to_owned());
            vec![Finding::problem("cluster", fault.message, format!("{remedy} (--offline leaves the cluster out)"))]
        }
    }
}

/// If data directories were mixed up, the majority is missing because of that. So the advice is only to put them back,
/// and not a recovery, which would lose data.
fn put_back_first(found: &mut [Finding]) {
    if found.iter().any(|finding| finding.check == MIXED_UP) {
        let of_cluster =
            |finding: &&mut Finding| ["quorum", "cluster"].contains(&finding.check) && finding.remedy.is_some();
        found.iter_mut().filter(of_cluster).for_each(|finding| finding.remedy = Some(PUT_BACK.to_owned()));
    }
}

fn document(found: &[Finding]) -> Document {
    let mut table = Table::new(["CHECK", "STATE", "FOUND", "WHAT TO DO"]);
    for finding in found {
        let remedy = finding.remedy.clone().unwrap_or_default();
        table.row([finding.check.to_owned(), finding.state.as_str().to_owned(), finding.found.clone(), remedy]);
    }
    let troubled = found.iter().filter(|finding| finding.state != State::Ok);
    Document { json: json(&found), table, ids: troubled.map(|finding| finding.check.to_owned()).collect() }
}
