//! A node's configuration: `cluster.toml`, then environment variables, then flags, validated as a whole.
//!
//! [`Config::load`] either returns typed values that are safe to start with, or *every* problem at once, each with a
//! stable code and the line it comes from. Unknown keys are refused. The table of keys, with their purposes and
//! defaults, is in `config/keys.rs`; this module opens no socket and creates no directory.

mod archive;
mod encryption;
mod keys;
mod notify;
mod otel;
mod problem;
mod shown;
mod sources;
mod validate;
mod value;
mod warnings;

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use quorla_processes::{separation::SeparationSettings, users::DefaultUser};

use crate::{audit::AuditLevel, identity::KeyFiles};

pub use archive::{ArchiveConfig, ArchiveTarget};
pub use encryption::KeySource;
pub use keys::{KEYS, Key};
pub use notify::NotifyConfig;
pub use problem::{Origin, Problem, ProblemCode, Problems};
pub use validate::files::FilesConfig;
pub use validate::gateway::GatewayConfig;
pub use validate::mcp::McpConfig;
pub use validate::oidc::OidcConfig;
pub use validate::traces::TRACE_ID;
pub use validate::traces::TracesConfig;

/// Where configuration comes from, weakest first: file, environment, flags.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// The `cluster.toml` to read; `None` starts from the defaults alone.
    pub file: Option<PathBuf>,
    /// Environment variables; only names of the form `QUORLA__SECTION__KEY` and `OTEL_*` are looked at.
    pub environment: Vec<(String, String)>,
    /// Flags, as pairs of a path such as `node.name` and a value.
    pub overrides: Vec<(String, String)>,
}

impl Sources {
    /// The file, this process's environment, and `overrides`.
    pub fn of_process(file: Option<PathBuf>, overrides: Vec<(String, String)>) -> Self {
        // Variables that are not UTF-8 can't be ours: every name and value of ours is text.
        let environment = std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
            .collect();
        Self { file, environment, overrides }
    }
}

/// The whole configuration of one node.
#[derive(Clone, PartialEq, Debug)]
pub struct Config {
    /// `[node]`
    pub node: NodeConfig,
    /// `[cluster]`
    pub cluster: ClusterConfig,
    /// `[transport]`
    pub transport: TransportConfig,
    /// `[trust]`
    pub trust: TrustConfig,
    /// `[gossip]`
    pub gossip: GossipConfig,
    /// `[raft]`
    pub raft: RaftConfig,
    /// `[lease]`
    pub lease: LeaseConfig,
    /// `[resources]`
    pub resources: ResourcesConfig,
    /// `[http]`
    pub http: HttpConfig,
    /// `[gateway]`
    pub gateway: GatewayConfig,
    /// `[limits]`
    pub limits: LimitsConfig,
    /// `[disk]`
    pub disk: DiskConfig,
    /// `[retention]`
    pub retention: RetentionConfig,
    /// `[archive]`
    pub archive: ArchiveConfig,
    /// `[backup]`
    pub backup: BackupConfig,
    /// `[encryption]`
    pub encryption: EncryptionConfig,
    /// `[files]`
    pub files: FilesConfig,
    /// `[proxy]`
    pub proxy: quorla_proxy::ProxySettings,
    /// `[notify]`
    pub notify: NotifyConfig,
    /// `[oidc]`
    pub oidc: OidcConfig,
    /// `[mcp]`
    pub mcp: McpConfig,
    /// `[traces]`
    pub traces: TracesConfig,
    /// `[metrics]`
    pub metrics: MetricsConfig,
    /// `[log]`
    pub log: LogConfig,
    /// `[audit]`
    pub audit: AuditConfig,
    /// Settings that have no effect, in words.
    pub warnings: Vec<String>,
}

