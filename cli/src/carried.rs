//! Reads a token from an argument, a file or standard input. With the last two, the token does not show in process
//! lists.

use std::path::Path;

use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_client::{ParseTokenError, Token, text};

use crate::fault::Fault;

/// The token in this text: the text itself, `-` for standard input, or the name of a file that holds it.
pub(crate) fn token(text: &str) -> Result<Token, Fault> {
    let error = match text.parse() {
        Ok(token) => return Ok(token),
        Err(error) => error,
    };
    let kept = if text == "-" {
        let read = bounded::read(std::io::stdin(), SETTINGS_BYTES_MAX);
        read.map_err(|error| Fault::other("read the token from standard input", error))?
    } else if Path::new(text).is_file() || (error == ParseTokenError::Foreign && is_path(text)) {
        bounded::read_file(text, SETTINGS_BYTES_MAX).map_err(|error| {
            Fault::other(format!("read the token in {text}"), error)
                .hint("Check the path, or write - for standard input.")
        })?
    } else {
        return Err(unusable(&error));
    };
    let kept = text::decode(&kept).map_err(|reason| Fault::usage(format!("read a token: {reason}")))?;
    kept.parse().map_err(|error| unusable(&error))
}

/// Whether the text can only be a path, because it has characters that no token has.
fn is_path(text: &str) -> bool {
    text.contains(['/', '.'])
}

fn unusable(error: &ParseTokenError) -> Fault {
    Fault::usage(format!("read a token: {error}"))
        .hint("Give the token itself, a file that holds it, or - for standard input.")
}

#[cfg(test)]
mod tests {
    use super::{Token, token};

    #[test]
    fn a_token_is_taken_from_a_file_as_well() {
        let written = Token::draw(true, [7; 32], vec!["10.0.0.1:7710".into()], None);
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), format!("{written}\n")).unwrap();
        assert_eq!(token(file.path().to_str().unwrap()).unwrap(), written);
        assert_eq!(token(&written.to_string()).unwrap(), written);
        std::fs::write(file.path(), b"q\0l\0").unwrap();
        assert!(token(file.path().to_str().unwrap()).unwrap_err().message.contains("UTF-16"));
        for missing in ["/no/such/file", "nofile.txt"] {
            let refused = token(missing).unwrap_err().message;
            assert!(refused.contains(missing) && refused.contains("No such file"), "{refused}");
        }
        assert!(token("hunter2").unwrap_err().message.contains("it is not a token"));
    }
}
