//! The defaults of a function, and how a call overrides them.
//!
//! A job has a value for every setting, so a call that says nothing looks like one that names the usual values. The ledger
//! replaces usual values, except for those that the call lists in `explicit`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::cost::Budget;
use crate::job::{JobRequest, Restart, RetryPolicy, Timeouts};
use crate::limits::FUNCTION_LABELS_MAX;
use crate::refusal::{ErrorBody, ErrorCode};

/// Settings for the calls of a function. A call's own setting wins.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct FunctionDefaults {
    /// The queue that calls wait in.
    pub queue: Option<String>,
    /// 0 (last) to 100 (first).
    pub priority: Option<u8>,
    /// When failed attempts are retried.
    pub retry: Option<RetryPolicy>,
    /// How long a call may wait and run.
    pub timeouts: Option<Timeouts>,
    /// `never` for a function that must not run twice. It does not apply to the tasks of a definition's step.
    pub restart: Option<Restart>,
    /// Milliseconds that a call has to end after it was asked to stop.
    pub kill_grace_ms: Option<u64>,
    /// At most 8 labels, in addition to those of the call.
    pub labels: BTreeMap<String, String>,
    /// Debounces the calls that have a key, for this many milliseconds.
    pub debounce_ms: Option<u64>,
    /// Caches the results of calls without a key, for this many milliseconds.
    pub cache_ms: Option<u64>,
    /// The most that one call may spend, with its steps.
    pub budget: Option<Budget>,
    /// Drops a call while an equal one waits or runs.
    pub unique: bool,
}

/// A setting of a call for which its function can have a default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CallSetting {
    /// `queue`.
    Queue,
    /// `priority`.
    Priority,
    /// `retry.attempts_max`.
    Attempts,
    /// `retry.backoff` and `retry.jitter_percent`.
    Backoff,
    /// `retry.retryable_exit_codes`.
    RetryOn,
    /// `timeouts.queue_ms`.
    QueueTimeout,
    /// `timeouts.attempt_ms`.
    Timeout,
    /// `timeouts.job_ms`.
    JobTimeout,
    /// `restart`.
    Restart,
    /// `kill_grace_ms`.
    KillGrace,
}

impl FunctionDefaults {
    /// Checks them like the settings of a call.
    pub(super) fn check(&self) -> Result<(), ErrorBody> {
        let Self {
            queue,
            priority,
            retry,
            timeouts,
            restart,
            kill_grace_ms,
            labels,
            debounce_ms,
            cache_ms,
            budget,
            unique,
        } = self.clone();
        if restart == Some(Restart::Always) {
            let error = ErrorBody::new(ErrorCode::InvalidRequest, "restart can't be `always`");
            return Err(error.hint("Set it in the one call that is to run without an end."));
        }
        if labels.len() > FUNCTION_LABELS_MAX {
            let message = format!("there are {} labels, and the limit is {FUNCTION_LABELS_MAX}", labels.len());
            return Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Set the others in the calls."));
        }
        let mut job = JobRequest { labels, ..JobRequest::new(["any"]) };
        job.queue = queue.unwrap_or(job.queue);
        job.priority = priority.unwrap_or(job.priority);
        job.retry = retry.unwrap_or_default();
        job.timeouts = timeouts.unwrap_or_default();
        job.restart = restart.unwrap_or_default();
        job.kill_grace_ms = kill_grace_ms.unwrap_or(job.kill_grace_ms);
        job.budget = budget.map(Box::new);
        job.unique = Some(unique);
        JobRequest { cache_ms, ..job.clone() }.check()?;
        JobRequest { key: debounce_ms.map(|_| "any".to_owned()), debounce_ms, ..job }.check()
    }
}

impl JobRequest {
    /// Keeps this setting as it is now, whatever the default of the function is. Call it after the setting is set. It is
    /// needed only for the usual values, such as one attempt, and does nothing otherwise.
    pub fn insist_on(&mut self, setting: CallSetting) {
        let usual = Self::new(Vec::<String>::new());
        let is_usual = match setting {
            CallSetting::Queue => self.queue == usual.queue,
            CallSetting::Priority => self.priority == usual.priority,
            CallSetting::Attempts => self.retry.attempts_max == usual.retry.attempts_max,
            CallSetting::Backoff => self.retry.backoff == usual.retry.backoff,
            CallSetting::RetryOn => self.retry.retryable_exit_codes.is_empty(),
            CallSetting::QueueTimeout => self.timeouts.queue_ms.is_none(),
            CallSetting::Timeout => self.timeouts.attempt_ms.is_none(),
            CallSetting::JobTimeout => self.timeouts.job_ms.is_none(),
            CallSetting::Restart => self.restart == usual.restart,
            CallSetting::KillGrace => self.kill_grace_ms == usual.kill_grace_ms,
        };
        if is_usual && self.function.is_some() {
            self.explicit.insert(setting);
        }
    }
}
