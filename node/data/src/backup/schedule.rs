//! Scheduled backups. The leader checks the target periodically, and makes a backup if the newest is too old, so a new
//! leader simply continues. What it remembers of the target is only a cache. The ledger has the time of the newest
//! backup, so that its age keeps rising under a new leader that can't read the target.
//!
//! Before each backup, the leader confirms that a majority follows it. A leader that has lost its majority may not know
//! that yet: its ledger is old, and a backup of it would keep the next leader from making one.
//!
//! The end of the term cancels a backup, unless its list is already being written. Its hold on file sets ends by itself.

use std::time::Duration;

use futures::future::BoxFuture;
use quorla_actors::leader_tasks::LeaderTask;
use quorla_consensus::{Consensus, Lane, ReadLevel};
use quorla_ledger::{
    codec::encode_command,
    files::{BackupNote, FilesCommand},
    units::{Bytes, Millis},
};
use quorla_node_base::{
    clock::{SystemClock, millis},
    config::{BackupConfig, Config},
    metrics,
    readiness::Readiness,
};
use tokio::time::{Instant, sleep, sleep_until};

use super::{Backup, BackupError, BackupKey, BackupListing, BackupRetention, Created, OwnCopy, Vault};
use crate::files::Files;

/// The longest interval between checks of the target.
const LOOK_EVERY: Duration = Duration::from_secs(60);
/// The name of the warning in `/readyz`.
const WARNING: &str = "backup";
const INCOMPLETE: &str = "the newest backup lacks file sets that the cluster has lost, so older backups are kept";

/// The leader's task that makes scheduled backups.
pub struct Schedule {
    consensus: Consensus,
    files: Files,
    node: String,
    target: String,
    config: BackupConfig,
    readiness: Readiness,
    node_started: Instant,
}

/// What the schedule needs to know about one backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct BackupSummary {
    made_ms: u64,
    bytes: u64,
}

/// A cache of the lists in the target. Lists never change, so they are read again only if one is added or removed.
#[derive(Default)]
struct TargetCache {
    /// The names of the lists; `None` if one of them could not be read.
    names: Option<Vec<String>>,
    key: Option<BackupKey>,
    /// The backups of this cluster's generation.
    own: Vec<BackupSummary>,
    /// The newest backup before the lists were last read. A target can become empty, for example if its disk is unmounted.
    previous: Option<BackupSummary>,
    /// What the ledger has.
    noted: Option<BackupSummary>,
}

impl LeaderTask for Schedule {
    fn name(&self) -> &'static str {
        "backups"
    }

    fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.keep_backing_up())
    }

    fn reset(&self) {
        metrics::forget_backup();
        self.readiness.warn(WARNING, None);
    }
}

impl Schedule {
    /// `None` if no target is configured.
    pub fn configured(config: &Config, consensus: &Consensus, files: &Files, readiness: &Readiness) -> Option<Self> {
        Some(Self {
            consensus: consensus.clone(),
            files: files.clone(),
            node: config.node.name.clone(),
            target: config.backup.target.clone()?,
            config: config.backup.clone(),
            readiness: readiness.clone(),
            node_started: Instant::now(),
        })
    }

    async fn keep_backing_up(&self) {
        // Check twice in each interval, so that a backup is late by at most half of it.
        let pause = LOOK_EVERY.min(self.config.every / 2);
        let mut seen = TargetCache::default();
        if let Ok(view) = self.consensus.read(ReadLevel::Linearizable).await {
            seen.noted = BackupNote::read(&view).map(|note| BackupSummary { made_ms: note.at.0, bytes: note.bytes.0 });
        }
        seen.previous = seen.noted;
        if let Some(noted) = seen.noted {
            metrics::set_backup_interval(self.config.every);
            noted.show();
        }
        // Counted from the node's start, or a series of short terms would make no backup.
        sleep_until(self.node_started + pause).await;
        loop {
            metrics::set_backup_interval(self.config.every);
            match self.look(&mut seen).await {
                Ok(None) => self.reset(),
                Ok(Some((newest, warning))) => {
                    newest.show();
                    self.readiness.warn(WARNING, warning);
                    self.note(newest, &mut seen).await;
                }
                Err(error) => {
                    // Without a known backup, the age counts from the first failure, so that its alert fires.
                    let newest = seen.newest().unwrap_or(BackupSummary { made_ms: SystemClock.wall_ms(), bytes: 0 });
                    seen.previous = Some(newest);
                    newest.show();
                    metrics::count_backup(false);
                    tracing::error!(%error, to = %self.target, "the ledger is not backed up; it is tried again");
                    self.readiness.warn(WARNING, Some(format!("the ledger is not backed up: {error}")));
                    self.note(newest, &mut seen).await;
                }
            }
            sleep(pause).await;
        }
    }

