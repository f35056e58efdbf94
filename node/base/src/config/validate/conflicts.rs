//! Finds values that are valid alone, but contradict each other.

use super::Reader;
use crate::config::{ArchiveTarget, Config, KeySource, ProblemCode};

impl Reader<'_> {
    pub(super) fn check_conflicts(&mut self, config: &Config) {
        if config.node.bind.ip().is_unspecified() && config.node.advertise.is_none() {
            let message = format!("node.advertise must be set: others can't dial {}", config.node.bind);
            self.report_conflict("node.bind", &["node.advertise"], message);
        }
        self.check_encryption(config);
        let raft = &config.raft;
        if raft.election_timeout < raft.heartbeat * 2 {
            let message = format!(
                "raft.election_timeout ({:?}) must be at least two heartbeats ({:?} each)",
                raft.election_timeout, raft.heartbeat
            );
            self.report_conflict("raft.election_timeout", &["raft.heartbeat"], message);
        }
        if config.lease.ttl < config.lease.skew * 4 {
            let message = format!(
                "lease.ttl ({:?}) must be at least four times lease.skew ({:?})",
                config.lease.ttl, config.lease.skew
            );
            self.report_conflict("lease.ttl", &["lease.skew"], message);
        }
        let limits = &config.limits;
        if limits.output_per_node_bytes < limits.output_per_job_bytes {
            let message = format!(
                "limits.output_per_node ({} bytes) must be at least limits.output_per_job ({} bytes)",
                limits.output_per_node_bytes, limits.output_per_job_bytes
            );
            self.report_conflict("limits.output_per_node", &["limits.output_per_job"], message);
        }
        if config.gossip.suspect_after < config.gossip.interval * 2 {
            let message = format!(
                "gossip.suspect_after ({:?}) must be at least two gossip.interval ({:?})",
                config.gossip.suspect_after, config.gossip.interval
            );
            self.report_conflict("gossip.suspect_after", &["gossip.interval"], message);
        }
    }

    fn check_encryption(&mut self, config: &Config) {
        let Some(source) = &config.encryption.key else { return };
        if config.backup.target.is_some() && config.backup.key.is_none() {
            let message = "backup.key must be set with encryption.key, or backups would have files and output in plain";
            self.report_conflict("backup.target", &["encryption.key"], message.to_owned());
        }
        if matches!(config.archive.target, ArchiveTarget::At(_)) && !config.archive.allows_plain {
            let message = "the archive is not encrypted, although encryption.key is set; if its target protects it, \
                set archive.encryption = \"none\"";
            self.report_conflict("archive.target", &["encryption.key", "archive.encryption"], message.to_owned());
        }
        if matches!(source, KeySource::File(path) if path.starts_with(&config.node.data_dir)) {
            let message = "encryption.key must not be inside of node.data_dir, with the data that it protects";
            self.report_conflict("encryption.key", &["node.data_dir"], message.to_owned());
        }
    }

    /// Reports that `key` contradicts `others`. The report points to the first of these keys that is set.
    ///
    /// Reports nothing if one of the values could not be read, because the check has seen the default in its place.
    pub(super) fn report_conflict(&mut self, key: &str, others: &[&str], mut message: String) {
        let mut keys = std::iter::once(key).chain(others.iter().copied());
        if keys.clone().any(|key| self.unreadable.contains(&key)) {
            return;
        }
        let set = keys.find(|key| self.draft.settings.contains_key(*key)).unwrap_or(key);
        if set != key {
            message = format!("{message}; {key} has its default value");
        }
        self.problems.add(ProblemCode::Conflict, &self.draft.origin(set), Some(key), message);
    }
}
