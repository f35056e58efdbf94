//! Writes a recording in the format asciicast v2: a header, then one JSON line for each output and each change of size.
//!
//! Keystrokes are not recorded, because they include passwords that are never shown.

use std::time::Duration;

use quorla_api::WindowSize;
use serde_json::json;

#[derive(Default)]
pub(super) struct Cast {
    /// The first bytes of a character whose rest has not been read yet.
    unfinished: Vec<u8>,
}

impl Cast {
    pub(super) fn header(size: WindowSize) -> Vec<u8> {
        format!("{{\"version\":2,\"width\":{},\"height\":{}}}\n", size.columns, size.rows).into_bytes()
    }

    pub(super) fn output(&mut self, at: Duration, bytes: &[u8]) -> Vec<u8> {
        let mut bytes = [&self.unfinished, bytes].concat();
        let last = bytes.utf8_chunks().last().map_or(&[][..], |chunk| chunk.invalid());
        let is_unfinished = str::from_utf8(last).is_err_and(|error| error.error_len().is_none());
        self.unfinished = bytes.split_off(bytes.len() - if is_unfinished { last.len() } else { 0 });
        event(at, "o", &String::from_utf8_lossy(&bytes))
    }

    pub(super) fn resize(at: Duration, size: WindowSize) -> Vec<u8> {
        event(at, "r", &format!("{}x{}", size.columns, size.rows))
    }
}

fn event(at: Duration, code: &str, text: &str) -> Vec<u8> {
    format!("[{:.3},\"{code}\",{}]\n", at.as_secs_f64(), json!(text)).into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_character_is_recorded_whole_wherever_a_read_cuts_it() {
        let bytes = ["a界\"\x1b".as_bytes(), b"\xff", "😀".as_bytes()].concat();
        for cut in 0..bytes.len() {
            let mut cast = Cast::default();
            let text = [&bytes[..cut], &bytes[cut..]].map(|part| {
                let line = cast.output(Duration::from_millis(1_500), part);
                let (at, code, text): (f64, String, String) = serde_json::from_slice(&line).unwrap();
                assert_eq!((at, code.as_str()), (1.5, "o"));
                text
            });
            assert_eq!(text.concat(), "a界\"\x1b\u{fffd}😀", "{cut}");
        }
    }
}
