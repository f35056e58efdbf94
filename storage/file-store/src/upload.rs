//! From pieces to a committed set. The node that takes an upload has the ledger; others pass their uploads on to such a node.
//!
//! Pieces are sent on to the other voters as they arrive, but only to save time. What counts is the commit: each voter fetches
//! what it lacks, and syncs. The ledger records the set once a majority has done so (R65).

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::FuturesUnordered;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use quorla_api::limits::{FILE_SETS_MAX, FILES_WAIT_MS_MAX, PIECE_BYTES_MAX, PIECES_ASKED_MAX, PIECES_BYTES_MAX};
use quorla_api::{ErrorBody, FileSet, FilesCommit, FilesDigest, Payload, PieceHash, TeamId};
use quorla_file_sets::{List, Piece, Scan, batches};
use quorla_ledger::files::{BeginUpload, FilesCommand, FilesHead, FilesOutcome, FilesRefusal, Owner, Payer, SetRecord};
use quorla_ledger::ids::{Fence, JobId};
use quorla_ledger::team::TeamRefusal;
use quorla_ledger::{Command, Refusal, Reply, units};
use quorla_platform::transport::Peer;
use tokio::time::{Instant, sleep, timeout};

use crate::error::{Result, away, invalid, is_temporary, of_disk, of_format, unexpected};
use crate::gather::Sources;
use crate::lookup::shown;
use crate::metrics;
use crate::peers::{Ask, Told, encoded};
use crate::set::{BATCH_PIECES_MAX, LIST_PIECES_MAX, Set};
use crate::store::{Store, Work};

const ATTEMPT: &str = "upload files";
/// How long pieces wait for the slower voters once a majority has them, or as long as the majority took.
const STRAGGLER_WAIT: Duration = Duration::from_millis(500);
/// After this, a commit answers that it is still copying.
pub(crate) const COMMIT_WAIT: Duration = Duration::from_millis(FILES_WAIT_MS_MAX * 3 / 4);
/// Between two looks at voters that are changing.
const SETTLE_PAUSE: Duration = Duration::from_millis(100);
/// Requests with pieces that a node has under way for one set.
pub(crate) const BATCHES_AT_ONCE: usize = 4;
/// Tries of a node's own upload. The pause between them grows by a second each time.
const TRIES_MAX: u64 = 8;
/// How often one commit makes room. Other uploads may take it first, or a backup may begin.
const ROOM_TRIES_MAX: u64 = 4;

/// A set that this node can read, to upload it.
pub trait PieceSource: Send + Sync + 'static {
    /// Its list.
    fn list(&self) -> &Arc<List>;

    /// The bytes of one of its pieces. Blocks.
    ///
    /// # Errors
    /// When they can't be read, or have changed.
    fn read(&self, hash: PieceHash) -> std::result::Result<Bytes, quorla_file_sets::Error>;
}

impl PieceSource for Scan {
    fn list(&self) -> &Arc<List> {
        Self::list(self)
    }

    fn read(&self, hash: PieceHash) -> std::result::Result<Bytes, quorla_file_sets::Error> {
        Self::read(self, hash)
    }
}

impl Store {
    /// Stores a set that this node has read, and commits it. It tries for half a minute if the cluster is not ready.
    ///
    /// # Errors
    /// When a file has changed, a limit is reached, or no majority stores it.
    pub async fn put(&self, scan: Arc<dyn PieceSource>, owner: Owner) -> std::result::Result<FilesDigest, ErrorBody> {
        let list = Arc::clone(scan.list());
        let set = Arc::new(self.reading(move |_| Set::of(list)).await);
        let mut tries = 0;
        loop {
            tries += 1;
            match self.try_put(&scan, &set, owner).await {
                Err(error) if is_temporary(&error) && tries < TRIES_MAX => sleep(Duration::from_secs(tries)).await,
                done => return done.map(|()| set.digest()),
            }
        }
    }

