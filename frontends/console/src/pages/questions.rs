//! Questions that wait for an answer, each as a form with one button for each answer.

use maud::{Markup, html};
use quorla_client::{ErrorBody, JobPhase, JobView, OverviewReply, OverviewRequest, Reply, Request};

use crate::{
    action::Action,
    layout::Page,
    parts::{block, count, job_link, text},
    visit::{READ, Visit, ask},
};

const PAGE_QUESTIONS_MAX: usize = 50;
/// Longer details are on the page of the question.
const DETAILS_BYTES_MAX: usize = 16 << 10;

pub(super) async fn page(visit: &Visit) -> Result<Page, ErrorBody> {
    let (forms, open) = forms(visit, PAGE_QUESTIONS_MAX).await?;
    let title = if open == 0 { "No question is open".to_owned() } else { count(open, "open question") };
    let main = html! {
        h1 { (title) }
        p.lead {
            @if open == 0 { "Jobs ask with " code { "quorla ask" } " or " code { "job.ask" } "." }
            @else { "The oldest first." }
            @if open > PAGE_QUESTIONS_MAX as u64 {
                " The others are on the pages of the " a href="/console/jobs?state=waiting" { "jobs that wait" }
                ", and appear here as these are answered."
            }
        }
        section id="questions" { (forms) }
    };
    Ok(Page::new("Jobs", title, main))
}

/// The oldest open questions, and how many are open.
pub(super) async fn forms(visit: &Visit, max: usize) -> Result<(Markup, u64), ErrorBody> {
    let request = Request::Overview(OverviewRequest::Questions(READ));
    let mut open = ask!(visit, request, Reply::Overview(OverviewReply::Questions(open)) => open);
    open.oldest.truncate(max);
    let questions = visit.jobs(open.oldest).await?;
    let askers = visit.jobs(questions.iter().filter_map(|question| question.step_of).collect()).await?;
    let asker = |question: &JobView| askers.iter().find(|asker| Some(asker.id) == question.step_of);
    Ok((
        html! { @for question in &questions { (form(visit, question, asker(question).unwrap_or(question))) } },
        open.count,
    ))
}

/// Empty if the job is no open question.
pub(super) fn form(visit: &Visit, job: &JobView, asker: &JobView) -> Markup {
    let Some(question) = job.question.as_deref().filter(|_| job.phase == Some(JobPhase::Asked)) else {
        return html! {};
    };
    let action = Action::Answer { job: job.id };
    let clock = &visit.clock;
    let may_answer = action.is_permitted(visit);
    let details = question.details.as_ref().filter(|details| !details.is_empty() && job.attempts_total == 0);
    let content = html! {
        fieldset {
            // R228: all of it is in sight, above the buttons.
            legend { bdi { (job.question_text()) } }
            small {
                (job_link(asker.id, &asker.name))
                @if let Some(attempt) = job.attempts.last() {
                    " must not run twice, and was interrupted "
                    (clock.since(attempt.ended_ms.unwrap_or(attempt.assigned_ms))) " ago."
                } @else { " asked " (clock.since(job.submitted_ms)) " ago." }
                @if let Some(until) = question.until_ms {
                    " Without an answer by " (clock.at(until)) ", "
                    @if let Some(otherwise) = &question.otherwise { "the answer is " (text(otherwise)) "." }
                    @else { "the step fails." }
                }
                @if !question.answered_by.is_empty() {
                    " Only " (text(&question.answered_by.join(" or "))) " may answer."
                }
                @else if !may_answer { " Ask an operator to answer." }
            }
            @if let Some(details) = details {
                details {
                    summary { "Details" }
                    @if details.len() <= DETAILS_BYTES_MAX { (block("Details of the question", details.as_bytes())) }
                    @else { p { "They are too long for this page." } }
                    small { (job_link(job.id, "Open the question")) }
                }
            }
            @if may_answer {
                div.row {
                    @for answer in &question.answers { button name="answer" value=(answer) { bdi { (answer) } } }
                    @if question.answers.is_empty() {
                        input.wide name="answer" aria-label="Answer" required; button { "Answer" }
                    }
                }
            }
        }
    };
    if may_answer {
        action.form(visit, &content)
    } else {
        html! { form id={ "question-" (job.id.to_string()) } { (content) } }
    }
}
