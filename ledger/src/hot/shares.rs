//! Which team is next for a resource, and whose reservation holds against other teams (R109).
//!
//! Two waiting jobs of different teams are compared by how much each team has of the resource that is scarcest for its job. Dominant
//! resource fairness would compare the teams as a whole. Then a team with three running jobs would never get a cluster's only GPU from
//! a team that runs nothing else.

use std::{
    cell::LazyCell,
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use super::{
    Hot,
    queue::Rank,
    queues::QueueLine,
    teams::{SLOT_LOAD, TeamAccount, TeamRank, put},
};
use crate::{
    defect::Defect,
    ids::{JobId, NodeId, TeamId},
    place::PlacementRequest,
    record::JobRecord,
    spec::{Demand, Resources, Restart},
    team::Resource,
    version::SHARES_BY_RESOURCE,
};

/// A sum of resources, over nodes or attempts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Amounts {
    slots: u64,
    cpu: u64,
    memory: u64,
    counted: BTreeMap<String, u64>,
}

/// What the attempts on nodes have reserved. The planner counts in a copy what it plans.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage {
    all: Amounts,
    teams: BTreeMap<TeamId, Amounts>,
}

impl Amounts {
    /// Adds resources, or subtracts them.
    pub(crate) fn change(&mut self, by: &Resources, apply: fn(u64, u64) -> u64) {
        self.slots = apply(self.slots, by.slots.into());
        self.cpu = apply(self.cpu, by.cpu.0);
        self.memory = apply(self.memory, by.memory.0);
        for (name, amount) in by.counted_resources.iter() {
            let sum = apply(self.of(Resource::Counted(name)), amount.into());
            put(&mut self.counted, name.to_owned(), sum);
        }
    }

    pub(crate) fn of(&self, resource: Resource<'_>) -> u64 {
        match resource {
            Resource::Slots => self.slots,
            Resource::Cpu => self.cpu,
            Resource::Memory => self.memory,
            Resource::Counted(name) => self.counted.get(name).copied().unwrap_or(0),
        }
    }
}

impl Usage {
    /// Adds an attempt, or subtracts it. Calls don't count.
    pub(crate) fn count(&mut self, demand: &Demand, apply: fn(u64, u64) -> u64) {
        if !demand.calls_function() {
            self.all.change(&demand.resources, apply);
            let own = self.teams.entry(demand.team).or_default();
            own.change(&demand.resources, apply);
            if *own == Amounts::default() {
                self.teams.remove(&demand.team);
            }
        }
    }

    pub(crate) fn of(&self, team: TeamId, resource: Resource<'_>) -> u64 {
        self.teams.get(&team).map_or(0, |amounts| amounts.of(resource))
    }
}

impl Resources {
    /// Each resource of which it has any, with the amount.
    pub(crate) fn each(&self) -> impl Iterator<Item = (Resource<'_>, u64)> {
        let usual =
            [(Resource::Slots, self.slots.into()), (Resource::Cpu, self.cpu.0), (Resource::Memory, self.memory.0)];
        let counted = self.counted_resources.iter().map(|(name, amount)| (Resource::Counted(name), amount.into()));
        usual.into_iter().chain(counted).filter(|(_, amount)| *amount > 0)
    }

    pub(crate) fn of(&self, resource: Resource<'_>) -> u64 {
        self.each().find(|(own, _)| *own == resource).map_or(0, |(_, amount)| amount)
    }
}

impl Hot {
    /// The rank of a team for such a job, given this usage.
    pub(crate) fn rank_with(&self, account: &TeamAccount, usage: &Usage, demand: &Demand) -> TeamRank {
        let resource = self.scarcest(demand, usage);
        if resource == Resource::Slots {
            return account.rank();
        }
        // Its part of the resource, expressed in slots, so that the ranks for all resources can be compared.
        let capacity = self.nodes.capacity();
        let slots = u128::from(usage.of(demand.team, resource)) * u128::from(capacity.slots) * u128::from(SLOT_LOAD);
        let load = slots / u128::from(capacity.of(resource).max(1));
        account.rank_by(resource, u64::try_from(load).unwrap_or(u64::MAX))
    }

    /// The rank of a job's team for that job.
    pub(crate) fn rank_for(&self, demand: &Demand) -> TeamRank {
        self.rank_with(&self.account(demand.team), &self.teams.usage, demand)
    }

