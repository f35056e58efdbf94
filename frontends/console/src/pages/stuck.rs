//! The jobs of one row of what is stuck, and no others.

use maud::{Markup, html};
use quorla_client::{
    ErrorBody, JobId, JobView, OverviewReply, OverviewRequest, Reply, Request, limits::STUCK_JOBS_LISTED_MAX,
};

use super::jobs::bulk;
use crate::{
    action::{Action, seen},
    layout::Page,
    parts::{address, columns, count, job_link, next_page, number, state_words, text},
    site::Fields,
    visit::{READ, Visit, ask},
};

pub(super) const PATH: &str = "/console/stuck";
const ROWS_MAX: usize = 50;

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let like: JobId = query.required("like")?;
    let ids = jobs(visit, like).await?;
    let skipped = query.optional::<usize>("after")?.unwrap_or(0).min(ids.len());
    let next = Some(skipped + ROWS_MAX).filter(|next| *next < ids.len()).map(|next| next.to_string());
    let rows = visit.jobs(ids.iter().copied().skip(skipped).take(ROWS_MAX).collect()).await?;
    let are_undos = rows.iter().any(|job| job.state.is_ended());
    let title = count(ids.len(), if are_undos { "failed undo" } else { "stuck job" });
    let like = like.to_string();
    let main = html! {
        h1 { (title) }
        p.lead {
            @if ids.is_empty() { "The oldest job of this row is no longer stuck. " }
            @if ids.len() == STUCK_JOBS_LISTED_MAX { "A row lists at most " (number(STUCK_JOBS_LISTED_MAX)) ". " }
            a href="/" { "The first page" } " says what is stuck, and why."
        }
        @if !rows.is_empty() {
            @if !are_undos && bulk::is_permitted(visit) {
                p.row { a.button href=(address(bulk::PATH, &[("verb", "cancel"), ("like", &like)])) { "Cancel them…" } }
            }
            table.stack id="jobs" {
                (columns(&["Job", "State", "#Submitted", "What helps"]))
                tbody { @for job in &rows { (row(visit, job, &ids)) } }
            }
        }
        (next_page("Next jobs", PATH, &[("like", &like)], next.as_deref()))
    };
    Ok(Page::new("Jobs", title, main))
}

/// The jobs that are stuck for the same reason as this one.
pub(super) async fn jobs(visit: &Visit, like: JobId) -> Result<Vec<JobId>, ErrorBody> {
    let request = Request::Overview(OverviewRequest::StuckLike { job: like, read: READ });
    Ok(ask!(visit, request, Reply::Overview(OverviewReply::StuckLike(jobs)) => jobs))
}

/// The buttons of a failed undo.
pub(super) fn undo_buttons(visit: &Visit, job: JobId, back: &str) -> Markup {
    html! {
        div.row {
            (Action::Retry { job }.form_back_to(visit, back, &html! { button { "Run the undo" } }))
            (Action::Dismiss { job }.form_back_to(visit, back, &html! { button { "Dismiss" } }))
        }
    }
}

fn row(visit: &Visit, job: &JobView, all: &[JobId]) -> Markup {
    let (words, class) = state_words(job.state, job.phase, job.paused.is_some());
    // Afterwards this job is not stuck, so another one must name the row.
    let other = all.iter().find(|other| **other != job.id);
    let back = other.map_or_else(|| "/".to_owned(), |other| address(PATH, &[("like", &other.to_string())]));
    let resume = Action::ResumeJob { job: job.id, seen: seen::of_pause(job.paused.as_ref()) };
    html! {
        tr id=(job.id.to_string()) {
            th scope="row" { (job_link(job.id, &job.name)) " " small { (job.id.short()) } }
            td.top { span class=(class) { (words) } @if let Some(reason) = &job.reason { ": " (text(reason)) } }
            td.n data-label="Submitted" { (visit.clock.at(job.submitted_ms)) }
            td {
                @if job.state.is_ended() { (undo_buttons(visit, job.id, &back)) }
                @else if job.paused.is_some() { (resume.form_back_to(visit, &back, &html! { button { "Resume" } })) }
            }
        }
    }
}
