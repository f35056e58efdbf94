//! The stateless checks of a specification, which the proposer runs and apply runs again.
//!
//! They are pure functions of one value, and ensure that nothing unbounded enters the ledger.

use std::collections::BTreeMap;

use quorla_api::program::check::{self as program, ProgramFault, Quantity};
use serde::{Deserialize, Serialize};

use super::{Backoff, Constraint, JobSpec, LabelRule, Program};
use crate::{
    limits::{AFTER_MAX, INPUT_PARTS_MAX, Limit},
    units::to_u64,
};

/// Why a specification is refused, whatever the state of the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SpecFault {
    /// Over a named bound.
    TooMuch {
        /// The bound.
        limit: Limit,
        /// What was asked for.
        actual: u64,
    },
    /// There is no program to run.
    CommandIsEmpty,
    /// A job needs at least one slot.
    SlotsAreZero,
    /// A retry policy allows at least one attempt.
    AttemptsAreZero,
    /// The kill signal is zero.
    SignalIsZero,
    /// A name is empty or has a character other than letters, digits, `.`, `_`, `-`, `/`, `:` and blank.
    NameIsInvalid(String),
    /// A label or variable name is empty, or has `=` or a NUL in it.
    KeyIsInvalid(String),
    /// An argument, value or path has a NUL byte in it.
    HasNul,
    /// The working directory is not an absolute path.
    PathIsRelative(String),
    /// A variable that only the agent sets.
    VariableIsReserved(String),
    /// An array has no tasks, or its first index is above its last.
    TasksAreEmpty,
    /// An array must let at least one task run.
    RunningIsZero,
    /// Below the minimum that any job needs.
    TooLittle {
        /// What is bounded.
        limit: Limit,
        /// The least.
        least: u64,
        /// What was asked for.
        actual: u64,
    },
    /// The user to run as is empty or holds a NUL byte.
    UserIsInvalid(String),
    /// A label that only nodes themselves set.
    LabelIsReserved(String),
    /// A label that is both set and removed in one request.
    LabelIsAmbiguous(String),
    /// A constraint names this function, but the job is not a valid call. A call names one function, and its command is
    /// only that name.
    FunctionIsInvalid(String),
    /// The key of a job is empty, longer than [`crate::limits::KEY_BYTES_MAX`], or has a control character.
    JobKeyIsInvalid(String),
    /// A rate or limit of a queue is zero, or too high.
    QueueLimitsAreInvalid,
    /// A job waits for too many others, or for a task. Steps can't wait for any.
    AfterIsInvalid,
    /// An array can't have `notify`.
    ArrayNotifies,
    /// A job has too many secrets, or an invalid name among them.
    SecretsAreInvalid,
    /// The URL in `notify` is malformed, or too long.
    NotifyIsInvalid,
    /// A terminal has invalid settings, or belongs to an array or a step.
    TtyIsInvalid,
    /// Any other fault, with a message that names it.
    Invalid(String),
}

