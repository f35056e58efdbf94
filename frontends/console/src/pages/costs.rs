//! Costs by day and by model, queue, job or label, and the state of the budgets.

mod series;

use maud::{Markup, html};
use quorla_client::{
    BudgetPage, BudgetScope, BudgetView, BudgetsQuery, Cost, CostBy, CostQuery, CostReply, CostReport, CostRequest,
    CostRow, ErrorBody, ErrorCode, Money, Reply, Request,
    limits::{BUDGET_WARNING_PERCENT, COST_ROWS_MAX},
};

use self::series::{SERIES_MAX, Series};
use crate::{
    chart,
    layout::Page,
    parts::{address, columns, count, hidden, job_link, next_page, number, text},
    site::Fields,
    team,
    visit::{READ, Visit, ask},
};

pub(super) const PATH: &str = "/console/costs";
const ROWS_MAX: u32 = 50;
const TIMES: [(&str, &str); 5] =
    [("today", "Today"), ("month", "This month"), ("30d", "30 days"), ("90d", "90 days"), ("400d", "400 days")];

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let invalid = |why: String| ErrorBody::new(ErrorCode::InvalidRequest, format!("sum up costs: {why}"));
    let label = query.text("label").filter(|name| !name.is_empty()).map(|name| format!("label:{name}"));
    let by: CostBy = label.as_deref().or(query.text("by")).unwrap_or("model").parse().map_err(invalid)?;
    let time = query.text("since").unwrap_or("30d");
    let since = time.parse().map_err(|error| invalid(format!("{error}")))?;
    let find = query.text("find").unwrap_or_default().trim();
    let skipped = query.optional::<u32>("from")?.unwrap_or(0).min(COST_ROWS_MAX);
    let asked = CostQuery {
        since,
        top: find.is_empty().then_some(skipped + ROWS_MAX),
        read: READ,
        ..CostQuery::by(by.clone())
    };
    let whole = report(visit, asked.clone()).await?;
    let daily = report(visit, CostQuery { daily: true, top: Some(SERIES_MAX), ..asked }).await?;
    let from = query.text("after").and_then(|from| from.parse().ok()).unwrap_or(0);
    let request = Request::Cost(CostRequest::Budgets(BudgetsQuery { scope: None, from, read: READ }));
    let budgets = ask!(visit, request, Reply::Cost(CostReply::Budgets(page)) => page);
    let series = Series::of(&whole);
    let (rows, has_more) = shown_rows(&whole, find, skipped);
    let next = (skipped + ROWS_MAX).to_string();
    let main = html! {
        (opening(&whole))
        (choices(visit, &by, time))
        @if !whole.rows.is_empty() {
            @if daily.since < daily.until { section id="days" { h2 { "By day" } (series.by_day(&daily)) } }
            section id="costs" {
                form.row id="find-cost" action=(PATH) {
                    (hidden("by", &whole.by)) (hidden("since", time))
                    input name="find" value=(find) aria-label="Part of a value" placeholder="Part of a value";
                    button { "Find" }
                }
                @if rows.is_empty() { p { "No row matches." } } @else { (table(&whole, &rows, &by, &series)) }
                @if has_more {
                    p { a href=(address(PATH, &[("by", &whole.by), ("since", time), ("find", find), ("from", &next)])) { "Next rows" } }
                } @else if whole.left_out > 0 {
                    p { small { "The cheapest " (count(whole.left_out, "value")) " have no row. Choose fewer days to find them." } }
                }
            }
        }
        section id="budgets" { h2 { "Budgets" } (budget_table(visit, &budgets)) }
        (next_page("Next budgets", PATH, &[("by", &whole.by), ("since", time)], budgets.next.map(|next| next.to_string()).as_deref()))
    };
    Ok(Page::new("Costs", "Costs", main))
}

