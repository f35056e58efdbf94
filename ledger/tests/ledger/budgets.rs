//! Budgets (R90): what they count, who may change them, their event, and the jobs that wait for them.

use quorla_api::limits::COST_LABELS_MAX;
use quorla_ledger::{
    command::{Command, CreateToken, Request, StepKind, Submit},
    cost::{
        BudgetMet, BudgetScope, BudgetWarning, Charge, CostCommand, CostOutcome, CostRefusal, Expense, Money, Period,
        Used,
    },
    event::Event,
    ids::{JobId, TeamId},
    outcome::{Exit, StopCause},
    record::JobState,
    reply::{Refusal, Reply},
    spec::{JobSpec, Restart},
    tables::Table,
    team::TeamCommand,
    token::TokenRole,
    units::Millis,
    version::{BUDGETS_FOR_EACH, SKIPS_ARE_NO_PROGRESS},
};

use crate::{
    build::{ALICE, BOB, call, labels, plain, slots},
    costs::{DAY_MS, DONE, charge_of, money, of_customer, used},
    definitions::reader,
    principals::token,
    teams::RED,
    world::World,
};

pub(crate) fn acme() -> BudgetScope {
    customer("acme")
}

fn customer(value: &str) -> BudgetScope {
    BudgetScope::Label { name: "customer".into(), value: value.into() }
}

fn with_budget(budget: &str, spec: JobSpec) -> JobSpec {
    JobSpec { budget: Some(Box::new(budget.parse().unwrap())), ..spec }
}

fn setting(request: Request, scope: BudgetScope, budget: &str) -> Command {
    CostCommand::SetBudget { request, scope, budget: budget.parse().unwrap() }.into()
}

fn met(reply: Reply) -> BudgetMet {
    let Reply::Cost(CostOutcome::Met(met)) = reply else { panic!("no budget was met: {reply:?}") };
    *met
}

impl World {
    pub(crate) fn set_budget(&mut self, scope: BudgetScope, budget: &str) {
        let command = setting(self.request(), scope, budget);
        assert_eq!(self.run(command), DONE);
    }

    /// Does what a leader does for jobs that wait for budgets.
    fn resume_all(&mut self) {
        loop {
            let Some(budget) = self.ledger.budgets_to_recheck().next().cloned() else { break };
            assert_eq!(self.run(CostCommand::Resume(budget).into()), DONE);
        }
        self.fire_all();
    }

    /// A job of the customer acme that needed this amount, and waits for it.
    fn waiter(&mut self, needs: &str) -> JobId {
        let job = self.running(of_customer("acme"));
        assert!(met(self.spend(job, needs)).waits);
        self.end(job, Exit::Signal(9));
        job
    }

    fn warnings(&self) -> Vec<BudgetWarning> {
        let warning = |event| if let Event::BudgetWarning(warning) = event { Some(*warning) } else { None };
        self.events().into_iter().filter_map(warning).collect()
    }
}

#[test]
fn each_kind_of_budget_counts_what_was_spent_before_and_no_step_escapes_it() {
    for kind in 0..5 {
        let (mut world, ..) = World::with_node(4);
        world.create_token(token(ALICE, "app", TokenRole::Admin));
        let top = world.running(of_customer("acme"));
        let step = world.running_step(top, "away", JobSpec { queue: "other".into(), ..of_customer("zeta") });
        assert_eq!(world.spend(step, "3"), DONE);

        let token = BudgetScope::Token("app".into());
        let queue = BudgetScope::Queue("default".into());
        let scope = [BudgetScope::Team, token, queue, acme(), BudgetScope::Job(top)][kind].clone();
        world.set_budget(scope.clone(), "5/day");
        let met = met(world.spend(step, "2.000000000001"));
        assert_eq!((&met.scope, met.spent, met.waits), (&scope, money("3"), false));
        assert_eq!(world.job(step).attempts[0].budget_met.as_deref(), Some(&met), "for `explain`");
        assert_eq!(world.spend(step, "2"), DONE, "all of it can be spent");
        assert_eq!(world.spending(top).cost.amount, money("5"));
    }
}

