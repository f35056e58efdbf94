//! The page of one job, run or array: its state and the reason, suggested actions, its steps, and its output.

mod facts;
mod failure;
mod steps;
pub(super) mod values;

use maud::{Markup, html};
use quorla_client::{
    DefinitionReply, DefinitionRequest, ErrorBody, JobExplanation, JobId, JobPhase, JobQuery, JobState, JobView, Reply,
    Request, RunStepState,
};

use super::{
    files, models,
    output::{self, Output},
    questions,
};
use crate::{
    action::{Action, seen},
    layout::Page,
    parts::{WAITS_FOR_BUDGET, columns, cut, folded, job_link, paused, sentence, state_words, text},
    site::Fields,
    terminal,
    visit::{READ, Visit, ask},
};

use steps::Steps;

/// The output below has all of it.
const ERROR_CHARS_MAX: usize = 300;
const NODES_SHOWN_MAX: usize = 20;

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let explained = explain(visit, query.required("id")?).await?;
    let job = &explained.job;
    let steps = Steps::read(visit, job, query.optional("until")?).await?;
    // The failed or running step or task is more informative than its parent job.
    let focus = match steps.focus(job) {
        Some(row) => {
            visit.jobs(row.job.iter().map(|job| job.id).collect()).await?.pop().map(|view| (row.title.as_str(), view))
        }
        None => None,
    };
    let writer = focus.as_ref().map_or(job, |(_, view)| view);
    let is_session = job.terms.as_ref().is_some_and(|terms| terms.tty.is_some());
    let is_request = models::is_request(job);
    let output = if is_session || is_request { None } else { Output::read(visit, writer, query).await? };
    let asked = visit.jobs(steps.questions().collect()).await?;
    let met = job.attempts.last().and_then(|attempt| attempt.budget_met.as_ref());
    let awaits_budget = job.state == JobState::BackingOff && job.paused.is_none() && met.is_some_and(|met| met.waits);
    let (words, class) =
        if awaits_budget { WAITS_FOR_BUDGET } else { state_words(job.state, job.phase, job.paused.is_some()) };
    let verb = verb(job.state);
    let name = job.id.of_task().map_or_else(|| job.name.clone(), |(_, index)| format!("Task {index} of {}", job.name));
    let has_failed = matches!(job.state, JobState::Failed | JobState::DeadlineExceeded);
    let last_error = if has_failed && !is_session { output::last_error(visit, writer).await } else { None };
    let old_version = old_version(visit, job).await;
    let saved = files::of_job(visit, job).await;
    let graph = super::definitions::pictures::run(visit, job, &asked).await?;
    let values = match is_request {
        true => models::transcript(visit, job).await?,
        false => values::sections(visit, job, focus.as_ref().map(|(title, view)| (*title, view))).await?,
    };
    let main = html! {
        h1 {
            (text(&name)) (verb) span class=[(class != "dim").then_some(class)] { (words) }
            @if let Some(ended) = job.ended_ms { " at " (visit.clock.at(ended)) }
        }
        p.lead id="why" {
            @match &focus {
                Some((title, view)) if has_failed => {
                    "Its " (job_link(view.id, title)) " failed: "
                    (text(view.reason.as_deref().unwrap_or("no reason is recorded"))) "."
                }
                _ if !asked.is_empty() && job.paused.is_none() => "It waits for an answer.",
                _ => (why(visit, &explained)),
            }
            @if let Some(next) = job.continued_as { " It continues as " (job_link(next, "a new job")) "." }
            @if let Some(next) = job.replaced_by { " " (job_link(next, "A later job")) " has replaced it." }
            @if let Some(first) = job.cached_from { " Its result is that of " (job_link(first, "an equal job")) "." }
            @if let Some(why) = &job.not_cached { " Its result is not cached: " (why) "." }
            @if let Some(line) = &last_error { " It wrote: “" (text(&cut(line, ERROR_CHARS_MAX))) "”." }
        }
        div.row id="actions" { (actions(visit, &explained)) }
        (old_version)
        (question_forms(visit, job, &asked))
        (graph)
        (super::trial::link(job))
        (failure::left_out(job))
        (failure::section(job))
        (rejections(&explained))
        (steps.section(&visit.clock, job))
        (values)
        (saved)
        (terminal::section(visit, job))
        @if let Some(output) = &output {
            (output.section(&html! { "Output" @if let Some((title, _)) = &focus { " of " (text(title)) } }))
        }
    };
    Ok(Page::new("Jobs", format!("{name}{verb}{words}"), main).with_aside(facts::aside(visit, job).await?))
}

/// The forms of the questions that a job or its steps ask.
pub(super) async fn open_questions(visit: &Visit, job: &JobView) -> Result<Markup, ErrorBody> {
    let steps = Steps::read(visit, job, None).await?;
    let asked = visit.jobs(steps.questions().collect()).await?;
    Ok(question_forms(visit, job, &asked))
}

fn question_forms(visit: &Visit, job: &JobView, asked: &[JobView]) -> Markup {
    html! {
        @if job.phase == Some(JobPhase::Asked) || !asked.is_empty() {
            section id="questions" {
                (questions::form(visit, job, job)) @for question in asked { (questions::form(visit, question, job)) }
            }
        }
    }
}

