//! Checks a job request against its limits. The error names the first limit that is exceeded.

use super::program::ProgramOptions;
use super::program::check::{self as program, ProgramFault};
use super::{Backoff, Constraint, Function, JobRequest, LabelRule, context_fault};
use crate::cost::Budget;
use crate::limits::{
    ATTEMPTS_MAX, CONSTRAINT_BYTES_MAX, CONSTRAINT_VALUES_MAX, CONSTRAINTS_MAX, FUNCTION_LABEL_PREFIX,
    IDEMPOTENCY_KEY_BYTES_MAX, JITTER_PERCENT_MAX, LABEL_NAME_BYTES_MAX, LABEL_VALUE_BYTES_MAX, LABELS_MAX,
    NAME_BYTES_MAX, OUTPUT_TAIL_BYTES_MAX, PRIORITY_MAX, QUEUE_BYTES_MAX, RETRYABLE_EXIT_CODES_MAX, SLOTS_MAX,
    SPAN_MS_MAX, WORD_BYTES_MAX,
};
use crate::refusal::{ErrorBody, ErrorCode};

/// Only the node that runs the job may set variables with this prefix.
pub(super) const RESERVED_PREFIX: &str = "QUORLA";
/// The characters allowed in a name besides letters and digits.
const NAME_MARKS: &str = "._-/: ";
/// 2001 in milliseconds since 1970. A time in seconds is less, until the year 32971.
const START_MS_MIN: u64 = 978_307_200_000;

type JobCheckResult = Result<(), ErrorBody>;

impl JobRequest {
    /// Checks every bound that needs no server.
    ///
    /// # Errors
    /// The refusal that the server would give: `invalid_request` or `limit_exceeded`.
    pub fn check(&self) -> JobCheckResult {
        self.check_tty()?;
        self.check_program()?;
        self.check_sandbox()?;
        self.check_names()?;
        self.check_secrets()?;
        self.check_labels()?;
        self.check_demand()?;
        self.check_policy()?;
        self.check_start()?;
        self.check_counted()?;
        self.check_restart()?;
        self.check_key()?;
        self.check_workspace()?;
        self.check_after()?;
        self.check_notify()?;
        if let Some(fault) = context_fault(&self.context) {
            return Err(invalid(fault, "Name each value, and pass larger data in the input."));
        }
        if let Some(fault) = self.budget.as_deref().and_then(Budget::fault) {
            return Err(invalid(fault, "For example: 5, 5/day or 100/month:wait"));
        }
        at_most_u64("kill_grace_ms", self.kill_grace_ms, SPAN_MS_MAX)?;
        at_most_u64("output_tail_bytes", self.output_tail_bytes.into(), OUTPUT_TAIL_BYTES_MAX.into())
    }

    /// Checks that Linux can pass each word and variable to a program.
    ///
    /// # Errors
    /// `limit_exceeded`.
    pub fn check_words(&self) -> Result<(), ErrorBody> {
        let words = self.command.iter().map(|word| ("bytes of one word of the command", word.len()));
        let variables =
            self.env.iter().map(|(name, value)| ("bytes of one env variable", name.len() + 1 + value.len()));
        let is_long = |what: &(&str, usize)| what.1 > WORD_BYTES_MAX;
        match words.chain(variables).find(is_long) {
            None => Ok(()),
            Some((what, bytes)) => at_most(what, bytes, WORD_BYTES_MAX)
                .map_err(|refusal| refusal.hint("Pass longer data as standard input, or in a file.")),
        }
    }

    /// Checks names and limits of counted resources.
    ///
    /// # Errors
    /// `invalid_request`.
    pub fn check_counted(&self) -> Result<(), ErrorBody> {
        self.counted_resources.check().map_err(|error| invalid(error.to_string(), "For example: {\"gpu\": 1}"))
    }

    /// Checks that the start time is in milliseconds: in seconds, it would have passed long ago. 0 means at once.
    ///
    /// # Errors
    /// `invalid_request`.
    pub fn check_start(&self) -> Result<(), ErrorBody> {
        match self.not_before_ms {
            Some(ms @ 1..START_MS_MIN) => Err(invalid(
                format!("not_before_ms is {ms}, which is a time before 2001"),
                "Write it in milliseconds since 1970, not in seconds.",
            )),
            _ => Ok(()),
        }
    }

    fn check_program(&self) -> JobCheckResult {
        let options = ProgramOptions { isolation: Some(self.isolation()), ..ProgramOptions::of(self) };
        match &self.function {
            Some(function) => self.check_function(function, &options)?,
            None if self.command.is_empty() && self.image.is_some() => {}
            None => program::command(&self.command).map_err(ProgramFault::refusal)?,
        }
        self.check_words()?;
        program::env(&self.env)
            .and_then(|()| program::working_directory(self.working_directory.as_deref()))
            .and_then(|()| program::stdin(&self.stdin))
            .and_then(|()| options.check())
            .and_then(|()| options.check_beside(self.working_directory.as_deref(), &self.stdin))
            .map_err(ProgramFault::refusal)
    }

