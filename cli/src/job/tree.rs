//! The steps of a job, and their steps, as rows of `quorla job info`.

use futures::{FutureExt as _, future::BoxFuture};
use quorla_client::{Client, Cost, Error, JobId, JobPhase, JobSummary, RunStepState, RunStepView, StepKind, StepView};

use super::rows::{stands, took};
use crate::output::{Table, date};

/// Maximum number of steps to show; `GET /v1/jobs/ID/steps` lists all.
const ROWS_MAX: usize = 200;

/// Adds a row for each step, below the job that requested it.
pub(super) async fn add_to(table: &mut Table, client: &Client, job: JobId) -> Result<(), Error> {
    let mut rows = Vec::new();
    gather(client, job, 0, &mut rows).await?;
    let is_cut = rows.len() > ROWS_MAX;
    for (name, words) in rows.into_iter().take(ROWS_MAX) {
        table.pair(&name, words);
    }
    if is_cut {
        table.pair("more steps", format!("the first {ROWS_MAX} are shown"));
    }
    Ok(())
}

/// Adds a row for each step of a run of a definition.
pub(super) fn add_run_steps(table: &mut Table, steps: &[RunStepView]) {
    for step in steps {
        let words = match (step.state, &step.job) {
            (RunStepState::Pending, _) => "pending".to_owned(),
            (RunStepState::Skipped, _) => "skipped".to_owned(),
            (_, Some(job)) => describe(job, step.cost.as_deref()),
            (RunStepState::Started, None) => "started".to_owned(),
            (RunStepState::Succeeded, None) => "succeeded".to_owned(),
            (RunStepState::Failed, None) => "failed".to_owned(),
            (RunStepState::Cancelled, None) => "cancelled".to_owned(),
        };
        let reason = step.reason.as_ref().map_or_default(|reason| format!(" ({reason})"));
        table.pair(&format!("step {}", step.name), format!("{words}{reason}"));
    }
}

fn gather<'a>(
    client: &'a Client,
    job: JobId,
    level: usize,
    rows: &'a mut Vec<(String, String)>,
) -> BoxFuture<'a, Result<(), Error>> {
    async move {
        let mut from = Some(0);
        while let Some(number) = from.filter(|_| rows.len() <= ROWS_MAX) {
            let page = client.steps(job, number).await?;
            for step in page.steps {
                rows.push((name(&step, level), describe_step(&step)));
                if step.steps > 0 && rows.len() <= ROWS_MAX {
                    gather(client, step.job.id, level + 1, rows).await?;
                }
            }
            from = page.next;
        }
        Ok(())
    }
    .boxed()
}

/// `step plan`, and `step plan 2` for the second one with this name.
fn name(step: &StepView, level: usize) -> String {
    let number = if step.count == 0 { String::new() } else { format!(" {}", step.count + 1) };
    format!("{}step {}{number}", "  ".repeat(level), step.name)
}

fn describe_step(step: &StepView) -> String {
    let words = match (step.kind, step.job.phase) {
        _ if step.is_mended => "succeeded in a retry",
        (StepKind::End, Some(JobPhase::Blocked)) => "runs when its job ends",
        (StepKind::Failure, Some(JobPhase::Blocked)) => "runs if its job fails",
        (StepKind::Undo, Some(JobPhase::Blocked)) => "runs if its job does not succeed",
        (StepKind::Local, Some(JobPhase::Blocked)) => "has begun in the process of its job",
        (StepKind::Local, _) => {
            return format!("in the process of its job, {}", describe(&step.job, step.cost.as_deref()));
        }
        _ => return describe(&step.job, step.cost.as_deref()),
    };
    format!("{words}, job {}", step.job.id)
}

fn describe(job: &JobSummary, cost: Option<&Cost>) -> String {
    let mut words = vec![stands(job.phase, job.state)];
    words.extend(job.exit_code.filter(|code| *code != 0).map(|code| format!("exit code {code}")));
    words.extend(job.tasks.map(|tasks| format!("{} of {} tasks succeeded", tasks.succeeded, tasks.all())));
    // An array has no start time of its own.
    let started_ms = job.started_ms.or(job.tasks.map(|_| job.submitted_ms));
    match (started_ms, job.ended_ms) {
        (Some(_), Some(_)) => words.push(format!("took {}", took(started_ms, job.ended_ms))),
        (Some(started_ms), None) => words.push(format!("started {}", date(started_ms))),
        (None, _) => {}
    }
    words.extend(cost.map(|cost| format!("cost {}", cost.amount.shown())));
    format!("{}, job {}", words.join(", "), job.id)
}
