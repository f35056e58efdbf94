//! No cached result is stale: it depends on the code of its worker and on the inputs of its steps. Equal jobs in different lines
//! don't hold up each other.

use quorla_api::{FunctionDescription, ImageRef};
use quorla_ledger::{
    cache::Unkept,
    command::{Command, DefinitionCommand, RegisterNode, RequestStep, StartOptions},
    explain::WaitReason,
    files::{FilesCommand, FilesDigest, FilesNameChange, FilesRef, Owner},
    ids::{JobId, NodeId, TeamId},
    limits::{EQUAL_LINES_MAX, SOURCE_NOTICE_AGE},
    outcome::Exit,
    reply::{Refusal, Reply},
    spec::JobSpec,
    tables::Table,
    units::Millis,
    version::{CACHE_KEYS_WHOLE, EQUAL_JOBS_COMPETE},
};

use super::{cached, changed};
use crate::{
    build::{ALICE, call, plain, slots, spec, worker},
    runs::nightly,
    secrets,
    world::World,
};

fn current(count: u32) -> World {
    let mut world = secrets::founded();
    world.register(9, slots(count));
    world.use_version(EQUAL_JOBS_COMPETE);
    world
}

fn review() -> JobSpec {
    JobSpec { cache_ms: Some(900_000), ..call("review") }
}

fn wide(count: u32) -> JobSpec {
    changed(|spec| spec.demand.resources.slots = count)
}

fn with_secret(name: &str, mut spec: JobSpec) -> JobSpec {
    spec.secrets.insert("KEY".into(), name.into());
    spec
}

impl World {
    fn describe_code(&mut self, source: &str) {
        self.describe(FunctionDescription { source: Some(source.into()), ..FunctionDescription::new("review") });
    }

    fn open_with_code(&mut self, n: u8, source: Option<&str>) -> NodeId {
        let sources = source.map(|source| [("review".to_owned(), source.to_owned())].into());
        let reply = self.run(Command::RegisterNode(RegisterNode { sources, ..worker(n, 1, 1, &[("review", "")]) }));
        let Reply::NodeRegistered { node, .. } = reply else { panic!("{reply:?}") };
        node
    }

    fn source_of(&self, worker: NodeId) -> Option<&str> {
        self.ledger.node(worker).unwrap().record().sources.as_ref()?.get("review").map(String::as_str)
    }

    fn step_with(&mut self, job: JobId, spec: JobSpec) -> JobId {
        let asked = RequestStep { spec, ..self.step(job, "step") };
        self.accepted(asked)
    }
}

#[test]
fn a_result_belongs_to_the_code_that_its_worker_has_registered() {
    let mut world = current(1);
    ["old", "new"].into_iter().for_each(|source| world.describe_code(source));
    let old = world.open_with_code(1, Some("old"));
    let first = world.ask_cache(review());
    world.succeed_with(first, "of old code");
    assert!(world.is_answered(review()));
    world.open_with_code(2, Some("new"));
    world.lapse(old);
    assert!(!world.is_answered(review()));
    let other =
        RegisterNode { sources: Some([("other".into(), "1".into())].into()), ..worker(3, 1, 1, &[("review", "")]) };
    assert!(matches!(world.refused(Command::RegisterNode(other)), Refusal::SpecIsInvalid(_)));
}

#[test]
fn a_worker_that_names_no_code_has_that_of_its_description_unless_that_is_ambiguous() {
    // A letter is a description, `+` a registration, and `.` a long pause.
    for (events, codes) in [
        ("a+b+", "ab"),
        ("aaa+++", "aaa"),
        ("ab++", "??"),
        ("a+ab++b+", "a??b"),
        ("aa+b+", "a?"),
        ("a.b+", "b"),
        ("a++", "aa"),
    ] {
        let mut world = current(1);
        let mut workers = Vec::new();
        for (n, event) in (1..).zip(events.chars()) {
            match event {
                '+' => workers.push(world.open_with_code(n, None)),
                '.' => world.pass(SOURCE_NOTICE_AGE.0),
                source => world.describe_code(&source.to_string()),
            }
        }
        let found: String = workers.iter().map(|worker| world.source_of(*worker).unwrap_or("?")).collect();
        assert_eq!(found, codes, "{events}");
    }
    let mut world = current(1);
    ["old", "new"].into_iter().for_each(|source| world.describe_code(source));
    world.open_with_code(1, None);
    let job = world.ask_cache(review());
    world.succeed_with(job, "");
    assert_eq!((world.job(job).cache().unwrap().unkept, world.count(Table::Cached)), (Some(Unkept::CodeIsUnknown), 0));
}

