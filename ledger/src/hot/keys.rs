//! Which job has the turn, among the live jobs of one queue with the same key (R46).
//!
//! All of it follows from the records of live jobs. A key without live jobs takes no room here, nor does a job without
//! a key.

use std::{collections::BTreeMap, sync::Arc};

use crate::{
    ids::{JobId, TeamId},
    queues::QueueName,
    record::JobRecord,
    units::Millis,
};

/// An index of the live jobs of each key, and of which one has the turn.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Keys {
    turns: BTreeMap<Arc<str>, KeyQueue>,
    /// Jobs that have their turn, or wait for it.
    jobs: BTreeMap<JobId, KeyMembership>,
}

/// The jobs of one queue with the same key.
#[derive(Debug, Default, PartialEq, Eq)]
struct KeyQueue {
    /// The job whose turn it is.
    holder: Option<JobId>,
    /// Jobs that could start, in the order in which they were accepted, each with the time of its own timer.
    waiting: BTreeMap<u64, (JobId, Option<Millis>)>,
}

#[derive(Debug, PartialEq, Eq)]
struct KeyMembership {
    name: Arc<str>,
    accepted: u64,
}

/// A key in its queue, as one text.
pub(crate) fn name_of(queue: QueueName<'_>, key: &str) -> String {
    format!("{}\0{}\0{key}", queue.team.0, queue.name)
}

/// R145: a workspace is one key in all queues of its team. No queue has an empty name.
pub(crate) fn name_of_workspace(team: TeamId, name: &str) -> String {
    name_of(QueueName { team, name: "" }, name)
}

impl JobRecord {
    /// The name of its key in [`Keys`].
    pub(crate) fn key_name(&self) -> Option<String> {
        let key = &self.key()?.name;
        Some(match self.workspace() {
            Some(_) => name_of_workspace(self.team(), key),
            None => name_of(self.queue_name(), key),
        })
    }
}

impl Keys {
    /// Indexes a live job, if it has its turn or waits for it.
    pub(super) fn put(&mut self, record: &JobRecord) {
        let Some(key) = record.key().filter(|key| key.has_turn || record.waits_for_turn()) else { return };
        let name = record.key_name().expect("it has a key");
        let known = self.turns.get_key_value(&*name).map(|(name, _)| Arc::clone(name));
        let name = known.unwrap_or_else(|| Arc::from(name));
        let turns = self.turns.entry(Arc::clone(&name)).or_default();
        if key.has_turn {
            let former = turns.holder.replace(record.id);
            assert!(former.is_none(), "I11: it is the turn of one job");
        } else {
            turns.waiting.insert(record.first_event, (record.id, record.due()));
        }
        self.jobs.insert(record.id, KeyMembership { name, accepted: record.first_event });
    }

    /// Removes a job.
    pub(super) fn remove(&mut self, id: JobId) -> Option<Arc<str>> {
        let KeyMembership { name, accepted } = self.jobs.remove(&id)?;
        let turns = self.turns.get_mut(&name).expect("R5: the key of a live job is known");
        if turns.holder == Some(id) {
            turns.holder = None;
        } else {
            turns.waiting.remove(&accepted);
        }
        if turns.holder.is_none() && turns.waiting.is_empty() {
            self.turns.remove(&name);
        }
        Some(name)
    }

    /// The key of a job that has its turn, or waits for it.
    pub(super) fn name(&self, id: JobId) -> Option<Arc<str>> {
        self.jobs.get(&id).map(|place| Arc::clone(&place.name))
    }

    /// After a change: the new timers of the jobs that it may affect. The first job of a free key gets its turn at
    /// once.
    pub(super) fn dues(&self, name: &str) -> Vec<(JobId, Option<Millis>)> {
        let Some(turns) = self.turns.get(name) else { return Vec::new() };
        let first = turns.waiting.values().take(2).enumerate();
        let is_next = |place| place == 0 && turns.holder.is_none();
        first.map(|(place, (job, due))| (*job, if is_next(place) { Some(Millis(0)) } else { *due })).collect()
    }

    /// The job that gets the turn next, if no job has it.
    pub(crate) fn next(&self, name: &str) -> Option<JobId> {
        let turns = self.turns.get(name).filter(|turns| turns.holder.is_none())?;
        turns.waiting.first_key_value().map(|(_, (job, _))| *job)
    }

    /// Whether this job has the turn of a key, or waits for it.
    pub(crate) fn has(&self, id: JobId) -> bool {
        self.jobs.contains_key(&id)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.turns.is_empty()
    }

    /// Whether no job has or waits for the turn.
    pub(crate) fn is_free(&self, name: &str) -> bool {
        !self.turns.contains_key(name)
    }

    /// Whether the turn of this job begins.
    pub(crate) fn begins(&self, id: JobId) -> bool {
        self.jobs.get(&id).is_some_and(|place| self.next(&place.name) == Some(id))
    }

    /// The job that has the turn for which this one waits.
    pub(crate) fn holder_before(&self, id: JobId) -> Option<JobId> {
        let holder = self.turns.get(&self.jobs.get(&id)?.name)?.holder;
        holder.filter(|holder| *holder != id)
    }

    /// The job that has the turn of a key.
    pub(crate) fn holder(&self, name: &str) -> Option<JobId> {
        self.turns.get(name)?.holder
    }
}