impl JobSpec {
    /// Checks every bound.
    ///
    /// # Errors
    /// The first fault found.
    pub fn check(&self) -> Result<(), SpecFault> {
        name(&self.name)?;
        name(&self.queue)?;
        within(Limit::Priority, u64::from(self.priority))?;
        // The order decides which fault a refusal names, so it is the same in every version.
        let Program { command, env, working_directory, stdin, options } = &self.program;
        if !command.is_empty() || options.image.is_none() {
            program::command(command)?;
        }
        program::env(env)?;
        program::working_directory(working_directory.as_deref())?;
        quorla_api::check_job_secrets(&self.secrets, env).map_err(|_| SpecFault::SecretsAreInvalid)?;
        program::stdin(stdin)?;
        self.check_shared_input()?;
        self.check_demand()?;
        options.check()?;
        options.check_beside(working_directory.as_deref(), stdin)?;
        self.check_retry()?;
        self.check_spans()?;
        if self.kill.signal == 0 {
            return Err(SpecFault::SignalIsZero);
        }
        within(Limit::Signal, u64::from(self.kill.signal))?;
        within(Limit::OutputTailBytes, u64::from(self.output_tail_bytes))?;
        self.key.as_ref().map_or(Ok(()), |key| crate::key::check(key))?;
        if self.after.len() > AFTER_MAX || self.after.iter().any(|after| after.job.of_task().is_some()) {
            return Err(SpecFault::AfterIsInvalid);
        }
        if self.notify.as_ref().is_some_and(|url| quorla_api::notify_receiver(url).is_err()) {
            return Err(SpecFault::NotifyIsInvalid);
        }
        self.notifies().map_or(Ok(()), quorla_api::Notify::check).map_err(|error| SpecFault::Invalid(error.message))?;
        self.budget.as_ref().and_then(|budget| budget.fault()).map_or(Ok(()), |why| Err(SpecFault::Invalid(why)))?;
        if self.tty.as_ref().is_some_and(|tty| tty.check().is_err()) {
            return Err(SpecFault::TtyIsInvalid);
        }
        if self.key.is_some() && options.workspace.is_some() {
            return Err(SpecFault::Invalid(quorla_api::KEY_AND_WORKSPACE.to_owned()));
        }
        if self.debounce_ms.is_some() && self.key_or_workspace().is_none() {
            return Err(SpecFault::Invalid("it is debounced, and has no key".to_owned()));
        }
        if self.replace && self.key_or_workspace().is_none() {
            return Err(SpecFault::Invalid("it has `replace`, and no key".to_owned()));
        }
        if self.is_unique() && (self.replace || self.debounce_ms.is_some()) {
            return Err(SpecFault::Invalid(quorla_api::UNIQUE_AND_REPLACE.to_owned()));
        }
        quorla_api::context_fault(&self.context).map_or(Ok(()), |why| Err(SpecFault::Invalid(why)))?;
        within(Limit::SpanMs, self.debounce_ms.unwrap_or(0))?;
        within(Limit::SpanMs, self.cache_ms.unwrap_or(0))?;
        if let Some(why) = self.why_uncached().filter(|_| self.cache_ms.is_some_and(|ms| ms > 0)) {
            return Err(SpecFault::Invalid(why.to_owned()));
        }
        labels(&self.labels)
    }

    fn check_shared_input(&self) -> Result<(), SpecFault> {
        let Some(shared) = &self.shared_input else { return Ok(()) };
        if !self.demand.is_model_request() || shared.parts.len() > INPUT_PARTS_MAX {
            return Err(SpecFault::Invalid(format!("only a prompt is stored in parts, at most {INPUT_PARTS_MAX}")));
        }
        within(Limit::StdinBytes, u64::from(shared.bytes) + to_u64(self.program.stdin.len()))
    }

    fn check_demand(&self) -> Result<(), SpecFault> {
        if self.demand.resources.slots == 0 {
            return Err(SpecFault::SlotsAreZero);
        }
        within(Limit::Slots, u64::from(self.demand.resources.slots))?;
        within(Limit::Constraints, to_u64(self.demand.constraints.len()))?;
        self.demand.constraints.iter().try_for_each(constraint)?;
        self.check_function()?;
        // Different demands stay in memory, up to `DEMANDS_MAX` of them.
        within(Limit::ConstraintBytes, self.demand.constraints.iter().map(constraint_bytes).sum())
    }

    fn check_retry(&self) -> Result<(), SpecFault> {
        if self.retry.attempts_max == 0 {
            return Err(SpecFault::AttemptsAreZero);
        }
        within(Limit::Attempts, u64::from(self.retry.attempts_max))?;
        within(Limit::JitterPercent, u64::from(self.retry.jitter_percent))?;
        within(Limit::RetryableExitCodes, to_u64(self.retry.retryable_exit_codes.len()))
    }

    fn check_spans(&self) -> Result<(), SpecFault> {
        let (base_ms, max_ms) = match self.retry.backoff {
            Backoff::Fixed { delay_ms } => (delay_ms, delay_ms),
            Backoff::Exponential { base_ms, delay_ms_max } => (base_ms, delay_ms_max),
        };
        let timeouts = [self.timeouts.queue_ms, self.timeouts.attempt_ms, self.timeouts.job_ms];
        let spans = [Some(base_ms), Some(max_ms), Some(self.kill.grace.0)];
        timeouts.into_iter().chain(spans).flatten().try_for_each(|span| within(Limit::SpanMs, span))
    }
}

impl From<ProgramFault> for SpecFault {
    fn from(fault: ProgramFault) -> Self {
        match fault {
            ProgramFault::TooMuch { quantity, actual } => Self::TooMuch { limit: limit(quantity), actual },
            ProgramFault::TooLittle { quantity, actual } => {
                Self::TooLittle { limit: limit(quantity), least: *quantity.range().start(), actual }
            }
            ProgramFault::CommandIsEmpty => Self::CommandIsEmpty,
            ProgramFault::HasNul(_) => Self::HasNul,
            ProgramFault::VariableIsInvalid(name) => Self::KeyIsInvalid(name),
            ProgramFault::VariableIsReserved(name) => Self::VariableIsReserved(name),
            ProgramFault::DirectoryIsRelative(path) => Self::PathIsRelative(path),
            ProgramFault::UserIsInvalid(user) => Self::UserIsInvalid(user),
            ProgramFault::FilesAreInvalid(why) => Self::Invalid(why),
            ProgramFault::SandboxIsInvalid(why) => Self::Invalid(why.to_owned()),
        }
    }
}

