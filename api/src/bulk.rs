//! Cancels or retries the jobs that match a filter, a page at a time.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{JobId, RequestId};
use crate::refusal::{ErrorBody, ErrorCode};
use crate::request::{ListOrder, ListQuery};
use crate::view::JobState;

/// Changes one page of the jobs that match. Steps never match: they are cancelled and retried with their job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeJobs {
    /// Identifies the request, so that a repeat changes no job twice.
    pub request_id: RequestId,
    /// What is done to each job.
    pub change: JobChange,
    /// Which jobs; it must not be empty. `limit` is the size of the page, by default `limits::LIST_ROWS_MAX`, and `cursor` is
    /// `next` of the previous page.
    pub filter: ListQuery,
    /// Only says which jobs would be changed.
    pub dry_run: bool,
    /// Repeating the request with the same key changes no job twice.
    pub idempotency_key: Option<String>,
    /// For retries: as in [`crate::RetryRun`].
    #[serde(default)]
    pub rerun_failures: bool,
}

/// What is done to each job that matches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobChange {
    /// Stops it, unless it is ending already: a second cancel would stop its clean-up steps.
    Cancel {
        /// The reason, for its history.
        reason: Option<String>,
    },
    /// Submits it again, unless it has a retry already. Without states, the filter means `failed` and `deadline_exceeded`.
    Retry,
}

/// What was done to the jobs that match.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChangedJobs {
    /// The jobs that were changed, or would be.
    pub jobs: Vec<ChangedJob>,
    /// The jobs that match, but could not be changed.
    pub refused: Vec<RefusedJob>,
    /// The cursor of the next page, if more jobs may match. A page can be empty although more follow.
    pub next: Option<String>,
}

/// A job that was cancelled or retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChangedJob {
    /// The job that matches.
    pub job_id: JobId,
    /// Its state now.
    pub state: JobState,
    /// The new job, after a retry.
    pub retried_by: Option<JobId>,
}

/// A job that could not be changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefusedJob {
    /// The job that matches.
    pub job_id: JobId,
    /// The code of the refusal, such as `denied`.
    #[schemars(with = "String")]
    pub code: ErrorCode,
    /// The reason.
    pub message: String,
}

impl JobChange {
    /// The order that suits the change. Cancelling the newest jobs first starts none that is about to be cancelled; retrying
    /// the oldest first keeps their order.
    #[must_use]
    pub const fn order(&self) -> ListOrder {
        match self {
            Self::Cancel { .. } => ListOrder::Newest,
            Self::Retry => ListOrder::Oldest,
        }
    }

    /// The states of the jobs that it changes, given those of a filter.
    ///
    /// # Errors
    /// `invalid_request`, if the filter names a state in which no job can be changed so.
    pub fn states(&self, named: &[JobState]) -> Result<Vec<JobState>, ErrorBody> {
        let is_retry = *self == Self::Retry;
        if let Some(state) = named.iter().find(|state| state.is_ended() != is_retry) {
            let verb = if is_retry { "retried" } else { "cancelled" };
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("jobs that are {state} can't be {verb}")));
        }
        let is_usual = |state: &JobState| match self {
            Self::Cancel { .. } => !state.is_ended(),
            Self::Retry => matches!(state, JobState::Failed | JobState::DeadlineExceeded),
        };
        Ok(if named.is_empty() { JobState::ALL.into_iter().filter(is_usual).collect() } else { named.to_vec() })
    }
}

impl ListQuery {
    /// Whether it chooses among the jobs at all. Its order and its paging do not.
    #[must_use]
    pub fn has_filter(&self) -> bool {
        let Self { limit, order, read, .. } = *self;
        let paging = Self { limit, order, read, cursor: self.cursor.clone(), ..Self::default() };
        // An empty prefix is probably a variable that was not set.
        let name_prefix = self.name_prefix.clone().filter(|prefix| !prefix.is_empty());
        Self { name_prefix, without_steps: false, ..self.clone() } != paging
    }
}