    /// A function runs inside its worker's process, so it can't have process settings of its own.
    fn check_function(&self, function: &Function, options: &ProgramOptions) -> JobCheckResult {
        if !self.command.is_empty() {
            return Err(invalid("it has a command and a function", "Leave one of them out."));
        }
        if let Some(fault) = function.fault() {
            return Err(invalid(fault, "Use the name that its workers register."));
        }
        let of_a_process = [
            ("env", !self.env.is_empty()),
            ("working_directory", self.working_directory.is_some()),
            ("resources.cpu_milli", self.resources.cpu_milli != 0),
            ("resources.memory_bytes", self.resources.memory_bytes != 0),
            ("counted_resources", !self.counted_resources.is_empty()),
        ];
        let given = of_a_process.into_iter().find_map(|(field, is_given)| is_given.then_some(field));
        match given.or_else(|| options.only_for_commands()) {
            Some(field) => {
                let message = format!("{field} is only for commands, and this job is a function");
                Err(invalid(message, "Leave it out: a function runs within its worker, and gets only its input."))
            }
            None => Ok(()),
        }
    }

    fn check_names(&self) -> JobCheckResult {
        if let Some(name) = &self.name {
            at_most("name bytes", name.len(), NAME_BYTES_MAX)?;
            check_name("name", name)?;
        }
        at_most("queue bytes", self.queue.len(), QUEUE_BYTES_MAX)?;
        check_name("queue", &self.queue)?;
        if self.idempotency_key.as_deref() == Some("") {
            return Err(invalid("idempotency_key is empty", "Leave it out, or use a unique text, such as a UUID."));
        }
        let key_bytes = self.idempotency_key.as_deref().map_or(0, str::len);
        at_most("idempotency_key bytes", key_bytes, IDEMPOTENCY_KEY_BYTES_MAX)
    }

    fn check_labels(&self) -> JobCheckResult {
        at_most("labels", self.labels.len(), LABELS_MAX)?;
        for (name, value) in &self.labels {
            check_label_name(name)?;
            if value.contains('\0') {
                return Err(holds_nul("labels"));
            }
            at_most("label value bytes", value.len(), LABEL_VALUE_BYTES_MAX)?;
        }
        Ok(())
    }

    fn check_demand(&self) -> JobCheckResult {
        at_most_u64("resources.slots", self.resources.slots.into(), SLOTS_MAX.into())?;
        if self.resources.slots == 0 {
            return Err(invalid("resources.slots is 0", "A job occupies at least one slot."));
        }
        let implied = self.limits.constraints() + usize::from(self.run_as.is_some()) + usize::from(self.is_sandboxed());
        at_most("constraints, with those that limits imply", self.constraints.len() + implied, CONSTRAINTS_MAX)?;
        self.constraints.iter().try_for_each(check_constraint)?;
        at_most("constraint bytes", self.constraints.iter().map(constraint_bytes).sum(), CONSTRAINT_BYTES_MAX)
    }

    fn check_policy(&self) -> JobCheckResult {
        at_most_u64("priority", self.priority.into(), PRIORITY_MAX.into())?;
        at_most_u64("retry.attempts_max", self.retry.attempts_max.into(), ATTEMPTS_MAX.into())?;
        if self.retry.attempts_max == 0 {
            return Err(invalid("retry.attempts_max is 0", "A job has at least one attempt."));
        }
        at_most_u64("retry.jitter_percent", self.retry.jitter_percent.into(), JITTER_PERCENT_MAX.into())?;
        at_most("retry.retryable_exit_codes", self.retry.retryable_exit_codes.len(), RETRYABLE_EXIT_CODES_MAX)?;
        match self.retry.backoff {
            Backoff::Fixed { delay_ms } => at_most_u64("retry.backoff.delay_ms", delay_ms, SPAN_MS_MAX)?,
            Backoff::Exponential { base_ms, delay_ms_max } => {
                at_most_u64("retry.backoff.base_ms", base_ms, SPAN_MS_MAX)?;
                at_most_u64("retry.backoff.delay_ms_max", delay_ms_max, SPAN_MS_MAX)?;
            }
        }
        let timeouts = [
            ("timeouts.queue_ms", self.timeouts.queue_ms),
            ("timeouts.attempt_ms", self.timeouts.attempt_ms),
            ("timeouts.job_ms", self.timeouts.job_ms),
        ];
        timeouts.into_iter().try_for_each(|(name, ms)| at_most_u64(name, ms.unwrap_or(0), SPAN_MS_MAX))
    }
}

