//! Reads a whole file or stream, up to a limit. A path may lead to a device or a pipe that never ends.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use crate::text;

/// The limit for configurations, profiles, tokens, keys and certificates: 4 MiB, far more than any of them needs.
pub const SETTINGS_BYTES_MAX: usize = 4 << 20;

/// Reads to the end.
///
/// # Errors
/// Those of the reader, and [`io::ErrorKind::FileTooLarge`] if there are more than `bytes_max` bytes.
pub fn read(reader: impl Read, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    reader.take(u64::try_from(bytes_max).unwrap_or(u64::MAX).saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() > bytes_max {
        let message = format!("it has more than {bytes_max} bytes, which is the limit");
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    Ok(bytes)
}

/// Reads a file.
///
/// # Errors
/// As [`read`], and if the file can't be opened.
pub fn read_file(path: impl AsRef<Path>, bytes_max: usize) -> io::Result<Vec<u8>> {
    read(File::open(path)?, bytes_max)
}

/// Reads a file of text, as [`text::decode`] does. The error quotes nothing of it, because it may hold a secret.
///
/// # Errors
/// As [`read_file`], and [`io::ErrorKind::InvalidData`] if it is not text.
pub fn read_text(path: impl AsRef<Path>, bytes_max: usize) -> io::Result<String> {
    text::decode(&read_file(path, bytes_max)?).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error.cause))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endless_stream_is_refused_and_the_limit_itself_is_allowed() {
        assert_eq!(read(&b"abc"[..], 3).unwrap(), b"abc");
        assert_eq!(read(&b"abcd"[..], 3).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        assert_eq!(read(io::repeat(0), 1_000).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
    }
}
