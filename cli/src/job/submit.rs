//! `quorla job submit`: returns once a majority of the voters has the jobs on disk, and prints their ids.

use std::path::PathBuf;

use clap::Args;
use quorla_client::{Error, Function, GraphJob, JobId, JobRequest, Submitted};
use quorla_definitions::value::function;
use serde_json::{Value, json};

use super::after::AfterFlags;
use super::defaults::Defaults;
use super::each::told;
use super::from_file::LineDefaults;
use super::request::RequestFlags;
use super::waiting::with_reason;
use super::{call, from_file, input};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::file::send::{FileFlags, Sender, check};
use crate::output::{Document, Output, Table};
use crate::session::{Connected, Session};
use crate::terminal::TtyFlags;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla job submit --working-directory /usr/bin -- du -sh .\n  \
    job=$(quorla job submit -- sh -c 'sleep 5; date'); quorla job wait $job\n  \
    quorla job submit --stdin -- wc -l < /etc/passwd\n  \
    quorla job submit --idempotency-key nightly-7 -- df -h\n  \
    quorla job submit --after last -- echo 'it has succeeded'; quorla job submit --after build:failure -- ./tell.sh\n  \
    quorla job submit --function resize --stdin --retry-on 3 --attempts 5 < request.json\n  \
    echo '{\"command\": [\"sha256sum\", \"/etc/hostname\"], \"queue\": \"hashes\"}' | quorla job submit --from-file -\n  \
    printf '{\"command\":[\"test\",\"-e\",\"%s\"]}\\n' /etc /none | quorla job submit --from-file - --wait || echo one failed\n\n\
    Fields of a JSON line: command, or function {name, version} with its input as stdin (one of them is required); name, \
    queue, priority, env, secrets, working_directory, files [{set, under}], save, workspace, workspace_files, openai, anthropic, \
    stdin, large_input, \
    input_sets, resources {cpu_milli, memory_bytes, slots}, counted_resources, limits {cpu_milli, memory_bytes, processes, open_files, \
    file_bytes, core_bytes}, run_as, sandbox, network, allow_functions, image, seccomp, constraints [{label, rule}], retry {attempts_max, \
    backoff, jitter_percent, retryable_exit_codes}, timeouts {queue_ms, attempt_ms, job_ms}, not_before_ms, kill_signal, \
    kill_grace_ms, output_tail_bytes, labels, idempotency_key, restart, key, debounce_ms, cache_ms, no_cache, budget, \
    notify, notify_secret, notify_format, notify_on, after [{job, when}], tty, explicit, traceparent, context, replace, unique, \
    ignore_trigger.\n\
    A line can wait for an earlier one: \"after\": [{\"name\": \"build\"}]. The file is then accepted as a whole, and can have \
    up to 100 jobs.\n\
    With --from-file, other flags are defaults for lines that do not set the field themselves: --run-as nobody \
    --attempts 3. With --idempotency-key KEY, the first job gets the key KEY-1, the second one KEY-2, and so on, \
    unless its line has a key of its own.\n\n\
    If the output is not a terminal and no format was chosen, it is only the ids, one per line.";

#[derive(Debug, Args)]
pub(crate) struct Submit {
    /// Submit the jobs of a JSON file, one per line or a single one; `-` reads standard input. Other flags are defaults
    /// for these jobs
    #[arg(long, value_name = "FILE", conflicts_with_all = ["command", "function", "stdin"])]
    from_file: Option<PathBuf>,
    /// Read standard input to its end, and pass it to the job [default: the job has no input]
    #[arg(long)]
    stdin: bool,
    /// Wait until the jobs have ended; the exit code is that of `quorla job wait`. Ctrl-C leaves them running
    #[arg(long)]
    wait: bool,
    /// Check the request without a cluster, and submit nothing
    #[arg(long)]
    dry_run: bool,
    /// Call this function of a worker instead of running a command; --stdin passes its input, as JSON [default: null]
    #[arg(long, value_name = "FUNCTION", value_parser = function, conflicts_with = "command")]
    function: Option<Function>,
    /// Program and its arguments
    #[arg(required_unless_present_any = ["from_file", "function", "image"], trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<String>,
    #[command(flatten)]
    after: AfterFlags,
    #[command(flatten)]
    request: RequestFlags,
    #[command(flatten)]
    tty: TtyFlags,
}

/// The jobs to submit.
struct JobsToSubmit {
    jobs: Vec<GraphJob>,
    /// The line of each job, if it is from a file.
    lines: Vec<Option<usize>>,
    /// The idempotency key of the file.
    key: Option<String>,
}

pub(super) async fn run(mut arguments: Submit, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let wait = arguments.wait;
    let after = std::mem::take(&mut arguments.after);
    let files = arguments.request.files.clone();
    let mut stdin = match arguments.from_file {
        // The file may be standard input.
        Some(_) if !arguments.stdin => Vec::new(),
        _ => input::if_asked(arguments.stdin, "job submit", output).await?,
    };
    if arguments.function.is_some() && !stdin.is_empty() {
        stdin = call::well_formed(stdin)?;
    }
    if arguments.dry_run {
        let wanted = wanted(arguments, stdin, quorla_client::clock::wall_ms())?;
        files.scans(output).await?;
        warn(&wanted.jobs, output);
        output.document(&well_formed(wanted.jobs.len()))?;
        output.say(after.dry_run_remark());
        return Ok(Exit::OK);
    }
    if arguments.from_file.is_some() && !arguments.request.has_delay() {
        // Read before connecting: a wrong file is reported at once. Only a delay needs the cluster's time.
        let wanted = wanted(arguments, stdin, 0)?;
        let connected = session.connect().await?;
        return submit(&connected, completed(wanted, &after, &files, &connected, output).await?, wait, session, output)
            .await;
    }
    let connected = session.connect().await?;
    let wanted = wanted(arguments, stdin, connected.client.server_ms())?;
    submit(&connected, completed(wanted, &after, &files, &connected, output).await?, wait, session, output).await
}