    /// The resource of which such a job would take the largest part of what is free. If it would take all of several, the one of
    /// which it takes the largest part of the cluster.
    pub(crate) fn scarcest<'d>(&self, demand: &'d Demand, usage: &Usage) -> Resource<'d> {
        if self.replays_before(SHARES_BY_RESOURCE)
            || demand.calls_function()
            || self.defect.is(Defect::SharesCountSlots)
        {
            return Resource::Slots;
        }
        largest(demand, |resource, needed| {
            let capacity = self.nodes.capacity().of(resource);
            (part(needed, capacity.saturating_sub(usage.all.of(resource))), part(needed, capacity))
        })
    }

    /// The sum of the shares of the teams that run jobs or have queued ones.
    pub(crate) fn active_shares(&self) -> u64 {
        let active: BTreeSet<TeamId> = self.queue.teams().chain(self.teams.usage.teams.keys().copied()).collect();
        active.into_iter().map(|team| u64::from(self.trust.teams().settings(team).share)).sum()
    }

    /// A team's share of a resource of the cluster, rounded up. `shares` is [`Self::active_shares`].
    pub(crate) fn share_of(&self, team: TeamId, resource: Resource<'_>, shares: u64) -> u64 {
        let share = u128::from(self.trust.teams().settings(team).share);
        let amount = (u128::from(self.nodes.capacity().of(resource)) * share).div_ceil(share.max(shares.into()));
        u64::try_from(amount).unwrap_or(u64::MAX)
    }

    /// Whether the team of such a job has less than its share of the resource of which the job takes the largest part. The job
    /// itself does not count, or one that is larger than the share would never start.
    pub(crate) fn is_below_share(&self, demand: &Demand, shares: u64) -> bool {
        self.dominant(demand).is_some_and(|resource| {
            self.teams.usage.of(demand.team, resource) < self.share_of(demand.team, resource, shares)
        })
    }

    /// The job of a team whose reservation holds against all other teams. There is only one, or a team could take many nodes for the
    /// little that it is below its share.
    pub(crate) fn entitled_job(&self, team: TeamId) -> Option<JobId> {
        let shares = LazyCell::new(|| self.active_shares());
        let reserving = self.nodes.reserving().filter_map(|(rank, job)| {
            let demand = &self.line_of(job)?.demand;
            (demand.team == team && self.fits_quota(demand)).then_some(PlacementRequest { job, rank, demand })
        });
        let (_, entitled) = reserving.enumerate().find(|(position, request)| {
            self.is_below_share(request.demand, *shares)
                || *position == 0 && self.was_passed_for_share(request, *shares)
        })?;
        Some(entitled.job)
    }

    /// Whether a job with a reservation goes before another job of its own team.
    pub(crate) fn goes_before(&self, reserved: &PlacementRequest<'_>, (rank, job): (Rank, JobId)) -> bool {
        // In a shared queue, age does not count. But only heads are placed, so the head of the job's own line must pass.
        let takes_turns = |(line, other): (&QueueLine, &QueueLine)| {
            self.queues.fair(line.queue_name()).is_some() && other.queue == line.queue && other != line
        };
        reserved.rank < rank
            || !self.replays_before(SHARES_BY_RESOURCE)
                && reserved.rank.class() == rank.class()
                && self.line_of(reserved.job).zip(self.line_of(job)).is_some_and(takes_turns)
    }

    /// Whether a node gets room for such a job if nothing else starts there.
    pub(crate) fn can_make_room(&self, node: NodeId, demand: &Demand) -> bool {
        let Some(node) = self.nodes.by_id(node).filter(|_| !self.replays_before(SHARES_BY_RESOURCE)) else {
            return true;
        };
        let running = node.held.values().filter_map(|job| self.jobs.get(job)?.stage.record());
        let mut ending = running.filter(|record| !record.runs_forever());
        let mut room = node.free.clone();
        while room.lack(&demand.resources).is_some() {
            let Some(record) = ending.next() else { return false };
            room = room.with(&record.demand.resources);
        }
        true
    }

    /// Whether its team would be below its share without the running jobs that have passed this one. They must not count, or the
    /// team's own backlog would keep it from starting.
    fn was_passed_for_share(&self, request: &PlacementRequest<'_>, shares: u64) -> bool {
        let team = request.demand.team;
        let Some(resource) = self.dominant(request.demand).filter(|_| !self.defect.is(Defect::OwnBacklogCounts)) else {
            return false;
        };
        let nodes = self.nodes.iter().filter(|node| !node.record.is_worker());
        let running = nodes.flat_map(|node| node.held.values()).filter_map(|job| Some((*job, self.jobs.get(job)?)));
        let ahead =
            running.filter(|(id, job)| job.line.demand.team == team && !self.goes_before(request, (job.rank, *id)));
        let mut used = ahead.map(|(_, job)| job.line.demand.resources.of(resource));
        used.try_fold(self.share_of(team, resource, shares), u64::checked_sub).is_some_and(|left| left > 0)
    }

    /// The resource of which such a job takes the largest part of the cluster. `None` if shares give it no reservation.
    fn dominant<'d>(&self, demand: &'d Demand) -> Option<Resource<'d>> {
        let counts = !self.replays_before(SHARES_BY_RESOURCE)
            && !demand.calls_function()
            && !self.defect.is(Defect::LargeJobsStarve);
        counts.then(|| largest(demand, |resource, needed| part(needed, self.nodes.capacity().of(resource))))
    }
}

impl JobRecord {
    /// Whether no job should wait for its end: it is an instance of a service, or always restarts.
    pub(crate) fn runs_forever(&self) -> bool {
        self.restart() == Restart::Always || self.instance().is_some()
    }
}

/// The resource of a job with the largest key. Of equal ones, the first.
fn largest<'d, K: Ord>(demand: &'d Demand, key: impl Fn(Resource<'d>, u64) -> K) -> Resource<'d> {
    let each = demand.resources.each();
    each.min_by_key(|(resource, needed)| Reverse(key(*resource, *needed))).map_or(Resource::Slots, |(it, _)| it)
}

/// A fraction of at most one, as a fixed-point number.
fn part(amount: u64, whole: u64) -> u128 {
    (u128::from(amount) << u64::BITS) / u128::from(whole.max(amount))
}
