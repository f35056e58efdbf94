//! Prints results: data on stdout in the selected format, messages for people on stderr.
//!
//! Nothing here panics if the reader has exited.

mod csv;
mod table;
mod time;
mod yaml;

use std::io::{ErrorKind, IsTerminal as _, Write as _};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};

use clap::ValueEnum;
use quorla_client::plain::harmless;
use serde_json::Value;

pub use table::Table;
pub use time::{ago, date, span};
pub(crate) use time::{date_in_utc, date_with_ms, moment_ms};

use crate::exit::Exit;
use crate::fault::Fault;

/// Whether the last text on the terminal lacks its line feed, as the output of a job may.
static IS_LINE_OPEN: AtomicBool = AtomicBool::new(false);

/// The format of the data on stdout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Form {
    /// A table on a terminal, tab-separated text when piped. The default.
    Table,
    /// One JSON document.
    Json,
    /// One JSON value per line.
    Jsonl,
    /// One YAML document.
    Yaml,
    /// Ids only, one per line.
    Id,
    /// The table with commas, for spreadsheets.
    Csv,
}

/// A result in all formats.
pub struct Document {
    /// For the formats JSON, JSON lines and YAML.
    pub json: Value,
    /// For the formats table and CSV.
    pub table: Table,
    /// For the format id.
    pub ids: Vec<String>,
}

/// How to print results.
#[derive(Clone, Copy, Debug)]
pub struct Output {
    form: Form,
    /// Whether the user selected the format.
    is_chosen: bool,
    on_terminal: bool,
    colours: bool,
    watched: WatchMode,
}

/// Whether the command prints once or repeatedly (`--watch`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WatchMode {
    Once,
    First,
    Again,
}

impl Document {
    fn is_empty_list(&self) -> bool {
        self.table.has_only_header() || self.json.as_array().is_some_and(Vec::is_empty)
    }
}

impl Output {
    /// The output in the selected format, or else as a table.
    pub fn new(form: Option<Form>) -> Self {
        let on_terminal = std::io::stdout().is_terminal();
        let unwanted = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        Self {
            form: form.unwrap_or(Form::Table),
            is_chosen: form.is_some(),
            on_terminal,
            colours: on_terminal && !unwanted,
            watched: WatchMode::Once,
        }
    }

    /// Whether a program reads stdout, so that it must contain only data.
    pub fn is_structured(&self) -> bool {
        self.form != Form::Table
    }

    /// Whether the format prints the table of a document, and not its JSON or ids.
    pub(crate) fn prints_table(&self) -> bool {
        matches!(self.form, Form::Table | Form::Csv)
    }

    /// Whether stdout is a terminal and the user selected no other format.
    pub fn on_screen(&self) -> bool {
        self.on_terminal && !self.is_structured()
    }

    /// Whether the format prints only ids.
    pub(crate) fn is_ids(&self) -> bool {
        self.form == Form::Id
    }

    /// Whether the format is JSON lines.
    pub(crate) fn is_lines(&self) -> bool {
        self.form == Form::Jsonl
    }

    /// Whether a list can be printed in parts, as they arrive.
    pub(crate) fn takes_parts(&self) -> bool {
        matches!(self.form, Form::Table | Form::Jsonl | Form::Id)
    }

    /// The text with a style of the terminal, such as `1` for bold, unless colours are unwanted.
    pub(crate) fn styled(&self, style: &str, text: &str) -> String {
        if self.colours { format!("\x1b[{style}m{text}\x1b[0m") } else { text.to_owned() }
    }

    /// Whether the format is JSON or JSON lines.
    pub fn is_json(&self) -> bool {
        matches!(self.form, Form::Json | Form::Jsonl)
    }

    /// The output for submitted jobs: into a pipe or file, only the ids, unless the user selected a format. Scripts
    /// need only these.
    pub(crate) fn of_submitted(&self) -> Self {
        if self.on_terminal || self.is_chosen { *self } else { Self { form: Form::Id, ..*self } }
    }

    /// The output for one round of `--watch`.
    pub(crate) fn watched(&self, first: bool) -> Self {
        Self { watched: if first { WatchMode::First } else { WatchMode::Again }, ..*self }
    }

    /// Whether this is one round of `--watch`.
    pub(crate) fn is_watched(&self) -> bool {
        self.watched != WatchMode::Once
    }

    /// Begins a round of `--watch`. On a terminal, it replaces the previous one.
    pub(crate) fn screen(&self) -> Result<(), Fault> {
        const CLEAR: &[u8] = b"\x1b[H\x1b[2J";
        match (self.watched, self.form) {
            (WatchMode::First | WatchMode::Again, Form::Table) if self.on_terminal => {
                self.raw(CLEAR).map(|()| IS_LINE_OPEN.store(false, Ordering::Relaxed))
            }
            (WatchMode::Again, Form::Table) => self.raw(b"\n"),
            (WatchMode::Again, Form::Yaml) => self.raw(b"---\n"),
            _ => Ok(()),
        }
    }

