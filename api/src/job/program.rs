//! The program of a job: one value that goes from the request through the ledger to the process.
//!
//! A new field belongs in [`ProgramOptions`]. This module knows nothing of queues, retries or placement.

pub mod check;
mod options;

use std::collections::BTreeMap;
use std::mem::take;

use serde::{Deserialize, Serialize};

pub use options::ProgramOptions;

use super::JobRequest;
use crate::payload::Payload;

/// What a job runs, and how.
///
/// Nodes complete the first four fields on the way: they add variables, fill in the item of a task, and make a directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Program {
    /// The executable and its arguments. For a call, the name of the function.
    pub command: Vec<String>,
    /// Environment variables, in addition to those that every job gets.
    pub env: BTreeMap<String, String>,
    /// An existing directory on the node. `None`: a fresh one, which is removed afterwards.
    pub working_directory: Option<String>,
    /// Standard input. For a call, the input of the function.
    pub stdin: Payload,
    /// All other fields. They reach the process unchanged.
    pub options: ProgramOptions,
}

impl Program {
    /// A program with this command and every default.
    #[must_use]
    pub fn new<W: Into<String>>(command: impl IntoIterator<Item = W>) -> Self {
        Self { command: command.into_iter().map(Into::into).collect(), ..Self::default() }
    }

    /// Moves the program out of a request, whose fields are flat like the keys of its JSON.
    pub fn take_from(job: &mut JobRequest) -> Self {
        Self {
            command: match &job.function {
                Some(function) => vec![function.name.clone()],
                None => take(&mut job.command),
            },
            env: take(&mut job.env),
            working_directory: job.working_directory.take(),
            stdin: take(&mut job.stdin),
            options: ProgramOptions::of(job),
        }
    }
}
