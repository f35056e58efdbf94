//! The parts of a job request that set resources, limits, retries and timeouts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    JobRequest,
    check::{at_most, at_most_u64, invalid},
};
use crate::{
    limits::{KEY_BYTES_MAX, SPAN_MS_MAX},
    refusal::ErrorBody,
};

/// The resources that a running attempt reserves on its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Resources {
    /// Thousandths of a CPU. Default: 0, which claims none.
    pub cpu_milli: u32,
    /// Bytes of memory. Default: 0, which claims none.
    pub memory_bytes: u64,
    /// Slots of the node. Default: 1.
    pub slots: u32,
}

impl Default for Resources {
    fn default() -> Self {
        Self { cpu_milli: 0, memory_bytes: 0, slots: 1 }
    }
}

/// Upper limits on the resource use of a running attempt, enforced by the kernel. `None`: what the node itself has. The
/// first three count all its processes together, and a job that sets one of them runs only on nodes that can enforce
/// it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// Thousandths of a CPU, 10 at least. A job that wants more is slowed down.
    pub cpu_milli: Option<u32>,
    /// Bytes of memory, 1 MiB at least, without any swap. A job that needs more is killed: its outcome is `oom`.
    pub memory_bytes: Option<u64>,
    /// Processes and threads. Creating more fails.
    pub processes: Option<u32>,
    /// Open files of each process, 4 at least.
    pub open_files: Option<u32>,
    /// Bytes of each file that it writes. A process that writes more gets SIGXFSZ.
    pub file_bytes: Option<u64>,
    /// Bytes of a core dump. Default: none is written.
    pub core_bytes: Option<u64>,
}

impl Limits {
    /// The number of set limits that only some nodes can enforce. Each counts as a constraint on the node.
    pub(super) fn constraints(&self) -> usize {
        let of_all_processes = [self.cpu_milli.is_some(), self.memory_bytes.is_some(), self.processes.is_some()];
        of_all_processes.into_iter().filter(|demanded| *demanded).count()
    }
}

/// Whether a job runs again after it has ended, or its node died or had to stop it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Restart {
    /// It runs again after its node died or had to stop it, and after failures as often as its `retry` says.
    #[default]
    OnFailure,
    /// It runs once. If its node dies or stops it, it waits for `quorla job answer JOB done`, or `not-done`.
    Never,
    /// It is a service: it runs again whenever it ends, until it is cancelled.
    Always,
}

impl Restart {
    /// Its name, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::OnFailure => "on_failure",
            Self::Never => "never",
            Self::Always => "always",
        }
    }
}

/// Why a job can't be unique and also replace others.
#[doc(hidden)]
pub const UNIQUE_AND_REPLACE: &str = "`unique` keeps the earlier job, but debounce and `replace` keep the later one";

/// Why such a job can't have a cache time.
#[must_use]
pub const fn why_uncached(has_key: bool, has_tty: bool, restart: Restart) -> Option<&'static str> {
    match (has_key, has_tty, restart) {
        (true, ..) => Some("it has a cache time and a key, but jobs with a key can depend on each other"),
        (_, true, _) => Some("it has a cache time and a terminal, but a session has no result"),
        (.., Restart::Always) => Some("it has a cache time and `restart: always`, but a service has no result"),
        _ => None,
    }
}

impl JobRequest {
    /// Checks the key, the options that need one, and the cache time that excludes one.
    ///
    /// # Errors
    /// `invalid_request` or `limit_exceeded`.
    pub fn check_key(&self) -> Result<(), ErrorBody> {
        if self.debounce_ms.is_some() && !self.has_key_or_workspace() {
            return Err(invalid(
                "it is debounced, and has no key",
                "Add a key: it says which jobs replace each other.",
            ));
        }
        if self.replace && !self.has_key_or_workspace() {
            return Err(invalid("it has `replace`, and no key", "Add a key: it says which jobs replace each other."));
        }
        if self.unique == Some(true) && (self.replace || self.debounce_ms.is_some()) {
            return Err(invalid(UNIQUE_AND_REPLACE, "Leave out one of them."));
        }
        at_most_u64("debounce_ms", self.debounce_ms.unwrap_or(0), SPAN_MS_MAX)?;
        at_most_u64("cache_ms", self.cache_ms.unwrap_or(0), SPAN_MS_MAX)?;
        let uncached = why_uncached(self.has_key_or_workspace(), self.tty.is_some(), self.restart);
        if let Some(why) = uncached.filter(|_| self.cache_ms.is_some_and(|ms| ms > 0)) {
            return Err(invalid(why, "Leave out one of them."));
        }
        let Some(key) = &self.key else { return Ok(()) };
        if key.is_empty() || key.chars().any(char::is_control) {
            let hint = "Use an id, such as that of a customer, document or account, or leave it out.";
            return Err(invalid(format!("the key {key:?} is empty or has a control character"), hint));
        }
        at_most("key bytes", key.len(), KEY_BYTES_MAX)
    }

