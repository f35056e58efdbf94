//! The list of queues, and the page of one with its last hour and its limits.

use maud::{Markup, html};
use quorla_client::{
    Activity, ErrorBody, Minute, OverviewReply, OverviewRequest, QueueReply, QueueRequest, QueueView, QueuesQuery,
    Reply, Request,
};

use crate::{
    action::{Action, inputs, seen},
    chart,
    layout::Page,
    parts::{address, columns, count, cut, fact, next_page, number, paused, queue_link, text},
    site::Fields,
    visit::{READ, Visit, ask},
};

/// Paused queues that the opening of the list explains.
const PAUSES_SHOWN_MAX: usize = 3;

pub(super) async fn list(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let after = query.owned("after");
    let page =
        ask!(visit, Request::Queues(QueuesQuery { after: after.clone(), read: READ }), Reply::Queues(page) => page);
    let activity = activity(visit).await?;
    let mut queues = page.queues;
    // A queue exists only while it has jobs. Those of the last hour are shown, too.
    let is_on_page =
        |name: &&String| Some(*name) > after.as_ref() && page.next.as_ref().is_none_or(|next| *name <= next);
    for name in activity.queues.keys().filter(is_on_page) {
        if let Err(at) = queues.binary_search_by(|queue| queue.name.cmp(name)) {
            queues.insert(at, QueueView::idle(name));
        }
    }
    let pauses: Vec<_> = queues.iter().filter_map(|queue| Some((queue, queue.paused.as_ref()?))).collect();
    let main = html! {
        @if pauses.is_empty() { h1 { (count(queues.len(), "queue")) } }
        @else {
            h1 {
                (pauses.len()) " of " (count(queues.len(), "queue")) @if pauses.len() == 1 { " is " }
                @else { " are " } span.held { "paused" }
            }
        }
        @if queues.is_empty() { p.lead { "A queue exists while it has jobs, is paused or has limits." } }
        @for (index, (queue, pause)) in pauses.iter().take(PAUSES_SHOWN_MAX).enumerate() {
            p.lead { (paused(&visit.clock, pause, &queue.name)) " Waiting: " (count(queue.waiting, "job")) "." }
            div.row { (resume(visit, queue, index == 0)) }
        }
        @if !queues.is_empty() {
            table.stack id="queues" {
                (columns(&[
                    "Queue", "#Waiting", "Waiting in the last hour", "#Longest wait", "#Running", "#Starts a second",
                ]))
                tbody { @for queue in &queues { (row(visit, queue, minutes(&activity, queue))) } }
            }
        }
        (next_page("Next queues", "/console/queues", &[], page.next.as_deref()))
    };
    Ok(Page::new("Queues", "Queues", main))
}

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let request = Request::Queue(QueueRequest::Info { queue: query.required("name")?, read: READ });
    let queue = ask!(visit, request, Reply::Queue(QueueReply::Info(queue)) => queue);
    let activity = activity(visit).await?;
    let name = &queue.name;
    let minutes = minutes(&activity, &queue);
    let jobs = |state| address("/console/jobs", &[("queue", name), ("state", state), ("steps", "1")]);
    let pause = html! {
        p.row {
            input.wide name="reason" aria-label="Why it is paused" placeholder="Why? (optional)"; button {
                "Pause " (cut(name, 30))
            }
        }
    };
    let main = html! {
        h1 { "Queue " (text(name)) @if queue.paused.is_some() { " is " span.held { "paused" } } }
        p.lead {
            @if let Some(pause) = &queue.paused { (paused(&visit.clock, pause, "it")) " " }
            "It has " a href=(jobs("running")) { (count(queue.running + queue.stopping, "running job")) }
            " and " a href=(jobs("waiting")) { (count(waiting(&queue), "waiting job")) } "."
        }
        @if let Some(tripped) = queue.tripped {
            p.lead.held id="tripped" {
                "Its breaker has tripped after " (count(u64::from(tripped.failures), "failure")) " in a row. It tries one job from "
                (visit.clock.at_with_zone(tripped.until_ms)) " on."
            }
            @if queue.paused.is_none() { div.row { (resume(visit, &queue, false)) } }
        }
        @if queue.paused.is_some() { div.row { (resume(visit, &queue, true)) } }
        @else { (Action::PauseQueue { queue: name.clone(), seen: seen::of_pause(None) }.form(visit, &pause)) }
        section id="hour" { h2 { "Last hour" } (chart::ends(&visit.clock, &activity, minutes, &jobs("failed"))) }
    };
    let aside = html! {
        section id="limits" { h2 { "Limits" } (limits(visit, &queue)) (sharing(&queue)) }
        section id="facts" {
            h2 { "This queue" }
            dl {
                (fact("Longest wait", visit.clock.took(queue.oldest_waiting_ms, None)))
                (fact("Starts a second", chart::start_rate(&visit.clock, minutes)))
                (fact("Submitted in the last hour", number(minutes.iter().map(|minute| minute.submitted).sum::<u64>())))
            }
        }
    };
    Ok(Page::new("Queues", format!("Queue {name}"), main).with_aside(aside))
}

