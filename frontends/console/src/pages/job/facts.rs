//! The margin of a job's page: facts, attempts, and the other runs of its definition.

use maud::{Markup, html};
use quorla_client::{
    ErrorBody, ErrorCode, FunctionKey, JobView,
    words::{shell_words, who},
};

use crate::{
    pages::{costs, definitions, files, models},
    parts::{
        agent_address, definition_link, fact, function_link, job_address, job_link, number, queue_link, state, text,
    },
    visit::Visit,
};

const RUNS_SHOWN_MAX: usize = 5;

pub(super) async fn aside(visit: &Visit, job: &JobView) -> Result<Markup, ErrorBody> {
    let clock = &visit.clock;
    let runs = match job.origin.as_ref().filter(|origin| origin.run.is_none()) {
        Some(origin) => match definitions::history(visit, &origin.definition, None).await {
            // The definition was removed.
            Err(error) if error.code == ErrorCode::NotFound => Vec::new(),
            history => history?.runs,
        },
        None => Vec::new(),
    };
    let others: Vec<_> = runs.iter().filter(|run| run.job.id != job.id).take(RUNS_SHOWN_MAX).collect();
    let retry = job.retried_by.or_else(|| runs.iter().find(|run| run.job.id == job.id)?.retried_by);
    Ok(html! {
        section id="facts" {
            h2 { "This job" }
            dl {
                (facts(visit, job)) @if let Some(retry) = retry {
                    (fact("Retried as", job_link(retry, &retry.short())))
                }
            }
        }
        @if !job.labels.is_empty() {
            section id="labels" {
                h2 { "Labels" } dl { @for (name, value) in &job.labels { dt { (text(name)) } dd { (text(value)) } } }
            }
        }
        @if job.attempts_total > 1 {
            section id="attempts" {
                h2 { "Attempts" }
                dl {
                    @for attempt in job.attempts.iter().rev() {
                        dt { (attempt.number) " at " (clock.at(attempt.assigned_ms)) }
                        dd title=[&attempt.reason] {
                            (attempt.outcome.as_str().replace('_', " ")) " on " (text(&attempt.node))
                            @if let Some(cost) = &attempt.cost { ", cost " (costs::cost(cost)) }
                        }
                    }
                }
            }
        }
        @if !others.is_empty() {
            section id="runs" {
                h2 { "Other runs" }
                dl {
                    @for run in others {
                        dt { a href=(job_address(run.job.id)) { (clock.at(run.job.submitted_ms)) } }
                        dd { (state(&run.job)) }
                    }
                }
            }
        }
    })
}

fn facts(visit: &Visit, job: &JobView) -> Markup {
    let whole =
        job.step_of.or(job.id.of_task().map(|(array, _)| array)).or(job.origin.as_ref().and_then(|origin| origin.run));
    let terms = job.terms.as_deref();
    html! {
        (fact("Id", html! { code title=(job.id.to_string()) { (job.id.short()) } }))
        @if let Some(whole) = whole { (fact("Part of", job_link(whole, &whole.short()))) }
        @if let Some(origin) = &job.origin {
            (fact("Definition", definition_link(&origin.definition)))
            @if !job.is_instance() && !job.is_update() { (fact("Started", text(&definitions::cause(&origin.cause)))) }
            @for (name, value) in &origin.params { (fact("Parameter", text(&format!("{name}={value}")))) }
        }
        @if models::is_request(job) { (fact("Request to", html! { a href=(models::PATH) { "a model" } })) }
        @else if let Some(function) = &job.function {
            (fact("Function", function_link(&function.name, function.version.as_deref())))
        }
        @else if !job.command.is_empty() && job.question.is_none() {
            (fact("Command", html! { code { (text(&shell_words(&job.command))) } }))
        }
        dt { "Submitted" }
        dd { (visit.clock.at(job.submitted_ms)) @if let Some(by) = &job.submitted_by { " by " (text(&who(by))) } }
        @if job.ended_ms.is_some() {
            (fact("Took", visit.clock.took(job.started_ms.or(Some(job.submitted_ms)), job.ended_ms)))
        }
        (fact("Queue", queue_link(&job.queue)))
        @if let Some(cost) = &job.cost {
            (fact("Cost", costs::cost(cost)))
            @if cost.input_tokens + cost.output_tokens > 0 {
                @let at_most = if cost.estimated_requests > 0 { "at most " } else { "" };
                (fact("Tokens", format!("{at_most}{} in, {} out", number(cost.input_tokens), number(cost.output_tokens))))
            }
        }
        @if let Some(budget) = terms.and_then(|terms| terms.budget.as_ref()) { (fact("Budget", budget.to_string())) }
        @if let Some(node) = &job.node { (fact(if job.function.is_some() { "Worker" } else { "Node" }, text(node))) }
        @if let Some(key) = terms.and_then(|terms| terms.key.as_ref()) {
            dt { "Key" }
            dd {
                @if let Some(function) = &job.function {
                    @let of = FunctionKey { queue: job.queue.clone(), function: function.name.clone(), key: key.clone() };
                    a href=(agent_address(&of)) { (key) }
                } @else { (text(key)) }
            }
        }
        @if terms.is_some_and(|terms| terms.unique) { (fact("Unique", "yes")) }
        @for (name, value) in terms.iter().flat_map(|terms| &terms.context) {
            (fact("Context", text(&format!("{name}={value}"))))
        }
        @if let Some(terms) = terms.filter(|terms| terms.sandbox) {
            (fact("Sandbox", text(&format!("network {}", terms.network.text(&terms.hosts)))))
            @if let Some(used) = job.attempts.last().and_then(|attempt| attempt.network.as_ref()) {
                (fact("Traffic", text(&used.to_string())))
                @for line in used.refusal_lines() { (fact("Refused", text(&line))) }
            }
            @if terms.seccomp == Some(true) { (fact("System calls", text("filtered with seccomp"))) }
            @if let Some(image) = &terms.image { (fact("Image", html! { code { (text(&image.to_string())) } })) }
        }
        (files::facts_of_job(job))
        @for after in terms.iter().flat_map(|terms| &terms.after) {
            (fact("After", job_link(after.job, &after.job.short())))
        }
        @if let Some(trace) = &job.trace {
            (fact("Trace", html! {
                @if let Some(url) = &trace.url { a href=(url) rel="noreferrer" { code { (text(&trace.id)) } } }
                @else { code { (text(&trace.id)) } @if !trace.sampled { ", not sampled" } }
            }))
        }
        @if let Some(former) = job.continues { (fact("Continues", job_link(former, &former.short()))) }
        @if let Some(first) = job.retry_of { (fact("Retry of", job_link(first, &first.short()))) }
    }
}
