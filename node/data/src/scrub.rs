//! Removes erased data from this node's disk after each round of erasures, and records that in the ledger (R132).
//!
//! A node is not told what was erased. It drops all output and cached sets of which the ledger has no record, and has its stores
//! write their files again. So a node that was down for any time catches up with one scrub.

use std::{sync::Arc, time::Duration};

use quorla_ledger::{
    Ledger, Reply,
    erasure::{Belongings, ErasureCommand},
    ids::{NodeId, NodeKey},
};
use quorla_node_base::readiness::Readiness;
use tokio::time::{Instant, sleep};

use crate::stores::Stores;

const LOOK_EVERY: Duration = Duration::from_millis(500);
/// A scrub writes the whole state again. It is followed by a pause that is this many times as long, so that a series of erasures
/// shares the next one.
const PAUSE_PER_SCRUB: u32 = 10;
/// The longest such pause. The manual states it.
const PAUSE_MAX: Duration = Duration::from_secs(10 * 60);
/// The shortest pause after a failure.
const RETRY_PAUSE: Duration = Duration::from_secs(2);
/// Jobs or sets in one question to a member.
const ASKED_MAX: usize = 16_384;

/// Removes erased data from this node's disk, and records that in the ledger.
pub struct Scrubber {
    /// This node's key.
    pub key: NodeKey,
    /// What it scrubs.
    pub stores: Stores,
    /// Where it warns of a scrub that fails.
    pub readiness: Readiness,
}

impl Scrubber {
    /// Never returns.
    pub async fn run(self) {
        // A snapshot, or the log for a new member, brings the deleted data of its sender, which may not have scrubbed yet.
        let mut installed = self.stores.installed_index();
        loop {
            sleep(LOOK_EVERY).await;
            let Some((node, scrubbed, round)) = self.stores.source.inspect(|ledger| self.rounds(ledger)) else {
                continue;
            };
            let now_installed = self.stores.installed_index();
            if round == 0 || (scrubbed >= round && installed == now_installed) {
                continue;
            }
            let began = Instant::now();
            let done = self.scrub(node).await;
            self.readiness
                .warn("erasure", done.as_ref().err().map(|why| format!("erased data is still on this disk: {why}")));
            if let Ok(round) = done {
                tracing::info!(round, took_ms = began.elapsed().as_millis(), "erased data is gone from this disk");
                installed = now_installed;
            }
            // A failure is mostly a wait for readers of old data, such as a backup, and that is no work to rest from.
            let pause = if done.is_ok() { began.elapsed() * PAUSE_PER_SCRUB } else { began.elapsed().max(RETRY_PAUSE) };
            sleep(pause.min(PAUSE_MAX)).await;
        }
    }

    /// This node's id, the round that it has scrubbed for, and the newest round.
    fn rounds(&self, ledger: &Ledger) -> Option<(NodeId, u64, u64)> {
        let record = ledger.node_by_key(&self.key)?.record();
        Some((record.id, record.scrubbed, ledger.meta().erasures.round))
    }

    /// Returns the round that it has covered.
    async fn scrub(&self, node: NodeId) -> Result<u64, String> {
        self.stores.source.confirm().await.map_err(|error| error.to_string())?;
        let round = self.stores.source.inspect(|ledger| ledger.meta().erasures.round);
        for jobs in self.stores.output.jobs().chunks(ASKED_MAX) {
            let unknown = self.unknown(Belongings { jobs: jobs.to_vec(), sets: Vec::new() }).await?;
            self.stores.output.erase(unknown.jobs).await.map_err(|error| format!("remove output: {error}"))?;
        }
        // R66: a member decides by its own replica, and by the number of each upload.
        if self.stores.source.held().is_none() {
            for sets in self.stores.files.stored_sets().chunks(ASKED_MAX) {
                let unknown = self.unknown(Belongings { jobs: Vec::new(), sets: sets.to_vec() }).await?;
                self.stores.files.drop_cached(unknown.sets).await.map_err(|error| error.message)?;
            }
        }
        Arc::clone(&self.stores.workspaces).scrub().await;
        self.stores.files.scrub().await.map_err(|error| error.message)?;
        if let Some(consensus) = self.stores.source.held() {
            consensus.scrub().await.map_err(|error| error.to_string())?;
        }
        match self.stores.source.report(&ErasureCommand::NoteScrub { node, round }.into()).await {
            Some(Reply::Recorded) => {
                self.stores.source.confirm().await.map(|()| round).map_err(|error| error.to_string())
            }
            _ => Err("the ledger has not recorded the scrub".to_owned()),
        }
    }

    async fn unknown(&self, belongings: Belongings) -> Result<Belongings, String> {
        self.stores.source.unknown(belongings).await.map_err(|error| error.to_string())
    }
}
