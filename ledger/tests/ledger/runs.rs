//! Runs with steps: their order, their end, and what a retry repeats (R55).

use quorla_api::ResultTest;
use quorla_ledger::{
    command::{Command, DefinitionCommand, RetryFrom},
    definition::{DefinitionRefusal, Template},
    ids::JobId,
    limits::{GRAPH_JOBS_MAX, LIVE_BYTES_MAX, RUN_FULL_PAUSE},
    outcome::{Exit, Failure},
    record::{JobRecord, JobState},
    reply::Reply,
    run::{Condition, PlannedStep, StepTasks},
    spec::{JobSpec, Restart, When},
    tables::Table,
    units::{Bytes, Millis},
};

use crate::{build::plain, definitions::template, world::World};

/// Steps of which each waits for all before it.
pub(crate) fn in_order(names: &[&str]) -> Vec<PlannedStep> {
    let step = |(position, name): (usize, &&str)| PlannedStep {
        awaited: (1 << position) - 1,
        ..PlannedStep::new((*name).into(), JobSpec { name: (*name).into(), ..plain() })
    };
    names.iter().enumerate().map(step).collect()
}

/// A world with a pipeline: a job, an array of three tasks, a job, and a job that runs at every end.
pub(crate) fn nightly(change: impl FnOnce(&mut Template)) -> World {
    let mut template = Template { plan: in_order(&["fetch", "map", "report", "clean"]), ..template("nightly", None) };
    template.plan[1].tasks = Some(StepTasks { first: 0, last: 2, running_max: None });
    template.plan[3].when = When::End;
    change(&mut template);
    let (mut world, ..) = World::with_node(160);
    world.define(template);
    world
}

impl World {
    pub(crate) fn start(&mut self) -> JobId {
        let request = self.request();
        let job = request.id;
        let input = Some(b"input".into());
        let start = DefinitionCommand::Start { request, name: "nightly".into(), input, seed: 0, options: None };
        assert_eq!(self.run(start.into()), Reply::Submitted { job });
        job
    }

    pub(crate) fn retry_from(&mut self, job: JobId, from: &str) -> Reply {
        let retry =
            RetryFrom { from: Some(from.into()), input: Some(b"new".into()), ..RetryFrom::new(self.request(), job, 0) };
        self.run(DefinitionCommand::Retry(retry).into())
    }

    /// Does what a leader would, and returns the jobs and tasks that run then.
    pub(crate) fn advance(&mut self) -> Vec<JobId> {
        loop {
            self.fire_all();
            let Some(run) = self.ledger.due_runs(Millis(self.now)).next() else { break };
            self.run(DefinitionCommand::AdvanceRun { run }.into());
        }
        self.plan_all();
        self.ledger.nodes().flat_map(|node| node.held().values().copied()).collect()
    }

    /// Ends all attempts, round by round, until none is left. Returns their names, with `>` between rounds. Jobs print `yes`.
    pub(crate) fn work(&mut self, failing: &[&str]) -> String {
        let mut rounds = Vec::new();
        loop {
            let names: Vec<String> = self.advance().into_iter().map(|job| self.finish_step(job, failing)).collect();
            if names.is_empty() {
                return rounds.join(" > ");
            }
            rounds.push(names.join(" "));
        }
    }

    fn finish_step(&mut self, job: JobId, failing: &[&str]) -> String {
        let record = self.ledger.running(job).unwrap();
        let index = job.of_task().map(|(_, index)| index.to_string()).unwrap_or_default();
        let stopped = if matches!(record.state, JobState::Stopping { .. }) { "(stopped)" } else { "" };
        let name = format!("{}{index}{stopped}", record.name);
        let exit = Exit::Code(failing.contains(&name.as_str()).into());
        if job.is_plain() {
            let mut report = self.report(job, exit);
            report.tails.stdout.bytes = b"yes\n".into();
            self.run(Command::EndAttempt(report));
        } else {
            self.end_task(job, exit);
        }
        name
    }