    /// Tells later leaders of the newest backup, unless they know it.
    async fn note(&self, newest: BackupSummary, seen: &mut TargetCache) {
        if seen.noted == Some(newest) {
            return;
        }
        let note = FilesCommand::NoteBackup(BackupNote { at: Millis(newest.made_ms), bytes: Bytes(newest.bytes) });
        if self.consensus.propose(Lane::Client, encode_command(&note.into())).await.is_ok() {
            seen.noted = Some(newest);
        }
    }

    /// R98: checked right before the target is changed, because the task is cancelled only a moment after the term has ended
    /// or another cluster has taken over.
    fn still_leads(&self) -> bool {
        let leads = self.consensus.status().borrow().is_leader();
        leads && self.consensus.inspect(|ledger| ledger.takeover().is_none())
    }

    /// Returns the newest backup, which may have been made just now, and a warning if old files in the target can't be
    /// removed. `None` if a backup is due and no majority follows this node.
    async fn look(&self, seen: &mut TargetCache) -> Result<Option<(BackupSummary, Option<String>)>, BackupError> {
        let key = self.config.key.as_deref().map(BackupKey::read).transpose()?;
        let vault = Vault::make(&self.target, key)?;
        let identity = self.consensus.storage().identity();
        let cluster = format!("{:032x}", identity.cluster.0);
        // R11: a restore must find the latest generation in the target.
        let is_own =
            |backup: &Backup| backup.copied.cluster == cluster && backup.copied.generation == identity.generation;
        let unreadable = seen.renew(&vault, is_own).await?;
        let stays = |error: BackupError| format!("old pieces stay in the backup target, {}: {error}", self.target);
        let warning = unreadable.map(stays);
        let now_ms = SystemClock.wall_ms();
        if let Some(current) = current(&seen.own, now_ms, self.config.every) {
            return Ok(Some((current, warning)));
        }
        if let Err(error) = self.consensus.read(ReadLevel::Linearizable).await {
            tracing::info!(%error, "a backup is due, and left to the next leader, because no majority follows this one");
            return Ok(None);
        }
        if !self.still_leads() {
            return Ok(None);
        }
        let copy = OwnCopy::take(&self.consensus, self.files.clone(), &self.node).await?;
        let created = vault.create(&copy, now_ms).await?;
        if created.replaces_archived {
            tracing::warn!(to = %self.target, "{}", Created::ARCHIVE_WARNING);
        }
        for set in &created.sets_lost {
            tracing::error!(%set, "the backup lacks a file set that the cluster has lost, so older backups are kept");
        }
        metrics::count_backup(true);
        tracing::info!(name = %created.backup.name, sent_bytes = created.bytes_sent, "the ledger is backed up");
        if !self.still_leads() {
            return Ok(None);
        }
        let made = BackupSummary::of(&created.backup);
        seen.own.push(made);
        // An older backup may have the last copy of a lost set.
        if !created.sets_lost.is_empty() {
            return Ok(Some((made, Some(INCOMPLETE.to_owned()))));
        }
        let keep = BackupRetention { newest: self.config.keep, days: self.config.keep_daily };
        // The new backup is complete, even if old ones can't be removed.
        let failed = vault.prune(&created.backup, keep).await.err();
        if let Some(error) = &failed {
            tracing::warn!(%error, to = %self.target, "old backups are not removed; the next backup tries again");
        }
        Ok(Some((made, failed.map(stays).or(warning))))
    }
}

impl BackupSummary {
    fn of(backup: &Backup) -> Self {
        Self { made_ms: backup.made_ms, bytes: backup.bytes() }
    }

    /// Sets the metrics for its age and size.
    fn show(&self) {
        let age_ms = SystemClock.wall_ms().saturating_sub(self.made_ms);
        metrics::set_backup(Duration::from_millis(age_ms), self.bytes);
    }
}

