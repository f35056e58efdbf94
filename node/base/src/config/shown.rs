//! The effective configuration in the syntax of the file, for administrators who ask a running node.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Map, Value, json};

use super::{Config, LogFormat, TlsFiles, TlsVersion};
use crate::clock::millis;

/// Units of a span, largest first, in milliseconds.
const SPANS: [(u64, &str); 5] = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1_000, "s"), (1, "ms")];
/// Units of a size, largest first, as the bits that they shift by.
const SIZES: [(u32, &str); 4] = [(40, "TiB"), (30, "GiB"), (20, "MiB"), (10, "KiB")];

impl Config {
    /// Sections with their keys. A value is null if it is unset or the node determines it. For secrets, only the names
    /// of their files appear.
    pub fn shown(&self) -> Value {
        let mut sections = Map::new();
        let keys =
            [self.of_node(), self.of_cluster(), self.of_jobs(), self.of_storage(), self.of_operators(), self.of_oidc()];
        for (path, value) in keys.into_iter().flatten().chain(self.of_traces()) {
            let (section, key) = path.split_once('.').expect("a key has a section");
            sections.entry(section).or_insert_with(|| json!({}))[key] = value;
        }
        for (name, amount) in &self.resources.counted_resources {
            sections["resources"][name] = json!(amount);
        }
        Value::Object(sections)
    }

    fn of_node(&self) -> Vec<(&'static str, Value)> {
        let node = &self.node;
        let transport = &self.transport;
        vec![
            ("node.name", json!(node.name)),
            ("node.data_dir", json!(node.data_dir)),
            ("node.work_dir", json!(node.work_dir)),
            ("node.bind", json!(node.bind)),
            ("node.advertise", json!(node.advertise)),
            ("node.stop_deadline", span(node.stop_deadline)),
            ("node.labels", json!(node.labels)),
            ("transport.cert", json!(transport.files.certificate)),
            ("transport.key", json!(transport.files.key)),
            ("transport.ca", json!(transport.files.ca)),
            ("transport.idle_timeout", span(transport.idle_timeout)),
            ("trust.certificate_life", span(self.trust.certificate_life)),
        ]
    }

    fn of_cluster(&self) -> Vec<(&'static str, Value)> {
        let cluster = &self.cluster;
        let gossip = &self.gossip;
        let raft = &self.raft;
        vec![
            ("cluster.name", json!(cluster.name)),
            ("cluster.seeds", json!(cluster.seeds)),
            ("cluster.token_addresses", json!(cluster.token_addresses)),
            ("cluster.expect", json!(cluster.expect)),
            ("cluster.voters", json!(cluster.voters)),
            ("cluster.replace_after", span(cluster.replace_after)),
            ("cluster.spread", json!(cluster.spread.as_deref().unwrap_or("none"))),
            ("cluster.capacity_low_after", span(cluster.capacity_low_after)),
            ("gossip.interval", span(gossip.interval)),
            ("gossip.suspect_after", span(gossip.suspect_after)),
            ("raft.heartbeat", span(raft.heartbeat)),
            ("raft.election_timeout", span(raft.election_timeout)),
            ("raft.snapshot_every", size(raft.snapshot_every_bytes)),
            ("lease.ttl", span(self.lease.ttl)),
            ("lease.skew", span(self.lease.skew)),
        ]
    }

    fn of_jobs(&self) -> Vec<(&'static str, Value)> {
        let resources = &self.resources;
        let limits = &self.limits;
        let cores = |milli: u64| format!("{}.{:03}", milli / 1_000, milli % 1_000);
        vec![
            ("resources.cpu", json!(resources.cpu_milli.map(cores))),
            ("resources.memory", json!(resources.memory_bytes.map(size))),
            ("resources.slots", json!(resources.slots)),
            ("resources.cgroup", json!(resources.cgroup)),
            ("resources.run_as", json!(resources.run_as)),
            ("resources.run_as_default", json!(resources.run_as_default.setting())),
            ("resources.team_separation", json!(if resources.is_team_separation_partial { "partial" } else { "full" })),
            ("resources.team_uids_from", json!(resources.team_uids_from)),
            ("resources.path", json!(resources.path)),
            ("limits.client_connections", json!(limits.client_connections)),
            ("limits.client_streams", json!(limits.client_streams)),
            ("limits.http_requests", json!(limits.http_requests)),
            ("limits.http_rate", json!(limits.http_rate)),
            ("limits.output_per_job", size(limits.output_per_job_bytes)),
            ("limits.output_per_node", size(limits.output_per_node_bytes)),
            ("limits.cache_directories", size(limits.cache_directories_bytes)),
            ("limits.images", size(limits.images_bytes)),
            ("limits.workspace_copies", json!(limits.workspace_copies_bytes.map(size))),
            ("limits.directory_per_job", size(limits.directory_per_job_bytes)),
        ]
    }

