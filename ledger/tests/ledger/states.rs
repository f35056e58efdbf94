//! The states of functions for their keys: stored with a call that succeeds, and with no other.

use quorla_ledger::{
    Records, Tables, codec,
    command::{ChangeState, Command, EndAttempt, StateChange},
    ids::{Fence, JobId, TeamId},
    key::{FunctionKey, KeyRecord, StateRecord, StateSource},
    limits::{RESULT_BYTES_MAX, STATE_VERSIONS_KEPT, VALUE_BYTES_MAX},
    outcome::{Exit, Tail, Tails},
    record::{JobState, Stored},
    reply::{Refusal, Reply},
    spec::JobSpec,
    tables::{self, Table},
    version::LARGE_VALUES,
};

use crate::{
    build::{ALICE, call, worker},
    world::World,
};

const ANN: FunctionKey<'_> = FunctionKey { queue: "default", function: "chat", key: "ann", team: TeamId::DEFAULT };

pub(crate) fn chat() -> JobSpec {
    JobSpec { key: Some("ann".into()), ..call("chat") }
}

impl World {
    pub(crate) fn with_chat() -> Self {
        let mut world = Self::new();
        world.run(Command::RegisterNode(worker(1, 1, 2, &[("chat", "")])));
        world
    }

    /// Ends a call that sets a new state for its function.
    pub(crate) fn answer_call(&mut self, job: JobId, exit: Exit, result: usize, state: &[u8]) {
        let mut report = self.report(job, exit);
        report.end.state = Some(state.to_vec());
        report.tails = Tails { stdout: Tail { bytes: vec![b'r'; result], ..Tail::default() }, ..Tails::default() };
        assert!(matches!(self.run(Command::EndAttempt(EndAttempt { ..report })), Reply::AttemptEnded { .. }));
        self.plan_all();
    }

    pub(crate) fn remembered(&self) -> Option<StateRecord> {
        let Stored::V1(KeyRecord { version, .. }) = codec::decode(&self.tables.read(&tables::function_key(ANN))?)?;
        let Stored::V1(state) = codec::decode(&self.tables.read(&tables::state(ANN, version))?)?;
        Some(state)
    }

    fn change(&mut self, change: StateChange) -> Reply {
        let request = self.request();
        let [queue, function, key] = [ANN.queue, ANN.function, ANN.key].map(str::to_owned);
        self.run(Command::ChangeState(ChangeState { request, queue, function, key, change, if_version: None }))
    }
}

#[test]
fn a_state_is_kept_with_the_call_that_succeeds() {
    let mut world = World::with_chat();
    let first = world.running(chat());
    assert_eq!(world.remembered(), None);
    world.answer_call(first, Exit::Code(0), 3, b"one");
    let state = world.remembered().unwrap();
    assert_eq!((state.from, state.state), (StateSource::Call(first), Some(b"one".to_vec())));

    let failed = world.running(chat());
    world.answer_call(failed, Exit::Code(1), 3, b"two");
    let cancelled = world.running(chat());
    world.cancel(cancelled);
    world.answer_call(cancelled, Exit::Code(0), 3, b"three");
    let silent = world.running(chat());
    world.end(silent, Exit::Code(0));
    assert_eq!(world.remembered().unwrap().state, Some(b"one".to_vec()), "R49");
}

#[test]
fn result_and_state_share_one_limit() {
    for (version, bytes_max) in [(LARGE_VALUES - 1, RESULT_BYTES_MAX), (LARGE_VALUES, VALUE_BYTES_MAX)] {
        let mut world = World::with_chat().at_version(version);
        let large = world.running(chat());
        world.answer_call(large, Exit::Code(0), bytes_max, b"s");
        assert!(matches!(world.state(large), JobState::Failed { .. }));
        assert_eq!(world.remembered(), None);
        for result in [0, bytes_max - 1] {
            let fits = world.running(chat());
            let state = vec![b's'; bytes_max - result];
            world.answer_call(fits, Exit::Code(0), result, &state);
            assert!(matches!(world.state(fits), JobState::Succeeded { .. }));
            assert!(world.remembered().unwrap().state == Some(state));
            let mut kept = Vec::new();
            world.tables.scan(&tables::tails(fits, Fence(0))[..17], &mut |_, tails| {
                let Stored::V1(Tails { stdout, .. }) = codec::decode(tails).unwrap();
                kept = stdout.bytes;
            });
            assert_eq!(kept.len(), result);
        }
    }
}

