//! The job request, which programs build, people write as JSON, and the server checks.
//!
//! Every field has a documented default but the command. These types know nothing of states or of where a job runs.
//!
//! The order of the fields is that of their bytes, in requests and in stored definitions. So a new field comes last.

mod after;
mod cache;
mod check;
mod constraint;
mod context;
mod counted;
mod function;
mod hosts;
mod items;
mod network;
mod network_use;
mod notify;
mod policy;
// For the other crates of Quorla. It gains fields, so it is not part of the client's stable interface.
#[doc(hidden)]
pub mod program;
mod read;
mod sandbox;
mod secrets;
mod tty;
mod wall;
mod warnings;
mod workspace;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::de::value::{Error as ValueError, MapDeserializer};
use serde::{Deserialize, Serialize};

pub use after::{After, ParseWhenError, When};
pub use constraint::{Constraint, LabelRule, ParseConstraintError};
pub use context::{context_bytes, context_fault};
pub use counted::{ChosenResources, CountedResources, CountedResourcesError, GPU};
pub use function::Function;
pub use hosts::AllowedHost;
pub use items::{ITEM_WOULD_BE_CODE, PLACEHOLDER, check_items_stay_text, first_special_item};
pub(crate) use network::one_member;
pub use network::{Network, NetworkValue};
pub use network_use::{HostRefusal, NetworkUse, RefusedHost};
pub use notify::notify_receiver;
pub use notify::options::{Notify, NotifyFormat, NotifyOn, NotifyOptions};
pub use policy::{
    Backoff, KillSignal, Limits, Resources, Restart, RetryPolicy, Timeouts, UNIQUE_AND_REPLACE, why_uncached,
};
pub use read::{Place, ReadJobError};
pub use sandbox::ImageRef;
pub use secrets::check_job_secrets;
pub use tty::{Tty, WindowSize};
pub use wall::Isolation;
pub use workspace::{JobWorkspace, KEY_AND_WORKSPACE, OTHER_FILES, OTHER_FILES_HINT, WorkspaceFiles, WorkspaceVersion};

use crate::cost::Budget;
use crate::files::{FilesDigest, JobFiles};
use crate::function::CallSetting;
use crate::limits::OUTPUT_TAIL_BYTES_DEFAULT;
use crate::payload::Payload;

