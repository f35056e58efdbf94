//! The flags that describe a job, shared by `run`, `submit` and, where they fit a function, `call`.

use clap::Args;
use quorla_client::{
    Backoff, CallSetting, Constraint, CountedResources, JobRequest, KillSignal, NotifyFormat, NotifyOn, Restart,
    WorkspaceFiles,
};
use quorla_definitions::value::{RESTARTS, SIGNALS, backoff, bytes, cpu_milli, memory_bytes, span_ms};

use super::here;
use super::limits::LimitFlags;
use super::sandbox::SandboxFlags;
use crate::fault::Fault;
use crate::file::send::FileFlags;
use crate::flag::{key, label, one_of, variable};
use crate::number::{between, whole};
use crate::output::span;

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
    /// Working directory, which must exist on the node; -C . is the current one [default: a new directory with the --files,
    /// which is deleted after the attempt; without --files, for a program with a relative path, such as ./hello.sh, the
    /// current directory]
    #[arg(short = 'C', long, value_name = "PATH", conflicts_with = "files")]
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
    pub(crate) files: FileFlags,
    /// Keep this file or directory of the job, for `quorla file get`; repeatable
    #[arg(long, value_name = "PATH")]
    save: Vec<String>,
    /// Start in the newest version of this named file set, or in the --files if there is none, and save the directory as the
    /// next version; jobs of one workspace run one at a time
    #[arg(long, value_name = "NAME", conflicts_with = "working_directory")]
    workspace: Option<String>,
    /// What --files do if the workspace exists: update lays the changed ones over it, initial leaves it as it is [default:
    /// refuse files that differ from those last given]
    #[arg(long, value_name = "HOW", requires = "workspace", value_parser = one_of(WorkspaceFiles::NAMES))]
    workspace_files: Option<WorkspaceFiles>,
    /// Set OPENAI_BASE_URL and OPENAI_API_KEY, so that the program uses the models of the cluster
    #[arg(long)]
    openai: bool,
    /// Set ANTHROPIC_BASE_URL and ANTHROPIC_API_KEY, so that the program uses the models of the cluster
    #[arg(long)]
    anthropic: bool,
    #[command(flatten)]
    limits: LimitFlags,
    #[command(flatten)]
    sandbox: SandboxFlags,
    #[command(flatten)]
    patience: PatienceFlags,
    /// Signal that asks the job to stop
    #[arg(long, value_parser = one_of(SIGNALS), default_value = "term", value_name = "SIGNAL")]
    kill_signal: KillSignal,
    /// Time between that signal and SIGKILL [default: 10s]
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    kill_grace: Option<u64>,
}

