//! Sums of costs by day, team and value. They outlive their jobs.
//!
//! Each charge is added to at most one sum of each kind, so the sums of a kind never exceed that of the team. Values beyond the
//! limits of a day share one sum. If each value of their label has a budget, each also gets a sum that only budgets read.

use std::collections::BTreeMap;

use quorla_api::limits::{COST_DAYS_KEPT, COST_LABEL_VALUES_MAX, COST_LABELS_MAX, COST_VALUES_MAX};
use serde::{Deserialize, Serialize};

use super::{Booking, BudgetScope, Cost, CostBy, Day, Money};
use crate::{
    apply::request::digest,
    codec,
    ids::{JobId, TeamId},
};

/// Jobs that the sum of a paid service remembers.
const SPENDERS_MAX: usize = 16;

/// Names a [`SumRecord`], or the [`DayHead`] in front of those of a day and team.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SumKey {
    /// The day.
    pub day: Day,
    /// The team.
    pub team: TeamId,
    /// Digest of the kind that costs are grouped by; zeros for the head.
    #[serde(with = "serde_bytes")]
    pub by: [u8; 16],
    /// Digest of the value; zeros for the sum of all values that have none of their own.
    #[serde(with = "serde_bytes")]
    pub value: [u8; 16],
}

/// What one value has cost on one day.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SumRecord {
    /// The value. `None` for the sum of all values that have none of their own.
    pub value: Option<String>,
    /// If it is the id of a job: its name.
    pub name: Option<String>,
    /// What reports show.
    pub cost: Cost,
    /// What budgets count. It also has the steps that have replaced the value with another one.
    pub tally: Tally,
    /// Set if it is the sum of a paid service, whose name may say something about a customer (R216).
    #[serde(default)]
    pub spenders: Option<Spenders>,
}

/// Who has spent on a paid service on one day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Spenders {
    /// The sums of the labels and of the key that all expenses have had. These are digests.
    pub common: Vec<SumKey>,
    /// The jobs at the top of their trees. If there are too many, it has one more than its limit.
    pub jobs: Vec<JobId>,
}

/// Money as budgets count it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// All of it.
    pub spent: Money,
    /// The part that has not been refunded yet.
    pub open: Money,
}

/// How many sums a team has on one day.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayHead {
    /// The number of values of each kind, without those that only have a sum because they have a budget.
    pub values: BTreeMap<CostBy, u32>,
    /// Whether there were more labels than these.
    pub has_more_labels: bool,
}

/// One sum that a charge is added to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SumLine {
    /// Its kind.
    pub by: CostBy,
    /// Its value.
    pub value: String,
    /// If that is the id of a job: its name.
    pub name: Option<String>,
    /// Whether reports show the charge under this value. Otherwise it only counts for budgets.
    pub is_shown: bool,
    /// The sum that it was added to: that of the value, or the shared one. `None` if its label has no sums that day.
    pub sum: Option<SumKey>,
}

impl SumKey {
    /// The head of a day and team, which comes before all their sums.
    #[must_use]
    pub const fn head(day: Day, team: TeamId) -> Self {
        Self { day, team, by: [0; 16], value: [0; 16] }
    }

    /// The sum of all values of a kind that have none of their own. It comes before the others of that kind.
    #[must_use]
    pub fn shared(day: Day, team: TeamId, by: &CostBy) -> Self {
        Self { by: digest("cost by", &codec::encode(by)), ..Self::head(day, team) }
    }

    /// The sum of one value.
    #[must_use]
    pub fn of(day: Day, team: TeamId, by: &CostBy, value: &str) -> Self {
        Self { value: digest("cost value", value.as_bytes()), ..Self::shared(day, team, by) }
    }

    /// What budgets count for a value that reports show in the shared sum (R234). No report reads it.
    #[must_use]
    pub fn unreported(day: Day, team: TeamId, by: &CostBy, value: &str) -> Self {
        Self { by: digest("cost unreported", &codec::encode(by)), ..Self::of(day, team, by, value) }
    }

    /// The sum of all that a team has spent on a day.
    #[must_use]
    pub fn total(day: Day, team: TeamId) -> Self {
        Self::of(day, team, &CostBy::Team, "")
    }

    /// Whether it is too old to be kept.
    #[must_use]
    pub const fn has_expired(&self, today: Day) -> bool {
        self.day.0.saturating_add(COST_DAYS_KEPT) < today.0
    }
}

impl Spenders {
    /// Those of one expense.
    pub(crate) fn of(booking: &Booking) -> Self {
        let lines = booking.lines.iter().filter(|line| matches!(line.by, CostBy::Label(_) | CostBy::Key));
        let common = lines.map(|line| SumKey::of(booking.day, booking.team, &line.by, &line.value)).collect();
        Self { common, jobs: booking.payers.last().map(|top| top.job).into_iter().collect() }
    }

    /// Adds those of one more expense.
    pub(crate) fn with(mut self, other: &Self) -> Self {
        self.common.retain(|sum| other.common.contains(sum));
        for job in &other.jobs {
            if self.has_all_jobs() && !self.jobs.contains(job) {
                self.jobs.push(*job);
            }
        }
        self
    }

    pub(crate) const fn has_all_jobs(&self) -> bool {
        self.jobs.len() <= SPENDERS_MAX
    }
}

impl Tally {
    /// What no refund will change.
    #[must_use]
    pub const fn settled(self) -> Money {
        self.spent.saturating_sub(self.open)
    }

    pub(crate) fn plus(self, other: Self) -> Self {
        Self { spent: self.spent + other.spent, open: self.open + other.open }
    }

    pub(crate) const fn minus(self, other: Self) -> Self {
        Self { spent: self.spent.saturating_sub(other.spent), open: self.open.saturating_sub(other.open) }
    }
}

impl DayHead {
    /// Whether costs with this label may be missing from its sums.
    #[must_use]
    pub fn omits(&self, by: &CostBy) -> bool {
        self.has_more_labels && matches!(by, CostBy::Label(_)) && !self.values.contains_key(by)
    }

    /// Counts one more value of a kind, if there is room for it.
    pub(crate) fn admit(&mut self, by: &CostBy) -> bool {
        let labels = || self.values.iter().filter(|(by, _)| matches!(by, CostBy::Label(_)));
        let is_label = matches!(by, CostBy::Label(_));
        if is_label && !self.values.contains_key(by) && labels().count() >= COST_LABELS_MAX {
            self.has_more_labels = true;
            return false;
        }
        let are_labels_full = is_label && labels().map(|(_, values)| values).sum::<u32>() >= COST_LABEL_VALUES_MAX;
        let values = self.values.entry(by.clone()).or_default();
        let has_room = *values < COST_VALUES_MAX && !are_labels_full;
        *values += u32::from(has_room);
        has_room
    }
}

impl SumLine {
    /// The budgets that read this sum.
    pub(crate) fn scope(&self) -> Option<BudgetScope> {
        let value = || self.value.clone();
        match &self.by {
            CostBy::Team => Some(BudgetScope::Team),
            CostBy::Token => Some(BudgetScope::Token(value())),
            CostBy::Queue => Some(BudgetScope::Queue(value())),
            CostBy::Label(name) => Some(BudgetScope::Label { name: name.clone(), value: value() }),
            CostBy::Model | CostBy::Key | CostBy::Job | CostBy::Name => None,
        }
    }
}
