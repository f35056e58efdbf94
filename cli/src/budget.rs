//! `quorla budget`: sets, lists and removes budgets.

use clap::{Args, Subcommand};
use quorla_client::{
    Budget, BudgetScope, BudgetView, Client, CostRequest, ErrorCode, Money, Period, RemoveBudget, Request, SetBudget,
};

use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::{key, label};
use crate::output::{Document, Output, Table, date, json, printed};
use crate::session::{Connected, Session};

const SET_EXAMPLES: &str = "Examples:\n  quorla budget set --label customer=acme 5/day\n  \
    quorla budget set --label 'customer=*' 5/day   each customer that has no daily budget of its own\n  \
    quorla budget set --queue reviews 20/day:wait\n  quorla budget set --token ci 100/month\n  \
    quorla budget set --team shop 1000/month       the whole team\n  quorla budget set --job last 10\n\n\
    Days and months are in UTC. A new budget counts what was spent earlier in its period. A request that would exceed \
    the budget fails. With :wait, its job is stopped, and restarts in the next period, or as soon as there is room. A \
    budget covers the steps of its jobs, whatever their own queue and labels are. A team can't change a budget that \
    an administrator of the cluster has set.";
const LIST_EXAMPLES: &str = "Examples:\n  quorla budget list\n  quorla budget list --label customer=acme -o json";
const REMOVE_EXAMPLES: &str = "Examples:\n  quorla budget remove --label customer=acme\n  \
    quorla budget remove --team shop month\n\nJobs that wait for it restart at once.";

#[derive(Debug, Subcommand)]
pub(crate) enum BudgetCommand {
    /// Limit what a team, token, queue, label value or job may spend
    #[command(after_help = SET_EXAMPLES)]
    Set(Set),
    /// List the budgets and how much of each is spent
    #[command(after_help = LIST_EXAMPLES)]
    List(BudgetScopeFlags),
    /// Remove a budget
    #[command(after_help = REMOVE_EXAMPLES)]
    Remove(Remove),
}

