//! What the gateways of two nodes say to each other.

use std::{future::pending, io, time::Duration};

use async_trait::async_trait;
use quorla_gateway::{Group, Leader, NodeKey, Peers, RateAnswer, RateQuestion, Rates, Stream};
use quorla_node_network::{
    endpoint::{RawStream, framed::duplex},
    gossip::Members,
    source::Source,
    transport::QuicTransport,
};
use quorla_platform::{
    codec::{decode, encode},
    transport::{
        Channel, Duplex, Peer, Transport as _,
        question::{self, PeerQuestion},
    },
};
use serde::{Deserialize, Serialize};
use tokio::{sync::watch, time::sleep};

use super::directory::{Directories, NamedDirectory};

/// The pause between reads of the list of nodes. The status changes with every entry.
const LOOK_PAUSE: Duration = Duration::from_millis(50);

/// The first frame of a stream. Append-only.
#[derive(Serialize, Deserialize)]
enum GatewayQuestion {
    /// The answers are the directory, and then each new one.
    Directory,
    Rate(RateQuestion),
}

impl PeerQuestion for GatewayQuestion {
    /// The answer to `Rate`. `Directory` is a subscription.
    type Answer = RateAnswer;
    const CHANNEL: Channel = Channel::GATEWAY;
}

/// The gateways of the other nodes.
#[derive(Clone)]
pub(super) struct GatewayPeers {
    transport: QuicTransport,
    group: u16,
}

impl GatewayPeers {
    pub(super) const fn new(transport: QuicTransport, group: u16) -> Self {
        Self { transport, group }
    }

    /// A stream for one request to an instance on that node.
    pub(super) async fn open_to_instance(&self, node: NodeKey) -> io::Result<Box<dyn Stream>> {
        let (send, recv) =
            self.transport.open_raw(&peer(node), self.group, Channel::INSTANCE).await.map_err(io::Error::other)?;
        Ok(Box::new(tokio::io::join(recv, send)))
    }

    /// Passes on each directory that a member sends, until the stream ends.
    pub(super) async fn follow_directory(&self, member: &Peer, take: impl Fn(NamedDirectory)) -> Option<()> {
        let mut stream = self.transport.open(member, self.group, GatewayQuestion::CHANNEL).await.ok()?;
        stream.sink.send(encode(&GatewayQuestion::Directory).ok()?.into()).await.ok()?;
        loop {
            let frame = stream.source.recv().await.ok()??;
            take(
                decode(&frame)
                    .inspect_err(|error| tracing::warn!(%error, "the gateway keeps its former routes"))
                    .ok()?,
            );
        }
    }
}

#[async_trait]
impl Peers for GatewayPeers {
    async fn ask(&self, node: NodeKey, question: &RateQuestion) -> Option<RateAnswer> {
        let question = GatewayQuestion::Rate(question.clone());
        // The caller has a deadline.
        question::ask(&self.transport, &peer(node), self.group, &question, Duration::MAX).await.ok()
    }
}

/// Answers the question of another node. If the stream breaks, that node asks again.
pub(super) async fn answer(stream: RawStream, rates: Rates, directories: Directories) -> Option<()> {
    let mut stream = duplex(stream.send, stream.recv, GatewayQuestion::CHANNEL);
    match question::receive(&mut stream).await.ok()? {
        GatewayQuestion::Rate(rate) => question::reply::<GatewayQuestion>(stream, rates.answer(&rate)).await.ok(),
        GatewayQuestion::Directory => send_directories(stream, directories).await,
    }
}

/// Sends the directory, and then each new one, until the other node leaves.
async fn send_directories(Duplex { mut sink, mut source }: Duplex, directories: Directories) -> Option<()> {
    let mut newest = directories.published();
    loop {
        let encoded = newest.borrow_and_update().clone();
        if let Some(encoded) = encoded {
            sink.send(encoded).await.ok()?;
        }
        tokio::select! {
            changed = newest.changed() => changed.ok()?,
            // Nothing follows the question, so the other node has left.
            _ = source.recv() => return None,
        }
    }
}

/// Tells the rates which node leads, and how many there are. Never returns.
pub(super) async fn follow_group(rates: Rates, source: Source, mut members: watch::Receiver<Members>, own: NodeKey) {
    let mut statuses = source.status();
    let mut gateways = 1;
    loop {
        let group = {
            let status = statuses.borrow_and_update();
            let leader = match &status.leader {
                None => Leader::Unknown,
                Some(leader) if leader.node_key == own => Leader::Here,
                Some(leader) => Leader::There(leader.node_key),
            };
            let seen =
                u32::try_from(members.borrow_and_update().len().max(status.members().count())).unwrap_or(u32::MAX);
            // R88: a node that is cut off sees fewer others, which must not enlarge its share.
            gateways = if leader == Leader::Unknown { gateways.max(seen) } else { seen };
            let voters = status.voters.iter().map(|voter| voter.node_key).filter(|voter| *voter != own).collect();
            Group { leader, voters, gateways }
        };
        rates.set_group(group);
        sleep(LOOK_PAUSE).await;
        tokio::select! {
            Ok(()) = statuses.changed() => {}
            Ok(()) = members.changed() => {}
            else => pending::<()>().await,
        }
    }
}

/// The transport knows its address.
const fn peer(node_key: NodeKey) -> Peer {
    Peer { raft_id: 0, node_key, address: String::new() }
}

#[cfg(test)]
mod tests {
    use quorla_platform::codec::encode;
    use serde_json::{from_value, json};

    use super::{GatewayQuestion, RateAnswer};

    #[test]
    fn questions_and_answers_keep_their_bytes() {
        let rate = from_value(json!({"windows": [], "wanted": 5})).unwrap();
        let loan: RateAnswer = from_value(json!({"permits": 4, "window": []})).unwrap();
        assert_eq!(encode(&GatewayQuestion::Directory).unwrap(), [0]);
        assert_eq!(encode(&GatewayQuestion::Rate(rate)).unwrap(), [1, 0, 5]);
        assert_eq!(encode(&loan).unwrap(), [1, 4, 0]);
    }
}
