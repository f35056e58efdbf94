//! Keeps the record of a service in step with its definition, and carries out what people and the leader decide about it.
//!
//! A record is saved before any job of its service is ended: the end of such a job reads the record, and changes it.

mod advance;
mod epoch;
mod instance;
mod pin;
mod schedules;
mod update;
mod watch;

use quorla_api::limits::{INSTANCES_MAX, SERVICE_VERSIONS_KEPT_MAX, SERVICES_MAX};

use crate::{
    apply::{
        Outcome,
        definition::check_template,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    codec,
    command::Request,
    definition::{DefinitionRecord, Template, VersionRecord},
    hot::quotas::LiveUsage,
    ids::{Principal, TeamId},
    ledger::Records,
    limits::{SERVICE_CHANGES_MAX, SERVICE_RECORDS_ENOUGH},
    reply::{Refusal, Reply},
    service::{
        Code, CountReason, KeptCode, Probe, Release, ServiceCommand, ServiceId, ServiceOutcome, ServiceRecord,
        ServiceRefusal, UpdatePolicy, Watched,
    },
    spec::JobSpec,
    tables,
    units::{Bytes, to_u64},
    version::CHANGES_AS_SEEN,
};

const DONE: Reply = Reply::Service(ServiceOutcome::Done);

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn dispatch_service(&mut self, command: ServiceCommand) -> Outcome {
        check(&command)?;
        match command {
            ServiceCommand::Advance(advance) => self.advance_service(advance),
            ServiceCommand::Note(note) => self.note_instance(note),
            ServiceCommand::Scale { request, name, count } => self.scale_service(&request, &name, count),
            ServiceCommand::Restart { request, name } => self.restart_service(&request, &name),
            ServiceCommand::Move { request, name, version } => self.move_jobs(&request, &name, version),
            ServiceCommand::DeclareSchedules(declared) => self.declare_schedules(declared),
            ServiceCommand::DefineSchedule(asked) => self.define_schedule(asked),
        }
    }

    /// Whether this version can become the target of its service. Nothing that follows can be refused.
    pub(super) fn check_service(&self, request: &Request, template: &Template) -> Result<(), Refusal> {
        let definition = &template.definition;
        let services = &self.hot().services;
        if !definition.is_service() {
            return Ok(());
        }
        let own = || to_u64(services.of_team(request.team, None).count());
        let is_new = services.named(request.team, &definition.name).is_none();
        if is_new {
            if services.len() >= SERVICES_MAX {
                return Err(ServiceRefusal::AreExhausted.into());
            }
            self.hot().check_part("services", to_u64(services.len()), to_u64(SERVICES_MAX), own)?;
        }
        if let Some(service) = self.hot().service_named(request.team, &definition.name) {
            service.record().check_room_to_keep(template)?;
        }
        self.check_room_to_watch(request.team, definition)?;
        definition.route.iter().try_for_each(|route| self.hot().check_route(request.team, &definition.name, route))?;
        self.check_room_for_update(request, &template.spec)
    }

    /// After a definition has got a new version: begins the update to it, or ends the service if that version is no
    /// service.
    pub(super) fn follow_version(&mut self, definition: &DefinitionRecord, rollback_to: Option<u32>) {
        let version = self.current_version(definition);
        if !version.template.definition.is_service() {
            return self.end_service(definition.team, &definition.name);
        }
        let known = self.hot().services.named(definition.team, &definition.name).cloned();
        let id = known.as_ref().map_or_else(|| self.new_service_id(), |known| known.id);
        let revision = known.as_ref().map_or(0, |known| known.revision);
        let Some(mut record) = known.filter(|known| !known.is_removed) else {
            let target = release(&version.template, definition.version, id, None);
            let record = ServiceRecord { revision, ..ServiceRecord::new(definition, target.clone(), self.now()) };
            return self.begin_update(record, target, version.by, false);
        };
        let target = match record.good.as_mut().filter(|good| Some(good.version) == rollback_to) {
            // The new version is a copy of the good one, so that is not a version to go back to later.
            Some(good) => {
                good.version = definition.version;
                good.clone()
            }
            None => release(&version.template, definition.version, id, Some(&record)),
        };
        self.begin_update(record, target, version.by, rollback_to.is_some());
    }

    /// After a definition was paused or resumed. A paused service has no instances.
    pub(super) fn follow_pause(&mut self, definition: &DefinitionRecord) {
        let Some(mut record) = self.service_named(definition.team, &definition.name) else { return };
        record.is_paused = definition.paused.is_some();
        record.update.iter_mut().for_each(|update| update.since = self.now());
        self.save_service(record);
    }

    /// Marks a service as removed, so that its instances leave in order. The leader deletes it when they have ended.
    pub(super) fn end_service(&mut self, team: TeamId, name: &str) {
        let Some(mut record) = self.service_named(team, name) else { return };
        let update = record.update.take();
        self.save_service(ServiceRecord { is_removed: true, kept: Vec::new(), troubles: Vec::new(), ..record });
        self.cancel_update(update, "the service was removed".to_owned());
    }

    /// The version that a rollback restores if it names none.
    pub(super) fn rollback_default(&self, team: TeamId, name: &str) -> Option<u32> {
        match self.hot().service_named(team, name) {
            Some(service) if service.record().is_rolling_back() && !self.replays_before(CHANGES_AS_SEEN) => None,
            Some(service) => service.record().rollback_version(),
            None => Some(self.definition(team, name).ok()?.version - 1),
        }
    }

    /// The versions to delete, now that this one is beyond the limit. R82: a service keeps those that it needs.
    pub(super) fn unneeded_versions(&mut self, definition: &DefinitionRecord, oldest: u32) -> Vec<u32> {
        let Some(mut record) = self.hot().services.named(definition.team, &definition.name).cloned() else {
            return vec![oldest];
        };
        let all = record.spared.iter().copied().chain([oldest]);
        let (spared, unneeded): (Vec<u32>, Vec<u32>) = all.partition(|version| record.needs_version(*version));
        if spared != record.spared {
            record.spared = spared;
            self.save_service(record);
        }
        unneeded
    }

    fn scale_service(&mut self, request: &Request, name: &str, count: Option<u32>) -> Outcome {
        let digest = request::digest("scale service", &codec::encode(&(name, count)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        let mut record = self.service_named(request.team, name).ok_or(ServiceRefusal::IsUnknown)?;
        match count {
            Some(_) if record.target.instances.every_node => return Err(ServiceRefusal::IsOnEveryNode.into()),
            Some(count) => record.set_count(count, CountReason::ByHand, self.now()),
            None => record.fit_count(self.now()),
        }
        self.save_service(record);
        self.remember(request, digest, &DONE);
        Ok(DONE)
    }

    fn restart_service(&mut self, request: &Request, name: &str) -> Outcome {
        let digest = request::digest("restart service", name.as_bytes());
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        let record = self.service_named(request.team, name).ok_or(ServiceRefusal::IsUnknown)?;
        let (_, template) = self.template_of(&record, record.target.version);
        self.check_room_for_update(request, &template.spec)?;
        let id = record.id;
        let restarts = record.target.restarts + 1;
        let target = Release { code: code(&template, id, restarts), restarts, ..record.target.clone() };
        record.check_room_for(target.code, target.policy.keep_until_done)?;
        self.begin_update(record, target, request.principal, false);
        let job = self.service(id).update.and_then(|update| update.job);
        let reply = job.map_or(DONE, |job| Reply::Service(ServiceOutcome::Updating(job)));
        self.remember(request, digest, &reply);
        Ok(reply)
    }

    /// R105: ends the time in which old code is kept. The leader moves the jobs that one command can't (R29).
    fn move_jobs(&mut self, request: &Request, name: &str, version: Option<u32>) -> Outcome {
        let digest = request::digest("move jobs", &codec::encode(&(name, version)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        let mut record = self.service_named(request.team, name).ok_or(ServiceRefusal::IsUnknown)?;
        if record.update.is_some() {
            return Err(ServiceRefusal::IsUpdating.into());
        }
        let is_named = |kept: &mut KeptCode| version.is_none_or(|version| version == kept.version);
        let moved: Vec<KeptCode> = record.kept.extract_if(.., is_named).collect();
        let newest = record.target.version;
        if moved.is_empty() && version.is_some_and(|version| !(1..newest).contains(&version)) {
            return Err(ServiceRefusal::VersionIsNotOld { newest }.into());
        }
        let before = self.records_touched();
        self.save_service(record);
        for kept in moved {
            if self.records_touched() - before < SERVICE_RECORDS_ENOUGH / 2 {
                self.unpin_calls(kept.code);
            }
        }
        self.remember(request, digest, &DONE);
        Ok(DONE)
    }

    fn check_room_for_update(&self, request: &Request, spec: &JobSpec) -> Result<(), Refusal> {
        let usage = LiveUsage { jobs: 1, bytes: Bytes::of(&codec::encode(spec)).0 };
        self.check_room_for_all(request.team, &[spec], usage.bytes)?;
        self.check_quota(request.principal, usage, true).map(drop)
    }

    /// The ranks of jobs are never used again either.
    const fn new_service_id(&mut self) -> ServiceId {
        self.meta().order += 1;
        ServiceId(self.meta().order)
    }

    fn service(&self, id: ServiceId) -> ServiceRecord {
        self.hot().services.find(id).expect("a service is kept while it has jobs").clone()
    }

    fn service_named(&self, team: TeamId, name: &str) -> Option<ServiceRecord> {
        self.hot().service_named(team, name).map(|service| service.record().clone())
    }

    /// A version that the service needs, and who has applied it.
    fn template_of(&self, record: &ServiceRecord, version: u32) -> (Principal, Template) {
        let kept: Option<VersionRecord> = self.read(&tables::definition_version(record.team, &record.name, version));
        kept.map(|kept| (kept.by, kept.template)).expect("R82: a service keeps the versions that it needs")
    }

    /// Stores a service, and keeps the hot state equal to the tables.
    fn save_service(&mut self, mut record: ServiceRecord) {
        record.revision += 1;
        self.put(tables::service(record.id), &record);
        self.hot_mut().services.put(record);
        self.meta().directory_version += 1;
    }
}

impl ServiceRecord {
    /// R105: refuses a version if the one that it replaces could not be kept for its jobs.
    fn check_room_to_keep(&self, template: &Template) -> Result<(), ServiceRefusal> {
        let is_until_done = template.definition.update.as_ref().is_some_and(|update| update.keep_until_done);
        self.check_room_for(code(template, self.id, self.target.restarts), is_until_done)
    }

    fn check_room_for(&self, code: Code, is_until_done: bool) -> Result<(), ServiceRefusal> {
        let is_full = is_until_done && self.kept.len() >= SERVICE_VERSIONS_KEPT_MAX;
        if is_full && !self.runs(code) { Err(ServiceRefusal::VersionsAreExhausted) } else { Ok(()) }
    }
}

impl Template {
    /// Whether a service with this version and one with the other have the same instances.
    #[must_use]
    pub fn has_code_of(&self, other: &Self) -> bool {
        code(self, ServiceId::default(), 0) == code(other, ServiceId::default(), 0)
    }
}

/// Extracts the fields of a version that decisions need. `known` is the service before this version.
fn release(template: &Template, version: u32, id: ServiceId, known: Option<&ServiceRecord>) -> Release {
    let Template { definition, spec, .. } = template;
    let restarts = known.map_or(0, |known| known.target.restarts);
    let code = code(template, id, restarts);
    let had_workers = known.and_then(|known| known.good.as_ref()).is_some_and(|good| good.has_workers);
    let policy = definition.update.clone().unwrap_or_default();
    Release {
        version,
        code,
        restarts,
        instances: definition.instances.clone().unwrap_or_default(),
        policy: UpdatePolicy { stop_first: policy.stop_first || definition.exclusive, ..policy },
        is_exclusive: definition.exclusive,
        route: definition.route.clone(),
        probe: definition.probe().unwrap_or(if had_workers { Probe::Worker } else { Probe::Running }),
        has_workers: known.and_then(|known| known.release_of(code)).is_some_and(|same| same.has_workers),
        demand: spec.demand.clone(),
        backoff: spec.retry.backoff,
        watched: Watched::all_of(definition),
    }
}

fn code(template: &Template, service: ServiceId, restarts: u64) -> Code {
    let Template { definition, spec, .. } = template;
    let mut spec = JobSpec { notify: None, notify_options: None, ..spec.clone() };
    // R206: the same file under version 0.4 had the same code, unless it has a sandbox.
    let options = &mut spec.program.options;
    options.isolation = options.isolation.filter(|_| options.sandbox);
    options.names_code_on_node = false;
    let covered =
        (restarts, spec, &definition.params, &definition.health, definition.route.is_some(), definition.exclusive);
    let digest = request::digest("code", &codec::encode(&covered));
    Code { service, digest: u64::from_le_bytes(*digest.first_chunk().expect("a digest has 16 bytes")) }
}

/// The checks that need no state.
pub(crate) fn check(command: &ServiceCommand) -> Result<(), Refusal> {
    match command {
        ServiceCommand::Advance(advance) if advance.changes.len() > SERVICE_CHANGES_MAX => {
            Err(Refusal::CommandIsTooLarge)
        }
        ServiceCommand::Scale { count: Some(count), .. } if *count > INSTANCES_MAX => {
            Err(ServiceRefusal::CountIsTooHigh.into())
        }
        ServiceCommand::Scale { request, .. }
        | ServiceCommand::Restart { request, .. }
        | ServiceCommand::Move { request, .. } => request::check_key(request),
        ServiceCommand::DeclareSchedules(declared) => schedules::check(declared),
        ServiceCommand::DefineSchedule(asked) => asked.template.as_deref().map_or(Ok(()), check_template),
        ServiceCommand::Advance(_) | ServiceCommand::Note(_) => Ok(()),
    }
}
