//! Workspaces: whose turn it is, in which version a job starts, and who may change them (R145). The simulation has the faults.

use quorla_api::WorkspaceFiles;
use quorla_ledger::{
    command::{Command, Request, Submit},
    files::{FilesCommand, FilesDigest, FilesNameChange, FilesRefusal, NameRecord, Owner},
    ids::{JobId, TeamId},
    outcome::{Exit, Failure},
    record::JobState,
    reply::Refusal,
    spec::JobSpec,
    token::{TokenLimits, TokenRefusal},
    version::GIVEN_FILES,
};

use crate::{
    build::{ALICE, BOB, spec},
    world::World,
};

const fn set(number: u8) -> FilesDigest {
    FilesDigest([number; 32])
}

fn in_workspace() -> JobSpec {
    spec(|spec| spec.program.options.workspace = Some("w".into()))
}

fn with_files(number: u8, choice: Option<WorkspaceFiles>) -> JobSpec {
    let mut spec = in_workspace();
    spec.program.options.files = vec![set(number).into()];
    spec.program.options.workspace_files = choice;
    spec
}

impl World {
    fn refuses_files(&mut self, number: u8) {
        let submit = Submit { request: self.request(), spec: with_files(number, None), seed: 0 };
        assert_eq!(self.refused(Command::Submit(submit)), FilesRefusal::WorkspaceHasOtherFiles.into());
    }

    fn end_in_workspace(&mut self, job: JobId, code: u8, number: u8) {
        self.upload_set(number, Owner::Job(job));
        let mut report = self.report(job, Exit::Code(code));
        report.end.workspace = Some(Box::new(set(number)));
        self.run(Command::EndAttempt(report));
        self.plan_all();
    }

    fn workspace_versions(&self) -> Vec<(u32, u8)> {
        let versions = NameRecord::read(&self.tables, TeamId::DEFAULT, "w").map(|name| name.versions);
        versions.iter().flatten().map(|version| (version.version, version.digest.0[0])).collect()
    }
}

#[test]
fn a_job_starts_in_what_the_one_before_has_saved_in_whichever_queue() {
    let (mut world, ..) = World::with_node(9);
    let first = world.running(in_workspace());
    let second = world.queued(JobSpec { queue: "other".into(), ..in_workspace() });
    world.running(JobSpec { key: Some("w".into()), ..spec(|_| ()) });
    world.end_in_workspace(first, 3, 1);
    assert_eq!([first, second].map(|job| world.job(job).workspace_start()), [None, Some(set(1))]);
    world.end_in_workspace(second, 0, 1);
    assert_eq!(world.workspace_versions(), [(1, 1)], "a job that changes nothing adds no version");
    world.check_whole();
}

#[test]
fn a_retry_with_recorded_steps_starts_where_they_began_unless_a_later_job_has_saved() {
    let (mut world, ..) = World::with_node(9);
    let first = world.running(in_workspace());
    world.end_in_workspace(first, 0, 1);
    let mut job = world.running(in_workspace());
    let step = world.request_step(job, "model");
    world.end(step, Exit::Code(0));
    world.end_in_workspace(job, 1, 2);
    job = world.retried(job);
    assert_eq!(world.job(job).workspace_start(), Some(set(1)));
    world.end_in_workspace(job, 1, 3);
    let later = world.running(in_workspace());
    world.end_in_workspace(later, 0, 4);
    job = world.retried(job);
    assert_eq!(world.job(job).workspace_start(), Some(set(4)));
}

#[test]
fn only_the_files_that_a_version_was_last_given_need_no_choice() {
    let (mut world, ..) = World::with_node(9);
    world.use_version(GIVEN_FILES);
    [1, 2].into_iter().for_each(|number| world.upload_set(number, Owner::Client(ALICE, TeamId::DEFAULT)));
    for spec in [with_files(1, None), with_files(1, None), in_workspace(), with_files(2, Some(WorkspaceFiles::Initial))]
    {
        let job = world.running(spec);
        world.end_in_workspace(job, 0, 3);
        world.refuses_files(2);
    }

    let job = world.running(with_files(2, Some(WorkspaceFiles::Update)));
    let fence = world.job(job).state.placed().unwrap().fence;
    world.upload_set(4, Owner::Job(job));
    for _ in 0..2 {
        world.run(FilesCommand::UpdateWorkspace { job, fence, digest: set(4) }.into());
    }
    assert_eq!(world.job(job).workspace_start(), Some(set(4)), "its steps start there too");
    world.end_in_workspace(job, 0, 5);
    assert_eq!(world.workspace_versions(), [(1, 3), (2, 4), (3, 5)]);
    let late = FilesCommand::UpdateWorkspace { job, fence, digest: set(4) };
    assert_eq!(world.refused(late.into()), Refusal::AttemptIsStale);
    world.refuses_files(1);

    let change = FilesNameChange::Rollback(Some(1));
    let request = world.request();
    world.run(FilesCommand::ChangeName { request, name: "w".into(), change }.into());
    world.refuses_files(2);
    world.expire_ended(|_| true);
    assert_eq!(world.expire_sets(0), [1, 2, 3, 4, 5], "an update needs the files that were given");
    world.running(with_files(1, None));
}

#[test]
fn a_workspace_of_an_older_release_takes_files_only_with_a_choice() {
    let (mut world, ..) = World::with_node(9);
    world.upload_set(1, Owner::Client(ALICE, TeamId::DEFAULT));
    let job = world.running(with_files(1, None));
    world.end_in_workspace(job, 0, 2);
    assert_eq!(NameRecord::read(&world.tables, TeamId::DEFAULT, "w").unwrap().given, []);
    world.use_version(GIVEN_FILES);
    world.refuses_files(1);
}

#[test]
fn nothing_else_changes_a_workspace_while_a_job_has_it() {
    let (mut world, ..) = World::with_node(9);
    let job = world.running(in_workspace());
    let change =
        FilesCommand::ChangeName { request: world.request(), name: "w".into(), change: FilesNameChange::Remove };
    assert_eq!(world.refused(change.into()), FilesRefusal::WorkspaceIsInUse { job }.into());
    let mut step = world.step(job, "inner");
    step.spec = in_workspace();
    assert_eq!(world.refused(Command::RequestStep(Box::new(step))), Refusal::KeyIsHeldAbove { job });
}

#[test]
fn a_save_of_an_unknown_set_fails_the_attempt() {
    let (mut world, ..) = World::with_node(1);
    let job = world.running(in_workspace());
    let mut report = world.report(job, Exit::Code(0));
    report.end.workspace = Some(Box::new(set(1)));
    world.run(Command::EndAttempt(report));
    assert!(matches!(world.state(job), JobState::Failed { failure: Failure::Attempt(Exit::SaveFailed { .. }), .. }));
    assert_eq!(world.workspace_versions(), []);
}

#[test]
fn a_token_needs_the_right_to_change_the_name() {
    let (mut world, ..) = World::with_node(1);
    world.limit_bob(TokenLimits { queues: vec![in_workspace().queue], ..TokenLimits::default() });
    let submit = Submit { request: Request { principal: BOB, ..world.request() }, spec: in_workspace(), seed: 0 };
    assert_eq!(world.refused(Command::Submit(submit)), TokenRefusal::FilesNameIsShared { name: "w".into() }.into());
}