    /// R145: makes a committed set the version of a running attempt's workspace.
    ///
    /// # Errors
    /// When the attempt is over, or there is no majority.
    pub async fn save_workspace(
        &self,
        job: JobId,
        fence: Fence,
        digest: FilesDigest,
    ) -> std::result::Result<(), ErrorBody> {
        self.ask_holder(Ask::SaveWorkspace(job, fence, digest)).await.map(drop)
    }

    /// R162: makes a committed set the version in which an attempt starts.
    ///
    /// # Errors
    /// As [`Store::save_workspace`].
    pub async fn update_workspace(
        &self,
        job: JobId,
        fence: Fence,
        digest: FilesDigest,
    ) -> std::result::Result<(), ErrorBody> {
        self.ask_holder(Ask::UpdateWorkspace(job, fence, digest)).await.map(drop)
    }

    /// R161: records the encoded times of a set's files. The ledger must use the version that has them.
    ///
    /// # Errors
    /// When the team has no such set, or there is no majority.
    pub async fn note_times(
        &self,
        team: TeamId,
        digest: FilesDigest,
        times: Payload,
    ) -> std::result::Result<(), ErrorBody> {
        self.ask_holder(Ask::NoteTimes(team, digest, times)).await.map(drop)
    }

    /// The times that the team has last recorded; empty if it has none.
    ///
    /// # Errors
    /// When there is no majority.
    pub async fn times(&self, team: TeamId, digest: FilesDigest) -> std::result::Result<Payload, ErrorBody> {
        match self.ask_holder(Ask::Times(team, digest)).await? {
            Told::Times(times) => Ok(times),
            _ => Err(unexpected()),
        }
    }

    /// R68: the set, if this team has it; then it is kept as if it had just been uploaded. `bytes` are those of its pieces.
    ///
    /// # Errors
    /// When there is no room for it.
    pub async fn offer(
        &self,
        team: TeamId,
        digest: FilesDigest,
        bytes: u64,
    ) -> std::result::Result<Option<FileSet>, ErrorBody> {
        let view = self.0.cluster.view(false).await?;
        if SetRecord::read(&view, digest).is_none_or(|set| !set.is_committed()) {
            // Some pieces may be here already, but at most as many bytes as the store has.
            if !self.reading(move |disk| disk.has_room(bytes.saturating_sub(disk.bytes()))).await {
                return Err(of_disk(std::io::ErrorKind::StorageFull.into()));
            }
            let used = FilesHead::read(&view).files.bytes;
            let max = units::Bytes(self.0.settings.files_bytes);
            if used.0.saturating_add(bytes) > max.0 && !self.can_make_room(bytes).await? {
                let refusal = FilesRefusal::ClusterIsFull { used, added: units::Bytes(bytes), max };
                return Err(Refusal::from(refusal).to_error(ATTEMPT));
            }
            return Ok(None);
        }
        match self.0.cluster.propose(&Command::from(FilesCommand::Keep(team, digest))).await? {
            // An upload repairs a set that this node or the bucket lacks, also if no other copy is left.
            Reply::Files(FilesOutcome::Set(set)) => {
                let is_intact = match &self.0.bucket {
                    Some(bucket) => bucket.has(&set).await?,
                    None => self.0.disk.has(digest),
                };
                Ok(is_intact.then(|| shown(&set)))
            }
            Reply::Files(_) | Reply::Refused(Refusal::Files(_)) => Ok(None),
            Reply::Refused(refusal) => Err(refusal.to_error(ATTEMPT)),
            _ => Err(unexpected()),
        }
    }

    /// Which of these pieces this node lacks.
    pub(crate) async fn missing_here(&self, hashes: Vec<PieceHash>) -> Vec<PieceHash> {
        self.reading(move |disk| disk.missing(&hashes)).await
    }

