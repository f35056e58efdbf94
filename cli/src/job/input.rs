//! Reads the input for a job from an argument, a file or standard input. It is read to its end before the job is submitted.

use std::convert::Infallible;
use std::time::Duration;

use quorla_client::limits::STDIN_BYTES_MAX;
use quorla_client::text;
use serde::de::IgnoredAny;
use tokio::io::AsyncReadExt as _;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;

/// If the input has not ended by then, it may never end, for example in a command started by cron or ssh.
const QUIET: Duration = Duration::from_secs(3);

/// The default of an input that must be JSON.
pub(super) const NOTHING: &[u8] = b"null";

/// Reads what an argument stands for: its own text, `@FILE`, or `-` for standard input.
pub(crate) async fn given(argument: Option<&str>, output: &Output) -> Result<Option<Vec<u8>>, Fault> {
    let Some(argument) = argument else { return Ok(None) };
    Ok(Some(match argument.strip_prefix('@') {
        None if argument == "-" => read(output, None).await?,
        None => argument.as_bytes().to_vec(),
        Some(path) => std::fs::read(path).map_err(|error| {
            Fault::other(format!("read the input in {path}"), error)
                .hint("Check the path, or write - for standard input.")
        })?,
    }))
}

/// As [`given`], for an input that must be JSON. `attempt` describes the command in error messages.
pub(crate) async fn json(attempt: &str, argument: Option<&str>, output: &Output) -> Result<Vec<u8>, Fault> {
    checked_json(attempt, given(argument, output).await?.as_deref().unwrap_or(NOTHING))
}

/// Checks that the input is JSON, so that a typing mistake is reported at once and costs no attempt.
pub(super) fn checked_json(attempt: &str, input: &[u8]) -> Result<Vec<u8>, Fault> {
    let refuse = |reason| Fault::usage(format!("{attempt}: its input is not JSON: {reason}"));
    let text = text::whole(input).map_err(refuse)?;
    match serde_json::from_str::<IgnoredAny>(text) {
        Ok(_) => Ok(text.as_bytes().to_vec()),
        Err(error) => Err(refuse(error.to_string()).hint(
            "Put the JSON, with its own double quotes, into single quotes for the shell: '{\"width\": 64}', '\"text\"'",
        )),
    }
}

/// Reads all of the input. If it stays open, says what the command is waiting for, and `around`, which is how to avoid
/// that.
pub(super) async fn read(output: &Output, around: Option<&str>) -> Result<Vec<u8>, Fault> {
    tokio::select! {
        biased;
        read = read_to_end() => read,
        never = tell(output, around) => match never {},
    }
}

/// Reads to the end, but no more than the maximum size of a job's input.
async fn read_to_end() -> Result<Vec<u8>, Fault> {
    let bound = u64::try_from(STDIN_BYTES_MAX).expect("the bound of standard input fits 64 bits");
    let mut bytes = Vec::new();
    let mut stdin = tokio::io::stdin().take(bound + 1);
    stdin.read_to_end(&mut bytes).await.map_err(|error| Fault::other("read standard input", error))?;
    if bytes.len() > STDIN_BYTES_MAX {
        let message = format!("submit a job: stdin bytes exceed the bound of {STDIN_BYTES_MAX}");
        return Err(Fault::new(Exit::LIMITED, "limit_exceeded", message)
            .hint("Put the input into a file that every node can read, and pass its path to the job."));
    }
    Ok(bytes)
}

async fn tell(output: &Output, around: Option<&str>) -> Infallible {
    tokio::time::sleep(QUIET).await;
    let around = around.map_or_else(String::new, |around| format!("; {around}"));
    output.say(format!("quorla: reading standard input to its end, before the job is submitted{around}"));
    std::future::pending().await
}
