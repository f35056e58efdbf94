//! Teams as they are stored, and the commands about them (R76). A job's team is in its demand, and a name's in its key.
//!
//! Knows nothing of who may read what: the node checks that.

mod sweep;
mod view;

use std::collections::{BTreeMap, BTreeSet};

pub use quorla_api::{DEFAULT_TEAM, TeamQuota, TeamQuotas, TeamSetting, TeamSettings, TeamUsage};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
pub use sweep::{SWEPT, SWEPT_KEYS_MAX};
pub use view::{Fairness, GroupFairness, TeamFairness};

use crate::{
    array::ArrayRecord,
    command::{Command, Request},
    ids::{Principal, TeamId},
    queues::QueueName,
    record::JobRecord,
    reply::Refusal,
    spec::JobSpec,
    token::TokenRole,
    units::Millis,
};

/// See [`Command::Team`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TeamCommand {
    /// Creates a team.
    Create {
        /// Who asks.
        request: Request,
        /// Its name.
        name: String,
        /// Its settings.
        settings: TeamSettings,
    },
    /// Changes settings of a team, also of `default`. Running attempts continue.
    Set {
        /// Who asks.
        request: Request,
        /// The team.
        team: TeamId,
        /// The changes.
        changes: Vec<TeamSetting>,
    },
    /// Removes a team that has neither live jobs nor definitions. `Sweep` removes what it has left.
    Remove {
        /// Who asks.
        request: Request,
        /// Its name, because a repeated request finds no team whose number it could give (R10).
        name: String,
    },
    /// Removes some of the tokens and records of a removed team. If there are no more, it forgets the team.
    Sweep {
        /// The team.
        team: TeamId,
        /// At most [`SWEPT_KEYS_MAX`] of its keys in the tables of [`SWEPT`]. Empty if the leader has found none.
        keys: Vec<ByteBuf>,
    },
    /// Lets the jobs of a queue take turns by the values of a label, or ends that.
    ShareQueue {
        /// Who asks.
        request: Request,
        /// The queue. It need not have any job.
        queue: String,
        /// The label.
        fair_by: Option<String>,
    },
}

/// A team. The default value is `default` as long as nothing was set for it; that is not stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TeamRecord {
    /// Its number.
    pub id: TeamId,
    /// Its name.
    pub name: String,
    /// Its settings.
    pub settings: TeamSettings,
    /// When it was created.
    pub at: Millis,
    /// Who created it.
    pub by: Option<Principal>,
    /// Whether it was removed, and is still being swept.
    pub is_removed: bool,
}

/// The counters of a team that can't be derived from its live jobs. `default` stores only its turn: its part of each
/// sum is the remainder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TeamTally {
    /// The team.
    pub team: TeamId,
    /// Its last start on a node.
    pub turn: Turn,
    /// Its secrets.
    pub secrets: u64,
    /// Its names of file sets.
    pub files_names: u64,
    /// Bytes of the states of its functions.
    pub state_bytes: u64,
    /// When it is due again for resources other than slots.
    #[serde(default)]
    pub turn_ends: TurnEnds,
}

/// The [`Turn::end`] of a team's last start that took each kind of resource. So its other jobs don't cost it its turn for a GPU.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TurnEnds {
    /// For CPU.
    pub cpu: u64,
    /// For memory.
    pub memory: u64,
    /// For all counted resources.
    pub counted: u64,
}

/// Something that nodes have, and that teams share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource<'n> {
    /// Slots.
    Slots,
    /// Milli-CPU.
    Cpu,
    /// Bytes of memory.
    Memory,
    /// The counted resource with this name.
    Counted(&'n str),
}

/// A start in virtual time, which decides between teams with equal loads (Goyal, Vin, Cheng: "Start-time fair queueing", 1996).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Turn {
    /// When it began. The latest start of all teams is the current virtual time.
    pub start: u64,
    /// When the team is due again. The smaller its share, the later that is.
    pub end: u64,
}

/// The position of a job or array in a queue that is shared by a label. The default is that of jobs without the label.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FairTurn {
    /// A hash of its value of the label. Jobs with the same one form a group.
    pub group: u64,
    /// When its group last got a slot, in the order of submissions. It waits as if it had been submitted then.
    pub turn: u64,
}

