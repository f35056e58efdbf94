//! Samples what the nodes use: memory, open files and disk space. Of each, the highest value of any node.

use std::fmt;
use std::ops::Range;

use quorla_cli::local::{LocalCluster, usage};
use quorla_commands::fault::Fault;

const MIB: u64 = 1 << 20;

/// The resource use at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sample {
    /// Time since the load began.
    pub(super) at_ms: u64,
    /// Resident memory of a node process and its warden.
    pub(super) rss_bytes: u64,
    /// Open files of a node process.
    pub(super) open_files: u64,
    /// Size of a node's data directory and work directory.
    pub(super) disk_bytes: u64,
}

impl Sample {
    pub(super) fn of(cluster: &LocalCluster, at_ms: u64) -> Result<Self, Fault> {
        let mut largest = Self { at_ms, ..Self::default() };
        for node in cluster.nodes() {
            let pid = node.running_pid()?;
            let failed = |error| Fault::other(format!("look at the node {}", node.name), error);
            largest.rss_bytes = largest.rss_bytes.max(usage::resident_bytes(pid).map_err(failed)?);
            largest.open_files = largest.open_files.max(usage::open_files(pid).map_err(failed)?);
            let data_bytes = usage::disk_bytes(&node.data_dir).map_err(failed)?;
            let work_bytes = usage::disk_bytes(&node.data_dir.with_file_name("work")).map_err(failed)?;
            largest.disk_bytes = largest.disk_bytes.max(data_bytes + work_bytes);
        }
        Ok(largest)
    }
}

/// The time range of one quarter. `number` is 0 to 3.
pub(super) fn quarter(lasts_ms: u64, number: u64) -> Range<u64> {
    lasts_ms * number / 4..lasts_ms * (number + 1) / 4
}

/// The median of one value, over the samples in this time range.
pub(super) fn median(samples: &[Sample], within_ms: Range<u64>, of: fn(&Sample) -> u64) -> u64 {
    let mut values: Vec<u64> = samples.iter().filter(|sample| within_ms.contains(&sample.at_ms)).map(of).collect();
    values.sort_unstable();
    values.get(values.len() / 2).copied().unwrap_or(0)
}

impl fmt::Display for Sample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rss = self.rss_bytes / MIB;
        let disk = self.disk_bytes / MIB;
        write!(f, "{rss} MiB of memory, {} files open, {disk} MiB on disk", self.open_files)
    }
}
