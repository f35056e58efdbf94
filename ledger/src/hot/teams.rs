//! What each team uses, and which team gets the next free slot.
//!
//! Slots, CPU, memory and GPUs are summed over the attempts on nodes, never stored (R5). Calls don't count: they run on their
//! team's own workers.

use std::collections::BTreeMap;

use quorla_api::GPU;
use smallvec::SmallVec;

use super::{Hot, queue::LineHead, shares::Usage};
use crate::{
    defect::Defect,
    files::{SetCount, SetTeams},
    ids::{JobId, Principal, TeamId, TokenId},
    limits::{HEADS_SCANNED_MAX, TEAM_PART_FACTOR},
    place::PlacementRequest,
    record::JobRecord,
    spec::Demand,
    team::{Resource, TeamQuota, TeamQuotas, TeamRefusal, TeamSettings, TeamTally, TeamUsage, Turn, TurnEnds},
    units::Bytes,
    version::SHARES_BY_RESOURCE,
};

/// What one slot adds to the load of a team with the share 1.
pub(super) const SLOT_LOAD: u64 = 1_000_000;
/// The quotas that running attempts use.
const RUNNING: [TeamQuota; 4] = [TeamQuota::Slots, TeamQuota::Cpu, TeamQuota::Memory, TeamQuota::Gpus];

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct TeamSums {
    pub(crate) usage: Usage,
    tallies: BTreeMap<TeamId, TeamTally>,
    /// The bytes of each live job that is not of `default`, and their sums.
    job_bytes: BTreeMap<JobId, u64>,
    live_bytes: BTreeMap<TeamId, u64>,
    /// The sets of each team but `default`.
    files: BTreeMap<TeamId, SetCount>,
    /// The sets that `default` does not have.
    files_of_others: SetCount,
}

/// A team as placement sees it. It is a copy, so the planner can count in it what it plans.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TeamAccount {
    team: TeamId,
    share: u64,
    quotas: TeamQuotas,
    pub(crate) used: TeamUsage,
    pub(crate) turn: Turn,
    pub(crate) turn_ends: TurnEnds,
}

/// The team with the lowest value gets the next free slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TeamRank {
    /// What it has of a resource, divided by its share.
    load: u64,
    /// Without this, the same team would win each time that the only slot of a cluster becomes free.
    turn: u64,
    team: TeamId,
}

impl TeamSums {
    pub(crate) fn running(&self, team: TeamId) -> TeamUsage {
        TeamUsage {
            slots: self.usage.of(team, Resource::Slots),
            cpu_milli: self.usage.of(team, Resource::Cpu),
            memory_bytes: self.usage.of(team, Resource::Memory),
            gpus: self.usage.of(team, Resource::Counted(GPU)),
            ..TeamUsage::default()
        }
    }

    pub(super) fn put_job(&mut self, record: &JobRecord) {
        if !record.team().is_default() && record.kept_bytes.0 > 0 {
            self.job_bytes.insert(record.id, record.kept_bytes.0);
            *self.live_bytes.entry(record.team()).or_default() += record.kept_bytes.0;
        }
    }

    pub(super) fn remove_job(&mut self, job: JobId, team: TeamId) {
        if let Some(bytes) = self.job_bytes.remove(&job) {
            let left = self.live_bytes[&team] - bytes;
            put(&mut self.live_bytes, team, left);
        }
    }

    pub(crate) fn tally(&self, team: TeamId) -> TeamTally {
        self.tallies.get(&team).copied().unwrap_or(TeamTally { team, ..TeamTally::default() })
    }

    pub(crate) fn put_tally(&mut self, tally: TeamTally) {
        self.tallies.insert(tally.team, tally);
    }

    pub(crate) fn remove_tally(&mut self, team: TeamId) {
        self.tallies.remove(&team);
    }

    /// A team's part of a sum of the cluster.
    pub(crate) fn part_of(&self, team: TeamId, all: u64, part: fn(&TeamTally) -> u64) -> u64 {
        if team.is_default() {
            all.saturating_sub(self.tallies.values().map(part).sum())
        } else {
            part(&self.tally(team))
        }
    }

    /// The current virtual time of turns.
    pub(crate) fn clock(&self) -> u64 {
        self.tallies.values().map(|tally| tally.turn.start).max().unwrap_or(0)
    }

    /// Adds a set to the sums of its teams, or subtracts it.
    pub(crate) fn count_set(&mut self, set: &SetTeams, apply: fn(u64, u64) -> u64) {
        let Some(bytes) = set.bytes else { return };
        let counted = |sum: SetCount| SetCount { sets: apply(sum.sets, 1), bytes: Bytes(apply(sum.bytes.0, bytes.0)) };
        for team in set.teams.iter().filter(|team| !team.is_default()) {
            let sum = counted(self.files.get(team).copied().unwrap_or_default());
            put(&mut self.files, *team, sum);
        }
        if !set.teams.contains(&TeamId::DEFAULT) {
            self.files_of_others = counted(self.files_of_others);
        }
    }

