//! Reading a job request from JSON, with the nearest known field for one that is misspelt.

use std::fmt;

use serde_json::error::Category;
use serde_json::{Map, Value, json};

use super::JobRequest;
use crate::limits::PRIORITY_MAX;
use crate::suggest::nearest_field;
use crate::text::is_invisible;

/// The JSON is not a valid job request. The message gives the position, the field, the reason and, for a misspelt
/// field, a suggestion.
#[derive(Debug, thiserror::Error)]
pub enum ReadJobError {
    /// A field that does not exist; nothing was submitted.
    #[error("read a job from JSON: {place}: {}", unknown(field, known, suggestion.as_deref()))]
    UnknownField {
        /// The position.
        place: Place,
        /// Its name.
        field: String,
        /// The fields that are valid at this position.
        known: Vec<String>,
        /// The nearest of them.
        suggestion: Option<String>,
    },
    /// JSON that is broken, or a value of the wrong kind.
    #[error("read a job from JSON: {place}: {reason}")]
    Malformed {
        /// The position.
        place: Place,
        /// What is wrong and what was expected, with the name of the field if there is one.
        reason: String,
    },
}

impl ReadJobError {
    /// The position and the reason, without the part of the message that says what was attempted.
    #[must_use]
    pub fn told(&self) -> String {
        match self {
            Self::UnknownField { place, field, known, suggestion } => {
                format!("{place}: {}", unknown(field, known, suggestion.as_deref()))
            }
            Self::Malformed { place, reason } => format!("{place}: {reason}"),
        }
    }
}

const NO_COMMAND: &str = "the field `command` is missing: a list of words, for example [\"true\"]";

/// A position in a text, counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The line.
    pub line: usize,
    /// The column in bytes.
    pub column: usize,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}", self.line, self.column)
    }
}

/// Suggests the most similar field, or lists all fields if none is similar.
fn unknown(field: &str, known: &[String], suggestion: Option<&str>) -> String {
    match suggestion {
        Some(nearest) => format!("unknown field `{field}`; did you mean `{nearest}`?"),
        None => format!("unknown field `{field}`; there are {}", known.join(", ")),
    }
}

impl JobRequest {
    /// Reads a job from JSON. Unknown fields are refused, with the nearest known one in the message.
    ///
    /// # Errors
    /// [`ReadJobError`] when the text is not a job.
    pub fn from_json(text: &str) -> Result<Self, ReadJobError> {
        Self::from_json_after(0, text)
    }

    /// As [`JobRequest::from_json`], for text that follows `lines_before` lines of a file. Errors give line numbers of
    /// the whole file.
    ///
    /// # Errors
    /// [`ReadJobError`] when the text is not a job.
    pub fn from_json_after(lines_before: usize, text: &str) -> Result<Self, ReadJobError> {
        // serde would read a list as the fields in their order, and complain about its first element.
        if text.trim_start().starts_with('[') {
            let place = Place { line: lines_before + 1, column: 1 };
            let reason = "a job is an object, not a list: {\"command\": [\"true\"]}".to_owned();
            return Err(ReadJobError::Malformed { place, reason });
        }
        let job: Self = serde_json::from_str(text).map_err(|error| refuse(lines_before, text, &error))?;
        match !job.has_program() && !names_command(text) {
            true => Err(ReadJobError::Malformed { place: end_of(lines_before, text), reason: NO_COMMAND.to_owned() }),
            false => Ok(job),
        }
    }
}

/// An empty command is a different mistake, which [`JobRequest::check`] reports.
fn names_command(text: &str) -> bool {
    let fields: Result<Map<String, Value>, _> = serde_json::from_str(text);
    fields.is_ok_and(|fields| fields.contains_key("command"))
}

/// The position of the end of the text, for errors about something that is missing.
fn end_of(lines_before: usize, text: &str) -> Place {
    let text = text.trim_end();
    let column = text.rsplit('\n').next().map_or(0, str::len);
    Place { line: lines_before + text.split('\n').count(), column }
}

fn refuse(lines_before: usize, text: &str, error: &serde_json::Error) -> ReadJobError {
    let place = Place { line: lines_before + error.line(), column: error.column() };
    let told = error.to_string();
    let at = format!(" at line {} column {}", error.line(), error.column());
    let told = told.strip_suffix(&at).unwrap_or(&told);
    if told.starts_with("unknown field") {
        let mut names = told.split('`').skip(1).step_by(2).map(str::to_owned);
        let field = names.next().unwrap_or_default();
        if told.contains("`cpu_milli`, `memory_bytes`") && nearest_field(told).is_none() {
            let reason =
                format!("unknown field `{field}` in `resources`; is it \"counted_resources\": {{\"{field}\": 1}}?");
            return ReadJobError::Malformed { place, reason };
        }
        return ReadJobError::UnknownField { place, field, known: names.collect(), suggestion: nearest_field(told) };
    }
    let reason = match error.classify() {
        Category::Data => wrong_value(told, text),
        Category::Eof => "the JSON ends in the middle: close its braces, or put the whole job on one line".to_owned(),
        Category::Syntax | Category::Io => {
            let wrong = wrong_character(text, error).and_then(|letter| misplaced(letter, told));
            format!("this is not JSON: {}", wrong.as_deref().unwrap_or(told))
        }
    };
    ReadJobError::Malformed { place, reason }
}

