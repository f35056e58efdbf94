//! The changes of one entry while it is applied. Reads see them, the hash chain covers them, and they are written as
//! one batch.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Serialize, de::DeserializeOwned};

use crate::{
    changes::Changes,
    codec,
    definition::ClusterEvent,
    event::{Event, EventPage, EventSubject},
    history::End,
    hot::{Hot, nodes::HotNode},
    ids::{ChainHash, JobId, NodeId, TeamId},
    ledger::{Applied, Ledger, Records, Signals},
    limits::HASH_KEPT_EVERY,
    record::{JobRecord, JobState, MetaRecord, NodeRecord, Stored},
    reply::{Refusal, Reply},
    spec::JobSpec,
    tables::{self, Key, META},
    team::unless_default,
    units::{Bytes, Millis, to_u64},
};

/// Domain of the chain's digests.
const CHAIN_CONTEXT: &str = "quorla ledger chain v1";

pub(crate) struct Transaction<'l, R> {
    ledger: &'l mut Ledger,
    records: &'l R,
    changes: Changes,
    touched: usize,
    events: Vec<Event>,
    /// The teams of those events that are about neither a job nor a worker, by their positions.
    event_teams: BTreeMap<usize, TeamId>,
    signals: Signals,
    /// Arrays whose progress this command changed.
    pub(crate) arrays_changed: BTreeSet<JobId>,
    /// Whether this entry's index was used as a Raft id.
    pub(crate) admitted_storage: bool,
    /// Bytes of input that this entry has copied into steps of runs.
    pub(crate) step_bytes: usize,
    /// Events of the cluster that this command has raised, with their teams and inputs.
    pub(crate) cluster_events: Vec<(TeamId, (ClusterEvent, String))>,
    /// Whether this command is a step of an erasure.
    pub(crate) is_erasing: bool,
}

impl<'l, R: Records> Transaction<'l, R> {
    pub(crate) fn new(ledger: &'l mut Ledger, records: &'l R) -> Self {
        Self {
            ledger,
            records,
            changes: Changes::default(),
            touched: 0,
            events: Vec::new(),
            event_teams: BTreeMap::new(),
            signals: Signals { content_hash_wanted: false, divergence: None, unknown_version: None },
            arrays_changed: BTreeSet::new(),
            admitted_storage: false,
            step_bytes: 0,
            cluster_events: Vec::new(),
            is_erasing: false,
        }
    }

    pub(crate) const fn now(&self) -> Millis {
        self.ledger.meta.clock
    }

    pub(crate) const fn meta(&mut self) -> &mut MetaRecord {
        &mut self.ledger.meta
    }

    pub(crate) const fn command_version(&self) -> u8 {
        self.ledger.meta.command_version
    }

    pub(crate) const fn request_horizon(&self) -> Option<JobId> {
        self.ledger.meta.request_horizon
    }

    pub(crate) const fn live_bytes(&self) -> Bytes {
        self.ledger.meta.live_bytes
    }

    /// Whether an erasure was ever begun.
    pub(crate) const fn has_erased(&self) -> bool {
        self.ledger.meta.erasures.round > 0 || self.ledger.meta.erasures.removing > 0
    }

    pub(crate) const fn hot(&self) -> &Hot {
        &self.ledger.hot
    }

    pub(crate) const fn hot_mut(&mut self) -> &mut Hot {
        &mut self.ledger.hot
    }

    pub(crate) const fn signals(&mut self) -> &mut Signals {
        &mut self.signals
    }

    pub(crate) const fn meet_unknown(&mut self, version: u8) {
        self.signals.unknown_version = Some(version);
    }

    /// Records put or removed so far, repetitions included.
    pub(crate) const fn records_touched(&self) -> usize {
        self.touched
    }

    /// Records an event and returns its sequence number.
    pub(crate) fn emit(&mut self, event: Event) -> u64 {
        let sequence = self.event_sequence();
        self.events.push(event);
        sequence
    }

