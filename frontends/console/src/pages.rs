//! The pages for people who are logged in. Each opens with a sentence that names its subject, its state, and the
//! reason.

mod account;
mod agents;
mod audit;
mod costs;
mod definitions;
pub(crate) mod editor;
pub(crate) mod files;
mod functions;
mod home;
mod job;
pub(crate) mod jobs;
mod models;
mod nodes;
pub(crate) mod output;
mod questions;
mod queues;
pub(crate) mod search;
mod services;
mod stuck;
pub(crate) mod teams;
mod trial;

use axum::{
    http::StatusCode,
    response::{IntoResponse as _, Redirect, Response},
};
use quorla_client::{ErrorBody, ErrorCode};

use crate::{action, parts::job_address, site::Fields, visit::Visit};

pub(crate) async fn serve(visit: &Visit, path: &str, query: &Fields) -> Result<Response, ErrorBody> {
    // Read before rendering, so that a change during rendering makes the script fetch the page again.
    let next_event = visit.next_event(None, 0).await?;
    let page = match path {
        "/" => home::page(visit).await?,
        "/console/jobs" => match jobs::found(visit, query.text("find").unwrap_or_default()).await {
            Some(job) => return Ok(Redirect::to(&job_address(job)).into_response()),
            None => jobs::page(visit, query).await?,
        },
        "/console/job" => job::page(visit, query).await?,
        stuck::PATH => stuck::page(visit, query).await?,
        trial::PATH => trial::page(visit, query).await?,
        "/console/questions" => questions::page(visit).await?,
        "/console/functions" => functions::list(visit, query).await?,
        "/console/function" => functions::page(visit, query).await?,
        "/console/agents" => agents::list(visit, query).await?,
        "/console/agent" => agents::page(visit, query).await?,
        "/console/queues" => queues::list(visit, query).await?,
        "/console/queue" => queues::page(visit, query).await?,
        "/console/definitions" => definitions::list(visit, query).await?,
        "/console/definition" => definitions::page(visit, query).await?,
        services::LIST => services::list(visit, query).await?,
        services::PAGE => services::page(visit, query).await?,
        "/console/files" => files::list(visit, query).await?,
        "/console/set" => files::page(visit, query).await?,
        models::PATH => models::page(visit).await?,
        costs::PATH => costs::page(visit, query).await?,
        "/console/nodes" => nodes::page(visit, query).await?,
        teams::PATH => teams::page(visit).await?,
        "/console/account" => account::page(visit),
        audit::PATH => audit::page(visit, query).await?,
        action::CONFIRM => Box::pin(action::confirm(visit, query)).await?,
        _ => return Err(not_found()),
    };
    Ok(page.respond(visit, StatusCode::OK, Some(next_event)))
}

pub(crate) fn not_found() -> ErrorBody {
    ErrorBody::new(ErrorCode::NotFound, "the console has no such page")
}
