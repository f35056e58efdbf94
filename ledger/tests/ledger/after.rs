//! Jobs that start after others have ended in the required way (R55).

use quorla_api::RetryOptions;
use quorla_ledger::{
    command::{Command, DefinitionCommand, GraphSpec, RetryFrom, SubmitGraph},
    ids::JobId,
    outcome::Exit,
    record::JobState,
    reply::{Refusal, Reply},
    spec::{After, JobSpec, When, check::SpecFault},
    tables::Table,
    units::Millis,
    version::RETRIES_KEEP_CONDITIONS,
};

use crate::{
    build::{plain, slots, spec},
    world::World,
};

fn after(jobs: &[(JobId, When)]) -> JobSpec {
    spec(|spec| spec.after = jobs.iter().map(|(job, when)| After { job: *job, when: *when }).collect())
}

impl World {
    fn is_blocked(&self, job: JobId) -> bool {
        matches!(self.state(job), JobState::Blocked { .. })
    }

    fn is_skipped(&self, job: JobId) -> bool {
        let record = self.job(job);
        matches!(record.state, JobState::Cancelled { .. }) && record.extras.is_some_and(|extras| extras.unmet.is_some())
    }
}

#[test]
fn a_job_starts_when_all_that_it_waits_for_have_ended() {
    let (mut world, ..) = World::with_node(9);
    let jobs = [world.running(plain()), world.running(plain())];
    let last = world.submit(after(&[(jobs[0], When::Success), (jobs[1], When::End)]));
    assert!(world.is_blocked(last));
    world.end(jobs[0], Exit::Code(0));
    world.fire_all();
    assert!(world.is_blocked(last));
    world.end(jobs[1], Exit::Code(1));
    world.fire_all();
    world.plan_all();
    assert!(matches!(world.state(last), JobState::Running(_)));
    let late = world.submit(after(&[(jobs[0], When::Success)]));
    assert!(matches!(world.state(late), JobState::Running(_)), "what has ended is known");
}

#[test]
fn a_job_is_skipped_if_another_one_ends_otherwise_and_so_are_those_after_it() {
    let (mut world, ..) = World::with_node(9);
    for (exit, met, unmet) in
        [(Exit::Code(0), When::Success, When::Failure), (Exit::Code(1), When::Failure, When::Success)]
    {
        let first = world.running(plain());
        let runs = world.submit(after(&[(first, met)]));
        let skipped = world.submit(after(&[(first, unmet)]));
        let next = world.submit(after(&[(skipped, When::Success)]));
        let clean_up = world.submit(after(&[(next, When::End)]));
        world.end(first, exit);
        world.fire_all();
        world.plan_all();
        assert!(world.is_skipped(skipped) && world.is_skipped(next));
        assert!([runs, clean_up].iter().all(|job| matches!(world.state(*job), JobState::Running(_))));
        let late = world.submit(after(&[(first, unmet)]));
        assert!(world.is_skipped(late), "also if that is known at once");
    }
    let cancelled = world.running(plain());
    let jobs = [When::Success, When::Failure].map(|when| world.submit(after(&[(cancelled, when)])));
    world.cancel(cancelled);
    world.end(cancelled, Exit::Signal(9));
    world.fire_all();
    assert!(jobs.iter().all(|job| world.is_skipped(*job)), "what was cancelled has not failed");
}

#[test]
fn an_array_is_one_job_to_wait_for() {
    let (mut world, ..) = World::with_node(2);
    for (failing, when) in [(&[][..], When::Success), (&[2], When::Failure)] {
        let array = world.submit_array(plain(), 5);
        let next = world.submit(after(&[(array, when)]));
        assert!(world.is_blocked(next));
        world.run_out(array, failing);
        world.fire_all();
        world.plan_all();
        assert!(matches!(world.state(next), JobState::Running(_)), "{when}");
        world.end(next, Exit::Code(0));
    }
}

#[test]
fn only_what_there_is_can_be_waited_for_and_not_by_everybody() {
    let (mut world, ..) = World::with_node(9);
    let unknown = JobId(7);
    let submit = world.submission(after(&[(unknown, When::End)]));
    assert_eq!(world.refused(Command::Submit(submit)), Refusal::AfterIsUnknown { job: unknown });
    let job = world.running(plain());
    let waits = after(&[(job, When::End)]);
    let step = world.step(job, "plan");
    let step = quorla_ledger::command::RequestStep { spec: waits, ..step };
    assert_eq!(world.refused(Command::RequestStep(Box::new(step))), Refusal::SpecIsInvalid(SpecFault::AfterIsInvalid));
}

#[test]
fn an_array_waits_for_other_jobs_or_is_skipped() {
    let (mut world, ..) = World::with_node(9);
    let first = world.running(plain());
    let [runs, skipped, cancelled] =
        [When::Success, When::Failure, When::End].map(|when| world.submit_array(after(&[(first, when)]), 3));
    world.plan_all();
    assert_eq!(world.counts(runs).waiting, 3);
    world.cancel(cancelled);
    world.end(first, Exit::Code(0));
    world.plan_all();
    assert_eq!(world.counts(runs).running, 3);
    let late = world.submit_array(after(&[(skipped, When::Success)]), 3);
    for array in [skipped, late] {
        assert!(world.array(array).progress.unmet.is_some() && !world.ledger.is_live(array));
    }
}

