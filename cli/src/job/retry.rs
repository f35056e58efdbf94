//! `quorla job retry`: runs ended jobs again, each as a new job that refers to the old one.

use clap::Args;
use quorla_client::{
    Budget, Client, Error, ErrorCode, JobChange, JobId, JobState, JobView, Origin, Payload, Request, RetryTerms,
    StepKind, names_step,
};
use serde_json::{Value, json};

use super::bulk::Bulk;
use super::each::{JobChangeResult, told};
use super::filters::Selection;
use super::input;
use super::wait::{accepted, until_ended};
use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::output::{Output, printed};
use crate::session::{Connected, Session};

pub(super) const EXAMPLES: &str = "Examples:\n  quorla job retry last\n  \
    quorla job retry nightly --from transform --wait\n  quorla job retry nightly --latest\n  \
    quorla job retry 3f2k --from 'implement 2'\n  \
    quorla job retry 3f2k --input '{\"order\": 8}'\n  quorla job retry 3f2k --budget 2\n  \
    quorla job retry --function checkout --since 2h --rerun-failures\n  \
    quorla job retry --definition invoice --state failed --dry-run\n  quorla job retry --queue imports --since 2h\n\n\
    Filters and --definition match whole jobs that have no retry yet, oldest first; without --state, those that have \
    failed or exceeded their deadline.\n\n\
    In a run of a definition, steps and tasks that have succeeded do not run again, unless they wait for one that does, \
    or have `when = \"end\"`. A retry uses the version of the definition that the run had. With --latest, it uses the \
    current one, with the run's due time, parameters and input.\n\n\
    A program keeps the results of its steps. With --from, that step and all that it has requested later run again; \
    'implement 2' is the second step with this name. Steps with `restart = never` ask first. A step that has failed \
    runs again, unless the program has acted on that, such as with a fallback. Published events and spending pass to \
    the retry.\n\n\
    A job that --after has skipped or held back keeps that condition. Retry the job that it waits for first; its retry \
    then waits for that retry.";

#[derive(Debug, Args)]
pub(crate) struct Retry {
    /// Id of the job, a unique prefix of it, its name, or `last`
    #[arg(value_name = "JOB", required_unless_present_any = ["definition", "Selection"], conflicts_with_all = ["definition", "Selection"])]
    job: Option<String>,
    /// Retry all failed runs of this definition that have no retry yet, oldest first
    #[arg(long, value_name = "DEFINITION",
          conflicts_with_all = ["queue", "name", "label", "since", "until", "node", "function", "without_steps"])]
    definition: Option<String>,
    #[command(flatten)]
    selection: Selection,
    /// Also repeat this step and those after it, even if they have succeeded
    #[arg(long, value_name = "STEP")]
    from: Option<String>,
    /// Also repeat failed steps that the job has acted on
    #[arg(long)]
    rerun_failures: bool,
    /// Use this budget instead; what the job has spent counts toward it
    #[arg(long, value_name = "BUDGET", conflicts_with = "Selection")]
    budget: Option<Budget>,
    /// Use this input instead: text or JSON, @FILE, or - for standard input; refused if a finished step would be kept
    #[arg(long, value_name = "INPUT", allow_negative_numbers = true, conflicts_with_all = ["definition", "Selection"])]
    input: Option<String>,
    /// Use the current version of the run's definition, such as a corrected script
    #[arg(long)]
    latest: bool,
    /// Start the job even if its --after conditions are not met
    #[arg(long, conflicts_with_all = ["definition", "Selection"])]
    ignore_after: bool,
    /// Wait until the new jobs have ended; the exit code is that of `quorla job wait`. Ctrl-C leaves them running
    #[arg(long)]
    wait: bool,
    /// Show which jobs would be retried, and retry none
    #[arg(long)]
    dry_run: bool,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
}

