//! Queues that are shared by a label. Their jobs with the same value form a group, and the groups take turns.
//!
//! Rank still decides when the queue gets a slot. This index decides which of its jobs takes it: of the most urgent
//! priority, one of the group with the fewest running slots; and among those groups, of the one that has waited longest
//! for its turn. It follows from the records of live jobs (R5). No cost grows with the number of groups, beyond a
//! tree's depth.
//!
//! A group at its limit has no position in the order, so nothing ever looks at its jobs (R111).

use std::{
    collections::{BTreeMap, BTreeSet, btree_map, btree_set},
    ops::RangeInclusive,
    sync::Arc,
};

use quorla_api::QueueLimits;

use super::{Hot, queue::Rank, queues::QueueLine, teams::put};
use crate::{
    ids::{JobId, NodeId},
    limits::{HEADS_SCANNED_MAX, STARTABLE_LOOKS_MAX},
    place::PlacementRequest,
    queues::QueueName,
    spec::{Demand, JobSpec},
    team::{FairTurn, GroupFairness},
};

/// The groups of a queue that is shared by a label, and the order in which they take turns.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct FairQueue {
    pub(crate) label: String,
    /// What each group may use. `None` if that is not limited.
    limits: Option<GroupLimits>,
    /// Only groups that use something.
    groups: BTreeMap<u64, GroupUse>,
    lines: BTreeMap<Arc<QueueLine>, Lanes>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct GroupLimits {
    attempts: u32,
    starts: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct GroupUse {
    slots: u64,
    attempts: u64,
    /// Its starts in the period of the rate. Only a group with waiting jobs has them here.
    starts: u32,
}

/// The jobs of one line. Those of one group form a lane.
#[derive(Debug, Default, PartialEq, Eq)]
struct Lanes {
    jobs: BTreeMap<(u64, Rank), LaneEntry>,
    /// One for each lane whose group has room.
    order: BTreeSet<LaneRank>,
    /// The first jobs of those lanes.
    firsts: BTreeSet<Rank>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LaneEntry {
    job: JobId,
    turn: u64,
}

/// The position of a lane, by its first job. The lowest goes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct LaneRank {
    class: u64,
    running: u64,
    turn: u64,
    rank: Rank,
    group: u64,
}

/// Takes the jobs of a shared queue in their order, as if each had started before the next one is chosen.
pub(crate) struct FairSelector<'h> {
    hot: &'h Hot,
    queue: &'h FairQueue,
    /// The lanes that may be next: the first of each line that was not looked at, and all that were.
    open: BTreeMap<LaneRank, Lane<'h>>,
    /// Lines whose jobs fit nowhere.
    closed: BTreeSet<&'h QueueLine>,
    /// The state of each group after the jobs taken so far.
    started: BTreeMap<u64, GroupTurn>,
    turn: u64,
}

#[derive(Clone, Copy)]
struct GroupTurn {
    running: u64,
    turn: u64,
    room: u64,
}

struct Lane<'h> {
    line: &'h QueueLine,
    lanes: &'h Lanes,
    job: JobId,
    /// How many slots its first job may still take. An array has one entry for many tasks.
    left: u32,
    behind: btree_map::Range<'h, (u64, Rank), LaneEntry>,
    /// The later lanes of its line, until the next one is opened.
    later: Option<btree_set::Iter<'h, LaneRank>>,
}

impl FairQueue {
    pub(super) fn join(&mut self, line: &Arc<QueueLine>, rank: Rank, job: JobId, FairTurn { group, turn }: FairTurn) {
        let running = self.running_if_open(group);
        let lanes = self.lines.entry(Arc::clone(line)).or_default();
        lanes.change(group, running, |jobs| jobs.insert((group, rank), LaneEntry { job, turn }));
    }

    pub(super) fn leave(&mut self, line: &Arc<QueueLine>, rank: Rank, group: u64) {
        let running = self.running_if_open(group);
        let lanes = self.lines.get_mut(line).expect("R5: a queued job of a shared queue stands in a lane");
        lanes.change(group, running, |jobs| jobs.remove(&(group, rank)));
        if lanes.jobs.is_empty() {
            self.lines.remove(line);
        }
    }

