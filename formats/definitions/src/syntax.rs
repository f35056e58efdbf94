//! Parses the bytes of a TOML, YAML or JSON file into a tree. Byte-order marks and line ends make no difference.

mod json;
mod yaml;

use std::collections::BTreeMap;
use std::path::Path;

use quorla_api::limits::{DEFINITION_FILE_BYTES_MAX, DEFINITION_FILE_DEPTH_MAX};
use quorla_api::{ErrorCode, text};
use serde_json::{Number, Value};
use toml::de::{DeTable, DeValue};

use crate::mistake::{KeyLocation, Mistake, shortened};
use crate::tree::{Kind, Node};

/// The syntax of a file. The keys are the same in all three.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// `.toml`
    Toml,
    /// `.yaml` or `.yml`
    Yaml,
    /// `.json`
    Json,
}

impl Format {
    /// The format that the extension of a file names.
    #[must_use]
    pub fn of_path(path: &Path) -> Option<Self> {
        match path.extension()?.to_str()?.to_ascii_lowercase().as_str() {
            "toml" => Some(Self::Toml),
            "yaml" | "yml" => Some(Self::Yaml),
            "json" => Some(Self::Json),
            _ => None,
        }
    }

    /// The format of the first line that is not a comment.
    #[must_use]
    pub fn of_text(text: &str) -> Self {
        let first = text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#')).unwrap_or("");
        match first.chars().find(|letter| "{[=:".contains(*letter)) {
            Some('[') if first.trim_start_matches('[').starts_with(char::is_alphabetic) => Self::Toml,
            Some('{' | '[') => Self::Json,
            Some('=') => Self::Toml,
            _ => Self::Yaml,
        }
    }

    /// Such as `TOML`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Toml => "TOML",
            Self::Yaml => "YAML",
            Self::Json => "JSON",
        }
    }
}

/// Parses a file. Without a format, its content decides.
pub(crate) fn parse(saved: &[u8], format: Option<Format>) -> Result<Node, Mistake> {
    let text = decode(saved)?;
    let source = Source::new(&text, format.unwrap_or_else(|| Format::of_text(&text)));
    let root = match source.format {
        Format::Toml => parse_toml(&source)?,
        Format::Yaml => yaml::parse(&source)?,
        Format::Json => json::parse(&source)?,
    };
    check_tree(&root, 0).map(|()| root)
}

/// The text of a file, for the parsers.
struct Source<'a> {
    text: &'a str,
    format: Format,
    /// The offsets of all line feeds.
    line_ends: Vec<usize>,
}

impl<'a> Source<'a> {
    fn new(text: &'a str, format: Format) -> Self {
        Self { text, format, line_ends: text.match_indices('\n').map(|(offset, _)| offset).collect() }
    }

    fn line_at(&self, offset: usize) -> usize {
        1 + self.line_ends.partition_point(|end| *end < offset)
    }

    /// A syntax error, with its probable cause if the line shows one.
    fn invalid(&self, line: usize, reason: &str) -> Mistake {
        let line = line.min(self.text.lines().count()).max(1);
        let written = self.text.lines().nth(line - 1).unwrap_or("");
        let cause = written.chars().find_map(odd_character).or_else(|| decimal_comma(written));
        let cause = cause.map_or_default(|cause| format!("; {cause}"));
        let format = self.format.name();
        KeyLocation::line(line).wrong(format!("invalid {format} in `{}`: {reason}{cause}", shortened(written.trim())))
    }
}

fn decode(saved: &[u8]) -> Result<String, Mistake> {
    if saved.len() > DEFINITION_FILE_BYTES_MAX {
        let reason = format!("the file is larger than {DEFINITION_FILE_BYTES_MAX} bytes");
        return Err(Mistake::of_file(reason).code(ErrorCode::LimitExceeded));
    }
    let whole = text::decode(saved).map_err(|error| Mistake::of_file(error.to_string()))?;
    if text::is_blank(&whole) {
        return Err(Mistake::of_file("the file is empty"));
    }
    if whole.trim_start().starts_with("```") {
        return Err(Mistake::of_file("this is Markdown: remove the lines with ```"));
    }
    // A script in a string of several lines would not run with carriage returns.
    Ok(whole.trim_end_matches('\u{1a}').replace("\r\n", "\n").replace('\r', "\n"))
}

