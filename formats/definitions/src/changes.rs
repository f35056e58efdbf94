//! The differences between two versions of a definition, key by key, as `definition info` writes them.

use std::collections::BTreeMap;
use std::fmt;

use quorla_api::{Definition, DefinitionApplied, SetPin};
use serde_json::{Value, json};

use crate::read::STEP_KEYS;
use crate::tree::{Kind, Node};
use crate::write::{DefinitionKeys, Pairs, inline, key};

/// A key that is added, changed or removed. A key that is missing on one side has its default there.
#[derive(Debug)]
pub struct Change {
    key: String,
    from: Option<Node>,
    to: Option<Node>,
}

/// The added and changed keys in the order of the new version, and then the removed ones.
#[must_use]
pub fn changes(previous: Option<&Definition>, next: &Definition) -> Vec<Change> {
    let mut old: BTreeMap<String, Node> = previous.into_iter().flat_map(flat_keys).collect();
    let mut changes = Vec::new();
    for (key, to) in flat_keys(next) {
        let from = old.remove(&key);
        if from.as_ref().is_none_or(|from| from.json() != to.json()) {
            changes.push(Change { key, from, to: Some(to) });
        }
    }
    changes.extend(old.into_iter().map(|(key, from)| Change { key, from: Some(from), to: None }));
    changes
}

/// R225: all that applying `next` changes: its keys, and the content of the images and file sets that keep their names.
#[must_use]
pub fn applied_changes(applied: &DefinitionApplied, next: &Definition) -> Vec<Change> {
    if !applied.changed {
        return Vec::new();
    }
    let mut all = changes(applied.previous.as_ref(), next);
    for SetPin { set, digest } in &applied.pins {
        if let Some(before) = SetPin::find(&applied.previous_pins, set).filter(|before| before != digest) {
            let [from, to] = [before, *digest].map(|digest| Some(Node::from(Value::from(digest.to_string()))));
            all.push(Change { key: format!("content of {set}"), from, to });
        }
    }
    all
}

/// Each new step, with the keys that it lacks although all former steps of its kind have them. A stored definition does
/// not say which values were defaults, and if each step has another value, none can be found.
#[must_use]
pub fn keys_that_new_steps_lack(previous: &Definition, next: &Definition) -> Vec<(String, Vec<String>)> {
    let keys_of = |(name, pairs): (String, Pairs)| {
        let mut flat = Pairs::new();
        let is_default = |key: &str| !STEP_KEYS.contains(&key) && !["command", "function", "input"].contains(&key);
        flatten("", pairs.into_iter().filter(|(key, _)| is_default(key)).collect(), &mut flat);
        (name, flat.into_iter().map(|(key, _)| key).collect::<Vec<String>>())
    };
    let keys: BTreeMap<String, Vec<String>> = DefinitionKeys::of(next).steps.into_iter().map(keys_of).collect();
    let was_there = |name: &str| previous.steps.iter().any(|step| step.name == name);
    let mut lacking = Vec::new();
    for new in next.steps.iter().filter(|step| !was_there(&step.name)) {
        let is_call = new.job.function.is_some();
        let peers = next.steps.iter().filter(|step| was_there(&step.name) && step.job.function.is_some() == is_call);
        let peers: Vec<&Vec<String>> = peers.map(|step| &keys[&step.name]).collect();
        let mut lacked: Vec<String> = peers.first().map_or_default(|first| first.to_vec());
        lacked.retain(|key| peers.iter().all(|peer| peer.contains(key)) && !keys[&new.name].contains(key));
        if !lacked.is_empty() {
            lacking.push((new.name.clone(), lacked));
        }
    }
    lacking
}

impl Change {
    /// Such as `steps.fetch.attempts`.
    #[must_use]
    pub fn key(&self) -> &str {
        &self.key
    }

    /// The value before and after, in TOML.
    #[must_use]
    pub fn values(&self) -> [Option<String>; 2] {
        [self.from.as_ref().map(inline), self.to.as_ref().map(inline)]
    }

    /// As an object with `key`, `from` and `to`.
    #[must_use]
    pub fn json(&self) -> Value {
        json!({"key": self.key, "from": self.from.as_ref().map(Node::json), "to": self.to.as_ref().map(Node::json)})
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = match (&self.from, &self.to) {
            (None, _) => '+',
            (_, None) => '-',
            (Some(_), Some(_)) => '~',
        };
        let values: Vec<String> = self.from.iter().chain(&self.to).map(inline).collect();
        write!(f, "{sign} {} = {}", self.key, values.join(" -> "))
    }
}

/// Steps are compared by their names. The key `steps` lists these, so that a new order is a change too.
fn flat_keys(definition: &Definition) -> Pairs {
    let DefinitionKeys { top, steps } = DefinitionKeys::of(definition);
    let mut flat = Pairs::new();
    flatten("", top, &mut flat);
    if !steps.is_empty() {
        flat.push(("steps".to_owned(), steps.iter().map(|(name, _)| name.as_str()).collect::<Value>().into()));
    }
    for (name, pairs) in steps {
        flatten(&format!("steps.{}.", key(&name)), pairs, &mut flat);
    }
    flat
}

fn flatten(prefix: &str, pairs: Pairs, flat: &mut Pairs) {
    for (name, node) in pairs {
        match node.kind {
            Kind::Table(members) if !members.is_empty() => flatten(&format!("{prefix}{}.", key(&name)), members, flat),
            kind => flat.push((format!("{prefix}{}", key(&name)), kind.into())),
        }
    }
}