/// The character at which the JSON breaks.
fn wrong_character(text: &str, error: &serde_json::Error) -> Option<char> {
    text.split('\n').nth(error.line().checked_sub(1)?)?.get(error.column().checked_sub(1)?..)?.chars().next()
}

/// Advice for characters that editors and spreadsheets add to JSON. `None` for other mistakes.
fn misplaced(letter: char, told: &str) -> Option<String> {
    match letter {
        '\u{2018}'..='\u{201f}' | '\u{ab}' | '\u{bb}' => Some(format!("{letter} is not a JSON quote; write \"")),
        ',' if told.starts_with("trailing characters") => {
            Some("remove the comma after the job; lines need none between them".to_owned())
        }
        _ if !letter.is_ascii() && (letter.is_whitespace() || is_invisible(letter)) => {
            let code = u32::from(letter);
            Some(format!("an invisible character, U+{code:04X}, is here; replace it with a plain space"))
        }
        _ => None,
    }
}

/// Which field has a value of the wrong kind, and what it takes.
fn wrong_value(told: &str, text: &str) -> String {
    if let Some(field) = told.strip_prefix("missing field ") {
        return format!("the field {field} is missing");
    }
    let field = wrong_field(text);
    let of_field = field.as_ref().map_or_default(|(field, _)| format!("the field `{field}`: "));
    match told.rsplit_once(", expected ") {
        Some((found, expected)) => {
            let found = found.split_once(": ").map_or(found, |(_, found)| found);
            let within = field.as_ref().map_or_default(|(field, value)| fields_within(field, value));
            let wanted = match field {
                Some((field, _)) if field == "priority" => format!("a whole number from 0 to {PRIORITY_MAX}"),
                _ => wanted(expected),
            };
            format!("{of_field}{} is not valid here; write {wanted}{within}", plain(found))
        }
        None => format!("{of_field}{told}"),
    }
}

/// Finds the first field that is invalid even in an otherwise minimal job. Returns it with its value.
fn wrong_field(text: &str) -> Option<(String, Value)> {
    let fields: Map<String, Value> = serde_json::from_str(text).ok()?;
    fields.into_iter().find(|(name, value)| alone(name, value.clone()).is_err())
}

fn alone(name: &str, value: Value) -> serde_json::Result<JobRequest> {
    let mut job = Map::from_iter([("command".to_owned(), json!(["true"]))]);
    job.insert(name.to_owned(), value);
    serde_json::from_value(job.into())
}

/// Lists the members of the object that this field expects, if it was given another kind of value.
fn fields_within(field: &str, value: &Value) -> String {
    // The error for an unknown field lists the valid ones.
    let refused = alone(field, json!({"": null})).err().filter(|_| !value.is_object()).map(|error| error.to_string());
    match refused.as_deref().and_then(|told| told.strip_prefix("unknown field ``, ")) {
        Some(known) => format!(" with {}", known.split('`').skip(1).step_by(2).collect::<Vec<_>>().join(", ")),
        None => String::new(),
    }
}

/// Describes the value that was found, in JSON terms.
fn plain(found: &str) -> String {
    match found {
        "sequence" => "a list".to_owned(),
        "map" => "an object".to_owned(),
        other => other.replace("floating point", "number").replace("integer", "number"),
    }
}

/// Describes the expected value in JSON terms, not in Rust's.
fn wanted(expected: &str) -> String {
    let plain = match expected {
        "u8" => "a whole number from 0 to 255",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" => "a whole number that is not negative",
        "a string" => "a text in quotes",
        "a sequence" => "a list: [...]",
        "a map" => "an object: {...}",
        other if other.starts_with("struct ") => "an object: {...}",
        other => other,
    };
    plain.to_owned()
}

#[cfg(test)]
mod tests {
    use super::JobRequest;

