//! Runs the gateway (`quorla-gateway`) in this node.
//!
//! ```text
//! port       its TCP ports: one for routes, and one on loopback for the jobs of this node
//! directory  its routes and instances, from this node's ledger or from a member
//! cluster    its access to instances, tokens and other nodes
//! peers      what gateways ask each other: the directory, and permits of rates
//! ```

mod cluster;
mod directory;
mod peers;
mod port;

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use quorla_actors::instances::Instances;
use quorla_api::TeamId;
use quorla_gateway::{Gateway, Settings};
use quorla_node_base::{clock::SystemClock, config::GatewayConfig, tasks::Tasks};
use quorla_node_network::{
    endpoint::{Endpoint, RawStream},
    gossip::MemberList,
    inspection::{GatewayReport, GatewayState, InspectedGateway, ReportPart},
    source::Source,
    transport::QuicTransport,
    trust::Trust,
};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::{front::Front, job_url};

use cluster::NodeCluster;
use directory::{Directories, OwnNode};
use peers::GatewayPeers;
use port::Ports;

pub use port::GatewayError;

const TIDY_EVERY: Duration = Duration::from_secs(1);
/// How long open requests may still take when the node stops. Its own instances have finished theirs by then.
const STOP_MAX: Duration = Duration::from_secs(3);

/// The gateway of this node. Clones share it.
#[derive(Clone)]
pub struct NodeGateway {
    ports: Arc<Ports>,
    gateway: Arc<OnceLock<Gateway>>,
    tasks: Tasks,
    /// The listener for routes, and its connections. They end before the other tasks.
    route_tasks: Tasks,
    started_ms: u64,
}

/// The parts of the node that the gateway uses.
pub struct GatewayParts {
    /// Receives the streams of other gateways.
    pub endpoint: Endpoint,
    /// Opens streams to other nodes.
    pub transport: QuicTransport,
    /// The ledger, which has the routes and instances.
    pub source: Source,
    /// Checks tokens.
    pub trust: Trust,
    /// The instances on this node.
    pub instances: Instances,
    /// The live nodes.
    pub member_list: MemberList,
    /// Set if spans are sent.
    pub tracer: Option<quorla_traces::Tracer>,
    /// Answers the requests of the signed URLs of jobs.
    pub front: Front,
}

impl NodeGateway {
    /// Binds the ports. Connections wait until [`Self::start`]. `address` is the one that this node advertises.
    pub fn bind(config: &GatewayConfig, address: &str) -> Result<Self, GatewayError> {
        let ports = Arc::new(Ports::bind(config, address)?);
        Ok(Self {
            ports,
            gateway: Arc::default(),
            tasks: Tasks::default(),
            route_tasks: Tasks::default(),
            started_ms: SystemClock.wall_ms(),
        })
    }

    /// The start of the URLs of routes, if their port is open.
    pub fn url(&self) -> Option<String> {
        self.ports.url()
    }

    /// The start of `QUORLA_GATEWAY_URL`.
    pub fn url_for_jobs(&self) -> &str {
        self.ports.url_for_jobs()
    }

    /// Starts to serve the bound ports.
    pub fn start(&self, config: &GatewayConfig, parts: GatewayParts) {
        let GatewayParts { endpoint, transport, source, trust, instances, member_list, tracer, front } = parts;
        let members = member_list.members();
        let node = endpoint.own().key.0;
        let rates = trust.rates().clone();
        let peers = GatewayPeers::new(transport, source.group().0);
        let settings = Settings {
            node,
            trusted_proxies: config.trusted_proxies.clone(),
            is_behind_tls_proxy: config.is_behind_tls_proxy,
            health_path: config.health_path.clone(),
            keep_alive: config.keep_alive,
            tracer,
        };
        let job_urls = job_url::router(front, job_url::GATEWAY_STREAMS_MAX);
        let cluster =
            NodeCluster { instances: instances.clone(), trust: trust.clone(), peers: peers.clone(), job_urls };
        let gateway = self.gateway.get_or_init(|| Gateway::new(settings, cluster, rates.clone())).clone();
        let directories = Directories::default();

        let tasks = self.tasks.clone();
        let served = gateway.clone();
        endpoint.routes().to_instances(move |RawStream { send, recv, .. }| {
            let gateway = served.clone();
            tasks.spawn_for_request(async move { gateway.serve_node(tokio::io::join(recv, send)).await });
        });
        let tasks = self.tasks.clone();
        let lent = rates.clone();
        let told = directories.clone();
        endpoint.routes().to_gateway_questions(move |stream| {
            tasks.spawn_for_request(tasks.until_stopped(peers::answer(stream, lent.clone(), told.clone())));
        });

        let tasks = &self.tasks;
        Arc::clone(&self.ports).serve(&gateway, directories.first_route(), tasks, &self.route_tasks);
        tasks.supervise(
            "gateway directory",
            directories.clone().follow(source.clone(), trust, peers.clone(), member_list),
        );
        tasks.supervise("gateway directory for others", directories.clone().publish(members.clone()));
        let own = OwnNode { key: node, instances, source: source.clone() };
        tasks.supervise("gateway routes", directories.apply_to(gateway.clone(), members.clone(), own));
        tasks.supervise("nodes of rates", peers::follow_group(rates.clone(), source, members, node));
        tasks.supervise("rate reports", rates.keep(peers));
        tasks.supervise("keys of identity providers", gateway.clone().follow_keys());
        tasks.supervise("gateway upkeep", async move {
            loop {
                sleep(TIDY_EVERY).await;
                gateway.tidy(SystemClock.wall_ms());
            }
        });
    }

    /// Tells load balancers at once that this node stops. The future waits until they have had `delay` to notice, closes the
    /// port for routes, and resolves when its open requests have ended.
    pub fn leave(&self, delay: Duration) -> impl Future<Output = ()> {
        self.gateway.get().into_iter().for_each(Gateway::announce_stop);
        let noticed_at = Instant::now() + delay;
        async move {
            sleep_until(noticed_at).await;
            self.route_tasks.stop();
            self.gateway.get().into_iter().for_each(Gateway::close_routes);
            self.route_tasks.wait().await;
        }
    }

    /// Closes the ports, and lets open requests finish for a moment.
    pub async fn stop(&self) {
        self.gateway.get().into_iter().for_each(Gateway::stop);
        self.tasks.stop();
        self.route_tasks.stop();
        if timeout(STOP_MAX, futures::future::join(self.tasks.wait(), self.route_tasks.wait())).await.is_err() {
            tracing::warn!("the gateway stopped with open requests");
        }
    }
}

impl InspectedGateway for NodeGateway {
    fn report(&self, team: TeamId, service: &str, part: ReportPart) -> GatewayReport {
        let mut report =
            GatewayReport { url: self.url(), started_ms: Some(self.started_ms), ..GatewayReport::default() };
        let Some(gateway) = self.gateway.get() else { return report };
        match part {
            ReportPart::Counts => report.minutes = gateway.traffic(team, service),
            ReportPart::Requests | ReportPart::Errors => {
                report.requests = gateway.requests(team, service, part == ReportPart::Errors, SystemClock.wall_ms());
            }
        }
        report
    }

    fn state(&self) -> GatewayState {
        GatewayState { url: self.url(), has_traffic: self.gateway.get().is_some_and(Gateway::has_traffic) }
    }
}
