//! The steps that wait for an event, by their topics (R102). All of it follows from live jobs and stored passes.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound::{Excluded, Unbounded},
    sync::Arc,
};

use crate::{
    ids::JobId,
    kept_event::{ReceiverPlace, Topic, TopicPass},
    record::JobRecord,
};

/// An index of the steps that wait for an event, by topic.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Receivers {
    waiting: BTreeMap<Arc<Topic>, BTreeSet<ReceiverPlace>>,
    /// By step.
    places: BTreeMap<JobId, (Arc<Topic>, ReceiverPlace)>,
    pub(crate) passes: BTreeMap<Topic, TopicPass>,
}

impl Receivers {
    pub(super) fn put(&mut self, record: &JobRecord) {
        let Some((topic, of)) = record.topic().zip(record.step_of()) else { return };
        let place = ReceiverPlace { requester: of.job, order: record.order, step: record.id };
        let known = self.waiting.get_key_value(&topic).map(|(known, _)| Arc::clone(known));
        let topic = known.unwrap_or_else(|| Arc::new(topic));
        self.waiting.entry(Arc::clone(&topic)).or_default().insert(place);
        self.places.insert(record.id, (topic, place));
    }

    pub(super) fn remove(&mut self, step: JobId) {
        let Some((topic, place)) = self.places.remove(&step) else { return };
        let waiting = self.waiting.get_mut(&topic).expect("R5: a waiting step is known to its topic");
        waiting.remove(&place);
        if waiting.is_empty() {
            self.waiting.remove(&topic);
        }
    }

    /// How many steps wait for this topic.
    pub(crate) fn count(&self, topic: &Topic) -> usize {
        self.waiting.get(topic).map_or(0, BTreeSet::len)
    }

    /// At most `max` of them, after this place.
    pub(crate) fn after(&self, topic: &Topic, after: Option<ReceiverPlace>, max: usize) -> Vec<ReceiverPlace> {
        let range = (after.map_or(Unbounded, Excluded), Unbounded);
        self.waiting.get(topic).into_iter().flat_map(|waiting| waiting.range(range)).take(max).copied().collect()
    }

    /// Whether an older step of the same job waits for the same topic.
    pub(crate) fn is_behind(&self, step: JobId) -> bool {
        let Some((topic, place)) = self.places.get(&step) else { return false };
        self.waiting[topic].range(..*place).next_back().is_some_and(|other| other.requester == place.requester)
    }

    /// Whether a pass over the topic of this step is under way.
    pub(crate) fn is_in_pass(&self, step: JobId) -> bool {
        self.places.get(&step).is_some_and(|(topic, _)| self.passes.contains_key(&**topic))
    }
}
