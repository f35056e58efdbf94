//! The cluster's founding, its storages, and the agreement of its replicas.

use quorla_ledger::{
    check_stateless, codec,
    command::{AdmitStorage, BeginGeneration, Command, FoundCluster, RegisterNode},
    event::Event,
    ids::{ChainHash, ClusterId, NodeKey, RaftId, StorageId},
    ledger::Divergence,
    limits::{HASH_KEPT_EVERY, STORAGES_MAX, VOTERS_MAX},
    record::JobState,
    reply::{Refusal, Reply},
    tables::Table,
};

use crate::{
    build::{plain, registration, root, slots, worker},
    world::World,
};

pub(crate) fn found() -> Command {
    Command::FoundCluster(FoundCluster {
        cluster: ClusterId(1),
        root: root(1),
        admin: None,
        node: NodeKey([1; 32]),
        storage: StorageId(1),
        voters: 3,
    })
}

pub(crate) fn admit(node: u8, storage: u128) -> Command {
    Command::AdmitStorage(AdmitStorage { node: NodeKey([node; 32]), storage: StorageId(storage) })
}

#[test]
fn a_cluster_is_founded_once() {
    let mut world = World::new();
    assert_eq!(world.run(found()), Reply::Founded);
    assert_eq!(world.refused(found()), Refusal::ClusterIsFounded);
    assert_eq!(world.count(Table::Cluster), 1);
}

#[test]
fn how_many_vote_is_founded_and_set_to_an_odd_number() {
    let mut world = World::new();
    let request = world.request();
    let set = |request, voters| Command::SetVoters { request, voters };
    assert_eq!(world.refused(set(request.clone(), 5)), Refusal::ClusterIsUnfounded);
    world.run(found());
    assert_eq!(world.ledger.voters(), 3);
    for voters in [0, 2, 4, VOTERS_MAX + 2] {
        assert_eq!(world.refused(set(request.clone(), voters)), Refusal::VotersAreInvalid);
        assert_eq!(check_stateless(&set(request.clone(), voters)), Err(Refusal::VotersAreInvalid));
    }
    assert_eq!(world.run(set(request.clone(), 5)), Reply::VotersSet);
    let other = world.request();
    assert_eq!(world.run(set(other, 3)), Reply::VotersSet);
    assert_eq!(world.run(set(request, 5)), Reply::VotersSet, "the answer of then");
    assert_eq!((world.ledger.voters(), world.events().last()), (3, Some(&Event::VotersSet(3))));
}

#[test]
fn a_storages_id_is_the_index_that_admitted_it() {
    let mut world = World::new();
    world.run(found());
    assert_eq!(world.run(admit(1, 1)), Reply::StorageAdmitted(RaftId(1)), "the founding one, by definition");
    world.index = 40;
    assert_eq!(world.run(admit(2, 2)), Reply::StorageAdmitted(RaftId(41)));
    assert_eq!(world.run(admit(2, 2)), Reply::StorageAdmitted(RaftId(41)), "again, the same");
    assert_eq!(world.run(admit(2, 3)), Reply::StorageAdmitted(RaftId(43)), "an emptied directory is a new one");
    assert_eq!(world.refused(admit(3, 2)), Refusal::StorageIsTaken);
}

#[test]
fn one_entry_gives_one_storage_its_id() {
    let mut world = World::new();
    world.run(found());
    let replies = world.apply(&[admit(2, 2), admit(3, 3), admit(2, 2)]).replies;
    let id = RaftId(world.index);
    let expected =
        [Reply::StorageAdmitted(id), Reply::Refused(Refusal::EntryAdmittedAnother), Reply::StorageAdmitted(id)];
    assert_eq!(replies, expected);
    assert_eq!(world.run(admit(3, 3)), Reply::StorageAdmitted(RaftId(world.index)));
}

#[test]
fn no_index_repeats_the_founding_id() {
    let mut world = World::new();
    world.index = 0;
    assert_eq!(world.refused(admit(2, 2)), Refusal::EntryAdmittedAnother);
}

#[test]
fn a_storage_that_was_admitted_cannot_found() {
    let mut world = World::new();
    world.run(admit(1, 1));
    assert_eq!(world.refused(found()), Refusal::StorageIsTaken);
}

#[test]
fn one_storage_too_many_is_refused() {
    let mut world = World::new();
    for storage in 0..STORAGES_MAX {
        world.apply_bytes(&[codec::encode_command(&admit(1, u128::from(storage)))]);
    }
    assert_eq!(world.refused(admit(1, u128::from(STORAGES_MAX))), Refusal::StoragesAreExhausted);
    assert!(matches!(world.run(admit(1, 3)), Reply::StorageAdmitted(_)), "those inside are known");
}

fn begin(storage: u128, change: impl FnOnce(&mut BeginGeneration)) -> Command {
    let node = NodeKey([9; 32]);
    let name = "node-9".to_owned();
    let storage = StorageId(storage);
    let mut begin = BeginGeneration { node, name, storage, above: 0, root: None, restored_at: None };
    change(&mut begin);
    Command::BeginGeneration(begin)
}

#[test]
fn a_new_generation_has_higher_fences_and_a_storage_of_its_own() {
    let (mut world, node, _) = World::with_node(2);
    assert_eq!(world.refused(begin(9, |_| {})), Refusal::ClusterIsUnfounded);
    world.run(found());
    let before = world.submit(plain());
    let old = *world.ledger.node(node).unwrap().held().keys().next().unwrap();
    world.index = 1_000;
    for _ in 0..2 {
        assert_eq!(world.run(begin(9, |_| {})), Reply::StorageAdmitted(RaftId(1_001)), "once, however often");
        assert_eq!(world.ledger.meta().generation, 1);
    }
    assert_eq!(world.ledger.trust().roots()[0].root, root(1));
    assert!(world.ledger.is_live(before), "what ran then is still there");
    let after = world.submit(plain());
    let held = world.ledger.node(node).unwrap().held().clone();
    assert!(held.iter().all(|(fence, job)| *job != after || (*fence > old && fence.0 >> 48 == 1)), "R11: {held:?}");
    assert_eq!(held.len(), 2);
}

