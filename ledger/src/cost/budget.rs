//! Stored budgets, the amounts spent, and the jobs that wait for them.

use serde::{Deserialize, Serialize};

use super::{
    Budget, BudgetMet, BudgetScope, CostBy, CostCommand, Day, DayHead, JobSpending, Money, OpenCharge, Period, Read,
    SumKey, SumRecord, Tally, Used, record,
};
use crate::{
    ids::{JobId, Principal, TeamId},
    ledger::Ledger,
    outcome::StopCause,
    record::{JobRecord, JobState},
    tables,
    units::Millis,
    version::BUDGETS_FOR_EACH,
};

/// Names a budget. A scope can have one for each kind of period.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct BudgetId {
    /// Its team.
    pub team: TeamId,
    /// Whose spending it limits.
    pub scope: BudgetScope,
    /// Its period.
    pub period: Period,
}

/// A budget that an administrator has set. For a job, it replaces the one with the same period that the job was submitted with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BudgetRecord {
    /// Which one it is.
    pub id: BudgetId,
    /// The budget.
    pub budget: Budget,
    /// Who set it.
    pub by: Principal,
    /// When.
    pub at: Millis,
    /// Whether that was an administrator of the cluster, so that those of the team can't change it.
    pub is_fixed: bool,
    /// See [`BudgetId::unassigned`], as of then.
    pub unassigned: Money,
    /// The first day of the last period in which it has had its event.
    pub warned: Option<Day>,
}

/// Notes that a budget for which jobs wait may have room. A refund may concern many budgets, and resumes no job itself (R8).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recheck {
    /// The budget.
    pub id: BudgetId,
    /// The sum needed by the jobs that were resumed since then.
    pub promised: Money,
    /// For each value of a label: the last budget of one value that has got this note too.
    #[serde(default)]
    pub after: Option<Box<BudgetId>>,
}

impl BudgetId {
    /// The budget of each value of its label, with the same period. `None` if its scope is no label.
    #[must_use]
    pub fn to_each(&self) -> Option<Self> {
        Some(Self { team: self.team, scope: self.scope.to_each()?, period: self.period })
    }

    /// What its scope has spent in the period that has this day.
    #[must_use]
    pub fn tally(&self, read: Read<'_>, today: Day) -> Tally {
        if let BudgetScope::Job(job) = self.scope {
            return JobSpending::read(read, job).map(|spending| spending.tally(self.period, today)).unwrap_or_default();
        }
        let keys = self.sums(today).map(|(_, key)| key).chain(self.unreported_sums(today));
        let sums = keys.filter_map(|key| record::<SumRecord>(read, &tables::cost_sum(key)));
        sums.fold(Tally::default(), |all, sum| all.plus(sum.tally))
    }

    /// The most that its scope may have spent beyond that, on days on which it got no sum of its own.
    pub(crate) fn unassigned(&self, read: Read<'_>, today: Day) -> Money {
        let missing = self.sums(today).filter(|(_, key)| read(&tables::cost_sum(*key)).is_none());
        let bounds = missing.filter_map(|(by, SumKey { day, team, .. })| {
            let head: DayHead = record(read, &tables::cost_sum(SumKey::head(day, team)))?;
            let bound = if head.omits(&by) { SumKey::total(day, team) } else { SumKey::shared(day, team, &by) };
            record::<SumRecord>(read, &tables::cost_sum(bound))
        });
        bounds.map(|sum| sum.tally.spent).sum()
    }

    /// The sums of the period so far that only budgets read. Only the value of a label has any.
    fn unreported_sums(&self, today: Day) -> Vec<SumKey> {
        let BudgetScope::Label { name, value } = &self.scope else { return Vec::new() };
        let key = SumKey::unreported(today, self.team, &CostBy::Label(name.clone()), value);
        self.period.first(today).to(today).map(|day| SumKey { day, ..key }).collect()
    }

    /// The sums of the period so far. A job has none.
    fn sums(&self, today: Day) -> impl Iterator<Item = (CostBy, SumKey)> {
        let summed = match &self.scope {
            BudgetScope::Team => Some((CostBy::Team, "")),
            BudgetScope::Token(name) => Some((CostBy::Token, name.as_str())),
            BudgetScope::Queue(name) => Some((CostBy::Queue, name.as_str())),
            BudgetScope::Label { name, value } => Some((CostBy::Label(name.clone()), value.as_str())),
            BudgetScope::Job(_) => None,
        };
        summed.into_iter().flat_map(move |(by, value)| {
            let key = SumKey::of(today, self.team, &by, value);
            self.period.first(today).to(today).map(move |day| (by.clone(), SumKey { day, ..key }))
        })
    }
}

