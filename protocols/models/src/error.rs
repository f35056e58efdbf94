//! Errors in the shape that clients read: `{"error": {"message", "type", "param", "code"}}`. Anthropic's shape differs only
//! in some types, and in `"type": "error"` beside it.

use quorla_api::ModelEndpoint;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// If a provider's error is larger than this, only the beginning of its message is kept.
const OBJECT_BYTES_MAX: usize = 8 * 1024;
const MESSAGE_BYTES_MAX: usize = 2 * 1024;

/// Why a request to a model has no answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{}", self.message())]
pub struct ModelError {
    /// The HTTP status.
    pub status: u16,
    /// Milliseconds until the request may succeed.
    pub retry_after_ms: Option<u64>,
    /// Whether the caller's library should repeat the request. Not after this crate has used its own retries.
    pub should_retry: bool,
    /// Whether its caller has got it as the end of a stream, and not as a status. So does a replay (R233).
    #[serde(default)]
    pub is_in_stream: bool,
    error: Map<String, Value>,
}

impl ModelError {
    /// An error with this HTTP status, stable code and message.
    #[must_use]
    pub fn new(status: u16, code: &str, message: impl Into<String>) -> Self {
        let kind = match status {
            401 => "authentication_error",
            403 => "permission_error",
            429 if code == "budget_exceeded" => "insufficient_quota",
            429 => "rate_limit_error",
            400..500 => "invalid_request_error",
            _ => "server_error",
        };
        let fields =
            [("message", json!(message.into())), ("type", json!(kind)), ("param", Value::Null), ("code", json!(code))];
        let error = fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        Self { status, retry_after_ms: None, should_retry: false, is_in_stream: false, error }
    }

    /// A request whose field `param` is wrong.
    pub(crate) fn invalid(param: &str, message: impl Into<String>) -> Self {
        let mut invalid = Self::new(400, "invalid_request", message);
        invalid.error.insert("param".to_owned(), param.into());
        invalid
    }

    /// A request in whose field `param` something with this name refers to state at the provider.
    pub(crate) fn of_state(param: &str, name: &str, instead: &str) -> Self {
        let message = format!(
            "`{name}` needs state at the provider, which budgets, fallbacks and the separation of teams can't cover. {instead}"
        );
        let mut refused = Self::invalid(param, message);
        refused.error.insert("code".to_owned(), "state_at_provider".into());
        refused
    }

    /// What a provider has answered. Fields of its error pass through, and missing ones are added.
    pub(crate) fn of_provider(status: u16, body: &str) -> Self {
        let mut said: Value = serde_json::from_str(body).unwrap_or_default();
        // Some servers answer with a list of errors, or with the error alone.
        let found = ["/error", "/0/error", ""].into_iter().find(|at| said.pointer(at).is_some_and(|it| !it.is_null()));
        let found = found.and_then(|at| said.pointer_mut(at)).map(Value::take).unwrap_or_default();
        let message = found.get("message").unwrap_or(&found).as_str().unwrap_or(body).trim();
        let message = if message.is_empty() { "the provider gave no reason" } else { message };
        let mut error = Self::new(status, "provider_refused", shortened(message, MESSAGE_BYTES_MAX));
        if let Value::Object(mut fields) = found
            && body.len() <= OBJECT_BYTES_MAX
        {
            fields.remove("message");
            error.error.extend(fields);
        }
        error
    }

    /// What went wrong.
    #[must_use]
    pub fn message(&self) -> &str {
        self.error.get("message").and_then(Value::as_str).unwrap_or_default()
    }

    /// The stable code, if it is text.
    #[must_use]
    pub fn code(&self) -> Option<&str> {
        self.error.get("code")?.as_str()
    }

    /// The same error with only its status and code, because a provider's message can quote the prompt.
    #[must_use]
    pub fn without_details(&self) -> Self {
        let code = self.code().unwrap_or("provider_refused");
        let message = format!("the request failed with status {} ({code}); its details are private", self.status);
        Self {
            retry_after_ms: self.retry_after_ms,
            is_in_stream: self.is_in_stream,
            ..Self::new(self.status, code, message)
        }
    }

    /// The body of its response.
    #[must_use]
    pub fn body(&self, endpoint: ModelEndpoint) -> String {
        if !endpoint.is_anthropic() {
            return json!({"error": self.error}).to_string();
        }
        let mut error = self.error.clone();
        let kind = match (self.status, error.get("type").and_then(Value::as_str)) {
            (404, _) => Some("not_found_error"),
            (413, _) => Some("request_too_large"),
            (_, Some("insufficient_quota")) => Some("billing_error"),
            (_, Some("server_error")) => Some("api_error"),
            _ => None,
        };
        error.extend(kind.map(|kind| ("type".to_owned(), kind.into())));
        json!({"type": "error", "error": error}).to_string()
    }

    /// The event that ends a stream with it. The official clients raise an error for such an event.
    #[must_use]
    pub fn event(&self, endpoint: ModelEndpoint) -> String {
        match endpoint {
            ModelEndpoint::Chat | ModelEndpoint::Embeddings => format!("data: {}\n\n", self.body(endpoint)),
            ModelEndpoint::Messages | ModelEndpoint::CountTokens => {
                format!("event: error\ndata: {}\n\n", self.body(endpoint))
            }
            // The format has the fields at the top, but OpenAI's clients look for `error`.
            ModelEndpoint::Responses | ModelEndpoint::ResponseTokens | ModelEndpoint::Compaction => {
                let event = json!({"type": "error", "sequence_number": 0, "code": self.code(), "param": null,
                    "message": self.message(), "error": self.error});
                format!("event: error\ndata: {event}\n\n")
            }
        }
    }

    /// All of its fields, for a search.
    pub(crate) fn to_lowercase(&self) -> String {
        json!(self.error).to_string().to_lowercase()
    }
}

pub(crate) fn shortened(text: &str, bytes_max: usize) -> String {
    let mark = if text.len() > bytes_max { " [cut]" } else { "" };
    format!("{}{mark}", &text[..text.floor_char_boundary(bytes_max)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_error_of_a_provider_gets_the_shape_of_openai() {
        let long = format!(r#"{{"error": {{"message": "{}", "code": "own"}}}}"#, "\u{e4}".repeat(OBJECT_BYTES_MAX));
        for (body, message, code) in [
            (
                r#"{"error": {"message": "too long", "code": "context_length_exceeded"}}"#,
                "too long",
                "context_length_exceeded",
            ),
            (r#"[{"error": {"message": "too long"}}]"#, "too long", "provider_refused"),
            (r#"{"object": "error", "message": "too long"}"#, "too long", "provider_refused"),
            (r#"{"error": "too long"}"#, "too long", "provider_refused"),
            ("<h1>too long</h1>", "<h1>too long</h1>", "provider_refused"),
            ("", "gave no reason", "provider_refused"),
            (&long, " [cut]", "provider_refused"),
        ] {
            let error = ModelError::of_provider(400, body);
            assert!(error.message().ends_with(message) && error.code() == Some(code), "{error:?}");
            let shown: Value = serde_json::from_str(&error.body(ModelEndpoint::Chat)).unwrap();
            assert_eq!(
                (&shown["error"]["type"], shown["error"].get("param")),
                (&json!("invalid_request_error"), Some(&Value::Null))
            );
        }
    }
}
