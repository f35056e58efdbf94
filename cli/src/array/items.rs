//! Reads the items of an array from the lines of a file.
//!
//! File names may contain line feeds. `find -print0` and `--null` keep such names whole.

use std::io::Read as _;
use std::path::Path;

use quorla_client::TaskItems;
use quorla_client::limits::{ARRAY_TASKS_MAX, ITEMS_BYTES_MAX};
use quorla_client::text;

use crate::exit::Exit;
use crate::fault::Fault;

/// What ends each item of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// The end of its line.
    Line,
    /// A NUL byte, as `find -print0` writes it.
    Null,
}

/// Reads the items of a file or of standard input. Blank lines are skipped.
pub(super) fn read(path: &Path, end: End) -> Result<TaskItems, Fault> {
    if path == Path::new("-") {
        return items("standard input", std::io::stdin().lock(), end);
    }
    let name = path.display().to_string();
    let file = std::fs::File::open(path).map_err(|error| {
        Fault::other(format!("open {name}"), error).hint("Check the path, or write - for standard input.")
    })?;
    items(&name, file, end)
}

fn items(name: &str, reader: impl std::io::Read, end: End) -> Result<TaskItems, Fault> {
    // Bounded, because the file may have been named by mistake and be large.
    let most = 2 * ITEMS_BYTES_MAX;
    let mut saved = Vec::new();
    let read = reader.take(u64::try_from(most).unwrap_or(u64::MAX)).read_to_end(&mut saved);
    read.map_err(|error| Fault::other(format!("read {name}"), error))?;
    let mut items = Vec::new();
    let mut bytes = 0;
    for (number, saved) in (1..).zip(pieces(&saved, end)) {
        let Some(item) = item(name, number, saved, end)? else { continue };
        bytes += item.len();
        items.push(item.to_owned());
        if bytes > ITEMS_BYTES_MAX || u32::try_from(items.len()).is_ok_and(|items| items > ARRAY_TASKS_MAX) {
            return Err(too_many(name));
        }
    }
    if saved.len() >= most {
        return Err(too_many(name));
    }
    if items.is_empty() {
        return Err(Fault::usage(format!("read {name}: it has no items, only blank lines or nothing")));
    }
    Ok(TaskItems::Items(items))
}

/// The parts of a file that may be items.
fn pieces(saved: &[u8], end: End) -> impl Iterator<Item = &[u8]> {
    let (saved, separator) = match end {
        // Editors add a line end to the end of a file.
        End::Null => (saved.strip_suffix(b"\0\n").or(saved.strip_suffix(b"\0\r\n")).unwrap_or(saved), b'\0'),
        // A file with carriage returns alone is from an old Mac, or from a spreadsheet that saves like one.
        End::Line if !saved.contains(&b'\n') => (saved, b'\r'),
        End::Line => (saved, b'\n'),
    };
    saved.split(move |byte| *byte == separator)
}

/// The text of one item. `None` for a blank line.
fn item<'a>(name: &str, number: usize, saved: &'a [u8], end: End) -> Result<Option<&'a str>, Fault> {
    let item = text::line(number, saved).map_err(|reason| {
        let reason = if end == End::Null { reason.replacen("line", "item", 1) } else { reason };
        Fault::usage(format!("read {name}: {reason}"))
            .hint("Items must be UTF-8 text: rename such files, or convert the list.")
    })?;
    Ok(match end {
        End::Null => Some(item).filter(|item| !item.is_empty()),
        End::Line if text::is_blank(item) => None,
        End::Line => Some(item.trim_end_matches(['\r', '\u{1a}'])),
    })
}

fn too_many(name: &str) -> Fault {
    let message = format!("read {name}: an array has at most {ARRAY_TASKS_MAX} items in {ITEMS_BYTES_MAX} bytes");
    Fault::new(Exit::LIMITED, "limit_exceeded", message).hint("Split the file, for example with split -l.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_items_and_empty_ones_are_none() {
        let read = items("x", "\u{feff}one\n\ntwo words\r\n".as_bytes(), End::Line).unwrap();
        assert_eq!(read, TaskItems::Items(vec!["one".into(), "two words".into()]));
        for nothing in ["", "\n", " \t\r\n\u{a0}\n\u{200b}\n\u{1a}"] {
            assert!(items("x", nothing.as_bytes(), End::Line).is_err(), "{nothing:?}");
        }
        let latin1 = items("x", b"a\ncaf\xe9\n".as_slice(), End::Line).unwrap_err();
        assert!(latin1.message.contains("line 2, after \"caf\""), "{latin1:?}");
    }

    #[test]
    fn names_with_line_feeds_are_whole_where_a_null_byte_ends_them() {
        let read = items("x", b"two\nlines\r\0three\0".as_slice(), End::Null).unwrap();
        assert_eq!(read, TaskItems::Items(vec!["two\nlines\r".into(), "three".into()]));
        assert!(items("x", b"a\0\xe9".as_slice(), End::Null).unwrap_err().message.contains("item 2"));
    }

    #[test]
    fn items_are_the_same_however_the_file_was_saved() {
        for (saved, end) in [
            ("a b\r\r\n\r\r\nc\r\r\n", End::Line),
            ("a b\rc\r", End::Line),
            ("a b\n \t\n\u{a0}\nc\n\u{1a}", End::Line),
            ("a b\r\nc\u{1a}", End::Line),
            ("\u{feff}a b\n\u{feff}c\n", End::Line),
            ("a b\0c\0\n", End::Null),
        ] {
            let read = items("x", saved.as_bytes(), end).unwrap();
            assert_eq!(read, TaskItems::Items(vec!["a b".into(), "c".into()]), "{saved:?}");
        }
        let kept = items("x", "a\rb\n c \n".as_bytes(), End::Line).unwrap();
        assert_eq!(kept, TaskItems::Items(vec!["a\rb".into(), " c ".into()]), "file names may contain these");
    }
}
