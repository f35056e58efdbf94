//! The floor: the rate of a basic operation on this machine without Quorla. Each workload reports its rate relative to
//! the floor, because machines differ and may be shared.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use quorla_commands::fault::Fault;
use quorla_commands::output::Output;

use super::disk;

/// How long to repeat an operation that has no size of its own.
pub const LASTS: Duration = Duration::from_secs(2);

/// The basic operation that a workload depends on.
pub struct Floor {
    /// The name in JSON.
    pub(super) name: &'static str,
    /// The description in tables.
    pub(super) words: &'static str,
    measure: Arc<dyn Fn() -> Result<f64, Fault> + Send + Sync>,
}

impl Floor {
    /// `measure` returns the operations per second, and may block.
    pub fn new(
        name: &'static str,
        words: &'static str,
        measure: impl Fn() -> Result<f64, Fault> + Send + Sync + 'static,
    ) -> Self {
        Self { name, words, measure: Arc::new(measure) }
    }

    /// Synced appends in a directory on the cluster's disk: everything that is accepted is synced there.
    pub fn fdatasync(directory: PathBuf) -> Self {
        let words = "without a cluster: appends of 4 KiB with fdatasync";
        Self::new("fdatasync", words, move || disk::measure(&directory, LASTS).map(f64::from))
    }

    /// Measures how many operations the machine does per second now.
    pub(super) async fn per_s(&self, output: &Output) -> Result<f64, Fault> {
        output.say(format!("measuring the machine without the cluster: {}", self.name));
        let measure = Arc::clone(&self.measure);
        let measured = tokio::task::spawn_blocking(move || measure());
        measured.await.map_err(|error| Fault::other("measure the machine", error))?
    }
}
