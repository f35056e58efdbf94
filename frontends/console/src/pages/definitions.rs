//! The list of definitions with their next runs, and the page of one with its history.

pub(super) mod pictures;

use maud::{Markup, html};
use quorla_client::{
    Cause, DefinitionHistory, DefinitionKind, DefinitionNote, DefinitionReply, DefinitionRequest, DefinitionSummary,
    DefinitionView, ErrorBody, JobId, Noted, Reply, Request, RunSummary, Times, Trigger,
    words::{shell_words, who},
};

use super::{editor, services};
use crate::{
    action::{Action, seen},
    layout::Page,
    parts::{
        address, columns, definition_link, fact, folded, job_address, next_page, paused, queue_link, sentence, state,
        text, took,
    },
    site::Fields,
    time::{Clock, span},
    visit::{READ, Visit, ask},
};

const ROWS_MAX: usize = 50;
const DUE_TIMES: u32 = 5;
const NOTES_MAX: usize = 10;

pub(super) async fn list(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let request = Request::Definition(DefinitionRequest::List { after: query.owned("after"), read: READ });
    let mut definitions = ask!(visit, request, Reply::Definition(DefinitionReply::List(page)) => page.definitions);
    let next = (definitions.len() > ROWS_MAX).then(|| definitions[ROWS_MAX - 1].name.clone());
    definitions.truncate(ROWS_MAX);
    let main = html! {
        h1 { "Definitions" }
        p.lead {
            "Pipelines, schedules, webhooks and event triggers. " code {
                "quorla apply FILE"
            } " and the editor create and change them."
        }
        @if editor::may_apply(visit) { p.row { a.button.main href=(editor::PATH) { "New definition" } } }
        @if !definitions.is_empty() {
            table.stack {
                (columns(&["Definition", "Started", "Newest run", "#Next run"]))
                tbody { @for definition in &definitions { (row(&visit.clock, definition)) } }
            }
        }
        (next_page("Next definitions", "/console/definitions", &[], next.as_deref()))
    };
    Ok(Page::new("Definitions", "Definitions", main))
}

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let name: String = query.required("name")?;
    let request = Request::Definition(DefinitionRequest::Info { name: name.clone(), version: None, read: READ });
    let view = ask!(visit, request, Reply::Definition(DefinitionReply::Info(view)) => view);
    if view.definition.has_models() {
        return super::models::page(visit).await;
    }
    let DefinitionHistory { mut runs, notes, mut expired_runs, .. } =
        history(visit, &name, query.optional("after")?).await?;
    let next = (runs.len() > ROWS_MAX).then(|| runs[ROWS_MAX - 1].job.id.to_string());
    runs.truncate(ROWS_MAX);
    expired_runs.retain(|_| next.is_none());
    let clock = &visit.clock;
    let summary = &view.summary;
    let service = view.definition.is_service().then(|| address(services::PAGE, &[("name", &name)]));
    let graph = if view.definition.steps.is_empty() { None } else { Some(pictures::graph(&view.definition).await) };
    let grid = pictures::grid(visit, &view.definition, &runs).await?;
    let main = html! {
        h1 { (text(&name)) @if summary.paused.is_some() { " is " span.held { "paused" } } }
        p.lead {
            @if let Some(pause) = &summary.paused { (paused(clock, pause, "it")) " " }
            @if let Some(page) = &service { "It is a " a href=(page) { "service" } ". Its runs are its updates." }
            @else { "It is started " (trigger(summary)) "." }
            @if let Some(due) = summary.next_due_ms { " Its next run is at " (clock.at_with_zone(due)) "." }
        }
        @for warning in view.warnings.iter().filter(|_| summary.paused.is_none()) {
            p.lead.held { (sentence(warning)) }
        }
        @if let Some(needed) = view.needed_warning() { p id="needed-by" { (needed) "." } }
        div.row id="actions" {
            (actions(visit, &view))
            @if editor::may_apply(visit) { a.button href=(address(editor::PATH, &[("name", &name)])) { "Edit" } }
            a.button href=(address(editor::FILE, &[("name", &name)])) { "Download" }
        }
        @if let Some(graph) = &graph { section id="graph" { h2.hide { "Graph" } (graph) } }
        (grid)
        section id="runs" {
            h2 { "Runs" }
            @if runs.is_empty() && expired_runs.is_empty() { p { "There are none." } }
            @else { (run_table(clock, service.is_some(), &runs, &expired_runs)) }
            (next_page("Older runs", "/console/definition", &[("name", &name)], next.as_deref()))
        }
        section id="steps" { h2 { "What it runs" } (programs(&view)) }
    };
    Ok(Page::new("Definitions", name, main).with_aside(aside(visit, &view, &notes).await?))
}