    /// Stores pieces here, and sends them on to the other nodes that keep all sets.
    pub(crate) async fn spread(&self, pieces: Vec<Payload>) -> Result<()> {
        let is_valid = |piece: &Payload| (1..=PIECE_BYTES_MAX).contains(&piece.len());
        let bytes: usize = pieces.iter().map(Payload::len).sum();
        if !pieces.iter().all(is_valid) || bytes > PIECES_BYTES_MAX || pieces.len() > PIECES_ASKED_MAX {
            return Err(invalid(format!(
                "a request has at most {PIECES_ASKED_MAX} pieces of 1 to {PIECE_BYTES_MAX} bytes, and {PIECES_BYTES_MAX} in all"
            )));
        }
        let mut peers = if self.0.bucket.is_some() { Vec::new() } else { self.holders(0) };
        peers.retain(|peer| !self.is_avoided(peer));
        if peers.is_empty() {
            return self.put_here("upload", pieces).await;
        }
        let push = Ask::Push(pieces);
        let question = encoded(&push)?;
        let Ask::Push(pieces) = push else { unreachable!("it was just made") };
        tokio::join!(self.put_here("upload", pieces), self.push(peers, question)).0
    }

    /// Commits the set whose encoded list consists of these pieces.
    pub(crate) async fn commit_root(&self, root: Vec<PieceHash>, owner: Owner) -> Result<FilesCommit> {
        let commit = async {
            match self.assemble(root, self.holders(0)).await? {
                Ok(set) => self.commit_set(&set, owner).await,
                Err(missing) => Ok(FilesCommit::Missing(missing)),
            }
        };
        // What has been copied until then stays, so the next commit continues.
        timeout(COMMIT_WAIT, commit).await.unwrap_or(Ok(FilesCommit::Copying))
    }

    pub(crate) async fn commit_set(&self, set: &Arc<Set>, owner: Owner) -> Result<FilesCommit> {
        let digest = set.digest();
        let _pin = self.0.disk.pin(set);
        let mut missing = self.gather(set, &Sources { first: Vec::new(), is_committed: false }).await?.hashes;
        if !missing.is_empty() {
            missing.truncate(PIECES_ASKED_MAX);
            return Ok(FilesCommit::Missing(missing));
        }
        let shared = Arc::clone(set);
        let size = self.reading(move |_| shared.size()).await;
        // Saved output is removed a little later than new output arrives.
        let settings = &self.0.settings;
        let is_output = matches!(owner, Owner::Output { .. });
        let bytes_max = units::Bytes(if is_output { 2 * settings.output_bytes } else { settings.files_bytes });
        let record = self.begin(BeginUpload { digest, size, owner, bytes_max }).await?;
        match &self.0.bucket {
            Some(bucket) => {
                self.keep(set, record.number).await?;
                bucket.write(self, set, record.number).await?;
            }
            None if !record.is_committed() => self.keep_on_majority(set, record.number).await?,
            None if self.0.disk.has(digest) => {}
            None => self.keep(set, record.number).await?,
        }
        if record.is_committed() {
            return Ok(FilesCommit::Stored(shown(&record)));
        }
        match self.change(ATTEMPT, FilesCommand::Commit { digest, number: record.number, owner }).await? {
            Reply::Files(FilesOutcome::Set(record)) => Ok(FilesCommit::Stored(shown(&record))),
            _ => Err(unexpected()),
        }
    }

    pub(crate) async fn put_here(&self, source: &'static str, pieces: Vec<Payload>) -> Result<()> {
        metrics::count_received(source, pieces.iter().map(|piece| piece.len() as u64).sum());
        let put = self.writing(move |disk| {
            let hashed = |piece: Payload| (Piece::of(piece.as_bytes()), Bytes::from(piece.into_bytes()));
            disk.put(&pieces.into_iter().map(hashed).collect::<Vec<_>>())
        });
        put.await.map_err(of_disk)
    }

    /// Makes a set durable here, with the pieces of the node that commits it.
    pub(crate) async fn keep_from(&self, root: Vec<PieceHash>, number: u64, from: Peer) -> Result<()> {
        let lacks = || away("copy files to a voter: it could not fetch all pieces");
        let set = self.assemble(root, vec![from.clone()]).await?.map_err(|_| lacks())?;
        let _pin = self.0.disk.pin(&set);
        let _turn = self.turn(Work::Pieces, set.digest().0).await;
        let sources = Sources { first: vec![from], is_committed: false };
        match self.gather(&set, &sources).await?.hashes.is_empty() {
            true => self.keep(&set, number).await,
            false => Err(lacks()),
        }
    }

