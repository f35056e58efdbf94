//! OpenTelemetry's attributes for generative AI (`gen_ai.*`), from what the ledger keeps of a request to a model.
//!
//! The types here name all that is read of a prompt and an answer, so no text of either can get into a span.

use quorla_api::{JobState, JobView};
use quorla_models::Usage;
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::span::{Kind, Span, Value};

/// Digits of the digest at the end of a step's name.
const DIGEST_DIGITS: usize = 16;

#[derive(Default, Deserialize)]
struct Prompt {
    model: Option<String>,
    messages: Option<IgnoredAny>,
    input: Option<IgnoredAny>,
    instructions: Option<IgnoredAny>,
    tools: Option<IgnoredAny>,
    temperature: Option<f64>,
    top_p: Option<f64>,
    max_tokens: Option<u64>,
    max_completion_tokens: Option<u64>,
    max_output_tokens: Option<u64>,
}

#[derive(Default, Deserialize)]
struct Answer {
    id: Option<String>,
    model: Option<String>,
    #[serde(default)]
    choices: Vec<Choice>,
    stop_reason: Option<String>,
    status: Option<String>,
    output: Option<IgnoredAny>,
    data: Option<IgnoredAny>,
    /// Of Anthropic's count of tokens.
    input_tokens: Option<IgnoredAny>,
    /// Only its numbers are read.
    #[serde(default)]
    usage: serde_json::Value,
}

#[derive(Deserialize)]
struct Choice {
    finish_reason: Option<String>,
}

pub(super) fn describe(job: &JobView, prompt: &[u8], span: &mut Span) {
    // A private or very large request has a placeholder for both. Then only its name and its cost are known.
    let prompt: Prompt = serde_json::from_slice(prompt).unwrap_or_default();
    let answer = job.result.as_ref().and_then(|result| serde_json::from_slice(result.as_bytes()).ok());
    let answer: Answer = answer.unwrap_or_default();
    let charged = job.cost.as_deref().filter(|cost| cost.estimated_requests == 0 && job.state == JobState::Succeeded);
    let charged = charged.filter(|cost| cost.requests > 0).map(|cost| Usage {
        input_tokens: cost.input_tokens,
        output_tokens: cost.output_tokens,
        ..Usage::default()
    });
    let usage = Usage::read(&answer.usage, answer.data.is_none()).or(charged);
    let has_output = usage.map(|usage| usage.output_tokens > 0);
    // Both Responses and embeddings have `input`.
    let is_response =
        answer.output.is_some() || prompt.max_output_tokens.is_some() || prompt.tools.or(prompt.instructions).is_some();
    let is_chat = prompt.messages.is_some() || is_response || has_output.unwrap_or(prompt.input.is_none());
    let operation = match () {
        () if answer.input_tokens.is_some() => "count_tokens",
        () if is_chat => "chat",
        () => "embeddings",
    };
    let model = prompt.model.as_deref().unwrap_or_else(|| model_in(&job.name));
    span.name = format!("{operation} {model}");
    span.kind = Kind::Client;
    span.set("gen_ai.operation.name", operation);
    // Which provider answers is decided for each try.
    span.set("gen_ai.provider.name", "quorla");
    span.set("gen_ai.request.model", model);
    span.maybe("gen_ai.request.temperature", prompt.temperature);
    span.maybe("gen_ai.request.top_p", prompt.top_p);
    span.maybe(
        "gen_ai.request.max_tokens",
        prompt.max_completion_tokens.or(prompt.max_output_tokens).or(prompt.max_tokens),
    );
    span.maybe("gen_ai.response.id", answer.id);
    span.maybe("gen_ai.response.model", answer.model);
    let reasons = answer.choices.into_iter().filter_map(|choice| choice.finish_reason);
    let reasons: Vec<String> = reasons.chain(answer.stop_reason).chain(answer.status).collect();
    span.maybe("gen_ai.response.finish_reasons", (!reasons.is_empty()).then_some(Value::Texts(reasons)));
    span.maybe("gen_ai.usage.input_tokens", usage.map(|usage| usage.input_tokens));
    span.maybe("gen_ai.usage.output_tokens", usage.filter(|_| is_chat).map(|usage| usage.output_tokens));
    let Usage { cached_tokens, cache_write_tokens, reasoning_tokens, .. } = usage.unwrap_or_default();
    for (name, tokens) in [
        ("gen_ai.usage.cache_read.input_tokens", cached_tokens),
        ("gen_ai.usage.cache_write.input_tokens", cache_write_tokens),
        ("gen_ai.usage.reasoning.output_tokens", reasoning_tokens),
    ] {
        span.maybe(name, (tokens > 0).then_some(tokens));
    }
}

/// The job of a request is named `model/NAME`, and a step `model/NAME/DIGEST`.
fn model_in(name: &str) -> &str {
    let name = name.split_once("model/").map_or(name, |(_, rest)| rest);
    let is_digest = |text: &str| text.len() == DIGEST_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    name.rsplit_once('/').filter(|(_, last)| is_digest(last)).map_or(name, |(model, _)| model)
}
