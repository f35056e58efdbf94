//! Services, as they are stored: one record for the desired state, and a part of each job that belongs to one.
//!
//! An instance is a job with one attempt; its replacement is another job. [`Steering`] decides what changes next, from records
//! only, and apply checks that again (R81). Requests, single probes and samples of load are never stored.

mod canary;
mod capacity;
mod command;
mod directory;
mod instance;
mod load;
mod next;
mod rollout;
mod scaling;
mod schedules;
mod steering;
mod versions;
mod view;
mod watch;

pub use canary::{FailureCounts, WorkKind};
pub(crate) use capacity::Capacity;
pub use command::{Advance, Change, InstanceNote, ServiceCommand, ServiceOutcome, ServiceRefusal};
pub use directory::{Directory, Draining, Endpoint, ListedService};
pub use instance::{Duty, Instance, InstanceTerms, ServicePart, WorkerOf};
pub use load::{InstanceLoad, Load, Loads};
pub use quorla_api::{CountReason, Instances, Probe, Route, UpdatePolicy};
pub use schedules::{CodeSchedules, DeclareSchedules, DefineSchedule, ScheduleChange, check_schedule};
use serde::{Deserialize, Serialize};
pub use steering::{DecisionTime, Steering};
pub use versions::Keeping;
pub(crate) use view::exit_words;
pub use view::{LiveInstance, Service};
pub use watch::{PendingChanges, Watched};

use crate::{
    definition::DefinitionRecord,
    ids::{JobId, TeamId},
    limits::{RESTARTING_AFTER, SERVICE_PAUSE_MIN},
    spec::{Backoff, Demand},
    units::Millis,
};

/// Names a service while it exists. No other service ever has the same.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ServiceId(pub u64);

/// What instances run. Versions that differ only in counts, route or update policy have the same code, and share instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Code {
    /// The service.
    pub service: ServiceId,
    /// Covers the job, its parameters and health check, and the number of restarts.
    pub digest: u64,
}

/// The state of a service. It outlives its definition until its last instance has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceRecord {
    /// Its id.
    pub id: ServiceId,
    /// Its team.
    pub team: TeamId,
    /// The name of its definition.
    pub name: String,
    /// Rises with every decision about it. [`Advance`] names the one that its proposer has read.
    pub revision: u64,
    /// The version that should run.
    pub target: Release,
    /// The last version whose update has succeeded (R82).
    pub good: Option<Release>,
    /// The good version before that one.
    pub former: Option<u32>,
    /// Old code on which calls that have begun can continue, the oldest first.
    pub kept: Vec<KeptCode>,
    /// How many instances it should have, unless it is paused or has one on every node.
    pub count: u32,
    /// The reason for that number.
    pub reason: CountReason,
    /// When `count` last changed.
    pub counted_at: Millis,
    /// Whether its definition is paused.
    pub is_paused: bool,
    /// Whether its definition is removed, or is no service any more.
    pub is_removed: bool,
    /// The update that is running.
    pub update: Option<Update>,
    /// The newest update that has a job, running or not.
    pub last_update: Option<UpdateJob>,
    /// Instances that have failed lately.
    pub troubles: Vec<Trouble>,
    /// Versions that are too old to be kept, and were spared because it needed them.
    pub spared: Vec<u32>,
    /// Changes for which no update has begun yet (R114).
    #[serde(default)]
    pub changed: Option<PendingChanges>,
    /// The schedules that its workers have declared, for each code that may still be deployed (R174).
    #[serde(default)]
    pub schedules: Vec<CodeSchedules>,
}

/// The fields of one version that decisions need. Its job stays on disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    /// The version of the definition.
    pub version: u32,
    /// What its instances run.
    pub code: Code,
    /// How often the service was restarted before.
    pub restarts: u64,
    /// How many instances it has.
    pub instances: Instances,
    /// How it replaces others. `stop_first` is also set if the service is exclusive.
    pub policy: UpdatePolicy,
    /// Whether the running instances must never exceed the wanted number.
    pub is_exclusive: bool,
    /// Its route.
    pub route: Option<Route>,
    /// What shows that an instance is ready.
    pub probe: Probe,
    /// Whether one of its instances has registered a worker.
    pub has_workers: bool,
    /// What each instance needs of a node.
    pub demand: Demand,
    /// The delay after an instance has failed.
    pub backoff: Backoff,
    /// With `update.on_change`: its named sets and secrets.
    #[serde(default)]
    pub watched: Vec<Watched>,
}

