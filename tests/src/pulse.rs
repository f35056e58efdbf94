//! One caller that writes without a pause, and how long the longest write took: for so long a cluster refused them, or the
//! caller did not know of it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use quorla_client::{Client, JobRequest};
use tokio::task::JoinHandle;

/// A caller that writes without a pause, and measures its longest write. Ends when it is dropped.
pub struct Pulse {
    longest_ms: Arc<AtomicU64>,
    beating: JoinHandle<()>,
}

impl Pulse {
    /// Begins to write. The same small job again and again is a write each time, and one job.
    #[must_use]
    pub fn start(client: &Client) -> Self {
        let longest_ms = Arc::new(AtomicU64::new(0));
        let client = client.clone();
        let longest = Arc::clone(&longest_ms);
        let beating = tokio::spawn(async move {
            loop {
                let since = Instant::now();
                // One that got no answer took as long all the same.
                let _ = client.submit(JobRequest::new(["true"]).idempotency_key("pulse")).await;
                let took_ms = u64::try_from(since.elapsed().as_millis()).expect("a test is short");
                longest.fetch_max(took_ms, Ordering::Relaxed);
            }
        });
        Self { longest_ms, beating }
    }

    /// Says how long the longest write took since the last call; a figure to read, and no claim.
    pub fn tell(&self, event: &str) {
        eprintln!("longest write while {event}: {} ms", self.longest_ms.swap(0, Ordering::Relaxed));
    }
}

impl Drop for Pulse {
    fn drop(&mut self) {
        self.beating.abort();
    }
}
