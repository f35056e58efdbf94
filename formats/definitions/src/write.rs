//! Writes a definition as a file without defaults. Reading that file gives the same definition.

use std::collections::BTreeMap;

use quorla_api::amount::exact_span;
use quorla_api::{
    Backoff, Definition, DefinitionKindRef, DefinitionStep, HookOptions, JobRequest, Missed, ResultTest, Times,
    Trigger, When, WhilePaused,
};
use serde_json::{Value, json};

use crate::keys::{self, BACKOFF, BACKOFF_PARTS, FLAGS, Form};
use crate::overlay::APPLIED_OVERLAYS;
use crate::settings::{defaults_of, is_json};
use crate::tree::{Kind, Node};
use crate::value::backoff;

/// Keys and their values, in the order in which they are written.
pub(crate) type Pairs = Vec<(String, Node)>;

/// The keys of a definition.
pub(crate) struct DefinitionKeys {
    pub(crate) top: Pairs,
    /// The name of each step, and its other keys.
    pub(crate) steps: Vec<(String, Pairs)>,
}

/// The definition as a TOML file. The text has no control characters other than line feeds.
#[must_use]
pub fn as_toml(definition: &Definition) -> String {
    match definition.kind() {
        DefinitionKindRef::Models(models) => {
            let overlays: String = overlays(definition).iter().map(|pair| assignment(pair) + "\n").collect();
            format!("name = {}\n{overlays}{}", quoted(&definition.name), crate::models::as_toml(models))
        }
        DefinitionKindRef::Job(_)
        | DefinitionKindRef::Pipeline(_)
        | DefinitionKindRef::Service(_)
        | DefinitionKindRef::Publisher(_) => jobs_as_toml(definition),
    }
}

fn jobs_as_toml(definition: &Definition) -> String {
    let lines = |pairs: &Pairs| pairs.iter().map(|pair| assignment(pair) + "\n").collect::<String>();
    let DefinitionKeys { top, steps } = DefinitionKeys::of(definition);
    let steps = steps.iter().map(|(name, pairs)| format!("\n[[steps]]\nname = {}\n{}", quoted(name), lines(pairs)));
    std::iter::once(lines(&top)).chain(steps).collect()
}

/// A file that is read as exactly this definition: TOML, or else the JSON of the API. `None` if neither is.
#[must_use]
pub fn as_file(definition: &Definition) -> Option<String> {
    let is_exact = |text: &String| says_exactly(text, definition);
    let toml = crate::Draft::parse(&as_toml(definition)).ok().map(|draft| draft.with_defaults(definition).to_string());
    toml.filter(is_exact).or_else(|| Some(format!("{:#}\n", json!(definition))).filter(is_exact))
}

pub(crate) fn says_exactly(text: &str, definition: &Definition) -> bool {
    crate::read_definition(text.as_bytes(), None).is_ok_and(|parsed| parsed.definition == *definition)
}

impl DefinitionKeys {
    pub(crate) fn of(definition: &Definition) -> Self {
        let Definition { name, on, job, steps, hook_options, params, .. } = definition;
        let mut top = pairs([("name", json!(name))]);
        top.extend(overlays(definition));
        top.extend(on.as_ref().map(|on| table("on", trigger(on, hook_options))));
        top.extend(pairs([("params", json!((!params.is_empty()).then_some(params)))]));
        // Steps would inherit a label at the top, so one that some steps lack is written under `job`.
        let is_shared = |(name, _): &(String, String)| steps.iter().all(|step| step.job.labels.contains_key(name));
        let (labels, own_labels): (BTreeMap<_, _>, _) = job.labels.clone().into_iter().partition(is_shared);
        let run = JobRequest { labels, ..job.clone() };
        top.extend(job_keys(&run, &defaults_of(&run)));
        top.extend(pairs([("retention", json!(definition.retention_ms.map(exact_span)))]));
        top.extend(pairs([("needs", json!((!definition.needs.is_empty()).then_some(&definition.needs)))]));
        top.extend(crate::service::keys(definition));
        top.extend(definition.models.iter().flat_map(|models| crate::models::keys(models)));
        if !own_labels.is_empty() {
            top.extend(pairs([("job", json!({"labels": own_labels}))]));
        }
        Self { top, steps: steps.iter().map(|step| (step.name.clone(), step_keys(step, &run))).collect() }
    }
}

