//! Adds costs to the views of jobs, and explains which budget a job has reached.

use std::collections::BTreeSet;

use quorla_api::{BudgetMet, JobId, JobState, JobView, TeamId};
use quorla_ledger::{Ledger, ids::Fence, record::JobRecord};

use crate::{handle::LedgerHandle, reading::Reading, result::ApiResult};

/// How many jobs that wait for budgets one explanation searches for the steps of its job.
const WAITERS_LOOKED_AT_MAX: usize = 256;

/// Adds what a job, task or array and its attempts have spent.
pub(crate) fn add_costs(ledger: &LedgerHandle, reading: &Reading, shown: &mut JobView) -> ApiResult<()> {
    // Each call of a function is shown once, and most clusters record no costs.
    if !ledger.inspect(Ledger::has_costs) {
        return Ok(());
    }
    let Some(spending) = reading.spending(shown.id)? else { return Ok(()) };
    shown.cost = Some(spending.cost).filter(|cost| !cost.is_empty()).map(Box::new);
    for attempt in &mut shown.attempts {
        attempt.cost = spending.of_attempt(Fence(attempt.fence)).filter(|cost| !cost.is_empty()).map(Box::new);
    }
    Ok(())
}

/// The reason to show if a step or task below this job waits for a budget.
pub(crate) fn budget_awaited_below(
    ledger: &LedgerHandle,
    reading: &Reading,
    team: TeamId,
    job: JobId,
) -> ApiResult<Option<String>> {
    let waiters: Vec<JobId> =
        ledger.inspect(|ledger| ledger.jobs_awaiting_budgets(team).take(WAITERS_LOOKED_AT_MAX).collect());
    let mut passed = BTreeSet::new();
    for waiter in waiters {
        let Some(record) = reading.job(waiter)? else { continue };
        let Some(met) = record.awaited_budget() else { continue };
        let mut above = parent(reading, waiter)?;
        while let Some(next) = above.filter(|next| *next != job && passed.insert(*next)) {
            above = parent(reading, next)?;
        }
        if above == Some(job) {
            let what = if waiter.is_plain() { "step" } else { "task" };
            return Ok(Some(format!("its {what} {} waits, because {met}", waiter.short())));
        }
    }
    Ok(None)
}

/// Adds to a job's reason the budget that it waits for, or that its last attempt reached before it failed.
pub(crate) fn add_budget(record: &JobRecord, shown: &mut JobView) {
    let Some(met) = record.attempts.last().and_then(|attempt| attempt.budget_met.as_deref()) else { return };
    if record.awaited_budget().is_some() {
        shown.reason = Some(waits(met));
        shown.failure = None;
    } else if matches!(shown.state, JobState::Failed | JobState::BackingOff) {
        let met = met.to_string();
        let reason = shown.reason.get_or_insert_with(|| met.clone());
        if !reason.contains(&met) {
            reason.push_str(&format!("; {met}"));
        }
    }
}

/// Why a job waits for a budget.
pub(crate) fn waits(met: &BudgetMet) -> String {
    format!(
        "it waits, because {met}; it begins again in the next {}, or when there is room",
        met.budget.period.as_str()
    )
}

fn parent(reading: &Reading, job: JobId) -> ApiResult<Option<JobId>> {
    match job.of_task() {
        Some((array, _)) => Ok(Some(array)),
        None if job.is_array() => Ok(reading.array(job)?.and_then(|kept| kept.record.run)),
        None => Ok(reading.job(job)?.and_then(|record| record.parent())),
    }
}
