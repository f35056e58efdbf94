//! Budgets: how much may be spent, by whom, and in which time. The ledger enforces them (R90).

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::day::Day;
use super::money::{Money, TextOrNumberVisitor};
use crate::ids::JobId;
use crate::limits::{AMOUNT_MAX, LABEL_NAME_BYTES_MAX, LABEL_VALUE_BYTES_MAX, PERSON_BYTES_MAX, QUEUE_BYTES_MAX};
use crate::refusal::{ErrorBody, ErrorCode};

/// As the value of a label in a [`BudgetScope`]: each value of that label, separately.
pub const EACH_VALUE: &str = "*";

/// A limit of spending. It is written as `5/day`, `100/month` or `5/day:wait`, also in JSON; for a single job also as `5`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// How much may be spent in one period.
    pub amount: Money,
    /// The period.
    pub period: Period,
    /// Whether a job that reaches the limit waits until the budget has room again. Otherwise the request fails.
    pub waits: bool,
}

/// The period that a budget covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Period {
    /// A day in UTC.
    Day,
    /// A calendar month in UTC.
    Month,
    /// The whole life of a job.
    Job,
}

/// Whose spending a budget limits. Each also covers the steps of its jobs, whatever their own queue and labels are.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum BudgetScope {
    /// All jobs of the team.
    Team,
    /// The jobs that were submitted with the token of this name, or by this person.
    Token(String),
    /// The jobs of this queue.
    Queue(String),
    /// The jobs with this value of a label.
    Label {
        /// The label.
        name: String,
        /// Its value. `*` gives the budget to each value that has none of its own for the same period.
        value: String,
    },
    /// One job, array or run.
    Job(JobId),
}

/// A budget that had no room for a charge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BudgetMet {
    /// Whose budget it is.
    pub scope: BudgetScope,
    /// The budget, as it was then.
    pub budget: Budget,
    /// How much of it was spent.
    pub spent: Money,
    /// The amount of the charge; for a model, its worst case. Null if the model has no price.
    pub needs: Option<Money>,
    /// When its period ends, in milliseconds since 1970.
    pub until_ms: Option<u64>,
    /// Whether the job was stopped, and waits for room.
    pub waits: bool,
}

/// A budget has reached 80 % for the first time in its period.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BudgetWarning {
    /// Whose budget it is.
    pub scope: BudgetScope,
    /// The budget.
    pub budget: Budget,
    /// How much of it is spent.
    pub spent: Money,
}

/// Why a text is not a valid budget.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a valid budget: {why}")]
pub struct ParseBudgetError {
    text: String,
    why: String,
}

impl Budget {
    /// What is wrong with it, if anything.
    #[must_use]
    pub fn fault(&self) -> Option<String> {
        if self.amount > Money::MAX {
            return Some(format!("a budget is at most {AMOUNT_MAX}"));
        }
        let waits_for_ever = self.waits && self.period == Period::Job;
        waits_for_ever.then(|| "a job can only wait for the next day or month, as with 5/day:wait".to_owned())
    }

    /// Why this scope can't have it, if so.
    #[must_use]
    pub fn fault_for(&self, scope: &BudgetScope) -> Option<String> {
        let lacks_period = self.period == Period::Job && !matches!(scope, BudgetScope::Job(_));
        self.fault()
            .or_else(|| lacks_period.then(|| format!("it needs a period, as in {0}/day or {0}/month", self.amount)))
    }
}

impl Period {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Day, Self::Month, Self::Job];

    /// The first day of the period that has this day.
    #[must_use]
    pub fn first(self, day: Day) -> Day {
        match self {
            Self::Day => day,
            Self::Month => day.first_of_month(),
            Self::Job => Day(0),
        }
    }

    /// When the period that has this day ends, in milliseconds since 1970.
    #[must_use]
    pub fn end_ms(self, day: Day) -> Option<u64> {
        match self {
            Self::Day => Some(day.next().start_ms()),
            Self::Month => Some(day.first_of_next_month().start_ms()),
            Self::Job => None,
        }
    }

    /// The stable text, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Day => "day",
            Self::Month => "month",
            Self::Job => "job",
        }
    }
}

impl BudgetScope {
    /// Whether it stands for each value of a label.
    #[must_use]
    pub fn is_each(&self) -> bool {
        matches!(self, Self::Label { value, .. } if value == EACH_VALUE)
    }

    /// The scope of each value of its label. `None` if it is no label.
    #[must_use]
    pub fn to_each(&self) -> Option<Self> {
        let Self::Label { name, .. } = self else { return None };
        Some(Self::Label { name: name.clone(), value: EACH_VALUE.to_owned() })
    }

    /// What is wrong with it, if anything.
    #[must_use]
    pub fn fault(&self) -> Option<String> {
        let check = |what: &str, text: &str, min: usize, max: usize| {
            let fits = (min..=max).contains(&text.len()) && !text.contains('\0');
            (!fits).then(|| format!("{what} must have {min} to {max} bytes, and no NUL"))
        };
        match self {
            Self::Team => None,
            Self::Token(name) => check("the name of a token", name, 1, PERSON_BYTES_MAX),
            Self::Queue(name) => check("the name of a queue", name, 1, QUEUE_BYTES_MAX),
            Self::Label { name, .. } if name.contains('=') => Some("the name of a label can't contain =".to_owned()),
            Self::Label { name, value } => check("the name of a label", name, 1, LABEL_NAME_BYTES_MAX)
                .or_else(|| check("the value of a label", value, 0, LABEL_VALUE_BYTES_MAX)),
            Self::Job(job) => job.of_task().map(|(array, _)| format!("a task has the budget of its array, {array}")),
        }
    }
}

