//! A copy of the ledger that a node keeps for download. Backups are made from it.

use serde::{Deserialize, Serialize};

use crate::payload::Payload;

/// The origin and contents of a copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiedLedger {
    /// The cluster's id.
    pub cluster: String,
    /// How often the cluster was restarted from a single copy of the ledger.
    pub generation: u16,
    /// The node that made it.
    pub node: String,
    /// Version of that node's program.
    pub version: String,
    /// Format of its data directory.
    pub data_format: u32,
    /// The applied index.
    pub index: u64,
    /// The hash of all records there; equal on every replica at one index.
    pub content_hash: String,
    /// How many records there are.
    pub records: u64,
}

/// A copy of the ledger, which its node keeps while a backup runs, and until two newer ones were asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerCopy {
    /// Its number on that node.
    pub id: u64,
    /// Its origin and contents.
    pub of: CopiedLedger,
    /// Its files.
    pub files: Vec<CopyFile>,
}

/// A file of a copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyFile {
    /// Its name, without a directory.
    pub name: String,
    /// Its size.
    pub bytes: u64,
    /// BLAKE3 of its content.
    pub hash: [u8; 32],
}

/// A piece of such a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyPiece {
    /// The bytes. Fewer than requested only at the end of the file.
    pub content: Payload,
}
