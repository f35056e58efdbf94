//! What a retry continues (R152), that there is one (R224), and jobs with `restart = never` as tasks and after a restore (R154).

use quorla_api::{DONE as HAS_RUN, NOT_DONE, RetryOptions};
use quorla_ledger::{
    command::{BeginGeneration, Command, DefinitionCommand, Publish, Request, RetryFrom, StepKind},
    cost::CostOutcome,
    definition::DefinitionRefusal,
    ids::{JobId, NodeKey, StorageId},
    limits::DEDUP_WINDOW,
    outcome::Exit,
    record::JobState,
    reply::{Refusal, Reply},
    spec::{JobSpec, Restart},
    units::Millis,
    version::{NEVER_ALWAYS_ASKS, RETRIED_ONCE, RETRIES_CONTINUE},
};

use crate::{
    build::{plain, slots},
    cluster::found,
    costs::DONE,
    definitions::reader,
    runs::nightly,
    world::World,
};

fn accepted(world: &mut World, retry: RetryFrom) -> JobId {
    let job = retry.request.id;
    assert_eq!(world.run(DefinitionCommand::Retry(retry).into()), Reply::Submitted { job });
    job
}

/// A running program with one step, which has ended with this code.
fn program(world: &mut World, code: u8) -> JobId {
    let job = world.running(plain());
    let charge = world.request_kind(job, "charge", StepKind::Job);
    world.end(charge, Exit::Code(code));
    job
}

#[test]
fn another_input_is_refused_while_an_effect_of_the_old_one_would_be_kept() {
    let mut world = World::with_node(9).0.at_version(RETRIES_CONTINUE);
    let with_input =
        |world: &mut World, job| RetryFrom { input: Some(b"8".into()), ..RetryFrom::new(world.request(), job, 0) };
    let [charged, declined] = [0, 1].map(|code| program(&mut world, code));
    [charged, declined].into_iter().for_each(|job| world.end(job, Exit::Code(1)));
    let mixed = with_input(&mut world, charged);
    let refusal = world.refused(DefinitionCommand::Retry(mixed).into());
    assert!(refusal.to_error("retry").message.contains("--from 'charge'"), "{refusal:?}");
    let afresh = RetryFrom { from: Some("charge".into()), from_step: Some(0), ..with_input(&mut world, charged) };
    accepted(&mut world, afresh);
    let without_effect = with_input(&mut world, declined);
    accepted(&mut world, without_effect);
}

#[test]
fn a_run_gets_another_input_only_from_its_first_step_that_takes_it() {
    let mut world = nightly(|_| ()).at_version(RETRIES_CONTINUE);
    let run = world.start();
    world.work(&["report"]);
    assert!(matches!(world.retry_from(run, "report"), Reply::Refused(Refusal::SpecIsInvalid(_))));
    assert!(matches!(world.retry_from(run, "fetch"), Reply::Submitted { .. }));
}

#[test]
fn a_job_that_has_not_succeeded_is_retried_once() {
    for (version, code, is_refused) in [(RETRIED_ONCE, 1, true), (RETRIED_ONCE, 0, false), (RETRIED_ONCE - 1, 1, false)]
    {
        let mut world = World::with_node(9).0.at_version(version);
        let job = world.running(plain());
        world.end(job, Exit::Code(code));
        let by = world.retried(job);
        let refusal = Reply::Refused(DefinitionRefusal::RunWasRetried { by }.into());
        assert_eq!(world.retry_job(job) == refusal, is_refused, "while its retry runs");
        world.end(by, Exit::Code(1));
        assert_eq!(world.retry_job(job) == refusal, is_refused, "after its retry has failed");
        world.retried(by);
    }
}

