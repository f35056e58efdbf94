//! The requests of clients; `operation.rs` declares the properties of each. Variants are only ever added at the end:
//! their order is the wire format.
//!
//! Every mutating request carries a request id and is idempotent by it (R10). Every read says how fresh it must be (R13).

mod copy;
mod event;
mod hold;
mod list;
mod members;
mod node;
mod output;
mod token;
mod trust;
mod worker;

use serde::{Deserialize, Serialize};

pub use copy::CopyQuery;
pub use event::EventsQuery;
pub use hold::{PauseJob, PauseQueue};
pub use list::{ListOrder, ListQuery, QueuesQuery};
pub use members::{RemoveNode, SetVoters};
pub use node::{DrainNode, LabelNode, NodeQuery, NodeWait};
pub use output::{FollowQuery, LogsQuery};
pub use token::{CreateToken, Join, LoginRequest, RevokeToken};
pub use trust::{RevokeKey, RotateAuthority};
pub use worker::{
    CallEnd, CallOutcome, CallOutput, CallProgress, CallWrite, OpenWorker, Progress, ReportOutput, ReportWork,
    TakeWork, WorkerRequest, WriteOutput,
};

use crate::audit::AuditRequest;
use crate::codec::GROWTH;
use crate::cost::CostRequest;
use crate::definition::DefinitionRequest;
use crate::files::FilesRequest;
use crate::function::FunctionRequest;
use crate::graph::SubmitGraph;
use crate::ids::{JobId, RequestId};
use crate::job::JobRequest;
use crate::key::KeyRequest;
use crate::model::ModelRequest;
use crate::overview::OverviewRequest;
use crate::queue::QueueRequest;
use crate::search::SearchQuery;
use crate::secret::SecretRequest;
use crate::service_request::ServiceRequest;
use crate::step::StepRequest;
use crate::team::TeamRequest;
use crate::terminal::TerminalRequest;
use crate::value::ValueQuery;

/// The version of the client plane that this library speaks.
pub const PROTOCOL_VERSION: u16 = GROWTH.newest() as u16;

/// One request of the client plane.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "ClientRequest")]
pub enum Request {
    /// The first request on a connection. May be repeated to get the current time and leader.
    Hello(Hello),
    /// Accept one job.
    Submit(Box<Submit>),
    /// Accept several jobs, each with its own reply.
    SubmitMany(Vec<Submit>),
    /// Answer when the job has ended, or when the time is up.
    Wait(Wait),
    /// One job in full.
    Info(JobQuery),
    /// A page of jobs.
    List(ListQuery),
    /// The jobs whose id begins with this text.
    ResolvePrefix(PrefixQuery),
    /// Stop a job.
    Cancel(Cancel),
    /// Submit an ended job again, as a new job.
    Retry(Retry),
    /// A job's attempts and events.
    History(JobQuery),
    /// The recorded output of one attempt.
    Logs(LogsQuery),
    /// Every node.
    Nodes(ReadLevel),
    /// The cluster as the answering node sees it; never forwarded.
    Status,
    /// Makes every replica hash its tables at the index at which this request is applied.
    MarkContentHash(RequestId),
    /// The hash that the *answering node* computed for this mark. The node waits for it up to the given time.
    ContentHash(ContentHashQuery),
    /// Why a job does not run yet, where it runs, or how it ended.
    Explain(JobQuery),
    /// Stop or resume giving new work to a node.
    DrainNode(DrainNode),
    /// The attempts on a node. Answered when a draining node is idle, or when the time is up.
    WaitForNode(NodeWait),
    /// A job's output from a given position. Answered when there is output, when the job has ended, or when the time is
    /// up.
    Follow(FollowQuery),
    /// Accept an array.
    SubmitArray(Box<SubmitArray>),
    /// Add items to an upload. The first such request starts the upload.
    PutItems(PutItems),
    /// An array, with its tasks counted by state.
    ArrayStatus(JobQuery),
    /// Pause or resume a job or an array.
    PauseJob(PauseJob),
    /// Pause or resume a queue.
    PauseQueue(PauseQueue),
    /// A page of queues.
    Queues(QueuesQuery),
    /// One node in full, with what runs there.
    NodeInfo(NodeQuery),
    /// Set and remove labels of a node.
    LabelNode(LabelNode),
    /// The cluster's trusted roots, and when to renew the caller's current certificate (PEM), if it has one. The
    /// connection may have been opened with an older certificate.
    Trust(Option<String>),
    /// Renew the caller's own certificate (PEM), for the same key.
    RenewCertificate(String),
    /// The cluster's root certificates, the certificate of each node, and the revoked keys.
    Authority,
    /// Replace the signing root with a new one.
    RotateAuthority(RotateAuthority),
    /// Remove a new root that does not sign yet.
    AbortRotation,
    /// Revoke a key.
    RevokeKey(RevokeKey),
    /// Create a token.
    CreateToken(CreateToken),
    /// Every token.
    Tokens,
    /// Revoke a token.
    RevokeToken(RevokeToken),
    /// Issue a certificate for a joining node.
    Join(Join),
    /// The members of the ledger, as the leader sees them.
    Members,
    /// Set the number of voters.
    SetVoters(SetVoters),
    /// Transfer leadership to this node, or else to the best candidate. Succeeds if the node is the leader already.
    TransferLeader(Option<String>),
    /// Remove a node that is permanently lost.
    RemoveNode(RemoveNode),
    /// Copy the whole ledger as it is now, to be read piece by piece.
    CopyLedger,
    /// A piece of that copy.
    ReadCopy(CopyQuery),
    /// A page of the cluster's events.
    Events(EventsQuery),
    /// Register a worker.
    OpenWorker(Box<OpenWorker>),
    /// Poll for a worker's next orders.
    TakeWork(TakeWork),
    /// Report the results and progress of calls.
    ReportWork(ReportWork),
    /// Stop giving work to a worker. Answered once its calls have ended and it is deregistered.
    CloseWorker(RequestId),
    /// Every worker.
    Workers(ReadLevel),
    /// Accept one job, and reply with its state when it ends, or after `limits::RUN_MS_MAX`. If the node can't read the
    /// state, the reply is that of `Submit`.
    Run(Box<Submit>),
    /// What calls have printed, before their ends are reported.
    ReportOutput(ReportOutput),
    /// Something about queues.
    Queue(QueueRequest),
    /// Something about steps.
    Step(StepRequest),
    /// Something about functions with keys.
    Key(KeyRequest),
    /// A request of a worker.
    Worker(WorkerRequest),
    /// Something about definitions.
    Definition(DefinitionRequest),
    /// Accept jobs that wait for each other: all of them, or none.
    SubmitGraph(SubmitGraph),
    /// Something about secrets.
    Secret(SecretRequest),
    /// Something about the audit log.
    Audit(AuditRequest),
    /// Something about the cluster as a whole.
    Overview(OverviewRequest),
    /// Something about sessions.
    Terminal(TerminalRequest),
    /// Start to use the newest version that the answering node knows. No node can go back after that.
    FinishUpgrade,
    /// Something about file sets.
    Files(FilesRequest),
    /// Something about the descriptions of functions.
    Function(FunctionRequest),
    /// Something about services.
    Service(ServiceRequest),
    /// Something about models.
    Model(ModelRequest),
    /// Something about costs and budgets.
    Cost(CostRequest),
    /// Something about teams.
    Team(TeamRequest),
    /// The input or the result of a job.
    Value(ValueQuery),
    /// The next matches of a search.
    Search(Box<SearchQuery>),
    /// Something about the archive.
    Archive(crate::archive::ArchiveRequest),
    /// Something about the signed URL of a job.
    JobUrl(crate::job_url::JobUrlRequest),
    /// Deletes jobs, or forgets the data of a customer.
    Erasure(crate::erasure::ErasureRequest),
    /// Cancel or retry a page of the jobs that match a filter.
    ChangeJobs(Box<crate::bulk::ChangeJobs>),
    /// Something about a command inside a running job.
    Exec(crate::exec::ExecRequest),
    /// Begins or ends a login to the console.
    Login(LoginRequest),
    /// Something about a trial of past calls.
    Trial(crate::trial::TrialRequest),
}

