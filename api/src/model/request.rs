//! Operations on models. Programs use the HTTP routes of OpenAI or Anthropic; a node turns each of those into `Ask`, `Read` and `Leave`,
//! so that a node without the ledger can pass them on.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::ModelFormat;
use crate::cost::Price;
use crate::ids::{JobId, RequestId};
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::payload::Payload;

/// A request about models.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ModelRequest {
    /// Lists the models that the caller's team may use.
    List {
        /// Whether all nodes are asked for the health of the providers.
        with_health: bool,
        /// How fresh the answer must be.
        #[serde(default)]
        read: crate::ReadLevel,
    },
    /// Sends the beginning of a body that is too large for `Ask`.
    Send(ModelPart),
    /// Begins a request to a model. The node that is asked keeps it in memory.
    Ask(Box<AskModel>),
    /// Reads its answer.
    Read(ReadModel),
    /// Says that the caller reads no more. That cancels a request without an answer.
    Leave {
        /// The request.
        id: RequestId,
        /// Whether the caller has read all.
        has_answer: bool,
    },
    /// Shows the prompt and the answer of the request that has this job.
    Show(JobId),
}

/// A reply to a [`ModelRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ModelReply {
    /// To `List`.
    List(ModelList),
    /// To `Send`, `Ask` and `Leave`.
    Noted,
    /// To `Read`.
    Page(ModelPage),
    /// To `Show`.
    Shown(ModelTranscript),
}

/// A part of the body of a request to a model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelPart {
    /// The id that the caller has generated for this request.
    pub id: RequestId,
    /// How many bytes went before it, so that a repetition changes nothing.
    pub from: u64,
    /// At most `limits::MODEL_PART_BYTES_MAX`.
    pub bytes: Payload,
}

/// A request to a model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AskModel {
    /// The last part of its body, which is JSON in the format of the endpoint.
    pub part: ModelPart,
    /// What is asked for.
    pub endpoint: ModelEndpoint,
    /// The attempt that makes it. None: the one whose token is used, if any.
    pub attempt: Option<CallingAttempt>,
    /// How often the caller's library has sent it before.
    pub retries: u32,
    /// Labels of its job, beside those of the calling job.
    pub labels: BTreeMap<String, String>,
    /// Its parent span. `None`: the span of the calling job, if any.
    pub traceparent: Option<crate::Traceparent>,
    /// Those of its headers that [`ModelEndpoint::headers`] names.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// Set if the program's library keeps track of the request.
    #[serde(default)]
    pub step: Option<ModelStep>,
}

/// What a library says about a request to a model that it treats like any step (R150).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ModelStep {
    /// Tells it from equal requests of the same job, such as by the step that encloses it.
    pub scope: String,
    /// As in [`crate::RunStep`].
    pub fingerprint: Option<String>,
    /// Whether it is a turn of an agent. It then gets the recorded answer even if its instructions or tools have changed.
    pub is_turn: bool,
}

/// The routes that ask a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ModelEndpoint {
    /// `chat/completions`.
    Chat,
    /// `embeddings`.
    Embeddings,
    /// `responses`.
    Responses,
    /// Anthropic's `messages`.
    Messages,
    /// Anthropic's `messages/count_tokens`.
    CountTokens,
    /// `responses/input_tokens`.
    ResponseTokens,
    /// `responses/compact`.
    Compaction,
}

/// The attempt of a job that makes a request to a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CallingAttempt {
    /// The job.
    pub job: JobId,
    /// Its fence.
    pub fence: u64,
}

/// See [`ModelRequest::Read`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadModel {
    /// The request.
    pub id: RequestId,
    /// How many bytes of the answer the caller has.
    pub from: u64,
    /// Milliseconds after which the server answers, even with nothing; at most `limits::FOLLOW_MS_MAX`.
    pub timeout_ms: u64,
}

/// A part of the HTTP response to a request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelPage {
    /// None until the response has begun.
    pub head: Option<ModelHead>,
    /// The next bytes of its body, at most `limits::MODEL_PART_BYTES_MAX`.
    pub bytes: Payload,
    /// Whether nothing follows.
    pub is_last: bool,
}

/// The beginning of the HTTP response to a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelHead {
    /// The HTTP status.
    pub status: u16,
    /// Whether the body has server-sent events, and not JSON.
    pub is_stream: bool,
    /// The job of the request, if it got one.
    pub job: Option<JobId>,
    /// Whether the response was recorded earlier.
    pub replayed: bool,
    /// For an error: whether the caller's library should send the request again by itself.
    pub should_retry: bool,
    /// For an error: milliseconds until the request may succeed.
    pub retry_after_ms: Option<u64>,
}

/// What was recorded of a request to a model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelTranscript {
    /// The body of the request.
    pub prompt: Recorded,
    /// The body of the answer, also of one that was streamed. None unless the request has succeeded.
    pub answer: Option<Recorded>,
}

/// A prompt or an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recorded {
    /// In the format of its request, at most `limits::STDIN_BYTES_MAX`.
    Json(Payload),
    /// Why it can't be shown.
    Missing(NotRecorded),
}

/// Why a prompt or an answer can't be shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NotRecorded {
    /// The models were private.
    Private,
    /// It is too large.
    TooLarge,
    /// The caller lacks the permission for inputs.
    Withheld,
}

