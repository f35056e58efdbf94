//! `quorla job cancel`.

use clap::Args;
use quorla_client::{Client, Error, JobChange, JobId, JobState, JobView, Request, StepKind, StepView};

use super::bulk::Bulk;
use super::each::{JobChangeResult, change_each};
use super::filters::Selection;
use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::output::{Output, json};
use crate::session::Session;

#[derive(Debug, Args)]
pub(crate) struct Cancel {
    /// Ids of jobs, unique prefixes of them, their names, or `last`
    #[arg(required_unless_present = "Selection", conflicts_with = "Selection", value_name = "JOB")]
    jobs: Vec<String>,
    #[command(flatten)]
    selection: Selection,
    /// Reason, shown in the job's history
    #[arg(long)]
    reason: Option<String>,
    /// Idempotency key: a command that is repeated with the same key takes effect once; not for several ids
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Show which jobs would be cancelled, and cancel none
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(arguments: Cancel, session: &Session, output: &Output) -> Result<Exit, Fault> {
    if arguments.jobs.is_empty() {
        let Cancel { selection, reason, idempotency_key, dry_run, .. } = arguments;
        let bulk = Bulk {
            change: JobChange::Cancel { reason },
            dry_run,
            idempotency_key,
            prints: true,
            rerun_failures: false,
        };
        return bulk.run(&selection, &session.connect().await?, output).await.map(|_| Exit::OK);
    }
    if arguments.idempotency_key.is_some() && arguments.jobs.len() > 1 {
        return Err(Fault::usage("cancel jobs: an idempotency key is for one job, not for several"));
    }
    let change = async |client: &Client, job| cancel(client, job, &arguments).await;
    change_each("cancel jobs", &arguments.jobs, session, output, change).await
}

/// The state of a job or an array, if the caller could cancel it.
pub(crate) async fn check(client: &Client, job: JobId) -> Result<JobState, Error> {
    let cancel =
        quorla_client::Cancel { request_id: client.draw_request_id(), job, reason: None, idempotency_key: None };
    let view = newest(client, job).await?;
    DryRun::of(client, &Request::Cancel(cancel)).await?.changes_live_job(client, &view).await?;
    Ok(view.state)
}

/// The job that a cancel or pause of `job` applies to: an ended function may have continued as another job.
pub(super) async fn newest(client: &Client, job: JobId) -> Result<JobView, Error> {
    let mut view = client.info(job).await?;
    while let Some(next) = view.continued_as.filter(|_| view.state.is_ended()) {
        view = client.info(next).await?;
    }
    Ok(view)
}

/// The steps of a job that a cancel does not stop, in words.
async fn last_steps(client: &Client, job: JobId) -> Result<Option<&'static str>, Error> {
    let view = client.info(job).await?;
    if !view.run_steps.is_empty() {
        return Ok(Some("steps with when = \"end\""));
    }
    let cleans_up = |step: &StepView| matches!(step.kind, StepKind::End | StepKind::Undo) && !step.job.state.is_ended();
    let mut next = (view.steps > 0).then_some(0);
    while let Some(from) = next {
        let page = client.steps(job, from).await?;
        if page.steps.iter().any(cleans_up) {
            return Ok(Some("its clean-up steps"));
        }
        next = page.next;
    }
    Ok(None)
}

async fn cancel(client: &Client, job: JobId, arguments: &Cancel) -> JobChangeResult {
    if arguments.dry_run {
        let state = check(client, job).await?;
        let json = serde_json::json!({"job_id": job, "state": state, "dry_run": true});
        return Ok((job, format!("is {state}, would be cancelled"), json));
    }
    let cancelled = client.cancel_with(job, arguments.reason.clone(), arguments.idempotency_key.clone()).await?;
    let mut words = cancelled.state.to_string();
    if cancelled.job_id != job {
        words = format!("has gone on as {}, which is {words}", cancelled.job_id);
    }
    // The job is cancelled even if this look-up fails.
    if cancelled.state == JobState::Stopping
        && let Ok(Some(steps)) = last_steps(client, cancelled.job_id).await
    {
        words = format!("{words}; {steps} run unless it is cancelled twice");
    }
    Ok((job, words, json(&cancelled)))
}
