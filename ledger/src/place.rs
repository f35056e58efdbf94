//! Chooses the node or worker for a job. The fast path, the refill, the planner and `why_waiting` share one function
//! (R19).
//!
//! A worker takes only calls of functions, and a node takes only other jobs. A worker takes only calls of its own team,
//! and a node takes jobs of teams only if it can isolate them (R77). Among the nodes that can take a job, the one with
//! the most left afterwards wins, summed over CPU, memory and slots as shares of its capacity. On a tie, the one with
//! the fewest labels wins, so that labelled nodes stay free for jobs that ask for them.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap},
};

use quorla_api::limits::{ONE_TEAM_LABEL, SANDBOX_LABEL, TEAMS_LABEL};

use crate::{
    defect::Defect,
    disk::DiskLevel,
    hot::{Hot, nodes::HotNode, queue::Rank},
    ids::{JobId, NodeId, TeamId},
    record::NodeRecord,
    reply::Rejection,
    spec::{Constraint, Demand, Lack, Resources},
    team::Resource,
    version::{NODES_OF_ONE_TEAM, SHARES_BY_RESOURCE},
};

/// A request to place a job.
#[derive(Clone, Copy)]
pub(crate) struct PlacementRequest<'j> {
    pub(crate) job: JobId,
    pub(crate) rank: Rank,
    pub(crate) demand: &'j Demand,
}

/// A node or worker with what it would have left.
#[derive(Clone)]
pub(crate) struct Candidate<'n> {
    pub(crate) record: &'n NodeRecord,
    pub(crate) labels: &'n BTreeMap<String, String>,
    pub(crate) free: Resources,
    pub(crate) reserved: Option<(Rank, JobId)>,
    /// Whether a plan gives it a suspect.
    pub(crate) gets_suspect: bool,
    hot: &'n Hot,
}

/// The nodes or workers for one demand, in the order in which [`place`] would choose them. It makes repeated choices
/// cheap, as long as free resources only shrink.
pub(crate) struct Ranking(BinaryHeap<Reverse<Preference>>);

/// The lowest value is chosen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Preference {
    leftover: Reverse<(Reverse<usize>, u64)>,
    labels: usize,
    node: NodeId,
}

impl Hot {
    /// All nodes and workers, by id.
    pub(crate) fn places(&self) -> impl Iterator<Item = Candidate<'_>> {
        self.nodes.iter().map(|node| Candidate::of(node, self))
    }

    pub(crate) fn place(&self, id: NodeId) -> Option<Candidate<'_>> {
        self.nodes.by_id(id).map(|node| Candidate::of(node, self))
    }

    /// R107: whether this live call, or the next task of this array, may be what kills workers.
    pub(crate) fn is_suspect(&self, request: &PlacementRequest<'_>) -> bool {
        let next_task = || self.arrays.find(request.job)?.requeued.first();
        request.demand.is_suspect || request.job.is_array() && next_task().is_some_and(|task| self.is_marked(*task))
    }

    fn is_marked(&self, job: JobId) -> bool {
        self.jobs.get(&job).is_some_and(|job| job.line.demand.is_suspect)
    }
}

impl<'n> Candidate<'n> {
    fn of(node: &'n HotNode, hot: &'n Hot) -> Self {
        let HotNode { record, labels, free, reserved, .. } = node;
        Self { record, labels, free: free.clone(), reserved: *reserved, gets_suspect: false, hot }
    }

    /// Whether it is of the kind that such jobs run on.
    pub(crate) fn is_for(&self, demand: &Demand) -> bool {
        if !self.record.is_worker() {
            return !demand.calls_function();
        }
        let team = if demand.is_model_request() { TeamId::DEFAULT } else { demand.team };
        demand.calls_function() && (self.record.team == team || self.hot.defect.is(Defect::TeamsShareAllPlaces))
    }

    /// Why this node or worker, which is of the right kind, can't take the job now. `None` if it can.
    pub(crate) fn reject(&self, request: &PlacementRequest<'_>) -> Option<Rejection> {
        self.obstacle(request).map(Rejection::from)
    }

    /// Whether it can take the job now. Asked for each node while planning, so nothing is allocated for the answer.
    pub(crate) fn takes(&self, request: &PlacementRequest<'_>) -> bool {
        self.is_for(request.demand) && self.has_room_for(request.demand) && self.obstacle(request).is_none()
    }

    /// Whether it could take such a job when idle.
    pub(crate) fn could_take(&self, demand: &Demand) -> bool {
        self.is_for(demand) && self.lasting_obstacle(demand).is_none()
    }

    /// Whether it could take such a job now, if it were not reserved.
    pub(crate) fn is_free_for(&self, demand: &Demand) -> bool {
        self.has_room_for(demand) && self.could_take(demand)
    }

