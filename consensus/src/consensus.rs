//! The handle of a running Raft group. It proposes commands, reads the state, and serves the streams of other members.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use quorla_ledger::Ledger;
use quorla_ledger::ids::NodeKey;
use quorla_ledger::reply::{Refusal, Reply};
use quorla_ledger::units::Millis;
use quorla_platform::Clock;
use quorla_platform::transport::{Channel, Duplex, Transport, TransportError, broken};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;

use crate::directory::FOUNDING_RAFT_ID;
use crate::error::{ProposeError, StartError};
use crate::fatal::Fatal;
use crate::forwarded;
use crate::keeper::Keeper;
use crate::keys::GroupId;
use crate::ledger_time::LedgerTime;
use crate::log_store::LogStore;
use crate::membership::Admissions;
use crate::network::serve::{Raft, Server};
use crate::network::{Factory, Followers, Links, Matched};
use crate::owner;
use crate::proposer::{Lane, Proposer};
use crate::rounds::Rounds;
use crate::route::Router;
use crate::settings::{Settings, Tuning};
use crate::state_store::{KeptSnapshot, Purpose, StateStore};
use crate::status::Status;
use crate::storage::{self, Storage};
use crate::types::Member;

mod reading;
mod tasks;

pub use reading::ReadLevel;

/// How often and how long a shutdown checks whether the stores are released.
const RELEASE_LOOKS: u32 = 400;
const RELEASE_INTERVAL: Duration = Duration::from_millis(5);

/// A running group; clones share it.
#[derive(Clone)]
pub struct Consensus {
    inner: Arc<ConsensusInner>,
}

struct ConsensusInner {
    storage: Arc<Storage>,
    group: GroupId,
    server: Server,
    router: Router,
    proposer: Arc<Proposer>,
    rounds: Arc<Rounds>,
    time: Arc<LedgerTime>,
    is_new: bool,
    status: watch::Receiver<Status>,
    recovered: watch::Receiver<bool>,
    membership_turn: Semaphore,
    admissions: Admissions,
    member: Member,
    cut_off: watch::Sender<bool>,
    closing: watch::Sender<bool>,
    tasks: Mutex<JoinSet<()>>,
}

