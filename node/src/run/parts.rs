//! Builds the settings of each part from the configuration and from measurements of the machine.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

use quorla_actors::{
    lease::LeaseTerms,
    membership::MembershipSettings,
    planning::retention::Retention,
    root::{AgentSettings, RestartBudget, SchedulerSettings, Settings as ActorSettings},
};
use quorla_consensus::{Settings as GroupSettings, Storage, Tuning};
use quorla_ledger::{
    Defect,
    disk::DiskLevel,
    ids::{BootId, NodeKey},
    limits::{LEASE_RENEWAL, NODE_SLOTS_MAX},
    spec::Resources,
    units::{Bytes, MilliCpu, Millis},
};
use quorla_node_base::{
    clock::{SystemClock, millis},
    config::{Config, RetentionConfig},
    identity::Credentials,
    metrics::Metrics,
    readiness::Readiness,
    version,
};
use quorla_node_http::{ApiState, HttpSettings, Monitoring, front::Front};
use quorla_node_network::{
    endpoint::{Endpoint, EndpointSettings},
    gossip::{GossipError, GossipSettings, Member},
    peers::PeerBook,
};
use quorla_output_store::{BEHIND_MAX, Bounds, OutputStore};
use quorla_processes::{
    agent::{Caches, Images, ProcessAgent, SETTLE_MAX, Settings as ProcessSettings, WardenCommand},
    cgroup::{Allowance, CgroupSettings},
    users::{DefaultUser, Users},
};
use quorla_sealing::Sealer;
use tokio::sync::watch;

use super::{GROUP, NodeError};
use crate::devices;

/// How long a stop waits for clients, and then for attempts: at least the longest grace period that must be honoured.
pub(super) const DRAIN: Duration = Duration::from_secs(5);
/// The same for a node that stops with its whole cluster: reports of attempts find no majority to record them.
pub(super) const DRAIN_WITH_CLUSTER: Duration = Duration::from_secs(1);
/// Bytes of a node's key that name its control groups: enough for the nodes of one machine.
const CGROUP_KEY_BYTES: usize = 8;
/// Slots for each core, where the configuration names no number.
const SLOTS_PER_CORE: u32 = 4;

pub(super) fn endpoint_settings(config: &Config, credentials: Credentials) -> EndpointSettings {
    EndpointSettings {
        bind: config.node.bind,
        credentials,
        idle_timeout: config.transport.idle_timeout,
        client_connections_max: config.limits.client_connections,
        client_streams_max: config.limits.client_streams,
    }
}

pub(super) fn http_settings(config: &Config) -> HttpSettings {
    let http = &config.http;
    HttpSettings { bind: http.bind, body_bytes_max: http.body_bytes_max, files: http.files.clone() }
}

pub(super) fn operators(config: &Config, metrics: Metrics, readiness: Readiness) -> Monitoring {
    let is_public = !config.http.bind.ip().is_loopback();
    Monitoring { metrics_path: config.metrics.path.clone(), metrics, readiness, is_public }
}

pub(super) fn gateway(config: &Config, front: Front) -> ApiState {
    let requests = (config.limits.http_requests, config.limits.http_rate);
    ApiState::new(front, config.http.body_bytes_max, requests, config.shown())
}

/// This node's announcement. It has the bound address unless the configuration names one to advertise.
fn own_member(config: &Config, endpoint: &Endpoint, book: &PeerBook) -> Result<Member, NodeError> {
    let bound = endpoint.local_addr()?;
    let own = Member {
        name: config.node.name.clone(),
        address: config.node.advertise.clone().unwrap_or_else(|| bound.to_string()),
        version: version::program(),
        counter: book.begin(SystemClock.wall_ms()),
        ..Member::of(endpoint.own().key)
    };
    Ok(own.signed(&endpoint.credentials()).map_err(GossipError::Sign)?)
}

pub(super) fn gossip_settings(
    config: &Config,
    endpoint: &Endpoint,
    book: PeerBook,
) -> Result<GossipSettings, NodeError> {
    Ok(GossipSettings {
        cluster: config.cluster.name.clone(),
        own: own_member(config, endpoint, &book)?,
        seeds: config.cluster.seeds.clone(),
        book,
        interval: config.gossip.interval,
        suspect_after: config.gossip.suspect_after,
    })
}

