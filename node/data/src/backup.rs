//! Backups of the ledger and its file sets in a directory or an object store.
//!
//! ```text
//! <target>/pieces/<digest>     2 MiB of a file at most; named by its digest, so that no piece is sent twice
//! <target>/backups/<name>.json the pieces of each file; written last, so that an incomplete backup does not count
//! <target>/generations/<cluster>/<number> claimed by a restore
//! <target>/takeovers/<cluster>/<number>-<storage> written by a takeover; it stops earlier generations
//! ```
//! With a key both the pieces and their names are secret, and a list can't be forged. This module defines that
//! layout, and makes, checks, fetches and removes backups. Only `restore` knows how a ledger is started from one.

#[cfg(test)]
mod bucket;
mod create;
mod error;
mod fetch;
mod generation;
mod list;
mod lookout;
mod marker;
mod prune;
pub mod restore;
mod running;
mod s3;
mod schedule;
mod seal;
mod sets;
mod source;
mod target;

pub use create::Created;
pub use error::BackupError;
pub use fetch::Damage;
pub use list::{Backup, BackupFile};
pub use lookout::TakeoverWatch;
pub use marker::Marker;
pub use prune::{BackupRetention, Pruned};
pub use schedule::Schedule;
pub use seal::BackupKey;
pub use sets::{BackupSet, SetSource};
pub use source::{OwnCopy, RemoteCopy, Source, describe_copy};
pub use target::{BackupListing, Vault};

/// The largest size of one piece.
pub const PIECE_BYTES_MAX: u64 = 2 << 20;
/// Pieces that are transferred at once.
const PIECES_AT_ONCE: usize = 8;
