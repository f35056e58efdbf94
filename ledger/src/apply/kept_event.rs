//! Keeps published events, gives them to a definition again, and removes the oldest (R102, R24).
//!
//! Keeping is never refused: the leader removes what exceeds the retention. `receive.rs` gives the events to steps.

use std::collections::BTreeMap;

use quorla_api::{EventRange, EventTopic, EventsReplayed, Payload, ReplayedEvent};

use crate::{
    apply::{
        Outcome,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    codec,
    definition::{DefinitionOutcome, DefinitionRefusal},
    ids::{JobId, Principal, TeamId},
    kept_event::{KeptEntry, KeptEvent, KeptHead, ReplayKept, Topic, TopicSpan},
    ledger::Records,
    limits::EVENT_READERS_MAX,
    record::{JobRecord, JobState},
    reply::{Refusal, Reply},
    spec::check::SpecFault,
    tables,
    units::Bytes,
    version::{DATA_FOLLOWED, EVENT_RUNS_COUNTED},
};

/// Definitions that one event remembers. Its readers can change while it is kept.
const HANDLERS_MAX: usize = 4 * EVENT_READERS_MAX;

impl<R: Records> Transaction<'_, R> {
    /// Adds an event to its topic. `job` has published it, and `from` is the definition of that job.
    pub(super) fn keep_event(
        &mut self,
        topic: &Topic,
        by: Principal,
        job: Option<JobId>,
        from: Option<String>,
        handled_by: BTreeMap<String, u32>,
        input: &[u8],
    ) -> KeptEvent {
        let mut head = self.kept_head(topic.team);
        head.last += 1;
        let number = head.last;
        // No position is above the number of its event. So a topic that was empty begins beyond all its old cursors.
        let span = self.read(&tables::topic_span(topic)).unwrap_or(TopicSpan { first: number, next: number });
        let position = span.next;
        let event = KeptEvent {
            number,
            topic: topic.of.clone(),
            position,
            at: self.now(),
            by,
            limits: self.limits_of_event(by, &topic.of.name).cloned(),
            from,
            input_bytes: Bytes::of(input),
            handled_by,
            publisher: job.filter(|_| !matches!(input, b"" | b"null") && !self.replays_before(DATA_FOLLOWED)),
            is_erased: false,
        };
        let entry = KeptEntry::Event(Box::new(event.clone()));
        head.bytes.0 += entry.bytes().0;
        self.put(tables::kept_head(topic.team), head);
        self.put(tables::kept_event(topic.team, number), entry);
        self.put(tables::topic_span(topic), TopicSpan { next: position + 1, ..span });
        self.put(tables::topic_position(topic, position), number);
        self.put(tables::kept_input(topic, position), Payload::from(input));
        event
    }

    pub(super) fn kept_head(&self, team: TeamId) -> KeptHead {
        self.read(&tables::kept_head(team)).unwrap_or(KeptHead { team, ..KeptHead::default() })
    }

    pub(super) fn kept_event(&self, team: TeamId, number: u64) -> Option<KeptEvent> {
        match self.read(&tables::kept_event(team, number))? {
            KeptEntry::Event(event) => Some(*event),
            KeptEntry::Cursor(_) => None,
        }
    }

    pub(super) fn kept_input(&self, team: TeamId, event: &KeptEvent) -> Vec<u8> {
        let key = tables::kept_input(&Topic { team, of: event.topic.clone() }, event.position);
        self.read::<Payload>(&key).expect("R102: an input is kept with its event").into_bytes()
    }

    /// R215: removes the input of an event, if that is still kept.
    pub(super) fn erase_event(&mut self, team: TeamId, number: u64) {
        let Some(event) = self.kept_event(team, number) else { return };
        let mut head = self.kept_head(team);
        head.bytes.0 -= event.input_bytes.0;
        self.put(tables::kept_head(team), head);
        let topic = Topic { team, of: event.topic.clone() };
        self.put(tables::kept_input(&topic, event.position), Payload::from(Vec::<u8>::new()));
        let erased = KeptEvent { input_bytes: Bytes(0), is_erased: true, ..event };
        self.put(tables::kept_event(team, number), KeptEntry::Event(Box::new(erased)));
    }

    /// R171: changes how many runs of this job's definition have handled its event, if it is the run of a kept one. The record
    /// comes on top of the bound of R8, once for each run that the command accepts or ends.
    pub(super) fn count_run_of_event(&mut self, run: &JobRecord, change: fn(u32) -> u32) {
        let (Some(name), Some(number)) = (run.definition(), run.origin().and_then(|origin| origin.event_number)) else {
            return;
        };
        let Some(mut event) = self.kept_event(run.team(), number) else { return };
        let runs = change(event.handled_by.remove(name).unwrap_or(0));
        if runs > 0 && event.handled_by.len() < HANDLERS_MAX {
            event.handled_by.insert(name.to_owned(), runs);
        }
        self.put_uncounted(tables::kept_event(run.team(), number), KeptEntry::Event(Box::new(event)));
    }

    /// After the end of a job. A run that a later one has replaced has done what its definition asks for.
    pub(super) fn uncount_failed_run(&mut self, ended: &JobRecord) {
        if !matches!(ended.state, JobState::Succeeded { .. }) && ended.replaced_by().is_none() {
            self.count_run_of_event(ended, |runs| runs.saturating_sub(1));
        }
    }

    /// Starts runs in the order of their events. If a later one has no room, the reply says where to continue.
    pub(super) fn replay_events(&mut self, replay: ReplayKept) -> Outcome {
        let ReplayKept { request, name, range, numbers, mut next, last, seed, again } = replay;
        let digest = request::digest(if again { "replay again" } else { "replay" }, &codec::encode(&(&name, &range)));
        if let DedupResult::Repeated(reply) = self.admit(&request, &digest)? {
            return Ok(reply);
        }
        let record = self.definition(request.team, &name)?;
        self.check_not_revoked(&record)?;
        let template = self.current_version(&record).template;
        let events: Vec<KeptEvent> =
            numbers.iter().filter_map(|number| self.kept_event(request.team, *number)).collect();
        if events.iter().any(|event| record.event() != Some(event.topic.name.as_str())) {
            return Err(DefinitionRefusal::HasChanged.into());
        }
        let mut replayed = EventsReplayed::default();
        for event in events {
            if !event.may_start(&template) {
                replayed.left_out.push(event.number);
                continue;
            }
            // R171
            if !again && event.handled_by.contains_key(&name) {
                replayed.handled.push(event.number);
                continue;
            }
            let number = (!self.replays_before(EVENT_RUNS_COUNTED)).then_some(event.number);
            let run = self.new_run_of_event(&record, &event.topic, number, self.kept_input(request.team, &event));
            match self.start(run, seed) {
                Ok(job) => replayed.runs.push(ReplayedEvent { number: event.number, job_id: Some(job) }),
                Err(refusal) if replayed.runs.is_empty() => return Err(refusal),
                Err(_) => {
                    next = Some(event.number);
                    break;
                }
            }
        }
        replayed.next = next.map(|next| EventRange { first: Some(next), last: Some(last), ..range });
        let reply = Reply::Definition(DefinitionOutcome::Replayed(Box::new(replayed)));
        self.remember(&request, digest, &reply);
        Ok(reply)
    }

    /// Passes over entries that are gone, such as a cursor that has moved since the leader looked.
    pub(super) fn expire_kept_events(&mut self, team: TeamId, entries: &[(u64, Option<JobId>)]) -> Outcome {
        let mut head = self.kept_head(team);
        let mut records = 0;
        for &(number, reader) in entries {
            let key = tables::kept_entry(team, number, reader);
            let Some(entry) = self.read::<KeptEntry>(&key) else { continue };
            let bytes = entry.bytes();
            let is_removed = match (entry, reader) {
                (KeptEntry::Event(event), _) => self.forget_oldest(&Topic { team, of: event.topic }, event.position),
                // R102: without its cursor, a job would get the events again that are still kept.
                (KeptEntry::Cursor(of), Some(reader)) if !self.exists(&tables::kept_event(team, number)) => {
                    self.delete(tables::topic_cursor(&Topic { team, of }, reader));
                    true
                }
                (KeptEntry::Cursor(_), _) => false,
            };
            if is_removed {
                self.delete(key);
                head.bytes.0 -= bytes.0;
                records += 1;
            }
        }
        match records {
            0 => return Err(Refusal::ExpiryIsStale),
            _ if head.bytes.0 == 0 && self.check_team(team).is_err() => self.delete(tables::kept_head(team)),
            _ => drop(self.put(tables::kept_head(team), head)),
        }
        Ok(Reply::Expired { records })
    }

    /// Removes the event at this position, if it is the oldest of its topic.
    fn forget_oldest(&mut self, topic: &Topic, position: u64) -> bool {
        let key = tables::topic_span(topic);
        let Some(span) = self.read::<TopicSpan>(&key).filter(|span| span.first == position) else { return false };
        self.delete(tables::topic_position(topic, position));
        self.delete(tables::kept_input(topic, position));
        match position + 1 {
            first if first == span.next => self.delete(key),
            first => drop(self.put(key, TopicSpan { first, ..span })),
        }
        true
    }
}

/// Checks the name and the key of an event.
pub(crate) fn check_topic(topic: &EventTopic) -> Result<(), Refusal> {
    topic.check().map_err(|error| Refusal::SpecIsInvalid(SpecFault::Invalid(error.message)))
}