/// A job to be submitted: a command, or a function of a worker. All else has a default.
///
/// ```
/// # use quorla_api as quorla_client;
/// use quorla_client::JobRequest;
///
/// let job = JobRequest::new(["sha256sum", "/etc/hostname"]).queue("hashes").priority(70);
/// assert_eq!(job.command[0], "sha256sum");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(
    description = "A job to be submitted: a command, or a function of a worker. All other fields have defaults.",
    rename = "JobRequest"
)]
#[serde(remote = "Self", deny_unknown_fields)]
pub struct JobRequest {
    /// The program and its arguments; the program is looked up in the job's PATH. Required, unless `function` or `image` is given.
    #[serde(default)]
    pub command: Vec<String>,
    /// A name for people. Default: the program's file name, chosen by the server.
    #[schemars(length(min = 1, max = crate::limits::NAME_BYTES_MAX))]
    #[serde(default)]
    pub name: Option<String>,
    /// The queue it waits in. Default: `default`.
    #[schemars(length(min = 1, max = crate::limits::QUEUE_BYTES_MAX))]
    #[serde(default = "default_queue")]
    pub queue: String,
    /// 0 (last) to 100 (first). Default: 50.
    #[schemars(range(max = crate::limits::PRIORITY_MAX))]
    #[serde(default = "default_priority")]
    pub priority: u8,
    /// Environment variables, added to PATH, HOME, LANG and the `QUORLA_*` ones. Default: none.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// An existing directory on the node, never created or deleted. Default: a fresh one, removed afterwards.
    #[serde(default)]
    pub working_directory: Option<String>,
    /// Standard input. Default: empty.
    #[serde(default)]
    pub stdin: Payload,
    /// The resources that it reserves while it runs. Default: one slot, nothing else.
    #[serde(default)]
    pub resources: Resources,
    /// Upper limits on its resource use. Default: what the node has; no core dumps.
    #[serde(default)]
    pub limits: Limits,
    /// The user that it runs as: a name of the node's `/etc/passwd`, or `uid:gid`. Default: the node's own.
    #[serde(default)]
    pub run_as: Option<String>,
    /// Which nodes may run it, by their labels; all must hold. Default: any node.
    #[serde(default)]
    pub constraints: Vec<Constraint>,
    /// When failed attempts are retried. Default: one attempt.
    #[serde(default)]
    pub retry: RetryPolicy,
    /// How long it may wait and run. Default: no bound.
    #[serde(default)]
    pub timeouts: Timeouts,
    /// Not before this time, in milliseconds since 1970. Default: at once.
    #[serde(default)]
    pub not_before_ms: Option<u64>,
    /// The first signal when it is stopped. Default: SIGTERM.
    #[serde(default)]
    pub kill_signal: KillSignal,
    /// Milliseconds between that signal and SIGKILL. Default: 10,000.
    #[schemars(range(max = crate::limits::SPAN_MS_MAX))]
    #[serde(default = "default_kill_grace_ms")]
    pub kill_grace_ms: u64,
    /// Bytes kept of the end of each output stream. Default: 8 KiB, at most 64 KiB.
    #[schemars(range(max = crate::limits::OUTPUT_TAIL_BYTES_MAX))]
    #[serde(default = "default_output_tail_bytes")]
    pub output_tail_bytes: u32,
    /// Labels for the user's own purposes. Default: none.
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    /// Submitting the same key and content again returns the same job. The same key with other content is a conflict.
    /// Default: none.
    #[serde(default)]
    pub idempotency_key: Option<String>,
    /// A function to run instead of a command, on a worker that offers it. Its input is `stdin`. Default: none.
    #[serde(default)]
    pub function: Option<Function>,
    /// Counted resources that it takes while it runs, such as `{"gpu": 1}`. Default: none.
    #[serde(default)]
    pub counted_resources: CountedResources,
    /// When it runs again. Default: after its node died or had to stop it, and as often as `retry` says after failures.
    #[serde(default)]
    pub restart: Restart,
    /// Jobs of one queue with the same key run one at a time, in the order in which they were accepted. A function can remember
    /// something for each key. Default: none.
    #[schemars(length(min = 1, max = crate::limits::KEY_BYTES_MAX))]
    #[serde(default)]
    pub key: Option<String>,
    /// Jobs and arrays that must end before it starts, at most 100. If one ends in another way, this job
    /// is skipped: its state becomes `cancelled`, and its `phase` says `skipped`. Default: none.
    #[schemars(length(max = crate::limits::AFTER_MAX))]
    #[serde(default)]
    pub after: Vec<After>,
    /// Variables whose values are secrets: the name of the variable, and the name of the secret. Default: none.
    #[serde(default)]
    pub secrets: BTreeMap<String, String>,
    /// A URL that is notified with a POST when the job ends. The nodes' configuration must allow its host. Default:
    /// none.
    #[serde(default)]
    pub notify: Option<String>,
    /// Makes it a session: it runs with a terminal that people attach to. Default: none.
    #[serde(default)]
    pub tty: Option<Box<Tty>>,
    /// File sets that are copied into its directory. If several have the same path, the last one wins. Default: none.
    #[serde(default)]
    pub files: Vec<JobFiles>,
    /// Files and directories that are kept when an attempt ends, relative to its directory. Default: none.
    #[serde(default)]
    pub save: Vec<String>,
    /// For an input that is too large for `stdin`: a file set that holds the input as its file `input`. Default: none.
    #[serde(default)]
    pub large_input: Option<FilesDigest>,
    /// File sets that its input refers to. The cluster keeps them as long as the job. Default: none.
    #[serde(default)]
    pub input_sets: Vec<FilesDigest>,
    /// Settings of a call that keep their usual values, although its function has other defaults: `["attempts"]` for one
    /// attempt. A setting with any other value always wins. Default: none.
    #[serde(default)]
    pub explicit: BTreeSet<CallSetting>,
    /// Debounces it: it waits this many milliseconds, and is cancelled if a debounced job with the same queue, name and
    /// `key` arrives before it has started. Default: none.
    #[schemars(range(max = crate::limits::SPAN_MS_MAX))]
    #[serde(default)]
    pub debounce_ms: Option<u64>,
    /// The body of its notifications. Default: `slack` or `discord` for their URLs, and otherwise `json`.
    #[serde(default)]
    pub notify_format: Option<NotifyFormat>,
    /// The events that send a notification: any of `end`, `failure` and `question`. Default: `end`.
    #[serde(default)]
    pub notify_on: BTreeSet<NotifyOn>,
    /// The name of a secret that holds the URL, in place of `notify`; for `pagerduty`, the integration key. Default: none.
    #[serde(default)]
    pub notify_secret: Option<String>,
    /// If an equal job has succeeded within this many milliseconds, its result and files are the answer, and nothing
    /// runs. Equal jobs at the same time run once. 0: no cache. Default: that of the function, or none.
    #[schemars(range(max = crate::limits::SPAN_MS_MAX))]
    #[serde(default)]
    pub cache_ms: Option<u64>,
    /// Runs it even if the cache has a result, and replaces that. Default: false.
    #[serde(default)]
    pub no_cache: bool,
    /// Runs it in a sandbox, as code that is not trusted: it sees its own directory and processes, and of the node only `/usr` and
    /// a few files of `/etc`. It has default limits, and can use only what it was given. Default: false, unless `network` needs one.
    #[serde(default)]
    pub sandbox: bool,
    /// The network that it can use: `host`, `none`, `cluster`, `public`, or a list of hosts. All but `host` imply a sandbox.
    /// Default: `cluster` with `sandbox`, otherwise `host`.
    #[schemars(transform = network::remove_default)]
    #[serde(default)]
    pub network: Network,
    /// The image whose files it sees in place of the node's. For code that is not trusted, add `sandbox`. Default: none.
    #[serde(default)]
    pub image: Option<Box<ImageRef>>,
    /// Sets `OPENAI_BASE_URL` and `OPENAI_API_KEY`, so that OpenAI's clients use the models of the cluster. Default: false.
    #[serde(default)]
    pub openai: bool,
    /// The most that it may spend, with all its steps or tasks: `5`, `5/day` or `100/month:wait`. Default: no limit of its own.
    #[serde(default)]
    pub budget: Option<Box<Budget>>,
    /// Its parent span. Default: the span in the header `traceparent`, or none.
    #[serde(default)]
    pub traceparent: Option<crate::Traceparent>,
    /// Sets `ANTHROPIC_BASE_URL` and `ANTHROPIC_API_KEY`, so that Anthropic's clients use the models of the cluster. Default: false.
    #[serde(default)]
    pub anthropic: bool,
    /// Cancels the job that holds its `key`, if that has the same name and function, and an earlier job with `replace` that still
    /// waits. Default: false.
    #[serde(default)]
    pub replace: bool,
    /// With [`Network::Cluster`]: the hosts that it may also reach. In JSON, they are the value of `network`.
    #[schemars(skip)]
    #[serde(default)]
    pub hosts: Vec<AllowedHost>,
    /// In a sandbox: the functions that it may call as steps. Default: none.
    #[schemars(length(max = crate::limits::ALLOWED_FUNCTIONS_MAX))]
    #[serde(default)]
    pub allow_functions: Vec<String>,
    /// A named file set. The job starts in its newest version, or in `files` if there is none, and saves its directory as the next
    /// version, however it ends. Jobs of one workspace run one at a time. Default: none.
    #[schemars(length(min = 1, max = crate::limits::FILES_NAME_BYTES_MAX))]
    #[serde(default)]
    pub workspace: Option<String>,
    /// Whether its system calls are filtered, as in a container. True implies `sandbox`. Default: in a sandbox or an image.
    #[serde(default)]
    pub seccomp: Option<bool>,
    /// While an equal job waits or runs, no job is created, and the caller gets that one. Equal jobs have the same queue, name,
    /// function and `key`; without a key, also the same command and input. Default: that of the function, or false.
    #[serde(default)]
    pub unique: Option<bool>,
    /// Texts that its function and its steps get beside the input, such as the id of a request; at most 8 KiB. They don't make
    /// two jobs or steps differ. Default: none.
    #[serde(default)]
    pub context: BTreeMap<String, String>,
    /// In a definition: it is not told the due time or the event that has started its run. Runs for other days or events can then
    /// share its cached result. Default: false.
    #[serde(default)]
    pub ignore_trigger: bool,
    /// What `files` do if its workspace exists. `update` lays those over it that have changed since files were last given; `initial`
    /// leaves it as it is. Default: files that differ from those last given are refused.
    #[serde(default)]
    pub workspace_files: Option<WorkspaceFiles>,
    /// Whether [`Network::Host`] was asked for, and is not only the default. [`JobRequest::network`] sets it. In JSON, `network`
    /// is then `host`, and otherwise a sandbox leaves that member out.
    #[schemars(skip)]
    #[serde(default)]
    pub names_host_network: bool,
}