    pub(crate) fn expire_ended(&mut self, is_meant: impl Fn(&JobRecord) -> bool) {
        let jobs = self.all::<JobRecord>(Table::Ended).iter().filter(|job| is_meant(job)).map(|job| job.id).collect();
        assert!(matches!(self.run(Command::ExpireJobs { jobs }), Reply::Expired { .. }));
    }
}

const WHOLE: &str = "fetch > map0 map1 map2 > report > clean";

#[test]
fn a_retry_runs_what_failed_what_waits_for_it_and_the_clean_up() {
    let mut world = nightly(|_| ());
    let run = world.start();
    assert_eq!(world.work(&["map1"]), "fetch > map0 map1 map2 > clean");
    assert!(matches!(world.state(run), JobState::Failed { failure: Failure::Step { name }, .. } if name == "map"));
    let second = world.retried(run);
    assert_eq!(world.work(&["report"]), "map1 > report > clean");
    assert_eq!(world.retry_job(run), Reply::Refused(DefinitionRefusal::RunWasRetried { by: second }.into()));
    let third = world.retried(second);
    assert_eq!(world.work(&[]), "report > clean");
    assert!(matches!(world.state(third), JobState::Succeeded { .. }));
    world.retried(third);
    assert_eq!(world.work(&[]), WHOLE, "a run that has succeeded is repeated as a whole");

    world.expire_ended(|_| true);
    assert_eq!([Table::Runs, Table::RunPlans].map(|table| world.count(table)), [0, 0]);
    assert_eq!((world.counters().live_bytes, world.counters().ended_bytes), (Bytes(0), Bytes(0)));
}

#[test]
fn a_retry_from_a_step_starts_it_over_with_the_new_input() {
    let mut world = nightly(|_| ());
    let run = world.start();
    let fetch = world.advance()[0];
    assert_eq!(world.input_of(fetch), "input");
    world.work(&["map1"]);
    let steps = ["fetch", "map", "report", "clean"].map(String::from).to_vec();
    assert_eq!(world.retry_from(run, "mpa"), Reply::Refused(DefinitionRefusal::StepIsUnknown { steps }.into()));
    world.retry_from(run, "map");
    let (array, _) = world.advance()[0].of_task().unwrap();
    assert_eq!(world.input_of(array), "new");
    assert_eq!(world.work(&[]), "map0 map1 map2 > report > clean");
}

#[test]
fn a_retry_needs_none_of_the_jobs_of_the_steps() {
    let test = ResultTest::Equals("yes".into());
    let mut world = nightly(|it| it.plan[2].condition = Some(Condition { step: "fetch".into(), field: None, test }));
    let run = world.start();
    world.work(&["map1"]);
    world.expire_ended(|job| job.id != run);
    let array = world.job(run).run().unwrap().steps[1].job.unwrap();
    world.run(Command::ExpireArray { array });
    world.retried(run);
    assert_eq!(world.work(&[]), "map0 map1 map2 > report > clean");
}

#[test]
fn a_step_that_must_not_run_twice_is_retried_only_by_name() {
    let mut world = nightly(|it| it.plan[2].spec.restart = Restart::Never);
    let run = world.start();
    world.work(&["report"]);
    assert_eq!(world.retry_job(run), Reply::Refused(DefinitionRefusal::StepHasRun { step: "report".into() }.into()));
    world.retry_from(run, "report");
    assert_eq!(world.work(&[]), "report > clean");
}