    fn of_storage(&self) -> Vec<(&'static str, Value)> {
        let disk = &self.disk;
        let retention = &self.retention;
        let backup = &self.backup;
        vec![
            ("disk.low_percent", json!(disk.low_percent)),
            ("disk.low_bytes", size(disk.low_bytes)),
            ("disk.critical_percent", json!(disk.critical_percent)),
            ("disk.critical_bytes", size(disk.critical_bytes)),
            ("disk.ballast", size(disk.ballast_bytes)),
            ("disk.check_every", span(disk.check_every)),
            ("retention.hot", span(retention.hot)),
            ("retention.jobs", json!(retention.jobs)),
            ("retention.jobs_bytes", size(retention.jobs_bytes)),
            ("retention.arrays", json!(retention.arrays)),
            ("retention.tasks", json!(retention.tasks)),
            ("retention.arrays_bytes", size(retention.arrays_bytes)),
            ("retention.events", span(retention.events)),
            ("retention.events_bytes", size(retention.events_bytes)),
            ("retention.published", span(retention.published)),
            ("retention.published_bytes", size(retention.published_bytes)),
            ("retention.audit", span(retention.audit)),
            ("retention.audit_bytes", size(retention.audit_bytes)),
            ("retention.logs", span(retention.logs)),
            ("retention.files_bytes", json!(self.files.files_bytes.map(size))),
            ("retention.output_bytes", size(self.files.output_bytes)),
            ("retention.unused_files", span(self.files.unused)),
            ("files.target", json!(self.files.target.as_deref().map(address))),
            ("files.cache_bytes", size(self.files.cache_bytes)),
            ("files.save_output_every", span(self.files.save_output_every)),
            ("files.save_workspace_every", span(self.files.save_workspace_every)),
            ("files.check_every", span(self.files.check_every)),
            ("archive.target", json!(self.archive.target.as_str().map(address))),
            ("archive.every", span(self.archive.every)),
            ("archive.encryption", json!(self.archive.allows_plain.then_some("none"))),
            ("backup.target", json!(backup.target.as_deref().map(address))),
            ("encryption.key", json!(self.encryption.key.as_ref().map(ToString::to_string))),
            ("backup.every", span(backup.every)),
            ("backup.keep", json!(backup.keep)),
            ("backup.keep_daily", json!(backup.keep_daily)),
            ("backup.key", json!(backup.key)),
        ]
    }

    fn of_operators(&self) -> Vec<(&'static str, Value)> {
        let http = &self.http;
        let gateway = &self.gateway;
        let log = &self.log;
        let proxies: Vec<String> = gateway.trusted_proxies.iter().map(ToString::to_string).collect();
        let format = match log.format {
            LogFormat::Text => "text",
            LogFormat::Json => "json",
        };
        vec![
            ("http.bind", json!(http.bind)),
            ("http.cert", json!(http.files.as_ref().map(|files| &files.certificate))),
            ("http.key", json!(http.files.as_ref().map(|files| &files.key))),
            ("http.tls_min", tls_min(http.files.as_ref())),
            ("http.origins", json!(http.origins)),
            ("http.max_body", size(http.body_bytes_max)),
            ("gateway.bind", json!(gateway.bind)),
            ("gateway.cert", json!(gateway.files.as_ref().map(|files| &files.certificate))),
            ("gateway.key", json!(gateway.files.as_ref().map(|files| &files.key))),
            ("gateway.tls_min", tls_min(gateway.files.as_ref())),
            ("gateway.tls_ends_at", json!(if gateway.is_behind_tls_proxy { "proxy" } else { "node" })),
            ("gateway.trusted_proxies", json!(proxies)),
            ("gateway.connections", json!(gateway.connections)),
            ("gateway.health_path", json!(gateway.health_path)),
            ("gateway.keep_alive", span(gateway.keep_alive)),
            ("gateway.stop_delay", span(gateway.stop_delay)),
            ("proxy.allowed_ranges", self.proxy.allowed_ranges.iter().map(ToString::to_string).collect()),
            ("proxy.connections", json!(self.proxy.connections)),
            ("proxy.bytes_per_hour", size(self.proxy.bytes_per_hour)),
            ("notify.hosts", json!(self.notify.hosts)),
            ("notify.secret", json!(self.notify.secret)),
            ("notify.console_url", json!(self.notify.console_url)),
            ("mcp.approval", json!(self.mcp.approval.as_str())),
            ("mcp.origins", json!(self.mcp.origins)),
            ("metrics.bind", json!(self.metrics.bind)),
            ("metrics.path", json!(self.metrics.path)),
            ("log.format", json!(format)),
            ("log.filter", json!(log.filter)),
            ("log.file", json!(log.file)),
            ("audit.level", json!(self.audit.level.as_str())),
            ("audit.file", json!(self.audit.file)),
        ]
    }

