//! The distribution of the latencies of one kind of request, in microseconds, up to ten minutes.

use std::time::Duration;

use hdrhistogram::Histogram;

const LATENCY_US_MAX: u64 = 600_000_000;
const DIGITS: u8 = 3;

/// A distribution of latencies.
pub struct Latencies(Histogram<u64>);

impl Default for Latencies {
    fn default() -> Self {
        Self::new()
    }
}

impl Latencies {
    /// No latencies yet.
    pub fn new() -> Self {
        let histogram = Histogram::new_with_max(LATENCY_US_MAX, DIGITS);
        Self(histogram.expect("three digits up to ten minutes are within what a histogram can hold"))
    }

    /// Adds a latency. One above ten minutes counts as ten minutes.
    pub fn record(&mut self, latency: Duration) {
        self.0.saturating_record(u64::try_from(latency.as_micros()).unwrap_or(u64::MAX));
    }

    /// How many latencies were added.
    pub fn count(&self) -> u64 {
        self.0.len()
    }

    /// The latency in microseconds at this quantile.
    pub fn us(&self, quantile: f64) -> u64 {
        self.0.value_at_quantile(quantile)
    }

    /// The latency in milliseconds at this quantile.
    pub fn ms(&self, quantile: f64) -> f64 {
        Duration::from_micros(self.us(quantile)).as_secs_f64() * 1_000.0
    }
}