pub(super) fn group_settings(config: &Config, storage: Arc<Storage>, own: &Member) -> GroupSettings {
    let election = millis(config.raft.election_timeout);
    let tuning = Tuning {
        heartbeat_ms: millis(config.raft.heartbeat),
        election_timeout_ms: election,
        silence_ms_max: 8 * election,
        snapshot_log_bytes: config.raft.snapshot_every_bytes,
        dead_after_ms: millis(config.cluster.replace_after),
        ..Tuning::default()
    };
    let node_key = own.key.0;
    let address = own.address.clone();
    GroupSettings { storage, group: GROUP, node_key, address, tuning, defect: version::build() }
}

pub(super) fn actor_settings(
    config: &Config,
    credentials: &Credentials,
    labels: BTreeMap<String, String>,
    disk: watch::Receiver<DiskLevel>,
) -> ActorSettings {
    let ttl = Millis(millis(config.lease.ttl));
    let lease =
        LeaseTerms { ttl, renewal: Millis(LEASE_RENEWAL.0.min(ttl.0 / 3)), skew: Millis(millis(config.lease.skew)) };
    let retention = retention(&config.retention);
    ActorSettings {
        agent: AgentSettings {
            key: NodeKey(credentials.own.key.0),
            name: config.node.name.clone(),
            pool_token: credentials.own.pool_token,
            capacity: capacity(config),
            labels,
            command_version: version::build().command_version(),
            lease,
            disk,
            draw_boot_id: Arc::new(draw_boot_id),
        },
        scheduler: SchedulerSettings {
            lease,
            retention,
            sampler: config.traces.active_sampler(),
            defect: Defect::None,
        },
        membership: MembershipSettings {
            nodes_expected: usize::try_from(config.cluster.expect).expect("a few nodes"),
            replace_every: config.cluster.replace_after,
        },
        capacity_low_after: Millis(millis(config.cluster.capacity_low_after)),
        restarts: RestartBudget::default(),
    }
}

fn retention(config: &RetentionConfig) -> Retention {
    Retention {
        jobs_age_max: Millis(millis(config.hot)),
        jobs_max: config.jobs.into(),
        jobs_bytes_max: Bytes(config.jobs_bytes),
        arrays_max: config.arrays.into(),
        tasks_max: config.tasks.into(),
        arrays_bytes_max: Bytes(config.arrays_bytes),
        events_age_max: Millis(millis(config.events)),
        events_bytes_max: Bytes(config.events_bytes),
        audit_age_max: Millis(millis(config.audit)),
        audit_bytes_max: Bytes(config.audit_bytes),
        published_age_max: Millis(millis(config.published)),
        published_bytes_max: Bytes(config.published_bytes),
    }
}

/// Begins with the time, so that boot ids increase. A clock that was set back costs one refusal.
fn draw_boot_id() -> BootId {
    BootId((u128::from(SystemClock.wall_ms()) << 64) | u128::from(rand::random::<u64>()))
}

/// The settings of the actors of a node that runs these processes.
pub(super) fn settings_with(
    processes: &ProcessAgent,
    config: &Config,
    credentials: &Credentials,
    disk: watch::Receiver<DiskLevel>,
) -> ActorSettings {
    let labels = quorla_node_base::abilities::with_labels(config.node.labels.clone(), processes.abilities());
    let mut settings = actor_settings(config, credentials, labels, disk);
    // R200: it still holds its ledger, and serves clients and workers.
    if processes.abilities().separation().why_no_jobs().is_some() {
        settings.agent.capacity.slots = 0;
    }
    settings
}

