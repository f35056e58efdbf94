//! Stores and changes definitions, and keeps their history. `trigger.rs` starts their runs.

use quorla_api::{
    DefinitionChange, EventTopic, check_params, check_short_name,
    limits::{EVENTS_REPLAYED_MAX, STEP_ITEMS_MAX},
};

use crate::{
    apply::{
        Outcome,
        array::check_range,
        job::check_reason,
        kept_event::check_topic,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    codec,
    command::{DefinitionCommand, FirstDue, Request},
    definition::{
        DefinitionOutcome, DefinitionRecord, DefinitionRefusal, NoteRecord, Noted, SkipReason, Template, VersionRecord,
    },
    ids::{Principal, TeamId},
    ledger::Records,
    limits::{
        DEFINITION_NOTES_KEPT, DEFINITION_VERSIONS_KEPT, DEFINITIONS_BYTES_MAX, DEFINITIONS_MAX, EVENT_BYTES_MAX,
        EVENT_READERS_MAX, EXPIRED_KEPT_MAX, EXPIRED_RECORDS_MAX, GRAPH_JOBS_MAX, Limit, RUNS_STARTED_MAX,
    },
    record::Pause,
    reply::{Refusal, Reply},
    service::ServiceRefusal,
    spec::check::{SpecFault, within},
    tables,
    units::{Bytes, Millis, to_u64},
};

pub(super) const DONE: Reply = Reply::Definition(DefinitionOutcome::Done);

/// A version that is about to be stored.
pub(super) struct NewVersion<'a> {
    pub(super) by: Principal,
    pub(super) template: Template,
    pub(super) first_due: Option<&'a FirstDue>,
    pub(super) rollback_to: Option<u32>,
    /// Whether the ledger restores it by itself. `by` is then only its owner.
    pub(super) is_automatic: bool,
}

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn dispatch_definition(&mut self, command: DefinitionCommand) -> Outcome {
        check(&command)?;
        match command {
            DefinitionCommand::Apply { request, template, first_due, if_version } => {
                self.apply_definition(&request, *template, first_due.as_ref(), if_version)
            }
            DefinitionCommand::Change { request, name, change, first_due, if_version } => {
                self.change_definition(&request, &name, change, first_due.as_ref(), if_version)
            }
            DefinitionCommand::Start { request, name, input, seed, options } => {
                self.start_by_hand(&request, &name, input, options, seed)
            }
            DefinitionCommand::Retry(retry) => self.retry_from(retry),
            DefinitionCommand::Publish(publish) => self.publish(&publish),
            DefinitionCommand::Deliver(delivery) => self.deliver(delivery),
            DefinitionCommand::NoteDropped { name, reason, more, team } => self.note_refused(team, &name, reason, more),
            DefinitionCommand::FireSchedules { dues, seed } => {
                dues.iter().for_each(|due| self.fire_schedule(due, seed));
                Ok(DONE)
            }
            DefinitionCommand::AdvanceRun { run } => self.advance_run(run),
            DefinitionCommand::DeliverClusterEvents => self.deliver_cluster_events(),
            DefinitionCommand::ExpireDeliveries { deliveries } => self.expire_deliveries(&deliveries),
            DefinitionCommand::ReplayEvents(replay) => self.replay_events(*replay),
            DefinitionCommand::WakeReceivers(topic) => self.wake_receivers(&topic),
            DefinitionCommand::ExpireKeptEvents { team, entries } => self.expire_kept_events(team, &entries),
        }
    }

    pub(super) fn definition(&self, team: TeamId, name: &str) -> Result<DefinitionRecord, DefinitionRefusal> {
        self.read(&tables::definition(team, name)).ok_or(DefinitionRefusal::IsUnknown)
    }

    pub(super) fn current_version(&self, record: &DefinitionRecord) -> VersionRecord {
        self.read(&tables::definition_version(record.team, &record.name, record.version))
            .expect("the current version is kept")
    }

    /// R213: whether its trigger starts nothing, because the token that has applied it is revoked.
    pub(super) fn is_revoked_definition(&self, record: &DefinitionRecord) -> bool {
        self.hot().principals.has_revocations()
            && record.on.is_some()
            && self.hot().revocation_of(self.current_version(record).by).is_some()
    }

    /// Refuses what would start the trigger of such a definition.
    pub(super) fn check_not_revoked(&self, record: &DefinitionRecord) -> Result<(), Refusal> {
        if !self.is_revoked_definition(record) {
            return Ok(());
        }
        let why = "the token that has applied the definition is revoked; apply it again, or let an administrator \
                   run `quorla token revoke TOKEN --transfer-to OTHER`";
        Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why.to_owned())))
    }

    pub(super) fn is_paused_definition(&self, record: &DefinitionRecord) -> bool {
        record.paused.is_some() || self.is_revoked_definition(record)
    }

    /// Stores a definition, and keeps the hot state equal to the tables.
    pub(super) fn save_definition(&mut self, record: &DefinitionRecord) {
        if let Ok(former) = self.definition(record.team, &record.name) {
            self.hot_mut().definitions.remove(&former);
        }
        self.hot_mut().definitions.put(record);
        self.put(tables::definition(record.team, &record.name), record);
    }

    /// Adds a note to the history of a definition, which the caller saves. A repetition extends the newest note, so that it does
    /// not push older ones out.
    pub(super) fn note(&mut self, record: &mut DefinitionRecord, by: Option<Principal>, what: Noted) {
        let mut note = NoteRecord { at: self.now(), by, count: 1, what };
        let newest: Option<NoteRecord> = self.read(&tables::definition_note(record.team, &record.name, record.notes));
        match (newest, &mut note.what) {
            (Some(NoteRecord { count, what: Noted::Dropped(former), .. }), Noted::Dropped(reason))
                if former == *reason =>
            {
                note.count += count;
            }
            (
                Some(NoteRecord {
                    count,
                    what: Noted::Skipped { first_due_ms: first, last_due_ms: last, reason: former },
                    ..
                }),
                Noted::Skipped { first_due_ms, reason, .. },
            ) if former == *reason && record.last_due.is_some_and(|due| due.0 == last) => {
                note.count += count;
                *first_due_ms = first;
            }
            _ => record.notes += 1,
        }
        if note.count == 1 && record.notes > DEFINITION_NOTES_KEPT {
            self.delete(tables::definition_note(record.team, &record.name, record.notes - DEFINITION_NOTES_KEPT));
        }
        self.put(tables::definition_note(record.team, &record.name, record.notes), note);
    }

    fn apply_definition(
        &mut self,
        request: &Request,
        mut template: Template,
        first_due: Option<&FirstDue>,
        if_version: Option<u32>,
    ) -> Outcome {
        let digest = request::digest("apply", &codec::encode(&template.definition));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        self.check_template_for_team(&template)?;
        let name = template.definition.name.clone();
        let team = request.team;
        let mut record =
            self.definition(team, &name).unwrap_or(DefinitionRecord { name, team, ..DefinitionRecord::default() });
        record.check_version(if_version)?;
        record.check_not_declared()?;
        for spec in template.plan.iter_mut().map(|step| &mut step.spec).chain([&mut template.spec]) {
            self.pin_image(spec);
        }
        // R82: otherwise a replacement would get files that no update has checked, and that no rollback takes back.
        if template.definition.is_service() {
            self.pin_files(&mut template.spec);
        }
        let differs = |current: Template| {
            current.definition != template.definition || current.pinned_sets().ne(template.pinned_sets())
        };
        // R213: a user who applies the definition of a revoked token expects it to run.
        let changed = record.version == 0
            || differs(self.current_version(&record).template)
            || self.is_revoked_definition(&record);
        if changed {
            self.check_service(request, &template)?;
            self.check_part_of_definitions(&record)?;
            self.add_version(
                &mut record,
                NewVersion { by: request.principal, template, first_due, rollback_to: None, is_automatic: false },
            )?;
        }
        let reply = Reply::Definition(DefinitionOutcome::Applied { version: record.version, changed });
        self.remember(request, digest, &reply);
        Ok(reply)
    }

    fn change_definition(
        &mut self,
        request: &Request,
        name: &str,
        change: DefinitionChange,
        first_due: Option<&FirstDue>,
        if_version: Option<u32>,
    ) -> Outcome {
        let digest = request::digest("change definition", &codec::encode(&(name, &change)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        let mut record = self.definition(request.team, name)?;
        record.check_version(if_version)?;
        let by = request.principal;
        if matches!(change, DefinitionChange::Resume) {
            self.check_not_revoked(&record)?;
        }
        match change {
            DefinitionChange::Pause { reason } if record.paused.is_none() => {
                record.paused = Some(Pause { by, since: self.now(), reason });
                self.set_next_due(&mut record, None)?;
                self.note(&mut record, Some(by), Noted::Paused);
                self.save_definition(&record);
                self.follow_pause(&record);
            }
            DefinitionChange::Resume if record.paused.is_some() => {
                record.paused = None;
                self.restart_schedule(&mut record, first_due)?;
                self.note(&mut record, Some(by), Noted::Resumed);
                self.save_definition(&record);
                self.follow_pause(&record);
            }
            DefinitionChange::Pause { .. } | DefinitionChange::Resume => {}
            DefinitionChange::Rollback { to } => {
                record.check_not_declared()?;
                let to =
                    to.or_else(|| self.rollback_default(record.team, name)).ok_or(ServiceRefusal::NoGoodVersion)?;
                let VersionRecord { template, .. } = self
                    .read(&tables::definition_version(record.team, name, to))
                    .ok_or(DefinitionRefusal::VersionIsUnknown)?;
                self.check_service(request, &template)?;
                self.add_version(
                    &mut record,
                    NewVersion { by, template, first_due, rollback_to: Some(to), is_automatic: false },
                )?;
            }
            DefinitionChange::Remove => {
                record.check_not_declared()?;
                self.remove_definition(&record);
            }
        }
        self.remember(request, digest, &DONE);
        Ok(DONE)
    }

    pub(super) fn add_version(
        &mut self,
        record: &mut DefinitionRecord,
        new: NewVersion<'_>,
    ) -> Result<(), DefinitionRefusal> {
        let NewVersion { by, template, first_due, rollback_to, is_automatic } = new;
        // R92: the node checks who may change models, so a request that it took for another definition must not replace them.
        if record.name == quorla_api::MODELS_DEFINITION
            && record.version > 0
            && self.current_version(record).template.definition.has_models() != template.definition.has_models()
        {
            return Err(DefinitionRefusal::HasChanged);
        }
        let all = &self.hot().definitions;
        let is_one_too_many = record.version == 0 && all.count >= DEFINITIONS_MAX;
        if is_one_too_many || all.bytes >= DEFINITIONS_BYTES_MAX || record.version == u32::MAX {
            return Err(DefinitionRefusal::AreExhausted);
        }
        if record.on != template.definition.on {
            record.on.clone_from(&template.definition.on);
            if record.event().is_some_and(|event| all.readers(record.team, event).count() >= EVENT_READERS_MAX) {
                return Err(DefinitionRefusal::ReadersAreExhausted);
            }
            self.restart_schedule(record, first_due)?;
        }
        record.retention = template.definition.retention_ms.map(Millis);
        record.needs.clone_from(&template.definition.needs);
        record.version += 1;
        let version = VersionRecord { at: self.now(), by, template };
        record.bytes.0 += self.put(tables::definition_version(record.team, &record.name, record.version), version).0;
        self.follow_version(record, rollback_to);
        for version in self.unneeded_versions(record, record.version.saturating_sub(DEFINITION_VERSIONS_KEPT)) {
            let key = tables::definition_version(record.team, &record.name, version);
            if let Some(bytes) = self.read_bytes(&key) {
                record.bytes.0 -= Bytes::of(&bytes).0;
                self.delete(key);
            }
        }
        self.note(record, (!is_automatic).then_some(by), Noted::Applied { version: record.version, rollback_to });
        self.save_definition(record);
        Ok(())
    }

    pub(super) fn remove_definition(&mut self, record: &DefinitionRecord) {
        self.end_service(record.team, &record.name);
        for version in self.unneeded_versions(record, 0).into_iter().filter(|version| *version > 0) {
            self.delete(tables::definition_version(record.team, &record.name, version));
        }
        for version in record.version.saturating_sub(DEFINITION_VERSIONS_KEPT)..record.version {
            self.delete(tables::definition_version(record.team, &record.name, version + 1));
        }
        for note in record.notes.saturating_sub(DEFINITION_NOTES_KEPT)..record.notes {
            self.delete(tables::definition_note(record.team, &record.name, note + 1));
        }
        self.delete(tables::definition(record.team, &record.name));
        self.hot_mut().definitions.remove(record);
    }

    /// Takes the next due time from the proposer, if that was computed for this schedule.
    fn restart_schedule(
        &mut self,
        record: &mut DefinitionRecord,
        first_due: Option<&FirstDue>,
    ) -> Result<(), DefinitionRefusal> {
        if first_due.map(|first| &first.schedule) != record.schedule() {
            return Err(DefinitionRefusal::HasChanged);
        }
        self.set_next_due(record, first_due.and_then(|first| first.at).filter(|_| record.paused.is_none()))
    }

    /// Replaces the next due time. If that has passed, it is recorded as skipped.
    fn set_next_due(&mut self, record: &mut DefinitionRecord, next: Option<Millis>) -> Result<(), DefinitionRefusal> {
        let overdue = record.next_due.filter(|due| *due <= self.now());
        // I12: a proposer whose clock is behind must not bring back a due time that has a run or a skip.
        if next.is_some() && next <= overdue.or(record.last_due) {
            return Err(DefinitionRefusal::HasChanged);
        }
        if let Some(due) = overdue {
            self.note_skipped(record, due, due, SkipReason::Changed);
            record.last_due = overdue;
        }
        record.next_due = next;
        Ok(())
    }
}

impl From<DefinitionRefusal> for Refusal {
    fn from(refusal: DefinitionRefusal) -> Self {
        Self::Definition(refusal)
    }
}

/// Checks everything about a command that needs no state.
pub(crate) fn check(command: &DefinitionCommand) -> Result<(), Refusal> {
    let input = |input: Option<&[u8]>| {
        within(Limit::StdinBytes, Bytes::of(input.unwrap_or_default()).0).map_err(Refusal::SpecIsInvalid)
    };
    let at_most = |count, max| if count <= max { Ok(()) } else { Err(Refusal::CommandIsTooLarge) };
    match command {
        DefinitionCommand::Apply { request, template, .. } => {
            request::check_key(request).and_then(|()| check_template(template))
        }
        DefinitionCommand::Change { change: DefinitionChange::Pause { reason }, .. } => check_reason(reason.as_deref()),
        DefinitionCommand::Start { input: bytes, .. } => input(bytes.as_deref()),
        DefinitionCommand::Retry(retry) => input(retry.input.as_deref()),
        DefinitionCommand::Publish(publish) => {
            publish.key.iter().try_for_each(|key| check_topic(&EventTopic::new(&publish.event, Some(key))))?;
            at_most(publish.input.len(), EVENT_BYTES_MAX)
        }
        DefinitionCommand::ReplayEvents(replay) => at_most(replay.numbers.len(), EVENTS_REPLAYED_MAX),
        DefinitionCommand::ExpireKeptEvents { entries, .. } => at_most(entries.len(), EXPIRED_KEPT_MAX),
        DefinitionCommand::Deliver(delivery) => {
            valid(delivery.id.iter().chain(&delivery.event).all(|text| crate::key::check(text).is_ok()))?;
            if let Some(topic) = &delivery.publishes {
                check_topic(topic)?;
                at_most(delivery.input.len(), EVENT_BYTES_MAX)?;
            }
            input(Some(&delivery.input))
        }
        DefinitionCommand::FireSchedules { dues, .. } => at_most(dues.len(), RUNS_STARTED_MAX),
        DefinitionCommand::ExpireDeliveries { deliveries } => at_most(deliveries.len(), EXPIRED_RECORDS_MAX),
        DefinitionCommand::Change { .. }
        | DefinitionCommand::NoteDropped { .. }
        | DefinitionCommand::AdvanceRun { .. }
        | DefinitionCommand::WakeReceivers(_)
        | DefinitionCommand::DeliverClusterEvents => Ok(()),
    }
}

/// After this check, a run or a step can be refused only for lack of room.
pub(super) fn check_template(Template { definition, spec, plan }: &Template) -> Result<(), Refusal> {
    valid(check_short_name("a definition", &definition.name).is_ok() && plan.len() <= GRAPH_JOBS_MAX)?;
    for spec in plan.iter().map(|step| &step.spec).chain([spec]) {
        valid(spec.after.is_empty() && spec.not_before_ms.is_none())?;
        spec.check().map_err(Refusal::SpecIsInvalid)?;
    }
    valid(check_params(&definition.params).is_ok() && definition.check_needs().is_ok())?;
    valid(definition.retention_ms.is_none_or(|ms| quorla_api::check_retention(ms).is_ok()))?;
    valid(definition.check_service().is_ok() && (!definition.is_service() || !spec.demand.calls_function()))?;
    for (position, step) in plan.iter().enumerate() {
        let sources = step.sources.as_deref().cloned().unwrap_or_default();
        let is_awaited = |source| usize::try_from(source).is_ok_and(|source| source < position && step.awaits(source));
        let count = step.tasks.filter(|tasks| tasks.first == 0).map(|tasks| u64::from(tasks.last) + 1);
        let has_items = sources.tasks.is_some() || !sources.items.is_empty();
        let are_counted = count == Some(to_u64(sources.items.len().max(1))) && sources.items.len() <= STEP_ITEMS_MAX;
        valid(step.output.is_none() && sources.all().all(is_awaited) && (!has_items || are_counted))?;
        step.tasks.map_or(Ok(()), |tasks| check_range(&step.spec, tasks, &sources.items))?;
    }
    Ok(())
}

fn valid(is_valid: bool) -> Result<(), DefinitionRefusal> {
    if is_valid { Ok(()) } else { Err(DefinitionRefusal::IsInvalid) }
}
