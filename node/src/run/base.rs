//! The parts that every running node has, and those that are added when it holds the ledger.

use std::{sync::Arc, time::Duration};

use quorla_actors::{
    leader_tasks::{LeaderTask, LeaderTasks},
    root::Door,
};
use quorla_consensus::{Consensus, Fatal, ReadLevel, Storage};
use quorla_ledger::ids;
use quorla_node_answers::{
    Attempts, HttpBackend, RequestRouter, RouterParts,
    session::{ClientConversation, RelayedConversation},
};
use quorla_node_base::{
    config::Config,
    identity::{KeyId, PeerCertificate},
    metrics::QueueTotals,
    readiness::Gate,
    tasks::Tasks,
};
use quorla_node_data::{
    backup::{Schedule, TakeoverWatch},
    files::{BucketSealing, FileExpiry, warn_of_backlog},
    guard::{SubmitGate, give_up_leadership},
};
use quorla_node_network::{
    endpoint::{ClientConnection, ClientCredential, NodeStream, RawStream},
    remote::{LedgerServer, RelayingConversation},
    source::Source,
    trust::{RootRotation, Trust},
};
use quorla_platform::transport::Channel;
use tokio::sync::watch;

use super::{
    membership_check::MembershipCheck, network::Network, promises::PromiseCheck, raise, report::StatusReporter,
};

/// The pause before a failed catch-up read is retried.
const CATCH_UP_PAUSE: Duration = Duration::from_millis(250);
/// How long a stopping node waits for the collector of spans.
const FLUSH_MAX: Duration = Duration::from_secs(2);

/// The parts that every running node has.
pub(super) struct NodeCore {
    pub(super) config: Config,
    pub(super) network: Network,
    pub(super) source: Source,
    /// `None` on a worker node.
    pub(super) holding: watch::Sender<Option<LocalLedger>>,
    /// Held while a storage is being started. A stopping node takes it and never releases it.
    pub(super) turn: tokio::sync::Mutex<()>,
    /// Open while the node serves clients.
    pub(super) service: Gate,
    pub(super) tasks: Tasks,
    leader_tasks: LeaderTasks,
    /// Open while the node reaches the ledger.
    gate: Gate,
    room: SubmitGate,
    pub(super) trust: Trust,
    pub(super) attempts: Attempts,
}

/// The ledger replica on this node, and the router that answers clients from it.
#[derive(Clone)]
pub(super) struct LocalLedger {
    pub(super) storage: Arc<Storage>,
    pub(super) consensus: Consensus,
    pub(super) router: Arc<RequestRouter>,
    is_current: watch::Receiver<bool>,
}

impl NodeCore {
    pub(super) fn new(
        config: Config,
        network: Network,
        source: Source,
        attempts: Attempts,
        trust: Trust,
        leader_tasks: LeaderTasks,
        (gate, service): (Gate, Gate),
    ) -> Self {
        Self {
            config,
            network,
            source,
            holding: watch::Sender::default(),
            turn: tokio::sync::Mutex::default(),
            service,
            tasks: Tasks::default(),
            leader_tasks,
            gate,
            room: SubmitGate::default(),
            trust,
            attempts,
        }
    }

    /// Starts the parts that need a local ledger. The result becomes true once that has caught up: a new replica starts
    /// empty, and an existing one starts stale.
    pub(super) fn start_ledger_parts(&self, storage: Arc<Storage>, consensus: Consensus) -> watch::Receiver<bool> {
        let Self { network, room, trust, attempts, .. } = self;
        let parts = RouterParts {
            consensus: consensus.clone(),
            members: network.member_list.members(),
            link: network.link.clone(),
            attempts: attempts.clone(),
            room: room.clone(),
            trust: trust.clone(),
            about: network.about(&self.config),
        };
        let router = RequestRouter::new(parts, &self.config);
        self.tasks.supervise("client wake-ups", router.clone().follow());
        router.leader_tasks().into_iter().for_each(|task| self.run_while_leading(task));
        self.run_while_leading(Arc::new(RootRotation { trust: trust.clone(), consensus: consensus.clone() }));
        self.run_while_leading(Arc::new(FileExpiry(attempts.files.clone())));
        self.run_while_leading(Arc::new(BucketSealing(attempts.files.clone())));
        let files_bytes = attempts.files.settings().files_bytes;
        self.run_while_leading(Arc::new(PromiseCheck::new(&self.config, files_bytes, consensus.clone())));
        if let Some(schedule) = Schedule::configured(&self.config, &consensus, &attempts.files, &network.readiness) {
            self.run_while_leading(Arc::new(schedule));
        }
        self.tasks.supervise("refused webhooks", router.clone().count_refused_hooks());
        self.tasks.supervise("leadership handover", give_up_leadership(consensus.clone()));
        self.tasks.supervise("membership check", MembershipCheck::new(self, consensus.clone()).watch());
        if let Some(lookout) =
            TakeoverWatch::configured(&self.config.backup, &consensus, &network.may_begin, &network.readiness)
        {
            self.tasks.supervise("takeover lookout", lookout.run());
        }
        let raising = raise::run(consensus.clone(), network.member_list.members(), network.own.key);
        self.tasks.supervise_finite("raise of the ledger", raising);
        let (caught_up, is_current) = watch::channel(false);
        self.tasks.supervise_finite("ledger catch-up", catch_up(consensus.clone(), caught_up));
        self.holding.send_replace(Some(LocalLedger { storage, consensus, router, is_current: is_current.clone() }));
        is_current
    }