    /// Adds an attempt to its group, or subtracts it.
    pub(super) fn count_attempt(&mut self, line: &QueueLine, group: u64, apply: fn(u64, u64) -> u64) {
        let used = self.use_of(group);
        let slots = apply(used.slots, line.demand.resources.slots.into());
        self.set_use(group, GroupUse { slots, attempts: apply(used.attempts, 1), ..used });
    }

    /// Notes how many recent starts a group has. They are forgotten while it has no waiting job.
    pub(super) fn set_starts(&mut self, group: u64, starts: u32) {
        let starts = if self.firsts(group).next().is_some() { starts } else { 0 };
        self.set_use(group, GroupUse { starts, ..self.use_of(group) });
    }

    /// Takes time in proportion to the groups that use something, if the limits have changed.
    pub(super) fn set_limits(&mut self, limits: &QueueLimits) {
        let limits = limits.limits_each().then(|| GroupLimits {
            attempts: limits.running_each.unwrap_or(u32::MAX),
            starts: limits.rate_each.map_or(u32::MAX, |rate| rate.starts),
        });
        if limits == self.limits {
            return;
        }
        let before: Vec<_> = self.groups.keys().map(|group| (*group, self.running_if_open(*group))).collect();
        self.limits = limits;
        before.into_iter().for_each(|(group, before)| self.reorder(group, before));
    }

    /// Whether its groups have limits.
    pub(crate) const fn limits_each(&self) -> bool {
        self.limits.is_some()
    }

    /// How many more jobs of a group with waiting jobs may start now.
    pub(crate) fn room_of(&self, group: u64) -> u64 {
        self.room_after(group, self.use_of(group).starts)
    }

    /// The same for any group, which has had so many recent starts.
    pub(crate) fn room_after(&self, group: u64, starts: u32) -> u64 {
        let Some(limits) = self.limits else { return u64::MAX };
        let by_rate = u64::from(limits.starts.saturating_sub(starts));
        u64::from(limits.attempts).saturating_sub(self.attempts_of(group)).min(by_rate)
    }

    pub(crate) fn attempts_of(&self, group: u64) -> u64 {
        self.use_of(group).attempts
    }

    /// The most urgent job of a line whose group has room.
    pub(super) fn first_open(&self, line: &QueueLine) -> Option<Rank> {
        self.lines.get(line)?.firsts.first().copied()
    }

    /// How many jobs and tasks of a line the limits of their groups allow now. `None` if there are too many to count.
    pub(super) fn startable(&self, hot: &Hot, line: &QueueLine) -> Option<u64> {
        let lanes = self.lines.get(line)?;
        let mut looks = 0..STARTABLE_LOOKS_MAX;
        let mut all = 0;
        for due in &lanes.order {
            let room = self.room_of(due.group);
            let mut jobs = lanes.jobs.range(lane(due.group));
            let mut own = 0;
            while own < room
                && let Some((_, entry)) = jobs.next()
            {
                looks.next()?;
                own += u64::from(hot.multiplicity(entry.job));
            }
            all += own.min(room);
        }
        Some(all)
    }

    /// The groups that have waiting jobs, once for each job.
    pub(super) fn waiting_groups(&self) -> impl Iterator<Item = u64> {
        self.lines.values().flat_map(|lanes| lanes.jobs.keys()).map(|(group, _)| *group)
    }

    /// The first job or array of a group in each line.
    pub(crate) fn firsts(&self, group: u64) -> impl Iterator<Item = JobId> {
        self.lines.values().filter_map(move |lanes| Some(lanes.jobs.range(lane(group)).next()?.1.job))
    }

    /// The job or array that has the next turn, among the lines that are chosen.
    pub(crate) fn next_turn(&self, is_chosen: impl Fn(&Demand) -> bool) -> Option<(JobId, &Demand)> {
        let firsts = self.lines.iter().filter_map(|(line, lanes)| Some((lanes.order.first()?, line, lanes)));
        let mut firsts: Vec<_> = firsts.take(HEADS_SCANNED_MAX).collect();
        firsts.sort_unstable_by_key(|(due, ..)| **due);
        let (due, line, lanes) = firsts.into_iter().find(|(_, line, _)| is_chosen(&line.demand))?;
        Some((lanes.jobs[&(due.group, due.rank)].job, &line.demand))
    }