#[test]
fn a_result_is_not_kept_if_a_step_at_any_depth_reads_what_its_key_lacks() {
    let set = FilesDigest([1; 32]);
    let with_files = |set: FilesRef| spec(|spec| spec.program.options.files = vec![set.into()]);
    let image = ImageRef::Name("tools".parse().unwrap());
    let FilesRef::Name { name: of_image, .. } = image.set() else { panic!("it is a name") };
    for (step, is_kept) in [
        (plain(), true),
        (with_files(set.into()), true),
        (with_secret("own", plain()), true),
        (with_secret("other", plain()), false),
        (with_files(FilesRef::Name { name: "config".into(), version: None }), false),
        (
            spec(|spec| {
                (spec.program.options.sandbox, spec.program.options.image) = (true, Some(Box::new(image.clone())))
            }),
            false,
        ),
        (JobSpec { key: Some("ann".into()), ..call("review") }, false),
    ] {
        let mut world = current(4);
        world.upload_set(1, Owner::Client(ALICE, TeamId::DEFAULT));
        for name in ["config".to_owned(), of_image.clone()] {
            let request = world.request();
            world.run(FilesCommand::ChangeName { request, name, change: FilesNameChange::Set(set) }.into());
        }
        let job = world.ask_cache(with_secret("own", cached(9_000)));
        let middle = world.step_with(job, plain());
        let last = world.step_with(middle, step.clone());
        world.cancel(last);
        [middle, job].into_iter().for_each(|job| world.succeed_with(job, ""));
        let unkept = (!is_kept).then_some(Unkept::StepInputsUnknown);
        assert_eq!(
            (world.job(job).cache().unwrap().unkept, world.count(Table::Cached)),
            (unkept, is_kept.into()),
            "{step:?}"
        );
    }
}

#[test]
fn a_run_for_another_due_time_gets_a_result_only_if_its_step_ignores_that() {
    for ignores in [false, true] {
        let mut world = nightly(|it| {
            it.plan.truncate(1);
            it.plan[0].spec.cache_ms = Some(900_000);
            it.plan[0].spec.program.options.ignore_trigger = ignores;
        });
        world.use_version(CACHE_KEYS_WHOLE);
        let runs_step = [7, 7, 8].map(|due| {
            let options = Some(Box::new(StartOptions { due: Some(Millis(due)), ..StartOptions::default() }));
            let request = world.request();
            world.run(
                DefinitionCommand::Start { request, name: "nightly".into(), input: None, seed: 0, options }.into(),
            );
            world.work(&[]) == "fetch"
        });
        assert_eq!(runs_step, [true, false, !ignores]);
    }
}

#[test]
fn runs_without_a_schedule_share_results_within_a_day() {
    let day_ms = 86_400_000;
    let mut world = nightly(|it| {
        it.plan.truncate(1);
        it.plan[0].spec.cache_ms = Some(7 * day_ms);
    });
    world.use_version(CACHE_KEYS_WHOLE);
    let runs_step = [day_ms - world.now % day_ms, 1_000, day_ms].map(|pause_ms| {
        world.pass(pause_ms);
        world.start();
        world.work(&[]) == "fetch"
    });
    assert_eq!(runs_step, [true, false, true]);
}

#[test]
fn neither_an_earlier_entry_nor_code_on_a_node_gives_a_result() {
    let in_directory = || changed(|spec| spec.program.working_directory = Some("/srv".into()));
    let mut world = current(2);
    for spec in [cached(9_000), in_directory()] {
        let job = world.ask_cache(spec.clone());
        world.succeed_with(job, "old");
        assert!(world.is_answered(spec));
    }
    world.use_version(CACHE_KEYS_WHOLE);
    assert!(!world.is_answered(cached(9_000)));
    let jobs = [in_directory(), in_directory()].map(|spec| world.ask_cache(spec));
    assert_eq!(world.running_of(&jobs), jobs, "neither waits for the other");
    jobs.into_iter().for_each(|job| world.succeed_with(job, "new"));
    assert_eq!(world.job(jobs[0]).cache().unwrap().unkept, Some(Unkept::CodeIsOnNode));
    assert!(!world.is_answered(in_directory()));
}

