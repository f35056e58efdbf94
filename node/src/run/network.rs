//! Starts a node's network, and joins the cluster as a ledger member or as a worker node.

use std::{io, sync::Arc};

use quorla_actors::{membership::Group, replica::Replica};
use quorla_consensus::{Admission, Consensus, DataDirectory, FOUNDING_RAFT_ID, Owner, Storage};
use quorla_ledger::ids::{self, StorageId};
use quorla_node_answers::{self, About};
use quorla_node_base::{
    clock::SystemClock,
    config::Config,
    identity::Credentials,
    metrics::Metrics,
    readiness::{Gate, Readiness},
    tasks::Tasks,
};
use quorla_node_data::{
    backup::Vault,
    encryption::Encryption,
    files::{self, Files},
};
use quorla_node_http::{self, ConsoleGate, HttpServer, front::Front, gateway::NodeGateway};
use quorla_node_network::{
    endpoint::{Endpoint, NodeStream, Routes},
    gossip::{Member, MemberList},
    inspection::Inspection,
    link::ClusterLink,
    peers::PeerBook,
    remote::RemoteLedger,
    replica::{ConsensusReplica, LeaderTerms, admit_wanted},
    source::Source,
    transport::QuicTransport,
    trust::{JobTokens, Trust},
};
use quorla_platform::transport::{Channel, Peer};
use quorla_processes::users::DefaultUser;

use super::{
    GROUP, Listening, NodeError, StartOptions, blocking, cluster_of, join,
    open::{self, OpenedDirectory},
    parts,
};

/// The parts that connect the node to others. They start before its storage.
pub(super) struct Network {
    pub(super) credentials: Credentials,
    pub(super) encryption: Encryption,
    pub(super) own: Member,
    pub(super) endpoint: Endpoint,
    pub(super) transport: QuicTransport,
    pub(super) member_list: MemberList,
    pub(super) link: ClusterLink,
    pub(super) http: HttpServer,
    /// The port of `metrics.bind`.
    monitoring: Option<HttpServer>,
    pub(super) gateway: NodeGateway,
    /// Opened with the client plane.
    pub(super) front: Front,
    pub(super) metrics: Metrics,
    pub(super) readiness: Readiness,
    /// Set if spans are sent.
    pub(super) tracer: Option<quorla_traces::Tracer>,
    /// See [`LeaderTerms`].
    pub(super) may_begin: tokio::sync::watch::Sender<bool>,
    spread: Option<String>,
}

/// The role with which a node has joined.
pub(super) enum JoinedAs {
    /// It holds the ledger.
    Member(Arc<Storage>, Consensus),
    /// It only runs jobs. A later storage would use this directory.
    Worker(DataDirectory),
}

impl Network {
    pub(super) async fn start(
        config: &Config,
        credentials: Credentials,
        encryption: Encryption,
        options: &StartOptions,
    ) -> Result<Self, NodeError> {
        let routes = Arc::new(Routes::default());
        let endpoint = Endpoint::bind(parts::endpoint_settings(config, credentials.clone()), routes)?;
        let readiness = options.readiness.clone();
        let metrics = Metrics::install()?;
        let front = Front::default();
        let operators = parts::operators(config, metrics.clone(), readiness.clone());
        let gateway = parts::gateway(config, front.clone());
        let gate = ConsoleGate::new(gateway.clone(), credentials.own.key, config.node.name.clone());
        let monitoring = match config.metrics.bind {
            Some(bind) => {
                Some(HttpServer::start_plain(bind, quorla_node_http::monitoring_routes(&operators, &gateway)).await?)
            }
            None => None,
        };
        let api = quorla_node_http::cors::allow(
            quorla_node_http::routes(operators, gateway, quorla_node_answers::nouns),
            &config.http.origins,
        );
        let job_urls = quorla_node_http::job_url::router(front.clone(), quorla_node_http::job_url::API_STREAMS_MAX);
        let answers = api.merge(job_urls).merge((options.console)(config, gate));
        let http = HttpServer::start(&parts::http_settings(config), answers).await?;
        let book = PeerBook::beside(&config.node.data_dir);
        let member_list =
            MemberList::start(parts::gossip_settings(config, &endpoint, book.clone())?, endpoint.clone()).await?;
        let own = member_list.own().clone();
        let about = Inspection {
            lends_its_user: config.resources.run_as_default == DefaultUser::Own,
            name: own.name.clone(),
            version: own.version.clone(),
            http_address: Some(http.local_addr().to_string()),
            ..Inspection::default()
        };
        let link = ClusterLink::start(endpoint.clone(), about).await?;
        let transport = QuicTransport::new(endpoint.clone(), book);
        let gateway = NodeGateway::bind(&config.gateway, &own.address)?;
        link.tell_of(gateway.clone());
        Ok(Self {
            credentials,
            encryption,
            own,
            endpoint,
            transport,
            member_list,
            link,
            http,
            monitoring,
            gateway,
            front,
            metrics,
            readiness,
            tracer: Self::tracer(config),
            may_begin: tokio::sync::watch::Sender::new(config.backup.target.is_none()),
            spread: config.cluster.spread.clone(),
        })
    }