pub(super) async fn run(arguments: Retry, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let states = states_of(&arguments.selection)?;
    if arguments.job.is_none() && arguments.definition.is_none() {
        return retry_matching(arguments, session, output).await;
    }
    let Retry { latest, ignore_after, rerun_failures, budget, wait, dry_run, .. } = arguments;
    let Retry { job, definition, from, input, idempotency_key, .. } = arguments;
    let input = input::given(input.as_deref(), output).await?.map(Payload::from);
    let terms = RetryTerms { from, input, latest, ignore_after, idempotency_key, rerun_failures, budget };
    let connected = session.connect().await?;
    let client = &connected.client;
    let Some(name) = definition else {
        let of = connected.job_to_change(&job.expect("required without --definition")).await?;
        if dry_run {
            let job = client.info(of).await?;
            check(client, &job).await?;
            // The current version may have steps that this run lacks.
            check_step(client, &job, terms.from.as_deref().filter(|_| !latest)).await?;
            warn(&job, &terms, output);
            return printed(output, &told(vec![planned(of, job.state)], true), Exit::OK);
        }
        // The retry changes the steps that it takes over.
        let former = client.info(of).await.ok();
        let retried = retry(&connected, of, terms.clone()).await?;
        former.iter().for_each(|job| warn(job, &terms, output));
        if let Some(origin) = former.and_then(|job| job.origin).filter(|_| !latest) {
            tell_of_run(client, &origin, retried.0, output).await;
        }
        return accepted(client, retried, wait, session, output).await;
    };
    let runs = not_retried(client, &name, &states).await?;
    if runs.is_empty() {
        output.say(format!("quorla: {name} has no runs left to retry; see quorla definition history {name}"));
    }
    if dry_run {
        if let Some((run, _)) = runs.first() {
            check(client, &client.info(*run).await?).await?;
        }
        return printed(output, &told(runs.iter().map(|&(run, state)| planned(run, state)).collect(), false), Exit::OK);
    }
    let mut retried = Vec::new();
    for (of, _) in runs {
        let idempotency_key = terms.idempotency_key.as_ref().map(|key| format!("{key}-{of}"));
        match retry(&connected, of, RetryTerms { idempotency_key, ..terms.clone() }).await {
            Ok(one) => retried.push(one),
            // Later runs must not overtake this one. The same command continues here.
            Err(error) => {
                output.of_submitted().document(&told(retried, false))?;
                return Err(Fault::from(error).about(of));
            }
        }
    }
    if !wait {
        return printed(&output.of_submitted(), &told(retried, false), Exit::OK);
    }
    let jobs: Vec<JobId> = retried.iter().map(|(job, ..)| *job).collect();
    output.say(format!("retried runs: {}", jobs.len()));
    session.patiently(&format!("wait for the retries of {name}"), until_ended(client, &jobs, None, output)).await
}

/// Says what the retry of a definition's job leaves as it was.
async fn tell_of_run(client: &Client, origin: &Origin, retry: JobId, output: &Output) {
    if let Ok(current) = client.definition(&origin.definition, None).await
        && current.version != origin.version
    {
        output.say(format!(
            "quorla: the retry uses version {}; for version {}, once it has ended: quorla job retry {} --latest",
            origin.version,
            current.version,
            origin.run.unwrap_or(retry).short()
        ));
    }
    if let Some(run) = origin.run {
        output.say(format!("quorla: only this step runs again; to continue its run: quorla job retry {}", run.short()));
    }
}

fn states_of(selection: &Selection) -> Result<Vec<JobState>, Fault> {
    JobChange::Retry.states(&selection.state).map_err(|error| Fault::usage(format!("retry jobs: {}", error.message)))
}

async fn retry_matching(arguments: Retry, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Retry { selection, from, latest, wait, dry_run, idempotency_key, rerun_failures, .. } = arguments;
    if from.is_some() || latest {
        let flag = if latest { "--latest" } else { "--from" };
        return Err(Fault::usage(format!("retry jobs: {flag} is for one job, or for the runs of one definition")));
    }
    let connected = session.connect().await?;
    let bulk = Bulk { change: JobChange::Retry, dry_run, idempotency_key, prints: dry_run || !wait, rerun_failures };
    let jobs = bulk.run(&selection, &connected, output).await?;
    if !wait || jobs.is_empty() {
        return Ok(Exit::OK);
    }
    session.patiently("wait for the retries", until_ended(&connected.client, &jobs, None, output)).await
}