impl Config {
    /// How a node with this configuration and this directory for jobs keeps teams apart.
    #[must_use]
    pub fn separation(&self, work_dir: &Path) -> SeparationSettings {
        let encryption_key = match &self.encryption.key {
            Some(KeySource::File(path)) => Some(path),
            _ => None,
        };
        let keys = [Some(&self.transport.files.key), encryption_key].into_iter().flatten();
        let keys = keys.filter_map(|key| key.parent()).map(Path::to_owned);
        let own = [self.node.data_dir.clone(), KeyFiles::directory_beside(&self.node.data_dir), work_dir.to_owned()];
        SeparationSettings {
            team_uids_from: self.resources.team_uids_from,
            may_be_partial: self.resources.is_team_separation_partial,
            hidden: own.into_iter().chain(keys).collect(),
        }
    }

    /// Reads all sources and validates the result as a whole.
    pub fn load(sources: &Sources) -> Result<Self, Problems> {
        let mut problems = Problems::default();
        let draft = sources::collect(sources, &mut problems);
        let config = validate::build(&draft, &mut problems);
        problems.or(Self { warnings: warnings::find(&config, &draft), ..config })
    }

    /// The same for text in memory, named `path` in messages; for tests and `config validate -`.
    pub fn parse(text: &str, path: &Path) -> Result<Self, Problems> {
        let mut problems = Problems::default();
        let mut draft = value::Draft::default();
        sources::read_text(text, path, &mut draft, &mut problems);
        let config = validate::build(&draft, &mut problems);
        problems.or(Self { warnings: warnings::find(&config, &draft), ..config })
    }
}

/// `[node]`: what this node is called, where it keeps its state and where it is reached.
#[derive(Clone, PartialEq, Debug)]
pub struct NodeConfig {
    /// Name in certificates, logs, lists and `QUORLA_NODE`.
    pub name: String,
    /// Directory of log, state and snapshots.
    pub data_dir: PathBuf,
    /// Directory in which jobs work. `None` is `work/` beside the data directory.
    pub work_dir: Option<PathBuf>,
    /// UDP address of the QUIC endpoint.
    pub bind: SocketAddr,
    /// Address that others use; the bound one when absent.
    pub advertise: Option<String>,
    /// How long running jobs may continue after the node is asked to stop.
    pub stop_deadline: Duration,
    /// Labels that job constraints match.
    pub labels: BTreeMap<String, String>,
}

/// `[cluster]`: which cluster, and how it is found.
#[derive(Clone, PartialEq, Debug)]
pub struct ClusterConfig {
    /// Name for people; also keeps the gossip of two clusters apart.
    pub name: String,
    /// Addresses of other nodes, `host:port`.
    pub seeds: Vec<String>,
    /// The addresses in the tokens that this node creates. Empty: those of nodes with the ledger.
    pub token_addresses: Vec<String>,
    /// Number of nodes at which learners are promoted to voters (R25: it only delays promotion).
    pub expect: u32,
    /// The number of voters of a cluster that is founded here.
    pub voters: u32,
    /// How long a voter may make no progress before another storage replaces it.
    pub replace_after: Duration,
    /// The label over whose values the voters are spread. `None`: they are not spread.
    pub spread: Option<String>,
    /// How long jobs must wait for capacity before the leader publishes `quorla.capacity.low`, and the time between two
    /// such events.
    pub capacity_low_after: Duration,
}

/// `[transport]`: keys and QUIC timing.
#[derive(Clone, PartialEq, Debug)]
pub struct TransportConfig {
    /// Certificate, private key and trusted CAs.
    pub files: KeyFiles,
    /// Silence after which a connection counts as lost.
    pub idle_timeout: Duration,
}

/// `[trust]`: certificates that this node issues.
#[derive(Clone, PartialEq, Debug)]
pub struct TrustConfig {
    /// How long they are valid; they renew by themselves when a third of that is left.
    pub certificate_life: Duration,
}

/// `[gossip]`: pace of the hints between nodes.
#[derive(Clone, PartialEq, Debug)]
pub struct GossipConfig {
    /// Pause between rounds.
    pub interval: Duration,
    /// Usual silence after which a member is no longer shown as live.
    pub suspect_after: Duration,
}

