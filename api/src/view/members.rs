//! Who keeps the ledger, as its leader sees them.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a node's storage is to the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MemberRole {
    /// Votes and leads.
    Leader,
    /// Votes.
    Voter,
    /// Receives all of it without a vote, and takes one over where that is wanted.
    Learner,
    /// It has none: the node works only.
    Worker,
}

/// What is to become of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MemberWish {
    /// Its node leaves the cluster.
    Leaves,
    /// It is dead: another storage votes in its place as soon as one has all of the log.
    Replaced,
}

/// A storage, or a node without one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberView {
    /// The node's name; its key where it never told a name.
    pub node: String,
    /// What it is to the ledger.
    pub role: MemberRole,
    /// The id of the storage: a node that comes back with an empty directory has another one.
    pub storage: Option<u64>,
    /// Log entries that it is behind the leader. Unknown until it has answered the current leader.
    pub lag: Option<u64>,
    /// Milliseconds without progress in the log. Set after about 5 seconds, or when a voter does not answer within a second.
    pub stalled_ms: Option<u64>,
    /// Whether gossip shows the node as live to the leader. A hint, and decides nothing.
    pub reachable: bool,
    /// Whether the node's lease holds.
    pub up: bool,
    /// What is to become of it.
    pub wish: Option<MemberWish>,
}

/// All of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MembersView {
    /// How many are to vote, once there are as many.
    pub voters_wanted: u8,
    /// Those that have a vote, by name, then the others.
    pub members: Vec<MemberView>,
    /// Whether a change of who votes is on its way. Until it is done, a majority of those who voted before may be needed, too.
    pub is_changing: bool,
}

/// What removing a node does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removal {
    /// The node's name.
    pub node: String,
    /// Whether it votes on the ledger.
    pub votes: bool,
    /// Whether another storage is ready to vote in its place; else there is one voter less until there is one.
    pub replaced: bool,
    /// How many others vote.
    pub other_voters: u32,
    /// Whether it was done, or would be.
    pub dry_run: bool,
}

impl MemberRole {
    /// Whether a member with this role has a vote. The leader has one, too.
    #[must_use]
    pub const fn votes(self) -> bool {
        matches!(self, Self::Leader | Self::Voter)
    }

    /// The stable text, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Voter => "voter",
            Self::Learner => "learner",
            Self::Worker => "worker",
        }
    }
}

impl fmt::Display for MemberRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}
