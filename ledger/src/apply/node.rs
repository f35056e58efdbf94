//! Registers, lapses and retires nodes and workers. An epoch that has ended never resumes (R15, R16), and a worker has
//! only one.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    apply::{Outcome, transaction::Transaction},
    command::RegisterNode,
    defect::Defect,
    disk::DiskLevel,
    event::Event,
    ids::{Epoch, Fence, KeyId, NodeId, NodeKey},
    ledger::Records,
    limits::{Limit, NODES_MAX, WORKERS_MAX, WORKERS_OF_ONE_MAX},
    pool::PoolMember,
    record::NodeRecord,
    reply::{Refusal, Reply},
    service::WorkerOf,
    spec::check::{self, SpecFault, within},
    units::to_u64,
    version::DESCRIBED_FUNCTIONS,
    worker,
};

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn register_node(&mut self, mut registration: RegisterNode) -> Outcome {
        if self.replays_before(DESCRIBED_FUNCTIONS) {
            check::labels(&registration.labels).map_err(Refusal::SpecIsInvalid)?;
        }
        check(&registration).map_err(Refusal::SpecIsInvalid)?;
        // A late registration must not bring back a removed node, or any of its workers.
        for key in [Some(registration.key), registration.host].into_iter().flatten() {
            self.refuse_revoked(KeyId(key.0))?;
        }
        self.check_team(registration.team)?;
        let needed = self.meta().command_version;
        if registration.command_version < needed {
            return Err(Refusal::NodeIsOutdated { needed });
        }
        let pool = self.admit_to_pool(&mut registration)?;
        let displaced = pool.as_ref().and_then(|member| self.displaced_by(&member.pool, &registration));
        let namesake = self.worker_in_the_way(&registration, displaced)?;
        let known = self.hot().nodes.by_key(&registration.key).map(|node| node.record.clone());
        if let Some(record) = &known
            && record.boot == registration.boot
        {
            return self.complete_registration(registration, record.clone());
        }
        // I5: a late copy of an earlier registration must not end the later epoch, whose lease is valid. Nor may a
        // worker that reuses its id, possibly at another node, end the attempts that it still runs.
        if known.as_ref().is_some_and(|record| record.is_worker() || registration.boot < record.boot) {
            return Err(Refusal::EpochIsStale);
        }
        if known.is_none() && displaced.is_none() {
            self.check_room_for(&registration)?;
        }
        let instance = self.instance_of(&registration)?;
        if let Some(worker) = namesake {
            self.rename(worker);
        }
        if let Some(node) = displaced {
            self.forget_node(node);
        }
        if let Some(member) = pool.as_deref().filter(|_| known.is_none()) {
            self.record_join(member, &registration.name);
        }
        registration.sources = self.sources_of(&mut registration, instance);
        Ok(self.start_epoch(registration, known, instance, pool))
    }

    /// Handles a repeated registration. In old log entries, it adds the counted resources that could not be
    /// registered while the cluster was being upgraded.
    fn complete_registration(&mut self, registration: RegisterNode, mut record: NodeRecord) -> Outcome {
        if !record.up {
            return Err(Refusal::EpochIsStale);
        }
        let node = record.id;
        let epoch = record.epoch;
        let counted = registration.capacity.counted_resources;
        if record.capacity.counted_resources.is_empty() && !counted.is_empty() {
            record.capacity.counted_resources = counted;
            self.save_node(record);
        }
        Ok(Reply::NodeRegistered { node, epoch })
    }

    /// The worker that has the name of a registering node. A node's name is unique among nodes and workers, and a
    /// worker's name among the workers of its team.
    fn worker_in_the_way(
        &self,
        registration: &RegisterNode,
        displaced: Option<NodeId>,
    ) -> Result<Option<NodeRecord>, Refusal> {
        let nodes = &self.hot().nodes;
        let node = nodes.by_name(&registration.name).filter(|other| !other.record.is_worker());
        let namesake =
            node.or_else(|| nodes.by_name_in(registration.team, &registration.name)).map(|other| &other.record);
        match namesake.filter(|other| other.key != registration.key && Some(other.id) != displaced) {
            Some(other) if registration.host.is_some() || !other.is_worker() => Err(Refusal::NodeNameIsTaken),
            other => Ok(other.cloned()),
        }
    }

    /// Frees a worker's name for a node. The worker gets a name that can't be registered.
    fn rename(&mut self, mut worker: NodeRecord) {
        worker.name = format!("{}~{}", worker.name, worker.id.0);
        self.save_node(worker);
    }

    /// Checks that there is room for one more worker or node.
    fn check_room_for(&self, registration: &RegisterNode) -> Result<(), Refusal> {
        let is_worker = registration.host.is_some();
        let places = self.hot().nodes.iter().map(|place| &place.record);
        let known: Vec<&NodeRecord> = places.filter(|record| record.is_worker() == is_worker).collect();
        if !is_worker {
            return if known.len() < NODES_MAX { Ok(()) } else { Err(Refusal::NodesAreExhausted) };
        }
        let own = known.iter().filter(|record| record.key.owner() == registration.key.owner()).count();
        if known.len() >= WORKERS_MAX || own >= WORKERS_OF_ONE_MAX {
            return Err(Refusal::WorkersAreExhausted);
        }
        let of_team = || to_u64(known.iter().filter(|record| record.team == registration.team).count());
        Ok(self.hot().check_part("workers", to_u64(known.len()), to_u64(WORKERS_MAX), of_team)?)
    }

    pub(crate) fn lapse_node(&mut self, node: NodeId, epoch: Epoch) -> Outcome {
        let mut record = self.node(node)?.record.clone();
        if record.epoch != epoch || !record.up {
            return Err(Refusal::EpochIsStale);
        }
        // A node that shuts down ends its processes too.
        let spared = if record.retiring { BTreeSet::new() } else { self.outliving(node) };
        self.end_epoch(node, &spared);
        self.carry_over(node, epoch);
        self.emit(Event::NodeLapsed { node, epoch });
        if record.is_worker() {
            // A worker that connects again is a new worker.
            self.forget_node(node);
            record.instance.into_iter().for_each(|of| self.workers_changed(of));
        } else {
            if !record.retiring {
                self.raise_node_lost(&record.name);
            }
            record.up = false;
            if let Some(member) = &mut record.pool {
                member.gone_since = Some(self.now());
            }
            self.save_node(record);
        }
        Ok(Reply::NodeLapsed)
    }

    pub(crate) fn retire_node(&mut self, node: NodeId, epoch: Epoch) -> Outcome {
        let mut record = self.node(node)?.record.clone();
        if record.epoch != epoch || !record.up {
            return Err(Refusal::EpochIsStale);
        }
        if !record.retiring {
            record.retiring = true;
            self.release_reservation(node);
            self.save_node(record);
        }
        Ok(Reply::NodeRetired)
    }

    /// Removes the node that has this name under another key. None of its attempts runs any more.
    pub(crate) fn replace_node(&mut self, name: &str, key: NodeKey) {
        let former = self.hot().nodes.by_name(name).map(|node| node.record.clone());
        let Some(former) = former.filter(|former| former.key != key) else { return };
        if former.up {
            self.lapse_node(former.id, former.epoch).expect("the epoch is the node's, and not over");
        }
        // A worker was already removed when its epoch ended.
        if !former.is_worker() {
            self.forget_node(former.id);
        }
    }

    fn start_epoch(
        &mut self,
        registration: RegisterNode,
        known: Option<NodeRecord>,
        instance: Option<WorkerOf>,
        pool: Option<Box<PoolMember>>,
    ) -> Reply {
        let (node, drain, disk, operator_labels) = match known {
            Some(record) => {
                self.end_epoch(record.id, &self.survivors(record.id, &registration));
                (record.id, record.drain, record.disk, record.operator_labels)
            }
            None => {
                // A node that was removed, but was only cut off, comes back drained until an operator decides
                // otherwise.
                let drain = self.hot().nodes.drained_when_left(&registration.key).cloned();
                // R89: a node of a pool that was removed only because it was gone comes back to work.
                let drain = drain.filter(|drain| pool.is_none() || drain.by.is_some());
                self.meta().node += 1;
                (NodeId(self.meta().node), drain, DiskLevel::default(), BTreeMap::new())
            }
        };
        self.meta().epoch += 1;
        let epoch = Epoch(self.meta().epoch);
        let RegisterNode { key, name, capacity, labels, boot, command_version, host, team, sources, .. } = registration;
        self.save_node(NodeRecord {
            id: node,
            key,
            name,
            capacity,
            labels,
            epoch,
            boot,
            up: true,
            drain,
            retiring: false,
            command_version,
            registered_at: self.now(),
            disk,
            operator_labels,
            host,
            team,
            instance,
            pool,
            sources,
            scrubbed: self.node(node).map_or(0, |known| known.record.scrubbed),
        });
        self.carry_over(node, epoch);
        instance.into_iter().for_each(|of| self.workers_changed(of));
        self.emit(Event::NodeRegistered { node, epoch });
        Reply::NodeRegistered { node, epoch }
    }

    fn end_epoch(&mut self, node: NodeId, spared: &BTreeSet<Fence>) {
        self.lose_attempts(node, spared);
        self.release_reservation(node);
    }

    /// Releases the reservation of a node that takes no work. The job reserves another node when it is overtaken again.
    pub(crate) fn release_reservation(&mut self, node: NodeId) {
        let reserved = self.hot().nodes.by_id(node).and_then(|node| node.reserved);
        if let Some((_, job)) = reserved {
            if job.is_array() {
                return self.change_array(job, |progress| progress.reserved = None);
            }
            let mut record = self.live_job(job).expect("R5: a reservation belongs to a live job");
            record.reserved = None;
            self.save_job(record);
        }
    }

    /// Records the disk level that a node reports. A node that is low on disk gets no new attempts (R22), and its
    /// running ones continue. The level outlasts the epoch, because a restart does not free disk space.
    pub(crate) fn guard_node(&mut self, node: NodeId, epoch: Epoch, level: DiskLevel) -> Outcome {
        let mut record = self.node(node)?.record.clone();
        if record.epoch != epoch || !record.up {
            return Err(Refusal::EpochIsStale);
        }
        if record.disk != level && !self.hot().defect.is(Defect::GuardForgotten) {
            record.disk = level;
            if level != DiskLevel::Fine {
                self.release_reservation(node);
            }
            self.save_node(record);
            self.emit(Event::NodeGuarded { node, level });
        }
        Ok(Reply::NodeGuarded)
    }
}

/// Checks the registration of a node or worker.
pub(crate) fn check(registration: &RegisterNode) -> Result<(), SpecFault> {
    check::name(&registration.name)?;
    match registration.host {
        Some(_) => worker::check_labels(&registration.labels)?,
        None => check::labels(&registration.labels)?,
    }
    worker::check_sources(registration)?;
    within(Limit::Slots, u64::from(registration.capacity.slots))
}
