//! Commands and records of costs and budgets.

use quorla_ledger::{
    command::{Command, Request},
    cost::{
        AttemptSpending, Booking, Budget, BudgetId, BudgetMet, BudgetRecord, BudgetScope, BudgetWarning, Charge,
        ChargeRecord, Cost, CostBy, CostCommand, CostOutcome, CostRefusal, Day, DayHead, Expense, JobSpending, Money,
        OpenCharge, Payer, Period, PeriodTally, Recheck, SumKey, SumLine, SumRecord, Tally, Used,
    },
    event::Event,
    ids::{Fence, TeamId},
    reply::Reply,
    step::Requester,
    tables,
    units::Millis,
};

use super::{Golden, commands::job};
use crate::{budgets::acme, build::ALICE, costs::charge_of};

const TEAM: TeamId = TeamId(2);
const DAY: Day = Day(20_000);
const AMOUNT: Money = Money::millionths(1_500_000);
const BUDGET: Budget = Budget { amount: AMOUNT, period: Period::Month, waits: true };

fn budget_id() -> BudgetId {
    BudgetId { team: TEAM, scope: acme(), period: Period::Month }
}

fn sum_key() -> SumKey {
    SumKey::of(DAY, TEAM, &CostBy::Label("customer".into()), "acme")
}

#[test]
fn costs_and_budgets_keep_their_bytes() {
    let mut golden = Golden::read("costs_v3.hex", include_str!("costs_v3.hex"));
    check_commands(&mut golden);
    check_records(&mut golden);
    golden.check_bytes("BudgetKey", &tables::budget(&budget_id()));
    golden.check_bytes("RecheckKey", &tables::budget_recheck(&budget_id()));
    golden.check_bytes("SpendingKey", &tables::spending(job()));
    golden.check_bytes("SumKey", &tables::cost_sum(sum_key()));
    golden.finish();
}

#[test]
fn open_charges_and_lower_estimates_keep_their_bytes() {
    let mut golden = Golden::read("charges_v4.hex", include_str!("charges_v4.hex"));
    golden.check("Used", &Used::AtMost { amount: AMOUNT, input_tokens: 3, output_tokens: 4 });
    golden.check("OpenCharge", &OpenCharge { attempt: Requester { job: job(), fence: Fence(9) }, number: 1 });
    golden.check_bytes("OpenChargeKey", &tables::open_charge(job()));
    golden.finish();
}

fn check_commands(golden: &mut Golden) {
    let attempt = Requester { job: job(), fence: Fence(9) };
    let request = || Request { principal: ALICE, id: job(), key: None, team: TEAM, trace: None };
    let known = Used::Known { amount: AMOUNT, input_tokens: 3, output_tokens: 4 };
    let commands = [
        CostCommand::Charge(Charge { number: 1, for_job: Some(job()), ..charge_of(attempt, "0.25") }),
        CostCommand::Refund { attempt, number: 1, used: known },
        CostCommand::Spend { request: request(), attempt, expense: Expense::new(AMOUNT, "search").paid() },
        CostCommand::SetBudget { request: request(), scope: acme(), budget: BUDGET },
        CostCommand::RemoveBudget { request: request(), scope: BudgetScope::Team, period: Some(Period::Day) },
        CostCommand::Resume(budget_id()),
        CostCommand::ExpireSums(vec![sum_key()]),
    ];
    golden.check("Commands", &commands.map(Command::from));
    golden.check("Used", &[Used::Nothing, Used::Unknown]);
    golden.check("Scopes", &[BudgetScope::Token("t".into()), BudgetScope::Queue("q".into()), BudgetScope::Job(job())]);
    golden.check("CostBy", &CostBy::PLAIN);

    let met = BudgetMet { scope: acme(), budget: BUDGET, spent: AMOUNT, needs: None, until_ms: Some(5), waits: true };
    let outcomes = [CostOutcome::Done, CostOutcome::Charged { is_limited: true }, CostOutcome::Met(Box::new(met))];
    golden.check("Replies", &outcomes.map(Reply::Cost));
    let refusals = [
        CostRefusal::IsReserved,
        CostRefusal::LabelsAreTooMany,
        CostRefusal::BudgetIsUnknown,
        CostRefusal::BudgetIsFixed,
        CostRefusal::BudgetsAreExhausted,
    ];
    golden.check("Refusals", &refusals.map(|refusal| Reply::Refused(refusal.into())));
    let warning = BudgetWarning { scope: acme(), budget: BUDGET, spent: AMOUNT };
    golden.check("Event", &Event::BudgetWarning(Box::new(warning)));
}

fn check_records(golden: &mut Golden) {
    let cost = Cost::of_request(AMOUNT, 3, 4).as_estimate();
    let fence = Fence(9);
    let tally = Tally { spent: AMOUNT, open: Money::whole(1) };
    let id = budget_id();
    let at = Millis(300);
    let record =
        BudgetRecord { id, budget: BUDGET, by: ALICE, at, is_fixed: true, unassigned: AMOUNT, warned: Some(DAY) };
    golden.check("BudgetRecord", &record);
    golden.check("Recheck", &Recheck { id: budget_id(), promised: AMOUNT, after: None });
    golden.check(
        "SumRecord",
        &SumRecord { value: Some("v".into()), name: Some("n".into()), cost, tally, spenders: None },
    );
    golden.check("DayHead", &DayHead { values: [(CostBy::Queue, 2)].into(), has_more_labels: true });

    let line =
        SumLine { by: CostBy::Job, value: "v".into(), name: Some("n".into()), is_shown: true, sum: Some(sum_key()) };
    let payer = Payer { job: job(), fence: Some(fence), budget: Some(BUDGET) };
    let booking = Some(Booking { team: TEAM, day: DAY, lines: vec![line], payers: vec![payer] });
    let spending = JobSpending {
        cost,
        attempts: vec![AttemptSpending { fence, cost }],
        tallies: vec![PeriodTally { period: Period::Job, first: Day(0), tally }],
        budget: Some(BUDGET),
        warned: Some(DAY),
        charges: vec![ChargeRecord { fence, number: 1, is_limited: true, worst: cost, booking }],
        passed_to: None,
    };
    golden.check("JobSpending", &spending);
}