/// The models that a team may use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ModelList {
    /// Sorted by name.
    pub models: Vec<ModelView>,
    /// When they were last applied, in milliseconds since 1970.
    pub changed_ms: u64,
    /// The base URL for OpenAI's clients, at a node with the ledger.
    pub base_url: String,
}

/// A name that requests can use.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ModelView {
    /// The name.
    pub name: String,
    /// The teams that may use it; `*` stands for those that are not listed in the definition. Empty for a team's token.
    pub teams: Vec<String>,
    /// In the order in which they are tried.
    pub providers: Vec<ProviderView>,
}

/// A provider of a model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProviderView {
    /// Its base URL. A team's token does not get it.
    pub url: Option<String>,
    /// Its own name for the model.
    pub model: String,
    /// What a million tokens cost.
    pub price: Option<Price>,
    /// Its health, summed over all nodes. A team's token gets only `breaker` and `retry_in_ms`.
    pub health: ProviderHealth,
    /// The nodes whose breaker is not closed.
    pub open_on: Vec<String>,
    /// The formats that it speaks. Empty for the default, which is `openai`.
    #[serde(default)]
    pub format: Vec<ModelFormat>,
}

/// The health of a provider. Nodes count from their start, and from each change of the provider.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProviderHealth {
    /// Each node has a breaker of its own. This is the state of the one that is least closed.
    pub breaker: BreakerState,
    /// Milliseconds until it is tried again, after its breaker has opened or it has sent `Retry-After`.
    pub retry_in_ms: Option<u64>,
    /// Requests that were sent to it.
    pub tries: u64,
    /// Those of them that have failed.
    pub failures: u64,
    /// Why its last try has failed. None after a success.
    pub last_error: Option<String>,
}

/// The state of a circuit breaker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BreakerState {
    /// The provider gets requests.
    #[default]
    Closed,
    /// Its pause is over: one request decides whether the breaker closes.
    Trial,
    /// It has failed too often, and gets no requests.
    Open,
}

impl ModelRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        use Effect::{Changes, Repeatable};
        let (name, attempt, effect, access) = match self {
            Self::List { .. } => ("list_models", "list the models", Repeatable, Access::Clients),
            Self::Show(_) => ("show_model_request", "show a request to a model", Repeatable, Access::Clients),
            Self::Send(_) => ("send_to_model", "ask a model", Changes, Access::Submitters),
            Self::Ask(_) => ("ask_model", "ask a model", Changes, Access::Submitters),
            Self::Read(_) => ("wait_model", "read a model's answer", Repeatable, Access::Submitters),
            Self::Leave { .. } => ("leave_model", "end a request to a model", Repeatable, Access::Submitters),
        };
        let answered = match self {
            Self::Read(read) => Answered::Within { ms: read.timeout_ms, needs_majority: false },
            _ => Answered::AtOnce,
        };
        Operation { name, attempt, effect, access, answered, reach: Reach::Team }
    }
}

impl ProviderView {
    /// Its formats, for people.
    #[must_use]
    pub fn shown_format(&self) -> String {
        let formats = if self.format.is_empty() { &[ModelFormat::Openai][..] } else { &self.format[..] };
        formats.iter().map(|format| format.as_str()).collect::<Vec<_>>().join(", ")
    }
}

impl ModelEndpoint {
    /// All of them.
    pub const ALL: [Self; 7] = [
        Self::Chat,
        Self::Embeddings,
        Self::Responses,
        Self::Messages,
        Self::CountTokens,
        Self::ResponseTokens,
        Self::Compaction,
    ];

    /// Its path beneath a base URL.
    #[must_use]
    pub const fn path(self) -> &'static str {
        match self {
            Self::Chat => "chat/completions",
            Self::Embeddings => "embeddings",
            Self::Responses => "responses",
            Self::Messages => "messages",
            Self::CountTokens => "messages/count_tokens",
            Self::ResponseTokens => "responses/input_tokens",
            Self::Compaction => "responses/compact",
        }
    }

    /// Whether it has Anthropic's format.
    #[must_use]
    pub const fn is_anthropic(self) -> bool {
        matches!(self, Self::Messages | Self::CountTokens)
    }

    /// Whether it has the format of Responses.
    #[must_use]
    pub const fn is_responses(self) -> bool {
        matches!(self, Self::Responses | Self::ResponseTokens | Self::Compaction)
    }

    /// Whether it only counts tokens, which costs nothing.
    #[must_use]
    pub const fn counts_tokens(self) -> bool {
        matches!(self, Self::CountTokens | Self::ResponseTokens)
    }

    /// The headers of a caller that providers get, because they choose a version or features of the format.
    #[must_use]
    pub const fn headers(self) -> &'static [&'static str] {
        match self {
            Self::Chat | Self::Embeddings => &[],
            Self::Responses | Self::ResponseTokens | Self::Compaction => {
                &["openai-beta", "x-openai-internal-codex-responses-lite"]
            }
            Self::Messages | Self::CountTokens => &["anthropic-version", "anthropic-beta"],
        }
    }
}

impl BreakerState {
    /// Its name in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Closed => "closed",
            Self::Trial => "trial",
            Self::Open => "open",
        }
    }
}
