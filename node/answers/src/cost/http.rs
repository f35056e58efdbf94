//! Costs and budgets over HTTP.

use axum::http::StatusCode;
use quorla_api::{
    Budget, BudgetPage, BudgetScope, BudgetsQuery, CostBy, CostQuery, CostReply, CostReport, CostRequest, Day, Expense,
    Money, Period, ReadLevel, RemoveBudget, Reply, Request, SetBudget, Spend, Spent,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    document::Operation,
    input::{Json, Key, Query, Received},
    output::Found,
    problem::Problem,
    route::{Answer, GET, Input, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::job_at::JobAt;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(GET, "/v1/costs", "report_costs", "Sum up costs by team, queue, model, job or label", report)
            .tried_with("?by=label:customer&since=30d"),
        Route::new(POST, "/v1/jobs/{id}/spend", "spend", "Record what a running job pays for a service", spend)
            .tried_with(r#"{"fence": 12, "amount": "0.02", "on": "search"}"#),
        Route::new(GET, "/v1/budgets", "list_budgets", "List the budgets, with what is spent of them", list),
        Route::new(POST, "/v1/budgets", "set_budget", "Set a budget, in place of that of its scope and period", set)
            .tried_with(r#"{"scope": {"label": {"name": "customer", "value": "acme"}}, "budget": "5/day"}"#),
        Route::new(POST, "/v1/budgets/remove", "remove_budget", "Remove the budgets of a scope", remove)
            .tried_with(r#"{"scope": {"label": {"name": "customer", "value": "acme"}}}"#),
    ]
}

/// The grouping and period of a cost report.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CostsQuery {
    /// `team`, `token`, `queue`, `model`, `key`, `job`, `name` or `label:NAME`. Default: `model`.
    by: Option<String>,
    /// The first day: a date, a span such as `30d`, `today` or `month`. Default: `30d`.
    since: Option<String>,
    /// The last day. Default: today.
    until: Option<Day>,
    /// Whether each day has rows of its own.
    daily: Option<bool>,
    /// How many of the most expensive values get their own rows. Default and maximum: 10,000.
    top: Option<u32>,
}

async fn report(asked: RequestContext, Query(given): Query<CostsQuery>) -> Answer<Found<CostReport>> {
    let invalid = |name: &str, why: String| Problem::invalid(format!("read the parameter `{name}`: {why}"));
    let by = given.by.map_or(Ok(CostBy::Model), |by| by.parse()).map_err(|why| invalid("by", why))?;
    let mut query =
        CostQuery { until: given.until, daily: given.daily == Some(true), top: given.top, ..CostQuery::by(by) };
    if let Some(since) = given.since {
        query.since = since.parse().map_err(|error| invalid("since", format!("{error}")))?;
    }
    match ask!(asked, Request::Cost(CostRequest::Report(query)), Reply::Cost) {
        CostReply::Report(report) => Ok(Found(*report)),
        _ => Err(Problem::unexpected()),
    }
}

/// An expense of a job's current attempt, for a service other than the cluster's models.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewExpense {
    /// The fence of the attempt.
    fence: u64,
    /// The amount spent.
    amount: Money,
    /// The name of the service, which reports list among the models.
    on: Option<String>,
    /// Tokens of the prompt, if the service is a model.
    #[serde(default)]
    input_tokens: u64,
    /// Tokens of the answer.
    #[serde(default)]
    output_tokens: u64,
    /// Whether it is already paid. If so, it is recorded even if it exceeds a budget.
    #[serde(default)]
    paid: bool,
}

impl Input for NewExpense {
    fn describe(operation: &mut Operation<'_>) {
        Json::<Self>::describe(operation);
        operation.refuses(&[StatusCode::PAYMENT_REQUIRED]);
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        Ok(Json::<Self>::read(asked, received).await?.0)
    }
}

async fn spend(asked: RequestContext, (JobAt(job), new, Key(key)): (JobAt, NewExpense, Key)) -> Answer<Found<Spent>> {
    let NewExpense { fence, amount, on, input_tokens, output_tokens, paid } = new;
    let expense = Expense { amount, on, input_tokens, output_tokens, paid };
    let spend = Spend { request_id: asked.front().draw_request(), job, fence, expense, idempotency_key: key };
    match ask!(asked, Request::Cost(CostRequest::Spend(spend)), Reply::Cost) {
        CostReply::Spent(spent) => Ok(Found(spent)),
        _ => Err(Problem::unexpected()),
    }
}

/// Which budgets are listed.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct BudgetsFrom {
    /// `next` of the previous page.
    from: Option<u32>,
    /// Only the budgets that limit this value of a label, such as `customer=acme`, with what that value has spent.
    label: Option<String>,
}

async fn list(asked: RequestContext, Query(page): Query<BudgetsFrom>) -> Answer<Found<BudgetPage>> {
    let of_label = |label: String| match label.split_once('=') {
        Some((name, value)) => Ok(BudgetScope::Label { name: name.to_owned(), value: value.to_owned() }),
        None => Err(Problem::invalid("read the parameter `label`: write NAME=VALUE")),
    };
    let query = BudgetsQuery {
        scope: page.label.map(of_label).transpose()?,
        from: page.from.unwrap_or(0),
        read: ReadLevel::Linearizable,
    };
    budgets(asked, CostRequest::Budgets(query)).await
}

/// A budget and its scope.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewBudget {
    /// Whose spending it limits.
    scope: BudgetScope,
    /// The budget.
    budget: Budget,
}

async fn set(
    asked: RequestContext,
    (Json(new), Key(idempotency_key)): (Json<NewBudget>, Key),
) -> Answer<Found<BudgetPage>> {
    let request_id = asked.front().draw_request();
    let set = SetBudget { request_id, scope: new.scope, budget: new.budget, idempotency_key };
    budgets(asked, CostRequest::SetBudget(set)).await
}

/// The budgets to remove.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FormerBudget {
    /// The scope of the budgets.
    scope: BudgetScope,
    /// Only the budget with this period. Default: all.
    period: Option<Period>,
}

async fn remove(
    asked: RequestContext,
    (Json(former), Key(key)): (Json<FormerBudget>, Key),
) -> Answer<Found<BudgetPage>> {
    let request_id = asked.front().draw_request();
    let remove = RemoveBudget { request_id, scope: former.scope, period: former.period, idempotency_key: key };
    budgets(asked, CostRequest::RemoveBudget(remove)).await
}

async fn budgets(asked: RequestContext, request: CostRequest) -> Answer<Found<BudgetPage>> {
    match ask!(asked, Request::Cost(request), Reply::Cost) {
        CostReply::Budgets(page) => Ok(Found(page)),
        _ => Err(Problem::unexpected()),
    }
}
