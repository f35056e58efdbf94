//! What a server answers. Variants are only ever added at the end: their order is the wire format.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::audit::AuditReply;
use crate::cost::CostReply;
use crate::definition::DefinitionReply;
use crate::files::FilesReply;
use crate::function::FunctionReply;
use crate::graph::GraphSubmitted;
use crate::ids::JobId;
use crate::key::KeyReply;
use crate::model::ModelReply;
use crate::overview::{OverviewReply, StuckReason};
use crate::queue::QueueReply;
use crate::refusal::ErrorBody;
use crate::role::TokenRole;
use crate::search::SearchPage;
use crate::secret::SecretReply;
use crate::service_request::ServiceReply;
use crate::step::StepReply;
use crate::team::TeamReply;
use crate::terminal::TerminalReply;
use crate::token_limits::TokenLimits;
use crate::value::JobValue;
use crate::view::{
    ArrayView, AuthorityView, Certificate, ClusterStatus, ContentHash, CopyPiece, CreatedToken, EventPage,
    JobExplanation, JobHistory, JobLogs, JobPage, JobState, JobSummary, JobView, LedgerCopy, MembersView, NodeDetail,
    NodeLabels, NodeView, NodeWork, OutputPage, QueuePage, QueueView, Removal, RevokedKey, TokenView, Trusted,
    WorkPage, WorkerView,
};

/// One answer of the client plane.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Response {
    /// The index that the answering node had applied (R13).
    pub applied_index: u64,
    /// The reply, or the refusal.
    pub outcome: Result<Reply, ErrorBody>,
}

impl Response {
    /// Leaves out the rows that a client with this version of the protocol can't read, so that it still gets the others.
    #[doc(hidden)]
    #[must_use]
    pub fn readable_in(mut self, version: u16) -> Self {
        if version < 5
            && let Ok(Reply::Overview(OverviewReply::Stuck(stuck))) = &mut self.outcome
        {
            let all = stuck.groups.len();
            stuck.groups.retain(|group| group.reason != StuckReason::DoesNotStop);
            stuck.more |= stuck.groups.len() < all;
        }
        self
    }
}

/// The reply to a successful request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "ClientReply")]
pub enum Reply {
    /// To `Hello`.
    Welcome(Welcome),
    /// To `Submit`, `SubmitArray` and `Retry`.
    Submitted(Submitted),
    /// To `SubmitMany`: one outcome for each job, in the order of the request.
    SubmittedMany(Vec<Result<Submitted, ErrorBody>>),
    /// To `Wait`: the job. It may still be running if the time was up.
    Waited(Box<JobView>),
    /// To `Info`.
    Job(Box<JobView>),
    /// To `List`.
    Jobs(JobPage),
    /// To `ResolvePrefix`.
    Prefix(PrefixMatch),
    /// To `Cancel`.
    Cancelled(Cancelled),
    /// To `History`.
    History(Box<JobHistory>),
    /// To `Logs`.
    Logs(JobLogs),
    /// To `Nodes`.
    Nodes(Vec<NodeView>),
    /// To `Status` and `FinishUpgrade`.
    Status(Box<ClusterStatus>),
    /// To `MarkContentHash`: the index at which every replica hashes its tables.
    ContentHashMarked(u64),
    /// To `ContentHash`.
    ContentHash(ContentHash),
    /// To `Explain`.
    Explained(Box<JobExplanation>),
    /// To `DrainNode` and `WaitForNode`.
    NodeWork(NodeWork),
    /// To `Follow`.
    Output(OutputPage),
    /// To `PutItems`.
    ItemsPut(ItemsPut),
    /// To `ArrayStatus`.
    Array(Box<ArrayView>),
    /// To `PauseJob`.
    Paused(Paused),
    /// To `PauseQueue`: the queue as it is now.
    QueuePaused(Box<QueueView>),
    /// To `Queues`.
    Queues(QueuePage),
    /// To `NodeInfo`.
    Node(Box<NodeDetail>),
    /// To `LabelNode`.
    NodeLabels(NodeLabels),
    /// To `Trust`.
    Trusted(Trusted),
    /// To `RenewCertificate` and `Join`.
    Certificate(Certificate),
    /// To `Authority`, `RotateAuthority` and `AbortRotation`.
    Authority(Box<AuthorityView>),
    /// To `RevokeKey`.
    KeyRevoked(RevokedKey),
    /// To `CreateToken`.
    TokenCreated(Box<CreatedToken>),
    /// To `Tokens`, by name.
    Tokens(Vec<TokenView>),
    /// To `RevokeToken`: the token before it was revoked.
    TokenRevoked(Box<TokenView>),
    /// To `Members` and `SetVoters`.
    Members(MembersView),
    /// To `TransferLeader`: the name of the new leader.
    LeaderMoved(String),
    /// To `RemoveNode`.
    NodeRemoved(Removal),
    /// To `CopyLedger`.
    LedgerCopy(Box<LedgerCopy>),
    /// To `ReadCopy`.
    CopyPiece(CopyPiece),
    /// To `Events`.
    Events(EventPage),
    /// To `OpenWorker` and `TakeWork`.
    Work(WorkPage),
    /// To `ReportWork`: the ledger has recorded the reports, or no longer needs them.
    WorkReported,
    /// To `CloseWorker`.
    WorkerClosed,
    /// To `Workers`, by name.
    Workers(Vec<WorkerView>),
    /// To `ReportOutput`.
    OutputReported,
    /// To `Queue`.
    Queue(QueueReply),
    /// To `Step`.
    Step(StepReply),
    /// To `Key`.
    Key(KeyReply),
    /// To `Definition`.
    Definition(DefinitionReply),
    /// To `SubmitGraph`.
    GraphSubmitted(GraphSubmitted),
    /// To `Secret`.
    Secret(SecretReply),
    /// To `Audit`.
    Audit(AuditReply),
    /// To `Overview`.
    Overview(OverviewReply),
    /// To `Terminal`.
    Terminal(TerminalReply),
    /// To `Files`.
    Files(FilesReply),
    /// To `Function`.
    Function(FunctionReply),
    /// To `Service`.
    Service(ServiceReply),
    /// To `Model`.
    Model(ModelReply),
    /// To `Cost`.
    Cost(CostReply),
    /// To `Team`.
    Team(TeamReply),
    /// To `Value`.
    Value(Box<JobValue>),
    /// To `Search`.
    Search(Box<SearchPage>),
    /// To the request for the status of the archive.
    Archive(Box<crate::archive::ArchiveStatus>),
    /// To a request about the signed URL of a job.
    JobUrl(crate::job_url::JobUrlReply),
    /// To `Erasure`.
    Erasure(crate::erasure::ErasureReply),
    /// To `ChangeJobs`.
    ChangedJobs(crate::bulk::ChangedJobs),
    /// To a request about a command inside a running job.
    Exec(crate::exec::ExecReply),
    /// To `Login`. False if `Close` was made with a token itself, which stays valid.
    LoginChanged(bool),
    /// To `RevokeToken` with `dry_run`.
    TokenWork(Box<crate::view::TokenWork>),
    /// To a request about a trial.
    Trial(crate::trial::TrialReply),
}

