//! What nodes ask each other about files: one question and one answer on a stream of the connection for files (R73).

use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use quorla_api::limits::PIECES_BYTES_MAX;
use quorla_api::{ErrorBody, FileSet, FilesCommit, FilesDigest, FilesRef, Payload, PieceHash};
use quorla_ledger::files::{FilesCommand, Owner, SetTimes};
use quorla_ledger::ids::{Fence, JobId, TeamId};
use quorla_platform::codec::encode;
use quorla_platform::transport::question::{self, PeerQuestion, QuestionError};
use quorla_platform::transport::{Channel, Duplex, Peer};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use crate::disk::lock;
use crate::error::{Result, away, unexpected};
use crate::store::Store;
use crate::survey::Report;

/// How long a node may take to answer. It is longer than the wait of a commit.
const ANSWER_MAX: Duration = Duration::from_secs(30);
/// For how long a node that has failed to answer is asked last, and is sent no pieces.
const AVOIDED_FOR: Duration = Duration::from_secs(5);

/// A question. Sent between nodes, so append-only.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Ask {
    /// The hashes of a set's list. With `from`, the asking node has no ledger, and the other one looks everywhere.
    Root {
        digest: FilesDigest,
        from: Option<Peer>,
    },
    /// Some of these pieces. With `of`, the other node looks everywhere for those that it lacks.
    Pieces {
        hashes: Vec<PieceHash>,
        of: Option<FilesDigest>,
    },
    /// Pieces that a commit will probably need.
    Push(Vec<Payload>),
    /// Make this set durable. `from` has all its pieces.
    Keep {
        root: Vec<PieceHash>,
        number: u64,
        from: Peer,
    },
    Report,
    // The rest is what a node without a ledger asks one that has it.
    Offer {
        digest: FilesDigest,
        bytes: u64,
        owner: Owner,
    },
    Missing(Vec<PieceHash>),
    Put(Vec<Payload>),
    Commit {
        root: Vec<PieceHash>,
        owner: Owner,
    },
    Info(TeamId, FilesRef),
    SavedOutput(JobId, Fence),
    CheckUrl(String),
    /// Some of these pieces, between nodes without a ledger. If the other node is fetching the set, it waits until it has them.
    PassOn {
        hashes: Vec<PieceHash>,
        of: FilesDigest,
    },
    /// The next committed sets that neither the other member's disk nor the bucket has, in the order of their digests.
    Lacking {
        after: Option<FilesDigest>,
    },
    /// Records what a running attempt has saved of its workspace.
    SaveWorkspace(JobId, Fence, FilesDigest),
    // The rest is asked only once the ledger uses version 5.
    /// Records the version with which an attempt has updated its workspace.
    UpdateWorkspace(JobId, Fence, FilesDigest),
    /// Records the times of a set's files.
    NoteTimes(TeamId, FilesDigest, Payload),
    Times(TeamId, FilesDigest),
}

impl PeerQuestion for Ask {
    type Answer = Result<Told>;
    const CHANNEL: Channel = Channel::FILES;
}

/// An answer. Append-only.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Told {
    Done,
    /// Empty if the node does not have the set. `fetchers` may have its pieces, too.
    Root {
        root: Vec<PieceHash>,
        fetchers: Vec<Peer>,
    },
    Pieces(Vec<Payload>),
    Report(Report),
    Set(Option<FileSet>),
    Missing(Vec<PieceHash>),
    Commit(FilesCommit),
    SavedOutput(Option<FilesDigest>),
    Lacking(Vec<FilesDigest>),
    Times(Payload),
}

impl Store {
    /// Answers the question on a stream that another node has opened.
    pub async fn serve(self, mut duplex: Duplex) {
        let Ok(Ok(ask)) = timeout(ANSWER_MAX, question::receive::<Ask>(&mut duplex)).await else { return };
        // The wait takes no place among the requests that are served.
        let ask = match ask {
            Ask::PassOn { hashes, of } if self.has_or_will_lack(of, &hashes).await => Ask::Pieces { hashes, of: None },
            ask => ask,
        };
        let _place = match &ask {
            Ask::Pieces { of, .. } => self.0.served[usize::from(of.is_some())].acquire().await.ok(),
            _ => None,
        };
        let answer = self.answer(ask).await;
        if let Ok(Err(error)) = timeout(ANSWER_MAX, question::reply::<Ask>(duplex, answer)).await {
            tracing::debug!(%error, "an answer about files was not delivered");
        }
    }

    /// Asks another node.
    pub(crate) async fn ask(&self, peer: &Peer, ask: &Ask) -> Result<Told> {
        self.ask_encoded(peer, encoded(ask)?).await?
    }

