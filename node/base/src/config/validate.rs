//! Turns a draft into a [`Config`]: types, ranges, and the constraints between values. Collects every problem.

mod conflicts;
pub(super) mod files;
pub(super) mod gateway;
mod http;
pub(super) mod mcp;
pub(super) mod oidc;
mod proxy;
mod storage;
pub(super) mod traces;

use std::{
    collections::BTreeMap,
    fmt::Display,
    net::SocketAddr,
    ops::RangeInclusive,
    path::{Component, PathBuf},
    time::Duration,
};

use quorla_actors::sessions::SESSIONS_MAX;
use quorla_api::{
    CountedResources,
    limits::{COUNTED_RESOURCES_MAX, SLOTS_MAX},
};
use quorla_ledger::limits::{Limit, VOTERS_MAX};
use quorla_processes::users::DefaultUser;

use super::{
    AuditConfig, ClusterConfig, Config, GossipConfig, LeaseConfig, LimitsConfig, LogConfig, LogFormat, NodeConfig,
    RaftConfig, ResourcesConfig, TransportConfig,
    problem::{ProblemCode, Problems},
    value::{self, Draft, Expected, Raw},
};
use crate::{abilities, audit::AuditLevel, identity::KeyFiles};

const SEEDS_MAX: usize = 64;
const TOKEN_ADDRESSES_MAX: usize = 8;
/// Names of users that jobs may run as.
const RUN_AS_MAX: usize = 64;

/// Builds the configuration. An unreadable value gets its default, and a problem is recorded.
pub(super) fn build(draft: &Draft, problems: &mut Problems) -> Config {
    let mut reader = Reader { draft, problems, unreadable: Vec::new() };
    let node = reader.node();
    let config = Config {
        warnings: Vec::new(),
        cluster: reader.cluster(),
        transport: reader.transport(&node),
        trust: reader.trust(),
        gossip: reader.gossip(),
        raft: reader.raft(),
        lease: reader.lease(),
        resources: reader.resources(),
        http: reader.http(),
        gateway: reader.gateway(),
        proxy: reader.proxy(),
        limits: reader.limits(),
        disk: reader.disk(),
        retention: reader.retention(),
        archive: reader.archive(),
        backup: reader.backup(),
        encryption: reader.encryption(),
        files: reader.files(),
        notify: reader.notify(),
        oidc: reader.oidc(),
        mcp: reader.mcp(),
        traces: reader.traces(),
        metrics: reader.metrics(),
        log: reader.log(),
        audit: reader.audit(),
        node,
    };
    reader.check_conflicts(&config);
    config
}

const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_secs(86_400);

struct Reader<'a> {
    draft: &'a Draft,
    problems: &'a mut Problems,
    /// Keys whose values could not be read. The result treats them as not set.
    unreadable: Vec<&'static str>,
}