one_member::impl_serde!(JobRequest);

impl JobRequest {
    /// A job with this command and every default.
    #[must_use]
    pub fn new<W: Into<String>>(command: impl IntoIterator<Item = W>) -> Self {
        // The defaults are written once, at the fields. Reading an object without members applies them.
        let no_members = MapDeserializer::<_, ValueError>::new(std::iter::empty::<(&str, ())>());
        let defaults = Self::deserialize(no_members).expect("every field has a default");
        Self { command: command.into_iter().map(Into::into).collect(), ..defaults }
    }

    /// Names it.
    #[must_use]
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.name = Some(name.into());
        self
    }

    /// Puts it in this queue.
    #[must_use]
    pub fn queue(mut self, queue: impl Into<String>) -> Self {
        self.queue = queue.into();
        self
    }

    /// Gives it this priority, 0 to 100.
    #[must_use]
    pub fn priority(mut self, priority: u8) -> Self {
        self.priority = priority;
        self
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn env(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.env.insert(name.into(), value.into());
        self
    }

    /// Gives it this standard input.
    #[must_use]
    pub fn stdin(mut self, bytes: impl Into<Payload>) -> Self {
        self.stdin = bytes.into();
        self
    }

    /// Sets the maximum number of attempts, and the delay between them.
    #[must_use]
    pub fn retries(mut self, attempts_max: u32, backoff: Backoff) -> Self {
        self.retry.attempts_max = attempts_max;
        self.retry.backoff = backoff;
        self
    }

    /// Lets it run after all earlier jobs of its queue with this key.
    #[must_use]
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.key = Some(key.into());
        self
    }

    /// Lets it wait this many milliseconds, and replace the debounced job with the same key that has not started yet.
    #[must_use]
    pub fn debounce_ms(mut self, ms: u64) -> Self {
        self.debounce_ms = Some(ms);
        self
    }

    /// Lets it cancel the running job with the same name and key, and take its place.
    #[must_use]
    pub fn replace(mut self) -> Self {
        self.replace = true;
        self
    }

    /// Drops it while an equal job waits or runs. The caller then gets that job.
    #[must_use]
    pub fn unique(mut self) -> Self {
        self.unique = Some(true);
        self
    }

    /// Adds a text to the context that its function and its steps get.
    #[must_use]
    pub fn context(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.context.insert(name.into(), value.into());
        self
    }

    /// Takes the result of an equal job that has succeeded within this many milliseconds, in place of running.
    #[must_use]
    pub fn cache_ms(mut self, ms: u64) -> Self {
        self.cache_ms = Some(ms);
        self
    }

    /// Limits what it may spend, with all its steps or tasks.
    #[must_use]
    pub fn budget(mut self, budget: Budget) -> Self {
        self.budget = Some(Box::new(budget));
        self
    }

    /// Submits it under this idempotency key.
    #[must_use]
    pub fn idempotency_key(mut self, key: impl Into<String>) -> Self {
        self.idempotency_key = Some(key.into());
        self
    }
}

fn default_queue() -> String {
    "default".to_owned()
}

const fn default_priority() -> u8 {
    50
}

const fn default_kill_grace_ms() -> u64 {
    10_000
}

const fn default_output_tail_bytes() -> u32 {
    OUTPUT_TAIL_BYTES_DEFAULT
}