fn check_name(what: &str, name: &str) -> JobCheckResult {
    if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || NAME_MARKS.contains(c)) {
        let hint = "A name must not be empty, and may contain letters, digits, spaces and . _ - / :";
        return Err(invalid(format!("the {what} {name:?} is not a valid name"), hint));
    }
    Ok(())
}

/// Checks the name of a label or an environment variable.
pub(super) fn check_key(what: &str, key: &str) -> JobCheckResult {
    if is_key(key) { Ok(()) } else { Err(invalid_key(what, key)) }
}

pub(super) fn is_key(key: &str) -> bool {
    !key.is_empty() && !key.contains(['=', '\0'])
}

pub(super) fn invalid_key(what: &str, key: &str) -> ErrorBody {
    invalid(format!("{what} {key:?} has no valid name"), "A name must not be empty or contain `=`.")
}

fn check_label_name(name: &str) -> JobCheckResult {
    check_key("the label", name)?;
    at_most("label name bytes", name.len(), LABEL_NAME_BYTES_MAX)
}

fn check_constraint(constraint: &Constraint) -> JobCheckResult {
    check_label_name(&constraint.label)?;
    if constraint.label.starts_with(FUNCTION_LABEL_PREFIX) {
        let message = format!("the label {:?} is reserved for the functions of workers", constraint.label);
        return Err(invalid(message, "Name the function instead: \"function\": {\"name\": \"resize\"}"));
    }
    let values = values(constraint);
    at_most("constraint values", values.len(), CONSTRAINT_VALUES_MAX)?;
    values.iter().try_for_each(|value| at_most("constraint value bytes", value.len(), LABEL_VALUE_BYTES_MAX))
}

fn constraint_bytes(constraint: &Constraint) -> usize {
    constraint.label.len() + values(constraint).iter().map(String::len).sum::<usize>()
}

fn values(constraint: &Constraint) -> &[String] {
    match &constraint.rule {
        LabelRule::Exists => &[],
        LabelRule::Equals(value) | LabelRule::NotEquals(value) => std::slice::from_ref(value),
        LabelRule::In(values) => values,
    }
}

pub(super) fn holds_nul(what: &str) -> ErrorBody {
    invalid(format!("{what} holds a NUL byte"), "Linux can't pass it to a program.")
}

pub(super) fn widen(number: usize) -> u64 {
    u64::try_from(number).unwrap_or(u64::MAX)
}

pub(super) fn at_most(name: &str, actual: usize, bound: usize) -> JobCheckResult {
    at_most_u64(name, widen(actual), widen(bound))
}

pub(super) fn at_most_u64(name: &str, actual: u64, bound: u64) -> JobCheckResult {
    if actual <= bound { Ok(()) } else { Err(too_much(name, actual, bound)) }
}

pub(super) fn too_much(name: &str, actual: u64, bound: u64) -> ErrorBody {
    let message = format!("submit a job: {name} is {actual}, the limit is {bound}");
    ErrorBody::new(ErrorCode::LimitExceeded, message).hint(format!("Reduce {name} to {bound} or less."))
}

pub(super) fn invalid(message: impl std::fmt::Display, hint: &str) -> ErrorBody {
    ErrorBody::new(ErrorCode::InvalidRequest, format!("submit a job: {message}")).hint(hint)
}

#[cfg(test)]
mod tests {
    use super::{
        ATTEMPTS_MAX, ErrorCode, Function, IDEMPOTENCY_KEY_BYTES_MAX, JobRequest, LABELS_MAX, OUTPUT_TAIL_BYTES_MAX,
        SLOTS_MAX, WORD_BYTES_MAX,
    };
    use crate::limits::{COMMAND_WORDS_MAX, STDIN_BYTES_MAX};

    fn check(code: ErrorCode, named: &str, change: impl FnOnce(&mut JobRequest)) {
        let mut job = JobRequest::new(["true"]);
        change(&mut job);
        let refusal = job.check().unwrap_err();
        assert_eq!(refusal.code, code, "{named}");
        assert!(refusal.message.contains(named), "{} does not name {named}", refusal.message);
    }

