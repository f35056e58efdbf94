//! What works when nothing fails.

use std::ops::ControlFlow;

use quorla_consensus::{Lane, ReadLevel, View};
use quorla_ledger::codec::encode_command;
use quorla_ledger::command::{Command, Request};
use quorla_ledger::ids::{JobId, Principal, TeamId};
use quorla_ledger::reply::{Refusal, Reply};
use quorla_ledger::tables::{self, Table};

use crate::cluster::{TestGroup, fast};
use crate::commands;

fn is_registered(reply: &Reply) -> bool {
    matches!(reply, Reply::NodeRegistered { .. })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_founds_proposes_and_reads() {
    let cluster = TestGroup::of(1, fast()).await;
    let node = cluster.node(0);
    let reply = node.consensus.propose(Lane::Client, commands::register(1)).await.unwrap();
    assert!(is_registered(&reply), "{reply:?}");
    let view = node.consensus.read(ReadLevel::Linearizable).await.unwrap();
    assert!(view.read(&tables::CLUSTER).unwrap().is_some());
    assert!(node.has(1));
    assert!(node.consensus.quorum_round().await.is_ok());
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_agree_whoever_is_asked() {
    let cluster = TestGroup::of(3, fast()).await;
    for number in 0..30 {
        let reply = cluster.do_at(usize::try_from(number % 3).unwrap(), commands::register(number)).await;
        assert!(is_registered(&reply), "{reply:?}");
    }
    cluster.assert_agreement().await;
    for node in cluster.all() {
        assert!((0..30).all(|number| node.has(number)));
        let view = node.consensus.read(ReadLevel::Linearizable).await.unwrap();
        assert!(view.applied_index() > 30);
    }
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_view_has_all_entries_that_were_applied_without_readers() {
    let cluster = TestGroup::of(1, fast()).await;
    let mut number = 0;
    for unread in [1, 9, 10, 11, 40] {
        for _ in 0..unread {
            cluster.do_at(0, commands::register(number)).await;
            number += 1;
        }
        let view = cluster.node(0).consensus.read(ReadLevel::Linearizable).await.unwrap();
        assert_eq!(first_nodes(&view, usize::MAX).len(), usize::try_from(number).unwrap());
    }
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_of_one_call_get_their_replies_in_order() {
    let cluster = TestGroup::of(3, fast()).await;
    let commands = vec![commands::register(1), commands::noise(40), commands::register(2)];
    for position in 0..3 {
        let replies = cluster.node(position).consensus.propose_many(Lane::Owner, commands.clone()).await.unwrap();
        assert_eq!(replies.len(), 3);
        assert!(is_registered(&replies[0]) && is_registered(&replies[2]), "{replies:?}");
        assert!(matches!(replies[1], Reply::Refused(_)));
    }
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_refuses_what_a_node_does_not_know_though_a_member_forwards_it_and_nothing_else() {
    let cluster = TestGroup::of(3, fast()).await;
    let leader = cluster.position_of(cluster.leader().await);
    cluster.do_at(leader, commands::register(1)).await;
    let of_next_version = vec![quorla_ledger::command::COMMAND_VERSION + 1, 0];
    let commands = vec![commands::register(2), of_next_version, commands::register(3)];
    let replies = cluster.node((leader + 1) % 3).consensus.propose_many(Lane::Owner, commands).await.unwrap();
    assert!(is_registered(&replies[0]) && is_registered(&replies[2]), "{replies:?}");
    assert_eq!(replies[1], Reply::Refused(Refusal::CommandIsTooNew { node: "node-1".to_owned() }));
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_raise_to_the_oldest_version_does_not_wait_for_an_older_node_in_the_ledger() {
    let cluster = TestGroup::of(3, fast()).await;
    let leader = cluster.position_of(cluster.leader().await);
    cluster.do_at(leader, commands::register(1)).await;
    let needs_raise = || cluster.node(leader).consensus.inspect(quorla_ledger::Ledger::needs_raise);
    assert!(needs_raise());
    let raised = cluster.node((leader + 1) % 3).consensus.propose(Lane::Owner, commands::raise()).await.unwrap();
    assert_eq!((raised, needs_raise()), (Reply::Recorded, false));
    let older = cluster.node(leader).consensus.propose(Lane::Owner, commands::register(2)).await.unwrap();
    assert!(matches!(older, Reply::Refused(Refusal::NodeIsOutdated { .. })), "{older:?}");
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_records_of_a_table_are_found_after_it_was_seen_empty() {
    let cluster = TestGroup::of(1, fast()).await;
    let view = async || cluster.node(0).consensus.read(ReadLevel::Linearizable).await.unwrap();
    let empty = view().await;
    assert!(first_nodes(&empty, 2).is_empty());
    for number in 0..3 {
        cluster.do_at(0, commands::register(number)).await;
    }
    assert!(first_nodes(&empty, 2).is_empty(), "an old view hides nothing from a newer one");
    for max in [2, 3] {
        assert_eq!(first_nodes(&view().await, max).len(), max);
    }
    drop(empty);
    cluster.stop_all().await;
}

fn first_nodes(view: &View, max: usize) -> Vec<Vec<u8>> {
    let mut keys = Vec::new();
    view.scan_table(Table::Nodes, push_up_to(max, &mut keys)).unwrap();
    keys
}

fn push_up_to(max: usize, keys: &mut Vec<Vec<u8>>) -> impl FnMut(&[u8], &[u8]) -> ControlFlow<()> {
    move |key, _| {
        keys.push(key.to_vec());
        if keys.len() < max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }
}

/// The first `max` keys that a scan visits.
fn keys_between(view: &View, table: Table, bounds: [Option<&[u8]>; 2], is_reverse: bool, max: usize) -> Vec<Vec<u8>> {
    let mut keys = Vec::new();
    view.scan_between(table, bounds[0], bounds[1], is_reverse, push_up_to(max, &mut keys)).unwrap();
    keys
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_scan_hides_records_from_a_later_one() {
    let cluster = TestGroup::of(1, fast()).await;
    let view = async || cluster.node(0).consensus.read(ReadLevel::Linearizable).await.unwrap();
    assert!(keys_between(&view().await, Table::Nodes, [None, None], true, 1).is_empty());
    for number in 0..3 {
        cluster.do_at(0, commands::register(number)).await;
    }
    let view = view().await;
    let all = first_nodes(&view, 9);
    let middle = Some(all[1].as_slice());
    for (bounds, is_reverse, max, expected) in [
        ([None, None], true, 1, &[2][..]),
        ([middle, None], true, 9, &[2, 1]),
        ([middle, None], false, 9, &[1, 2]),
        ([middle, middle], false, 9, &[]),
        ([None, middle], true, 9, &[0]),
        ([None, None], false, 1, &[0]),
    ] {
        let expected: Vec<_> = expected.iter().map(|place| all[*place].clone()).collect();
        assert_eq!(keys_between(&view, Table::Nodes, bounds, is_reverse, max), expected);
        assert_eq!(
            keys_between(&view, Table::Nodes, [None, None], false, 9),
            all,
            "after {bounds:?} {is_reverse} {max}"
        );
    }
    drop(view);
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_view_keeps_a_record_that_later_scans_have_found_deleted() {
    let cluster = TestGroup::of(1, fast()).await;
    let consensus = &cluster.node(0).consensus;
    let view_after = async |paused: bool| {
        let id = JobId::from_parts(consensus.ledger_time().0, paused.into());
        let request = Request { principal: Principal([1; 32]), id, key: None, team: TeamId::DEFAULT, trace: None };
        let command = Command::PauseQueue { request, queue: "night".to_owned(), paused, reason: None };
        cluster.do_at(0, encode_command(&command)).await;
        consensus.read(ReadLevel::Linearizable).await.unwrap()
    };
    let old = view_after(true).await;
    let new = view_after(false).await;
    for (view, expected) in [(&new, 0), (&new, 0), (&old, 1), (&new, 0)] {
        assert_eq!(keys_between(view, Table::Queues, [None, None], true, 9).len(), expected);
    }
    drop((old, new));
    cluster.stop_all().await;
}
