//! What a program has seen and acted on is final: changed steps (R147), steps that it passes over (R148), kept failures (R149),
//! and answers of models (R150).

use quorla_api::{AWAKE, CHECK_AGAIN, CONTINUE, MODEL_FUNCTION, NextEffect, RetryOptions, USE_RECORDED};
use quorla_ledger::{
    Records as _,
    command::{Command, DefinitionCommand, RecordOrder, ReplaySteps, RequestStep, RetryFrom, StepKind},
    ids::JobId,
    outcome::Exit,
    question::Question,
    reply::{Refusal, Reply},
    step::{RecordedSteps, StepList, Stop},
    tables,
    version::SEEN_IS_FINAL,
};

use crate::{
    build::{call, plain, retried},
    world::World,
};

/// A world, and a job that may fail this often.
fn program(attempts: u32) -> (World, JobId) {
    let mut world = World::with_node(9).0.at_version(SEEN_IS_FINAL);
    let job = world.running(retried(attempts, 0));
    (world, job)
}

/// A request of the program's first code.
fn step(world: &mut World, job: JobId, name: &str) -> RequestStep {
    let mut asked = world.step_of_kind(job, name, StepKind::Job);
    asked.terms.as_mut().unwrap().fingerprint = Some(format!("{name}@old"));
    asked
}

/// Requests a step, and ends it with this code if it runs.
fn see(world: &mut World, asked: RequestStep, code: u8) -> JobId {
    let step = world.accepted(asked);
    if world.state(step).placed().is_some() {
        world.end(step, Exit::Code(code));
    }
    step
}

fn ran(world: &mut World, job: JobId, name: &str, code: u8) -> JobId {
    let asked = step(world, job, name);
    see(world, asked, code)
}

fn sleep(world: &mut World, job: JobId) {
    let question = Some(Box::new(Question { answers: vec![AWAKE.into()], ..Question::default() }));
    let asked = RequestStep { question, ..step(world, job, "sleep") };
    let sleep = world.accepted(asked);
    world.answer(sleep, AWAKE);
}

fn fail(world: &mut World, job: JobId) {
    world.end(job, Exit::Code(1));
    world.lead();
}

