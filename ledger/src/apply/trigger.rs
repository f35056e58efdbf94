//! Starts runs of definitions: by hand, for due times, for deliveries of webhooks, and for events.
//!
//! I12: each due time, delivery and reader of an event gets one run, or a note that says why not.

use std::{collections::BTreeMap, iter::successors, mem::take};

use quorla_api::{EventRun, EventTopic, check_params, form, limits::STDIN_BYTES_MAX};

use crate::{
    apply::{
        Outcome,
        definition::DONE,
        job::check_kind,
        request::{self, DedupResult, Digest},
        run::NewRun,
        transaction::Transaction,
    },
    codec,
    command::{Delivery, Due, Publish, Request, StartOptions},
    defect::Defect,
    definition::{
        Cause, ClusterEvent, ClusterEventPage, DefinitionOutcome, DefinitionRecord, DefinitionRefusal, EventPublished,
        NoteRecord, Noted, Origin, SkipReason, Template, Trigger, VersionRecord,
    },
    ids::{JobId, TeamId},
    kept_event::Topic,
    ledger::Records,
    limits::{DELIVERY_WINDOW, RUNS_STARTED_MAX},
    record::JobState,
    reply::{Refusal, Reply},
    run::RunProgress,
    service::ServiceRefusal,
    spec::{JobSpec, check::SpecFault},
    tables,
    team::{TeamRefusal, unless_default},
    units::Millis,
    version::{
        DUE_TIMES_GIVEN, EVENT_RUNS_COUNTED, HOOK_OPTIONS, KEPT_EVENTS, ORIGIN_DETAILS, READERS_LEFT_OUT,
        RETRIES_CONTINUE,
    },
};

const DAY_MS: u64 = 86_400_000;

