//! JSON-RPC messages, and what the revisions of MCP add to them. It knows no method and no transport.
//!
//! In the current revision, each request names its version and the client's capabilities. In earlier ones, the
//! client names them once, in `initialize`, and the transport remembers them.

use quorla_client::{ErrorBody, ErrorCode, text};
use serde_json::{Value, json};

use crate::data::Report;

pub(crate) const CURRENT: &str = "2026-07-28";
pub(crate) const PREVIOUS: &str = "2025-11-25";
/// The first revision with forms.
pub(crate) const FORMS: &str = "2025-06-18";
/// The last revision with batches, and the last without forms and without a header that names the revision.
pub(crate) const BATCHES: &str = "2025-03-26";
/// The newest first. All but the first begin with `initialize`.
pub(crate) const REVISIONS: [&str; 5] = [CURRENT, PREVIOUS, FORMS, BATCHES, "2024-11-05"];
pub(crate) const CANCELLED: &str = "notifications/cancelled";
pub(crate) const TASKS: &str = "io.modelcontextprotocol/tasks";
pub(crate) const VERSION_KEY: &str = "io.modelcontextprotocol/protocolVersion";
pub(crate) const CAPABILITIES_KEY: &str = "io.modelcontextprotocol/clientCapabilities";

pub(crate) const PARSE_ERROR: i64 = -32700;
pub(crate) const INVALID_REQUEST: i64 = -32600;
pub(crate) const METHOD_NOT_FOUND: i64 = -32601;
pub(crate) const INVALID_PARAMS: i64 = -32602;
pub(crate) const INTERNAL_ERROR: i64 = -32603;
pub(crate) const HEADER_MISMATCH: i64 = -32020;
pub(crate) const MISSING_CAPABILITY: i64 = -32021;
pub(crate) const UNSUPPORTED_VERSION: i64 = -32022;

/// Maximum number of bytes of an invalid name that an error quotes.
const QUOTED_BYTES_MAX: usize = 80;

/// Maximum number of messages in one batch.
const BATCH_MAX: usize = 32;

/// A single message or a batch from a client.
pub(crate) enum MessageOrBatch {
    One(Message),
    /// Each error is the response to a member that is not a valid message.
    Batch(Vec<Result<Message, Value>>),
}

/// A message from a client.
pub(crate) enum Message {
    Request(Request),
    Notification {
        method: String,
        params: Value,
    },
    /// The response to a request for approval. `result` is null if the client failed.
    Response {
        id: Value,
        result: Value,
    },
}

pub(crate) struct Request {
    pub(crate) id: Value,
    pub(crate) method: String,
    /// An object, or null.
    pub(crate) params: Value,
}

/// What a client can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Client {
    /// Whether it speaks the current revision.
    pub(crate) is_current: bool,
    /// Whether it can show a form to a person.
    pub(crate) has_forms: bool,
    pub(crate) has_tasks: bool,
    /// One of [`REVISIONS`].
    pub(crate) revision: &'static str,
}

/// A JSON-RPC error.
#[derive(Debug)]
pub(crate) struct Failure {
    code: i64,
    message: String,
    data: Option<Value>,
}

impl MessageOrBatch {
    /// Accepts a byte-order mark. The error is the response to send.
    pub(crate) fn parse(bytes: &[u8], allows_batches: bool) -> Result<Self, Value> {
        let unreadable = |why: String| Failure::new(PARSE_ERROR, format!("read the message: {why}")).without_id();
        let text = text::utf8(1, bytes).map_err(|error| unreadable(format!("it is not JSON: {}", error.cause)))?;
        let value: Value =
            serde_json::from_str(&text).map_err(|error| unreadable(format!("it is not JSON: {error}")))?;
        match value {
            Value::Array(members) if allows_batches && (1..=BATCH_MAX).contains(&members.len()) => {
                Ok(Self::Batch(members.into_iter().map(Message::read).collect()))
            }
            Value::Array(_) if allows_batches => {
                let message = format!("read the message: a batch has 1 to {BATCH_MAX} members");
                Err(Failure::new(INVALID_REQUEST, message).without_id())
            }
            value => Message::read(value).map(Self::One),
        }
    }
}

impl Message {
    fn read(mut message: Value) -> Result<Self, Value> {
        let id = message.get("id").filter(|id| id.is_string() || id.is_i64() || id.is_u64()).cloned();
        let invalid = |why: &str| {
            let failure = Failure::new(INVALID_REQUEST, format!("read the message: {why}"));
            Err(failure.response(id.as_ref().unwrap_or(&Value::Null)))
        };
        if !message.is_object() {
            return invalid("it must be one JSON object; this revision of MCP has no batches");
        }
        if message["jsonrpc"] != "2.0" {
            return invalid("`jsonrpc` must be \"2.0\"");
        }
        let is_response = message.get("result").is_some() || message.get("error").is_some();
        let params = message["params"].take();
        match message["method"].take() {
            Value::String(_) if !params.is_object() && !params.is_null() => invalid("`params` must be an object"),
            Value::String(method) if message.get("id").is_none() => Ok(Self::Notification { method, params }),
            Value::String(method) => match id.clone() {
                Some(id) => Ok(Self::Request(Request { id, method, params })),
                None => invalid("`id` must be a string or an integer"),
            },
            Value::Null if is_response => {
                Ok(Self::Response { id: message["id"].take(), result: message["result"].take() })
            }
            _ => invalid("`method` must be a string"),
        }
    }
}

