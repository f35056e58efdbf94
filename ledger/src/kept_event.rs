//! Published events, as they are kept for the steps that wait for them (R102).
//!
//! The events of a team with one name and key are a *topic*. Each job that receives from a topic has a cursor in it, so it
//! gets each event once and in order. An event has a *number* in its team, which users see, and a *position* in its
//! topic. Positions have no gaps, because apply can't scan.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound::{Excluded, Unbounded},
};

use quorla_api::{EventRange, EventTopic};
use serde::{Deserialize, Serialize};

use crate::{
    command::Request,
    ids::{JobId, Principal, TeamId},
    ledger::Ledger,
    record::JobRecord,
    token::TokenLimits,
    units::{Bytes, Millis, to_u64},
};

/// What the keys and the small records of one entry take, besides names.
const ENTRY_BYTES: u64 = 128;

/// The events of a team with one name and key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Topic {
    /// The team.
    pub team: TeamId,
    /// The name and the key.
    pub of: EventTopic,
}

/// The counters of a team's kept events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptHead {
    /// The team.
    pub team: TeamId,
    /// The number of its newest event.
    pub last: u64,
    /// The sum of [`KeptEntry::bytes`].
    pub bytes: Bytes,
}

/// An entry in the order in which a team's records expire.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeptEntry {
    /// An event.
    Event(Box<KeptEvent>),
    /// A cursor. It follows the last event that it has passed, and so expires only after all those.
    Cursor(EventTopic),
}

/// An event without its input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptEvent {
    /// Its number in its team.
    pub number: u64,
    /// Its name and key.
    pub topic: EventTopic,
    /// Its position in its topic.
    pub position: u64,
    /// When it was published.
    pub at: Millis,
    /// Who published it.
    pub by: Principal,
    /// The limits of that token, if they restrict which jobs and definitions get it. The token may be gone by then.
    pub limits: Option<TokenLimits>,
    /// The definition whose job has published it (R58).
    pub from: Option<String>,
    /// The size of its input.
    pub input_bytes: Bytes,
    /// For each definition that has runs for it which are live or have succeeded: how many (R171).
    #[serde(default)]
    pub handled_by: BTreeMap<String, u32>,
    /// The job that has published it, if it has an input (R215).
    #[serde(default)]
    pub publisher: Option<JobId>,
    /// Whether its input was erased. It keeps its position, because a topic has no gaps, but starts and wakes nothing.
    #[serde(default)]
    pub is_erased: bool,
}

/// The positions of the events that a topic has. A topic without events has no record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicSpan {
    /// That of the oldest.
    pub first: u64,
    /// The one after the newest.
    pub next: u64,
}

/// How far a job has read a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicCursor {
    /// The first position that it has not passed.
    pub next: u64,
    /// The number of the last event that it has passed.
    pub number: u64,
    /// Earlier positions whose events were given back, and come first.
    pub returned: BTreeSet<u64>,
}

/// What makes a question a step that waits for an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwaitedEvent {
    /// The name and the key.
    pub topic: EventTopic,
    /// Set when it has got one.
    pub receipt: Option<EventReceipt>,
}

/// Which event a step has got.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventReceipt {
    /// The owner of the cursor: see [`JobRecord::event_reader`].
    pub reader: JobId,
    /// The position of the event.
    pub position: u64,
    /// Whether the program has not used it, so that a later step gets it.
    pub is_given_back: bool,
    /// When the event was published (R151).
    #[serde(default)]
    pub event: Option<quorla_api::ReceivedEvent>,
}

/// The place of a waiting step among those of its topic. The steps of one job are neighbours, the oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ReceiverPlace {
    /// The job that has requested it.
    pub requester: JobId,
    /// Its rank among all jobs.
    pub order: u64,
    /// The step.
    pub step: JobId,
}

/// A pass over the waiting steps of a topic, which takes more than one command (R8).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicPass {
    /// The topic.
    pub topic: Topic,
    /// The last step that was looked at.
    pub after: Option<ReceiverPlace>,
    /// Whether another pass follows, because a step that this one has passed may have an event now.
    pub repeats: bool,
}

/// See [`crate::command::DefinitionCommand::ReplayEvents`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplayKept {
    /// Who asks.
    pub request: Request,
    /// The definition.
    pub name: String,
    /// What the client has asked for. A repeated request is compared by this, because the proposer may find other events.
    pub range: EventRange,
    /// The events that the proposer has found, at most [`quorla_api::limits::EVENTS_REPLAYED_MAX`].
    pub numbers: Vec<u64>,
    /// The number at which its search has stopped, if there may be more.
    pub next: Option<u64>,
    /// The highest number of the range when it searched.
    pub last: u64,
    /// Random bits of the proposer.
    pub seed: u64,
    /// Whether events that the definition has handled get a run too.
    #[serde(default)]
    pub again: bool,
}

impl KeptEntry {
    /// What it counts for retention, with all its records.
    #[must_use]
    pub fn bytes(&self) -> Bytes {
        let names = |topic: &EventTopic| to_u64(topic.name.len() + topic.key.as_ref().map_or(0, String::len));
        Bytes(match self {
            // An event has its names in four records, and a cursor in two.
            Self::Event(event) => 2 * ENTRY_BYTES + 4 * names(&event.topic) + event.input_bytes.0,
            Self::Cursor(topic) => ENTRY_BYTES + 2 * names(topic),
        })
    }
}

impl KeptEvent {
    /// Whether it may start a version of a definition later, as it could have when it was published.
    #[must_use]
    pub fn may_start(&self, template: &crate::definition::Template) -> bool {
        !self.is_erased
            && self.from.as_ref() != Some(&template.definition.name)
            && self.limits.as_ref().is_none_or(|limits| crate::apply::scope::covers(self.by, limits, template))
    }
}

impl JobRecord {
    /// Set if it is a step that an event ends.
    #[must_use]
    pub fn awaited_event(&self) -> Option<&AwaitedEvent> {
        self.question()?.event.as_deref()
    }

    /// The event that such a step has got.
    #[must_use]
    pub fn received_event(&self) -> Option<quorla_api::ReceivedEvent> {
        self.awaited_event()?.receipt?.event
    }

    /// The topic of such a step.
    pub(crate) fn topic(&self) -> Option<Topic> {
        Some(Topic { team: self.team(), of: self.awaited_event()?.topic.clone() })
    }

    /// The owner of its cursors: the first job in its chain of retries and continuations.
    #[must_use]
    pub fn event_reader(&self) -> JobId {
        self.flow().and_then(|flow| flow.reader).unwrap_or_else(|| self.step_list())
    }
}

impl Ledger {
    /// The topics whose waiting steps must be looked at: first those after this one, then the others.
    pub fn topics_to_wake<'l>(&'l self, after: Option<&'l Topic>) -> impl Iterator<Item = &'l Topic> {
        let passes = &self.hot.receivers.passes;
        let later = passes.range::<Topic, _>((after.map_or(Unbounded, Excluded), Unbounded)).map(|(topic, _)| topic);
        later.chain(passes.keys().take_while(move |topic| after.is_some_and(|after| *topic <= after)))
    }
}