impl BudgetMet {
    /// The error for the program whose charge was refused. `attempt` says what was tried.
    #[must_use]
    pub fn to_error(&self, attempt: &str, now_ms: u64) -> ErrorBody {
        let hint = match self.needs {
            None => "Ask an administrator to give the model a price.",
            Some(_) if self.waits => "The job begins again when the budget has room.",
            Some(needs) if needs > self.budget.amount && self.until_ms.is_none() => {
                "Ask for fewer tokens, or submit the job with a larger budget."
            }
            Some(needs) if needs > self.budget.amount => "Ask for fewer tokens, or raise it: quorla budget set",
            Some(_) if self.until_ms.is_some() => "Wait for the next period, or raise it: quorla budget set",
            Some(_) => "Submit the job with a larger budget. If it has failed, a retry gets the whole budget again.",
        };
        let helps = self.needs.is_some_and(|needs| needs <= self.budget.amount);
        let retry_after_ms = self.until_ms.filter(|_| helps).map(|until_ms| until_ms.saturating_sub(now_ms));
        let error = ErrorBody::new(ErrorCode::BudgetExceeded, format!("{attempt}: {self}")).hint(hint);
        ErrorBody { retry_after_ms, ..error }
    }
}

impl BudgetWarning {
    /// The input of the runs that read its event. The ledger stores this text, so a change needs a new version (R8).
    #[must_use]
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("it has no map")
    }
}

impl FromStr for Budget {
    type Err = ParseBudgetError;

    fn from_str(text: &str) -> Result<Self, ParseBudgetError> {
        let invalid = |why: String| ParseBudgetError { text: text.to_owned(), why };
        let (limit, then) = text.split_once(':').unwrap_or((text, "fail"));
        let (amount, period) = limit.split_once('/').unwrap_or((limit, "job"));
        let waits = match then.trim().to_ascii_lowercase().as_str() {
            "fail" => false,
            "wait" => true,
            _ => return Err(invalid("after the colon comes wait or fail, as in 5/day:wait".to_owned())),
        };
        let period = period.parse().map_err(invalid)?;
        let budget = Self { amount: amount.parse().map_err(|error| invalid(format!("{error}")))?, period, waits };
        budget.fault().map_or(Ok(budget), |why| Err(invalid(why)))
    }
}

impl FromStr for Period {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.trim().to_ascii_lowercase().as_str() {
            "day" | "d" => Ok(Self::Day),
            "month" => Ok(Self::Month),
            "job" => Ok(Self::Job),
            _ => Err(format!("the period is day or month, not {:?}", text.trim())),
        }
    }
}

impl fmt::Display for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.amount)?;
        if self.period != Period::Job {
            write!(f, "/{}", self.period.as_str())?;
        }
        f.write_str(if self.waits { ":wait" } else { "" })
    }
}

/// For people, such as `label customer=acme`.
impl fmt::Display for BudgetScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Team => f.write_str("the team"),
            Self::Token(name) => write!(f, "token {name}"),
            Self::Queue(name) => write!(f, "queue {name}"),
            Self::Label { name, value } => write!(f, "label {name}={value}"),
            Self::Job(job) => write!(f, "job {job}"),
        }
    }
}

impl fmt::Display for BudgetWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of the budget of {} for {} is spent", self.spent.shown(), self.budget, self.scope)
    }
}

impl fmt::Display for BudgetMet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the budget of {} for {}", Budget { waits: false, ..self.budget }, self.scope)?;
        let Some(needs) = self.needs else { return f.write_str(" applies, and the model has no price") };
        let left = self.budget.amount.saturating_sub(self.spent);
        write!(f, " has {} left, and the request needs {}", left.shown(), needs.shown())
    }
}

impl Serialize for Budget {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match serializer.is_human_readable() {
            true => serializer.collect_str(self),
            false => (self.amount, self.period, self.waits).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Budget {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if !deserializer.is_human_readable() {
            return Deserialize::deserialize(deserializer).map(|(amount, period, waits)| Self {
                amount,
                period,
                waits,
            });
        }
        deserializer
            .deserialize_any(TextOrNumberVisitor("a budget, such as \"5/day\""))?
            .parse()
            .map_err(serde::de::Error::custom)
    }
}

impl JsonSchema for Budget {
    fn schema_name() -> Cow<'static, str> {
        "Budget".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "An amount for each day or month in UTC; without a period, for the whole life of a job. With `:wait`, a \
                            job that meets it waits for room, and otherwise its request fails.",
            "pattern": "^[0-9]{1,12}(\\.[0-9]{1,12})?(/(day|month)(:wait)?)?$",
            "examples": ["5/day", "100/month:wait", "0.5"],
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::proptest;

    use super::*;

    #[test]
    fn a_budget_is_written_as_it_is_read() {
        for (text, shown) in [("5/day", "5/day"), ("0.50 / month : wait", "0.5/month:wait"), ("2:fail", "2")] {
            assert_eq!(text.parse::<Budget>().unwrap().to_string(), shown);
        }
        assert_eq!(serde_json::from_str::<Budget>("2.5").unwrap().to_string(), "2.5");
        for (text, why) in [("5/week", "day or month"), ("5:wait", "next day"), ("$5/day", "currency"), ("5:x", "wait")]
        {
            let message = text.parse::<Budget>().unwrap_err().to_string();
            assert!(message.contains(why), "{message}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_refused_or_means_what_is_printed(text in "[0-9.]{0,16}(/(day|month|\\PC{0,3}))?(:wait|:)?") {
            if let Ok(budget) = text.parse::<Budget>() {
                assert_eq!(budget.to_string().parse(), Ok(budget));
            }
        }
    }
}