/// Jobs that have not ended and don't run, whatever they wait for.
pub(super) const fn waiting(queue: &QueueView) -> u64 {
    queue.waiting + queue.held + queue.delayed
}

async fn activity(visit: &Visit) -> Result<Activity, ErrorBody> {
    let request = Request::Overview(OverviewRequest::Activity { by_queue: true });
    Ok(ask!(visit, request, Reply::Overview(OverviewReply::Activity(activity)) => activity))
}

fn minutes<'a>(activity: &'a Activity, queue: &QueueView) -> &'a [Minute] {
    activity.queues.get(&queue.name).map_or(&[], Vec::as_slice)
}

fn row(visit: &Visit, queue: &QueueView, minutes: &[Minute]) -> Markup {
    let running = queue.running + queue.stopping;
    let is_at_limit = queue.waiting > 0 && queue.limits.running_max.is_some_and(|max| running >= u64::from(max));
    html! {
        tr id={ "queue-" (queue.name) } {
            th scope="row" {
                (queue_link(&queue.name)) @if queue.paused.is_some() { " " span.held { "paused" } }
                @else if queue.tripped.is_some() { " " span.held { "tripped" } }
            }
            td.n.top data-label="Waiting" { (number(waiting(queue))) }
            td.spark { (chart::waiting(minutes)) }
            td.n data-label="Longest wait" { (visit.clock.took(queue.oldest_waiting_ms, None)) }
            td.n.held[is_at_limit] data-label="Running" {
                (number(running)) @if let Some(max) = queue.limits.running_max { " of " (number(max)) }
            }
            td.n data-label="Starts a second" {
                (chart::start_rate(&visit.clock, minutes)) @if let Some(rate) = queue.limits.rate {
                    " of " (rate.to_string())
                }
            }
        }
    }
}

fn resume(visit: &Visit, queue: &QueueView, is_main: bool) -> Markup {
    Action::ResumeQueue { queue: queue.name.clone(), seen: seen::of_pause(queue.paused.as_ref()) }.button(
        visit,
        &format!("Resume {}", cut(&queue.name, 30)),
        is_main,
    )
}

fn sharing(queue: &QueueView) -> Markup {
    html! {
        @if let Some(label) = &queue.fair_by {
            p id="fair-by" { "Its jobs take turns by the label " code { (label) } ": a free place goes to the value with the fewest running." }
        }
        @if let Some(retention_ms) = queue.retention_ms {
            p id="retention" { "Its ended jobs are kept for " (quorla_client::amount::exact_span(retention_ms)) "." }
        }
    }
}

fn limits(visit: &Visit, queue: &QueueView) -> Markup {
    let rate = queue.limits.rate.map(|rate| rate.to_string());
    let running = queue.limits.running_max;
    let rate_each = queue.limits.rate_each.map(|rate| rate.to_string());
    let running_each = queue.limits.running_each;
    let breaker = queue.limits.breaker.map(|breaker| breaker.to_string());
    let action = Action::LimitQueue { queue: queue.name.clone(), seen: seen::of_limits(&queue.limits) };
    if !action.is_permitted(visit) {
        let running = running.map_or_else(|| "any".to_owned(), number);
        return html! {
            dl {
                (fact("Starts", rate.as_deref().unwrap_or("any"))) (fact("Running at once", running))
                @if let Some(rate) = &rate_each { (fact("Starts for each value", rate)) }
                @if let Some(max) = running_each { (fact("Running for each value", number(max))) }
                @if let Some(breaker) = &breaker { (fact("Breaker", breaker)) }
            }
        };
    }
    let fields = html! {
        (inputs::limit_fields(queue.fair_by.as_deref(), &inputs::typed_limits(&queue.limits)))
        p.row { button { "Save limits" } small { "Leave a field empty for no limit." } }
    };
    action.form(visit, &fields)
}
