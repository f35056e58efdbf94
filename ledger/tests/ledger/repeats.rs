//! Retries from a step, and the consent that steps with `restart = never` need before they are repeated (R63).

use quorla_ledger::{
    command::{Command, DefinitionCommand, RecordOrder, RequestStep, RetryFrom, StepKind},
    ids::JobId,
    outcome::{Exit, Tails},
    record::JobState,
    reply::Reply,
    spec::Restart,
    step::{ORDER_PAGE_BYTES, Requester, StepList},
    tables,
    version::EFFECTS_UNDONE,
};

use crate::{build::plain, runs::nightly, world::World};

impl World {
    pub(crate) fn retry_from_step(&mut self, job: JobId, number: u32) -> Reply {
        let from = Some(number.to_string());
        let retry = RetryFrom { from, from_step: Some(number), ..RetryFrom::new(self.request(), job, 0) };
        self.run(DefinitionCommand::Retry(retry).into())
    }

    fn retried_from(&mut self, job: JobId, number: u32) -> JobId {
        let Reply::Submitted { job } = self.retry_from_step(job, number) else { panic!("it is not retried") };
        job
    }

    fn once(&mut self, job: JobId, name: &str, input: u8) -> JobId {
        let mut asked = RequestStep { input: [input; 16], ..self.step_of_kind(job, name, StepKind::Job) };
        asked.spec.restart = Restart::Never;
        self.accepted(asked)
    }

    fn paid(&mut self, job: JobId) -> JobId {
        let pay = self.once(job, "pay", 1);
        let mut report = self.report(pay, Exit::Code(0));
        report.tails.stdout.bytes = "receipt".into();
        self.run(Command::EndAttempt(report));
        pay
    }

    /// A job whose step has a step that has paid. All have succeeded. Returns the job and its step.
    fn paid_two_levels_down(&mut self) -> (JobId, JobId) {
        let job = self.running(plain());
        let (outer, inner) = self.two_levels(job);
        self.paid(inner);
        [inner, outer, job].into_iter().for_each(|job| self.end(job, Exit::Code(0)));
        (job, outer)
    }

    fn two_levels(&mut self, job: JobId) -> (JobId, JobId) {
        let outer = self.request_kind(job, "outer", StepKind::Job);
        (outer, self.request_kind(outer, "inner", StepKind::Job))
    }

    fn asks(&self, step: JobId) -> bool {
        matches!(self.state(step), JobState::Asked { .. })
    }

    fn result(&self, step: JobId) -> Vec<u8> {
        self.stored::<Tails>(&tables::tails(step, self.job(step).result_fence().unwrap())).stdout.bytes
    }
}

#[test]
fn a_payment_with_another_input_asks_after_each_retry_until_a_person_answers() {
    for answer in ["done", "not-done"] {
        let mut world = World::that_undoes(9);
        let mut job = world.running(plain());
        let mut pay = world.paid(job);
        for _ in 0..2 {
            world.end(job, Exit::Code(1));
            world.lead();
            job = world.retried(job);
            let again = world.once(job, "pay", 2);
            assert!(again != pay && world.asks(again));
            pay = again;
        }
        world.answer(pay, answer);
        if answer == "done" {
            assert_eq!((world.job(pay).attempts_made, world.result(pay)), (0, b"receipt".to_vec()));
        } else {
            assert_eq!(world.lead(), [job, pay]);
            world.end(pay, Exit::Code(0));
        }
        world.end(job, Exit::Code(0));
        world.check_all_is_removed();
    }
}

#[test]
fn a_payment_inside_a_step_that_runs_afresh_asks_and_a_new_one_does_not() {
    let mut world = World::that_undoes(9);
    let (job, _) = world.paid_two_levels_down();
    let retry = world.retried_from(job, 0);
    let (_, inner) = world.two_levels(retry);
    let [pay, tip] = ["pay", "tip"].map(|name| world.once(inner, name, 1));
    assert_eq!((world.asks(pay), world.asks(tip)), (true, false));
    world.answer(pay, "done");
    assert_eq!(world.result(pay), b"receipt");
}

