//! All bounds of the ledger. A request that exceeds one is refused with the bound's name; nothing here grows for ever.
//!
//! The values of the bounds that clients know are in `api/src/limits.rs`.

use quorla_api::limits as api;
pub use quorla_api::limits::{
    DEFINITION_NOTES_KEPT, DEFINITION_VERSIONS_KEPT, DEFINITIONS_MAX, EVENT_BYTES_MAX, EVENT_READERS_MAX,
    FUNCTION_LABEL_PREFIX, GRAPH_EDGES_MAX, GRAPH_JOBS_MAX, LIVE_JOBS_MAX, RESERVED_LABEL_PREFIX, SECRETS_MAX,
};
use serde::{Deserialize, Serialize};

use crate::units::Millis;

/// A bound that a client's request can exceed, as it is named to users.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Limit {
    /// Bytes of a job's, queue's or node's name.
    NameBytes,
    /// Program and arguments together, in number.
    Arguments,
    /// Bytes of program and arguments together.
    ArgumentBytes,
    /// Variables in the environment that a job names.
    EnvVars,
    /// Bytes of all names and values in that environment.
    EnvBytes,
    /// Bytes of the working directory's path.
    PathBytes,
    /// Bytes of inline standard input.
    StdinBytes,
    /// Labels that a user attaches to a job, or a node carries.
    Labels,
    /// Bytes of one label's key or value.
    LabelBytes,
    /// Constraints on node labels.
    Constraints,
    /// Values in one `in` constraint.
    ConstraintValues,
    /// Bytes of all labels and values in the constraints.
    ConstraintBytes,
    /// Priority, 0 to this.
    Priority,
    /// Slots that one job may ask for.
    Slots,
    /// Attempts that a retry policy may allow.
    Attempts,
    /// Exit codes that a retry policy may list.
    RetryableExitCodes,
    /// Jitter in percent of the backoff.
    JitterPercent,
    /// Milliseconds of any timeout, backoff, delay or grace.
    SpanMs,
    /// Bytes of recorded output per stream.
    OutputTailBytes,
    /// Bytes of an idempotency key.
    IdempotencyKeyBytes,
    /// Kill signals are 1 to this.
    Signal,
    /// Bytes of the reason given with a cancellation.
    ReasonBytes,
    /// Tasks of one array. All indices are below this, too.
    Tasks,
    /// Bytes of one item of an array.
    ItemBytes,
    /// Bytes of all items of one array.
    ItemsBytes,
    /// Items in one command of an upload.
    ItemsAtOnce,
    /// Bytes of the items in one command of an upload.
    ItemsAtOnceBytes,
    /// Thousandths of a CPU that a job may be limited to.
    CpuLimitMilli,
    /// Bytes of memory that a job may be limited to.
    MemoryLimitBytes,
    /// Processes and threads that a job may be limited to.
    ProcessesLimit,
    /// Open files that each process of a job may be limited to.
    OpenFilesLimit,
    /// Bytes that each file of a job may be limited to.
    FileLimitBytes,
    /// Bytes that a core dump of a job may be limited to.
    CoreLimitBytes,
    /// Bytes of the name of the user that a job runs as.
    UserBytes,
}