/// One page of the rows whose value or name contains `find`, and whether another page follows.
fn shown_rows<'r>(report: &'r CostReport, find: &str, skipped: u32) -> (Vec<&'r CostRow>, bool) {
    let sought = find.to_lowercase();
    let matches = |row: &&CostRow| row.value.iter().chain(&row.name).any(|text| text.to_lowercase().contains(&sought));
    let mut rows: Vec<&CostRow> = report.rows.iter().filter(matches).skip(skipped as usize).collect();
    let has_more = match find {
        "" => report.left_out > 0 && skipped + ROWS_MAX < COST_ROWS_MAX,
        _ => rows.len() > ROWS_MAX as usize,
    };
    rows.truncate(ROWS_MAX as usize);
    rows.extend(report.rows.iter().filter(|row| find.is_empty() && row.value.is_none()));
    (rows, has_more)
}

/// What a job has cost. R227: an estimate is always marked.
pub(crate) fn cost(cost: &Cost) -> Markup {
    html! {
        (money(cost.amount))
        @if cost.estimated_requests > 0 {
            @if cost.estimated == cost.amount { " (estimated)" } @else { " (" (money(cost.estimated)) " estimated)" }
        }
    }
}

/// An inline amount, with two decimals, or with as many as it takes to show two significant digits. Its tooltip has the
/// exact value.
pub(crate) fn money(amount: Money) -> Markup {
    html! { span title=(amount.to_string()) { (rounded(amount)) } }
}

fn rounded(amount: Money) -> String {
    let exact = amount.shown();
    let zeros = exact.strip_prefix("0.").map(|decimals| decimals.bytes().take_while(|digit| *digit == b'0').count());
    let decimals = zeros.filter(|_| amount > Money::ZERO).map_or(2, |zeros| zeros + 2);
    let text = format!("{:.decimals$}", amount.to_f64());
    let (whole, decimals) = text.split_once('.').unwrap_or((&text, ""));
    format!("{}.{decimals}", number(whole))
}

async fn report(visit: &Visit, query: CostQuery) -> Result<CostReport, ErrorBody> {
    Ok(ask!(visit, Request::Cost(CostRequest::Report(query)), Reply::Cost(CostReply::Report(report)) => *report))
}

fn opening(report: &CostReport) -> Markup {
    let Cost { amount, estimated, input_tokens, output_tokens, requests, estimated_requests } = report.total;
    html! {
        h1 {
            @if requests == 0 { "Nothing was" } @else { (money(amount)) } " spent "
            @if report.since == report.until { "today" } @else { "since " (report.since.to_string()) }
        }
        p.lead {
            @if requests == 0 {
                "Requests to the cluster's models are recorded here, and what jobs add with " code { "job.spend" } "."
            } @else {
                (count(requests, "request")) ", with " (number(input_tokens)) " tokens in and " (number(output_tokens)) " out."
            }
            @if estimated_requests > 0 {
                " " b.held { (money(estimated)) " is an estimate" } ": the worst case of "
                (count(estimated_requests, "request")) " whose usage is not known."
            }
            " Days are in UTC."
        }
    }
}

fn choices(visit: &Visit, by: &CostBy, time: &str) -> Markup {
    let link = |by: &CostBy, time: &str| address(PATH, &[("by", &by.to_string()), ("since", time)]);
    let kinds = CostBy::PLAIN.into_iter().filter(|kind| *kind != CostBy::Team || visit.welcome.sees_all_teams);
    let label = if let CostBy::Label(name) = by { Some(name) } else { None };
    html! {
        p.row id="times" {
            @for (since, words) in TIMES { a href=(link(by, since)) aria-current=[(since == time).then_some("true")] { (words) } }
        }
        form.row id="kinds" action=(PATH) {
            span.dim { "By" }
            @for kind in kinds {
                a href=(link(&kind, time)) aria-current=[(kind == *by).then_some("true")] { (kind.to_string()) }
            }
            (hidden("since", time))
            label for="label" { "or label" }
            input.name id="label" name="label" value=[label] placeholder="customer";
            button { "Show" }
        }
    }
}