    /// Whether to draw progress bars.
    pub fn draws_progress(&self) -> bool {
        std::io::stderr().is_terminal()
    }

    /// Prints a result on stdout.
    pub fn document(&self, document: &Document) -> Result<(), Fault> {
        let text = match self.form {
            Form::Table => document.table.render(self.on_terminal, self.colours),
            Form::Json => format!("{:#}\n", document.json),
            Form::Jsonl => lines(&document.json),
            Form::Yaml => yaml::render(&document.json),
            Form::Csv if document.table.is_empty() => Table::of_json(&document.json).csv(self.on_terminal),
            Form::Csv => document.table.csv(self.on_terminal),
            Form::Id if self.is_chosen && document.ids.is_empty() && !document.is_empty_list() => {
                self.say("quorla: this result has no id; see it with -o json");
                String::new()
            }
            Form::Id => document.ids.iter().map(|id| format!("{id}\n")).collect(),
        };
        self.raw(text.as_bytes())
    }

    /// Prints bytes unchanged.
    pub(crate) fn raw(&self, bytes: &[u8]) -> Result<(), Fault> {
        let mut stdout = std::io::stdout().lock();
        if self.on_terminal {
            note_line_end(bytes);
        }
        stdout.write_all(bytes).and_then(|()| stdout.flush()).map_err(|error| match error.kind() {
            ErrorKind::BrokenPipe => Fault::nobody_reads(),
            _ => Fault::other("write to standard output", error),
        })
    }

    /// After the result of a function, which has no line feed of its own. If standard error goes to the same place, the next
    /// message would continue its line. A separate standard output keeps exactly the result.
    pub(crate) fn end_result(&self, result: &[u8]) {
        let file = |stream| rustix::fs::fstat(stream).ok().map(|it| (it.st_dev, it.st_ino));
        let is_shared =
            || file(rustix::stdio::stdout()).is_some_and(|stdout| Some(stdout) == file(rustix::stdio::stderr()));
        if !result.is_empty() && !result.ends_with(b"\n") && is_shared() {
            self.raw_stderr(b"\n");
        }
    }

    /// Prints a line on stdout.
    pub fn line(&self, text: impl std::fmt::Display) -> Result<(), Fault> {
        self.raw(format!("{text}\n").as_bytes())
    }

    /// Prints the bytes of a job on stderr. Errors are ignored.
    pub(crate) fn raw_stderr(&self, bytes: &[u8]) {
        if self.draws_progress() {
            note_line_end(bytes);
        }
        std::io::stderr().lock().write_all(bytes).ok();
    }

    /// Prints a message for people on stderr, without control characters. On a terminal, it begins a line of its own.
    pub fn say(&self, text: impl std::fmt::Display) {
        let start = if IS_LINE_OPEN.load(Ordering::Relaxed) && self.draws_progress() { "\n" } else { "" };
        self.raw_stderr(format!("{start}{}\n", harmless(&text.to_string())).as_bytes());
    }

    /// The exit code of a command that has ended. Prints its error, if it has one.
    pub fn end(&self, result: Result<Exit, Fault>) -> ExitCode {
        result.inspect_err(|fault| self.fault(fault)).unwrap_or_else(|fault| fault.exit).into()
    }

    /// Prints an error on stderr.
    pub fn fault(&self, fault: &Fault) {
        if fault.silent {
            return;
        }
        for line in fault.lines() {
            // The nodes' words are also in the JSON of HTTP, and stay as they were released.
            self.say(match self.draws_progress() {
                true => line.replace("the token is of no use here", "the token is not valid"),
                false => line,
            });
        }
    }
}

/// Prints the document, and returns this exit code without a message.
pub fn printed(output: &Output, document: &Document, exit: Exit) -> Result<Exit, Fault> {
    output.document(document).map(|()| exit)
}

/// Converts a view to JSON.
pub fn json(view: &impl serde::Serialize) -> Value {
    serde_json::to_value(view).expect("views hold only text, numbers, lists and maps with text keys")
}

fn note_line_end(bytes: &[u8]) {
    if let Some(last) = bytes.last() {
        IS_LINE_OPEN.store(*last != b'\n', Ordering::Relaxed);
    }
}

fn lines(json: &Value) -> String {
    match json {
        Value::Array(items) => items.iter().map(|item| format!("{item}\n")).collect(),
        one => format!("{one}\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::{Form, Output, WatchMode};

    #[test]
    fn a_script_gets_the_ids_of_what_it_submits_unless_it_chose_a_form() {
        let form = |on_terminal, chosen: Option<Form>| {
            let form = chosen.unwrap_or(Form::Table);
            let is_chosen = chosen.is_some();
            let output = Output { form, is_chosen, on_terminal, colours: false, watched: WatchMode::Once };
            output.of_submitted().form
        };
        assert_eq!((form(false, None), form(true, None)), (Form::Id, Form::Table));
        assert_eq!((form(false, Some(Form::Table)), form(false, Some(Form::Json))), (Form::Table, Form::Json));
    }
}
