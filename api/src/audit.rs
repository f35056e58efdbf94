//! Operations on the audit log: who did what, to what, and when. Only the ledger writes its rows.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::request::{ListOrder, ReadLevel};

/// A request about the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuditRequest {
    /// Lists a page of rows.
    List(AuditQuery),
    /// Adds the row `audit.start` to a log that has no row yet.
    Start,
}

/// A reply to an [`AuditRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuditReply {
    /// To `List`.
    List(AuditPage),
    /// To `Start`.
    Started,
}

/// Which rows are listed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditQuery {
    /// Only rows of the principal with this name or fingerprint.
    pub by: Option<String>,
    /// Only rows whose action begins with this text, such as `token` or `job.cancel`.
    pub action: Option<String>,
    /// Only rows whose target begins with this text.
    pub target: Option<String>,
    /// Whether the newest or the oldest rows come first.
    pub order: ListOrder,
    /// The sequence at which the page begins: `next` of the previous page.
    pub from: Option<u64>,
    /// Rows in the page at most; by default, and at most, `limits::AUDIT_LISTED_MAX`.
    pub limit: Option<u32>,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// A page of the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditPage {
    /// The rows. With a filter, a page can be empty although more rows follow.
    pub rows: Vec<AuditRow>,
    /// Where the next page begins, if there may be more rows.
    pub next: Option<u64>,
    /// Whether the cluster writes rows: always true.
    pub is_started: bool,
    /// The last row that retention has removed, or sequence 0 if there is none. The chain continues from it.
    pub anchor: AuditLink,
    /// The newest row, or the anchor if no row is kept.
    pub newest: AuditLink,
}

/// A position in the hash chain of rows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditLink {
    /// The sequence of a row.
    pub sequence: u64,
    /// The hash of that row.
    pub hash: String,
}

/// One decision. This is also the stored form of the row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditRow {
    /// Its number, from 1 on and without gaps.
    pub sequence: u64,
    /// When, in milliseconds since 1970 of the cluster's clock.
    pub at_ms: u64,
    /// The fingerprint of the caller's token or key. `None` if the cluster itself acted.
    pub by: Option<String>,
    /// The caller's name at that time, if the cluster knew it.
    pub by_name: Option<String>,
    /// What was done, such as `job.cancel`.
    pub action: String,
    /// What it was done to: an id or a name.
    pub target: String,
    /// More about it, such as the reason. Never the value of a secret.
    pub detail: String,
    /// BLAKE3 of the hash of the row before and of all other fields, in hexadecimal.
    pub hash: String,
    /// The team that it concerns, unless that is `default`. `detail` names it too, and the hash covers only that.
    #[serde(default)]
    pub team: Option<String>,
}

impl AuditRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        let (name, attempt, effect, access, reach) = match self {
            Self::List(_) => ("list_audit", "read the audit log", Effect::Repeatable, Access::Observers, Reach::Team),
            Self::Start => ("start_audit", "start the audit log", Effect::Changes, Access::Admins, Reach::Cluster),
        };
        Operation { name, attempt, effect, access, answered: Answered::AtOnce, reach }
    }
}

impl AuditQuery {
    /// Whether a row passes the filters.
    #[must_use]
    pub fn matches(&self, row: &AuditRow) -> bool {
        let begins = |text: &str, start: &Option<String>| start.as_ref().is_none_or(|start| text.starts_with(start));
        let is_by = self.by.is_none() || self.by == row.by || self.by == row.by_name;
        is_by && begins(&row.action, &self.action) && begins(&row.target, &self.target)
    }
}

impl Default for AuditLink {
    /// The position before the first row.
    fn default() -> Self {
        Self { sequence: 0, hash: "0".repeat(64) }
    }
}