/// A value in TOML, on one line.
pub(crate) fn inline(node: &Node) -> String {
    match &node.kind {
        Kind::Null => unreachable!("null is a default, and defaults are not written"),
        Kind::Text(text) => quoted(text),
        Kind::Literal { written, .. } => written.clone(),
        Kind::List(items) => format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", ")),
        Kind::Table(pairs) if pairs.is_empty() => "{}".to_owned(),
        Kind::Table(pairs) => format!("{{ {} }}", pairs.iter().map(assignment).collect::<Vec<_>>().join(", ")),
    }
}

/// A key in TOML.
pub(crate) fn key(name: &str) -> String {
    let is_bare = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    if is_bare { name.to_owned() } else { quoted(name) }
}

fn assignment((name, value): &(String, Node)) -> String {
    format!("{} = {}", key(name), inline(value))
}

/// Unlike the `toml` crate, this escapes all characters that a terminal would hide or act on.
fn quoted(text: &str) -> String {
    let is_printable = |letter: char| "'\"\\".contains(letter) || letter.escape_debug().len() == 1;
    if text.contains(['"', '\\']) && !text.contains('\'') && text.chars().all(is_printable) {
        return format!("'{text}'");
    }
    let escaped = text.chars().map(|letter| match letter {
        '"' | '\\' | '\n' | '\r' | '\t' => letter.escape_debug().to_string(),
        _ if is_printable(letter) => letter.to_string(),
        '\0'..='\u{ffff}' => format!("\\u{:04X}", u32::from(letter)),
        _ => format!("\\U{:08X}", u32::from(letter)),
    });
    format!("\"{}\"", escaped.collect::<String>())
}

/// Leaves out those whose value is null.
fn pairs<const N: usize>(values: [(&str, Value); N]) -> Pairs {
    values
        .into_iter()
        .filter(|(_, value)| !value.is_null())
        .map(|(key, value)| (key.to_owned(), value.into()))
        .collect()
}

fn overlays(definition: &Definition) -> Pairs {
    let names = &definition.applied_overlays;
    pairs([(APPLIED_OVERLAYS, json!((!names.is_empty()).then_some(names)))])
}

fn table(key: &str, pairs: Pairs) -> (String, Node) {
    (key.to_owned(), Kind::Table(pairs).into())
}

fn trigger(on: &Trigger, options: &HookOptions) -> Pairs {
    match on {
        Trigger::Event(name) => pairs([("event", json!(name))]),
        Trigger::Hook(hook) => pairs([
            ("hook", json!(hook.scheme)),
            ("secret", json!(hook.secret)),
            ("old_secret", json!(options.old_secret)),
            ("publish", json!(options.publish)),
            ("key_from", json!(options.key_from)),
            ("paused", json!(Some(options.paused).filter(|paused| *paused != WhilePaused::default()))),
        ]),
        Trigger::Schedule(schedule) => {
            let times = match &schedule.times {
                Times::Cron(line) => ("schedule", json!(line)),
                Times::EveryMs(ms) => ("every", json!(exact_span(*ms))),
                Times::At(time) => ("at", json!(time)),
            };
            let missed = Some(schedule.missed).filter(|missed| *missed != Missed::default());
            pairs([times, ("timezone", json!(schedule.timezone)), ("missed", json!(missed))])
        }
    }
}

