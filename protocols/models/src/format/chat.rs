//! OpenAI's chat completions. Fields that are not known here survive when events are joined to one completion.

use std::collections::BTreeMap;

use quorla_api::{LimitField, ModelProvider};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

use super::{Assembly, EventKind, Format, MEDIA_TOKENS, Size, TEMPLATE_TOKENS, parts, required};
use crate::error::ModelError;
use crate::fields::{Fields, count, is_set, items};

const END_OF_STREAM: &str = "data: [DONE]\n\n";
/// Text fields that an event repeats or replaces. An event appends to all other text fields.
const WHOLE_TEXTS: [&str; 7] = ["role", "id", "type", "name", "format", "finish_reason", "native_finish_reason"];
/// Values of `finish_reason` by which OpenRouter, Mistral and DeepSeek say that they have failed.
const FAILED: [&str; 2] = ["error", "insufficient_system_resource"];
/// The fields by which OpenAI, xAI and OpenRouter are asked to search, or to use other tools of their own.
const SEARCH_FIELDS: [&str; 3] = ["web_search_options", "search_parameters", "plugins"];

type Object = Map<String, Value>;
/// A map, because a struct would refuse a key that is repeated. Providers take its last value.
type Message<'a> = BTreeMap<String, &'a RawValue>;

pub(super) struct Chat;

/// The events of a stream so far, as one completion.
#[derive(Default)]
struct Completion {
    fields: Object,
    choices: Vec<Value>,
    choices_asked: u64,
}

#[derive(Deserialize)]
struct Part {
    r#type: String,
}

impl Format for Chat {
    fn measure(&self, request: &Fields, bytes: u64) -> Result<Size, ModelError> {
        let messages: Vec<Message<'_>> = serde_json::from_str(required(request, "messages")?).unwrap_or_default();
        let mut size = Size {
            results: request.counts(&["n", "best_of"])?.into_iter().max().unwrap_or(1).max(1),
            wants_audio: request.has("audio") || items(&request.value("modalities")).contains(&"audio".into()),
            is_unbounded: SEARCH_FIELDS.iter().any(|field| request.has(field))
                || !parts::checked(request, "tools").is_ok_and(|tools| items(&tools).iter().all(parts::is_function)),
            ..Size::of(bytes + TEMPLATE_TOKENS)
        };
        let contents = messages.iter().filter_map(|message| message.get("content").copied());
        for part in contents.filter_map(|content| serde_json::from_str::<Vec<&RawValue>>(content.get()).ok()).flatten()
        {
            match serde_json::from_str::<Part>(part.get()).as_ref().map(|part| part.r#type.as_str()) {
                Ok("text" | "refusal") => {}
                Err(_) if part.get().starts_with('"') => {}
                Ok("image_url") => size.input_tokens = size.input_tokens + MEDIA_TOKENS - count(part.get().len()),
                kind => {
                    size.input_tokens += MEDIA_TOKENS;
                    size.sends_audio |= !matches!(kind, Ok("file"));
                }
            }
        }
        Ok(size)
    }

    fn is_complete(&self, answer: &Fields, _: u64) -> bool {
        let choices = answer.value("choices");
        let is_whole = |choice: &Value| choice["message"].is_object() && !has_failed(choice);
        !items(&choices).is_empty() && items(&choices).iter().all(is_whole)
    }

    /// The last one is llama.cpp's.
    fn limit_fields(&self) -> &'static [&'static str] {
        &["max_tokens", "max_completion_tokens", "n_predict"]
    }

    /// OpenAI's newer models refuse `max_tokens`. Several other servers ignore its successor, which would lift the limit.
    fn limit_field(&self, provider: &ModelProvider) -> &'static str {
        let is_openai = provider.host().ends_with("api.openai.com") || provider.host().ends_with(".azure.com");
        let usual = if is_openai { LimitField::MaxCompletionTokens } else { LimitField::MaxTokens };
        match provider.limit_field.unwrap_or(usual) {
            LimitField::MaxTokens => "max_tokens",
            LimitField::MaxCompletionTokens => "max_completion_tokens",
        }
    }

    fn assembly(&self, results: u64) -> Option<Box<dyn Assembly>> {
        Some(Box::new(Completion { choices_asked: results, ..Completion::default() }))
    }

    fn as_events(&self, answer: &[u8], with_usage: bool) -> Option<String> {
        Some(as_events(serde_json::from_slice(answer).ok()?, with_usage))
    }
}

