//! Sets and removes budgets, finds those that apply to a charge, and publishes their events.

use std::iter::successors;

use quorla_api::limits::{BUDGET_WARNING_PERCENT, BUDGETS_MAX};

use super::DONE;
use crate::{
    apply::{
        Outcome,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    codec,
    command::Request,
    cost::{
        Booking, Budget, BudgetId, BudgetRecord, BudgetScope, BudgetWarning, CostRefusal, JobSpending, Money, Period,
        SumLine, Tally,
    },
    definition::ClusterEvent,
    event::Event,
    ids::{JobId, TeamId, TokenId},
    ledger::Records,
    reply::Refusal,
    tables,
    team::SWEPT_KEYS_MAX,
    version::BUDGETS_FOR_EACH,
};

/// The most retries that one command follows to find the latest.
const RETRIES_FOLLOWED_MAX: usize = 256;

/// The job whose spending a retry continues.
#[derive(Clone, Copy)]
pub(crate) struct RetriedSpending {
    pub(crate) of: JobId,
    /// Whether the retry has a budget of its own.
    pub(crate) has_budget: bool,
    /// Whether that replaces the budgets of the job.
    pub(crate) is_new_budget: bool,
}

/// A budget that applies to a charge.
pub(super) struct ApplicableBudget {
    pub(super) id: BudgetId,
    pub(super) budget: Budget,
}

impl<R: Records> Transaction<'_, R> {
    pub(super) fn set_budget(&mut self, request: &Request, scope: BudgetScope, budget: Budget) -> Outcome {
        let digest = request::digest("set budget", &codec::encode(&(&scope, budget)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        if let BudgetScope::Job(job) = scope {
            self.check_may_spend(request.team, job)?;
        }
        let id = BudgetId { team: request.team, scope, period: budget.period };
        let former = self.hot().budgets.find(&id);
        let is_fixed = self.check_may_change(request, former)?;
        // A budget for one value replaces that of each value.
        let of_each = id.to_each().filter(|_| !self.replays_before(BUDGETS_FOR_EACH));
        let of_each = of_each.and_then(|each| self.hot().budgets.find(&each));
        self.check_may_change(request, of_each)?;
        if former.is_none() && self.hot().budgets.of_team(id.team).count() >= BUDGETS_MAX {
            return Err(CostRefusal::BudgetsAreExhausted.into());
        }
        let today = self.today();
        let unassigned = match former.or(of_each) {
            Some(former) => former.unassigned_on(today),
            None => id.unassigned(&|key| self.read_bytes(key), today),
        };
        // A new amount moves the 80 % mark, so the budget can warn again.
        let warned = former.filter(|former| former.budget.amount == budget.amount).and_then(|former| former.warned);
        self.recheck(&id);
        self.save_budget(BudgetRecord {
            id,
            budget,
            by: request.principal,
            at: self.now(),
            is_fixed,
            unassigned,
            warned,
        });
        self.remember(request, digest, &DONE);
        Ok(DONE)
    }

    pub(super) fn remove_budget(&mut self, request: &Request, scope: BudgetScope, period: Option<Period>) -> Outcome {
        let digest = request::digest("remove budget", &codec::encode(&(&scope, period)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        let mut removed = self.budgets_of(request.team, scope);
        removed.retain(|record| period.is_none_or(|period| period == record.id.period));
        if removed.is_empty() {
            return Err(CostRefusal::BudgetIsUnknown.into());
        }
        removed.iter().try_for_each(|record| self.check_may_change(request, Some(record)).map(|_| ()))?;
        removed.iter().for_each(|record| self.forget_budget(&record.id));
        self.remember(request, digest, &DONE);
        Ok(DONE)
    }

    /// Passes a job's budgets, and the amounts spent, to its continuation. Otherwise a loop would never reach them.
    pub(crate) fn pass_budgets_on(&mut self, team: TeamId, job: JobId, next: JobId) {
        if let Some(JobSpending { tallies, budget, warned, .. }) = self.spending(job) {
            self.put(tables::spending(next), JobSpending { tallies, budget, warned, ..JobSpending::default() });
        }
        for record in self.budgets_of(team, BudgetScope::Job(job)) {
            self.forget_budget(&record.id);
            self.save_budget(BudgetRecord { id: BudgetId { scope: BudgetScope::Job(next), ..record.id }, ..record });
        }
    }

    /// R152: passes what a job and its earlier retries have spent to the retry with this request, together with their budgets.
    pub(crate) fn pass_spending_to_retry(&mut self, request: &Request, retried: RetriedSpending) {
        let RetriedSpending { of, has_budget, is_new_budget } = retried;
        let later = |job: &JobId| self.spending(*job)?.passed_to.filter(|next| self.spending(*next).is_some());
        let last = successors(Some(of), later).take(RETRIES_FOLLOWED_MAX).last().unwrap_or(of);
        // A job that has spent nothing still leads its next retry to this one.
        let needs_record = has_budget && of.is_plain() && self.hot().budgets.has_costs;
        if let Some(spending) = self.spending(last).or_else(|| needs_record.then(JobSpending::default)) {
            let mut tallies = spending.tallies;
            // The refund of an open charge goes to the job that has made it.
            tallies.iter_mut().for_each(|known| known.tally.open = Money::ZERO);
            let warned = spending.warned.filter(|_| !is_new_budget);
            let budget = self.kept_spec(request.id).and_then(|spec| spec.budget).map(|budget| *budget);
            self.put(tables::spending(request.id), JobSpending { tallies, budget, warned, ..JobSpending::default() });
            for job in [of, last] {
                let own = self.spending(job).unwrap_or_default();
                self.put(tables::spending(job), JobSpending { passed_to: Some(request.id), ..own });
            }
        }
        for record in self.budgets_of(request.team, BudgetScope::Job(last)) {
            if !self.hot().is_live(last) {
                self.forget_budget(&record.id);
            }
            if !is_new_budget || self.check_may_change(request, Some(&record)).is_err() {
                let id = BudgetId { scope: BudgetScope::Job(request.id), ..record.id };
                self.save_budget(BudgetRecord { id, ..record });
            }
        }
    }

    /// Removes as many budgets of a removed team as one command may, and returns their number.
    pub(crate) fn remove_budgets_of(&mut self, team: TeamId) -> usize {
        let own: Vec<BudgetId> =
            self.hot().budgets.of_team(team).take(SWEPT_KEYS_MAX).map(|record| record.id.clone()).collect();
        own.iter().for_each(|id| self.forget_budget(id));
        own.len()
    }

    fn forget_budget(&mut self, id: &BudgetId) {
        self.delete(tables::budget(id));
        self.hot_mut().budgets.remove(id);
        self.recheck(id);
    }

    /// All budgets that apply to a charge.
    pub(super) fn limits(&self, booking: &Booking) -> Vec<ApplicableBudget> {
        let team = booking.team;
        let budgets = &self.hot().budgets;
        let jobs = booking.payers.iter().map(|payer| BudgetScope::Job(payer.job));
        let mut summed: Vec<BudgetScope> = booking.lines.iter().filter_map(SumLine::scope).collect();
        // The line of an unreported sum follows that of the shared one.
        summed.dedup();
        let of_labels = summed.iter().filter(|scope| matches!(scope, BudgetScope::Label { .. }));
        let ids = of_labels.flat_map(|scope| {
            [Period::Day, Period::Month].map(|period| BudgetId { team, scope: scope.clone(), period })
        });
        let inherited = ids.filter_map(|id| self.inherited(&id).map(|budget| ApplicableBudget { id, budget }));
        let set = summed.iter().cloned().chain(jobs).flat_map(|scope| budgets.of_scope(team, scope));
        let submitted = booking.payers.iter().filter_map(|payer| {
            let budget = payer.budget?;
            Some(ApplicableBudget {
                id: BudgetId { team, scope: BudgetScope::Job(payer.job), period: budget.period },
                budget,
            })
        });
        let submitted = submitted.filter(|limit| budgets.find(&limit.id).is_none());
        let set = set.map(|record| ApplicableBudget { id: record.id.clone(), budget: record.budget });
        set.chain(submitted).chain(inherited).collect()
    }

    /// R234: the budget that the value of a label has because each value has it.
    pub(super) fn inherited(&self, id: &BudgetId) -> Option<Budget> {
        self.hot().budgets.inherited(id).filter(|_| !self.replays_before(BUDGETS_FOR_EACH)).map(|each| each.budget)
    }

    pub(super) fn tally(&self, id: &BudgetId) -> Tally {
        id.tally(&|key| self.read_bytes(key), self.today())
    }

    /// Open charges don't count here: their refunds may take the budget far below the mark again.
    pub(super) fn warn_if_settled(&mut self, booking: &Booking, limit: &ApplicableBudget, added: Money) {
        let ApplicableBudget { id, budget } = limit;
        if self.inherited(id).is_some() {
            // A value has no record that could note its warning. But settled money only grows, so one charge passes the mark.
            let spent = self.tally(id).settled();
            let is_current = id.period.first(booking.day) == id.period.first(self.today());
            if is_current && is_near(spent, *budget) && !is_near(spent.saturating_sub(added), *budget) {
                self.publish_warning(booking, limit, spent);
            }
        } else if !self.has_warned(id) {
            self.warn(booking, limit, self.tally(id).settled());
        }
    }

    /// Publishes a budget's warning event, at most once in each period.
    pub(super) fn warn(&mut self, booking: &Booking, limit: &ApplicableBudget, spent: Money) {
        let ApplicableBudget { id, budget } = limit;
        if !is_near(spent, *budget) || self.has_warned(id) || self.inherited(id).is_some() {
            return;
        }
        let warned = Some(id.period.first(self.today()));
        match (self.hot().budgets.find(id).cloned(), &id.scope) {
            (Some(record), _) => self.save_budget(BudgetRecord { warned, ..record }),
            (None, &BudgetScope::Job(job)) => {
                // A job that has expired gets no record again, and one that has spent nothing has nothing to report.
                let Some(spending) = self.spending(job) else { return };
                self.put(tables::spending(job), JobSpending { warned, ..spending });
            }
            (None, _) => unreachable!("only jobs bring their own budgets"),
        }
        self.publish_warning(booking, limit, spent);
    }

    fn publish_warning(&mut self, booking: &Booking, limit: &ApplicableBudget, spent: Money) {
        let ApplicableBudget { id, budget } = limit;
        let warning = BudgetWarning { scope: id.scope.clone(), budget: *budget, spent };
        let event = ClusterEvent::BudgetWarning;
        if self.is_read(id.team, event) && !self.is_of_reader(booking, id) {
            self.cluster_events.push((id.team, (event, warning.to_json())));
        }
        self.emit_in(id.team, Event::BudgetWarning(Box::new(warning)));
    }

    pub(super) fn budgets_of(&self, team: TeamId, scope: BudgetScope) -> Vec<BudgetRecord> {
        self.hot().budgets.of_scope(team, scope).cloned().collect()
    }

    /// R58: each run of a definition that reads this event has a new budget, so it could trigger itself for ever.
    fn is_of_reader(&self, booking: &Booking, id: &BudgetId) -> bool {
        let top = booking.payers.last().filter(|_| matches!(id.scope, BudgetScope::Job(_)));
        let Some(origin) = top.and_then(|top| self.kept_spec(top.job)?.origin) else { return false };
        self.hot()
            .definitions
            .readers(id.team, ClusterEvent::BudgetWarning.as_str())
            .any(|name| name == origin.definition)
    }

    fn has_warned(&self, id: &BudgetId) -> bool {
        let today = self.today();
        match (self.hot().budgets.find(id), &id.scope) {
            (Some(record), _) => record.has_warned(today),
            (None, &BudgetScope::Job(job)) => {
                self.spending(job).is_some_and(|own| own.warned == Some(id.period.first(today)))
            }
            (None, _) => false,
        }
    }

    /// Returns whether the sender is an administrator of the cluster.
    fn check_may_change(&self, request: &Request, budget: Option<&BudgetRecord>) -> Result<bool, Refusal> {
        let token = self.hot().trust.tokens().find(TokenId(request.principal.0));
        let is_of_cluster = token.is_none_or(|token| token.team.is_none());
        if !is_of_cluster && budget.is_some_and(|budget| budget.is_fixed) {
            return Err(CostRefusal::BudgetIsFixed.into());
        }
        Ok(is_of_cluster)
    }

    fn check_may_spend(&self, team: TeamId, job: JobId) -> Result<(), Refusal> {
        if self.team_of(job) != Some(team) {
            return Err(Refusal::JobIsUnknown);
        }
        if self.hot().is_live(job) {
            return Ok(());
        }
        let array = || self.stored_array(job).map(|array| array.progress.end(self.now()));
        let end = if job.is_array() { array() } else { self.ended_job(job).map(|ended| ended.state) };
        Err(end.map_or(Refusal::JobIsUnknown, Refusal::JobHasEnded))
    }

    fn save_budget(&mut self, record: BudgetRecord) {
        self.put(tables::budget(&record.id), &record);
        self.hot_mut().budgets.put(record);
    }
}

/// Whether this much has reached the mark of the budget's warning.
fn is_near(spent: Money, budget: Budget) -> bool {
    spent.percent_of(budget.amount) >= u64::from(BUDGET_WARNING_PERCENT)
}