pub(super) async fn process_agent(
    config: &Config,
    own: &Member,
    work_dir: PathBuf,
    warden: WardenCommand,
) -> Result<Arc<ProcessAgent>, NodeError> {
    let slots = capacity(config).slots;
    let node: String = own.key.0.iter().take(CGROUP_KEY_BYTES).map(|byte| format!("{byte:02x}")).collect();
    let cgroups = CgroupSettings { parent: config.resources.cgroup.clone(), node };
    if config.resources.run_as_default == DefaultUser::Own && rustix::process::geteuid().is_root() {
        tracing::warn!(
            "jobs that name no user run as root, and can read the keys of this node, because resources.run_as_default is empty"
        );
    }
    let settings = ProcessSettings {
        separation: Some(config.separation(&work_dir)),
        directories: work_dir,
        // Each instance may have a probe, and may outlive its epoch.
        attempts_max: 4 * slots.max(1),
        cgroups,
        users: config.resources.run_as.clone().map_or(Users::AnyButRoot, Users::Listed),
        default_user: config.resources.run_as_default.clone(),
        path: config.resources.path.clone(),
        settle_max: SETTLE_MAX,
        lease: config.lease.ttl,
    };
    let agent = ProcessAgent::start(warden, settings).await;
    Ok(Arc::new(agent.map_err(|error| NodeError::Actors { reason: error.to_string() })?))
}

/// The cache directories of jobs, unless they are turned off.
pub(super) fn caches(config: &Config, processes: &ProcessAgent) -> Result<Option<Arc<Caches>>, NodeError> {
    let open = || Caches::open(&processes.directories().base().join("cache")).map(Arc::new);
    let caches = (config.limits.cache_directories_bytes > 0).then(open).transpose();
    caches.map_err(|error| NodeError::Actors { reason: format!("open the caches of jobs: {error}") })
}

/// The unpacked images, as an earlier process left them.
pub(super) fn images(processes: &ProcessAgent) -> Result<Arc<Images>, NodeError> {
    let images = Images::open(&processes.directories().base().join("images"));
    images.map(Arc::new).map_err(|error| NodeError::Actors { reason: format!("open the unpacked images: {error}") })
}

/// The output that is kept here, as an earlier process left it.
pub(super) async fn output_store(config: &Config, sealer: Sealer) -> Result<Arc<OutputStore>, NodeError> {
    let directory = config.node.data_dir.join("output");
    let bounds = Bounds {
        job_bytes_max: config.limits.output_per_job_bytes,
        node_bytes_max: config.limits.output_per_node_bytes,
        age_max: Millis(millis(config.retention.logs)),
        behind_max: BEHIND_MAX,
    };
    let open = move || OutputStore::open(&directory, bounds, Arc::new(SystemClock), sealer);
    let opened = tokio::task::spawn_blocking(open).await.expect("opening a directory does not panic");
    opened.map(Arc::new).map_err(|source| NodeError::Output { source })
}

/// What jobs may reserve here: as configured, or what the machine and the node's cgroups allow.
fn capacity(config: &Config) -> Resources {
    let allowance = Allowance::of_node(config.resources.cgroup.as_deref());
    // Not `available_parallelism`, which rounds a quota down to whole cores.
    let cores = rustix::thread::sched_getaffinity(None).map_or(1, |cores| cores.count());
    let cpu_milli = allowance.cpu_milli.unwrap_or(u64::MAX).clamp(1, 1_000 * u64::from(cores.max(1)));
    let cores = u32::try_from(cpu_milli.div_ceil(1_000)).unwrap_or(cores);
    let memory_bytes = machine_memory_bytes().min(allowance.memory_bytes.unwrap_or(u64::MAX));
    let slots_max = u32::try_from(NODE_SLOTS_MAX).expect("a node's slots fit");
    Resources {
        cpu: MilliCpu(config.resources.cpu_milli.unwrap_or(cpu_milli)),
        memory: Bytes(config.resources.memory_bytes.unwrap_or(memory_bytes / 4 * 3)),
        slots: config.resources.slots.unwrap_or_else(|| cores.saturating_mul(SLOTS_PER_CORE)).min(slots_max),
        counted_resources: devices::counted_resources(&config.resources.counted_resources, &devices::gpus()),
    }
}

fn machine_memory_bytes() -> u64 {
    let text = std::fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let total = text.lines().find_map(|line| line.strip_prefix("MemTotal:"));
    let kibibytes = total.and_then(|total| total.trim().strip_suffix(" kB")?.trim().parse::<u64>().ok());
    kibibytes.unwrap_or(0).saturating_mul(1_024)
}
