//! `quorla backup restore` and `quorla backup drill`.

use std::path::PathBuf;

use clap::Args;
use quorla_client::clock::Stopwatch;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::output::{Document, Output, Table, ago, date, printed, span};
use quorla_node::backup::restore::{DrillResult, FormerCluster, Restored, Signer};
use quorla_node::clock::SystemClock;
use quorla_node::config::KeySource;

use super::{BackupSelector, fault};
use crate::configured::Configured;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla backup restore /mnt/backup --key backup.key --config cluster.toml\n  \
    quorla backup restore s3://backups/quorla --key backup.key --config cluster.toml --wrapping-key wrapping-0123456789abcdef.key\n\n\
    Use this when all nodes are lost. If one voter is left, `quorla cluster recover` loses less. Run it on one machine \
    and start its node; all others join with empty data directories. Jobs that had not ended run again. Jobs submitted \
    after the backup are lost, and tokens and keys revoked after it are valid again. This command stops no other \
    cluster: if the old one may still run, or come back, use `quorla backup take-over`. The command writes a small file to TARGET, so that two restores of one backup are \
    never taken for the same cluster.\n\n\
    A backup contains no private keys. If this machine does not have the `keys/` of a former node, pass a copy of a \
    wrapping key: all certificates and secrets then stay valid. With --new-ca the cluster gets a new CA, and every node and client \
    needs new certificates. Secrets must then be set again. The backup of an encrypted cluster also needs the \
    encryption.key of its time.";

#[derive(Debug, Args)]
pub(crate) struct Restore {
    #[command(flatten)]
    pub(super) which: BackupSelector,
    #[command(flatten)]
    pub(super) configured: Configured,
    /// Copy of the `wrapping-*.key` of the CA that was in use when the backup was made
    #[arg(long, value_name = "FILE")]
    wrapping_key: Option<PathBuf>,
    /// Create a new CA
    #[arg(long, conflicts_with = "wrapping_key")]
    new_ca: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Drill {
    #[command(flatten)]
    which: BackupSelector,
    /// For an encrypted cluster: the file with its key, or command:COMMAND
    #[arg(long, value_name = "SOURCE", value_parser = key_source)]
    encryption_key: Option<KeySource>,
}

fn key_source(text: &str) -> Result<KeySource, String> {
    KeySource::parse(text).map_err(|expected| format!("it must be {expected}"))
}

pub(super) async fn run(restore: Restore, former: FormerCluster, output: &Output) -> Result<Exit, Fault> {
    let Restore { which, configured, wrapping_key, new_ca } = restore;
    let config = configured.load()?;
    let signer = match wrapping_key {
        Some(path) => Signer::WrappingKey(path),
        None if new_ca => Signer::New,
        None => Signer::Here,
    };
    let since = Stopwatch::start();
    let (vault, backup) = which.find().await?;
    let restored = vault.restore(&backup, &config, &signer, former).await.map_err(fault)?;
    let Restored { generation, raft_id, jobs_live, has_new_ca } = restored;
    let took_ms = since.elapsed_ms();
    let mut table = Table::pairs();
    table.pair("restored", &backup.name);
    table.pair("made", age(backup.made_ms));
    table.pair("content hash", format!("{}, unchanged", backup.copied.content_hash));
    table.pair("jobs not ended", jobs_live);
    table.pair("generation", generation);
    if former == FormerCluster::Stopped {
        table.pair("stops", format!("earlier generations of the cluster {}", backup.copied.cluster));
    }
    table.pair("took", span(took_ms));
    let json = serde_json::json!({
        "backup": backup.name, "content_hash": backup.copied.content_hash, "jobs_live": jobs_live,
        "generation": generation, "raft_id": raft_id, "new_ca": has_new_ca, "took_ms": took_ms,
        "made_ms": backup.made_ms, "took_over": former == FormerCluster::Stopped,
    });
    let done = printed(output, &Document { json, table, ids: vec![backup.name] }, Exit::OK)?;
    match former {
        FormerCluster::Untouched => output.say("start this node, then others with empty data directories"),
        FormerCluster::Stopped => super::takeover::tell_next_steps(output),
    }
    let made = date(backup.made_ms);
    output.say(format!("tokens and keys that were revoked since {made} are valid again: revoke them again"));
    if has_new_ca {
        output.say("there is a new CA: every other node and every client needs new certificates");
        output.say("the secrets in the backup can't be decrypted: set them again; `quorla secret list` names them");
        output.say("to log in as an administrator, create a new token: quorla cluster reset-admin-token --config FILE");
    } else {
        output.say("the CA is that of the backup: if you have rotated it since, rotate it again");
    }
    Ok(done)
}

/// When a backup was made, and how long ago.
pub(super) fn age(made_ms: u64) -> String {
    format!("{} ({})", date(made_ms), ago(made_ms, SystemClock.wall_ms()))
}

pub(super) async fn drill(drill: &Drill, output: &Output) -> Result<Exit, Fault> {
    let Drill { which, encryption_key } = drill;
    let since = Stopwatch::start();
    let (vault, backup) = which.find().await?;
    let directory = tempfile::tempdir().map_err(|error| Fault::other("create a temporary directory", error))?;
    let drilled = vault.drill(&backup, directory.path(), encryption_key.as_ref()).await.map_err(fault)?;
    let DrillResult { content_hash, records, jobs_live, wrapping_key } = drilled;
    let took_ms = since.elapsed_ms();
    let mut table = Table::pairs();
    table.pair("verdict", format!("{} can be restored", backup.name));
    table.pair("content hash", format!("{content_hash}, unchanged"));
    table.pair("records", records);
    table.pair("jobs not ended", jobs_live);
    table.pair("took", span(took_ms));
    let json = serde_json::json!({
        "backup": backup.name, "content_hash": content_hash, "records": records, "jobs_live": jobs_live, "took_ms": took_ms,
    });
    let done = printed(output, &Document { json, table, ids: vec![backup.name] }, Exit::OK)?;
    if let Some(file) = wrapping_key {
        output.say(format!("a restore also needs {file}: check that you have a copy"));
    }
    Ok(done)
}
