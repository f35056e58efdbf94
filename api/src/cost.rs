//! Operations on costs and budgets. Requests to models are charged by the node that makes them, and have no operation here.

mod budget;
mod day;
mod money;
mod view;

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

pub use budget::{Budget, BudgetMet, BudgetScope, BudgetWarning, EACH_VALUE, ParseBudgetError, Period};
pub use day::{Day, ParseDayError, Since};
pub use money::{Money, ParseMoneyError, Price};
pub use view::{BudgetPage, BudgetView, Cost, CostReport, CostRow, Spent};

use crate::ids::{JobId, RequestId};
use crate::limits::{AMOUNT_MAX, CHARGED_TOKENS_MAX, LABEL_NAME_BYTES_MAX, PAID_NAME_BYTES_MAX};
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::request::ReadLevel;

/// A request about costs or budgets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CostRequest {
    /// Adds what a running attempt pays for a service to its costs.
    Spend(Spend),
    /// Sums up costs.
    Report(CostQuery),
    /// Sets a budget, in place of the one with the same scope and period.
    SetBudget(SetBudget),
    /// Removes budgets.
    RemoveBudget(RemoveBudget),
    /// Lists budgets.
    Budgets(BudgetsQuery),
}

/// A reply to a [`CostRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CostReply {
    /// To `Spend`.
    Spent(Spent),
    /// To `Report`.
    Report(Box<CostReport>),
    /// To `Budgets`; to `SetBudget` and `RemoveBudget`, with the budgets that the scope has now.
    Budgets(BudgetPage),
}

/// A job's payment for a service other than the cluster's models.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expense {
    /// The money.
    pub amount: Money,
    /// The name of the service, which reports list among the models.
    pub on: Option<String>,
    /// Tokens of the prompt, if the service is a model.
    pub input_tokens: u64,
    /// Tokens of the answer.
    pub output_tokens: u64,
    /// Whether it is paid already. Then it is recorded even if a budget has no room for it.
    pub paid: bool,
}

/// See [`CostRequest::Spend`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Spend {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The job or task.
    pub job: JobId,
    /// The fence of its running attempt.
    pub fence: u64,
    /// What it pays.
    pub expense: Expense,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// The query for a cost report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CostQuery {
    /// What the rows are grouped by.
    pub by: CostBy,
    /// The first day.
    pub since: Since,
    /// The last day. `None`: today.
    pub until: Option<Day>,
    /// Whether each day has rows of its own.
    pub daily: bool,
    /// How many values get rows, the most expensive ones. `None`: as many as a report can have.
    pub top: Option<u32>,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// What costs are grouped by.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum CostBy {
    /// The team.
    Team,
    /// The person who has submitted the job, or else the name of the token.
    Token,
    /// The queue of the job that has spent, or has asked the model.
    Queue,
    /// The name of the model, or of the paid service.
    Model,
    /// The key of that job, or else of its nearest ancestor that has one.
    Key,
    /// The job, array or run at the top of the tree of steps.
    Job,
    /// The name of that job.
    Name,
    /// The value of this label on the job, or else on its nearest ancestor that has it.
    Label(String),
}

/// See [`CostRequest::SetBudget`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetBudget {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// Whose spending it limits.
    pub scope: BudgetScope,
    /// The budget.
    pub budget: Budget,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// See [`CostRequest::RemoveBudget`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveBudget {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// Whose budgets they are.
    pub scope: BudgetScope,
    /// The period of the one to remove. `None` removes all.
    pub period: Option<Period>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// Which budgets are listed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BudgetsQuery {
    /// Only those of this scope. For the value of a label, also those that it gets as one of each value.
    pub scope: Option<BudgetScope>,
    /// `next` of the previous page, or 0.
    pub from: u32,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

impl CostRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        let (name, attempt, effect, access) = match self {
            Self::Spend(_) => ("spend", "record a cost", Effect::Changes, Access::Clients),
            Self::Report(_) => ("report_costs", "sum up costs", Effect::Repeatable, Access::Clients),
            Self::SetBudget(_) => ("set_budget", "set a budget", Effect::Changes, Access::Admins),
            Self::RemoveBudget(_) => ("remove_budget", "remove a budget", Effect::Changes, Access::Admins),
            Self::Budgets(_) => ("list_budgets", "list the budgets", Effect::Repeatable, Access::Clients),
        };
        Operation { name, attempt, effect, access, reach: Reach::Team, answered: Answered::AtOnce }
    }
}

impl Expense {
    /// An expense of this amount for the named service.
    #[must_use]
    pub fn new(amount: Money, on: impl Into<String>) -> Self {
        Self { amount, on: Some(on.into()), ..Self::default() }
    }

    /// Says that it is paid already, so that no budget refuses it.
    #[must_use]
    pub const fn paid(mut self) -> Self {
        self.paid = true;
        self
    }

    /// What is wrong with it, if anything.
    #[must_use]
    pub fn fault(&self) -> Option<String> {
        let is_unfit =
            |name: &String| !(1..=PAID_NAME_BYTES_MAX).contains(&name.len()) || name.contains(char::is_control);
        if self.on.as_ref().is_some_and(is_unfit) {
            return Some(format!(
                "the name of a service has 1 to {PAID_NAME_BYTES_MAX} bytes, and no control character"
            ));
        }
        let fits = self.amount <= Money::MAX && self.input_tokens.max(self.output_tokens) <= CHARGED_TOKENS_MAX;
        (!fits).then(|| format!("one request can cost at most {AMOUNT_MAX}, and have {CHARGED_TOKENS_MAX} tokens"))
    }
}

impl From<Money> for Expense {
    fn from(amount: Money) -> Self {
        Self { amount, ..Self::default() }
    }
}

impl CostQuery {
    /// The sums of the last 30 days.
    #[must_use]
    pub fn by(by: CostBy) -> Self {
        let since = Since::AgoMs(Day(30).start_ms());
        Self { by, since, until: None, daily: false, top: None, read: ReadLevel::default() }
    }
}

impl CostBy {
    /// All but labels.
    pub const PLAIN: [Self; 7] = [Self::Team, Self::Token, Self::Queue, Self::Model, Self::Key, Self::Job, Self::Name];
}

impl FromStr for CostBy {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let label = text.strip_prefix("label:").filter(|name| (1..=LABEL_NAME_BYTES_MAX).contains(&name.len()));
        let label = label.filter(|name| !name.contains(['=', '\0'])).map(|name| Self::Label(name.to_owned()));
        label.or_else(|| Self::PLAIN.into_iter().find(|by| by.to_string() == text)).ok_or_else(|| {
            format!("costs can't be summed up by {text:?}: use team, token, queue, model, key, job, name or label:NAME")
        })
    }
}

impl fmt::Display for CostBy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Team => "team",
            Self::Token => "token",
            Self::Queue => "queue",
            Self::Model => "model",
            Self::Key => "key",
            Self::Job => "job",
            Self::Name => "name",
            Self::Label(name) => return write!(f, "label:{name}"),
        })
    }
}
