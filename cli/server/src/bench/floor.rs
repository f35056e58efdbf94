//! The floor: the rate of a basic operation on this machine without Quorla. Each workload reports its rate relative to
//! the floor, because machines differ and may be shared.

use std::path::PathBuf;
use std::time::Duration;

use super::{disk, files, spawn};
use crate::fault::Fault;
use crate::output::Output;

const LASTS: Duration = Duration::from_secs(2);

/// The basic operation that a workload depends on.
#[derive(Clone, Debug)]
pub(super) enum Floor {
    /// Synced appends on the cluster's disk: everything that is accepted is synced there.
    Fdatasync(PathBuf),
    /// Starting `/bin/true`.
    Spawn,
    /// Hashing, writing and syncing copies of a large file on the cluster's disk.
    Copies { directory: PathBuf, mebibytes: u64, copies: u8 },
}

impl Floor {
    /// The name in JSON.
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Fdatasync(_) => "fdatasync",
            Self::Spawn => "spawn",
            Self::Copies { .. } => "copies",
        }
    }

    /// The description in tables.
    pub(super) const fn words(&self) -> &'static str {
        match self {
            Self::Fdatasync(_) => "without a cluster: appends of 4 KiB with fdatasync",
            Self::Spawn => "without a cluster: /bin/true in two threads",
            Self::Copies { .. } => "without a cluster: hash, write and sync a copy for each voter",
        }
    }

    /// Measures how many operations the machine does per second now.
    pub(super) async fn per_s(&self, output: &Output) -> Result<f64, Fault> {
        output.say(format!("measuring the machine without the cluster: {}", self.name()));
        let floor = self.clone();
        let measured = tokio::task::spawn_blocking(move || match floor {
            Self::Fdatasync(directory) => disk::measure(&directory, LASTS).map(f64::from),
            Self::Spawn => spawn::measure(LASTS),
            Self::Copies { directory, mebibytes, copies } => files::content::floor(&directory, mebibytes, copies),
        });
        measured.await.map_err(|error| Fault::other("measure the machine", error))?
    }
}
