//! The requests of a worker: a program that runs functions. It stays with one node, which acts for it towards the
//! ledger.
//!
//! The worker registers at that node, polls for work, and reports how calls ended. Its orders are numbered, so that a
//! lost reply is sent again. It repeats each report until it gets a reply.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::definition::Schedule;
use crate::failure::JobFailure;
use crate::files::Saved;
use crate::ids::{JobId, RequestId};
use crate::job::Function;
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::payload::Payload;
use crate::request::Request;

/// Register a worker. Repeating it with the same id changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenWorker {
    /// The id that the worker generates for this registration. At another node, or after a restart, it is a new worker
    /// with a new id.
    pub worker: RequestId,
    /// Its name in lists and histories. No other worker and no node may have it, but a node that joins later may take
    /// it over.
    pub name: String,
    /// The functions that it offers; at most `limits::FUNCTIONS_MAX`. Of several versions of one, the newest is last.
    pub functions: Vec<Function>,
    /// Calls that it takes at once, at most `limits::SLOTS_MAX`.
    #[schemars(range(min = 1, max = crate::limits::SLOTS_MAX))]
    pub slots: u32,
    /// Its labels, which the constraints of jobs are matched against.
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    /// Whether it understands `files` and `large_input` of a call. Only such workers get these calls.
    #[serde(default)]
    pub reads_files: bool,
    /// A hash of the code of each function that has no version, by name; each at most 128 bytes. Cached results belong to it, and
    /// those of a function that is missing here are not cached. Without this field, the `source` of the descriptions counts.
    #[serde(default)]
    pub sources: Option<BTreeMap<String, String>>,
    /// The schedules of its functions, by name. They take effect only if the worker is an instance of a service, and last
    /// while its version is deployed.
    #[serde(default)]
    pub schedules: BTreeMap<String, Schedule>,
    /// Whether it understands `is_trial` of a call. Only such workers get the runs of trials.
    #[serde(default)]
    pub runs_trials: bool,
}

/// A long poll for orders. Answered as soon as there are any, or when the time is up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TakeWork {
    /// The worker.
    pub worker: RequestId,
    /// `next` of the previous reply, which acknowledges that reply; 0 at first.
    pub after: u64,
    /// Milliseconds after which the server answers anyway, at most `limits::WORK_MS_MAX`.
    pub timeout_ms: u64,
}

/// Reports the ends and the progress of calls. Answered once the ledger has recorded the ends, so that none is lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportWork {
    /// The worker.
    pub worker: RequestId,
    /// Calls that have ended; at most `limits::SLOTS_MAX`.
    #[serde(default)]
    pub ends: Vec<CallEnd>,
    /// The progress of calls that are still running.
    #[serde(default)]
    pub progress: Vec<CallProgress>,
    /// Sent to another node by a worker that has lost its own: the fences of all calls that it still holds from there,
    /// including those that it is reporting. All its other calls run elsewhere at once. At most
    /// `limits::CALLS_KEPT_MAX`.
    #[serde(default)]
    pub keeps: Option<Vec<u64>>,
}

/// How one call ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CallEnd {
    /// The job.
    pub job: JobId,
    /// The attempt.
    pub fence: u64,
    /// Its outcome.
    pub outcome: CallOutcome,
    /// How long it took, in milliseconds of the worker's clock.
    #[serde(default)]
    pub wall_ms: u64,
    /// The new state for the call's key. It is stored only if the call succeeds. `None` keeps the old state. Together
    /// with the result at most what the call's `value_limits` allow.
    #[serde(default)]
    pub state: Option<Payload>,
    /// The file sets that the call has left behind.
    #[serde(default)]
    pub saved: Option<Box<Saved>>,
    /// More about its failure, and whether to try again.
    #[serde(default)]
    pub failure: Option<Box<JobFailure>>,
    /// Whether the function continues as a new job. The result is then the input of that job.
    #[serde(default)]
    pub continues: bool,
    /// The last progress that the call has reported, even if that was sent before. A separate report may come too late.
    #[serde(default)]
    pub progress: Option<Box<Progress>>,
}