/// `[raft]`: consensus timing and snapshot pace.
#[derive(Clone, PartialEq, Debug)]
pub struct RaftConfig {
    /// Pause between the leader's heartbeats.
    pub heartbeat: Duration,
    /// An election starts after about 1.5 times this without a heartbeat.
    pub election_timeout: Duration,
    /// Bytes of log after which a snapshot is built (R6).
    pub snapshot_every_bytes: u64,
}

/// `[lease]`: how long a node owns its attempts without renewal.
#[derive(Clone, PartialEq, Debug)]
pub struct LeaseConfig {
    /// Life of a lease, counted by the agent from when it sent the renewal (R16).
    pub ttl: Duration,
    /// Allowance for clocks that run at different speeds.
    pub skew: Duration,
}

/// The default of `resources.team_uids_from`. Neither distributions nor systemd nor container runtimes give out these ids.
pub const TEAM_UIDS_FROM_DEFAULT: u32 = 2_000_000_000;

/// `[resources]`: what jobs may use on this node; `None` means: measure the machine.
#[derive(Clone, PartialEq, Debug)]
pub struct ResourcesConfig {
    /// CPU in thousandths of a core.
    pub cpu_milli: Option<u64>,
    /// Memory in bytes.
    pub memory_bytes: Option<u64>,
    /// Attempts at once.
    pub slots: Option<u32>,
    /// Counted resources, by name; without `gpu`, the machine's devices are counted.
    pub counted_resources: BTreeMap<String, u32>,
    /// The cgroup below which jobs with limits get theirs; `None`: the node's own.
    pub cgroup: Option<PathBuf>,
    /// Users that jobs may run as; `None`: any user of the machine, except root and the members of root's group.
    pub run_as: Option<Vec<String>>,
    /// The user of jobs that name none.
    pub run_as_default: DefaultUser,
    /// The user id of the team `default` in sandboxes. Each other team has this plus its number.
    pub team_uids_from: u32,
    /// Whether the node takes jobs of teams even if they would share the ports of instances, or temporary files.
    pub is_team_separation_partial: bool,
    /// The `PATH` of jobs that have no sandbox and set none.
    pub path: Option<String>,
}

/// `[http]`: the port of health, readiness, metrics and the HTTP API.
#[derive(Clone, PartialEq, Debug)]
pub struct HttpConfig {
    /// TCP address; it must be on loopback unless `files` is set.
    pub bind: SocketAddr,
    /// Largest request body.
    pub body_bytes_max: u64,
    /// Certificate and key of the port; `None`: plain HTTP.
    pub files: Option<TlsFiles>,
    /// The origins of the web pages that may use the API.
    pub origins: Vec<String>,
}

/// The PEM files with the certificate and key of a port, and the versions of TLS that it accepts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TlsFiles {
    /// The certificate chain.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// The oldest version.
    pub version_min: TlsVersion,
}

/// A version of TLS.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TlsVersion {
    /// TLS 1.2.
    V1_2,
    /// TLS 1.3.
    V1_3,
}

/// `[limits]`: bounds that belong to this node.
#[derive(Clone, PartialEq, Debug)]
pub struct LimitsConfig {
    /// Client connections at once.
    pub client_connections: u32,
    /// Streams at once on one client connection.
    pub client_streams: u32,
    /// Requests over HTTP that one token may have in progress here.
    pub http_requests: u32,
    /// Requests over HTTP that one token may begin in a second.
    pub http_rate: u32,
    /// Output kept of one job.
    pub output_per_job_bytes: u64,
    /// Output kept of all jobs.
    pub output_per_node_bytes: u64,
    /// The most disk space that a fresh working directory may use.
    pub directory_per_job_bytes: u64,
    /// Bytes of the cache directories of all jobs; 0: jobs get none.
    pub cache_directories_bytes: u64,
    /// Bytes of the unpacked images that stay here.
    pub images_bytes: u64,
    /// Bytes of the directories of workspaces that stay here for their next jobs. The default depends on encryption.
    pub workspace_copies_bytes: Option<u64>,
}

