//! `quorla job`, with one file per subcommand, and `quorla call`.

pub(crate) mod advice;
pub(crate) mod after;
mod bulk;
pub(crate) mod call;
pub(crate) mod cancel;
mod defaults;
mod each;
mod exec;
mod explain;
mod export;
pub(crate) mod filters;
mod from_file;
mod graph;
pub(crate) mod here;
pub(crate) mod history;
pub(crate) mod input;
mod limits;
mod list;
pub(crate) mod logs;
pub(crate) mod moment;
mod one_run;
pub(crate) mod outcome;
pub(crate) mod pause;
mod printing;
pub(crate) mod question;
pub(crate) mod request;
mod retry;
pub(crate) mod rows;
mod run;
mod sandbox;
mod search;
pub(crate) mod show;
pub(crate) mod step;
mod stuck;
mod submit;
pub(crate) mod terms;
mod tree;
mod trial;
mod url;
mod value;
pub(crate) mod wait;
mod waiting;
pub(crate) mod which;

use clap::Subcommand;
use quorla_client::ValuePart;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;
use crate::session::Session;
use crate::terminal::{attach, replay};
use which::{ArchivableJobSelector, JobSelector};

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
    /// Find a text in the names, errors, inputs, results and output of jobs
    #[command(alias = "grep", after_help = search::EXAMPLES)]
    Search(search::Search),
    /// Show one job in full
    #[command(aliases = ["show", "get", "status"])]
    #[command(after_help = "Examples:\n  quorla job info last\n  quorla job info 3f2k -o yaml\n  \
                      quorla job info nightly --archive\n\n\
                      Environment variables are shown in plain text: pass secrets in files that only the job may read.")]
    Info {
        #[command(flatten)]
        which: ArchivableJobSelector,
        /// Print only its input, as `quorla job input` does
        #[arg(long)]
        input: bool,
    },
    /// Print the input of a job or step
    #[command(after_help = value::INPUT_EXAMPLES)]
    Input(ArchivableJobSelector),
    /// Print the result of a job or step that has succeeded
    #[command(after_help = value::RESULT_EXAMPLES)]
    Result(ArchivableJobSelector),
    /// Print a job with the inputs and results of its steps, for a test that replays it
    #[command(after_help = export::EXAMPLES)]
    Export(JobSelector),
    /// Run past calls again without effects, on today's code or another model, and report what differs
    #[command(after_help = trial::EXAMPLES)]
    Trial(trial::Trial),
    /// Explain why a job does not run yet, where it runs, or how it ended
    #[command(after_help = explain::EXAMPLES)]
    Explain(JobSelector),
    /// Wait until jobs have ended; the exit code (0, 10, 11 or 12) is that of the first one that did not succeed
    #[command(after_help = "Examples:\n  quorla job wait last --timeout 30s || echo it did not succeed\n  \
                      quorla job wait 3f2k 9c1d")]
    Wait(wait::Wait),
    /// Print a job's output; -f follows it
    #[command(after_help = logs::EXAMPLES)]
    Logs(logs::Logs),
    /// Print a URL with which a browser follows one job, without a token
    #[command(after_help = url::EXAMPLES)]
    Url(url::Url),
    /// Attach to a session: a job that was started with --tty
    #[command(after_help = attach::EXAMPLES)]
    Attach(attach::Attach),
    /// Run a command inside a running job, and exit with its exit code
    #[command(after_help = exec::EXAMPLES)]
    Exec(exec::ExecArguments),
    /// Play the recording of a session
    #[command(after_help = replay::EXAMPLES)]
    Replay(replay::Replay),
    /// Cancel jobs, by their ids or with the filters of `job list`
    #[command(aliases = ["stop", "kill"])]
    #[command(after_help = "Examples:\n  quorla job cancel 3f2k --reason 'wrong input'\n  \
        quorla job cancel --queue imports --label customer=acme --dry-run\n\n\
        Filters match whole jobs, never steps, and none that is cancelled already.\n\n\
        Steps with `when = \"end\"` and undos still run, and a running step with an undo may finish first. A second cancel stops \
        them, too. Cancelling an undo that has failed removes it from `quorla job list --stuck`.")]
    Cancel(cancel::Cancel),
    /// Run ended jobs again, each as a new job
    #[command(after_help = retry::EXAMPLES)]
    Retry(retry::Retry),
    /// Erase ended jobs, with their steps, output and files
    #[command(after_help = crate::erasure::DELETE_EXAMPLES)]
    Delete(crate::erasure::Delete),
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
    History(JobSelector),
}

pub(crate) async fn run(command: JobCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    match command {
        JobCommand::Run(run) => run::run(run, session, output).await,
        JobCommand::Submit(submit) => submit::run(submit, session, output).await,
        JobCommand::List(list) => list::run(list, session, output).await,
        JobCommand::Info { which, input: false } => show::run(&which, session, output).await,
        JobCommand::Search(search) => search::run(search, session, output).await,
        JobCommand::Input(which) | JobCommand::Info { which, input: true } => {
            value::run(&which, ValuePart::Input, session, output).await
        }
        JobCommand::Result(which) => value::run(&which, ValuePart::Result, session, output).await,
        JobCommand::Explain(which) => explain::run(&which, session, output).await,
        JobCommand::Export(which) => export::run(&which, session, output).await,
        JobCommand::Trial(trial) => trial::run(trial, session, output).await,
        JobCommand::Wait(wait) => wait::run(&wait, session, output).await,
        JobCommand::Logs(logs) => logs::run(&logs, session, output).await,
        JobCommand::Url(url) => url::run(url, session, output).await,
        JobCommand::Attach(attach) => attach::run(&attach, session, output).await,
        JobCommand::Exec(exec) => exec::run(exec, session, output).await,
        JobCommand::Replay(replay) => replay::run(&replay, session, output).await,
        JobCommand::Cancel(cancel) => cancel::run(cancel, session, output).await,
        JobCommand::Retry(retry) => retry::run(retry, session, output).await,
        JobCommand::Delete(delete) => crate::erasure::delete(delete, session, output).await,
        JobCommand::Pause(pause) => pause::pause(pause, session, output).await,
        JobCommand::Resume(resume) => pause::resume(resume, session, output).await,
        JobCommand::Answer(answer) => question::answer(answer, session, output).await,
        JobCommand::History(which) => history::run(&which, session, output).await,
    }
}