#[test]
fn all_retries_share_one_budget_until_a_person_raises_it() {
    let mut world = World::with_node(9).0.at_version(RETRIES_CONTINUE);
    let is_met = |reply: Reply| matches!(reply, Reply::Cost(CostOutcome::Met(_)));
    let job = world.running(JobSpec { budget: Some(Box::new("0.5".parse().unwrap())), ..plain() });
    assert_eq!(world.spend(job, "0.2"), DONE);
    world.end(job, Exit::Code(1));
    let second = world.retried(job);
    assert_eq!(world.spend(second, "0.2"), DONE);
    world.end(second, Exit::Code(1));
    let third = world.retried(second);
    assert!(is_met(world.spend(third, "0.2")));
    world.end(third, Exit::Code(1));
    let options = RetryOptions { budget: Some("0.7".parse().unwrap()), ..RetryOptions::default() };
    let raised = RetryFrom { options, ..RetryFrom::new(world.request(), third, 0) };
    let last = accepted(&mut world, raised);
    assert_eq!(world.spend(last, "0.2"), DONE);
    assert!(is_met(world.spend(last, "0.2")));
}

#[test]
fn a_retry_after_days_does_not_publish_an_event_again() {
    let mut world = World::with_node(9).0.at_version(RETRIES_CONTINUE);
    world.define(reader("invoice", "orders"));
    let publish = |world: &mut World, job: JobId| {
        let request = Request { key: Some("once".into()), ..world.request() };
        let id = request.id;
        let publish =
            Publish { request, event: "orders".into(), input: b"7".into(), from: Some(job), seed: 0, key: None };
        world.run(DefinitionCommand::Publish(publish).into());
        id
    };
    let job = program(&mut world, 0);
    let request = publish(&mut world, job);
    world.end(job, Exit::Code(1));
    world.pass(DEDUP_WINDOW.0 + 1);
    assert!(matches!(world.run(Command::ExpireRequests { requests: vec![request] }), Reply::Expired { .. }));
    let retry = world.retried(job);
    publish(&mut world, retry);
    assert_eq!(world.runs_of("invoice").len(), 1);
}

#[test]
fn a_lost_task_that_must_not_run_twice_asks_a_person() {
    let mut world = nightly(|template| template.plan[1].spec.restart = Restart::Never).at_version(NEVER_ALWAYS_ASKS);
    let run = world.start();
    let fetch = world.advance()[0];
    let node = world.node_of(fetch);
    world.end(fetch, Exit::Code(0));
    let tasks = world.advance();
    world.lapse(node);
    world.register(2, slots(9));
    assert_eq!((world.advance(), world.ledger.open_questions().len()), (vec![], 3));
    for (task, answer) in tasks.into_iter().zip([HAS_RUN, NOT_DONE, HAS_RUN]) {
        assert_eq!(world.answer(task, answer), Reply::Answered);
    }
    assert_eq!(world.work(&[]), "map1 > report > clean");
    assert!(world.job(run).has_succeeded());
}

#[test]
fn after_a_restore_a_job_that_must_not_run_twice_asks_before_it_starts() {
    let mut world = World::new().at_version(NEVER_ALWAYS_ASKS);
    world.run(found());
    let once = JobSpec { restart: Restart::Never, ..plain() };
    let [has_run, has_not_run] = [(); 2].map(|()| world.queued(once.clone()));
    let repeatable = world.queued(plain());
    world.run(Command::BeginGeneration(BeginGeneration {
        node: NodeKey([9; 32]),
        name: "node-9".to_owned(),
        storage: StorageId(9),
        above: 0,
        root: None,
        restored_at: Some(Millis(world.now)),
    }));
    let new = world.queued(once);
    world.register(1, slots(9));
    assert_eq!(world.lead(), [repeatable, new]);
    assert!([has_run, has_not_run].iter().all(|job| matches!(world.state(*job), JobState::Asked { .. })));
    world.answer(has_run, HAS_RUN);
    world.answer(has_not_run, NOT_DONE);
    assert_eq!(world.lead(), [has_not_run, repeatable, new]);
    assert!(world.job(has_run).has_succeeded());
}
