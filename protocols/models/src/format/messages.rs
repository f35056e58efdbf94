//! Anthropic's messages.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::{Assembly, EventKind, Format, Size, parts, required};
use crate::error::ModelError;
use crate::fields::{Fields, is_set};

const STATE: [(&str, &str); 1] = [("thread", "Send the whole conversation as `messages`.")];
/// The categories in which Anthropic does not bill a refusal that comes before any output. Nor does it without a category.
const UNBILLED_REFUSALS: [&str; 3] = ["cyber", "cryptanalysis", "general_harms"];

type Object = Map<String, Value>;

pub(super) struct Messages;

#[derive(Default)]
struct StreamedMessage {
    /// Clients can't read a stream without its first event.
    has_started: bool,
    message: Object,
    blocks: BTreeMap<u64, Object>,
}

impl Format for Messages {
    fn measure(&self, request: &Fields, bytes: u64) -> Result<Size, ModelError> {
        parts::refuse_state(request, &STATE)?;
        required(request, "messages")?;
        parts::measure(request, "messages", bytes)
    }

    fn is_complete(&self, answer: &Fields, _: u64) -> bool {
        answer.value("content").is_array() && is_set(&answer.value("stop_reason"))
    }

    fn is_unbilled(&self, answer: &[u8]) -> bool {
        let Ok(answer) = serde_json::from_slice::<Fields>(answer) else { return false };
        let details = answer.value("stop_details");
        let is_free = details["category"].as_str().is_none_or(|category| UNBILLED_REFUSALS.contains(&category));
        details["type"] == "refusal" && is_free && !is_set(&answer.value("content"))
    }

    fn limit_fields(&self) -> &'static [&'static str] {
        &["max_tokens", "n_predict"]
    }

    fn incidental_fields(&self) -> &'static [&'static str] {
        &["metadata"]
    }

    fn assembly(&self, _: u64) -> Option<Box<dyn Assembly>> {
        Some(Box::<StreamedMessage>::default())
    }
}

impl Assembly for StreamedMessage {
    fn add(&mut self, mut event: Value) -> EventKind {
        let index = event["index"].as_u64().unwrap_or_default();
        let kind = event["type"].take();
        let mut object = |field: &str| if let Value::Object(it) = event[field].take() { it } else { Object::new() };
        match kind.as_str().unwrap_or_default() {
            "message_start" => {
                self.has_started = true;
                self.message = object("message");
            }
            "content_block_start" => drop(self.blocks.insert(index, object("content_block"))),
            "content_block_delta" => {
                add_delta(self.blocks.entry(index).or_default(), object("delta"));
                return EventKind::Content;
            }
            "content_block_stop" => return EventKind::Content,
            "message_delta" => {
                self.message.extend(object("delta"));
                let known = self.message.get("usage").and_then(Value::as_object).cloned().unwrap_or_default();
                let usage = known.into_iter().chain(object("usage").into_iter().filter(|(_, it)| !it.is_null()));
                self.message.insert("usage".to_owned(), Value::Object(usage.collect()));
            }
            "message_stop" => return EventKind::Last,
            _ => {}
        }
        EventKind::Empty
    }

    fn is_finished(&self) -> bool {
        self.has_started && self.message.get("stop_reason").is_some_and(is_set)
    }

    fn last_event(&self) -> &'static str {
        "event: message_stop\ndata: {\"type\":\"message_stop\"}\n\n"
    }

    fn into_answer(self: Box<Self>) -> Value {
        let Self { mut message, blocks, .. } = *self;
        let with_input = |mut block: Object| {
            let input = block.remove("partial_json").and_then(|json| serde_json::from_str(json.as_str()?).ok());
            block.extend(input.map(|input| ("input".to_owned(), input)));
            Value::Object(block)
        };
        message.insert("content".to_owned(), blocks.into_values().map(with_input).collect());
        message.into()
    }
}

fn add_delta(block: &mut Object, delta: Object) {
    for (field, more) in delta.into_iter().filter(|(field, _)| field != "type") {
        let field = if field == "citation" { "citations".to_owned() } else { field };
        let is_list = field == "citations";
        match (block.entry(field).or_insert(Value::Null), more) {
            (Value::String(known), Value::String(more)) => known.push_str(&more),
            (Value::Array(known), more) => known.push(more),
            (known, more) => *known = if is_list { Value::Array(vec![more]) } else { more },
        }
    }
}