    /// Checks that a retry policy is only set on a job that restarts on failures.
    ///
    /// # Errors
    /// `invalid_request`.
    pub fn check_restart(&self) -> Result<(), ErrorBody> {
        if self.restart != Restart::OnFailure && self.retry.attempts_max > 1 {
            let restart = self.restart.as_str();
            let hint = "Leave out one of them.";
            let message = match self.restart {
                Restart::Always => "runs the job again without a limit, so `retry.attempts_max` can't be set",
                _ => "allows only one attempt, but `retry.attempts_max` is higher",
            };
            return Err(invalid(format!("`restart: {restart}` {message}"), hint));
        }
        Ok(())
    }
}

/// When failed attempts are retried.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RetryPolicy {
    /// Attempts that may fail, 1 to 100; those lost with their node do not count. Default: 1.
    #[schemars(range(min = 1, max = crate::limits::ATTEMPTS_MAX))]
    pub attempts_max: u32,
    /// The delay between two attempts. Default: exponential from 1 s to 60 s.
    pub backoff: Backoff,
    /// The delay varies at random by up to this many percent of it. Default: 20.
    #[schemars(range(max = crate::limits::JITTER_PERCENT_MAX))]
    pub jitter_percent: u8,
    /// Exit codes that are retried, as `quorla job run` reports them: 124 for a timeout, 128 + n for signal n. Other
    /// failures are not retried. Default: an empty list, which retries every failure.
    pub retryable_exit_codes: Vec<u8>,
}

impl Default for RetryPolicy {
    fn default() -> Self {
        Self { attempts_max: 1, backoff: Backoff::default(), jitter_percent: 20, retryable_exit_codes: Vec::new() }
    }
}

/// The delay between two attempts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Backoff {
    /// Always the same.
    Fixed {
        /// Milliseconds.
        delay_ms: u64,
    },
    /// Doubled after each attempt.
    Exponential {
        /// Milliseconds before the second attempt.
        base_ms: u64,
        /// Milliseconds at most.
        delay_ms_max: u64,
    },
}

impl Default for Backoff {
    fn default() -> Self {
        Self::Exponential { base_ms: 1_000, delay_ms_max: 60_000 }
    }
}

/// How long a job may wait and run, in milliseconds. None: no bound.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Timeouts {
    /// The time in the queue, counted afresh each time that the job is queued.
    pub queue_ms: Option<u64>,
    /// The time of each attempt, from its assignment.
    pub attempt_ms: Option<u64>,
    /// The time of the whole job, from its submission, including all attempts and delays.
    pub job_ms: Option<u64>,
}

/// The first signal that an attempt gets when it is stopped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum KillSignal {
    /// SIGTERM: the usual request to end.
    #[default]
    #[serde(rename = "SIGTERM")]
    Term,
    /// SIGINT, as sent by Ctrl-C.
    #[serde(rename = "SIGINT")]
    Int,
    /// SIGHUP, as sent when a terminal closes.
    #[serde(rename = "SIGHUP")]
    Hup,
    /// SIGQUIT, as sent by Ctrl-\.
    #[serde(rename = "SIGQUIT")]
    Quit,
    /// SIGUSR1, whose meaning the program defines.
    #[serde(rename = "SIGUSR1")]
    Usr1,
    /// SIGUSR2, whose meaning the program defines.
    #[serde(rename = "SIGUSR2")]
    Usr2,
    /// SIGKILL: ends it at once, without a grace period.
    #[serde(rename = "SIGKILL")]
    Kill,
}

impl KillSignal {
    /// Its name, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Term => "SIGTERM",
            Self::Int => "SIGINT",
            Self::Hup => "SIGHUP",
            Self::Quit => "SIGQUIT",
            Self::Usr1 => "SIGUSR1",
            Self::Usr2 => "SIGUSR2",
            Self::Kill => "SIGKILL",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::KillSignal;

    #[test]
    fn the_name_of_a_signal_is_its_json() {
        let all = [
            KillSignal::Term,
            KillSignal::Int,
            KillSignal::Hup,
            KillSignal::Quit,
            KillSignal::Usr1,
            KillSignal::Usr2,
            KillSignal::Kill,
        ];
        for signal in all {
            assert_eq!(serde_json::to_string(&signal).unwrap(), format!("\"{}\"", signal.as_str()));
        }
    }
}
