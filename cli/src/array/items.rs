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

/// Enough to tell that a file has too many items.
const ITEMS_READ_MAX: usize = ARRAY_TASKS_MAX as usize + 1;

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
    if saved.len() >= most {
        return Err(too_many(name));
    }
    let items = match end {
        End::Line => lines(&saved),
        End::Null => null_ended(&saved),
    };
    let items = items.map_err(|reason| {
        Fault::usage(format!("read {name}: {reason}"))
            .hint("Items must be text: rename such files, or convert the list. For find -print0, add --null.")
    })?;
    let bytes: usize = items.iter().map(String::len).sum();
    if bytes > ITEMS_BYTES_MAX || items.len() == ITEMS_READ_MAX {
        return Err(too_many(name));
    }
    if items.is_empty() {
        return Err(Fault::usage(format!("read {name}: it has no items, only blank lines or nothing")));
    }
    Ok(TaskItems::Items(items))
}

fn lines(saved: &[u8]) -> Result<Vec<String>, String> {
    let whole = text::decode(saved).map_err(|error| error.to_string())?;
    // A file with carriage returns alone is from an old Mac, or from a spreadsheet that saves like one.
    let lines = whole.split(if whole.contains('\n') { '\n' } else { '\r' }).filter(|line| !text::is_blank(line));
    Ok(lines.take(ITEMS_READ_MAX).map(|line| line.trim_end_matches(['\r', '\u{1a}']).to_owned()).collect())
}

fn null_ended(saved: &[u8]) -> Result<Vec<String>, String> {
    // Editors add a line end to the end of a file.
    let saved = saved.strip_suffix(b"\0\n").or(saved.strip_suffix(b"\0\r\n")).unwrap_or(saved);
    let pieces = (1..).zip(saved.split(|byte| *byte == 0)).filter(|(_, piece)| !piece.is_empty());
    let item = |(number, piece): (usize, &[u8])| match text::utf8(1, piece) {
        Ok(item) => Ok(item.into_owned()),
        Err(error) => Err(format!("item {number}, {error}")),
    };
    pieces.take(ITEMS_READ_MAX).map(item).collect()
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
        let utf16 = items("x", b"\xff\xfea\0\r\0\n\0\xe9\0".as_slice(), End::Line).unwrap();
        assert_eq!(utf16, TaskItems::Items(vec!["a".into(), "é".into()]));
        let kept = items("x", "a\rb\n c \n".as_bytes(), End::Line).unwrap();
        assert_eq!(kept, TaskItems::Items(vec!["a\rb".into(), " c ".into()]), "file names may contain these");
    }
}
