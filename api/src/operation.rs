//! The properties of each request, declared once. Retries, permissions, metrics, credit and messages follow from it.
//!
//! Nothing here has a default, so that a new request doesn't compile before each question about it is answered.

use crate::bulk::JobChange;
use crate::limits::SEARCH_MS_MAX;
use crate::request::{DrainNode, PauseJob, PauseQueue, ReadLevel, Request};
use crate::role::TokenRole;
use crate::value::{ValuePart, ValueQuery};

/// The properties of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Operation {
    /// Its name in metrics.
    pub name: &'static str,
    /// What is attempted, for messages: "submit a job".
    pub attempt: &'static str,
    /// Whether it is safe to repeat.
    pub effect: Effect,
    /// Who may make the request.
    pub access: Access,
    /// When it is answered.
    pub answered: Answered,
    /// Whether tokens of a team may ask.
    pub reach: Reach,
}

/// Whether a request is safe to repeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// It changes nothing in the ledger, so it can be repeated at will.
    Repeatable,
    /// It can change the ledger. If its outcome is unknown, it is repeated with the same ids only (R9).
    Changes,
}

/// Who may make a request. Administrators may make all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Every holder of a token.
    Anyone,
    /// Clients, workers and operators; and viewers, if the request changes nothing.
    Clients,
    /// Clients, workers and operators. For reads that viewers may not make.
    Submitters,
    /// Operators and viewers.
    Observers,
    /// Only operators.
    Operators,
    /// Only workers, because they see the inputs of others.
    Workers,
    /// Only nodes that join.
    Nodes,
    /// Only administrators.
    Admins,
}

/// Whether tokens that belong to a team may make a request that their role permits (R76).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// They may. The request sees and changes only what belongs to the team in which it is made.
    Team,
    /// They may not, because it concerns all teams.
    Cluster,
}

/// When a request is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answered {
    /// As soon as possible.
    AtOnce,
    /// When something has happened, or the time is up.
    Within {
        /// That time, in milliseconds.
        ms: u64,
        /// Whether it waits for changes of the ledger. A node that is cut off from the others learns of none, and refuses.
        needs_majority: bool,
    },
}

use Access::{Admins, Anyone, Clients, Nodes, Observers, Operators, Submitters, Workers};
use Answered::AtOnce;
use Effect::{Changes, Repeatable};

impl Request {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        match self {
            Self::Hello(_) => of_team("hello", "greet the server", Repeatable, Anyone, AtOnce),
            Self::Trust(_) => of_team("trust", "read which CAs the cluster trusts", Repeatable, Anyone, AtOnce),
            Self::Join(_) => of_cluster("join", "join the cluster", Changes, Nodes, AtOnce),

            Self::Submit(_) => of_team("submit_job", "submit a job", Changes, Clients, AtOnce),
            Self::SubmitMany(_) => of_team("submit_jobs", "submit jobs", Changes, Clients, AtOnce),
            Self::SubmitGraph(_) => of_team("submit_graph", "submit jobs", Changes, Clients, AtOnce),
            Self::Run(_) => of_team("wait_run", "submit a job", Changes, Clients, AtOnce),
            Self::Wait(wait) => {
                of_team("wait_job", "wait for a job", Repeatable, Clients, within(wait.timeout_ms, wait.read))
            }
            Self::Info(_) => of_team("job_info", "look up a job", Repeatable, Clients, AtOnce),
            Self::List(_) => of_team("list_jobs", "list jobs", Repeatable, Clients, AtOnce),
            Self::ResolvePrefix(_) => {
                of_team("resolve_prefix", "look up a job by its prefix", Repeatable, Clients, AtOnce)
            }
            Self::Cancel(_) => of_team("cancel_job", "cancel a job", Changes, Clients, AtOnce),
            Self::Retry(_) => of_team("retry_job", "retry a job", Changes, Clients, AtOnce),
            Self::ChangeJobs(asked) => match asked.change {
                JobChange::Cancel { .. } => of_team("cancel_jobs", "cancel jobs", Changes, Clients, AtOnce),
                JobChange::Retry => of_team("retry_jobs", "retry jobs", Changes, Clients, AtOnce),
            },
            Self::History(_) => of_team("job_history", "read a job's history", Repeatable, Clients, AtOnce),
            Self::Logs(_) => of_team("job_logs", "read a job's output", Repeatable, Clients, AtOnce),
            Self::Value(ValueQuery { part: ValuePart::Input, .. }) => {
                of_team("job_input", "read a job's input", Repeatable, Clients, AtOnce)
            }
            Self::Value(_) => of_team("job_result", "read a job's result", Repeatable, Clients, AtOnce),
            Self::Search(_) => {
                let answered = Answered::Within { ms: SEARCH_MS_MAX, needs_majority: false };
                of_team("search_jobs", "search jobs", Repeatable, Clients, answered)
            }
            Self::Explain(_) => of_team("explain_job", "explain a job", Repeatable, Clients, AtOnce),
            Self::Follow(query) => {
                let answered = within(query.timeout_ms, query.read);
                of_team("wait_output", "follow a job's output", Repeatable, Clients, answered)
            }
            Self::PauseJob(PauseJob { paused: true, .. }) => {
                of_team("pause_job", "pause a job", Changes, Clients, AtOnce)
            }
            Self::PauseJob(_) => of_team("pause_job", "resume a job", Changes, Clients, AtOnce),