    /// The sets of a team, given those of the cluster.
    pub(crate) fn files_of(&self, team: TeamId, all: SetCount) -> SetCount {
        if !team.is_default() {
            return self.files.get(&team).copied().unwrap_or_default();
        }
        // The caller may have read the sum at another index.
        let SetCount { sets, bytes } = self.files_of_others;
        SetCount { sets: all.sets.saturating_sub(sets), bytes: Bytes(all.bytes.0.saturating_sub(bytes.0)) }
    }
}

impl TeamAccount {
    /// The account of a team that runs nothing.
    pub(crate) fn idle(team: TeamId, settings: &TeamSettings) -> Self {
        Self {
            team,
            share: settings.share.into(),
            quotas: settings.quotas,
            used: TeamUsage::default(),
            turn: Turn::default(),
            turn_ends: TurnEnds::default(),
        }
    }

    pub(crate) const fn rank(&self) -> TeamRank {
        TeamRank { load: self.load_with(0), turn: self.turn.end, team: self.team }
    }

    /// Its rank for a resource, of which it has so much.
    pub(super) const fn rank_by(&self, resource: Resource<'_>, load: u64) -> TeamRank {
        let turn = match resource {
            Resource::Slots => self.turn.end,
            Resource::Cpu => self.turn_ends.cpu,
            Resource::Memory => self.turn_ends.memory,
            Resource::Counted(_) => self.turn_ends.counted,
        };
        TeamRank { load: load / self.share, turn, team: self.team }
    }

    /// Its load if it had so many more slots.
    pub(crate) const fn load_with(&self, slots: u64) -> u64 {
        (self.used.slots + slots) * SLOT_LOAD / self.share
    }

    /// The first quota that has too little left for such a job.
    pub(crate) fn lack(&self, demand: &Demand) -> Option<TeamQuota> {
        if self.quotas == TeamQuotas::default() || demand.calls_function() {
            return None;
        }
        let needs = needs(demand);
        let is_short = |quota, max| needs.of(quota) > 0 && self.used.of(quota).saturating_add(needs.of(quota)) > max;
        RUNNING.into_iter().find(|quota| self.quotas.of(*quota).is_some_and(|max| is_short(*quota, max)))
    }

    /// Counts the start of such a job. `clock` is the virtual time of all teams.
    pub(crate) fn start(&mut self, demand: &Demand, clock: &mut u64) {
        if !demand.calls_function() {
            self.used = changed(self.used, demand, u64::saturating_add);
            *clock = self.turn.end.max(*clock);
            let length = u64::from(demand.resources.slots) * SLOT_LOAD / self.share;
            self.turn = Turn { start: *clock, end: clock.saturating_add(length) };
            for (resource, _) in demand.resources.each() {
                match resource {
                    Resource::Slots => {}
                    Resource::Cpu => self.turn_ends.cpu = self.turn.end,
                    Resource::Memory => self.turn_ends.memory = self.turn.end,
                    Resource::Counted(_) => self.turn_ends.counted = self.turn.end,
                }
            }
        }
    }
}

impl Hot {
    pub(crate) fn account(&self, team: TeamId) -> TeamAccount {
        let idle = TeamAccount::idle(team, self.trust.teams().settings(team));
        let TeamTally { turn, turn_ends, .. } = self.teams.tally(team);
        TeamAccount { used: self.teams.running(team), turn, turn_ends, ..idle }
    }

    /// Whether the quotas of its team let such a job start now.
    pub(crate) fn fits_quota(&self, demand: &Demand) -> bool {
        self.trust.teams().settings(demand.team).quotas == TeamQuotas::default()
            || self.account(demand.team).lack(demand).is_none()
    }

    /// Whether such a job lacks only a free slot.
    pub(crate) fn could_start(&self, demand: &Demand) -> bool {
        self.fits_quota(demand) && self.places().any(|place| place.could_take(demand))
    }

    /// The teams with queued jobs, in the order in which they get slots, if nothing else is scarce.
    pub(crate) fn teams_due(&self) -> SmallVec<TeamId, 4> {
        let mut teams: SmallVec<TeamId, 4> = self.queue.teams().collect();
        if !self.defect.is(Defect::SharesIgnored) {
            teams.sort_by_cached_key(|team| self.account(*team).rank());
        }
        teams
    }

