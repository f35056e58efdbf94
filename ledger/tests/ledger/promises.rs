//! A retention that a queue or definition names is a promise, within its team's share (R167).

use quorla_ledger::{
    command::{Command, DefinitionCommand, GraphSpec, SubmitGraph},
    files::{FilesDigest, Needs, Owner, Saved, SetCount},
    history::HistoryCommand,
    ids::{JobId, TeamId},
    outcome::Exit,
    promise::{Promises, Retainer, RetentionLimit},
    reply::{Refusal, Reply},
    spec::JobSpec,
    team::{TeamRefusal, TeamSetting},
    units::{Bytes, Millis},
    version::RETENTION_PROMISED,
};

use crate::{
    build::{plain, spec},
    runs::nightly,
    teams::{BLUE, RED},
    world::World,
};

const HOUR_MS: u64 = 3_600_000;

fn kept() -> JobSpec {
    spec(|spec| spec.queue = "kept".into())
}

fn is_share_used(refusal: &Refusal) -> bool {
    matches!(refusal, Refusal::Team(TeamRefusal::RetentionShareIsUsed(_)))
}

impl World {
    /// Gives the queue `kept` of the current team a retention of an hour.
    fn promise_an_hour(&mut self) {
        self.use_version(RETENTION_PROMISED);
        let request = self.request();
        let retain = HistoryCommand::RetainQueue { request, queue: "kept".into(), retention: Some(Millis(HOUR_MS)) };
        assert_eq!(self.run(retain.into()), Reply::QueueLimitsSet);
    }

    fn end_kept_jobs(&mut self, count: usize) {
        for _ in 0..count {
            let job = self.submit(kept());
            self.cancel(job);
            if !self.state(job).is_ended() {
                self.end(job, Exit::Code(0));
            }
        }
    }

    /// Does what the leader does. Returns the team, use and size of each share that it has noted.
    fn note_shares(&mut self, limit: RetentionLimit, max: u64) -> Vec<(TeamId, u64, u64)> {
        let promises = Promises::measure(&self.tables, &[(limit, max)]);
        assert_eq!(self.run(HistoryCommand::NotePromises(promises).into()), Reply::Recorded);
        self.ledger.promises().shares.iter().map(|(team, share)| (*team, share.used, share.max)).collect()
    }

    /// Runs a job that saves the set with this number, which has 10 bytes.
    fn save_in(&mut self, spec: JobSpec, set: u8) -> JobId {
        self.pass(1);
        self.upload_set(set, Owner::Cluster(TeamId::DEFAULT));
        let job = self.running(spec);
        self.end_saving(job, Saved { files: Some(FilesDigest([set; 32])), ..Saved::default() });
        job
    }
}

#[test]
fn a_team_that_has_used_its_share_gets_no_new_jobs_with_a_retention_and_nothing_else_is_refused() {
    let mut world = World::with_teams(4);
    world.of(BLUE).promise_an_hour();
    world.end_kept_jobs(1);
    world.of(RED).promise_an_hour();
    let accepted = world.running(kept());
    world.end_kept_jobs(5);
    assert_eq!(world.note_shares(RetentionLimit::Jobs, 10), []);
    world.end_kept_jobs(2);
    assert_eq!(world.note_shares(RetentionLimit::Jobs, 10), [(RED, 7, 7)]);

    assert!(is_share_used(&world.refused_job(kept())));
    let jobs = [plain(), kept()].map(|spec| GraphSpec { spec, after: Vec::new() }).into();
    let graph = Command::SubmitGraph(SubmitGraph { request: world.request(), jobs, seed: 0 });
    assert!(is_share_used(&world.refused(graph)));
    world.end(accepted, Exit::Code(0));
    world.submit(plain());
    world.submit_array(kept(), 2);
    world.of(BLUE).submit(kept());

    world.set_team(BLUE, TeamSetting::Share(3));
    world.of(BLUE).end_kept_jobs(4);
    assert_eq!(world.note_shares(RetentionLimit::Jobs, 10), [(RED, 8, 3)], "blue may keep 6 by its weight");
    assert_eq!(world.ledger.promises().raised(RetentionLimit::Jobs, 10), 13 + 2);

    world.pass(HOUR_MS + 1);
    world.fire(1);
    assert_eq!(world.note_shares(RetentionLimit::Jobs, 10), []);
    world.of(RED).submit(kept());
}

#[test]
fn a_run_that_was_accepted_gets_its_steps_and_the_next_one_is_refused() {
    let mut world = nightly(|it| it.definition.retention_ms = Some(HOUR_MS));
    world.use_version(RETENTION_PROMISED);
    world.start();
    let steps = world.work(&[]);
    world.start();
    assert_eq!(world.note_shares(RetentionLimit::Tasks, 3), [(TeamId::DEFAULT, 3, 3)]);
    assert_eq!(
        world.ledger.promises().shares[0].1.retainers,
        [Retainer { name: "nightly".into(), is_definition: true }]
    );
    assert_eq!(world.work(&[]), steps);
    let request = world.request();
    let start = DefinitionCommand::Start { request, name: "nightly".into(), input: None, seed: 0, options: None };
    assert!(is_share_used(&world.refused(start.into())));
}

#[test]
fn a_full_store_takes_only_the_files_of_jobs_without_a_promise() {
    let (mut world, ..) = World::with_node(4);
    world.promise_an_hour();
    let promised = world.save_in(kept(), 1);
    let other = world.save_in(plain(), 2);
    let to_remove = |world: &World, sets: u64| {
        let max = SetCount { sets, bytes: Bytes(u64::MAX) };
        Needs::scan(&world.tables).surplus(max, Millis(world.now + 1)).map(|surplus| surplus.jobs)
    };
    assert_eq!((to_remove(&world, 1), to_remove(&world, 0)), (Some(vec![other]), None));
    assert_eq!(world.note_shares(RetentionLimit::FilesBytes, 12), [(TeamId::DEFAULT, 10, 10)]);
    assert!(is_share_used(&world.refused_job(kept())));

    world.pass(HOUR_MS + 1);
    world.fire(1);
    assert_eq!(to_remove(&world, 1), Some(vec![promised]));
}
