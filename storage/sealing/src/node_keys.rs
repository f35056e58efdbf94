//! The keys of one node: those of its operator, and its own data key, which a file in its data directory has in wrapped form.
//!
//! No other node reads what the own key seals. So a node seals from the moment when it hears that its cluster is encrypted, and needs
//! no key from anyone. A node of a pool has no operator's key: its own key is only in memory, and the file says so.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use quorla_ledger::encryption::{Fingerprint, WrappedKey};

use crate::error::KeyError;
use crate::key::Key;
use crate::operator::{OperatorKeys, from_hex};
use crate::sealer::Sealer;

const FILE: &str = "data-key";
/// Followed by the fingerprints of the data key and of the operator's key, and the wrapped key.
const WRAPPED: &str = "quorla-data-key 1 ";
const IN_MEMORY: &str = "quorla-data-key in memory\n";

/// The operator's keys and the data key of one node. Clones share them. The default has no key.
#[derive(Clone, Debug, Default)]
pub struct NodeKeys {
    operator: OperatorKeys,
    own: Sealer,
    wrapped: Arc<Mutex<Option<WrappedKey>>>,
}

impl NodeKeys {
    /// Opens the key of a data directory, if it has one. Changes nothing.
    ///
    /// # Errors
    /// When none of the operator's keys opens it, or its file can't be read.
    pub fn open(directory: &Path, operator: OperatorKeys) -> Result<Self, KeyError> {
        let keys = Self { operator, ..Self::default() };
        if let Some(text) = read(directory)?.filter(|text| text != IN_MEMORY) {
            let wrapped = parse(&text).ok_or_else(|| file_error("read", directory, "it is damaged"))?;
            keys.own.turn_on(keys.operator.open(&wrapped)?);
            *keys.wrapped() = Some(wrapped);
        }
        Ok(keys)
    }

    /// The operator's keys.
    #[must_use]
    pub const fn operator(&self) -> &OperatorKeys {
        &self.operator
    }

    /// Seals what only this node reads.
    #[must_use]
    pub const fn own(&self) -> &Sealer {
        &self.own
    }

    /// Follows a cluster that is encrypted with this operator's key: creates the own key, or wraps it again after a rotation. Blocks.
    ///
    /// # Errors
    /// When this node was not given that key, or the file can't be written.
    pub fn follow(&self, directory: &Path, used: Fingerprint) -> Result<(), KeyError> {
        let by = self.operator.find(used)?;
        let mut wrapped = self.wrapped();
        // A replica that replays its log shows former keys, and the file must not go back to one of them.
        let is_wanted = self.operator.wanted().is_some_and(|wanted| wanted.fingerprint() == used);
        if wrapped.as_ref().is_some_and(|wrapped| wrapped.by == used || !is_wanted) {
            return Ok(());
        }
        let own = self.own.key().cloned().unwrap_or_else(Key::generate);
        let new = by.wrap(&own);
        write(directory, &text_of(&new))?;
        *wrapped = Some(new);
        self.own.turn_on(own);
        Ok(())
    }

    /// Seals with a key that ends with this process. Blocks.
    ///
    /// # Errors
    /// When the file can't be written.
    pub fn seal_in_memory(&self, directory: &Path) -> Result<(), KeyError> {
        let _turn = self.wrapped();
        if self.own.key().is_none() {
            write(directory, IN_MEMORY)?;
            self.own.turn_on(Key::generate());
        }
        Ok(())
    }

    /// If an earlier process had its key only in memory, calls `remove` to delete what that key has sealed. Blocks.
    ///
    /// # Errors
    /// When that fails, or the file can't be used.
    pub fn remove_unreadable(directory: &Path, remove: impl FnOnce() -> io::Result<()>) -> Result<(), KeyError> {
        if read(directory)?.as_deref() != Some(IN_MEMORY) {
            return Ok(());
        }
        let removed = remove().and_then(|()| fs::remove_file(directory.join(FILE)));
        removed.map_err(|error| file_error("remove the data of", directory, error))
    }

    /// Gives the own key to a directory that replaces this node's, and inherits its files. Blocks.
    ///
    /// # Errors
    /// When the file can't be written.
    pub fn store_in(&self, directory: &Path) -> Result<(), KeyError> {
        let Some(text) = self.wrapped().as_ref().map(text_of) else { return Ok(()) };
        if read(directory)?.as_ref() == Some(&text) { Ok(()) } else { write(directory, &text) }
    }