impl Limit {
    /// The largest value that is accepted.
    pub const fn max(self) -> u64 {
        match self {
            Self::NameBytes => api::NAME_BYTES_MAX as u64,
            Self::Arguments => api::COMMAND_WORDS_MAX as u64,
            Self::ArgumentBytes => api::COMMAND_BYTES_MAX as u64,
            Self::EnvVars => api::ENV_COUNT_MAX as u64,
            Self::EnvBytes => api::ENV_BYTES_MAX as u64,
            Self::PathBytes => api::WORKING_DIRECTORY_BYTES_MAX as u64,
            Self::StdinBytes => api::STDIN_BYTES_MAX as u64,
            Self::Labels => api::LABELS_MAX as u64,
            Self::LabelBytes => api::LABEL_VALUE_BYTES_MAX as u64,
            Self::Constraints => api::CONSTRAINTS_MAX as u64,
            Self::ConstraintValues => api::CONSTRAINT_VALUES_MAX as u64,
            Self::ConstraintBytes => api::CONSTRAINT_BYTES_MAX as u64,
            Self::Priority => api::PRIORITY_MAX as u64,
            Self::Slots => NODE_SLOTS_MAX,
            Self::Attempts => api::ATTEMPTS_MAX as u64,
            Self::RetryableExitCodes => api::RETRYABLE_EXIT_CODES_MAX as u64,
            Self::JitterPercent => api::JITTER_PERCENT_MAX as u64,
            Self::SpanMs => api::SPAN_MS_MAX,
            Self::OutputTailBytes => api::OUTPUT_TAIL_BYTES_MAX as u64,
            Self::IdempotencyKeyBytes => api::IDEMPOTENCY_KEY_BYTES_MAX as u64,
            Self::Signal => 64,
            Self::ReasonBytes => api::REASON_BYTES_MAX as u64,
            Self::Tasks => api::ARRAY_TASKS_MAX as u64,
            Self::ItemBytes => api::ITEM_BYTES_MAX as u64,
            Self::ItemsBytes => api::ITEMS_BYTES_MAX as u64,
            Self::ItemsAtOnce => api::PUT_ITEMS_MAX as u64,
            Self::ItemsAtOnceBytes => api::PUT_ITEMS_BYTES_MAX as u64,
            Self::CpuLimitMilli => api::CPU_LIMIT_MILLI_MAX,
            Self::MemoryLimitBytes | Self::FileLimitBytes | Self::CoreLimitBytes => api::LIMIT_BYTES_MAX,
            Self::ProcessesLimit => api::PROCESSES_LIMIT_MAX,
            Self::OpenFilesLimit => api::OPEN_FILES_LIMIT_MAX,
            Self::UserBytes => api::USER_BYTES_MAX as u64,
        }
    }
}