/// Flags of every job, whether it runs a command or a function.
#[derive(Debug, Args)]
#[command(next_help_heading = "Job")]
pub(super) struct TermFlags {
    /// Name of the job [default: that of the program or function]
    #[arg(short, long)]
    name: Option<String>,
    /// Queue that the job waits in [default: that of the function, or default]
    #[arg(short, long)]
    queue: Option<String>,
    /// Priority in the queue, from 0 (last) to 100 (first) [default: 50]
    #[arg(short, long, value_parser = between::<u8>(0, 100))]
    priority: Option<u8>,
    /// Run only where the labels match: zone=a, zone!=a, 'zone in (a, b)', 'gpu exists'; repeatable
    #[arg(long, value_name = "CONDITION", value_parser = crate::flag::constraint)]
    constraint: Vec<Constraint>,
    /// Key, such as a customer: jobs of the queue with the same key run one at a time, in their order
    #[arg(long, value_name = "KEY", value_parser = key())]
    key: Option<String>,
    /// Wait this long before starting, and replace an earlier debounced job with the same queue, name and --key if it
    /// has not started: 5s
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    debounce: Option<u64>,
    /// Cancel the running job with the same queue, name and --key, and take its place
    #[arg(long)]
    replace: bool,
    /// Create no job while an equal one waits or runs, and use that one; with --key, the key says which jobs are equal
    /// [default: that of the function]
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true", value_name = "BOOL")]
    unique: Option<bool>,
    /// Instead of running, reuse the result and files of an identical job that succeeded within this time: 7d
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    cache: Option<u64>,
    /// Run even if a result is cached, and replace the cached result
    #[arg(long)]
    no_cache: bool,
    /// Spending limit of the job, including its steps or tasks: 5, 5/day, 100/month:wait
    #[arg(long, value_name = "BUDGET")]
    budget: Option<quorla_client::Budget>,
    /// Label to find the job by; repeatable
    #[arg(short, long, value_name = "NAME=VALUE", value_parser = label)]
    label: Vec<(String, String)>,
    /// Send an HTTP POST to this URL when the job ends; its host must be in notify.hosts of the nodes; not for arrays
    #[arg(long, value_name = "URL")]
    notify: Option<String>,
    /// Secret that holds the URL, in place of --notify; for pagerduty, the integration key
    #[arg(long, value_name = "SECRET")]
    notify_secret: Option<String>,
    /// Format of notifications [default: slack or discord for their URLs, else json]
    #[arg(long, value_name = "FORMAT", value_parser = one_of(NotifyFormat::NAMES))]
    notify_format: Option<NotifyFormat>,
    /// Events that send a notification, separated by commas [default: end]
    #[arg(long, value_name = "WHAT", value_delimiter = ',', value_parser = one_of(NotifyOn::NAMES))]
    notify_on: Vec<NotifyOn>,
    /// Idempotency key: the same job with the same key is submitted only once
    #[arg(long, value_name = "KEY", value_parser = key())]
    pub(super) idempotency_key: Option<String>,
}

/// Flags for retries, timeouts and delays.
#[derive(Debug, Args)]
#[command(next_help_heading = "Retries and timeouts")]
pub(super) struct PatienceFlags {
    /// Maximum number of attempts [default: that of the function, or 1]
    #[arg(long, value_name = "N", value_parser = whole::<u32>)]
    attempts: Option<u32>,
    /// Delay before the second attempt; it doubles each time [default: 1s]
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    backoff: Option<u64>,
    /// Maximum delay; the same value as --backoff keeps the delay constant [default: 1m, or --backoff if that is longer]
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    backoff_max: Option<u64>,
    /// When to run the job again: on-failure, always (whenever it ends, until it is cancelled), or never: it then waits for
    /// `quorla job answer` if its node dies [default: on-failure]
    #[arg(long, value_parser = one_of(RESTARTS), value_name = "WHEN")]
    restart: Option<Restart>,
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

fn secret(text: &str) -> Result<(String, String), String> {
    variable(text).map_err(|_| "write the variable and the name of the secret, such as PGPASSWORD=db".to_owned())
}

impl RequestFlags {
    /// The job with this command and these flags. `now_ms` is the server's time.
    pub(crate) fn request(self, command: Vec<String>, now_ms: u64) -> Result<JobRequest, Fault> {
        self.apply(JobRequest::new(command), now_ms)
    }

    /// Sets the fields of the job from these flags. Its files are placeholders until [`FileFlags::fill`].
    pub(super) fn apply(self, mut job: JobRequest, now_ms: u64) -> Result<JobRequest, Fault> {
        job.env = self.env.into_iter().collect();
        job.secrets = self.secret.into_iter().collect();
        job.working_directory = self.working_directory;
        job.files = self.files.placeholders();
        job.save = self.save;
        job.workspace = self.workspace;
        job.workspace_files = self.workspace_files;
        job.openai = self.openai;
        job.anthropic = self.anthropic;
        job.resources.cpu_milli = self.cpu.unwrap_or(job.resources.cpu_milli);
        job.resources.memory_bytes = self.memory.unwrap_or(job.resources.memory_bytes);
        job.resources.slots = self.slots.unwrap_or(job.resources.slots);
        for resource in self.resource {
            job.counted_resources = job.counted_resources.and(resource);
        }
        job.kill_signal = self.kill_signal;
        set(&mut job, CallSetting::KillGrace, self.kill_grace, |job| &mut job.kill_grace_ms);
        if let Some(bytes) = self.output_tail {
            job.output_tail_bytes =
                u32::try_from(bytes).map_err(|_| Fault::usage("submit a job: --output-tail is at most 64KiB"))?;
        }
        self.limits.apply(&mut job);
        self.sandbox.apply(&mut job);
        self.terms.apply(&mut job);
        self.patience.apply(&mut job, now_ms)?;
        here::resolve(&mut job);
        Ok(job)
    }

