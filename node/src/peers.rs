//! The peer book: where each node said that it is, kept over restarts in `peers.toml` beside the data directory.
//!
//! Hints only (R1): whoever answers at an address proves its key in the handshake. So the file is never trusted, and one that
//! can't be read is begun anew.

mod book;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use book::Book;

use crate::identity::KeyId;

/// See the module. Clones share it; the default one is kept in memory only.
#[derive(Clone, Debug, Default)]
pub struct PeerBook {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    /// Held while the file is written: one after the other, or an older text could come last.
    path: Mutex<Option<PathBuf>>,
    book: Mutex<Book>,
}

impl PeerBook {
    /// The book that belongs to a data directory: an emptied one does not lose it.
    pub fn beside(data_dir: &Path) -> Self {
        let path = data_dir.parent().unwrap_or(Path::new(".")).join("peers.toml");
        let book = read(&path).unwrap_or_else(|reason| {
            tracing::warn!(path = %path.display(), %reason, "the file of peer addresses can't be read; starting with an empty one");
            Book::default()
        });
        Self { shared: Arc::new(Shared { path: Mutex::new(Some(path)), book: Mutex::new(book) }) }
    }

    /// A number for this start of the node, higher than those of all earlier ones, also where the clock was set back.
    pub fn begin(&self, now_ms: u64) -> u64 {
        self.book().begin(now_ms)
    }

    /// Notes what a node announced, and gives the address that holds: the one with the highest counter.
    pub fn hear(&self, key: KeyId, name: &str, counter: u64, address: &str, now_ms: u64) -> String {
        self.book().hear(key, name, (counter, address), now_ms)
    }

    /// Where that node said last that it is.
    pub fn address(&self, key: KeyId) -> Option<String> {
        self.book().address(key)
    }

    /// Everybody's latest addresses, newest first.
    pub fn everybody(&self) -> Vec<(KeyId, Vec<String>)> {
        self.book().everybody()
    }

    /// Writes the book where it changed. Blocks for a moment. One that can't be written is only missed at the next start.
    pub fn save(&self) {
        let path = self.shared.path.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(path) = &*path else { return };
        let Some(text) = self.book().text_if_changed() else { return };
        let beside = path.with_extension("new");
        if let Err(error) = fs::write(&beside, text).and_then(|()| fs::rename(&beside, path)) {
            tracing::warn!(path = %path.display(), %error, "the file of peer addresses can't be written");
        }
    }

    fn book(&self) -> MutexGuard<'_, Book> {
        self.shared.book.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn read(path: &Path) -> Result<Book, String> {
    match fs::read_to_string(path) {
        Ok(text) => Book::parse(&text),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Book::default()),
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::{KeyId, PeerBook};

    #[test]
    fn a_book_is_found_again_and_a_damaged_one_begun_anew() {
        let directory = tempfile::tempdir().unwrap();
        let data_dir = directory.path().join("data");
        let key = KeyId([7; 32]);
        let book = PeerBook::beside(&data_dir);
        let first = book.begin(100);
        book.hear(key, "n7", 1, "10.0.0.7:7710", 100);
        book.save();
        let again = PeerBook::beside(&data_dir);
        assert_eq!(again.address(key).as_deref(), Some("10.0.0.7:7710"));
        assert!(again.begin(50) > first, "the clock was set back");
        std::fs::write(directory.path().join("peers.toml"), "damaged").unwrap();
        assert_eq!(PeerBook::beside(&data_dir).address(key), None);
    }
}
