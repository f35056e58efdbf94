//! The results of a measurement or a drill. Each figure is added once, with its unit, and appears both as a JSON field
//! and as a table row, with its goal or required value.

use std::fmt;
use std::time::Duration;

use quorla_commands::output::{Document, Table};
use serde_json::{Map, Value};

use crate::latencies::Latencies;

/// The columns of a table of results. `EXPECTED` holds a required value or a goal.
pub(crate) const COLUMNS: [&str; 4] = ["WHAT", "IS", "EXPECTED", "VERDICT"];
/// The quantiles to report for a distribution.
const QUANTILES: [(&str, f64); 4] = [("p50", 0.5), ("p99", 0.99), ("p999", 0.999), ("max", 1.0)];

/// A value with its unit. Values of the same unit can be compared.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub enum Amount {
    /// A number of things.
    Count(u64),
    /// A rate.
    PerSecond(f64),
    /// Milliseconds.
    Ms(f64),
    /// Mebibytes.
    Mib(u64),
    /// A share, where 100 is all.
    Percent(f64),
    /// A quotient of two values with the same unit.
    Ratio(f64),
}

/// The required value or goal of a figure.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Bound {
    /// This value only.
    Exactly(Amount),
    /// This value or less.
    AtMost(Amount),
    /// This value or more.
    AtLeast(Amount),
}

/// The rate per second, from a count and a duration.
pub fn per_s(count: u64, elapsed: Duration) -> f64 {
    f64::from(u32::try_from(count).unwrap_or(u32::MAX)) / elapsed.as_secs_f64()
}

/// The figures of one measurement.
#[derive(Debug)]
pub struct Figures {
    fields: Map<String, Value>,
    rows: Vec<[String; 4]>,
    holds: bool,
}

impl Default for Figures {
    fn default() -> Self {
        Self::new()
    }
}

impl Figures {
    /// No figures yet.
    pub fn new() -> Self {
        Self { fields: Map::new(), rows: Vec::new(), holds: true }
    }

    /// Adds a value to the JSON only.
    pub fn field(&mut self, key: &str, value: impl Into<Value>) {
        self.fields.insert(key.to_owned(), value.into());
    }

    /// Adds a row to the table only.
    pub fn words(&mut self, what: &str, is: &str) {
        self.rows.push([what.to_owned(), is.to_owned(), String::new(), String::new()]);
    }

    /// Adds a figure without a goal.
    pub fn tell(&mut self, key: &str, what: &str, is: Amount) {
        self.aim(key, what, is, None);
    }

    /// Adds a figure with a goal. Missing the goal is no failure, because machines differ.
    pub fn aim(&mut self, key: &str, what: &str, is: Amount, goal: Option<Bound>) {
        let mark = match goal {
            None => "",
            Some(goal) if goal.allows(is) => "ok",
            Some(Bound::AtLeast(_)) => "below goal",
            Some(_) => "over goal",
        };
        self.put(key, what, is, goal.map_or_default(|goal| format!("goal: {goal}")), mark);
    }

    /// Adds a figure with a required value. If it differs, the whole result fails.
    pub fn must(&mut self, key: &str, what: &str, is: Amount, must_be: Bound) {
        let holds = must_be.allows(is);
        self.holds &= holds;
        self.put(key, what, is, must_be.to_string(), if holds { "ok" } else { "FAILED" });
    }

    /// Adds the quantiles of a duration. One of them may have a goal in milliseconds.
    pub fn spread(&mut self, prefix: &str, what: &str, of: &Latencies, goal: Option<(&str, f64)>) {
        for (name, quantile) in QUANTILES {
            let goal = goal.filter(|(of, _)| *of == name).map(|(_, ms)| Bound::AtMost(Amount::Ms(ms)));
            self.aim(&format!("{prefix}{name}_ms"), &format!("{what}, {name}"), Amount::Ms(of.ms(quantile)), goal);
        }
    }

    /// Adds all figures of another measurement.
    pub fn append(&mut self, other: Self) {
        self.fields.extend(other.fields);
        self.rows.extend(other.rows);
        self.holds &= other.holds;
    }

    /// Whether all figures have their required values.
    pub const fn holds(&self) -> bool {
        self.holds
    }