    /// `None` if no other group waits.
    pub(crate) fn fairness_of(&self, group: u64) -> Option<GroupFairness> {
        let firsts = || self.lines.values().flat_map(|lanes| lanes.order.iter().take(2));
        firsts().any(|due| due.group != group).then(|| GroupFairness {
            label: self.label.clone(),
            has_value: group != FairTurn::default().group,
            slots: self.use_of(group).slots,
            is_behind: firsts().min().is_some_and(|due| due.group != group),
        })
    }

    fn use_of(&self, group: u64) -> GroupUse {
        self.groups.get(&group).copied().unwrap_or_default()
    }

    /// The slots that a group takes. `None` if it is at a limit.
    fn running_if_open(&self, group: u64) -> Option<u64> {
        (self.room_of(group) > 0).then(|| self.use_of(group).slots)
    }

    fn set_use(&mut self, group: u64, used: GroupUse) {
        let before = self.running_if_open(group);
        put(&mut self.groups, group, used);
        self.reorder(group, before);
    }

    /// Moves the lanes of a group, for which [`Self::running_if_open`] was `before`.
    fn reorder(&mut self, group: u64, before: Option<u64>) {
        let running = self.running_if_open(group);
        for lanes in self.lines.values_mut().filter(|_| running != before) {
            lanes.hide(group, before);
            lanes.show(group, running);
        }
    }
}

impl Lanes {
    fn due(&self, group: u64, running: u64) -> Option<LaneRank> {
        let ((_, rank), first) = self.jobs.range(lane(group)).next()?;
        Some(LaneRank { class: rank.class(), running, turn: first.turn.max(rank.order()), rank: *rank, group })
    }

    fn change<T>(
        &mut self,
        group: u64,
        running: Option<u64>,
        change: impl FnOnce(&mut BTreeMap<(u64, Rank), LaneEntry>) -> T,
    ) {
        self.hide(group, running);
        change(&mut self.jobs);
        self.show(group, running);
    }

    fn hide(&mut self, group: u64, running: Option<u64>) {
        if let Some(due) = running.and_then(|running| self.due(group, running)) {
            self.order.remove(&due);
            self.firsts.remove(&due.rank);
        }
    }

    fn show(&mut self, group: u64, running: Option<u64>) {
        if let Some(due) = running.and_then(|running| self.due(group, running)) {
            self.order.insert(due);
            self.firsts.insert(due.rank);
        }
    }
}

impl<'h> FairSelector<'h> {
    /// `order` is that of the last submission.
    pub(crate) fn new(hot: &'h Hot, queue: &'h FairQueue, order: u64) -> Self {
        let mut turns =
            Self { hot, queue, open: BTreeMap::new(), closed: BTreeSet::new(), started: BTreeMap::new(), turn: order };
        queue.lines.iter().for_each(|(line, lanes)| turns.open_next(line, lanes, lanes.order.iter()));
        turns
    }

    /// The next job for which `place` finds a node.
    pub(crate) fn take(
        &mut self,
        mut place: impl FnMut(&PlacementRequest<'h>) -> Option<NodeId>,
    ) -> Option<(PlacementRequest<'h>, NodeId)> {
        while let Some((due, mut lane)) = self.open.pop_first() {
            if self.closed.contains(lane.line) {
                continue;
            }
            if let Some(later) = lane.later.take() {
                self.open_next(lane.line, lane.lanes, later);
            }
            let room = self.room_of(due.group);
            if room == 0 {
                continue;
            }
            // Its group may have got a slot in another line.
            if self.current(due) != due {
                self.open.insert(self.current(due), lane);
                continue;
            }
            let request = PlacementRequest { job: lane.job, rank: due.rank, demand: &lane.line.demand };
            let Some(node) = place(&request) else {
                self.closed.insert(lane.line);
                continue;
            };
            self.turn += 1;
            let running = due.running + u64::from(request.demand.resources.slots);
            self.started.insert(due.group, GroupTurn { running, turn: self.turn, room: room - 1 });
            self.advance(due, lane);
            return Some((request, node));
        }
        None
    }

    /// Whether the jobs taken so far have brought the group of this one to a limit.
    pub(crate) fn holds_back(&self, job: JobId) -> bool {
        self.queue.limits_each() && self.room_of(self.hot.fair_turn_of(job).group) == 0
    }

    /// The job with this demand that would be taken next, as far as the lanes show that were opened.
    pub(crate) fn next_with(&self, demand: &Demand) -> Option<PlacementRequest<'h>> {
        let (due, lane) =
            self.open.iter().find(|(due, lane)| lane.line.demand == *demand && self.room_of(due.group) > 0)?;
        let line = lane.line;
        Some(PlacementRequest { job: lane.job, rank: due.rank, demand: &line.demand })
    }