/// `[disk]`: what must stay free (R22). Of a percentage and bytes the smaller amount counts; 0 turns a threshold off.
#[derive(Clone, PartialEq, Debug)]
pub struct DiskConfig {
    /// Below it no new attempts come here, and output is not recorded.
    pub low_percent: u32,
    /// The same in bytes.
    pub low_bytes: u64,
    /// Below it this node refuses submits while it leads.
    pub critical_percent: u32,
    /// The same in bytes.
    pub critical_bytes: u64,
    /// Size of the file that is freed last; at most a hundredth of the file system is used.
    pub ballast_bytes: u64,
    /// The interval between measurements.
    pub check_every: Duration,
}

/// `[retention]`: how long ended jobs and other history are kept. For the ledger's history, the leader's configuration
/// applies.
#[derive(Clone, PartialEq, Debug)]
pub struct RetentionConfig {
    /// Age at which records of ended jobs and arrays expire.
    pub hot: Duration,
    /// Ended jobs.
    pub jobs: u32,
    /// Bytes of their records, specifications and recorded output.
    pub jobs_bytes: u64,
    /// Ended arrays.
    pub arrays: u32,
    /// Their tasks.
    pub tasks: u32,
    /// Bytes of everything that is stored for them.
    pub arrays_bytes: u64,
    /// Age at which events expire.
    pub events: Duration,
    /// Bytes of events.
    pub events_bytes: u64,
    /// Age at which rows of the audit log expire.
    pub audit: Duration,
    /// Bytes of those rows.
    pub audit_bytes: u64,
    /// Age at which published events expire.
    pub published: Duration,
    /// Bytes of those events.
    pub published_bytes: u64,
    /// Age at which output is removed from this node.
    pub logs: Duration,
}

/// `[backup]`: scheduled backups. The leader's configuration applies.
#[derive(Clone, PartialEq, Debug)]
pub struct BackupConfig {
    /// A directory or the address of an object store; `None`: no scheduled backups.
    pub target: Option<String>,
    /// Age of the newest backup at which another one is made.
    pub every: Duration,
    /// The number of backups that are kept.
    pub keep: u32,
    /// The number of days whose first backup is also kept.
    pub keep_daily: u32,
    /// The file with the key that encrypts them.
    pub key: Option<PathBuf>,
}

/// `[encryption]`: encryption at rest.
#[derive(Clone, PartialEq, Debug)]
pub struct EncryptionConfig {
    /// Where the operator's keys come from; `None`: nothing is encrypted.
    pub key: Option<KeySource>,
}

/// `[metrics]`
#[derive(Clone, PartialEq, Debug)]
pub struct MetricsConfig {
    /// Path on the HTTP port.
    pub path: String,
    /// Address of a second port, with only health, readiness and metrics.
    pub bind: Option<SocketAddr>,
}

/// How log lines look.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LogFormat {
    /// For people.
    Text,
    /// One object per line.
    Json,
}

/// `[log]`
#[derive(Clone, PartialEq, Debug)]
pub struct LogConfig {
    /// Text or JSON.
    pub format: LogFormat,
    /// Directives of tracing's filter, for example `info,quorla_node=debug`.
    pub filter: String,
    /// Where lines go; standard error when absent.
    pub file: Option<PathBuf>,
}

/// `[audit]`: the requests that this node writes down. The rows of changes are in the ledger at every level.
#[derive(Clone, PartialEq, Debug)]
pub struct AuditConfig {
    /// Which requests get a line.
    pub level: AuditLevel,
    /// The file that gets the lines, as JSON; the node's log when absent.
    pub file: Option<PathBuf>,
}

#[cfg(test)]
mod tests;