    fn of_traces(&self) -> Vec<(&'static str, Value)> {
        let sampler = self.traces.sampler;
        let collector = self.traces.collector.as_ref();
        let hidden =
            |headers: &BTreeMap<String, String>| -> Value { headers.keys().map(|name| (name, "***")).collect() };
        let identity = collector.and_then(|collector| collector.identity.as_ref());
        vec![
            ("traces.endpoint", json!(collector.map(|collector| address(collector.endpoint.as_str())))),
            ("traces.headers", json!(collector.map(|collector| hidden(&collector.headers)))),
            ("traces.compression", json!(collector.map(|collector| if collector.gzip { "gzip" } else { "none" }))),
            ("traces.timeout", json!(collector.map(|collector| span(collector.timeout)))),
            ("traces.ca", json!(collector.map(|collector| &collector.ca))),
            ("traces.cert", json!(identity.map(|(certificate, _)| certificate))),
            ("traces.key", json!(identity.map(|(_, key)| key))),
            ("traces.service", json!(collector.map(|collector| collector.resource.get("service.name")))),
            ("traces.resource", json!(collector.map(|collector| &collector.resource))),
            ("traces.sampler", json!(if sampler.follows_caller { "parentbased_traceidratio" } else { "traceidratio" })),
            ("traces.ratio", json!(sampler.ratio)),
            ("traces.view_url", json!(self.traces.view_url)),
        ]
    }

    fn of_oidc(&self) -> Vec<(&'static str, Value)> {
        let oidc = &self.oidc;
        let mut keys = vec![
            ("oidc.issuer", json!(oidc.issuer)),
            ("oidc.client_id", json!(oidc.client_id)),
            ("oidc.client_secret_file", json!(oidc.client_secret_file)),
            ("oidc.console_url", json!(oidc.console_url)),
            ("oidc.scopes", json!(oidc.scopes)),
            ("oidc.name_claim", json!(oidc.name_claim)),
            ("oidc.role_claim", json!(oidc.role_claim)),
            ("oidc.inputs", json!(oidc.inputs)),
            ("oidc.session", span(oidc.session)),
        ];
        keys.extend(oidc.roles.iter().map(|(key, _, values)| (*key, json!(values))));
        keys
    }
}

/// An address without any credentials that it contains.
fn address(target: &str) -> String {
    let named = target.split_once("://").and_then(|(scheme, rest)| Some((scheme, rest.rsplit_once('@')?.1)));
    named.map_or_else(|| target.to_owned(), |(scheme, place)| format!("{scheme}://***@{place}"))
}

fn tls_min(files: Option<&TlsFiles>) -> Value {
    json!(files.map(|files| if files.version_min == TlsVersion::V1_3 { "1.3" } else { "1.2" }))
}

fn span(span: Duration) -> Value {
    let ms = millis(span);
    let (unit, name) = SPANS.into_iter().find(|(unit, _)| ms.is_multiple_of(*unit)).unwrap_or((1, "ms"));
    json!(format!("{}{name}", ms / unit))
}

fn size(bytes: u64) -> Value {
    let whole = SIZES.into_iter().find(|(bits, _)| bytes > 0 && bytes.is_multiple_of(1 << bits));
    json!(whole.map_or_else(|| format!("{bytes}B"), |(bits, name)| format!("{}{name}", bytes >> bits)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{KEYS, Sources};

    #[test]
    fn credentials_in_an_address_are_not_shown() {
        assert_eq!(address("s3://key:secret@bucket/path"), "s3://***@bucket/path");
        assert_eq!(address("s3://key:se/cr@et@bucket/path"), "s3://***@bucket/path");
        assert_eq!(address("/backups/of@home"), "/backups/of@home");
    }

    #[test]
    fn what_is_shown_can_be_written_and_means_the_same() {
        let config = Config::parse(include_str!("../../../../cluster.toml"), "cluster.toml".as_ref()).unwrap();
        let shown = config.shown();
        let mut overrides = Vec::new();
        for key in KEYS {
            let (section, name) = key.path.split_once('.').unwrap();
            let text = match shown[section].get(name).unwrap_or_else(|| panic!("{} is not shown", key.path)) {
                Value::Null => continue,
                Value::String(text) => text.clone(),
                Value::Array(items) => items.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(","),
                Value::Object(pairs) => {
                    let pair = |(name, value): (&String, &Value)| format!("{name}={}", value.as_str().unwrap());
                    pairs.iter().map(pair).collect::<Vec<_>>().join(",")
                }
                other => other.to_string(),
            };
            overrides.push((key.path.to_owned(), text));
        }
        let written = Config::load(&Sources { overrides, ..Sources::default() }).unwrap();
        // A default that is written out can get a warning.
        assert_eq!(Config { warnings: config.warnings.clone(), ..written }, config);
    }
}