/// Gives the jobs `--after` and `--files`, unless their lines name others.
async fn completed(
    mut wanted: JobsToSubmit,
    after: &AfterFlags,
    files: &FileFlags,
    connected: &Connected,
    output: &Output,
) -> Result<JobsToSubmit, Fault> {
    let after = after.find(connected).await?;
    for wanted in wanted.jobs.iter_mut().filter(|wanted| wanted.job.after.is_empty() && wanted.after.is_empty()) {
        wanted.job.after.clone_from(&after);
    }
    files.fill(wanted.jobs.iter_mut().map(|wanted| &mut wanted.job).collect(), Sender::new(connected, output)).await?;
    Ok(wanted)
}

fn wanted(arguments: Submit, stdin: Vec<u8>, now_ms: u64) -> Result<JobsToSubmit, Fault> {
    let job = match arguments.function {
        Some(function) => call::of(function, stdin),
        None => JobRequest::new(arguments.command).stdin(stdin),
    };
    let mut job = arguments.request.apply(job, now_ms)?;
    job.tty = arguments.tty.tty();
    let Some(path) = &arguments.from_file else {
        check(&job)?;
        return Ok(JobsToSubmit { jobs: vec![GraphJob { job, after: Vec::new() }], lines: vec![None], key: None });
    };
    let key = job.idempotency_key.take();
    let lines = from_file::read(path, &LineDefaults { defaults: Defaults::of(&job), key: key.clone() })?;
    let (lines, jobs) = lines.into_iter().map(|line| (Some(line.number), line.wanted)).unzip();
    Ok(JobsToSubmit { jobs, lines, key })
}

async fn submit(
    connected: &Connected,
    wanted: JobsToSubmit,
    wait: bool,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    let JobsToSubmit { jobs, lines, key } = wanted;
    warn(&jobs, output);
    let outcomes = match lines.as_slice() {
        [None] => vec![connected.client.submit(jobs.into_iter().next().expect("there is one").job).await],
        _ if jobs.iter().any(|job| !job.after.is_empty()) => {
            let ids = connected.client.submit_graph(jobs, key).await?;
            if !wait {
                return report_graph(connected, &ids, output);
            }
            ids.into_iter().map(|job_id| Ok(Submitted { job_id, existing: false })).collect()
        }
        _ => connected.client.submit_many(jobs.into_iter().map(|wanted| wanted.job)).await,
    };
    if let Some(last) = outcomes.iter().rev().find_map(|outcome| outcome.as_ref().ok()) {
        connected.remember(last.job_id);
    }
    let accepted = outcomes.iter().flatten().map(|submitted| submitted.job_id).collect::<Vec<_>>();
    if !wait || accepted.len() < lines.len() {
        return report(&lines, outcomes, output);
    }
    output.say(format!("accepted: {}", many(accepted.len())));
    let ended = super::wait::until_ended(&connected.client, &accepted, None, output);
    let waited = session.patiently(&format!("wait for {}", many(accepted.len())), ended).await;
    match accepted.as_slice() {
        [job] => with_reason(&connected.client, *job, waited).await,
        _ => waited,
    }
}

/// Prints the warnings of the first job that has some, because the lines of a file are mostly alike.
fn warn(jobs: &[GraphJob], output: &Output) {
    if let Some(wanted) = jobs.iter().find(|wanted| !wanted.job.warnings().is_empty()).or(jobs.first()) {
        super::advice::warn(&wanted.job, output);
    }
}

fn many(jobs: usize) -> String {
    if jobs == 1 { "1 job".to_owned() } else { format!("{jobs} jobs") }
}

fn report(lines: &[Option<usize>], outcomes: Vec<Result<Submitted, Error>>, output: &Output) -> Result<Exit, Fault> {
    let mut accepted = Vec::new();
    let mut failed = Vec::new();
    for (line, outcome) in lines.iter().zip(outcomes) {
        match outcome {
            Ok(submitted) => accepted.push(submitted),
            Err(error) => failed.push((line.map(|line| format!("line {line}")), Fault::from(error))),
        }
    }
    if !accepted.is_empty() {
        output.of_submitted().document(&told(accepted.iter().map(shown).collect(), lines == [None]))?;
    }
    Fault::of_many("submit jobs", lines.len(), failed).map_or(Ok(Exit::OK), Err)
}

/// The cluster does not say whether a graph existed before, so this leaves out `existing`.
fn report_graph(connected: &Connected, ids: &[JobId], output: &Output) -> Result<Exit, Fault> {
    if let Some(last) = ids.last() {
        connected.remember(*last);
    }
    let jobs = ids.iter().map(|id| (*id, "accepted".to_owned(), json!({"job_id": id})));
    output.of_submitted().document(&told(jobs.collect(), false)).map(|()| Exit::OK)
}

fn well_formed(jobs: usize) -> Document {
    let mut table = Table::pairs();
    table.pair("well-formed jobs", jobs.to_string());
    Document { json: json!({"well_formed": jobs}), table, ids: Vec::new() }
}

/// The result for one job: its id, a text for people and a JSON value.
pub(super) fn shown(submitted: &Submitted) -> (JobId, String, Value) {
    let words = if submitted.existing { "existing" } else { "accepted" };
    let json = json!({"job_id": submitted.job_id, "existing": submitted.existing});
    (submitted.job_id, words.to_owned(), json)
}
