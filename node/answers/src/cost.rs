//! Records what jobs spend, sums it up, and manages budgets. The ledger enforces them (R90).

pub(super) mod charge;
mod http;
mod measure;
mod report;

use quorla_api::{
    BudgetPage, BudgetScope, BudgetView, BudgetsQuery, CostReply, CostRequest, Day, ErrorBody, ErrorCode, ReadLevel,
    RemoveBudget, Reply, SetBudget, Spend, Spent, limits::BUDGETS_LISTED_MAX,
};
use quorla_ledger::{
    Ledger,
    cost::{BudgetRecord, CostCommand, CostOutcome},
    ids::Fence,
    reply,
    step::Requester,
};
use quorla_node_base::metrics;

use crate::{
    handle::LedgerHandle,
    parts::Parts,
    people::name_of,
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
};

pub(super) use http::routes;

const SPEND_LESS: &str = "Spend less, or raise the budget: quorla budget set";

/// Answers requests about costs and budgets.
#[derive(Clone)]
pub(crate) struct CostAnswers {
    ledger: LedgerHandle,
}

impl CostAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone() }
    }

    pub(super) async fn answer_cost(&self, scope: Scope, request: CostRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        let (applied_index, reply) = match request {
            CostRequest::Spend(spend) => self.spend(scope, attempt, spend).await?,
            CostRequest::Report(query) => {
                let reading = self.ledger.read(scope, attempt, query.read).await?;
                let applied_index = reading.applied_index();
                let now_ms = self.ledger.time().0;
                let report = self.ledger.look(move || report::report(&reading, attempt, &query, now_ms)).await?;
                (applied_index, CostReply::Report(Box::new(report)))
            }
            CostRequest::Budgets(query) => self.list_budgets(scope, attempt, query).await?,
            CostRequest::SetBudget(SetBudget { request_id, scope: whose, budget, idempotency_key }) => {
                let request = scope.request(request_id, idempotency_key);
                let whose = trimmed(whose);
                if whose.is_each() && !self.ledger.inspect(Ledger::has_budgets_for_each) {
                    let message = format!("{attempt}: a budget for each value of a label needs a finished upgrade");
                    let hint = "Upgrade all nodes, and run `quorla cluster upgrade finish`.";
                    return Err(ErrorBody::new(ErrorCode::VersionUnsupported, message).hint(hint));
                }
                let command = CostCommand::SetBudget { request, scope: whose.clone(), budget };
                self.change_budgets(scope, attempt, whose, command).await?
            }
            CostRequest::RemoveBudget(RemoveBudget { request_id, scope: whose, period, idempotency_key }) => {
                let request = scope.request(request_id, idempotency_key);
                let whose = trimmed(whose);
                let command = CostCommand::RemoveBudget { request, scope: whose.clone(), period };
                self.change_budgets(scope, attempt, whose, command).await?
            }
        };
        Ok((applied_index, Reply::Cost(reply)))
    }

    async fn spend(&self, scope: Scope, attempt: &str, spend: Spend) -> IndexedResult<CostReply> {
        let Spend { request_id, job, fence, expense, idempotency_key } = spend;
        let request = scope.request(request_id, idempotency_key);
        let command = CostCommand::Spend { request, attempt: Requester { job, fence: Fence(fence) }, expense };
        let spend = async {
            let waits = match self.ledger.change(attempt, &command.into()).await? {
                reply::Reply::Cost(CostOutcome::Met(met)) => {
                    metrics::count_budget_refusal();
                    if !met.waits {
                        let error = met.to_error(attempt, self.ledger.time().0);
                        // The usual hint for this case is about the tokens of a model.
                        let never_fits = met.needs.is_some_and(|needs| needs > met.budget.amount);
                        return Err(if never_fits { error.hint(SPEND_LESS) } else { error });
                    }
                    true
                }
                reply::Reply::Cost(CostOutcome::Done) => false,
                _ => return Err(refuse::unexpected(attempt)),
            };
            Ok(CostReply::Spent(Spent { waits }))
        };
        self.ledger.applied_after(spend).await
    }

    /// Replies with the budgets that the scope has after the change.
    async fn change_budgets(
        &self,
        scope: Scope,
        attempt: &str,
        whose: BudgetScope,
        command: CostCommand,
    ) -> IndexedResult<CostReply> {
        let (applied_index, _) = self.ledger.write_visibly(attempt, &command.into()).await?;
        let read = ReadLevel::AtLeast(applied_index);
        self.list_budgets(scope, attempt, BudgetsQuery { scope: Some(whose), from: 0, read }).await
    }

    async fn list_budgets(&self, scope: Scope, attempt: &str, query: BudgetsQuery) -> IndexedResult<CostReply> {
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        let applied_index = reading.applied_index();
        let whose = query.scope.map(trimmed);
        let page = self.ledger.look_with(self, move |answers| {
            let mut records: Vec<(BudgetRecord, bool)> = answers.ledger.inspect(|ledger| {
                // A scope is a name, and so is looked up in one team.
                let wanted = |record: &&BudgetRecord| match &whose {
                    Some(whose) => record.id.team == scope.team && *whose == record.id.scope,
                    None => scope.sees(record.id.team),
                };
                let before = usize::try_from(query.from).unwrap_or(usize::MAX);
                let own = ledger.all_budgets().filter(wanted).map(|record| (record, false));
                let of_each =
                    whose.as_ref().map(|whose| ledger.budgets_from_each(scope.team, whose)).unwrap_or_default();
                let all = own.chain(of_each.iter().map(|record| (record, true)));
                let listed = all.skip(before).take(BUDGETS_LISTED_MAX + 1);
                listed.map(|(record, from_each)| (record.clone(), from_each)).collect()
            });
            let has_more = records.len() > BUDGETS_LISTED_MAX;
            records.truncate(BUDGETS_LISTED_MAX);
            let next = u32::try_from(records.len()).ok().filter(|_| has_more).map(|listed| query.from + listed);
            let budgets =
                records.into_iter().map(|(record, from_each)| answers.budget_view(&reading, record, from_each));
            budgets.collect::<Result<_, _>>().map(|budgets| BudgetPage { budgets, next })
        });
        Ok((applied_index, CostReply::Budgets(page.await?)))
    }

    fn budget_view(&self, reading: &Reading, record: BudgetRecord, from_each: bool) -> ApiResult<BudgetView> {
        let today = Day::at(self.ledger.time().0);
        let tally = reading.tally(&record.id, today)?;
        let waiting = self.ledger.inspect(|ledger| ledger.budget_waiters(&record.id));
        Ok(BudgetView {
            budget: record.budget,
            spent: tally.spent,
            reserved: tally.open,
            unassigned: record.unassigned_on(today),
            until_ms: record.id.period.end_ms(today),
            waiting: u32::try_from(waiting).unwrap_or(u32::MAX),
            fixed: record.is_fixed,
            set_by: name_of(&self.ledger, record.by),
            set_ms: record.at.0,
            team: reading.team_name(record.id.team),
            scope: record.id.scope,
            from_each,
        })
    }
}

/// `night ` is the queue `night`, as in a job.
fn trimmed(scope: BudgetScope) -> BudgetScope {
    match scope {
        BudgetScope::Queue(queue) => BudgetScope::Queue(quorla_api::text::name(&queue).to_owned()),
        other => other,
    }
}
