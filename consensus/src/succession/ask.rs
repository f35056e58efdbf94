//! Asks a member that runs how far its log reaches, without a group of one's own and without changing anything there.

use std::time::Duration;

use openraft::raft::{VoteRequest, VoteResponse};
use quorla_platform::codec;
use quorla_platform::transport::{Channel, Peer, Transport, TransportError, broken};

use super::GROUP;
use crate::network::envelope::{self, Envelope, Kind};
use crate::network::messages::VoteQuestion;
use crate::types::{TypeConfig, Vote};

/// A member that works answers at once.
const PATIENCE: Duration = Duration::from_secs(3);

/// What a member that runs has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Asked {
    /// Term and index of its last entry.
    EndsAt((u64, u64)),
    /// A storage of this later generation: the cluster went on without the one that was asked for.
    WentOn(u16),
}

/// Asks `member`, a storage of this generation. Only the very storage that votes under that Raft id says where it ends: a node that
/// came back without its data is there, and its vote is gone all the same.
///
/// # Errors
/// When it does not answer in time.
pub async fn ask_end(transport: &dyn Transport, generation: u16, member: &Peer) -> Result<Asked, TransportError> {
    let asked = tokio::time::timeout(PATIENCE, exchange(transport, generation, member)).await;
    asked.map_err(|_| TransportError::Unreachable { reason: "no answer in time".to_owned() })?
}

async fn exchange(transport: &dyn Transport, generation: u16, member: &Peer) -> Result<Asked, TransportError> {
    let stream = transport.open(member, GROUP.0, Channel::VOTE).await?;
    let head = Envelope { kind: Kind::PreVote, generation, from: 0, to: member.raft_id, wall_ms: 0 };
    // A vote that nobody gives, of the smallest term: what would be answered is all that is wanted.
    let question = VoteQuestion::of(&VoteRequest::new(Vote::new(0, 0), None));
    let frame = stream.ask(head.seal(&codec::encode(&question).map_err(broken)?)).await?;
    let frame = frame.ok_or_else(|| broken("it ended without an answer"))?;
    let (answer, body) = envelope::open(frame).map_err(broken)?;
    // Whoever went on has a storage with another Raft id since, and says no more than its generation (R11).
    if answer.generation > generation {
        return Ok(Asked::WentOn(answer.generation));
    }
    if answer.from != member.raft_id || answer.generation != generation {
        return Err(broken(format_args!("storage {} of generation {} answers", answer.from, answer.generation)));
    }
    let response: VoteResponse<TypeConfig> = codec::decode(&body).map_err(broken)?;
    Ok(Asked::EndsAt(response.last_log_id.map_or((0, 0), |last| (last.leader_id.term, last.index))))
}
