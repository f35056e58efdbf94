//! The editor's last page: what applying would change, and applying it.
//!
//! The request names the version that was opened, and the ledger refuses it if there is another one by then. To replace that
//! other one, the person has to review the text against it.
//!
//! R225: named images and file sets keep the content of the current version, unless the person takes the newest. The form
//! holds the content that the review has shown, and that is applied.

use axum::{
    http::StatusCode,
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use quorla_client::{
    ApplyDefinition, Definition, DefinitionApplied, DefinitionReply, DefinitionRequest, DefinitionView, ErrorBody,
    ErrorCode, ReadLevel, Reply, Request, RequestId, SetPin, words::who,
};
use quorla_definitions::{Change, applied_changes, changes, keys_that_new_steps_lack};

use super::{Frame, Op, OpenedVersion, PATH, info, panes, sheet::Sheet};
use crate::{
    graph::card::Icon,
    layout,
    parts::{address, columns, count, hidden, sentence, text},
    site::Fields,
    visit::{READ, Visit, ask},
};

/// The field with the content that the review has shown, in JSON.
const PINS: &str = "pins";

/// What applying a text would do.
struct Preview {
    applied: DefinitionApplied,
    /// The names whose newest content it does not get.
    outdated: Vec<String>,
}

/// A checked text, and the version that it is meant to replace.
struct Review<'v> {
    visit: &'v Visit,
    opened: Option<OpenedVersion>,
    sheet: &'v Sheet,
    definition: Definition,
}

/// The content that the review has shown, if the form is from that page.
pub(super) fn reviewed_pins(form: &Fields) -> Result<Vec<SetPin>, ErrorBody> {
    let invalid = |_| ErrorBody::new(ErrorCode::InvalidRequest, "`pins` in this form is not valid");
    serde_json::from_str(form.text(PINS).unwrap_or("[]")).map_err(invalid)
}

/// Reviews or applies a text without mistakes. If the cluster refuses, the editor keeps the text.
pub(super) async fn respond(
    visit: &Visit,
    opened: Option<OpenedVersion>,
    sheet: Sheet,
    op: &Op,
    reviewed: &[SetPin],
) -> Result<Response, ErrorBody> {
    let mut definition = sheet.checked.clone().map_err(|mistake| ErrorBody::new(mistake.code, mistake.to_string()))?;
    // The cluster would fill in the queue too, but then the changes shown would differ from the changes it makes.
    if let Some(limits) = &visit.welcome.limits {
        definition.jobs_mut().for_each(|job| limits.fill_in(&mut job.queue));
    }
    let mut review = Review { visit, opened, sheet: &sheet, definition };
    let error = match review.answer(op, reviewed).await {
        Ok(response) => return Ok(response),
        Err(error) => error,
    };
    let hint = match error.code {
        ErrorCode::OutcomeUnknown => Some("Review it again to see whether it was applied."),
        _ => error.hint.as_deref(),
    };
    let refusal = [Some(error.message.as_str()), hint].into_iter().flatten().collect::<Vec<_>>().join(". ");
    let opened = review.opened;
    let sheet = Sheet { refusal: Some(refusal), focus: Some("review".to_owned()), ..sheet };
    Ok(panes::respond(visit, opened.as_ref(), sheet, layout::status_of(&error).0).await)
}

pub(super) fn request(
    visit: &Visit,
    definition: Definition,
    version: u32,
    dry_run: bool,
    pins: Vec<SetPin>,
) -> Request {
    Request::Definition(DefinitionRequest::Apply(Box::new(ApplyDefinition {
        request_id: RequestId::from_parts(visit.clock.now_ms, rand::random()),
        definition,
        dry_run,
        idempotency_key: None,
        if_version: Some(version),
        // `Review::objections` has checked the overlays of exactly that version.
        drop_overlays: true,
        pins,
    })))
}

