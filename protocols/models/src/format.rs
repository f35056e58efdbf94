//! What differs between the formats of requests. Nothing is translated: a format only says what a request can cost, which
//! events have content, and whether an answer is complete.

mod chat;
mod messages;
mod parts;
mod plain;
mod responses;

use quorla_api::{ModelEndpoint, ModelProvider};
use serde_json::Value;

use crate::error::ModelError;
use crate::fields::Fields;

pub(crate) use parts::is_run_by_provider;

/// What a provider's chat template may add to a prompt.
const TEMPLATE_TOKENS: u64 = 64;
/// The tokens that are counted for an image, and added for other parts that are not text. Their size says little about
/// their tokens.
const MEDIA_TOKENS: u64 = 50_000;

/// The requests and answers of one endpoint.
pub(crate) trait Format: Sync {
    /// Measures a request of this many bytes, or refuses it.
    fn measure(&self, request: &Fields, bytes: u64) -> Result<Size, ModelError>;

    /// Whether a JSON object without an error is a whole answer. `results` is that of [`Size`].
    fn is_complete(&self, answer: &Fields, results: u64) -> bool;

    /// Whether the provider bills nothing for this whole answer, although it reports a usage.
    fn is_unbilled(&self, _answer: &[u8]) -> bool {
        false
    }

    /// The fields by which servers limit an answer. Each server obeys or refuses the first. Empty if there is no output.
    fn limit_fields(&self) -> &'static [&'static str] {
        &[]
    }

    /// The one of them that is added for this provider.
    fn limit_field(&self, _: &ModelProvider) -> &'static str {
        self.limit_fields()[0]
    }

    /// Fields that don't change the answer, and that clients fill with a new id in each run.
    fn incidental_fields(&self) -> &'static [&'static str] {
        &[]
    }

    /// Changes a request before it goes to a provider.
    fn prepare(&self, _request: &mut Fields) {}

    /// Begins to read a stream. `None` if the endpoint has no streams.
    fn assembly(&self, _results: u64) -> Option<Box<dyn Assembly>> {
        None
    }

    /// A whole answer as a stream. `None` if the format has no simple way to that.
    fn as_events(&self, _answer: &[u8], _with_usage: bool) -> Option<String> {
        None
    }
}

/// The events of a stream so far, as one answer.
pub(crate) trait Assembly: Send {
    fn add(&mut self, event: Value) -> EventKind;

    /// Whether the provider has said that the answer is at its end. Only its usage may still follow.
    fn is_finished(&self) -> bool;

    /// Whether the answer is whole, now that the provider has sent `[DONE]`.
    fn is_whole_at_done(&self, _has_usage: bool) -> bool {
        self.is_finished()
    }

    /// The event that clients wait for at the end, if the provider's own is not passed on.
    fn last_event(&self) -> &'static str {
        ""
    }

    /// The answer as a request without `stream` would have got it.
    fn into_answer(self: Box<Self>) -> Value;
}

/// What an event means for the try.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EventKind {
    /// It has nothing of the answer, so another provider can still take over.
    Empty,
    /// It has only the usage, which the caller gets only on request.
    Usage,
    Content,
    /// Nothing follows it.
    Last,
}

/// What decides the cost of a request, beside the limit of its output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Size {
    pub(crate) input_tokens: u64,
    /// The choices or vectors that it asks for.
    pub(crate) results: u64,
    pub(crate) sends_audio: bool,
    pub(crate) wants_audio: bool,
    /// Whether the provider works on it beyond any limit that it names, such as with tools of its own (R231).
    pub(crate) is_unbounded: bool,
    /// The ids of containers that it names (R232).
    pub(crate) containers: Vec<String>,
}

impl Size {
    pub(crate) const fn of(input_tokens: u64) -> Self {
        Self {
            input_tokens,
            results: 1,
            sends_audio: false,
            wants_audio: false,
            is_unbounded: false,
            containers: Vec::new(),
        }
    }
}

pub(crate) const fn of(endpoint: ModelEndpoint) -> &'static dyn Format {
    match endpoint {
        ModelEndpoint::Chat => &chat::Chat,
        ModelEndpoint::Embeddings => &plain::Embeddings,
        ModelEndpoint::Responses => &responses::Responses,
        ModelEndpoint::Messages => &messages::Messages,
        ModelEndpoint::CountTokens => &plain::TokenCount(&messages::Messages),
        ModelEndpoint::ResponseTokens => &plain::TokenCount(&responses::Responses),
        ModelEndpoint::Compaction => &responses::Compaction,
    }
}

/// The JSON of a field that the request must have.
fn required<'a>(request: &'a Fields, field: &str) -> Result<&'a str, ModelError> {
    request.raw(field).ok_or_else(|| ModelError::invalid(field, format!("the request needs `{field}`")))
}