#[test]
fn a_budget_limits_only_its_own_scope_and_period() {
    let (mut world, ..) = World::with_node(4);
    world.set_budget(acme(), "2/day");
    world.set_budget(acme(), "3/month");
    let job = world.running(of_customer("acme"));
    let other = world.running(of_customer("zeta"));
    assert_eq!([world.spend(other, "100"), world.spend(job, "2")], [DONE; 2]);
    assert_eq!(met(world.spend(job, "1")).until_ms, Some(world.today().next().start_ms()));

    world.pass(DAY_MS);
    assert_eq!(world.spend(job, "1"), DONE);
    assert_eq!(met(world.spend(job, "1")).budget.period, Period::Month);
    world.now = world.today().first_of_next_month().start_ms();
    assert_eq!(world.spend(job, "2"), DONE);
}

#[test]
fn open_charges_count_until_their_refund_and_it_makes_no_room_in_a_later_period() {
    let (mut world, ..) = World::with_node(4);
    let top = world.running(with_budget("3/day", plain()));
    let [first, second, third] = ["a", "b", "c"].map(|name| world.running_step(top, name, plain()));
    let open = world.charge(first, "2");
    let charge = charge_of(world.attempt(second), "2");
    let patient = CostCommand::Charge(Charge { is_patient: true, ..charge.clone() });
    assert_eq!(world.refused(patient.into()), CostRefusal::IsReserved.into());
    assert_eq!(met(world.run(CostCommand::Charge(charge).into())).spent, money("2"));
    world.refund(open, used("1"));
    let of_yesterday = world.charge(second, "2");

    world.pass(DAY_MS);
    world.charge(third, "3");
    world.refund(of_yesterday, Used::Nothing);
    assert_eq!(met(world.spend(top, "1")).spent, money("3"));
}

#[test]
fn a_model_without_a_price_is_refused_only_where_a_budget_applies() {
    let (mut world, ..) = World::with_node(4);
    world.set_budget(acme(), "5/day:wait");
    let [limited, free] = ["acme", "zeta"].map(|customer| {
        let job = world.running(of_customer(customer));
        world.run(CostCommand::Charge(Charge { amount: None, ..charge_of(world.attempt(job), "0") }).into())
    });
    assert!(matches!(met(limited), BudgetMet { needs: None, waits: false, .. }));
    assert_eq!(free, Reply::Cost(CostOutcome::Charged { is_limited: false }));
}

#[test]
fn what_is_paid_already_is_recorded_beyond_the_budget() {
    let (mut world, ..) = World::with_node(4);
    let job = world.running(with_budget("1", plain()));
    let paid = world.expense(job, Expense::from(money("7")).paid());
    assert_eq!(world.run(paid), DONE);
    assert_eq!(met(world.spend(job, "0.01")).spent, money("7"));
}

#[test]
fn the_budget_of_a_job_covers_its_attempts_and_the_jobs_as_which_it_goes_on() {
    let mut world = World::new();
    world.register(1, slots(1));
    world.open(1, &[("loop", "")]);
    let first = world.submit(with_budget("5", call("loop")));
    world.plan_all();
    assert_eq!(world.spend(first, "2"), DONE);
    world.end(first, Exit::GivenUp);
    world.plan_all();
    assert_eq!(world.spend(first, "2"), DONE);
    world.set_budget(BudgetScope::Job(first), "4.5/month");
    let mut report = world.report(first, Exit::Code(0));
    report.end.continues = true;
    world.run(Command::EndAttempt(report));

    let next = world.lead()[0];
    assert_eq!(met(world.spend(next, "1")).budget.to_string(), "4.5/month");
    world.set_budget(BudgetScope::Job(next), "100/month");
    assert_eq!(met(world.spend(next, "2")).budget.to_string(), "5");
    world.set_budget(BudgetScope::Job(next), "6");
    assert_eq!(world.spend(next, "2"), DONE, "an administrator has replaced the one that it was submitted with");

    world.end(next, Exit::Code(0));
    world.check_all_is_removed();
    assert_eq!(world.count(Table::Budgets), 0);
}

