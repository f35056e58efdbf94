//! Every bound of the client plane, by name. A request that exceeds one is refused with that name.
//!
//! The server checks the same bounds again and has the last word; a client refuses early so that a request that can
//! never be accepted costs no network. Nothing else may hold a number that bounds a request: the ledger refers to these, too.

/// Bytes of one frame's body, requests and replies alike. A longer one closes the connection.
pub const FRAME_BYTES_MAX: u32 = 4 * 1024 * 1024;
/// Bytes in front of a frame's body: length (u32) and correlation id (u64), both little-endian.
pub const FRAME_HEADER_BYTES: usize = 12;

/// Bytes of a job's standard input, sent inline.
pub const STDIN_BYTES_MAX: usize = 1024 * 1024;
/// Bytes of a job's name.
pub const NAME_BYTES_MAX: usize = 128;
/// Bytes of a queue's name.
pub const QUEUE_BYTES_MAX: usize = 128;
/// Words of a command, the program included.
pub const COMMAND_WORDS_MAX: usize = 1024;
/// Bytes of one word of a command, or of one variable as `NAME=VALUE`: Linux passes no longer strings to a program.
pub const WORD_BYTES_MAX: usize = 128 * 1024 - 1;
/// Bytes of a command, all words together, with one more for each.
pub const COMMAND_BYTES_MAX: usize = 256 * 1024;
/// Variables in a job's environment.
pub const ENV_COUNT_MAX: usize = 256;
/// Bytes of a job's environment, names and values together, with two more for each variable.
pub const ENV_BYTES_MAX: usize = 256 * 1024;
/// Bytes of a working directory's path.
pub const WORKING_DIRECTORY_BYTES_MAX: usize = 4096;
/// Labels that a user may put on a job.
pub const LABELS_MAX: usize = 32;
/// Bytes of one label's name.
pub const LABEL_NAME_BYTES_MAX: usize = 256;
/// Bytes of one label's value.
pub const LABEL_VALUE_BYTES_MAX: usize = 256;
/// Bytes of the context that a job is submitted with, names and values together.
pub const CONTEXT_BYTES_MAX: usize = 8 * 1024;
/// The label that names the zone of a node. By default, voters and instances are spread over its values.
pub const ZONE_LABEL: &str = "zone";
/// Nodes and workers set the labels with this prefix to describe themselves. Users set other labels.
pub const RESERVED_LABEL_PREFIX: &str = "quorla.";
/// The prefix of the label for each function that a worker offers. The function's name follows; the value is its
/// version, or empty.
pub const FUNCTION_LABEL_PREFIX: &str = "quorla.function.";
/// Label constraints of one job.
pub const CONSTRAINTS_MAX: usize = 16;
/// Values of one `in` constraint.
pub const CONSTRAINT_VALUES_MAX: usize = 64;
/// Bytes of all labels and values in one job's constraints.
pub const CONSTRAINT_BYTES_MAX: usize = 4096;
/// Jobs that one job can wait for before it starts.
pub const AFTER_MAX: usize = 100;
/// Jobs in one request in which jobs wait for each other, and steps of one definition.
pub const GRAPH_JOBS_MAX: usize = 100;

/// Dependencies that these jobs or steps name, in all.
pub const GRAPH_EDGES_MAX: usize = 400;

/// Definitions in a cluster.
pub const DEFINITIONS_MAX: usize = 250_000;

/// Bytes of one definition, in its binary encoding.
pub const DEFINITION_BYTES_MAX: usize = 256 * 1024;

/// Bytes of a definition file. The largest definition fits, even if each of its bytes is escaped.
pub const DEFINITION_FILE_BYTES_MAX: usize = 8 * DEFINITION_BYTES_MAX;

/// Levels of lists and tables in a definition file.
pub const DEFINITION_FILE_DEPTH_MAX: usize = 32;

/// Bytes of all definitions of one `quorla apply`, in their binary encoding.
pub const APPLY_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Definitions that `quorla apply` has sent, and that are not answered yet.
pub const APPLY_IN_FLIGHT_MAX: usize = 64;

/// Bytes of the name of a definition, of one of its steps, of an event, or of a secret.
pub const SHORT_NAME_BYTES_MAX: usize = 63;

/// Versions of a definition that are kept for a rollback.
pub const DEFINITION_VERSIONS_KEPT: u32 = 10;

