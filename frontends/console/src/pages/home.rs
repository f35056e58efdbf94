//! The home page: what is stuck, why, since when, and how to fix it.

use maud::{Markup, html};
use quorla_client::{
    ErrorBody, NodeRole, NodeView, OverviewReply, OverviewRequest, QueueView, QueuesQuery, Reply, Request, Stuck,
    StuckGroup, StuckReason,
};

use super::{jobs::bulk, nodes, questions, queues, stuck};
use crate::team;
use crate::{
    action::{Action, seen},
    chart,
    layout::Page,
    parts::{address, columns, count, cut, fact, job_address, number, sentence, text},
    visit::{READ, Visit, ask},
};

const QUESTIONS_SHOWN_MAX: usize = 5;

pub(super) async fn page(visit: &Visit) -> Result<Page, ErrorBody> {
    let overview = Request::Overview;
    let stuck = ask!(visit, overview(OverviewRequest::Stuck(READ)), Reply::Overview(OverviewReply::Stuck(it)) => it);
    let activity = OverviewRequest::Activity { by_queue: false };
    let activity = ask!(visit, overview(activity), Reply::Overview(OverviewReply::Activity(it)) => it);
    let (questions, open) = questions::forms(visit, QUESTIONS_SHOWN_MAX).await?;
    let status = ask!(visit, Request::Status, Reply::Status(status) => status);
    let load = load(visit).await?;
    let jobs: u64 = stuck.groups.iter().map(|group| group.jobs).sum();
    let subject = match jobs {
        0 => "Nothing is".to_owned(),
        1 => "1 job is".to_owned(),
        _ => format!("{} jobs are", number(jobs)),
    };
    let is_unused = load.is_none() && activity.all.iter().all(|minute| minute.submitted == 0);
    let main = html! {
        @if let Some(takeover) = &status.takeover {
            p.notice id="taken-over" {
                "The cluster of " (text(&takeover.node)) " has " b.held { "taken over" }
                ". This one accepts and starts no jobs."
            }
        }
        h1 { (subject) " " span.held[jobs > 0] { "stuck" } }
        @if jobs > 0 { (table(visit, &stuck)) }
        @else if stuck.more {
            p.lead { "Some may have been missed: the cluster has too many definitions or jobs to check them all." }
        }
        @else if is_unused {
            p.lead { "No job was submitted in the last hour. Try " code { "quorla job run -- echo hi" } "." }
        }
        @else { p.lead { "No job is paused or lacks a node or worker, and no definition lacks a run." } }
    };
    let aside = html! {
        @if open > 0 {
            section id="questions" {
                h2 { a href="/console/questions" { (count(open, "open question")) } }
                (questions)
            }
        }
        section id="hour" {
            h2 { "Last hour" } (chart::ends(&visit.clock, &activity, &activity.all, "/console/jobs?state=failed&steps=1"))
        }
        section id="cluster" { h2 { "Cluster" } (cluster(&status.nodes, load.unwrap_or_default())) }
    };
    Ok(Page::new("Quorla", format!("{subject} stuck"), main).with_aside(aside))
}

fn table(visit: &Visit, stuck: &Stuck) -> Markup {
    html! {
        p.lead {
            @match stuck.groups.len() {
                1 => "There is 1 reason.",
                reasons => { "There are " (reasons) " reasons, the oldest first." }
            }
            @if stuck.more { " There may be more than are shown." }
        }
        table.stack {
            (columns(&["Job", "Why", "#Stuck for", "What helps"]))
            tbody { @for group in &stuck.groups { (row(visit, group)) } }
        }
    }
}

fn row(visit: &Visit, group: &StuckGroup) -> Markup {
    let team = group.team.as_deref();
    let address = |path, query: &[(&str, &str)]| team::address_in(visit, team, path, query);
    let link = match group.job {
        None if matches!(group.reason, StuckReason::RunFailed | StuckReason::RunsAreSkipped) => {
            address("/console/definition", &[("name", group.name.as_deref().unwrap_or_default())])
        }
        Some(job) if group.jobs == 1 => job_address(job),
        Some(job) if is_listed(group.reason) => address(stuck::PATH, &[("like", &job.to_string())]),
        Some(job) if !matches!(group.reason, StuckReason::QueueIsPaused | StuckReason::BreakerHasTripped) => {
            job_address(job)
        }
        // All jobs that wait in such a queue are stuck.
        _ => address("/console/jobs", &[("queue", &group.queue), ("state", "waiting"), ("steps", "1")]),
    };
    html! {
        tr id=[group.job.map(|job| format!("stuck-{job}"))] {
            th scope="row" { a href=(link) { (group.what()) } (team::mark(visit, team)) }
            td {
                @if let Some(pause) = &group.paused {
                    (text(&pause.who())) " " b.held { "paused" }
                    @if group.reason == StuckReason::QueueIsPaused { " the queue" }
                    @else if group.jobs > 1 { " the oldest of them" } @else { " it" }
                    @if let Some(reason) = &pause.reason { ": “" (text(reason)) "”" } "."
                } @else { (sentence(&group.why)) }
            }
            td.n.top { (visit.clock.since(group.since_ms)) }
            td { (help(visit, group)) }
        }
    }
}