    pub(super) fn leader_terms(&self) -> LeaderTerms {
        LeaderTerms { spread: self.spread.clone(), may_begin: self.may_begin.subscribe() }
    }

    pub(super) fn listening(&self) -> Listening {
        Listening {
            name: self.own.name.clone(),
            quic: self.own.address.clone(),
            http: self.http.local_addr().to_string(),
            gateway: self.gateway.url(),
        }
    }

    /// Creates the tokens with which jobs on this node reach the cluster.
    pub(super) fn job_tokens(&self, config: &Config) -> Result<JobTokens, NodeError> {
        let endpoint = self.endpoint.clone();
        let is_https = config.http.files.is_some();
        let quic = endpoint.local_addr()?;
        Ok(JobTokens::new(endpoint, quic, self.http.local_addr(), is_https).with_gateway(self.gateway.url_for_jobs()))
    }

    /// What serves the sandboxes that have a list of hosts.
    pub(super) fn for_sandboxes(&self, config: &Config) -> quorla_actors::kind::process::NetworkParts {
        quorla_actors::kind::process::NetworkParts {
            proxy: quorla_proxy::Proxy::new(config.proxy.clone()),
            cluster: self.http.for_sandboxes(),
            running: self.link.networks().clone(),
        }
    }

    pub(super) fn about(&self, config: &Config) -> About {
        About {
            lends_its_user: config.resources.run_as_default == DefaultUser::Own,
            cluster_id: self.credentials.own.cluster.to_string(),
            cluster_name: config.cluster.name.clone(),
            key: self.own.key,
            node: self.own.name.clone(),
            address: self.own.address.clone(),
            token_addresses: config.cluster.token_addresses.clone(),
            http_address: self.http.local_addr().to_string(),
            http_url: self.http_url(config),
            lease: config.lease.ttl + config.lease.skew,
            notify: config.notify.clone(),
            tracer: self.tracer.clone(),
            trace_url: config.traces.view_url.clone(),
        }
    }

    fn http_url(&self, config: &Config) -> String {
        let scheme = if config.http.files.is_some() { "https" } else { "http" };
        let bound = self.http.local_addr();
        match self.own.address.rsplit_once(':').filter(|_| bound.ip().is_unspecified()) {
            Some((host, _)) => format!("{scheme}://{host}:{}", bound.port()),
            None => format!("{scheme}://{bound}"),
        }
    }

    /// Opens the store of file sets.
    pub(super) async fn files(&self, config: &Config, source: &Source, trust: &Trust) -> Result<Files, NodeError> {
        let cluster = self.credentials.own.cluster;
        let own = Peer { raft_id: 0, node_key: self.own.key.0, address: self.own.address.clone() };
        let source = source.clone();
        let trust = trust.clone();
        let transport = self.transport.clone();
        let config = config.clone();
        let sealer = self.encryption.keys().own().clone();
        let open = move || {
            let open_bucket =
                |target: &String| Vault::open(&format!("{}/{cluster}", target.trim_end_matches('/')), None);
            let vault = config.files.target.as_ref().map(open_bucket).transpose().map_err(io::Error::other)?;
            let bucket = vault.map(Vault::into_store);
            files::open(&config, files::FileStoreParts { own, source, trust, transport, bucket, sealer })
        };
        let opened = tokio::task::spawn_blocking(open).await;
        opened.expect("opening a directory does not panic").map_err(|source| NodeError::Files { source })
    }

    /// Joins the cluster with the storage that was found, or without one. A storage whose state can't be used is set
    /// aside, and the node comes back as a new incarnation, as with a log that can't be opened (R1).
    pub(super) async fn join(
        &self,
        config: &Config,
        found: OpenedDirectory,
        may_found: bool,
        gate: &Gate,
    ) -> Result<JoinedAs, NodeError> {
        let storage = match self.storage(config, found, may_found, gate).await? {
            Ok(storage) => storage,
            Err(directory) => return Ok(JoinedAs::Worker(directory)),
        };
        match self.join_group(config, Arc::clone(&storage)).await {
            Err(NodeError::Consensus(error)) if error.refuses_directory() => {
                drop(storage);
                let path = config.node.data_dir.clone();
                let keys = self.encryption.keys().clone();
                let directory = blocking(move || open::replace_directory(&path, &keys, &error)).await?;
                match self.storage(config, OpenedDirectory::Replaced(directory), false, gate).await? {
                    Ok(storage) => Ok(JoinedAs::Member(Arc::clone(&storage), self.join_group(config, storage).await?)),
                    Err(directory) => Ok(JoinedAs::Worker(directory)),
                }
            }
            joined => Ok(JoinedAs::Member(storage, joined?)),
        }
    }

