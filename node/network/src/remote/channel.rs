//! The requests of a worker node to a ledger member, on a dedicated channel. Each stream has one question.
//!
//! The asker is identified by its certificate. A worker node may propose only commands about itself: its registration,
//! its disk level, and its departure.

use std::{
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use quorla_consensus::{Consensus, Lane, ProposeError, ReadLevel};
use quorla_ledger::{
    Reply,
    codec::{Decoded, decode_command},
    encryption::Fingerprint,
    erasure::Belongings,
    extract::{Extract, OwnNode},
    ids::{NodeKey, TokenId},
    record::NodeRecord,
    spec::Resources,
    trust::Trust,
};
use quorla_node_base::identity::{KeyId, PeerCertificate};
use quorla_platform::{
    codec::{CodecError, decode, encode},
    transport::{
        Channel, Duplex, FrameSink, FrameSource, Peer, Transport as _, TransportError,
        question::{self, PeerQuestion, QuestionError},
    },
};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tokio::{
    sync::watch,
    time::{MissedTickBehavior, timeout},
};

use super::{NotConfirmed, RemoteLedger};
use crate::{
    gossip::{Member, MemberList},
    inspection::Followers,
};

/// The shortest pause between two checks for changes to send.
const LOOK_PAUSE: Duration = Duration::from_millis(250);
/// After this long without an update, a member sends a heartbeat.
const QUIET_MAX: Duration = Duration::from_secs(2);
/// A live member answers within this time, even if it has to ask the leader.
const ANSWER_MAX: Duration = Duration::from_secs(3);

/// The question. Append-only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Question {
    /// Send the current state and every change, and announce me as my proxy with this announcement.
    Follow(String),
    /// Send the state once, at least as new as this question.
    Confirm,
    /// Propose this command of mine.
    Propose(#[serde(with = "serde_bytes")] Vec<u8>),
    /// Acknowledges a message on a `Follow` stream.
    Heard,
    /// The same, with my description as JSON; and I can read [`Answer::Free`].
    HeardBy(#[serde(with = "serde_bytes")] Vec<u8>),
    /// Say which of these the ledger has no record of.
    Unknown(Belongings),
}

impl PeerQuestion for Question {
    type Answer = Answer;
    const CHANNEL: Channel = Channel::WORKER;
}

/// The answer. Append-only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Answer {
    Told(Box<LedgerUpdate>),
    /// Nothing has changed.
    StillHere,
    Replied(Reply),
    /// The outcome is unknown.
    Unanswered {
        retry_after_ms: Option<u64>,
    },
    /// This member can't do it now, for this reason.
    Failed(String),
    /// Only the free resources of the asking node have changed.
    Free(Resources),
    /// To `Unknown`.
    Unknown(Belongings),
}

/// The state that a member sends to a worker node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Told")]
pub(super) struct LedgerUpdate {
    pub(super) term: u64,
    pub(super) leader: Option<Peer>,
    pub(super) voters: Vec<Peer>,
    pub(super) learners: Vec<Peer>,
    pub(super) ledger: Extract,
    /// The announcements of the members.
    pub(super) members: Vec<String>,
}

/// Why a question has no answer.
#[derive(Debug, Error)]
pub(super) enum AskError {
    #[error("ask a member of the group: no member is known")]
    NobodyKnown,
    #[error("ask a member of the group: {0}")]
    Unreached(#[from] TransportError),
    #[error("understand a member of the group: {0}")]
    Undecodable(#[from] CodecError),
    #[error("ask a member of the group: it gave no answer")]
    Unanswered,
    #[error("ask a member of the group: {0}")]
    Failed(String),
}

/// The state whose changes are sent at once, in a form that is cheap to compare. The node's free resources change with
/// each of its jobs, so they wait for the next message.
#[derive(Clone, PartialEq, Eq)]
struct WatchedState {
    term: u64,
    leader: Option<Peer>,
    voters: Vec<Peer>,
    learners: Vec<Peer>,
    trust: Arc<Trust>,
    node: Option<NodeRecord>,
    command_version: u8,
    erasure_round: u64,
    encryption_key: Option<Fingerprint>,
    members: Vec<Arc<str>>,
}

/// Runs on a ledger member, and answers worker nodes.
pub struct LedgerServer {
    /// The ledger.
    pub consensus: Consensus,
    /// Becomes true when this node stops: then listeners go to another member.
    pub closing: watch::Receiver<bool>,
    /// The live nodes. Nodes that follow this one are announced through it.
    pub member_list: MemberList,
    /// Whether this replica has been up to date since the node started.
    pub is_current: watch::Receiver<bool>,
    /// What the nodes that follow this one say about themselves.
    pub followers: Followers,
}

impl LedgerServer {
    /// Answers one question.
    pub async fn serve(self, from: PeerCertificate, duplex: Duplex) {
        if let Err(error) = self.answer(NodeKey(from.key.0), from.pool_token, duplex).await {
            tracing::debug!(peer = %from.name, %error, "a node without a ledger got no answer");
        }
    }

    async fn answer(&self, from: NodeKey, pool_token: Option<TokenId>, mut duplex: Duplex) -> Result<(), AskError> {
        let answer = match question::receive(&mut duplex).await? {
            _ if self.is_behind() => Answer::Failed("this member has not got the ledger yet".to_owned()),
            Question::Follow(said) => {
                let asker = Member::read(&said).filter(|asker| asker.key.0 == from.0);
                let _announced = asker.map(|asker| self.member_list.announce_as_proxy(asker));
                let reads_free = AtomicBool::new(false);
                let told = tokio::select! {
                    told = self.tell(from, duplex.sink.as_mut(), &reads_free) => told,
                    () = self.until_deaf(KeyId(from.0), duplex.source.as_mut(), &reads_free) => Ok(()),
                };
                self.followers.forget(KeyId(from.0));
                return told;
            }
            Question::Confirm => match self.consensus.read(ReadLevel::Linearizable).await {
                Ok(_) => {
                    let (seen, free) = self.look(from);
                    seen.told(free)
                }
                Err(error) => Answer::Failed(error.to_string()),
            },
            Question::Propose(command) => self.propose(from, pool_token, command).await,
            Question::Unknown(asked) => {
                unknown(&self.consensus, asked).await.map_or_else(|error| Answer::Failed(error.0), Answer::Unknown)
            }
            Question::Heard | Question::HeardBy(_) => return Ok(()),
        };
        Ok(question::reply::<Question>(duplex, answer).await?)
    }

    /// R115: whether this replica is still empty or stale. By accepting its state, the asker would forget its leader, and the
    /// latest revocations.
    fn is_behind(&self) -> bool {
        !*self.is_current.borrow()
    }

    /// Resolves once the following node closes the stream, or stops acknowledging messages.
    async fn until_deaf(&self, node: KeyId, source: &mut dyn FrameSource, reads_free: &AtomicBool) {
        let silence_max = self.member_list.suspect_after().max(2 * QUIET_MAX);
        while let Ok(Ok(Some(frame))) = timeout(silence_max, source.recv()).await {
            if let Ok(Question::HeardBy(description)) = decode(&frame) {
                reads_free.store(true, Ordering::Relaxed);
                self.followers.note(node, &description);
            }
        }
    }

    /// Sends the current state and every change, until this node stops or is cut off. Another member may know more
    /// then.
    async fn tell(&self, to: NodeKey, sink: &mut dyn FrameSink, reads_free: &AtomicBool) -> Result<(), AskError> {
        let mut applied = self.consensus.applied();
        let mut status = self.consensus.status();
        // A node that connects while this one is cut off has found no better member.
        let mut cut_off = Some(self.consensus.cut_off()).filter(|cut_off| !*cut_off.borrow());
        let mut is_cut_off = pin!(async {
            match &mut cut_off {
                Some(cut_off) => drop(cut_off.wait_for(|is_cut_off| *is_cut_off).await),
                None => std::future::pending().await,
            }
        });
        let mut pause = tokio::time::interval(LOOK_PAUSE);
        pause.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut told = None;
        let mut told_free = Resources::default();
        let mut closing = self.closing.clone();
        while !*closing.borrow() {
            let (seen, free) = self.look(to);
            let answer = match told.as_ref() == Some(&seen) {
                true if free == told_free => Answer::StillHere,
                true if reads_free.load(Ordering::Relaxed) => Answer::Free(free.clone()),
                _ => seen.told(free.clone()),
            };
            send(sink, &answer).await?;
            (told, told_free) = (Some(seen), free);
            let news = async {
                while told.as_ref() == Some(&self.look(to).0) {
                    tokio::select! {
                        Ok(()) = applied.changed() => {}
                        Ok(()) = status.changed() => {}
                        else => std::future::pending().await,
                    }
                    pause.tick().await;
                }
            };
            tokio::select! {
                _ = closing.wait_for(|closing| *closing) => break,
                () = &mut is_cut_off => break,
                _ = timeout(QUIET_MAX, news) => {}
            }
        }
        Ok(sink.finish().await?)
    }

    /// Also returns the node's free resources.
    fn look(&self, node: NodeKey) -> (WatchedState, Resources) {
        let (trust, node, command_version, erasure_round, encryption_key) = self.consensus.inspect(|ledger| {
            (
                Arc::clone(ledger.trust()),
                ledger.own_node(&node),
                ledger.command_version(),
                ledger.meta().erasures.round,
                ledger.encryption_key(),
            )
        });
        let status = self.consensus.status();
        let members = self.member_list.members();
        let status = status.borrow();
        let members = members.borrow();
        let (node, free) = node.map(|OwnNode { record, free }| (record, free)).unzip();
        let seen = WatchedState {
            term: status.term,
            leader: status.leader.clone(),
            voters: status.voters.clone(),
            learners: status.learners.clone(),
            trust,
            node,
            command_version,
            erasure_round,
            encryption_key,
            // They come first.
            members: members
                .iter()
                .take_while(|member| !member.is_proxied)
                .map(|member| Arc::clone(&member.announcement))
                .collect(),
        };
        (seen, free.unwrap_or_default())
    }

    async fn propose(&self, from: NodeKey, pool_token: Option<TokenId>, command: Vec<u8>) -> Answer {
        let own = self.consensus.inspect(|ledger| ledger.node_by_key(&from).map(|node| node.record().id));
        let is_allowed = match decode_command(&command) {
            Decoded::Command(command) => {
                // R89: the certificate says whether a node is in a pool, and so which labels it may have.
                let claims_other_pool =
                    matches!(&command, quorla_ledger::Command::RegisterNode(node) if node.pool_token != pool_token);
                !claims_other_pool && command.is_self_report(from, own)
            }
            Decoded::Undecodable | Decoded::UnknownVersion(_) => false,
        };
        if !is_allowed {
            return Answer::Failed("a node without a ledger speaks only of itself".to_owned());
        }
        match self.consensus.propose(Lane::Owner, command).await {
            Ok(reply) => Answer::Replied(reply),
            Err(ProposeError::Overloaded { retry_after_ms }) => {
                Answer::Unanswered { retry_after_ms: Some(retry_after_ms) }
            }
            Err(_) => Answer::Unanswered { retry_after_ms: None },
        }
    }
}

impl WatchedState {
    fn told(&self, free: Resources) -> Answer {
        let Self {
            term,
            leader,
            voters,
            learners,
            trust,
            node,
            command_version,
            erasure_round,
            encryption_key,
            members,
        } = self.clone();
        let members = members.iter().map(ToString::to_string).collect();
        let ledger = Extract::of(&trust, node.map(|record| OwnNode { record, free }), command_version);
        let ledger = ledger.with_erasure_round(erasure_round).encrypted_with(encryption_key);
        Answer::Told(Box::new(LedgerUpdate { term, leader, voters, learners, ledger, members }))
    }
}

impl RemoteLedger {
    pub(super) async fn ask_to_confirm(&self) -> Result<LedgerUpdate, AskError> {
        match self.ask(&Question::Confirm).await? {
            Answer::Told(told) => Ok(*told),
            other => Err(other.into_error()),
        }
    }

    pub(crate) async fn ask_for_unknown(&self, asked: Belongings) -> Result<Belongings, NotConfirmed> {
        match self.ask(&Question::Unknown(asked)).await {
            Ok(Answer::Unknown(unknown)) => Ok(unknown),
            Ok(other) => Err(NotConfirmed(other.into_error().to_string())),
            Err(error) => Err(NotConfirmed(error.to_string())),
        }
    }

    /// Asks the members in turn until one answers. The request may be executed twice.
    pub(super) async fn ask(&self, question: &Question) -> Result<Answer, AskError> {
        let mut last = AskError::NobodyKnown;
        for member in self.candidates() {
            match question::ask(&self.shared.transport, &member, self.shared.group.0, question, ANSWER_MAX).await {
                Ok(Answer::Failed(reason)) => last = AskError::Failed(reason),
                Ok(answer) => return Ok(answer),
                Err(error) => last = error.into(),
            }
        }
        Err(last)
    }

    /// Sends a question that has many answers.
    pub(super) async fn open(&self, member: &Peer, question: &Question) -> Result<Duplex, AskError> {
        let transport = &self.shared.transport;
        let group = self.shared.group.0;
        let mut duplex = transport.open(member, group, Question::CHANNEL).await?;
        send(duplex.sink.as_mut(), question).await?;
        Ok(duplex)
    }
}

impl Answer {
    fn into_error(self) -> AskError {
        match self {
            Self::Failed(reason) => AskError::Failed(reason),
            _ => AskError::Unanswered,
        }
    }
}

impl From<QuestionError> for AskError {
    fn from(error: QuestionError) -> Self {
        match error {
            QuestionError::Transport(error) => Self::Unreached(error),
            QuestionError::Codec(error) => Self::Undecodable(error),
            QuestionError::Closed | QuestionError::TimedOut => Self::Unanswered,
        }
    }
}

/// Those of these jobs and sets of which a confirmed view has no record.
pub(crate) async fn unknown(consensus: &Consensus, asked: Belongings) -> Result<Belongings, NotConfirmed> {
    let view = consensus.read(ReadLevel::Linearizable).await.map_err(|error| NotConfirmed(error.to_string()))?;
    let look = tokio::task::spawn_blocking(move || asked.unknown(&view));
    look.await.map_err(|error| NotConfirmed(error.to_string()))
}

pub(super) async fn send(sink: &mut dyn FrameSink, word: &impl Serialize) -> Result<(), AskError> {
    Ok(sink.send(Bytes::from(encode(word)?)).await?)
}

#[cfg(test)]
mod tests {
    use quorla_ledger::Command;
    use quorla_ledger::disk::DiskLevel;
    use quorla_ledger::ids::{Epoch, JobId, NodeId};

    use super::*;

    #[test]
    fn a_node_without_a_ledger_speaks_only_of_itself() {
        let key = NodeKey([1; 32]);
        let own = Some(NodeId(1));
        let epoch = Epoch(7);
        for (command, expected) in [
            (Command::RetireNode { node: NodeId(1), epoch }, true),
            (Command::LapseNode { node: NodeId(1), epoch }, true),
            (Command::GuardNode { node: NodeId(1), epoch, level: DiskLevel::Low }, true),
            (Command::LapseNode { node: NodeId(2), epoch }, false),
            (Command::StopTasks { array: JobId(1) }, false),
            (Command::MarkContentHash, false),
        ] {
            assert_eq!(command.is_self_report(key, own), expected, "{command:?}");
        }
        assert!(!Command::RetireNode { node: NodeId(1), epoch }.is_self_report(key, None));
    }

    #[test]
    fn questions_and_answers_keep_their_bytes() {
        for (found, expected) in [
            (encode(&Question::Follow("me".into())), vec![0, 2, b'm', b'e']),
            (encode(&Question::Confirm), vec![1]),
            (encode(&Question::Propose(vec![5])), vec![2, 1, 5]),
            (encode(&Question::Heard), vec![3]),
            (encode(&Question::HeardBy(vec![5])), vec![4, 1, 5]),
            (encode(&Question::Unknown(Belongings::default())), vec![5, 0, 0]),
            (encode(&Answer::Unknown(Belongings::default())), vec![6, 0, 0]),
            (encode(&Answer::Told(Box::default())), vec![0; 10]),
            (encode(&Answer::StillHere), vec![1]),
            (encode(&Answer::Unanswered { retry_after_ms: Some(9) }), vec![3, 1, 9]),
            (encode(&Answer::Failed("no".into())), vec![4, 2, b'n', b'o']),
            (encode(&Answer::Free(Resources { slots: 9, ..Resources::default() })), vec![5, 0, 0, 9]),
        ] {
            assert_eq!(found.unwrap(), expected);
        }
    }
}
