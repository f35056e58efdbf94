//! Budgets, and the jobs that wait for them. What is spent is only in the tables.

use std::collections::{BTreeMap, BTreeSet, btree_set};
use std::ops::Bound;

use crate::{
    cost::{BudgetId, BudgetRecord, BudgetScope, Money, OpenCharge, Period},
    ids::{JobId, TeamId},
    record::JobRecord,
};

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Budgets {
    records: BTreeMap<BudgetId, BudgetRecord>,
    waiters: BTreeMap<BudgetId, BTreeSet<BudgetWaiter>>,
    awaited: BTreeMap<JobId, (BudgetId, BudgetWaiter)>,
    /// Those that have a [`crate::cost::Recheck`].
    pub(crate) rechecks: BTreeSet<BudgetId>,
    pub(crate) open_charges: BTreeMap<JobId, OpenCharge>,
    /// The jobs among those that have ended.
    pub(crate) lost_charges: BTreeSet<JobId>,
    /// Whether any cost was ever recorded. Until then, the removal of a job does not look for its costs.
    pub(crate) has_costs: bool,
}

/// A job that waits. Those that need less come first, so that the search for those that fit stops early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BudgetWaiter {
    pub(crate) needs: Money,
    pub(crate) job: JobId,
}

impl Budgets {
    pub(crate) fn find(&self, id: &BudgetId) -> Option<&BudgetRecord> {
        self.records.get(id)
    }

    /// R234: the budget of each value of a label, if it applies to this value, which has none of its own.
    pub(crate) fn inherited(&self, id: &BudgetId) -> Option<&BudgetRecord> {
        self.find(&id.to_each()?).filter(|_| self.find(id).is_none())
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &BudgetRecord> {
        self.records.values()
    }

    pub(crate) fn of_team(&self, team: TeamId) -> impl Iterator<Item = &BudgetRecord> {
        self.starting_at(team, BudgetScope::Team).take_while(move |record| record.id.team == team)
    }

    pub(crate) fn of_scope(&self, team: TeamId, scope: BudgetScope) -> impl Iterator<Item = &BudgetRecord> {
        self.starting_at(team, scope.clone())
            .take_while(move |record| record.id.team == team && record.id.scope == scope)
    }

    pub(crate) fn put(&mut self, record: BudgetRecord) {
        self.records.insert(record.id.clone(), record);
    }

    pub(crate) fn remove(&mut self, id: &BudgetId) {
        self.records.remove(id);
    }

    pub(crate) fn waiting(&self, id: &BudgetId) -> btree_set::Iter<'_, BudgetWaiter> {
        self.waiters.get(id).map(BTreeSet::iter).unwrap_or_default()
    }

    pub(crate) fn awaited(&self) -> impl Iterator<Item = (&BudgetId, usize)> {
        self.waiters.iter().map(|(id, waiters)| (id, waiters.len()))
    }

    /// If `each` is for each value of a label: the budgets of single values for which jobs wait, after the given one.
    pub(crate) fn awaited_values(&self, each: &BudgetId, after: Option<&BudgetId>) -> impl Iterator<Item = &BudgetId> {
        let name = match &each.scope {
            BudgetScope::Label { name, .. } if each.scope.is_each() => Some(name.clone()),
            _ => None,
        };
        let lowest = |name| BudgetId {
            team: each.team,
            scope: BudgetScope::Label { name, value: String::new() },
            period: Period::Day,
        };
        let start = name.map(|name| after.cloned().map_or_else(|| Bound::Included(lowest(name)), Bound::Excluded));
        let ids =
            start.into_iter().flat_map(move |start| self.waiters.range((start, Bound::Unbounded)).map(|(id, _)| id));
        let of_label =
            ids.take_while(move |id| id.team == each.team && id.scope.to_each().as_ref() == Some(&each.scope));
        of_label.filter(move |id| id.period == each.period && !id.scope.is_each())
    }

    /// Indexes a live job, if it waits for a budget.
    pub(super) fn put_job(&mut self, record: &JobRecord) {
        let Some(met) = record.awaited_budget() else { return };
        let id = BudgetId { team: record.team(), scope: met.scope.clone(), period: met.budget.period };
        let waiter = BudgetWaiter { needs: met.needs.unwrap_or_default(), job: record.id };
        self.waiters.entry(id.clone()).or_default().insert(waiter);
        self.awaited.insert(record.id, (id, waiter));
    }

    pub(super) fn remove_job(&mut self, job: JobId) {
        let Some((id, waiter)) = self.awaited.remove(&job) else { return };
        let waiters = self.waiters.get_mut(&id).expect("R5: a job that waits is known to its budget");
        waiters.remove(&waiter);
        if waiters.is_empty() {
            self.waiters.remove(&id);
        }
    }

    fn starting_at(&self, team: TeamId, scope: BudgetScope) -> impl Iterator<Item = &BudgetRecord> {
        self.records.range(BudgetId { team, scope, period: Period::Day }..).map(|(_, record)| record)
    }
}