    /// The head of each line in scheduling order: by the order of their teams, then by rank.
    pub(crate) fn heads(&self) -> impl Iterator<Item = LineHead<'_>> {
        self.teams_due().into_iter().flat_map(|team| self.queue.heads_of(team))
    }

    /// The heads that are ahead of this job: those of other teams, and those of its own.
    pub(crate) fn heads_before(
        &self,
        request: &PlacementRequest<'_>,
    ) -> (impl Iterator<Item = LineHead<'_>> + use<'_>, impl Iterator<Item = LineHead<'_>> + use<'_>) {
        let PlacementRequest { rank, demand, .. } = *request;
        let own = self.queue.heads_of(demand.team).take_while(move |head| head.rank < rank);
        (self.heads_of_others(demand).filter_map(|(head, is_ahead)| is_ahead.then_some(head)), own)
    }

    /// The first heads of each other team that competes with such a job, and whether each is ahead of it. There is one head more
    /// for each team than a caller scans, so that the caller can tell whether it has seen all.
    pub(crate) fn heads_of_others(&self, demand: &Demand) -> impl Iterator<Item = (LineHead<'_>, bool)> + use<'_> {
        let own = (self.trust.teams().are_used() && !demand.calls_function()).then(|| self.rank_for(demand));
        let mut others = if own.is_some() { self.teams_due() } else { SmallVec::new() };
        others.retain(|team| *team != demand.team);
        if self.replays_before(SHARES_BY_RESOURCE) {
            others.retain(|team| Some(self.account(*team).rank()) < own);
        }
        let heads = others.into_iter().flat_map(move |team| self.queue.heads_of(team).take(HEADS_SCANNED_MAX + 1));
        heads.map(move |head| (head, Some(self.rank_for(head.demand)) < own))
    }

    /// The team to which a principal's token is confined.
    pub(crate) fn team_of_token(&self, principal: Principal) -> Option<TeamId> {
        self.trust.tokens().find(TokenId(principal.0))?.team
    }

    /// Keeps one team from using up a bound that all teams share. `all` of `max` are in use; `own` is only asked if few are left.
    ///
    /// A team may have [`TEAM_PART_FACTOR`] times as much as is still free (Choudhury, Hahne: "Dynamic queue length thresholds for
    /// shared-memory packet switches", 1998). So there is room for a team that has little, without a fixed part for each.
    pub(crate) fn check_part(
        &self,
        what: &str,
        all: u64,
        max: u64,
        own: impl FnOnce() -> u64,
    ) -> Result<(), TeamRefusal> {
        let allowed = max.saturating_sub(all).saturating_mul(TEAM_PART_FACTOR);
        if all < allowed || !self.trust.teams().are_used() || own() < allowed {
            return Ok(());
        }
        Err(TeamRefusal::RestIsForOthers { what: what.to_owned() })
    }

    /// A team's part of the live jobs, and of the tasks that have started.
    pub(crate) fn jobs_of(&self, team: TeamId) -> u64 {
        let arrays = self.arrays.iter().filter(|array| array.record.team() == team);
        self.queues.counts_of(team).all() - arrays.map(|array| u64::from(array.progress.counts.waiting)).sum::<u64>()
    }

    /// A team's part of these bytes of all live jobs. Those of ended steps count for `default`.
    pub(crate) fn live_bytes_of(&self, team: TeamId, all: u64) -> u64 {
        let counts = |other: TeamId| if team.is_default() { !other.is_default() } else { other == team };
        let jobs = self.teams.live_bytes.iter().map(|(team, bytes)| (*team, *bytes));
        let arrays = self.arrays.iter().map(|array| (array.record.team(), array.progress.kept_bytes.0));
        let uploads = self.arrays.uploads().values().map(|upload| (upload.team, upload.bytes.0));
        let sum = jobs.chain(arrays).chain(uploads).filter(|(team, _)| counts(*team)).map(|(_, bytes)| bytes).sum();
        if team.is_default() { all.saturating_sub(sum) } else { sum }
    }
}

/// What an attempt on a node adds to the usage of its team.
pub(crate) fn needs(demand: &Demand) -> TeamUsage {
    changed(TeamUsage::default(), demand, u64::saturating_add)
}

fn changed(used: TeamUsage, demand: &Demand, apply: fn(u64, u64) -> u64) -> TeamUsage {
    let resources = &demand.resources;
    TeamUsage {
        slots: apply(used.slots, resources.slots.into()),
        cpu_milli: apply(used.cpu_milli, resources.cpu.0),
        memory_bytes: apply(used.memory_bytes, resources.memory.0),
        gpus: apply(used.gpus, resources.counted_resources.of(GPU).into()),
        ..used
    }
}

/// R5: a rebuild has no sums of zero.
pub(super) fn put<K: Ord, V: Default + PartialEq>(sums: &mut BTreeMap<K, V>, key: K, sum: V) {
    if sum == V::default() {
        sums.remove(&key);
    } else {
        sums.insert(key, sum);
    }
}
