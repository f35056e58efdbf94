//! A service together with its live instances, as planning and users see it. Reads only memory.

mod words;

use std::collections::BTreeSet;

use super::{Code, CountReason, Duty, Instance, Route, ServiceId, ServiceRecord, ServiceRefusal, Trouble};
use crate::{
    hot::Hot,
    ids::{JobId, NodeId, NodeKey, TeamId},
    ledger::Ledger,
    record::{JobRecord, JobState, NodeRecord},
    units::to_u32,
};

pub(crate) use words::{exit_words, span_words};

/// A service with its live instances.
#[derive(Clone, Copy)]
pub struct Service<'l> {
    pub(super) hot: &'l Hot,
    pub(super) record: &'l ServiceRecord,
}

/// An instance that has not ended.
#[derive(Clone, Copy, Debug)]
pub struct LiveInstance<'l> {
    /// Its job.
    pub job: &'l JobRecord,
    /// The instance's part of that job's record.
    pub instance: &'l Instance,
    /// Its node, once it has one.
    pub node: Option<&'l NodeRecord>,
    /// The calls that its workers are running.
    pub calls: u32,
    /// Its registered workers.
    pub workers: u32,
}

impl Ledger {
    /// Whether there is any service.
    #[must_use]
    pub fn has_services(&self) -> bool {
        !self.hot.services.is_empty()
    }

    /// The service with this name.
    #[must_use]
    pub fn service(&self, team: TeamId, name: &str) -> Option<Service<'_>> {
        self.hot.service_named(team, name)
    }

    /// A service, also one that was removed and still has instances.
    #[must_use]
    pub fn service_by_id(&self, id: ServiceId) -> Option<Service<'_>> {
        self.hot.service(id)
    }

    /// The services of a team by name, from the one that follows `after` on.
    pub fn services(&self, team: TeamId, after: Option<&str>) -> impl Iterator<Item = Service<'_>> + use<'_> {
        self.hot.services.of_team(team, after).filter_map(|record| self.hot.existing(record))
    }

    /// The services of all teams.
    pub fn all_services(&self) -> impl Iterator<Item = Service<'_>> {
        self.hot.services.all().filter_map(|record| self.hot.existing(record))
    }

    /// The services that have instances, or something to do.
    pub fn active_services(&self) -> impl Iterator<Item = Service<'_>> {
        self.hot.services.active().filter_map(|id| self.hot.service(id))
    }

    /// Whether this job is an instance with other code than its service should run.
    #[must_use]
    pub fn is_old_instance(&self, job: JobId) -> bool {
        let code = self.hot.services.instance(job).and_then(JobRecord::instance).map(|instance| instance.terms.code);
        code.is_some_and(|code| self.hot.services.find(code.service).is_none_or(|record| record.target.code != code))
    }

    /// R83: whether this node is stopping, is the only one, and has only instances left. No leader withdraws those: the node
    /// stops them after its gateway.
    #[must_use]
    pub fn leaves_instances_to(&self, key: &NodeKey) -> bool {
        self.hot.nodes.by_key(key).is_some_and(|node| {
            let has_only_instances = node.runs() && node.stopping.is_empty() && !self.hot.runs_jobs_on(node.record.id);
            node.record.retiring && has_only_instances && self.hot.is_only_node(node.record.id)
        })
    }

    /// Checks that no other service has a route in the way of this one, as applying does.
    ///
    /// # Errors
    /// The refusal that such a command would get.
    pub fn check_route(&self, team: TeamId, name: &str, route: &Route) -> Result<(), ServiceRefusal> {
        self.hot.check_route(team, name, route)
    }
}