#[test]
fn a_result_is_not_kept_if_a_step_runs_code_that_its_worker_lacks() {
    let on_node = spec(|spec| spec.program.working_directory = Some("/srv".into()));
    for (step, is_kept) in [(plain(), true), (call("review"), true), (call("other"), false), (on_node, false)] {
        let mut world = current(2);
        world.use_version(CACHE_KEYS_WHOLE);
        world.open_with_code(1, Some("code"));
        let job = world.ask_cache(review());
        let last = world.step_with(job, step.clone());
        world.cancel(last);
        world.succeed_with(job, "");
        assert_eq!(world.job(job).cache().unwrap().unkept, (!is_kept).then_some(Unkept::StepCodeUnknown), "{step:?}");
    }
}

#[test]
fn a_retry_that_takes_over_such_a_step_is_not_kept_either() {
    for (step, entries) in [(plain(), 1), (with_secret("db", plain()), 0)] {
        let mut world = current(2);
        let job = world.ask_cache(cached(9_000));
        let step = world.step_with(job, step);
        world.end(step, Exit::Code(0));
        world.end(job, Exit::Code(1));
        let request = world.request();
        let retry = request.id;
        world.run(Command::Retry { request, job, seed: 0 });
        world.look_up_all();
        world.succeed_with(retry, "");
        assert_eq!(world.count(Table::Cached), entries);
    }
}

#[test]
fn a_result_from_a_part_of_an_array_does_not_answer_for_the_whole() {
    let mut world = current(4);
    let array = world.submit_array(plain(), 1);
    let reader = || changed(|spec| spec.program.options.files = vec![FilesRef::SavedBy(array).into()]);
    let early = world.ask_cache(reader());
    world.succeed_with(early, "no files");
    world.succeed_with(array.task_at(0), "");
    assert!(!world.is_answered(reader()));
}

#[test]
fn an_equal_job_that_cant_start_holds_up_no_other_and_gets_its_result() {
    let mut world = current(2);
    world.pause_queue("paused", true);
    let stuck = [wide(3), wide(3), changed(|spec| spec.queue = "paused".into())].map(|spec| world.ask_cache(spec));
    assert_eq!(world.ledger.why_waiting(stuck[1], &world.tables), Some(WaitReason::Cache(Some(stuck[0]))));
    assert_eq!(world.ledger.unplaceable_lines().map(|line| line.jobs).collect::<Vec<_>>(), [2]);
    let job = world.ask_cache(cached(9_000));
    world.look_up_all();
    assert_eq!(world.running_of(&[job]), [job]);
    for other in stuck {
        assert_eq!(world.ledger.why_waiting(other, &world.tables), Some(WaitReason::Cache(Some(job))));
    }
    world.succeed_with(job, "once");
    assert!(stuck.iter().all(|other| world.taken_by(*other) == Some((job, "once".into()))));
}

#[test]
fn of_equal_jobs_in_many_lines_one_runs_at_a_time() {
    let mut world = current(100);
    let in_queue = |n: usize| changed(|spec| spec.queue = format!("q{n}"));
    let jobs: Vec<JobId> = (0..EQUAL_LINES_MAX + 3).map(|n| world.submit(in_queue(n))).collect();
    world.fire(100);
    assert_eq!(world.ledger.queued_jobs(), EQUAL_LINES_MAX);
    world.look_up_all();
    assert_eq!(world.running_of(&jobs), [jobs[0]]);
    world.end(jobs[0], Exit::Code(1));
    world.look_up_all();
    assert_eq!(world.running_of(&jobs), [jobs[1]]);
    world.succeed_with(jobs[1], "once");
    assert!(jobs[2..].iter().all(|job| world.taken_by(*job).is_some()));
}

#[test]
fn a_forced_job_or_an_array_that_cant_start_holds_up_no_other() {
    let mut world = current(2);
    world.ask_cache(JobSpec { no_cache: true, ..wide(3) });
    let job = world.ask_cache(cached(9_000));
    let arrays = [wide(3), cached(9_000), wide(2)].map(|spec| {
        let array = world.submit_array(spec, 1);
        world.look_up_all();
        array
    });
    assert_eq!(world.running_of(&[job, arrays[1].task_at(0)]).len(), 2);
    assert_eq!(world.ledger.why_waiting(arrays[2], &world.tables), Some(WaitReason::Cache(Some(arrays[1]))));
}