/// Bytes of the specifications and tails of jobs that have not ended; a submit beyond it is refused.
pub const LIVE_BYTES_MAX: u64 = 8 * 1_024 * 1_024 * 1_024;
/// Arrays that have not ended; a further one is refused.
pub const ARRAYS_MAX: usize = 1_024;
/// Tasks of one array that wait for their next attempt. At this number, no new task starts. Together with the bound on
/// arrays, it bounds the memory that retries take.
pub const TASKS_RETRYING_MAX: u32 = 1_024;
/// Tasks whose marks share one record.
pub const TASKS_PER_PAGE: u32 = 4_096;
/// Items that share one record.
pub const ITEMS_PER_BLOCK: u32 = 256;
const _: () = assert!(ITEMS_PER_BLOCK as usize == api::ITEMS_PER_BLOCK, "clients upload whole blocks");
/// Running tasks that one command stops at the most.
pub const TASKS_STOPPED_MAX: usize = 250;
/// Bytes of recorded output that the tasks of one array keep together; beyond it, only the size is recorded.
pub const ARRAY_OUTPUT_BYTES_MAX: u64 = 256 * 1_024 * 1_024;
/// Bytes of recorded output that the tasks of all arrays that have not ended keep together; beyond it, only the size is
/// recorded. A quarter of [`LIVE_BYTES_MAX`], so that arrays that print leave room for submits.
pub const LIVE_ARRAY_OUTPUT_BYTES_MAX: u64 = 2 * 1_024 * 1_024 * 1_024;
/// The printed output of calls is kept only while each of the two bounds above is less than 1/N used, where N is this
/// number. The rest is for their results.
pub const ARRAY_OUTPUT_PER_PRINTED: u64 = 8;
/// Tasks of all arrays that have not ended; an array beyond it is refused. Their records, some sixty bytes once they ended,
/// take another quarter of [`LIVE_BYTES_MAX`].
pub const LIVE_TASKS_MAX: u64 = 32_000_000;
/// Uploads of items that have not become an array; a further one is refused.
pub const UPLOADS_MAX: usize = 64;
/// Of those, the uploads of one principal, so that a single client leaves room for others.
pub const UPLOADS_OF_ONE_MAX: usize = 16;
/// An upload to which nothing was added for so long is removed.
pub const UPLOAD_IDLE_MAX: Millis = Millis(15 * 60 * 1_000);
/// Records that one step of removing an array or an upload removes, and looks for, at the most.
pub const ARRAY_EXPIRY_RECORDS_MAX: usize = 900;
/// Steps that one job may request, those of its earlier attempts and of the jobs that it retries included.
pub const STEPS_MAX: u32 = api::STEPS_MAX;
/// How many ancestors a step may have.
pub const STEP_DEPTH_MAX: u8 = api::STEP_DEPTH_MAX;
/// Steps that one job waits for at a time.
pub const STEPS_AWAITED_MAX: usize = api::STEPS_AWAITED_MAX;
/// Bytes of an answer to a question.
pub const ANSWER_BYTES_MAX: usize = api::ANSWER_BYTES_MAX;
/// Answers that a question allows, and tokens whose holders may give one.
pub const ANSWERS_MAX: usize = api::ANSWERS_MAX;
/// Jobs that one job can wait for before it starts.
pub const AFTER_MAX: usize = api::AFTER_MAX;
/// Bytes of the key of a job.
pub const KEY_BYTES_MAX: usize = api::KEY_BYTES_MAX;
/// Bytes of a function's result and state together.
pub const VALUE_BYTES_MAX: usize = api::VALUE_BYTES_MAX;
/// The same before [`crate::version::LARGE_VALUES`].
pub const RESULT_BYTES_MAX: usize = api::RESULT_BYTES_MAX;
/// Calls of a function with a key that are known by their idempotency keys when their requests are forgotten.
pub const MESSAGES_KEPT: usize = 100;
/// Versions of a state that are kept.
pub const STATE_VERSIONS_KEPT: usize = 10;
/// Bytes of all states, with their earlier versions. While there are more, calls that leave a state fail.
pub const STATE_BYTES_MAX: u64 = 8 * 1_024 * 1_024 * 1_024;
/// Jobs that are looked at for a deadlock, when one is about to wait.
pub const DEADLOCK_JOBS_MAX: usize = 10_000;
/// A service that has run for so long has no earlier failures (R43).
pub const SERVICE_STEADY: Millis = Millis(10 * 60 * 1_000);
/// A service waits at least so long before it starts again.
pub const SERVICE_PAUSE_MIN: Millis = Millis(1_000);
/// A job with `restart = always` counts as restarting after this many attempts in a row that were shorter than [`SERVICE_STEADY`].
pub const RESTARTING_AFTER: u32 = 5;
/// Changes of a service in one command.
pub const SERVICE_CHANGES_MAX: usize = 32;
/// The pause before an update for a changed set or secret is tried again, if there was no room for it.
pub const CHANGE_RETRY_PAUSE: Millis = Millis(10_000);
/// After this many records, that command leaves the rest to the next one: withdrawing one instance can touch 520 more.
pub const SERVICE_RECORDS_ENOUGH: usize = 400;
/// An instance of old code that has had nothing to do for so long leaves. That bridges the gaps between the steps of a job.
pub const KEPT_IDLE_MAX: Millis = Millis(5_000);
/// Calls that one command lets continue on other code.
pub const CALLS_UNPINNED_MAX: usize = 200;
/// An instance that has been ready for so long has no earlier failures.
pub const INSTANCE_STEADY: Millis = Millis(30_000);
/// An instance that was withdrawn runs for at least so long, until gateways have heard of that (R83).
pub const INSTANCE_LEAVING_MIN: Millis = Millis(1_000);
/// An instance that was ready has at least so long to recover. Its node records at most one change in 5 seconds (R84).
pub const INSTANCE_RECOVERY_MIN: Millis = Millis(6_000);
/// The same for an instance that has lost its workers, which connect again by themselves.
pub const WORKER_RETURN_MIN: Millis = Millis(15_000);
/// A new leader gives an update this long, or its whole deadline if that is shorter, before it fails it for being late.
pub const UPDATE_GRACE: Millis = Millis(60_000);
/// A new leader promotes no canary for so long, or for `update.watch` if that is shorter, until nodes have sent their counts (R117).
pub const CANARY_COUNTS_WAIT: Millis = Millis(3_000);
/// The default of `update.drain_streams` for an instance whose replacement waits for its end (R83).
pub const STREAMS_DRAIN_SHORT: Millis = Millis(3_000);
/// An update fails before its deadline if so many instances in a row fail before they are ready.
pub const UPDATE_FAILURES_MAX: u32 = 3;
/// Steps that one command stops at the most.
pub const STEPS_STOPPED_MAX: usize = 200;
/// How long a running step with an undo may go on when its job no longer needs it.
pub const UNDO_GRACE: Millis = Millis(60_000);
/// Failed undos that the failure of a job names.
pub const FAILED_UNDOS_NAMED_MAX: usize = 8;
/// Distinct demands (resources and constraints) among live jobs, counted separately for each queue.
pub const DEMANDS_MAX: usize = 4_096;
/// Queues that are known: that have jobs that have not ended, are paused, or have limits.
pub const QUEUES_MAX: usize = 1_024;
/// Of each bound that teams share, one team may have this many times as much as is still free: 80 % if it is alone.
pub const TEAM_PART_FACTOR: u64 = 4;
/// Lines of one label value whose first jobs move to the back when that value gets a slot. Each takes a record.
pub const LINES_TURNED_MAX: usize = 8;
/// Queues that are paused.
pub const QUEUES_PAUSED_MAX: usize = 256;
/// Queues that have limits.
pub const QUEUES_LIMITED_MAX: usize = 256;
/// The most look-ups that one request makes to find the oldest waiting jobs of queues.
pub const OLDEST_LOOKS_MAX: usize = 16_384;
/// Nodes that were ever admitted to work and not removed.
pub const NODES_MAX: usize = 1_024;
/// Workers that are connected; a further one is refused.
pub const WORKERS_MAX: usize = 1_024;
/// Of those, the workers of one principal, so that a single client leaves room for others.
pub const WORKERS_OF_ONE_MAX: usize = 256;
/// Departed nodes and workers whose names are kept. Beyond this, the worker that left first is dropped, and then nodes.
pub const DEPARTED_MAX: usize = 1_024;
/// The most voters. More would make every write wait for more disks, to tolerate simultaneous failures that don't occur
/// in practice.
pub const VOTERS_MAX: u32 = api::VOTERS_MAX as u32;
/// Slots of one node, so that ending all its attempts is one bounded command (R8): each may be the last task of an array
/// that is being stopped, which touches six records.
pub const NODE_SLOTS_MAX: u64 = api::SLOTS_MAX as u64;
/// Storage incarnations that are remembered.
pub const STORAGES_MAX: u64 = 4_096;
/// The progress of a finished attempt, in thousandths.
pub const PROGRESS_PERMILLE_MAX: u16 = 1_000;
/// Attempts that a job's record keeps; older ones are counted, not kept.
pub const ATTEMPTS_KEPT_MAX: usize = 16;
/// Attempts that may be lost with their nodes before the job fails. A job that kills its nodes must not move from node
/// to node for ever.
pub const LOST_ATTEMPTS_MAX: u32 = 16;
/// Attempts of a call that may be lost with their workers before it is kept apart from other such calls (R107). Not
/// fewer, because these calls then take turns, and workers also die for other reasons.
pub const LOSSES_OF_SUSPECT: u32 = 3;
/// Overtakings of a job that could run somewhere before it reserves a node.
pub const OVERTAKINGS_MAX: u32 = 16;
/// Nodes that are reserved for such jobs at once. Pausing a queue releases its reservations, and must be one bounded
/// command (R8).
pub const RESERVATIONS_MAX: usize = 512;
/// How long after its description a worker may register. Libraries give up a try long before, and describe again.
pub const SOURCE_NOTICE_AGE: Millis = Millis(120_000);
/// Lines in which equal jobs are queued at once. When one of them starts, the same command takes the others out (R8).
pub const EQUAL_LINES_MAX: usize = 32;
/// Queue heads that one pass of the planner tries on every node.
pub const HEADS_PLANNED_MAX: usize = 256;
/// Those heads are divided among the teams, but each team has at least so many.
pub const HEADS_PLANNED_PER_TEAM_MIN: usize = 16;
/// Jobs that are looked at to count how many of a line the limits for each customer allow. Beyond that, all of it counts.
pub const STARTABLE_LOOKS_MAX: usize = 4_096;
/// Queue heads that one refill or fast path looks at.
pub const HEADS_SCANNED_MAX: usize = 64;
/// The most jobs ahead that are counted when a user asks why a job waits.
pub const AHEAD_COUNTED_MAX: usize = 1_000;
/// Jobs that the end of one attempt looks at, because they start after its job. The others are looked at later.
pub const DEPENDENTS_RELEASED_MAX: usize = 8;
/// Jobs that all blocked jobs wait for, counted once for each of them: this index is in memory.
pub const DEPENDENCIES_MAX: usize = 2_000_000;
/// Bytes of all definitions, with their earlier versions. Above this, no version is added.
pub const DEFINITIONS_BYTES_MAX: u64 = 4 * 1_024 * 1_024 * 1_024;
/// How long the id of a delivery to a webhook is remembered (R32).
pub const DELIVERY_WINDOW: Millis = Millis(api::DELIVERY_WINDOW_MS);
/// Runs that one command starts. Each touches up to 12 records.
pub const RUNS_STARTED_MAX: usize = 64;
const _: () = assert!(EVENT_READERS_MAX <= RUNS_STARTED_MAX, "one command starts all readers of an event");
/// Steps of a run that one command starts or stops.
pub const RUN_ACTIONS_MAX: usize = 16;
/// After this many records, that command leaves the rest to the next one: stopping one array can touch 750 more.
pub const RUN_RECORDS_ENOUGH: usize = 128;
/// How long a run waits before it tries again to start a step for which the ledger had no room.
pub const RUN_FULL_PAUSE: Millis = Millis(1_000);
/// That pause grows with the age of the run, up to this, so that many such runs don't fill the log.
pub const RUN_FULL_PAUSE_MAX: Millis = Millis(60_000);
/// Each step gets a copy of its run's input. After so many bytes, an entry leaves further steps to the next one.
pub const STEP_BYTES_ENOUGH: usize = 16 * 1_024 * 1_024;
/// Pending notifications. Above this, new ones are dropped: a receiver that is down must not stop jobs.
pub const NOTIFICATIONS_MAX: usize = 500_000;
/// The same for one receiver, so that it leaves room for others.
pub const NOTIFICATIONS_PER_RECEIVER_MAX: usize = 100_000;
/// The delay after the first failed try of a notification.
pub const NOTIFICATION_DELAY_MIN: Millis = Millis(1_000);
/// The delay doubles up to this.
pub const NOTIFICATION_DELAY_MAX: Millis = Millis(3_600_000);
/// The longest delay that a receiver can ask for.
pub const NOTIFICATION_RETRY_AFTER_MAX: Millis = Millis(86_400_000);
/// Tries of one notification. They take a little over three days.
pub const NOTIFICATION_TRIES_MAX: u32 = 85;
/// Tries that are kept for the history of the job.
pub const NOTIFICATION_TRIES_KEPT: usize = 10;
/// Bytes that are kept of the reason why a try failed.
pub const NOTIFICATION_FAILURE_BYTES_MAX: usize = 256;
/// Timers that one `FireTimers` fires at the most.
pub const TIMERS_FIRED_MAX: u32 = 150;
/// Ended jobs that one expiry command removes at the most; each has up to twenty records.
pub const EXPIRED_JOBS_MAX: usize = 48;
/// Parts that the input of one job shares with other jobs.
pub const INPUT_PARTS_MAX: usize = 128;
/// Requests or event pages that one expiry command removes at the most.
pub const EXPIRED_RECORDS_MAX: usize = 480;
/// Commands in one batch.
pub const BATCH_COMMANDS_MAX: usize = 256;
/// Bytes of one encoded command: the largest specification, with room for its envelope.
pub const COMMAND_BYTES_MAX: usize = 2 * 1_024 * 1_024;
/// Bytes of one batch's payload: natural batching stops at 128 KiB, a single large command may exceed that.
pub const BATCH_BYTES_MAX: usize = COMMAND_BYTES_MAX + 256 * 1_024;
/// Records that one command may put or remove, by construction of the other bounds (R8); asserted after each.
pub const RECORDS_TOUCHED_MAX: usize = 1_024;
/// Entries between two links of the hash chain that are kept for `AssertHash`.
pub const HASH_KEPT_EVERY: u64 = 512;
/// How long a request id is remembered (R10).
pub const DEDUP_WINDOW: Millis = Millis(api::DEDUP_WINDOW_MS);
/// How many requests are remembered at the most.
pub const DEDUP_RECORDS_MAX: u64 = 2_000_000;
/// How far ahead of ledger time the time in a request id may be.
pub const REQUEST_AHEAD_MAX: Millis = Millis(5_000);

