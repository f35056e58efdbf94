//! `quorla job trial`: chooses past calls, starts their trial, and prints its report.

use clap::Args;
use quorla_client::{
    Budget, Client, JobId, JobState, ListQuery, Steps, TrialOutcome, TrialPair, TrialPlan, TrialReport,
    limits::TRIAL_JOBS_MAX,
};

use super::filters::Selection;
use super::list::gather;
use super::waiting::saying_why;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::{key, label};
use crate::number::between;
use crate::output::{Document, Output, Table, json, span};
use crate::session::Session;

pub(super) const EXAMPLES: &str = "Examples:\n  \
    quorla job trial --function support --since 1d --limit 200 --model smart=cheap --budget 5\n  \
    quorla job trial --function support --label customer=acme --score judge\n  quorla job trial --report last -o json\n\n\
    The newest calls that have succeeded run again, on today's code. Requests to models are sent again. All other steps \
    get their recorded results, and a step without one ends its run. The function must allow trials.\n\n\
    The exit code is 0 if all runs pass, 10 if one does not, and 1 if one was not compared. A run passes if it has the \
    same calls and result, or with --score, if that returns true or at least 0.5.";

#[derive(Debug, Args)]
pub(crate) struct Trial {
    #[command(flatten)]
    selection: Selection,
    /// Maximum number of past calls, 1 to 1000
    #[arg(short, long, default_value_t = 100, value_parser = between(1, TRIAL_JOBS_MAX))]
    limit: u32,
    /// Send the requests for one model to another one; repeatable
    #[arg(long, value_name = "MODEL=OTHER", value_parser = label)]
    model: Vec<(String, String)>,
    /// Spending limit of all runs and scores together
    #[arg(long, value_name = "BUDGET")]
    budget: Option<Budget>,
    /// Let this function judge each pair
    #[arg(long, value_name = "FUNCTION")]
    score: Option<String>,
    /// Succeed even if some calls can't be tried, as when their state is no longer kept
    #[arg(long)]
    partial: bool,
    /// Wait for this earlier trial, and print its report
    #[arg(long, value_name = "JOB", conflicts_with_all = ["Selection", "limit", "model", "budget", "score"])]
    report: Option<String>,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Be the program of a trial's job
    #[arg(long, hide = true)]
    advance: bool,
}

pub(super) async fn run(arguments: Trial, session: &Session, output: &Output) -> Result<Exit, Fault> {
    if arguments.advance {
        let steps = Steps::from_env().await?;
        while !steps.client().advance_trial().await? {}
        return Ok(Exit::OK);
    }
    if arguments.report.is_none() && arguments.selection.query(0).function.is_none() {
        return Err(Fault::usage("start a trial: it needs a function").hint("Name one with --function."));
    }
    arguments.selection.check("start a trial")?;
    let connected = session.connect().await?;
    let client = &connected.client;
    let job = match &arguments.report {
        Some(text) => connected.job(text).await?,
        None => {
            let job = start(client, &arguments, output).await?;
            connected.remember(job);
            job
        }
    };
    let is_no_trial = || Fault::usage(format!("report on a trial: job {job} is no trial"));
    client.trial_report(job, None).await?.ok_or_else(is_no_trial)?;
    let ended = saying_why(client, output, job, client.wait(job, None)).await?;
    let report = client.trial_report(job, None).await?.ok_or_else(is_no_trial)?;
    output.document(&document(&report))?;
    if ended.state != JobState::Succeeded {
        output.say(format!("quorla: the trial has not succeeded: {}", ended.reason.unwrap_or_default()));
    }
    output.say(format!("quorla: {}", report.summary()));
    output.say(format!("quorla: {}", report.totals(span)));
    if !arguments.partial && report.pairs.iter().any(|pair| pair.outcome == TrialOutcome::NotTried) {
        output.say("quorla: some calls were not tried; to accept that, add --partial");
    }
    Ok(exit(&report, arguments.partial))
}

async fn start(client: &Client, arguments: &Trial, output: &Output) -> Result<JobId, Fault> {
    let mut query: ListQuery = arguments.selection.query(client.server_ms());
    if query.states.is_empty() {
        query.states.push(JobState::Succeeded);
    }
    let (page, _) = gather(client, query, arguments.limit).await?;
    let jobs: Vec<JobId> = page.jobs.iter().map(|job| job.id).filter(|job| job.is_plain()).collect();
    let count = jobs.len();
    if count == 0 {
        return Err(Fault::new(Exit::NOT_FOUND, "not_found", "start a trial: no call matches")
            .hint("`quorla job list` takes the same filters."));
    }
    let plan = TrialPlan { jobs, models: arguments.model.iter().cloned().collect(), score: arguments.score.clone() };
    let job = client.start_trial(plan, arguments.budget, arguments.idempotency_key.clone()).await?.job_id;
    output.say(format!("job {job}: trial of {count} past {}", if count == 1 { "call" } else { "calls" }));
    Ok(job)
}

fn exit(report: &TrialReport, is_partial: bool) -> Exit {
    let counts = |pair: &&TrialPair| !is_partial || pair.outcome != TrialOutcome::NotTried;
    let verdicts: Vec<Option<bool>> = report.pairs.iter().filter(counts).map(|pair| report.passes(pair)).collect();
    if verdicts.contains(&Some(false)) {
        Exit::JOB_FAILED
    } else if verdicts.is_empty() || verdicts.contains(&None) {
        Exit::OTHER
    } else {
        Exit::OK
    }
}

/// The table and the ids have only the pairs that don't pass.
fn document(report: &TrialReport) -> Document {
    let listed = || report.pairs.iter().filter(|pair| report.passes(pair) != Some(true));
    let mut table = Table::new(["JOB", "RUN", "OUTCOME", "DETAIL"]);
    for pair in listed() {
        let run = pair.run.map_or_default(|run| run.short());
        table.row([pair.job.short(), run, pair.outcome.words().to_owned(), pair.detail.clone().unwrap_or_default()]);
    }
    if report.score.is_some() {
        table.column("SCORE", listed().map(|pair| pair.score().unwrap_or_default()));
    }
    Document { json: json(report), table, ids: listed().map(|pair| pair.job.to_string()).collect() }
}
