//! Replaces the crate `base2histogram`, in which openraft counts the sizes of its batches.
//!
//! The first histogram of the original builds lookup tables for 16 precisions. They take 23 MiB in every node, and only
//! one of them is used. This crate has just the part that openraft calls, with one bucket for each power of two. Quorla
//! does not read these statistics. Delete this crate when the original builds its tables on demand (0.2.4 does not).

use std::fmt;
use std::marker::PhantomData;

/// One bucket for zero, and one for each number of bits.
const BUCKETS: usize = u64::BITS as usize + 1;

/// Counts values by their number of bits. `T` is unused; openraft names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Histogram<T = ()> {
    counts: [u64; BUCKETS],
    unused: PhantomData<T>,
}

/// Percentiles of a histogram. Each is the smallest value of its bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PercentileStats {
    /// The number of values.
    pub samples: u64,
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The 99.9th percentile.
    pub p99_9: u64,
}

/// Named histograms. openraft builds such a list, but draws it only with a feature that is off.
#[derive(Clone, Debug, Default)]
pub struct AsciiChart(pub Vec<(String, Histogram)>);

impl<T> Histogram<T> {
    /// An empty histogram.
    #[must_use]
    pub const fn new() -> Self {
        Self { counts: [0; BUCKETS], unused: PhantomData }
    }

    /// Counts a value.
    pub const fn record(&mut self, value: u64) {
        self.record_n(value, 1);
    }

    /// Counts a value `count` times.
    pub const fn record_n(&mut self, value: u64, count: u64) {
        self.counts[(u64::BITS - value.leading_zeros()) as usize] += count;
    }

    /// The percentiles of all values.
    #[must_use]
    pub fn percentile_stats(&self) -> PercentileStats {
        let samples = self.counts.iter().sum();
        let at = |per_mille: u64| self.bucket_of_nth(u64::saturating_mul(samples, per_mille).div_ceil(1_000));
        PercentileStats { samples, p50: at(500), p90: at(900), p99: at(990), p99_9: at(999) }
    }

    /// The smallest value of the bucket that has the `nth` value, counted from 1.
    fn bucket_of_nth(&self, nth: u64) -> u64 {
        let mut seen = 0;
        let bucket = self.counts.iter().position(|count| {
            seen += count;
            seen >= nth
        });
        bucket.and_then(|bucket| bucket.checked_sub(1)).map_or(0, |bit| 1 << bit)
    }
}

impl<T> Default for Histogram<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Display for PercentileStats {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, formatter)
    }
}

impl AsciiChart {
    /// An empty list.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Appends a histogram.
    #[must_use]
    pub fn add(mut self, name: &str, histogram: Histogram) -> Self {
        self.0.push((name.to_owned(), histogram));
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_rounded_down_to_a_power_of_two() {
        let mut histogram = Histogram::<()>::new();
        histogram.record_n(0, 500);
        histogram.record_n(7, 400);
        histogram.record_n(1_024, 98);
        histogram.record_n(u64::MAX, 2);
        let expected = PercentileStats { samples: 1_000, p50: 0, p90: 4, p99: 1_024, p99_9: 1 << 63 };
        assert_eq!(histogram.percentile_stats(), expected);
    }
}