    /// Whether the job has a name or an idempotency key of its own.
    pub(super) const fn is_named(&self) -> bool {
        self.terms.name.is_some() || self.terms.idempotency_key.is_some()
    }

    /// Whether the working directory was given, and is not derived from the program's path.
    pub(super) const fn names_directory(&self) -> bool {
        self.working_directory.is_some()
    }

    /// Whether there is a delay, which counts from the cluster's time.
    pub(super) const fn has_delay(&self) -> bool {
        self.patience.delay.is_some()
    }
}

impl TermFlags {
    pub(super) fn apply(self, job: &mut JobRequest) {
        job.name = self.name;
        set(job, CallSetting::Queue, self.queue, |job| &mut job.queue);
        set(job, CallSetting::Priority, self.priority, |job| &mut job.priority);
        job.debounce_ms = self.debounce;
        job.replace = self.replace;
        job.unique = self.unique;
        job.budget = self.budget.map(Box::new);
        (job.cache_ms, job.no_cache) = (self.cache, self.no_cache);
        job.constraints = self.constraint;
        job.key = self.key;
        job.notify = self.notify;
        job.notify_secret = self.notify_secret;
        job.notify_format = self.notify_format;
        job.notify_on = self.notify_on.into_iter().collect();
        job.labels = self.label.into_iter().collect();
        job.idempotency_key = self.idempotency_key;
    }
}

impl PatienceFlags {
    pub(super) fn apply(self, job: &mut JobRequest, now_ms: u64) -> Result<(), Fault> {
        set(job, CallSetting::Attempts, self.attempts, |job| &mut job.retry.attempts_max);
        set(job, CallSetting::Restart, self.restart, |job| &mut job.restart);
        let (Backoff::Exponential { base_ms, .. } | Backoff::Fixed { delay_ms: base_ms }) = Backoff::default();
        let first = self.backoff.or(self.backoff_max.map(|_| base_ms));
        let backoff = first.map(|first| checked_backoff(first, self.backoff_max)).transpose()?;
        set(job, CallSetting::Backoff, backoff, |job| &mut job.retry.backoff);
        job.retry.retryable_exit_codes = self.retry_on;
        job.timeouts.attempt_ms = self.attempt_timeout;
        job.timeouts.queue_ms = self.queue_timeout;
        job.timeouts.job_ms = self.job_timeout;
        job.not_before_ms = self.delay.map(|delay| now_ms.saturating_add(delay));
        Ok(())
    }
}

/// Sets a field if its flag is given. The flag wins over the default of a function, even with the usual value.
fn set<T>(job: &mut JobRequest, setting: CallSetting, flag: Option<T>, field: fn(&mut JobRequest) -> &mut T) {
    if let Some(value) = flag {
        *field(job) = value;
        job.insist_on(setting);
    }
}

fn checked_backoff(base_ms: u64, longest_ms: Option<u64>) -> Result<Backoff, Fault> {
    backoff(base_ms, longest_ms).ok_or_else(|| {
        let longest = span(longest_ms.expect("the default is never too short"));
        let message = format!("submit a job: --backoff-max {longest} is less than --backoff {}", span(base_ms));
        Fault::usage(message).hint("Raise --backoff-max, or leave it out.")
    })
}

#[cfg(test)]
mod tests {
    use super::checked_backoff;

    #[test]
    fn a_longest_delay_below_the_first_is_refused_with_both_flags() {
        let message = checked_backoff(5_000, Some(250)).unwrap_err().message;
        assert!(message.contains("--backoff-max 250ms is less than --backoff 5"), "{message}");
    }
}