impl<R: Records> Transaction<'_, R> {
    pub(super) fn start_by_hand(
        &mut self,
        request: &Request,
        name: &str,
        input: Option<Vec<u8>>,
        options: Option<Box<StartOptions>>,
        seed: u64,
    ) -> Outcome {
        check_kind(request.id.is_plain())?;
        let mut asked = codec::encode(&(name, input.as_deref().map(serde_bytes::Bytes::new)));
        asked.extend(options.iter().flat_map(codec::encode));
        let digest = request::digest("run", &asked);
        let record = self.definition(request.team, name).map_err(Refusal::from);
        // Without a definition, HTTP calls the function of this name with the same key. Repeating that is no conflict.
        if let DedupResult::Repeated(reply) =
            self.admit(request, &digest).map_err(|refusal| record.clone().err().unwrap_or(refusal))?
        {
            return Ok(reply);
        }
        if self.hot().service_named(request.team, name).is_some() {
            return Err(ServiceRefusal::HasNoRuns.into());
        }
        let record = record?;
        if let Some(event) = self.event_of_hook(&record) {
            let why = format!("{name} runs nothing; its webhook publishes an event: quorla event publish {event}");
            return Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why)));
        }
        let StartOptions { params, due, no_cache, large_input } = *options.unwrap_or_default();
        let mut run = self.new_run(&record, due.map_or(Cause::Manual, |due| Cause::Schedule { due_ms: due.0 }), input);
        let origin = run.spec.origin.as_mut().expect("a run has an origin");
        replace_params(origin, params).map_err(|why| Refusal::SpecIsInvalid(SpecFault::Invalid(why)))?;
        if let Some(digest) = large_input {
            run.spec.set_large_input(digest);
        }
        if no_cache {
            self.bypass_cache(&mut run.spec);
            run.plan.iter_mut().for_each(|step| self.bypass_cache(&mut step.spec));
        }
        self.accept_run(request, digest, NewRun { submitter: request.principal, ..run }, seed)
    }

    pub(super) fn fire_schedule(&mut self, due: &Due, seed: u64) {
        let Ok(mut record) = self.definition(due.team, &due.name) else { return };
        // I12: of two leaders that propose the same due time, only the first finds it in the record (R56).
        let matches = record.next_due == Some(due.due) || self.hot().defect.is(Defect::DueTimeUnchecked);
        let last = due.run.max(due.last_missed).filter(|last| (due.due..=self.now()).contains(last));
        let advances = last.is_some_and(|last| due.next.is_none_or(|next| next > last));
        if !matches || !advances || record.version != due.version {
            return;
        }
        if let Some(last_missed) = due.last_missed {
            self.note_skipped(&mut record, due.due, last_missed, SkipReason::Missed);
        }
        if let Some(at) = due.run {
            match self.start_scheduled(&record, at, seed) {
                Ok(job) => record.last_scheduled = Some(job),
                Err(reason) => self.note_skipped(&mut record, at, at, reason),
            }
        }
        self.save_definition(&DefinitionRecord { last_due: last, next_due: due.next, ..record });
    }

    pub(super) fn deliver(&mut self, delivery: Delivery) -> Outcome {
        let Delivery { name, id, event, input, seed, large_input, team, trace, publishes } = delivery;
        let record = self.definition(team, &name)?;
        if !matches!(record.on, Some(Trigger::Hook(_))) {
            return Err(DefinitionRefusal::IsUnknown.into());
        }
        let digest = id.as_ref().map(|id| request::in_team(team, request::digest(&name, id.as_bytes())));
        let digest = digest.filter(|_| !self.hot().defect.is(Defect::DeliveryForgotten));
        if let Some(job) = digest.and_then(|digest| self.read(&tables::delivery(&digest))) {
            return Ok(if publishes.is_some() { DONE } else { Reply::Submitted { job } });
        }
        if self.is_paused_definition(&record) {
            return Err(DefinitionRefusal::IsPaused.into());
        }
        if self.event_of_hook(&record).as_ref() != publishes.as_ref().map(|topic| &topic.name) {
            return Err(DefinitionRefusal::HasChanged.into());
        }
        let (job, reply) = if let Some(EventTopic { name: event, key }) = publishes {
            // R102: the event has the limits of the token that has applied the definition.
            let owner = self.hot().owner_of(self.current_version(&record).by);
            let request = self.own_request(owner, team, seed, JobId::from_parts).traced(trace).request;
            let id = request.id;
            self.distribute_event(&Publish { request, event, input, from: None, seed, key }, true)?;
            (id, DONE)
        } else {
            let mut run = self.new_run(&record, Cause::Hook { delivery: id, event }, Some(input));
            if let Some(digest) = large_input {
                run.spec.set_large_input(digest);
            }
            self.convert_form(&mut run.spec);
            let job = self.start_traced(run, seed, trace)?;
            (job, Reply::Submitted { job })
        };
        if let Some(digest) = digest {
            self.put(tables::delivery(&digest), job);
            self.put_key(tables::delivered_at(self.now(), &digest));
        }
        Ok(reply)
    }

    /// The event that the webhook of a definition publishes in place of a run.
    fn event_of_hook(&self, record: &DefinitionRecord) -> Option<String> {
        let may_publish = matches!(record.on, Some(Trigger::Hook(_))) && !self.replays_before(KEPT_EVENTS);
        may_publish.then(|| self.current_version(record).template.definition.hook_options.publish)?
    }

    pub(super) fn expire_deliveries(&mut self, deliveries: &[(Millis, Digest)]) -> Outcome {
        let is_old = |(at, digest): &(Millis, Digest)| {
            at.after(DELIVERY_WINDOW) < self.now() && self.exists(&tables::delivered_at(*at, digest))
        };
        if !deliveries.iter().all(is_old) {
            return Err(Refusal::ExpiryIsStale);
        }
        for (at, digest) in deliveries {
            self.delete(tables::delivery(digest));
            self.delete(tables::delivered_at(*at, digest));
        }
        Ok(Reply::Expired { records: u32::try_from(deliveries.len()).expect("the command was checked") })
    }

    pub(super) fn publish(&mut self, publish: &Publish) -> Outcome {
        let Publish { request, event, input, key, .. } = publish;
        let mut asked = codec::encode(&(event, serde_bytes::Bytes::new(input)));
        asked.extend(key.iter().flat_map(codec::encode));
        let digest = request::digest("publish", &asked);
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        let publisher = publish.from.filter(|job| job.is_plain() && !self.is_foreign(request.team, *job));
        publisher.and_then(|job| self.live_job(job)).map_or(Ok(()), |job| job.check_may_have_effect())?;
        // An event with a key may be the first command of its version.
        let published = self.distribute_event(publish, key.is_some() || !self.replays_before(KEPT_EVENTS))?;
        let reply = Reply::Definition(DefinitionOutcome::Published(Box::new(published)));
        // R10: a job may wait for days, and then repeats what it has published.
        let job = publish.from.filter(|job| !self.replays_before(KEPT_EVENTS) && !self.is_foreign(request.team, *job));
        // R152: so does its retry, which has the same list of steps.
        let holder = job.and_then(|job| self.live_job(job)).filter(|_| !self.replays_before(RETRIES_CONTINUE));
        self.remember_for(holder.map(|holder| holder.step_list()).or(job), request, digest, &reply);
        Ok(reply)
    }

    /// Starts a run of every reader, and keeps the event. If a reader has no room, nothing is done, and the publisher can
    /// try again.
    fn distribute_event(&mut self, publish: &Publish, is_kept: bool) -> Result<EventPublished, Refusal> {
        let Publish { request, event, input: bytes, from, seed, key } = publish;
        let publisher = from.filter(|job| !self.is_foreign(request.team, *job));
        let own = publisher.and_then(|job| self.origin_above(job)).map(|origin| origin.definition);
        let readers = self.readers(request.team, event).into_iter().filter(|reader| Some(&reader.name) != own.as_ref());
        let (readers, left_out): (Vec<_>, Vec<_>) =
            readers.partition(|reader| self.may_start_reader(request, event, &reader.name));
        let (paused, active): (Vec<_>, Vec<_>) =
            readers.into_iter().partition(|reader| self.is_paused_definition(reader));
        let topic = Topic { team: request.team, of: EventTopic::new(event, key.as_deref()) };
        let is_counted = is_kept && !self.replays_before(EVENT_RUNS_COUNTED);
        let number = is_counted.then(|| self.kept_head(request.team).last + 1);
        let new_run = |reader| self.new_run_of_event(reader, &topic.of, number, bytes.clone());
        let runs: Vec<NewRun> = active.iter().map(new_run).collect();
        self.check_room_for_all(
            request.team,
            &runs.iter().map(|run| &run.spec).collect::<Vec<_>>(),
            runs.iter().map(NewRun::bytes).sum(),
        )?;

        let mut published = EventPublished::default();
        for (reader, run) in active.into_iter().zip(runs) {
            match self.start_traced(run, *seed, request.trace) {
                Ok(job_id) => published.runs.push(EventRun { definition: reader.name, job_id }),
                // The quota of one reader's owner must not keep the event from the others.
                Err(Refusal::Token(_) | Refusal::Team(TeamRefusal::RetentionShareIsUsed(_))) => {
                    published.over_quota.extend((!self.replays_before(READERS_LEFT_OUT)).then(|| reader.name.clone()));
                    self.note_dropped(reader, SkipReason::QuotaIsUsed);
                }
                // The digests of named file sets may take the last bytes that were free.
                Err(refusal) => self.note_dropped(reader, why_skipped(&refusal)),
            }
        }
        for reader in paused {
            published.paused.push(reader.name.clone());
            self.note_dropped(reader, SkipReason::Paused);
        }
        for reader in left_out {
            published.left_out.push(reader.name.clone());
            self.note_dropped(reader, SkipReason::PublisherIsLimited);
        }
        if is_kept {
            let handled_by = published.runs.iter().filter(|_| is_counted).map(|run| (run.definition.clone(), 1));
            let kept = self.keep_event(&topic, request.principal, publisher, own, handled_by.collect(), bytes);
            self.offer_event(&topic, &kept, &mut published);
        }
        Ok(published)
    }

    /// Raises `quorla.job.failed`, if this job or array has failed and is no step of a run.
    pub(super) fn raise_if_failed(&mut self, job: JobId, end: &JobState) {
        let state = match end {
            JobState::Failed { .. } => "failed",
            JobState::DeadlineExceeded { .. } => "deadline_exceeded",
            _ => return,
        };
        let team = self.team_of(job).unwrap_or_default();
        if !self.is_read(team, ClusterEvent::JobFailed) {
            return;
        }
        let JobSpec { name, queue, origin, .. } = self.spec(job);
        // R58: two readers that fail would otherwise start each other for ever.
        let readers = || self.hot().definitions.readers(team, ClusterEvent::JobFailed.as_str());
        if origin.as_ref().is_some_and(|origin| origin.run.is_some() || readers().any(|name| name == origin.definition))
        {
            return;
        }
        // Names have no characters that JSON escapes.
        let definition = origin.map_or_else(|| "null".to_owned(), |origin| format!("\"{}\"", origin.definition));
        let input = format!(
            r#"{{"job":"{job}","name":"{name}","queue":"{queue}","state":"{state}","definition":{definition}}}"#
        );
        self.cluster_events.push((team, (ClusterEvent::JobFailed, input)));
    }

    /// Raises `quorla.node.lost`, for the definitions of `default`.
    pub(super) fn raise_node_lost(&mut self, name: &str) {
        if self.is_read(TeamId::DEFAULT, ClusterEvent::NodeLost) {
            self.cluster_events.push((TeamId::DEFAULT, (ClusterEvent::NodeLost, format!(r#"{{"node":"{name}"}}"#))));
        }
    }

    /// Stores the events that this command has raised, in one record however many they are (R29).
    pub(super) fn save_cluster_events(&mut self) {
        if self.cluster_events.is_empty() {
            return;
        }
        let pages = &mut self.hot_mut().definitions.event_pages;
        let number = pages.last().map_or(0, |last| last + 1);
        pages.insert(number);
        let (teams, events) = take(&mut self.cluster_events).into_iter().unzip();
        self.put(tables::cluster_events(number), ClusterEventPage { number, events, teams: unless_default(teams) });
    }

    pub(super) fn deliver_cluster_events(&mut self) -> Outcome {
        let mut room = RUNS_STARTED_MAX;
        while let Some(&number) = self.hot().definitions.event_pages.first() {
            let key = tables::cluster_events(number);
            let mut page: ClusterEventPage = self.read(&key).expect("R5: a page in memory has a record");
            let (event, input) = page.events.remove(0);
            let team = if page.teams.is_empty() { TeamId::DEFAULT } else { page.teams.remove(0) };
            let readers = self.readers(team, event.as_str());
            let Some(left) = room.checked_sub(readers.len().max(1)) else { break };
            room = left;
            for reader in readers {
                let run = self.new_run(&reader, Cause::Event(event.as_str().to_owned()), Some(input.clone().into()));
                if self.is_paused_definition(&reader) {
                    self.note_dropped(reader, SkipReason::Paused);
                } else if event == ClusterEvent::CapacityLow {
                    self.start_unless_one_waits(reader, run, number);
                } else if let Err(refusal) = self.start(run, number) {
                    self.note_dropped(reader, why_skipped(&refusal));
                }
            }
            if page.events.is_empty() {
                self.hot_mut().definitions.event_pages.remove(&number);
                self.delete(key);
            } else {
                self.put(key, page);
            }
        }
        Ok(DONE)
    }

    /// For an event that is repeated while its cause lasts. Runs that pile up would all act on old numbers.
    fn start_unless_one_waits(&mut self, record: DefinitionRecord, run: NewRun, seed: u64) {
        if self.has_waiting_run(&record) {
            return self.note_dropped(record, SkipReason::RunIsWaiting);
        }
        match self.start(run, seed) {
            Ok(job) => self.save_definition(&DefinitionRecord { last_scheduled: Some(job), ..record }),
            Err(refusal) => self.note_dropped(record, why_skipped(&refusal)),
        }
    }

    fn has_waiting_run(&self, record: &DefinitionRecord) -> bool {
        record.last_scheduled.and_then(|job| self.live_job(job)).is_some_and(|run| !self.is_under_way(&run))
    }

    pub(super) fn note_dropped(&mut self, mut record: DefinitionRecord, reason: SkipReason) {
        self.note(&mut record, None, Noted::Dropped(reason));
        self.report_no_run(&record, reason);
        self.save_definition(&record);
    }

    pub(super) fn note_skipped(
        &mut self,
        record: &mut DefinitionRecord,
        first: Millis,
        last: Millis,
        reason: SkipReason,
    ) {
        let notes = record.notes;
        self.note(record, None, Noted::Skipped { first_due_ms: first.0, last_due_ms: last.0, reason });
        self.report_no_run(record, reason);
        if record.notes > notes {
            self.raise_schedule_skipped(record, first, reason);
        }
    }

    /// R56: at most one run of a schedule waits.
    fn start_scheduled(&mut self, record: &DefinitionRecord, due: Millis, seed: u64) -> Result<JobId, SkipReason> {
        if self.is_revoked_definition(record) {
            return Err(SkipReason::Paused);
        }
        if self.has_waiting_run(record) {
            return Err(SkipReason::RunIsWaiting);
        }
        let run = self.new_run(record, Cause::Schedule { due_ms: due.0 }, None);
        if self.equal_job(&run.spec).is_some() {
            return Err(SkipReason::EqualJobIsLive);
        }
        self.start(run, seed).map_err(|refusal| why_skipped(&refusal))
    }

    pub(super) fn new_run(&self, record: &DefinitionRecord, cause: Cause, input: Option<Vec<u8>>) -> NewRun {
        let VersionRecord { by, template: Template { mut spec, plan, definition }, .. } = self.current_version(record);
        let mut origin = Origin { params: definition.params, ..Origin::new(&record.name, record.version, cause) };
        // R170: we can't see what a script reads, so every run has a due time.
        if origin.due_ms().is_none() && !self.replays_before(DUE_TIMES_GIVEN) {
            // With a time of its own, no run would find the cached results of another. A schedule may have another time zone.
            let is_by_day = record.schedule().is_none()
                && (is_cached_by_due_time(&spec) || plan.iter().any(|step| is_cached_by_due_time(&step.spec)));
            let now_ms = self.now().0;
            origin.default_due_ms = Some(if is_by_day { now_ms - now_ms % DAY_MS } else { now_ms });
        }
        if origin.due_ms().is_some() && !self.replays_before(ORIGIN_DETAILS) {
            let named = record.schedule().and_then(|schedule| schedule.timezone.as_deref());
            origin.timezone = Some(named.unwrap_or("UTC").to_owned());
        }
        spec.origin = Some(Box::new(origin));
        let input = input.unwrap_or_else(|| take(&mut spec.program.stdin).into_bytes());
        spec.set_input(input);
        self.give_defaults(&mut spec);
        NewRun { submitter: self.hot().owner_of(by), spec, progress: RunProgress::fresh(&plan), plan, retry_of: None }
    }

    /// R131: the run has the key of its event, so that an erasure finds it and its retries, also after that event has expired.
    pub(super) fn new_run_of_event(
        &self,
        record: &DefinitionRecord,
        topic: &EventTopic,
        number: Option<u64>,
        input: Vec<u8>,
    ) -> NewRun {
        let input = Some(input).filter(|input| !input.is_empty());
        let mut run = self.new_run(record, Cause::Event(topic.name.clone()), input);
        if let Some(origin) = &mut run.spec.origin {
            origin.event_key.clone_from(&topic.key);
            origin.event_number = number;
        }
        run
    }

    pub(super) fn start(&mut self, run: NewRun, seed: u64) -> Result<JobId, Refusal> {
        self.start_traced(run, seed, None)
    }

    fn start_traced(&mut self, run: NewRun, seed: u64, trace: Option<quorla_api::Lineage>) -> Result<JobId, Refusal> {
        let own = self.own_request(run.submitter, run.spec.team(), seed, JobId::from_parts).traced(trace);
        self.accept_run(&own.request, own.digest, run, own.seed).map(|_| own.request.id)
    }

    pub(super) fn is_read(&self, team: TeamId, event: ClusterEvent) -> bool {
        self.hot().definitions.readers(team, event.as_str()).next().is_some()
    }

    fn readers(&self, team: TeamId, event: &str) -> Vec<DefinitionRecord> {
        let names = self.hot().definitions.readers(team, event);
        names.map(|name| self.definition(team, name).expect("R5: a reader has a record")).collect()
    }

    /// The definition that created this job or task, or a job above it.
    fn origin_above(&self, job: JobId) -> Option<Box<Origin>> {
        let top = successors(Some(job), |job| Some(self.live_job(*job)?.step_of()?.job)).last()?;
        self.read::<JobSpec>(&tables::spec(top.whole()))?.origin
    }

    /// Converts the input of a call to JSON, if it was just taken from a webhook's run and is a form.
    pub(super) fn convert_form(&mut self, spec: &mut JobSpec) {
        let is_delivered = spec.origin.as_ref().is_some_and(|origin| matches!(origin.cause, Cause::Hook { .. }));
        if is_delivered
            && spec.demand.calls_function()
            && !self.replays_before(HOOK_OPTIONS)
            && let Some(json) =
                form::as_json(spec.program.stdin.as_bytes()).filter(|json| json.len() <= STDIN_BYTES_MAX)
        {
            spec.program.stdin = json.into_bytes().into();
        }
    }

    /// Counts refused deliveries to a webhook.
    pub(super) fn note_refused(&mut self, team: TeamId, name: &str, reason: SkipReason, more: u64) -> Outcome {
        self.note_dropped(self.definition(team, name)?, reason);
        if more > 0 {
            let key = tables::definition_note(team, name, self.definition(team, name)?.notes);
            let note: NoteRecord = self.read(&key).expect("the note was just written");
            self.put(key, NoteRecord { count: note.count.saturating_add(more), ..note });
        }
        Ok(DONE)
    }
}

/// Whether a job uses the cache, with the due time in its key.
fn is_cached_by_due_time(spec: &JobSpec) -> bool {
    spec.cache_ms.is_some_and(|ms| ms > 0) && !spec.program.options.ignore_trigger
}

/// Only parameters that the definition has can be set, so that a misspelt name does not leave the default in place.
fn replace_params(origin: &mut Origin, params: BTreeMap<String, String>) -> Result<(), String> {
    check_params(&params).map_err(|error| error.message)?;
    if let Some(unknown) = params.keys().find(|name| !origin.params.contains_key(*name)) {
        let known: Vec<&str> = origin.params.keys().map(String::as_str).collect();
        let known = if known.is_empty() { "no `params`".to_owned() } else { known.join(", ") };
        return Err(format!("{} has no parameter {unknown}; it has {known}", origin.definition));
    }
    origin.params.extend(params);
    check_params(&origin.params).map_err(|error| error.message)
}

/// A run was checked with its definition, so only a quota or a lack of room can keep it from starting.
const fn why_skipped(refusal: &Refusal) -> SkipReason {
    match refusal {
        Refusal::Token(_) | Refusal::Team(_) => SkipReason::QuotaIsUsed,
        _ => SkipReason::ClusterIsFull,
    }
}
