//! The runs of trials have no effect (R235), and are erased with the jobs that they repeat (R238).

use std::collections::BTreeMap;

use quorla_api::{AWAKE, Breaker, FunctionDefaults, FunctionDescription, QueueLimits, TrialPlan};
use quorla_ledger::{
    command::{Command, DefinitionCommand, LocalEnd, Publish, RequestStep, StepKind, StepTerms, Undo},
    erasure::Subject,
    ids::{JobId, TeamId},
    outcome::{Exit, Tails},
    question::Question,
    spec::JobSpec,
    trial::{TrialRun, TrialSources, TrialTerms},
    units::Millis,
};

use crate::{
    build::{call, labels, plain, retried},
    functions::usual,
    states::chat,
    world::World,
};

fn run_of(of: JobId, spec: JobSpec) -> JobSpec {
    let sources = TrialSources { jobs: vec![of], keys: ["ann".to_owned()].into(), ..TrialSources::default() };
    let run = TrialRun { of, models: BTreeMap::new(), key: Some("ann".into()), state: None, origin: None, sources };
    JobSpec { trial: Some(Box::new(TrialTerms::Run(Box::new(run)))), ..spec }
}

fn terms(kind: StepKind) -> Option<Box<StepTerms>> {
    Some(Box::new(StepTerms { kind, ..StepTerms::default() }))
}

fn question(answer: &str) -> Option<Box<Question>> {
    Some(Box::new(Question { answers: vec![answer.to_owned()], ..Question::default() }))
}

#[test]
fn a_run_gets_only_steps_that_run_nothing_and_publishes_nothing_and_changes_no_state() {
    let mut world = World::with_chat();
    let run = world.running(run_of(JobId::from_parts(1, 1), call("chat")));
    let ended =
        || StepKind::Local(Some(Box::new(LocalEnd { code: 0, tails: Tails::default(), wall: Millis(0), saved: None })));
    let undo = Some(Box::new(Undo { spec: plain(), digest: [1; 16] }));
    let undone = Some(Box::new(StepTerms { kind: ended(), undo, ..StepTerms::default() }));
    for (terms, question) in [
        (None, None),
        (terms(StepKind::Job), None),
        (terms(StepKind::AtEnd), None),
        (terms(StepKind::Local(None)), None),
        (terms(StepKind::Job), question("yes")),
        (undone, None),
    ] {
        let asked = RequestStep { terms, question, ..world.step(run, "refund") };
        let refusal = world.refused(Command::RequestStep(Box::new(asked)));
        assert!(format!("{refusal:?}").contains("trial"), "{refusal:?}");
    }
    let request = world.request();
    let publish = Publish { request, event: "paid".into(), input: b"1".into(), from: Some(run), seed: 0, key: None };
    let refusal = world.refused(DefinitionCommand::Publish(publish).into());
    assert!(format!("{refusal:?}").contains("trial"), "{refusal:?}");

    let copy = RequestStep { terms: terms(ended()), ..world.step(run, "refund") };
    world.accepted(copy);
    let sleep = RequestStep { terms: terms(StepKind::Job), question: question(AWAKE), ..world.step(run, "sleep") };
    world.accepted(sleep);
    world.answer_call(run, Exit::Code(0), 1, b"{}");
    assert!(world.remembered().is_none());
}

#[test]
fn a_run_takes_no_default_of_its_function() {
    let mut world = World::with_chat();
    let defaults =
        FunctionDefaults { queue: Some("chats".into()), labels: labels(&[("a", "b")]), ..Default::default() };
    world.describe(FunctionDescription::new("chat").defaults(defaults));
    let plain = world.submit(usual("chat"));
    let run = world.submit(run_of(plain, usual("chat")));
    assert_eq!([world.job(plain).queue, world.job(run).queue], ["chats", "default"]);
}

#[test]
fn a_run_that_fails_does_not_trip_the_breaker_of_its_queue() {
    for (spec, trips) in [(retried(9, 0), true), (run_of(JobId::from_parts(1, 1), retried(9, 0)), false)] {
        let (mut world, ..) = World::with_node(1);
        let breaker = Some(Breaker { failures: 1, pause_ms: 30_000 });
        world.set_limits(QueueLimits { breaker, ..QueueLimits::default() });
        let job = world.submit(spec);
        world.plan_all();
        world.end(job, Exit::Code(1));
        assert_eq!(world.ledger.queue(TeamId::DEFAULT, "default").tripped.is_some(), trips);
    }
}

#[test]
fn a_trial_is_erased_with_a_job_that_it_has_copied_even_if_that_is_gone() {
    let by_key = |key: &str| Subject::Customer { label: None, key: Some(key.into()), cancels: false };
    for is_gone in [false, true] {
        let mut world = World::with_chat();
        let past = world.running(chat());
        world.end(past, Exit::Code(0));
        let plan = Some(Box::new(TrialTerms::Plan(TrialPlan::default())));
        let trial = world.running(JobSpec { trial: plan, ..call("chat") });
        let of = if is_gone { JobId::from_parts(1, 1) } else { past };
        let asked = RequestStep { spec: run_of(of, call("chat")), ..world.step(trial, "run") };
        let run = world.accepted(asked);
        world.end(run, Exit::Code(0));
        world.end(trial, Exit::Code(0));

        world.erase(by_key("bob"));
        assert!(world.find(run).is_some());
        world.erase(if is_gone { by_key("ann") } else { Subject::Jobs(vec![past]) });
        assert_eq!((world.find(trial), world.find(run)), (None, None));
    }
}