/// Runs of a definition whose outcome it keeps after retention has removed their jobs.
pub const RUN_OUTCOMES_KEPT: usize = 10;
/// Notes that are kept in the history of a definition: changes, skipped runs, and refused deliveries.
pub const DEFINITION_NOTES_KEPT: u64 = 100;

/// Definitions, or runs of one definition, in one page of a list.
pub const DEFINITIONS_LISTED_MAX: usize = 500;

/// Due times of a schedule that one request can ask for.
pub const DUE_TIMES_MAX: u32 = 1_000;
/// Parameters of a definition.
pub const PARAMS_MAX: usize = 32;
/// Bytes of all parameter names and values together.
pub const PARAMS_BYTES_MAX: usize = 4096;
/// Tasks of a step that are given as a list, or by the result of another step.
pub const STEP_ITEMS_MAX: usize = 100_000;
/// Tasks of a step whose results or files another step takes.
pub const SOURCE_TASKS_MAX: u32 = 10_000;
/// Bytes of results and digests that one run keeps for its later steps.
pub const RUN_DATA_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Definitions that one event can start.
pub const EVENT_READERS_MAX: usize = 64;

/// Bytes of the input of an event. Each of its readers gets a copy.
pub const EVENT_BYTES_MAX: usize = 64 * 1024;

/// Kept events of one page of a list.
pub const KEPT_EVENTS_LISTED_MAX: usize = 50;

/// Kept events that one request gives to a definition.
pub const EVENTS_REPLAYED_MAX: usize = 64;

/// The body of a webhook: 25 MiB, which covers what GitHub sends. Above [`STDIN_BYTES_MAX`], it becomes a file set.
pub const HOOK_BODY_BYTES_MAX: usize = 25 << 20;

/// How far the signed timestamp of a webhook may be from the node's clock, in milliseconds.
pub const HOOK_AGE_MS_MAX: u64 = 5 * 60 * 1000;

/// A node notes refused deliveries at most this often for each definition and reason, in milliseconds.
pub const HOOK_NOTE_EVERY_MS: u64 = 10_000;

/// Bytes of the URL to which the end of a job is posted.
pub const NOTIFY_URL_BYTES_MAX: usize = 2048;

/// The width of a session's terminal. A wider window uses only a part of its columns.
pub const WINDOW_COLUMNS_MAX: u16 = 500;

/// The height of a session's terminal. With the width, it keeps a whole screen within one frame.
pub const WINDOW_ROWS_MAX: u16 = 180;

/// The least width and height of a session's terminal.
pub const WINDOW_SIDE_MIN: u16 = 2;

/// The idle timeout of a session that names none, in milliseconds.
pub const IDLE_TIMEOUT_MS_DEFAULT: u64 = 24 * 60 * 60 * 1000;

/// The shortest idle timeout of a session, in milliseconds.
pub const IDLE_TIMEOUT_MS_MIN: u64 = 1_000;

/// Bytes of keystrokes in one request.
pub const KEYSTROKES_BYTES_MAX: usize = 16 * 1024;

/// How long a node waits for a change of a screen before it answers, in milliseconds.
pub const SCREEN_WAIT_MS: u64 = 2_000;

/// Sessions in one list.
pub const SESSIONS_LISTED_MAX: usize = 1_000;

/// How long the id of a webhook's delivery is remembered, in milliseconds.
pub const DELIVERY_WINDOW_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// Secrets in a cluster.
pub const SECRETS_MAX: u32 = 2_000;
/// Bytes of the value of a secret.
pub const SECRET_BYTES_MAX: usize = 16 * 1024;
/// Definitions that one secret may name as its users, and as many tokens.
pub const SECRET_USERS_MAX: usize = 32;
/// Secrets of one job.
pub const JOB_SECRETS_MAX: usize = 32;
/// Bytes of the name of a variable that receives a secret.
pub const SECRET_VARIABLE_BYTES_MAX: usize = 128;

