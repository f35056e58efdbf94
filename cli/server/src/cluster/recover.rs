//! `quorla cluster recover`: reports what is lost if the cluster continues from one copy, and does so once that is
//! confirmed.

use std::path::PathBuf;

use clap::Args;
use quorla_client::clock::Stopwatch;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::{Document, Output, Table, ago, date, json, span};
use quorla_node::clock::SystemClock;
use quorla_node::recovery::{Findings, Recovered, Recovery, RecoveryError, VoterState, finish_interrupted};

use crate::configured::Configured;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla cluster recover --config cluster.toml\n  \
    quorla cluster recover --config cluster.toml --copy /mnt/disk-of-n2/data\n  \
    quorla cluster recover --config cluster.toml --confirm\n\n\
    Use this when a majority of the voters is gone for good. If they can come back, start them instead. Run it on a \
    voter that is left, with its node stopped. Without --confirm it changes nothing: it asks the other voters, and \
    reports how recent this node's data is and what may be lost. With --confirm this node continues alone from the \
    newest copy, as a new generation of the cluster; its old data directory is kept beside the new one. Then start \
    this node, and after it the others. Nodes of the old generation are refused; at their next start they set their \
    old data aside and join as new members.";

#[derive(Debug, Args)]
pub(crate) struct Recover {
    #[command(flatten)]
    configured: Configured,
    /// The data directory of another voter, copied or mounted here; the newest copy is used
    #[arg(long = "copy", value_name = "DIR")]
    copies: Vec<PathBuf>,
    /// Continue from the newest copy, and accept the loss of data
    #[arg(long)]
    confirm: bool,
}

pub(super) async fn run(recover: Recover, output: &Output) -> Result<Exit, Fault> {
    let Recover { configured, copies, confirm } = recover;
    let config = configured.load()?;
    if finish_interrupted(&config.node.data_dir).map_err(fault)? {
        output.say("an earlier recovery was interrupted at its end; it is finished now: start the node");
        return Ok(Exit::OK);
    }
    let since = Stopwatch::start();
    let recovery = Recovery::open(config, &copies).map_err(fault)?;
    if !confirm {
        return report(&recovery.look().await.map_err(fault)?, output);
    }
    let Recovered { generation, raft_id, kept } = recovery.go_on().await.map_err(fault)?;
    let took_ms = since.elapsed_ms();
    let mut table = Table::pairs();
    table.pair("generation", generation);
    table.pair("storage", raft_id);
    table.pair("old data kept in", kept.display());
    table.pair("took", span(took_ms));
    let json = serde_json::json!({
        "generation": generation, "raft_id": raft_id, "kept": kept.display().to_string(), "took_ms": took_ms,
    });
    output.document(&Document { json, table, ids: vec![raft_id.to_string()] })?;
    output.say("start this node, then the others: they join as new members");
    Ok(Exit::OK)
}

fn report(findings: &Findings, output: &Output) -> Result<Exit, Fault> {
    let mut table = Table::new(["VOTER", "RAFT ID", "ADDRESS", "ENDS AT", "STATE"]);
    for voter in &findings.voters {
        let (end, state) = match &voter.state {
            VoterState::Here { end } => (Some(end), "its data is here".to_owned()),
            VoterState::Answers { end } => (Some(end), "runs".to_owned()),
            VoterState::WentOn { generation } => (None, format!("already recovered, as generation {generation}")),
            VoterState::Silent { reason } => (None, format!("does not answer: {reason}")),
        };
        let end = end.map_or_else(|| "-".to_owned(), |end| format!("{} in term {}", end.index, end.term));
        table.row([voter.name.clone(), voter.raft_id.to_string(), voter.address.clone(), end, state]);
    }
    output.document(&Document { json: json(findings), table, ids: vec![findings.node.clone()] })?;
    verdict(findings).iter().for_each(|line| output.say(line));
    Ok(if findings.objection().is_some() { Exit::CONFLICT } else { Exit::OK })
}

/// What the findings mean, and the next step.
fn verdict(findings: &Findings) -> Vec<String> {
    if let Some(owner) = &findings.belongs_to {
        let found = format!("the data directory here belongs to {owner}, not to {}", findings.node);
        let next = "nothing was changed. Put each node's own data directory back in its place and start the nodes: nothing is \
                    lost then. Only if the others are gone for good, add --confirm";
        return vec![found, next.to_owned()];
    }
    if let Some(objection) = findings.objection() {
        return vec![format!("nothing to recover here: {objection}"), objection.hint().to_owned()];
    }
    let newest = findings.newest();
    let now = SystemClock.wall_ms();
    let from = format!("the newest copy is {}, up to entry {}", newest.path, newest.end.index);
    let then = format!("its last entry was written at {}, {}", date(newest.time_ms), ago(newest.time_ms, now));
    let lost = if findings.may_lose() {
        "may be lost: changes that the missing voters acknowledged and this copy lacks, from shortly before that time \
            on. Jobs that run on other nodes start again"
    } else {
        "nothing that was acknowledged is lost: the data of a majority of the voters was compared, and this \
         copy is the newest"
    };
    let next = "nothing was changed. To continue from this copy, which can't be undone, add --confirm";
    vec![from, then, lost.to_owned(), next.to_owned()]
}

fn fault(error: RecoveryError) -> Fault {
    let exit = if matches!(error, RecoveryError::Objection(_)) { Exit::CONFLICT } else { Exit::OTHER };
    Fault { hint: error.hint().map(str::to_owned), ..Fault::new(exit, error.code(), error.to_string()) }
}