fn step_keys(step: &DefinitionStep, run: &JobRequest) -> Pairs {
    let DefinitionStep {
        name: _,
        job,
        tasks,
        after,
        when,
        condition,
        files_from,
        input_from,
        tasks_from,
        items,
        running_max,
    } = step;
    let inherited =
        JobRequest { labels: run.labels.clone(), ..defaults_of(job) }.queue(&run.queue).priority(run.priority);
    let mut written = job_keys(job, &inherited);
    written.extend(pairs([
        ("tasks", json!(tasks.map(|tasks| format!("{}-{}", tasks.first, tasks.last)))),
        ("tasks", json!((!items.is_empty()).then_some(items))),
        ("tasks_from", json!(tasks_from)),
        ("max_running", json!(tasks.and_then(|tasks| tasks.running_max).or(*running_max))),
        ("files_from", json!((!files_from.is_empty()).then_some(files_from))),
        ("input_from", json!(input_from)),
        ("after", json!(after)),
        ("when", json!((*when != When::default()).then_some(when))),
    ]));
    written.extend(condition.as_ref().map(|condition| {
        let test = match &condition.test {
            ResultTest::Equals(text) => ("equals", json!(text)),
            ResultTest::NotEquals(text) => ("not_equals", json!(text)),
            ResultTest::Contains(text) => ("contains", json!(text)),
        };
        table("if", pairs([("step", json!(condition.step)), ("field", json!(condition.field)), test]))
    }));
    written
}

/// The keys in which a job differs from its defaults: as flags where possible, otherwise as in JSON.
fn job_keys(job: &JobRequest, defaults: &JobRequest) -> Pairs {
    let defaults = flat_fields(defaults);
    let mut fields = flat_fields(job);
    // `host` is not the default of a sandbox.
    let is_named = |field: &str| field == "network" && job.names_host_network;
    fields.retain(|field, value| defaults.get(field) != Some(value) || is_named(field));
    // A step names the usual queue or priority if its run has another. Read back, that alone would make it explicit.
    let usual = flat_fields(&defaults_of(job));
    if job.function.is_some() && fields.iter().any(|(field, value)| usual.get(field) == Some(value)) {
        fields.insert("explicit".to_owned(), json!(job.explicit));
    }
    split_backoff(&mut fields, job.retry.backoff);
    let is_input = job.function.is_none() || std::str::from_utf8(job.stdin.as_bytes()).is_ok_and(is_json);
    let mut written = Pairs::new();
    for flag in FLAGS.iter().filter(|flag| flag.form != Form::Input || is_input) {
        if let Some(value) = fields.get(flag.field).and_then(|value| flag.form.write(value)) {
            fields.remove(flag.field);
            written.push((flag.key.to_owned(), value.into()));
        }
    }
    let mut others: BTreeMap<String, Value> = BTreeMap::new();
    for (field, value) in fields {
        match field.split_once('.') {
            Some((group, member)) => others.entry(group.to_owned()).or_default()[member] = value,
            None => drop(others.insert(field, value)),
        }
    }
    written.extend(others.into_iter().map(|(key, value)| (key, value.into())));
    written
}

/// The fields of a job, with names such as `retry.attempts_max` for the members of groups.
fn flat_fields(job: &JobRequest) -> BTreeMap<String, Value> {
    let mut flat = BTreeMap::new();
    for (field, value) in keys::fields(job) {
        match value {
            Value::Object(group) if keys::members(&field).is_some() => {
                flat.extend(group.into_iter().map(|(member, value)| (format!("{field}.{member}"), value)));
            }
            value => drop(flat.insert(field, value)),
        }
    }
    flat
}

/// Replaces `retry.backoff` with `backoff` and `backoff_max`, if these can express it.
fn split_backoff(fields: &mut BTreeMap<String, Value>, whole: Backoff) {
    let parts = match whole {
        Backoff::Fixed { delay_ms } => [delay_ms, delay_ms],
        Backoff::Exponential { base_ms, delay_ms_max } => [base_ms, delay_ms_max],
    };
    let is_exact = |parts: &&[u64]| backoff(parts[0], parts.get(1).copied()) == Some(whole);
    if let Some(needed) = [&parts[..1], &parts[..]].into_iter().find(is_exact)
        && fields.remove(BACKOFF).is_some()
    {
        fields.extend(BACKOFF_PARTS.into_iter().zip(needed).map(|(field, ms)| (field.to_owned(), json!(ms))));
    }
}