/// Bytes of the key of a job.
pub const KEY_BYTES_MAX: usize = 256;
/// Keys in one page of a list.
pub const KEYS_LISTED_MAX: usize = 500;
/// Calls that are shown of a key, the newest ones.
pub const KEY_CALLS_SHOWN_MAX: usize = 50;
/// Starts per period in a rate limit.
pub const RATE_STARTS_MAX: u32 = 1_000;
/// The shortest period of a rate limit, in milliseconds.
pub const RATE_MS_MIN: u64 = 1_000;
/// The longest period of a rate limit, in milliseconds.
pub const RATE_MS_MAX: u64 = 24 * 60 * 60 * 1000;
/// Failures in a row that the breaker of a queue can allow.
pub const BREAKER_FAILURES_MAX: u32 = 1_000;
/// Steps that one job may request, those of its earlier attempts and of the jobs that it retries included.
pub const STEPS_MAX: u32 = 10_000;
/// Past jobs in one trial.
pub const TRIAL_JOBS_MAX: u32 = 1_000;
/// Runs and scores that one trial has at a time.
pub const TRIAL_RUNS_AT_ONCE: usize = 8;
/// Bytes of an answer to a question.
pub const ANSWER_BYTES_MAX: usize = 4 * 1024;
/// Answers that a question allows, and names of tokens whose holders may answer it.
pub const ANSWERS_MAX: usize = 64;
/// The depth to which steps can be nested.
pub const STEP_DEPTH_MAX: u8 = 16;
/// Steps that one job waits for at a time.
pub const STEPS_AWAITED_MAX: usize = 256;
/// Steps in one page of a list.
pub const STEPS_LISTED_MAX: usize = 500;
/// Recorded steps in one page for a program that replays them.
pub const STEPS_REPLAYED_MAX: usize = 2_000;
/// Bytes of the order in which a program has seen its steps end. A step beside others takes about 40.
pub const ORDER_BYTES_MAX: u32 = 1024 * 1024;
/// Bytes that one request appends to that order.
pub const ORDER_APPENDED_BYTES_MAX: usize = 64 * 1024;
/// Steps that one request cancels because they have lost a race.
pub const LOSERS_MAX: usize = 32;
/// Steps that are named as left out by an attempt.
pub const STEPS_LEFT_OUT_SHOWN: usize = 100;
/// Bytes of the fingerprint by which a library recognises its request for a step.
pub const FINGERPRINT_BYTES_MAX: usize = 64;
/// Bytes of the type of a failure.
pub const FAILURE_TYPE_BYTES_MAX: usize = 256;
/// Bytes of the message of a failure, or of its cause.
pub const FAILURE_MESSAGE_BYTES_MAX: usize = 4 * 1024;
/// Bytes of the details of a failure.
pub const FAILURE_DETAILS_BYTES_MAX: usize = 16 * 1024;
/// Milliseconds that a request for a step waits for its end, and that its job keeps its slot meanwhile.
pub const STEP_WAIT_MS_MAX: u64 = 10_000;
/// Nodes that vote on the ledger; their number is odd.
pub const VOTERS_MAX: u8 = 5;
/// Slots that one job may occupy; the least is 1.
pub const SLOTS_MAX: u32 = 160;
/// Bytes of the name of a counted resource.
pub const COUNTED_RESOURCE_BYTES_MAX: usize = 32;
/// The most that a node may have, or a job take, of one counted resource.
pub const COUNTED_RESOURCE_MAX: u32 = 1024;
/// Different counted resources of one node or job.
pub const COUNTED_RESOURCES_MAX: usize = 8;
/// Calls that a worker may still hold from a lost node: those that occupy a slot, and those whose results are being
/// reported.
pub const CALLS_KEPT_MAX: usize = 1_600;
/// The highest priority; the lowest is 0.
pub const PRIORITY_MAX: u8 = 100;
/// Attempts of one job.
pub const ATTEMPTS_MAX: u32 = 100;
/// Exit codes that one retry policy may name.
pub const RETRYABLE_EXIT_CODES_MAX: usize = 64;
/// Jitter of a backoff, in percent of the delay.
pub const JITTER_PERCENT_MAX: u8 = 100;
/// The longest timeout, backoff or grace, and how far ahead a job may be submitted.
pub const SPAN_MS_MAX: u64 = 366 * 24 * 60 * 60 * 1000;
/// Bytes kept of each output stream when a job does not say.
pub const OUTPUT_TAIL_BYTES_DEFAULT: u32 = 8 * 1024;
/// Bytes that may be kept of each output stream.
pub const OUTPUT_TAIL_BYTES_MAX: u32 = 64 * 1024;
/// Thousandths of a CPU that a job may be limited to.
pub const CPU_LIMIT_MILLI_MAX: u64 = 1_000_000;
/// The lowest CPU limit of a job, in thousandths of a CPU.
pub const CPU_LIMIT_MILLI_MIN: u64 = 10;
/// The least memory that a job may be limited to, in bytes.
pub const MEMORY_LIMIT_BYTES_MIN: u64 = 1024 * 1024;
/// Bytes that a job may be limited to: of memory, of each file, of a core dump.
pub const LIMIT_BYTES_MAX: u64 = 1 << 50;
/// Processes and threads that a job may be limited to.
pub const PROCESSES_LIMIT_MAX: u64 = 4_194_304;
/// Open files that each process of a job may be limited to.
pub const OPEN_FILES_LIMIT_MAX: u64 = 1_048_576;
/// The lowest limit on open files.
pub const OPEN_FILES_LIMIT_MIN: u64 = 4;
/// Bytes of the user that a job runs as.
pub const USER_BYTES_MAX: usize = 64;
/// Bytes of an idempotency key.
pub const IDEMPOTENCY_KEY_BYTES_MAX: usize = 256;
/// Bytes of a reason given with a cancellation.
pub const REASON_BYTES_MAX: usize = 256;