    /// Whether it could take such a job once the attempts have ended that do end.
    pub(crate) fn is_worth_reserving(&self, demand: &Demand) -> bool {
        self.could_take(demand) && self.hot.can_make_room(self.record.id, demand)
    }

    /// Whether it has what such a job needs, whatever state it is in.
    pub(crate) fn suits(&self, demand: &Demand) -> bool {
        self.has_files_of(demand)
            && self.obstacle_for_team(demand).is_none()
            && demand.unmet(self.labels).is_none()
            && self.record.capacity.lack(&demand.resources).is_none()
    }

    /// Whether the resources of such a job are free. Most nodes of a busy cluster fail this, so it is checked first.
    fn has_room_for(&self, demand: &Demand) -> bool {
        self.free.slots >= demand.resources.slots && self.free.lack(&demand.resources).is_none()
    }

    /// It must have room for the demand.
    fn preference(&self, demand: &Demand) -> Preference {
        let leftover = Reverse(self.free.leftover(&demand.resources, &self.record.capacity));
        Preference { leftover, labels: self.labels.len(), node: self.record.id }
    }

    fn has_suspect(&self) -> bool {
        let holds_one = |node: &HotNode| node.held.values().any(|job| self.hot.is_marked(*job));
        self.gets_suspect || self.hot.nodes.by_id(self.record.id).is_some_and(holds_one)
    }

    fn has_files_of(&self, demand: &Demand) -> bool {
        demand.node.is_none_or(|node| node == self.record.id)
    }

    fn obstacle_for_team(&self, demand: &Demand) -> Option<Obstacle<'n>> {
        if self.record.is_worker() || self.hot.defect.is(Defect::TeamsShareAllPlaces) {
            return None;
        }
        let separates = || [TEAMS_LABEL, SANDBOX_LABEL].iter().any(|label| self.labels.contains_key(*label));
        let serves_one = || self.labels.contains_key(ONE_TEAM_LABEL) && !self.hot.replays_before(NODES_OF_ONE_TEAM);
        if !demand.team.is_default() && (!separates() || serves_one()) {
            return Some(Obstacle::TeamsAreNotSeparated);
        }
        let bound = &self.hot.trust.teams().settings(demand.team).nodes;
        bound.iter().find(|constraint| !constraint.holds(self.labels)).map(Obstacle::TeamIsBound)
    }

    /// Whether the job that has reserved this node keeps another job off it (R109).
    fn is_kept_from(&self, (rank, job): (Rank, JobId), request: &PlacementRequest<'_>) -> bool {
        let hot = self.hot;
        let Some(line) = hot.line_of(job).filter(|_| job != request.job) else { return false };
        let demand = &line.demand;
        let is_current = !hot.replays_before(SHARES_BY_RESOURCE);
        if !hot.fits_quota(demand) || is_current && self.has_spare_room(demand, request.demand) {
            return false;
        }
        if demand.team == request.demand.team {
            hot.goes_before(&PlacementRequest { job, rank, demand }, (request.rank, request.job))
        } else {
            // The job counts with the largest part of the node that it takes.
            let slots = self.record.capacity.slots_blocked_by(&demand.resources);
            hot.account(demand.team).load_with(slots) <= hot.account(request.demand.team).load_with(0)
                || is_current && hot.entitled_job(demand.team) == Some(job)
        }
    }

    /// Whether `other` can start here, and leaves enough of each resource that it takes for the job that has reserved this node.
    fn has_spare_room(&self, reserved: &Demand, other: &Demand) -> bool {
        let is_spare = |(resource, needed): (Resource<'_>, u64)| {
            self.free.of(resource) >= needed.saturating_add(reserved.resources.of(resource))
        };
        other.resources.each().all(is_spare)
    }

    fn obstacle<'w>(&'w self, request: &PlacementRequest<'w>) -> Option<Obstacle<'w>> {
        if let Some(obstacle) = self.lasting_obstacle(request.demand) {
            return Some(obstacle);
        }
        if let Some((_, by)) = self.reserved.filter(|reserved| self.is_kept_from(*reserved, request)) {
            return Some(Obstacle::Reserved { by });
        }
        // R107
        if self.record.is_worker() && self.hot.is_suspect(request) && self.has_suspect() {
            return Some(Obstacle::RunsSuspect);
        }
        self.free.lack(&request.demand.resources).map(Obstacle::TooBusy)
    }

    fn lasting_obstacle<'w>(&'w self, demand: &'w Demand) -> Option<Obstacle<'w>> {
        if self.hot.takeover.is_some() {
            return Some(Obstacle::TakenOver);
        }
        if !self.record.up {
            return Some(Obstacle::Down);
        }
        if self.record.drain.is_some() || self.record.retiring || self.hot.is_withdrawn(self.record) {
            return Some(Obstacle::Draining);
        }
        if self.record.disk != DiskLevel::Fine {
            return Some(Obstacle::DiskIsLow);
        }
        if !self.has_files_of(demand) {
            return Some(Obstacle::OtherFiles);
        }
        if let Some(obstacle) = self.obstacle_for_team(demand) {
            return Some(obstacle);
        }
        if !self.record.has_code_for(demand) {
            return Some(Obstacle::OtherCode);
        }
        if let Some(unmet) = demand.unmet(self.labels) {
            return Some(Obstacle::LabelsDiffer { label: &unmet.label });
        }
        self.record.capacity.lack(&demand.resources).map(Obstacle::TooSmall)
    }
}

