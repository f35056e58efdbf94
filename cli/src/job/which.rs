//! The argument of commands that take one job.

use clap::Args;

/// One job.
#[derive(Debug, Args)]
pub(crate) struct Which {
    /// Id of the job, a unique prefix of it, its name, or `last`
    #[arg(value_name = "JOB")]
    pub(crate) job: String,
}
