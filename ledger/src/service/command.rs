//! Commands about services, and their answers. `DefinitionCommand` applies, pauses, rolls back and removes them.

use serde::{Deserialize, Serialize};

use super::{Code, CountReason, DeclareSchedules, DefineSchedule, Duty, ServiceId, Watched};
use crate::{
    command::{Command, Request},
    ids::{Fence, JobId, NodeId},
    reply::Refusal,
};

/// See [`Command::Service`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceCommand {
    /// Makes the changes that the leader has decided on (R81).
    Advance(Advance),
    /// Records the port and readiness of an instance (R84).
    Note(InstanceNote),
    /// Sets the number of instances, until an apply changes `instances`.
    Scale {
        /// Who asks.
        request: Request,
        /// The service.
        name: String,
        /// The number. `None`: the definition decides again.
        count: Option<u32>,
    },
    /// Begins an update that replaces all instances with new ones of the same version.
    Restart {
        /// Who asks.
        request: Request,
        /// The service.
        name: String,
    },
    /// Moves the jobs that have begun on old code to the newest (R105).
    Move {
        /// Who asks.
        request: Request,
        /// The service.
        name: String,
        /// The old version. `None`: all.
        version: Option<u32>,
    },
    /// Records the schedules that a worker of an instance declares, for the code of that instance (R174).
    DeclareSchedules(DeclareSchedules),
    /// Stores or removes the definition of a function's schedule, if that is what the deployed workers declare (R174).
    DefineSchedule(DefineSchedule),
}

/// See [`ServiceCommand::Advance`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Advance {
    /// The service.
    pub service: ServiceId,
    /// The revision that the proposer has read. With another one, the command is refused.
    pub revision: u64,
    /// At most [`crate::limits::SERVICE_CHANGES_MAX`]. One that is no longer safe is left out.
    pub changes: Vec<Change>,
}

/// One change of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "ServiceChange")]
pub enum Change {
    /// Accepts an instance, and places it where the service has the fewest instances.
    Start {
        /// What it runs.
        code: Code,
        /// Its number.
        number: u32,
        /// `Serving` or `Kept`.
        duty: Duty,
        /// Its node, if the service has one instance on every node.
        node: Option<NodeId>,
    },
    /// Gives an instance no new work, if enough others are ready (R83).
    Withdraw {
        /// The instance.
        job: JobId,
        /// Whether it continues the calls that have begun on its code.
        is_kept: bool,
    },
    /// Stops an instance that was withdrawn. If its node is down, it is given up.
    Stop(JobId),
    /// Stops an instance that is not ready, and counts that as a failure.
    Replace {
        /// The instance.
        job: JobId,
        /// Why, without a subject.
        why: String,
    },
    /// Forgets the failures of an instance.
    Forgive {
        /// Its code.
        code: Code,
        /// Its number.
        number: u32,
    },
    /// Ends the time in which calls continue on this old code.
    Expire(Code),
    /// Lets some of the calls that have begun on this code continue on the newest.
    Unpin(Code),
    /// Sets the number of instances.
    Resize {
        /// The number.
        count: u32,
        /// Why.
        reason: CountReason,
    },
    /// Asks a person whether the update is promoted.
    Ask,
    /// Lets the other instances follow the canary.
    Promote,
    /// Makes the target the last good version, and ends the update.
    Succeed,
    /// Ends the update, and returns to the last good version if there is one (R82).
    Fail {
        /// Why.
        why: String,
        /// The instance that has failed.
        instance: Option<JobId>,
    },
    /// Deletes the record of a service that was removed, and has nothing left.
    Forget,
    /// Begins the update for the named sets and secrets that have changed (R114).
    FollowChanges,
}

/// See [`ServiceCommand::Note`]. The first one says that the process has started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceNote {
    /// The node that runs it.
    pub node: NodeId,
    /// The instance.
    pub job: JobId,
    /// Its attempt.
    pub fence: Fence,
    /// Its `PORT`.
    pub port: Option<u16>,
    /// What its probes say. It has no effect with [`super::Probe::Worker`].
    pub is_ready: bool,
    /// If it is not ready: why its last probe failed. It is cut to [`crate::limits::Limit::ReasonBytes`].
    pub why: String,
}

/// The reply to a command about services.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceOutcome {
    /// The command is done.
    Done,
    /// This update has begun.
    Updating(JobId),
}

/// Why a command about services changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceRefusal {
    /// There is no service with this name.
    IsUnknown,
    /// The service has changed since the proposer read it.
    HasChanged,
    /// Too many services ([`quorla_api::limits::SERVICES_MAX`]).
    AreExhausted,
    /// The route conflicts with that of another service (R87).
    RouteIsTaken {
        /// That service, if it belongs to the same team.
        by: Option<String>,
    },
    /// The number is above [`quorla_api::limits::INSTANCES_MAX`].
    CountIsTooHigh,
    /// The service has one instance on every node, so it has no number.
    IsOnEveryNode,
    /// It has no earlier good version, or is being rolled back.
    NoGoodVersion,
    /// A service has no runs.
    HasNoRuns,
    /// Instances and updates can't be retried or paused.
    JobIsManaged,
    /// Jobs depend on too many old versions ([`quorla_api::limits::SERVICE_VERSIONS_KEPT_MAX`]).
    VersionsAreExhausted,
    /// Jobs can be moved only from an old version.
    VersionIsNotOld {
        /// The version that should run.
        newest: u32,
    },
    /// An update is running, so it is not known yet which code stays.
    IsUpdating,
    /// Too many services watch this set or secret ([`quorla_api::limits::WATCHERS_MAX`]).
    WatchersAreExhausted(Watched),
}

impl From<ServiceCommand> for Command {
    fn from(command: ServiceCommand) -> Self {
        Self::Service(Box::new(command))
    }
}

impl From<ServiceRefusal> for Refusal {
    fn from(refusal: ServiceRefusal) -> Self {
        Self::Service(refusal)
    }
}
