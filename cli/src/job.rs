//! `quorla job`, with one file per subcommand, and `quorla call`.

pub(crate) mod advice;
mod after;
pub(crate) mod call;
mod cancel;
mod defaults;
mod duration;
mod each;
mod explain;
mod from_file;
mod graph;
mod here;
mod history;
pub(crate) mod input;
mod limits;
mod list;
mod logs;
mod moment;
pub(crate) mod pause;
mod printing;
pub(crate) mod question;
mod request;
mod retry;
mod rows;
mod run;
mod show;
pub(crate) mod step;
mod stuck;
mod submit;
mod terms;
mod tree;
mod wait;
mod waiting;

use clap::{Args, Subcommand};
use quorla_client::JobId;
use serde_json::Value;

pub(crate) use after::AfterFlags;
pub(crate) use duration::{bytes, cpu_milli, label, memory_bytes, span_ms};
pub(crate) use here::is_place;
pub(crate) use history::detail;
pub(crate) use logs::KEEP_MORE;
pub(crate) use request::{RequestFlags, RestartName, SignalName, backoff, key};
pub(crate) use rows::{ended, page, state, took};
pub(crate) use run::{explain as explain_end, passes_by_waiting};
pub(crate) use show::held;
pub(crate) use wait::accepted;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table};
use crate::session::Session;
use crate::terminal::{attach, replay};

#[derive(Debug, Subcommand)]
pub(crate) enum JobCommand {
    /// Run a command as a job, print its output, and exit with its exit code
    #[command(after_help = run::EXAMPLES)]
    Run(run::Run),
    /// Submit jobs and return once they are accepted
    #[command(after_help = submit::EXAMPLES)]
    Submit(submit::Submit),
    /// List jobs, newest first, by state, queue, label, name, time or node
    #[command(after_help = list::EXAMPLES)]
    List(list::List),
    /// Show one job in full
    #[command(aliases = ["show", "get", "status"])]
    #[command(after_help = "Examples:\n  quorla job info last\n  quorla job info 3f2k -o yaml\n\n\
                      Environment variables are shown in plain text: pass secrets in files that only the job may read.")]
    Info(Which),
    /// Explain why a job does not run yet, where it runs, or how it ended
    #[command(after_help = explain::EXAMPLES)]
    Explain(Which),
    /// Wait until jobs have ended; the exit code (0, 10, 11 or 12) is that of the first one that did not succeed
    #[command(after_help = "Examples:\n  quorla job wait last --timeout 30s || echo it did not succeed\n  \
                      quorla job wait 3f2k 9c1d")]
    Wait(wait::Wait),
    /// Print a job's output; -f follows it
    #[command(after_help = logs::EXAMPLES)]
    Logs(logs::Logs),
    /// Attach to a session: a job that was started with --tty
    #[command(after_help = attach::EXAMPLES)]
    Attach(attach::Attach),
    /// Play the recording of a session
    #[command(after_help = replay::EXAMPLES)]
    Replay(replay::Replay),
    /// Cancel jobs
    #[command(aliases = ["stop", "kill"])]
    #[command(after_help = "Example:\n  quorla job cancel 3f2k --reason 'wrong input'\n\n\
        In a run of a definition, steps with `when = \"end\"` still run. A second cancel stops them, too.")]
    Cancel(cancel::Cancel),
    /// Run an ended job again, as a new job
    #[command(after_help = retry::EXAMPLES)]
    Retry(retry::Retry),
    /// Pause jobs: they do not start until they are resumed
    #[command(after_help = pause::EXAMPLES)]
    Pause(pause::Pause),
    /// Resume paused jobs
    #[command(after_help = "Example:\n  quorla job resume 3f2k")]
    Resume(pause::Resume),
    /// Answer the question that a job asks
    #[command(after_help = question::ANSWER_EXAMPLES)]
    Answer(question::Answer),
    /// Show a job's attempts and events
    #[command(after_help = "Example:\n  quorla job history last -o jsonl")]
    History(Which),
}

/// One job.
#[derive(Debug, Args)]
pub(crate) struct Which {
    /// Id of the job, a unique prefix of it, its name, or `last`
    #[arg(value_name = "JOB")]
    pub(crate) job: String,
}

pub(crate) async fn run(command: JobCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    match command {
        JobCommand::Run(run) => run::run(run, session, output).await,
        JobCommand::Submit(submit) => submit::run(submit, session, output).await,
        JobCommand::List(list) => list::run(list, session, output).await,
        JobCommand::Info(which) => show::run(&which, session, output).await,
        JobCommand::Explain(which) => explain::run(&which, session, output).await,
        JobCommand::Wait(wait) => wait::run(&wait, session, output).await,
        JobCommand::Logs(logs) => logs::run(&logs, session, output).await,
        JobCommand::Attach(attach) => attach::run(&attach, session, output).await,
        JobCommand::Replay(replay) => replay::run(&replay, session, output).await,
        JobCommand::Cancel(cancel) => cancel::run(cancel, session, output).await,
        JobCommand::Retry(retry) => retry::run(retry, session, output).await,
        JobCommand::Pause(pause) => pause::pause(pause, session, output).await,
        JobCommand::Resume(resume) => pause::resume(resume, session, output).await,
        JobCommand::Answer(answer) => question::answer(answer, session, output).await,
        JobCommand::History(which) => history::run(&which, session, output).await,
    }
}

/// The result for several jobs, each with its id, a text for people and a JSON value. A single job is not wrapped in a
/// list.
fn told(jobs: Vec<(JobId, String, Value)>, only_one: bool) -> Document {
    let mut table = Table::pairs();
    let (mut rows, mut ids) = (Vec::new(), Vec::new());
    for (job, words, row) in jobs {
        table.pair(&job.to_string(), words);
        ids.push(job.to_string());
        rows.push(row);
    }
    let json = match only_one {
        true => rows.swap_remove(0),
        false => Value::Array(rows),
    };
    Document { json, table, ids }
}