/// Jobs that have not ended; a submit beyond it is refused.
pub const LIVE_JOBS_MAX: usize = 1_000_000;
/// Tasks of one array; their indices are below this.
pub const ARRAY_TASKS_MAX: u32 = 1_000_000;
/// Bytes of one item of an array.
pub const ITEM_BYTES_MAX: usize = 4096;
/// Bytes of all items of one array.
pub const ITEMS_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Each `PutItems` except the last holds a multiple of this many items.
pub const ITEMS_PER_BLOCK: usize = 256;
/// Items in one `PutItems`.
pub const PUT_ITEMS_MAX: usize = 8192;
/// Bytes of the items in one `PutItems`.
pub const PUT_ITEMS_BYTES_MAX: usize = 1024 * 1024;

/// Bytes that one request adds to the output of a call.
pub const WRITE_BYTES_MAX: usize = 256 * 1024;
/// Functions that one worker may offer.
pub const FUNCTIONS_MAX: usize = 1_000;
/// Functions with a schedule in one version of a service.
pub const FUNCTION_SCHEDULES_MAX: usize = 100;
/// Bytes of the schedule of a function, in its binary encoding.
pub const FUNCTION_SCHEDULE_BYTES_MAX: usize = 512;
/// Functions whose descriptions a cluster keeps.
pub const FUNCTIONS_KEPT_MAX: usize = 10_000;
/// Bytes of all these descriptions, with their earlier versions.
pub const FUNCTIONS_KEPT_BYTES_MAX: u64 = 256 * 1024 * 1024;
/// Versions of a function that are kept. A further one replaces the oldest.
pub const FUNCTION_VERSIONS_KEPT: usize = 10;
/// Functions that one request describes.
pub const FUNCTIONS_DESCRIBED_MAX: usize = 100;
/// Functions in one page of a list.
pub const FUNCTIONS_LISTED_MAX: usize = 200;
/// Bytes of the text that describes a function.
pub const DESCRIPTION_BYTES_MAX: usize = 4 * 1024;
/// Bytes of the schema of a function's input, and of its result.
pub const SCHEMA_BYTES_MAX: usize = 32 * 1024;
/// Labels among the defaults of a function.
pub const FUNCTION_LABELS_MAX: usize = 8;
/// Bytes of a function's name, and of its version.
pub const FUNCTION_BYTES_MAX: usize = 128;
/// Bytes of a function's result and its key's state together, and of the result of a local step. The libraries put a larger
/// result into a file set.
pub const VALUE_BYTES_MAX: usize = 1024 * 1024;
/// Bytes of the message of a failed call. It also takes the place of [`VALUE_BYTES_MAX`] for
/// the results of tasks, of steps of runs, and of cached calls.
pub const RESULT_BYTES_MAX: usize = 64 * 1024;
/// Bytes that are kept of what one call prints, the last ones.
pub const PRINTED_BYTES_MAX: usize = 16 * 1024;
/// The longest that a worker waits for work at the server; it asks again.
pub const WORK_MS_MAX: u64 = 30_000;
/// How long a worker may still finish its calls after its token has expired, in milliseconds.
pub const WORKER_FINISH_MS_MAX: u64 = 60 * 60 * 1000;

