//! `DeclareSchedules` and `DefineSchedule`: the schedules that functions declare, and their definitions (R174).

use std::collections::BTreeSet;

use quorla_api::limits::{FUNCTION_SCHEDULES_MAX, FUNCTIONS_MAX};

use super::DONE;
use crate::{
    apply::{Outcome, definition::NewVersion, transaction::Transaction},
    definition::{DefinitionRecord, Trigger},
    ids::TeamId,
    ledger::Records,
    reply::Refusal,
    service::{Code, CodeSchedules, DeclareSchedules, DefineSchedule, ServiceRefusal, check_schedule},
    spec::check::SpecFault,
};

impl<R: Records> Transaction<'_, R> {
    pub(super) fn declare_schedules(&mut self, declared: DeclareSchedules) -> Outcome {
        let code = self.hot().code_of_instance(declared.instance).ok_or(Refusal::AttemptIsStale)?;
        let mut record = self.service(code.service);
        let mut functions = record.schedules_of(code).cloned().unwrap_or_default();
        for (function, schedule) in declared.functions {
            let Some(schedule) = schedule else {
                functions.remove(&function);
                continue;
            };
            // Old code must still start, for the jobs that have begun on it.
            if code == record.target.code {
                self.declared_definition(record.team, &function)?;
            }
            functions.insert(function, schedule);
        }
        if functions.len() > FUNCTION_SCHEDULES_MAX {
            return Err(invalid(format!(
                "at most {FUNCTION_SCHEDULES_MAX} functions of a service can have a schedule"
            )));
        }
        // A rollback reuses the old instances that still run, and their workers don't register again.
        let running = self.hot().services.instances(record.id).filter_map(|job| Some(job.instance()?.terms.code));
        let needed: BTreeSet<Code> = running.chain(record.releases().map(|release| release.code)).collect();
        record.schedules.retain(|other| other.code != code && needed.contains(&other.code));
        record.schedules.push(CodeSchedules { code, functions });
        self.save_service(record);
        Ok(DONE)
    }

    pub(super) fn define_schedule(&mut self, asked: DefineSchedule) -> Outcome {
        let DefineSchedule { team, function, template, first_due } = asked;
        let known = self.declared_definition(team, &function)?;
        let wanted = self.hot().wanted_schedule(team, &function);
        let Some(mut template) = template else {
            let record = known.filter(|_| wanted.is_none()).ok_or(ServiceRefusal::HasChanged)?;
            self.remove_definition(&record);
            return Ok(DONE);
        };
        let (service, schedule) = wanted.ok_or(ServiceRefusal::HasChanged)?;
        let mut record = known.unwrap_or(DefinitionRecord { name: function, team, ..DefinitionRecord::default() });
        let is_stored = record.declared_by.as_ref() == Some(&service.name) && record.schedule() == Some(schedule);
        let is_wanted = template.definition.name == record.name
            && template.definition.on.as_ref().and_then(Trigger::schedule) == Some(schedule);
        if is_stored || !is_wanted {
            return Err(ServiceRefusal::HasChanged.into());
        }
        self.check_part_of_definitions(&record)?;
        // Its runs count as submitted by the owner of the service.
        let (by, _) = self.template_of(service, service.deployed().version);
        record.declared_by = Some(service.name.clone());
        template.spec.demand.team = team;
        let first_due = first_due.as_ref();
        let new = NewVersion { by, template: *template, first_due, rollback_to: None, is_automatic: true };
        self.add_version(&mut record, new)?;
        Ok(DONE)
    }

    /// The definition of a function's schedule, if it has one. One that a client has applied is never replaced.
    fn declared_definition(&self, team: TeamId, function: &str) -> Result<Option<DefinitionRecord>, Refusal> {
        match self.definition(team, function).ok() {
            Some(record) if record.declared_by.is_none() => Err(invalid(format!(
                "the function {function} has a schedule, but a definition has its name; remove that, or rename the function"
            ))),
            known => Ok(known),
        }
    }
}

/// The checks of a declaration that need no state.
pub(super) fn check(declared: &DeclareSchedules) -> Result<(), Refusal> {
    if declared.functions.len() > FUNCTIONS_MAX {
        return Err(Refusal::CommandIsTooLarge);
    }
    declared.functions.iter().try_for_each(|(function, schedule)| {
        schedule.as_ref().map_or(Ok(()), |schedule| check_schedule(function, schedule))
    })
}

const fn invalid(why: String) -> Refusal {
    Refusal::SpecIsInvalid(SpecFault::Invalid(why))
}
