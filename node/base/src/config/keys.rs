//! All configuration keys, with their purposes and defaults. Unused keys are not listed.

/// One configuration key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Key {
    /// Section and key: `node.name`.
    pub path: &'static str,
    /// The default as it would be written, or the rule that gives it in parentheses.
    pub default: &'static str,
    /// What it controls.
    pub drives: &'static str,
}

const fn key(path: &'static str, default: &'static str, drives: &'static str) -> Key {
    Key { path, default, drives }
}

/// All keys, in the order of the documented sample.
pub const KEYS: &[Key] = &[
    key("node.name", "(host name)", "the node's name in lists, logs, gossip and QUORLA_NODE"),
    key("node.data_dir", "/var/lib/quorla/data", "where log, state, snapshots and output are kept"),
    key("node.work_dir", "(work beside data_dir)", "where jobs get their working directories and caches"),
    key("node.bind", "127.0.0.1:7710", "the UDP address of the QUIC endpoint"),
    key("node.advertise", "(node.bind)", "the address that gossip and the membership publish"),
    key("node.stop_deadline", "30s", "how long what runs here may go on when the node is asked to stop (SIGTERM)"),
    key("node.labels", "{}", "the labels registered in the ledger, which job constraints match"),
    key("cluster.name", "quorla", "keeps the gossip of two clusters apart"),
    key("cluster.seeds", "[]", "whom to ask first for the others"),
    key("cluster.token_addresses", "(those of three voters)", "the addresses in the tokens that this node creates"),
    key("cluster.expect", "1", "the number of nodes at which learners are promoted to voters"),
    key("cluster.voters", "3", "how many nodes vote on the ledger of a cluster that is founded here"),
    key("cluster.replace_after", "2m", "the time without progress after which a voter is replaced"),
    key("cluster.spread", "zone", "the label over whose values the voters are spread, or none"),
    key("cluster.capacity_low_after", "30s", "how long jobs lack a place before quorla.capacity.low is published"),
    key("transport.cert", "(keys/node.crt beside data_dir)", "the certificate of the endpoint"),
    key("transport.key", "(keys/node.key beside data_dir)", "the private key of the endpoint"),
    key("transport.ca", "(keys/ca.crt beside data_dir)", "the CAs that peers and clients are checked against"),
    key("transport.idle_timeout", "10s", "the silence after which a connection counts as lost"),
    key("trust.certificate_life", "90d", "how long certificates are valid that this node issues"),
    key("gossip.interval", "1s", "the pause between gossip rounds"),
    key("gossip.suspect_after", "5s", "the silence after which a member is not shown as live"),
    key("raft.heartbeat", "250ms", "the pause between the leader's heartbeats"),
    key("raft.election_timeout", "600ms", "an election starts after about 1.5 times this without a heartbeat"),
    key("raft.snapshot_every", "64MiB", "the bytes of log after which a snapshot is built"),
    key("lease.ttl", "10s", "how long attempts go on without a renewed lease"),
    key("lease.skew", "1s", "the allowance for clocks of different speed when a lease lapses"),
    key("resources.cpu", "(cores of the machine)", "the CPU that jobs may reserve here"),
    key("resources.memory", "(three quarters of the machine's)", "the memory that jobs may reserve here"),
    key("resources.slots", "(4 per core)", "the attempts that run here at once"),
    key("resources.cgroup", "(the node's own)", "the cgroup below which jobs with limits get theirs"),
    key("resources.run_as", "(any but root)", "the users that jobs may name to run as here"),
    key("resources.run_as_default", "(nobody)", "the user that jobs run as here which name none"),
    key("resources.team_separation", "full", "whether teams may share a node that can't keep them fully apart"),
    key("resources.team_uids_from", "2000000000", "the first of the user ids that the jobs of teams run as"),
    key("resources.path", "(the usual directories)", "the PATH of jobs that have no sandbox and set none"),
    key("http.bind", "127.0.0.1:7711", "the TCP address of health, readiness, metrics and the HTTP API"),
    key("http.cert", "(none)", "the certificate of that port, without which only this machine can ask"),
    key("http.key", "(none)", "its private key"),
    key("http.tls_min", "1.2", "the oldest version of TLS that this port accepts: 1.2 or 1.3"),
    key("http.origins", "[]", "the origins of the web pages that may use the HTTP API"),
    key("http.max_body", "4MiB", "the largest HTTP request body, and the longest line of a longer one"),
    key("gateway.bind", "(127.0.0.1:7780, once a route exists)", "the TCP address of the routes of services"),
    key("gateway.cert", "(none)", "the certificate of that port, without which it speaks plain HTTP"),
    key("gateway.key", "(none)", "its private key"),
    key("gateway.tls_min", "1.2", "the oldest version of TLS that this port accepts: 1.2 or 1.3"),
    key("gateway.tls_ends_at", "node", "node, or proxy if all requests come through a proxy that ends TLS"),
    key("gateway.trusted_proxies", "[]", "the addresses and networks whose X-Forwarded headers are kept"),
    key("gateway.connections", "(16384, or 1/8 of the open files)", "the connections to the gateway at once"),
    key("gateway.health_path", "(none)", "the path at which the gateway answers health checks of load balancers"),
    key("gateway.keep_alive", "75s", "how long an idle connection to the gateway stays open"),
    key("gateway.stop_delay", "(5s, or 0s on loopback)", "how long the gateway accepts requests after SIGTERM"),
    key("proxy.allowed_ranges", "[]", "the private addresses and networks to which allowed hosts of jobs may lead"),
    key("proxy.connections", "(4096, or 1/8 of the open files)", "the connections of jobs with allowed hosts at once"),
    key("proxy.bytes_per_hour", "100GiB", "the bytes that one attempt may pass through the proxy in an hour"),
    key("limits.client_connections", "256", "the client connections accepted at once"),
    key("limits.client_streams", "64", "the streams at once on one client connection"),
    key("limits.http_requests", "1024", "the HTTP requests that one token may have in progress here"),
    key("limits.http_rate", "50000", "the HTTP requests that one token may begin here in a second"),
    key("limits.output_per_job", "64MiB", "the bytes of output kept here of one job; the newest stay"),
    key("limits.output_per_node", "4GiB", "the bytes of output kept here of all jobs; the newest stay"),
    key("limits.directory_per_job", "10GiB", "the bytes that a job's fresh working directory may take here"),
    key("limits.cache_directories", "10GiB", "the bytes that stay here in the XDG_CACHE_HOME of jobs"),
    key("limits.images", "20GiB", "the bytes of unpacked images that stay here"),
    key("limits.workspace_copies", "(10GiB; 0B if encrypted)", "the bytes of workspaces kept for their next jobs"),
    key(
        "disk.low_percent",
        "10",
        "the free share of the disk below which no new attempts come here and output is not recorded",
    ),
    key("disk.low_bytes", "10GiB", "the free bytes that are enough whatever their share is"),
    key(
        "disk.critical_percent",
        "5",
        "the free share of the disk below which submits are refused where this node leads",
    ),
    key("disk.critical_bytes", "5GiB", "the free bytes that are enough for submits whatever their share is"),
    key("disk.ballast", "64MiB", "the size of a file that is freed when the disk is all but full"),
    key("disk.check_every", "2s", "the pause between two looks at the disk"),
    key("retention.hot", "7d", "the age at which the leader expires ended jobs and arrays"),
    key("retention.jobs", "1000000", "the ended jobs that the leader keeps"),
    key("retention.jobs_bytes", "4GiB", "the bytes of ended jobs that the leader keeps"),
    key("retention.arrays", "100000", "the ended arrays that the leader keeps"),
    key("retention.tasks", "4000000", "the tasks of ended arrays that the leader keeps"),
    key("retention.arrays_bytes", "4GiB", "the bytes of ended arrays that the leader keeps"),
    key("retention.events", "1d", "the age at which the leader expires events"),
    key("retention.events_bytes", "256MiB", "the bytes of events that the leader keeps"),
    key("retention.published", "7d", "the age at which the leader expires published events"),
    key("retention.published_bytes", "1GiB", "the bytes of published events that the leader keeps"),
    key("retention.audit", "365d", "the age at which the leader expires rows of the audit log"),
    key("retention.audit_bytes", "256MiB", "the bytes of the audit log that the leader keeps"),
    key("retention.logs", "7d", "the age at which output is removed here"),
    key(
        "retention.files_bytes",
        "(half of the disk)",
        "the bytes of file sets at which the oldest jobs with files and no retention expire",
    ),
    key("retention.output_bytes", "10GiB", "the bytes of saved output that the leader keeps"),
    key("retention.unused_files", "1h", "the time after its upload at which a file set expires that nothing names"),
    key("files.target", "(the voters)", "the bucket that keeps file sets in the place of the voters' disks"),
    key("files.cache_bytes", "10GiB", "the bytes of file sets that stay on a node which does not keep them all"),
    key("files.check_every", "7d", "the time between two checks of all pieces of files here"),
    key("files.save_output_every", "1m", "how often the output of a job that runs here is saved in the cluster"),
    key("files.save_workspace_every", "5m", "how often a session that runs here saves its workspace"),
    key("archive.target", "(none)", "where the leader keeps ended jobs and their output beyond their retention"),
    key("archive.every", "10m", "how long an ended job waits at most to be archived"),
    key("archive.encryption", "(none)", "\"none\" lets an encrypted cluster have an archive, which is readable"),
    key("backup.target", "(none)", "where the leader keeps copies of the ledger"),
    key("backup.every", "1d", "the age of the newest backup at which the leader makes another one"),
    key("backup.keep", "14", "the backups that stay in the target"),
    key("backup.keep_daily", "0", "the days of which the first backup stays, too"),
    key("backup.key", "(none)", "the file of the key that seals backups"),
    key("encryption.key", "(none)", "the file, systemd credential or command that gives the key of all stored data"),
    key("notify.hosts", "[]", "the hosts to which the leader may post notifications"),
    key("notify.secret", "notify", "the name of the secret that signs notifications"),
    key("notify.console_url", "(none)", "the address of a console, for links in notifications"),
    key("oidc.issuer", "(none)", "the identity provider through which people log in to the console"),
    key("oidc.client_id", "(none)", "the id that the provider has given this cluster"),
    key("oidc.client_secret_file", "(none)", "the file with the secret of that id"),
    key("oidc.console_url", "(none)", "the address of this node's console, as browsers use it"),
    key("oidc.scopes", "[]", "the scopes to request beside openid; none: profile, email, and groups if offered"),
    key("oidc.name_claim", "email", "the claim with a person's name"),
    key("oidc.role_claim", "groups", "the claim whose values give roles"),
    key("oidc.admins", "[]", "the values of that claim that give the role admin"),
    key("oidc.operators", "[]", "the values that give the role operator"),
    key("oidc.clients", "[]", "the values that give the role client"),
    key("oidc.viewers", "[]", "the values that give the role viewer"),
    key("oidc.inputs", "[]", "the values that give the permission for inputs"),
    key("oidc.session", "12h", "how long a login lasts"),
    key("mcp.approval", "answers", "the tools at /mcp that need a person's approval"),
    key("mcp.origins", "[]", "the values of the header Origin that /mcp accepts"),
    key("traces.endpoint", "(none)", "the collector that gets spans, as OTLP over HTTP"),
    key("traces.headers", "{}", "the headers of requests to it"),
    key("traces.compression", "none", "whether those requests are compressed: none or gzip"),
    key("traces.timeout", "10s", "how long one of them may take"),
    key("traces.ca", "(the machine's)", "the CAs that the collector's certificate is checked against"),
    key("traces.cert", "(none)", "the certificate that this node shows to the collector"),
    key("traces.key", "(none)", "its private key"),
    key("traces.service", "quorla", "the service.name of spans"),
    key("traces.resource", "{}", "further attributes of their sender"),
    key("traces.sampler", "parentbased_traceidratio", "how the traces are chosen that are sent"),
    key("traces.ratio", "1", "the share of traces that is sent"),
    key("traces.view_url", "(none)", "the address of a trace's page, for links from jobs"),
    key("metrics.bind", "(none)", "the TCP address of a port with only health, readiness and metrics, without TLS"),
    key("metrics.path", "/metrics", "the HTTP path of the Prometheus metrics"),
    key("log.format", "text", "the form of log lines: text or json"),
    key("log.filter", "info", "which log lines are written"),
    key("log.file", "(standard error)", "the file that log lines go to, reopened on SIGHUP"),
    key("audit.level", "changes", "which requests get an audit line: changes (none), refusals, reads or all"),
    key("audit.file", "(the log)", "the file that audit lines go to, as JSON, reopened on SIGHUP"),
];

