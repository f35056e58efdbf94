//! The flags that describe a job, shared by `run`, `submit` and, where they fit a function, `call`.

use std::cmp::Ordering;

use clap::{Args, ValueEnum};
use quorla_client::{Backoff, Constraint, CountedResources, JobRequest, KillSignal, Restart};

use super::duration::{bytes, cpu_milli, label, memory_bytes, span_ms, variable};
use super::here;
use super::limits::LimitFlags;
use crate::fault::Fault;
use crate::number::{between, whole};
use crate::output::span;

/// Default of `--backoff-max`.
const BACKOFF_MS_MAX_DEFAULT: u64 = 60_000;

/// All flags of a job that runs a command.
#[derive(Debug, Args)]
pub(crate) struct RequestFlags {
    #[command(flatten)]
    pub(super) terms: TermFlags,
    /// Set an environment variable of the job; repeatable
    #[arg(short, long, value_name = "NAME=VALUE", value_parser = variable)]
    env: Vec<(String, String)>,
    /// Set an environment variable to the value of a secret, which is masked in the output; repeatable
    #[arg(long, value_name = "VARIABLE=NAME", value_parser = secret)]
    secret: Vec<(String, String)>,
    /// Working directory, which must exist on the node; -C . is the current one [default: a new, empty directory, which
    /// is deleted with all its files after the attempt; for a program with a relative path, such as ./hello.sh, the
    /// current directory]
    #[arg(short = 'C', long, value_name = "PATH")]
    working_directory: Option<String>,
    /// CPUs to reserve: 2, 0.5, 250m
    #[arg(long, value_parser = cpu_milli)]
    cpu: Option<u32>,
    /// Memory to reserve: 512MiB
    #[arg(long, value_parser = memory_bytes, value_name = "SIZE")]
    memory: Option<u64>,
    /// Slots to reserve; a node has 4 per core unless configured otherwise [default: 1]
    #[arg(long, value_parser = whole::<u32>)]
    slots: Option<u32>,
    /// GPUs and other counted resources to reserve: gpu=1; in JSON, `counted_resources`; repeatable
    #[arg(long, value_name = "NAME=N")]
    resource: Vec<CountedResources>,
    /// How much of the end of each output stream is recorded with the job [default: 8KiB; 64KiB for the result of a function]
    #[arg(long, value_parser = bytes, value_name = "SIZE")]
    output_tail: Option<u64>,
    #[command(flatten)]
    limits: LimitFlags,
    #[command(flatten)]
    patience: PatienceFlags,
    /// Signal that asks the job to stop
    #[arg(long, value_enum, default_value_t = SignalName::Term, value_name = "SIGNAL")]
    kill_signal: SignalName,
    /// Time between that signal and SIGKILL
    #[arg(long, value_parser = span_ms, default_value = "10s", value_name = "DURATION")]
    kill_grace: u64,
}

/// Flags of every job, whether it runs a command or a function.
#[derive(Debug, Args)]
#[command(next_help_heading = "Job")]
pub(super) struct TermFlags {
    /// Name of the job [default: that of the program or function]
    #[arg(short, long)]
    name: Option<String>,
    /// Queue that the job waits in
    #[arg(short, long, default_value = "default")]
    queue: String,
    /// Priority in the queue, from 0 (last) to 100 (first)
    #[arg(short, long, default_value_t = 50, value_parser = between::<u8>(0, 100))]
    priority: u8,
    /// Run only where the labels match: zone=a, zone!=a, 'zone in (a, b)', 'gpu exists'; repeatable
    #[arg(long, value_name = "CONDITION")]
    constraint: Vec<Constraint>,
    /// Key, such as a customer: jobs of the queue with the same key run one at a time, in their order
    #[arg(long, value_name = "KEY", value_parser = key())]
    key: Option<String>,
    /// Label to find the job by; repeatable
    #[arg(short, long, value_name = "NAME=VALUE", value_parser = label)]
    label: Vec<(String, String)>,
    /// Post the end of the job to this URL, whose host must be in notify.hosts of the nodes; not for arrays
    #[arg(long, value_name = "URL")]
    notify: Option<String>,
    /// Idempotency key: the same job with the same key is submitted only once
    #[arg(long, value_name = "KEY", value_parser = key())]
    pub(super) idempotency_key: Option<String>,
}

