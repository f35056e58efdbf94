//! The fields of the editor: what each shows of a draft, and what it writes into it.
//!
//! A field that can't show its key's value exactly has no value, and so is never written.

use quorla_client::words::shell_words;
use quorla_definitions::{Draft, Setting};
use serde_json::{Map, Value, json};

use crate::{graph::card::script, time::Clock};

/// A field's name in the form is its id with one of these prefixes: one for the typed value, one for the value that the
/// page showed.
pub(super) const TYPED: &str = "f.";
pub(super) const WAS: &str = "was.";
/// More than any form has fields: bounds how many changed fields are written.
pub(super) const MAX: usize = 200;

/// The ids of fields that are not simply a key. The id of each other field is its key.
pub(super) const NAME: &str = "name";
pub(super) const KIND: &str = "kind";
pub(super) const RUN: &str = "run";
pub(super) const TRIGGER: &str = "trigger";
pub(super) const TESTED: &str = "if.step";
pub(super) const TEST: &str = "test";
pub(super) const EXPECTED: &str = "expected";
/// Prefix of the checkboxes that say whether the selected step waits for another step. That step's name follows.
pub(super) const AFTER: &str = "after.";

/// Longer values are edited in the text.
const VALUE_BYTES_MAX: usize = 8 << 10;
const DAY_MS: u64 = 86_400_000;

type Choices = &'static [(&'static str, &'static str)];

const KINDS: Choices =
    &[("script", "a shell script"), ("program", "a program"), ("function", "a function of a worker")];
const TRIGGERS: Choices = &[
    ("", "by hand"),
    ("schedule", "on a schedule"),
    ("every", "at an interval"),
    ("at", "once, at a time"),
    ("event", "by an event"),
    ("hook", "by a webhook"),
];
const TESTS: Choices = &[("equals", "equals"), ("not_equals", "does not equal"), ("contains", "contains")];
const WHEN: Choices = &[("", "if none of them has failed"), ("failure", "if one has failed"), ("end", "in any case")];
const MISSED: Choices = &[("", "run the last one late"), ("skip", "skip all")];
const SENDERS: Choices = &[
    ("github", "GitHub"),
    ("gitlab", "GitLab"),
    ("stripe", "Stripe"),
    ("slack", "Slack"),
    ("shopify", "Shopify"),
    ("standard", "Standard Webhooks"),
    ("plain", "any, with a bearer token"),
];

/// How a field shows and writes its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// One line. Without a value, the key is removed.
    Word,
    /// One line. The key stays, because other fields depend on it.
    Required,
    Number,
    /// Any lines, exactly as they are typed.
    Text,
    /// A list, with commas.
    Names,
    /// A range, or a list with commas.
    Tasks,
    /// A table, with `NAME=VALUE` on each line.
    Pairs,
    /// The name of another step.
    Step,
    Choice(Choices),
}

pub(super) struct Field {
    pub(super) id: &'static str,
    pub(super) label: &'static str,
    /// What it shows while it is empty.
    pub(super) example: &'static str,
    pub(super) form: Form,
}

