//! `[archive]`: where ended jobs are kept beyond their retention.

use std::time::Duration;

/// The configuration of the leader counts for writing. A node that answers a client reads from its own target.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ArchiveConfig {
    /// Where the archive is.
    pub target: ArchiveTarget,
    /// How long an ended job waits at most for others, to be written together with them.
    pub every: Duration,
    /// `archive.encryption = "none"`: a cluster that is encrypted may have a readable archive.
    pub allows_plain: bool,
}

/// The value of `archive.target`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum ArchiveTarget {
    /// It is not set. That does not turn an archive off, so a node that was forgotten loses no jobs when it leads.
    #[default]
    Unset,
    /// `"none"`: turns the archive off.
    Off,
    /// A directory, or the address of a bucket.
    At(String),
}

impl ArchiveTarget {
    /// What turns the archive off.
    pub const OFF: &str = "none";

    /// As it is written in the configuration.
    #[must_use]
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Self::Unset => None,
            Self::Off => Some(Self::OFF),
            Self::At(place) => Some(place),
        }
    }
}