/// Flags for retries, timeouts and delays.
#[derive(Debug, Args)]
#[command(next_help_heading = "Retries and timeouts")]
pub(super) struct PatienceFlags {
    /// Maximum number of attempts
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = whole::<u32>)]
    attempts: u32,
    /// Delay before the second attempt; it doubles each time
    #[arg(long, value_parser = span_ms, default_value = "1s", value_name = "DURATION")]
    backoff: u64,
    /// Maximum delay; the same value as --backoff keeps the delay constant [default: 1m, or --backoff if that is longer]
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    backoff_max: Option<u64>,
    /// When to run the job again: on-failure, always (a service), or never: it then waits for `quorla job answer` if its node dies
    #[arg(long, value_enum, default_value_t = RestartName::OnFailure, value_name = "WHEN")]
    restart: RestartName,
    /// Retry only after this exit code, as `job run` reports it: 124 for a timeout, 137 for SIGKILL; repeatable
    /// [default: retry after every failure]
    #[arg(long, value_name = "CODE", value_parser = between(0, u8::MAX))]
    retry_on: Vec<u8>,
    /// Maximum duration of one attempt: 90s, 10m
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    attempt_timeout: Option<u64>,
    /// Maximum time in the queue, without delays and waiting for other jobs
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    queue_timeout: Option<u64>,
    /// Maximum duration of the whole job, from the submit
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    job_timeout: Option<u64>,
    /// Start the job only after this time: 10m
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    delay: Option<u64>,
}

/// Signals by their short names.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum SignalName {
    Term,
    Int,
    Hup,
    Quit,
    Usr1,
    Usr2,
    Kill,
}

/// Values of `--restart`.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum RestartName {
    OnFailure,
    Always,
    Never,
}

/// Reads an idempotency key. An empty one is refused: it is probably an unset variable, and would be the same for all
/// requests.
pub(crate) fn key() -> clap::builder::NonEmptyStringValueParser {
    clap::builder::NonEmptyStringValueParser::new()
}

fn secret(text: &str) -> Result<(String, String), String> {
    variable(text).map_err(|_| "write the variable and the name of the secret, such as PGPASSWORD=db".to_owned())
}

impl RequestFlags {
    /// The job with this command and these flags. `now_ms` is the server's time.
    pub(crate) fn request(self, command: Vec<String>, now_ms: u64) -> Result<JobRequest, Fault> {
        self.apply(JobRequest::new(command), now_ms)
    }

    /// Sets the fields of the job from these flags.
    pub(super) fn apply(self, mut job: JobRequest, now_ms: u64) -> Result<JobRequest, Fault> {
        job.env = self.env.into_iter().collect();
        job.secrets = self.secret.into_iter().collect();
        job.working_directory = self.working_directory;
        job.resources.cpu_milli = self.cpu.unwrap_or(job.resources.cpu_milli);
        job.resources.memory_bytes = self.memory.unwrap_or(job.resources.memory_bytes);
        job.resources.slots = self.slots.unwrap_or(job.resources.slots);
        for resource in self.resource {
            job.counted_resources = job.counted_resources.and(resource);
        }
        job.kill_signal = self.kill_signal.into();
        job.kill_grace_ms = self.kill_grace;
        if let Some(bytes) = self.output_tail {
            job.output_tail_bytes =
                u32::try_from(bytes).map_err(|_| Fault::usage("submit a job: --output-tail is at most 64KiB"))?;
        }
        self.limits.apply(&mut job);
        self.terms.apply(&mut job);
        self.patience.apply(&mut job, now_ms)?;
        here::resolve(&mut job);
        Ok(job)
    }

