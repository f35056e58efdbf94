//! Questions: steps that run nothing, and end when a person answers, an event comes, or their time is up.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{JobId, RequestId};
use crate::kept_event::EventTopic;
use crate::payload::Payload;

/// The only answer to a job that sleeps. It wakes it before its time.
pub const AWAKE: &str = "now";
/// The answer for a job with `restart` set to `never` that may have run: it has done its work.
pub const DONE: &str = "done";
/// The other answer for such a job: it has not done its work, and runs again.
pub const NOT_DONE: &str = "not-done";

/// What a step asks, if it runs nothing. The text is the command of its job, and the details are its standard input.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename = "StepQuestion")]
#[schemars(rename = "Question")]
pub struct Question {
    /// The answers that are allowed, at most `limits::ANSWERS_MAX`. Default: any.
    pub answers: Vec<String>,
    /// Milliseconds after which the question expires. Default: it never expires.
    pub within_ms: Option<u64>,
    /// The default answer, which is used when the question expires. Without one, the step fails.
    pub otherwise: Option<String>,
    /// Names of the tokens whose holders may answer. Default: any caller that may submit jobs.
    pub answered_by: Vec<String>,
    /// The event that answers it, with its input as JSON. No person can then. Default: none.
    pub event: Option<EventTopic>,
}

/// An answer to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerQuestion {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The question, or a job below which exactly one question is open.
    pub job: JobId,
    /// At most `limits::ANSWER_BYTES_MAX`.
    pub answer: String,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// The recorded answer to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QuestionAnswered {
    /// The job that the request has named.
    pub job_id: JobId,
    /// Its answer.
    pub answer: String,
}

/// A job that is a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QuestionView {
    /// The allowed answers. Empty if any answer is allowed.
    pub answers: Vec<String>,
    /// When the question expires.
    pub until_ms: Option<u64>,
    /// The default answer, which is used when the question expires.
    pub otherwise: Option<String>,
    /// Names of the tokens whose holders may answer. Empty: any caller that may submit jobs.
    pub answered_by: Vec<String>,
    /// The details that were given with the question.
    pub details: Option<Payload>,
    /// The answer, if there is one.
    pub answer: Option<String>,
    /// Who gave it: a name, or the fingerprint of a key. None if it is the default answer.
    #[serde(default)]
    pub answer_by: Option<String>,
    /// The event that answers it, if no person does.
    #[serde(default)]
    pub event: Option<EventTopic>,
    /// The event that has answered it.
    #[serde(default)]
    pub received: Option<ReceivedEvent>,
}

/// When the event that a step has got was published. In a race, the earlier event wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReceivedEvent {
    /// The time, in milliseconds since 1970.
    pub at_ms: u64,
    /// Its number among the events of its team.
    pub number: u64,
}
