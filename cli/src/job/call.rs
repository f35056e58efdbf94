//! `quorla call`: calls a function of a worker. Input and result are JSON.

use clap::Args;
use quorla_client::{Files, Function, JobRequest};
use quorla_definitions::value::function;

use super::each::told;
use super::outcome::own_failure;
use super::request::{PatienceFlags, TermFlags};
use super::run::{PrintMode, see_through};
use super::{input, submit};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::file::send::{FileFlags, Sender, check};
use crate::output::{Output, printed};
use crate::session::{Connected, Session};

pub(crate) const EXAMPLES: &str = "Examples:\n  quorla call resize '{\"image\": \"cat.png\", \"width\": 64}'\n  \
    quorla call resize@2 @request.json\n  cat words.json | quorla call count -\n  \
    quorla call review --files .\n  quorla file get last report.md\n  \
    quorla call report --no-wait --queue night --attempts 3\n\n\
    A worker is a program that connects to the cluster and offers functions: see `quorla worker list`. While no worker \
    offers the function, the call waits. Into a pipe or a file, the result is written exactly as the worker returned \
    it. Ctrl-C cancels the call. If the call failed, `quorla job logs last` shows everything that the worker reported \
    about it.\n\n\
    Exit codes are those of `quorla job run`: 0, the code that the function failed with, 124 a deadline passed, 125 \
    this command failed, 130 cancelled. `quorla job submit --function` accepts all options of a job.";

const ATTEMPT: &str = "call a function";

const FILES_HELP: &str = "Pass this directory, file, named set or job:JOB as the input, which the function gets as Files; \
    NAME= puts it into a subdirectory; repeatable";

#[derive(Debug, Args)]
#[command(mut_arg("files", |flag| flag.help(FILES_HELP).conflicts_with("input")))]
pub(crate) struct Call {
    /// Function to call; NAME@VERSION accepts that version only
    #[arg(value_name = "FUNCTION", value_parser = function)]
    function: Function,
    /// Input of the function: JSON, @FILE for a file that holds it, or - for standard input [default: null]
    #[arg(value_name = "INPUT", allow_negative_numbers = true)]
    input: Option<String>,
    /// Return once the call is accepted, and print its id for `quorla job wait` and `quorla job info`
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    files: FileFlags,
    #[command(flatten)]
    terms: TermFlags,
    #[command(flatten)]
    patience: PatienceFlags,
}

pub(crate) async fn run(call: Call, session: &Session, output: &Output) -> Result<Exit, Fault> {
    if call.no_wait {
        return submit_only(call, session, output).await.map_err(own_failure);
    }
    see_through(prepare(call, session, output), PrintMode::Result, false, session, output).await
}

async fn submit_only(call: Call, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let (connected, job) = prepare(call, session, output).await?;
    super::advice::warn(&job, output);
    let submitted = connected.client.submit(job).await?;
    connected.remember(submitted.job_id);
    printed(&output.of_submitted(), &told(vec![submit::shown(&submitted)], true), Exit::OK)
}

async fn prepare(call: Call, session: &Session, output: &Output) -> Result<(Connected, JobRequest), Fault> {
    let Call { function, input, files, terms, patience, no_wait: _ } = call;
    let mut job = of(function, input::large_json(ATTEMPT, input.as_deref(), output).await?);
    let connected = session.connect().await?;
    terms.apply(&mut job);
    patience.apply(&mut job, connected.client.server_ms())?;
    if !files.is_empty() {
        check(&job)?;
        let input = Files::from(files.joined(Sender::new(&connected, output)).await?);
        job.stdin = serde_json::to_vec(&input).expect("a digest is text in JSON").into();
    }
    Ok((connected, job))
}

/// The job that calls this function with this input.
pub(crate) fn of(function: Function, input: Vec<u8>) -> JobRequest {
    let job = JobRequest::call(function.name.as_str(), &()).expect("nothing has a form in JSON");
    let input = if input.is_empty() { input::NOTHING.to_vec() } else { input };
    JobRequest { function: Some(function), ..job.stdin(input) }
}

/// Checks that the input of a function is JSON.
pub(super) fn well_formed(input: Vec<u8>) -> Result<Vec<u8>, Fault> {
    input::checked_json(ATTEMPT, &input)
}

#[cfg(test)]
mod tests {
    use super::{Function, of, well_formed};

    #[test]
    fn an_input_is_passed_on_as_it_was_written_and_what_is_no_json_is_refused() {
        for text in ["null", " [1, 2.50]\n", "12345678901234567890123"] {
            assert_eq!(well_formed(text.into()).unwrap(), text.as_bytes());
        }
        assert_eq!(well_formed("\u{feff}[1]".into()).unwrap(), b"[1]");
        let latin1 = well_formed(b"[1,\n\"caf\xe9\"]".to_vec()).unwrap_err();
        assert!(latin1.message.contains("line 2, after \"\\\"caf\""), "{latin1:?}");
        for text in ["", "cat.png", "{} {}"] {
            assert!(well_formed(text.into()).unwrap_err().hint.unwrap().contains("quotes"), "{text}");
        }
    }

    #[test]
    fn a_function_that_is_given_nothing_gets_null() {
        let job = of(Function::named("report"), Vec::new());
        assert_eq!((job.stdin.as_bytes(), job.command.len()), (&b"null"[..], 0));
        assert_eq!(job.function, Some(Function::named("report")));
    }
}
