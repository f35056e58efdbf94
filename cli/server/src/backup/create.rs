//! `quorla backup create`.

use clap::Args;
use quorla_client::amount::size;
use quorla_client::clock::Stopwatch;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::between;
use quorla_commands::output::{Document, Output, Table, printed, span};
use quorla_commands::session::Session;
use quorla_node::backup::{BackupRetention, Created, Pruned, RemoteCopy};
use quorla_node::clock::SystemClock;

use super::{BackupTargetFlags, fault, summary};

pub(super) const EXAMPLES: &str = "Examples:\n  quorla backup create /mnt/backup --key backup.key --keep 14\n  \
    quorla backup create s3://backups/quorla --key backup.key\n\n\
    A node makes a consistent copy of the ledger, and this command sends the parts that TARGET lacks. A backup \
    also contains all file sets, and the output that nodes have saved. It lacks the cluster's \
    private keys: keep a copy of one wrapping-*.key elsewhere. Do not make two backups in the same target at \
    the same time.";

#[derive(Debug, Args)]
pub(crate) struct Create {
    #[command(flatten)]
    place: BackupTargetFlags,
    /// Keep this many backups of this cluster, the new one included, and remove older ones
    #[arg(long, value_name = "COUNT", value_parser = between(1, u32::MAX))]
    keep: Option<u32>,
    /// With --keep: also keep the first backup of each of this many days
    #[arg(long, value_name = "DAYS", requires = "keep", value_parser = between::<u32>(0, 3_660))]
    keep_daily: Option<u32>,
    /// Back up an encrypted cluster without --key, so that its files and output are readable in TARGET
    #[arg(long, conflicts_with = "key")]
    plain: bool,
    /// Succeed, and remove older backups, even if this one lacks file sets that the cluster has lost
    #[arg(long)]
    partial: bool,
}

pub(super) async fn run(create: Create, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let vault = create.place.make()?;
    let since = Stopwatch::start();
    let client = session.connect().await?.client;
    if create.place.key.is_none() && !create.plain && client.status().await?.encryption_key.is_some() {
        let message =
            "make a backup: the cluster is encrypted, and without a key its files and output would be readable";
        return Err(Fault::usage(message).hint("Add --key FILE. If the target protects them itself, add --plain."));
    }
    let copy = RemoteCopy::take(client).await?;
    let Created { backup, bytes_sent, sets_lost, replaces_archived } =
        vault.create(&copy, SystemClock.wall_ms()).await.map_err(fault)?;
    // An older backup may have the last copy of a lost set.
    let is_accepted = sets_lost.is_empty() || create.partial;
    let Pruned { removed, unreadable } = match create.keep.filter(|_| is_accepted) {
        Some(newest) => vault
            .prune(&backup, BackupRetention { newest, days: create.keep_daily.unwrap_or(0) })
            .await
            .map_err(fault)?,
        None => Pruned::default(),
    };
    let took_ms = since.elapsed_ms();
    let mut table = Table::pairs();
    table.pair("backup", &backup.name);
    table.pair("up to entry", backup.copied.index);
    table.pair("content hash", &backup.copied.content_hash);
    table.pair("size", format!("{}, {} of it sent", size(backup.bytes()), size(bytes_sent)));
    table.maybe("file sets", Some(backup.sets.len()).filter(|sets| *sets > 0));
    table.pair("took", span(took_ms));
    table.maybe("removed", (!removed.is_empty()).then(|| removed.join(", ")));
    let json = serde_json::json!({ "backup": summary(&backup), "bytes_sent": bytes_sent, "sets_lost": sets_lost, "removed": removed, "took_ms": took_ms });
    if replaces_archived {
        output.say(format!("warning: {}", Created::ARCHIVE_WARNING));
    }
    for set in &sets_lost {
        output.say(format!("the backup lacks the file set {set}, because the cluster has no intact copy of it"));
    }
    unreadable.iter().for_each(|error| {
        output.say(format!("old pieces were kept, because a backup that can't be read may need them: {error}"))
    });
    if !is_accepted {
        output.say("quorla: the backup is incomplete, so older ones are kept; to accept it, add --partial");
    }
    printed(output, &Document { json, table, ids: vec![backup.name] }, if is_accepted { Exit::OK } else { Exit::OTHER })
}