impl Assembly for Completion {
    fn add(&mut self, event: Value) -> EventKind {
        let Value::Object(mut event) = event else { return EventKind::Empty };
        let choices = if let Some(Value::Array(choices)) = event.remove("choices") { choices } else { Vec::new() };
        let kind = match () {
            () if choices.iter().any(has_content) => EventKind::Content,
            // Programs that did not ask for this event expect a choice in each one.
            () if choices.is_empty() && event.get("usage").is_some_and(Value::is_object) => EventKind::Usage,
            () => EventKind::Empty,
        };
        for mut choice in choices {
            if let Some(fields) = choice.as_object_mut() {
                rename(fields, "delta", "message");
                fields.entry("index").or_insert(0.into());
            }
            add_item(&mut self.choices, choice);
        }
        self.fields.extend(event.into_iter().filter(|(_, value)| !value.is_null()));
        kind
    }

    fn is_finished(&self) -> bool {
        count(self.choices.len()) >= self.choices_asked && self.is_whole_at_done(false)
    }

    /// A proxy may send `[DONE]` after its own provider broke off. So either the reason for the end is needed, or the
    /// usage. Some servers send fewer choices than were asked for.
    fn is_whole_at_done(&self, has_usage: bool) -> bool {
        let is_whole = |choice: &Value| (has_usage || is_set(&choice["finish_reason"])) && !has_failed(choice);
        !self.choices.is_empty() && self.choices.iter().all(is_whole)
    }

    fn last_event(&self) -> &'static str {
        END_OF_STREAM
    }

    fn into_answer(mut self: Box<Self>) -> Value {
        self.fields.insert("object".to_owned(), "chat.completion".into());
        self.fields.insert("choices".to_owned(), self.choices.into());
        self.fields.into()
    }
}

fn has_content(choice: &Value) -> bool {
    choice["delta"].as_object().is_some_and(|delta| delta.iter().any(|(field, value)| field != "role" && is_set(value)))
}

fn has_failed(choice: &Value) -> bool {
    choice["finish_reason"].as_str().is_some_and(|reason| FAILED.contains(&reason))
}

/// For a provider that ignores `stream`, and for recordings of 0.3.0.
/// One event with all content, one with the reasons for the end, and one with the usage.
fn as_events(mut completion: Object, with_usage: bool) -> String {
    let usage = completion.remove("usage").filter(|_| with_usage);
    let mut contents = Vec::new();
    let mut ends = Vec::new();
    let Value::Array(choices) = completion.remove("choices").unwrap_or_default() else {
        return END_OF_STREAM.to_owned();
    };
    for (position, choice) in choices.into_iter().enumerate() {
        let Value::Object(mut choice) = choice else { continue };
        let index = choice.entry("index").or_insert(position.into()).clone();
        rename(&mut choice, "message", "delta");
        let calls = choice.get_mut("delta").and_then(|delta| delta.get_mut("tool_calls")).and_then(Value::as_array_mut);
        for (position, call) in calls.into_iter().flatten().filter_map(Value::as_object_mut).enumerate() {
            call.insert("index".to_owned(), position.into());
        }
        let finish_reason = choice.insert("finish_reason".to_owned(), Value::Null);
        ends.push(json!({"index": index, "delta": {}, "finish_reason": finish_reason}));
        contents.push(Value::from(choice));
    }
    completion.insert("object".to_owned(), "chat.completion.chunk".into());
    let event = |choices: Vec<Value>, usage: Option<Value>| {
        let mut event = completion.clone();
        event.insert("choices".to_owned(), choices.into());
        event.extend(usage.map(|usage| ("usage".to_owned(), usage)));
        format!("data: {}\n\n", Value::from(event))
    };
    let usage = usage.map(|usage| event(Vec::new(), Some(usage))).unwrap_or_default();
    format!("{}{}{usage}{END_OF_STREAM}", event(contents, None), event(ends, None))
}

fn rename(fields: &mut Object, from: &str, to: &str) {
    if let Some(value) = fields.remove(from) {
        fields.insert(to.to_owned(), value);
    }
}

/// An item continues the one with the same `index`. Without an index, it is a further one.
fn add_item(items: &mut Vec<Value>, item: Value) {
    let same = item.get("index").and_then(|index| items.iter_mut().rfind(|known| known.get("index") == Some(index)));
    match same.filter(|known| !begins_another_call(known, &item)) {
        Some(known) => add(known, "", item),
        None => items.push(item),
    }
}