const FIELDS: &[Field] = &[
    field(NAME, "Name", "", Form::Required),
    field(KIND, "Runs", "", Form::Choice(KINDS)),
    field(RUN, "Command", "", Form::Text),
    field("when", "Then it runs", "", Form::Choice(WHEN)),
    field(TESTED, "Condition on the result of", "no step", Form::Step),
    field("if.field", "In its JSON field", "the whole result", Form::Word),
    field(TEST, "Test", "", Form::Choice(TESTS)),
    field(EXPECTED, "Value", "", Form::Required),
    field(TRIGGER, "Starts", "", Form::Choice(TRIGGERS)),
    field("on.schedule", "Cron line", "minute hour day month weekday", Form::Required),
    field("on.every", "Interval", "such as 5m", Form::Required),
    field("on.at", "Time", "such as 2030-01-31T08:00", Form::Required),
    field("on.timezone", "Time zone", "UTC", Form::Word),
    field("on.missed", "After an outage", "", Form::Choice(MISSED)),
    field("on.event", "Event", "", Form::Required),
    field("on.hook", "Sender", "", Form::Choice(SENDERS)),
    field("on.secret", "Name of its secret", "", Form::Required),
    field("input", "Input", "text, or JSON for a function", Form::Text),
    field("input_from", "Input from the result of", "no step", Form::Step),
    field("tasks", "Tasks", "such as 0-19, or eu, us", Form::Tasks),
    field("tasks_from", "A task for each line of", "no step", Form::Step),
    field("max_running", "Tasks at the same time", "all", Form::Number),
    field("save", "Files that it saves", "such as out, report.pdf", Form::Names),
    field("workspace", "Workspace", "name of a file set", Form::Word),
    field("workspace_files", "Files in an existing workspace", "update, or initial", Form::Word),
    field("files_from", "Files from", "names of steps", Form::Names),
    field("params", "Parameters", "name=default", Form::Pairs),
    field("key", "Key, for one run at a time", "", Form::Word),
    field("job_timeout", "Timeout of the whole run", "such as 6h", Form::Word),
    field("notify", "URL that is told of its end", "https://…", Form::Word),
    field("attempts", "Attempts", "1", Form::Number),
    field("timeout", "Timeout of an attempt", "such as 10m", Form::Word),
    field("queue", "Queue", "default", Form::Word),
    field("cpu", "CPUs", "such as 0.5", Form::Word),
    field("memory", "Memory", "such as 512MiB", Form::Word),
    field("image", "Image", "such as python:3.12", Form::Word),
    field("files", "Files that it starts in", "such as set:NAME", Form::Names),
    field("env", "Variables", "NAME=value", Form::Pairs),
    field("secrets", "Secrets", "NAME=name-of-the-secret", Form::Pairs),
];

const fn field(id: &'static str, label: &'static str, example: &'static str, form: Form) -> Field {
    Field { id, label, example, form }
}

pub(super) fn find(id: &str) -> Option<&'static Field> {
    FIELDS.iter().find(|field| field.id == id)
}

pub(super) fn element_id(id: &str) -> String {
    format!("f-{id}")
}

/// The order in which fields are written. Fields that replace others come after them. The name comes last, because all
/// fields find their step by it.
pub(super) fn rank(id: &str, typed: &str) -> u8 {
    match id {
        NAME => 3,
        TRIGGER | TESTED => 2,
        _ => u8::from(id.starts_with(AFTER) && !typed.is_empty()),
    }
}

impl Field {
    /// The field's value. `None` if it can only be shown in the file's text.
    pub(super) fn value(&self, draft: &Draft, step: Option<&str>) -> Option<String> {
        let has_lines = matches!(self.form, Form::Text | Form::Pairs);
        let is_shown = |letter: char| !letter.is_control() || (has_lines && matches!(letter, '\n' | '\t'));
        let value = match self.id {
            KIND => program(draft, step)?.0.to_owned(),
            RUN => program(draft, step)?.1,
            TRIGGER => chosen(draft, None, "on", &TRIGGERS[1..]).unwrap_or_default().to_owned(),
            TEST => chosen(draft, step, "if", TESTS)?.to_owned(),
            EXPECTED => draft.setting(step, &format!("if.{}", chosen(draft, step, "if", TESTS)?)).text()?,
            path => self.form.show(draft.setting(step, path))?,
        };
        (value.len() <= VALUE_BYTES_MAX && value.chars().all(is_shown)).then_some(value)
    }
}