            Self::SubmitArray(_) => of_team("submit_array", "submit an array", Changes, Clients, AtOnce),
            Self::PutItems(_) => of_team("put_items", "upload an array's items", Changes, Clients, AtOnce),
            Self::ArrayStatus(_) => of_team("array_status", "look up an array", Repeatable, Clients, AtOnce),

            Self::PauseQueue(PauseQueue { paused: true, .. }) => {
                of_team("pause_queue", "pause a queue", Changes, Clients, AtOnce)
            }
            Self::PauseQueue(_) => of_team("pause_queue", "resume a queue", Changes, Clients, AtOnce),
            Self::Queue(request) => request.operation(),
            Self::Queues(_) => of_team("list_queues", "list the queues", Repeatable, Clients, AtOnce),

            Self::Step(request) => request.operation(),
            Self::Key(request) => request.operation(),
            Self::Function(request) => request.operation(),
            Self::Definition(request) => request.operation(),
            Self::Secret(request) => request.operation(),
            Self::Audit(request) => request.operation(),
            Self::Worker(request) => request.operation(),
            Self::Overview(request) => request.operation(),
            Self::Terminal(request) => request.operation(),
            Self::Files(request) => request.operation(),
            Self::Team(request) => request.operation(),
            Self::Cost(request) => request.operation(),
            Self::Model(request) => request.operation(),
            Self::Service(request) => request.operation(),
            Self::Archive(request) => request.operation(),
            Self::JobUrl(request) => request.operation(),
            Self::Erasure(request) => request.operation(),
            Self::Exec(request) => request.operation(),
            Self::Trial(request) => request.operation(),

            Self::Events(query) => {
                of_team("wait_events", "read events", Repeatable, Clients, within(query.timeout_ms, query.read))
            }

            Self::OpenWorker(_) => of_team("open_worker", "open a worker", Changes, Workers, AtOnce),
            Self::TakeWork(query) => {
                let answered = Answered::Within { ms: query.timeout_ms, needs_majority: false };
                of_team("wait_work", "take work", Repeatable, Workers, answered)
            }
            Self::ReportWork(_) => of_team("report_work", "report work", Changes, Workers, AtOnce),
            Self::ReportOutput(_) => of_team("report_output", "report output", Repeatable, Workers, AtOnce),
            Self::CloseWorker(_) => of_team("close_worker", "close a worker", Changes, Workers, AtOnce),
            Self::Workers(_) => of_team("list_workers", "list the workers", Repeatable, Clients, AtOnce),

            Self::Nodes(_) => of_team("list_nodes", "list the nodes", Repeatable, Clients, AtOnce),
            Self::NodeInfo(_) => of_team("node_info", "look up a node", Repeatable, Clients, AtOnce),
            Self::WaitForNode(wait) => {
                of_team("wait_node", "look at a node's work", Repeatable, Clients, within(wait.timeout_ms, wait.read))
            }
            Self::DrainNode(DrainNode { leaves: true, .. } | DrainNode { shrinks: true, .. }) => {
                of_cluster("drain_node", "let a node leave", Changes, Admins, AtOnce)
            }
            Self::DrainNode(DrainNode { draining: true, .. }) => {
                of_cluster("drain_node", "drain a node", Changes, Operators, AtOnce)
            }
            Self::DrainNode(_) => of_cluster("drain_node", "undrain a node", Changes, Operators, AtOnce),
            Self::LabelNode(_) => of_cluster("label_node", "label a node", Changes, Operators, AtOnce),
            Self::RemoveNode(_) => of_cluster("remove_node", "remove a node", Changes, Admins, AtOnce),

