//! The JSON Schema of definition files, for editors.
//!
//! It has no list of keys. These come from the tables that the readers use, and their types and descriptions from the types of
//! the API. This file adds only the forms that files have beside JSON, such as `"10m"`. The schema finds unknown keys and
//! wrong kinds of values; only reading a file finds keys that don't fit together.

use quorla_api::{
    Condition, Definition, DefinitionStep, HealthCheck, Hook, HookOptions, IdentityProvider, Instances, JobRequest,
    ModelProvider, Models, Price, ResultTest, Route, Schedule, UpdatePolicy,
};
use schemars::generate::SchemaSettings;
use schemars::transform::{RecursiveTransform, Transform as _};
use schemars::{JsonSchema, Schema};
use serde_json::{Map, Value, json};

use crate::keys::{BACKOFF, BACKOFF_PARTS, FLAGS, Flag, Form};
use crate::overlay::{ADD, UNSET};
use crate::read::{STEP_KEYS, TESTS, TOP_KEYS};
use crate::service::{EVERY_NODE, MILLISECONDS, UNTIL_DONE};
use crate::value::{RESTARTS, SIGNALS};
use crate::{models, route, trigger};

/// Editors don't all know later drafts.
const DRAFT: &str = "http://json-schema.org/draft-07/schema#";

/// The schemas of a table's keys.
type Keys = Map<String, Value>;

/// The schema of definition files.
#[must_use]
pub fn schema() -> Value {
    let mut schema = file(Keys::new(), &["name"]);
    let of_models = models::TOP_KEYS.into_iter().chain(models::SHARED_KEYS);
    let only = of_models.filter(|key| !TOP_KEYS.contains(key) && schema["definitions"].get(*key).is_none());
    let dependencies: Value = only.map(|key| (key, json!(["models"]))).collect();
    schema["dependencies"] = dependencies;
    schema["title"] = "Quorla definition".into();
    schema
}

/// The schema of overlays, in which no key is required.
#[must_use]
pub fn overlay_schema() -> Value {
    let unset = about("Keys of the definition to remove, such as `on` or `env.DEBUG`.", one_or_list(text()));
    let add = about("Names that only this overlay has, such as `env.SENTRY_DSN`.", one_or_list(text()));
    let mut schema = file(Keys::from_iter([(UNSET.to_owned(), unset), (ADD.to_owned(), add)]), &[]);
    schema["title"] = "Quorla overlay".into();
    let mut schema = Schema::try_from(schema).expect("a schema is an object");
    RecursiveTransform(|part: &mut Schema| drop(part.remove("required"))).transform(&mut schema);
    schema.to_value()
}

fn file(mut top: Keys, required: &[&str]) -> Value {
    let mut definitions = job_keys();
    let references: Keys = definitions.keys().map(|key| (key.clone(), reference(key))).collect();
    definitions.insert("job".to_owned(), about("The keys of its job, as in the API.", table(references.clone())));
    let mut of_job = references;
    of_job.retain(|key, _| !TOP_KEYS.contains(&key.as_str()) && !STEP_KEYS.contains(&key.as_str()));

    let mut step = of_job.clone();
    step.extend(keys(STEP_KEYS, step_key));
    let mut step = table(step);
    step["required"] = json!(["name"]);

    top.extend(keys(models::SHARED_KEYS, provider_key));
    top.insert("private".to_owned(), field::<Models>("private"));
    top.insert("teams".to_owned(), described(&field::<Models>("teams"), named(one_or_list(text()))));
    top.extend(of_job);
    top.extend(keys(TOP_KEYS, |key| match key {
        "steps" => described(&field::<Definition>(key), json!({"type": "array", "items": step})),
        _ => top_key(key),
    }));
    json!({
        "$schema": DRAFT,
        "type": "object",
        "properties": top,
        "required": required,
        "additionalProperties": false,
        "definitions": definitions,
    })
}

fn job_keys() -> Keys {
    let fields = fields::<JobRequest>();
    let of_flag = |Flag { field, form, .. }: &Flag| {
        let path = if BACKOFF_PARTS.contains(field) { BACKOFF } else { *field };
        match path.split_once('.') {
            Some((group, member)) => in_form(*form, &fields[group]["properties"][member]),
            None => in_form(*form, &fields[path]),
        }
    };
    let flags: Keys = FLAGS.iter().map(|flag| (flag.key.to_owned(), of_flag(flag))).collect();
    fields.into_iter().chain(flags).collect()
}

