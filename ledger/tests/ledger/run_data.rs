//! Steps that take the results and files of earlier steps, and the parameters of runs.

use quorla_api::{FilesDigest, FilesRef, ResultTest, RetryOptions, Saved, Trigger};
use quorla_ledger::{
    array,
    command::{Command, DefinitionCommand, EndAttempt, RetryFrom, StartOptions},
    definition::{Template, VersionRecord},
    files::{Needs, Owner},
    ids::{JobId, TeamId},
    ledger::Records as _,
    outcome::{AttemptEnd, Exit, Tail, Tails},
    record::JobState,
    reply::{Refusal, Reply},
    run::{Condition, Flaw, RunStepState, Skip, Sources, StepFault},
    spec::{JobSpec, Program, check::SpecFault},
    tables::Table,
    units::{Bytes, Millis},
    version::{DUE_TIMES_GIVEN, ITEMS_STAY_TEXT, MASKED_RESULTS_REFUSED},
};

use crate::{build::ended, definitions::each_second, runs::nightly, world::World};

/// `fetch` names the tasks of `map`, and `report` gets their results and files.
fn pipeline() -> World {
    nightly(|it| {
        it.definition.params.insert("region".into(), "eu".into());
        it.plan[1].spec.program.command.push("{}".into());
        it.plan[1].tasks.as_mut().unwrap().last = 0;
        it.plan[1].sources = Some(Box::new(Sources { tasks: Some(0), ..Sources::default() }));
        it.plan[2].sources = Some(Box::new(Sources { input: Some(1), files: vec![1], ..Sources::default() }));
    })
}

fn printed(text: &[u8]) -> Tail {
    Tail { bytes: text.into(), dropped: Bytes(0) }
}

/// Applies the next version of the pipeline, which has one more parameter.
fn revise(world: &mut World, change: impl FnOnce(&mut Template)) {
    let VersionRecord { mut template, .. } = world.all(Table::DefinitionVersions).pop().unwrap();
    let name = format!("added{}", template.definition.params.len());
    template.definition.params.insert(name, "default".into());
    change(&mut template);
    world.define(template);
}

fn retry_on_latest(world: &mut World, run: JobId, from: Option<&str>) -> Reply {
    let options = RetryOptions { latest: true, ..RetryOptions::default() };
    let retry = RetryFrom { from: from.map(str::to_owned), options, ..RetryFrom::new(world.request(), run, 0) };
    world.run(DefinitionCommand::Retry(retry).into())
}

impl World {
    /// Ends a job or task. With a number, it has saved that set.
    fn leave(&mut self, job: JobId, code: u8, stdout: Tail, set: Option<u8>) {
        set.into_iter().for_each(|set| self.upload_set(set, Owner::Cluster(TeamId::DEFAULT)));
        let saved = set.map(|set| Box::new(Saved { files: Some(FilesDigest([set; 32])), ..Saved::default() }));
        self.run(Command::EndAttempt(EndAttempt {
            job,
            fence: self.ledger.running(job).unwrap().state.placed().unwrap().fence,
            end: AttemptEnd { saved, ..ended(Exit::Code(code)) },
            tails: Tails { stdout, ..Tails::default() },
            refill: false,
            asked: false,
        }));
    }

    fn spec_of_step(&self, job: JobId) -> JobSpec {
        let tables = self.content();
        let read = |key: &[u8]| tables.read(key);
        array::task_work(&read, job).map(|(_, spec)| spec).unwrap_or_else(|| {
            let name = self.job(job).name;
            self.all::<JobSpec>(Table::Specs).into_iter().rfind(|spec| spec.name == name).unwrap()
        })
    }

    fn item_of(&self, task: JobId) -> String {
        self.spec_of_step(task).program.command.pop().unwrap()
    }
}

#[test]
fn a_retry_joins_the_data_of_tasks_from_both_runs_after_the_first_step_has_expired() {
    let mut world = pipeline();
    let run = world.start();
    let fetch = world.advance()[0];
    world.leave(fetch, 0, printed(b"a b\r\n\nc\nd"), None);
    let tasks = world.advance();
    assert_eq!(tasks.iter().map(|task| world.item_of(*task)).collect::<Vec<_>>(), ["a b", "c", "d"]);
    world.leave(tasks[2], 0, printed(b"D\n"), Some(3));
    world.leave(tasks[1], 1, printed(b"broken\n"), Some(9));
    world.leave(tasks[0], 0, printed(b"A\n"), Some(1));
    let clean = world.advance()[0];
    assert_eq!(world.job(clean).origin().unwrap().failed_steps, ["map"]);
    world.work(&[]);
    world.expire_ended(|job| job.id == fetch);

    world.retried(run);
    let again = world.advance();
    assert_eq!(again.iter().map(|task| world.item_of(*task)).collect::<Vec<_>>(), ["c"]);
    world.leave(again[0], 0, printed(b"C\n"), Some(2));
    let report = world.advance()[0];
    let program = world.spec_of_step(report).program;
    assert_eq!(program.stdin.as_bytes(), b"A\nC\nD\n");
    assert_eq!(program.options.files[0].set, FilesRef::Joined([1, 2, 3].map(|set| FilesDigest([set; 32])).into()));
    assert_eq!(world.work(&[]), "report > clean");
    assert_eq!(world.counters().live_bytes, Bytes(0));
    world.check_whole();
}

