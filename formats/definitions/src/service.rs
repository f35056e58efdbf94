//! Reads and writes the keys that make a definition a service: `instances`, `health`, `update`, `route` and `exclusive`.
//!
//! The keys of each table are the fields of its JSON. A field such as `watch_ms` can also be written as `watch = "1m"`.

use quorla_api::amount::exact_span;
use quorla_api::{Definition, HealthCheck, Instances, UpdatePolicy};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use crate::keys::Form;
use crate::mistake::{KeyLocation, Mistake};
use crate::route;
use crate::tree::{Entry, Kind, Node};
use crate::value::span_ms;
use crate::write::Pairs;

/// The value of `instances` for one on every node.
pub(crate) const EVERY_NODE: &str = "every-node";
/// The value of `update.keep` that sets the field [`KEEP_UNTIL_DONE`].
pub(crate) const UNTIL_DONE: &str = "until-done";
const KEEP_UNTIL_DONE: &str = "keep_until_done";
pub(crate) const MILLISECONDS: &str = "_ms";

/// Adds what the top of a file says about its service. The check of the definition follows later.
pub(crate) fn read(top: &Entry<'_>, definition: &mut Definition) -> Result<(), Mistake> {
    definition.instances = top.find("instances").map(|entry| instances(&entry)).transpose()?;
    definition.health = top.find("health").map(|entry| health(&entry)).transpose()?;
    definition.update = top.find("update").map(|entry| update(&entry)).transpose()?;
    definition.route = top.find("route").map(|entry| route::read(&entry)).transpose()?;
    definition.exclusive = top.find("exclusive").map(|entry| entry.read()).transpose()?.unwrap_or_default();
    definition.answers_questions =
        top.find("answers_questions").map(|entry| entry.read()).transpose()?.unwrap_or_default();
    let keep = ["keep", "keep_ms", KEEP_UNTIL_DONE].into_iter().find_map(|key| top.find("update")?.find(key));
    if keep.is_none() {
        definition.keep_code_by_default();
    }
    Ok(())
}

/// Where a key such as `update.watch` is written, or else its table.
pub(crate) fn place_of(top: &Entry<'_>, key: &str) -> Option<KeyLocation> {
    let (table, member) = key.split_once('.')?;
    let table = top.entries().ok()?.into_iter().find(|entry| entry.name == table)?;
    let members = table.entries().unwrap_or_default();
    let found = members.into_iter().find(|entry| entry.name.trim_suffix(MILLISECONDS) == member);
    Some(found.unwrap_or(table).place)
}

/// The keys of a service, without defaults.
pub(crate) fn keys(definition: &Definition) -> Pairs {
    let values = [
        ("instances", definition.instances.as_ref().map(instances_value)),
        ("health", definition.health.as_ref().map(|health| Kind::Table(changed_keys(health)).into())),
        ("update", update_keys(definition).map(|keys| Kind::Table(keys).into())),
        ("route", definition.route.as_ref().map(|route| Kind::Table(route::keys(route)).into())),
        ("exclusive", definition.exclusive.then(|| json!(true).into())),
        ("answers_questions", definition.answers_questions.then(|| json!(true).into())),
    ];
    values.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
}

fn instances(entry: &Entry<'_>) -> Result<Instances, Mistake> {
    match &entry.node.kind {
        Kind::Literal { value, .. } if value.is_number() => entry.read().map(Instances::exactly),
        Kind::Text(text) if text == EVERY_NODE => Ok(Instances { every_node: true, ..Instances::default() }),
        Kind::Table(_) => {
            let mut instances: Instances = table(entry, "")?;
            if instances.queue.is_some() || instances.cpu.is_some() || instances.requests.is_some() {
                entry.require("max", "the most instances that the load may start")?;
            } else if entry.find("max").is_none() {
                instances.max = instances.min.max(1);
            }
            Ok(instances)
        }
        _ => {
            Err(entry
                .expected(&format!("a number, \"{EVERY_NODE}\", or a table such as {{ min = 1, max = 5, cpu = 70 }}")))
        }
    }
}

