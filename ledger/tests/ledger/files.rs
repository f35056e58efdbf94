//! File sets: uploads, limits, names, what attempts save, and what expires.

use quorla_ledger::{
    command::{Command, CreateToken, GraphSpec, Request, SubmitGraph},
    files::{
        BeginUpload, FilesCommand, FilesDigest, FilesHead, FilesNameChange, FilesOutcome, FilesRef, FilesRefusal,
        HOLDS_MAX, NameRecord, Needs, OutputRecord, Owner, Payer, Saved, SetCount, SetRecord, SetSize, SetTimes,
        bytes_charged,
    },
    ids::{Fence, JobId, Principal, TeamId, TokenId},
    outcome::{Exit, Failure, StartFailure},
    record::JobState,
    reply::{Refusal, Reply},
    spec::{JobSpec, Restart},
    tables::Table,
    token::{TokenLimits, TokenRefusal, TokenRole},
    units::{Bytes, Millis},
};

use crate::{
    build::{ALICE, BOB, plain, spec},
    world::World,
};

const fn set(number: u8) -> FilesDigest {
    FilesDigest([number; 32])
}

/// Each set takes 10 bytes, and the cluster has room for five.
fn begin(number: u8, owner: Owner) -> Command {
    let size = SetSize { bytes: Bytes(7), stored: Bytes(10), entries: 1 };
    FilesCommand::Begin(BeginUpload { digest: set(number), size, owner, bytes_max: Bytes(50) }).into()
}

fn with_files(files: impl Into<FilesRef>) -> JobSpec {
    spec(|spec| spec.program.options.files = vec![files.into().into()])
}

fn config(version: Option<u32>) -> FilesRef {
    FilesRef::Name { name: "config".into(), version }
}

impl World {
    pub(crate) fn upload_set(&mut self, number: u8, owner: Owner) {
        let Reply::Files(FilesOutcome::Set(begun)) = self.run(begin(number, owner)) else { panic!("refused") };
        self.run(FilesCommand::Commit { digest: set(number), number: begun.number, owner }.into());
    }

    fn name_change(&mut self, change: FilesNameChange) -> Command {
        FilesCommand::ChangeName { request: self.request(), name: "config".into(), change }.into()
    }

    pub(crate) fn end_saving(&mut self, job: JobId, saved: Saved) {
        let mut report = self.report(job, Exit::Code(0));
        report.end.saved = Some(Box::new(saved));
        self.run(Command::EndAttempt(report));
    }

    /// Removes what nothing needs, and returns the sets that stay.
    pub(crate) fn expire_sets(&mut self, output_bytes_max: u64) -> Vec<u8> {
        for _ in 0..2 {
            for command in Needs::scan(&self.tables).expiry(Millis(self.now + 1), Bytes(output_bytes_max)) {
                self.run(command);
            }
        }
        self.all::<SetRecord>(Table::FileSets).iter().map(|set| set.digest.0[0]).collect()
    }

    pub(crate) fn limit_bob(&mut self, limits: TokenLimits) {
        let token = CreateToken {
            id: TokenId(BOB.0),
            name: "bob".into(),
            role: TokenRole::Client,
            by: None,
            life: None,
            replaces: false,
            person: None,
            limits,
            team: None,
            inputs: false,
            pool: None,
        };
        assert_eq!(self.run(Command::CreateToken(token)), Reply::TokenCreated);
    }
}

#[test]
fn a_job_can_name_a_set_only_after_its_commit_and_an_expired_upload_is_not_committed() {
    let mut world = World::new();
    let owner = Owner::Client(ALICE, TeamId::DEFAULT);
    world.run(begin(1, owner));
    for input in [
        with_files(set(1)),
        with_files(FilesRef::Joined(vec![set(1)])),
        spec(|spec| spec.program.options.input_sets = vec![set(1)]),
    ] {
        let submit = world.submission(input);
        assert_eq!(world.refused(Command::Submit(submit)), FilesRefusal::IsUnknown(set(1).into()).into());
    }
    assert_eq!(world.expire_sets(0), [0_u8; 0]);
    world.run(begin(1, owner));
    let commit = |number| FilesCommand::Commit { digest: set(1), number, owner }.into();
    assert_eq!(world.refused(commit(1)), FilesRefusal::UploadIsStale.into());
    world.run(commit(2));
    world.submit(with_files(set(1)));
}