impl Reader<'_> {
    fn node(&mut self) -> NodeConfig {
        let name = self.optional("node.name", value::text).unwrap_or_else(host_name);
        self.check_name("node.name", &name);
        let labels = self.optional("node.labels", value::table).unwrap_or_default();
        self.check_labels(&labels);
        NodeConfig {
            name,
            data_dir: PathBuf::from(self.read("node.data_dir", "/var/lib/quorla/data", |raw| match value::path(raw) {
                Ok(path) if path.is_empty() => Err("a path that is not empty"),
                other => other,
            })),
            work_dir: self.optional("node.work_dir", value::path).filter(|path| !path.is_empty()).map(PathBuf::from),
            bind: self.address("node.bind", "127.0.0.1:7710"),
            advertise: self.optional("node.advertise", advertised_address),
            stop_deadline: self.duration("node.stop_deadline", "30s", Duration::ZERO..=DAY),
            labels,
        }
    }

    fn cluster(&mut self) -> ClusterConfig {
        let seeds = self.optional("cluster.seeds", value::list).unwrap_or_default();
        for seed in seeds.iter().filter(|seed| !is_host_and_port(seed)) {
            self.invalid("cluster.seeds", format!("the seed {seed:?} is not of the form host:port"));
        }
        self.check_range("cluster.seeds", seeds.len(), 0..=SEEDS_MAX);
        let name = self.text("cluster.name", "quorla");
        self.check_name("cluster.name", &name);
        let voters = self.count("cluster.voters", 3, 1..=VOTERS_MAX);
        if voters.is_multiple_of(2) && (1..=VOTERS_MAX).contains(&voters) {
            let message = format!("cluster.voters must be odd, not {voters}: write 1, 3 or {VOTERS_MAX}");
            self.invalid("cluster.voters", message);
        }
        ClusterConfig {
            name,
            seeds,
            token_addresses: self.token_addresses(),
            expect: self.count("cluster.expect", 1, 1..=7),
            voters,
            replace_after: self.duration("cluster.replace_after", "2m", SECOND * 5..=DAY),
            spread: Some(self.text("cluster.spread", quorla_api::limits::ZONE_LABEL)).filter(|label| label != "none"),
            capacity_low_after: self.duration("cluster.capacity_low_after", "30s", SECOND..=DAY),
        }
    }

    fn token_addresses(&mut self) -> Vec<String> {
        let key = "cluster.token_addresses";
        let addresses = self.optional(key, value::list).unwrap_or_default();
        for address in addresses.iter().filter(|address| !is_host_and_port(address)) {
            self.invalid(key, format!("{address:?} in {key} is not of the form host:port"));
        }
        self.check_range(key, addresses.len(), 0..=TOKEN_ADDRESSES_MAX);
        addresses
    }

    fn transport(&mut self, node: &NodeConfig) -> TransportConfig {
        let mut files = KeyFiles::within(&KeyFiles::directory_beside(&node.data_dir), "node");
        for (key, file) in [
            ("transport.cert", &mut files.certificate),
            ("transport.key", &mut files.key),
            ("transport.ca", &mut files.ca),
        ] {
            if let Some(path) = self.optional(key, value::path) {
                *file = PathBuf::from(path);
            }
        }
        let idle_timeout = self.duration("transport.idle_timeout", "10s", SECOND * 4..=MINUTE * 10);
        TransportConfig { files, idle_timeout }
    }

    fn gossip(&mut self) -> GossipConfig {
        GossipConfig {
            interval: self.duration("gossip.interval", "1s", MS * 20..=MINUTE),
            suspect_after: self.duration("gossip.suspect_after", "5s", MS * 100..=MINUTE * 10),
        }
    }

    fn raft(&mut self) -> RaftConfig {
        RaftConfig {
            heartbeat: self.duration("raft.heartbeat", "250ms", MS * 20..=SECOND * 10),
            election_timeout: self.duration("raft.election_timeout", "600ms", MS * 100..=MINUTE),
            snapshot_every_bytes: self.bytes("raft.snapshot_every", "64MiB", 1 << 20..=1 << 40),
        }
    }

    fn lease(&mut self) -> LeaseConfig {
        LeaseConfig {
            ttl: self.duration("lease.ttl", "10s", SECOND..=MINUTE * 60),
            skew: self.duration("lease.skew", "1s", MS..=MINUTE),
        }
    }

    fn resources(&mut self) -> ResourcesConfig {
        let resources = ResourcesConfig {
            cpu_milli: self.optional("resources.cpu", value::cpu_milli),
            memory_bytes: self.optional("resources.memory", value::memory_bytes),
            slots: self.optional_count("resources.slots", 0..=SLOTS_MAX),
            counted_resources: self.counted_resources(),
            cgroup: self.optional("resources.cgroup", cgroup),
            run_as: self.optional("resources.run_as", value::list),
            run_as_default: DefaultUser::of_setting(self.optional("resources.run_as_default", value::text)),
            is_team_separation_partial: self.read("resources.team_separation", "full", |raw| {
                match value::text(raw).as_deref() {
                    Ok("full") => Ok(false),
                    Ok("partial") => Ok(true),
                    _ => Err("\"full\" or \"partial\""),
                }
            }),
            team_uids_from: self.count(
                "resources.team_uids_from",
                super::TEAM_UIDS_FROM_DEFAULT,
                1_000..=2_147_000_000,
            ),
            path: self.optional("resources.path", value::text).filter(|path| !path.is_empty()),
        };
        if resources.path.iter().flat_map(|path| path.split(':')).any(|directory| !directory.starts_with('/')) {
            self.invalid("resources.path", "resources.path must have only directories that begin with /".to_owned());
        }
        let users = resources.run_as.as_deref().unwrap_or_default();
        self.check_range("resources.run_as", users.len(), 0..=RUN_AS_MAX);
        if users.iter().any(String::is_empty) {
            self.invalid("resources.run_as", "the name of a user must not be empty".to_owned());
        }
        resources
    }

    fn counted_resources(&mut self) -> BTreeMap<String, u32> {
        let mut all = BTreeMap::new();
        for (name, (amount, origin)) in &self.draft.counted_resources {
            let path = format!("resources.{name}");
            let checked = format!("{name}={amount}").parse::<CountedResources>().map_err(|error| error.to_string());
            match checked.and_then(|_| u32::try_from(*amount).map_err(|error| error.to_string())) {
                Ok(amount) => drop(all.insert(name.clone(), amount)),
                Err(reason) => {
                    self.problems.add(ProblemCode::InvalidValue, origin, Some(&path), format!("{path}: {reason}"));
                }
            }
        }
        self.check_range("resources", all.len(), 0..=COUNTED_RESOURCES_MAX);
        all
    }

    fn limits(&mut self) -> LimitsConfig {
        LimitsConfig {
            client_connections: self.count("limits.client_connections", 256, 1..=SESSIONS_MAX),
            client_streams: self.count("limits.client_streams", 64, 1..=1_024),
            http_requests: self.count("limits.http_requests", 1_024, 1..=2_048),
            http_rate: self.count("limits.http_rate", 50_000, 1..=1_000_000),
            output_per_job_bytes: self.bytes("limits.output_per_job", "64MiB", 1 << 20..=1 << 40),
            output_per_node_bytes: self.bytes("limits.output_per_node", "4GiB", 1 << 20..=1 << 50),
            images_bytes: self.bytes("limits.images", "20GiB", 0..=1 << 50),
            workspace_copies_bytes: self.optional_bytes("limits.workspace_copies", 0..=1 << 50),
            cache_directories_bytes: self.bytes("limits.cache_directories", "10GiB", 0..=1 << 50),
            directory_per_job_bytes: self.bytes("limits.directory_per_job", "10GiB", 1 << 20..=1 << 50),
        }
    }

    fn log(&mut self) -> LogConfig {
        let format = self.read("log.format", "text", |raw| match value::text(raw).as_deref() {
            Ok("text") => Ok(LogFormat::Text),
            Ok("json") => Ok(LogFormat::Json),
            _ => Err("\"text\" or \"json\""),
        });
        let filter = self.read("log.filter", "info", |raw| {
            let filter = value::text(raw)?;
            match filter.parse::<tracing_subscriber::filter::Targets>() {
                Ok(_) => Ok(filter),
                Err(_) => Err("directives such as \"info,quorla_node=debug\""),
            }
        });
        LogConfig { format, filter, file: self.optional("log.file", value::path).map(PathBuf::from) }
    }

    fn audit(&mut self) -> AuditConfig {
        let level = self.read("audit.level", "changes", |raw| {
            let named = AuditLevel::NAMES.into_iter().find(|(name, _)| value::text(raw).as_deref() == Ok(*name));
            named.map(|(_, level)| level).ok_or("\"changes\", \"refusals\", \"reads\" or \"all\"")
        });
        let file = self.optional("audit.file", value::path).filter(|path| !path.is_empty()).map(PathBuf::from);
        AuditConfig { level, file }
    }

    fn read<T>(&mut self, key: &'static str, default: &str, read: impl Fn(&Raw) -> Result<T, Expected>) -> T {
        let found = self.optional(key, &read);
        let default = || read(&Raw::Text(default.to_owned()));
        found.unwrap_or_else(|| default().expect("every default has the form of its key"))
    }

    fn optional<T, E: Display>(&mut self, key: &'static str, read: impl Fn(&Raw) -> Result<T, E>) -> Option<T> {
        let setting = self.draft.settings.get(key)?;
        match read(&setting.raw) {
            Ok(value) => Some(value),
            Err(expected) => {
                let message = format!("{key} must be {expected}, not {}", written(&setting.raw));
                self.invalid(key, message);
                self.unreadable.push(key);
                None
            }
        }
    }

    fn text(&mut self, key: &'static str, default: &str) -> String {
        self.read(key, default, |raw| match value::text(raw) {
            Ok(text) if text.is_empty() => Err("a string that is not empty"),
            other => other,
        })
    }

    fn count(&mut self, key: &'static str, default: u32, range: RangeInclusive<u32>) -> u32 {
        self.optional_count(key, range).unwrap_or(default)
    }

    fn optional_count(&mut self, key: &'static str, range: RangeInclusive<u32>) -> Option<u32> {
        let expected = || format!("a whole number from {} to {}", range.start(), range.end());
        let count = self.optional(key, |raw| value::count(raw).ok_or_else(expected))?;
        self.check_range(key, count, range);
        Some(count)
    }

    fn bytes(&mut self, key: &'static str, default: &str, range: RangeInclusive<u64>) -> u64 {
        let bytes = self.read(key, default, value::bytes);
        self.check_range(key, bytes, range);
        bytes
    }

    fn optional_bytes(&mut self, key: &'static str, range: RangeInclusive<u64>) -> Option<u64> {
        let bytes = self.optional(key, value::bytes)?;
        self.check_range(key, bytes, range);
        Some(bytes)
    }

    fn duration(&mut self, key: &'static str, default: &str, range: RangeInclusive<Duration>) -> Duration {
        let duration = self.read(key, default, value::duration);
        if !range.contains(&duration) {
            let (least, most) = range.into_inner();
            let message = format!("{key} must be from {least:?} to {most:?}, not {duration:?}");
            self.problem(ProblemCode::OutOfRange, key, message);
        }
        duration
    }

    fn address(&mut self, key: &'static str, default: &str) -> SocketAddr {
        let parse = |raw: &Raw| value::text(raw).ok()?.parse().ok();
        self.read(key, default, |raw| parse(raw).ok_or("an address such as \"127.0.0.1:7710\""))
    }

    fn check_name(&mut self, key: &'static str, name: &str) {
        let usable = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        if name.is_empty() || name.len() > 63 || !name.bytes().all(usable) {
            let message = format!("{key} must be 1 to 63 letters, digits, '-', '_' or '.', not {name:?}");
            self.invalid(key, message);
        }
    }

    fn check_labels(&mut self, labels: &BTreeMap<String, String>) {
        let most = |limit: Limit| usize::try_from(limit.max()).expect("a bound fits memory");
        self.check_range("node.labels", labels.len(), 0..=most(Limit::Labels) - abilities::LABELS_MAX);
        let bytes_max = most(Limit::LabelBytes);
        for (name, value) in labels {
            if name.is_empty() || name.len() > bytes_max || value.len() > bytes_max {
                let message =
                    format!("the label {name:?} must have 1 to {bytes_max} bytes, its value at most {bytes_max}");
                self.problem(ProblemCode::OutOfRange, "node.labels", message);
            } else if name.starts_with(abilities::PREFIX) {
                let message = format!("the label {name:?} begins with {:?}, as the node's own do", abilities::PREFIX);
                self.invalid("node.labels", message);
            } else if name.contains(['=', '\0']) || value.contains('\0') {
                let message = format!("the label {name:?} must not contain '=', and neither part of it NUL");
                self.invalid("node.labels", message);
            }
        }
    }

    fn check_range<T: PartialOrd + Display>(&mut self, key: &'static str, value: T, range: RangeInclusive<T>) {
        if !range.contains(&value) {
            let (least, most) = range.into_inner();
            let message = format!("{key} must be from {least} to {most}, not {value}");
            self.problem(ProblemCode::OutOfRange, key, message);
        }
    }

    fn invalid(&mut self, key: &'static str, message: String) {
        self.problem(ProblemCode::InvalidValue, key, message);
    }

    fn problem(&mut self, code: ProblemCode, key: &'static str, message: String) {
        self.problems.add(code, &self.draft.origin(key), Some(key), message);
    }
}

