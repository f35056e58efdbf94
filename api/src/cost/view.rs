//! Costs and budgets as their readers see them.

use std::fmt;
use std::ops::AddAssign;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::budget::{Budget, BudgetScope};
use super::day::Day;
use super::money::Money;

/// Money and tokens that were spent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Cost {
    /// The money, estimates included.
    pub amount: Money,
    /// The part of `amount` that is a worst case, because the provider has not reported the usage, or not yet.
    pub estimated: Money,
    /// Tokens of prompts.
    pub input_tokens: u64,
    /// Tokens of answers.
    pub output_tokens: u64,
    /// Requests to models and other paid services.
    pub requests: u64,
    /// Those of them whose money and tokens are a worst case.
    pub estimated_requests: u64,
}

/// The sums of some days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CostReport {
    /// What the rows are grouped by, such as `queue` or `label:customer`.
    pub by: String,
    /// The first day.
    pub since: Day,
    /// The last day.
    pub until: Day,
    /// The most expensive first; by day, if that was asked for. They add up to `total`.
    pub rows: Vec<CostRow>,
    /// All that was spent on these days.
    pub total: Cost,
    /// How many values have no row, because there were too many for one report. Their costs are in rows with `other`.
    pub left_out: u64,
}

/// What one queue, model, job or other value has cost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CostRow {
    /// The day, in a daily report.
    pub day: Option<Day>,
    /// The team. Null: `default`.
    pub team: Option<String>,
    /// The value. Null for costs that have none, such as those of jobs without the label, and with `other`.
    pub value: Option<String>,
    /// If the value is the id of a job: its name.
    pub name: Option<String>,
    /// Whether it is the sum of all values that have no row of their own.
    pub other: bool,
    /// The cost.
    pub cost: Cost,
}

/// A budget, and how much of it is spent in the current period.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BudgetView {
    /// Whose budget it is.
    pub scope: BudgetScope,
    /// The budget.
    pub budget: Budget,
    /// What is spent, also before the budget was set. For each value of a label, ask for one value to see that.
    pub spent: Money,
    /// The part of `spent` that is the worst case of requests that have not ended, or were lost.
    pub reserved: Money,
    /// Money of this period that may belong here too, but was spent while there were too many values to sum up each one.
    pub unassigned: Money,
    /// When the period ends, in milliseconds since 1970.
    pub until_ms: Option<u64>,
    /// How many jobs wait for it.
    pub waiting: u32,
    /// Whether an administrator of the cluster has set it, so that those of the team can't change it.
    pub fixed: bool,
    /// Who set it: a name, or the fingerprint of a key.
    pub set_by: String,
    /// When, in milliseconds since 1970.
    pub set_ms: u64,
    /// The team. Null: `default`.
    #[serde(default)]
    pub team: Option<String>,
    /// Whether the scope is the value of a label, and has this budget because each value of that label has.
    #[serde(default)]
    pub from_each: bool,
}

/// Budgets, by team and scope. A list without a scope has those of all teams that the caller sees.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BudgetPage {
    /// At most 250.
    pub budgets: Vec<BudgetView>,
    /// The `from` of the next page, if there is one.
    pub next: Option<u32>,
}

/// The result of recording a job's expense.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Spent {
    /// Whether a budget had no room, and the attempt is being stopped to wait for it. Nothing was recorded then.
    pub waits: bool,
}

impl Cost {
    /// One request whose usage is known.
    #[must_use]
    pub fn of_request(amount: Money, input_tokens: u64, output_tokens: u64) -> Self {
        Self { amount, input_tokens, output_tokens, requests: 1, ..Self::default() }
    }

    /// The same cost, all of it marked as an estimate.
    #[must_use]
    pub const fn as_estimate(self) -> Self {
        Self { estimated: self.amount, estimated_requests: self.requests, ..self }
    }

    /// Subtracts `other`, stopping at zero.
    #[must_use]
    pub const fn saturating_sub(self, other: Self) -> Self {
        Self {
            amount: self.amount.saturating_sub(other.amount),
            estimated: self.estimated.saturating_sub(other.estimated),
            input_tokens: self.input_tokens.saturating_sub(other.input_tokens),
            output_tokens: self.output_tokens.saturating_sub(other.output_tokens),
            requests: self.requests.saturating_sub(other.requests),
            estimated_requests: self.estimated_requests.saturating_sub(other.estimated_requests),
        }
    }

    /// Whether nothing was spent or requested.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl AddAssign for Cost {
    fn add_assign(&mut self, other: Self) {
        self.amount += other.amount;
        self.estimated += other.estimated;
        self.input_tokens = self.input_tokens.saturating_add(other.input_tokens);
        self.output_tokens = self.output_tokens.saturating_add(other.output_tokens);
        self.requests = self.requests.saturating_add(other.requests);
        self.estimated_requests = self.estimated_requests.saturating_add(other.estimated_requests);
    }
}

/// For people, such as `0.42 (0.10 estimated), 3 requests, 900 tokens in, 120 out`.
impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.amount.shown())?;
        if self.estimated_requests > 0 {
            write!(f, " ({} estimated)", self.estimated.shown())?;
        }
        write!(f, ", {} request{}", self.requests, if self.requests == 1 { "" } else { "s" })?;
        if self.input_tokens > 0 || self.output_tokens > 0 {
            write!(f, ", {} tokens in, {} out", self.input_tokens, self.output_tokens)?;
        }
        Ok(())
    }
}

impl CostRow {
    /// Its value for people: `(none)` or `(other)` if it has none.
    #[must_use]
    pub fn shown_value(&self) -> &str {
        self.value.as_deref().unwrap_or(if self.other { "(other)" } else { "(none)" })
    }
}