#[test]
fn every_kind_of_record_keeps_its_sets_until_it_goes() {
    let (mut world, ..) = World::with_node(1);
    (1..=5).for_each(|number| world.upload_set(number, Owner::Client(ALICE, TeamId::DEFAULT)));
    let job = world.running(with_files(set(1)));
    world.end_saving(job, Saved { files: Some(set(2)), result_sets: vec![set(3)], ..Saved::default() });
    let name = world.name_change(FilesNameChange::Set(set(4)));
    world.run(name);
    assert!(Needs::scan(&world.tables).expiry(Millis(world.now), Bytes(0)).is_empty(), "a new set has its time");
    world.run(FilesCommand::Hold(Millis(5)).into());
    assert_eq!(world.expire_sets(0), [1, 2, 3, 4, 5], "R74");
    world.pass(5);
    assert_eq!(world.expire_sets(0), [1, 2, 3, 4]);
    world.run(FilesCommand::KeepFor(TeamId::DEFAULT, set(2), Millis(9)).into());
    world.run(Command::ExpireJobs { jobs: vec![job] });
    assert_eq!(world.expire_sets(0), [2, 4]);
    let remove = world.name_change(FilesNameChange::Remove);
    world.run(remove);
    world.pass(9);
    assert_eq!(world.expire_sets(0), [0_u8; 0]);
    let head = FilesHead::read(&world.tables);
    assert_eq!((head.files.sets, head.files.bytes, head.names, world.count(Table::FilesCharged)), (0, Bytes(0), 0, 0));
}

#[test]
fn a_backup_ends_only_its_own_hold_and_those_beyond_the_bound_hold_for_their_time() {
    let mut world = World::new();
    let hold = |world: &mut World, backup: usize, ms| {
        world.run(FilesCommand::HoldForBackup(backup as u64, Millis(ms)).into());
        FilesHead::read(&world.tables).is_held(Millis(world.now))
    };
    let held = [(1, 9), (2, 9), (1, 0), (2, 0)].map(|(backup, ms)| hold(&mut world, backup, ms));
    assert_eq!(held, [true, true, true, false]);
    for ms in [9, 0] {
        assert!((0..=HOLDS_MAX).all(|backup| hold(&mut world, backup, ms)));
    }
    world.pass(9);
    assert!(!hold(&mut world, 0, 0));
}

#[test]
fn a_name_has_ten_versions_and_a_job_keeps_the_one_that_it_was_accepted_with() {
    let mut world = World::new();
    (1..=2).for_each(|number| world.upload_set(number, Owner::Client(ALICE, TeamId::DEFAULT)));
    let change = |world: &mut World, change| {
        let command = world.name_change(change);
        match world.run(command) {
            Reply::Files(FilesOutcome::Named(added)) => Ok((added.version, added.digest)),
            other => Err(other),
        }
    };
    let refused = |refusal: FilesRefusal| Err(Reply::Refused(refusal.into()));
    assert_eq!(change(&mut world, FilesNameChange::Set(set(1))), Ok((1, set(1))));
    assert_eq!(change(&mut world, FilesNameChange::Set(set(1))), Ok((1, set(1))), "the same content is no new version");
    assert_eq!(change(&mut world, FilesNameChange::Rollback(None)), refused(FilesRefusal::NoEarlierVersion));
    let submit = world.submission(with_files(config(None)));
    let accepted = world.run(Command::Submit(submit.clone()));
    assert_eq!(change(&mut world, FilesNameChange::Set(set(2))), Ok((2, set(2))));
    assert_eq!(world.all::<JobSpec>(Table::Specs), [with_files(set(1))]);
    for version in 3..=11 {
        let content = if version % 2 == 1 { set(1) } else { set(2) };
        assert_eq!(change(&mut world, FilesNameChange::Rollback(None)), Ok((version, content)));
    }
    assert_eq!(NameRecord::read(&world.tables, TeamId::DEFAULT, "config").unwrap().versions.len(), 10);
    assert_eq!(
        change(&mut world, FilesNameChange::Rollback(Some(1))),
        refused(FilesRefusal::IsUnknown(config(Some(1))))
    );
    change(&mut world, FilesNameChange::Remove).unwrap();
    assert_eq!(world.run(Command::Submit(submit)), accepted, "R10: a repetition needs no name");
}

