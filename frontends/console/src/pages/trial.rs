//! A trial: the list of its pairs, or one past job beside its run.

use maud::{Markup, html};
use quorla_client::{
    ErrorBody, JobId, JobView, Reply, Request, TRIAL_COMMAND, TrialOutcome, TrialPair, TrialQuery, TrialReply,
    TrialReport, TrialRequest, TrialSide,
};

use crate::{
    layout::Page,
    parts::{address, block, columns, job_link, json_block, sentence, text},
    site::Fields,
    time::span,
    visit::{READ, Visit, ask},
};

pub(super) const PATH: &str = "/console/trial";

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let job: JobId = query.required("id")?;
    let pair: Option<JobId> = query.optional("pair")?;
    let request = Request::Trial(TrialRequest::Report(TrialQuery { job, pair, read: READ }));
    let main = match ask!(visit, request, Reply::Trial(TrialReply::Report(report)) => report) {
        None => html! { h1 { "Trial" } p.lead { (job_link(job, "This job")) " is no trial." } },
        Some(report) => match report.pairs.first().filter(|_| pair.is_some()) {
            Some(pair) => side_by_side(job, pair),
            None => list(job, &report),
        },
    };
    Ok(Page::new("Jobs", "Trial", main))
}

/// For the page of a job: the way to its report, if it is a trial.
pub(super) fn link(job: &JobView) -> Markup {
    html! { @if job.command == TRIAL_COMMAND { p { a href=(report_address(job.id)) { "Compare its runs" } } } }
}

fn report_address(trial: JobId) -> String {
    address(PATH, &[("id", trial.to_string().as_str())])
}

fn list(trial: JobId, report: &TrialReport) -> Markup {
    let mut pairs: Vec<&TrialPair> = report.pairs.iter().collect();
    pairs.sort_by_key(|pair| (report.passes(pair) != Some(false), pair.outcome == TrialOutcome::Same));
    let pair_address = |pair: &TrialPair| format!("{}&pair={}", report_address(trial), pair.job);
    html! {
        h1 { "Trial " (job_link(trial, &trial.short())) }
        p.lead {
            (sentence(&report.summary()))
            @for (name, other) in &report.models { " " (text(other)) " answers in place of " (text(name)) "." }
            " " (sentence(&report.totals(span)))
        }
        table.stack {
            (columns(&["Past job", "Outcome", "Detail", "#Score"]))
            tbody {
                @for pair in pairs {
                    tr {
                        th scope="row" { a href=(pair_address(pair)) { (pair.job.short()) } }
                        td.failed[report.passes(pair) == Some(false)] { (pair.outcome.words()) }
                        td { (text(pair.detail.as_deref().unwrap_or_default())) }
                        td.n { (pair.score().unwrap_or_default()) }
                    }
                }
            }
        }
    }
}

fn side_by_side(trial: JobId, pair: &TrialPair) -> Markup {
    html! {
        h1 { "Job " (pair.job.short()) " in a trial: " (pair.outcome.words()) }
        p.lead {
            @if let Some(detail) = &pair.detail { (sentence(detail)) " " }
            @if let Some(score) = pair.score() { "Its score is " (score) ". " }
            a href=(report_address(trial)) { "All runs of this trial" }
        }
        @if let Some(input) = &pair.input { section { h2 { "Input" } (json_block("Input", input.as_bytes())) } }
        div.pair {
            (side("Before", pair.job, &pair.before, "left out"))
            @if let Some(run) = pair.run { (side("After", run, &pair.after, "not recorded")) }
        }
    }
}

/// `unmatched` marks the calls that the other side lacks.
fn side(title: &str, job: JobId, side: &TrialSide, unmatched: &str) -> Markup {
    html! {
        section {
            h2 { (job_link(job, title)) }
            p { small { "Models cost " (side.cost.shown()) ", and took " (span(side.model_ms)) "." } }
            @for (at, call) in side.calls.iter().enumerate() {
                p {
                    (at + 1) ". " (job_link(call.job, &call.name))
                    @if !call.is_matched { " " span.failed { (unmatched) } }
                }
                @if let Some(input) = call.input.as_ref().filter(|input| !input.is_empty()) {
                    (block(&format!("{title}: arguments of call {}", at + 1), input.as_bytes()))
                }
            }
            h3 { "Result" }
            @match &side.result {
                Some(result) if result.is_empty() => p { "It is on the page of its job." },
                Some(result) => (json_block(&format!("{title}: result"), result.as_bytes())),
                None => p { "There is none." },
            }
        }
    }
}