    /// The same for an event about a name in a team. An event about a job or a worker gets their team automatically.
    pub(crate) fn emit_in(&mut self, team: TeamId, event: Event) -> u64 {
        self.event_teams.insert(self.events.len(), team);
        self.emit(event)
    }

    /// Whether a team was ever created. Until then, everything belongs to `default`.
    pub(crate) const fn knows_teams(&self) -> bool {
        !self.ledger.meta.last_team.is_default()
    }

    /// The sequence of the next event.
    pub(crate) fn event_sequence(&self) -> u64 {
        self.ledger.meta.event_next + to_u64(self.events.len())
    }

    pub(crate) fn exists(&self, key: &[u8]) -> bool {
        self.read_bytes(key).is_some()
    }

    /// The record under this key, as this entry has left it.
    pub(crate) fn read<T: DeserializeOwned>(&self, key: &[u8]) -> Option<T> {
        Some(decode(key, &self.read_bytes(key)?))
    }

    pub(crate) fn read_bytes(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.changes.find(key).map_or_else(|| self.records.read(key), |value| value.map(<[u8]>::to_vec))
    }

    /// Stores a record, and returns its size.
    pub(crate) fn put<T: Serialize>(&mut self, key: Key, record: T) -> Bytes {
        self.touched += 1;
        let value = codec::encode(&Stored::V1(record));
        let bytes = Bytes::of(&value);
        self.changes.put(key, value);
        bytes
    }

    /// Stores a record on top of the bound of R8. The size of the command must bound how often this happens.
    pub(crate) fn put_uncounted<T: Serialize>(&mut self, key: Key, record: T) {
        self.changes.put(key, codec::encode(&Stored::V1(record)));
    }

    /// Removes a record on top of the bound of R8, under the same condition.
    pub(crate) fn delete_uncounted(&mut self, key: Key) {
        self.changes.delete(key);
    }

    /// Stores the progress of a live array.
    pub(crate) fn put_progress(&mut self, array: JobId) {
        let progress = &self.ledger.hot.arrays.find(array).expect("the array is live").progress;
        self.touched += 1;
        self.changes.put(tables::live_array(array), codec::encode(&Stored::V1(progress)));
    }

    /// Stores a key with an empty value.
    pub(crate) fn put_key(&mut self, key: Key) {
        self.put_bytes(key, &[]);
    }

    pub(crate) fn put_bytes(&mut self, key: Key, bytes: &[u8]) {
        self.touched += 1;
        self.changes.put(key, bytes.to_vec());
    }

    pub(crate) fn delete(&mut self, key: Key) {
        self.touched += 1;
        self.changes.delete(key);
    }

    /// A job that has not ended, or a task that has started and not ended.
    pub(crate) fn live_job(&self, job: JobId) -> Option<JobRecord> {
        if let Some(record) = self.hot().jobs.get(&job)?.stage.record() {
            return Some(JobRecord::clone(record));
        }
        let record = if job.is_plain() { self.read(&tables::live(job)) } else { self.live_task(job) };
        Some(record.expect("R5: every hot job has a live record"))
    }

    pub(crate) fn ended_job(&self, job: JobId) -> Option<JobRecord> {
        if job.is_plain() { self.read(&tables::ended(job)) } else { self.ended_task(job) }
    }

    /// The specification of a job or an array that is known to be kept.
    pub(crate) fn spec(&self, job: JobId) -> JobSpec {
        self.read(&tables::spec(job)).expect("a job's specification is kept with it")
    }

