//! The audit log: its commands and its head. `apply/audit.rs` writes it.

pub use quorla_api::audit_chain::{Broken, Verification, Verified, hash};
pub use quorla_api::{AuditLink, AuditPage, AuditRow};
use serde::{Deserialize, Serialize};

use crate::{
    ids::{JobId, Principal, RootId, TeamId, TokenId},
    units::Bytes,
};

/// See [`crate::Command::Audit`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AuditCommand {
    /// Writes the first row, if there is none. Like every command of its version, it makes later decisions get rows.
    Start {
        /// Who asks.
        by: Principal,
    },
    /// Removes the oldest rows, and keeps the hash of the last one as the anchor (R24).
    Expire {
        /// The sequence of that last one, at most [`crate::limits::EXPIRED_RECORDS_MAX`] after the anchor.
        last: u64,
    },
    /// Records the name in a client's certificate, which only the node that it connects to can see.
    Introduce {
        /// The digest of the certificate's key.
        principal: Principal,
        /// The name.
        name: String,
    },
    /// As [`crate::Command::RevokeToken`], which does not name its sender.
    RevokeToken {
        /// Who asks.
        by: Principal,
        /// The token.
        token: TokenId,
    },
    /// As [`crate::Command::RemoveRoot`], which does not name its sender.
    AbortRotation {
        /// Who asks.
        by: Principal,
        /// The staged root.
        root: RootId,
    },
    /// Records that a viewer gets the keyboard of a session. Its keystrokes are passed on only after this.
    TakeKeyboard {
        /// The viewer.
        by: Principal,
        /// The team of the session.
        team: TeamId,
        /// The session.
        job: JobId,
        /// The name of the viewer who has the keyboard.
        from: Option<String>,
    },
    /// Records a command that is about to run inside a job. It starts only after this (R127).
    Exec {
        /// Who runs it.
        by: Principal,
        /// The team of the job.
        team: TeamId,
        /// The job.
        job: JobId,
        /// The attempt and the command, with the job's secrets masked.
        detail: String,
    },
    /// Begins or ends a login of a token. Naturally idempotent.
    ChangeLogin {
        /// The token, whose holder asks.
        token: TokenId,
        /// The digest of the login's secret.
        login: TokenId,
        /// Whether the login is valid from now on.
        is_open: bool,
    },
    /// Revokes tokens of one name, and ends the rights of their jobs and definitions or hands these on (R213, R214).
    RevokeWithWork(Box<WorkRevocation>),
}

/// See [`AuditCommand::RevokeWithWork`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkRevocation {
    /// Who asks.
    pub by: Principal,
    /// The team in which the name was looked up.
    pub team: TeamId,
    /// The name, for the audit log.
    pub name: String,
    /// Valid or removed tokens, at most [`crate::limits::REVOKED_TOKENS_MAX`].
    pub tokens: Vec<TokenId>,
    /// The valid token that gets their work.
    pub successor: Option<TokenId>,
}

/// Both ends of the log. It is not part of the meta record, which every entry writes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditHead {
    /// The last row that was removed.
    pub anchor: AuditLink,
    /// The last row that was written.
    pub newest: AuditLink,
    /// Bytes of the rows that are kept.
    pub bytes: Bytes,
}

impl From<AuditCommand> for crate::Command {
    fn from(command: AuditCommand) -> Self {
        Self::Audit(command)
    }
}
