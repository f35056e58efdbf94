//! The results of the calls of a load: how long they took, and which failed.

use std::time::Duration;

use quorla_commands::fault::Fault;

use super::load::{LoadCallResult, Shape};
use super::measured::Measured;
use crate::figures::{Amount, Bound};
use crate::latencies::Latencies;

/// The results of all calls so far.
pub struct LoadResults {
    shape: Shape,
    /// Durations of whole calls.
    pub whole: Latencies,
    /// Durations of the parts that are measured separately.
    pub part: Latencies,
    /// How long the load has run.
    pub elapsed: Duration,
    /// How many more calls the limit of the load would have allowed.
    pub(super) calls_left: u64,
    failed: u64,
    not_begun: u64,
    first_fault: Option<Fault>,
}

impl LoadResults {
    /// No calls yet.
    pub(super) fn of(shape: Shape) -> Self {
        Self {
            shape,
            whole: Latencies::new(),
            part: Latencies::new(),
            elapsed: Duration::ZERO,
            calls_left: 0,
            failed: 0,
            not_begun: 0,
            first_fault: None,
        }
    }

    pub(super) fn count(&mut self, took: Duration, came: LoadCallResult) {
        match came {
            Ok(part) => {
                self.whole.record(took);
                part.into_iter().for_each(|part| self.part.record(part));
            }
            Err(fault) => {
                self.failed += 1;
                self.first_fault.get_or_insert(fault);
            }
        }
    }

    /// Counts a call that was due and did not start in time. It had waited this long, so its latency is at least that.
    pub(super) fn count_not_begun(&mut self, waited: Duration) {
        self.whole.record(waited);
        self.not_begun += 1;
    }

    /// The rate and the failures. With failures, the results do not count as a measurement.
    pub fn measured(&self, workload: &'static str, things: &'static str) -> Measured {
        let mut measured = Measured::new(workload, things, self.whole.count() - self.not_begun, self.elapsed);
        let figures = &mut measured.figures;
        match self.shape {
            Shape::Closed(callers) => figures.tell("in_flight", "in flight", Amount::Count(callers.into())),
            Shape::Open(per_s) => {
                figures.tell("rate", "requested per second", Amount::Count(per_s.into()));
                figures.tell("not_begun", "due, but not sent by the end", Amount::Count(self.not_begun));
            }
        }
        figures.must("errors", "failed", Amount::Count(self.failed), Bound::NONE);
        if let Some(fault) = &self.first_fault {
            figures.field("first_error", fault.message.as_str());
            figures.words("the first error", &fault.message);
        }
        measured
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn one_failure_spoils_a_measurement() {
        let mut seen = LoadResults::of(Shape::Closed(1));
        seen.elapsed = Duration::from_secs(1);
        seen.count(Duration::from_millis(1), Ok(None));
        assert!(seen.measured("calls", "calls").figures.holds());
        seen.count(Duration::from_millis(1), Err(Fault::other("call", "no node answered")));
        let figures = seen.measured("calls", "calls").figures;
        assert!(!figures.holds());
        let document = figures.document("calls");
        assert!(document.table.render(false, false).contains("call: no node answered"));
        assert_eq!(document.json["first_error"], "call: no node answered");
    }

    #[test]
    fn what_was_due_and_not_begun_counts_as_slow_and_not_as_done() {
        let mut seen = LoadResults::of(Shape::Open(2));
        seen.elapsed = Duration::from_secs(1);
        seen.count(Duration::from_millis(1), Ok(None));
        seen.count_not_begun(Duration::from_millis(500));
        let json = seen.measured("calls", "calls").figures.document("calls").json;
        assert_eq!((&json["count"], &json["not_begun"]), (&json!(1), &json!(1)));
        assert!(seen.whole.ms(1.0) >= 500.0);
    }
}
