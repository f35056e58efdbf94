//! Measures how much each team keeps through retentions while this node leads, and notes in the ledger which shares are used up
//! (R167). The limits are those of the leader's configuration, as for the removal of jobs.

use std::time::Duration;

use futures::future::BoxFuture;
use quorla_actors::leader_tasks::LeaderTask;
use quorla_api::{RetentionLimit, limits::FILE_SETS_MAX};
use quorla_consensus::{Consensus, Lane, ReadLevel};
use quorla_ledger::{
    Command, codec::encode_command, history::HistoryCommand, promise::Promises, version::RETENTION_PROMISED,
};
use quorla_node_base::config::Config;
use tokio::time::{Instant, sleep};

/// The shortest pause between two measurements.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// The pause after a measurement is at least this many times as long as that took.
const PAUSE_PER_SCAN: u32 = 20;

/// Keeps the ledger's note of promises current.
pub(super) struct PromiseCheck {
    consensus: Consensus,
    limits: [(RetentionLimit, u64); 7],
}

impl PromiseCheck {
    /// `files_bytes` is the limit of the store, whose default depends on the disk.
    pub(super) fn new(config: &Config, files_bytes: u64, consensus: Consensus) -> Self {
        let retention = &config.retention;
        let limits = [
            (RetentionLimit::Jobs, retention.jobs.into()),
            (RetentionLimit::JobsBytes, retention.jobs_bytes),
            (RetentionLimit::Arrays, retention.arrays.into()),
            (RetentionLimit::Tasks, retention.tasks.into()),
            (RetentionLimit::ArraysBytes, retention.arrays_bytes),
            (RetentionLimit::FilesBytes, files_bytes),
            (RetentionLimit::FileSets, FILE_SETS_MAX),
        ];
        Self { consensus, limits }
    }

    async fn keep_checking(&self) {
        loop {
            let began = Instant::now();
            let measured = self.measure().await;
            let pause = PAUSE_MIN.max(began.elapsed() * PAUSE_PER_SCAN);
            if let Some(promises) = measured.filter(|new| self.consensus.inspect(|ledger| ledger.promises() != new)) {
                let note = encode_command(&Command::from(HistoryCommand::NotePromises(promises)));
                if let Err(error) = self.consensus.propose(Lane::Owner, note).await {
                    tracing::debug!(%error, "the shares of retention are not noted");
                }
            }
            sleep(pause).await;
        }
    }

    /// `None` if the ledger can't be read.
    async fn measure(&self) -> Option<Promises> {
        // R59: in an older version nothing is promised, so no note is its first command.
        let has_promises = self
            .consensus
            .inspect(|ledger| ledger.command_version() >= RETENTION_PROMISED && ledger.own_retention_min().is_some());
        if !has_promises {
            return Some(Promises::default());
        }
        let view = self.consensus.read(ReadLevel::Stale).await.ok()?;
        let limits = self.limits;
        let measuring = tokio::task::spawn_blocking(move || Promises::measure(&view, &limits));
        Some(measuring.await.expect("a scan of the ledger does not panic"))
    }
}

impl LeaderTask for PromiseCheck {
    fn name(&self) -> &'static str {
        "shares of retention"
    }

    fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.keep_checking())
    }
}