/// Writes one field. `typed` gives the value of each field of the form.
pub(super) fn write(
    draft: &mut Draft,
    step: Option<&str>,
    id: &str,
    typed: &dyn Fn(&str) -> String,
    clock: &Clock,
) -> Result<(), String> {
    let value = typed(id);
    match (id, step, id.strip_prefix(AFTER)) {
        (_, Some(step), Some(other)) if value.is_empty() => draft.disconnect(other, step),
        (_, Some(step), Some(other)) => draft.connect(other, step),
        (NAME, Some(step), _) => draft.rename_step(step, value.trim()),
        (RUN, ..) => write_program(draft, step, &typed(KIND), &value),
        (TRIGGER, ..) => write_trigger(draft, &value, clock),
        (TESTED, ..) if value.is_empty() => draft.set(step, "if", Value::Null),
        (TESTED, ..) => {
            let is_new = draft.setting(step, "if") == Setting::Missing;
            draft.set(step, id, value.into())?;
            if is_new { draft.set(step, "if.equals", "".into()) } else { Ok(()) }
        }
        (TEST | EXPECTED, ..) => {
            let test = typed(TEST);
            let mut others = TESTS.iter().filter(|(other, _)| *other != test);
            others.try_for_each(|(other, _)| draft.set(step, &format!("if.{other}"), Value::Null))?;
            draft.set(step, &format!("if.{test}"), typed(EXPECTED).into())
        }
        _ => draft.set(step, id, find(id).ok_or("the editor has no such field")?.form.read(&value)?),
    }
}

impl Form {
    fn show(self, setting: Setting) -> Option<String> {
        let is_plain = |item: &String| !item.is_empty() && !item.contains(',') && item.trim() == item;
        match (self, setting) {
            (_, Setting::Missing) => Some(String::new()),
            (Self::Names | Self::Tasks, Setting::List(items)) if items.iter().all(is_plain) => {
                // Without its comma, a list of one task would be a range.
                Some(items.join(", ") + if self == Self::Tasks && items.len() == 1 { "," } else { "" })
            }
            (Self::Pairs, Setting::Table(pairs)) => {
                let line = |(name, value): &(String, String)| {
                    let is_exact = !name.contains(['=', '\n']) && name.trim() == name && !value.contains('\n');
                    is_exact.then(|| format!("{name}={value}"))
                };
                pairs.iter().map(line).collect::<Option<Vec<_>>>().map(|lines| lines.join("\n"))
            }
            (Self::Names, Setting::Text(name)) => Some(name).filter(is_plain),
            (Self::Pairs, _) => None,
            (_, setting) => setting.text(),
        }
    }

    /// The value for the key. Null removes it.
    fn read(self, typed: &str) -> Result<Value, String> {
        let word = typed.trim();
        let list = || word.split(',').map(str::trim).filter(|item| !item.is_empty()).collect::<Value>();
        Ok(match self {
            Self::Required => word.into(),
            Self::Text if !typed.is_empty() => typed.into(),
            _ if word.is_empty() => Value::Null,
            Self::Number => word.parse::<u32>().map_err(|_| "write a whole number")?.into(),
            Self::Names => list(),
            Self::Tasks if word.contains(',') => list(),
            Self::Pairs => pairs(typed)?.into(),
            Self::Word | Self::Text | Self::Tasks | Self::Step | Self::Choice(_) => word.into(),
        })
    }
}

fn pairs(typed: &str) -> Result<Map<String, Value>, String> {
    let mut pairs = Map::new();
    for line in typed.lines().filter(|line| !line.trim().is_empty()) {
        let (name, value) = line.split_once('=').ok_or("write NAME=VALUE on each line")?;
        if pairs.insert(name.trim().to_owned(), value.into()).is_some() {
            return Err(format!("two lines set {}", name.trim()));
        }
    }
    Ok(pairs)
}

/// Which of these keys a table has.
fn chosen(draft: &Draft, step: Option<&str>, table: &str, keys: Choices) -> Option<&'static str> {
    keys.iter().map(|(key, _)| *key).find(|key| draft.setting(step, &format!("{table}.{key}")) != Setting::Missing)
}

/// The values of the fields for the kind of program, and for the program.
fn program(draft: &Draft, step: Option<&str>) -> Option<(&'static str, String)> {
    match (draft.setting(step, "command"), draft.setting(step, "function")) {
        (Setting::Missing, Setting::Missing) => Some(("program", String::new())),
        (Setting::Missing, Setting::Text(function)) => Some(("function", function)),
        (Setting::List(words), Setting::Missing) => {
            Some(script(&words).map_or_else(|| ("program", shell_words(&words)), |script| ("script", script)))
        }
        _ => None,
    }
}

