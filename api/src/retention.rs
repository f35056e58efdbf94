//! How much of the cluster's limits a team takes with jobs whose queue or definition names a retention (R167).

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::amount::size;

/// A limit of what the cluster keeps of ended jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RetentionLimit {
    /// `retention.jobs`.
    Jobs,
    /// `retention.jobs_bytes`.
    JobsBytes,
    /// `retention.arrays`.
    Arrays,
    /// `retention.tasks`.
    Tasks,
    /// `retention.arrays_bytes`.
    ArraysBytes,
    /// `retention.files_bytes`.
    FilesBytes,
    /// The fixed bound of the number of file sets.
    FileSets,
}

/// A queue or definition that names a retention.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Retainer {
    /// Its name.
    pub name: String,
    /// False for a queue.
    pub is_definition: bool,
}

/// A team's share of one limit, for the ended jobs whose queue or definition names a retention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RetentionShare {
    /// The limit.
    pub limit: RetentionLimit,
    /// How much of it these jobs take.
    pub used: u64,
    /// From this amount on, new jobs of this kind are refused.
    pub max: u64,
    /// The queues and definitions that keep most, the largest first.
    pub retainers: Vec<Retainer>,
}

impl RetentionShare {
    /// Whether new jobs of this kind are refused.
    #[must_use]
    pub const fn is_used_up(&self) -> bool {
        self.used >= self.max
    }

    /// What makes room, in words for people.
    #[must_use]
    pub fn remedy(&self) -> String {
        let key = match self.limit {
            RetentionLimit::Jobs => "retention.jobs",
            RetentionLimit::JobsBytes => "retention.jobs_bytes",
            RetentionLimit::Arrays => "retention.arrays",
            RetentionLimit::Tasks => "retention.tasks",
            RetentionLimit::ArraysBytes => "retention.arrays_bytes",
            RetentionLimit::FilesBytes => "retention.files_bytes",
            RetentionLimit::FileSets => "the team's share",
        };
        format!("shorten that retention, delete jobs, or raise {key}")
    }
}

/// For example `80 GiB of 80 GiB of files, most for the definition nightly`.
impl fmt::Display for RetentionShare {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { used, max, .. } = *self;
        match self.limit {
            RetentionLimit::Jobs => write!(f, "{used} of {max} jobs"),
            RetentionLimit::Arrays => write!(f, "{used} of {max} arrays"),
            RetentionLimit::Tasks => write!(f, "{used} of {max} tasks"),
            RetentionLimit::FileSets => write!(f, "{used} of {max} file sets"),
            RetentionLimit::JobsBytes => write!(f, "{} of {} of jobs", size(used), size(max)),
            RetentionLimit::ArraysBytes => write!(f, "{} of {} of arrays", size(used), size(max)),
            RetentionLimit::FilesBytes => write!(f, "{} of {} of files", size(used), size(max)),
        }?;
        match self.retainers.first() {
            Some(Retainer { name, is_definition: true }) => write!(f, ", most for the definition {name}"),
            Some(Retainer { name, is_definition: false }) => write!(f, ", most for the queue {name}"),
            None => Ok(()),
        }
    }
}