#[test]
fn uploads_stay_within_the_limits_of_their_token_and_of_the_cluster() {
    let (mut world, ..) = World::with_node(1);
    world.limit_bob(TokenLimits {
        files_bytes_max: Some(25),
        queues: vec!["default".into()],
        ..TokenLimits::default()
    });
    let mut submit = world.submission(plain());
    submit.request.principal = BOB;
    let job = submit.request.id;
    world.run(Command::Submit(submit));
    world.upload_set(1, Owner::Client(BOB, TeamId::DEFAULT));
    world.upload_set(2, Owner::Job(job));
    let used = Bytes(20);
    let added = Bytes(10);
    assert_eq!(
        world.refused(begin(3, Owner::Job(job))),
        FilesRefusal::ExceedsQuota { used, added, max: Bytes(25) }.into()
    );
    (3..=5).for_each(|number| world.upload_set(number, Owner::Client(ALICE, TeamId::DEFAULT)));
    world.upload_set(3, Owner::Client(BOB, TeamId::DEFAULT));
    assert_eq!(
        [BOB, ALICE].map(|by: Principal| bytes_charged(&world.tables, by).0),
        [20, 30],
        "the first uploader pays"
    );
    let full = FilesRefusal::ClusterIsFull { used: Bytes(50), added, max: Bytes(50) };
    assert_eq!(world.refused(begin(6, Owner::Client(ALICE, TeamId::DEFAULT))), full.into());
    let request = Request { principal: BOB, ..world.request() };
    let change = FilesCommand::ChangeName { request, name: "config".into(), change: FilesNameChange::Set(set(1)) };
    assert_eq!(world.refused(change.into()), Refusal::Token(TokenRefusal::FilesNameIsShared { name: "config".into() }));
}

#[test]
fn only_as_many_of_the_oldest_jobs_with_files_expire_as_make_room() {
    let (mut world, ..) = World::with_node(1);
    let mut jobs = Vec::new();
    for files in [None, Some(1), Some(2), Some(1), Some(3)] {
        files.into_iter().for_each(|number| world.upload_set(number, Owner::Client(ALICE, TeamId::DEFAULT)));
        jobs.push(world.running(files.map_or_else(plain, |number| with_files(set(number)))));
        world.pass(1);
        if files != Some(3) {
            world.end(jobs[jobs.len() - 1], Exit::Code(0));
        }
    }
    let needs = Needs::scan(&world.tables);
    let now = Millis(world.now);
    let within = |sets, bytes| needs.surplus(SetCount { sets, bytes: Bytes(bytes) }, now);
    let going = |bytes_max| within(3, bytes_max).map(|surplus| surplus.jobs);
    assert_eq!([going(30), going(20), going(10)], [vec![], jobs[1..3].to_vec(), jobs[1..4].to_vec()].map(Some));
    assert_eq!(going(9), None, "a job that runs keeps its files, so no job goes in vain");
    assert_eq!((within(2, 30), within(0, 30)), (within(3, 20), None), "their number is a limit too");
    assert_eq!(needs.least(now), SetCount { sets: 1, bytes: Bytes(10) });
    let usage = needs.usage(&world.tables)[&Payer::Token(ALICE)];
    assert_eq!((usage.in_use, usage.of_ended_jobs, usage.unused), (Bytes(10), Bytes(20), Bytes(0)));
    let mut surplus = within(3, 20).unwrap();
    while let Some(command) = surplus.next_command(&world.tables) {
        assert!(matches!(world.run(command), Reply::Expired { .. }));
    }
    assert_eq!(world.expire_sets(0), [1, 3]);
}

