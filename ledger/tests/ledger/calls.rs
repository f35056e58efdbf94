//! Unique calls (R172), the context that travels with a job (R173), and the last progress of a call.

use quorla_api::{FunctionDefaults, FunctionDescription};
use quorla_ledger::{
    command::{Command, RequestStep, StepKind, Submit},
    definition::{NoteRecord, Noted, SkipReason, Trigger},
    ids::JobId,
    outcome::{Exit, Progress},
    reply::Reply,
    spec::JobSpec,
    tables::{self, Table},
};

use crate::{
    build::{call, labels, plain},
    definitions::{each_second, template, tick},
    world::World,
};

fn unique(input: &str) -> JobSpec {
    let mut spec = JobSpec { unique: Some(true), ..call("chat") };
    spec.program.stdin = input.into();
    spec
}

/// The job that a caller gets, which may be an earlier one.
fn job_for(world: &mut World, spec: JobSpec) -> JobId {
    let submit = world.submission(spec);
    let Reply::Submitted { job } = world.run(Command::Submit(submit)) else { panic!("it is refused") };
    job
}

#[test]
fn a_unique_call_gets_the_equal_job_until_that_ends() {
    let mut world = World::with_chat();
    let first = world.running(unique(r#"{"a":1,"b":2}"#));
    let equal = JobSpec { priority: 90, context: labels(&[("request", "7")]), ..unique(r#"{"b": 2, "a": 1}"#) };
    let dropped = world.submission(equal.clone());
    assert_eq!(world.run(Command::Submit(dropped.clone())), Reply::Submitted { job: first });
    assert_eq!(world.find(dropped.request.id), None);
    for other in
        [unique("2"), JobSpec { unique: None, ..equal.clone() }, JobSpec { queue: "night".into(), ..equal.clone() }]
    {
        world.submit(other);
    }

    world.end(first, Exit::Code(0));
    assert_eq!(world.run(Command::Submit(dropped)), Reply::Submitted { job: first }, "R10: its reply was lost");
    let second = world.submit(equal.clone());
    assert_eq!(job_for(&mut world, equal), second);
}

#[test]
fn a_key_says_which_calls_are_equal_and_a_job_that_is_being_cancelled_takes_none() {
    let mut world = World::with_chat();
    let of = |key: &str, input: &str| JobSpec { key: Some(key.into()), ..unique(input) };
    let first = world.running(of("ann", "1"));
    assert_eq!(job_for(&mut world, of("ann", "2")), first);
    world.running(of("bob", "1"));

    world.cancel(first);
    assert!(!world.state(first).is_ended());
    let second = world.queued(of("ann", "3"));
    assert_eq!(job_for(&mut world, of("ann", "4")), second);
}

#[test]
fn the_default_of_a_function_drops_calls_but_no_step_and_no_retry() {
    let (mut world, ..) = World::with_node(1);
    let defaults = FunctionDefaults { unique: true, ..FunctionDefaults::default() };
    world.describe(FunctionDescription::new("chat").defaults(defaults));
    let requester = world.running(plain());
    let asked = RequestStep { spec: call("chat"), ..world.step(requester, "chat") };
    world.accepted(asked);
    let cancelled = world.submit(call("chat"));
    world.cancel(cancelled);

    let first = world.submit(call("chat"));
    assert_eq!(job_for(&mut world, call("chat")), first);
    world.submit(JobSpec { unique: Some(false), ..call("chat") });
    assert_ne!(world.retried(cancelled), first);

    let step = RequestStep { spec: unique("1"), ..world.step(requester, "other") };
    let array = world.submission_of_array(unique("1"), 2);
    for command in [Command::RequestStep(Box::new(step)), Command::SubmitArray(array)] {
        assert!(format!("{:?}", world.refused(command)).contains("can't be unique"));
    }
}

#[test]
fn a_due_time_is_skipped_while_the_unique_run_before_it_runs() {
    let (mut world, ..) = World::with_node(4);
    let mut template = template("tick", Some(Trigger::Schedule(each_second())));
    template.spec.unique = Some(true);
    world.define(template);
    for second in 1..=2 {
        world.pass(1_000);
        world.run(tick(second));
        world.plan_all();
    }
    let [run] = world.runs_of("tick")[..] else { panic!("one run") };
    let note = world.all::<NoteRecord>(Table::DefinitionNotes).pop().unwrap();
    assert!(matches!(note.what, Noted::Skipped { reason: SkipReason::EqualJobIsLive, .. }), "{:?}", note.what);

    world.end(run, Exit::Code(0));
    world.pass(1_000);
    world.run(tick(3));
    assert_eq!(world.runs_of("tick").len(), 2);
}

#[test]
fn steps_inherit_the_context_and_a_repeated_submit_may_have_another() {
    let (mut world, ..) = World::with_node(4);
    let submit = world.submission(JobSpec { context: labels(&[("request", "7"), ("user", "ann")]), ..plain() });
    let job = submit.request.id;
    let again = Submit { spec: JobSpec { context: labels(&[("request", "8")]), ..plain() }, ..submit.clone() };
    for submit in [submit, again] {
        assert_eq!(world.run(Command::Submit(submit)), Reply::Submitted { job });
    }

    for (name, own, user) in [("first", labels(&[]), "ann"), ("second", labels(&[("user", "bob")]), "bob")] {
        let mut asked = world.step_of_kind(job, name, StepKind::Job);
        asked.spec.context = own;
        let step = world.accepted(asked);
        let stored: JobSpec = world.stored(&tables::spec(step));
        assert_eq!(stored.context, labels(&[("request", "7"), ("user", user)]));
    }
}

#[test]
fn the_progress_in_the_end_of_a_call_stays() {
    let mut world = World::with_chat();
    let job = world.running(call("chat"));
    let progress = Progress { permille: Some(1_000), message: "20 of 20".to_owned() };
    let mut report = world.report(job, Exit::Code(0));
    report.end.progress = Some(Box::new(progress.clone()));
    world.run(Command::EndAttempt(report));
    assert!(world.job(job).has_succeeded());
    assert_eq!(world.job(job).attempts[0].progress, Some(progress));
}