const fn is_listed(reason: StuckReason) -> bool {
    matches!(reason, StuckReason::JobIsPaused | StuckReason::NoNode | StuckReason::NoWorker | StuckReason::UndoFailed)
}

/// The button that fixes the problem, or whom to ask.
fn help(visit: &Visit, group: &StuckGroup) -> Markup {
    if let Some(team) = team::other(visit, group.team.as_deref()) {
        return html! { a href=(address("/", &[("team", team)])) { "Switch to " (team) } };
    }
    let name = group.name.as_deref().unwrap_or_default();
    let seen = seen::of_pause(group.paused.as_ref());
    let (action, label) = match (group.reason, group.job) {
        // A new run by the button would not have the due time.
        (_, None) if let Some(command) = &group.command => return html! { code { (command) } },
        (StuckReason::QueueIsPaused | StuckReason::BreakerHasTripped, _) => {
            (Action::ResumeQueue { queue: group.queue.clone(), seen }, format!("Resume {}", group.queue))
        }
        (StuckReason::JobIsPaused, Some(job)) => (
            Action::ResumeJob { job, seen },
            if group.jobs == 1 || job.is_array() { "Resume it" } else { "Resume the oldest" }.to_owned(),
        ),
        (StuckReason::RunFailed, Some(job)) => (
            Action::Retry { job },
            group.step.as_ref().map_or_else(|| "Retry".to_owned(), |step| format!("Retry from {step}")),
        ),
        (StuckReason::UndoFailed, Some(job)) if group.jobs > 1 => {
            return html! { a href=(address(stuck::PATH, &[("like", &job.to_string())])) { "Run or dismiss each" } };
        }
        (StuckReason::UndoFailed, Some(job)) if bulk::is_permitted(visit) => {
            return stuck::undo_buttons(visit, job, "/");
        }
        (StuckReason::UndoFailed, _) => return html! { "Ask an operator to run or dismiss it" },
        (StuckReason::RunFailed, None) => {
            (Action::Run { definition: name.to_owned(), seen: None }, "Run now".to_owned())
        }
        (StuckReason::RunsAreSkipped, Some(_)) => return html! { "Let the waiting run start, or cancel it" },
        (StuckReason::RunsAreSkipped, None) => return html! { "Raise the limit, or end other jobs" },
        (StuckReason::InstancesKeepFailing, _) => return html! { "Apply a version that works" },
        (StuckReason::DoesNotStop, _) => return html! { "Restart that worker" },
        (StuckReason::KeepsRestarting, _) => return html! { "See in its output why it ends" },
        (StuckReason::StallsAtMemoryLimit, _) => return html! { "Cancel it, and submit it with a higher memory limit" },
        (StuckReason::NoWorker, _) => {
            return html! { "Start a " a href="/console/nodes#workers" { "worker" } " for " (text(name)) };
        }
        _ => return html! { "Provide a " a href="/console/nodes" { "node" } " that fits, or cancel it" },
    };
    html! {
        @if action.is_permitted(visit) { (action.button(visit, &cut(&label, 30), false)) }
        @else if let Some(pause) = &group.paused { "Ask " (text(&pause.who())) }
        @else if group.reason == StuckReason::BreakerHasTripped { "Ask an operator to resume the queue" }
        @else { "Ask an operator to retry it" }
        @if let Some(command) = group.command.as_ref().filter(|command| command.ends_with("--latest")) {
            " On the current version: " code { (command) }
        }
    }
}

fn cluster(nodes: &[NodeView], Load { running, waiting }: Load) -> Markup {
    let working = || nodes.iter().filter(|node| node.role != NodeRole::Gone);
    let used: u64 = working().map(|node| u64::from(node.slots_used)).sum();
    let slots: u64 = working().map(|node| u64::from(node.slots_total)).sum();
    html! {
        dl {
            (fact("Running", count(running, "job")))
            (fact("Waiting", count(waiting, "job")))
            (fact("Slots in use", format!("{} of {}", number(used), number(slots))))
            (fact("Nodes", nodes::summary(nodes)))
        }
    }
}

/// The jobs of the teams that the page shows.
#[derive(Clone, Copy, Default)]
struct Load {
    running: u64,
    waiting: u64,
}

/// `None` if there is no queue.
async fn load(visit: &Visit) -> Result<Option<Load>, ErrorBody> {
    let welcome = &visit.welcome;
    if welcome.has_teams && welcome.sees_all_teams && welcome.team.is_none() {
        let teams = super::teams::list(visit).await?;
        let running = teams.iter().map(|team| team.running);
        let waiting = teams.iter().map(|team| team.waiting);
        return Ok(Some(Load { running: running.sum(), waiting: waiting.sum() }));
    }
    let queues = all_queues(visit).await?;
    let running = queues.iter().map(|queue| queue.running + queue.stopping).sum();
    Ok((!queues.is_empty()).then(|| Load { running, waiting: queues.iter().map(queues::waiting).sum() }))
}

/// A cluster has at most four pages of queues.
async fn all_queues(visit: &Visit) -> Result<Vec<QueueView>, ErrorBody> {
    let mut queues = Vec::new();
    let mut after = None;
    loop {
        let page = ask!(visit, Request::Queues(QueuesQuery { after, read: READ }), Reply::Queues(page) => page);
        queues.extend(page.queues);
        after = page.next;
        if after.is_none() {
            return Ok(queues);
        }
    }
}
