//! The page of one action: it asks for confirmation or for values, or shows again what the cluster has not accepted.

use maud::{Markup, html};
use quorla_client::{ErrorBody, ErrorCode};

use super::{Action, inputs, seen::Reader};
use crate::{
    layout::Page,
    parts::{hidden, sentence, text},
    site::Fields,
    visit::{READ, Visit},
};

/// The field by which a person has confirmed that a service gets no instances.
pub(super) const STOPS: &str = "stops";

/// The words and fields of such a page.
struct Question {
    title: String,
    effect: String,
    fields: Markup,
    button: &'static str,
}

/// The page that [`Action::confirmed`] leads to. After Back, its address still names the version that was shown before.
pub(crate) async fn confirm(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let action = Action::parse(visit.here.split_once('?').map_or("", |(_, query)| query).as_bytes())?;
    let reader = Reader { visit, read: READ };
    match reader.change(&action).await? {
        Some(news) => Ok(changed(&news, query.back())),
        None => page(visit, &action, query, None).await,
    }
}

/// The page in place of an action whose object has changed.
pub(super) fn changed(news: &Markup, back: &str) -> Page {
    let title = "This has changed since you saw it";
    let main = html! {
        h1 { (title) }
        p.lead { (news) }
        p.lead { "So nothing more is done. " a href=(back) { "See how it is now" } "." }
    };
    Page::new("", title, main)
}

/// `problem` is why the values in `typed` were refused.
pub(super) async fn page(
    visit: &Visit,
    action: &Action,
    typed: &Fields,
    problem: Option<&ErrorBody>,
) -> Result<Page, ErrorBody> {
    let Question { title, effect, fields, button } = question(Reader { visit, read: READ }, action, typed).await?;
    let content = html! { (fields) p.row { button.main { (button) } a href=(typed.back()) { "No, go back" } } };
    let main = html! {
        h1 { (text(&title)) }
        @if let Some(problem) = problem { p.lead.failed role="alert" { (sentence(&problem.message)) } }
        p.lead { (effect) @if !action.is_permitted(visit) { " Your role may not do that." } }
        (action.form_back_to(visit, typed.back(), &content))
    };
    Ok(Page::new("", title, main))
}

async fn question(reader: Reader<'_>, action: &Action, typed: &Fields) -> Result<Question, ErrorBody> {
    let plain =
        |title: String, effect: &str, button| Question { title, effect: effect.to_owned(), fields: html! {}, button };
    Ok(match action {
        Action::Cancel { job, .. } => {
            let title = format!("Cancel {}?", reader.job(*job).await?.name);
            let fields = html! {
                p.row { input.wide name="reason" aria-label="Why it is cancelled" placeholder="Why? (optional)"; }
            };
            Question {
                fields,
                ..plain(title, "It is stopped with all its steps. A retry can start it again later.", "Cancel it")
            }
        }
        Action::RetryStep { step, .. } => {
            let effect = "It has restart = never, and has run already, so it may have taken effect. Check that first.";
            plain(format!("Run the step {step} again?"), effect, "Run it again")
        }
        Action::Reset { function, key, .. } => {
            plain(format!("Reset {function} {key}?"), "Its next call begins without a state.", "Reset it")
        }
        Action::RestartService { service, .. } => {
            plain(format!("Restart {service}?"), "An update replaces all its instances.", "Restart it")
        }
        Action::MoveJobs { service, version, .. } => {
            let effect = "Its jobs continue on the newest code, which must request the steps that they have recorded.";
            plain(format!("Move the work of {service} version {version}?"), effect, "Move it")
        }
        Action::RollBackService { service, .. } => {
            let view = reader.service(service).await?;
            let none = || ErrorBody::new(ErrorCode::NotFound, "the service has no earlier good version");
            let to = view.rollback_version.ok_or_else(none)?;
            let effect =
                format!("Version {} is replaced with version {to}, the last good one before it.", view.summary.version);
            plain(format!("Roll back {service}?"), &effect, "Roll it back")
        }
        Action::ScaleService { service, .. } if inputs::instances(typed) == Ok(Some(0)) => {
            let effect = "With 0 instances it does no work, and answers no requests.";
            let fields = html! { (hidden("instances", "0")) (hidden(STOPS, "yes")) };
            Question { fields, ..plain(format!("Stop {service}?"), effect, "Stop it") }
        }
        Action::ScaleService { service, .. } => {
            let fields = html! { p.row { (inputs::instances_field(typed.text("instances"))) } };
            Question { fields, ..plain(format!("Scale {service}"), "With auto, its definition decides.", "Scale") }
        }
        Action::LimitQueue { queue, .. } => {
            let fields = inputs::limit_fields(reader.queue(queue).await?.fair_by.as_deref(), typed);
            Question {
                fields,
                ..plain(format!("Limits of {queue}"), "Leave a field empty for no limit.", "Save limits")
            }
        }
        Action::Run { definition, .. } => {
            let fields = inputs::param_fields(&reader.definition(definition).await?.definition.params, typed);
            Question {
                fields,
                ..plain(format!("Run {definition}"), "A parameter that you leave empty has its default.", "Run now")
            }
        }
        _ => return Err(ErrorBody::new(ErrorCode::InvalidRequest, "this action needs no confirmation")),
    })
}