    /// All figures as a document with this name.
    pub fn document(mut self, name: &str) -> Document {
        self.field("holds", self.holds);
        let mut table = Table::new(COLUMNS);
        self.rows.into_iter().for_each(|row| table.row(row));
        Document { json: Value::Object(self.fields), table, ids: vec![name.to_owned()] }
    }

    fn put(&mut self, key: &str, what: &str, is: Amount, must_be: String, mark: &str) {
        self.field(key, is);
        self.rows.push([what.to_owned(), is.to_string(), must_be, mark.to_owned()]);
    }
}

impl Amount {
    /// The length of a list.
    pub fn of(count: usize) -> Self {
        Self::Count(u64::try_from(count).unwrap_or(u64::MAX))
    }

    /// A duration, in milliseconds.
    pub fn time(time: Duration) -> Self {
        Self::Ms(time.as_secs_f64() * 1_000.0)
    }
}

impl Bound {
    /// Exactly 0.
    pub const NONE: Self = Self::Exactly(Amount::Count(0));
    /// At least one.
    pub const SOME: Self = Self::AtLeast(Amount::Count(1));

    fn allows(self, is: Amount) -> bool {
        match self {
            Self::Exactly(amount) => is == amount,
            Self::AtMost(amount) => is <= amount,
            Self::AtLeast(amount) => is >= amount,
        }
    }
}

impl fmt::Display for Bound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exactly(amount) => write!(f, "{amount}"),
            Self::AtMost(amount) => write!(f, "at most {amount}"),
            Self::AtLeast(amount) => write!(f, "at least {amount}"),
        }
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Count(count) => write!(f, "{count}"),
            Self::PerSecond(rate) if *rate < 100.0 => write!(f, "{rate:.1}/s"),
            Self::PerSecond(rate) => write!(f, "{rate:.0}/s"),
            Self::Ms(ms) if *ms < 100.0 => write!(f, "{ms:.2} ms"),
            Self::Ms(ms) => write!(f, "{ms:.0} ms"),
            Self::Mib(mib) => write!(f, "{mib} MiB"),
            Self::Percent(percent) => write!(f, "{percent:.2} %"),
            Self::Ratio(ratio) => write!(f, "{ratio:.2}"),
        }
    }
}

impl From<Amount> for Value {
    fn from(amount: Amount) -> Self {
        match amount {
            Amount::Count(whole) | Amount::Mib(whole) => whole.into(),
            Amount::PerSecond(part) | Amount::Ms(part) | Amount::Percent(part) | Amount::Ratio(part) => {
                ((part * 1_000.0).round() / 1_000.0).into()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_must_be_decides_and_a_missed_goal_does_not() {
        let mut figures = Figures::new();
        figures.aim("p50_ms", "a call", Amount::Ms(9.0), Some(Bound::AtMost(Amount::Ms(5.0))));
        figures.aim("ratio", "ratio", Amount::Ratio(0.4), Some(Bound::AtLeast(Amount::Ratio(0.6))));
        figures.must("done", "calls done", Amount::Count(3), Bound::Exactly(Amount::Count(3)));
        assert!(figures.holds());
        let mut failed = Figures::new();
        failed.must("errors", "failed", Amount::Count(1), Bound::NONE);
        figures.append(failed);
        let document = figures.document("calls");
        let table = document.table.render(false, false);
        for mark in ["over goal", "below goal", "ok", "FAILED"] {
            assert!(table.contains(&format!("\t{mark}\n")), "{mark}: {table}");
        }
        assert_eq!(document.json, json!({"p50_ms": 9.0, "ratio": 0.4, "done": 3, "errors": 1, "holds": false}));
    }

    #[test]
    fn only_the_quantile_that_has_a_goal_is_held_against_it() {
        let mut figures = Figures::new();
        let mut latencies = Latencies::new();
        latencies.record(Duration::from_millis(2));
        figures.spread("list_", "a list", &latencies, Some(("p99", 100.0)));
        let document = figures.document("lists");
        assert_eq!(document.table.render(false, false).matches("goal: at most 100 ms").count(), 1);
        assert!(
            ["list_p50_ms", "list_p99_ms", "list_p999_ms", "list_max_ms"]
                .iter()
                .all(|key| document.json[*key].is_number())
        );
    }
}