/// Roots of the cluster's certificates: the one that signs, and one on its way in or out.
pub const ROOTS_MAX: usize = 2;
/// Bytes of a root's certificate, and of its cross-certificate from the previous root.
pub const ROOT_CERTIFICATE_BYTES_MAX: usize = 4_096;
/// Bytes of a root's wrapped key.
pub const WRAPPED_KEY_BYTES_MAX: usize = 1_024;
/// Bytes of the encrypted value of a secret, with nonce, tag and padding.
pub const SEALED_SECRET_BYTES_MAX: usize = api::SECRET_BYTES_MAX + 128;
/// Bytes of an encrypted key for secrets.
pub const SEALED_KEY_BYTES_MAX: usize = 64;
/// Keys that are revoked; a further one is refused.
pub const REVOCATIONS_MAX: usize = 4_096;
/// The longest that a certificate of a node or a client may be valid.
pub const CERTIFICATE_LIFE_MAX: Millis = Millis(366 * 24 * 3_600 * 1_000);
/// The longest that a revocation is kept. By then every certificate of the key has expired, even with clock skew.
pub const REVOKED_FOR_MAX: Millis = Millis(CERTIFICATE_LIFE_MAX.0 + 24 * 3_600 * 1_000);
/// Tokens that have neither expired nor been revoked; a further one is refused.
pub const TOKENS_MAX: usize = 1_024;
/// Logins of one token; a further one ends the oldest.
pub const TOKEN_LOGINS_MAX: usize = 32;
/// Tokens that one command expires. Each takes up to three records.
pub const EXPIRED_TOKENS_MAX: usize = 320;
/// Records of each kind of principal without a token.
pub const PRINCIPALS_KEPT_MAX: usize = 16_384;
/// Tokens of one name that one command revokes. Each touches up to three records.
pub const REVOKED_TOKENS_MAX: usize = 256;

