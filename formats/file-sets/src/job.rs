//! The directory of a job: what it starts with, and what is saved of it. Only nodes and `quorla step` use this.

mod credentials;
mod directory;
mod known;
mod remove;
mod restore;
mod save;
mod secrets;
mod snapshot;
mod start;
mod update;

use crate::path::SetPath;

pub use directory::JobDirectory;
pub use known::Known;
pub use remove::remove;
pub use restore::{clear_for, write};
pub use save::{Saving, save};
pub use secrets::Secrets;
pub use snapshot::{Processes, Snapshot, snapshot};
pub use start::{Given, Start, read_removed, start};
pub use update::update;

/// Maximum number of paths that one warning names.
const NAMED_MAX: usize = 10;

/// For example `a, b and 3 more`.
fn some_of(items: &[impl ToString]) -> String {
    let named: Vec<String> = items.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    match items.len() - named.len() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

/// The directories above a path, the deepest first, without the root.
fn parents(path: &SetPath) -> impl Iterator<Item = SetPath> + use<> {
    std::iter::successors(path.parent(), SetPath::parent)
}