#[test]
fn an_attempt_fails_whose_saved_set_is_unknown_and_one_without_its_files_has_not_started() {
    let (mut world, ..) = World::with_node(1);
    let job = world.running(spec(|spec| spec.restart = Restart::Never));
    world.end(job, Exit::NotStarted { cause: StartFailure::FilesAreAway, message: String::new() });
    assert!(matches!(world.state(job), JobState::BackingOff { .. }), "R70: {:?}", world.state(job));
    world.pass(60_000);
    world.fire(1);
    world.plan_all();
    world.end_saving(job, Saved { files: Some(set(9)), ..Saved::default() });
    let state = world.state(job);
    assert!(matches!(state, JobState::Failed { failure: Failure::Attempt(Exit::SaveFailed { .. }), .. }), "{state:?}");
    assert!(world.job(job).attempts.iter().all(|attempt| attempt.saved().is_none()));
}

#[test]
fn saved_output_replaces_what_was_not_final_and_goes_oldest_first_or_with_its_job() {
    let mut world = World::new();
    let old = world.submit(plain());
    let new = world.submit(plain());
    for (number, job, is_final) in [(1, old, false), (2, old, true), (3, old, false), (4, new, true)] {
        world.pass(1);
        world.upload_set(number, Owner::Output { job, fence: Fence(1), is_final });
    }
    assert_eq!(OutputRecord::read(&world.tables, old, Fence(1)).unwrap().digest, set(2));
    assert_eq!(FilesHead::read(&world.tables).files.sets, 0, "it has a budget of its own");
    assert_eq!(world.expire_sets(20), [2, 4]);
    assert_eq!(world.expire_sets(19), [4]);
    world.cancel(new);
    world.run(Command::ExpireJobs { jobs: vec![new] });
    assert_eq!((world.expire_sets(20), world.count(Table::SavedOutputs)), (vec![], 0));
}

#[test]
fn a_graph_with_named_sets_is_accepted_or_refused_whole_at_every_quota() {
    let accepted = (100..1_000).step_by(10).map(|max| {
        let mut world = World::new();
        world.upload_set(1, Owner::Client(ALICE, TeamId::DEFAULT));
        let named = world.name_change(FilesNameChange::Set(set(1)));
        world.run(named);
        world.limit_bob(TokenLimits { live_bytes_max: Some(max), ..TokenLimits::default() });
        let jobs = vec![GraphSpec { spec: with_files(config(None)), after: Vec::new() }; 3];
        let request = Request { principal: BOB, ..world.request() };
        world.run(Command::SubmitGraph(SubmitGraph { request, jobs, seed: 0 }));
        world.count(Table::Live)
    });
    let mut accepted: Vec<_> = accepted.collect();
    accepted.dedup();
    assert_eq!(accepted, [0, 3]);
}

#[test]
fn a_team_has_the_times_of_its_last_upload_until_the_set_expires() {
    let (mut world, ..) = World::with_node(1);
    let note = |team: TeamId, times: &str| Command::from(FilesCommand::NoteTimes(team, set(1), times.into()));
    let unknown = Refusal::from(FilesRefusal::IsUnknown(set(1).into()));
    assert_eq!(world.refused(note(TeamId::DEFAULT, "a")), unknown);
    world.upload_set(1, Owner::Client(ALICE, TeamId::DEFAULT));
    for times in ["a", "b"] {
        world.run(note(TeamId::DEFAULT, times));
    }
    assert_eq!(world.refused(note(TeamId(2), "c")), unknown);
    let read = [TeamId::DEFAULT, TeamId(2)].map(|team| SetTimes::read(&world.tables, team, set(1)).into_bytes());
    assert_eq!(read, [b"b".to_vec(), Vec::new()]);
    assert_eq!((world.expire_sets(0), world.count(Table::SetTimes)), (Vec::new(), 0));
}