/// Why a command about a team, or within one, is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TeamRefusal {
    /// There is no such team, or the sender's token belongs to another one.
    IsUnknown,
    /// Another team has this name.
    NameIsTaken,
    /// There are too many teams, or all numbers are used up.
    AreExhausted,
    /// The team `default` can't be removed.
    IsDefault,
    /// The team still has things that run.
    IsInUse {
        /// Its live jobs and tasks.
        jobs: u64,
        /// Its definitions.
        definitions: u64,
    },
    /// Tokens with this role act for the whole cluster.
    RoleHasNoTeam(TokenRole),
    /// The team would have more than its quota.
    QuotaIsUsed {
        /// Which.
        quota: TeamQuota,
        /// What it has.
        used: u64,
        /// What the command adds.
        added: u64,
        /// What it may have.
        max: u64,
    },
    /// The job alone needs more than its team may use.
    JobExceedsQuota {
        /// Which.
        quota: TeamQuota,
        /// What it needs.
        needs: u64,
        /// What the team may use.
        max: u64,
    },
    /// The team uses so much of a bound that all teams share that the rest is kept for the others.
    RestIsForOthers {
        /// What, such as `secrets`.
        what: String,
    },
    /// A job of a team names a user to run as (R77).
    UserIsFixed,
    /// A sandbox would reach a host that the list of its team lacks (R79).
    HostIsNotAllowed(quorla_api::AllowedHost),
    /// The job would have a retention, and the team's jobs with one take all of its share (R167).
    RetentionShareIsUsed(Box<quorla_api::RetentionShare>),
}

/// All teams, in memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Teams {
    default: TeamRecord,
    others: BTreeMap<TeamId, TeamRecord>,
    by_name: BTreeMap<String, TeamId>,
    /// Those that are still being swept.
    removed: BTreeSet<TeamId>,
}

impl Teams {
    /// A team that exists.
    #[must_use]
    pub fn find(&self, team: TeamId) -> Option<&TeamRecord> {
        if team.is_default() { Some(&self.default) } else { self.others.get(&team) }
    }

    /// The team with this name.
    #[must_use]
    pub fn named(&self, name: &str) -> Option<TeamId> {
        if name == DEFAULT_TEAM { Some(TeamId::DEFAULT) } else { self.by_name.get(name).copied() }
    }

    /// The name of a team that exists.
    #[must_use]
    pub fn name(&self, team: TeamId) -> Option<&str> {
        self.find(team).map(|team| team.name.as_str())
    }

    /// `default`, and then the others by name.
    pub fn iter(&self) -> impl Iterator<Item = &TeamRecord> {
        [&self.default].into_iter().chain(self.by_name.values().map(|team| &self.others[team]))
    }

    /// Whether there is any team but `default`.
    #[must_use]
    pub fn are_used(&self) -> bool {
        !self.others.is_empty()
    }

    /// Removed teams that are still being swept.
    pub fn removed(&self) -> impl Iterator<Item = TeamId> {
        self.removed.iter().copied()
    }

    /// The settings of a team that has jobs or sends a command, and so exists.
    pub(crate) fn settings(&self, team: TeamId) -> &TeamSettings {
        &self.find(team).unwrap_or(&self.default).settings
    }

    pub(crate) fn put(&mut self, record: TeamRecord) {
        if record.id.is_default() {
            self.default = record;
        } else if record.is_removed {
            // A newer team may have its name by now.
            self.by_name.retain(|_, team| *team != record.id);
            self.others.remove(&record.id);
            self.removed.insert(record.id);
        } else {
            self.by_name.insert(record.name.clone(), record.id);
            self.others.insert(record.id, record);
        }
    }

    pub(crate) fn forget(&mut self, team: TeamId) {
        self.removed.remove(&team);
    }
}

impl Default for TeamRecord {
    fn default() -> Self {
        Self {
            id: TeamId::DEFAULT,
            name: DEFAULT_TEAM.to_owned(),
            settings: TeamSettings::default(),
            at: Millis(0),
            by: None,
            is_removed: false,
        }
    }
}

impl JobSpec {
    /// Its team.
    #[must_use]
    pub const fn team(&self) -> TeamId {
        self.demand.team
    }

    pub(crate) fn queue_name(&self) -> QueueName<'_> {
        QueueName { team: self.team(), name: &self.queue }
    }
}

impl JobRecord {
    /// Its team.
    #[must_use]
    pub const fn team(&self) -> TeamId {
        self.demand.team
    }

    /// Its queue, with its team.
    #[must_use]
    pub fn queue_name(&self) -> QueueName<'_> {
        QueueName { team: self.team(), name: &self.queue }
    }

    pub(crate) fn fair_turn(&self) -> Option<FairTurn> {
        self.extras.as_ref()?.fair
    }

    /// With `None`, the record stays as it is.
    pub(crate) fn set_fair_turn(&mut self, turn: Option<FairTurn>) {
        if turn.is_some() {
            self.extras.get_or_insert_default().fair = turn;
        }
    }
}

impl ArrayRecord {
    /// Its team.
    #[must_use]
    pub const fn team(&self) -> TeamId {
        self.demand.team
    }
}

impl From<TeamCommand> for Command {
    fn from(command: TeamCommand) -> Self {
        Self::Team(Box::new(command))
    }
}

impl From<TeamRefusal> for Refusal {
    fn from(refusal: TeamRefusal) -> Self {
        Self::Team(refusal)
    }
}

/// Empties a list in which every team is `default`, so that its record keeps the bytes that older versions read (R31).
pub(crate) fn unless_default(teams: Vec<TeamId>) -> Vec<TeamId> {
    if teams.iter().all(|team| team.is_default()) { Vec::new() } else { teams }
}
