//! The output items of recent responses, by team and id.
//!
//! By default, Vercel's AI SDK sends earlier items of a conversation only as references. Providers store nothing here, so
//! the node puts the items in. Then their size is known, any provider can take the request, and no team gets the items
//! of another. They are only in memory: a function that begins again brings them back with its replays. An item
//! whose job was erased is not used again (R217).

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use quorla_api::limits::{MODEL_ITEMS_BYTES_MAX, MODEL_REQUEST_BYTES_MAX};
use quorla_api::{JobId, ModelEndpoint, TeamId};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::answer::Answer;
use crate::error::{ModelError, shortened};
use crate::prompt::Prompt;

/// What an entry takes beside its id and its JSON.
const ENTRY_BYTES: usize = 128;
const ID_SHOWN_BYTES_MAX: usize = 200;

/// The output items of the responses that have passed through this node lately.
#[derive(Default)]
pub struct RecentItems(Mutex<Generations>);

/// The request that an item has answered.
#[derive(Clone, Copy, Debug, Default)]
pub struct ItemSource {
    /// Its job.
    pub job: Option<JobId>,
    /// How many erasures were finished when it arrived.
    pub erasures: u64,
}

/// When the young items have half of the room, they replace the old ones. An item that is used is young again.
#[derive(Default)]
struct Generations {
    young: HashMap<(TeamId, String), Entry>,
    young_bytes: usize,
    old: HashMap<(TeamId, String), Entry>,
}

#[derive(Clone)]
enum Entry {
    Item(Box<RawValue>, ItemSource),
    /// Some servers repeat their ids. The newest item with this one may belong to another conversation.
    Ambiguous,
}

#[derive(Deserialize)]
struct Output {
    output: Vec<Box<RawValue>>,
}

#[derive(Deserialize)]
struct ItemHead {
    id: String,
}

impl RecentItems {
    /// Remembers the items of an answer, unless its request says that they won't be named.
    pub fn remember(&self, team: TeamId, source: ItemSource, prompt: &Prompt, answer: &Answer) {
        if prompt.endpoint() != ModelEndpoint::Responses || prompt.fields().raw("store") == Some("false") {
            return;
        }
        let items = serde_json::from_slice(&answer.body).map_or(Vec::new(), |Output { output }| output);
        for item in items {
            if let Ok(ItemHead { id }) = serde_json::from_str(item.get()) {
                self.generations().add((team, id), item, source);
            }
        }
    }

    /// Replaces the references in a request with their items. An item whose source `is_erased` counts as unknown.
    ///
    /// # Errors
    /// Status 400, if an item is not known, or the request becomes too large.
    pub fn resolve(
        &self,
        team: TeamId,
        prompt: &mut Prompt,
        is_erased: impl Fn(ItemSource) -> bool,
    ) -> Result<(), ModelError> {
        let input = prompt.fields().raw("input").filter(|_| prompt.endpoint().is_responses());
        let Some(mut input) = input.and_then(|input| serde_json::from_str::<Vec<Box<RawValue>>>(input).ok()) else {
            return Ok(());
        };
        let mut added_bytes = 0;
        for item in &mut input {
            let Some(id) = reference(item) else { continue };
            let found = self.generations().find((team, id.clone()));
            *item = match found {
                Some(Entry::Item(item, source)) if !is_erased(source) => item,
                Some(Entry::Ambiguous) => return Err(unresolved("Several items have had the id", &id)),
                Some(Entry::Item(..)) | None => {
                    return Err(unresolved("This node has not lately passed on the item", &id));
                }
            };
            added_bytes += item.get().len();
            if added_bytes > MODEL_REQUEST_BYTES_MAX {
                let message =
                    format!("the items that the request names have more than {MODEL_REQUEST_BYTES_MAX} bytes");
                return Err(ModelError::invalid("input", message));
            }
        }
        if added_bytes == 0 { Ok(()) } else { prompt.replace("input", &input) }
    }

    fn generations(&self) -> MutexGuard<'_, Generations> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Generations {
    fn add(&mut self, key: (TeamId, String), item: Box<RawValue>, source: ItemSource) {
        match self.find(key.clone()) {
            None => self.put(key, Entry::Item(item, source)),
            Some(Entry::Item(known, _)) if known.get() == item.get() => self.put(key, Entry::Item(item, source)),
            Some(_) => self.put(key, Entry::Ambiguous),
        }
    }

