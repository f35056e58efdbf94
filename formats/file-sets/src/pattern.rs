//! One line of an ignore file. gix-glob matches it as git does; this adds the choices of `.quorlaignore`, and finds mistakes.
//!
//! The Python and TypeScript libraries do the same, and one test compares all three with git.

use std::mem::replace;

use gix_glob::pattern::Case;
use gix_glob::wildmatch::Mode;
use gix_glob::{Pattern, wildmatch};

/// Maximum number of patterns that the braces of one line stand for.
const CHOICES_MAX: usize = 1_000;

/// Braces whose `}` has not been read yet.
struct OpenBraces {
    /// The choices of the text before the `{`.
    before: Vec<Vec<u8>>,
    /// The choices up to the last comma.
    inside: Vec<Vec<u8>>,
}

/// Reads a line of git that is no comment. `None` if it is blank.
pub(crate) fn parse(line: &[u8]) -> Option<Pattern> {
    Pattern::from_bytes(without_spaces(line.split(|byte| *byte == 0).next()?))
}

/// Reads a line of `.quorlaignore`: as in git, but `{a,b}` is a choice, and a `[` without its `]` is an ordinary character.
pub(crate) fn parse_own(line: &[u8]) -> Result<Vec<Pattern>, &'static str> {
    let choices = choices(without_spaces(line).trim_prefix(b"!"))?;
    let negation: &[u8] = if line.starts_with(b"!") { b"!" } else { b"" };
    let is_anchored = choices.iter().any(|choice| choice.trim_suffix(b"/").contains(&b'/'));
    let start: &[u8] = if is_anchored { b"/" } else { b"**/" };
    let paths = choices.iter().map(|choice| choice.trim_prefix(b"/")).filter(|path| !path.is_empty());
    Ok(paths.filter_map(|path| parse(&[negation, start, path].concat())).collect())
}

/// Whether a pattern fits a path, which is relative to the directory of the pattern's file.
pub(crate) fn fits(pattern: &Pattern, path: &[u8], is_directory: bool) -> bool {
    let name_at = path.iter().rposition(|byte| *byte == b'/').map(|slash| slash + 1);
    let mode = Mode::NO_MATCH_SLASH_LITERAL;
    pattern.matches_repo_relative_path(path.into(), name_at, Some(is_directory), Case::Sensitive, mode)
}

/// Why a line of git is malformed, and so matches nothing.
pub(crate) fn malformed(line: &[u8]) -> Option<&'static str> {
    tokens(line).map_or_else(Some, |tokens| tokens.contains(&b"[".as_slice()).then_some("a [ has no ]"))
}

/// Why a well-formed line hardly means what its author thinks.
pub(crate) fn mistake(line: &[u8]) -> Option<&'static str> {
    let line = without_spaces(line);
    let mut parts = line.trim_prefix(b"!").split(|byte| *byte == b'/');
    let has = |test: fn(u8, u8) -> bool| line.windows(2).any(|pair| test(pair[0], pair[1]));
    let mistakes = [
        (line.contains(&0), "it has a zero byte, as UTF-16 has; save the file as UTF-8"),
        (has(|one, next| one == b'\r' && !b"\r]".contains(&next)), "a carriage return alone ends no line"),
        (line.ends_with(b"\t"), "it ends with a tab"),
        (
            parts.any(|part| part == b"." || part == b".."),
            "paths have no part . or ..; /NAME is NAME in this directory",
        ),
        (has(|one, next| one == b'\\' && next.is_ascii_alphanumeric()), "write / between directories, not \\"),
        (has(|one, next| one == b' ' && next == b'#'), "a comment needs a line of its own; in a name, write \\#"),
    ];
    mistakes.into_iter().find_map(|(is_made, why)| is_made.then_some(why))
}

/// Removes the spaces at the end, except one after a backslash.
fn without_spaces(line: &[u8]) -> &[u8] {
    let end = line.iter().rposition(|byte| *byte != b' ').map_or(0, |last| last + 1);
    let backslashes = line[..end].iter().rev().take_while(|byte| **byte == b'\\').count();
    &line[..line.len().min(end + backslashes % 2)]
}

fn choices(pattern: &[u8]) -> Result<Vec<Vec<u8>>, &'static str> {
    let mut open: Vec<OpenBraces> = Vec::new();
    let mut choices = vec![Vec::new()];
    for token in tokens(pattern)? {
        match (token, open.last_mut()) {
            (b"{", _) => open.push(OpenBraces { before: replace(&mut choices, vec![Vec::new()]), inside: Vec::new() }),
            (b",", Some(braces)) => braces.inside.extend(replace(&mut choices, vec![Vec::new()])),
            (b"}", _) => {
                let OpenBraces { before, mut inside } = open.pop().ok_or("a } has no {")?;
                inside.append(&mut choices);
                if before.len() * inside.len() > CHOICES_MAX {
                    return Err("its braces have too many choices; write several lines");
                }
                for start in &before {
                    choices.extend(inside.iter().map(|end| [start.as_slice(), end.as_slice()].concat()));
                }
            }
            ([b'[', ..], _) if runs_backwards(token) => return Err("a range runs backwards"),
            _ => {
                let text: &[u8] = if token == b"[" { br"\[" } else { token };
                choices.iter_mut().for_each(|choice| choice.extend_from_slice(text));
            }
        }
    }
    if open.is_empty() { Ok(choices) } else { Err("a { has no }") }
}

/// Splits a pattern into brackets, escaped bytes, and single bytes.
fn tokens(mut rest: &[u8]) -> Result<Vec<&[u8]>, &'static str> {
    let mut tokens = Vec::new();
    while let Some(first) = rest.first() {
        let length = match first {
            b'\\' => 2,
            b'[' => bracket_length(rest)?,
            _ => 1,
        };
        tokens.push(rest.split_off(..length).ok_or("it ends with a \\")?);
    }
    Ok(tokens)
}

/// A bracket is the shortest start of the text that matches a byte. The length is 1 if there is none.
fn bracket_length(text: &[u8]) -> Result<usize, &'static str> {
    let is_bracket = |start: &[u8]| start.ends_with(b"]") && (1..=u8::MAX).any(|byte| has(start, byte));
    match (1..=text.len()).find(|length| is_bracket(&text[..*length])) {
        None if text.windows(3).any(|three| three == b":]]") => Err("it names an unknown [:class:]"),
        length => Ok(length.unwrap_or(1)),
    }
}

/// A range such as `z-a` lacks its own end.
fn runs_backwards(bracket: &[u8]) -> bool {
    let is_negated = matches!(bracket, [_, b'!' | b'^', ..]);
    bracket
        .windows(2)
        .any(|pair| pair[0] == b'-' && pair[1].is_ascii_alphanumeric() && has(bracket, pair[1]) == is_negated)
}

fn has(bracket: &[u8], byte: u8) -> bool {
    wildmatch(bracket.into(), [byte].as_slice().into(), Mode::empty())
}