/// Some servers, such as Gemini, give all tool calls the index 0.
fn begins_another_call(known: &Value, item: &Value) -> bool {
    let is_text = |value: &Value| value.as_str().is_some_and(|text| !text.is_empty());
    is_text(&item["function"]["name"]) && is_text(&item["id"]) && is_text(&known["id"]) && item["id"] != known["id"]
}

fn add(known: &mut Value, field: &str, more: Value) {
    match (known, more) {
        (_, Value::Null) => {}
        (Value::String(known), Value::String(more)) if more.is_empty() || !WHOLE_TEXTS.contains(&field) => {
            known.push_str(&more)
        }
        (Value::Array(known), Value::Array(more)) => more.into_iter().for_each(|item| add_item(known, item)),
        (Value::Object(known), Value::Object(more)) => {
            for (field, value) in more {
                add(known.entry(&field).or_insert(Value::Null), &field, value);
            }
        }
        (known, more) => *known = more,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(events: impl IntoIterator<Item = Value>) -> Value {
        let mut completion = Completion::default();
        events.into_iter().for_each(|event| _ = completion.add(event));
        Box::new(completion).into_answer()
    }

    fn streamed() -> Value {
        let delta =
            |index: u32, delta: Value| json!({"id": "c", "usage": null, "choices": [{"index": index, "delta": delta}]});
        let call =
            |index: u32, function: Value| delta(1, json!({"tool_calls": [{"index": index, "function": function}]}));
        joined([
            delta(0, json!({"role": "assistant", "content": null, "thoughts": "h"})),
            call(0, json!({"name": "find", "arguments": "{\"a\""})),
            delta(0, json!({"role": "assistant", "content": "Hel", "thoughts": "m"})),
            call(1, json!({"name": "add", "arguments": "{}"})),
            call(0, json!({"name": "", "arguments": ": 1}"})),
            delta(0, json!({"content": "lo"})),
            json!({"choices": [{"index": 0, "finish_reason": "stop"}, {"index": 1, "finish_reason": "tool_calls"}]}),
            json!({"choices": [], "usage": {"prompt_tokens": 3, "completion_tokens": 9}}),
        ])
    }

    #[test]
    fn events_add_up_to_one_completion() {
        let calls = json!([
            {"index": 0, "function": {"name": "find", "arguments": "{\"a\": 1}"}},
            {"index": 1, "function": {"name": "add", "arguments": "{}"}},
        ]);
        let choices = json!([
            {"index": 0, "finish_reason": "stop", "message": {"role": "assistant", "content": "Hello", "thoughts": "hm"}},
            {"index": 1, "finish_reason": "tool_calls", "message": {"tool_calls": calls}},
        ]);
        let usage = json!({"prompt_tokens": 3, "completion_tokens": 9});
        assert_eq!(streamed(), json!({"id": "c", "object": "chat.completion", "choices": choices, "usage": usage}));
    }

    #[test]
    fn a_replayed_stream_adds_up_to_the_same_completion() {
        let text = as_events(serde_json::from_value(streamed()).unwrap(), true);
        let events = text.strip_suffix(END_OF_STREAM).unwrap().split_terminator("\n\n");
        assert_eq!(joined(events.map(|event| serde_json::from_str(&event["data: ".len()..]).unwrap())), streamed());
        assert!(!as_events(serde_json::from_value(streamed()).unwrap(), false).contains("usage"));
    }

    #[test]
    fn tool_calls_that_share_an_index_stay_apart_in_a_replay() {
        let call = |index: u32, id: &str, name: &str, arguments: &str| json!({"index": index, "id": id, "function": {"name": name, "arguments": arguments}});
        let sent = [call(0, "a", "find", "{}"), call(0, "b", "find", "{"), call(0, "", "", "}")];
        let recorded = joined(sent.map(|call| json!({"choices": [{"delta": {"tool_calls": [call]}}]})));
        let text = as_events(serde_json::from_value(recorded).unwrap(), false);
        let first: Value = serde_json::from_str(&text.lines().next().unwrap()["data: ".len()..]).unwrap();
        let expected = json!([call(0, "a", "find", "{}"), call(1, "b", "find", "{}")]);
        assert_eq!(first["choices"][0]["delta"]["tool_calls"], expected);
    }
}
