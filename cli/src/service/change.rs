//! `quorla service scale`, `restart` and `move`.

use clap::Args;
use quorla_client::{
    Client, MoveJobs, Request, RestartService, ScaleService, ServiceChanged, ServiceRequest, ServiceSummary,
};
use serde_json::json;

use super::updates::{self, AwaitedService};
use super::{ServiceSelector, show};
use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::number::whole;
use crate::output::{Document, Output, Table, json, printed};
use crate::session::{Connected, Session};

pub(super) const SCALE_EXAMPLES: &str = "Examples:\n  quorla service scale web 5 --wait\n  quorla service scale web 0\n  \
    quorla service scale web auto\n\n\
    The number overrides `instances` of the definition until you set it to auto, or apply another `instances`. The version stays the same.";
pub(super) const RESTART_EXAMPLES: &str = "Example:\n  quorla service restart web --wait\n\n\
    A restart is an update to the same version. The new instances get the current values of their secrets.";

pub(super) const MOVE_EXAMPLES: &str = "Examples:\n  quorla service move shop 3\n  quorla service move shop all --dry-run\n\n\
    The jobs keep their recorded steps, so the newest code must request the same ones. A job that is running moves when it \
    begins again. `quorla service info` shows the jobs of each version.";

/// The service to change.
#[derive(Debug, Args)]
pub(crate) struct Target {
    #[command(flatten)]
    named: ServiceSelector,
    /// Wait until the instances are ready, and show the progress
    #[arg(long, conflicts_with = "dry_run")]
    wait: bool,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Show what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Scale {
    #[command(flatten)]
    target: Target,
    /// Number of instances, or auto to let the definition decide again
    #[arg(value_name = "N", value_parser = count)]
    count: Count,
}

#[derive(Debug, Args)]
pub(crate) struct Move {
    #[command(flatten)]
    named: ServiceSelector,
    /// The old version that the jobs are on, or all
    #[arg(value_name = "VERSION", value_parser = old_version)]
    from: OldVersion,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Show what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
}

/// `None` stands for `all`.
#[derive(Clone, Copy, Debug)]
struct OldVersion(Option<u32>);

fn old_version(text: &str) -> Result<OldVersion, &'static str> {
    match text {
        "all" => Ok(OldVersion(None)),
        _ => whole(text).map(|version| OldVersion(Some(version))).map_err(|_| "use the number of a version, or all"),
    }
}

/// `None` stands for `auto`.
#[derive(Clone, Copy, Debug)]
struct Count(Option<u32>);

fn count(text: &str) -> Result<Count, &'static str> {
    match text {
        "auto" => Ok(Count(None)),
        _ => whole(text).map(|count| Count(Some(count))).map_err(|_| "use a whole number, or auto"),
    }
}

pub(super) async fn scale(scale: Scale, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Scale { target, count: Count(instances) } = scale;
    let connected = session.connect().await?;
    let name = &target.named.name;
    if target.dry_run {
        let request_id = connected.client.draw_request_id();
        let request = ScaleService { request_id, name: name.clone(), instances, idempotency_key: None };
        let service = checked(&connected.client, name, ServiceRequest::Scale(request)).await?;
        let effect = match instances {
            Some(instances) => format!("scaled from {} to {instances} instances", service.wanted),
            None => "scaled as its definition says".to_owned(),
        };
        return would_be(&connected, name, &effect, output);
    }
    let changed = connected.client.scale_service(name, instances, target.idempotency_key).await?;
    show_change(&connected.client, changed, target.wait, session, output).await
}

pub(super) async fn restart(target: Target, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?;
    let name = &target.named.name;
    if target.dry_run {
        let request_id = connected.client.draw_request_id();
        let request = RestartService { request_id, name: name.clone(), idempotency_key: None };
        let service = checked(&connected.client, name, ServiceRequest::Restart(request)).await?;
        return would_be(&connected, name, &format!("restarted with version {}", service.version), output);
    }
    let changed = connected.client.restart_service(name, target.idempotency_key).await?;
    changed.update.iter().for_each(|update| connected.remember(*update));
    show_change(&connected.client, changed, target.wait, session, output).await
}

pub(super) async fn move_jobs(asked: Move, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Move { named: ServiceSelector { name }, from: OldVersion(version), idempotency_key, dry_run } = asked;
    let connected = session.connect().await?;
    let client = &connected.client;
    let before = client.service(&name).await?;
    let newest = before.summary.version;
    let old = before.versions.iter().filter(|old| old.version != newest && version.is_none_or(|it| it == old.version));
    let (jobs, steps) = old.fold((0, 0), |(jobs, steps), old| (jobs + old.jobs, steps + old.steps));
    let effect = format!("{} to version {newest}", show::jobs_and_steps(jobs, steps));
    let warn = || {
        if jobs > 0 {
            output.say(format!(
                "warning: if version {newest} gives another input to a step that a job has recorded, the job stops and asks \
                 a person; to test a job first, see quorla job export --help"
            ));
        }
    };
    if dry_run {
        let request = MoveJobs { request_id: client.draw_request_id(), name: name.clone(), version, idempotency_key };
        checked(client, &name, ServiceRequest::Move(request)).await?;
        warn();
        return would_be(&connected, &name, &format!("moving {effect}"), output);
    }
    let changed = client.move_jobs(&name, version, idempotency_key).await?;
    warn();
    let mut table = Table::pairs();
    table.pair("service", &name);
    table.pair("moved", effect);
    let json = json!({"service": changed.service, "jobs": jobs, "steps": steps});
    printed(output, &Document { json, table, ids: vec![name] }, Exit::OK)
}

/// The service. Fails if it does not exist, or the caller may not change it.
async fn checked(client: &Client, name: &str, request: ServiceRequest) -> Result<ServiceSummary, Fault> {
    let dry_run = DryRun::of(client, &Request::Service(request)).await?;
    let service = client.service(name).await?.summary;
    dry_run.covers(&client.definition(name, None).await?.definition.job.queue, Some(name))?;
    Ok(service)
}

fn would_be(connected: &Connected, name: &str, effect: &str, output: &Output) -> Result<Exit, Fault> {
    let mut table = Table::pairs();
    table.pair("service", name);
    table.pair("profile", &connected.profile);
    table.pair("would be", effect);
    let json = json!({"name": name, "would_be": effect, "dry_run": true});
    printed(output, &Document { json, table, ids: vec![name.to_owned()] }, Exit::OK)
}

async fn show_change(
    client: &Client,
    mut changed: ServiceChanged,
    wait: bool,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    let name = changed.service.name.clone();
    if wait {
        updates::wait(client, &[AwaitedService { service: name.clone(), update: changed.update }], session, output)
            .await?;
        changed.service = client.service(&name).await?.summary;
    }
    let table = show::pairs(&changed.service);
    printed(output, &Document { json: json(&changed), table, ids: vec![name] }, Exit::OK)
}