fn recorded<T>(world: &World, job: JobId, look: impl FnOnce(&RecordedSteps<'_>) -> T) -> T {
    let read = |key: &[u8]| world.tables.read(key);
    look(&RecordedSteps::of(&read, &world.job(job)).unwrap())
}

/// Asks the question of a stop as a node does, and answers it.
fn decide(world: &mut World, job: JobId, stop: &Stop, answer: &str) {
    let asked = world.step_of_kind(job, &stop.name, StepKind::Job);
    let question = world.accepted(RequestStep { count: stop.count, question: Some(Box::default()), ..asked });
    assert_eq!(world.answer(question, answer), Reply::Answered);
}

fn next(code: &str) -> NextEffect {
    NextEffect { name: "new".into(), fingerprint: Some(format!("new@{code}")), asks_model: false }
}

fn passed_over(world: &World, job: JobId, next: &NextEffect) -> Vec<String> {
    recorded(world, job, |steps| steps.passed_over(&world.job(job), next))
        .map(|passed| passed.steps)
        .unwrap_or_default()
}

fn keep(world: &mut World, job: JobId, step: JobId) {
    let order = RecordOrder {
        requester: world.attempt(job),
        offset: 0,
        text: String::new(),
        cancel: Vec::new(),
        keep: vec![step],
    };
    assert_eq!(world.run(Command::RecordOrder(order)), Reply::Recorded);
}

#[test]
fn a_step_that_has_succeeded_runs_with_another_input_only_if_a_person_says_so() {
    for is_retry in [false, true] {
        for answer in [CONTINUE, USE_RECORDED, CHECK_AGAIN] {
            let (mut world, first) = program(if is_retry { 1 } else { 9 });
            let charge = ran(&mut world, first, "charge", 0);
            fail(&mut world, first);
            let job = if is_retry { world.retried(first) } else { first };
            let change = |world: &mut World| {
                let asked = RequestStep { input: [8; 16], ..step(world, job, "charge") };
                world.run(Command::RequestStep(Box::new(asked)))
            };
            let differs = Reply::Refused(Refusal::StepDiffers { step: charge });
            assert_eq!(change(&mut world), differs);
            let stop = recorded(&world, job, |steps| steps.stop_for_change(charge));
            decide(&mut world, job, &stop, answer);
            let reply = change(&mut world);
            match answer {
                CONTINUE => assert!(matches!(reply, Reply::Submitted { job } if job != charge), "{reply:?}"),
                USE_RECORDED => assert_eq!(reply, Reply::Submitted { job: charge }),
                _ => {
                    let again = recorded(&world, job, |steps| steps.stop_for_change(charge));
                    assert_eq!((reply, again.standing(), again.count), (differs, None, 1));
                }
            }
        }
    }
}

#[test]
fn a_new_effect_waits_for_a_person_if_the_program_has_passed_over_a_step() {
    let (mut world, job) = program(9);
    ran(&mut world, job, "plan", 0);
    ran(&mut world, job, "refund", 0);
    assert_eq!(passed_over(&world, job, &next("old")), [""; 0], "the first attempt has no record to leave");
    fail(&mut world, job);
    ran(&mut world, job, "plan", 0);
    for answer in [CHECK_AGAIN, CONTINUE] {
        let passed = recorded(&world, job, |steps| steps.passed_over(&world.job(job), &next("old"))).unwrap();
        assert_eq!(passed.steps, ["refund"]);
        assert!(passed.expected_by.0 > world.now, "another task may still request it");
        decide(&mut world, job, &passed.stop, answer);
    }
    assert_eq!(passed_over(&world, job, &next("old")), [""; 0]);
    fail(&mut world, job);
    ran(&mut world, job, "plan", 0);
    assert_eq!(passed_over(&world, job, &next("old")), [""; 0], "the answer holds in later attempts");
}

#[test]
fn other_code_may_add_steps_but_not_skip_any() {
    let (mut world, job) = program(9);
    ran(&mut world, job, "charge", 0);
    ran(&mut world, job, "ship", 0);
    fail(&mut world, job);
    assert_eq!(passed_over(&world, job, &next("new")), [""; 0]);
    let mut asked = step(&mut world, job, "ship");
    asked.terms.as_mut().unwrap().fingerprint = Some("ship@new".into());
    world.accepted(asked);
    assert_eq!(passed_over(&world, job, &next("new")), ["charge"]);
}

#[test]
fn sleeps_losers_failures_and_void_steps_are_not_passed_over() {
    let (mut world, job) = program(1);
    sleep(&mut world, job);
    ran(&mut world, job, "failed", 1);
    let asked = step(&mut world, job, "loser");
    let loser = world.accepted(asked);
    world.cancel(loser);
    world.end(loser, Exit::Signal(15));
    ran(&mut world, job, "void", 0);
    fail(&mut world, job);
    let Reply::Submitted { job: retry } = world.retry_from_step(job, 3) else { panic!("it is not retried") };
    assert_eq!(passed_over(&world, retry, &next("old")), [""; 0]);
}

#[test]
fn fetched_steps_count_as_requested_unless_they_are_reported() {
    let (mut world, job) = program(9);
    ran(&mut world, job, "plan", 0);
    ran(&mut world, job, "refund", 0);
    fail(&mut world, job);
    for (unused, expected) in [(None, vec![]), (Some(vec![1]), vec!["refund"]), (Some(vec![]), vec![])] {
        world.run(Command::ReplaySteps(ReplaySteps { requester: world.attempt(job), unused }));
        assert_eq!(passed_over(&world, job, &next("old")), expected);
    }
}

fn model_request(world: &mut World, job: JobId, instructions: u8) -> JobId {
    let mut asked = RequestStep { spec: call(MODEL_FUNCTION), ..world.step_of_kind(job, "model", StepKind::Job) };
    asked.terms.as_mut().unwrap().digest = [instructions; 16];
    world.accepted(asked)
}

#[test]
fn a_model_is_asked_anew_unless_an_effect_has_followed_its_recorded_answer() {
    let anew = NextEffect { name: "model".into(), fingerprint: None, asks_model: true };
    let (mut world, job) = program(9);
    model_request(&mut world, job, 1);
    fail(&mut world, job);
    assert_eq!(passed_over(&world, job, &anew), [""; 0]);
    ran(&mut world, job, "refund", 0);
    fail(&mut world, job);
    assert_eq!(passed_over(&world, job, &anew), ["refund"]);
}

#[test]
fn a_turn_with_other_instructions_is_reused_and_noted() {
    let (mut world, job) = program(9);
    let turn = model_request(&mut world, job, 1);
    for (instructions, is_noted) in [(1, false), (2, true)] {
        fail(&mut world, job);
        assert_eq!(model_request(&mut world, job, instructions), turn);
        let list: StepList = world.stored(&tables::step_list(job));
        assert_eq!(list.notes.unwrap().has_reused_turns, is_noted);
    }
}

#[test]
fn a_failure_that_was_acted_on_stands_until_a_person_has_it_run_again() {
    let (mut world, job) = program(1);
    let card = ran(&mut world, job, "card", 1);
    keep(&mut world, job, card);
    ran(&mut world, job, "invoice", 0);
    let mail = ran(&mut world, job, "mail", 1);
    fail(&mut world, job);
    assert_eq!(recorded(&world, job, |steps| steps.kept_failures()), ["card"]);
    let retry = world.retried(job);
    assert_eq!(ran(&mut world, retry, "card", 0), card);
    assert_ne!(ran(&mut world, retry, "mail", 1), mail, "nothing has followed its failure");
    fail(&mut world, retry);
    let options = RetryOptions { rerun_failures: true, ..RetryOptions::default() };
    let again = RetryFrom { options, ..RetryFrom::new(world.request(), retry, 0) };
    let last = again.request.id;
    assert_eq!(world.run(DefinitionCommand::Retry(again).into()), Reply::Submitted { job: last });
    let second = ran(&mut world, last, "card", 1);
    assert_ne!(second, card);
    fail(&mut world, last);
    let retry = world.retried(last);
    assert_eq!(ran(&mut world, retry, "card", 0), second, "the invoice is still there");
}

#[test]
fn in_a_script_only_another_effect_keeps_a_failure() {
    for (then, is_kept) in [("effect", true), ("sleep", false), ("clean-up", false), ("same call", false)] {
        let (mut world, job) = program(9);
        let card = |world: &mut World, count: u32| {
            let mut asked = RequestStep { count, ..step(world, job, "card") };
            asked.terms.as_mut().unwrap().keeps_failure = true;
            see(world, asked, 1)
        };
        let declined = card(&mut world, 0);
        match then {
            "effect" => _ = ran(&mut world, job, "invoice", 0),
            "sleep" => sleep(&mut world, job),
            "clean-up" => _ = world.request_kind(job, "tidy", StepKind::AtEnd),
            _ => _ = card(&mut world, 1),
        }
        fail(&mut world, job);
        assert_eq!(card(&mut world, 0) == declined, is_kept, "{then}");
    }
}

#[test]
fn a_failure_stands_if_a_further_try_of_the_same_call_has_succeeded() {
    let mut world = World::with_node(9).0.at_version(SEEN_IS_FINAL);
    let job = world.running(plain());
    let first = ran(&mut world, job, "card", 1);
    let second = RequestStep { count: 1, ..step(&mut world, job, "card") };
    see(&mut world, second, 0);
    fail(&mut world, job);
    let retry = world.retried(job);
    assert_eq!(ran(&mut world, retry, "card", 0), first);
}