    /// Returns this node's storage (existing, founding or newly admitted), or only the directory if no further member
    /// is needed.
    async fn storage(
        &self,
        config: &Config,
        found: OpenedDirectory,
        may_found: bool,
        gate: &Gate,
    ) -> Result<Result<Arc<Storage>, DataDirectory>, NodeError> {
        let hint = if matches!(found, OpenedDirectory::Replaced(_)) {
            format!("; {}", open::WAS_ALONE)
        } else {
            String::new()
        };
        let directory = match found {
            OpenedDirectory::Storage(storage) => return Ok(Ok(storage)),
            OpenedDirectory::Unknown(directory) if may_found => {
                let cluster = cluster_of(&self.credentials);
                let owner = self.owner();
                return Ok(Ok(blocking(move || open::found(directory, cluster, owner)).await?));
            }
            OpenedDirectory::Doubtful(doubtful) => return self.in_place_of(doubtful, config, gate).await,
            OpenedDirectory::Unknown(directory) | OpenedDirectory::Replaced(directory) => directory,
        };
        if self.credentials.own.pool_token.is_some() {
            return Ok(Err(directory));
        }
        let storage = open::draw();
        let tell = |reason: &str| gate.close(format!("asks to be admitted: {reason}{hint}"));
        match join::ask(self, &config.cluster.seeds, storage, tell).await {
            Some(admission) => Ok(Ok(self.adopt(directory, storage, admission).await?)),
            None => Ok(Err(directory)),
        }
    }

    /// Initializes a directory as the admitted storage.
    pub(super) async fn adopt(
        &self,
        directory: DataDirectory,
        storage: StorageId,
        admission: Admission,
    ) -> Result<Arc<Storage>, NodeError> {
        let identity = admission.identity(storage);
        let owner = self.owner();
        Ok(blocking(move || open::adopt(directory, identity, owner)).await?)
    }

    /// This node, as the owner of its data directory.
    pub(super) fn owner(&self) -> Owner {
        Owner { key: ids::NodeKey(self.own.key.0), name: self.own.name.clone() }
    }

    /// The ledger as this node reaches it, for itself and for its actors.
    pub(super) fn source(&self, joined: &JoinedAs) -> (Source, Arc<dyn Replica>, Arc<dyn Group>) {
        if let JoinedAs::Member(_, consensus) = joined {
            let transport = Arc::new(self.transport.clone());
            let clock = Arc::new(SystemClock);
            let terms = self.leader_terms();
            let replica = Arc::new(ConsensusReplica::on_terms(consensus.clone(), transport, clock, terms));
            return (Source::Here(consensus.clone()), Arc::clone(&replica) as _, replica);
        }
        let link = self.link.clone();
        let remote =
            RemoteLedger::new(self.transport.clone(), self.member_list.clone(), GROUP, move || link.describe());
        (Source::There(remote.clone()), Arc::new(remote.clone()), Arc::new(remote))
    }

    /// Closes everything that it opened.
    pub(super) async fn stop(&self) {
        self.member_list.stop().await;
        self.link.stop().await;
        self.http.stop().await;
        if let Some(monitoring) = &self.monitoring {
            monitoring.stop().await;
        }
        self.endpoint.close().await;
    }

    /// The tracer of this node, if it has a collector.
    fn tracer(config: &Config) -> Option<quorla_traces::Tracer> {
        let mut collector = config.traces.collector.clone()?;
        for (name, value) in [
            ("service.version", env!("CARGO_PKG_VERSION")),
            ("service.instance.id", config.node.name.as_str()),
            ("quorla.cluster.name", config.cluster.name.as_str()),
        ] {
            collector.resource.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        }
        Some(quorla_traces::Tracer::new(config.traces.sampler, collector, || SystemClock.wall_ns()))
    }

    /// Starts the Raft group in this storage, and founds the cluster if that is still pending.
    pub(super) async fn join_group(&self, config: &Config, storage: Arc<Storage>) -> Result<Consensus, NodeError> {
        let settings = parts::group_settings(config, Arc::clone(&storage), &self.own);
        let transport = Arc::new(self.transport.clone());
        let consensus = Consensus::start(settings, transport, Arc::new(SystemClock)).await?;
        self.member_list.gossip().await?;
        admit_wanted(&consensus, self.spread.clone());
        let taker = consensus.clone();
        let runtime = tokio::runtime::Handle::current();
        let streams = Tasks::default();
        self.endpoint.routes().to_consensus(move |stream| {
            let consensus = taker.clone();
            let NodeStream { from, channel, duplex, .. } = stream;
            // R89: a node of a pool is never admitted, so it gets neither the ledger nor a wrapping key.
            if from.pool_token.is_some() {
                return tracing::warn!(peer = %from.name, %channel, "a node of a pool has no part in consensus");
            }
            let served = async move {
                if let Err(error) = consensus.accept(ids::NodeKey(from.key.0), channel, duplex).await {
                    tracing::debug!(peer = %from.name, %channel, %error, "a peer's stream ended");
                }
            };
            // Votes stay on the control thread, where they arrive; everything else moves to the node's main runtime.
            match channel {
                Channel::VOTE => drop(streams.spawn_for_request(served)),
                _ => drop(streams.spawn_for_request_on(served, &runtime)),
            }
        });
        let founding = storage.identity().raft_id == FOUNDING_RAFT_ID;
        if founding {
            self.found_once(config, &consensus, &storage).await?;
        }
        Ok(consensus)
    }
}