impl CallEnd {
    /// An end with nothing but its outcome.
    #[must_use]
    pub const fn new(job: JobId, fence: u64, outcome: CallOutcome) -> Self {
        Self {
            job,
            fence,
            outcome,
            wall_ms: 0,
            state: None,
            saved: None,
            failure: None,
            continues: false,
            progress: None,
        }
    }
}

/// The outcome of a call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CallOutcome {
    /// This result; at most what the call's `value_limits` allow.
    Done(Payload),
    /// A failure. The job's retry policy decides whether another attempt follows.
    Failed {
        /// 1 to 255. It is compared with `retryable_exit_codes`.
        code: u8,
        /// The reason, for people; at most `limits::RESULT_BYTES_MAX`.
        message: String,
    },
    /// Neither success nor failure: the worker could not run it, or was asked to stop. It runs again elsewhere.
    GivenUp,
}

/// What calls have printed. The server keeps it until the ends of these calls are reported, and records it with them. It ignores
/// calls that the worker does not have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportOutput {
    /// The worker.
    pub worker: RequestId,
    /// At most one for each call.
    pub output: Vec<CallOutput>,
}

/// What one call has printed. It replaces what was reported of the same call before.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CallOutput {
    /// The job.
    pub job: JobId,
    /// The attempt.
    pub fence: u64,
    /// The end of the text; the last `limits::PRINTED_BYTES_MAX` are kept.
    pub text: String,
    /// How many bytes went before it and are left out.
    #[serde(default)]
    pub bytes_omitted: u64,
}

/// A request of a worker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WorkerRequest {
    /// Records what calls write while they run.
    Write(WriteOutput),
    /// Extends the lease of this worker, and takes no orders. For a helper process, while the worker itself can't ask.
    Renew(RequestId),
}

/// Output that calls write while they run. Clients that follow it get it at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteOutput {
    /// The worker.
    pub worker: RequestId,
    /// At most `limits::SLOTS_MAX`.
    pub writes: Vec<CallWrite>,
}

/// What a call writes to its standard output.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CallWrite {
    /// The job.
    pub job: JobId,
    /// The attempt.
    pub fence: u64,
    /// How many bytes of this attempt went before it, so that a repeated request changes nothing.
    pub from: u64,
    /// At most `limits::WRITE_BYTES_MAX`. An empty one says that something will follow, even after the end of the attempt.
    pub bytes: Payload,
    /// Whether what the call wrote before does not count any more, because a step whose output is part of it starts over.
    #[serde(default)]
    pub restarts: bool,
    /// Whether nothing follows.
    #[serde(default)]
    pub ends: bool,
}

impl WorkerRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        match self {
            Self::Write(_) => Operation {
                name: "write_output",
                attempt: "write the output of a call",
                effect: Effect::Repeatable,
                access: Access::Workers,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::Renew(_) => Operation {
                name: "renew_lease",
                attempt: "renew a worker's lease",
                effect: Effect::Repeatable,
                access: Access::Workers,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
        }
    }
}

impl Request {
    /// The registered worker that makes this request.
    #[must_use]
    pub const fn worker(&self) -> Option<RequestId> {
        match self {
            Self::TakeWork(TakeWork { worker, .. })
            | Self::ReportWork(ReportWork { worker, .. })
            | Self::ReportOutput(ReportOutput { worker, .. })
            | Self::CloseWorker(worker)
            | Self::Worker(WorkerRequest::Write(WriteOutput { worker, .. }) | WorkerRequest::Renew(worker)) => {
                Some(*worker)
            }
            _ => None,
        }
    }
}

/// The progress of a call. The latest report wins; more than one per second are thinned out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CallProgress {
    /// The job.
    pub job: JobId,
    /// The attempt.
    pub fence: u64,
    /// Its progress.
    pub progress: Progress,
}

/// A progress report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Progress {
    /// Thousandths that are done, if known.
    #[schemars(range(max = 1_000))]
    #[serde(default)]
    pub permille: Option<u16>,
    /// A short message for people; at most `limits::REASON_BYTES_MAX`.
    #[serde(default)]
    pub message: String,
}