            Self::Status => of_team("cluster_status", "read the cluster's status", Repeatable, Clients, AtOnce),
            Self::Members => of_cluster("members", "list the members", Repeatable, Observers, AtOnce),
            Self::SetVoters(_) => of_cluster("set_voters", "set the number of voters", Changes, Admins, AtOnce),
            Self::FinishUpgrade => of_cluster("finish_upgrade", "finish the upgrade", Changes, Admins, AtOnce),
            Self::TransferLeader(_) => of_cluster("transfer_leader", "transfer leadership", Changes, Operators, AtOnce),
            Self::MarkContentHash(_) => of_cluster("mark_content_hash", "mark a content hash", Changes, Admins, AtOnce),
            Self::ContentHash(query) => {
                let answered = Answered::Within { ms: query.timeout_ms, needs_majority: false };
                of_cluster("wait_content_hash", "read a content hash", Repeatable, Observers, answered)
            }
            Self::CopyLedger => of_cluster("copy_ledger", "copy the ledger", Repeatable, Admins, AtOnce),
            Self::ReadCopy(_) => of_cluster("read_copy", "read a copy of the ledger", Repeatable, Admins, AtOnce),

            Self::RenewCertificate(_) => {
                of_cluster("renew_certificate", "renew a certificate", Repeatable, Admins, AtOnce)
            }
            Self::Authority => of_cluster("authority", "read the state of the CA", Repeatable, Observers, AtOnce),
            Self::RotateAuthority(_) => of_cluster("rotate_authority", "rotate the CA", Changes, Admins, AtOnce),
            Self::AbortRotation => {
                of_cluster("abort_rotation", "abort the rotation of the CA", Changes, Admins, AtOnce)
            }
            Self::RevokeKey(_) => of_cluster("revoke_key", "revoke a key", Changes, Admins, AtOnce),
            Self::CreateToken(_) => of_team("create_token", "create a token", Changes, Admins, AtOnce),
            Self::Login(_) => of_team("change_login", "log in or out", Changes, Anyone, AtOnce),
            Self::Tokens => of_team("list_tokens", "list the tokens", Repeatable, Observers, AtOnce),
            Self::RevokeToken(_) => of_team("revoke_token", "revoke a token", Changes, Admins, AtOnce),
        }
    }

    /// Whether it can change the ledger, so that an unknown outcome matters.
    #[must_use]
    pub const fn is_mutating(&self) -> bool {
        matches!(self.operation().effect, Changes)
    }

    /// For how long the server may keep it before it answers, in milliseconds. `None` if it is answered at once. Both
    /// sides count waiting requests separately, so that waiting never stops submitting (R21).
    #[must_use]
    pub const fn wait_ms(&self) -> Option<u64> {
        match self.operation().answered {
            AtOnce => None,
            Answered::Within { ms, .. } => Some(ms),
        }
    }

    /// What is attempted, for messages: "submit a job".
    #[must_use]
    pub const fn describe(&self) -> &'static str {
        self.operation().attempt
    }
}

impl Operation {
    /// Whether a token with this role may make the request. What is not listed here is denied.
    #[must_use]
    pub const fn permits(self, role: TokenRole) -> bool {
        match role {
            TokenRole::Admin => true,
            TokenRole::Client => matches!(self.access, Anyone | Clients | Submitters),
            TokenRole::Worker => matches!(self.access, Anyone | Clients | Submitters | Workers),
            TokenRole::Node => matches!(self.access, Anyone | Nodes),
            TokenRole::Viewer => matches!((self.effect, self.access), (_, Anyone) | (Repeatable, Clients | Observers)),
            TokenRole::Operator => matches!(self.access, Anyone | Clients | Submitters | Observers | Operators),
        }
    }
}

const fn of_team(
    name: &'static str,
    attempt: &'static str,
    effect: Effect,
    access: Access,
    answered: Answered,
) -> Operation {
    Operation { name, attempt, effect, access, answered, reach: Reach::Team }
}

const fn of_cluster(
    name: &'static str,
    attempt: &'static str,
    effect: Effect,
    access: Access,
    answered: Answered,
) -> Operation {
    Operation { name, attempt, effect, access, answered, reach: Reach::Cluster }
}

/// Waits for changes of the ledger, unless the caller accepts this node's local state.
const fn within(ms: u64, read: ReadLevel) -> Answered {
    Answered::Within { ms, needs_majority: !matches!(read, ReadLevel::Stale) }
}