fn actions(visit: &Visit, view: &DefinitionView) -> Markup {
    let definition = view.summary.name.clone();
    let is_paused = view.summary.paused.is_some();
    let run = Action::Run { definition: definition.clone(), seen: seen::of_number(view.version) };
    let seen = seen::of_pause(view.summary.paused.as_ref());
    html! {
        @if !view.definition.is_service() {
            @if view.definition.params.is_empty() { (run.button(visit, "Run now", !is_paused)) }
            @else { (run.confirmed(visit, "Run now…")) }
        }
        @if is_paused { (Action::ResumeDefinition { definition, seen }.button(visit, "Resume", true)) }
        @else { (Action::PauseDefinition { definition, seen }.button(visit, "Pause", false)) }
    }
}

pub(super) async fn history(visit: &Visit, name: &str, before: Option<JobId>) -> Result<DefinitionHistory, ErrorBody> {
    let request = Request::Definition(DefinitionRequest::History { name: name.to_owned(), before, read: READ });
    Ok(ask!(visit, request, Reply::Definition(DefinitionReply::History(history)) => history))
}

/// What started a run.
pub(super) fn cause(cause: &Cause) -> String {
    match cause {
        Cause::Manual => "by hand".to_owned(),
        Cause::Schedule { .. } => "by its schedule".to_owned(),
        Cause::Hook { event: Some(event), .. } => format!("by its webhook ({event})"),
        Cause::Hook { .. } => "by its webhook".to_owned(),
        Cause::Event(event) => format!("by the event {event}"),
    }
}

fn trigger(definition: &DefinitionSummary) -> Markup {
    let without_trigger = match definition.kind {
        DefinitionKind::Job => "by hand",
        DefinitionKind::Service => "as a service",
        DefinitionKind::Models => "on requests to models",
    };
    html! {
        @match &definition.on {
            None => (without_trigger),
            Some(Trigger::Event(event)) => { "by the event " (text(event)) }
            Some(Trigger::Hook(hook)) => { "by a " (hook.scheme.as_str()) " webhook" }
            Some(Trigger::Schedule(schedule)) => {
                @match &schedule.times {
                    Times::Cron(line) => { "by the schedule " code { (line) } }
                    Times::EveryMs(ms) => { "every " (span(*ms)) }
                    Times::At(time) => { "once, at " (time) }
                }
                @if !matches!(schedule.times, Times::EveryMs(_)) { " in " (schedule.timezone.as_deref().unwrap_or("UTC")) }
            }
        }
    }
}

fn row(clock: &Clock, definition: &DefinitionSummary) -> Markup {
    html! {
        tr id={ "definition-" (definition.name) } {
            th scope="row" {
                (definition_link(&definition.name)) @if definition.paused.is_some() { " " span.held { "paused" } }
            }
            td { (trigger(definition)) }
            td data-label="Newest run" {
                @if let Some(run) = &definition.last_run {
                    @if definition.last_run_is_expired { (state(run)) } @else { a href=(job_address(run.id)) { (state(run)) } }
                    ", " (clock.at(run.submitted_ms))
                }
                @else { "–" }
            }
            td.n data-label="Next run" { @if let Some(due) = definition.next_due_ms { (clock.at_with_zone(due)) } @else { "–" } }
        }
    }
}

