//! `quorla array`: one file per verb.

mod cancel;
mod items;
mod pace;
mod retry;
mod status;
mod submit;
mod wait;

use clap::Subcommand;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::job;
use crate::output::Output;
use crate::session::Session;

#[derive(Debug, Subcommand)]
pub(crate) enum ArrayCommand {
    /// Submit one command as many tasks; `{}` in it stands for each task's index or item
    #[command(after_help = submit::EXAMPLES)]
    Submit(Box<submit::Submit>),
    /// Show the progress of an array
    #[command(
        after_help = "Examples:\n  quorla array status last --watch\n  quorla job list --array last --state failed\n\n\
                      --watch also stops when the array has ended."
    )]
    Status(status::Status),
    /// Cancel an array: waiting tasks end at once, running ones are stopped
    #[command(after_help = "Example:\n  quorla array cancel g7k2 --reason 'wrong input'")]
    Cancel(cancel::Cancel),
    /// Pause an array: running tasks continue, and no new one starts
    #[command(after_help = "Example:\n  quorla array pause g7k2 --reason 'the disk is full'")]
    Pause(job::pause::Pause),
    /// Resume a paused array
    #[command(after_help = "Example:\n  quorla array resume g7k2")]
    Resume(job::pause::Resume),
    /// Repeat the tasks of an ended array that did not succeed, as a new array
    #[command(after_help = "Example:\n  quorla array retry last --wait")]
    Retry(retry::Retry),
}

/// The number of tasks with its noun: `1 task`, `3 tasks`.
fn counted(tasks: u64) -> String {
    if tasks == 1 { "1 task".to_owned() } else { format!("{tasks} tasks") }
}

pub(crate) async fn run(command: ArrayCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    match command {
        ArrayCommand::Submit(submit) => submit::run(*submit, session, output).await,
        ArrayCommand::Status(status) => status::run(&status, session, output).await,
        ArrayCommand::Cancel(cancel) => cancel::run(cancel, session, output).await,
        ArrayCommand::Pause(pause) => job::pause::pause(pause, session, output).await,
        ArrayCommand::Resume(resume) => job::pause::resume(resume, session, output).await,
        ArrayCommand::Retry(retry) => retry::run(retry, session, output).await,
    }
}
