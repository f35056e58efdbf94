//! Questions: steps that run nothing, and end with the answer of a person or of time.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{JobId, RequestId};
use crate::payload::Payload;

/// The only answer to a job that sleeps. It wakes it before its time.
pub const AWAKE: &str = "now";
/// Settles a job that has `restart` set to `never`, and may have run: it has done its work.
pub const DONE: &str = "done";
/// The same: it has not, and runs again.
pub const NOT_DONE: &str = "not-done";

/// What a step asks, if it runs nothing. The text is the command of its job, and the details are its standard input.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Question {
    /// The answers that are allowed, at most `limits::ANSWERS_MAX`. Default: any.
    pub answers: Vec<String>,
    /// Milliseconds after which nobody can answer any more. Default: it can always be answered.
    pub within_ms: Option<u64>,
    /// The answer that it has then. Default: the step fails.
    pub otherwise: Option<String>,
    /// Names of the tokens whose holders may answer. Default: whoever may submit jobs.
    pub answered_by: Vec<String>,
}

/// An answer to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerQuestion {
    /// This request's id.
    pub request_id: RequestId,
    /// The job that asks.
    pub job: JobId,
    /// At most `limits::ANSWER_BYTES_MAX`.
    pub answer: String,
    /// The same key again is the same request.
    pub idempotency_key: Option<String>,
}

/// The answer that a question has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QuestionAnswered {
    /// The job that asked.
    pub job_id: JobId,
    /// Its answer.
    pub answer: String,
}

/// A job that is a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QuestionView {
    /// The answers that are allowed; none: any.
    pub answers: Vec<String>,
    /// When nobody can answer any more.
    pub until_ms: Option<u64>,
    /// The answer that it has then.
    pub otherwise: Option<String>,
    /// Names of the tokens whose holders may answer; none: whoever may submit jobs.
    pub answered_by: Vec<String>,
    /// What was said beside the question.
    pub details: Option<Payload>,
    /// The answer, if there is one.
    pub answer: Option<String>,
    /// Who gave it: a name, or the fingerprint of a key. None if it is the default answer.
    #[serde(default)]
    pub answer_by: Option<String>,
}