fn run_table(clock: &Clock, is_service: bool, runs: &[RunSummary], expired_runs: &[RunSummary]) -> Markup {
    let started = |run: &RunSummary| match is_service && run.cause == Cause::Manual {
        true => format!("as the update to version {}", run.version),
        false => cause(&run.cause),
    };
    html! {
        table.stack {
            (columns(&["Run", "State", "Started", "#Took"]))
            tbody {
                @for run in runs {
                    tr id=(run.job.id.to_string()) {
                        th scope="row" { a href=(job_address(run.job.id)) { (clock.at(run.job.submitted_ms)) } }
                        td.top { (state(&run.job)) }
                        td { @if run.retry_of.is_some() { "as a retry" } @else { (text(&started(run))) } @if let Some(due) = &run.job.due { ", for " (text(&due.replacen('T', " ", 1))) } }
                        td.n data-label="Took" { (took(clock, &run.job)) }
                    }
                }
                @for run in expired_runs {
                    tr id=(run.job.id.to_string()) {
                        th scope="row" { (clock.at(run.job.submitted_ms)) }
                        td.top { (state(&run.job)) }
                        td { (text(&started(run))) "; its details have expired" }
                        td.n data-label="Took" { (clock.took(Some(run.job.submitted_ms), run.job.ended_ms)) }
                    }
                }
            }
        }
    }
}

fn programs(view: &DefinitionView) -> Markup {
    let definition = &view.definition;
    let whole = definition.steps.is_empty().then_some((&definition.name, &definition.job));
    html! {
        table.stack {
            tbody {
                @for (name, job) in whole.into_iter().chain(definition.steps.iter().map(|step| (&step.name, &step.job)))
                {
                    tr {
                        th scope="row" { (name) }
                        td {
                            @if let Some(function) = &job.function { "the function " (text(&function.name)) }
                            @else { code { (text(&shell_words(&job.command))) } }
                        }
                    }
                }
            }
        }
    }
}

async fn aside(visit: &Visit, view: &DefinitionView, notes: &[DefinitionNote]) -> Result<Markup, ErrorBody> {
    let clock = &visit.clock;
    let request = DefinitionRequest::Next { name: view.summary.name.clone(), count: DUE_TIMES, read: READ };
    let due = match view.summary.next_due_ms {
        Some(_) => {
            ask!(visit, Request::Definition(request), Reply::Definition(DefinitionReply::Next(due)) => due.times)
        }
        None => Vec::new(),
    };
    Ok(html! {
        section id="facts" {
            h2 { "This definition" }
            dl {
                (fact("Version", view.version))
                (fact("Applied", html! { (clock.at(view.applied_ms)) " by " (text(&who(&view.applied_by))) }))
                @if let Some(service) = &view.declared_by { (fact("Declared by", text(&format!("the service {service}")))) }
                (fact("Queue", queue_link(&view.definition.job.queue)))
            }
        }
        @if !due.is_empty() {
            section id="due" {
                h2 { "Next runs" }
                dl {
                    @for time in &due {
                        dt { (clock.at_with_zone(time.due_ms)) } dd { (time.remark.as_deref().unwrap_or("planned")) }
                    }
                }
            }
        }
        @if !notes.is_empty() {
            section id="notes" {
                h2 { "History" }
                (folded(notes, NOTES_MAX, |notes| html! {
                    dl { @for note in notes { dt { (clock.at(note.at_ms)) } dd { (noted(note)) } } }
                }))
            }
        }
    })
}

fn noted(note: &DefinitionNote) -> Markup {
    html! {
        @match note.what {
            Noted::Applied { version, rollback_to } => {
                "version " (version) " applied" @if let Some(earlier) = rollback_to { " as a rollback to " (earlier) }
            }
            Noted::Paused => "paused",
            Noted::Resumed => "resumed",
            Noted::Skipped { reason, .. } | Noted::Dropped(reason) => { "no run: " (reason.describe()) }
        }
        @if let Some(by) = &note.by { " by " (text(&who(by))) }
        @if note.count > 1 { ", " (note.count) " times" }
    }
}
