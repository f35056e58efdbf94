//! The peer book: the addresses that nodes have announced, kept across restarts in `peers.toml` beside the data
//! directory.
//!
//! These are only hints (R1): a peer proves its key in the handshake. So the file is never trusted, and is replaced by
//! an empty one if it can't be read.

mod book;

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use quorla_api::bounded;
use quorla_node_base::{identity::KeyId, paths::with_suffix};

use book::Book;

const FILE: &str = "peers.toml";
/// Begins the first line of the file, which ends with the name of the data directory.
const HEADING: &str = "# Written by Quorla for the data directory ";
/// Far more than the addresses of the largest cluster take.
const FILE_BYTES_MAX: usize = 64 << 20;

/// The addresses that other nodes have announced, kept in a file across restarts. Clones share it; the default one is kept
/// in memory only.
#[derive(Clone, Debug, Default)]
pub struct PeerBook {
    shared: Arc<PeerBookState>,
}

#[derive(Debug, Default)]
struct PeerBookState {
    /// Held while the file is written, so that an older version can't overwrite a newer one.
    path: Mutex<Option<PathBuf>>,
    /// The first line of the file.
    heading: String,
    book: Mutex<Book>,
}

impl PeerBook {
    /// The book of a data directory. It is beside the directory, so that it survives if that is emptied. If
    /// `peers.toml` beside it is the user's file or another node's, the book is kept inside.
    pub fn beside(data_dir: &Path) -> Self {
        let heading = format!("{HEADING}{:?}\n", data_dir.file_name().unwrap_or_default());
        let mut path = data_dir.parent().unwrap_or(Path::new(".")).join(FILE);
        if !is_own(&path, &heading) {
            path = data_dir.join(FILE);
        }
        let book = read(&path).unwrap_or_else(|reason| {
            tracing::warn!(path = %path.display(), %reason, "the file of peer addresses can't be read; starting with an empty one");
            Book::default()
        });
        Self { shared: Arc::new(PeerBookState { path: Mutex::new(Some(path)), heading, book: Mutex::new(book) }) }
    }

    /// Returns a counter for this start of the node. It is higher than all earlier ones, even if the clock was set
    /// back.
    pub fn begin(&self, now_ms: u64) -> u64 {
        self.book().begin(now_ms)
    }

    /// Records an announcement, and returns the node's current address: the one with the highest counter.
    pub fn hear(&self, key: KeyId, name: &str, counter: u64, address: &str, now_ms: u64) -> String {
        self.book().hear(key, name, (counter, address), now_ms)
    }

    /// The address that this node has announced last.
    pub fn address(&self, key: KeyId) -> Option<String> {
        self.book().address(key)
    }

    /// The latest addresses of all peers, newest first.
    pub fn everybody(&self) -> Vec<(KeyId, Vec<String>)> {
        self.book().everybody()
    }

    /// Writes the book if it has changed. Blocks briefly. A failed write only matters at the next start.
    pub fn save(&self) {
        let path = self.shared.path.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(path) = &*path else { return };
        // A copy, because each dial needs the book, and the text of a large one takes many milliseconds.
        let Some(book) = self.book().copy_if_changed() else { return };
        let beside = with_suffix(path, ".quorla-new");
        let text = format!("{}{}", self.shared.heading, book.text());
        if let Err(error) = fs::write(&beside, text).and_then(|()| fs::rename(&beside, path)) {
            tracing::warn!(path = %path.display(), %error, "the file of peer addresses can't be written");
        }
    }

    fn book(&self) -> MutexGuard<'_, Book> {
        self.shared.book.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether the file is missing, or was written for the data directory that has this heading.
fn is_own(path: &Path, heading: &str) -> bool {
    let bytes = match bounded::read_file(path, FILE_BYTES_MAX) {
        Ok(bytes) => bytes,
        Err(error) => return error.kind() == io::ErrorKind::NotFound,
    };
    let text = String::from_utf8_lossy(&bytes);
    match text.strip_prefix(HEADING) {
        Some(rest) => {
            let name = rest.lines().next().unwrap_or_default().trim_matches('"');
            text.starts_with(heading) || !path.with_file_name(name).is_dir()
        }
        // Releases wrote no heading, and a power cut can leave only zeros.
        None => Book::parse(&text).is_ok() || bytes.iter().all(|byte| *byte == 0),
    }
}

fn read(path: &Path) -> Result<Book, String> {
    match bounded::read_text(path, FILE_BYTES_MAX) {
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

    #[test]
    fn a_file_of_the_user_or_of_another_node_is_not_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("peers.toml");
        let start = |name: &str, now_ms| {
            std::fs::create_dir_all(directory.path().join(name)).unwrap();
            let book = PeerBook::beside(&directory.path().join(name));
            let counter = book.begin(now_ms);
            book.save();
            counter
        };
        assert_eq!([start("a", 100), start("b", 5), start("a", 0), start("b", 0)], [100, 5, 101, 6]);
        std::fs::write(&file, "friends = 3").unwrap();
        assert_eq!([start("c", 7), start("c", 0)], [7, 8]);
        assert_eq!(std::fs::read_to_string(&file).unwrap(), "friends = 3");
    }
}
