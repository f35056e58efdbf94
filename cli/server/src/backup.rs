//! `quorla backup`.

mod create;
mod restore;
mod takeover;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorla_client::amount::size;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::{Document, Output, Table, date, json, printed};
use quorla_commands::session::Session;
use quorla_node::backup::restore::FormerCluster;
use quorla_node::backup::{Backup, BackupError, BackupKey, BackupListing, Vault};

pub(crate) const TARGETS: &str = "TARGET is a directory, or the address of an object store: s3://bucket/path, with its credentials and \
    endpoint in the environment (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_ENDPOINT).\n\
    A key file holds 64 hexadecimal digits (`openssl rand -hex 32`), with mode 0600. Without its key, an encrypted (sealed) backup is lost.";

#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// Back up the running cluster's database (the ledger): jobs, arrays, queues, history, nodes
    #[command(after_help = create::EXAMPLES)]
    Create(create::Create),
    /// List the backups in a target
    #[command(
        after_help = "Examples:\n  quorla backup list /mnt/backup\n  quorla backup list s3://backups/quorla -o json"
    )]
    List(BackupTargetFlags),
    /// Read all of the newest backup, or of the one that --backup names, and report damage
    #[command(
        after_help = "Examples:\n  quorla backup verify /mnt/backup --key backup.key\n  quorla backup verify /mnt/backup --backup NAME"
    )]
    Verify(BackupSelector),
    /// Restore the cluster from a backup, on a machine with an empty data directory
    #[command(after_help = restore::EXAMPLES)]
    Restore(restore::Restore),
    /// Restore the cluster in another region, and stop the cluster that made the backup
    #[command(after_help = takeover::EXAMPLES)]
    TakeOver(takeover::TakeOver),
    /// Undo a takeover, so that the old cluster runs jobs again
    #[command(after_help = takeover::UNDO_EXAMPLES)]
    UndoTakeOver(takeover::Undo),
    /// Restore a backup into a temporary directory, compare the content hashes, and remove it
    #[command(
        after_help = "Example:\n  quorla backup drill /mnt/backup --key backup.key\n\nIt changes neither the cluster nor the backup."
    )]
    Drill(restore::Drill),
}

/// Where the backups are stored.
#[derive(Debug, Args)]
pub(crate) struct BackupTargetFlags {
    /// A directory, or s3://bucket/path
    target: String,
    /// Key file that the backups are encrypted (sealed) with
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
}

/// Selects one backup.
#[derive(Debug, Args)]
pub(crate) struct BackupSelector {
    #[command(flatten)]
    place: BackupTargetFlags,
    /// Name of the backup [default: the newest]
    #[arg(long, value_name = "NAME")]
    backup: Option<String>,
}

impl BackupTargetFlags {
    fn key(&self) -> Result<Option<BackupKey>, Fault> {
        self.key.as_deref().map(BackupKey::read).transpose().map_err(fault)
    }

    fn open(&self) -> Result<Vault, Fault> {
        Vault::open(&self.target, self.key()?).map_err(fault)
    }

    fn make(&self) -> Result<Vault, Fault> {
        Vault::make(&self.target, self.key()?).map_err(fault)
    }
}

impl BackupSelector {
    async fn find(&self) -> Result<(Vault, Backup), Fault> {
        let vault = self.place.open()?;
        let backup = vault.find(self.backup.as_deref()).await.map_err(fault)?;
        Ok((vault, backup))
    }
}

pub(crate) async fn run(command: BackupCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    match command {
        BackupCommand::Create(create) => create::run(create, session, output).await,
        BackupCommand::List(place) => list(&place, output).await,
        BackupCommand::Verify(which) => verify(&which, output).await,
        BackupCommand::Restore(restore) => restore::run(restore, FormerCluster::Untouched, output).await,
        BackupCommand::TakeOver(arguments) => takeover::run(arguments, output).await,
        BackupCommand::UndoTakeOver(arguments) => takeover::undo(&arguments, output).await,
        BackupCommand::Drill(drill) => restore::drill(&drill, output).await,
    }
}

async fn list(place: &BackupTargetFlags, output: &Output) -> Result<Exit, Fault> {
    let BackupListing { backups, mut unreadable } = place.open()?.backups().await.map_err(fault)?;
    if let Some(error) = unreadable.pop_if(|_| backups.is_empty()) {
        return Err(fault(error));
    }
    unreadable.iter().for_each(|error| output.say(error));
    if backups.is_empty() {
        output.say(format!("no backups in {}; a target with backups contains backups/ and pieces/", place.target));
    }
    let mut table = Table::new(["NAME", "MADE", "ENTRY", "SIZE", "SEALED", "BY"]);
    for backup in &backups {
        table.row([
            backup.name.clone(),
            date(backup.made_ms),
            backup.copied.index.to_string(),
            size(backup.bytes()),
            if backup.sealed { "yes" } else { "no" }.to_owned(),
            backup.copied.node.clone(),
        ]);
    }
    let ids = backups.iter().map(|backup| backup.name.clone()).collect();
    let shown = backups.iter().map(summary).collect::<Vec<_>>();
    printed(output, &Document { json: json(&shown), table, ids }, Exit::OK)
}

async fn verify(which: &BackupSelector, output: &Output) -> Result<Exit, Fault> {
    let (vault, backup) = which.find().await?;
    let damages = vault.verify(&backup).await.map_err(fault)?;
    if damages.is_empty() {
        let mut table = Table::pairs();
        table.pair(&backup.name, format!("ok, {} in {} files", size(backup.bytes()), backup.files.len()));
        return printed(output, &Document { json: summary(&backup), table, ids: vec![backup.name] }, Exit::OK);
    }
    let mut fault = Fault::new(Exit::OTHER, "backup_damaged", format!("verify {}: it is damaged", backup.name));
    fault.details = damages.iter().map(|damage| format!("{}: {}", damage.file, damage.reason)).collect();
    Err(fault.hint("Make a new one: quorla backup create. An older one may still be intact."))
}

/// A backup for JSON output, without the list of its files.
fn summary(backup: &Backup) -> serde_json::Value {
    serde_json::json!({
        "name": backup.name, "made_ms": backup.made_ms, "sealed": backup.sealed, "bytes": backup.bytes(), "of": backup.copied,
        "file_sets": backup.sets.len(),
    })
}

fn fault(error: BackupError) -> Fault {
    let exit = match error {
        BackupError::NoBackup { .. } => Exit::NOT_FOUND,
        BackupError::Target { .. } | BackupError::NoDirectory { .. } | BackupError::NotSealed { .. } => Exit::USAGE,
        BackupError::Key { .. } => Exit::DENIED,
        _ => Exit::OTHER,
    };
    Fault { hint: error.hint().map(str::to_owned), ..Fault::new(exit, error.code(), error.to_string()) }
}