/// Jobs in one `SubmitMany`.
pub const SUBMIT_MANY_JOBS_MAX: usize = 256;
/// Bytes of jobs that a client packs into one `SubmitMany` before it begins another.
pub const SUBMIT_MANY_BYTES_TARGET: usize = 256 * 1024;
/// `SubmitMany` requests that one `submit_many` keeps in flight.
pub const SUBMIT_MANY_IN_FLIGHT_MAX: usize = 8;
/// Rows of one page of a list.
pub const LIST_ROWS_MAX: u32 = 1000;
/// Rows of one page of a list when the query does not say.
pub const LIST_ROWS_DEFAULT: u32 = 100;
/// Records that one page of a list scans, matching or not. At this limit the page ends early, and says where the next
/// one begins.
pub const LIST_RECORDS_MAX: usize = 20_000;
/// Jobs that one request deletes, without their steps.
pub const DELETED_JOBS_MAX: usize = 100_000;
/// Labels that a list may ask for at once.
pub const LIST_LABELS_MAX: usize = 8;
/// Queues of one page of their list.
pub const QUEUES_LISTED_MAX: usize = 256;
/// Groups of stuck jobs in one answer.
pub const STUCK_GROUPS_MAX: usize = 50;
/// Jobs of one group of stuck jobs that are listed.
pub const STUCK_JOBS_LISTED_MAX: usize = 1_000;
/// Open questions in one answer.
pub const QUESTIONS_LISTED_MAX: usize = 100;
/// Minutes that the activity of a cluster is counted for.
pub const ACTIVITY_MINUTES: usize = 60;
/// The window over which the leader measures the throughput of a queue, in milliseconds.
pub const QUEUE_FLOW_MS: u64 = 60_000;
/// Candidates that an ambiguous prefix is answered with.
pub const PREFIX_CANDIDATES_MAX: u32 = 10;
/// Events of one page of a job's history.
pub const HISTORY_EVENTS_MAX: u32 = 1000;
/// Bytes of one piece of a copy of the ledger.
pub const COPY_PIECE_BYTES_MAX: u64 = 1024 * 1024;
/// The longest that one `Wait` stays open at the server; clients ask again.
pub const WAIT_MS_MAX: u64 = 30_000;

/// The longest that the answer to a `Run` waits for the job's end. It is short, because the request uses the credit of
/// a submit meanwhile.
pub const RUN_MS_MAX: u64 = 200;

/// Bytes of a job that is sent in a `Run`. A larger job would use the credit of many other requests.
pub const RUN_BYTES_MAX: usize = REQUEST_BYTES_IN_FLIGHT_MAX / REQUESTS_IN_FLIGHT_MAX;

/// The longest that one page of output is waited for; shorter than a wait, so that a stopped server is noticed sooner.
pub const FOLLOW_MS_MAX: u64 = 10_000;

/// Requests that one connection may have in flight, not counting waits.
pub const REQUESTS_IN_FLIGHT_MAX: usize = 4096;
/// Waits that one connection may have in flight. They are counted separately, so that waiting never blocks submitting.
pub const WAITS_IN_FLIGHT_MAX: usize = 16_384;
/// Bytes of requests that one connection may have in flight.
pub const REQUEST_BYTES_IN_FLIGHT_MAX: usize = 32 * 1024 * 1024;
/// Addresses that a client keeps: few enough that all can be dialled within the connect timeout.
pub const ADDRESSES_MAX: usize = 32;
/// Addresses that a greeting names.
pub const ADDRESSES_TOLD_MAX: usize = 16;

/// How long the cluster remembers a request id (R10).
pub const DEDUP_WINDOW_MS: u64 = 24 * 60 * 60 * 1000;
/// How long a client keeps retrying one request: well inside the deduplication window.
pub const RETRY_MS_MAX: u64 = DEDUP_WINDOW_MS / 2;
/// Bytes of the person's name in a token: the longest e-mail address.
pub const PERSON_BYTES_MAX: usize = 254;
/// Rows in a page of the audit log.
pub const AUDIT_LISTED_MAX: u32 = 250;
/// Queues, and prefixes of names, to which one token can be limited.
pub const TOKEN_SCOPES_MAX: usize = 8;

// The bounds of costs and budgets.