impl TargetCache {
    /// The newest backup in the target, or the last one seen if all are gone.
    fn newest(&self) -> Option<BackupSummary> {
        self.own.iter().max_by_key(|backup| backup.made_ms).copied().or(self.previous)
    }

    /// Reads the lists again if their names have changed. Returns the first error about an unreadable one.
    async fn renew(
        &mut self,
        vault: &Vault,
        is_own: impl Fn(&Backup) -> bool,
    ) -> Result<Option<BackupError>, BackupError> {
        let names = vault.names().await?;
        if self.names.as_ref() == Some(&names) && self.key == vault.key {
            return Ok(None);
        }
        let BackupListing { backups, unreadable } = vault.backups().await?;
        let own = backups.iter().filter(|backup| is_own(backup)).map(BackupSummary::of).collect();
        *self = Self {
            names: unreadable.is_empty().then_some(names),
            key: vault.key.clone(),
            own,
            previous: self.newest(),
            noted: self.noted,
        };
        Ok(unreadable.into_iter().next())
    }
}

/// The newest backup that is not too old. One that is dated equally far ahead comes from a clock that was set back
/// since, and is ignored.
fn current(backups: &[BackupSummary], now_ms: u64, every: Duration) -> Option<BackupSummary> {
    let recent = backups.iter().filter(|backup| now_ms.abs_diff(backup.made_ms) < millis(every));
    recent.max_by_key(|backup| backup.made_ms).copied()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use object_store::memory::InMemory;

    use super::super::list::tests::{backup, copied};
    use super::super::target::list_place;
    use super::*;

    #[tokio::test]
    async fn lists_are_read_again_once_one_comes_or_could_not_be_read() {
        let vault = Vault::over(Arc::new(InMemory::new()), None);
        let mut seen = TargetCache::default();
        let first = backup(1, copied(5));
        let second = backup(2, copied(6));
        let place = list_place(&first.name);
        vault.write(&place, first.write(None)).await.unwrap();
        assert!(seen.renew(&vault, |_| true).await.unwrap().is_none());
        vault.write(&place, b"no list".to_vec()).await.unwrap();
        assert!(seen.renew(&vault, |_| true).await.unwrap().is_none(), "it is known already");
        assert_eq!(seen.own, [BackupSummary::of(&first)]);
        vault.write(&list_place(&second.name), second.write(None)).await.unwrap();
        for _ in 0..2 {
            assert!(seen.renew(&vault, |_| true).await.unwrap().is_some(), "as long as it is so");
        }
        assert_eq!(seen.own, [BackupSummary::of(&second)]);
        vault.write(&place, first.write(None)).await.unwrap();
        assert!(seen.renew(&vault, |_| true).await.unwrap().is_none());
        assert_eq!(seen.own.len(), 2);
    }

    #[tokio::test]
    async fn the_newest_backup_is_remembered_when_the_target_becomes_empty() {
        let vault = Vault::over(Arc::new(InMemory::new()), None);
        let made = BackupSummary { made_ms: 1, bytes: 5 };
        let mut seen = TargetCache { own: vec![made], ..TargetCache::default() };
        seen.renew(&vault, |_| true).await.unwrap();
        assert_eq!(seen.own, [], "so a new backup is due");
        assert_eq!(seen.newest(), Some(made));
    }

    fn check(made_ms: &[u64], now_ms: u64, expected: Option<u64>) {
        let backups: Vec<BackupSummary> =
            made_ms.iter().map(|made_ms| BackupSummary { made_ms: *made_ms, bytes: 0 }).collect();
        let found = current(&backups, now_ms, Duration::from_secs(3_600)).map(|backup| backup.made_ms);
        assert_eq!(found, expected, "{made_ms:?} at {now_ms}");
    }

    #[test]
    fn a_backup_is_due_once_the_newest_is_too_old() {
        check(&[], 0, None);
        check(&[0, 1], 3_600_000, Some(1));
        check(&[0, 1], 3_600_001, None);
        check(&[5_000], 0, Some(5_000));
    }

    #[test]
    fn a_backup_from_the_future_neither_delays_the_next_nor_hides_the_last() {
        check(&[9_000_000], 0, None);
        check(&[1_000, 9_000_000], 2_000, Some(1_000));
    }
}
