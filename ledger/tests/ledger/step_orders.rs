//! The order in which a program has seen its steps end, and the losers of its races (R106).

use quorla_api::limits::{LOSERS_MAX, ORDER_APPENDED_BYTES_MAX, ORDER_BYTES_MAX};
use quorla_ledger::{
    check_stateless,
    command::{Command, RecordOrder, StepKind},
    ids::{Fence, JobId},
    outcome::Exit,
    record::JobState,
    reply::{Refusal, Reply},
    step::{Requester, StepList},
    tables::{self, Table},
};

use crate::{build::plain, world::World};

impl World {
    fn order_of(&self, job: JobId, offset: u32, text: &str) -> RecordOrder {
        let requester = Requester { job, fence: self.fence(job) };
        RecordOrder { requester, offset, text: text.to_owned(), cancel: Vec::new(), keep: Vec::new() }
    }

    fn append(&mut self, job: JobId, offset: u32, text: &str) -> Reply {
        self.run(Command::RecordOrder(self.order_of(job, offset, text)))
    }

    fn recorded_order(&self) -> String {
        self.all::<String>(Table::StepOrders).concat()
    }
}

#[test]
fn an_order_only_grows_and_a_repetition_adds_nothing() {
    let (mut world, ..) = World::with_node(9);
    let job = world.running(plain());
    for (offset, text) in [(0, "ab"), (0, "ab"), (2, "c"), (0, "a"), (2, "cd")] {
        assert_eq!(world.append(job, offset, text), Reply::Recorded);
    }
    let gap = world.order_of(job, 5, "f");
    assert!(matches!(world.refused(Command::RecordOrder(gap)), Refusal::SpecIsInvalid(_)));
    let stale = RecordOrder { requester: Requester { job, fence: Fence(999) }, ..world.order_of(job, 4, "e") };
    assert_eq!(world.refused(Command::RecordOrder(stale)), Refusal::AttemptIsStale, "R39");
    assert_eq!(world.recorded_order(), "abcd");
}

#[test]
fn an_order_is_bounded_and_is_removed_with_its_job() {
    for has_steps in [false, true] {
        let (mut world, ..) = World::with_node(9);
        let job = world.running(plain());
        let step = has_steps.then(|| world.request_kind(job, "inner", StepKind::Job));
        let text = "x".repeat(ORDER_APPENDED_BYTES_MAX);
        for offset in (0..ORDER_BYTES_MAX).step_by(ORDER_APPENDED_BYTES_MAX) {
            assert_eq!(world.append(job, offset, &text), Reply::Recorded);
        }
        let more = world.order_of(job, ORDER_BYTES_MAX, "x");
        assert!(matches!(world.refused(Command::RecordOrder(more)), Refusal::SpecIsInvalid(_)));
        if let Some(step) = step {
            world.append(step, 0, &"y".repeat(5_000));
            world.end(step, Exit::Code(0));
        }
        world.end(job, Exit::Code(0));
        world.check_all_is_removed();
        assert_eq!(world.count(Table::StepOrders), 0);
    }
}

#[test]
fn a_retry_continues_the_order() {
    let (mut world, ..) = World::with_node(9);
    let job = world.running(plain());
    world.append(job, 0, "ab");
    world.end(job, Exit::Code(1));
    let retry = world.retried(job);
    world.plan_all();
    world.append(retry, 2, "c");
    assert_eq!(world.recorded_order(), "abc");
    world.end(retry, Exit::Code(0));
    world.check_all_is_removed();
}

#[test]
fn only_lists_that_begin_under_the_new_version_have_an_order() {
    let (mut world, ..) = World::with_node(9);
    let [old, first, new] = [(); 3].map(|()| world.running(plain()));
    world.request_kind(old, "a", StepKind::Job);
    world.append(first, 0, "a");
    world.request_kind(old, "b", StepKind::Job);
    world.request_kind(new, "a", StepKind::Job);
    let length = |job| world.stored::<StepList>(&tables::step_list(job)).order_bytes();
    assert_eq!([length(old), length(new)], [None, Some(0)]);
}

#[test]
fn only_the_jobs_own_steps_are_cancelled() {
    let (mut world, ..) = World::with_node(9);
    let [job, other] = [(); 2].map(|()| world.running(plain()));
    let loser = world.request_kind(job, "loser", StepKind::Job);
    let tidy = world.request_kind(job, "tidy", StepKind::AtEnd);
    let foreign = world.request_kind(other, "loser", StepKind::Job);
    let spared = |world: &World| [tidy, foreign, other, job].map(|job| world.state(job));
    let before = spared(&world);
    let order = RecordOrder { cancel: vec![loser, loser, tidy, foreign, other, job], ..world.order_of(job, 0, "a") };
    assert_eq!(world.run(Command::RecordOrder(order)), Reply::Recorded);
    assert!(matches!(world.state(loser), JobState::Stopping { .. }));
    assert_eq!(spared(&world), before);
}

#[test]
fn a_loser_that_has_succeeded_is_undone_although_its_job_succeeds() {
    let (mut world, ..) = World::with_node(9);
    let job = world.running(plain());
    let [winner, loser] = ["winner", "loser"].map(|name| {
        let asked = world.step_with_undo(job, name, plain());
        let step = world.accepted(asked);
        world.end(step, Exit::Code(0));
        step
    });
    let order = RecordOrder { cancel: vec![loser, loser], ..world.order_of(job, 0, "a") };
    assert_eq!(world.run(Command::RecordOrder(order)), Reply::Recorded);
    world.end(job, Exit::Code(0));
    world.stop_all();
    world.plan_all();
    world.end(world.undo_of(loser), Exit::Code(0));
    world.stop_all();
    world.fire_all();
    assert!(matches!(world.state(world.undo_of(winner)), JobState::Cancelled { .. }));
    assert!(world.job(job).has_succeeded());
    world.check_all_is_removed();
}

#[test]
fn a_request_is_bounded() {
    let (mut world, ..) = World::with_node(1);
    let job = world.running(plain());
    let many = RecordOrder { cancel: vec![job; LOSERS_MAX + 1], ..world.order_of(job, 0, "") };
    for order in [many, world.order_of(job, 0, "é"), world.order_of(job, 0, &"x".repeat(ORDER_APPENDED_BYTES_MAX + 1))]
    {
        assert!(check_stateless(&Command::RecordOrder(order)).is_err());
    }
}
