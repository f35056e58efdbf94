//! Asks the person at the terminal before a command does something that is hard to undo.

use std::io::{BufRead as _, Read as _};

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
