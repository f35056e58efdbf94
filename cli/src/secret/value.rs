//! Reads the value of a secret from a file, from standard input, or from a terminal without showing it.

use std::fs::File;
use std::io::{self, IsTerminal as _, Read};
use std::path::PathBuf;
use std::time::Duration;

use quorla_client::limits::SECRET_BYTES_MAX;
use quorla_client::text::decode;
use ratatui::crossterm::event::{self, Event, KeyCode, KeyModifiers};
use ratatui::crossterm::terminal::{disable_raw_mode, enable_raw_mode};
use tokio::task::spawn_blocking;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;

/// After this time, the command says what it waits for.
const QUIET: Duration = Duration::from_secs(2);
/// Input that follows a line break this soon is part of pasted text. If it were left unread, the shell would run it.
const PASTE_PAUSE: Duration = Duration::from_millis(100);
/// Enough to tell that a value is too long, also in UTF-16.
const READ_BYTES_MAX: usize = 3 * SECRET_BYTES_MAX;

pub(super) async fn read(name: &str, file: Option<PathBuf>, output: &Output) -> Result<String, Fault> {
    if file.is_none() && io::stdin().is_terminal() {
        return text(prompt(name, output).await?.as_bytes());
    }
    let source = file.as_ref().map_or_else(|| "standard input".to_owned(), |path| path.display().to_string());
    let mut reading = spawn_blocking(move || match file {
        Some(path) => read_bounded(File::open(path)?),
        None => read_bounded(io::stdin()),
    });
    let read = match tokio::time::timeout(QUIET, &mut reading).await {
        Ok(read) => read,
        Err(_) => {
            output.say(format!("quorla: waiting for the end of the value, from {source}"));
            reading.await
        }
    };
    text(&read.expect("reading does not panic").map_err(|error| Fault::other(format!("read {source}"), error))?)
}

fn read_bounded(source: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(u64::try_from(READ_BYTES_MAX).expect("the bound fits 64 bits")).read_to_end(&mut bytes)?;
    Ok(bytes)
}

async fn prompt(name: &str, output: &Output) -> Result<String, Fault> {
    let failed = |error| Fault::other("read the value from the terminal", error);
    output.say(format!("Type the value of {name} and press Enter. It is not shown."));
    enable_raw_mode().map_err(failed)?;
    let typed = spawn_blocking(read_keys).await;
    disable_raw_mode().map_err(failed)?;
    let typed = typed.expect("reading keys does not panic").map_err(failed)?;
    typed.ok_or_else(|| {
        Fault::new(Exit::INTERRUPTED, "interrupted", "set a secret: interrupted, nothing has changed")
            .hint("Run the command again.")
    })
}

/// `None` after Ctrl-C.
fn read_keys() -> io::Result<Option<String>> {
    let mut typed = String::new();
    loop {
        let Event::Key(key) = event::read()? else { continue };
        match (key.code, key.modifiers.contains(KeyModifiers::CONTROL)) {
            (KeyCode::Enter, _) | (KeyCode::Char('j'), true) => {
                typed.push('\n');
                if !event::poll(PASTE_PAUSE)? {
                    return Ok(Some(typed));
                }
            }
            (KeyCode::Char('c'), true) => return Ok(None),
            (KeyCode::Char('d'), true) => return Ok(Some(typed)),
            (KeyCode::Char('u'), true) => typed.clear(),
            (KeyCode::Backspace, _) | (KeyCode::Char('h'), true) => drop(typed.pop()),
            (KeyCode::Tab, _) => typed.push('\t'),
            (KeyCode::Char(letter), false) => typed.push(letter),
            _ => {}
        }
    }
}

/// Drops the line break that `echo` and editors add to a password. Several lines stay as they are: ssh needs the last line
/// break of a key.
fn text(bytes: &[u8]) -> Result<String, Fault> {
    let too_long = || {
        let message = format!("set a secret: the value has more than {SECRET_BYTES_MAX} bytes");
        Fault::new(Exit::LIMITED, "limit_exceeded", message)
            .hint("Encrypt large data, and store only its key as a secret.")
    };
    if bytes.len() >= READ_BYTES_MAX {
        return Err(too_long());
    }
    let whole = decode(bytes).map_err(|error| {
        Fault::usage(format!("set a secret: the value is not text: {}", error.cause))
            .hint("Save it as UTF-8. Encode binary data with base64.")
    })?;
    let line = whole.strip_suffix("\r\n").or_else(|| whole.strip_suffix('\n'));
    let value = line.filter(|line| !line.contains('\n')).unwrap_or(&whole);
    if value.len() > SECRET_BYTES_MAX { Err(too_long()) } else { Ok(value.to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_single_line_loses_its_line_break() {
        for (given, value) in [("a\n", "a"), ("\u{feff}a\r\n", "a"), (" a ", " a "), ("a\nb\n", "a\nb\n")] {
            assert_eq!(text(given.as_bytes()).unwrap(), value);
        }
    }

    #[test]
    fn a_value_in_utf16_is_read_whole_or_refused() {
        let read = |letters| {
            let saved = [b"\xff\xfe".to_vec(), b"x\0".repeat(letters)].concat();
            text(&read_bounded(saved.as_slice()).unwrap())
        };
        assert_eq!(read(SECRET_BYTES_MAX).unwrap(), "x".repeat(SECRET_BYTES_MAX));
        assert_eq!(read(2 * SECRET_BYTES_MAX).unwrap_err().exit, Exit::LIMITED);
    }

    #[test]
    fn endless_or_binary_input_is_refused() {
        assert_eq!(text(&read_bounded(io::repeat(b'x')).unwrap()).unwrap_err().exit, Exit::LIMITED);
        assert_eq!(text(b"\xff").unwrap_err().exit, Exit::USAGE);
    }
}
