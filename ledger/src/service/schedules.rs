//! The schedules that functions declare (R174). Reads only memory.
//!
//! The record of a service keeps what the workers of each code have declared. The schedules of its deployed code are wanted, with
//! or without instances. The leader compares those with the definitions, and corrects the difference, because only it has a calendar.

use std::collections::BTreeMap;

use quorla_api::{MODELS_DEFINITION, check_short_name, limits::FUNCTION_SCHEDULE_BYTES_MAX};
use serde::{Deserialize, Serialize};

use super::{Code, Release, Service, ServiceRecord};
use crate::{
    codec,
    command::FirstDue,
    definition::{Schedule, Template},
    hot::Hot,
    ids::TeamId,
    ledger::Ledger,
    reply::Refusal,
    spec::check::SpecFault,
    step::Requester,
    units::Millis,
};

/// For how long after the start of an update the former schedules stay, if no worker of the new code has registered.
const WORKER_WAIT: Millis = Millis(60 * 60 * 1_000);

/// The schedules that the workers of one code have declared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeSchedules {
    /// The code.
    pub code: Code,
    /// By the name of the function.
    pub functions: BTreeMap<String, Schedule>,
}

/// See [`super::ServiceCommand::DeclareSchedules`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeclareSchedules {
    /// The instance whose worker is about to register.
    pub instance: Requester,
    /// The functions whose schedules differ from the recorded ones. `None`: it has none any more.
    pub functions: BTreeMap<String, Option<Schedule>>,
}

/// See [`super::ServiceCommand::DefineSchedule`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DefineSchedule {
    /// The team of the function.
    pub team: TeamId,
    /// The name of the function, and of its definition.
    pub function: String,
    /// The definition. `None` removes it.
    pub template: Option<Box<Template>>,
    /// Set with `template`.
    pub first_due: Option<FirstDue>,
}

/// A function whose definition is not what the deployed workers declare.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduleChange {
    /// Its team.
    pub team: TeamId,
    /// Its name.
    pub function: String,
    /// The schedule that it should have, if any.
    pub schedule: Option<Schedule>,
}

/// Checks that a function can have a definition with this schedule. It does not check the times.
///
/// # Errors
/// [`SpecFault::Invalid`], with the name of the function.
pub fn check_schedule(function: &str, schedule: &Schedule) -> Result<(), Refusal> {
    let why = if check_short_name("a definition", function).is_err() || function == MODELS_DEFINITION {
        "its name can't be that of a definition; choose another or a shorter one".to_owned()
    } else if codec::encode(schedule).len() > FUNCTION_SCHEDULE_BYTES_MAX {
        format!("that has more than {FUNCTION_SCHEDULE_BYTES_MAX} bytes")
    } else {
        return Ok(());
    };
    Err(Refusal::SpecIsInvalid(SpecFault::Invalid(format!("the function {function} has a schedule, but {why}"))))
}

impl Ledger {
    /// What must be recorded before a worker of this instance registers; `None` if all of it is known. `offered` has each
    /// function of the worker.
    #[must_use]
    pub fn schedules_to_declare(
        &self,
        instance: Requester,
        mut offered: BTreeMap<String, Option<Schedule>>,
    ) -> Option<DeclareSchedules> {
        let code = self.hot.code_of_instance(instance)?;
        let known = self.hot.services.find(code.service)?.schedules_of(code);
        offered.retain(|function, schedule| known.and_then(|known| known.get(function)) != schedule.as_ref());
        (!offered.is_empty()).then_some(DeclareSchedules { instance, functions: offered })
    }

    /// The definitions of functions that must be stored or removed.
    #[must_use]
    pub fn schedule_changes(&self, now: Millis) -> Vec<ScheduleChange> {
        let mut wanted = BTreeMap::new();
        for service in self.hot.services.all() {
            for (function, schedule) in service.deployed_schedules().into_iter().flatten() {
                wanted.entry((service.team, function)).or_insert((&service.name, schedule));
            }
        }
        let mut changes = Vec::new();
        for ((team, function), (service, schedule)) in &self.hot.definitions.declared {
            match wanted.get(&(*team, function)).copied() {
                Some(same) if same == (service, schedule) => _ = wanted.remove(&(*team, function)),
                Some(_) => {}
                None if self.service(*team, service).is_some_and(|service| service.awaits_workers(now)) => {}
                None => changes.push(ScheduleChange { team: *team, function: function.clone(), schedule: None }),
            }
        }
        for ((team, function), (_, schedule)) in wanted {
            changes.push(ScheduleChange { team, function: function.clone(), schedule: Some(schedule.clone()) });
        }
        changes
    }
}

impl Hot {
    /// The code of this attempt, if it runs and is an instance.
    pub(crate) fn code_of_instance(&self, instance: Requester) -> Option<Code> {
        let job = self.services.instance(instance.job)?;
        job.state.placed().filter(|placed| placed.fence == instance.fence)?;
        Some(job.instance()?.terms.code)
    }

    /// The schedule that a function should have, and its service. Of several services, the first by name decides.
    pub(crate) fn wanted_schedule(&self, team: TeamId, function: &str) -> Option<(&ServiceRecord, &Schedule)> {
        self.services
            .of_team(team, None)
            .find_map(|service| Some((service, service.deployed_schedules()?.get(function)?)))
    }
}

impl ServiceRecord {
    /// The version whose schedules count: the last good one, so that a canary changes none.
    pub(crate) fn deployed(&self) -> &Release {
        self.good.as_ref().unwrap_or(&self.target)
    }

    pub(crate) fn schedules_of(&self, code: Code) -> Option<&BTreeMap<String, Schedule>> {
        self.schedules.iter().find(|declared| declared.code == code).map(|declared| &declared.functions)
    }

    fn deployed_schedules(&self) -> Option<&BTreeMap<String, Schedule>> {
        self.schedules_of(self.deployed().code).filter(|_| !self.is_removed)
    }
}

impl Service<'_> {
    /// Whether the schedules of its deployed code are not known yet. An instance can pass its health check before its worker
    /// registers, and a definition that is removed meanwhile would lose its history and its pause.
    fn awaits_workers(&self, now: Millis) -> bool {
        let deployed = self.record.deployed();
        let has_workers =
            deployed.has_workers || self.instances().any(|live| live.code() == deployed.code && live.workers > 0);
        !has_workers
            && self.record.last_update.is_some_and(|update| now.since(Millis(update.job.time_ms())) < WORKER_WAIT)
    }
}
