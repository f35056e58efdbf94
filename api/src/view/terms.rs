//! What a job's submitter asked for, with every default filled in.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::cost::Budget;
use crate::files::{FilesDigest, JobFiles};
use crate::job::program::{Program, ProgramOptions};
use crate::job::{
    After, AllowedHost, Constraint, CountedResources, ImageRef, Isolation, KillSignal, Limits, Network, NotifyFormat,
    NotifyOn, Resources, Restart, RetryPolicy, Timeouts, Tty, WorkspaceFiles,
};

/// The settings of a job, apart from its command, queue and priority. Of its standard input, only the size is shown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "JobTerms")]
#[serde(remote = "Self")]
pub struct JobTerms {
    /// Environment variables that the submitter gave, with their values.
    pub env: BTreeMap<String, String>,
    /// The directory on the node; none: a fresh one.
    pub working_directory: Option<String>,
    /// Bytes of standard input.
    pub stdin_bytes: u64,
    /// The resources that it reserves while it runs.
    pub resources: Resources,
    /// Upper limits on its resource use.
    pub limits: Limits,
    /// The user that it runs as; none: the node's own.
    pub run_as: Option<String>,
    /// The constraints on its node, including those that its limits imply.
    pub constraints: Vec<Constraint>,
    /// When failed attempts are retried.
    pub retry: RetryPolicy,
    /// How long it may wait and run.
    pub timeouts: Timeouts,
    /// Not before this time, in milliseconds since 1970.
    pub not_before_ms: Option<u64>,
    /// The first signal when it is stopped. `None` if this library has no name for the signal.
    pub kill_signal: Option<KillSignal>,
    /// Milliseconds between that signal and SIGKILL.
    pub kill_grace_ms: u64,
    /// Bytes kept of the end of each output stream.
    pub output_tail_bytes: u64,
    /// Counted resources that it takes while it runs.
    #[serde(default)]
    pub counted_resources: CountedResources,
    /// When it runs again.
    #[serde(default)]
    pub restart: Restart,
    /// Jobs of its queue with the same key run one at a time.
    #[serde(default)]
    pub key: Option<String>,
    /// Jobs and arrays that must end before it starts.
    #[serde(default)]
    pub after: Vec<After>,
    /// Variables whose values are secrets, with the names of these secrets.
    #[serde(default)]
    pub secrets: BTreeMap<String, String>,
    /// The URL that is notified when it ends.
    #[serde(default)]
    pub notify: Option<String>,
    /// Its terminal, if it is a session.
    #[serde(default)]
    pub tty: Option<Box<Tty>>,
    /// File sets that are copied into its directory. If several have the same path, the last one wins.
    #[serde(default)]
    pub files: Vec<JobFiles>,
    /// Files and directories that are kept when an attempt ends, relative to its directory.
    #[serde(default)]
    pub save: Vec<String>,
    /// For an input that is too large for `stdin`: a file set that holds the input as its file `input`.
    #[serde(default)]
    pub large_input: Option<FilesDigest>,
    /// File sets that its input refers to. The cluster keeps them as long as the job.
    #[serde(default)]
    pub input_sets: Vec<FilesDigest>,
    /// For how many milliseconds it is debounced.
    #[serde(default)]
    pub debounce_ms: Option<u64>,
    /// The body of its notifications, if it has chosen one.
    #[serde(default)]
    pub notify_format: Option<NotifyFormat>,
    /// The events that send a notification. Empty: its end.
    #[serde(default)]
    pub notify_on: BTreeSet<NotifyOn>,
    /// The name of the secret with the URL or key for its notifications.
    #[serde(default)]
    pub notify_secret: Option<String>,
    /// The maximum age of a cached result that it may use, in milliseconds.
    #[serde(default)]
    pub cache_ms: Option<u64>,
    /// Whether it runs even if the cache has a result.
    #[serde(default)]
    pub no_cache: bool,
    /// Whether it runs in a sandbox.
    #[serde(default)]
    pub sandbox: bool,
    /// The network that it can use.
    #[serde(default)]
    pub network: Network,
    /// The image that it runs in, with the digest that its name had when the job was accepted.
    #[serde(default)]
    pub image: Option<Box<ImageRef>>,
    /// Whether it gets `OPENAI_BASE_URL` and `OPENAI_API_KEY` for the models of the cluster.
    #[serde(default)]
    pub openai: bool,
    /// The budget that it was submitted with.
    #[serde(default)]
    pub budget: Option<Box<Budget>>,
    /// Whether it gets `ANTHROPIC_BASE_URL` and `ANTHROPIC_API_KEY` for the models of the cluster.
    #[serde(default)]
    pub anthropic: bool,
    /// Whether it replaces the running job with its key.
    #[serde(default)]
    pub replace: bool,
    /// The hosts that it may reach. In JSON, they are the value of `network`.
    #[schemars(skip)]
    #[serde(default)]
    pub hosts: Vec<AllowedHost>,
    /// In a sandbox: the functions that it may call as steps.
    #[serde(default)]
    pub allow_functions: Vec<String>,
    /// The named file set in which it starts, and which it saves.
    #[serde(default)]
    pub workspace: Option<String>,
    /// Whether its system calls are filtered, also by default. None: they are not, and the job has not said so.
    #[serde(default)]
    pub seccomp: Option<bool>,
    /// Whether calls that are equal to it are dropped while it waits or runs.
    #[serde(default)]
    pub unique: bool,
    /// The texts that its function and its steps get beside the input.
    #[serde(default)]
    pub context: BTreeMap<String, String>,
    /// Whether it is not told the due time or the event of its run.
    #[serde(default)]
    pub ignore_trigger: bool,
    /// What its files do if its workspace exists.
    #[serde(default)]
    pub workspace_files: Option<WorkspaceFiles>,
    /// How far it is trusted. None for a call, and for a command that keeps the rules of version 0.4.
    #[serde(default)]
    pub isolation: Option<Isolation>,
}

crate::job::one_member::impl_serde!(JobTerms);

impl JobTerms {
    /// Whether it has limits on memory and processes, unless it names its own.
    #[must_use]
    pub fn has_default_limits(&self) -> bool {
        let Self { sandbox, network, seccomp, isolation, .. } = *self;
        ProgramOptions { sandbox, network, seccomp, isolation, ..ProgramOptions::default() }.has_default_limits()
    }
}

/// The terms of a job that has this program. The other fields are for the caller to fill in.
#[doc(hidden)]
impl From<Program> for JobTerms {
    fn from(program: Program) -> Self {
        let Program { command: _, env, working_directory, stdin, options } = program;
        let seccomp = options.seccomp_in_effect();
        let ProgramOptions {
            limits,
            run_as,
            files,
            save,
            large_input,
            input_sets,
            sandbox,
            network,
            image,
            openai,
            anthropic,
            files_from: _,
            hosts,
            allow_functions,
            workspace,
            seccomp: _,
            ignore_trigger,
            workspace_files,
            isolation,
            names_code_on_node: _,
        } = options;
        Self {
            env,
            working_directory,
            stdin_bytes: u64::try_from(stdin.len()).unwrap_or(u64::MAX),
            limits,
            run_as,
            files,
            save,
            large_input,
            input_sets,
            sandbox,
            network,
            image,
            openai,
            anthropic,
            hosts,
            allow_functions,
            workspace,
            seccomp,
            ignore_trigger,
            workspace_files,
            isolation,
            ..Self::default()
        }
    }
}