    fn put(&mut self, key: (TeamId, String), item: Entry) {
        let bytes = ENTRY_BYTES + key.1.len() + if let Entry::Item(json, _) = &item { json.get().len() } else { 0 };
        if bytes > MODEL_ITEMS_BYTES_MAX / 2 {
            return;
        }
        if self.young_bytes + bytes > MODEL_ITEMS_BYTES_MAX / 2 {
            self.old = std::mem::take(&mut self.young);
            self.young_bytes = 0;
        }
        if self.young.insert(key, item).is_none() {
            self.young_bytes += bytes;
        }
    }

    fn find(&mut self, key: (TeamId, String)) -> Option<Entry> {
        if let Some(item) = self.young.get(&key) {
            return Some(item.clone());
        }
        let item = self.old.remove(&key)?;
        self.put(key, item.clone());
        Some(item)
    }
}

/// The id in a reference. Its type may be left out.
fn reference(item: &RawValue) -> Option<String> {
    // Not a struct, which would refuse a key that is repeated. Providers take its last value.
    let item: Value = serde_json::from_str(item.get()).ok()?;
    let is_reference = item["type"].as_str().map_or(item["role"].is_null(), |kind| kind == "item_reference");
    item["id"].as_str().filter(|_| is_reference).map(str::to_owned)
}

fn unresolved(why: &str, id: &str) -> ModelError {
    let instead = format!(
        "{why} {:?}. Send whole items; Vercel's AI SDK does that with \
         providerOptions: {{ openai: {{ store: false }} }}.",
        shortened(id, ID_SHOWN_BYTES_MAX)
    );
    ModelError::of_state("input", "item_reference", &instead)
}

#[cfg(test)]
mod tests {
    use quorla_api::ModelProvider;
    use serde_json::json;

    use super::*;

    fn request(input: &str) -> Prompt {
        Prompt::read(ModelEndpoint::Responses, format!(r#"{{"model": "a", "input": [{input}]}}"#).as_bytes()).unwrap()
    }

    fn remember(items: &RecentItems, id: &str, bytes: usize) {
        let answer = json!({"output": [{"type": "reasoning", "id": id, "encrypted_content": "x".repeat(bytes)}]});
        items.remember(TeamId::DEFAULT, ItemSource::default(), &request(""), &Answer::whole(answer.to_string()));
    }

    #[test]
    fn a_reference_becomes_its_item_and_counts_in_full_but_only_in_its_team() {
        let items = RecentItems::default();
        remember(&items, "rs", 9_000);
        for reference in [r#"{"type": "item_reference", "id": "rs"}"#, r#"{"id": "rs"}"#, r#"{"id": "a", "id": "rs"}"#]
        {
            let mut prompt = request(&format!(r#"{{"id": "own", "role": "user"}}, {reference}"#));
            assert!(items.resolve(TeamId(7), &mut prompt, |_| false).unwrap_err().message().contains("store: false"));
            assert!(items.resolve(TeamId::DEFAULT, &mut prompt, |_| true).is_err(), "its job was erased");
            items.resolve(TeamId::DEFAULT, &mut prompt, |_| false).unwrap();
            assert_eq!(prompt.fields().value("input")[1]["type"], "reasoning");
            assert!(prompt.worst_case(&ModelProvider::default()).input_tokens > 9_000);
        }
    }

    #[test]
    fn an_id_that_a_provider_has_given_to_two_items_names_neither() {
        let items = RecentItems::default();
        let resolved = || items.resolve(TeamId::DEFAULT, &mut request(r#"{"id": "rs"}"#), |_| false);
        remember(&items, "rs", 1);
        remember(&items, "rs", 1);
        assert_eq!(resolved(), Ok(()), "a replay brings the same item");
        remember(&items, "rs", 2);
        assert!(resolved().unwrap_err().message().contains("Several items"));
    }

    #[test]
    fn items_in_use_stay_and_the_others_make_room() {
        let items = RecentItems::default();
        let is_known = |id: &str| items.generations().find((TeamId::DEFAULT, id.to_owned())).is_some();
        remember(&items, "used", 1);
        remember(&items, "idle", 1);
        for round in 0..2 {
            items.generations().young_bytes = MODEL_ITEMS_BYTES_MAX / 2;
            remember(&items, &round.to_string(), 1);
            assert!(is_known("used"));
        }
        assert!(!is_known("idle"));
    }
}
