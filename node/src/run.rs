//! Starts the parts of a node in dependency order, and stops them in reverse.
//!
//! Start: identity, the lock on the data directory and its log, endpoint, HTTP (alive, not ready), gossip, storage
//! (existing, founded, or admitted by a member), consensus, actors, client plane. Stop: refuse clients, drain attempts,
//! hand leadership over, flush, close; each step has a timeout. If the Raft group needs no further member, the node
//! starts without a storage, and becomes a member when that changes: see `base` and `become_member`.

mod base;
mod become_member;
mod doubtful;
mod error;
mod founding;
mod join;
mod light;
mod membership_check;
mod network;
mod notices;
mod open;
mod partition;
mod parts;
mod promises;
mod raise;
mod report;
mod services;
mod stop;
mod watching;

use std::{cell::OnceCell, sync::Arc};

use futures::future::BoxFuture;
use quorla_actors::{
    kind::{Kind as _, process::Processes},
    root::Actors,
};
use quorla_consensus::{GroupId, Owner, foreign::refuse_foreign};
use quorla_ledger::ids;
use quorla_node_answers::Attempts;
use quorla_node_base::{
    config::Config,
    directories::{self, PrivateKey},
    identity::{Credentials, Custody},
    readiness::{Gate, Readiness, STOPPING},
    tasks,
};
use quorla_node_data::{
    attempt_files::Workspaces,
    attempt_images::Unpacker,
    encryption::Encryption,
    files::KeepsFiles,
    guard::Guard,
    output::{Output, saver::Saver},
    workspace_copies::WorkspaceCopies,
};
use quorla_node_http::ConsoleGate;
use quorla_node_network::terminal::AllTerminals;
use quorla_processes::agent::{Abilities, ProcessAgent, WardenCommand};
use quorla_sealing::NodeKeys;

use crate::devices;

pub use doubtful::{Misplaced, accept_copy, misplaced};
pub use error::NodeError;
pub use light::{Leases, LightNode};
pub use stop::StopWay;

use base::{LocalLedger, NodeCore};
use network::{JoinedAs, Network};
use open::OpenedDirectory;

/// The only Raft group.
const GROUP: GroupId = GroupId(0);

/// What a node needs to start, in addition to its configuration.
#[derive(Clone, Debug)]
pub struct StartOptions {
    /// How the node runs its warden.
    pub warden: WardenCommand,
    /// Makes the routes of the console and of MCP, which the HTTP port serves beside the API.
    pub console: fn(&Config, ConsoleGate) -> axum::Router,
    /// Where the node says why it is not ready, also while it starts.
    pub readiness: Readiness,
}

/// Where a node listens, with the ports that the system chose.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listening {
    /// The node's name.
    pub name: String,
    /// Address of the QUIC endpoint, as others use it.
    pub quic: String,
    /// Address of the HTTP server.
    pub http: String,
    /// URL of the gateway, if its port was open at the start.
    pub gateway: Option<String>,
}

/// A running node. It stops by [`Node::stop`] only.
pub struct Node {
    listening: Listening,
    base: Arc<NodeCore>,
    actors: Actors,
    processes: Arc<ProcessAgent>,
    saver: Arc<Saver>,
    copies: Arc<WorkspaceCopies>,
}