/// A rejection that borrows what it names.
enum Obstacle<'w> {
    TakenOver,
    Down,
    Draining,
    LabelsDiffer { label: &'w str },
    TooSmall(Lack),
    TooBusy(Lack),
    Reserved { by: JobId },
    DiskIsLow,
    OtherFiles,
    OtherCode,
    TeamsAreNotSeparated,
    TeamIsBound(&'w Constraint),
    RunsSuspect,
}

impl From<Obstacle<'_>> for Rejection {
    fn from(obstacle: Obstacle<'_>) -> Self {
        match obstacle {
            Obstacle::TakenOver => Self::TakenOver,
            Obstacle::Down => Self::NodeIsDown,
            Obstacle::Draining => Self::NodeIsDraining,
            Obstacle::LabelsDiffer { label } => Self::LabelsDiffer { label: label.to_owned() },
            Obstacle::TooSmall(lack) => Self::TooSmall(lack),
            Obstacle::TooBusy(lack) => Self::TooBusy(lack),
            Obstacle::Reserved { by } => Self::Reserved { by },
            Obstacle::DiskIsLow => Self::DiskIsLow,
            Obstacle::OtherFiles => Self::OtherFiles,
            Obstacle::OtherCode => Self::OtherCode,
            Obstacle::RunsSuspect => Self::RunsSuspect,
            Obstacle::TeamsAreNotSeparated => Self::TeamsAreNotSeparated,
            Obstacle::TeamIsBound(constraint) => Self::TeamIsBound { constraint: constraint.to_string() },
        }
    }
}

/// Of the nodes that can take the job, the one with the most left relative to its size. Most jobs don't declare their
/// CPU, so packing them on one node would slow them down while other nodes idle. If a large job then finds no room, it
/// gets room by reserving a node.
pub(crate) fn place<'n>(
    request: &PlacementRequest<'_>,
    candidates: impl Iterator<Item = Candidate<'n>>,
) -> Option<NodeId> {
    let takers = candidates.filter(|candidate| candidate.takes(request));
    takers.map(|candidate| candidate.preference(request.demand)).min().map(|best| best.node)
}

impl Ranking {
    pub(crate) fn new(demand: &Demand, places: &BTreeMap<NodeId, Candidate<'_>>) -> Self {
        let open = places.values().filter(|place| place.is_free_for(demand));
        Self(open.map(|place| Reverse(place.preference(demand))).collect())
    }

    /// What [`place`] answers for a job with the demand of this ranking.
    pub(crate) fn best(
        &mut self,
        request: &PlacementRequest<'_>,
        places: &BTreeMap<NodeId, Candidate<'_>>,
    ) -> Option<NodeId> {
        let mut chosen = None;
        let mut kept = Vec::new();
        while chosen.is_none()
            && let Some(Reverse(known)) = self.0.pop()
        {
            let place = &places[&known.node];
            if !place.has_room_for(request.demand) {
                continue;
            }
            // It can only have become worse. So the first one that is unchanged is the best.
            let current = place.preference(request.demand);
            if current == known {
                // If it is reserved, it may still take another job with this demand.
                kept.push(Reverse(known));
                chosen = place.takes(request).then_some(known.node);
            } else {
                self.0.push(Reverse(current));
            }
        }
        self.0.extend(kept);
        chosen
    }
}

/// The node to reserve for a job that was overtaken too often: the one that lacks the least of what it needs.
pub(crate) fn reserve<'n>(demand: &Demand, candidates: impl Iterator<Item = Candidate<'n>>) -> Option<NodeId> {
    let share = &demand.resources;
    candidates
        .filter(|candidate| candidate.reserved.is_none() && candidate.is_worth_reserving(demand))
        .min_by_key(|candidate| {
            let free = &candidate.free;
            (free.missing(share), Reverse(free.slots), candidate.record.id)
        })
        .map(|candidate| candidate.record.id)
}
