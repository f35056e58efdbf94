//! OpenAI's Responses. Providers store them by default; here they are told not to.

use serde_json::Value;

use super::{Assembly, EventKind, Format, Size, parts, required};
use crate::error::ModelError;
use crate::fields::{Fields, is_set, items};

const WHOLE_CONVERSATION: &str = "Send the whole conversation as `input`.";
const STATE: [(&str, &str); 4] = [
    ("previous_response_id", WHOLE_CONVERSATION),
    ("conversation", WHOLE_CONVERSATION),
    ("prompt", "Send its text as `instructions`."),
    ("background", "Leave it out, and make the request in a job: that outlives its caller."),
];
/// Events that only announce what follows.
const EMPTY_EVENTS: [&str; 7] = [
    "response.created",
    "response.queued",
    "response.in_progress",
    "response.output_item.added",
    "response.content_part.added",
    "response.reasoning_summary_part.added",
    "keepalive",
];

pub(super) struct Responses;

/// Makes a conversation shorter. No field limits its output.
pub(super) struct Compaction;

#[derive(Default)]
struct StreamedResponse {
    /// From the last event. Null until then.
    response: Value,
    items: Vec<Value>,
}

impl Format for Responses {
    fn measure(&self, request: &Fields, bytes: u64) -> Result<Size, ModelError> {
        parts::refuse_state(request, &STATE)?;
        required(request, "input")?;
        parts::measure(request, "input", bytes)
    }

    fn is_complete(&self, answer: &Fields, _: u64) -> bool {
        let output = answer.value("output");
        output.is_array() && is_answer(&answer.value("status"), is_set(&output))
    }

    fn limit_fields(&self) -> &'static [&'static str] {
        &["max_output_tokens", "n_predict"]
    }

    fn incidental_fields(&self) -> &'static [&'static str] {
        &["prompt_cache_key", "metadata", "client_metadata"]
    }

    /// What no request stores, no request of another team can name.
    fn prepare(&self, request: &mut Fields) {
        request.set("store", false);
    }

    fn assembly(&self, _: u64) -> Option<Box<dyn Assembly>> {
        Some(Box::<StreamedResponse>::default())
    }
}

impl Format for Compaction {
    fn measure(&self, request: &Fields, bytes: u64) -> Result<Size, ModelError> {
        Responses.measure(request, bytes).map(|size| Size { is_unbounded: true, ..size })
    }

    fn is_complete(&self, answer: &Fields, _: u64) -> bool {
        !items(&answer.value("output")).is_empty()
    }

    fn incidental_fields(&self) -> &'static [&'static str] {
        Responses.incidental_fields()
    }
}

impl Assembly for StreamedResponse {
    fn add(&mut self, mut event: Value) -> EventKind {
        match event["type"].as_str().unwrap_or("keepalive") {
            "response.completed" | "response.incomplete" => {
                self.response = event["response"].take();
                EventKind::Last
            }
            "response.output_item.done" => {
                self.items.push(event["item"].take());
                EventKind::Content
            }
            kind if EMPTY_EVENTS.contains(&kind) => EventKind::Empty,
            _ => EventKind::Content,
        }
    }

    fn is_finished(&self) -> bool {
        let has_output = !self.items.is_empty() || is_set(&self.response["output"]);
        self.response.is_object() && is_answer(&self.response["status"], has_output)
    }

    fn into_answer(self: Box<Self>) -> Value {
        let Self { mut response, items } = *self;
        // Some providers don't repeat the items in their last event.
        if !is_set(&response["output"]) {
            response["output"] = items.into();
        }
        response
    }
}

/// An answer that has reached its limit is `incomplete`, and says so to its caller. Some servers send no status.
fn is_answer(status: &Value, has_output: bool) -> bool {
    status.as_str().map_or(has_output, |status| matches!(status, "completed" | "incomplete"))
}