impl Node {
    /// Starts a node; returns once it is a member of its cluster and serves, or is about to.
    ///
    /// # Errors
    /// The first step that failed.
    pub fn start(config: Config, options: StartOptions) -> BoxFuture<'static, Result<Self, NodeError>> {
        // Boxed, or all tasks of a node would be compiled in the caller's crate, which is optimised for size.
        Box::pin(Self::start_parts(config, options))
    }

    async fn start_parts(config: Config, options: StartOptions) -> Result<Self, NodeError> {
        let credentials = Credentials::load(&config.transport.files)?;
        let encryption = Encryption::open(&config, credentials.own.pool_token.is_some()).await?;
        refuse_foreign(&config.node.data_dir)?;
        directories::claim_keys(&config, PrivateKey::Kept)?;
        let work_dir = directories::claim_work(&config)?;
        // Lock before any peer hears of this node: a second process on the same directory must not use its identity.
        let (found, guard) = open_directory(&config, &credentials, encryption.keys().clone()).await?;
        encryption.remove_unreadable().await?;
        let network = Network::start(&config, credentials, encryption, &options).await?;
        let listening = network.listening();
        let gates = (network.readiness.require("consensus"), network.readiness.require("service"));
        let joined = join_cluster(&network, &config, found, &gates.0).await?;
        devices::make_device_files(&config.resources.counted_resources).await;
        let processes = parts::process_agent(&config, &network.own, work_dir, options.warden).await?;
        let (source, replica, group) = network.source(&joined);
        network.encryption.follow_ledger(&source).await?;
        let store = parts::output_store(&config, network.encryption.keys().own().clone()).await?;
        let jobs = network.job_tokens(&config)?;
        let trust = network.trust(&config, &source, jobs.clone());
        let files = network.files(&config, &source, &trust).await?;
        let group = Arc::new(KeepsFiles { group, files: files.clone() });
        let gpus = devices::gpus_for_jobs(&config.resources.counted_resources);
        let caches = parts::caches(&config, &processes)?;
        devices::warn_of_hidden(&config.resources.counted_resources, &gpus);
        let workspaces = Arc::new(Workspaces::new(files.clone(), &config, store.sealer().clone()));
        let copies = workspaces.copies();
        let images = parts::images(&processes)?;
        let unpacker = Arc::new(Unpacker::new(Arc::clone(&workspaces), Arc::clone(&images), &config));
        let kind = Processes::new(
            Arc::clone(&processes),
            Arc::clone(&store),
            Arc::new(jobs),
            Arc::new(trust.clone()),
            workspaces,
            unpacker,
        )
        .with_gpus(gpus)
        .with_stalls(network.link.stalls().clone())
        .with_network(network.for_sandboxes(&config))
        .with_caches(caches.clone());
        let terminals =
            Arc::new(AllTerminals::new(network.own.key, GROUP.0, kind.terminals(), network.transport.clone()));
        let ground = network.ground(replica, group, kind);
        let settings = parts::settings_with(&processes, &config, &network.credentials, guard.level());
        let actors =
            Actors::start(settings, ground).await.map_err(|error| NodeError::Actors { reason: error.to_string() })?;
        network.link.search_in(Arc::clone(&store), trust.watch_caught_up());
        let output = Output::new(network.own.key, GROUP.0, Arc::clone(&store), network.transport.clone());
        let hosts = Arc::new(quorla_node_answers::WorkerHosts::new(GROUP.0, network.transport.clone()));
        let saver = Arc::new(Saver::new(Arc::clone(&store), files.clone(), source.clone(), &config));
        let attempts = Attempts { output, files, terminals, workers: actors.workers(), hosts };
        let base = Arc::new(NodeCore::new(config, network, source, attempts, trust, actors.leader_tasks(), gates));
        match joined {
            JoinedAs::Member(storage, consensus) => drop(base.start_ledger_parts(storage, consensus)),
            JoinedAs::Worker(directory) => become_member::begin(&base, directory),
        }
        base.serve(&actors.door());
        base.watch(guard, store, &processes, caches, images, Arc::clone(&copies));
        base.tasks.supervise("output saver", Arc::clone(&saver).run());
        tracing::info!(name = %listening.name, quic = %listening.quic, http = %listening.http, "the node is up");
        Ok(Self { listening, base, actors, processes, saver, copies })
    }

    /// Where it listens.
    pub const fn listening(&self) -> &Listening {
        &self.listening
    }

    /// The limits that it can enforce on jobs.
    pub fn abilities(&self) -> &Abilities {
        self.processes.abilities()
    }

    /// Resolves when the node has failed; the caller must then stop it.
    pub async fn failed(&mut self) -> NodeError {
        tokio::select! {
            // Tasks come last, because they also end as a consequence of the other failures.
            biased;
            fatal = self.base.fatal() => NodeError::Fatal(fatal),
            address = self.base.network.member_list.duplicate() => self.base.network.yield_to(address, &self.base.config),
            error = self.base.network.encryption.failed() => error.into(),
            () = self.processes.gone() => NodeError::WardenIsGone,
            refusal = self.actors.refusal() => NodeError::Refused(Box::new(refusal.to_error("register the node"))),
            () = self.actors.ended() => NodeError::Actors { reason: "the root actor ended".to_owned() },
            failure = tasks::first_failure() => failure.into(),
        }
    }

    /// Stops in order: refuses clients, drains attempts, hands leadership over, flushes, closes.
    pub async fn stop(self, way: StopWay) {
        let Self { base, actors, processes, saver, copies, .. } = self;
        // A separate gate, because the gate of the consensus keeps reopening while the node drains.
        base.service.close(STOPPING);
        // Waits for a storage that is being started, and prevents any later one.
        let _turn = base.turn.lock().await;
        let holding = base.holding.borrow().clone();
        base.network.front.close();
        if let Some(LocalLedger { router, .. }) = &holding {
            router.close();
        }
        match way {
            StopWay::Alone | StopWay::AloneWithin(_) => {
                actors.stop(way.drain()).await;
                saver.flush().await;
                if let Some(LocalLedger { consensus, .. }) = &holding {
                    stop::hand_over(consensus).await;
                }
            }
            StopWay::WithCluster => actors.stop(way.drain()).await,
        }
        base.network.gateway.stop().await;
        base.flush_spans().await;
        base.tasks.stop();
        if let Some(LocalLedger { storage, consensus, .. }) = holding {
            consensus.shutdown().await;
            // A panic in it was already reported; the process ends either way.
            let _ = tokio::task::spawn_blocking(move || storage.close()).await;
        }
        base.network.stop().await;
        base.tasks.wait().await;
        copies.trim_to_limit().await;
        if let Some(processes) = Arc::into_inner(processes) {
            processes.stop().await;
        }
        tracing::info!("the node has stopped");
    }
}

