//! Roles of tokens: what their holders may do.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What the holder of a token may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TokenRole {
    /// Everything.
    Admin,
    /// Everything about jobs, arrays and queues, and look at nodes.
    Client,
    /// Have one node certified, and nothing else.
    Node,
    /// Everything that a client may do, and run functions. A worker sees the inputs of the calls that it runs.
    Worker,
    /// See everything except secrets and copies of the ledger, and change nothing.
    Viewer,
    /// Everything that a client may do or a viewer may see; and drain and label nodes, and transfer leadership.
    Operator,
}

impl TokenRole {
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

impl fmt::Display for TokenRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