    #[test]
    fn a_command_alone_is_a_job_with_every_default() {
        let job = JobRequest::from_json(r#"{"command": ["true"]}"#).unwrap();
        assert_eq!(job, JobRequest::new(["true"]));
        assert_eq!((job.queue.as_str(), job.priority), ("default", 50));
        assert_eq!((job.kill_grace_ms, job.output_tail_bytes), (10_000, 8 * 1024));
    }

    #[test]
    fn a_misspelt_field_is_refused_with_the_nearest_one() {
        let rows = [
            (r#"{"command": ["true"], "prioritty": 3}"#, "priority"),
            (r#"{"command": ["true"], "retry": {"max_attempts": 3}}"#, "attempts_max"),
        ];
        for (json, expected) in rows {
            let message = JobRequest::from_json(json).unwrap_err().to_string();
            assert!(message.contains("unknown field `"), "{message}");
            assert!(message.contains(&format!("did you mean `{expected}`")), "{message}");
        }
    }

    #[test]
    fn a_gpu_among_the_other_resources_is_refused_with_its_place() {
        let message = JobRequest::from_json(r#"{"command": ["true"], "resources": {"gpu": 3}}"#).unwrap_err().told();
        assert!(message.contains(r#"is it "counted_resources": {"gpu": 1}?"#), "{message}");
        let message = JobRequest::from_json(r#"{"command": ["true"], "resources": {"slot": 3}}"#).unwrap_err().told();
        assert!(message.contains("did you mean `slots`?"), "{message}");
    }

    #[test]
    fn a_job_without_a_command_is_refused() {
        for (json, place) in [("{}", "line 1, column 2"), ("{\n\"queue\": \"a\"}\n", "line 2, column 13")] {
            let message = JobRequest::from_json(json).unwrap_err().told();
            let expected = format!("{place}: the field `command` is missing: a list of words");
            assert!(message.starts_with(&expected), "{message}");
        }
        let empty = JobRequest::from_json(r#"{"command": []}"#).unwrap();
        assert!(empty.check().unwrap_err().message.contains("the command is empty"));
    }

    #[test]
    fn a_function_takes_the_place_of_a_command() {
        let job = JobRequest::from_json(r#"{"function": {"name": "resize"}, "stdin": "[1]"}"#).unwrap();
        assert_eq!((job.function, job.stdin), (Some("resize".into()), "[1]".into()));
        let message = JobRequest::from_json(r#"{"function": {}}"#).unwrap_err().told();
        assert!(message.contains("the field `name` is missing"), "{message}");
    }

    #[test]
    fn an_error_tells_the_line_of_the_whole_and_its_column_once() {
        let rows = [
            (
                r#"{"command": ["true"], "prioritty": 3}"#,
                "line 7, column 33: unknown field `prioritty`; did you mean `priority`?",
            ),
            (r#"["true"]"#, "line 7, column 1: a job is an object, not a list"),
            ("{\n\"priority\": 300}", "line 8, column 15: the field `priority`: number `300` is not valid here; "),
        ];
        for (json, expected) in rows {
            let message = JobRequest::from_json_after(6, json).unwrap_err().to_string();
            assert!(message.contains(expected), "{message}");
            assert!(!message.contains(" at line"), "{message}");
        }
    }

    #[test]
    fn a_wrong_value_is_told_with_its_field_and_what_it_takes() {
        let rows = [
            (r#"{"command": "true"}"#, "the field `command`: string \"true\" is not valid here; write a list: [...]"),
            (
                r#"{"command": ["true"], "priority": 1.5}"#,
                "the field `priority`: number `1.5` is not valid here; write a whole",
            ),
            (
                r#"{"command": ["true"], "env": []}"#,
                "the field `env`: a list is not valid here; write an object: {...}",
            ),
            (r#"{"command": ["true"], "retry": {"attempts_max": "3"}}"#, "the field `retry`: string \"3\" is not"),
            (
                r#"{"function": "double"}"#,
                "the field `function`: string \"double\" is not valid here; write an object: {...} with name, version",
            ),
            (r#"{"command": ["true"], "priority": 300}"#, "write a whole number from 0 to 100"),
            (r#"{"command": ["true"]"#, "the JSON ends in the middle"),
            (
                "{\u{201c}command\u{201d}: [\"true\"]}",
                "column 2: this is not JSON: \u{201c} is not a JSON quote; write \"",
            ),
            ("{\u{a0}\"command\": [\"true\"]}", "column 2: this is not JSON: an invisible character, U+00A0"),
            (r#"{"command": ["true"]},"#, "column 22: this is not JSON: remove the comma after the job"),
            (r#"{"command": ["true"],}"#, "this is not JSON: "),
            (r#"{"command": ["true"], "zzz": 1}"#, "unknown field `zzz`; there are command, name, queue, "),
        ];
        for (json, expected) in rows {
            let message = JobRequest::from_json(json).unwrap_err().told();
            assert!(message.starts_with("line 1, column ") && message.contains(expected), "{message}");
        }
    }

    #[test]
    fn a_request_survives_json() {
        let mut job = JobRequest::new(["cat"]).stdin(vec![0xff]).env("A", "b").idempotency_key("k");
        job.constraints = vec!["zone in (a, b)".parse().unwrap(), "gpu exists".parse().unwrap()];
        let json = serde_json::to_string(&job).unwrap();
        assert_eq!(JobRequest::from_json(&json).unwrap(), job);
    }
}