/// Joins the cluster, unless another process has this node's key, or this node lacks the cluster's.
async fn join_cluster(
    network: &Network,
    config: &Config,
    found: OpenedDirectory,
    gate: &Gate,
) -> Result<JoinedAs, NodeError> {
    // A cluster is founded only once, by the node that was set up for it (R25).
    let may_found = Custody::beside(&config.transport.files).is_to_found()?;
    if let Some(address) = network.member_list.look_for_duplicate().await {
        return Err(network.yield_to(address, config));
    }
    tokio::select! {
        joined = network.join(config, found, may_found, gate) => joined,
        address = network.member_list.duplicate() => Err(network.yield_to(address, config)),
        error = network.encryption.failed() => Err(error.into()),
        failure = tasks::first_failure() => Err(failure.into()),
    }
}

fn cluster_of(credentials: &Credentials) -> ids::ClusterId {
    ids::ClusterId(credentials.own.cluster.0)
}

/// Locks the directory, runs the disk guard once, and only then opens the databases. In this order, the guard can free
/// enough space to open them on a completely full disk.
async fn open_directory(
    config: &Config,
    credentials: &Credentials,
    keys: NodeKeys,
) -> Result<(OpenedDirectory, Guard), NodeError> {
    let path = config.node.data_dir.clone();
    let cluster = cluster_of(credentials);
    let own = Owner { key: ids::NodeKey(credentials.own.key.0), name: config.node.name.clone() };
    let disk = config.disk.clone();
    let open = move || {
        let guard = OnceCell::new();
        let look = || Guard::start(path.clone(), &disk);
        let found = open::open(&path, cluster, &own, &keys, || {
            guard.get_or_init(look);
        })?;
        Ok((found, guard.into_inner().unwrap_or_else(look)))
    };
    Ok(blocking(open).await?)
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, quorla_consensus::StartError> + Send + 'static,
) -> Result<T, quorla_consensus::StartError> {
    tokio::task::spawn_blocking(work).await.expect("opening a directory does not panic")
}