    pub(crate) async fn keep(&self, set: &Arc<Set>, number: u64) -> Result<()> {
        let set = Arc::clone(set);
        self.writing(move |disk| disk.keep(&set, number)).await.map_err(of_disk)
    }

    async fn begin(&self, mut upload: BeginUpload) -> Result<SetRecord> {
        let mut tries = 0;
        loop {
            tries += 1;
            let command = Command::from(FilesCommand::Begin(upload));
            let refusal = match self.0.cluster.propose(&command).await? {
                Reply::Files(FilesOutcome::Set(record)) => return Ok(*record),
                Reply::Refused(refusal) => refusal,
                _ => return Err(unexpected()),
            };
            let error = refusal.to_error(ATTEMPT);
            let sets_max = match (refusal, upload.owner) {
                (_, Owner::Output { .. }) => return Err(error),
                (Refusal::Files(FilesRefusal::ClusterIsFull { .. } | FilesRefusal::SetsAreExhausted), _) => {
                    FILE_SETS_MAX - 1
                }
                // The team's part of the sets grows with each one that goes.
                (Refusal::Team(TeamRefusal::RestIsForOthers { .. }), _) => {
                    FilesHead::read(&self.0.cluster.view(true).await?).files.sets.saturating_sub(1)
                }
                (Refusal::Team(TeamRefusal::QuotaIsUsed { .. }), owner) => {
                    return Err(self.explain_quota(error, Payer::Team(self.team_of(owner).await?)).await);
                }
                (Refusal::Files(FilesRefusal::ExceedsQuota { .. }), Owner::Client(by, _)) => {
                    return Err(self.explain_quota(error, Payer::Token(by)).await);
                }
                _ => return Err(error),
            };
            if tries > ROOM_TRIES_MAX {
                return Err(error);
            }
            let Some(limit) = self.make_room(upload.size.stored.0, sets_max).await? else { return Err(error) };
            upload.bytes_max = units::Bytes(limit);
        }
    }

    /// R65. During a change of the voters it waits, and then counts the new ones: that is simpler than two majorities, and as safe.
    async fn keep_on_majority(&self, set: &Arc<Set>, number: u64) -> Result<()> {
        loop {
            let members = self.0.cluster.members();
            if !members.is_settled {
                sleep(SETTLE_PAUSE).await;
                continue;
            }
            let mut keeping = FuturesUnordered::new();
            for peer in members.voters.iter().chain(&members.learners) {
                keeping.push(self.keep_on(peer.clone(), members.voters.contains(peer), set, number));
            }
            let mut needed = members.voters.len() / 2 + 1;
            let mut spare = members.voters.len().saturating_sub(1) / 2;
            while needed > 0 {
                match keeping.next().await.ok_or_else(unexpected)? {
                    (false, _) => {}
                    (true, Ok(())) => needed -= 1,
                    (true, Err(error)) if spare == 0 => return Err(error),
                    (true, Err(_)) => spare -= 1,
                }
            }
            let now = self.0.cluster.members();
            if now.is_settled && now.voters == members.voters {
                return Ok(());
            }
        }
    }

    async fn keep_on(&self, peer: Peer, votes: bool, set: &Arc<Set>, number: u64) -> (bool, Result<()>) {
        if self.is_own(&peer) {
            return (votes, self.keep(set, number).await);
        }
        let ask = Ask::Keep { root: set.root_hashes(), number, from: self.0.settings.own.clone() };
        (votes, self.ask(&peer, &ask).await.map(drop))
    }

