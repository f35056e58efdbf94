//! What a job and its descendants have spent. It is a record of its own, so that a charge never rewrites a job, and a
//! refund may come after the job's end (I6).

use serde::{Deserialize, Serialize};

use super::{Budget, Cost, Day, Period, Read, SumLine, Tally, record};
use crate::{
    ids::{Fence, JobId, TeamId},
    step::Requester,
    tables,
};

/// The amount that a job and its descendants have spent. Only jobs, tasks and arrays that have spent something have one,
/// and it is removed with them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobSpending {
    /// All of it.
    pub cost: Cost,
    /// The parts of its last attempts, oldest first.
    pub attempts: Vec<AttemptSpending>,
    /// What its budgets count, for each kind of period. A job that continues as a new one passes these on.
    pub tallies: Vec<PeriodTally>,
    /// The budget that it was submitted with.
    pub budget: Option<Budget>,
    /// The first day of the last period in which that budget has had its event.
    pub warned: Option<Day>,
    /// If it is a request to a model: the charges of the last attempt that had any.
    pub charges: Vec<ChargeRecord>,
    /// The latest retry that has continued with these amounts (R152).
    #[serde(default)]
    pub passed_to: Option<JobId>,
}

/// What was spent while an attempt was the latest one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttemptSpending {
    /// The attempt.
    pub fence: Fence,
    /// Its cost.
    pub cost: Cost,
}

/// What a job has spent in the latest period of one kind in which it has spent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeriodTally {
    /// The kind.
    pub period: Period,
    /// The first day of the period.
    pub first: Day,
    /// The money.
    pub tally: Tally,
}

/// One try at a provider.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChargeRecord {
    /// The attempt that has made it.
    pub fence: Fence,
    /// Its number among the tries of that attempt.
    pub number: u32,
    /// Whether a budget applied.
    pub is_limited: bool,
    /// Its worst case.
    pub worst: Cost,
    /// Where that was added. `None` after the refund.
    pub booking: Option<Booking>,
}

/// The first charge of a job that has no refund yet. Unlike [`JobSpending`], these are few, and are read at start-up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenCharge {
    /// The attempt that has made it.
    pub attempt: Requester,
    /// Its number among the tries of that attempt.
    pub number: u32,
}

/// All records that a charge is added to. Its refund changes the same ones, whatever the day is by then.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Booking {
    /// The team.
    pub team: TeamId,
    /// The day of the charge.
    pub day: Day,
    /// The sums.
    pub lines: Vec<SumLine>,
    /// The job that is charged, and then its ancestors.
    pub payers: Vec<Payer>,
}

/// A job, task, array or run that pays for a charge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payer {
    /// Its id.
    pub job: JobId,
    /// Its latest attempt, if it has any.
    pub fence: Option<Fence>,
    /// The budget that it was submitted with.
    pub budget: Option<Budget>,
}

impl JobSpending {
    /// The record of a job, task or array.
    #[must_use]
    pub fn read(read: Read<'_>, job: JobId) -> Option<Self> {
        record(read, &tables::spending(job))
    }

    /// The cost of one attempt.
    #[must_use]
    pub fn of_attempt(&self, fence: Fence) -> Option<Cost> {
        self.attempts.iter().find(|attempt| attempt.fence == fence).map(|attempt| attempt.cost)
    }

    /// What was spent in the period that has this day.
    pub(crate) fn tally(&self, period: Period, day: Day) -> Tally {
        let found = self.tallies.iter().find(|known| known.period == period && known.first == period.first(day));
        found.map(|known| known.tally).unwrap_or_default()
    }

    /// Makes the entries that a new charge is added to, and drops those that it makes obsolete.
    pub(crate) fn prepare(&mut self, payer: &Payer, day: Day) {
        self.budget = payer.budget;
        let tally = |period: Period| PeriodTally { period, first: period.first(day), tally: self.tally(period, day) };
        self.tallies = Period::ALL.map(tally).to_vec();
        if let Some(fence) = payer.fence.filter(|fence| self.of_attempt(*fence).is_none()) {
            self.attempts.push(AttemptSpending { fence, cost: Cost::default() });
        }
        if self.attempts.len() > crate::limits::ATTEMPTS_KEPT_MAX {
            self.attempts.remove(0);
        }
    }
}
