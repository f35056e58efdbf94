//! The list of services, and the page of one: its update, its requests, its instances, their output and its versions.

mod requests;

use maud::{Markup, html};
use quorla_client::{
    DefinitionHistory, DefinitionNote, ErrorBody, InstanceFailure, InstanceState, InstanceView, JobState, JobView,
    Noted, Reply, Request, RunSummary, ServiceReply, ServiceRequest, ServiceState, ServiceSummary, ServiceView,
    UpdateView, words::who,
};

use super::{definitions::history, output::Output};
use crate::{
    action::{Action, inputs, seen},
    chart,
    layout::Page,
    parts::{
        address, block, columns, count, definition_link, fact, folded, job_link, next_page, number, sentence, text,
    },
    site::Fields,
    time::Clock,
    visit::{READ, Visit, ask},
};

const GATEWAYS_SHOWN_MAX: usize = 10;
pub(super) const LIST: &str = "/console/services";
pub(super) const PAGE: &str = "/console/service";
const SECTION: &str = "Services";
const ROWS_MAX: usize = 50;
const OTHER_OUTPUTS_MAX: usize = 7;
const VERSIONS_MAX: usize = 10;

pub(super) async fn list(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let request = Request::Service(ServiceRequest::List { after: query.owned("after"), read: READ });
    let mut services = ask!(visit, request, Reply::Service(ServiceReply::List(page)) => page.services);
    let next = (services.len() > ROWS_MAX).then(|| services[ROWS_MAX - 1].name.clone());
    services.truncate(ROWS_MAX);
    let main = html! {
        h1 { "Services" }
        p.lead {
            "Workers and web servers that keep running. " code { "quorla apply FILE" }
            " deploys a definition that has " code { "instances" } "."
        }
        @if !services.is_empty() {
            table.stack {
                (columns(&["Service", "State", "Route", "#Version", "#Ready"]))
                tbody { @for service in &services { (row(service)) } }
            }
        }
        (next_page("Next services", LIST, &[], next.as_deref()))
    };
    Ok(Page::new(SECTION, "Services", main))
}

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let name: String = query.required("name")?;
    let request = Request::Service(ServiceRequest::Info { name: name.clone(), read: READ });
    let view = ask!(visit, request, Reply::Service(ServiceReply::Info(view)) => view);
    let DefinitionHistory { notes, runs, .. } = history(visit, &name, None).await?;
    let rolled_back = rolled_back(visit, &view, &runs).await?;
    let (log, output) = tokio::join!(requests::section(visit, &view, query), output_section(visit, &view, query));
    let clock = &visit.clock;
    let summary = &view.summary;
    let main = html! {
        h1 { (text(&name)) " is " (state(summary.state)) }
        p.lead { (count(summary.ready, "instance")) " ready. It should have " (text(&view.why)) "." }
        div.row id="actions" {
            (Action::RestartService { service: name.clone(), seen: seen::of_update(summary) }.confirmed(visit, "Restart"))
            @if view.rollback_version.is_some() {
                @let seen = seen::of_number(summary.version);
                (Action::RollBackService { service: name.clone(), seen }.confirmed(visit, "Roll back"))
            }
        }
        @if let Some(update) = &summary.update { (update_section(visit, update)) }
        @if let Some(job) = &rolled_back {
            p id="rolled-back" {
                "The " (job_link(job.id, "update before it")) " failed: " (text(job.reason.as_deref().unwrap_or("no reason is recorded"))) "."
            }
        }
        @if let Some(failure) = &view.failure { (failure_section(failure)) }
        @if summary.route.is_some() || !view.traffic.is_empty() { (chart::requests(clock, &view.traffic, &view.traffic_gaps)) }
        section id="instances" {
            h2 { "Instances" }
            @if view.instances.is_empty() { p { "There are none." } } @else {
                table.stack {
                    (columns(&["Instance", "State", "Node", "#Version", "#Started", "#CPU", "#Open"]))
                    tbody { @for instance in &view.instances { (instance_row(clock, &instance_name(&view, instance), instance)) } }
                }
            }
        }
        @if !view.versions.is_empty() { (jobs_section(visit, &view)) }
        (log)
        (output.unwrap_or_default())
    };
    Ok(Page::new(SECTION, name, main).with_aside(aside(visit, &view, &notes)))
}