/// The largest amount of one charge, price or budget, in whole units of money.
pub const AMOUNT_MAX: u64 = 1_000_000_000_000;
/// Input tokens of one charge, and as many output tokens.
pub const CHARGED_TOKENS_MAX: u64 = 1_000_000_000;
/// Bytes of the name of a model or a paid service.
pub const PAID_NAME_BYTES_MAX: usize = 256;
/// Tries at providers that one attempt of a model request may be charged for.
pub const CHARGES_MAX: u32 = 64;
/// Different labels of a job that spends, together with those of the jobs above it.
pub const CHARGED_LABELS_MAX: usize = 128;
/// Days for which sums are kept.
pub const COST_DAYS_KEPT: u32 = 400;
/// Values of one kind, such as queues or the values of one label, that get a sum of their own, for each team and day.
pub const COST_VALUES_MAX: u32 = 5_000;
/// Names of labels that get sums, for each team and day.
pub const COST_LABELS_MAX: usize = 64;
/// Values of all labels together that get a sum of their own, for each team and day.
pub const COST_LABEL_VALUES_MAX: u32 = 20_000;
/// Rows in one report of costs.
pub const COST_ROWS_MAX: u32 = 10_000;
/// Different values that one report adds up.
pub const COST_GROUPS_MAX: usize = 250_000;
/// Budgets of one team, without those that jobs were submitted with.
pub const BUDGETS_MAX: usize = 10_000;
/// Budgets in one page of their list.
pub const BUDGETS_LISTED_MAX: usize = 250;
/// The part of a budget at which its event is published, in percent.
pub const BUDGET_WARNING_PERCENT: u8 = 80;

// The bounds of file sets, and of the images that are stored as such.

/// Bytes of a piece: files are cut into pieces of this size. Digests depend on it, so it can never change.
pub const PIECE_BYTES_MAX: usize = 1024 * 1024;
/// Bytes of all files of one file set.
pub const SET_BYTES_MAX: u64 = 256 << 30;
/// Files, links and empty directories in one file set.
pub const SET_FILES_MAX: usize = 500_000;
/// Bytes of the encoded list of one file set: its paths, link targets and hashes.
pub const SET_LIST_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Bytes of the encoded times of a set's files, which is enough for at least 130,000 files. A set with more has no times.
pub const SET_TIMES_BYTES_MAX: usize = 1024 * 1024;
/// Bytes of a path in a file set, and of the target of a link.
pub const SET_PATH_BYTES_MAX: usize = 4095;
/// Bytes of one component of a path in a file set.
pub const SET_NAME_BYTES_MAX: usize = 255;
/// Components of a path in a file set.
pub const SET_DEPTH_MAX: usize = 128;
/// Pieces that one request names or carries.
pub const PIECES_ASKED_MAX: usize = 16_384;
/// Bytes of the pieces in one request or reply.
pub const PIECES_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Entries in a page of a file set.
pub const ENTRIES_LISTED_MAX: u32 = 1_000;
/// Entries of a list of allowed hosts.
pub const ALLOWED_HOSTS_MAX: usize = 128;
/// Functions in `allow_functions`.
pub const ALLOWED_FUNCTIONS_MAX: usize = 64;
/// Connections that one attempt has open to its proxy. It may have as many again to the cluster.
pub const PROXY_CONNECTIONS_MAX: usize = 512;
/// Refused hosts that are recorded for one attempt. Further ones are only counted.
pub const REFUSED_HOSTS_MAX: usize = 16;
/// File sets in the directory of one job.
pub const JOB_FILES_MAX: usize = 128;
/// Paths that one job saves.
pub const SAVE_PATHS_MAX: usize = 64;
/// Warnings about the files of one attempt.
pub const FILES_WARNINGS_MAX: usize = 8;
/// Bytes of one such warning.
pub const FILES_WARNING_BYTES_MAX: usize = 1_536;
/// File sets that one input or result refers to.
pub const SETS_REFERRED_MAX: usize = 256;
/// Tasks of an array whose saved files can be joined into one set.
pub const TASKS_JOINED_MAX: usize = 100_000;
/// Bytes of the name of a file set.
pub const FILES_NAME_BYTES_MAX: usize = 128;
/// Bytes of the name of an image.
pub const IMAGE_NAME_BYTES_MAX: usize = 255;
/// Layers of one image.
pub const IMAGE_LAYERS_MAX: u32 = 256;
/// Files, links and directories in all layers of one image.
pub const IMAGE_ENTRIES_MAX: u64 = 2_000_000;
/// Names of file sets in a cluster.
pub const FILES_NAMES_MAX: u32 = 10_000;
/// Versions that are kept of a named file set.
pub const FILES_VERSIONS_MAX: usize = 10;
/// File sets in a cluster, without saved output.
pub const FILE_SETS_MAX: u64 = 500_000;
/// Milliseconds after which the commit of a file set is answered, even if it is still being copied.
pub const FILES_WAIT_MS_MAX: u64 = 20_000;
/// Milliseconds for which a signed URL can work.
pub const FILE_URL_MS_MAX: u64 = 7 * 24 * 60 * 60 * 1000;

// Limits of retention, and of the archive.

