//! Roles of tokens: what their holders may do.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::operation::{Access, Operation, Reach};
use crate::refusal::{ErrorBody, ErrorCode};

/// What the holder of a token may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TokenRole {
    /// Everything.
    Admin,
    /// Manage jobs, arrays and queues, and view nodes.
    Client,
    /// Get a certificate for one node, and nothing else.
    Node,
    /// Everything that a client may do, and run functions. A worker sees the inputs of the calls that it runs.
    Worker,
    /// See everything except secrets and copies of the ledger, and change nothing.
    Viewer,
    /// Everything that a client may do or a viewer may see; and drain and label nodes, and transfer leadership.
    Operator,
}

impl TokenRole {
    /// Whether a token with this role can submit jobs and apply definitions.
    #[must_use]
    pub const fn can_own_work(self) -> bool {
        !matches!(self, Self::Node | Self::Viewer)
    }

    /// The stable text, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Admin => "admin",
            Self::Client => "client",
            Self::Node => "node",
            Self::Worker => "worker",
            Self::Viewer => "viewer",
            Self::Operator => "operator",
        }
    }
}

impl Operation {
    /// Refuses the request if a token with this role may not make it.
    ///
    /// # Errors
    /// `denied`, with the required role.
    pub fn check(self, role: TokenRole) -> Result<(), ErrorBody> {
        if self.permits(role) {
            return Ok(());
        }
        let purpose = match role {
            TokenRole::Node => "add one node to the cluster",
            TokenRole::Worker => "run functions and look after jobs",
            TokenRole::Viewer => "look at jobs and the cluster",
            TokenRole::Operator => "look after jobs and keep the cluster running",
            TokenRole::Client | TokenRole::Admin => "submit and look after jobs",
        };
        let needed = match self.access {
            Access::Anyone | Access::Clients | Access::Submitters => "client",
            Access::Observers => "viewer, operator or admin",
            Access::Operators => "operator or admin",
            Access::Workers => "worker",
            Access::Nodes | Access::Admins => "admin",
        };
        let hint = match role {
            TokenRole::Node => "Use it on the new machine: quorla node start --join TOKEN".to_owned(),
            _ => format!("Ask an administrator for a token with the role {needed}."),
        };
        let message = format!("{}: this token can only be used to {purpose}", self.attempt);
        Err(ErrorBody::new(ErrorCode::Denied, message).hint(hint))
    }

    /// Refuses a request that concerns the whole cluster if the token belongs to a team.
    ///
    /// # Errors
    /// `denied`.
    pub fn check_team(self, has_team: bool) -> Result<(), ErrorBody> {
        if self.reach == Reach::Team || !has_team {
            return Ok(());
        }
        let message = format!("{}: this concerns the whole cluster, and the token belongs to a team", self.attempt);
        Err(ErrorBody::new(ErrorCode::Denied, message).hint("Ask an administrator of the cluster."))
    }
}

impl fmt::Display for TokenRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
