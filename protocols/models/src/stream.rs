//! The events of one try, without any I/O: which of them the caller gets, and when, and what they have used.
//!
//! R91: events before the first content are held back, so another provider can still take over. So is the end of the
//! answer, until it is recorded: a caller that stops reading there loses neither the usage nor the recording.

use serde_json::{Map, Value};

use crate::answer::Answer;
use crate::failure::Failure;
use crate::fields::is_set;
use crate::format::{Assembly, EventKind};
use crate::usage::{BESIDE_USAGE, Reported};

/// Where providers put the usage in an event.
const USAGE_PATHS: [&str; 5] = ["/usage", "/message/usage", "/response/usage", "/choices/0/usage", "/x_groq/usage"];
/// The parts of the input that Anthropic's format counts beside `input_tokens`.
const CACHE_FIELDS: [&str; 2] = ["cache_read_input_tokens", "cache_creation_input_tokens"];

/// A stream while it is read.
pub(crate) struct Events {
    assembly: Box<dyn Assembly>,
    wants_usage: bool,
    text: String,
    /// How much of `text` the caller may get now, and has got.
    released_bytes: usize,
    sent_bytes: usize,
    has_content: bool,
    has_ended: bool,
    is_whole: bool,
    /// The newest numbers. Providers leave out, or set to 0, what they have said before.
    usage: Map<String, Value>,
    /// Whether no content has come since the usage.
    is_usage_current: bool,
    is_usage_final: bool,
}

impl Events {
    pub(crate) fn new(assembly: Box<dyn Assembly>, wants_usage: bool) -> Self {
        Self {
            assembly,
            wants_usage,
            text: String::new(),
            released_bytes: 0,
            sent_bytes: 0,
            has_content: false,
            has_ended: false,
            is_whole: false,
            usage: Map::new(),
            is_usage_current: false,
            is_usage_final: false,
        }
    }

    /// Adds an event, which is an object. `data` is its text.
    pub(crate) fn add(&mut self, name: Option<&str>, data: &str, event: Value) {
        let has_usage = self.add_usage(&event);
        let kind = self.assembly.add(event);
        self.has_content |= kind == EventKind::Content;
        self.has_ended = kind == EventKind::Last;
        self.is_whole = self.assembly.is_finished();
        self.is_usage_current = has_usage || (self.is_usage_current && kind != EventKind::Content);
        self.is_usage_final = self.is_usage_current && (self.is_whole || kind == EventKind::Usage && self.has_content);
        if kind == EventKind::Usage && !self.wants_usage {
            return;
        }
        if kind == EventKind::Content {
            // Some providers repeat the reason for the end in each event. Then only the newest one is held back.
            self.released_bytes = self.text.len();
        }
        self.text.extend(name.map(|name| format!("event: {name}\n")));
        self.text.extend(["data: ", &data.replace('\n', " "), "\n\n"]);
        if self.has_content && !self.is_whole && !self.has_ended {
            self.released_bytes = self.text.len();
        }
    }

    /// The provider has sent `[DONE]`.
    pub(crate) fn add_done(&mut self) {
        self.is_whole = self.assembly.is_whole_at_done(self.is_usage_final);
        self.is_usage_final |= self.is_whole && self.is_usage_current;
    }

    /// The provider has sent an error. Whatever usage comes with it is final.
    pub(crate) fn add_error(&mut self, event: &Value) {
        self.is_usage_final |= self.add_usage(event);
    }

    /// The events that the caller may get now, and has not got.
    pub(crate) fn take_released(&mut self) -> &str {
        let from = std::mem::replace(&mut self.sent_bytes, self.released_bytes);
        &self.text[from..self.released_bytes]
    }

    pub(crate) const fn has_content(&self) -> bool {
        self.has_content
    }

    /// Whether the answer would be complete if nothing more came.
    pub(crate) const fn is_whole(&self) -> bool {
        self.is_whole
    }

    pub(crate) const fn has_ended(&self) -> bool {
        self.has_ended
    }

    pub(crate) fn reported(&self) -> Option<Reported> {
        Reported::read(&Some(&self.usage).filter(|usage| !usage.is_empty())?.clone().into(), true, self.is_usage_final)
    }

    pub(crate) fn into_answer(mut self) -> Result<Answer, Failure> {
        if !self.is_whole {
            let why = if self.has_content { "the stream ended early" } else { "the stream had no answer" };
            return Err(Failure::Broken(why.to_owned()));
        }
        self.text.push_str(if self.has_ended { "" } else { self.assembly.last_event() });
        let body = self.assembly.into_answer().to_string().into();
        Ok(Answer { body, events: Some(self.text.into()), sent_bytes: self.sent_bytes })
    }

    fn add_usage(&mut self, event: &Value) -> bool {
        for field in BESIDE_USAGE {
            let found = [&event[field], &event["response"][field]].into_iter().find(|value| is_set(value));
            self.usage.extend(found.map(|value| (field.to_owned(), value.clone())));
        }
        let Some(usage) = USAGE_PATHS.iter().find_map(|path| event.pointer(path)?.as_object()) else { return false };
        // Such an event may move tokens from one part of the input to another, so its zeros are meant.
        let splits_input = CACHE_FIELDS.iter().any(|field| usage.get(*field).and_then(Value::as_u64) > Some(0));
        let is_news = |(field, value): &(&String, &Value)| {
            let is_meant = splits_input && field.ends_with("input_tokens");
            is_set(value) && (value.as_u64() != Some(0) || is_meant || !self.usage.contains_key(*field))
        };
        let news: Vec<_> = usage.iter().filter(is_news).map(|(field, value)| (field.clone(), value.clone())).collect();
        self.usage.extend(news);
        true
    }
}

#[cfg(test)]
mod tests;
