//! The order in which a program has seen its steps end, so that its races have the same winners when it begins again.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::JobId;

/// Appends to the order of a job's steps: a text that only the program's library reads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordOrder {
    /// The job that requested the steps.
    pub requester: JobId,
    /// The fence of its attempt.
    pub fence: u64,
    /// The length of the order before this text. What is there already is not appended again.
    pub offset: u32,
    /// ASCII, at most `limits::ORDER_APPENDED_BYTES_MAX`.
    pub text: String,
    /// Steps that have lost a race, and are cancelled; at most `limits::LOSERS_MAX`.
    pub cancel: Vec<JobId>,
    /// Has no effect: the order is always recorded.
    pub required: bool,
    /// Steps whose failures the program has acted on, so that they don't run again; at most `limits::LOSERS_MAX`.
    #[serde(default)]
    pub keep: Vec<JobId>,
}

/// The result of [`RecordOrder`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OrderRecorded {
    /// Whether the order is recorded: always true.
    pub recorded: bool,
}
