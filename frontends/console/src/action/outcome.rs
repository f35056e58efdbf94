//! Does what a form asks for, and answers with what was done, with who has changed its object, or with the form again.

use axum::{
    http::StatusCode,
    response::{IntoResponse as _, Redirect, Response},
};
use quorla_client::{DefinitionReply, ErrorBody, ErrorCode, JobId, ReadLevel, Reply, Restart, RunStepState};

use super::{
    Action, inputs,
    question::{self, STOPS},
    seen::Reader,
};
use crate::{
    login::derived,
    notice,
    parts::{count, job_address},
    site::Fields,
    visit::Visit,
};

pub(crate) async fn perform(visit: &Visit, body: &[u8], form: &Fields) -> Result<Response, ErrorBody> {
    let action = Action::parse(body)?;
    let reader = Reader { visit, read: ReadLevel::Linearizable };
    let changed = |news: maud::Markup| question::changed(&news, form.back()).respond(visit, StatusCode::CONFLICT, None);
    if action.is_permitted(visit) && !action.is_conditional() {
        if let Some(news) = reader.change(&action).await? {
            return Ok(changed(news));
        }
        let stops = matches!(action, Action::ScaleService { .. }) && inputs::instances(form) == Ok(Some(0));
        if stops && form.text(STOPS).is_none() {
            return Ok(question::page(visit, &action, form, None).await?.respond(visit, StatusCode::OK, None));
        }
    }
    // A form that is sent again with other values is another request.
    let key = form.text("once").map(|_| derived("once", &String::from_utf8_lossy(body)));
    let error = match action.send(visit, form, key).await {
        Ok(reply) => {
            let next = match reply {
                Reply::Definition(DefinitionReply::Started(new)) => job_address(new.job_id),
                _ => form.back().to_owned(),
            };
            let done = notice::cookie(&visit.site, &done(visit, &action, form).await);
            return Ok(([done], Redirect::to(&next)).into_response());
        }
        Err(error) => error,
    };
    let is_about_values = matches!(error.code, ErrorCode::InvalidRequest | ErrorCode::LimitExceeded);
    let may_have_changed = is_about_values || matches!(error.code, ErrorCode::DefinitionChanged | ErrorCode::NotFound);
    if may_have_changed && let Ok(Some(news)) = reader.change(&action).await {
        return Ok(changed(news));
    }
    let page = match &action {
        Action::LimitQueue { .. } | Action::ScaleService { .. } | Action::Run { .. } if is_about_values => {
            question::page(visit, &action, form, Some(&error)).await?
        }
        Action::Retry { job } if is_about_values => {
            let Some(step) = unrepeatable_step(reader, *job, &error).await else { return Err(error) };
            question::page(visit, &Action::RetryStep { job: *job, step }, form, None).await?
        }
        _ => return Err(error),
    };
    Ok(page.respond(visit, StatusCode::BAD_REQUEST, None))
}

/// The step with `restart = never` for which the retry of a run was refused. A person must name it.
async fn unrepeatable_step(reader: Reader<'_>, run: JobId, refusal: &ErrorBody) -> Option<String> {
    for step in reader.job(run).await.ok()?.run_steps {
        let is_named =
            step.state != RunStepState::Succeeded && refusal.message.contains(&format!(" step {} ", step.name));
        let Some(job) = step.job.as_ref().filter(|_| is_named) else { continue };
        if reader.job(job.id).await.ok()?.terms.is_some_and(|terms| terms.restart == Restart::Never) {
            return Some(step.name);
        }
    }
    None
}

/// What an action has done, in a sentence.
async fn done(visit: &Visit, action: &Action, typed: &Fields) -> String {
    match action {
        Action::Retry { job } | Action::RetryStep { job, .. } => format!("You retried {}.", name(visit, *job).await),
        Action::Cancel { job, .. } => format!("You cancelled {}.", name(visit, *job).await),
        Action::Dismiss { job } => format!("You dismissed {}.", name(visit, *job).await),
        Action::PauseJob { job, .. } => format!("You paused {}.", name(visit, *job).await),
        Action::ResumeJob { job, .. } => format!("You resumed {}.", name(visit, *job).await),
        Action::Answer { job } => {
            format!("You answered “{}” to: {}", typed.text("answer").unwrap_or_default(), name(visit, *job).await)
        }
        Action::PauseQueue { queue, .. } => format!("You paused the queue {queue}."),
        Action::ResumeQueue { queue, .. } => format!("You resumed the queue {queue}."),
        Action::LimitQueue { queue, .. } => format!("You saved the limits of {queue}."),
        Action::Run { definition, .. } => format!("You started {definition}."),
        Action::PauseDefinition { definition, .. } => format!("You paused {definition}."),
        Action::ResumeDefinition { definition, .. } => format!("You resumed {definition}."),
        Action::Reset { function, key, .. } => format!("You reset {function} {key}."),
        Action::RollBack { function, key, version, .. } => {
            format!("You rolled {function} {key} back to version {version}.")
        }
        Action::Drain { node, .. } => format!("You began to drain {node}."),
        Action::Undrain { node, .. } => format!("You undrained {node}."),
        Action::ScaleService { service, .. } => match inputs::instances(typed) {
            Ok(Some(instances)) => format!("You scaled {service} to {}.", count(instances, "instance")),
            _ => format!("You left the number of instances to the definition of {service}."),
        },
        Action::RestartService { service, .. } => format!("You began to restart {service}."),
        Action::RollBackService { service, .. } => format!("You began to roll back {service}."),
        Action::MoveJobs { service, version, .. } => format!("You moved the work of {service} version {version}."),
    }
}

/// The name of a job, or the text of a question.
async fn name(visit: &Visit, job: JobId) -> String {
    match visit.job(job).await {
        Ok(view) if view.question.is_some() => view.question_text(),
        Ok(view) => view.name,
        Err(_) => job.short(),
    }
}
