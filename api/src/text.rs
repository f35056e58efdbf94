//! Text as editors, shells and spreadsheets save it: UTF-8, or UTF-16 with a byte-order mark. No other encoding is guessed.

use std::borrow::Cow;
use std::io::{self, BufRead, Cursor, Read as _};

use encoding_rs::{Encoding, UTF_8, UTF_16LE};

use crate::bounded;

/// What Windows programs write after the end of a text.
const CONTROL_Z: char = '\u{1a}';
/// How many characters before the wrong one an error message shows, so that it can be found.
const SHOWN_CHARS: usize = 20;
/// Maximum size of a [`stream`] in UTF-16, which is decoded in memory.
const UTF16_STREAM_BYTES_MAX: usize = 256 << 20;

/// Why bytes are not text. Its message quotes some of them, so show only the cause for a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{place}: {cause}; save the file as UTF-8{conversion}")]
pub struct DecodeError {
    /// Such as `it is not UTF-8`.
    pub cause: &'static str,
    place: String,
    conversion: &'static str,
}

/// The text of a whole file, without byte-order marks.
///
/// # Errors
/// If it has another encoding, or a zero byte.
pub fn decode(saved: &[u8]) -> Result<String, DecodeError> {
    let (text, encoding, has_errors) = UTF_8.decode(saved);
    check(&text, 1, encoding, has_errors)?;
    // `echo x >> FILE` adds UTF-8, whose bytes are valid UTF-16 for other characters. Only its line end gives it away.
    if encoding == UTF_16LE && saved.ends_with(b"\n") {
        let place = format!("line {}", text.lines().count());
        return Err(DecodeError { cause: "it is not UTF-16, as the lines before it are", place, conversion: "" });
    }
    Ok(without_inner_marks(&text))
}

/// As [`decode`], but invalid bytes become U+FFFD. For formats whose comments may have any encoding, such as PEM. The caller
/// must refuse that character where it matters.
#[must_use]
pub fn decode_lossy(saved: &[u8]) -> String {
    without_inner_marks(&UTF_8.decode(saved).0)
}

/// The text of a message, or of a part of a [`stream`], without a byte-order mark. Errors count lines from `first_line`.
///
/// # Errors
/// If it is not UTF-8, or has a zero byte.
pub fn utf8(first_line: usize, saved: &[u8]) -> Result<Cow<'_, str>, DecodeError> {
    let (text, has_errors) = UTF_8.decode_with_bom_removal(saved);
    check(&text, first_line, UTF_8, has_errors).map(|()| text)
}

/// A file that may be too large to hold, for reading its lines with [`utf8`].
///
/// # Errors
/// Those of the reader, and for UTF-16 those of [`decode`].
pub fn stream(mut saved: impl BufRead) -> io::Result<impl BufRead> {
    let decoded = match Encoding::for_bom(saved.fill_buf()?) {
        Some((encoding, _)) if encoding != UTF_8 => {
            decode(&bounded::read(&mut saved, UTF16_STREAM_BYTES_MAX)?).map_err(io::Error::other)?
        }
        _ => String::new(),
    };
    Ok(Cursor::new(decoded).chain(saved))
}

fn check(text: &str, first_line: usize, encoding: &'static Encoding, has_errors: bool) -> Result<(), DecodeError> {
    let error = |at: usize, cause, conversion| {
        let number = first_line + text[..at].matches('\n').count();
        let before = text[..at].rsplit('\n').next().unwrap_or_default();
        let begin = before.char_indices().rev().nth(SHOWN_CHARS - 1).map_or(0, |(at, _)| at);
        Err(DecodeError { cause, place: format!("line {number}, after {:?}", &before[begin..]), conversion })
    };
    let invalid = if has_errors { text.find(char::REPLACEMENT_CHARACTER) } else { None };
    // UTF-16 without a mark, and UTF-32, decode without errors.
    match (text.find('\0'), invalid) {
        (Some(at), _) => error(at, "it has a zero byte, as UTF-16 and binary files have", ""),
        (None, Some(at)) if encoding != UTF_8 => error(at, "it is not valid UTF-16", ""),
        (None, Some(at)) => error(at, "it is not UTF-8", ", or convert it: iconv -f LATIN1 -t UTF-8 FILE"),
        (None, None) => Ok(()),
    }
}