/// The shortest time for which ended jobs can be kept: a minute. With less, a client that waits for a job might not find it.
pub const RETENTION_MS_MIN: u64 = 60 * 1000;
/// The longest one: 400 days.
pub const RETENTION_MS_MAX: u64 = 400 * 24 * 3600 * 1000;
/// Jobs that are written to the archive together.
pub const ARCHIVE_BATCH_JOBS_MAX: usize = 1000;
/// Characters of an id that are needed to look it up in the archive: as many as lists show.
pub const ARCHIVE_PREFIX_CHARS_MIN: usize = 8;

// The bounds of models, and of requests to them.

/// Names of models in a cluster.
pub const MODELS_MAX: usize = 256;
/// Bytes of the name of a model.
pub const MODEL_NAME_BYTES_MAX: usize = 96;
/// Providers of one name.
pub const MODEL_PROVIDERS_MAX: usize = 16;
/// Bytes of a provider's URL, and of its own name for a model.
pub const PROVIDER_TEXT_BYTES_MAX: usize = 2048;
/// How often one request is repeated at one provider.
pub const PROVIDER_RETRIES_MAX: u32 = 10;
/// Milliseconds of each timeout of a provider, and of the pause of its breaker.
pub const PROVIDER_TIME_MS_MAX: u64 = 60 * 60 * 1000;
/// Bytes of a request to a model.
pub const MODEL_REQUEST_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Bytes of an answer, or of all events of a stream.
pub const MODEL_ANSWER_BYTES_MAX: usize = 128 * 1024 * 1024;
/// Bytes of a request or an answer in one message between nodes.
pub const MODEL_PART_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Requests to models that one node has open.
pub const MODEL_REQUESTS_OPEN_MAX: usize = 2_048;
/// Bytes of these requests together.
pub const MODEL_REQUESTS_OPEN_BYTES_MAX: usize = 1024 * 1024 * 1024;
/// Bytes of the output items that a node remembers, so that requests can name them by their ids.
pub const MODEL_ITEMS_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Milliseconds that a request to a model waits in its queue.
pub const MODEL_QUEUE_MS_MAX: u64 = 10 * 60 * 1000;

// The bounds of pools: the nodes that join with a reusable token.

/// The label whose value is the name of a node's pool.
pub const POOL_LABEL: &str = "quorla.pool";
/// Different pools that the tokens of a cluster name.
pub const POOLS_MAX: usize = 64;
/// Bytes of the name of a pool.
pub const POOL_NAME_BYTES_MAX: usize = 63;
/// Labels that a token fixes and allows, together.
pub const POOL_LABELS_MAX: usize = 16;
/// The shortest time after which a node of a pool is removed or reported as idle, in milliseconds.
pub const POOL_SPAN_MS_MIN: u64 = 1_000;
/// The longest such time, in milliseconds.
pub const POOL_SPAN_MS_MAX: u64 = 30 * 24 * 60 * 60 * 1000;

// The bounds of routes, and of rates of requests.

/// Bytes of the host of a route: the longest DNS name.
pub const ROUTE_HOST_BYTES_MAX: usize = 253;
/// Bytes of the path of a route.
pub const ROUTE_PATH_BYTES_MAX: usize = 256;
/// Bytes of the name of the header in a route's `affinity`.
pub const ROUTE_HEADER_BYTES_MAX: usize = 128;
/// Bytes of the issuer of a route, and of its audience.
pub const ROUTE_PROVIDER_BYTES_MAX: usize = 512;
/// The latest successful requests of a service that each gateway keeps, and its latest errors. One reply has as many.
pub const SERVICE_REQUESTS_KEPT: usize = 200;
/// Milliseconds for which the signed URL of a job can work.
pub const JOB_URL_MS_MAX: u64 = FILE_URL_MS_MAX;
/// Origins that one route allows.
pub const ROUTE_ORIGINS_MAX: usize = 16;
/// Milliseconds of each timeout of a route.
pub const ROUTE_TIMEOUT_MS_MAX: u64 = 24 * 60 * 60 * 1000;
/// Requests in the rate of a route or a token.
pub const RATE_REQUESTS_MAX: u32 = 100_000_000;

// The labels by which jobs find nodes with sandboxes. A node registers them after it has made one at its start (R78).

/// The label of nodes that can make sandboxes.
pub const SANDBOX_LABEL: &str = "quorla.sandbox";
/// The label of nodes whose sandboxes can have an image.
pub const IMAGES_LABEL: &str = "quorla.sandbox.images";
/// The variable that tells a program that it is in a sandbox.
pub const SANDBOX_VARIABLE: &str = "QUORLA_SANDBOX";