    /// Stores a job in the table for its state, and keeps the hot state equal to the tables.
    pub(crate) fn save_job(&mut self, mut record: JobRecord) {
        if !record.id.is_plain() {
            return self.save_task(record);
        }
        if let Some(begun) = record.begun(self.now()) {
            return self.save_job(begun);
        }
        let ended_at = record.state.ended_at();
        if ended_at.is_some() && self.ledger.hot.steps.live(record.id) > 0 {
            // R35
            let state = JobState::Closing { end: Box::new(record.state.clone()) };
            return self.save_job(JobRecord { state, ..record });
        }
        self.ledger.meta.directory_version += u64::from(record.instance().is_some());
        self.ledger.hot.unindex_job(record.id);
        let Some(at) = ended_at else {
            self.put(tables::live(record.id), &record);
            let id = record.id;
            self.ledger.hot.index_job(record);
            return self.ledger.hot.live_job_changed(id);
        };
        self.note_failed_step(&mut record);
        self.ledger.hot.jobs_changed(record.queue_name());
        self.ledger.hot.release_dependents(record.id);
        self.note_lost_charge(record.id);
        self.release_named_jobs(record.id);
        self.delete(tables::live(record.id));
        let stored = self.put(tables::ended(record.id), &record);
        self.count_ended(&record, at, stored);
        self.await_archive(End { at, job: record.id });
        self.emit(Event::JobEnded(record.id));
        self.create_notification(&record);
        self.part_ended(&record);
        self.uncount_failed_run(&record);
        if record.step_of().is_none() && record.instance().is_none() {
            self.raise_if_failed(record.id, &record.state);
        }
    }

    pub(crate) fn save_node(&mut self, record: NodeRecord) {
        self.put(tables::node(record.id), &record);
        self.ledger.hot.nodes.put(record);
    }

    pub(crate) fn node(&self, id: NodeId) -> Result<&HotNode, Refusal> {
        self.hot().nodes.by_id(id).ok_or(Refusal::NodeIsUnknown)
    }

    /// Finishes the entry: writes its events as a page and the counters as a record, and extends the hash chain over
    /// all changes (R14).
    pub(crate) fn finish(mut self, replies: Vec<Reply>) -> Applied {
        self.write_events();
        let hash = self.link_chain();
        let Self { ledger, mut changes, signals, .. } = self;
        changes.put(Key::from(META), codec::encode(&Stored::V1(&ledger.meta)));
        Applied { replies, changes, hash, event_next: ledger.meta.event_next, signals }
    }

    fn write_events(&mut self) {
        if self.events.is_empty() {
            return;
        }
        let events = std::mem::take(&mut self.events);
        let count = to_u64(events.len());
        let teams = self.teams_of_events(&events);
        let page = EventPage { first: self.ledger.meta.event_next, at: self.now(), events, teams };
        let bytes = self.put(tables::event_page(page.first), &page);
        let meta = self.meta();
        meta.event_next += count;
        meta.event_bytes.0 += bytes.0;
    }

    fn teams_of_events(&self, events: &[Event]) -> Vec<TeamId> {
        if !self.knows_teams() {
            return Vec::new();
        }
        let team = |(position, event): (usize, &Event)| match event.subject() {
            EventSubject::Job(job) => self.team_of(job),
            EventSubject::Node(place) => self.hot().nodes.team_of(place),
            EventSubject::Other => self.event_teams.get(&position).copied(),
        };
        unless_default(events.iter().enumerate().map(team).map(Option::unwrap_or_default).collect())
    }

    fn link_chain(&mut self) -> ChainHash {
        let meta = &mut self.ledger.meta;
        // One buffer, because BLAKE3 is faster with a long input than with many short ones.
        let mut covered = codec::encode(meta);
        // R14: key order is part of the chain's format, which replicas of all versions must share.
        for (key, value) in self.changes.iter() {
            cover(&mut covered, key);
            cover(&mut covered, value.unwrap_or_default());
            covered.push(u8::from(value.is_some()));
        }
        let link = ChainHash(blake3::derive_key(CHAIN_CONTEXT, &covered));
        meta.chain = link;
        if meta.index / HASH_KEPT_EVERY > meta.kept_link.0 / HASH_KEPT_EVERY {
            meta.kept_link = (meta.index, link);
        }
        link
    }
}

fn decode<T: DeserializeOwned>(key: &[u8], bytes: &[u8]) -> T {
    let Some(Stored::V1(record)) = codec::decode(bytes) else {
        panic!("apply an entry: the record under key {key:02x?} cannot be decoded");
    };
    record
}

fn cover(covered: &mut Vec<u8>, part: &[u8]) {
    covered.extend_from_slice(&to_u64(part.len()).to_le_bytes());
    covered.extend_from_slice(part);
}