/// The caller, and its protocol version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// [`PROTOCOL_VERSION`] of the caller.
    pub version: u16,
    /// The caller's program and version, for the server's log.
    pub agent: String,
    /// The team in which the requests of this stream are made. None: that of the caller's token. Only callers that see
    /// all teams can name another one.
    #[serde(default)]
    pub team: Option<String>,
}

/// A job to accept under an id that the client has generated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Submit {
    /// The job's id, which is also the request's.
    pub job_id: JobId,
    /// The job, including its idempotency key.
    pub job: JobRequest,
}

/// An array to accept under an id that the client has generated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubmitArray {
    /// The array's id, which is also the request's.
    pub array_id: JobId,
    /// The template of each task, including the array's idempotency key. `{}` in its command, or in the strings of a
    /// function's input, stands for the task's item or index.
    pub job: JobRequest,
    /// Which tasks there are.
    pub tasks: TaskSet,
    /// Tasks that may run at once. Default: no limit.
    pub running_max: Option<u32>,
}

/// The tasks of an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TaskSet {
    /// One for each index.
    Range {
        /// The first.
        first: u32,
        /// The last.
        last: u32,
    },
    /// One for each item that was uploaded under the array's id.
    Items {
        /// How many.
        count: u32,
        /// The digest in the reply to the last [`PutItems`].
        digest: [u8; 16],
    },
}

/// Items of an array that will be submitted under this id. Repeating the same items at the same index changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutItems {
    /// The array's id.
    pub array_id: JobId,
    /// The index of the first of these items, a multiple of `limits::ITEMS_PER_BLOCK`. All earlier items must be
    /// uploaded already.
    pub first: u32,
    /// The items. Their number is a multiple of `limits::ITEMS_PER_BLOCK`, except in the last request.
    pub items: Vec<String>,
}

/// Wait for a job's end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wait {
    /// The job.
    pub job: JobId,
    /// Milliseconds after which the server answers anyway, at most `limits::WAIT_MS_MAX`.
    pub timeout_ms: u64,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// One job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobQuery {
    /// The job.
    pub job: JobId,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// Jobs by the first characters of their id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrefixQuery {
    /// The characters, in canonical form.
    pub prefix: String,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// Stop a job that has not ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cancel {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The job.
    pub job: JobId,
    /// The reason, for its history.
    pub reason: Option<String>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// Submit an ended job again, as a new job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retry {
    /// The new job's id, which is also the request's.
    pub job_id: JobId,
    /// The ended job.
    pub of: JobId,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// The content hash of the answering node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentHashQuery {
    /// The index that the mark was applied at.
    pub index: u64,
    /// How long the server may wait for it, in milliseconds.
    pub timeout_ms: u64,
}

/// How fresh a read must be.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReadLevel {
    /// It sees every write that was acknowledged before it was asked.
    #[default]
    Linearizable,
    /// It sees at least this applied index; may be answered by any node.
    AtLeast(u64),
    /// It sees the answering node's local state, which may be out of date.
    Stale,
}
