//! The flags for the limits of a job, and for the user that it runs as.

use clap::Args;
use quorla_client::JobRequest;
use quorla_definitions::value::{bytes, cpu_milli, memory_bytes};

use crate::number::whole;

/// Limits that the kernel enforces while the job runs. The first three apply to all processes of the job together.
#[derive(Debug, Args)]
#[command(next_help_heading = "Limits")]
pub(super) struct LimitFlags {
    /// Maximum CPU use: 2, 0.5, 250m
    #[arg(long, value_parser = cpu_milli, value_name = "CPU")]
    cpu_limit: Option<u32>,
    /// Maximum memory, without swap; a job that needs more is killed (oom)
    #[arg(long, value_parser = memory_bytes, value_name = "SIZE")]
    memory_limit: Option<u64>,
    /// Maximum number of processes and threads
    #[arg(long, value_name = "N", value_parser = whole::<u32>)]
    process_limit: Option<u32>,
    /// Maximum number of open files of each process
    #[arg(long, value_name = "N", value_parser = whole::<u32>)]
    open_file_limit: Option<u32>,
    /// Maximum size of each file that the job writes
    #[arg(long, value_parser = bytes, value_name = "SIZE")]
    file_size_limit: Option<u64>,
    /// Maximum size of a core dump [default: none is written]
    #[arg(long, value_parser = bytes, value_name = "SIZE")]
    core_size_limit: Option<u64>,
    /// User that the job runs as: a name on the node, or uid:gid [default: set by the configuration of the node]
    #[arg(long, value_name = "USER")]
    run_as: Option<String>,
}

impl LimitFlags {
    pub(super) fn apply(self, job: &mut JobRequest) {
        job.limits.cpu_milli = self.cpu_limit;
        job.limits.memory_bytes = self.memory_limit;
        job.limits.processes = self.process_limit;
        job.limits.open_files = self.open_file_limit;
        job.limits.file_bytes = self.file_size_limit;
        job.limits.core_bytes = self.core_size_limit;
        job.run_as = self.run_as;
    }
}