impl Hot {
    pub(crate) fn service(&self, id: ServiceId) -> Option<Service<'_>> {
        Some(Service { hot: self, record: self.services.find(id)? })
    }

    pub(crate) fn service_named(&self, team: TeamId, name: &str) -> Option<Service<'_>> {
        self.existing(self.services.named(team, name)?)
    }

    pub(crate) fn live_instance<'l>(&'l self, job: &'l JobRecord) -> Option<LiveInstance<'l>> {
        let workers = || self.nodes.workers_of(job.id);
        Some(LiveInstance {
            job,
            instance: job.instance()?,
            node: job.state.placed().and_then(|placed| self.nodes.by_id(placed.node)).map(|node| &node.record),
            calls: to_u32(workers().map(|worker| worker.held.len()).sum()),
            workers: to_u32(workers().count()),
        })
    }

    /// R84: whether this is a worker whose instance takes no work. It may have ended before the worker's lease has.
    pub(crate) fn is_withdrawn(&self, worker: &NodeRecord) -> bool {
        let takes_work = |job: &JobRecord| job.stop_cause().is_none() && job.instance().is_some_and(|it| it.is_ready);
        worker
            .instance
            .is_some_and(|of| of.duty.is_leaving() || !self.services.instance(of.job).is_some_and(takes_work))
    }

    /// R87: the route of a good version stays taken during an update, because a rollback needs it.
    pub(crate) fn check_route(&self, team: TeamId, name: &str, route: &Route) -> Result<(), ServiceRefusal> {
        let others =
            self.services.all().filter(|other| !other.is_removed && (other.team != team || other.name != name));
        for other in others {
            let is_same_team = other.team == team;
            if other
                .releases()
                .flat_map(|release| &release.route)
                .any(|taken| route.conflicts_with(taken, is_same_team))
            {
                return Err(ServiceRefusal::RouteIsTaken { by: is_same_team.then(|| other.name.clone()) });
            }
        }
        Ok(())
    }

    /// Whether the node has an attempt that is no instance.
    fn runs_jobs_on(&self, node: NodeId) -> bool {
        self.nodes.by_id(node).is_some_and(|node| node.held.values().any(|job| self.services.instance(*job).is_none()))
    }

    fn is_only_node(&self, id: NodeId) -> bool {
        self.nodes.iter().all(|node| node.record.id == id || node.record.is_worker() || !node.record.up)
    }

    fn existing<'l>(&'l self, record: &'l ServiceRecord) -> Option<Service<'l>> {
        (!record.is_removed).then_some(Service { hot: self, record })
    }
}

