//! The fields of a job that a file sets, each with its location. They are kept apart until the job is built, so that a
//! step can replace single defaults, and so that a refusal of the job can be traced to its line.

use std::collections::BTreeMap;

use quorla_api::amount::exact_span;
use quorla_api::{Backoff, CallSetting, JobRequest};
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use crate::keys::{self, BACKOFF, BACKOFF_PARTS, FLAGS, Form};
use crate::mistake::{KeyLocation, Mistake};
use crate::tree::Entry;
use crate::value::backoff;

/// The fields that say what a job runs.
pub(crate) const PROGRAM: [&str; 2] = ["command", "function"];

/// The fields for which a function can have defaults, and whose usual values a file can name.
const OF_CALLS: [(&str, CallSetting); 7] = [
    ("queue", CallSetting::Queue),
    ("priority", CallSetting::Priority),
    ("retry.attempts_max", CallSetting::Attempts),
    (BACKOFF, CallSetting::Backoff),
    ("retry.retryable_exit_codes", CallSetting::RetryOn),
    ("restart", CallSetting::Restart),
    ("kill_grace_ms", CallSetting::KillGrace),
];

/// By the name of the field, such as `queue`, `retry.attempts_max` or `env.LANG`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Settings(BTreeMap<String, Setting>);

#[derive(Clone, Debug)]
struct Setting {
    value: Value,
    form: Form,
    place: KeyLocation,
}

impl Settings {
    /// Adds the keys of a table, except for `others`, which are not about a job.
    pub(crate) fn read(mut self, table: &Entry<'_>, others: &[&str]) -> Result<Self, Mistake> {
        let mut known = others.to_vec();
        known.extend(keys::all().collect::<Vec<_>>());
        table.check_keys(&known)?;
        for entry in table.entries()?.iter().filter(|entry| !others.contains(&entry.name)) {
            let flag = FLAGS.iter().find(|flag| flag.key == entry.name);
            let field = flag.map_or(entry.name, |flag| flag.field);
            let Some(members) = keys::members(field) else {
                self.set(field, flag.map_or(Form::Json, |flag| flag.form), entry)?;
                continue;
            };
            if !members.is_empty() {
                entry.check_keys(&members)?;
            }
            for member in entry.entries()? {
                self.set(&format!("{field}.{}", member.name), Form::Json, &member)?;
            }
        }
        Ok(self)
    }

    /// The settings whose field, or whose group of fields, is in this list.
    pub(crate) fn only(&self, fields: &[&str]) -> Self {
        self.filtered(|field, _| is_among(field, fields))
    }

    /// The opposite of [`Self::only`].
    pub(crate) fn without(&self, fields: &[&str]) -> Self {
        self.filtered(|field, _| !is_among(field, fields))
    }

    /// The settings that apply to a function. For example, it has no `env`.
    pub(crate) fn for_functions(&self) -> Self {
        let function = json!({"name": "any"});
        self.filtered(|field, value| {
            BACKOFF_PARTS.contains(&field)
                || assemble([("function", &function), (field, value)]).is_ok_and(|job| job.check().is_ok())
        })
    }

    /// Adds the defaults for all fields that are not set.
    pub(crate) fn or(mut self, defaults: &Self) -> Self {
        let missing = defaults.filtered(|field, _| self.overlapping(field).is_none());
        self.0.extend(missing.0);
        self
    }

    /// The variables of these defaults that it sets itself.
    pub(crate) fn replaced_variables(&self, defaults: &Self) -> Vec<String> {
        let variables = defaults.only(&["env", "secrets"]);
        let replaced = variables.0.keys().filter(|field| self.overlapping(field).is_some());
        replaced.filter_map(|field| Some(field.split_once('.')?.1.to_owned())).collect()
    }

    /// Refuses a default from an overlay that would not reach this step, because the definition gives it another value.
    pub(crate) fn check_gets_overlay(&self, defaults: &Self) -> Result<(), Mistake> {
        let is_of_overlay = |setting: &Setting| setting.place.line != KeyLocation::BELOW_OVERLAY;
        for (field, default) in defaults.0.iter().filter(|(_, default)| is_of_overlay(default)) {
            let is_same = self.0.get(field).is_some_and(|own| own.value == default.value);
            if let Some(own) = self.overlapping(field).filter(|own| !is_of_overlay(own) && !is_same) {
                return Err(default.place.wrong(format!(
                    "`{}` in the definition would keep its value; name it in `unset`, or set it in that step of the overlay",
                    own.place.key
                )));
            }
        }
        Ok(())
    }

    pub(crate) fn is_function(&self) -> bool {
        self.0.get("function").is_some_and(|setting| !setting.value.is_null())
    }

    /// Where a field, or a member of this group, is set.
    pub(crate) fn place_of(&self, field: &str) -> Option<KeyLocation> {
        self.0.iter().find(|(name, _)| is_among(name, &[field])).map(|(_, setting)| setting.place.clone())
    }