/// How different a known name may be and still be suggested (normalised, 1 is equal).
const SIMILARITY_MIN: f64 = 0.5;

/// Whether `path` is a key.
pub(super) fn known(path: &str) -> Option<&'static str> {
    KEYS.iter().map(|key| key.path).find(|known| *known == path)
}

/// The lowercase name of a counted resource that `path` sets, such as `gpu`. A name that differs from a key of the
/// section only in case, or in one letter, is a misspelt key.
pub(super) fn counted_resource(path: &str) -> Option<String> {
    let name = path.strip_prefix("resources.")?.to_lowercase();
    // `gpu` is one letter away from `cpu`.
    let typos_max = usize::from(name.len() > 3);
    let is_near = |known: &str| strsim::damerau_levenshtein(known, &path.to_lowercase()) <= typos_max;
    (!KEYS.iter().any(|key| is_near(key.path))).then_some(name)
}

/// Whether `name` is a section.
pub(super) fn is_section(name: &str) -> bool {
    sections().any(|section| section == name)
}

/// Suggestions for an unknown key: the keys with this name in any section, and then the most similar key.
pub(super) fn nearest(path: &str) -> Vec<&'static str> {
    let name = path.split_once('.').map_or(path, |(_, name)| name);
    let named: Vec<_> = sections_with(name).filter_map(|section| known(&format!("{section}.{name}"))).collect();
    match nearest_of(path, KEYS.iter().map(|key| key.path)) {
        // Only the section is misspelt.
        Some(similar) if name != path && named.contains(&similar) => vec![similar],
        similar => named.iter().copied().chain(similar.filter(|key| !named.contains(key))).collect(),
    }
}

/// The sections that have a key with this name.
pub(super) fn sections_with(name: &str) -> impl Iterator<Item = &'static str> {
    let keys = KEYS.iter().filter_map(|key| key.path.split_once('.'));
    keys.filter(move |(_, key)| *key == name).map(|(section, _)| section)
}

/// The known section that `name` was probably meant to be.
pub(super) fn nearest_section(name: &str) -> Option<&'static str> {
    nearest_of(name, sections())
}

fn sections() -> impl Iterator<Item = &'static str> {
    KEYS.iter().filter_map(|key| key.path.split_once('.')).map(|(section, _)| section)
}

fn nearest_of(name: &str, known: impl Iterator<Item = &'static str>) -> Option<&'static str> {
    known
        .map(|known| (strsim::normalized_damerau_levenshtein(name, known), known))
        .filter(|(similarity, _)| *similarity >= SIMILARITY_MIN)
        .max_by(|left, right| left.0.total_cmp(&right.0))
        .map(|(_, known)| known)
}