    /// The actors start and stop the task with the term. If it panics or returns, the node stops.
    fn run_while_leading(&self, task: Arc<dyn LeaderTask>) {
        self.tasks.supervise(task.name(), self.leader_tasks.add(task));
    }

    /// Resolves with the storage's fatal error, if one occurs.
    pub(super) async fn fatal(&self) -> Fatal {
        let mut holding = self.holding.subscribe();
        let storage = match holding.wait_for(Option::is_some).await {
            Ok(holding) => holding.as_ref().map(|holding| Arc::clone(&holding.storage)),
            Err(_) => None,
        };
        if let Some(storage) = storage
            && let Ok(fatal) = storage.fatal().wait_for(Option::is_some).await
            && let Some(fatal) = fatal.clone()
        {
            return fatal;
        }
        std::future::pending().await
    }

    /// Sends the buffered spans, for at most [`FLUSH_MAX`].
    pub(super) async fn flush_spans(&self) {
        if let Some(tracer) = &self.network.tracer
            && tokio::time::timeout(FLUSH_MAX, tracer.flushed()).await.is_err()
        {
            tracing::warn!("the node stops with spans that are not sent");
        }
    }

    /// Opens the node to its peers and to clients.
    pub(super) fn serve(&self, door: &Door) {
        self.serve_nodes(door.clone());
        self.serve_clients(door);
        self.serve_forwarded_hooks();
        self.start_gateway();
        if let Some(tracer) = self.network.tracer.clone() {
            self.tasks.supervise("collector", tracer.send());
        }
        let holding = self.holding.subscribe();
        let router = move || holding.borrow().as_ref().map(|holding| holding.router.clone());
        self.network.front.serve_files(self.attempts.files.clone());
        self.tasks.supervise("file sets", self.attempts.files.clone().run());
        let backlog = warn_of_backlog(self.attempts.files.clone(), self.network.readiness.clone());
        self.tasks.supervise("warning of missing file sets", backlog);
        let transport = self.network.transport.clone();
        self.network.front.open(HttpBackend::new(self.source.clone(), self.trust.clone(), transport, router));
        if let Source::There(remote) = &self.source {
            self.tasks.supervise("remote ledger", remote.clone().keep());
        }
        let source = self.source.clone();
        self.network.metrics.show_queues(move || source.inspect(QueueTotals::of_ledger));
        let report = StatusReporter {
            source: self.source.clone(),
            members: self.network.member_list.members(),
            gate: self.gate.clone(),
            room: self.room.clone(),
            readiness: self.network.readiness.clone(),
            key: ids::NodeKey(self.network.own.key.0),
        };
        self.tasks.supervise("status report", report.run());
        self.tasks.supervise("trust", self.trust.clone().keep());
        self.service.open();
    }