#[test]
fn a_restore_has_one_row_in_the_audit_log_unless_an_older_node_may_replay_it() {
    for (version, rows) in [(2, 0), (3, 1)] {
        let mut world = World::new().at_version(version);
        world.run(found());
        world.run(begin(9, |_| {}));
        world.run(begin(9, |_| {}));
        assert_eq!(world.rows().iter().filter(|row| row.action == "cluster.restore").count(), rows);
    }
}

#[test]
fn a_generation_follows_all_that_are_known_of() {
    let mut world = World::new();
    world.run(found());
    for (storage, above, generation) in [(9, 0, 1), (10, 1, 2), (11, 7, 8), (12, 3, 9)] {
        world.run(begin(storage, |begin| begin.above = above));
        assert_eq!(world.ledger.meta().generation, generation, "R11: above {above}");
    }
    assert_eq!(world.refused(begin(13, |begin| begin.above = u16::MAX)), Refusal::StoragesAreExhausted);
}

#[test]
fn who_goes_on_has_its_name_though_its_former_key_is_lost() {
    let (mut world, former, _) = World::with_node(1);
    world.run(found());
    let job = world.running(plain());
    let (other, _) = world.register(2, slots(1));
    world.run(begin(9, |begin| begin.name = "node-1".into()));
    assert!(world.ledger.node(former).is_none(), "nothing of it runs any more");
    assert!(matches!(world.state(job), JobState::Queued { .. }), "{:?}", world.state(job));
    let again = RegisterNode { name: "node-1".into(), ..registration(9, 1, slots(1)) };
    assert!(matches!(world.run(Command::RegisterNode(again)), Reply::NodeRegistered { .. }));
    world.run(begin(10, |begin| (begin.node, begin.name) = (NodeKey([2; 32]), "node-2".into())));
    assert!(world.ledger.node(other).is_some(), "its key is the same");
    world.run(Command::RegisterNode(worker(3, 1, 1, &[])));
    world.run(begin(11, |begin| begin.name = "worker-3".into()));
    assert_eq!(world.ledger.workers().count(), 0, "a worker is forgotten once");
}

#[test]
fn a_new_generation_may_begin_a_new_ca() {
    let mut world = World::new();
    world.run(found());
    world.run(begin(9, |begin| begin.root = Some(root(2))));
    let trust = world.ledger.trust();
    assert_eq!((trust.roots().len(), &trust.active().unwrap().root), (1, &root(2)));
}

#[test]
fn a_chain_that_differs_is_signalled() {
    let mut world = World::new();
    world.index = HASH_KEPT_EVERY;
    world.submit(plain());
    let (index, hash) = world.ledger.meta().kept_link;
    assert_eq!(index, HASH_KEPT_EVERY + 1);
    world.submit(plain());
    assert_eq!(world.ledger.meta().kept_link, (index, hash), "kept until the next one");
    let agrees = world.apply(&[Command::AssertHash { index, hash }]);
    assert_eq!((agrees.replies.as_slice(), agrees.signals.divergence), ([Reply::HashAgrees].as_slice(), None));
    let other = ChainHash([9; 32]);
    let differs = world.apply(&[Command::AssertHash { index, hash: other }]);
    assert_eq!(differs.replies, [Reply::HashDiffers { actual: hash }]);
    assert_eq!(differs.signals.divergence, Some(Divergence { index, expected: other, actual: hash }));
    let forgotten = world.apply(&[Command::AssertHash { index: index - 1, hash: other }]);
    assert_eq!((forgotten.replies.as_slice(), forgotten.signals.divergence), ([Reply::HashAgrees].as_slice(), None));
}

#[test]
fn equal_entries_give_an_equal_chain() {
    let mut worlds = [World::new(), World::new()];
    for world in &mut worlds {
        world.submit(plain());
    }
    assert_eq!(worlds[0].ledger.meta().chain, worlds[1].ledger.meta().chain, "I13");
    let [one, other] = &mut worlds;
    one.submit(plain());
    other.pass(1);
    other.submit(plain());
    assert_ne!(one.ledger.meta().chain, other.ledger.meta().chain);
}

/// The expected hash comes from release 0.1.0. With a different one, replicas would stop in the middle of an upgrade (R14).
#[test]
fn the_chain_is_the_same_in_every_version() {
    let mut world = World::new();
    world.run(Command::RegisterNode(RegisterNode { command_version: 1, ..registration(1, 1, slots(1)) }));
    let submits: Vec<_> = (0..3).map(|_| world.submission(plain())).collect();
    let cancel = Command::Cancel { request: world.request(), job: submits[1].request.id, reason: None };
    // This entry changes its records out of key order. It also deletes one that it has put.
    let commands: Vec<_> = submits.into_iter().rev().map(Command::Submit).chain([cancel]).collect();
    let applied = world.apply(&commands);
    assert_eq!(applied.replies.last(), Some(&Reply::Cancelled));
    assert_eq!(applied.hash.to_string(), "90ea2b745b5f9e6bc9d103f173dc69f2593953076c28f857d00d457be610f6a9");
}

#[test]
fn a_content_hash_is_asked_for() {
    let mut world = World::new();
    let applied = world.apply(&[Command::MarkContentHash]);
    assert_eq!(applied.replies, [Reply::ContentHashMarked { index: world.index }]);
    assert!(applied.signals.content_hash_wanted);
}
