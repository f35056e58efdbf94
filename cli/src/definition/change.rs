//! `quorla definition pause`, `resume`, `rollback` and `remove`.

use clap::Args;
use quorla_client::{
    ChangeDefinition, Client, Definition, DefinitionChange, DefinitionRequest, DefinitionView, Request,
};

use super::list::add_state;
use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::number::whole;
use crate::output::{Document, Output, Table, json, printed};
use crate::session::Session;

pub(super) const PAUSE_EXAMPLES: &str = "Example:\n  quorla definition pause nightly --reason 'the database is down'\n\n\
    Existing runs continue. Scheduled runs, webhooks and events during the pause are skipped, and do not run later. To \
    keep them for later, pause the queue of the definition instead: `quorla queue pause`.";
pub(super) const ROLLBACK_EXAMPLES: &str = "Examples:\n  quorla definition rollback nightly\n  \
    quorla definition rollback nightly 2 --dry-run\n\n\
    The earlier version is stored again with a new number, so a second rollback without a number undoes the first. \
    That of a service is refused instead. `quorla definition history` lists the versions.";

/// The definition to change.
#[derive(Debug, Args)]
pub(crate) struct Target {
    /// Name of the definition
    #[arg(value_name = "DEFINITION")]
    name: String,
    /// Refuse unless this is the current version
    #[arg(long, value_name = "VERSION", value_parser = whole::<u32>, conflicts_with = "dry_run")]
    if_version: Option<u32>,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Show what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Pause {
    #[command(flatten)]
    target: Target,
    /// Reason, shown by `quorla definition info`
    #[arg(long)]
    reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Rollback {
    #[command(flatten)]
    target: Target,
    /// Version to go back to [default: the one before the current one]
    #[arg(value_name = "VERSION", value_parser = whole::<u32>)]
    to: Option<u32>,
}

pub(super) async fn pause(pause: Pause, session: &Session, output: &Output) -> Result<Exit, Fault> {
    run(pause.target, DefinitionChange::Pause { reason: pause.reason }, session, output).await
}

pub(super) async fn resume(target: Target, session: &Session, output: &Output) -> Result<Exit, Fault> {
    run(target, DefinitionChange::Resume, session, output).await
}

pub(super) async fn rollback(rollback: Rollback, session: &Session, output: &Output) -> Result<Exit, Fault> {
    run(rollback.target, DefinitionChange::Rollback { to: rollback.to }, session, output).await
}

pub(super) async fn remove(target: Target, session: &Session, output: &Output) -> Result<Exit, Fault> {
    run(target, DefinitionChange::Remove, session, output).await
}

async fn run(target: Target, change: DefinitionChange, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Target { name, if_version, idempotency_key, dry_run } = target;
    let connected = session.connect().await?;
    let client = &connected.client;
    let mut table = Table::pairs();
    table.pair("definition", &name);
    table.pair("profile", &connected.profile);
    // If the definition can't be read, the change itself says why. Or it is repeated, and has removed the definition already.
    let needed = match change {
        DefinitionChange::Remove | DefinitionChange::Pause { .. } => client.definition(&name, None).await.ok(),
        DefinitionChange::Resume | DefinitionChange::Rollback { .. } => None,
    };
    let json = if dry_run {
        let effect = effect(client, &name, &change).await?;
        table.pair("would be", &effect);
        serde_json::json!({"name": name, "would_be": effect, "dry_run": true})
    } else if let Some(summary) = client.change_definition_at(&name, change, if_version, idempotency_key).await? {
        table.pair("version", summary.version);
        add_state(&mut table, &summary, client.server_ms());
        json(&summary)
    } else {
        table.pair("state", "removed");
        serde_json::json!({"name": name, "removed": true})
    };
    let exit = printed(output, &Document { json, table, ids: vec![name] }, Exit::OK)?;
    if let Some(warning) = needed.and_then(|view| view.needed_warning()) {
        output.say(format!("warning: {warning}"));
    }
    Ok(exit)
}

/// What a change would do. Fails if the definition or the version does not exist, or the caller may not change it.
async fn effect(client: &Client, name: &str, change: &DefinitionChange) -> Result<String, Fault> {
    let request_id = client.draw_request_id();
    let request = ChangeDefinition {
        request_id,
        name: name.to_owned(),
        change: change.clone(),
        idempotency_key: None,
        if_version: None,
    };
    let checked = DryRun::of(client, &Request::Definition(DefinitionRequest::Change(request))).await?;
    let covers = |definition: &Definition| definition.jobs().try_for_each(|job| checked.covers(&job.queue, Some(name)));
    let DefinitionView { version: current, definition, .. } = client.definition(name, None).await?;
    covers(&definition)?;
    Ok(match change {
        DefinitionChange::Pause { .. } => "paused".to_owned(),
        DefinitionChange::Resume => "resumed".to_owned(),
        DefinitionChange::Remove => "removed, with all its versions".to_owned(),
        DefinitionChange::Rollback { to } => {
            let earlier = client.definition(name, Some(to.unwrap_or(current.saturating_sub(1)))).await?;
            covers(&earlier.definition)?;
            format!("rolled back from version {current} to {}", earlier.version)
        }
    })
}
