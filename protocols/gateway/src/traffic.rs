//! Counts the requests of one service at this gateway: those that are open, and those of the last hour by minute.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use hyper::StatusCode;
use serde::{Deserialize, Serialize};

use crate::latency::{BUCKETS, Latencies, Slowest, bucket_of};
use crate::metrics::Meters;
use crate::requests::{RequestLog, micros};

/// Minutes for which counts are kept.
pub const MINUTES_KEPT: u64 = 60;

/// The responses of one minute.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Minute {
    /// Minutes since 1970.
    pub number: u64,
    /// With a status below 400.
    pub succeeded: u64,
    /// With a status from 400 to 499.
    pub refused: u64,
    /// With a higher status.
    pub failed: u64,
    /// How long they took to begin.
    #[serde(default)]
    pub latencies: Latencies,
    #[serde(default)]
    pub(crate) slowest_us: Slowest,
}

pub(crate) struct Traffic {
    team: Option<String>,
    service: String,
    /// Made by the first request, so that a service without requests has no series.
    meters: OnceLock<Meters>,
    open: AtomicU32,
    /// Responses that are not in `minutes` yet.
    succeeded: AtomicU64,
    refused: AtomicU64,
    failed: AtomicU64,
    latencies: [AtomicU32; BUCKETS],
    slowest_us: [AtomicU32; BUCKETS],
    pub(crate) log: RequestLog,
    /// The oldest first. Minutes without responses are left out.
    minutes: Mutex<VecDeque<Minute>>,
}

/// Counts a request as open until it is dropped.
pub(crate) struct OpenRequest(Arc<Traffic>);

impl Minute {
    /// Adds the responses of another gateway, or later ones.
    pub fn add(&mut self, other: &Self) {
        self.succeeded += other.succeeded;
        self.refused += other.refused;
        self.failed += other.failed;
        self.slowest_us = std::array::from_fn(|bucket| self.bound_us(bucket).max(other.bound_us(bucket)));
        self.latencies.add(&other.latencies);
    }

    /// R227: microseconds within which at least this share of the responses began. `None` without responses.
    #[must_use]
    pub fn percentile_us(&self, percent: u64) -> Option<u64> {
        self.latencies.bucket_at(percent).map(|bucket| u64::from(self.bound_us(bucket)))
    }

    fn bound_us(&self, bucket: usize) -> u32 {
        self.latencies.bound_us(&self.slowest_us, bucket)
    }
}

impl Traffic {
    pub(crate) fn new(team: Option<String>, service: &str) -> Self {
        Self {
            team,
            service: service.to_owned(),
            meters: OnceLock::new(),
            open: AtomicU32::new(0),
            succeeded: AtomicU64::new(0),
            refused: AtomicU64::new(0),
            failed: AtomicU64::new(0),
            latencies: Default::default(),
            slowest_us: Default::default(),
            log: RequestLog::default(),
            minutes: Mutex::default(),
        }
    }

    /// `None` for the team `default`.
    pub(crate) fn team(&self) -> Option<&str> {
        self.team.as_deref()
    }

    /// Counts a request as open. `None` if `open_max` requests are open already.
    pub(crate) fn open(self: &Arc<Self>, open_max: Option<u32>) -> Option<OpenRequest> {
        let before = self.open.fetch_add(1, Relaxed);
        let request = OpenRequest(Arc::clone(self));
        open_max.is_none_or(|max| before < max).then_some(request)
    }

    pub(crate) fn count_response(&self, status: StatusCode, took: Duration) {
        let count = match status.as_u16() {
            ..400 => &self.succeeded,
            400..500 => &self.refused,
            500.. => &self.failed,
        };
        count.fetch_add(1, Relaxed);
        let took_us = micros(took);
        let bucket = bucket_of(took_us);
        self.slowest_us[bucket].fetch_max(u32::try_from(took_us).unwrap_or(u32::MAX), Relaxed);
        self.latencies[bucket].fetch_add(1, Relaxed);
        self.meters().count_response(status.as_u16(), took);
    }

