//! The steps and tasks of a job as a tree, with a bar for the time of each.

use std::ops::Range;

use futures::{FutureExt as _, future::BoxFuture};
use maud::{Markup, html};
use quorla_client::{
    Cost, ErrorBody, JobId, JobPhase, JobState, JobSummary, JobView, ListQuery, Reply, Request, RunStepState,
    RunStepView, StepKind, StepReply, StepRequest, StepsQuery, TaskCounts,
};

use crate::{
    pages::{costs, jobs},
    parts::{address, began_ms, count, job_link, state, state_words, text, took},
    time::{Clock, span},
    visit::{READ, Visit, ask},
};

/// Maximum number of the job's direct steps to show. The last ones are shown.
const OWN_STEPS_MAX: u32 = 100;
/// Beyond this many rows, nested steps are left out.
const ROWS_MAX: usize = 200;
/// Tasks of one array that have a row: those that failed, else those that run.
const TASKS_MAX: u32 = 5;
/// The width of the time axis in the units of its bars.
const WIDTH: u64 = 1_000;

/// The rows of the tree of steps.
#[derive(Default)]
pub(super) struct Steps {
    rows: Vec<Row>,
    is_cut: bool,
    /// The numbers of the job's direct steps that are shown.
    own: Range<u32>,
}

#[derive(Default)]
pub(super) struct Row {
    name: String,
    /// What it is, in a sentence: `step fetch`, `task 13 of transform`.
    pub(super) title: String,
    level: usize,
    pub(super) job: Option<JobSummary>,
    /// A remark next to its state, or instead of it.
    remark: Option<String>,
    /// For a step that ran in the process of its job: how long that took.
    wall_ms: Option<u64>,
    /// For the row that stands for all tasks of an array: that array.
    tasks_of: Option<JobId>,
    /// What its job has spent.
    cost: Option<Cost>,
    /// For an undo that has not succeeded: whether its retry has.
    is_mended: bool,
}

impl Steps {
    /// Of the job's direct steps, it reads the last ones before the number `until`.
    pub(super) async fn read(visit: &Visit, job: &JobView, until: Option<u32>) -> Result<Self, ErrorBody> {
        let mut steps = Self::default();
        for step in &job.run_steps {
            let title = format!("step {}", step.name);
            steps.rows.push(Row {
                name: step.name.clone(),
                title,
                job: step.job.clone(),
                remark: remark(step),
                cost: step.cost.as_deref().copied(),
                ..Row::default()
            });
            match &step.job {
                Some(JobSummary { id, tasks: Some(tasks), .. }) => {
                    steps.add_tasks(visit, *id, tasks, Some(&step.name)).await?
                }
                Some(job) if job.attempts > 0 && !steps.is_full() => {
                    steps.add_requested(visit, job.id, 0..u32::MAX, 1).await?
                }
                _ => {}
            }
        }
        if let Some(tasks) = &job.tasks {
            steps.add_tasks(visit, job.id, tasks, None).await?;
        }
        if job.steps > 0 {
            // The last steps are those that run, ask or have failed.
            let until = until.unwrap_or(job.steps).clamp(1, job.steps);
            steps.own = until.saturating_sub(OWN_STEPS_MAX)..until;
            let numbers = steps.own.clone();
            steps.add_requested(visit, job.id, numbers, 0).await?;
        }
        Ok(steps)
    }

    /// Whether there is no room for further nested steps. Then the page says that some are left out.
    fn is_full(&mut self) -> bool {
        let is_full = self.rows.len() >= ROWS_MAX;
        self.is_cut |= is_full;
        is_full
    }

