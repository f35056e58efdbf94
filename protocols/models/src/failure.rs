//! Why a try has failed, and whose fault that is (R91). Providers agree neither on statuses nor on the place of errors.

use std::time::Duration;

use quorla_api::limits::MODEL_ANSWER_BYTES_MAX;
use serde_json::Value;

use crate::error::ModelError;
use crate::fallback::TryOutcome;
use crate::fields::is_set;

/// What providers say, with status 400, about the cluster's account. The first of each pair is in lower case.
const ACCOUNT_PHRASES: [(&str, AccountFault); 11] = [
    ("credit balance is too low", AccountFault::Credit),
    ("api usage limits", AccountFault::Credit),
    ("billing_hard_limit", AccountFault::Credit),
    ("api key not valid", AccountFault::Key),
    ("api_key_invalid", AccountFault::Key),
    ("api key expired", AccountFault::Key),
    ("incorrect api key", AccountFault::Key),
    ("model_decommissioned", AccountFault::Model),
    ("model_not_found", AccountFault::Model),
    ("not a valid model id", AccountFault::Model),
    ("model not exist", AccountFault::Model),
];
/// What they say, with status 403, about the content of a request.
const CONTENT_PHRASES: [&str; 4] = ["flagged", "moderation", "guardrail", "_policy"];
/// Parts of the codes by which providers refuse the content of one request (R230).
const REFUSAL_CODES: [&str; 10] = [
    "_policy",
    "content_filter",
    "data_residency",
    "invalid_image",
    "base64_image",
    "download_image",
    "image_file",
    "image_media_type",
    "image_parse",
    "image_too_",
];

/// Why a try has failed. Its text has nothing of the request, so it can be logged and shown to operators.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error("could not be reached: {0}")]
    Unreachable(String),
    #[error("answered {}", .0.status)]
    Status(ModelError),
    #[error("sent nothing for {0:?}")]
    TimedOut(Duration),
    #[error("broke off its answer: {0}")]
    Broken(String),
    #[error("sent an error in place of its answer")]
    ErrorInAnswer(ModelError),
    #[error("sent something other than a JSON object")]
    Unreadable,
    #[error("sent no complete answer")]
    Incomplete,
    #[error("sent more than {MODEL_ANSWER_BYTES_MAX} bytes")]
    TooLarge,
}

/// A fault that only an administrator can correct. Another provider may still answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AccountFault {
    #[error("refused the cluster's key")]
    Key,
    #[error("has no credit left")]
    Credit,
    #[error("does not have this model or route")]
    Model,
    #[error("answered with a redirect, which is not followed")]
    Redirect,
}

impl Failure {
    pub(crate) fn outcome(&self) -> TryOutcome {
        match self {
            _ if self.account_fault().is_some() => TryOutcome::Failed,
            Self::Status(ModelError { status: 429, .. }) => TryOutcome::RateLimited,
            Self::Status(ModelError { status: 408, .. }) | Self::TimedOut(_) => TryOutcome::TimedOut,
            Self::Status(ModelError { status: ..500, .. }) => TryOutcome::Refused,
            Self::Status(_)
            | Self::Unreachable(_)
            | Self::Broken(_)
            | Self::ErrorInAnswer(_)
            | Self::Unreadable
            | Self::Incomplete
            | Self::TooLarge => TryOutcome::Failed,
        }
    }

    pub(crate) fn account_fault(&self) -> Option<AccountFault> {
        let Self::Status(error) = self else { return None };
        let said = error.to_lowercase();
        match error.status {
            300..=399 => Some(AccountFault::Redirect),
            400 => ACCOUNT_PHRASES.into_iter().find_map(|(phrase, fault)| said.contains(phrase).then_some(fault)),
            403 if CONTENT_PHRASES.iter().any(|phrase| said.contains(phrase)) => None,
            401 | 403 => Some(AccountFault::Key),
            402 => Some(AccountFault::Credit),
            404 | 405 | 410 => Some(AccountFault::Model),
            _ => None,
        }
    }

    /// Whether the provider has refused the fields by which a stream is asked for its usage.
    pub(crate) fn refuses_stream_options(&self) -> bool {
        let Self::Status(error @ ModelError { status: 400 | 422, .. }) = self else { return false };
        let said = error.to_lowercase();
        said.contains("stream_options") || said.contains("include_usage")
    }

    /// Whether the provider bills nothing, as long as it has sent no content.
    pub(crate) const fn is_free(&self) -> bool {
        matches!(self, Self::Status(_) | Self::Unreachable(_) | Self::ErrorInAnswer(_))
    }

    pub(crate) const fn error(&self) -> Option<&ModelError> {
        if let Self::Status(error) | Self::ErrorInAnswer(error) = self { Some(error) } else { None }
    }
}