    pub(crate) fn count_repeat(&self) {
        self.meters().count_repeat();
    }

    /// Adds the responses since the last call to the current minute, and updates the gauge.
    pub(crate) fn record(&self, now_ms: u64) {
        let open = self.open.load(Relaxed);
        if open == 0 && self.meters.get().is_none() {
            return;
        }
        self.meters().set_open(open);
        let number = now_ms / 60_000;
        let mut minutes = self.minutes.lock().unwrap_or_else(PoisonError::into_inner);
        let mut current = minutes.pop_back_if(|last| last.number == number).unwrap_or_default();
        current.add(&Minute {
            number,
            succeeded: self.succeeded.swap(0, Relaxed),
            refused: self.refused.swap(0, Relaxed),
            failed: self.failed.swap(0, Relaxed),
            latencies: Latencies(self.latencies.each_ref().map(|count| count.swap(0, Relaxed))),
            slowest_us: self.slowest_us.each_ref().map(|micros| micros.swap(0, Relaxed)),
        });
        minutes.retain(|minute| minute.number < number && number < minute.number + MINUTES_KEPT);
        if current != Minute::default() {
            minutes.push_back(Minute { number, ..current });
        }
    }

    pub(crate) fn minutes(&self) -> Vec<Minute> {
        self.minutes.lock().unwrap_or_else(PoisonError::into_inner).iter().copied().collect()
    }

    fn meters(&self) -> &Meters {
        self.meters.get_or_init(|| Meters::new(self.team.clone(), &self.service))
    }
}

impl Drop for OpenRequest {
    fn drop(&mut self) {
        self.0.open.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_are_kept_by_minute_for_an_hour() {
        let traffic = Traffic::new(None, "web");
        for (status, at_ms) in [(200, 60_000), (404, 119_999), (101, 119_999), (502, 300_000)] {
            traffic.count_response(StatusCode::from_u16(status).unwrap(), Duration::from_micros(1));
            traffic.record(at_ms);
        }
        let at_once = |count| Latencies(std::array::from_fn(|bucket| if bucket == 0 { count } else { 0 }));
        let last =
            Minute { number: 5, failed: 1, latencies: at_once(1), slowest_us: at_once(1).0, ..Minute::default() };
        assert_eq!(
            traffic.minutes(),
            [Minute { number: 1, succeeded: 2, refused: 1, failed: 0, latencies: at_once(3), ..last }, last]
        );
        traffic.record(61 * 60_000);
        assert_eq!(traffic.minutes(), [last]);
    }

    #[test]
    fn a_percentile_is_never_below_the_true_one() {
        let minute_of = |times_ms: &[u64]| {
            let traffic = Traffic::new(None, "web");
            times_ms.iter().for_each(|ms| traffic.count_response(StatusCode::OK, Duration::from_millis(*ms)));
            traffic.record(0);
            traffic.minutes()[0]
        };
        assert_eq!(Minute::default().percentile_us(50), None);
        for ms in [1_040, 1_400, 600_000] {
            assert_eq!(minute_of(&[ms; 20]).percentile_us(50), Some(ms * 1_000));
        }
        let times: Vec<u64> = (1..=1_000).collect();
        let mut sum = minute_of(&times[..100]);
        sum.add(&minute_of(&times[100..]));
        for (percent, true_us) in [(5, 50_000), (50, 500_000), (99, 990_000)] {
            assert!((true_us..=true_us * 3 / 2).contains(&sum.percentile_us(percent).unwrap()), "{percent}");
        }
        let of_earlier_release = Minute { slowest_us: [0; BUCKETS], ..minute_of(&[1_400]) };
        let mut mixed = minute_of(&[1_040]);
        mixed.add(&of_earlier_release);
        assert!(mixed.percentile_us(99) >= Some(1_400_000));
    }
}