#[test]
fn a_job_waits_without_a_slot_for_the_next_period_and_loses_no_attempt() {
    let (mut world, node, _) = World::with_node(2);
    world.set_budget(acme(), "2/day:wait");
    let job = world.running(of_customer("acme"));
    let request = world.running_step(job, "ask", plain());
    assert_eq!(world.spend(job, "1.5"), DONE);
    assert!(met(world.run(CostCommand::Charge(charge_of(world.attempt(request), "1")).into())).waits);
    assert!(matches!(world.state(job), JobState::Stopping { cause: StopCause::Wait, .. }), "the caller waits");
    world.end(request, Exit::Code(1));
    world.end(job, Exit::Signal(9));

    let midnight = world.today().next().start_ms();
    assert!(matches!(world.state(job), JobState::BackingOff { until, .. } if until == Millis(midnight)));
    assert_eq!(world.ledger.node(node).unwrap().free(), slots(2));
    assert_eq!(world.ledger.jobs_awaiting_budgets(TeamId::DEFAULT).collect::<Vec<_>>(), [job]);
    world.now = midnight - 1;
    assert_eq!(world.lead(), []);
    world.pass(1);
    assert_eq!(world.lead(), [job]);
    let again = world.running_step(job, "ask", plain());
    assert_ne!(again, request, "the request that has failed runs again");
    world.charge(again, "1");
}

#[test]
fn a_wait_is_no_failure_of_a_program_that_skips_a_step() {
    let (mut world, ..) = World::with_node(4);
    world.use_version(SKIPS_ARE_NO_PROGRESS);
    world.set_budget(acme(), "2/day:wait");
    let mut spec = of_customer("acme");
    spec.retry.attempts_max = 2;
    let job = world.running(spec);
    let skipped = world.request_kind(job, "first prompt", StepKind::Job);
    world.end(skipped, Exit::Code(0));
    assert_eq!(world.spend(job, "1.5"), DONE);
    assert!(met(world.spend(job, "1")).waits);
    world.end(job, Exit::Signal(9));
    world.now = world.today().next().start_ms();
    assert_eq!(world.lead(), [job]);
    let asked = world.request_kind(job, "second prompt", StepKind::Job);
    world.end(asked, Exit::Code(0));
    world.end(job, Exit::Code(1));
    assert!(!world.state(job).is_ended(), "it has failed only once");
}

#[test]
fn waiters_resume_as_far_as_a_budget_gets_room() {
    let (mut world, ..) = World::with_node(4);
    world.set_budget(acme(), "4/day:wait");
    let holder = world.running(of_customer("acme"));
    let open = world.charge(holder, "4");
    let waiters = ["3", "1", "2", "4"].map(|needs| world.waiter(needs));
    let resumed = |world: &mut World| {
        world.resume_all();
        waiters.map(|job| world.job(job).awaited_budget().is_none())
    };
    assert_eq!(resumed(&mut world), [false; 4]);
    world.refund(open, used("1"));
    assert_eq!(resumed(&mut world), [false, true, true, false]);
    world.set_budget(acme(), "4.5/day:wait");
    assert_eq!(resumed(&mut world), [true, true, true, false]);
    let removal = CostCommand::RemoveBudget { request: world.request(), scope: acme(), period: None };
    assert_eq!(world.run(removal.into()), DONE);
    assert_eq!(resumed(&mut world), [true; 4]);
    assert!(waiters.iter().all(|job| world.is_queued(*job)));
}

