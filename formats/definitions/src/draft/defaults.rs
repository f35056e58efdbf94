//! Finds the defaults of a stored definition again. The cluster keeps a copy of them in each step, so a step that is added to
//! such a text would lack them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use quorla_api::Definition;
use serde_json::Value;

use super::{Draft, Setting};
use crate::keys;
use crate::tree::Kind;
use crate::write::{DefinitionKeys, says_exactly};

/// Values that are tried as defaults. The file is read again for each.
const TRIED_MAX: usize = 256;

/// A value that several steps have.
struct SharedValue {
    /// A key such as `timeout`, or a member such as `secrets.TOKEN`: steps inherit these one by one.
    path: String,
    value: Value,
    steps: Vec<String>,
}

impl Draft {
    /// R226: moves the value that most steps have for a setting to the top of the file, unless that would change the
    /// definition.
    pub(crate) fn with_defaults(mut self, definition: &Definition) -> Self {
        for shared in shared_values(definition) {
            if let Some(draft) = self.with_default(shared).filter(|draft| says_exactly(&draft.to_string(), definition))
            {
                self = draft;
            }
        }
        self
    }

    /// `None` if the top of the file has this setting already.
    fn with_default(&self, SharedValue { path, value, steps }: SharedValue) -> Option<Self> {
        if self.setting(None, &path) != Setting::Missing {
            return None;
        }
        let mut draft = self.clone();
        for step in steps.iter().map(|step| Some(step.as_str())) {
            draft.set(step, &path, Value::Null).ok()?;
            if let Some((table, _)) = path.split_once('.')
                && draft.setting(step, table) == Setting::Table(Vec::new())
            {
                draft.set(step, table, Value::Null).ok()?;
            }
        }
        draft.set(None, &path, value).ok()?;
        Some(draft)
    }
}

/// The most common value of each setting, if at least two steps have it. Those of more steps come first.
fn shared_values(definition: &Definition) -> Vec<SharedValue> {
    let mut by_path: BTreeMap<String, Vec<SharedValue>> = BTreeMap::new();
    for (step, pairs) in DefinitionKeys::of(definition).steps {
        let settings = pairs.iter().flat_map(|(key, node)| match &node.kind {
            Kind::Table(members) if keys::members(key).is_some() => {
                members.iter().map(|(member, node)| (format!("{key}.{member}"), node.json())).collect()
            }
            _ => vec![(key.clone(), node.json())],
        });
        for (path, value) in settings {
            let values = by_path.entry(path.clone()).or_default();
            match values.iter().position(|known| known.value == value) {
                Some(known) => values[known].steps.push(step.clone()),
                None => values.push(SharedValue { path, value, steps: vec![step.clone()] }),
            }
        }
    }
    let most_common = by_path.into_values().filter_map(|values| values.into_iter().max_by_key(|it| it.steps.len()));
    let mut shared: Vec<SharedValue> = most_common.filter(|it| it.steps.len() > 1).collect();
    shared.sort_by_key(|it| Reverse(it.steps.len()));
    shared.truncate(TRIED_MAX);
    shared
}