    fn wrapped(&self) -> MutexGuard<'_, Option<WrappedKey>> {
        self.wrapped.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn text_of(WrappedKey { key, by, sealed }: &WrappedKey) -> String {
    let sealed: String = sealed.iter().map(|byte| format!("{byte:02x}")).collect();
    format!("{WRAPPED}{key} {by} {sealed}\n")
}

fn parse(text: &str) -> Option<WrappedKey> {
    let mut words = text.strip_prefix(WRAPPED)?.split_whitespace();
    let mut fingerprint = || u64::from_str_radix(words.next()?, 16).ok().map(Fingerprint);
    let key = fingerprint()?;
    let by = fingerprint()?;
    Some(WrappedKey { key, by, sealed: from_hex(words.next()?)? })
}

fn read(directory: &Path) -> Result<Option<String>, KeyError> {
    match fs::read(directory.join(FILE)) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(None),
        Err(error) => Err(file_error("read", directory, error)),
    }
}

/// After a crash, the file has the former text or the new one.
fn write(directory: &Path, text: &str) -> Result<(), KeyError> {
    let path = directory.join(FILE);
    let beside = path.with_extension("new");
    let write = || {
        let mut file = File::create(&beside)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&beside, &path)?;
        File::open(directory)?.sync_all()
    };
    write().map_err(|error| file_error("write", directory, error))
}

fn file_error(attempt: &'static str, directory: &Path, reason: impl ToString) -> KeyError {
    KeyError::File { attempt, path: directory.join(FILE), reason: reason.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operator(bytes: &[u8]) -> OperatorKeys {
        let lines: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}").repeat(32)).collect();
        OperatorKeys::parse(&lines.join("\n")).unwrap_or_default()
    }

    fn fingerprint(byte: u8) -> Fingerprint {
        Key::of([byte; 32]).fingerprint()
    }

    #[test]
    fn a_rotation_wraps_the_same_key_again_and_never_goes_back() {
        let directory = tempfile::tempdir().unwrap();
        let open = |bytes: &[u8]| NodeKeys::open(directory.path(), operator(bytes));
        let first = open(&[1]).unwrap();
        assert!(first.own().key().is_none(), "nothing is sealed before the cluster is encrypted");
        assert_eq!(first.follow(directory.path(), fingerprint(2)).unwrap_err().code(), "encryption_key_wrong");
        first.follow(directory.path(), fingerprint(1)).unwrap();
        let sealed = first.own().key().unwrap().seal(b"", b"value");
        assert_eq!(open(&[]).unwrap_err(), KeyError::Missing { needed: fingerprint(1) });
        assert_eq!(open(&[2]).unwrap_err().code(), "encryption_key_wrong");

        let both = open(&[2, 1]).unwrap();
        [2, 1].into_iter().for_each(|used| both.follow(directory.path(), fingerprint(used)).unwrap());
        assert_eq!(open(&[2]).unwrap().own().open(b"", &sealed).unwrap(), b"value");
        assert_eq!(open(&[1]).unwrap_err().code(), "encryption_key_wrong");
    }

    #[test]
    fn a_damaged_file_is_never_taken_for_a_missing_one() {
        let directory = tempfile::tempdir().unwrap();
        let open = || NodeKeys::open(directory.path(), operator(&[1]));
        open().unwrap().follow(directory.path(), fingerprint(1)).unwrap();
        let text = fs::read(directory.path().join(FILE)).unwrap();
        for at in 0..text.len() - 1 {
            let mut flipped = text.clone();
            flipped[at] ^= 1;
            for damaged in [&flipped[..], &text[..at]] {
                fs::write(directory.path().join(FILE), damaged).unwrap();
                assert!(open().is_err(), "byte {at}");
            }
        }
    }

    #[test]
    fn the_data_of_a_key_in_memory_is_removed_once() {
        let directory = tempfile::tempdir().unwrap();
        NodeKeys::default().seal_in_memory(directory.path()).unwrap();
        assert!(NodeKeys::open(directory.path(), operator(&[])).unwrap().own().key().is_none());
        assert!(NodeKeys::remove_unreadable(directory.path(), || Err(io::ErrorKind::Other.into())).is_err());
        NodeKeys::remove_unreadable(directory.path(), || Ok(())).unwrap();
        NodeKeys::remove_unreadable(directory.path(), || unreachable!("it is gone")).unwrap();
    }
}