#[test]
fn a_payment_asks_if_the_run_that_made_it_is_not_the_last_or_is_forgotten() {
    for is_forgotten in [false, true] {
        let mut world = World::that_undoes(9);
        let (job, first) = world.paid_two_levels_down();
        let mut retry = world.retried_from(job, 0);
        if is_forgotten {
            world.request_kind(retry, "outer", StepKind::Job);
            world.run(Command::ExpireJobs { jobs: vec![first] });
        } else {
            let outer = world.request_kind(retry, "outer", StepKind::Job);
            let other = world.request_kind(outer, "other", StepKind::Job);
            [other, outer, retry].into_iter().for_each(|job| world.end(job, Exit::Code(0)));
            retry = world.retried_from(retry, 0);
        }
        let (_, inner) = world.two_levels(retry);
        let pay = world.once(inner, "pay", 1);
        assert!(world.asks(pay), "{is_forgotten}");
    }
}

#[test]
fn a_payment_asks_in_the_retry_of_a_step_and_of_a_whole_run() {
    let mut world = World::that_undoes(9);
    let (_, outer) = world.paid_two_levels_down();
    let retry = world.retried(outer);
    let inner = world.request_kind(retry, "inner", StepKind::Job);
    let pay = world.once(inner, "pay", 1);
    assert!(world.asks(pay));

    let mut world = nightly(|template| template.plan.truncate(1));
    world.change_counters(|meta| meta.command_version = EFFECTS_UNDONE);
    let run = world.start();
    let program = world.advance()[0];
    world.paid(program);
    world.end(program, Exit::Code(0));
    world.advance();
    world.retried(run);
    let program = world.advance()[0];
    let pay = world.once(program, "pay", 1);
    assert!(world.asks(pay));
}

#[test]
fn a_retry_from_a_step_keeps_those_before_and_runs_each_later_one_once() {
    let mut world = World::that_undoes(9);
    let run = |world: &mut World, job, names: &[&str]| {
        let steps: Vec<JobId> = names.iter().map(|name| world.request_kind(job, name, StepKind::Job)).collect();
        world.lead().into_iter().filter(|step| *step != job).for_each(|step| world.end(step, Exit::Code(0)));
        steps
    };
    let kept = |before: &[JobId], now: &[JobId]| before.iter().zip(now).map(|(a, b)| a == b).collect::<Vec<_>>();
    let all = ["one", "two", "three", "four"];
    let job = world.running(plain());
    let first = run(&mut world, job, &all);
    world.end(job, Exit::Code(0));
    let retry = world.retried_from(job, 1);
    let second = run(&mut world, retry, &all[..2]);
    assert_eq!(kept(&first, &second), [true, false]);
    world.end(retry, Exit::GivenUp);
    world.lead();
    assert_eq!(run(&mut world, retry, &all[..2]), second, "the next attempt repeats nothing");
    world.end(retry, Exit::Code(1));
    let retry = world.retried_from(retry, 3);
    let third = run(&mut world, retry, &all);
    assert_eq!((&third[..2], kept(&first[2..], &third[2..])), (&second[..], vec![false, false]));
    world.end(retry, Exit::Code(0));
    world.check_all_is_removed();
}

#[test]
fn a_retry_from_a_step_runs_a_step_without_terms_once() {
    let mut world = World::that_undoes(9);
    let request = |world: &mut World, job| {
        let asked = world.step(job, "one");
        world.accepted(asked)
    };
    let job = world.running(plain());
    let first = request(&mut world, job);
    world.end(first, Exit::Code(0));
    world.end(job, Exit::Code(0));
    let retry = world.retried_from(job, 0);
    let second = request(&mut world, retry);
    assert_ne!(second, first);
    assert_eq!(request(&mut world, retry), second);
}

#[test]
fn a_retry_from_a_step_forgets_the_order_since_that_step() {
    let mut world = World::that_undoes(9);
    let job = world.running(plain());
    let text = "=a ".repeat(ORDER_PAGE_BYTES as usize / 2);
    let bytes = text.len() as u32;
    for (name, offset) in [("one", 0), ("two", bytes)] {
        let step = world.request_kind(job, name, StepKind::Job);
        world.end(step, Exit::Code(0));
        let requester = Requester { job, fence: world.fence(job) };
        let order = RecordOrder { requester, offset, text: text.clone(), cancel: Vec::new(), keep: Vec::new() };
        assert_eq!(world.run(Command::RecordOrder(order)), Reply::Recorded);
    }
    world.end(job, Exit::Code(0));
    let retry = world.retried_from(job, 1);
    assert_eq!(world.stored::<StepList>(&tables::step_list(job)).order_bytes(), Some(bytes));
    assert_eq!(world.count(tables::Table::StepOrders), 2);
    world.end(retry, Exit::Code(0));
    world.check_all_is_removed();
}
