//! Descriptions of functions, and the defaults that their calls get. They stay after the workers have gone.

use quorla_api::{CallSetting, FunctionDefaults, FunctionDescription, JobRequest, text};
use serde::{Deserialize, Serialize};

use crate::{
    command::Request,
    ids::TeamId,
    ledger::Ledger,
    spec::{Demand, JobSpec, Restart},
    units::Millis,
};

/// See [`crate::Command::Function`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FunctionCommand {
    /// Stores descriptions: all of them, or none. One that is stored already is not changed.
    Describe(TeamId, Vec<FunctionDescription>),
    /// Removes descriptions.
    Remove {
        /// Who asks.
        request: Request,
        /// The name of the function.
        name: String,
        /// The version; `None` removes all.
        version: Option<String>,
    },
}

/// The stored description of one version of a function.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunctionRecord {
    /// The description.
    pub function: FunctionDescription,
    /// When it was stored or last changed.
    pub at: Millis,
    /// The newest version of a function has the highest number.
    pub number: u64,
    /// Its team.
    #[serde(default)]
    pub team: TeamId,
}

/// The descriptions of a function without a version that no registration has followed yet (R108).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceNotice {
    /// The hash in the last one.
    pub source: Option<String>,
    /// When that came.
    pub at: Millis,
    /// How many there are.
    pub pending: u32,
    /// When the last one with another hash came.
    pub other_at: Option<Millis>,
}

/// Why a command about functions is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FunctionRefusal {
    /// There is no such description.
    IsUnknown,
    /// The descriptions have reached the limit of their number or their bytes.
    AreExhausted,
    /// This version was described with another schema before.
    SchemaDiffers {
        /// The name of the function.
        name: String,
        /// Its version.
        version: String,
        /// Whether it is the schema of the input, and not that of the result.
        of_input: bool,
    },
}

impl Ledger {
    /// The names of the described functions, in order, after this one.
    pub fn function_names(&self, team: TeamId, after: Option<&str>) -> impl Iterator<Item = &str> {
        self.hot.functions.names(team, after)
    }

    /// Whether a job with this demand calls a function that has defaults.
    #[must_use]
    pub fn has_defaults(&self, demand: &Demand) -> bool {
        self.hot.functions.called(demand).is_some_and(|known| known.defaults.is_some())
    }

    /// The described versions of a function, the newest first.
    pub fn function_versions(&self, team: TeamId, name: &str) -> Vec<Option<String>> {
        self.hot.functions.versions(team, name).iter().map(|known| known.version.clone()).collect()
    }
}

impl JobSpec {
    /// The queue of the function, if the call names none.
    pub(crate) fn default_queue<'d>(&self, defaults: &'d FunctionDefaults) -> Option<&'d str> {
        let queue = defaults.queue.as_deref().filter(|_| !self.explicit.contains(&CallSetting::Queue))?;
        (self.queue == JobRequest::new(Vec::<String>::new()).queue).then(|| text::name(queue))
    }

    /// Replaces each setting that has its usual value, and is not explicit, with the default of the function.
    pub(crate) fn take_defaults(&mut self, defaults: &FunctionDefaults) {
        let usual = JobRequest::new(Vec::<String>::new());
        let explicit = self.explicit.clone();
        let takes = |setting: CallSetting, is_usual: bool| is_usual && !explicit.contains(&setting);
        if let Some(queue) = self.default_queue(defaults) {
            queue.clone_into(&mut self.queue);
        }
        if takes(CallSetting::Priority, self.priority == usual.priority) {
            self.priority = defaults.priority.unwrap_or(usual.priority);
        }
        // Only one of attempts and restart can be unusual, so a call that sets either of them keeps both.
        let is_once = self.retry.attempts_max == usual.retry.attempts_max && self.restart == usual.restart;
        let retry = defaults.retry.clone().unwrap_or_default();
        if takes(CallSetting::Attempts, is_once) {
            self.retry.attempts_max = retry.attempts_max;
        }
        if takes(CallSetting::Restart, is_once) {
            self.restart = defaults.restart.unwrap_or(Restart::OnFailure);
        }
        if takes(CallSetting::Backoff, self.retry.backoff == usual.retry.backoff) {
            self.retry.backoff = retry.backoff;
        }
        if takes(CallSetting::Backoff, self.retry.jitter_percent == usual.retry.jitter_percent) {
            self.retry.jitter_percent = retry.jitter_percent;
        }
        if takes(CallSetting::RetryOn, self.retry.retryable_exit_codes.is_empty()) {
            self.retry.retryable_exit_codes = retry.retryable_exit_codes;
        }
        let timeouts = defaults.timeouts.unwrap_or_default();
        for (setting, own, default) in [
            (CallSetting::QueueTimeout, &mut self.timeouts.queue_ms, timeouts.queue_ms),
            (CallSetting::Timeout, &mut self.timeouts.attempt_ms, timeouts.attempt_ms),
            (CallSetting::JobTimeout, &mut self.timeouts.job_ms, timeouts.job_ms),
        ] {
            if takes(setting, own.is_none()) {
                *own = default;
            }
        }
        if takes(CallSetting::KillGrace, self.kill.grace.0 == usual.kill_grace_ms) {
            self.kill.grace = Millis(defaults.kill_grace_ms.unwrap_or(usual.kill_grace_ms));
        }
        for (name, value) in &defaults.labels {
            self.labels.entry(name.clone()).or_insert_with(|| value.clone());
        }
        if self.key.is_some() && !self.is_unique() {
            self.debounce_ms = self.debounce_ms.or(defaults.debounce_ms);
        }
        if defaults.unique && !self.replace && self.debounce_ms.is_none() {
            self.unique = self.unique.or(Some(true));
        }
        self.budget = self.budget.take().or_else(|| defaults.budget.map(Box::new));
        if self.why_uncached().is_none() {
            self.cache_ms = self.cache_ms.or(defaults.cache_ms);
        }
    }

    /// Why it can't have a cache time.
    pub(crate) fn why_uncached(&self) -> Option<&'static str> {
        quorla_api::why_uncached(self.key_or_workspace().is_some(), self.tty.is_some(), self.restart)
    }
}
