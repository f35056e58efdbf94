//! Published events, which the cluster keeps for a time: steps wait for them, and definitions can get them again.
//!
//! The events that the cluster reports about its own jobs and nodes are in `view/event.rs`.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::definition::{ClusterEvent, check_short_name};
use crate::ids::{JobId, RequestId};
use crate::limits::KEY_BYTES_MAX;
use crate::payload::Payload;
use crate::refusal::{ErrorBody, ErrorCode};
use crate::request::ReadLevel;

/// The name of an event, and its key. A step gets the events that are equal in both.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EventTopic {
    /// The name of the event.
    pub name: String,
    /// What the event is about, such as the id of an order. Default: it has no key.
    #[serde(default)]
    pub key: Option<String>,
}

/// A selection of the kept events of a team. An event must match every field that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct EventRange {
    /// Only events with this name.
    pub event: Option<String>,
    /// Only events with this key.
    pub key: Option<String>,
    /// The lowest number.
    pub first: Option<u64>,
    /// The highest number.
    pub last: Option<u64>,
    /// Only events that were published at or after this time, in milliseconds since 1970.
    pub since_ms: Option<u64>,
    /// Only events that were published before this time.
    pub until_ms: Option<u64>,
}

/// Which kept events are listed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptEventsQuery {
    /// The events.
    pub range: EventRange,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// Kept events, the newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeptEventPage {
    /// At most `limits::KEPT_EVENTS_LISTED_MAX`. A page may be empty and still have a next one.
    pub events: Vec<KeptEventView>,
    /// The `last` of the next page, if there may be more.
    pub next: Option<u64>,
}

/// A published event that is kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeptEventView {
    /// Its number among the events of its team, from 1.
    pub number: u64,
    /// Its name.
    pub event: String,
    /// Its key.
    pub key: Option<String>,
    /// When it was published.
    pub at_ms: u64,
    /// Who published it. For a webhook: who applied the definition.
    pub by: String,
    /// The size of its input.
    pub input_bytes: u64,
    /// Its input, if the caller has published it or may read all inputs.
    pub input: Option<Payload>,
}

/// Kept events that a definition is to get, the oldest first. One request starts at most `limits::EVENTS_REPLAYED_MAX` runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplayEvents {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The definition. It gets only the event that it reads.
    pub definition: String,
    /// The events.
    pub range: EventRange,
    /// Only says which events would get a run.
    pub dry_run: bool,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
    /// Also starts a run for events that the definition has handled.
    #[serde(default)]
    pub again: bool,
}

/// What a replay has started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventsReplayed {
    /// One for each event that got a run.
    pub runs: Vec<ReplayedEvent>,
    /// The numbers of events that may not start this definition: it is outside of the limits of their publisher, or one of
    /// its own jobs has published them.
    pub left_out: Vec<u64>,
    /// The range for the next request, if there may be more.
    pub next: Option<EventRange>,
    /// The numbers of events that got no run, because they have one of this definition that is live or has succeeded.
    #[serde(default)]
    pub handled: Vec<u64>,
}

/// An event that a definition has got again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplayedEvent {
    /// Its number.
    pub number: u64,
    /// Its run. None in a dry run.
    pub job_id: Option<JobId>,
}

impl EventTopic {
    /// The events with this name and key.
    #[must_use]
    pub fn new(name: impl Into<String>, key: Option<&str>) -> Self {
        Self { name: name.into(), key: key.map(str::to_owned) }
    }

    /// Checks that users can publish such an event.
    ///
    /// # Errors
    /// `invalid_request`.
    pub fn check(&self) -> Result<(), ErrorBody> {
        check_short_name("an event", &self.name)?;
        let invalid =
            |message: String, hint: String| Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(hint));
        if self.name.starts_with(ClusterEvent::PREFIX) {
            let message = format!("names of events that begin with `{}` are the cluster's own", ClusterEvent::PREFIX);
            return invalid(message, "Choose another name.".to_owned());
        }
        let is_valid = |key: &String| (1..=KEY_BYTES_MAX).contains(&key.len()) && !key.contains(char::is_control);
        if !self.key.iter().all(is_valid) {
            let hint = format!("Use 1 to {KEY_BYTES_MAX} bytes without control characters.");
            return invalid(format!("the key of the event {} is invalid", self.name), hint);
        }
        Ok(())
    }

    /// The default name of a step that waits for it.
    #[must_use]
    pub fn step_name(&self) -> String {
        format!("receive {}", self.name)
    }
}

/// For people, such as `paid with the key "A-17"`.
impl fmt::Display for EventTopic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.key {
            Some(key) => write!(f, "{} with the key {key:?}", self.name),
            None => write!(f, "{} without a key", self.name),
        }
    }
}