    /// The outer error says that there is no answer.
    pub(crate) async fn ask_encoded(&self, peer: &Peer, question: Bytes) -> Result<Result<Told>> {
        let group = self.0.settings.group;
        question::ask_encoded::<Ask>(&*self.0.transport, peer, group, question, ANSWER_MAX).await.map_err(|error| {
            if let QuestionError::Codec(_) = error {
                return unexpected();
            }
            self.avoid(peer);
            away(format!("ask the node at {} about files: {error}", peer.address))
        })
    }

    /// Asks this node if it has the ledger. Otherwise it asks another one: the same each time, as long as that answers.
    pub(crate) async fn ask_holder(&self, ask: Ask) -> Result<Told> {
        if self.0.cluster.members().holds_ledger {
            return self.answer(ask).await;
        }
        let question = encoded(&ask)?;
        drop(ask);
        let mut failure = away("use files: this node knows no node that has the ledger");
        for peer in self.holders(usize::from(self.0.settings.own.node_key[0])) {
            match self.ask_encoded(&peer, question.clone()).await {
                Ok(answer) => return answer,
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// The other nodes that hold the ledger: voters first, beginning with this one of them; those that have failed last.
    pub(crate) fn holders(&self, first: usize) -> Vec<Peer> {
        let members = self.0.cluster.members();
        let mut peers = members.voters;
        let count = peers.len().max(1);
        peers.rotate_left(first % count);
        peers.extend(members.learners);
        peers.retain(|peer| !self.is_own(peer));
        peers.sort_by_key(|peer| self.is_avoided(peer));
        peers
    }

    pub(crate) fn is_own(&self, peer: &Peer) -> bool {
        peer.node_key == self.0.settings.own.node_key
    }

    pub(crate) fn avoid(&self, peer: &Peer) {
        let mut failures = lock(&self.0.failures);
        failures.retain(|_, at| at.elapsed() < AVOIDED_FOR);
        failures.insert(peer.node_key, Instant::now());
    }

    pub(crate) fn is_avoided(&self, peer: &Peer) -> bool {
        lock(&self.0.failures).get(&peer.node_key).is_some_and(|at| at.elapsed() < AVOIDED_FOR)
    }

    /// Boxed, so that callers need not hold the state of every kind of answer.
    fn answer(&self, ask: Ask) -> BoxFuture<'_, std::result::Result<Told, ErrorBody>> {
        let answer = async move {
            Ok(match ask {
                Ask::Root { digest, from } => self.tell_root(digest, from).await?,
                Ask::Pieces { hashes, of } => {
                    let pieces = match of {
                        Some(digest) => self.read_pieces(digest, hashes).await?,
                        None => {
                            let read = self.reading(move |disk| disk.read(&hashes, PIECES_BYTES_MAX)).await;
                            read.into_iter().map(|(_, content)| content).collect()
                        }
                    };
                    crate::metrics::count_sent(pieces.iter().map(|piece| piece.len() as u64).sum());
                    Told::Pieces(pieces.into_iter().map(|content| Vec::from(content).into()).collect())
                }
                Ask::PassOn { .. } => return Err(away("pass pieces on: this node still waits for them itself")),
                Ask::Push(pieces) => self.put_here("node", pieces).await.map(|()| Told::Done)?,
                Ask::Keep { root, number, from } => self.keep_from(root, number, from).await.map(|()| Told::Done)?,
                Ask::Report => Told::Report(self.report_here().await?),
                Ask::Lacking { after } => Told::Lacking(self.lacking_here(after).await?),
                Ask::Offer { digest, bytes, owner } => {
                    Told::Set(self.offer(self.team_of(owner).await?, digest, bytes).await?)
                }
                Ask::Missing(hashes) => Told::Missing(self.missing_here(hashes).await),
                Ask::Put(pieces) => self.spread(pieces).await.map(|()| Told::Done)?,
                Ask::Commit { root, owner } => Told::Commit(self.commit_root(root, owner).await?),
                Ask::Info(team, set) => Told::Set(Some(self.info_here(team, &set).await?)),
                Ask::SavedOutput(job, fence) => Told::SavedOutput(self.saved_output_here(job, fence).await?),
                Ask::SaveWorkspace(job, fence, digest) => {
                    let command = FilesCommand::SaveWorkspace { job, fence, digest };
                    self.change("save a workspace", command).await.map(|_| Told::Done)?
                }
                Ask::UpdateWorkspace(job, fence, digest) => {
                    let command = FilesCommand::UpdateWorkspace { job, fence, digest };
                    self.change("update a workspace", command).await.map(|_| Told::Done)?
                }
                Ask::NoteTimes(team, digest, times) => self
                    .change("upload files", FilesCommand::NoteTimes(team, digest, times))
                    .await
                    .map(|_| Told::Done)?,
                Ask::Times(team, digest) => {
                    Told::Times(SetTimes::read(&self.0.cluster.view(true).await?, team, digest))
                }
                Ask::CheckUrl(signed) => self.0.cluster.check_url(&signed).await.map(|()| Told::Done)?,
            })
        };
        answer.boxed()
    }
}

pub(crate) fn encoded(ask: &Ask) -> Result<Bytes> {
    encode(ask).map(Bytes::from).map_err(|_| unexpected())
}

#[cfg(test)]
mod tests {
    use quorla_platform::codec::decode;

    use super::*;

    const HASH: [u8; 32] = [3; 32];
    const DIGEST: [u8; 32] = [4; 32];

    fn hashes() -> Vec<PieceHash> {
        vec![decode(&HASH).unwrap()]
    }

    /// A peer and its bytes.
    fn peer() -> (Peer, Vec<u8>) {
        let peer = Peer { raft_id: 6, node_key: [5; 32], address: "a".into() };
        (peer, [[6].as_slice(), &[5; 32], b"\x01a"].concat())
    }

    #[test]
    fn questions_keep_their_bytes() {
        let digest: FilesDigest = decode(&DIGEST).unwrap();
        let (from, from_bytes) = peer();
        let owner = Owner::Job(JobId(9));
        let rows: [(Ask, &[&[u8]]); 18] = [
            (Ask::Root { digest, from: Some(from.clone()) }, &[&[0], &DIGEST, &[1], &from_bytes]),
            (Ask::Pieces { hashes: hashes(), of: Some(digest) }, &[&[1, 1], &HASH, &[1], &DIGEST]),
            (Ask::Push(vec!["x".into()]), &[&[2, 1, 1, b'x']]),
            (Ask::Keep { root: hashes(), number: 8, from }, &[&[3, 1], &HASH, &[8], &from_bytes]),
            (Ask::Report, &[&[4]]),
            (Ask::Offer { digest, bytes: 8, owner }, &[&[5], &DIGEST, &[8, 1, 9]]),
            (Ask::Missing(hashes()), &[&[6, 1], &HASH]),
            (Ask::Put(vec!["x".into()]), &[&[7, 1, 1, b'x']]),
            (Ask::Commit { root: hashes(), owner }, &[&[8, 1], &HASH, &[1, 9]]),
            (Ask::Info(TeamId(2), FilesRef::Name { name: "a".into(), version: None }), &[&[9, 2, 1, b'a']]),
            (Ask::SavedOutput(JobId(9), Fence(7)), &[&[10, 9, 7]]),
            (Ask::CheckUrl("u".into()), &[&[11, 1, b'u']]),
            (Ask::PassOn { hashes: hashes(), of: digest }, &[&[12, 1], &HASH, &DIGEST]),
            (Ask::Lacking { after: Some(digest) }, &[&[13, 1], &DIGEST]),
            (Ask::SaveWorkspace(JobId(9), Fence(7), digest), &[&[14, 9, 7], &DIGEST]),
            (Ask::UpdateWorkspace(JobId(9), Fence(7), digest), &[&[15, 9, 7], &DIGEST]),
            (Ask::NoteTimes(TeamId(2), digest, "x".into()), &[&[16, 2], &DIGEST, &[1, b'x']]),
            (Ask::Times(TeamId(2), digest), &[&[17, 2], &DIGEST]),
        ];
        for (question, expected) in rows {
            assert_eq!(encode(&question).unwrap(), expected.concat(), "{question:?}");
        }
    }

    #[test]
    fn answers_keep_their_bytes() {
        let (fetcher, fetcher_bytes) = peer();
        let rows: [(Told, &[&[u8]]); 10] = [
            (Told::Done, &[&[0]]),
            (Told::Root { root: hashes(), fetchers: vec![fetcher] }, &[&[1, 1], &HASH, &[1], &fetcher_bytes]),
            (Told::Pieces(vec!["x".into()]), &[&[2, 1, 1, b'x']]),
            (Told::Report(Report { sets_missing: 7, disk_bytes: 8, checked_ms: Some(9) }), &[&[3, 7, 8, 1, 9]]),
            (Told::Set(None), &[&[4, 0]]),
            (Told::Missing(hashes()), &[&[5, 1], &HASH]),
            (Told::Commit(FilesCommit::Copying), &[&[6, 2]]),
            (Told::SavedOutput(Some(decode(&DIGEST).unwrap())), &[&[7, 1], &DIGEST]),
            (Told::Lacking(vec![decode(&DIGEST).unwrap()]), &[&[8, 1], &DIGEST]),
            (Told::Times("x".into()), &[&[9, 1, b'x']]),
        ];
        for (told, expected) in rows {
            let answer = Result::Ok(told);
            assert_eq!(encode(&answer).unwrap(), [vec![0], expected.concat()].concat(), "{answer:?}");
        }
        let error = unexpected();
        assert_eq!(encode(&Result::<Told>::Err(error.clone())).unwrap(), [vec![1], encode(&error).unwrap()].concat());
    }
}