#[test]
fn a_budget_that_is_raised_while_its_waiter_is_being_stopped_is_not_missed() {
    let (mut world, ..) = World::with_node(4);
    world.set_budget(acme(), "0/day:wait");
    let job = world.running(of_customer("acme"));
    assert!(met(world.spend(job, "1")).waits);
    world.set_budget(acme(), "1/day:wait");
    world.resume_all();
    world.end(job, Exit::Signal(9));
    assert_eq!(world.lead(), [job]);
}

#[test]
fn nobody_waits_who_cannot_begin_again_or_would_never_fit() {
    let (mut world, ..) = World::with_node(4);
    world.set_budget(acme(), "2/day:wait");
    let job = of_customer("acme");
    let once = JobSpec { restart: Restart::Never, ..of_customer("acme") };
    let job = world.running(job);
    let once = world.running(once);
    assert_eq!(world.spend(job, "2"), DONE);
    assert!(!met(world.spend(once, "1")).waits);
    assert!(!met(world.spend(job, "3")).waits);
    world.set_budget(BudgetScope::Team, "2/month");
    assert!(!met(world.spend(job, "1")).waits, "a budget that lets it fail comes first");
    assert_eq!(world.lead().len(), 2);
}

#[test]
fn a_budget_has_one_event_in_each_period_when_four_fifths_are_spent() {
    let (mut world, ..) = World::with_node(4);
    world.define(reader("warn", "quorla.budget.warning"));
    world.set_budget(acme(), "10/day");
    let job = world.running(of_customer("acme"));
    let open = world.charge(job, "9");
    world.refund(open, used("7.99"));
    assert_eq!(world.warnings(), [], "a worst case is not spent yet");
    for amount in ["0.01", "1", "5"] {
        world.spend(job, amount);
    }
    world.pass(DAY_MS);
    world.spend(job, "9");
    assert_eq!(world.warnings().iter().map(|warning| warning.spent).collect::<Vec<_>>(), [money("8"), money("9")]);

    world.deliver_cluster_events();
    let mut inputs: Vec<String> = world.runs_of("warn").into_iter().map(|run| world.input_of(run)).collect();
    inputs.sort();
    let input = |spent| {
        format!(r#"{{"scope":{{"label":{{"name":"customer","value":"acme"}}}},"budget":"10/day","spent":"{spent}"}}"#)
    };
    assert_eq!(inputs, [input(8), input(9)]);
}

#[test]
fn a_team_has_its_own_budgets_and_cannot_change_those_of_the_cluster() {
    let mut world = World::with_teams(4);
    let team = RED;
    world.create_token(CreateToken { team: Some(team), ..token(BOB, "lead", TokenRole::Admin) });
    let by = |world: &mut World, principal| Request { principal, team, ..world.request() };
    let fixed = setting(by(&mut world, ALICE), BudgetScope::Team, "1/day");
    assert_eq!(world.run(fixed), DONE);

    let raise = setting(by(&mut world, BOB), BudgetScope::Team, "9/day");
    let removal = CostCommand::RemoveBudget { request: by(&mut world, BOB), scope: BudgetScope::Team, period: None };
    assert_eq!(
        [world.refused(raise), world.refused(removal.into())],
        [(); 2].map(|()| CostRefusal::BudgetIsFixed.into())
    );
    let own = setting(by(&mut world, BOB), BudgetScope::Team, "9/month");
    assert_eq!(world.run(own), DONE);

    let foreign = world.running(plain());
    assert_eq!(world.spend(foreign, "50"), DONE);
    let for_foreign = setting(by(&mut world, BOB), BudgetScope::Job(foreign), "0");
    assert_eq!(world.refused(for_foreign), Refusal::JobIsUnknown);
    let request = by(&mut world, BOB);
    let job = request.id;
    world.run(Command::Submit(Submit { request, spec: plain(), seed: 1 }));
    world.plan_all();
    let request = by(&mut world, BOB);
    let attempt = world.attempt(job);
    let reply = world.run(CostCommand::Spend { request, attempt, expense: money("2").into() }.into());
    assert_eq!(met(reply).spent, Money::ZERO);

    world.end(job, Exit::Code(0));
    let removal = TeamCommand::Remove { request: world.request(), name: "red".into() };
    assert_eq!(world.run(removal.into()), Reply::Team(team));
    world.run(TeamCommand::Sweep { team, keys: Vec::new() }.into());
    assert_eq!(world.count(Table::Budgets), 0);
}

#[test]
fn each_value_of_a_label_gets_the_budget_and_its_warning_unless_it_has_its_own() {
    let (mut world, ..) = World::with_node(4);
    world.use_version(BUDGETS_FOR_EACH);
    world.set_budget(customer("*"), "5/day");
    world.set_budget(customer("*"), "8/month");
    world.set_budget(acme(), "100/day");
    for name in ["beta", "zeta"] {
        let job = world.running(of_customer(name));
        assert_eq!([world.spend(job, "4"), world.spend(job, "1")], [DONE; 2]);
        let met = met(world.spend(job, "1"));
        assert_eq!((met.scope, met.spent, met.budget.period), (customer(name), money("5"), Period::Day));
    }
    let warned: Vec<BudgetScope> = world.warnings().into_iter().map(|warning| warning.scope).collect();
    assert_eq!(warned, ["beta", "zeta"].map(customer));

    let job = world.running(of_customer("acme"));
    assert_eq!(world.spend(job, "8"), DONE);
    assert_eq!(met(world.spend(job, "1")).budget.period, Period::Month);
    let without_label = world.running(plain());
    assert_eq!(world.spend(without_label, "100"), DONE);
}

#[test]
fn a_budget_for_each_value_is_exact_beyond_the_sums_of_reports() {
    let (mut world, ..) = World::with_node(4);
    world.use_version(BUDGETS_FOR_EACH);
    world.set_budget(customer("*"), "5/day");
    // These use up the labels that get sums today.
    let names: Vec<String> = (0..COST_LABELS_MAX).map(|number| format!("a{number}")).collect();
    for names in names.chunks(COST_LABELS_MAX / 2) {
        let pairs: Vec<(&str, &str)> = names.iter().map(|name| (name.as_str(), "x")).collect();
        let filler = world.running(JobSpec { labels: labels(&pairs), ..plain() });
        assert_eq!(world.spend(filler, "1"), DONE);
    }
    let [job, other] = ["acme", "zeta"].map(|name| world.running(of_customer(name)));
    let open = world.charge(job, "5");
    world.refund(open, used("4"));
    assert_eq!((world.spend(other, "3"), world.warnings().len()), (DONE, 1));
    assert_eq!(met(world.spend(job, "2")).spent, money("4"));

    world.set_budget(acme(), "6/day");
    assert_eq!(world.spend(job, "2"), DONE);
    assert_eq!(met(world.spend(job, "1")).spent, money("6"), "its own budget counts what it has spent before");
}

#[test]
fn raising_the_budget_of_each_value_resumes_the_jobs_that_then_fit() {
    let (mut world, ..) = World::with_node(4);
    world.use_version(BUDGETS_FOR_EACH);
    world.set_budget(customer("*"), "0/day:wait");
    // More values than one command passes on. The last one needs too much.
    for number in 0..=130 {
        let job = world.running(of_customer(&format!("c{number}")));
        assert!(met(world.spend(job, if number < 130 { "1" } else { "3" })).waits);
        world.end(job, Exit::Signal(9));
    }
    world.set_budget(customer("*"), "2/day:wait");
    world.resume_all();
    let awaited: Vec<BudgetScope> = world.ledger.awaited_budgets().map(|(id, _)| id.scope.clone()).collect();
    assert_eq!(awaited, [customer("c130")]);
}
