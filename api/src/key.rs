//! Operations on functions with keys. Users know such a function as an *agent*: it has a conversation, or another state, for each
//! key, and its calls with a key run one at a time.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{JobId, RequestId};
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::payload::Payload;
use crate::request::ReadLevel;
use crate::view::JobSummary;

/// A function and one of its keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FunctionKey {
    /// The queue of the calls. In a request it may be empty: then the default queue if that has the agent, or else the
    /// only one that has it.
    pub queue: String,
    /// The function.
    pub function: String,
    /// The key.
    pub key: String,
}

/// A request about functions with keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyRequest {
    /// Lists keys by queue, function and key.
    List(KeysQuery),
    /// Shows one key with its calls and its state.
    Info {
        /// The key.
        of: FunctionKey,
        /// How fresh the answer must be.
        read: ReadLevel,
        /// Only calls before this one are listed.
        #[serde(default)]
        before: Option<JobId>,
    },
    /// Reads a state.
    State {
        /// The key.
        of: FunctionKey,
        /// The number of the version; none: the newest.
        version: Option<u64>,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Changes a state.
    Change(ChangeState),
}

/// A reply to a [`KeyRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyReply {
    /// To `List`.
    List(KeyPage),
    /// To `Info`, and to `Change`.
    Info(Box<KeyView>),
    /// To `State`.
    State(StateView),
}

/// Which keys are listed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeysQuery {
    /// Only those of this queue.
    pub queue: Option<String>,
    /// Only those of this function.
    pub function: Option<String>,
    /// `next` of the previous page.
    pub after: Option<String>,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// A change of a state by a person. It is refused while a call with this key has begun and not ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeState {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// Whose state.
    pub of: FunctionKey,
    /// The version that the next call begins with; none: it begins without a state.
    pub to: Option<u64>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
    /// Refuses unless this is the newest version of the state.
    #[serde(default)]
    pub if_version: Option<u64>,
}

/// A page of keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeyPage {
    /// At most `limits::KEYS_LISTED_MAX`.
    pub agents: Vec<KeySummary>,
    /// Where the next page begins, if there are more.
    pub next: Option<String>,
}

/// A key in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeySummary {
    /// The queue of the calls.
    pub queue: String,
    /// The function.
    pub function: String,
    /// The key.
    pub key: String,
    /// The call that has begun and not ended, if there is one.
    pub running: Option<JobId>,
    /// Calls that are kept, whether they have ended or not.
    pub calls: u64,
    /// Bytes of the state, if there is one.
    pub state_bytes: Option<u64>,
    /// When the state was last changed, in milliseconds since 1970.
    pub changed_ms: Option<u64>,
}

/// A key in full.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeyView {
    /// As in a list.
    pub agent: KeySummary,
    /// The newest calls first, at most `limits::KEY_CALLS_SHOWN_MAX`.
    pub newest: Vec<JobSummary>,
    /// The versions of the state that are kept, the newest first.
    pub versions: Vec<StateVersion>,
}

/// A version of a state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StateVersion {
    /// Its number.
    pub version: u64,
    /// When it was recorded, in milliseconds since 1970.
    pub at_ms: u64,
    /// Its size; none: the function remembered nothing.
    pub bytes: Option<u64>,
    /// The call that left it.
    pub job: Option<JobId>,
    /// If a person made the change: the fingerprint of their key or token.
    pub by: Option<String>,
    /// The earlier version that it repeats.
    pub rollback_to: Option<u64>,
    /// The name of that key or token, if the cluster knows it.
    #[serde(default)]
    pub by_name: Option<String>,
}

/// What a function remembers for a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StateView {
    /// The version; none: the function never had a state.
    pub version: Option<StateVersion>,
    /// The state, if there is one. The libraries write it as JSON.
    pub state: Option<Payload>,
}

impl KeyRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        let (name, attempt, effect) = match self {
            Self::List(_) => ("list_agents", "list agents", Effect::Repeatable),
            Self::Info { .. } => ("agent_info", "look up an agent", Effect::Repeatable),
            Self::State { .. } => ("agent_state", "read the state of an agent", Effect::Repeatable),
            Self::Change(_) => ("change_state", "change the state of an agent", Effect::Changes),
        };
        Operation { name, attempt, effect, access: Access::Clients, answered: Answered::AtOnce, reach: Reach::Team }
    }
}
