//! Tables: aligned on a terminal, tab-separated for programs. Control characters in cells are removed.

use comfy_table::{Attribute, Cell, Color, ContentArrangement};
use quorla_client::plain::harmless;
use serde_json::Value;

/// A table with a header.
#[derive(Clone, Debug, Default)]
pub struct Table {
    header: Vec<String>,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// A table with these columns and no rows.
    pub fn new<const N: usize>(header: [&str; N]) -> Self {
        Self { header: header.iter().map(|&name| name.to_owned()).collect(), rows: Vec::new() }
    }

    /// A table without a header, with a name and a value in each row.
    pub fn pairs() -> Self {
        Self::default()
    }

    /// For a result that has no table of its own: a pair for each value, named by its path, such as `nodes.0.name`.
    pub(crate) fn of_json(json: &Value) -> Self {
        let mut table = Self::pairs();
        table.add_values("", json);
        table
    }

    /// Whether it has neither a header nor a row.
    pub(crate) const fn is_empty(&self) -> bool {
        self.header.is_empty() && self.rows.is_empty()
    }

    pub(crate) const fn has_only_header(&self) -> bool {
        !self.header.is_empty() && self.rows.is_empty()
    }

    /// Adds a row.
    pub fn row<const N: usize>(&mut self, cells: [String; N]) {
        self.rows.push(cells.into());
    }

    /// Adds a last column, with a cell for each row.
    pub(crate) fn column(&mut self, name: &str, cells: impl Iterator<Item = String>) {
        self.header.push(name.to_owned());
        self.rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }

    /// Adds the column TEAM, unless all rows are of `default`, so that clusters without teams have the released columns.
    pub(crate) fn teams<'t>(&mut self, teams: impl Iterator<Item = &'t Option<String>> + Clone) {
        if teams.clone().any(Option::is_some) {
            self.column("TEAM", teams.map(|team| team.as_deref().unwrap_or(quorla_client::DEFAULT_TEAM).to_owned()));
        }
    }

    /// Adds a name with its value.
    pub fn pair(&mut self, name: &str, value: impl std::fmt::Display) {
        self.rows.push(vec![name.to_owned(), value.to_string()]);
    }

    /// Adds a pair if there is a value.
    pub fn maybe(&mut self, name: &str, value: Option<impl std::fmt::Display>) {
        if let Some(value) = value {
            self.pair(name, value);
        }
    }

    /// Removes the pairs with this name.
    pub(crate) fn remove(&mut self, name: &str) {
        self.remove_if(name, |_| true);
    }

    /// Removes the pairs with this name whose value meets the condition.
    pub(crate) fn remove_if(&mut self, name: &str, condition: impl Fn(&str) -> bool) {
        self.rows.retain(|row| !matches!(row.as_slice(), [first, value] if first == name && condition(value)));
    }

    /// Changes the values of the pairs with this name.
    pub(crate) fn reword(&mut self, name: &str, words: impl Fn(&str) -> String) {
        for row in &mut self.rows {
            if let [first, value] = row.as_mut_slice()
                && first == name
            {
                *value = words(value);
            }
        }
    }

    /// The text: aligned on a terminal, otherwise separated by tabs.
    pub fn render(&self, on_terminal: bool, colours: bool) -> String {
        if on_terminal { self.aligned(colours) } else { self.separated() }
    }

    /// For a file, the cells keep their control characters.
    pub(crate) fn csv(&self, on_terminal: bool) -> String {
        let header = Some(&self.header).filter(|header| !header.is_empty());
        let text = super::csv::render(header.into_iter().chain(&self.rows));
        if on_terminal { text.lines().map(|line| format!("{}\n", harmless(line))).collect() } else { text }
    }

    /// The column names. Empty for a table of pairs.
    pub(crate) fn header(&self) -> &[String] {
        &self.header
    }

    /// The rows, with safe text in one line per cell.
    pub(crate) fn cells(&self) -> Vec<Vec<String>> {
        self.rows.iter().map(|row| plain(row)).collect()
    }

    fn add_values(&mut self, path: &str, json: &Value) {
        let dot = if path.is_empty() { "" } else { "." };
        match json {
            Value::Object(fields) => {
                fields.iter().for_each(|(key, one)| self.add_values(&format!("{path}{dot}{key}"), one))
            }
            Value::Array(items) => {
                items.iter().enumerate().for_each(|(at, one)| self.add_values(&format!("{path}{dot}{at}"), one))
            }
            Value::String(text) => self.pair(path, text),
            Value::Null => self.pair(path, ""),
            Value::Bool(_) | Value::Number(_) => self.pair(path, json),
        }
    }

    fn separated(&self) -> String {
        let header = Some(&self.header).filter(|header| !header.is_empty());
        header.into_iter().chain(&self.rows).map(|row| format!("{}\n", plain(row).join("\t"))).collect()
    }

    fn aligned(&self, colours: bool) -> String {
        let mut table = comfy_table::Table::new();
        table.load_style(comfy_table::presets::NOTHING).set_content_arrangement(ContentArrangement::Disabled);
        if !self.header.is_empty() {
            table.set_header(self.header.iter().map(|name| {
                let cell = Cell::new(name);
                if colours { cell.add_attribute(Attribute::Bold) } else { cell }
            }));
        }
        for row in &self.rows {
            table.add_row(row.iter().map(|text| cell(text, colours)));
        }
        table.lines().map(|line| format!("{}\n", line.trim_end())).collect()
    }
}

fn plain(row: &[String]) -> Vec<String> {
    row.iter().map(|cell| harmless(cell).replace(['\t', '\n'], " ")).collect()
}

/// States are coloured. The colour never has information that the text does not have.
fn cell(text: &str, colours: bool) -> Cell {
    let cell = Cell::new(harmless(text));
    let colour = match text {
        "succeeded" | "ok" | "leader" => Color::Green,
        "failed" | "deadline_exceeded" | "lost" | "FAILED" | "gone" => Color::Red,
        "running" | "stopping" => Color::Cyan,
        "cancelled" | "backing_off" | "delayed" | "draining" => Color::Yellow,
        _ => return cell,
    };
    if colours { cell.fg(colour) } else { cell }
}

#[cfg(test)]
mod tests {
    use super::Table;

    #[test]
    fn piped_rows_are_one_line_each() {
        let mut table = Table::new(["ID", "NAME"]);
        table.row(["1".into(), "a\tb\nc".into()]);
        assert_eq!(table.render(false, false), "ID\tNAME\n1\ta b c\n");
    }

    #[test]
    fn what_users_named_drives_no_terminal() {
        let mut table = Table::pairs();
        table.pair("reason", "\u{1b}]0;owned\u{7}new disks");
        for on_terminal in [false, true] {
            let text = table.render(on_terminal, false);
            assert!(!text.contains(['\u{1b}', '\u{7}']) && text.contains("new disks"), "{text:?}");
        }
    }

    #[test]
    fn a_terminal_without_colours_gets_no_escape() {
        let mut table = Table::pairs();
        table.pair("state", "succeeded");
        assert!(!table.render(true, false).contains('\u{1b}'));
    }
}
