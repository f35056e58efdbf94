//! Costs and budgets (R90): their commands and replies. `cost/` has what is stored.
//!
//! A budget has no counter. The amount spent is read from the sums by day, or from the record of its job, so it counts
//! what was spent before it was set, and can't drift.

mod budget;
mod job;
mod sums;

pub use quorla_api::{Budget, BudgetMet, BudgetScope, BudgetWarning, Cost, CostBy, Day, Expense, Money, Period};
use serde::{Deserialize, Serialize};

pub use budget::{BudgetId, BudgetRecord, Recheck};
pub use job::{AttemptSpending, Booking, ChargeRecord, JobSpending, OpenCharge, Payer, PeriodTally};
pub use sums::{DayHead, Spenders, SumKey, SumLine, SumRecord, Tally};

use crate::{
    command::{Command, Request},
    ids::JobId,
    reply::Refusal,
    step::Requester,
};

/// Sums that one command removes.
pub const EXPIRED_SUMS_MAX: usize = crate::limits::EXPIRED_RECORDS_MAX;

/// See [`Command::Cost`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CostCommand {
    /// Charges the worst case of a try at a provider, if every budget has room for it.
    Charge(Charge),
    /// Replaces that worst case with what was used. Only the first refund of a charge counts.
    Refund {
        /// The attempt that was charged. It need not run any more.
        attempt: Requester,
        /// The number of the charge.
        number: u32,
        /// What was used.
        used: Used,
    },
    /// Records what a running attempt pays for another service.
    Spend {
        /// Who asks.
        request: Request,
        /// The attempt.
        attempt: Requester,
        /// What it pays.
        expense: Expense,
    },
    /// Sets a budget of the request's team.
    SetBudget {
        /// Who asks.
        request: Request,
        /// Whose spending it limits.
        scope: BudgetScope,
        /// The budget.
        budget: Budget,
    },
    /// Removes budgets of the request's team.
    RemoveBudget {
        /// Who asks.
        request: Request,
        /// Whose budgets they are.
        scope: BudgetScope,
        /// The period of the one to remove; `None` removes all.
        period: Option<Period>,
    },
    /// Lets jobs that wait for this budget begin again, as far as it has room for them.
    Resume(BudgetId),
    /// Removes sums that are older than [`quorla_api::limits::COST_DAYS_KEPT`] (R24).
    ExpireSums(Vec<SumKey>),
}

/// See [`CostCommand::Charge`]. The same attempt and number again change nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Charge {
    /// The running attempt of the request to the model.
    pub attempt: Requester,
    /// Counts its tries from 0.
    pub number: u32,
    /// The name under which the model was asked.
    pub model: String,
    /// The most that the try can cost. `None`: the model has no price.
    pub amount: Option<Money>,
    /// The most tokens that its prompt can have.
    pub input_tokens: u64,
    /// The same for its answer.
    pub output_tokens: u64,
    /// The job that has asked, if the request is no step of it.
    pub for_job: Option<JobId>,
    /// Whether the proposer asks again if only open charges are in the way. It gets [`CostRefusal::IsReserved`] then.
    pub is_patient: bool,
}

/// What a try at a provider has used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Used {
    /// The provider has not served it.
    Nothing,
    /// The provider may have served it, and has reported no usage. The worst case stays, as an estimate.
    Unknown,
    /// The provider has reported this.
    Known {
        /// The money.
        amount: Money,
        /// Tokens of the prompt.
        input_tokens: u64,
        /// Tokens of the answer.
        output_tokens: u64,
    },
    /// The provider has reported only its input. This lower worst case stays, as an estimate.
    AtMost {
        /// The money.
        amount: Money,
        /// Tokens of the prompt.
        input_tokens: u64,
        /// The most tokens that the answer can have.
        output_tokens: u64,
    },
}

/// The answer to a command about costs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CostOutcome {
    /// It is done.
    Done,
    /// The cost is recorded.
    Charged {
        /// Whether a budget applies.
        is_limited: bool,
    },
    /// A budget has no room, and nothing was charged. This is no refusal, because the job's attempt remembers it.
    Met(Box<BudgetMet>),
}

/// Why a command about costs is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CostRefusal {
    /// The charge may fit when other charges have been refunded.
    IsReserved,
    /// The job and those above it have too many different labels.
    LabelsAreTooMany,
    /// There is no such budget.
    BudgetIsUnknown,
    /// An administrator of the cluster has set the budget, and one of the team wants to change it.
    BudgetIsFixed,
    /// The team has too many budgets.
    BudgetsAreExhausted,
}

impl From<CostCommand> for Command {
    fn from(command: CostCommand) -> Self {
        Self::Cost(Box::new(command))
    }
}

impl From<CostRefusal> for Refusal {
    fn from(refusal: CostRefusal) -> Self {
        Self::Cost(refusal)
    }
}

/// Point look-ups, in a transaction or in a view.
pub type Read<'r> = &'r dyn Fn(&[u8]) -> Option<Vec<u8>>;

pub(crate) fn record<T: serde::de::DeserializeOwned>(read: Read<'_>, key: &[u8]) -> Option<T> {
    let crate::record::Stored::V1(record) = crate::codec::decode(&read(key)?).expect("a stored record can be decoded");
    Some(record)
}