const fn limit(quantity: Quantity) -> Limit {
    match quantity {
        Quantity::CommandWords => Limit::Arguments,
        Quantity::CommandBytes => Limit::ArgumentBytes,
        Quantity::EnvVariables => Limit::EnvVars,
        Quantity::EnvBytes => Limit::EnvBytes,
        Quantity::DirectoryBytes => Limit::PathBytes,
        Quantity::StdinBytes => Limit::StdinBytes,
        Quantity::CpuMilli => Limit::CpuLimitMilli,
        Quantity::MemoryBytes => Limit::MemoryLimitBytes,
        Quantity::Processes => Limit::ProcessesLimit,
        Quantity::OpenFiles => Limit::OpenFilesLimit,
        Quantity::FileBytes => Limit::FileLimitBytes,
        Quantity::CoreBytes => Limit::CoreLimitBytes,
        Quantity::UserBytes => Limit::UserBytes,
    }
}

/// Checks the labels of a job or a node.
///
/// # Errors
/// The first fault found.
pub fn labels(labels: &BTreeMap<String, String>) -> Result<(), SpecFault> {
    within(Limit::Labels, to_u64(labels.len()))?;
    each_label(labels)
}

/// Checks the names and values of labels, and not their number.
pub(crate) fn each_label(labels: &BTreeMap<String, String>) -> Result<(), SpecFault> {
    for (label, value) in labels {
        key(label)?;
        no_nul(value)?;
        within(Limit::LabelBytes, to_u64(label.len()))?;
        within(Limit::LabelBytes, to_u64(value.len()))?;
    }
    Ok(())
}

/// Checks the name of a job, a queue or a node.
///
/// # Errors
/// The first fault found.
pub fn name(name: &str) -> Result<(), SpecFault> {
    within(Limit::NameBytes, to_u64(name.len()))?;
    let allowed = |c: char| c.is_alphanumeric() || "._-/: ".contains(c);
    if name.is_empty() || !name.chars().all(allowed) {
        return Err(SpecFault::NameIsInvalid(name.to_owned()));
    }
    Ok(())
}

/// Checks a quantity against its bound.
///
/// # Errors
/// [`SpecFault::TooMuch`] with the bound's name.
pub const fn within(limit: Limit, actual: u64) -> Result<(), SpecFault> {
    if actual > limit.max() { Err(SpecFault::TooMuch { limit, actual }) } else { Ok(()) }
}

/// Checks a quantity, if one is set, against both its bounds.
pub(crate) fn between(limit: Limit, least: u64, actual: Option<u64>) -> Result<(), SpecFault> {
    match actual {
        Some(actual) if actual < least => Err(SpecFault::TooLittle { limit, least, actual }),
        actual => within(limit, actual.unwrap_or(0)),
    }
}

fn constraint(constraint: &Constraint) -> Result<(), SpecFault> {
    key(&constraint.label)?;
    within(Limit::LabelBytes, to_u64(constraint.label.len()))?;
    let values = values(constraint);
    within(Limit::ConstraintValues, to_u64(values.len()))?;
    values.iter().try_for_each(|value| within(Limit::LabelBytes, to_u64(value.len())))
}

fn constraint_bytes(constraint: &Constraint) -> u64 {
    to_u64(constraint.label.len()) + values(constraint).iter().map(|value| to_u64(value.len())).sum::<u64>()
}

fn values(constraint: &Constraint) -> &[String] {
    match &constraint.rule {
        LabelRule::Equals(value) | LabelRule::NotEquals(value) => std::slice::from_ref(value),
        LabelRule::In(values) => values,
        LabelRule::Exists => &[],
    }
}

fn key(key: &str) -> Result<(), SpecFault> {
    if key.is_empty() || key.contains(['=', '\0']) { Err(SpecFault::KeyIsInvalid(key.to_owned())) } else { Ok(()) }
}

pub(crate) fn no_nul(text: &str) -> Result<(), SpecFault> {
    if text.contains('\0') { Err(SpecFault::HasNul) } else { Ok(()) }
}