impl<'l> Service<'l> {
    /// Its record.
    #[must_use]
    pub const fn record(&self) -> &'l ServiceRecord {
        self.record
    }

    /// Its instances that have not ended, the oldest first.
    pub fn instances(&self) -> impl Iterator<Item = LiveInstance<'l>> + use<'l> {
        let hot = self.hot;
        hot.services.instances(self.record.id).filter_map(move |job| hot.live_instance(job))
    }

    /// How many ready instances it should have. An update needs one even if nothing else does.
    #[must_use]
    pub fn wanted(&self) -> u32 {
        match self.fitting_nodes() {
            _ if self.is_stopped() => 0,
            Some(nodes) => to_u32(nodes.len()),
            None => self.record.count.max(self.record.update.is_some().into()),
        }
    }

    /// The reason for that number.
    #[must_use]
    pub fn reason(&self) -> CountReason {
        match self.record {
            _ if self.is_stopped() => CountReason::Paused,
            record if record.target.instances.every_node => CountReason::EveryNode,
            record if record.count < self.wanted() => CountReason::Update,
            record => record.reason,
        }
    }

    /// How many instances take new work, of any version.
    #[must_use]
    pub fn ready(&self) -> u32 {
        to_u32(self.instances().filter(LiveInstance::serves).count())
    }

    /// How many of those have the code that should run.
    #[must_use]
    pub fn ready_of_target(&self) -> u32 {
        to_u32(self.instances().filter(|live| live.serves() && live.code() == self.record.target.code).count())
    }

    /// The failures that make it stuck, if it is: those of its current code, or else of old code that jobs wait for.
    #[must_use]
    pub fn stuck(&self) -> Option<&'l Trouble> {
        let record = self.record;
        let is_current = |trouble: &Trouble| trouble.code == record.target.code;
        let is_needed = |trouble: &Trouble| record.keeps(trouble.code) && self.pinned(trouble.code).next().is_some();
        let stuck = record.troubles.iter().filter(|it| it.is_stuck() && (is_current(it) || is_needed(it)));
        stuck.max_by_key(|trouble| (is_current(trouble), trouble.at))
    }

    /// Whether the update has nothing left to do: enough new instances are ready, and no old one takes new work.
    pub(crate) fn is_deployed(&self) -> bool {
        let is_old = |live: LiveInstance<'_>| {
            live.duty() == Duty::Serving && !live.is_cut_off() && live.code() != self.record.target.code
        };
        !self.is_stopped() && self.ready_of_target() >= self.needed() && !self.instances().any(is_old)
    }

    /// How many ready instances end an update. The load may ask for more than the cluster has room for.
    pub(super) fn needed(&self) -> u32 {
        if self.record.scales() { self.record.target.instances.min } else { self.wanted() }.max(1)
    }

    /// How many instances an update starts first.
    pub(super) fn canaries(&self) -> u32 {
        self.record.target.policy.canary.unwrap_or(self.record.batch()).min(self.wanted()).max(1)
    }

    pub(super) const fn is_stopped(&self) -> bool {
        self.record.is_paused || self.record.is_removed
    }

    /// R83: whether the instance goes on serving although its node is stopping. It gets no replacement, so it stays while the
    /// node waits for other jobs, or for its gateway.
    pub(super) fn stops_last(&self, live: &LiveInstance<'_>) -> bool {
        let target = &self.record.target;
        let node = live.node.filter(|node| node.retiring && live.serves() && !self.is_stopped());
        node.is_some_and(|node| self.hot.runs_jobs_on(node.id) || self.hot.is_only_node(node.id))
            && (target.instances.every_node || !self.hot.places().any(|place| place.could_take(&target.demand)))
    }

    /// The nodes that should have an instance, if it has one on every node.
    pub(super) fn fitting_nodes(&self) -> Option<BTreeSet<NodeId>> {
        let target = &self.record.target;
        target.instances.every_node.then(|| {
            let places = self.hot.places().filter(|place| !self.is_stopped() && !is_going(place.record));
            places
                .filter(|place| place.is_for(&target.demand) && place.suits(&target.demand))
                .map(|place| place.record.id)
                .collect()
        })
    }
}

impl LiveInstance<'_> {
    /// Which work it takes. One that is being stopped takes none, whatever the cause.
    #[must_use]
    pub const fn duty(&self) -> Duty {
        match self.job.state {
            JobState::Stopping { since, .. } => Duty::Leaving { since },
            _ => self.instance.duty,
        }
    }

    /// Whether it is ready for the work that it takes.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.instance.is_ready && !self.duty().is_leaving() && !self.is_cut_off()
    }

    /// R85: whether the lease of its node has lapsed.
    #[must_use]
    pub fn is_cut_off(&self) -> bool {
        self.node.is_some_and(|node| !node.up)
    }

    /// What it runs.
    #[must_use]
    pub const fn code(&self) -> Code {
        self.instance.terms.code
    }

    /// Whether it takes new work now.
    #[must_use]
    pub fn serves(&self) -> bool {
        self.is_ready() && self.duty() == Duty::Serving
    }

    /// Whether it can't stay on its node.
    pub(crate) fn is_displaced(&self) -> bool {
        self.node.is_some_and(is_going)
    }

    /// Whether it takes new work, or will, and can stay on its node.
    pub(crate) fn stays(&self) -> bool {
        self.duty() == Duty::Serving && !self.is_displaced()
    }

    /// The node that it runs on, or waits for.
    pub(super) fn home(&self) -> Option<NodeId> {
        self.node.map(|node| node.id).or(self.job.demand.node)
    }
}

const fn is_going(node: &NodeRecord) -> bool {
    !node.up || node.retiring || node.drain.is_some()
}