/// The error in an event or an answer that came with status 200.
pub(crate) fn error_in(said: &Value) -> Option<&Value> {
    let nested = [&said["error"], &said["response"]["error"], &said["choices"][0]["error"]];
    let is_flat = said["choices"].is_null() && (said["message"].is_string() || said["detail"].is_string());
    let is_flat = is_flat && said["type"].as_str().is_none_or(|kind| kind.ends_with("error"));
    let has_failed = matches!(said["type"].as_str(), Some("error" | "response.failed"));
    nested.into_iter().find(|error| is_set(error)).or((is_flat || has_failed).then_some(said))
}

/// Some servers send 200 before they check the request. This is the status below 500 that such an error stands for.
pub(crate) fn status_of(error: &Value) -> Option<u16> {
    let of_field = |field: &str| match &error[field] {
        Value::Number(number) => u16::try_from(number.as_u64()?).ok(),
        Value::String(word) => match word.as_str() {
            "invalid_request_error" | "invalid_prompt" | "context_length_exceeded" => Some(400),
            "authentication_error" => Some(401),
            "billing_error" => Some(402),
            "not_found_error" | "model_not_found" => Some(404),
            "rate_limit_error" | "rate_limit_exceeded" | "insufficient_quota" => Some(429),
            "request_too_large" => Some(413),
            code if REFUSAL_CODES.iter().any(|part| code.contains(part)) => Some(400),
            digits => digits.parse().ok(),
        },
        _ => None,
    };
    ["code", "status", "type"].into_iter().find_map(of_field).filter(|status| (400..500).contains(status))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_of_the_account_are_told_from_those_of_the_request() {
        use AccountFault::{Credit, Key, Model};
        for (status, body, fault) in [
            (402, r#"{"error": {"message": "Insufficient Balance"}}"#, Some(Credit)),
            (
                400,
                r#"{"type": "error", "error": {"message": "Your credit balance is too low to access"}}"#,
                Some(Credit),
            ),
            (400, r#"[{"error": {"code": 400, "message": "API key not valid."}}]"#, Some(Key)),
            (400, r#"{"error": {"message": "it is gone", "code": "model_decommissioned"}}"#, Some(Model)),
            (404, "", Some(Model)),
            (403, "Forbidden", Some(Key)),
            (403, r#"{"error": {"message": "no", "metadata": {"flagged_input": "a"}}}"#, None),
            (403, r#"{"error": {"message": "no", "code": "cyber_policy"}}"#, None),
            (400, r#"{"error": {"message": "prompt is too long"}}"#, None),
            (500, "credit balance is too low", None),
        ] {
            assert_eq!(Failure::Status(ModelError::of_provider(status, body)).account_fault(), fault, "{body}");
        }
    }

    #[test]
    fn openais_codes_for_the_content_of_a_request_are_refusals() {
        let refusals = "bio_policy cyber_policy misalignment_policy_violation data_residency_mismatch invalid_image \
            invalid_image_format invalid_base64_image invalid_image_url image_too_large image_too_small image_parse_error \
            image_content_policy_violation invalid_image_mode image_file_too_large unsupported_image_media_type \
            empty_image_file failed_to_download_image image_file_not_found";
        let status = |code: &str| status_of(&serde_json::json!({"code": code}));
        refusals.split_whitespace().for_each(|code| assert_eq!(status(code), Some(400), "{code}"));
        assert_eq!(["server_error", "vector_store_timeout"].map(status), [None; 2]);
    }

    #[test]
    fn an_error_is_found_wherever_a_provider_puts_it() {
        for (said, status) in [
            (r#"{"code": 503, "message": "busy"}"#, Some(None)),
            (r#"{"error": {"code": "429"}}"#, Some(Some(429))),
            (r#"{"error": {"code": 500, "type": "invalid_request_error"}}"#, Some(None)),
            (r#"{"choices": [{"error": {"code": 402}}]}"#, Some(Some(402))),
            (r#"{"type": "error", "error": {"type": "overloaded_error"}}"#, Some(None)),
            (r#"{"type": "error", "code": "context_length_exceeded"}"#, Some(Some(400))),
            (r#"{"type": "response.failed", "response": {"error": {"code": "invalid_prompt"}}}"#, Some(Some(400))),
            (r#"{"type": "response.completed", "response": {"error": null}}"#, None),
            (r#"{"type": "message_start", "message": {}}"#, None),
            (r#"{"type": "response.notice", "message": "soon"}"#, None),
            (r#"{"code": 0, "message": "success", "error": {}, "choices": [{}]}"#, None),
        ] {
            assert_eq!(error_in(&serde_json::from_str(said).unwrap()).map(status_of), status, "{said}");
        }
    }
}
