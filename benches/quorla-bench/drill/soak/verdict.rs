//! The verdict: compares the second quarter of the time, when retention has taken effect, with the last one.

use quorla_commands::output::{Document, Table, span};
use serde_json::json;

use super::super::sample::{Sample, median, quarter};
use super::load::SoakResults;

/// Tolerated growth between the two quarters in percent ...
const GROWTH_PERCENT: u64 = 10;
/// ... and in addition, for differences that an allocator, a compaction or another connection can cause.
const MEMORY_SLACK_BYTES: u64 = 8 << 20;
const FILES_SLACK: u64 = 8;
const DISK_SLACK_BYTES: u64 = 32 << 20;
/// Tolerated growth of a median latency in percent. It is large, because the speed of shared machines varies.
const LATENCY_GROWTH_PERCENT: u64 = 50;
const LATENCY_SLACK_US: u64 = 5_000;
const MIB: u64 = 1 << 20;

pub(super) struct Verdict {
    pub(super) lasts_ms: u64,
    pub(super) samples: Vec<Sample>,
    pub(super) told: SoakResults,
}

/// One value in both quarters.
struct ResourceGrowth {
    what: &'static str,
    unit: &'static str,
    before: u64,
    after: u64,
    holds: bool,
}

/// One latency in both quarters: p50 and p99 in microseconds.
struct LatencyGrowth {
    what: &'static str,
    before_us: [u64; 2],
    after_us: [u64; 2],
    holds: bool,
}

impl Verdict {
    pub(super) fn holds(&self) -> bool {
        self.told.holds()
            && self.grown().iter().all(|grown| grown.holds)
            && self.slower().iter().all(|slower| slower.holds)
    }

    fn grown(&self) -> [ResourceGrowth; 3] {
        let measure = |what, unit, divisor: u64, slack: u64, of: fn(&Sample) -> u64| {
            let [before, after] = [1, 3].map(|number| median(&self.samples, quarter(self.lasts_ms, number), of));
            let holds = after <= before + before * GROWTH_PERCENT / 100 + slack;
            ResourceGrowth { what, unit, before: before / divisor, after: after / divisor, holds }
        };
        [
            measure("memory of the largest node", "MiB", MIB, MEMORY_SLACK_BYTES, |sample| sample.rss_bytes),
            measure("open files of a node", "files", 1, FILES_SLACK, |sample| sample.open_files),
            measure("disk of the largest node", "MiB", MIB, DISK_SLACK_BYTES, |sample| sample.disk_bytes),
        ]
    }

    /// The latencies of an accepted submit and of a whole short job.
    fn slower(&self) -> [LatencyGrowth; 2] {
        let [before, after] = [1, 3].map(|number| self.told.latencies(quarter(self.lasts_ms, number)));
        let measure = |what, place: usize| {
            let before_us = before[place];
            let after_us = after[place];
            let holds = after_us[0] <= before_us[0] + before_us[0] * LATENCY_GROWTH_PERCENT / 100 + LATENCY_SLACK_US;
            LatencyGrowth { what, before_us, after_us, holds }
        };
        [measure("an accepted submit, p50 and p99", 0), measure("a whole short job, p50 and p99", 1)]
    }

    pub(super) fn document(&self) -> Document {
        let mut table = Table::new(["WHAT", "SECOND QUARTER", "LAST QUARTER", "VERDICT"]);
        let mut row = |what: &str, before: String, after: String, mark: &str| {
            table.row([what.to_owned(), before, after, mark.to_owned()]);
        };
        let mark = |holds| if holds { "ok" } else { "FAILED" };
        for grown in self.grown() {
            let said = |value: u64| format!("{value} {}", grown.unit);
            row(grown.what, said(grown.before), said(grown.after), mark(grown.holds));
        }
        for slower in self.slower() {
            let said = |[p50, p99]: [u64; 2]| format!("{} ms, {} ms", thousandths(p50), thousandths(p99));
            row(slower.what, said(slower.before_us), said(slower.after_us), mark(slower.holds));
        }
        for (kind, done) in &self.told.done {
            row(&format!("rounds of {kind}"), done.to_string(), String::new(), "");
        }
        row("rounds that failed", self.told.failed.to_string(), String::new(), mark(self.told.holds()));
        for fault in &self.told.faults {
            row("wrong", fault.clone(), String::new(), "");
        }
        row("time", span(self.lasts_ms), String::new(), "");
        let grown: Vec<_> = self
            .grown()
            .iter()
            .map(|grown| {
                json!({"what": grown.what, "unit": grown.unit,
            "before": grown.before, "after": grown.after, "holds": grown.holds})
            })
            .collect();
        let [submit, job] = self.slower();
        let json = json!({
            "holds": self.holds(),
            "lasts_ms": self.lasts_ms,
            "grown": grown,
            "latencies_us": {"submit": [submit.before_us, submit.after_us], "job": [job.before_us, job.after_us]},
            "done": self.told.done,
            "failed": self.told.failed,
            "faults": self.told.faults,
        });
        Document { json, table, ids: Vec::new() }
    }
}

fn thousandths(micros: u64) -> String {
    format!("{}.{}", micros / 1_000, micros % 1_000 / 100)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A hundred samples, each larger than the previous one by `step`.
    fn verdict(step: Sample) -> Verdict {
        let sample = |number: u64| Sample {
            at_ms: number * 10,
            rss_bytes: (60 << 20) + number * step.rss_bytes,
            open_files: 100 + number * step.open_files,
            disk_bytes: (100 << 20) + number * step.disk_bytes,
        };
        let told = SoakResults::well();
        Verdict { lasts_ms: 1_000, samples: (0..100).map(sample).collect(), told }
    }

    #[test]
    fn what_stays_holds_and_each_growth_alone_spoils_it() {
        assert!(verdict(Sample::default()).holds());
        let growths = [
            Sample { rss_bytes: MIB, ..Sample::default() },
            Sample { open_files: 1, ..Sample::default() },
            Sample { disk_bytes: 2 * MIB, ..Sample::default() },
        ];
        for growth in growths {
            assert!(!verdict(growth).holds(), "{growth:?}");
        }
    }

    #[test]
    fn a_median_that_grows_by_half_and_more_spoils_it() {
        for (after_us, holds) in [(20_000, true), (34_000, true), (36_000, false)] {
            let latencies = vec![(300, 20_000, 20_000), (800, after_us, 20_000)];
            let told = SoakResults { latencies, ..SoakResults::well() };
            assert_eq!(Verdict { told, ..verdict(Sample::default()) }.holds(), holds, "{after_us}");
        }
    }

    #[test]
    fn a_round_that_failed_spoils_it_and_so_does_no_load_at_all() {
        let idle_kind = SoakResults { done: [("jobs", 1), ("models", 0)].into(), ..SoakResults::default() };
        for told in [SoakResults { failed: 1, ..SoakResults::well() }, idle_kind, SoakResults::default()] {
            assert!(!Verdict { told, ..verdict(Sample::default()) }.holds());
        }
    }
}