// The limits of sandboxes for code that is not trusted, if they name none (R128).

/// Bytes of memory. It is at most half of the node's memory, and at least what the job reserves.
pub const SANDBOX_MEMORY_BYTES_DEFAULT: u64 = 4 << 30;
/// Processes and threads.
pub const SANDBOX_PROCESSES_DEFAULT: u32 = 4_096;

// The bounds of commands inside running jobs.

/// Such commands at once in one attempt.
pub const EXECS_PER_ATTEMPT_MAX: usize = 32;
/// The same on one node.
pub const EXECS_PER_NODE_MAX: usize = 512;
/// Bytes of each stream in one exchange, and in the node's buffer. A command that prints more waits for its client.
pub const EXEC_BYTES_MAX: usize = 128 * 1024;
/// Bytes of output that a library collects for one result. A command that prints more is stopped.
pub const EXEC_COLLECTED_BYTES_MAX: usize = 16 << 20;
/// How long a node waits for the job to run, or for output, before it answers, in milliseconds.
pub const EXEC_WAIT_MS: u64 = 2_000;
/// Milliseconds without an exchange after which a command is killed.
pub const EXEC_ABANDONED_MS: u64 = 60_000;

// The bounds of searches.

/// Bytes of the text that is searched for. A regular expression may also have only so many characters and classes after its
/// counted repetitions are written out, which bounds the time that it takes for each byte.
pub const SEARCH_TEXT_BYTES_MAX: usize = 1024;
/// Matching lines of one job, unless the query says otherwise.
pub const SEARCH_LINES_DEFAULT: u32 = 10;
/// Matching lines of one job.
pub const SEARCH_LINES_MAX: u32 = 1000;
/// Bytes that are shown of a matching line.
pub const SEARCH_LINE_BYTES_MAX: usize = 400;
/// Milliseconds for one page of a search, with the wait for nodes that do not answer. Most take less than one second.
pub const SEARCH_MS_MAX: u64 = 15_000;

// The bounds of services.

/// Names in the `needs` of a definition.
pub const NEEDS_MAX: usize = 32;
/// Definitions that are listed as needing a service.
pub const NEEDED_BY_LISTED_MAX: usize = 100;
/// Services with `update.on_change` that use one named file set or secret.
pub const WATCHERS_MAX: usize = 500;
/// Services in a cluster.
pub const SERVICES_MAX: usize = 10_000;
/// Instances that one service can ask for.
pub const INSTANCES_MAX: u32 = 1_000;
/// Bytes of the path of a health check, and of all words of its command.
pub const HEALTH_BYTES_MAX: usize = 4_096;
/// Milliseconds between two health checks, at least.
pub const HEALTH_EVERY_MS_MIN: u64 = 100;
/// Failed health checks in a row that a service can tolerate.
pub const HEALTH_FAILURES_MAX: u32 = 100;
/// Old versions of one service that are kept for the jobs that have begun on them.
pub const SERVICE_VERSIONS_KEPT_MAX: usize = 500;
/// Milliseconds of each time in `instances`, `health` and `update`.
pub const SERVICE_SPAN_MS_MAX: u64 = 30 * 24 * 60 * 60 * 1000;

// The bounds of teams.

/// Teams in a cluster, without `default`.
pub const TEAMS_MAX: usize = 256;
/// The highest number that a team can have. Removed teams have used theirs up.
pub const TEAM_ID_MAX: u32 = 50_000;
/// Bytes of the name of a team.
pub const TEAM_NAME_BYTES_MAX: usize = 32;
/// The largest weight of a team.
pub const TEAM_SHARE_MAX: u32 = 1_000;
/// Groups of the identity provider that give a team, and those that give its administration.
pub const TEAM_GROUPS_MAX: usize = 16;
/// Bytes of the name of such a group.
pub const TEAM_GROUP_BYTES_MAX: usize = 256;
/// The label of nodes that give each team a user of its own. Other nodes run jobs of teams only in sandboxes (R77).
pub const TEAMS_LABEL: &str = "quorla.teams";
/// The label of nodes that make sandboxes, but still can't keep teams apart, and so take only jobs of `default` (R77).
pub const ONE_TEAM_LABEL: &str = "quorla.one-team";

// The bounds of traces.

/// Tasks of one array that get spans: the first ones. Tools for traces can't show one with a million tasks.
pub const TRACED_TASKS_MAX: u32 = 1_000;