impl Review<'_> {
    async fn answer(&mut self, op: &Op, reviewed: &[SetPin]) -> Result<Response, ErrorBody> {
        let current = self.current().await?;
        let newest = current.as_ref().map(OpenedVersion::of);
        let was_replaced = self.base() != newest.as_ref();
        // A version that says the same is no conflict, so that a form can be sent twice.
        let is_same = current.as_ref().is_some_and(|view| view.definition == self.definition);
        if is_same || (*op == Op::Rebase && (newest.is_some() || self.base().is_some())) {
            self.opened.clone_from(&newest);
        }
        if self.base() != newest.as_ref() {
            return Ok(self.conflict(current).await);
        }
        let objections = current.as_ref().map_or_default(|view| self.objections(&view.definition));
        let answer = async {
            let preview = self.preview(op, reviewed).await?;
            // A newer version that says the same can still have other content.
            let is_reviewed = !(was_replaced && preview.applied.changed);
            if is_reviewed && (*op == Op::ApplyAnyway || (*op == Op::Apply && objections.is_empty())) {
                let applied = self.send(false, preview.applied.pins).await?;
                return Ok(Redirect::to(&address("/console/definition", &[("name", &applied.name)])).into_response());
            }
            Ok::<Response, ErrorBody>(self.changes(&preview, &objections))
        };
        match answer.await {
            Err(error) if error.code == ErrorCode::DefinitionChanged => Ok(self.conflict(self.current().await?).await),
            answer => answer,
        }
    }

    async fn preview(&self, op: &Op, reviewed: &[SetPin]) -> Result<Preview, ErrorBody> {
        let newest = self.send(true, Vec::new()).await?;
        // The first pin of a name counts.
        let chosen = if *op == Op::TakeNewest { newest.pins.clone() } else { reviewed.to_vec() };
        let chosen = [chosen, newest.previous_pins.clone()].concat();
        if chosen.iter().all(|pin| newest.pins.contains(pin)) {
            return Ok(Preview { applied: newest, outdated: Vec::new() });
        }
        let applied = self.send(true, chosen).await?;
        let outdated = newest.pins.iter().filter(|pin| !applied.pins.contains(pin)).map(|pin| pin.set.to_string());
        let outdated = outdated.collect();
        Ok(Preview { applied, outdated })
    }

    /// R170: why `quorla apply` would refuse the text without an option.
    fn objections(&self, current: &Definition) -> Vec<String> {
        let checks =
            [self.definition.check_keeps_overlays(current), self.sheet.overrides.check(current, &self.definition)];
        let reason = |error: ErrorBody| error.message.trim_start_matches("apply a definition: ").to_owned();
        checks.into_iter().filter_map(Result::err).map(reason).collect()
    }

    /// The version that was opened, unless the text has another name by now.
    fn base(&self) -> Option<&OpenedVersion> {
        self.opened.as_ref().filter(|opened| opened.name == self.definition.name)
    }

    async fn current(&self) -> Result<Option<DefinitionView>, ErrorBody> {
        match info(self.visit, &self.definition.name, None, ReadLevel::Linearizable).await {
            Err(error) if error.code == ErrorCode::NotFound => Ok(None),
            found => found.map(Some),
        }
    }

    async fn send(&self, dry_run: bool, pins: Vec<SetPin>) -> Result<DefinitionApplied, ErrorBody> {
        let request =
            request(self.visit, self.definition.clone(), self.base().map_or(0, |base| base.version), dry_run, pins);
        Ok(ask!(self.visit, request, Reply::Definition(DefinitionReply::Applied(applied)) => *applied))
    }

    fn changes(&self, preview: &Preview, objections: &[String]) -> Response {
        let Preview { applied, outdated } = preview;
        let name = &self.definition.name;
        let previous = applied.previous.as_ref();
        let title = match (applied.changed, previous) {
            (false, _) => format!("{name} has no changes"),
            (true, None) => format!("Create {name}?"),
            (true, Some(_)) => format!("Apply version {} of {name}?", applied.version),
        };
        let (op, label) = if objections.is_empty() { (Op::Apply, "Apply") } else { (Op::ApplyAnyway, "Apply anyway") };
        let button = html! {
            @if applied.changed { button.main id="apply" name="op" value=(op.value()) { (label) } }
        };
        let lacking = previous.map_or_default(|previous| keys_that_new_steps_lack(previous, &self.definition));
        let notes = html! {
            p.lead {
                @if !applied.changed { "The file says the same as version " (applied.version) ". Comments are not stored." }
                @else if previous == Some(&self.definition) { "An image or a file set that it names has new content." }
                @else if self.definition.is_service() { "It is a service, so applying it can replace its instances." }
                @else if previous.is_some() { "Runs that have started keep their version." }
                @else { "No definition has this name yet." }
                @if let Some(due) = applied.next_due_ms { " Its next run is at " (self.visit.clock.at_with_zone(due)) "." }
                @if let Some(opened) = self.opened.as_ref().filter(|opened| opened.name != *name) {
                    " It is a copy: " (opened.name) " stays as it is."
                }
            }
            @for objection in objections { p.verdict.is-held { (Icon::Held.render()) span { "Check this first: " (objection) "." } } }
            @for warning in &applied.warnings { p.verdict.is-held { (Icon::Held.render()) span { (sentence(warning)) } } }
            @for (step, keys) in &lacking {
                p.verdict.is-held {
                    (Icon::Held.render())
                    span { "The new step " (text(step)) " lacks what all others have: " code { (text(&keys.join(", "))) } "." }
                }
            }
            @if !outdated.is_empty() {
                p.verdict.is-held id="outdated" {
                    (Icon::Held.render())
                    span {
                        "This leaves out the newest content of " (text(&outdated.join(", "))) ". "
                        button id="take-newest" name="op" value=(Op::TakeNewest.value()) { "Review with the newest content" }
                    }
                }
            }
            (hidden(PINS, &serde_json::json!(applied.pins).to_string()))
        };
        let table = table(None, &applied_changes(applied, &self.definition));
        self.page(StatusCode::OK, title, &button, &notes, &table)
    }

    async fn conflict(&self, current: Option<DefinitionView>) -> Response {
        let name = &self.definition.name;
        let title = match (self.base(), &current) {
            (Some(_), Some(_)) => format!("{name} was changed meanwhile"),
            (Some(_), None) => format!("{name} was removed meanwhile"),
            (None, _) => format!("{name} exists already"),
        };
        let base = match self.base() {
            Some(base) => {
                info(self.visit, name, Some(base.version), READ).await.ok().filter(|it| OpenedVersion::of(it) == *base)
            }
            None => None,
        };
        let button = html! {
            button id="rebase" name="op" value=(Op::Rebase.value()) {
                @if let Some(view) = &current { "Compare my file with version " (view.version) } @else { "Create it again" }
            }
        };
        let notes = html! {
            p.lead {
                "Your file was not applied. "
                @if let Some(view) = &current {
                    "Version " (view.version) " is from " (text(&who(&view.applied_by))) ", at " (self.visit.clock.at(view.applied_ms)) ". "
                    @if self.base().is_some() { "Go back and add its changes to your file, or " }
                    @else { "Go back and choose another name, or " }
                    a href=(address(PATH, &[("name", name)])) target="_blank" { "open that version in a new tab" } "."
                }
            }
        };
        let table = match (&base, &current) {
            (Some(base), Some(view)) => table(Some(base.version), &changes(Some(&base.definition), &view.definition)),
            _ => html! {},
        };
        self.page(StatusCode::CONFLICT, title, &button, &notes, &table)
    }

    fn page(&self, status: StatusCode, title: String, button: &Markup, notes: &Markup, table: &Markup) -> Response {
        let content = html! {
            div.bar id="bar" {
                h1 id="heading" tabindex="-1" { (title) }
                div.row {
                    button id="back" name="op" value=(Op::Restore.value()) { "Back to editing" }
                    button id="download" name="op" value=(Op::Download.value()) { "Download" }
                    (button)
                }
            }
            div id="status" role="status" { (notes) }
            div.panes.reviewed id="panes" { (table) (panes::source(self.sheet, true)) }
        };
        let frame = Frame {
            opened: self.opened.as_ref(),
            title,
            selected: self.sheet.selected.as_deref(),
            focus: Some("heading"),
        };
        frame.respond(self.visit, status, &content)
    }
}

/// The pane with the keys that differ. `since` is the older version, if the changes are those of another person.
fn table(since: Option<u32>, changes: &[Change]) -> Markup {
    html! {
        section.pane id="changes" {
            div.head {
                h2 id="changes-heading" {
                    (count(changes.len(), "change")) @if let Some(version) = since { " since you opened version " (version) }
                }
            }
            div.body tabindex="0" role="group" aria-labelledby="changes-heading" {
                @if changes.is_empty() { p.dim { "All keys have the same values." } } @else {
                    table.stack {
                        (columns(&["Key", "Before", "After"]))
                        tbody { @for change in changes {
                            @let [from, to] = change.values();
                            tr {
                                th scope="row" { code { bdi { (change.key()) } } }
                                td { @if let Some(from) = from { del { code { bdi { (from) } } } } }
                                td { @if let Some(to) = to { ins { code { bdi { (to) } } } } @else { span.dim { "removed" } } }
                            }
                        } }
                    }
                }
            }
        }
    }
}
