//! Operations on teams. Only administrators of the cluster change them; a team's members see their own.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{TeamQuota, TeamSetting, TeamSettings, TeamUsage};
use crate::amount;
use crate::ids::RequestId;
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::request::ReadLevel;
use crate::retention::RetentionShare;

/// A request about teams.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TeamRequest {
    /// Lists the teams that the caller may act in, by name.
    List(ReadLevel),
    /// Looks up a team.
    Info {
        /// Its name.
        name: String,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Creates, changes or removes a team.
    Change(ChangeTeam),
}

/// A reply to a [`TeamRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TeamReply {
    /// To `List`.
    List(TeamList),
    /// To `Info`, and to a change that leaves the team in place.
    Info(Box<TeamView>),
    /// To a removal.
    Removed,
}

/// See [`TeamRequest::Change`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeTeam {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The team's name.
    pub name: String,
    /// What happens to it.
    pub change: TeamChange,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// A change of a team.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TeamChange {
    /// Creates it.
    Create(Box<TeamSettings>),
    /// Changes these settings, and keeps the others.
    Set(Vec<TeamSetting>),
    /// Removes it with its tokens, secrets, agents and named files. Refused while it has live jobs or definitions.
    Remove,
}

/// The teams that a caller may act in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TeamList {
    /// By name.
    pub teams: Vec<TeamView>,
}

/// A team, with what it may use and what it uses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TeamView {
    /// Its name.
    pub name: String,
    /// Its number, from which nodes derive the user of its processes. No other team ever has it.
    pub number: u32,
    /// What an administrator of the cluster has set.
    pub settings: TeamSettings,
    /// What counts for its quotas now.
    pub usage: TeamUsage,
    /// Its jobs and tasks that run.
    pub running: u64,
    /// Its jobs and tasks that wait for a node or a worker.
    pub waiting: u64,
    /// The limits of which its jobs with a retention take nearly all that the team may keep, or more.
    #[serde(default)]
    pub retention: Vec<RetentionShare>,
}

impl TeamView {
    /// What it uses of a resource, with its quota if it has one: `3`, `2.5 of 8`, `1 GiB of 10 GiB`.
    #[must_use]
    pub fn use_of(&self, quota: TeamQuota) -> String {
        let number = |amount: u64| match quota {
            TeamQuota::Memory | TeamQuota::Files => amount::size(amount),
            _ => quota.amount(amount).split(' ').take(1).collect(),
        };
        let used = number(self.usage.of(quota));
        self.settings.quotas.of(quota).map_or_else(|| used.clone(), |max| format!("{used} of {}", number(max)))
    }
}

impl TeamRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        use Access::{Admins, Clients};
        use Effect::{Changes, Repeatable};
        use Reach::{Cluster, Team};

        let (name, attempt, effect, access, reach) = match self {
            Self::List(_) => ("list_teams", "list the teams", Repeatable, Clients, Team),
            Self::Info { .. } => ("team_info", "look up a team", Repeatable, Clients, Team),
            Self::Change(asked) => match asked.change {
                TeamChange::Create(_) => ("create_team", "create a team", Changes, Admins, Cluster),
                TeamChange::Set(_) => ("set_team", "change a team", Changes, Admins, Cluster),
                TeamChange::Remove => ("remove_team", "remove a team", Changes, Admins, Cluster),
            },
        };
        Operation { name, attempt, effect, access, answered: Answered::AtOnce, reach }
    }
}