#[test]
fn jobs_that_wait_for_each_other_are_accepted_together_or_not_at_all() {
    let (mut world, ..) = World::with_node(9);
    let link = |position: u8| GraphSpec {
        spec: plain(),
        after: (position.saturating_sub(4)..position).map(|other| (other, When::Success)).collect(),
    };
    let graph = SubmitGraph { request: world.request(), jobs: (0..100).map(link).collect(), seed: 0 };
    let unknown = GraphSpec { spec: after(&[(JobId(7), When::End)]), after: vec![] };
    for (last, refusal) in [
        (link(100), Refusal::SpecIsInvalid(SpecFault::AfterIsInvalid)),
        (unknown, Refusal::AfterIsUnknown { job: JobId(7) }),
    ] {
        let mut wrong = graph.clone();
        wrong.jobs[99] = last;
        assert_eq!(world.refused(Command::SubmitGraph(wrong)), refusal);
    }
    let reply = world.run(Command::SubmitGraph(graph.clone()));
    assert_eq!(world.run(Command::SubmitGraph(graph)), reply);
    let Reply::GraphSubmitted { jobs } = reply else { panic!("not accepted: {reply:?}") };
    assert_eq!(world.ledger.live_jobs(), 100);
    for job in jobs {
        world.plan_all();
        assert_eq!(world.ledger.nodes().map(|node| node.held().len()).sum::<usize>(), 1);
        world.end(job, Exit::Code(0));
    }
}

#[test]
fn a_skipped_job_is_retried_only_once_the_job_that_it_waits_for_has_been() {
    let mut world = World::with_node(9).0.at_version(RETRIES_KEEP_CONDITIONS);
    let build = world.running(plain());
    let deploy = world.submit(after(&[(build, When::Success)]));
    world.end(build, Exit::Code(1));
    world.fire_all();
    let request = world.request();
    let refusal = world.refused(Command::Retry { request, job: deploy, seed: 0 });
    let advice = format!("quorla job retry {}", build.short());
    assert!(matches!(refusal, Refusal::SpecIsInvalid(SpecFault::Invalid(why)) if why.contains(&advice)));

    let second_build = world.retried(build);
    let second_deploy = world.retried(deploy);
    assert!(world.is_blocked(second_deploy));
    world.end(second_build, Exit::Code(1));
    world.fire_all();
    assert!(world.is_skipped(second_deploy));

    let third_build = world.retried(second_build);
    world.end(third_build, Exit::Code(0));
    world.fire_all();
    let third_deploy = world.retried(second_deploy);
    world.end(third_deploy, Exit::Code(0));
    world.expire_ended(|_| true);
    assert_eq!(world.count(Table::Retries), 0);
}

#[test]
fn a_retry_drops_only_conditions_that_the_job_has_passed_or_that_a_person_waives() {
    let mut world = World::with_node(9).0.at_version(RETRIES_KEEP_CONDITIONS);
    let first = world.running(plain());
    let [passed, held, alarm] =
        [When::Success, When::Success, When::Failure].map(|when| world.submit(after(&[(first, when)])));
    world.cancel(held);
    let held_again = world.retried(held);
    assert!(world.is_blocked(held_again));
    world.end(first, Exit::Code(0));
    world.fire_all();
    world.plan_all();
    world.end(passed, Exit::Code(1));
    assert!(matches!(world.retry_job(alarm), Reply::Refused(Refusal::SpecIsInvalid(_))));

    let options = RetryOptions { ignore_after: true, ..RetryOptions::default() };
    let waived = RetryFrom { options, ..RetryFrom::new(world.request(), alarm, 0) };
    let Reply::Submitted { job: waived } = world.run(DefinitionCommand::Retry(waived).into()) else {
        panic!("refused")
    };
    world.expire_ended(|job| job.id == first);
    let passed_again = world.retried(passed);
    assert!([held_again, waived, passed_again].iter().all(|job| matches!(world.state(*job), JobState::Running(_))));
}

#[test]
fn a_delay_holds_beside_other_jobs_and_a_retry_waits_for_neither() {
    let (mut world, ..) = World::with_node(9);
    let first = world.running(plain());
    let until = world.now + 1_000;
    let job = world.submit(JobSpec { not_before_ms: Some(until), ..after(&[(first, When::Success)]) });
    assert!(world.is_blocked(job));
    world.end(first, Exit::Code(0));
    assert_eq!(world.state(job), JobState::Delayed { until: Millis(until) });
    assert_eq!(world.cancel(job), Reply::Cancelled);
    assert!(!world.is_skipped(job), "a person has cancelled it");
    let again = world.retried(job);
    assert!(matches!(world.state(again), JobState::Running(_)));
}

#[test]
fn a_job_is_kept_until_those_that_wait_for_it_have_seen_how_it_ended() {
    let (mut world, ..) = World::with_node(9);
    let first = world.submit(JobSpec { not_before_ms: Some(world.now + 9), ..plain() });
    let next = world.submit(after(&[(first, When::End)]));
    world.cancel(first);
    world.pause(next, true);
    world.pause(next, false);
    let expire = Command::ExpireJobs { jobs: vec![first] };
    assert_eq!(world.refused(expire.clone()), Refusal::ExpiryIsStale);
    world.fire_all();
    assert!(!world.is_blocked(next));
    assert_eq!(world.run(expire), Reply::Expired { records: 1 });
}

#[test]
fn a_lost_node_releases_as_many_jobs_as_it_ran() {
    let many = 160;
    let (mut world, node, _) = World::with_node(many);
    let jobs: Vec<JobId> = (0..many).map(|_| world.running(plain())).collect();
    let next: Vec<JobId> = jobs.iter().map(|job| world.submit(after(&[(*job, When::End)]))).collect();
    for _ in 0..quorla_ledger::limits::LOST_ATTEMPTS_MAX {
        world.lapse(node);
        world.register(1, slots(many));
        world.plan_all();
    }
    world.fire_all();
    assert!(next.iter().all(|job| !world.is_blocked(*job)));
}
