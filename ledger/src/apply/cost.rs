//! R90: charges the worst case before a try, and refunds what was not used. Only a charge is checked against budgets.

mod book;
mod budget;
mod payers;
mod wait;

use quorla_api::limits::CHARGES_MAX;

pub(crate) use self::budget::RetriedSpending;
use self::{book::Amounts, wait::BudgetVerdict};
use crate::{
    apply::{
        Outcome,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    codec,
    command::Request,
    cost::{
        Charge, ChargeRecord, Cost, CostCommand, CostOutcome, CostRefusal, Day, EXPIRED_SUMS_MAX, Expense, JobSpending,
        Money, OpenCharge, Spenders, SumKey, Used,
    },
    defect::Defect,
    ids::JobId,
    ledger::Records,
    record::JobState,
    reply::{Refusal, Reply},
    spec::check::SpecFault,
    step::Requester,
    tables,
    version::{CHARGES_CLOSED, DATA_FOLLOWED},
};

const DONE: Reply = Reply::Cost(CostOutcome::Done);

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn dispatch_cost(&mut self, command: CostCommand) -> Outcome {
        check(&command)?;
        match command {
            CostCommand::Charge(charge) => self.charge(&charge),
            CostCommand::Refund { attempt, number, used } => self.refund(attempt, number, used),
            CostCommand::Spend { request, attempt, expense } => self.spend(&request, attempt, &expense),
            CostCommand::SetBudget { request, scope, budget } => self.set_budget(&request, scope, budget),
            CostCommand::RemoveBudget { request, scope, period } => self.remove_budget(&request, scope, period),
            CostCommand::Resume(budget) => self.resume_waiters(&budget),
            CostCommand::ExpireSums(sums) => self.expire_sums(&sums),
        }
    }

    fn charge(&mut self, charge: &Charge) -> Outcome {
        let Requester { job, fence } = charge.attempt;
        let charges = self.spending(job).map(|spending| spending.charges).unwrap_or_default();
        if let Some(known) = charges.iter().find(|known| known.fence == fence && known.number == charge.number) {
            return Ok(Reply::Cost(CostOutcome::Charged { is_limited: known.is_limited }));
        }
        self.check_runs(charge.attempt, false)?;
        let tree = self.payers(job, charge.for_job)?;
        // The cost belongs to the caller of the model request, and not to the request itself.
        let caller = tree.caller();
        let mut booking = self.booking(&tree, caller, Some(&charge.model))?;
        let is_limited = match self.judge(&booking, charge.amount) {
            BudgetVerdict::Fits { is_limited } => is_limited,
            BudgetVerdict::Meets(meeting) if meeting.is_reserved && charge.is_patient => {
                return Err(CostRefusal::IsReserved.into());
            }
            BudgetVerdict::Meets(meeting) => return Ok(self.meet(&booking, caller, *meeting)),
        };
        let worst = Cost::of_request(charge.amount.unwrap_or_default(), charge.input_tokens, charge.output_tokens);
        let worst = worst.as_estimate();
        self.book(&mut booking, Amounts::open(worst), None);
        let mut spending = self.spending(job).expect("it was just charged");
        // A lost attempt stays charged.
        spending.charges.retain(|earlier| earlier.fence == fence);
        spending.charges.push(ChargeRecord { fence, number: charge.number, is_limited, worst, booking: Some(booking) });
        self.index_open_charge(job, &spending);
        self.put(tables::spending(job), spending);
        Ok(Reply::Cost(CostOutcome::Charged { is_limited }))
    }

    fn refund(&mut self, attempt: Requester, number: u32, used: Used) -> Outcome {
        let mut spending = self.spending(attempt.job).ok_or(Refusal::AttemptIsStale)?;
        let known = spending.charges.iter_mut().find(|known| known.fence == attempt.fence && known.number == number);
        let known = known.ok_or(Refusal::AttemptIsStale)?;
        let worst = known.worst;
        let booking =
            if self.hot().defect.is(Defect::RefundCountsTwice) { known.booking.clone() } else { known.booking.take() };
        let Some(booking) = booking else { return Ok(DONE) };
        self.index_open_charge(attempt.job, &spending);
        self.put(tables::spending(attempt.job), spending);
        let cost = match used {
            Used::Nothing => Cost::default(),
            Used::Unknown => worst,
            Used::Known { amount, input_tokens, output_tokens } => {
                Cost::of_request(amount, input_tokens, output_tokens)
            }
            Used::AtMost { amount, input_tokens, output_tokens } => {
                Cost::of_request(amount, input_tokens, output_tokens).as_estimate()
            }
        };
        self.rebook(&booking, Amounts::open(worst), Amounts::settled(cost));
        for limit in self.limits(&booking) {
            self.warn_if_settled(&booking, &limit, cost.amount);
            if cost.amount < worst.amount {
                self.recheck(&limit.id);
            }
        }
        Ok(DONE)
    }

    /// R90: the leader closes a charge that outlives its job. The command that ends the job can't: it may end 160 of them (R29).
    pub(crate) fn note_lost_charge(&mut self, job: JobId) {
        if self.hot().budgets.open_charges.contains_key(&job) && !self.hot().defect.is(Defect::LostChargeStaysOpen) {
            self.hot_mut().budgets.lost_charges.insert(job);
        }
    }

    fn index_open_charge(&mut self, job: JobId, spending: &JobSpending) {
        let open = spending.charges.iter().find(|charge| charge.booking.is_some());
        let Some(&ChargeRecord { fence, number, .. }) = open.filter(|_| !self.replays_before(CHARGES_CLOSED)) else {
            return self.forget_open_charge(job);
        };
        let open = OpenCharge { attempt: Requester { job, fence }, number };
        self.put(tables::open_charge(job), open);
        self.hot_mut().budgets.open_charges.insert(job, open);
        if !self.hot().is_live(job) {
            self.note_lost_charge(job);
        }
    }

    fn forget_open_charge(&mut self, job: JobId) {
        if self.hot_mut().budgets.open_charges.remove(&job).is_some() {
            self.hot_mut().budgets.lost_charges.remove(&job);
            self.delete_uncounted(tables::open_charge(job));
        }
    }

    fn spend(&mut self, request: &Request, attempt: Requester, expense: &Expense) -> Outcome {
        // Without the fence, so that an idempotency key holds for all attempts.
        let digest = request::digest("spend", &codec::encode(&(attempt.job, expense)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        self.check_runs(attempt, expense.paid)?;
        let tree = self.payers(attempt.job, None)?;
        let mut booking = self.booking(&tree, Some(attempt.job), expense.on.as_deref())?;
        if !expense.paid
            && let BudgetVerdict::Meets(meeting) = self.judge(&booking, Some(expense.amount))
        {
            return Ok(self.meet(&booking, Some(attempt.job), *meeting));
        }
        let cost = Cost::of_request(expense.amount, expense.input_tokens, expense.output_tokens);
        let spenders = (expense.on.is_some() && !self.replays_before(DATA_FOLLOWED)).then(|| Spenders::of(&booking));
        self.book(&mut booking, Amounts::settled(cost), spenders.as_ref());
        self.limits(&booking).iter().for_each(|limit| self.warn_if_settled(&booking, limit, cost.amount));
        self.remember(request, digest, &DONE);
        Ok(DONE)
    }

    fn expire_sums(&mut self, sums: &[SumKey]) -> Outcome {
        if !sums.iter().all(|sum| sum.has_expired(self.today())) {
            return Err(Refusal::ExpiryIsStale);
        }
        sums.iter().for_each(|sum| self.delete(tables::cost_sum(*sum)));
        Ok(Reply::Expired { records: u32::try_from(sums.len()).expect("the command was checked") })
    }

    /// I4: only the attempt that runs can spend.
    fn check_runs(&self, attempt: Requester, may_be_stopping: bool) -> Result<(), Refusal> {
        let record = self.hot().jobs.get(&attempt.job).and_then(|job| job.stage.record());
        let record = record.filter(|record| may_be_stopping || matches!(record.state, JobState::Running(_)));
        record.filter(|record| record.place().fence == attempt.fence).map(|_| ()).ok_or(Refusal::AttemptIsStale)
    }

    fn spending(&self, job: JobId) -> Option<JobSpending> {
        self.hot().budgets.has_costs.then(|| self.read(&tables::spending(job))).flatten()
    }

    fn today(&self) -> Day {
        Day::at(self.now().0)
    }
}

/// The checks that need no state.
pub(crate) fn check(command: &CostCommand) -> Result<(), Refusal> {
    let fault = match command {
        CostCommand::Charge(charge) if charge.number >= CHARGES_MAX => {
            Some(format!("a request can try providers at most {CHARGES_MAX} times"))
        }
        CostCommand::Charge(Charge { model, amount, input_tokens, output_tokens, .. }) => {
            let named = Expense::new(amount.unwrap_or(Money::ZERO), model);
            Expense { input_tokens: *input_tokens, output_tokens: *output_tokens, ..named }.fault()
        }
        &CostCommand::Refund {
            used:
                Used::Known { amount, input_tokens, output_tokens } | Used::AtMost { amount, input_tokens, output_tokens },
            ..
        } => Expense { input_tokens, output_tokens, ..amount.into() }.fault(),
        CostCommand::Spend { expense, .. } => expense.fault(),
        CostCommand::SetBudget { scope, budget, .. } => scope.fault().or_else(|| budget.fault_for(scope)),
        CostCommand::RemoveBudget { scope, .. } => scope.fault(),
        CostCommand::ExpireSums(sums) if sums.len() > EXPIRED_SUMS_MAX => return Err(Refusal::CommandIsTooLarge),
        CostCommand::Refund { .. } | CostCommand::Resume(_) | CostCommand::ExpireSums(_) => None,
    };
    fault.map_or(Ok(()), |why| Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why))))
}
