//! R170: the retry of a run on the current version of its definition. It has the new code, and all that the run was started with.

use std::mem::take;

use quorla_api::{DefinitionKindRef, check_params};

use crate::{
    apply::{policy::Sender, run::NewRun, scope::Reach, transaction::Transaction},
    command::Request,
    definition::{Origin, VersionRecord},
    ids::TeamId,
    ledger::Records,
    record::JobRecord,
    reply::Refusal,
    run::{PlannedStep, RunProgress},
    spec::{JobSpec, check::SpecFault},
    tables,
    units::Millis,
};

impl<R: Records> Transaction<'_, R> {
    /// Makes these copies of an ended run's record and specification look as if it had had the current version, and returns
    /// that version's plan. `from` is the step from which the retry is to begin.
    pub(super) fn move_to_latest(
        &mut self,
        request: &Request,
        ended: Option<&mut JobRecord>,
        spec: &mut JobSpec,
        from: Option<&str>,
    ) -> Result<Vec<PlannedStep>, Refusal> {
        let ended = ended.filter(|record| record.definition().is_some());
        let (Some(ended), Some(former)) = (ended, spec.origin.clone()) else {
            return Err(invalid("only a whole run of a definition has a latest version".to_owned()));
        };
        let record = self.definition(request.team, &former.definition)?;
        self.check_scope(&Sender::Client(request, Reach::Definition(&record.name)))?;
        let definition = self.current_version(&record).template.definition;
        if !matches!(definition.kind(), DefinitionKindRef::Job(_) | DefinitionKindRef::Pipeline(_)) {
            return Err(invalid(format!("the current version of {} has no runs", record.name)));
        }
        let has_own_input = self.has_own_input(request.team, &former, spec);
        let input = has_own_input.then(|| take(&mut spec.program.stdin).into_bytes());
        let NewRun { spec: mut latest, mut plan, .. } = self.new_run(&record, former.cause.clone(), input);
        if let Some(digest) = spec.program.options.large_input.filter(|_| has_own_input) {
            latest.set_large_input(digest);
        }
        self.convert_form(&mut latest);
        let origin = latest.origin.as_mut().expect("a run has an origin");
        inherit(origin, *former, ended.submitted_at);
        check_params(&origin.params).map_err(|error| invalid(error.message))?;
        *spec = latest;
        let progress = self.carry_to_latest(ended, &mut plan, from)?;
        ended.extras.get_or_insert_default().run = (!plan.is_empty()).then(|| Box::new(progress));
        Ok(plan)
    }

    /// Whether a run was given an input in place of that of its version. If that version is gone, it counts as given.
    fn has_own_input(&self, team: TeamId, origin: &Origin, run: &JobSpec) -> bool {
        let key = tables::definition_version(team, &origin.definition, origin.version);
        let Some(VersionRecord { template, .. }) = self.read(&key) else { return true };
        let mut default = template.spec;
        let input = take(&mut default.program.stdin).into_bytes();
        default.set_input(input);
        default.program.stdin != run.program.stdin
            || default.program.options.large_input != run.program.options.large_input
    }

    /// The progress of an ended run in terms of a new plan, which gets the data of its steps. If steps were added, removed or
    /// connected otherwise, no result is known to fit. Then all run again, but only if the request says so.
    fn carry_to_latest(
        &self,
        ended: &JobRecord,
        plan: &mut [PlannedStep],
        from: Option<&str>,
    ) -> Result<RunProgress, Refusal> {
        let Some(run) = ended.run() else { return Ok(RunProgress::fresh(plan)) };
        let former = self.plan_of(ended.id);
        if former.len() == plan.len() && former.iter().zip(plan.iter()).all(|(old, new)| has_same_place(old, new)) {
            for (new, old) in plan.iter_mut().zip(former) {
                new.output = old.output;
            }
            return Ok(run.clone());
        }
        match plan.first() {
            Some(first) if from != Some(first.name.as_str()) => Err(invalid(format!(
                "the current version has other steps, tasks or conditions than this run, so all its steps must run; to do \
                 that, add --from {}",
                first.name
            ))),
            _ => Ok(RunProgress::fresh(plan)),
        }
    }
}

/// Gives the origin of a new run what an earlier run was started with. Parameters that are new keep their defaults.
fn inherit(origin: &mut Origin, mut former: Origin, started_at: Millis) {
    for (name, value) in &mut origin.params {
        if let Some(kept) = former.params.remove(name) {
            *value = kept;
        }
    }
    origin.default_due_ms = former.default_due_ms.or(origin.default_due_ms.and(Some(started_at.0)));
    origin.timezone = former.timezone.or(origin.timezone.take());
    origin.event_key = former.event_key;
    origin.event_number = former.event_number;
}

/// Whether two steps differ at most in their jobs.
fn has_same_place(old: &PlannedStep, new: &PlannedStep) -> bool {
    let range = |step: &PlannedStep| step.tasks.map(|tasks| (tasks.first, tasks.last));
    old.name == new.name
        && range(old) == range(new)
        && old.awaited == new.awaited
        && old.when == new.when
        && old.condition == new.condition
        && old.sources == new.sources
        // The result of a function is passed on in another form than that of a command.
        && old.spec.demand.calls_function() == new.spec.demand.calls_function()
}

fn invalid(why: String) -> Refusal {
    Refusal::SpecIsInvalid(SpecFault::Invalid(why))
}