fn table(report: &CostReport, rows: &[&CostRow], by: &CostBy, series: &Series<'_>) -> Markup {
    let heading = match by {
        CostBy::Label(name) => format!("Label {name}"),
        other => {
            let name = other.to_string();
            format!("{}{}", name[..1].to_uppercase(), &name[1..])
        }
    };
    html! {
        table.stack {
            (columns(&[&heading, "Share", "#Cost", "#Estimated", "#Requests", "#Tokens in", "#Tokens out"]))
            tbody {
                @for row in rows {
                    tr {
                        th scope="row" { (value(row, by)) }
                        td.share { (chart::share(row.cost.amount, report.total.amount, series.class(row))) }
                        td.n.top { (money(row.cost.amount)) }
                        td.n data-label="Estimated" { @if row.cost.estimated_requests > 0 { (money(row.cost.estimated)) } }
                        td.n data-label="Requests" { (number(row.cost.requests)) }
                        td.n data-label="Tokens in" { (number(row.cost.input_tokens)) }
                        td.n data-label="Tokens out" { (number(row.cost.output_tokens)) }
                    }
                }
            }
        }
        p { small { "All rows, for a spreadsheet: " code { "quorla cost --by " (text(&report.by)) " -o csv" } } }
    }
}

fn value(row: &CostRow, by: &CostBy) -> Markup {
    let job = row.value.as_ref().filter(|_| *by == CostBy::Job).and_then(|id| id.parse().ok());
    html! {
        @match (job, &row.name) {
            (Some(job), Some(name)) => { (job_link(job, name)) " " small { (job.short()) } }
            _ if row.value.is_some() => (text(row.shown_value())),
            _ => span.dim { (row.shown_value()) },
        }
        @if let Some(team) = row.team.as_ref().filter(|_| *by != CostBy::Team) { " " small { "of " (text(team)) } }
    }
}

fn budget_table(visit: &Visit, page: &BudgetPage) -> Markup {
    html! {
        @if page.budgets.is_empty() {
            p { "There is none. An administrator sets one with " code { "quorla budget set --label customer=acme 5/day" } "." }
        } @else {
            table.stack {
                (columns(&["For", "Used", "#Spent", "#Budget", "Now", "#Until"]))
                tbody { @for budget in &page.budgets { (budget_row(visit, budget)) } }
            }
        }
    }
}

fn budget_row(visit: &Visit, view: &BudgetView) -> Markup {
    let percent = view.spent.percent_of(view.budget.amount);
    let is_short = percent >= u64::from(BUDGET_WARNING_PERCENT) || view.waiting > 0;
    let left = view.budget.amount.saturating_sub(view.spent);
    html! {
        tr {
            th scope="row" {
                @if let BudgetScope::Job(job) = view.scope { "job " (job_link(job, &job.short())) }
                @else { (text(&view.scope.to_string())) }
                (team::mark(visit, view.team.as_deref()))
            }
            @if view.scope.is_each() {
                td {}
                td.n.top { "for each value" }
            } @else {
                td.share { (chart::share(view.spent, view.budget.amount, if is_short { "held" } else { "running" })) }
                td.n.top.held[is_short] { (money(view.spent)) " (" (percent) " %)" }
            }
            td.n data-label="Budget" {
                (money(view.budget.amount)) @if view.until_ms.is_some() { " a " (view.budget.period.as_str()) }
            }
            td {
                @if view.waiting > 0 { b.held { (count(view.waiting, "job")) " waiting" } }
                @else if left == Money::ZERO {
                    b.held { @if view.budget.waits { "spent: jobs will wait" } @else { "spent: it refuses requests" } }
                }
                // A request is charged its worst case first, so it can be refused long before the budget is spent.
                @else {
                    span.held[is_short] {
                        @if view.budget.waits { "jobs wait if a request" } @else { "refuses a request that" }
                        " may cost more than " (money(left))
                    }
                }
            }
            td.n data-label="Until" { @if let Some(until) = view.until_ms { (visit.clock.at(until)) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::rounded;

    #[test]
    fn a_small_amount_is_not_rounded_to_nothing() {
        let shown = ["0", "0.000000031234", "0.0456", "0.5", "1234.567"].map(|text| rounded(text.parse().unwrap()));
        assert_eq!(shown, ["0.00", "0.000000031", "0.046", "0.50", "1,234.57"]);
    }
}
