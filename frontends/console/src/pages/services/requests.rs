//! The latest requests of a service, on its page.

use maud::{Markup, html};
use quorla_client::{LoggedRequest, Reply, Request, ServiceReply, ServiceRequest, ServiceView};

use super::{PAGE, instance_name};
use crate::{
    chart::response_time,
    parts::{address, columns, job_link, text},
    site::Fields,
    visit::{READ, Visit},
};

const ROWS_MAX: usize = 10;

/// Empty for a service that has had no requests.
pub(super) async fn section(visit: &Visit, view: &ServiceView, query: &Fields) -> Markup {
    let name = &view.summary.name;
    let errors = query.text("requests") == Some("errors");
    let request = Request::Service(ServiceRequest::Requests { name: name.clone(), errors, read: READ });
    let requests = match visit.cluster.ask(request).await {
        Ok(Reply::Service(ServiceReply::Requests(requests))) => requests,
        // The rest of the page is of use without them.
        _ => return Markup::default(),
    };
    html! {
        @if errors || !requests.is_empty() {
            section id="log" {
                h2 { @if errors { "Latest errors" } @else { "Latest requests" } }
                @if requests.is_empty() { p { "There are none." } } @else {
                    table.stack {
                        (columns(&["Request", "Status", "Caller", "Instance", "#Took", "#When"]))
                        tbody { @for request in requests.iter().rev().take(ROWS_MAX) { (row(visit, view, request)) } }
                    }
                }
                p { small {
                    @if errors { a href=(address(PAGE, &[("name", name)])) { "All requests" } }
                    @else { a href=(address(PAGE, &[("name", name), ("requests", "errors")])) { "Only errors" } }
                    ". " code { "quorla service requests " (text(name)) } " lists more."
                } }
            }
        }
    }
}

fn row(visit: &Visit, view: &ServiceView, request: &LoggedRequest) -> Markup {
    let instance = |job| match view.instances.iter().find(|instance| instance.job == job) {
        Some(instance) => job_link(job, &instance_name(view, instance)),
        None => job_link(job, &job.short()),
    };
    html! {
        tr {
            th scope="row" { (text(&format!("{} {}", request.method, request.path))) }
            td.top {
                span.failed[request.status >= 500].held[(400..500).contains(&request.status)] { (request.status) }
                @if let Some(code) = &request.code { " " small { (code.replace('_', " ")) } }
            }
            td data-label="Caller" { (text(request.caller.as_ref().unwrap_or(&request.address))) }
            td data-label="Instance" { @if let Some(job) = request.instance { (instance(job)) } @else { "–" } }
            td.n data-label="Took" { (response_time(request.response_us)) }
            td.n data-label="When" { (visit.clock.at(request.at_ms)) }
        }
    }
}
