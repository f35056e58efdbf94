//! Handles a job that exceeds a budget. A job that waits is stopped as if it waited for steps, so it holds no slot and
//! loses no attempt (R37). It backs off until the period ends, or until the budget has room for it.

use super::{DONE, budget::ApplicableBudget};
use crate::{
    apply::{Outcome, transaction::Transaction},
    cost::{Booking, BudgetId, BudgetMet, BudgetScope, CostOutcome, CostRefusal, Money, Recheck},
    defect::Defect,
    hot::budgets::BudgetWaiter,
    ids::JobId,
    ledger::Records,
    outcome::StopCause,
    record::{JobRecord, JobState},
    reply::Reply,
    spec::Restart,
    tables,
    version::{BUDGETS_FOR_EACH, SKIPS_ARE_NO_PROGRESS},
};

/// Jobs that one command resumes.
const RESUMED_MAX: usize = 128;

/// The result of checking a charge against its budgets.
pub(super) enum BudgetVerdict {
    Fits { is_limited: bool },
    Meets(Box<ExceededBudget>),
}

pub(super) struct ExceededBudget {
    limit: ApplicableBudget,
    met: BudgetMet,
    /// Whether the charge would fit all budgets without their open charges.
    pub(super) is_reserved: bool,
}

impl<R: Records> Transaction<'_, R> {
    /// `needs` is `None` for a model without a price.
    pub(super) fn judge(&self, booking: &Booking, needs: Option<Money>) -> BudgetVerdict {
        let limits = self.limits(booking);
        let is_limited = !limits.is_empty();
        let meetings: Vec<ExceededBudget> = limits.into_iter().filter_map(|limit| self.meeting(limit, needs)).collect();
        let is_reserved = meetings.iter().all(|meeting| meeting.is_reserved);
        // The budget that blocks the charge for longest decides: first one that no refund can free, and among those,
        // one that fails the job before one that makes it wait.
        let weight = |meeting: &ExceededBudget| (!meeting.is_reserved, !meeting.met.waits, meeting.met.until_ms);
        match meetings.into_iter().max_by_key(weight) {
            Some(meeting) => BudgetVerdict::Meets(Box::new(ExceededBudget { is_reserved, ..meeting })),
            None => BudgetVerdict::Fits { is_limited },
        }
    }

    /// Records the exceeded budget on the spending job, and stops the job if it must wait.
    pub(super) fn meet(&mut self, booking: &Booking, spender: Option<JobId>, meeting: ExceededBudget) -> Reply {
        let ExceededBudget { limit, mut met, .. } = meeting;
        self.warn(booking, &limit, met.spent);
        let job = spender.unwrap_or(booking.payers[0].job);
        let Some(mut record) = self.live_job(job).filter(|record| !record.attempts.is_empty()) else {
            return Reply::Cost(CostOutcome::Met(Box::new(BudgetMet { waits: false, ..met })));
        };
        let begins_again = met.waits && spender.is_some() && record.can_begin_again();
        // R36: its request fails now, and must run again then.
        if begins_again && let Some(extras) = record.extras.as_mut().filter(|extras| extras.list.is_some()) {
            extras.failed_attempts += 1;
            extras.budget_waits += u32::from(!self.replays_before(SKIPS_ARE_NO_PROGRESS));
        }
        let runs = matches!(record.state, JobState::Running(_));
        let waits_already = record.awaited_budget().is_some();
        met.waits = begins_again && (runs || waits_already || record.stop_cause() == Some(StopCause::Wait));
        if !waits_already {
            record.attempts.last_mut().expect("checked above").budget_met = Some(Box::new(met.clone()));
        }
        if met.waits && runs {
            self.stop_job(record, StopCause::Wait)
        } else {
            self.save_job(record)
        }
        Reply::Cost(CostOutcome::Met(Box::new(met)))
    }

    /// Notes that a budget may have room, if any job waits for it.
    pub(super) fn recheck(&mut self, id: &BudgetId) {
        let is_awaited = self.hot().budgets.waiting(id).len() > 0 || !self.awaited_values(id, None, 1).is_empty();
        if is_awaited && !self.hot().defect.is(Defect::BudgetWaitersForgotten) {
            self.put(tables::budget_recheck(id), Recheck { id: id.clone(), promised: Money::ZERO, after: None });
            self.hot_mut().budgets.rechecks.insert(id.clone());
        }
    }

    pub(super) fn resume_waiters(&mut self, id: &BudgetId) -> Outcome {
        let key = tables::budget_recheck(id);
        let mut recheck: Recheck = self.read(&key).ok_or(CostRefusal::BudgetIsUnknown)?;
        // R234: each value has its own room, so a change for all of them only passes the note on.
        let mut values = self.awaited_values(id, recheck.after.as_deref(), RESUMED_MAX);
        values.iter().for_each(|value| self.recheck(value));
        if values.len() == RESUMED_MAX {
            self.put(key, Recheck { after: values.pop().map(Box::new), ..recheck });
            return Ok(DONE);
        }
        let room = self.room_for_waiters(id);
        let fits = |waiter: &&BudgetWaiter| {
            recheck.promised += waiter.needs;
            room.is_none_or(|room| recheck.promised <= room)
        };
        let resumed: Vec<BudgetWaiter> =
            self.hot().budgets.waiting(id).take(RESUMED_MAX).take_while(fits).copied().collect();
        for waiter in &resumed {
            let mut record = self.live_job(waiter.job).expect("R5: a job that waits is live");
            if matches!(record.state, JobState::BackingOff { .. }) {
                self.fire(record);
            } else {
                // Its attempt has not ended yet. The job is queued once it has.
                record.attempts.last_mut().expect("it is being stopped").budget_met = None;
                self.save_job(record);
            }
        }
        if resumed.len() == RESUMED_MAX {
            self.put(key, recheck);
        } else {
            self.delete(key);
            self.hot_mut().budgets.rechecks.remove(id);
        }
        Ok(DONE)
    }

    fn awaited_values(&self, each: &BudgetId, after: Option<&BudgetId>, count_max: usize) -> Vec<BudgetId> {
        if self.replays_before(BUDGETS_FOR_EACH) {
            return Vec::new();
        }
        self.hot().budgets.awaited_values(each, after).take(count_max).cloned().collect()
    }

    /// `None` if no job has a reason to wait any more, because the budget is gone or lets jobs fail now.
    fn room_for_waiters(&self, id: &BudgetId) -> Option<Money> {
        let implied = || match id.scope {
            BudgetScope::Job(job) => self.kept_spec(job)?.budget.map(|budget| *budget),
            _ => self.inherited(id),
        };
        let budget = self.hot().budgets.find(id).map(|record| record.budget).or_else(implied);
        let budget = budget.filter(|budget| budget.waits && budget.period == id.period)?;
        Some(budget.amount.saturating_sub(self.tally(id).spent))
    }

    fn meeting(&self, limit: ApplicableBudget, needs: Option<Money>) -> Option<ExceededBudget> {
        let budget = limit.budget;
        let tally = self.tally(&limit.id);
        let fits = |spent: Money| needs.is_some_and(|needs| needs <= budget.amount.saturating_sub(spent));
        if fits(if self.hot().defect.is(Defect::OpenChargesAreFree) { tally.settled() } else { tally.spent }) {
            return None;
        }
        let until_ms = budget.period.end_ms(self.today());
        // No later period has room for more than the whole budget. A budget of 0 holds its jobs until it is raised.
        let waits = budget.waits && (fits(Money::ZERO) || (needs.is_some() && budget.amount == Money::ZERO));
        let met = BudgetMet { scope: limit.id.scope.clone(), budget, spent: tally.spent, needs, until_ms, waits };
        Some(ExceededBudget { limit, met, is_reserved: fits(tally.settled()) })
    }
}

impl JobRecord {
    /// Whether it may be stopped now and started later, as a job that waits for steps.
    fn can_begin_again(&self) -> bool {
        self.restart() == Restart::OnFailure && self.session().is_none()
    }
}