fn write_program(draft: &mut Draft, step: Option<&str>, kind: &str, run: &str) -> Result<(), String> {
    let (key, value, other) = match kind {
        "function" => ("function", json!(run.trim()), "command"),
        "script" => ("command", json!(["sh", "-c", run]), "function"),
        _ => ("command", json!(words(run)?), "function"),
    };
    draft.set(step, other, Value::Null)?;
    draft.set(step, key, value)
}

/// The arguments of a program. No shell will see them, so signs that only a shell understands must be in quotes.
fn words(line: &str) -> Result<Vec<String>, String> {
    let mut quote = None;
    let mut letters = line.trim().chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (None | Some('"'), '\\') => drop(letters.next()),
            (None, '\'' | '"') => quote = Some(letter),
            (Some(open), _) if open == letter => quote = None,
            (None, '|' | '&' | ';' | '<' | '>' | '#' | '*' | '\n') | (None | Some('"'), '$' | '`') => {
                let sign = if letter == '\n' { "a second line".to_owned() } else { letter.to_string() };
                return Err(format!(
                    "only a shell understands {sign} here: choose a shell script, or put it in single quotes"
                ));
            }
            _ => {}
        }
    }
    shlex::split(line).ok_or_else(|| "a quote is not closed".to_owned())
}

/// Replaces the trigger with an example of another kind.
fn write_trigger(draft: &mut Draft, kind: &str, clock: &Clock) -> Result<(), String> {
    let [zone, missed] = ["on.timezone", "on.missed"].map(|path| draft.setting(None, path).text());
    let zone = zone.or_else(|| Some(clock.zone().to_owned()).filter(|zone| zone != "UTC"));
    let (example, others) = match kind {
        "schedule" => ("0 9 * * *".to_owned(), [("timezone", zone), ("missed", missed)]),
        "at" => (clock.format(clock.now_ms + DAY_MS, "%Y-%m-%dT09:00"), [("timezone", zone), ("missed", missed)]),
        "every" => ("1h".to_owned(), [("timezone", None), ("missed", missed)]),
        "event" => ("example".to_owned(), [("timezone", None), ("missed", None)]),
        "hook" => ("github".to_owned(), [("secret", Some("webhook".to_owned())), ("missed", None)]),
        _ => return draft.set(None, "on", Value::Null),
    };
    draft.set(None, "on", json!({ kind: example }))?;
    others.into_iter().try_for_each(|(key, value)| draft.set(None, &format!("on.{key}"), json!(value)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_is_read_as_it_is_shown() {
        const LETTERS: [&str; 12] = ["a", " ", "'", "\"", "\\", "$", "#", "|", "\n", "{}", "ä", "*"];
        // All words of up to three of these.
        for number in 0..13_usize.pow(3) {
            let word: String =
                [1, 13, 169].iter().filter_map(|unit| LETTERS.get(number / unit % 13).copied()).collect();
            let command = vec!["x".to_owned(), word.clone(), word];
            assert_eq!(words(&shell_words(&command)), Ok(command));
        }
    }

    #[test]
    fn a_value_that_a_field_would_change_is_left_to_the_text() {
        let text = r#"
            input = { a = 1 }
            save = ["a,b"]
            env = { A = "two\nlines" }
            queue = "a\u0007"
            command = ["sh", "-c", "a\r\nb"]
            tasks = ["eu"]
        "#;
        let draft = Draft::parse(text).unwrap();
        let value = |id| find(id).unwrap().value(&draft, None);
        assert_eq!(["input", "save", "env", "queue", RUN].map(value), [None, None, None, None, None]);
        assert_eq!(Form::Tasks.read(&value("tasks").unwrap()), Ok(json!(["eu"])));
    }
}