    /// Builds and checks the job. It need not have a command or a function.
    pub(crate) fn job(&self) -> Result<JobRequest, Mistake> {
        self.check_input()?;
        let whole = self.with_backoff()?;
        let mut ordered: Vec<_> = whole.0.iter().collect();
        ordered.sort_by_key(|(field, setting)| (!is_among(field, &PROGRAM), setting.place.line));
        let first = |count: usize| {
            let fields = ordered[..count].iter().map(|(field, setting)| (field.as_str(), &setting.value));
            let job = assemble(fields).expect("each field was read on its own");
            let checked = match job.has_program() {
                true => job.check(),
                false => JobRequest { command: vec!["any".to_owned()], ..job.clone() }.check(),
            };
            checked.map(|()| job)
        };
        let mut job = first(ordered.len()).map_err(|error| {
            // A refusal does not say which key it is about. It is the first key with which the job is refused.
            let accepted = (1..ordered.len()).collect::<Vec<_>>().partition_point(|count| first(*count).is_ok());
            ordered[accepted].1.place.refused(&first(accepted + 1).err().unwrap_or(error))
        })?;
        if !self.0.contains_key("output_tail_bytes") {
            job.output_tail_bytes = defaults_of(&job).output_tail_bytes;
        }
        // The file's values win over the defaults of a function. The JSON of the API has every field, and its own list.
        if !self.0.contains_key("explicit") {
            let said = OF_CALLS.into_iter().filter(|(field, _)| whole.0.contains_key(*field));
            said.for_each(|(_, setting)| job.insist_on(setting));
        }
        Ok(job)
    }

    fn set(&mut self, field: &str, form: Form, entry: &Entry<'_>) -> Result<(), Mistake> {
        if let Some(Setting { place, .. }) = self.overlapping(field) {
            let KeyLocation { line, key } = place;
            return Err(entry.place.wrong(match *line {
                KeyLocation::BELOW_OVERLAY => format!("`{key}` in the definition sets this too; name it in `unset`"),
                _ => format!("`{key}` in line {line} sets this too; keep one"),
            }));
        }
        let mut value = form.read(entry)?;
        if !BACKOFF_PARTS.contains(&field)
            && let Err(error) = assemble([(field, &value)])
        {
            // A number can stand for text, as in `env = { THREADS = 4 }`.
            value = entry.node.json_of_texts();
            assemble([(field, &value)]).map_err(|_| entry.refused(&error))?;
        }
        self.0.insert(field.to_owned(), Setting { value, form, place: entry.place.clone() });
        Ok(())
    }

    /// The setting of this field, or of another field that decides the same thing.
    fn overlapping(&self, field: &str) -> Option<&Setting> {
        if let Some(("env" | "secrets", variable)) = field.split_once('.') {
            return ["env", "secrets"].iter().find_map(|group| self.0.get(&format!("{group}.{variable}")));
        }
        let related: &[&str] = match field {
            BACKOFF => &BACKOFF_PARTS,
            _ if BACKOFF_PARTS.contains(&field) => &[BACKOFF],
            _ => &[],
        };
        self.0.get(field).or_else(|| related.iter().find_map(|other| self.0.get(*other)))
    }

    /// Joins `backoff` and `backoff_max` into one field.
    fn with_backoff(&self) -> Result<Self, Mistake> {
        let mut whole = self.without(&BACKOFF_PARTS);
        let [first, longest] = BACKOFF_PARTS.map(|part| self.0.get(part));
        let Some(Setting { place, .. }) = longest.or(first) else { return Ok(whole) };
        let ms = |part: Option<&Setting>| part.and_then(|part| part.value.as_u64());
        let (Backoff::Exponential { base_ms, .. } | Backoff::Fixed { delay_ms: base_ms }) = Backoff::default();
        let base_ms = ms(first).unwrap_or(base_ms);
        let joined = backoff(base_ms, ms(longest))
            .ok_or_else(|| place.wrong(format!("it is less than `backoff`, which is {}", exact_span(base_ms))))?;
        whole.0.insert(BACKOFF.to_owned(), Setting { value: json!(joined), form: Form::Json, place: place.clone() });
        Ok(whole)
    }

    /// Checks that the `input` of a function is JSON, as `quorla call` does.
    fn check_input(&self) -> Result<(), Mistake> {
        match self.0.get("stdin") {
            Some(Setting { value: Value::String(text), form: Form::Input, place })
                if self.is_function() && !is_json(text) =>
            {
                Err(place.wrong(r#"a function takes JSON: write a table, a list, or JSON in quotes, such as '"text"'"#))
            }
            _ => Ok(()),
        }
    }

    fn filtered(&self, keeps: impl Fn(&str, &Value) -> bool) -> Self {
        let kept = self.0.iter().filter(|(field, setting)| keeps(field, &setting.value));
        Self(kept.map(|(field, setting)| (field.clone(), setting.clone())).collect())
    }
}

pub(crate) fn is_json(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// What the fields of this job are if no key sets them. As with flags, a function has more room for its result.
pub(crate) fn defaults_of(job: &JobRequest) -> JobRequest {
    let mut defaults = JobRequest::new(Vec::<String>::new());
    if let Some(function) = &job.function {
        let call = JobRequest::call(&function.name, &()).expect("null is valid JSON");
        defaults.output_tail_bytes = call.output_tail_bytes;
    }
    defaults
}

fn is_among(field: &str, fields: &[&str]) -> bool {
    fields.contains(&field) || field.split_once('.').is_some_and(|(group, _)| fields.contains(&group))
}

fn assemble<'a>(fields: impl IntoIterator<Item = (&'a str, &'a Value)>) -> serde_json::Result<JobRequest> {
    let mut job = json!({});
    for (field, value) in fields {
        *field.splitn(2, '.').fold(&mut job, |table, name| &mut table[name]) = value.clone();
    }
    serde_json::from_value(job)
}