#[derive(Debug, Args)]
#[group(multiple = false)]
pub(crate) struct BudgetScopeFlags {
    /// Select the jobs with this label; the value * stands for each value, separately
    #[arg(short, long, value_name = "NAME=VALUE", value_parser = label)]
    label: Option<(String, String)>,
    /// Select the jobs of this queue
    #[arg(short, long, value_name = "QUEUE")]
    queue: Option<String>,
    /// Select the jobs that were submitted with the token of this name, or by this person
    #[arg(long, value_name = "NAME")]
    token: Option<String>,
    /// Select one job, array or run; this replaces its own --budget for the same period
    #[arg(long, value_name = "JOB")]
    job: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Set {
    /// Amount and period: 5/day, 100/month, 5/day:wait. Applies to the whole team, unless a flag selects some of its
    /// jobs
    #[arg(value_name = "BUDGET")]
    budget: Budget,
    #[command(flatten)]
    whose: BudgetScopeFlags,
    #[command(flatten)]
    change: Change,
}

#[derive(Debug, Args)]
pub(crate) struct Remove {
    /// Only the budget with this period: day or month [default: all]. Applies to the whole team, unless a flag selects
    /// some of its jobs
    #[arg(value_name = "PERIOD")]
    period: Option<Period>,
    #[command(flatten)]
    whose: BudgetScopeFlags,
    #[command(flatten)]
    change: Change,
}

#[derive(Debug, Args)]
struct Change {
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Show the current budgets, and change nothing
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(command: BudgetCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?;
    let budgets = match command {
        BudgetCommand::Set(arguments) => set(arguments, &connected, output).await?,
        BudgetCommand::Remove(arguments) => remove(arguments, &connected, output).await?,
        BudgetCommand::List(whose) => {
            let budgets = connected.client.budgets(whose.scope(&connected).await?).await?;
            if budgets.is_empty() && output.on_screen() {
                output.say("quorla: there is no budget; `quorla budget set --help` shows how to set one");
            }
            budgets
        }
    };
    for view in budgets.iter().filter(|view| view.unassigned > Money::ZERO) {
        let scope = &view.scope;
        let amount = view.unassigned.shown();
        output.say(format!(
            "quorla: warning: {scope} may have spent up to {amount} more, before it had a budget, on days with too many values"
        ));
    }
    printed(output, &document(&budgets), Exit::OK)
}

async fn set(set: Set, connected: &Connected, output: &Output) -> Result<Vec<BudgetView>, Fault> {
    let Set { budget, whose, change: Change { idempotency_key, dry_run } } = set;
    let Connected { client, profile, .. } = connected;
    let scope = whose.scope(connected).await?.unwrap_or(BudgetScope::Team);
    if let Some(fault) = scope.fault().or_else(|| budget.fault_for(&scope)) {
        return Err(Fault::usage(format!("set a budget: {fault}")));
    }
    if let BudgetScope::Token(name) = &scope
        && let Ok(tokens) = client.tokens().await
        && !tokens.iter().any(|token| token.name == *name || token.person.as_ref() == Some(name))
    {
        output.say(format!("quorla: warning: no token or person is called {name} now; see quorla token list"));
    }
    if !dry_run {
        return Ok(client.set_budget(scope, budget, idempotency_key).await?);
    }
    let asked = SetBudget { request_id: client.draw_request_id(), scope: scope.clone(), budget, idempotency_key };
    let (_, present) = try_out(client, CostRequest::SetBudget(asked), &scope, Some(budget.period)).await?;
    output
        .say(format!("quorla: {scope} would get a budget of {budget}; these are its present ones (profile {profile})"));
    Ok(present)
}

async fn remove(remove: Remove, connected: &Connected, output: &Output) -> Result<Vec<BudgetView>, Fault> {
    let Remove { period, whose, change: Change { idempotency_key, dry_run } } = remove;
    let Connected { client, profile, .. } = connected;
    let scope = whose.scope(connected).await?.unwrap_or(BudgetScope::Team);
    if !dry_run {
        let left = client.remove_budget(scope.clone(), period, idempotency_key).await?;
        output.say(format!("quorla: the budget for {scope} is removed (profile {profile})"));
        return Ok(left);
    }
    let asked = RemoveBudget { request_id: client.draw_request_id(), scope: scope.clone(), period, idempotency_key };
    let (checked, mut present) = try_out(client, CostRequest::RemoveBudget(asked), &scope, period).await?;
    present.retain(|view| !view.from_each && period.is_none_or(|period| period == view.budget.period));
    if present.is_empty() {
        return Err(checked.refusal(ErrorCode::NotFound, "there is no such budget").into());
    }
    output.say(format!("quorla: these budgets would be removed (profile {profile})"));
    Ok(present)
}

/// Refuses what the cluster would refuse, and returns the current budgets of the scope.
async fn try_out(
    client: &Client,
    request: CostRequest,
    scope: &BudgetScope,
    period: Option<Period>,
) -> Result<(DryRun, Vec<BudgetView>), Fault> {
    let is_removal = matches!(request, CostRequest::RemoveBudget(_));
    let checked = DryRun::of(client, &Request::Cost(request)).await?;
    let present = client.budgets(Some(scope.clone())).await?;
    let is_fixed = |view: &BudgetView| view.fixed && period.is_none_or(|period| period == view.budget.period);
    if present.iter().filter(|view| !is_removal || !view.from_each).any(is_fixed) && client.welcome().await?.has_team()
    {
        return Err(checked.refusal(ErrorCode::Denied, "an administrator of the cluster has set this budget").into());
    }
    Ok((checked, present))
}

impl BudgetScopeFlags {
    async fn scope(self, connected: &Connected) -> Result<Option<BudgetScope>, Fault> {
        if let Some(job) = &self.job {
            return Ok(Some(BudgetScope::Job(connected.job_to_change(job).await?)));
        }
        let label = self.label.map(|(name, value)| BudgetScope::Label { name, value });
        Ok(label.or(self.queue.map(BudgetScope::Queue)).or(self.token.map(BudgetScope::Token)))
    }
}

fn document(budgets: &[BudgetView]) -> Document {
    let mut table = Table::new(["FOR", "BUDGET", "SPENT", "RESERVED", "USED", "WAITING", "UNTIL", "SET_BY"]);
    for view in budgets {
        let scope = format!("{}{}", view.scope, if view.from_each { " (from *)" } else { "" });
        // Each value has its own spending.
        let of_one = |text: String| if view.scope.is_each() { "-".to_owned() } else { text };
        table.row([
            view.team.as_ref().map_or_else(|| scope.clone(), |team| format!("{scope} ({team})")),
            view.budget.to_string(),
            of_one(view.spent.shown()),
            of_one(view.reserved.shown()),
            of_one(format!("{} %", view.spent.percent_of(view.budget.amount))),
            view.waiting.to_string(),
            view.until_ms.map_or_else(|| "-".to_owned(), date),
            quorla_client::words::who(&view.set_by),
        ]);
    }
    Document { json: json(&budgets), table, ids: budgets.iter().map(|view| view.scope.to_string()).collect() }
}