/// Lease of a node over its attempts.
pub const LEASE_TTL: Millis = Millis(10_000);
/// Pause between renewals of that lease.
pub const LEASE_RENEWAL: Millis = Millis(3_000);
/// Clock skew that leases allow for.
pub const LEASE_SKEW: Millis = Millis(1_000);

/// Ended jobs are kept this long by default.
pub const ENDED_JOBS_AGE: Millis = Millis(7 * 24 * 3_600 * 1_000);
/// Retention of ended jobs by number.
pub const ENDED_JOBS_MAX: u64 = 1_000_000;
/// Retention of ended jobs by bytes of their records, specifications and tails.
pub const ENDED_BYTES_MAX: u64 = 4 * 1_024 * 1_024 * 1_024;
/// Retention of ended arrays by number.
pub const ENDED_ARRAYS_MAX: u64 = 100_000;
/// Retention of ended arrays by the number of their tasks.
pub const ENDED_TASKS_MAX: u64 = 4_000_000;
/// Retention of ended arrays by bytes of all that is stored of them.
pub const ENDED_ARRAY_BYTES_MAX: u64 = 4 * 1_024 * 1_024 * 1_024;
/// Retention of events by age.
pub const EVENTS_AGE_MAX: Millis = Millis(24 * 3_600 * 1_000);
/// Retention of events by bytes.
pub const EVENTS_BYTES_MAX: u64 = 256 * 1_024 * 1_024;
/// Retention of published events by age.
pub const KEPT_EVENTS_AGE: Millis = Millis(7 * 24 * 3_600 * 1_000);
/// Retention of published events by bytes, for all teams together.
pub const KEPT_EVENTS_BYTES: u64 = 1_024 * 1_024 * 1_024;
/// Published events and cursors that one command removes. Each touches up to 4 records.
pub const EXPIRED_KEPT_MAX: usize = 200;
/// Waiting steps that one command of a pass looks at. Each touches up to 14 records.
pub const RECEIVERS_WOKEN_MAX: usize = 64;
/// The same for the command that publishes the event, which also starts its readers.
pub const RECEIVERS_WOKEN_AT_ONCE: usize = 8;
/// Events that one step looks at in one command, while they are outside of the limits of their publishers.
pub const EVENTS_PASSED_MAX: usize = 32;
const _: () = assert!(api::EVENTS_REPLAYED_MAX <= RUNS_STARTED_MAX, "one command starts the runs of a replay");
/// Bytes of the target, and of the detail, of a row of the audit log. Longer texts are cut.
pub const AUDIT_TEXT_BYTES_MAX: usize = 1_024;
/// Rows of the audit log are kept this long by default.
pub const AUDIT_AGE: Millis = Millis(365 * 24 * 3_600 * 1_000);
/// Bytes of them that are kept by default.
pub const AUDIT_BYTES: u64 = 256 * 1_024 * 1_024;