    /// Adds the steps that a program has requested, each with its own.
    fn add_requested<'s>(
        &'s mut self,
        visit: &'s Visit,
        job: JobId,
        numbers: Range<u32>,
        level: usize,
    ) -> BoxFuture<'s, Result<(), ErrorBody>> {
        async move {
            let request = Request::Step(StepRequest::List(StepsQuery { job, from: numbers.start, read: READ }));
            for step in ask!(visit, request, Reply::Step(StepReply::List(page)) => page.steps) {
                if !numbers.contains(&step.number) || (level > 0 && self.is_full()) {
                    break;
                }
                let name = if step.count == 0 { step.name } else { format!("{} {}", step.name, step.count + 1) };
                let id = step.job.id;
                self.rows.push(Row {
                    title: format!("step {name}"),
                    name,
                    level,
                    remark: kind(step.kind).map(str::to_owned),
                    wall_ms: step.wall_ms,
                    cost: step.cost.map(|cost| *cost),
                    is_mended: step.is_mended,
                    job: Some(step.job),
                    ..Row::default()
                });
                if step.steps > 0 && !self.is_full() {
                    self.add_requested(visit, id, 0..u32::MAX, level + 1).await?;
                }
            }
            Ok(())
        }
        .boxed()
    }

    async fn add_tasks(
        &mut self,
        visit: &Visit,
        array: JobId,
        tasks: &TaskCounts,
        step: Option<&str>,
    ) -> Result<(), ErrorBody> {
        let level = usize::from(step.is_some());
        let failed = tasks.failed + tasks.deadline_exceeded;
        let states =
            if failed > 0 { vec![JobState::Failed, JobState::DeadlineExceeded] } else { vec![JobState::Running] };
        if failed + tasks.running > 0 {
            let query = ListQuery { states, array: Some(array), limit: Some(TASKS_MAX), ..ListQuery::default() };
            for task in jobs::list(visit, query).await?.jobs {
                let name = format!("task {}", task.id.of_task().map_or(0, |(_, index)| index));
                let title = step.map_or_else(|| name.clone(), |step| format!("{name} of {step}"));
                self.rows.push(Row { name, title, level, job: Some(task), ..Row::default() });
            }
        }
        let counts = [
            (tasks.succeeded, "succeeded"),
            (failed, "failed"),
            (tasks.cancelled, "cancelled"),
            (tasks.running + tasks.stopping, "running"),
            (tasks.queued + tasks.backing_off, "waiting"),
        ];
        let counts: Vec<String> =
            counts.iter().filter(|(tasks, _)| *tasks > 0).map(|(tasks, state)| format!("{tasks} {state}")).collect();
        let name = format!("all {}", count(tasks.all(), "task"));
        self.rows.push(Row { name, level, remark: Some(counts.join(", ")), tasks_of: Some(array), ..Row::default() });
        Ok(())
    }

    /// The row whose output matters most, if the job has no program of its own: the first that failed, else one that runs.
    pub(super) fn focus(&self, job: &JobView) -> Option<&Row> {
        let first = |states: &[JobState]| {
            self.rows
                .iter()
                .find(|row| row.job.as_ref().is_some_and(|job| job.attempts > 0 && states.contains(&job.state)))
        };
        let running = || first(&[JobState::Running]);
        first(&[JobState::Failed, JobState::DeadlineExceeded]).or_else(running).filter(|_| job.attempts_total == 0)
    }

    pub(super) fn questions(&self) -> impl Iterator<Item = JobId> {
        self.rows
            .iter()
            .filter_map(|row| row.job.as_ref())
            .filter(|job| job.phase == Some(JobPhase::Asked))
            .map(|job| job.id)
    }

    pub(super) fn section(&self, clock: &Clock, job: &JobView) -> Markup {
        let from = job.submitted_ms;
        let length = job.ended_ms.unwrap_or(clock.now_ms).saturating_sub(from).max(1);
        let pattern = match length {
            0..600_000 => "%H:%M:%S",
            600_000..86_400_000 => "%H:%M",
            _ => "%-d %b %H:%M",
        };
        let label = |ms: u64| if length < 10_000 { span(ms) } else { clock.format(from + ms, pattern) };
        html! {
            @if !self.rows.is_empty() {
                section id="steps" {
                    h2 id="steps-heading" { @if job.tasks.is_some() { "Tasks" } @else { "Steps" } }
                    table.steps.stack aria-labelledby="steps-heading" {
                        thead { tr {
                            th scope="col" { @if job.tasks.is_some() { "Task" } @else { "Step" } }
                            th scope="col" { "State" }
                            th.bar scope="col" {
                                span.hide { "Time" }
                                div.axis aria-hidden="true" {
                                    @for part in 0..4 { span { (label(length * part / 4)) } }
                                }
                            }
                            th.n scope="col" { "Took" }
                        } }
                        tbody { @for row in &self.rows { (row.render(clock, from, length)) } }
                    }
                    @if self.own.start > 0 || self.own.end < job.steps {
                        p.row id="other-steps" {
                            @let link = |until: &str| address("/console/job", &[("id", &job.id.to_string()), ("until", until)]);
                            @if self.own.start > 0 { a href=(link(&self.own.start.to_string())) { "Earlier steps" } }
                            @if self.own.end < job.steps { a href=(link("")) { "Latest steps" } }
                        }
                    }
                    @if self.is_cut { p { small { "Some nested steps are left out. The page of a step has its own." } } }
                }
            }
        }
    }
}