#[test]
fn a_reset_that_names_its_version_takes_effect_once() {
    let mut world = World::with_chat();
    let job = world.running(chat());
    world.answer_call(job, Exit::Code(0), 0, b"one");
    let reset = |request| {
        let [queue, function, key] = [ANN.queue, ANN.function, ANN.key].map(str::to_owned);
        Command::ChangeState(ChangeState {
            request,
            queue,
            function,
            key,
            change: StateChange::Reset,
            if_version: Some(1),
        })
    };
    let first = reset(world.request());
    assert_eq!(world.run(first.clone()), Reply::StateChanged);
    assert_eq!(world.run(first), Reply::StateChanged, "a repetition");
    let second = reset(world.request());
    assert!(matches!(world.run(second), Reply::Refused(Refusal::SpecIsInvalid(_))));
    assert_eq!(world.change(StateChange::Rollback { to: 1 }), Reply::StateChanged, "the earlier version is kept");
}

#[test]
fn a_person_goes_back_to_an_earlier_state_or_to_none() {
    let mut world = World::with_chat();
    assert_eq!(world.change(StateChange::Reset), Reply::Refused(Refusal::StateIsUnknown));
    for state in [b"one", b"two"] {
        let job = world.running(chat());
        world.answer_call(job, Exit::Code(0), 0, state);
    }
    let job = world.running(chat());
    assert_eq!(world.change(StateChange::Reset), Reply::Refused(Refusal::StateIsInUse { job }));
    world.end(job, Exit::Code(0));
    assert_eq!(world.change(StateChange::Reset), Reply::StateChanged);
    assert_eq!(world.remembered().unwrap().state, None);
    assert_eq!(world.change(StateChange::Rollback { to: 9 }), Reply::Refused(Refusal::StateIsUnknown));
    assert_eq!(world.change(StateChange::Rollback { to: 1 }), Reply::StateChanged);
    let state = world.remembered().unwrap();
    assert_eq!((state.from, state.state), (StateSource::Rollback { by: ALICE, to: 1 }, Some(b"one".to_vec())));
    assert_eq!(world.count(Table::States), 4);
    for _ in 0..2 {
        assert_eq!(world.change(StateChange::Reset), Reply::StateChanged);
    }
    assert_eq!((world.count(Table::States), world.ledger.meta().state_bytes.0), (0, 0), "the second reset removes all");
}

#[test]
fn some_versions_are_kept_and_a_key_that_is_of_no_more_use_is_forgotten() {
    let mut world = World::with_chat();
    let jobs: Vec<JobId> = (0..STATE_VERSIONS_KEPT as u8 + 3)
        .map(|n| {
            let job = world.running(chat());
            world.answer_call(job, Exit::Code(0), 0, &[n]);
            job
        })
        .collect();
    assert_eq!(world.count(Table::States), STATE_VERSIONS_KEPT);
    assert_eq!(world.count(Table::KeyedCalls), jobs.len());
    assert_eq!(
        world.run(Command::ExpireJobs { jobs: jobs.clone() }),
        Reply::Expired { records: 2 * jobs.len() as u32 }
    );
    assert_eq!((world.count(Table::KeyedCalls), world.count(Table::FunctionKeys)), (0, 1), "its state stays");
    for _ in 0..2 {
        assert_eq!(world.change(StateChange::Reset), Reply::StateChanged);
    }
    assert_eq!((world.count(Table::States), world.count(Table::FunctionKeys)), (0, 0));
    world.tables.scan(&[], &mut |key, _| assert_ne!(key[0], Table::States as u8));
    assert_eq!(world.ledger.meta().state_bytes.0, 0);
}
