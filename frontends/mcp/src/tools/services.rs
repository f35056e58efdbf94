//! Services, as parts of two tools: `overview` reads them, and `apply` scales, restarts and rolls them back, and moves
//! their jobs.
//!
//! An update is a job, so `explain`, `answer` and `cancel` follow, promote and end it.

use quorla_client::{
    ChangeDefinition, DefinitionChange, DefinitionReply, DefinitionRequest, MoveJobs, Reply, Request, RestartService,
    ScaleService, ServiceReply, ServiceRequest,
};
use serde_json::json;

use super::{Call, Outcome};
use crate::caller::{READ, ask, invalid, unexpected};
use crate::data::Report;

/// Rows of one result; a page of the cluster can have more.
const LISTED_MAX: usize = 40;
/// The newest minutes with requests that are shown.
const MINUTES_MAX: usize = 10;

pub(super) const ACTIONS: &[&str] = &["scale", "restart", "rollback", "move"];

pub(super) async fn read(call: &Call<'_>) -> Outcome {
    let Call { caller, arguments, .. } = call;
    if let Some(name) = arguments.text("service") {
        let request = Request::Service(ServiceRequest::Info { name, read: READ });
        let mut view = ask!(caller, request, Reply::Service(ServiceReply::Info(view)) => view);
        view.traffic.drain(..view.traffic.len().saturating_sub(MINUTES_MAX));
        let summary = &view.summary;
        let sentence = format!(
            "The service is {}, with {} of {} instances ready. `traffic` has its last {MINUTES_MAX} minutes with requests.",
            summary.state.as_str(),
            summary.ready,
            summary.wanted
        );
        return Ok(Report::new(sentence, json!(view)).result());
    }
    let request = Request::Service(ServiceRequest::List { after: arguments.text("cursor"), read: READ });
    let mut page = ask!(caller, request, Reply::Service(ServiceReply::List(page)) => page);
    if page.services.len() > LISTED_MAX {
        page.services.truncate(LISTED_MAX);
        page.next = page.services.last().map(|last| last.name.clone());
    }
    Ok(Report::new(format!("Services listed: {}.", page.services.len()), json!(page)).result())
}

pub(super) async fn change(call: &Call<'_>) -> Outcome {
    let Call { caller, arguments, .. } = call;
    let name = arguments.required("service").to_owned();
    let action = arguments.text("action").ok_or_else(|| invalid("`service` needs `action`"))?;
    let instances = arguments.number("instances").and_then(|count| u32::try_from(count).ok());
    if arguments.flag("dry_run") || (instances.is_some() && action != "scale") {
        return Err(invalid("`dry_run` is only for `text`, and `instances` only for the action scale").into());
    }
    let version = arguments.number("version").and_then(|version| u32::try_from(version).ok());
    if version.is_some() && !["move", "rollback"].contains(&action.as_str()) {
        return Err(invalid("`version` is only for the action move, and for rollback").into());
    }
    // Refuses a name that is no service, before a person is asked.
    let request = Request::Service(ServiceRequest::Endpoints { name: Some(name.clone()), read: READ });
    caller.ask(request).await?;
    let request_id = caller.draw_request_id();
    let idempotency_key = call.key();
    let target = json!({"service": name});
    let request = match action.as_str() {
        "scale" => {
            Request::Service(ServiceRequest::Scale(ScaleService { request_id, name, instances, idempotency_key }))
        }
        "restart" => Request::Service(ServiceRequest::Restart(RestartService { request_id, name, idempotency_key })),
        "move" => Request::Service(ServiceRequest::Move(MoveJobs { request_id, name, version, idempotency_key })),
        _ => {
            let change = DefinitionChange::Rollback { to: None };
            Request::Definition(DefinitionRequest::Change(ChangeDefinition {
                request_id,
                name,
                change,
                idempotency_key,
                if_version: version,
            }))
        }
    };
    let data = match call.change(request, target).await? {
        Reply::Service(ServiceReply::Changed(changed)) => json!(changed),
        Reply::Definition(DefinitionReply::Changed(changed)) => json!({"version": changed.map(|now| now.version)}),
        _ => return Err(unexpected().into()),
    };
    Ok(Report::new("The change has begun. `overview` shows the service and its update.", data).result())
}