#[test]
fn a_result_without_lines_skips_the_steps_that_need_it() {
    let mut world = pipeline();
    let run = world.start();
    let fetch = world.advance()[0];
    world.leave(fetch, 0, printed(b"\n"), None);
    assert_eq!(world.work(&[]), "clean");
    let record = world.job(run);
    let skipped: Vec<_> = record.run().unwrap().steps.iter().map(|step| step.skipped).collect();
    assert_eq!(skipped, [None, Some(Skip::NoTasks), Some(Skip::NoData), None]);
    assert!(matches!(record.state, JobState::Succeeded { .. }));
}

#[test]
fn a_result_that_cannot_be_used_whole_fails_the_step_and_a_retry_makes_it_again() {
    for (stdout, flaw) in [
        (Tail { dropped: Bytes(1), ..printed(b"a\n") }, Flaw::IsCut),
        (printed(b"caf\xe9\n"), Flaw::IsNoText),
        (printed(b"a\0b\n"), Flaw::ItemIsUnfit),
        (printed(&b"a\n".repeat(10_001)), Flaw::TasksAreTooMany),
    ] {
        let mut world = nightly(|it| {
            it.plan[0].spec.output_tail_bytes = 65_536;
            it.plan[1].tasks.as_mut().unwrap().last = 0;
            it.plan[1].sources = Some(Box::new(Sources { tasks: Some(0), ..Sources::default() }));
            it.plan[2].sources = Some(Box::new(Sources { input: Some(1), ..Sources::default() }));
        });
        let run = world.start();
        let fetch = world.advance()[0];
        world.leave(fetch, 0, stdout, None);
        assert_eq!(world.work(&[]), "clean");
        let step = world.job(run).run().unwrap().steps[1];
        assert_eq!((step.state, step.fault), (RunStepState::Failed, Some(StepFault { source: 0, flaw })));
        world.retried(run);
        assert_eq!(world.work(&[]), "fetch > map0 > report > clean");
    }
}

#[test]
fn a_result_that_masking_has_changed_fails_the_steps_that_take_or_test_it() {
    for (version, fault) in [(4, None), (MASKED_RESULTS_REFUSED, Some(StepFault { source: 0, flaw: Flaw::IsMasked }))] {
        let mut world = nightly(|it| {
            it.plan[1].tasks.as_mut().unwrap().last = 0;
            it.plan[1].sources = Some(Box::new(Sources { tasks: Some(0), ..Sources::default() }));
            it.plan[2].awaited = 1;
            it.plan[2].condition =
                Some(Condition { step: "fetch".into(), field: None, test: ResultTest::Contains(".sql".into()) });
            it.plan[3].sources = Some(Box::new(Sources { input: Some(0), ..Sources::default() }));
        });
        world.use_version(version);
        let run = world.start();
        let fetch = world.advance()[0];
        let mut report = world.report(fetch, Exit::Code(0));
        report.tails.stdout = printed(b"***.sql\n");
        report.end.masked.result = true;
        world.run(Command::EndAttempt(report));
        world.work(&[]);
        let faults: Vec<_> = world.job(run).run().unwrap().steps[1..].iter().map(|step| step.fault).collect();
        assert_eq!((faults, world.job(run).has_succeeded()), (vec![fault; 3], fault.is_none()));
        if fault.is_some() {
            world.retried(run);
            assert!(world.work(&[]).starts_with("fetch"), "a retry needs a new result");
        }
    }
}