#[test]
fn steps_follow_their_conditions() {
    let check = |change: &dyn Fn(&mut [PlannedStep]), failing: &[&str], expected: &str| {
        let mut world = nightly(|it| change(&mut it.plan));
        let run = world.start();
        assert_eq!(world.work(failing), expected);
        assert_eq!(matches!(world.state(run), JobState::Succeeded { .. }), failing.is_empty(), "{expected}");
    };
    let equals =
        |text: &str| Some(Condition { step: "fetch".into(), field: None, test: ResultTest::Equals(text.into()) });
    check(&|plan| plan[1].condition = equals("yes"), &[], WHOLE);
    check(&|plan| plan[1].condition = equals("no"), &[], "fetch > report > clean");
    check(&|plan| plan[3].condition = equals("yes"), &["fetch"], "fetch");
    check(&|plan| plan[2].when = When::Failure, &[], "fetch > map0 map1 map2 > clean");
    check(&|plan| plan[2].when = When::Failure, &["fetch"], "fetch > report > clean");
    check(&|plan| plan[2].awaited = 0, &["fetch"], "fetch report > clean");
}

#[test]
fn a_cancelled_run_cleans_up_unless_it_is_cancelled_again() {
    for (cancels, expected) in [(1, "fetch(stopped) > clean"), (2, "fetch(stopped)")] {
        let mut world = nightly(|_| ());
        let run = world.start();
        world.advance();
        world.pause(run, true);
        (0..cancels).for_each(|_| assert_eq!(world.cancel(run), Reply::Cancelled));
        assert_eq!(world.work(&[]), expected);
        assert!(matches!(world.state(run), JobState::Cancelled { .. }));
    }
}

#[test]
fn a_run_that_takes_too_long_cleans_up() {
    let mut world = nightly(|it| it.spec.timeouts.job_ms = Some(10));
    let run = world.start();
    world.advance();
    world.pass(10);
    assert_eq!(world.work(&[]), "fetch(stopped) > clean");
    assert!(matches!(world.state(run), JobState::DeadlineExceeded { .. }));
}

#[test]
fn a_run_holds_its_key_until_its_last_step_has_ended() {
    let mut world = nightly(|it| it.spec.key = Some("nightly".into()));
    let [first, _] = [world.start(), world.start()];
    world.advance();
    world.pause(first, true);
    assert_eq!(world.work(&[]), "fetch");
    world.pause(first, false);
    assert_eq!(world.work(&[]), format!("map0 map1 map2 > report > clean > {WHOLE}"));
}

#[test]
fn a_step_starts_later_if_the_ledger_is_full() {
    let mut world = nightly(|_| ());
    world.start();
    world.change_counters(|meta| meta.live_bytes.0 += 2 * LIVE_BYTES_MAX);
    assert_eq!(world.work(&[]), "");
    world.change_counters(|meta| meta.live_bytes.0 -= 2 * LIVE_BYTES_MAX);
    world.pass(RUN_FULL_PAUSE.0);
    assert_eq!(world.work(&[]), WHOLE);
}

#[test]
fn the_widest_run_starts_and_stops_within_the_limit_of_records() {
    let mut world = nightly(|it| it.plan = vec![PlannedStep { awaited: 0, ..it.plan[1].clone() }; GRAPH_JOBS_MAX]);
    let run = world.start();
    world.advance();
    assert_eq!(world.ledger.live_arrays(), GRAPH_JOBS_MAX);
    world.cancel(run);
    world.work(&[]);
    assert_eq!((world.ledger.live_jobs(), world.ledger.live_arrays()), (0, 0));
}

#[test]
fn several_steps_that_must_not_run_twice_are_retried_one_after_the_other() {
    let mut world = nightly(|it| {
        it.plan = in_order(&["a", "b"]);
        it.plan[1].awaited = 0;
        it.plan.iter_mut().for_each(|step| step.spec.restart = Restart::Never);
    });
    let mut run = world.start();
    world.work(&["a", "b"]);
    for step in ["a", "b"] {
        let Reply::Submitted { job } = world.retry_from(run, step) else { panic!("{step} is not retried") };
        assert_eq!(world.work(&[]), step);
        run = job;
    }
    assert!(matches!(world.state(run), JobState::Succeeded { .. }));
}