impl Row {
    fn render(&self, clock: &Clock, from: u64, length: u64) -> Markup {
        html! {
            tr.sub[self.level > 0].deep[self.level > 1] id=[self.job.as_ref().map(|job| job.id.to_string())] {
                th scope="row" {
                    @if let Some(job) = &self.job { (job_link(job.id, &self.name)) }
                    @else if let Some(array) = self.tasks_of {
                        a href=(address("/console/jobs", &[("array", &array.to_string())])) { (self.name) }
                    }
                    @else { (text(&self.name)) }
                }
                td.dim {
                    @if let Some(job) = &self.job {
                        @if self.is_mended { "succeeded in a retry" } @else { (state(job)) } @if self.remark.is_some() { ", " } }
                    @if let Some(remark) = &self.remark { (text(remark)) }
                    @if let Some(job) = self.job.as_ref().filter(|job| job.attempts > 1) {
                        ", attempt " (job.attempts)
                    }
                    @if let Some(cost) = &self.cost { ", cost " (costs::cost(cost)) }
                }
                td.bar { @if let Some(job) = self.job.as_ref().filter(|_| !self.is_mended) { (bar(clock, job, self.wall_ms, from, length)) } }
                td.n.top {
                    @if let Some(ms) = self.wall_ms { (span(ms)) } @else if let Some(job) = &self.job { (took(clock, job)) }
                }
            }
        }
    }
}

/// From the start of a job's latest attempt to its end. Empty for a step that an earlier run has done.
fn bar(clock: &Clock, job: &JobSummary, wall_ms: Option<u64>, from: u64, length: u64) -> Markup {
    let ended = job.ended_ms.unwrap_or(clock.now_ms);
    let began = wall_ms.map(|ms| ended.saturating_sub(ms)).or(began_ms(job));
    let Some(began) = began.filter(|_| ended >= from) else { return html! {} };
    let x = |ms: u64| (ms.saturating_sub(from) * WIDTH / length).min(WIDTH);
    let left = x(began).min(WIDTH - 4);
    html! {
        svg viewBox={ "0 0 " (WIDTH) " 1" } preserveAspectRatio="none" role="img" {
            title { (clock.format(began, "%H:%M:%S")) " to " (clock.format(ended, "%H:%M:%S")) }
            path class=(state_words(job.state, job.phase, job.paused).1)
            d={ "M" (left) " 0H" (x(ended).max(left + 4)) "v1H" (left) "z" } {}
        }
    }
}

const fn kind(kind: StepKind) -> Option<&'static str> {
    match kind {
        StepKind::Job => None,
        StepKind::Local => Some("local"),
        StepKind::End => Some("at the end"),
        StepKind::Failure => Some("on failure"),
        StepKind::Undo => Some("undo"),
    }
}

fn remark(step: &RunStepView) -> Option<String> {
    let state = match step.state {
        _ if step.job.is_some() => return step.reason.clone(),
        RunStepState::Pending => "not started",
        RunStepState::Started => "started",
        RunStepState::Succeeded => "succeeded",
        RunStepState::Failed => "failed",
        RunStepState::Cancelled => "cancelled",
        RunStepState::Skipped => "skipped",
    };
    Some(step.reason.as_ref().map_or_else(|| state.to_owned(), |reason| format!("{state}: {reason}")))
}