/// Says so if the retry of a run would not use the current version of its definition.
async fn old_version(visit: &Visit, job: &JobView) -> Markup {
    let is_run = job.step_of.is_none() && !job.is_instance() && !job.is_update();
    let may_retry = is_run && job.state.is_ended() && job.state != JobState::Succeeded && job.retried_by.is_none();
    let Some(origin) = job.origin.as_ref().filter(|origin| may_retry && origin.run.is_none()) else { return html! {} };
    let request = DefinitionRequest::Info { name: origin.definition.clone(), version: None, read: READ };
    let Ok(Reply::Definition(DefinitionReply::Info(current))) = visit.cluster.ask(Request::Definition(request)).await
    else {
        return html! {};
    };
    html! {
        @if current.version != origin.version {
            p id="old-version" {
                "A retry runs " b.held { "version " (origin.version) } " again, not the current version " (current.version)
                ". For that one: " code { "quorla job retry " (job.id.short()) " --latest" }
            }
        }
    }
}

/// The verb between the name of a job and its state.
fn verb(state: JobState) -> &'static str {
    match state {
        JobState::Cancelled => " was ",
        state if state.is_ended() => " ",
        _ => " is ",
    }
}

async fn explain(visit: &Visit, job: JobId) -> Result<JobExplanation, ErrorBody> {
    Ok(ask!(visit, Request::Explain(JobQuery { job, read: READ }), Reply::Explained(explained) => *explained))
}

fn why(visit: &Visit, explained: &JobExplanation) -> Markup {
    let job = &explained.job;
    let clock = &visit.clock;
    let is_queued = job.state == JobState::Queued && job.phase.is_none();
    html! {
        @match (&job.paused, &explained.queue_paused) {
            (Some(pause), _) => (paused(clock, pause, "it")),
            (_, Some(pause)) if is_queued => (paused(clock, pause, &format!("its queue {}", job.queue))),
            _ if job.phase == Some(JobPhase::Asked) => "It continues when it has an answer.",
            _ => (sentence(&explained.why)),
        }
        @if let Some(until) = job.until_ms { " It waits until " (clock.at(until)) "." }
        @if let Some(ahead) = explained.ahead.filter(|ahead| ahead.jobs > 0) {
            " Jobs before it: " (ahead.to_string()) "."
        }
        @if let Some(progress) = &job.progress {
            @if models::is_request(job) { " " } @else { " Progress: " }
            @if let Some(permille) = progress.permille { (permille / 10) " % " } (text(&progress.message))
        }
    }
}

fn actions(visit: &Visit, explained: &JobExplanation) -> Markup {
    let JobView { id, state, run_steps, .. } = &explained.job;
    let job = *id;
    let view = &explained.job;
    // A step is retried with the job that it belongs to, so that the later steps run, too.
    let whole =
        view.step_of.or(view.origin.as_ref().and_then(|origin| origin.run)).or(job.of_task().map(|(array, _)| array));
    let failed_step = run_steps.iter().find(|step| step.state == RunStepState::Failed);
    let retry = Action::Retry { job };
    let pause = seen::of_pause(view.paused.as_ref());
    let is_managed = view.is_instance() || view.is_update();
    html! {
        @if !state.is_ended() {
            @if view.paused.is_some() && job.of_task().is_none() {
                (Action::ResumeJob { job, seen: pause.clone() }.button(visit, "Resume", true))
            }
            @else if explained.queue_paused.is_some() {
                @let label = format!("Resume {}", cut(&view.queue, 30));
                @let seen = seen::of_pause(explained.queue_paused.as_ref());
                (Action::ResumeQueue { queue: view.queue.clone(), seen }.button(visit, &label, true))
            }
            @if view.paused.is_none() && job.of_task().is_none() && view.question.is_none() && !is_managed {
                (Action::PauseJob { job, seen: pause.clone() }.button(visit, "Pause", false))
            }
            (Action::Cancel { job, seen: seen::of_stop(*state) }.confirmed(visit, "Cancel"))
        } @else if *state == JobState::Succeeded || models::is_request(view) {
        } @else if let Some(again) = view.retried_by {
            p.lead { "It was retried as " (job_link(again, "a new job")) "." }
        } @else if let Some(origin) = view.origin.as_ref().filter(|_| is_managed) {
            @let service = crate::parts::address(super::services::PAGE, &[("name", &origin.definition)]);
            small { "It is not retried. To try again, apply or restart " a href=(service) { "its service" } "." }
        } @else if let Some(whole) = whole {
            small { "To retry it, go to " (job_link(whole, "the job that it belongs to")) "." }
        } @else if retry.is_permitted(visit) {
            @let label = failed_step.map(|step| format!("Retry from {}", cut(&step.name, 30)));
            (retry.button(visit, label.as_deref().unwrap_or("Retry"), true))
            @if job.is_array() || !run_steps.is_empty() || view.steps > 0 {
                small { "Steps and tasks that succeeded do not run again." }
            }
        } @else { small { "Ask an operator to retry it." } }
    }
}

/// Why each node can't take the job.
fn rejections(explained: &JobExplanation) -> Markup {
    html! {
        @if !explained.nodes.is_empty() {
            section id="rejections" {
                @let place = if explained.job.function.is_some() { "Worker" } else { "Node" };
                (folded(&explained.nodes, NODES_SHOWN_MAX, |nodes| html! {
                    table.stack {
                        (columns(&[place, "Why it can't take the job"]))
                        tbody { @for node in nodes { tr { th scope="row" { (text(&node.node)) } td { (text(&node.detail)) } } } }
                    }
                }))
            }
        }
    }
}
