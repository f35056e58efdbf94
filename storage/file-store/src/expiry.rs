//! Removes the sets that nothing needs from the ledger (R67), unless a backup holds them (R74).
//!
//! The ledger's `Needs` decides. Each node deletes the content later, when its replica shows that the record is gone.

use std::time::Duration;

use quorla_api::{ErrorBody, FilesDigest};
use quorla_ledger::Tables as _;
use quorla_ledger::files::{FilesCommand, FilesHead, Needs, SetRecord, decode};
use quorla_ledger::tables::Table;
use quorla_ledger::units::{Bytes, Millis};
use tokio::time::{Instant, sleep_until};

use crate::cluster::View;
use crate::disk::lock;
use crate::error::Result;
use crate::store::{Settings, Store};

const ATTEMPT: &str = "remove file sets";
/// Between two scans of the ledger, unless sets expire sooner, or a scan takes long.
const SCAN_EVERY: Duration = Duration::from_secs(30);
/// The pause after a scan is at least this many times as long as the scan.
const PAUSE_PER_SCAN: u32 = 50;
/// For how long one call of [`Store::hold`] keeps all sets.
const HOLD: Millis = Millis(120_000);

/// A backup that keeps all sets from expiring.
#[derive(Clone, Copy, Debug)]
pub enum Holder {
    /// One of the leader's own.
    Schedule,
    /// The one that has drawn this number.
    Backup(u64),
    /// One that has given no number. It can't end its hold.
    Unknown,
}

impl Store {
    /// R74: lets no set expire for two minutes, or ends that. Returns whether the cluster has ever had a set. If it has not,
    /// nothing is proposed.
    ///
    /// # Errors
    /// When there is no majority.
    pub async fn hold(&self, holder: Holder, holds: bool) -> std::result::Result<bool, ErrorBody> {
        let view = self.0.cluster.view(true).await?;
        if FilesHead::read(&view).number == 0 {
            return Ok(false);
        }
        let span = if holds { HOLD } else { Millis(0) };
        let command = match holder {
            Holder::Schedule => FilesCommand::HoldForSchedule(span),
            Holder::Backup(backup) => FilesCommand::HoldForBackup(backup, span),
            Holder::Unknown => FilesCommand::Hold(span),
        };
        self.change("keep files for a backup", command).await.map(|_| true)
    }

    /// The digests of all committed sets, in their order.
    ///
    /// # Errors
    /// When there is no majority.
    pub async fn all_sets(&self) -> std::result::Result<Vec<FilesDigest>, ErrorBody> {
        let view = self.0.cluster.view(true).await?;
        Ok(self.reading(move |_| committed(&view).into_iter().map(|set| set.digest).collect()).await)
    }

    /// Removes unused sets periodically. Only the leader runs it, and may cancel it at any point. Never returns.
    pub async fn keep_expiring(&self) {
        let usual = expiry_pause(&self.0.settings);
        loop {
            // The time outlasts the term, or a series of short terms would remove nothing.
            let due = *lock(&self.0.expiry_due);
            sleep_until(due).await;
            let began = Instant::now();
            if let Err(error) = self.expire().await {
                tracing::debug!(%error, "unused file sets were not removed");
            }
            let pause = usual.max(began.elapsed() * PAUSE_PER_SCAN).min(self.0.settings.unused.max(usual));
            *lock(&self.0.expiry_due) = Instant::now() + pause;
        }
    }

    pub(crate) async fn expire(&self) -> Result<()> {
        let head = FilesHead::read(&self.0.cluster.view(false).await?);
        if head.files.sets + head.output.sets == 0 || head.is_held(self.0.cluster.now()) {
            return Ok(());
        }
        let needs = self.scan(self.0.cluster.view(true).await?).await;
        for command in needs.expiry(self.offered_before(), Bytes(self.0.settings.output_bytes)) {
            self.change(ATTEMPT, command).await?;
        }
        Ok(())
    }

    pub(crate) async fn scan(&self, view: View) -> Needs {
        let _alone = self.0.scanning.lock().await;
        self.reading(move |_| Needs::scan(&view)).await
    }

    pub(crate) fn offered_before(&self) -> Millis {
        self.0.cluster.now().since(Millis(u64::try_from(self.0.settings.unused.as_millis()).unwrap_or(u64::MAX)))
    }
}

/// The usual time between two scans.
pub(crate) fn expiry_pause(settings: &Settings) -> Duration {
    SCAN_EVERY.min(settings.unused / 2)
}

/// The committed sets, in the order of their digests. Blocks.
pub(crate) fn committed(view: &View) -> Vec<SetRecord> {
    let mut sets = records(view);
    sets.retain(SetRecord::is_committed);
    sets
}

/// The same with those that are being uploaded.
pub(crate) fn records(view: &View) -> Vec<SetRecord> {
    let mut sets = Vec::new();
    view.scan(&Table::FileSets.prefix(), &mut |_, value| sets.push(decode(value)));
    sets
}
