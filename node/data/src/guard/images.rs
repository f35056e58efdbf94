//! Keeps the unpacked images within their limit, and gives up the room of unused ones when the disk gets low (R22).

use std::{sync::Arc, time::Duration};

use quorla_ledger::disk::DiskLevel;
use quorla_node_base::config::Config;
use quorla_processes::agent::Images;
use tokio::time::sleep;

use super::{level::Thresholds, measure::space_at};

/// Removes unused unpacked images when they exceed their limit, or the disk gets low.
pub struct ImageGuard {
    images: Arc<Images>,
    bytes_max: u64,
    thresholds: Thresholds,
    check_every: Duration,
}

impl ImageGuard {
    /// Guards these images, with the limits of the configuration.
    pub const fn new(images: Arc<Images>, config: &Config) -> Self {
        Self {
            images,
            bytes_max: config.limits.images_bytes,
            thresholds: Thresholds::of(&config.disk),
            check_every: config.disk.check_every,
        }
    }

    /// Never returns.
    pub async fn run(self) {
        let Self { images, bytes_max, thresholds, check_every } = self;
        loop {
            let images = Arc::clone(&images);
            let trim = move || {
                let level = space_at(images.base()).map(|space| thresholds.level(DiskLevel::Fine, space));
                images.trim(if level.is_ok_and(|level| level != DiskLevel::Fine) { 0 } else { bytes_max });
            };
            tokio::task::spawn_blocking(trim).await.expect("removing images does not panic");
            sleep(check_every).await;
        }
    }
}
