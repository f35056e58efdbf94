//! `quorla backup take-over` and `quorla backup undo-take-over` (R98).

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use clap::Args;
use quorla_client::amount::size;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::whole;
use quorla_commands::output::{Document, Output, Table, date, printed};
use quorla_node::backup::restore::FormerCluster;

use super::restore::{self, Restore, age};
use super::{BackupSelector, fault, summary};

pub(super) const EXAMPLES: &str = "Examples:\n  quorla backup take-over s3://backups/quorla --key backup.key --dry-run\n  \
    quorla backup take-over s3://backups/quorla --key backup.key --config cluster.toml --wrapping-key wrapping-0123456789abcdef.key --start\n\n\
    Use this when the region of the cluster is lost, and may come back. It does what `quorla backup restore` does, and \
    leaves a marker in TARGET. A cluster that has TARGET as its backup.target looks there every 10 seconds, and when its \
    nodes start. Once it finds the marker, it accepts and starts no more jobs; those that are running continue. A cluster \
    that can't reach TARGET is not stopped.\n\n\
    Everything after the backup is lost, and jobs that had not ended run again. To practise, use `quorla backup restore`, \
    which stops no cluster.";

pub(super) const UNDO_EXAMPLES: &str = "Examples:\n  quorla backup undo-take-over s3://backups/quorla\n  \
    quorla backup undo-take-over /mnt/backup --generation 2\n\n\
    Use this after a takeover by mistake. First stop all nodes of the new cluster, or both will run the same jobs. The \
    old cluster continues within 10 seconds, without the changes made in the new one.";

#[derive(Debug, Args)]
pub(crate) struct TakeOver {
    #[command(flatten)]
    restore: Restore,
    /// Then run the node in the foreground, like `quorla node start`
    #[arg(long)]
    start: bool,
    /// Only show which cluster would be stopped, and how old the backup is
    #[arg(long, conflicts_with = "start")]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Undo {
    #[command(flatten)]
    which: BackupSelector,
    /// Generation of the takeover, as `quorla cluster status` shows it on the old cluster [default: the newest]
    #[arg(long, value_name = "N", value_parser = whole::<u16>)]
    generation: Option<u16>,
    /// Only show which takeover would be undone
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(arguments: TakeOver, output: &Output) -> Result<Exit, Fault> {
    let TakeOver { restore, start, dry_run } = arguments;
    if dry_run {
        return look(&restore.which, output).await;
    }
    let flags = restore.configured.arguments();
    let exit = restore::run(restore, FormerCluster::Stopped, output).await?;
    if start { Err(become_node(flags)) } else { Ok(exit) }
}

pub(super) fn tell_next_steps(output: &Output) {
    output.say("the old cluster starts no more jobs once it finds the marker in the target");
    output.say(
        "when this node runs: quorla login TOKEN --address HOST:PORT, and add nodes with quorla cluster join-token",
    );
}

/// Replaces this process, so that it gets the signals that are meant for the node. Returns only if that fails.
fn become_node(flags: Vec<OsString>) -> Fault {
    let error = match std::env::current_exe() {
        Ok(program) => Command::new(program).args(["node", "start"]).args(flags).exec(),
        Err(error) => error,
    };
    Fault::other("start the node", error).hint("The takeover is complete. Start the node: quorla node start")
}

async fn look(which: &BackupSelector, output: &Output) -> Result<Exit, Fault> {
    let (vault, backup) = which.find().await?;
    let markers = vault.markers(&backup.copied.cluster).await.map_err(fault)?;
    let mut table = Table::pairs();
    table.pair("would restore", format!("{}, {}", backup.name, size(backup.bytes())));
    table.pair("made", format!("{}, by {}", age(backup.made_ms), backup.copied.node));
    table.pair("would stop", format!("the cluster {}", backup.copied.cluster));
    if let Some(last) = markers.iter().rfind(|marker| !marker.is_undone) {
        table.pair("last takeover", format!("{}, by {}", date(last.at_ms), vault.takeover(last).await.node));
    }
    let json = serde_json::json!({ "backup": summary(&backup), "dry_run": true });
    printed(output, &Document { json, table, ids: vec![backup.name] }, Exit::OK)
}

pub(super) async fn undo(arguments: &Undo, output: &Output) -> Result<Exit, Fault> {
    let Undo { which, generation, dry_run } = arguments;
    let (vault, backup) = which.find().await?;
    let cluster = &backup.copied.cluster;
    let markers = vault.markers(cluster).await.map_err(fault)?;
    let Some(marker) = markers.iter().rfind(|marker| generation.is_none_or(|wanted| wanted == marker.generation))
    else {
        let of = generation.map_or_default(|generation| format!(" with the generation {generation}"));
        let message = format!("undo a takeover: the target has none of the cluster {cluster}{of}");
        let hint = "If several clusters share the target, name a backup of yours with --backup.";
        return Err(Fault::new(Exit::NOT_FOUND, "not_found", message).hint(hint));
    };
    let node = vault.takeover(marker).await.node;
    let verdict = match (marker.is_undone, dry_run) {
        (true, _) => "was undone before",
        (false, true) => "would undo",
        (false, false) => vault.undo(marker).await.map(|()| "undone").map_err(fault)?,
    };
    let mut table = Table::pairs();
    table.pair(verdict, format!("the takeover by {node} at {}, generation {}", date(marker.at_ms), marker.generation));
    table.pair("cluster", cluster);
    let json =
        serde_json::json!({ "cluster": cluster, "generation": marker.generation, "node": node, "dry_run": dry_run });
    let done = printed(output, &Document { json, table, ids: vec![marker.generation.to_string()] }, Exit::OK)?;
    output.say(format!("this does not stop the cluster of {node}: make sure that none of its nodes runs"));
    if backup.copied.generation >= marker.generation {
        output.say("its last backup counts as the newest until the old cluster has made another one");
    }
    if let Some(other) = markers.iter().rfind(|other| !other.is_undone && *other != marker) {
        let other = other.generation;
        output.say(format!("another takeover still stops the generations before {other}; see --generation"));
    }
    Ok(done)
}
