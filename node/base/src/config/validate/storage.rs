//! What a node keeps and for how long, and how much room it leaves for it.

use std::{path::PathBuf, time::Duration};

use quorla_api::limits::{RETENTION_MS_MAX, RETENTION_MS_MIN};
use quorla_ledger::{
    limits::{
        CERTIFICATE_LIFE_MAX, ENDED_ARRAY_BYTES_MAX, ENDED_ARRAYS_MAX, ENDED_BYTES_MAX, ENDED_JOBS_MAX,
        ENDED_TASKS_MAX, EVENTS_AGE_MAX, EVENTS_BYTES_MAX,
    },
    units::Millis,
};

use super::{DAY, MINUTE, MS, Reader, SECOND};
use crate::{
    config::{
        ArchiveConfig, ArchiveTarget, BackupConfig, DiskConfig, EncryptionConfig, KeySource, RetentionConfig,
        TrustConfig, encryption::is_key, problem::ProblemCode, value,
    },
    store_address::check_target,
};

/// More than half of a disk is never kept free.
const DISK_PERCENT_MAX: u32 = 50;

impl Reader<'_> {
    pub(super) fn trust(&mut self) -> TrustConfig {
        let Millis(most) = CERTIFICATE_LIFE_MAX;
        let certificate_life = self.duration("trust.certificate_life", "90d", MINUTE..=Duration::from_millis(most));
        TrustConfig { certificate_life }
    }

    pub(super) fn disk(&mut self) -> DiskConfig {
        let disk = DiskConfig {
            low_percent: self.count("disk.low_percent", 10, 0..=DISK_PERCENT_MAX),
            low_bytes: self.bytes("disk.low_bytes", "10GiB", 0..=1 << 50),
            critical_percent: self.count("disk.critical_percent", 5, 0..=DISK_PERCENT_MAX),
            critical_bytes: self.bytes("disk.critical_bytes", "5GiB", 0..=1 << 50),
            ballast_bytes: self.bytes("disk.ballast", "64MiB", 0..=1 << 30),
            check_every: self.duration("disk.check_every", "2s", MS * 100..=MINUTE),
        };
        for (critical, low, key, other) in [
            (disk.critical_percent.into(), disk.low_percent.into(), "disk.critical_percent", "disk.low_percent"),
            (disk.critical_bytes, disk.low_bytes, "disk.critical_bytes", "disk.low_bytes"),
        ] {
            if critical > low {
                let message = format!("{key} ({critical}) must be at most {other} ({low})");
                self.report_conflict(key, &[other], message);
            }
        }
        disk
    }

    pub(super) fn backup(&mut self) -> BackupConfig {
        let backup = BackupConfig {
            target: self.optional("backup.target", value::path),
            every: self.duration("backup.every", "1d", SECOND..=DAY * 366),
            keep: self.count("backup.keep", 14, 1..=10_000),
            keep_daily: self.count("backup.keep_daily", 0, 0..=3_660),
            key: self.optional("backup.key", value::path).map(PathBuf::from),
        };
        if let Some(Err(problem)) = backup.target.as_deref().map(check_target) {
            self.problem(ProblemCode::InvalidValue, "backup.target", problem.to_string());
        }
        backup
    }

    pub(super) fn encryption(&mut self) -> EncryptionConfig {
        // The usual message would quote the value.
        if self.optional("encryption.key", value::text).is_some_and(|text| is_key(&text)) {
            let message = "encryption.key must not be the key itself: put that into a file, and name the file";
            self.problem(ProblemCode::InvalidValue, "encryption.key", message.to_owned());
            self.unreadable.push("encryption.key");
        }
        let is_readable = !self.unreadable.contains(&"encryption.key");
        let source = |raw: &value::Raw| KeySource::parse(&value::text(raw)?);
        EncryptionConfig { key: is_readable.then(|| self.optional("encryption.key", source)).flatten() }
    }

    pub(super) fn archive(&mut self) -> ArchiveConfig {
        let target = match self.optional("archive.target", value::path) {
            None => ArchiveTarget::Unset,
            Some(target) if target == ArchiveTarget::OFF => ArchiveTarget::Off,
            Some(target) => {
                let is_bucket = target.starts_with("s3://") && check_target(&target).is_ok();
                if !is_bucket && (!target.starts_with('/') || target.contains("://")) {
                    let message =
                        "archive.target must be the absolute path of a directory, s3://bucket/path, or \"none\"";
                    self.problem(ProblemCode::InvalidValue, "archive.target", message.to_owned());
                }
                ArchiveTarget::At(target)
            }
        };
        let none = |raw: &value::Raw| value::text(raw).ok().filter(|text| text == "none").ok_or("\"none\"");
        let allows_plain = self.optional("archive.encryption", none).is_some();
        ArchiveConfig { target, every: self.duration("archive.every", "10m", SECOND..=DAY), allows_plain }
    }

    /// Limits on the ledger's history never exceed the ledger's own bounds. They also have a minimum, or a client that
    /// waits for a job would find no record of it.
    pub(super) fn retention(&mut self) -> RetentionConfig {
        let span = |Millis(ms)| Duration::from_millis(ms);
        let most = |count: u64| u32::try_from(count).expect("the ledger's bounds in number are small");
        RetentionConfig {
            hot: self.duration("retention.hot", "7d", span(Millis(RETENTION_MS_MIN))..=span(Millis(RETENTION_MS_MAX))),
            jobs: self.count("retention.jobs", most(ENDED_JOBS_MAX), 100..=most(ENDED_JOBS_MAX)),
            jobs_bytes: self.bytes("retention.jobs_bytes", "4GiB", 1 << 20..=ENDED_BYTES_MAX),
            arrays: self.count("retention.arrays", most(ENDED_ARRAYS_MAX), 10..=most(ENDED_ARRAYS_MAX)),
            tasks: self.count("retention.tasks", most(ENDED_TASKS_MAX), 1_000..=most(ENDED_TASKS_MAX)),
            arrays_bytes: self.bytes("retention.arrays_bytes", "4GiB", 1 << 20..=ENDED_ARRAY_BYTES_MAX),
            events: self.duration("retention.events", "1d", MINUTE..=span(EVENTS_AGE_MAX)),
            events_bytes: self.bytes("retention.events_bytes", "256MiB", 1 << 18..=EVENTS_BYTES_MAX),
            audit: self.duration("retention.audit", "365d", MINUTE..=DAY * 3_650),
            audit_bytes: self.bytes("retention.audit_bytes", "256MiB", 1 << 18..=4 << 30),
            published: self.duration("retention.published", "7d", MINUTE..=DAY * 400),
            published_bytes: self.bytes("retention.published_bytes", "1GiB", 1 << 18..=16 << 30),
            logs: self.duration("retention.logs", "7d", MINUTE..=DAY * 3_650),
        }
    }
}
