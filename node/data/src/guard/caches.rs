//! Keeps the cache directories of jobs within their limit, and gives up their room when the disk gets low (R22).

use std::{sync::Arc, time::Duration};

use quorla_ledger::disk::DiskLevel;
use quorla_node_base::config::Config;
use quorla_processes::agent::{CacheBounds, Caches};
use tokio::time::{Instant, sleep};

use super::{level::Thresholds, measure::space_at};

/// A count is followed by a pause this many times as long.
const PAUSE_FACTOR: u32 = 30;
/// What running jobs keep of their caches on a low disk. Removing less would break them, and free little.
const IN_USE_ON_LOW_DISK_BYTES: u64 = 256 << 20;

/// Removes cache directories of jobs when they exceed their limit, or the disk gets low.
pub struct CacheGuard {
    caches: Arc<Caches>,
    bytes_max: u64,
    thresholds: Thresholds,
    check_every: Duration,
}

impl CacheGuard {
    /// Guards these caches, with the limits of the configuration.
    pub const fn new(caches: Arc<Caches>, config: &Config) -> Self {
        Self {
            caches,
            bytes_max: config.limits.cache_directories_bytes,
            thresholds: Thresholds::of(&config.disk),
            check_every: config.disk.check_every,
        }
    }

    /// Never returns.
    pub async fn run(self) {
        let Self { caches, bytes_max, thresholds, check_every } = self;
        loop {
            let caches = Arc::clone(&caches);
            let since = Instant::now();
            let trim = move || {
                let level = space_at(caches.base()).map(|space| thresholds.level(DiskLevel::Fine, space));
                caches.trim(match level {
                    Ok(DiskLevel::Fine) | Err(_) => CacheBounds { bytes_max, in_use_bytes_max: 2 * bytes_max },
                    Ok(_) => {
                        CacheBounds { bytes_max: 0, in_use_bytes_max: IN_USE_ON_LOW_DISK_BYTES.min(2 * bytes_max) }
                    }
                });
            };
            tokio::task::spawn_blocking(trim).await.expect("counting directories does not panic");
            sleep(check_every.max(PAUSE_FACTOR * since.elapsed())).await;
        }
    }
}
