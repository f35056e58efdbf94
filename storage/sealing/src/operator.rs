//! The keys that the operator gives a node: the one to use, and former ones that may still be needed.

use std::sync::Arc;

use quorla_ledger::encryption::{Fingerprint, WrappedKey};

use crate::error::KeyError;
use crate::key::Key;

/// See the module. The default has none.
#[derive(Clone, Debug, Default)]
pub struct OperatorKeys(Arc<[Key]>);

impl OperatorKeys {
    /// Reads lines of 64 hexadecimal digits. The first one is the key to use.
    ///
    /// # Errors
    /// What is wrong with the text, without quoting it.
    pub fn parse(text: &str) -> Result<Self, String> {
        let lines = text.lines().map(str::trim).zip(1..);
        let key = |(line, number): (&str, u32)| {
            let bytes = from_hex(line).and_then(|bytes| bytes.try_into().ok());
            bytes.map(Key::of).ok_or_else(|| format!("line {number} is not a key of 64 hexadecimal digits"))
        };
        let keys: Arc<[Key]> = lines.filter(|(line, _)| !line.is_empty()).map(key).collect::<Result<_, _>>()?;
        if keys.is_empty() { Err("it is empty".to_owned()) } else { Ok(Self(keys)) }
    }

    /// The key that the operator wants to be used.
    #[must_use]
    pub fn wanted(&self) -> Option<&Key> {
        self.0.first()
    }

    /// The key with this fingerprint.
    ///
    /// # Errors
    /// When it was not given.
    pub fn find(&self, needed: Fingerprint) -> Result<&Key, KeyError> {
        self.0.iter().find(|key| key.fingerprint() == needed).ok_or_else(|| {
            let given: Vec<String> = self.0.iter().map(|key| key.fingerprint().to_string()).collect();
            if given.is_empty() {
                KeyError::Missing { needed }
            } else {
                KeyError::Wrong { needed, given: given.join(", ") }
            }
        })
    }

    /// Opens a data key.
    ///
    /// # Errors
    /// When the key that has wrapped it was not given, or it is damaged.
    pub fn open(&self, wrapped: &WrappedKey) -> Result<Key, KeyError> {
        self.find(wrapped.by)?.open_wrapped(wrapped)
    }
}

/// The bytes of a key that is written in hexadecimal digits.
#[must_use]
pub fn from_hex(text: &str) -> Option<Vec<u8>> {
    let digit = |digit: &u8| u8::try_from(char::from(*digit).to_digit(16)?).ok();
    text.as_bytes().chunks(2).map(|pair| Some(digit(pair.first()?)? << 4 | digit(pair.get(1)?)?)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_line_is_the_wanted_key_and_any_line_opens() {
        let [new, former] = ["1a", "2B"].map(|byte| byte.repeat(32));
        let data_key = Key::generate();
        let wrapped = OperatorKeys::parse(&former).unwrap().wanted().unwrap().wrap(&data_key);
        let both = OperatorKeys::parse(&format!("{new}\r\n\n {former} ")).unwrap();
        assert_eq!(both.wanted().unwrap().fingerprint(), Key::of([0x1a; 32]).fingerprint());
        assert_eq!(both.open(&wrapped).unwrap().fingerprint(), data_key.fingerprint());
        assert_eq!(OperatorKeys::parse(&new).unwrap().open(&wrapped).unwrap_err().code(), "encryption_key_wrong");
        assert_eq!(OperatorKeys::default().open(&wrapped).unwrap_err().code(), "encryption_key_missing");
    }

    #[test]
    fn other_text_is_refused_and_not_quoted() {
        let key = "1a".repeat(32);
        for text in [" \n", &key[1..], &format!("{key}1a"), &format!("+{}", &key[1..]), &format!("{key}\nhunter2é")] {
            let reason = OperatorKeys::parse(text).unwrap_err();
            assert!(!reason.contains("1a") && !reason.contains("hunter"), "{reason}");
        }
    }
}