/// The server's greeting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// The protocol version of the server.
    pub version: u16,
    /// The cluster's id.
    pub cluster_id: String,
    /// The answering node's name.
    pub node: String,
    /// The caller's identity, as the server has authenticated it.
    pub principal: String,
    /// The server's clock, in milliseconds since 1970; clients generate ids from it.
    pub server_time_ms: u64,
    /// The leader's client address, if one is known.
    pub leader: Option<String>,
    /// Whether the answering node leads.
    pub is_leader: bool,
    /// Client addresses of the cluster's nodes.
    pub addresses: Vec<String>,
    /// The caller's name: the person of its token, else the name of its token or certificate.
    #[serde(default)]
    pub name: Option<String>,
    /// What the caller may do.
    #[serde(default)]
    pub role: Option<TokenRole>,
    /// The cluster's name.
    #[serde(default)]
    pub cluster_name: Option<String>,
    /// The limits of the caller's token. None if it has none.
    #[serde(default)]
    pub limits: Option<Box<TokenLimits>>,
    /// The team in which the caller acts: that of its token, or the one that it has chosen. None if it has neither.
    #[serde(default)]
    pub team: Option<String>,
    /// Whether the caller may choose any team: an administrator, operator or viewer without one.
    #[serde(default)]
    pub sees_all_teams: bool,
    /// Whether the cluster has teams beside `default`.
    #[serde(default)]
    pub has_teams: bool,
}

impl Welcome {
    /// Whether the caller is confined to a team, and so may make no request that concerns the whole cluster.
    #[must_use]
    pub const fn has_team(&self) -> bool {
        self.team.is_some() && !self.sees_all_teams
    }
}

/// A job is accepted: on fsynced disk on a majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Submitted {
    /// The job's id. It differs from the requested id if `existing` is set.
    pub job_id: JobId,
    /// Whether an idempotency key or `unique` led to a job that was accepted before under another id.
    pub existing: bool,
}

/// The items of an upload so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ItemsPut {
    /// Items in all.
    pub items: u32,
    /// The digest of all of them, which the array's submission names.
    pub digest: [u8; 16],
}

/// A cancellation is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Cancelled {
    /// The job.
    pub job_id: JobId,
    /// Its state now: `cancelled`, or `stopping` while an attempt still holds its node.
    pub state: JobState,
}

/// A pause or a resume is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Paused {
    /// The job or array.
    pub job_id: JobId,
    /// Whether it is paused now.
    pub paused: bool,
    /// Its state now. A running attempt continues.
    pub state: JobState,
}

/// The jobs that match a prefix.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrefixMatch {
    /// At most `limits::PREFIX_CANDIDATES_MAX` of them.
    pub jobs: Vec<JobSummary>,
    /// Whether there are more.
    pub more: bool,
}