/// Old code on which calls can continue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptCode {
    /// The code.
    pub code: Code,
    /// A version that has it.
    pub version: u32,
    /// `update.keep` counts from here.
    pub since: Millis,
}

/// An update that is running.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Update {
    /// Its job. Only an automatic rollback can have none: it must happen even if the ledger has no room for a job.
    pub job: Option<JobId>,
    /// Whether it returns to an earlier version. It then has no canary, and is never rolled back (R82).
    pub is_rollback: bool,
    /// Its stage.
    pub stage: UpdateStage,
    /// When this stage began, or the service was resumed.
    pub since: Millis,
    /// What a person has decided, until that is carried out.
    pub verdict: Option<UpdateVerdict>,
}

/// The stage of an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UpdateStage {
    /// The first instances start, and are watched.
    Canary,
    /// A person decides.
    Asking {
        /// The job of the question.
        question: JobId,
    },
    /// The other instances are replaced.
    Rest,
}

/// What a person has decided about an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UpdateVerdict {
    /// The answer was yes.
    Promoted,
    /// The answer was no, or the question was cancelled.
    Rejected,
    /// Its job was cancelled.
    Cancelled,
}

/// The job of an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpdateJob {
    /// The job.
    pub job: JobId,
    /// The version that it deploys.
    pub version: u32,
    /// Whether it returns to an earlier version.
    pub is_rollback: bool,
    /// The instance whose failure has ended the update before this rollback, or else this update.
    pub failed_instance: Option<JobId>,
}

/// The consecutive failures of the instances with one number and code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trouble {
    /// Their code.
    pub code: Code,
    /// Their number.
    pub number: u32,
    /// How many have failed.
    pub failures: u32,
    /// When the last one failed.
    pub at: Millis,
    /// Its job. `None`: no job could be accepted.
    pub job: Option<JobId>,
    /// What happened, without a subject: `exited with code 1`.
    pub why: String,
    /// What that means for an update.
    pub kind: TroubleKind,
}

/// How an instance has failed, the mildest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TroubleKind {
    /// It could not start yet, for lack of files, a secret or room. Only the deadline ends an update for that.
    Waits,
    /// It failed before it was ready.
    NeverReady,
    /// It failed after it was ready.
    WasReady,
}

impl ServiceRecord {
    /// A service that has had no update yet.
    pub(crate) fn new(definition: &DefinitionRecord, target: Release, now: Millis) -> Self {
        let mut record = Self {
            id: target.code.service,
            team: definition.team,
            name: definition.name.clone(),
            revision: 0,
            target,
            good: None,
            former: None,
            kept: Vec::new(),
            count: 0,
            reason: CountReason::Fixed,
            counted_at: now,
            is_paused: definition.paused.is_some(),
            is_removed: false,
            update: None,
            last_update: None,
            troubles: Vec::new(),
            spared: Vec::new(),
            changed: None,
            schedules: Vec::new(),
        };
        record.fit_count(now);
        record
    }

    /// The version that has this code, if its instances can still be started.
    #[must_use]
    pub fn version_of(&self, code: Code) -> Option<u32> {
        let kept = || self.kept.iter().find(|kept| kept.code == code).map(|kept| kept.version);
        self.release_of(code).map(|release| release.version).or_else(kept)
    }

    /// The version that `definition rollback` restores if none is named: the last good one that is not the current one (R82).
    #[must_use]
    pub fn rollback_version(&self) -> Option<u32> {
        self.good.as_ref().map(|good| good.version).filter(|good| *good != self.target.version).or(self.former)
    }

