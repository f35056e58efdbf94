//! Requests to models. Their labels come from the administrator's definition, so callers can't add series.

use std::time::Duration;

use metrics::{Unit, counter, describe_counter, describe_gauge, describe_histogram, gauge, histogram};
use quorla_api::{BreakerState, ModelProvider};
use quorla_models::{Billed, ModelError, ProviderReport, TryOutcome};

const REQUESTS: &str = "quorla_model_requests_total";
const OPEN: &str = "quorla_model_requests_open";
const FIRST_EVENT: &str = "quorla_model_first_event_seconds";
const TRIES: &str = "quorla_model_tries_total";
const TOKENS: &str = "quorla_model_tokens_total";
const BREAKER: &str = "quorla_model_breaker_open";

pub(super) fn describe() {
    describe_counter!(REQUESTS, "Requests to models that this node has ended, by model and outcome.");
    describe_gauge!(OPEN, "Requests to models that are in progress on this node.");
    describe_histogram!(FIRST_EVENT, Unit::Seconds, "From a request for a stream to its first event, by model.");
    describe_counter!(TRIES, "Requests that this node has sent to providers, by model, provider and outcome.");
    describe_counter!(TOKENS, "Tokens that providers have reported to this node, by model, provider and kind.");
    describe_gauge!(BREAKER, "1 while this node's circuit breaker for a provider is not closed.");
    set_model_requests_open(0);
}

/// Counts a request for a known name. `team` is `None` for `default`.
pub fn count_model_request(model: &str, team: Option<String>, replayed: bool, error: Option<&ModelError>) {
    let outcome = match error {
        _ if replayed => "replayed",
        None => "answered",
        Some(error) if error.code() == Some("cancelled") => "cancelled",
        Some(error) if error.status < 500 && error.code() != Some("rate_limit_exceeded") => "refused",
        Some(_) => "failed",
    };
    let mut labels = vec![("model", model.to_owned()), ("outcome", outcome.to_owned())];
    labels.extend(team.map(|team| ("team", team)));
    counter!(REQUESTS, &labels).increment(1);
}

/// Sets the number of requests in progress.
pub fn set_model_requests_open(count: usize) {
    gauge!(OPEN).set(u32::try_from(count).unwrap_or(u32::MAX));
}

/// Records how long the first event of a stream has taken.
pub fn record_first_event(model: &str, took: Duration) {
    histogram!(FIRST_EVENT, "model" => model.to_owned()).record(took);
}

/// Counts a try, and its tokens.
pub fn count_model_try(model: &str, provider: &ModelProvider, outcome: TryOutcome, billed: Billed) {
    let labels = |last: (&'static str, &str)| {
        [("model", model.to_owned()), ("provider", name_of(provider)), (last.0, last.1.to_owned())]
    };
    counter!(TRIES, &labels(("outcome", outcome.as_str()))).increment(1);
    if let Billed::Known(bill) = billed {
        counter!(TOKENS, &labels(("kind", "input"))).increment(bill.usage.all_input_tokens());
        counter!(TOKENS, &labels(("kind", "output"))).increment(bill.usage.all_output_tokens());
    }
}

/// Sets the state of a provider's breaker.
pub fn set_breaker(report: &ProviderReport) {
    gauge!(BREAKER, "provider" => name_of(&report.provider))
        .set(u8::from(report.health.breaker != BreakerState::Closed));
}

/// Such as `gpt-4@api.openai.com`.
fn name_of(provider: &ModelProvider) -> String {
    format!("{}@{}", provider.model, provider.url.split(['/', '?']).nth(2).unwrap_or_default())
}