    fn serve_nodes(&self, agents: Door) {
        let Attempts { output, files, terminals, .. } = self.attempts.clone();
        let trust = self.trust.clone();
        let tasks = self.tasks.clone();
        let holding = self.holding.subscribe();
        let source = self.source.clone();
        let member_list = self.network.member_list.clone();
        let followers = self.network.link.followers().clone();
        self.network.endpoint.routes().to_framed(move |NodeStream { from, channel, duplex, .. }| match channel {
            Channel::OUTPUT => {
                tasks.spawn_for_request(if_confirmed(trust.clone(), from.key, output.clone().serve(duplex)));
            }
            Channel::FILES => {
                let serve = if_confirmed(trust.clone(), from.key, files.clone().serve(duplex));
                tasks.spawn_for_request(tasks.until_stopped(serve));
            }
            // Only nodes with the ledger check who may type, so streams from other nodes are dropped.
            Channel::TERMINAL if source.is_member(&from.key) => {
                let terminals = Arc::clone(&terminals);
                tasks.spawn_for_request(async move { terminals.serve(duplex).await });
            }
            Channel::TERMINAL => {}
            Channel::TRUST => drop(tasks.spawn_for_request(trust.clone().serve(PeerCertificate::clone(&from), duplex))),
            // A worker node drops the stream, and the peer asks another node.
            Channel::WORKER => {
                if let Some(LocalLedger { consensus, router, is_current, .. }) = holding.borrow().clone() {
                    let server = LedgerServer {
                        consensus,
                        closing: router.closing(),
                        member_list: member_list.clone(),
                        is_current,
                        followers: followers.clone(),
                    };
                    tasks.spawn_for_request(server.serve(PeerCertificate::clone(&from), duplex));
                }
            }
            _ => agents.accept(ids::NodeKey(from.key.0), duplex),
        });
    }

    fn serve_forwarded_hooks(&self) {
        let tasks = self.tasks.clone();
        let holding = self.holding.subscribe();
        self.network.endpoint.routes().to_hooks(move |stream| {
            let Some(LocalLedger { router, .. }) = holding.borrow().clone() else { return };
            tasks
                .spawn_for_request(quorla_node_network::remote::hook::serve(stream, |request| router.deliver(request)));
        });
    }

    fn serve_clients(&self, door: &Door) {
        let trust = self.trust.clone();
        self.network.endpoint.routes().to_entrants(move |entrant| {
            let trust = trust.clone();
            Box::pin(async move { trust.let_in(entrant).await })
        });
        let clients = door.clone();
        let source = self.source.clone();
        let holding = self.holding.subscribe();
        let trust = self.trust.clone();
        let tasks = self.tasks.clone();
        self.network.endpoint.routes().to_clients(move |connection: ClientConnection| {
            // The endpoint itself closes the connections of revoked keys.
            if !matches!(connection.peer().shown, ClientCredential::Certificate(_)) {
                let trust = trust.clone();
                let peer = connection.peer().clone();
                tasks.spawn_for_request(connection.close_when(async move { trust.shuts_out(&peer).await }));
            }
            let opened = match (holding.borrow().clone(), &source) {
                // The node may have its own replica that has not caught up yet.
                (_, Source::There(remote)) if remote.held().is_none() => {
                    clients.open_session(Box::new(RelayingConversation::new(remote.clone(), connection)))
                }
                (Some(LocalLedger { router, .. }), _) => {
                    clients.open_session(Box::new(ClientConversation::new(router, connection)))
                }
                // The ledger is on this node, but not ready yet.
                (None, _) => return,
            };
            if let Err(error) = opened {
                tracing::warn!(%error, "a client is turned away");
            }
        });
        let clients = door.clone();
        let tasks = self.tasks.clone();
        let holding = self.holding.subscribe();
        self.network.endpoint.routes().to_relayed(move |stream: RawStream| {
            let Some(LocalLedger { router, .. }) = holding.borrow().clone() else { return };
            let clients = clients.clone();
            tasks.spawn_for_request(async move {
                if let Some(conversation) = RelayedConversation::begin(router, stream).await
                    && let Err(error) = clients.open_session(Box::new(conversation))
                {
                    tracing::warn!(%error, "a client that was passed on is turned away");
                }
            });
        });
    }
}

/// R115: a node that has just started may not know that the other one was removed.
async fn if_confirmed(trust: Trust, node: KeyId, serve: impl Future) {
    if trust.confirm_node(node).await {
        serve.await;
    }
}

/// Sets `caught_up` once the local ledger has everything that was committed before this call.
async fn catch_up(consensus: Consensus, caught_up: watch::Sender<bool>) {
    while let Err(error) = consensus.read(ReadLevel::Linearizable).await {
        tracing::debug!(%error, "the ledger here is not up to date yet");
        tokio::time::sleep(CATCH_UP_PAUSE).await;
    }
    caught_up.send_replace(true);
}
