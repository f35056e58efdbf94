//! The leader's link to a follower that the test plays.

use futures::{poll, stream};
use openraft::EntryPayload;
use openraft::raft::StreamAppendResult;
use quorla_platform::transport::memory::{Incoming, MemoryNetwork};
use tokio::sync::mpsc::Receiver;
use tokio::time::Instant;

use super::pace::Follower;
use super::pace::tests::{extend_pause, is_marked_spare, make_spare};
use super::*;
use crate::ledger_time::tests::Script;
use crate::types::{Entry, LeaderId, LogId};

const LEADER: u64 = 1;
const FOLLOWER: u64 = 2;
const COMMITTED: u64 = 7;
/// A timeout that no test reaches.
const PATIENCE: Duration = Duration::from_secs(3_600);

/// A request with this commit index, and with or without the entry of that index.
pub(super) fn request(commit: u64, has_entry: bool) -> AppendEntriesRequest<TypeConfig> {
    let leader_id = LeaderId { term: 1, node_id: LEADER };
    let log_id = LogId { leader_id, index: commit };
    let entries = has_entry.then_some(Entry { log_id, payload: EntryPayload::Blank }).into_iter().collect();
    let vote = Vote { leader_id, committed: true };
    AppendEntriesRequest { vote, prev_log_id: None, entries, leader_commit: Some(log_id) }
}

/// A link of a leader whose commit index is [`COMMITTED`].
struct TestLink {
    link: Link,
    follower: Arc<Follower>,
    /// The streams that the link has opened.
    incoming: Receiver<Incoming>,
}

impl TestLink {
    async fn new() -> Self {
        let network = MemoryNetwork::new(1);
        let member = Member { node_key: [2; 32], address: "memory:2".to_owned() };
        let (transport, _) = network.join([1; 32]);
        let (_, incoming) = network.join(member.node_key);
        let links = Arc::new(Links {
            transport: Arc::new(transport),
            group: GroupId(0),
            raft_id: LEADER,
            time: Arc::new(LedgerTime::new(Arc::new(Script::default()), LEADER)),
            generation: 0,
            storage: Weak::new(),
            matched: Matched::with_committed(request(COMMITTED, true).leader_commit),
            followers: Followers::default(),
        });
        let follower = links.followers.get(FOLLOWER);
        let link = Factory { links }.new_client(FOLLOWER, &member).await;
        Self { link, follower, incoming }
    }
}

async fn acknowledge(stream: &mut Duplex, last: Option<LogId>) {
    let envelope = Envelope { kind: Kind::AppendAnswer, generation: 0, from: FOLLOWER, to: LEADER, wall_ms: 0 };
    let answer: StreamAppendResult<TypeConfig> = Ok(last);
    stream.sink.send(envelope.seal(&codec::encode(&answer).unwrap())).await.unwrap();
}

#[tokio::test]
async fn a_follower_is_spare_only_while_it_acknowledges_committed_entries() {
    let TestLink { mut link, follower, mut incoming } = TestLink::new().await;
    let requests = [COMMITTED, COMMITTED + 1].map(|index| request(index, true));
    let acknowledged = requests.each_ref().map(|request| request.leader_commit);
    let requests = stream::iter(requests).chain(stream::pending());
    let mut answers = link.stream_append(requests, RPCOption::new(PATIENCE)).await.unwrap();
    let mut stream = incoming.try_recv().unwrap().duplex;

    for (last, is_spare) in acknowledged.into_iter().zip([true, false]) {
        acknowledge(&mut stream, last).await;
        assert_eq!(answers.next().await.unwrap().unwrap(), Ok(last));
        assert_eq!(is_marked_spare(&follower), is_spare, "after {last:?}");
    }
}

#[tokio::test]
async fn a_heartbeat_to_a_spare_follower_waits_until_the_follower_is_needed() {
    let TestLink { mut link, follower, mut incoming } = TestLink::new().await;
    make_spare(&follower);
    extend_pause(&mut link.heartbeats);
    let mut heartbeat = link.stream_append(stream::iter([request(1, false)]), RPCOption::new(PATIENCE));
    assert!(poll!(&mut heartbeat).is_pending());
    assert!(incoming.is_empty());

    follower.note_read(Instant::now());
    assert!(poll!(&mut heartbeat).is_pending());
    assert_eq!(incoming.try_recv().unwrap().channel, Channel::VOTE);
}

#[tokio::test]
async fn replication_that_has_ended_does_not_wait_for_a_silent_follower_for_ever() {
    let TestLink { mut link, mut incoming, .. } = TestLink::new().await;
    let requests = stream::iter([request(COMMITTED, true)]);
    let mut answers = link.stream_append(requests, RPCOption::new(PATIENCE)).await.unwrap();
    let mut stream = incoming.try_recv().unwrap().duplex;
    acknowledge(&mut stream, None).await;

    assert_eq!(answers.next().await.unwrap().unwrap(), Ok(None));
    let end = tokio::time::timeout(Duration::from_secs(60), answers.next()).await.unwrap();
    assert!(matches!(end, Some(Err(RPCError::Unreachable(_)))));
    assert!(answers.next().await.is_none());
}
