//! Services, their live instances, and the calls that stay on one of their codes.
//!
//! All of it follows from the records (R5). An idle service takes its small record here, and is not looked at.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound::{Excluded, Included, Unbounded},
    sync::Arc,
};

use crate::{
    ids::{JobId, TeamId},
    record::JobRecord,
    service::{Code, ServiceId, ServiceRecord, Watched},
};

/// An index of services, their live instances, and the calls that are bound to a version of their code.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Services {
    records: BTreeMap<ServiceId, ServiceRecord>,
    by_name: BTreeMap<(TeamId, String), ServiceId>,
    /// Services that scale with a queue, by that queue.
    by_queue: BTreeSet<(TeamId, String, ServiceId)>,
    /// Services with `update.on_change`, by what they watch.
    watchers: BTreeSet<(TeamId, Watched, ServiceId)>,
    awake: BTreeSet<ServiceId>,
    instances: BTreeMap<ServiceId, BTreeMap<JobId, Arc<JobRecord>>>,
    service_of: BTreeMap<JobId, ServiceId>,
    /// Live calls that need one code, and whether each is a step.
    pins: BTreeMap<(Code, JobId), bool>,
    /// How many there are, by the same two properties.
    pin_counts: BTreeMap<(Code, bool), u64>,
}

impl Services {
    /// Adds a record, or replaces it.
    pub(crate) fn put(&mut self, record: ServiceRecord) {
        let id = record.id;
        self.remove(id);
        self.by_name.insert((record.team, record.name.clone()), id);
        self.by_queue.extend(record.target.instances.queue.clone().map(|queue| (record.team, queue, id)));
        self.watchers.extend(record.watched().map(|watched| (record.team, watched.clone(), id)));
        self.awake.extend(record.is_awake().then_some(id));
        self.records.insert(id, record);
    }

    pub(crate) fn remove(&mut self, id: ServiceId) {
        let Some(record) = self.records.remove(&id) else { return };
        for watched in record.watched() {
            self.watchers.remove(&(record.team, watched.clone(), id));
        }
        self.by_name.remove(&(record.team, record.name));
        if let Some(queue) = record.target.instances.queue {
            self.by_queue.remove(&(record.team, queue, id));
        }
        self.awake.remove(&id);
    }

    /// Indexes a live job, if it is an instance or needs one code.
    pub(super) fn put_job(&mut self, record: &JobRecord) {
        if let Some(code) = record.demand.code {
            let is_step = record.step_of().is_some();
            if self.pins.insert((code, record.id), is_step).is_none() {
                *self.pin_counts.entry((code, is_step)).or_default() += 1;
            }
        }
        if let Some(instance) = record.instance() {
            let service = instance.terms.code.service;
            self.service_of.insert(record.id, service);
            self.instances.entry(service).or_default().insert(record.id, Arc::new(record.clone()));
        }
    }

    pub(super) fn remove_job(&mut self, job: JobId, code: Option<Code>) {
        if let Some(counted) = code.and_then(|code| Some((code, self.pins.remove(&(code, job))?))) {
            let count = self.pin_counts.get_mut(&counted).expect("R5: a pinned call is counted");
            *count -= 1;
            if *count == 0 {
                self.pin_counts.remove(&counted);
            }
        }
        let Some(service) = self.service_of.remove(&job) else { return };
        let instances = self.instances.get_mut(&service).expect("R5: an instance is known to its service");
        instances.remove(&job);
        if instances.is_empty() {
            self.instances.remove(&service);
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.records.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    pub(crate) fn find(&self, id: ServiceId) -> Option<&ServiceRecord> {
        self.records.get(&id)
    }

    /// Also finds a service that was removed, and whose record is not deleted yet.
    pub(crate) fn named(&self, team: TeamId, name: &str) -> Option<&ServiceRecord> {
        self.find(*self.by_name.get(&(team, name.to_owned()))?)
    }

    /// All by team and name.
    pub(crate) fn all(&self) -> impl Iterator<Item = &ServiceRecord> {
        self.by_name.values().map(|id| &self.records[id])
    }

    /// Those of a team by name, from the one that follows `after` on.
    pub(crate) fn of_team(&self, team: TeamId, after: Option<&str>) -> impl Iterator<Item = &ServiceRecord> + use<'_> {
        let from = after.map_or(Included((team, String::new())), |name| Excluded((team, name.to_owned())));
        let named = self.by_name.range((from, Unbounded)).take_while(move |((own, _), _)| *own == team);
        named.map(|(_, id)| &self.records[id])
    }

    /// Those that scale with this queue.
    pub(crate) fn of_queue(&self, team: TeamId, queue: &str) -> impl Iterator<Item = ServiceId> + use<'_> {
        let bound = |id| (team, queue.to_owned(), ServiceId(id));
        self.by_queue.range(bound(0)..=bound(u64::MAX)).map(|(_, _, id)| *id)
    }

    /// Those that watch this set or secret.
    pub(crate) fn watching(&self, team: TeamId, watched: &Watched) -> impl Iterator<Item = ServiceId> + use<'_> {
        let bound = |id| (team, watched.clone(), ServiceId(id));
        self.watchers.range(bound(0)..=bound(u64::MAX)).map(|(_, _, id)| *id)
    }

    /// Those that have instances, or something to do.
    pub(crate) fn active(&self) -> impl Iterator<Item = ServiceId> {
        let others = self.instances.keys().filter(|id| !self.awake.contains(id));
        self.awake.iter().chain(others).copied()
    }

    pub(crate) fn instances(&self, service: ServiceId) -> impl Iterator<Item = &JobRecord> {
        self.instances.get(&service).into_iter().flat_map(BTreeMap::values).map(|job| &**job)
    }

    pub(crate) fn instance(&self, job: JobId) -> Option<&JobRecord> {
        Some(&self.instances[self.service_of.get(&job)?][&job])
    }

    /// The calls that need this code.
    pub(crate) fn pinned(&self, code: Code) -> impl Iterator<Item = JobId> {
        self.pins.range((code, JobId(0))..=(code, JobId(u128::MAX))).map(|((_, job), _)| *job)
    }

    /// How many of them are steps, or how many are not.
    pub(crate) fn pin_count(&self, code: Code, of_steps: bool) -> u64 {
        self.pin_counts.get(&(code, of_steps)).copied().unwrap_or(0)
    }

    /// The codes of a service that calls need.
    pub(crate) fn pinned_codes(&self, service: ServiceId) -> impl Iterator<Item = Code> {
        let first_from = move |digest| {
            let ((code, _), _) = self.pins.range((Code { service, digest }, JobId(0))..).next()?;
            Some(*code).filter(|code| code.service == service)
        };
        std::iter::successors(first_from(0), move |code| first_from(code.digest.checked_add(1)?))
    }
}