    #[test]
    fn what_exceeds_a_bound_is_refused_with_its_name() {
        let limit = ErrorCode::LimitExceeded;
        check(limit, "stdin bytes", |job| job.stdin = vec![0; STDIN_BYTES_MAX + 1].into());
        check(limit, "labels", |job| job.labels = (0..=LABELS_MAX).map(|n| (n.to_string(), String::new())).collect());
        check(limit, "command words", |job| job.command = vec!["a".into(); COMMAND_WORDS_MAX + 1]);
        check(limit, "one word", |job| job.command.push("x".repeat(WORD_BYTES_MAX + 1)));
        check(limit, "one env variable", |job| drop(job.env.insert("A".into(), "x".repeat(WORD_BYTES_MAX - 1))));
        check(limit, "resources.slots", |job| job.resources.slots = SLOTS_MAX + 1);
        check(limit, "priority", |job| job.priority = 101);
        check(limit, "retry.attempts_max", |job| job.retry.attempts_max = ATTEMPTS_MAX + 1);
        check(limit, "output_tail_bytes", |job| job.output_tail_bytes = OUTPUT_TAIL_BYTES_MAX + 1);
        check(limit, "idempotency_key", |job| job.idempotency_key = Some("k".repeat(IDEMPOTENCY_KEY_BYTES_MAX + 1)));
        check(limit, "limits.memory_bytes", |job| job.limits.memory_bytes = Some(4_096));
        check(limit, "limits.cpu_milli", |job| job.limits.cpu_milli = Some(9));
        check(limit, "limits.open_files", |job| job.limits.open_files = Some(u32::MAX));
        check(limit, "limits imply", |job| {
            job.limits.processes = Some(1);
            job.constraints = vec!["a exists".parse().unwrap(); 16];
        });
        check(limit, "run_as bytes", |job| job.run_as = Some("u".repeat(65)));
        check(limit, "timeouts.job_ms", |job| job.timeouts.job_ms = Some(u64::MAX));
    }

    #[test]
    fn what_can_never_run_is_refused() {
        let invalid = ErrorCode::InvalidRequest;
        check(invalid, "command", |job| job.command.clear());
        check(invalid, "NUL", |job| job.command.push("a\0b".into()));
        check(invalid, "working directory", |job| job.working_directory = Some("here".into()));
        check(invalid, "attempts_max", |job| job.retry.attempts_max = 0);
        check(invalid, "\"A=B\"", |job| drop(job.env.insert("A=B".into(), "c".into())));
        check(invalid, "QUORLA_NODE", |job| drop(job.env.insert("QUORLA_NODE".into(), "n1".into())));
        check(invalid, "\"a=b\"", |job| drop(job.labels.insert("a=b".into(), String::new())));
        check(invalid, "resources.slots", |job| job.resources.slots = 0);
        check(invalid, "run_as", |job| job.run_as = Some(String::new()));
        check(invalid, "idempotency_key", |job| job.idempotency_key = Some(String::new()));
        check(invalid, "name \"a;b\"", |job| job.name = Some("a;b".into()));
        check(invalid, "queue \"\"", |job| job.queue.clear());
        let label = "quorla.function.resize";
        check(invalid, label, |job| job.constraints = vec![format!("{label} exists").parse().unwrap()]);
    }

    #[test]
    fn a_function_has_a_name_and_nothing_of_a_process() {
        assert_eq!(JobRequest::call("re.size-2_b", &1).unwrap().version("1.4").check(), Ok(()));
        let invalid = ErrorCode::InvalidRequest;
        let check = |named: &str, change: fn(&mut JobRequest)| {
            check(invalid, named, |job| {
                *job = JobRequest::call("resize", &1).unwrap();
                change(job);
            });
        };
        check("a command and a function", |job| job.command = vec!["true".into()]);
        check("\"re size\" is not a name", |job| job.function = Some("re size".into()));
        check("\"\" is not a version", |job| job.function = Some(Function::named("resize").version("")));
        check("is not a name", |job| job.function = Some("r".repeat(129).into()));
        check("env is only for commands", |job| drop(job.env.insert("A".into(), "b".into())));
        check("working_directory", |job| job.working_directory = Some("/srv".into()));
        check("limits", |job| job.limits.open_files = Some(9));
        check("run_as", |job| job.run_as = Some("web".into()));
        check("resources.cpu_milli", |job| job.resources.cpu_milli = 1);
        check("resources.memory_bytes", |job| job.resources.memory_bytes = 1);
        check("resources.slots is 0", |job| job.resources.slots = 0);
    }

    #[test]
    fn a_plain_job_is_within_every_bound() {
        assert_eq!(JobRequest::new(["true"]).name("two words").queue("a queue").check(), Ok(()));
    }

    #[test]
    fn a_start_time_in_seconds_is_refused() {
        let at = |ms| JobRequest { not_before_ms: Some(ms), ..JobRequest::new(["true"]) }.check();
        for ms in [0, 978_307_200_000, 1_798_000_000_000] {
            assert_eq!(at(ms), Ok(()), "{ms}");
        }
        for ms in [1, 1_798_000_000] {
            assert!(at(ms).unwrap_err().message.contains("not_before_ms"), "{ms}");
        }
    }
}