impl Consensus {
    /// Opens log and state of a group and joins it. The group is idle until it is founded or hears from a leader.
    ///
    /// # Errors
    /// When log or state can't be opened, or prove a loss (R1, R2).
    pub fn start(
        settings: Settings,
        transport: Arc<dyn Transport>,
        clock: Arc<dyn Clock>,
    ) -> BoxFuture<'static, Result<Self, StartError>> {
        // Boxed, so that openraft is compiled in this crate, and not again in each that starts a group.
        Box::pin(Self::start_parts(settings, transport, clock))
    }

    async fn start_parts(
        settings: Settings,
        transport: Arc<dyn Transport>,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, StartError> {
        let Settings { storage, group, node_key, address, tuning, defect } = settings;
        let opened = open_stores(Arc::clone(&storage), group, node_key, &tuning, defect).await?;
        let raft_id = storage.identity().raft_id.0;
        let generation = storage.identity().generation;
        let is_new = opened.log.is_new().map_err(StartError::io("read the log in", storage.path()))?;
        let time = Arc::new(LedgerTime::new(clock, raft_id));
        let links = Arc::new(Links {
            transport,
            group,
            raft_id,
            time: Arc::clone(&time),
            generation,
            storage: Arc::downgrade(&storage),
            matched: Matched::default(),
            followers: Followers::default(),
        });
        let raft = start_raft(&tuning, group, &links, &opened).await?;
        links.matched.follow(&raft);
        let server = Server { raft: raft.clone(), links: Arc::clone(&links), state: opened.state.clone() };
        let cut_off = watch::Sender::new(false);
        let router = Router::new(&raft, Arc::clone(&time), tuning.silence_ms_max, cut_off.subscribe());
        let proposer = Proposer::new(&tuning);
        let rounds = Arc::new(Rounds::default());
        let (status_sender, status) = watch::channel(Status { raft_id, ..Status::default() });
        let (recovered_sender, recovered) = watch::channel(false);
        let consensus = Self {
            inner: Arc::new(ConsensusInner {
                storage,
                group,
                server,
                router,
                proposer,
                rounds,
                time,
                is_new,
                status,
                recovered,
                membership_turn: Semaphore::new(1),
                admissions: Admissions::default(),
                member: Member { node_key, address },
                cut_off,
                closing: watch::Sender::new(false),
                tasks: Mutex::default(),
            }),
        };
        consensus.spawn_tasks(Keeper::new(&consensus, opened.log, tuning, status_sender), recovered_sender);
        Ok(consensus)
    }

    /// Whether the log held nothing when it was opened.
    pub fn is_new(&self) -> bool {
        self.inner.is_new
    }

    /// Creates the group with this storage as its only voter, and proposes the founding command.
    ///
    /// Repeating it on a founded group only proposes the command again, which the ledger refuses.
    ///
    /// # Errors
    /// As `propose`; `NotLeader` also on a storage that is not the founding one.
    pub async fn found(&self, command: Vec<u8>) -> Result<Reply, ProposeError> {
        let raft_id = self.storage().identity().raft_id;
        if raft_id != FOUNDING_RAFT_ID {
            return Err(ProposeError::NotLeader { leader: self.router().leader() });
        }
        let members = std::collections::BTreeMap::from([(raft_id.0, self.inner.member.clone())]);
        // An initialized group returns an error, and keeps its state.
        if let Err(error) = self.raft().initialize(members).await {
            tracing::info!(%error, "the group exists");
        }
        self.propose(Lane::Owner, command).await
    }

    /// Proposes one encoded command and returns its reply once it is applied here or on the leader.
    ///
    /// # Errors
    /// See [`ProposeError`]: refused for certain, or unknown (R9).
    pub async fn propose(&self, lane: Lane, command: Vec<u8>) -> Result<Reply, ProposeError> {
        if let Some(refusal) = self.refuse_too_new(&command) {
            return Ok(Reply::Refused(refusal));
        }
        self.inner.proposer.propose(lane, command).await
    }

    /// Proposes up to 256 commands that enter one entry together, each with its own reply.
    ///
    /// # Errors
    /// As `propose`; `TooLarge` also for more commands than an entry may have.
    pub async fn propose_many(&self, lane: Lane, commands: Vec<Vec<u8>>) -> Result<Vec<Reply>, ProposeError> {
        self.inner.proposer.propose_many(lane, commands).await
    }

    /// Refuses a command unless every node knows its version (R8). A node that does not would stop at that command.
    fn refuse_too_new(&self, command: &[u8]) -> Option<Refusal> {
        // Every supported node knows the oldest version, so nearly every command passes without a look at the ledger.
        let version = *command.first().filter(|version| **version > quorla_api::version::OLDEST_VERSION)?;
        let name = |ledger: &Ledger| ledger.node_without(version).map(|node| node.record().name.clone());
        self.inspect(name).map(|node| Refusal::CommandIsTooNew { node })
    }

    /// Removes the forwarded commands that are too new, and returns their positions. The forwarding member may not know
    /// yet that a node runs an older version.
    pub(crate) fn take_out_too_new(&self, commands: &mut Vec<Bytes>) -> Vec<(usize, Refusal)> {
        let mut place = 0;
        let mut refused = Vec::new();
        commands.retain(|command| {
            let refusal = self.refuse_too_new(command);
            let is_let_in = refusal.is_none();
            refused.extend(refusal.map(|refusal| (place, refusal)));
            place += 1;
            is_let_in
        });
        refused
    }

    /// Looks at the hot state. The closure must be short: apply waits for it.
    pub fn inspect<T>(&self, look: impl FnOnce(&Ledger) -> T) -> T {
        self.state().inspect(look)
    }

    /// The newest status.
    pub fn status(&self) -> watch::Receiver<Status> {
        self.inner.status.clone()
    }

    /// Whether this node is cut off: it knew a leader, and has had no contact with one for 16 heartbeats. The others
    /// may have elected a new leader, so a client that waits here should ask another node.
    pub fn cut_off(&self) -> watch::Receiver<bool> {
        self.inner.cut_off.subscribe()
    }

    pub(crate) fn note_cut_off(&self, is_cut_off: bool) {
        let has_changed =
            self.inner.cut_off.send_if_modified(|known| std::mem::replace(known, is_cut_off) != is_cut_off);
        if has_changed {
            tracing::info!(is_cut_off, "contact with the leader or a majority was lost or restored");
        }
    }

    /// The applied index. Watch it to be woken by changes.
    pub fn applied(&self) -> watch::Receiver<u64> {
        self.state().applied()
    }

    /// Ledger time as this node would stamp it now; only the leader's is used (R7).
    pub fn ledger_time(&self) -> Millis {
        self.inner.time.read().max(self.inspect(Ledger::clock))
    }

    /// The same, without waiting for an entry that is being applied. It is behind after the voters' clocks went back.
    pub fn clock_time(&self) -> Millis {
        self.inner.time.read()
    }

    /// The fatal error, once there is one. The node then reports it and stops.
    pub fn fatal(&self) -> watch::Receiver<Option<Fatal>> {
        self.storage().fatal()
    }

    /// Builds a snapshot now; openraft purges the log below it. A failure costs nothing but the snapshot (R22).
    ///
    /// # Errors
    /// What could not be written or read; the log is kept.
    pub async fn snapshot(&self) -> Result<(), crate::StateError> {
        let snapshot = self.build_snapshot(Purpose::PurgeLog).await?;
        self.state().shared().snapshots.prepare(snapshot);
        // A raft that has stopped needs no snapshot.
        let _ = self.raft().trigger().snapshot().await;
        Ok(())
    }

    pub(crate) async fn build_snapshot(&self, purpose: Purpose) -> Result<Arc<KeptSnapshot>, crate::StateError> {
        let state = self.state().clone();
        let built = tokio::task::spawn_blocking(move || state.build_snapshot(purpose)).await;
        let joined = |error| crate::StateError::Snapshot {
            path: self.storage().path().to_path_buf(),
            reason: format!("building it ended: {error}"),
        };
        built.map_err(joined)?
    }

    /// Serves a stream that a member opened, until it ends. The node has checked the key.
    ///
    /// # Errors
    /// When the stream broke or its peer sent an invalid message.
    pub async fn accept(&self, from: NodeKey, channel: Channel, duplex: Duplex) -> Result<(), TransportError> {
        let mut closing = self.inner.closing.subscribe();
        let server = self.server();
        let served = async {
            match channel {
                Channel::VOTE => server.serve_votes(from.0, duplex).await,
                Channel::APPEND => server.serve_append(from.0, duplex).await,
                Channel::SNAPSHOT => server.serve_snapshot(from.0, duplex).await,
                Channel::FORWARD => forwarded::serve(self, from.0, duplex).await,
                other => Err(broken(format_args!("nobody answers {other}"))),
            }
        };
        tokio::select! {
            _ = closing.wait_for(|closing| *closing) => Ok(()),
            result = served => result,
        }
    }

    /// Stops the group: refuses waiting commands, stops raft, and flushes the state. Call `Storage::close` afterwards.
    pub async fn shutdown(&self) {
        self.inner.closing.send_replace(true);
        let mut tasks = std::mem::take(&mut *self.tasks());
        while tasks.join_next().await.is_some() {}
        if let Err(error) = self.raft().shutdown().await {
            tracing::warn!(%error, "raft did not end cleanly");
        }
        self.wait_released().await;
        let state = self.state().clone();
        let flushed = tokio::task::spawn_blocking(move || state.flush()).await;
        if !matches!(flushed, Ok(Ok(()))) {
            tracing::warn!(?flushed, "the state is not flushed, the next start replays more of the log");
        }
    }

    /// Waits until openraft's workers have dropped the state. Replication to a silent follower can keep the log open longer.
    async fn wait_released(&self) {
        for _ in 0..RELEASE_LOOKS {
            if self.state().is_last_handle() {
                return;
            }
            tokio::time::sleep(RELEASE_INTERVAL).await;
        }
        tracing::warn!("the state is still in use after the group has ended");
    }

    fn tasks(&self) -> MutexGuard<'_, JoinSet<()>> {
        self.inner.tasks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The group.
    pub fn group(&self) -> GroupId {
        self.inner.group
    }

    /// The storage that it lives in.
    pub fn storage(&self) -> &Arc<Storage> {
        &self.inner.storage
    }

    pub(crate) fn server(&self) -> &Server {
        &self.inner.server
    }

    pub(crate) fn raft(&self) -> &Raft {
        &self.inner.server.raft
    }

    pub(crate) fn links(&self) -> &Arc<Links> {
        &self.inner.server.links
    }

    pub(crate) fn state(&self) -> &StateStore {
        &self.inner.server.state
    }

    pub(crate) fn router(&self) -> &Router {
        &self.inner.router
    }

    pub(crate) fn proposer(&self) -> &Arc<Proposer> {
        &self.inner.proposer
    }

    pub(crate) fn rounds(&self) -> &Arc<Rounds> {
        &self.inner.rounds
    }

    pub(crate) fn membership_turn(&self) -> &Semaphore {
        &self.inner.membership_turn
    }

    pub(crate) fn admissions(&self) -> &Admissions {
        &self.inner.admissions
    }

    pub(crate) fn time(&self) -> &Arc<LedgerTime> {
        &self.inner.time
    }

    pub(crate) fn recovered(&self) -> bool {
        *self.inner.recovered.borrow()
    }
}

