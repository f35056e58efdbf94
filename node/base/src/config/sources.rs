//! Reads the three sources into one draft: file, then environment, then flags. Values are not judged here.

use std::{ops::Range, path::Path};

use quorla_api::{
    bounded::{self, SETTINGS_BYTES_MAX},
    text,
};
use toml::{
    Spanned,
    de::{DeTable, DeValue},
};

use super::{
    Sources,
    keys::{counted_resource, is_section, known, nearest, nearest_section, sections_with},
    problem::{Origin, ProblemCode, Problems},
    value::{Draft, Raw},
};

/// Environment variables of this prefix are configuration; `QUORLA_ADDR` and the like are the client's.
const ENVIRONMENT_PREFIX: &str = "QUORLA__";

/// Collects all sources; a stronger one replaces a weaker one's value.
pub(super) fn collect(sources: &Sources, problems: &mut Problems) -> Draft {
    let mut draft = Draft::default();
    if let Some(path) = &sources.file {
        let saved = bounded::read_file(path, SETTINGS_BYTES_MAX).map_err(|error| error.to_string());
        match saved.and_then(|saved| text::decode(&saved).map_err(|error| error.to_string())) {
            Ok(text) => read_text(&text, path, &mut draft, problems),
            Err(reason) => problems.add(
                ProblemCode::Unreadable,
                &Origin::File { path: path.clone(), line: 0 },
                None,
                format!("read the configuration: {reason}"),
            ),
        }
    }
    draft.warnings = super::otel::read(&sources.environment, &mut draft);
    let mut environment: Vec<_> = sources.environment.iter().collect();
    environment.sort();
    for (name, value) in environment {
        if let Some(path) = name.strip_prefix(ENVIRONMENT_PREFIX) {
            let path = path.replace("__", ".").to_lowercase();
            set_text(&path, value, Origin::Environment(name.clone()), &mut draft, problems);
        }
    }
    for (path, value) in &sources.overrides {
        set_text(path, value, Origin::Flag(path.clone()), &mut draft, problems);
    }
    draft
}

/// Reads the text of a `cluster.toml`.
pub(super) fn read_text(text: &str, path: &Path, draft: &mut Draft, problems: &mut Problems) {
    let file = SourceFile { text, path };
    let (document, errors) = DeTable::parse_recoverable(text);
    for error in errors {
        let origin = file.origin(error.span().unwrap_or(0..0));
        problems.add(ProblemCode::Syntax, &origin, None, error.message().to_owned());
    }
    for (section, content) in document.get_ref() {
        file.read_section(section, content, draft, problems);
    }
}

fn set_text(path: &str, value: &str, origin: Origin, draft: &mut Draft, problems: &mut Problems) {
    match known(path) {
        Some(key) => draft.set(key, Raw::Text(value.to_owned()), origin),
        None => set_counted(path, value.parse().ok(), origin, draft, problems),
    }
}

/// Sets a counted resource. These are the only entries that a section may have besides its keys.
fn set_counted(path: &str, amount: Option<i64>, origin: Origin, draft: &mut Draft, problems: &mut Problems) {
    match (counted_resource(path).as_deref(), amount) {
        (Some(name), Some(amount)) => {
            let replaced = draft.counted_resources.insert(name.to_owned(), (amount, origin.clone()));
            if let Some((_, Origin::File { line, .. })) = replaced
                && matches!(origin, Origin::File { .. })
            {
                let message = format!("{path} is also set in line {line}; names of resources ignore case");
                problems.add(ProblemCode::Conflict, &origin, Some(path), message);
            }
        }
        (Some("gpu"), None) => {
            let message = format!("{path} must be a whole number, such as 4");
            problems.add(ProblemCode::InvalidValue, &origin, Some(path), message);
        }
        _ => unknown_key(path, &origin, problems),
    }
}

fn unknown_key(path: &str, origin: &Origin, problems: &mut Problems) {
    let keys = nearest(&path.to_lowercase());
    let hint = if keys.is_empty() { String::new() } else { format!("; did you mean {}?", keys.join(" or ")) };
    let message = format!("unknown key {path}{hint}");
    problems.add(ProblemCode::UnknownKey, origin, Some(path), message);
}

/// The message for a name at the top level of a file that is no section. It may be a key whose section header was forgotten.
fn not_a_section(name: &str) -> String {
    let lowercase = name.to_lowercase();
    let headers: Vec<_> = sections_with(&lowercase).map(|section| format!("[{section}]")).collect();
    if !headers.is_empty() {
        return format!("the key {lowercase} needs a section; move it below {}", headers.join(" or "));
    }
    let hint = nearest_section(&lowercase).map(|known| format!("; did you mean [{known}]?")).unwrap_or_default();
    format!("unknown section [{name}]{hint}")
}

struct SourceFile<'a> {
    text: &'a str,
    path: &'a Path,
}

impl SourceFile<'_> {
    fn origin(&self, span: Range<usize>) -> Origin {
        let before = &self.text.as_bytes()[..span.start.min(self.text.len())];
        let line = 1 + before.iter().filter(|byte| **byte == b'\n').count();
        Origin::File { path: self.path.to_owned(), line }
    }

    fn read_section(
        &self,
        section: &Spanned<std::borrow::Cow<'_, str>>,
        content: &Spanned<DeValue<'_>>,
        draft: &mut Draft,
        problems: &mut Problems,
    ) {
        let name = section.get_ref().as_ref();
        let origin = self.origin(section.span());
        if !is_section(name) {
            return problems.add(ProblemCode::UnknownKey, &origin, Some(name), not_a_section(name));
        }
        let Some(table) = content.get_ref().as_table() else {
            let message = format!("{name} must be a section: [{name}]");
            return problems.add(ProblemCode::InvalidValue, &origin, Some(name), message);
        };
        for (key, value) in table {
            let path = format!("{name}.{}", key.get_ref());
            let origin = self.origin(key.span());
            match known(&path) {
                None => {
                    let text = value.get_ref().as_integer().map(|amount| amount.as_str()).or(value.get_ref().as_str());
                    let amount = text.and_then(|text| text.trim().parse().ok());
                    set_counted(&path, amount, origin, draft, problems);
                }
                Some(known) => draft.set(known, raw(value.get_ref()), origin),
            }
        }
    }
}

fn raw(value: &DeValue<'_>) -> Raw {
    let read = match value {
        DeValue::String(text) => Ok(Raw::Text(text.to_string())),
        DeValue::Integer(number) => {
            i64::from_str_radix(number.as_str(), number.radix()).map(Raw::Integer).map_err(|_| number.to_string())
        }
        DeValue::Float(number) => number.as_str().parse().map(Raw::Float).map_err(|_| number.to_string()),
        DeValue::Array(items) => {
            let items = items.iter().zip(1..).map(|(item, number)| match item.get_ref().as_str() {
                Some(text) => Ok(text.to_owned()),
                None => Err(format!("a list whose item {number} is not a string")),
            });
            items.collect::<Result<_, _>>().map(Raw::List)
        }
        DeValue::Table(entries) => {
            let entries = entries.iter().map(|(key, value)| match value.get_ref().as_str() {
                Some(text) => Ok((key.get_ref().to_string(), text.to_owned())),
                None => Err(format!("a table whose value for {:?} is not a string", key.get_ref())),
            });
            entries.collect::<Result<_, _>>().map(Raw::Table)
        }
        DeValue::Boolean(value) => Err(format!("the boolean {value}")),
        DeValue::Datetime(value) => Err(format!("the date or time {value}")),
    };
    read.unwrap_or_else(Raw::Unsupported)
}
