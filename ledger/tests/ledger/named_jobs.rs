//! A live job keeps the ended jobs that it names (R101).

use quorla_ledger::{
    command::{Command, Request},
    files::{FilesDigest, FilesRef, FilesRefusal, Needs, Owner, Saved, SetCount},
    ids::{JobId, TeamId},
    outcome::Exit,
    reply::Reply,
    spec::JobSpec,
    tables::Table,
    units::{Bytes, Millis},
    version::{KEEPS_NAMED_JOBS, KEEPS_RETRIED_ARRAYS},
};

use crate::{
    build::{ALICE, plain, spec},
    runs::{in_order, nightly},
    world::World,
};

fn reading(job: JobId) -> JobSpec {
    spec(|spec| {
        spec.queue = "later".into();
        spec.program.options.files = vec![FilesRef::SavedBy(job).into()];
    })
}

fn current() -> World {
    let (mut world, ..) = World::with_node(4);
    world.use_version(KEEPS_NAMED_JOBS);
    world.pause_queue("later", true);
    world
}

impl World {
    /// Asks for its removal until that is done, or makes no progress. Returns whether it is gone.
    fn expires(&mut self, job: JobId) -> bool {
        let command =
            if job.is_array() { Command::ExpireArray { array: job } } else { Command::ExpireJobs { jobs: vec![job] } };
        while matches!(self.run(command.clone()), Reply::Expired { records: 1.. }) {}
        quorla_ledger::files::team_of_job(&self.tables, job).is_none()
    }
}

#[test]
fn a_job_stays_until_the_last_job_or_array_that_names_it_has_ended_and_does_not_count_meanwhile() {
    let mut world = current();
    let first = world.running(plain());
    let readers = [world.submit(reading(first)), world.submit_array(reading(first), 2)];
    world.end(first, Exit::Code(0));
    for reader in readers {
        assert!(!world.expires(first));
        assert_eq!((world.count(Table::OverdueJobs), world.ledger.next_due()), (1, None));
        world.cancel(reader);
    }
    assert!(world.expires(readers[0]));
    let counts = |world: &World| (world.count(Table::EndedAt), world.ledger.meta().ended_jobs);
    assert_eq!((counts(&world), world.ledger.meta().ended_bytes), ((0, 0), Bytes(0)));
    world.go_on(0);
    assert_eq!(counts(&world), (1, 1));
    assert!(world.expires(first));
    assert_eq!(
        (world.count(Table::NamedJobs), world.count(Table::OverdueJobs), world.ledger.meta().ended_bytes),
        (0, 0, Bytes(0))
    );
}

#[test]
fn a_task_keeps_its_array_and_an_array_that_is_being_removed_is_refused() {
    let mut world = current();
    let array = world.submit_array(plain(), 2);
    world.run_out(array, &[]);
    let reader = world.submit(reading(array.task_at(1)));
    assert!(!world.expires(array));
    assert_eq!((world.count(Table::EndedTasks), world.ledger.meta().ended_arrays), (2, 0));
    world.cancel(reader);
    world.go_on(0);
    world.run(Command::ExpireArray { array });
    assert_eq!(world.refused_job(reading(array)), FilesRefusal::IsUnknown(FilesRef::SavedBy(array)).into());
    assert!(world.expires(array));
}

#[test]
fn the_retry_of_an_array_and_a_job_that_gets_its_files_keep_the_array_that_it_repeats() {
    let mut world = current();
    world.use_version(KEEPS_RETRIED_ARRAYS);
    let array = world.submit_array(spec(|spec| spec.program.options.save = vec!["out".into()]), 2);
    world.run_out(array, &[1]);
    let request = world.request();
    let request = Request { id: JobId::array_from_parts(world.now, 7 << 40), ..request };
    let retry = request.id;
    assert_eq!(world.run(Command::Retry { request, job: array, seed: 0 }), Reply::Submitted { job: retry });
    assert!(!world.expires(array));
    world.run_out(retry, &[]);
    let reader = world.submit(reading(retry));
    world.go_on(0);
    assert!(!world.expires(array));
    world.cancel(reader);
    world.go_on(0);
    assert!(world.expires(array));
}

#[test]
fn a_step_keeps_its_job_and_the_retry_that_has_taken_it_over() {
    let mut world = current();
    let job = world.running(plain());
    let step = world.request_step(job, "build");
    world.end(step, Exit::Code(0));
    world.end(job, Exit::Code(1));
    let reader = world.submit(reading(step));
    assert!(!world.expires(job));
    let request = world.request();
    let retry = request.id;
    world.run(Command::Retry { request, job, seed: 0 });
    world.end(retry, Exit::Code(0));
    assert!(!world.expires(retry) && world.find(step).is_some());
    world.cancel(reader);
    world.go_on(0);
    assert!([job, retry, reader].into_iter().all(|job| world.expires(job)));
    assert_eq!((world.find(step), world.ledger.meta().ended_bytes), (None, Bytes(0)));
}

#[test]
fn a_run_keeps_the_jobs_of_the_steps_that_it_continues() {
    let mut world = nightly(|template| template.plan = in_order(&["a"]));
    world.use_version(KEEPS_NAMED_JOBS);
    let run = world.start();
    world.work(&["a"]);
    let step = world.job(run).run().unwrap().steps[0].job.unwrap();
    let request = world.request();
    assert!(matches!(world.run(Command::Retry { request, job: run, seed: 0 }), Reply::Submitted { .. }));
    assert!(!world.expires(step));
    world.work(&[]);
    world.go_on(0);
    assert!(world.expires(step));
}

#[test]
fn a_full_store_takes_no_files_that_a_live_job_is_going_to_read() {
    let mut world = current();
    world.upload_set(1, Owner::Client(ALICE, TeamId::DEFAULT));
    let first = world.running(plain());
    world.end_saving(first, Saved { files: Some(FilesDigest([1; 32])), ..Saved::default() });
    let now = Millis(world.now + 1);
    let surplus = |world: &World| Needs::scan(&world.tables).surplus(SetCount::default(), now);
    let mut earlier = surplus(&world).unwrap();
    world.submit(reading(first));
    assert_eq!(surplus(&world), None);
    world.run(earlier.next_command(&world.tables).unwrap());
    assert_eq!((earlier.next_command(&world.tables), world.expire_sets(0)), (None, vec![1]));
}

#[test]
fn before_the_upgrade_is_finished_nothing_new_is_stored() {
    let (mut world, ..) = World::with_node(1);
    let first = world.running(plain());
    world.submit(reading(first));
    world.end(first, Exit::Code(0));
    assert!(world.count(Table::NamedJobs) == 0 && world.expires(first));
}