/// The update that has failed, if the latest one is its rollback. `runs` are the updates, the newest first.
async fn rolled_back(visit: &Visit, view: &ServiceView, runs: &[RunSummary]) -> Result<Option<JobView>, ErrorBody> {
    let Some(rollback) = view.summary.update.as_ref().filter(|update| update.is_rollback) else { return Ok(None) };
    let before = runs.iter().find(|run| run.job.id != rollback.job).filter(|run| run.job.state == JobState::Failed);
    Ok(visit.jobs(before.iter().map(|run| run.job.id).collect()).await?.pop())
}

/// `web/1`. During an update, two instances have that name, so their versions are added.
fn instance_name(view: &ServiceView, instance: &InstanceView) -> String {
    let name = format!("{}/{}", view.summary.name, instance.number);
    match view.instances.iter().find(|other| other.number == instance.number && other.job != instance.job) {
        None => name,
        Some(other) if other.version == instance.version => format!("{name} ({})", instance.job.short()),
        Some(_) => format!("{name} (version {})", instance.version),
    }
}

/// The latest output of the instance whose job `instance` names, or else of the first one that has started.
async fn output_section(visit: &Visit, view: &ServiceView, query: &Fields) -> Option<Markup> {
    let name = &view.summary.name;
    let started: Vec<&InstanceView> = view.instances.iter().filter(|instance| instance.started_ms.is_some()).collect();
    let is_chosen = |instance: &&&InstanceView| query.text("instance") == Some(&instance.job.to_string());
    let shown = started.iter().find(is_chosen).or(started.first())?;
    let output = Output::read(visit, &visit.job(shown.job).await.ok()?, query).await.ok()??;
    Some(output.section(&html! {
        "Latest output of " (text(&instance_name(view, shown)))
        @for other in started.iter().filter(|other| other.job != shown.job).take(OTHER_OUTPUTS_MAX) {
            @let job = other.job.to_string();
            " " small { a href=(address(PAGE, &[("name", name), ("instance", &job)])) { (text(&instance_name(view, other))) } }
        }
    }))
}

fn row(service: &ServiceSummary) -> Markup {
    html! {
        tr id={ "service-" (service.name) } {
            th scope="row" { a href=(address(PAGE, &[("name", &service.name)])) { (text(&service.name)) } }
            td.top { (state(service.state)) }
            td { @if let Some(route) = &service.route { code { (text(route)) } } }
            td.n data-label="Version" { (service.version) }
            td.n data-label="Ready" { (service.ready) " of " (service.wanted) }
        }
    }
}

fn state(state: ServiceState) -> Markup {
    let class = match state {
        ServiceState::Stuck => Some("failed"),
        ServiceState::Starting | ServiceState::Updating => Some("running"),
        _ => None,
    };
    html! { span class=[class] { (state.as_str()) } }
}

/// Only an update that runs, or that has not succeeded, needs attention.
fn update_section(visit: &Visit, update: &UpdateView) -> Markup {
    let kind = if update.is_rollback { "Rollback as" } else { "Update to" };
    html! {
        @if update.state != JobState::Succeeded || update.is_rollback {
            section id="update" {
                h2 { (kind) " version " (update.version) }
                p {
                    @if update.question.is_some() { "Its first instances are ready, and wait for a person's decision." }
                    @else { (sentence(&update.progress)) }
                    " " (job_link(update.job, "Its job"))
                }
                @if update.state == JobState::Running {
                    div.row {
                        @if let Some(job) = update.question {
                            (Action::Answer { job }.form(visit, &html! { button.main name="answer" value="yes" { "Promote" } }))
                        }
                        @if !update.is_rollback { (Action::Cancel { job: update.job, seen: seen::of_stop(update.state) }.confirmed(visit, "Cancel and roll back")) }
                    }
                }
            }
        }
    }
}

