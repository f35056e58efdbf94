//! Adds a charge to the sums and to its jobs, and changes it there. Checks no budget.

use crate::{
    apply::transaction::Transaction,
    cost::{
        Booking, BudgetScope, Cost, CostBy, DayHead, JobSpending, Payer, Spenders, SumKey, SumLine, SumRecord, Tally,
    },
    ids::{JobId, TeamId},
    ledger::Records,
    tables::{self, HAS_COSTS, Key},
    version::BUDGETS_FOR_EACH,
};

/// A cost, as reports show it and as budgets count it.
#[derive(Clone, Copy, Default)]
pub(super) struct Amounts {
    cost: Cost,
    tally: Tally,
}

/// The amounts to subtract from each record of a booking, and the amounts to add.
#[derive(Clone, Copy)]
struct BookingChange {
    from: Amounts,
    to: Amounts,
}

impl<R: Records> Transaction<'_, R> {
    /// Adds a new charge, and notes in its booking which sums have got it. Only a charge for a paid service has `spenders`.
    pub(super) fn book(&mut self, booking: &mut Booking, amounts: Amounts, spenders: Option<&Spenders>) {
        if !self.hot().budgets.has_costs {
            self.put_key(Key::from(HAS_COSTS));
            self.hot_mut().budgets.has_costs = true;
        }
        let change = BookingChange { from: Amounts::default(), to: amounts };
        let day = booking.day;
        let team = booking.team;
        let head_key = tables::cost_sum(SumKey::head(day, team));
        let former: DayHead = self.read(&head_key).unwrap_or_default();
        let mut head = former.clone();
        for mut line in std::mem::take(&mut booking.lines) {
            let own = SumKey::of(day, team, &line.by, &line.value);
            let mut key = own;
            let mut sum: Option<SumRecord> = self.read(&tables::cost_sum(own));
            if sum.is_none() && (head.admit(&line.by) || self.has_budget(team, line.scope())) {
                sum = Some(SumRecord {
                    value: Some(line.value.clone()),
                    name: line.name.take(),
                    spenders: spenders.filter(|_| line.by == CostBy::Model).cloned(),
                    ..SumRecord::default()
                });
            } else if sum.is_none() && !head.omits(&line.by) {
                key = SumKey::shared(day, team, &line.by);
                sum = Some(self.read(&tables::cost_sum(key)).unwrap_or_default());
            }
            if let Some(mut sum) = sum {
                sum.spenders = sum.spenders.take().zip(spenders).map(|(known, new)| known.with(new));
                line.sum = Some(key);
                self.put(tables::cost_sum(key), change.of_sum(sum, &line));
            }
            let unreported = if line.sum == Some(own) { None } else { self.book_unreported(booking, &line, change) };
            booking.lines.push(line);
            booking.lines.extend(unreported);
        }
        if head != former {
            self.put(head_key, head);
        }
        for payer in &booking.payers {
            let mut spending = self.spending(payer.job).unwrap_or_default();
            spending.prepare(payer, day);
            self.put(tables::spending(payer.job), change.of_job(spending, payer, booking));
        }
    }

    /// Changes a charge in those of its records that are still kept.
    pub(super) fn rebook(&mut self, booking: &Booking, from: Amounts, to: Amounts) {
        let change = BookingChange { from, to };
        for line in &booking.lines {
            let Some(key) = line.sum.map(tables::cost_sum) else { continue };
            if let Some(sum) = self.read(&key) {
                self.put(key, change.of_sum(sum, line));
            }
        }
        for payer in &booking.payers {
            if let Some(spending) = self.spending(payer.job) {
                self.put(tables::spending(payer.job), change.of_job(spending, payer, booking));
            }
        }
    }

    /// Removes the costs and budgets of a job, task or array that is removed. These are at most five records for each, on top
    /// of the bound of R8.
    pub(crate) fn forget_spending(&mut self, team: TeamId, job: JobId) {
        if self.hot().budgets.has_costs && self.exists(&tables::spending(job)) {
            self.delete_uncounted(tables::spending(job));
        }
        self.forget_open_charge(job);
        for record in self.budgets_of(team, BudgetScope::Job(job)) {
            self.delete_uncounted(tables::budget(&record.id));
            self.hot_mut().budgets.remove(&record.id);
        }
    }

    /// R234: counts a value that has no sum in reports, if each value of its label has a budget. Returns the line for that.
    fn book_unreported(&mut self, booking: &Booking, line: &SumLine, change: BookingChange) -> Option<SumLine> {
        if self.replays_before(BUDGETS_FOR_EACH) || !self.has_budget(booking.team, line.scope()?.to_each()) {
            return None;
        }
        let key = SumKey::unreported(booking.day, booking.team, &line.by, &line.value);
        let line = SumLine { is_shown: false, sum: Some(key), ..line.clone() };
        let sum: SumRecord = self.read(&tables::cost_sum(key)).unwrap_or_default();
        self.put(tables::cost_sum(key), change.of_sum(sum, &line));
        Some(line)
    }

    fn has_budget(&self, team: TeamId, scope: Option<BudgetScope>) -> bool {
        scope.is_some_and(|scope| self.hot().budgets.of_scope(team, scope).next().is_some())
    }
}

impl Amounts {
    /// A worst-case charge that has not been refunded yet.
    pub(super) const fn open(cost: Cost) -> Self {
        Self { cost, tally: Tally { spent: cost.amount, open: cost.amount } }
    }

    /// A final cost.
    pub(super) fn settled(cost: Cost) -> Self {
        Self { cost, tally: Tally { spent: cost.amount, ..Tally::default() } }
    }
}

impl BookingChange {
    fn of_sum(self, mut sum: SumRecord, line: &SumLine) -> SumRecord {
        if line.is_shown {
            self.of_cost(&mut sum.cost);
        }
        self.of_tally(&mut sum.tally);
        sum
    }

    fn of_job(self, mut spending: JobSpending, payer: &Payer, booking: &Booking) -> JobSpending {
        self.of_cost(&mut spending.cost);
        let attempts = spending.attempts.iter_mut().filter(|attempt| Some(attempt.fence) == payer.fence);
        attempts.for_each(|attempt| self.of_cost(&mut attempt.cost));
        // R90: a refund goes to the period of its charge, and makes no room in a later one.
        let tallies = spending.tallies.iter_mut().filter(|known| known.first == known.period.first(booking.day));
        tallies.for_each(|known| self.of_tally(&mut known.tally));
        spending
    }

    fn of_cost(self, cost: &mut Cost) {
        *cost = cost.saturating_sub(self.from.cost);
        *cost += self.to.cost;
    }

    fn of_tally(self, tally: &mut Tally) {
        *tally = tally.minus(self.from.tally).plus(self.to.tally);
    }
}
