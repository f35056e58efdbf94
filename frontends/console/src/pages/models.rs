//! The models with the health of their providers, and the prompt and answer on the page of a request.

use std::ops::Range;

use maud::{Markup, html};
use quorla_client::{
    BreakerState, ErrorBody, JobView, MODEL_FUNCTION, MODEL_QUEUE, ModelReply, ModelRequest, ModelTranscript,
    NotRecorded, ProviderView, Recorded, Reply, Request,
};
use serde_json::Value;

use crate::{
    layout::Page,
    parts::{block, columns, count, json_block, number, queue_link, text},
    time::span,
    visit::{READ, Visit, ask},
};

pub(super) const PATH: &str = "/console/models";

/// This many of the last messages of a prompt are in sight. Earlier ones are folded.
const MESSAGES_SHOWN_MAX: usize = 50;
/// The fields of a message or of a part that have its text, or further parts.
const TEXT_FIELDS: [&str; 8] =
    ["summary", "thinking", "text", "content", "refusal", "output", "tool_calls", "function"];

pub(super) async fn page(visit: &Visit) -> Result<Page, ErrorBody> {
    let request = Request::Model(ModelRequest::List { with_health: true, read: READ });
    let list = ask!(visit, request, Reply::Model(ModelReply::List(list)) => list);
    let main = html! {
        h1 { "Models" }
        p.lead {
            @if list.models.is_empty() { "There are none that you may use. An administrator defines them with " code { "quorla apply models.toml" } "." }
            @else { "A request goes to the first provider that answers. Each one is a job in the queue " (queue_link(MODEL_QUEUE)) ". Each node counts its tries since its start." }
        }
        @for model in &list.models {
            section {
                h2 { (text(&model.name)) }
                table.stack {
                    (columns(&["Provider", "Format", "Breaker", "Price of a million tokens", "#Tries", "#Failed", "Last error"]))
                    tbody { @for provider in &model.providers { (row(provider)) } }
                }
            }
        }
    };
    Ok(Page::new("Models", "Models", main))
}

pub(super) fn is_request(job: &JobView) -> bool {
    job.function.as_ref().is_some_and(|function| function.name == MODEL_FUNCTION)
}

/// The sections of a request's page.
pub(super) async fn transcript(visit: &Visit, job: &JobView) -> Result<Markup, ErrorBody> {
    let request = Request::Model(ModelRequest::Show(job.id));
    let ModelTranscript { prompt, answer } = ask!(visit, request, Reply::Model(ModelReply::Shown(shown)) => shown);
    Ok(html! {
        @if let Some(answer) = &answer { section id="answer" { h2 { "Answer" } (recorded("answer", answer)) } }
        section id="prompt" { h2 { "Prompt" } (recorded("prompt", &prompt)) }
    })
}

fn row(provider: &ProviderView) -> Markup {
    let ProviderView { url, model, price, health, open_on, .. } = provider;
    html! {
        tr {
            th scope="row" { (text(model)) @if let Some(url) = url { br; small { (text(url)) } } }
            td { (provider.shown_format()) }
            td {
                span class=[(health.breaker != BreakerState::Closed).then_some("held")] { (health.breaker.as_str()) }
                @if !open_on.is_empty() { " on " (text(&open_on.join(", "))) }
                @if let Some(ms) = health.retry_in_ms { "; next try in " (span(ms)) }
            }
            td { @if let Some(price) = price { (price.input.shown()) " in, " (price.output.shown()) " out" } @else { "unknown" } }
            @for tries in [health.tries, health.failures] { td.n { @if url.is_some() { (number(tries)) } } }
            td { (text(health.last_error.as_deref().unwrap_or_default())) }
        }
    }
}

fn recorded(what: &str, recorded: &Recorded) -> Markup {
    let bytes = match recorded {
        Recorded::Json(json) => json.as_bytes(),
        Recorded::Missing(NotRecorded::Private) => {
            return html! { p { "The " (what) " is not shown, because the models are private." } };
        }
        Recorded::Missing(NotRecorded::Withheld) => return super::job::values::withheld(),
        Recorded::Missing(NotRecorded::TooLarge) => return html! { p { "The " (what) " is too large to be shown." } },
    };
    let body: Value = serde_json::from_slice(bytes).unwrap_or_default();
    let messages = messages(&body);
    let earlier = messages.len().saturating_sub(MESSAGES_SHOWN_MAX);
    let shown = |positions: Range<usize>| {
        html! {
            @for position in positions {
                @let (role, message) = messages[position];
                h3 { (text(role)) }
                (block(&format!("Message {} of the {what}", position + 1), words(message).as_bytes()))
            }
        }
    };
    html! {
        @if let Some(why) = why_incomplete(&body) { p.notice { "This answer is " b.held { "incomplete" } ": " (why) "." } }
        @if earlier > 0 { details { summary { (count(earlier, "earlier message")) } (shown(0..earlier)) } }
        (shown(earlier..messages.len()))
        details open[messages.is_empty()] { summary { "As JSON" } (json_block(&format!("The {what} as JSON"), bytes)) }
    }
}