    /// Whether the job has a name or an idempotency key of its own.
    pub(super) const fn is_named(&self) -> bool {
        self.terms.name.is_some() || self.terms.idempotency_key.is_some()
    }

    /// Whether there is a delay, which counts from the cluster's time.
    pub(super) const fn has_delay(&self) -> bool {
        self.patience.delay.is_some()
    }
}

impl TermFlags {
    pub(super) fn apply(self, job: &mut JobRequest) {
        job.name = self.name;
        job.queue = self.queue;
        job.priority = self.priority;
        job.constraints = self.constraint;
        job.key = self.key;
        job.notify = self.notify;
        job.labels = self.label.into_iter().collect();
        job.idempotency_key = self.idempotency_key;
    }
}

impl PatienceFlags {
    pub(super) fn apply(self, job: &mut JobRequest, now_ms: u64) -> Result<(), Fault> {
        job.retry.attempts_max = self.attempts;
        job.restart = self.restart.into();
        job.retry.backoff = backoff(self.backoff, self.backoff_max)?;
        job.retry.retryable_exit_codes = self.retry_on;
        job.timeouts.attempt_ms = self.attempt_timeout;
        job.timeouts.queue_ms = self.queue_timeout;
        job.timeouts.job_ms = self.job_timeout;
        job.not_before_ms = self.delay.map(|delay| now_ms.saturating_add(delay));
        Ok(())
    }
}

/// The backoff from its first and its longest delay.
pub(crate) fn backoff(base_ms: u64, longest_ms: Option<u64>) -> Result<Backoff, Fault> {
    let delay_ms_max = longest_ms.unwrap_or(BACKOFF_MS_MAX_DEFAULT.max(base_ms));
    match base_ms.cmp(&delay_ms_max) {
        Ordering::Less => Ok(Backoff::Exponential { base_ms, delay_ms_max }),
        Ordering::Equal => Ok(Backoff::Fixed { delay_ms: base_ms }),
        Ordering::Greater => {
            let (first, longest) = (span(base_ms), span(delay_ms_max));
            let message = format!("submit a job: --backoff-max {longest} is less than --backoff {first}");
            Err(Fault::usage(message).hint("Raise --backoff-max, or leave it out."))
        }
    }
}

impl From<RestartName> for Restart {
    fn from(name: RestartName) -> Self {
        match name {
            RestartName::OnFailure => Self::OnFailure,
            RestartName::Always => Self::Always,
            RestartName::Never => Self::Never,
        }
    }
}

impl From<SignalName> for KillSignal {
    fn from(name: SignalName) -> Self {
        match name {
            SignalName::Term => Self::Term,
            SignalName::Int => Self::Int,
            SignalName::Hup => Self::Hup,
            SignalName::Quit => Self::Quit,
            SignalName::Usr1 => Self::Usr1,
            SignalName::Usr2 => Self::Usr2,
            SignalName::Kill => Self::Kill,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Backoff, backoff};

    #[test]
    fn a_delay_is_never_shorter_than_asked_for() {
        for (base_ms, longest_ms, expected) in [
            (1_000, None, Backoff::Exponential { base_ms: 1_000, delay_ms_max: 60_000 }),
            (600_000, None, Backoff::Fixed { delay_ms: 600_000 }),
            (5_000, Some(5_000), Backoff::Fixed { delay_ms: 5_000 }),
            (5_000, Some(9_000), Backoff::Exponential { base_ms: 5_000, delay_ms_max: 9_000 }),
        ] {
            assert_eq!(backoff(base_ms, longest_ms).unwrap(), expected);
        }
        assert!(backoff(5_000, Some(4_999)).unwrap_err().message.contains("--backoff-max"));
    }
}