fn jobs_section(visit: &Visit, view: &ServiceView) -> Markup {
    let summary = &view.summary;
    html! {
        section id="begun" {
            h2 { "Jobs that have begun" }
            table.stack {
                (columns(&["Version", "Kept", "#Jobs", "#Steps"]))
                tbody {
                    @for one in &view.versions {
                        tr id={ "version-" (one.version) } {
                            th scope="row" { (one.version) }
                            td.top {
                                @if one.version == summary.version { "current" } @else {
                                    @if let Some(ms) = one.kept_until_ms { "ends " (visit.clock.at(ms)) } @else { "until done" }
                                    @let seen = seen::of_number(summary.version);
                                    @let action = Action::MoveJobs { service: summary.name.clone(), version: one.version.to_string(), seen };
                                    (action.confirmed(visit, "Move to the newest"))
                                }
                            }
                            td.n data-label="Jobs" { (number(one.jobs)) }
                            td.n data-label="Steps" { (number(one.steps)) }
                        }
                    }
                }
            }
        }
    }
}

fn failure_section(failure: &InstanceFailure) -> Markup {
    html! {
        section id="failure" {
            h2 { "Last failure" }
            p { (text(&failure.why)) ". " @if let Some(job) = failure.job { (job_link(job, "Its job")) } }
            @if !failure.last_lines.is_empty() { (block("Last lines", failure.last_lines.join("\n").as_bytes())) }
        }
    }
}

fn instance_row(clock: &Clock, name: &str, instance: &InstanceView) -> Markup {
    let class = match instance.state {
        InstanceState::Unhealthy | InstanceState::CutOff => Some("failed"),
        InstanceState::Starting | InstanceState::Pending => Some("running"),
        _ => None,
    };
    let open = instance.requests.into_iter().chain(instance.calls).reduce(u32::saturating_add);
    html! {
        tr id=(instance.job.to_string()) {
            th scope="row" { (job_link(instance.job, name)) }
            td.top {
                span class=[class] { (instance.state.as_str().replace('_', " ")) }
                @if let Some(why) = &instance.why { br; small { (text(why)) } }
            }
            td data-label="Node" { (instance.node.as_deref().unwrap_or("–")) }
            td.n data-label="Version" { (instance.version) }
            td.n data-label="Started" { @if let Some(ms) = instance.started_ms { (clock.at(ms)) } @else { "–" } }
            td.n data-label="CPU" { @if let Some(milli) = instance.cpu_milli { (number(milli / 10)) " %" } @else { "–" } }
            td.n data-label="Open requests and calls" { @if let Some(open) = open { (number(open)) } @else { "–" } }
        }
    }
}

fn aside(visit: &Visit, view: &ServiceView, notes: &[DefinitionNote]) -> Markup {
    let summary = &view.summary;
    let applied: Vec<&DefinitionNote> =
        notes.iter().filter(|note| matches!(note.what, Noted::Applied { .. })).collect();
    let scale = html! {
        p.row {
            (inputs::instances_field(None))
            button { "Scale" }
        }
    };
    html! {
        section id="facts" {
            h2 { "This service" }
            dl {
                (fact("Definition", definition_link(&summary.name)))
                @if let Some(route) = &summary.route {
                    (fact("Route", html! { code { (text(route)) } }))
                }
            }
            @if summary.route.is_some() {
                (folded(&view.gateways, GATEWAYS_SHOWN_MAX, |gateways| html! {
                    dl { @for gateway in gateways { dt { "Gateway of " (gateway.node) } dd { code { (text(&gateway.url)) } } } }
                }))
            }
            (Action::ScaleService { service: summary.name.clone(), seen: seen::of_number(summary.version) }.form(visit, &scale))
        }
        section id="versions" { h2 { "Versions" } (folded(&applied, VERSIONS_MAX, |notes| html! { dl { (versions(&visit.clock, view, notes)) } })) }
    }
}

fn versions(clock: &Clock, view: &ServiceView, applied: &[&DefinitionNote]) -> Markup {
    html! {
        @for note in applied {
            @if let Noted::Applied { version, rollback_to } = note.what {
                dt {
                    (version)
                    @if version == view.summary.version { ", current" }
                    @else if Some(version) == view.good_version { ", last good" }
                }
                dd {
                    @if let Some(earlier) = rollback_to { "back to " (earlier) ", " }
                    (clock.at(note.at_ms))
                    @if let Some(by) = &note.by { " by " (text(&who(by))) }
                }
            }
        }
    }
}