#[test]
fn a_run_keeps_the_known_sets_to_which_its_input_refers() {
    let mut world = pipeline();
    world.upload_set(1, Owner::Cluster(TeamId::DEFAULT));
    let sets = [1, 2].map(|set| FilesDigest([set; 32]));
    let input = Some(format!(r#"[{{"$files": "{}"}}, {{"$files": "{}"}}]"#, sets[0], sets[1]).into_bytes());
    let request = world.request();
    world.run(DefinitionCommand::Start { request, name: "nightly".into(), input, seed: 0, options: None }.into());
    let needs = Needs::scan(&world.tables);
    assert_eq!(sets.map(|set| needs.names(set)), [true, false]);
}

#[test]
fn a_run_can_replace_only_parameters_that_exist() {
    let mut world = pipeline();
    let start = |world: &mut World, name: &str| {
        let options = StartOptions {
            params: [(name.to_owned(), "us".to_owned())].into(),
            due: Some(Millis(7)),
            ..StartOptions::default()
        };
        let request = world.request();
        let options = Some(Box::new(options));
        world.run(DefinitionCommand::Start { request, name: "nightly".into(), input: None, seed: 0, options }.into())
    };
    assert!(matches!(start(&mut world, "regoin"), Reply::Refused(Refusal::SpecIsInvalid(_))));
    start(&mut world, "region");
    let fetch = world.advance()[0];
    let origin = world.job(fetch).origin().cloned().unwrap();
    assert_eq!((origin.params["region"].as_str(), origin.due_ms()), ("us", Some(7)));
}

#[test]
fn a_retry_on_the_latest_version_has_the_new_code_and_all_that_the_run_was_started_with() {
    let mut world = pipeline().at_version(DUE_TIMES_GIVEN);
    let params = [("region".to_owned(), "us".to_owned())].into();
    let options = Some(Box::new(StartOptions { params, due: Some(Millis(7)), ..StartOptions::default() }));
    let request = world.request();
    let run = request.id;
    let input = Some(b"input".into());
    world.run(DefinitionCommand::Start { request, name: "nightly".into(), input, seed: 0, options }.into());
    assert_eq!(world.work(&["map0"]), "fetch > map0 > clean");

    revise(&mut world, |it| it.plan[1].spec.program = Program::new(["fixed", "{}"]));
    let Reply::Submitted { job: retry } = retry_on_latest(&mut world, run, None) else { panic!("refused") };
    let task = world.advance()[0];
    let spec = world.spec_of_step(task);
    assert_eq!(spec.program.command, ["fixed", "yes"], "the result of `fetch` is kept");
    let origin = spec.origin.unwrap();
    assert_eq!((origin.version, origin.due_ms()), (2, Some(7)));
    assert_eq!(origin.params.values().collect::<Vec<_>>(), ["default", "us"]);
    assert_eq!(world.input_of(retry), "input");
}

#[test]
fn a_retry_on_a_version_with_other_steps_must_be_asked_to_run_them_all() {
    let mut world = nightly(|_| ()).at_version(DUE_TIMES_GIVEN);
    let run = world.start();
    world.work(&["report"]);
    revise(&mut world, |it| it.plan[1].tasks.as_mut().unwrap().last = 1);
    let Reply::Refused(Refusal::SpecIsInvalid(SpecFault::Invalid(why))) = retry_on_latest(&mut world, run, None) else {
        panic!("not refused")
    };
    assert!(why.ends_with("--from fetch"), "{why}");
    retry_on_latest(&mut world, run, Some("fetch"));
    assert_eq!(world.work(&[]), "fetch > map0 map1 > report > clean");
}

#[test]
fn a_run_by_hand_has_a_due_time_and_a_retry_keeps_it() {
    let changes: [fn(&mut Template); 2] = [|it| it.definition.on = Some(Trigger::Schedule(each_second())), |_| ()];
    for change in changes {
        let mut world = nightly(change).at_version(DUE_TIMES_GIVEN);
        let started_ms = world.now;
        let run = world.start();
        world.work(&["report"]);
        world.pass(500);
        retry_on_latest(&mut world, run, None);
        let report = world.advance()[0];
        assert_eq!(world.job(report).origin().unwrap().due_ms(), Some(started_ms));
    }
}

#[test]
fn a_printed_item_that_would_become_code_fails_its_step_until_the_command_is_corrected() {
    let mut world = pipeline().at_version(ITEMS_STAY_TEXT);
    revise(&mut world, |it| it.plan[1].spec.program = Program::new(["sh", "-c", "convert {}"]));
    let run = world.start();
    let fetch = world.advance()[0];
    world.leave(fetch, 0, printed(b"a.png\n$(b).png\n"), None);
    assert_eq!(world.work(&[]), "clean");
    let fault = world.job(run).run().unwrap().steps[1].fault;
    assert_eq!(fault, Some(StepFault { source: 1, flaw: Flaw::ItemWouldBeCode }));

    revise(&mut world, |it| it.plan[1].spec.program = Program::new(["convert", "{}"]));
    retry_on_latest(&mut world, run, None);
    let tasks = world.advance();
    assert_eq!(tasks.iter().map(|task| world.item_of(*task)).collect::<Vec<_>>(), ["a.png", "$(b).png"]);
}