    /// R221: until a rollback has ended, the last good version is the one that it leaves.
    #[must_use]
    pub fn is_rolling_back(&self) -> bool {
        self.update.as_ref().is_some_and(|update| update.is_rollback)
    }

    /// The route that gateways use. That of new code waits until its canary is promoted, unless it ends the access of outsiders.
    #[must_use]
    pub fn route(&self) -> Option<&Route> {
        let keeps_access = |old: &Route| {
            self.target.route.as_ref().map_or(!old.admits_outsiders(), |new| new.admits_outsiders_of(old))
        };
        let has_canary = self.update.as_ref().is_some_and(|update| update.stage != UpdateStage::Rest);
        let good = self.good.as_ref().filter(|good| has_canary && good.route.as_ref().is_none_or(keeps_access));
        good.unwrap_or(&self.target).route.as_ref()
    }

    pub(crate) const fn set_count(&mut self, count: u32, reason: CountReason, now: Millis) {
        self.count = count;
        self.reason = reason;
        self.counted_at = now;
    }

    /// Lets the definition decide the count again. It changes only as far as the bounds need.
    pub(crate) fn fit_count(&mut self, now: Millis) {
        let Instances { min, max, .. } = self.target.instances;
        let reason = if min == max { CountReason::Fixed } else { CountReason::Minimum };
        self.set_count(self.count.clamp(min, max), reason, now);
    }

    pub(crate) fn release_of(&self, code: Code) -> Option<&Release> {
        self.releases().find(|release| release.code == code)
    }

    /// The target, and the good version.
    pub(crate) fn releases(&self) -> impl Iterator<Item = &Release> {
        std::iter::once(&self.target).chain(&self.good)
    }

    pub(crate) fn trouble(&self, code: Code, number: u32) -> Option<&Trouble> {
        self.troubles.iter().find(|trouble| trouble.code == code && trouble.number == number)
    }

    /// Whether it needs this version of its definition, however old that is (R82).
    pub(crate) fn needs_version(&self, version: u32) -> bool {
        let kept = self.kept.iter().map(|kept| kept.version);
        !self.is_removed
            && self.releases().map(|release| release.version).chain(self.former).chain(kept).any(|own| own == version)
    }

    pub(crate) fn keeps(&self, code: Code) -> bool {
        self.kept.iter().any(|kept| kept.code == code)
    }

    /// Whether a running update would return to this code.
    pub(crate) fn falls_back_to(&self, code: Code) -> bool {
        self.update.is_some() && self.good.as_ref().is_some_and(|good| good.code == code)
    }

    /// Whether this code gets instances when they are needed, so that calls can stay on it.
    pub(crate) fn runs(&self, code: Code) -> bool {
        !self.is_removed && (self.target.code == code || self.keeps(code) || self.falls_back_to(code))
    }

    /// Whether the load decides its count.
    pub(crate) fn scales(&self) -> bool {
        self.target.instances.min < self.target.instances.max && self.reason != CountReason::ByHand
    }

    /// How many instances are replaced at a time. R82: nothing is gained by a slow rollback, or a slow first version.
    pub(crate) fn batch(&self) -> u32 {
        let is_careful = self.good.is_some() && self.update.as_ref().is_some_and(|update| !update.is_rollback);
        if is_careful && !self.target.policy.all_at_once { self.target.policy.batch } else { u32::MAX }
    }

    /// Whether the leader must look at it even if it has no instances and no load.
    pub(crate) fn is_awake(&self) -> bool {
        let wants_some =
            !self.is_paused && (self.count > 0 || self.target.instances.every_node || self.changed.is_some());
        wants_some || self.is_removed || self.update.is_some() || !self.kept.is_empty() || !self.troubles.is_empty()
    }
}

impl Trouble {
    /// Whether these failures make the service count as stuck.
    #[must_use]
    pub const fn is_stuck(&self) -> bool {
        self.failures >= RESTARTING_AFTER
    }

    /// When the next instance may start.
    pub(crate) fn retry_at(&self, backoff: Backoff) -> Millis {
        self.at.after(Millis(backoff.pause_ms(self.failures)).max(SERVICE_PAUSE_MIN))
    }
}