/// A file that was joined from several can have a byte-order mark at the start of any line.
fn without_inner_marks(text: &str) -> String {
    text.split_inclusive(['\n', '\r']).map(|line| line.trim_start_matches('\u{feff}')).collect()
}

/// Whether it shows nothing: it has only white space of any kind, or the end mark of Windows programs.
#[must_use]
pub fn is_blank(text: &str) -> bool {
    text.chars().all(|letter| letter.is_whitespace() || letter == CONTROL_Z || is_invisible(letter))
}

/// Whether it has no width, and is not white space to Unicode either.
#[must_use]
pub const fn is_invisible(letter: char) -> bool {
    matches!(letter, '\u{200b}'..='\u{200d}' | '\u{2060}' | '\u{feff}')
}

/// How many bytes at the end begin a character that goes on in the next piece of a text.
#[must_use]
pub fn unfinished_bytes(piece: &[u8]) -> usize {
    let last = piece[piece.len().saturating_sub(3)..].utf8_chunks().last().map_or(&[][..], |chunk| chunk.invalid());
    if str::from_utf8(last).is_err_and(|error| error.error_len().is_none()) { last.len() } else { 0 }
}

/// How many bytes at the start belong to a character that began before this piece of a text.
#[must_use]
pub fn continuing_bytes(piece: &[u8]) -> usize {
    piece.iter().take(3).take_while(|byte| (0x80..0xc0).contains(*byte)).count()
}

/// Removes the blanks around the name of a queue or job. A name of blanks alone stays as it is.
#[must_use]
pub fn name(text: &str) -> &str {
    let name = text.trim_matches(' ');
    if name.is_empty() { text } else { name }
}

#[cfg(test)]
mod tests {
    use std::io::read_to_string;

    use super::{decode, decode_lossy, is_blank, name, stream, utf8};

    fn utf16(text: &str, bytes_of: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes_of).collect()
    }

    #[test]
    fn a_file_with_byte_order_marks_gives_the_clean_text() {
        let clean = "café\r\n\u{1f600}\u{fffd}\n";
        let joined = "\u{feff}café\r\n\u{feff}\u{1f600}\u{fffd}\n";
        for saved in [clean.into(), joined.into(), utf16(joined, u16::to_le_bytes), utf16(joined, u16::to_be_bytes)] {
            assert_eq!((decode(&saved).unwrap().as_str(), decode_lossy(&saved).as_str()), (clean, clean));
            let streamed = read_to_string(stream(saved.as_slice()).unwrap()).unwrap();
            let lines = streamed.split_inclusive('\n').map(|line| utf8(1, line.as_bytes()).unwrap());
            assert_eq!(lines.collect::<String>(), clean);
        }
    }

    #[test]
    fn another_encoding_is_refused_with_its_place() {
        let marked = utf16("\u{feff}a\r\n", u16::to_le_bytes);
        for (saved, expected) in [
            (b"a\nb\ncaf\xe9\nd".to_vec(), "line 3, after \"caf\": it is not UTF-8"),
            (utf16("ab\n", u16::to_le_bytes), "line 1, after \"a\": it has a zero byte"),
            (b"\xff\xfe\0\0a\0\0\0".to_vec(), "line 1, after \"\": it has a zero byte"),
            ([b"one\n", marked.as_slice()].concat(), "line 2, after \"\u{fffd}\u{fffd}a\": it has a zero byte"),
            ([marked.as_slice(), b"two\n"].concat(), "line 2: it is not UTF-16"),
            ([marked.as_slice(), b"b\0c"].concat(), "line 2, after \"b\": it is not valid UTF-16"),
        ] {
            let refused = decode(&saved).unwrap_err().to_string();
            assert!(refused.starts_with(expected), "{refused}");
        }
    }

    #[test]
    fn a_part_of_a_stream_is_never_read_as_utf16() {
        let refused = utf8(7, b"\xff\xfeab").unwrap_err().to_string();
        assert!(refused.starts_with("line 7, ") && refused.contains("LATIN1"), "{refused}");
    }

    #[test]
    fn what_nobody_sees_is_blank_and_no_part_of_a_name() {
        for (text, expected) in [("", true), (" \t\r\u{a0}\u{200b}\u{1a}", true), (" a ", false)] {
            assert_eq!(is_blank(text), expected, "{text:?}");
        }
        for (text, expected) in [("night ", "night"), (" two words", "two words"), (" ", " ")] {
            assert_eq!(name(text), expected);
        }
    }
}