/// A path from the root of a hierarchy that does not climb out of it.
fn cgroup(raw: &Raw) -> Result<PathBuf, Expected> {
    let expected = "an absolute path such as \"/quorla\", without \"..\"";
    let path = PathBuf::from(value::text(raw)?);
    let plain = path.components().all(|part| matches!(part, Component::RootDir | Component::Normal(_)));
    if plain && path.is_absolute() && path.components().count() > 1 { Ok(path) } else { Err(expected) }
}

fn advertised_address(raw: &Raw) -> Result<String, Expected> {
    let text = value::text(raw).ok().filter(|text| is_host_and_port(text)).ok_or("of the form host:port")?;
    if text.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_unspecified()) {
        return Err("an address that other nodes can connect to, such as \"10.0.0.1:7710\"");
    }
    Ok(text)
}

fn is_host_and_port(text: &str) -> bool {
    let Some((host, port)) = text.rsplit_once(':') else {
        return false;
    };
    let plain = host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:[]".contains(&byte));
    !host.is_empty() && plain && port.parse::<u16>().is_ok_and(|port| port > 0)
}

/// The machine's name, cut to what a node name may contain.
fn host_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let usable = |letter: &char| letter.is_ascii_alphanumeric() || "-_.".contains(*letter);
    let name: String = name.chars().filter(usable).take(63).collect();
    if name.is_empty() { "node".to_owned() } else { name }
}

fn written(raw: &Raw) -> String {
    match raw {
        Raw::Text(text) => format!("{text:?}"),
        Raw::Integer(number) => number.to_string(),
        Raw::Float(number) => format!("{number:?}"),
        Raw::List(_) => "a list".to_owned(),
        Raw::Table(_) => "a table".to_owned(),
        Raw::Unsupported(description) => description.clone(),
    }
}