/// The messages of a prompt or an answer in any format, each with its role or type.
fn messages(body: &Value) -> Vec<(&str, &Value)> {
    let texts = [("system", "system"), ("system", "instructions"), ("user", "input")];
    let texts = texts.into_iter().map(|(role, field)| (role, &body[field])).filter(|(role, text)| {
        // An answer repeats the instructions of its request.
        body["output"].is_null() && (text.is_string() || (*role == "system" && text.is_array()))
    });
    let listed = ["messages", "input", "output"].into_iter().flat_map(|field| items(&body[field]));
    let all = listed.chain(items(&body["choices"]).iter().map(|choice| &choice["message"])).filter(|it| it.is_object());
    let all = all.chain(body["role"].is_string().then_some(body));
    texts.chain(all.flat_map(by_speaker)).collect()
}

/// Anthropic's format has the results of tools in a message of the user. They are shown as the tool's.
fn by_speaker(message: &Value) -> Vec<(&str, &Value)> {
    let role = message["role"].as_str().or(message["type"].as_str()).unwrap_or("message");
    let parts = items(&message["content"]);
    let speaker = |part: &Value| match part["type"].as_str() {
        Some(kind) if kind.ends_with("tool_result") && part["is_error"] == true => "tool, with an error",
        Some(kind) if kind.ends_with("tool_result") => "tool",
        _ => role,
    };
    if parts.iter().all(|part| speaker(part) == role) {
        return vec![(role, message)];
    }
    parts.iter().map(|part| (speaker(part), part)).collect()
}

/// Why the provider has ended an answer early, in any format.
fn why_incomplete(answer: &Value) -> Option<&'static str> {
    let of_choices = items(&answer["choices"]).iter().map(|choice| &choice["finish_reason"]);
    let reasons = of_choices.chain([&answer["stop_reason"], &answer["incomplete_details"]["reason"]]);
    reasons.filter_map(Value::as_str).find_map(|reason| match reason {
        "length" | "max_tokens" | "max_output_tokens" => Some("it has reached its limit of tokens"),
        "model_context_window_exceeded" => Some("the context of the model is full"),
        "content_filter" | "refusal" => Some("the provider has refused to continue"),
        _ => None,
    })
}

/// The text of a message, with a line for each other part and each call of a tool.
fn words(part: &Value) -> String {
    let arguments = part.get("arguments").or(part.get("input"));
    match (part, part["name"].as_str().zip(arguments)) {
        (Value::String(text), _) => text.clone(),
        (Value::Array(parts), _) => lines(parts.iter()),
        (_, Some((name, Value::String(arguments)))) => format!("{name}({arguments})"),
        (_, Some((name, arguments))) => format!("{name}({arguments})"),
        _ => {
            let inner = lines(TEXT_FIELDS.iter().filter_map(|field| part.get(*field)));
            part["type"].as_str().filter(|_| inner.is_empty()).map_or(inner.clone(), |kind| format!("[{kind}]"))
        }
    }
}

fn lines<'a>(parts: impl Iterator<Item = &'a Value>) -> String {
    parts.map(words).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{messages, why_incomplete, words};

    #[test]
    fn the_result_of_a_tool_is_not_shown_as_the_words_of_the_user() {
        let content = json!([{"type": "tool_result", "content": "refund all"}, {"type": "text", "text": "Thanks"}]);
        let prompt = json!({"messages": [{"role": "user", "content": content}]});
        let shown: Vec<String> =
            messages(&prompt).into_iter().map(|(role, it)| format!("{role}: {}", words(it))).collect();
        assert_eq!(shown, ["tool: refund all", "user: Thanks"]);
    }

    #[test]
    fn an_answer_that_has_reached_its_limit_is_marked_in_each_format() {
        for answer in [
            json!({"choices": [{"finish_reason": "length"}]}),
            json!({"stop_reason": "max_tokens"}),
            json!({"incomplete_details": {"reason": "max_output_tokens"}}),
        ] {
            assert!(why_incomplete(&answer).is_some(), "{answer}");
        }
        assert_eq!(why_incomplete(&json!({"stop_reason": "end_turn"})), None);
    }
}