impl Request {
    /// The version in its `_meta`.
    pub(crate) fn version(&self) -> Option<&str> {
        self.params["_meta"][VERSION_KEY].as_str()
    }

    /// The client that has sent it. `initialized` is what the transport remembers of an `initialize`.
    pub(crate) fn client(&self, initialized: Option<Client>) -> Result<Client, Failure> {
        if self.method == "initialize" {
            // A client that asks for an unknown revision is offered the newest one that has `initialize`.
            let revision = self.params["protocolVersion"].as_str().and_then(earlier).unwrap_or(PREVIOUS);
            return Ok(Client::earlier(revision, has_forms(&self.params["capabilities"])));
        }
        let missing = |what: String| Failure::new(INVALID_PARAMS, format!("read the request: {what}"));
        let capabilities = &self.params["_meta"][CAPABILITIES_KEY];
        match self.version() {
            Some(CURRENT) if capabilities.is_object() => Ok(Client {
                is_current: true,
                has_forms: has_forms(capabilities),
                has_tasks: capabilities["extensions"][TASKS].is_object(),
                revision: CURRENT,
            }),
            Some(CURRENT) => Err(missing(format!("`_meta` has no {CAPABILITIES_KEY}"))),
            None if self.method == "ping" => Ok(Client::earlier(PREVIOUS, false)),
            Some(other) if earlier(other).is_none() => Err(Failure::unsupported(other)),
            _ => initialized.ok_or_else(|| {
                missing(format!("set {VERSION_KEY} in `_meta` to {CURRENT}, or begin with `initialize`"))
            }),
        }
    }

    /// The response with this result, which is an object.
    pub(crate) fn response(&self, client: Client, mut result: Value) -> Value {
        if client.is_current {
            if result.get("resultType").is_none() {
                result["resultType"] = "complete".into();
            }
            result["_meta"] = json!({"io.modelcontextprotocol/serverInfo": implementation()});
        }
        json!({"jsonrpc": "2.0", "id": self.id, "result": result})
    }
}

impl Client {
    /// The tasks of revision 2025-11-25 were experimental, and are not offered.
    pub(crate) fn earlier(revision: &'static str, has_forms: bool) -> Self {
        Self { is_current: false, has_forms: has_forms && revision >= FORMS, has_tasks: false, revision }
    }

    pub(crate) fn has_batches(self) -> bool {
        self.revision <= BATCHES
    }
}

impl Failure {
    pub(crate) fn new(code: i64, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), data: None }
    }

    pub(crate) fn unsupported(version: &str) -> Self {
        let message = format!("the protocol version is not supported; use one of {}", REVISIONS.join(", "));
        let data = json!({"supported": REVISIONS, "requested": shortened(version)});
        Self { code: UNSUPPORTED_VERSION, message, data: Some(data) }
    }

    pub(crate) fn without_tasks() -> Self {
        let data = json!({"requiredCapabilities": {"extensions": {TASKS: {}}}});
        Self { code: MISSING_CAPABILITY, message: format!("the client has not declared {TASKS}"), data: Some(data) }
    }

    pub(crate) fn response(self, id: &Value) -> Value {
        let mut error = json!({"code": self.code, "message": self.message});
        if let Some(data) = self.data {
            error["data"] = data;
        }
        json!({"jsonrpc": "2.0", "id": id, "error": error})
    }

    /// The response to a message whose id is not known.
    pub(crate) fn without_id(self) -> Value {
        self.response(&Value::Null)
    }
}

impl From<ErrorBody> for Failure {
    fn from(error: ErrorBody) -> Self {
        let is_wrong = matches!(error.code, ErrorCode::NotFound | ErrorCode::InvalidRequest | ErrorCode::Denied);
        Self::new(if is_wrong { INVALID_PARAMS } else { INTERNAL_ERROR }, Report::refused(&error).text())
    }
}

/// The revision with this name, if it is one that begins with `initialize`.
pub(crate) fn earlier(name: &str) -> Option<&'static str> {
    REVISIONS.into_iter().skip(1).find(|revision| *revision == name)
}

/// The name and version of this server.
pub(crate) fn implementation() -> Value {
    json!({"name": "quorla", "version": env!("CARGO_PKG_VERSION")})
}

/// The part of a wrong name that an error repeats.
pub(crate) fn shortened(name: &str) -> &str {
    &name[..name.floor_char_boundary(QUOTED_BYTES_MAX)]
}

/// An empty `elicitation` means forms.
fn has_forms(capabilities: &Value) -> bool {
    capabilities["elicitation"].as_object().is_some_and(|modes| modes.is_empty() || modes.contains_key("form"))
}