async fn retry(connected: &Connected, of: JobId, terms: RetryTerms) -> JobChangeResult {
    let submitted = connected.client.retry_with(of, terms).await?;
    connected.remember(submitted.job_id);
    let json = json!({"job_id": submitted.job_id, "retry_of": of, "existing": submitted.existing});
    Ok((submitted.job_id, format!("retry of {of}"), json))
}

/// The runs of a definition that are in one of these states and have no retry, oldest first.
async fn not_retried(client: &Client, name: &str, states: &[JobState]) -> Result<Vec<(JobId, JobState)>, Fault> {
    let mut runs = Vec::new();
    let mut before = None;
    loop {
        let page = client.definition_history(name, before).await?;
        let wanted = page.runs.iter().filter(|run| run.retried_by.is_none() && states.contains(&run.job.state));
        runs.extend(wanted.map(|run| (run.job.id, run.job.state)));
        before = page.next;
        if before.is_none() {
            runs.reverse();
            return Ok(runs);
        }
    }
}

/// Refuses a dry run if the retry would be refused.
async fn check(client: &Client, job: &JobView) -> Result<(), Error> {
    let retry = quorla_client::Retry { job_id: client.draw_job_id(), of: job.id, idempotency_key: None };
    let checked = DryRun::of(client, &Request::Retry(retry)).await?;
    checked.covers(&job.queue, Some(&job.name))?;
    if let Some(by) = job.retried_by {
        return Err(checked.refusal(ErrorCode::InvalidRequest, &format!("it was retried already, as {by}")));
    }
    match job.state.is_ended() {
        true => Ok(()),
        false => Err(checked.refusal(ErrorCode::JobHasNotEnded, &format!("it has not ended ({})", job.state))),
    }
}

/// Warns if a retry repeats or keeps something that the user may not expect.
fn warn(job: &JobView, terms: &RetryTerms, output: &Output) {
    let has_succeeded = job.state == JobState::Succeeded;
    if let Some(key) = job.terms.as_ref().and_then(|terms| terms.key.as_ref()).filter(|_| has_succeeded)
        && job.function.is_some()
    {
        output.say(format!(
            "warning: this call has succeeded already; a retry starts from the present state of the key {key:?}, and so \
             changes it a second time (see quorla agent rollback)"
        ));
    }
    if has_succeeded && job.steps > 0 && terms.from.is_some() {
        output.say("warning: this job has succeeded, so the steps that run again are not undone first");
    }
    if !job.kept_failures.is_empty() && !terms.rerun_failures && terms.from.is_none() {
        output.say(format!(
            "warning: the job has acted on the failure of {}, so the retry gets the same failure; to run such steps again, \
             use --rerun-failures",
            job.kept_failures.join(", ")
        ));
    }
}

async fn check_step(client: &Client, job: &JobView, from: Option<&str>) -> Result<(), Fault> {
    let Some(name) = from.filter(|name| job.run_steps.iter().all(|step| step.name != *name)) else { return Ok(()) };
    let mut next = (job.steps > 0).then_some(0);
    while let Some(number) = next {
        let page = client.steps(job.id, number).await?;
        if page.steps.iter().any(|step| step.kind != StepKind::Undo && names_step(name, &step.name, step.count)) {
            return Ok(());
        }
        next = page.next;
    }
    Err(Fault::new(Exit::NOT_FOUND, "not_found", format!("retry a job: it has no step {name:?}"))
        .hint(format!("See its steps: quorla job info {}", job.id.short())))
}

fn planned(job: JobId, state: JobState) -> (JobId, String, Value) {
    (job, format!("{state}, would be retried"), json!({"job_id": job, "state": state, "dry_run": true}))
}