    fn room_of(&self, group: u64) -> u64 {
        self.started.get(&group).map_or_else(|| self.queue.room_of(group), |started| started.room)
    }

    fn current(&self, due: LaneRank) -> LaneRank {
        self.started.get(&due.group).map_or(due, |&GroupTurn { running, turn, .. }| LaneRank { running, turn, ..due })
    }

    fn advance(&mut self, mut due: LaneRank, mut lane: Lane<'h>) {
        lane.left -= 1;
        if lane.left == 0 {
            let Some(((_, rank), next)) = lane.behind.next() else { return };
            due = LaneRank { class: rank.class(), rank: *rank, ..due };
            lane.job = next.job;
            lane.left = self.hot.multiplicity(next.job);
        }
        self.open.insert(self.current(due), lane);
    }

    fn open_next(&mut self, line: &'h QueueLine, lanes: &'h Lanes, mut later: btree_set::Iter<'h, LaneRank>) {
        let Some(due) = later.next() else { return };
        let mut behind = lanes.jobs.range(lane(due.group));
        let job = behind.next().expect("R5: a lane has a job").1.job;
        self.open.insert(*due, Lane { line, lanes, job, left: self.hot.multiplicity(job), behind, later: Some(later) });
    }
}

impl Hot {
    /// The group of a new job, if its queue is shared and it has the label.
    pub(crate) fn first_turn(&self, spec: &JobSpec) -> Option<FairTurn> {
        let label = &self.queues.fair(spec.queue_name())?.label;
        let hash = blake3::hash(spec.labels.get(label)?.as_bytes());
        let group = u64::from_le_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"));
        Some(FairTurn { group, turn: 0 })
    }

    /// The position of a live job or array. A task has that of its array.
    pub(crate) fn fair_turn_of(&self, id: JobId) -> FairTurn {
        let of_array = || self.arrays.find(id.whole())?.progress.fair;
        if id.is_plain() { self.fair_turns.get(&id).copied() } else { of_array() }.unwrap_or_default()
    }

    /// Adds an attempt to the sums of its team and its group, or subtracts it.
    pub(super) fn count_attempt(&mut self, id: JobId, line: &QueueLine, apply: fn(u64, u64) -> u64) {
        self.teams.usage.count(&line.demand, apply);
        if self.queues.fair(line.queue_name()).is_some() {
            let group = self.fair_turn_of(id).group;
            self.queues.fair_mut(line.queue_name()).expect("just found").count_attempt(line, group, apply);
        }
    }

    /// The index of a queue that is about to be shared. It takes time in proportion to the jobs that the queue has.
    pub(super) fn index_fair(&self, name: QueueName<'_>, label: String) -> FairQueue {
        let mut fair = FairQueue { label, ..FairQueue::default() };
        for job in self.nodes.iter().flat_map(|node| node.held.values()) {
            if let Some(line) = self.line_of(*job).filter(|line| line.queue_name() == name) {
                fair.count_attempt(line, self.fair_turn_of(*job).group, u64::saturating_add);
            }
        }
        for line in self.queues.find(name).into_iter().flat_map(|queue| queue.lines()) {
            self.queue.waiting_in(line).for_each(|(rank, job)| fair.join(line, rank, job, self.fair_turn_of(job)));
        }
        fair
    }
}

fn lane(group: u64) -> RangeInclusive<(u64, Rank)> {
    (group, Rank::FIRST)..=(group, Rank::LAST)
}
