//! Asks the person at the terminal before a command does something that is hard to undo.

use std::io::{BufRead as _, IsTerminal as _, Read as _};

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;

/// A terminal delivers no longer line.
const ANSWER_BYTES_MAX: u64 = 4_096;

/// Whether the answer to this question is yes.
pub fn confirm(output: &Output, question: &str) -> Result<bool, Fault> {
    output.say(format!("{question} [y/N]"));
    let mut answer = String::new();
    let mut line = std::io::stdin().lock().take(ANSWER_BYTES_MAX);
    line.read_line(&mut answer).map_err(|error| Fault::other("read the answer", error))?;
    Ok(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}

/// Asks before data is deleted, and fails unless a person at a terminal agrees. Commands skip this with `--yes`.
pub(crate) fn confirm_deletion(output: &Output, attempted: &str, question: &str) -> Result<(), Fault> {
    if !std::io::stdin().is_terminal() {
        return Err(Fault::usage(format!("{attempted}: standard input is no terminal, so add --yes to confirm")));
    }
    if !confirm(output, &format!("quorla: this can't be undone. {question}"))? {
        let message = format!("{attempted}: it was not confirmed; nothing is erased");
        return Err(Fault::new(Exit::OTHER, "not_confirmed", message));
    }
    Ok(())
}