struct OpenedStores {
    log: LogStore,
    state: StateStore,
}

async fn open_stores(
    storage: Arc<Storage>,
    group: GroupId,
    node_key: [u8; 32],
    tuning: &Tuning,
    defect: quorla_ledger::defect::Defect,
) -> Result<OpenedStores, StartError> {
    let cache_bytes_max = tuning.log_cache_bytes_max;
    let path = storage.path().to_path_buf();
    let opening = tokio::task::spawn_blocking(move || {
        let log = LogStore::new(Arc::clone(storage.log()), group, cache_bytes_max);
        let log = log.map_err(StartError::io("read the log in", storage.path()))?;
        let state = StateStore::open(storage.state_options(group, defect))?;
        storage::check_group(&storage, &log, &state)?;
        owner::check(&storage, &state, NodeKey(node_key))?;
        storage.directory().note_started()?;
        Ok(OpenedStores { log, state })
    });
    opening.await.map_err(|error| StartError::io("open", &path)(std::io::Error::other(error)))?
}

async fn start_raft(
    tuning: &Tuning,
    group: GroupId,
    links: &Arc<Links>,
    opened: &OpenedStores,
) -> Result<Raft, StartError> {
    let raft_error = |reason: String| StartError::Raft { reason };
    let config = tuning.openraft_config(group).validate().map_err(|error| raft_error(error.to_string()))?;
    let factory = Factory { links: Arc::clone(links) };
    let raft = Raft::new(links.raft_id, Arc::new(config), factory, opened.log.clone(), opened.state.clone());
    raft.await.map_err(|error| raft_error(error.to_string()))
}
