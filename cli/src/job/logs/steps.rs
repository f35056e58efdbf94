//! `quorla job logs` for a run of a definition: the output of its steps and their tasks, one after another.

use std::collections::BTreeSet;
use std::time::Duration;

use quorla_client::{Client, Error, JobId, JobSummary, JobView, ListQuery, RunStepState};

use super::Logs;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::job::outcome::passes_by_waiting;
use crate::job::waiting::saying_why;
use crate::output::{Document, Output, Table, json, printed};

/// Tasks of one step whose output is printed. Each needs its own requests, and a step can have a million.
const TASKS_PRINTED_MAX: u32 = 100;
/// How often a followed run is checked for its next step.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// A step or a task.
struct Part {
    id: JobId,
    /// `nightly/fetch`, or `nightly/transform/7`.
    name: String,
}

/// Whether its output is that of other jobs: it is a run with steps, or a step with tasks.
pub(super) const fn has_parts(job: &JobView) -> bool {
    !job.run_steps.is_empty() || (job.id.is_array() && job.step_of.is_some())
}

pub(super) async fn print(arguments: &Logs, client: &Client, mut run: JobView, output: &Output) -> Result<Exit, Fault> {
    let reader = Reader { client, output, follows: arguments.follow };
    let mut done = BTreeSet::new();
    let mut first_fault = None;
    loop {
        for step in started(&run).into_iter().filter(|step| done.insert(step.id)) {
            for part in reader.tasks_or_itself(step).await? {
                match reader.print(arguments, &part).await {
                    Err(fault) if fault.code != "output_incomplete" => return Err(fault),
                    // Later steps may still have their output.
                    printed => first_fault = first_fault.or(printed.err()),
                }
            }
        }
        if run.state.is_ended() || !arguments.follow {
            break;
        }
        run = saying_why(client, output, run.id, reader.next_step_or_end(run.id, &done)).await?;
    }
    if output.is_lines() && run.state.is_ended() {
        output.line(serde_json::json!({"ended": json(&run)}))?;
    }
    if done.is_empty() {
        output.say(format!("quorla: no step of this run has output; see quorla job info {}", run.id.short()));
    }
    first_fault.map_or(Ok(Exit::OK), Err)
}

/// Prints the recorded end of the output of each step and task, as one list.
pub(super) async fn recorded(client: &Client, run: &JobView, output: &Output) -> Result<Exit, Fault> {
    let reader = Reader { client, output, follows: false };
    let mut all = Vec::new();
    let mut ids = Vec::new();
    for step in started(run) {
        for Part { id, name } in reader.tasks_or_itself(step).await? {
            if client.info(id).await?.attempts_total > 0 {
                all.push(serde_json::json!({"step": name, "logs": json(&client.logs(id, None).await?)}));
                ids.push(id.to_string());
            }
        }
    }
    printed(output, &Document { json: all.into(), table: Table::pairs(), ids }, Exit::OK)
}

/// The steps that have a job, including those that a retry has kept from an earlier run.
fn started(run: &JobView) -> Vec<Part> {
    if run.id.is_array() {
        return vec![Part { id: run.id, name: run.name.clone() }];
    }
    let steps =
        run.run_steps.iter().filter(|step| !matches!(step.state, RunStepState::Pending | RunStepState::Skipped));
    steps.filter_map(|step| step.job.as_ref()).map(|job| Part { id: job.id, name: job.name.clone() }).collect()
}

struct Reader<'a> {
    client: &'a Client,
    output: &'a Output,
    follows: bool,
}

impl Reader<'_> {
    async fn print(&self, arguments: &Logs, part: &Part) -> Result<Exit, Fault> {
        let view = self.ask(async || self.client.info(part.id).await).await?;
        match self.output.is_lines() {
            true => self.output.line(serde_json::json!({"step": {"name": part.name, "job": part.id}}))?,
            false => self.output.say(format!("quorla: step {}", part.name)),
        }
        super::print(arguments, self.client, &view, self.output).await
    }

    async fn tasks_or_itself(&self, step: Part) -> Result<Vec<Part>, Fault> {
        if !step.id.is_array() {
            return Ok(vec![step]);
        }
        let Part { id, name } = step;
        let query = ListQuery { array: Some(id), limit: Some(TASKS_PRINTED_MAX), ..ListQuery::default() };
        let page = self.ask(async || self.client.list(query.clone()).await).await?;
        if page.next.is_some() {
            let others = format!("quorla job logs {}/INDEX", id.short());
            self.output.say(format!(
                "quorla: only the first {} tasks of {name} follow; for others: {others}",
                page.jobs.len()
            ));
        }
        let may_have_output = |task: &&JobSummary| task.attempts > 0 || (self.follows && !task.state.is_ended());
        let part = |task: &JobSummary| Some(Part { id: task.id, name: format!("{name}/{}", task.id.of_task()?.1) });
        Ok(page.jobs.iter().filter(may_have_output).filter_map(part).collect())
    }

    async fn next_step_or_end(&self, run: JobId, done: &BTreeSet<JobId>) -> Result<JobView, Fault> {
        loop {
            let view = self.ask(async || self.client.info(run).await).await?;
            if view.state.is_ended() || started(&view).iter().any(|step| !done.contains(&step.id)) {
                return Ok(view);
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// Sends a request. While following, an outage only delays it.
    async fn ask<T>(&self, request: impl AsyncFn() -> Result<T, Error>) -> Result<T, Fault> {
        loop {
            match request().await {
                Err(error) if self.follows && passes_by_waiting(&error) => {
                    self.output.say(format!("quorla: still following the run: {error}"));
                    tokio::time::sleep(LOOK_EVERY).await;
                }
                answer => return Ok(answer?),
            }
        }
    }
}
