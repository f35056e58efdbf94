//! A cluster that another one has taken over from accepts no work, and starts no attempt (R98).

use quorla_ledger::{
    command::{BeginGeneration, Command, FoundCluster},
    explain::WaitReason,
    ids::{ClusterId, NodeId, NodeKey, StorageId},
    outcome::Exit,
    reply::{Refusal, Rejection, Reply},
    takeover::{Takeover, TakeoverCommand},
    units::Millis,
};

use crate::{
    build::{plain, root},
    world::World,
};

pub(crate) fn takeover(generation: u16, storage: u128) -> Takeover {
    Takeover { generation, storage: StorageId(storage), node: "west".into(), at: Millis(300) }
}

fn note(generation: u16, storage: u128) -> Command {
    Command::Takeover(TakeoverCommand::Note(takeover(generation, storage)))
}

fn founded() -> (World, NodeId) {
    let (mut world, node, _) = World::with_node(1);
    let cluster = ClusterId(1);
    let storage = StorageId(1);
    let found = FoundCluster { cluster, root: root(1), admin: None, node: NodeKey([1; 32]), storage, voters: 3 };
    assert_eq!(world.run(Command::FoundCluster(found)), Reply::Founded);
    (world, node)
}

#[test]
fn nothing_is_accepted_or_started_until_that_takeover_is_undone() {
    let (mut world, node) = founded();
    let running = world.running(plain());
    let queued = world.queued(plain());
    assert_eq!(world.run(note(1, 7)), Reply::Recorded);
    let submit = Command::Submit(world.submission(plain()));
    assert_eq!(world.refused(submit), Refusal::ClusterIsTakenOver { node: "west".into() });
    let mut report = world.report(running, Exit::Code(0));
    report.refill = true;
    assert_eq!(world.run(Command::EndAttempt(report)), Reply::AttemptEnded { next: None }, "no refill");
    assert_eq!(world.assign(queued, node), Reply::Refused(Refusal::NodeRejects(Rejection::TakenOver)));
    let why = world.ledger.why_waiting(queued, &world.tables);
    assert_eq!(why, Some(WaitReason::Place(vec![(node, Rejection::TakenOver)])), "I16");
    world.check_whole();
    for (storage, assignments) in [(8, 0), (7, 1)] {
        world.run(Command::Takeover(TakeoverCommand::Undo(StorageId(storage))));
        assert_eq!(world.ledger.plan(9).len(), assignments, "after the undo of {storage}");
    }
}

#[test]
fn a_new_generation_is_stopped_only_by_a_takeover_of_another_that_is_not_earlier() {
    let (mut world, _) = founded();
    world.run(note(1, 7));
    world.index = 1_000;
    let node = NodeKey([9; 32]);
    world.run(Command::BeginGeneration(BeginGeneration {
        node,
        name: "node-9".to_owned(),
        storage: StorageId(9),
        above: 1,
        root: None,
        restored_at: None,
    }));
    for earlier_or_own in [note(1, 7), note(2, 9)] {
        assert_eq!(world.refused(earlier_or_own), Refusal::StorageIsTaken);
    }
    assert_eq!(world.ledger.takeover(), None);
    world.run(note(2, 8));
    assert_eq!(world.ledger.takeover(), Some(&takeover(2, 8)));
}
