//! The errors of the client: the three outcomes of R9, and failures outside of them.

use std::path::PathBuf;

use quorla_api::{ErrorBody, ErrorCode, JobId, JobState, JobSummary, ReadJobError};

use crate::token::ParseTokenError;

/// The error of a call.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The cluster refused the request, or this library did by the same rules. It was not done and will not be.
    #[error("{0}")]
    Refused(Box<ErrorBody>),
    /// Whether it was done is not known; asking again is safe only with the same ids or idempotency key.
    #[error("{attempted}: the outcome is unknown: {reason}")]
    OutcomeUnknown {
        /// What was attempted.
        attempted: &'static str,
        /// What happened last.
        reason: String,
        /// The job, when it was a submit.
        job: Option<JobId>,
    },
    /// The servers were reached, but deferred the request until the time was up: overload, or no quorum. It was not
    /// done.
    #[error("{0}")]
    NotNow(Box<ErrorBody>),
    /// Client and server do not trust each other, or speak different protocols. It was not done.
    #[error("{reason}")]
    HandshakeRefused {
        /// Which side refused, and why.
        reason: String,
    },
    /// No server could do it in time. It was not done.
    #[error("{attempted}: gave up after trying {addresses}: {reason}")]
    Unavailable {
        /// What was attempted.
        attempted: &'static str,
        /// The addresses tried.
        addresses: String,
        /// What happened last.
        reason: String,
        /// Some nodes are down, and the handshake with the others fails.
        has_failed_handshake: bool,
    },
    /// The job has not ended within the time that the caller gave.
    #[error("wait for job {job}: it has not ended within {timeout_ms} ms")]
    WaitTimedOut {
        /// The job.
        job: JobId,
        /// The caller's timeout.
        timeout_ms: u64,
    },
    /// Attempts still ran on a draining node when the time that the caller gave was up.
    #[error("wait for node {node}: {} after {timeout_ms} ms", still(*attempts))]
    NodeWaitTimedOut {
        /// The node.
        node: String,
        /// How many, if a node has reported it.
        attempts: Option<u32>,
        /// The caller's timeout.
        timeout_ms: u64,
    },
    /// The drain of the node was ended while the caller waited for it.
    #[error("wait for node {node}: it is no longer draining")]
    NodeUndrained {
        /// The node.
        node: String,
    },
    /// The event was published, but a quota or the token's limits kept it from some of its readers.
    #[error("the event {event} was published, but a quota or the limits of the token kept it from some readers")]
    EventMissed {
        /// The name of the event.
        event: String,
        /// Which readers have it, and which don't.
        published: Box<quorla_api::EventPublished>,
    },
    /// Several jobs begin with this prefix.
    #[error("find the job {prefix}: {} jobs begin with it", count(candidates.len(), *more))]
    PrefixAmbiguous {
        /// The prefix.
        prefix: String,
        /// Jobs that begin with it.
        candidates: Vec<JobSummary>,
        /// Whether there are more.
        more: bool,
    },
    /// The job of a called function ended without a result.
    #[error("call {function}: its job ended as {state}: {reason}")]
    CallFailed {
        /// The function.
        function: String,
        /// The job.
        job: JobId,
        /// How it ended.
        state: JobState,
        /// What the function said, or why it did not run.
        reason: String,
        /// Its type, code, details and innermost cause.
        #[source]
        failure: Option<Box<quorla_api::JobFailure>>,
    },
    /// A called function gave a result of another type than the caller expects.
    #[error("call {function}: read its result: {source}")]
    ForeignResult {
        /// The function.
        function: String,
        /// The job, which has succeeded.
        job: JobId,
        /// What does not fit.
        source: serde_json::Error,
    },
    /// The JSON is not a valid job.
    #[error(transparent)]
    ReadJob(#[from] ReadJobError),
    /// Local files could not be read or written, or can't be a file set.
    #[error(transparent)]
    Files(#[from] quorla_file_sets::Error),
    /// The client can't be set up.
    #[error(transparent)]
    Setup(#[from] SetupError),
    /// The server broke the protocol.
    #[error("{attempted}: the server sent an answer of the wrong kind")]
    ForeignReply {
        /// What was attempted.
        attempted: &'static str,
    },
}

/// An error in setting up a client, before its first request.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// A file can't be read.
    #[error("read {what} at {path}: {source}")]
    Read {
        /// What it holds.
        what: &'static str,
        /// Its path.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },
    /// A file can't be written.
    #[error("write {what} at {path}: {source}")]
    Write {
        /// What it holds.
        what: &'static str,
        /// Its path.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },
    /// A file has invalid content.
    #[error("read {what} at {path}: {reason}")]
    Malformed {
        /// What it should hold.
        what: &'static str,
        /// Its path.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// No profile says where a cluster is.
    #[error("find a cluster: {reason}")]
    NoProfile {
        /// What was looked for.
        reason: String,
        /// There are profiles, but the user has chosen none of them.
        none_is_chosen: bool,
    },
    /// `QUORLA_TOKEN` does not hold a valid token.
    #[error("read the token in QUORLA_TOKEN: {0}")]
    Token(#[from] ParseTokenError),
    /// The certificates or the key are unusable.
    #[error("set up TLS: {reason}")]
    Tls {
        /// The reason.
        reason: String,
    },
    /// The socket can't be opened.
    #[error("open a UDP socket: {0}")]
    Socket(#[source] std::io::Error),
}

impl SetupError {
    pub(crate) const fn no_profile(reason: String) -> Self {
        Self::NoProfile { reason, none_is_chosen: false }
    }
}

impl Error {
    /// Whether the error is transient: the same call may succeed later.
    #[must_use]
    pub const fn passes(&self) -> bool {
        matches!(self, Self::Unavailable { .. } | Self::NotNow(_) | Self::OutcomeUnknown { .. })
    }

    /// The stable code, for programs and for error messages.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::Refused(body) | Self::NotNow(body) => body.code.as_str(),
            Self::HandshakeRefused { .. } => "handshake_refused",
            Self::OutcomeUnknown { .. } => ErrorCode::OutcomeUnknown.as_str(),
            Self::Unavailable { .. } => "unavailable",
            Self::WaitTimedOut { .. } | Self::NodeWaitTimedOut { .. } => "wait_timed_out",
            Self::NodeUndrained { .. } => "node_undrained",
            Self::EventMissed { .. } => "event_missed",
            Self::PrefixAmbiguous { .. } => ErrorCode::PrefixAmbiguous.as_str(),
            Self::CallFailed { .. } => "call_failed",
            Self::ForeignResult { .. } => "foreign_result",
            Self::ReadJob(ReadJobError::UnknownField { .. }) => ErrorCode::UnknownField.as_str(),
            Self::ReadJob(ReadJobError::Malformed { .. }) => ErrorCode::InvalidRequest.as_str(),
            Self::Files(error) => files_code(error),
            Self::Setup(SetupError::NoProfile { .. }) => "no_profile",
            Self::Setup(_) => "setup",
            Self::ForeignReply { .. } => "foreign_reply",
        }
    }

    /// How a called function or a step has failed.
    #[must_use]
    pub fn failure(&self) -> Option<&quorla_api::JobFailure> {
        if let Self::CallFailed { failure, .. } = self { failure.as_deref() } else { None }
    }

    pub(crate) fn call_failed(function: String, job: quorla_api::JobView) -> Self {
        let quorla_api::JobView { id, state, reason, mut failure, .. } = job;
        failure.iter_mut().for_each(|failure| failure.job = failure.job.or(Some(id)));
        Self::CallFailed { function, job: id, state, reason: reason.unwrap_or_default(), failure }
    }

    /// The next thing to try, if there is one.
    #[must_use]
    pub fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Refused(body) | Self::NotNow(body) => return body.hint.clone(),
            Self::HandshakeRefused { .. } => {
                "If this machine's clock is right, ask for a new token, and use it: quorla login TOKEN, or in QUORLA_TOKEN. \
                 With an identity provider: quorla login URL."
            }
            Self::OutcomeUnknown { job: Some(job), .. } => {
                return Some(format!("Look it up: quorla job info {job}"));
            }
            Self::EventMissed { .. } => {
                return Some(
                    "Don't publish it again: its other readers have it. To accept this, set `partial`.".into(),
                );
            }
            Self::NodeUndrained { node } => {
                return Some(format!("Someone has undrained it; drain it again: quorla node drain {node}"));
            }
            Self::CallFailed { job, .. } => {
                return Some(format!("See its attempts: quorla job history {job}"));
            }
            Self::ForeignResult { job, .. } => {
                return Some(format!("See its result: quorla job info {job}"));
            }
            Self::OutcomeUnknown { .. } => "Repeat it with the same idempotency key.",
            Self::Unavailable { has_failed_handshake: true, .. } => {
                "If the reason names the token or a certificate, ask for a new token, and use it: quorla login TOKEN, or in \
                 QUORLA_TOKEN. Otherwise check the addresses, and try again."
            }
            Self::Unavailable { .. } => {
                "Check that these addresses are right and that nodes run there; trying again may help. \
                 Where UDP is blocked, use the cluster's URL: quorla login TOKEN --address URL."
            }
            Self::WaitTimedOut { .. } => "It continues; wait again, or with a longer --timeout.",
            Self::NodeWaitTimedOut { .. } => "The node continues to drain; wait again, or with a longer --timeout.",
            Self::PrefixAmbiguous { .. } => "Give more characters of the id.",
            Self::ReadJob(_) => "See the fields: quorla job submit --help",
            Self::Files(error) => files_hint(error),
            Self::Setup(SetupError::NoProfile { none_is_chosen: true, .. }) => {
                "Add --profile NAME, or choose one: quorla profile use NAME. Or start a cluster here: quorla dev"
            }
            Self::Setup(SetupError::NoProfile { .. }) => {
                "Log in to a cluster with a token: quorla login TOKEN. Or start one here: quorla dev"
            }
            Self::Setup(SetupError::Write { .. } | SetupError::Socket(_)) => {
                "Check the free disk space and the permissions on this machine."
            }
            Self::Setup(SetupError::Token(_)) => "Copy all of it, or unset QUORLA_TOKEN to use a profile.",
            Self::Setup(_) => "Check the files that the profile and QUORLA_CA_CERT name.",
            Self::ForeignReply { .. } => "Use the same version here as the nodes have: quorla version",
        };
        Some(hint.to_owned())
    }
}

fn files_code(error: &quorla_file_sets::Error) -> &'static str {
    use quorla_file_sets::Error::{Changed, Io, ListTooLong, TooManyBytes, TooManyFiles};
    match error {
        TooManyFiles | TooManyBytes | ListTooLong => ErrorCode::LimitExceeded.as_str(),
        Changed(_) => "file_changed",
        Io { cause, .. } if cause.kind() == std::io::ErrorKind::NotFound => ErrorCode::NotFound.as_str(),
        _ if error.is_refusal() => ErrorCode::InvalidRequest.as_str(),
        _ => "local_failure",
    }
}

const fn files_hint(error: &quorla_file_sets::Error) -> &'static str {
    use quorla_file_sets::Error::{Conflict, Damaged, NotDirectory, NotFile, Rules, SameName, Stopped};
    match error {
        Damaged(_) => "Try again, and check the copies of the cluster: quorla doctor",
        Stopped => "Repeat it: what has arrived is not sent again.",
        NotDirectory(_) | Conflict(_) => "Move it away, or use another directory.",
        SameName(..) => "Get them one by one, under other names.",
        NotFile(_) | Rules { .. } => "Check this file.",
        _ if error.is_refusal() => "To leave paths out of an upload, name them in a file .quorlaignore.",
        _ => "Check the path, its permissions, and the free disk space on this machine.",
    }
}

fn still(attempts: Option<u32>) -> String {
    match attempts {
        Some(1) => "1 attempt still runs there".to_owned(),
        Some(attempts) => format!("{attempts} attempts still run there"),
        None => "it is not known what runs there".to_owned(),
    }
}

impl From<ErrorBody> for Error {
    fn from(body: ErrorBody) -> Self {
        Self::Refused(Box::new(body))
    }
}

fn count(known: usize, more: bool) -> String {
    if more { format!("more than {known}") } else { known.to_string() }
}