impl BudgetRecord {
    /// See [`BudgetId::unassigned`]. From the next period on, there is nothing: a value with a budget always gets a sum.
    #[must_use]
    pub fn unassigned_on(&self, today: Day) -> Money {
        if self.id.period.first(today) <= Day::at(self.at.0) { self.unassigned } else { Money::ZERO }
    }

    /// Whether it has had its event in the period that has this day.
    #[must_use]
    pub fn has_warned(&self, today: Day) -> bool {
        self.warned == Some(self.id.period.first(today))
    }
}

impl JobRecord {
    /// The budget that it waits for, or for which its attempt is being stopped.
    #[must_use]
    pub fn awaited_budget(&self) -> Option<&BudgetMet> {
        let pauses = matches!(self.state, JobState::BackingOff { .. }) || self.stop_cause() == Some(StopCause::Wait);
        self.attempts.last().filter(|_| pauses)?.budget_met.as_deref().filter(|met| met.waits)
    }
}

impl Ledger {
    /// The budgets of a team, by scope.
    pub fn budgets(&self, team: TeamId) -> impl Iterator<Item = &BudgetRecord> {
        self.hot.budgets.of_team(team)
    }

    /// The budgets that the value of a label has because each value has them. The id of each names that value.
    #[must_use]
    pub fn budgets_from_each(&self, team: TeamId, scope: &BudgetScope) -> Vec<BudgetRecord> {
        let ids = Period::ALL.map(|period| BudgetId { team, scope: scope.clone(), period });
        let applied = |id: BudgetId| {
            let each = self.hot.budgets.inherited(&id).filter(|_| self.has_budgets_for_each())?;
            Some(BudgetRecord { id, ..each.clone() })
        };
        ids.into_iter().filter_map(applied).collect()
    }

    /// Whether a budget for each value of a label limits them (R234).
    #[must_use]
    pub const fn has_budgets_for_each(&self) -> bool {
        self.command_version() >= BUDGETS_FOR_EACH
    }

    /// The budgets of all teams.
    pub fn all_budgets(&self) -> impl Iterator<Item = &BudgetRecord> {
        self.hot.budgets.all()
    }

    /// The jobs and tasks of a team that wait for a budget.
    pub fn jobs_awaiting_budgets(&self, team: TeamId) -> impl Iterator<Item = JobId> {
        let awaited = self.hot.budgets.awaited().filter(move |(id, _)| id.team == team);
        awaited.flat_map(|(id, _)| self.hot.budgets.waiting(id)).map(|waiter| waiter.job)
    }

    /// How many jobs wait for this budget.
    #[must_use]
    pub fn budget_waiters(&self, id: &BudgetId) -> usize {
        let budgets = &self.hot.budgets;
        let of_values = budgets.awaited_values(id, None).filter(|value| budgets.inherited(value).is_some());
        budgets.waiting(id).len() + of_values.map(|value| budgets.waiting(value).len()).sum::<usize>()
    }

    /// Each budget for which jobs wait, with their number.
    pub fn awaited_budgets(&self) -> impl Iterator<Item = (&BudgetId, usize)> {
        self.hot.budgets.awaited()
    }

    /// Budgets for which jobs wait, and which may have room.
    pub fn budgets_to_recheck(&self) -> impl Iterator<Item = &BudgetId> {
        self.hot.budgets.rechecks.iter()
    }

    /// The commands that turn the open charges of ended jobs into estimates. Their nodes have died before the refund.
    pub fn lost_refunds(&self) -> impl Iterator<Item = CostCommand> {
        let budgets = &self.hot.budgets;
        let charges = budgets.lost_charges.iter().filter_map(move |job| budgets.open_charges.get(job));
        charges.map(|&OpenCharge { attempt, number }| CostCommand::Refund { attempt, number, used: Used::Unknown })
    }

    /// Whether any cost was ever recorded.
    #[must_use]
    pub const fn has_costs(&self) -> bool {
        self.hot.budgets.has_costs
    }
}