fn health(entry: &Entry<'_>) -> Result<HealthCheck, Mistake> {
    // Called for its error message, which explains a command that is a single string.
    if let Some(command) = entry.find("command") {
        Form::Words.read(&command)?;
    }
    table(entry, r#"{ path = "/health" }"#)
}

fn update(entry: &Entry<'_>) -> Result<UpdatePolicy, Mistake> {
    // Called for its error message, which names both forms.
    if let Some(keep) = entry.find("keep").filter(|keep| !is_until_done(keep)) {
        keep.parse(|text| span_ms(text).map_err(|error| format!("{error}; or use \"{UNTIL_DONE}\"")))?;
    }
    table(entry, r#"{ canary = 1, watch = "1m" }"#)
}

/// Where `until-done` is the default, it is left out, and a time is always written.
fn update_keys(definition: &Definition) -> Option<Pairs> {
    let update = definition.update.clone().unwrap_or_default();
    if definition.instances.is_none() || definition.exclusive || update.stop_first {
        return definition.update.as_ref().map(changed_keys);
    }
    let mut keys = changed_keys(&update);
    keys.retain(|(key, _)| key != "keep");
    if !update.keep_until_done {
        keys.push(("keep".to_owned(), json!(exact_span(update.keep_ms)).into()));
    }
    Some(keys).filter(|keys| !keys.is_empty())
}

fn is_until_done(entry: &Entry<'_>) -> bool {
    entry.name == "keep" && matches!(&entry.node.kind, Kind::Text(text) if text == UNTIL_DONE)
}

/// Reads a table whose keys all have defaults.
fn table<T: Default + Serialize + DeserializeOwned>(table: &Entry<'_>, example: &str) -> Result<T, Mistake> {
    if !table.is_table() {
        return Err(table.expected(&format!("a table, such as {example}")));
    }
    let fields = fields(&T::default());
    let durations = fields.keys().filter_map(|field| field.strip_suffix(MILLISECONDS));
    table.check_keys(&durations.chain(fields.keys().map(String::as_str)).collect::<Vec<_>>())?;
    let mut read = Map::new();
    for entry in table.entries()?.iter().filter(|entry| !matches!(entry.node.kind, Kind::Null)) {
        let (field, mut value) = if fields.contains_key(entry.name) {
            (entry.name.to_owned(), entry.node.json())
        } else if is_until_done(entry) {
            (KEEP_UNTIL_DONE.to_owned(), true.into())
        } else {
            (format!("{}{MILLISECONDS}", entry.name), entry.parse(span_ms)?.into())
        };
        let alone = |value: &Value| serde_json::from_value::<T>(json!({ &field: value }));
        if let Err(error) = alone(&value) {
            // A number can stand for text, as in `command = ["sleep", 1]`.
            value = entry.node.json_of_texts();
            alone(&value).map_err(|_| entry.refused(&error))?;
        }
        if read.insert(field, value).is_some() {
            return Err(entry.place.wrong("another key sets this too; keep one"));
        }
    }
    Ok(serde_json::from_value(read.into()).expect("each field was read on its own"))
}

fn instances_value(instances: &Instances) -> Node {
    if instances.every_node {
        return json!(EVERY_NODE).into();
    }
    if *instances == Instances::exactly(instances.min) {
        return json!(instances.min).into();
    }
    let bounds =
        [("min", instances.min), ("max", instances.max)].map(|(key, count)| (key.to_owned(), json!(count).into()));
    let others = changed_keys(&Instances { min: 1, max: 1, ..instances.clone() });
    Kind::Table(bounds.into_iter().chain(others).collect()).into()
}

fn changed_keys<T: Default + Serialize>(table: &T) -> Pairs {
    let usual = fields(&T::default());
    let changed = fields(table).into_iter().filter(|(field, value)| usual[field] != *value);
    let written = changed.map(|(field, value)| match (field.strip_suffix(MILLISECONDS), value.as_u64()) {
        (Some(key), Some(ms)) => (key.to_owned(), json!(exact_span(ms)).into()),
        _ if field == KEEP_UNTIL_DONE => ("keep".to_owned(), json!(UNTIL_DONE).into()),
        _ => (field, value.into()),
    });
    written.collect()
}

fn fields(table: &impl Serialize) -> Map<String, Value> {
    serde_json::from_value(json!(table)).expect("a table is an object in JSON")
}
