//! Reads the input for a job from an argument, a file or standard input. It is read to its end before the job is submitted.

use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::time::Duration;

use quorla_client::limits::STDIN_BYTES_MAX;
use quorla_client::{bounded, text};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde::de::IgnoredAny;
use tokio::io::AsyncReadExt as _;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;

/// If the input has not ended by then, it may never end, for example in a command started by cron or ssh.
const QUIET: Duration = Duration::from_secs(3);

/// Bytes of the input of a job or call. It is held in memory, and uploaded as a file set if the ledger has no room for it.
const LARGE_INPUT_BYTES_MAX: usize = 128 * 1024 * 1024;

const IGNORED: &str = "standard input is not passed on";

/// The default of an input that must be JSON.
pub(super) const NOTHING: &[u8] = b"null";

/// Reads what an argument stands for: its own text, `@FILE`, or `-` for standard input.
pub(crate) async fn given(argument: Option<&str>, output: &Output) -> Result<Option<Vec<u8>>, Fault> {
    given_within(argument, STDIN_BYTES_MAX, output).await
}

/// As [`given`], for an input that may be large.
pub(crate) async fn large(argument: Option<&str>, output: &Output) -> Result<Option<Vec<u8>>, Fault> {
    given_within(argument, LARGE_INPUT_BYTES_MAX, output).await
}

async fn given_within(argument: Option<&str>, bytes_max: usize, output: &Output) -> Result<Option<Vec<u8>>, Fault> {
    let Some(argument) = argument else {
        warn_if_piped("to use it, write - as the input", output);
        return Ok(None);
    };
    Ok(Some(match argument.strip_prefix('@') {
        None if argument == "-" => read_within(bytes_max, output, None).await?,
        None => argument.as_bytes().to_vec(),
        Some(path) => bounded::read_file(path, bytes_max).map_err(|error| match error.kind() {
            std::io::ErrorKind::FileTooLarge => too_large(bytes_max),
            _ => Fault::other(format!("read the input in {path}"), error)
                .hint("Check the path, or write - for standard input."),
        })?,
    }))
}

/// As [`given`], for an input that must be JSON. `attempt` describes the command in error messages.
pub(crate) async fn json(attempt: &str, argument: Option<&str>, output: &Output) -> Result<Vec<u8>, Fault> {
    checked_json(attempt, given(argument, output).await?.as_deref().unwrap_or(NOTHING))
}

/// As [`json`], for the input of a call, which may be large.
pub(super) async fn large_json(attempt: &str, argument: Option<&str>, output: &Output) -> Result<Vec<u8>, Fault> {
    checked_json(attempt, large(argument, output).await?.as_deref().unwrap_or(NOTHING))
}

/// Checks that the input is JSON, so that a typing mistake is reported at once and costs no attempt.
pub(crate) fn checked_json(attempt: &str, input: &[u8]) -> Result<Vec<u8>, Fault> {
    let refuse = |reason: String| Fault::usage(format!("{attempt}: its input is not JSON: {reason}"));
    let text = text::decode(input).map_err(|error| refuse(error.to_string()))?;
    match serde_json::from_str::<IgnoredAny>(&text) {
        Ok(_) => Ok(text.into_bytes()),
        Err(error) => Err(refuse(error.to_string()).hint(
            "Put the JSON, with its own double quotes, into single quotes for the shell: '{\"width\": 64}', '\"text\"'",
        )),
    }
}

/// Reads all of the input of a job. If it stays open, says what the command is waiting for, and `around`, which is how to avoid
/// that.
pub(super) async fn read_large(output: &Output, around: Option<&str>) -> Result<Vec<u8>, Fault> {
    read_within(LARGE_INPUT_BYTES_MAX, output, around).await
}

async fn read_within(bytes_max: usize, output: &Output, around: Option<&str>) -> Result<Vec<u8>, Fault> {
    tokio::select! {
        biased;
        read = read_to_end(bytes_max) => read,
        never = tell(output, around) => match never {},
    }
}

/// Reads the input if `--stdin` was given. Otherwise warns if something is piped or redirected into this command alone.
pub(super) async fn if_asked(is_asked: bool, what: &str, output: &Output) -> Result<Vec<u8>, Fault> {
    if is_asked {
        return read_large(output, None).await;
    }
    if is_piped() {
        output.say(format!("quorla: {what}: {IGNORED}; add --stdin for that"));
    }
    Ok(Vec::new())
}

/// For a command that does not read its standard input.
pub(crate) fn warn_if_piped(advice: &str, output: &Output) {
    if is_piped() {
        output.say(format!("quorla: {IGNORED}; {advice}"));
    }
}

/// Whether something is piped or redirected into this command alone.
fn is_piped() -> bool {
    let parent = std::fs::metadata(format!("/proc/{}/fd/0", std::os::unix::process::parent_id()));
    let (Ok(own), Ok(parent)) = (std::fs::metadata("/proc/self/fd/0"), parent) else { return false };
    let has_content = if own.file_type().is_fifo() { !has_ended() } else { own.is_file() && own.len() > 0 };
    // Input that is shared with the parent script, as in `while read` loops, is not meant for this command.
    has_content && (own.dev(), own.ino()) != (parent.dev(), parent.ino())
}

/// Whether the pipe is empty and closed, as cron leaves it.
fn has_ended() -> bool {
    let mut pipe = [PollFd::from_borrowed_fd(rustix::stdio::stdin(), PollFlags::IN)];
    poll(&mut pipe, Some(&Timespec::default())).is_ok() && pipe[0].revents() == PollFlags::HUP
}

/// Reads to the end, but no more than `bytes_max`.
async fn read_to_end(bytes_max: usize) -> Result<Vec<u8>, Fault> {
    let bound = u64::try_from(bytes_max).expect("the bound of standard input fits 64 bits");
    let mut bytes = Vec::new();
    let mut stdin = tokio::io::stdin().take(bound + 1);
    stdin.read_to_end(&mut bytes).await.map_err(|error| Fault::other("read standard input", error))?;
    if bytes.len() > bytes_max {
        return Err(too_large(bytes_max));
    }
    Ok(bytes)
}

fn too_large(bytes_max: usize) -> Fault {
    let message = format!("read the input: stdin bytes exceed the bound of {bytes_max}");
    Fault::new(Exit::LIMITED, "limit_exceeded", message)
        .hint("Put the input into a file, and send that: --files FILE for a job, or quorla file put FILE --name NAME.")
}

async fn tell(output: &Output, around: Option<&str>) -> ! {
    tokio::time::sleep(QUIET).await;
    let around = around.map_or_default(|around| format!("; {around}"));
    output.say(format!("quorla: reading standard input to its end, before the job is submitted{around}"));
    std::future::pending().await
}
