//! Stores and removes the descriptions of functions, and gives their defaults to new calls.

use std::{collections::BTreeSet, sync::Arc};

use quorla_api::{
    FunctionDescription, JsonText,
    json::canonical,
    limits::{FUNCTION_VERSIONS_KEPT, FUNCTIONS_DESCRIBED_MAX, FUNCTIONS_KEPT_BYTES_MAX, FUNCTIONS_KEPT_MAX},
};

use crate::{
    apply::{
        Outcome,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    array::ArrayRecord,
    codec,
    command::Request,
    function::{FunctionCommand, FunctionRecord, FunctionRefusal},
    ids::{JobId, TeamId},
    ledger::Records,
    record::{JobRecord, Stored},
    reply::{Refusal, Reply},
    spec::{Demand, JobSpec, Restart, Timeouts, check::SpecFault},
    tables,
    units::{Bytes, Millis, to_u64},
    version::{LATE_DEFAULTS, NEVER_ALWAYS_ASKS},
};

/// A stored specification that has got further defaults.
struct ChangedSpec {
    spec: JobSpec,
    bytes_before: Bytes,
    bytes_after: Bytes,
}

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn dispatch_function(&mut self, command: FunctionCommand) -> Outcome {
        check(&command)?;
        match command {
            FunctionCommand::Describe(team, functions) => self.describe_functions(team, functions),
            FunctionCommand::Remove { request, name, version } => self.remove_function(&request, &name, version),
        }
    }

    /// Gives a call the defaults of its function. Returns whether there are any. Doing it twice changes nothing more.
    pub(crate) fn give_defaults(&self, spec: &mut JobSpec) -> bool {
        let defaults = self.hot().functions.called(&spec.demand).and_then(|known| known.defaults.as_deref());
        // R235: a run of a trial takes no cache, budget or label of its function.
        let defaults = defaults.filter(|_| spec.trial.is_none());
        defaults.inspect(|defaults| spec.take_defaults(defaults)).is_some()
    }

    /// The same for an array. Returns false if its tasks would need a `restart`, which they could not have before version 5.
    pub(crate) fn give_defaults_to_tasks(&self, spec: &mut JobSpec) -> bool {
        let own = spec.restart;
        let unique = spec.unique;
        self.give_defaults(spec);
        spec.unique = unique;
        !self.replays_before(NEVER_ALWAYS_ASKS) || std::mem::replace(&mut spec.restart, own) == own
    }

    /// R154: whether the tasks of an array with this specification ask a person before they run again.
    pub(crate) fn tasks_run_once(&self, spec: &JobSpec) -> bool {
        spec.restart == Restart::Never && !self.replays_before(NEVER_ALWAYS_ASKS)
    }

    /// Before the first attempt of a call, gives it the limits with which its function was described after it was accepted.
    /// Otherwise a call that is made while its worker starts would run without its budget.
    pub(crate) fn give_late_defaults(&mut self, record: &mut JobRecord) {
        if !record.id.is_plain() || record.attempts_made > 0 {
            return;
        }
        let Some(changed) = self.store_late_defaults(record.id, &record.demand, record.submitted_at) else { return };
        record.kept_bytes = changed.recount(record.kept_bytes);
        if changed.spec.restart != record.restart() {
            record.extras.get_or_insert_default().restart = changed.spec.restart;
        }
        record.timeouts = changed.spec.timeouts;
        record.retry = changed.spec.retry;
    }

    /// The same for an array, before its first task starts.
    pub(crate) fn give_late_defaults_to_tasks(&mut self, id: JobId) {
        let unstarted = self.hot().arrays.find(id).filter(|array| array.progress.next == array.record.first);
        let Some(former) = unstarted.map(|array| Arc::clone(&array.record)) else { return };
        let Some(changed) = self.store_late_defaults(id, &former.demand, former.submitted_at) else { return };
        let mut record = ArrayRecord::clone(&former);
        record.timeouts = changed.spec.timeouts;
        record.retry.clone_from(&changed.spec.retry);
        record.runs_once = self.tasks_run_once(&changed.spec);
        self.put(tables::array(id), &record);
        self.hot_mut().replace_array_record(record);
        self.change_array(id, |progress| progress.kept_bytes = changed.recount(progress.kept_bytes));
    }

    /// Leaves out the defaults that decide where and how long a call waits, and its labels, because it has waited already.
    fn store_late_defaults(&mut self, job: JobId, demand: &Demand, submitted_at: Millis) -> Option<ChangedSpec> {
        let described = self.hot().functions.called(demand)?;
        if described.at < submitted_at || described.defaults.is_none() || self.replays_before(LATE_DEFAULTS) {
            return None;
        }
        let former = self.spec(job);
        let mut full = former.clone();
        self.give_defaults(&mut full);
        let spec = JobSpec {
            retry: full.retry,
            restart: if job.is_plain() || !self.replays_before(NEVER_ALWAYS_ASKS) {
                full.restart
            } else {
                former.restart
            },
            timeouts: Timeouts { attempt_ms: full.timeouts.attempt_ms, ..former.timeouts },
            kill: full.kill,
            budget: full.budget,
            ..former.clone()
        };
        if spec == former {
            return None;
        }
        let bytes_before = Bytes::of(&codec::encode(&Stored::V1(&former)));
        let bytes_after = self.put(tables::spec(job), &spec);
        let changed = ChangedSpec { spec, bytes_before, bytes_after };
        let meta = self.meta();
        meta.live_bytes = changed.recount(meta.live_bytes);
        Some(changed)
    }

    /// Before version 5: refuses an array whose tasks could run twice although their function must not.
    pub(crate) fn check_tasks_may_restart(&self, spec: &JobSpec) -> Result<(), Refusal> {
        let is_call = spec.demand.calls_function() && spec.restart == Restart::OnFailure;
        if is_call && !self.give_defaults_to_tasks(&mut spec.clone()) {
            return Err(invalid(
                "its function has the default `restart = never`, which tasks can't have; submit jobs, or set `restart` \
                 to `on-failure`",
            ));
        }
        Ok(())
    }

    /// The queue in which a new job will wait.
    pub(crate) fn queue_with_defaults(&self, spec: &JobSpec) -> String {
        let defaults = self.hot().functions.called(&spec.demand).and_then(|known| known.defaults.as_deref());
        let defaults = defaults.filter(|_| spec.trial.is_none());
        defaults.and_then(|defaults| spec.default_queue(defaults)).unwrap_or(&spec.queue).to_owned()
    }

    fn describe_functions(&mut self, team: TeamId, functions: Vec<FunctionDescription>) -> Outcome {
        let sources = self.sources_in(&functions);
        let mut changed: Vec<FunctionRecord> = Vec::new();
        for function in functions {
            // The last version in the list must stay the newest, whose defaults calls without a version get.
            let follows_change = changed.iter().any(|earlier| earlier.function.name == function.name);
            changed.extend(self.changed_record(team, function, follows_change)?);
        }
        let known = &self.hot().functions;
        let is_new = |record: &&FunctionRecord| known.versions(team, &record.function.name).is_empty();
        let added: u64 = changed.iter().map(|record| record.bytes().0).sum();
        let replaced: u64 =
            changed.iter().filter_map(|record| self.replaced_by(record)).map(|(_, bytes)| bytes.0).sum();
        if known.len() + changed.iter().filter(is_new).count() > FUNCTIONS_KEPT_MAX
            || (known.bytes() + added).saturating_sub(replaced) > FUNCTIONS_KEPT_BYTES_MAX
        {
            return Err(Refusal::Function(FunctionRefusal::AreExhausted));
        }
        if changed.iter().any(|record| is_new(&record)) {
            let own = || to_u64(known.names(team, None).count());
            self.hot().check_part("described functions", to_u64(known.len()), to_u64(FUNCTIONS_KEPT_MAX), own)?;
        }
        if added > replaced {
            let own = || known.bytes_of(team);
            self.hot().check_part("bytes of described functions", known.bytes(), FUNCTIONS_KEPT_BYTES_MAX, own)?;
        }
        for mut record in changed {
            record.number = self.next_number(team, &record.function.name);
            let FunctionDescription { name, version, .. } = &record.function;
            // The record of the same version is overwritten, and keeps its notice.
            if let Some((former, _)) = self.replaced_by(&record).filter(|(former, _)| former != version) {
                self.forget_function(team, name, former.as_deref());
            }
            self.put(tables::function(team, name, version.as_deref()), &record);
            self.hot_mut().functions.put(record);
        }
        sources.into_iter().for_each(|(name, source)| self.note_source(team, &name, source));
        Ok(Reply::FunctionsChanged)
    }

    /// The record for a description; `None` if it is stored already.
    fn changed_record(
        &self,
        team: TeamId,
        mut function: FunctionDescription,
        follows_change: bool,
    ) -> Result<Option<FunctionRecord>, Refusal> {
        let stored: Option<FunctionRecord> =
            self.read(&tables::function(team, &function.name, function.version.as_deref()));
        if let (Some(stored), Some(version)) = (&stored, &function.version) {
            for (of_input, new, old) in [
                (true, &mut function.input_schema, &stored.function.input_schema),
                (false, &mut function.result_schema, &stored.function.result_schema),
            ] {
                let plain = |schema: &JsonText| canonical(schema.as_str().as_bytes());
                if new.as_ref().zip(old.as_ref()).is_some_and(|(new, old)| plain(new) != plain(old)) {
                    let name = function.name.clone();
                    let version = version.clone();
                    return Err(Refusal::Function(FunctionRefusal::SchemaDiffers { name, version, of_input }));
                }
                // A worker that has no schemas does not remove those of its version.
                *new = old.clone().or_else(|| new.take());
            }
        }
        if !follows_change && stored.is_some_and(|stored| stored.function == function) {
            return Ok(None);
        }
        let number = self.next_number(team, &function.name);
        Ok(Some(FunctionRecord { function, at: self.now(), number, team }))
    }

    fn next_number(&self, team: TeamId, name: &str) -> u64 {
        self.hot().functions.versions(team, name).first().map_or(0, |newest| newest.number) + 1
    }

    /// The version that this record replaces, and its size: the same version, or the oldest if there are too many.
    fn replaced_by(&self, record: &FunctionRecord) -> Option<(Option<String>, Bytes)> {
        let versions = self.hot().functions.versions(record.team, &record.function.name);
        let same = versions.iter().find(|known| known.version == record.function.version);
        same.or_else(|| versions.get(FUNCTION_VERSIONS_KEPT - 1)).map(|known| (known.version.clone(), known.bytes))
    }

    fn remove_function(&mut self, request: &Request, name: &str, version: Option<String>) -> Outcome {
        let digest = request::digest("remove function", &codec::encode(&(name, &version)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        let known = self.hot().functions.versions(request.team, name).iter().map(|known| known.version.clone());
        let removed: Vec<Option<String>> = known.filter(|known| version.is_none() || *known == version).collect();
        if removed.is_empty() {
            return Err(Refusal::Function(FunctionRefusal::IsUnknown));
        }
        removed.iter().for_each(|version| self.forget_function(request.team, name, version.as_deref()));
        self.remember(request, digest, &Reply::FunctionsChanged);
        Ok(Reply::FunctionsChanged)
    }

    pub(crate) fn forget_function(&mut self, team: TeamId, name: &str, version: Option<&str>) {
        self.delete(tables::function(team, name, version));
        self.hot_mut().functions.remove(team, name, version);
        if version.is_none() && self.exists(&tables::source_notice(team, name)) {
            self.delete_uncounted(tables::source_notice(team, name));
        }
    }
}

impl ChangedSpec {
    /// Corrects a sum of bytes that includes the former specification.
    const fn recount(&self, sum: Bytes) -> Bytes {
        Bytes(sum.0 + self.bytes_after.0 - self.bytes_before.0)
    }
}

impl FunctionRecord {
    /// Its stored size.
    pub(crate) fn bytes(&self) -> Bytes {
        Bytes::of(&codec::encode(&Stored::V1(self)))
    }
}

/// The checks that need no state.
pub(crate) fn check(command: &FunctionCommand) -> Result<(), Refusal> {
    match command {
        FunctionCommand::Describe(_, functions) if functions.len() > FUNCTIONS_DESCRIBED_MAX => {
            Err(Refusal::CommandIsTooLarge)
        }
        FunctionCommand::Describe(_, functions) => {
            let mut names = BTreeSet::new();
            functions.iter().try_for_each(|function| match names.insert((&function.name, &function.version)) {
                true => function.check().map_err(|error| invalid(&error.message)),
                false => Err(invalid(&format!("the function {} is described twice", function.name))),
            })
        }
        FunctionCommand::Remove { request, .. } => request::check_key(request),
    }
}

fn invalid(why: &str) -> Refusal {
    Refusal::SpecIsInvalid(SpecFault::Invalid(why.to_owned()))
}