    /// Sends pieces to these nodes. One that is much slower than a majority is left out for a while, and fetches them later.
    async fn push(&self, mut peers: Vec<Peer>, question: Bytes) {
        let mut pushes = FuturesUnordered::new();
        for peer in peers.clone() {
            let question = question.clone();
            pushes.push(async move {
                if !matches!(self.ask_encoded(&peer, question).await, Ok(Ok(_))) {
                    self.avoid(&peer);
                }
                peer
            });
        }
        let mut needed = self.0.cluster.members().voters.len() / 2;
        let began = Instant::now();
        loop {
            let wait = began.elapsed().max(STRAGGLER_WAIT);
            let next = if needed > 0 { Ok(pushes.next().await) } else { timeout(wait, pushes.next()).await };
            let Ok(Some(done)) = next else { break };
            needed = needed.saturating_sub(usize::from(!self.is_avoided(&done)));
            peers.retain(|peer| *peer != done);
        }
        peers.iter().for_each(|peer| self.avoid(peer));
    }

    /// The set whose list consists of these pieces; or those of them that neither this node nor these others have.
    pub(crate) async fn assemble(
        &self,
        root: Vec<PieceHash>,
        others: Vec<Peer>,
    ) -> Result<std::result::Result<Arc<Set>, Vec<PieceHash>>> {
        if !(1..=LIST_PIECES_MAX).contains(&root.len()) {
            return Err(invalid(format!("a list has 1 to {LIST_PIECES_MAX} pieces")));
        }
        if let Some(set) = self.cached(|set| set.root_hashes() == root) {
            return Ok(Ok(set));
        }
        match self.read_root(&root, &others).await {
            Ok(encoded) => {
                let set = self.reading(move |_| Set::decode(&encoded)).await.map_err(of_format)?;
                Ok(Ok(self.cache(set)))
            }
            Err(_) => Ok(Err(self.missing_here(root).await)),
        }
    }

    async fn try_put(&self, scan: &Arc<dyn PieceSource>, set: &Arc<Set>, owner: Owner) -> Result<()> {
        let shared = Arc::clone(set);
        let pieces = self.reading(move |_| shared.list.distinct_pieces()).await;
        // Output is recorded by its commit, and has a limit of its own.
        if !matches!(owner, Owner::Output { .. }) {
            let offer = Ask::Offer { digest: set.digest(), bytes: crate::set::sum(&pieces), owner };
            if let Told::Set(Some(_)) = self.ask_holder(offer).await? {
                return Ok(());
            }
        }
        for some in pieces.chunks(BATCH_PIECES_MAX) {
            let asked = Ask::Missing(some.iter().map(|piece| piece.hash).collect());
            let Told::Missing(missing) = self.ask_holder(asked).await? else { return Err(unexpected()) };
            let missing: HashSet<PieceHash> = missing.into_iter().collect();
            let batches = batches(some.iter().copied().filter(|piece| missing.contains(&piece.hash)));
            let sends = stream::iter(batches).map(|batch| self.send(Arc::clone(scan), batch));
            sends.buffer_unordered(BATCHES_AT_ONCE).try_collect::<()>().await?;
        }
        let shared = Arc::clone(set);
        for (_, content) in self.reading(move |_| shared.root_pieces()).await {
            self.ask_holder(Ask::Put(vec![Payload::from(&content[..])])).await?;
        }
        loop {
            match self.ask_holder(Ask::Commit { root: set.root_hashes(), owner }).await? {
                Told::Commit(FilesCommit::Stored(_)) => return Ok(()),
                Told::Commit(FilesCommit::Copying) => {}
                Told::Commit(FilesCommit::Missing(_)) => {
                    return Err(away("upload files: the node has lost some pieces"));
                }
                _ => return Err(unexpected()),
            }
        }
    }

    async fn send(&self, scan: Arc<dyn PieceSource>, batch: Vec<Piece>) -> Result<()> {
        let read = self.reading(move |_| {
            let read = |piece: &Piece| scan.read(piece.hash).map(|content| Payload::from(Vec::from(content)));
            batch.iter().map(read).collect::<std::result::Result<Vec<Payload>, _>>()
        });
        let pieces = read.await.map_err(of_format)?;
        self.ask_holder(Ask::Put(pieces)).await.map(drop)
    }
}