/// What to do about a character that word processors and web pages add. `None` for other characters.
fn odd_character(letter: char) -> Option<String> {
    if matches!(letter, '\u{2018}'..='\u{201f}' | '\u{ab}' | '\u{bb}') {
        return Some(format!("replace the typographic quote {letter} with \""));
    }
    let is_unseen = !letter.is_ascii() && (letter.is_whitespace() || text::is_invisible(letter));
    is_unseen.then(|| format!("remove the invisible character U+{:04X}, or type a space", u32::from(letter)))
}

/// What to write for a value such as `0,50`.
fn decimal_comma(line: &str) -> Option<String> {
    let digits = |text: &str| text.bytes().take_while(u8::is_ascii_digit).count();
    line.split(['=', ':']).skip(1).map(str::trim_start).find_map(|value| {
        let (whole, rest) = value.split_at(digits(value));
        let rest = rest.strip_prefix(',')?;
        let decimals = &rest[..digits(rest)];
        let hint = format!("a number has no comma: write {whole}.{decimals} for a fraction, or {whole}{decimals}");
        (!whole.is_empty() && !decimals.is_empty()).then_some(hint)
    })
}

fn check_depth(depth: usize, line: usize) -> Result<(), Mistake> {
    if depth <= DEFINITION_FILE_DEPTH_MAX {
        return Ok(());
    }
    let reason = format!("lists and tables are nested more than {DEFINITION_FILE_DEPTH_MAX} levels deep");
    Err(KeyLocation::line(line).wrong(reason).code(ErrorCode::LimitExceeded))
}

/// Checks the depth, and that no table has a key twice: parsers of JSON and YAML accept that.
fn check_tree(node: &Node, depth: usize) -> Result<(), Mistake> {
    check_depth(depth, node.line)?;
    let mut lines = BTreeMap::new();
    match &node.kind {
        Kind::Null | Kind::Text(_) | Kind::Literal { .. } => Ok(()),
        Kind::List(items) => items.iter().try_for_each(|item| check_tree(item, depth + 1)),
        Kind::Table(pairs) => pairs.iter().try_for_each(|(key, value)| match lines.insert(key, value.line) {
            None => check_tree(value, depth + 1),
            Some(first) => Err(KeyLocation::line(node.line)
                .below(key, value.line)
                .wrong(format!("duplicate key; line {first} has it too"))),
        }),
    }
}

fn parse_toml(source: &Source<'_>) -> Result<Node, Mistake> {
    let line = |error: &toml::de::Error| source.line_at(error.span().map_or(0, |span| span.start));
    let table = DeTable::parse(source.text).map_err(|error| source.invalid(line(&error), error.message()))?;
    toml_node(source, &toml::Spanned::new(0..0, DeValue::Table(table.into_inner())), 0)
}

fn toml_node(source: &Source<'_>, value: &toml::Spanned<DeValue<'_>>, depth: usize) -> Result<Node, Mistake> {
    let line = source.line_at(value.span().start);
    check_depth(depth, line)?;
    let written = source.text.get(value.span()).unwrap_or("");
    let literal = |value: Value| Kind::Literal { written: written.to_owned(), value };
    let number = |number: Option<Number>| {
        number.map(|number| literal(number.into())).ok_or_else(|| source.invalid(line, "the number is out of range"))
    };
    let kind = match value.get_ref() {
        DeValue::String(text) => Kind::Text(text.to_string()),
        DeValue::Datetime(_) => Kind::Text(written.to_owned()),
        DeValue::Boolean(truth) => literal((*truth).into()),
        DeValue::Integer(whole) => {
            number(i128::from_str_radix(whole.as_str(), whole.radix()).ok().and_then(Number::from_i128))?
        }
        DeValue::Float(float) => number(float.as_str().parse().ok().and_then(Number::from_f64))?,
        DeValue::Array(items) => {
            Kind::List(items.iter().map(|item| toml_node(source, item, depth + 1)).collect::<Result<_, _>>()?)
        }
        DeValue::Table(table) => {
            let mut pairs: Vec<_> = table.iter().collect();
            pairs.sort_by_key(|(key, _)| key.span().start);
            let pairs = pairs.into_iter().map(|(key, value)| {
                let node = Node { line: source.line_at(key.span().start), ..toml_node(source, value, depth + 1)? };
                Ok((key.get_ref().to_string(), node))
            });
            Kind::Table(pairs.collect::<Result<_, Mistake>>()?)
        }
    };
    Ok(Node { line, kind })
}
