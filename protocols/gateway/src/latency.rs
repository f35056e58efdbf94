//! Counts response times in buckets, so that the counts of several gateways can be added up before percentiles are taken.

use serde::{Deserialize, Serialize};

pub(crate) const BUCKETS: usize = 32;

/// The upper bounds in microseconds. Each is half again as large as the one before, up to five minutes.
const BOUNDS_US: [u64; BUCKETS] = {
    let mut bounds = [1_000; BUCKETS];
    let mut bucket = 1;
    while bucket < BUCKETS {
        bounds[bucket] = bounds[bucket - 1] * 3 / 2;
        bucket += 1;
    }
    bounds
};

/// How many responses took how long.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Latencies(pub(crate) [u32; BUCKETS]);

/// The microseconds of the slowest response in each bucket. A gateway of an earlier release reports none.
pub(crate) type Slowest = [u32; BUCKETS];

impl Latencies {
    pub(crate) fn add(&mut self, other: &Self) {
        for (sum, count) in self.0.iter_mut().zip(other.0) {
            *sum = sum.saturating_add(count);
        }
    }

    /// Microseconds that no response in a bucket has exceeded.
    pub(crate) fn bound_us(&self, slowest: &Slowest, bucket: usize) -> u32 {
        match slowest[bucket] {
            0 if self.0[bucket] > 0 => u32::try_from(BOUNDS_US[bucket]).unwrap_or(u32::MAX),
            micros => micros,
        }
    }

    /// The bucket up to which this share of the responses lies. `None` without responses.
    pub(crate) fn bucket_at(&self, percent: u64) -> Option<usize> {
        let all: u64 = self.0.iter().copied().map(u64::from).sum();
        let rank = (all * percent).div_ceil(100).max(1);
        let mut counted = 0;
        self.0.iter().position(|count| {
            counted += u64::from(*count);
            counted >= rank
        })
    }
}

pub(crate) fn bucket_of(micros: u64) -> usize {
    BOUNDS_US.partition_point(|bound| *bound < micros).min(BUCKETS - 1)
}