/// The schema of a key that sets this field.
fn in_form(form: Form, field: &Value) -> Value {
    let names = |names: Vec<&str>| either([json!({"enum": names}), field.clone()]);
    let written = match form {
        Form::Json | Form::Words => field.clone(),
        Form::Duration => return duration(field),
        Form::Size | Form::Memory => return size(field),
        Form::Cpus => {
            let cpus = json!({"type": ["number", "string"], "minimum": 0, "pattern": r"^[0-9]+(m|\.[0-9]*)?$"});
            return with_note(field, r#"Written as CPUs, such as 2, 0.5 or "250m"."#, cpus);
        }
        Form::ExitCodes | Form::Names => {
            let item = field.get("items").cloned().unwrap_or_else(text);
            either([one_or_list(item), field.clone()])
        }
        Form::Function => either([text(), field.clone()]),
        Form::Constraints | Form::Files => one_or_list(either([text(), field["items"].clone()])),
        Form::Input => json!({}),
        Form::Signal => names(SIGNALS.iter().map(|(name, _)| *name).collect()),
        Form::Restart => names(RESTARTS.iter().map(|(name, _)| *name).collect()),
    };
    described(field, written)
}

fn top_key(key: &str) -> Value {
    let written = match key {
        "job" | "tasks" | "max_running" => return step_key(key),
        "on" => table(keys([&trigger::KINDS[..], &trigger::OF_SCHEDULES, &trigger::OF_HOOKS].concat(), trigger_key)),
        "instances" => either([
            json!({"type": "integer", "minimum": 0}),
            json!({"enum": [EVERY_NODE]}),
            table(with_durations::<Instances>()),
        ]),
        "health" => table(with_durations::<HealthCheck>()),
        "update" => {
            let mut update = with_durations::<UpdatePolicy>();
            let keep = update["keep"].clone();
            update["keep"] = described(&keep, either([json!({"enum": [UNTIL_DONE]}), keep.clone()]));
            table(update)
        }
        "route" => table(route_keys()),
        "models" => {
            let provider = table(keys([&models::PROVIDER_KEYS[..], &models::SHARED_KEYS].concat(), provider_key));
            either([named(one_or_list(provider)), field::<Definition>(key)])
        }
        _ => return texts(field::<Definition>(key)),
    };
    described(&field::<Definition>(key), written)
}

fn step_key(key: &str) -> Value {
    match key {
        "job" => reference(key),
        "max_running" => about("How many of its tasks run at the same time.", json!({"type": "integer", "minimum": 1})),
        "tasks" => {
            let range = json!({"type": "string", "pattern": "^ *[0-9]+ *- *[0-9]+ *$"});
            let forms = either([range, field::<DefinitionStep>("items"), field::<DefinitionStep>(key)]);
            about(r#"Makes it an array: a range such as "0-19", or a list such as ["eu", "us"]."#, forms)
        }
        "if" => {
            let mut condition = fields::<Condition>();
            condition.extend(keys(TESTS, test_key));
            described(&field::<DefinitionStep>(key), table(condition))
        }
        _ => texts(field::<DefinitionStep>(key)),
    }
}

fn test_key(key: &str) -> Value {
    let tests = of::<ResultTest>();
    let test = tests["oneOf"].as_array().into_iter().flatten().find(|test| test["properties"].get(key).is_some());
    let meaning = test.and_then(|test| test["description"].as_str()).expect("each test is a documented variant");
    about(&format!("Tests the result, or its `field`. {meaning}"), text())
}

fn trigger_key(key: &str) -> Value {
    match key {
        "schedule" => about("A cron line; with six fields, seconds come first.", either([text(), of::<Schedule>()])),
        "every" => duration(&about("The time between two runs.", json!({}))),
        "at" => about("A single time, such as 2030-01-31T08:00.", text()),
        "event" => about("Each event with this name starts a run.", text()),
        "hook" => about("The sender of a webhook.", either([field::<Hook>("scheme"), of::<Hook>()])),
        "secret" => field::<Hook>(key),
        _ if trigger::OF_SCHEDULES.contains(&key) => field::<Schedule>(key),
        _ => field::<HookOptions>(key),
    }
}

fn route_keys() -> Keys {
    let mut route = keys(route::AS_IN_JSON, |key| {
        let field = field::<Route>(key);
        match key {
            "access" => described(&field, either([field.clone(), of::<IdentityProvider>()])),
            "rate" | "rate_each" => with_note(&field, r#"Written as "60/min"."#, either([text(), field.clone()])),
            _ => texts(field),
        }
    });
    for (key, name) in route::RENAMED {
        let field = field::<Route>(name);
        let written = match name {
            _ if name.ends_with(MILLISECONDS) => duration(&field),
            _ if name.contains("bytes") => size(&field),
            _ => field.clone(),
        };
        route.extend([(key.to_owned(), written), (name.to_owned(), field)]);
    }
    route
}

fn provider_key(key: &str) -> Value {
    let field = field::<ModelProvider>;
    match key {
        "format" => described(&field(key), one_or_list(field(key)["items"].clone())),
        "price" => described(&field(key), table(keys(models::PRICE_KEYS, price_key))),
        "price_above" | "tier_prices" => {
            described(&field(key), named(table(keys(models::OTHER_PRICE_KEYS, price_key))))
        }
        "tool_reserve" => described(&field(key), json!({"type": ["number", "string"], "minimum": 0})),
        "breaker" => {
            let breaker = table(keys(models::BREAKER_KEYS, |member| field(&format!("{key}_{member}"))));
            about("When the provider gets no requests for a while.", breaker)
        }
        _ => field(key),
    }
}

fn price_key(key: &str) -> Value {
    let price = fields::<Price>().remove(key).unwrap_or_else(|| field::<ModelProvider>(&format!("{key}_price")));
    described(&price, json!({"type": ["number", "string"], "minimum": 0}))
}

/// The schema of a type of the API, without references.
fn of<T: JsonSchema>() -> Value {
    let settings = SchemaSettings::draft07().with(|settings| settings.inline_subschemas = true);
    let mut schema = settings.into_generator().subschema_for::<T>();
    RecursiveTransform(fit_to_files).transform(&mut schema);
    schema.to_value()
}

fn fit_to_files(schema: &mut Schema) {
    // Validators don't know formats such as `uint32`, and TOML has no null to suggest.
    schema.remove("format");
    if schema.get("default").is_some_and(Value::is_null) {
        schema.remove("default");
    }
    let mut types = match schema.get("type") {
        Some(Value::Array(types)) => types.clone(),
        one => one.into_iter().cloned().collect(),
    };
    if types.contains(&json!("string")) && schema.get("enum").or_else(|| schema.get("const")).is_none() {
        // Files may have a number, `true` or `false` for any text.
        let others: Vec<Value> =
            [json!("number"), json!("boolean")].into_iter().filter(|other| !types.contains(other)).collect();
        types.extend(others);
        schema.insert("type".to_owned(), types.into());
    }
}

fn fields<T: JsonSchema>() -> Keys {
    of::<T>()["properties"].as_object().expect("the type is a struct").clone()
}

/// The fields of a type, and a key such as `watch` for each field such as `watch_ms`.
fn with_durations<T: JsonSchema>() -> Keys {
    let fields = fields::<T>();
    let as_key =
        |(name, field): (&String, &Value)| Some((name.strip_suffix(MILLISECONDS)?.to_owned(), duration(field)));
    let durations: Keys = fields.iter().filter_map(as_key).collect();
    fields.into_iter().chain(durations).collect()
}

fn field<T: JsonSchema>(key: &str) -> Value {
    with_durations::<T>().remove(key).unwrap_or_else(|| panic!("{} has no field for the key {key}", T::schema_name()))
}

fn keys<'a>(names: impl IntoIterator<Item = &'a str>, schema_of: impl Fn(&str) -> Value) -> Keys {
    names.into_iter().map(|name| (name.to_owned(), schema_of(name))).collect()
}

/// The JSON of the API has null for a table that is not set.
fn table(keys: Keys) -> Value {
    json!({"type": ["object", "null"], "properties": Value::Object(keys), "additionalProperties": false})
}

/// A table whose names users choose.
fn named(value: Value) -> Value {
    Value::from_iter([("type", json!("object")), ("additionalProperties", value)])
}

fn text() -> Value {
    of::<String>()
}

/// If the field is a list, a single text can stand for it.
fn texts(field: Value) -> Value {
    if field.get("items").is_some() { described(&field, either([text(), field.clone()])) } else { field }
}

fn duration(field: &Value) -> Value {
    let schema = json!({"type": "string", "pattern": r"^ *([0-9]+(\.[0-9]+)? *(ms|s|m|h|d) *)+$"});
    with_note(field, r#"Written with a unit, such as "30s", "10m" or "7d"."#, schema)
}

fn size(field: &Value) -> Value {
    let pattern = r"^ *[0-9]+(\.[0-9]+)? *([KMGT]iB|B)? *$";
    let schema = json!({"type": ["integer", "string"], "minimum": 0, "pattern": pattern});
    with_note(field, r#"Written with a unit, such as "64KiB" or "2GiB"."#, schema)
}

fn one_or_list(item: Value) -> Value {
    let list = json!({"type": "array", "items": item});
    either([item, list])
}

fn either(forms: impl IntoIterator<Item = Value>) -> Value {
    json!({"anyOf": Value::from_iter(forms)})
}

fn reference(key: &str) -> Value {
    json!({"$ref": format!("#/definitions/{key}")})
}

fn about(description: &str, mut schema: Value) -> Value {
    schema["description"] = description.trim().into();
    schema
}

/// Gives a schema the description of a field.
fn described(field: &Value, schema: Value) -> Value {
    with_note(field, "", schema)
}

fn with_note(field: &Value, note: &str, schema: Value) -> Value {
    about(&format!("{} {note}", field["description"].as_str().unwrap_or_default()), schema)
}
